"""Two members and a joiner, whose steps are told to Prefetch.tla. `test_prefetch.py` has the moves.

The nodes 1 and 2 are members, and node 3 joins and leaves. The joiner waits for the test before each record and before
its join, so updates and faults can come at any point. After each turn of the event loop, we compare what each end has
with what it had before, and tell the steps that explain the difference.

The module lets either end give up at any time, since it has no clock. So we also assert that there is a cause when one
does, and that a member does not keep a tail for longer than it should.
"""

import asyncio
from collections import deque
from functools import partial
from pathlib import Path
from typing import NamedTuple

from models.specified.spies import Spying, spy
from vsync import tools
from vsync.node.values.bodies import decoder_of
from vsync.tla import Specification
from vsync.tools.members import prefetch

MEMBERS = (1, 2)
JOINER = 3
# All items get the same updates. The module follows the first, and the last has no snapshots.
ITEMS = ("numbers", "twin", "plain")
ANSWER_SECONDS = 1
IDLE_SECONDS = 3
ROUNDS_MAX = 3
NOTHING = {"ticket": 0, "tail": [], "complete": False}
NO_COPY = {"ticket": 0, "data": []}


class Numbers(list):
    """The numbers of the updates. Each fifth raises after it has changed the data, and those in `refused` before."""

    def __init__(self, refused=()):
        self.refused = refused
        self.checkpoints = 0  # how many were taken

    def update(self, change: tuple[int, str]):
        number, _ = change
        if number in self.refused:
            raise MemoryError
        self.append(number)
        if number % 5 == 0:
            raise tools.Refused("this happens at all replicas")

    def chunks(self):
        return [b"0" * 500, *(b"%d" % number for number in self)]  # with the padding, it is never small

    def checkpoint(self):
        self.checkpoints += 1
        return tools.Snapshot(self.chunks())

    def restore(self, chunks):
        self.extend(map(int, chunks[1:]))


class PlainNumbers(Numbers):
    checkpoint = Numbers.chunks


def numbers_in(changes):
    """Return the numbers of stored changes. The first byte of each says whether it has raised."""
    return [decoder_of(tuple[int, str])(change[1:])[0] for change in changes]


class Kept(NamedTuple):
    """What a member keeps for the joiner. It begins a new list for the tail whenever it has sent the old one."""

    ticket: int
    tail: list[bytes]
    is_complete: bool


class Attempt:
    """A service at the joiner's node, which waits for the test before each record and before its join."""

    def __init__(self, service):
        self.service = service
        self.task = None
        self.waits_for = None  # "record" or "join"
        self.records = 0  # how many it has been offered
        self.gate = asyncio.Event()
        service._member.hooks.before_joining.append(partial(self.wait_before, "join"))
        spy(service._member.states.prefetch, "run", before=self.gate_the_records)

    def gate_the_records(self, names):
        ends = self.service._member.states.prefetch
        stage = ends.on_record  # with a log, this writes the record to the disk

        async def on_record(records):
            self.records += 1
            await self.wait_before("record")
            if stage:
                await stage(records)

        ends.on_record = on_record

    async def wait_before(self, what):
        self.waits_for = what
        self.gate.clear()
        await self.gate.wait()


