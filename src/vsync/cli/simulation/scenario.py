"""`vsync scenario`: runs scenarios on the implementation, and checks their expectations.

A name selects a scenario (`flush/join_during_a_flush`, or without its module) or all scenarios of a module. A file that
ends in `.story` is one of your own. Without names, all bundled scenarios run. `docs/reference/scenario-format.md`
describes the language. A scenario holds if it runs to its end, all its expectations are met, and no guarantee is
violated. With `--spec`, TLC must accept the run, too. With `--golden`, each process must observe the events of the
golden trace.

For one scenario, the command shows its timeline; for several, which of them hold. Both fit a screen. `--all` shows
everything.

JSON: `scenarios`, a list of objects with `name`, `title`, `steps`, `events`, `expectations`, `met`, `holds`, `failures`
(sentences), `judgement` and `spec` (as in `vsync check`), `golden` (null, "same", "written", or the difference) and
`trace` (the file, or null); with `--list` only `name` and `title`.
"""

import argparse
import contextlib
import difflib
import io
import itertools
import re
import sys
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import attrs
from rich.table import Table
from rich.text import Text

from vsync.cli.layout import ROWS_MAX, command, counted, rows, suggested
from vsync.cli.options import output_file, positive, refuse_alone, refuse_beside, warn_of_checkout
from vsync.cli.outcome import STYLES, Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.cli.traces.spec_coverage import spec_warnings
from vsync.errors import EngineError, InputError
from vsync.jobs.interrupts import deferred_signals
from vsync.modelcheck.validation.agreement import SpecCheckResult, checked_by_spec
from vsync.outputs import check_unnamed, trace_of
from vsync.sim.environment.moves import Arrive
from vsync.sim.replaying.golden import golden_difference, golden_path
from vsync.sim.replaying.trace_steps import TraceSteps
from vsync.sim.scenario import SUFFIX, Scenario, bundled_scenarios, read_scenario
from vsync.sim.scenario_runner import SOURCE, ScenarioResult, run_scenario
from vsync.sim.scenario_steps import Expect
from vsync.sim.world import SITES
from vsync.traces.format import STANDARD_STREAM, TraceReader, open_trace
from vsync.traces.writer import encoded, header_fields

DESCRIPTION = (
    "Run scenarios: scripted runs in which crashes and packet arrivals have an exact order. Each scenario states what "
    "must happen, and vsync checks that."
)
EXAMPLES = (
    "vsync scenario --list",
    "vsync scenario flush/join_during_a_flush",
    "vsync scenario flush",
    "vsync scenario my.story -o traces/",
)
EXIT_CODES = {
    0: "every scenario holds",
    1: "a scenario does not hold",
    2: "a scenario cannot be read, or TLC could not check it",
}
SAME, WRITTEN = "same", "written"
UNWRAPPED_COLUMNS = 1000
"""The width of the list in a file or a pipe, where a scenario and its title share a line."""
RUN_OPTIONS = ("--all", "--output", "--golden", "--write-golden", "--spec", "--cores")
"""The options that only apply if scenarios are run."""


