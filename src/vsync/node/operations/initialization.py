"""``vsync member init``: makes a cluster of running nodes that have the setting ``join`` and empty data directories.

It asks one node for its ``join``, and each node named there whether it is empty. Only if all answer that they are, it
sends each the first list, and with it the permission to bootstrap. So the command is harmless when it is run again
after a disk was lost: the other nodes either answer that they have a cluster, or do not answer.

Spec: Creation (Permit).
"""

from __future__ import annotations

import asyncio
from typing import Final

from vsync.errors import InputError
from vsync.node.lifecycle.roster import first_list
from vsync.node.net.network import Network, describe_error
from vsync.node.net.requests import answer_of
from vsync.node.operations.admin import Admin, ChangeUnconfirmed, NodeInfo
from vsync.node.values.frames import Candidate, Create
from vsync.node.values.settings import Settings, normalized

POLL_SECONDS: Final = 0.1


class _NoAnswer(Exception):
    """A node cannot be asked. It may not have started yet."""


async def initialize(address: str, network: Network, timeout_seconds: float) -> list[NodeInfo]:
    """Create a cluster of the node at ``address`` and the voters in its setting ``join``, and wait until it runs.

    Raises:
        InputError: A node is not empty, or has not answered in time. Nothing was changed.
        ChangeUnconfirmed: The nodes have their permissions, but the cluster has not started in time.
    """
    address = normalized(address)
    request, problem = None, f"{address} does not answer"
    try:
        async with asyncio.timeout(timeout_seconds):
            while request is None:
                try:
                    request = _first_list(await _candidates(address, network))
                except _NoAnswer as error:
                    problem = str(error)
                    await asyncio.sleep(POLL_SECONDS)
            return await _start(request, network)
    except TimeoutError:
        if request is None:
            raise InputError(f"{problem}. All nodes in the setting join must run before a cluster is created") from None
        raise ChangeUnconfirmed(
            f"the cluster has not started within {timeout_seconds:g} s, but may still: see `vsync status {address}`"
        ) from None


async def _candidates(address: str, network: Network) -> list[Candidate]:
    """Return the node at this address and those in its ``join``, or raise ``InputError`` if one is not empty."""
    first = _empty(await _ask(address, Create(), network))
    addresses = []
    for contact in first.join:
        try:
            addresses += await network.addresses_of(contact)
        except OSError as error:
            raise _NoAnswer(f"cannot reach a node at {contact}: {describe_error(error)}") from None
    answers = await _ask_all(addresses, Create(), network)
    others = [_empty(answer) for answer in answers if isinstance(answer, Candidate)]
    for answer in answers:
        if isinstance(answer, _NoAnswer):
            raise answer
    return list({candidate.address: candidate for candidate in (first, *others)}.values())


def _empty(candidate: Candidate) -> Candidate:
    if candidate.refusal:
        raise InputError(f"no cluster was created, because {candidate.address} {candidate.refusal}")
    return candidate


def _first_list(candidates: list[Candidate]) -> Create:
    """Return the request that makes a cluster of the voters. The others add themselves once it runs."""
    voters = [candidate for candidate in candidates if candidate.voting]
    if not voters:
        raise InputError("no cluster was created, because none of the nodes votes: turn the setting voting on")
    addresses = tuple(voter.address for voter in voters)
    machines = tuple(voter.machine for voter in voters)
    settings = Settings(address=addresses[0], cluster=addresses, machines=machines, insecure=True)
    # A restored node enters no cluster that is older than its restore.
    restored = max(candidate.restored for candidate in candidates)
    return Create(f"{settings.digest}-{restored}" if restored else settings.digest, first_list(settings))


async def _start(request: Create, network: Network) -> list[NodeInfo]:
    """Give the permissions until the cluster runs. An attempt to bootstrap uses them up, even if it fails."""
    assert request.nodes
    addresses = [node.address for node in request.nodes.nodes]
    while True:
        answers = await _ask_all(addresses, Create(), network)
        if all(isinstance(answer, Candidate) and not answer.refusal for answer in answers):
            await _ask_all(addresses, request, network)
        await asyncio.sleep(POLL_SECONDS)
        try:
            nodes = await Admin(addresses, network=network).nodes()
        except InputError:
            continue
        if any(node.running for node in nodes):
            return nodes


async def _ask_all(addresses: list[str], request: Create, network: Network) -> list[Candidate | _NoAnswer]:
    async def try_to_ask(address: str) -> Candidate | _NoAnswer:
        try:
            return await _ask(address, request, network)
        except _NoAnswer as error:
            return error

    return await asyncio.gather(*map(try_to_ask, addresses))


async def _ask(address: str, request: Create, network: Network) -> Candidate:
    try:
        answer = (await answer_of(address, network, request)).answer
    except InputError as error:
        is_rejected = "closed the connection" in str(error)
        raise _NoAnswer(f"{error}, or upgrade it if it runs an older release" if is_rejected else error) from None
    assert answer is not None
    return answer
