"""Short labels for the packets between two sites, which say what kind a packet is and what it carries.

`label_for` is for people, and uses the manual's names for packets. JSON output uses the names of the classes instead
(`script_words`). A label never contains the body of a multicast, unless the caller has made that body the message's
name.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from vsync import messages as packets
from vsync.messages.multicast import is_packet, messages_in

_TAUGHT: Final[dict[type, str]] = {
    packets.Commitment: "Commit", packets.Interrogation: "Take-over", packets.Accepted: "Vote",
    packets.Response: "Promise",
    packets.Delivered: "Ack", packets.GroupChanges: "Change", packets.JoinAsked: "Join", packets.JoinRequest: "Join",
    packets.DirectoryShown: "Groups", packets.StateAsked: "State?", packets.StateBlock: "State",
    packets.TransferDone: "Got it", packets.BlockReceived: "Got it", packets.NumberNoted: "Noted",
    packets.DirectoryWithDeparted: "Groups",
}  # fmt: skip


def label_for(packet: object, name_of: Callable[[str], str], texts: dict[str, str], view: str = "site view") -> str:
    """Return a short label for a packet, such as "Ready for site view 2", for use in diagrams and sentences.

    ``name_of`` returns the display name of a site. ``texts`` describes the multicasts in each message between sites, by
    the message's identifier. ``view`` is the term for the view that a flush leads to.
    """
    carried = [text for m in messages_in(packet) if (text := texts.get(str(m.id)))] if is_packet(packet) else []
    match packet:
        case packets.Data(message=m):
            return texts.get(str(m.id)) or label_for(m.payload, name_of, texts)
        case packets.Flush():
            return f"Flush for {view} {packet.view}: {', '.join(carried) or 'empty'}"
        case packets.Close():
            return f"Close: {', '.join(carried)}".removesuffix(": ")
        case packets.Ready():
            return f"Ready for {view} {packet.view}"
        case packets.ViewProposal(proposal=proposal):
            return f"Propose {', '.join(name_of(str(site)) for site in proposal.view.sites)}"
        case packets.NumberProposed(id=id, number=number):
            return f"propose {number} for {texts.get(str(id), 'a change')}"
        case packets.NumberGiven(id=id, number=number):
            return f"final {number} for {texts.get(str(id), 'a change')}"
    return _TAUGHT.get(type(packet), type(packet).__name__)
