"""A short program of the toolkit's model shows each planted mistake."""

from __future__ import annotations

import pytest

from models.api.searching import error_of
from models.toolkit.test_mistakes import MISTAKES, plant
from models.toolkit.test_toolkit import Toolkit


@pytest.mark.parametrize("name", MISTAKES)
def test_a_short_program_shows_a_mistake(name, monkeypatch):
    """It passes without the mistake. With it, the error has a timeline."""
    program = "\nstate.".join(["state = Toolkit()", *MISTAKES[name][-1]])
    assert error_of(Toolkit, program) is None
    plant(name, monkeypatch)
    error = error_of(Toolkit, program)
    assert isinstance(error, AssertionError)
    assert "member 0 runs" in "".join(error.__notes__)
