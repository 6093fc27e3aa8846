"""A `Launcher` starts a program at most once, where it is told or has room, and reports how it has ended."""

from __future__ import annotations

import asyncio
import sys

import vsync
from models.toolkit.history import NEVER
from models.toolkit.reference import STANDING, Mistake, Tool, raising, rule
from vsync import tools

ENDS = ["returns", "raises", "is stopped"]


class Launchers(Tool):
    name = "launcher"
    is_repeated = has_service = False

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.joined = {}  # when, by the call that hosts a launcher

    def greet(self, life):
        if life.program in life.system.programs[:3]:
            life.begin(self, "host")

    def get_busy(self, lives):
        lives[0].begin(self, "start", end=ENDS[self.design.variant % 3])

    def follow(self, call):
        if call.name == "host" and isinstance(call.error, vsync.Excluded):
            self.greet(call.life)

    @rule(STANDING, weight=0)
    async def host(self, call, _):
        async def job(node, id):
            launch = self.history.calls[int(id)]
            with self.working(call.life, launch, node.address):
                await asyncio.sleep(5 if launch["end"] == "is stopped" else 0.5)
            if launch["end"] == "raises":
                raise Mistake

        async def flaky(node):
            call.seen.append("a start")
            if len(call.seen) == 1:
                raise Mistake

        programs = {"job": job, "flaky": flaky, "idle": lambda node: asyncio.sleep(1)}
        async with call.life.node.spawn() as node, tools.Launcher(node, programs, always=["flaky"]) as launcher:
            self.joined[call] = self.history.now()
            await launcher.serve()

    @rule(end=ENDS, at=[None, 0, 2])
    async def start(self, call, _, end, at):
        node = call.life.node
        address = "" if at is None else node.cluster[at]
        program = await tools.start_program(node, "job", str(call.id), at=address)
        assert address in ("", program.at)
        call.seen.append(program.at)
        await asyncio.sleep(0.3)
        return await (program.stop() if end == "is stopped" else program.wait())

    @rule(weight=0)
    async def probe(self, call, _):
        await asyncio.sleep(1.5)
        while any(run.ended == NEVER for run in self.work()):
            await asyncio.sleep(0.5)
        launches = (tools.launch(call.life.node, "idle") for _ in range(3))
        places = await asyncio.gather(*launches) if call.id % 3 else [await each for each in launches]
        assert len(set(places)) == 3, f"three programs for three idle launchers go to {places}"
        async with call.life.node.spawn() as node:
            await (self._fill_a_launcher(node) if call.id % 2 else self._pass_a_full_launcher(node))

    async def _fill_a_launcher(self, node):
        """Each way to end makes room again, and the status stays."""

        async def exits(node, seconds, status):
            await asyncio.sleep(float(seconds))
            sys.exit(int(status))

        async with tools.Launcher(node, {"exits": exits}, limit=1) as launcher:
            with raising(tools.EntryFailed):
                await tools.start_program(node, "exits")
            first = await tools.start_program(node, "exits", "100", "0")
            with raising(TimeoutError):
                await asyncio.wait_for(first.wait(), 0.05)
            with raising(tools.EntryFailed):
                await tools.start_program(node, "exits", "0", "0")
            assert await first.stop() == -15
            for status in 0, 3:
                program = await tools.start_program(node, "exits", "0", str(status))
                assert [await program.wait(), await program.stop()] == [status, status]
            assert await first.wait() == -15
            assert not launcher.processes

    async def _pass_a_full_launcher(self, node):
        """It has the least load, so it is tried first."""
        elsewhere = next(each for each in node.cluster if each != node.address)
        async with tools.Launcher(node, dict.fromkeys(["idle", "rare"], asyncio.sleep), limit=0):
            await tools.launch(node, "idle")
            assert await tools.launch(node, "idle", at=elsewhere) == elsewhere
            with raising(vsync.Refused):
                await tools.launch(node, "rare", at=elsewhere)

    def allows(self, call, error):
        return (call.name == "start" and self._lacks_a_launcher(call, error)) or super().allows(call, error)

    def _lacks_a_launcher(self, call, error):
        """Whether there was none where the program was to run, or one that may have been chosen is gone."""
        if runs := self.work(call):
            return isinstance(error, tools.CallFailed) and runs[0].life.is_gone(call)
        hosts = [each for each in self.calls("host") if each.overlaps(call)]
        hosts = [each for each in hosts if call["at"] in (None, each.life.program.node - 1)]
        gone = [each for each in hosts if each.life.is_gone(call)]
        if not any(self.joined.get(each, NEVER) < call.began for each in hosts if each not in gone):
            return isinstance(error, tools.CallFailed | vsync.Refused)
        return isinstance(error, tools.CallFailed) and bool(gone)

    def check(self):
        for call in self.calls("start"):
            runs, is_stopped = self.work(call), call["end"] == "is stopped"
            assert call.has_returned <= len(runs) <= 1, f"{call} starts its program {len(runs)} times"
            for run in runs:
                assert call.seen in ([], [run.subject]), f"{call} is told the wrong node"
                assert not run.error or (is_stopped and call.seen) or run.life.is_gone(run), f"{run} is cut off"
            if call.has_returned:
                (run,) = runs
                assert run.ended < call.ended, f"{call} does not wait for {run}"
                expected = -15 if run.error else int(call["end"] == "raises")
                assert call.result == expected, f"{call} returns {call.result}"
                if is_stopped and not (call.life.is_hit(run) or run.life.is_hit(run)):
                    assert run.error, f"{call} does not stop {run}"
        for call in self.calls("host"):
            assert call.ended < NEVER or len(call.seen) == 2, f"a program that fails once has {len(call.seen)} starts"
