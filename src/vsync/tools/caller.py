"""The caller: the state that a process keeps for all its group RPC calls.

It monitors each group that it calls, and also sends each request to itself. That copy is ordered with the changes of
the group's membership, so the caller knows exactly who received the request, and needs no timeout.

Every ABCAST of the tools is uniform. Otherwise a member could act and reply in an order that the survivors of its
failure do not share.

Spec: CoordinatorCohort (the caller).
Paper: Birman and Joseph 1987, sections 3.2 and 4.
"""

from __future__ import annotations

import asyncio
import hashlib
from collections import defaultdict
from collections.abc import Callable, Collection, Coroutine
from itertools import count
from typing import Any, Final

from attrs import Factory, define

from vsync.messages import Primitive
from vsync.node import calls
from vsync.node.bodies import UNREADABLE, decoder_of
from vsync.node.client.outbox import Route
from vsync.node.client.process import Process
from vsync.node.events import Excluded, no_group
from vsync.tools.batches import BatchCall
from vsync.tools.envelopes import Answer, Answers, Ask, is_envelope, raw
from vsync.tools.replies import CallMachine, Replies, Unanswered, Wants
from vsync.types import Address

_decode: Final = decoder_of(Ask | Answer | Answers)


@define
class Watch:
    """The caller's knowledge of a group. When the group is gone, the next one of its name gets a new watch."""

    name: str
    address: Address | None = None
    members: list[Address] = Factory(list)
    is_gone: bool = False
    entries: dict[str, Primitive | None] = Factory(dict)  # with the multicast that each requires
    last: int = 0  # the number of the last request to it
    ended: asyncio.Event = Factory(asyncio.Event)  # set when it is gone, or this process has ended
    barrier: asyncio.Task[None] | None = None  # a round to all members that has yet to begin, and can be shared


