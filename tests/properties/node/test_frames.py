"""Frames are decoded from any bytes without a crash, however the bytes are split into reads."""

from __future__ import annotations

import asyncio
import contextlib
import itertools

from hypothesis import given
from hypothesis import strategies as st

from vsync.errors import RemoteProtocolError
from vsync.node.net.network import Connection
from vsync.node.values import frames


@given(st.binary(max_size=40), st.integers(0, 60))
def test_any_bytes_are_a_frame_or_are_refused(noise: bytes, place: int) -> None:
    """Reading continues after a frame, and stays before an incomplete one."""
    whole = frames.framed(frames.RaiseWatermark("view of shop", 3, "no refusal"))
    buffer = bytearray(whole[:place] + noise + whole[place + len(noise) :])
    with contextlib.suppress(RemoteProtocolError):
        frame, end = frames.frame_at(buffer, 0, frames.decoded, frames.BYTES_MAX)
        assert (frame is None) == (end == 0)


@given(st.lists(st.lists(st.binary(max_size=9) | st.just(bytes(5000)), max_size=3), max_size=4), st.data())
def test_frames_arrive_whole_however_their_bytes_are_split(contents: list[list[bytes]], data: st.DataObject) -> None:
    """Each is dispatched once and in order, even from a buffer that the next read overwrites."""
    sent = [frames.Datagrams(datagrams) for datagrams in contents]
    whole = b"".join(map(frames.framed, sent))
    cuts = sorted(data.draw(st.lists(st.integers(0, len(whole)), max_size=5)))

    async def read() -> list[frames.Frame]:
        received: list[frames.Frame] = []
        connection = Connection(lambda _, frame: received.append(frame))
        connection.connection_made(Unwritten())
        for start, end in itertools.pairwise([0, *cuts, len(whole)]):
            space = bytearray(whole[start:end])
            connection.data_received(memoryview(space))
            space[:] = bytes(len(space))
        return received

    assert asyncio.run(read()) == sent


class Unwritten(asyncio.Transport):
    def set_write_buffer_limits(self, high=None, low=None) -> None:
        pass
