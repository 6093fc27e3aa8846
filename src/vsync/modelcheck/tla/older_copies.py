"""Recognizes a copy of the specification that was made with an earlier release.

Such a copy differs from the bundled specification in files that its author has never touched. Its models still work,
because the copy has all their modules. But it may be unable to validate traces. A trace's steps, and the constants that
vsync gives to TLC with them, fit only the modules of the same release.

So the specification's folder has a `release.toml`, with its release and a digest of each module as it was released. A
copy of the folder includes that file. Copies of releases up to 0.12.0 lack it. For those, `released.toml` beside this
module has the digest of each module that a release added or changed. That table needs no further entries.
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
    """Returns whether some release of vsync had a file with this name and content, so that it is not a user's edit."""
    digest = digest_of(path.read_bytes())
    return any(files.get(path.name) == digest for files in _releases_for([path.parent]).values())


def edited(files: Iterable[Path]) -> list[Path]:
    """Returns the files that the user has written or edited.

    These are the files whose content is neither in the bundled specification nor in that of an earlier release.
    """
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
    """Returns the folders of the modules with which to validate traces, and a message if those modules are too old.

    `directory` has the user's modules. The message is empty if the modules can validate this release's traces. Raises
    InputError if a module is missing or ambiguous.
    """
    sources = Sources.below(directory if directory.is_dir() else directory.parent)
    library = sources.search_path(module_folders())
    if too_old := why_too_old(library):
        return library, too_old
    for module in {path.name: path for folder in reversed(library) for path in folder.glob("Trace*.tla")}.values():
        sources.modules(module, library)
    return library, ""


def why_too_old(library: Sequence[Path]) -> str:
    """Returns a message if the folders hold a copy of the specification that is too old to validate current traces.

    The message names the copy's release, and says how to renew the copy. It is empty if the copy is not too old.
    """
    differing = differing_for_traces(library)
    known = _releases_for(library)
    release = _release_of(library, known) if differing else None
    if release is None:
        return ""
    then = known[release]
    if all(then.get(path.name) == digest_of(path.read_bytes()) for path in differing):
        return ""  # vsync has not changed these modules since that release, so the edits are the author's
    older = f"the copy is of an older release, {release.partition('-')[0]}"
    return f"{older}, and cannot check today's traces. {how_to_renew()}"


def how_to_renew() -> str:
    """Returns a sentence that tells the user how to replace an outdated copy of the specification."""
    return f"To renew it, copy {spec_directory()} again, and repeat your edits in the new copy"


@reading_once()
def differing_for_traces(library: Sequence[Path]) -> dict[Path, Path | None]:
    """Finds the bundled modules that trace validation needs, and that are missing or different in these folders.

    The result maps the path of each such bundled module to the differing file, or to None if the module is missing.
    """
    bundled = module_folders(spec_directory())
    roots = [path for name, path in bundled_modules().items() if name.startswith("Trace")]
    differing = {}
    for path in sorted({module.path for root in roots for module in modules_used(root, bundled).values()}):
        own = next(files_named(path.name, library), None)
        if own is None or digest_of(own.read_bytes()) != digest_of(path.read_bytes()):
            differing[path] = own
    return differing


def digest_of(content: bytes) -> str:
    """Returns a short hash of a file's content that does not depend on the style of its line endings."""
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
    """Returns the file digests of all known releases.

    These are the releases up to 0.12.0, and those in any `release.toml` in or above the given folders.
    """
    found = dict(releases())
    above = {each for folder in folders for each in (folder, *folder.resolve().parents)}
    for folder in sorted(above):
        with suppress(OSError, ValueError, RecursionError):  # without its digests, each difference counts as an edit
            found |= _release_in((folder / RELEASE_FILE).read_bytes())
    return found


@lru_cache(maxsize=4)
def _release_in(content: bytes) -> _Releases:
    """Parses a `release.toml` into `{release: {file name: digest}}`. Another program's file gives an empty result."""
    import msgspec  # a model outside a copy starts sooner without it

    tables = tomllib.loads(content.decode("utf-8-sig"))
    if tables.get("format") != RELEASE_FORMAT:
        return {}
    return msgspec.convert({tables.get("release"): tables.get("digests")}, dict[str, dict[str, str]])


def _release_of(library: Sequence[Path], known: _Releases) -> str | None:
    """Guesses from which release a copy of the specification was made. Returns None if no known release matches.

    We look at the copy's modules that differ from the bundled ones, and choose the release that had the most of them. A
    tie goes to the latest release.
    """
    differences = set()
    for path in bundled_modules().values():
        own = digest_of(next(files_named(path.name, library), path).read_bytes())
        if own != digest_of(path.read_bytes()):
            differences.add((path.name, own))
    matches = {release: len(differences.intersection(files.items())) for release, files in known.items()}
    best = max(reversed(matches), key=matches.__getitem__)
    return best if matches[best] else None
