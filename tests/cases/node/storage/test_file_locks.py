"""The files of a data directory have one user at a time, whatever that does with the directory."""

import asyncio
import contextlib
import errno
import os
import signal
import sqlite3
import subprocess
import sys
from pathlib import Path

import pytest

import vsync
from vsync import StorageError, tools
from vsync.node.host.forks import PrivateDescriptor
from vsync.testing.local import free_addresses
from vsync.tools.logs.log import LogFile

fcntl = pytest.importorskip("fcntl", reason="needs the locks of Unix")

APPLICATION = """
import os, shutil, sys, vsync
from vsync import tools

async def main(node):
    total = tools.Counter(service := tools.Service(node, "s"), "total")
    tools.Recovery(service)
    async with service:
        await total.add(1)
        shutil.copytree("data", "copy")
        if not os.fork():
            print("forked", flush=True)
            os.read(0, 1)
            os._exit(0)
        await service.serve()

vsync.run(main, address=sys.argv[1], cluster=sys.argv[1:], directory="data", new=True, failure_seconds=30)
"""
OLDER_RELEASE = """
import sqlite3, sys
sql = sqlite3.connect(sys.argv[1], timeout=0, isolation_level=None)
sql.executescript("PRAGMA locking_mode = EXCLUSIVE; BEGIN IMMEDIATE; COMMIT")
print("open", flush=True)
sys.stdin.read()
"""
"""It opens a file as they do, with SQLite's locks only."""


def python(program: str, *arguments: object, cwd: Path | None = None) -> subprocess.Popen[str]:
    command, pipe = [sys.executable, "-c", program, *map(str, arguments)], subprocess.PIPE
    return subprocess.Popen(command, cwd=cwd, stdin=pipe, stdout=pipe, stderr=pipe, text=True)


@pytest.mark.sockets
def test_the_lock_survives_a_copy_and_ends_with_its_process(tmp_path) -> None:
    """Neither the copy nor a forked child has it. It keeps out a node, a member of the service, and a restore."""
    data, (address,) = tmp_path / "data", free_addresses(1)

    async def start() -> None:
        async with vsync.Node(address=address, cluster=[address], directory=data, listen=free_addresses(1)[0]):
            pass

    with python(APPLICATION, address, cwd=tmp_path) as application:
        try:
            assert application.stdout.readline() == "forked\n"
            for use in (
                lambda: asyncio.run(tools.restore(data, tmp_path / "new")),
                lambda: asyncio.run(start()),
                lambda: LogFile(data / "s.log.sqlite"),
            ):
                with pytest.raises(StorageError, match="another process has it open"):
                    use()
            assert asyncio.run(tools.restore(tmp_path / "copy", tmp_path / "of the copy")).services == {"s": 1}
        finally:
            application.kill()
        assert application.wait() == -signal.SIGKILL
        assert asyncio.run(tools.restore(data, tmp_path / "new")).services == {"s": 1}
        asyncio.run(start())


def test_this_release_and_older_ones_exclude_each_other(tmp_path) -> None:
    """Also after this process has been refused the file that it has open."""
    path = tmp_path / "data" / "s.log.sqlite"

    def is_refused() -> None:
        for use in (lambda: LogFile(path), lambda: asyncio.run(tools.restore(path.parent, tmp_path / "new"))):
            with pytest.raises(StorageError, match="another process has it open"):
                use()

    with contextlib.closing(LogFile(path)):
        is_refused()
        assert "database is locked" in python(OLDER_RELEASE, path).communicate()[1]
    path.with_name(path.name + "-lock").unlink()
    with python(OLDER_RELEASE, path) as older:
        assert older.stdout.readline() == "open\n"
        with pytest.raises(StorageError, match="another process has it open"):
            asyncio.run(tools.restore(path.parent, tmp_path / "new"))
        is_refused()


def test_a_link_to_a_file_has_the_lock_of_that_file(tmp_path) -> None:
    """A log may have been moved to another disk."""
    (link := tmp_path / "link").symlink_to(path := tmp_path / "file")
    with contextlib.closing(LogFile(path)), pytest.raises(StorageError, match="it is locked"):
        LogFile(link)


def test_whoever_may_use_a_file_may_lock_it(tmp_path) -> None:
    """The lock file gets its mode and its owner, also if root is the first to open a file of an older release."""
    sqlite3.connect(path := tmp_path / "file").close()
    path.chmod(0o660)
    os.chown(path, os.geteuid() or 65534, -1)
    LogFile(path).close()
    file, lock = path.stat(), (tmp_path / "file-lock").stat()
    assert (lock.st_mode, lock.st_uid) == (file.st_mode, file.st_uid)


def test_a_file_system_without_flock_has_the_locks_of_sqlite(tmp_path, monkeypatch) -> None:
    """A node that ran there still starts."""

    def unsupported(*arguments: object) -> None:
        raise OSError(errno.ENOSYS, "not implemented")

    monkeypatch.setattr(fcntl, "flock", unsupported)
    with contextlib.closing(LogFile(tmp_path / "file")), pytest.raises(StorageError, match="has it open"):
        LogFile(tmp_path / "file")


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_descriptor_that_was_opened_during_a_fork_is_not_used(tmp_path, monkeypatch) -> None:
    """Logs are opened in a thread. The child has that descriptor without knowing it, and would keep its lock."""
    opened, plain_open = [], os.open

    def open_and_fork(path, flags) -> int:
        opened.append(descriptor := plain_open(path, flags))
        if len(opened) == 1:
            os.waitpid(os.fork() or os._exit(0), 0)
        return descriptor

    with monkeypatch.context() as patch:
        patch.setattr(os, "open", open_and_fork)
        PrivateDescriptor(tmp_path, os.O_RDONLY).close()
    assert len(opened) == 2
