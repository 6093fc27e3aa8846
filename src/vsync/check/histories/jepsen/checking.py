"""Checks a history for its workload, and explains where the verdict may differ from Jepsen's own."""

from __future__ import annotations

import contextlib
from collections.abc import Collection, Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any, Final

import attrs

from vsync.check.histories.history import Operation
from vsync.check.histories.jepsen.operations import JepsenHistory, read_jepsen
from vsync.check.histories.jepsen.queues import as_dequeues
from vsync.check.histories.jepsen.setting import UNFINISHED, Setting
from vsync.check.histories.jepsen.workloads import (
    WITH_KEYS,
    Workload,
    alternative_to,
    named_by,
    named_functions,
    no_workload,
    recognize,
    workload_named,
)
from vsync.check.histories.late_start import late_start_notes
from vsync.check.histories.linearizability import BUDGET, check_linearizable
from vsync.check.histories.report import MISFITS, Report, model_named, report_linearizability, require_violation
from vsync.check.histories.verdict import Verdict, evidence_optional
from vsync.check.unused import CUT_OFF, UNKNOWN_EVENTS, undecided_because
from vsync.errors import InputError
from vsync.traces.jepsen_store import HISTORY_NAMES, Run, run_of

UNCHECKED: Final = "consistency"
"""The name of the property that a verdict gives if the file's workload is not known."""


@attrs.frozen(kw_only=True)
class Request:
    """The options with which the user has asked to check a history. Most are the arguments of ``check_jepsen``.

    ``expects_keys`` is true if the user has named the model ``lin-kv``, whose values are pairs ``[key value]``.
    ``has_initial`` is true if the user has given an initial value. It is needed because that value may be None (nil).
    """

    model: str | None = None
    expects_keys: bool = False
    initial: Any = None
    has_initial: bool = False
    budget: int = BUDGET
    allow: Collection[str] = ()
    ends_early: bool = False


def report_jepsen(path: Path, request: Request) -> Report:
    """Check one Jepsen history, and return the report.

    If the history cannot be checked, this raises InputError, or one of the I/O errors that ``unreadable()`` lists.
    """
    if path.is_dir():
        raise InputError(f"this run has none of {', '.join(HISTORY_NAMES)}, and vsync does not read binary histories")
    run = run_of(path)
    expects_keys = request.expects_keys or run.test == WITH_KEYS
    history = read_jepsen(path, run, expects_keys=expects_keys)
    report = _report_with_notes(history, request, run)
    if report.verdict.status == "violated" and history.may_have_keys:
        # Without a read, `write [0 1]` may write a pair, or write 1 to the key 0. Report a violation only if both
        # interpretations are violated.
        history = read_jepsen(path, run, expects_keys=True)
        report = _report_with_notes(history, request, run)
        if report.verdict:
            raise InputError(
                "the history holds if its values are [key value], and is violated if they are plain values, but no "
                f"read shows which they are: for keys, pass --model {WITH_KEYS}"
            )
        note = "The values are taken as [key value]. No read shows that, but as plain values they are violated."
        report = attrs.evolve(report, notes=[*report.notes, note])
    if report.verdict and history.cut_off and CUT_OFF not in request.allow:
        raise InputError(undecided_because({CUT_OFF: history.cut_off}))
    if report.verdict and run.is_valid is False and not request.model:
        raise InputError(
            f"the history holds for the workload {report.model}, but that is a guess, and results.edn calls the run "
            "invalid: name the test's workload with --model"
        )
    return report


