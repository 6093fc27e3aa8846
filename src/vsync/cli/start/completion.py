"""`vsync completion`: prints a shell script that completes commands, options, names and files.

JSON: `script`.
"""

import argparse
import sys
from collections.abc import Iterable, Mapping
from importlib import import_module
from typing import Any

import shtab

from vsync.cli.commands import COMMANDS, DEV, module_of
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal

DESCRIPTION = (
    "Print a script with which your shell completes commands, options, names and files. Save it where your shell looks "
    "for completions, then open a new shell.\n\n"
    "bash: ~/.local/share/bash-completion/completions/vsync (without the package bash-completion, source the file from "
    "~/.bashrc).\n\n"
    "zsh: a file _vsync in one of the directories of $fpath.\n\n"
    "fish: ~/.config/fish/completions/vsync.fish"
)
EXIT_CODES = {0: "the script was printed"}

FILE_METAVARS = {"FILE", "FILES", "FILE.svg", "FOLDER", "LOG", "PATH", "SOURCE"}  # grade's FOLDER may be an archive


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the command."""
    parser.add_argument("shell", choices=shtab.SUPPORTED_SHELLS, help="your shell")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command."""
    parser = _CompletingParser(prog="vsync")
    commands = parser.add_subparsers()
    _add_commands(commands, COMMANDS)
    _add_commands(commands.add_parser("dev", help="tools for developing vsync itself").add_subparsers(), DEV)
    script = shtab.complete(parser, shell=arguments.shell)
    if not terminal.json:
        sys.stdout.write(script + "\n")
    return Outcome(exit=Exit.HOLDS, fields={"script": script})


def _add_commands(commands: "argparse._SubParsersAction[_CompletingParser]", summaries: Mapping[str, str]) -> None:
    for name, summary in summaries.items():
        parser = commands.add_parser(name, help=summary)
        parser.add_argument("--json", action="store_true", help="print the result as one JSON object")
        import_module(module_of(name)).add_arguments(parser)


class _CompletingParser(argparse.ArgumentParser):
    """A parser that tells shtab how to complete each argument: with files, directories, or known names."""

    def add_argument(self, *names: str, **options: Any) -> argparse.Action:
        action = super().add_argument(*names, **options)
        if action.metavar in FILE_METAVARS:
            action.complete = shtab.FILE  # type: ignore[attr-defined]
        elif action.metavar in ("DIR", "DIRECTORY"):
            action.complete = shtab.DIRECTORY  # type: ignore[attr-defined]
        elif action.choices is None:
            action.choices = _known_values(self.prog, action.dest)
        else:
            action.choices = list(action.choices)  # shtab 1.9 indexes them, which fails for a dict
        return action


def _known_values(command: str, argument: str) -> Iterable[str] | None:
    """Return the values that an argument of a command can have, or None if they are not known."""
    if argument == "guarantee":
        from vsync.check.guarantees.properties import GUARANTEES

        return list(GUARANTEES)
    if (command, argument) == ("vsync scenario", "name"):
        from vsync.cli.simulation.scenario import select_scenarios

        return sorted({word for name in select_scenarios(()) for word in (name, name.partition("/")[0])})
    if (command, argument) == ("vsync models", "name"):
        from vsync.files.locate import spec_directory
        from vsync.modelcheck.catalog.models import load_models

        return sorted({word for model in load_models(spec_directory()) for word in (model.name, model.checks)})
    return None