@attrs.frozen(kw_only=True)
class ScenarioReport:
    """What the command has found out about one scenario; `error` is the reason if TLC could not check it."""

    name: str
    file: Path
    result: ScenarioResult
    spec: SpecCheckResult | None = None
    golden: str = ""
    trace: Path | None = None
    error: str = ""

    @property
    def argument(self) -> str | Path:
        """What selects it on the command line: the name of a bundled scenario, or else its file."""
        return self.file if self.file.stem == self.name else self.name

    @property
    def failures(self) -> tuple[str, ...]:
        """The reasons why the scenario does not hold, as JSON has them."""
        found = list(self.result.failures)
        if self.spec is not None:
            found += filter(None, [self.spec.disagreement(self.result.check_result) or self.spec.rejection])
        if self.golden not in ("", SAME, WRITTEN):
            found.append(self.golden)
        return tuple(found)

    @property
    def rejection(self) -> list[str]:
        """The report of the step that TLC has rejected, beginning with its headline; empty if there is none."""
        return self.spec.told(str(self.trace or f"{self.name}.jsonl")) if self.spec else []

    @property
    def headlines(self) -> list[str]:
        """The `failures` as they are shown: a rejected step by the headline of its report."""
        rejected = self.spec.rejection if self.spec else ""
        return [*(each for each in self.failures if not (rejected and each.endswith(rejected))), *self.rejection[:1]]

    @property
    def exit(self) -> Exit:
        """The exit code for this scenario alone."""
        if self.failures:
            return Exit.VIOLATED
        return Exit.NOT_CHECKED if self.error else Exit.HOLDS


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the command."""
    parser.add_argument(
        "name", nargs="*", metavar="SCENARIO", help="a scenario, a module, or a .story file (default: all scenarios)"
    )
    parser.add_argument("--list", action="store_true", help="only list the scenarios")
    parser.add_argument("--all", action="store_true", help="show the whole timeline, or a table of all scenarios")
    parser.add_argument("--spec", action="store_true", help="also check the runs with TLC (slower)")
    parser.add_argument(
        "-o",
        "--output",
        type=output_file,
        metavar="PATH",
        help="a directory for the traces, or for one a .jsonl file, or - for standard output",
    )
    parser.add_argument("--cores", type=positive, metavar="N", help="with --spec: cores for TLC (default: all)")
    golden = parser.add_mutually_exclusive_group()
    golden.add_argument(
        "--golden", action="store_true", help="compare the events of each run with the trace beside its scenario file"
    )
    golden.add_argument("--write-golden", action="store_true", help="replace that trace, if the scenario holds")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command."""
    is_piped = arguments.output == STANDARD_STREAM
    if is_piped:
        terminal.results_to_messages()
    refuse_beside(arguments, "--list", RUN_OPTIONS, why="it runs no scenario")
    refuse_alone(arguments, "--spec", ["--cores"], why="only TLC uses several cores")
    files = select_scenarios(arguments.name)
    scenarios = {name: read_scenario(file) for name, file in files.items()}
    if arguments.list:
        width = terminal.columns if terminal.is_screen else UNWRAPPED_COLUMNS
        terminal.show(suggested({name: scenario.title for name, scenario in scenarios.items()}, width))
        titles = [{"name": name, "title": scenario.title} for name, scenario in scenarios.items()]
        return Outcome(exit=Exit.HOLDS, fields={"scenarios": titles})
    if is_piped and len(files) > 1:
        raise InputError("standard output takes only one trace: name one scenario, or give --output a directory")
    outputs = {} if is_piped or arguments.output is None else _output_files(files, arguments)
    for name, scenario in scenarios.items():
        for warning in _unknown_names(scenario):
            terminal.say(f"vsync: {name}: {warning}")
    reports = []
    for name, scenario in scenarios.items():
        report = noted(report_on(name, files[name], scenario), terminal)
        # Each trace is written at once, so that a signal during a later scenario or during TLC's check cannot lose it.
        if is_piped:
            sys.stdout.buffer.write(_trace_of(report.result))
        elif outputs:
            with deferred_signals():
                report = attrs.evolve(report, trace=report.result.write(outputs[name]))
        reports.append(report)
    if arguments.spec:
        warn_of_checkout(terminal.say)
        reports = _check_with_tlc(reports, arguments.cores, terminal)
        terminal.show(*spec_warnings([each.spec for each in reports if each.spec]))
    if arguments.golden:
        reports = [noted(compare_with_golden(each), terminal) for each in reports]
    if arguments.write_golden:
        reports = [_write_golden(each) for each in reports]
    if len(reports) == 1:
        terminal.show(*_details(reports[0], terminal.columns, whole=arguments.all or not terminal.is_screen))
    else:
        terminal.show(*([_table(reports, arguments)] if arguments.all else []), *_summary(reports, terminal.columns))
    fields = {"scenarios": [_as_json(each) for each in reports]}
    return Outcome(exit=Exit.worst(each.exit for each in reports), fields=fields)


