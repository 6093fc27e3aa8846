"""Three processes join a group with a state, fail and stall. StateStream.tla checks their views, saves and loads.

Each process takes its own time to apply, save and load, so transfers overlap with updates, faults and each other.
There are five nodes, so that a majority is left when two holders stall.

The module lets a stream break at any time, and need not exclude anybody. So the test also asserts that a stream breaks
only for a cause, and that a slow member is spared exactly as long as a transfer needs it.
"""

import asyncio
import contextlib
import math
from functools import partial
from pathlib import Path
from random import Random
from typing import ClassVar

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import rule

import vsync
from models.specified.on_nodes import OnNodes
from models.specified.searches import find, search
from vsync.node.client import state as client_state
from vsync.node.client.membership import Membership
from vsync.node.client.state import Transferable
from vsync.node.site import transfers
from vsync.node.values.events import StateIncomplete
from vsync.testing import Cluster
from vsync.tla import Specification

pytestmark = pytest.mark.java

PROCESSES = (1, 2, 3)
UNREAD_SECONDS = 4
EXCLUSION_SECONDS = 1.5
"""A suspected node that nothing spares is excluded within this time."""


@pytest.fixture(autouse=True)
def _small_pieces(monkeypatch):
    """A state has more pieces than the window, and some chunks are cut."""
    monkeypatch.setattr(client_state, "PIECE_BYTES", 100)
    monkeypatch.setattr(transfers, "WINDOW", 2)


class SaveError(Exception):
    pass


class Numbers(Transferable):
    """A process with its state: an origin and the updates since, each as a line. It takes `seconds` for each step."""

    def __init__(self, seconds, has_chunks):
        self.save = self.save_lines if has_chunks else self.save_bytes
        self.load = self.load_lines if has_chunks else self.load_bytes
        super().__init__(self, "g")
        self.transferable = self
        self.seconds = seconds
        self.origin, self.applied = 0, []
        self.task = self.group = self.on_save = None
        self.fails_to_save = False
        self.may_read = asyncio.Event()
        self.may_read.set()

    def refusal_for(self, joiner):
        """This is asked when the turn of a joiner has come."""
        self.on_save(joiner.site)

    async def save_lines(self):
        yield b"%250d\n" % self.origin
        await asyncio.sleep(self.seconds)
        if self.fails_to_save:
            self.fails_to_save = False
            raise SaveError
        for number in self.applied:
            yield b"%*d\n" % (number * 37 % 110, number)

    async def save_bytes(self):
        return b"".join([line async for line in self.save_lines()])

    async def load_lines(self, chunks):
        data = await anext(chunks)
        await asyncio.sleep(self.seconds)
        async for chunk in chunks:
            assert chunk.count(b"\n") == 1
            assert chunk.endswith(b"\n")
            data += chunk
        self.origin, *self.applied = map(int, data.splitlines())

    async def load_bytes(self, data):
        await asyncio.sleep(self.seconds)
        self.origin, *self.applied = map(int, data.splitlines())


