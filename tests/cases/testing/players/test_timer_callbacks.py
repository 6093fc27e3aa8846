"""A replay recognizes the timers of asyncio's own waits."""

import asyncio

import pytest

from vsync.node.client.inputs import LoopHooks
from vsync.testing.players.timer_callbacks import timer_callback_of


def test_the_timer_of_a_sleep_is_known_whatever_asyncio_calls_its_callback():
    """And if a wait has no timer at all, the replay says so."""

    def renamed(future):
        future.set_result(None)

    async def other_sleep():
        loop = asyncio.get_running_loop()
        loop.call_later(1, renamed, future := loop.create_future())
        await future

    async def main():
        LoopHooks.acquire()
        assert timer_callback_of(other_sleep()) is renamed
        assert timer_callback_of(asyncio.sleep(1)) is timer_callback_of(asyncio.sleep(2))
        with pytest.raises(RuntimeError, match="unknown way"):
            timer_callback_of(asyncio.sleep(0))

    asyncio.run(main())
