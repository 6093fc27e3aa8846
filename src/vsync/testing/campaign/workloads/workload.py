"""What all workloads share: their interface, the record of faults, and the checks that apply to each of them.

A workload keeps nothing about a run outside its history, so real processes need to share only the history's file.
"""

from __future__ import annotations

import asyncio
import contextlib
import math
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Callable, Coroutine, Iterable, Iterator
from random import Random
from typing import Any, ClassVar, Final, Literal

from vsync.check.histories import History, Operation, Verdict
from vsync.check.histories.verdict import evidence_optional, violated
from vsync.node import Excluded, Node, Refused
from vsync.tools import CallFailed

Fault = Literal["crash", "partition", "pause", "hang", "lost files", "outdated files"]
"""A ``partition`` is any fault of the network. A ``pause`` stops or blocks a node; a ``hang`` only an application at a
daemon. A ``crash`` lasts until the node is started again."""

DRIVER: Final = "driver"
"""The process that records the faults."""
TICK_SECONDS: Final = 0.5


class Workload(ABC):
    """An application with its checks. ``chance`` decides its ``variant``; equal seeds give equal variants.

    ``on_moment`` is called with a node's number and a word at instants where a fault is most likely to do harm:
    "acknowledged", "won", "holding", "thinking", "saving", "calling". It is called from the application, so a driver
    should only cut the network there, or schedule other faults for the next iteration of the loop.
    """

    settings: ClassVar[dict[str, Any]] = {}
    """Settings that the nodes need for this workload."""
    PROGRESS: ClassVar[tuple[str, ...]]
    """Each node has to complete one of these actions after the last fault."""
    TIMED: ClassVar[tuple[str, ...]] = ()
    """The properties that bound a duration. In real time, a busy host can violate them, too."""
    LONG_FAULT_SECONDS: ClassVar[float] = 0
    """If the usual faults of a few seconds are too short for this workload, some should last for nearly so long."""

    def __init__(self, chance: Random, history: History) -> None:
        self.history = history
        self.variant: dict[str, Any] = self.draw_variant(chance)
        self.on_moment: Callable[[int, str], object] = lambda number, moment: None
        self.turns = 1  # with more, each node acts only at every so-many-th tick
        self._seed = chance.getrandbits(64)
        self._detached: set[asyncio.Task[None]] = set()

    # -- For drivers ----------------------------------------------------------------------------

    async def main(self, node: Node) -> None:
        """The application of each node. It runs until it is cancelled or excluded."""
        node._conduct.note_belonging()  # each start makes other calls, so a mere client may restart too
        name = f"n{node.number}/{self.history.unique()}"
        session = Session(self, node, name, Random(f"{self._seed} {name}"))
        session.record("start", len(node.cluster))
        try:
            await self.run(session)
        except* Excluded:
            session.record("excluded")
            raise

    async def until_busy(self, chance: Random) -> None:  # noqa: B027
        """Wait until a fault would find calls in flight, if chance alone would rarely have that."""

    def fault(self, kind: Fault, *nodes: int) -> Operation:
        """Record a fault before it is injected. End it with ``ok()``, or use it in a ``with`` block."""
        return self.history.invoke(DRIVER, kind, nodes)

    async def recovery(self, seconds: float) -> bool:
        """Wait until the clients work again after the last fault, for so long at most; return whether they do."""
        for _ in range(math.ceil(seconds / TICK_SECONDS)):
            if not self.stalled():
                return True
            await asyncio.sleep(TICK_SECONDS)
        return not self.stalled()

    def check(self) -> list[Verdict]:
        """Check the history: the workload's own properties, and those that all share. Call it after ``recovery``."""
        stalled, progress = self.stalled(), Verdict(property="progress", status="holds")
        if stalled and not self.may_stall():
            last = {node_of(each): each for each in self.history if each.process != DRIVER}
            actions = " or ".join(map(repr, self.PROGRESS))
            reason = f"after the last fault, no operation {actions} succeeds at the nodes {stalled}"
            progress = violated("progress", reason, [last[node] for node in stalled if node in last])
        with evidence_optional():  # its lack is a matter of progress
            return [*self.check_safety(), self._check_exclusions(), progress]

    def counts(self) -> dict[str, int]:
        """How often each action ended in each way, such as ``{"add": 80, "add unknown": 2}``."""
        names = (each.action if each.outcome == "ok" else f"{each.action} {each.outcome}" for each in self.history)
        return dict(sorted(Counter(names).items()))

    # -- For subclasses -------------------------------------------------------------------------

    def draw_variant(self, chance: Random) -> dict[str, Any]:
        """The choices that all nodes share."""
        return {}

    @abstractmethod
    async def run(self, session: Session) -> None:
        """Act as one node, forever."""

    @abstractmethod
    def check_safety(self) -> list[Verdict]:
        """Check the properties that this workload exercises."""

    def stalled(self) -> list[int]:
        """The nodes that have not completed an operation which started after the last fault."""
        last_fault = max((fault.completed for fault in self.faults()), default=-1)
        working = {node_of(each) for each in self.succeeded(*self.PROGRESS) if each.invoked > last_fault}
        return [number for number in range(1, self.size() + 1) if number not in working]

    def size(self) -> int:
        """How many nodes the cluster began with."""
        return next((each.argument for each in self.history if each.action == "start"), 1)

    def may_stall(self) -> bool:
        """Whether the faults were such that the application has to wait for an operator."""
        return False

    def operations(self, *actions: str) -> list[Operation]:
        """The operations with these actions."""
        return [each for each in self.history if each.action in actions]

    def succeeded(self, *actions: str) -> list[Operation]:
        """The successful operations with these actions."""
        return [each for each in self.history if each.action in actions and each.outcome == "ok"]

    def faults(self, *kinds: Fault, since: float = -math.inf, until: float = math.inf) -> list[Operation]:
        """The faults of these kinds, or of any, that last during some of this time."""
        faults = (each for each in self.history if each.process == DRIVER and (not kinds or each.action in kinds))
        return [fault for fault in faults if fault.start <= until and fault.end >= since]

    def _check_exclusions(self) -> Verdict:
        name = "membership"
        ends = {each.process: each for each in self.operations("excluded")}
        for error in self.operations("error"):
            return violated(name, "a task of an ended service raises an error other than Excluded", [error])
        for each in self.history:
            if each.outcome == "ok" and each.process in ends and ends[each.process].precedes(each):
                return violated(name, "a call succeeds after its process was excluded", [ends[each.process], each])
        return Verdict(property=name, status="holds")


