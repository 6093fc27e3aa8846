"""The clients at a flapping node wait for the end of its probation.

If a node crashes while its client has an update in flight, no member can deliver a later update until the node is
excluded. So a client in a crash loop would stall the service at each crash, just as a member would.

A process asks a service for its entries before its first call. The members delay that answer, which needs nothing of
the client.

A node whose link keeps failing also counts as flapping, although its programs never stop. Their sessions would expire
during a probation. So the clients at a node need not wait once one of them has renewed a session there.
"""

from __future__ import annotations

import contextlib
from collections.abc import Iterator

from vsync.tools.durability.sickness import SicknessMachine
from vsync.tools.members.member import Member
from vsync.tools.rpc.request import Request
from vsync.types import Address


class WaitingClients:
    """The questions for the entries that one member has not answered yet."""

    def __init__(self, member: Member, machine: SicknessMachine) -> None:
        self._member, self._machine = member, machine
        self._waiting: dict[str, list[Request]] = {}  # by the address of the node
        self._with_session: dict[str, Address] = {}  # by node: the last of its sites at which a session was renewed

    @contextlib.contextmanager
    def delaying(self) -> Iterator[None]:
        """Let clients wait during the block, in which the machine has to tick. Afterwards this member leaves."""
        before, self._member.delay_client = self._member.delay_client, self._delay
        self._member.on_renewals.append(self._note_renewal)
        try:
            yield
        finally:
            self._member.on_renewals.remove(self._note_renewal)
            self._member.delay_client = before
            self._waiting.clear()

    def release_due(self) -> None:
        """Answer the clients that have waited long enough, or whose node has a member again."""
        for node, requests in list(self._waiting.items()):
            site = requests[0].sender.at
            # A reply to a site that has crashed again would be logged as a multicast without destinations.
            if not self._must_wait(node, site) and self._is_up(site):
                for request in self._waiting.pop(node):
                    request.reply(self._member.entries.required)

    def _is_up(self, site: Address) -> bool:
        return str(site) in self._member.service.node.status()["sites"]

    def _must_wait(self, node: str, site: Address) -> bool:
        return self._machine.clients_must_wait(node) and self._with_session.get(node) != site

    def _note_renewal(self, sender: Address) -> None:
        self._with_session[self._member.service.node.address_of(sender)] = sender.at

    def _delay(self, request: Request) -> bool:
        node = self._member.service.node.address_of(request.sender)
        self._machine.heard_from(node, request.sender.incarnation)
        if not self._must_wait(node, request.sender.at):
            return False
        waiting = self._waiting.setdefault(node, [])
        # The clients of an earlier incarnation are dead. An endless crash loop would pile up their questions.
        if waiting and waiting[0].sender.at != request.sender.at:
            waiting.clear()
        waiting.append(request)
        request.defer()
        return True
