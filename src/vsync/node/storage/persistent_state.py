"""The file ``memory.sqlite`` of a data directory, which has the ``StoredState`` of the node's lifecycle.

A file that is damaged is set aside, if other nodes can repair it. The node is then like one with a new disk: it counts
for nothing until it has been in a view again.

A directory that was found to be a copy of a running node's gets the empty file ``refused-copy``. No node starts on it
until an operator deletes that. Otherwise the copy would take the original's place as soon as that restarts.

Spec: Lifecycle (disk).
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import time
import zlib
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from vsync.node.host.log import Log
from vsync.node.host.metrics import Histogram
from vsync.node.lifecycle.interface import Effect
from vsync.node.lifecycle.machine import ForeignState, LifecycleMachine
from vsync.node.lifecycle.stored import StoredState
from vsync.node.storage.database import (
    DAMAGED,
    DamagedError,
    Database,
    StorageError,
    set_aside,
    sync_directory,
    was_set_aside,
)
from vsync.node.storage.progress import PROGRESS_SUFFIX
from vsync.node.values.bodies import decoder_of, encoded
from vsync.wire.codec import trimmed

FILE: Final = "memory.sqlite"
FORMAT: Final = "memory of a vsync node"  # stored in the file
VERSION: Final = 1
CHECKSUM_BYTES: Final = 4
RECENT_SECONDS: Final = 30
COPY_MARKER: Final = "refused-copy"
COPY_REMEDY: Final = (
    "A new node needs an empty directory, and a separate cluster one from `vsync restore`. If this directory is to be "
    "the node after all, stop the other for good, and delete {marker}; see docs/operations/change-nodes.md"
)


class PersistentState:
    """Loads and saves the ``StoredState`` of a lifecycle machine in the node's data directory.

    Without a data directory, nothing is saved. The methods raise ``StorageError`` if the disk fails.
    """

    def __init__(self, machine: LifecycleMachine, latencies: Histogram | None = None) -> None:
        self._machine = machine
        self._latencies = latencies or Histogram()
        self._written: StoredState | None = None
        self.last_write_seconds = 0.0  # how long the last write has kept the node from doing anything else
        self._written_at = 0.0
        self._database: Database | None = None

    @property
    def stored(self) -> StoredState:
        """The lifecycle machine's current ``StoredState``, which may not have been written yet."""
        return self._machine.stored

    @property
    def recent_write_seconds(self) -> float:
        """How long the last write took, or 0 if that write was more than ``RECENT_SECONDS`` ago."""
        return self.last_write_seconds if _now() - self._written_at < RECENT_SECONDS else 0

    def open(self) -> list[Effect]:
        """Load the state from disk, start the lifecycle machine with it, and return the machine's effects."""
        settings = self._machine.settings
        if not settings.directory:
            return self._machine.started(None)
        path = Path(settings.directory) / FILE
        marker = path.with_name(COPY_MARKER)
        if os.path.lexists(marker):
            problem = f"{path.parent} is a copy, which was refused because its node was still running elsewhere"
            raise StorageError(f"{problem}. {COPY_REMEDY.format(marker=marker)}")
        is_alone = {*settings.cluster, *settings.join} <= {settings.address}
        try:
            self._load(path, is_alone)
        except DamagedError as error:
            if is_alone:
                raise
            self.close()
            event = "the node's persistent state is damaged, and is repaired from the other nodes"
            Log(settings.address).warning(event, kept_as=set_aside(path), reason=error)
            self._load(path, is_alone)
        try:
            return self._machine.started(self._written, was_damaged=was_set_aside(path))
        except ForeignState as problem:
            raise StorageError(f"{path} {problem}; see docs/operations/change-nodes.md") from None

    def close(self) -> None:
        """Close the file."""
        if self._database:
            self._database.close()

    def write(self, *, as_probe: bool = False) -> None:
        """Write the state to disk if it has changed.

        With ``as_probe``, write it in any case, to measure the disk's speed.
        """
        if self._database and ((stored := self.stored) != self._written or as_probe):
            began = _now()
            _write(self._database, stored)
            self._written, self._written_at = stored, _now()
            self.last_write_seconds = self._written_at - began
            self._latencies.observe(self.last_write_seconds)

    def store_watermarks(self, watermarks: dict[str, int], logs: dict[str, int]) -> None:
        """Store the watermarks, and the positions of the logs."""
        self._machine.watermarks_raised(watermarks, logs)
        self.write()

    def _load(self, path: Path, is_alone: bool) -> None:
        """Open the database and read the stored state.

        If the last votes may have been lost, this raises ``DamagedError``, unless the cluster has no other node that
        could rely on them. ``is_alone`` says that the settings name no other node.
        """
        self._database = database = _open(path)
        self._written = _read(database)
        lists = filter(None, (self._written.latest_list, *self._written.proposed))
        has_grown = any(len(each.nodes) > 1 for each in lists)
        if database.may_be_short and self._written.system and (has_grown or not is_alone):
            advice = ": set join to the other nodes in place of cluster, so that they repair it" if is_alone else ""
            raise DamagedError(
                f"{path}{PROGRESS_SUFFIX} is missing or damaged, so {path.name} may lack its last votes{advice}"
            )
        database.take_as_complete()


