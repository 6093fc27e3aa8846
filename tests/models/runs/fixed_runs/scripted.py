"""Scripted runs for what no scenario and no sample trace has: competing coordinators, and a replaced connection.

Spec: TraceSiteViews, TraceLink.
"""

from __future__ import annotations

from collections import deque

from models.runs.recorded.draft import Line
from models.runs.recorded.one_group import OneGroup
from vsync.actions import ActionTaken, action_line
from vsync.effects import DeliverPayload, LinkEffect, SendDatagram
from vsync.protocols.link import Links
from vsync.sim.environment.moves import Bootstrap, move_as_json
from vsync.types import Address
from vsync.wire.link_format import FRAGMENT_BYTES_MAX

ONE, TWO, THREE = (Address.of_site(number) for number in (1, 2, 3))


def coordinator_is_refused() -> list[Line]:
    """The first site proposes a view when the third has already promised its vote to the second."""
    run = OneGroup(3)
    run.suspect(TWO, ONE)
    run.start(ONE.process(1))
    for channel in ((TWO, THREE), (ONE, THREE), (THREE, ONE)):
        while run.network.waiting(*channel):
            run.arrive(*channel)
    run.settle()
    return run.lines


def coordinator_reconsiders() -> list[Line]:
    """The coordinator hears the third site again before anybody has accepted the view without it."""
    run = OneGroup(3)
    run.suspect(ONE, THREE)
    run.trust(ONE, THREE)
    run.settle()
    return run.lines


def connection_is_replaced() -> list[Line]:
    """A connection breaks when an acknowledgement is due, and the next two with fragments in flight. No timer fires.

    TLC would accept a link that never repeats a fragment, so the run itself requires that all messages arrive.
    """
    run = _Connection()
    messages = [b"first", bytes(2 * FRAGMENT_BYTES_MAX), b"last"]
    run.send(messages[0])
    run.settle()
    run.reconnect()
    run.settle()
    run.send(*messages[1:])
    run.reconnect()
    run.arrive()
    run.reconnect()
    run.settle()
    assert run.delivered == messages, f"of {len(messages)} messages, {len(run.delivered)} arrive after a reconnection"
    return run.lines


class _Connection:
    """The links of two sites over a connection, on which the first one sends."""

    def __init__(self) -> None:
        self.lines: list[Line] = [move_as_json(Bootstrap(sites=(ONE, TWO)))]
        self.delivered: list[bytes] = []
        self._links = {site: Links(site, stream=True) for site in (ONE, TWO)}
        self._in_flight: deque[SendDatagram] = deque()

    def send(self, *messages: bytes) -> None:
        for message in messages:
            self._carry_out(self._links[ONE].send(TWO, message, 0))

    def arrive(self) -> None:
        datagram = self._in_flight.popleft()
        self._carry_out(self._links[datagram.to].datagram_received(datagram.data, 0))

    def settle(self) -> None:
        while self._in_flight:
            self.arrive()

    def reconnect(self) -> None:
        """Lose all that is in flight, and tell both ends."""
        self._in_flight.clear()
        self._carry_out(self._links[ONE].reconnected(TWO.site, 0))
        self._carry_out(self._links[TWO].reconnected(ONE.site, 0))

    def _carry_out(self, effects: list[LinkEffect]) -> None:
        for effect in effects:
            if isinstance(effect, ActionTaken):
                self.lines.append(action_line(effect))
            elif isinstance(effect, SendDatagram):
                self._in_flight.append(effect)
            elif isinstance(effect, DeliverPayload):
                self.delivered.append(effect.payload)
