"""``vsync member init``: makes a cluster of running nodes that have empty data directories.

It asks one node for its ``join`` or ``cluster``, and each node named there whether it is empty. Only if all answer
that they are, it sends each the first list, and with it the permission to bootstrap. So the command is harmless when it
is run again after a disk was lost: the other nodes either answer that they have a cluster, or do not answer.

A node with restored data must be in the first list, or the others would serve empty services. It need not be in any
``join``: after a cluster has grown, that setting still names the first nodes. So the command also asks the nodes that
the others know of, because their own ``join`` names them, or because they have called with restored data.

Spec: Creation (Permit).
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Callable, Iterable
from typing import Final

from vsync.errors import InputError
from vsync.node.host.tasks import start_task
from vsync.node.lifecycle.roster import first_list, restored_at
from vsync.node.net.network import Network, describe_error
from vsync.node.net.requests import answer_of
from vsync.node.operations.admin import Admin, ChangeUnconfirmed, NodeInfo
from vsync.node.values.frames import Candidate, Create
from vsync.node.values.settings import Settings, normalized

POLL_SECONDS: Final = 0.1
MUST_RUN: Final = "All nodes in the setting join or cluster must run before a cluster is created"
CONTACT_MUST_RUN: Final = f"{MUST_RUN}. If that address is wrong or out of use, correct it, and restart the node"


class _NoAnswer(Exception):
    """A node is unreachable, or cannot say yet whether it is empty. It may be starting, so the caller tries again."""

    def __init__(self, problem: object, remedy: str = MUST_RUN) -> None:
        super().__init__(problem)
        self.remedy = remedy


async def initialize(
    address: str, network: Network, timeout_seconds: float, on_empty: Callable[[], None] = lambda: None
) -> list[NodeInfo]:
    """Create a cluster from running nodes, wait until it runs, and return its nodes.

    The cluster consists of the node at ``address``, the voters in its setting ``join``, and voters with restored data.

    If no node has restored data, ``on_empty`` is called first, so that the operator can be warned. Nobody can know of a
    restored node that is in no ``join`` and has not started, so only the operator can tell that this is wrong.

    Raises:
        InputError: A node is not empty, or has not answered in time. Nothing was changed.
        ChangeUnconfirmed: The nodes have their permissions, but the cluster has not started in time.
    """
    address = normalized(address)
    request, problem = None, f"{address} does not answer. {MUST_RUN}"
    try:
        async with asyncio.timeout(timeout_seconds):
            while request is None:
                try:
                    request = _first_list(await _candidates(address, network))
                except _NoAnswer as error:
                    problem = f"{error}. {error.remedy}"
                    await asyncio.sleep(POLL_SECONDS)
            if not restored_at(request.cluster):
                on_empty()
            return await _start(request, network)
    except TimeoutError:
        if request is None:
            raise InputError(problem) from None
        raise ChangeUnconfirmed(
            f"the cluster has not started within {timeout_seconds:g} s, but may still: see `vsync status {address}`"
        ) from None


async def _candidates(address: str, network: Network) -> list[Candidate]:
    """Return the nodes of the new cluster. Raises ``InputError`` if one of them already belongs to a cluster."""
    first = _require_empty(await _ask(address, Create(), network))
    contacts: dict[str, str] = {}  # for each address, the entry of ``join`` that stands for it
    for contact in first.join:
        try:
            contacts |= dict.fromkeys(await network.addresses_of(contact), normalized(contact))
        except OSError as error:
            raise _NoAnswer(f"cannot reach a node at {contact}: {describe_error(error)}", CONTACT_MUST_RUN) from None
    addresses = list(contacts)
    answers = await _ask_all(addresses, Create(), network)
    others = [_require_empty(answer) for answer in answers if isinstance(answer, Candidate)]
    named = {candidate.address: candidate for candidate in (first, *others)}
    for contact, answer in zip(contacts.values(), answers, strict=True):
        # The name of a single node may also have an IPv6 address, say, at which that node does not listen.
        has_answered = any(candidate.address == contact for candidate in others)
        if isinstance(answer, _NoAnswer) and not has_answered:
            raise _NoAnswer(answer, CONTACT_MUST_RUN)
    if listening := [candidate.address for candidate in named.values() if candidate.is_listening]:
        raise _NoAnswer(f"{listening[0]} has only just started", "Give the command a longer --timeout")
    return [*named.values(), *await _restored_elsewhere(named, {address, *first.join, *addresses}, network)]


async def _restored_elsewhere(named: dict[str, Candidate], asked: set[str], network: Network) -> list[Candidate]:
    """Find nodes with restored data that are not among ``named``, but must be in the new cluster.

    The search begins at ``named``, and follows the addresses that each node knows. It skips the addresses in ``asked``.
    """
    found, latest = dict(named), [*named.values()]
    while further := {each for node in latest for each in (*node.join, *node.restored_callers)} - {*asked, *found}:
        addresses = await _resolved(further, network)
        asked = {*asked, *further, *addresses}
        latest = [each for each in await _ask_all(addresses, Create(), network) if isinstance(each, Candidate)]
        found = {each.address: each for each in latest} | found
    for node in found.values():
        if silent := [caller for caller in node.restored_callers if caller not in found]:
            remedy = "Start it. To create a cluster without that data, restart the other nodes while it is stopped"
            raise _NoAnswer(f"{silent[0]} has restored data, but does not answer", remedy)
    return [_require_empty(node) for node in found.values() if node.restored and node.address not in named]


async def _resolved(contacts: Iterable[str], network: Network) -> list[str]:
    """Resolve the host names in ``contacts`` to addresses, and skip the names that cannot be resolved."""
    addresses: list[str] = []
    for contact in sorted(contacts):
        with contextlib.suppress(OSError):
            addresses += await network.addresses_of(contact)
    return addresses


def _require_empty(candidate: Candidate) -> Candidate:
    if candidate.refusal:
        raise InputError(f"no cluster was created, because {candidate.address} {candidate.refusal}")
    return candidate


def _first_list(candidates: list[Candidate]) -> Create:
    """Return the request that creates a cluster of the voters among ``candidates``.

    Non-voters add themselves once the cluster runs.
    """
    voters = [candidate for candidate in candidates if candidate.voting]
    if not voters:
        raise InputError("no cluster was created, because none of the nodes votes: turn the setting voting on")
    # A restored node enters no cluster that is older than its restore.
    latest = max(candidates, key=lambda candidate: candidate.restored)
    if latest.restored and not any(voter.restored for voter in voters):
        raise InputError(
            f"no cluster was created, because only {latest.address} has the restored data, and it does not vote, so "
            "the others would start without that data: turn its setting voting on, or restore at a voter"
        )
    addresses = tuple(voter.address for voter in voters)
    machines = tuple(voter.machine for voter in voters)
    settings = Settings(address=addresses[0], cluster=addresses, machines=machines, insecure=True)
    return Create(f"{settings.digest}-{latest.restored}" if latest.restored else settings.digest, first_list(settings))


async def _start(request: Create, network: Network) -> list[NodeInfo]:
    """Send the nodes the permission to create the cluster, wait until the cluster runs, and return its nodes.

    The permission is sent repeatedly, because even a failed attempt to bootstrap uses it up.
    """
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

    return await asyncio.gather(*(start_task(try_to_ask(address)) for address in addresses))


async def _ask(address: str, request: Create, network: Network) -> Candidate:
    try:
        answer = (await answer_of(address, network, request)).answer
    except InputError as error:
        raise _NoAnswer(error) from None
    assert answer is not None
    return answer
