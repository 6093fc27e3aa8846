"""The promise of durability, as the oracle of a state machine on whole nodes that keep a logged map.

1. No update is lost that was acknowledged, or that a read or a watch has shown. If too many disks are gone for that,
   the service must wait and not serve a shorter history. So *every* linearizable read must have all such updates, while
   a voter has its disk. A disk that is rolled back at the worst moment can lose updates, but then a log has to say so.
2. The service runs at the healthy pace whenever more than half of the voters run with their disks, and reach each other
   (``pace``). A disk that hangs, is slow or is full has failed, and so has a node that is paused.
3. There are never two leaders, or two holders of a lock, and a session keeps its keys (``observers``).
4. No revision is handed out twice, and a removal that a restart has dropped does not take effect later.
5. No node stops for good, unless the operator has asked to remove it.

Clients run all the time: the first and the last node stand for election and take turns with a lock, each member
reads when it has joined, every second one watches, and the oldest writes in each view.

The oracle knows only which faults it has injected and what the calls returned. It does not ask the nodes what they
would do, except for the list of voters. An operator who forces quorum gives up the updates so far, but no later ones,
and follows the manual: the evicted nodes come back at once while they reach the others, or with empty directories.
If no remaining voter had a member, the operator restarts the hosts whose disks hang, and forces a recovery.
One who removes a node that is down, and deletes the only log with the latest updates, has lost that disk.
One who restores a backup gives up those that were promised after the backup began.
Nobody edits a setting, so the first nodes keep ``cluster``.

Spec: Recovery, Lease.
"""

from __future__ import annotations

import asyncio
import contextlib
import math
from collections.abc import Awaitable, Callable, Collection, Iterator, Sequence
from functools import partial
from typing import ClassVar, Final, NamedTuple, TypeVar

from hypothesis import strategies as st
from hypothesis.stateful import initialize, precondition, rule

from models.durability import space
from models.durability.observers import UNKNOWN_OUTCOME, Observers
from models.durability.pace import CRASHES_MAX, PACE_SECONDS, Deadlines, in_healthy_majorities, is_impaired
from vsync import tools
from vsync.errors import InputError
from vsync.node import Excluded, Node, Refused
from vsync.testing import node_faults
from vsync.testing.cluster import Cluster
from vsync.testing.nodes_machine import FAULTS, NodesMachine
from vsync.types import NodeList

T = TypeVar("T")

PATIENCE_SECONDS: Final = 30
"""How long a majority may take to serve again."""
RESTART_SECONDS: Final = 8
"""How long a majority of the nodes needs to restart the cluster, and then the service."""
SETTING: Final = "the setting"
"""Stands among the keys for the change of a ``Configuration``."""


class Store(NamedTuple):
    """The tools of one member."""

    node: Node
    table: tools.Map[int]
    setting: tools.Configuration[bool]
    ballast: tools.Map[bytes]


