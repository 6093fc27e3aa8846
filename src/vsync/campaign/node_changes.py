"""Changes of the list of nodes, as faults of a run on whole nodes. They need data directories.

Each ends with as many nodes as there were, under the same numbers, because the workloads count on those.

Spec: the environment of SiteViewsNodes.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any, Final

from vsync.campaign.premises import RECOVERY_SECONDS
from vsync.campaign.progress import Stuck
from vsync.errors import InputError

if TYPE_CHECKING:
    from vsync.campaign.faults import Faults

NODE_CHANGES: Final = ("clean_stops", "replacement", "growth", "renewal")
WITH_FAULTS: Final = ("clean_stops", "replacement", "growth")
"""Other faults may overlap with these. A ``renewal`` injects its own."""
DURING_RENEWAL: Final = ("crash", "power_loss", "double_crash", "isolation", "partition")


class NodeChanges:
    """The operator of one run."""

    def __init__(self, faults: Faults) -> None:
        self.faults = faults
        self.cluster = faults.cluster
        self.chance = faults.chance

    async def clean_stops(self) -> None:
        """Up to all nodes but one stop cleanly, at once or in turn, and start again."""
        faults, numbers = self.faults, self.cluster.numbers
        stopping = self.chance.sample(numbers, self.chance.randint(1, len(numbers) - 1))
        end = self._disturb("clean stops", *stopping)
        for some in [stopping] if self.chance.random() < 0.5 else [[number] for number in stopping]:
            await self.cluster.stop(*some)
        await asyncio.sleep(self.chance.uniform(0.1, 1.5))
        faults.start(*stopping)
        end()

    async def replacement(self) -> None:
        """A node is replaced by one on a new host."""
        await self._replace(self.chance.choice(self.cluster.numbers))

    async def growth(self) -> None:
        """One or two nodes are added, of which some never vote, and are removed again."""
        added = [await self._add(voting=self.chance.random() < 0.7) for _ in range(self.chance.randint(1, 2))]
        await asyncio.sleep(self.chance.uniform(0, 3))
        for number in added:
            await self._remove(number)

    async def renewal(self) -> None:
        """Two nodes are added, each node is replaced, and two are removed. Each step meets a crash or a partition."""
        added = [await self._under_fault(self._add(voting=True)) for _ in range(2)]
        for number in self.cluster.numbers:
            await self._under_fault(self._replace(number))
        for number in added:
            await self._under_fault(self._remove(number))

    # -- Steps ----------------------------------------------------------------------------------

    async def _under_fault(self, step: Awaitable[Any]) -> Any:
        async def later() -> Any:
            await asyncio.sleep(seconds)
            return await step

        seconds = self.chance.choice((0.05, 0.05, 1.5)) * self.chance.random()
        result, _ = await asyncio.gather(later(), self.faults.overlap([self.chance.choice(DURING_RENEWAL)]))
        await self.faults.recover()
        return result

    async def _add(self, *, voting: bool) -> int:
        number: int = await self._until_done("add a node", lambda: self.cluster.add(voting=voting))
        self._disturb("added nodes", number)()
        self.faults.note_new_host()
        return number

    async def _remove(self, number: int) -> None:
        end = self._disturb("removed nodes", number)
        await self._until_done(f"remove node {number}", lambda: self.cluster.remove(number))
        self.faults.numbers = list(self.cluster.numbers)
        end()

    async def _replace(self, number: int) -> None:
        end = self._disturb("replaced nodes", number)
        await self._until_done(f"replace node {number}", lambda: self.cluster.replace(number))
        self.faults.premises.failed.add(number)
        self.faults.note_new_host()
        end()

    def _disturb(self, name: str, *numbers: int) -> Callable[[], object]:
        """Count a change. To the clients of these nodes, it is a crash that lasts until the result is called."""
        self.faults.count(name, f"nodes {list(numbers)}")
        self.faults.premises.failed.update(numbers)
        return self.faults.on_fault("crash", numbers)

    async def _until_done(self, what: str, change: Callable[[], Awaitable[Any]]) -> Any:
        """Repeat a change while it is refused because nodes are down. Raise ``Stuck`` if it never succeeds."""
        progress, refusal = self.faults.progress, "no majority has confirmed it"
        try:
            async with asyncio.timeout(2 * RECOVERY_SECONDS):
                while True:
                    try:
                        return await change()
                    except InputError as error:
                        refusal = str(error)
                    await asyncio.sleep(0.3)
        except TimeoutError:
            progress.check("CallTermination", f"the operator cannot {what}: {refusal}")
            raise Stuck(progress.broken["CallTermination"]) from None
