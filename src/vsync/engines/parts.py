"""Chooses the parts of a trace that TLC checks.

TLC's time grows with the fourth power of the number of messages. So a long trace is cut into parts, each with all
installs, leaves and crashes, and with a few consecutive messages. The messages of the violations that the Python
checker reports are one more part. If that is still too much, the parts next to view changes have priority.

Spec: TraceService.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping
from itertools import islice
from typing import Final

import attrs

from vsync.check.checker import check_without
from vsync.check.file_check import FileCheck
from vsync.check.results import FirstEvents, TlcCheckResult
from vsync.traces.format import ServiceEvent
from vsync.traces.merge import merge

WHOLE_MESSAGES_MAX: Final = 100
PART_MESSAGES: Final = 20
MEMBERSHIP_EVENTS_MAX: Final = 1500
EVENTS_MAX: Final = 12_000
"""The most events in all parts together."""


@attrs.frozen
class Parts:
    """Sequences of events in causal order, and the guarantees that are not checked on them."""

    sequences: list[list[ServiceEvent]]
    excluded: Mapping[str, str]
    is_whole: bool = True

    @property
    def events(self) -> int:
        """How many different events they have."""
        return len({event.line for sequence in self.sequences for event in sequence})

    def together(self, verdicts: Iterable[FirstEvents]) -> TlcCheckResult:
        """Combines the results for the sequences into one."""
        broken = sorted((item for each in verdicts for item in each.items()), reverse=True)
        return TlcCheckResult(first_events={key: line for key, line in broken if key[1] not in self.excluded})

    def python_result(self) -> TlcCheckResult:
        """Returns the Python checker's result on the same sequences, to compare TLC's with."""
        return self.together(check_without(each, self.excluded).first_events for each in self.sequences)


def whole_of(checked: FileCheck, lines: int | None = None) -> Parts:
    """Returns one sequence with all events; or with as many as the first `lines` have, taken in causal order."""
    events = checked.normalized.events()
    count = None if lines is None else sum(event.line <= lines + 1 for event in events)
    return Parts([[*islice(merge(events), count)]], checked.normalized.excluded)


def parts_of(checked: FileCheck) -> Parts:
    """Returns the whole trace if it is short, and otherwise as many parts as TLC checks in about a minute."""
    normalized = checked.normalized
    membership, messages = normalized.membership_events(), len(normalized.route)
    if messages <= WHOLE_MESSAGES_MAX and len(membership) <= MEMBERSHIP_EVENTS_MAX:
        return whole_of(checked)
    named = {line for each in checked.check_result.violations for line in each.lines}
    violating = {m for line, m in normalized.compact.mentions() if line in named}
    starts = range(0, max(1, messages), PART_MESSAGES)
    size = len(membership) + normalized.compact.kinds.total() // len(starts)
    parts_max = max(1, EVENTS_MAX // size)
    last = [span.delivered[-1] for spans in normalized.groups.values() for span in spans if span.end and span.delivered]
    chosen = dict.fromkeys(
        [*(m - m % PART_MESSAGES for m in sorted(last)), *starts[:: max(1, len(starts) // parts_max)]]
    )
    sets = [violating] * bool(violating) + [
        {*range(start, start + PART_MESSAGES)} for start in islice(chosen, parts_max)
    ]
    about: dict[int, list[ServiceEvent]] = defaultdict(list)
    for m, event in normalized.events_about(set[int]().union(*sets)):
        about[m].append(event)
    sequences = []
    for some in sets:
        own = [event for m in some for event in about[m]]
        merged = merge(sorted([*membership, *own], key=lambda event: event.line))
        sequences.append([*islice(merged, MEMBERSHIP_EVENTS_MAX + len(own))])
    return Parts(sequences, normalized.excluded, is_whole=False)
