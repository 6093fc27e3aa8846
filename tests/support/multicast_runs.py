"""Short random runs of the multicast machines, with a check of the protocols' rules at each effect.

A wrong step breaks a rule at once, but a guarantee only in rare runs. The checks use the effects and packets alone,
except for the last one, which asks what the members still keep.

Spec: Gbcast.
"""

from __future__ import annotations

from collections import defaultdict, deque
from functools import partial
from itertools import combinations
from random import Random

from support.random_steps import run_to_the_end
from vsync import effects, messages
from vsync.types import Address, View

KINDS = ("cbcast", "abcast", "uniform", "gbcast")
ORDERED = ("abcast", "uniform")
STEPS_MAX = 3000

NEWS = (messages.Data, messages.NumberProposed, messages.NumberGiven, messages.NumberNoted, messages.Released)
CLOSING = (messages.Close, messages.Handover)
REPORTS = (messages.Delivered, messages.Stability)


class Member:
    """A machine, and what its effects have shown."""

    def __init__(self, machine):
        self.machine = machine
        self.told = self.installed = 0
        self.is_closing = False
        self.floor = 0  # the greatest clock or number that it has seen
        self.asked, self.begun, self.delivered = [], [], []
        self.past, self.proposers, self.epoch = set(), defaultdict(set), 0
        self.timers, self.tickets = set(), {}
        self.answered, self.handed_to = defaultdict(set), defaultdict(set)  # by view and epoch


