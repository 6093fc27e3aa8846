"""The file format of journals, and how they are read.

A journal has a line that names its version, followed by frames. With rotation, the frames continue in further parts.
A frame is a big-endian length, and then that many bytes of MessagePack.
In version 3, each frame is an ``Entry``: a call, a notice or another input, with its index in the application's run.
Versions 1 and 2 have only calls and notices with their times, and nil in place of the bodies of calls.

A *step* is one callback of the application, such as a task that runs until its next ``await``. The event loop runs
them in the order in which they were scheduled, so their count says where among them an input arrived.

A journal has everything that ``redacted`` does not remove: the bodies of messages, and even the credentials that
joiners show to a service with ``check_joins``. That is why only its owner may read the file.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

from msgspec import Struct
from msgspec.structs import replace

from vsync.errors import InputError, Refused
from vsync.node.storage.append_file import as_part, part_path, uncompressed
from vsync.node.storage.database import DamagedError, DiskFullError, StorageError
from vsync.node.values import calls
from vsync.node.values.bodies import UNREADABLE, decoder_of
from vsync.node.values.frames import LENGTH_BYTES
from vsync.traces.decoding import decompressed, unreadable

VERSION: Final = 3
MAGIC: Final = b"vsync journal "
HEAD: Final = b"vsync journal 3\n"
CONTINUED: Final = b"vsync journal 3+"
"""The header of each file of a rotated journal, except the first file."""
FRAME_BYTES_MAX: Final = 1 << 28
PIECE_BYTES: Final = 1 << 24

CLOCK, ABOUT, TASK = "clock", "about", "task"
"""The names of the samples of the loop's clock, of the node's description, and of the hash of a new task."""
READ: Final = "read"
"""The name of the sample that records a read from a member's own replica: its entry, query and reply.

Only tools that inspect a journal need it. A replay does not.
"""
RETURN: Final = "return"
"""The name of the sample that records the return of a call to a service: the caller and the number of the request.

