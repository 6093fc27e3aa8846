"""Turns compressed and UTF-16 streams into UTF-8 while they are read, in constant memory.

A few kilobytes of compressed input can stand for gigabytes, so the expansion is limited.

The decompressors are called directly. The library `xopen` would choose one, but it drops the last block before the cut
of a gzip file, and does not recognize the files of pzstd. A browser does not have it either.
"""

from __future__ import annotations

import codecs
import contextlib
import io
import sys
import zlib
from importlib import import_module
from typing import Any, BinaryIO, Final

from vsync.errors import InputError
from vsync.files.text_files import UTF_8, encoding_of
from vsync.traces.limits import EXPANSION_FREE_BYTES, EXPANSION_MAX, MIB

PROBED_BYTES: Final = 64 * MIB
"""This much of a compressed file is expanded in a trial pass, to detect excessive expansion before the slow parsing."""
_STRETCH_BYTES: Final = 4 * MIB
"""The expansion ratio of a file is measured over this many bytes of its expanded content at a time."""
_BLOCK_BYTES: Final = 1 << 16
_COMPRESSED_BLOCK_BYTES: Final = 1 << 13
_HEADER_BYTES: Final = 10
"""The fewest bytes that one read gives to the decompressor, since gzip cannot handle a short read of a header."""

_ZSTD: Final = "compression.zstd" if sys.version_info >= (3, 14) else "backports.zstd"
_MODULES: Final = {
    b"\x1f\x8b": "gzip",
    b"\x28\xb5\x2f\xfd": _ZSTD,
    b"\x50\x2a\x4d\x18": _ZSTD,  # the skippable frame with which pzstd begins
    b"\xfd7zXZ\x00": "lzma",
    **{b"BZh%d1AY&SY" % level: "bz2" for level in range(1, 10)},
    **{b"BZh%d\x17rE8P\x90" % level: "bz2" for level in range(1, 10)},  # an empty file
}
_UNSUPPORTED: Final = {
    b"PK\x03\x04": "this is a ZIP archive: unpack it",
    b"7z\xbc\xaf\x27\x1c": "this is a 7-Zip archive: unpack it",
    b"\x04\x22\x4d\x18": "the file is compressed with LZ4: decompress it",
    b"LPKSHHRH": "this is a binary journal of systemd: convert it with journalctl --file FILE --all -o json",
    **dict.fromkeys(_MODULES, "the file is compressed twice: decompress it"),
}
_TAR_MAGIC: Final = slice(257, 263)


def as_utf8(stream: BinaryIO, name: str, *, may_be_cut: bool = False) -> BinaryIO:
    """Returns a stream with the content of `stream` in UTF-8, decompressing it and converting UTF-16 if necessary.

    With `may_be_cut`, truncated data is not an error. It is read as far as it goes, and the caller can afterwards ask
    `is_cut`.

    Raises InputError if the data cannot be decoded, or expands past the limit. The error may also come later, from
    reading the returned stream.
    """
    try:
        reader: Any = decompressed(stream, name, may_be_cut=may_be_cut)
        start = reader.peek(_TAR_MAGIC.stop)
    except unreadable() as problem:
        raise InputError(f"{name}: cannot read the file: {problem}") from problem
    if unsupported := _by_start(_UNSUPPORTED, start):
        raise InputError(f"{name}: {unsupported}")
    if start[_TAR_MAGIC] in (b"ustar\0", b"ustar "):
        raise InputError(f"{name}: this is a tar archive: unpack it")
    encoding = encoding_of(start)
    if encoding == UTF_8:
        return reader  # type: ignore[no-any-return]
    return io.BufferedReader(_Transcoded(reader, encoding, name, may_be_cut), _BLOCK_BYTES)


def decompressed(stream: BinaryIO, name: str, *, may_be_cut: bool = False) -> BinaryIO:
    """Returns a buffered stream with the content of `stream`, which is decompressed if necessary.

    With `may_be_cut`, truncated data is not an error, and the caller can afterwards ask `is_cut`.

    Raises InputError if the data expands past the limit, and one of the exceptions of `unreadable()` if it is damaged.
    These errors may also come later, from reading the returned stream.
    """
    reader: Any = stream if hasattr(stream, "peek") else io.BufferedReader(stream)
    module = _by_start(_MODULES, reader.peek(16))
    if not module:
        return reader  # type: ignore[no-any-return]
    if reader.seekable():
        start = reader.tell()
        with contextlib.suppress(*unreadable()):  # damage is reported when the parser reaches it
            _Expanded(reader, module, name, may_be_cut).probe()
        reader.seek(start)
    return io.BufferedReader(_Expanded(reader, module, name, may_be_cut), _BLOCK_BYTES)


