"""The descriptions of events that scripts rely on: those in the JSON of a replay, and those that `--until` searches.

These wordings stay as they are when the sentences for people change.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from vsync import messages as packets
from vsync.check.narration.names import Names, listed
from vsync.messages.content import multicasts_in
from vsync.messages.multicast import is_packet, messages_in
from vsync.types import MessageId, SiteView


def event_words(line: Mapping[str, Any]) -> str:
    """Return the description of a recorded event for JSON output, such as "2.1.1 delivers 1.1.1:3".

    Processes and messages are given by their addresses, and not by their display names.
    """
    match line:
        case {"event": "install", "process": process, "view": view, "group": group}:
            return f"{process} installs view {view['id']} [{', '.join(view['members'])}] of {group}"
        case {"event": "multicast" | "deliver" as verb, "process": process, "message": message}:
            return f"{process} {verb}s {message}"
        case {"event": "leave", "process": process, "group": group}:
            return f"{process} has left {group}"
        case {"event": "crash", "process": process}:
            return f"{process} has stopped"
    return f"{line['process']} {line.get('label')}"


def input_words(site: object, method: str, keywords: Mapping[str, Any], groups: Names) -> str:
    """Return a sentence that describes one recorded input to a site, such as "Process 2.1.1 asks to join group chat".

    The input is a call of the site's method ``method`` with the arguments ``keywords``. The result is "" for a method
    that has no description.
    """
    match method, keywords:
        case "multicast", {"process": process}:
            return f"Process {process} hands a multicast to its site"
        case "reply", {"process": process, "to": to}:
            return f"Process {process} hands its site a reply to {to}"
        case "join_group" | "create_group", {"process": process, "name": name}:
            return f"Process {process} asks to join group {name}"
        case "leave_group", {"process": process, "group": group}:
            return f"Process {process} asks to leave {groups.of_group(group)}"
        case "process_crashed" | "crashed", {"process": process}:
            return f"Process {process} ends"
        case "timer_fired", {"timer": str(timer)} if timer.startswith("link "):
            return f"A timer of the links of {site} fires"
        case "timer_fired", {"timer": timer}:
            return f"The timer {timer} of {site} fires"
        case "outgoing", _:
            return f"Site {site} sends its packets"
    return ""


def words_for(packet: object, names: Names, contents: dict[MessageId, str]) -> str:
    """Return the name of a packet's class and what it says, such as "Flush for site view 2, with m1".

    Args:
        packet: An instance of a class in `vsync.messages`.
        names: What the sites, processes, groups and messages are called.
        contents: What each message between sites contains, in words. Pass the same dictionary for all packets of a
            run: this function adds to it, because a packet such as ``NumberGiven`` has only the message's identifier.
    """
    return f"{type(packet).__name__} {_detail(packet, names, contents)}".rstrip()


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
            return f"that {listed([_requested_change(change, names) for change in wanted])}"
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


def _requested_change(change: packets.Change, names: Names) -> str:
    verbs = {"fail": "has failed", "join": "joins", "start": "starts", "stop": "stops", "relist": "changes the nodes"}
    return f"{names.of(change.who)} {verbs[change.change]}"


def _site_view(view: SiteView, names: Names) -> str:
    return f"site view {view.id} ({', '.join(names.of_all(view.sites))})"


def _some_of(texts: Sequence[str]) -> str:
    """Return up to three ``texts`` as a phrase such as "a, b and c". Shorten a longer list, as in "a and 4 more"."""
    return f"{texts[0]} and {len(texts) - 1} more" if len(texts) > 3 else listed(texts)
