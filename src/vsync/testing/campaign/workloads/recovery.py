"""A set that only grows, kept by ``Recovery``, under total failures and with files that are lost or outdated."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Collection, Iterable, Iterator
from random import Random
from typing import Any, ClassVar, Final

import attrs

from vsync import tools
from vsync.check.histories import Model, Operation, Verdict, check_durable, check_linearizable
from vsync.testing.campaign.workloads.workload import Session, Workload, node_of
from vsync.tools.members.prefetch import RECORD_BYTES

DAMAGE: Final = ("lost files", "outdated files")
"""The faults of a disk. A file with a flipped bit, or without its end, counts as lost."""


class Logged(Workload):
    """A workload whose service has a log. It has to keep the promise of durability.

    A disk has *failed* from the damage to its files until its node has a member again, and its clients work.
    """

    WRITES: ClassVar[tuple[str, ...]] = ()
    """The actions that show that the service takes updates, unless those of ``PROGRESS`` do."""

    def draw_variant(self, chance: Random) -> dict[str, Any]:
        return {"log_bytes": chance.choice((300, 1 << 20))}

    def add_log(self, session: Session, service: tools.Service) -> None:
        """Add ``Recovery`` to a service, and record its views."""
        tools.Recovery(service, log_bytes=self.variant["log_bytes"])
        service.on_view(lambda view: session.record("view", [member.site for member in view.members]))

    def unserved(self, numbers: Collection[int], since: int) -> list[int]:
        """Those of these nodes at which the service has not worked since the history had this length."""
        later = (each for each in list(self.history)[since:] if each.action in (self.WRITES or self.PROGRESS))
        return sorted(set(numbers) - {node_of(each) for each in later if each.outcome == "ok"})

    def failed_disks(self) -> set[int]:
        """The nodes whose disks have not been repaired yet."""
        return set([{}, *(failed for _, failed in self._with_failed_disks())][-1])

    def may_stall(self) -> bool:
        """Return whether the service may wait for an operator, which it may only if at least half of the disks
        failed.
        """
        return 2 * len(self.failed_disks()) >= self.size()

    def checkable(self) -> list[Operation]:
        """Return the part of the history that must be durable: all before the first disk damage that nobody can detect.

        Damage is undetectable if all disks have failed. It is also undetectable if at least half have failed, and these
        include an outdated log and all members of that log's last view.
        """
        views: dict[int, set[int]] = {}
        operations, size = list(self.history), self.size()
        for index, (each, failed) in enumerate(self._with_failed_disks()):
            if each.action == "view":
                views[node_of(each)] = set(each.argument)
            elif each.action in DAMAGE and 2 * len(failed) >= size:
                gone = (view for view in views.values() if view <= failed.keys())
                if len(failed) == size or any(failed[node] == "outdated files" for view in gone for node in view):
                    return [as_of(earlier, each) for earlier in operations[:index]]
        return operations

    def _with_failed_disks(self) -> Iterator[tuple[Operation, dict[int, str]]]:
        """Each operation, and what has happened to the disks that have failed by then."""
        failed: dict[int, str] = {}
        joined: set[int] = set()
        for each in self.history:
            if each.action in DAMAGE:
                failed = failed | dict.fromkeys(each.argument, each.action)
                joined.difference_update(each.argument)
            elif each.action == "view":
                joined.add(node_of(each))
            elif each.action in self.PROGRESS and each.outcome == "ok" and node_of(each) in joined:
                failed = {node: damage for node, damage in failed.items() if node != node_of(each)}
            yield each, failed


def as_of(operation: Operation, later: Operation) -> Operation:
    """An operation as it was known when a later one started."""
    if operation.precedes(later):
        return operation
    return attrs.evolve(operation, outcome="unknown", result=None, completed=math.inf, end=math.inf)


class _Elements:
    def __init__(self) -> None:
        self._elements: list[str] = []

    def update(self, element: str) -> None:
        self._elements.append(element)

    def read(self, query: None) -> list[str]:
        return self._elements

    def checkpoint(self) -> Iterable[bytes]:
        return [" ".join(self._elements).encode()]

    def restore(self, chunks: Iterable[bytes]) -> None:
        self._elements = b"".join(chunks).decode().split()


class _LargeElements(_Elements):
    """A set of elements whose snapshot is so large that a joiner prefetches it."""

    def checkpoint(self) -> tools.Snapshot:
        return tools.Snapshot([*super().checkpoint(), b" " * RECORD_BYTES])


class Durability(Logged):
    """Whatever was acknowledged, or returned by a linearizable read, is in every later read, in one order."""

    PROGRESS = ("read",)
    WRITES = ("add",)

    def draw_variant(self, chance: Random) -> dict[str, Any]:
        return super().draw_variant(chance) | {"large": chance.random() < 0.4}

    async def run(self, session: Session) -> None:
        await asyncio.sleep(session.chance.choice((0, 0, 0.3, 1)))  # so the members' last views differ
        service = tools.Service(session.node, "recovery")
        elements = tools.Replicated(service, "elements", _LargeElements if self.variant["large"] else _Elements)
        self.add_log(session, service)
        async with service:
            while True:
                with session.call("read") as operation:
                    operation.ok(await elements.read(linearizable=True))
                for _ in range(session.chance.randint(1, 4)):
                    await session.tick()
                    with session.call("add", element := session.unique()):
                        await elements.update(element)
                    session.moment("acknowledged")

    def check_safety(self) -> list[Verdict]:
        operations = self.checkable()
        calls = [each for each in operations if each.action in ("add", "read")]
        # An unknown add that no read shows need not have happened, and would only multiply the orders to try.
        shown = {element for each in calls if each.action == "read" for element in each.result or ()}
        calls = [each for each in calls if each.outcome == "ok" or each.argument in shown]
        return [*unless_unread(check_durable(operations)), check_linearizable(calls, Model((), _step))]


def _step(elements: tuple[str, ...], action: str, element: Any) -> tuple[Any, Any]:
    return ((*elements, element), None) if action == "add" else (elements, list(elements))


def unless_unread(durability: Verdict) -> list[Verdict]:
    """Leave out a verdict that is undecided for lack of a later read: the check of progress reports that."""
    return [] if durability.status == "undecided" else [durability]
