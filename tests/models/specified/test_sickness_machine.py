"""Sickness.tla checks who lags, vouches, leaves and returns by `SicknessMachine`, and that no return is overdue.

The test plays the disks, the clock and the drivers, so it can afford thousands of steps and many speeds of disks.
`test_sickness.py` runs the real drivers. There are four holders, so that half of them are no majority.
The module has no clock, so the test itself says when a lag begins and when something is forgotten.
"""

from itertools import takewhile
from pathlib import Path

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import initialize, precondition, rule

from models.specified.searches import find, search
from vsync.node.durability.sickness import Lag, Others, SicknessMachine
from vsync.tla import Specification, SpecificationMachine

pytestmark = pytest.mark.java

HOLDERS = (1, 2, 3, 4)
NODES = st.sampled_from(HOLDERS)
SUBJECTS = [(p, kind) for p in HOLDERS for kind in ("member", "node")]
TICK, QUESTION_TICKS, UNIT_TICKS, MEMORY_TICKS, STABLE_TICKS = 0.25, 8, 8, 40, 240
HUNG = 10
# The seconds of a write at each node, when it is fast and when it is slow. Only a slow one is far behind a fast one.
SPEEDS = [
    ((0.001, 0.02, 0.024, 0.001), (0.125, 0.125, 0.5, 0.5)),
    ((0.09, 0.001, 0.09, 0.001), (0.5, 2, 0.5, 2)),
    ((0.001, 0.001, 0.09, 0.09), (HUNG, HUNG, 9, 2.5)),
]


class Member:
    def __init__(self):
        self.machine = SicknessMachine(Lag())
        self.waits = []  # one for each tick, the newest first; None if it had nothing to write
        self.latest = 0
        self.lags = self.is_wary = False  # as the module has been told
        self.question = self.asked_at = 0
        self.vouchers = set()

    def tick(self, wait):
        self.machine.lag.ticked(wait)
        self.waits = [wait, *self.waits[: MEMORY_TICKS - 1]]
        self.latest = wait or self.latest

    def should_be_wary(self):
        return max([self.latest, *filter(None, self.waits)]) >= 0.1

    def should_lag(self):
        """Its slow writes have cost a second in a row, or three in all."""
        costs = [min(wait, TICK) if wait >= 0.1 else 0 for wait in self.waits if wait]
        return self.latest >= 0.1 and (sum(takewhile(bool, costs)) >= 1 or sum(costs) >= 3)


