"""The connections of the simulated network behave as those of TCP do."""

import asyncio
from random import Random

import pytest

from support.virtual_time import virtual
from vsync.testing.virtual_loop import VirtualProcess
from vsync.testing.virtual_network import BUFFER_BYTES, SEGMENT_BYTES, Plug, Wires


class Socket(asyncio.Protocol):
    def __init__(self) -> None:
        self.data, self.is_lost, self.may_write = b"", False, True

    def connection_made(self, transport) -> None:
        self.transport = transport

    def data_received(self, data) -> None:
        self.data += data

    def connection_lost(self, error) -> None:
        self.is_lost = True

    def pause_writing(self) -> None:
        self.may_write = False

    def resume_writing(self) -> None:
        self.may_write = True


class Pair:
    """A client at the host a, and a server in a process at the host b."""

    async def connect(self, *, paused: bool = False, how: str = "dial") -> "Pair":
        self.wires, self.process = Wires(Random(1), (0.001, 0.002)), VirtualProcess()
        self.a, self.b, self.client, self.server = Plug(self.wires, "a"), Plug(self.wires, "b"), Socket(), Socket()
        await self.process.run(asyncio.create_task, self.b.listen("b", lambda: self.server))
        if paused:
            self.process.pause()
        await getattr(self.a, how)("b", self.client)
        await asyncio.sleep(0.01)
        return self


@virtual
async def test_the_host_of_a_paused_process_accepts_and_buffers():
    """What the kernel does not take stays in the write buffer, and pauses the writer until the reader continues."""
    pair, data = await Pair().connect(paused=True), Random(1).randbytes(3 * BUFFER_BYTES)
    pair.client.transport.write(data)
    await asyncio.sleep(10)
    assert (pair.server.data, pair.client.may_write) == (b"", False)
    assert pair.client.transport.get_write_buffer_size() == 2 * BUFFER_BYTES
    pair.process.resume()
    await asyncio.sleep(1)
    assert (pair.server.data, pair.client.may_write) == (data, True)


@virtual
async def test_bandwidth_is_limited_and_a_reader_can_pause():
    """Bytes arrive at the given rate, and not at all while reading is paused."""
    pair = await Pair().connect()
    pair.wires.bandwidth["a"] = 100_000
    pair.client.transport.write(bytes(1_000_000))
    await asyncio.sleep(2)
    assert len(pair.server.data) == pytest.approx(200_000, rel=0.05)
    pair.server.transport.pause_reading()
    await asyncio.sleep(60)
    assert len(pair.server.data) == pytest.approx(200_000, rel=0.05)
    pair.server.transport.resume_reading()
    await asyncio.sleep(4)
    assert len(pair.server.data) == 1_000_000


@virtual
async def test_small_writes_share_a_turn_of_a_limited_bandwidth():
    """They do not each wait for a segment of another connection."""
    pair, bulk = await Pair().connect(), Socket()
    await Plug(pair.wires, "c").listen("c", Socket)
    await pair.a.dial("c", bulk)
    pair.wires.bandwidth["a"] = 10 * SEGMENT_BYTES
    bulk.transport.write(bytes(100 * SEGMENT_BYTES))
    for number in range(100):
        pair.client.transport.write(bytes([number]))
        await asyncio.sleep(0.01)
    await asyncio.sleep(0.25)
    assert pair.server.data == bytes(range(100))


@virtual
async def test_a_write_to_a_closed_end_resets_the_connection():
    """The close was lost in a partition, so only the next write shows it."""
    pair = await Pair().connect()
    pair.wires.cut.add(("b", "a"))
    pair.server.transport.abort()
    await asyncio.sleep(1)
    pair.wires.cut.clear()
    await asyncio.sleep(1)
    assert not pair.client.is_lost
    pair.client.transport.write(b"x")
    await asyncio.sleep(0.1)
    assert pair.client.is_lost


@virtual
async def test_a_firewall_resets_and_refuses():
    """The server still runs, but the client sees what it would see if it had died."""
    pair = await Pair().connect()
    pair.wires.rejected.add(("a", "b"))
    pair.client.transport.write(b"x")
    await asyncio.sleep(0.1)
    assert (pair.client.is_lost, pair.server.is_lost, pair.server.data) == (True, False, b"")
    with pytest.raises(ConnectionRefusedError):
        await pair.a.dial("b", Socket())


@virtual
async def test_a_probe_lasts_as_long_as_the_host_is_reachable():
    """A paused process keeps it open; a partition ends it within about three seconds."""
    pair = await Pair().connect(paused=True, how="probe")
    await asyncio.sleep(60)
    assert not pair.client.is_lost
    pair.wires.cut.add(("b", "a"))
    await asyncio.sleep(3.1)
    assert pair.client.is_lost
