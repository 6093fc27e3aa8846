"""Searches for mutants with the Hypothesis state machines of the tests, the package `models`.

A wheel carries them as data; a checkout has them in `tests/`. They need Hypothesis and pytest, which vsync itself does
not.
"""

from __future__ import annotations

import importlib
import importlib.util
import sys
from pathlib import Path
from typing import Any, Final, Protocol

from vsync.errors import EngineError
from vsync.learn.mutants.planting import Mutant
from vsync.locate import how_to_install, tests_directory

PACKAGE: Final = "models"
SUPPORT: Final = "support"
NEEDED: Final = ("hypothesis", "pytest")


class Broken(Protocol):
    """The rule that a run has broken, as far as this package needs it."""

    @property
    def guarantee(self) -> str: ...


class Kill(Protocol):
    """The run that has killed a mutant, as far as this package needs it."""

    @property
    def run(self) -> int: ...

    @property
    def broken(self) -> Broken: ...


def search_for(mutant: Mutant, first: int = 1, runs: int | None = None) -> Kill | None:
    """Searches for a mutant with the state machine that it names, in `runs` runs beginning with number `first`.

    Only a violation of the mutant's `killer` counts. Raises EngineError if the state machines are missing.
    """
    kill: Kill | None = module("mutant_killers").search_for(mutant, first, runs)
    return kill


def missing() -> str:
    """Returns why the state machines are missing, and what to do; empty if they are there."""
    absent = [name for name in NEEDED if importlib.util.find_spec(name) is None]
    if absent:
        return how_to_install(*absent)
    try:
        tests_directory()
    except EngineError as error:
        return str(error)
    return ""


def module(name: str, package: str = PACKAGE) -> Any:
    """Returns a module of the tests' package `models` or `support`. Raises EngineError if the package is missing."""
    if not _loaded():
        reason = missing()
        if reason:
            raise EngineError(f"the state machines of the tests are not available: {reason}")
        for each in (SUPPORT, PACKAGE):
            _load_package(each)
    return importlib.import_module(f"{package}.{name}")


def _loaded() -> bool:
    """Whether the tests' package is already loaded, as when the tests run. Other packages may have the same name."""
    folders = getattr(sys.modules.get(PACKAGE), "__path__", ())
    return any((Path(folder) / "mutant_killers.py").is_file() for folder in folders)


def _load_package(name: str) -> None:
    """Loads a package of the tests by its path, as the working directory may hold another one of this name."""
    start = tests_directory() / name / "__init__.py"
    found = importlib.util.spec_from_file_location(name, start, submodule_search_locations=[str(start.parent)])
    assert found is not None, f"{start} is a module"
    assert found.loader is not None, f"{start} can be loaded"
    for loaded in [each for each in sys.modules if each.partition(".")[0] == name]:
        del sys.modules[loaded]
    sys.modules[name] = importlib.util.module_from_spec(found)
    found.loader.exec_module(sys.modules[name])
