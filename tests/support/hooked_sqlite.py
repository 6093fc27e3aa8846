"""A SQLite whose writes and syncs a test can watch, or make fail."""

import contextlib
import sqlite3

import apsw
import pytest

from vsync.node.storage import database


@contextlib.contextmanager
def hooked(hook):
    """Let the product's statements run on a SQLite that calls the hook before and after each write and sync."""

    def around(name: str):
        def method(self, *arguments) -> None:
            hook(f"before {name}")
            getattr(apsw.VFSFile, name)(self, *arguments)
            hook(f"after {name}")

        return method

    def translated(name: str):
        def method(self, *arguments):
            try:
                return getattr(self.real, name)(*arguments)
            except apsw.Error as error:
                translation = sqlite3.OperationalError(str(error))
                translation.sqlite_errorcode = getattr(error, "extendedresult", 0)
                raise translation from None

        return method

    class Connection:
        execute, executemany, close = map(translated, ("execute", "executemany", "close"))

        total_changes = property(lambda self: self.real.total_changes())

        def __new__(cls, path, *, uri=False, **_):
            return sqlite3.Connection(path, uri=True) if uri else super().__new__(cls)  # that one only reads

        def executescript(self, script: str) -> None:
            self.execute(script).fetchall()

        def __init__(self, path, **_) -> None:
            self.real = apsw.Connection(str(path), vfs="hooked")

        def __enter__(self) -> None:
            pass

        def __exit__(self, error, *_) -> None:
            if self.real.in_transaction:
                self.execute("ROLLBACK" if error else "COMMIT")

    file = type("File", (apsw.VFSFile,), {name: around(name) for name in ("xWrite", "xSync", "xTruncate")})

    def open_file(self, name, flags):
        assert name, "a temporary file would be outside the data directory, where nothing may be writable"
        return file("", name, flags)

    system = type("System", (apsw.VFS,), {"xOpen": open_file})("hooked", "")
    with pytest.MonkeyPatch.context() as patch, contextlib.ExitStack() as registered:
        registered.callback(system.unregister)
        patch.setattr(database.sqlite3, "connect", Connection)
        patch.setattr(database, "_is_simulated", lambda: False)  # so that it syncs as on a real node
        yield
