"""A lock table: first come, first served. The servers take turns at a printer.

Start it once for each address in VSYNC_CLUSTER, with its VSYNC_ADDRESS. `test_worked.py` finds the mistake of
`forgetful`. For real locks use `vsync.tools.Semaphores`, which also has leases and fencing tokens.
"""

import asyncio
import json
from dataclasses import dataclass

import vsync


@dataclass(frozen=True)
class Request:
    """The sender asks for a lock, or gives it up."""

    lock: str
    wants: bool


class Locks:
    """One server's replica: for each lock its holder, and then those who wait."""

    def __init__(self) -> None:
        self.queues: dict[str, list[str]] = {}

    def holder(self, lock: str) -> str | None:
        return next(iter(self.queues.get(lock, [])), None)

    def apply(self, request: Request, sender: str) -> None:
        queue = self.queues.setdefault(request.lock, [])
        if request.wants and sender not in queue:
            queue.append(sender)
        elif not request.wants and sender in queue:
            queue.remove(sender)

    def keep_only(self, members: list[str]) -> None:
        """All members see a failure at the same point in their events, so each frees the locks by itself."""
        for queue in self.queues.values():
            queue[:] = [name for name in queue if name in members]

    def save(self) -> bytes:
        return json.dumps(self.queues, sort_keys=True).encode()

    def load(self, data: bytes) -> None:
        self.queues = json.loads(data)


async def serve(node: vsync.Node, locks: Locks) -> None:
    async with node.join("locks", state=locks, messages=Request) as group:
        await group.abcast(Request("printer", wants=True), uniform=True)
        async for event in group:
            before, members = locks.holder("printer"), [*map(str, group.view.members)]
            match event:
                case vsync.View():
                    locks.keep_only(members)
                case vsync.Message(request, sender) if str(sender) in members:  # no view would free an outsider's lock
                    locks.apply(request, str(sender))
            holder = locks.holder("printer")
            assert holder is None or holder in members, f"{holder} is gone, and holds the printer forever"
            if holder == str(group.me) != before:
                print(f"node {node.number} prints a page")
                await asyncio.sleep(0.5)
                await group.abcast(Request("printer", wants=False), uniform=True)
                await group.abcast(Request("printer", wants=True), uniform=True)


async def main(node: vsync.Node) -> None:
    await serve(node, Locks())


class ForgetfulLocks(Locks):
    def keep_only(self, members: list[str]) -> None:
        pass


async def forgetful(node: vsync.Node) -> None:
    """A mistake that no comparison of states finds: all replicas agree, on a holder that is gone."""
    await serve(node, ForgetfulLocks())


if __name__ == "__main__":
    vsync.run(main)