class Session:
    """One run of ``main`` at a node: a process of the history. Its ``name`` begins with the node's number."""

    def __init__(self, workload: Workload, node: Node, name: str, chance: Random) -> None:
        self.node = node
        self.number = node.number
        self.name = name
        self.chance = chance
        self.unique = workload.history.unique
        self.now = asyncio.get_running_loop().time
        self._workload = workload

    def invoke(self, action: str, argument: Any = None, *, key: str | None = None) -> Operation:
        """Record the start of an operation."""
        return self._workload.history.invoke(self.name, action, argument, key=key)

    def record(self, action: str, argument: Any = None, *, key: str | None = None, result: Any = None) -> None:
        """Record an operation that takes no time."""
        self._workload.history.record(self.name, action, argument, key=key, result=result)

    @contextlib.contextmanager
    def call(self, action: str, argument: Any = None, *, key: str | None = None) -> Iterator[Operation]:
        """Record a call of a service. If it raises ``CallFailed``, its outcome is unknown and the client continues."""
        with contextlib.suppress(CallFailed), self.invoke(action, argument, key=key) as operation:
            yield operation

    async def tick(self) -> int:
        """Wait for the next tick and return its number. All nodes share the ticks, so their operations overlap."""
        number = int(self.now() / TICK_SECONDS) + 1
        number += (self.number - number) % self._workload.turns
        await asyncio.sleep(number * TICK_SECONDS - self.now() + self.chance.uniform(0.001, 0.008))
        return number

    def moment(self, name: str) -> None:
        """Tell the driver that this is a good instant for a fault."""
        self._workload.on_moment(self.number, name)

    def is_among_last(self, count: int | None) -> bool:
        """Whether this is one of the last ``count`` nodes that the cluster began with; with None, every node is."""
        size = self._workload.size()  # a role that moved to an added node would be removed with it
        return count is None or size - count < self.number <= size

    def detach(self, work: Coroutine[Any, Any, object]) -> None:
        """Run work in a task that may continue after the session, as a web server runs its handlers."""

        async def run() -> None:
            try:
                await work
            except (Excluded, Refused, CallFailed):
                pass
            except Exception as error:
                self.record("error", repr(error))

        task = asyncio.create_task(run())
        self._workload._detached.add(task)
        task.add_done_callback(self._workload._detached.discard)
        task.add_done_callback(lambda task: work.close())  # it has not started if the task was cancelled at once


def node_of(operation: Operation) -> int:
    """The number of the node at which a session recorded an operation."""
    return int(operation.process[1:].partition("/")[0])


def check_agreement(name: str, claims: Iterable[tuple[Any, Any, Operation]]) -> Verdict:
    """Check that all claims (subject, value, operation) about one subject have the same value."""
    first: dict[Any, tuple[Any, Operation]] = {}
    for subject, value, operation in claims:
        earlier, witness = first.setdefault(subject, (value, operation))
        if earlier != value:
            return violated(name, f"{subject} has both the values {earlier} and {value}", [witness, operation])
    return Verdict(property=name, status="holds")
