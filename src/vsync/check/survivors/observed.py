"""Finds the conflicts at the end of the events that a `TraceChecker` has observed, and puts them into words.

Spec: Survivors.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Final

import attrs

from vsync.check.guarantees.properties import Violation, at
from vsync.check.results import Ending
from vsync.check.survivors import find_conflicts
from vsync.check.survivors.end import End, Line, Name
from vsync.traces.compact import Log
from vsync.traces.format import PRIMITIVES, Crashed, Delivered, Installed, Left, Multicasted, ToldSafe
from vsync.traces.groups import AboutMessage, MessageKey, Placed, key_of
from vsync.traces.spans import Span

_COLUMNS: Final = {Multicasted.kind: "sent", Delivered.kind: "delivered", ToldSafe.kind: "safe"}
_NUMBERS: Final = {primitive: number for number, primitive in enumerate(PRIMITIVES)}


def conflicts_after(observed: Sequence[Placed], ending: Ending) -> Iterator[Violation]:
    """Yields the conflicts at the end of these events, which are in causal order."""
    numbers: dict[MessageKey, int] = {}
    end = _end_of(observed, numbers, ending)
    for conflict in find_conflicts(end):
        names = [name for _, name in numbers]
        events = {w: observed[int(w.position) - 1].event for w in conflict.sentence if isinstance(w, Line)}
        *others, line = sorted({event.line for event in events.values()})
        words = (
            at(events[word]) if isinstance(word, Line) else names[word.message] if isinstance(word, Name) else word
            for word in conflict.sentence
        )
        yield Violation(
            guarantee=conflict.guarantee,
            line=line,
            others=tuple(others),
            sentence="".join(words),
            group=conflict.group,
            unless=conflict.unless,
        )


def _end_of(observed: Sequence[Placed], numbers: dict[MessageKey, int], ending: Ending) -> End:
    """Returns the logs and spans of the events, with their positions as lines; adds each message to `numbers`."""
    logs: dict[str, Log] = {}
    groups: defaultdict[str, list[Span]] = defaultdict(list)
    now: defaultdict[str, dict[str, Span]] = defaultdict(dict)
    within: defaultdict[tuple[Span, str], list[int]] = defaultdict(list)
    primitives = bytearray()
    for position, placed in enumerate(observed, start=1):
        event, spans = placed.event, now[placed.event.process]
        log = logs.get(event.process) or logs.setdefault(event.process, Log(event.process, len(logs)))
        if isinstance(event, AboutMessage):
            if (m := numbers.setdefault(key_of(event), len(numbers))) == len(primitives):
                primitives.append(0)
            primitives[m] = _NUMBERS[placed.primitive]
            column = getattr(log, kind := _COLUMNS[event.kind])
            column.messages.append(m)
            column.lines.append(position)
            for group in placed.groups:
                if group in spans:
                    within[spans[group], kind].append(m)
        elif isinstance(event, Installed | Left):
            change = attrs.evolve(event, line=position)
            groups[event.group].append(span := Span(log, change))
            if before := spans.get(event.group):
                before.end, before.next = change, span
            spans[event.group] = span
        elif isinstance(event, Crashed):
            for span in spans.values():
                span.end = attrs.evolve(event, line=position)
    for (span, kind), messages in within.items():
        setattr(span, kind, messages)
    return End(logs.values(), groups, bytes(primitives), ending, in_order=True)
