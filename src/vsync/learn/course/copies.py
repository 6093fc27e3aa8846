"""Copies students' folders and extracts their archives, within limits and without following links."""

from __future__ import annotations

import contextlib
import errno
import os
import re
import shutil
import stat
import tarfile
import tempfile
import zipfile
from collections.abc import Container, Iterator
from itertools import takewhile
from pathlib import Path
from typing import IO, Final

from vsync.errors import EngineError
from vsync.files.whole_files import NO_ROOM

BYTES_MAX: Final = 100 << 20
FILES_MAX: Final = 5_000
REPORT_FOLDER: Final = "grade-report"
ARCHIVE_SUFFIX: Final = re.compile(r"\.(zip|tar|tgz|tar(-\d+)?\.(gz|bz2|xz))$")  # Canvas numbers a second upload
_LEFT_OUT: Final = {"__MACOSX", "__pycache__", "venv", "target", "Thumbs.db", "desktop.ini", REPORT_FOLDER}
_ZIP_UTF8_FLAG: Final = 1 << 11
ROOM_BYTES_MIN: Final = 100 << 20
"""With less free space, a failure may be due to the disk. A build that has filled it deletes its files as it fails."""
_OF_THE_HOST: Final = (*NO_ROOM, errno.EIO, errno.EROFS, errno.EMFILE, errno.ENFILE, errno.ENOMEM)


class BadSubmission(Exception):
    """A submission cannot be run, which is the student's concern and not the teacher's."""


def check_not_of_the_host(error: Exception) -> None:
    """Raise EngineError if copying has failed because of this host, which must cost no student a point."""
    if isinstance(error, OSError) and error.errno in _OF_THE_HOST:
        raise _host_error(str(error.strerror)) from error


def check_room(scratch: Path, name: str) -> None:
    """Raise EngineError if the disk is so full that this may be why the submission of this name has failed."""
    free = shutil.disk_usage(scratch).free
    if free < ROOM_BYTES_MIN:
        raise _host_error(f"only {free >> 20} MiB were free when {name} failed, and {ROOM_BYTES_MIN >> 20} are needed")
    try:  # the free space says nothing of a quota, or of the number of files
        with tempfile.TemporaryFile(dir=scratch) as probe:
            probe.write(bytes(1 << 20))
    except OSError as error:
        raise _host_error(f"{error.strerror}, when {name} failed") from error


def _host_error(cause: str) -> EngineError:
    return EngineError(
        f"cannot grade in {tempfile.gettempdir()} ({cause}), so no grades or reports were written: "
        "free some space there, or set TMPDIR to another folder"
    )


class Copier:
    """Copies files and folders within the limits. Links are not followed: they may point at other students' work."""

    def __init__(self) -> None:
        self._files = self._bytes = 0
        self.origins: dict[Path, str] = {}

    def copy(self, source: Path, target: Path, origin: str) -> None:
        for path in regular_files(source) if source.is_dir() else [source]:
            inner = path.relative_to(source)
            with path.open("rb") as file:
                self.write(file, target / inner, path.stat().st_mode)
            self.origins[target / inner] = str(origin / inner)
        for path in _entries(source) if source.is_dir() else ():
            if path.is_dir():
                self.make_folder(target / path.relative_to(source))

    def extract(self, source: Path, target: Path, origin: str, keep: Container[Path] = ()) -> None:
        for parts, file, mode in members(source):
            path = target.joinpath(*parts)
            if path not in keep:
                self.write(file, path, mode)
                self.origins[path] = f"{'/'.join(parts)} in {origin}"
        for parts in folders_in(source):
            self.make_folder(target.joinpath(*parts))

    def make_folder(self, path: Path) -> None:
        """Make a folder that none of the files has needed. A build may write into it. It counts as a file."""
        with contextlib.suppress(FileExistsError, NotADirectoryError):  # it is there, or a file has taken its place
            self._refuse_excess()
            path.mkdir(parents=True)
            self._files += 1

    def write(self, file: IO[bytes], path: Path, mode: int) -> None:
        """Write a file. Of its original `mode`, only the permissions to execute it are kept."""
        path.parent.mkdir(parents=True, exist_ok=True)
        self._files += 1
        with path.open("wb") as copy:
            while self._files <= FILES_MAX and self._bytes <= BYTES_MAX and (data := file.read(1 << 20)):
                self._bytes += copy.write(data)
        path.chmod(path.stat().st_mode | mode & 0o111)
        self._refuse_excess()

    def _refuse_excess(self) -> None:
        if self._files > FILES_MAX or self._bytes > BYTES_MAX:
            limits = f"{FILES_MAX:,} files or {BYTES_MAX >> 20} MiB"
            raise BadSubmission(f"the submission has more than {limits}: leave out the files that a build generates")


