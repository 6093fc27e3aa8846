"""A simulated operator who changes several hosts in a row, does what ``vsync member`` says, and then loses disks.

The application may come late to a new host, or never. The oracle counts as the operator does: after fewer than half
of the voters have lost their disks, a restore from the remaining and the kept directories has each acknowledged update.
Clients write whenever no warning stands. What is written during one is in no removed directory, as the manual says.
"""

import asyncio
import shutil
from pathlib import Path
from random import Random
from typing import NamedTuple

import vsync
from support.removal_operator import PATIENCE_SECONDS, Operator, Plan
from vsync.cli.cluster.member import _Admin
from vsync.node.operations.admin import ChangeUnconfirmed
from vsync.testing import Cluster
from vsync.testing.hosts import address_of
from vsync.testing.virtual_network import Plug


class Change(NamedTuple):
    commands: str  # "replace", or some of "add", "add-non-voter", "force-quorum" and "remove"
    application: str = "never"  # or "now", or "late": after the next change
    age: int = 0  # which node goes: 0 is the oldest, and -1 the youngest


def random_changes(seed: int) -> tuple[Plan, list[Change]]:
    chance = Random(seed)
    nodes = left = chance.choice([3, 3, 3, 4, 5])
    applications = ["now"] if chance.random() < 0.2 else ["now", "late", "never", "never"]
    changes = []
    for _ in range(chance.randint(2, 4)):
        commands = chance.choice(["replace", "replace", "add remove", "remove add", *["remove"] * (left > 3)])
        left -= commands == "remove"
        changes.append(Change(commands, chance.choice(applications), chance.choice([0, 0, 1, 2])))
    return Plan(nodes=nodes, holders=nodes, seed=seed), changes


class ReplacingOperator(Operator):
    """``events`` says after each change whether ``vsync member list`` warns. ``named`` are the hosts of ``nodes=``."""

    def __init__(self, plan: Plan, changes: list[Change], folder: Path, named: tuple[int, ...] = ()) -> None:
        super().__init__(plan, folder)
        self._changes, self._named = changes, [*map(address_of, named)]
        self._undeployed: dict[str, asyncio.Event] = {}  # by the address of each new host

    async def _main(self, node: vsync.Node) -> None:
        if node.address in self._undeployed:
            await self._undeployed[node.address].wait()
        await super()._main(node)

    async def _take_out(self, cluster: Cluster) -> None:
        late: list[str] = []
        for change in self._changes:
            due, late = late, []
            old = sorted(cluster.numbers, key=cluster._hosts.get)[change.age]
            for command in change.commands.split():
                if new := await self._make(cluster, command, old, change.application):
                    late += [new] * (change.application == "late")
            await self._deploy(due)
            await self._list(cluster)

    async def _make(self, cluster: Cluster, command: str, old: int, application: str) -> str | None:
        """Run one command, and return the address of the new host, once that has its role."""
        if command == "force-quorum":  # at node 1, after the loss of all others
            cluster.crash(*cluster.numbers[1:])
            await asyncio.sleep(2)
            assert await cluster.force_quorum(1)
            return None
        if command == "remove":
            await self._remove(cluster, old, None)
            return None
        new = address_of(host := next(cluster._new_hosts))
        if command == "replace":
            await self._remove(cluster, old, new)
        else:
            await self._admin(cluster).add(new, voting=command == "add")
        number = next(each.number for each in await self._admin(cluster).nodes() if each.address == new)
        cluster._hosts[number], cluster._joins[host] = host, [*map(cluster._address, cluster.numbers)]
        cluster._non_voters.update([host] * (command == "add-non-voter"))
        cluster.numbers = sorted([*cluster.numbers, number])
        if application != "now":
            self._undeployed[new] = asyncio.Event()
        cluster.start(number)
        async with asyncio.timeout(PATIENCE_SECONDS):
            await asyncio.sleep(0.5)
            while any(each.role == "learner" for each in await self._admin(cluster).nodes()):
                await asyncio.sleep(0.5)
        return new

    async def _remove(self, cluster: Cluster, old: int, new: str | None) -> None:
        admin = self._admin(cluster)
        try:
            await (admin.replace(old, new) if new else admin.remove(old))
        except (vsync.InputError, ChangeUnconfirmed) as error:
            if "start a member" not in str(error) or not self._undeployed:
                raise
            await self._deploy([min(self._undeployed)])
            return await self._remove(cluster, old, new)
        cluster.crash(old)
        self._tables.pop(old, None)
        self._undeployed.pop(cluster._address(old), None)
        if self._is_warned(admin):
            self._keep(cluster, old)
        cluster.numbers = [each for each in cluster.numbers if each != old]

    async def _deploy(self, addresses: list[str]) -> None:
        for address in self._undeployed.keys() & addresses:
            self._undeployed.pop(address).set()
        await asyncio.sleep(0.5)

    async def _list(self, cluster: Cluster) -> None:
        await (admin := self._admin(cluster)).checked_nodes()
        self.events.append("warned" if self._is_warned(admin) else "silent")
        if not admin.warning:
            for kept in self.folder.iterdir():
                shutil.rmtree(kept)
            number, key = min(self._tables), f"after {len(self.events)}"
            await cluster.run_at(number, self._tables[number].put(key, 1))
            self.keys.add(key)

    def _is_warned(self, admin: _Admin) -> bool:
        assert self._undeployed or not admin.warning, f"a healthy cluster gets a warning: {admin.warning}"
        self.warnings += [admin.warning] * bool(admin.warning)
        return bool(admin.warning)

    def _admin(self, cluster: Cluster) -> _Admin:
        contact = cluster._address(cluster.chance.choice(sorted(cluster.sites)))
        return _Admin(contact, timeout_seconds=5, network=Plug(cluster._wires, "operator"))

    def _keep(self, cluster: Cluster, number: int) -> None:
        if any(name.startswith("kv.log") for name in cluster.backup(number)):
            self._set_aside(cluster, number, f"host {cluster._hosts[number]}")

    async def _lose_disks(self, cluster: Cluster) -> bool:
        """Disks with a log fail first. Voters count as far as they have taken the places of the first holders."""
        lost = sorted(self._tables)[: (min(len(cluster.numbers), self.plan.holders) - 1) // 2]
        cluster.crash(*cluster.numbers)
        for number in sorted({*cluster.numbers} - {*lost}):
            self._keep(cluster, number)
        return False
