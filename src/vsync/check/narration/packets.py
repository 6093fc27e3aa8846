"""The words for a packet between two sites: which kind it is, and what it says.

People read `label_for`, with the names of the manual. JSON has those of the classes (`script_words`).
The body of a multicast is never part of the words, unless the caller has made it the message's name.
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
    """Return the few words on a packet in a picture, which are also those of its sentence.

    ``texts`` names the multicasts in each message between sites, by its identifier. ``view`` is what a flush is for.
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
