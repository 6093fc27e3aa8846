"""The result of checking a trace: which guarantees held, which were violated, and which were not checked, and why.

*Not checked is not the same as held.* A guarantee is not checked if the trace lacks the events that it needs (without
multicasts, nothing can be said about Delivery Integrity), if the header does not claim it, if the caller did not
request it, or if it was never exercised (a single process cannot break Virtual Synchrony). A gap in a log may
keep it from being checked, too (`vsync.check.gap_notes`).

*The first violation counts.* A guarantee is checked up to the first event that breaks it.

*Consequences are set apart.* One event often breaks several guarantees. If a weaker one cannot fail without stronger
ones, it is reported as violated, and these as following from it. The table `FOLLOWS` in
`vsync.check.guarantees.properties` says which follow from which. The others are each reported as violated.

*One wrong order is reported once.* Weak Total Order counts all deliveries during a view, to whichever group. So one
swapped pair breaks it in each group that has both processes. In all but one, it is set apart as a consequence.

*A conflict at the end is never "holds".* If nothing is violated, but the logs are legal only if a process that looks
alive has failed (`vsync.check.survivors`), that is a violation in complete logs. Otherwise the guarantee is undecided.
A skipped message is a violation in any logs: its process violates one guarantee by delivering it, and another by not.

Spec: VSProperties, Survivors.
"""

import sys
from collections import defaultdict
from collections.abc import Collection, Container, Iterable, Mapping, Sequence
from typing import Any, Final

import attrs

from vsync.check.guarantees.properties import FOLLOWS, GUARANTEES, Violation
from vsync.check.statuses import MISSING_EVENTS, NOT_EXERCISED, NOT_REQUESTED, SAME_DELIVERIES, Status
from vsync.check.verdict import HOLDS, verdict_of
from vsync.check.wording import VIEW_UNKNOWN
from vsync.errors import InputError
from vsync.traces.format import DEFAULT_GROUP

FirstEvents = Mapping[tuple[str, str], int]
"""The line of the first event that breaks each violated guarantee, by group and name."""


SKIPPED: Final = "a delivery is missing from the log of "
"""The start of `Violation.unless` if a process has skipped a message in its last view.

No later event can repair that.
"""
_FOLLOWS_AT_END: Final = {
    "ABCASTOrder": ("WeakTotalOrder",),
    "StrongTotalOrder": ("WeakTotalOrder", "ABCASTOrder"),
    "Atomicity": ("VirtualSynchrony",),
    "ReliableCausal": ("ReliableFIFO",),
    "Causal": ("ReliableFIFO", "ReliableCausal"),
    "CausalAcrossPrimitives": ("ReliableFIFO", "ReliableCausal", "Causal"),
}
"""For each guarantee, the other guarantees that may explain its conflict at the end of the logs.

Suppose that ABCASTOrder and WeakTotalOrder both have a conflict, and the two conflicts share an event. The conflict of
ABCASTOrder is then reported as following from the other.
"""
_PRESUPPOSED_AT_END: Final = {"ReliableFIFO": "FIFO", "ReliableCausal": "Causal"}
"""For each guarantee that forbids skipping a message, the order guarantee that makes a skipped message final.

A system that does not promise this order may still deliver the skipped message later.
"""