class MulticastRun:
    """One run. Each process, channel and kind of fault has its own speed, so that some lag far behind."""

    def __init__(self, machine_class, seed, few):
        self.chance = chance = Random(seed)
        self.new_member = lambda who: Member(machine_class(who, recording=False))
        self.few = few
        founders = tuple(map(Address.of_site, range(1, chance.choice((3, 4)) + 1)))
        self.views = [View(id=1, members=founders)]
        self.members = {p: self.new_member(p) for p in founders}
        self.kinds = chance.choice((KINDS, KINDS[:3], KINDS[:2], KINDS[1:3], KINDS[:1]))
        self.kinds = [kind for kind in self.kinds if kind in getattr(machine_class, "kinds", KINDS)] or KINDS[:1]
        self.budget = {"multicast": chance.randint(4, 10), "change": chance.choice((0, 1, 2, 3)), "flush": 1}
        self.channels = defaultdict(deque)
        self.speeds = defaultdict(lambda: 50 ** chance.random())
        self.multicasts, self.pasts = {}, {}
        self.proposed, self.numbers, self.noted = defaultdict(dict), {}, defaultdict(set)
        self.sent, self.crashed = set(), set()

    def run(self):
        """Take steps until none is left, and check the end."""
        return run_to_the_end(self, STEPS_MAX)

    # -- Steps ----------------------------------------------------------------------------------

    def steps(self):
        for (q, p), packets in self.channels.items():
            if packets and p not in self.crashed:
                yield (q, p), partial(self.arrive, q, p)
        for p, member in self.members.items():
            if p in self.crashed:
                continue
            if view := next((view for view in self.views[member.told :] if p in view.members), None):
                yield ("tell", p), partial(self.tell, p, view)
            if member.timers:
                yield ("timer", p), partial(self.fire, p)
            if self.budget["multicast"] and member.told:
                yield ("multicast", p), partial(self.multicast, p)
            if self.budget["flush"] and member.asked:
                yield ("flush", p), partial(self.flush, p)
        if self.budget["change"] and len(self.multicasts) > 2:
            yield "change", self.change

    def arrive(self, q, p):
        member, packet = self.members[p], self.channels[q, p].popleft()
        if isinstance(packet, messages.NumberGiven) and q in self.views[member.told - 1].members:
            member.floor = max(member.floor, packet.number)
        taken = member.machine.packet_received(q, packet)
        if packet.view <= member.told and q not in self.views[member.told - 1].members:
            assert not taken, "nobody hears from an excluded member"
        elif isinstance(packet, messages.NumberProposed):
            member.proposers[packet.id].add(q)
        elif isinstance(packet, messages.Close | messages.Taken):
            member.answered[packet.view, packet.epoch].add(q)
        self.carry_out(p, taken)

    def tell(self, p, view):
        before = self.views[view.id - 2].members if view.id > 1 else ()
        self.members[p].told = view.id
        self.carry_out(p, self.members[p].machine.told(view, tuple(q for q in view.members if q in before)))

    def fire(self, p):
        self.carry_out(p, self.members[p].machine.timer_fired(self.members[p].timers.pop()))

    def multicast(self, p):
        self.budget["multicast"] -= 1
        to = self.chance.choice((None, self.chance.sample([*self.members], self.chance.randint(1, 3))))
        payload, kind = f"m{self.budget['multicast']}", self.chance.choice(self.kinds)
        self.members[p].asked.append((payload, kind, to))
        self.carry_out(p, self.members[p].machine.multicast(payload, to, kind))

    def flush(self, p):
        self.budget["flush"] -= 1
        self.members[p].tickets[1] = len(self.members[p].asked)
        self.carry_out(p, self.members[p].machine.flush(1))

    def change(self):
        """Agree on a view with a joiner, or without a member. That one may crash, and lose its last packets."""
        self.budget["change"] -= 1
        members, what = self.views[-1].members, self.chance.choice(("join", "crash", "crash", "suspect"))
        if what == "join" or len(members) < 3:
            joiner = Address.of_site(len(self.members) + 1)
            self.members[joiner] = self.new_member(joiner)
            self.views.append(View(id=len(self.views) + 1, members=(*members, joiner)))
            return
        gone = self.chance.choice(members)
        self.views.append(View(id=len(self.views) + 1, members=tuple(p for p in members if p != gone)))
        if what == "crash":
            self.crashed.add(gone)
            for packets in [packets for (q, _), packets in self.channels.items() if q == gone]:
                for _ in range(self.chance.randint(0, len(packets))):
                    packets.pop()

    # -- Rules ----------------------------------------------------------------------------------

    def carry_out(self, p, taken):
        member = self.members[p]
        for effect in taken:
            match effect:
                case effects.Send(to=to, packet=packet):
                    self.check_packet(p, to, packet)
                    for q in to:
                        self.channels[p, q].append(packet)
                case effects.RecordMulticast(message=m):
                    self.begins(p, m)
                case effects.Deliver(message=m):
                    self.delivers(p, m)
                case effects.InstallView(view=view):
                    assert member.installed in (0, view.id - 1), "views are installed one after the other"
                    assert member.installed or view == next(each for each in self.views if p in each.members)
                    member.installed, member.is_closing, member.epoch = view.id, False, 0
                case effects.BeginEpoch(epoch=epoch):
                    begun = [(m.stamp.kind, m.view, m.stamp.epoch) for m in self.multicasts.values()]
                    assert ("gbcast", member.installed, member.epoch) in begun, "only a GBCAST ends an epoch"
                    member.is_closing, member.epoch = False, epoch
                case effects.SetTimer(timer=timer):
                    assert timer not in member.timers, "a timer is set once"
                    member.timers.add(timer)
                case effects.CompleteFlush(ticket=ticket):
                    assert len(member.begun) >= member.tickets.pop(ticket), "flush waits for earlier multicasts"
        self.check_prompt(p)

    def check_prompt(self, p):
        """A member gives a number, and begins a multicast, as soon as its earlier multicasts allow it."""
        member = self.members[p]
        if member.machine.frozen:
            return
        present = set(self.views[member.installed - 1].members)
        assert all(member.machine.has_delivered(id) for id in member.delivered if id.sender in present)
        own = [
            m for m in map(self.multicasts.get, member.begun) if (m.view, m.stamp.epoch) == (member.told, member.epoch)
        ]
        unordered = [m for m in own if m.stamp.kind in ORDERED and m.id not in self.numbers]
        unordered = [m for index, m in enumerate(unordered) if any(x.to - {p} for x in unordered[: index + 1])]
        assert not unordered or unordered[0].to - {p} - member.proposers[unordered[0].id], "it waits for a proposal"
        for _, kind, to in member.asked[len(member.begun) :][:1]:
            to = present.intersection(to or present)
            is_behind = kind == "cbcast" and p in to and any(p in m.to and m.id not in member.delivered for m in own)
            assert kind != "gbcast", "a GBCAST waits for no multicast"
            assert is_behind or any(not to <= m.to for m in unordered), "another waits only for its sender's ABCASTs"

    def begins(self, p, m):
        member = self.members[p]
        payload, kind, to = member.asked[len(member.begun)]
        present = set(self.views[member.installed - 1].members)
        assert (m.payload, m.stamp.kind, m.to) == (payload, kind, present.intersection(to or present))
        assert m.stamp.clock >= member.floor + (kind in ORDERED), "the clock is ahead of all that was seen"
        assert all(x.to and x.id in member.past for x in m.stamp.after), "a message names only what it waits for"
        assert len({x.id for x in m.stamp.after}) == len(m.stamp.after), "it names each cause once"
        self.multicasts[m.id], self.pasts[m.id] = m, set(member.past)
        member.floor = max(member.floor, m.stamp.clock)
        member.begun.append(m.id)
        member.past.add(m.id)

    def lacks(self, p, id):
        """The causes of a message that are for p, and that it has not delivered."""
        return [x for x in self.pasts[id] if p in self.multicasts[x].to and x not in self.members[p].delivered]

    def delivers(self, p, m):
        member = self.members[p]
        assert p in m.to, "only destinations deliver"
        assert m.id not in member.delivered, "a message is delivered once"
        assert m.view == member.installed, "a message is delivered in its view"
        assert not self.lacks(p, m.id), "its causes come first"
        member.delivered.append(m.id)
        member.past |= {m.id, *self.pasts[m.id]}
        if m.stamp.kind != "gbcast":
            member.floor = max(member.floor, m.stamp.clock, m.stamp.number)

    def check_packet(self, p, to, packet):
        member, members = self.members[p], self.views[packet.view - 1].members
        assert to, "a packet goes to somebody"
        assert set(to) <= set(members) - {p}, "a packet goes to other members of its view"
        if not isinstance(packet, messages.Stability):
            assert self.sent.isdisjoint((p, q, packet) for q in to), "a packet is sent once"
            self.sent.update((p, q, packet) for q in to)
        if isinstance(packet, (*NEWS, *CLOSING, *REPORTS, messages.Settled)):
            assert member.told == member.installed, "a member adds nothing to what its flush has told"
        if isinstance(packet, NEWS + CLOSING):
            assert not member.is_closing, "a member adds nothing to an epoch that it has closed"
            member.is_closing = isinstance(packet, CLOSING)
        if len(members) > self.few:
            assert not isinstance(packet, messages.Delivered | messages.Close), "in a large view, not all tell all"
            assert not isinstance(packet, messages.Settled) or to == members[:1], "only the gatherer is told"
        else:
            assert not isinstance(packet, messages.Stability | messages.Handover | messages.AllSettled)
        if isinstance(packet, messages.Flush | messages.Ready):
            assert p in self.views[packet.view - 2].members, "a joiner has nothing to flush"
        elif isinstance(packet, messages.Handover):
            member.handed_to[packet.view, packet.epoch].update(to)
        elif isinstance(packet, messages.Settled):
            awaited = member.handed_to[packet.view, packet.epoch] if len(members) > self.few else set(to)
            assert awaited <= member.answered[packet.view, packet.epoch], "a member settles when all have answered"
        elif isinstance(packet, messages.AllSettled):
            settled = messages.Settled(view=packet.view, epoch=packet.epoch)
            assert all((q, p, settled) in self.sent for q in to), "the gatherer speaks when all have settled"
        elif isinstance(packet, messages.Data):
            own = packet.message
            assert own.stamp.kind != "cbcast" or p not in own.to or own.id in member.delivered, (
                "it is delivered at once"
            )
            assert not packet.carried or any(not packet.message.to <= m.to for m in packet.carried), "none in vain"
        elif isinstance(packet, NEWS):
            self.check_number(p, packet, self.multicasts[packet.id])

    def check_number(self, p, packet, m):
        member = self.members[p]
        assert m.stamp.kind in ORDERED
        match packet:
            case messages.NumberProposed(number=number):
                assert p in m.to, "only destinations propose"
                assert number > max(m.stamp.clock, *self.proposed[p].values(), 0), "proposals grow"
                assert number > member.floor, "a proposal is greater than all that was seen"
                member.floor = self.proposed[p][m.id] = number
            case messages.NumberGiven(number=number):
                assert all(number >= self.proposed[q].get(m.id, number + 1) for q in m.to - {p}), "the greatest wins"
                self.numbers[m.id] = number
                member.floor = max(member.floor, number)
            case messages.NumberNoted():
                assert m.stamp.kind == "uniform"
                assert p in m.to
                assert m.id in self.numbers, "only a number is noted"
                assert not self.lacks(p, m.id), "a number is noted when the causes are delivered"
                self.noted[m.id].add(p)
            case messages.Released():
                assert m.stamp.kind == "uniform"
                assert self.noted[m.id] >= m.to - {p}, "a message is released when all have noted it"
                assert p not in m.to or not self.lacks(p, m.id)

    def check_end(self):
        survivors = {p: self.members[p] for p in self.views[-1].members}
        owed = {id for member in survivors.values() for id in member.begun + member.delivered}
        everywhere = [id for member in self.members.values() for id in member.delivered]
        owed |= {id for id in everywhere if self.multicasts[id].stamp.kind == "uniform"}
        for p, member in survivors.items():
            assert member.installed == len(self.views), "the last view is installed"
            assert (len(member.begun), member.tickets) == (len(member.asked), {}), "all calls are carried out"
            assert {id for id in owed if p in self.multicasts[id].to} == set(member.delivered), "all get all"
            self.check_forgotten(member.machine, survivors)
        for one, other in combinations(survivors.values(), 2):
            for x, y in combinations([id for id in one.delivered if id in other.delivered], 2):
                kinds = {self.multicasts[x].stamp.kind, self.multicasts[y].stamp.kind}
                if "gbcast" in kinds or "cbcast" not in kinds:
                    assert other.delivered.index(x) < other.delivered.index(y), "the order is the same"

    def check_forgotten(self, machine, survivors):
        kept = ("received", "context", "lent", "proposals", "noted", "released", "awaited", "flushes", "readies")
        assert [name for name in (*kept, "closes", "settles") if getattr(machine, name, ())] == [], "nothing is kept"
        for views in (machine.views, machine._members, machine._continuing):
            assert [*views] == [len(self.views)], "earlier views are forgotten"
        assert set(machine.time).union(machine.heard, *machine.heard.values()) <= set(survivors), "so are the departed"


