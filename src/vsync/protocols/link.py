"""Links: reliable FIFO channels between sites, over datagrams.

A network of datagrams loses, repeats, reorders, delays, truncates and corrupts. A link cuts a message into numbered
fragments, keeps each fragment until it is acknowledged, and sends it again when its time-out expires. The receiver
delivers every message once and in order. Both ends count from 1, without a handshake. This is safe because a restarted
site has a new incarnation number, and every datagram names the incarnations of both its ends: a datagram from or for
another incarnation is dropped.

``LinkMachine`` is one end of one link; ``Links`` is all the links of a site. When a site hears from a newer incarnation
of a peer, it ignores the older ones from then on. When it is told to forget an incarnation, it ignores that one, too.

Flow control: at most ``window`` fragments are in flight, so the receiver buffers at most that many out of order. While
``queue_max`` fragments are unacknowledged, the link is full and accepts no message. Both ends must use the same window.
The window does not adapt: the only congestion control is that time-outs back off.
A wide link has larger fragments; a heavy one waits while ``HEAVY_WINDOW`` fragments are in flight.

Time-outs: the time-out follows the round-trip time by Jacobson's estimator (mean plus four deviations). By Karn's rule,
no round trip is measured while a fragment was sent again. Each time-out doubles the next one. Unlike Karn and
Partridge, section 4, which keeps the doubled time-out until a round trip is measured, each acknowledgement of new
fragments halves it again: where every fifth datagram is lost, it can take long until one can be measured. After three
equal acknowledgements in a row, the oldest fragment is sent again without waiting for the time-out.

Spec: Link (over Network with the guarantee "lossy"; it refines Channels with "fifo").
Paper: Birman and Joseph 1987, sections 2.1 and 4; Jacobson, Congestion Avoidance and Control, 1988; Karn and Partridge,
Improving Round-Trip Time Estimates, 1987.
"""

from __future__ import annotations

from collections import deque
from typing import Any

from attrs import define

from vsync.actions import action, as_json
from vsync.effects import DeliverPayload, EndLink, LinkEffect, ResumeSending, SendDatagram, SetTimer
from vsync.errors import LocalProtocolError, RemoteProtocolError
from vsync.types import Address, Kind
from vsync.wire.link_format import (
    FRAGMENT_BYTES_MAX,
    NUMBER_MAX,
    WIDE_BYTES_MAX,
    Fragment,
    LinkPacket,
    datagram,
    decode,
    shown,
)

WINDOW = 32
QUEUE_MAX = 64
FRAGMENTS_MAX = 256
MESSAGE_BYTES_MAX = FRAGMENTS_MAX * FRAGMENT_BYTES_MAX

TIMEOUT_MS_FIRST = 1000
TIMEOUT_MS_MIN = 100
TIMEOUT_MS_MAX = 8000
ACKNOWLEDGE_MS = 20
ACKNOWLEDGE_EVERY = 2
WIDE_ACKNOWLEDGE_EVERY = 4  # streams lose no acknowledgements
REPEATS_MAX = 3

#: A fragment of more bytes is heavy. It waits while so many are in flight: else a slow network would be full for long.
LIGHT_BYTES_MAX = WIDE_BYTES_MAX // 4
HEAVY_WINDOW = 8

RETRANSMIT = "retransmit"
ACKNOWLEDGE = "acknowledge"
_NEVER = ("", 1 << 63)  # in place of a timer that is not set


def fragments(payload: bytes, size: int = FRAGMENT_BYTES_MAX) -> tuple[Fragment, ...]:
    """Cut a message into fragments: all are full but the last.  Spec: Link!Fragments."""
    if len(payload) <= size:
        return (Fragment(part=payload, last=True),)
    whole = payload if size <= FRAGMENT_BYTES_MAX else memoryview(payload)
    return tuple([Fragment(part=whole[i : i + size], last=i + size >= len(whole)) for i in range(0, len(whole), size)])


def check_size(payload: bytes) -> None:
    """Raise ``LocalProtocolError`` for a message that is too long."""
    if len(payload) > MESSAGE_BYTES_MAX:
        raise LocalProtocolError(f"a message has at most {MESSAGE_BYTES_MAX} bytes; this one has {len(payload)}")


def within(number: int, taken: int, window: int) -> bool:
    """Whether a fragment with this number is new and inside the window.  Spec: Link!Places."""
    return taken < number <= taken + window