class PrefetchingNodes(Spying):
    specification = Specification(Path(__file__).with_name("WatchedPrefetch.tla"))

    def __init__(self):
        super().__init__()
        self.services = {}  # by node
        self.items = {}  # by node and name
        self.updates = 0  # how many the module has been told of
        self.refused = set()  # the updates that raise at the joiner's copy only

        # The joiner.
        self.joiner = None  # its address
        self.attempt = None  # unless it is out
        self.has_rival = False  # whether another task of its process is fetching
        self.copy = None  # its newest data
        self.phase = "out"  # as the module has it, except that a member remains "joining"
        self.source = None  # the member that it asks
        self.ticket = None  # that of its fetch
        self.lengths = deque()  # for each piece in flight, the length of the copy that has it
        self.has_adopted = False  # whether its copy has become its replica

        # The members.
        self.tickets = [0]  # those of the code, at the index that the module has for each
        self.seen = {}  # by member: what it kept at the last look
        self.asked_at = {}  # by member: when the joiner has last asked it
        self.rounds = []  # the number of changes in each piece after the snapshot
        self.donor = None  # the member that has just saved for the joiner
        self.built_at = {}  # by member: when it has begun to join
        self.stopped = {}  # by member: when it has last had a reason to stay, and the ticket for which it does
        self.failing = None  # the member that hangs or has crashed

    @property
    def has_log(self):
        return self.directories

    # -- The application ------------------------------------------------------------------------

    async def main(self, node):
        if node.number == JOINER:
            if self.has_log:  # a logged service first starts when all its nodes have a member
                async with self.build(node, Numbers):
                    await asyncio.sleep(2)
            self.joiner = await node.ready()
            await asyncio.Event().wait()
        m = node.number
        while True:
            service = self.build(node, Numbers)
            self.built_at[m] = self.now
            self.stopped.pop(m, None)
            service._member.entries.observe(prefetch.PREFETCH, partial(self.asked, m))
            spy(service._member.states.prefetch, "rest_for", after=partial(self.donates, m))
            self.replica_at(m).checks.append(partial(self.applies, m))
            await service.serve()

    def build(self, node, new):
        service = self.services[node.number] = tools.Service(node, "s")
        for name, new_data in zip(ITEMS, (new, Numbers, PlainNumbers), strict=True):
            self.items[node.number, name] = tools.Replicated(service, name, new_data)
        tools.Counter(service, "small")
        if self.has_log:
            tools.Recovery(service)
        return service

    def new_copy(self):
        self.copy = Numbers(self.refused)
        return self.copy

    def set_up(self):
        self.wait_until(lambda: self.joiner and self.are_serving())

    # -- What the nodes show --------------------------------------------------------------------

    def replica_at(self, number):
        return self.items[number, "numbers"]._replica

    def are_serving(self):
        return all(m in self.services and self.services[m].is_open and m not in self.stopped for m in MEMBERS)

    def is_member(self):
        return bool(self.attempt) and self.attempt.service.is_open

    @property
    def waits_for(self):
        return self.attempt and self.attempt.waits_for

    def oldest(self):
        return min((m for m in MEMBERS if self.services[m].is_open), key=lambda m: self.services[m].rank)

    def kept(self, m):
        known = self.services[m]._member.states.prefetch._joiners.get(self.joiner)
        tails = self.replica_at(m).tails
        assert len(tails) <= prefetch.JOINERS_MAX
        assert (self.joiner in tails) == bool(known)
        assert (self.joiner in self.items[m, "twin"]._replica.tails) == bool(known)
        return known and Kept(known.ticket, tails[self.joiner], known.is_complete)

    def variables(self):
        kept = dict.fromkeys(MEMBERS, NOTHING)
        for m in filter(self.kept, MEMBERS):
            ticket, tail, is_complete = self.kept(m)
            kept[m] = {"ticket": self.tickets.index(ticket), "tail": numbers_in(tail), "complete": is_complete}
        copy = self.replica_at(JOINER).copy if self.waits_for == "join" else None
        phase_outside = {"record": "fetching", "join": "joining"}.get(self.waits_for, "out")
        return {
            "state": self.replica_at(self.oldest()).data,
            "kept": kept,
            "phase": "member" if self.is_member() else phase_outside,
            "Fetched": {"ticket": self.tickets.index(copy.ticket), "data": copy.data} if copy else NO_COPY,
            "replica": self.replica_at(JOINER).data if self.is_member() else [],
        }

    # -- The steps that spies see. One turn may have several, so each first catches up. ---------

    def catch_up(self):
        if self.simulation.loop.after_turn:
            self.observe_until_failure()

    def applies(self, m, change, sender):
        """The oldest member is the one that is asked, and the donor. So its order is the one that the module needs."""
        if m == self.oldest() and change[0] > self.updates:
            self.catch_up()
            self.updates += 1
            self.tell("Update", u=self.updates)

    def asked(self, m, request):
        """A request of an attempt that was displaced is refused, and does not count as a sign of life."""
        self.catch_up()
        fetch = request.body
        is_displaced = fetch.number > 0 and m in self.seen and self.seen[m].ticket != fetch.ticket
        if request.sender == self.joiner and fetch.member == self.services[m].me and not is_displaced:
            self.asked_at[m] = self.now

    def donates(self, m, rest, joiner, replica):
        if joiner != self.joiner or replica is not self.replica_at(m):
            return
        self.tell("Transfers", donor=m, only_tail=rest is not None)
        copy = self.replica_at(JOINER).copy
        fits = bool(rest and copy and copy.ticket == self.kept(m).ticket)
        is_refused = fits and not self.refused.isdisjoint(numbers_in(self.kept(m).tail))
        self.tell("Reject" if is_refused else "Join", donor=m)
        self.has_adopted = fits and not is_refused
        self.seen.pop(m, None)
        self.donor = m

    # -- The steps that we see between turns ----------------------------------------------------

    def observe(self):
        super().observe()
        for m in MEMBERS:
            self.observe_member(m)
        if self.phase == "fetching":
            self.observe_joiner()

    def observe_member(self, m):
        before = self.seen.pop(m, None)
        kept = self.kept(m)
        if self.donor == m:
            assert not kept, "the donor keeps the tail after it has sent it"
            self.donor = None
        if kept:
            self.seen[m] = kept
            assert self.failing or not self.may_forget(m, kept, since_seconds=0.5), "it keeps the tail for too long"
            self.observe_sending(m, before, kept)
        elif before:
            assert self.may_forget(m, before), "it forgets the joiner without a cause"
            self.step("Forget", m=m)
        if m in self.stopped and self.services[m].is_open:
            since, ticket = self.stopped[m]
            assert self.now < since + 0.5, "it stays although nobody fetches from it"
            if kept:
                self.stopped[m] = self.now, ticket

    def observe_sending(self, m, before, kept):
        if kept.ticket not in self.tickets:
            self.observe_snapshot(m, kept.ticket)
        elif kept.tail is not before.tail:
            self.step("Send", m=m, last=False)
            self.rounds.append(len(before.tail))
            assert len(self.rounds) <= ROUNDS_MAX
            if kept.ticket == self.ticket:
                self.lengths.append(len(self.replica_at(m).data))
        elif kept.is_complete and not before.is_complete:
            self.step("Send", m=m, last=True)
            assert self.rounds[-1] < 2 or len(self.rounds) == ROUNDS_MAX, "it leaves too many changes for the join"

    def observe_snapshot(self, m, ticket):
        self.tickets.append(ticket)
        self.rounds = []
        if self.has_rival:
            self.step("Displace", m=m)
            return
        self.step("Begin", m=m)
        self.phase = "fetching"
        self.source = m
        self.ticket = ticket
        self.lengths = deque([len(self.replica_at(m).data)])

    def may_forget(self, m, kept, since_seconds=-0.001):
        """Whether the joiner has been silent for long, or keeps another one waiting, or the member may have gone."""
        silence = self.now - self.asked_at[m] - since_seconds
        other = sum(MEMBERS) - m
        is_wanted = not self.services[other].is_open and self.now - self.built_at[other] > since_seconds
        gives_way = is_wanted and other not in self.stopped and not kept.is_complete and silence > ANSWER_SECONDS
        has_left = not self.services[m].is_open and (m == self.failing or self.stopped[m][1] != kept.ticket)
        return silence > IDLE_SECONDS or gives_way or has_left

    def observe_joiner(self):
        while self.lengths and len(self.copy) >= self.lengths[0]:
            self.lengths.popleft()
            self.step("Receive")
        if self.waits_for != "join":
            return
        self.phase = "joining"
        if self.replica_at(JOINER).copy:
            self.step("Receive")  # the last piece, which is empty
            return
        has_diverged = len(self.copy) + 1 in self.refused
        is_forgotten = self.source not in self.seen or self.seen[self.source].ticket != self.ticket
        assert has_diverged or is_forgotten or self.failing, "it gives up without a cause"
        self.step("GiveUp")
