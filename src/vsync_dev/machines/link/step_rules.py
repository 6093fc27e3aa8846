"""The rules for one end of a link: what it sends, and when.

The specification lets an end retransmit and acknowledge at any time. These are the rules by which it chooses: they
decide how soon a loss is repaired, and how many datagrams that costs. They follow from the end's inputs alone.

Spec: Link.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from vsync.effects import DeliverPayload, LinkEffect, ResumeSending, SendDatagram, SetTimer
from vsync.protocols.link import LinkMachine
from vsync.wire.link_format import FRAGMENT_BYTES_MAX, WIDE_BYTES_MAX, Fragment, LinkPacket, decode
from vsync_dev.machines.expecting import expect, require

BARE = 0  # the number of a datagram without a fragment
LIGHT = WIDE_BYTES_MAX // 4  # a larger fragment is heavy
HEAVY_WINDOW = 8
FRAGMENTS_MAX = 256  # of one message
ACKNOWLEDGE_MS = 20
TIMEOUT_MS_FIRST, TIMEOUT_MS_MIN, TIMEOUT_MS_MAX = 1000, 100, 8000


class SmoothedDelay:
    """The mean of some delays and their mean deviation, in the integer arithmetic of Jacobson 1988, appendix A."""

    def __init__(self, first_ms: int) -> None:
        self.eighths, self.quarters = 8 * first_ms, 2 * first_ms

    def add(self, delay_ms: int) -> None:
        mean_ms = self.eighths >> 3
        self.quarters += abs(delay_ms - mean_ms) - (self.quarters >> 2)
        self.eighths += delay_ms - mean_ms

    @property
    def bound_ms(self) -> int:
        """The mean plus four deviations."""
        return (self.eighths >> 3) + self.quarters


class EndRules:
    """What the inputs of one end have shown. Each ``after_`` method checks the effects that the end has returned."""

    def __init__(
        self, link: LinkMachine, *, window: int, queue_max: int, wide: bool, stream: bool, situations: set[str]
    ) -> None:
        self.link, self.name = link, f"{link.who} (link to {link.peer})"
        self.window, self.queue_max, self.stream = window, queue_max, stream
        self.situations = situations
        self.fragment_bytes = WIDE_BYTES_MAX if wide else FRAGMENT_BYTES_MAX
        self.acknowledges_every = min(4, window // 2) if wide else 2

        self.fragments: list[tuple[bytes, bool]] = []  # all that it has accepted, and whether each ends a message
        self.sent = self.acknowledged = 0
        self.arrived: dict[int, Fragment] = {}  # those that wait behind a gap
        self.parts: list[bytes] = []  # of the message that is arriving
        self.taken = self.told = 0

        self.due_ms: dict[str, int] = {}  # when it has to "retransmit", and to "acknowledge"
        self.timers: dict[str, tuple[str, int]] = {}  # by the same kinds: the running timer, and its deadline
        self.timer_names: set[str] = set()
        self.round_trips: SmoothedDelay | None = None
        self.doubled = 0  # how often the timeout is doubled
        self.sampled: tuple[int, int] | None = None  # the fragment whose round trip is measured, and when it was sent
        self.duplicates = 0
        self.loss_until = self.unanswered_until = 0  # the last fragment sent when it noticed a loss, or had no answer
        self.spoke_ms = 0  # when it last sent anything

    # -- Inputs ---------------------------------------------------------------------------------

    def after_send(self, payload: bytes, now_ms: int, effects: list[LinkEffect]) -> None:
        size = self.fragment_bytes
        starts = range(0, max(len(payload), 1), size)
        self.fragments += [(payload[start : start + size], start == starts[-1]) for start in starts]
        self.check(effects, now_ms)

    def after_remind(self, now_ms: int, effects: list[LinkEffect]) -> None:
        self.check(effects, now_ms, self.repair())

    def after_greet(self, now_ms: int, effects: list[LinkEffect]) -> None:
        if "acknowledge" in self.due_ms:
            self.situations.add("a heartbeat acknowledges new data")
        self.check(effects, now_ms, [BARE])

    def after_reconnection(self, now_ms: int, effects: list[LinkEffect]) -> None:
        in_flight = [*range(self.acknowledged + 1, self.sent + 1)]
        self.situations.add("a reconnection with fragments in flight" if in_flight else "an idle reconnection")
        self.check(effects, now_ms, in_flight or [BARE])

    def after_timer(self, timer: str, now_ms: int, effects: list[LinkEffect]) -> None:
        kind = timer.split()[0]
        if kind not in self.timers or self.timers[kind][0] != timer:
            expect(self.name, "the effects of a stale timer", effects, [])
            return
        del self.timers[kind]
        repeated = []
        if self.due_ms.get(kind, now_ms + 1) <= now_ms:
            repeated = self.expired() if kind == "retransmit" else [BARE]
        self.check(effects, now_ms, repeated)

    def after_packet(self, packet: LinkPacket, now_ms: int, effects: list[LinkEffect]) -> None:
        """A fragment is acknowledged at once if it is out of order, if a gap remains, or if enough have come."""
        was_full, is_urgent = self.is_full, False
        repeated, messages = [], []
        if packet.acknowledgement > self.acknowledged:
            repeated = self.progress(packet.acknowledgement, now_ms)
        elif (packet.number, packet.acknowledgement) == (BARE, self.acknowledged):
            repeated = self.duplicate()
        if packet.fragment is not None:
            is_urgent = packet.number != self.taken + 1
            if packet.number > self.taken:
                self.arrived.setdefault(packet.number, packet.fragment)
            messages = [*self.assemble()]
            is_urgent |= bool(self.arrived) or self.taken - self.told >= self.acknowledges_every
            self.due_ms.setdefault("acknowledge", now_ms + ACKNOWLEDGE_MS)
        notices: list[LinkEffect] = [DeliverPayload(source=packet.source, payload=each) for each in messages]
        if was_full and not self.is_full:
            self.situations.add("a full link gets room")
            notices.append(ResumeSending(to=packet.source))
        self.check(effects, now_ms, repeated, notices, is_urgent=is_urgent)

    # -- Rules ----------------------------------------------------------------------------------

    @property
    def is_full(self) -> bool:
        return len(self.fragments) - self.acknowledged >= self.queue_max

    @property
    def timeout_ms(self) -> int:
        estimate_ms = max(self.round_trips.bound_ms, TIMEOUT_MS_MIN) if self.round_trips else TIMEOUT_MS_FIRST
        return min(estimate_ms << self.doubled, TIMEOUT_MS_MAX)

    def is_invalid(self, packet: LinkPacket) -> bool:
        """Whether a packet acknowledges too much, is beyond the window, or makes a message that cannot be sent."""
        if packet.acknowledgement > self.sent or packet.number > self.taken + self.window:
            return True
        length, number = len(self.parts), self.taken + 1
        while fragment := self.arrived.get(number, packet.fragment if number == packet.number else None):
            if length >= FRAGMENTS_MAX or (length and not fragment.part):
                return True
            length, number = 0 if fragment.last else length + 1, number + 1
        return False

    def assemble(self) -> Iterator[bytes]:
        """Take the fragments that are in order, and yield the messages that they complete."""
        while fragment := self.arrived.pop(self.taken + 1, None):
            self.taken += 1
            self.parts.append(bytes(fragment.part))
            if fragment.last:
                yield b"".join(self.parts)
                self.parts = []

    def repair(self) -> list[int]:
        """The oldest fragment in flight. A stream loses only what was sent before the peer had started."""
        may_be_lost = not self.stream or self.acknowledged < max(1, self.unanswered_until)
        return [self.acknowledged + 1] if may_be_lost and self.acknowledged < self.sent else []

    def fresh(self) -> Iterator[int]:
        """The waiting fragments for which the window has room. It is smaller for heavy ones."""
        for index in range(self.sent, min(len(self.fragments), self.acknowledged + self.window)):
            if len(self.fragments[index][0]) > LIGHT and index - self.acknowledged >= HEAVY_WINDOW:
                self.situations.add("a heavy fragment waits")
                return
            yield index + 1

    def progress(self, number: int, now_ms: int) -> list[int]:
        """A new acknowledgement restarts the timeout. If it shows a further gap after a loss, that is repaired."""
        self.acknowledged, self.duplicates = number, 0
        if self.sampled and self.sampled[0] <= number:
            if self.round_trips:
                self.round_trips.add(now_ms - self.sampled[1])
            else:
                self.round_trips = SmoothedDelay(now_ms - self.sampled[1])
            self.sampled, self.doubled = None, 0
        else:
            self.doubled = max(self.doubled - 1, 0)
        self.due_ms["retransmit"] = now_ms + self.timeout_ms
        if number == self.sent:
            del self.due_ms["retransmit"]
        if number >= self.loss_until or not self.repair():
            return []
        self.situations.add("a second gap after a loss")
        return self.repair()

    def duplicate(self) -> list[int]:
        """The third duplicate acknowledgement shows a loss, unless an earlier one is being repaired."""
        self.duplicates += self.acknowledged < self.sent
        if self.duplicates != 3 or self.acknowledged < self.loss_until or not self.repair():
            return []
        self.situations.add("a fast retransmission")
        self.loss_until = self.sent
        return self.repair()

    def expired(self) -> list[int]:
        """An expired timeout doubles the next one, up to the longest."""
        del self.due_ms["retransmit"]
        if not self.repair():
            self.situations.add("a timeout on a lasting connection")
            return []
        if self.timeout_ms < TIMEOUT_MS_MAX:
            self.doubled += 1
        else:
            self.situations.add("the longest timeout")
        self.loss_until = self.sent
        return self.repair()

    # -- Checks ---------------------------------------------------------------------------------

    def check(
        self,
        effects: list[LinkEffect],
        now_ms: int,
        repeated: Sequence[int] = (),
        notices: Sequence[LinkEffect] = (),
        *,
        is_urgent: bool = False,
    ) -> None:
        """Check that the end sends all that is due and nothing else, and that its timers meet its deadlines."""
        name, link = self.name, self.link
        datagrams = [effect for effect in effects if type(effect) is SendDatagram]
        packets = [decode(each.data) for each in datagrams]
        due = [*repeated, *self.fresh()] or [BARE] * is_urgent
        expect(name, "the fragments sent (0 is an acknowledgement)", [packet.number for packet in packets], due)
        others = [effect for effect in effects if type(effect) not in (SendDatagram, SetTimer)]
        expect(name, "the effects for the site", others, [*notices])
        if due and (due[-1] > self.sent or (is_urgent and due == [BARE])):
            expect(name, "the time of the last sign of life", link.spoke_ms, now_ms)
        for datagram, packet in zip(datagrams, packets, strict=True):
            ends = packet.source, packet.to, datagram.to
            expect(name, "the ends of a datagram", ends, (link.who, link.peer, link.peer))
            self.check_packet(packet, now_ms)
        require(name, "only a datagram counts as a sign of life", link.spoke_ms <= self.spoke_ms)
        require(name, "no fragment is left that may be sent", not link.may_transmit())
        expect(name, "whether the link accepts a message", link.may_send(), not self.is_full)
        expect(name, "the fragments kept behind a gap", link.early.keys(), self.arrived.keys())
        expect(name, "the length of the queue", len(link.queue), len(self.fragments) - self.acknowledged)
        for effect in effects:
            if type(effect) is SetTimer:
                self.check_timer(effect, now_ms)
        for kind, due_ms in self.due_ms.items():
            require(name, "a timer meets each deadline", kind in self.timers and self.timers[kind][1] <= due_ms)

    def check_packet(self, packet: LinkPacket, now_ms: int) -> None:
        """Check what a packet carries, and note its consequences for the timeouts."""
        expect(self.name, "the acknowledgement", packet.acknowledgement, self.taken)
        self.told, self.spoke_ms = self.taken, now_ms
        self.due_ms.pop("acknowledge", None)
        if packet.fragment is None:
            return
        fragment = bytes(packet.fragment.part), packet.fragment.last
        expect(self.name, "the content of a fragment", fragment, self.fragments[packet.number - 1])
        if packet.number > self.sent:
            self.sent, self.sampled = packet.number, self.sampled or (packet.number, now_ms)
            self.due_ms.setdefault("retransmit", now_ms + self.timeout_ms)
        else:
            self.sampled, self.due_ms["retransmit"] = None, now_ms + self.timeout_ms
            self.unanswered_until = self.unanswered_until if self.acknowledged else self.sent

    def check_timer(self, effect: SetTimer, now_ms: int) -> None:
        name, kind = self.name, effect.timer.split()[0]
        require(name, "a timer is set only for a deadline", kind in self.due_ms)
        due_ms = self.due_ms[kind]
        expect(name, f"the delay to {kind}", (effect.min_ms, effect.max_ms), (max(due_ms - now_ms, 1),) * 2)
        is_needed = kind not in self.timers or self.timers[kind][1] > due_ms
        require(name, "a timer is set only if no other meets the deadline", is_needed)
        require(name, "each timer has its own name", effect.timer not in self.timer_names)
        self.timer_names.add(effect.timer)
        self.timers[kind] = effect.timer, due_ms
