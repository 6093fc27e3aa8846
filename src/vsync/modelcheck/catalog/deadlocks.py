"""Decides whether a deadlock is an error in a model whose configuration and table do not say.

By default a deadlock is an error, as in plain TLC, because a configuration that was written for TLC relies on that.

The bundled models are the exception. Each has bounds, such as a number of multicasts, and its runs end when they have
used up the bounds. The same applies to a user's module that extends the module of a bundled model.
"""

from collections.abc import Sequence
from functools import cache
from pathlib import Path

from vsync.errors import InputError
from vsync.modelcheck.tla.configurations import Configuration
from vsync.modelcheck.tla.older_copies import releases
from vsync.modelcheck.tla.sources import bundled_modules
from vsync.modelcheck.tla.tla_source import extended, modules_used


def checks_deadlock(
    name: str, in_table: bool | None, configuration: Configuration, module: Path, library: Sequence[Path]
) -> bool:
    """Returns whether TLC should report a deadlock as an error in a model.

    `in_table` is the value of the key `deadlock` in the model's table, or None if the key is missing. If neither the
    table nor the configuration says, a deadlock is an error unless `runs_end_by_design`. Raises InputError if the two
    contradict each other.
    """
    configured = configuration.checks_deadlock
    if {in_table, configured} == {True, False}:
        raise InputError(f"{name}: `deadlock` contradicts CHECK_DEADLOCK in its configuration: remove one of them")
    if in_table is None and configured is None:
        return not runs_end_by_design(module, library)
    return bool(in_table or configured)


def runs_end_by_design(module: Path, library: Sequence[Path]) -> bool:
    """Returns whether a module's runs are meant to end, so that a state without successors is no error.

    We assume so if the module, or a module that it extends, has the name of a bundled model's module.
    """
    if module.stem in names_of_bundled_models():
        return True
    own = extended(module.stem, modules_used(module, library)).values()
    return any(name in names_of_bundled_models() for each in own for name in each.extends)


@cache
def names_of_bundled_models() -> frozenset[str]:
    """Returns the names of the `MC...` modules that the bundled models run.

    The modules of earlier releases are included, since a user may have a copy of one.
    """
    released = (file.removesuffix(".tla") for files in releases().values() for file in files if file.endswith(".tla"))
    return frozenset(name for name in (*bundled_modules(), *released) if name.startswith("MC"))
