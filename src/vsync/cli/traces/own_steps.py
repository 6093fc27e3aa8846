"""`vsync check --spec` with a user's trace module. TLC gets the steps of a file, and the trace checker its events."""

from collections.abc import Iterator, Sequence
from itertools import takewhile
from pathlib import Path

import attrs
from rich.text import Text

from vsync.check.runs import LogFile, Run
from vsync.cli.layout import counted
from vsync.cli.terminal import Terminal
from vsync.cli.traces.file_result import FileResult
from vsync.cli.traces.spec_coverage import StepProgress
from vsync.errors import EngineStopped, InputError
from vsync.files.folders import files_below
from vsync.jobs.interrupts import cause_of
from vsync.modelcheck.tla.sources import bundled_modules
from vsync.modelcheck.validation.own import steps
from vsync.modelcheck.validation.own.steps import Counts
from vsync.modelcheck.validation.own.trace_module import HOW_TO_ADD, TraceModule
from vsync.modelcheck.validation.own.verdict import StepsVerdict
from vsync.traces.format import open_trace


def each_alone(logs: Sequence[LogFile], module: TraceModule) -> list[Run]:
    """Return each log as a run. Raises InputError for two logs of one run, whose steps have no known order."""
    first_of: dict[str, LogFile] = {}
    for log in logs:
        if log.run is not None and (first := first_of.setdefault(log.run, log)) is not log:
            raise InputError(
                f'{first.name} and {log.name} are both of the run "{log.run}", but {module.name} needs all steps of a '
                "run in one file: write them there, in the order in which they happened"
            )
    return [[log] for log in logs]


def with_own_steps(
    results: Sequence[FileResult], module: TraceModule, prefix: int | None, terminal: Terminal
) -> list[FileResult]:
    """Add the verdict of the trace module to each file that could be read."""
    from vsync.modelcheck.validation.own.validator import Validator

    usable = [each for each in results if each.check_result is not None]
    runs = [_run_in(each.path, prefix) for each in usable]
    with terminal.progress("TLC", None) as meter:
        progress = StepProgress(terminal, meter)
        progress.add(sum(len(run.steps) for run in runs), 0)
        files = dict(zip(runs, usable, strict=True))
        checked: dict[str, FileResult] = {}

        def keep(run: steps.Run, verdict: StepsVerdict) -> None:
            name = files[run].file
            checked[name] = attrs.evolve(files[run], own_steps=verdict, error=verdict.error(name), prefix_lines=prefix)
            checked[name].note_failure(terminal)

        try:
            with Validator(module, on_accepted=lambda count: progress.add(0, count)) as validator:
                validator.verdicts(runs, on_verdict=keep)
        except KeyboardInterrupt as stop:
            raise EngineStopped(
                f"stopped by {cause_of(stop)} before the result was complete. TLC had accepted {progress}."
            ) from None
    return [checked.get(each.file, each) for each in results]


def _run_in(path: Path | str, prefix: int | None) -> steps.Run:
    with open_trace(path) as reader:
        lines = takewhile(lambda line: prefix is None or line[0] <= prefix, reader.objects())
        return steps.Run(reader.header.constants, lines)


def own_coverage(results: Sequence[FileResult]) -> Iterator[Text]:
    """Yield which steps the trace module has accepted in all files together, and TLC's warnings."""
    verdicts = [each.own_steps for each in results if each.own_steps]
    counts = sum((verdict.counts for verdict in verdicts), Counts())
    if counts.actions:
        prefix = next((each.prefix_lines for each in results if each.prefix_lines), None)
        scope = f" in the first {prefix} lines" if prefix else ""
        scope += "" if all(verdict.is_accepted for verdict in verdicts) else " of the other files"
        yield from accepted_steps(verdicts[0].module, counts, scope)
    for warning in dict.fromkeys(warning for verdict in verdicts for warning in verdict.warnings):
        yield Text(f"TLC warns: {warning}", style="yellow")


def accepted_steps(module: str, counts: Counts, scope: str = "") -> Iterator[Text]:
    """Yield how many steps of each action a trace module has accepted, and how often each variable was compared."""
    actions, variables = (
        ", ".join(f"{name} {count:,}" for name, count in each.most_common())
        for each in (counts.actions, counts.variables)
    )
    yield Text(f"{module} accepts {counted(counts.actions.total(), 'step')}{scope}: {actions}.", style="green")
    yield Text(f"Variables compared: {variables}." if variables else "The steps record no variables.", style="dim")


def with_unread_module(each: FileResult, directory: Path | None) -> FileResult:
    """Return the result with an error added if the user's own module should have checked its steps, but was not read.

    That happens if `directory` is an edited copy of the specification with a new module, whose steps went unchecked. If
    no directory was given, and a file that has only steps could not be checked, the error suggests `--spec-directory`.
    """
    has_only_steps = each.check_result and not each.check_result.counts.events and not each.is_supplement
    if directory is None and has_only_steps and each.spec and each.spec.unusable:
        return attrs.evolve(each, error=f"{each.error} For steps of your own specification, add --spec-directory.")
    if directory is None or each.error or not (each.spec and each.spec.protocol):
        return each
    folder = directory.parent if directory.is_file() else directory
    for name in each.spec.protocol.not_checked:
        if name not in bundled_modules() and any(path.stem == name for path in files_below(folder, "*.tla")):
            return attrs.evolve(each, error=f"The module {name} in {folder} was not read: {HOW_TO_ADD}.")
    return each
