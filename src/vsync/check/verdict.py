"""Derives the overall verdict on a trace, for the exit code and headline of `vsync check`, and for `CheckResult.holds`.

A trace holds if nothing is violated, nothing is undecided, and at least one guarantee was exercised.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from vsync.check.cut_logs import BEGINS_LATE, ENDS_EARLY
from vsync.check.guarantees.properties import Violation
from vsync.check.statuses import BECAUSE_OF_GAP, NO_NUMBERS, NOT_REQUESTED, PRIMARY, SAME_NAMES, TOO_LONG, Status
from vsync.check.unused import GAPS, undecided_because, unexcused
from vsync.traces.format import Delivered, Installed, Multicasted

if TYPE_CHECKING:
    from vsync.check.results import CheckResult

HOLDS: Final = 0
VIOLATED: Final = 1
NOT_CHECKED: Final = 2
VIOLATIONS_MAX: Final = 3
"""The maximum number of violations that are named in a verdict, or explained below it."""
_AGAINST_SPLIT_BRAIN: Final = ("PrimaryComponentMembership", "AgreementOnSuccessors")


class TraceVerdict(NamedTuple):
    """A verdict as an exit code, and in words."""

    code: int
    words: str


class TlcOpinion(NamedTuple):
    """The outcome of the additional check by TLC, which `vsync check --spec` runs.

    Attributes:
        has_failed: Whether TLC could not check the trace.
        rejection: The protocol step that TLC rejects, if any.
        disagreement: How TLC's result differs from that of the trace checker, if it does.
        steps: How many protocol steps TLC has checked.
    """

    has_failed: bool = False
    rejection: str = ""
    disagreement: str = ""
    steps: int = 0

    @property
    def failure(self) -> str:
        """The phrase for the verdict if TLC could not check the whole trace."""
        return "only partly checked by TLC" if self.steps else "not checked by TLC"


WITHOUT_TLC: Final = TlcOpinion()


def verdict_of(result: CheckResult, tlc: TlcOpinion = WITHOUT_TLC) -> TraceVerdict:
    """Returns the overall verdict on a trace: the exit code of `vsync check`, and its headline.

    A violation takes precedence over every reason for which the trace is undecided or not checked.
    """
    remark = ""
    if tlc.has_failed:
        remark = f"; {tlc.failure}"
    elif tlc.disagreement:
        remark = f"; {tlc.disagreement}"
    if violations := result.violations:
        names = [*dict.fromkeys(violation.guarantee for violation in violations)]
        more = f" and {len(names) - VIOLATIONS_MAX} more" if len(names) > VIOLATIONS_MAX else ""
        return TraceVerdict(VIOLATED, f"violated: {', '.join(names[:VIOLATIONS_MAX])}{more}{remark}")
    if (tlc.rejection or tlc.disagreement) and not tlc.has_failed:
        return TraceVerdict(VIOLATED, f"violated: {tlc.rejection or tlc.disagreement}")
    if result.failure:
        return TraceVerdict(VIOLATED, f"violated: {result.failure}{remark}")
    if conflicts := result.conflicts:
        return TraceVerdict(NOT_CHECKED, f"undecided: {_describe_conflicts(conflicts)}{remark}")
    if unmet := unmet_requirements(result):
        reasons = "; ".join(f"{name} is required, but {why}" for name, why in unmet.items())
        return TraceVerdict(NOT_CHECKED, f"not checked: {reasons}")
    if kind := missing_event(result):
        return TraceVerdict(NOT_CHECKED, f"not checked: there is no event named {kind}{remark}")
    if not result.with_status(Status.HELD) and not tlc.steps:
        return TraceVerdict(NOT_CHECKED, f"not checked: the trace exercises no guarantee{remark}")
    if unused := unexcused(result.unused, result.allowed):
        return TraceVerdict(NOT_CHECKED, f"undecided: {undecided_because(unused)}{remark}")
    if doubts := [*result.doubts, *_reasons_for_skipped_checks(result)]:
        return TraceVerdict(NOT_CHECKED, f"undecided: {'; '.join(doubts)}{remark}")
    if tlc.has_failed:
        return TraceVerdict(NOT_CHECKED, f"undecided: {_tally(result)}{remark}")
    return TraceVerdict(HOLDS, f"holds: {_tally(result)}")


def _describe_conflicts(conflicts: Sequence[Violation]) -> str:
    """Returns the text that follows "undecided:" in the verdict on a trace with conflicts.

    Normally this lists the affected guarantees. But a log whose beginning is missing breaks many guarantees at once,
    and that list would look like many separate bugs. In that case the text says which logs may be truncated, and which
    options accept truncated logs.
    """
    unless = conflicts[0].unless
    if BEGINS_LATE not in unless:
        return ", ".join(dict.fromkeys(conflict.guarantee for conflict in conflicts))
    options = f"--allow {GAPS} --ends-early" if ENDS_EARLY in unless else f"--allow {GAPS}"
    return f"correct only if {unless}; {options} accepts that"


def unmet_requirements(result: CheckResult) -> dict[str, str]:
    """Returns the guarantees that are required but were not checked, each with the reason."""
    required = [finding for finding in result.findings if finding.guarantee in result.required]
    checked = {finding.guarantee for finding in required if finding.status is not Status.NOT_CHECKED}
    return {finding.guarantee: finding.reason for finding in required if finding.guarantee not in checked}


def missing_event(result: CheckResult) -> str:
    """Returns a kind of event that the trace probably has under a wrong name, or "" if there is none.

    Suppose that a trace has multicasts and skipped events named "recv", but no deliveries. Then the result is
    "deliver".
    """
    if not result.unknown:
        return ""
    counts = result.counts
    kinds = {Installed.kind: counts.views, Multicasted.kind: counts.multicasts, Delivered.kind: counts.deliveries}
    if not counts.multicasts and not counts.deliveries:
        kinds = {Installed.kind: counts.views}  # a log of views alone is valid
    return next((kind for kind, count in kinds.items() if not count and kind not in result.unrecorded), "")


def _reasons_for_skipped_checks(result: CheckResult) -> Iterator[str]:
    """Yields the reasons for which important guarantees could not be checked, each with advice for the user.

    The reasons are views without numbers, too many messages with one name, and a trace too long for an exact check.
    Each leaves the trace undecided.
    """
    reasons = {finding.guarantee: finding.reason for finding in result.findings if finding.reason == NO_NUMBERS}
    names = [name for name in _AGAINST_SPLIT_BRAIN if name in reasons]
    if names and result.profile == PRIMARY:
        without = " ".join(f"--without {name}" for name in names)
        yield f"{NO_NUMBERS}, so a split brain would not show: log their numbers, or pass {without}"
    for reason in dict.fromkeys(finding.reason for finding in result.findings):
        if reason == SAME_NAMES:
            yield f"{reason}: give each message a name of its own"
        elif reason.startswith(TOO_LONG):
            yield f"{reason}: check a shorter part of it"


def _tally(result: CheckResult) -> str:
    """Returns a phrase such as "12 guarantees held; 3 more do not apply" for the headline of a report."""
    held = len(result.with_status(Status.HELD))
    requested = {finding.guarantee for finding in result.findings if finding.reason != NOT_REQUESTED}
    checked = {finding.guarantee for finding in result.findings if finding.status is not Status.NOT_CHECKED}
    words = "1 guarantee held" if held == 1 else f"{held} guarantees held"
    behind_gaps = {finding.guarantee for finding in result.findings if finding.reason.startswith(BECAUSE_OF_GAP)}
    if unchecked := len(behind_gaps - checked):
        words += f"; {unchecked} not checked because of gaps"
    if unchecked := len(requested - checked - behind_gaps):
        words += f"; {unchecked} more {'does' if unchecked == 1 else 'do'} not apply"
    return words