If an exception has ended the call, the name of its class follows as a third value. Only tools that inspect a journal
need this sample. Journals from before 0.16.0 have none.
"""
STAY: Final = "stay"
"""The name under which a journal records ``stay_while_needed``, which ``vsync.run`` awaits after ``main`` returns."""

ERRORS: Final[dict[str, type[BaseException]]] = {
    "cancelled": asyncio.CancelledError,
    "damaged": DamagedError,
    "full": DiskFullError,
    "storage": StorageError,
    "refused": Refused,
    "input": InputError,
    "os": OSError,
    "other": Exception,
}
"""The errors with which awaited work can end, the most specific first."""


class _Tagged(Struct, frozen=True, omit_defaults=True, tag=str.lower):
    pass


class Opened(_Tagged, frozen=True):
    """The first entry of a journal, which describes the node at the moment when it was opened.

    ``clock`` is the time of the event loop. ``date`` is the Unix time, or None in a simulation. ``restart`` is the
    argument of ``vsync.run``, which journals from before 0.14.0 lack.
    """

    release: str
    python: str
    settings: dict[str, Any]
    about: calls.About
    clock: float
    date: float | None
    restart: bool | None = None


class Sample(_Tagged, frozen=True):
    """A journal entry: the application has read an outside value, such as the clock, and the value had changed.

    ``name`` identifies the value. One callback may read the value several times, and ``reading`` says which of those
    reads saw the change, counted from 1.
    """

    name: str
    reading: int
    value: Any


class Fired(_Tagged, frozen=True):
    """A journal entry: a timer of the application has fired.

    ``number`` counts the timers in the order in which they were set. ``when`` is the time for which this timer was set.
    """

    number: int
    when: float


class Resumed(_Tagged, frozen=True):
    """A journal entry: outside work that the application awaited, such as a disk write, has ended.

    ``name`` is the kind of work, and ``number`` counts the work of that kind. ``result`` is the encoded result. If the
    work failed, ``error`` is a key of ``ERRORS``, and ``result`` is the error's message.
    """

    name: str
    number: int
    result: bytes
    error: str = ""


class Piece(_Tagged, frozen=True):
    """A part of a large result, such as a whole log. The ``Resumed`` that follows has the last part."""

    data: bytes


class Collected(_Tagged, frozen=True):
    """A journal entry: the event loop closes an unfinished async generator that was garbage-collected."""


class Cancelled(_Tagged, frozen=True):
    """A journal entry: the task that opened the node has been cancelled.

    ``cancellations`` is the task's new count of pending cancellations. The application may have caused the cancellation
    itself, as a timeout does. Otherwise it came from outside, as with SIGTERM.
    """

    cancellations: int


class Disturbed(_Tagged, frozen=True):
    """Something that the journal does not record has woken the application, such as a thread or a signal handler."""


class Closed(_Tagged, frozen=True):
    """The last entry of a journal.

    ``by_application`` is true if the application closed the node, and false if the node was stopped from outside, as by
    a simulated crash.
    """

    by_application: bool


class Entry(Struct, frozen=True, array_like=True, omit_defaults=True, gc=False):
    """One record of a journal: an input or a call of the application, and the point in the run at which it occurred.

    Attributes:
        seconds: The time since the node was opened.
        what: What has happened.
        step: How many steps (callbacks of the application) had begun.
        within: The call to the site during which this happened, counted from 1 within the step, or 0 outside any call.
            For instance, an embedded site may deliver a multicast before ``submit`` returns.
        spawn: For a call or a notice: 0, or the number of the ``Node.spawn`` whose process it concerns.
    """

    seconds: float
    what: (
        calls.Call | calls.Notice | Opened | Sample | Fired | Resumed | Piece | Collected | Cancelled | Disturbed
        | Closed
    )  # fmt: skip
    step: int = 0
    within: int = 0
    spawn: int = 0


def redacted(call: calls.Call) -> calls.Call:
    """Return a call as a journal stores it: without credentials, and without the states that are given to joiners."""
    match call:
        case calls.Join() | calls.Kill():
            return replace(call, credentials="")
        case calls.State():
            return replace(call, data=b"")
        case calls.Give(piece=calls.Piece() as piece):
            return replace(call, piece=replace(piece, chunks=[]))
    return call


def head_of(path: Path) -> bytes:
    """Return the header line of a journal file. Return empty bytes if the file is not a journal, or cannot be read."""
    refused: tuple[type[BaseException], ...] = (InputError, *unreadable())
    try:
        if not path.is_file():  # reading a pipe would take its first bytes away
            return b""
        with path.open("rb") as plain:
            head = decompressed(plain, str(path)).read(len(HEAD))
    except refused:
        return b""
    return head if head.startswith(MAGIC) else b""


def entries_of(path: Path) -> Iterator[Entry]:
    """Yield the entries of a journal, up to the last one that was completely written.

    The journal may be compressed, or rotated into several files. A large result that was stored as several ``Piece``
    entries is yielded as one entry. Raises ``InputError`` if the file is not a journal, or if a rotated file is
    missing.
    """
    pieces: list[bytes] = []
    for entry in _frames_of(path):
        if type(entry.what) is Piece:
            pieces.append(entry.what.data)
        elif pieces and type(entry.what) is Resumed:
            whole, pieces = b"".join([*pieces, entry.what.result]), []
            yield replace(entry, what=replace(entry.what, result=whole))
        else:
            yield entry


def _frames_of(path: Path) -> Iterator[Entry]:
    yield from _frames_in(path, is_first=True)
    first = uncompressed(path)
    named = {as_part(uncompressed(each).name): each for each in path.parent.iterdir()}
    parts = {number: each for (name, number), each in named.items() if name == first.name}
    for number in range(2, max(parts, default=1) + 1):
        if number not in parts:
            raise InputError(f"a replay needs every part of the journal: put {part_path(first, number)} back")
        yield from _frames_in(parts[number], is_first=False)


def _frames_in(path: Path, *, is_first: bool) -> Iterator[Entry]:
    ending = b"\n" if is_first else b"+"
    heads = [b"%s%d%s" % (MAGIC, version, ending) for version in range(1, VERSION + 1)]
    try:
        with path.open("rb") as plain:
            file = decompressed(plain, str(path))
            if (head := file.read(len(HEAD))) not in heads:
                if is_first and head.startswith(MAGIC) and head.endswith(b"+"):
                    raise InputError(
                        f"{path} continues a journal, and a replay has to begin with the first part. "
                        "To keep all parts, set rotate_files to 0"
                    )
                raise ValueError(f"it begins with {head!r}")
            while length := int.from_bytes(file.read(LENGTH_BYTES)):
                if length > FRAME_BYTES_MAX:
                    raise ValueError(f"a frame claims {length:,} bytes, and the limit is {FRAME_BYTES_MAX:,}")
                if len(data := file.read(length)) < length:
                    return
                yield decoder_of(Entry)(data)
    except unreadable() + UNREADABLE as error:
        raise InputError(f"cannot read {path} as a journal of version 1 to {VERSION}: {error}") from None
