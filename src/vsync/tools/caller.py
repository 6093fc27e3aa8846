"""The caller: what a process has for all its calls of group RPC.

It monitors each group that it calls, and sends a request to itself, too. Its own copy comes in one order with the
changes of the group. So it knows exactly who has got the request, and needs no time-out.

Each ABCAST of the tools is uniform. Otherwise a member could act and reply in an order that the survivors of its
failure do not share.

Spec: CoordinatorCohort (the caller).
Paper: Birman and Joseph 1987, sections 3.2 and 4.
"""

from __future__ import annotations

import asyncio
import hashlib
from collections.abc import Collection
from typing import Any

from attrs import Factory, define

from vsync.messages import Primitive
from vsync.node import calls
from vsync.node.bodies import UNREADABLE, decoder_of
from vsync.node.client.outbox import Route
from vsync.node.client.process import Process
from vsync.node.events import Excluded, no_group
from vsync.tools.envelopes import Ask, Envelope, is_envelope, raw
from vsync.tools.replies import CallMachine, Replies, Unanswered, Wants
from vsync.types import Address


@define
class Watch:
    """A group as the caller has been told of it. When that is gone, the next of its name gets another watch."""

    name: str
    address: Address | None = None
    members: list[Address] = Factory(list)
    is_gone: bool = False
    entries: dict[str, Primitive | None] = Factory(dict)  # with the multicast that each requires
    last: int = 0  # the number of the last request to it


class Caller:
    """The tap of a process (``Process.tap``)."""

    def __init__(self, process: Process) -> None:
        self.process = process
        self._watches: dict[str, Watch] = {}
        self._monitors: dict[int, Watch] = {}
        self._calls: dict[int, tuple[Watch, CallMachine, asyncio.Event]] = {}
        # Addresses repeat when the cluster restarts. The ids of requests do not, for their numbers begin elsewhere.
        run = hashlib.blake2b(process.system.encode(), digest_size=7).digest() if process.system else b""
        self._number = int.from_bytes(run)

    @classmethod
    def of(cls, process: Process) -> Caller:
        """The caller of this process."""
        if not isinstance(process.tap, Caller):
            process.tap = cls(process)
        return process.tap

    async def watch(self, name: str) -> Watch:
        """The group of this name.  Errors: ``Unanswered`` if there is none."""
        if (watch := self._watches.get(name)) is None:
            id = self.process.send(calls.Monitor(name))
            watch = self._watches[name] = self._monitors[id] = Watch(name)
        if not watch.address:
            await self.process.until(lambda: watch.address or watch.is_gone)
        if watch.is_gone:
            raise Unanswered(no_group(name))
        return watch

    def post(self, watch: Watch, entry: str, body: object, kind: Primitive, *, wants_replies: bool = False) -> int:
        """Send a request, and return its number.  Errors: ``Refused``, ``Excluded``, ``Unanswered``."""
        if watch.is_gone or not watch.address:
            raise Unanswered(f"expected the group {watch.name!r}, but all its members have failed or left")
        to = (watch.address, self.process.address) if wants_replies else (watch.address,)
        route: Route = to, "uniform" if kind == "abcast" else kind
        self.process.post(route, Ask(self._number + 1, entry, kind, wants_replies, raw(body)))
        watch.last = self._number = self._number + 1
        return self._number

    async def ask(
        self,
        watch: Watch,
        entry: str,
        body: object,
        kind: Primitive,
        wants: Wants,
        returns: Any = Any,
        *,
        among: Collection[Address] | None = None,
    ) -> Replies[Any]:
        """Send a request when there is room, and wait for its replies; only of members ``among`` these, if given."""
        call, over = CallMachine(wants, returns, among), asyncio.Event()
        await self.process.room((watch.address,))
        number = self.post(watch, entry, body, kind, wants_replies=bool(wants))
        if not wants:
            return call.replies
        self._calls[number] = watch, call, over
        try:
            await over.wait()
        finally:
            del self._calls[number]
        if not call.is_over:
            raise Excluded(self.process.ended)
        return call.result(f"{entry!r} of {watch.name!r}")

    def narrow(self) -> None:
        """Let the calls wait no more for members that have been taken out of their ``among``."""
        for _, call, over in self._calls.values():
            call.narrow()
            if call.is_over:
                over.set()

    # -- For the process ------------------------------------------------------------------------

    def intercept(self, sender: Address, body: bytes) -> bool:
        """Take a message for this process, if it is its own request, or the answer to one."""
        try:
            said = decoder_of(Envelope)(body) if is_envelope(body) else None
        except UNREADABLE:
            return False
        if said is None or (sender if type(said) is Ask else said.caller) != self.process.address:
            return False
        if said.number in self._calls:
            watch, call, over = self._calls[said.number]
            if type(said) is Ask:
                call.delivered(watch.members)
            else:
                call.answered(sender, said)
            if call.is_over:
                over.set()
        return True

    def notify(self, notice: calls.Notice) -> None:
        """Look at any other notice."""
        match notice:
            case calls.Done(id, address, members) if id in self._monitors:
                self._monitors[id].address, self._monitors[id].members = address, list(members)
            case calls.Refusal(id) if id in self._monitors:
                self._forget(id)
            case calls.Happened(id, "ProcessJoined", who) if id in self._monitors:
                self._monitors[id].members.append(who)
            case calls.Happened(id, _, who) if id in self._monitors:
                self._gone(id, who)
            case calls.Excluded():
                for _, _, over in self._calls.values():
                    over.set()

    takes = intercept  # TRANSITIONAL
    told = notify  # TRANSITIONAL

    def _gone(self, monitor: int, member: Address) -> None:
        watch = self._monitors[monitor]
        watch.members.remove(member)
        for its_watch, call, over in self._calls.values():
            if its_watch is watch:
                call.gone(member)
                if call.is_over:
                    over.set()
        if not watch.members:
            self._forget(monitor)
            self.process.send(calls.Unmonitor(monitor))

    def _forget(self, monitor: int) -> None:
        self._watches.pop(self._monitors.pop(monitor).name).is_gone = True
