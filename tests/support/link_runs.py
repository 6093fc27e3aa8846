"""Short random runs of a link in time, with a check of what each end sends, and when.

The specification lets an end retransmit and acknowledge at any time. These are the rules by which it chooses: they
decide how soon a loss is repaired, and how many datagrams that costs. The checks use the datagrams and effects alone.
"""

from __future__ import annotations

from heapq import heappop, heappush
from itertools import count
from random import Random

from vsync.effects import DeliverPayload, ResumeSending, SendDatagram, SetTimer
from vsync.protocols.link import LinkMachine, RoundTrip
from vsync.types import Address
from vsync.wire.link_format import FRAGMENT_BYTES_MAX, WIDE_BYTES_MAX, decode

SITES = Address.of_site(1), Address.of_site(2)
STEPS_MAX = 5000
BARE = 0  # the number of a datagram without a fragment
LIGHT = WIDE_BYTES_MAX // 4


class End:
    """A machine, and what the datagrams to and from it have shown."""

    def __init__(self, link, *, wide, stream):
        self.link, self.stream = link, stream
        self.fragment_bytes = WIDE_BYTES_MAX if wide else FRAGMENT_BYTES_MAX
        self.acknowledges_every = min(4, link.window // 2) if wide else 2
        self.messages, self.delivered, self.timers = [], [], {}
        self.sizes, self.sent, self.acknowledged = [], 0, 0
        self.arrived, self.taken, self.told = set(), 0, 0
        self.due_ms = {}  # when it has to "retransmit", and to "acknowledge"
        self.round_trip, self.sampled, self.duplicates = RoundTrip(), None, 0
        self.loss_until = self.unanswered_until = 0  # the last fragment sent when it noticed a loss, or had no answer

    @property
    def is_full(self):
        return len(self.sizes) - self.acknowledged >= self.link.queue_max

    def repair(self):
        """The oldest fragment in flight. A stream loses only what was sent before the peer had started."""
        may_be_lost = not self.stream or self.acknowledged < max(1, self.unanswered_until)
        return [self.acknowledged + 1] if may_be_lost and self.acknowledged < self.sent else []

    def fresh(self):
        """The waiting fragments for which the window has room. It is smaller for heavy ones."""
        for index in range(self.sent, len(self.sizes)):
            if index - self.acknowledged >= min(self.link.window, 8 if self.sizes[index] > LIGHT else self.link.window):
                return
            yield index + 1

    def progress(self, number, now_ms):
        """A new acknowledgement restarts the timeout. If it shows a further gap after a loss, that is repaired."""
        self.acknowledged, self.duplicates = number, 0
        if self.sampled and self.sampled[0] <= number:
            self.round_trip.measure(now_ms - self.sampled[1])
            self.sampled = None
        else:
            self.round_trip.undo_back_off()
        self.due_ms["retransmit"] = now_ms + self.round_trip.timeout_ms
        if number == self.sent:
            del self.due_ms["retransmit"]
        return self.repair() if number < self.loss_until else []

    def duplicate(self):
        """The third duplicate acknowledgement shows a loss, unless an earlier one is being repaired."""
        self.duplicates += self.acknowledged < self.sent
        if self.duplicates != 3 or self.acknowledged < self.loss_until or not self.repair():
            return []
        self.loss_until = self.sent
        return self.repair()

    def expired(self):
        del self.due_ms["retransmit"]
        if self.repair():
            self.round_trip.back_off()
            self.loss_until = self.sent
        return self.repair()

    def sends(self, number, now_ms):
        self.told = self.taken
        self.due_ms.pop("acknowledge", None)
        if number > self.sent:
            self.sent, self.sampled = number, self.sampled or (number, now_ms)
            self.due_ms.setdefault("retransmit", now_ms + self.round_trip.timeout_ms)
        elif number != BARE:
            self.sampled, self.due_ms["retransmit"] = None, now_ms + self.round_trip.timeout_ms
            self.unanswered_until = self.unanswered_until if self.acknowledged else self.sent


class LinkRun:
    """One run. The network loses, duplicates and reorders; a stream does so too, which is safe but may stall it."""

    def __init__(self, seed, *, wide, stream):
        self.chance = chance = Random(seed)
        window, queue_max = chance.choice(((2, 3), (4, 6), (12, 16)))
        options = {"window": window, "queue_max": queue_max, "wide": wide, "stream": stream, "recording": False}
        self.ends = [End(LinkMachine(SITES[p], SITES[1 - p], **options), wide=wide, stream=stream) for p in (0, 1)]
        self.loss, self.delay_ms = chance.choice((0, 0.1, 0.4)), chance.choice((5, 60, 700))
        self.now_ms, self.planned, self.order, self.timer_names = 0, [], count(), set()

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
                assert [end.delivered for end in self.ends] == [end.messages for end in self.ends[::-1]]
                assert [end.acknowledged for end in self.ends] == [len(end.sizes) for end in self.ends]
                return
            self.now_ms, _, step, arguments = heappop(self.planned)
            step(*arguments)
        raise AssertionError("the run does not settle")

    def plan(self, after_ms, step, *arguments):
        heappush(self.planned, (self.now_ms + after_ms, next(self.order), step, arguments))

    # -- Steps ----------------------------------------------------------------------------------

    def burst(self, p):
        end = self.ends[p]
        whole = end.fragment_bytes
        for _ in range(self.chance.choice((1, 1, 3, 12))):
            assert end.link.may_send() != end.is_full
            if not end.is_full:
                size = self.chance.choice((1, 1, 1, LIGHT, whole, whole + 1, 2 * whole))
                end.messages.append(bytes([len(end.messages)]) * size)
                end.sizes += [min(whole, size - done) for done in range(0, size, whole)]
                self.check(p, end.link.send(end.messages[-1], self.now_ms))

    def remind(self, p):
        self.check(p, self.ends[p].link.remind(self.now_ms), self.ends[p].repair())

    def greet(self, p):
        if "acknowledge" not in self.ends[p].due_ms:
            self.check(p, self.ends[p].link.greet(SITES[1 - p]), [BARE])

    def reconnect(self, p):
        end = self.ends[p]
        self.check(p, end.link.reconnected(self.now_ms), [*range(end.acknowledged + 1, end.sent + 1)] or [BARE])

    def fire(self, p, timer):
        end, kind, repeated = self.ends[p], timer.split()[0], []
        if end.timers.get(kind, [""])[0] != timer:
            assert end.link.timer_fired(timer, self.now_ms) == [], "a timer that was replaced is ignored"
            return
        del end.timers[kind]
        if end.due_ms.get(kind, self.now_ms + 1) <= self.now_ms:
            repeated = end.expired() if kind == "retransmit" else [BARE]
        self.check(p, end.link.timer_fired(timer, self.now_ms), repeated)

    def arrive(self, p, data):
        """A fragment is acknowledged at once if it is out of order, if a gap remains, or if enough have come."""
        end, packet, repeated, is_urgent = self.ends[p], decode(data), [], False
        was_full = end.is_full
        if packet.acknowledgement > end.acknowledged:
            repeated = end.progress(packet.acknowledgement, self.now_ms)
        elif (packet.number, packet.acknowledgement) == (BARE, end.acknowledged):
            repeated = end.duplicate()
        if packet.number != BARE:
            is_urgent = packet.number != end.taken + 1
            end.arrived.add(packet.number)
            while end.taken + 1 in end.arrived:
                end.taken += 1
            is_urgent |= max(end.arrived) > end.taken or end.taken - end.told >= end.acknowledges_every
            end.due_ms.setdefault("acknowledge", self.now_ms + 20)
        taken = end.link.datagram_received(data, self.now_ms)
        assert (ResumeSending(to=SITES[1 - p]) in taken) == (was_full and not end.is_full)
        self.check(p, taken, repeated, is_urgent=is_urgent)

    # -- Rules ----------------------------------------------------------------------------------

    def check(self, p, taken, repeated=(), *, is_urgent=False):
        end, peer = self.ends[p], self.ends[1 - p]
        datagrams = [effect.data for effect in taken if isinstance(effect, SendDatagram)]
        packets = [*map(decode, datagrams)]
        due = [*repeated, *end.fresh()] or [BARE] * is_urgent
        assert [packet.number for packet in packets] == due, "all that is due is sent, and nothing else"
        assert not end.link.may_transmit()
        if (is_urgent and due == [BARE]) or any(number > end.sent for number in due):
            assert end.link.spoke_ms == self.now_ms, "new data and acknowledgements make a heartbeat needless"
        for data, packet in zip(datagrams, packets, strict=True):
            assert packet.acknowledgement == end.taken, "each datagram acknowledges all that has arrived in order"
            assert packet.number == BARE or len(packet.fragment.part) == end.sizes[packet.number - 1]
            end.sends(packet.number, self.now_ms)
            for _ in range(0 if self.chance.random() < self.loss else 1 + (self.chance.random() < self.loss / 4)):
                self.plan(self.delay_ms + self.chance.randint(0, self.delay_ms // 4), self.arrive, 1 - p, data)
        for effect in taken:
            if isinstance(effect, DeliverPayload):
                end.delivered.append(effect.payload)
                assert effect.payload == peer.messages[len(end.delivered) - 1], "messages arrive once, in order"
            elif isinstance(effect, SetTimer):
                self.set_timer(p, effect)
        for kind, due_ms in end.due_ms.items():
            assert kind in end.timers, "a timer is set for each deadline"
            assert end.timers[kind][1] <= max(due_ms, self.now_ms + 1), "and it is not late"

    def set_timer(self, p, effect):
        end, kind = self.ends[p], effect.timer.split()[0]
        assert kind in end.due_ms, "a timer is set only for a deadline"
        assert effect.min_ms == effect.max_ms == max(end.due_ms[kind] - self.now_ms, 1)
        assert kind not in end.timers or end.timers[kind][1] > end.due_ms[kind], "and only if no other meets it"
        assert effect.timer not in self.timer_names, "each timer has its own name"
        self.timer_names.add(effect.timer)
        end.timers[kind] = effect.timer, end.due_ms[kind]
        self.plan(effect.min_ms, self.fire, p, effect.timer)
