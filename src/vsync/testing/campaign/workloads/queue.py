"""A logged ``Queue``, with a producer and two workers at each node: a member and a client."""

from __future__ import annotations

import contextlib
from typing import Final

from vsync import tools
from vsync.check.histories import Operation, Verdict, check_mutual_exclusion
from vsync.check.histories.verdict import violated
from vsync.testing.campaign.workloads.hosting import TIMEOUTS, Hosting
from vsync.testing.campaign.workloads.locks import LONG_STEPS, work_timely
from vsync.testing.campaign.workloads.workload import Session
from vsync.tools.rpc.background import in_background

TICKS_PER_JOB: Final = 4


class _GivenUp(Exception):
    """A worker fails at its job."""


class Queues(Hosting[tools.Queue[str]]):
    """A job has one worker at a time; none is lost, and none is handed out after it is done. The queue drains."""

    SERVICE = "queue"
    PROGRESS = ("empty",)

    def tool(self, client: tools.Client) -> tools.Queue[str]:
        return tools.Queue(client, "jobs", str)

    async def step(self, session: Session, tool: tools.Queue[str]) -> None:
        worker, done = f"{session.name} {session.unique()}", None
        with contextlib.suppress(tools.LockLost, _GivenUp):
            async with (
                tools.Session(session.node, timeout=session.chance.choice(TIMEOUTS), expire_if_frozen=True) as holder,
                tool.take(backoff=0.05, session=holder) as job,
            ):
                if (steps := session.chance.choice((1, 4, LONG_STEPS))) == LONG_STEPS:
                    session.moment("holding")
                action = "acquire"  # recorded late, because the worker may have been paused since its grant
                async for _ in work_timely(session, steps):
                    self.history.record(worker, action, key=job.body, result=job.token)
                    action = "use"
                if session.chance.random() < 0.15:
                    raise _GivenUp
                done = self.history.invoke(worker, "done", key=job.body)
            done.ok()

    async def use(self, session: Session, tool: tools.Queue[str]) -> None:
        async def keep_working() -> None:
            while True:
                await self.step(session, tool)

        async with in_background(keep_working):
            while True:
                while await session.tick() % TICKS_PER_JOB:
                    pass
                with session.call("put", key=(body := session.unique())):
                    await tool.put(body, priority=session.chance.randint(0, 1))
                    if session.chance.random() < 0.1:  # else it would be the first moment every time
                        session.moment("acknowledged")
                await self._wait_until_empty(session, tool)

    def check_safety(self) -> list[Verdict]:
        history = self.checkable()
        return [check_mutual_exclusion(history), check_delivery(history)]

    async def _wait_until_empty(self, session: Session, queue: tools.Queue[str]) -> None:
        """Poll the queue until it is empty. That does happen, because all producers wait in this way."""
        while True:
            await session.tick()
            with session.call("empty") as operation:
                if not any(await queue.counts()):
                    return
                operation.fail()


def check_delivery(history: list[Operation]) -> Verdict:
    """Check that no job is lost, and that no job is handed out after it is known to be done.

    A job is lost if the queue is seen to be empty although the job was put earlier and has not been finished.
    """
    name = "delivery of jobs"
    finished: dict[str | int | None, Operation] = {}
    done: dict[str | int | None, Operation] = {}
    for each in (each for each in history if each.action == "done"):
        finished.setdefault(each.key, each)
        if each.outcome == "ok":
            done.setdefault(each.key, each)
    empties = [each for each in history if each.action == "empty" and each.outcome == "ok"]
    for each in history:
        if each.action == "acquire" and each.key in done and done[each.key].precedes(each):
            return violated(name, f"the job {each.key} is handed out after it is done", [done[each.key], each])
        for empty in empties if each.action == "put" and each.outcome == "ok" else ():
            if each.precedes(empty) and (each.key not in finished or empty.precedes(finished[each.key])):
                return violated(name, f"the job {each.key} is lost", [each, empty])
    return Verdict(property=name, status="holds")
