"""How much more data the logs in a directory may take, before their disk is too full to compact them.

A log shrinks only when a checkpoint replaces it, and the checkpoint is written beside it first. So each log has a
*claim*: the size that its file reaches during the next checkpoint, about twice its data. The *headroom* is the free
space that is left after all claims, and after a reserve for deletions, for updates in flight, and for the node's votes.

Services share a disk, and may run in different processes. Each therefore writes its claim into the file ``FILE-claim``
beside its log, where the others and the node's status read it. That file is only advice: it is not synced, a small log
has none, and it may be deleted.

Spec: SpaceAlarm (Headroom, IsFull).
"""

from __future__ import annotations

import contextlib
import os
from pathlib import Path
from typing import Final

from msgspec import Struct

from vsync.node.storage.disk_space import disk_space

CLAIM_SUFFIX: Final = "-claim"
CLAIM_DIGITS: Final = 20
RESERVE_BYTES_MAX: Final = 128 << 20
WAL_BYTES_MAX: Final = 1000 * 4096
"""SQLite's default for the size at which it merges the write-ahead log into the file."""
STEP_BYTES_MAX: Final = 1 << 20


def reserve_of(disk_bytes: int) -> int:
    """Return how many bytes must stay free on a disk of this size.

    The reserve is for deletions, for updates in flight, and for the node's votes.
    """
    return min(disk_bytes // 4, RESERVE_BYTES_MAX)


def wal_limit_of(disk_bytes: int) -> int:
    """Return how large the write-ahead log of a database may grow on a disk of this size."""
    return min(disk_bytes // 16 or WAL_BYTES_MAX, WAL_BYTES_MAX)


class Budget(Struct, frozen=True):
    """The space on a disk, and how much of it the logs in one directory need, in bytes.

    ``claimed`` is the total size that the logs will reach during their next checkpoints. A ``size`` of 0 means unknown.
    """

    size: int = 0
    free: int = 0
    claimed: int = 0
    unused: int = 0  # the part of `claimed` that the files have yet to grow into

    @property
    def headroom(self) -> int:
        """The free space that remains after the reserve, and after what the logs need for their next checkpoints.

        Each byte of new data uses about two bytes of this. The value is negative if the disk is too full.
        """
        return self.free - self.unused - reserve_of(self.size)

    @property
    def step(self) -> int:
        """The number of bytes below which a change in a log's size is too small to matter on this disk."""
        return min(reserve_of(self.size) // 16 or STEP_BYTES_MAX, STEP_BYTES_MAX)

    def is_full(self, *, was_full: bool = False) -> bool:
        """Return whether the disk is so full that the logs must not grow.

        If the disk ``was_full``, it needs some room to spare before this turns false. Otherwise each update could flip
        the result.
        """
        margin = reserve_of(self.size) // 8 if was_full else 0
        return self.size > 0 and self.headroom < margin

    def is_crowded(self, largest_size: int) -> bool:
        """Return whether files other than the logs have taken most of the disk, or nearly all of its reserve is gone.

        ``largest_size`` is the largest size that the disk has had. It is needed because a ZFS dataset shrinks as others
        fill its pool.
        """
        log_bytes = max(self.claimed - self.unused, 0)
        return largest_size - self.free - log_bytes > largest_size // 2 or self.free < reserve_of(self.size) // 4

    def is_low(self) -> bool:
        """Return whether to warn the operator that space is running out.

        This is the case when the logs have used three quarters of the room available to them, or little room is left.
        """
        return self.size > 0 and self.headroom < self._ample_headroom

    def has_far_more_room(self, other_headroom: int) -> bool:
        """Return whether this disk has far more room than the full disk of another member.

        If so, the member with the full disk may leave. ``other_headroom`` is the ``headroom`` of that disk. This disk
        may be low on space, but must not be full.

        Disks that fill at nearly the same time must not count. Their members would leave one after another, each to
        gain a little room, when the service should raise its space alarm instead.
        """
        if self.is_full(was_full=True):
            return False
        return not self.size or self.headroom - other_headroom >= self._ample_headroom

    @property
    def _ample_headroom(self) -> int:
        return max(self.claimed // 3, reserve_of(self.size))

    def is_tight(self) -> bool:
        """Return whether the logs should release their free pages.

        They should when the disk has so little room that a backup or another log may need the space.
        """
        return self.size > 0 and self.headroom < self.claimed + reserve_of(self.size)


def has_room_to_stage(disk_bytes: int, free: int, staged: int) -> bool:
    """Return whether a copy of the data that is being written, such as a checkpoint, may continue to grow.

    ``staged`` is the copy's size so far. Half of the disk's reserve must stay free for other writers, which fail on a
    full disk. A small copy may leave less, since a small log on a nearly full disk needs checkpoints to stay small.
    """
    return not disk_bytes or free >= min(reserve_of(disk_bytes) // 2, 2 * staged)


def has_room_for_a_log(path: Path) -> bool:
    """Return whether the disk would have room for updates if the log at ``path`` were empty.

    This blocks, and may raise ``OSError``.
    """
    return not measure(path.parent, (path, 0)).is_full(was_full=True)


def measure(directory: Path, own: tuple[Path, int] | None = None) -> Budget:
    """Measure the free space at ``directory``, and how much of it the logs there need.

    ``own`` has the path of the caller's log and the size that it needs, which overrides the size published on disk.
    This blocks, and may raise ``OSError``.
    """
    claims = _claims_in(directory)
    if own:
        claims[own[0]] = own[1]
    sizes = {path: (_size_of(path), _size_of(Path(f"{path}-wal"))) for path in claims}
    size, free = disk_space(directory)
    unused, wal_limit = 0, wal_limit_of(size)
    for path, (file_bytes, wal_bytes) in sizes.items():
        lacking = claims[path] - file_bytes
        # A file that exceeds its claim has free pages, which only that log can use.
        unused += lacking if own and path == own[0] else max(lacking, 0)
        unused += max(wal_limit - wal_bytes, 0)
    return Budget(size, free, sum(claims.values()), unused)


def publish_claim(log: Path, claim: int, *, create: bool) -> None:
    """Write the size that a log needs for its next checkpoint to the file ``LOG-claim``, for other processes to read.

    The file is overwritten in place, which needs no free space. A missing file is created only if ``create`` is true.
    Failures are ignored.
    """
    with contextlib.suppress(OSError):
        descriptor = os.open(f"{log}{CLAIM_SUFFIX}", os.O_WRONLY | (os.O_CREAT if create else 0), 0o600)
        try:
            os.write(descriptor, b"%0*d" % (CLAIM_DIGITS, claim))
        finally:
            os.close(descriptor)


def bytes_text(count: int) -> str:
    """Return a size for people to read."""
    if count >= 1 << 30:
        return f"{count / (1 << 30):,.1f} GiB"
    return f"{count / (1 << 20):.1f} MiB"


def _claims_in(directory: Path) -> dict[Path, int]:
    claims = {}
    for name in os.listdir(directory):
        # The log may have been deleted or set aside, and a power failure may have left the claim empty.
        if name.endswith(CLAIM_SUFFIX) and (log := directory / name.removesuffix(CLAIM_SUFFIX)).exists():
            with contextlib.suppress(OSError, ValueError), open(directory / name, "rb") as file:
                claims[log] = max(int(file.read(CLAIM_DIGITS)), 0)
    return claims


def _size_of(path: Path) -> int:
    try:
        return path.stat().st_size
    except FileNotFoundError:
        return 0
