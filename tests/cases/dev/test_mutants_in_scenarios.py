"""Bugs of the code that break an order between groups, or between primitives.

Random runs seldom meet them: a few packets have to come late. So a scenario delays these packets. It passes as it is,
and with the bug it violates the guarantee.

Spec: VSProperties (ABCASTOrder, CausalAcrossPrimitives), VSGroups!FailureOrder.
"""

from __future__ import annotations

from collections.abc import Callable

import pytest

from support.mutants import CODE
from support.scenarios import run_steps
from vsync.messages import FailProcess, GroupChange, LeaveGroup, Message
from vsync.protocols.abcast import AbcastMachine
from vsync.protocols.groups import GroupsMachine
from vsync.sim.mutants.planting import Planting
from vsync.types import Address

ANSWERED_BY_CBCAST = """
the system begins with 1.1, 2.1 and 3.1
1.1.1, 2.1.1 and 3.1.1 start
1.1.1 creates g
run
2.1.1 and 3.1.1 join g
run

the scenario begins
hold NumberGiven from 1.1 to 3.1
1.1.1 multicasts question to g by ABCAST
run
2.1.1 multicasts answer to g
run
release
run
expect 1.1.1, 2.1.1 and 3.1.1 deliver answer
"""

THREE_GROUPS = """
the system begins with 1.1, 2.1, 3.1 and 4.1
1.1.1, 2.1.1, 3.1.1 and 4.1.1 start
1.1.1 creates f
2.1.1 creates g
3.1.1 creates h
run
2.1.1 joins f
3.1.1 joins g
1.1.1 joins h
run

the scenario begins
hold NumberGiven from 1.1 to 2.1
hold NumberGiven from 2.1 to 3.1
hold NumberGiven from 3.1 to 1.1
1.1.1 multicasts m1 to f by ABCAST
2.1.1 multicasts m2 to g by ABCAST
3.1.1 multicasts m3 to h by ABCAST
run
release
run
4.1.1 joins f
run
4.1.1 joins g
run
"""

TWO_FAIL = """
the system begins with 1.1, 2.1, 3.1 and 4.1
1.1.1, 2.1.1, 2.1.2, 3.1.1, 3.1.2 and 4.1.1 start
1.1.1 creates g
4.1.1 creates h
2.1.2 creates i
3.1.2 creates j
run
2.1.1 and 3.1.1 join g
run
2.1.1 and 3.1.1 join h
run

the scenario begins
2.1.1 crashes
run
1.1.1 multicasts m to g
3.1.1 crashes
run
4.1.1 multicasts n to h
2.1.2 crashes
run
3.1.2 crashes
run
"""


def orders_each_list_by_itself(plant: Planting) -> None:
    """An ABCAST waits only for those to the same destinations."""

    def next_by_number(self: AbcastMachine) -> Message | None:
        firsts: dict[frozenset[Address], Message] = {}
        for m in sorted(self.queue(), key=self.own_place):
            firsts.setdefault(m.to, m)
        return next((m for m in firsts.values() if m.stamp.number and self.deliverable(m)), None)

    plant.setattr(AbcastMachine, "next_by_number", next_by_number)


def excludes_by_group(plant: Planting) -> None:
    """A site takes a failed process out of one group, and out of the others with its next change."""
    announce = GroupsMachine.announce
    left: dict[Address, list[GroupChange]] = {}

    def one_by_one(self: GroupsMachine, change: GroupChange) -> None:
        for late in left.pop(self.who, ()):
            announce(self, late)
        if isinstance(change, FailProcess):
            p = change.process
            groups = sorted((g for g in self.directory if p in self.directory[g].view.members), reverse=p.site == 3)
            first, *others = [LeaveGroup(process=p, group=g) for g in groups] or [change]
            left[self.who], change = others, first
        announce(self, change)

    plant.setattr(GroupsMachine, "announce", one_by_one)


@pytest.mark.parametrize(
    ("steps", "plant", "guarantee"),
    [
        (ANSWERED_BY_CBCAST, CODE["overtakes_abcasts"].patch, "CausalAcrossPrimitives"),
        (THREE_GROUPS, orders_each_list_by_itself, "ABCASTOrder"),
        (TWO_FAIL, excludes_by_group, "FailureOrder"),
    ],
)
def test_a_bug_breaks_the_guarantee(steps: str, plant: Callable[[Planting], None], guarantee: str) -> None:
    """The scenario passes, and the bug violates this guarantee in it and no other."""
    assert run_steps(steps).failures == ()
    planting = Planting()
    try:
        plant(planting)
        broken = {violation.guarantee for violation in run_steps(steps).check_result.violations}
    finally:
        planting.undo()
    assert broken == {guarantee}
