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
from msgspec import Raw
from msgspec.structs import replace

from vsync.messages import Primitive
from vsync.node.client.outbox import Route
from vsync.node.client.process import Process
from vsync.node.values import calls
from vsync.node.values.bodies import UNREADABLE, batch_of, decoder_of
from vsync.node.values.events import Excluded, no_group
from vsync.tools.rpc.batches import BatchCall
from vsync.tools.rpc.envelopes import OWN, Answer, Answers, Ask, is_envelope, raw
from vsync.tools.rpc.replies import CallMachine, Replies, Unanswered, Wants
from vsync.types import Address

_decode: Final = decoder_of(Ask | Answer | Answers)
_split: Final = decoder_of(list[Raw])


@define(eq=False)
class Watch:
    """The caller's knowledge of a group. When the group is gone, the next one of its name gets a new watch."""

    name: str
    monitor: int  # the id of the call that began it
    address: Address | None = None
    members: list[Address] = Factory(list)
    is_gone: bool = False
    entries: dict[str, Primitive | None] = Factory(dict)  # with the multicast that each requires
    last: int = 0  # the number of the last request to it
    ended: asyncio.Event = Factory(asyncio.Event)  # set when it is gone, or this process has ended
    barrier: asyncio.Task[None] | None = None  # a round to all members that has yet to begin, and can be shared

    def includes(self, watch: Watch, member: Address) -> bool:
        """Whether a request to this group goes to this member of a group."""
        return watch is self


@define
class Reach:
    """The destinations of a request to a list: ``whole`` services, and ``single`` members with their services."""

    name: str
    watches: dict[str, Watch]
    whole: tuple[str, ...]
    single: dict[Address, str]

    @property
    def members(self) -> list[Address]:
        """Who would get the request now; a process once for each of its services."""
        watches = self.watches.values()
        return [each for watch in watches for each in watch.members if self.includes(watch, each)]

    def includes(self, watch: Watch, member: Address) -> bool:
        """Whether the request goes to this member of a group."""
        is_listed = watch.name in self.whole or self.single.get(member) == watch.name
        return is_listed and self.watches[watch.name] is watch


@define
class _Call:
    """A call that waits. ``heirs`` has the members that have passed the request on, each with who has it now."""

    to: Watch | Reach
    entry: str
    machine: CallMachine
    is_filtered: bool = True
    done: asyncio.Event = Factory(asyncio.Event)
    heirs: dict[Address, Address] = Factory(dict)

    def gone(self, member: Address) -> None:
        for each in [member] * (member not in self.heirs) + [old for old, new in self.heirs.items() if new == member]:
            self.machine.gone(each)

    def finish_if_over(self) -> None:
        if self.machine.is_over:
            self.done.set()


