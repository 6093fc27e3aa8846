"""Daemons: several processes at one site, clients that speak the raw protocol, and real processes that die."""

from __future__ import annotations

import asyncio
import contextlib
import json
import re
import socket
from pathlib import Path

import pytest
from msgspec.msgpack import decode, encode

import vsync
from support.node_clusters import Live, Member, cluster_test, until
from vsync.errors import InputError
from vsync.files.locate import examples_directory
from vsync.node.client.attached import SocketLine
from vsync.node.values.frames import framed
from vsync.testing.local import PYTHON, LocalCluster

REAL = ("real daemons",)
BOTH = ("virtual daemons", *REAL)


class RawClient:
    """A client that is in the group g."""

    @classmethod
    @contextlib.asynccontextmanager
    async def at(cls, live: Live, **joining):
        self = cls()
        self.reader, self.writer = await asyncio.open_unix_connection(f"{live.sockets}/1")
        try:
            self.call(type="open", version=1)
            await self.next("ready")
            self.call(type="join", group="g", **joining)
            self.joined = await self.next("joined")
            self.to = [self.joined["address"]]
            yield self
        finally:
            self.writer.transport.abort()

    def call(self, **fields) -> None:
        self.writer.write(framed(fields))

    async def next(self, type: str) -> dict:
        while True:
            notice = decode(await self.reader.readexactly(int.from_bytes(await self.reader.readexactly(4))))
            if notice["type"] == type:
                return notice


@cluster_test(worlds=BOTH)
async def test_a_process_fails_alone_and_all_fail_with_their_daemon(live: Live) -> None:
    """They find the next daemon by themselves, and get a state of 40 MB."""
    a, b = await live.members(2)
    async with live.node(1) as neighbour:
        Member(neighbour)
        await until(lambda: b.size == 3)
        neighbour.abort()
        await until(lambda: a.size == b.size == 2)
    assert live.supervisor(1).status()["view"] == 1
    live.daemons.pop(1).abort()
    with pytest.raises(vsync.Excluded):
        await a.task
    assert "daemon" in live.nodes[1].status()["waits_for"]
    b.log.append("x" * (40_000_000 if live.wires else 2_000_000))
    again = Member(live.nodes[1])
    await live.start_daemon(1)
    await until(lambda: again.size == 2)
    assert again.log == b.log


@cluster_test(worlds=REAL)
async def test_a_protocol_error_ends_only_that_client(live: Live) -> None:
    """Each is told why. A call with an id is only refused, and an undecodable body arrives as ``Unreadable``."""
    (a,) = await live.members(1)
    for call, message in [
        ({"type": "jion"}, "jion"),
        ({"type": "join", "grop": "h"}, "unknown field"),
        ({"type": "join", "group": "g"}, "member already"),
        ({"type": "open", "version": 1}, "open once"),
        ({"type": "multicast", "to": ["g"], "kind": "abcast", "bodies": b""}, "an address looks like"),
        ({"type": "multicast", "to": ["1.1.1"], "kind": "abcast", "bodies": encode(5)}, "array"),
        ({"type": "add", "group": "g", "process": "1.1"}, "process"),
    ]:
        async with RawClient.at(live) as client, asyncio.timeout(10):
            client.call(**call)
            assert message in (await client.next("excluded"))["reason"]
    async with RawClient.at(live) as client:
        for name, value, message in (("y" * 2000, 1, "512 bytes"), ("tokens", 2**64 - 1, "must be from 0")):
            client.call(type="advance", id=4, name=name, value=value)
            assert message in (await client.next("refusal"))["reason"]
        client.call(type="multicast", id=5, to=client.to, kind="abcast", bodies=encode([bytes(2 << 20)]))
        assert (await client.next("refusal"))["id"] == 5
        client.call(type="multicast", to=client.to, kind="abcast", bodies=b"\x92\xc1\xc1")
        await until(lambda: type(a.events[-1]) is vsync.Unreadable)
        client.writer.write(b"".join(framed({"type": each, "id": 6, "group": "g"}) for each in ("join", "leave")))
        assert "member already" in (await client.next("refusal"))["reason"]
    await until(lambda: a.size == 1)