def select_scenarios(words: Sequence[str]) -> dict[str, Path]:
    """Return the files that the arguments select, by name; all bundled scenarios if there are no arguments.

    Raises:
        InputError: If an argument selects nothing, or two files have the same name.
    """
    known = bundled_scenarios()
    if not words:
        return known
    files: dict[str, Path] = {}
    for word in words:
        if word.lower().endswith(SUFFIX):
            if (name := Path(word).stem) in files:
                raise InputError(f"two scenarios are named {name}. Rename one of the files")
            files[name] = Path(word)
            continue
        found = {name: file for name, file in known.items() if word in (name, *name.split("/"))}
        if not found:
            names = [*known, *(part for name in known for part in name.split("/"))]
            near = difflib.get_close_matches(word, names, n=1)
            hint = f"Did you mean {near[0]}?" if near else f"See `vsync scenario --list`, or name a *{SUFFIX} file"
            raise InputError(f"unknown scenario {word!r}. {hint}")
        files |= found
    return files


def report_on(name: str, file: Path, scenario: Scenario) -> ScenarioReport:
    """Run a scenario, and return its report."""
    return ScenarioReport(name=name, file=file, result=run_scenario(scenario))


def noted(report: ScenarioReport, terminal: Terminal) -> ScenarioReport:
    """Tell the terminal the failures of a scenario, so that a signal cannot lose them. Return the report."""
    for failure in report.failures:
        terminal.note_failure(f"scenario {report.name}: {failure}")
    return report


def compare_with_golden(report: ScenarioReport) -> ScenarioReport:
    """Compare a run with its golden trace, and add the result to its report."""
    golden = golden_path(report.file)
    if not golden.is_file():
        return attrs.evolve(report, golden=f"there is no golden trace {golden.name}: write it with --write-golden")
    return attrs.evolve(report, golden=golden_difference(golden, report.result.lines) or SAME)


def _unknown_names(scenario: Scenario) -> Iterator[str]:
    """Yield a warning for each `expect not` or `expect never` that is met only because nothing has such a name."""
    actions = " ".join(each.text for each in scenario.steps if not isinstance(each.step, Expect))
    known = {SITES, *re.split("[ ,]", actions)}
    for each in scenario.steps:
        if isinstance(each.step, Expect) and each.step.manner:
            fields = attrs.asdict(each.step.fact, recurse=False)
            names = {fields[key] for key in ("message", "item", "setting", "group") if fields.get(key)}
            addresses = set(re.findall(r"\b\d+(?:\.\d+)+", each.text))
            if unknown := ", ".join(sorted((names | addresses) - known)):
                yield f"line {each.line}: no step mentions {unknown}, so this expectation cannot fail. Check the names"


def _output_files(files: dict[str, Path], arguments: argparse.Namespace) -> dict[str, Path]:
    """Return the file for the trace of each scenario. Raises InputError if one would replace its golden trace."""
    output = Path(arguments.output)
    is_file = len(files) == 1 and output.suffix == ".jsonl" and not output.is_dir()
    outputs = {name: output if is_file else output / f"{name}.jsonl" for name in files}
    for name, path in outputs.items():
        if _is_golden(path, files[name], in_use=arguments.golden or arguments.write_golden):
            raise InputError(f"{path} is the file for the golden trace of {name}: give --output another directory")
    if not is_file:
        check_unnamed(outputs.values(), trace_of(SOURCE), "give --output another directory")
    return outputs


def _is_golden(path: Path, scenario_file: Path, *, in_use: bool) -> bool:
    """Return whether a path is that of a scenario's golden trace, which is there already or ``in_use`` now."""
    if path.resolve() != golden_path(scenario_file).resolve():
        return False
    try:
        with open_trace(path) as reader:  # an earlier output has the same name, but it has moves
            return in_use or not any("move" in fields for _, fields in reader.objects())
    except InputError:
        return in_use


