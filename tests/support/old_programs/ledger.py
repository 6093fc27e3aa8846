"""A logged counter under constant load, on release 0.1.0-2 as on this one.

It prints a line before each call and one after it, each with the time on the host's monotonic clock.
"""

import asyncio
import contextlib
import time

import vsync
from vsync import tools


class Counter:
    value = 0

    def update(self, amount: int) -> int:
        self.value += amount
        return self.value


async def main(node):
    service = tools.Service(node, "ledger")
    counter = tools.Replicated(service, "counter", Counter)
    tools.Recovery(service)
    async with service:
        while True:
            print(time.monotonic(), "add", flush=True)
            with contextlib.suppress(tools.CallFailed):
                value = await counter.update(1)
                print(time.monotonic(), value, flush=True)
            await asyncio.sleep(0.15)


if __name__ == "__main__":
    vsync.run(main)
