"""Turns the bytes of users' files into text, without guessing an encoding.

A file is read as UTF-8, unless a byte-order mark says that it is in UTF-16 or UTF-32, as Windows PowerShell writes it.

Logs, histories and models often have a few bytes of a local code page, such as an `é` in Latin-1 in a comment or in an
error message. Each byte that is not valid is decoded as Latin-1, so E9 becomes `é`. For another code page, this gives
the wrong letter, but it is better than the replacement character U+FFFD. Two values that differ only in such bytes stay
different, and a word mostly stays a word for a regular expression.

Where the letter itself matters, as in a path or a password, the caller passes `strict`, and gets a UnicodeDecodeError.
"""

import codecs
import io
import re
from pathlib import Path
from typing import Final, TextIO

UTF_8: Final = "utf-8-sig"
"""The codec of UTF-8 that skips a byte-order mark."""
_KEEP_BYTES: Final = "vsync-keep-bytes"
KEPT_BYTES: Final = r"\x80-\xff"
"""The characters to which invalid bytes are decoded, as a range for a regular expression.

Most such bytes were letters.
"""


def encoding_of(start: bytes) -> str:
    """Returns the codec for a file that begins with these bytes."""
    # Test for UTF-32 first, because its little-endian byte-order mark begins with that of UTF-16.
    if start.startswith((codecs.BOM_UTF32_LE, codecs.BOM_UTF32_BE)):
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
    """Whether a text has a character that may be an invalid byte which was decoded as Latin-1."""
    return bool(re.search(f"[{KEPT_BYTES}]", text))


def _keep_bytes(error: UnicodeError) -> tuple[str, int]:
    assert isinstance(error, UnicodeDecodeError)
    return error.object[error.start : error.end].decode("latin-1"), error.end


codecs.register_error(_KEEP_BYTES, _keep_bytes)
