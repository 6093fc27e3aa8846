"""A set that only grows, kept by ``Recovery``, under total failures and with files that are lost or outdated."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Iterable
from random import Random
from typing import Any

import attrs

from vsync import tools
from vsync.testing.campaign.workloads.workload import Session, Workload, node_of
from vsync.testing.histories import Model, Operation, Verdict, check_durable, check_linearizable
from vsync.tools.members.prefetch import RECORD_BYTES


class Logged(Workload):
    """A workload whose service has a log. It knows which damage to the logs no system could detect."""

    def draw_variant(self, chance: Random) -> dict[str, Any]:
        return {"log_bytes": chance.choice((300, 1 << 20))}

    def add_log(self, session: Session, service: tools.Service) -> None:
        """Add ``Recovery`` to a service, and record its views."""
        tools.Recovery(service, log_bytes=self.variant["log_bytes"])
        service.on_view(lambda view: session.record("view", [member.site for member in view.members]))

    def may_stall(self) -> bool:
        """The group waits for an operator if files were damaged, and there was an instant without a member."""
        if not (damage := self.faults("lost files", "outdated files")):
            return False
        members = {each.process for each in self.operations("view") if each.precedes(damage[0])}
        members -= {each.process for each in self.operations("excluded")}
        starts = {node_of(each): each.process for each in self.operations("start")}
        return not members & set(starts.values())

    def checkable(self) -> list[Operation]:
        """The history, up to the first damage that leaves no evidence of itself.

        That is the loss of all nodes' files; or an outdated log when all members of its last view have damaged files.
        """
        damaged: set[int] = set()
        outdated: set[int] = set()
        views: dict[int, set[int]] = {}
        size = next((start.argument for start in self.operations("start")), 0)
        for index, each in enumerate(operations := list(self.history)):
            if each.action == "view":
                views[node_of(each)] = set(each.argument)
            elif each.action in ("lost files", "outdated files"):
                damaged.update(each.argument)
                outdated.update(each.argument if each.action == "outdated files" else ())
                if len(damaged) == size or any(view <= damaged and view & outdated for view in views.values()):
                    return [_as_of(earlier, each) for earlier in operations[:index]]
        return operations


def _as_of(operation: Operation, later: Operation) -> Operation:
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
    """Its snapshot is so large that a joiner prefetches it."""

    def checkpoint(self) -> tools.Snapshot:
        return tools.Snapshot([*super().checkpoint(), b" " * RECORD_BYTES])


class Durability(Logged):
    """Whatever was acknowledged, or returned by a linearizable read, is in every later read, in one order."""

    PROGRESS = ("read",)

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
        return [*unless_unread(check_durable(operations)), check_linearizable(calls, Model((), _step))]


def _step(elements: tuple[str, ...], action: str, element: Any) -> tuple[Any, Any]:
    return ((*elements, element), None) if action == "add" else (elements, list(elements))


def unless_unread(durability: Verdict) -> list[Verdict]:
    """Leave out a verdict that is undecided for lack of a later read: the check of progress reports that."""
    return [] if durability.status == "undecided" else [durability]
