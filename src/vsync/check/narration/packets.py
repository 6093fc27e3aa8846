"""The words for a packet between two sites: which kind it is, and what it says.

People read `label_for`, with the names of the manual. JSON has `words_for`, with those of the classes.
The body of a multicast is never part of the words, unless the caller has made it the message's name.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final

import attrs

from vsync import messages as packets
from vsync.check.narration.names import Names, listed
from vsync.messages.content import multicasts_in
from vsync.messages.multicast import is_packet, messages_in
from vsync.types import MessageId, SiteView

_TAUGHT: Final[dict[type, str]] = {
    packets.Commitment: "Commit", packets.Interrogation: "Take-over", packets.Accepted: "Vote",
    packets.Response: "Promise",
    packets.Delivered: "Ack", packets.GroupChanges: "Change", packets.JoinAsked: "Join", packets.JoinRequest: "Join",
    packets.DirectoryShown: "Groups", packets.StateAsked: "State?", packets.StateBlock: "State",
    packets.TransferDone: "Got it", packets.BlockReceived: "Got it", packets.NumberNoted: "Noted",
}  # fmt: skip


@attrs.frozen
class PacketWords:
    """A packet in words, such as "Flush" and "for site view 2, with m1".

    Attributes:
        kind: The name of its class.
        detail: What it says, to follow the kind in a sentence. It may be empty.
    """

    kind: str
    detail: str = ""

    def __str__(self) -> str:
        return f"{self.kind} {self.detail}".rstrip()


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


def words_for(packet: object, names: Names, contents: dict[MessageId, str]) -> PacketWords:
    """Return the words for a packet.

    Args:
        packet: An instance of a class in `vsync.messages`.
        names: What the sites, processes, groups and messages are called.
        contents: What each message between sites contains, in words. Pass the same dictionary for all packets of a
            run: this function adds to it, because a packet such as ``NumberGiven`` has only the message's identifier.
    """
    return PacketWords(type(packet).__name__, _detail(packet, names, contents))


def _detail(packet: object, names: Names, contents: dict[MessageId, str]) -> str:
    if is_packet(packet):
        for message in messages_in(packet):
            if not isinstance(message.payload, packets.Omitted):
                contents[message.id] = _content(message.payload, names)

    def named(identifier: MessageId) -> str:
        return contents.get(identifier, "an earlier message")

    def carried(messages: Sequence[packets.Message]) -> str:
        return f"with {_some_of([named(message.id) for message in messages]) or 'no messages'}"

    match packet:
        case packets.Data():
            return carried((packet.message, *packet.carried))
        case packets.Flush():
            return f"for site view {packet.view}, {carried(packet.unstable)}"
        case packets.Ready():
            return f"for site view {packet.view}"
        case packets.Close() | packets.Handover():
            return f"of epoch {packet.epoch}, {carried(packet.messages)}"
        case packets.Settled() | packets.Taken() | packets.AllSettled():
            return f"for epoch {packet.epoch}"
        case packets.NumberProposed() | packets.NumberGiven():
            return f"{packet.number} for {named(packet.id)}"
        case packets.NumberNoted() | packets.Released():
            return f"for {named(packet.id)}"
        case packets.Delivered() | packets.Stability() | packets.Acknowledgement():
            return "(an acknowledgement)"
        case packets.Report(wanted=wanted) if wanted:
            return f"that {listed([_wish(change, names) for change in wanted])}"
        case packets.ViewProposal():
            return f"of {_site_view(packet.proposal.view, names)}"
        case packets.Accepted():
            return "(a vote for the proposal)"
        case packets.Interrogation():
            return "(a new coordinator takes over)"
        case packets.Commitment(views=(*_, latest)):
            return f"{'by' if isinstance(packet, packets.Dismissal) else 'to'} {_site_view(latest, names)}"
        case packets.DirectReply():
            return f"from {names.of(packet.sender)} to {names.of(packet.to)}"
        case packets.StateBlock():
            return f"{packet.number} of {packet.total} for {names.of(packet.joiner)} in {names.of_group(packet.group)}"
        case packets.StateAsked() | packets.BlockReceived() | packets.TransferDone() | packets.StateDeclined():
            return f"for the join of {names.of(packet.joiner)} to {names.of_group(packet.group)}"
    return ""


def _content(content: packets.Content, names: Names) -> str:
    """Return what a message between sites contains: multicasts of processes, or news about the groups."""
    if multicasts := multicasts_in(content):
        return _some_of([names.of(multicast.id) for multicast in multicasts])
    match content:
        case packets.GroupChanges():
            return listed([_change(change, names) for change in content.changes])
        case packets.JoinAsked():
            return f"the request of {names.of(content.process)} to join {names.of_group(content.group)}"
        case packets.KillGroup():
            return f"the order to kill {names.of_group(content.group)}"
        case packets.DirectoryShown():
            return "the directory of groups"
        case packets.Welcome() | packets.WelcomeLeft():
            return "the welcome of new members"
    return str(content)


def _change(change: packets.GroupChange, names: Names) -> str:
    process = names.of(change.process)
    match change:
        case packets.CreateGroup():
            return f"the creation of {names.of_group(change.name)}"
        case packets.FailProcess():
            return f"the failure of {process}"
        case packets.AddMember() | packets.EnrolProcess():
            return f"the join of {process} to {names.of_group(change.group)}"
        case packets.LeaveGroup():
            return f"the departure of {process} from {names.of_group(change.group)}"
        case packets.JoinRefused():
            return f"the refusal of {process} by {names.of_group(change.group)}"
        case packets.Configure():
            return f"the setting {change.key} of {names.of_group(change.group)}"


def _wish(change: packets.Change, names: Names) -> str:
    verbs = {"fail": "has failed", "join": "joins", "start": "starts", "stop": "stops", "relist": "changes the nodes"}
    return f"{names.of(change.who)} {verbs[change.change]}"


def _site_view(view: SiteView, names: Names) -> str:
    return f"site view {view.id} ({', '.join(names.of_all(view.sites))})"


def _some_of(texts: Sequence[str]) -> str:
    """Return a short list whole, and of a long one its first item."""
    return f"{texts[0]} and {len(texts) - 1} more" if len(texts) > 3 else listed(texts)
