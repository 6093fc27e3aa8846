"""Short random runs of a single link in time, in which each step is checked against the rules for its end."""

from __future__ import annotations

from heapq import heappop, heappush
from itertools import count
from random import Random

from vsync.effects import DeliverPayload, SendDatagram, SetTimer
from vsync.protocols.link import LinkMachine
from vsync.types import Address
from vsync.wire.link_format import decode
from vsync_dev.machines.link.step_rules import LIGHT, EndRules

SITES = Address.of_site(1), Address.of_site(2)
STEPS_MAX = 5000


class LinkRun:
    """One run. The network loses, duplicates and reorders; a stream does so too, which is safe but may stall it."""

    def __init__(self, seed, *, wide, stream):
        self.chance = chance = Random(seed)
        window, queue_max = chance.choice(((2, 3), (4, 6), (12, 16)))
        options = {"window": window, "queue_max": queue_max, "wide": wide, "stream": stream}
        links = [LinkMachine(SITES[p], SITES[1 - p], recording=False, **options) for p in (0, 1)]
        self.ends = [EndRules(link, situations=set(), **options) for link in links]
        self.messages, self.delivered = [[], []], [[], []]
        self.loss, self.delay_ms = chance.choice((0, 0.1, 0.4)), chance.choice((5, 60, 700))
        self.now_ms, self.planned, self.order = 0, [], count()

    def run(self):
        """Send bursts and heartbeats until all is acknowledged."""
        for _ in range(12):
            step = self.chance.choice((self.burst, self.burst, self.burst, self.remind, self.greet, self.reconnect))
            self.plan(self.chance.randint(0, 30 * self.delay_ms), step, self.chance.choice((0, 0, 1)))
        for _ in range(STEPS_MAX):
            if not self.planned and self.ends[0].stream and self.loss:
                self.loss = 0
                self.reconnect(0)
                self.reconnect(1)
            if not self.planned:
                assert self.delivered == self.messages[::-1]
                assert [end.acknowledged for end in self.ends] == [len(end.fragments) for end in self.ends]
                return
            self.now_ms, _, step, arguments = heappop(self.planned)
            step(*arguments)
        raise AssertionError("the run does not settle")

    def plan(self, after_ms, step, *arguments):
        heappush(self.planned, (self.now_ms + after_ms, next(self.order), step, arguments))

    # -- Steps ----------------------------------------------------------------------------------

    def burst(self, p):
        end, messages = self.ends[p], self.messages[p]
        whole = end.fragment_bytes
        for _ in range(self.chance.choice((1, 1, 3, 12))):
            if not end.is_full:
                size = self.chance.choice((1, 1, 1, LIGHT, whole, whole + 1, 2 * whole))
                messages.append(bytes([len(messages)]) * size)
                self.carry_out(p, end.link.send(messages[-1], self.now_ms), end.after_send, messages[-1])

    def remind(self, p):
        end = self.ends[p]
        self.carry_out(p, end.link.remind(self.now_ms), end.after_remind)

    def greet(self, p):
        end = self.ends[p]
        if "acknowledge" not in end.due_ms:
            self.carry_out(p, end.link.greet(SITES[1 - p]), end.after_greet)

    def reconnect(self, p):
        end = self.ends[p]
        self.carry_out(p, end.link.reconnected(self.now_ms), end.after_reconnection)

    def fire(self, p, timer):
        end = self.ends[p]
        self.carry_out(p, end.link.timer_fired(timer, self.now_ms), end.after_timer, timer)

    def arrive(self, p, data):
        end = self.ends[p]
        self.carry_out(p, end.link.datagram_received(data, self.now_ms), end.after_packet, decode(data))

    def carry_out(self, p, effects, check, *arguments):
        check(*arguments, self.now_ms, effects)
        for effect in effects:
            if isinstance(effect, SendDatagram):
                self.transmit(1 - p, effect.data)
            elif isinstance(effect, DeliverPayload):
                self.delivered[p].append(effect.payload)
            elif isinstance(effect, SetTimer):
                self.plan(effect.min_ms, self.fire, p, effect.timer)

    def transmit(self, to, data):
        for _ in range(0 if self.chance.random() < self.loss else 1 + (self.chance.random() < self.loss / 4)):
            self.plan(self.delay_ms + self.chance.randint(0, self.delay_ms // 4), self.arrive, to, data)
