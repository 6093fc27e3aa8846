"""What strangers and clients can use up at a node is limited, and the refusal says why. All of it stays on loopback."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import os
import stat

import pytest
from msgspec.msgpack import decode, encode

from support.node_clusters import Live, cluster_test, until
from vsync.errors import InputError
from vsync.node.client import attached
from vsync.node.host import log
from vsync.node.net import sockets, unix
from vsync.node.net.keys import write_key
from vsync.node.net.network import Network
from vsync.node.net.requests import status_of
from vsync.node.server import client_connection
from vsync.node.values import calls
from vsync.node.values.bodies import decoder_of
from vsync.node.values.frames import BYTES_MAX
from vsync.node.values.settings import split
from vsync.testing.local import free_addresses
from vsync.testing.virtual_loop import VirtualLoop

DAEMON = ("real daemons",)


class Client:
    """A process that speaks the daemon's protocol itself."""

    @classmethod
    async def open(cls, live: Live) -> Client:
        self = cls()
        self.reader, self.writer = await asyncio.open_unix_connection(f"{live.sockets}/1")
        self.call(type="open", version=1)
        return self

    def call(self, **fields) -> None:
        self.writer.write(len(data := encode(fields)).to_bytes(4) + data)

    async def wait(self, kind: str) -> dict:
        while True:
            notice = decode(await self.reader.readexactly(int.from_bytes(await self.reader.readexactly(4))))
            if notice["type"] == kind:
                return notice


@cluster_test(1, worlds=("real",))
async def test_silent_strangers_are_dropped_and_lock_nobody_out(live: Live) -> None:
    """The oldest handshakes go first, and the others after their timeout."""
    live.patch.setattr(sockets, "HANDSHAKES_MAX", 4)
    write_key(key := live.folder / "key")
    await live.start(keys=[key])
    strangers = [await asyncio.open_connection(*split(live.addresses[0])) for _ in range(6)]
    for reader, _ in strangers[:2]:
        assert await asyncio.wait_for(reader.read(), sockets.HANDSHAKE_SECONDS / 2) == b""
    assert not strangers[-1][0].at_eof()
    assert (await status_of(live.addresses[0], Network([str(key)])))["address"] == live.addresses[0]
    live.patch.setattr(sockets, "HANDSHAKE_SECONDS", 0.05)
    strangers.append(await asyncio.open_connection(*split(live.addresses[0])))
    assert await asyncio.wait_for(strangers[-1][0].read(), 20) == b""
    for _, writer in strangers:
        writer.close()


@pytest.mark.sockets
def test_connections_beyond_the_limit_are_closed_until_there_is_room(caplog) -> None:
    """The log says so."""
    (address,), transports = free_addresses(1), []

    class Greeter(asyncio.Protocol):
        def connection_made(self, transport) -> None:
            transports.append(transport)
            transport.write(b"!")

    async def is_served(opened: contextlib.ExitStack) -> bool:
        reader, writer = await asyncio.open_connection(*split(address))
        opened.callback(writer.close)
        return await reader.read(1) == b"!"

    async def run() -> None:
        with contextlib.ExitStack() as opened:
            opened.callback(await Network(connections_max=2).listen(address, Greeter))
            assert [await is_served(opened) for _ in range(3)] == [True, True, False]
            transports[0].abort()
            await asyncio.sleep(0)
            assert [await is_served(opened) for _ in range(2)] == [True, False]

    asyncio.run(run())
    assert {each.event for each in caplog.records} == {"too many connections"}


@cluster_test(1, worlds=DAEMON, processes_max=1)
async def test_a_full_daemon_names_the_setting(live: Live) -> None:
    """The process that it serves is not disturbed."""
    await live.start_daemon(1)
    first = await Client.open(live)
    await first.wait("ready")
    reader, writer = await asyncio.open_unix_connection(f"{live.sockets}/1")
    assert "raise its processes_max" in decode((await reader.read())[4:])["reason"]
    live.patch.setattr(attached, "OPEN_SECONDS", None)  # the refusal does not wait for that
    with pytest.raises(InputError, match=r"^cannot attach.*processes_max$"):
        await live.node(1).__aenter__()
    first.call(type="flush", id=1)
    await first.wait("done")
    writer.close()


@pytest.mark.parametrize(
    "call",
    [
        {"type": "configure", "group": "g", "key": "k", "value": "x" * 100_000},
        {"type": "configure", "group": "g", "key": "\N{GRINNING FACE}" * 25_000, "value": ""},
        {"type": "join", "group": "g", "credentials": "x" * 100_000},
        {"type": "kill", "group": "g", "credentials": "x" * 100_000},
        {"type": "lookup", "group": "x" * 100_000},
        {"type": "advance", "name": "x" * 100_000, "value": 1},
        {"type": "multicast", "to": ["1.1.1"], "kind": "cbcast", "bodies": bytes(100_000)},
        {"type": "multicast", "to": ["1.1.1"] * 17_000, "kind": "cbcast", "bodies": b""},
    ],
    ids=lambda call: call["type"],
)
def test_all_data_of_a_queued_call_counts_towards_the_limit(call: dict) -> None:
    """Otherwise the daemon would keep reading such calls while they wait."""
    assert client_connection._size_of(decoder_of(calls.Call)(encode(call))) >= 100_000