def _write_golden(report: ScenarioReport) -> ScenarioReport:
    if report.exit is not Exit.HOLDS:
        return report
    check_unnamed([golden_path(report.file)], trace_of(SOURCE), "it is no golden trace, so move it away")
    report.result.write(golden_path(report.file), service_only=True)
    return attrs.evolve(report, golden=WRITTEN)


def _check_with_tlc(reports: list[ScenarioReport], cores: int | None, terminal: Terminal) -> list[ScenarioReport]:
    """Check all runs with TLC at once, and add the verdicts to their reports."""
    with tempfile.TemporaryDirectory(prefix="vsync-") as scratch:
        paths = [each.result.write(Path(scratch) / f"{number}.jsonl") for number, each in enumerate(reports)]
        checked = [*reports]
        try:
            with (
                terminal.progress("TLC", 2 * len(paths)) as meter,
                contextlib.closing(checked_by_spec(paths, cores=cores, on_done=meter.advance)) as verdicts,
            ):
                for index, spec in verdicts:
                    checked[index] = noted(attrs.evolve(reports[index], spec=spec, error=spec.unusable), terminal)
        except EngineError as error:
            return [attrs.evolve(each, error=str(error)) for each in reports]
    return checked


# -- Output ---------------------------------------------------------------------------------------


def _details(report: ScenarioReport, columns: int, *, whole: bool) -> Iterator[Text]:
    """Yield the verdict on one scenario, its timeline (what fits a screen, unless `whole`), and next commands."""
    scenario = report.result.scenario
    head = [Text(_verdict(report), style=STYLES[report.exit])]
    head += [Text(f"- {failure}", style="red") for failure in report.headlines]
    head += map(Text, report.rejection[1:])
    head += [Text(report.error, style="yellow")] if report.error else []
    head += [Text(), Text.assemble((f"{scenario.title}. ", "bold"), scenario.prose), Text()]
    tail = [Text(), suggested(_next_commands(report), columns)]
    lines = [*_timeline(report.result)]
    free_rows = ROWS_MAX - sum(rows(text, columns) for text in (*head, *tail))
    shown = lines if whole else _fitting(lines, columns, free_rows)
    yield from (*head, *shown)
    if len(shown) < len(lines):
        yield Text(f"  ... --all shows {counted(len(lines) - len(shown), 'more line')}", style="dim")
    yield from tail


def _trace_of(result: ScenarioResult) -> bytes:
    return b"".join(map(encoded, (header_fields(result.header), *result.lines)))


def _timeline(result: ScenarioResult) -> Iterator[Text]:
    """Yield the steps of `vsync replay` in short: of the arrival of a packet, only what processes see."""
    trace = _trace_of(result)
    for step in TraceSteps(TraceReader(io.BytesIO(trace), result.scenario.title)) if result.lines else ():
        sentences = step.events if step.source and isinstance(step.source.move, Arrive) else step.shown
        if sentences and not step.is_hidden:
            caption = attrs.evolve(step, sentences=tuple(sentences)).caption
            failure = " This step fails." if step.source and step.source.error else ""
            yield Text.assemble((f"{step.number:4}  ", "bold"), caption, (failure, "red"))


def _fitting(lines: Sequence[Text], columns: int, free_rows: int) -> Sequence[Text]:
    """Return the lines that fit, leaving one row to mention the others."""
    needed = list(itertools.accumulate(rows(line, columns) for line in lines))
    if not needed or needed[-1] <= free_rows:
        return lines
    return lines[: max(1, sum(total < free_rows for total in needed))]


def _verdict(report: ScenarioReport) -> str:
    name, result = report.name, report.result
    if report.failures:
        return f"{name} does not hold ({result.met} of {counted(result.scenario.expectations, 'expectation')} met):"
    also = ["TLC accepts the run"] if report.spec and report.spec.accepted else []
    also += [f"its golden trace {'matches' if report.golden == SAME else 'was written'}"] if report.golden else []
    met = f"{counted(result.met, 'expectation')} met, no guarantee violated"
    return f"{name} {'was not checked by TLC' if report.error else 'holds'}: {', '.join([met, *also])}."


