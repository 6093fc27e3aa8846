"""A Hypothesis state machine on whole nodes, whose rules are the faults. A subclass adds an application and its calls.

Each rule only injects a fault (``node_faults``), and lets some time pass. What must hold is up to the subclass.
"""

from __future__ import annotations

import asyncio
import contextlib
import math
import sys
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from functools import partial, wraps
from operator import attrgetter
from pathlib import Path
from typing import Any, ClassVar, Final, Self, TypeVar

import hypothesis
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, precondition, rule

from vsync.check.histories.verdict import evidence_optional, require_no_doubts
from vsync.errors import InputError
from vsync.node.client.inputs import OWNER
from vsync.node.node import Node
from vsync.testing import node_faults
from vsync.testing.cluster import Cluster
from vsync.testing.failed_runs import report_failure
from vsync.testing.failures import OwnFrames, asserted
from vsync.testing.hypothesis_internals import as_in_a_test, rules_of
from vsync.testing.machine_search import CURRENT, MachineSearch
from vsync.testing.processes.exceptions import task_errors
from vsync.testing.programs import Draws as Draws
from vsync.testing.stepping import SteppedCluster

T = TypeVar("T")
Rule = TypeVar("Rule", bound=Callable[..., None])

FAULTS: Final = (
    *("crash", "stop", "restart", "fail_all", "swap", "crash_loop", "pause", "partition", "cut_link"),
    *("lose_disk", "damage_disk", "roll_back_disk", "hang_disk", "slow_disk", "fill_disk"),
    *("add_node", "remove_node", "replace_node", "force_quorum", "back_up", "restore"),
)
LOSING_DATA: Final = ("lose_disk", "damage_disk", "roll_back_disk", "force_quorum", "restore")
"""The faults after which vsync may rightly have lost an acknowledged update."""
DEFAULT_FAULTS: Final = tuple(name for name in FAULTS if name not in LOSING_DATA)
NODES_MAX: Final = 7
START_SECONDS: Final = 1
"""How long the applications get to start, after the nodes are in one view."""
SETTLE_SECONDS: Final = 3
"""Long enough for a silent node to be excluded, with the default settings."""
STOP_SECONDS: Final = 0.1
"""The time between two clean stops, in which the nodes that are left can complete a call."""


def _not_running(machine: NodesMachine) -> list[int]:
    return [node for node in machine.cluster.numbers if machine._is_up and node not in machine.cluster.nodes]


def _running(machine: NodesMachine) -> list[int]:
    return [node for node in machine.cluster.numbers if node not in _not_running(machine)]


def _with_quorum(machine: NodesMachine) -> list[int]:
    sites = sorted(machine.cluster.sites.items())
    return [node for node, site in sites if site.supervisor.machine.has_quorum()] if sites else _running(machine)


def _without_quorum(machine: NodesMachine) -> list[int]:
    in_a_view = {node for node, site in machine.cluster.sites.items() if site.supervisor.machine.view}
    return sorted(in_a_view.difference(_with_quorum(machine)))


def _one_of(nodes: Callable[[NodesMachine], Sequence[int]]) -> st.SearchStrategy[int]:
    return st.runner().flatmap(lambda machine: st.sampled_from(list(nodes(machine))))


def _some_of(nodes: Callable[[NodesMachine], Sequence[int]], *sizes: int) -> st.SearchStrategy[list[int]]:
    orders = st.runner().flatmap(lambda machine: st.permutations(list(nodes(machine))))
    return st.tuples(orders, st.sampled_from(sizes)).map(lambda drawn: drawn[0][: drawn[1]])


def _may_fail_all(machine: NodesMachine) -> st.SearchStrategy[bool]:
    return st.booleans() if "fail_all" in machine.faults else st.just(False)


_ALL: Final = attrgetter("cluster.numbers")
_NODE: Final = _one_of(_ALL)
_NODES: Final = _some_of(_running, 1, 1, 1, 1, 2, 2, 3, NODES_MAX)
"""Mostly one node: a cluster that has lost its majority does little."""
_THEN: Final = st.sampled_from([SETTLE_SECONDS, 1, 1, 0.3, 0.02, 0])
_FILES: Final = st.sampled_from(["*.log.*", "*.log.*-wal", "memory.*", "*"])
_PLACES: Final = st.sampled_from([0.9, 0.95, 0.99, 0.75, 0.5, 0.01])
"""Mostly near the end, where a write-ahead log has the updates. Its first half or so creates the tables."""


