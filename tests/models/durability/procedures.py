"""The procedures of the manual, as further rules of ``DurabilitySearch``, whose oracle checks them.

All nodes have the setting ``join``, which names the first ones for ever. Each run creates a cluster with ``vsync member
init``, and lets it grow or shrink. Every command goes to a random node. Besides the promise of durability:

- A removed node whose data directory is deleted, and which systemd starts again, does not add itself.
- A restore serves the restored data, whichever node has them, and whichever is named to ``vsync member init``.
- A forced recovery warns of a running node that has the latest log.

Spec: Creation, Recovery.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Sequence
from functools import partial
from itertools import count
from pathlib import Path
from typing import Final

from hypothesis import strategies as st
from hypothesis.stateful import initialize, rule
from msgspec.structs import replace

from models.durability.machine import PATIENCE_SECONDS, RESTART_SECONDS, DurabilitySearch
from vsync.node.operations.initialization import initialize as member_init
from vsync.node.operations.kept_directories import reason_to_keep
from vsync.node.operations.operator_commands import force_restart, waiting_to_restart
from vsync.node.server.embedded import Embedded
from vsync.node.values.events import LOBBY
from vsync.node.values.settings import Settings
from vsync.testing import node_faults
from vsync.testing.cluster import Cluster
from vsync.testing.disks import restore_by_clock
from vsync.testing.hosts import address_of
from vsync.testing.virtual_network import Plug

REACHED: Final[Counter[str]] = Counter()
"""How often each procedure was carried out in this process."""

_SOMETIMES: Final = st.sampled_from([False, False, False, True])
_PLACE: Final = st.integers(0, 59)
"""Picks one of up to six nodes, each with the same chance."""
_SIZES: Final = st.sampled_from([*[(1, 3), (2, 3)] * 3, (1, 2), (3, 2), (4, 3), (3, 4), (3, 5), (5, 6)])
"""How many nodes a cluster has at first, and then. Only one of six can lose its majority and keep three voters."""


def _pick(nodes: Sequence[int], place: int) -> int:
    return nodes[place % len(nodes)]


def _operator(cluster: Cluster) -> Plug:
    return Plug(cluster._wires, "operator")


class ProcedureSearch(DurabilitySearch):
    """An operator follows the manual. In each rule, ``place`` picks the node concerned, and ``at`` the one to ask.

    Hypothesis drops a run in which no rule is enabled. So that this costs nothing, the rules have no preconditions,
    and the first one creates the cluster.
    """

    faults = ()
    _join: Sequence[str] = ()
    _plan = 0, (3, 3), False

    @initialize(seed=st.integers(0, 999), sizes=_SIZES, daemons=_SOMETIMES)
    def reseed(self, seed: int = 0, sizes: tuple[int, int] = (3, 3), daemons: bool = False) -> None:
        """The cluster is created with the first of these ``sizes``, and grows or shrinks to the second."""
        self._plan = seed, sizes, daemons

    def _create_once(self) -> None:
        if self._join:
            return
        seed, (first, then), daemons = self._plan
        self._stepped._discard()
        self._create_cluster(first, daemons)
        self._begin_list()
        cluster = self.cluster
        cluster.chance.seed(seed)
        self._join, cluster._first = cluster._first, []
        self._stepped.step(partial(self._init, address_of(cluster.chance.choice(cluster.numbers))))
        self._settle()
        if seed % 2:  # a restore then goes back to before the change
            self.back_up(cluster.chance.choice(cluster.numbers), then=0)
        for _ in range(then - first):
            self._start_new_node(next(cluster._new_hosts))
        for _ in range(first - then):
            self.shrink(cluster.chance.randrange(60), cluster.chance.randrange(60))

    def wait(self, seconds: float = 1) -> None:
        """Time passes. This is no rule here, since a run has few steps."""
        self._inject(then=seconds)

    def at_end(self) -> None:
        """All nodes must serve, with all updates."""
        self._call_all(self._scan)

    # -- Changes of the list --------------------------------------------------------------------

    @rule()
    def grow(self) -> None:
        """A node starts with the same ``join`` as the others, and adds itself."""
        self._create_once()
        self._start_new_node(next(self.cluster._new_hosts))

    @rule(place=_PLACE, at=_PLACE, is_replaced=st.booleans(), is_down=st.booleans())
    def shrink(self, place: int = -1, at: int = 0, is_replaced: bool = False, is_down: bool = False) -> None:
        """A node is removed, or replaced. Its directory is deleted unless the command warns, and it starts again."""
        self._create_once()
        cluster, node = self.cluster, _pick(self.cluster.numbers, place)
        if is_down and len(self._voters) > 2:
            self.crash([node], then=0)
        self._expect_service()
        address, settings = cluster._address(node), cluster._settings_of(node)
        cluster._asked_first = _pick(sorted(cluster.sites), at)
        (self.replace_node if is_replaced else self.remove_node)(node, then=0)
        if address in map(cluster._address, cluster.numbers):
            assert len(cluster.numbers) == 1, f"node {node} cannot be removed"
            return
        REACHED["replacement" if is_replaced else "removal"] += 1
        self._step(partial(self._start_removed_node, settings), 1)
        self._settle()

    async def _start_removed_node(self, settings: Settings, cluster: Cluster) -> None:
        asked = next(site.settings.address for site in cluster.sites.values() if site.status()["has_majority"])
        if await reason_to_keep([asked], _operator(cluster)):
            return
        empty = replace(settings, directory=f"{settings.directory}.empty", trace="", socket="")
        site = Embedded(empty, plug := Plug(cluster._wires, settings.address))
        await site.open()
        await asyncio.sleep(0.3)
        is_listed = any(settings.address in each.status()["cluster"] for each in cluster.sites.values())
        plug.pull(power=True)
        site.abort()
        assert not is_listed, f"the removed node {settings.address} has added itself again"

    def _start_new_node(self, host: int) -> None:
        """If no node in ``join`` is left, the manual says to name the present ones."""
        cluster = self.cluster
        present = [*map(cluster._address, cluster.numbers)]
        number = next(each for each in count(1) if each not in cluster.numbers)
        cluster._joins[host] = [*(self._join if {*self._join} & {*present} else present)]
        cluster._hosts[number], cluster.numbers = host, sorted([*cluster.numbers, number])
        self.start([number], then=0)
        self._settle()
        REACHED["addition"] += 1

    def _settle(self) -> None:
        """Wait, as the manual says, until each node is ready, and a voter."""
        ends = self._now() + PATIENCE_SECONDS
        while late := {*self.cluster.numbers} - ({*self._voters} & {*self._serving()}):
            assert self._now() < ends, f"the nodes {sorted(late)} do not become voters with members"
            self.wait(0.25)

    # -- Restore --------------------------------------------------------------------------------

    @rule(place=st.just(-1) | _PLACE, at=_PLACE, from_directories=st.booleans(), is_last=_SOMETIMES)
    def restore_anywhere(
        self, place: int = 0, at: int = 0, from_directories: bool = False, is_last: bool = False
    ) -> None:
        """All nodes stop. One gets a restored directory, and the others empty ones.

        If the restored node ``is_last``, it starts only after ``vsync member init`` has been given its address.
        """
        self._create_once()
        cluster = self.cluster
        if not (from_directories or self.backups):
            self.back_up(_pick(cluster.numbers, at), then=0)
        self.write()
        hosts = sorted(cluster._hosts[each] for each in cluster.numbers)
        restored = _pick(hosts, place)
        asked = restored if is_last else _pick(hosts, at)
        self.crash(cluster.numbers, then=0.1)
        saved = frozenset(self._promised) if from_directories else self._saved
        self._step(partial(self._restore_directory, restored, from_directories), 0)

        # The numbers follow the addresses of the first list. The other nodes start later, so that theirs are known.
        self._join = [each for each in self._join if each in map(address_of, hosts)] or [*map(address_of, hosts)]
        founders = [host for host in hosts if host in (restored, asked) or address_of(host) in self._join]
        cluster._hosts = dict(enumerate(founders, start=1))
        cluster.numbers, cluster._joins = [*cluster._hosts], {host: [*self._join] for host in hosts}
        self.after_restore(saved)
        self._step(partial(self._start_restored, asked, restored if is_last else None), RESTART_SECONDS)
        self._settle()
        self._call_all(self._scan)
        for host in sorted({*hosts} - {*founders}):
            self._start_new_node(host)
        is_unnamed = restored != asked and address_of(restored) not in self._join
        REACHED.update({"restore": 1, "restore at a node that nobody names": is_unnamed})

    async def _restore_directory(self, host: int, from_directories: bool, cluster: Cluster) -> None:
        old: list[Path] = []
        for number in cluster.numbers:
            files, directory = cluster.backup(number), cluster.directory(number)
            await cluster.lose_files(number)
            old.append(aside := directory.with_suffix(f".{cluster.chance.getrandbits(32)}.old"))
            aside.mkdir()
            for name, data in files.items():
                (aside / name).write_bytes(data)
        sources = old if from_directories else [cluster._backup_file]
        await restore_by_clock(sources, cluster._folder / str(host), _operator(cluster).microseconds())

    async def _start_restored(self, asked: int, last: int | None, cluster: Cluster) -> None:
        cluster.start(*(number for number in cluster.numbers if cluster._hosts[number] != last))
        command = asyncio.create_task(self._init(address_of(asked), cluster))
        await asyncio.sleep(RESTART_SECONDS if last else 0)
        cluster.start(*cluster.numbers)
        await command

    async def _init(self, address: str, cluster: Cluster) -> None:
        await member_init(address, _operator(cluster), PATIENCE_SECONDS)

    # -- Forced recoveries ----------------------------------------------------------------------

    @rule(place=_PLACE, at=_PLACE, keeps_disks=st.booleans())
    def lose_majority(self, place: int = 0, at: int = 0, keeps_disks: bool = False) -> None:
        """Half of the nodes, or just more, fail at once. A quorum is forced, and they all come back together."""
        self._create_once()
        if len(self._voters) == 1:
            self.grow()
        numbers = [*self.cluster.numbers] * 2
        lost = numbers[place % len(self._voters) :][: (len(self._voters) + 1) // 2]
        self.write()
        promised = set(self._promised)
        self.crash(lost, then=0.3)
        self._step(partial(self._force_quorum, _pick(sorted(self.cluster.sites), at)), 0)
        self._promised |= promised  # the remaining nodes had members, so nothing is given up
        self._expect_service()
        REACHED.update({"forced quorum": 1, "forced quorum that leaves three voters": len(self._voters) == 3})
        if len(self._voters) == 3:  # they have to keep the promise on their own
            self.lose_disk(node := _pick(self._voters, place), then=0)
            self._expect_service()
            self.start([node], then=0)
        if not keeps_disks:
            self._inject(*map(node_faults.LoseDisk, lost), then=0)
        self.start(lost, then=0)
        self._settle()

    async def _force_quorum(self, node: int, cluster: Cluster) -> None:
        assert await cluster.force_quorum(node), "the remaining nodes have no quorum"

    @rule(place=_PLACE, at=_PLACE, is_hasty=st.booleans())
    def lose_latest_logs(self, place: int = 0, at: int = 0, is_hasty: bool = False) -> None:
        """One node misses updates, the others lose their logs, and the operator forces a recovery.

        An operator who ``is_hasty`` does so although one of them has kept its log, and only lacks its application.
        """
        self._create_once()
        while len(self._voters) < 3:
            self.grow()
        cluster, behind = self.cluster, _pick(self._voters, place)
        others = [each for each in self._voters if each != behind]
        intact = others[:1] if is_hasty and cluster.has_daemons else []
        self.write()
        in_all_logs = set(self._promised)
        self.crash([behind], then=0)
        self._expect_service()
        self.crash(others, then=0)
        self._inject(*(node_faults.LoseDisk(each, "*.log.*") for each in others if each not in intact), then=0)
        if not intact:
            self._promised = in_all_logs
        self.start(cluster.numbers, then=0)
        self._inject(*(node_faults.Crash((each,), only="application") for each in intact), then=0)
        is_forced = self._step(partial(self._force_restart, _pick(cluster.numbers, at)), RESTART_SECONDS)
        assert is_forced or intact, "the recovery was not forced"
        REACHED["forced recovery" if is_forced else "forced recovery that is not confirmed"] += 1
        self._call_all(self._scan)
        self.start(intact, then=0)
        self._settle()

    async def _force_restart(self, node: int, cluster: Cluster) -> bool:
        """Give the command once all members wait, confirm unless it names a later log, and return the outcome."""
        address, network = cluster._address(node), _operator(cluster)
        while len(cluster.sites[node].status()["groups"].get(LOBBY + "store", {}).get("members", ())) < len(
            cluster.nodes
        ):
            await asyncio.sleep(0.25)
        lobby = await waiting_to_restart(address, "store", network)
        return not lobby.ahead and await force_restart(address, lobby, network)
