"""What happens to the files of a simulated node while it is down: a bit flips, or an operator restores a backup."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from io import BytesIO
from pathlib import Path
from unittest import mock

from vsync.testing.virtual_disk import end_of_current_frames
from vsync.tools.durability.restoring import restore


def with_flipped_bit(files: Mapping[str, bytes], at: float) -> dict[str, bytes]:
    """Flip one bit at the fraction ``at`` of the files' total length, and return the changed file by its name.

    Zero bytes, the stale end of a write-ahead log, and files that were set aside as damaged are skipped. The result is
    empty if no byte is left to change.
    """
    files = {name: data for name, data in files.items() if ".sqlite.damaged" not in name}
    used = {name: _current_frames(data) if name.endswith("-wal") else data for name, data in files.items()}
    place = int(at * sum(map(len, used.values())))
    for name, data in used.items():
        if rest := data[place:].lstrip(b"\0"):
            changed = bytearray(files[name])
            changed[len(data) - len(rest)] ^= 1
            return {name: bytes(changed)}
        place = max(0, place - len(data))
    return {}


async def restore_by_clock(sources: Sequence[Path], directory: Path, microseconds: int) -> None:
    """Restore with a simulated wall clock. No other task sees it, because in virtual time a restore never waits."""
    with mock.patch("time.time_ns", return_value=1000 * microseconds):
        await restore(sources, directory)


def _current_frames(wal: bytes) -> bytes:
    return wal[: end_of_current_frames(BytesIO(wal))]
