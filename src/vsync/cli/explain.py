"""`vsync explain`: explains why a trace breaks a guarantee, with as few events as possible.

For each violation it prints the rule, the events with their lines, and the argument. `--minimise` also writes the
smallest part of the trace that breaks the same guarantee, and no guarantee that the whole trace keeps. Each of its
lines has the original line number in the field `line`. The same trace gives the same bytes.

`--examples` explains ten bad traces, for ten different guarantees. Five of them are long runs with planted bugs.

The verdict is "violated" if there is something to explain, "holds" if no guarantee is violated, and "not judged" if the
trace puts none to the test.

JSON: `file` (null for the examples), `explanations`, a list of objects with `guarantee`, `group`, `rule`, `events`
(objects with `line`, `process`, `sentence`), `because` (a list of sentences) and `however` (a sentence); `minimised`,
null or an object with `guarantee`, `file` and `lines` (the original lines of its events).

Spec: VSProperties. Paper: 2.4.
"""

import argparse
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import attrs
from rich.text import Text

from vsync.check.examination import Examination
from vsync.check.explain import Explanation, explanation, explanations
from vsync.check.minimise import Progress, minimised, write_minimised
from vsync.check.properties import GUARANTEES, Violation
from vsync.check.results import CheckResult, Status
from vsync.cli.layout import ROWS_MAX, command, counted, rows, suggested
from vsync.cli.options import add_terms, refuse_beside, repeat_options, terms_of
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Meter, Terminal
from vsync.errors import InputError
from vsync.traces.format import STANDARD_STREAM, Header
from vsync.traces.record import Record
from vsync.traces.saved import rereadable

DESCRIPTION = "Say why a trace breaks a guarantee: the rule, the few events that break it, and the argument."
EXAMPLES = ("vsync explain run.jsonl", "vsync explain run.jsonl --minimise -o small.jsonl", "vsync explain --examples")
ROWS_AFTER = 3
"""The rows for what follows the explanations."""
STEPS_A_NOTE = 50
"""Progress is updated after this number of questions to the judge."""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    parser.add_argument("file", nargs="?", metavar="FILE", help="a trace, or - for standard input")
    parser.add_argument("--examples", action="store_true", help="explain ten bad traces that come with vsync")
    parser.add_argument("--guarantee", metavar="NAME", help="explain only violations of this guarantee")
    parser.add_argument("--all", action="store_true", help="explain all violations, however many rows that takes")
    parser.add_argument(
        "--minimise", action="store_true", help="also write the smallest part of the trace that breaks it"
    )
    parser.add_argument("-o", "--output", metavar="FILE", help="the file for the smaller trace (needs --minimise)")
    add_terms(parser)


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    if arguments.examples != (arguments.file is None):
        raise InputError("expected either a trace or --examples, came both or neither: choose one")
    others = ("--minimise", "--output", "--guarantee", "--all")
    refuse_beside(arguments, "--examples", others, why="it explains all examples, and they are small")
    if arguments.examples:
        return _examples(terminal)
    if arguments.minimise != (arguments.output is not None):
        raise InputError("expected both --minimise and --output FILE, or neither: say where the smaller trace is to go")
    if arguments.output == STANDARD_STREAM:
        terminal.results_to_messages()
    asked = None if arguments.guarantee is None else [arguments.guarantee]
    terms = terms_of(arguments, asked)
    with rereadable(arguments.file) as path:
        examined = Examination(path, terms)
        record, check_result = examined.record(), examined.check_result
    header = attrs.evolve(examined.header, profile=terms.profile or examined.header.profile)
    with terminal.progress("asking the judge", None) as meter:
        found = explanations(record, check_result, _noted(meter, "explaining"))
    terminal.show(*_that_fit([told(each) for each in found], terminal, whole=arguments.all))
    small = None
    if arguments.minimise:
        violation = _first(check_result, arguments.file)
        small = _minimise(arguments.output, header, record, violation, found[0], terminal)
    if check_result.notes:
        terminal.show(Text(" ".join(check_result.notes), style="yellow"))
    if not found:
        terminal.show(
            Text(_nothing(check_result), style="green" if check_result.with_status(Status.HELD) else "yellow")
        )
    elif arguments.file != STANDARD_STREAM:
        file = small["file"] if small and small["file"] else arguments.file
        show = command("vsync", "show", file, *repeat_options(terms, asked or (), check_result.profile))
        terminal.show(Text(), suggested({show: "draws it"}, terminal.columns))
    fields = {"file": str(arguments.file), "explanations": [attrs.asdict(each) for each in found], "minimised": small}
    return Outcome(exit=_exit(check_result), fields=fields)


