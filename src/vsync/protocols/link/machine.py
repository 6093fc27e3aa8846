"""One end of a link: the sliding window of its sender, and the reassembly buffer of its receiver.

Datagrams may be lost, duplicated or reordered, but the protocols need each message exactly once, and in order. A link
provides that much as TCP does. The sender splits a message into numbered *fragments*, and keeps each until it is
acknowledged. The receiver puts them in order, and acknowledges up to the first gap.

For example, A sends B a message of two fragments over a new link. They enter A's ``queue``, and ``sent`` becomes 2. If
fragment 2 arrives first, B keeps it in ``early``. When fragment 1 arrives, B has ``taken`` both, and delivers the
message. B's next datagram says so, and A sets ``acknowledged`` to 2 and empties its queue.

- **Loss.** The oldest unacknowledged fragment is retransmitted after a timeout (``round_trip``), or at once after three
  duplicate acknowledgements.
- **Window.** At most ``window`` fragments are in flight, so the receiver buffers no more. Both ends must use the same
  window. It does not adapt: the only congestion control is that timeouts back off.
- **Backpressure.** The link is *full*, and accepts no message, while ``queue_max`` fragments are unacknowledged.
- **Streams.** Over a TCP connection, nothing is lost while it lasts, and a retransmission would only delay what is
  behind it. So once the peer has answered, a ``stream`` link retransmits only when it is ``reconnected``. Such a link
  is normally also ``wide``: it has larger fragments.
- **Timers.** A timer cannot be cancelled. So ``deadlines`` says when something is really due, and a timer that fires
  earlier is just set again.

The argument q of the actions is always the peer. It is there for the trace.

Spec: Link (``sender``, ``receiver``).
"""

from __future__ import annotations

from collections import deque
from typing import Any

from vsync.actions import action, as_json
from vsync.effects import DeliverPayload, LinkEffect, ResumeSending, SendDatagram, SetTimer
from vsync.errors import LocalProtocolError, RemoteProtocolError
from vsync.protocols.link.round_trip import RoundTrip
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

WINDOW = 32  # how many fragments may be in flight, by default
QUEUE_MAX = 64  # how many unacknowledged fragments make a link full, by default
FRAGMENTS_MAX = 256  # how many fragments one message may have
MESSAGE_BYTES_MAX = FRAGMENTS_MAX * FRAGMENT_BYTES_MAX

ACKNOWLEDGE_MS = 20  # how long an acknowledgement may wait for a fragment that can carry it
ACKNOWLEDGE_EVERY = 2  # after so many fragments it waits no longer
WIDE_ACKNOWLEDGE_EVERY = 4  # the same for a wide link, since streams lose no acknowledgements
REPEATS_MAX = 3  # after so many duplicate acknowledgements, the oldest fragment counts as lost

#: A larger fragment is heavy. Heavy fragments have a smaller window, so that they do not congest a slow network.
LIGHT_BYTES_MAX = WIDE_BYTES_MAX // 4
HEAVY_WINDOW = 8

# The two kinds of timer.
RETRANSMIT = "retransmit"
ACKNOWLEDGE = "acknowledge"
_NEVER = ("", 1 << 63)  # (name, when it fires), in place of a timer that is not set


def fragments(payload: bytes, size: int = FRAGMENT_BYTES_MAX) -> tuple[Fragment, ...]:
    """Split a message into fragments, all of which are full except the last.  Spec: Link!Fragments."""
    if len(payload) <= size:
        return (Fragment(part=payload, last=True),)
    # Large fragments are views of the message, which saves copying it.
    whole = payload if size <= FRAGMENT_BYTES_MAX else memoryview(payload)
    return tuple([Fragment(part=whole[i : i + size], last=i + size >= len(whole)) for i in range(0, len(whole), size)])


def check_size(payload: bytes) -> None:
    """Raise ``LocalProtocolError`` for a message that is too long."""
    if len(payload) > MESSAGE_BYTES_MAX:
        raise LocalProtocolError(f"the message has {len(payload)} bytes, but the limit is {MESSAGE_BYTES_MAX}")


