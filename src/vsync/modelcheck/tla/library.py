"""Finds the modules of third-party TLA+ libraries, such as the CommunityModules and the library of TLAPS.

The environment variable `VSYNC_TLA_LIBRARY` names their folders and jars. The jars beside `VSYNC_TLA2TOOLS` count too.
No checker reads the modules from there. They are copied into one temporary folder, which is searched last, and which
differs from the originals in two ways:

- It lacks the standard modules. TLAPS has its own `FiniteSets`, `Bags` and `RealTime`, which would displace TLC's.
- An operator whose text is only a placeholder for Java fails when it is evaluated: see `placeholders`.
"""

import os
import re
import tempfile
import zipfile
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Final

from vsync.errors import InputError
from vsync.files.text_files import read_text, utf8_text
from vsync.modelcheck.tla.placeholders import with_failing_placeholders
from vsync.modelcheck.tla.tla_source import Module, outline

SETTING: Final = "VSYNC_TLA_LIBRARY"
NEWER_TLC: Final = (
    "download tla2tools.jar from https://github.com/tlaplus/tlaplus/releases, and set VSYNC_TLA2TOOLS to its path"
)

_STANDARD: Final = "Bags FiniteSets Integers Naturals Randomization RealTime Reals Sequences TLC Toolbox"
"""The modules that every TLC has. A newer TLC has more, in the folder `_STANDARD_FOLDER` of its jar."""
_STANDARD_FOLDER: Final = "tla2sany/StandardModules/"

_MISSING: Final = re.compile(r"Cannot find source file for module (\w+)(?: imported in module (\w+))?")
_SOURCES: Final = {
    r"(?:Sequences|FiniteSets|Bags)Ext|Functions|Folds|Relation|Quorum|(?:Undirected)?Graphs|GraphViz|IOUtils|CSV|CBOR"
    r"|SVG|HTML|Bitwise|Combinatorics|DifferentialEquations|DyadicRationals|Statistics|VectorClocks|ShiViz"
    r"|(?:SequencesExt|FiniteSetsExt|Folds|Function|Graph|Quorum)Theorems": (
        "It is one of the CommunityModules: download CommunityModules-deps.jar from "
        f"https://github.com/tlaplus/CommunityModules/releases, and name that file in {SETTING}."
    ),
    r"TLAPS|(?:Bags|FiniteSet|Sequence)Theorems|(?:Naturals|WellFounded)Induction": (
        "It comes with the proof system TLAPS: get the folder `library` of https://github.com/tlaplus/tlapm, and name "
        f"that folder in {SETTING}."
    ),
    r"Apalache|Variants|Option": (
        "It comes with Apalache: get the folder `src/tla` of https://github.com/apalache-mc/apalache, and name that "
        f"folder in {SETTING}."
    ),
    r"TLCExt|Json|_\w+": (
        f"It comes with newer versions of TLC, and needs their Java, so {SETTING} is no help: {NEWER_TLC}."
    ),
}
"""Advice on where to get a missing module, by a regular expression for the module's name."""

_originals: Final[dict[Path, Path]] = {}


def library_folders() -> tuple[Path, ...]:
    """Returns the temporary folder with copies of the third-party libraries' modules, as a tuple of one folder.

    The tuple is empty if there are no libraries. Each process makes the copies only once. Raises InputError if
    `VSYNC_TLA_LIBRARY` names something that is neither a folder nor a jar.
    """
    return tuple(Path(copy.name).resolve() for copy in _copies(*_settings()))


def library_jars() -> list[Path]:
    """Returns the jars of the third-party libraries, whose Java code a newer TLC can run.

    Raises InputError if `VSYNC_TLA_LIBRARY` names something that is neither a folder nor a jar.
    """
    return [place for place in _library_paths(*_settings()) if place.is_file()]


def is_library(folder: Path) -> bool:
    """Returns whether `VSYNC_TLA_LIBRARY` names this folder."""
    return any(place.resolve() == folder.resolve() for place in _settings()[0])


def may_be_missing(modules: Mapping[str, Module]) -> set[str]:
    """Returns the names of modules that `modules` use, but that are neither among them nor standard in every TLC.

    A newer TLC may still have such a module built in. Only its parser can determine whether the module is really
    missing.
    """
    return {name for module in modules.values() for name in module.uses} - {*modules, *_STANDARD.split()}


def original_of(path: Path) -> Path:
    """Maps the temporary copy of a library's module back to its original, such as `Modules.jar/Folds.tla`.

    Any other path is returned unchanged.
    """
    return _originals.get(path, path)


