"""Simulates connections that keep packets in order and can break, as TCP connections do.

Each pair of nodes has one connection at a time. The packets that arrive on it are a prefix of the packets that were
sent. A lost packet breaks the connection, and so does a crash of either node. The nodes learn of the break after the
connection's last packet has arrived, and get a new connection as soon as the network allows.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Protocol

import attrs

from vsync.conform.network import LATENCY_MS, Network

Pair = tuple[str, str]


class Host(Protocol):
    """The part of a run that `Connections` needs: the current time, and which nodes are running."""

    now_ms: int

    def is_running(self, name: str) -> bool:
        """Return whether a node runs."""


@attrs.define(eq=False)
class _Connection:
    ends: set[str] = attrs.field(factory=set)
    """The nodes that consider the connection open: they got `connected`, and have not crashed or got `disconnected`."""
    due_ms: dict[str, int] = attrs.field(factory=dict)
    """For each receiver, the time at which its last packet on this connection arrives."""
    is_broken: bool = False
    is_noticed: bool = False
    """Whether the nodes learn of the break promptly. Otherwise they learn of it only when the packet loss ends."""


class Connections:
    """The simulated TCP-like connections between all pairs of nodes in a run.

    Args:
        host: The run.
        network: The faults.
        at: Schedules an action for a time.
        tell: Gives a node `connected` or `disconnected` with the name of its peer. Each call needs an action of its
            own, because a run may pause after any step.
    """

    def __init__(
        self,
        host: Host,
        network: Network,
        at: Callable[[int, Callable[[], object]], None],
        tell: Callable[[str, str, str], None],
    ) -> None:
        self._host, self._network, self._at, self._tell = host, network, at, tell
        self._current: dict[Pair, _Connection | None] = {}

    def add(self, name: str, others: list[str]) -> None:
        """Connect a node that has started or restarted with the others."""
        for other in others:
            if other != name:
                self._current.setdefault(pair := _pair(name, other), None)
                self._review_at(self._host.now_ms, pair)

    def transmit(self, source: str, dest: str, arrive: Callable[[], None]) -> tuple[int, ...]:
        """Send a packet over a connection, and return a tuple with its time of arrival, which is empty if it is lost.

        ``arrive`` is called when the packet arrives, unless the receiver has crashed in the meantime.
        """
        connection = self._current.get(pair := _pair(source, dest))
        if connection is None or connection.is_broken or source not in connection.ends:
            return ()
        arrivals = self._network.arrivals(source, dest, self._host.now_ms)
        if not arrivals:
            self._break(pair, is_noticed=False)
            return ()
        due_ms = connection.due_ms[dest] = max(arrivals[0], connection.due_ms.get(dest, 0))
        # A node that has restarted in the meantime knows nothing of this connection.
        self._at(due_ms, lambda: arrive() if dest in connection.ends else None)
        return (due_ms,)

    def crash(self, name: str) -> None:
        """Break the connections of a node that has stopped."""
        for pair, connection in self._current.items():
            if connection and name in pair:
                connection.ends.discard(name)
                self._break(pair, is_noticed=True)

    def cut(self, side: tuple[str, ...]) -> None:
        """Break the connections between the nodes in ``side`` and all other nodes, and notify both ends of each."""
        for pair, connection in self._current.items():
            if connection and (pair[0] in side) != (pair[1] in side):
                self._break(pair, is_noticed=True)

    def heal(self) -> None:
        """Try to restore all connections now, because the network faults have ended earlier than planned."""
        for pair in self._current:
            self._review_at(self._host.now_ms, pair)

    def _break(self, pair: Pair, *, is_noticed: bool) -> None:
        connection = self._current[pair]
        assert connection is not None
        connection.is_broken = True
        connection.is_noticed |= is_noticed
        self._review_at(self._host.now_ms + LATENCY_MS, pair)

    def _review_at(self, at_ms: int, pair: Pair) -> None:
        self._at(at_ms, partial(self._review, pair))

    def _review(self, pair: Pair) -> None:
        """Take the next step towards a working connection between two nodes: close a broken one, or open a new one.

        If the network does not allow that yet, this schedules itself again for a later time.
        """
        now_ms, connection = self._host.now_ms, self._current[pair]
        lossy_until_ms = self._network.lossy_until_ms(*pair)
        if connection is None:
            if now_ms < lossy_until_ms:
                self._review_at(lossy_until_ms, pair)
            elif all(map(self._host.is_running, pair)):
                self._current[pair] = connection = _Connection()
                for end, peer in (pair, pair[::-1]):
                    self._at(now_ms, partial(self._open, connection, end, peer))
        elif connection.is_broken:
            due_ms = max([0 if connection.is_noticed else lossy_until_ms, *connection.due_ms.values()])
            if now_ms < due_ms:
                self._review_at(due_ms, pair)
                return
            self._current[pair] = None
            for end, peer in (pair, pair[::-1]):
                self._at(now_ms, partial(self._close, connection, end, peer))
            self._review_at(now_ms + LATENCY_MS, pair)

    def _open(self, connection: _Connection, end: str, peer: str) -> None:
        if not connection.is_broken:
            connection.ends.add(end)
            self._tell(end, "connected", peer)

    def _close(self, connection: _Connection, end: str, peer: str) -> None:
        if end in connection.ends:
            connection.ends.remove(end)
            self._tell(end, "disconnected", peer)


def _pair(one: str, other: str) -> Pair:
    return (one, other) if one < other else (other, one)
