"""Recognizes a copy of the specification that was made with an earlier release.

Such a copy differs from the bundled specification in files that its author has never touched. Its models still work,
because it has all their parts. Traces are another matter: their steps, and the constants that vsync gives TLC with
them, fit only the modules of the same release.

So the specification's folder has a `release.toml`, with its release and a digest of each module as it was released.
A copy of the folder takes that along. Copies of releases up to 0.12.0 lack it, so `released.toml` beside this module
has the digests of each module that one of those has added or changed. That table is complete.
"""

import hashlib
import os
import tomllib
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from functools import cache, lru_cache
from pathlib import Path
from typing import Final

from vsync.files.locate import module_folders, spec_directory
from vsync.modelcheck.tla.sources import Sources, bundled_modules
from vsync.modelcheck.tla.tla_source import files_named, modules_used, reading_once

RECORD: Final = Path(__file__).with_name("released.toml")
RELEASE_FILE: Final = "release.toml"
RELEASE_FORMAT: Final = "vsync-specification-release"

_Releases = Mapping[str, Mapping[str, str]]
"""For each release, the digests of its files by their names."""


def is_released(path: Path) -> bool:
    """Whether some release had this file, with this name and text."""
    digest = digest_of(path.read_bytes())
    return any(files.get(path.name) == digest for files in _releases_for([path.parent]).values())


def edited(files: Iterable[Path]) -> list[Path]:
    """Returns those of the files that neither the bundled specification nor an earlier one has with the same text."""
    files = list(files)
    names = {path.name for path in files}
    bundled = (
        Path(folder, name) for folder, _, there in os.walk(spec_directory()) for name in names.intersection(there)
    )
    originals = {digest_of(path.read_bytes()) for path in bundled}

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
    known = _releases_for(library)
    release = _release_of(library, known) if differing else None
    if release is None:
        return ""
    then = known[release]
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
def releases() -> _Releases:
    """Returns the digests of each release's files by name, for the releases up to 0.12.0, the oldest first."""
    files: dict[str, str] = {}
    found = {}
    for release, changed in tomllib.loads(RECORD.read_text(encoding="utf-8"))["releases"].items():
        files = files | changed
        found[release] = files
    return found


def _releases_for(folders: Iterable[Path]) -> _Releases:
    """Returns `releases`, and those that the copies with these folders name."""
    found = dict(releases())
    above = {each for folder in folders for each in (folder, *folder.resolve().parents)}
    for folder in sorted(above):
        with suppress(OSError, ValueError, RecursionError):  # without its digests, each difference counts as an edit
            found |= _release_in((folder / RELEASE_FILE).read_bytes())
    return found


@lru_cache(maxsize=4)
def _release_in(content: bytes) -> _Releases:
    """Returns the release and the digests in a `release.toml`. Another program's file of that name has none."""
    import msgspec  # a model outside a copy starts sooner without it

    tables = tomllib.loads(content.decode("utf-8-sig"))
    if tables.get("format") != RELEASE_FORMAT:
        return {}
    return msgspec.convert({tables.get("release"): tables.get("digests")}, dict[str, dict[str, str]])


def _release_of(library: Sequence[Path], known: _Releases) -> str | None:
    """Returns the release that accounts for the most differences from the bundled modules; of equals, the latest."""
    differences = set()
    for path in bundled_modules().values():
        own = digest_of(next(files_named(path.name, library), path).read_bytes())
        if own != digest_of(path.read_bytes()):
            differences.add((path.name, own))
    matches = {release: len(differences.intersection(files.items())) for release, files in known.items()}
    best = max(reversed(matches), key=matches.__getitem__)
    return best if matches[best] else None
