"""Decides whether the data directories of removed nodes may be deleted.

A directory may be deleted once a majority of each logged service's nodes has the service's latest log.

A service counts its quorums among the voters that have run a member, and so have a copy of its log. Identifiers call
these nodes ``holders``. If two of three hosts are replaced before the application runs on the new ones, one node with a
copy is left, and would be a majority by itself. The operator still counts three nodes. So here a new voter counts
instead of a removed node that had a copy, although the service does not wait for the new voter.

The cluster has a watermark for each removed address. A removed node is assumed to have had a copy of a log, unless the
command that removed it found otherwise. So an interrupted command errs towards a warning.

Spec: Replacement, Recovery (MustKeep).
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Collection, Mapping, Sequence
from itertools import cycle
from typing import Any, Final

from attrs import frozen

from vsync.errors import InputError
from vsync.node.net.network import Network
from vsync.node.net.requests import answer_of, status_of
from vsync.node.operations.operator_commands import POLL_SECONDS
from vsync.node.values.frames import Nodes, RaiseWatermark
from vsync.node.values.watermark_names import (
    HAS_HELD_AGAIN,
    HAS_HELD_NOTHING,
    REMOVED_MAX,
    REMOVED_NODE,
    logged_services,
    removals_in,
)
from vsync.types import Address, NodeList

SETTLE_SECONDS: Final = 3
"""How long healthy members get to log the view that follows a removal."""
STATUS_SECONDS: Final = 2
"""How long a report of the status waits for the count of copies, which may need another node."""
UNCONFIRMED: Final = "no node has confirmed that the remaining nodes have the latest logs"


@frozen(kw_only=True)
class ServiceNodes:
    """The addresses of the cluster's nodes, grouped by whether they have the log of one service."""

    holders: frozenset[str]  # the nodes that count in the service's quorums
    latest: frozenset[str]  # the nodes whose members run, and have the latest log
    new: frozenset[str]  # the nodes that were added, and would count in the quorums if they got a member


def has_only_grown(listed: NodeList) -> bool:
    """Return whether the cluster's list of nodes has changed only by additions and promotions.

    If not, a node may have been removed, even if no watermark says so: releases up to 0.4.0 recorded no removals.
    """
    added = [node for node in listed.nodes if node.added]
    changes = len(added) + sum(node.role == "voter" for node in added)
    return not listed.changes or listed.version == changes


def successors(new: Collection[str], watermarks: Mapping[str, int]) -> int:
    """Return how many of the ``new`` nodes count as replacements for removed nodes that may have had a log.

    Spec: Replacement!Successors.
    """
    removals = removals_in(watermarks)
    if len(removals) >= REMOVED_MAX:  # further removals have left no trace
        return len(new)
    return min(len(new), sum(value != HAS_HELD_NOTHING for value in removals))


def has_enough_copies(copies: int, nodes: int) -> bool:
    """Return whether a majority of a service's nodes has its latest log, so that removed nodes are not needed.

    Half would not be enough, because half may be a single disk.

    Spec: Recovery!HasEnoughCopies.
    """
    return 2 * copies > nodes


async def reason_to_keep(running: Sequence[str], network: Network, seconds: float = SETTLE_SECONDS) -> str:
    """Return why the data directories of removed nodes must be kept, or "" if they may be deleted.

    This asks the nodes in ``running`` in turn, until one confirms that all services have enough copies. It gives up
    after ``seconds``.

    Spec: Replacement!MustKeep.
    """
    reason = UNCONFIRMED
    loop = asyncio.get_running_loop()
    ends = loop.time() + seconds
    for address in cycle(running):
        with contextlib.suppress(InputError):
            reason = _shortage(*await _survey(address, network))
        if not reason or loop.time() >= ends:
            break
        await asyncio.sleep(POLL_SECONDS)
    return reason


async def standing_reason_to_keep(address: str, status: Mapping[str, Any], network: Network) -> str:
    """Return why the data directories of previously removed nodes must still be kept, or "" if they need not.

    ``status`` is the status report of the node at ``address``. Unlike ``reason_to_keep``, this first checks whether any
    node was removed, and does not wait for members to catch up.
    """
    # Both signs of a removal are needed: a move changes the list too, and a refused removal may leave a watermark.
    watermarks = status["watermarks"]
    if not (status["list_version"] and removals_in(watermarks) and logged_services(watermarks)):
        return ""
    with contextlib.suppress(InputError, TimeoutError):
        async with asyncio.timeout(STATUS_SECONDS):
            answer = (await answer_of(address, network, Nodes())).answer
            assert answer is not None
            if has_only_grown(answer.nodes):
                return ""
            return await reason_to_keep([address] if answer.running else [], network, seconds=0)
    return UNCONFIRMED


