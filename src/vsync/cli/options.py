"""Checks that several commands need: numbers within bounds, and options that need or exclude others."""

import argparse
import sys
from collections.abc import Callable, Iterable

from vsync.check.profiles import PROFILES, Terms
from vsync.check.results import selected
from vsync.errors import InputError


def at_least(least: int) -> Callable[[str], int]:
    """Returns a function that reads an integer, and refuses numbers below `least`."""

    def number(word: str) -> int:
        digits = word.removeprefix("-")
        value = int(word) if digits.isascii() and digits.isdigit() else least - 1
        if value < least:
            raise argparse.ArgumentTypeError(f"expected a number of at least {least}, came {word!r}")
        return value

    return number


positive = at_least(1)
"""Reads a number of at least 1."""


def add_terms(command: argparse.ArgumentParser) -> None:
    """Declares the options that say what a system promises."""
    command.add_argument("--profile", choices=PROFILES, metavar="NAME", help=f"what is promised: {', '.join(PROFILES)}")
    command.add_argument("--without", action="append", metavar="NAME", help="leave out this guarantee")


def terms_of(arguments: argparse.Namespace, only: Iterable[str] | None, more: Iterable[str] = ()) -> Terms:
    """Returns what these options say, with guarantees to judge alone or besides. Raises InputError for a wrong name."""
    more, without = tuple(more), tuple(arguments.without or ())
    only = None if only is None else (*only, *more)
    selected([*(only or ()), *more, *without], None)
    return Terms(guarantees=only, profile=arguments.profile, promises=more, without=without)


def again(terms: Terms, broken: Iterable[str], profile: str) -> tuple[str, ...]:
    """Returns the options by which another command finds the same violations."""
    unusual = [name for name in broken if name in (*(terms.guarantees or ()), *terms.promises)]
    unusual = [name for name in unusual if name not in PROFILES[profile]]
    pairs = [("--profile", profile)] * bool(terms.profile) + [("--guarantee", name) for name in unusual[:1]]
    return tuple(word for pair in (*pairs, *(("--without", name) for name in terms.without)) for word in pair)


def refuse_alone(arguments: argparse.Namespace, needed: str, options: Iterable[str], *, why: str) -> None:
    """Raises InputError if one of `options` was given without `needed`; `why` is the reason."""
    if _given(arguments, needed):
        return
    for option in options:
        if _given(arguments, option):
            raise InputError(f"expected {needed} beside {option}: {why}")


def refuse_beside(arguments: argparse.Namespace, option: str, others: Iterable[str], *, why: str) -> None:
    """Raises InputError if `option` was given together with one of `others`; `why` is the reason."""
    if not _given(arguments, option):
        return
    for other in others:
        if _given(arguments, other):
            raise InputError(f"expected {option} without {other}: {why}")


def _given(arguments: argparse.Namespace, option: str) -> bool:
    """Says whether an option was given. Its default must be None, False, "" or an empty list."""
    return getattr(arguments, option.removeprefix("--").replace("-", "_")) not in (None, False, [], "")


def confirm(question: str) -> None:
    """Asks on the terminal, and raises ``InputError`` unless the answer is yes."""
    print(question, end="", file=sys.stderr, flush=True)
    if (answer := sys.stdin.readline().strip()).lower() != "yes":
        raise InputError(f"the answer was {answer or 'empty'}, not yes, so nothing has changed")