def missing_module(output: str, root: str, modules: Iterable[Module] = ()) -> str:
    """Turns the TLA+ parser's complaint about a missing module into a message that says how to get the module.

    Returns an empty string if `output` has no such complaint. `root` names the module that was parsed, and `modules`
    are the modules that were found.
    """
    missing = _MISSING.search(output)
    if missing is None:
        return ""
    name, user = missing[1], missing[2] or root
    return f"cannot find the module {name}, which {user} uses. {_remedy(name, modules)}"


def _remedy(name: str, modules: Iterable[Module]) -> str:
    for module in modules:
        if re.search(rf"----\s*MODULE\s+{name}\b", module.text):
            return f"It is a further module in the file {module.path.name}: move it into a file {name}.tla beside that."
    for pattern, source in _SOURCES.items():
        if re.fullmatch(pattern, name):
            return source
    return (
        f"Correct its name, put it in the same directory, or name its directory with --spec-directory or in {SETTING}."
    )


# ------------------------------------------------------------------------------------------------------- the copies


def _settings() -> tuple[tuple[Path, ...], Path | None]:
    """Returns the folders and jars in `VSYNC_TLA_LIBRARY`, and the jar in `VSYNC_TLA2TOOLS` (None if that is unset)."""
    named = filter(None, os.environ.get(SETTING, "").split(os.pathsep))
    tools = os.environ.get("VSYNC_TLA2TOOLS")
    return tuple(Path(each).expanduser().absolute() for each in named), Path(tools).absolute() if tools else None


@cache
def _library_paths(named: tuple[Path, ...], tools: Path | None) -> tuple[Path, ...]:
    """Returns the folders and jars of the libraries, in the order in which they are searched."""
    for place in named:
        if not place.is_dir() and not zipfile.is_zipfile(place):
            problem = "is neither a folder nor a jar" if place.exists() else "does not exist"
            raise InputError(f"{SETTING} names {place}, which {problem}: correct it. {os.pathsep!r} separates several")
    # The folder of TLC's jar may hold unrelated downloads, so an invalid jar there is skipped without an error.
    beside = filter(zipfile.is_zipfile, sorted(tools.parent.glob("*.jar"))) if tools else ()
    return tuple(dict.fromkeys(place for place in (*named, *beside) if "tlc2/TLC.class" not in _entries(place)))


@cache
def _copies(named: tuple[Path, ...], tools: Path | None) -> "tuple[tempfile.TemporaryDirectory[str], ...]":
    """Copies the libraries' modules into a temporary folder, and returns a tuple with that folder.

    The tuple is empty if there are no libraries. The cache holds on to the folder, so it exists until the process ends.
    """
    places = _library_paths(named, tools)
    if not places:
        return ()
    taken = {f"{name}.tla" for name in _STANDARD.split()}
    taken |= {entry.removeprefix(_STANDARD_FOLDER) for entry in _entries(tools) if entry.startswith(_STANDARD_FOLDER)}
    try:
        copy = tempfile.TemporaryDirectory(prefix="vsync-library-", ignore_cleanup_errors=True)
        for original, text in (each for place in places for each in _modules_in(place)):
            if original.name not in taken:
                taken.add(original.name)
                path = Path(copy.name).resolve() / original.name
                path.write_text(with_failing_placeholders(outline(original, text), is_library=True), encoding="utf-8")
                _originals[path] = original
    except (OSError, zipfile.BadZipFile) as error:
        raise InputError(f"cannot copy the modules of the libraries ({error}): check {SETTING} and TMPDIR") from error
    return (copy,)


def _entries(jar: Path | None) -> list[str]:
    """Returns the names of the files in a jar; none if it is no jar."""
    if jar is not None:
        with suppress(OSError, zipfile.BadZipFile), zipfile.ZipFile(jar) as archive:
            return archive.namelist()
    return []


def _modules_in(place: Path) -> Iterator[tuple[Path, str]]:
    """Yields the path and the text of each module at the top of a folder or a jar."""
    if place.is_dir():
        files = (path for path in sorted(place.iterdir()) if path.suffix == ".tla" and path.is_file())
        yield from ((path, read_text(path)) for path in files)
        return
    with zipfile.ZipFile(place) as archive:
        for entry in archive.namelist():
            if re.fullmatch(r"\w+\.tla", entry):
                yield place / entry, utf8_text(archive.read(entry))
