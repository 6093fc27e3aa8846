"""Nodes as operators meet them: settings, keys, versions, status, and real processes. All of it stays on loopback."""

from __future__ import annotations

import asyncio
import contextlib
import errno
import itertools
import json
import logging
import re
from pathlib import Path

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

import vsync
from properties.docs.test_pages import blocks, text_of
from support.node_clusters import EMBEDDED, Live, Member, story, until
from vsync.cli import main
from vsync.dev.live import peers, speed
from vsync.dev.live.hosts import Hosts
from vsync.errors import EngineError, InputError, RemoteProtocolError
from vsync.locate import examples_directory
from vsync.node import frames, tape
from vsync.node.keys import write_key
from vsync.node.local import free_addresses
from vsync.node.network import Connection, Network
from vsync.node.settings import Settings, settings_of, split
from vsync.node.status import status_of
from vsync.testing import crashes, simulate

REAL = ("real",)
A, B = "127.0.0.1:7001", "127.0.0.1:7002"
MANUAL = "src/vsync/node/README.md"


@pytest.mark.parametrize(("given", "said"), [
    ({"cluster": [A]}, "set VSYNC_ADDRESS"),
    ({"address": A, "cluster": [B]}, "among those of the cluster"),
    ({"address": A, "cluster": [A, A]}, "each node once"),
    ({"address": "127.0.0.1", "cluster": [A]}, "an address like"),
    ({"address": A, "cluster": [A, "node.invalid:7001"]}, "expected a key"),
    ({"address": A, "cluster": [A], "listen": "0.0.0.0:7001"}, "expected a key"),
    ({"address": A, "cluster": [A], "seeds": [B]}, "unknown field `seeds`"),
    ({"address": A, "cluster": [A], "new": "perhaps"}, "Expected `bool`"),
    ({"config": "missing.toml"}, "expected a TOML file"),
])  # fmt: skip
def test_wrong_settings_are_refused(given: dict, said: str) -> None:
    """Nothing has started by then."""
    with pytest.raises(InputError, match=said):
        settings_of(given, {})


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_arguments_go_before_the_environment_and_that_before_the_file(encoding: str, tmp_path: Path) -> None:
    """The order of the cluster's list does not matter."""
    path = tmp_path / "node.toml"
    path.write_bytes(f'address = "{A}"\r\ncluster = ["{B}", "{A}"]\r\ntrace = "file"\r\n'.encode(encoding))
    environment = {"VSYNC_CONFIG": str(path), "VSYNC_ADDRESS": B, "VSYNC_TRACE": "environment", "VSYNC_NEW": "true"}
    settings = settings_of({"trace": Path("argument")}, environment)
    assert (settings.address, settings.number, settings.trace, settings.new) == (B, 2, "argument", True)
    assert settings.digest == settings_of({"address": A, "cluster": f"{A}, {B}"}, {}).digest


@given(st.binary(max_size=40), st.integers(0, 60))
def test_any_bytes_are_a_frame_or_are_refused(noise: bytes, place: int) -> None:
    """Reading goes on behind a frame, and stays before an incomplete one."""
    whole = frames.framed(frames.Bulk("system", "1.1.1", "g1.1.1", 3))
    buffer = bytearray(whole[:place] + noise + whole[place + len(noise) :])
    with contextlib.suppress(RemoteProtocolError):
        frame, end = frames.frame_at(buffer, 0, frames.decoded, frames.BYTES_MAX)
        assert (frame is None) == (end == 0)


