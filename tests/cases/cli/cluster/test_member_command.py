"""What ``vsync member`` tells an operator, with nodes on real sockets."""

import asyncio
import contextlib
import json

import pytest
from msgspec.structs import replace

import vsync
from support.command_line import unwrapped
from support.node_clusters import until
from vsync import tools
from vsync.cli import main
from vsync.node.supervision.supervisor import SiteSupervisor
from vsync.testing.local import free_addresses

pytestmark = pytest.mark.sockets


async def member(capsys, *words: str) -> tuple[dict, str]:
    capsys.readouterr()
    assert await asyncio.to_thread(main, ["member", *words, "--json"]) == 0
    output, messages = capsys.readouterr()
    return json.loads(output), unwrapped(messages)


async def status(capsys, *words: str) -> str:
    capsys.readouterr()
    assert await asyncio.to_thread(main, ["status", *words]) == 0
    return unwrapped(capsys.readouterr().out)


@contextlib.asynccontextmanager
async def nodes_in(*directories):
    addresses = free_addresses(len(directories))
    async with asyncio.timeout(120), contextlib.AsyncExitStack() as stack:
        yield [
            await stack.enter_async_context(
                vsync.Node(address=address, join=addresses, directory=str(directory), failure_seconds=10)
            )
            for address, directory in zip(addresses, directories, strict=True)
        ]


async def start_member(node: vsync.Node) -> asyncio.Task:
    """Return once an update of the new member is acknowledged."""
    totals = []

    async def serve() -> None:
        service = tools.Service(node, "till")
        counter = tools.Counter(service, "total")
        tools.Recovery(service)
        async with service:
            totals.append(await counter.add(1))
            await service.serve()

    task = asyncio.create_task(serve())
    await until(lambda: totals, 60)
    return task


async def stop(*tasks: asyncio.Task) -> None:
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)


def test_init_says_so_if_it_has_found_no_restored_data(tmp_path, capsys):
    async def messages_of_init(directory) -> str:
        async with nodes_in(directory) as (node,):
            _, messages = await member(capsys, "init", node.settings.address)
            await stop(await start_member(node))
        return messages

    assert "a new, empty cluster" in asyncio.run(messages_of_init(tmp_path / "old"))
    assert main(["restore", str(tmp_path / "old"), str(tmp_path / "new")]) == 0
    assert "empty" not in asyncio.run(messages_of_init(tmp_path / "new"))


def test_status_shows_the_release_that_each_node_announces(tmp_path, capsys, monkeypatch):
    hello, releases = SiteSupervisor._hello, {"a": "1.2.3", "b": "1.3.0"}
    monkeypatch.setattr(
        SiteSupervisor, "_hello", lambda self: replace(hello(self), release=releases[self.settings.directory[-1]])
    )

    async def scenario() -> None:
        async with nodes_in(tmp_path / "a", tmp_path / "b") as nodes:
            a, b = (node.settings.address for node in nodes)
            await member(capsys, "init", a)
            assert nodes[1].status()["releases"] == {a: "1.2.3", b: "1.3.0"}
            shown = await status(capsys, a)
            assert f"{a}, vsync 1.2.3" in shown
            assert f"{b}, vsync 1.3.0" in shown

    asyncio.run(scenario())


def test_list_warns_of_a_retired_service_only_after_a_change_of_the_list(tmp_path, capsys):
    """That warning never ends, so it has to say when it may be ignored."""

    async def scenario() -> None:
        async with nodes_in(tmp_path / "a", tmp_path / "b") as nodes:
            a, b = (node.settings.address for node in nodes)
            await member(capsys, "init", a)
            first, second = await asyncio.gather(*map(start_member, nodes))
            await stop(second)
            fields, messages = await member(capsys, "list", a)
            assert not fields["keep_directory"]
            assert "Keep" not in messages
            await member(capsys, "remove", a, b)
            await stop(first)
            fields, messages = await member(capsys, "list", a)
            assert fields["keep_directory"]
            assert "names only services that you have retired" in messages

    asyncio.run(scenario())


def test_remove_and_list_say_to_keep_the_directory_until_a_majority_has_the_log(tmp_path, capsys):
    async def scenario() -> None:
        async with nodes_in(*(tmp_path / name for name in "abc")) as nodes:
            a, b, c = (node.settings.address for node in nodes)
            await member(capsys, "init", a)
            tasks = await asyncio.gather(*map(start_member, nodes))
            await stop(tasks[2])
            for words in (("remove", a, b), ("list", c)):
                fields, messages = await member(capsys, *words)
                assert fields["keep_directory"]
                assert messages.lower().count("keep the data directory") == 1
                assert "latest log of 'till'" in messages
                assert "may go once `vsync member list 127.0.0.1:" in messages
            assert "too few copies: no majority" in await status(capsys, a)
            assert "'till'" in json.loads(await status(capsys, c, "--json"))["too_few_copies"]
            tasks.append(await start_member(nodes[2]))
            assert "warning" not in await status(capsys, a)
            fields, messages = await member(capsys, "list", c)
            assert not fields["keep_directory"]
            assert "Keep" not in messages
            await stop(*tasks)

    asyncio.run(scenario())