class DrivenSicknessMachine(SpecificationMachine):
    specification = Specification(Path(__file__).with_name("ExaminedSickness.tla"))

    def __init__(self):
        super().__init__()
        self.ticks = 0
        self.speeds, self.slow = SPEEDS[0], set()
        self.members = {p: Member() for p in HOLDERS}
        self.outside = set()
        self.keeper = SicknessMachine(Lag())  # it stands for the members that keep the records of the others
        self.waiting = {(p, "node"): SicknessMachine(Lag()) for p in HOLDERS}  # the machine that examines each subject
        self.well_since = {}  # the tick, for each subject that is out and well
        self.active_at = {}  # the tick of the last sign of sickness, for each subject with a record
        self.announced = set()  # the subjects that are out, and have said why
        self.keeper.view_changed(0, list(map(str, HOLDERS)))
        for p in HOLDERS:
            self.waiting[p, "node"].view_changed(0, [str(p)])

    def variables(self):
        records = {s: self.record_of(s) for s in SUBJECTS}
        sick = {str(p): each.cause for (p, kind), each in records.items() if kind == "member" and p not in self.members}
        assert self.keeper.sick_nodes(self.now) == {node: cause for node, cause in sick.items() if cause}
        assert all((cause == "slow_disk") == ((int(node), "member") in self.announced) for node, cause in sick.items())
        machines = {p: member.machine for p, member in self.members.items()}
        least_slow = min(self.speeds[1])
        return {
            "Members": set(self.members),
            "Settled": {q for q, machine in machines.items() if machine.may_vouch(1000 * HUNG, 0)},
            "lagging": {p for p, machine in machines.items() if machine.lag.is_lagging},
            "wary": {p for p, machine in machines.items() if machine.lag.worst_seconds >= least_slow},
            "Vouching": {q for q, machine in machines.items() if machine.may_vouch(least_slow, self.write_at(q))},
            "strikes": {s: record.strikes for s, record in records.items()},
            "named": {s for s, record in records.items() if record.cause},
            "Returning": set(),
        }

    @property
    def now(self):
        return self.ticks * TICK

    def write_at(self, p):
        return self.speeds[p in self.slow][p - 1]

    def keeper_of(self, s):
        return self.keeper if s[1] == "member" else self.waiting[s]

    def record_of(self, s):
        return self.keeper_of(s).record_of(self.now, str(s[0]))

    def view_changed(self, s):
        p, kind = s
        nodes = self.members if kind == "member" else {p} - self.outside
        self.keeper_of(s).view_changed(self.now, list(map(str, nodes)))
        if s in self.active_at or p not in nodes:
            self.active_at[s] = self.ticks

    def depart(self, s, cause=""):
        p, kind = s
        if cause:
            self.keeper_of(s).sickness_announced(str(p), cause)
            self.announced.add(s)
        if kind == "member":
            del self.members[p]
        else:
            self.outside.add(p)
            self.well_since.pop((p, "member"), None)
        self.waiting[p, "member"] = SicknessMachine(Lag())
        self.view_changed(s)
        self.examine()

    def examine(self):
        """Whoever is out tries its disk, and returns if it may."""
        for p in HOLDERS:
            s = (p, "node" if p in self.outside else "member")
            if p not in self.members and not self.stays_out(s):
                self.step("Return", s=s)
                self.well_since.pop(s, None)
                self.announced.discard(s)
                if p in self.outside:
                    self.outside.remove(p)
                else:
                    self.members[p] = Member()
                self.view_changed(s)
                return self.examine()

    def stays_out(self, s):
        p, kind = s
        lags = {str(q): member.machine.lag for q, member in self.members.items()}
        others = Others(
            holders=list(map(str, HOLDERS)),
            present=list(lags),
            healthy=[node for node, lag in lags.items() if not lag.is_lagging],
            write_seconds=max((lag.worst_seconds for lag in lags.values()), default=0),
        )
        if p in self.slow and not any(member.is_wary for member in self.members.values()):
            self.well_since.pop(s, None)
        elif self.ticks - self.well_since.setdefault(s, self.ticks) == UNIT_TICKS:
            self.well_since[s] = self.ticks
            self.step("Recover", s=s)
        record = self.keeper.asked_to_return(self.now, str(p)) if kind == "member" else self.record_of(s)
        if s in self.active_at:
            self.active_at[s] = self.ticks
        return self.waiting[s].examined(self.now, self.write_at(p), record, others)

    def tick(self, *, is_busy):
        self.ticks += 1
        for p, member in self.members.items():
            member.tick(self.write_at(p) if is_busy else None)
        if any(member.should_be_wary() and not member.is_wary for member in self.members.values()):
            self.step("Hiccup")
        for p, member in self.members.items():
            member.lags, lagged = member.should_lag(), member.lags
            assert member.machine.lag.is_lagging == member.lags
            if member.lags != lagged:
                self.step("Lag" if member.lags else "CatchUp", p=p)
        for p, member in self.members.items():
            member.is_wary, was_wary = member.should_be_wary(), member.is_wary
            if was_wary and not member.is_wary:
                self.step("Forget", p=p)
        for s, active_at in list(self.active_at.items()):
            if s not in self.announced and self.ticks - active_at == STABLE_TICKS:
                del self.active_at[s]
                self.step("Forgive", s=s)
        self.examine()
        for p, member in list(self.members.items()):
            if member.question and self.ticks - member.asked_at == QUESTION_TICKS:
                self.decide(p)

    def vouch(self, p, late=None):
        for q, member in self.members.items():
            if q not in (p, late) and member.machine.may_vouch(self.members[p].question, self.write_at(q)):
                self.step("Vouch", q=q, p=p)
                self.members[p].vouchers.add(q)

    def decide(self, p):
        member = self.members[p]
        vouchers = [str(q) for q in member.vouchers]
        others = Others(holders=list(map(str, HOLDERS)), healthy=vouchers)
        must_leave_hung = member.lags and member.latest >= HUNG and len(vouchers) == 2
        if member.machine.answers_received(others, can_continue=len(vouchers) >= 2):
            self.step("LeaveHung" if must_leave_hung else "Leave", p=p)
            self.depart((p, "member"), "slow_disk")
        else:
            assert not must_leave_hung
            self.step("Stay", p=p)
            member.question, member.vouchers = 0, set()

    def askers(self):
        return [p for p, member in self.members.items() if member.question]

    @initialize(speeds=st.sampled_from(SPEEDS), crashes=st.sampled_from([0, 0, 0, 2, 4, 8]))
    def begin(self, speeds, crashes):
        """Member 1 may already be in a crash loop. It returns at once while the crash of another makes it needed."""
        self.speeds = speeds
        for _ in range(crashes):
            for p in (1, 2):
                if p in self.members:
                    self.crash(p)
        if crashes > 2:
            self.write(UNIT_TICKS)
            self.crash(1)
            self.write(STABLE_TICKS)

    @precondition(lambda self: len(self.members) > 2)
    @rule(p=NODES, then=st.sampled_from(["waits", "recovers", "hangs", "hangs", "is excluded", "flaps"]))
    def fall_sick(self, p, then):
        """All are well for a while, and then one disk is slow. The other rules seldom leave so much peace."""
        self.throttle((), MEMORY_TICKS)
        if then == "hangs":
            self.speeds = SPEEDS[-1]
        self.throttle((p,), 8)
        if p not in self.askers():
            return
        self.vouch(p, late=4 if then == "hangs" else None)
        if then == "recovers":
            self.throttle((), 1)
        if then != "waits":
            self.decide(p)
        if then == "is excluded":
            self.crash(p)
            self.write(STABLE_TICKS)
        if then == "flaps":
            self.throttle((), 2 * UNIT_TICKS)
            self.crash(p)

    @rule(
        slow=st.sampled_from([(), (), (1,), (1,), (2,), (3,), (4,), (1, 2), (1, 3), HOLDERS]), ticks=st.integers(0, 9)
    )
    def throttle(self, slow, ticks):
        self.step("Throttle", S=set(slow))
        self.slow = set(slow)
        self.examine()
        self.write(ticks)

    @rule(ticks=st.sampled_from([1, 3, 8, 16, MEMORY_TICKS, STABLE_TICKS]))
    def write(self, ticks):
        """After the writes, a member that lags asks the others."""
        for _ in range(ticks):
            self.tick(is_busy=True)
        for p, member in self.members.items():
            if ticks and not member.question:
                member.question, member.asked_at = member.machine.ask(), self.ticks
                assert bool(member.question) == member.lags
                if member.question:
                    self.step("Ask", p=p)

    @rule(ticks=st.sampled_from([4, MEMORY_TICKS - 1]))
    def idle(self, ticks):
        for _ in range(ticks):
            self.tick(is_busy=False)

    @precondition(askers)
    @rule(index=st.integers(0, 3), late=st.sampled_from([0, 0, 0, *HOLDERS]), ends=st.sampled_from([True, True, False]))
    def answer(self, index, late, ends):
        """A question reaches the members, perhaps except one. The asker may decide now, or when its time is up."""
        p = self.askers()[index % len(self.askers())]
        self.vouch(p, late)
        if ends:
            self.decide(p)

    @rule(p=NODES)
    def crash(self, p):
        """A member crashes; or, if it is out already and its disk is slow, its node is excluded."""
        if p in self.members:
            self.step("Crash", p=p)
            self.depart((p, "member"))
        elif p in self.slow - self.outside:
            self.step("Exclude", p=p)
            self.depart((p, "node"), "slow_disk")


def test_the_class_follows_its_module():
    search(DrivenSicknessMachine, gate=30, long=240, steps=20)


@pytest.mark.long
def test_a_member_that_vouches_as_soon_as_its_disk_is_fast_is_found(monkeypatch):
    monkeypatch.setattr(
        SicknessMachine, "may_vouch", lambda self, asker, own: not self.may_be_leaving and asker >= 5 * own
    )
    assert "Vouching differs" in find(DrivenSicknessMachine, steps=20)
