"""Chooses the parts of a trace on which TLC evaluates the guarantees.

TLC's time grows with the fourth power of the number of messages. So a long trace is cut into parts. Each part has all
installs, leaves and crashes, and a few consecutive messages. The messages of the violations that the Python checker
reports form one more part. If that is still too much, the parts next to view changes have priority. If a run has many
groups or processes, a part has only those that its messages concern, and a few more groups.

A log may have gaps, where events are missing. The Python checker allows for gaps, but the TLA+ formulas cannot. So a
guarantee is left out if the Python checker finds that ignoring the gaps changes the verdict on that guarantee.

Spec: TraceService.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping
from itertools import islice
from typing import Final

import attrs

from vsync.check.file_check import FileCheck
from vsync.check.guarantees.after_gap import gaps_before, without_gaps
from vsync.check.guarantees.properties import GUARANTEES
from vsync.check.results import CheckResult, Ending, TlcCheckResult
from vsync.check.trace_checker import check_without
from vsync.traces.format import Crashed, Installed, Left, Multicasted, ServiceEvent, Stated
from vsync.traces.groups import named_groups
from vsync.traces.merge import merge

WHOLE_MESSAGES_MAX: Final = 100
PART_MESSAGES: Final = 20
MEMBERSHIP_EVENTS_MAX: Final = 1500
VIEWS_MAX: Final = 120
"""The most views of one group in a part. Some formulas compare each view with all others."""
WHOLE_GROUPS_MAX: Final = 60
PART_GROUPS: Final = 20
EVENTS_MAX: Final = 12_000
"""The most events in all parts together."""
LEFT_OUT: Final = "TLC cannot be told of a gap"


@attrs.frozen
class Parts:
    """The excerpts of one trace on which TLC is to evaluate the guarantees.

    Attributes:
        sequences: The excerpts, each a sequence of service events in causal order.
        excluded: The guarantees that are not checked, each with the reason.
        is_whole: Whether there is a single sequence that skips no event. It may still be only the trace's beginning.
        ending: What is known about the ends of the logs.
        left_out: The excluded guarantees that only the Python checker can check, because the logs have gaps.
    """

    sequences: list[list[ServiceEvent]]
    excluded: Mapping[str, str]
    is_whole: bool = True
    ending: Ending = attrs.field(factory=Ending)
    left_out: tuple[str, ...] = ()

    @property
    def events(self) -> int:
        """The number of different events in all the sequences together."""
        return len({event.line for sequence in self.sequences for event in sequence})

    def together(self, verdicts: Iterable[CheckResult | TlcCheckResult]) -> TlcCheckResult:
        """Combines the verdicts on the individual sequences into one verdict on the trace.

        Violations of the excluded guarantees are ignored.
        """
        verdicts = [*verdicts]
        broken = sorted((item for each in verdicts for item in each.first_events.items()), reverse=True)
        first_events = {key: line for key, line in broken if key[1] not in self.excluded}
        conflicts = (key for each in verdicts for key in each.in_conflict if key[1] not in self.excluded)
        warnings = (warning for each in verdicts if isinstance(each, TlcCheckResult) for warning in each.warnings)
        return TlcCheckResult(
            first_events=first_events,
            in_conflict=frozenset(() if first_events else conflicts),
            complete=self.ending.complete,
            warnings=tuple(dict.fromkeys(warnings)),
        )

    def python_result(self) -> TlcCheckResult:
        """Runs the Python checker on the same sequences that TLC gets, so that the two verdicts can be compared."""
        return self.together(check_without(each, self.excluded, self.ending) for each in self.sequences)


def whole_of(checked: FileCheck, lines: int | None = None) -> Parts:
    """Returns all service events of a trace as a single sequence for TLC to check.

    With `lines`, only a beginning is returned. It has as many events as the trace's first `lines` lines, but takes them
    in causal order.
    """
    return _for_tlc(_whole(checked, lines))


def _for_tlc(parts: Parts) -> Parts:
    """Prepares `parts` for TLC, whose formulas cannot allow for gaps in the logs.

    The information on gaps is removed, and each guarantee whose verdict changes as a result is excluded.
    """
    if not parts.ending.lacking_views and not any(gaps_before(event) for each in parts.sequences for event in each):
        return parts
    ending = attrs.evolve(parts.ending, lacking_views=frozenset())
    literal = attrs.evolve(parts, sequences=[*map(without_gaps, parts.sequences)], ending=ending)
    differing = set[str]()
    for knowing, plain in zip(parts.sequences, literal.sequences, strict=True):
        one, two = check_without(knowing, parts.excluded, parts.ending), check_without(plain, parts.excluded, ending)
        differing.update(name for (_, name), _ in one.first_events.items() ^ two.first_events.items())
        if one.first_events != two.first_events:
            # A violation hides the conflicts at the end, which would show once its guarantee is left out.
            excluded = {**parts.excluded, **dict.fromkeys(differing, LEFT_OUT)}
            one, two = check_without(knowing, excluded, parts.ending), check_without(plain, excluded, ending)
        differing.update(name for _, name in one.in_conflict ^ two.in_conflict)
    left_out = tuple(name for name in GUARANTEES if name in differing)
    return attrs.evolve(literal, excluded={**parts.excluded, **dict.fromkeys(left_out, LEFT_OUT)}, left_out=left_out)


def _whole(checked: FileCheck, lines: int | None) -> Parts:
    events = checked.normalized.events()
    count = None if lines is None else sum(event.line <= lines + 1 for event in events)
    ending = _ending(checked, is_cut=count is not None and count < len(events))
    return Parts([[*islice(merge(events), count)]], checked.normalized.excluded, ending=ending)


def _ending(checked: FileCheck, *, is_cut: bool) -> Ending:
    """Returns what is known about the ends of the logs.

    `is_cut` says that only the beginning of the trace is checked. The logs then count as incomplete, even if the whole
    logs are complete.
    """
    ending = checked.normalized.ending
    return attrs.evolve(ending, complete=False) if is_cut else ending


def parts_of(checked: FileCheck, lines: int | None = None) -> Parts:
    """Chooses which service events of a trace TLC checks.

    A short trace is checked whole. Of a long trace, this selects as many excerpts as TLC checks in about a minute. With
    `lines`, the choice is limited to the beginning that `whole_of` returns.
    """
    normalized = checked.normalized
    membership, messages = normalized.membership_events(), len(normalized.route)
    beginning = None if lines is None else {event.line for event in _whole(checked, lines).sequences[0]}
    present: Collection[int] = range(messages)
    if beginning is not None:
        membership = [event for event in membership if event.line in beginning]
        present = {m for line, m in normalized.compact.mentions() if line in beginning}
    groups = named_groups(membership)
    has_few_groups = len(groups) <= WHOLE_GROUPS_MAX
    is_long = len(membership) > MEMBERSHIP_EVENTS_MAX or len([*_first_views(membership)]) < len(membership)
    if len(present) <= WHOLE_MESSAGES_MAX and not is_long and has_few_groups:
        return whole_of(checked, lines)
    found = (*checked.check_result.violations, *checked.check_result.conflicts)
    named = {line for each in found for line in each.lines}
    violating = {m for line, m in normalized.compact.mentions() if line in named}
    starts = sorted({m - m % PART_MESSAGES for m in present}) or [0]
    size = len(membership) + normalized.compact.kinds.total() // max(1, -(-messages // PART_MESSAGES))
    parts_max = max(1, EVENTS_MAX // size)
    last = [span.delivered[-1] for spans in normalized.groups.values() for span in spans if span.end and span.delivered]
    chosen = dict.fromkeys(
        [*(m - m % PART_MESSAGES for m in sorted(last) if m in present), *starts[:: max(1, len(starts) // parts_max)]]
    )
    sets = [violating] * bool(violating) + [
        {*range(start, start + PART_MESSAGES)} for start in islice(chosen, parts_max)
    ]
    about: dict[int, list[ServiceEvent]] = defaultdict(list)
    for m, event in normalized.events_about(set[int]().union(*sets)):
        if beginning is None or event.line in beginning:
            about[m].append(event)
    sequences = []
    violated = {each.group for each in found}
    for place, some in enumerate(sets):
        own = [event for m in some for event in about[m]]
        further = groups if has_few_groups else (*violated, *groups[place :: len(sets)][:PART_GROUPS])
        merged = merge(sorted([*_concerned(membership, own, further), *own], key=lambda event: event.line))
        sequence = [*islice(_first_views(merged), MEMBERSHIP_EVENTS_MAX + len(own))]
        if sequence not in sequences:
            sequences.append(sequence)
    ending = _ending(checked, is_cut=beginning is not None or is_long)
    return _for_tlc(Parts(sequences, normalized.excluded, is_whole=False, ending=ending))


def _first_views(events: Iterable[ServiceEvent]) -> Iterator[ServiceEvent]:
    """Yields the beginning of `events`, and stops before any group would have more than `VIEWS_MAX` views."""
    views: defaultdict[str, set[int]] = defaultdict(set)
    for event in events:
        if isinstance(event, Installed):
            views[event.group].add(event.view.id)
            if len(views[event.group]) > VIEWS_MAX:
                return
        yield event


def _concerned(
    membership: Iterable[ServiceEvent], of_messages: Collection[ServiceEvent], further: Iterable[str]
) -> list[ServiceEvent]:
    """Selects the `membership` events, such as installs and crashes, that an excerpt of a trace needs.

    These are the events of the groups and processes that occur in `of_messages`, and of the groups named in `further`.
    """
    names = {*further, *named_groups(of_messages)}
    names.update(name for event in of_messages if isinstance(event, Multicasted) for name in event.to or ())
    kept = [event for event in membership if not isinstance(event, Installed | Left | Stated) or event.group in names]
    names.update(event.process for event in (*kept, *of_messages) if not isinstance(event, Crashed))
    names.update(member for event in kept if isinstance(event, Installed) for member in event.view.members)
    return [event for event in kept if event.process in names]