@attrs.frozen(kw_only=True)
class Ending:
    """What is known about the logs apart from their events, for deciding whether their final state is legal.

    Attributes:
        complete: Whether the logs record every crash and leave.
        crashed: The processes whose crashes come after a gap. It is unknown in which view such a process crashed.
        unpromised: The guarantees that the system does not promise, whether or not the caller asks for them.
        recorded: The kinds of events that the system logs, even if none of a kind occurs in this trace.
        lacking_views: The processes whose logs may lack view changes. It is empty unless a gap may hide a whole view.
    """

    complete: bool = False
    crashed: frozenset[str] = frozenset()
    unpromised: frozenset[str] = frozenset()
    recorded: frozenset[str] = frozenset()
    lacking_views: frozenset[str] = frozenset()

    @property
    def lossy(self) -> bool:
        """Whether a member may never get a message that others in its view deliver."""
        return "VirtualSynchrony" in self.unpromised

    def recorded_in(self, group: str) -> frozenset[str]:
        """Returns the kinds of events that the system is known to log in `group`.

        The result is empty for an artificial group that holds the messages whose views a gap hides. Such a group lacks
        views on purpose.
        """
        return frozenset() if group.endswith(VIEW_UNKNOWN) else self.recorded

    def concerns(self, guarantee: str) -> bool:
        """Returns whether to report an apparent violation of `guarantee` at the end of the logs.

        The result is false only for ReliableFIFO and ReliableCausal, if the system does not promise FIFO or causal
        order respectively. Such a system may still deliver a message that it has skipped.
        """
        return _PRESUPPOSED_AT_END.get(guarantee) not in self.unpromised


@attrs.frozen(kw_only=True)
class Finding:
    """The outcome of checking one guarantee in one group.

    A guarantee that does not depend on views has a single finding for all groups together.

    Attributes:
        guarantee: The name of the guarantee.
        status: The outcome.
        group: The group; empty for the default group and for all groups together.
        cases: How often the trace could have violated the guarantee, up to the first violation. For a long trace, this
            is a lower bound.
        violation: The violation, if there is one.
        reason: Why the guarantee was not checked, or from which other violation this one follows.
        times: How often the guarantee was violated. Only `check_file` counts this.
        conflict: An apparent violation that missing events could explain, if there is one. The guarantee is then
            undecided, and counts as not checked. But if the logs are complete, or a process has skipped a message, the
            conflict is also the `violation`.
    """

    guarantee: str
    status: Status
    group: str = DEFAULT_GROUP
    cases: int = 0
    violation: Violation | None = None
    reason: str = ""
    times: int = 0
    conflict: Violation | None = None


@attrs.frozen(kw_only=True)
class Counts:
    """How many events, processes, groups, views, multicasts, deliveries and crashes a trace has."""

    events: int = 0
    processes: int = 0
    groups: int = 0
    views: int = 0
    multicasts: int = 0
    deliveries: int = 0
    crashes: int = 0


