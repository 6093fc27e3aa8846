"""`vsync models NAME --export DIR`: writes models into a folder, and prints the commands that check them there.

JSON with `--export`: `files`, the names of the files, and `commands`, a list of the words of each command.
"""

import argparse
from collections.abc import Mapping, Sequence

from rich.text import Text

from vsync.cli.layout import command, counted
from vsync.cli.options import refuse_beside
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.files.locate import module_folders
from vsync.modelcheck.catalog.export import files_of, missing_from, tlc_command
from vsync.modelcheck.catalog.models import Model, refuse_unknown_constants


def for_tlc(models: Sequence[Model], arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Export models of TLC."""
    library = module_folders()
    files: dict[str, str] = {}
    for model in models:
        if model.changed_constants:
            refuse_unknown_constants(model, model.sources.search_path(library))
        if missing := missing_from(model, library):  # no refusal, since the tool that checks it may have that module
            terminal.say(f"Warning: {missing}")
        for name, text in files_of(model, library).items():
            if files.setdefault(name, text) != text:
                raise InputError(f"{model.name} needs its own version of {name}. Export it by itself.")
    return export(files, [tlc_command(model) for model in models], arguments, terminal)


def export(
    files: Mapping[str, str], commands: Sequence[Sequence[str]], arguments: argparse.Namespace, terminal: Terminal
) -> Outcome:
    """Write the files, and print the commands."""
    others = ["--list", "--pin", "--all", "--distributed", "--counterexamples"]
    refuse_beside(arguments, "--export", others, why="it checks nothing")
    contents = {arguments.export / name: text.encode() for name, text in files.items()}
    from vsync.outputs import nothing, write_unnamed  # a check starts sooner without the formats of traces

    write_unnamed(contents, nothing, "remove it, or name another directory")
    terminal.say(f"Wrote {counted(len(files), 'file')} into {arguments.export}. To check them, run in that directory:")
    for words in commands:
        terminal.show(Text(command(*words), no_wrap=True))
    return Outcome(exit=Exit.HOLDS, fields={"files": list(files), "commands": [list(words) for words in commands]})
