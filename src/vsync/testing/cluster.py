"""A simulated cluster: the application and the nodes of a real one, in virtual time, under faults drawn from a seed.

Spec: VSProperties, against which the traces of the nodes are checked.
Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

import asyncio
import tempfile
from collections.abc import Awaitable, Callable, Collection, Coroutine, Iterable, Mapping, Sequence
from fnmatch import fnmatchcase
from itertools import permutations
from pathlib import Path
from random import Random
from typing import Any, Final, Literal, TypeVar

from attrs import frozen

from vsync.check.checker import GuaranteeViolated, check_file
from vsync.check.results import CheckResult
from vsync.errors import InputError
from vsync.node.daemon import Daemon
from vsync.node.embedded import Embedded
from vsync.node.node import Node
from vsync.node.running import Main, served
from vsync.node.settings import Settings, settings_of
from vsync.testing.virtual_loop import VirtualLoop, VirtualProcess
from vsync.testing.virtual_network import Plug, Wires
from vsync.traces.format import open_trace
from vsync.traces.joined import join

Part = Literal["application", "daemon"]
"""One of the two processes of a node that has a daemon."""

T = TypeVar("T")

POLL_SECONDS: Final = 0.05


@frozen
class _Running:
    """A process that runs, its connections, and what stops it without a word to anybody."""

    process: VirtualProcess
    plugs: tuple[Plug, ...]
    abort: Callable[[], None]


class Cluster:
    """The nodes of a simulation, numbered from 1, and the faults that can be injected. Draw from ``chance`` only.

    ``nodes`` has the ``Node`` of each application that runs, and ``sites`` each site, embedded or in a daemon.
    ``on_block`` is called with the node and the seconds whenever application code calls ``block``.
    """

    def __init__(
        self,
        main: Main[Any],
        wires: Wires,
        nodes: int,
        folder: Path,
        settings: dict[str, Any],
        *,
        daemons: bool = False,
    ) -> None:
        self.chance = wires.chance
        self.numbers = range(1, nodes + 1)
        self.nodes: dict[int, Node] = {}
        self.sites: dict[int, Embedded] = {}
        self.results: dict[int, Any] = {}
        self.has_directories = False
        self.has_daemons = daemons
        self.on_block: Callable[[int, float], object] = lambda number, seconds: None
        self._main = main
        self._wires = wires
        self._folder = folder
        self._settings = settings
        self._running: dict[tuple[int, Part], _Running] = {}
        self._killed: dict[tuple[int, Part], VirtualProcess] = {}
        self._errors: list[Exception] = []

    # -- Processes ------------------------------------------------------------------------------

    def start(self, *numbers: int) -> None:
        """Start the applications and daemons of these nodes, unless they run."""
        for number in numbers:
            if self.has_daemons and number not in self.sites:
                self._start_daemon(number)
            if number not in self.nodes:
                self._start_application(number)

    def crash(self, *numbers: int, power: bool = True, only: Part | None = None) -> None:
        """Kill these nodes, or ``only`` their application or their daemon. All tasks of a killed process are cancelled.

        Without ``power``, the hosts fall silent, and only timeouts tell the others.
        """
        if only and not power:
            raise InputError("a loss of power ends all processes of a host: leave out only= or power=False")
        for key in self._parts(numbers, only):
            number, part = key
            running = self._running.pop(key)
            if part == "application":
                del self.nodes[number]
            if part == "daemon" or not self.has_daemons:
                del self.sites[number]
            for plug in running.plugs:
                plug.pull(power=power)
            running.process.kill()
            running.process.run(running.abort)
            self._killed[key] = running.process

    def pause(self, *numbers: int, only: Part | None = None) -> None:
        """Stop these nodes as SIGSTOP does, or ``only`` their application or their daemon.

        Nothing of a paused process runs, but its host still accepts connections and buffers bytes.
        """
        for key in self._parts(numbers, only):
            self._running[key].process.pause()

    def resume(self, *numbers: int, only: Part | None = None) -> None:
        """Let these paused nodes continue, or ``only`` their application or their daemon."""
        for key in self._parts(numbers, only):
            self._running[key].process.resume()

    def run_at(self, number: int, coroutine: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """Run a coroutine in the application's process at a node that runs, so that it is paused and killed with it."""
        task: asyncio.Task[T] = self._running[number, "application"].process.run(asyncio.create_task, coroutine)
        return task

    def is_suspended(self, number: int, only: Part | None = None) -> bool:
        """Whether a process of this node is paused, or blocked by its own code."""
        return any(self._running[key].process.is_suspended for key in self._parts([number], only))

    # -- The network ----------------------------------------------------------------------------

    def cut(self, *numbers: int, direction: Literal["both", "in", "out"] = "both", reject: bool = False) -> None:
        """Partition these nodes from the others. With a ``direction``, only what goes "in" to them or "out" is lost.

        With ``reject``, a firewall refuses and resets the connections instead of dropping their packets. The others
        may then take these nodes for dead, unless all have the setting ``trust_refusals=False``.
        """
        out = [(one, other) for one in numbers for other in self.numbers if other not in numbers]
        self._cut(out * (direction != "in") + [(other, one) for one, other in out] * (direction != "out"), reject)

    def cut_link(self, source: int, destination: int, *, one_way: bool = False, reject: bool = False) -> None:
        """Cut the link between two nodes; if ``one_way``, only from the first to the second."""
        self._cut([(source, destination), (destination, source)][: 1 if one_way else 2], reject)

    def partition(self, *sides: Collection[int], reject: bool = False) -> None:
        """Let two nodes reach each other only if they share a side. The nodes that are not listed form one more side.

        Sides may overlap: with ``partition([1, 2], [2, 3])``, node 2 is a bridge.
        """
        sides = (*sides, [number for number in self.numbers if not any(number in side for side in sides)])
        pairs = permutations(self.numbers, 2)
        self._cut([(p, q) for p, q in pairs if not any(p in side and q in side for side in sides)], reject)

    def heal(self) -> None:
        """End all partitions."""
        self._wires.cut.clear()
        self._wires.rejected.clear()

    def limit_bandwidth(self, *numbers: int, bytes_per_second: float | None) -> None:
        """Limit what each of these nodes sends to the others, over all its connections; None ends the limit."""
        if bytes_per_second is not None and bytes_per_second <= 0:
            raise InputError(f"a bandwidth of {bytes_per_second} is not positive: use cut() to let nothing pass")
        for address in map(_address, numbers):
            if bytes_per_second is None:
                self._wires.bandwidth.pop(address, None)
            else:
                self._wires.bandwidth[address] = bytes_per_second

    def skew_clock(self, number: int, seconds: float) -> None:
        """Set the wall clock of a node's host so many seconds ahead; behind, if negative. Timers are not affected."""
        self._wires.skew[_address(number)] = seconds

    # -- Files ----------------------------------------------------------------------------------

    def directory(self, number: int) -> Path:
        """The data directory of a node.  Errors: ``InputError`` if the nodes have none."""
        if not self.has_directories:
            raise InputError("the nodes have no data directories: pass directories=True to simulate")
        return self._folder / str(number)

    def backup(self, number: int) -> dict[str, bytes]:
        """A snapshot of a node's data directory, for ``restore``. The node may be running."""
        folder = self.directory(number)
        files = sorted(path for path in folder.rglob("*") if path.is_file())
        return {path.relative_to(folder).as_posix(): path.read_bytes() for path in files}

    async def restore(self, number: int, backup: Mapping[str, bytes], files: str = "*") -> None:
        """Put the ``files`` of a crashed node back to what they were in a backup; those that it lacks are deleted.

        ``files`` is a glob pattern: ``"bank.log.*"`` is the log of the service "bank", with SQLite's journal.
        Errors: ``InputError`` if the application runs, or if a daemon runs and its own file matches.
        """
        folder = self.directory(number)
        if number in self.nodes or (number in self.sites and fnmatchcase("memory.sqlite", files)):
            raise InputError(f"node {number} has its files open: crash it first")
        if tasks := [task for key, process in self._killed.items() if key[0] == number for task in process.tasks]:
            await asyncio.wait(tasks, timeout=1)  # cancelled tasks still close their files
        for name in self.backup(number):
            if fnmatchcase(name, files):
                (folder / name).unlink()
        for name, data in backup.items():
            if fnmatchcase(name, files):
                (folder / name).parent.mkdir(parents=True, exist_ok=True)
                (folder / name).write_bytes(data)

    async def lose_files(self, number: int, files: str = "*") -> None:
        """Delete the data directory of a crashed node, or some ``files`` in it; see ``restore``."""
        await self.restore(number, {}, files)

    # -- The run --------------------------------------------------------------------------------

    async def ready(self) -> None:
        """Wait until all nodes that run, and are not paused, are in one view."""
        part: Part = "daemon" if self.has_daemons else "application"
        while True:
            statuses = [site.status() for n, site in self.sites.items() if not self._running[n, part].process.is_paused]
            sites = {status["site"] for status in statuses}
            if all(status["ready"] and status["sites"].keys() == sites for status in statuses):
                return
            await asyncio.sleep(POLL_SECONDS)

    async def run(self, faults: Faults | None, seconds: float) -> None:
        """Start all nodes, and run until the time is over, an error is raised, or all applications have returned."""
        self.start(*self.numbers)
        injecting = asyncio.ensure_future(faults(self) if faults else asyncio.sleep(0))
        loop = asyncio.get_running_loop()
        while loop.time() < seconds and not self._errors:
            await asyncio.sleep(POLL_SECONDS)
            if injecting.done() and (injecting.exception() or self.results.keys() >= self.nodes.keys()):
                break
        self.crash(*self.numbers)
        if self._errors:
            raise self._errors[0]
        if not injecting.done():
            raise TimeoutError(f"the faults are not over after {seconds} s: give more seconds, if nothing hangs")
        injecting.result()

    # -- Helpers --------------------------------------------------------------------------------

    def _parts(self, numbers: Iterable[int], only: Part | None) -> list[tuple[int, Part]]:
        """The processes of these nodes that run."""
        if only not in (None, "application", "daemon"):
            raise InputError(f"unknown part {only!r} of a node: pass only='application' or only='daemon'")
        if only and not self.has_daemons:
            raise InputError("an embedded node is one process: leave out only=, or pass daemons=True to simulate")
        parts: tuple[Part, ...] = (only,) if only else ("daemon", "application")
        return [(n, part) for n in dict.fromkeys(numbers) for part in parts if (n, part) in self._running]

    def _cut(self, pairs: Iterable[tuple[int, int]], reject: bool) -> None:
        (self._wires.rejected if reject else self._wires.cut).update((_address(p), _address(q)) for p, q in pairs)

    def _settings_of(self, number: int) -> Settings:
        own: dict[str, Any] = {"address": _address(number), "cluster": [*map(_address, self.numbers)]}
        own["trace"] = self._folder / f"{number}.jsonl"
        if self.has_directories:
            own["directory"] = self.directory(number)
        if self.has_daemons:
            own["socket"] = f"vsync-{number}.sock"
        return settings_of(self._settings | own, {})

    def _start_daemon(self, number: int) -> None:
        async def serve() -> None:
            async with daemon:
                await asyncio.Event().wait()

        settings = self._settings_of(number)
        plugs = Plug(self._wires, settings.address), Plug(self._wires, settings.socket, settings.address)
        daemon = Daemon(settings, *plugs)
        self.sites[number] = daemon.site
        self._launch(number, "daemon", _Running(VirtualProcess(), plugs, daemon.abort), serve)

    def _start_application(self, number: int) -> None:
        has_begun = False

        async def main(node: Node) -> None:
            nonlocal has_begun
            has_begun = True
            self.results[number] = await self._main(node)
            await asyncio.Event().wait()  # the others may need this node for their majority

        async def serve() -> None:
            while True:
                try:
                    await served(main, node)
                except InputError:
                    if has_begun or not self.has_daemons or (number in self.sites and not self.is_suspended(number)):
                        raise  # else it has given up waiting for its daemon, and a supervisor starts it again

        settings = self._settings_of(number)
        if self.has_daemons:
            plug = Plug(self._wires, f"application {number}", settings.address)
            node = Node(settings, plug)
        else:
            plug = Plug(self._wires, settings.address)
            self.sites[number] = Embedded(settings, plug)
            node = Node(settings, self.sites[number])
        self.nodes[number] = node
        self.results.pop(number, None)
        self._launch(number, "application", _Running(VirtualProcess(), (plug,), node.abort), serve)

    def _launch(self, number: int, part: Part, running: _Running, serve: Callable[[], Awaitable[None]]) -> None:
        async def report_errors() -> None:
            try:
                await serve()
            except Exception as error:
                if not running.process.is_killed:
                    error.add_note(f"at node {number}, after {asyncio.get_running_loop().time():.3f} s")
                    self._errors.append(error)

        self._running[number, part] = running
        running.process.on_block = lambda seconds: self.on_block(number, seconds)
        running.process.run(asyncio.create_task, report_errors())


