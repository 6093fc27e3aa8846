"""Slow and distant links exclude nobody, and nothing is sent twice over a connection that lasts."""

from __future__ import annotations

import asyncio

import vsync
from support.node_clusters import VIRTUAL, Live, Member, cluster_test, until
from vsync.node.values.bodies import BODY_BYTES_MAX
from vsync.testing import virtual_network

TWO_MBIT = 250_000
LARGEST = bytes(BODY_BYTES_MAX - 5)


async def members_of(live: Live) -> list[Member]:
    members = await live.members()
    await asyncio.sleep(1)
    return members


def bytes_sent(live: Live) -> list[int]:
    """Count the bytes that are written to any connection from now on."""
    total, write = [0], virtual_network._End.write

    def counted(end, data) -> None:
        total[0] += len(data)
        write(end, data)

    live.patch.setattr(virtual_network._End, "write", counted)
    return total


def exclusions(live: Live) -> int:
    return sum(node.status()["counts"]["exclusions"] for node in live.nodes.values())


@cluster_test(worlds=VIRTUAL)
async def test_all_send_the_largest_messages_at_two_megabits(live: Live) -> None:
    """Heartbeats and acknowledgements do not wait behind them, and each byte is sent once."""
    members = await members_of(live)
    live.wires.bandwidth |= dict.fromkeys(live.addresses, TWO_MBIT)
    sent = bytes_sent(live)
    for member in 2 * members:
        await member.group.abcast(LARGEST)
    await until(lambda: exclusions(live) or all(len(each.log) == 6 for each in members), seconds=100)
    assert exclusions(live) == 0
    assert sent[0] < 1.05 * 6 * 2 * len(LARGEST)


@cluster_test(worlds=VIRTUAL)
async def test_all_keep_their_leases_at_two_megabits(live: Live) -> None:
    """Lease frames do not wait behind large messages."""
    members = await members_of(live)
    live.wires.bandwidth |= dict.fromkeys(live.addresses, TWO_MBIT)
    for member in members:
        await member.group.abcast(LARGEST)
    while any(len(each.log) < 3 for each in members):
        assert all(node.has_majority for node in live.nodes.values())
        await asyncio.sleep(0.05)


@cluster_test(worlds=VIRTUAL)
async def test_a_part_of_a_frame_is_a_sign_of_life(live: Live) -> None:
    """Here nothing else arrives from the sender for seconds, as from a release that sends no heartbeats beside data."""
    members = await members_of(live)
    peers, suspected = live.supervisor(1).peers, set()
    send_datagram = peers.send_datagram
    live.supervisor(1).send_datagram = lambda number, data, overtakes: send_datagram(number, data, overtakes=False)
    live.wires.bandwidth[live.addresses[0]] = 80_000
    await members[0].group.cbcast(bytes(60_000))
    while not members[1].log:
        suspected.update(live.nodes[2].status()["suspected"])
        await asyncio.sleep(0.01)
    assert not suspected


@cluster_test(worlds=VIRTUAL, failure_seconds=2)
async def test_what_a_broken_connection_has_lost_is_sent_on_the_next(live: Live) -> None:
    """The connection breaks with data in flight, and then with only an acknowledgement. One end does not notice."""
    members = await members_of(live)
    (one, two, _), view = live.addresses, live.nodes[1].status()["view"]
    for number, way in enumerate([(one, two), (two, one)], start=1):
        live.cuts.add(way)
        await members[0].group.cbcast(number)
        await asyncio.sleep(0.2)
        live.supervisor(number).peers.close()
        await asyncio.sleep(0.1)
        live.cuts.clear()
        await members[0].group.flush()
    assert (members[1].log, exclusions(live)) == ([1, 2], 0)
    assert live.nodes[1].status()["view"] == view


@cluster_test(worlds=VIRTUAL, failure_seconds=6, lease_seconds=3)
async def test_the_failure_timeout_is_a_setting(live: Live) -> None:
    """A partition that is shorter excludes nobody; a longer one does, at about that time."""
    members, loop = await members_of(live), asyncio.get_running_loop()
    live.cut(3)
    await asyncio.sleep(4.5)
    live.cuts.clear()
    await asyncio.sleep(3)
    assert [each.size for each in members] == [3, 3, 3]
    began = loop.time()
    live.cut(3)
    await until(lambda: members[0].size == 2)
    assert 6 <= loop.time() - began + 0.1 < 10
    assert isinstance(members[0].events[-1], vsync.View)
