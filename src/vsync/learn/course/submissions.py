"""Submissions as students hand them in: folders, archives or single files. Each is graded in a copy."""

from __future__ import annotations

import os
import re
import shutil
import sys
import tarfile
import zipfile
import zlib
from collections.abc import Iterator
from itertools import chain, count
from pathlib import Path
from typing import IO, Final, NamedTuple

from vsync.errors import InputError

BYTES_MAX: Final = 100 << 20
FILES_MAX: Final = 5_000
STORE_FILE: Final = "store.py"
REPORT_FOLDER: Final = "grade-report"
_IGNORED: Final = {"__MACOSX", "__pycache__", "venv", "target", "Thumbs.db", "desktop.ini", REPORT_FOLDER}
_SINGLE_FILES: Final = {".py": "node.py", ".go": "node.go", ".js": "node.cjs", ".cjs": "node.cjs"}
_PROGRAMS: Final = ("run.sh", "node.py", "node.go", "node.cjs", "node.js")


class BadSubmission(Exception):
    """A submission cannot be run, which is the student's concern and not the teacher's."""


class Program(NamedTuple):
    """The commands that build and run a submission in its folder."""

    build: tuple[str, ...]
    run: tuple[str, ...]


def submissions_in(folder: Path, *but: Path) -> dict[str, Path]:
    """Return the submissions of a class by name: all in its folder, `but` these. Raises InputError if there is none."""
    others = {path.resolve() for path in but}
    if not folder.is_dir():
        raise InputError(f"{folder} is not a folder: name the folder that has a submission for each student")
    entries = sorted(
        (path for path in folder.iterdir() if _counts(path.name) and path.resolve() not in others),
        key=lambda path: (path.name.casefold(), path.name),
    )
    if not entries:
        raise InputError(f"{folder} has no submissions: put a folder, ZIP file or source file there for each student")
    stems = [path.name if path.is_dir() else path.stem.removesuffix(".tar") for path in entries]
    found: dict[str, Path] = {}
    for stem, path in zip(stems, entries, strict=True):
        name = readable(stem if stems.count(stem) == 1 else path.name)
        names = chain([name], (f"{name} ({number})" for number in count(2)))
        found[next(each for each in names if each not in found)] = path
    return found


def readable(text: str) -> str:
    """Return a text with file names as valid Unicode. Bytes that are not UTF-8 are read as Windows writes them."""
    return re.sub("[\udc80-\udcff]+", lambda found: os.fsencode(found[0]).decode("cp1252", errors="replace"), text)


def unpack(source: Path, target: Path, *, is_in_python: bool) -> Path:
    """Copy a submission, and return the folder of the copy that has its program. Raises BadSubmission."""
    wanted = (STORE_FILE,) if is_in_python else _PROGRAMS
    copier = _Copier()
    try:
        if source.is_dir():
            copier.copy_folder(source, target)
            if not _folders_with(wanted, target) and len(archives := [*filter(_is_archive, target.rglob("*"))]) == 1:
                copier.extract(archives[0], target)
        elif _is_archive(source):
            copier.extract(source, target)
        elif source.is_file() and source.suffix.lower() in _SINGLE_FILES:
            with source.open("rb") as file:
                copier.write(file, target / (STORE_FILE if is_in_python else _SINGLE_FILES[source.suffix.lower()]))
        else:
            raise BadSubmission(f"{source.name} is neither a source file nor a ZIP or tar file: hand in one of those")
    except (
        OSError,
        zipfile.BadZipFile,
        tarfile.TarError,
        zlib.error,
        RuntimeError,
        NotImplementedError,
        EOFError,
    ) as error:
        raise BadSubmission(f"the submission cannot be read: {getattr(error, 'strerror', None) or error}") from None
    match _folders_with(wanted, target):
        case [folder]:
            return folder
        case []:
            found = sorted(path.name for path in target.rglob("*") if path.is_file() and path.suffix != ".md")
            among = f" among {', '.join(found[:5])}{', ...' * (len(found) > 5)}" if found else ""
            raise BadSubmission(f"there is no program{among}: add a file named {' or '.join(wanted)}")
        case several:
            names = ", ".join(str(folder.relative_to(target)) for folder in several)
            raise BadSubmission(f"there are programs in several folders ({names}): keep only one")