@attrs.frozen(kw_only=True)
class CheckResult:
    """The result of checking one trace.

    Attributes:
        findings: The outcome for each guarantee in each group.
        counts: The size of the trace.
        source: The system that wrote the trace, from its header.
        run: The name of the run, from its header.
        truncated: Whether a log is cut off in its last line, which was ignored, or in its compressed data.
        unknown: How many events of each unknown name were skipped.
        profile: The profile against which the trace was checked.
        notes: Sentences about what could not be checked because of gaps in the logs, and what was ignored.
        origins: The original file, line and time of each line that a violation names.
        unused: A phrase for each cause of unused input: `cut-off`, `gaps`, `missing-logs` or `unknown-events`. With
            any that is not `allowed`, a trace without a violation is undecided.
        allowed: The causes of unused input that the caller accepts.
        required: The guarantees that must have been checked for the trace to hold.
        ends_early: The names of the files that may lack their last events.
        unrecorded: If unknown events are allowed: the kinds of events that the trace lacks, and that none of the
            unknown ones is suspected to stand for.
        doubts: Further reasons for which a trace without a violation is undecided, each with what to do about it.
        failure: How the run has failed according to its header, as that of a counterexample or of a failed application
            says. Then the trace is violated even if its events keep all guarantees.
    """

    findings: tuple[Finding, ...]
    counts: Counts
    source: str = ""
    run: str | None = None
    truncated: bool = False
    unknown: Mapping[str, int] = attrs.field(factory=dict)
    profile: str = "primary"
    notes: tuple[str, ...] = ()
    origins: Mapping[int, str] = attrs.field(factory=dict)
    unused: Mapping[str, str] = attrs.field(factory=dict)
    allowed: tuple[str, ...] = ()
    required: tuple[str, ...] = ()
    ends_early: tuple[str, ...] = ()
    unrecorded: tuple[str, ...] = ()
    doubts: tuple[str, ...] = ()
    failure: str = ""

    @property
    def accepted(self) -> bool:
        """Whether no guarantee is violated. One may still be undecided: see `holds`."""
        return not self.violations

    @property
    def holds(self) -> bool:
        """Whether `vsync check` would exit with 0: nothing is violated or undecided, and something was checked."""
        return verdict_of(self).code == HOLDS

    @property
    def verdict(self) -> str:
        """The verdict in the words of `vsync check`, such as `"violated: FIFO"`. It says why a trace does not hold."""
        return verdict_of(self).words

    @property
    def conflicts(self) -> tuple[Violation, ...]:
        """The apparent violations that missing events would explain, in the order of the file.

        The `unless` of each says what the logs would have to lack: a crash, a leave, lines in a gap, or their start or
        end. Conflicts that only follow from another conflict are left out.

        If the logs are complete, the conflicts are also among the `violations`. A skipped message is always a
        violation.
        """
        found = [f.conflict for f in self.findings if f.conflict and not f.reason.startswith(SAME_DELIVERIES)]
        return tuple(sorted((each for each in found if not _weaker_conflict(each, found)), key=lambda v: v.line))

    @property
    def in_conflict(self) -> frozenset[tuple[str, str]]:
        """The group and name of each guarantee that is violated unless events are missing.

        Unlike `conflicts`, this includes the conflicts that only follow from another one.
        """
        return frozenset((f.group, f.guarantee) for f in self.findings if f.conflict)

    @property
    def violations(self) -> tuple[Violation, ...]:
        """The violations in the order of the file, without those that follow from others."""
        found = (f.violation for f in self.findings if f.status is Status.VIOLATED and f.violation is not None)
        return tuple(sorted(found, key=lambda violation: violation.line))

    @property
    def first_events(self) -> FirstEvents:
        """The line of the event that first violates each guarantee, by group and name of the guarantee.

        Violations that follow from another one are included. Conflicts at the end of the logs are not, since no single
        event causes them.
        """
        return {(f.group, f.guarantee): v.line for f in self.findings if (v := f.violation) and not v.unless}

    def with_status(self, status: Status) -> tuple[str, ...]:
        """Returns the names of the guarantees that have the given `status` in at least one group."""
        found = {finding.guarantee for finding in self.findings if finding.status is status}
        return tuple(name for name in GUARANTEES if name in found)

    def _repr_html_(self) -> str:
        """Returns the result as a table for a notebook, violations first."""
        import html

        rows = (
            (f.guarantee, f.group, f.status.label, f.reason or (f.violation.sentence if f.violation else ""))
            for f in sorted(
                self.findings, key=lambda f: (f.status is not Status.VIOLATED, f.status is Status.NOT_CHECKED)
            )
        )
        cells = ("".join(f'<td style="text-align: left">{html.escape(cell)}</td>' for cell in row) for row in rows)
        headline = html.escape(self.verdict)
        return f"<p><b>{headline}</b></p><table>{''.join(f'<tr>{row}</tr>' for row in cells)}</table>"

    def as_json(self) -> dict[str, Any]:
        """Returns the result as a JSON object, as `vsync check --json` prints it."""
        fields: dict[str, Any] = attrs.asdict(self)
        for finding in fields["findings"]:
            finding["status"] = finding["status"].value
        return {"accepted": self.accepted, "holds": self.holds, **fields, "unknown": dict(self.unknown)}


