"""Step 6: all members may fail. Each logs the updates, and one of the last to fail restarts from its log."""

from typing import Any

import vsync
from vsync.tools import Launcher, Recovery, Request

from . import step1, step5
from .relation import NAME, NMEMBERS, Query


class Server(step5.Server):
    def __init__(self, node: vsync.Node) -> None:
        super().__init__(node)
        Recovery(self.service, nodes=node.cluster[: self.nodes])
        self.service.entry(self.query_shares, requires="cbcast")

    def query_shares(self, request: Request[Query]) -> list[step1.Answer]:
        """A node has one log, and so one member. While too few nodes run, some members answer for several numbers."""
        shares = range(self.number(request), NMEMBERS, len(request.members))
        return [answer for share in shares if (answer := self.answer(share, request.body))]

    def trusts(self, request: Request[Any]) -> bool:
        return request.entry == "query_shares" or super().trusts(request)

    async def work(self) -> None:
        await self.service.serve()

    @classmethod
    async def main(cls, node: vsync.Node) -> None:
        """Each node restarts its own member, since after a total failure there is no oldest one to do that."""
        await Launcher(node, {NAME: cls.member}, always=[NAME]).serve()