Faults = Callable[[Cluster], Awaitable[object]]


@frozen(kw_only=True)
class Simulated:
    """What the application has returned at each node where it has; the verdicts; and the traces that were checked.

    There is one trace for each time that the cluster was bootstrapped.
    """

    results: dict[int, Any]
    judgements: tuple[CheckResult, ...]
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
    daemons: bool = False,
    on_trace: Callable[[bytes], object] | None = None,
    **settings: Any,
) -> Simulated:
    """Run an application on simulated nodes, as ``vsync.run`` does on a real one. The same seed gives the same run.

    Arguments: ``faults`` is called with the ``Cluster``; the run ends after so many virtual ``seconds`` at the latest;
    bytes take between the two ``delay_seconds``; with ``directories``, each node has one, which survives its crashes;
    with ``daemons``, each node is a daemon, and the application is attached to it from a process of its own;
    ``on_trace`` gets the traces, also of a run that fails; further ``settings`` are those of the nodes.
    Errors: whatever the application raises; ``GuaranteeViolated``.
    """
    with tempfile.TemporaryDirectory(prefix="vsync-cluster-") as scratch:
        cluster = Cluster(main, Wires(Random(seed), delay_seconds), nodes, Path(scratch), settings, daemons=daemons)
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
            judgements = tuple(map(check_file, traces))
            if violations := [violation for check_result in judgements for violation in check_result.violations]:
                raise GuaranteeViolated(violations)
        except Exception as error:
            error.add_note(f"in the simulation with seed={seed}")
            raise
        return Simulated(results=cluster.results, judgements=judgements, traces=tuple(map(Path.read_bytes, traces)))


def crashes(times: int, *, cuts: bool = False) -> Faults:
    """So many times, a minority of the nodes crashes and comes back; with ``cuts``, it may be partitioned instead."""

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
