"""A block that outlasts its session is told why it ends."""

import asyncio

import pytest

from vsync import tools
from vsync.testing import simulate


def test_a_holder_is_told_that_its_session_was_closed():
    async def main(node):
        async def hold():
            async with locks.hold("door", session=session):
                await asyncio.sleep(9)

        locks = tools.Semaphores(service := tools.Service(node, "locks"))
        async with service:
            async with tools.Session(node, timeout=5) as session:
                holding = asyncio.create_task(hold())
                await asyncio.sleep(2)
            with pytest.raises(tools.LockLost) as lost:
                await holding
            return str(lost.value)

    assert simulate(main, nodes=1).results[1].endswith("the session was closed")
