"""Options and argument checks that several commands share."""

import argparse
import contextlib
import os
import stat
import sys
from collections.abc import Callable, Iterable
from pathlib import Path

from vsync.errors import InputError


def at_least(minimum: int) -> Callable[[str], int]:
    """Return an argparse type for integers that are not below `minimum`."""

    def number(word: str) -> int:
        digits = word.removeprefix("-")
        if not (digits.isascii() and digits.isdigit()) or int(word) < minimum:
            raise argparse.ArgumentTypeError(f"must be a whole number of at least {minimum}, not {word!r}")
        return int(word)

    return number


positive = at_least(1)
"""An argparse type for integers from 1."""


def output_file(word: str) -> str:
    """An argparse type for a file to write: "-" if it leads to the file or the pipe that is standard output."""
    from vsync.traces.format import STANDARD_STREAM  # `vsync models` starts sooner without the format of traces

    return STANDARD_STREAM if leads_to_standard_output(word) else word


def leads_to_standard_output(path: str) -> bool:
    """Return whether a path, such as /dev/stdout, names the file or the pipe that is standard output."""
    with contextlib.suppress(OSError):
        found = os.stat(path)
        return os.path.samestat(found, os.fstat(1)) and not stat.S_ISCHR(found.st_mode)
    return False


def add_addresses(parser: argparse.ArgumentParser) -> None:
    """Declare `--addresses`."""
    parser.add_argument("--addresses", action="store_true", help="show addresses, such as 2.1.1, in place of names")


def refuse_alone(arguments: argparse.Namespace, needed: str, options: Iterable[str], *, why: str) -> None:
    """Raise InputError if one of `options` was given without `needed`; `why` is the reason."""
    for option in options:
        if _given(arguments, option) and not _given(arguments, needed):
            raise InputError(f"{option} requires {needed}: {why}")


def refuse_beside(arguments: argparse.Namespace, option: str, others: Iterable[str], *, why: str) -> None:
    """Raise InputError if `option` was given together with one of `others`; `why` is the reason."""
    for other in others:
        if _given(arguments, option) and _given(arguments, other):
            raise InputError(f"{option} cannot be combined with {other}: {why}")


def warn_beside(
    arguments: argparse.Namespace, option: str, others: Iterable[str], say: Callable[[str], None], *, why: str
) -> None:
    """Warn of each of `others` that `option` makes useless; `why` is the reason."""
    for other in others:
        if _given(arguments, option) and _given(arguments, other):
            say(f"vsync: {other} is ignored with {option}: {why}")


def _given(arguments: argparse.Namespace, option: str) -> bool:
    """Return whether an option was given. Its default must be None, False, "" or an empty list."""
    return getattr(arguments, option.removeprefix("--").replace("-", "_")) not in (None, False, [], "")


def confirm(prompt: str) -> None:
    """Ask for confirmation, and raise InputError unless the answer is "yes"."""
    print(prompt, end="", file=sys.stderr, flush=True)
    answer = sys.stdin.readline()
    if not (answer.endswith("\n") and sys.stdin.isatty()):  # no newline was echoed
        print(file=sys.stderr)
    if answer.strip().lower() != "yes":
        raise InputError("Aborted. Nothing has changed.")


def warn_of_checkout(say: Callable[[str], None]) -> None:
    """Say so if the option `--spec` is used in a checkout whose edited specification it does not read."""
    from vsync.modelcheck.catalog.unread import edited_checkout  # only this option needs the catalog

    if spec := edited_checkout(Path.cwd()):
        say(f"{spec} differs from the bundled specification, and is not being read. To use it: pip install -e .")
