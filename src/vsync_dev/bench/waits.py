"""How long users wait for whole commands: for TLC to start, and for `vsync conform` to test a program.

Each command runs in a process of its own, and its processor time includes that of all that it starts. The speed of a
host drifts, so those who are compared take turns, and each round gives a pair of figures.
"""

import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final

import attrs

from vsync.errors import EngineError
from vsync.modelcheck.tlc.installation import find_java
from vsync.traces.format import Header
from vsync.traces.writer import TraceWriter

THIS, OTHER, PLAIN_TLC = "this release", "the other release", "plain TLC"
_MODULE: Final = r"""---- MODULE Small ----
EXTENDS Naturals
VARIABLE x
Init == x = 0
Step == x' = (x + 1) % 3
Next == Step
TypeOK == x \in 0..2
====
"""
_CONFIGURATION: Final = "INIT Init\nNEXT Next\nINVARIANT TypeOK\n"
_EVENTS: Final = (
    {"event": "install", "process": "p", "group": "g", "view": {"id": 1, "members": ["p"]}},
    {"event": "multicast", "process": "p", "group": "g", "primitive": "cbcast", "message": "m"},
    {"event": "deliver", "process": "p", "group": "g", "message": "m"},
)
_EVALUATOR: Final = """
from vsync.tla import Specification
Specification("Small.tla").start({"x": 0}).step("Step", variables={"x": 1})
"""
_STARTS: Final = (", first start", ", second start", "")
"""The first fills the cache in part, and the second makes Java's archive of classes. The third is like all later."""

Command = Sequence[str | Path]


@attrs.frozen(kw_only=True)
class Wait:
    """What one run of a command took, by the clock and in processor time."""

    seconds: float
    cpu_seconds: float


Waits = dict[str, dict[str, list[Wait]]]
"""The wait of each round, by case and by who ran it."""


def measure_starts(rounds: int, beside: Path | None, jar: Path | None, on_step: Callable[[str], object]) -> Waits:
    """Measures a model of three states, a trace of three events, and one step of the evaluator. Raises EngineError.

    `jar` is that of a plain TLC, which then checks the model too. Each round begins with an empty cache.
    """
    if jar and not jar.is_file():
        raise EngineError(f"{jar} does not exist: put a release of TLC there, or leave out --peers")
    plain: dict[str, Command] = {}
    if jar:
        plain[PLAIN_TLC] = [find_java(), "-XX:+UseParallelGC", "-cp", jar.absolute(), "tlc2.TLC", "Small"]
    cases: dict[str, Mapping[str, Command]] = {
        "the smallest model": {**_releases(beside, "models", "Small.cfg"), **plain},
        "the smallest validation": _releases(beside, "check", "--spec", "run.jsonl"),
        "the evaluator's first step": {THIS: [sys.executable, "-I", "-c", _EVALUATOR]},
    }
    waits: Waits = {}
    with tempfile.TemporaryDirectory(prefix="vsync-") as name:
        folder = Path(name, "model")
        folder.mkdir()
        (folder / "Small.tla").write_text(_MODULE, encoding="utf-8")
        (folder / "Small.cfg").write_text(_CONFIGURATION, encoding="utf-8")
        with TraceWriter(folder / "run.jsonl", Header(source="vsync bench", complete=True)) as writer:
            for event in _EVENTS:
                writer.write(event)
        for case, commands in cases.items():
            for number in range(rounds):
                on_step(f"{case}, round {number + 1}")
                with tempfile.TemporaryDirectory(dir=name) as caches:
                    for start in _STARTS:
                        for who in _in_turn(commands, number):
                            wait = _timed(commands[who], folder, XDG_CACHE_HOME=os.path.join(caches, who))
                            waits.setdefault(case + start, {}).setdefault(who, []).append(wait)
    return waits


def measure_searches(rounds: int, runs: int, beside: Path | None, on_step: Callable[[str], object]) -> Waits:
    """Measures `vsync conform` on the token ABCAST and, if Go is installed, on the Go starter. Raises EngineError."""
    waits: Waits = {}
    with tempfile.TemporaryDirectory(prefix="vsync-") as name:
        folder = Path(name)
        for case, level, program in _programs(folder):
            commands = _releases(beside, "conform", "--level", level, "--runs", str(runs), "--", *program)
            for number in range(rounds):
                on_step(f"{case}, round {number + 1}")
                for who in _in_turn(commands, number):
                    waits.setdefault(case, {}).setdefault(who, []).append(_timed(commands[who], folder))
    return waits


def _programs(folder: Path) -> Iterator[tuple[str, str, Command]]:
    """Writes each program as a user would, and yields the name of its case, its level and its command."""
    _timed(_releases(None, "examples", "examples")[THIS], folder)
    yield "conform, the token ABCAST", "views", [sys.executable, "examples/token_abcast/token_node.py"]
    if shutil.which("go"):
        _timed(_releases(None, "conform", "--init", "go")[THIS], folder)
        _timed(["go", "build", "-o", "node", "node.go"], folder)
        yield "conform, the Go starter", "fifo", [folder / "node"]


def _releases(beside: Path | None, *words: str | Path) -> dict[str, Command]:
    pythons = {THIS: Path(sys.executable), OTHER: beside}
    return {who: [python, "-I", "-m", "vsync.cli", *words] for who, python in pythons.items() if python}


def _in_turn(commands: Mapping[str, Command], round_number: int) -> list[str]:
    return list(commands)[:: -1 if round_number % 2 else 1]


def _timed(command: Command, folder: Path, **variables: str) -> Wait:
    # With PYTHONDONTWRITEBYTECODE, for example, the command's own processes would compile their modules each time.
    environment = {name: value for name, value in os.environ.items() if not name.startswith("PYTHON")} | variables
    before, began = os.times(), time.monotonic()
    try:
        done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, check=False)
    except OSError as error:
        raise EngineError(f"{command[0]} does not start: {error}") from error
    seconds, after = time.monotonic() - began, os.times()
    if done.returncode:
        said = (done.stdout + done.stderr)[-500:].decode(errors="replace")
        raise EngineError(f"measuring `{' '.join(map(str, command))}` failed: {said}")
    used = after.children_user + after.children_system - before.children_user - before.children_system
    return Wait(seconds=seconds, cpu_seconds=max(used, 0.01))  # Windows reports none
