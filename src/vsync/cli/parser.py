"""Reads the arguments of a command, writes its help, and explains wrong arguments."""

import argparse
import difflib
import re
import textwrap
from collections.abc import Iterable, Sequence
from types import ModuleType
from typing import NoReturn

from vsync.cli import EXIT_CODES
from vsync.cli.commands import DEV
from vsync.errors import InputError

AN_OPTION = re.compile(r"\s*\[-(?:[^][]|\[[^][]*\])*\]")
"""An option in the usage that argparse writes, with brackets inside it or none."""

COMPLAINTS = {
    r"^argument (\S+): invalid int value: (.*)": r"expected a whole number for \1, came \2",
    r"^argument (\S+): expected one argument": r"expected a value after \1, but there is none",
    r"^argument (\S+): not allowed with argument (\S+)": r"expected either \2 or \1, came both",
    r"^argument (\S+): expected (.*), came (.*)": r"expected \2 for \1, came \3",
}
"""What argparse says of a slip, and how this project says it."""
LISTED_MAX = 20
"""A group with more options is listed by name only, so that help fits a screen; `--help-all` tells all."""


class Parser(argparse.ArgumentParser):
    """Reads arguments in any order, and raises InputError for wrong ones instead of ending the process."""

    def error(self, message: str) -> NoReturn:
        """Raises InputError with the message of argparse, in the words of this project."""
        needed = "the following arguments are required: "
        if message.startswith(needed):
            message = f"expected {message.removeprefix(needed).replace(', ', ' and ')}, but there is nothing"
        for pattern, words in COMPLAINTS.items():
            message = re.sub(pattern, words, message)
        raise InputError(f"{message}: see {self.prog} --help")

    def parse_args(self, args: Sequence[str] | None = None, namespace: None = None) -> argparse.Namespace:  # type: ignore[override]
        """Reads all arguments. Raises InputError for an unknown option, and names the most similar one."""
        known, strange = self.parse_known_intermixed_args(args)
        if strange:
            options = set(re.findall(r"(?<!\S)--[a-z-]+", self.format_help()))
            near = difflib.get_close_matches(strange[0].partition("=")[0], options, n=1)
            hint = f"did you mean {near[0]}?" if near else f"see {self.prog} --help"
            raise InputError(f"expected arguments of {self.prog}, came {' '.join(strange)}: {hint}")
        return known


def parser_of(name: str, module: ModuleType) -> Parser:
    """Returns the parser of a command."""
    parser = Parser(
        prog=f"vsync {'dev ' if name in DEV else ''}{name}",
        description=module.DESCRIPTION,
        epilog=_epilog(getattr(module, "EXAMPLES", ())),
        formatter_class=_Help,
        allow_abbrev=False,
    )
    parser.add_argument("--json", action="store_true", help="write the result as one JSON object")
    module.add_arguments(parser)
    usage = " ".join(AN_OPTION.sub("", parser.format_usage()).split()).removeprefix("usage: ")
    parser.usage = usage.replace(parser.prog, f"{parser.prog} [options]", 1)
    return parser


def asks_for_json(words: Sequence[str]) -> bool:
    """Says whether `--json` is among the options, also if they cannot be read."""
    return "--json" in words[: words.index("--") if "--" in words else None]


def _epilog(examples: Sequence[str]) -> str:
    heading = "examples:\n" if len(examples) > 1 else "example:\n"
    return (heading + "".join(f"  {example}\n" for example in examples) + "\n" if examples else "") + EXIT_CODES


class HelpAll(argparse.Action):
    """The option `--help-all`: help that says of each option what it does."""

    def __init__(self, option_strings: Sequence[str], dest: str) -> None:
        super().__init__(
            option_strings, argparse.SUPPRESS, nargs=0, default=argparse.SUPPRESS, help="describe all options"
        )

    def __call__(self, parser: argparse.ArgumentParser, *given: object) -> NoReturn:
        """Prints the help, and ends the command."""
        parser.formatter_class = _WholeHelp
        parser.print_help()
        parser.exit()


class _WholeHelp(argparse.HelpFormatter):
    """Fills paragraphs, cuts no option in two, and leaves lines as they are that begin with a space."""

    def _fill_text(self, text: str, width: int, indent: str) -> str:
        return "\n".join(
            line if line.startswith(" ") else "\n".join(indent + part for part in self._split_lines(line, width))
            for line in text.splitlines()
        )

    def _format_action_invocation(self, action: argparse.Action) -> str:
        """Names the argument of an option once, and not after each of its spellings."""
        if not action.option_strings or action.nargs == 0:
            return super()._format_action_invocation(action)
        return f"{', '.join(action.option_strings)} {self._format_args(action, action.dest.upper())}"

    def _split_lines(self, text: str, width: int) -> list[str]:
        return textwrap.wrap(text, width, break_on_hyphens=False)


class _Help(_WholeHelp):
    """Names the options of a large group, and does not describe them."""

    def add_arguments(self, actions: Iterable[argparse.Action]) -> None:
        """Adds the arguments of a group."""
        actions = list(actions)
        if len(actions) > LISTED_MAX:
            self.add_text(" ".join(action.option_strings[0] for action in actions))
        else:
            super().add_arguments(actions)