async def note_whether_holder(node: str, contact: str, network: Network) -> None:
    """Record in a watermark whether ``node``, which is about to be removed, has the log of any service.

    If the node has no log, no new voter is later counted as its replacement. ``contact`` is the address to ask.
    """
    with contextlib.suppress(InputError, TimeoutError):
        async with asyncio.timeout(SETTLE_SECONDS):
            services, status = await _survey(contact, network)
            watermarks = status["watermarks"]
            # Only a running member can say that a node has no copy of the log.
            is_holder = any(node in each.holders or not each.latest for each in services.values())
            if status["era"]:  # a forced quorum has turned the lost nodes that had a log into learners
                is_holder |= any((each["address"], each["role"]) == (node, "learner") for each in status["nodes"])
            earlier = watermarks.get(REMOVED_NODE + node)
            if is_holder and earlier == HAS_HELD_NOTHING:
                await answer_of(contact, network, RaiseWatermark(REMOVED_NODE + node, HAS_HELD_AGAIN))
            elif not is_holder and earlier is None and len(removals_in(watermarks)) < REMOVED_MAX:
                await answer_of(contact, network, RaiseWatermark(REMOVED_NODE + node, HAS_HELD_NOTHING))


def _shortage(services: Mapping[str, ServiceNodes], status: Mapping[str, Any]) -> str:
    """Return a message that names the services which may still depend on a removed node's disk, or "" if none does.

    For each service, the message lists the nodes that lack its latest log.
    """
    short = []
    for name, nodes in services.items():
        places = successors(nodes.new, status["watermarks"])
        if not has_enough_copies(len(nodes.latest & nodes.holders), len(nodes.holders) + places):
            lacking = sorted((nodes.holders | nodes.new if places else nodes.holders) - nodes.latest)
            short.append(f"{name!r} (no member has it at {', '.join(lacking)})" if lacking else repr(name))
    names = " or ".join(short)
    return names and f"no majority of the remaining nodes is known to have the latest log of {names}"


async def _survey(address: str, network: Network) -> tuple[dict[str, ServiceNodes], dict[str, Any]]:
    """Return which nodes have the log of each logged service, and the status of the node at ``address``.

    Raises ``InputError`` if a node does not answer.
    """
    status = await status_of(address, network)
    answer = (await answer_of(address, network, Nodes())).answer
    assert answer is not None
    statuses, services = {status["address"]: status}, {}
    for name in logged_services(status["watermarks"]):
        # A node without a member remembers how far its log went, even if that file has been lost since.
        members = status["groups"][name]["members"] if name in status["groups"] else ()
        with_members = {status["sites"].get(str(Address.parse(member).at)) for member in members}
        latest = [node for node in (answer.latest_logs or {}).get(name, ()) if node in with_members]
        latest.sort(key=lambda node: node not in statuses)  # ask no further node if one of these can tell
        if latest and latest[0] not in statuses:
            statuses[latest[0]] = await status_of(latest[0], network)
        holders = statuses[latest[0]]["holders"].get(name, ()) if latest else ()
        named = statuses[latest[0]]["named_nodes"].get(name, ()) if latest else ()
        services[name] = _service_nodes(answer.nodes, latest, holders, named)
    return services, status


def _service_nodes(
    listed: NodeList, latest: Collection[str], reported: Collection[str], named: Collection[str]
) -> ServiceNodes:
    """Build the ``ServiceNodes`` of one service from the cluster's list of nodes and from a member's report.

    ``latest`` has the nodes with the latest log. ``reported`` has the nodes that count in the service's quorums, and
    ``named`` is its ``nodes=`` argument.

    If no member has reported, all voters count. Only a member can distinguish an original node that lacks its log from
    a node at which the service is not meant to run.

    Spec: Recovery!ServiceNodes.
    """
    voters = [node.address for node in listed.nodes if node.role == "voter"]
    holders = frozenset(reported or voters).intersection(node.address for node in listed.nodes)
    eligible = named or [node.address for node in listed.nodes if node.role != "non-voter"]
    added = frozenset(node.address for node in listed.nodes if node.added)
    return ServiceNodes(holders=holders, latest=frozenset(latest), new=added.intersection(eligible) - holders)
