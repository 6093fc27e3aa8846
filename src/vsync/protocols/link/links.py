"""All links of a site, and the incarnations of its peers.

A *link* is a reliable FIFO channel to one other site (``machine``). Its two ends number their fragments from 1, without
a handshake. That alone would be unsafe. Suppose that B delivers A's fragment 1, and crashes before it acknowledges. B
restarts and expects fragment 1, A retransmits it, and B would deliver it a second time.

So a node has a new *incarnation* number after each restart, and a link joins two incarnations. Every datagram names
both, and one that is from or for another incarnation is dropped. When a site hears from a newer incarnation of a peer,
it closes the old link, opens a new one (``meet``), and ignores the older incarnations from then on.

In an address, the field ``site`` is the number of the node, which all its incarnations share. A packet is ``meant`` for
this site if it names this very incarnation, and ``fresh`` unless its sender's incarnation is known to have ended.

Spec: Link (``linked``, ``oldest``).
"""

from __future__ import annotations

from typing import Any

from vsync.actions import action, as_json
from vsync.effects import EndLink, LinkEffect
from vsync.errors import LocalProtocolError, RemoteProtocolError
from vsync.protocols.link.machine import QUEUE_MAX, WINDOW, LinkMachine, check_size, meant
from vsync.types import Address, Kind
from vsync.wire.link_format import LinkPacket, decode


def fresh(oldest: int, packet: LinkPacket) -> bool:
    """Whether the sender's incarnation is neither outdated nor forgotten.  Spec: Link!Fresh."""
    return packet.source.incarnation >= oldest


