"""Times simulated runs of whole nodes beside another release: ``python -m vsync_dev.bench.simulated_nodes PYTHON``.

Three members of a map each put and get twice a second for ten virtual seconds, and one crashes and starts again.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import os
import subprocess
import sys
import time
from statistics import median
from typing import Final

from vsync import Node, tools
from vsync.testing import Cluster, simulate

ROUNDS: Final = 5
RUNS: Final = 3
CASES: Final = {"with logs": True, "in memory": False}


def seconds_of_run(seed: int, *, is_logged: bool) -> float:
    """Return the wall time of one run, with the check of its trace."""

    async def main(node: Node) -> None:
        service = tools.Service(node, "service")
        table = tools.Map(service, "table", int)
        if is_logged:
            tools.Recovery(service)
        async with service:
            while True:
                with contextlib.suppress(tools.CallFailed):
                    await table.put("key", node.number)
                    await table.get("key")
                await asyncio.sleep(0.5)

    async def faults(cluster: Cluster) -> None:
        await asyncio.sleep(3)
        cluster.crash(1)
        await asyncio.sleep(2)
        cluster.start(1)

    began = time.monotonic()
    simulate(main, directories=is_logged, faults=faults, seconds=10, seed=seed)
    return time.monotonic() - began


def _seconds_with(python: str, case: str) -> float:
    environment = os.environ | ({} if python == sys.executable else {"PYTHONPATH": ""})
    return float(subprocess.check_output([python, "-P", __file__, case], env=environment))


if __name__ == "__main__":
    logging.disable()
    match sys.argv[1:]:
        case [case] if case in CASES:
            _, *warm = [seconds_of_run(seed, is_logged=CASES[case]) for seed in range(RUNS + 1)]
            print(sum(warm))
        case [other] if os.path.isfile(other):
            for case in CASES:
                ratios = [_seconds_with(sys.executable, case) / _seconds_with(other, case) for _ in range(ROUNDS)]
                print(f"{case}: {median(ratios):.2f} of the other's time ({min(ratios):.2f} to {max(ratios):.2f})")
        case _:
            sys.exit("give the path of a Python that has another release of vsync")