def program_in(folder: Path) -> Program:
    """Return how to build and run the program of a copy. Raises InputError if this host lacks its compiler."""
    if (folder / "run.sh").is_file():
        for script in (folder / "build.sh", folder / "run.sh"):
            if script.is_file():  # as an editor on Windows may have saved it
                script.write_bytes(script.read_bytes().removeprefix(b"\xef\xbb\xbf").replace(b"\r\n", b"\n"))
        return Program(("bash", "build.sh") if (folder / "build.sh").is_file() else (), ("bash", "run.sh"))
    if (folder / "node.py").is_file():
        return Program((), (sys.executable, "node.py"))
    if (folder / "node.go").is_file():
        files = sorted(f"./{path.name}" for path in folder.glob("*.go") if not path.name.endswith("_test.go"))
        sources = ["."] if (folder / "go.mod").is_file() else files
        return Program((_installed("go", "Go"), "build", "-o", "node.bin", *sources), ("./node.bin",))
    return Program((), (_installed("node", "Node.js"), "node.cjs" if (folder / "node.cjs").is_file() else "node.js"))


def _installed(command: str, language: str) -> str:
    if not shutil.which(command):
        raise InputError(f"a submission needs {language}, but there is no command {command}: install it")
    return command


def _counts(name: str) -> bool:
    return not name.startswith(".") and name not in _IGNORED


def _is_archive(path: Path) -> bool:
    return path.name.lower().endswith((".zip", ".tar", ".tgz", ".tar.gz", ".tar.bz2", ".tar.xz")) and path.is_file()


def _folders_with(names: tuple[str, ...], top: Path) -> list[Path]:
    """Return the folders nearest to the top that have a file with one of these names."""
    found = {path.parent for name in names for path in top.rglob(name) if path.is_file()}
    return sorted(folder for folder in found if len(folder.parts) == min(len(each.parts) for each in found))


class _Copier:
    """Copies regular files, within the limits. Links are not followed, since they may point at other students' work."""

    def __init__(self) -> None:
        self._files = self._bytes = 0

    def copy_folder(self, source: Path, target: Path) -> None:
        for path in _regular_files(source):
            with path.open("rb") as file:
                self.write(file, copy := target / path.relative_to(source))
            copy.chmod(path.stat().st_mode | 0o600)

    def extract(self, source: Path, target: Path) -> None:
        for name, file in _zip_members(source) if source.suffix.lower() == ".zip" else _tar_members(source):
            parts = [part for part in name.replace("\\", "/").split("/") if part not in ("", ".")]
            if parts and all(map(_counts, parts)):
                self.write(file, target.joinpath(*parts))

    def write(self, file: IO[bytes], path: Path) -> None:
        path.parent.mkdir(parents=True, exist_ok=True)
        self._files += 1
        with path.open("wb") as copy:
            while self._files <= FILES_MAX and self._bytes <= BYTES_MAX and (data := file.read(1 << 20)):
                self._bytes += copy.write(data)
        if self._files > FILES_MAX or self._bytes > BYTES_MAX:
            limits = f"{FILES_MAX:,} files or {BYTES_MAX >> 20} MiB"
            raise BadSubmission(f"the submission has more than {limits}: leave out what a build can make")


def _zip_members(path: Path) -> Iterator[tuple[str, IO[bytes]]]:
    with zipfile.ZipFile(path) as archive:
        for member in archive.infolist():
            if not member.filename.endswith(("/", "\\")):
                with archive.open(member) as file:
                    yield member.filename, file


def _tar_members(path: Path) -> Iterator[tuple[str, IO[bytes]]]:
    with tarfile.open(path) as archive:
        for member in archive:
            if member.isfile() and (file := archive.extractfile(member)):
                yield member.name, file


def _regular_files(folder: Path) -> Iterator[Path]:
    for entry in sorted(os.scandir(folder), key=lambda entry: entry.name):
        if _counts(entry.name) and entry.is_dir(follow_symlinks=False):
            yield from _regular_files(Path(entry.path))
        elif _counts(entry.name) and entry.is_file(follow_symlinks=False):
            yield Path(entry.path)
