"""An append-only file for traces and journals. If a write fails, the error is logged and recording stops."""

from __future__ import annotations

import os
from itertools import count
from pathlib import Path
from typing import BinaryIO

from vsync.node.log import Log


def new_file(path: Path, mode: int) -> BinaryIO:
    """Open the first of ``n1.jsonl``, ``n1.2.jsonl``, ``n1.3.jsonl``, ... that does not exist, unbuffered."""
    for number in count(1):
        free = path.with_stem(f"{path.stem}.{number}") if number > 1 else path
        try:
            return open(free, "xb", buffering=0, opener=lambda name, flags: os.open(name, flags, mode))
        except FileExistsError:
            continue
    raise AssertionError("there is no last number")


class AppendFile:
    """A new file at or next to ``path``. ``what`` names it in the log; only its owner may read a ``private`` one."""

    def __init__(self, path: Path, what: str, log: Log, *, private: bool = False) -> None:
        self.unwritten: list[bytes] = []
        self._path, self._what, self._log = path, what, log
        self._mode = 0o600 if private else 0o666
        self._has_ended = False
        self._file: BinaryIO | None = None

    def write(self) -> None:
        """Pass the ``unwritten`` data to the operating system."""
        data = b"".join(self.unwritten)
        self.unwritten.clear()
        try:
            while data and not self._has_ended:
                self._file = self._file or new_file(self._path, self._mode)
                data = data[self._file.write(data) :]
        except OSError as error:
            self._has_ended = True
            self._log.error(
                f"cannot write the {self._what}; continuing without it", file=self._path, reason=error.strerror
            )

    def close(self) -> None:
        """Write the remaining data, and close the file."""
        self.write()
        self._has_ended = True
        if self._file:
            self._file.close()