def _report_with_notes(history: JepsenHistory, request: Request, run: Run) -> Report:
    history.is_finished &= not request.ends_early
    if not any(each.outcome == "ok" for each in history.lines):
        cause = "" if history.is_finished else f": {history.cut_off or UNFINISHED}"
        raise InputError(f"the history has no operation that succeeded{cause}")
    workload = workload_named(request.model) if request.model else recognize(history, run)
    notes = [f"Checked as {workload.name}: {workload.promise}."]
    report = _report(history, workload, request)
    if report.verdict.status == "violated" and _may_start_at_zero(workload, request, run):
        from_zero = _report(history, workload, attrs.evolve(request, initial=0))
        if from_zero.verdict and run.is_valid:
            report = attrs.evolve(from_zero, starts_at_zero=True)
            notes.append("The registers start at 0, not nil, since only that fits the verdict in results.edn.")
        else:
            require_violation(from_zero.verdict)
    if report.verdict.status == "violated" and not request.model:
        _require_known_workload(history, workload, request, run)
    if any(each.key is not None for each in report.verdict.operations):
        notes.insert(0, "Each operation is shown as PROCESS: KEY.function(argument) -> result.")
    if workload.name == "pn-counter" and history.is_finished and not history.final:
        notes.append("No read is marked :final?, so the last reads of the processes stand for the final ones.")
    if left_out := _unknown_functions(history, workload):
        notes.append(f"The operations with {named_functions(left_out)} were left out.")
    if history.cut_off or (not history.is_finished and UNFINISHED not in report.verdict.reason):
        notes.append(f"Later operations may be missing, because {history.cut_off or UNFINISHED}.")
    if report.verdict.status == "violated":
        notes += _what_jepsen_accepts(history, workload, request, run)
        if not request.has_initial and not any("--initial" in each for each in (report.verdict.reason, *notes)):
            check = partial(_check_from, history, workload, request)
            notes += late_start_notes(workload.name, report.lines, report.verdict, check)
    elif report.verdict and run.is_valid is False and history.is_finished:
        notes.append("results.edn calls the run invalid: one of the test's checkers asks for something else.")
    elif report.verdict and run.is_valid is False:
        notes.append("results.edn calls the run invalid, perhaps because of the operations that are missing here.")
    return attrs.evolve(report, notes=notes, ends_early=not history.is_finished)


def _require_known_workload(history: JepsenHistory, violated: Workload, request: Request, run: Run) -> None:
    """Raise InputError if a violation may only be due to a wrong guess of the history's workload.

    ``violated`` is the guessed workload. The guess is in doubt if another plausible workload is not violated, or if
    Jepsen's own results call the run valid.
    """
    other = alternative_to(violated, history, run)
    if other and _report(history, other, request).verdict.status != "violated":
        raise InputError(
            f"the history violates the workload {violated.name}, but not {other.name}, and nothing says which of them "
            "was run: choose one with --model"
        )
    if run.is_valid and not named_by(run, (violated.name,)):
        raise InputError(
            f"the history violates the workload {violated.name}, but that is a guess, and results.edn calls the run "
            f"valid: if it is the test's workload, pass --model {violated.name}"
        )


def _report(history: JepsenHistory, workload: Workload, request: Request) -> Report:
    _require_known_functions(history, workload, request)
    try:
        lines = _operations_of(history, workload)
        if not workload.check:
            return report_linearizability([*lines], lines, workload.name, request.initial, request.budget)
        setting = _setting(history, workload, request)
        return Report(verdict=workload.check_each_key(lines, setting), model=workload.name, lines=lines)
    except InputError:
        raise
    except MISFITS as error:
        raise InputError(f"the history does not fit the workload {workload.name}: {error}") from None


def _setting(history: JepsenHistory, workload: Workload, request: Request) -> Setting:
    return Setting(
        property=workload.property,
        initial=request.initial,
        budget=request.budget,
        final=history.final,
        is_finished=history.is_finished,
    )


def _check_from(
    history: JepsenHistory, workload: Workload, request: Request, operations: Sequence[Operation], initial: Any
) -> Verdict:
    """Check the operations of one key against the workload, with ``initial`` as the key's initial state."""
    if workload.check:
        return workload.check(operations, _setting(history, workload, attrs.evolve(request, initial=initial)))
    return check_linearizable(operations, model_named(workload.name, initial), budget=request.budget)