@given(st.lists(st.lists(st.binary(max_size=9) | st.just(bytes(5000)), max_size=3), max_size=4), st.data())
def test_frames_come_whole_however_their_bytes_are_cut(said: list[list[bytes]], data: st.DataObject) -> None:
    """Each is handed over once, in order, also from a buffer that the next read overwrites."""
    sent = [frames.Datagrams(datagrams) for datagrams in said]
    whole = b"".join(map(frames.framed, sent))
    cuts = sorted(data.draw(st.lists(st.integers(0, len(whole)), max_size=5)))

    async def read() -> list[frames.Frame]:
        came: list[frames.Frame] = []
        connection = Connection(lambda _, frame: came.append(frame))
        connection.connection_made(Unwritten())
        for start, end in itertools.pairwise([0, *cuts, len(whole)]):
            space = bytearray(whole[start:end])
            connection.data_received(memoryview(space))
            space[:] = bytes(len(space))
        return came

    assert asyncio.run(read()) == sent


class Unwritten(asyncio.Transport):
    def set_write_buffer_limits(self, high=None, low=None) -> None:
        pass


def trouble(node: vsync.Node, other: vsync.Node) -> str:
    return node.status()["unconnected"].get(other.address, "")


@story(worlds=REAL)
async def test_what_keeps_a_node_from_starting_is_said(live: Live) -> None:
    """The node that has the port is not disturbed."""
    (node,) = await live.start(1)
    (live.folder / "text").write_text("no key")
    for number, own, said in [
        (1, {}, "address already in use"),
        (2, {"keys": [live.folder / "text"]}, "it is something else"),
        (2, {"keys": [live.folder / "missing"]}, "No such file"),
        (2, {"trace": live.folder / "nowhere" / "2.jsonl"}, "make the folder"),
    ]:
        with pytest.raises(InputError, match=said):
            await live.start(number, **own)
    await live.start(2, 3)
    await node.ready()


@story(worlds=EMBEDDED)
async def test_a_majority_founds_a_cluster_only_if_it_is_new(live: Live) -> None:
    """The third node joins later."""
    one, _ = await live.start(1, 2)
    await asyncio.sleep(0.6)
    assert one.status()["waits_for"] == f"{live.addresses[2]} to found the cluster with"
    live.crash(1, 2)
    members = [Member(node) for node in await live.start(1, 2, new=True)]
    await until(lambda: members[0].size == 2)
    members.append(Member(*await live.start(3)))
    await until(lambda: all(each.size == 3 for each in members))


@story(worlds=REAL)
async def test_who_lacks_the_key_learns_nothing_and_keys_change_node_by_node(live: Live) -> None:
    """The group keeps its state through three rounds of restarts."""
    old, new = live.folder / "old.key", live.folder / "new.key"
    for key in (old, new):
        write_key(key)
    members = {node.number: Member(node) for node in await live.start(1, 2, keys=[old], new=True)}
    await until(lambda: members[1].size == 2)
    await members[1].group.abcast("secret")
    for keys in ([new], [new, old], []):
        (stranger,) = await live.start(3, keys=keys)
        await until(lambda stranger=stranger: "key" in trouble(stranger, live.nodes[1]))
        with pytest.raises(InputError, match="key"):
            await status_of(live.addresses[0], Network([*map(str, keys)]))
        assert not stranger._access.lives.peers.heard
        assert live.nodes[1].status()["view"] == 2
        live.crash(3)
    for keys in ([old, new], [new, old], [new]):
        for number in (3, 2, 1):
            live.crash(*{number} & live.nodes.keys())
            members[number] = Member(*await live.start(number, keys=keys))
            await until(lambda: all(each.size == 3 for each in members.values()))
    assert all(each.log == ["secret"] for each in members.values())


@story(worlds=EMBEDDED)
async def test_a_newer_release_joins_and_one_that_is_too_new_is_refused_by_name(live: Live) -> None:
    """So is a node with another list."""
    one, _ = await live.start(1, 2, new=True)
    (other,) = await live.start(3, cluster=live.addresses[::2])
    await until(lambda: "another list of nodes" in trouble(other, one))
    for versions in ((6, 7), (5, 6)):
        live.crash(3)
        (newer,) = await live.start(3)
        discovery = newer._access.lives.discovery
        discovery.hello = lambda hello=discovery.hello, own=versions: msgspec.structs.replace(hello(), versions=own)
        newer._access.lives.reconsider()
        if versions == (6, 7):
            await until(lambda node=newer: trouble(node, one).endswith("4 to 5, and this node 6 to 7: upgrade it"))
            await until(lambda node=newer: trouble(one, node).endswith("upgrade this node"))
    await newer.ready()


