"""Negative traces: accepted traces with one change, on which both checkers must agree.

Each operator makes one kind of change wherever it can: it swaps two events of a process, drops or repeats one, moves it
to another view, forges the sender of a message, changes the ranks in a view, and so on. A changed trace either breaks a
guarantee or is still legal. The Python checker and TLC both decide this; they share only the code that reads and
merges traces. So if they disagree, one of them has a bug.

Of the many possible changes of a trace, some are chosen, spread evenly over it. The reader accepts each changed trace:
no process has an event after its crash.

Spec: VSProperties. Paper: 2.4.
"""

from collections.abc import Callable, Container, Iterator, Mapping, Sequence
from itertools import pairwise
from pathlib import Path
from typing import Final, TypeVar

import attrs

from vsync.check.checker import check_file
from vsync.check.cut_logs import NEGATIVES
from vsync.check.results import CheckResult
from vsync.modelcheck.validation.agreement import SpecCheckResult, check_by_spec
from vsync.traces.format import (
    ABCAST,
    UNIFORM,
    Crashed,
    Delivered,
    Header,
    Installed,
    JoinAsked,
    Left,
    Marked,
    Multicasted,
    ServiceEvent,
    Stated,
    View,
)
from vsync.traces.groups import AboutMessage, MessageKey, key_of
from vsync.traces.record import Record
from vsync.traces.writer import TraceWriter

T = TypeVar("T")

UNCHANGED: Final = "nothing"
"""The operator that changes nothing: its traces must be legal."""


@attrs.frozen(kw_only=True)
class Change:
    """One change: a sentence that describes it, and for each changed place the events that replace the old one."""

    sentence: str
    edits: Mapping[int, Sequence[ServiceEvent]]


@attrs.frozen(kw_only=True)
class Negative:
    """A changed trace in a file, with its operator, its change and the name of the original trace."""

    operator: str
    sentence: str
    of: str
    path: Path


@attrs.frozen(kw_only=True)
class CheckedNegative:
    """A changed trace with the verdicts of both checkers."""

    negative: Negative
    check_result: CheckResult
    spec: SpecCheckResult

    @property
    def rejected(self) -> bool:
        """Whether the Python checker finds a guarantee broken; if the checkers agree, so does TLC."""
        return not self.check_result.accepted

    @property
    def disagreement(self) -> str:
        """How the checkers differ; empty if they agree."""
        return self.spec.disagreement(self.check_result)


Operator = Callable[[Record], Iterator[Change]]
OPERATORS: Final[dict[str, Operator]] = {}
"""The operators, by name."""


def operator(name: str) -> Callable[[Operator], Operator]:
    """Registers an operator."""

    def register(changes: Operator) -> Operator:
        OPERATORS[name] = changes
        return changes

    return register


# ---------------------------------------------------------------------------------------- entry points


def negatives_of(name: str, header: Header, run: Record, each: int, directory: Path) -> list[Negative]:
    """Writes changed traces into a directory, at most `each` by every operator, and the unchanged one first.

    `name` is the name of the original trace.
    """
    written = [_written(Negative(operator=UNCHANGED, sentence="", of=name, path=directory), header, run.events)]
    for number, (what, operate) in enumerate(OPERATORS.items()):
        for change in spread([*operate(run)], each, number):
            negative = Negative(operator=what, sentence=change.sentence, of=name, path=directory)
            written.append(_written(negative, header, applied(run, change)))
    return written


def check_negatives(
    negatives: Sequence[Negative], *, cores: int | None = None, on_done: Callable[[int], None] = lambda traces: None
) -> list[CheckedNegative]:
    """Checks changed traces with both checkers, and returns the verdicts in the order of the traces.

    Arguments and errors: as for `check_by_spec`.
    """
    paths = [negative.path for negative in negatives]
    results = check_by_spec(paths, cores=cores, on_done=on_done)
    return [
        CheckedNegative(negative=negative, check_result=check_file(negative.path), spec=spec)
        for negative, spec in zip(negatives, results, strict=True)
    ]


def applied(run: Record, change: Change) -> list[ServiceEvent]:
    """Returns the events of a trace after a change, with line numbers as in a file with a header."""
    events = [after for place, event in enumerate(run.events) for after in change.edits.get(place, (event,))]
    return [attrs.evolve(event, line=line) for line, event in enumerate(events, start=2)]


def spread(changes: Sequence[T], most: int, start: int = 0) -> list[T]:
    """Returns at most `most` of the changes, evenly spread; `start` shifts the choice, so that places vary."""
    if len(changes) <= most:
        return list(changes)
    step = len(changes) / most
    offset = start * step / (len(OPERATORS) + 1)
    return [changes[int(offset + index * step) % len(changes)] for index in range(most)]