class Links:
    """All links of one incarnation of a site, one for each peer.

    The inputs are ``send``, ``datagram_received``, ``timer_fired``, ``remind``, ``reconnected``, ``greet`` and
    ``forget``. Each returns the effects that the caller must carry out, in order.

    Args:
        who: This site, with an incarnation number that was never used before.
        window: How many fragments may be in flight on each link.
        queue_max: How many unacknowledged fragments make a link full.
        recording: Whether each action also returns an ``ActionTaken`` for the trace.
        wide: Whether to send larger fragments, and acknowledge less often.
        stream: Whether the links run over connections, whose replacement the caller reports with ``reconnected``.
    """

    def __init__(
        self,
        who: Address,
        *,
        window: int = WINDOW,
        queue_max: int = QUEUE_MAX,
        recording: bool = True,
        wide: bool = False,
        stream: bool = False,
    ) -> None:
        self.who = who  # the address of this site
        self.window = window  # how many fragments may be in flight on each link
        self.queue_max = queue_max  # how many unacknowledged fragments make a link full
        self.recording = recording  # whether each action adds a record of itself to its effects
        self.wide = wide  # whether the links send larger fragments
        self.stream = stream  # whether they run over connections
        self.linked: dict[Address, LinkMachine] = {}  # the open links by peer, at most one for each site
        self.oldest: dict[int, int] = {}  # for each site, the oldest incarnation that is not ignored
        self.damaged = 0  # how many datagrams were dropped because they could not be decoded
        self.heard: Address | None = None  # the sender of the last datagram, unless that was dropped
        self.overheard: Address | None = None  # the same, also if it was meant for an earlier incarnation of this site

    # -- Inputs ---------------------------------------------------------------------------------

    def send(self, to: Address, payload: bytes, now_ms: int) -> list[LinkEffect]:
        """Send a message to an incarnation of another site. If that incarnation has ended, the message is lost.

        Raises:
            LocalProtocolError: If ``to`` is not another site, the link is full, or the message is too long.
        """
        if link := self.linked.get(to):
            return link.send(payload, now_ms)
        check_size(payload)
        if to.site == self.who.site or to.kind is not Kind.SITE:
            raise LocalProtocolError(f"{self.who} cannot have a link to {to}; the destination must be another site")
        # Opening a link to an old incarnation would close that of the present one.
        if to.incarnation < self._oldest(to):
            return []
        return self.meet(to) + self.linked[to].send(payload, now_ms)

    def latest(self, peer: Address) -> Address:
        """Return this incarnation of a site or, if it has ended, the oldest one that is not known to have ended."""
        oldest = self._oldest(peer)
        return peer if peer.incarnation >= oldest else Address.of_site(peer.site, oldest)

    def may_send(self, to: Address) -> bool:
        """Whether the link to this peer accepts a message now."""
        return to not in self.linked or self.linked[to].may_send()

    def datagram_received(self, data: bytes, now_ms: int) -> list[LinkEffect]:
        """Handle a datagram from the network, or drop it if it is damaged or belongs to an old incarnation.

        Raises:
            RemoteProtocolError: If no correct site would send this datagram.
        """
        self.heard = self.overheard = None
        try:
            packet = decode(data)
        except RemoteProtocolError:
            self.damaged += 1
            return []
        q = packet.source
        if (link := self.linked.get(q)) and meant(self.who, packet):  # a linked peer is always fresh
            self.heard = self.overheard = q
            return link.packet_received(packet, now_ms)
        is_fresh = fresh(self._oldest(q), packet)
        # The sender runs, but has not heard of this site's restart. It may have to be told that it is out of the view.
        if is_fresh and packet.to.site == self.who.site:
            self.overheard = q
        # Each pair of incarnations counts from 1. A stray packet of another pair could be delivered a second time, or
        # acknowledge data that has not arrived.
        if not is_fresh or not meant(self.who, packet):
            return self.discard(q.site, packet)
        self.heard = q
        # The packet is checked on a throwaway link first, so that an invalid one does not close the older link.
        self._new(q).check(packet)
        return self.meet(q) + self.linked[q].packet_received(packet, now_ms)

    def timer_fired(self, timer: str, now_ms: int) -> list[LinkEffect]:
        """Pass a timer that has fired to its link. A stale timer is ignored."""
        # The name of a timer is "KIND PEER NUMBER".
        match timer.split(" "):
            case [_, peer, _]:
                machine = self.linked.get(Address.parse(peer))
                return machine.timer_fired(timer, now_ms) if machine is not None else []
        return []

    def remind(self, to: Address, now_ms: int) -> list[LinkEffect]:
        """Retransmit the oldest fragment that this peer has not acknowledged, if it may be lost."""
        return self.linked[to].remind(now_ms) if to in self.linked else []

    def reconnected(self, site: int, now_ms: int) -> list[LinkEffect]:
        """Repeat what the previous connection to the site with this number may have lost."""
        return [effect for q, link in self.linked.items() if q.site == site for effect in link.reconnected(now_ms)]

    def greet(self, to: Address) -> list[LinkEffect]:
        """Send a peer an acknowledgement as a heartbeat, unless that incarnation has ended."""
        if link := self.linked.get(to):
            return link.acknowledge(to) if link.owing else link.greet(to)  # `owing`: it has new data to acknowledge
        if to.incarnation < self._oldest(to):
            return []
        return self.meet(to) + self.linked[to].greet(to)

    def forget(self, peer: Address) -> list[LinkEffect]:
        """Drop the link to a peer that has failed or was excluded, and ignore that incarnation from now on."""
        # Forgetting an older incarnation again would close the link to its successor.
        return self.forget_end(peer) if peer.incarnation >= self._oldest(peer) else []

    # -- Actions --------------------------------------------------------------------------------

    @action("Link!Meet")
    def meet(self, q: Address) -> list[LinkEffect]:
        """Open a link to a new incarnation of a site, and close the links to older ones."""
        older = self._drop(q.site)
        self.oldest[q.site] = q.incarnation
        self.linked[q] = self._new(q)
        return [EndLink(peer=r) for r in older]

    @action("Link!Forget")
    def forget_end(self, q: Address) -> list[LinkEffect]:
        """Close the link, and remember only which incarnations to ignore."""
        assert q.site != self.who.site
        self._drop(q.site)
        # Without this mark, a late packet would open the link again and count from 1.
        self.oldest[q.site] = q.incarnation + 1
        return []

    @action("Link!Discard")
    def discard(self, s: int, packet: LinkPacket) -> list[LinkEffect]:
        """Drop a packet that is for another incarnation, or from one that is ignored."""
        return []

    # -- Helpers --------------------------------------------------------------------------------

    def _oldest(self, q: Address) -> int:
        """Return the oldest incarnation of q's site that is not ignored."""
        return self.oldest.get(q.site, 1)

    def _new(self, q: Address) -> LinkMachine:
        """Return a new link to q, without registering it."""
        return LinkMachine(
            self.who,
            q,
            window=self.window,
            queue_max=self.queue_max,
            recording=self.recording,
            wide=self.wide,
            stream=self.stream,
        )

    def _drop(self, site: int) -> list[Address]:
        """Remove the link to the site with this number, if there is one, and return the removed peers."""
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
