"""A check of SQLite's write-ahead log, which distinguishes damage from a write that a power loss has torn.

SQLite takes the first frame with a wrong checksum for the end of the log, and drops the rest without an error. That is
right for the last transaction, of which any part may have reached the disk. But a transaction begins only when the one
before is synced. So if a frame continues the checksum of a commit, everything up to that commit was once intact.

The format is that of "Database File Format", section 4, in SQLite's documentation.
"""

from __future__ import annotations

import struct
from typing import IO, Final

HEADER: Final = struct.Struct(">I4xI4x8s8s")
"""The magic number, the page size, the salt, and the checksum."""
FRAME_HEADER: Final = struct.Struct(">4xI8s8s")
"""The header of a frame: a number that is nonzero in the last frame of a commit, the salt, and the running checksum."""
WORDS_BY_MAGIC: Final = {0x377F0682: "<II", 0x377F0683: ">II"}


def count_commits(wal: IO[bytes]) -> int:
    """Return how many commits SQLite will recover from a write-ahead log.

    Raises ``ValueError`` if the log is damaged before its last transaction, so that SQLite would silently drop synced
    commits.
    """
    header = wal.read(HEADER.size)
    if not wal.read(1):  # the header is synced before the first frame is written
        return 0
    wal.seek(HEADER.size)
    magic, page_bytes, salt, stored = HEADER.unpack(header)
    if not (words := WORDS_BY_MAGIC.get(magic)) or _checksum(words, bytes(8), header[:-8]) != stored:
        raise ValueError("the header of its write-ahead log is invalid")
    commits, is_broken, follows_commit, before = 0, False, False, [stored]
    while len(frame := wal.read(FRAME_HEADER.size + page_bytes)) == FRAME_HEADER.size + page_bytes:
        is_commit, own_salt, stored = FRAME_HEADER.unpack_from(frame)
        data = frame[:8] + frame[FRAME_HEADER.size :]
        computed = [_checksum(words, each, data) for each in before if own_salt == salt]
        if stored not in computed:
            is_broken, before = True, [stored, *computed[:1]]  # the damage may be in the checksum itself
        elif is_broken and follows_commit:
            raise ValueError(f"its write-ahead log is broken after {commits} commits, and has later ones")
        else:
            before = [stored]
        follows_commit = bool(is_commit)
        commits += follows_commit and not is_broken
    return commits


def _checksum(words: str, before: bytes, data: bytes) -> bytes:
    first, second = struct.unpack(">II", before)
    for even, odd in struct.iter_unpack(words, data):
        first = (first + even + second) & 0xFFFFFFFF
        second = (second + odd + first) & 0xFFFFFFFF
    return struct.pack(">II", first, second)