def is_cut(stream: BinaryIO) -> bool:
    """Returns whether a stream from `as_utf8` was truncated in its compressed data, or in the middle of a character.

    The stream must have been read to its end.
    """
    raw = getattr(stream, "raw", None)
    return isinstance(raw, _Expanded | _Transcoded) and raw.is_cut


def unreadable() -> tuple[type[Exception], ...]:
    """Returns the exceptions that reading a file can raise, whether it is compressed or not."""
    of_modules = (
        getattr(sys.modules.get(m), error, OSError) for m, error in ((_ZSTD, "ZstdError"), ("lzma", "LZMAError"))
    )
    return OSError, EOFError, UnicodeError, zlib.error, *of_modules


def _by_start(table: dict[bytes, str], start: bytes) -> str:
    return next((value for magic, value in table.items() if start.startswith(magic)), "")


class _Counted:
    """Wraps a compressed stream, and counts the bytes that the decompressor reads from it.

    Each read returns only a small block, so that the count stays close to the amount that has really been expanded.
    """

    def __init__(self, stream: BinaryIO) -> None:
        self._stream, self.consumed = stream, 0
        self._capacity = 0

    def read(self, size: int) -> bytes:
        # After each member of a file, gzip asks for as much as fills its buffer again. A whole block each time would
        # pile up there, so what it still holds is deducted.
        self._capacity = max(self._capacity, size)
        held = self._capacity - size
        data = self._stream.read(min(size, max(_COMPRESSED_BLOCK_BYTES - held, _HEADER_BYTES)))
        self.consumed += len(data)
        return data


class _Expanded(io.RawIOBase):
    def __init__(self, stream: BinaryIO, module: str, name: str, may_be_cut: bool) -> None:
        self._may_be_cut, self.is_cut = may_be_cut, False
        self._source, self._name, self.produced = _Counted(stream), name, 0
        self._file = import_module(module).open(self._source, "rb")

    def probe(self) -> None:
        """Decompresses the beginning of the data as a trial, so that excessive expansion raises InputError early.

        The trial covers `PROBED_BYTES`, and continues for as long as the expansion ratio exceeds `EXPANSION_MAX`.
        """
        is_steep = False
        while self.produced < PROBED_BYTES or is_steep:
            produced, consumed = self.produced, self._source.consumed
            while self.produced < produced + _STRETCH_BYTES:
                if not self.read(_BLOCK_BYTES):
                    return
            is_steep = self.produced - produced > EXPANSION_MAX * (self._source.consumed - consumed)

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        try:
            # With `readinto`, the error at a cut would discard the data that the same call has already expanded.
            count: int = 0 if self.is_cut else self._file.readinto1(memoryview(buffer)[:MIB])
        except EOFError:
            if not self._may_be_cut:
                raise
            count, self.is_cut = 0, True
        self.produced += count
        if self.produced > EXPANSION_FREE_BYTES + EXPANSION_MAX * self._source.consumed:
            raise InputError(
                f"{self._name}: the file expands past the limit of {EXPANSION_FREE_BYTES // MIB} MiB plus "
                f"{EXPANSION_MAX} times the compressed bytes read so far: if it is not damaged, decompress it first"
            )
        return count


class _Transcoded(io.RawIOBase):
    """A stream that converts text from another encoding, such as UTF-16, to UTF-8, because msgspec parses only
    UTF-8.
    """

    def __init__(self, stream: BinaryIO, encoding: str, name: str, may_be_cut: bool) -> None:
        self._may_be_cut, self.is_cut = may_be_cut, False
        self._stream, self._encoding, self._name = stream, encoding, name
        self._decoder = codecs.getincrementaldecoder(encoding)()
        self._pending = memoryview(b"")

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        while not self._pending:
            data = self._stream.read(_BLOCK_BYTES)
            if not data and self._may_be_cut:
                half_a_character, _ = self._decoder.getstate()
                self.is_cut = bool(half_a_character) or is_cut(self._stream)
                break
            try:
                self._pending = memoryview(self._decoder.decode(data, final=not data).encode())
            except UnicodeError as problem:
                raise InputError(
                    f"{self._name}: the file begins like {self._encoding.upper()}, but is not "
                    f"({getattr(problem, 'reason', problem)}): save it as UTF-8"
                ) from problem
            if not data:
                break
        count = min(len(buffer), len(self._pending))
        buffer[:count], self._pending = self._pending[:count], self._pending[count:]
        return count
