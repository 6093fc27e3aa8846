"""The examination of a trace file, from its bytes to its verdict.

The file is read into a ledger. A reading takes the profile and the gaps into account. The judges get all events of a
short trace. Of a long one they get the frame (installs, leaves, crashes, states) and the messages that the sieve picks
out; or nothing, if it picks out none and the views are plain. If logs have gaps and nothing is broken, there is a
second reading, in which each log ends at its first gap: so the whole logs are still compared on the messages that the
others lack.

Spec: VSProperties, VSGroups. Paper: 2.4.
"""

from __future__ import annotations

import contextlib
import gc
from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from functools import cached_property
from operator import attrgetter
from pathlib import Path
from typing import Any, Final

import attrs

from vsync.check import gaps
from vsync.check.checker import check_without
from vsync.check.histories import Histories
from vsync.check.origins import located, origin_of
from vsync.check.profiles import PRIMARY, Terms, promise_of
from vsync.check.properties import GUARANTEES
from vsync.check.reading import ASIDE, OF_ALL_INSTALLS, Reading
from vsync.check.results import CheckResult, Counts, Finding, Status, in_order, lacking, unbroken
from vsync.check.sieve import sifted
from vsync.check.sieve.membership import Plain, plain_groups
from vsync.check.sieve.suspects import KEPT_MAX, Suspects
from vsync.errors import InputError
from vsync.traces.format import DEFAULT_GROUP, JoinAsked, Marked, ServiceEvent, failure_of, open_trace
from vsync.traces.groups import AboutMessage, key_of
from vsync.traces.ledger import Ledger
from vsync.traces.record import Record, record_of
from vsync.traces.view_numbers import number_views

SHORT_MAX = 5_000
"""The judges get all events of a trace that has no more."""
YOUNG_MAX: Final = 100_000
NAMESAKES_MAX: Final = 50
"""If more multicasts have one name, nobody can tell which of them is delivered."""
OF_THE_FRAME: Final = frozenset(name for name, each in GUARANTEES.items() if each.__module__.endswith("membership"))
"""The guarantees that speak of no message, and InitialViewEvent."""


