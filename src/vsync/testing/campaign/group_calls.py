"""The workload "groups": processes make all calls of the group interface at random, and check the events that they get.

Groups overlap, and some live at one or two nodes only, so that a partition leaves them whole on the minority's side.
Processes also make several calls at once, send floods, crash, and make calls that must be refused.

Spec: Groups, the requests of processes.
Paper: Birman and Joseph 1987, sections 3.1 to 3.4.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections import Counter
from collections.abc import Awaitable, Callable, Coroutine, Iterator
from itertools import count
from typing import Any, Final

import msgspec
from attrs import define, field

from vsync.errors import InputError
from vsync.node import Configured, Excluded, Group, Message, Node, Refused, View
from vsync.node.client.process import Process
from vsync.node.storage.database import StorageError
from vsync.sim.campaign import GuaranteeVerdict
from vsync.testing.campaign.progress import Progress, now
from vsync.types import Address
from vsync.wire.parts import PART_BYTES

CALLS_PER_SECOND: Final = 10
"""Of all processes together."""
CREDENTIALS: Final = "secret"
REFUSED_MARK: Final = "by invalid_call"
"""What only refused calls contain: it must never be delivered."""
LOCAL_SECONDS: Final = 5e-4
"""How long an event takes at most from a site to a reader that runs."""


class RunningSum:
    """The state of a member: who began it, and the sum of the messages since. ``padding`` makes it large."""

    def __init__(self, origin: int, padding: int) -> None:
        self.origin, self.total, self.padding = origin, 0, padding

    def save(self) -> bytes:
        """The state as bytes."""
        return msgspec.msgpack.encode((self.origin, self.total, bytes(self.padding)))

    def load(self, data: bytes) -> None:
        """Take the state of another member."""
        self.origin, self.total, _ = msgspec.msgpack.decode(data)


@define(eq=False)
class Membership:
    """One membership of a process, with the numbers of the messages that it has read."""

    client: Client
    group: Group
    first_view: int
    read: set[int] = field(factory=set)
    is_leaving: bool = False

    @property
    def is_active(self) -> bool:
        """Whether it is still a member, and wants to be."""
        return self.client.runs and not self.is_leaving


@define(eq=False)
class Sent:
    """The record of one multicast of the workload.

    ``destinations`` has the memberships that were known to exist in its groups. ``missed_flush`` has those that had not
    read the message when a later flush of the sender returned.
    """

    number: int
    sender: Client
    destinations: list[Membership]
    was_excluded: bool
    missed_flush: list[Membership] = field(factory=list)


class GroupCalls:
    """The workload of one run."""

    def __init__(self, progress: Progress) -> None:
        self.progress = progress
        self.chance = chance = progress.cluster.chance
        self.counts: Counter[str] = Counter()
        self.is_stopped = False
        self.numbers = count(1)
        self.clients: dict[Client, None] = {}
        self.sent: dict[int, Sent] = {}
        self.states: dict[tuple[int, int], int] = {}  # by origin and view
        self.groups = [f"group {number}" for number in range(chance.choice((1, 2, 3, 3, 12)))]
        self.processes = chance.randint(1, 2)  # at each node
        self.state_bytes = chance.choice((0, 0, 0, 1000, 40_000, 300_000))
        self.flood_bytes = chance.choice((0, 0, 60_000, 500_000, PART_BYTES))  # the last is sent in parts
        self.reconfigures_forever = chance.random() < 0.1  # whether a member configures its group again and again

    async def main(self, node: Node) -> None:
        """The application of one node."""
        async with asyncio.TaskGroup() as tasks:
            for _ in range(self.processes):
                tasks.create_task(self._keep_running(node))
        await node.ready()  # it raises the error with which the node has stopped, so that its process exits

    async def finish(self) -> None:
        """Make no more calls, and wait until all have ended and all is delivered. Raises Stuck if that fails."""
        self.is_stopped = True
        await self.progress.expect("CallTermination", self._unanswered)
        self.reconfigures_forever = False
        await self.progress.expect("DeliveryTermination", self._undelivered)

    def verdicts(self) -> tuple[GuaranteeVerdict, ...]:
        """Return no verdicts, because this workload reports its findings to the liveness checker."""
        return ()

    def memberships_in(self, group: Address) -> Iterator[Membership]:
        """The memberships of this group whose join has returned."""
        return (
            membership
            for client in self.clients
            for membership in client.memberships.values()
            if membership.group.address == group
        )

    async def _keep_running(self, node: Node) -> None:
        while True:
            try:
                async with node.spawn() as own:
                    await Client(self, own, await own._sending_process()).run()
            except StorageError:
                return
            except (InputError, Excluded):  # its daemon is away; its last multicasts may be lost
                pass
            await asyncio.sleep(0.05)

    def _unanswered(self) -> str:
        waiting = (f"{client.address} asked {call}" for client in self.clients for call in client.calls.values())
        return next((f"{call}, and has no answer" for call in waiting), "")

    def _undelivered(self) -> str:
        for sent in self.sent.values():
            for membership in sent.destinations if sent.sender.runs else ():
                if membership.is_active and sent.number not in membership.read:
                    return f"{membership.client.address} lacks message {sent.number} of {sent.sender.address}"
        return ""


class _Crashed(Exception):
    """A process ends without leaving its groups."""


class Client:
    """One process, from its start to its exclusion. ``calls`` describes those that have not ended."""

    def __init__(self, workload: GroupCalls, node: Node, process: Process) -> None:
        self.workload, self.node, self.address, self.number = workload, node, process.address, node.number
        self.progress, self.chance = workload.progress, workload.chance
        self.memberships: dict[str, Membership] = {}
        self.calls: dict[object, str] = {}
        self._process = process
        self._unflushed: list[Sent] = []
        self._has_crashed = False
        self._tasks = asyncio.TaskGroup()

    @property
    def runs(self) -> bool:
        """Whether the process has neither crashed nor been excluded."""
        return self in self.workload.clients and not self._process.ended

    def can_receive(self) -> bool:
        """Whether events can reach this process now.

        They cannot while its node lacks a lease, is excluded or is suspended, or while the process waits for a group's
        state.
        """
        is_served = self._process.has_majority and not self._process.joining
        is_excluded = self.progress.is_excluded(self.number, self.address)
        return is_served and not is_excluded and not self.progress.cluster.is_suspended(self.number)

    async def run(self) -> None:
        """Join some groups, and make calls until the process ends."""
        workload, premises = self.workload, self.progress.premises
        workload.clients[self] = None
        try:
            async with self._tasks:
                self._start(self._accept_additions())
                self._start(self._act_when_excluded())
                for name in dict.fromkeys([f"only at node {self.number}", self._any_name(), self._any_name()]):
                    self._start(self.join(name))
                await self._make_calls()
        except* _Crashed:
            pass
        except* Excluded:
            self.progress.note_exclusions()
            is_healthy = premises.is_healthy(self.number) and self.number not in premises.app_faults
            if is_healthy and not self._has_crashed and "killed" not in self._process.ended:
                self.progress.check("NoWrongExclusion", f"{self.address} always worked, but: {self._process.ended}")
        finally:
            del workload.clients[self]

    async def _make_calls(self) -> None:
        calls: dict[Callable[[], Coroutine[Any, Any, None]], float] = {
            self.multicast: 10, self.multicast_as_client: 2, self.flush: 3, self.join: 2, self.leave: 1.5,
            self.configure: 1, self.add: 0.5, self.kill: 0.1, self.crash: 0.2, self.invalid_call: 1,
            self.flood: 0.3 if self.workload.flood_bytes else 0,
        }  # fmt: skip
        rate = CALLS_PER_SECOND / len(self.progress.cluster.numbers) / self.workload.processes
        while True:
            await asyncio.sleep(self.chance.expovariate(rate))
            if self.workload.is_stopped:
                await asyncio.Event().wait()
            for call in self.chance.choices([*calls], [*calls.values()], k=self.chance.choice((1, 1, 1, 1, 1, 4))):
                self._start(call())

    # -- Calls ----------------------------------------------------------------------------------

    async def join(self, name: str = "") -> None:
        """Join a group, mostly with its state, and read its events."""
        name, workload = name or self._any_name(), self.workload
        state = RunningSum(next(workload.numbers), workload.state_bytes) if self.chance.random() < 0.8 else None
        async with contextlib.AsyncExitStack() as stack:
            joining = stack.enter_async_context(self.node.join(name, state=state, credentials=CREDENTIALS))
            workload.counts["move join_group"] += 1
            if group := await self._call(f"to join {name!r}", joining):
                await self._read(group, state)

    async def leave(self) -> None:
        """Leave a group."""
        if membership := self._any_membership():
            membership.is_leaving = True
            await self._call(f"to leave {membership.group.name!r}", membership.group.leave())

    async def multicast(self, size: int = 0) -> None:
        """Multicast to a group of its own."""
        if membership := self._any_membership():
            view = membership.group.view
            others = self.workload.memberships_in(membership.group.address)
            known = [each for each in others if each.client.address in view.members and each.first_view <= view.number]
            await self._send(membership.group, (), known, size)

    async def multicast_as_client(self) -> None:
        """Multicast to one or two groups by their names, whether it is a member or not."""
        names, known = [*{self._any_name(): None for _ in range(2)}], []
        for name in names:
            memberships = [client.memberships[name] for client in self.workload.clients if name in client.memberships]
            members = await self._call(f"who is in {name!r}", self.node.lookup(name))
            known += [membership for membership in memberships if members and membership.group.view.members == members]
        await self._send(self.node, (names,), known, 0)

    async def flood(self) -> None:
        """Multicast one large message, or many smaller ones."""
        messages = self.chance.choice((1, 1, 10, 30))
        for _ in range(messages):
            await self.multicast(self.workload.flood_bytes // messages)

    async def flush(self) -> None:
        """Flush, and check that the earlier multicasts have arrived."""
        earlier, self._unflushed = self._unflushed, []
        was_excluded = self.progress.is_excluded(self.number, self.address)
        self.progress.check("NoSplitBrain", cases=was_excluded)
        await self._call("for a flush", self._process.flush())
        if was_excluded:
            self.progress.check("NoSplitBrain", f"a flush that {self.address} began after its exclusion returns")
        await asyncio.sleep(LOCAL_SECONDS)
        self.progress.check("FlushIndication", cases=bool(earlier))
        for sent in earlier:
            for membership in sent.destinations:
                if sent.number not in membership.read and membership.client.can_receive():
                    sent.missed_flush.append(membership)

    async def configure(self) -> None:
        """Configure a group. With ``reconfigures_forever``, one member does so until all other calls have ended."""
        if membership := self._any_membership():
            await self._call(
                f"to configure {membership.group.name!r}", membership.group.configure("key", f"at {now()}")
            )
            while (
                self.workload.reconfigures_forever
                and self is next(iter(self.workload.clients))
                and membership.is_active
            ):
                with contextlib.suppress(Refused):
                    await membership.group.configure("again", f"at {now()}")
                await asyncio.sleep(0.02)

    async def add(self) -> None:
        """Add another process to a group."""
        if membership := self._any_membership():
            other = self.chance.choice([*self.workload.clients]).address
            await self._call(f"to add {other} to {membership.group.name!r}", membership.group.add(other))

    async def kill(self) -> None:
        """Kill a group."""
        name = self._any_name()
        await self._call(f"to kill {name!r}", self.node.kill(name, credentials=CREDENTIALS))

    async def crash(self) -> None:
        """End without leaving."""
        self.workload.counts["move crash_process"] += 1
        self._has_crashed = True
        self.node.abort()
        raise _Crashed

    async def invalid_call(self) -> None:
        """Make a call that must be refused. The process has to continue, and nobody may notice."""
        if not (membership := self._any_membership()):
            return
        group, node = membership.group, self.node
        wrong: dict[str, Callable[[], Awaitable[object]]] = {
            "too long a message": lambda: group.cbcast((REFUSED_MARK, bytes(2_000_000))),
            "a message that cannot be encoded": lambda: group.abcast((REFUSED_MARK, object())),
            "a number as the destination": lambda: node.cbcast([group.address, 7], (REFUSED_MARK, b"")),  # type: ignore[list-item]
            "a group that does not exist": lambda: node.gbcast([group.name, REFUSED_MARK], (REFUSED_MARK, b"")),
            "a value that is no text": lambda: group.configure(REFUSED_MARK, 7),  # type: ignore[arg-type]
            "a key that is no UTF-8": lambda: group.configure("caf\udce9", REFUSED_MARK),
            "a member that is no process": lambda: group.add(group.address),
            "a join without create": lambda: node.join(REFUSED_MARK, create=False).__aenter__(),
        }
        what = self.chance.choice([*wrong])
        try:
            await self._call(f"for {what}", wrong[what](), may_be_refused=False)
        except Refused:
            self.progress.check(
                "CleanRefusal", "a refused join has made a group" if await node.lookup(REFUSED_MARK) else ""
            )
        else:
            self.progress.check("CleanRefusal", f"the call of {self.address} with {what} is not refused")

    # -- Helpers --------------------------------------------------------------------------------

    def _start(self, work: Coroutine[Any, Any, None]) -> None:
        self._tasks.create_task(work)

    def _any_name(self) -> str:
        local = [f"only at node {self.number}", f"only at pair {(self.number + 1) // 2}"]
        return self.chance.choice(local if self.chance.random() < 0.35 else self.workload.groups)

    def _any_membership(self) -> Membership | None:
        memberships = [membership for membership in self.memberships.values() if membership.is_active]
        return self.chance.choice(memberships) if memberships else None

    async def _call(self, what: str, call: Awaitable[Any], *, may_be_refused: bool = True) -> Any:
        """Make a call that has to end; return its result, True for None, or None if it is refused."""
        self.calls[key := object()] = f"at {now():.3f} s {what}"
        self.progress.check("CallTermination")
        try:
            return True if (result := await call) is None else result
        except Refused:
            if may_be_refused:
                return None
            raise
        finally:
            del self.calls[key]

    async def _send(self, through: Group | Node, to: tuple[Any, ...], known: list[Membership], size: int) -> None:
        number = next(self.workload.numbers)
        sent = Sent(number, self, [], self.progress.is_excluded(self.number, self.address))
        self.workload.sent[number] = sent
        self.progress.check("NoSplitBrain", cases=sent.was_excluded)
        kind = self.chance.choice(("cbcast", "cbcast", "abcast", "abcast", "uniform", "uniform", "gbcast"))
        method, options = ("abcast", {"uniform": True}) if kind == "uniform" else (kind, {})
        if await self._call(f"to {method} {number}", getattr(through, method)(*to, (number, bytes(size)), **options)):
            sent.destinations = known
            self._unflushed.append(sent)
            self.progress.check("DeliveryTermination")

    async def _act_when_excluded(self) -> None:
        """Flush and multicast as soon as the others have excluded this node: neither may have any effect."""
        while not self.progress.is_excluded(self.number, self.address):
            await asyncio.sleep(0.1)
        if membership := self.memberships.get(f"only at node {self.number}"):
            await self._send(membership.group, (), [], 0)
        await self.flush()

    async def _accept_additions(self) -> None:
        accepted = asyncio.Event()

        async def accept() -> None:
            async with self.node.added() as group:
                accepted.set()
                await self._read(group, None)

        while True:
            self._start(accept())
            await accepted.wait()
            accepted.clear()

    async def _read(self, group: Group, state: RunningSum | None) -> None:
        if group.me != self.address:
            raise Excluded("the node has started another process")
        membership = self.memberships[group.name] = Membership(self, group, group.view.number)
        try:
            async for event in group:
                if isinstance(event, Message):
                    self._delivered(membership, event, state)
                elif isinstance(event, View) and state:
                    total = self.workload.states.setdefault((state.origin, event.number), state.total)
                    differs = (
                        f"{self.address} has a different state than the others in view {event.number} of {group.name!r}"
                    )
                    self.progress.check("StateAgreement", "" if total == state.total else differs)
                elif isinstance(event, Configured) and REFUSED_MARK in (event.key, event.value):
                    self.progress.check("CleanRefusal", f"a refused call has configured {group.name!r}")
        finally:
            membership.is_leaving = True
            if self.memberships.get(group.name) is membership:
                del self.memberships[group.name]

    def _delivered(self, membership: Membership, message: Message, state: RunningSum | None) -> None:
        number, _ = message.body
        if number == REFUSED_MARK:
            self.progress.check("CleanRefusal", f"{self.address} gets a message whose multicast was refused")
            return
        sent, about = self.workload.sent[number], f"{self.address} gets message {number} of {message.sender}"
        membership.read.add(number)
        if state:
            state.total += number
        if membership in sent.missed_flush:
            self.progress.check("FlushIndication", f"{about} only after the sender's flush has returned")
        if sent.was_excluded and message.sender == sent.sender.address:
            self.progress.check("NoSplitBrain", f"{about}, which was sent after the exclusion of its node")