@cluster_test(worlds=REAL, trace="", unread_seconds_max=1)
async def test_a_client_that_floods_and_never_reads_is_slowed_and_excluded(live: Live) -> None:
    """So is one that gives no state, if another member has it."""
    _, two, three = await live.start()
    async with RawClient.at(live, state=True) as client:
        a = Member(two)
        client.call(type="state", group="g", view=(await client.next("save"))["view"], data=b"[7]")
        await until(lambda: a.size == 2)
        b = Member(three)
        await until(lambda: b.size == 2)
        assert b.log == [7]
        b.task.cancel()
    async with RawClient.at(live) as client:
        sent = 0
        with contextlib.suppress(ConnectionError):
            while sent < 1000:
                client.call(type="multicast", to=client.to, kind="cbcast", bodies=encode(["x" * 100_000]))
                await client.writer.drain()
                sent += 1
        assert sent < 200
        await until(lambda: a.size == 1)


@cluster_test(worlds=REAL)
async def test_a_daemon_replaces_only_a_stale_socket(live: Live) -> None:
    """A process that finds none says so."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("vsync.node.client.attached.OPEN_SECONDS", 0.1)
        with pytest.raises(InputError, match="vsync node"):
            await live.node(1).__aenter__()
    with socket.socket(socket.AF_UNIX) as left:
        left.bind(f"{live.sockets}/1")
    await live.start(1)
    Path(live.sockets, "file").write_text("mine")
    for name in ("1", "file", "no/folder", "x" * 200):
        with pytest.raises(InputError, match="cannot listen"):
            await live.start_daemon(2, socket=f"{live.sockets}/{name}")
    assert Path(live.sockets, "file").read_text() == "mine"
    assert not Path(live.sockets, "1").stat().st_mode & 0o007


@cluster_test(worlds=REAL)
async def test_the_application_of_the_readme_at_real_daemons(live: Live) -> None:
    """A process is killed. Then two daemons are killed, and an operator forces quorum."""
    sockets = live.sockets + "/{number}"
    daemons = LocalCluster(["-m", "vsync", "node", "--log", "json"], socket=sockets)
    cars = LocalCluster([str(examples_directory() / "cars.py")], socket=sockets)

    async def prints(number: int, pattern: str) -> None:
        while not re.fullmatch(f"{number} {pattern}", "{} {}".format(*await cars.line())):
            pass

    async def force_quorum(typed: bytes) -> int:
        pipe, words = asyncio.subprocess.PIPE, ("-m", "vsync", "force-quorum", daemons.addresses[3])
        command = await asyncio.create_subprocess_exec(*PYTHON, *words, stdin=pipe, stdout=pipe, stderr=pipe)
        assert b"two clusters" in (await command.communicate(typed))[1]
        return command.returncode

    async with daemons, cars:
        await daemons.start()
        await until(lambda: len(list(Path(live.sockets).iterdir())) == 3)
        await cars.start()
        await prints(3, r"sold: \[., ., .\]")
        await cars.kill(1)
        await prints(3, "members: 2.*")
        await daemons.kill(1, 2)
        assert [await force_quorum(b""), await force_quorum(b"yes\n")] == [2, 0]
        await prints(3, "members: 1.*")
        await daemons.start(2)
        await prints(2, r"sold: \[., ., .\]")
        daemons.processes[3].terminate()
        assert await daemons.processes[3].wait() == 0
    assert "forcing quorum" in [json.loads(line)["event"] for line in daemons.errors[3].splitlines()]
    assert not Path(live.sockets, "3").exists()


@cluster_test(1, worlds=REAL)
async def test_a_joiner_whose_transfer_fails_is_told_which_state_it_has_missed(live: Live) -> None:
    """So that it can tell at its next attempt whether that state was lost."""
    await live.start()
    async with RawClient.at(live, state=True) as donor, RawClient.at(live) as joiner:
        joiner.call(type="leave", id=1, group="g")
        joiner.call(type="join", id=2, group="g", state=True)
        await donor.next("save")
        donor.writer.transport.abort()
        refusal = await joiner.next("refusal")
        assert (refusal["cause"], refusal["lineage"]) == ("again", donor.joined["lineage"])


@cluster_test(1, worlds=("virtual daemons",), trace="")
async def test_an_error_leaves_the_block_of_a_node_whose_daemon_is_frozen(live: Live) -> None:
    """The last multicast is never confirmed, and the daemon does not say that its lease is over."""
    await live.start()

    async def program() -> None:
        async with live.node(1) as node:
            me = await node.ready()
            live.patch.setattr(SocketLine, "submit", lambda *_, **__: None)
            await node.cbcast(me, 1)
            raise KeyError

    with pytest.raises(KeyError):
        await asyncio.wait_for(program(), 10)