class DurabilitySearch(NodesMachine):
    """Writes, reads and leads, under all faults of ``NodesMachine``.

    Attributes:
        has_clients: If False, only ``write``, ``read`` and the end of the run make calls. That is for scripted runs.
    """

    faults: ClassVar[Collection[str]] = FAULTS
    has_clients: ClassVar[bool] = True
    _nodes_max = 5
    _checks_progress = True

    def __init__(self) -> None:
        super().__init__()
        self._stores: dict[int, Store] = {}  # of the nodes at which the service runs
        self._promised: set[str] = set()  # the keys that were acknowledged or read
        self._revisions: set[int] = set()
        self._observers = Observers(lambda: self._promised)
        self._is_observed = False
        self._lock_users: dict[int, Node] = {}  # each runs until its node crashes, whatever ``main`` does
        self._deadlines = Deadlines()
        self._probes: dict[int, asyncio.Task[bool]] = {}  # the last put by which the pace was measured at each node
        self._ends_with_rollback = False
        self._refusals: list[str] | None = None  # while a rollback may have lost updates: why members refuse to join
        self._served_until: dict[int, float] = {}
        self._acknowledged_at = 0.0  # when the last put has returned
        self._lost: set[int] = set()  # the nodes whose disks were lost or damaged, and that have not served since
        self._hung: dict[int, Node] = {}  # the nodes with a disk that hangs, each with the start at which it does
        self._leaders: dict[int, asyncio.Event] = {}  # each with the event at which it resigns
        self._removals: set[str] = set()  # the addresses whose removal the operator has asked for
        self._begin_list()

    def _begin_list(self) -> None:
        self._list_version, self._voters = 0, list(self.cluster.numbers)
        self._undecided: dict[str, list[list[int]]] = {}  # interrupted removals, with the voters before and after
        self._kept: set[str] = set()  # the addresses that the cluster has listed after such a removal

    async def main(self, node: Node) -> None:
        """Keep the map and its log, and run the clients."""
        service, has_new_view = tools.Service(node, "store"), asyncio.Event()
        table, ballast = tools.Map(service, "table", int), tools.Map(service, "ballast", bytes, history=1)
        store = Store(node, table, tools.Configuration(service, "setting", bool, False), ballast)
        tools.Semaphores(service)
        tools.Recovery(service)
        service.on_view(lambda view: has_new_view.set())
        if self._is_observed and self._is_candidate(node) and self._lock_users.get(node.number) is not node:
            self._lock_users[node.number] = node
            self._start_client(node, partial(self._observers.take_turns, node, self.cluster))
        with self._client(node, partial(self._stand, node)), self._noting_refusals():
            async with service:
                self._stores[number := node.number] = store
                self._served_until[number] = math.inf
                self._lost.discard(number)
                try:
                    use, watch = partial(self._use, service, store, has_new_view), partial(self._watch, store)
                    with self._client(node, use), self._client(node, watch):
                        await service.serve()
                finally:
                    if self._stores.get(number) is store:
                        del self._stores[number]
                        self._served_until[number] = asyncio.get_running_loop().time()

    # -- Rules ----------------------------------------------------------------------------------

    @initialize(
        seed=st.integers(0, 999),
        nodes=st.sampled_from([3, 3, 3, 3, 3, 3, 2, 2, 2, 4, 4, 5]),
        daemons=st.booleans(),
        non_voter=st.sampled_from([False, False, False, True]),
        observed=st.just(True),
    )
    def reseed(
        self, seed: int = 0, nodes: int = 3, daemons: bool = False, non_voter: bool = False, observed: bool = False
    ) -> None:
        """The first step also chooses the cluster. Its last node may be a ``non_voter``, if two voters are left.

        Watches, locks and sessions run only if it is ``observed``. Every random run is, but few scripts need them.
        """
        self._is_observed = observed
        voters = max(2, nodes - non_voter)
        self._stepped._discard()
        self._create_cluster(voters, daemons)
        self._begin_list()
        super().reseed(seed)
        if voters < nodes:
            self.add_node(voting=False, then=0.3)

    @precondition(lambda self: self._leaders and {"partition", "restart"} <= {*self.faults})
    @rule(place=st.sampled_from([-1, 0]))
    def isolate_leader(self, place: int = -1) -> None:
        """The last or the first node gets to lead. It is partitioned for a second, in which all others restart."""
        self.lead(node := self.cluster.numbers[place])
        self.partition([node], then=0)
        self.restart([each for each in self.cluster.numbers if each != node], then=1)
        self.heal(then=0)

    @precondition(lambda self: self._stores and {"slow_disk", "fail_all"} <= {*self.faults})
    @rule()
    def interrupt_write(self) -> None:
        """All members apply an update, and are asked for it. Before any has logged it, all lose power, and restart."""
        if not (serving := self._serving()):
            return
        everyone = tuple(self.cluster.numbers)
        self._inject(*(node_faults.SlowDisk(node, 0.6) for node in everyone), then=0)
        self._call_all(self._put, serving[:1], seconds=0.05)
        self._call_all(lambda store: self._observers.peek(store.table), seconds=0.02)
        self._inject(node_faults.Crash(everyone, power=False), *map(node_faults.RepairDisk, everyone), then=0.1)
        self.start(everyone)

    @precondition(lambda self: self._is_calm() and {"fill_disk", "fail_all"} <= {*self.faults})
    @rule(crowded=st.booleans())
    def outgrow_disks(self, crowded: bool = False) -> None:
        """The disks get small, a client fills them, and all nodes restart. It must then be able to delete its data."""
        self.wait(0)
        if self._is_calm():
            try:
                self._step(partial(space.outgrow_disks, ballasts=self._ballasts, crowded=crowded), 0)
            except tools.StorageError as error:
                raise AssertionError(f"a node cannot start, or no alarm has refused the data: {error}") from None
            self._expect_service()

    @precondition(lambda self: len(self._voters) == 3 and {"cut_link", "hang_disk"} <= {*self.faults})
    @rule(place=st.sampled_from([-1, 1]))
    def break_link_and_disk(self, place: int = -1) -> None:
        """The link between the first voter and another breaks. Then the disk hangs at the end that still serves."""
        ends = [self._voters[0], self._voters[place]]
        self.cut_link(ends, then=3)
        if serving := [node for node in ends if node in self._serving()]:
            self.hang_disk(serving[0])

    @precondition(lambda self: len(self._voters) > 2 and "crash_loop" in self.faults)
    @rule()
    def crash_busy_client(self) -> None:
        """The last voter is in a crash loop. Its client writes without a pause, so each crash interrupts an update."""
        self.wait(3)
        if not self._is_calm():
            return
        node = self._voters[-1]
        for _ in range(CRASHES_MAX + 7):
            self.call(node, partial(self._keep_writing, node), seconds=0.7)
            self._inject(node_faults.Crash((node,), power=False), node_faults.Wait(1), then=0)
            self.start([node], then=0.3)

    def lead(self, node: int) -> None:
        """Leaders resign until it is the turn of this node, if it is a candidate."""
        self.wait(0)
        for _ in self.cluster.numbers:
            if node not in self._leaders:
                self._step(self._resign, 0)

    def write(self) -> None:
        """Each node at which the service runs puts a new key."""
        self._call_all(self._put)

    def read(self) -> None:
        """Each node at which the service runs reads all keys, with a plain read and then a linearizable one."""
        self._call_all(lambda store: self._observers.peek(store.table))
        self._call_all(self._scan)

    def at_end(self) -> None:
        """The partitions end; the nodes that are down replace the minority that has served last; all nodes start.

        Each time, a majority must serve, with all updates. Of four voters, one is removed first. A list that has
        changed is tried further: a voter fails if none has, a non-voter leads while the voters restart, and a dropped
        removal meets another restart.
        """
        self.heal(then=0)
        self._expect_service()
        if len(self._voters) == 4 and self._has_majority():
            self.remove_node(min(self._voters, key=lambda node: (node in self._able(), -node)), then=0)
        if self._list_version and len(self._voters) > 2 and {*self._able()} >= {*self._voters}:
            self.crash(self._voters[:1], then=0.3)
        if not self.cluster.nodes.keys() >= {*self._voters}:
            latest = sorted(self._voters, key=lambda n: (n not in self._able(), -self._served_until.get(n, 0)))
            self.swap(latest[: (len(latest) - 1) // 2], then=0)
            self._expect_service(or_wait=RESTART_SECONDS)
        self.start(self.cluster.numbers, then=0.3)
        self._expect_service(or_wait=2)
        if self._leaders and self.cluster._non_voters:
            self.isolate_leader()
            self._expect_service()
        if self._kept:
            self.fail_all(then=1)
        self.read()
        if self._ends_with_rollback and len(self.cluster.numbers) == len(self._voters) == 3 and self._is_calm():
            self._roll_back_at_the_worst_moment()

    def before_backup(self) -> frozenset[str]:
        """A backup has all that was promised before it began."""
        return frozenset(self._promised)

    def after_restore(self, saved: frozenset[str]) -> None:
        """The new cluster has intact disks, and all its nodes vote."""
        self._promised = set(saved)
        self._lost.clear()
        self._stores.clear()
        self._begin_list()

    # -- Clients --------------------------------------------------------------------------------

    @contextlib.contextmanager
    def _client(self, node: Node, work: Callable[[], Awaitable[None]]) -> Iterator[None]:
        """Run a client during the block."""
        task = self._start_client(node, work)
        try:
            yield
        finally:
            task.cancel()

    def _start_client(self, node: Node, work: Callable[[], Awaitable[None]]) -> asyncio.Task[None]:
        """Its error fails the run at once, even if a hung disk keeps ``main``."""

        async def run() -> None:
            try:
                if self.has_clients:
                    await work()
            except UNKNOWN_OUTCOME:
                pass
            except Exception as error:
                is_open = self.cluster.nodes.get(node.number) is node and node.number not in self.cluster._stopping
                is_removed = isinstance(error, InputError) and node.settings.address in self._removals
                is_full = isinstance(error, tools.StorageError) and "disk is full" in str(error)
                if isinstance(error, AssertionError) or (is_open and not is_removed and not is_full):
                    self.cluster._fail(error, node.number, "in a client ")

        return asyncio.create_task(run())

    @contextlib.contextmanager
    def _noting_refusals(self) -> Iterator[None]:
        try:
            yield
        except tools.StorageError as error:
            if self._refusals is None:
                raise
            self._refusals.append(str(error))

    async def _watch(self, store: Store) -> None:
        if self._is_observed and store.node.number % 2 == 0:
            await self._observers.watch(store.table)

    async def _use(self, service: tools.Service, store: Store, has_new_view: asyncio.Event) -> None:
        await self._scan(store)
        while True:
            has_new_view.clear()
            if service.rank == 0 and await self._put(store) and SETTING not in (promised := self._promised):
                await store.setting.set(True)
                promised.add(SETTING)
            await has_new_view.wait()

    async def _put(self, store: Store) -> bool:
        promised, key, undecided = self._promised, self._observers.new_key(), [*self._undecided]
        try:
            revision = await store.table.put(key, 1)
        except UNKNOWN_OUTCOME:
            return False
        promised.add(key)
        self._acknowledged_at = asyncio.get_running_loop().time()
        if promised is self._promised:
            if revision in self._revisions:
                await self._scan(store)  # a loss is the better explanation
                raise AssertionError(f"the revision {revision} is handed out twice")
            self._revisions.add(revision)
            self._kept |= {each for each in undecided if self._undecided.pop(each, None) and each in store.node.cluster}
            gone = self._kept.difference(store.node.cluster)
            assert not gone, f"the removal of {min(gone)} was dropped, but takes effect at node {store.node.number}"
        return True

    async def _keep_writing(self, node: int) -> None:
        table = tools.Map(tools.Client(self.cluster.nodes[node], "store"), "table", int)

        async def write() -> None:
            with contextlib.suppress(*UNKNOWN_OUTCOME):
                while True:
                    await table.put("busy", 1)

        await asyncio.gather(write(), write(), write())

    async def _scan(self, store: Store) -> None:
        with contextlib.suppress(*UNKNOWN_OUTCOME):
            promised, expected = self._promised, set(self._promised)
            sessions = self._observers.running_sessions(self.cluster)
            found = set(await store.table.scan())
            expected |= sessions & self._observers.running_sessions(self.cluster)
            lost = ", ".join(sorted(expected.difference(found, [SETTING] * store.setting.value)))
            assert not lost or promised is not self._promised, f"node {store.node.number} serves, but has lost {lost}"
            promised |= {key for key in found if key.startswith("key")}

    def _is_candidate(self, node: Node) -> bool:
        return node.number in (self.cluster.numbers[0], self.cluster.numbers[-1])

    async def _stand(self, node: Node) -> None:
        is_candidate = self._is_candidate(node)
        while is_candidate:
            with contextlib.suppress(tools.LockLost):
                async with tools.Election(node, "leader").lead():
                    others = [each for each in self._leaders if not self.cluster.is_suspended(each)]
                    assert not others, f"node {node.number} leads, and so does node {min(others)}"
                    self._leaders[number := node.number] = resigns = asyncio.Event()
                    try:
                        await resigns.wait()
                    finally:
                        del self._leaders[number]
            await asyncio.sleep(0.1)

    async def _resign(self, cluster: Cluster) -> None:
        for resigns in self._leaders.values():
            resigns.set()
        await asyncio.sleep(0.1)

    def _call_all(
        self, function: Callable[[Store], Awaitable[object]], nodes: Sequence[int] = (), seconds: float = 1
    ) -> None:
        for node in nodes or self._serving():
            if store := self._stores.get(node):
                self.call(node, partial(function, store), seconds=seconds)

    # -- The oracle -----------------------------------------------------------------------------

    def _inject(self, *steps: node_faults.Fault, then: float) -> None:
        """Note what each fault does to the premises. If a second or more is to pass, a majority has to serve again."""
        super()._inject(then=0)
        for fault in steps:
            deadline = self._deadlines.after(fault, self._now(), is_calm=self._is_calm())
            match fault:
                case node_faults.LoseDisk(node, backup=backup) if backup:
                    self._roll_back(fault)
                    continue
                case node_faults.LoseDisk(node) | node_faults.DamageDisk(node) if node in self.cluster.numbers:
                    self._lost.add(node)
                    if self._lost.issuperset(self._voters):
                        self._promised, self._revisions = set(), set()
                case node_faults.HangDisk(node) if node in self.cluster.nodes:
                    self._hung[node] = self.cluster.nodes[node]
                case node_faults.RemoveNode(node) | node_faults.ReplaceNode(node) | node_faults.InterruptRemoval(node):
                    self._remove(fault, node)
                    continue
                case node_faults.ForceQuorum():
                    self._force(fault)
                    continue
            super()._inject(fault, then=0)
            if self.has_clients and deadline is not None and (then >= 1 or not deadline):
                self._expect_service(seconds=deadline)
        super()._inject(then=then)
        if self.has_clients and steps and then >= 1:
            self._expect_service()

    def _roll_back(self, fault: node_faults.LoseDisk) -> None:
        """The node is started while a healthy majority serves without it. Otherwise its old votes could count."""
        node, self._ends_with_rollback = fault.node, fault.files == "*"
        if node not in self.cluster.numbers:
            return
        self.crash([node], then=0)
        if self._has_majority() and not self.cluster._wires.cut and not is_impaired(self.cluster, node):
            self._expect_service()
            self._lost.add(node)
            super()._inject(fault, node_faults.Start((node,)), then=0)
            ends = self._now() + RESTART_SECONDS
            while node in self._lost and self._now() < ends:
                self.wait(0.25)
            if node in self._lost:  # as during its probation
                self.lose_disk(node, then=0)

    def _roll_back_at_the_worst_moment(self) -> None:
        """Two nodes acknowledge updates. One of them is rolled back, and restarts the service with the third."""
        rolled_back, witness, absent = self.cluster.chance.sample(self._voters, 3)
        backup = self.cluster.backup(rolled_back)
        self.crash([absent], then=0)  # a member that leaves learns that the service has continued, and would wait
        self._expect_service()
        self.crash([rolled_back, witness], power=False, then=0)
        promised, self._refusals = self._promised - {SETTING}, []
        self._promised, self._revisions = set(), set()
        super()._inject(
            node_faults.LoseDisk(rolled_back, "*", backup), node_faults.Start((rolled_back, absent)), then=0
        )
        self.wait(RESTART_SECONDS)
        super()._inject(node_faults.Start((witness,)), then=4)
        self.read()
        is_reported = any("put back to an older copy" in each for each in self._refusals)
        assert is_reported or promised <= self._promised, (
            f"a rollback has lost updates, but the logs say {self._refusals}"
        )

    def _remove(self, fault: node_faults.Fault, node: int) -> None:
        address, voters, running = self.cluster._address(node), self._voters, [*self.cluster.nodes.values()]
        self._removals.add(address)
        self._kept.discard(address)
        undecided = self._undecided.pop(address, [])
        version, rosters = self._list_version, [site.supervisor.roster for site in self.cluster.sites.values()]
        could_object = node in self._able()
        super()._inject(fault, then=0)
        if self._list_version > version and not could_object:
            self._note_loss_of_the_last_log([each for each in voters if each != node])
        if before := [each.listed for each in rosters if address in each.addresses.values()]:
            # A learner may have got its vote while the removal was waiting.
            latest = max(before, key=lambda listed: listed.version)
            if latest.version > version:
                voters = _voters_of(latest)
        if undecided or not any(each in running for each in self.cluster.nodes.values()):
            self._undecided[address] = [*undecided, voters, [each for each in voters if each != node]]

    def _note_loss_of_the_last_log(self, staying: Sequence[int]) -> None:
        """If the staying voters have all missed an acknowledged update, their disks are as good as lost."""
        if all(self._served_until.get(each, 0) < self._acknowledged_at for each in staying):
            self._lost.update(staying)

    def _force(self, command: node_faults.ForceQuorum) -> None:
        self._inject(*node_faults.repairs(self.cluster), then=0)  # or a forced recovery might come too early
        promised, self._promised = self._promised, set()
        if not self._step(partial(node_faults.give, command=command), 0):
            promised |= self._promised
            self._promised = promised
            return
        self._promised, self._kept = set(), set()
        left = self.cluster.sites[command.node].status()["sites"].values()
        evicted = tuple(node for node in self.cluster.numbers if self.cluster._address(node) not in left)
        self._voters = [node for node in self._voters if node not in evicted]
        has_state = any(node in self._stores and node in self._able() for node in self._voters)
        if command.node % 2:
            self._inject(*map(node_faults.LoseDisk, evicted), then=0)
        else:
            self._inject(node_faults.Heal(), node_faults.Start(evicted), then=0)
            self.wait(4)
        if not has_state:
            if hung := [number for number, node in self._hung.items() if self.cluster.nodes.get(number) is node]:
                self.restart(hung, then=0)
                self.wait(2 * RESTART_SECONDS)
            self.wait(4)
            self.call(command.node, partial(self._force_recovery, command.node))
        self._expect_service()

    async def _force_recovery(self, node: int) -> None:
        with contextlib.suppress(Refused, Excluded):  # refused if the service has restarted by itself
            await tools.force_recovery(self.cluster.nodes[node], "store")

    def _expect_service(self, or_wait: float = 0, seconds: float = PATIENCE_SECONDS) -> None:
        """Without a majority, the nodes get ``or_wait`` seconds, in which they must not serve a shorter history."""
        if not self._has_majority():
            self.wait(or_wait)
            return
        ends = self._now() + seconds
        while self._has_majority() and not self._keeps_pace():
            problem = f"the nodes {self._able()} of {self._voters} run with their disks, but no write succeeds"
            assert self._now() < ends, f"{problem} at the healthy pace within {seconds:g} s"
            self.wait(0.25)

    def _in_majorities(self) -> set[int]:
        """While a change of the list is undecided, a majority has to be one of both lists."""
        lists = [self._voters, *(each for both in self._undecided.values() for each in both)]
        return in_healthy_majorities(self.cluster, self._able(), lists)

    def _has_majority(self) -> bool:
        return bool(self._in_majorities())

    def _keeps_pace(self) -> bool:
        """Whether a put returns in time at a node of a healthy majority. One whose last put still waits is skipped."""
        for node in sorted(self._in_majorities().intersection(self._serving())):
            if (store := self._stores.get(node)) and (node not in self._probes or self._probes[node].done()):
                task = self.call(node, partial(self._put, store), seconds=PACE_SECONDS)
                if task and task.done() and not task.cancelled() and task.result():
                    return True
                if task:
                    self._probes[node] = task
        return False

    def _ballasts(self) -> dict[int, tools.Map[bytes]]:
        return {node: store.ballast for node, store in self._stores.items()}

    def _is_calm(self) -> bool:
        """Whether all nodes serve, and have no fault."""
        return not self.cluster._wires.cut and {*self.cluster.numbers} <= self._stores.keys() & self._able()

    def _able(self) -> Collection[int]:
        """The nodes that run with their disks."""
        running = [n for n, node in self.cluster.nodes.items() if self._hung.get(n) is not node]
        return sorted(n for n in running if n not in self._lost and not is_impaired(self.cluster, n))

    def _serving(self) -> Sequence[int]:
        self.wait(0)
        return sorted(self._stores.keys() & self.cluster.nodes.keys())

    def _now(self) -> float:
        return self._stepped.step(lambda cluster: asyncio.get_running_loop().time())

    def _step(self, action: Callable[[Cluster], Awaitable[T]], seconds: float) -> T:
        """After each step, take the voters from the latest list that any node has."""
        result = super()._step(action, seconds)
        for site in self.cluster.sites.values():
            refusal = site.supervisor.is_removed and site.supervisor.failure
            assert not refusal or site.settings.address in self._removals, refusal
            if (listed := site.supervisor.roster.listed) and listed.version > self._list_version:
                self._list_version = listed.version
                self._voters = _voters_of(listed)
        return result


def _voters_of(listed: NodeList) -> list[int]:
    return [node.number for node in listed.nodes if node.role == "voter"]
