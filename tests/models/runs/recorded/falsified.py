"""Falsifies each recorded field by rule, to find those that no Trace module compares with the specification.

A *field* is an argument of one action, or a variable of one module. In a run that TLC accepts, the field of one step
gets a value that it has elsewhere. TLC must reject the result. To keep that cheap, the step is an early one,
and TLC gets nothing after it. If the false value does not even change what TLC gets, TLC is not asked.

Spec: the Trace modules.
"""

from __future__ import annotations

import contextlib
import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import islice
from typing import Any, Final, NamedTuple

import attrs

from vsync.errors import InputError
from vsync.modelcheck.tlc.shared_jvm import SharedJvm
from vsync.modelcheck.validation.protocol import WRITERS, Recorded, accepted_parts
from vsync.modelcheck.validation.recorded import gbcast
from vsync.modelcheck.validation.recorded.tools import TRACE_TOOLS
from vsync.modelcheck.validation.recorded.writing import Line, Steps, Writer

ALL_WRITERS: Final = (*WRITERS, TRACE_TOOLS)
SAMPLE: Final = (0, 1, 4, 13, 40, 121)
"""Which of a field's places are falsified, early and late ones. At some step, two values may both be right."""
VALUES_MAX: Final = 3
"""How many false values are tried at each of those steps."""


class Place(NamedTuple):
    """A field of one step: the writer that checks the step, its run, its line, and the field's keys in the line."""

    writer: Writer
    run: Sequence[Line]
    number: int
    part: str
    name: str

    @property
    def value(self) -> Any:
        """The recorded value."""
        return self.run[self.number - 2][self.part][self.name]  # the header is line 1


class Fields:
    """The fields in some runs that TLC accepts. A name is like ``SiteViews!Install(view)`` or ``SiteViews.promised``.

    A process and a site both take the steps of Flush, and different modules check them. The names of the arguments of
    a process end in `` at a process``.
    """

    def __init__(self, runs: Iterable[Sequence[Line]]) -> None:
        found: defaultdict[str, list[tuple[int, Place]]] = defaultdict(list)
        for run in runs:
            for number, (earlier, writer) in _checked_lines(run).items():
                for field, part, name in _fields_of(run[number - 2]):
                    found[field].append((earlier, Place(writer, run, number, part, name)))
        self.places = {
            field: [place for _, place in sorted(places, key=lambda each: each[0])] for field, places in found.items()
        }

    @property
    def modules(self) -> set[str]:
        """The Trace modules that check these fields."""
        return {place.writer.module for places in self.places.values() for place in places}

    def not_compared(self, *, besides: Collection[str] = ()) -> list[str]:
        """Return the fields of which TLC has accepted every falsification, or for which there is none."""
        pending = {field: self._falsifications(field) for field in self.places if field not in besides}
        with contextlib.closing(SharedJvm()) as jvm:
            for count in (1, 3, None):  # the first falsification is nearly always enough
                tried = [(field, parts) for field, each in pending.items() for parts in islice(each, count)]
                of_modules: defaultdict[str, list[tuple[str, Recorded]]] = defaultdict(list)
                for field, parts in tried:
                    for part in parts:
                        of_modules[part.module].append((field, part))
                for batch in of_modules.values():
                    verdicts = _rejected([part for _, part in batch], jvm)
                    for (field, _), is_rejected in zip(batch, verdicts, strict=True):
                        if is_rejected:
                            pending.pop(field, None)
        return sorted(pending)

    def _falsifications(self, field: str) -> Iterator[list[Recorded]]:
        """Yield what TLC gets for each false value that changes it."""
        places = self.places[field]
        for place in _chosen(places):
            truth = [part.text for part in _up_to(place, place.value)]
            for value in islice(_false_values(place, places), VALUES_MAX):
                try:
                    parts = _up_to(place, value)
                except InputError:
                    continue  # that a value cannot be read does not show that it is compared
                if parts and [part.text for part in parts] != truth:
                    yield parts
                    break


