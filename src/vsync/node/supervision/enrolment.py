"""Enrolment: how a node that is not in the list of nodes gets there, with one reachable address and the key.

It asks its contacts for the list, and then to add it, or to change its address if it has moved with its data directory.
From then on it is admitted like any node that has restarted (``vsync.node.lifecycle.discovery``).

A non-voter that has lost its entry cannot tell whether it was removed, or has only made room in a full list. So it asks
to be added, and stops if the cluster answers that it was removed. It does the same if another client has taken over its
entry, or if voters without data directories have all restarted, and so have forgotten it.

A node with restored data says so whenever it asks. That is how ``vsync member init`` finds it if no ``join`` names it.

A host name stands for all its addresses. If the setting ``cluster`` is such a name and none of those nodes is in a
cluster, they are the first list.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from vsync.errors import InputError
from vsync.node.host.log import Log
from vsync.node.host.tasks import start_task
from vsync.node.lifecycle.interface import Effect
from vsync.node.lifecycle.machine import WAS_REMOVED, LifecycleMachine
from vsync.node.lifecycle.roster import first_list, node_at, numbers_of
from vsync.node.net.network import Network, describe_error
from vsync.node.net.requests import ANSWER_SECONDS, PASS_A_KEY, answer_of
from vsync.node.storage.persistent_state import mark_as_copy
from vsync.node.supervision.node_changes import BARRED, STILL_RUNNING
from vsync.node.values.frames import Nodes, NodesAnswer
from vsync.node.values.settings import normalized, split

RETRY_SECONDS: Final = 0.25
FOREIGN: Final = (
    "correct the address. To enter that cluster, give this node another data directory, and keep the present one, "
    "which may have the only copy of its data"
)
NOT_RESTORED: Final = (
    "keep this directory, because that cluster lacks the restored data. To serve it, stop the other nodes, set their "
    "directories aside, start them with new ones, and run `vsync member init` with the address of this node"
)


class Enrolment:
    """Gets this node into the cluster's list of nodes, by asking the addresses in its settings (its contacts).

    ``handle`` is called with a function that gives the lifecycle machine an input, such as a list that a contact has
    sent.
    """

    def __init__(
        self, machine: LifecycleMachine, network: Network, handle: Callable[[Callable[[], list[Effect]]], None]
    ) -> None:
        self._machine = machine
        self._roster = roster = machine.roster
        self._settings = roster.settings
        self._silent = roster.settings.join
        self._names: dict[str, str] = {}  # for each address, the contact that has resolved to it
        self._network = network
        self._handle = handle
        self._problems: dict[str, str] = {}  # why each contact was of no use when it was last asked
        self._objection = ""  # why the running cluster has not added this node
        self._foreign: set[str] = set()  # the contacts that are in another cluster
        self._log = Log(roster.settings.address)

    @property
    def unanswered(self) -> tuple[str, ...]:
        """The addresses in the setting ``join`` that did not answer in the last complete round; initially all of them.

        A node that the cluster lists by host name appears under that name. Its IP address would be mistaken for an
        unlisted node, for which a restart waits.
        """
        contacts = []
        for address in self._silent:
            name = self._names.get(address, address)
            contacts.append(name if name != address and node_at(self._roster.listed, name) else address)
        return tuple(contacts)

    @property
    def problem(self) -> str:
        """Why the last attempt to get into the list of nodes has failed, or "" if no reason is known.

        The text does not depend on the order of the answers. Otherwise it would keep changing, and be logged at each
        attempt.
        """
        contacts = sorted(self._problems, key=lambda contact: (contact not in self._foreign, contact))
        return self._objection or next(map(self._problems.get, contacts), None) or ""

    @property
    def has_found_cluster(self) -> bool:
        """Whether a running cluster was found that does not accept this node.

        In that case, the operator must not be advised to create a cluster.
        """
        return bool(self._objection or self._foreign)

    async def run(self) -> None:
        """Ask the contacts to add this node whenever it may be missing from the list of nodes. Runs until cancelled."""
        while True:
            if self._is_needed():
                await self._try()
            await asyncio.sleep(RETRY_SECONDS)

    def _is_needed(self) -> bool:
        """Return whether to ask the contacts, because this node may be missing from the cluster's list of nodes.

        The sign is that no running node has connected, as it would if this node were in its list.
        """
        machine = self._machine
        running = {number for number, hello in machine.seen.heard.items() if hello.system}
        if machine.may_forget_list:  # its own site, and those of other non-voters, may be left from an ended system
            return running <= numbers_of(self._roster.listed, "non-voter")
        return not (machine.discovery.system or running)

    async def _try(self) -> None:
        """Ask all contacts at once, and continue with the first that is ready, since others may never answer."""
        addresses, silent = await self._contacts()
        others = [address for address in addresses if split(address) != split(self._settings.address)]
        self._problems = {each: problem for each, problem in self._problems.items() if each in (*others, *silent)}
        if addresses and not others:
            self._problems[""] = f"{', '.join(self._settings.contacts)} has no address but that of this node"
            self._problems[""] += ". To enter a cluster that runs, name one of its nodes in the setting join"
        asking = [start_task(self._ask(address, Nodes())) for address in others]
        try:
            for next_answer in asyncio.as_completed(asking):
                address, answer = await next_answer
                if answer and answer.running:
                    return await self._enrol(address, answer)
                silent += [] if answer else [address]
        finally:
            for task in asking:
                task.cancel()
        self._objection = ""
        self._silent = tuple(sorted(silent)) if self._settings.join else ()
        if self._settings.names_nodes and others and others != addresses:
            settings = replace(self._settings, cluster=(self._settings.address, *others), machines=())
            cluster = self._roster.name_for(settings.digest)
            self._handle(lambda: self._machine.first_list_found(cluster, first_list(settings)))

    async def _contacts(self) -> tuple[list[str], list[str]]:
        """Resolve the addresses in the settings at which this node asks for the list of nodes.

        Returns the addresses to ask, and the host names that could not be resolved.
        """
        addresses: list[str] = []
        unknown: list[str] = []
        for contact in self._settings.contacts:
            try:
                found = await self._network.addresses_of(contact)
                addresses += found
                self._names |= dict.fromkeys(found, contact)
            except OSError as error:
                self._problems[contact] = f"cannot reach a node at {contact}: {describe_error(error)}"
                unknown.append(contact)
        if self._settings.join and self._roster.moved_from:  # the others cannot call it, and ``join`` may be outdated
            addresses += [each for each in self._roster.addresses.values() if each != self._roster.moved_from]
        elif self._roster.is_removed and self._machine.may_return:
            addresses += [node.address for node in self._roster.listed.nodes if node.role == "voter"]
        return list(dict.fromkeys(addresses)), unknown

    async def _enrol(self, address: str, answer: NodesAnswer) -> None:
        roster, settings = self._roster, self._settings
        was_listed = roster.cluster == answer.cluster and roster.number
        if node_at(answer.nodes, settings.address) or (was_listed and self._machine.is_dismissed):
            self._objection, self._problems = "", {}
        elif was_listed and self._machine.seen.has_logs and answer.nodes.version < roster.listed.version:
            self._objection = "the nodes that run have an earlier list of nodes, and may be a second cluster"
        elif was_listed and self._machine.may_forget_list and answer.nodes != roster.listed:
            # Just after the node has learned a list, an earlier one only shows that the answer or its sender is late.
            if self._machine.is_idle_for(ANSWER_SECONDS):
                self._handle(lambda: self._machine.list_forgotten(answer.nodes))
        elif was_listed and not roster.is_removed:
            request = Nodes("move", number=roster.number, machine=settings.machine, voting=settings.voting)
            _, moved = await self._ask(address, request)
            if roster.is_removed:
                return  # the answer has shown that it has lost its entry meanwhile, so there is nothing to move
            if moved and STILL_RUNNING in moved.refusal and self._machine.may_return and not self._machine.stored.logs:
                # Another client has got its old address. With neither a vote nor a log, any entry is as good.
                await self._add(address, voting=False)
            elif moved and moved.refusal:  # a copy that kept asking would replace the original at its next restart
                why = f"cannot become the address of node {roster.number}, because {moved.refusal}"
                if STILL_RUNNING in moved.refusal and settings.directory:  # and systemd may start it again
                    why += f". {mark_as_copy(Path(settings.directory))}"
                self._handle(lambda: self._machine.refused(why))
        else:
            voting = settings.voting and not was_listed  # only a non-voter returns
            await self._add(address, voting=voting, listed_at=roster.listed_at)
            if was_listed and BARRED in self._objection:
                self._handle(lambda: self._machine.refused(WAS_REMOVED))

    async def _add(self, address: str, *, voting: bool, listed_at: str = "") -> None:
        request = Nodes("add", machine=self._settings.machine, voting=voting, listed_at=listed_at)
        _, added = await self._ask(address, request)
        self._objection = f"the cluster refuses, because {added.refusal}" if added and added.refusal else ""

    async def _ask(self, address: str, request: Nodes) -> tuple[str, NodesAnswer | None]:
        own, is_restored = normalized(self._settings.address), self._roster.is_restored
        request = replace(request, address=own, from_node=True, is_restored=is_restored)
        try:
            answer = (await answer_of(address, self._network, request)).answer
        except InputError as error:
            causes = f"it {self._network.key_mismatch()}"
            self._problems[address] = str(error).replace(PASS_A_KEY, causes)
            return address, None
        if answer is None or ((self._roster.has_run or answer.running) and not self._roster.may_enter(answer.cluster)):
            remedy = NOT_RESTORED if is_restored else FOREIGN
            self._problems[address] = f"{address} is in another cluster than this node's data directory: {remedy}"
            if address not in self._foreign:
                self._foreign.add(address)
                self._log.warning("the setting join names another cluster", contact=address, remedy=remedy)
            return address, None
        has_list = answer.nodes.version or (answer.nodes.nodes and not self._settings.names_nodes)
        # A contact that is not ready may be another non-voter, with the very list that the voters have forgotten.
        is_returning = self._roster.is_removed and self._machine.may_forget_list
        if answer.running or (has_list and not is_returning):
            self._handle(lambda: self._machine.list_learned(answer.cluster, answer.nodes, runs=bool(answer.running)))
        self._foreign.discard(address)
        if answer.running:
            self._problems.pop(address, None)
        else:
            self._problems[address] = f"{address} is not ready"
        return address, answer