@story(worlds=REAL)
async def test_a_second_node_with_one_address_disturbs_nobody(live: Live) -> None:
    """It listens elsewhere, as on another machine."""
    await live.members()
    async with vsync.Node(address=live.addresses[2], cluster=live.addresses, listen=free_addresses(1)[0]) as twin:
        await until(lambda: "knows a node with this address" in trouble(twin, live.nodes[1]))
        assert not twin.status()["ready"]
    assert {node.status()["view"] for node in live.nodes.values()} == {1}


def test_status_and_metrics(capsys: pytest.CaptureFixture[str]) -> None:
    """The exit code and /ready say whether the node is ready; the manual has all fields and metrics."""
    one, two, metrics = free_addresses(3)

    async def get(path: str) -> str:
        reader, writer = await asyncio.open_connection(*split(metrics))
        writer.write(f"GET {path} HTTP/1.1\r\n\r\n".encode())
        with contextlib.closing(writer):
            return (await reader.read()).decode()

    async def look() -> tuple[str, dict]:
        async with vsync.Node(address=one, cluster=[one, two], metrics=metrics) as node:
            assert await asyncio.to_thread(main, ["status", one]) == 1
            assert " 503 " in await get("/ready")
            async with vsync.Node(address=two, cluster=[one, two]), node.join("g") as group:
                await group.abcast(1)
                await group.flush()
                assert await asyncio.to_thread(main, ["status", one]) == 0
                assert " 200 " in await get("/ready")
                return await get("/metrics"), node.status()

    scraped, status = asyncio.run(look())
    assert main(["status", one]) == 2
    said = capsys.readouterr()
    assert f"waits for {two}" in said.out
    assert "g, view 1: 1.1.1" in said.out
    assert "connection refused" in said.err
    assert "\nvsync_deliveries_total 1\n" in scraped
    assert scraped.endswith("# EOF\n")
    manual = text_of(MANUAL)
    assert set(re.findall(r"vsync_\w+", manual)) <= set(re.findall(r"vsync_\w+", scraped))
    assert not [name for name in (*status, *Settings.__struct_fields__) if f"`{name}`" not in manual]


def test_a_full_disk_ends_the_trace_and_not_the_node(monkeypatch: pytest.MonkeyPatch, caplog) -> None:
    """The log says so, once."""

    def full(path: Path, mode: int):
        raise OSError(errno.ENOSPC, "No space left on device")

    async def echo(node: vsync.Node) -> object:
        async with node.join("g") as group:
            await group.abcast("on")
            return [await anext(group) for _ in range(2)][1].body

    monkeypatch.setattr(tape, "new_file", full)
    assert simulate(echo, nodes=1).results == {1: "on"}
    assert [r.fields["reason"] for r in caplog.records if r.levelno == logging.ERROR] == ["No space left on device"]


def test_a_key_is_private_and_never_replaced(tmp_path: Path) -> None:
    """A second call is an error."""
    path = tmp_path / "cluster.key"
    assert main(["key", str(path)]) == 0
    before = path.read_bytes()
    assert main(["key", str(path)]) == 2
    assert path.read_bytes() == before
    assert not path.stat().st_mode & 0o077


def test_the_demonstration(capsys: pytest.CaptureFixture[str]) -> None:
    """The node that was killed has sold two cars, and all know of all four."""
    assert main(["demo", "--json"]) == 0
    assert [sorted(state) for state in json.loads(capsys.readouterr().out)["states"].values()] == [[1, 1, 2, 3]] * 3


