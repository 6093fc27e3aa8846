"""The options that change one model for one check: `--constant`, and `--runs`, `--steps` and `--seed`."""

import argparse
from collections.abc import Sequence

from vsync.cli.options import at_least, positive
from vsync.errors import InputError
from vsync.modelcheck.catalog.models import SEED, STEPS, Model

_OF_RUNS = ("runs", "steps", "seed")


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare these options."""
    add = parser.add_argument
    add(
        "--constant",
        action="append",
        metavar="NAME=VALUE",
        help="check one model with this entry added to its CONSTANTS, and expect no particular result (repeatable)",
    )
    add(
        "--runs",
        type=positive,
        metavar="N",
        help="check one model in this many random runs, and expect no particular result",
    )
    add(
        "--steps",
        type=positive,
        metavar="N",
        help=f"the most steps in a random run (default: as in models.toml, or {STEPS})",
    )
    add(
        "--seed",
        type=at_least(0),
        metavar="N",
        help=f"the seed of the random runs (default: as in models.toml, or {SEED})",
    )


def first_option(arguments: argparse.Namespace) -> str:
    """Return the first of these options that is given, for a message; an empty string if none is."""
    return next((f"--{name}" for name in ("constant", *_OF_RUNS) if getattr(arguments, name) is not None), "")


def refuse_several(names: Sequence[str], arguments: argparse.Namespace) -> None:
    """Raise InputError unless exactly one model is named."""
    if len(names) != 1:
        problem = f"not {len(names)}: check them one by one" if names else "but none is named: see --list --full"
        raise InputError(f"{first_option(arguments)} changes one model, {problem}")


def refuse_misplaced_constants(arguments: argparse.Namespace) -> None:
    """Raise InputError for `--constant N 7`, whose value would count as a model, and for `N=7` without the option."""
    for entry in arguments.constant or ():
        if entry.isidentifier():
            raise InputError(f"--constant {entry} has no value: write `Name = value` as one word, such as {entry}=7")
    for name in arguments.name:
        if name.partition("=")[0].strip().isidentifier() and "=" in name and not name.endswith((".cfg", ".tla")):
            raise InputError(f"{name!r} is not a model. To set a constant, put --constant before it.")


def applied(model: Model, arguments: argparse.Namespace) -> Model:
    """Return a model as the options change it."""
    if arguments.constant:
        model = model.with_constants(arguments.constant)
    settings = {name: getattr(arguments, name) for name in _OF_RUNS if getattr(arguments, name) is not None}
    return model.with_runs(settings) if settings else model
