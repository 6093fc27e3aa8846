"""A session's first call waits for a service that its client has reached before, and for no other."""

import asyncio

import pytest

from vsync import tools
from vsync.testing import replay, simulate


async def lock(client, session):
    async with tools.Semaphores(client).hold("till", session=session):
        return "held"


CALLS = {
    "leader": (lambda client, session: tools.Election(tools.Semaphores(client), "boss").leader(), None),
    "write": (lambda client, session: tools.Counter(client, "sales").add(2), 9),
    "read": (lambda client, session: tools.Counter(client, "sales").get(), 5),
    "lock": (lock, "held"),
}


@pytest.mark.parametrize("kind", CALLS)
def test_the_first_call_waits_while_the_service_restarts(kind, tmp_path):
    """The earlier call was made in another session. A replay waits, too."""
    call, expected = CALLS[kind]

    async def main(node):
        if node.number == 1:
            tools.Counter(service := tools.Service(node, "shop"), "sales")
            tools.Semaphores(service)
            tools.Recovery(service, nodes=[node.address])
            await service.serve()
        await tools.Counter(tools.Client(node, "shop", wait=True), "sales").add(5)
        async with tools.Session(node) as session:
            await call(client := tools.Client(node, "shop"), session)
        await asyncio.sleep(2)
        async with tools.Session(node) as session:
            with pytest.raises(tools.Unanswered):
                await call(tools.Client(node, "shop"), session)
            return await call(client, session)

    async def restart(cluster):
        await asyncio.sleep(2)
        cluster.crash(1, only="application")
        await asyncio.sleep(2)
        cluster.start(1)

    options = {"daemons": True, "directories": True, "journal": tmp_path / "n.journal", "seconds": 6}
    assert simulate(main, nodes=2, faults=restart, **{"seconds": 60} | options).results[2] == expected
    assert replay(main, tmp_path / "n.2.journal") == expected