def _operations_of(history: JepsenHistory, workload: Workload) -> Mapping[Operation, int]:
    lines: dict[Operation, int] = {}
    for each, line in history.lines.items():
        if each.action == "drain" and workload.name == "queue":
            lines |= dict.fromkeys(as_dequeues(each), line)
        elif each.action in workload.functions:
            lines[each] = line
    return lines


def _unknown_functions(history: JepsenHistory, workload: Workload) -> dict[str, int]:
    """Return the functions (``:f``) that occur in the history but not in the workload, each with its first line.

    Failed operations are ignored, because they had no effect.
    """
    first: dict[str, int] = {}
    for each, line in history.lines.items():
        if each.action not in workload.functions and each.outcome != "failed":
            first.setdefault(each.action, line)
    return first


def _require_known_functions(history: JepsenHistory, workload: Workload, request: Request) -> None:
    """Raise InputError if the history has a function (``:f``) that the workload does not know.

    Such an operation may change the state, so a check that left it out could report a false violation. The user can
    accept that risk with ``--allow unknown-events``.
    """
    unknown = _unknown_functions(history, workload)
    if not unknown:
        return
    has_known = any(each.outcome == "ok" and each.action in workload.functions for each in history.lines)
    if "txn" in unknown and not has_known:
        raise InputError(no_workload(unknown))
    problem = f"the workload {workload.name} has no {named_functions(unknown)} (line {min(unknown.values())})"
    if not has_known:
        raise InputError(f"{problem}: choose another --model, or none")
    if UNKNOWN_EVENTS not in request.allow:
        raise InputError(f"{problem}: if such operations change nothing, --allow {UNKNOWN_EVENTS} leaves them out")


def _may_start_at_zero(workload: Workload, request: Request, run: Run) -> bool:
    """Return whether a violated history should be checked again with registers that start at 0 instead of nil.

    Many Jepsen tests start their registers at 0, and no file of the run says so. The second check is not needed if the
    user has given an initial value, or if the test is Maelstrom's, whose keys start as nil. An invalid verdict from
    Jepsen says nothing about the initial value, because any of the test's checkers may have caused it.
    """
    is_fixed = request.has_initial or request.expects_keys or run.test == WITH_KEYS
    return workload.name == "register" and not is_fixed


def _what_jepsen_accepts(history: JepsenHistory, workload: Workload, request: Request, run: Run) -> Iterator[str]:
    """Yield a note for the report if Jepsen itself may accept a history that vsync finds violated.

    The note explains that Jepsen's checker requires less. At most one note is yielded.
    """
    if workload.name == "register" and (sentence := _what_knossos_accepts(history, request)):
        yield sentence
        return
    with contextlib.suppress(InputError):
        usual = recognize(history, run)
        if usual is not workload and _report(history, usual, request).verdict:
            yield f"The history looks like the workload {usual.name}, which holds. It asks only that {usual.promise}."
            return
    if run.is_valid:
        yield "results.edn calls the run valid, so the test's own checker asks for less than that."


def _what_knossos_accepts(history: JepsenHistory, request: Request) -> str:
    calls = [*_operations_of(history, workload_named("register"))]
    informative = [each for each in calls if each.action != "read" or each.result is not None]
    has_nil_reads = any(each.action == "read" and each.outcome == "ok" and each.result is None for each in calls)

    def holds(operations: list[Operation], initial: Any) -> bool:
        with evidence_optional():  # Knossos does not require that any read succeeds
            return bool(check_linearizable(operations, model_named("register", initial), budget=request.budget))

    of_nil = "Knossos lets a read of nil match any state, and vsync does not. Without those reads, the history holds"
    if has_nil_reads and holds(informative, request.initial):
        return f"{of_nil}."
    if not request.has_initial and holds(informative, 0):
        if has_nil_reads:
            return f"{of_nil} if the registers start at 0."
        return "The history holds if the registers start at 0: --initial 0 says so."
    return ""
