"""An election, with an observer at each node."""

from __future__ import annotations

import asyncio
import contextlib

from vsync import tools
from vsync.check.histories import Operation, Verdict, check_mutual_exclusion
from vsync.check.histories.verdict import violated
from vsync.testing.campaign.workloads.locks import LONG_STEPS, work_timely
from vsync.testing.campaign.workloads.workload import Session, Workload
from vsync.tools.rpc.background import in_background


class Elections(Workload):
    """A leader is interrupted before the next begins; tokens increase; ``leader`` names the present one."""

    PROGRESS = ("acquire",)

    async def run(self, session: Session) -> None:
        election = tools.Election(session.node, "election", str)

        async def keep_asking() -> None:
            while True:
                await session.tick()
                with session.invoke("leader") as operation:
                    leader = await election.leader()
                    operation.ok(leader.token if leader else 0)

        async with in_background(keep_asking):
            while True:
                await asyncio.sleep(session.chance.choice((0, 0, 0.5, 2)))
                acquire = session.invoke("acquire", key="lead")
                with contextlib.suppress(tools.LockLost):
                    async with election.lead(session.name) as token:
                        acquire.ok(token)
                        if (steps := session.chance.choice((1, 2, 4, LONG_STEPS))) == LONG_STEPS:
                            session.moment("holding")
                        async for _ in work_timely(session, steps):
                            session.record("use", token, key="lead")

    def check_safety(self) -> list[Verdict]:
        return [check_mutual_exclusion(self.history), self._check_answers()]

    def _check_answers(self) -> Verdict:
        name, grants = "freshness of the leader", self.succeeded("acquire")
        last_use: dict[int, Operation] = {use.argument: use for use in self.succeeded("use")}
        for answer in self.succeeded("leader"):
            for grant in (each for each in grants if each.precedes(answer) and answer.result < each.result):
                if answer.result or (grant.result in last_use and answer.precedes(last_use[grant.result])):
                    return violated(name, f"the leader with the token {grant.result} is not reported", [grant, answer])
        return Verdict(property=name, status="holds")
