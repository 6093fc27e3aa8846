"""Checks files that contain client histories, in vsync's own format or in Jepsen's.

``vsync check``, ``vsync.check.check_file`` and ``check_jepsen`` all get their verdicts from ``report_file``, so they
cannot disagree.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any, Final

import attrs

from vsync.check.guarantees.properties import Violation
from vsync.check.histories.history import FORMAT, History, Operation
from vsync.check.histories.jepsen.checking import UNCHECKED, Request, report_jepsen
from vsync.check.histories.jepsen.workloads import WITH_KEYS, workload_named
from vsync.check.histories.late_start import late_start_notes
from vsync.check.histories.linearizability import BUDGET, NAME, check_linearizable
from vsync.check.histories.models import MODELS
from vsync.check.histories.report import Report, model_named, report_linearizability, require_violation
from vsync.check.histories.verdict import Verdict
from vsync.check.many_files import open_files
from vsync.check.results import CheckResult, Counts, Finding
from vsync.check.statuses import Status
from vsync.check.unused import CUT_OFF, ending_early, undecided_because, unexcused
from vsync.errors import InputError
from vsync.traces.decoding import unreadable
from vsync.traces.ends import EarlyEnd
from vsync.traces.files import opened

SNIFFED_BYTES: Final = 1000
WATCH: Final = "watch"
"""The action name of watch events. Only TLC can check them (``vsync.modelcheck.validation.histories``)."""
_STATUSES: Final = {"holds": Status.HELD, "violated": Status.VIOLATED, "undecided": Status.NOT_CHECKED}


@attrs.frozen(kw_only=True)
class HistoryResult(CheckResult):
    """The result of ``check_file`` for a history. Its one finding is about the property that was checked."""

    words: str

    @property
    def holds(self) -> bool:
        return bool(self.with_status(Status.HELD))

    @property
    def verdict(self) -> str:
        return self.words

    def with_status(self, status: Status) -> tuple[str, ...]:
        return tuple(finding.guarantee for finding in self.findings if finding.status is status)


def check_jepsen(
    path: Path | str,
    model: str | None = None,
    *,
    initial: Any = ...,
    budget: int = BUDGET,
    allow: Iterable[str] = (),
    ends_early: bool = False,
) -> Verdict:
    """Check what Jepsen or Maelstrom has written, as ``vsync check`` does.

    It reads ``history.edn``, ``history.json``, ``history.txt`` or ``jepsen.log``, compressed or not, but not Jepsen's
    binary files. A history takes about 1 kB of memory for each operation, and 8 bytes for each element that a read of a
    set returns.

    Registers start as nil in some tests, and at 0 in others. A history that holds only from 0 is undecided, unless
    ``initial``, a valid verdict in ``results.edn`` or the workload ``lin-kv`` determines the initial value.

    If a history begins in the middle, its first read may return what a missing operation wrote. That is a violation,
    but the report names an initial value from the first results that would explain it. The workloads ``set``,
    ``total-queue`` and ``unordered-queue`` always start empty, so they need the whole history.

    Without reads, it can be unclear whether a value such as ``[0 1]`` is a key with a value, or a plain pair. If the
    history holds only with keys, it is undecided until you name the model ``lin-kv``.

    In these rare cases, the verdict differs from Jepsen's:

    - A negative addition to a ``counter`` is an error there. Here the counter may go down by that amount.
    - A ``set`` whose last read lacks an element that was acknowledged after the read started is invalid there, and
      undecided here.
    - A drain with an unknown outcome makes a ``total-queue`` unknown there. Here it is undecided only if an element is
      missing.

    Args:
        path: A history in EDN or JSON, a log, the folder of a run, or a folder with several runs.
        model: The name of the workload. By default, it is recognized for each history.
        initial: The initial value of each key. None is nil.
        budget: The most steps of the search for each key.
        allow: The causes of unused input to accept: ``cut-off`` or ``unknown-events``.
        ends_early: Whether the histories may lack their last operations, such as the final reads.

    Returns:
        The verdict on the first history that is violated, or else on the first that is undecided, or else the first.
        It is true exactly if the command would exit with 0. Its reason names the file, and says what was checked.

    Raises:
        InputError: The workload is unknown, or there is nothing at the path.
    """
    request = request_for(model, initial, budget, (allow,) if isinstance(allow, str) else allow, ends_early)
    if not Path(path).exists():
        raise InputError(f"there is no history at {path}")
    name, report = _with_worst_verdict(_report_all(str(path), request))
    headline = f"{name}: {report.verdict.reason}" if report.verdict.reason else name
    return attrs.evolve(report.verdict, reason="\n  ".join([headline, *report.notes]))


def check_histories(
    path: str, *, model: str | None, initial: Any, budget: int | None, allow: Iterable[str], ends_early: bool
) -> HistoryResult:
    """Check the client histories in a file or folder, on behalf of ``vsync.check.check_file``.

    If there are several histories, the result describes the one with the worst verdict.
    """
    reports = _report_all(path, request_for(model, initial, budget, allow, ends_early))
    name, report = _with_worst_verdict(reports)
    notes = [*report.operations, *report.notes]
    if len(reports) > 1:
        notes.insert(0, f"Of {len(reports)} histories, this is the result for {name}.")
    return HistoryResult(
        words=str(attrs.evolve(report.verdict, operations=())),
        findings=(_finding(report),),
        counts=Counts(events=len(report.lines), processes=len({each.process for each in report.lines})),
        notes=tuple(notes),
        allowed=tuple(allow),
        ends_early=(name,) if report.ends_early else (),
    )


def request_for(model: str | None, initial: Any, budget: int | None, allow: Iterable[str], ends_early: bool) -> Request:
    """Build a ``Request`` from the options of a check. Raises InputError if the model is unknown.

    ``initial`` is ``...`` if the user has given no initial value, because None is a possible value.
    """
    return Request(
        model=workload_named(model).name if model else None,
        expects_keys=model == WITH_KEYS,
        initial=None if initial is ... else initial,
        has_initial=initial is not ...,
        budget=BUDGET if budget is None else budget,
        allow=tuple(allow),
        ends_early=ends_early,
    )


def without_watches(lines: Mapping[Operation, int]) -> list[Operation]:
    """Return the operations of a history except its watch events, which only TLC can check."""
    return [each for each in lines if each.action != WATCH]


def report_file(name: str, path: Path, request: Request, *, with_spec: bool = False) -> Report:
    """Check one history file, in vsync's own format or in Jepsen's, and return the report.

    If the file cannot be checked, the verdict is undecided and says why. ``name`` is how messages refer to the file.
    ``with_spec`` says that the user has passed ``--spec``, so that TLC checks the history too.
    """
    problems: tuple[type[Exception], ...] = (InputError, *unreadable())
    unchecked = UNCHECKED
    try:
        if _has_vsync_format(path):
            unchecked = NAME
            return _check_vsync_format(name, path, request, with_spec=with_spec)
        if request.model:
            unchecked = workload_named(request.model).property
        if with_spec and unchecked != NAME:
            raise InputError("TLC checks linearizability, which Jepsen's counter does not promise: leave out --spec")
        return report_jepsen(path, request)
    except problems as error:
        reason = getattr(error, "strerror", None) or str(error).removeprefix(f"{path}: ").replace(str(path), name)
        return Report(verdict=Verdict(property=unchecked, status="undecided", reason=reason))


def _has_vsync_format(path: Path) -> bool:
    if path.is_dir():  # a run of Jepsen without a history
        return False
    with opened(path, may_be_cut=True) as file:
        start = file.read(SNIFFED_BYTES)
    if b'"vsync-trace"' in start:
        raise InputError("this is a trace, not a client history: leave out --model")
    return f'"{FORMAT}"'.encode() in start


def _check_vsync_format(name: str, path: Path, request: Request, *, with_spec: bool) -> Report:
    """Check a history file in vsync's own format for linearizability. Raises InputError if it cannot be checked."""
    if request.model not in MODELS:
        raise InputError(f"a history of vsync needs --model with one of {', '.join(MODELS)}")
    history = History.load(path)
    lines = {each: history.line_of(each) for each in history}
    if not any(each.outcome == "ok" for each in lines):
        raise InputError("the history has no operation that succeeded")
    calls = without_watches(lines)
    if len(calls) < len(lines) and not with_spec:
        raise InputError("the history has watch events, which only TLC checks: add --spec")
    report = report_linearizability(calls, lines, request.model, request.initial, request.budget)
    unused = {CUT_OFF: f"line {history.cut_lines[0]} is cut off"} if history.cut_lines else {}
    if report.verdict and (left := unexcused(unused, request.allow)):
        raise InputError(undecided_because(left))
    model = request.model

    def check_from(operations: Sequence[Operation], initial: Any) -> Verdict:
        return check_linearizable(operations, model_named(model, initial), budget=request.budget)

    if report.verdict.status == "violated" and model == "register" and not request.has_initial:
        require_violation(check_from(calls, 0))
    notes = [ending_early([EarlyEnd(log=name)])] if history.ends_early else []
    if not request.has_initial and "--initial" not in report.verdict.reason:
        notes += late_start_notes(model, calls, report.verdict, check_from)
    return attrs.evolve(report, ends_early=history.ends_early, notes=notes)


def _report_all(path: str, request: Request) -> dict[str, Report]:
    with open_files([path], of_histories=True) as files:
        return {name: report_file(name, file, request) for name, file in files}


def _with_worst_verdict(reports: Mapping[str, Report]) -> tuple[str, Report]:
    """Return the name and the report of the history with the worst verdict.

    Violated is worse than undecided, which is worse than holds. Among equal verdicts, the first history is chosen.
    """
    order = ("violated", "undecided", "holds")
    return min(reports.items(), key=lambda each: order.index(each[1].verdict.status))


def _finding(report: Report) -> Finding:
    verdict, violation = report.verdict, None
    if verdict.status == "violated":
        lines = sorted(report.lines[each] for each in report.minimal or verdict.operations)
        last = lines.pop() if lines else 0
        violation = Violation(guarantee=verdict.property, line=last, others=tuple(lines), sentence=verdict.reason)
    return Finding(
        guarantee=verdict.property,
        status=_STATUSES[verdict.status],
        cases=len(report.lines),
        violation=violation,
        reason=verdict.reason if verdict.status == "undecided" else "",
    )
