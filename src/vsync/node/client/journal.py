"""A journal: all that an application calls and is told, with the time, for ``vsync.testing.replay``.

The file is a line that names the format, and then frames. Each is an array: the seconds since the node was opened, and
a call or a notice. Calls are without credentials and states, and their bodies are nil. A notice is written before the
application can see it.
"""

from __future__ import annotations

import asyncio
import gzip
import zlib
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from vsync.errors import InputError
from vsync.node import calls
from vsync.node.bodies import UNREADABLE, count_of, decoder_of, encoded, parcel_of
from vsync.node.frames import LENGTH_BYTES, framed
from vsync.node.log import Log
from vsync.node.tape import Tape

HEAD: Final = b"vsync journal 2\n"
HEADS: Final = (b"vsync journal 1\n", HEAD)
"""Version 2 has the calls and notices of version 2 of the daemon's protocol, too."""

Entry = tuple[float, calls.Call | calls.Notice]


def entries_of(path: Path) -> Iterator[Entry]:
    """Read a journal, perhaps in gzip, up to its last whole frame.  Errors: ``InputError`` if it is none."""
    try:
        with path.open("rb") as plain:
            file = gzip.GzipFile(fileobj=plain) if plain.peek(2).startswith(b"\x1f\x8b") else plain
            if (head := file.read(len(HEAD))) not in HEADS:
                raise ValueError(f"it begins with {head!r}")
            while (length := int.from_bytes(file.read(LENGTH_BYTES))) and len(data := file.read(length)) == length:
                yield decoder_of(Entry)(data)
    except (OSError, EOFError, zlib.error, *UNREADABLE) as error:
        raise InputError(f"{path}: expected a file of the setting journal, of version 1 or 2, but: {error}") from None


def as_noted(call: calls.Call) -> calls.Call:
    """A call as it stands in a journal."""
    match call:
        case calls.Join() | calls.Kill():
            return replace(call, credentials="")
        case calls.State():
            return replace(call, data=b"")
        case calls.Give(piece=calls.Piece() as piece):
            return replace(call, piece=replace(piece, chunks=[]))
        case calls.Multicast():
            return replace(call, bodies=parcel_of([encoded(None)] * count_of(call.bodies)))
    return call


class Journal:
    """An ``Access`` that notes what passes through another one."""

    def __init__(self, path: Path, access: calls.Access) -> None:
        self.about, self.another, self.stay_while_needed = access.about, access.another, access.stay_while_needed
        self._path = path
        self._access = access
        self._tape = Tape(path, "journal", Log(str(path)), private=True)
        self._began = 0.0

    async def open(self) -> None:
        """Begin the file.  Errors: ``InputError``."""
        if not self._path.parent.is_dir():
            raise InputError(f"{self._path}: expected a file in a folder that exists: make the folder")
        await self._access.open()
        self._began = asyncio.get_running_loop().time()
        self._tape.unwritten.append(HEAD)
        self._note(self.about())

    async def start(self, hearer: calls.NoticeListener) -> calls.Line:
        """Start a process."""
        tap = _Tap(hearer, self._note)
        tap.line = await self._access.start(tap)
        self._note(self.about())
        return tap

    async def close(self) -> None:
        """End the file first: a replay is not to take the end of the node for an exclusion."""
        self._tape.close()
        await self._access.close()

    def abort(self) -> None:
        """End the file."""
        self._tape.close()
        self._access.abort()

    def _note(self, said: calls.Call | calls.Notice) -> None:
        self._tape.unwritten.append(framed((asyncio.get_running_loop().time() - self._began, said)))
        self._tape.write()


class _Tap:
    """The line for a process, and the hearer for its site."""

    line: calls.Line

    def __init__(self, hearer: calls.NoticeListener, note: Callable[[calls.Call | calls.Notice], None]) -> None:
        self.congested, self.unread = hearer.congested, hearer.unread
        self._hearer = hearer
        self._note = note

    def told(self, notice: calls.Notice) -> None:
        self._note(notice)
        self._hearer.told(notice)

    def take(self, call: calls.Call, *, at_once: bool = False) -> None:
        self._note(as_noted(call))
        self.line.take(call, at_once=at_once)

    def fail(self, reason: str) -> None:
        self.line.fail(reason)

    @property
    def version(self) -> int:
        return self.line.version

    async def has_lease(self) -> bool:
        return await self.line.has_lease()

    def check_lease(self) -> None:
        self.line.check_lease()

    def watch_lease(self, is_watched: bool) -> None:
        self.line.watch_lease(is_watched)