def _rejected(parts: Sequence[Recorded], jvm: SharedJvm) -> list[bool]:
    """Whether TLC rejects each part. One that it cannot evaluate does not show that its field is compared."""
    try:
        return [not is_accepted for is_accepted in accepted_parts(parts, jvm)]
    except InputError:
        half = len(parts) // 2
        return _rejected(parts[:half], jvm) + _rejected(parts[half:], jvm) if half else [False]


def _checked_lines(run: Sequence[Line]) -> dict[int, tuple[int, Writer]]:
    """For each line that TLC checks: how many steps it checks before, and the first writer that has the line."""
    checked: dict[int, tuple[int, Writer]] = {}
    for writer in ALL_WRITERS:
        for part in _parts(writer, run):
            for earlier, (number, _) in enumerate(part.steps):
                checked.setdefault(number, (earlier, writer))
    return checked


def _fields_of(line: Line) -> Iterator[tuple[str, str, str]]:
    """The name of each field of a step, and its keys in the line."""
    action = line.get("action", "")
    module, where = action.partition("!")[0], ""
    if module == "Flush" and "process" in line:
        module, where = "Cbcast", " at a process"
    elif module in gbcast.MODULES:
        module = "Gbcast"  # which has the variables of all the modules below it
    for name in line.get("arguments", ()):
        yield f"{action}({name}){where}", "arguments", name
    for name in line.get("variables", ()):
        yield f"{module}.{name}", "variables", name


def _chosen(places: Sequence[Place]) -> Iterator[Place]:
    """The first places of a few values, with empty values last, as a step seldom depends on them. Then some others."""
    first: list[Place] = []
    for place in places:
        if len(first) <= SAMPLE[-1] and all(place.value != each.value for each in first):
            first.append(place)
    yield from sorted(_sample(first), key=lambda place: not place.value)
    yield from (place for place in _sample(places) if all(place is not each for each in _sample(first)))


def _sample(places: Sequence[Place]) -> list[Place]:
    return [places[index] for index in SAMPLE if index < len(places)]


def _false_values(place: Place, places: Sequence[Place]) -> Iterator[Any]:
    """The other values that the field has in the same run, and then one that is made up."""
    seen = [place.value]
    for other in places:
        if other.run is place.run and other.value not in seen and len(seen) < VALUES_MAX:
            seen.append(other.value)
            yield other.value
    if (changed := _changed(place.value)) not in seen:
        yield changed
    yield from (other.value for other in places if other.value not in seen)


def _changed(value: Any) -> Any:
    """A value of the same form. It is the same one if no other is known."""
    match value:
        case bool():
            return not value
        case int():
            return value + 1
        case str() if re.search(r"\d", value):  # a name, such as that of a site: the next one
            return re.sub(r"\d+", lambda number: str(int(number[0]) + 1), value, count=1)
        case str():
            return f"{value}x"
        case list():
            return value[1:]
        case dict():
            return {key: _changed(each) for key, each in value.items()}
    return value


def _up_to(place: Place, value: Any) -> list[Recorded]:
    """The parts of the run that have the step, with this value in its field, and without the steps after it."""
    run = list(place.run)
    line = run[place.number - 2]
    run[place.number - 2] = {**line, place.part: {**line[place.part], place.name: value}}
    try:
        written = _parts(place.writer, run)  # a writer may take facts, such as the agreed views, from later lines
    except InputError:
        written = _parts(place.writer, run[: place.number - 1])  # the later lines contradict the false value
    parts = []
    for part in written:
        if own := [index for index, (number, _) in enumerate(part.steps) if number == place.number]:
            parts.append(Recorded(place.writer, attrs.evolve(part, steps=part.steps[: own[-1] + 1])))
    return parts


def _parts(writer: Writer, run: Sequence[Line]) -> list[Steps]:
    steps = writer.steps(run)
    return [steps] if isinstance(steps, Steps) else steps
