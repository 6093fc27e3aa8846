"""Reads the tables of planted bugs, and builds each program once, with all its bugs behind a switch.

`PROGRAM NAME` runs with the bug of that name, and `PROGRAM` alone is correct.
"""

import re
import shutil
import subprocess
import tomllib
from pathlib import Path

import attrs
import msgspec

from vsync.conform import Scenario, Settings
from vsync.conform.moves import Move

SOURCE = Path(__file__).parent
LEVELS = {"sequencer": "state", "ring": "views", "raft": "log"}
"""The programs, each with the level at which it is tested."""
HALVES = ("open", "held-out")

_MOVES = {kind.__name__.lower(): kind for kind in Move.__args__}
_FUNCTION = re.compile(r"^(func [^\n]*\{\n)(.*?)^\}\n", re.MULTILINE | re.DOTALL)  # as gofmt lays it out
_SWITCH = """package main

import "os"

var planted = append(os.Args, "")[1]
"""


@attrs.frozen(kw_only=True)
class Bug:
    """A mistake in a program, with a run that shows it. README.md describes the fields."""

    program: str
    name: str
    mistake: str
    edits: list[list[str]]
    nodes: int
    moves: str
    breaks: str

    def __str__(self) -> str:
        return f"{self.program}.{self.name}"

    @property
    def settings(self) -> Settings:
        return Settings(level=LEVELS[self.program])

    @property
    def scenario(self) -> Scenario:
        moves = [_move(*text.split()) for text in re.split(r"[;\n]", self.moves) if text.strip()]
        return msgspec.convert({"nodes": self.nodes, "moves": moves}, Scenario, strict=False)


def _move(word: str, *values: str) -> dict[str, object]:
    """Return a move from its name and its fields in order. A list of nodes has commas, or is `-` if it is empty."""
    move: dict[str, object] = {"move": word}
    for field, value in zip(_MOVES[word].__struct_fields__[: len(values)], values, strict=True):
        move[field] = re.findall(r"\w+", value) if field in ("side", "reaching", "nodes") else value
    return move


def read_bugs(half: str) -> list[Bug]:
    """Return the bugs of one half."""
    tables = tomllib.loads((SOURCE / f"{half}.toml").read_text())
    return [Bug(program=program, name=name, **bug) for program in tables for name, bug in tables[program].items()]


def build(folder: Path, program: str, bugs: list[Bug]) -> Path:
    """Copy the sources into a folder, plant those of the bugs that belong to a program, and return its executable."""
    shutil.copytree(SOURCE, folder, dirs_exist_ok=True)
    bugs = [bug for bug in bugs if bug.program == program]
    sources = {file: file.read_text() for file in sorted((folder / program).glob("*.go"))}
    bodies = [body for text in sources.values() for _, body in _FUNCTION.findall(text)]
    for bug in bugs:
        for old, _ in bug.edits:
            if (count := sum(body.count(old) for body in bodies)) != 1:
                raise ValueError(f"{bug}: {old!r} must occur once in the bodies of functions, not {count} times")
    for file, text in sources.items():
        file.write_text(_FUNCTION.sub(lambda function: _with_bugs(*function.groups(), bugs), text))
    (folder / program / "planted.go").write_text(_SWITCH)
    executable = folder / "bin" / program
    command = ["go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", executable, f"./{program}"]
    subprocess.run(command, cwd=folder, check=True)
    return executable


def _with_bugs(head: str, body: str, bugs: list[Bug]) -> str:
    """Return a function with one branch for each bug that changes its body, and a last one that is correct."""
    branches = ""
    for bug in bugs:
        changed = body
        for old, new in bug.edits:
            changed = changed.replace(old, new)
        if changed != body:
            branches += f'if planted == "{bug.name}" {{\n{changed}}} else '
    return f"{head}{branches}{{\n{body}}}\n}}\n"
