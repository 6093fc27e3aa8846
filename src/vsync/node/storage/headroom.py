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
    """Return what is kept free on a disk of this size."""
    return min(disk_bytes // 4, RESERVE_BYTES_MAX)


def wal_limit_of(disk_bytes: int) -> int:
    """Return how large the write-ahead log of a database may grow on a disk of this size."""
    return min(disk_bytes // 16 or WAL_BYTES_MAX, WAL_BYTES_MAX)


class Budget(Struct, frozen=True):
    """A disk, and the claims of the logs in one of its directories, in bytes. A ``size`` of 0 is unknown."""

    size: int = 0
    free: int = 0
    claimed: int = 0
    unused: int = 0  # the part of the claims that the files do not have yet

    @property
    def headroom(self) -> int:
        """By how much the claims may grow. Data counts twice towards that. It is negative if the disk is too full."""
        return self.free - self.unused - reserve_of(self.size)

    @property
    def step(self) -> int:
        """A change of a log that is too small to matter on this disk."""
        return min(reserve_of(self.size) // 16 or STEP_BYTES_MAX, STEP_BYTES_MAX)

    def is_full(self, *, was_full: bool = False) -> bool:
        """Whether growth has to be refused. That ends only with some room to spare, or each update would toggle it."""
        margin = reserve_of(self.size) // 8 if was_full else 0
        return self.size > 0 and self.headroom < margin

    def is_crowded(self, largest_size: int) -> bool:
        """Whether something other than the logs has taken most of the disk, or nearly all of its reserve.

        That is measured against the largest size that the disk has had: a ZFS dataset shrinks as others fill its pool.
        """
        log_bytes = max(self.claimed - self.unused, 0)
        return largest_size - self.free - log_bytes > largest_size // 2 or self.free < reserve_of(self.size) // 4

    def is_low(self) -> bool:
        """Whether an operator should make room: the logs have taken three quarters of theirs, or little is left."""
        return self.size > 0 and self.headroom < self._ample_headroom

    def has_far_more_room(self, other_headroom: int) -> bool:
        """Whether this disk takes updates, and is far better off than a full one with the same logs.

        It may be low itself. But disks that the logs fill at nearly the same time must not count: their members would
        leave one after another, each to gain a little room, where the alarm is right.
        """
        if self.is_full(was_full=True):
            return False
        return not self.size or self.headroom - other_headroom >= self._ample_headroom

    @property
    def _ample_headroom(self) -> int:
        return max(self.claimed // 3, reserve_of(self.size))

    def is_tight(self) -> bool:
        """Whether the logs should give their free pages back, because a backup or another log may need them."""
        return self.size > 0 and self.headroom < self.claimed + reserve_of(self.size)


def has_room_to_stage(disk_bytes: int, free: int, staged: int) -> bool:
    """Whether a copy of the data may grow further, now that it has ``staged`` bytes.

    It leaves half of the reserve to the other writers, which fail on a full disk. A small copy leaves less, since a
    small log on a nearly full disk can only stay small by its checkpoints.
    """
    return not disk_bytes or free >= min(reserve_of(disk_bytes) // 2, 2 * staged)


def has_room_for_a_log(path: Path) -> bool:
    """Whether the disk would have any headroom if this log were empty. Blocks, and raises ``OSError``."""
    return not measure(path.parent, (path, 0)).is_full(was_full=True)


def measure(directory: Path, own: tuple[Path, int] | None = None) -> Budget:
    """Return the budget of a directory. ``own`` is the caller's log with its claim. Blocks, and raises ``OSError``."""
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
    """Write the claim of a log, in place, so that this needs no free space. A failure is ignored."""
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
