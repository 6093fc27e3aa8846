"""The recipes by name, and the files that they give.

A recipe is a function with a decorator, in the module of its protocol:

- `@recorded(name, source)` registers a run. The function returns the lines of the run.
- `@tampered(name, run, words)` registers a change of a run. The function gets a `Draft`, changes it, and returns the
  line that TLC must reject.
- `@made_wrongly(name, source)` registers a run of a machine that makes a mistake by itself. The function returns the
  lines and the one that TLC must reject.

The name of a recipe is that of its file, without `traces/good/` or `traces/forbidden/` and without `.jsonl`.

Spec: the Trace modules.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import cache
from pathlib import Path
from typing import Any, Final

import attrs

from models.runs.recorded.draft import Draft, Line
from vsync.errors import InputError
from vsync.modelcheck.validation.protocol import WRITERS
from vsync.modelcheck.validation.recorded.writing import Steps
from vsync.traces.format import Header
from vsync.traces.writer import encoded, header_fields

MORE_LINES: Final = 6
"""How many lines a shortened trace has after the forbidden one."""


@attrs.frozen(kw_only=True)
class Part:
    """The part of a run that a forbidden trace shows, with the words for it in the header."""

    words: str = ""
    keeps: Callable[[Line], bool] = lambda line: True
    ends_soon: bool = True


WHOLE: Final = Part(ends_soon=False)
BEGINNING: Final = Part()


@attrs.frozen(kw_only=True)
class Run:
    """A good trace: its header, and the function that makes the run."""

    name: str
    header: Header
    make: Callable[[], list[Line]]

    @property
    def file(self) -> str:
        """The path of the trace in `traces/`."""
        return f"good/{self.name}.jsonl"


@attrs.frozen(kw_only=True)
class ForbiddenTrace:
    """A forbidden trace: its header, and the function that makes its lines and says which one TLC must reject."""

    name: str
    header: Header
    make: Callable[[], tuple[list[Line], Line]]

    @property
    def file(self) -> str:
        """The path of the trace in `traces/`."""
        return f"forbidden/{self.name}.jsonl"


Recipe = Run | ForbiddenTrace
RUNS: Final[dict[str, Run]] = {}
FORBIDDEN: Final[dict[str, ForbiddenTrace]] = {}


def recorded(name: str, source: str, **configuration: Any) -> Callable[[Callable[[], list[Line]]], Run]:
    """Register a run; the arguments after the name go into the header of its trace."""

    def register(make: Callable[[], list[Line]]) -> Run:
        header = Header(source=source, configuration=configuration)
        RUNS[name] = Run(name=name, header=header, make=make)
        return RUNS[name]

    return register


def tampered(
    name: str, run: Run, words: str, part: Part = WHOLE
) -> Callable[[Callable[[Draft], Line]], Callable[[Draft], Line]]:
    """Register a change of a run; ``words`` say what is wrong with the trace then."""

    def register(change: Callable[[Draft], Line]) -> Callable[[Draft], Line]:
        def make() -> tuple[list[Line], Line]:
            draft = Draft(_lines_of(run.make))
            draft.keep(part.keeps)
            line = change(draft)
            if part.ends_soon:
                draft.end_after(line, MORE_LINES)
            return draft.lines, line

        source = f"{run.header.source}{part.words}, then tampered with: {words}"
        FORBIDDEN[name] = ForbiddenTrace(name=name, header=attrs.evolve(run.header, source=source), make=make)
        return change

    return register


def made_wrongly(
    name: str, source: str, **configuration: Any
) -> Callable[[Callable[[], tuple[list[Line], Line]]], Callable[[], tuple[list[Line], Line]]]:
    """Register a run of a machine that makes a mistake by itself; the other arguments are those of ``recorded``."""

    def register(make: Callable[[], tuple[list[Line], Line]]) -> Callable[[], tuple[list[Line], Line]]:
        FORBIDDEN[name] = ForbiddenTrace(
            name=name, header=Header(source=source, configuration=configuration), make=make
        )
        return make

    return register


def written(recipe: Recipe) -> bytes:
    """Return the content of the file that a recipe gives.

    Raises ``InputError`` if the run does not contain what is to be changed.
    """
    header = header_fields(recipe.header)
    if isinstance(recipe, Run):
        return _encoded(header, _lines_of(recipe.make))
    try:
        lines, forbidden = recipe.make()
    except InputError as problem:
        raise InputError(f"{recipe.file}: {problem}") from problem
    number = next(number for number, line in enumerate(lines, start=2) if line is forbidden)
    return _encoded({**header, "forbidden": {"line": number, "module": _trace_module(lines, number)}}, lines)


def state_of(directory: Path, recipe: Recipe) -> str:
    """Compare the file of a recipe with what it gives: "same", "differs" or "missing"."""
    path = directory / recipe.file
    if not path.is_file():
        return "missing"
    return "same" if path.read_bytes() == written(recipe) else "differs"


def write(directory: Path, recipe: Recipe) -> str:
    """Write the file of a recipe into a directory of traces: "written", or "same" if that changes nothing."""
    path, content = directory / recipe.file, written(recipe)
    if path.is_file() and path.read_bytes() == content:
        return "same"
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)
    return "written"


@cache
def _lines_of(make: Callable[[], list[Line]]) -> list[Line]:
    """Make a run only once, however many forbidden traces are derived from it."""
    return make()


def _encoded(header: Mapping[str, Any], lines: list[Line]) -> bytes:
    return b"".join(map(encoded, (header, *lines)))


def _trace_module(lines: list[Line], number: int) -> str:
    """Return the Trace module that checks the line with this number."""
    for writer in WRITERS:
        steps = writer.steps(lines)
        parts = [steps] if isinstance(steps, Steps) else steps
        if any(number == line for part in parts for line, _ in part.steps):
            return writer.module
    raise InputError(f"no Trace module checks line {number}, so TLC cannot reject it: {lines[number - 2]}")