def selected(
    asked: Iterable[str] | None, claimed: Iterable[str] | None, promised: Iterable[str] | None = None
) -> dict[str, str]:
    """Returns the guarantees that are *not* to be checked, each with the reason.

    `asked` are the only guarantees that the caller wants, and `claimed` are the only ones that the header claims. Each
    is None if there is no such limit. `promised` are the optional guarantees that the header promises.

    The caller may also request a custom guarantee, `module:function`, which the header need not claim. Its module is
    imported, so `asked` must come from the user, and never from a file.

    Raises InputError if a requested guarantee is unknown. An unknown name in the header is accepted, because it may
    belong to a later version; the report names it.
    """
    excluded: dict[str, str] = {}
    promised = tuple(promised or ())
    asked = None if asked is None else tuple(asked)
    for name in asked or ():
        if ":" in name:  # each time, because the function may have been defined again
            from vsync.check.guarantees.custom import register

            register(name)
    excluded |= {
        name: NOT_REQUESTED for name, guarantee in GUARANTEES.items() if guarantee.own and name not in (asked or ())
    }
    claims = None if claimed is None else {*claimed, *promised}
    named = {*promised, *(claims or ()), *(asked or ())}
    excluded |= {
        name: "the header does not promise it"
        for name, guarantee in GUARANTEES.items()
        if guarantee.if_promised and name not in named
    }
    if claims is not None:
        unclaimed = [name for name, guarantee in GUARANTEES.items() if name not in claims and not guarantee.own]
        excluded |= dict.fromkeys(unclaimed, "the header does not claim it")
    if asked is not None:
        wanted = set(asked)
        refuse_unknown(wanted)
        excluded |= {name: NOT_REQUESTED for name in GUARANTEES if name not in wanted}
    return excluded


def refuse_unknown(names: Iterable[str]) -> None:
    """Raises InputError unless each name is that of a guarantee, or has the form `module:function`.

    Unlike `selected`, it imports nothing, so the names may come from a file.
    """
    unknown = sorted({name for name in names if name not in GUARANTEES and ":" not in name})
    if unknown:
        raise InputError(
            f"unknown guarantee {', '.join(unknown)}: choose from {', '.join(GUARANTEES)}, or name a function of "
            "your own, as in my_module:function"
        )


def lacking(name: str, kinds: Container[str]) -> str:
    """Returns a reason that names the kinds of events which the guarantee `name` needs, but `kinds` lacks.

    The result is "" if nothing is lacking.
    """
    needs = GUARANTEES[name].needs
    for kind in needs:
        if kind not in kinds:
            return f"{MISSING_EVENTS}{', '.join([kind for kind in needs if kind not in kinds])}"
    return ""


def unbroken(
    name: str, *, kinds: Container[str], cases: int, excluded: Mapping[str, str], group: str = DEFAULT_GROUP
) -> Finding:
    """Returns the finding for a guarantee that was not violated: either it held, or it was not checked.

    It was not checked if `excluded` has a reason for it, or if it needs a kind of event that is not in `kinds`. It was
    also not checked if `cases` is 0, which means that nothing in the trace could have violated it.
    """
    reason = excluded.get(name) or lacking(name, kinds)
    if not reason and cases == 0:
        reason = f"{NOT_EXERCISED}: {GUARANTEES[name].unexercised}"
    if reason:
        return Finding(guarantee=name, group=group, status=Status.NOT_CHECKED, reason=sys.intern(reason))
    return Finding(guarantee=name, group=group, status=Status.HELD, cases=cases)


def with_conflicts(findings: Iterable[Finding], conflicts: Sequence[Violation], *, complete: bool) -> list[Finding]:
    """Returns `findings` with each of the `conflicts` added to the finding for its guarantee.

    A conflict is an apparent violation that missing events could explain, so its guarantee becomes undecided. But it
    counts as a violation if the logs are `complete`, or if a process has skipped a message.
    """
    by_key = {(each.group, each.guarantee): each for each in conflicts}

    def decided(finding: Finding) -> Finding:
        conflict = by_key.get((finding.group, finding.guarantee))
        if conflict is None:
            return finding
        if not complete and not conflict.unless.startswith(SKIPPED):
            reason = f"undecided: it is violated unless {conflict.unless}: {conflict.sentence}"
            return attrs.evolve(finding, status=Status.NOT_CHECKED, reason=reason, conflict=conflict)
        weaker = _weaker_conflict(conflict, conflicts)
        status, reason = (Status.FOLLOWS, f"follows from {weaker}") if weaker else (Status.VIOLATED, "")
        return attrs.evolve(finding, status=status, reason=reason, violation=conflict, conflict=conflict)

    return [*map(decided, findings)]


