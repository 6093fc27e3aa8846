"""A program that is told to stop ends without an error, and leaves no ephemeral keys in its log."""

import asyncio
import subprocess
import sys

import pytest

import vsync
from vsync.testing.local import free_addresses

pytestmark = pytest.mark.sockets

PROGRAM = """import asyncio, signal, sys, vsync
from vsync import tools

async def main(node):
    service = tools.Service(node, "s")
    hosts = tools.Map(service, "hosts")
    tools.Recovery(service)
    async with service:
        print(await hosts.compare_and_set("me", None, 1, ephemeral=True))
        if ends:
            ends.pop()()
            await asyncio.Event().wait()

signal.signal(signal.SIGINT, signal.default_int_handler)
ends = [sys.exit, lambda: signal.raise_signal(signal.SIGINT)]
for _ in range(3):
    try:
        vsync.run(main, address=sys.argv[1], cluster=sys.argv[1:], directory="data", new=True, failure_seconds=30)
    except SystemExit:
        pass
    assert signal.getsignal(signal.SIGINT) is signal.default_int_handler
"""


def test_the_next_run_can_claim_a_key_after_ctrl_c_and_after_sys_exit(tmp_path):
    command = [sys.executable, "-c", PROGRAM, *free_addresses(1)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False, cwd=tmp_path)
    assert (done.stdout.split(), done.returncode) == (["True"] * 3, 0), done.stderr


def run_cancelling(victim):
    async def main(node):
        helper = asyncio.create_task(asyncio.Event().wait())
        (asyncio.current_task() if victim == "main" else helper).cancel()
        await helper

    (address,) = free_addresses(1)
    return vsync.run(main, address=address, cluster=[address], failure_seconds=30)


@pytest.mark.parametrize("victim", ["main", "helper"])
def test_a_cancellation_without_a_signal_is_a_failure(victim):
    """The rest of ``main`` has not run, so a supervisor must not take its end for a success."""
    with pytest.raises(asyncio.CancelledError):
        run_cancelling(victim)
