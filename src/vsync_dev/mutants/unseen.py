"""Mutants that no check finds, with the reason and the test that finds them.

`tests/cases/dev/test_mutants.py` finds each by a scenario of `traces/scenarios`, a schedule of moves, or a test of one
state machine.
"""

from __future__ import annotations

from typing import Final

UNSEEN: Final[dict[str, str]] = {
    "forgets_numbers_in_a_flush": (
        "it needs a crash at a rare moment; the scenario abcast/flush_keeps_a_number finds it"
    ),
    "corrects_no_cache": "an outdated view does no harm in seeded runs; the scenario groups/stale_cache finds it",
    "forgets_what_was_found": (
        "a coordinator must crash after its own commit and before the others commit; a schedule of moves does that"
    ),
    "never_forgets_an_end": "it only wastes memory, which runs do not show; a test with an old link finds it",
    "takes_blocks_as_they_come": (
        "only a late block of a crashed donor shows it; the scenario "
        "state_transfer/block_of_a_crashed_donor_is_late finds it"
    ),
    "the_oldest_joiner_is_not_the_first": (
        "joiners do not wait for each other's groups, so the order costs only time; a test of one member finds it"
    ),
    "overtakes_what_waits": "no link fills up in seeded runs; a test with a full link finds it",
    "hands_out_twice": "repeated packets do no harm in seeded runs; a test with a full link finds it",
}
"""The reason for each mutant, by its name."""