def test_the_application_of_the_readme_is_that_of_the_demonstration(capsys: pytest.CaptureFixture[str]) -> None:
    """It runs under the simulator, too."""
    (printed,) = (block for block in blocks(text_of("README.md"), "python") if "vsync.run" in block)
    assert (examples_directory() / "cars.py").read_text(encoding="utf-8").endswith(printed)
    exec(printed, names := {})
    simulate(names["main"], seed=1, faults=crashes(2), seconds=20)
    *_, one, two, three = (line for line in capsys.readouterr().out.splitlines() if line.startswith("sold"))
    assert one == two == three


def test_what_a_measurement_lacks_is_named(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """These are the tools for namespaces, other systems, and what runs them."""
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(EngineError, match="util-linux"), Hosts(3):
        pass
    with pytest.raises(InputError, match=r"install\.sh"):
        peers.installed(tmp_path)
    (tmp_path / "Member.class").touch()
    (found,) = peers.installed(tmp_path)
    with pytest.raises(EngineError, match=r"JGroups.*java"):
        speed.System(found.name, found.command).gap()


@pytest.mark.parametrize("system", [speed.VSYNC, peers.FLOOR], ids=lambda system: system.name)
def test_speed_is_measured(system: speed.System, monkeypatch: pytest.MonkeyPatch) -> None:
    """There are figures."""
    monkeypatch.setattr(speed, "LONE_MESSAGES", 20)
    monkeypatch.setattr(speed, "STEADY_MESSAGES", 60)
    median, high = system.latency("abcast", 64)
    assert 0 < median <= high
    assert system.throughput("abcast", 1, 64, 1) > 0
    assert not system.outlives_a_member or system.gap().view_seconds > 0


@story(worlds=("virtual",))
async def test_lone_messages_are_acknowledged_late_but_in_the_end(live: Live) -> None:
    """A heavy one, or one that a flush waits for, is acknowledged soon."""
    member, *_ = await live.members()
    held, clock = live.lives(1).driver.site.multicasts.received, asyncio.get_running_loop().time

    async def seconds_until_stable(size: int, *, flush: bool = False) -> float:
        await asyncio.sleep(1)
        began = clock()
        await member.group.cbcast("x" * size)
        await (member.group.flush() if flush else asyncio.sleep(0.001))
        while held:
            await asyncio.sleep(0.001)
        return clock() - began

    assert 0.04 <= await seconds_until_stable(1) < 0.1
    assert await seconds_until_stable(1, flush=True) < 0.03
    assert await seconds_until_stable(100_000) < 0.03


@story(worlds=("virtual",))
async def test_a_flush_is_not_put_off_by_the_acknowledgement_of_other_messages(live: Live) -> None:
    """That one may go out between the question of the flush and the delivery that it asks about."""
    member, other, _ = await live.members()
    clock, took = asyncio.get_running_loop().time, []
    for pause_ms in range(0, 50, 2):
        await asyncio.sleep(0.2)
        await other.group.cbcast("other")
        await asyncio.sleep(pause_ms / 1000)
        began = clock()
        await member.group.abcast("own", uniform=True)
        await member.group.flush()
        took.append(clock() - began)
    assert max(took) < min(took) + 0.025


@story(worlds=("virtual",))
async def test_a_lone_message_does_not_wait_for_the_end_of_the_turn(live: Live) -> None:
    """Only if the turn before had one, too. After several, the first waits for the others again."""
    member, *_ = await live.members()
    outbox, site = member.group.process.outbox, live.lives(1).driver.site

    async def turn(bodies: int) -> tuple[int, int]:
        """How many parcels the site has taken when the first call returns, and how many there are in all."""
        await asyncio.sleep(0.1)
        sent, parcels = site.multicasts.sent, outbox.parcels
        await member.group.cbcast("first")
        at_once = site.multicasts.sent - sent
        for _ in range(bodies - 1):
            await member.group.cbcast("further")
        return at_once, outbox.parcels - parcels

    await turn(2)
    assert [await turn(bodies) for bodies in (1, 1, 1, 5, 5, 1)] == [(0, 1), (1, 1), (1, 1), (1, 2), (0, 1), (0, 1)]
