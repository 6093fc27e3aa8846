"""A logged map that runs on release 0.2.0 as on this one.

That release has written the archive beside it, by `python orders.py directories.tar.xz`. Nodes 1 and 2 of three stop
cleanly, and node 3 acknowledges one more key by itself. The archive has its files as a loss of power leaves them.
"""

import asyncio
import sys
import tarfile

import vsync
from vsync import tools
from vsync.testing import simulate

KEYS = ["at 1", "at 2", "at 3"]
IS_OLD = "prefer_availability" not in vsync.Settings.__struct_fields__


async def keep(node, report=lambda node, keys: print(", ".join(keys), flush=True)):
    """Report the keys. The old release puts one with three members, then with two, and then with one."""
    orders = tools.Map(service := tools.Service(node, "shop"), "orders", int)
    tools.Recovery(service)
    async with service:
        while True:
            report(node, keys := sorted(await orders.scan()))
            if IS_OLD and len(keys) + len(service.members) == 3:
                await orders.put(f"at {len(service.members)}", 1)
            await asyncio.sleep(0.2)


async def stop_one_by_one(cluster):
    for number in (1, 2):
        await asyncio.sleep(2)
        await cluster.stop(number)
    await asyncio.sleep(2)
    with tarfile.open(sys.argv[1], "w:xz") as archive:
        for number in cluster.numbers:
            archive.add(cluster.directory(number), str(number))


if __name__ == "__main__" and sys.argv[1:]:
    simulate(keep, faults=stop_one_by_one, directories=True, seconds=8)
elif __name__ == "__main__":
    vsync.run(keep)
