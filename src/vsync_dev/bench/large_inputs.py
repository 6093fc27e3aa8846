"""The processor time and memory of the commands that read a trace, as the trace grows.

The traces have five members, who take turns to multicast ABCASTs and CBCASTs. Each command runs in a process of its
own, start included, since that is what a user waits for. Another release may take turns with this one.
"""

import json
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, Final

import attrs

from vsync.check.histories.history import History
from vsync.errors import EngineError
from vsync.traces.format import Header
from vsync.traces.writer import TraceWriter

MEMBERS: Final = ("p1", "p2", "p3", "p4", "p5")
MANY_GROUPS: Final = 100
OPERATIONS_PER_UNKNOWN: Final = 70
EVENTS_PER_OPERATION: Final = 65
"""The history has so many times fewer operations than the long trace has events."""
_MEASURED: Final = """
import json, sys, time
from vsync.cli import main
code, seconds = main(sys.argv[1:]), time.process_time()
from vsync_dev.bench.alone import peak_mb
print(json.dumps({"exit_code": code, "cpu_seconds": seconds, "peak_mb": peak_mb()}), file=sys.stderr)
"""


@attrs.frozen(kw_only=True)
class CommandCost:
    """What one run of a command took."""

    exit_code: int
    cpu_seconds: float
    peak_mb: float | None


@attrs.frozen(kw_only=True)
class Case:
    """A command on one input, with its cost in this release and perhaps in another."""

    command: str
    input: str
    here: CommandCost
    beside: CommandCost | None


def measure_commands(events: int, beside: Path | None, on_step: Callable[[str], object]) -> Iterator[Case]:
    """Measures traces of a tenth of these events, of all, and of all in many groups. Raises EngineError."""
    with tempfile.TemporaryDirectory(prefix="vsync-") as name:
        folder = Path(name)
        for command, given, words in _cases(folder, events):
            on_step(f"{command}, {given}")
            here = _cost(Path(sys.executable), words, folder)
            other = _cost(beside, words, folder) if beside else None
            yield Case(command=command, input=given, here=here, beside=other)


def _cases(folder: Path, events: int) -> Iterator[tuple[str, str, str]]:
    """Writes each input, and yields the name of each command on it, that of the input, and the command's words."""
    for size, groups in ((events // 10, 1), (events, 1), (events, MANY_GROUPS)):
        for file, is_swapped in (("run.jsonl", False), ("swapped.jsonl", True)):
            with TraceWriter(folder / file, Header(source="vsync bench", complete=True)) as writer:
                for fields in _events(size, groups, is_swapped=is_swapped):
                    writer.write(fields)
        given, middle = f"{size:,} events" + f", {groups} groups" * (groups > 1), size // 2 + 1
        yield "check", given, "check run.jsonl"
        yield "explain, one swapped pair", given, "explain swapped.jsonl"
        yield "show", given, "show run.jsonl -o run.html"
        yield "show --around", given, f"show run.jsonl --around {middle} -o run.html"
        yield "show --from --to", given, f"show run.jsonl --from {middle} --to {middle + 90} -o run.html"
        yield "an SVG of the swapped pair", given, "show swapped.jsonl -o run.svg"
        yield "replay without moves", given, "replay run.jsonl"
    _write_history(folder / "history.jsonl", operations := events // EVENTS_PER_OPERATION)
    yield "check, a read that nobody wrote", f"{operations:,} operations", "check history.jsonl --model register"


def _events(events: int, groups: int, *, is_swapped: bool) -> Iterator[dict[str, Any]]:
    """Yields a legal run. But if it `is_swapped`, one member delivers two ABCASTs in the middle in the wrong order."""
    view = {"id": 1, "members": MEMBERS}
    yield from (
        {"event": "install", "process": p, "group": f"g{g}", "view": view} for g in range(groups) for p in MEMBERS
    )
    messages = events // (1 + len(MEMBERS))
    for number in range(messages):
        about = {"group": f"g{number % groups}", "message": f"m{number}"}
        sender, primitive = MEMBERS[number % len(MEMBERS)], "abcast" if number % 2 else "cbcast"
        yield {"event": "multicast", "process": sender, "primitive": primitive, **about}
        yield from ({"event": "deliver", "process": p, **about} for p in MEMBERS)
        if number == messages // 2:
            for sender, message in (("p1", "x"), ("p3", "y")):
                yield {
                    "event": "multicast",
                    "process": sender,
                    "primitive": "abcast",
                    "group": "g0",
                    "message": message,
                }
            for p in MEMBERS:
                order = "yx" if is_swapped and p == "p2" else "xy"
                yield from ({"event": "deliver", "process": p, "group": "g0", "message": message} for message in order)


def _write_history(path: Path, operations: int) -> None:
    """Writes the history of a register. Some writes have an unknown outcome, and the last read is wrong."""
    history = History(path)
    for number in range(0, operations, 2):
        write = history.invoke(f"w{number}", "write", number)
        if number % OPERATIONS_PER_UNKNOWN:
            write.ok()
            history.invoke("reader", "read").ok(number)
        else:
            history.invoke(f"r{number}", "cas", [number - 2, number + 1])
    history.invoke("reader", "read").ok(-1)
    history.close()


def _cost(python: Path, words: str, folder: Path) -> CommandCost:
    command = [str(python), "-I", "-c", _MEASURED, *words.split()]
    try:
        done = subprocess.run(command, cwd=folder, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, check=False)
    except OSError as error:
        raise EngineError(f"{python} does not start ({error}): give the path of a Python that has vsync") from error
    if done.returncode:
        raise EngineError(f"measuring `vsync {words}` failed: {done.stderr[-500:].decode(errors='replace')}")
    return CommandCost(**json.loads(done.stderr.splitlines()[-1]))