def _stops(nodes: Sequence[int]) -> list[node_faults.Fault]:
    steps: list[node_faults.Fault] = []
    for node in nodes:
        steps += node_faults.Stop((node,)), node_faults.Wait(STOP_SECONDS)
    return steps[:-1]


def _if_any(nodes: Callable[[NodesMachine], Sequence[int]]) -> Callable[[Rule], Rule]:
    """Enable a rule only while there is such a node."""
    return precondition(lambda machine: bool(nodes(machine)))


def _fault(method: Rule) -> Rule:
    """Make a rule depend on the attribute ``faults``."""
    return precondition(lambda machine: method.__name__ in machine.faults)(method)


class NodesMachine(RuleBasedStateMachine):
    """Searches for a run of whole nodes in which an application fails. Subclass it, and call ``search`` in a test.

    Override ``main``, add Hypothesis rules that use the application through ``call``, and assert in those, in
    invariants or in ``at_end``. The nodes have data directories. The argument ``then`` of each fault is the number of
    seconds that pass after it. To script one run, call the rules in a ``with`` block.

    ``restore`` takes the application back to the time of the backup, so your model has to go back with it: override
    ``before_backup`` and ``after_restore``. The backup may also contain updates that were in flight.

    The report prints a failing run as a program, in which a value from a Hypothesis ``Bundle`` has a name, such as
    ``jobs_0``. Since Python 3.14, that fails for an argument that contains an object which has ``__deepcopy__``, such
    as a ``Decimal``, or which cannot be pickled. Its strings and numbers are then printed with the values of that one
    run, and the pasted program may pass. So give the rule such an object as a separate argument.

    Attributes:
        nodes: The number of nodes at the start.
        daemons: Whether each node is a daemon, with the application in a process of its own.
        node_settings: The settings of the nodes, as for ``Node``; and ``restart``, as for ``vsync.run``.
        faults: The names of the faults that may occur. ``start``, ``heal`` and ``wait`` always may. By default, all do
            but those that may lose acknowledged updates: ``lose_disk``, ``damage_disk``, ``roll_back_disk``,
            ``force_quorum`` and ``restore``.
            To add one, write ``faults = (*NodesMachine.faults, "lose_disk")``.
        cluster: The ``Cluster``, to look at. Change it only through the rules.
        backups: How many backups have succeeded.
    """

    nodes: ClassVar[int] = 3
    daemons: ClassVar[bool] = False
    node_settings: ClassVar[Mapping[str, Any]] = {}
    faults: ClassVar[Collection[str]] = DEFAULT_FAULTS
    _nodes_max: ClassVar[int] = NODES_MAX
    _checks_progress: ClassVar[bool] = False  # whether a subclass itself decides which rules and calls have to run

    def __init__(self) -> None:
        super().__init__()
        if unknown := sorted({*self.faults} - {*FAULTS}):
            raise InputError(f"unknown fault {unknown[0]!r}: choose a list from {', '.join(FAULTS)}")
        self._machine_search = CURRENT.get()
        if self._machine_search:
            self._machine_search.run_begins(self)
        self.cluster: Cluster
        self._create_cluster(self.nodes, self.daemons)
        self.backups = 0
        self._saved: Any = None  # what ``before_backup`` returned for the last of them
        self._is_up = False
        self._copies: dict[Path, dict[str, bytes]] = {}  # of each data directory, for ``roll_back_disk``
        self._earlier_error = sys.exception()

    async def main(self, node: Node) -> object:
        """Override this with the application, as for ``vsync.run``. It runs at each node, again after each start."""
        raise InputError(f"{type(self).__name__} has no application: add a method async def main(self, node)")

    def at_end(self) -> None:
        """Override this to assert something at the end of each run, for which it may call rules such as ``heal``.

        Each ``call`` that it begins must end. The run waits for that for up to 60 seconds, and otherwise fails.
        So first ``heal`` the cluster, and ``start`` its nodes.
        """

    def before_backup(self) -> Any:
        """Override this to return what a backup that begins now must contain, such as a copy of your model."""

    def after_restore(self, saved: Any) -> None:
        """Override this to roll your model back. The old nodes are dead, and the new ones have not run yet.

        Args:
            saved: What ``before_backup`` returned for the backup that was restored.
        """

    @classmethod
    def search(
        cls, settings: hypothesis.settings | None = None, *, time_limit: float | None = None, progress: bool = True
    ) -> None:
        """Make random runs, and raise the error of the first that fails, with its timeline and its shortest program.

        The error names a command that replays the run. That is saved in ``.hypothesis/vsync`` as soon as it is
        found, and again whenever it has shrunk. On Ctrl-C or SIGTERM, the smallest so far is printed before the signal
        takes effect.

        Args:
            settings: The settings of Hypothesis. ``max_examples`` is the number of runs, and ``stateful_step_count``
                the most steps in one. The default is 100 runs of 12 steps. If ``phases`` lacks ``shrink``, a failing
                run is reported as it was found.
            time_limit: The seconds of real time after which no further run begins, of the search or of shrinking.
            progress: Whether to show the progress on standard error, also while pytest captures it.

        Raises:
            Undecided: No run has failed, but one of your rules or invariants has run in none of them; or a checker of
                histories has seen no successful operation; or no function of ``call`` has returned, or none of those
                of ``at_end``; or the machine adds only a ``main``, which has never returned.
        """
        __tracebackhide__ = True
        settings = settings or hypothesis.settings(max_examples=100, stateful_step_count=12)
        with OwnFrames():
            MachineSearch(
                cls, settings, time_limit, [] if cls._checks_progress else cls._own_rules(), is_shown=progress
            ).run()

    def __init_subclass__(cls, **options: Any) -> None:
        """Let the ``TestCase`` of a subclass, which is Hypothesis's usual way to run a machine, call ``search``."""
        super().__init_subclass__(**options)
        # Older versions of Hypothesis would forget it, and make a plain one.
        cls.TestCase = super().TestCase  # type: ignore[assignment]

        @wraps(cls.TestCase.runTest)
        def run_test(case: Any) -> None:
            __tracebackhide__ = True
            cls.search(case.settings)

        cls.TestCase.runTest = run_test  # type: ignore[assignment, method-assign]

    def call(self, node: int, function: Callable[[], Awaitable[T]], *, seconds: float = 5) -> asyncio.Task[T] | None:
        """Start a call in the application's process at a node, and run the cluster until it ends, or for ``seconds``.

        A call that has not ended by then continues during later steps, until its node crashes. So with
        ``seconds=0``, it overlaps with the next calls and faults.

        Args:
            node: The node.
            function: An ``async`` function without arguments. If it raises an exception, the run fails; at a node that
                has been removed, only if that is a failed assertion.
            seconds: The limit in virtual time.

        Returns:
            The task of the call, or None if the application is not running at that node.

        Raises:
            InputError: The number of the node is less than 1.
        """
        __tracebackhide__ = True
        if isinstance(node, int) and node < 1:
            raise InputError(f"there is no node {node}: nodes are numbered from 1")
        is_of_at_end = self.cluster._begun_at_end is not None
        if self._machine_search:
            self._machine_search.calls[is_of_at_end] += 1

        async def reporting() -> T:
            if (recorder := self.cluster.nodes[node]._recorder) and recorder.is_open and recorder.records_reads:
                OWNER.set(recorder)  # so that the journal has the reads of this call
            running = self.cluster._running[node, "application"]
            try:
                result = await function()
            except task_errors() as error:
                failure = running.failure_behind(error, "the function")
                if failure is not None and not self.cluster._is_due_to_removal(failure, node, running.process):
                    self.cluster._fail(failure, node, "in a call ")
                raise asyncio.CancelledError from None
            if self._machine_search and not running.process.is_killed:  # it may swallow the cancellation of a crash
                self._machine_search.calls_returned[is_of_at_end] += 1
            return result

        async def start(cluster: Cluster) -> asyncio.Task[T] | None:
            if node not in cluster.nodes:
                return None
            await asyncio.wait([task := cluster.run_at(node, reporting())], timeout=seconds)
            return task

        return self._step(start, seconds)

    def teardown(self) -> None:
        """Call ``at_end``, check the guarantees of virtual synchrony, and free the cluster."""
        __tracebackhide__ = True
        if sys.exception() is not self._earlier_error:  # a step has failed, or Hypothesis drops the run
            self._stepped._discard(sys.exception())
            return
        with OwnFrames(), self._stepped:
            self.wait(0)
            self.cluster._begun_at_end = None if self._checks_progress else []
            asserted("at_end", self.at_end())  # type: ignore[func-returns-value]
            self._step(Cluster._finish_at_end, 0)
            # A ``main`` may also return because it catches a crash.
            has_returned = any(number in self.cluster.nodes for number in self.cluster.results)
        if self._machine_search:
            self._machine_search.has_checked |= has_returned or self._has_own_checks()
            self._machine_search.run_passed()

    def __enter__(self) -> Self:
        self._block = contextlib.ExitStack()
        self._block.enter_context(as_in_a_test())
        self._evidence = self._block.enter_context(evidence_optional())
        return self

    def __exit__(self, error_type: type[BaseException] | None, *_: object) -> None:
        __tracebackhide__ = True
        with self._block:
            self.teardown()
        if error_type is None:
            require_no_doubts(self._evidence.doubts())

    # -- Rules ----------------------------------------------------------------------------------

    @initialize(seed=st.integers(0, 999))
    def reseed(self, seed: int) -> None:
        """The network's delays follow from this seed."""
        self.cluster.chance.seed(seed)

    @rule(seconds=st.sampled_from([SETTLE_SECONDS, 0.3, 0.3, 1, 1, 10]))
    def wait(self, seconds: float = SETTLE_SECONDS) -> None:
        """Time passes."""
        self._inject(then=seconds)

    @_fault
    @_if_any(_running)
    @rule(nodes=_NODES, power=st.booleans(), then=_THEN)
    def crash(self, nodes: Sequence[int], power: bool = True, then: float = SETTLE_SECONDS) -> None:
        """These nodes are killed at once. Without ``power``, only timeouts tell the others."""
        self._inject(node_faults.Crash(tuple(nodes), power), then=then)

    @_fault
    @_if_any(_running)
    @rule(nodes=_NODES, then=_THEN)
    def stop(self, nodes: Sequence[int], then: float = SETTLE_SECONDS) -> None:
        """These nodes stop cleanly, one after the other."""
        self._inject(*_stops(nodes), then=then)

    @_if_any(_not_running)
    @rule(nodes=_some_of(_not_running, 1, 2, NODES_MAX), then=_THEN)
    def start(self, nodes: Sequence[int], then: float = SETTLE_SECONDS) -> None:
        """These nodes start, unless they are running."""
        self._inject(node_faults.Start(tuple(nodes)), then=then)

    @_fault
    @_if_any(_running)
    @rule(nodes=_NODES, cleanly=st.booleans(), then=_THEN)
    def restart(self, nodes: Sequence[int], cleanly: bool = False, then: float = SETTLE_SECONDS) -> None:
        """These nodes are killed, or stop ``cleanly``, and start again a moment later."""
        failure = _stops(nodes) if cleanly else [node_faults.Crash(tuple(nodes))]
        self._inject(*failure, node_faults.Wait(0.1), node_faults.Start(tuple(nodes)), then=then)

    @_fault
    @rule(
        missing=_some_of(_ALL, 0, 0, 1, 1, 1, 2),
        cleanly=st.booleans(),
        then=_THEN,
        damaged=st.runner().flatmap(lambda machine: _some_of(_ALL, 0, int("damage_disk" in machine.faults))),
    )
    def fail_all(
        self,
        missing: Sequence[int] = (),
        cleanly: bool = False,
        then: float = SETTLE_SECONDS,
        damaged: Sequence[int] = (),
    ) -> None:
        """All nodes lose power, or stop ``cleanly``, and start again, except the ``missing`` ones, which stop last.

        The ``damaged`` ones lose power in any case, and a bit flips near the end of their logs.
        """
        back = tuple(node for node in self.cluster.numbers if node not in missing)
        damage = [node_faults.DamageDisk(node, "*.log.*", 0.95) for node in damaged]
        failure = _stops([*back, *missing]) if cleanly else [node_faults.Crash((*back, *missing), power=False)]
        self._inject(*damage, *failure, node_faults.Wait(0.1), node_faults.Start(back), then=then)

    @_fault
    @_if_any(_not_running)
    @_if_any(_running)
    @rule(nodes=_NODES, then=_THEN)
    def swap(self, nodes: Sequence[int], then: float = SETTLE_SECONDS) -> None:
        """These nodes lose power, and those that were down start in their place."""
        others = tuple(node for node in self.cluster.numbers if node not in nodes)
        self._inject(node_faults.Crash(tuple(nodes), power=False), node_faults.Start(others), then=then)

    @_fault
    @_if_any(_running)
    @rule(node=_one_of(_running), times=st.sampled_from([4, 2]), then=_THEN)
    def crash_loop(self, node: int, times: int = 4, then: float = SETTLE_SECONDS) -> None:
        """The node loses power every two seconds, so many times, and starts again a second after each."""
        down = node_faults.Crash((node,), power=False), node_faults.Wait(1), node_faults.Start((node,))
        rounds = (*down, node_faults.Wait(1)) * times
        self._inject(*rounds[:-1], then=then)

    @_fault
    @_if_any(_running)
    @rule(node=_one_of(_running), seconds=st.sampled_from([1.5, 0.5, 5, None]), then=_THEN)
    def pause(self, node: int, seconds: float | None = 1.5, then: float = SETTLE_SECONDS) -> None:
        """The node stands still, as after SIGSTOP: for so many seconds, or with None until ``heal``."""
        end = () if seconds is None else (node_faults.Wait(seconds), node_faults.Pause(node, is_paused=False))
        self._inject(node_faults.Pause(node), *end, then=then)

    @_fault
    @precondition(lambda self: len(self.cluster.numbers) > 1)
    @rule(nodes=_some_of(_ALL, 2), one_way=st.booleans(), then=_THEN)
    def cut_link(self, nodes: Sequence[int], one_way: bool = False, then: float = SETTLE_SECONDS) -> None:
        """The link between these two nodes is cut; if ``one_way``, only from the first to the second."""
        self._inject(node_faults.Partition(tuple(nodes[:1]), tuple(nodes[1:]), "out" if one_way else "both"), then=then)

    @_fault
    @rule(nodes=_some_of(_ALL, 1, 1, 2, 3), then=_THEN)
    def partition(self, nodes: Sequence[int], then: float = SETTLE_SECONDS) -> None:
        """These nodes are partitioned from the others."""
        self._inject(node_faults.Partition(tuple(nodes)), then=then)

    @precondition(lambda self: bool(self.cluster._wires.cut or node_faults.repairs(self.cluster)))
    @rule(then=_THEN)
    def heal(self, then: float = SETTLE_SECONDS) -> None:
        """All partitions and pauses end, links work again, and disks that are slow or filled are repaired.

        A hung disk stays hung until its node crashes.
        """
        self._inject(node_faults.Heal(), *node_faults.repairs(self.cluster), then=then)

    @_fault
    @rule(node=_NODE, then=_THEN)
    def lose_disk(self, node: int, then: float = SETTLE_SECONDS) -> None:
        """The node crashes, and its data directory is emptied."""
        self._inject(node_faults.LoseDisk(node), then=then)

    @_fault
    @rule(node=_NODE, files=_FILES, at=_PLACES, then=_THEN)
    def damage_disk(self, node: int, files: str = "*.log.*", at: float = 0.9, then: float = SETTLE_SECONDS) -> None:
        """The node loses power, and a bit flips in these of its files, at this fraction of their length."""
        self._inject(node_faults.DamageDisk(node, files, at), then=then)

    @_fault
    @_if_any(_running)
    @rule(node=_one_of(_running), then=_THEN)
    def hang_disk(self, node: int, then: float = SETTLE_SECONDS) -> None:
        """Reads and writes of the node's logs no longer return, until it crashes."""
        self._inject(node_faults.HangDisk(node), then=then)

    @_fault
    @rule(node=_NODE, seconds=st.sampled_from([2, 0.4, 0.02]), then=_THEN)
    def slow_disk(self, node: int, seconds: float = 2, then: float = SETTLE_SECONDS) -> None:
        """Each write at the node takes so many seconds, until ``heal``."""
        self._inject(node_faults.SlowDisk(node, seconds), then=then)

    @_fault
    @rule(node=_NODE, then=_THEN)
    def fill_disk(self, node: int, then: float = SETTLE_SECONDS) -> None:
        """Something else fills the node's disk, until ``heal``. A node that cannot store a vote exits."""
        self._inject(node_faults.FillDisk(node), then=then)

    @_fault
    @rule(node=_NODE, files=st.sampled_from(["*", "*.log.*"]), then=_THEN)
    def roll_back_disk(self, node: int, files: str = "*", then: float = SETTLE_SECONDS) -> None:
        """The node crashes, and these of its files are put back to a copy from the beginning of the run."""
        self._inject(then=0)
        self._inject(node_faults.LoseDisk(node, files, self._copies.get(self.cluster.directory(node))), then=then)

    @_fault
    @precondition(lambda self: len(self.cluster.numbers) < self._nodes_max)
    @_if_any(_with_quorum)
    @rule(voting=st.booleans(), then=_THEN)
    def add_node(self, voting: bool = True, then: float = SETTLE_SECONDS) -> None:
        """An operator adds a node, if the cluster agrees."""
        self._inject(node_faults.AddNode(voting), then=then)

    @_fault
    @_if_any(_with_quorum)
    @rule(node=_NODE, then=_THEN, interrupted=st.runner().flatmap(_may_fail_all))
    def remove_node(self, node: int, then: float = SETTLE_SECONDS, interrupted: bool = False) -> None:
        """An operator removes a node, if the cluster agrees.

        If that is ``interrupted``, all nodes lose power as soon as one has the new list, and the others start again.
        """
        self._inject((node_faults.InterruptRemoval if interrupted else node_faults.RemoveNode)(node), then=then)

    @_fault
    @_if_any(_with_quorum)
    @rule(node=_NODE, then=_THEN)
    def replace_node(self, node: int, then: float = SETTLE_SECONDS) -> None:
        """An operator replaces a node by one with an empty data directory, if the cluster agrees."""
        self._inject(node_faults.ReplaceNode(node), then=then)

    @_fault
    @_if_any(_without_quorum)
    @rule(node=_one_of(_without_quorum), then=_THEN)
    def force_quorum(self, node: int, then: float = SETTLE_SECONDS) -> None:
        """An operator tells a node that has lost its majority to continue. That may lose acknowledged updates."""
        self._inject(node_faults.ForceQuorum(node), then=then)

    @_fault
    @_if_any(_with_quorum)
    @rule(node=_one_of(_with_quorum), then=_THEN)
    def back_up(self, node: int = 1, then: float = SETTLE_SECONDS) -> None:
        """An operator takes a backup through a node, if the logged services run there."""
        self._inject(then=0)
        saved = self.before_backup()
        if self._step(partial(node_faults.give, command=node_faults.BackUp(node)), 0):
            self.backups, self._saved = self.backups + 1, saved
        self._inject(then=then)

    @_fault
    @precondition(lambda self: self.backups)
    @rule(everywhere=st.booleans(), then=_THEN)
    def restore(self, everywhere: bool = False, then: float = SETTLE_SECONDS) -> None:
        """An operator heals the cluster, replaces it by one from the last backup, and sees that start."""
        self.heal(then=0)
        if self._step(partial(node_faults.give, command=node_faults.Restore(everywhere)), 0):
            self._copies.clear()  # they are of another cluster
            self.after_restore(self._saved)
            self._step(Cluster.ready, 0)
        self._inject(then=START_SECONDS + then)

    # -- Helpers --------------------------------------------------------------------------------

    @classmethod
    def _own_rules(cls) -> list[Any]:
        """Return the rules and invariants that a subclass adds, as Hypothesis describes them."""
        return [each for rules in rules_of(cls) for each in rules if each.function.__module__ != __name__]

    @classmethod
    def _has_own_checks(cls) -> bool:
        return bool(cls._own_rules()) or any(each.__module__ != __name__ for each in (cls.at_end, cls.teardown))

    def _create_cluster(self, nodes: int, daemons: bool) -> None:
        self._stepped = SteppedCluster(self.main, nodes=nodes, directories=True, daemons=daemons, **self.node_settings)
        report = partial(report_failure, test=type(self))
        self._stepped._on_failure = self._machine_search.run_failed if self._machine_search else report
        if not self._machine_search or self._machine_search.has_found:
            self._stepped._simulation.write_journals()
        self.cluster = self._stepped.cluster

    def _inject(self, *steps: node_faults.Fault, then: float) -> None:
        __tracebackhide__ = True
        # Each fault has a time limit of its own, and a step may have any number of them.
        self._step(lambda cluster: node_faults.inject(cluster, *steps, node_faults.Wait(then)), math.inf)

    def _step(self, action: Callable[[Cluster], Awaitable[T]], seconds: float) -> T:
        """Make a step that takes about so long. The cluster starts first, when the subclass is fully initialized."""
        __tracebackhide__ = True
        if self._machine_search:
            self._machine_search.step_begins()
        if not self._is_up:
            self._is_up = True
            self._stepped.step(Cluster.ready)
            self._stepped.wait(START_SECONDS)
            self._copies = {self.cluster.directory(each): self.cluster.backup(each) for each in self.cluster.numbers}
        return self._stepped.step(action, seconds=seconds + 120)
