"""The base of the machines whose code is a simulated cluster, which takes most of its steps by itself.

A test writes `main`, the application of each node, and `observe`, which looks at the nodes after each turn of their
event loop and tells what they have done with `step`. Its methods and rules change the cluster with `do`, and let it
run with `wait`. Hypothesis chooses the seed of the network's delays.
"""

import asyncio
import tempfile
from pathlib import Path
from typing import ClassVar

from hypothesis import strategies as st
from hypothesis.stateful import initialize

from vsync.testing import Cluster
from vsync.testing.simulation import Simulation
from vsync.tla import SpecificationMachine
from vsync.tools.logs.log import LogFile


class OnNodes(SpecificationMachine):
    nodes = 3
    delay_seconds = (0.0002, 0.001)
    directories = True
    daemons = False
    node_settings: ClassVar[dict] = {}

    def __init__(self):
        super().__init__()
        self.simulation = self.cluster = self.failure = None
        self.logs = {}

    async def main(self, node):
        await asyncio.Event().wait()

    def set_up(self):
        """Bring the ready nodes into the module's initial state. They are observed from then on."""

    def observe(self):
        """Tell the steps that the nodes have taken since the last call."""

    @initialize(seed=st.integers(0, 999))
    def start_nodes(self, seed):
        settings = {**self.node_settings}
        self.simulation = Simulation(
            self.main, self.nodes, seed, self.delay_seconds, self.directories, self.daemons, settings, True
        )
        self.cluster = self.simulation.cluster
        self.do(lambda cluster: cluster.start(*cluster.numbers))
        self.do(Cluster.ready)
        self.set_up()
        self.simulation.loop.after_turn = self.observe_until_failure

    def observe_until_failure(self):
        """An error waits for the end of `do`, since it must not stop the loop in the middle of a node's work."""
        if self.failure is None:
            try:
                self.observe()
            except Exception as error:
                self.failure = error

    @property
    def now(self):
        return self.simulation.loop.time()

    def do(self, action, seconds=60):
        """Call a function with the `Cluster`, and run the nodes until its result is done, if that is a coroutine."""

        async def call():
            result = action(self.cluster)
            return await asyncio.wait_for(result, seconds) if asyncio.iscoroutine(result) else result

        try:
            return self.simulation.step(call)
        finally:
            if self.failure:
                raise self.failure

    def wait(self, seconds):
        self.do(lambda cluster: asyncio.sleep(seconds), seconds + 1)

    def wait_until(self, condition, seconds=20):
        async def poll(cluster):
            end = self.now + seconds
            while not condition() and not self.failure:
                assert self.now < end, f"the nodes have not done that within {seconds} s"
                await asyncio.sleep(0.01)

        self.do(poll, seconds + 1)

    def log_on_disk(self, number, service):
        """Return what a node would find in the log of a service after a loss of power."""
        files = {name: data for name, data in self.cluster.backup(number).items() if name.startswith(f"{service}.log")}
        key = tuple(sorted(files.items()))
        if key not in self.logs:
            with tempfile.TemporaryDirectory() as folder:
                for name, data in files.items():
                    Path(folder, name).write_bytes(data)
                file = LogFile(Path(folder, min(files)))
                self.logs[key] = file.read()
                file.close()
        return self.logs[key]

    def teardown(self):
        if self.simulation:
            self.simulation.loop.after_turn = None
            self.simulation.close()
