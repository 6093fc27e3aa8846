"""Waits of a client that continue with the node's next process: for a change, a leader, or a job."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

from vsync.node import Excluded, Node
from vsync.node.values.events import T
from vsync.tools.members.service import Service
from vsync.tools.members.sessions import NodeSessions
from vsync.tools.rpc.caller import Caller
from vsync.tools.rpc.client import Client


class ClientOfProcess(Client):
    """A client that calls as one process only, and never as the node's next one."""

    def __init__(self, node: Node, name: str, caller: Caller) -> None:
        super().__init__(node, name)
        self._own = caller

    async def _caller(self) -> Caller:
        return self._own


async def reconnecting(client: Client, wait: Callable[[Caller], Awaitable[T]]) -> T:
    """Repeat a wait after each exclusion, until the node closes. That of a member ends with its membership.

    These waits neither cause the error about lost multicasts, nor take it away from the application's next call.
    """
    if isinstance(client, Service):
        return await wait(await client._caller())
    sessions = NodeSessions.of(client.node)
    while True:
        caller = Caller.of(await client.node._running())
        try:
            with caller.repeating():
                return await wait(caller)
        except Excluded:
            if not caller.process.ended or sessions.is_closed:
                raise