def meant(who: Address, packet: LinkPacket) -> bool:
    """Whether the packet is for this incarnation.  Spec: Link!Meant."""
    return packet.to == who


def fresh(oldest: int, packet: LinkPacket) -> bool:
    """Whether the sender's incarnation is neither outdated nor forgotten.  Spec: Link!Fresh."""
    return packet.source.incarnation >= oldest


@define
class RoundTrip:
    """The retransmission time-out, estimated from measured round trips.

    All numbers are integers, as in the appendix of Jacobson 1988. ``mean_8`` is eight times the mean and
    ``deviation_4`` four times the mean deviation, in milliseconds. ``doubled`` counts how many times the time-out has
    been doubled after losses.
    """

    mean_8: int = 0
    deviation_4: int = 0
    estimate_ms: int = TIMEOUT_MS_FIRST
    doubled: int = 0

    @property
    def timeout_ms(self) -> int:
        """How long to wait for an acknowledgement before sending again."""
        return min(self.estimate_ms << self.doubled, TIMEOUT_MS_MAX)

    def measure(self, round_trip_ms: int) -> None:
        """Learn from a fragment that was sent once and acknowledged after this time."""
        if self.mean_8 == 0 and self.deviation_4 == 0:
            self.mean_8, self.deviation_4 = 8 * round_trip_ms, 2 * round_trip_ms
        else:
            error = round_trip_ms - self.mean_8 // 8
            self.mean_8 += error
            self.deviation_4 += abs(error) - self.deviation_4 // 4
        self.estimate_ms = max(self.mean_8 // 8 + self.deviation_4, TIMEOUT_MS_MIN)
        self.doubled = 0

    def back_off(self) -> None:
        """Double the time-out: it was too short, or a datagram was lost."""
        if self.timeout_ms < TIMEOUT_MS_MAX:
            self.doubled += 1

    def come_back(self) -> None:
        """Undo one doubling: an acknowledgement has arrived."""
        self.doubled = max(self.doubled - 1, 0)


class LinkMachine:
    """One end of the link between two incarnations of sites.

    Inputs: ``send``, ``datagram_received``, ``packet_received``, ``timer_fired``, ``remind``. Each takes the time in
    milliseconds, which must never go back, and returns its effects, to be carried out in that order.
    Arguments: ``who`` is this end and ``peer`` the other; ``window`` and ``queue_max`` are counted in fragments;
    a ``wide`` link sends larger ones, and acknowledges less often.
    """

    def __init__(
        self,
        who: Address,
        peer: Address,
        *,
        window: int = WINDOW,
        queue_max: int = QUEUE_MAX,
        recording: bool = True,
        wide: bool = False,
    ) -> None:
        assert who.kind is Kind.SITE
        assert peer.kind is Kind.SITE
        assert who.site != peer.site
        self.who = who
        self.peer = peer
        self.window = window
        self.queue_max = queue_max
        self.recording = recording
        self.fragment_bytes = WIDE_BYTES_MAX if wide else FRAGMENT_BYTES_MAX
        self.acknowledge_every = min(WIDE_ACKNOWLEDGE_EVERY, window // 2) if wide else ACKNOWLEDGE_EVERY
        # The sender.
        self.queue: deque[Fragment] = deque()  # the unacknowledged fragments
        self.acknowledged = 0
        self.sent = 0
        # The receiver.
        self.taken = 0
        self.early: dict[int, Fragment] = {}
        self.partial: list[bytes | memoryview] = []
        self.owing = False
        # Time-outs; the specification leaves them open.
        self.now_ms = 0
        self.spoke_ms = 0  # when it last sent a new fragment, or acknowledged one
        self.round_trip = RoundTrip()
        self.timed: tuple[int, int] | None = None  # a fragment that was sent once: its number, and when
        self.deadlines: dict[str, int] = {}  # when each wanted timer is due
        self.timers: dict[str, tuple[str, int]] = {}  # the name of each timer that is set, and when it fires
        self.timers_set = 0
        self.told = 0  # the number last acknowledged to the peer
        self.repeats = 0  # equal acknowledgements in a row
        self.recover = 0  # the last fragment sent when a loss was noticed; up to it, others may be lost too

    # -- Inputs ---------------------------------------------------------------------------------

    def send(self, payload: bytes, now_ms: int) -> list[LinkEffect]:
        """Send a message of up to ``MESSAGE_BYTES_MAX`` bytes; it is delivered once, and in order.

        Errors: ``LocalProtocolError`` if the link is full (see ``may_send``) or the message is too long.
        """
        check_size(payload)
        if not self.may_send():
            raise LocalProtocolError(f"the link to {self.peer} is full; wait for ResumeSending")
        self._tell_time(now_ms)
        return self.accept(self.peer, fragments(payload, self.fragment_bytes)) + self._settle()

    def datagram_received(self, data: bytes, now_ms: int) -> list[LinkEffect]:
        """Take a datagram from the network; drop it if it is damaged or belongs to another link.

        Errors: ``RemoteProtocolError`` for a datagram that no correct peer sends.
        """
        try:
            packet = decode(data)
        except RemoteProtocolError:
            return []
        if packet.source != self.peer or not meant(self.who, packet):
            return []
        return self.packet_received(packet, now_ms)

    def packet_received(self, packet: LinkPacket, now_ms: int) -> list[LinkEffect]:
        """Take a packet of this link.

        Errors: ``RemoteProtocolError`` for a packet that no correct peer sends.
        """
        self.check(packet)
        self._tell_time(now_ms)
        if packet.fragment is None and not self.queue and not self.owing:
            return self.receive(self.peer, packet)  # a heartbeat on an idle link: nothing follows
        was_full, acknowledged, taken = len(self.queue) >= self.queue_max, self.acknowledged, self.taken
        effects = self.receive(self.peer, packet)
        while self.taken + 1 in self.early:
            effects += self.assemble(self.peer)
        if was_full and self.may_send():
            effects.append(ResumeSending(to=self.peer))
        if self.acknowledged > acknowledged:
            effects += self._advanced()
        elif packet.fragment is None and packet.acknowledgement == acknowledged:
            effects += self._repeated()
        out_of_order = packet.fragment is not None and (packet.number != taken + 1 or bool(self.early))
        return effects + self._settle(at_once=out_of_order)

    def timer_fired(self, timer: str, now_ms: int) -> list[LinkEffect]:
        """React to a timer that has fired; a stale one is ignored."""
        kind = timer.partition(" ")[0]
        if kind not in self.timers or self.timers[kind][0] != timer:
            return []
        self._tell_time(now_ms)
        del self.timers[kind]
        effects: list[LinkEffect] = []
        if self.deadlines.get(kind, now_ms + 1) <= now_ms:
            if kind == RETRANSMIT:
                self.round_trip.back_off()
                self.recover = self.sent
                effects += self.retransmit(self.peer, self.acknowledged + 1)
            else:
                effects += self.acknowledge(self.peer)
        return effects + self._settle()

    def remind(self, now_ms: int) -> list[LinkEffect]:
        """Send the oldest unacknowledged fragment again, if there is one, without waiting for the time-out."""
        if self.acknowledged == self.sent:
            return []
        self._tell_time(now_ms)
        return self.retransmit(self.peer, self.acknowledged + 1) + self._settle()

    # -- Decisions ------------------------------------------------------------------------------

    def may_send(self) -> bool:
        """Whether the link accepts a message now; if not, wait for ``ResumeSending``.  Spec: Link!MaySend."""
        return len(self.queue) < self.queue_max

    def may_transmit(self) -> bool:
        """Whether a fragment is waiting and the window has room for it.  Spec: Link!MayTransmit."""
        under_way = self.sent - self.acknowledged
        if under_way >= len(self.queue) or under_way >= self.window:
            return False
        return under_way < HEAVY_WINDOW or len(self.queue[under_way].part) <= LIGHT_BYTES_MAX

    def check(self, packet: LinkPacket) -> None:
        """Raise ``RemoteProtocolError`` for a packet that no correct peer sends."""
        if packet.acknowledgement > self.sent:
            raise RemoteProtocolError(
                f"{self.peer} acknowledges up to {packet.acknowledgement}; only {self.sent} were sent"
            )
        if packet.number > self.taken + self.window:
            raise RemoteProtocolError(
                f"{self.peer} sends fragment {packet.number}; the window ends at {self.taken + self.window}"
            )
        if not self.partial and not self.early:
            return  # a single fragment makes no message too long
        length = len(self.partial)
        arriving = {packet.number: packet.fragment} if packet.fragment else {}
        for number in range(self.taken + 1, self.taken + self.window + 1):
            fragment = self.early.get(number, arriving.get(number))
            if fragment is None:
                return
            if length == FRAGMENTS_MAX or (length > 0 and not fragment.part):
                raise RemoteProtocolError(
                    f"{self.peer} sends a message of more than {MESSAGE_BYTES_MAX} bytes, or cut in the wrong place"
                )
            length = 0 if fragment.last else length + 1

    # -- Actions --------------------------------------------------------------------------------

    @action("Link!Accept")
    def accept(self, q: Address, m: tuple[Fragment, ...]) -> list[LinkEffect]:
        """Take a message into the queue."""
        assert self.sent + len(self.queue) + len(m) < NUMBER_MAX
        self.queue.extend(m)
        return []

    @action("Link!Transmit")
    def transmit(self, q: Address) -> list[LinkEffect]:
        """Send the next fragment, with an acknowledgement."""
        self.sent += 1
        if self.timed is None:
            self.timed = self.sent, self.now_ms
        self.spoke_ms = self.now_ms
        if RETRANSMIT not in self.deadlines:
            self.deadlines[RETRANSMIT] = self.now_ms + self.round_trip.timeout_ms
        return [self._datagram(self.sent)]

    @action("Link!Retransmit")
    def retransmit(self, q: Address, n: int) -> list[LinkEffect]:
        """Send a fragment again, with an acknowledgement."""
        assert self.acknowledged < n <= self.sent
        self.timed = None
        self.deadlines[RETRANSMIT] = self.now_ms + self.round_trip.timeout_ms
        return [self._datagram(n)]

    @action("Link!Acknowledge")
    def acknowledge(self, q: Address) -> list[LinkEffect]:
        """Tell the peer which fragments have arrived."""
        assert self.owing
        self.spoke_ms = self.now_ms
        return [self._datagram(0)]

    @action("Link!Greet")
    def greet(self, q: Address) -> list[LinkEffect]:
        """Show the peer that this end works: acknowledge as before, although nothing has come."""
        assert not self.owing
        return [self._datagram(0)]

    @action("Link!Receive")
    def receive(self, q: Address, packet: LinkPacket) -> list[LinkEffect]:
        """Process the acknowledgement in a packet, and keep its fragment if that is new."""
        while self.acknowledged < packet.acknowledgement:
            self.queue.popleft()
            self.acknowledged += 1
        if packet.fragment is not None:
            if within(packet.number, self.taken, self.window):
                self.early.setdefault(packet.number, packet.fragment)
            self.owing = True
        assert len(self.early) <= self.window
        return []

    @action("Link!Assemble")
    def assemble(self, q: Address) -> list[LinkEffect]:
        """Take the next fragment in order; if it is the last of its message, deliver the message."""
        fragment = self.early.pop(self.taken + 1)
        self.taken += 1
        if fragment.last and not self.partial:
            return [DeliverPayload(source=self.peer, payload=bytes(fragment.part))]
        self.partial.append(fragment.part)
        if not fragment.last:
            return []
        payload, self.partial = b"".join(self.partial), []
        return [DeliverPayload(source=self.peer, payload=payload)]

    # -- Helpers --------------------------------------------------------------------------------

    def _tell_time(self, now_ms: int) -> None:
        if now_ms < self.now_ms:
            raise LocalProtocolError(f"time does not go back: it was {self.now_ms} ms, and {now_ms} came")
        self.now_ms = now_ms

    def _datagram(self, number: int) -> SendDatagram:
        """A datagram with this fragment (0: none) and an acknowledgement."""
        self.owing = False
        self.told = self.taken
        self.deadlines.pop(ACKNOWLEDGE, None)
        fragment = self.queue[number - self.acknowledged - 1] if number else None
        return SendDatagram(to=self.peer, data=datagram(self.who, self.peer, number, fragment, self.taken))

    def _advanced(self) -> list[LinkEffect]:
        """React to an acknowledgement of new fragments; after a loss, send the next missing one at once."""
        if self.timed is not None and self.timed[0] <= self.acknowledged:
            self.round_trip.measure(self.now_ms - self.timed[1])
            self.timed = None
        else:
            self.round_trip.come_back()
        self.repeats = 0
        self.deadlines.pop(RETRANSMIT, None)
        if self.acknowledged == self.sent:
            return []
        self.deadlines[RETRANSMIT] = self.now_ms + self.round_trip.timeout_ms
        if self.acknowledged < self.recover:
            return self.retransmit(self.peer, self.acknowledged + 1)
        return []

    def _repeated(self) -> list[LinkEffect]:
        """React to a repeated acknowledgement: the next fragment may be lost while later ones arrived."""
        if self.acknowledged == self.sent:
            self.repeats = 0
            return []
        self.repeats += 1
        if self.repeats == REPEATS_MAX and self.recover <= self.acknowledged:
            self.recover = self.sent
            return self.retransmit(self.peer, self.acknowledged + 1)
        return []

    def _settle(self, *, at_once: bool = False) -> list[LinkEffect]:
        """Send what may be sent, acknowledge what must be, and set the timers."""
        effects: list[LinkEffect] = []
        while self.sent - self.acknowledged < len(self.queue) and self.may_transmit():
            effects += self.transmit(self.peer)
        deadlines, timers = self.deadlines, self.timers
        if self.owing:
            if at_once or self.taken - self.told >= self.acknowledge_every:
                effects += self.acknowledge(self.peer)
            elif ACKNOWLEDGE not in deadlines:
                deadlines[ACKNOWLEDGE] = self.now_ms + ACKNOWLEDGE_MS
        if RETRANSMIT in deadlines and timers.get(RETRANSMIT, _NEVER)[1] > deadlines[RETRANSMIT]:
            effects += self._set_timer(RETRANSMIT)
        if ACKNOWLEDGE in deadlines and timers.get(ACKNOWLEDGE, _NEVER)[1] > deadlines[ACKNOWLEDGE]:
            effects += self._set_timer(ACKNOWLEDGE)
        return effects

    def _set_timer(self, kind: str) -> list[LinkEffect]:
        """Set a timer: none is set that fires early enough."""
        due_ms = self.deadlines[kind]
        self.timers_set += 1
        name = f"{kind} {self.peer!s} {self.timers_set}"
        self.timers[kind] = name, due_ms
        delay_ms = max(due_ms - self.now_ms, 1)
        return [SetTimer(timer=name, min_ms=delay_ms, max_ms=delay_ms)]

    def snapshot(self) -> dict[str, Any]:
        """The variables of this end under their TLA+ names."""
        early = [[number, as_json(fragment)] for number, fragment in sorted(self.early.items())]
        return {
            "sender": {"queue": as_json(list(self.queue)), "acknowledged": self.acknowledged, "sent": self.sent},
            "receiver": {
                "taken": self.taken,
                "early": early,
                "partial": [shown(part) for part in self.partial],
                "owing": self.owing,
            },
        }


class Links:
    """All links of one incarnation of a site, one for each peer.

    Inputs: ``send``, ``datagram_received``, ``timer_fired``, ``remind``, ``greet``, ``forget``.
    Arguments: ``who`` is this site, with an incarnation number that was never used before; the others are those of
    ``LinkMachine``.
    """

    def __init__(
        self,
        who: Address,
        *,
        window: int = WINDOW,
        queue_max: int = QUEUE_MAX,
        recording: bool = True,
        wide: bool = False,
    ) -> None:
        self.who = who
        self.window = window
        self.queue_max = queue_max
        self.recording = recording
        self.wide = wide
        self.linked: dict[Address, LinkMachine] = {}
        self.oldest: dict[int, int] = {}  # for each site, the oldest incarnation that is not ignored
        self.damaged = 0  # how many datagrams were dropped because they could not be decoded
        self.heard: Address | None = None  # the sender of the last datagram, unless that was dropped
        self.overheard: Address | None = None  # the same, also if it was meant for an earlier incarnation

    # -- Inputs ---------------------------------------------------------------------------------

    def send(self, to: Address, payload: bytes, now_ms: int) -> list[LinkEffect]:
        """Send a message to an incarnation of another site. If that incarnation is over, the message is lost.

        Errors: those of ``LinkMachine.send``; ``LocalProtocolError`` if ``to`` is at this site.
        """
        if link := self.linked.get(to):
            return link.send(payload, now_ms)
        check_size(payload)
        if to.site == self.who.site or to.kind is not Kind.SITE:
            raise LocalProtocolError(f"a link goes to another site; {to} is none for {self.who}")
        if to.incarnation < self._oldest(to):
            return []
        return self.meet(to) + self.linked[to].send(payload, now_ms)

    def latest(self, peer: Address) -> Address:
        """This incarnation of a site; if it is over, the one that has followed it."""
        oldest = self._oldest(peer)
        return peer if peer.incarnation >= oldest else Address.of_site(peer.site, oldest)

    def may_send(self, to: Address) -> bool:
        """Whether the link to this peer accepts a message now."""
        return to not in self.linked or self.linked[to].may_send()

    def datagram_received(self, data: bytes, now_ms: int) -> list[LinkEffect]:
        """Take a datagram from the network; drop it if it is damaged or from an old incarnation.

        Errors: ``RemoteProtocolError`` for a datagram that no correct site sends.
        """
        self.heard = self.overheard = None
        try:
            packet = decode(data)
        except RemoteProtocolError:
            self.damaged += 1
            return []
        q = packet.source
        if (link := self.linked.get(q)) and meant(self.who, packet):  # who is linked is fresh
            self.heard = self.overheard = q
            return link.packet_received(packet, now_ms)
        is_fresh = fresh(self._oldest(q), packet)
        if is_fresh and packet.to.site == self.who.site:
            self.overheard = q
        if not is_fresh or not meant(self.who, packet):
            return self.discard(q.site, packet)
        self.heard = q
        self._new(q).check(packet)
        return self.meet(q) + self.linked[q].packet_received(packet, now_ms)

    def timer_fired(self, timer: str, now_ms: int) -> list[LinkEffect]:
        """React to the timer of a link; a stale one is ignored."""
        match timer.split(" "):
            case [_, peer, _]:
                machine = self.linked.get(Address.parse(peer))
                return machine.timer_fired(timer, now_ms) if machine is not None else []
        return []

    def remind(self, to: Address, now_ms: int) -> list[LinkEffect]:
        """Send the oldest fragment that this peer has not acknowledged again, if there is one."""
        return self.linked[to].remind(now_ms) if to in self.linked else []

    def greet(self, to: Address) -> list[LinkEffect]:
        """Show a peer that this site works, by an acknowledgement that nobody answers; nothing if the peer is over."""
        if link := self.linked.get(to):
            return link.acknowledge(to) if link.owing else link.greet(to)
        return [] if to.incarnation < self._oldest(to) else self.meet(to) + self.linked[to].greet(to)

    def forget(self, peer: Address) -> list[LinkEffect]:
        """Drop the link to a peer that has failed, or is taken to have failed, and ignore that incarnation for good."""
        return self.forget_end(peer) if peer.incarnation >= self._oldest(peer) else []

    # -- Actions --------------------------------------------------------------------------------

    @action("Link!Meet")
    def meet(self, q: Address) -> list[LinkEffect]:
        """Begin the link with a new incarnation of a site; the links with older ones end."""
        older = self._drop(q.site)
        self.oldest[q.site] = q.incarnation
        self.linked[q] = self._new(q)
        return [EndLink(peer=r) for r in older]

    @action("Link!Forget")
    def forget_end(self, q: Address) -> list[LinkEffect]:
        """End the link, and remember only which incarnations to ignore."""
        assert q.site != self.who.site
        self._drop(q.site)
        self.oldest[q.site] = q.incarnation + 1
        return []

    @action("Link!Discard")
    def discard(self, s: int, packet: LinkPacket) -> list[LinkEffect]:
        """Drop a packet that is for another incarnation, or from one that is ignored."""
        return []

    # -- Helpers --------------------------------------------------------------------------------

    def _oldest(self, q: Address) -> int:
        return self.oldest.get(q.site, 1)

    def _new(self, q: Address) -> LinkMachine:
        return LinkMachine(
            self.who, q, window=self.window, queue_max=self.queue_max, recording=self.recording, wide=self.wide
        )

    def _drop(self, site: int) -> list[Address]:
        dropped = [q for q in self.linked if q.site == site]
        for q in dropped:
            del self.linked[q]
        return dropped

    def snapshot(self) -> dict[str, Any]:
        """The variables of this site under their TLA+ names."""
        return {
            "linked": as_json(sorted(self.linked)),
            "oldest": {str(site): number for site, number in sorted(self.oldest.items())},
        }
