"""A replicated register and a counter, with updates and both kinds of reads, by members and by clients."""

from __future__ import annotations

import asyncio
import contextlib
from random import Random
from typing import Any, Final

from vsync import tools
from vsync.check.histories import COUNTER, REGISTER, Model, Operation, Verdict, check_linearizable
from vsync.check.histories.verdict import by_key, violated
from vsync.testing.campaign.workloads.generations import Replica, complete
from vsync.testing.campaign.workloads.workload import Session, Workload
from vsync.tools.rpc.background import in_background

MODELS: Final = {"register": REGISTER, "counter": COUNTER}


class _Cell(Replica):
    def __init__(self, generation: str, model: Model) -> None:
        super().__init__(generation, model.initial)
        self._model = model

    def update(self, change: tuple[str, str, Any]) -> tuple[str, Any]:
        generation, action, argument = change
        if generation != self.generation:
            return self.generation, None
        self.value, result = self._model.step(self.value, action, argument)
        return self.generation, result

    def read(self, query: None) -> tuple[str, Any]:
        return self.generation, self.value


class Register(Workload):
    """Updates and linearizable reads are linearizable. A plain read is never older than a completed operation."""

    PROGRESS = ("read", "add", "write", "swap", "cas")

    def draw_variant(self, chance: Random) -> dict[str, Any]:
        return {"members": chance.choice((None, None, 2))}

    async def run(self, session: Session) -> None:
        service = tools.Service(session.node, "register", in_memory=True)
        remote = {name: tools.Item(tools.Client(session.node, "register"), name) for name in MODELS}
        local = {name: _replicate(session, service, name) for name in MODELS}
        is_member = session.is_among_last(self.variant["members"])
        client = _Client(session)

        async def keep_reading() -> None:
            """Read the own copy, also while an update of this member waits for a majority."""
            while is_member:
                await session.tick()
                await client.act(local, ("counter", "plain read", None))

        async with service if is_member else contextlib.nullcontext(), in_background(keep_reading):
            try:
                while True:
                    await session.tick()
                    await client.act(local if is_member and session.chance.random() < 0.7 else remote)
            finally:
                if is_member:
                    session.detach(client.act_later(local))

    def check_safety(self) -> list[Verdict]:
        operations = self.operations(*self.PROGRESS)
        verdicts = [check_linearizable(of_item(operations, name), model) for name, model in MODELS.items()]
        return [*verdicts, check_plain_reads(of_item(self.operations("add", "read", "plain read"), "counter"))]


class _Client:
    def __init__(self, session: Session) -> None:
        self._session = session
        self._generations = dict.fromkeys(MODELS, "")
        self._seen: Any = None  # the last value of the register

    async def act(self, items: dict[str, tools.Item], call: tuple[str, str, Any] | None = None) -> None:
        chance, value = self._session.chance, self._session.unique()
        name, action, argument = call or chance.choice(
            [
                *[("counter", "add", chance.randint(1, 3))] * 3,
                ("counter", "plain read", None),
                ("counter", "read", None),
                ("register", "read", None),
                chance.choice([("register", "write", value), ("register", "swap", value)]),
                ("register", "cas", [self._seen, value]),
            ]
        )
        item, generation = items[name], self._generations[name]
        with self._session.call(action, argument, key=f"{name} {generation}") as operation:
            if action in ("read", "plain read"):
                reply = await item.read(linearizable=action == "read")
            else:
                reply = await item.update((generation, action, argument))
            self._generations[name] = complete(operation, generation, reply)
            self._session.moment("acknowledged")
        if name == "register" and operation.outcome == "ok":
            self._seen = operation.result if action == "read" else value

    async def act_later(self, items: dict[str, tools.Item]) -> None:
        """Use the items of a service that has ended, when its node may be back."""
        await asyncio.sleep(self._session.chance.uniform(0.1, 2))
        await self.act(items)


def _replicate(session: Session, service: tools.Service, name: str) -> tools.Item:
    return tools.Replicated(service, name, lambda: _Cell(session.unique(), MODELS[name]))


def of_item(operations: list[Operation], name: str) -> list[Operation]:
    """The operations on all generations of one item."""
    return [each for each in operations if str(each.key).startswith(name)]


def check_plain_reads(operations: list[Operation]) -> Verdict:
    """A counter only grows: a plain read returns at least what was completed before, or seen by the same process."""
    name = "freshness of plain reads"
    for part in by_key(operations).values():
        done = sorted((each for each in part if each.outcome == "ok"), key=lambda each: -each.completed)
        adds = [each for each in part if each.action == "add" and each.outcome != "failed"]
        greatest: dict[str | None, Operation] = {}  # by process for plain reads; under None for all others
        for read in (each for each in part if each.action == "plain read" and each.outcome == "ok"):
            while done and done[-1].precedes(read):
                earlier = done.pop()
                who = earlier.process if earlier.action == "plain read" else None
                greatest[who] = max(greatest.get(who, earlier), earlier, key=lambda each: each.result)
            for bound in filter(None, (greatest.get(None), greatest.get(read.process))):
                if read.result < bound.result:
                    return violated(name, f"a read returns {read.result} after {bound.result}", [bound, read])
            if read.result > sum(add.argument for add in adds if not read.precedes(add)):
                return violated(name, f"a read returns {read.result}, more than was ever added", [read])
    return Verdict(property=name, status="holds")