@cluster_test(1, worlds=DAEMON)
async def test_only_a_state_that_was_asked_for_may_be_a_long_frame(live: Live) -> None:
    """Another one is refused by its length, before the daemon has buffered it."""
    live.patch.setattr(unix, "BYTES_MAX", 1000)
    await live.start_daemon(1)
    donor, joiner = await Client.open(live), await Client.open(live)
    for client in (donor, joiner):
        await client.wait("ready")
    donor.call(type="join", id=1, group="g", state=True)
    await donor.wait("joined")
    joiner.call(type="join", id=1, group="g", state=True)
    donor.call(type="state", group="g", view=(await donor.wait("save"))["view"], data=bytes(BYTES_MAX + 1))
    assert len((await joiner.wait("joined"))["state"]) == BYTES_MAX + 1
    for client, length in ((donor, 1000), (joiner, BYTES_MAX)):
        client.writer.write(length.to_bytes(4))
        assert f"limit of {length} bytes: only a state" in (await client.wait("excluded"))["reason"]


@cluster_test(1, worlds=DAEMON)
async def test_nothing_follows_a_refused_call_without_an_id_while_a_join_awaits_its_state(live: Live) -> None:
    """The exclusion does not wait behind the answer to the join, as other notices do."""
    await live.start_daemon(1)
    donor, joiner = await Client.open(live), await Client.open(live)
    to = [(await donor.wait("ready"))["process"]]
    await joiner.wait("ready")
    donor.call(type="join", id=1, group="g", state=True)
    await donor.wait("joined")
    joiner.call(type="join", id=1, group="g", state=True)
    await donor.wait("save")
    proxies = live.daemons[1].site.supervisor.clients
    await until(lambda: any(proxy.notices._held for proxy in proxies()))
    joiner.call(type="configure", group="missing", key="k", value="v")
    joiner.call(type="multicast", to=to, kind="cbcast", bodies=encode(["past the gap"]))
    await until(lambda: len(proxies()) == 1)
    assert "missing" in (await joiner.wait("excluded"))["reason"]
    donor.call(type="multicast", to=to, kind="cbcast", bodies=encode(["own"]))
    assert (await donor.wait("messages"))["sender"] == to[0]


@cluster_test(1, worlds=DAEMON)
async def test_a_process_that_asks_for_the_status_without_reading_is_excluded(live: Live) -> None:
    """One that reads its answers may ask as often as it likes, and they are not built again each time."""
    live.patch.setattr(client_connection, "ABOUT_BYTES_MAX", 10_000)
    await live.start_daemon(1)
    site, built = live.daemons[1].site, []
    client = await Client.open(live)
    await client.wait("ready")
    live.patch.setattr(site, "status", lambda status=site.status: built.append(1) or status())
    for _ in range(100):
        client.call(type="status")
        await client.wait("about")
    assert len(built) < 50
    client.call(type="join", id=1, group="new")
    await client.wait("joined")
    client.call(type="status")
    assert "new" in (await client.wait("about"))["status"]["groups"]
    client.writer.write(100 * (len(data := encode({"type": "status"})).to_bytes(4) + data))
    await until(lambda: not site.supervisor.clients())


def test_a_frequent_event_is_logged_at_a_limited_rate(caplog) -> None:
    """Other events and other nodes are not affected, and the next line says how many are missing."""

    async def run() -> None:
        for _ in range(log.LINES_MAX + 7):
            log.Log("a").warning("frequent")
        log.Log("a").warning("rare")
        log.Log("b").warning("frequent")
        await asyncio.sleep(log.PERIOD_SECONDS)
        log.Log("a").warning("frequent")

    with asyncio.Runner(loop_factory=VirtualLoop) as runner, caplog.at_level(logging.WARNING):
        runner.run(run())
    assert caplog.messages[log.LINES_MAX :] == ['rare node="a"', 'frequent node="b"', 'frequent node="a" suppressed=7']


@cluster_test(1, worlds=("virtual",), remember=True)
async def test_files_with_state_are_private_to_their_owner(live: Live) -> None:
    """Whatever the umask allows, and also if an older release has made them."""
    before = os.umask(0)
    try:
        await (await live.start())[0].ready()
    finally:
        os.umask(before)
    modes = {file.name: stat.S_IMODE(file.stat().st_mode) for file in (live.folder / "1").iterdir()}
    assert modes == {f"memory.sqlite{suffix}": 0o600 for suffix in ("", "-wal", "-lock", "-progress")}
    live.crash(1)
    (file := live.folder / "1" / "memory.sqlite").chmod(0o644)
    await live.start()
    assert stat.S_IMODE(file.stat().st_mode) == 0o600
