"""The guarantees of StateTransfer, as processes see them: the right state, and then all later events in order.

Spec: StateTransfer (StateAtJoinInv, SnapshotInv, LostOnlyWithAllProp, OldestFirstInv), MCStateTransfer.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Callable

from attrs import define

from models.protocols.state_transfer.service import Join, Membership, Service
from models.search.wording import described
from vsync.effects import Deliver, ForProcess, GiveState, InstallView, Leave, StateLost, TakeState
from vsync.messages import ProcessMessage
from vsync.types import Address, MessageId, View


@define
class State:
    """A member's state: the view that has added the member, the view in which the state was started, its updates."""

    since: int
    origin: int
    updates: list[int]


@define(eq=False)
class Taken:
    """A state that a process has taken for others; ``handed`` says whether its site has it."""

    process: Address
    group: Address
    view: int
    origin: int
    blocks: tuple[bytes, ...]
    handed: bool = False


@define
class Due:
    """An event that a process has to see, and the groups through which it gets it."""

    effect: ForProcess
    groups: set[Address]

    def __str__(self) -> str:
        match self.effect.effect:
            case InstallView(view=view, group=group):
                return f"view {view.id} of {group}"
            case Deliver(message=message):
                return f"update {message.id.number}"
            case other:
                return described(other)


