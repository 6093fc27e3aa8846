"""A link over connections that lose nothing until they break.

Spec: Link. A stream only restricts when ``Retransmit`` is taken, so safety is that of any link; this checks progress.
"""

from __future__ import annotations

from collections import deque

from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, invariant, rule, run_state_machine_as_test

from vsync.effects import DeliverPayload, SendDatagram, SetTimer
from vsync.protocols.link import LinkMachine
from vsync.types import Address
from vsync.wire.link_format import FRAGMENT_BYTES_MAX, decode

SITES = Address.of_site(1), Address.of_site(2)
ENDS = st.sampled_from([0, 1])


class Streams(RuleBasedStateMachine):
    """Two ends, each with a connection to the other. An end ignores what arrives before it has started."""

    def __init__(self) -> None:
        super().__init__()
        self.links = [LinkMachine(SITES[p], SITES[1 - p], window=4, recording=False, stream=True) for p in (0, 1)]
        self.connections: list[deque[bytes] | None] = [deque(), deque()]
        self.has_started = [False, False]
        self.sent, self.delivered, self.timers = [[], []], [[], []], [[], []]
        self.carried = [set(), set()]  # the fragments that the present connection has been given
        self.now_ms = 0

    def carry_out(self, p: int, effects: list) -> None:
        self.has_started[p] = True
        for effect in effects:
            if isinstance(effect, SendDatagram) and self.connections[p] is not None:
                number = decode(effect.data).number
                is_repeated = number and number in self.carried[p]
                assert not is_repeated or self.links[p].doubtful, "a fragment is sent twice on one connection"
                self.carried[p].add(number)
                self.connections[p].append(effect.data)
            elif isinstance(effect, DeliverPayload):
                self.delivered[p].append(effect.payload)
            elif isinstance(effect, SetTimer):
                self.timers[p].append(effect.timer)

    @rule(p=ENDS, size=st.sampled_from([1, 3 * FRAGMENT_BYTES_MAX]))
    def send(self, p: int, size: int) -> None:
        if self.links[p].may_send():
            self.sent[p].append(payload := len(self.sent[p]).to_bytes(2) + bytes(size))
            self.carry_out(p, self.links[p].send(payload, self.now_ms))

    @rule(p=ENDS)
    def arrive(self, p: int) -> None:
        if connection := self.connections[p]:
            data = connection.popleft()
            if self.has_started[1 - p]:
                self.carry_out(1 - p, self.links[1 - p].datagram_received(data, self.now_ms))

    @rule(p=ENDS)
    def wait(self, p: int) -> None:
        self.now_ms += 10_000
        timers, self.timers[p] = self.timers[p], []
        for timer in timers:
            self.carry_out(p, self.links[p].timer_fired(timer, self.now_ms))

    @rule(p=ENDS)
    def remind(self, p: int) -> None:
        self.carry_out(p, self.links[p].remind(self.now_ms))

    @rule(p=ENDS)
    def disconnect(self, p: int) -> None:
        self.connections[p] = None

    @rule(p=ENDS)
    def reconnect(self, p: int) -> None:
        self.connections[p], self.carried[p] = deque(), set()
        self.carry_out(p, self.links[p].reconnected(self.now_ms))

    @invariant()
    def messages_arrive_once_and_in_order(self) -> None:
        assert all(self.delivered[1 - p] == self.sent[p][: len(self.delivered[1 - p])] for p in (0, 1))

    def teardown(self) -> None:
        """Once the connections last, all is delivered and acknowledged, even without heartbeats."""
        self.has_started = [True, True]
        for p in (0, 1):
            if self.connections[p] is None:
                self.reconnect(p)
        for _ in range(200):
            for p in (0, 1):
                self.wait(p)
                while self.connections[p]:
                    self.arrive(p)
            if not any(link.queue for link in self.links):
                break
        assert self.delivered == self.sent[::-1]
        assert not any(link.queue for link in self.links)


def test_links_over_streams() -> None:
    """Messages arrive once and in order, and no fragment is sent twice on a connection that lasts."""
    run_state_machine_as_test(Streams)


def test_an_acknowledgement_that_is_lost_with_its_connection_is_repeated() -> None:
    """The sender's own connection lasts, so it would never ask again."""
    state = Streams()
    state.remind(1)
    for is_lost in (False, True):
        state.send(0, 1)
        state.arrive(0)
        state.wait(1)
        (state.disconnect if is_lost else state.arrive)(1)
    assert state.links[0].queue
    state.teardown()
