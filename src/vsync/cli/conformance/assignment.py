"""`vsync assignment`: lists the assignments, or writes the files that a student gets (`vsync.learn.course`).

JSON: `assignments` (for each name, the points of its stages), or `written`, the files.
"""

import argparse
from pathlib import Path

from rich.text import Text

from vsync.cli.layout import command, suggested
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.learn.course.assignments import ASSIGNMENTS
from vsync.learn.course.handouts import LANGUAGES, files_for
from vsync.outputs import nothing, write_unnamed

DESCRIPTION = (
    "Write the folder of a programming assignment: its handout, the pages of the manual that it needs, and a starter. "
    "The folder has no solution. Without a name, list the assignments.\n\n"
    "'vsync grade' runs the tests of an assignment."
)
EXAMPLES = ("vsync assignment", "vsync assignment causal", "vsync assignment flush --language go -o week4")
EXIT_CODES = {0: "success", 2: "invalid input, or a file would be overwritten"}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the command."""
    add = parser.add_argument
    add("name", nargs="?", choices=[*ASSIGNMENTS], metavar="NAME", help=f"one of {', '.join(ASSIGNMENTS)}")
    languages = f"the language of the starter: {', '.join(LANGUAGES)} (default, and for store: python)"
    add("--language", choices=LANGUAGES, metavar="LANGUAGE", help=languages)
    add("-o", "--output", type=Path, metavar="DIR", help="the folder to write (default: NAME)")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command."""
    if not arguments.name:
        if arguments.language or arguments.output:
            raise InputError(f"name the assignment to write: one of {', '.join(ASSIGNMENTS)}")
        terminal.show(*(Text(f"{name:8}{each.summary}") for name, each in ASSIGNMENTS.items()))
        points = {name: [stage.points for stage in each.stages] for name, each in ASSIGNMENTS.items()}
        return Outcome(exit=Exit.HOLDS, fields={"assignments": points})
    assignment, language = ASSIGNMENTS[arguments.name], arguments.language or "python"
    if assignment.is_in_python and language != "python":
        raise InputError(f"the assignment {assignment.name} uses the toolkit, which is in Python: leave out --language")
    folder = arguments.output or Path(assignment.name)
    files = {folder / name: text.encode() for name, text in files_for(assignment, language).items()}
    write_unnamed(files, nothing, "name another folder with --output")
    steps = {command("vsync", "grade", assignment.name, folder): "runs the tests"}
    terminal.show(
        Text(f"Wrote {folder}. Begin with {folder / 'README.md'}."), Text(), suggested(steps, terminal.columns)
    )
    return Outcome(exit=Exit.HOLDS, fields={"written": [*map(str, files)]})
