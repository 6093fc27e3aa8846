"""The HTTP endpoints of a node: ``/metrics`` in the OpenMetrics text format, ``/ready`` and ``/live``."""

from __future__ import annotations

import asyncio
import math
import re
from bisect import bisect_left
from collections.abc import Callable, Mapping, Sized
from itertools import accumulate
from types import SimpleNamespace
from typing import Any, Final, cast

HTTP_CONNECTIONS_MAX: Final = 64
REQUEST_SECONDS_MAX: Final = 5
REQUEST_BYTES_MAX: Final = 1 << 14

GAUGES: Final = {
    "ready": (
        "1 if the node holds a lease, runs its services, its processes have their states, "
        "and its logged services have enough members, else 0."
    ),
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
    "sick_members": "Members of logged services, at any node, that are sick.",
    "disk_size_bytes": "The size of the disk that has the data directory. +Inf without one.",
    "disk_headroom_bytes": (
        "Free space at the data directory, less a reserve and the room that its logs need for checkpoints. Each byte "
        "of new data lowers it by two. At 0, updates are refused. +Inf without a data directory."
    ),
    "space_alarms": "Services in the cluster that take only deletions, because the disk of a member is nearly full.",
}
"""The help text of each gauge, by its name without the prefix ``vsync_``."""

LABELLED_GAUGES: Final = {
    "sick_member": "1 for each of the sick members, with the labels service, node and cause.",
}
"""The help text of each gauge that has labels, by its name without the prefix ``vsync_``."""

COUNTERS: Final = {
    "multicasts": "Messages that the processes of this node have multicast.",
    "deliveries": "Messages that were delivered to the processes of this node.",
    "datagrams": "Datagrams that this node has sent.",
    "views": "Views of the cluster that this node has installed.",
    "exclusions": "Exclusions of this node, or of one of its processes. Those by node.kill do not count.",
}
"""The help text of each counter, by its name without the prefix ``vsync_``.

Counters begin at 0 when the node starts.
"""

HISTOGRAMS: Final = {
    "multicast_seconds": (
        "From sending an ordered multicast to its delivery at the sender; up to ten samples a second for each process."
    ),
    "lease_seconds": "From asking another node for a lease to its grant, which is usually one round trip.",
    "loop_lag_seconds": "How late the event loop ran a timer; one sample a second.",
    "disk_seconds": "Writing the votes of this node to its data directory, with the sync.",
}
"""The help text of each histogram of latencies, by its name without the prefix ``vsync_``."""
BUCKETS: Final = (0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0)
"""The upper bounds of the buckets, in seconds. A last bucket has the rest."""

_REQUEST: Final = re.compile(rb"(?:GET|HEAD) (/[a-z]*)/?[ ?]")


class Histogram:
    """How many latencies have fallen into each of the ``BUCKETS``, and their sum."""

    def __init__(self) -> None:
        self.counts = [0] * (len(BUCKETS) + 1)
        self.sum = 0.0

    def observe(self, seconds: float) -> None:
        """Count one latency."""
        self.counts[bisect_left(BUCKETS, seconds)] += 1
        self.sum += max(seconds, 0)


def open_metrics(status: Mapping[str, Any], latencies: Mapping[str, Histogram]) -> str:
    """Format the figures of a node's status, and its latencies, as OpenMetrics text."""
    # Only here, since the import takes 60 ms and 5 MB, and many nodes are never scraped.
    from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, HistogramMetricFamily, Metric
    from prometheus_client.openmetrics.exposition import generate_latest

    figures = {**status, **status["queues"]}
    for name in ("size", "headroom"):
        figures[f"disk_{name}_bytes"] = status["disk"][name] if status["disk"] else None
    families: list[Metric] = []
    for name, text in GAUGES.items():
        families.append(GaugeMetricFamily(f"vsync_{name}", text, _gauge(figures[name])))
    sick = GaugeMetricFamily("vsync_sick_member", LABELLED_GAUGES["sick_member"])
    for labels in status["sick_members"]:
        sick.add_sample(sick.name, labels, 1)
    families.append(sick)
    for name, text in COUNTERS.items():
        families.append(CounterMetricFamily(f"vsync_{name}", text, status["counts"][name]))
    for name, text in HISTOGRAMS.items():
        buckets = zip((*map(str, BUCKETS), "+Inf"), accumulate(latencies[name].counts), strict=True)
        families.append(HistogramMetricFamily(f"vsync_{name}", text, [*buckets], latencies[name].sum))
    registry = SimpleNamespace(collect=lambda: families)
    body: bytes = generate_latest(registry)  # type: ignore[no-untyped-call]
    return body.decode()


def _gauge(figure: int | Sized | None) -> float:
    if figure is None:
        return math.inf
    return figure if isinstance(figure, int) else len(figure)


def http_response(
    status: Callable[[], dict[str, Any]], latencies: Mapping[str, Histogram], request: bytes
) -> tuple[str, str, str]:
    """Return the status code, the content type and the body for a request."""
    path = found[1] if (found := _REQUEST.match(request)) else b""
    if path == b"/metrics":
        return "200 OK", "application/openmetrics-text; version=1.0.0", open_metrics(status(), latencies)
    if path == b"/live":
        return "200 OK", "text/plain", "live\n"
    if path != b"/ready":
        return "404 Not Found", "text/plain", "not found: use GET /metrics, /ready or /live\n"
    if waits_for := status()["waits_for"]:
        return "503 Service Unavailable", "text/plain", f"not ready: it waits for {waits_for}\n"
    return "200 OK", "text/plain", "ready\n"


class HttpResponder(asyncio.Protocol):
    """Answers one HTTP request with the status code, content type and body that ``respond`` returns for it.

    ``connected`` is the list of open connections, which all responders of a port share. If there are too many, the
    oldest is closed, so that idle connections cannot make a health probe fail.
    """

    def __init__(self, respond: Callable[[bytes], tuple[str, str, str]], connected: list[asyncio.Transport]) -> None:
        self.respond = respond
        self.connected = connected
        self.request = b""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)
        asyncio.get_running_loop().call_later(REQUEST_SECONDS_MAX, self.transport.close)
        self.connected[:] = [*(each for each in self.connected if not each.is_closing()), self.transport]
        if len(self.connected) > HTTP_CONNECTIONS_MAX:
            self.connected.pop(0).abort()

    def data_received(self, data: bytes) -> None:
        self.request += data
        if b"\r\n\r\n" not in self.request and len(self.request) < REQUEST_BYTES_MAX:
            return
        code, kind, text = self.respond(self.request)
        head = f"HTTP/1.0 {code}\r\nContent-Type: {kind}; charset=utf-8\r\nContent-Length: {len(text.encode())}\r\n\r\n"
        self.transport.write((head if self.request.startswith(b"HEAD ") else head + text).encode())
        self.transport.close()
