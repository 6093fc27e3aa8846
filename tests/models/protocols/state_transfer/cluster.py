"""The sites of a run of state transfers, with their processes, and the FIFO and bulk channels between them."""

from __future__ import annotations

import io
import pickle
from collections import Counter, deque
from collections.abc import Iterator, Sequence
from itertools import pairwise

from models.protocols.state_transfer.guarantees import Due, Guarantees, Taken
from models.protocols.state_transfer.service import GroupView, Heard, Join, Membership, Service
from models.protocols.state_transfer.step_rules import StepRules
from models.search.state_machine import Channels
from models.search.stepping import Step, SteppingSearch
from vsync.effects import (
    Deliver,
    ForProcess,
    GiveState,
    InstallView,
    Leave,
    OpenBulk,
    Reconfigure,
    SendToSite,
    StateLost,
    TakeState,
    TransferEffect,
)
from vsync.messages import ProcessMessage, StateAsked, StateBlock, StateDeclined, TransferDone, TransferPacket
from vsync.protocols.state_transfer import Limits, StateTransferMachine
from vsync.types import Address, Kind, View

STRANGER = Address(9, 1)  # a site that is in no view


def size_of(machine: StateTransferMachine) -> int:
    """About how many bytes of data a site keeps, whatever its fields are called."""

    class WithoutCode(pickle.Pickler):
        def persistent_id(self, value: object) -> int | None:
            return 0 if callable(value) else None

    WithoutCode(file := io.BytesIO()).dump(machine)
    return file.tell()


