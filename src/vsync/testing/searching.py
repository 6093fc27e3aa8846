"""Searches for a run in which an application fails, and reduces that run.

The members of a group are compared by the ``state`` that they pass to ``join``: at each view, and at the end. That
includes members in spawned processes, and those that read through ``Node.events``.

Spec: VSProperties (StateAtJoin). Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

import asyncio
import inspect
import sys
from collections import Counter
from collections.abc import Callable, Coroutine, Iterator, Sequence
from pathlib import Path
from random import Random
from typing import Annotated, Any, Final

import msgspec
from attrs import evolve

from vsync.check.histories.history import SearchRun
from vsync.check.histories.verdict import HistoryViolation, evidence_optional, require_no_doubts
from vsync.errors import InputError
from vsync.files.own_source import is_application
from vsync.jobs.progress import SearchProgress
from vsync.node.node import Node
from vsync.node.running import Main, report_briefly
from vsync.testing.cluster import Cluster, Faults
from vsync.testing.divergence.watching import Comparison
from vsync.testing.failed_runs import FailedRun, FailureReport, report_failure
from vsync.testing.failures import OwnFrames, asserted, kinds, without_warnings
from vsync.testing.node_faults import KILL, PARTITION, POWER_LOSS, Crash, Outage, Outages, Partition, inject
from vsync.testing.processes.running import AT_END_SECONDS
from vsync.testing.simulation import Simulated, Simulation, simulate
from vsync.testing.states import ReplicasDiffer, brief

SECONDS_PER_FAULT: Final = 60
NODES_MIN: Final = 3
"""The smallest cluster that keeps its majority when one node fails."""
KINDS: Final[dict[str, Crash | Partition]] = {"crash": KILL, "power loss": POWER_LOSS, "partition": PARTITION}
SHARED_HISTORY: Final = (
    "a History still has the operations of an earlier run: let at_end replace it by a new one, and then check the old"
)

_Seconds = Annotated[float, msgspec.Meta(ge=0)]


def search(
    main: Main[Any],
    *,
    runs: int = 20,
    nodes: int = 3,
    seed: int = 0,
    faults: int = 3,
    seconds: float = 2,
    at_end: Callable[[Simulated], object] | Faults | None = None,
    time_limit: float | None = None,
    progress: bool = True,
    schedule: Sequence[tuple[str, int, float, float]] | None = None,
    **settings: Any,
) -> None:
    """Run an application many times under random faults, and raise the error of the first run that fails.

    In each run, nodes crash, lose power or are partitioned, one at a time. The ``state`` that members pass to ``join``
    is compared at each view, and at the end where each two members had last read the same events. An exception of
    ``main`` or ``at_end``, such as a failed ``assert``, fails the run too, unless ``vsync.run`` would restart ``main``.
    A run does not wait for ``main`` to return. If none ever has, a line on standard error says where they were waiting.

    A failing run is shrunk until no single fault can be left out, or for about 30 seconds of CPU time. It is saved in
    ``.hypothesis/vsync`` as soon as it is found, and again whenever it has shrunk. The error has a timeline of its
    faults, views and calls, the arguments that repeat it, and a command that replays it. On Ctrl-C or SIGTERM, the
    smallest failing run so far is printed before the signal takes effect.

    A field that ``save`` or ``checkpoint`` leaves out is found only when it changes a saved field, or the result of an
    ``update`` of a ``tools.Replicated`` item. So keep the application making such calls throughout the run. Whether
    the updates of a CBCAST item commute is checked only if its data has a ``checkpoint``.

    Each run needs a new ``History``. So let ``at_end`` replace the history first, and then return the verdict on the
    old.

    Of your data, ``.hypothesis/vsync`` has only what the error quotes, and the arguments of a ``NodesMachine``'s rules.
    The bodies of messages and the arguments of calls are in ``.hypothesis/vsync-journals``.

    Args:
        main: The application, an ``async`` function that takes a ``Node``.
        runs: The number of runs.
        nodes: The number of nodes. Fewer than three survive no fault, so they need ``faults=0`` or a ``schedule``.
        seed: The seed of the first run; the others follow it.
        faults: The most faults in one run.
        seconds: How long a run continues after its last fault, in virtual time.
        at_end: Called with the outcome of each run, to assert your own conditions. It may also return a ``Verdict``.
            An ``async def`` gets the ``Cluster`` instead, while its nodes still run, so that it can ask the service.
            It has 60 virtual seconds, and so have the calls that it leaves running through ``Cluster.run_at``.
        time_limit: The seconds of real time after which no further run begins, of the search or of shrinking.
        progress: Whether to show the progress on standard error, also while pytest captures it.
        schedule: Make just one run, with these faults, and do not shrink it. Each is a kind (``"crash"``,
            ``"power loss"`` or ``"partition"``), a node, the seconds before it once all nodes are in one view, and
            the seconds that it lasts.
        **settings: Further arguments of ``simulate``, such as ``restart``, and settings of the nodes.

    Raises:
        ReplicasDiffer: Two members have different states, or give different results for an update.
        GuaranteeViolated: A run violates a guarantee of virtual synchrony. That is a bug in vsync.
        Undecided: No run has failed, but two members may differ; or a checker of histories has seen no successful
            operation; or no states were compared, there is no ``at_end``, and no ``main`` has returned; or the nodes
            are too few for the ``faults``.
        TimeoutError: An ``async`` ``at_end``, or a call that it has begun, does not end.
        InputError: ``main`` is not ``async``, or a setting is wrong.
    """
    __tracebackhide__ = True
    for name in settings.keys() & {"run", "node", "fault", "second"}:
        raise InputError(f"unknown argument {name!r}. Did you mean '{name}s'?")
    if callable(faults) and schedule is None:
        raise InputError("search draws its own faults: give faults= a number, or pass the function to simulate")
    if runs < 1 and schedule is None:
        raise InputError(f"search makes no run with runs={runs}, so it would check nothing: pass at least 1")
    application = _Application(main, nodes, seconds, at_end, settings)
    name = getattr(main, "__name__", "search")
    status = SearchProgress(name, runs, time_limit if schedule is None else None, is_shown=progress)
    # The faults of one run may cut off every call of a correct application.
    with evidence_optional() as evidence:
        if schedule is None:
            report = FailureReport(main, status)
            with status:
                _search(application, range(seed, seed + runs), faults, status, report)
            with OwnFrames():
                report.end_search()
        elif failed := application.failed_run(seed, _outages_of(schedule, nodes)):
            report_failure(failed, main)
            with OwnFrames():
                raise failed.error
    doubts = [*application.doubts(), *evidence.doubts()]
    if schedule is None and faults > 0 and nodes < NODES_MIN:
        remedy = f"pass nodes={NODES_MIN}, or a schedule=, or faults=0 to search without faults"
        doubts.append(f"search injected no fault, since fewer than {NODES_MIN} nodes would not survive one: {remedy}")
    require_no_doubts(doubts)
    unfinished = application.how_far(status.runs if schedule is None else 1)
    if unfinished and progress:
        status.say(unfinished)
    elif unfinished:
        print(f"{name}: {unfinished}", file=sys.stderr)


def _search(
    application: _Application, seeds: range, faults_max: int, status: SearchProgress, report: FailureReport
) -> None:
    """Make a run for each seed until one fails, and shrink that one."""
    nodes = range(1, application.nodes + 1)
    outages = Outages(nodes, [*KINDS.values()], [(0, 0.05), (0, 0.3), (0, 1)], [(0, 0.1), (0, 2), (0, 4)])
    for seed in seeds:
        if status.runs and status.must_stop():
            return
        chance = Random(f"faults {seed}")
        count = chance.randint(min(1, faults_max), faults_max) if len(nodes) >= NODES_MIN else 0
        schedule = [outages.draw(chance) for _ in range(count)]
        failed = application.failed_run(seed, schedule, with_journals=False)
        status.raise_if_interrupted()
        status.count_runs()
        if failed and application.may_depend_on_earlier_runs:
            repeat = f"To repeat these runs, call search with: seed={seeds.start}, runs={seed - seeds.start + 1}"
            failed.error.add_note(f"The cause may be that {SHARED_HISTORY}.")
            report.keep(evolve(failed, how_to_repeat=repeat), f"faults: {count}", will_shrink=False)
            return
        if failed:
            report.keep(failed, f"faults: {count}", will_shrink=bool(schedule))
            _shrink(application, seed, schedule, report)
            return


def _shrink(application: _Application, seed: int, schedule: Sequence[Outage], report: FailureReport) -> None:
    """Shrink a failing run. What it has left in the test's variables may make every later run fail, too."""

    def attempt(outages: Sequence[Outage]) -> FailedRun | None:
        failed = application.failed_run(seed, outages)
        if failed and application.may_depend_on_earlier_runs:
            raise InputError(SHARED_HISTORY)
        if failed and schedule and not outages and not isinstance(failed.error, ReplicasDiffer):
            found = _as_arguments(seed, schedule)
            failed.error.add_note(f"If your test keeps data between runs, the failure may need its faults: {found}")
        return failed

    report.shrink(schedule, attempt, _as_crash, "faults")


