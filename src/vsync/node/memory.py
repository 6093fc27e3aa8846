"""The memory of a node: what its sites have promised, in the file ``memory.sqlite`` of its directory.

It also has the name of a life that still seeks. The next start goes on with that life, for it may have been granted an
incarnation that a view counts on.

Spec: SiteViews (Remembers, Stopped).
"""

from __future__ import annotations

from pathlib import Path
from typing import Final

import msgspec
from msgspec.structs import replace

from vsync.node.bodies import decoder_of, encoded
from vsync.node.database import Database, StorageError
from vsync.node.settings import Settings
from vsync.protocols.witness import Votes

FILE: Final = "memory.sqlite"
FORMAT: Final = "memory of a vsync node"
VERSION: Final = 1


class Kept(msgspec.Struct, frozen=True):
    """Whose memory this is; the life that seeks; the last system, with the votes by incarnation; the watermarks."""

    cluster: str
    number: int
    life: str = ""
    system: str = ""
    votes: dict[int, Votes] = msgspec.field(default_factory=dict)
    watermarks: dict[str, int] = msgspec.field(default_factory=dict)


class Memory:
    """What is ``kept`` is on the disk. Without a directory, nothing ever is.  Errors: ``StorageError``."""

    def __init__(self, settings: Settings) -> None:
        self.kept = Kept(settings.digest, settings.number)
        self._directory = settings.directory
        self._database: Database | None = None

    def open(self) -> None:
        """Read what an earlier start has left."""
        if not self._directory:
            return
        path = Path(self._directory) / FILE
        self._database = Database(path, FORMAT, VERSION, "CREATE TABLE kept (one INTEGER PRIMARY KEY, data)")
        with self._database.transaction() as sql:
            row = sql.execute("SELECT data FROM kept").fetchone()
        try:
            kept = decoder_of(Kept)(row[0]) if row else self.kept
        except (ValueError, TypeError) as error:
            raise StorageError(f"{path}: expected a {FORMAT}, but: {error}: move the file away") from None
        if (kept.cluster, kept.number) != (self.kept.cluster, self.kept.number):
            raise StorageError(
                f"{path}: expected the memory of this node, but it is that of another address or cluster: "
                "give each node its own directory, and empty it when the list of nodes changes"
            )
        self.kept = kept

    def close(self) -> None:
        """Store nothing more."""
        if self._database:
            self._database.close()

    def keep_life(self, life: str) -> None:
        """Store the name of the life that seeks; empty, when it has found."""
        self._keep(replace(self.kept, life=life))

    def keep_site(self, system: str, incarnation: int, votes: Votes | None) -> None:
        """Store the votes of the site that runs. When it has a view, nobody needs the earlier ones."""
        before = self.kept.votes if system == self.kept.system and not (votes and votes.known) else {}
        others = {number: each for number, each in before.items() if number != incarnation}
        self._keep(replace(self.kept, life="", system=system, votes=others | {incarnation: votes} if votes else others))

    def keep_witness(self, incarnation: int, votes: Votes) -> None:
        """Store the votes of a site that has ended."""
        self._keep(replace(self.kept, votes=self.kept.votes | {incarnation: votes}))

    def keep_watermarks(self, watermarks: dict[str, int]) -> None:
        """Store the watermarks."""
        self._keep(replace(self.kept, watermarks=watermarks))

    def _keep(self, kept: Kept) -> None:
        if self._database and kept != self.kept:
            with self._database.transaction() as sql:
                sql.execute("REPLACE INTO kept VALUES (1, ?)", (encoded(kept),))
            self.kept = kept
