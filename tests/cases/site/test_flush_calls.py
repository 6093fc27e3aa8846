"""Calls of flush return, and not too early, whoever joins, leaves or fails meanwhile.

Spec: Groups (ReturnFlush, NobodyMissed), VSGroups!FailureOrder.
"""

from __future__ import annotations

from support.scenarios import run_steps
from vsync.protocols.cbcast_lists import UNSTABLE_MAX

BY_A_JOINER = """
the system begins with 1.1, 2.1, 3.1 and 4.1
2.1.1 starts

the scenario begins
hold Flush from 2.1 to 3.1
4.1 crashes
1.1, 2.1 and 3.1 suspect 4.1
run
5.1 starts
run
hold Ready from 3.1 to 2.1
Flush from 2.1 arrives at 3.1
Flush from 2.1 arrives at 3.1
run
5.1.1 starts
5.1.1 multicasts m to 2.1.1
5.1.1 calls flush
run
release
run with timers
expect 2.1.1 delivers m
expect the flush of 5.1.1 returns
"""

CRASHED_BEFORE_IT_JOINED = """
the system begins with 1.1, 2.1, 3.1 and 4.1
2.1.1, 2.1.2, 3.1.1 and 4.1.1 start
3.1.1 creates g
run

the scenario begins
hold Settled from 4.1 to 2.1
2.1.1 joins g
run
expect 3.1.1 are in view 2 of g with 3.1.1 and 2.1.1
MANY
2.1.1 crashes
3.1.1 multicasts m to g
3.1.1 calls flush
run
expect not the flush of 3.1.1 returns
hold Data from 2.1 to 4.1
Settled from 4.1 arrives at 2.1
run with timers
release
run with timers
expect the flush of 3.1.1 returns
expect 3.1.1 are in view 3 of g with 3.1.1
"""

FAILS_WITHOUT_IT = """
the system begins with 1.1, 2.1 and 3.1
1.1.1 and 2.1.1 start
1.1.1 creates g
run
2.1.1 joins g
run

the scenario begins
hold Settled from 3.1 to 2.1
2.1.1 crashes
1.1.1 multicasts m to g
1.1.1 calls flush
run
expect not the flush of 1.1.1 returns
release
run
expect 1.1.1 are in view 3 of g with 1.1.1
expect the flush of 1.1.1 returns
"""

LEAVES_AND_CRASHES = """
the system begins with 1.1, 2.1, 3.1 and 4.1
1.1.1, 2.1.1, 3.1.1 and 4.1.1 start
1.1.1 creates g
run
3.1.1 joins g
run
1.1.1 creates h
run
2.1.1, 3.1.1 and 4.1.1 join h
run

the scenario begins
hold Settled from 4.1 to 3.1
3.1.1 leaves g
run
1.1.1 multicasts m1 to h
run
4.1 crashes losing Settled to 3.1
hold Ready from 2.1 to 3.1
1.1, 2.1 and 3.1 suspect 4.1
run
1.1.1 multicasts m2 to h
run
3.1 crashes
1.1 and 2.1 suspect 3.1
run
expect 1.1.1 and 2.1.1 deliver m2
"""


def test_a_joiner_gets_an_answer_from_a_site_that_is_views_behind() -> None:
    """A site asks another one that has still to install the view in which it joined."""
    assert run_steps(BY_A_JOINER).failures == ()


def test_flush_returns_when_the_failed_are_excluded() -> None:
    """A member fails without the message: the call waits until the group has excluded it."""
    assert run_steps(FAILS_WITHOUT_IT).failures == ()


def test_who_is_added_after_its_crash_is_excluded_first() -> None:
    """A process crashes while it joins, and its site is slow to say so: flush returns when it has been taken out."""
    many = "\n".join(f"2.1.2 multicasts x{number} to 4.1.1" for number in range(UNSTABLE_MAX + 1))
    assert run_steps(CRASHED_BEFORE_IT_JOINED.replace("MANY", many)).failures == ()


def test_who_leaves_and_crashes_before_it_knows_counts_as_gone() -> None:
    """The trace says what a process had asked to leave, so nobody takes its exclusion for a failure."""
    assert run_steps(LEAVES_AND_CRASHES).failures == ()
