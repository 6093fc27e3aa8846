"""A linked site: a site together with its links to the other sites, over datagrams.

Packets of the site are encoded and handed to the links; a packet to several sites is encoded once. If a link is full,
the data waits here, in order. Packets that arrive over a link are decoded and handed to the site. The class does no
I/O: its driver, a simulator or a node with a socket, passes in datagrams and timers, and carries out the effects in
order.

Packets pass on messages that others have multicast. What the receiver has had goes without its content, and large
packets go in parts (``vsync.wire.parts``).

Any datagram of a link shows that its sender is running. So a heartbeat is a mere acknowledgement, which nobody answers
or sends again. If a link has unacknowledged data, the oldest fragment is sent again instead.

A site may be excluded while it is running. It must still learn of that: from the commitment of the view that excludes
it, or from the answer to its own packets, which are based on an old view. So the link with an excluded site is kept
until a newer incarnation of it is in a view or sends a datagram. Until then, this costs at most one link for each site,
with what it has accepted, and one datagram in eight seconds. What the link had no room for is dropped, but for what
concerns views.

All sites that knew the excluded one may have been replaced by then. Its heartbeats, or its requests to join, still come
to their machines, and the sites there dismiss it. So a driver sends each datagram to the machine of its destination,
whichever incarnation runs there.

Spec: the composition of SiteViews and Gbcast, which need FIFO channels, with Link, which refines them.
Paper: Birman and Joseph 1987, sections 2.1 and 4.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable
from functools import lru_cache

from msgspec.structs import replace

from vsync.actions import ActionTaken
from vsync.effects import (
    DeliverPayload,
    EndLink,
    LinkEffect,
    RecordSiteView,
    ResumeSending,
    SendDatagram,
    SendToSite,
    SetTimer,
    SetTimerFor,
    SiteEffect,
)
from vsync.messages import Heartbeat, JoinRequest, Message, Packet, Part, Payload, SiteMessage, messages_in
from vsync.protocols.failure_detector import BEAT
from vsync.protocols.link import QUEUE_MAX, WINDOW, Links
from vsync.site import Site
from vsync.types import Address, MessageId, View
from vsync.wire.codec import PACKET_BYTES_MAX, Packets, decode, encode
from vsync.wire.link_format import FRAGMENT_BYTES_MAX
from vsync.wire.parts import Parts, abridged, completed, held_in, in_parts

LinkedEffect = SiteEffect | SendDatagram

#: The prefix of the names of the links' timers.
LINK = "link "

#: How many messages a site notes that another one has had, beyond twice those that it holds.
NOTED_MAX = 16

#: Decodes equal bytes once for all sites of a simulation; this is safe because messages are immutable.
read_once = lru_cache(maxsize=1024)(decode)


class LinkedSite:
    """A site whose packets go over links.

    Arguments: the site; ``window`` and ``queue_max`` of its links, in fragments; with ``recording``, the links' actions
    record their trace lines. Each input gives the time. Effects of the site itself go through ``outgoing``.
    """

    def __init__(self, site: Site, *, window: int = WINDOW, queue_max: int = QUEUE_MAX, recording: bool = True) -> None:
        self.site = site
        self.links = Links(site.who, window=window, queue_max=queue_max, recording=recording)
        self.waiting: dict[Address, deque[tuple[bytes, bool]]] = {}  # for links that are full; whether about views
        self.had: dict[Address, set[MessageId]] = {}  # messages that went to another site, or came from there
        self.acknowledged: dict[Address, int] = {}  # how much each peer had acknowledged at the last heartbeat
        self.parts: dict[Address, Parts] = {}  # the parts of a packet that have come from there

    # -- Inputs ---------------------------------------------------------------------------------

    def outgoing(self, effects: Iterable[SiteEffect], now_ms: int) -> list[LinkedEffect]:
        """Turn the site's effects into those of the linked site: packets to other sites become datagrams.

        Errors: ``LocalProtocolError`` for something that is too long for a link or cannot be encoded.
        """
        out: list[LinkedEffect] = []
        payload = None
        encoded: dict[frozenset[MessageId], list[bytes]] = {}  # of this payload, without these contents
        for effect in effects:
            if isinstance(effect, SendToSite):
                if isinstance(effect.payload, Heartbeat) or self._asks_the_past(effect):
                    self._beat(effect.to, now_ms, out)
                    continue
                if effect.payload is not payload:
                    payload, encoded = effect.payload, {}
                known = self._known_to(effect.to, payload)
                if known not in encoded:
                    left = abridged(payload, known) if isinstance(payload, Packet) else payload
                    encoded[known] = in_parts(encode(left, PACKET_BYTES_MAX))
                about_views = isinstance(payload, SiteMessage)
                for data in encoded[known]:
                    self._send(effect.to, data, now_ms, out, about_views=about_views)
                continue
            out.append(effect)
            if isinstance(effect, RecordSiteView):
                self._leave_behind(effect.view)
                self._forget(effect.view, now_ms, out)
        return out

    def datagram_received(self, data: bytes, now_ms: int) -> list[LinkedEffect]:
        """Take a datagram from the network.

        Errors: ``RemoteProtocolError`` for a datagram that no correct site sends.
        """
        out = self._linked(self.links.datagram_received(data, now_ms), now_ms)
        if self.site.detector and (source := self.links.heard):
            out += self.outgoing(self.site.received(source, Heartbeat(), now_ms), now_ms)
        if (source := self.links.overheard) and not self.under_way(source):
            out += self.outgoing(self.site.overheard(source), now_ms)
        return out

    def timer_fired(self, timer: str, now_ms: int) -> list[LinkedEffect]:
        """React to a timer of the site or of a link; a stale one is ignored."""
        if of_link(timer):
            return self._linked(self.links.timer_fired(timer.removeprefix(LINK), now_ms), now_ms)
        if timer == BEAT and self.site.detector:
            self.site.detector.unanswered(self._unanswered())
        return self.outgoing(self.site.timer_fired(timer, now_ms), now_ms)

    # -- Looking --------------------------------------------------------------------------------

    def under_way(self, to: Address) -> bool:
        """Whether anything is waiting or unacknowledged on the way to this site."""
        link = self.links.linked.get(to)
        return bool(link and link.queue) or to in self.waiting

    # -- Helpers --------------------------------------------------------------------------------

    def _send(self, to: Address, data: bytes, now_ms: int, out: list[LinkedEffect], *, about_views: bool) -> None:
        """Hand data to the link, or let it wait if the link is full or earlier data waits.

        Nothing is sent to an earlier incarnation of this site itself, which a view may still contain.
        """
        if to.site == self.site.who.site:
            return
        if to in self.waiting or not self.links.may_send(to):
            self.waiting.setdefault(to, deque()).append((data, about_views))
        else:
            out.extend(self._linked(self.links.send(to, data, now_ms), now_ms))

    def _beat(self, to: Address, now_ms: int, out: list[LinkedEffect]) -> None:
        """Send a heartbeat; or, if data is unacknowledged, send that again. None to an earlier self: see ``_send``."""
        if to.site == self.site.who.site:
            return
        to = self.links.latest(to)
        link = self.links.linked.get(to)
        shown = self.links.remind(to, now_ms) if link and link.queue else self.links.greet(to)
        out.extend(self._linked(shown, now_ms))

    def _asks_the_past(self, effect: SendToSite) -> bool:
        """Whether this is a request to join, to an incarnation that is over. The next one gets a heartbeat instead."""
        return isinstance(effect.payload, JoinRequest) and self.links.latest(effect.to) != effect.to

    def _unanswered(self) -> list[Address]:
        """The peers that have acknowledged nothing since the last heartbeat, although something waits for it."""
        before = self.acknowledged
        self.acknowledged = {peer: link.acknowledged for peer, link in self.links.linked.items() if link.queue}
        return [peer for peer, number in self.acknowledged.items() if before.get(peer) == number]

    def _send_waiting(self, to: Address, now_ms: int, out: list[LinkedEffect]) -> None:
        """Hand waiting data to a link as long as it accepts some."""
        while to in self.waiting and self.links.may_send(to):
            data, _ = self.waiting[to].popleft()
            if not self.waiting[to]:
                del self.waiting[to]
            out.extend(self._linked(self.links.send(to, data, now_ms), now_ms))

    def _linked(self, effects: Iterable[LinkEffect], now_ms: int) -> list[LinkedEffect]:
        """Carry out the effects that stay inside, and return the others.

        A link has finished its actions when it returns. So its own effects come first, then those of the site for what
        the link has delivered.
        """
        out: list[LinkedEffect] = []
        for_site: list[DeliverPayload | ResumeSending] = []
        for effect in effects:
            match effect:
                case ActionTaken() | SendDatagram():
                    out.append(effect)
                case SetTimer(timer=timer):
                    named = replace(effect, timer=LINK + timer)  # tells it from the site's own timers
                    out.append(SetTimerFor(owner=self.site.who, timer=named))
                case EndLink(peer=peer):
                    self._drop(peer)
                case DeliverPayload() | ResumeSending():
                    for_site.append(effect)
        for effect in for_site:
            if isinstance(effect, ResumeSending):
                self._send_waiting(effect.to, now_ms, out)
            elif (packet := self._whole(effect.source, _decoded(effect.payload))) is not None:
                out.extend(self.outgoing(self.site.received(effect.source, packet, now_ms), now_ms))
        return out

    def _known_to(self, to: Address, payload: Payload) -> frozenset[MessageId]:
        """The messages that a packet passes on although its receiver has had them; note that it gets the others."""
        if not isinstance(payload, Packet) or not (messages := messages_in(payload)):
            return frozenset()
        multicasts = self.site.multicasts
        had = self.had.setdefault(to, set())
        known = frozenset(
            m.id
            for m in held_in(payload)
            if m.id in had or m.id.sender == to or (to in m.to and multicasts.delivered_at(to, m.id))
        )
        self._note(had, messages)
        return known

    def _note(self, had: set[MessageId], messages: Iterable[Message]) -> None:
        """Note that a site has had these messages; forget it of those that no packet can pass on any more."""
        had.update(m.id for m in messages)
        held = self.site.multicasts.received
        if len(had) > NOTED_MAX + 2 * len(held):
            had.intersection_update(held)

    def _whole(self, source: Address, packet: Packets) -> Payload | None:
        """The packet with all its parts, and the contents of its messages; None if more parts are to come."""
        if isinstance(packet, Part):
            whole = self.parts.setdefault(source, Parts()).joined(packet)
            if whole is None:
                return None
            del self.parts[source]
            packet = whole
        if isinstance(packet, Packet) and (messages := messages_in(packet)):
            self._note(self.had.setdefault(source, set()), messages)
            return completed(packet, self.site.multicasts.received)
        return packet

    def _drop(self, peer: Address) -> None:
        """Keep nothing that concerns the link with a site that has ended."""
        for kept in (self.waiting, self.had, self.parts):
            kept.pop(peer, None)

    def _leave_behind(self, view: View) -> None:
        """Keep for who is excluded only what concerns views, so that it learns that.

        Who joins in a later view, of which this site knows already, may need what waits for it to install that view.
        """
        here = self.site.here_or_joining(view)
        for peer in [peer for peer in self.waiting if peer not in here]:
            self.waiting[peer] = deque(each for each in self.waiting[peer] if each[1])
            if not self.waiting[peer]:
                del self.waiting[peer]

    def _forget(self, view: View, now_ms: int, out: list[LinkedEffect]) -> None:
        """Ignore earlier incarnations of the other sites of a view from now on."""
        for site in view.members:
            if site.incarnation > 1 and site.site != self.site.who.site:
                before = Address.of_site(site.site, site.incarnation - 1)
                for peer in {*self.waiting, *self.had, *self.parts}:
                    if peer.site == site.site and peer <= before:
                        self._drop(peer)
                out.extend(self._linked(self.links.forget(before), now_ms))


def _decoded(data: bytes) -> Packets:
    """The packet of these bytes; only small ones are kept, for other sites of a simulation."""
    return read_once(data) if len(data) <= FRAGMENT_BYTES_MAX else decode(data)


def of_link(timer: str) -> bool:
    """Whether the timer belongs to a link."""
    return timer.startswith(LINK)