def reported_once(findings: Sequence[Finding], deliveries: Mapping[int, Collection[str]]) -> list[Finding]:
    """Returns `findings` with each wrong delivery order reported as a violation in only one group.

    One swapped pair of messages violates WeakTotalOrder in every group that has both processes. A group of one of the
    messages is preferred for the report, and the other findings refer to that group. `deliveries` has the groups of
    each delivery, by its line.
    """
    alike: defaultdict[frozenset[int], list[int]] = defaultdict(list)  # indexes into `findings`, by delivery lines
    for place, finding in enumerate(findings):
        found = finding.violation or finding.conflict
        if found and finding.guarantee == "WeakTotalOrder" and finding.status is not Status.FOLLOWS:
            alike[frozenset(line for line in found.lines if line in deliveries)].append(place)
    result = [*findings]
    for lines, places in alike.items():
        own = {group for line in lines for group in deliveries[line]}
        first, *others = sorted(places, key=lambda place: findings[place].group not in own)
        group = findings[first].group
        reason = SAME_DELIVERIES + ("the default group" if group == DEFAULT_GROUP else f"group {group}")
        for place in others:
            status = Status.FOLLOWS if findings[place].violation else findings[place].status
            result[place] = attrs.evolve(findings[place], status=status, reason=reason)
    return result


def only_unless(result: CheckResult, unless: str) -> CheckResult:
    """Returns `result` with each violation downgraded to an undecided finding.

    `unless` is the condition under which the trace would be correct, such as "the log of a is cut at the start".
    """

    def undecided(finding: Finding) -> Finding:
        if finding.violation is None or finding.status is Status.HELD:
            return finding
        conflict = attrs.evolve(finding.violation, unless=unless)
        (decided,) = with_conflicts([attrs.evolve(finding, violation=None)], [conflict], complete=False)
        return decided if finding.status is Status.VIOLATED else attrs.evolve(decided, conflict=None)

    return attrs.evolve(result, findings=tuple(map(undecided, result.findings)))


def beside_violations(findings: Iterable[Finding], conflicts: Sequence[Violation]) -> list[Finding]:
    """Returns `findings` with each guarantee that has one of the `conflicts` changed from "held" to "not checked".

    A conflict is an apparent violation that missing events could explain. This function is for a trace that also has a
    real violation. That often causes further conflicts, so they are not reported. But such a guarantee would not hold
    if it were checked alone, and the choice of guarantees must not change whether it holds.
    """
    in_conflict = {(each.group, each.guarantee) for each in conflicts}
    return [in_doubt(each) if (each.group, each.guarantee) in in_conflict else each for each in findings]


def in_doubt(finding: Finding) -> Finding:
    """Returns `finding` with the status "held" changed to "not checked". Any other finding is returned unchanged.

    This is for a guarantee that seems broken, but perhaps only because another guarantee is violated.
    """
    if finding.status is not Status.HELD:
        return finding
    reason = "it may be broken only because another guarantee is violated: check it alone to see how"
    return attrs.evolve(finding, status=Status.NOT_CHECKED, reason=reason)


def _weaker_conflict(conflict: Violation, others: Iterable[Violation]) -> str:
    """Returns the name of a weaker guarantee whose conflict among `others` implies `conflict`, or "" if there is
    none.
    """
    if conflict.guarantee not in _FOLLOWS_AT_END:
        return ""
    weaker = (each for each in others if each.guarantee in _FOLLOWS_AT_END[conflict.guarantee])
    return next((each.guarantee for each in weaker if not {*each.lines}.isdisjoint(conflict.lines)), "")


