"""Members and nodes fall sick on whole simulated nodes, and Sickness.tla checks who asks, vouches, leaves and returns.

`sick_nodes.py` tells the module what the nodes do. This file has the faults, as a list of short stories. Each run plays
all of them, in an order of its own, and with other nodes in the roles p, q and r. A story begins and ends with four
healthy members, and p begins it with a blank record.

The module forbids a wrong step, such as a return before the probation is over. But it has no clock, so it cannot say
that a step is late. Therefore the stories also assert how long the nodes take.
"""

import asyncio
import contextlib
import math

import pytest
from hypothesis import note
from hypothesis.stateful import rule

from models.specified.searches import find, search
from models.specified.sick_nodes import HOLDERS, SickNodes
from vsync.tools.durability.health import Health

pytestmark = pytest.mark.java

SLOW = 0.3  # the seconds of a write at which a member lags, although its node keeps its lease
VERY_SLOW = 2  # those at which the node is excluded too


class DrivenSickness(SickNodes):
    def __init__(self):
        super().__init__()
        self.stories_left = []

    @rule()
    def play_a_story(self):
        if not self.stories_left:
            self.stories_left = self.cluster.chance.sample(STORIES, len(STORIES))
        story = self.stories_left.pop()
        others = self.cluster.chance.sample([n for n in HOLDERS if n != self.keeper], len(HOLDERS) - 1)
        p, q, r = sorted(others, key=self.last_departure)
        self.wait_until(lambda: not self.wary and not self.last_departure(p), seconds=200)
        note(f"The story is {story.__name__}, with p={p}, q={q}, r={r}. The keeper is {self.keeper}.")
        story(self, p, q, r)
        with self.updates():
            self.wait_until(lambda: self.are_in(*HOLDERS), seconds=70)
            self.wait(1)  # each member sees a fast write
        assert not self.shown_as_sick()

    def last_departure(self, p):
        return max(self.on_record.get((p, kind), 0) for kind in ("member", "node"))

    # -- Slow disks -----------------------------------------------------------------------------

    def a_slow_member_leaves_twice(self, p, q, r):
        """A relapse restarts its first probation. The second is twice as long, although q has lost its record."""
        self.leave_for_a_slow_disk(p)
        self.wait(3)
        assert self.shown_as_sick() == {p: "slow_disk"}
        self.repair(p)
        self.wait(0.7)
        self.slow_down(p)
        self.wait(1.3)
        self.repair(p)
        self.expect_return(p, within=4)
        self.crash(q)
        self.start(q)
        self.expect_return(q, within=40)
        self.leave_for_a_slow_disk(p)
        self.repair(p)
        self.expect_return(p, within=6)

    def a_slow_member_is_needed(self, p, q, r):
        """It returns at once when another crashes. It stays until that one is back, and then leaves again."""
        self.leave_for_a_slow_disk(p)
        self.crash(q)
        self.wait_until(lambda: p in self.viewed, seconds=2.5)
        with self.updates():
            self.wait(4)
            assert p in self.members
            self.start(q)
            self.expect_return(q, within=40)
            self.wait_until(lambda: p not in self.members, seconds=4)
        self.repair(p)

    def a_member_replaces_one_that_lags(self, p, q, r):
        """Without p, the members that keep pace are no majority. So p need not finish its second probation."""
        self.leave_for_a_slow_disk(p)
        self.repair(p)
        self.expect_return(p, within=4)
        self.leave_for_a_slow_disk(p)
        self.repair(p)
        self.slow_down(q)
        with self.updates():
            self.wait_until(lambda: q in self.lagging, seconds=2)
            self.expect_return(p, within=1.2)
            self.wait_until(lambda: q not in self.members, seconds=4)
        self.repair(q)

    def all_disks_are_slow(self, p, q, r):
        """Nobody leaves. Nor does p when the others are fast again, since they remember their slow writes."""
        self.slow_down(*HOLDERS)
        with self.updates():
            self.wait(2.5)
            self.repair(q, r, self.keeper)
            self.wait(4.5)
            self.repair(p)
        assert self.members == set(HOLDERS)

    def a_member_is_no_slower_than_the_others(self, p, q, r):
        """After a crash it returns with its slow disk, since that is not far behind theirs."""
        self.crash(p)
        self.slow_down(*HOLDERS, seconds=0.15)
        with self.updates():
            self.wait(0.7)
            self.start(p)
            self.expect_return(p, within=4)
            self.repair(*HOLDERS)

    def an_idle_member_has_a_slow_disk(self, p, q, r):
        """The disk of q becomes slow after its last update. Only its probe for the question of p shows that."""
        self.hang(p)
        with self.updates():  # the first one waits for p, so there is no second
            self.wait(0.1)
            self.slow_down(q, seconds=0.5)
            self.wait_until(lambda: self.vouchers.get(p) == {r, self.keeper}, seconds=2)
            self.wait(1)
            self.repair(p, q)
        assert self.members == set(HOLDERS)

    def a_disk_hangs_beside_half_of_the_holders(self, p, q, r):
        """No update returns beside it, so after ten seconds it leaves although only two others can vouch."""
        self.crash(q)
        self.hang(p)
        with self.updates():
            self.wait(9.5)
            assert p in self.members
            self.wait_until(lambda: p not in self.members, seconds=3)
        self.repair(p)
        self.expect_return(p, within=1.5)
        self.start(q)

    def a_disk_hangs_beside_one_member(self, p, q, r):
        """It stays, since the last member could not acknowledge an update alone."""
        self.crash(q)
        self.crash(r)
        self.hang(p)
        with self.updates():
            self.wait(13)
            assert p in self.members
            self.repair(p)
        self.start(q)
        self.expect_return(q, within=2)
        self.start(r)

    # -- Processes that crash or hang -----------------------------------------------------------

    def a_member_flaps(self, p, q, r):
        """Two crashes are tolerated. The third costs a probation, and the fourth one that is twice as long."""
        for probation_seconds in (0, 0, 2, 4):
            self.crash(p)
            assert self.shown_as_sick() == ({p: "flapping"} if probation_seconds else {})
            self.start(p)
            self.expect_return(p, within=probation_seconds + 1.5)

    def a_process_hangs(self, p, q, r):
        """Its daemon lets a short pause pass. After a long one it asks for the member, and excludes it."""
        self.pause(p)
        self.wait(2)
        self.resume(p)
        self.wait(1)
        assert p in self.members
        self.pause(p)
        self.wait(2)
        assert p in self.members
        self.wait_until(lambda: p not in self.members, seconds=2.5)
        self.wait(0.2)
        assert self.shown_as_sick() == {p: "hung"}
        self.resume(p)
        self.expect_return(p, within=6)

    def two_processes_hang(self, p, q, r):
        """Too few vouch. When q runs again, it does not vouch either, since it was no better than p."""
        self.pause(p, q)
        self.wait(5)
        assert self.lagging == {p, q}
        self.resume(q)
        self.wait(4.5)
        self.resume(p)
        assert self.members == set(HOLDERS)

    # -- Nodes ----------------------------------------------------------------------------------

    def a_slow_node_is_excluded_twice(self, p, q, r):
        """The node has probations of its own. Its member begins one only when the node is back."""
        for probation_seconds in (2, 4):
            self.exclude_for_a_slow_disk(p)
            self.wait(4)
            assert p in self.outside
            assert self.shown_as_sick() == {p: "slow_disk"}
            self.repair(p)
            self.wait_until(lambda: p not in self.outside, seconds=probation_seconds + 4)
            self.expect_return(p, within=probation_seconds + 5)

    def a_slow_node_is_needed(self, p, q, r):
        """The service has too few members to acknowledge an update, so the node does not wait for a faster disk."""
        self.exclude_for_a_slow_disk(p)
        self.crash(q)
        self.crash(r)
        self.wait_until(lambda: p not in self.outside, seconds=10)
        self.repair(p)
        self.expect_return(p, within=15)
        self.start(q)
        self.expect_return(q, within=2)
        self.start(r)

    # -- What the stories consist of ------------------------------------------------------------

    def leave_for_a_slow_disk(self, p):
        self.slow_down(p)
        with self.updates():
            self.wait(0.9)
            assert p in self.members
            self.wait_until(lambda: p not in self.members, seconds=1.5)

    def exclude_for_a_slow_disk(self, p):
        """The member leaves first. The node then has to store that the service has a new view."""
        self.slow_down(p, seconds=VERY_SLOW)
        with self.updates():
            self.wait_until(lambda: p in self.outside, seconds=15)

    def expect_return(self, p, within):
        self.wait_until(lambda: p in self.members and self.are_in(p), seconds=within)
        self.wait(0.1)

    def shown_as_sick(self):
        """Return the cause of each sick member, by node, as the status at the keeper shows it to an operator."""
        addresses = self.services[self.keeper].node.cluster
        sick = self.cluster.sites[self.keeper].status()["sick_members"]
        return {addresses.index(each["node"]) + 1: each["cause"] for each in sick}

    @contextlib.contextmanager
    def updates(self):
        """The keeper makes one update after the other during the block. Otherwise, no log is written."""

        async def keep_updating():
            while True:
                await self.counters[self.keeper].add(1)
                await asyncio.sleep(0.1)

        task = self.do(lambda cluster: cluster.run_at(self.keeper, keep_updating()))
        yield
        self.do(lambda cluster: task.cancel())

    def throttle(self, slow):
        self.slow = set(slow)
        self.tell("Throttle", S=set(slow))

    def slow_down(self, *nodes, seconds=SLOW):
        self.throttle(self.slow | set(nodes))
        self.do(lambda cluster: [cluster.slow_disk(p, seconds) for p in nodes])

    def hang(self, p):
        self.throttle(self.slow | {p})
        self.do(lambda cluster: cluster.hang_disk(p))

    def repair(self, *nodes):
        """The disk of a member counts as slow until the member has measured the write that was in flight."""
        self.do(lambda cluster: [cluster.repair_disk(p) for p in nodes])
        if self.members.intersection(nodes):
            self.wait(1)
        self.throttle(self.slow - set(nodes))

    def pause(self, *nodes):
        """A process that hangs counts as slow, and it cannot fail to notice that."""
        self.throttle(self.slow | set(nodes))
        self.notice("Hiccup")
        self.paused_until |= dict.fromkeys(nodes, math.inf)
        self.do(lambda cluster: cluster.pause(*nodes, only="application"))

    def resume(self, p):
        self.do(lambda cluster: cluster.resume(p, only="application"))
        self.throttle(self.slow - {p})
        if p in self.members:
            self.paused_until[p] = self.now
        self.wait(0.5)

    def crash(self, p):
        self.departs("Crash", p)
        self.do(lambda cluster: cluster.crash(p, only="application"))
        self.wait_until(lambda: p not in self.viewed, seconds=1)
        self.wait(0.1)

    def start(self, p):
        self.do(lambda cluster: cluster.start(p))