class DrivenStateStream(OnNodes):
    specification = Specification(Path(__file__).with_name("WatchedStream.tla"), unrecorded=["ReceiveMarker"])
    untested = ("RejoinEarly",)  # it is checked, but some seeds may have none
    nodes = 5
    directories = False
    node_settings: ClassVar = {"unread_seconds_max": UNREAD_SECONDS}

    def __init__(self):
        super().__init__()
        self.clients, self.at = {}, {}  # by node: the client's side of its process, and its `Numbers`
        self.views, self.view = set(), []  # those that some site has had, and the members of the last
        self.groups = {}  # by node: the address of the group, as it has last seen it
        self.address = None
        self.members = [1]  # as told to the module, which lets a process fail before the view says so
        self.phase = {1: "loaded", 2: "out", 3: "out"}  # as in the module, but "joined" from the view to the load
        self.donor = {}
        self.origins, self.updates = 1, 0
        self.leaving, self.slow, self.unserved = set(), set(), set()  # the last: those whose save fails
        self.abandoned_at = -math.inf  # when a joiner has last ended without the state
        self.stalled_at = 0
        self.expected = {}  # what else has to be true after this move

    # -- The application

    async def main(self, node):
        self.clients[node.number] = await node._running()
        await asyncio.Event().wait()

    def start(self, p, numbers, cluster):
        self.at[p] = numbers
        numbers.on_save = partial(self.saves, p)
        numbers.task = cluster.run_at(p, self.be_a_member(p, numbers))

    async def be_a_member(self, p, numbers):
        with contextlib.suppress(StateIncomplete, vsync.Excluded):
            async with self.cluster.nodes[p].join("g", state=numbers, messages=int) as numbers.group:
                assert not numbers.is_partial
                if not numbers.group.brought_state:
                    self.observe_until_failure()
                    self.step("Names", p=p, q=numbers.group._membership.donor.site)
                    self.step("Load", p=p)
                    self.phase[p] = "loaded"
                while True:
                    with contextlib.suppress(SaveError):
                        await self.apply_updates(p, numbers)

    async def apply_updates(self, p, numbers):
        async for event in numbers.group:
            if isinstance(event, vsync.Message):
                await asyncio.sleep(numbers.seconds / 3)
                await numbers.may_read.wait()
                numbers.applied.append(event.body)
                if p in self.members:
                    self.step("Apply", p=p)

    def saves(self, p, joiner):
        self.observe_until_failure()
        if {p, joiner} <= {*self.members}:
            self.step("SavesFor", p=p, q=joiner)
            self.step("Save", p=p)

    # -- What the nodes show

    def set_up(self):
        self.wait_until(lambda: len(self.clients) == self.nodes)
        founder = Numbers(0.3, has_chunks=True)
        founder.origin = 1
        self.view = [1]
        self.do(partial(self.start, 1, founder))
        self.wait_until(lambda: founder.group)
        self.wait(0.03)

    def variables(self):
        data = {p: {"origin": 0, "applied": []} for p in PROCESSES}
        holders = {p for p, each in self.at.items() if each.group and p in self.view}
        data |= {p: {"origin": self.at[p].origin, "applied": self.at[p].applied} for p in holders}
        return {"members": self.view, "Holders": holders, "Data": data} | self.expected

    def having(self, *phases):
        return {p for p in PROCESSES if self.phase[p] in phases}

    def observe(self):
        for number, embedded in self.cluster.sites.items():
            driver = embedded.supervisor.driver
            group = driver and driver.site.group_named("g")
            if group and (group.address, group.view.id) not in self.views:
                if group.address != self.address and self.address:
                    self.installs([])
                self.address = group.address
                self.views.add((group.address, group.view.id))
                self.installs([each.site for each in group.view.members])
            elif driver and not group and self.groups.get(number) == (driver, self.address):
                self.installs([])
            self.groups[number] = driver, group and group.address
        for p in sorted(self.having("joined")):
            membership = self.clients[p].memberships.get("g")
            if membership and membership.brought_state and membership.address == self.address:
                self.begins_empty(p)

    def begins_empty(self, p):
        """A process whose data is half loaded cannot do that, and leaves."""
        self.step("BeginEmpty", p=p)
        self.origins += 1
        self.phase[p], self.at[p].origin, self.at[p].applied = "loaded", self.origins, []
        if self.at[p].is_partial:
            self.leaving.add(p)

    def installs(self, view):
        gone = [p for p in self.members if p not in view]
        if excluded := self.slow.intersection(gone):
            assert not any(map(self.is_spared, excluded)), "a member is excluded although a transfer needs it"
            if holders := excluded & self.having("loaded"):
                self.step("Exclude", Q=holders)
                self.ends(*holders)
        for p in gone:
            if p in self.members and p in self.leaving | self.slow:
                self.fails(p)
        for p in gone:
            if p in self.members:
                self.leaves_to_join_again(p)
        for p in view:
            if p not in self.view:
                self.enters(p)
        self.view = view

    def enters(self, p):
        is_timely = not self.members or self.phase[self.members[0]] == "loaded"
        self.step("Join" if self.phase[p] == "out" else "Rejoin" if is_timely else "RejoinEarly", p=p)
        self.phase[p], self.donor[p] = "joined", self.members[0] if self.members else None
        self.members.append(p)

    def leaves_to_join_again(self, p):
        donor = self.donor[p]
        is_unserved = donor is None or donor in self.leaving | self.unserved or self.phase[donor] != "loaded"
        assert is_unserved, "a stream breaks without a cause"
        self.step("Break" if donor else "GiveUp", p=p)
        self.ends(p)
        self.phase[p] = "again"

    def fails(self, p):
        if self.phase[p] != "loaded":
            self.abandoned_at = self.now
        self.step("Fail", p=p)
        self.ends(p)

    def ends(self, *gone):
        self.members = [p for p in self.members if p not in gone]
        self.donor = {p: None if donor in gone else donor for p, donor in self.donor.items()}
        self.phase |= dict.fromkeys(gone, "ended")
        self.leaving.difference_update(gone)
        self.unserved.difference_update(gone)

    def is_spared(self, p):
        """While somebody waits: the last holders for ever, and the donor and the joiners for a limited time."""
        holders, waiting = [q for q in self.members if self.phase[q] == "loaded"], self.having("joined", "again")
        if not (holders and waiting):
            return False
        is_last = p in holders and self.slow.issuperset(holders)
        return is_last or (p in {holders[0], *waiting} and self.now < self.stalled_at + UNREAD_SECONDS)

    # -- The moves

    @rule(seed=st.integers(0, 999))
    def move(self, seed):
        chance = Random(f"{seed} {self.now}")  # few runs must have many different moves
        self.expected = {}
        holders, joiners = sorted(self.having("loaded")), sorted(self.having("joined"))
        moves = {partial(self.wait, chance.choice([0.1, 0.4])): 3, self.come_to_rest: 1}
        if outside := sorted(self.having("out", "ended")):
            chance.shuffle(outside)
            everybody = {p: Numbers(chance.choice([0.01, 0.3, 0.6]), has_chunks=chance.random() < 0.7) for p in outside}
            one = {outside[0]: everybody[outside[0]]}
            moves[partial(self.join, one)] = 10
            moves[partial(self.join, everybody)] = 3 if self.members else 30
            if holders:
                moves[partial(self.join, one, leaving=holders[0])] = 2
            if holders and not joiners:
                moves[partial(self.join_a_stuck_donor, one)] = 0.8
        if holders:
            moves[partial(self.update, chance.choice(holders))] = 6
        if joiners and holders:
            moves[partial(self.spoil_a_save, self.members[0])] = 1.5
        if self.members:
            p, busy = chance.choice([self.members[0], *self.members]), 3 if joiners else 1
            moves[partial(self.leave, p)] = 1.5 * busy if joiners or outside else 12
            moves[partial(self.crash, p)] = 0.3 * busy
            stalling = holders if 0 < len(holders) < 3 and chance.random() < 0.5 else [p]
            moves[partial(self.stall, stalling, chance.choice([2, 2, UNREAD_SECONDS + 2]))] = 0.15 * busy**2
        [move] = chance.choices(list(moves), list(moves.values()))
        move()
        self.settle()

    def settle(self):
        """Wait until no view is about to change, so that the next update has a known place among the views."""
        for _ in range(20):
            self.wait_until(lambda: self.view == self.members and not self.having("again") and not self.leaving)
            views = len(self.views)
            self.wait(0.03)
            if views == len(self.views) and not self.unserved:
                break
        for each in self.at.values():
            if each.task.done() and not each.task.cancelled():
                each.task.result()

    def come_to_rest(self):
        def is_at_rest():
            return not self.having("joined", "again") and not any(self.at[p].group.behind for p in self.members)

        self.wait_until(is_at_rest, 10)
        self.wait(0.3)
        self.expected = {"IsAtRest": True}

    def join(self, joiners, leaving=None):
        """These join at once. The member `leaving` leaves at the same time, so it may be the donor and never save."""
        for p in sorted(self.having("ended").intersection(joiners)):
            self.wait_until(self.at[p].task.done)
            self.step("Replace", p=p)
            self.phase[p] = "out"
        self.do(lambda cluster: [self.start(p, numbers, cluster) for p, numbers in joiners.items()])
        if leaving:
            self.wait(0.001 * (self.updates % 4))
            self.leave(leaving)
        self.wait_until(lambda: self.having("out").isdisjoint(joiners), 1)

    def join_a_stuck_donor(self, joiners):
        """The donor's node runs, but its application reads nothing. It is excluded unless it is the last holder."""
        self.come_to_rest()
        self.expected, donor = {}, self.members[0]
        self.slow, self.stalled_at = {donor}, -math.inf
        self.step("Stall", p=donor)
        self.at[donor].may_read.clear()
        self.update(donor)
        self.wait(0.03)
        self.join(joiners)
        if self.is_spared(donor):
            self.wait(UNREAD_SECONDS + 2)
            self.step("Resume", p=donor)
            self.slow = set()
            self.do(lambda cluster: self.at[donor].may_read.set())
        else:
            self.wait_until(lambda: donor not in self.members, UNREAD_SECONDS + 2)
            self.slow = set()
            self.restart(donor)

    def update(self, p):
        self.updates += 1
        self.step("Update")
        self.do(lambda cluster: cluster.run_at(p, self.at[p].group.abcast(self.updates)))

    def spoil_a_save(self, p):
        """The next save of p raises, if it has one to do."""
        self.at[p].fails_to_save = True
        self.unserved.add(p)
        self.wait_until(lambda: not (self.at[p].fails_to_save and self.having("joined")), 10)
        self.at[p].fails_to_save = False
        self.wait(0.05)
        self.unserved.discard(p)

    def leave(self, p):
        """A holder first finishes the save that it has begun."""
        if self.phase[p] == "loaded":
            self.leaving.add(p)
        else:
            self.fails(p)
        self.do(lambda cluster: self.at[p].task.cancel())

    def crash(self, p):
        self.fails(p)
        self.restart(p)

    def restart(self, *numbers):
        self.do(lambda cluster: cluster.crash(*numbers))
        self.wait_until(lambda: not {*numbers} & {*self.view}, 6)
        self.do(lambda cluster: cluster.start(*numbers))
        self.do(Cluster.ready)

    def stall(self, stalling, seconds):
        """These nodes stand still, while their hosts accept connections. They resume if they are still spared then."""
        self.slow, self.stalled_at = {*stalling}, self.now
        for p in sorted(self.slow & self.having("loaded")):
            self.step("Stall", p=p)
        self.do(lambda cluster: cluster.pause(*stalling))
        # A transfer that ends meanwhile does not shorten the time. And a save may go on after its joiner has gone.
        may_save = self.slow >= self.having("loaded") and self.now < self.abandoned_at + UNREAD_SECONDS
        spared_at = self.now + (UNREAD_SECONDS if may_save or any(map(self.is_spared, self.slow)) else 0)
        while self.slow & {*self.members}:
            self.wait(0.1)
            is_spared = all(map(self.is_spared, self.slow))
            if is_spared and self.now > self.stalled_at + seconds:
                self.resume()
                return
            if is_spared or not self.cluster.nodes[4].status()["suspected"]:
                spared_at = max(spared_at, self.now)
            assert self.now < spared_at + EXCLUSION_SECONDS, "a slow member is spared although no transfer needs it"
        self.slow = set()
        self.restart(*stalling)

    def resume(self):
        for p in sorted(self.slow & self.having("loaded")):
            self.step("Resume", p=p)
        self.do(lambda cluster: cluster.resume(*sorted(self.slow)))
        self.slow = set()
        self.wait(0.3)


def test_the_nodes_follow_their_module():
    search(DrivenStateStream, gate=4, long=32, steps=60)


@pytest.mark.long
def test_a_donor_that_applies_updates_while_it_saves_is_found(monkeypatch):
    async def go_on(self, work):
        self._busy = None

    monkeypatch.setattr(Membership, "_finish_work", go_on)
    assert "The variable Data differs" in find(DrivenStateStream)
