"""Runs async tests in a `VirtualLoop`."""

import asyncio

from vsync.testing.virtual_loop import VirtualLoop


def now() -> float:
    return asyncio.get_running_loop().time()


def virtual(test):
    def run() -> None:
        with asyncio.Runner(loop_factory=VirtualLoop) as runner:
            runner.run(test())

    run.__doc__ = test.__doc__
    return run
