"""The persistent state of a node: the votes of its sites, in the file ``memory.sqlite`` of its data directory.

It also has the name of an attempt that is still seeking a system. The next start continues that attempt, because it may
have been granted an incarnation that a view counts on.

Spec: SiteViews (Remembers, Stopped), MajorityRestart (disk).
"""

from __future__ import annotations

import time
from pathlib import Path
from typing import Final

import msgspec
from msgspec.structs import replace

from vsync.node.bodies import decoder_of, encoded
from vsync.node.database import DAMAGED, Database, StorageError
from vsync.node.frames import Record
from vsync.node.majority_restart import generation_of
from vsync.node.metrics import Histogram
from vsync.node.settings import Settings
from vsync.protocols.site_views import Votes
from vsync.types import Address

FILE: Final = "memory.sqlite"
FORMAT: Final = "memory of a vsync node"  # stored in the file
VERSION: Final = 1


class StoredState(msgspec.Struct, frozen=True):
    """The owner of the file, the attempt that is seeking, the last system, its votes by incarnation, and watermarks.

    The node ``counts`` in a restart by a majority if it can have forgotten no vote that matters. Its votes are
    ``sealed`` once it has pledged itself to another system. An older release drops both when it writes the file.
    """

    cluster: str
    number: int
    attempt: str = msgspec.field(default="", name="life")
    system: str = ""
    votes: dict[int, Votes] = msgspec.field(default_factory=dict)
    watermarks: dict[str, int] = msgspec.field(default_factory=dict)
    counts: bool = False
    sealed: bool = False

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
        return Record(self.system, sites, last, accepted) if self.counts else None


class PersistentState:
    """``stored`` mirrors the disk, and stays empty without a data directory. Methods raise ``StorageError``."""

    def __init__(self, settings: Settings, latencies: Histogram | None = None) -> None:
        self._latencies = latencies or Histogram()
        self.stored = StoredState(settings.digest, settings.number)
        self._directory = settings.directory
        self._database: Database | None = None

    def open(self) -> None:
        """Read what an earlier start has stored."""
        if not self._directory:
            return
        path = Path(self._directory) / FILE
        self._database = Database(path, FORMAT, VERSION, "CREATE TABLE kept (one INTEGER PRIMARY KEY, data)")
        with self._database.transaction() as sql:
            row = sql.execute("SELECT data FROM kept").fetchone()
        try:
            stored = decoder_of(StoredState)(row[0]) if row else self.stored
        except (ValueError, TypeError) as error:
            raise StorageError(f"{path} is damaged ({error}): {DAMAGED}") from None
        if (stored.cluster, stored.number) != (self.stored.cluster, self.stored.number):
            raise StorageError(
                f"{path} belongs to another address or cluster: give each node its own data directory. "
                "If the list of nodes has changed, see docs/operations/change-nodes.md"
            )
        self.stored = stored

    def close(self) -> None:
        """Close the file."""
        if self._database:
            self._database.close()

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

    def store_watermarks(self, watermarks: dict[str, int]) -> None:
        """Store the watermarks."""
        self._store(replace(self.stored, watermarks=watermarks))

    def _store(self, stored: StoredState) -> None:
        if self._database and stored != self.stored:
            began = time.perf_counter()
            with self._database.transaction() as sql:
                sql.execute("REPLACE INTO kept VALUES (1, ?)", (encoded(stored),))
            self._latencies.observe(time.perf_counter() - began)
            self.stored = stored
