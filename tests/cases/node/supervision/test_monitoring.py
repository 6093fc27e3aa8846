"""What an operator sees of a node: its status, its metrics, and its trace."""

from __future__ import annotations

import asyncio
import contextlib
import errno
import logging
import os
import re
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest
from prometheus_client.openmetrics.parser import text_string_to_metric_families

import vsync
from vsync.cli import main
from vsync.node.host import systemd
from vsync.node.host.metrics import COUNTERS, GAUGES, HISTOGRAMS, LABELLED_GAUGES
from vsync.node.storage import append_file
from vsync.node.values.settings import split
from vsync.testing import simulate
from vsync.testing.local import free_addresses


@pytest.mark.sockets
def test_status_and_metrics(capsys: pytest.CaptureFixture[str], tmp_path: Path) -> None:
    """The exit code and /ready say whether the node is ready, and each metric has its help and type."""
    one, two, metrics = free_addresses(3)

    async def get(path: str, method: str = "GET") -> str:
        reader, writer = await asyncio.open_connection(*split(metrics))
        writer.write(f"{method} {path} HTTP/1.1\r\n\r\n".encode())
        with contextlib.closing(writer):
            return (await reader.read()).decode()

    async def look() -> str:
        async with vsync.Node(address=one, cluster=[one, two], metrics=metrics, directory=tmp_path, new=True) as node:
            assert await asyncio.to_thread(main, ["status", one]) == 1
            assert " 503 " in await get("/ready")
            idle = [await asyncio.open_connection(*metrics.split(":")) for _ in range(150)]
            assert " 200 " in await get("/live")
            for _, writer in idle:
                writer.close()
            assert " 404 " in await get("/readiness")
            async with vsync.Node(address=two, cluster=[one, two]), node.join("g") as group:
                await group.abcast(1)
                await group.flush()
                assert await asyncio.to_thread(main, ["status", one]) == 0
                assert " 200 " in await get("/ready?verbose")
                assert re.fullmatch(r"(?s)HTTP/1.0 200 .*\r\n\r\n", await get("/ready", "HEAD"))
                return await get("/metrics")

    scraped = asyncio.run(look())
    assert main(["status", one]) == 2
    output = capsys.readouterr()
    assert f"waits for {two}" in output.out
    assert "g, view 1: 1.1.1" in output.out
    assert "connection refused" in output.err
    assert "\nvsync_deliveries_total 1.0\n" in scraped
    assert scraped.endswith("# EOF\n")
    families = {family.name: family for family in text_string_to_metric_families(scraped.partition("\r\n\r\n")[2])}
    assert list(families) == [f"vsync_{name}" for name in (*GAUGES, *LABELLED_GAUGES, *COUNTERS, *HISTOGRAMS)]
    assert all(family.documentation for family in families.values())
    assert [name for name, family in families.items() if not family.samples] == ["vsync_sick_member"]  # nobody is sick
    counts = {each.name: each.value for family in families.values() for each in family.samples}
    assert counts["vsync_multicast_seconds_count"] == 1
    assert min(counts["vsync_lease_seconds_count"], counts["vsync_disk_seconds_count"]) > 0


@pytest.mark.sockets
def test_a_daemon_tells_systemd_what_it_waits_for_and_when_it_is_ready() -> None:
    """Its unit has started only when it has joined its cluster."""
    one, two = free_addresses(2)
    with tempfile.TemporaryDirectory() as folder, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(path := f"{folder}/notify")
        manager.settimeout(60)

        async def join() -> str:
            async with vsync.Node(address=two, cluster=[one, two]):
                while (text := (await asyncio.to_thread(manager.recv, 4096)).decode()).startswith("STATUS=waiting"):
                    pass
                return text

        options = ["--socket", f"{folder}/s", "--address", one, "--cluster", f"{one},{two}"]
        command, environment = [sys.executable, "-m", "vsync", "node", *options], os.environ | {"NOTIFY_SOCKET": path}
        with subprocess.Popen(command, env=environment, stderr=subprocess.DEVNULL) as daemon:
            try:
                assert manager.recv(4096).decode().startswith(f"STATUS=waiting for {two} to bootstrap")
                assert asyncio.run(join()) == "READY=1\nSTATUS=ready"
            finally:
                daemon.terminate()
        assert daemon.returncode == 0