class Caller:
    """Sends the requests of one process, and intercepts their replies as its ``Process.tap``."""

    def __init__(self, process: Process) -> None:
        self.process = process
        self.presence: asyncio.Task[None] | None = None  # joins the group that ends with this process
        self.locks: defaultdict[str, asyncio.Lock] = defaultdict(asyncio.Lock)  # for groups that tasks join in turn
        self.tickets = count(1)  # for what tools have to tell apart within the process
        self.sessions: dict[str, Any] = {}  # as a client of locks, by service
        self.listeners: dict[int, Callable[[Any], object]] = {}  # for the outcomes of posted requests, by number
        self._detached: dict[asyncio.Task[None], None] = {}
        self._loop = asyncio.get_running_loop()
        self._watches: dict[str, Watch] = {}
        self._monitors: dict[int, Watch] = {}
        self._calls: dict[int, tuple[Watch, CallMachine, asyncio.Event]] = {}
        self._batched: dict[int, BatchCall] = {}  # by the number of each of its requests
        self._own_copies = 0  # how many more requests of a batch are being delivered; they need no decoding
        # Addresses repeat when the cluster restarts. The ids of requests do not, because their numbers start elsewhere.
        run = hashlib.blake2b(process.system.encode(), digest_size=7).digest() if process.system else b""
        self._number = int.from_bytes(run)

    @classmethod
    def of(cls, process: Process) -> Caller:
        """The caller of this process."""
        if not isinstance(process.tap, Caller):
            process.tap = cls(process)
        return process.tap

    def detach(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        """Run work that the cancellation of its caller must not interrupt. It has to end when the process does."""

        def ended(task: asyncio.Task[None]) -> None:
            del self._detached[task]
            if not task.cancelled() and not isinstance(task.exception(), Excluded):
                task.result()

        self._detached[task := asyncio.create_task(work)] = None
        task.add_done_callback(ended)
        return task

    async def watch(self, name: str) -> Watch:
        """Return the watch of the group with this name. Raises ``Unanswered`` if there is no such group."""
        if (watch := self._watches.get(name)) is None:
            id = self.process.send(calls.Monitor(name))
            watch = self._watches[name] = self._monitors[id] = Watch(name)
        if not watch.address:
            await self.process.until(lambda: watch.address or watch.is_gone)
        if watch.is_gone:
            raise Unanswered(no_group(name))
        return watch

    def post(
        self,
        watch: Watch,
        entry: str,
        body: object,
        kind: Primitive,
        *,
        wants_replies: bool = False,
        batched: bool = False,
    ) -> int:
        """Send a request without waiting, and return its number. Raises ``Refused``, ``Excluded`` or ``Unanswered``."""
        if watch.is_gone or not watch.address:
            raise Unanswered(f"all members of {watch.name!r} have failed or left")
        to = (watch.address, self.process.address) if wants_replies else (watch.address,)
        route: Route = to, "uniform" if kind == "abcast" else kind
        self.process.post(route, Ask(self._number + 1, entry, kind, wants_replies, raw(body), batched))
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
    ) -> Replies:
        """Send a request, subject to backpressure, and wait for the replies; if given, only from ``among``."""
        call, done = CallMachine(wants, returns, among), asyncio.Event()
        await self.process.wait_for_capacity((watch.address,))
        number = self.post(watch, entry, body, kind, wants_replies=bool(wants))
        if not wants:
            return call.replies
        self._calls[number] = watch, call, done
        try:
            await done.wait()
        finally:
            del self._calls[number]
        if not call.is_over:
            raise Excluded(self.process.ended)
        return call.result(f"{entry!r} of {watch.name!r}")

    def ask_all(self, watch: Watch, entry: str, body: object, kind: Primitive) -> BatchCall:
        """Send a request that wants all replies, as ``post`` does. It is the last one of the call that is returned."""
        number = self.post(watch, entry, body, kind, wants_replies=True, batched=True)
        call, batch = self._batched.get(number - 1), self.process.outbox.batches
        if call is None or call.batch != batch:
            call = BatchCall(watch, number, batch)
        self._batched[number] = call
        call.waiting.append(self._loop.create_future())
        return call

    def narrow(self) -> None:
        """Let the calls stop waiting for members that were removed from their ``among``."""
        for _, call, done in self._calls.values():
            call.narrow()
            if call.is_over:
                done.set()

    # -- For the process ------------------------------------------------------------------------

    def intercept(self, sender: Address, body: bytes) -> bool:
        """Consume a message for this process if it is its own request or an answer to one; return whether it was."""
        if self._own_copies and is_envelope(body):
            self._own_copies -= 1
            return True
        try:
            envelope = _decode(body) if is_envelope(body) else None
        except UNREADABLE:
            return False
        if envelope is None or (sender if type(envelope) is Ask else envelope.caller) != self.process.address:
            return False
        if batch := self._batched.get(envelope.number):
            if type(envelope) is not Ask:
                self._answered(sender, envelope)
            elif envelope.number == batch.first:
                self._own_copies = len(batch.waiting) - 1
                batch.delivered(batch.watch.members)
                self._finish_if_over(batch)
        elif envelope.number in self._calls:
            watch, call, done = self._calls[envelope.number]
            if type(envelope) is Ask:
                call.delivered(watch.members)
            else:
                call.answered(sender, envelope)
            if call.is_over:
                done.set()
        elif type(envelope) is Answer and (listener := self.listeners.get(envelope.number)):
            listener(decoder_of(Any)(envelope.body))
        return True

    def notify(self, notice: calls.Notice) -> None:
        """Follow the membership of the watched groups in the process's other notices."""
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
                for _, _, done in self._calls.values():
                    done.set()
                for watch in self._watches.values():
                    watch.ended.set()
                for batch in dict.fromkeys(self._batched.values()):
                    batch.finish()
                self._batched.clear()

    def _answered(self, member: Address, answer: Answer | Answers) -> None:
        """A member does not know where one batch ends, so its answers may cover several."""
        number, rest = answer.number, answer.bodies if isinstance(answer, Answers) else [answer]
        while rest and (batch := self._batched.get(number)):
            size = batch.first + len(batch.waiting) - number
            batch.answered(member, number, rest[:size])
            self._finish_if_over(batch)
            number, rest = number + size, rest[size:]

    def _finish_if_over(self, batch: BatchCall) -> None:
        if batch.is_over:
            for number in range(batch.first, batch.first + len(batch.waiting)):
                del self._batched[number]
            batch.finish()

    def _gone(self, monitor: int, member: Address) -> None:
        watch = self._monitors[monitor]
        watch.members.remove(member)
        for called, call, done in self._calls.values():
            if called is watch:
                call.gone(member)
                if call.is_over:
                    done.set()
        for batch in dict.fromkeys(self._batched.values()):
            if batch.watch is watch:
                batch.gone(member)
                self._finish_if_over(batch)
        if not watch.members:
            self._forget(monitor)
            self.process.send(calls.Unmonitor(monitor))

    def _forget(self, monitor: int) -> None:
        watch = self._watches.pop(self._monitors.pop(monitor).name)
        watch.is_gone = True
        watch.ended.set()
