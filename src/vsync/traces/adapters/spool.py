"""Buffers the events of an import on disk, because the last line of a log can change how the first is converted."""

import contextlib
import io
import pickle
import tempfile
from collections.abc import Callable, Iterable, Iterator

from vsync.traces.adapters.lines import Fields


@contextlib.contextmanager
def spooled(events: Iterable[Fields]) -> Iterator[Callable[[], Iterator[Fields]]]:
    """Writes all `events` to a temporary file, and provides a function that returns a new iterator over them on each
    call.

    Raises OSError if the disk is full.
    """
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
