"""The random runs of the model of joins find planted mistakes in the comparison of replicas."""

from __future__ import annotations

import pytest

from models.api.searching import error_of, first_failure, printed_program
from vsync.tools.members.divergence import Doubts

from .test_joins import Joins


async def trust_the_donor(doubts, donor, doubt):
    doubts._settle(doubt)


#: Each has an attribute of `Doubts`, what replaces it, and words of the failure.
MISTAKES = {
    "a state transfer waits for the donor's doubts": ("are_inherited", False, "never end"),
    "a joiner does not wait for its donor to vouch": ("_ask_donor", trust_the_donor, "only one of|shows a replica"),
}


@pytest.mark.long
@pytest.mark.parametrize("name", MISTAKES)
def test_a_mistake_is_found_and_the_printed_program_shows_it(name, monkeypatch):
    """The program passes once the mistake is gone."""
    attribute, replacement, words = MISTAKES[name]
    monkeypatch.setattr(Doubts, attribute, replacement)
    found = first_failure(Joins, 0, 270)
    assert found, "no run fails"
    program = printed_program(found)
    with pytest.raises(AssertionError, match=words):
        raise found
    monkeypatch.undo()
    assert error_of(Joins, program) is None
