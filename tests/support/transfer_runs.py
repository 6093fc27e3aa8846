"""Short random runs of state transfers, with a check of the protocol's rules at each packet between sites.

The sites, groups and guarantees are those of ``StateTransferSearch``.

Spec: StateTransfer.
"""

from __future__ import annotations

from collections import defaultdict
from functools import partial
from random import Random

from support.random_steps import run_to_the_end
from vsync.effects import ForProcess, GiveState, OpenBulk, SendToSite, StateLost, TakeState
from vsync.messages import BlockReceived, StateAsked, StateBlock, StateDeclined, TransferDone
from vsync_dev.machines.state_transfer_search import StateTransferSearch

STEPS_MAX = 3000


class Join:
    """What the packets have shown of one join: at the joiner, and for each donor's site."""

    def __init__(self):
        self.request, self.has, self.has_begun, self.is_given = None, 0, False, False
        self.declined, self.told_done, self.knows_done = set(), set(), set()
        self.served = {}  # the request that a site has got
        self.acknowledged, self.sent, self.total = defaultdict(int), defaultdict(int), defaultdict(int)


class TransferRun(StateTransferSearch):
    """One run. Each site, channel and kind of fault has its own speed, so that some lag far behind."""

    def __init__(self, seed):
        super().__init__()
        self.chance = chance = Random(seed)
        self.joins, self.welcomes, self.withheld, self.broken = defaultdict(Join), [], [], None
        self.speeds = defaultdict(lambda: 30 ** chance.random())
        self.bootstrap(chance.randint(2, 4), chance.randint(1, 3), chance.choice((6, 1000)), chance.randint(1, 2))
        self.multicast((*self.views,), 3)
        self.budget = {"update_some": 3, "join_some": chance.randint(3, 7), "break_one": 2, "withhold": 1}
        self.budget |= {fault: chance.randint(0, most) for fault, most in (("leave_one", 3), ("kill", 2), ("fail", 1))}

    def run(self):
        """Take steps until none is left, and check the end."""
        return run_to_the_end(self, STEPS_MAX)

    # -- Steps ----------------------------------------------------------------------------------

    def steps(self):
        self.check_waiting()
        for site in self.behind():
            yield ("hear", site), partial(self.hear_more, site, 1)
        for ends in self.channels.waiting():
            yield ends, partial(self.take, *ends)
        for key in self.bulk:
            yield ("bulk", key), partial(self.take_in_bulk, key)
        for taken in self.unhanded():
            yield ("hand over", taken.asked.process), partial(self.hand_over_one, taken)
        for group, gone in self.crashed().items():
            yield "notice", partial(self.exclude, group, gone)
        for process, group in self.welcomes:
            yield "welcome", partial(self.welcome, process, group)
        possible = {"break_one": self.bulk, "withhold": self.owing()}
        for what, left in self.budget.items():
            is_time = what in possible or what == "join_some" or self.chance.random() < 0.2
            if left and is_time and self.living() and possible.get(what, True):
                yield what, partial(self.spend, what)

    def spend(self, what):
        self.budget[what] -= 1
        getattr(self, what)()

    def living(self):
        return [group for group, view in self.views.items() if view.members]

    def update_some(self):
        self.multicast((*self.chance.sample(self.living(), self.chance.randint(1, len(self.living()))),), 2)

    def join_some(self):
        group, site = self.chance.choice(self.living()), self.chance.choice([*self.sites])
        others = [p for p in self.running() if p not in self.views[group].members and (p, group) not in self.states]
        others += [self.start(site)] if len(others) < 2 else []
        joiners = self.chance.sample(others, min(len(others), self.chance.choice((1, 1, 2))))
        self.take_in(group, (*joiners,), with_state=self.chance.random() < 0.85)

    def leave_one(self):
        """A member leaves, most often an old one. It may still wait for its state."""
        group = self.chance.choice(self.living())
        self.exclude(group, [self.chance.choice(self.views[group].members[: self.chance.choice((1, 9))])])

    def kill(self):
        for process in self.chance.sample(self.running(), min(1, len(self.running()))):
            self.stop(process)
            self.step(process.at, partial(self.sites[process.at].machine.process_crashed, process))

    def fail(self):
        self.stop_site(site := self.chance.choice([*self.sites][:2]))
        for source, to in self.channels.waiting(site):
            self.channels.shorten(source, to, self.chance.randint(0, len(self.channels.packets[source, to])))
        self.agree_on_sites()

    def break_one(self):
        (process, group), kept = self.chance.choice([*self.bulk]), self.chance.random() < 0.5
        del self.bulk[process, group]
        self.broken = "kept" if kept else "lost"
        self.step(process.at, partial(self.sites[process.at].machine.bulk_broken, process, group, kept=kept))
        self.broken = None

    def unhanded(self):
        return [taken for taken in super().unhanded() if taken not in self.withheld]

    def owing(self):
        """The states that former members have not handed over."""
        former = [taken for taken in self.unhanded() if (taken.asked.process, taken.asked.group) not in self.states]
        return [taken for taken in former if not self.sites[taken.asked.process.at].due[taken.asked.process]]

    def withhold(self):
        process, group = (first := self.owing()[0].asked).process, first.group
        self.withheld += [each for each in self.owing() if (each.asked.process, each.asked.group) == (process, group)]
        self.step(process.at, partial(self.sites[process.at].machine.state_withheld, process, group))

    def tell(self, site, event):
        """Some joiners have to wait for a welcome, too."""
        if event.view and event.before.members:
            for process in self.sites[site].running.intersection(event.view.members) - {*event.before.members}:
                if self.chance.random() < 0.3 and (process, *event.groups) not in self.welcomes:
                    self.sites[site].machine.await_welcome(process, *event.groups)
                    self.welcomes.append((process, *event.groups))
        super().tell(site, event)

    def welcome(self, process, group):
        self.welcomes.remove((process, group))
        if process.at in self.sites:
            self.step(process.at, partial(self.sites[process.at].machine.welcomed, process, group))

    def take(self, source, to):
        packet = self.channels.packets[source, to][0]
        join = self.joins[packet.group, packet.joiner, packet.view]
        match packet:
            case StateAsked(next=next):
                join.served[to], join.acknowledged[to], join.sent[to] = packet, next, next
            case BlockReceived(next=next):
                join.acknowledged[to] = next
            case StateBlock():
                self.block_arrives(packet)
            case StateDeclined(donor=donor):
                join.declined.add(donor)
            case TransferDone():
                join.knows_done.add(to)
        super().take(source, to)
        if isinstance(packet, BlockReceived) and self.is_member(to, packet):
            assert join.sent[to] >= min(packet.next + self.limits.window, join.total[to]), "the window is used"

    def take_in_bulk(self, key):
        self.block_arrives(self.bulk[key][0][1])
        super().take_in_bulk(key)

    def block_arrives(self, block):
        join = self.joins[block.group, block.joiner, block.view]
        if join.request and (block.transfer, block.number) == (join.request.transfer, join.has + 1):
            join.has, join.total[None] = block.number, block.total

    # -- Rules ----------------------------------------------------------------------------------

    def heard(self, site, group, view):
        """The events of this view of the group and of the later ones, as far as the site knows them."""
        events = self.events[self.place_of(group, view) : self.sites[site].heard]
        return [event for event in events if event.view and event.groups == (group,)]

    def is_member(self, site, packet, process=None):
        """Whether the joiner, or another process, has stayed since the join, as far as the site knows."""
        return all((process or packet.joiner) in e.sharing for e in self.heard(site, packet.group, packet.view))

    def elders(self, packet):
        event = self.events[self.place_of(packet.group, packet.view)]
        return [p for p in event.view.members[: event.view.members.index(packet.joiner)] if p in event.sharing]

    def carry_out(self, site, effects):
        for effect in effects:
            match effect:
                case SendToSite(to=to, payload=packet):
                    assert to != site, "a site sends nothing to itself"
                    self.check_packet(site, to, packet)
                case OpenBulk(to=to, blocks=blocks, from_block=first):
                    assert (first, blocks[-1].number) == (blocks[0].number, blocks[0].total), "it takes all the rest"
                    for block in blocks if to != site else ():
                        self.check_block(site, block, is_bulk=True)
                case TakeState(process=process, group=group, view=view):
                    event = self.events[self.place_of(group, view)]
                    younger = event.view.members[event.view.members.index(process) + 1 :]
                    assert event.sharing.intersection(younger) - {*event.before.members}, "a snapshot is for a joiner"
                    assert effect not in [taken.asked for taken in self.taken], "and is taken once"
                    assert not self.joins[group, process, view].is_given, "a joiner passes on the state that it got"
                case (
                    GiveState(process=process, group=group, view=view)
                    | StateLost(process=process, group=group, view=view)
                ):
                    assert not self.joins[group, process, view].has_begun, "a joiner gets one state"
                    self.joins[group, process, view].has_begun = True
                    self.joins[group, process, view].is_given = isinstance(effect, GiveState)
                    for due in [*self.sites[site].due[process]][:1]:
                        assert (due.effect.group, due.effect.view.id) == (group, view), "right before its first view"
            if isinstance(effect, TakeState | GiveState | StateLost | ForProcess):
                assert effect.process in self.sites[site].running, "a process that has crashed is told nothing"
            super().carry_out(site, [effect])

    def check_packet(self, site, to, packet):
        join = self.joins[packet.group, packet.joiner, packet.view]
        if isinstance(packet, StateAsked | BlockReceived):
            assert packet.joiner in self.sites[site].running, "a joiner that has crashed does nothing"
            assert self.is_member(site, packet), "nor does one that has left"
            assert not join.has_begun, "or has its state"
        match packet:
            case StateAsked():
                self.check_request(site, join, packet)
            case BlockReceived(next=next):
                assert join.acknowledged[None] < next == join.has < join.total[None], "each block but the last, once"
                join.acknowledged[None] = next
            case StateBlock():
                self.check_block(site, packet, is_bulk=False)
            case StateDeclined(donor=donor):
                assert join.served.pop(site).donor == donor, "a request is declined once"
                assert not self.is_member(site, packet, donor), "and only by a former member"
            case TransferDone():
                assert to not in join.told_done, "each site is told once"
                assert to in [p.at for p in self.elders(packet) if p not in join.declined]
                join.told_done.add(to)

    def check_request(self, site, join, packet):
        events = self.events[: self.sites[site].heard]
        sites = next(event.sites for event in events[::-1] if event.sites)
        elders = self.elders(packet)
        for older in elders[: elders.index(packet.donor)]:
            assert not self.is_member(site, packet, older), "the oldest member is asked first"
            assert older in join.declined or older.at not in sites - {site}, "even one that has left"
        if join.request and join.request.donor == packet.donor and join.request.transfer == packet.transfer:
            assert self.broken, "a donor is asked again only if its channel breaks"
            assert join.has < join.total[None] or not join.has, "before the end"
            join.has *= self.broken == "kept"
        else:
            assert packet.donor.at in sites, "a site that has failed is not asked"
            assert not join.request or packet.transfer > join.request.transfer, "each donor has its own number"
            join.has = 0
        assert packet.next == join.has
        join.request, join.acknowledged[None] = packet, join.has

    def check_block(self, site, block, *, is_bulk):
        join = self.joins[block.group, block.joiner, block.view]
        assert site in join.served.keys() - join.knows_done, "blocks are sent on request"
        assert self.is_member(site, block), "to members"
        assert block.number == max(join.sent[site], join.acknowledged[site]) + 1, "each once, in order"
        assert is_bulk or block.number <= join.acknowledged[site] + self.limits.window, "within the window"
        assert len(block.data) <= (self.limits.bulk_piece_bytes_max if is_bulk else self.limits.piece_bytes_max)
        join.sent[site], join.total[site] = block.number, block.total

    def check_waiting(self):
        for place in self.sites.values():
            waiting = {process for process, due in place.due.items() if due}
            assert place.machine.waiting() == waiting, "a process waits exactly while it has events to see"
            assert place.machine.anyone_waits() == bool(waiting)

    def check_end(self):
        self.at_rest()
        for site, place in self.sites.items():
            members = {(group, p) for group, sharing in self.sharing.items() for p in sharing if p.at == site}
            assert (place.machine.members.keys(), place.machine._left) == (members, {}), "only members are remembered"
            assert place.machine._of_process.keys() == {process for _, process in members}, "and their processes"
            assert place.machine.inboxes.keys() <= place.running
            for name, kept in place.machine.snapshot().items():
                assert not any(kept[what] for what in ("blocks", "total", "donor", "sources")), f"{name} keeps {kept}"
