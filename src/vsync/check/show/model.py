"""The model of a run that the stage and the history both draw: its steps, and the state after each of them."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Final, Literal

import attrs

from vsync.check.show.flushes import Flush
from vsync.check.show.mechanism import Inside, Link, Mechanism, Packet
from vsync.check.show.steps import (
    Exclusion,
    Item,
    Sending,
    Step,
    process_of,
    steps_in_real_time,
    steps_of_events,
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
"""How many of its last deliveries the state of a process names."""
SEATS_UNSHARED: Final = 6
"""In a run with more processes than this, a new one takes the seat of one that has ended."""

Status = Literal["", "joining", "member", "has left", "crashed", "excluded"]


@attrs.frozen(kw_only=True)
class ProcessState:
    """What is known of a process at one step.

    `install` is its last one, `count` the number of its deliveries, and `given` the state with which it began.
    """

    name: str
    status: Status = ""
    install: Installed | None = None
    delivered: tuple[str, ...] = ()
    count: int = 0
    given: str = ""
    is_flushing: bool = False
    inside: Inside = attrs.field(factory=Inside)
    facts: tuple[tuple[str, str], ...] = ()

    @property
    def has_ended(self) -> bool:
        """Whether it has crashed, or must have."""
        return self.status in ("crashed", "excluded")


@attrs.frozen(kw_only=True)
class Present:
    """The state after a step. It is valid until the next one is asked for.

    `processes` has the occupant of each seat, and `changed` the seats that differ from the step before.
    """

    step: Step
    processes: dict[int, ProcessState]
    changed: set[int]
    in_flight: dict[Link, dict[Packet, None]]


class Model:
    """A run, ready to be drawn.

    Args:
        record: The trace.
        events: Those of its events that are drawn.
        group: The group whose views are drawn; None for all.
        marked: The lines of the events of a violation, in the order of their numbers.
        flushes: Without a mechanism: when the processes were flushing.
        in_line_order: Without a mechanism: whether the events have happened in the order of their lines.
        mechanism: The packets and the states of the protocols, if they are known.

    Attributes:
        seats: For each process, the number of its place on the stage, and of its line in the history.
        step_of: The index of the step of each event, by its line.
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
    ) -> None:
        self.record, self.group = record, group
        self.knows_packets, self.mechanism = mechanism is not None, mechanism or Mechanism()
        if mechanism:
            self.steps = steps_in_real_time(events, mechanism)
        else:
            flushes = [flush for flush in flushes if group in (None, flush.group)]
            self.steps = steps_of_events(record, events, group, flushes, in_line_order=in_line_order)
        self.steps = self.steps or [Step(items=[])]
        self.step_of = {event.line: index for index, step in enumerate(self.steps) for event in step.events}
        self.marks = {line: number for number, line in enumerate(marked, start=1)}
        self.seats = self._seats(events)
        self.seat_count = max(self.seats.values(), default=0) + 1
        self._colours: dict[str, int] = {}
        for event in events:
            if isinstance(event, Multicasted):
                self.colour_of(event.message)

    def colour_of(self, message: str) -> int:
        """Returns the number of a message's colour. Messages that follow each other have different ones."""
        return self._colours.setdefault(message, len(self._colours) % COLOURS)

    def is_drawn_group(self, event: Installed | Left | JoinAsked | Stated) -> bool:
        """Says whether an event is about a group whose views are drawn."""
        return self.group in (None, event.group)

    def presents(self) -> Iterator[Present]:
        """Yields the state after each step."""
        processes: dict[int, ProcessState] = {}
        in_flight: defaultdict[Link, dict[Packet, None]] = defaultdict(dict)
        for step in self.steps:
            changed: set[int] = set()
            for item in step.items:
                name = process_of(item)
                if isinstance(item, Sending):
                    in_flight[name, item.packet.to][item.packet] = None
                    self._seat(item.packet.to, processes, changed)
                elif isinstance(item, Packet):
                    in_flight[item.source, name].pop(item, None)
                before = self._seat(name, processes, changed)
                if (after := self._after(item, before)) is not before:
                    processes[self.seats[name]] = after
                    changed.add(self.seats[name])
            for name in (*step.insides, *step.flushing):
                seat = self.seats.get(name, -1)
                if (state := processes.get(seat)) and state.name == name:
                    inside = step.insides.get(name, state.inside)
                    is_flushing = step.flushing.get(name, inside.flushes_for > 0) and not state.has_ended
                    processes[seat] = attrs.evolve(state, inside=inside, is_flushing=is_flushing)
                    changed.add(seat)
            yield Present(step=step, processes=processes, changed=changed, in_flight=in_flight)

    def _seat(self, name: str, processes: dict[int, ProcessState], changed: set[int]) -> ProcessState:
        """Returns the state of a process, and seats it if it is new."""
        seat = self.seats[name]
        if seat not in processes or processes[seat].name != name:
            processes[seat] = ProcessState(name=name)
            changed.add(seat)
        return processes[seat]

    def _after(self, item: Item, state: ProcessState) -> ProcessState:
        match item:
            case Delivered():
                delivered = (*state.delivered[1 - DELIVERED_KEPT :], item.message)
                state = attrs.evolve(state, delivered=delivered, count=state.count + 1)
            case Installed() if self.is_drawn_group(item):
                state = attrs.evolve(state, status="member", install=item, is_flushing=state.inside.flushes_for > 0)
            case JoinAsked() if self.is_drawn_group(item) and state.status != "member":
                state = attrs.evolve(state, status="joining")
            case Left() if item.group == (state.install.group if state.install else self.group):
                state = attrs.evolve(state, status="has left", install=None)
            case Stated() if self.is_drawn_group(item) and not (state.count or state.given):
                state = attrs.evolve(state, given=item.state)
            case Marked(label=[_, *lines]):
                # This is how the variables of a model come: a heading, and a line `name = value` for each change.
                parts = (str(line).partition(" = ") for line in lines)
                state = _with_facts(state, {name: value for name, equals, value in parts if equals})
            case Crashed():
                state = attrs.evolve(state, status="crashed", is_flushing=False)
            case Exclusion():
                state = attrs.evolve(state, status="excluded", is_flushing=False)
        line = getattr(item, "line", 0)
        if line in self.mechanism.facts:
            state = _with_facts(state, self.mechanism.facts[line])
        return state

    def _seats(self, events: Sequence[ServiceEvent]) -> dict[str, int]:
        """Seats the first members by age, and the others as they appear."""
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
                if isinstance(item, Crashed | Exclusion):
                    ended.add(item.process)
                elif isinstance(item, Sending) and item.packet.fate == "in flight":  # both ends are needed to the end
                    ended -= {item.packet.source, item.packet.to}
        installs = (event for event in events if isinstance(event, Installed) and self.is_drawn_group(event))
        oldest = min(installs, key=lambda install: install.view.id, default=None)
        names = [name for name in dict.fromkeys((*(oldest.view.members if oldest else ()), *first)) if name in first]
        occupants: list[str] = []
        seats: dict[str, int] = {}
        for name in names:
            free = (seat for seat, other in enumerate(occupants) if other in ended and last[other] < first[name])
            seat = next(free, len(occupants)) if len(names) > SEATS_UNSHARED else len(occupants)
            occupants[seat : seat + 1] = [name]
            seats[name] = seat
        return seats


def _with_facts(state: ProcessState, facts: dict[str, str]) -> ProcessState:
    return attrs.evolve(state, facts=tuple((dict(state.facts) | facts).items()))
