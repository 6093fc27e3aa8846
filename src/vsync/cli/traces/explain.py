"""`vsync explain`: explains why a trace violates a guarantee, with as few events as possible.

For each violation it prints the rule, the events with their lines, and the argument. `--minimise` also writes a
small part of the trace that violates the same guarantee, and no guarantee that the whole trace satisfies. Each of
its lines has the original line number in the field `line`. The output is deterministic.

`--examples` explains ten bad traces, for ten different guarantees. Five of them are long runs with planted bugs.

JSON: `file` (null for the examples), `explanations`, a list of objects with `guarantee`, `group`, `rule`, `events`
(objects with `line`, `process`, `sentence`), `because` (a list of sentences) and `however` (a sentence); `minimised`,
null or an object with `guarantee`, `file` and `lines` (the original lines of its events). Without a violation,
`unused` has a phrase for each cause of `--allow` that applies. If the application has failed in a simulated run,
`failure` is its error, and `divergence` is null or has `sentence`, `steps` (pairs of number and words), `advice`
(a list of sentences), and the `step` in which it takes effect.

Spec: VSProperties. Paper: 2.4.
"""

import argparse
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import attrs
import msgspec
from rich.console import Group
from rich.text import Text

from vsync.check.explanations.explain import Explanation, explanation, explanations
from vsync.check.explanations.minimise import Progress, minimised, write_minimised
from vsync.check.file_check import FileCheck
from vsync.check.guarantees.properties import GUARANTEES, Violation
from vsync.check.results import CheckResult
from vsync.check.show.naming import group_names, named
from vsync.check.statuses import Status
from vsync.check.unused import CAUSES, unexcused
from vsync.check.verdict import missing_event, verdict_of
from vsync.cli.guarantee_options import add_check_options, check_options, repeat_options
from vsync.cli.layout import ROWS_MAX, Hanging, command, counted, rows, suggested
from vsync.cli.options import output_file, refuse_beside
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Meter, Terminal
from vsync.cli.traces.conflicts import render_conflicts
from vsync.cli.traces.unused import add_allow, concluded
from vsync.errors import InputError
from vsync.files.whole_files import is_private
from vsync.outputs import check_derived_trace
from vsync.traces.files import rereadable
from vsync.traces.format import CONFORM, STANDARD_STREAM, Failure, Header, failure_of
from vsync.traces.record import Record

