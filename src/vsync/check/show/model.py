"""Prepares a run for drawing: its steps, and the state of each process after each step.

The stage and the space-time diagram are both drawn from this `Model`.
"""

import json
from array import array
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from itertools import islice
from typing import Any, Final, Literal, NamedTuple

import msgspec
from msgspec import Struct
from msgspec.json import format as spaced
from msgspec.structs import replace

from vsync.check.narration import Names
from vsync.check.narration.steps import ToldStep
from vsync.check.show.flushes import Flush
from vsync.check.show.mechanism import Inside, Link, Mechanism, Packet
from vsync.check.show.naming import renamed
from vsync.check.show.steps import (
    Exclusion,
    Item,
    Sending,
    Step,
    Stopped,
    steps_in_real_time,
    steps_of_events,
    without_earlier_views,
)
from vsync.traces.format import (
    DEFAULT_GROUP,
    Crashed,
    Delivered,
    Installed,
    JoinAsked,
    Left,
    Marked,
    Multicasted,
    ServiceEvent,
    Stated,
)
from vsync.traces.record import Record

COLOURS: Final = 6
DELIVERED_KEPT: Final = 6
"""The number of a process's latest deliveries whose names `ProcessState` stores."""
QUEUED_KEPT: Final = 20
"""The greatest number of packets that a `Queue` stores for one link."""
SEATS_UNSHARED: Final = 6
"""If a run has more processes than this, a new process reuses the position (seat) of a process that has ended."""
SOURCE_LETTERS_MAX: Final = 2000

_NOTHING_INSIDE: Final = Inside()
_NO_PACKETS: Final = (), 0
_ENDS: Final = (Crashed, Exclusion, Stopped)

Status = Literal["", "joining", "member", "has left", "has stopped", "crashed", "excluded"]


class ProcessState(Struct, frozen=True, gc=False):
    """The state of one process at one step, as its card shows it.

    `installs` has the process's latest install in each drawn group that it has not left, in the order in which they
    happened. `delivered` names its last few deliveries, and `deliveries` counts all of them. `given` is the application
    state with which the process began.
    """

    name: str
    status: Status = ""
    installs: tuple[Installed, ...] = ()
    delivered: tuple[str, ...] = ()
    deliveries: int = 0
    given: str = ""
    is_flushing: bool = False
    inside: Inside = _NOTHING_INSIDE
    facts: tuple[tuple[str, str], ...] = ()

    @property
    def install(self) -> Installed | None:
        """The process's most recent install, whose view its card shows, or None if the process is in no view."""
        return self.installs[-1] if self.installs else None

    def installs_outside(self, group: str) -> tuple[Installed, ...]:
        """Returns the process's latest installs in all groups except `group`."""
        return tuple(each for each in self.installs if each.group != group)

    @property
    def has_ended(self) -> bool:
        """Whether the process has crashed, or has been excluded without a recorded crash."""
        return self.status in ("crashed", "excluded")

    @property
    def is_gone(self) -> bool:
        """Whether the process no longer takes part, because it has crashed, been excluded, left or stopped."""
        return self.has_ended or self.status in ("has left", "has stopped")


Queue = tuple[tuple[Packet, ...], int]
"""The first packets that are in flight on a link, and how many there are in all."""


class Change(NamedTuple):
    """A step, and the new state of each process that the step changes, by the process's seat."""

    step: Step
    processes: dict[int, ProcessState]


class StepIndex:
    """An index from the line of each event to its step. It is used to choose a part of a run before anything is drawn.

    Args:
        lines: The lines of the events, in ascending order.
        steps: The index of the step of each of these events.
        count: The number of steps.
        empty: The steps in which nothing is drawn.
    """

    def __init__(self, lines: Sequence[int], steps: Sequence[int], count: int, empty: Collection[int] = ()) -> None:
        self.lines, self.steps, self.count, self.empty = lines, steps, count, empty
        self._in_order = array("I", sorted(steps))

    def step_of(self, line: int) -> int | None:
        """Returns the step of the event on a line, if there is one."""
        place = bisect_left(self.lines, line)
        return self.steps[place] if place < len(self.lines) and self.lines[place] == line else None

    def events_before(self, step: int) -> int:
        """Returns the number of events in all steps before `step`."""
        return bisect_left(self._in_order, step)

    def events_in(self, steps: Iterable[int]) -> int:
        """Returns how many events these steps have."""
        return sum(self.events_before(step + 1) - self.events_before(step) for step in steps)


