"""How a node is: as JSON for ``vsync status``, and as OpenMetrics over HTTP."""

from __future__ import annotations

import asyncio
import contextlib
from collections import Counter
from collections.abc import Callable, Mapping
from typing import Any, Final, TypeVar, cast

from vsync.errors import InputError
from vsync.node.frames import Frame, Status
from vsync.node.lives import SiteSupervisor
from vsync.node.network import Connection, Network, in_words

COUNTED: Final = ("multicasts", "deliveries", "datagrams", "views", "exclusions")
ANSWER_SECONDS: Final = 5
REQUEST_BYTES_MAX: Final = 1 << 14

F = TypeVar("F", bound=Frame)


class Meter:
    """Collects the figures of a node."""

    def __init__(self, lives: SiteSupervisor) -> None:
        self.lives = lives
        self._rates = dict.fromkeys(COUNTED, 0)
        self._before: Counter[str] = Counter()
        self._before_at: float | None = None

    def second_over(self) -> None:
        """Work out the rates."""
        counts, now = self.lives.counts.copy(), asyncio.get_running_loop().time()
        seconds = 1 if self._before_at is None else now - self._before_at
        self._rates = {name: round((counts[name] - self._before[name]) / seconds) for name in COUNTED}
        self._before, self._before_at = counts, now

    def status(self) -> dict[str, Any]:
        """The status; the manual explains its fields."""
        counts = self.lives.counts
        lives, nodes = self.lives, self.lives.settings.nodes
        site = lives.driver.site if lives.driver else None
        view = site.views.view if site else None
        groups = site.groups.directory.values() if site else ()
        clients = lives.clients()
        lacking = sorted({name for client in clients for name in client.awaited()})
        waits_for = lives.waits_for() or (f"the state of {', '.join(map(repr, lacking))}" if lacking else "")
        return {
            "address": lives.settings.address,
            "cluster": list(nodes.values()),
            "machine": lives.settings.machine_of(nodes[lives.settings.number]),
            "processes": [str(client.address) for client in clients],
            "ready": not waits_for,
            "waits_for": waits_for,
            "has_majority": bool(lives.driver and lives.driver.is_active),
            "lacks_states": lacking,
            "system": lives.discovery.system,
            "site": str(site.who) if site else None,
            "view": view.id if view else 0,
            "sites": {str(each): nodes[each.site] for each in view.sites} if view else {},
            "suspected": [nodes[each.site] for each in site.views.suspects] if site else [],
            "spared": sorted(nodes[each.site] for each in site.views.spared) if site else [],
            "unconnected": {nodes[number]: reason for number, reason in sorted(lives.peers.troubles.items())},
            "groups": {group.name: group.view.as_json() for group in groups},
            "queues": {
                "unsent": len(site.groups.requests) + sum(len(client.calls) for client in clients) if site else 0,
                "unstable": len(site.multicasts.received) if site else 0,
                "unread": sum(client.hearer.unread() for client in clients),
            },
            "slows_senders": any(client.congested() for client in clients),
            "watermarks": dict(lives.watermarks.values),
            "counts": {name: counts[name] for name in COUNTED},
            "rates": dict(self._rates),
        }


async def status_of(address: str, network: Network) -> dict[str, Any]:
    """Ask a node how it is.  Errors: ``InputError`` if it gives no answer."""
    return (await answer_of(address, network, Status())).fields or {}


async def answer_of(address: str, network: Network, question: F) -> F:
    """Ask a node, and return its answer: a frame of the same class.  Errors: ``InputError`` if it gives none."""
    answer: list[F] = []

    def heard(connection: Connection, frame: Frame) -> None:
        if isinstance(frame, type(question)):
            answer.append(frame)
            connection.close()

    try:
        async with asyncio.timeout(ANSWER_SECONDS):
            with contextlib.closing(Connection(heard)) as connection:
                await network.dial(address, connection)
                connection.send(question)
                reason = await connection.ended() or "it hangs up: give the key of its cluster with --key"
    except OSError as error:
        reason = in_words(error)
    if not answer:
        raise InputError(f"expected a node at {address}, but: {reason}")
    return answer[0]


def open_metrics(status: Mapping[str, Any]) -> str:
    """The figures of a status, in the text format of OpenMetrics."""
    gauges = {name: int(status[name]) for name in ("ready", "has_majority", "view", "slows_senders")} | status["queues"]
    listed = ("sites", "suspected", "unconnected", "groups", "processes", "lacks_states")
    gauges |= {name: len(status[name]) for name in listed}
    lines = [f"# TYPE vsync_{name} gauge\nvsync_{name} {value}\n" for name, value in gauges.items()]
    lines += [f"# TYPE vsync_{name} counter\nvsync_{name}_total {value}\n" for name, value in status["counts"].items()]
    return "".join(lines) + "# EOF\n"


def scraped(status: Callable[[], dict[str, Any]], request: bytes) -> tuple[str, str, str]:
    """The answer to a request for ``/metrics``, or for ``/ready``."""
    if request.startswith((b"GET /metrics ", b"GET /metrics?")):
        return "200 OK", "application/openmetrics-text; version=1.0.0", open_metrics(status())
    if not request.startswith(b"GET /ready "):
        return "404 Not Found", "text/plain", "expected GET /metrics or GET /ready\n"
    if waits_for := status()["waits_for"]:
        return "503 Service Unavailable", "text/plain", f"not ready: it waits for {waits_for}\n"
    return "200 OK", "text/plain", "ready\n"


class Answering(asyncio.Protocol):
    """Answers one HTTP request, with the code, the type and the text that a function gives for it."""

    def __init__(self, answer: Callable[[bytes], tuple[str, str, str]]) -> None:
        self.answer = answer
        self.request = b""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)
        asyncio.get_running_loop().call_later(ANSWER_SECONDS, self.transport.close)

    def data_received(self, data: bytes) -> None:
        self.request += data
        if b"\r\n\r\n" not in self.request and len(self.request) < REQUEST_BYTES_MAX:
            return
        code, kind, text = self.answer(self.request)
        head = f"HTTP/1.0 {code}\r\nContent-Type: {kind}; charset=utf-8\r\nContent-Length: {len(text.encode())}\r\n\r\n"
        self.transport.write((head + text).encode())
        self.transport.close()
