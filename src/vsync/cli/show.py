"""`vsync show`: draws a trace as a space-time diagram, on an HTML page or as an SVG, each a single file.

Processes are lines, views are bands, and messages are arrows. Time is logical and runs downwards. If the trace breaks a
guarantee, the events of the violation are marked and explained. If the trace is too long, only the part around the
violation is drawn, or else the beginning. `--from`, `--to` and `--around` choose another part.

The verdict is "violated" if the trace breaks a guarantee, and otherwise "holds".

JSON: `file`, `output`, `group` (the one that is shown first, null for all), `groups` (the names of all that are drawn),
`events` (how many the first diagram has), `explanations` (as in `vsync explain`).

Spec: VSProperties, VSGroups.
"""

import argparse
import contextlib
import sys
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path

import attrs
from rich.text import Text

from vsync.check.examination import Examination
from vsync.check.explain import Explanation, explanations
from vsync.check.properties import GUARANTEES
from vsync.check.results import CheckResult, Status
from vsync.cli.layout import command, suggested
from vsync.cli.options import add_terms, positive, repeat_options, terms_of
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.show.choice import Part, groups_of, of_group, rows_of
from vsync.show.layout import laid_out
from vsync.show.page import Sheet, as_page
from vsync.show.svg import as_file
from vsync.traces.format import DEFAULT_GROUP, STANDARD_STREAM, Stepped, failure_of, open_trace
from vsync.traces.record import Record
from vsync.traces.saved import opened, rereadable

DESCRIPTION = (
    "Draw a trace: processes are lines, views are bands, messages are arrows. Events that break a guarantee are marked "
    "and explained. The page is one file that needs no network."
)
EXAMPLES = ("vsync show run.jsonl", "vsync show run.jsonl -o run.svg --around 120")
ALL = "all groups"
SHEETS_MAX = 12
"""The largest number of groups on a page, if no group is chosen."""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    parser.add_argument("file", metavar="FILE", help="a trace, or a counterexample of Apalache (.itf.json)")
    parser.add_argument("-o", "--output", metavar="FILE", help="a .html page or a .svg picture (FILE.html)")
    parser.add_argument("--group", metavar="NAME", help="draw only this group")
    parser.add_argument(
        "--guarantee", metavar="NAME", help="if several are broken, mark the events that break this one"
    )
    parser.add_argument("--from", dest="first", type=positive, metavar="LINE", help="begin with this line")
    parser.add_argument("--to", dest="last", type=positive, metavar="LINE", help="end with this line")
    parser.add_argument("--around", type=positive, metavar="LINE", help="draw only the events around this line")
    add_terms(parser)


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    output = _output(arguments)
    if str(output) == STANDARD_STREAM:
        terminal.results_to_messages()
    asked = [] if arguments.guarantee is None else [arguments.guarantee]
    is_itf = arguments.file.lower().endswith(".itf.json")
    with (_from_itf if is_itf else rereadable)(arguments.file) as path:
        examined = Examination(path, terms_of(arguments, None, asked))
        record, check_result, flushes = examined.record(whole=True), examined.check_result, _flushes(str(path))
        found = _explained(examined.record(), check_result, arguments.guarantee)
    if not record.events:
        raise InputError(f"{arguments.file}: expected service events to draw, but there are none")
    groups = _groups(record, arguments.group, found)
    part = Part(first=arguments.first, last=arguments.last, around=arguments.around)
    sheets = [_sheet(record, group, part, found, flushes) for group in groups]
    failure = failure_of(examined.header)
    holds = check_result.accepted and not failure and not is_itf
    verdict = f"The application fails. {failure.error}." if failure else _verdict(check_result)
    if is_itf and check_result.accepted:
        verdict = "A counterexample of a model: the variables in its first state, and what each step changes."
    name = Path(arguments.file).name
    if str(output).endswith(".svg"):
        text = as_file(sheets[0].diagram, record, f"{name}: {sheets[0].note or verdict}", next(iter(found), None))
    else:
        text = as_page(sheets, record, name, verdict, found, failure)
    _write(output, text)
    shown = len(sheets[0].diagram.spots)
    terminal.show(Text(f"{output}: {shown} of {len(record.events)} events drawn{_others(groups, output)}."))
    terminal.show(Text(verdict, style="green" if holds else "bold red"))
    if found and not is_itf:
        explain = command(
            "vsync", "explain", arguments.file, *repeat_options(examined.terms, asked, check_result.profile)
        )
        terminal.show(Text(), suggested({explain: "says why, event by event"}, terminal.columns))
    fields = {
        "file": str(arguments.file),
        "output": str(output),
        "group": groups[0],
        "groups": [group for group in groups if group is not None],
        "events": shown,
        "explanations": [attrs.asdict(each) for each in found],
    }
    return Outcome(exit=Exit.HOLDS if check_result.accepted and not failure else Exit.VIOLATED, fields=fields)


