"""State transfer: a joiner gets the state of its first view, then all later events, whatever fails.

Only the state machines run. The service below them is a list: the views of the sites, and the views and updates of all
groups, in one order, which each site hears at its own pace.  So packets come early and late.  The state of a group is
the list of its updates.  Each process splits it in its own way, and hands it over when it likes.

Spec: StateTransfer (StateAtJoinInv, SnapshotInv, LostOnlyWithAllProp, NothingLeftBehindInv).
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Callable, Iterable
from typing import Any

from attrs import define, field
from hypothesis import strategies as st
from hypothesis.stateful import initialize, precondition, rule

from vsync.effects import (
    Deliver,
    ForProcess,
    GiveState,
    InstallView,
    Leave,
    OpenBulk,
    SendToSite,
    StateLost,
    TakeState,
    TransferEffect,
)
from vsync.messages import ProcessMessage, StateBlock, TransferPacket
from vsync.protocols.state_transfer import Limits, StateTransferMachine
from vsync.symbol_table import SymbolTable
from vsync.types import Address, Kind, MessageId, View
from vsync_dev.machines.state_machine import Channels, Search
from vsync_dev.machines.strategies import one_of, some, some_of

Membership = tuple[Address, Address]  # a process and a group


@define
class Event:
    """A view of a group, with the members that share the state; an update of some groups; or a view of the sites."""

    groups: tuple[Address, ...]
    view: View | None = None
    before: View | None = None
    sharing: frozenset[Address] = frozenset()
    message: ProcessMessage | None = None
    sites: frozenset[Address] | None = None


@define(eq=False)
class Taken:
    """A state that a process has taken for others; ``handed`` says whether its site has it."""

    asked: TakeState
    blocks: tuple[bytes, ...]
    handed: bool = False


@define
class Place:
    """A site: its state machine, the events that it knows, its processes, and the events that each has to see."""

    machine: StateTransferMachine
    heard: int
    running: set[Address] = field(factory=set)
    due: dict[Address, deque[ForProcess]] = field(factory=dict)


class StateTransferSearch(Search):
    """Sites with processes, the events in their groups, and the packets between the sites."""

    rounds_max = 5_000  # a long state travels in many pieces, each of which takes two rounds

    def __init__(self) -> None:
        super().__init__()
        self.events: list[Event] = []
        self.sites: dict[Address, Place] = {}
        self.channels: Channels[TransferPacket] = Channels()
        self.bulk: dict[Membership, deque[tuple[Address, StateBlock]]] = {}
        self.limits = Limits()
        #: The last view of each group, and those who share its state.
        self.views: dict[Address, View] = {}
        self.sharing: dict[Address, frozenset[Address]] = {}
        #: The updates behind each state, also of who has crashed; when it was started; the event before its first.
        self.states: dict[Membership, list[int]] = {}
        self.origins: dict[Membership, int] = {}
        self.founded: dict[tuple[Address, int], int] = {}
        #: The states that processes have taken for others, in the order in which they were asked to.
        self.taken: list[Taken] = []
        #: How many processes each site has started, and groups those have created.
        self.numbers: Counter[Address] = Counter()
        self.groups: Counter[Address] = Counter()

    # -- What the state has to be ---------------------------------------------------------------

    def place_of(self, group: Address, view: int) -> int:
        """The index of the event that is this view of a group."""
        return next(n for n, e in enumerate(self.events) if e.groups == (group,) and e.view and e.view.id == view)

    def state_at(self, group: Address, origin: int, end: int) -> list[int]:
        """The updates of a group since its state was started, up to an event."""
        first = self.founded[group, origin]
        return [n for n in range(first, end) if self.events[n].message and group in self.events[n].groups]

    def view_heard(self, site: Address, group: Address) -> View:
        """The last view of a group that the site knows."""
        heard = self.events[: self.sites[site].heard]
        return next(e.view for e in reversed(heard) if e.view and e.groups == (group,))

    # -- Effects --------------------------------------------------------------------------------

    def step(self, site: Address, take: Callable[[], Iterable[TransferEffect]]) -> None:
        """Let a site take a step, and carry out its effects."""
        self.attempt(lambda: self.carry_out(site, take()))

    def carry_out(self, site: Address, effects: Iterable[TransferEffect]) -> None:
        for effect in effects:
            match effect:
                case SendToSite(to=to, payload=payload) if to in self.sites:
                    assert isinstance(payload, TransferPacket)
                    self.channels.send(site, to, payload)
                case ForProcess(process=process):
                    self.see(site, process, effect)
                case TakeState(process=process, group=group, view=view):
                    state = self.states[process, group]
                    there = self.state_at(group, self.origins[process, group], self.place_of(group, view))
                    self.demand("SnapshotInv", state == there, f"at view {view} {process} has {state}, not {there}")
                    size = 1 + process.site % 3
                    cut = [state[first : first + size] for first in range(0, len(state), size)]
                    blocks = tuple("".join(f"{n} " for n in block).encode() for block in cut)
                    self.taken.append(Taken(effect, blocks))
                case GiveState(process=process, group=group, view=view, blocks=blocks, origin=origin):
                    state = [int(n) for n in b"".join(blocks).split()]
                    there = self.state_at(group, origin, self.place_of(group, view))
                    self.demand("StateAtJoin", state == there, f"{process} gets {state} for view {view}, not {there}")
                    self.begin(process, group, origin, state)
                case StateLost(process=process, group=group, view=view, origin=origin):
                    others = [p for p in self.view_heard(site, group).members if (p, group) in self.states]
                    self.demand(
                        "LostOnlyWithAllProp", not others, f"{process} starts a new state, and {others} have one"
                    )
                    kept = [p for p in self.keep(group, view) if p != process]
                    self.demand("KeptWhileThereProp", not kept, f"{process} starts a new state, and {kept} left theirs")
                    self.founded[group, origin] = self.place_of(group, view)
                    self.begin(process, group, origin, [])
                case OpenBulk(to=to, process=process, group=group, blocks=sent) if to in self.sites:
                    from_others = [each for each in self.bulk.get((process, group), ()) if each[0] != site]
                    self.bulk[process, group] = deque([*from_others, *((site, block) for block in sent)])
                case _:
                    pass

    def keep(self, group: Address, view: int) -> list[Address]:
        """The processes that have handed over their state at a view, and all before, to a site that works."""
        kept: dict[Address, bool] = {}
        for taken in self.taken:
            if taken.asked.group == group and taken.asked.view <= view and taken.asked.process.at in self.sites:
                kept[taken.asked.process] = taken.handed and kept.get(taken.asked.process, True)
        at = {taken.asked.process for taken in self.taken if (taken.asked.group, taken.asked.view) == (group, view)}
        return sorted(process for process, handed in kept.items() if handed and process in at)

    def begin(self, process: Address, group: Address, origin: int, state: list[int]) -> None:
        self.states[process, group] = state
        self.origins[process, group] = origin

    def see(self, site: Address, process: Address, effect: ForProcess) -> None:
        """Let a process see the next event in all its groups, and check that it has a state if it shares one."""
        due = self.sites[site].due.get(process, deque())
        self.demand("Order", bool(due) and due.popleft() == effect, f"{process} sees {effect} out of its order")
        match effect.effect:
            case InstallView(view=View(id=1, members=(founder,)), group=group) if group and founder == process:
                self.begin(process, group, 0, [])
            case Leave(group=group):
                self.states.pop((process, group), None)
            case Deliver(message=ProcessMessage(id=id, to=to)):
                for group in to:
                    if (process, group) in self.states:
                        self.states[process, group].append(id.number)

    # -- Queries --------------------------------------------------------------------------------

    def behind(self) -> list[Address]:
        """The sites that do not know all events."""
        return sorted(site for site, place in self.sites.items() if place.heard < len(self.events))

    def running(self) -> list[Address]:
        return sorted(process for place in self.sites.values() for process in place.running)

    def members(self) -> list[Membership]:
        """The memberships that may end: the process has the state, if it shares it."""
        running = self.running()
        return [
            (p, group)
            for group, view in sorted(self.views.items())
            for p in view.members
            if p in running and (p not in self.sharing[group] or (p, group) in self.states)
        ]

    def unhanded(self) -> list[Taken]:
        """The states that running processes have taken and not handed over."""
        running = self.running()
        return [taken for taken in self.taken if not taken.handed and taken.asked.process in running]

    # -- Rules: the groups ----------------------------------------------------------------------

    @initialize(
        sites=st.integers(2, 4),
        window=st.integers(1, 3),
        bulk=st.sampled_from((1, 6, 1000, 1000)),
        groups=st.integers(1, 2),
    )
    def bootstrap(self, sites: int, window: int, bulk: int, groups: int) -> None:
        """Start sites with one process each; some of them create a group."""
        self.limits = Limits(window=window, bulk_bytes_min=bulk, piece_bytes_max=3, bulk_piece_bytes_max=5)
        for number in range(1, sites + 1):
            self.start_site(Address(number, 1))
        for founder in self.running()[:groups]:
            self.create_group(founder)

    def start_site(self, site: Address) -> None:
        self.sites[site] = Place(StateTransferMachine(site, self.limits, recording=False), len(self.events))
        self.start(site)
        self.agree_on_sites()

    def agree_on_sites(self) -> None:
        """The next view of the sites."""
        self.events.append(Event((), sites=frozenset(self.sites)))

    def start(self, site: Address) -> Address:
        """A new process at a site."""
        self.numbers[site] += 1
        process = site.process(self.numbers[site])
        self.sites[site].running.add(process)
        self.sites[site].due[process] = deque()
        return process

    def create_group(self, founder: Address) -> None:
        self.groups[founder.at] += 1
        group = Address(founder.site, founder.incarnation, self.groups[founder.at], Kind.GROUP)
        self.views[group], self.sharing[group] = View(id=0, members=()), frozenset()
        self.founded[group, 0] = len(self.events)
        self.change(group, (founder,), frozenset({founder}))

    def change(self, group: Address, members: tuple[Address, ...], sharing: frozenset[Address]) -> None:
        """The next view of a group."""
        before = self.views[group]
        view = View(id=before.id + 1, members=members)
        self.events.append(Event((group,), view, before, sharing))
        self.views[group], self.sharing[group] = view, sharing

    @rule(data=st.data(), updates=st.integers(1, 4))
    @precondition(lambda self: any(view.members for view in self.views.values()))
    def update(self, data: Any, updates: int) -> None:
        """Members multicast to a group, or to two at once.  Spec: StateTransfer!Order."""
        living = [group for group, view in self.views.items() if view.members]
        self.multicast(some_of(data, living, "groups", most=2) or (one_of(data, living, "group"),), updates)

    def multicast(self, to: tuple[Address, ...], updates: int) -> None:
        for _ in range(updates):
            id = MessageId(self.views[to[0]].members[0], len(self.events))
            message = ProcessMessage(id=id, kind="abcast", to=to, payload=SymbolTable())
            self.events.append(Event(to, message=message))

    @rule(data=st.data(), new=st.booleans(), with_state=st.sampled_from((True, True, True, False)))
    @precondition(lambda self: self.sites)
    def join(self, data: Any, new: bool, with_state: bool) -> None:
        """One or two new or running processes join a group, or create one.  Spec: StateTransfer!Order.

        They may be waiting for the states of other groups.
        """
        joining = some_of(data, self.running(), "processes", most=2) if not new else ()
        joining = joining or (self.start(one_of(data, self.sites, "site")),)
        group = one_of(data, self.views, "group") if self.views else None
        if group is None or not self.views[group].members:
            self.create_group(joining[0])
            return
        before = self.views[group].members
        if joiners := tuple(p for p in joining if p not in before):
            self.take_in(group, joiners, with_state=with_state)

    def take_in(self, group: Address, joiners: tuple[Address, ...], *, with_state: bool = True) -> None:
        sharing = self.sharing[group] | (frozenset(joiners) if with_state else frozenset())
        self.change(group, self.views[group].members + joiners, sharing)

    @rule(data=st.data())
    @precondition(some(members))
    def leave(self, data: Any) -> None:
        """Members leave a group.  Spec: StateTransfer!Order."""
        _, group = one_of(data, self.members(), "member")
        self.exclude(group, some_of(data, [p for p, g in self.members() if g == group], "processes"))

    @rule(data=st.data())
    @precondition(lambda self: self.crashed())
    def notice(self, data: Any) -> None:
        """A view excludes crashed members."""
        self.exclude(*one_of(data, self.crashed().items(), "group"))

    def exclude(self, group: Address, gone: Iterable[Address]) -> None:
        if gone := frozenset(gone):
            stay = tuple(p for p in self.views[group].members if p not in gone)
            self.change(group, stay, self.sharing[group] - gone)

    def crashed(self) -> dict[Address, tuple[Address, ...]]:
        """The crashed members of groups."""
        running = set(self.running())
        gone = {group: tuple(p for p in view.members if p not in running) for group, view in self.views.items()}
        return {group: processes for group, processes in gone.items() if processes}

    # -- Rules: the sites -----------------------------------------------------------------------

    @rule(data=st.data(), events=st.integers(1, 8))
    @precondition(some(behind))
    def hear(self, data: Any, events: int) -> None:
        """Sites learn of the next events.  Spec: StateTransfer!HearUpdate, HearView, HearEnd."""
        for site in some_of(data, self.behind(), "sites"):
            self.hear_more(site, events)

    def hear_more(self, site: Address, events: int) -> None:
        for event in self.events[self.sites[site].heard :][:events]:
            self.sites[site].heard += 1
            self.tell(site, event)

    def tell(self, site: Address, event: Event) -> None:
        """A site learns of an event: first its state machine, then its processes."""
        place = self.sites[site]
        if event.sites is not None:
            sites = event.sites
            self.step(site, lambda: place.machine.site_view_installed(sites))
            return
        if event.message:
            known = [group for group in event.groups if self.knows(site, group)]
            to = {p for group in known for p in self.view_heard(site, group).members}
            for process in sorted(to & place.running):
                self.hand(site, ForProcess(process=process, effect=Deliver(message=event.message)))
            return
        (group,), view, before = event.groups, event.view, event.before
        assert view is not None
        assert before is not None
        heard = (group, view, before, event.sharing, frozenset(place.running))
        self.step(site, lambda: place.machine.group_view_installed(*heard))
        for process in sorted(place.running & {*view.members, *before.members}):
            installs = InstallView(view=view, group=group) if process in view.members else Leave(group=group)
            self.hand(site, ForProcess(process=process, effect=installs))

    def knows(self, site: Address, group: Address) -> bool:
        """Whether the site knows the group; one that started later may not."""
        return any(e.view and e.groups == (group,) for e in self.events[: self.sites[site].heard])

    def hand(self, site: Address, effect: ForProcess) -> None:
        place = self.sites[site]
        place.due[effect.process].append(effect)
        self.step(site, lambda: place.machine.pass_on(effect))

    @rule(data=st.data())
    @precondition(some(unhanded))
    def hand_over(self, data: Any) -> None:
        """Processes hand over states that they have taken, in any order."""
        for taken in some_of(data, self.unhanded(), "states", most=3):
            self.hand_over_one(taken)

    def hand_over_one(self, taken: Taken) -> None:
        asked, taken.handed = taken.asked, True
        machine = self.sites[asked.process.at].machine
        self.step(asked.process.at, lambda: machine.state_taken(asked.process, asked.group, asked.view, taken.blocks))

    @rule(data=st.data(), packets=st.integers(1, 4))
    @precondition(lambda self: self.channels.waiting())
    def arrive(self, data: Any, packets: int) -> None:
        """The next packets of a channel arrive."""
        ends = one_of(data, self.channels.waiting(), "channel")
        for _ in range(packets):
            if ends in self.channels.waiting():
                self.take(*ends)

    def take_all(self, source: Address, to: Address) -> None:
        """All packets that are in a channel arrive."""
        for _ in range(len(self.channels.packets[source, to])):
            self.take(source, to)

    def take(self, source: Address, to: Address) -> None:
        packet = self.channels.take(source, to)
        heard = {e.groups[0]: e.view for e in self.events[: self.sites[to].heard] if e.view is not None}
        alive = {group for group, view in heard.items() if view.members}
        self.step(to, lambda: self.sites[to].machine.packet_received(source, packet, alive))

    @rule(data=st.data(), blocks=st.integers(1, 4))
    @precondition(lambda self: self.bulk)
    def arrive_in_bulk(self, data: Any, blocks: int) -> None:
        """The next blocks of a bulk channel arrive."""
        key = one_of(data, self.bulk, "channel")
        for _ in range(blocks):
            self.take_in_bulk(key)

    def take_in_bulk(self, key: Membership) -> None:
        if key in self.bulk:
            _, block = self.bulk[key].popleft()
            if not self.bulk[key]:
                del self.bulk[key]
            self.step(key[0].at, lambda: self.sites[key[0].at].machine.bulk_received(block))

    @rule(data=st.data(), kept=st.booleans())
    @precondition(lambda self: self.bulk)
    def break_bulk(self, data: Any, kept: bool) -> None:
        """A bulk channel breaks; the received blocks are kept, or lost.  Spec: StateTransfer!Break."""
        process, group = one_of(data, self.bulk, "channel")
        del self.bulk[process, group]
        self.step(process.at, lambda: self.sites[process.at].machine.bulk_broken(process, group, kept=kept))

    # -- Rules: failures ------------------------------------------------------------------------

    @rule(data=st.data())
    @precondition(some(running))
    def crash(self, data: Any) -> None:
        """A process crashes at any moment: a donor, a joiner, or another one.  Spec: StateTransfer!Crash."""
        process = one_of(data, self.running(), "process")
        self.stop(process)
        self.step(process.at, lambda: self.sites[process.at].machine.process_crashed(process))

    def stop(self, process: Address) -> None:
        place = self.sites[process.at]
        place.running.discard(process)
        del place.due[process]
        for key in [key for key in self.bulk if key[0] == process]:
            del self.bulk[key]

    @rule(data=st.data())
    @precondition(lambda self: len(self.sites) > 1)
    def crash_site(self, data: Any) -> None:
        """A site crashes, and its last packets are lost; another may start.  Spec: StateTransfer!Lose."""
        site = one_of(data, self.sites, "site")
        self.stop_site(site)
        for source, to in some_of(data, self.channels.waiting(site), "shortened"):
            most = len(self.channels.packets[source, to])
            self.channels.shorten(source, to, data.draw(st.integers(1, most), label="packets lost"))
        self.agree_on_sites()
        if data.draw(st.booleans(), label="starts again"):
            self.start_site(Address(site.site, site.incarnation + 1))

    def stop_site(self, site: Address) -> None:
        for process in sorted(self.sites[site].running):
            self.stop(process)
        del self.sites[site]
        self.channels.drop_to(site)

    # -- The end --------------------------------------------------------------------------------

    def calm_round(self) -> bool:
        """Exclude crashed members, let sites learn of all events, and let all packets arrive."""
        crashed, behind, waiting, bulk = self.crashed(), self.behind(), self.channels.waiting(), list(self.bulk)
        unhanded = self.unhanded()
        for taken in unhanded:
            self.hand_over_one(taken)
        for group, gone in crashed.items():
            self.exclude(group, gone)
        for ends in waiting:
            self.take_all(*ends)
        for site in behind:
            self.hear_more(site, len(self.events))
        for key in bulk:
            while key in self.bulk and not self.over:
                self.take_in_bulk(key)
        return bool(crashed or behind or waiting or bulk or unhanded)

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
        for group, sharing in sorted(self.sharing.items()):
            states = {p: self.states.get((p, group)) for p in sorted(sharing)}
            origins = {self.origins[p, group] for p in sharing}
            there = [self.state_at(group, origin, len(self.events)) for origin in origins]
            one = len(there) <= 1 and all(state in there for state in states.values())
            self.demand("StateAtJoin", one, f"{group} has {there}, and its members {states}")
