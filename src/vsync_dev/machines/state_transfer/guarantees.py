"""The sites, groups and states of a run of state transfers, and the guarantees about them.

Only the state machines run. The service below them is a list: the views of the sites, and the views and updates of all
groups, in one order, which each site hears at its own pace.  So packets come early and late.  The state of a group is
the list of its updates.  Each process splits it in its own way, and hands it over when it likes.

Spec: StateTransfer (StateAtJoinInv, SnapshotInv, LostOnlyWithAllProp, NothingLeftBehindInv).
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Callable, Iterable

from attrs import define, field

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
from vsync.messages import ProcessMessage, StateBlock, TransferPacket
from vsync.protocols.state_transfer import Limits, StateTransferMachine
from vsync.symbol_table import SymbolTable
from vsync.types import Address, Kind, MessageId, View
from vsync_dev.machines.state_machine import Channels
from vsync_dev.machines.stepping import SteppingSearch

Membership = tuple[Address, Address]  # a process and a group


@define
class GroupView:
    """A view of a group. ``since`` has the members that share the state, each with the view that has added it."""

    group: Address
    view: View
    before: View
    since: dict[Address, int]
    place: int  # its index among the events


Event = GroupView | ProcessMessage | Reconfigure | frozenset[Address]
"""A view of a group, an update of some groups, a change of a group's configuration, or a view of the sites."""


@define(eq=False)
class Taken:
    """A state that a process has taken for others; ``handed`` says whether its site has it."""

    asked: TakeState
    blocks: tuple[bytes, ...]
    handed: bool = False
    is_withheld: bool = False


@define
class Due:
    """An event that a process has to see, and the groups through which it gets it."""

    effect: ForProcess
    groups: set[Address]


@define
class Place:
    """A site: its state machine, the events that it knows, its processes, and the events that each has to see."""

    machine: StateTransferMachine
    heard: int
    views: dict[Address, View]  # the last view of each group that it knows
    sites: frozenset[Address] = frozenset()
    running: set[Address] = field(factory=set)
    due: dict[Address, deque[Due]] = field(factory=dict)


