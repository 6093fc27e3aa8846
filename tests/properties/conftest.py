"""Fixtures for the tests of several commands."""

import pytest

from support.command_line import Spoken


@pytest.fixture
def vsync(capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch) -> Spoken:
    """The command line, with tables of any width."""
    monkeypatch.delenv("COLUMNS", raising=False)
    return Spoken(capsys)
