"""`vsync completion`: prints a script that makes a shell complete commands, options, names and files."""

import argparse
import sys
from collections.abc import Iterable, Mapping
from importlib import import_module
from typing import Any

import shtab

from vsync.cli.commands import BEFORE_DEV, DEV, EVERYDAY, module_of
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal

DESCRIPTION = """\
Print a script by which your shell completes commands, options, names and files. Write it where the shell looks:
  bash        vsync completion bash > ~/.local/share/bash-completion/completions/vsync
              (needs the package bash-completion; without it, source the file in ~/.bashrc)
  zsh         vsync completion zsh > DIR/_vsync, where DIR is one of the folders in $fpath
  fish        vsync completion fish > ~/.config/fish/completions/vsync.fish
Then open a new shell."""

FILES = {"FILE", "FILE.svg"}
"""What stands in a help text for a file."""
DIRECTORY = "DIR"


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument("shell", choices=shtab.SUPPORTED_SHELLS, help="your shell")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    script = shtab.complete(whole_parser(), shell=arguments.shell)
    if not terminal.json:
        sys.stdout.write(script + "\n")
    return Outcome(exit=Exit.HOLDS, fields={"script": script})


def whole_parser() -> argparse.ArgumentParser:
    """Returns one parser of all commands, which only completion needs: it imports every command."""
    parser = _Completed(prog="vsync")
    commands = parser.add_subparsers()
    _add(commands, EVERYDAY)
    _add(commands, {name: DEV[name] for name in BEFORE_DEV})
    _add(commands, {"completion": "print a script that completes these words"})
    _add(commands.add_parser("dev", help="tools for work on the protocols").add_subparsers(), DEV)
    return parser


def _add(commands: "argparse._SubParsersAction[_Completed]", names: Mapping[str, str]) -> None:
    for name, what in names.items():
        command = commands.add_parser(name, help=what)
        command.add_argument("--json", action="store_true", help="write the result as one JSON object")
        import_module(module_of(name)).add_arguments(command)


class _Completed(argparse.ArgumentParser):
    """A parser whose arguments say how they are completed: by files, by folders, or by names."""

    def add_argument(self, *names: str, **how: Any) -> argparse.Action:
        """Declares an argument."""
        action = super().add_argument(*names, **how)
        if action.metavar in FILES:
            action.complete = shtab.FILE  # type: ignore[attr-defined]
        elif action.metavar == DIRECTORY:
            action.complete = shtab.DIRECTORY  # type: ignore[attr-defined]
        elif action.choices is None:
            action.choices = _names_for(self.prog, action.dest)
        return action


def _names_for(command: str, argument: str) -> Iterable[str] | None:
    """Returns the names that an argument of a command may have; None if they are not known."""
    if argument == "guarantee":
        from vsync.check.properties import GUARANTEES

        return list(GUARANTEES)
    if (command, argument) == ("vsync scenario", "name"):
        from vsync.cli.scenario import meant

        return sorted({word for name in meant(()) for word in (name, name.partition("/")[0])})
    if (command, argument) == ("vsync models", "name"):
        from vsync.engines.models import load_models
        from vsync.locate import spec_directory

        return sorted({word for model in load_models(spec_directory()) for word in (model.name, model.checks)})
    return None
