"""The streaming judge: it judges every guarantee, in every group of a trace, event by event.

On a file: `check_file(path)` examines it (`vsync.check.examination`). Events go to the judge of regular traces
first (`vsync.check.regular`), which is quick and forgets what it no longer needs. If they are irregular, they are
judged again by `TraceChecker`, which keeps everything.

Live, in a test or a simulator: call `TraceChecker.observe(event)` for each service event as it happens. It returns the
guarantees that the event breaks. The events may come in any order in which a multicast precedes its deliveries.

Guarantees about messages alone are judged for all groups together, because a message's causes may come through other
groups. Guarantees about views are judged for each group, as if it had a trace of its own; `vsync.traces.groups` says
which events belong to it. A crash belongs to all groups in which the process has had events.

Spec: VSProperties, VSGroups. Paper: 2.4.
"""

import contextlib
import math
import os
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from itertools import islice
from pathlib import Path
from typing import Final

import attrs

import vsync.check.guarantees  # noqa: F401 (registers the checkers)
from vsync.check.histories import Happening, Histories
from vsync.check.open_views import Irregular, must
from vsync.check.own import own_violation
from vsync.check.profiles import Terms
from vsync.check.properties import GUARANTEES, Checker, Violation
from vsync.check.regular import RegularChecker
from vsync.check.results import (
    CheckResult,
    Counts,
    Finding,
    Status,
    implied,
    in_order,
    lacking,
    selected,
    unbroken,
)
from vsync.compat import keep_old_names
from vsync.traces.format import (
    DEFAULT_GROUP,
    KINDS,
    Event,
    Moved,
    ServiceEvent,
    Stepped,
    TraceReader,
    open_trace,
)
from vsync.traces.groups import Groups, Placed, named_groups
from vsync.traces.merge import Merger, merge
from vsync.traces.saved import rereadable

HUGE_BYTES = 1 << 30
WAITING_MAX: Final = 100_000
"""If more events of a huge trace wait for their multicasts, a ledger takes less memory."""
BATCH_EVENTS: Final = 256
"""How many events are read at once, before they are judged."""


class GuaranteeViolated(AssertionError):
    """An event broke a guarantee, and the judge was asked to raise."""

    def __init__(self, violations: list[Violation]) -> None:
        super().__init__("; ".join(f"{broken.guarantee}: {broken.sentence}" for broken in violations))
        self.violations = violations


def check_file(
    path: Path | str,
    guarantees: Iterable[str] | None = None,
    *,
    profile: str | None = None,
    without: Iterable[str] = (),
) -> CheckResult:
    """Judges the trace in file `path` ("-" is standard input) and returns the verdict.

    `guarantees` limits it to those names; `profile` takes the place of the header's; `without` leaves guarantees out.
    Raises InputError if the trace cannot be used.
    """
    from vsync.check.examination import Examination

    terms = Terms(guarantees=None if guarantees is None else tuple(guarantees), profile=profile, without=tuple(without))
    with rereadable(path) as file:
        return streamed(file, terms) or Examination(file, terms).check_result


def streamed(path: Path, terms: Terms) -> CheckResult | None:
    """The verdict on a huge trace of whole logs that is regular, for which little memory is enough; else None."""
    if os.path.isfile(path) and path.stat().st_size >= HUGE_BYTES and terms == Terms(guarantees=terms.guarantees):
        with contextlib.suppress(Irregular):
            return judge_regular_file(path, terms.guarantees, waiting_max=WAITING_MAX)
    return None


def check_without(events: Sequence[ServiceEvent], excluded: Mapping[str, str]) -> CheckResult:
    """Judges events by all guarantees but the excluded ones, which come with the reasons."""
    asked = [name for name in GUARANTEES if name not in excluded]
    try:
        judge = RegularChecker(asked)
        for event in merge(events, judge.multicast):
            judge.observe(event)
        check_result = judge.result()
    except Irregular:
        check_result = check_events(events, asked)
    findings = (
        attrs.evolve(f, reason=excluded[f.guarantee]) if f.guarantee in excluded else f for f in check_result.findings
    )
    return attrs.evolve(check_result, findings=tuple(findings))


