"""Resolves host names in dedicated threads, again for each new connection.

The event loop's own resolver shares a small pool of threads with the application, which may keep all of them busy. A
name server that is slow or down must not partition the cluster either, so the last answer for a name is used meanwhile.
"""

from __future__ import annotations

import asyncio
import socket
import threading
from concurrent.futures import Future
from typing import Any, Final

from vsync.node.values.settings import is_numeric

STALE_AFTER_SECONDS: Final = 0.2
"""How long to wait for a lookup before an earlier answer is used. The lookup continues, for the next connection."""
LOOKUP_SECONDS_MAX: Final = 30

Endpoint = tuple[socket.AddressFamily, tuple[Any, ...]]
"""An address family, and an address in the form that ``connect`` and ``bind`` take."""


class Resolver:
    """Resolves host names, with at most one lookup in progress for each."""

    def __init__(self) -> None:
        self._lookups: dict[tuple[str, int], Future[list[Endpoint]]] = {}
        self._answers: dict[tuple[str, int], list[Endpoint]] = {}

    async def resolve(self, host: str, port: int) -> list[Endpoint]:
        """Return the addresses of a host, the preferred one first. Raise ``socket.gaierror`` if there are none."""
        if is_numeric(host):
            return _look_up(host, port)
        if (lookup := self._lookups.get((host, port))) is None or lookup.done():
            lookup = self._lookups[host, port] = Future()
            lookup.set_running_or_notify_cancel()  # so that a caller who gives up does not cancel it
            threading.Thread(target=self._run, args=(lookup, host, port), name="vsync resolver", daemon=True).start()
        last = self._answers.get((host, port))
        try:
            async with asyncio.timeout(STALE_AFTER_SECONDS if last else LOOKUP_SECONDS_MAX):
                return await asyncio.wrap_future(lookup)
        except TimeoutError:
            error = socket.gaierror(socket.EAI_AGAIN, "the name server does not answer")
        except socket.gaierror as raised:
            error = raised
        if last and error.errno == socket.EAI_AGAIN:
            return last
        raise error

    def _run(self, lookup: Future[list[Endpoint]], host: str, port: int) -> None:
        try:
            self._answers[host, port] = found = _look_up(host, port)
        except OSError as error:
            lookup.set_exception(error)
        else:
            lookup.set_result(found)


def _look_up(host: str, port: int) -> list[Endpoint]:
    found = socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)
    return list(dict.fromkeys((family, address) for family, _, _, _, address in found))
