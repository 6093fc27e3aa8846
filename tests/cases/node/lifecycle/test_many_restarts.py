"""A cluster whose nodes restart again and again keeps nothing of their earlier sites."""

import asyncio
import gc
import logging
import sys

import pytest

from support import effort
from support.node_clusters import VIRTUAL, Live, Member, cluster_test, until
from vsync.types import Address
from vsync.wire import codec, link_format

RESTARTS = effort.runs(90, 300)
SAMPLES = 3


def empty_caches() -> None:
    """The bounded caches of addresses take a thousand restarts to fill up."""
    for cached in (Address.of_bytes, Address._parsed, codec._address, link_format._ends):
        cached.cache_clear()
    gc.collect()


@pytest.mark.long
@cluster_test(worlds=VIRTUAL, remember=True, seconds=None, trace="")
async def test_memory_and_files_stay_flat(live: Live):
    """Node 1 runs throughout. The others take turns, with crashes and clean stops, and get the state each time."""
    members, samples = await live.members(), []
    await members[0].group.abcast("kept")
    logging.disable(logging.WARNING)  # pytest would keep each record
    try:
        for restart in range(1, RESTARTS + 1):
            number = 2 + restart % 2
            if restart % 3:
                live.crash(number)
            else:
                await live.nodes.pop(number).__aexit__(None)
            members[number - 1] = member = Member(*await live.start(number))
            await until(lambda: member.size == 3)  # noqa: B023
            members[0].events.clear()
            if restart % (RESTARTS // SAMPLES) == 0:
                await asyncio.sleep(10)  # timers still refer to the nodes that have ended
                empty_caches()
                samples.append((sys.getallocatedblocks(), (live.folder / "1/memory.sqlite").stat().st_size))
                files = sum(each.stat().st_size for each in (live.folder / "1").iterdir())
                print(f"{restart} restarts, site {member.group.me.at}: {samples[-1][0]} blocks, {files} bytes of files")
    finally:
        logging.disable(logging.NOTSET)
    assert member.log == ["kept"]
    (blocks, size), (last_blocks, last_size) = samples[-2], samples[-1]
    assert last_blocks - blocks < 250
    assert last_size <= max(size, 1 << 14)