def _written(negative: Negative, header: Header, events: Sequence[ServiceEvent]) -> Negative:
    """Writes one trace to a file with the next free number, and returns it with its path."""
    number = sum(1 for _ in negative.path.iterdir()) + 1
    path = negative.path / f"{number:05}.jsonl"
    changed = {"of": negative.of, "changed_by": negative.operator, "change": negative.sentence}
    # With this source, a changed first view is not taken for a log that begins late.
    header = attrs.evolve(header, source=NEGATIVES, configuration={**header.configuration, **changed})
    with TraceWriter(path, header) as writer:
        for event in events:
            writer.write(event)
    return attrs.evolve(negative, path=path)


# ---------------------------------------------------------------------------------------- the operators


@operator("swap")
def swap(run: Record) -> Iterator[Change]:
    """Swaps two consecutive events of a process."""
    for own in _by_process(run):
        for one, two in pairwise(place for place in own if not isinstance(run.events[place], Crashed)):
            first, second = run.events[one], run.events[two]
            yield Change(
                sentence=f"{_at(second)} comes before {_at(first)}",
                edits={one: (second,), two: (first,)},
            )


@operator("exchange ABCASTs")
def exchange_abcasts(run: Record) -> Iterator[Change]:
    """Swaps two consecutive ABCAST deliveries of a process."""
    ordered = {key for key, sent in run.multicasts.items() if sent[0].primitive in (ABCAST, UNIFORM)}
    return _exchanged(run, lambda event: _delivers_one_of(ordered, event))


@operator("exchange views")
def exchange_views(run: Record) -> Iterator[Change]:
    """Swaps two consecutive views that a process installs, also of different groups."""
    return _exchanged(run, lambda event: isinstance(event, Installed))


@operator("drop")
def drop(run: Record) -> Iterator[Change]:
    """Removes an event."""
    for own in _by_process(run):
        for place in own:
            event = run.events[place]
            yield Change(sentence=f"{_at(event)} is missing", edits={place: ()})


@operator("duplicate")
def duplicate(run: Record) -> Iterator[Change]:
    """Repeats an event, at once or at the end of its process."""
    for own in _by_process(run):
        lasting = [place for place in own if not isinstance(run.events[place], Crashed)]
        for place in lasting:
            event = run.events[place]
            description = f"{_at(event)} comes twice"
            yield Change(sentence=f"{description} at once", edits={place: (event, event)})
            if (last := lasting[-1]) != place:
                yield Change(sentence=f"{description}, again at the end", edits={last: (run.events[last], event)})


@operator("move across a view")
def move_across_a_view(run: Record) -> Iterator[Change]:
    """Moves an event next to the install of a view to the other side of the install."""
    for own in _by_process(run):
        for one, two in pairwise(own):
            first, second = run.events[one], run.events[two]
            if isinstance(second, Installed) and isinstance(first, AboutMessage):
                edits = {one: (), two: (second, first)}
                yield Change(sentence=f"{_at(first)} comes after {second.view}", edits=edits)
            if isinstance(first, Installed) and isinstance(second, AboutMessage):
                edits = {one: (second, first), two: ()}
                yield Change(sentence=f"{_at(second)} comes before {first.view}", edits=edits)


@operator("forge a sender")
def forge_a_sender(run: Record) -> Iterator[Change]:
    """Names another process as the sender of a delivered message."""
    names = sorted(run.of_process)
    for place, event in enumerate(run.events):
        if isinstance(event, Delivered):
            senders = {multicast.process for multicast in run.multicasts.get(key_of(event), ())}
            for name in (name for name in names if name not in senders):
                forged = attrs.evolve(event, sender=name)
                yield Change(
                    sentence=f"{_at(event)} says that {name} sent it",
                    edits={place: (forged,)},
                )


@operator("change a rank")
def change_a_rank(run: Record) -> Iterator[Change]:
    """Swaps two members with consecutive ranks in a view, at one process."""
    for place, event in enumerate(run.events):
        if isinstance(event, Installed):
            for rank in range(len(event.view.members) - 1):
                members = list(event.view.members)
                members[rank : rank + 2] = reversed(members[rank : rank + 2])
                description = f"{_at(event)} has {members[rank]} before {members[rank + 1]}"
                yield Change(sentence=description, edits={place: (_with_view(event, members),)})


