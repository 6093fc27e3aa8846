"""The options that select which guarantees are checked.

They are separate from `options` because they import the trace checker, which other commands do not need.
"""

import argparse
from collections.abc import Iterable

from vsync.check.profiles import PROFILES, CheckOptions
from vsync.check.results import selected


def add_profile_options(parser: argparse.ArgumentParser) -> None:
    """Add the options that select which guarantees a system promises."""
    parser.add_argument(
        "--profile", choices=PROFILES, metavar="NAME", help=f"what the system promises: {', '.join(PROFILES)}"
    )
    parser.add_argument("--without", action="append", metavar="NAME", help="do not check this guarantee (repeatable)")


def add_check_options(parser: argparse.ArgumentParser) -> None:
    """Add the options that say how a trace is checked."""
    add_profile_options(parser)
    parser.add_argument(
        "--complete", action="store_true", help="the logs are complete, and record every crash and leave"
    )
    parser.add_argument(
        "--ends-early",
        action="store_true",
        help="the logs may lack their last events, as when they were copied during the run",
    )


def check_options(arguments: argparse.Namespace, only: Iterable[str] | None, also: Iterable[str] = ()) -> CheckOptions:
    """Return the `CheckOptions` that the command line asks for.

    `only` names the guarantees to check, or is None for those of the profile. `also` names guarantees to check in
    addition. Raises InputError for an unknown name.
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