class Caller:
    """Sends the requests of one process, and intercepts their replies as its ``Process.tap``."""

    def __init__(self, process: Process) -> None:
        self.process = process
        self.presence: asyncio.Task[None] | None = None  # joins the group that ends with this process
        self.locks: defaultdict[str, asyncio.Lock] = defaultdict(asyncio.Lock)  # for groups that tasks join in turn
        self.candidates: set[tuple[str, object]] = set()  # the elections that it is in, each with the task
        self.returns: dict[tuple[str, str], Any] = {}  # the jobs that it is giving back, by service and queue
        self.tickets = count(1)  # for what tools have to tell apart within the process
        self.sessions: dict[str, Any] = {}  # as a client of locks, by service
        self.listeners: dict[int, Callable[[Any], object]] = {}  # for the outcomes of posted requests, by number
        self.filters: list[Callable[..., bool]] = []  # each takes the fields of an `Arrival`
        self._detached: dict[asyncio.Task[None], None] = {}
        self._loop = asyncio.get_running_loop()
        self._watches: dict[str, Watch] = {}
        self._monitors: dict[int, Watch] = {}
        self._calls: dict[int, _Call] = {}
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
            watch = self._watches[name] = self._monitors[id] = Watch(name, id)
        if not watch.address:
            await self.process.until(lambda: watch.address or watch.is_gone, topic=watch.monitor)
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
        is_filtered: bool = False,
    ) -> Replies:
        """Send a request, subject to backpressure, and wait for the replies; if given, only from ``among``."""
        call = _Call(watch, entry, CallMachine(wants, returns, among), is_filtered)
        await self.process.wait_for_capacity((watch.address,))
        return await self._collect(self.post(watch, entry, body, kind, wants_replies=bool(wants)), call)

    async def ask_listed(
        self, reach: Reach, entry: str, body: object, kind: Primitive, wants: Wants, returns: Any
    ) -> Replies:
        """Like ``ask``, but to a list of destinations."""
        call, groups = _Call(reach, entry, CallMachine(wants, returns)), [reach.watches[name] for name in reach.whole]
        await self.process.wait_for_capacity(tuple(watch.address for watch in reach.watches.values()))
        if gone := [watch.name for watch in reach.watches.values() if watch.is_gone]:
            raise Unanswered(f"all members of {gone[0]!r} have failed or left")
        single = {each: name for each, name in reach.single.items() if each in reach.watches[name].members}
        reach.single = single
        to = dict.fromkeys([*(each.address for each in groups if each.address), *single, self.process.address])
        ask = Ask(self._number + 1, entry, kind, bool(wants), raw(body), single=single or None)
        self.process.post((tuple(to), "uniform" if kind == "abcast" else kind), ask)
        self._number += 1
        for watch in groups:
            watch.last = self._number
        return await self._collect(self._number, call)

    async def _collect(self, number: int, call: _Call) -> Replies:
        if not call.machine.wants:
            return call.machine.replies
        self._calls[number] = call
        try:
            await call.done.wait()
        finally:
            del self._calls[number]
        if not call.machine.is_over:
            raise Excluded(self.process.ended)
        return call.machine.result(f"{call.entry!r} of {call.to.name!r}")

    def passes(self, kind: str, sender: Address, body: Any, about: str = "") -> bool:
        """Whether all filters of the process accept an arrival."""
        return all(each(kind, sender, body, about) for each in self.filters)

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
        for call in self._calls.values():
            call.machine.narrow()
            call.finish_if_over()

    # -- For the process ------------------------------------------------------------------------

    def intercept_own(self, bodies: bytes) -> bool:
        """Consume a batch of this process at once if it is the requests of one ``BatchCall``; return whether it was."""
        try:
            asks = _split(bodies) if self._batched and not self._own_copies else ()
            first = _decode(asks[0]) if asks else None
        except UNREADABLE:
            return False
        if type(first) is not Ask or not (batch := self._batched.get(first.number)):
            return False
        if (first.number, len(asks)) != (batch.first, len(batch.waiting)):
            return False
        batch.delivered(batch.watch.members)
        self._finish_if_over(batch)
        return True

    def intercept(self, sender: Address, body: bytes) -> bool:
        """Consume a message for this process if it is its own request or an answer to one; return whether it was."""
        if self._own_copies and is_envelope(body):
            self._own_copies -= 1
            return True
        try:
            envelope = _decode(body) if is_envelope(body) else None
        except UNREADABLE:
            envelope = None
        if type(envelope) is Ask and envelope.single and self.process.address in envelope.single:
            self._pass_to_service(envelope.single[self.process.address], sender, envelope)
            if sender != self.process.address:
                return True
        if envelope is None or (sender if type(envelope) is Ask else envelope.caller) != self.process.address:
            return bool(self.filters) and not self._passes_encoded("message", sender, body)
        if batch := self._batched.get(envelope.number):
            if type(envelope) is not Ask:
                self._answered(sender, envelope)
            elif envelope.number == batch.first:
                self._own_copies = len(batch.waiting) - 1
                batch.delivered(batch.watch.members)
                self._finish_if_over(batch)
        elif call := self._calls.get(envelope.number):
            if type(envelope) is Ask:
                call.machine.delivered(call.to.members)
            elif type(envelope) is Answer:
                self._record_answer(call, sender, envelope)
            call.finish_if_over()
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
                for call in self._calls.values():
                    call.done.set()
                for watch in self._watches.values():
                    watch.ended.set()
                for batch in dict.fromkeys(self._batched.values()):
                    batch.finish()
                self._batched.clear()

    def _pass_to_service(self, name: str, sender: Address, ask: Ask) -> None:
        """Put a request for this process among the events of its service. If it has left, the caller sees that."""
        if membership := self.process.memberships.get(name):
            bodies = batch_of([bytes(raw(replace(ask, takes_batches=False)))])
            message = calls.Messages((membership.address,), ask.kind, sender, bodies)
            membership.put(message, next(self.process._positions))

    def _record_answer(self, call: _Call, sender: Address, answer: Answer) -> None:
        member = answer.instead_of or sender
        if call.heirs.get(member, member) != sender:
            return
        if answer.heir:
            call.heirs[member] = answer.heir
            if not any(answer.heir in watch.members for watch in _watches_of(call.to)):
                call.machine.gone(member)
            return
        is_own = call.entry.startswith(OWN) or call.to.name.startswith(OWN)
        if (
            self.filters
            and call.is_filtered
            and not is_own
            and answer.what == "reply"
            and not self._passes_encoded("reply", sender, answer.body, call.entry)
        ):
            answer = replace(answer, what="error", body=raw("a filter of the caller refused the reply"))
        call.machine.answered(member, answer)

    def _passes_encoded(self, kind: str, sender: Address, body: Any, about: str = "") -> bool:
        try:
            return self.passes(kind, sender, decoder_of(Any)(body), about)
        except UNREADABLE:
            return False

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
        for call in self._calls.values():
            if call.to.includes(watch, member) or (member in call.heirs.values() and watch in _watches_of(call.to)):
                call.gone(member)
                call.finish_if_over()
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


def _watches_of(to: Watch | Reach) -> list[Watch]:
    return [to] if isinstance(to, Watch) else list(to.watches.values())
