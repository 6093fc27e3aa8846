"""An entry that gives each seat to whoever asks first. A caller takes the first reply."""

from __future__ import annotations

from random import Random
from typing import Any, Final

from vsync import tools
from vsync.dev.workloads.generations import Replica, settle
from vsync.dev.workloads.workload import Session, Workload
from vsync.testing.histories import KEY_VALUE, Verdict, check_linearizable

TICKS_PER_SEAT: Final = 1.5


class FirstCome(Workload):
    """All callers are told the same owner of a seat, also if the one who was told first fails at once."""

    PROGRESS = ("setdefault",)

    def draw_variant(self, chance: Random) -> dict[str, Any]:
        return {"requires": chance.choice(("abcast", "abcast", "uniform"))}

    async def run(self, session: Session) -> None:
        owners = Replica(session.unique(), {})
        service = tools.Service(session.node, "first-come", state=owners)

        @service.entry(requires=self.variant["requires"])
        def claim(request: tools.Request[tuple[str, str, str]]) -> tuple[str, str]:
            _, seat, name = request.body
            return owners.generation, owners.value.setdefault(seat, name) if request.body[
                0
            ] == owners.generation else ""

        async with service:
            while True:
                seat, name = str(int(await session.tick() / TICKS_PER_SEAT)), session.unique()
                with session.call("setdefault", name, key=f"seat {seat} of {owners.generation}") as operation:
                    settle(operation, owners.generation, await service.call("claim", (owners.generation, seat, name)))
                    if operation.result == name:
                        session.moment("won")

    def check_safety(self) -> list[Verdict]:
        return [check_linearizable(self.operations("setdefault"), KEY_VALUE)]