def _next_commands(report: ScenarioReport) -> dict[str, str]:
    if report.trace:
        return {
            command("vsync", "show", report.trace): "draws the run",
            command("vsync", "replay", "--step", report.trace): "steps through it",
        }
    is_taken = _is_golden(Path(f"{report.name}.jsonl"), report.file, in_use=bool(report.golden))
    return {command("vsync", "scenario", report.argument, "-o", "traces" if is_taken else "."): "writes its trace"}


def _command_to_repeat(report: ScenarioReport) -> str:
    """Return the command that runs only this scenario, with the same checks if it has failed."""
    checks = {"--spec": report.spec is not None or report.error, "--golden": report.golden}
    options = [option for option, was_made in checks.items() if was_made and report.exit]
    return command("vsync", "scenario", report.argument, *options)


def _summary(reports: Sequence[ScenarioReport], columns: int) -> Iterator[Text]:
    """Yield how many scenarios hold, why the others do not, and the names of the former if they fit the screen."""
    failing = [each for each in reports if each.exit]
    met = sum(each.result.met for each in reports)
    violated = sum(each.exit is Exit.VIOLATED for each in failing)
    verdict = f"{len(reports) - len(failing)} hold" if failing else "all hold"
    if violated:
        verdict += f", {violated} {'does' if violated == 1 else 'do'} not"
    if violated < len(failing):
        verdict += f", {len(failing) - violated} not checked by TLC"
    style = STYLES[Exit.worst(each.exit for each in reports)]
    head = [Text(f"{len(reports)} scenarios: {verdict}; {met} expectations met.", style)]
    for each in failing:
        reasons = "; ".join(each.headlines) or each.error
        head.append(Text.assemble((f"  {each.name}: ", "bold"), (reasons, STYLES[each.exit])))
    example = _command_to_repeat((failing or reports)[0])
    tail = [Text(), suggested({example: "shows its timeline", "vsync scenario --list": "lists all scenarios"}, columns)]
    names = [Text(f"  {each.name}") for each in reports if not each.exit]
    free_rows = ROWS_MAX - sum(rows(text, columns) for text in (*head, *tail))
    yield from (*head, *(names if len(names) <= free_rows else []), *tail)


def _table(reports: Sequence[ScenarioReport], arguments: argparse.Namespace) -> Table:
    table = Table()
    table.add_column("Scenario", no_wrap=True)
    for name in ("Steps", "Events", "Expected", "Met"):
        table.add_column(name, justify="right")
    table.add_column("Checker")
    if arguments.spec:
        table.add_column("TLC")
    if arguments.golden or arguments.write_golden:
        table.add_column("Golden trace")
    for each in reports:
        result, scenario = each.result, each.result.scenario
        cells = [each.name, len(scenario.steps), result.check_result.counts.events, scenario.expectations, result.met]
        verdict = "undecided" if result.check_result.conflicts else "accepts"
        cells.append(verdict if result.check_result.accepted else "rejects")
        if arguments.spec:
            cells.append("not checked" if each.spec is None else "accepts" if each.spec.accepted else "rejects")
        if arguments.golden or arguments.write_golden:
            cells.append(each.golden if each.golden in (SAME, WRITTEN) else "differs" if each.golden else "not written")
        table.add_row(*(Text(str(cell), style=STYLES[each.exit]) for cell in cells))
    return table


def _as_json(report: ScenarioReport) -> dict[str, Any]:
    result = report.result
    return {
        "name": report.name,
        "title": result.scenario.title,
        "steps": len(result.scenario.steps),
        "events": result.check_result.counts.events,
        "expectations": result.scenario.expectations,
        "met": result.met,
        "holds": report.exit is Exit.HOLDS,
        "failures": list(report.failures),
        "judgement": result.check_result.as_json(),
        "spec": report.spec.as_json() if report.spec else None,
        "golden": report.golden or None,
        "trace": str(report.trace) if report.trace else None,
    }
