"""Step 6: all members may fail. Each logs the updates, and one of the last to fail restarts from its log."""

import vsync
from vsync.tools import Launcher, Recovery

from . import step5
from .relation import NAME


class Server(step5.Server):
    def __init__(self, node: vsync.Node) -> None:
        super().__init__(node)
        Recovery(self.service, nodes=node.cluster[: self.nodes])

    async def work(self) -> None:
        await self.service.serve()

    @classmethod
    async def main(cls, node: vsync.Node) -> None:
        """A log belongs to its node. So each node keeps one member running, and the oldest starts none."""
        await Launcher(node, {NAME: cls.member}, always=[NAME]).serve()
