"""Small programs to begin with, for `vsync conform --init`. They are templates, which nothing here imports or runs.

A starter saves its user the plumbing: it speaks the harness's protocol on standard input and output.

`python.txt`, `go.txt` and `javascript.txt` are for group communication; read the first. Each has reliable FIFO links
over a network that loses, duplicates and reorders packets. It stops short of causal order on purpose, so that the user
sees both a passing test and a counterexample before changing a line.

Each folder in `log` is an adapter for the level `log`, around a very small Raft that the user replaces by a library.
The one in Go runs goroutines and timers in virtual time. All pass.

The assignments have other starters, in `learn/course/starters`. A complete program for all levels is
`vsync.conform.reference`.
"""

from __future__ import annotations

from pathlib import Path
from typing import Final, NamedTuple

from vsync.files.whole_files import write_files
from vsync.outputs import check_unnamed, nothing


class Starter(NamedTuple):
    """Describes a template program: the file that the user edits, and the commands that build and run the program."""

    file: str
    build: tuple[str, ...]
    run: tuple[str, ...]


STARTERS: Final = {
    "python": Starter("node.py", (), ("python3", "node.py")),
    "go": Starter("node.go", ("go", "build", "-o", "node", "node.go"), ("./node",)),
    "javascript": Starter("node.cjs", (), ("node", "node.cjs")),
}
LOG_STARTERS: Final = {
    "python": Starter("adapter.py", (), ("python3", "adapter.py")),
    "go": Starter("adapter.go", ("go", "build", "-o", "adapter", "."), ("./adapter",)),
    "rust": Starter("src/main.rs", ("cargo", "build", "--release"), ("target/release/adapter",)),
}
_TEMPLATES: Final = Path(__file__).parent
PYTHON_STARTER: Final = _TEMPLATES / "python.txt"


def write_starter(language: str, folder: Path) -> Path:
    """Write the starter for group communication into a folder, and return its path. Raises InputError if it exists."""
    return _copy({folder / STARTERS[language].file: _TEMPLATES / f"{language}.txt"})[0]


def write_log_starter(language: str, folder: Path) -> list[Path]:
    """Write the files of the starter for a log into a folder, and return them. Raises InputError if one exists."""
    source = _TEMPLATES / "log" / language
    return _copy({folder / each.relative_to(source).with_suffix(""): each for each in sorted(source.rglob("*.txt"))})


def _copy(templates: dict[Path, Path]) -> list[Path]:
    check_unnamed(templates, nothing, "move it away, or name another folder with --output")
    write_files(templates)
    return [*templates]