class Omitted(NamedTuple):
    """The facts about a whole run that are needed to draw an excerpt of it, whose model has only some of the events."""

    moments: Sequence[int]  # by line
    steps: Sequence[float]  # the moment of each step of the whole run
    whole: StepIndex
    # By the line of a delivery: how many deliveries of its process are omitted just before it.
    deliveries: Mapping[int, int]
    messages: Iterable[str]  # in the order of their multicasts, which decides their colours


def source_text(fields: Mapping[str, Any]) -> str:
    """Formats the JSON object of a trace's line for display on a page. A very long text is truncated."""
    return spaced(as_json(fields), indent=0).decode()[:SOURCE_LETTERS_MAX]


def as_json(value: object) -> bytes:
    """Returns a value as JSON."""
    try:
        return msgspec.json.encode(value)
    except UnicodeEncodeError:  # a trace may have half of a surrogate pair, which only the slower library can write
        return json.dumps(value).encode()


class Model:
    """A run, ready to be drawn.

    Args:
        record: The trace.
        events: Those of its events that are drawn.
        group: The group whose views are drawn; None for all.
        marked: The lines of the events to highlight as a violation. They are numbered in this order.
        flushes: Without a mechanism: when the processes were flushing.
        in_line_order: Without a mechanism: whether the events have happened in the order of their lines.
        mechanism: The packets and the states of the protocols, if they are known.
        told: Without a mechanism: the steps with which `vsync replay` narrates the run, if there are any.
        names: What the picture calls processes, groups and messages.
        has_trace: Whether the events are lines of a file, which a reader can look up.
        omitted: If the events are an excerpt of the run: what is known of the others.
        sources: The `source_text` of lines whose fields the record lacks.

    Attributes:
        seats: For each process, the number of its place on the stage, and of its line in the history.
        step_of: The index of the step of each event, by its line.
        places: For each step, its index in the whole run. The two indexes differ if the model is an excerpt.
        is_selection: Whether the events were filtered by their text, so that a card may lack views and deliveries.
    """

    def __init__(
        self,
        record: Record,
        events: Sequence[ServiceEvent],
        *,
        group: str | None = DEFAULT_GROUP,
        marked: Sequence[int] = (),
        flushes: Sequence[Flush] = (),
        in_line_order: bool = False,
        mechanism: Mechanism | None = None,
        told: Sequence[ToldStep] = (),
        names: Names | None = None,
        has_trace: bool = True,
        omitted: Omitted | None = None,
        sources: Mapping[int, str] | None = None,
    ) -> None:
        self.is_selection, self._omitted, self.sources = False, omitted, sources or {}
        self._omitted_deliveries = omitted.deliveries if omitted else {}
        self.names = names = names or Names()
        self.record, self.group, self.has_trace = record, group and names.of(group), has_trace
        self.knows_packets, self.mechanism = mechanism is not None, mechanism or Mechanism()
        if mechanism:
            self.steps = steps_in_real_time([renamed(event, names) for event in events], mechanism)
        else:
            flushes = [flush for flush in flushes if group in (None, flush.group)]
            moments = omitted.moments if omitted else None
            self.steps = steps_of_events(
                record, events, group, flushes, in_line_order=in_line_order, told=told, names=names, moments=moments
            )
        self.steps = self.steps or [Step(items=[])]
        self.places: Sequence[int] = range(len(self.steps))
        if omitted:
            self.places = [bisect_left(omitted.steps, step.moment) for step in self.steps]
        self.step_of = {event.line: index for index, step in enumerate(self.steps) for event in step.events}
        if self.steps[0].number == 0 and not marked:
            self.steps[0] = without_earlier_views(self.steps[0])
        events = [event for step in self.steps for event in step.events]
        self.marks = {line: number for number, line in enumerate(marked, start=1)}
        self.seats = self._seats(events)
        self.seat_count = max(self.seats.values(), default=0) + 1
        self._colours: dict[str, int] = {}
        for message in omitted.messages if omitted else (e.message for e in events if isinstance(e, Multicasted)):
            self.colour_of(message)

    @cached_property
    def index(self) -> StepIndex:
        """The `StepIndex` of the whole run, even if this model has only an excerpt of the run."""
        if self._omitted:
            return self._omitted.whole
        lines, empty = sorted(self.step_of), {index for index, step in enumerate(self.steps) if not step.items}
        return StepIndex(lines, [self.step_of[line] for line in lines], len(self.steps), empty)

    def omitted_before(self, step: int) -> int:
        """Returns how many events of the whole run this excerpt omits between the previous step and the end of
        `step`.
        """
        if not self._omitted or len(self.step_of) == len(self.index.lines):
            return 0
        earlier = self.index.events_before(self.places[step - 1] + 1) if step else 0
        return self.index.events_before(self.places[step] + 1) - earlier - len(self.steps[step].events)

    def colour_of(self, message: str) -> int:
        """Returns the number of a message's colour.

        The colours are assigned in rotation, so consecutive messages differ.
        """
        if message not in self._colours:
            self._colours[message] = len(self._colours) % COLOURS
        return self._colours[message]

    def is_drawn_group(self, event: Installed | Left | JoinAsked | Stated) -> bool:
        """Says whether an event is about a group whose views are drawn."""
        return self.group in (None, event.group)

    @cached_property
    def changes(self) -> list[Change]:
        """For each step of the run, the step and the new states of the processes that it changes."""
        return [*self._changes()]

    def changes_in(self, steps: range) -> list[Change]:
        """Returns a `Change` for each step in the range `steps`.

        The first change has the states of all processes, so that drawing can begin at that step.
        """
        first = Change(self.steps[steps.start], {})
        for change in self.changes[: steps.start + 1]:
            first.processes.update(change.processes)
        return [first, *self.changes[steps.start + 1 : steps.stop]]

    def queues_in(self, steps: range) -> Iterator[dict[Link, Queue]]:
        """Yields, for each step in the range `steps`, the packets in flight on each link that the step changes.

        The first result has all links that have been used so far, so that drawing can begin at that step.
        """
        in_flight: defaultdict[Link, dict[Packet, None]] = defaultdict(dict)
        changed: dict[Link, dict[Packet, None]] = {}
        for index, step in enumerate(islice(self.steps, steps.stop)):
            for item in step.items:
                if isinstance(item, Sending):
                    link = item.packet.source, item.packet.to
                    changed.setdefault(link, in_flight[link])[item.packet] = None
                elif isinstance(item, Packet):
                    link = item.source, item.to
                    changed.setdefault(link, in_flight[link]).pop(item, None)
            if index >= steps.start:
                yield {
                    link: (tuple(islice(packets, QUEUED_KEPT)), len(packets)) if packets else _NO_PACKETS
                    for link, packets in changed.items()
                }
                changed = {}

    def _changes(self) -> Iterator[Change]:
        processes: dict[int, ProcessState] = {}
        for step in self.steps:
            changed: dict[int, ProcessState] = {}
            for item in step.items:
                if isinstance(item, Sending):
                    self._seat(item.packet.source, processes, changed)
                    self._seat(item.packet.to, processes, changed)
                elif not isinstance(item, Packet):
                    seat = self._seat(item.process, processes, changed)
                    if (after := self._after(item, processes[seat])) is not processes[seat]:
                        processes[seat] = changed[seat] = after
            for name in (*step.insides, *step.flushing):
                seat = self.seats.get(name, -1)
                if (state := processes.get(seat)) and state.name == name:
                    inside = step.insides.get(name, state.inside)
                    is_flushing = step.flushing.get(name, inside.flushes_for > 0) and not state.has_ended
                    processes[seat] = changed[seat] = replace(state, inside=inside, is_flushing=is_flushing)
            yield Change(step, changed)

    def _seat(self, name: str, processes: dict[int, ProcessState], changed: dict[int, ProcessState]) -> int:
        """Returns the seat of the process `name`. If the process is new there, adds its initial state to both dicts."""
        seat = self.seats[name]
        if seat not in processes or processes[seat].name != name:
            processes[seat] = changed[seat] = ProcessState(name)
        return seat

    def _after(self, item: Item, state: ProcessState) -> ProcessState:
        if self.names.by_node and state.is_gone and state.status != "has left" and _shows_life(item):
            state = ProcessState(name=state.name)  # the node has restarted
        match item:
            case Delivered():
                delivered = (*state.delivered[1 - DELIVERED_KEPT :], item.message)
                count = state.deliveries + 1 + self._omitted_deliveries.get(item.line, 0)
                state = replace(state, delivered=delivered, deliveries=count)
            case Stopped():
                state = replace(state, status="has stopped", is_flushing=False)
            case Installed() if self.is_drawn_group(item):
                installs = (*state.installs_outside(item.group), item)
                state = replace(state, status="member", installs=installs, is_flushing=state.inside.flushes_for > 0)
            case JoinAsked() if self.is_drawn_group(item) and state.status != "member":
                state = replace(state, status="joining")
            case Left() if state.installs_outside(item.group):
                state = replace(state, installs=state.installs_outside(item.group))
            case Left() if item.group == (state.install.group if state.install else self.group):
                state = replace(state, status="has left", installs=())
            case Stated() if self.is_drawn_group(item) and not (state.deliveries or state.given):
                state = replace(state, given=item.state)
            case Marked(label=[_, *lines]):
                # A TLA+ counterexample records a step as a heading, and a line `name = value` for each changed
                # variable.
                parts = (str(line).partition(" = ") for line in lines)
                state = _with_facts(state, {name: value for name, equals, value in parts if equals})
            case Crashed():
                state = replace(state, status="crashed", is_flushing=False)
            case Exclusion():
                state = replace(state, status="excluded", is_flushing=False)
        line = getattr(item, "line", 0)
        if line in self.mechanism.facts:
            state = _with_facts(state, self.mechanism.facts[line])
        return state

    def _seats(self, events: Sequence[ServiceEvent]) -> dict[str, int]:
        """Assigns each process a seat: the index of its card on the stage, and of its line in the diagram.

        Nodes are ordered by their numbers. Otherwise the members of the first view come first, oldest first, and the
        remaining processes follow as they appear. In a run with many processes, the seat of an ended process is reused.
        """
        # By process: the first and the last step in which it appears.
        first: dict[str, int] = {}
        last: dict[str, int] = {}
        ended: set[str] = set()
        for index, step in enumerate(self.steps):
            for item in step.items:
                packet = item.packet if isinstance(item, Sending) else item
                involved = (packet.source, packet.to) if isinstance(packet, Packet) else (packet.process,)
                for name in involved:
                    first.setdefault(name, index)
                    last[name] = index
                if isinstance(item, _ENDS):
                    ended.add(item.process)
                elif self.names.by_node and _shows_life(item):  # a node keeps its name when it restarts
                    ended.difference_update(involved)
                elif isinstance(item, Sending) and item.packet.fate == "in flight":  # both ends are needed to the end
                    ended -= {item.packet.source, item.packet.to}
        installs = (event for event in events if isinstance(event, Installed) and self.is_drawn_group(event))
        oldest = min(installs, key=lambda install: install.view.id, default=None)
        names = [name for name in dict.fromkeys((*(oldest.view.members if oldest else ()), *first)) if name in first]
        if self.names.by_node:
            names.sort(key=lambda name: ("/" in name, len(name), name))  # n2, n10, and then spawned ones such as n2/3
        occupants: list[str] = []
        seats: dict[str, int] = {}
        for name in names:
            free = (seat for seat, other in enumerate(occupants) if other in ended and last[other] < first[name])
            seat = next(free, len(occupants)) if len(names) > SEATS_UNSHARED else len(occupants)
            occupants[seat : seat + 1] = [name]
            seats[name] = seat
        return seats


def _shows_life(item: Item) -> bool:
    is_start = getattr(item, "label", "") in ("starts", "is ready")
    return is_start or isinstance(item, JoinAsked | Installed | Multicasted | Delivered)


def _with_facts(state: ProcessState, facts: dict[str, str]) -> ProcessState:
    return replace(state, facts=tuple((dict(state.facts) | facts).items()))
