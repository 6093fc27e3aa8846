"""What must hold of a packet, whatever the state of its receiver, and types do not say.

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
from vsync.types import Address, Group, Kind, SiteView

SUCCESSIVE = "views, at least one, numbered one after the other"
SITES = "sites, at least one, each once"
AT_SITES = "members at the sites of the view, each once"
WHO = "a site that fails or joins, no group that starts or stops"
CONTENT = "what sites multicast, no text"
PREDECESSORS = "predecessors of a message, each once"
SENDER = "the sender of a message, no group"
GATHERED = "at least two multicasts that travel together, each with its payload"
GROUP = "a group: its address, and members, at least one, each once"
NEWCOMERS = "newcomers that are members of their groups"

_GROUP: Final = Kind.GROUP  # an enumeration is slow to ask


def broken_rule(packet: Any) -> str | None:
    """The first rule that a packet breaks, in words that follow "expected"; None if it keeps all."""
    rules = _RULES.get(type(packet))
    return rules(packet) if rules else None


def _of_views(packet: ViewsMessage) -> str | None:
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
    return next(filter(None, map(_of_view, views)), None)


def _of_view(view: SiteView) -> str | None:
    if not view.sites or not _distinct(view.sites) or any(site.kind is not Kind.SITE for site in view.sites):
        return SITES
    if not _distinct(view.members) or not {member.at for member in view.members} <= set(view.sites):
        return AT_SITES
    return None


def _may_change(change: Change) -> bool:
    of_site = change.change in ("fail", "join")
    return change.who.kind is Kind.SITE if of_site else change.who.kind is not Kind.GROUP


def _of_messages(packet: Data | Flush | Close | Handover) -> str | None:
    for message in messages_in(packet):
        if rule := _of_message(message):
            return rule
    return None


def _of_message(message: Message) -> str | None:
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
    if _of_senders(senders_in(content)):
        return SENDER
    match content:
        case str():
            return CONTENT
        case MessageBatch(ids=ids, payloads=payloads) if not 1 < len(ids) == len(payloads):
            return GATHERED
        case DirectoryShown(groups=groups) if not all(map(_is_group, groups)):
            return GROUP
        case DirectoryShown(groups=groups, unwelcomed=unwelcomed):
            members = {(group.address, p) for group in groups for p in group.view.members} if unwelcomed else set()
            return None if members.issuperset(unwelcomed) else NEWCOMERS
        case _:
            return None


def _of_number(said: NumberProposed | NumberGiven | NumberNoted | Released) -> str | None:
    return SENDER if said.id.sender.kind is _GROUP else None


def _of_senders(senders: Iterable[Address]) -> str | None:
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
    **dict.fromkeys(get_args(ViewsMessage), _of_views),
    **dict.fromkeys(WITH_MESSAGES, _of_messages),
    **dict.fromkeys((NumberProposed, NumberGiven, NumberNoted, Released), _of_number),
    Stability: lambda said: _of_senders([id.sender for id in said.stable]),
}
