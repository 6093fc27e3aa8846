"""Recognizes a copy of the specification that was made with an earlier release.

Such a copy differs from the bundled specification in files that its author has never touched. Its models still work,
because it has all their parts. Traces are another matter: their steps, and the constants that vsync gives TLC with
them, fit only the modules of the same release.

A copy does not name its release, so `released.toml` has a digest of each module that a release has added or changed.
"""

import hashlib
import tomllib
from collections.abc import Iterable, Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Final

from vsync.locate import module_folders, spec_directory
from vsync.modelcheck.tla.sources import Sources, bundled_modules
from vsync.modelcheck.tla.tla_source import files_named, modules_used, reading_once

RECORD: Final = Path(__file__).with_name("released.toml")


def is_released(path: Path) -> bool:
    """Whether some release had this file, with this name and text."""
    digest = digest_of(path.read_bytes())
    return any(files.get(path.name) == digest for files in releases().values())


def edited(files: Iterable[Path]) -> list[Path]:
    """Returns those of the files that neither the bundled specification nor an earlier one has with the same text."""
    files = list(files)
    names = {path.name for path in files}
    originals = {digest_of(path.read_bytes()) for path in spec_directory().rglob("*") if path.name in names}

    def is_original(path: Path) -> bool:
        return path.is_file() and (digest_of(path.read_bytes()) in originals or is_released(path))

    return [path for path in files if not is_original(path)]


def library_for_traces(directory: Path) -> tuple[tuple[Path, ...], str]:
    """Returns the folders of the modules against which runs are validated, and why they are too old, if they are.

    Raises InputError if a module is missing or ambiguous.
    """
    sources = Sources.below(directory if directory.is_dir() else directory.parent)
    library = sources.search_path(module_folders())
    if too_old := why_too_old(library):
        return library, too_old
    for module in {path.name: path for folder in reversed(library) for path in folder.glob("Trace*.tla")}.values():
        sources.modules(module, library)
    return library, ""


def why_too_old(library: Sequence[Path]) -> str:
    """Returns why the modules in these folders are too old for today's traces, and the remedy; or else nothing."""
    differing = differing_for_traces(library)
    release = _release_of(library) if differing else None
    if release is None:
        return ""
    then = releases()[release]
    if all(then.get(path.name) == digest_of(path.read_bytes()) for path in differing):
        return ""  # these have not changed since that release, so the differences are the author's
    older = f"the copy is of an older release, {release.partition('-')[0]}"
    return f"{older}, and cannot check today's traces. {how_to_renew()}"


def how_to_renew() -> str:
    """Returns the remedy for a copy that is too old."""
    return f"To renew it, copy {spec_directory()} again, and repeat your edits in the new copy"


@reading_once()
def differing_for_traces(library: Sequence[Path]) -> dict[Path, Path | None]:
    """Returns each bundled module that traces need and these folders lack, with the file that is there instead."""
    bundled = module_folders(spec_directory())
    roots = [path for name, path in bundled_modules().items() if name.startswith("Trace")]
    differing = {}
    for path in sorted({module.path for root in roots for module in modules_used(root, bundled).values()}):
        own = next(files_named(path.name, library), None)
        if own is None or digest_of(own.read_bytes()) != digest_of(path.read_bytes()):
            differing[path] = own
    return differing


def digest_of(content: bytes) -> str:
    """Returns the digest of a file, whichever line ends it has."""
    return hashlib.blake2b(b"\n".join(content.splitlines()), digest_size=6).hexdigest()


@cache
def releases() -> Mapping[str, Mapping[str, str]]:
    """Returns the digests of each release's files by name, the oldest release first."""
    files: dict[str, str] = {}
    found = {}
    for release, changed in tomllib.loads(RECORD.read_text(encoding="utf-8"))["releases"].items():
        files = files | changed
        found[release] = files
    return found


def _release_of(library: Sequence[Path]) -> str | None:
    """Returns the release that accounts for the most differences from the bundled modules; of equals, the latest."""
    differences = set()
    for path in bundled_modules().values():
        own = digest_of(next(files_named(path.name, library), path).read_bytes())
        if own != digest_of(path.read_bytes()):
            differences.add((path.name, own))
    matches = {release: len(differences.intersection(files.items())) for release, files in releases().items()}
    best = max(reversed(matches), key=matches.__getitem__)
    return best if matches[best] else None
