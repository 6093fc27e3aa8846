"""Draws the run of an application from its narrated steps, without a trace.

A narrated step (`ToldStep`) has the sentences that `vsync replay` prints. Each sentence lists the events to draw for
it.
"""

from collections import Counter
from collections.abc import Sequence
from itertools import count
from typing import Any, Final

import attrs
import msgspec

from vsync.check.narration import Names
from vsync.check.narration.steps import ToldStep
from vsync.check.show.model import Model
from vsync.check.show.naming import renamed
from vsync.check.show.steps import Stopped
from vsync.traces.format import (
    TIMELINE,
    Crashed,
    Delivered,
    Divergence,
    Header,
    Installed,
    Left,
    Marked,
    Multicasted,
    ServiceEvent,
)
from vsync.traces.record import Record

STORED_STEPS_MAX: Final = 5000
"""The greatest number of narrated steps that are stored in the header of a trace."""

_KINDS: Final[dict[str, Any]] = {each.kind: each for each in (Installed, Left, Crashed, Multicasted, Delivered, Marked)}


def model_of_steps(
    steps: Sequence[ToldStep], *, with_addresses: bool = False, divergence: Divergence | None = None
) -> Model:
    """Builds the `Model` for drawing a run from its narrated steps alone, without a trace.

    The picture shows message bodies only if the steps include them. If a `divergence` is given, the events of its steps
    are highlighted.

    A message's colour depends on its name. So if several calls have the same label, each gets its step number appended.
    """
    first_steps: dict[str, int] = {}
    blamed, marked = dict(divergence.steps if divergence else ()), list[int]()
    names, events, told, lines = Names(by_node=not with_addresses), list[ServiceEvent](), [], count(1)
    for step in steps:
        told.append(attrs.evolve(step, line=next(lines)))
        for line in (line for sentence in step.shown for line in sentence.drawn):
            kind = Stopped if line.get("is_orderly") else _KINDS[line["event"]]
            events.append(renamed(msgspec.convert(line | {"line": next(lines)}, kind), Names(by_node=names.by_node)))
            if step.number in blamed:
                marked.append(events[-1].line)
            if "message" in line:
                names.known[line["message"]] = line["label"]
                first_steps.setdefault(line["message"], step.number or len(told))
    uses = Counter(names.known.values())
    names.known |= {m: f"{label} of step {first_steps[m]}" for m, label in names.known.items() if uses[label] > 1}
    groups = {event.group for event in events if isinstance(event, Installed)}
    group = groups.pop() if len(groups) == 1 else None
    return Model(Record(events), events, group=group, marked=marked, told=told, names=names, has_trace=False)


def as_stored(steps: Sequence[ToldStep], divergence: Divergence | None = None) -> list[dict[str, Any]]:
    """Converts narrated steps to JSON data for the header of a trace.

    A long run is cut to `STORED_STEPS_MAX` steps: those around the `divergence`, or else the last ones. Message
    identifiers are replaced by numbers, since an identifier may be a hash of the message's body.
    """
    numbers: dict[str, int] = {}

    def numbered(line: dict[str, Any]) -> dict[str, Any]:
        return line | {"message": str(numbers.setdefault(line["message"], len(numbers)))} if "message" in line else line

    def stored(step: ToldStep) -> dict[str, Any]:
        sentences = [{"text": each.text, "drawn": [*map(numbered, each.drawn)]} for each in step.shown]
        return {"number": step.number, "time": step.time, "sentences": sentences}

    if divergence and divergence.step:
        steps = steps[: max(STORED_STEPS_MAX, divergence.step + STORED_STEPS_MAX // 2)]
    return [*map(stored, steps[-STORED_STEPS_MAX:])]


def stored_steps(header: Header) -> list[ToldStep]:
    """Returns the narrated steps that are stored in a trace's header, or an empty list if it has none that can be
    drawn.
    """
    try:
        model_of_steps(steps := msgspec.convert(header.configuration[TIMELINE], list[ToldStep]))
    except (LookupError, TypeError, msgspec.ValidationError):
        return []
    return steps