@contextlib.contextmanager
def _from_itf(file: Path | str) -> Iterator[Path]:
    """Gives a counterexample of Apalache as a trace."""
    from vsync.engines.behaviours import write_drawing
    from vsync.engines.itf import read_itf

    with opened(file) as source, tempfile.TemporaryDirectory(prefix="vsync-") as folder:
        write_drawing(read_itf(source.read(), name=str(file)), path := Path(folder) / "run.jsonl", source=str(file))
        yield path


def _others(groups: Sequence[str | None], output: Path | str) -> str:
    """Returns where the other groups are, if there are several."""
    if not groups[1:]:
        return ""
    others = "--group draws another" if str(output).endswith(".svg") else "the page has the others, too"
    return f", those of {ALL if groups[0] is None else f'group {groups[0]}'}; {others}"


def _explained(record: Record, check_result: CheckResult, asked: str | None) -> list[Explanation]:
    """Returns the explanations, that of the guarantee that was asked for first."""
    broken = dict.fromkeys(violation.guarantee for violation in check_result.violations)
    if asked is not None and asked not in broken:
        remedy = f"choose from {', '.join(broken)}" if broken else "it breaks none, so leave out --guarantee"
        raise InputError(f"expected a guarantee that the trace breaks, came {asked}: {remedy}")
    return sorted(explanations(record, check_result), key=lambda each: each.guarantee != asked)


def _output(arguments: argparse.Namespace) -> Path | str:
    if arguments.around is not None and (arguments.first is not None or arguments.last is not None):
        raise InputError("expected either --around or --from and --to, but came both: choose one")
    if arguments.file == STANDARD_STREAM:
        raise InputError("expected a file, but came standard input, which cannot be read twice: write it to a file")
    output = arguments.output or Path(arguments.file.removesuffix(".gz").removesuffix(".zst")).with_suffix(".html").name
    if output != STANDARD_STREAM and not str(output).endswith((".html", ".htm", ".svg")):
        raise InputError(f"expected an output that ends with .html or .svg, but came {output}: name it so")
    return output


def _groups(record: Record, asked: str | None, found: Sequence[Explanation]) -> list[str | None]:
    """Returns the groups to be drawn, the most interesting first; None is all of them together."""
    groups = groups_of(record) or [DEFAULT_GROUP]
    if asked is not None:
        if asked not in groups:
            named = ", ".join(group for group in groups if group) or "none with a name"
            raise InputError(f"expected a group of the trace, but came {asked}: there are {named}")
        return [asked]
    if len(groups) == 1:
        return list(groups)
    ordered: list[str | None] = [*groups[:SHEETS_MAX], None]
    first = found[0].group if found else groups[0]
    first_of_all = None if first not in groups or (found and GUARANTEES[found[0].guarantee].across_groups) else first
    return [first_of_all, *(group for group in ordered if group != first_of_all)]


def _sheet(
    record: Record,
    group: str | None,
    part: Part,
    found: Sequence[Explanation],
    flushes: Sequence[tuple[str, int]],
) -> Sheet:
    events = of_group(record, group)
    marked = [event.line for event in found[0].events] if found else []
    missing = [line for line in marked if line not in {event.line for event in events}]
    if found and group == found[0].group:
        events = sorted([*events, *record.only(missing)], key=lambda event: event.line)
    rows, said = rows_of(record, events, part, marked)
    diagram = laid_out(record, events, group=group, rows=rows, marked=marked, flushes=flushes)
    name = ALL if group is None else group or "the group"
    note = f"{len(diagram.spots)} of {len(events)} events: {said}" if said else ""
    return Sheet(name=name, note=note, diagram=diagram)


def _flushes(path: str) -> list[tuple[str, int]]:
    """Returns when processes began to flush, as far as the trace has protocol events: a process, or a site."""
    with open_trace(path) as reader:
        return [
            (event.process or event.site or "", event.line)
            for event in reader
            if isinstance(event, Stepped) and event.action == "Flush!Forward"
        ]


def _verdict(check_result: CheckResult) -> str:
    if not check_result.accepted:
        broken = ", ".join(dict.fromkeys(violation.guarantee for violation in check_result.violations))
        return f"Violated: {broken}."
    held = len(check_result.with_status(Status.HELD))
    return f"No guarantee is violated, {held} held."


def _write(output: Path | str, text: str) -> None:
    if str(output) == STANDARD_STREAM:
        sys.stdout.buffer.write(text.encode())
        return
    try:
        Path(output).write_text(text, encoding="utf-8")
    except OSError as problem:
        raise InputError(f"{output}: expected a place to write a diagram to, but: {problem.strerror}") from problem