def _as_crash(outage: Outage) -> list[Outage]:
    """Return the simpler variant of an outage that shrinking tries: a plain crash of the same nodes."""
    return [evolve(outage, fault=Crash(outage.fault.nodes))]


def _outages_of(schedule: object, nodes: int) -> list[Outage]:
    """Return the faults of the argument ``schedule``."""
    example = 'as in [("crash", 2, 0.1, 1.5)]'
    try:
        faults = msgspec.convert(schedule, list[tuple[str, int, _Seconds, _Seconds]])
    except msgspec.ValidationError as error:
        raise InputError(f"the schedule is not valid ({error}): list kind, node and two times, {example}") from None
    for kind, node, _, _ in faults:
        if kind not in KINDS:
            raise InputError(f"unknown fault {kind!r} in the schedule: choose from {', '.join(map(repr, KINDS))}")
        if not 1 <= node <= nodes:
            raise InputError(f"the schedule names node {node}, but the nodes are 1 to {nodes}: set nodes=")
    return [Outage(evolve(KINDS[kind], nodes=(node,)), after, duration) for kind, node, after, duration in faults]


def _as_arguments(seed: int, schedule: Sequence[Outage]) -> str:
    """Return the arguments with which ``search`` makes this run."""
    return f"seed={seed}, schedule=[{', '.join(map(_as_argument, schedule))}]"


