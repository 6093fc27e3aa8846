"""The format of a backup: a line that names the format and its version, and then records.

A record has a four-byte length, a four-byte CRC-32, and a MessagePack array. Each service is a ``Begin``, followed by
the ``Chunk`` records of its items, and ``Complete``. Within a service, the checksums are chained, so that no record can
be missing or out of place. The last record is ``End``, without which the file is incomplete.

Spec: RecoveryGroup (stored).
"""

from __future__ import annotations

import contextlib
import json
import struct
import zlib
from collections.abc import Iterator
from pathlib import Path
from typing import IO, Final

import msgspec
from msgspec import Struct

from vsync.node.durability.marks import Mark
from vsync.node.storage.database import StorageError
from vsync.node.storage.scratch_copy import reading
from vsync.node.values.bodies import UNREADABLE, decoder_of, encoded
from vsync.tools.logs.log import Batch
from vsync.tools.logs.streams import PIECE_BYTES, open_descriptor

FORMAT: Final = "vsync backup"
VERSION: Final = 1
HEADER: Final = json.dumps({"format": FORMAT, "version": VERSION}).encode() + b"\n"
HEADER_BYTES_MAX: Final = 1024
_PREFIX: Final = struct.Struct(">II")


class Begin(Struct, frozen=True, array_like=True, tag="begin"):
    """The record that begins a service's checkpoint in a backup. ``mark`` is the checkpoint's log position."""

    service: str
    mark: Mark


class Chunk(Struct, frozen=True, array_like=True, tag="chunk"):
    """A record of a backup with the next chunk of one item's checkpoint."""

    item: str
    data: bytes


class Complete(Struct, frozen=True, array_like=True, tag="complete"):
    """The record that ends a service's checkpoint in a backup."""


class End(Struct, frozen=True, array_like=True, tag="end"):
    """The last record of a backup, which lists its services.

    It also has the cluster's watermarks and its wall clock (in microseconds) at the time when the backup was completed.
    """

    services: list[str]
    watermarks: dict[str, int]
    clock: int


Record = Begin | Chunk | Complete | End


class _Header(Struct):
    format: str
    version: int


class RecordWriter:
    """Writes backup records with chained checksums.

    Use a new writer for each service, and one for the ``End`` record.
    """

    def __init__(self, file: IO[bytes]) -> None:
        self._file = file
        self._checksum = 0

    def write(self, record: Record) -> None:
        """Append a record."""
        data = encoded(record)
        self._checksum = zlib.crc32(data, self._checksum)
        self._file.write(_PREFIX.pack(len(data), self._checksum) + data)


class BackupReader:
    """Reads a backup from a file or a stream.

    The attribute ``end``, the backup's last record, is set when ``services`` has been read to its end.
    """

    end: End

    def __init__(self, path: Path) -> None:
        self.path = path

    def services(self) -> Iterator[tuple[str, Batch]]:
        """Yield each service with its content. Raise ``StorageError`` if the file is not an intact backup."""
        try:
            with reading(self.path), open(self.path, "rb", opener=open_descriptor) as file:
                self._check_header(file)
                yield from self._services(self._records(file))
                if FORMAT.encode() in file.read(PIECE_BYTES):  # other bytes, such as padding, do no harm
                    advice = "name each as a source of its own, or pass only the latest"
                    raise StorageError(f"{self.path} has several backups, one after another: {advice}")
        except StorageError:
            raise
        except UNREADABLE as error:
            raise StorageError(f"{self.path} is damaged ({error}): use another copy of the backup") from None

    def names(self) -> list[str]:
        """Return the names of the services in the backup.

        For a missing or damaged file, return those that can be read.
        """
        names = []
        with contextlib.suppress(OSError, *UNREADABLE), self.path.open("rb") as file:
            for record in self._records(file) if version_of(file) == VERSION else ():
                if isinstance(record, Begin):
                    names.append(record.service)
        return names

    def _check_header(self, file: IO[bytes]) -> None:
        if (version := version_of(file)) is None:
            advice = "name an uncompressed file of `vsync backup`, or a data directory"
            raise StorageError(f"{self.path} is not a backup: {advice}")
        if version != VERSION:
            raise StorageError(f"{self.path} has version {version}, but this release reads {VERSION}: upgrade vsync")

    def _services(self, records: Iterator[Record]) -> Iterator[tuple[str, Batch]]:
        names = []
        while isinstance(first := next(records), Begin):
            chunks: dict[str, list[bytes]] = {}
            while isinstance(record := next(records), Chunk):
                chunks.setdefault(record.item, []).append(record.data)
            if not isinstance(record, Complete):
                raise ValueError("a service is incomplete")
            names.append(first.service)
            yield first.service, Batch(first.mark, chunks)
        if not isinstance(first, End) or first.services != names:
            raise ValueError("a service is missing")
        self.end = first

    def _records(self, file: IO[bytes]) -> Iterator[Record]:
        """Yield the verified records of ``file``, and raise ``ValueError`` on reaching the end of the file.

        The caller stops at the ``End`` record, so it reaches the end of the file only if the backup is truncated.
        """
        checksum = 0
        while len(prefix := file.read(_PREFIX.size)) == _PREFIX.size:
            length, expected = _PREFIX.unpack(prefix)
            if len(data := _read_up_to(file, length)) < length:
                break
            if (checksum := zlib.crc32(data, checksum)) != expected:
                raise ValueError("a checksum is wrong")
            if isinstance(record := decoder_of(Record)(data), Complete):
                checksum = 0
            yield record
        raise ValueError("its end is missing")


def _read_up_to(file: IO[bytes], length: int) -> bytes:
    """Read ``length`` bytes from ``file``, or fewer if it ends first.

    This reads in pieces, so that a damaged length field does not allocate gigabytes.
    """
    pieces = []
    while length and (piece := file.read(min(length, PIECE_BYTES))):
        pieces.append(piece)
        length -= len(piece)
    return b"".join(pieces)


def version_of(file: IO[bytes]) -> int | None:
    """Read the first line of a file, and return the version that it names; None if the file is no backup."""
    try:
        header = msgspec.json.decode(file.readline(HEADER_BYTES_MAX), type=_Header)
    except UNREADABLE:
        return None
    return header.version if header.format == FORMAT else None
