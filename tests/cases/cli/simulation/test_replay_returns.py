"""`vsync replay` shows when each call of a journal returns, and its debugger follows a return to the caller."""

import asyncio
import os
import re
import runpy
import subprocess
from pathlib import Path

import pytest

from support.command_line import as_process, unwrapped
from support.effort import one_in
from vsync.testing import simulate

WAITS_FOR_ALL = """\
import asyncio
from vsync import tools

returned = []


async def main(node):
    service = tools.Service(node, "depot")
    stock = tools.Map(service, "stock", int)

    @service.entry
    async def count(request):
        await asyncio.sleep(node.number)
        return node.number

    async with service:
        await service.until(lambda: len(service.members) == 3)
        clock = asyncio.get_running_loop().time
        if node.number == 1:
            await tools.Client(node, "depot").ask("count", None, wants=2)
            returned.append(clock())
            await asyncio.sleep(5 - clock())
            await stock.put("bin", 1)
            returned.append(clock())
        await service.serve()
"""
GETS_NO_RESULTS = """\
import asyncio
import contextlib
from vsync import tools


async def main(node):
    service = tools.Service(node, "depot")
    locks = tools.Semaphores(service)
    stock = tools.Map(service, "stock", int)

    @service.entry
    async def count(request):
        raise ValueError(request)

    async with service:
        await service.until(lambda: len(service.members) == 2)
        if node.number == 1:
            await locks.acquire("door")
            await service.serve()
        await asyncio.sleep(1)
        with contextlib.suppress(tools.EntryFailed):
            await tools.Client(node, "depot").ask("count", None, wants=2)
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(1):
                await locks.acquire("door")
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(0):
                await stock.put("bin", 1)
        await locks.acquire("door")
"""
AWAITS_A_HELPER = """\
import asyncio
from vsync import tools

async def price():
    await asyncio.sleep(1)
    return 7


async def main(node):
    async with tools.Service(node, "shop"):
        cents = await price()
        print(cents)
"""


@pytest.fixture(autouse=True)
def _in_a_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize("options", [(), ("--main", "app.py")])
def test_a_call_returns_in_the_listing_when_it_has_returned_in_the_run(vsync, options):
    """The first call wants two replies, which come a second apart. The second waits for a member that has crashed."""

    async def faults(cluster):
        await asyncio.sleep(4.99 - asyncio.get_running_loop().time())
        cluster.crash(3)

    Path("app.py").write_text(WAITS_FOR_ALL)
    program = runpy.run_path("app.py")
    simulate(program["main"], nodes=3, faults=faults, seconds=8, journal="a.journal")
    vsync("replay", "a.journal", "--step", "--bodies", *options)
    times = re.findall(r"([\d.]+) s  n1 returns from ", vsync.out)
    assert len(times) == 2
    assert [*map(float, times)] == pytest.approx(program["returned"], abs=0.001)
    assert re.search(r'n1 gets the reply .* to stock.put\("bin", 1\) from n2', unwrapped(vsync.out))
    if options:
        assert vsync("replay", "a.journal", *options, "--until", "returns from stock.put") == 0
        assert 'await stock.put("bin", 1)' in vsync.out


@pytest.mark.parametrize("options", [(), ("--main", "app.py")])
def test_the_listing_shows_when_an_exception_ends_the_wait_of_a_call(vsync, options):
    """One call fails, and two time out. The last call still waits when its node crashes, so it has no such line."""

    async def faults(cluster):
        await asyncio.sleep(4)
        cluster.crash(2)

    Path("app.py").write_text(GETS_NO_RESULTS)
    simulate(runpy.run_path("app.py")["main"], nodes=2, faults=faults, seconds=5, journal="a.journal")
    vsync("replay", ".", "--step", *options)
    ends = re.findall(r"n2 stops waiting for ([\w.]+).*? because of (\w+)", unwrapped(vsync.out))
    assert ends == [("count", "EntryFailed"), ("acquire", "CancelledError"), ("stock.put", "CancelledError")]


@pytest.mark.skipif(not hasattr(os, "openpty"), reason="this system has no pseudo-terminals")
@pytest.mark.parametrize(
    ("until", "keys"), one_in(3, [("app.py:5", "nn"), ("app.py:5", "r"), ("installs view 2", "r")])
)
def test_the_debugger_stops_in_the_caller_after_the_end_of_an_async_function(until, keys):
    """At a view, it opens in a task that waits."""
    Path("app.py").write_text(AWAITS_A_HELPER)
    simulate(runpy.run_path("app.py")["main"], nodes=2, journal="a.journal")
    keyboard, terminal = os.openpty()
    with open(keyboard, "wb", buffering=0) as typed, open(terminal, "rb") as stdin:
        typed.write("\n".join([*keys, "p cents + 40", "q", ""]).encode())
        words = as_process("replay", "a.journal", "--main", "app.py", "--until", until)
        done = subprocess.run(words, stdin=stdin, capture_output=True, text=True, timeout=120, check=True)
    assert "(12)main()" in done.stdout
    assert "(Pdb) 47" in done.stdout
