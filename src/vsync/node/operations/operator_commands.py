"""Commands that an operator sends to a running cluster: to evict a process, and to force a service to restart."""

from __future__ import annotations

import asyncio
from typing import Final

from attrs import frozen

from vsync.errors import InputError
from vsync.node.net.network import Network
from vsync.node.net.requests import answer_of, status_of
from vsync.node.values.events import LOBBY
from vsync.node.values.frames import Evict, Nodes, RaiseWatermark
from vsync.node.values.watermark_names import STARTS, forced_start
from vsync.types import Address, Kind

RESTART_SECONDS: Final = 10
POLL_SECONDS: Final = 0.1

NodesByService = dict[str, tuple[str, ...]]


async def evict(address: str, process: Address, network: Network) -> tuple[str, bool]:
    """Exclude a process from all its groups, through the node at ``address``.

    Returns the address of the process's node, and whether that whole node was excluded. The whole node is excluded if
    it hangs, and the others have tolerated that only because of a state transfer.

    Raises ``InputError`` if there is no such process, or its node does not answer.
    """
    if process.kind is not Kind.PROCESS:
        raise InputError(f"{process} is not a process: name one such as 2.1.3, as `vsync status` lists them")
    status = await status_of(address, network)
    if (host := status["sites"].get(str(process.at))) is None:
        raise InputError(f"the cluster has no site {process.at}: `vsync status` lists the members of each group")
    if host in status["spared"]:  # the whole node hangs, and cannot be asked
        if not any(str(process) in view["members"] for view in status["groups"].values()):
            raise InputError(f"no group has a member {process}, so nothing was evicted: see `vsync status {address}`")
        for other in sorted(set(status["sites"].values()).difference(status["suspected"])):
            await answer_of(other, network, Evict(process))
        return str(host), True
    if refusal := (await answer_of(host, network, Evict(process))).refusal:
        raise InputError(f"{host} evicted nothing, because {refusal}: see `vsync status {host}`")
    return str(host), False


@frozen
class Lobby:
    """Describes the members that are waiting to restart a logged service, for ``vsync force-recovery``.

    Attributes:
        service: The name of the service.
        nodes: The addresses of the nodes whose members are waiting.
        watermark: The name of the watermark that allows exactly these members to restart the service.
        start: The value to which that watermark must be raised.
        ahead: The running nodes that have written the latest log, but have no member. They may have lost that log.
        is_empty: Whether none of ``nodes`` has a record of writing a log.
    """

    service: str
    nodes: list[str]
    watermark: str
    start: int
    ahead: tuple[str, ...] = ()
    is_empty: bool = False


async def waiting_to_restart(address: str, service: str, network: Network) -> Lobby:
    """Return who is waiting to restart a service. Raise ``InputError`` if it is running, or nobody waits."""
    status = await status_of(address, network)
    if service in status["groups"]:
        raise InputError(f"{service!r} is running, so there is nothing to restart")
    if (lobby := status["groups"].get(LOBBY + service)) is None:
        waiting = [repr(name.removeprefix(LOBBY)) for name in status["groups"] if name.startswith(LOBBY)]
        hint = f"these do: {', '.join(waiting)}" if waiting else "start its members first"
        raise InputError(f"no member waits to restart {service!r}: {hint}")
    members = [Address.parse(member) for member in lobby["members"]]
    nodes = sorted(status["sites"][str(member.at)] for member in members)
    latest, no_logs = await _nodes_with_and_without_logs(address, network)
    return Lobby(
        service,
        nodes,
        forced_start(service, status["system"], members),
        status["watermarks"].get(STARTS + service, 0) + 1,
        tuple(node for node in latest.get(service, ()) if node not in nodes),
        is_empty=set(nodes) <= set(no_logs.get(service, ())),
    )


async def force_restart(address: str, lobby: Lobby, network: Network) -> bool:
    """Let the members in ``lobby`` restart their service from a log that may be outdated.

    Returns whether they did so within ``RESTART_SECONDS``. Raises ``InputError`` if the waiting members have changed.
    """
    if await waiting_to_restart(address, lobby.service, network) != lobby:
        raise InputError(
            f"the members that wait to restart {lobby.service!r} have changed, so nothing was forced: try again"
        )
    if refusal := (await answer_of(address, network, RaiseWatermark(lobby.watermark, lobby.start))).refusal:
        raise InputError(refusal)
    for _ in range(round(RESTART_SECONDS / POLL_SECONDS)):
        status = await status_of(address, network)
        if lobby.service in status["groups"] or status["watermarks"].get(STARTS + lobby.service, 0) >= lobby.start:
            return True
        await asyncio.sleep(POLL_SECONDS)
    return False


async def _nodes_with_and_without_logs(address: str, network: Network) -> tuple[NodesByService, NodesByService]:
    """Return two mappings by service: the running nodes with its latest log, and the running nodes without a log."""
    answer = (await answer_of(address, network, Nodes())).answer
    return (answer and answer.latest_logs) or {}, (answer and answer.no_logs) or {}
