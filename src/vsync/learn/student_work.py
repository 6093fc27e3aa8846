"""The file in which `vsync learn` keeps what a student has done: progress, code, TLA+ text, runs and settings.

The browser cannot keep it, since its storage belongs to an address, and the server has a new one at each start. The
file is a SQLite database, so that two servers can write at once, and a crash leaves nothing half-written. The page
(`page/work.js`) chooses the keys and their values.
"""

import contextlib
import json
import sqlite3
from collections.abc import Mapping
from pathlib import Path
from typing import Final

import attrs
from platformdirs import user_data_path

from vsync.errors import InputError

FORMAT: Final = "work on the lessons of vsync"
VERSION: Final = 2
VERSIONS_READ: Final = (1, 2)
"""Version 1 has one replaced run for each page, and version 2 a key for each run. The page reads both."""
TABLES: Final = f"""
    BEGIN IMMEDIATE;
    CREATE TABLE IF NOT EXISTS format AS SELECT '{FORMAT}' AS name, {VERSION} AS version;
    CREATE TABLE IF NOT EXISTS work (course, key, value, PRIMARY KEY (course, key));
    COMMIT;
"""
"""Each value is JSON. Another server may be creating the tables at the same moment."""


@attrs.frozen
class StudentWork:
    """The work on one `course`: a folder of lessons, or the empty string for the bundled ones."""

    course: str = ""
    path: Path = attrs.field(factory=lambda: user_data_path("vsync", appauthor=False) / "lessons.sqlite")

    def updated(self, changes: Mapping[str, object]) -> dict[str, object]:
        """Store these values, and return all. None deletes a key. Raises ``InputError`` if the file cannot be used."""
        try:
            self.path.parent.mkdir(0o700, parents=True, exist_ok=True)
            if not self.path.exists():
                self.path.touch(0o600)  # other students may use this host
            with contextlib.closing(sqlite3.connect(self.path)) as database, database:
                self._prepare(database)
                if changes:
                    database.execute("UPDATE format SET version = ?", [VERSION])
                for key, value in changes.items():
                    if value is None:
                        database.execute("DELETE FROM work WHERE course = ? AND key = ?", [self.course, key])
                    else:
                        database.execute("REPLACE INTO work VALUES (?, ?, ?)", [self.course, key, json.dumps(value)])
                stored = database.execute("SELECT key, value FROM work WHERE course = ?", [self.course])
                return {key: json.loads(value) for key, value in stored}
        except (OSError, ValueError, sqlite3.Error) as problem:
            remedy = "check that you may write there and that the disk has room, or move a damaged file away"
            raise InputError(f"{self.path} cannot keep your work ({problem}): {remedy}") from None

    def _prepare(self, database: sqlite3.Connection) -> None:
        """Create the tables in an empty file, and refuse a file of another format or version."""
        if not database.execute("SELECT name FROM sqlite_master").fetchall():
            database.executescript(TABLES)
        named = database.execute("SELECT name, version FROM format").fetchall()
        if named not in ([(FORMAT, version)] for version in VERSIONS_READ):
            problem = f"{self.path} is from a later release of vsync, or has something other than work on the lessons"
            raise InputError(f"{problem}: upgrade, or move the file away")