@operator("change a membership")
def change_a_membership(run: Record) -> Iterator[Change]:
    """Removes a member from a view at one process, or adds one."""
    names = sorted({name for event in run.events if isinstance(event, Installed) for name in event.view.members})
    for place, event in enumerate(run.events):
        if isinstance(event, Installed):
            description = _at(event)
            for name in event.view.members if len(event.view.members) > 1 else ():
                rest = [member for member in event.view.members if member != name]
                yield Change(sentence=f"{description} is without {name}", edits={place: (_with_view(event, rest),)})
            for name in (name for name in names if name not in event.view.members):
                more = [*event.view.members, name]
                yield Change(sentence=f"{description} is with {name}", edits={place: (_with_view(event, more),)})


@operator("renumber a view")
def renumber_a_view(run: Record) -> Iterator[Change]:
    """Increases the number of a view at one process."""
    for place, event in enumerate(run.events):
        if isinstance(event, Installed):
            view = View(id=event.view.id + 1, members=event.view.members)
            description = f"{_at(event)} has the next number"
            yield Change(sentence=description, edits={place: (attrs.evolve(event, view=view),)})


@operator("deliver elsewhere")
def deliver_elsewhere(run: Record) -> Iterator[Change]:
    """Moves a delivery to another process."""
    names = sorted(run.of_process)
    crashed = {event.process: place for place, event in enumerate(run.events) if isinstance(event, Crashed)}
    for place, event in enumerate(run.events):
        if isinstance(event, Delivered):
            for name in names:
                if name != event.process and place < crashed.get(name, len(run.events)):
                    other = attrs.evolve(event, process=name)
                    description = f"{_at(event)} is moved to {name}"
                    yield Change(sentence=description, edits={place: (other,)})


@operator("lose a message")
def lose_a_message(run: Record) -> Iterator[Change]:
    """Removes all deliveries of a message, or all but those of one process."""
    places: dict[MessageKey, list[int]] = {}
    for place, event in enumerate(run.events):
        if isinstance(event, Delivered):
            places.setdefault(key_of(event), []).append(place)
    for (_, message), deliveries in places.items():
        yield Change(sentence=f"nobody delivers {message}", edits=dict.fromkeys(deliveries, ()))
        for name in sorted({run.events[place].process for place in deliveries}):
            others = [place for place in deliveries if run.events[place].process != name]
            if others:
                yield Change(sentence=f"only {name} delivers {message}", edits=dict.fromkeys(others, ()))


@operator("change a state")
def change_a_state(run: Record) -> Iterator[Change]:
    """Changes the state that a process has at a view."""
    for place, event in enumerate(run.events):
        if isinstance(event, Stated):
            other = attrs.evolve(event, state=f"{event.state}, and more")
            yield Change(sentence=f"{_at(event)} is changed", edits={place: (other,)})


# ---------------------------------------------------------------------------------------- helpers


def _by_process(run: Record) -> Iterator[list[int]]:
    """Yields for each process the places of its events that matter to guarantees."""
    own: dict[str, list[int]] = {name: [] for name in sorted(run.of_process)}
    for place, event in enumerate(run.events):
        if not isinstance(event, JoinAsked | Marked):
            own[event.process].append(place)
    yield from own.values()


def _exchanged(run: Record, concerned: Callable[[ServiceEvent], bool]) -> Iterator[Change]:
    """Swaps two consecutive ones of the events concerned, wherever a process has two."""
    for own in _by_process(run):
        for one, two in pairwise(place for place in own if concerned(run.events[place])):
            first, second = run.events[one], run.events[two]
            yield Change(
                sentence=f"{_at(second)} and {_at(first)} are swapped",
                edits={one: (second,), two: (first,)},
            )


def _delivers_one_of(messages: Container[MessageKey], event: ServiceEvent) -> bool:
    return isinstance(event, Delivered) and key_of(event) in messages


def _with_view(event: Installed, members: Sequence[str]) -> Installed:
    return attrs.evolve(event, view=View(id=event.view.id, members=tuple(members)))


def _at(event: ServiceEvent) -> str:
    return f"line {event.line} ({_describe(event)})"


def _describe(event: ServiceEvent) -> str:
    """Returns an event in a few words."""
    match event:
        case Installed():
            return f"{event.process} installs {event.view}"
        case Multicasted():
            return f"{event.process} multicasts {event.message}"
        case Delivered():
            return f"{event.process} delivers {event.message}"
        case Stated():
            return f"the state of {event.process} at view {event.view}"
        case Left():
            return f"{event.process} leaves"
        case Crashed():
            return f"{event.process} crashes"
        case _:
            return f"{event.kind} at {event.process}"
