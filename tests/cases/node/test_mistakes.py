"""The program of a failing run of the public API's model loses what does not matter."""

from __future__ import annotations

import pytest

from models.api.searching import error_of, shrink
from models.api.test_api import PublicApi
from models.api.test_mistakes import plant


@pytest.mark.versions
def test_a_program_loses_the_rules_and_arguments_that_do_not_matter(monkeypatch):
    plant("an unchanged setting is no event", monkeypatch)
    program = """state = PublicApi()
p, q, r = state.start(daemons=True)
state.flush(program=q, timeout=None)
state.configure(program=p, name='a', key='x', values=['', 'on', 'on'], timeout=None)
"""
    assert shrink(PublicApi, program, error_of(PublicApi, program)).splitlines()[1:] == [
        "p, q, r = state.start()",
        "state.configure(program=p, name='a', key='x', values=['on', 'on'], timeout=None)",
    ]
