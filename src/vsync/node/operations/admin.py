"""``Admin``: lists and changes the nodes of a running cluster, from any host that has the key.

Spec: SiteViewsNodes.
"""

from __future__ import annotations

import asyncio
import contextlib
import math
import os
from collections.abc import Sequence
from typing import Final

from attrs import frozen

from vsync.errors import InputError, VsyncError
from vsync.node.host.log import Log
from vsync.node.lifecycle.roster import node_at
from vsync.node.net.network import Network
from vsync.node.net.operator_network import OperatorNetwork
from vsync.node.net.requests import answer_of
from vsync.node.operations.kept_directories import note_whether_holder, reason_to_keep
from vsync.node.values.frames import NAME_MAX, Nodes, NodesAnswer
from vsync.node.values.settings import normalized, split_list
from vsync.types import ListedNode, Role

POLL_SECONDS: Final = 0.05
KEEP_UNTIL: Final = (
    "Also keep each directory that an application there was given, or passes to Recovery, since the log may be in "
    "that. Start the members that are missing. The directories may go once `vsync member list {address}` no longer "
    "says to keep them, or names only services that you have retired. If the data is lost before that, see "
    "docs/operations/change-nodes.md"
)


class ChangeUnconfirmed(VsyncError, TimeoutError):
    """A change of the list of nodes was not confirmed in time. It may still take effect."""


@frozen
class NodeInfo:
    """A node in the list of a cluster.

    Attributes:
        number: Its number, as in ``Node.number``.
        address: Where the other nodes reach it.
        machine: The name of its host.
        role: ``"voter"``; ``"learner"``, a new node that votes once it has its states; or ``"non-voter"``.
        running: Whether it is in the current view. None if the node that was asked is not ready, and cannot tell.
    """

    number: int
    address: str
    machine: str
    role: Role
    running: bool | None


