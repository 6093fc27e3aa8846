"""Finds the specification, the traces, the manual and the stateful models, and says how to install missing packages.

A wheel contains copies of these directories, so `pip install` is all that is needed. A checkout uses the originals.
"""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from importlib import import_module
from pathlib import Path
from types import ModuleType
from typing import Final

from vsync.errors import EngineError
from vsync.files.folders import files_below
from vsync.files.shell import command

DISTRIBUTION: Final = "virtual-synchrony"

PACKAGE = Path(__file__).resolve().parents[1]

MODELS: Final = "tests/models"
SHIPPED_MODELS: Final = ("protocols", "runs", "search", "system")
"""The folders of `MODELS` that commands need. A wheel has only these."""

_chosen_folders: list[tuple[Path, ...]] = []


def spec_directory() -> Path:
    """Return the directory of the specification. Raises EngineError if the installation has none."""
    return _locate("spec")


def module_folders(directory: Path | None = None) -> tuple[Path, ...]:
    """Return `directory` and its folders with TLA+ modules; without an argument, those of the specification.

    They are TLC's library path, so TLC finds each module by its name. Raises InputError if one cannot be read.
    """
    if directory is None and _chosen_folders:
        return _chosen_folders[-1]
    directory = directory or spec_directory()
    folders = {path.parent for path in files_below(directory, "*.tla", upwards=True)}
    return (directory, *sorted(folders - {directory}))


@contextmanager
def modules_from(folders: Sequence[Path]) -> Iterator[None]:
    """Make `module_folders` and `spec_file` use these folders in place of the specification, in all threads."""
    _chosen_folders.append(tuple(folders))
    try:
        yield
    finally:
        _chosen_folders.pop()


def spec_file(name: str) -> Path:
    """Return the file of the specification with this name, in any folder. Raises EngineError if there is none."""
    if _chosen_folders:
        folders = module_folders()
        if found := next((folder / name for folder in folders if (folder / name).is_file()), None):
            return found
        raise EngineError(f"{name} is missing from {folders[0]}: restore it from {spec_directory()}")
    found = next(spec_directory().rglob(name), None)
    if found is None:
        raise EngineError(f"{name} is missing from {spec_directory()}: reinstall vsync")
    return found


def parts_of(module: str) -> tuple[Path, ...]:
    """Return the file of a module, followed by the modules beside it whose header says `Part of: <module>.`

    A long module is split into parts, which it extends. `SiteViews!Propose` names a definition in any of them.
    """
    whole = spec_file(f"{module}.tla")
    beside = sorted(whole.parent.glob(f"{module}?*.tla"))
    return (whole, *(path for path in beside if f"(* Part of: {module}." in path.read_text(encoding="utf-8")))


def spec_text(module: str) -> str:
    """Return the text of a module with that of its parts."""
    return "".join(path.read_text(encoding="utf-8") for path in parts_of(module))


def traces_directory() -> Path:
    """Return the directory of the traces and scenarios. Raises EngineError if the installation has none."""
    return _locate("traces")


def docs_directory() -> Path:
    """Return the directory of the manual. Raises EngineError if the installation has none."""
    return _locate("docs")


def examples_directory() -> Path:
    """Return the directory of the small applications that `vsync examples` writes beside the traces."""
    return PACKAGE / "learn" / "examples"


def model_module(name: str) -> ModuleType:
    """Import a module of `tests/models` by its full name, such as `models.system.loop`.

    Worker processes inherit the search path, so they can unpickle its classes. Under pytest, the package is already
    loaded from the tests. Raises EngineError if the installation has no models, or if another `models` is in the way.
    """
    if "models" not in sys.modules:
        sys.path.insert(0, str(_locate(MODELS).parent))
    elif not Path(getattr(sys.modules["models"], "__file__", None) or "").match(f"{MODELS}/__init__.py"):
        raise EngineError("this program has imported its own `models`: run the vsync command in a process of its own")
    return import_module(name)


def source_files() -> dict[str, Path]:
    """Return the Python files that commands run, by names such as `vsync/errors.py` and `models/system/loop.py`.

    A wheel and its checkout give the same names, in the same order.
    """
    return _package_files(PACKAGE.parent) | _model_files(_locate(MODELS, PACKAGE))


def edited_source(start: Path) -> tuple[Path, Path] | None:
    """Detect that the user works in a checkout whose code differs from the vsync that is running.

    This happens when files are edited after `pip install .`, which installs a copy. The checkout is looked for in and
    above the folder `start`. Returns the checkout and its folder that differs, `src` or `tests/models`. Returns None if
    there is no checkout, or no difference.
    """
    folders = (start, *start.parents)
    checkout = next((each for each in folders if os.path.isfile(each / "src" / "vsync" / "version.py")), None)
    if checkout is None or (checkout / "src").resolve() == PACKAGE.parent:
        return None
    if _lines_of(_package_files(checkout / "src")) != _lines_of(_package_files(PACKAGE.parent)):
        return checkout, checkout / "src"
    if _lines_of(_model_files(checkout / MODELS)) != _lines_of(_model_files(_locate(MODELS))):
        return checkout, checkout / MODELS
    return None


def remedy_for(missing: Path | str) -> str:
    """Return what to do about a missing file, which depends on whether it is one of the samples."""
    path = Path(missing)
    try:
        known = path.parts[:1] == ("traces",) and (traces_directory().parent / path).exists()
    except EngineError:
        known = False
    if known:
        return "run `vsync examples DIR` to get the samples, then work in DIR"
    if path.suffix == ".jsonl" and path.parent == Path():
        return f"check the path. For a sample run, use `vsync scenario handover -o {command(path.name)}`"
    return "check the path"


def how_to_install(*packages: str) -> str:
    """Return a message that these Python packages are missing, with the command that installs them.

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


def _package_files(folder: Path) -> dict[str, Path]:
    """Return the Python files of the two packages in `folder` by name, except those in a wheel's `_data`."""
    paths = (path for package in ("vsync", "vsync_dev") for path in (folder / package).rglob("*.py"))
    return _by_name((path for path in paths if "_data" not in path.relative_to(folder).parts), folder)


def _model_files(models: Path) -> dict[str, Path]:
    """Return the Python files of the shipped models by name, except their tests, which no command runs."""
    paths = (path for folder in SHIPPED_MODELS for path in (models / folder).rglob("*.py"))
    return _by_name((path for path in paths if not path.name.startswith("test_")), models.parent)


def _by_name(paths: Iterable[Path], folder: Path) -> dict[str, Path]:
    return dict(sorted((path.relative_to(folder).as_posix(), path) for path in paths))


def _lines_of(files: Mapping[str, Path]) -> dict[str, list[bytes]]:
    return {name: path.read_bytes().splitlines() for name, path in files.items() if os.access(path, os.R_OK)}


def _locate(name: str, package: Path = PACKAGE) -> Path:
    """Return the wheel's copy of directory `name` if `package` has one, else the checkout's own."""
    installed = package / "_data" / name
    if installed.is_dir():
        return installed
    checkout = package.parent.parent
    if (checkout / "pyproject.toml").is_file() and (checkout / name).is_dir():
        return checkout / name
    raise EngineError(
        f"the directory {name}/ is missing, both at {installed} (installed) and at {checkout / name} (checkout): "
        "reinstall vsync, or run it from a complete checkout"
    )