@pytest.mark.sockets
def test_a_daemon_without_services_has_systemd_wait_for_a_running_group(tmp_path) -> None:
    """As `vsync status` does. Otherwise `systemctl restart`, host after host, would stop the last member."""
    one, two = free_addresses(2)

    async def run(manager: socket.socket) -> None:
        async def until_reported(expected: str) -> None:
            while expected not in (text := (await asyncio.get_running_loop().sock_recv(manager, 4096)).decode()):
                assert "READY" not in text

        settings = {"address": one, "cluster": one, "new": True, "directory": tmp_path / "1"}
        options = ["--socket", f"{folder}/s", "--address", two, "--join", one, "--directory", str(tmp_path / "2")]
        command, environment = [sys.executable, "-m", "vsync", "node", *options], os.environ | {"NOTIFY_SOCKET": path}
        async with asyncio.timeout(60), vsync.Node(**settings) as first, first.join("shop"):
            with subprocess.Popen(command, env=environment, stderr=subprocess.DEVNULL) as daemon:
                try:
                    await until_reported("STATUS=waiting for a member of 'shop'")
                    async with vsync.Node(socket=f"{folder}/s") as node, node.join("shop"):
                        await until_reported("READY=1")
                finally:
                    daemon.kill()
                    first.abort()

    with tempfile.TemporaryDirectory() as folder, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(path := f"{folder}/notify")
        manager.setblocking(False)
        asyncio.run(run(manager))


@pytest.mark.sockets
@pytest.mark.parametrize("has_daemon", [False, True])
def test_systemd_hears_of_readiness_once_the_services_run(has_daemon: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    """The manager's socket is full at that moment, so the first report is lost."""
    (address,) = free_addresses(1)

    async def start(settings: dict) -> None:
        async def until_reported(expected: str) -> None:
            while expected not in (text := (await asyncio.get_running_loop().sock_recv(manager, 4096)).decode()):
                assert "READY" not in text

        async with asyncio.timeout(30), contextlib.AsyncExitStack() as block:
            if not has_daemon:
                node = await block.enter_async_context(vsync.Node(**settings))
            await until_reported("STATUS=waiting for a member of 'shop'")
            if has_daemon:
                node = await block.enter_async_context(vsync.Node(socket=f"{folder}/s"))
            assert await asyncio.to_thread(main, ["status", address]) == 1
            with contextlib.suppress(BlockingIOError):
                for _ in range(10_000):
                    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as other:
                        other.sendto(b"STATUS=another unit", socket.MSG_DONTWAIT, path)
            async with node.join("shop"):
                assert await asyncio.to_thread(main, ["status", address]) == 0
                await asyncio.sleep(3 * systemd.POLL_SECONDS)
                await until_reported("READY=1")

    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        manager = stack.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        manager.bind(path := f"{folder}/notify")
        manager.setblocking(False)
        monkeypatch.setenv("NOTIFY_SOCKET", path)
        settings = {"address": address, "cluster": address, "services": "shop"}
        if has_daemon:
            options = [f"--{name}={value}" for name, value in (settings | {"socket": f"{folder}/s"}).items()]
            command = [sys.executable, "-m", "vsync", "node", *options]
            stack.callback(stack.enter_context(subprocess.Popen(command, stderr=subprocess.DEVNULL)).terminate)
        asyncio.run(start(settings))


def test_a_full_disk_ends_the_trace_and_not_the_node(monkeypatch: pytest.MonkeyPatch, caplog) -> None:
    """The log says so, once."""

    def full(self, path: Path):
        raise OSError(errno.ENOSPC, "No space left on device")

    async def echo(node: vsync.Node) -> object:
        async with node.join("g") as group:
            await group.abcast("on")
            return [await anext(group) for _ in range(2)][1].body

    monkeypatch.setattr(append_file.AppendFile, "_create", full)
    assert simulate(echo, nodes=1).results == {1: "on"}
    assert [r.fields["reason"] for r in caplog.records if r.levelno == logging.ERROR] == ["No space left on device"]
