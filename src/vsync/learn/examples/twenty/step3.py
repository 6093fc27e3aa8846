"""Step 3: the oldest member starts new ones until there are enough. If it fails meanwhile, the next does."""

import asyncio
import contextlib

import vsync
from vsync.tools import CallFailed, Launcher, launch

from . import step2
from .relation import NAME, NMEMBERS


class Server(step2.Server):
    wanted = NMEMBERS

    async def work(self) -> None:
        service = self.service
        while service.rank < self.wanted:  # a surplus member ends this loop, and leaves
            await service.until(lambda: service.rank == 0 and len(service.members) < self.wanted)
            await self.start_one()

    async def start_one(self) -> None:
        before = self.service.members
        with contextlib.suppress(CallFailed, TimeoutError):
            await launch(self.node, NAME)
            async with asyncio.timeout(2):
                await self.service.until(lambda: self.service.members != before)

    @classmethod
    async def main(cls, node: vsync.Node) -> None:
        """Each node can start members. It starts one by itself only if there is none."""
        async with Launcher(node, {NAME: cls.member}) as launcher:
            await launcher.until(lambda: launcher.rank == 0)
            while True:
                if not await node.lookup(NAME):
                    await launch(node, NAME, at=node.address)
                await asyncio.sleep(1)