class Examination:
    """A trace in a file that can be read again, with its ``judgement`` and the ``events`` that the judges have got.

    Errors: ``InputError`` if the trace cannot be used.
    """

    def __init__(self, path: Path | str, terms: Terms | None = None) -> None:
        self.path, self.terms = path, terms or Terms()
        with _uncollected():
            self._examine()

    @cached_property
    def suspects(self) -> Suspects:
        """What the sieve finds."""
        return sifted(self.reading)

    def part(self, messages: Collection[int] | None) -> list[ServiceEvent]:
        """The frame, and all events of the messages with these numbers, or of all; in the order of the file."""
        return sorted([*self.reading.frame(), *(event for _, event in self.about(messages))], key=attrgetter("line"))

    def about(self, messages: Collection[int] | None) -> Iterator[tuple[int, ServiceEvent]]:
        """The events of these messages, or of all, each with the number of its message."""
        if messages is None or messages:
            wanted = {line: m for line, m in self.reading.ledger.mentions() if messages is None or m in messages}
            with open_trace(self.path) as reader:
                for line, fields in reader.on_lines(wanted):
                    if not isinstance(event := reader.event(line, fields), AboutMessage):
                        raise InputError(
                            f"{self.path}: expected a file that stays as it is, but it has changed: copy it"
                        )
                    yield wanted[line], self.reading.read(event, wanted[line])

    def record(self, *, whole: bool = False) -> Record:
        """The events that the judges have got, to explain them; or the ``whole`` trace, to draw it."""
        if not whole and not self._has_own:
            return Record(self.events, self._fields([event.line for event in self.events]))
        raw = record_of(self.path)[1]
        return Record([*self.part(None), *(e for e in raw.events if isinstance(e, Marked | JoinAsked))], raw.fields)

    def _fields(self, lines: Collection[int]) -> dict[int, dict[str, Any]]:
        with open_trace(self.path) as reader:
            return dict(reader.on_lines(lines))

    def _examine(self) -> None:
        with open_trace(self.path) as reader:
            self.header = header = reader.header
            promise = promise_of(header, self.terms)
            ledger = Ledger(reader)
        self._has_own = any(each.own and name not in promise.excluded for name, each in GUARANTEES.items())
        if "minimised" not in header.configuration:  # of which the gaps have hidden nothing
            gaps.note_declared(ledger, header)
        if inferred := number_views(ledger, may_part=promise.profile != PRIMARY, queues=promise.queues):
            for name in (*OF_ALL_INSTALLS[:2], "RankByAge", "StateAtJoin", "TransitionalSet"):
                promise.excluded.setdefault(name, "the views have no numbers")
        self._has_namesakes = max(Counter(ledger.twice).values(), default=0) > NAMESAKES_MAX
        if self._has_namesakes:
            for name in [name for name, each in GUARANTEES.items() if not each.own and name not in OF_THE_FRAME]:
                if name != "NoDuplication":
                    promise.excluded.setdefault(name, "many multicasts have one name")
        self.reading = first = Reading(ledger, header, promise, truncated=reader.truncated, numbered=not inferred)
        self.stays = first.recorded
        facts: dict[str, Any] = {"counts": _counts(first), "notes": tuple(first.notes()), "profile": promise.profile}
        if failure := failure_of(header):
            facts["notes"] += (f"The application has failed in this run: {failure.error}.",)
        check_result = self._judged()
        if check_result.accepted and first.has_gaps and not self._has_own:
            kept = dict(vars(self))
            vars(self).pop("suspects", None)
            self.reading = Reading(ledger.until_gaps(), header, promise, truncated=reader.truncated)
            if (second := self._judged()).accepted:
                self.__dict__ = kept
            else:
                check_result = second
        facts |= {"source": header.source, "run": header.run, "truncated": reader.truncated}
        check_result = attrs.evolve(check_result, unknown=dict(reader.unknown), **facts)
        self.check_result = self._told(check_result) if check_result.first_events else check_result

    def _judged(self) -> CheckResult:
        is_short = self._has_own or self.reading.ledger.kinds.total() <= SHORT_MAX
        self.events: Sequence[ServiceEvent] = (
            self.record().events if self._has_own else self.part(None if is_short else self.suspects.shown())
        )
        if self._has_namesakes and not self._has_own:
            self.events = [*_twice_at_most(self.events)]
        if not is_short and not self.suspects.times and (groups := plain_groups(self.reading)):
            return CheckResult(findings=in_order([*self._of_plain(groups)]), counts=Counts())
        sifted_alone = {} if is_short or self.suspects.times else {"FailureOrder": "the sieve has looked at all"}
        check_result = check_without(self.events, sifted_alone | self.reading.excluded)
        findings = [each for each in check_result.findings if not each.group.endswith(ASIDE)]
        return attrs.evolve(check_result, findings=in_order(findings if is_short else [*map(self._of_all, findings)]))

    def _of_plain(self, groups: dict[str, Plain]) -> Iterator[Finding]:
        """The verdicts on a trace in which the sieve has found nothing for the judges."""
        yield from (self._sifted(name, DEFAULT_GROUP) for name, each in GUARANTEES.items() if each.across_groups)
        names, excluded = [name for name, each in GUARANTEES.items() if not each.across_groups], self.reading.excluded
        for group, (_, kinds, cases) in groups.items():
            for name in () if group.endswith(ASIDE) else names:
                if name in cases:
                    yield unbroken(name, kinds=kinds, cases=cases[name], excluded=excluded, group=group)
                else:
                    yield self._sifted(name, group)

    def _of_all(self, finding: Finding) -> Finding:
        """The verdict on the whole trace, from that on the part that the sieve has picked out."""
        name = finding.guarantee
        is_final = finding.violation or (name in OF_THE_FRAME and name != "InitialViewEvent")
        return finding if is_final else self._sifted(name, finding.group)

    def _sifted(self, name: str, group: str) -> Finding:
        """The verdict on a guarantee about messages that no suspect breaks."""
        found = self.suspects
        kinds = self.reading.ledger.kinds if GUARANTEES[name].across_groups else found.kinds[group]
        doubt = found.tangled or "too many messages are in doubt" * (found.times[group, name] > KEPT_MAX)
        excluded = self.reading.excluded
        if doubt and name not in excluded and not lacking(name, kinds):
            excluded = {name: f"the trace is long, and {doubt}"}
        return unbroken(name, kinds=kinds, cases=found.cases[group, name], excluded=excluded, group=group)

    def _told(self, check_result: CheckResult) -> CheckResult:
        """The verdict with the number of violations, and with the origin of each line that it names."""
        lines = {line for each in check_result.findings if each.violation for line in each.violation.lines}
        origins = {line: origin for line, fields in self._fields(lines).items() if (origin := origin_of(fields))}
        times = self.suspects.times + self._times_in_the_frame(check_result)

        def told(each: Finding) -> Finding:
            if each.violation is None:
                return each
            violation = attrs.evolve(each.violation, sentence=located(each.violation.sentence, origins))
            count = 0 if each.status is Status.HELD else max(1, times[each.group, each.guarantee])
            return attrs.evolve(each, violation=violation, times=count)

        return attrs.evolve(check_result, findings=tuple(map(told, check_result.findings)), origins=origins)

    def _times_in_the_frame(self, check_result: CheckResult) -> Counter[tuple[str, str]]:
        """Lets the checkers of membership go on after their first violation."""
        times, broken = Counter[tuple[str, str]](), [key for key in check_result.first_events if key[1] in OF_THE_FRAME]
        histories = {group: Histories() for group, _ in broken}
        checkers = {key: GUARANTEES[key[1]]() for key in broken}
        for event in sorted(self.reading.frame(), key=lambda event: event.line) if broken else ():
            group = getattr(event, "group", DEFAULT_GROUP)
            if group in histories and (now := histories[group].record(event)):
                for name in OF_THE_FRAME:
                    if (group, name) in checkers and checkers[group, name].check(now, histories[group]):
                        times[group, name] += 1
                        self.suspects.in_views[group, now.view.id][name] += 1
        return times


def _twice_at_most(events: Sequence[ServiceEvent]) -> Iterator[ServiceEvent]:
    """The events, without those in which a process does the same with a message for the third time."""
    times = Counter[object]()
    for event in events:
        key = (event.process, event.kind, key_of(event)) if isinstance(event, AboutMessage) else event.line
        times[key] += 1
        if times[key] <= 2:
            yield event


def _counts(reading: Reading) -> Counts:
    kinds = reading.ledger.kinds
    return Counts(
        events=kinds.total(),
        processes=len(reading.ledger.logs),
        groups=len(reading.recorded),
        views=sum(len({stay.view.id for stay in stays} - {0}) for stays in reading.recorded.values()),
        multicasts=kinds["multicast"],
        deliveries=kinds["deliver"],
        crashes=kinds["crash"],
    )


@contextlib.contextmanager
def _uncollected() -> Iterator[None]:
    """Keeps the garbage collector from going through all that is kept, again and again."""
    was_on = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_on:
            if gc.get_count()[0] > YOUNG_MAX and not gc.get_freeze_count():
                gc.freeze()  # with the next line: makes all objects old, without a look at them
                gc.unfreeze()
            gc.enable()
