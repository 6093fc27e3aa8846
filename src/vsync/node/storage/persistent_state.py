"""The persistent state of a node: the votes of its sites, in the file ``memory.sqlite`` of its data directory.

It also has the name of an attempt that is still seeking a system. The next start continues that attempt, because it may
have been granted an incarnation that a view counts on.

Spec: SiteViews (Remembers, Stopped), MajorityRestart (disk).
"""

from __future__ import annotations

import contextlib
import time
from pathlib import Path
from typing import Final

import msgspec
from msgspec.structs import replace

from vsync.node.host.metrics import Histogram
from vsync.node.lifecycle.majority_restart import generation_of
from vsync.node.lifecycle.roster import Roster
from vsync.node.storage.database import DAMAGED, Database, StorageError
from vsync.node.values.bodies import decoder_of, encoded
from vsync.node.values.frames import Record
from vsync.node.values.watermark_names import RESTORED
from vsync.protocols.site_views import Votes
from vsync.types import Address, NodeList
from vsync.wire.codec import trimmed

FILE: Final = "memory.sqlite"
FORMAT: Final = "memory of a vsync node"  # stored in the file
VERSION: Final = 1


class StoredState(msgspec.Struct, frozen=True):
    """The owner of the file, the attempt that is seeking, the last system, its votes by incarnation, and watermarks.

    The node ``counts`` in a restart by a majority if it can have forgotten no vote that matters. Its votes are
    ``sealed`` once it has pledged itself to another system. An older release drops both when it writes the file.
    ``nodes``, ``added`` and ``founders`` are those of the ``Roster``, and ``logs`` that of the ``Watermarks``; in a
    file of an older release they are missing.
    """

    cluster: str
    number: int
    attempt: str = msgspec.field(default="", name="life")
    system: str = ""
    votes: dict[int, Votes] = msgspec.field(default_factory=dict)
    watermarks: dict[str, int] = msgspec.field(default_factory=dict)
    counts: bool = False
    sealed: bool = False
    nodes: NodeList | None = None
    added: int = 0
    founders: int = 0
    logs: dict[str, int] = msgspec.field(default_factory=dict)

    @property
    def generation(self) -> int:
        """The generation of the last system, if the node counts."""
        return generation_of(self.system) if self.counts else 0

    def record(self) -> Record | None:
        """Return what the node shows to the others for a restart by a majority, if it counts."""
        last = max((votes.known[-1] for votes in self.votes.values() if votes.known), default=None)
        latest = [votes for votes in self.votes.values() if votes.known[-1:] == (last,)]
        accepted = tuple(votes.accepted.view for votes in latest if votes.accepted)
        sites = tuple(Address.of_site(self.number, incarnation) for incarnation in self.votes)
        return Record(self.system, sites, last, accepted, self.founders) if self.counts else None


