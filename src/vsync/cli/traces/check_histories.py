"""`vsync check --model`: checks client histories for linearizability, in our format or in Jepsen's.

JSON: `files`, a list of objects with `file`, `verdict`, `reason`, `operations`, which contradict each other,
and `minimal`: whether they were reduced until none can be left out; and `ends_early`, if an end mark is missing.
With `--spec` there is also `spec`, which is null
if the file could not be read. It has TLC's `verdict` and `reason`, the `unexplained` operation, and any `disagreement`.
"""

import argparse
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from shlex import quote

import attrs
import msgspec
from rich.text import Text

from vsync.check.unused import CUT_OFF, ending_early, undecided_because, unexcused
from vsync.cli.outcome import STYLES, Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.cli.traces.histories_by_spec import SpecResult, check_by_store, without_watches
from vsync.errors import InputError
from vsync.testing.histories import History, Model, Operation, Verdict, check_linearizable
from vsync.testing.histories.contradiction import smallest_contradiction
from vsync.testing.histories.history import FORMAT
from vsync.testing.histories.jepsen import read_jepsen
from vsync.testing.histories.linearizability import BUDGET, NAME
from vsync.testing.histories.models import MODELS
from vsync.traces.decoding import unreadable
from vsync.traces.ends import EarlyEnd
from vsync.traces.files import opened

EXITS = {"holds": Exit.HOLDS, "violated": Exit.VIOLATED, "undecided": Exit.NOT_CHECKED}
SNIFFED_BYTES = 1000
MINIMAL = "A minimal contradiction, whatever the other operations did:"
NOT_MINIMAL = "These operations are involved. A larger --budget may reduce them to a minimal contradiction:"


@attrs.frozen(kw_only=True)
class _Checked:
    """The verdict of the Python checker on a file, the operations to show, and whether they are minimal.

    `lines` has the line at which each operation starts. It is empty if the file could not be checked.
    """

    verdict: Verdict
    operations: Sequence[str] = ()
    is_minimal: bool = False
    lines: Mapping[Operation, int] = attrs.field(factory=dict)
    ends_early: bool = False


def check_histories(files: Sequence[tuple[str, Path]], arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Check each file as a history of its own."""
    model, exits, entries = _model(arguments.model, arguments.initial), [], []
    checked = (_check_file(name, path, model, arguments) for name, path in files)
    results = _with_spec([*checked], model, arguments) if arguments.spec else ((each, None) for each in checked)
    for (name, _), (each, spec) in zip(files, results, strict=True):
        code = EXITS[each.verdict.status]
        terminal.show(Text(f"{name}: {attrs.evolve(each.verdict, operations=())}", style=STYLES[code]))
        if each.operations:
            heading = MINIMAL if each.is_minimal else NOT_MINIMAL
            terminal.show(Text(heading), *(Text(f"  {operation}") for operation in each.operations))
        entry = {"reason": each.verdict.reason, "operations": list(each.operations), "minimal": each.is_minimal}
        if each.ends_early:
            terminal.show(Text(ending_early([EarlyEnd(log=name)]), style="yellow"))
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


def _with_spec(
    checked: Sequence[_Checked], model: Model, arguments: argparse.Namespace
) -> Iterator[tuple[_Checked, SpecResult | None]]:
    """Add TLC's result for each file that could be checked."""
    results = iter(check_by_store([(each.lines, each.verdict) for each in checked if each.lines], model, arguments))
    return ((each, next(results) if each.lines else None) for each in checked)


def _check_file(name: str, path: Path, model: Model, arguments: argparse.Namespace) -> _Checked:
    problems: tuple[type[Exception], ...] = (InputError, *unreadable())
    try:
        return _check(path, model, arguments)
    except problems as error:
        reason = getattr(error, "strerror", None) or str(error).removeprefix(f"{path}: ").replace(str(path), name)
        return _Checked(verdict=Verdict(property=NAME, status="undecided", reason=reason))


def _model(name: str, initial: str | None) -> Model:
    if name not in MODELS:
        raise InputError(f"unknown model {name}: choose from {', '.join(MODELS)}")
    try:
        return MODELS[name] if initial is None else Model(msgspec.json.decode(initial), MODELS[name].step)
    except msgspec.DecodeError:
        raise InputError(f"--initial {initial} is not JSON: put text in double quotes") from None


def _check(path: Path, model: Model, arguments: argparse.Namespace) -> _Checked:
    """Raises InputError if the file cannot be checked."""
    lines, cut_lines, ends_early = _read(path)
    if not any(each.outcome == "ok" for each in lines):
        raise InputError("the history has no operation that succeeded")
    calls = without_watches(lines)
    if len(calls) < len(lines) and not arguments.spec:
        raise InputError("the history has watch events, which only TLC checks: add --spec")
    budget = arguments.budget or BUDGET
    try:
        verdict = check_linearizable(calls, model, budget=budget)
        smallest = smallest_contradiction(calls, model, verdict, budget) if verdict.unexplained else None
    except (ValueError, TypeError, LookupError, RecursionError) as error:
        raise InputError(f"the history does not fit the model: {error}") from None
    unused = {CUT_OFF: f"line {cut_lines[0]} is cut off"} if cut_lines else {}
    if verdict and (left := unexcused(unused, arguments.allow)):
        raise InputError(undecided_because(left))
    if smallest and len(smallest) == 1 and arguments.initial is None and smallest[0].result in ("", 0):
        hint = f"if that is the initial value, pass --initial {quote(msgspec.json.encode(smallest[0].result).decode())}"
        verdict = attrs.evolve(verdict, reason=f"{verdict.reason} ({hint})")
    shown = [f"line {lines[each]}: {each}" for each in smallest or verdict.operations]
    return _Checked(verdict=verdict, operations=shown, is_minimal=bool(smallest), lines=lines, ends_early=ends_early)


def _read(path: Path) -> tuple[dict[Operation, int], Sequence[int], bool]:
    """Return the operations with the lines at which they start, the lines that are cut off, and `ends_early`."""
    with opened(path, may_be_cut=True) as file:
        start = file.read(SNIFFED_BYTES)
    if b'"vsync-trace"' in start:
        raise InputError("this is a trace, not a client history: leave out --model")
    if f'"{FORMAT}"'.encode() not in start:
        return read_jepsen(path), (), False
    history = History.load(path)
    return {each: history.line_of(each) for each in history}, history.cut_lines, history.ends_early
