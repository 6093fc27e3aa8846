"""`vsync check` for client histories: ours, for linearizability, and Jepsen's, for what their workloads promise.

JSON: `files`, a list of objects with `file`, `verdict`, `reason`, `operations`, which contradict each other,
and `minimal`: whether they were reduced until none can be left out. `model` and `property` say what was checked, and
`notes` has sentences about that. `ends_early` is there if later operations may be missing. With `--spec` there is also
`spec`, which is null if the file could not be read. It has TLC's `verdict` and `reason`, the `unexplained` operation,
and any `disagreement`.
"""

import argparse
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import attrs
import msgspec
from rich.text import Text

from vsync.check.unused import CUT_OFF, ending_early, undecided_because, unexcused
from vsync.cli.outcome import STYLES, Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.cli.traces.histories_by_spec import SpecResult, check_by_store, without_watches
from vsync.errors import InputError
from vsync.testing.histories import History, Verdict
from vsync.testing.histories.history import FORMAT
from vsync.testing.histories.jepsen.checking import UNCHECKED, Request, report_jepsen
from vsync.testing.histories.jepsen.workloads import WITH_KEYS, workload_named
from vsync.testing.histories.linearizability import BUDGET, NAME
from vsync.testing.histories.models import MODELS
from vsync.testing.histories.report import Report, model_named, report_linearizability
from vsync.traces.decoding import unreadable
from vsync.traces.ends import EarlyEnd
from vsync.traces.files import opened

EXITS = {"holds": Exit.HOLDS, "violated": Exit.VIOLATED, "undecided": Exit.NOT_CHECKED}
SNIFFED_BYTES = 1000
MINIMAL = "A minimal contradiction, whatever the other operations did:"
NOT_MINIMAL = "These operations are involved. A larger --budget may reduce them to a minimal contradiction:"


def check_histories(files: Sequence[tuple[str, Path]], arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Check each file as a history of its own."""
    request, exits, entries = _request(arguments), [], []
    reports = (_check_file(name, path, request, with_spec=arguments.spec) for name, path in files)
    results = _with_spec([*reports], request, arguments) if arguments.spec else ((each, None) for each in reports)
    for (name, _), (each, spec) in zip(files, results, strict=True):
        code = EXITS[each.verdict.status]
        _show(name, each, terminal)
        entry: dict[str, Any] = {
            "reason": each.verdict.reason,
            "operations": each.operations,
            "minimal": bool(each.minimal),
            "model": each.model,
            "property": each.verdict.property,
            "notes": list(each.notes),
        }
        if each.ends_early:
            entry["ends_early"] = True
        if spec:
            terminal.show(Text(f"{name}: {spec.sentence}", style=STYLES[spec.exit]))
            # A violation stands even if the other checker has no verdict.
            code = Exit.VIOLATED if Exit.VIOLATED in (code, spec.exit) else Exit.worst([code, spec.exit])
        if arguments.spec:
            entry["spec"] = spec.as_json() if spec else None
        exits.append(code)
        entries.append({"file": name, "verdict": code.verdict, **entry})
    return Outcome(exit=Exit.worst(exits), fields={"files": entries})


def _show(name: str, report: Report, terminal: Terminal) -> None:
    verdict = report.verdict
    terminal.show(Text(f"{name}: {attrs.evolve(verdict, operations=())}", style=STYLES[EXITS[verdict.status]]))
    if verdict.unexplained:
        terminal.show(Text(MINIMAL if report.minimal else NOT_MINIMAL))
    terminal.show(*(Text(f"  {operation}") for operation in report.operations), *map(Text, report.notes))


def _request(arguments: argparse.Namespace) -> Request:
    model = workload_named(arguments.model).name if arguments.model else None
    if arguments.spec and model not in MODELS:
        raise InputError(f"for a client history, --spec requires --model with one of {', '.join(MODELS)}")
    try:
        initial = None if arguments.initial is None else msgspec.json.decode(arguments.initial)
    except msgspec.DecodeError:
        raise InputError(f"--initial {arguments.initial} is not JSON: put text in double quotes") from None
    return Request(
        model=model,
        expects_keys=arguments.model == WITH_KEYS,
        initial=initial,
        budget=arguments.budget or BUDGET,
        allow=arguments.allow or (),
        ends_early=arguments.ends_early,
    )


def _with_spec(
    reports: Sequence[Report], request: Request, arguments: argparse.Namespace
) -> Iterator[tuple[Report, SpecResult | None]]:
    """Add TLC's result for each file that could be checked."""
    assert request.model
    model = model_named(request.model, request.initial)
    results = iter(check_by_store([(each.lines, each.verdict) for each in reports if each.lines], model, arguments))
    return ((each, next(results) if each.lines else None) for each in reports)


def _check_file(name: str, path: Path, request: Request, *, with_spec: bool) -> Report:
    problems: tuple[type[Exception], ...] = (InputError, *unreadable())
    unchecked = UNCHECKED
    try:
        if _is_ours(path):
            unchecked = NAME
            return _check_ours(name, path, request, with_spec=with_spec)
        if request.model:
            unchecked = workload_named(request.model).property
        if with_spec and unchecked != NAME:
            raise InputError("TLC checks linearizability, which Jepsen's counter does not promise: leave out --spec")
        return report_jepsen(path, request)
    except problems as error:
        reason = getattr(error, "strerror", None) or str(error).removeprefix(f"{path}: ").replace(str(path), name)
        return Report(verdict=Verdict(property=unchecked, status="undecided", reason=reason))


def _is_ours(path: Path) -> bool:
    if path.is_dir():  # a run of Jepsen without a history
        return False
    with opened(path, may_be_cut=True) as file:
        start = file.read(SNIFFED_BYTES)
    if b'"vsync-trace"' in start:
        raise InputError("this is a trace, not a client history: leave out --model")
    return f'"{FORMAT}"'.encode() in start


def _check_ours(name: str, path: Path, request: Request, *, with_spec: bool) -> Report:
    """Raises InputError if the file cannot be checked."""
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
    if history.ends_early:
        return attrs.evolve(report, ends_early=True, notes=[ending_early([EarlyEnd(log=name)])])
    return report
