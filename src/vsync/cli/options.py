"""Options and argument checks that several commands share."""

import argparse
import contextlib
import os
import stat
import sys
from collections.abc import Callable, Iterable
from pathlib import Path

from vsync.check.profiles import PROFILES, CheckOptions
from vsync.check.results import selected
from vsync.errors import InputError
from vsync.traces.format import STANDARD_STREAM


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
    return STANDARD_STREAM if leads_to_standard_output(word) else word


def leads_to_standard_output(path: str) -> bool:
    """Return whether a path, such as /dev/stdout, names the file or the pipe that is standard output."""
    with contextlib.suppress(OSError):
        found = os.stat(path)
        return os.path.samestat(found, os.fstat(1)) and not stat.S_ISCHR(found.st_mode)
    return False


def add_profile_options(parser: argparse.ArgumentParser) -> None:
    """Add the options that select which guarantees a system promises."""
    parser.add_argument(
        "--profile", choices=PROFILES, metavar="NAME", help=f"what the system promises: {', '.join(PROFILES)}"
    )
    parser.add_argument("--without", action="append", metavar="NAME", help="do not check this guarantee (repeatable)")


def add_addresses(parser: argparse.ArgumentParser) -> None:
    """Declare `--addresses`."""
    parser.add_argument("--addresses", action="store_true", help="show addresses, such as 2.1.1, in place of names")


def add_check_options(parser: argparse.ArgumentParser) -> None:
    """Add the options that say how a trace is checked."""
    add_profile_options(parser)
    parser.add_argument("--complete", action="store_true", help="the logs are whole, with every crash and leave")
    parser.add_argument("--ends-early", action="store_true", help="the logs may lack their last events, as copies do")


def check_options(arguments: argparse.Namespace, only: Iterable[str] | None, also: Iterable[str] = ()) -> CheckOptions:
    """Return the guarantees to check: `only` these, or those of the profile, and `also` these.

    Raises InputError for an unknown name.
    """
    also, without = tuple(also), tuple(arguments.without or ())
    only = None if only is None else tuple(only)
    selected([*(only or ()), *also, *without], None)
    return CheckOptions(
        guarantees=only,
        profile=arguments.profile,
        promises=also,
        without=without,
        complete=arguments.complete,
        ends_early=arguments.ends_early,
        allowed=tuple(getattr(arguments, "allow", None) or ()),
    )


def repeat_options(options: CheckOptions, violated: Iterable[str], profile: str) -> tuple[str, ...]:
    """Return the options with which another command finds the same violations."""
    requested = [name for name in violated if name in (*(options.guarantees or ()), *options.promises)]
    beyond_profile = [name for name in requested if name not in PROFILES[profile]]
    pairs = [("--profile", profile)] if options.profile else []
    pairs += [("--guarantee", name) for name in beyond_profile[:1]]
    pairs += [("--without", name) for name in options.without]
    flags = ("--complete",) * options.complete + ("--ends-early",) * options.ends_early
    return tuple(word for pair in pairs for word in pair) + flags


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
