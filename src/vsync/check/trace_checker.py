"""The checker: it checks every guarantee, in every group of a trace, event by event.

`TraceChecker` keeps all events, and decides every reported violation. For files, `check_file` puts a prefilter in front
of it (`vsync.check.file_check`).

Guarantees about messages alone are checked for all groups together, because the causes of a message may pass through
other groups. Guarantees about views are checked for each group, as if it had a trace of its own; `vsync.traces.groups`
says which events belong to it. A crash belongs to all groups in which the process has had events.

The result also has the conflicts at the end of the events (`vsync.check.survivors`).

Spec: VSProperties, VSGroups, Survivors. Paper: 2.4.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence

import attrs

from vsync.check.guarantees.after_gap import CRASH_AFTER_GAP, CrashedAfterGap
from vsync.check.guarantees.custom import custom_violation
from vsync.check.guarantees.past import Histories, Observation
from vsync.check.guarantees.properties import GUARANTEES, Checker, Violation
from vsync.check.profiles import NEED_NUMBERS
from vsync.check.results import (
    CheckResult,
    Counts,
    Ending,
    Finding,
    beside_violations,
    implied,
    in_order,
    lacking,
    reported_once,
    selected,
    unbroken,
    with_conflicts,
)
from vsync.check.statuses import Status
from vsync.check.survivors.observed import conflicts_after
from vsync.traces.format import (
    DEFAULT_GROUP,
    KINDS,
    Delivered,
    Event,
    Moved,
    ServiceEvent,
    Stepped,
)
from vsync.traces.groups import Groups, Placed
from vsync.traces.merge import merge
from vsync.traces.view_numbers import with_view_numbers


class GuaranteeViolated(AssertionError):
    """An event violated a guarantee, and the `TraceChecker` was created with `raising=True`.

    Attributes:
        violations: One violation for each guarantee that the event was the first to break.
    """

    def __init__(self, violations: list[Violation]) -> None:
        super().__init__("; ".join(f"{broken.guarantee}: {broken.sentence}" for broken in violations))
        self.violations = violations


def check_without(events: Sequence[ServiceEvent], excluded: Mapping[str, str], ending: Ending) -> CheckResult:
    """Checks `events` against all guarantees except those in `excluded`, and returns the result.

    `excluded` maps each skipped guarantee to the reason that is reported. `ending` says what is known about the end of
    the logs.
    """
    check_result = _having_observed(events, [name for name in GUARANTEES if name not in excluded])._result(ending)
    findings = (
        attrs.evolve(f, reason=excluded[f.guarantee]) if f.guarantee in excluded else f for f in check_result.findings
    )
    return attrs.evolve(check_result, findings=tuple(findings))


def check_events(
    events: Iterable[Event], guarantees: Iterable[str] | None = None, *, complete: bool = False
) -> CheckResult:
    """Checks the events of a trace of the profile `primary` that has no gaps.

    Args:
        events: The events. Those of each process must be in order; the processes may be interleaved in any way.
            Views without numbers are matched as in a file.
        guarantees: The names of the only guarantees to check.
        complete: Whether the events include every crash and leave. Then a conflict at their end is a violation.

    Returns:
        The result.

    Raises:
        InputError: If a guarantee is unknown.
    """
    recorded = [event for event in events if not isinstance(event, Stepped | Moved)]
    if numbered := with_view_numbers(recorded):
        return check_without(numbered, NEED_NUMBERS | selected(guarantees, None), Ending(complete=complete))
    return _having_observed(recorded, guarantees).result(complete=complete)


def custom_finding(name: str, events: Sequence[ServiceEvent]) -> Finding:
    """Checks `events` against the custom guarantee called `name`, and returns the finding.

    The events of all processes must be merged into one sequence. Raises InputError if the user's function fails.
    """
    violation = custom_violation(name, events)
    if violation is None:
        return unbroken(name, kinds=(), cases=len(events), excluded={})
    return Finding(guarantee=name, status=Status.VIOLATED, cases=len(events), violation=violation)


def _having_observed(events: Iterable[Event], guarantees: Iterable[str] | None) -> "TraceChecker":
    merged = list(merge(events))
    checker = checker_for(merged, guarantees)
    for event in merged:
        checker.observe(event)
    return checker


def checker_for(
    events: Sequence[ServiceEvent],
    guarantees: Iterable[str] | None = None,
    promised: Iterable[str] | None = None,
    *,
    claimed: Iterable[str] | None = None,
    recorded: Iterable[str] = (),
) -> "TraceChecker":
    """Returns a new `TraceChecker` that is prepared for `events`, but has not yet observed them.

    The events are used only to learn which names are groups and which are processes. `recorded` are the kinds of events
    that the system logs, even if none of a kind occurs in this trace.
    """
    checker = TraceChecker(guarantees=guarantees, claimed=claimed, promised=promised)
    checker._recorded = frozenset(recorded)
    checker._places = Groups.of_trace(events)
    return checker


class TraceChecker:
    """Checks events one at a time, in any order in which each multicast precedes its deliveries.

    It keeps about a kilobyte for each event. For long traces, and for views without numbers, use `check_file`.

    Args:
        guarantees: The names of the only guarantees to check.
        claimed: The guarantees that the header of the trace claims; the others are not checked.
        raising: Whether `observe` raises `GuaranteeViolated` instead of returning violations.
        groups: The groups of the trace, if they are known in advance. Otherwise, a name in a list of destinations
            counts as a group from the first event that names that group.
        promised: Optional guarantees that the system promises, such as `CausalAcrossPrimitives`.

    Raises:
        InputError: If a name in `guarantees` is unknown.
    """

    def __init__(
        self,
        guarantees: Iterable[str] | None = None,
        claimed: Iterable[str] | None = None,
        raising: bool = False,
        groups: Iterable[str] = (),
        promised: Iterable[str] | None = None,
    ) -> None:
        claimed = None if claimed is None else tuple(claimed)
        promised = tuple(promised or ())
        self._excluded = selected(guarantees, claimed, promised)
        self._unpromised = frozenset(() if claimed is None else GUARANTEES.keys() - {*claimed, *promised})
        self._recorded = frozenset[str]()
        self._raising = raising
        self._places = Groups(groups)
        self._whole = _ScopeChecker(DEFAULT_GROUP, self._excluded)
        self._groups: dict[str, _ScopeChecker] = {}
        self._kinds: Counter[str] = Counter()
        self._processes: set[str] = set()
        self._custom = [name for name, checker in GUARANTEES.items() if checker.own and name not in self._excluded]
        self._observed: list[Placed] = []

    def observe(self, event: Event) -> list[Violation]:
        """Checks the next event.

        Args:
            event: The event. Protocol steps and simulator moves are ignored.

        Returns:
            The violations of the guarantees that this event is the first to break.

        Raises:
            GuaranteeViolated: If there are any, and the checker was created with `raising=True`.
        """
        if isinstance(event, (Stepped, Moved)):
            return []
        self._kinds[event.kind] += 1
        self._processes.add(event.process)
        placed = self._places.place(event)
        if not isinstance(event, CrashedAfterGap):  # `Ending.crashed` has the crashes that follow a gap
            self._observed.append(placed)
        observation, violations = self._whole.observe(placed)
        for group in placed.groups:
            _, in_group = self._group(group).observe(placed, observation)
            violations += in_group
        if violations and self._raising:
            raise GuaranteeViolated(violations)
        return violations

    def result(self, *, complete: bool = False) -> CheckResult:
        """Returns the result for the events observed so far, with the conflicts at their end.

        Args:
            complete: Whether the events include every crash and leave. Then a conflict is a violation.

        Raises:
            InputError: If the function of a custom guarantee fails.
        """
        return self._result(Ending(complete=complete, unpromised=self._unpromised, recorded=self._recorded))

    def _result(self, ending: Ending) -> CheckResult:
        groups = list(self._groups.values()) or [_ScopeChecker(DEFAULT_GROUP, self._excluded, self._whole)]
        for scope in (self._whole, *groups):
            scope.kinds.update(dict.fromkeys(ending.recorded_in(scope.name), 0))  # none of them need have happened
        scopes = (self._whole, *groups)
        findings = list(in_order([each for scope in scopes for each in scope.findings(self._excluded, ending)]))
        following = implied({(f.group, f.guarantee): f.violation for f in findings if f.violation is not None})
        for index, finding in enumerate(findings):
            weaker = following.get((finding.group, finding.guarantee))
            if weaker is not None:
                reason = f"follows from {weaker}"
                findings[index] = attrs.evolve(finding, status=Status.FOLLOWS, reason=reason)
        if any(finding.status in (Status.VIOLATED, Status.FOLLOWS) for finding in findings):
            findings = beside_violations(findings, self._conflicts(ending))
        else:
            findings = with_conflicts(findings, self._conflicts(ending), complete=ending.complete)
        if len(groups) > 1:
            deliveries = {each.event.line: each.groups for each in self._observed if isinstance(each.event, Delivered)}
            findings = reported_once(findings, deliveries)
        custom = (custom_finding(name, [placed.event for placed in self._observed]) for name in self._custom)
        return CheckResult(findings=(*findings, *custom), counts=self._counts())

    def _conflicts(self, ending: Ending) -> list[Violation]:
        def counts(name: str, group: str) -> bool:
            kinds = self._kinds if GUARANTEES[name].across_groups else self._groups[group].kinds
            return name not in self._excluded and ending.concerns(name) and not lacking(name, kinds)

        return [each for each in conflicts_after(self._observed, ending) if counts(each.guarantee, each.group)]

    def _group(self, name: str) -> "_ScopeChecker":
        group = self._groups.get(name)
        if group is None:
            group = self._groups[name] = _ScopeChecker(name, self._excluded, self._whole)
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


class _ScopeChecker:
    """Runs the checkers of the guarantees for one group, or of the guarantees that span all groups.

    The object for a group is given `whole`, which is the object for all groups together.
    """

    def __init__(self, name: str, excluded: Iterable[str], whole: "_ScopeChecker | None" = None) -> None:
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
        self._active: dict[str, list[tuple[str, Checker]]] = {}
        """The checkers of unbroken guarantees, by the kinds of events that they need to see."""
        self._index_by_kind(self._checkers)
        self._violations: dict[str, Violation] = {}

    def observe(
        self, placed: Placed, in_whole: Observation | None = None
    ) -> tuple[Observation | None, list[Violation]]:
        """Records an event, and passes it to the checkers of the guarantees that are not yet violated.

        Returns the event's `Observation` and the new violations. The observation is None if the histories ignore the
        event. For a group, `in_whole` is the observation of the same event across all groups.
        """
        event = placed.event
        self.kinds[event.kind] += 1
        now = self.histories.record(event, placed.primitive, in_whole)
        if now is None:
            return None, []
        now.misdelivered = placed.misdelivered
        if event.kind == "install":
            self.views.add(now.view.id)
        broken: list[Violation] = []
        kind = CRASH_AFTER_GAP if isinstance(event, CrashedAfterGap) else event.kind
        for name, checker in self._active.get("belated" if now.belated else kind, ()):
            violation = checker.check(now, self.histories)
            if violation is not None:
                violation = attrs.evolve(violation, group=self.name)
                self._violations[name] = violation
                broken.append(violation)
        if broken:
            self._index_by_kind({name: c for name, c in self._checkers.items() if name not in self._violations})
        return now, broken

    def _index_by_kind(self, active: Mapping[str, Checker]) -> None:
        self._active = {}
        for kind in (*KINDS, "belated", CRASH_AFTER_GAP):
            concerned = {kind, "multicast"} if kind == "belated" else {kind}
            self._active[kind] = [(n, c) for n, c in active.items() if not concerned.isdisjoint(c.concerns)]

    def findings(self, excluded: dict[str, str], ending: Ending) -> list[Finding]:
        return [self._finding(name, excluded, ending.unpromised) for name in self._guarantees]

    def _finding(self, name: str, excluded: dict[str, str], unpromised: frozenset[str]) -> Finding:
        cases = self._checkers[name].cases if name in self._checkers else 0
        violation = self._violations.get(name)
        if violation is None or lacking(name, self.kinds):
            return unbroken(name, kinds=self.kinds, cases=cases, excluded=excluded, group=self.name)
        finding = Finding(guarantee=name, group=self.name, status=Status.VIOLATED, cases=cases, violation=violation)
        other = self._checkers[name].explained_by(self.histories)
        if not other:
            return finding
        if other not in excluded:
            return attrs.evolve(finding, status=Status.FOLLOWS, reason=f"follows from {other}")
        if other in unpromised:
            return attrs.evolve(finding, status=Status.HELD, reason=f"only {other} is broken, which is not checked")
        return finding  # the system promises the other one, so not asking for it excuses nothing
