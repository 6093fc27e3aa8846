"""Fault scenarios: faults of several steps, which random faults rarely produce.

Each begins in a cluster that has recovered and has no learners, with whatever else the fault phase has left in it.
Victims and times are drawn.

Spec: the environment of SiteViews, FailureDetector and StateTransfer.
Paper: Birman and Joseph 1987, sections 2.1 and 3.8.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Awaitable, Callable, Collection, Iterable
from typing import Final

from vsync.node import Excluded, Group, Node, Refused
from vsync.node.net.network import DIAL_SECONDS
from vsync.protocols.failure_detector import Pace
from vsync.testing.campaign.faults import Faults
from vsync.testing.campaign.premises import RECOVERY_SECONDS
from vsync.testing.campaign.progress import now, within
from vsync.testing.node_faults import Partition
from vsync.testing.virtual_loop import block
from vsync.wire.parts import PART_BYTES

SCENARIOS: Final = (
    "upgrade",
    "upgrade_during_a_join",
    "lasting_cut",
    "deafness",
    "crash_after_an_outage",
    "failing_switch",
    "crash_of_a_donor",
    "slow_save",
    "hung_process",
)
"""The methods of ``Scenarios``."""
NEED_FIVE_NODES: Final = ("upgrade", "upgrade_during_a_join")
PROMPT_SECONDS: Final = 3
"""In this time a silent node is out of the view, if no node or link was ever slow."""
BYSTANDER_SECONDS: Final = 1.5
"""How long a multicast and a flush may take in a group that no fault concerns."""


class State:
    """The state of a group: some bytes, which take so many seconds to save."""

    def __init__(self, data: bytes = b"", seconds: float = 0) -> None:
        self.data, self.seconds = data, seconds

    def save(self) -> bytes:
        """Block, and return the bytes."""
        block(self.seconds)
        return self.data

    def load(self, data: bytes) -> None:
        """Take the bytes of another member."""
        self.data = data


class Member:
    """A process that joins a group, and reads its events; it joins again whenever it is excluded."""

    def __init__(self, faults: Faults, number: int, name: str, state: State | None = None) -> None:
        self.number, self.name, self.state = number, name, state
        self.group: Group | None = None
        self._cluster = faults.cluster
        self.task = faults.cluster.run_at(number, self._run())

    def lacks(self, members: int) -> str:
        """Return why this process does not see a view with ``members`` members, or an empty text if it does."""
        if not self.group:
            return f"a process at node {self.number} has not joined the group {self.name!r}"
        size = len(self.group.view.members)
        return "" if size == members else f"node {self.number} sees {size} members of {self.name!r}, not {members}"

    async def _run(self) -> None:
        while True:
            with contextlib.suppress(Excluded, Refused):
                node = self._cluster.nodes[self.number].spawn()
                async with node, node.join(self.name, state=self.state) as self.group:
                    async for _ in self.group:
                        pass
            self.group = None
            if self.state:
                self.state.data = b""
            await asyncio.sleep(0.05)


class Scenarios:
    """The scenarios of one run. Each gets the numbers of all nodes in a random order."""

    def __init__(self, faults: Faults) -> None:
        self.faults = faults
        self.cluster, self.chance = faults.cluster, faults.chance
        self.progress, self.premises = faults.progress, faults.premises
        self._members: list[Member] = []

    async def run(self, name: str) -> None:
        """Run one of ``SCENARIOS``, and let the cluster recover. Raises Stuck if that fails."""
        numbers = self.chance.sample(self.faults.numbers, len(self.faults.numbers))
        self.faults.note(f"scenario {name}: nodes {numbers}")
        await getattr(self, name)(numbers)
        await self.faults.recover()
        for member in self._members:
            member.task.cancel()

    async def check_all_nodes_work(self) -> None:
        """Let a new process at each node join a group, multicast and flush. Raises Stuck if that fails."""
        name = f"roll call {now():.3f}"
        members = await self._joined(name, self.faults.numbers)
        calls = {each.number: self._call(each, _multicast_and_flush) for each in members}

        def waiting() -> str:
            return next((f"a flush at node {n} has not returned" for n, call in calls.items() if not call.done()), "")

        await self.progress.expect("CallTermination", waiting)
        for call in calls.values():
            call.result()  # a call that was refused is done, too
        for member in members:
            member.task.cancel()

    async def cancel_a_task_group(self) -> None:
        """Let a process join groups in a ``TaskGroup``, and cancel that: it must leave all. May raise Stuck."""
        number, names, joined = self.chance.choice(self.faults.numbers), ("first", "second", "third"), []

        async def member(node: Node, name: str) -> None:
            async with node.join(name):
                joined.append(name)
                await asyncio.Event().wait()

        async def run() -> None:
            async with self.cluster.nodes[number].spawn() as node, asyncio.TaskGroup() as tasks:
                for name in names:
                    tasks.create_task(member(node, name))

        task = self.cluster.run_at(number, run())
        await self.progress.expect("CallTermination", lambda: "" if len(joined) == len(names) else "a join hangs")
        task.cancel()
        await self.progress.expect("CallTermination", lambda: "" if task.done() else "a cancelled member does not end")

    # -- Membership -----------------------------------------------------------------------------

    async def upgrade(self, numbers: list[int]) -> None:
        """One node is partitioned while all others restart in turn: no site is left that knew it."""
        left, *others = numbers
        with self.faults.partitioned(Partition((left,))):
            await self._restart_in_turn(others)

    async def upgrade_during_a_join(self, numbers: list[int]) -> None:
        """The same happens to a node that has just asked to join."""
        left, *others = numbers
        self.faults.kill(left)
        await self.progress.recover(others)
        self.faults.start(left)
        supervisor, ends = self.cluster.sites[left].supervisor, now() + RECOVERY_SECONDS
        while not supervisor.driver and now() < ends:
            await asyncio.sleep(0.001)
        with self.faults.partitioned(Partition((left,))):
            await self._restart_in_turn(others)

    async def lasting_cut(self, numbers: list[int]) -> None:
        """Two nodes do not hear each other, or one does not hear the other, until one of them is excluded."""
        p, q, witness = numbers[:3]
        with self.faults.partitioned(Partition((p,), (q,), self.chance.choice(("out", "both")))):
            await self._one_is_excluded([p, q], witness, RECOVERY_SECONDS + len(numbers))

    async def deafness(self, numbers: list[int]) -> None:
        """A node hears nobody, although all hear it. It misses one node a moment before the others."""
        unreached, *others = numbers
        with self.faults.cut(Partition((unreached,), (others[0],), "in")):
            await asyncio.sleep(self.chance.uniform(0, Pace().floor_ms / 2000))
            with self.faults.partitioned(Partition((unreached,), direction="in")):
                await self._one_is_excluded([unreached], others[1], RECOVERY_SECONDS + len(numbers))

    async def crash_after_an_outage(self, numbers: list[int]) -> None:
        """The whole network is away for long. Afterwards a host falls silent: the timeouts must not have grown."""
        with self.faults.network_down():
            await asyncio.sleep(self.chance.uniform(1, 9))
        before = self._sites()
        await self.faults.recover()
        is_prompt = not self.premises.was_ever_slow and before == self._sites()
        self.faults.kill(numbers[0], power=False)
        await self._one_is_excluded(numbers[:1], numbers[1], PROMPT_SECONDS if is_prompt else RECOVERY_SECONDS)

    async def failing_switch(self, numbers: list[int]) -> None:
        """One port of a switch fails a moment before all others. In the outage, all but a bare majority crash."""
        first, *others = numbers
        crashing, pace = others[: len(others) // 2], Pace()
        with self.faults.cut(Partition((first,), direction="both" if self.chance.random() < 0.3 else "out")):
            await asyncio.sleep((pace.floor_ms - 1.5 * pace.period_ms) / 1000)  # its timeout ends just in the outage
            with self.faults.network_down():
                self.faults.kill(*crashing, power=False)
                await asyncio.sleep(self.chance.uniform(0.5, self.chance.choice((1, 5))))
        left = [number for number in numbers if number not in crashing]
        await self.progress.expect("MembershipPrecision", lambda: self.progress.not_in_one_view(left))

    # -- States ---------------------------------------------------------------------------------

    async def crash_of_a_donor(self, numbers: list[int]) -> None:
        """A process joins a group that has a large state. The donor's node crashes when a part has arrived."""
        joiner, donor, *others = numbers
        data = self.chance.randbytes(self.chance.choice((40_000, 300_000, 1_500_000)))
        await self._joined("large state", [donor], lambda: State(data))
        await self._joined("large state", others, State, members=len(numbers) - 1)
        with self.faults.throttled(donor, len(data) * 2):
            member = self._join(joiner, "large state", State())
            await asyncio.sleep(self.chance.uniform(0.1, 0.6))
            self.faults.kill(donor, power=self.chance.random() < 0.7)
        await self._have([member], data, members=len(numbers) - 1)

    async def slow_save(self, numbers: list[int]) -> None:
        """The only member with the state blocks for seconds whenever it saves, while all others join."""
        holder, *others = numbers
        data, seconds = self.chance.randbytes(100), self.chance.uniform(1.2, 7 if self.cluster.has_daemons else 3)
        members = await self._joined("slow state", [holder], lambda: State(data, seconds))
        if self.cluster.has_directories and self.chance.random() < 0.5:
            self.faults.count("restarts of a majority")
            self.faults.kill(*others)
            await asyncio.sleep(0.1)
            await self.faults.recover()
        members += [self._join(number, "slow state", State()) for number in others[:2]]
        await self._have(members, data, members=len(members))

    # -- Flow control ---------------------------------------------------------------------------

    async def hung_process(self, numbers: list[int]) -> None:
        """A process at a daemon is stopped. Its group may be flooded; another group has no member there."""
        hung, sender, other = numbers[:3]
        _, source = await self._joined("hot", [hung, sender])
        bystander, _ = await self._joined("cold", [sender, other])
        seconds = self.cluster.sites[hung].settings.unread_seconds_max + PROMPT_SECONDS
        ends = now() + seconds
        stalled = f"a group stands still for {BYSTANDER_SECONDS} s while a process hangs that is no member of it"
        with self.faults.paused(hung, "application"):
            flood = self._call(source, _flood if self.chance.random() < 0.7 else _multicast_and_flush)
            while source.lacks(1) and now() < ends:
                call = self._call(bystander, _multicast_and_flush)
                await asyncio.wait([call], timeout=BYSTANDER_SECONDS)
                self.progress.check("FaultIsolation", "" if call.done() else stalled)
                if call.done():
                    call.result()
                await asyncio.sleep(0.3)
            late = f"a process at node {hung} has hung for {seconds:g} s, and is still a member"
            self.progress.check("TimelyExclusion", late if source.lacks(1) else "")
            flood.cancel()

    # -- Helpers --------------------------------------------------------------------------------

    def _sites(self) -> list[str]:
        return [site.status()["site"] for site in self.cluster.sites.values()]

    async def _restart_in_turn(self, numbers: list[int]) -> None:
        self.faults.count("rolling restarts")
        await self.progress.recover(numbers)
        for number in numbers:
            self.faults.kill(number)
            await asyncio.sleep(0.1)
            self.faults.start(number)
            await self.progress.recover(numbers)

    async def _one_is_excluded(self, suspects: Collection[int], witness: int, seconds: float) -> None:
        """Wait until the view of a witness lacks one of the present sites of these nodes."""

        def seen() -> set[str]:
            sites = self.cluster.sites[witness].status()["sites"]
            return {site for site in sites if int(site.partition(".")[0]) in suspects}

        def problem() -> str:
            return f"the nodes {list(suspects)} are all still in the view of node {witness}" if before <= seen() else ""

        before = seen()
        if await within(seconds, problem) and not self._is_probed(suspects):
            self.progress.check("TimelyExclusion", f"after {seconds:g} s of waiting, {problem()}")
        await self.progress.expect("TimelyExclusion", problem, DIAL_SECONDS)

    def _is_probed(self, numbers: Collection[int]) -> bool:
        """Whether one of these nodes is spared for a state transfer, until it shows whether its host answers."""
        drivers = (site.supervisor.driver for site in self.cluster.sites.values())
        return any(site.site in numbers for driver in drivers if driver for site in driver.site.views.spared)

    def _join(self, number: int, name: str, state: State | None = None) -> Member:
        self._members.append(Member(self.faults, number, name, state))
        return self._members[-1]

    async def _joined(
        self, name: str, numbers: Collection[int], state: Callable[[], State] | None = None, members: int = 0
    ) -> list[Member]:
        """Let a process at each of these nodes join a group, and wait until all see each other."""
        joined = [self._join(number, name, state() if state else None) for number in numbers]
        await self.progress.expect("CallTermination", lambda: _first_problem(joined, members or len(joined)))
        return joined

    def _call(self, member: Member, call: Callable[[Group], Awaitable[None]]) -> asyncio.Task[None]:
        async def make() -> None:
            with contextlib.suppress(Excluded):
                if member.group:
                    await call(member.group)

        return self.cluster.run_at(member.number, make())

    async def _have(self, joined: list[Member], data: bytes, *, members: int) -> None:
        """Wait until these members have joined, and check that they have this state."""
        await self.progress.expect("CallTermination", lambda: _first_problem(joined, members))
        for member in joined:
            assert member.state is not None
            has = len(member.state.data)
            lost = f"node {member.number} has another state ({has} bytes) than {member.name!r} had ({len(data)} bytes)"
            self.progress.check("StateSurvival", "" if member.state.data == data else lost)


def _first_problem(joined: Iterable[Member], members: int) -> str:
    return next((problem for member in joined if (problem := member.lacks(members))), "")


async def _multicast_and_flush(group: Group) -> None:
    await group.abcast("present", uniform=True)
    await group.flush()


async def _flood(group: Group) -> None:
    """Multicast 32 MB, in messages that are just large enough to be sent in parts."""
    for _ in range(32):
        await group.cbcast(bytes(PART_BYTES))
        await asyncio.sleep(0.025)
