"""`vsync import`: converts logs of Corosync, JGroups or Spread to a trace.

JSON: `output`, `events` (how many), `processes` and `profile`.
"""

import argparse
from collections import Counter
from pathlib import Path

import attrs
from rich.text import Text

from vsync.check.profiles import PROFILES
from vsync.cli.layout import command, counted, suggested
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.traces.adapters import SYSTEMS, events_of
from vsync.traces.format import STANDARD_STREAM
from vsync.traces.writer import TraceWriter

DESCRIPTION = (
    "Convert the logs of another group communication system to a trace for 'vsync check'. 'vsync examples DIR' copies "
    "clients that record Corosync and JGroups. For Spread, save the output of spuser. See docs/guides/other-systems.md."
)
EXIT_CODES = {0: "the trace was written", 2: "a log cannot be read, or the trace cannot be written"}
EXAMPLES = ("vsync import corosync traces/foreign/corosync/partition -o trace.jsonl",)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the command."""
    parser.add_argument("system", choices=SYSTEMS, type=str.lower, metavar="SYSTEM", help=", ".join(SYSTEMS))
    parser.add_argument(
        "logs", nargs="+", type=Path, metavar="LOG", help="the log of a process, or a directory of *.log"
    )
    parser.add_argument("-o", "--output", required=True, metavar="FILE", help="the trace to write, or - for stdout")
    parser.add_argument("--profile", choices=PROFILES, metavar="NAME", help="override the system's usual profile")
    parser.add_argument("--incomplete", action="store_true", help="the logs may begin late, or end at different times")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command."""
    output, header = arguments.output, SYSTEMS[arguments.system]
    header = attrs.evolve(header, profile=arguments.profile or header.profile, incomplete=arguments.incomplete or None)
    logs = [log for given in arguments.logs for log in _log_files(given)]
    if any(log.resolve() == Path(output).resolve() for log in logs):
        raise InputError(f"{output}: the output would overwrite a log. Choose another file.")
    if output == STANDARD_STREAM:
        terminal.results_to_messages()
    events = Counter[str]()
    with TraceWriter(output, header) as writer:
        for event in events_of(arguments.system, [*map(str, logs)]):
            writer.write(event)
            events[event["process"]] += 1
    terminal.show(
        Text(
            f"{output}: {counted(events.total(), 'event')} from {counted(len(logs), 'log')}, profile {header.profile}."
        )
    )
    if output != STANDARD_STREAM:
        terminal.show(Text(), suggested({command("vsync", "check", "--views", output): "checks it"}, terminal.columns))
    fields = {"output": output, "events": events.total(), "processes": [*events], "profile": header.profile}
    return Outcome(exit=Exit.HOLDS, fields=fields)


def _log_files(given: Path) -> list[Path]:
    logs = sorted(given.glob("*.[lL][oO][gG]*")) if given.is_dir() else [given]
    if not logs:
        raise InputError(f"{given}: no *.log files in this directory. Name the files instead.")
    return logs
