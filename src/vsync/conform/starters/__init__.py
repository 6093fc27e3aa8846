"""Small programs that pass the level `fifo` and fail the level `causal`, for `vsync conform --init`.

A starter saves its user the plumbing: it speaks the harness's protocol on standard input and output, and has reliable
FIFO links over a network that loses, duplicates and reorders packets. It stops short of causal order on purpose, so
that the user sees both a passing test and a counterexample before changing a line.

The programs are `python.txt`, `go.txt` and `javascript.txt`; read the first. They are templates, which nothing here
imports or runs. `STARTERS` gives the file name of each and the commands that build and run it, and `write_starter`
copies one into a folder.

The assignments have other starters, in `learn/course/starters`. A complete program for all levels is
`vsync.conform.reference`.
"""

from __future__ import annotations

from pathlib import Path
from typing import Final, NamedTuple

from vsync.errors import InputError
from vsync.traces.writer import write_whole


class Starter(NamedTuple):
    """A starter's file, and the commands that build and run it in its folder."""

    file: str
    build: tuple[str, ...]
    run: tuple[str, ...]


STARTERS: Final = {
    "python": Starter("node.py", (), ("python3", "node.py")),
    "go": Starter("node.go", ("go", "build", "-o", "node", "node.go"), ("./node",)),
    "javascript": Starter("node.cjs", (), ("node", "node.cjs")),
}


def write_starter(language: str, folder: Path) -> Path:
    """Write the starter in a language into a folder, and return its path. Raises InputError if it exists."""
    path = folder / STARTERS[language].file
    if path.exists() or path.is_symlink():
        raise InputError(f"{path} already exists: move it away, or name another folder with --output")
    folder.mkdir(parents=True, exist_ok=True)
    write_whole(path, Path(__file__).with_name(f"{language}.txt").read_text(encoding="utf-8"))
    return path
