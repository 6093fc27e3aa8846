"""A linked site: a site together with its links to the other sites, over datagrams.

Packets of the site are encoded and handed to the links at once; a packet to several sites is encoded once. If a link is
full, its packets are queued here, in order. Packets that arrive over a link are decoded and handed to the site. The
class does no I/O: its driver, a simulator or a node, passes in datagrams and timers, and carries out the effects.

Some packets, such as a flush, forward messages that others have multicast. A message that the receiver has already had
is forwarded without its content. Large packets are split into parts (``vsync.wire.parts``).

Any datagram of a link shows that its sender is running, so few heartbeats are needed. Once per period, ``_beat`` asks
``vsync.protocols.heartbeats`` which *sign* of life each peer gets, if any:

- A *beat* needs no new data. The link repeats its oldest unacknowledged fragment (``remind``), or else its last
  acknowledgement (``greet``).
- A *probe* is a packet that the peer's link must acknowledge, which shows that the peer hears this site.
- A *vouch* is a packet in which the oldest site of a large view says whom it has heard, so that the others need not all
  send each other heartbeats. A peer is *stalled* if it has left data unacknowledged for a whole period.

A site may be excluded while it is running. It must still learn of that: from the commitment of the view that excludes
it, or from the answer to its own packets, which are based on an old view. So the link with an excluded site is kept
until a newer incarnation of it is in a view or sends a datagram. This costs at most one link for each site, with the
data that the link has accepted, and one retransmission per timeout, which backs off to eight seconds
(``link.TIMEOUT_MS_MAX``). Packets that are still queued here for such a site are dropped, except those about views.

Suppose that C was excluded, and that A and B have both restarted since. C still sends its heartbeats, or its requests
to join, to their old incarnations. The new ones must see these datagrams to tell C that it is out, which is called a
*dismissal*. So a driver sends each datagram to the node of its destination, whichever incarnation runs there.

This is the way of one packet from A to B:

1. At A, ``outgoing`` gives the site's effects to ``_pass_on``, which encodes the packet. ``_send`` hands it to the
   link, or it stays in ``waiting`` until ``_resume`` does so. ``_linked`` takes the link's effects, and returns the
   datagrams among them.
2. At B, ``datagram_received`` gives the link's effects to ``_linked`` too. This time a packet is among them.
   ``_hand_over`` decodes it, lets ``_whole`` restore what was split or left out, and gives it to the site.
3. What the site answers goes to ``_pass_on``, as in step 1. The calls end there, since sending on a link delivers
   nothing.

Spec: Link, which refines the FIFO channels that System assumes.
Paper: Birman and Joseph 1987, sections 2.1 and 4.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable
from typing import Any, get_args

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
from vsync.messages import (
    WITH_MESSAGES,
    Heartbeat,
    JoinRequest,
    Message,
    Packet,
    Part,
    Payload,
    Report,
    SiteMessage,
    Vouch,
    is_packet,
)
from vsync.protocols.failure_detector import BEAT
from vsync.protocols.heartbeats import Heartbeats
from vsync.protocols.link import LIGHT_BYTES_MAX, QUEUE_MAX, WINDOW, Links
from vsync.protocols.site_views import whom
from vsync.site import Site
from vsync.types import Address, MessageId, View
from vsync.wire.bundles import unbundled
from vsync.wire.codec import PACKET_BYTES_MAX, encode
from vsync.wire.parts import Parts, abridged, completed, held_in, in_parts

LinkedEffect = SiteEffect | SendDatagram
"""An effect of a linked site: one of its site, or a datagram to send."""

#: The prefix of the names of the links' timers.
LINK = "link "

#: ``LinkedSite.had`` notes which messages each peer has had. This is the slack before such a set is pruned, so that a
#: site which holds few messages does not prune it for every packet.
NOTED_MAX = 16

_ABOUT_VIEWS = frozenset(get_args(SiteMessage))  # the types of the packets of the agreement on views

_INCOMPLETE = WITH_MESSAGES | {Part}  # the types of the packets that `_whole` may have to complete
_NONE = frozenset[MessageId]()

PROBE = encode(Heartbeat())  # a heartbeat that goes through the link, so that it must be acknowledged


class LinkedSite:
    """A site whose packets go over links.

    Each input takes the time and returns effects. The effects of calls of the site itself go through ``outgoing``.

    Args:
        site: The site.
        window: How many fragments a link may have in flight.
        queue_max: At how many unacknowledged fragments a link is full.
        recording: Whether each action of a link adds a record of itself to the effects.
        wide: Whether the links send datagrams of up to 64 kB, as nodes do, and not of 4 kB.
        stream: Whether datagrams go over connections. The links then retransmit when ``reconnected`` is called.
    """

    def __init__(
        self,
        site: Site,
        *,
        window: int = WINDOW,
        queue_max: int = QUEUE_MAX,
        recording: bool = True,
        wide: bool = False,
        stream: bool = False,
    ) -> None:
        self.site = site  # the protocols
        # A reliable FIFO channel to each peer.
        self.links = Links(site.who, window=window, queue_max=queue_max, recording=recording, wide=wide, stream=stream)
        # For each full link: its queued packets, each with whether it is about views; no entry is empty.
        self.waiting: dict[Address, deque[tuple[bytes, bool]]] = {}
        # By peer: the messages that it has had, because they were forwarded to it or by it. They are forwarded to it
        # again only without their content.
        self.had: dict[Address, set[MessageId]] = {}
        # By peer: the number of the last fragment given to its link that is not a heartbeat. Once the peer has
        # acknowledged that number, only heartbeats can be in flight.
        self.said: dict[Address, int] = {}
        self._has_heard = False  # whether the last datagram gave the site a packet, and with it a sign of life
        # Decides which heartbeats are sent.
        self.heartbeats = Heartbeats(site.detector, self.links) if site.detector else None
        self.parts: dict[Address, Parts] = {}  # by peer: the parts of a large packet that have come so far

    # -- Inputs ---------------------------------------------------------------------------------

    def outgoing(self, effects: Iterable[SiteEffect], now_ms: int, *, more: bool = False) -> list[LinkedEffect]:
        """Turn the site's effects into those of the linked site: packets to other sites become datagrams.

        ``more`` has no effect, and is accepted so that existing callers keep working. Raises ``LocalProtocolError`` for
        a packet that is too long or cannot be encoded.
        """
        out: list[LinkedEffect] = []
        self._pass_on(effects, now_ms, out)
        return out

    def datagram_received(self, data: bytes, now_ms: int, *, more: bool = False) -> list[LinkedEffect]:
        """Take a datagram from the network.

        ``more`` has no effect, as in ``outgoing``. Raises ``RemoteProtocolError`` for a datagram that no correct site
        sends.
        """
        site, links = self.site, self.links
        effects = links.datagram_received(data, now_ms)
        self._has_heard = False
        out = self._linked(effects, now_ms) if effects else []
        # `links.heard` is the sender of this datagram, unless the links dropped it. A datagram without a whole packet,
        # such as an acknowledgement, still shows that its sender is running.
        if (source := links.heard) and not self._has_heard and (following := site.heard(source, now_ms)):
            self._pass_on(following, now_ms, out)
        # `links.overheard` is also set if the datagram was meant for an earlier incarnation of this site. Its sender
        # may have been excluded without knowing it. Packets in flight to it may tell it so already, and a dismissal
        # would only queue behind them, so that is left to a later datagram.
        if (source := links.overheard) and site.is_outsider(source) and not self.has_in_flight(source):
            self._pass_on(site.overheard(source), now_ms, out)
        return out

    def timer_fired(self, timer: str, now_ms: int) -> list[LinkedEffect]:
        """React to a timer of the site or of a link; a stale one is ignored."""
        if of_link(timer):
            return self._linked(self.links.timer_fired(timer.removeprefix(LINK), now_ms), now_ms)
        if timer == BEAT and self.heartbeats:
            self.heartbeats.period_over()
        return self.outgoing(self.site.timer_fired(timer, now_ms), now_ms)

    def reconnected(self, site: int, now_ms: int) -> list[LinkedEffect]:
        """Repeat what the previous connection to the site with this number may have lost."""
        return self._linked(self.links.reconnected(site, now_ms), now_ms)

    # -- Looking --------------------------------------------------------------------------------

    def has_in_flight(self, to: Address) -> bool:
        """Return whether anything but heartbeats is queued for this site, or sent and not acknowledged."""
        link = self.links.linked.get(to)
        return (link is not None and link.acknowledged < self.said.get(to, 0)) or to in self.waiting

    def has_backlog(self, to: Address) -> bool:
        """Return whether so much is unacknowledged that a datagram to this site may have to wait behind it."""
        link = self.links.linked.get(to)
        return link is not None and sum([len(fragment.part) for fragment in link.queue]) > LIGHT_BYTES_MAX

    # -- Helpers --------------------------------------------------------------------------------

    def _pass_on(self, effects: Iterable[Any], now_ms: int, out: list[LinkedEffect]) -> None:
        """Hand the packets among the site's effects to their links, and output the other effects."""
        payload: Any = None
        encoded: dict[frozenset[MessageId], list[bytes]] = {}  # of this payload, without these contents
        beats: list[Address] = []
        for effect in effects:
            if type(effect) is not SendToSite:
                out.append(effect)
                if type(effect) is RecordSiteView:
                    self._prune_queues(effect.view)
                    self._forget(effect.view, now_ms, out)
                continue
            to, kind = effect.to, type(effect.payload)
            if to.site == self.site.who.site:
                continue  # an earlier incarnation of this site, which a view may still contain
            if kind is Heartbeat or (kind is JoinRequest and self._is_over(to)):
                beats.append(to)
                continue
            # A multicast is a run of effects with the same payload, which is encoded once for all of them.
            if effect.payload is not payload:
                payload, encoded = effect.payload, {}
            known = self._known_to(to, payload) if kind in WITH_MESSAGES and held_in(payload) else _NONE
            if known not in encoded:
                encoded[known] = in_parts(encode(abridged(payload, known) if known else payload, PACKET_BYTES_MAX))
            for data in encoded[known]:
                # If older packets are queued, this one goes behind them even if the link has room. The channel is FIFO.
                if to in self.waiting or not self.links.may_send(to):
                    self._enqueue(to, data, about_views=kind in _ABOUT_VIEWS)
                else:
                    self._send(to, data, now_ms, out)
        if beats and not self.site.ceased:
            self._beat(beats, now_ms, out)

    def _send(self, to: Address, data: bytes, now_ms: int, out: list[LinkedEffect]) -> None:
        """Hand data to a link that is not full."""
        out += self._linked(self.links.send(to, data, now_ms), now_ms)
        if link := self.links.linked.get(to):
            self.said[to] = link.acknowledged + len(link.queue)

    def _enqueue(self, to: Address, data: bytes, *, about_views: bool) -> None:
        """Queue data for a full link, behind earlier data."""
        self.waiting.setdefault(to, deque()).append((data, about_views))

    def _resume(self, to: Address, now_ms: int, out: list[LinkedEffect]) -> None:
        """Hand queued data to a link until it is full again."""
        waiting = self.waiting.get(to)
        while waiting and self.links.may_send(to):
            self._send(to, waiting.popleft()[0], now_ms, out)
        if not waiting:
            self.waiting.pop(to, None)

    def _beat(self, sites: list[Address], now_ms: int, out: list[LinkedEffect]) -> None:
        """Send heartbeats to these sites, or to the incarnations that have followed them."""
        links, heartbeats, vouch = self.links, self.heartbeats, b""
        for to in sites:
            link = links.linked.get(to)
            if link is None:
                to = links.latest(to)
                link = links.linked.get(to)
            sign = heartbeats.sign(to, link) if heartbeats else "beat"
            if sign == "nothing":
                continue
            if sign == "probe":
                shown = links.send(to, PROBE, now_ms)
            elif sign == "vouch" and heartbeats and links.may_send(to):
                # It is the same for all peers, so it is encoded once.
                vouch = vouch or encode(heartbeats.vouched(self.site.views.current))
                shown = links.remind(to, now_ms) if to in heartbeats.stalled else []
                shown += links.send(to, vouch, now_ms)
            else:
                shown = links.remind(to, now_ms) or links.greet(to)
            out += self._linked(shown, now_ms)

    def _is_over(self, contact: Address) -> bool:
        """Whether a later incarnation has replaced this contact. That one gets a heartbeat, not a request to join."""
        return self.links.latest(contact) != contact

    def _linked(self, effects: Iterable[LinkEffect], now_ms: int) -> list[LinkedEffect]:
        """Process the effects of a link: pass what it has delivered to the site, and return the effects for the driver.

        A link has finished its actions when it returns. So its own effects come first, then those of the site for what
        the link has delivered.
        """
        out: list[LinkedEffect] = []
        for_site: list[DeliverPayload] = []
        resumed = None
        for effect in effects:
            if type(effect) is SendDatagram:
                out.append(effect)
            elif type(effect) is DeliverPayload:
                for_site.append(effect)
            elif type(effect) is SetTimer:  # the prefix tells it from the site's own timers
                out.append(SetTimerFor(owner=self.site.who, timer=replace(effect, timer=LINK + effect.timer)))
            elif isinstance(effect, ActionTaken):
                out.append(effect)
            elif isinstance(effect, ResumeSending):
                resumed = effect.to
            elif isinstance(effect, EndLink):
                self._drop(effect.peer)
        # Queued packets go first, before the site can answer what was delivered with new ones.
        if resumed:
            self._resume(resumed, now_ms, out)
        for delivered in for_site:
            self._hand_over(delivered.source, delivered.payload, now_ms, out)
        return out

    def _hand_over(self, source: Address, data: bytes, now_ms: int, out: list[LinkedEffect]) -> None:
        """Decode the packets that a link has delivered, and hand them to the site."""
        site = self.site
        packet: Any
        for packet in unbundled(data):
            if type(packet) is Vouch:
                # The sites for which the sender vouches count as heard, just like the sender itself.
                believed = self.heartbeats.believed(source, packet, site.views.view) if self.heartbeats else []
                effects = [effect for each in (source, *believed) for effect in site.heard(each, now_ms)]
            else:
                whole = self._whole(source, packet) if type(packet) in _INCOMPLETE else packet
                if whole is None:  # more parts are to come
                    continue
                effects = site.received(source, whole, now_ms)
                # Another site reports whom it suspects. This site may have to exclude those, so it probes them to find
                # out whether they hear it.
                if type(whole) is Report and self.heartbeats:
                    self.heartbeats.doubt(whom(whole.wanted, "fail"))
            self._has_heard = True
            if effects:
                self._pass_on(effects, now_ms, out)

    def _known_to(self, to: Address, packet: Packet) -> frozenset[MessageId]:
        """Return the forwarded messages of a packet that its receiver has had, and note that it now gets the others.

        The receiver has had a message if it was forwarded between the two sites before, if the receiver is its sender,
        if this site has multicast it to the receiver, or if the receiver is known to have delivered it. A receiver that
        has forgotten the message since no longer needs its content.
        """
        who, multicasts = self.site.who, self.site.multicasts
        had, held = self.had.setdefault(to, set()), held_in(packet)
        known = []
        for m in held:
            sender = m.id.sender
            # A site has had what this one has multicast to it. A GBCAST is the exception: it has no packet of its own,
            # and first goes out among the messages of its epoch.
            is_sent = sender == who and m.stamp.kind != "gbcast"
            if m.id in had or sender == to or (to in m.to and (is_sent or multicasts.delivered_at(to, m.id))):
                known.append(m.id)
        self._note(had, held)
        return frozenset(known)

    def _note(self, had: set[MessageId], messages: Iterable[Message]) -> None:
        """Note that a site has had these messages."""
        for m in messages:
            had.add(m.id)
        held = self.site.multicasts.received
        # Only held messages can be forwarded, so the others may go. Without this the set would grow forever.
        if len(had) > NOTED_MAX + 2 * len(held):
            had.intersection_update(held)

    def _whole(self, source: Address, packet: Payload | Part) -> Payload | None:
        """The packet with all its parts, and the contents of its messages; None if more parts are to come."""
        if isinstance(packet, Part):
            whole = self.parts.setdefault(source, Parts()).joined(packet)
            if whole is None:
                return None
            del self.parts[source]
            packet = whole
        if is_packet(packet) and (held := held_in(packet)):
            self._note(self.had.setdefault(source, set()), held)
            return completed(packet, self.site.multicasts.received)
        return packet

    def _drop(self, peer: Address) -> None:
        """Forget all that is kept for a peer whose link has ended."""
        for kept in (self.waiting, self.had, self.parts, self.said):
            kept.pop(peer, None)

    def _prune_queues(self, view: View) -> None:
        """For an excluded site, keep only the packets about views, from which it learns of its exclusion.

        A site that joins in a later view, which this site knows already, may need its packets to install that view.
        """
        here = self.site.here_or_joining(view)
        for peer in [peer for peer in self.waiting if peer not in here]:
            self.waiting[peer] = deque((data, about_views) for data, about_views in self.waiting[peer] if about_views)
            if not self.waiting[peer]:
                del self.waiting[peer]

    def _forget(self, view: View, now_ms: int, out: list[LinkedEffect]) -> None:
        """Ignore earlier incarnations of the other sites of a view from now on."""
        for site in view.members:
            if site.incarnation > 1 and site.site != self.site.who.site:
                before = Address.of_site(site.site, site.incarnation - 1)
                for peer in {*self.waiting, *self.had, *self.parts, *self.said}:
                    if peer.site == site.site and peer <= before:
                        self._drop(peer)
                out.extend(self._linked(self.links.forget(before), now_ms))


def of_link(timer: str) -> bool:
    """Whether the timer belongs to a link."""
    return timer.startswith(LINK)