class Admin:
    """Lists and changes the nodes of a running cluster: ``await Admin("10.0.0.1:7001").add("10.0.0.4:7001")``.

    A change returns when all running nodes have stored it. If the node that was asked fails meanwhile, the voters are
    asked.

    Args:
        address: The address of any node, or several to try.
        keys: Key files of the cluster. By default they come from ``VSYNC_KEYS``. Without any, loopback addresses get
            the user's key, unless ``VSYNC_INSECURE`` is set.
        timeout_seconds: How long a change may take.
        network: Internal. Replaces the network.

    Raises:
        InputError: The address is invalid, or a key cannot be read.
    """

    def __init__(
        self,
        address: str | Sequence[str],
        *,
        keys: Sequence[str | os.PathLike[str]] | None = None,
        timeout_seconds: float = 30,
        network: Network | None = None,
    ) -> None:
        self._contacts = [*map(normalized, split_list(address) if isinstance(address, str) else address)]
        if not self._contacts:
            raise InputError("no address: pass that of any node, such as 127.0.0.1:7001")
        self._network = network or OperatorNetwork(keys)
        self._timeout_seconds = timeout_seconds

    async def nodes(self) -> list[NodeInfo]:
        """List the nodes. A node that has lost its majority answers too, with the last list that it knows.

        Returns:
            The nodes, in the order of their numbers.

        Raises:
            InputError: No node answers.
        """
        return described(await self._first_answer())

    async def add(self, address: str, *, machine: str = "", voting: bool = True) -> list[NodeInfo]:
        """Add a node, which may start later. A node with the setting ``join`` does this itself.

        Args:
            address: The address of the new node.
            machine: The name of its host. Defaults to the host in its address.
            voting: Whether it becomes a voter once it has its states.

        Returns:
            The nodes after the change.

        Raises:
            InputError: The node is in the list already, the change is refused, or no node answers.
            ChangeUnconfirmed: The time is up.
        """
        _check_name(machine)
        address = normalized(address)
        answer, waited = await self._current_answer()
        if node := node_at(answer.nodes, address):
            raise InputError(f"{address} is in the cluster already, as node {node.number}")
        return await self._repeat(Nodes("add", address, 0, machine, voting), waited)

    async def remove(self, node: str | int) -> list[NodeInfo]:
        """Remove a node. If it is running, it stops.

        Unless a majority of each logged service's remaining nodes has its latest log, this warns through the logger
        ``vsync``. Then keep the directories of the node and its applications while ``vsync member list`` says so.

        Args:
            node: Its address or its number.

        Returns:
            The nodes after the change.

        Raises:
            InputError: There is no such node, the change would cost the majority, or no node answers.
            ChangeUnconfirmed: The time is up.
        """
        answer, waited = await self._current_answer()
        old = _find_node(answer, node)
        nodes = await self._remove(Nodes("remove", old.address), waited)
        await self._check_copies(old.address, nodes)
        return nodes

    async def replace(self, node: str | int, address: str, *, machine: str = "") -> list[NodeInfo]:
        """Remove a node, and then add another one with its number, unless that is a learner already.

        Like ``remove``, this logs a warning if the old data directory must be kept.

        Args:
            node: The address or the number of the old node.
            address: The address of the new node.
            machine: The name of the new host. Defaults to the host in its address.

        Returns:
            The nodes after the change.

        Raises:
            InputError: There is no such node, the new one votes already, the change is refused, or no node answers.
            ChangeUnconfirmed: The time is up. The old node may have been removed; then add the new one.
        """
        _check_name(machine)
        address = normalized(address)
        answer, waited = await self._current_answer()
        try:
            old = _find_node(answer, node)
        except InputError as error:
            if node_at(answer.nodes, address):
                raise
            raise InputError(f"{error}. To finish a replacement that was interrupted, add {address}") from None
        if (new := node_at(answer.nodes, address)) == old:
            raise InputError(f"node {old.number} has the address {address} already: just start the new host there")
        if new and new.role != "learner":
            raise InputError(
                f"{address} is in the cluster already, as node {new.number}: "
                f"name a new address, or if that node is to take the place of {old.address}, only remove this one"
            )
        try:
            await self._remove(Nodes("remove", old.address, successor=address), waited)
        except ChangeUnconfirmed as error:
            raise ChangeUnconfirmed(f"{error}. If the node does get removed, add {address} to finish") from None
        nodes: list[NodeInfo] = []
        try:
            nodes = await self.request(Nodes("add", address, old.number, machine, old.role != "non-voter"))
        finally:  # the old node is gone in any case
            await self._check_copies(old.address, nodes)
        return nodes

    async def request(self, request: Nodes) -> list[NodeInfo]:
        """Send a request about the list of nodes until the cluster has carried it out, and return the resulting nodes.

        Whenever a node does not answer or has no majority, the next node is asked.
        """
        return await self._repeat(request, waited=0)

    async def _repeat(self, request: Nodes, waited: float) -> list[NodeInfo]:
        delay = ""
        try:
            async with self._timeout(waited):
                while True:
                    try:
                        answer = await self._ask(self._contacts[0], request)
                    except InputError:
                        answer = None
                    delay = answer.delay if answer else delay
                    if answer and answer.refusal:
                        raise InputError(answer.refusal)
                    if answer and answer.is_done:
                        return described(answer)
                    if not (answer and answer.running):
                        self._contacts.append(self._contacts.pop(0))
                    await asyncio.sleep(POLL_SECONDS)
        except TimeoutError:
            raise ChangeUnconfirmed(
                f"no majority has confirmed within {self._timeout_seconds:g} s to {request.action} {request.address}, "
                "but that may still happen: check `vsync status` and `vsync member list`"
                + (f". It has had to wait, because {delay}" if delay else "")
            ) from None

    async def _remove(self, request: Nodes, waited: float) -> list[NodeInfo]:
        await note_whether_holder(request.address, self._contacts[0], self._network)
        try:
            return await self._repeat(request, waited)
        except ChangeUnconfirmed:  # it may still take effect
            await self._check_copies(request.address, [])
            raise

    async def _check_copies(self, removed: str, nodes: list[NodeInfo]) -> None:
        """Log a warning to keep the data directory of the node ``removed``, if its logs may still be needed.

        There is no warning if one of the remaining ``nodes`` confirms that enough of them have the latest logs.
        """
        running = [node.address for node in nodes if node.running]
        if reason := await reason_to_keep(running, self._network):
            contact = next((each for each in (*running, *self._contacts) if each != removed), removed)
            self._warn(removed, reason, KEEP_UNTIL.format(address=contact))

    def _warn(self, removed: str, reason: str, remedy: str) -> None:
        Log(removed).warning("keep the data directory of the removed node", reason=reason, remedy=remedy)

    def _timeout(self, waited: float = 0) -> asyncio.Timeout:
        """Return a timeout for the rest of a change, of which ``waited`` seconds have already been used."""
        return asyncio.timeout(self._timeout_seconds - waited if self._timeout_seconds < math.inf else None)

    async def _current_answer(self) -> tuple[NodesAnswer, float]:
        """Wait for a node that has a majority, and return its list of nodes and the seconds waited.

        That node is asked first from now on. A change must not be based on the answer of a node without a majority,
        whose node numbers may be outdated. If such a node has a new disk, it also knows of no logged service.
        """
        answer = await self._first_answer()
        loop = asyncio.get_running_loop()
        began = loop.time()
        try:
            async with self._timeout():
                while not answer.running:
                    await asyncio.sleep(POLL_SECONDS)
                    self._contacts.append(self._contacts.pop(0))
                    with contextlib.suppress(InputError):
                        answer = await self._ask(self._contacts[0], Nodes())
        except TimeoutError:
            raise ChangeUnconfirmed(
                f"no majority has confirmed the list of nodes within {self._timeout_seconds:g} s, "
                "so nothing was changed: check `vsync status`"
            ) from None
        return answer, loop.time() - began

    async def _first_answer(self) -> NodesAnswer:
        """Ask the known nodes in turn for the list of nodes, and return the first answer.

        If no node answers, this raises the error of the first node.
        """
        errors = []
        for address in list(self._contacts):
            try:
                return await self._ask(address, Nodes())
            except InputError as error:
                errors.append(error)
        raise errors[0]

    async def _ask(self, address: str, request: Nodes) -> NodesAnswer:
        answer = (await answer_of(address, self._network, request)).answer
        assert answer is not None
        # Non-voters may be clients that have long gone, and each would use up seconds of the timeout.
        further = [node.address for node in answer.nodes.nodes if node.role != "non-voter"]
        self._contacts = list(dict.fromkeys([address, *self._contacts, *further]))
        if answer.running:  # the list is current, so forget the nodes that are gone
            self._contacts[1:] = [each for each in self._contacts[1:] if node_at(answer.nodes, each)]
        return answer


def _check_name(machine: str) -> None:
    if len(machine) > NAME_MAX:
        raise InputError(f"the name of a host may have {NAME_MAX} characters at most: choose a shorter one")


def _find_node(answer: NodesAnswer, name: str | int) -> ListedNode:
    nodes = answer.nodes.nodes
    if str(name).isdecimal():
        found = next((node for node in nodes if node.number == int(name)), None)
    else:
        found = node_at(answer.nodes, str(name))
    if found is None:
        listed = ", ".join(f"{node.number} at {node.address}" for node in nodes)
        raise InputError(f"the cluster has no node {name}. Its nodes are {listed}")
    return found


def described(answer: NodesAnswer) -> list[NodeInfo]:
    """Convert the list of nodes in a node's answer to ``NodeInfo`` objects."""
    return [
        NodeInfo(n.number, n.address, n.machine, n.role, n.number in answer.running if answer.running else None)
        for n in answer.nodes.nodes
    ]
