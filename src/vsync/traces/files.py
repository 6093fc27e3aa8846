"""Reads files as people save them: compressed, in UTF-16, with a byte-order mark, or with misspelt event names."""

import codecs
import contextlib
import io
import os
import re
import sys
import zlib
from collections.abc import Collection, Iterable, Iterator
from importlib import import_module
from pathlib import Path
from typing import BinaryIO, Final

from vsync.errors import InputError

MARK: Final = codecs.BOM_UTF8
GZIP: Final = b"\x1f\x8b"
ZSTANDARD: Final = (b"\x28\xb5\x2f\xfd", b"\x50\x2a\x4d\x18")
"""The magic numbers of a frame, and of the skippable frame with which pzstd begins."""
_ZSTD: Final = "compression.zstd" if sys.version_info >= (3, 14) else "backports.zstd"
SUFFIXES: Final = (".jsonl", ".jsonl.gz", ".jsonl.zst")
"""The suffixes of trace files, in lower case."""
INFLECTED: Final = re.compile(r"s|es|d|ed|ing|y")
IRREGULAR: Final = {"left": "leave"}
LETTERS_MIN: Final = 6
"""The minimum length of a word for which typos are detected."""


def as_utf8(stream: BinaryIO, name: str) -> BinaryIO:
    """Returns the stream; if it is compressed or in UTF-16, another one with its text in UTF-8.

    Raises InputError if it cannot be decompressed or decoded.
    """
    reader = stream if hasattr(stream, "peek") else io.BufferedReader(stream)  # type: ignore[type-var]
    try:
        start = reader.peek(4)[:4]
        if start.startswith((GZIP, *ZSTANDARD)):
            reader = import_module("gzip" if start.startswith(GZIP) else _ZSTD).open(reader)
            start = reader.peek(2)
    except unreadable() as problem:
        raise InputError(f"{name}: cannot read the file: {problem}") from problem
    if start.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        try:
            return io.BytesIO(reader.read().decode("utf-16").encode())
        except unreadable() as problem:
            raise InputError(
                f"{name}: the file begins like UTF-16, but is not ({problem}): save it as UTF-8"
            ) from problem
    return reader


@contextlib.contextmanager
def opened(path: Path | str) -> Iterator[BinaryIO]:
    """Opens a file to read its bytes as UTF-8."""
    with open(path, "rb") as stream:
        yield as_utf8(stream, str(path))


def unreadable() -> tuple[type[Exception], ...]:
    """Returns the exceptions that reading a file can raise, whether it is compressed or not."""
    return OSError, EOFError, UnicodeError, zlib.error, getattr(sys.modules.get(_ZSTD), "ZstdError", OSError)


@contextlib.contextmanager
def rereadable(path: Path | str) -> Iterator[Path]:
    """Yields a file that can be read twice: this one, or a copy of a pipe's content; "-" is standard input."""
    name, path = str(path), Path(path)
    if name != "-" and (os.path.isfile(path) or os.path.isdir(path) or not os.path.exists(path)):
        yield path
        return
    import shutil  # only here: with what they import, these take more than a megabyte
    import tempfile

    with tempfile.TemporaryDirectory(prefix="vsync-") as directory:
        kept = Path(directory) / "input.jsonl"
        with (
            kept.open("wb") as copy,
            contextlib.nullcontext(sys.stdin.buffer) if name == "-" else path.open("rb") as pipe,
        ):
            shutil.copyfileobj(pipe, copy)
        try:
            yield kept
        except InputError as error:
            error.args = (str(error).replace(str(kept), "standard input" if name == "-" else name),)
            raise


def is_trace(path: Path) -> bool:
    """Says whether a file has the name of a trace."""
    return path.name.lower().endswith(SUFFIXES) and path.is_file()


def plain(word: str, known: Collection[str]) -> str:
    """Returns the known word that differs from `word` only in case or surrounding spaces, else `word`."""
    lower = word.strip().lower()
    return lower if lower in known else word


def mistyped(word: str, known: Iterable[str]) -> str:
    """Returns the known word of which `word` is a typo, as `multicats` is of `multicast`, or "".

    Short words and words that contain a known one are ignored, since they may well be other words.
    """
    from difflib import get_close_matches

    lower = word.strip().lower()
    alike = [each for each in known if len(each) >= LETTERS_MIN and each not in lower]
    return next(iter(get_close_matches(lower, alike, 1, cutoff=0.85)), "")


def meant_by(word: str, known: Collection[str]) -> str:
    """Returns the known word of which this one is another form, as `delivered` is of `deliver`, or nothing."""
    lower = word.strip().lower()
    regular = next((each for each in known if lower.startswith(each) and INFLECTED.fullmatch(lower, len(each))), "")
    return regular or IRREGULAR.get(lower, "")