class PersistentState:
    """``stored`` mirrors the disk, and stays empty without a data directory. Methods raise ``StorageError``."""

    def __init__(self, roster: Roster, latencies: Histogram | None = None) -> None:
        self._latencies = latencies or Histogram()
        self.stored = StoredState(roster.cluster, roster.number)
        self._roster = roster
        self._directory = roster.settings.directory
        self._keeps_in_memory = False
        self._database: Database | None = None

    def open(self) -> None:
        """Read what an earlier start has stored, and restore the roster from it."""
        if not self._directory:
            return
        path = Path(self._directory) / FILE
        self._database = _open(path)
        if problem := self._restore_roster(stored := _read(self._database)):
            raise StorageError(f"{path} {problem}; see docs/operations/change-nodes.md")
        self.stored = stored
        self.store_roster()

    def keep_in_memory(self) -> None:
        """Let ``stored`` change even without a data directory, for the last votes of a node that is stopping."""
        self._keeps_in_memory = True

    def close(self) -> None:
        """Close the file."""
        if self._database:
            self._database.close()

    def store_roster(self) -> None:
        """Store the roster. A node that has become another one keeps only its watermarks."""
        roster, stored = self._roster, self.stored
        if (stored.cluster, stored.number) != (roster.cluster, roster.number):
            stored = StoredState(roster.cluster, roster.number, watermarks=stored.watermarks, logs=stored.logs)
        self._store(replace(stored, nodes=roster.listed, added=roster.added, founders=roster.founders))

    def store_attempt(self, attempt: str) -> None:
        """Store the name of the attempt that is seeking; empty once it has found a system."""
        self._store(replace(self.stored, attempt=attempt))

    def store_pledge(self, system: str) -> None:
        """Seal the votes.  Spec: MajorityRestart!Pledge.

        An older release proposes systems of generation 0, with all nodes. No record may then claim to be later.
        """
        counts = self.stored.counts and generation_of(system) >= self.stored.generation
        self._store(replace(self.stored, attempt="", counts=counts, sealed=True))

    def store_site(self, system: str, incarnation: int, votes: Votes | None) -> None:
        """Store the votes of the running site. Once it has a view, those of earlier sites are dropped."""
        stored, has_view = self.stored, bool(votes and votes.known)
        is_same = system == stored.system
        before = stored.votes if is_same and not has_view else {}
        others = {number: each for number, each in before.items() if number != incarnation}
        still_counts = stored.counts and (is_same or generation_of(system) > stored.generation)
        self._store(
            replace(
                stored,
                attempt="",
                system=system,
                votes=others | {incarnation: votes} if votes else others,
                counts=has_view or still_counts,
                sealed=stored.sealed and bool(others),
            )
        )

    def store_witness(self, incarnation: int, votes: Votes) -> None:
        """Store the votes of a site that has ended."""
        self._store(replace(self.stored, votes=self.stored.votes | {incarnation: votes}))

    def store_watermarks(self, watermarks: dict[str, int], logs: dict[str, int]) -> None:
        """Store the watermarks, and the positions of the logs."""
        self._store(replace(self.stored, watermarks=watermarks, logs=logs))

    def _restore_roster(self, stored: StoredState) -> str:
        """Give the roster the stored list, or return why these settings cannot be those of the file's owner."""
        roster, foreign = self._roster, "belongs to another address or cluster: give each node its own data directory"
        roster.note_restore(stored.watermarks.get(RESTORED, 0))
        is_fixed = not roster.settings.contacts
        is_corrected = stored.cluster != roster.cluster and not (stored.nodes and stored.nodes.version)
        if not stored.number or (not stored.system and (is_corrected or not is_fixed)):
            return ""  # it has never been a site, so its settings or its contacts have a better list
        lists = [stored.nodes, *(votes.known[-1].nodes for votes in stored.votes.values() if votes.known)]
        if (listed := max(filter(None, lists), default=None)) is None:
            if is_fixed and (stored.cluster, stored.number) != (roster.cluster, roster.number):
                return foreign
            listed = roster.listed
        roster.restore(stored.cluster, listed, stored.number, stored.added, stored.founders)
        roster.is_bound = bool(stored.system)
        if roster.me and roster.number != stored.number and stored.number in roster.addresses:
            return foreign
        if is_fixed and roster.moved_from:
            return f"{foreign}. If node {roster.number} has moved from {roster.moved_from}, set join"
        return ""

    def _store(self, stored: StoredState) -> None:
        if self._database and stored != self.stored:
            began = time.perf_counter()
            votes = {
                k: replace(v, known=trimmed(v.known), accepted=trimmed(v.accepted)) for k, v in stored.votes.items()
            }
            _write(self._database, replace(stored, votes=votes))
            self._latencies.observe(time.perf_counter() - began)
        if self._database or self._keeps_in_memory:
            self.stored = stored


def watermarks_in(directory: Path) -> dict[str, int]:
    """Return the watermarks in the data directory of any node that is stopped, or raise ``StorageError``."""
    with contextlib.closing(_open(directory / FILE)) as database:
        return _read(database).watermarks


def store_restored(directory: Path, watermarks: dict[str, int]) -> None:
    """Store watermarks in a new data directory, for whichever node opens it first. Raise ``StorageError``."""
    with contextlib.closing(_open(directory / FILE)) as database:
        _write(database, StoredState("", 0, watermarks=watermarks))


def _open(path: Path) -> Database:
    return Database(path, FORMAT, VERSION, "CREATE TABLE kept (one INTEGER PRIMARY KEY, data)")


def _read(database: Database) -> StoredState:
    with database.transaction() as sql:
        row = sql.execute("SELECT data FROM kept").fetchone()
    try:
        return decoder_of(StoredState)(row[0]) if row else StoredState("", 0)
    except (ValueError, TypeError) as error:
        raise StorageError(f"{database.path} is damaged ({error}): {DAMAGED}") from None


def _write(database: Database, stored: StoredState) -> None:
    with database.transaction() as sql:
        sql.execute("REPLACE INTO kept VALUES (1, ?)", (encoded(stored),))
