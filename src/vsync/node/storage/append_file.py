"""An append-only file for traces, recordings and journals.

If a write fails, the error is logged and recording stops. The file then ends one byte after its last whole entry, so
that no reader takes it for complete. A file that is closed in order gets an end marker. A full part gets a marker that
another one follows (``vsync.traces.ends``).

Each start gets a number of its own, and with rotation its file continues in parts: ``n1.jsonl``, ``n1.part2.jsonl``,
and after a restart ``n1.2.jsonl``, ``n1.2.part2.jsonl``. Several processes may share the name ``n1.jsonl``.
"""

from __future__ import annotations

import contextlib
import os
import re
from itertools import accumulate, count
from pathlib import Path
from typing import BinaryIO, Final, NamedTuple

from vsync.node.host.log import Log

COMPRESSED: Final = (".gz", ".zst", ".bz2", ".xz")


class Rotation(NamedTuple):
    """The limits for rotating a file. 0 means no limit.

    Writing continues in a new file after ``bytes_max`` bytes, and only the newest ``files_max`` files are retained.
    """

    bytes_max: int = 0
    files_max: int = 0


def part_path(first: Path, part: int) -> Path:
    """Return the path of part number ``part`` of a rotated file, whose first part is ``first``."""
    suffix = "" if first.suffix[1:].isdecimal() else first.suffix
    return first.with_name(f"{first.name.removesuffix(suffix)}.part{part}{suffix}")


def as_part(name: str) -> tuple[str, int]:
    """Parse the file name of a part of a rotated file, and return the name of the first part and this part's number."""
    match = re.fullmatch(r"(.*)\.part([1-9]\d*)(\.[^.]*|)", name)
    return (match[1] + match[3], int(match[2])) if match else (name, 1)


def uncompressed(path: Path) -> Path:
    """Return the path that a file had before it was compressed."""
    return path.with_suffix("") if path.suffix in COMPRESSED else path


def _series_of(path: Path, *, with_compressed: bool = False) -> dict[Path, tuple[int, int]]:
    """Find the files that were written for the configured ``path``, across restarts and rotation.

    The result maps each file to two numbers: which start of the program wrote it, and which part of the rotation it is.
    """
    start = re.compile(rf"{re.escape(path.stem)}(?:\.([1-9]\d*))?{re.escape(path.suffix)}")
    series = {}
    for each in path.parent.iterdir():
        for name in (uncompressed(each).name, each.name) if with_compressed else (each.name,):
            first, part = (name, 1) if start.fullmatch(name) else as_part(name)
            if match := start.fullmatch(first):
                series[each] = int(match[1] or 1), part
    return series


