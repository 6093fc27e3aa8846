"""Builds the argparse parser of a command from the declarations in its module."""

import argparse
import contextlib
import difflib
import re
import shutil
import textwrap
from collections.abc import Callable, Mapping, Sequence
from importlib import import_module
from typing import NamedTuple, NoReturn

from vsync.cli.commands import COMMANDS, DEV, GROUPS, full_name, module_of
from vsync.cli.outcome import Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import InputError

DEV_GROUP = "Develop vsync"
DEFAULT_EXIT_CODES = {2: "invalid input, an error, or Ctrl-C"}


class Parser(argparse.ArgumentParser):
    """A parser that raises InputError where argparse would exit, so that `--json` can report the error."""

    def error(self, message: str) -> NoReturn:
        """Raise InputError with argparse's message."""
        raise InputError(f"{message}. See '{self.prog} --help'.")

    def parse(self, words: Sequence[str]) -> argparse.Namespace:
        """Parse options and positional arguments in any order; for an unknown option, suggest a similar one.

        If the command has the argument `program`, that gets the words after `--` as they are.
        """
        if "--" in words and any(action.dest == "program" for action in self._actions):
            with contextlib.suppress(InputError):  # what follows may also be a file whose name begins with a dash
                arguments = self.parse(words[: words.index("--")])
                arguments.program = [*arguments.program, *words[words.index("--") + 1 :]]
                return arguments
        if "--" in words:
            with contextlib.suppress(InputError):  # intermixed parsing loses a `--` that no positional precedes
                return self.parse_args(words)
        arguments, unknown = self.parse_known_intermixed_args(words)
        if not unknown:
            return arguments
        message = f"unrecognized arguments: {' '.join(unknown)}"
        options = set(re.findall(r"--[a-z][a-z-]+", self.format_help()))
        if similar := difflib.get_close_matches(unknown[0].partition("=")[0], options, n=1):
            raise InputError(f"{message}. Did you mean {similar[0]}?")
        self.error(message)


class Command(NamedTuple):
    """A command with its parser and its documentation. `name` is what one types after `vsync`."""

    name: str
    group: str
    summary: str
    description: str
    examples: Sequence[str]
    exit_codes: Mapping[int, str]
    parser: Parser
    run: Callable[[argparse.Namespace, Terminal], Outcome]


def load_command(name: str) -> Command:
    """Import the module of a command, and build its parser."""
    module = import_module(module_of(name))
    examples = getattr(module, "EXAMPLES", ())
    exit_codes = dict(sorted((DEFAULT_EXIT_CODES | module.EXIT_CODES).items()))
    parser = Parser(
        prog=f"vsync {full_name(name)}",
        description="\n\n".join(map(_fill, module.DESCRIPTION.split("\n\n"))),
        epilog=_epilog(examples, exit_codes),
        formatter_class=argparse.RawDescriptionHelpFormatter,
        allow_abbrev=False,
    )
    parser.add_argument("--json", action="store_true", help="print the result as one JSON object")
    module.add_arguments(parser)
    return Command(
        name=full_name(name),
        group=next((heading for heading, names in GROUPS.items() if name in names), DEV_GROUP),
        summary=(COMMANDS | DEV)[name],
        description=module.DESCRIPTION,
        examples=examples,
        exit_codes=exit_codes,
        parser=parser,
        run=module.run,
    )


def asks_for_json(words: Sequence[str]) -> bool:
    """Return whether `--json` is among the options, even if the others cannot be parsed."""
    return "--json" in words[: words.index("--") if "--" in words else None]


def _epilog(examples: Sequence[str], exit_codes: Mapping[int, str]) -> str:
    lines = ["examples:", *(f"  {example}" for example in examples), ""] if examples else []
    lines += ["exit codes:", *(_fill(meaning, f"  {code}  ") for code, meaning in exit_codes.items())]
    return "\n".join(lines)


def _fill(text: str, prefix: str = "") -> str:
    width = max(40, shutil.get_terminal_size().columns - 2)
    return textwrap.fill(
        text, width, initial_indent=prefix, subsequent_indent=" " * len(prefix), break_on_hyphens=False
    )