def mark_as_copy(directory: Path) -> str:
    """Create a marker file that keeps any node from starting on this data directory.

    Call this when the directory turns out to be a copy of a running node's. Returns advice for the operator.
    """
    marker = directory / COPY_MARKER
    try:
        marker.touch()
        sync_directory(directory)
    except OSError as error:
        return f"Do not start this copy again, because {marker}, which would keep it out, cannot be written: {error}"
    return f"This copy stays refused. {COPY_REMEDY.format(marker=marker)}"


def watermarks_in(directory: Path) -> dict[str, int]:
    """Return the watermarks in the data directory of any node that is stopped, or raise ``StorageError``."""
    with contextlib.closing(_open(directory / FILE)) as database:
        return _read(database).watermarks


def store_restored(directory: Path, watermarks: dict[str, int]) -> None:
    """Store watermarks in a new data directory, for whichever node opens it first. Raise ``StorageError``."""
    with contextlib.closing(_open(directory / FILE)) as database:
        _write(database, StoredState("", 0, watermarks=watermarks))


def _now() -> float:
    """The time of the event loop, which may be virtual. A node can also be created without one."""
    loop = asyncio._get_running_loop()
    return loop.time() if loop else time.monotonic()


def _open(path: Path) -> Database:
    return Database(path, FORMAT, VERSION, "CREATE TABLE kept (one INTEGER PRIMARY KEY, data)")


def _read(database: Database) -> StoredState:
    with database.transaction() as sql:
        row = sql.execute("SELECT data FROM kept").fetchone()
    try:
        stored: StoredState = decoder_of(StoredState)(row[0]) if row else StoredState("", 0)
        if stored.checksum and _with_checksum(row[0]) != row[0]:
            raise ValueError("its checksum is wrong")
    except (ValueError, TypeError) as error:
        raise DamagedError(f"{database.path} is damaged ({error}): {DAMAGED}") from None
    return replace(stored, checksum=b"")


def _write(database: Database, stored: StoredState) -> None:
    votes = {k: replace(v, known=trimmed(v.known), accepted=trimmed(v.accepted)) for k, v in stored.votes.items()}
    data = _with_checksum(encoded(replace(stored, votes=votes, checksum=bytes(CHECKSUM_BYTES))))
    with database.transaction() as sql:
        sql.execute("REPLACE INTO kept VALUES (1, ?)", (data,))


def _with_checksum(data: bytes) -> bytes:
    """Return the encoded state with its last four bytes replaced by the CRC-32 of the rest.

    The checksum is the last field, so that an older release skips it.
    """
    return (rest := data[:-CHECKSUM_BYTES]) + zlib.crc32(rest).to_bytes(CHECKSUM_BYTES)
