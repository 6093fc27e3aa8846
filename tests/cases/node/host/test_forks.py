"""A forked child keeps nothing of its parent's node. Each test is a program of its own, since pytest has threads."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from vsync.testing.local import free_addresses

pytestmark = pytest.mark.sockets


def output_of(program: str, folder: Path) -> str:
    head = f"import asyncio, multiprocessing, os, sys, time, vsync\nA = {free_addresses(1)[0]!r}\n"
    command = [sys.executable, "-c", head + program]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_an_idle_child_keeps_neither_the_port_nor_the_connection_to_a_daemon(tmp_path: Path) -> None:
    """So the daemon sees the end of the parent's process, and the node can start again."""
    program = """
from vsync.node.daemon import Daemon
async def main():
    settings = vsync.Settings(address=A, cluster=(A,), socket="s")
    async with Daemon(settings) as daemon, vsync.Node(socket="s") as node:
        await node.ready()
        child = multiprocessing.get_context("fork").Process(target=time.sleep, args=(60,), daemon=True)
        child.start()
        node.abort()
        async with asyncio.timeout(20):
            while daemon.site.status()["processes"]:
                await asyncio.sleep(0.01)
    async with Daemon(settings):
        print("restarted beside the child:", child.is_alive())
asyncio.run(main())
"""
    assert output_of(program, tmp_path) == "restarted beside the child: True\n"


def test_terminating_a_child_ends_the_child_and_not_the_node(tmp_path: Path) -> None:
    """The node's own SIGTERM still cancels the application."""
    program = """
async def main(node):
    context = multiprocessing.get_context("fork")
    started = context.Event()
    child = context.Process(target=lambda: (started.set(), time.sleep(20)), daemon=True)
    child.start()
    await asyncio.to_thread(started.wait)
    child.terminate()
    await asyncio.to_thread(child.join)
    print(child.exitcode)
    os.kill(os.getpid(), 15)
    await asyncio.sleep(20)
    return "not cancelled"
print(vsync.run(main, address=A, cluster=[A]))
"""
    assert output_of(program, tmp_path) == "-15\nNone\n"


def test_a_child_that_exits_normally_leaves_the_data_directory_alone(tmp_path: Path) -> None:
    """Closing its copy of the file would delete the write-ahead log, and the parent's next commits with it."""
    program = """
from pathlib import Path
from vsync.node.storage.database import Database, StorageError
database = Database(Path("file"), "test", 1, "CREATE TABLE t (x)")
if not os.fork():
    try:
        database.transaction().__enter__()
    except StorageError as error:
        print(error)
    database.close()
    sys.exit()
os.wait()
with database.transaction() as sql:
    sql.execute("INSERT INTO t VALUES (1)")
os._exit(0)
"""
    assert "belongs to the parent process" in output_of(program, tmp_path)
    reading = "import sqlite3; print(sqlite3.connect('file').execute('SELECT * FROM t').fetchall())"
    assert output_of(reading, tmp_path) == "[(1,)]\n"
