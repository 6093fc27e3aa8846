"""Stores the lines of a long trace, and their TLA+ text, in compressed form.

A recorded step takes about 8 kB as Python objects, and the writers pass over all steps several times. Consecutive
steps differ little, so they are compressed in blocks, and only the blocks in use are unpacked.
"""

from __future__ import annotations

import marshal
import threading
import zlib
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Final, TypeVar, overload

from vsync.errors import EngineStopped

T = TypeVar("T")

BLOCK_ITEMS: Final = 64
OPEN_BLOCKS_MAX: Final = 64
"""How many blocks stay unpacked at once. A merged run reads from one block of each node's log at a time."""
_SELECTORS: Final = frozenset(("action", "event", "move", "label", "site", "process", "node", "group"))
"""The fields by which the writers select their lines."""


class Packed(Sequence[T]):
    """An append-only list of JSON values or tuples, which is stored compressed. Each access returns a new copy."""

    def __init__(self, items: Iterable[T] = ()) -> None:
        self._blocks: list[bytes] = []
        self._last: list[bytes] = []  # the items that do not fill a block yet
        self._open: dict[int, list[bytes]] = {}
        self.extend(items)

    def append(self, item: Any) -> None:
        self._last.append(marshal.dumps(item))
        if len(self._last) == BLOCK_ITEMS:
            self._blocks.append(zlib.compress(marshal.dumps(self._last), 1))
            self._last = []

    def extend(self, items: Iterable[T]) -> None:
        for item in items:
            self.append(item)

    def __len__(self) -> int:
        return len(self._blocks) * BLOCK_ITEMS + len(self._last)

    @overload
    def __getitem__(self, index: int) -> T: ...
    @overload
    def __getitem__(self, index: slice) -> list[T]: ...
    def __getitem__(self, index: int | slice) -> Any:
        if isinstance(index, slice):
            return [self[place] for place in range(len(self))[index]]
        block, place = divmod(range(len(self))[index], BLOCK_ITEMS)
        return marshal.loads(self._block(block)[place])

    def release(self) -> None:
        """Frees the blocks that have been unpacked."""
        self._open.clear()

    def _block(self, number: int) -> list[bytes]:
        if number == len(self._blocks):
            return self._last
        if number not in self._open:
            if len(self._open) == OPEN_BLOCKS_MAX:
                del self._open[next(iter(self._open))]
            self._open[number] = marshal.loads(zlib.decompress(self._blocks[number]))
        return self._open[number]


class PackedLines:
    """Turns the lines of one trace into read-only mappings, which unpack their values when they are used.

    Translating a long trace takes a while. So once `stop` is set, each use raises EngineStopped.
    """

    def __init__(self, stop: threading.Event | None = None) -> None:
        self._stop = stop
        self._lines: Packed[dict[str, Any]] = Packed()
        self._outlines: dict[tuple[tuple[str, str | None], ...], dict[str, str | None]] = {}
        self._latest: tuple[int, dict[str, Any]] = (-1, {})

    def add(self, fields: Mapping[str, Any]) -> Mapping[str, Any]:
        """Stores the line `fields` in compressed form, and returns a read-only mapping with the same content."""
        self._raise_if_stopped()
        outline = {key: value if key in _SELECTORS and type(value) is str else None for key, value in fields.items()}
        self._lines.append(dict(fields))
        return _PackedLine(self, len(self._lines) - 1, self._outlines.setdefault(tuple(outline.items()), outline))

    def unpacked(self, index: int) -> dict[str, Any]:
        """Returns all fields of a line."""
        if self._latest[0] != index:
            self._raise_if_stopped()
            self._latest = index, self._lines[index]
        return self._latest[1]

    def release(self) -> None:
        """Frees the memory of the lines that have been unpacked.

        The lines can still be read, and are then unpacked again.
        """
        self._lines.release()

    def _raise_if_stopped(self) -> None:
        if self._stop is not None and self._stop.is_set():
            raise EngineStopped("the check was stopped while the steps were read")


class _PackedLine(Mapping[str, Any]):
    """A read-only line of a trace, whose values are unpacked on demand.

    `outline` has all the line's keys, and the values of the `_SELECTORS`, so that writers can filter lines without
    unpacking them. Similar lines share one outline.
    """

    __slots__ = ("_index", "_lines", "_outline")

    def __init__(self, lines: PackedLines, index: int, outline: dict[str, str | None]) -> None:
        self._lines, self._index, self._outline = lines, index, outline

    def __getitem__(self, key: str) -> Any:
        return self._outline[key] or self._lines.unpacked(self._index)[key]

    def get(self, key: str, default: Any = None) -> Any:
        return self[key] if key in self._outline else default

    def __contains__(self, key: object) -> bool:
        return key in self._outline

    def __iter__(self) -> Iterator[str]:
        return iter(self._outline)

    def __len__(self) -> int:
        return len(self._outline)
