"""Keeps the events of an import on disk, since what the last line of a log says can change how the first is written."""

import contextlib
import io
import pickle
import tempfile
from collections.abc import Callable, Iterable, Iterator

from vsync.traces.adapters.lines import Fields


@contextlib.contextmanager
def spooled(events: Iterable[Fields]) -> Iterator[Callable[[], Iterator[Fields]]]:
    """Reads all events, and yields a function that goes through them again. Raises OSError if the disk is full."""
    with tempfile.TemporaryFile(prefix="vsync-", buffering=0) as raw:
        file = io.BufferedRandom(raw)  # it is never closed, which would repeat a write that has failed
        count = 0
        for event in events:
            pickle.dump(event, file)
            count += 1
        file.flush()

        def again() -> Iterator[Fields]:
            file.seek(0)
            return (pickle.load(file) for _ in range(count))

        yield again