def within(number: int, taken: int, window: int) -> bool:
    """Whether a fragment with this number is new and inside the window.  Spec: Link!Places."""
    return taken < number <= taken + window


def meant(who: Address, packet: LinkPacket) -> bool:
    """Whether the packet is for this incarnation.  Spec: Link!Meant."""
    return packet.to == who


class LinkMachine:
    """One end of the link between two incarnations of sites.

    The inputs are ``send``, ``datagram_received``, ``packet_received``, ``timer_fired``, ``remind`` and
    ``reconnected``. Each takes a monotonic time in milliseconds, and returns the effects that the caller must carry
    out, in order.

    Args:
        who: The site at this end.
        peer: The site at the other end.
        window: How many fragments may be in flight.
        queue_max: How many unacknowledged fragments make the link full.
        recording: Whether each action also returns an ``ActionTaken`` for the trace.
        wide: Whether to send larger fragments, and acknowledge less often.
        stream: Whether datagrams are lost only before a call of ``reconnected``, or before the peer has started.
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
        stream: bool = False,
    ) -> None:
        assert who.kind is Kind.SITE
        assert peer.kind is Kind.SITE
        assert who.site != peer.site
        self.who = who  # the site at this end
        self.peer = peer  # the site at the other end
        self.window = window  # how many fragments may be in flight
        self.queue_max = queue_max  # how many unacknowledged fragments make the link full
        self.recording = recording  # whether each action adds a record of itself to its effects
        self.fragment_bytes = WIDE_BYTES_MAX if wide else FRAGMENT_BYTES_MAX  # the size of a full fragment
        # After how many fragments it acknowledges without waiting.
        self.acknowledge_every = min(WIDE_ACKNOWLEDGE_EVERY, window // 2) if wide else ACKNOWLEDGE_EVERY

        # The sender.
        # The unacknowledged fragments, sent or not; the first has the number acknowledged + 1.
        self.queue: deque[Fragment] = deque()
        self.acknowledged = 0  # the peer has all fragments up to this number
        self.sent = 0  # the number of the last fragment that was sent

        # The receiver.
        self.taken = 0  # all fragments up to this number have arrived, and were taken in order
        self.early: dict[int, Fragment] = {}  # the fragments that have arrived but are not taken yet, by number
        self.partial: list[bytes | memoryview] = []  # the parts of the message that is being assembled
        self.owing = False  # whether a fragment has come since the last acknowledgement

        # Timeouts, which the specification leaves open.
        self.now_ms = 0  # the time of the latest input
        self.spoke_ms = 0  # when it last sent a new fragment, or acknowledged one
        self.round_trip = RoundTrip()  # the retransmission timeout
        # The fragment whose round trip is being measured: (number, when sent).
        self.timed: tuple[int, int] | None = None
        self.deadlines: dict[str, int] = {}  # by kind of timer: when there is something to do
        # By kind: the name of the timer that is running, and when it fires.
        self.timers: dict[str, tuple[str, int]] = {}
        self.timers_set = 0  # how many timers were set; it gives each a new name, so that a stale one is recognized
        self.told = 0  # the number last acknowledged to the peer
        self.repeats = 0  # how many duplicate acknowledgements have come in a row
        # The last fragment that was sent when a loss was noticed. Suppose that 3 and 5 of 1 to 8 are lost, so this
        # becomes 8. When 3 is repeated, the acknowledgement stops at 4, and 5 is repeated without another timeout.
        self.recover = 0
        # Fragments up to this number may be lost. Over datagrams, that is all. Over a stream, it is only those that
        # were sent before the peer first answered, since it may not have been running then.
        self.doubtful = 0 if stream else NUMBER_MAX

    # -- Inputs ---------------------------------------------------------------------------------

    def send(self, payload: bytes, now_ms: int) -> list[LinkEffect]:
        """Send a message of up to ``MESSAGE_BYTES_MAX`` bytes, to be delivered exactly once and in order.

        Raises:
            LocalProtocolError: If the link is full (see ``may_send``) or the message is too long.
        """
        check_size(payload)
        if not self.may_send():
            raise LocalProtocolError(f"the link to {self.peer} is full; wait for ResumeSending")
        self._advance_clock(now_ms)
        return self.accept(self.peer, fragments(payload, self.fragment_bytes)) + self._send_due()

    def datagram_received(self, data: bytes, now_ms: int) -> list[LinkEffect]:
        """Handle a datagram from the network, or drop it if it is damaged or belongs to another link.

        Raises:
            RemoteProtocolError: If no correct peer would send this datagram.
        """
        try:
            packet = decode(data)
        except RemoteProtocolError:
            return []
        # Each pair of incarnations counts from 1, so the numbers of another pair would be mistaken for these.
        if packet.source != self.peer or not meant(self.who, packet):
            return []
        return self.packet_received(packet, now_ms)

    def packet_received(self, packet: LinkPacket, now_ms: int) -> list[LinkEffect]:
        """Handle a decoded datagram of this link.

        Raises:
            RemoteProtocolError: If no correct peer would send this packet.
        """
        self.check(packet)
        self._advance_clock(now_ms)
        if packet.fragment is None and not self.queue and not self.owing:
            return self.receive(self.peer, packet)  # a heartbeat on an idle link enables no other action
        was_full, acknowledged, taken = len(self.queue) >= self.queue_max, self.acknowledged, self.taken
        effects = self.receive(self.peer, packet)
        while self.taken + 1 in self.early:
            effects += self.assemble(self.peer)
        if was_full and self.may_send():
            effects.append(ResumeSending(to=self.peer))
        if self.acknowledged > acknowledged:
            effects += self._on_new_acknowledgement()
        elif packet.fragment is None and packet.acknowledgement == acknowledged:
            effects += self._on_duplicate_acknowledgement()
        # After a gap or a duplicate, the sender needs the acknowledgement at once to repair the loss.
        out_of_order = packet.fragment is not None and (packet.number != taken + 1 or bool(self.early))
        return effects + self._send_due(at_once=out_of_order)

    def timer_fired(self, timer: str, now_ms: int) -> list[LinkEffect]:
        """Retransmit or acknowledge when a timer has fired. A stale timer is ignored."""
        kind = timer.partition(" ")[0]
        if kind not in self.timers or self.timers[kind][0] != timer:
            return []
        self._advance_clock(now_ms)
        del self.timers[kind]
        effects: list[LinkEffect] = []
        # Timers are never cancelled. The deadline may have moved or gone since this one was set.
        if self.deadlines.get(kind, now_ms + 1) <= now_ms:
            if kind == RETRANSMIT and not self.may_be_lost():
                # The stream will deliver it, and a copy would only delay what is behind it.
                del self.deadlines[RETRANSMIT]
            elif kind == RETRANSMIT:
                self.round_trip.back_off()
                self.recover = self.sent
                effects += self.retransmit(self.peer, self.acknowledged + 1)
            else:
                effects += self.acknowledge(self.peer)
        return effects + self._send_due()

    def remind(self, now_ms: int) -> list[LinkEffect]:
        """Retransmit the oldest unacknowledged fragment, if it may be lost, without waiting for the timeout."""
        if self.acknowledged == self.sent or not self.may_be_lost():
            return []
        self._advance_clock(now_ms)
        return self.retransmit(self.peer, self.acknowledged + 1) + self._send_due()

    def reconnected(self, now_ms: int) -> list[LinkEffect]:
        """Repeat all that the previous connection may have lost: the fragments in flight, or an acknowledgement."""
        self._advance_clock(now_ms)
        effects = [each for n in range(self.acknowledged, self.sent) for each in self.retransmit(self.peer, n + 1)]
        # Each fragment carries an acknowledgement, so a separate one is needed only if there is no fragment.
        if not effects:
            effects = self.acknowledge(self.peer) if self.owing else self.greet(self.peer)
        return effects + self._send_due()

    # -- Decisions ------------------------------------------------------------------------------

    def may_send(self) -> bool:
        """Whether the link accepts a message now; if not, wait for ``ResumeSending``.  Spec: Link!MaySend."""
        return len(self.queue) < self.queue_max

    def may_transmit(self) -> bool:
        """Whether a fragment is waiting and the window has room for it.  Spec: Link!MayTransmit."""
        in_flight = self.sent - self.acknowledged
        # The receiver refuses a fragment beyond the window, which is what bounds its buffer.
        if in_flight >= len(self.queue) or in_flight >= self.window:
            return False
        # A large fragment has a smaller window, so that it does not congest a slow network.
        return in_flight < HEAVY_WINDOW or len(self.queue[in_flight].part) <= LIGHT_BYTES_MAX

    def may_be_lost(self) -> bool:
        """Whether it can help to retransmit the oldest unacknowledged fragment. The specification always allows it."""
        # Until the first acknowledgement, the peer may not have started, and then even a stream loses what it is given.
        return not self.acknowledged or self.acknowledged < self.doubtful

    def check(self, packet: LinkPacket) -> None:
        """Raise ``RemoteProtocolError`` for a packet that no correct peer sends."""
        # Such an acknowledgement would remove fragments from the queue that were never sent.
        if packet.acknowledgement > self.sent:
            raise RemoteProtocolError(
                f"{self.peer} acknowledges up to {packet.acknowledgement}; only {self.sent} were sent"
            )
        if packet.number > self.taken + self.window:
            raise RemoteProtocolError(
                f"{self.peer} sends fragment {packet.number}; the window ends at {self.taken + self.window}"
            )
        if not self.partial and not self.early:
            return  # a single fragment cannot make a message too long
        # Walk through the fragments that could be taken in order now, counting the length of each message. Without
        # this, a faulty peer could send a message that never ends, and fill the memory.
        length = len(self.partial)
        arriving = {packet.number: packet.fragment} if packet.fragment else {}
        for number in range(self.taken + 1, self.taken + self.window + 1):
            fragment = self.early.get(number, arriving.get(number))
            if fragment is None:
                return
            if length == FRAGMENTS_MAX or (length > 0 and not fragment.part):
                raise RemoteProtocolError(
                    f"{self.peer} sends a message of more than {MESSAGE_BYTES_MAX} bytes, or an empty part"
                )
            length = 0 if fragment.last else length + 1

    # -- Actions --------------------------------------------------------------------------------

    @action("Link!Accept")
    def accept(self, q: Address, m: tuple[Fragment, ...]) -> list[LinkEffect]:
        """Append the fragments of a message to the queue."""
        assert self.may_send()
        assert self.sent + len(self.queue) + len(m) < NUMBER_MAX
        self.queue.extend(m)
        return []

    @action("Link!Transmit")
    def transmit(self, q: Address) -> list[LinkEffect]:
        """Send the next fragment, with an acknowledgement."""
        assert self.may_transmit()
        self.sent += 1
        if self.timed is None:
            self.timed = self.sent, self.now_ms
        self.spoke_ms = self.now_ms
        if RETRANSMIT not in self.deadlines:  # the timeout is for the oldest fragment, so a new one must not delay it
            self.deadlines[RETRANSMIT] = self.now_ms + self.round_trip.timeout_ms
        return [self._datagram(self.sent)]

    @action("Link!Retransmit")
    def retransmit(self, q: Address, n: int) -> list[LinkEffect]:
        """Send a fragment again, with an acknowledgement."""
        assert self.acknowledged < n <= self.sent
        # Karn's rule: the acknowledgement could be for either copy, so it measures no round trip.
        self.timed = None
        if not self.acknowledged:
            self.doubtful = max(self.doubtful, self.sent)  # all that was sent before the peer answered may be lost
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
        """Show the peer that this end is running, by repeating the last acknowledgement."""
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
            # A duplicate is acknowledged too. Otherwise, if the first acknowledgement was lost, the peer would
            # retransmit forever.
            self.owing = True
        assert len(self.early) <= self.window
        return []

    @action("Link!Assemble")
    def assemble(self, q: Address) -> list[LinkEffect]:
        """Take the next fragment in order; if it is the last of its message, deliver the message."""
        fragment = self.early.pop(self.taken + 1)
        self.taken += 1
        if fragment.last and not self.partial:  # the usual case; this branch only saves work
            return [DeliverPayload(source=self.peer, payload=bytes(fragment.part))]
        self.partial.append(fragment.part)
        if not fragment.last:
            return []
        payload, self.partial = b"".join(self.partial), []
        return [DeliverPayload(source=self.peer, payload=payload)]

    # -- Helpers --------------------------------------------------------------------------------

    def _advance_clock(self, now_ms: int) -> None:
        """Set the time. Raises ``LocalProtocolError`` if it goes backwards."""
        if now_ms < self.now_ms:
            raise LocalProtocolError(f"time went backwards, from {self.now_ms} ms to {now_ms} ms")
        self.now_ms = now_ms

    def _datagram(self, number: int) -> SendDatagram:
        """Build a datagram with an acknowledgement and the fragment of this number, or no fragment for 0."""
        self.owing = False
        self.told = self.taken
        self.deadlines.pop(ACKNOWLEDGE, None)
        fragment = self.queue[number - self.acknowledged - 1] if number else None
        return SendDatagram(to=self.peer, data=datagram(self.who, self.peer, number, fragment, self.taken))

    def _on_new_acknowledgement(self) -> list[LinkEffect]:
        """React to an acknowledgement of new fragments; after a loss, send the next missing one at once."""
        if self.timed is not None and self.timed[0] <= self.acknowledged:
            self.round_trip.measure(self.now_ms - self.timed[1])
            self.timed = None
        else:
            self.round_trip.undo_back_off()
        self.repeats = 0
        self.deadlines.pop(RETRANSMIT, None)
        if self.acknowledged == self.sent:
            return []
        # The timeout restarts for what is still in flight. Without it, the loss of a later fragment would go unnoticed.
        self.deadlines[RETRANSMIT] = self.now_ms + self.round_trip.timeout_ms
        if self.acknowledged < self.recover and self.may_be_lost():
            return self.retransmit(self.peer, self.acknowledged + 1)
        return []

    def _on_duplicate_acknowledgement(self) -> list[LinkEffect]:
        """React to a duplicate acknowledgement: the next fragment may be lost while later ones arrived."""
        # With nothing in flight, this is only a heartbeat.
        if self.acknowledged == self.sent:
            self.repeats = 0
            return []
        self.repeats += 1
        # `recover` keeps the duplicates that one loss causes from starting a second recovery.
        if self.repeats == REPEATS_MAX and self.recover <= self.acknowledged and self.may_be_lost():
            self.recover = self.sent
            return self.retransmit(self.peer, self.acknowledged + 1)
        return []

    def _send_due(self, *, at_once: bool = False) -> list[LinkEffect]:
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
        # A new timer is needed only if the running one would fire too late. One that fires early is set again then.
        if RETRANSMIT in deadlines and timers.get(RETRANSMIT, _NEVER)[1] > deadlines[RETRANSMIT]:
            effects += self._set_timer(RETRANSMIT)
        if ACKNOWLEDGE in deadlines and timers.get(ACKNOWLEDGE, _NEVER)[1] > deadlines[ACKNOWLEDGE]:
            effects += self._set_timer(ACKNOWLEDGE)
        return effects

    def _set_timer(self, kind: str) -> list[LinkEffect]:
        """Set a timer for a deadline that no pending timer meets."""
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