STORIES = [
    DrivenSickness.a_slow_member_leaves_twice,
    DrivenSickness.a_slow_member_is_needed,
    DrivenSickness.a_member_replaces_one_that_lags,
    DrivenSickness.all_disks_are_slow,
    DrivenSickness.a_member_is_no_slower_than_the_others,
    DrivenSickness.an_idle_member_has_a_slow_disk,
    DrivenSickness.a_disk_hangs_beside_half_of_the_holders,
    DrivenSickness.a_disk_hangs_beside_one_member,
    DrivenSickness.a_member_flaps,
    DrivenSickness.a_process_hangs,
    DrivenSickness.two_processes_hang,
    DrivenSickness.a_slow_node_is_excluded_twice,
    DrivenSickness.a_slow_node_is_needed,
]


def test_the_nodes_follow_their_module():
    search(DrivenSickness, gate=1, long=8, steps=len(STORIES) + 1)


@pytest.mark.long
def test_a_member_that_vouches_without_probing_its_disk_is_found(monkeypatch):
    async def may_vouch(self, asker_seconds, pause_seconds=0):
        return self._machine.may_vouch(asker_seconds, pause_seconds)

    monkeypatch.setattr(Health, "_may_vouch", may_vouch)
    assert "does not allow the step Vouch" in find(DrivenSickness, steps=len(STORIES) + 1)
