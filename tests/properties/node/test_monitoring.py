"""What an operator sees of a node: its status, its metrics, and its trace."""

from __future__ import annotations

import asyncio
import contextlib
import errno
import logging
import re
from pathlib import Path

import pytest

import vsync
from vsync.cli import main
from vsync.node import append_file
from vsync.node.local import free_addresses
from vsync.node.metrics import COUNTERS, GAUGES
from vsync.node.settings import split
from vsync.testing import simulate


@pytest.mark.sockets
def test_status_and_metrics(capsys: pytest.CaptureFixture[str]) -> None:
    """The exit code and /ready say whether the node is ready, and each metric has its help and type."""
    one, two, metrics = free_addresses(3)

    async def get(path: str) -> str:
        reader, writer = await asyncio.open_connection(*split(metrics))
        writer.write(f"GET {path} HTTP/1.1\r\n\r\n".encode())
        with contextlib.closing(writer):
            return (await reader.read()).decode()

    async def look() -> str:
        async with vsync.Node(address=one, cluster=[one, two], metrics=metrics) as node:
            assert await asyncio.to_thread(main, ["status", one]) == 1
            assert " 503 " in await get("/ready")
            async with vsync.Node(address=two, cluster=[one, two]), node.join("g") as group:
                await group.abcast(1)
                await group.flush()
                assert await asyncio.to_thread(main, ["status", one]) == 0
                assert " 200 " in await get("/ready")
                return await get("/metrics")

    scraped = asyncio.run(look())
    assert main(["status", one]) == 2
    output = capsys.readouterr()
    assert f"waits for {two}" in output.out
    assert "g, view 1: 1.1.1" in output.out
    assert "connection refused" in output.err
    assert "\nvsync_deliveries_total 1\n" in scraped
    assert scraped.endswith("# EOF\n")
    samples = [name.removesuffix("_total") for name in re.findall(r"(?m)^(vsync_\w+) \d+$", scraped)]
    assert len(samples) == len(GAUGES) + len(COUNTERS)
    assert re.findall(r"(?m)^# HELP (\w+) \w.*\n# TYPE \1 ", scraped) == samples


def test_a_full_disk_ends_the_trace_and_not_the_node(monkeypatch: pytest.MonkeyPatch, caplog) -> None:
    """The log says so, once."""

    def full(path: Path, mode: int):
        raise OSError(errno.ENOSPC, "No space left on device")

    async def echo(node: vsync.Node) -> object:
        async with node.join("g") as group:
            await group.abcast("on")
            return [await anext(group) for _ in range(2)][1].body

    monkeypatch.setattr(append_file, "new_file", full)
    assert simulate(echo, nodes=1).results == {1: "on"}
    assert [r.fields["reason"] for r in caplog.records if r.levelno == logging.ERROR] == ["No space left on device"]
