"""Waiting requests: what the processes of a site have asked for, and what has not begun yet.

Each process has its own line, for its calls are carried out in order. Among processes, the request that came first is
the first. A multicast takes along others that go to the same groups and processes, in the same kind of order, if it is
their turn, too: they travel together, and are ordered at once.

While a multicast is on its way, others like it wait for company (see ``company``). But none waits when there is enough
for a whole multicast, and a large message travels alone: it waits for nobody, and nobody waits for it.

Spec: Groups!Multicast.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from typing import Any, Final

from vsync.errors import LocalProtocolError
from vsync.requests import Multicasting, Request, checked, is_plain
from vsync.symbol_table import SymbolTable, as_messages, weight_of_all
from vsync.types import Address
from vsync.wire.codec import encode

TOGETHER_BYTES_MAX: Final = 1 << 18
"""About how many bytes of messages travel together at most."""
TOGETHER_MAX: Final = 1 << 10
"""The messages of how many calls travel together at most."""
ALONE_BYTES_MIN: Final = 1 << 13
"""A message of so many bytes travels alone."""
FRAME_BYTES: Final = 1 << 5
"""How many bytes a message has at most besides its content, when it travels with others."""

REQUESTS_MAX: Final = 1 << 10
"""How many requests of a process may wait, whatever their size; then it may not multicast until there is room."""
SMALL_REQUESTS_MAX: Final = 1 << 16
REQUESTS_BYTES_MIN: Final = 1 << 24
"""So many may wait if they have fewer bytes than this together."""

OnWay = Callable[[Multicasting], bool]


def nothing_is(request: Multicasting) -> bool:
    """Say that no multicast like this one is on its way."""
    return False


def asked_once(on_way: OnWay) -> OnWay:
    """Ask only once for all multicasts of a kind to the same destinations; this holds until the next step."""
    known: dict[tuple[str, tuple[Address, ...]], bool] = {}

    def is_on_way(request: Multicasting) -> bool:
        key = request.kind, request.to
        if (is_so := known.get(key)) is None:
            is_so = known[key] = on_way(request)
        return is_so

    return is_on_way


class _Line:
    """The requests of one process, each with its number and its size; ``bytes`` is the size of all."""

    def __init__(self) -> None:
        self.waiting: deque[tuple[int, Request, int]] = deque()
        self.bytes = 0

    def is_full(self) -> bool:
        """Whether this is enough for one multicast."""
        return self.bytes >= TOGETHER_BYTES_MAX or len(self.waiting) >= TOGETHER_MAX


class WaitingRequests:
    """The requests of a site's processes that wait, in the order in which they came; ``length`` is their number."""

    def __init__(self) -> None:
        self.length = 0
        self._lines: dict[Address, _Line] = {}
        self._first = self._last = 0

    def __len__(self) -> int:
        return self.length

    def __iter__(self) -> Iterator[Request]:
        if not self.length:
            return iter(())
        waiting = [each for line in self._lines.values() for each in line.waiting]
        return iter([request for _, request, _ in sorted(waiting, key=lambda each: each[0])])

    def of(self, process: Address) -> int:
        """How many requests of this process wait."""
        line = self._lines.get(process)
        return len(line.waiting) if line else 0

    def has_room(self, process: Address) -> bool:
        """Whether this process may multicast."""
        line = self._lines.get(process)
        if line is None or len(line.waiting) < REQUESTS_MAX:
            return True
        return len(line.waiting) < SMALL_REQUESTS_MAX and line.bytes < REQUESTS_BYTES_MIN

    def is_full(self, process: Address) -> bool:
        """Whether there is enough of this process for one multicast."""
        line = self._lines.get(process)
        return line is not None and line.is_full()

    def append(self, request: Request) -> bool:
        """Add a request after all others; returns whether this may change what begins next."""
        line = self._lines.get(request.process)
        if line is None:
            line = self._lines[request.process] = _Line()
        was_full = bool(line.waiting) and line.is_full()
        size = size_of(request)
        self._last += 1
        self.length += 1
        line.waiting.append((self._last, request, size))
        line.bytes += size
        return len(line.waiting) == 1 or (not was_full and line.is_full())

    def joins(self, request: Multicasting) -> bool:
        """Add a multicast if others of its process wait, and if this changes nothing else; else do nothing.

        This is what happens to most multicasts of a busy process.
        """
        line = self._lines.get(request.process)
        if line is None:
            return False
        waiting = line.waiting
        size = FRAME_BYTES + request.payload.weight
        will_be_full = line.bytes + size >= TOGETHER_BYTES_MAX or len(waiting) + 1 >= TOGETHER_MAX
        if will_be_full and not (line.is_full() and self.has_room(request.process)):
            return False
        self._last += 1
        self.length += 1
        waiting.append((self._last, request, size))
        line.bytes += size
        return True

    def put_back(self, request: Request) -> None:
        """Put a request before all others: it has begun, and begins anew."""
        self._first -= 1
        self.length += 1
        self._lines.setdefault(request.process, _Line()).waiting.appendleft((self._first, request, 0))

    def firsts(self) -> list[Request]:
        """The next request of each process, in the order in which they came."""
        if len(self._lines) == 1:
            (line,) = self._lines.values()
            return [line.waiting[0][1]]
        firsts = [line.waiting[0] for line in self._lines.values()]
        firsts.sort()  # no two have the same number
        return [request for _, request, _ in firsts]

    def waits_for_company(self, first: Request, on_way: OnWay) -> bool:
        """Whether the next request of a process waits for a multicast on its way, to travel with others then."""
        if type(first) is not Multicasting:
            return False
        line = self._lines[first.process]
        return on_way(first) and not travels_alone(size_of(first) - FRAME_BYTES) and not line.is_full()

    def take(self, process: Address) -> Request:
        """Take the next request of a process out."""
        line = self._lines[process]
        _, request, size = line.waiting.popleft()
        line.bytes -= size
        self.length -= 1
        if not line.waiting:
            del self._lines[process]
        return request

    def take_along(self, first: Multicasting, is_free: Callable[[Address], bool]) -> list[Multicasting]:
        """Take out the multicasts that travel together with this one, which has been taken out."""
        taken: list[Multicasting] = []
        kind, to, size = first.kind, first.to, size_of(first)
        if kind == "gbcast" or travels_alone(size - FRAME_BYTES):
            return taken
        left = TOGETHER_BYTES_MAX - size
        for process, line in [(process, line) for process, line in self._lines.items() if is_free(process)]:
            waiting, before = line.waiting, left
            while waiting and len(taken) + 1 < TOGETHER_MAX:
                _, request, size = waiting[0]
                if type(request) is not Multicasting or request.kind != kind or request.to != to or request.cached:
                    break
                if size > left or size >= ALONE_BYTES_MIN + FRAME_BYTES:
                    break
                left -= size
                taken.append(request)
                waiting.popleft()
            line.bytes -= before - left
            if not waiting:
                del self._lines[process]
        self.length -= len(taken)
        return taken

    def drop(self, process: Address) -> None:
        """Forget the requests of a process."""
        self.length -= self.of(process)
        self._lines.pop(process, None)


