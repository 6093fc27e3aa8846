"""The programs whose stored journals show a fault of an earlier release get the right result."""

import pytest

from support.old_programs import corrected_faults as programs
from vsync.testing import simulate


@pytest.mark.parametrize(
    ("main", "options", "expected"),
    [
        (programs.starts_a_task_at_a_signal, {"nodes": 1}, []),
        (programs.backs_up_as_the_leader, {"faults": programs.cut_all, "seconds": 14}, "abandoned"),
        (programs.adds_a_configuration, {"nodes": 1}, ["a", "a"]),
        (programs.sends_just_before_it_stops, {"nodes": 1}, ["credit"]),
    ],
)
def test_the_program_has_the_right_result(main, options, expected):
    assert simulate(main, **options).results[1] == expected


def test_an_assertion_in_a_plain_entry_fails_the_run():
    with pytest.raises(AssertionError, match="overdrawn"):
        simulate(programs.asserts_in_a_plain_entry, nodes=1)