DESCRIPTION = (
    "Explain why a trace violates a guarantee: the rule, the few events that violate it, and the argument. For a "
    "simulated run whose replicas differ, show the first divergence.\n\n"
    "--minimise stores your options in the header of the smaller trace, so others can check that trace without them."
)
EXAMPLES = ("vsync explain run.jsonl", "vsync explain run.jsonl --minimise -o small.jsonl", "vsync explain --examples")
EXIT_CODES = {
    0: "every guarantee that was checked holds",
    1: "a violation, or the failure of a simulated application, was explained",
    2: "the trace is invalid or undecided, exercises no guarantee, has nothing to minimise, or does not show its "
    "run's failure",
}
FOOTER_ROWS = 3
CHECKS_PER_NOTE = 50
"""The progress note is updated after this many runs of the checker."""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the command."""
    parser.add_argument("file", nargs="?", metavar="FILE", help="a trace, or - for standard input")
    parser.add_argument("--examples", action="store_true", help="explain ten bad traces that come with vsync")
    parser.add_argument("--guarantee", metavar="NAME", help="explain only violations of this guarantee")
    parser.add_argument("--all", action="store_true", help="also show explanations that do not fit the screen")
    parser.add_argument("--minimise", action="store_true", help="with -o: also shrink the trace, keeping a violation")
    parser.add_argument(
        "-o", "--output", type=output_file, metavar="FILE", help="with --minimise: the file for the smaller trace"
    )
    add_check_options(parser)
    add_allow(parser, *CAUSES)


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command."""
    if arguments.examples != (arguments.file is None):
        raise InputError("give either a trace or --examples")
    others = ("--minimise", "--output", "--guarantee", "--all")
    refuse_beside(arguments, "--examples", others, why="the examples are small, and all are explained")
    if arguments.examples:
        return _examples(terminal)
    if arguments.minimise != (arguments.output is not None):
        raise InputError("--minimise and --output FILE must be given together")
    if arguments.output == STANDARD_STREAM:
        terminal.results_to_messages()
    elif arguments.output:
        check_derived_trace(Path(arguments.output), [Path(arguments.file)])
    requested = None if arguments.guarantee is None else [arguments.guarantee]
    options = check_options(arguments, requested)
    with rereadable(arguments.file) as path:
        loaded = FileCheck(path, options)
        record, check_result = loaded.record(), loaded.check_result
        if not check_result.accepted:
            terminal.note_failure(f"{arguments.file}: {check_result.verdict}")
        names = group_names(loaded)
        of_a_log = explanations_of_a_log(loaded.header, path)
    if of_a_log and not (requested or arguments.minimise):
        _show_explanations(of_a_log, terminal, complete=True)
        told = [attrs.asdict(each) for each in of_a_log]
        return Outcome(
            exit=Exit.VIOLATED, fields={"file": str(arguments.file), "explanations": told, "minimised": None}
        )
    failure = failure_of(loaded.header)
    if failure and not (check_result.violations or requested or arguments.minimise):
        return _explain_failure(failure, check_result, arguments.file, terminal)
    header = loaded.header_for_part()
    with terminal.progress("checking", None) as meter:
        found = explanations(record, check_result, _progress(meter, "explaining"))
    _show_explanations([named(each, names) for each in found], terminal, complete=arguments.all)
    smaller = None
    if arguments.minimise:
        violation = _first_violation(check_result, arguments.file)
        smaller = _minimise(arguments.file, arguments.output, header, record, violation, found[0], terminal)
    if check_result.notes:
        terminal.show(Text(" ".join(check_result.notes), style="yellow"))
    unseen = None if found or requested else _failure_outside_the_events(header)
    if not found and check_result.failure:
        terminal.show(Text("Its events alone do not show that. `vsync models` tells the whole run.", style="yellow"))
    elif not found and check_result.conflicts:
        terminal.show(*render_conflicts(check_result, names))
    elif unseen:
        replay = command("vsync", "replay", arguments.file, "--", "PROGRAM")
        terminal.show(Text(f"The run failed {unseen}, which its events alone cannot show.", style="yellow"))
        terminal.show(Text(), suggested({replay: "repeats and explains it"}, terminal.columns))
    elif not found and (missing := missing_event(check_result)):
        unknown = ", ".join(sorted(check_result.unknown))
        problem = f"Not checked: there is no event named {missing}, and events of unknown kinds were skipped: {unknown}"
        terminal.show(Text(f"{problem}. If one of them means {missing}, rename it.", style="yellow"))
    elif not found:
        terminal.show(Text(_nothing_to_explain(check_result), style="green" if check_result.holds else "yellow"))
    elif arguments.file != STANDARD_STREAM:
        file = smaller["file"] if smaller and smaller["file"] else arguments.file
        show = command("vsync", "show", file, *repeat_options(options, requested or (), check_result.profile))
        terminal.show(Text(), suggested({show: "draws it"}, terminal.columns))
    fields = {"file": str(arguments.file), "explanations": [attrs.asdict(each) for each in found], "minimised": smaller}
    code = Exit.NOT_CHECKED if unseen else Exit(verdict_of(check_result).code)
    outcome = Outcome(exit=code, fields=fields)
    return outcome if found else concluded(outcome, check_result.unused, arguments.allow, terminal)


def explanations_of_a_log(header: Header, path: Path | str) -> tuple[Explanation, ...]:
    """Return the violation in a run of `vsync conform --level log`, whose rules the checker of traces lacks."""
    if CONFORM not in header.configuration:
        return ()
    from vsync.conform.evidence import explained_log

    return explained_log(header, path)


def _explain_failure(failure: Failure, check_result: CheckResult, file: str, terminal: Terminal) -> Outcome:
    """Explain a simulated run in which vsync has kept its guarantees, and the application has failed."""
    from vsync.testing.failed_runs import divergence_commands
    from vsync.testing.states import ReplicasDiffer

    terminal.show(Text("No guarantee is violated, but the application fails.", style="bold red"))
    terminal.show(Text(str(ReplicasDiffer(failure.error, tuple(failure.table)))))
    terminal.show(*map(Text, failure.divergence.lines() if failure.divergence else failure.steps))
    commands = {} if file == STANDARD_STREAM else {command("vsync", "show", file): "draws it"}
    if failure.divergence and failure.journals and failure.main:
        commands |= divergence_commands(failure.divergence, failure.journals, failure.main)
    if commands:
        terminal.show(Text(), suggested(commands, terminal.columns))
    fields: dict[str, Any] = {"file": file, "explanations": [], "minimised": None, "unused": dict(check_result.unused)}
    told = {"failure": failure.error, "divergence": msgspec.to_builtins(failure.divergence)}
    return Outcome(exit=Exit.VIOLATED, fields={**fields, **told})


