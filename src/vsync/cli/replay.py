"""`vsync replay`: makes a recorded run again, and compares each line with the trace.

`--step` shows each move with the actions that it caused, the variables that they changed, and the events that processes
saw. On a terminal it waits for a key after each move. The verdict is "violated" if the replay differs from the trace or
an assertion of a protocol fails, and "not judged" if there is nothing to replay, or if another version of the protocols
recorded the trace and its replay differs.

JSON: `file`, `moves` and `lines` (the numbers replayed), `truncated` (whether the last line is incomplete),
`difference` (null, or `line`, `expected` and `came`, each the object of a line or null), `failure` (null, or `line` and
`sentence`: the exception in a protocol); with `--step` also `steps`, a list of objects with `line`, `at_ms`, `words`,
`move` (its object) and `lines` (the objects of the lines that it produced).

Paper: 2.4.
"""

import argparse
import sys
from collections.abc import Iterator
from typing import Any

import attrs
from rich.text import Text

from vsync.cli.layout import command, suggested
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.steps import Storyteller, in_words
from vsync.cli.terminal import Terminal
from vsync.sim.campaign import REAL_NODES
from vsync.sim.moves import move_as_json
from vsync.sim.replay import Step, replay
from vsync.traces.format import STANDARD_STREAM, TraceReader, of_other_protocols, open_trace

DESCRIPTION = "Run a recorded run again, and compare every line with the record."
EXAMPLES = ("vsync replay run.jsonl", "vsync replay run.jsonl --step")
PROMPT = "Enter: on, a number: so many, a: all, q: no more > "


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    parser.add_argument("file", metavar="FILE", help="a trace of vsync simulate, or - for standard input")
    parser.add_argument("--step", action="store_true", help="show each move and what it changes; Enter shows the next")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    told: list[dict[str, Any]] = []
    moves, lines = 0, 0
    last: Step | None = None
    pace = _pace(arguments)
    storyteller = Storyteller()
    with open_trace(arguments.file) as reader:
        if reader.header.configuration.get(REAL_NODES):
            return _on_nodes(reader, terminal, step=arguments.step)
        for last in replay(reader):
            moves, lines = moves + 1, lines + 1 + len(last.lines)
            if arguments.step and terminal.json:
                told.append(_step_as_json(last))
            elif arguments.step:
                story = storyteller.tell(last)
                if next(pace):
                    terminal.show(story)
        truncated, name = reader.truncated, reader.name
        other = "" if last is None or last.exact else of_other_protocols(reader.header)
    assert last is not None, "a trace without moves has been refused"
    fields = {
        "file": name,
        "moves": moves,
        "lines": lines,
        "truncated": truncated,
        "difference": attrs.asdict(last.difference) if last.difference else None,
        "failure": {"line": last.line, "sentence": last.error} if last.error else None,
    }
    terminal.show(
        Text(f"{name}: not judged. {other}", style="yellow") if other else _sentence(last, name, moves, lines)
    )
    if truncated:
        terminal.show(Text("The last line stops in its middle: replayed up to there.", style="yellow"))
    if not arguments.step and arguments.file != STANDARD_STREAM:
        step = command("vsync", "replay", "--step", arguments.file)
        terminal.show(Text(), suggested({step: "tells each move, and what it changes"}, terminal.columns))
    if arguments.step and terminal.json:
        fields["steps"] = told
    verdict = Exit.HOLDS if last.exact else Exit.NOT_JUDGED if other else Exit.VIOLATED
    return Outcome(exit=verdict, fields=fields)


def _sentence(last: Step, name: str, moves: int, lines: int) -> Text:
    if last.error:
        how = "and it differs from the record" if last.difference else "as in the record"
        return Text(
            f"{name}: the move at line {last.line} ({in_words(last.move)}) ends in an error, {how}: {last.error}",
            style="bold red",
        )
    if last.difference:
        where = f"after the move at line {last.line} ({in_words(last.move)})"
        return Text(f"{name}: the replay differs {where}: {last.difference}", style="bold red")
    return Text(f"{name}: {moves} moves made again, {lines} lines as recorded.", style="green")


def _on_nodes(reader: TraceReader, terminal: Terminal, *, step: bool) -> Outcome:
    """Makes a run of whole nodes again from its seed. It has no moves; its steps are the faults and the nodes' logs."""
    from vsync.dev.nodes.campaign import replay_nodes

    recorded, difference = replay_nodes(reader)
    if step:
        terminal.show(*map(Text, recorded.timeline))
    failure = "" if difference else recorded.run.failure
    if difference:
        terminal.show(Text(f"{reader.name}: the run differs in {difference}.", style="bold red"))
    elif failure:
        terminal.show(Text(f"{reader.name}: the same run again, and it fails: {failure}.", style="bold red"))
    else:
        terminal.show(Text(f"{reader.name}: the same run again, all {recorded.run.lines} lines.", style="green"))
    fields = {
        "file": reader.name,
        "moves": 0,
        "lines": recorded.run.lines - 1,
        "truncated": reader.truncated,
        "difference": attrs.asdict(difference) if difference else None,
        "failure": {"line": recorded.run.lines, "sentence": failure} if failure else None,
        **({"steps": [], "timeline": list(recorded.timeline)} if step else {}),
    }
    return Outcome(exit=Exit.VIOLATED if difference or failure else Exit.HOLDS, fields=fields)


def _pace(arguments: argparse.Namespace) -> Iterator[bool]:
    """Yields for each step whether it is to be shown, and asks in between where somebody can answer."""
    interactive = arguments.file != "-" and sys.stdin.isatty() and sys.stdout.isatty() and not arguments.json
    ahead = 0
    while True:
        yield True
        if not interactive:
            continue
        if ahead > 0:
            ahead -= 1
            continue
        answer = _ask()
        if answer == "q":
            break
        if answer == "a":
            interactive = False
        elif answer.isdecimal():
            ahead = int(answer) - 1
    while True:
        yield False


def _ask() -> str:
    try:
        return input(PROMPT).strip().lower()
    except EOFError:
        return "q"


def _step_as_json(step: Step) -> dict[str, Any]:
    return {
        "line": step.line,
        "at_ms": step.at_ms,
        "words": in_words(step.move),
        "move": move_as_json(step.move),
        "lines": [fields for _, fields in step.lines],
    }
