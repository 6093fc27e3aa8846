"""Makes the clients at a *flapping* node, one that keeps crashing, wait until the node has stayed up for a while.

If a node crashes while its client has an update in flight, no member can deliver a later update until the node is
excluded. So a client in a crash loop would stall the service at each crash, just as a member would. Clients therefore
wait for the same probation as the node's member.

A process asks a service for its list of entries before its first call. The members delay that answer, so the client
need not cooperate.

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
    """Holds back the first request of each client whose node keeps crashing.

    The request is answered when the node has stayed up for a while.
    """

    def __init__(self, member: MemberInterface, machine: SicknessMachine) -> None:
        self._member, self._machine = member, machine
        self._waiting: dict[str, list[Request]] = {}  # by the address of the node
        self._up_since: dict[str, tuple[int, float]] = {}  # by node: its latest incarnation, and when that was heard

    def clear(self) -> None:
        """Drop all held requests without answering them. Call this when the member leaves."""
        self._waiting.clear()

    def heard_from(self, sender: Address) -> str:
        """Record that the node of ``sender`` is up, and return that node's address."""
        node = self._member.service.node.address_of(sender)
        if sender.incarnation > self._up_since.get(node, (0, 0))[0]:
            self._up_since[node] = sender.incarnation, asyncio.get_running_loop().time()
        return node

    def release_due(self) -> None:
        """Answer the held requests of each node that has now stayed up long enough, or that has a member again."""
        for node, requests in list(self._waiting.items()):
            # A reply to a site that has crashed again would be logged as a multicast without destinations.
            if not self._must_wait(node) and str(requests[0].sender.at) in self._member.service.node.status()["sites"]:
                for request in self._waiting.pop(node):
                    request.reply(self._member.rollout.usable_entries())

    def _must_wait(self, node: str) -> bool:
        """Return whether the clients at ``node`` must wait before they may call the service.

        They must wait if the node keeps crashing, and has only just restarted. The uptime of the node is what counts.
        So the clients at a daemon that stays up need not wait, however often the member's process crashes there.
        """
        now = asyncio.get_running_loop().time()
        record, (_, since) = self._machine.record_of(now, node), self._up_since[node]
        return record.is_out and record.cause == "flapping" and now - since < record.probation_seconds

    def note_renewal(self, sender: Address) -> None:
        """Stop delaying the clients at the node of ``sender``.

        ``sender`` has renewed a session, which shows that its program has not crashed.
        """
        self._up_since[self._member.service.node.address_of(sender)] = sender.incarnation, -math.inf

    def delay(self, request: Request) -> bool:
        """Hold back a client's ``request`` if the client's node keeps crashing.

        Return whether the request was held back.
        """
        if not self._must_wait(node := self.heard_from(request.sender)):
            return False
        # The clients of an earlier incarnation are dead. An endless crash loop would pile up their requests.
        earlier = [each for each in self._waiting.get(node, ()) if each.sender.at == request.sender.at]
        if not earlier:
            self._member.log.warning("the clients at a flapping node have to wait", group=self._member.name, peer=node)
        self._waiting[node] = [*earlier, request]
        request.defer()
        return True