def _as_argument(outage: Outage) -> str:
    """Return a fault as an element of the argument ``schedule``."""
    kind = next(kind for kind, fault in KINDS.items() if fault == evolve(outage.fault, nodes=()))
    return f'("{kind}", {outage.fault.nodes[0]}, {outage.after!r}, {outage.duration!r})'


def _described(outage: Outage) -> str:
    if isinstance(outage.fault, Partition):
        begins, ends = "is partitioned", "is reachable again"
    else:
        begins, ends = "crashes" if outage.fault.power else "loses power", "restarts"
    return f"after {outage.after:g} s, node {outage.fault.nodes[0]} {begins}; {outage.duration:g} s later it {ends}"


async def _ask(cluster: Cluster, at_end: Callable[[Cluster], Coroutine[Any, Any, object]]) -> None:
    """Run an ``async`` ``at_end`` to its end, with the calls that it has begun."""
    cluster._begun_at_end = []
    asking = asyncio.create_task(at_end(cluster))
    await asyncio.wait([asking], timeout=AT_END_SECONDS)
    if not asking.done():
        place = _waiting_place(asking.get_coro())
        raise TimeoutError(
            f"at_end has not returned after {AT_END_SECONDS} s, and waits at {place}: is the service stuck?"
        )
    if asking.cancelled():
        raise InputError("at_end was cancelled, perhaps with a node that crashed: do not await a task of that node")
    asserted("at_end", asking.result())
    await cluster._finish_at_end()


def _waiting_place(coroutine: Any) -> str:
    """Return the innermost line of the application at which a coroutine waits."""
    place = ""
    while frame := getattr(coroutine, "cr_frame", None):
        if not place or is_application(frame.f_code.co_filename):
            place = f"{Path(frame.f_code.co_filename).name}:{frame.f_lineno}"
        coroutine = coroutine.cr_await
    return place


