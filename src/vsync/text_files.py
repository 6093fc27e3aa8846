"""Turns the bytes of users' files into text, without guessing an encoding.

A file is in UTF-8, unless a byte-order mark says that it is in UTF-16 or UTF-32, as Windows PowerShell writes it.

Logs, histories and models often have a few bytes of a local code page, such as an `é` in Latin-1 in a comment or in an
error message. Nobody can tell which letter such a byte stands for, and replacing each by U+FFFD would make two values
equal that differ only there. So each becomes a private-use character of its own: the byte E9 becomes U+EFE9. Unlike
the result of `surrogateescape`, that can be written to a trace and given to TLC. Where the letter itself matters, as
in a path or a password, the caller asks for `strict`, and gets a UnicodeDecodeError.
"""

import codecs
import io
from pathlib import Path
from typing import Final, TextIO

UTF_8: Final = "utf-8-sig"
"""The codec of UTF-8 that skips a byte-order mark."""
_KEEP_BYTES: Final = "vsync-keep-bytes"
_FIRST_KEPT: Final = 0xEF00
KEPT_BYTES: Final = f"{_FIRST_KEPT:c}-{_FIRST_KEPT + 0xFF:c}"
"""The characters that stand for bytes, as a range in a regular expression. Most of those bytes were letters."""


def encoding_of(start: bytes) -> str:
    """Returns the codec for a file that begins with these bytes."""
    if start.startswith((codecs.BOM_UTF32_LE, codecs.BOM_UTF32_BE)):  # first, since one begins like that of UTF-16
        return "utf-32"
    return "utf-16" if start.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)) else UTF_8


def text_stream(stream: io.BufferedReader, *, strict: bool = False, newline: str | None = None) -> TextIO:
    """Returns the text of a stream. `newline` is as for `open`."""
    return io.TextIOWrapper(stream, encoding_of(stream.peek(4)), "strict" if strict else _KEEP_BYTES, newline)


def read_text(path: Path, *, strict: bool = False, newline: str | None = None) -> str:
    """Returns the text of a file. Raises OSError if it cannot be read."""
    with path.open("rb") as stream, text_stream(stream, strict=strict, newline=newline) as text:
        return text.read()


def utf8_text(data: bytes, *, strict: bool = False) -> str:
    """Returns the text of a part of a stream that is known to be in UTF-8, such as a line of a log."""
    return data.decode(UTF_8, "strict" if strict else _KEEP_BYTES)


def has_kept_bytes(text: str) -> bool:
    """Whether a text has a character that stands for a byte which was not valid."""
    return not text.isascii() and any(_FIRST_KEPT <= ord(character) <= _FIRST_KEPT + 0xFF for character in text)


def _keep_bytes(error: UnicodeError) -> tuple[str, int]:
    assert isinstance(error, UnicodeDecodeError)
    return "".join(chr(_FIRST_KEPT + byte) for byte in error.object[error.start : error.end]), error.end


codecs.register_error(_KEEP_BYTES, _keep_bytes)