def judge_regular_file(
    path: Path | str, guarantees: Iterable[str] | None = None, *, waiting_max: float = math.inf
) -> CheckResult:
    """Judges the trace in file `path` as long as it is regular, and keeps only what it needs.

    Raises Irregular if the trace is not regular, and InputError if it cannot be used.
    """
    with open_trace(path) as reader:
        judge = RegularChecker(guarantees, reader.header.guarantees, reader.header.promises)
        must(not (reader.header.profile or reader.header.without or reader.header.incomplete), "it needs a reading")
        merger, stream = Merger(judge.multicast), iter(reader)
        while batch := list(islice(stream, BATCH_EVENTS)):
            for event in merger.take(batch):
                judge.observe(event)
            must(merger.waiting <= waiting_max, "the logs are in order of time")
        for event in merger.finish():
            judge.observe(event)
        return _with_facts(judge.result(), reader)


def judge_irregular_file(path: Path | str, guarantees: Iterable[str] | None = None) -> CheckResult:
    """Judges the trace in file `path`, and keeps all of it in memory.

    Raises InputError if it cannot be used.
    """
    with open_trace(path) as reader:
        events = list(merge(reader))
        judge = TraceChecker(
            guarantees, reader.header.guarantees, promised=reader.header.promises, groups=named_groups(events)
        )
        for event in events:
            judge.observe(event)
        return _with_facts(judge.result(), reader)


def _with_facts(check_result: CheckResult, reader: TraceReader) -> CheckResult:
    return attrs.evolve(
        check_result,
        source=reader.header.source,
        run=reader.header.run,
        truncated=reader.truncated,
        unknown=dict(reader.unknown),
    )


def check_events(events: Iterable[Event], guarantees: Iterable[str] | None = None) -> CheckResult:
    """Judges events, in any order that a trace may have, and returns the verdict."""
    merged = list(merge(events))
    judge = TraceChecker(guarantees=guarantees, groups=named_groups(merged))
    for event in merged:
        judge.observe(event)
    return judge.result()


class TraceChecker:
    """Judges events as they come, in causal order.

    `guarantees` limits the judge to those names, `claimed` to those that the trace's header claims; `promised` are
    those that it promises beyond the usual ones. With `raising`, an event that breaks a guarantee raises
    GuaranteeViolated. `groups` are the groups of the trace, if it is known to its end; otherwise, a name in a list of
    destinations is that of a group from the first event on that names the group.
    """

    def __init__(
        self,
        guarantees: Iterable[str] | None = None,
        claimed: Iterable[str] | None = None,
        raising: bool = False,
        groups: Iterable[str] = (),
        promised: Iterable[str] | None = None,
    ) -> None:
        self._excluded = selected(guarantees, claimed, promised)
        self._raising = raising
        self._places = Groups(groups)
        self._whole = _ScopeJudge(DEFAULT_GROUP, self._excluded)
        self._groups: dict[str, _ScopeJudge] = {}
        self._kinds: Counter[str] = Counter()
        self._processes: set[str] = set()
        self._own = [name for name, checker in GUARANTEES.items() if checker.own and name not in self._excluded]
        self._events: list[ServiceEvent] = []
        """All events, if there are guarantees of the user's own."""

    def observe(self, event: Event) -> list[Violation]:
        """Judges one event and returns the guarantees that are broken for the first time by it.

        With `raising`, it raises GuaranteeViolated instead.
        """
        if isinstance(event, (Stepped, Moved)):
            return []
        self._kinds[event.kind] += 1
        self._processes.add(event.process)
        if self._own:
            self._events.append(event)
        placed = self._places.place(event)
        happening, violations = self._whole.observe(placed)
        for group in placed.groups:
            violations += self._group(group).observe(placed, happening)[1]
        if violations and self._raising:
            raise GuaranteeViolated(violations)
        return violations

    def result(self) -> CheckResult:
        """Returns the verdict on the events observed so far."""
        groups = list(self._groups.values()) or [_ScopeJudge(DEFAULT_GROUP, self._excluded, self._whole)]
        findings = [finding for scope in (self._whole, *groups) for finding in scope.findings(self._excluded)]
        findings = list(in_order(findings))
        following = implied({(f.group, f.guarantee): f.violation for f in findings if f.violation is not None})
        for index, finding in enumerate(findings):
            weaker = following.get((finding.group, finding.guarantee))
            if weaker is not None:
                reason = f"follows from {weaker}"
                findings[index] = attrs.evolve(finding, status=Status.FOLLOWS, reason=reason)
        return CheckResult(findings=(*findings, *map(self._finding_of_own, self._own)), counts=self._counts())

    def _finding_of_own(self, name: str) -> Finding:
        violation = own_violation(name, self._events)
        if violation is None:
            return unbroken(name, kinds=self._kinds, cases=len(self._events), excluded=self._excluded)
        return Finding(guarantee=name, status=Status.VIOLATED, cases=len(self._events), violation=violation)

    def _group(self, name: str) -> "_ScopeJudge":
        group = self._groups.get(name)
        if group is None:
            group = self._groups[name] = _ScopeJudge(name, self._excluded, self._whole)
        return group

    def _counts(self) -> Counts:
        return Counts(
            events=self._kinds.total(),
            processes=len(self._processes),
            groups=len(self._groups),
            views=sum(len(group.views) for group in self._groups.values()),
            multicasts=self._kinds["multicast"],
            deliveries=self._kinds["deliver"],
            crashes=self._kinds["crash"],
        )


