"""Sending heartbeats over links, without queueing them behind data.

Once per period, a site's failure detector asks for a heartbeat to each other site. Suppose that these were sent like
other packets, and a peer stopped answering. They would pile up in its link, and each would wait behind all earlier
data. But a heartbeat needs no reliability, and any datagram shows that its sender is running.

So ``vsync.protocols.heartbeats`` chooses a *sign* of life for each peer, and this module turns it into a call of the
link:

- *Nothing* is sent, for example if the link has just carried a datagram.
- A *beat* adds no data. The link repeats its oldest unacknowledged fragment, or else its last acknowledgement.
- A *probe* is a packet that the peer's link must acknowledge, which shows that the peer hears this site.
- A *vouch* is a packet in which the oldest site of a large view says whom it has heard, so that the others need not all
  send each other heartbeats.

Spec: Heartbeats.
"""

from __future__ import annotations

from collections.abc import Iterable

from vsync.effects import LinkEffect
from vsync.messages import Heartbeat
from vsync.protocols.heartbeats import Heartbeats
from vsync.protocols.link import Links
from vsync.site import Site
from vsync.types import Address
from vsync.wire.codec import encode

PROBE = encode(Heartbeat())  # a heartbeat that goes through the link, so that it must be acknowledged


def send_heartbeats(
    peers: Iterable[Address], site: Site, links: Links, heartbeats: Heartbeats | None, now_ms: int
) -> list[LinkEffect]:
    """Give each of these peers its sign of life, and return the effects of the links.

    ``heartbeats`` is None at a site without a failure detector, which only sends beats.

    Spec: Heartbeats!Round, the sending.
    """
    effects: list[LinkEffect] = []
    vouch = b""  # it is the same for all peers, so it is encoded once, when it is first needed
    for peer in peers:
        # The peer may have restarted. Its old incarnation has no link any more, so the new one gets the heartbeat.
        to = peer if peer in links.linked else links.latest(peer)
        sign = heartbeats.sign(to, links.linked.get(to)) if heartbeats else "beat"
        if sign == "nothing":
            continue
        if sign == "probe":
            effects += links.send(to, PROBE, now_ms)
        elif sign == "vouch" and heartbeats and links.may_send(to):  # a full link accepts no packet, and gets a beat
            vouch = vouch or encode(heartbeats.vouched(site.views.current))
            # A stalled peer has acknowledged nothing for a period. If a fragment was lost, the vouch would wait behind
            # the gap, so that fragment is repeated.
            if to in heartbeats.stalled:
                effects += links.remind(to, now_ms)
            effects += links.send(to, vouch, now_ms)
        else:
            # A beat: `remind` repeats a fragment that may be lost. If there is none, `greet` sends an acknowledgement.
            effects += links.remind(to, now_ms) or links.greet(to)
    return effects
