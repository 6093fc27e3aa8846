"""Adding tools to a logged service (``members.rollout``), across restarts and eras.

Suppose that only c runs a release with a further map, all lose power, and c restarts the service. If it enabled the
map, it would refuse a and b for ever. So each write of a log names the tools that are enabled. Any other tool is
pending after a restart, unless all members in the lobby have it, as after a stop for a new release. And the member that
has restarted the service, being alone at first, waits for the others before it asks who has the tool.

A tool that is new to a restored service may have handed out ids before the restore. So it begins in the present era.

A log has the initial data of a pending tool, so that enabling it needs a checkpoint only if that changes the data.
Until then it is *unused*: the next release may lack the tool or begin it differently, so a restart neither loads nor
retains it.

Spec: Rollout (Restart, Propose).
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Collection
from functools import partial
from typing import Final

from vsync.node.durability.marks import Mark
from vsync.node.durability.restarts import Survey
from vsync.tools.durability.checkpoints import Checkpoints
from vsync.tools.durability.driver import MachineDriver
from vsync.tools.durability.retained import RetainedItems, retained_name
from vsync.tools.members.interface import MemberInterface
from vsync.tools.members.replica import Replica
from vsync.tools.members.rollout import RECOVERY, Start
from vsync.tools.members.service import Service
from vsync.tools.rpc.envelopes import OWN
from vsync.tools.rpc.replies import CallFailed

OWN_TOOLS: Final = OWN + "own tools"
"""The entry of a lobby by which a member names the states of its service."""
JOIN_SECONDS: Final = 30
"""How long new tools wait for more members to come to the lobby, and then for those to join."""


class NewTools:
    """The tools of one member that its log does not have as enabled, by the names of their states."""

    def __init__(
        self, member: MemberInterface, driver: MachineDriver, checkpoints: Checkpoints, retained: RetainedItems
    ) -> None:
        self._member, self._driver = member, driver
        self._checkpoints, self._retained = checkpoints, retained
        self._lacked: set[str] = set()  # those that another member may lack, as of the restart
        self._expected: set[str] = set()  # the nodes that were in the lobby then
        member.rollout.until_enough_members = self._until_enough_members
        member.rollout.first_values.on_logged_change = checkpoints.outdate

    def register(self) -> None:
        """Have each item told of the era when it is enabled. Call this once the service has all its tools."""
        for state, replica in self._replicas().items():
            start = Start(partial(self._era_for, replica), partial(self._begin, replica))
            self._member.rollout.starts.setdefault(state, start)  # the semaphores have one of their own

    def wait_for_more(self, survey: Survey, seconds: float) -> bool:
        """Whether to stay in a lobby that is too small to enable a new tool, whose clients would be refused."""
        log = self._driver.machine.log
        has_half = survey.listing.has_half(Mark(nodes=tuple(survey.marks), holders=log.holders))
        return bool(self._new_to(log)) and not has_half and not survey.forced and seconds < JOIN_SECONDS

    async def ask_lobby(self, lobby: Service, nodes: Collection[str]) -> None:
        """Find out which new tools the members at these nodes have, before this one restarts the service."""
        machine = self._driver.machine
        self._lacked, self._expected = self._new_to(machine.log), set(nodes)
        if self._lacked and self._driver.listing().has_half(Mark(nodes=tuple(nodes), holders=machine.replica.holders)):
            with contextlib.suppress(CallFailed):
                replies = await lobby.ask(OWN_TOOLS, returns=list[str])
                if {self._member.service.node.address_of(reply.sender) for reply in replies} >= set(nodes):
                    self._lacked -= self._lacked.intersection(*replies.bodies)

    def restart(self, items: Collection[str]) -> None:
        """Set the pending tools, given the items that are loaded from the log.  Spec: Rollout!Restart."""
        mark = self._driver.machine.replica
        if self._new_to(self._driver.machine.log):
            self._member.rollout.restarted(self._lacked)
        if 0 < mark.era < mark.starts:  # otherwise all tools hear of the era anyway
            for state, replica in self._replicas().items():
                if replica.name not in items and state not in self._member.rollout.pending:
                    replica.begin_era(mark.era)

    def _new_to(self, log: Mark) -> set[str]:
        """The log of an older release names no tools, so all count as enabled."""
        if not log.content.tools and not log.content.unused:
            return set()
        return self._member.service.states.keys() - {RECOVERY, *log.content.tools}

    def _replicas(self) -> dict[str, Replica]:
        member = self._member
        states = {name: member.states.logged.get(name, state) for name, state in member.service.states.items()}
        return {name: state for name, state in states.items() if isinstance(state, Replica)}

    async def _until_enough_members(self) -> None:
        """Members that are too few to acknowledge an update must not shut out those that they need for it."""
        member, machine = self._member, self._driver.machine
        expected, self._expected = self._expected, set()
        if expected:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(JOIN_SECONDS):
                    await member.until(lambda: expected.issubset(machine.replica.nodes))
        await member.until(lambda: not member.is_logged or self._driver.listing().has_half(machine.replica))

    async def _era_for(self, replica: Replica) -> int | None:
        """None if the item has heard of each era."""
        era = self._driver.machine.replica.era
        if not era or not hasattr(replica.data, "begin_era") or retained_name(replica.name) in self._retained.names():
            return None
        return era

    def _begin(self, replica: Replica, era: int | None) -> None:
        if era:
            replica.begin_era(era)
            self._checkpoints.outdate()
