"""Step 6: all members may fail. Each logs the updates, and one of the last to fail restarts from its log."""

import vsync
from vsync.tools import Launcher, Recovery, Request

from . import step5
from .relation import NAME, NMEMBERS, Query


class Server(step5.Server):
    def __init__(self, node: vsync.Node) -> None:
        super().__init__(node)
        Recovery(self.service, nodes=node.cluster[: self.nodes])

    def shares(self, request: Request[Query]) -> list[int]:
        """A node has one log, and so one member. While too few nodes run, some members take several shares."""
        return list(range(self.number(request), NMEMBERS, len(request.members)))

    async def work(self) -> None:
        await self.service.serve()

    @classmethod
    async def main(cls, node: vsync.Node) -> None:
        """Each node restarts its own member, since after a total failure there is no oldest one to do that."""
        await Launcher(node, {NAME: cls.member}, always=[NAME]).serve()
