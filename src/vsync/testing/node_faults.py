"""Defines the faults of whole nodes as values, with the code that injects them, and one way to draw them at random.

A random test draws a list of these faults, and shrinks a failing run by leaving some out. So each fault must be valid
in any state of the cluster, unlike the method of ``Cluster`` that implements it. For example, a node whose disk is to
be lost is crashed first, a fault at a node that no longer exists does nothing, and an operator whose command is refused
gives up.

Spec: the environment of SiteViews, SiteViewsNodes and Recovery.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Mapping, Sequence
from itertools import product
from random import Random
from typing import Final, Literal, assert_never

from attrs import evolve, frozen

from vsync.errors import InputError
from vsync.node import Refused
from vsync.node.storage.database import StorageError
from vsync.testing.cluster import Cluster, Part

OPERATOR_SECONDS: Final = 20
"""How long an operator waits for a command."""

Direction = Literal["both", "in", "out"]


@frozen
class Crash:
    """These nodes are killed at once. Without ``power``, only timeouts tell the others."""

    nodes: tuple[int, ...]
    power: bool = True
    only: Part | None = None


@frozen
class Stop:
    """These nodes stop cleanly, one after the other."""

    nodes: tuple[int, ...]


@frozen
class Start:
    """These nodes start, unless they are running."""

    nodes: tuple[int, ...]


@frozen
class Partition:
    """These nodes are partitioned from all others, or only from ``others``. The rest is as for ``Cluster.cut``."""

    nodes: tuple[int, ...]
    others: tuple[int, ...] | None = None
    direction: Direction = "both"
    reject: bool = False

    def far_side(self, numbers: Sequence[int]) -> tuple[int, ...]:
        """Return the nodes from which these are partitioned, in a cluster with these numbers."""
        return tuple(each for each in numbers if each not in self.nodes) if self.others is None else self.others


@frozen
class Heal:
    """All partitions end."""


@frozen
class Pause:
    """The node stands still as after SIGSTOP, or it continues."""

    node: int
    only: Part | None = None
    is_paused: bool = True


@frozen
class LimitBandwidth:
    """The node sends no faster than this, or without a limit again."""

    node: int
    bytes_per_second: float | None


@frozen
class SkewClock:
    """The wall clock of the node's host is so far ahead."""

    node: int
    seconds: float


@frozen
class Wait:
    """Time passes."""

    seconds: float


@frozen
class LoseDisk:
    """The node crashes, and these of its files are deleted, or put back to what they were in a ``Cluster.backup``."""

    node: int
    files: str = "*"
    backup: Mapping[str, bytes] | None = None


@frozen
class DamageDisk:
    """The node loses power, and a bit flips in these of its files, at this fraction of their length."""

    node: int
    files: str
    at: float


@frozen
class HangDisk:
    """Reads and writes of the node's logs no longer return, until it crashes."""

    node: int


@frozen
class SlowDisk:
    """Each write at the node takes so long, until a ``RepairDisk``."""

    node: int
    seconds: float


@frozen
class FillDisk:
    """Something else fills the node's disk, until a ``RepairDisk``."""

    node: int


@frozen
class RepairDisk:
    """The node's disk no longer hangs, and is neither slow nor filled."""

    node: int


@frozen
class AddNode:
    """An operator adds a node on a new host."""

    voting: bool = True


@frozen
class RemoveNode:
    """An operator removes the node."""

    node: int


@frozen
class InterruptRemoval:
    """An operator removes the node. As soon as one node has the new list, all lose power, and the others start."""

    node: int


@frozen
class ReplaceNode:
    """An operator replaces the node by one with an empty data directory."""

    node: int


@frozen
class ForceQuorum:
    """An operator tells this node, and those that it reaches, to continue without a majority."""

    node: int


@frozen
class BackUp:
    """An operator takes a backup of the cluster through this node."""

    node: int


@frozen
class Restore:
    """An operator kills all nodes, restores the last backup at one node or ``everywhere``, and starts them."""

    everywhere: bool = False


Instant = Crash | Start | Partition | Heal | Pause | LimitBandwidth | SkewClock
DiskFault = LoseDisk | DamageDisk | HangDisk | SlowDisk | FillDisk | RepairDisk
Command = AddNode | RemoveNode | ReplaceNode | ForceQuorum | BackUp | Restore
Fault = Instant | Stop | Wait | DiskFault | Command | InterruptRemoval


@frozen
class Outage:
    """A fault that begins ``after`` so many seconds, and from which the nodes recover after its ``duration``."""

    fault: Crash | Partition
    after: float
    duration: float

    def beginning(self) -> tuple[Fault, ...]:
        """Return the steps up to the fault."""
        return Wait(self.after), self.fault

    def end(self) -> tuple[Fault, ...]:
        """Return the steps from the fault to the recovery."""
        return Wait(self.duration), Heal(), Start(self.fault.nodes)


@frozen
class Outages:
    """Random outages. Each has one of the ``kinds`` of fault, at one of the ``nodes``, or as many as one of ``sizes``.

    Each of its two times is drawn from one of several ranges, in seconds, so that short times are not rare.
    """

    nodes: Sequence[int]
    kinds: Sequence[Crash | Partition]
    after: Sequence[tuple[float, float]]
    duration: Sequence[tuple[float, float]]
    sizes: Sequence[int] = ()

    def draw(self, chance: Random) -> Outage:
        """Return one of them."""
        after, duration = (round(chance.uniform(*chance.choice(ranges)), 3) for ranges in (self.after, self.duration))
        nodes = tuple(chance.sample(self.nodes, chance.choice(self.sizes) if self.sizes else 1))
        return Outage(evolve(chance.choice(self.kinds), nodes=nodes), after, duration)

    async def inject(self, cluster: Cluster, times: int = 1) -> None:
        """Carry out so many, one after the other."""
        for outage in (self.draw(cluster.chance) for _ in range(times)):
            await inject(cluster, *outage.beginning(), *outage.end())