def _failure_outside_the_events(header: Header) -> str | None:
    """Return the rule that a run of `vsync conform` broke, if only the harness checks it, as it does progress."""
    match header.configuration.get(CONFORM):
        case {"failure": str(rule)} if rule.isidentifier() and rule not in GUARANTEES:
            return rule
    return None


def _show_explanations(found: Sequence[Explanation], terminal: Terminal, *, complete: bool) -> None:
    """Print as many explanations as fit a screen, at least one; all if `complete`, or if there is no screen."""
    left = ROWS_MAX - FOOTER_ROWS
    for index, each in enumerate(map(render_explanation, found)):
        left -= rows(each, terminal.columns) + bool(index)
        if index and left < 0 and terminal.is_screen and not complete:
            more = counted(len(found) - index, "more violation")
            terminal.show(
                Text(f"There {'is' if more.startswith('1 ') else 'are'} {more}: see --all.", style="bold red")
            )
            return
        terminal.show(*([Text()] if index else []), each)


def _examples(terminal: Terminal) -> Outcome:
    """Explain the examples."""
    from vsync.sim.mutants.examples import examples

    found = []
    for example in examples():
        found.append(explanation(example.record, example.violation))
        terminal.show(Text(f"{example.name}:", style="dim"), render_explanation(found[-1]), Text())
    fields = {"file": None, "explanations": [attrs.asdict(each) for each in found], "minimised": None}
    return Outcome(exit=Exit.VIOLATED, fields=fields)


def explanation_lines(found: Explanation) -> list[Hanging]:
    """Return the lines of an explanation: the rule, the events, and the argument."""
    group = f" in group {found.group}" if found.group else ""
    width = len(str(max(found.lines)))
    return [
        Hanging("", Text.assemble((found.guarantee, "bold red"), f" is broken{group}. {found.rule}")),
        *(Hanging(Text(f"  line {each.line:>{width}}  ", style="bold"), Text(each.sentence)) for each in found.events),
        *(Hanging("  - ", Text(f"{step}.")) for step in found.because),
        Hanging("  - ", Text(f"However, {found.however}.", style="bold")),
    ]


def render_explanation(found: Explanation) -> Group:
    """Return an explanation as one renderable."""
    return Group(*explanation_lines(found))


def _first_violation(check_result: CheckResult, name: str) -> Violation:
    if not check_result.violations:
        if check_result.conflicts:
            raise InputError(f"{name}: the trace is {check_result.verdict}. If its logs are whole, add --complete.")
        raise InputError(f"{name}: the trace violates no guarantee, so there is nothing to minimise")
    return check_result.violations[0]


def _minimise(
    source: str,
    path: str,
    header: Header,
    record: Record,
    violation: Violation,
    explanation: Explanation,
    terminal: Terminal,
) -> dict[str, Any]:
    if GUARANTEES[violation.guarantee].own:
        raise InputError(f"--minimise does not support custom guarantees such as {violation.guarantee}")
    with terminal.progress("checking", None) as meter:
        lines = minimised(record, violation, explanation.lines, _progress(meter, "minimising"))
    write_minimised(path, header, record, lines, violation.guarantee, private=is_private([Path(source)], Path(path)))
    name = "standard output" if path == STANDARD_STREAM else Path(path)
    terminal.show(
        Text(
            f"{name}: {len(lines)} of {len(record.events)} service events, which violate {violation.guarantee} as well."
        )
    )
    return {"guarantee": violation.guarantee, "file": None if path == STANDARD_STREAM else path, "lines": lines}


def _progress(meter: Meter, doing: str) -> Progress:
    def on_step(left: int, checks: int) -> None:
        meter.advance()
        if checks % CHECKS_PER_NOTE == 1:
            meter.note(f"{doing}: {left} events left")

    return on_step


def _nothing_to_explain(check_result: CheckResult) -> str:
    held = check_result.with_status(Status.HELD)
    if held and not check_result.holds and not unexcused(check_result.unused, check_result.allowed):
        return f"No violation was found, but the trace is {check_result.verdict}."
    if held:
        return f"There is nothing to explain: {counted(len(held), 'guarantee')} held, none is violated."
    return "There is nothing to explain: the trace exercises no guarantee."
