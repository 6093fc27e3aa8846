"""A small cache of files in `~/.cache/vsync/tlc`, or below `XDG_CACHE_HOME`, which may be deleted at any time.

The name of an entry is a digest of all its inputs, so no entry is ever stale. An entry's file begins with a checksum of
the name and the content, and is replaced atomically. Entries are code that Java runs, so a folder or a file that
another user could write is never read. No public function here raises OSError: the entry just counts as missing.
"""

import contextlib
import hashlib
import os
import stat
import tempfile
import time
import zlib
from pathlib import Path
from typing import Final

FILES_MAX: Final = 8
"""The most files that the cache retains. The least recently used files are removed first.

An archive has about 20 MB, and each other file less than 1 MB.
"""
RETRY_SECONDS: Final = 120
"""How long other commands refrain from building an entry, after one command has begun to build it.

They try again after this time, because the first command may have been interrupted.
"""
_CHECKSUM_BYTES: Final = 4
_CHUNK_BYTES: Final = 256 * 1024


def entry_name(kind: str, *sources: bytes) -> str:
    """Returns the name of a cache entry, which consists of `kind` and a digest of the entry's inputs, `sources`."""
    digests = b"".join(hashlib.sha256(source).digest() for source in sources)
    return f"{kind}-{hashlib.sha256(digests).hexdigest()[:32]}"


def has(name: str) -> bool:
    """Returns whether the cache has an entry of this name. Only `restore` checks that the entry is intact."""
    try:
        return (_folder() / name).is_file()
    except OSError:
        return False


def restore(name: str, target: Path) -> bool:
    """Copies the cache entry `name` to the file `target`, and returns whether the entry existed and was intact.

    If the result is False, `target` does not exist afterwards.
    """
    with contextlib.suppress(OSError):
        entry = _folder() / name
        if _copy_checked(entry, target):
            with contextlib.suppress(OSError):  # the disk may be read-only
                os.utime(entry)
            return True
        entry.unlink()  # so that it is made again
    with contextlib.suppress(OSError):
        target.unlink()
    return False


def store(name: str, content: bytes) -> None:
    """Adds an entry to the cache, and removes the least recently used files beyond `FILES_MAX`.

    That also removes, in time, the partial files that a killed command has left.
    """
    with contextlib.suppress(OSError):
        folder = _folder()
        descriptor, partial = tempfile.mkstemp(prefix="partial-", dir=folder)
        try:
            with open(descriptor, "wb") as file:
                file.write(zlib.crc32(content, zlib.crc32(name.encode())).to_bytes(_CHECKSUM_BYTES))
                file.write(content)
            os.replace(partial, folder / name)
        finally:
            Path(partial).unlink(missing_ok=True)
        _request_for(name).unlink(missing_ok=True)
        _remove_oldest(folder)


def is_due(name: str) -> bool:
    """Returns whether the caller should now build the missing cache entry `name`, which is expensive.

    Each vsync command calls this at most once for an entry. The first command gets False, and only leaves a marker
    file. On a host that is used once, as in CI, building the entry would never pay off.

    The second command gets True, and further commands get False for `RETRY_SECONDS`. So concurrent commands do not all
    build the entry, nor do they all try if it cannot be built or stored.
    """
    try:
        request, now = _request_for(name), time.time()
        if not request.exists():
            request.touch(0o600)
            _remove_oldest(request.parent)
            return False
        if request.stat().st_mtime > now:
            return False
        os.utime(request, (now, now + RETRY_SECONDS))
    except OSError:
        return False
    return True


def _request_for(name: str) -> Path:
    return _folder() / f"{name}.wanted"


def _folder() -> Path:
    """Returns the folder of the cache, and creates it if necessary.

    Raises OSError if there is no such folder that only this user can write.
    """
    folder = Path(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "vsync", "tlc")
    if not folder.is_absolute():
        raise FileNotFoundError("the user has no home folder")
    # HOME may name /tmp, or under sudo the home of somebody else. A user's own folders are often open to their group.
    above = next((each for each in folder.parents if each.exists()), folder)
    if not _is_private(above.stat(), forbidden=stat.S_IWOTH):
        raise PermissionError(f"{above} is not the user's own")
    for each in (*reversed(folder.parents[:2]), folder):
        each.mkdir(0o700, exist_ok=True)
    if not _is_private(folder.lstat()):
        raise PermissionError(f"{folder} is not private")
    return folder


def _is_private(status: os.stat_result, forbidden: int = stat.S_IWGRP | stat.S_IWOTH) -> bool:
    """Returns whether this user owns the file with this `status`, and the file has none of the `forbidden` permissions.

    The result is always True on Windows, which has no such bits, and keeps others out of a user's profile.
    """
    return not hasattr(os, "geteuid") or (status.st_uid == os.geteuid() and not status.st_mode & forbidden)


def _copy_checked(entry: Path, target: Path) -> bool:
    """Copies the content of a cache entry to `target`, and returns whether the copy can be trusted.

    That requires a correct checksum, and that no other user can write the entry's file.
    """
    if not entry.is_file():  # opening a pipe would block
        return False
    with entry.open("rb") as source, target.open("wb") as copy:
        if not _is_private(os.fstat(source.fileno())):
            return False
        expected, checksum = source.read(_CHECKSUM_BYTES), zlib.crc32(entry.name.encode())
        while chunk := source.read(_CHUNK_BYTES):
            checksum = zlib.crc32(chunk, checksum)
            copy.write(chunk)
    return expected == checksum.to_bytes(_CHECKSUM_BYTES)


def _remove_oldest(folder: Path) -> None:
    for path in sorted(folder.iterdir(), key=lambda each: each.lstat().st_mtime)[:-FILES_MAX]:
        path.unlink(missing_ok=True)
