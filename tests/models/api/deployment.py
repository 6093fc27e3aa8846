"""Three simulated nodes with their programs, driven by synchronous rules. Between two calls, time stands still."""

from __future__ import annotations

import asyncio
import contextlib

from msgspec.structs import replace

from vsync.node.values.settings import UNREAD_SECONDS_DEFAULT
from vsync.testing import SteppedCluster

from .history import NEVER, Fault
from .program import Life, Program

NODES = (1, 2, 3)
QUIET_SECONDS = 0.15
"""If no call is open, and nothing is read for this long, the system is at rest. A packet takes at most 5 ms."""
LEASE_SECONDS = 0.8
PATIENCE_SECONDS = 40
UNREAD_SECONDS_MAX = 8
RAISED_SECONDS_MAX = 36
"""A value of `unread_seconds_max` above its default. With daemons, only they are given it."""


class Deployment:
    """``pace`` is the time that passes after each call or fault has begun. The options are for `SteppedCluster`.

    ``jitter`` is the seed of the network's delays. With 0 they are all equal, so that deleting a rule does not change
    the delays of later packets. So that is the default.
    """

    def __init__(self, history, design, pace, jitter, **options):
        self.history, self.design, self.pace = history, design, pace
        self.programs: list[Program] = []
        self._spawned = {node: asyncio.Event() for node in NODES}
        self.nodes = {}  # the latest `Node` of each number
        self.done = []  # those that have called `stay_while_needed`
        self._fault: asyncio.Task | None = None
        self._aftermath: asyncio.Task | None = None  # a lease that was not renewed during a fault may end after it
        delays = (0.0002, 0.005) if jitter else (0.002, 0.002)
        self.options = options = {"unread_seconds_max": UNREAD_SECONDS_MAX, **options}
        self._stepped = SteppedCluster(self._main, nodes=len(NODES), seed=jitter, delay_seconds=delays, **options)
        self._cluster = self._stepped.cluster

    def __enter__(self):
        return self

    def __exit__(self, *error):
        # As after an error, but without one: the nodes' own traces are neither checked nor saved.
        self._stepped.__exit__(Exception)

    async def _main(self, node):
        self.nodes[node.number], started = node, []
        if node.settings.socket and node.settings.unread_seconds_max == RAISED_SECONDS_MAX:
            node.settings = replace(node.settings, unread_seconds_max=UNREAD_SECONDS_DEFAULT)
        async with asyncio.TaskGroup() as tasks:
            while True:
                for program in self.programs:
                    if program.node == node.number and program not in started:
                        started.append(program)
                        tasks.create_task(program.run(node))
                self._spawned[node.number].clear()
                await self._spawned[node.number].wait()

    def wait(self, seconds):
        try:
            self._stepped.wait(seconds)
        except ExceptionGroup as error:
            while isinstance(error, ExceptionGroup):  # one for each `TaskGroup` around the task that has failed
                error = error.exceptions[0]
            raise error from None
        if self._fault and self._fault.done():
            self._fault.result()

    # -- Programs -------------------------------------------------------------------------------

    def spawn(self, node, *, one_stream):
        self.programs.append(program := Program(self.history, self.design, node, one_stream=one_stream))
        self._spawned[node].set()
        self.wait(self.pace)
        return program

    def begin(self, program, work, *arguments, all_too=False, **options):
        """Begin a method of `Life` in one program, or in all at the same moment."""
        for each in self.programs if all_too else [program]:
            each.begin(work, *arguments, **options)
        self.wait(self.pace)

    def run_at(self, node, coroutine):
        return self._stepped.step(lambda cluster: cluster.run_at(node, coroutine))

    # -- Faults ---------------------------------------------------------------------------------

    @property
    def is_whole(self):
        """Whether the cluster has recovered from the last fault."""
        return self._fault is None or self._fault.done()

    def cut_link(self, source, destination):
        """Lose what one node sends to another, until the end of the next fault."""
        if source != destination:
            self._stepped.step(lambda cluster: cluster.cut_link(source, destination, one_way=True))

    def crash(self, node, how, seconds):
        """End a node, or only its daemon or its application, and start it again after a while."""
        only = how if how in ("daemon", "application") and self._cluster.has_daemons else None

        async def outage():
            if how == "stop":
                await self._cluster.stop(node)
            else:
                self._cluster.crash(node, power=how != "power", only=only)
            await asyncio.sleep(seconds)
            self._cluster.start(node)

        self._inject(Fault(node, self.history.now(), ends_site=only != "application"), outage)

    def isolate(self, node, how, seconds):
        """Partition a node for a while, or freeze it, or only its daemon or its application."""
        only = how if how in ("daemon", "application") and self._cluster.has_daemons else None

        async def outage():
            if how in ("partition", "reset"):
                self._cluster.cut(node, reject=how == "reset")
            else:
                self._cluster.pause(node, only=only)
            await asyncio.sleep(seconds)
            if how == "partition" and seconds > 2:
                for program in [*self.programs]:
                    if program.node == node and program.is_running:
                        assert not program.life.node.has_majority, f"{program.process} is cut off, but has_majority"
                        assert program.process.majority[-1:] == [False], (
                            f"monitor_majority() of {program.process} is silent"
                        )
                        await self._cluster.run_at(node, _check_late_monitor(program.life.node))
            self._cluster.resume(node)

        self._inject(Fault(node, self.history.now(), ends_site=False), outage)

    def split(self, seconds):
        """Partition each node from both others for a while, so that there is no majority."""

        async def outage():
            self._cluster.partition(*([node] for node in NODES))
            await asyncio.sleep(seconds)

        self.history.faults += [Fault(node, self.history.now(), ends_site=False) for node in NODES[1:]]
        self._inject(Fault(NODES[0], self.history.now(), ends_site=False), outage)

    def _inject(self, fault, outage):
        async def until_recovered():
            await outage()
            self._cluster.heal()
            await asyncio.sleep(QUIET_SECONDS)  # a suspicion may be on its way
            await self._cluster.ready()
            self._aftermath = asyncio.create_task(asyncio.sleep(LEASE_SECONDS))

        def start(cluster):
            self._fault = asyncio.create_task(until_recovered())

        assert self.is_whole, "a shrunk program must keep the precondition of a fault"
        self.history.faults.append(fault)
        self._stepped.step(start)
        self.begin(None, Life.lookup, "a", all_too=True)  # with their habits

    # -- Rest -----------------------------------------------------------------------------------

    def settle(self):
        """Wait until nothing happens any more. A call that hangs is left for the oracle to report."""
        for _ in range(round(PATIENCE_SECONDS / QUIET_SECONDS)):
            was_idle, before = self._is_idle(), self.history.now()
            self.wait(QUIET_SECONDS)
            if was_idle and self.history.now() == before + 1:
                break
        assert self.is_whole, "the cluster does not recover"
        assert all(program.is_running for program in self.programs), "a program does not start"

    def _is_idle(self):
        return (
            self.is_whole
            and (self._aftermath is None or self._aftermath.done())
            and all(program.is_running and not program.life.pauses for program in self.programs)
            and all(call.ended < NEVER for call in self.history.calls)
        )


async def _check_late_monitor(node):
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(QUIET_SECONDS), node.monitor_majority() as events:
            if not (await anext(events)).present:
                return
    raise AssertionError("a new monitor_majority() does not begin with the loss")
