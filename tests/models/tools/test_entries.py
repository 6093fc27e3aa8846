"""What ``Service.entry`` takes as a handler, and how that is run."""

import asyncio

import pytest

from vsync import tools
from vsync.testing import simulate
from vsync.tools import Request, Service


def call_once(build, body=None):
    """Return the reply of the entry "e", which ``build`` adds to the only member."""

    async def main(node):
        build(service := Service(node, "s"))
        async with service, asyncio.timeout(5):
            return await service.call("e", body)

    return simulate(main, nodes=1).results[1]


@pytest.mark.skipif(not hasattr(asyncio, "eager_task_factory"), reason="eager tasks came with Python 3.12")
def test_an_async_entry_that_never_waits_is_answered_with_eager_tasks() -> None:
    """Its task has ended before ``create_task`` returns."""

    async def price(request: Request) -> int:
        return 7

    def build(service: Service) -> None:
        asyncio.get_running_loop().set_task_factory(asyncio.eager_task_factory)
        service.entry(price, name="e")

    assert call_once(build) == 7
