"""`vsync examples DIR`: write sample traces, stories and a small application into a folder, to try vsync with.

The traces are those of the project, in `DIR/traces`, so that the commands of its pages can be typed in `DIR` as they
stand. Nothing is overwritten: if a file is there already and says something else, nothing is written at all.

JSON: `directory`, and `written`, a list of the files that were not there yet.
"""

import argparse
from collections.abc import Iterator
from pathlib import Path

from rich.text import Text

from vsync.cli.layout import command as typed
from vsync.cli.layout import counted, suggested
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.locate import examples_directory
from vsync.sim.generated_traces import update_generated_traces
from vsync.traces.writer import whole_file

DESCRIPTION = (
    "Write sample traces, stories and a small application with its test into a folder. README.md there says what to "
    "type. Files that are there already are not overwritten."
)
EXAMPLES = ("vsync examples try-vsync",)


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument("directory", type=Path, metavar="DIR", help="the folder, which is made if it is not there")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    directory: Path = arguments.directory
    missing = _missing(directory)
    for name, content in missing.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        with whole_file(directory / name) as aside:
            aside.write_bytes(content)
    terminal.show(Text(f"{counted(len(missing), 'file')} written to {directory.resolve()}", style="green"))
    terminal.show(Text(), _next(directory, terminal.columns))
    return Outcome(exit=Exit.HOLDS, fields={"directory": str(directory), "written": list(missing)})


def samples() -> Iterator[tuple[str, Path]]:
    """Yields the files to write: their names in the folder, and where they are."""
    for start, prefix in ((examples_directory(), ""), (update_generated_traces(), "traces/")):
        for source in sorted(start.rglob("*")):
            inside = source.relative_to(start)
            if source.is_file() and not any(part.startswith((".", "__", "hatch_build")) for part in inside.parts):
                yield f"{prefix}{inside.as_posix()}", source


def _missing(directory: Path) -> dict[str, bytes]:
    """Returns the files that the folder lacks, with their contents.

    Raises InputError if the folder has other things under their names.
    """
    missing, different = {}, []
    for name, source in samples():
        target, text = directory / name, source.read_bytes()
        if not target.exists():
            missing[name] = text
        elif not target.is_file() or target.read_bytes() != text:
            different.append(name)
    if different:
        more = f" and {counted(len(different) - 1, 'other file')}" if len(different) > 1 else ""
        raise InputError(
            f"{directory}: expected a folder without files of yours, but {different[0]}{more} would be overwritten: "
            "name another folder"
        )
    return missing


def _next(directory: Path, width: int) -> Text:
    """Returns what to type next."""
    commands = {
        typed("cd", directory): "go there; README.md has more to try",
        "vsync check traces/good/service": "judge traces",
        "vsync scenario flush": "play stories",
        "pytest test_seats.py": "test the application (needs pytest and hypothesis)",
    }
    if directory.resolve() == Path.cwd():
        del commands[typed("cd", directory)]
    return suggested(commands, width)
