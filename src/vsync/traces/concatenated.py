"""Splits a file with several concatenated traces, as `cat *.jsonl` makes it, into one file for each."""

import contextlib
import json
from pathlib import Path
from typing import BinaryIO, Final

from vsync.errors import InputError
from vsync.traces.decoding import is_cut, unreadable
from vsync.traces.files import MARK, limited_lines, opened
from vsync.traces.format import FORMAT
from vsync.traces.limits import LINE_BYTES_MAX, MIB

TRACES_MAX: Final = 100
"""A file with more traces is refused."""


def may_have_several(path: Path | str) -> bool:
    """Returns whether a file may contain several concatenated traces, because the format's name occurs more than once.

    This test takes far less time than parsing the file.
    """
    count = 0
    with contextlib.suppress(InputError, ValueError, *unreadable()), opened(path, may_be_cut=True) as file:
        while count < 2 and (lines := file.read(MIB) + file.readline(LINE_BYTES_MAX)):
            count += lines.count(FORMAT.encode())
    return count > 1


def parted(path: Path | str, directory: Path) -> list[tuple[int, Path]]:
    """Splits a file of concatenated traces into one new file in `directory` for each trace.

    Each new file is padded with blank lines, so that its lines keep their original numbers. Returns the number of each
    trace's first line, with its new file. Raises InputError if there are more than `TRACES_MAX` traces.
    """
    parts: list[tuple[int, Path]] = []
    with opened(path, may_be_cut=True) as file, contextlib.ExitStack() as stack:
        part: BinaryIO | None = None
        for number, line in enumerate(limited_lines(file, str(path)), start=1):
            if _is_header(line):
                if len(parts) == TRACES_MAX:
                    raise InputError(f"{path}: the file contains more than {TRACES_MAX} traces: split it")
                stack.close()
                parts.append((number, directory / f"{len(parts) + 1}.jsonl"))
                part = stack.enter_context(parts[-1][1].open("wb"))
                part.write(b"\n" * (number - 1))
            if part:
                part.write(line)
        if part and is_cut(file):
            part.write(b"{")  # the copy is not compressed, so half a line has to show that it is cut off
    return parts


def _is_header(line: bytes) -> bool:
    if FORMAT.encode() not in line:
        return False
    with contextlib.suppress(ValueError):
        fields = json.loads(line.removeprefix(MARK))
        return isinstance(fields, dict) and fields.get("format") == FORMAT
    return False
