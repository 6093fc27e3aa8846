"""`vsync replay` for several traces at once, such as the regression tests of a project."""

import argparse
import shutil
from collections.abc import Callable, Sequence
from pathlib import Path

from rich.text import Text

from vsync.cli.layout import counted
from vsync.cli.outcome import STYLES, Exit, Outcome
from vsync.cli.simulation.replay_scenarios import scenarios_in
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.sim.scenario import SUFFIX


def traces_and_program(first: str, others: Sequence[str]) -> tuple[list[str], list[str]]:
    """Split the arguments into traces and a program, which need not follow `--`.

    A folder stands for its saved runs of `vsync conform`, or for its scenarios.
    """
    traces, program = _runs_in(first) or [first], [*others]
    while program:
        word = program[0]
        found = [] if shutil.which(word) else _runs_in(word)
        if not found and not _is_trace(Path(word)):
            break
        traces += found or [word]
        del program[0]
    return traces, program


def _runs_in(word: str) -> list[str]:
    folder = Path(word)
    if not folder.is_dir():
        return []
    if not any(folder.rglob("*.jsonl")):
        return [*map(str, scenarios_in(folder))]
    from vsync.cli.conformance.saved_runs import saved_runs_in

    return [*map(str, saved_runs_in(folder) or scenarios_in(folder))]


def _is_trace(path: Path) -> bool:
    if ".jsonl" in path.suffixes or path.suffix.lower() == SUFFIX:
        return True
    if not path.is_file() or shutil.which(path):
        return False
    with path.open("rb") as file:
        return file.read(2) == b'{"'


def replay_each(
    traces: Sequence[str],
    replay: Callable[[argparse.Namespace, Terminal], Outcome],
    arguments: argparse.Namespace,
    terminal: Terminal,
) -> Outcome:
    """Replay all traces, also those after one that fails or cannot be read."""
    for option in ("step", "until", "page"):
        if getattr(arguments, option):
            raise InputError(f"--{option} is for one run, but there are {len(traces)}: name only one file")
    outcomes = []
    for trace in traces:
        arguments.file = trace
        try:
            outcomes.append(replay(arguments, terminal))
        except InputError as error:
            terminal.say(str(error) if trace in str(error) else f"{trace}: {error}")
            outcomes.append(Outcome(exit=Exit.NOT_CHECKED, fields={"file": trace}, error=str(error)))
        if outcomes[-1].exit is Exit.VIOLATED:
            terminal.note_failure(f"{trace}: the replay fails")
        terminal.show(Text())
    exits = [outcome.exit for outcome in outcomes]
    words = {Exit.HOLDS: "passed", Exit.VIOLATED: "failed", Exit.NOT_CHECKED: "without a result"}
    counts = ", ".join(f"{exits.count(code)} {word}" for code, word in words.items() if code in exits)
    terminal.show(Text(f"{counted(len(traces), 'run')}: {counts}.", STYLES[Exit.worst(exits)]))
    runs = [{**outcome.fields, "exit_code": int(outcome.exit), "error": outcome.error} for outcome in outcomes]
    return Outcome(exit=Exit.worst(exits), fields={"runs": runs})