def _that_fit(explained: Sequence[Text], terminal: Terminal, *, whole: bool) -> list[Text]:
    """Returns as many explanations as fit a screen, at least one; all if `whole`, or if there is no screen."""
    shown: list[Text] = []
    for place, text in enumerate(explained):
        taken = sum(rows(each, terminal.columns) for each in (*shown, text))
        if place and terminal.is_screen and not whole and taken > ROWS_MAX - ROWS_AFTER:
            more = counted(len(explained) - place, "more violation")
            return [
                *shown,
                Text(f"There {'is' if more.startswith('1 ') else 'are'} {more}: see --all.", style="bold red"),
            ]
        shown += [Text()] * bool(place) + [text]
    return shown


def _examples(terminal: Terminal) -> Outcome:
    """Explains the examples."""
    from vsync.dev.mutants.examples import examples

    found = []
    for example in examples():
        found.append(explanation(example.record, example.violation))
        terminal.show(Text(f"{example.name}:", style="dim"), told(found[-1]), Text())
    fields = {"file": None, "explanations": [attrs.asdict(each) for each in found], "minimised": None}
    return Outcome(exit=Exit.VIOLATED, fields=fields)


def told(found: Explanation) -> Text:
    """Returns an explanation as text: the rule, the events, the argument."""
    group = f" in group {found.group}" if found.group else ""
    text = Text.assemble((f"{found.guarantee}", "bold red"), f" is broken{group}. {found.rule}\n")
    width = len(str(max(found.lines)))
    for event in found.events:
        text.append(f"  line {event.line:>{width}}", style="bold")
        text.append(f"  {event.sentence}\n")
    for step in found.because:
        text.append(f"  - {step}.\n")
    text.append(f"  - However, {found.however}.", style="bold")
    return text


def _first(check_result: CheckResult, name: str) -> Violation:
    if not check_result.violations:
        raise InputError(f"{name}: expected a trace that breaks a guarantee, but it breaks none: nothing to minimise")
    return check_result.violations[0]


def _minimise(
    path: str,
    header: Header,
    record: Record,
    violation: Violation,
    explanation: Explanation,
    terminal: Terminal,
) -> dict[str, Any]:
    if GUARANTEES[violation.guarantee].own:
        raise InputError(f"{violation.guarantee}: expected a guarantee of vsync; leave out --minimise for your own")
    with terminal.progress("asking the judge", None) as meter:
        lines = minimised(record, violation, explanation.lines, _noted(meter, "minimising"))
    write_minimised(path, header, record, lines, violation.guarantee)
    name = "standard output" if path == STANDARD_STREAM else Path(path)
    terminal.show(
        Text(f"{name}: {len(lines)} of {len(record.events)} service events, which break {violation.guarantee} as well.")
    )
    return {"guarantee": violation.guarantee, "file": None if path == STANDARD_STREAM else path, "lines": lines}


def _noted(meter: Meter, doing: str) -> Progress:
    def on_step(left: int, asked: int) -> None:
        meter.advance()
        if asked % STEPS_A_NOTE == 1:
            meter.note(f"{doing}: {left} events left")

    return on_step


def _nothing(check_result: CheckResult) -> str:
    held = check_result.with_status(Status.HELD)
    if held:
        return f"There is nothing to explain: {len(held)} guarantees held, none is violated."
    return "There is nothing to explain: the trace puts no guarantee to the test."


def _exit(check_result: CheckResult) -> Exit:
    if not check_result.accepted:
        return Exit.VIOLATED
    return Exit.HOLDS if check_result.with_status(Status.HELD) else Exit.NOT_CHECKED
