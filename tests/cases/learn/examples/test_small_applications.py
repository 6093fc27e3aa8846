"""The small examples run unchanged on real nodes, and the search finds each planted mistake for its own reason."""

import asyncio
import contextlib
import socket

import pytest

import vsync
from support.effort import one_in
from vsync.learn.examples import bank, chat, locks, seats
from vsync.testing import ReplicasDiffer, search, simulate


@pytest.mark.parametrize(
    ("mistake", "error", "message", "faults"),
    one_in(
        3,
        [
            (chat.hasty, ReplicasDiffer, "hi from", 0),
            (locks.forgetful, AssertionError, "holds the printer forever", 1),
            (bank.leaky, ReplicasDiffer, r'delivers \{"order": 1, "source"', 0),
        ],
    ),
)
def test_each_mistake_is_found(mistake, error, message, faults, tmp_path, monkeypatch) -> None:
    """The reduced run has no more faults than the mistake needs."""
    monkeypatch.chdir(tmp_path)
    with pytest.raises(error, match=message) as caught:
        search(mistake, runs=50, faults=faults)
    (steps,) = [note.splitlines()[2:] for note in caught.value.__notes__ if note.startswith("The run:")]
    assert len(steps) == faults


def test_the_lock_table_ignores_a_request_of_an_outsider() -> None:
    """No later view would free that lock."""
    table = locks.Locks()

    async def main(node: vsync.Node) -> None:
        if node.number == 1:
            await locks.serve(node, table)
        await asyncio.sleep(1)
        await node.abcast("locks", locks.Request("scanner", wants=True))
        await node.flush()

    assert len(simulate(main, seconds=3).results) == 2
    assert table.holder("scanner") is None
    assert "printer" in table.queues


def free_addresses(count: int) -> list[str]:
    with contextlib.ExitStack() as stack:
        listeners = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)]
        return [f"127.0.0.1:{each.getsockname()[1]}" for each in listeners]


@pytest.mark.sockets
@pytest.mark.parametrize(
    ("example", "line", "times"),
    [
        (seats, "A1: guest", 9),
        (chat, "hi from 3", 3),
        (locks, "prints a page", 2),
        (bank, "{'a': 8, 'b': 12}", 3),
    ],
)
def test_an_example_runs_on_real_nodes(example, line, times, capsys) -> None:
    """Three nodes on loopback print what the example promises."""
    cluster = free_addresses(3)

    async def serve(address: str) -> None:
        async with vsync.Node(address=address, cluster=cluster) as node:
            await example.main(node)

    async def run() -> None:
        printed = ""
        async with asyncio.timeout(60), asyncio.TaskGroup() as tasks:
            nodes = [tasks.create_task(serve(address)) for address in cluster]
            while printed.count(line) < times:
                await asyncio.sleep(0.02)
                printed += capsys.readouterr().out
            for node in nodes:
                node.cancel()

    asyncio.run(run())
