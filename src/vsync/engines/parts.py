"""The parts of a trace that TLC judges.

TLC's time grows with the fourth power of the number of messages. So a longer trace is cut into parts, each with all
installs, leaves and crashes, and with a few messages that follow each other. The messages of the violations that the
streaming judge names are one more part. If that is still too much, the parts next to changes of view go first.

Spec: TraceService.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping
from itertools import islice
from typing import Final

import attrs

from vsync.check.checker import check_without
from vsync.check.examination import Examination
from vsync.check.results import FirstEvents, TlcCheckResult
from vsync.traces.format import ServiceEvent
from vsync.traces.merge import merge

WHOLE_MESSAGES_MAX: Final = 100
PART_MESSAGES: Final = 20
FRAME_EVENTS_MAX: Final = 1500
EVENTS_MAX: Final = 12_000
"""Of all parts together."""


@attrs.frozen
class Parts:
    """Sequences of events in causal order, and the guarantees that are not judged on them."""

    sequences: list[list[ServiceEvent]]
    excluded: Mapping[str, str]
    is_whole: bool = True

    @property
    def events(self) -> int:
        """How many different events they have."""
        return len({event.line for sequence in self.sequences for event in sequence})

    def together(self, verdicts: Iterable[FirstEvents]) -> TlcCheckResult:
        """One verdict from those on the sequences."""
        broken = sorted((item for each in verdicts for item in each.items()), reverse=True)
        return TlcCheckResult(first_events={key: line for key, line in broken if key[1] not in self.excluded})

    def streamed(self) -> TlcCheckResult:
        """What the streaming judge says of them."""
        return self.together(check_without(each, self.excluded).first_events for each in self.sequences)


def whole_of(examination: Examination, lines: int | None = None) -> Parts:
    """One sequence with all events; or with as many as the first lines have, taken in causal order."""
    events = examination.part(None)
    count = None if lines is None else sum(event.line <= lines + 1 for event in events)
    return Parts([[*islice(merge(events), count)]], examination.reading.excluded)


def parts_of(examination: Examination) -> Parts:
    """The whole trace if it is short, and otherwise as many parts as TLC judges in about a minute."""
    reading = examination.reading
    frame, messages = reading.frame(), len(reading.route)
    if messages <= WHOLE_MESSAGES_MAX and len(frame) <= FRAME_EVENTS_MAX:
        return whole_of(examination)
    named = {line for each in examination.check_result.violations for line in each.lines}
    accused = {m for line, m in reading.ledger.mentions() if line in named}
    starts = range(0, max(1, messages), PART_MESSAGES)
    size = len(frame) + reading.ledger.kinds.total() // len(starts)
    room = max(1, EVENTS_MAX // size)
    last = [stay.got[-1] for stays in reading.groups.values() for stay in stays if stay.end and stay.got]
    chosen = dict.fromkeys([*(m - m % PART_MESSAGES for m in sorted(last)), *starts[:: max(1, len(starts) // room)]])
    sets = [accused] * bool(accused) + [{*range(start, start + PART_MESSAGES)} for start in islice(chosen, room)]
    about: dict[int, list[ServiceEvent]] = defaultdict(list)
    for m, event in examination.about(set[int]().union(*sets)):
        about[m].append(event)
    sequences = []
    for some in sets:
        own = [event for m in some for event in about[m]]
        merged = merge(sorted([*frame, *own], key=lambda event: event.line))
        sequences.append([*islice(merged, FRAME_EVENTS_MAX + len(own))])
    return Parts(sequences, reading.excluded, is_whole=False)
