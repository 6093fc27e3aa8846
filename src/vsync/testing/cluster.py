"""A simulated cluster: the application and the nodes of a real one, in virtual time, under faults drawn from a seed.

Spec: VSProperties, by which the traces of the nodes are judged.
Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

import asyncio
import tempfile
from collections.abc import Awaitable, Callable, Sequence
from pathlib import Path
from random import Random
from typing import Any

from attrs import frozen

from vsync.check.judge import GuaranteeViolated, judge_file
from vsync.check.judgement import Judgement
from vsync.node.node import Node
from vsync.node.running import Main, served
from vsync.node.settings import settings_of
from vsync.testing.virtual_loop import VirtualLoop
from vsync.testing.virtual_network import Plug, Wires
from vsync.traces.format import open_trace
from vsync.traces.joined import join


class Cluster:
    """The nodes of a simulation, by their numbers from 1, and what can befall them. Draw from ``chance`` only."""

    def __init__(self, main: Main[Any], wires: Wires, nodes: int, folder: Path, settings: dict[str, Any]) -> None:
        self.chance = wires.chance
        self.numbers = range(1, nodes + 1)
        self.nodes: dict[int, Node] = {}  # those that run
        self.results: dict[int, Any] = {}
        self.has_directories = False
        self._main = main
        self._wires = wires
        self._folder = folder
        self._settings = settings
        self._tasks: dict[int, asyncio.Task[None]] = {}
        self._errors: list[Exception] = []

    def start(self, *numbers: int) -> None:
        """Start the application on those of these nodes that do not run."""
        for number in numbers:
            if number not in self.nodes:
                given = {"address": _address(number), "cluster": [*map(_address, self.numbers)]}
                files = {"trace": f"{number}.jsonl"} | ({"directory": str(number)} if self.has_directories else {})
                own = {name: self._folder / file for name, file in files.items()}
                settings = settings_of({**self._settings, **given, **own}, {})
                self.nodes[number] = node = Node(settings, Plug(self._wires, settings.address))
                self._tasks[number] = asyncio.create_task(self._serve(node))

    def crash(self, *numbers: int, power: bool = True) -> None:
        """Kill these nodes. Without ``power``, their machines fall silent, and only time-outs tell the others."""
        for number in numbers:
            if node := self.nodes.pop(number, None):
                self._wires.plugs[node.address].pull(power=power)
                self._tasks.pop(number).cancel()
                node.abort()

    def cut(self, *numbers: int) -> None:
        """Let nothing pass between these nodes and the others."""
        for one in map(_address, numbers):
            for other in (_address(number) for number in self.numbers if number not in numbers):
                self._wires.cut |= {(one, other), (other, one)}

    def heal(self) -> None:
        """End all cuts."""
        self._wires.cut.clear()

    async def ready(self) -> None:
        """Wait until all nodes that run are in one view."""
        while True:
            statuses = [node.status() for node in self.nodes.values()]
            sites = {status["site"] for status in statuses}
            if all(status["ready"] and status["sites"].keys() == sites for status in statuses):
                return
            await asyncio.sleep(0.05)

    async def run(self, faults: Faults | None, seconds: float) -> None:
        """Start all nodes, and go on until the time is over, an error comes, or all applications have returned."""
        self.start(*self.numbers)
        striking = asyncio.ensure_future(faults(self) if faults else asyncio.sleep(0))
        loop = asyncio.get_running_loop()
        while loop.time() < seconds and not self._errors:
            await asyncio.sleep(0.05)
            if striking.done() and (striking.exception() or self.results.keys() >= self.nodes.keys()):
                break
        self.crash(*self.numbers)
        if self._errors:
            raise self._errors[0]
        if not striking.done():
            raise TimeoutError(f"expected the faults to be over after {seconds} s: give more seconds, if nothing hangs")
        striking.result()

    async def _serve(self, node: Node) -> None:
        async def main(node: Node) -> None:
            self.results[node.number] = await self._main(node)
            await asyncio.Event().wait()  # the others may need this node for their majority

        self.results.pop(node.number, None)
        try:
            await served(main, node)
        except Exception as error:
            if self.nodes.get(node.number) is node:
                error.add_note(f"at node {node.number}, after {asyncio.get_running_loop().time():.3f} s")
                self._errors.append(error)


Faults = Callable[[Cluster], Awaitable[object]]


@frozen(kw_only=True)
class Simulated:
    """What the application has returned at each node where it has; the verdicts; and the traces that were judged.

    There is one trace for each time that the cluster was founded.
    """

    results: dict[int, Any]
    judgements: tuple[Judgement, ...]
    traces: tuple[bytes, ...]


def simulate(
    main: Main[Any],
    *,
    nodes: int = 3,
    seed: int = 0,
    faults: Faults | None = None,
    seconds: float = 60,
    delay_seconds: tuple[float, float] = (0.0002, 0.005),
    directories: bool = False,
    on_trace: Callable[[bytes], object] | None = None,
    **settings: Any,
) -> Simulated:
    """Run an application on simulated nodes, as ``vsync.run`` does on a real one. The same seed gives the same run.

    Arguments: ``faults`` is called with the ``Cluster``; the run ends after so many virtual ``seconds`` at the latest;
    bytes take between the two ``delay_seconds``; with ``directories``, each node has one, which outlives its crashes;
    ``on_trace`` gets the traces, also of a run that fails; further ``settings`` are those of the nodes.
    Errors: whatever the application raises; ``GuaranteeViolated``.
    """
    with tempfile.TemporaryDirectory(prefix="vsync-cluster-") as scratch:
        cluster = Cluster(main, Wires(Random(seed), delay_seconds), nodes, Path(scratch), settings)
        cluster.has_directories = directories
        try:
            try:
                with asyncio.Runner(loop_factory=VirtualLoop) as runner:
                    runner.run(cluster.run(faults, seconds))
            finally:
                traces = joined_by_run(sorted(Path(scratch).glob("*.jsonl")))
                for trace in traces:
                    if on_trace:
                        on_trace(trace.read_bytes())
            judgements = tuple(map(judge_file, traces))
            if violations := [violation for judgement in judgements for violation in judgement.violations]:
                raise GuaranteeViolated(violations)
        except Exception as error:
            error.add_note(f"in the simulation with seed={seed}")
            raise
        return Simulated(results=cluster.results, judgements=judgements, traces=tuple(map(Path.read_bytes, traces)))


def crashes(times: int, *, cuts: bool = False) -> Faults:
    """So many times, a minority of the nodes crashes and comes back; with ``cuts``, it may be cut off instead."""

    async def strike(cluster: Cluster) -> None:
        chance, most = cluster.chance, max(1, (len(cluster.numbers) - 1) // 2)
        for _ in range(times):
            await cluster.ready()
            await asyncio.sleep(chance.choice((0.02, 0.2, 1)) * chance.random())
            victims = chance.sample(cluster.numbers, chance.randint(1, most))
            if cuts and chance.random() < 0.5:
                cluster.cut(*victims)
            else:
                cluster.crash(*victims, power=chance.random() < 0.5)
            await asyncio.sleep(chance.choice((0.1, 2, 6)) * chance.random())
            cluster.heal()
            cluster.start(*victims)
        await cluster.ready()

    return strike


def joined_by_run(logs: Sequence[Path]) -> list[Path]:
    """Join the logs of each run into one trace, in their folder."""
    runs: dict[Path, list[tuple[str, Path]]] = {}
    for log in logs:
        with open_trace(log) as reader:
            runs.setdefault(log.with_name(f"{reader.header.run}.trace"), []).append((log.name, log))
    for trace, files in runs.items():
        join(files, trace)
    return list(runs)


def _address(number: int) -> str:
    return f"127.0.0.1:{7000 + number}"