class Cluster(SteppingSearch):
    """Gives inputs to the sites, has each checked, and carries out its effects."""

    def __init__(self) -> None:
        super().__init__()
        self.service = Service()
        self.guarantees = Guarantees(self.demand, self.service)
        self.step_rules = StepRules(self.guarantees, Limits())
        self.sites: dict[Address, StateTransferMachine] = {}
        self.numbers: Counter[Address] = Counter()  # how many processes it has started
        self.channels: Channels[TransferPacket] = Channels()
        self.bulk: dict[Membership, deque[tuple[Address, StateBlock]]] = {}  # each block with its sender
        self.unhanded: list[Taken] = []  # the states that running processes have taken, and have yet to hand over
        self.requests: dict[Join, StateAsked] = {}  # the last that each joiner has sent
        self.blocks: dict[Join, StateBlock] = {}  # the last that it has got for that request
        self.slow_group: Address | None = None  # for now, its members hand over no state
        self.slow_site: Address | None = None  # it has crashed, and its last packets are very late

    def joiners(self) -> list[Join]:
        """The running members that have yet to get their state."""
        service, begun = self.service, self.guarantees.begun
        joins = [(p, g, view) for g, history in service.histories.items() for p, view in history[-1].since.items()]
        return [join for join in joins if join[2] > 1 and join not in begun and join[0] in service.running]

    def start_site(self, site: Address) -> None:
        self.sites[site] = StateTransferMachine(site, self.step_rules.limits, recording=False)
        self.service.heard[site] = Heard(len(self.service.events), dict(self.service.views))
        self.service.events.append(frozenset(self.sites))
        self.start_process(site)

    def start_process(self, site: Address | None = None) -> Address:
        site = site or self.pick([*self.sites])
        self.numbers[site] += 1
        self.service.running.add(process := site.process(self.numbers[site]))
        return process

    def crash_process(self, process: Address, *, alone: bool = True) -> None:
        self.service.running.discard(process)
        self.guarantees.due.pop(process, None)
        self.unhanded = [taken for taken in self.unhanded if taken.process != process]
        if alone:
            self.history.add("the process {} crashes", process)
            self.carry_out(process.at, self.sites[process.at].process_crashed(process))

    def stop_site(self, site: Address) -> None:
        self.history.add("the site {} crashes", site)
        for process in [p for p in self.service.running if p.at == site]:
            self.crash_process(process, alone=False)
        del self.sites[site], self.service.heard[site]
        self.bulk = {key: blocks for key, blocks in self.bulk.items() if key[0].at != site}
        self.channels.drop_to(site)
        self.service.events.append(frozenset(self.sites))

    # -- Effects --------------------------------------------------------------------------------

    def carry_out(self, site: Address, effects: Sequence[TransferEffect], *, is_last: bool = True) -> None:
        """Carry out the effects of an input. An event of the service may take several, of which one ``is_last``."""
        for effect in effects:
            match effect:
                case ForProcess():
                    self.guarantees.sees(effect)
                case SendToSite(to=to, payload=packet) if isinstance(packet, TransferPacket):
                    if isinstance(packet, StateAsked):
                        self.note_request(packet)
                    if to in self.sites:
                        self.channels.send(site, to, packet)
                case OpenBulk(to=to, process=process, group=group, blocks=sent) if to in self.sites:
                    from_others = [each for each in self.bulk.get((process, group), ()) if each[0] != site]
                    self.bulk[process, group] = deque([*from_others, *((site, block) for block in sent)])
                case TakeState(process=process, group=group, view=view):
                    self.history.add("{} is asked for its state at view {} of {}", process, view, group)
                    self.unhanded.append(self.guarantees.takes(effect))
                case GiveState(process=process, group=group):
                    self.history.add("{} gets its state of {}", process, group)
                    self.guarantees.gets(effect)
                case StateLost(process=process, group=group):
                    self.history.add("{} is told that the state of {} is lost", process, group)
                    self.situations.add("a state is lost")
                    self.guarantees.loses(effect)
                case _:
                    pass
        if self.checks_steps:
            self.step_rules.check(self.sites[site], effects)
            if is_last:
                self.step_rules.check_waiting(self.sites[site])

    def note_request(self, packet: StateAsked) -> None:
        self.history.add("{} asks {} for the state of {}", packet.joiner, packet.donor, packet.group)
        join = packet.joiner, packet.group, packet.view
        if self.blocks.pop(join, None) and self.requests[join].donor != packet.donor:
            self.situations.add("a joiner starts over with another donor")
        self.requests[join] = packet

    # -- The steps of the network, the processes and the service below --------------------------

    def enabled(self) -> Iterator[Step]:
        service, late = self.service, self.slow_site
        if late and (self.is_calm or not any(self.donor_site(join) == late for join in self.joiners())):
            late = self.slow_site = None
        for site, heard in service.heard.items():
            if heard.events < len(service.events):
                yield self.hear, site
        for ends, packets in self.channels.packets.items():
            if packets and ends[0] != late:
                yield self.arrive, *ends
        for key, blocks in self.bulk.items():
            if blocks[0][0] != late:
                yield self.arrive_in_bulk, *key
        for process in dict.fromkeys(taken.process for taken in self.unhanded if taken.group != self.slow_group):
            yield self.answer, process
        for key in self.guarantees.unwelcomed:
            yield self.welcome, *key
        for group, view in service.views.items():
            if not service.running.issuperset(view.members):
                yield self.remove_crashed, group

    def donor_site(self, join: Join) -> Address | None:
        return self.requests[join].donor.at if join in self.requests else None

    def remove_crashed(self, group: Address) -> None:
        self.service.remove(group, *set(self.service.views[group].members) - self.service.running)

    def hear(self, site: Address, events: int = 0) -> None:
        """A site learns of so many events, or of a few.  Spec: StateTransfer!HearUpdate, HearView, HearEnd."""
        heard = self.service.heard[site]
        for event in self.service.events[heard.events : heard.events + (events or self.pick((4, 1, 2)))]:
            heard.events += 1
            match event:
                case GroupView():
                    self.hear_view(site, event)
                case frozenset():
                    heard.sites = event
                    self.history.add("{} installs the site view {}", site, event)
                    self.carry_out(site, self.sites[site].site_view_installed(event))
                case ProcessMessage(to=to):
                    self.tell_members(site, to, Deliver(message=event))
                case Reconfigure(group=group):
                    self.tell_members(site, (group,), event)

    def hear_view(self, site: Address, event: GroupView) -> None:
        """A site learns of a view: first its state machine, then its processes. Some joiners wait for a welcome."""
        machine, group, view, before = self.sites[site], event.group, event.view, event.before
        self.history.add("{} installs view {} of {}, with the members {}", site, view.id, group, view.members)
        running, told = frozenset(p for p in self.service.running if p.at == site), []
        for process in sorted(running.intersection(view.members + before.members)):
            installs = InstallView(view=view, group=group) if process in view.members else Leave(group=group)
            effect = ForProcess(process=process, effect=installs)
            if process not in view.members and (process, group) in self.guarantees.unwelcomed:
                self.history.add("{} is removed from {} before its welcome", process, group)
                self.situations.add("a join is undone")
                lost = self.guarantees.undo_join(process, group)
                self.carry_out(site, machine.never_joined(process, group, lost), is_last=False)
                continue
            told.append(effect)
            if before.members and process not in before.members and self.one_in(2):
                self.guarantees.unwelcomed[process, group] = effect
                machine.await_welcome(process, group)
        self.service.heard[site].views[group] = view
        effects = machine.group_view_installed(group, view, before, frozenset(event.since), running)
        self.carry_out(site, effects, is_last=not told)
        for effect in told:
            self.pass_on(Due(effect, {group}), is_last=effect is told[-1])

    def tell_members(self, site: Address, groups: tuple[Address, ...], event: Deliver | Reconfigure) -> None:
        views = self.service.heard[site].views
        for process in sorted({p for group in groups for p in views[group].members if p.at == site}):
            if process in self.service.running:
                through = {group for group in groups if process in views[group].members}
                self.pass_on(Due(ForProcess(process=process, effect=event), through), is_last=False)

    def pass_on(self, due: Due, *, is_last: bool) -> None:
        process = due.effect.process
        self.guarantees.due[process].append(due)
        self.carry_out(process.at, self.sites[process.at].pass_on(due.effect), is_last=is_last)

    def welcome(self, process: Address, group: Address) -> None:
        del self.guarantees.unwelcomed[process, group]
        if process.at in self.sites:
            self.history.add("{} is welcomed to {}", process, group)
            self.carry_out(process.at, self.sites[process.at].welcomed(process, group))

    def answer(self, process: Address) -> None:
        """A process hands over one of the states that it has taken. A former member may refuse to."""
        taken = self.pick([taken for taken in self.unhanded if taken.process == process])
        has_left = process not in self.service.heard[process.at].views[taken.group].members
        if has_left and not self.guarantees.due[process] and self.one_in(2):
            self.unhanded = [t for t in self.unhanded if (t.process, t.group) != (process, taken.group)]
            self.history.add("{} has left {}, and withholds its states", process, taken.group)
            self.carry_out(process.at, self.sites[process.at].state_withheld(process, taken.group))
        else:
            self.hand_over(taken)

    def hand_over(self, taken: Taken) -> None:
        process, group, taken.handed = taken.process, taken.group, True
        self.unhanded.remove(taken)
        self.history.add("{} hands over its state at view {} of {}: {}", process, taken.view, group, taken.blocks)
        self.carry_out(process.at, self.sites[process.at].state_taken(process, group, taken.view, taken.blocks))

    def arrive(self, source: Address, site: Address) -> None:
        packet = self.channels.take(source, site)
        self.note_arrival(source, site, packet)
        living = {group for group, view in self.service.heard[site].views.items() if view.members}
        self.carry_out(site, self.sites[site].packet_received(source, packet, living))

    def arrive_in_bulk(self, process: Address, group: Address) -> None:
        source, block = self.bulk[process, group].popleft()
        if not self.bulk[process, group]:
            del self.bulk[process, group]
        self.note_arrival(source, process.at, block)
        self.carry_out(process.at, self.sites[process.at].bulk_received(block))

    def note_arrival(self, source: Address, site: Address, packet: TransferPacket) -> None:
        self.history.add("{} gets from {}: {}", site, source, packet)
        if self.checks_steps:
            self.step_rules.arrives(site, packet)
        join = packet.joiner, packet.group, packet.view
        if isinstance(packet, StateDeclined):
            self.situations.add("a former member declines")
        elif isinstance(packet, StateBlock) and self.donor_site(join) == source:
            self.blocks[join] = packet
            if self.requests[join].donor not in self.service.views[packet.group].members:
                self.situations.add("a former member is the donor")
        elif isinstance(packet, StateBlock) and source != site:
            self.situations.add("a block of an earlier donor is late")

    # -- The end --------------------------------------------------------------------------------

    def at_rest(self) -> None:
        self.guarantees.at_rest()
        for site, machine in self.sites.items():
            members = sum(p.at == site for history in self.service.histories.values() for p in history[-1].since)
            kept = machine.snapshot()
            sentence = "{} has {} members of groups, but keeps the variables of {}"
            self.demand("NothingLeftBehindInv", len(kept) == members, sentence, site, members, [*kept])
            for name, member in kept.items():
                left = {what: member[what] for what in ("snapshots", "pending", "asked") if member[what]}
                self.demand(
                    "NothingLeftBehindInv", not left, "all joiners are done or gone, but {} keeps {}", name, left
                )
            if self.checks_steps:
                self.step_rules.at_rest(machine)
        self.check_size(next(iter(self.sites.values())))

    def check_size(self, machine: StateTransferMachine, groups: int = 4) -> None:
        """A site must not grow while processes and groups come and go. Its tables show in no snapshot."""
        site, sizes = machine.who, []
        for number in range(1000, 1000 + groups):
            group = Address(site.site, site.incarnation, number, Kind.GROUP)
            old, new = site.process(number), site.process(number + groups)
            views = [View(id=k, members=members) for k, members in enumerate(((), (old,), (old, new), (new,), ()))]
            for before, view in pairwise(views):
                machine.group_view_installed(group, view, before, frozenset(view.members), {old, new})
                if view.id == 2:
                    machine.state_taken(old, group, view.id, (b"state",))
            machine.process_crashed(old)
            machine.process_crashed(new)
            late = TransferDone(group=group, view=2, joiner=STRANGER.process(1))
            machine.packet_received(STRANGER, late, self.service.living())
            machine.site_view_installed(self.sites)
            sizes.append(size_of(machine))
        growth = min(after - before for before, after in pairwise(sizes))
        sentence = "{} grows by {} bytes for each group that has ended, with its two members and a late packet"
        self.demand("NothingLeftBehindInv", growth <= 0, sentence, site, growth)
