"""An application of which release 0.3.0 has written files to `tests/data`, by `python till.py DIRECTORY`.

They are the journal of its second start, of version 2 and in two parts, and the log from which that start began.
"""

import gzip
import sys
from pathlib import Path

from vsync import tools
from vsync.testing import simulate


async def sell(node, directory=""):
    """Return how many are sold after one more sale."""
    service = tools.Service(node, "shop")
    stock = tools.Map(service, "stock", int)
    tools.Recovery(service, directory)
    async with service:
        await stock.put("sold", sold := (await stock.get("sold") or 0) + 1)
        return sold


if __name__ == "__main__":
    data, here = Path(sys.argv[1]), Path(__file__).parents[2] / "data" / "0.3.0"
    simulate(sell, nodes=1, directory=data)
    (here / "shop.log.sqlite.gz").write_bytes(gzip.compress((data / "shop.log.sqlite").read_bytes(), mtime=0))
    simulate(sell, nodes=1, directory=data, journal=data / "till.journal", rotate_bytes=3000, rotate_files=0)
    for part in data.glob("*.journal"):
        (here / f"{part.name}.gz").write_bytes(gzip.compress(part.read_bytes(), mtime=0))
