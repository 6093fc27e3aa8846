"""Counts the work of one call at three simulated members: ``python -m vsync_dev.bench.call_cost``.

Unlike times, the counts do not depend on the load of the host. They include the acknowledgements and heartbeats that
are sent meanwhile, and leave out the simulator and its trace. Run as a script, this also measures the last release.
"""

from __future__ import annotations

import asyncio
import re
import sys
from collections import Counter
from collections.abc import Awaitable, Callable
from types import CodeType, FrameType
from typing import Any, Final, NamedTuple

from vsync import Node, tools
from vsync.testing import Cluster, simulate

DELAY_SECONDS: Final = 0.0004
"""With this, a put takes about as long as on real nodes, and so gets the same share of the periodic work."""
NOT_COUNTED: Final = re.compile(r"vsync/(testing|traces)/|/(recorder|recording|append_file|random|call_cost)\.py|json/")

Operation = Callable[["tools.Map[bytes]"], Awaitable[object]]


async def _put_and_get(table: tools.Map[bytes]) -> None:
    await table.put("key", bytes(64))
    await table.get("key")


OPERATIONS: Final[dict[str, Operation]] = {
    "put": lambda table: table.put("key", bytes(64)),
    "get": lambda table: table.get("key"),
    "put and get": _put_and_get,
}


class Cost(NamedTuple):
    """The mean work of a call, for all nodes together, and the number of files in which it is done.

    ``delays`` is its duration, in units of the time that a packet takes, with disks that take none.
    """

    delays: float
    multicasts: float
    packets: float
    calls: float
    bytecodes: float
    files: int


class _Tracer:
    def __init__(self) -> None:
        self.calls, self.bytecodes = Counter[CodeType](), Counter[CodeType]()

    def __call__(self, frame: FrameType, event: str, argument: object) -> Any:
        if event == "opcode":
            self.bytecodes[frame.f_code] += 1
        elif event == "call":
            if NOT_COUNTED.search(frame.f_code.co_filename):
                return None
            frame.f_trace, frame.f_trace_opcodes = self, True
            self.calls[frame.f_code] += 1
        return self

    def calls_of(self, name: str) -> int:
        return sum(count for code, count in self.calls.items() if code.co_qualname == name)


def cost_of(operation: Operation, times: int = 50) -> Cost:
    """Have one member of a logged map repeat an operation, one at a time."""
    tracer, done, seconds = _Tracer(), asyncio.Event(), 0.0

    async def main(node: Node) -> None:
        nonlocal seconds
        service, time = tools.Service(node, "service"), asyncio.get_running_loop().time
        table = tools.Map(service, "table", bytes)
        tools.Recovery(service)
        async with service:
            await asyncio.sleep(2)
            if node.number == 1:
                await _put_and_get(table)
                previous, sys._getframe().f_trace_opcodes = sys.gettrace(), True  # Python 3.12 needs that first
                began = time()
                sys.settrace(tracer)
                try:
                    for _ in range(times):
                        await operation(table)
                finally:
                    sys.settrace(previous)
                seconds = time() - began
                done.set()
            await done.wait()

    async def without_disk_latency(cluster: Cluster) -> None:
        for number in cluster.numbers:
            cluster.slow_disk(number, 0)

    simulate(
        main, faults=without_disk_latency, seconds=60, directories=True, delay_seconds=(DELAY_SECONDS, DELAY_SECONDS)
    )
    return Cost(
        delays=round(seconds / times / DELAY_SECONDS, 1),
        multicasts=tracer.calls_of("Site.multicast") / times,
        packets=(tracer.calls_of("LinkMachine.transmit") + tracer.calls_of("ViewChecks.received")) / times,
        calls=tracer.calls.total() / times,
        bytecodes=tracer.bytecodes.total() / times,
        files=len({code.co_filename for code in tracer.calls if code.co_filename.endswith(".py")}),
    )


if __name__ == "__main__":
    for name, each in OPERATIONS.items():
        print(f"{name}:", ", ".join(f"{count:,g} {what}" for what, count in cost_of(each)._asdict().items()))