class AppendFile:
    """An append-only file with optional rotation. Add entries to ``unwritten``, and then call ``write``.

    The file is created at ``path``, or under a numbered name if that exists. ``what`` describes the file in error
    messages. A ``private`` file is readable only by its owner.
    """

    def __init__(self, path: Path, what: str, log: Log, rotation: Rotation, *, private: bool = False) -> None:
        self.unwritten: list[bytes] = []
        self.part = 1
        self._path, self._what, self._log, self._rotation = path, what, log, rotation
        self._mode = 0o600 if private else 0o666
        self._has_ended = False
        self._first: Path | None = None
        self._file: BinaryIO | None = None
        self._head = b""
        self._written = 0
        self._is_full = False

    def continuation(self) -> bytes:
        """Return the bytes with which the next file begins after a rotation.

        A subclass that rotates must override this.
        """
        raise NotImplementedError

    def last_entry(self, *, is_continued: bool) -> bytes:
        """Return the end marker to write when a file is closed. By default there is none.

        ``is_continued`` says that the file is closed for rotation, and that another one follows.
        """
        return b""

    def earlier_files(self) -> list[Path]:
        """Return the uncompressed files that were written for the same path, or none if the folder cannot be read."""
        try:
            return [*_series_of(self._path)]
        except OSError:
            return []

    def write(self) -> None:
        """Flush the entries in ``unwritten`` to the operating system. They all go into one file, even with rotation."""
        if not (entries := self.unwritten):
            return
        self.unwritten = []
        if self._has_ended:
            return
        try:
            # A full part is closed only now that there is more to write. If its end marker were written at once, a node
            # that is killed while it is idle would seem to have lost a part.
            if self._file and self._is_full:
                _append(self._file, [self.last_entry(is_continued=True)])
                self._file.close()
                self._file, self._is_full = None, False
            if self._file is None:
                self._file, self._written = self._next_file(), -len(self._head)
                entries.insert(0, self._head)
                self._remove_oldest()
            self._written += _append(self._file, entries)
            if 0 < self._rotation.bytes_max <= self._written:
                self._is_full, self.part = True, self.part + 1
                self._head = self.continuation()
        except OSError as error:
            self._give_up(error)

    def close(self) -> None:
        """Write the remaining data and the end marker, and close the file."""
        self.write()
        if self._file and not self._has_ended:  # after a failed write, the marker would claim that nothing is missing
            try:
                _append(self._file, [self.last_entry(is_continued=False)])
            except OSError as error:
                self._give_up(error)
        self._has_ended = True
        if self._file:
            self._file.close()

    def _give_up(self, error: OSError) -> None:
        self._has_ended = True
        self._log.error(f"cannot write the {self._what}; continuing without it", file=self._path, reason=error.strerror)

    def _next_file(self) -> BinaryIO:
        if self._first:
            return self._create(part_path(self._first, self.part))
        used = []
        with contextlib.suppress(PermissionError):  # a folder may be writable, but not readable
            earlier = _series_of(self._path, with_compressed=True).values()
            used = [start for start, part in earlier if self._rotation.bytes_max or part > 1]
        for start in count(max(used, default=0) + 1):
            self._first = self._path.with_stem(f"{self._path.stem}.{start}") if start > 1 else self._path
            with contextlib.suppress(FileExistsError):
                return self._create(self._first)
        raise AssertionError("there is no last number")

    def _create(self, path: Path) -> BinaryIO:
        file = open(path, "xb", buffering=0, opener=lambda name, flags: os.open(name, flags, self._mode))  # noqa: SIM115
        _lock(file, alone=False)
        return file

    def _remove_oldest(self) -> None:
        """Remove the files beyond the limit, except those that are being written."""
        if not all(self._rotation):
            return
        ages = []
        for path, numbers in _series_of(self._path).items():
            with contextlib.suppress(FileNotFoundError):
                ages.append((path.stat().st_mtime_ns, numbers, path))
        for *_, path in sorted(ages)[: -self._rotation.files_max]:
            with contextlib.suppress(FileNotFoundError, PermissionError):  # Windows refuses to remove an open file
                with path.open("rb") as file:
                    is_unused = _lock(file, alone=True)
                if is_unused:
                    path.unlink()


def _append(file: BinaryIO, entries: list[bytes]) -> int:
    """Write ``entries`` to ``file``, and return the number of bytes written.

    If the write fails, the file is cut off one byte after its last whole entry, so that readers see that it is
    incomplete. The error is then raised again.
    """
    data, done = b"".join(entries), 0
    try:
        while done < len(data):
            done += file.write(data[done:])
    except OSError:
        whole = max(size for size in accumulate(map(len, entries), initial=0) if size <= done)
        with contextlib.suppress(OSError):
            end = file.tell() - done + whole
            try:
                file.truncate(end + 1)  # the next entry's first byte, or a hole, which needs no space
            except OSError:
                # The file's size is limited. Cutting into the last entry is then the only way to show that the file is
                # incomplete.
                file.truncate(max(end - len(b"}\n"), 0))
        raise
    return done


def _lock(file: BinaryIO, *, alone: bool) -> bool:
    """Try to lock a file until it is closed, exclusively if ``alone``. Return False if another lock conflicts.

    On a system without file locks, this does nothing and returns True.
    """
    try:
        import fcntl

        fcntl.flock(file, (fcntl.LOCK_EX if alone else fcntl.LOCK_SH) | fcntl.LOCK_NB)
    except (ImportError, OSError) as error:
        return not isinstance(error, BlockingIOError)
    return True