def in_one_request(
    process: Address, to: Iterable[Address], payloads: Iterable[str | SymbolTable], kind: Any, bytes_max: int
) -> Multicasting | None:
    """The request for messages that travel together, if there are any.  Errors: ``LocalProtocolError``."""
    if isinstance(payloads, (str, SymbolTable)):
        raise LocalProtocolError("expected a list of messages, but a single one came: put it into a list")
    if kind == "gbcast":
        raise LocalProtocolError("expected messages that can travel together, but GBCASTs came: multicast each alone")
    tables, intricate = as_messages(payloads)
    if not tables:
        return None
    further = tuple(tables[1:])
    size = weight_of_all(further) + FRAME_BYTES * len(further)
    request = Multicasting(
        process=process, to=tuple(to), kind=kind, payload=tables[0], cached=(), further=further, further_bytes=size
    )
    if (size := size_of(request)) > (most := min(bytes_max, TOGETHER_BYTES_MAX)):
        raise LocalProtocolError(f"expected messages of at most {most} bytes together; {size} came: make several calls")
    if intricate or not is_plain(request, bytes_max):
        encode((checked(request).to, intricate))
    return request


def travels_alone(weight: int) -> bool:
    """Whether a message with a content of so many bytes is large."""
    return weight >= ALONE_BYTES_MIN


def size_of(request: Request) -> int:
    """About how many bytes a request adds to a multicast, and takes while it waits."""
    return FRAME_BYTES + request.payload.weight + request.further_bytes if type(request) is Multicasting else 0
