"""A workload in which a service gives each seat to whoever asks first, and callers accept the first reply."""

from __future__ import annotations

from random import Random
from typing import Any, Final

from vsync import tools
from vsync.check.histories import KEY_VALUE, Verdict, check_linearizable
from vsync.testing.campaign.workloads.generations import Replica, complete
from vsync.testing.campaign.workloads.workload import Session, Workload

TICKS_PER_SEAT: Final = 1.5


class FirstCome(Workload):
    """All callers get the same owner of a seat, even if the one who got it first fails at once."""

    PROGRESS = ("setdefault",)

    def draw_variant(self, chance: Random) -> dict[str, Any]:
        return {"requires": chance.choice(("abcast", "abcast", "uniform"))}

    async def run(self, session: Session) -> None:
        owners = Replica(session.unique(), {})
        service = tools.Service(session.node, "first-come", state=owners, in_memory=True)

        @service.entry(requires=self.variant["requires"])
        def claim(request: tools.Request[tuple[str, str, str]]) -> tuple[str, str]:
            generation, seat, name = request.body
            owner = owners.value.setdefault(seat, name) if generation == owners.generation else ""
            return owners.generation, owner

        async with service:
            while True:
                seat, name = str(int(await session.tick() / TICKS_PER_SEAT)), session.unique()
                with session.call("setdefault", name, key=f"seat {seat} of {owners.generation}") as operation:
                    generation = owners.generation
                    complete(operation, generation, await service.call("claim", (generation, seat, name)))
                    if operation.result == name:
                        session.moment("won")

    def check_safety(self) -> list[Verdict]:
        return [check_linearizable(self.operations("setdefault"), KEY_VALUE)]
