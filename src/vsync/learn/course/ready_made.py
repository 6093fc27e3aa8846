"""Detects a submission that uses the parts of vsync that would solve the exercise for it.

The handouts name these parts, and using any other part costs no points. This keeps an honest student from a shortcut.
It is no defence against a student who copies or hides the code.
"""

from __future__ import annotations

import ast
import contextlib
import re
import traceback
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any, Final

import vsync
from vsync.files.text_files import read_text
from vsync.sim.mutants.planting import Planting

PROTOCOLS: Final = ("vsync.protocols", "vsync.site", "vsync.conform.reference")
"""The modules that would solve the assignments on multicasts."""
_PROTOCOL: Final = re.compile(rf"({'|'.join(map(re.escape, PROTOCOLS))})\b")


def protocols_used(command: Sequence[str], folder: Path) -> Iterator[str]:
    """Yield a sentence for each use of `PROTOCOLS` by a program, or by the files that it runs or imports."""
    files = [folder / word for word in command[1:]]
    for file in files:  # which grows meanwhile
        for line, name in _modules_in(file):
            if found := _PROTOCOL.match(name):
                yield _sentence(file.relative_to(folder), line, found[0])
            stem = name.replace(".", "/").lstrip("/")
            places = [home / f"{stem}{end}" for home in (folder, file.parent) for end in (".py", "/__init__.py")]
            files += [place for place in dict.fromkeys(places) if place not in files and place.is_file()]


def _modules_in(file: Path) -> Iterator[tuple[int, str]]:
    """Yield the Python modules that a file imports, or that a script runs, each with its line."""
    if file.suffix == ".sh":
        for number, line in enumerate(read_text(file).splitlines(), start=1):
            for module, script in re.findall(r"-m +(\w[\w.]*)|(\w[\w/]*)\.py\b", line.partition("#")[0]):
                yield number, module or script
    elif file.suffix == ".py":
        with contextlib.suppress(SyntaxError, ValueError, RecursionError):  # the run will report that
            for node in ast.walk(ast.parse(file.read_bytes())):
                if isinstance(node, ast.Import):
                    yield from ((node.lineno, each.name) for each in node.names)
                elif isinstance(node, ast.ImportFrom):
                    yield from ((node.lineno, f"{node.module or ''}.{each.name}") for each in node.names)
                    if node.module:
                        yield node.lineno, node.module


@contextlib.contextmanager
def tools_used(tools: Sequence[Any], folder: Path) -> Iterator[list[str]]:
    """Collect a sentence for each instance of these classes that the code in a folder creates during the block.

    A tool that vsync creates for its own purposes, such as the session of an election, does not count.
    """
    sentences: list[str] = []

    def watched(name: str, create: Callable[..., None]) -> Callable[..., None]:
        def noting(*arguments: Any, **keywords: Any) -> None:
            for caller in reversed(traceback.extract_stack()[:-1]):
                file = Path(caller.filename)
                if file.is_relative_to(folder):
                    sentences.append(_sentence(file.relative_to(folder), caller.lineno, f"tools.{name}"))
                if sentences or file.is_relative_to(Path(vsync.__file__).parent):
                    break
            create(*arguments, **keywords)

        return noting

    planting = Planting()
    try:
        for tool in tools:
            planting.setattr(tool, "__init__", watched(tool.__name__, tool.__init__))
        yield sentences
    finally:
        planting.undo()


def _sentence(file: Path, line: int | None, name: str) -> str:
    return f"{file}, line {line}, uses {name}, which the handout rules out: write that part yourself"
