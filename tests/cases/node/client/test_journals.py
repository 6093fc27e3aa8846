"""Journals: what an application received is replayed to it, without a cluster."""

from __future__ import annotations

import asyncio
import gzip

import pytest

import vsync
from support.node_clusters import Live, Log, cluster_test, counting
from vsync.errors import InputError
from vsync.node.running import served
from vsync.testing import Diverged, replay, simulate


def dividing(by, name: str = "g"):
    async def main(node: vsync.Node) -> list:
        async with node.join(name, state=(log := Log())) as group:
            await group.configure("mode", "on")
            await group.abcast(0)
            async for event in group:
                if isinstance(event, vsync.Message):
                    return [node.number, *log, by(event.body)]

    return main


@cluster_test(worlds=("real", "real daemons"))
async def test_a_failure_in_the_field_becomes_a_test(live: Live) -> None:
    """The failure is reproduced, the fixed application passes, and a different application diverges."""
    a, _ = await live.members(2)
    await a.group.abcast(5)
    await a.group.flush()
    path = live.folder / "journal"
    live.nodes.pop(3).abort()
    with pytest.raises(ZeroDivisionError):
        await served(dividing(lambda n: 1 / n), live.node(3, journal=path))
    with pytest.raises(ZeroDivisionError):
        await asyncio.to_thread(replay, dividing(lambda n: 1 / n), path)
    assert not path.stat().st_mode & 0o077
    path.write_bytes(gzip.compress(path.read_bytes()[:-3]))
    assert await asyncio.to_thread(replay, dividing(str), path) == [3, 5, "0"]
    with pytest.raises(Diverged, match=r"'g'.*'h'"):
        await asyncio.to_thread(replay, dividing(str, "h"), path)


@pytest.mark.long
def test_a_replay_continues_through_exclusions(tmp_path) -> None:
    """Each node ends with the state that it had."""

    async def partition(cluster) -> None:
        await asyncio.sleep(2)
        cluster.cut(2)
        await asyncio.sleep(3)
        cluster.heal()

    logs, again = {}, {}
    simulate(counting(logs), faults=partition, seconds=12, journal=tmp_path / "journal")
    for path in tmp_path.iterdir():
        assert replay(counting(again), path) is None
    assert again == logs


@pytest.mark.parametrize("data", [b"", b"vsync journal 3\n", b"vsync journal 1\n", b"vsync journal 1\n\0\0\0\1\xc1"])
def test_a_file_that_is_not_a_journal_is_refused(data: bytes, tmp_path) -> None:
    """The application has not run."""
    (tmp_path / "file").write_bytes(data)
    with pytest.raises(InputError, match="journal"):
        replay(None, tmp_path / "file")
