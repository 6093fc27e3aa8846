"""Keeping packets small: leave out the contents that a peer has had, and rejoin packets that came in parts.

Some packets *forward* messages that were multicast earlier. In a view change, for example, each site sends all others
every message that it still holds. Normally they have those messages already. If A has multicast 1 MB to ten sites, each
of the ten would send that megabyte to all the others again.

So a forwarded message goes without its content if the receiver is known to have had it. The receiver puts the content
back from its own copy. If it has forgotten the message, it no longer needs the content. This relies on FIFO links: the
packet with the content arrives before the one without.

A packet that is still too large for a link is sent in *parts*, which are collected here. The protocols see neither of
the two. ``vsync.wire.parts`` has the functions on single packets, and this module remembers what each peer has had.
"""

from __future__ import annotations

from collections.abc import Iterable

from vsync.messages import Message, Packet, Part, Payload, is_packet
from vsync.protocols.gbcast import GbcastMachine
from vsync.types import Address, MessageId
from vsync.wire.parts import Parts, completed, held_in

#: The slack before a set in ``PacketSizes.had`` is pruned, so that a site which holds few messages does not prune it
#: for every packet.
NOTED_MAX = 16


class PacketSizes:
    """What one site remembers for each peer, to shorten the packets to it and to restore those from it."""

    def __init__(self, multicasts: GbcastMachine) -> None:
        self.multicasts = multicasts  # the site's multicast protocols, whose `received` are the messages that it holds
        self.had: dict[Address, set[MessageId]] = {}  # by peer: the messages that were forwarded to it or by it
        self.parts: dict[Address, Parts] = {}  # by peer: the parts of a large packet that have come so far

    def omissions_for(self, to: Address, packet: Packet) -> frozenset[MessageId]:
        """Return the forwarded messages that need no content, and note that the peer now gets the others."""
        forwarded = held_in(packet)
        omitted = frozenset([m.id for m in forwarded if self._has_had(to, m)])
        self._note(to, forwarded)
        return omitted

    def restored(self, source: Address, packet: Payload | Part) -> Payload | None:
        """Return the packet with all its parts, and the contents of its messages; None if more parts are to come."""
        if isinstance(packet, Part):
            whole = self.parts.setdefault(source, Parts()).joined(packet)
            if whole is None:
                return None
            del self.parts[source]
            packet = whole
        if is_packet(packet) and (forwarded := held_in(packet)):
            self._note(source, forwarded)
            return completed(packet, self.multicasts.received)
        return packet

    def peers(self) -> set[Address]:
        """Return the peers of which something is remembered."""
        return {*self.had, *self.parts}

    def forget(self, peer: Address) -> None:
        """Forget a peer whose link has ended."""
        self.had.pop(peer, None)
        self.parts.pop(peer, None)

    def _has_had(self, peer: Address, m: Message) -> bool:
        """Whether the peer has had the content of a message, or gets it from an earlier packet of this link."""
        if m.id.sender == peer or m.id in self.had.get(peer, ()):
            return True
        # A peer that is no destination was not sent the message, and its acknowledgements say nothing about it.
        if peer not in m.to:
            return False
        # A site has had what this one has multicast to it. A GBCAST is the exception: it has no packet of its own, and
        # first goes out among the forwarded messages.
        is_sent = m.id.sender == self.multicasts.who and m.stamp.kind != "gbcast"
        return is_sent or self.multicasts.delivered_at(peer, m.id)

    def _note(self, peer: Address, messages: Iterable[Message]) -> None:
        """Note that a peer has had these messages."""
        had = self.had.setdefault(peer, set())
        for m in messages:
            had.add(m.id)
        held = self.multicasts.received
        # Only held messages can be forwarded, so the others may go. Without this the set would grow forever.
        if len(had) > NOTED_MAX + 2 * len(held):
            had.intersection_update(held)
