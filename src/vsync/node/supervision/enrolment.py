"""Enrolment: how a node that is not in the list of nodes gets there, with one reachable address and the key.

It asks its contacts for the list, and then to add it, or to change its address if it has moved with its data directory.
From then on it is admitted like any node that has restarted (``vsync.node.lifecycle.discovery``).

A host name stands for all its addresses. If the setting ``cluster`` is such a name and none of those nodes is in a
cluster, they are the first list.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Final

from msgspec.structs import replace

from vsync.errors import InputError
from vsync.node.host.log import Log
from vsync.node.lifecycle.interface import Effect
from vsync.node.lifecycle.machine import LifecycleMachine
from vsync.node.lifecycle.roster import first_list, node_at
from vsync.node.net.network import Network, describe_error
from vsync.node.net.requests import answer_of
from vsync.node.values.frames import Nodes, NodesAnswer
from vsync.node.values.settings import normalized, split

RETRY_SECONDS: Final = 0.25


class Enrolment:
    """The enrolment of one node. ``problem`` says why its last try has failed.

    ``unanswered`` has the contacts from which its last complete try had no answer; all of them before that.

    ``handle`` gives the machine an input: a contact's list, a possible first list, or a refusal.
    """

    def __init__(
        self, machine: LifecycleMachine, network: Network, handle: Callable[[Callable[[], list[Effect]]], None]
    ) -> None:
        self.problem = ""
        self._machine = machine
        self._roster = roster = machine.roster
        self._settings = roster.settings
        self.unanswered = roster.settings.join
        self._network = network
        self._handle = handle
        self._foreign: set[str] = set()  # the contacts that were reported
        self._log = Log(roster.settings.address)

    async def run(self, is_needed: Callable[[], bool]) -> None:
        """Ask the contacts whenever that ``is_needed``, until this is cancelled."""
        while True:
            if is_needed():
                await self._try()
            await asyncio.sleep(RETRY_SECONDS)

    async def _try(self) -> None:
        """Ask all contacts at once, and continue with the first that is ready, since others may never answer."""
        addresses, silent = await self._contacts()
        others = [address for address in addresses if split(address) != split(self._settings.address)]
        asking = [asyncio.create_task(self._ask(address, Nodes())) for address in others]
        try:
            for next_answer in asyncio.as_completed(asking):
                address, answer = await next_answer
                if answer and answer.running:
                    return await self._enrol(address, answer)
                silent += [] if answer else [address]
        finally:
            for task in asking:
                task.cancel()
        self.unanswered = tuple(sorted(silent)) if self._settings.join else ()
        if self._settings.names_nodes and others and others != addresses:
            settings = replace(self._settings, cluster=(self._settings.address, *others), machines=())
            cluster = self._roster.name_for(settings.digest)
            self._handle(lambda: self._machine.first_list_found(cluster, first_list(settings)))
        elif not others and addresses:
            self.problem = f"{', '.join(self._settings.contacts)} has no address but that of this node"

    async def _contacts(self) -> tuple[list[str], list[str]]:
        """Return the addresses of the contacts, and the names that have none."""
        addresses: list[str] = []
        unknown: list[str] = []
        for contact in self._settings.contacts:
            try:
                addresses += await self._network.addresses_of(contact)
            except OSError as error:
                self.problem = f"cannot reach a node at {contact}: {describe_error(error)}"
                unknown.append(contact)
        return list(dict.fromkeys(addresses)), unknown

    async def _enrol(self, address: str, answer: NodesAnswer) -> None:
        roster, settings = self._roster, self._settings
        was_listed = roster.cluster == answer.cluster and roster.number
        if node_at(answer.nodes, own := normalized(settings.address)) or (was_listed and roster.is_removed):
            self.problem = ""
        elif was_listed and self._machine.seen.has_logs and answer.nodes.version < roster.listed.version:
            self.problem = f"{address} has an earlier list of nodes, and may be in a second cluster"
        elif was_listed:
            _, moved = await self._ask(address, Nodes("move", own, roster.number, settings.machine, settings.voting))
            if moved and moved.refusal:  # a copy that kept asking would replace the original at its next restart
                why = f"cannot become the address of node {roster.number}, because {moved.refusal}"
                self._handle(lambda: self._machine.refused(why))
        else:
            await self._ask(address, Nodes("add", own, 0, settings.machine, settings.voting))

    async def _ask(self, address: str, request: Nodes) -> tuple[str, NodesAnswer | None]:
        try:
            answer = (await answer_of(address, self._network, request)).answer
        except InputError as error:
            causes = f"it {self._network.key_mismatch()}, or it runs an older release"
            self.problem = str(error).replace("pass the key of its cluster with --key or VSYNC_KEYS", causes)
            return address, None
        if answer is None or ((self._roster.has_run or answer.running) and not self._roster.may_enter(answer.cluster)):
            self.problem = f"{address} is in another cluster than this node's data directory: correct the address"
            if address not in self._foreign:
                self._foreign.add(address)
                remedy = "to enter that cluster, start this node with an empty data directory"
                self._log.warning("the setting join names another cluster", contact=address, remedy=remedy)
            return address, None
        if answer.running or answer.nodes.version or (answer.nodes.nodes and not self._settings.names_nodes):
            self._handle(lambda: self._machine.list_learned(answer.cluster, answer.nodes, runs=bool(answer.running)))
        if answer.refusal:
            self.problem = f"{address} refuses, because {answer.refusal}"
        elif not answer.running:
            self.problem = f"{address} is not ready"
        return address, answer