def in_order(findings: Sequence[Finding]) -> tuple[Finding, ...]:
    """Returns `findings` in the order in which a report shows them.

    They are sorted by guarantee if there is only one group. With several groups, they keep their given order, group by
    group.
    """
    places = {name: place for place, name in enumerate(GUARANTEES)}
    if len({finding.group for finding in findings if not GUARANTEES[finding.guarantee].across_groups}) > 1:
        return tuple(findings)
    return tuple(sorted(findings, key=lambda finding: places[finding.guarantee]))


def implied(violations: Mapping[tuple[str, str], Violation]) -> dict[tuple[str, str], str]:
    """Finds the violations that are only consequences of the violation of a weaker guarantee.

    The result maps the group and name of each such violation to the name of the weaker guarantee.

    A violation is a consequence if `FOLLOWS` relates the two guarantees, and its events include the event that breaks
    the weaker one. Both must be in the same group, unless one of the guarantees concerns all groups.
    """
    # By guarantee and line: the groups in which the event on that line is the first to break it.
    breaking: defaultdict[str, defaultdict[int, set[str]]] = defaultdict(lambda: defaultdict(set))
    for (group, name), violation in violations.items():
        breaking[name][violation.line].add(group)
    following: dict[tuple[str, str], str] = {}
    for weaker, stronger in FOLLOWS.items():
        if weaker not in breaking:
            continue
        for (group, name), violation in violations.items():
            across = GUARANTEES[weaker].across_groups or GUARANTEES[name].across_groups
            where = {each for line in violation.lines for each in breaking[weaker].get(line, ())}
            shares_the_event = bool(where) if across else group in where
            if name in stronger and shares_the_event:
                following.setdefault((group, name), weaker)
    return following


def disagreement(check_result: "CheckResult | TlcCheckResult", other: "CheckResult | TlcCheckResult") -> str | None:
    """Returns a description of how two results for the same trace differ, or None if they agree.

    The results agree if they find the same guarantees violated, each first by the same event. If neither finds a
    violation, they must also find the same conflicts at the end of the logs.
    """
    differences = []
    found = check_result.first_events.keys() | other.first_events.keys()
    for group, name in sorted(found):
        one, two = check_result.first_events.get((group, name)), other.first_events.get((group, name))
        if one != two and not GUARANTEES[name].own:
            differences.append(f"{_in_group(name, group)}: {_broken_at(one)} against {_broken_at(two)}")
    if not found:
        for group, name in sorted(check_result.in_conflict ^ other.in_conflict):
            if (group, name) in check_result.in_conflict:
                differences.append(f"{_in_group(name, group)}: in conflict at the end against held")
            else:
                differences.append(f"{_in_group(name, group)}: held against in conflict at the end")
    return "; ".join(differences) or None


def _in_group(name: str, group: str) -> str:
    return name if group == DEFAULT_GROUP else f"{name} in group {group}"


def _broken_at(line: int | None) -> str:
    return "held" if line is None else f"violated at line {line}"


@attrs.frozen(kw_only=True)
class TlcCheckResult:
    """The result of checking one trace with TLC.

    Attributes:
        first_events: The line at which the formula of each violated guarantee becomes false, by group and name.
        in_conflict: The group and name of each guarantee whose formula for the end of the logs is false.
        complete: Whether the logs are complete. If so, the guarantees in `in_conflict` count as violated.
        warnings: TLC's own warnings about the specification.
    """

    first_events: FirstEvents
    in_conflict: frozenset[tuple[str, str]] = frozenset()
    complete: bool = False
    warnings: tuple[str, ...] = attrs.field(default=(), eq=False, repr=False)

    @property
    def accepted(self) -> bool:
        """Whether no guarantee is violated."""
        has_skipped = any(name in _PRESUPPOSED_AT_END for _, name in self.in_conflict)
        return not self.first_events and not has_skipped and not (self.complete and self.in_conflict)