KILL, POWER_LOSS, PARTITION = Crash(()), Crash((), power=False), Partition(())
"""Kinds of ``Outages``."""


async def inject(cluster: Cluster, *faults: Fault) -> None:
    """Carry out the faults in their order."""
    for fault in faults:
        match fault:
            case Stop(nodes):
                for node in _known(cluster, *nodes):
                    if cluster._is_paused(node):  # a paused node would never finish
                        cluster.resume(node)
                    await cluster.stop(node)
            case Wait(seconds):
                await asyncio.sleep(seconds)
            case LoseDisk() | DamageDisk() | HangDisk() | SlowDisk() | FillDisk() | RepairDisk():
                if fault.node in cluster.numbers:
                    await _break_disk(cluster, fault)
            case AddNode() | RemoveNode() | ReplaceNode() | ForceQuorum() | BackUp() | Restore():
                await give(cluster, fault)
            case InterruptRemoval(node):
                await _interrupt_removal(cluster, node)
            case _:
                inject_now(cluster, fault)


def inject_now(cluster: Cluster, *faults: Instant) -> None:
    """Carry out faults that take no time."""
    for fault in faults:
        match fault:
            case Crash(nodes, power, only):
                cluster.crash(*_known(cluster, *nodes), power=power, only=only)
            case Start(nodes):
                cluster.start(*_known(cluster, *nodes))
            case Partition(nodes, _, direction, reject):
                for p, q in product(_known(cluster, *nodes), _known(cluster, *fault.far_side(cluster.numbers))):
                    source, destination = (q, p) if direction == "in" else (p, q)
                    cluster.cut_link(source, destination, one_way=direction != "both", reject=reject)
            case Heal():
                cluster.heal()
            case Pause(node, only, is_paused):
                (cluster.pause if is_paused else cluster.resume)(*_known(cluster, node), only=only)
            case LimitBandwidth(node, bytes_per_second):
                cluster.limit_bandwidth(*_known(cluster, node), bytes_per_second=bytes_per_second)
            case SkewClock(node, seconds):
                if _known(cluster, node):
                    cluster.skew_clock(node, seconds)
            case _:
                assert_never(fault)


def repairs(cluster: Cluster) -> list[Fault]:
    """Return the steps that end all pauses, and repair the disks that are slow or filled."""
    paused = [Pause(node, is_paused=False) for node in cluster.numbers if cluster._is_paused(node)]
    return [*paused, *(RepairDisk(node) for node in cluster.numbers if cluster._disk(node).is_impaired)]


async def give(cluster: Cluster, command: Command) -> bool:
    """Carry out an operator's command, and return whether it may have had an effect.

    A change of the cluster that times out may still take effect, so it returns True. A backup that times out returns
    False.
    """
    if not isinstance(command, AddNode | Restore) and command.node not in cluster.numbers:
        return False
    try:
        async with asyncio.timeout(OPERATOR_SECONDS):
            await _call(cluster, command)
    except TimeoutError:
        return not isinstance(command, BackUp)
    except StorageError:  # the simulated operator has done something wrong
        raise
    except (InputError, Refused):
        return False
    return True


def _known(cluster: Cluster, *nodes: int) -> list[int]:
    """Return the numbers in ``nodes``, without those of nodes that were never added to the cluster.

    Shrinking may have left out the step that adds a node. Numbers below 1 are kept, so that they still cause an error.
    """
    return [node for node in nodes if node in cluster._hosts or node < 1]


def _call(cluster: Cluster, command: Command) -> Awaitable[object]:
    match command:
        case AddNode(voting):
            return cluster.add(voting=voting)
        case RemoveNode(node):
            return cluster.remove(node)
        case ReplaceNode(node):
            return cluster.replace(node)
        case ForceQuorum(node):
            return cluster.force_quorum(node)
        case BackUp(node):
            return cluster.back_up_cluster(node)
        case Restore(everywhere):
            return cluster.restore_cluster(everywhere=everywhere)
        case _:
            assert_never(command)


async def _interrupt_removal(cluster: Cluster, node: int) -> None:
    address = cluster._address(node)
    rosters = {number: site.supervisor.roster for number, site in cluster.sites.items()}
    unaware = {number: roster for number, roster in rosters.items() if address in roster.addresses.values()}
    removal = asyncio.create_task(give(cluster, RemoveNode(node)))
    while not removal.done():
        if aware := [number for number, roster in unaware.items() if address not in roster.addresses.values()]:
            removal.cancel()
            others = tuple(number for number in cluster.numbers if number not in aware)
            await inject(cluster, Crash(tuple(cluster.numbers), power=False), Wait(0.1), Start(others))
            return
        await asyncio.sleep(0.001)
    removal.result()


async def _break_disk(cluster: Cluster, fault: DiskFault) -> None:
    match fault:
        case LoseDisk(node, files, backup):
            cluster.crash(node)
            await cluster.restore(node, backup or {}, files)
        case DamageDisk(node, files, at):
            await cluster.damage_files(node, files, at=at)
        case HangDisk(node):
            cluster.hang_disk(node)
        case SlowDisk(node, seconds):
            cluster.slow_disk(node, seconds)
        case FillDisk(node):
            cluster.fill_disk(node)
        case RepairDisk(node):
            cluster.repair_disk(node)
        case _:
            assert_never(fault)
