"""The HTTP endpoints of a node: ``/metrics`` in the OpenMetrics text format, and ``/ready``."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from typing import Any, Final, cast

REQUEST_SECONDS_MAX: Final = 5
REQUEST_BYTES_MAX: Final = 1 << 14

GAUGES: Final = {
    "ready": "1 if the node holds a lease and its processes have their states, else 0.",
    "has_majority": "1 if the node holds a lease from the majority, else 0.",
    "view": "The number of the current view of the cluster.",
    "slows_senders": "1 if a slow reader at this node causes backpressure, else 0.",
    "unsent": "Calls that are queued and have not been sent.",
    "unstable": "Multicasts that are buffered because not all destinations are known to have them.",
    "unread": "Events that the processes of this node have not read.",
    "sites": "Nodes in the current view.",
    "suspected": "Nodes in the view that this node suspects to have failed.",
    "unconnected": "Nodes to which this node cannot connect.",
    "groups": "Groups in the cluster.",
    "processes": "Processes at this node.",
    "lacks_states": "Groups whose state a process at this node is waiting for.",
}
"""The help text of each gauge, by its name without the prefix ``vsync_``."""

COUNTERS: Final = {
    "multicasts": "Messages that the processes of this node have multicast.",
    "deliveries": "Messages that were delivered to the processes of this node.",
    "datagrams": "Datagrams that this node has sent.",
    "views": "Views of the cluster that this node has installed.",
    "exclusions": "Exclusions of this node, or of one of its processes.",
}
"""The same for each counter. Counters begin at 0 when the node starts."""


def open_metrics(status: Mapping[str, Any]) -> str:
    """Format the figures of a node's status as OpenMetrics text."""
    figures, lines = {**status, **status["queues"]}, []
    for name, text in GAUGES.items():
        value = int(figures[name]) if isinstance(figures[name], int) else len(figures[name])
        lines += [f"# HELP vsync_{name} {text}", f"# TYPE vsync_{name} gauge", f"vsync_{name} {value}"]
    for name, text in COUNTERS.items():
        value = status["counts"][name]
        lines += [f"# HELP vsync_{name} {text}", f"# TYPE vsync_{name} counter", f"vsync_{name}_total {value}"]
    return "\n".join([*lines, "# EOF\n"])


def http_response(status: Callable[[], dict[str, Any]], request: bytes) -> tuple[str, str, str]:
    """Return the status code, the content type and the body for a request for ``/metrics`` or ``/ready``."""
    if request.startswith((b"GET /metrics ", b"GET /metrics?")):
        return "200 OK", "application/openmetrics-text; version=1.0.0", open_metrics(status())
    if not request.startswith(b"GET /ready "):
        return "404 Not Found", "text/plain", "not found: use GET /metrics or GET /ready\n"
    if waits_for := status()["waits_for"]:
        return "503 Service Unavailable", "text/plain", f"not ready: it waits for {waits_for}\n"
    return "200 OK", "text/plain", "ready\n"


class HttpResponder(asyncio.Protocol):
    """Answers one HTTP request with the status code, content type and body that ``respond`` returns for it."""

    def __init__(self, respond: Callable[[bytes], tuple[str, str, str]]) -> None:
        self.respond = respond
        self.request = b""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)
        asyncio.get_running_loop().call_later(REQUEST_SECONDS_MAX, self.transport.close)

    def data_received(self, data: bytes) -> None:
        self.request += data
        if b"\r\n\r\n" not in self.request and len(self.request) < REQUEST_BYTES_MAX:
            return
        code, kind, text = self.respond(self.request)
        head = f"HTTP/1.0 {code}\r\nContent-Type: {kind}; charset=utf-8\r\nContent-Length: {len(text.encode())}\r\n\r\n"
        self.transport.write((head + text).encode())
        self.transport.close()
