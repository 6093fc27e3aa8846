"""The clients at a flapping node wait until it has stayed up for the probation of its member.

If a node crashes while its client has an update in flight, no member can deliver a later update until the node is
excluded. So a client in a crash loop would stall the service at each crash, just as a member would.

A process asks a service for its entries before its first call. The members delay that answer, which needs nothing of
the client.

A node whose link keeps failing also counts as flapping, although its programs never stop. Their sessions would expire
during a probation. So the clients at a node need not wait once one of them has renewed a session there.
"""

from __future__ import annotations

import asyncio
import math

from vsync.node.durability.sickness import SicknessMachine
from vsync.tools.members.interface import MemberInterface
from vsync.tools.rpc.request import Request
from vsync.types import Address


class WaitingClients:
    """The questions for the entries that one member has not answered yet."""

    def __init__(self, member: MemberInterface, machine: SicknessMachine) -> None:
        self._member, self._machine = member, machine
        self._waiting: dict[str, list[Request]] = {}  # by the address of the node
        self._up_since: dict[str, tuple[int, float]] = {}  # by node: its latest incarnation, and when that was heard

    def clear(self) -> None:
        """Drop the questions, since this member leaves."""
        self._waiting.clear()

    def heard_from(self, sender: Address) -> str:
        """Note that the site of this process is up, and return the address of its node."""
        node = self._member.service.node.address_of(sender)
        if sender.incarnation > self._up_since.get(node, (0, 0))[0]:
            self._up_since[node] = sender.incarnation, asyncio.get_running_loop().time()
        return node

    def release_due(self) -> None:
        """Answer the clients that have waited long enough, or whose node has a member again."""
        for node, requests in list(self._waiting.items()):
            # A reply to a site that has crashed again would be logged as a multicast without destinations.
            if not self._must_wait(node) and str(requests[0].sender.at) in self._member.service.node.status()["sites"]:
                for request in self._waiting.pop(node):
                    request.reply(self._member.rollout.usable_entries())

    def _must_wait(self, node: str) -> bool:
        """The clients at a daemon that stays up need not wait, however often the member's process crashes."""
        now = asyncio.get_running_loop().time()
        record, (_, since) = self._machine.record_of(now, node), self._up_since[node]
        return record.is_out and record.cause == "flapping" and now - since < record.probation_seconds

    def note_renewal(self, sender: Address) -> None:
        """Let the clients at the site of this process pass, since it continues a session."""
        self._up_since[self._member.service.node.address_of(sender)] = sender.incarnation, -math.inf

    def delay(self, request: Request) -> bool:
        """Keep a question if its client has to wait, and return whether it does."""
        if not self._must_wait(node := self.heard_from(request.sender)):
            return False
        # The clients of an earlier incarnation are dead. An endless crash loop would pile up their questions.
        earlier = [each for each in self._waiting.get(node, ()) if each.sender.at == request.sender.at]
        if not earlier:
            self._member.log.warning("the clients at a flapping node have to wait", group=self._member.name, peer=node)
        self._waiting[node] = [*earlier, request]
        request.defer()
        return True