def is_copied(name: str) -> bool:
    """Return whether a file or folder of this name may be a student's work, and is not hidden or made by a tool."""
    return not name.startswith(".") and name not in _LEFT_OUT


def is_archive(path: Path) -> bool:
    """Return whether this is a ZIP or tar file, to judge by its name."""
    return bool(ARCHIVE_SUFFIX.search(path.name.lower())) and path.is_file()


def readable(text: str) -> str:
    """Return a text with file names as valid Unicode. Bytes that are not UTF-8 are read as Windows writes them."""
    return re.sub("[\udc80-\udcff]+", lambda found: os.fsencode(found[0]).decode("cp1252", errors="replace"), text)


def regular_files(folder: Path) -> Iterator[Path]:
    """Yield the files that a copy of this folder would have."""
    return (path for path in _entries(folder) if not path.is_dir())


def _entries(folder: Path) -> Iterator[Path]:
    """Yield the files and folders that a copy of this folder would have."""
    for entry in sorted(os.scandir(folder), key=lambda entry: entry.name):
        if is_copied(entry.name) and entry.is_dir(follow_symlinks=False):
            yield Path(entry.path)
            yield from _entries(Path(entry.path))
        elif is_copied(entry.name) and entry.is_file(follow_symlinks=False):
            yield Path(entry.path)


def members(archive: Path) -> Iterator[tuple[list[str], IO[bytes], int]]:
    """Yield the files that a copy of this archive would have, each with the parts of its path, and its mode."""
    for name, file, mode in _zip_members(archive) if archive.suffix.lower() == ".zip" else _tar_members(archive):
        if (parts := _parts(name)) and all(map(is_copied, parts)):
            yield parts, file, mode


def listing(archive: Path) -> list[list[str]]:
    """Return the parts of all paths in an archive, with its folders, its links and what a copy leaves out."""
    return [*map(_parts, _names(archive))]


def folders_in(archive: Path) -> Iterator[list[str]]:
    """Yield the folders that a copy of this archive would have, also those whose whole content it leaves out."""
    for name in _names(archive):
        parts = _parts(name) if name.endswith(("/", "\\")) else _parts(name)[:-1]
        if copied := [*takewhile(is_copied, parts)]:
            yield copied


def _names(archive: Path) -> list[str]:
    """Return all paths in an archive. That of a folder ends with a slash."""
    if archive.suffix.lower() == ".zip":
        with zipfile.ZipFile(archive) as zipped:
            return [*map(_zip_name, zipped.infolist())]
    with tarfile.open(archive) as tarred:
        return [f"{member.name}/" if member.isdir() else member.name for member in tarred]


def _parts(name: str) -> list[str]:
    return [part for part in name.replace("\\", "/").split("/") if part not in ("", ".")]


def _zip_members(path: Path) -> Iterator[tuple[str, IO[bytes], int]]:
    with zipfile.ZipFile(path) as archive:
        for member in archive.infolist():
            mode = member.external_attr >> 16
            if not member.filename.endswith(("/", "\\")) and not stat.S_ISLNK(mode):
                with archive.open(member) as file:
                    yield _zip_name(member), file, mode


def _zip_name(member: zipfile.ZipInfo) -> str:
    """Return the name of a member. macOS writes UTF-8 without the flag for it, which `zipfile` reads as CP437."""
    if not member.flag_bits & _ZIP_UTF8_FLAG:
        with contextlib.suppress(UnicodeError):
            return member.filename.encode("cp437").decode()
    return member.filename


def _tar_members(path: Path) -> Iterator[tuple[str, IO[bytes], int]]:
    with tarfile.open(path) as archive:
        for member in archive:
            if member.isfile() and (file := archive.extractfile(member)):
                yield member.name, file, member.mode
