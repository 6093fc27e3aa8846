"""Blocking work in real threads, and the pipes and descriptors to which a backup is written."""

import asyncio
import os
import tempfile
import threading
import time
import weakref
from pathlib import Path

import pytest

from vsync import StorageError
from vsync.testing.virtual_loop import VirtualLoop
from vsync.tools.logs import file_thread, streams
from vsync.tools.logs.file_thread import FileThread, off_loop
from vsync.tools.logs.streams import STDOUT, is_stream, open_descriptor, spooled_to

needs_unix = pytest.mark.skipif(not hasattr(os, "fork"), reason="needs the files of Unix")


def test_work_is_done_in_order_in_a_thread_that_ends_with_its_block():
    """Work that fails or is cancelled does not disturb the rest, and no result is kept."""

    async def main():
        errors, order = [], []
        asyncio.get_running_loop().set_exception_handler(lambda loop, context: errors.append(context))
        with FileThread() as thread:
            thread.run(lambda: order.append(1)).cancel()
            with pytest.raises(ZeroDivisionError):
                await thread.run(lambda: 1 / 0)
            worker = await thread.run(threading.current_thread)
            result = weakref.ref(await thread.run(set))
            for _ in range(10_000):
                if result() is not None:
                    await asyncio.sleep(0.001)
            assert (result(), order, errors) == (None, [1], [])
        worker.join(4)
        assert not worker.is_alive()

    asyncio.run(main())


def test_a_sample_shows_the_work_in_progress_and_the_times_of_that_which_has_ended(monkeypatch):
    monkeypatch.setattr(file_thread, "time", type("Clock", (), {"perf_counter": iter([0, 3, 3, 4, 4, 6]).__next__}))

    async def main():
        with FileThread() as thread:
            may_end = threading.Event()
            thread.run(may_end.wait)
            second = thread.run(list)
            assert thread.take_sample() == thread.take_sample() == (1, None)
            may_end.set()
            await second
            assert [thread.take_sample(), thread.take_sample()] == [(0, (1,)), (0, None)]
            assert await thread.run(thread.take_sample) == (3, None)

    asyncio.run(main())


def test_work_that_has_to_finish_does_so_however_often_its_task_is_cancelled():
    async def main():
        may_end = threading.Event()
        task = asyncio.create_task(off_loop(may_end.wait))
        for _ in range(3):
            await asyncio.sleep(0.001)
            task.cancel()
        assert not task.done()
        may_end.set()
        with pytest.raises(asyncio.CancelledError):
            await task

    asyncio.run(main())


@pytest.mark.parametrize("has_disk", [False, True])
def test_there_is_no_thread_in_virtual_time(has_disk, monkeypatch):
    """A simulated disk says when the work ends, and how long it has taken."""
    submitted = []

    class Disk:
        def submit(self, owner, work, done):
            submitted.append(work)

    async def main():
        with FileThread() as thread:
            done = thread.run(lambda: 7)
            if has_disk:
                assert thread.take_sample() == (1, None)
                for work in submitted:
                    work(2.5)
                assert thread.take_sample() == (0, (2.5,))
            assert done.done()
            assert done.result() == 7

    monkeypatch.setattr(VirtualLoop, "disk", lambda loop: Disk() if has_disk else None)
    monkeypatch.setattr(threading.Thread, "start", lambda thread: pytest.fail("a thread was started"))
    with asyncio.Runner(loop_factory=VirtualLoop) as runner:
        runner.run(main())


# -- Streams ------------------------------------------------------------------------------------


async def send(path, data: bytes, error: Exception | None = None) -> None:
    async with spooled_to(Path(path)) as spool:
        spool.write(data)
        if error:
            raise error


@needs_unix
def test_pipes_devices_and_descriptors_are_streams(tmp_path):
    os.mkfifo(tmp_path / "pipe")
    (tmp_path / "file").touch()
    assert all(map(is_stream, (tmp_path / "pipe", Path(os.devnull), STDOUT, Path("/dev/fd/987"))))
    assert not any(map(is_stream, (tmp_path / "file", tmp_path / "none", tmp_path / ("long" * 99), tmp_path)))


@needs_unix
def test_an_inherited_descriptor_is_duplicated_and_blocks_and_a_terminal_is_refused():
    reading, writing = os.pipe()
    os.set_blocking(reading, False)
    copy = open_descriptor(f"/dev/fd/{reading}", os.O_RDONLY)
    assert (os.get_blocking(copy), os.get_blocking(reading)) == (True, True)
    outer, terminal = os.openpty()
    opened = os.listdir("/dev/fd")
    with pytest.raises(StorageError, match="is a terminal"):
        open_descriptor(f"/dev/fd/{terminal}", os.O_WRONLY)
    assert os.listdir("/dev/fd") == opened
    for descriptor in (reading, writing, copy, outer, terminal):
        os.close(descriptor)


@needs_unix
@pytest.mark.parametrize("error", [None, KeyError()])
def test_a_pipe_gets_all_or_nothing_and_is_closed(error, tmp_path):
    os.mkfifo(pipe := tmp_path / "pipe")
    reading = os.open(pipe, os.O_RDONLY | os.O_NONBLOCK)
    if error:
        with pytest.raises(KeyError):
            asyncio.run(send(pipe, b"data", error))
    else:
        asyncio.run(send(pipe, b"data"))
    os.set_blocking(reading, True)
    with open(reading, "rb") as file:
        assert file.read() == (b"" if error else b"data")


@needs_unix
def test_a_redirected_file_is_written_in_pieces_then_synced_and_closed(tmp_path, monkeypatch):
    """A failure to close it is reported, since some file systems report a failed write only then."""
    calls, close = [], os.close

    def fail_to_close(descriptor):
        time.sleep(0.01)
        close(descriptor)
        raise OSError("too late")

    with (tmp_path / "file").open("wb") as file, monkeypatch.context() as patch:
        tempfile.gettempdir()  # its first call writes a file
        patch.setattr(streams, "PIECE_BYTES", 3)
        patch.setattr(os, "fsync", lambda descriptor: calls.append((tmp_path / "file").read_bytes()))
        patch.setattr(os, "close", fail_to_close)
        with pytest.raises(StorageError, match=r"cannot write /dev/fd/.*too late"):
            asyncio.run(send(f"/dev/fd/{file.fileno()}", b"some data"))
    assert calls == [b"some data"]
