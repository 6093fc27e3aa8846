"""Finds the specification, the traces and the tests' state machines, and says how to install missing packages.

A wheel contains copies of these directories, so `pip install` is the whole set-up. A checkout uses the originals.
"""

from __future__ import annotations

import re
from pathlib import Path
from typing import Final

from vsync.errors import EngineError

DISTRIBUTION: Final = "virtual-synchrony"

PACKAGE = Path(__file__).resolve().parent


def spec_directory() -> Path:
    """Returns the directory of the specification. Raises EngineError if the installation has none."""
    return _locate("spec")


def module_folders(directory: Path | None = None) -> tuple[Path, ...]:
    """Returns `directory` and its folders with TLA+ modules; without an argument, those of the specification.

    They are TLC's library path, so TLC finds each module by its name.
    """
    directory = directory or spec_directory()
    return (directory, *sorted({path.parent for path in directory.rglob("*.tla")} - {directory}))


def spec_file(name: str) -> Path:
    """Returns the file of the specification with this name, in any folder. Raises EngineError if there is none."""
    found = next(spec_directory().rglob(name), None)
    if found is None:
        raise EngineError(
            f"expected {name} in {spec_directory()}, but it is not there: install this version of vsync again"
        )
    return found


def traces_directory() -> Path:
    """Returns the directory of the traces and scenarios. Raises EngineError if the installation has none."""
    return _locate("traces")


def docs_directory() -> Path:
    """Returns the directory of the manual. Raises EngineError if the installation has none."""
    return _locate("docs")


def examples_directory() -> Path:
    """Returns the directory of the small application that `vsync examples` writes beside the traces."""
    return PACKAGE / "examples"


def remedy_for(missing: Path | str) -> str:
    """Returns what to do about a file that is not there: have it written, if it is one of the sample traces."""
    path = Path(missing)
    try:
        known = path.parts[:1] == ("traces",) and (traces_directory().parent / path).exists()
    except EngineError:
        known = False
    return "vsync examples . writes it here" if known else "check the path"


def tests_directory() -> Path:
    """Returns the directory with the tests' state machines, which contains the package `models`.

    Raises EngineError if the installation has none.
    """
    return _locate("tests")


def how_to_install(*packages: str) -> str:
    """Returns a message that these Python packages are missing, with the command that installs them.

    The command asks for the versions that the project requires, if these are known.
    """
    from importlib.metadata import PackageNotFoundError, requires

    try:
        asked = [each.partition(";")[0].strip() for each in requires(DISTRIBUTION) or ()]
    except PackageNotFoundError:
        asked = []
    wanted = []
    for package in packages:
        named = re.compile(rf"{re.escape(package)}[^-A-Za-z].*")
        wanted.append(f'"{next(filter(named.fullmatch, asked), package)}"')
    are = "is" if len(packages) == 1 else "are"
    return f"{' and '.join(packages)} {are} not installed here: pip install {' '.join(wanted)}"


def _locate(name: str, package: Path = PACKAGE) -> Path:
    """Returns the wheel's copy of directory `name` if `package` has one, else the checkout's own."""
    installed = package / "_data" / name
    if installed.is_dir():
        return installed
    checkout = package.parent.parent
    if (checkout / "pyproject.toml").is_file() and (checkout / name).is_dir():
        return checkout / name
    raise EngineError(
        f"expected the directory {name}/ at {installed} (installed) or {checkout / name} (source checkout), "
        "but neither is there: install this version of vsync again, or run from a complete checkout"
    )
