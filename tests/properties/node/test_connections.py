"""Connections between nodes: ports, keys, wire versions and duplicate addresses. All of it stays on loopback."""

from __future__ import annotations

import asyncio
import socket
import struct
from pathlib import Path

import msgspec
import pytest

import vsync
from support.node_clusters import EMBEDDED, VIRTUAL, Live, Member, cluster_test, until
from vsync.cli import main
from vsync.errors import InputError
from vsync.node import frames, peers
from vsync.node.keys import write_key
from vsync.node.local import free_addresses
from vsync.node.network import Connection, Network
from vsync.node.status import status_of

REAL = ("real",)


def error_at(node: vsync.Node, other: vsync.Node) -> str:
    return node.status()["unconnected"].get(other.address, "")


@cluster_test(worlds=REAL)
async def test_what_keeps_a_node_from_starting_is_message(live: Live) -> None:
    """The node that has the port is not disturbed."""
    (node,) = await live.start(1)
    (live.folder / "text").write_text("no key")
    for number, own, message in [
        (1, {}, "address already in use"),
        (2, {"keys": [live.folder / "text"]}, "not a key file"),
        (2, {"keys": [live.folder / "missing"]}, "No such file"),
        (2, {"trace": live.folder / "nowhere" / "2.jsonl"}, "create it first"),
    ]:
        with pytest.raises(InputError, match=message):
            await live.start(number, **own)
    await live.start(2, 3)
    await node.ready()


@cluster_test(worlds=REAL)
async def test_a_node_without_the_key_learns_nothing_and_keys_rotate_node_by_node(live: Live) -> None:
    """The group keeps its state through three rounds of restarts."""
    live.patch.setattr(peers, "REJECTED_SECONDS", 0.1)
    old, new = live.folder / "old.key", live.folder / "new.key"
    for key in (old, new):
        write_key(key)
    members = {node.number: Member(node) for node in await live.start(1, 2, keys=[old], new=True)}
    await until(lambda: members[1].size == 2)
    await members[1].group.abcast("secret")
    for keys in ([new], [new, old], []):
        (stranger,) = await live.start(3, keys=keys)
        await until(lambda stranger=stranger: "key" in error_at(stranger, live.nodes[1]))
        with pytest.raises(InputError, match="key"):
            await status_of(live.addresses[0], Network([*map(str, keys)]))
        assert not stranger._access.supervisor.peers.heard
        assert live.nodes[1].status()["view"] == 2
        live.crash(3)
    for keys in ([old, new], [new, old], [new]):
        for number in (3, 2, 1):
            live.crash(*{number} & live.nodes.keys())
            members[number] = Member(*await live.start(number, keys=keys))
            await until(lambda: all(each.size == 3 for each in members.values()))
    assert all(each.log == ["secret"] for each in members.values())


@cluster_test(worlds=EMBEDDED)
async def test_a_newer_release_joins_and_one_that_is_too_new_is_refused_by_name(live: Live) -> None:
    """So is a node with another list."""
    one, _ = await live.start(1, 2, new=True)
    (other,) = await live.start(3, cluster=live.addresses[::2])
    await until(lambda: "another list of nodes" in error_at(other, one))
    oldest, newest = frames.VERSIONS
    too_new, overlapping = (newest + 1, newest + 2), (newest, newest + 1)
    rejection = f"{oldest} to {newest}, and this node {newest + 1} to {newest + 2}: upgrade it"
    for versions in (too_new, overlapping):
        live.crash(3)
        (newer,) = await live.start(3)
        discovery = newer._access.supervisor.discovery
        discovery.hello = lambda hello=discovery.hello, own=versions: msgspec.structs.replace(hello(), versions=own)
        newer._access.supervisor.reconsider()
        if versions == too_new:
            await until(lambda node=newer: error_at(node, one).endswith(rejection))
            await until(lambda node=newer: error_at(one, node).endswith("upgrade this node"))
    await newer.ready()


@cluster_test(worlds=REAL)
async def test_a_second_node_with_one_address_disturbs_nobody(live: Live) -> None:
    """It listens elsewhere, as on another host."""
    await live.members()
    live.patch.setattr(peers, "REJECTED_SECONDS", 0.1)
    async with vsync.Node(address=live.addresses[2], cluster=live.addresses, listen=free_addresses(1)[0]) as twin:
        await until(lambda: "another node with this address" in error_at(twin, live.nodes[1]))
        assert not twin.status()["ready"]
    assert {node.status()["view"] for node in live.nodes.values()} == {1}


def test_a_key_is_private_and_never_replaced(tmp_path: Path) -> None:
    """A second call is an error."""
    path = tmp_path / "cluster.key"
    assert main(["key", str(path)]) == 0
    before = path.read_bytes()
    assert main(["key", str(path)]) == 2
    assert path.read_bytes() == before
    assert not path.stat().st_mode & 0o077


@pytest.mark.sockets
def test_writes_to_a_dead_tls_peer_log_nothing(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    """asyncio warns of each write to a socket that has failed, so a connection has to notice that below TLS."""
    write_key(key := tmp_path / "cluster.key")
    (address,) = free_addresses(1)

    async def run() -> None:
        network, pings = Network([str(key)]), []
        there, here = Connection(lambda _, frame: pings.append(frame)), Connection(print)
        stop = await network.listen(address, lambda: there)
        await network.dial(address, here)
        here.send(frames.Ping())
        await until(lambda: pings)
        end = there._transport.get_extra_info("socket")
        end.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        socket.socket.shutdown(end._sock, socket.SHUT_RDWR)  # the event loop has not seen this when the writes begin
        for _ in range(100):
            here.send(frames.Ping())
        await here.ended()
        there.close()
        stop()

    asyncio.run(run())
    assert caplog.messages == []


@cluster_test(worlds=VIRTUAL)
async def test_a_restart_after_a_power_loss_is_not_reported_as_a_wrong_key(live: Live) -> None:
    """The others reject the new connection until the old one has timed out."""
    one, *_ = await live.start()
    await one.ready()
    await asyncio.sleep(0.5)
    live.wires.plugs[live.addresses[2]].pull(power=False)
    live.crash(3)
    (again,) = await live.start(3)
    errors = set()
    while not again.status()["ready"]:
        errors.add(error_at(again, one))
        await asyncio.sleep(0.01)
    assert errors == {"", "it closed the connection"}