class SharedStates(SteppingSearch):
    """Sites with processes, the events in their groups, and the packets between the sites."""

    def __init__(self) -> None:
        super().__init__()
        self.events: list[Event] = []
        self.sites: dict[Address, Place] = {}
        self.channels: Channels[TransferPacket] = Channels()
        self.bulk: dict[Membership, deque[tuple[Address, StateBlock]]] = {}
        self.limits = Limits()
        #: All views of each group, and its last one.
        self.histories: dict[Address, list[GroupView]] = {}
        self.views: dict[Address, View] = {}
        #: The updates behind each state, also of who has crashed; when it was started; the event before its first.
        self.states: dict[Membership, list[int]] = {}
        self.origins: dict[Membership, int] = {}
        self.founded: dict[tuple[Address, int], int] = {}
        self.first_views: dict[Membership, int] = {}  # the view that has added the owner of each state
        #: The states that processes have taken for others, in the order in which they were asked to.
        self.taken: list[Taken] = []
        #: The joiners that wait for a welcome, each with its first view.
        self.unwelcomed: dict[Membership, ForProcess] = {}
        #: How many processes each site has started, and groups those have created.
        self.numbers: Counter[Address] = Counter()
        self.groups: Counter[Address] = Counter()

    # -- Queries --------------------------------------------------------------------------------

    def view(self, group: Address, number: int) -> GroupView:
        return self.histories[group][number - 1]

    def state_at(self, group: Address, origin: int, end: int) -> list[int]:
        """The updates of a group since its state was started, up to an event."""
        updates = self.events[self.founded[group, origin] : end]
        return [m.id.number for m in updates if isinstance(m, ProcessMessage) and group in m.to]

    def behind(self) -> list[Address]:
        """The sites that do not know all events."""
        return [site for site, place in self.sites.items() if place.heard < len(self.events)]

    def running(self) -> list[Address]:
        return sorted(process for place in self.sites.values() for process in place.running)

    def runs_still(self, process: Address) -> bool:
        return process.at in self.sites and process in self.sites[process.at].running

    def unhanded(self) -> list[Taken]:
        """The states that running processes have taken, and have yet to hand over."""
        return [t for t in self.taken if not t.handed and not t.is_withheld and self.runs_still(t.asked.process)]

    # -- Effects --------------------------------------------------------------------------------

    def step(self, site: Address, take: Callable[[], Iterable[TransferEffect]]) -> None:
        """Let a site take a step, and carry out its effects."""
        for effect in take():
            self.note(" ", site, effect)
            self.carry_out(site, effect)

    def carry_out(self, site: Address, effect: TransferEffect) -> None:
        match effect:
            case SendToSite(to=to, payload=payload) if to in self.sites:
                assert isinstance(payload, TransferPacket)
                self.channels.send(site, to, payload)
            case ForProcess(process=process):
                self.see(site, process, effect)
            case TakeState(process=process, group=group, view=view):
                state = self.states[process, group]
                there = self.state_at(group, self.origins[process, group], self.view(group, view).place)
                self.require(state == there, "a snapshot is of its view", effect, state, there, guarantee="SnapshotInv")
                size = 1 + process.site % 3
                cut = [state[first : first + size] for first in range(0, len(state), size)]
                blocks = ["".join(f"{n} " for n in block).encode() for block in cut]
                blocks[1:1] = [b""] * (process.number % 2 == 0)  # a block may be empty
                self.taken.append(Taken(effect, tuple(blocks)))
            case GiveState(process=process, group=group, view=view, blocks=given, origin=origin):
                state = [int(n) for n in b"".join(given).split()]
                there = self.state_at(group, origin, self.view(group, view).place)
                self.require(
                    state == there, "a joiner gets the state of its view", effect, there, guarantee="StateAtJoin"
                )
                handed = [t.blocks or (b"",) for t in self.taken if (t.asked.group, t.asked.view) == (group, view)]
                self.require(given in handed, "a joiner gets the blocks of one member", effect, handed)
                self.begin(process, group, view, origin, state)
            case StateLost(process=process, group=group, view=view, origin=origin):
                others = [p for p in self.sites[site].views[group].members if self.has_state_there(site, p, group)]
                rule = "a state is lost only with all members that have it"
                self.require(not others, rule, effect, others, guarantee="LostOnlyWithAllProp")
                kept = [p for p in self.keep(group, view) if p != process]
                rule = "a state is not lost while a site keeps it"
                self.require(not kept, rule, effect, kept, guarantee="KeptWhileThereProp")
                self.require((group, origin) not in self.founded, "a new state has a new origin", effect)
                self.situations.add("a state is lost")
                self.founded[group, origin] = self.view(group, view).place
                self.begin(process, group, view, origin, [])
            case OpenBulk(to=to, process=process, group=group, blocks=sent) if to in self.sites:
                from_others = [each for each in self.bulk.get((process, group), ()) if each[0] != site]
                self.bulk[process, group] = deque([*from_others, *((site, block) for block in sent)])
            case _:
                pass

    def has_state_there(self, site: Address, process: Address, group: Address) -> bool:
        """Whether a process has the state of the membership that this site knows of."""
        since = self.view(group, self.sites[site].views[group].id).since.get(process)
        return (process, group) in self.states and since == self.first_views[process, group]

    def keep(self, group: Address, view: int) -> list[Address]:
        """The processes that have handed over their state at a view, and all before, to a site that works."""
        kept: dict[Address, bool] = {}
        for taken in self.taken:
            if taken.asked.group == group and taken.asked.view <= view and taken.asked.process.at in self.sites:
                kept[taken.asked.process] = taken.handed and kept.get(taken.asked.process, True)
        at = {taken.asked.process for taken in self.taken if (taken.asked.group, taken.asked.view) == (group, view)}
        return sorted(process for process, handed in kept.items() if handed and process in at)

    def begin(self, process: Address, group: Address, view: int, origin: int, state: list[int]) -> None:
        self.states[process, group] = state
        self.origins[process, group] = origin
        self.first_views[process, group] = view

    def see(self, site: Address, process: Address, effect: ForProcess) -> None:
        """Let a process see the next event in all its groups."""
        due = self.sites[site].due.get(process)
        is_next = due and due.popleft().effect == effect
        self.require(is_next, "a process sees its events in order", effect, guarantee="Order")
        self.require(effect not in self.unwelcomed.values(), "a joiner waits for its welcome", effect)
        match effect.effect:
            case InstallView(view=View(id=1), group=Address() as group):
                self.begin(process, group, 1, 0, [])
            case Leave(group=group):
                self.states.pop((process, group), None)
            case Deliver(message=ProcessMessage(id=id, to=to)):
                for group in to:
                    if (process, group) in self.states:
                        self.states[process, group].append(id.number)
            case _:
                pass

    # -- The service below ----------------------------------------------------------------------

    def start_site(self, site: Address) -> None:
        machine = StateTransferMachine(site, self.limits, recording=False)
        self.sites[site] = Place(machine, len(self.events), dict(self.views))
        self.start(site)
        self.agree_on_sites()

    def agree_on_sites(self) -> None:
        """The next view of the sites."""
        self.events.append(frozenset(self.sites))

    def start(self, site: Address) -> Address:
        """A new process at a site."""
        self.numbers[site] += 1
        process = site.process(self.numbers[site])
        self.sites[site].running.add(process)
        self.sites[site].due[process] = deque()
        return process

    def create_group(self, founder: Address, *others: Address) -> None:
        self.groups[founder.at] += 1
        group = Address(founder.site, founder.incarnation, self.groups[founder.at], Kind.GROUP)
        self.views[group], self.histories[group] = View(id=0, members=()), []
        self.founded[group, 0] = len(self.events)
        self.change(group, (founder, *others), dict.fromkeys((founder, *others), 1))

    def change(self, group: Address, members: tuple[Address, ...], since: dict[Address, int]) -> None:
        """The next view of a group."""
        before = self.views[group]
        self.views[group] = View(id=before.id + 1, members=members)
        self.events.append(event := GroupView(group, self.views[group], before, since, len(self.events)))
        self.histories[group].append(event)

    def multicast(self, to: tuple[Address, ...], updates: int) -> None:
        for _ in range(updates):
            id = MessageId(self.views[to[0]].members[0], len(self.events))
            self.events.append(ProcessMessage(id=id, kind="abcast", to=to, payload=SymbolTable()))

    def take_in(
        self, group: Address, joiners: tuple[Address, ...], *, with_state: bool = True, gone: Iterable[Address] = ()
    ) -> None:
        """The next view of a group adds these processes, and removes those."""
        last = self.histories[group][-1]
        stay = tuple(p for p in last.view.members if p not in gone)
        since = {p: view for p, view in last.since.items() if p in stay}
        self.change(group, stay + joiners, since | dict.fromkeys(joiners if with_state else (), last.view.id + 1))

    def exclude(self, group: Address, gone: Iterable[Address]) -> None:
        self.take_in(group, (), gone=tuple(gone))

    def stop(self, process: Address) -> None:
        place = self.sites[process.at]
        place.running.discard(process)
        del place.due[process]

    def stop_site(self, site: Address) -> None:
        for process in sorted(self.sites[site].running):
            self.stop(process)
        del self.sites[site]
        self.bulk = {key: blocks for key, blocks in self.bulk.items() if key[0].at != site}
        self.channels.drop_to(site)

    # -- The inputs of the sites ----------------------------------------------------------------

    def hear_more(self, site: Address, events: int = 1) -> None:
        """A site learns of the next events.  Spec: StateTransfer!HearUpdate, HearView, HearEnd."""
        place = self.sites[site]
        for event in self.events[place.heard : place.heard + events]:
            place.heard += 1
            match event:
                case GroupView():
                    self.hear_view(site, event)
                case frozenset():
                    place.sites = event
                    self.step(site, lambda: place.machine.site_view_installed(place.sites))
                case ProcessMessage(to=to):
                    self.tell_members(site, to, Deliver(message=event))
                case Reconfigure(group=group):
                    self.tell_members(site, (group,), event)

    def hear_view(self, site: Address, event: GroupView) -> None:
        """A site learns of a view: first its state machine, then its processes. Some joiners wait for a welcome."""
        place, group, view, before = self.sites[site], event.group, event.view, event.before
        told = []
        for process in sorted(place.running & {*view.members, *before.members}):
            installs = InstallView(view=view, group=group) if process in view.members else Leave(group=group)
            effect = ForProcess(process=process, effect=installs)
            if process not in view.members and (process, group) in self.unwelcomed:
                self.undo_join(process, group)
                continue
            told.append(effect)
            if before.members and process not in before.members and self.one_in(2):
                self.unwelcomed[process, group] = effect
                place.machine.await_welcome(process, group)
        place.views[group] = view
        heard = (group, view, before, frozenset(event.since), frozenset(place.running))
        self.step(site, lambda: place.machine.group_view_installed(*heard))
        for effect in told:
            self.hand(effect, {group})

    def undo_join(self, process: Address, group: Address) -> None:
        """A process is removed before its welcome, and loses the events that it has got only through this group."""
        self.situations.add("a join is undone")
        place, first = self.sites[process.at], self.unwelcomed.pop((process, group))
        due = [*place.due[process]]
        since = due[[each.effect for each in due].index(first) :]
        for each in since:
            each.groups.discard(group)
        place.due[process] = deque(each for each in due if each.groups)
        dropped = [each.effect.effect for each in since if not each.groups]
        lost = frozenset(each.message.id for each in dropped if isinstance(each, Deliver))
        self.step(process.at, lambda: place.machine.never_joined(process, group, lost))

    def tell_members(self, site: Address, groups: tuple[Address, ...], event: Deliver | Reconfigure) -> None:
        place = self.sites[site]
        for process in sorted(place.running):
            if through := {group for group in groups if process in place.views[group].members}:
                self.hand(ForProcess(process=process, effect=event), through)

    def hand(self, effect: ForProcess, groups: set[Address]) -> None:
        place = self.sites[effect.process.at]
        place.due[effect.process].append(Due(effect, groups))
        self.step(effect.process.at, lambda: place.machine.pass_on(effect))

    def welcome(self, process: Address, group: Address) -> None:
        del self.unwelcomed[process, group]
        if process.at in self.sites:
            self.step(process.at, lambda: self.sites[process.at].machine.welcomed(process, group))

    def hand_over_one(self, taken: Taken) -> None:
        asked, taken.handed = taken.asked, True
        machine = self.sites[asked.process.at].machine
        self.step(asked.process.at, lambda: machine.state_taken(asked.process, asked.group, asked.view, taken.blocks))

    def take_all(self, source: Address, to: Address) -> None:
        """All packets that are in a channel arrive."""
        for _ in range(len(self.channels.packets[source, to])):
            self.take(source, to)

    def take(self, source: Address, to: Address) -> None:
        packet, place = self.channels.take(source, to), self.sites[to]
        living = {group for group, view in place.views.items() if view.members}
        self.step(to, lambda: place.machine.packet_received(source, packet, living))

    def take_in_bulk(self, process: Address, group: Address) -> None:
        _, block = self.bulk[process, group].popleft()
        if not self.bulk[process, group]:
            del self.bulk[process, group]
        self.step(process.at, lambda: self.sites[process.at].machine.bulk_received(block))

    # -- The end --------------------------------------------------------------------------------

    def at_rest(self) -> None:
        """Check that all members have seen all events and have one state, and that no transfer data is left."""
        for site, place in sorted(self.sites.items()):
            waiting = {process: list(due) for process, due in place.due.items() if due}
            self.demand("Settling", not waiting, f"at {site} these wait: {waiting}")
            kept = {
                name: {what: of[what] for what in ("snapshots", "pending", "asked") if of[what]}
                for name, of in place.machine.snapshot().items()
            }
            self.demand("NothingLeftBehindInv", not any(kept.values()), f"{site} keeps {kept}")
            dead = [group for group in place.machine._groups if not self.views[group].members]
            self.demand("NothingLeftBehindInv", not dead, f"{site} remembers {dead}, which have no members any more")
        for group, history in self.histories.items():
            sharing = history[-1].since
            states = {p: self.states.get((p, group)) for p in sorted(sharing)}
            origins = {self.origins[p, group] for p in sharing}
            there = [self.state_at(group, origin, len(self.events)) for origin in origins]
            one = len(there) <= 1 and all(state in there for state in states.values())
            self.demand("StateAtJoin", one, f"{group} has {there}, and its members {states}")