class Guarantees:
    """The processes: their states, and the events that they have yet to see."""

    def __init__(self, demand: Callable[..., None], service: Service) -> None:
        self.demand, self.service = demand, service
        self.states: dict[Membership, State] = {}  # also of those that have crashed
        self.founded: dict[tuple[Address, int], int] = {}  # by group and origin: the event after which it was empty
        self.begun: set[Join] = set()  # those that have got a state, or have heard that it is lost
        self.taken: list[Taken] = []
        self.due: dict[Address, deque[Due]] = defaultdict(deque)
        self.unwelcomed: dict[Membership, ForProcess] = {}  # each with its first view

    def state_at(self, group: Address, origin: int, view: int | None = None) -> list[int]:
        end = self.service.view(group, view).place if view else len(self.service.events)
        return self.service.updates(group, self.founded.get((group, origin), 0), end)

    def waits(self, site: Address, process: Address, group: Address, view: int) -> bool:
        """Whether a process has joined in this view and has no state yet, nor left as far as the site knows."""
        is_joiner = view > 1 and self.service.view(group, view).since.get(process) == view
        return is_joiner and (process, group, view) not in self.begun and self.service.stays(site, process, group, view)

    def keepers(self, group: Address, view: int) -> list[Address]:
        """The processes that have handed over their state at a view, and all before, to a site that runs."""
        taken = [t for t in self.taken if t.group == group and t.view <= view and t.process.at in self.service.heard]
        return sorted({t.process for t in taken if t.view == view} - {t.process for t in taken if not t.handed})

    # -- What a process is told -----------------------------------------------------------------

    def takes(self, asked: TakeState) -> Taken:
        """A process splits its state into blocks, each process in its own way."""
        process, group, view = asked.process, asked.group, asked.view
        sentence = "{} is asked for its state at view {} of {}, but has none"
        self.demand("SnapshotInv", (process, group) in self.states, sentence, process, view, group)
        state = self.states[process, group]
        there = self.state_at(group, state.origin, view)
        sentence = "{} is asked for its state at view {} of {} when it has the updates {}, instead of {}"
        self.demand("SnapshotInv", state.updates == there, sentence, process, view, group, state.updates, there)
        size = 1 + process.site % 3
        blocks = ["".join(f"{n} " for n in state.updates[i : i + size]).encode() for i in range(0, len(there), size)]
        blocks[1:1] = [b""] * (process.number % 2 == 0)  # a block may be empty
        self.taken.append(Taken(process, group, view, state.origin, tuple(blocks)))
        return self.taken[-1]

    def gets(self, given: GiveState) -> None:
        process, group, view = given.process, given.group, given.view
        handed = [t for t in self.taken if (t.group, t.view, t.blocks or (b"",)) == (group, view, given.blocks)]
        sentence = "{} joins {} in view {} and gets the blocks {}, which no member has handed over for that view"
        self.demand("StateAtJoin", handed, sentence, process, group, view, given.blocks)
        origins = {t.origin for t in handed}
        sentence = "{} is told that its state of {} has the origin {}, instead of {}"
        self.demand("StateAtJoin", given.origin in origins, sentence, process, group, given.origin, origins)
        self.begin(process, group, State(view, given.origin, [int(n) for n in b"".join(given.blocks).split()]))

    def loses(self, lost: StateLost) -> None:
        process, group, view = lost.process, lost.group, lost.view
        members = self.service.view(group, self.service.heard[process.at].views[group].id).since
        others = [p for p, since in members.items() if (state := self.states.get((p, group))) and state.since == since]
        sentence = "{} is told that the state of {} is lost, but {}"
        self.demand("LostOnlyWithAllProp", not others, sentence + " in its view have it", process, group, others)
        kept = [p for p in self.keepers(group, view) if p != process]
        self.demand("KeptWhileThereProp", not kept, sentence + " have left it at running sites", process, group, kept)
        sentence = "{} starts a new state of {} with the origin {}, which an earlier state has"
        is_new = lost.origin and (group, lost.origin) not in self.founded
        self.demand("StateAtJoin", is_new, sentence, process, group, lost.origin)
        self.founded[group, lost.origin] = self.service.view(group, view).place
        self.begin(process, group, State(view, lost.origin, []))

    def begin(self, process: Address, group: Address, state: State) -> None:
        join, due = (process, group, state.since), self.due[process]
        self.demand("StateAtJoin", join not in self.begun, "{} gets a second state of {}", process, group)
        joining = InstallView(view=self.service.view(group, state.since).view, group=group)
        sentence = "{} gets its state of {} before {}, instead of right before the view that adds it"
        self.demand("Order", not due or due[0].effect.effect == joining, sentence, process, group, due and due[0])
        sentence = "{} gets its state of {} before it is welcomed"
        self.demand("Order", (process, group) not in self.unwelcomed, sentence, process, group)
        last = self.service.histories[group][-1]
        for older in (
            self.service.elders(process, group, last.view.id) if last.since.get(process) == state.since else ()
        ):
            has_state = last.since[older] == 1 or (older, group, last.since[older]) in self.begun
            self.demand("OldestFirstInv", has_state, "{} gets a state of {} before the older {}", process, group, older)
        self.begun.add(join)
        self.states[process, group] = state

    def sees(self, effect: ForProcess) -> None:
        process, seen = effect.process, Due(effect, set())
        due = self.due[process].popleft() if self.due[process] else None
        self.demand(
            "Order", due and due.effect == effect, "{} sees {}, but {} is next", process, seen, due or "nothing"
        )
        self.demand("Order", effect not in self.unwelcomed.values(), "{} sees {} before it is welcomed", process, seen)
        match effect.effect:
            case InstallView(view=View(id=1), group=Address() as group):
                self.states[process, group] = State(1, 0, [])
            case InstallView(view=view, group=Address() as group):
                waits = self.waits(process.at, process, group, view.id)
                self.demand("StateAtJoin", not waits, "{} sees {} before it has its state", process, seen)
            case Leave(group=group):
                self.states.pop((process, group), None)
            case Deliver(message=ProcessMessage(id=id, to=to)):
                for group in to:
                    if (process, group) in self.states:
                        self.states[process, group].updates.append(id.number)
            case _:
                pass

    def undo_join(self, process: Address, group: Address) -> frozenset[MessageId]:
        """A process is removed before its welcome. Returns the updates that it got only through this group."""
        due = [*self.due[process]]
        since = due[[each.effect for each in due].index(self.unwelcomed.pop((process, group))) :]
        for each in since:
            each.groups.discard(group)
        self.due[process] = deque(each for each in due if each.groups)
        dropped = [each.effect.effect for each in since if not each.groups]
        return frozenset(each.message.id for each in dropped if isinstance(each, Deliver))

    # -- The end --------------------------------------------------------------------------------

    def at_rest(self) -> None:
        """All processes have seen all events, and the members of a group have one state."""
        for process, due in self.due.items():
            sentence = "{} waits forever, for its state or behind it: its site never shows it {}"
            self.demand("Settling", not due, sentence, process, due and due[0])
        for group, history in self.service.histories.items():
            states = {p: self.states[p, group] for p in history[-1].since}
            origins = {p: state.origin for p, state in states.items()}
            sentence = "the members of {} end with states of different origins: {}"
            self.demand("StateAtJoin", len({*origins.values()}) <= 1, sentence, group, origins)
            for process, state in states.items():
                there, sentence = self.state_at(group, state.origin), "{} ends with the updates {} of {}, instead of {}"
                self.demand("StateAtJoin", state.updates == there, sentence, process, state.updates, group, there)
