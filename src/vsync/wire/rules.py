"""Constraints on packets that their types cannot express, and that do not depend on the receiver's state.

Spec: the types of the packets, in the modules that send them.
"""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterable
from typing import Any, Final, get_args

from vsync.messages import (
    WITH_MESSAGES,
    Change,
    Close,
    Data,
    DirectoryShown,
    Flush,
    Handover,
    Message,
    MessageBatch,
    NumberGiven,
    NumberNoted,
    NumberProposed,
    ProcessMessage,
    Released,
    Report,
    Response,
    Stability,
    ViewProposal,
    ViewsMessage,
    messages_in,
    senders_in,
)
from vsync.types import Address, Group, Kind, NodeList, SiteView

SUCCESSIVE = "the views must be consecutive, and at least one"
SITES = "a view must have at least one site, and only distinct sites"
AT_SITES = "the members of a view must be distinct, and at its sites"
WHO = "only a site can fail, join or ask for an ordered list of nodes, and a group cannot start or stop"
NODES = "the nodes of a list must be in the order of their numbers, and one site of its view must vote"
CONTENT = "the content of a message cannot be plain text"
PREDECESSORS = "the predecessors of a message must be distinct"
SENDER = "the sender of a message cannot be a group"
BATCH = "a batch must have at least two multicasts, each with a payload"
GROUP = "a group must have a group address, and one or more distinct members"
NEWCOMERS = "newcomers must be members of their groups"

_GROUP: Final = Kind.GROUP  # looking up the member of an enum is slow


def broken_rule(packet: Any) -> str | None:
    """Return the first constraint that a packet violates, as a sentence, or None if it is valid."""
    rules = _RULES.get(type(packet))
    return rules(packet) if rules else None


def _check_views(packet: ViewsMessage) -> str | None:
    views = packet.views
    if not views or any(after.id != before.id + 1 for before, after in itertools.pairwise(views)):
        return SUCCESSIVE
    match packet:
        case Response(proposal=proposal) if proposal:
            views = (*views, proposal.view)
        case ViewProposal(proposal=proposal):
            views = (*views, proposal.view)
        case Report(wanted=wanted) if not all(map(_may_change, wanted)):
            return WHO
    return next(filter(None, map(_check_view, views)), None)


def _check_view(view: SiteView) -> str | None:
    if not view.sites or not _distinct(view.sites) or any(site.kind is not Kind.SITE for site in view.sites):
        return SITES
    if not _distinct(view.members) or not {member.at for member in view.members} <= set(view.sites):
        return AT_SITES
    return NODES if view.nodes and not (_is_ordered(view.nodes) and view.voters) else None


def _is_ordered(listed: NodeList) -> bool:
    return all(before.number < after.number for before, after in itertools.pairwise(listed.nodes))


def _may_change(change: Change) -> bool:
    if (change.change == "relist") != bool(change.nodes) or (change.nodes and not _is_ordered(change.nodes)):
        return False
    of_site = change.change in ("fail", "join", "relist")
    return change.who.kind is Kind.SITE if of_site else change.who.kind is not Kind.GROUP


def _check_messages(packet: Data | Flush | Close | Handover) -> str | None:
    for message in messages_in(packet):
        if rule := _check_message(message):
            return rule
    return None


def _check_message(message: Message) -> str | None:
    after, content = message.stamp.after, message.payload
    if len(after) > 1 and len({x.id for x in after}) < len(after):
        return PREDECESSORS
    if message.id.sender.kind is _GROUP:
        return SENDER
    for x in after:
        if x.id.sender.kind is _GROUP:
            return SENDER
    if type(content) is ProcessMessage:
        return SENDER if content.id.sender.kind is _GROUP else None
    if _check_senders(senders_in(content)):
        return SENDER
    match content:
        case str():
            return CONTENT
        case MessageBatch(ids=ids, payloads=payloads) if not 1 < len(ids) == len(payloads):
            return BATCH
        case DirectoryShown(groups=groups) if not all(map(_is_group, groups)):
            return GROUP
        case DirectoryShown(groups=groups, unwelcomed=unwelcomed):
            members = {(group.address, p) for group in groups for p in group.view.members} if unwelcomed else set()
            return None if members.issuperset(unwelcomed) else NEWCOMERS
        case _:
            return None


def _check_number(packet: NumberProposed | NumberGiven | NumberNoted | Released) -> str | None:
    return SENDER if packet.id.sender.kind is _GROUP else None


def _check_senders(senders: Iterable[Address]) -> str | None:
    for sender in senders:
        if sender.kind is _GROUP:
            return SENDER
    return None


def _is_group(group: Group) -> bool:
    members = group.view.members
    return group.address.kind is Kind.GROUP and bool(members) and _distinct(members)


def _distinct(items: Iterable[Address]) -> bool:
    items = tuple(items)
    return len(set(items)) == len(items)


_RULES: Final[dict[type, Callable[[Any], str | None]]] = {
    **dict.fromkeys(get_args(ViewsMessage), _check_views),
    **dict.fromkeys(WITH_MESSAGES, _check_messages),
    **dict.fromkeys((NumberProposed, NumberGiven, NumberNoted, Released), _check_number),
    Stability: lambda packet: _check_senders([id.sender for id in packet.stable]),
}
