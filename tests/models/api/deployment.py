"""Three simulated nodes with their programs, driven by synchronous rules. Between two calls, time stands still."""

from __future__ import annotations

import asyncio
import contextlib

from vsync.testing import SteppedCluster

from .history import NEVER, Fault
from .program import Program

NODES = (1, 2, 3)
QUIET_SECONDS = 0.15
"""If no call is open, and nothing is read for this long, the system is at rest. A packet takes at most 5 ms."""
PATIENCE_SECONDS = 25


class Deployment:
    """``pace`` is the time that passes after each call or fault has begun. The options are for `SteppedCluster`.

    ``jitter`` is the seed of the network's delays. With 0 they are all equal, so that deleting a rule does not change
    the delays of later packets. Hypothesis shrinks towards that.
    """

    def __init__(self, history, design, pace, jitter, **options):
        self.history, self.design, self.pace = history, design, pace
        self.programs: list[Program] = []
        self._spawned = {node: asyncio.Event() for node in NODES}
        self._nodes = {}  # the latest `Node` of each number
        self._done = []  # those that have called `stay_while_needed`
        self._fault: asyncio.Task | None = None
        delays = (0.0002, 0.005) if jitter else (0.002, 0.002)
        self._stepped = SteppedCluster(self._main, nodes=len(NODES), seed=jitter, delay_seconds=delays, **options)
        self._cluster = self._stepped.cluster

    def __enter__(self):
        return self

    def __exit__(self, *error):
        # As after an error, but without one: the nodes' own traces are neither checked nor saved.
        self._stepped.__exit__(Exception)

    async def _main(self, node):
        self._nodes[node.number], started = node, []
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

    def begin(self, program, work, *arguments, **options):
        program.begin(work, *arguments, **options)
        self.wait(self.pace)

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
        """Partition or freeze a node for a while."""

        async def outage():
            (self._cluster.cut if how == "partition" else self._cluster.pause)(node)
            await asyncio.sleep(seconds)
            if how == "partition" and seconds > 2:
                for program in self.programs:
                    if program.node == node and program.is_running:
                        assert not program.life.node.has_majority, f"{program.process} is cut off, but has_majority"
                        assert program.process.majority[-1:] == [False], (
                            f"monitor_majority() of {program.process} is silent"
                        )
            self._cluster.resume(node)

        self._inject(Fault(node, self.history.now(), ends_site=False), outage)

    def _inject(self, fault, outage):
        async def until_recovered():
            await outage()
            self._cluster.heal()
            await asyncio.sleep(QUIET_SECONDS)  # a suspicion may be on its way
            await self._cluster.ready()

        def start(cluster):
            self._fault = asyncio.create_task(until_recovered())

        self.history.faults.append(fault)
        self._stepped.step(start)
        self.wait(self.pace)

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
            and all(program.is_running and not program.life.pauses for program in self.programs)
            and all(call.ended < NEVER for call in self.history.calls)
        )

    def check_staying(self, number):
        """At rest, an embedded node that is done stays just if it would leave a single node without a majority."""

        async def stays():
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(self._nodes[number].stay_while_needed(), QUIET_SECONDS)
                return False
            return True

        self._done.append(self._nodes[number])
        working = [n for n, node in self._nodes.items() if node not in self._done]
        has_stayed = self._stepped.step(lambda cluster: cluster.run_at(number, stays()))
        assert has_stayed == (len(working) == 1 and not self._cluster.has_daemons), (
            f"stay_while_needed() of node {number} {'waits' if has_stayed else 'returns'} while {working} work"
        )
        self.wait(QUIET_SECONDS)

    def check_queries(self):
        """At rest, each program's node describes the cluster and the groups as the programs know them."""
        views = {member.name: member.periods[-1].view.members for member in self.history.present()}

        async def ask(life):
            node, process = life.node, life.process
            for name in "ab":
                found = await node.lookup(name)
                assert found == views.get(name, ()), f"lookup({name!r}) of {process} gives {found}"
            assert node.has_majority, f"has_majority of {process} stays false"
            assert process.majority[-1:] != [False], f"monitor_majority() of {process} misses the return"
            assert node.number == process.node
            assert node.address == node.cluster[node.number - 1] == node.status()["address"]
            for other in self.programs:
                assert node.address_of(other.process.address) == other.life.node.address
                assert node.machine_of(other.process.address) == "127.0.0.1"
            for block in life.blocks.values():
                assert block.member.ended < NEVER or not block.group.behind, f"Group.behind of {block.member} is not 0"

        for program in self.programs:
            self._stepped.step(lambda cluster, program=program: cluster.run_at(program.node, ask(program.life)))