class GroupCbcastRun(MulticastRun):
    """The same for the CBCAST to a single group, whose messages have vector times."""

    def multicast(self, p):
        self.budget["multicast"] -= 1
        self.members[p].asked.append(payload := f"m{self.budget['multicast']}")
        self.carry_out(p, self.members[p].machine.multicast(payload))

    def begins(self, p, m):
        member = self.members[p]
        assert m.payload == member.asked[len(member.begun)]
        self.multicasts[m.id], self.pasts[m.id] = m, set(member.delivered)
        member.begun.append(m.id)

    def delivers(self, p, m):
        member = self.members[p]
        assert (m.view, m.id in member.delivered) == (member.installed, False), "it is delivered once, in its view"
        assert all(x in member.delivered or self.multicasts[x].view < m.view for x in self.pasts[m.id]), "causes first"
        member.delivered.append(m.id)

    def check_packet(self, p, to, packet):
        assert self.sent.isdisjoint((p, q, packet) for q in to), "a packet is sent once"
        self.sent.update((p, q, packet) for q in to)
        if isinstance(packet, messages.Data | messages.Acknowledgement):
            assert self.members[p].told == packet.view, "a member adds nothing to what its flush has told"

    def check_prompt(self, p):
        """A member holds each message of its view that another one has not delivered."""
        member = self.members[p]
        for id in [id for id in member.delivered if self.multicasts[id].view == member.installed]:
            others = [self.members[q] for q in self.views[member.installed - 1].members]
            assert id in member.machine.below.received or all(id in other.delivered for other in others)

    def check_end(self):
        survivors = {p: self.members[p] for p in self.views[-1].members}
        owed = {id for member in survivors.values() for id in member.delivered}
        for p, member in survivors.items():
            assert (len(member.begun), member.tickets) == (len(member.asked), {}), "all calls are carried out"
            assert {id for id in owed if p in self.views[self.multicasts[id].view - 1].members} == {*member.delivered}
            assert member.installed == len(self.views), "the last view is installed"
