"""`vsync import`: makes a trace of the logs of Corosync, JGroups or Spread.

JSON: `output`, `events` (how many), `processes` and `profile`.
"""

import argparse
from collections import Counter
from pathlib import Path

import attrs
from rich.text import Text

from vsync.check.profiles import PROFILES
from vsync.cli.layout import command as typed
from vsync.cli.layout import counted, suggested
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.traces.adapters import SYSTEMS, events_of
from vsync.traces.format import STANDARD_STREAM
from vsync.traces.writer import TraceWriter

DESCRIPTION = (
    "Make a trace of the logs of another system. `vsync examples DIR` writes clients that record Corosync and JGroups, "
    "and the manual, traces/OTHERS.md. For Spread, save what spuser prints."
)
EXAMPLES = ("vsync import corosync traces/foreign/corosync/partition -o trace.jsonl",)


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument("system", choices=SYSTEMS, type=str.lower, metavar="SYSTEM", help=", ".join(SYSTEMS))
    command.add_argument("logs", nargs="+", type=Path, metavar="LOG", help="the log of a process, or a folder of *.log")
    command.add_argument("-o", "--output", required=True, metavar="FILE", help="the trace; - for standard output")
    command.add_argument("--profile", choices=PROFILES, metavar="NAME", help="what is promised, if not the usual")
    command.add_argument("--incomplete", action="store_true", help="the logs may begin late, or end at different times")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    output, header = arguments.output, SYSTEMS[arguments.system]
    header = attrs.evolve(header, profile=arguments.profile or header.profile, incomplete=arguments.incomplete or None)
    logs = [log for given in arguments.logs for log in _meant(given)]
    if any(log.resolve() == Path(output).resolve() for log in logs):
        raise InputError(f"{output}: expected another file than the logs, which are kept: name a new one")
    if output == STANDARD_STREAM:
        terminal.results_to_messages()
    events = Counter[str]()
    with TraceWriter(output, header) as writer:
        for event in events_of(arguments.system, [*map(str, logs)]):
            writer.write(event)
            events[event["process"]] += 1
    terminal.show(
        Text(f"{output}: {counted(events.total(), 'event')} of {counted(len(logs), 'log')}, profile {header.profile}.")
    )
    if output != STANDARD_STREAM:
        terminal.show(Text(), suggested({typed("vsync", "check", "--views", output): "judges it"}, terminal.columns))
    fields = {"output": output, "events": events.total(), "processes": [*events], "profile": header.profile}
    return Outcome(exit=Exit.HOLDS, fields=fields)


def _meant(given: Path) -> list[Path]:
    logs = sorted(given.glob("*.[lL][oO][gG]*")) if given.is_dir() else [given]
    if not logs:
        raise InputError(f"{given}: expected logs (*.log), but there are none: name the files")
    return logs