class _Application:
    """The application under test, with all that its runs have in common."""

    def __init__(
        self,
        main: Main[Any],
        nodes: int,
        seconds: float,
        at_end: Callable[[Any], Any] | None,
        settings: dict[str, Any],
    ) -> None:
        self.nodes = nodes
        self.may_depend_on_earlier_runs = False  # whether the latest failure may
        self._main, self._seconds, self._at_end = main, seconds, at_end
        self._asks_cluster = inspect.iscoroutinefunction(at_end)
        self._has_compared = self._has_returned = False
        self._difference = ""  # about the first two members that may differ
        self._waiting_places: Counter[str] = Counter()  # of each ``main`` at the end of each run
        self._longest_seconds = 0.0
        self._settings = dict(settings)
        self._on_trace = self._settings.pop("on_trace", None)
        of_simulate = inspect.signature(simulate).parameters
        self._cluster_options = {
            name: self._settings.pop(name, of_simulate[name].default)
            for name in ("delay_seconds", "directories", "daemons", "restart")
        }

    def doubts(self) -> Iterator[str]:
        """Yield the reasons why the runs do not count as passed, although none has failed."""
        if self._difference:
            yield self._difference
        elif not (self._has_compared or self._at_end or self._has_returned):
            yield (
                f"search checked nothing: it compared no states, and main was still running{self._where()}. "
                "Give join a state= and read the group's events at two members, or give search an at_end=, "
                f"such as an async def that asks the service, "
                f"or raise seconds= (now {self._seconds:g}) so that main can return"
            )

    def how_far(self, runs: int) -> str:
        """Say that the runs have passed, and where they cut ``main`` off; nothing if it has ever reached its end."""
        if self._has_returned or not self._longest_seconds:
            return ""
        return (
            f"passed {runs:,} {'run' if runs == 1 else 'runs'} of up to {self._longest_seconds:.1f} s. "
            f"At the end it was still running, as a server does{self._where()}. "
            f"To test what it does later, raise seconds= (now {self._seconds:g}), the time after a run's last fault."
        )

    def _where(self) -> str:
        places = ", ".join(place for place, _ in self._waiting_places.most_common(3))
        return f", mostly waiting at {places}" if places else ""

    def failed_run(self, seed: int, schedule: Sequence[Outage], *, with_journals: bool = True) -> FailedRun | None:
        """Make the run with this seed and these faults, and return it if it fails."""
        mains: dict[int, object] = {}
        is_at_end = False
        repeat = f"To repeat this run, call search with: {_as_arguments(seed, schedule)}"

        async def watched(node: Node) -> Any:
            comparison.attach(node)
            if not inspect.isawaitable(running := self._main(node)):
                raise InputError(f"main returned {brief(running)}, not a coroutine: write async def")
            mains[node.number] = running
            result = await running
            is_alive = simulation.cluster.nodes.get(node.number) is node  # it may swallow the cancellation of a crash
            self._has_returned |= is_alive
            return result

        async def play(cluster: Cluster) -> None:
            nonlocal is_at_end
            for outage in schedule:
                await cluster.ready()
                await inject(cluster, *outage.beginning(), *outage.end())
            await cluster.ready()
            await asyncio.sleep(self._seconds)
            if self._at_end and self._asks_cluster:
                is_at_end = True
                await _ask(cluster, self._at_end)
                is_at_end = False
            cluster._timeline.stop()
            self._waiting_places.update(filter(None, map(_waiting_place, mains.values())))
            self._longest_seconds = max(self._longest_seconds, cluster._timeline.seconds)
            comparison.at_rest()
            self._has_compared |= comparison.has_compared
            if not self._difference and (doubt := comparison.doubt()):
                self._difference = f"{doubt}. {repeat}"
            cluster.crash(*cluster.numbers)

        scheduled = sum(outage.after + outage.duration for outage in schedule)
        most = self._seconds + scheduled + SECONDS_PER_FAULT * (1 + len(schedule))
        most += 2 * AT_END_SECONDS if self._asks_cluster else 0
        simulation = Simulation(watched, self.nodes, seed, settings=self._settings, **self._cluster_options)
        result: Simulated | None = None
        with without_warnings(), SearchRun() as run, simulation:
            if with_journals:
                simulation.write_journals()
            comparison = Comparison(on_difference=simulation.cluster._fail)
            try:
                try:
                    simulation.run(lambda: simulation.cluster.run(play, most))
                finally:
                    for trace in simulation.traces() if self._on_trace else ():
                        self._on_trace(trace.read_bytes())
                result = simulation.checked()
                if self._at_end and not self._asks_cluster:
                    asserted("at_end", self._at_end(result), remedy="pass the async def itself, which gets the Cluster")
                return None
            except kinds() as error:
                if isinstance(error, Exception):
                    report_briefly(error)
                is_from_check = is_at_end or result is not None or isinstance(error, HistoryViolation)
                self.may_depend_on_earlier_runs = is_from_check and run.continues_a_history
                failed = simulation.failed_run(error, repeat)
                if failed is None:
                    raise
                start = f"{self.nodes} nodes start (seed={seed}){'' if schedule else '; no fault is injected'}"
                return evolve(failed, steps=[start, *map(_described, schedule)])