class _ScopeJudge:
    """The histories of one group, or of all groups together, and the guarantees not broken there yet."""

    def __init__(self, name: str, excluded: Iterable[str], whole: "_ScopeJudge | None" = None) -> None:
        self.name = name
        self.histories: Histories = Histories(whole.histories if whole else None)
        self.kinds: Counter[str] = Counter()
        self.views: set[int] = set()
        skipped = set(excluded)
        self._guarantees = [
            name for name, checker in GUARANTEES.items() if checker.across_groups == (whole is None) and not checker.own
        ]
        self._checkers: dict[str, Checker] = {
            name: GUARANTEES[name]() for name in self._guarantees if name not in skipped
        }
        self._standing: dict[str, list[tuple[str, Checker]]] = {}
        """The checkers of unbroken guarantees, by the kinds of events that they need to see."""
        self._sort(self._checkers)
        self._violations: dict[str, Violation] = {}

    def observe(self, placed: Placed, in_whole: Happening | None = None) -> tuple[Happening | None, list[Violation]]:
        event = placed.event
        self.kinds[event.kind] += 1
        now = self.histories.record(event, placed.primitive, in_whole)
        if now is None:
            return None, []
        if event.kind == "install":
            self.views.add(now.view.id)
        broken: list[Violation] = []
        for name, checker in self._standing.get("belated" if now.belated else event.kind, ()):
            violation = checker.check(now, self.histories)
            if violation is not None:
                violation = attrs.evolve(violation, group=self.name)
                self._violations[name] = violation
                broken.append(violation)
        if broken:
            self._sort({name: c for name, c in self._checkers.items() if name not in self._violations})
        return now, broken

    def _sort(self, standing: Mapping[str, Checker]) -> None:
        self._standing = {}
        for kind in (*KINDS, "belated"):
            concerned = {kind, "multicast"} if kind == "belated" else {kind}
            self._standing[kind] = [(n, c) for n, c in standing.items() if not concerned.isdisjoint(c.concerns)]

    def findings(self, excluded: dict[str, str]) -> list[Finding]:
        return [self._finding(name, excluded) for name in self._guarantees]

    def _finding(self, name: str, excluded: dict[str, str]) -> Finding:
        cases = self._checkers[name].cases if name in self._checkers else 0
        violation = self._violations.get(name)
        if violation is None or lacking(name, self.kinds):
            return unbroken(name, kinds=self.kinds, cases=cases, excluded=excluded, group=self.name)
        finding = Finding(guarantee=name, group=self.name, status=Status.VIOLATED, cases=cases, violation=violation)
        other = self._checkers[name].explained_by(self.histories)
        if not other:
            return finding
        if other in excluded:
            return attrs.evolve(finding, status=Status.HELD, reason=f"only {other} is broken, which is not judged")
        return attrs.evolve(finding, status=Status.FOLLOWS, reason=f"follows from {other}")


keep_old_names(__name__)
