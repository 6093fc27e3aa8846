"""Handles tools that a rolling upgrade adds to a logged service (``members.rollout``), across restarts and eras.

A new tool, such as a further map, is *pending* until all members have it. It is then *enabled*, and a joiner without it
is refused.

Suppose that only C runs a release with a further map, all members lose power, and C restarts the service. If C enabled
the map, it would refuse A and B forever. So each write to a log names the enabled tools. Any other tool is pending
after a restart, unless all members in the lobby have it, as they do after a stop for a new release. The member that has
restarted the service is alone at first, so it waits for the others before it asks who has the tool.

A tool that is new to a restored service may have handed out ids before the restore. So it begins in the current era.

A log contains the initial data of a pending tool, so that enabling the tool needs a checkpoint only if that changes the
data. Until then the data is *unused*. The next release may lack the tool or initialize it differently, so a restart
neither loads nor retains unused data.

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
"""The entry through which the members that wait for a restart ask each other which tools they have."""
JOIN_SECONDS: Final = 30
"""How long a member with a new tool waits for more members before a restart, and afterwards for them to join."""


class NewTools:
    """Decides when a restarted service may enable the tools that this member's program has, but its log lacks.

    A tool, such as a map, is identified by the name of its state in the service.
    """

    def __init__(
        self, member: MemberInterface, driver: MachineDriver, checkpoints: Checkpoints, retained: RetainedItems
    ) -> None:
        self._member, self._driver = member, driver
        self._checkpoints, self._retained = checkpoints, retained
        self._lacked: set[str] = set()  # the new tools that another member may lack, as of the restart
        self._expected: set[str] = set()  # the nodes that were in the lobby then
        member.rollout.until_enough_members = self._until_enough_members
        member.rollout.first_values.on_logged_change = checkpoints.outdate

    def register(self) -> None:
        """Arrange for each replicated item to be told the current era when the item is enabled in a rolling upgrade.

        Call this after all tools have been added to the service.
        """
        for state, replica in self._replicas().items():
            start = Start(partial(self._era_for, replica), partial(self._begin, replica))
            self._member.rollout.starts.setdefault(state, start)  # the semaphores have one of their own

    def wait_for_more(self, survey: Survey, seconds: float) -> bool:
        """Return whether to delay a restart because too few members are present to enable this member's new tools.

        A restart now would refuse the clients of those tools. ``seconds`` is the time waited so far. There is no delay
        after ``JOIN_SECONDS``, or if recovery was forced.
        """
        log = self._driver.machine.log
        has_half = survey.listing.has_half(Mark(nodes=tuple(survey.marks), holders=log.holders))
        return bool(self._new_to(log)) and not has_half and not survey.forced and seconds < JOIN_SECONDS

    async def ask_lobby(self, lobby: Service, nodes: Collection[str]) -> None:
        """Find out which of this member's new tools the waiting members at ``nodes`` have too.

        Call this before restarting the service. A tool that all of them have can be enabled at once, provided that they
        are enough to acknowledge updates. Otherwise nobody is asked, and all new tools stay pending.
        """
        machine = self._driver.machine
        self._lacked, self._expected = self._new_to(machine.log), set(nodes)
        if self._lacked and self._driver.listing().has_half(Mark(nodes=tuple(nodes), holders=machine.replica.holders)):
            with contextlib.suppress(CallFailed):
                replies = await lobby.ask(OWN_TOOLS, returns=list[str])
                if {self._member.service.node.address_of(reply.sender) for reply in replies} >= set(nodes):
                    self._lacked -= self._lacked.intersection(*replies.bodies)

    def restart(self, items: Collection[str]) -> None:
        """After a restart, set to pending (not usable yet) each new tool that some other member may lack.

        ``items`` names the items that are loaded from the log. Any other enabled item is told the current era.

        Spec: Rollout!Restart.
        """
        mark = self._driver.machine.replica
        if self._new_to(self._driver.machine.log):
            self._member.rollout.restarted(self._lacked)
        if 0 < mark.era < mark.starts:  # otherwise all tools hear of the era anyway
            for state, replica in self._replicas().items():
                if replica.name not in items and state not in self._member.rollout.pending:
                    replica.begin_era(mark.era)

    def _new_to(self, log: Mark) -> set[str]:
        """Return the names of this program's tools that ``log`` does not list as enabled.

        The log of an older release lists no tools at all. The result is then empty.
        """
        if not log.content.tools and not log.content.unused:
            return set()
        return self._member.service.states.keys() - {RECOVERY, *log.content.tools}

    def _replicas(self) -> dict[str, Replica]:
        member = self._member
        states = {name: member.states.logged.get(name, state) for name, state in member.service.states.items()}
        return {name: state for name, state in states.items() if isinstance(state, Replica)}

    async def _until_enough_members(self) -> None:
        """Wait until enough members have joined for new tools to be enabled safely.

        Enabling a tool shuts out every member that lacks it. So the members must first be numerous enough to
        acknowledge updates on their own. After a restart, this also waits a limited time for the members that were in
        the lobby.
        """
        member, machine = self._member, self._driver.machine
        expected, self._expected = self._expected, set()
        if expected:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(JOIN_SECONDS):
                    await member.until(lambda: expected.issubset(machine.replica.nodes))
        await member.until(lambda: not member.is_logged or self._driver.listing().has_half(machine.replica))

    async def _era_for(self, replica: Replica) -> int | None:
        """Return the era to pass to ``begin_era`` of a newly enabled item, or None if the item need not be told.

        An item need not be told if there has been no era, if its data has no ``begin_era``, or if it was retained in
        the log.
        """
        era = self._driver.machine.replica.era
        if not era or not hasattr(replica.data, "begin_era") or retained_name(replica.name) in self._retained.names():
            return None
        return era

    def _begin(self, replica: Replica, era: int | None) -> None:
        if era:
            replica.begin_era(era)
            self._checkpoints.outdate()
