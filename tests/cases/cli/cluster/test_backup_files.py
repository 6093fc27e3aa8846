"""`vsync backup` and `vsync restore` with the directories, links, pipes and permissions that operators have."""

import asyncio
import contextlib
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

import vsync
from support import effort, killed_commands
from support.command_line import CommandLine, as_process
from support.full_disk import files_limited_to
from vsync import StorageError, tools
from vsync.testing import simulate
from vsync.testing.local import free_addresses
from vsync.tools.logs import streams

pytestmark = pytest.mark.skipif(not hasattr(os, "fork"), reason="needs the files of Unix")

NOBODY = 65534
RESTORED = ["memory.sqlite", "memory.sqlite-progress", "numbers.log.sqlite", "numbers.log.sqlite-progress"]


@contextlib.asynccontextmanager
async def logged_service(node: vsync.Node):
    """Its backup is larger than the buffer of a pipe."""
    items = tools.Map(service := tools.Service(node, "numbers"), "items")
    tools.Recovery(service)
    async with service:
        await items.put("large", bytes(200_000))
        yield


def with_node(work):
    """Return the result of an async function of a simulated node that has the logged service."""

    async def main(node):
        async with logged_service(node):
            return await work(node)

    return simulate(main, nodes=1, directories=True).results[1]


@pytest.fixture(scope="module")
def originals(tmp_path_factory) -> Path:
    """A ``backup``, and the directory ``old`` as a kill leaves it: its updates are only in the write-ahead log."""
    folder = tmp_path_factory.mktemp("originals")

    async def work(node):
        await tools.backup(node, folder / "backup")
        shutil.copytree(node.settings.directory, folder / "old")

    with_node(work)
    assert (folder / "old/numbers.log.sqlite-wal").stat().st_size > 200_000
    asyncio.run(tools.restore(folder / "backup", folder / "trial"))  # another user may be unable to import
    shutil.rmtree(folder / "trial")
    return folder


@pytest.fixture(autouse=True)
def here(originals) -> Iterator[None]:
    """Work beside copies of the originals. Unlike ``tmp_path``, this directory can be given to another user."""
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        shutil.copytree(originals, folder, dirs_exist_ok=True)
        yield


@pytest.fixture
def command(capsys) -> CommandLine:
    return CommandLine(capsys)


@pytest.fixture(scope="module")
def address(tmp_path_factory) -> Iterator[str]:
    """A real node with the logged service."""
    (address,), folder = free_addresses(1), tmp_path_factory.mktemp("node")
    is_ready, is_done = threading.Event(), threading.Event()

    async def main() -> None:
        node = vsync.Node(address=address, cluster=[address], directory=folder, new=True, failure_seconds=30)
        async with node, logged_service(node):
            is_ready.set()
            await asyncio.to_thread(is_done.wait, 600)

    with ThreadPoolExecutor() as threads:
        running = threads.submit(asyncio.run, main())
        try:
            assert is_ready.wait(60)
            yield address
        finally:
            is_done.set()
            running.result()


@contextlib.contextmanager
def as_a_user() -> Iterator[None]:
    """Permissions do not apply to root, so it gives the files to another user, and becomes that."""
    if os.geteuid():
        yield
        return
    for path in (Path(), *Path().rglob("*")):
        os.lchown(path, NOBODY, -1)
    os.seteuid(NOBODY)
    try:
        yield
    finally:
        os.seteuid(0)


def restore(source, target) -> dict[str, int]:
    return asyncio.run(tools.restore(source, target)).services


def state_of(folder: str) -> dict[Path, object]:
    paths = Path(folder), *Path(folder).iterdir()
    return {
        path: (path.stat().st_mode, path.stat().st_mtime_ns, path.is_file() and path.read_bytes()) for path in paths
    }


def test_an_existing_directory_is_filled_in_place() -> None:
    """It is a volume's root in a read-only parent. It keeps its mode, and what the volume has put there."""
    for own in ("lost+found", ".snapshot"):
        Path("parent/data", own).mkdir(parents=True)
    Path("link").symlink_to(data := Path("parent/data"))
    data.chmod(0o750)
    data.parent.chmod(0o555)
    before = data.stat()
    with as_a_user():
        assert restore("backup", "link") == {"numbers": 1}
    assert (data.stat().st_ino, data.stat().st_mode) == (before.st_ino, before.st_mode)
    assert sorted(os.listdir(data)) == [".snapshot", "lost+found", *RESTORED]
    assert restore(data, "a/new/one") == {"numbers": 1}


@pytest.mark.parametrize("name", ["memory.sqlite", ".hidden.log.sqlite", "notes"])
def test_a_directory_with_data_is_refused_and_unchanged(name) -> None:
    """The error names what is in the way."""
    Path("data").mkdir()
    Path("data", name).write_text("mine")
    before = state_of("data")
    with pytest.raises(StorageError, match=rf"not an empty directory \(it has {name}\)"):
        restore("backup", "data")
    assert state_of("data") == before


@pytest.mark.parametrize("is_read_only", [False, True])
@pytest.mark.parametrize("is_of_older_release", [False, True])
def test_a_source_is_only_read(is_read_only, is_of_older_release) -> None:
    """Its write-ahead log is used, and stays. Neither its modes nor its times change, and it gets no lock files."""
    for path in list(Path("old").iterdir()):
        path.chmod(0o444 if is_read_only else 0o644)
        if is_of_older_release and path.name.endswith("-lock"):
            path.unlink()
    Path("old").chmod(0o555 if is_read_only else 0o755)
    before = state_of("old")
    with as_a_user():
        assert restore(["old", "old"], "new") == {"numbers": 1}
    assert state_of("old") == before
    assert sorted(os.listdir("new")) == RESTORED


def test_a_log_that_is_a_link_is_restored_with_its_write_ahead_log() -> None:
    """SQLite keeps that beside the file itself."""
    for suffix in ("", "-wal", "-progress"):
        Path(f"old/numbers.log.sqlite{suffix}").rename(f"elsewhere{suffix}")
    Path("old/numbers.log.sqlite").symlink_to("../elsewhere")
    assert restore("old", "new") == {"numbers": 1}


def test_a_log_that_may_lack_its_end_is_restored_only_if_a_loss_is_accepted() -> None:
    Path("old/numbers.log.sqlite-progress").write_bytes(b"")
    with pytest.raises(vsync.Refused, match=r"numbers\.log\.sqlite may lack its end"):
        asyncio.run(tools.restore("old", "new"))
    assert asyncio.run(tools.restore("old", "new", accept_loss=True)).services == {"numbers": 1}


@pytest.mark.parametrize("name", ["old", "old/memory.sqlite", "old/numbers.log.sqlite-wal"])
def test_a_source_that_cannot_be_read_whole_is_refused(name) -> None:
    """Even if a loss is accepted, since that is meant for logs which are gone."""
    Path(name).chmod(0o100)
    with as_a_user(), pytest.raises(StorageError, match=rf"cannot read \S*{name} \(Permission denied\)"):
        asyncio.run(tools.restore("old", "new", accept_loss=True))
    assert not Path("new").exists()


def test_a_failed_restore_names_the_damaged_source_and_leaves_the_directory_empty() -> None:
    """It does not name the copy that it has read."""
    Path("data").mkdir()
    Path("old/other.log.sqlite").write_bytes(b"x" * 5000)
    with pytest.raises(StorageError, match=r"cannot use old/other\.log\.sqlite .* damaged; leave old out"):
        restore("old", "data")
    assert os.listdir("data") == []


@pytest.mark.parametrize("source", ["backup", "old"])
def test_a_restore_to_a_full_disk_leaves_the_directory_empty(source) -> None:
    """A limit on the size of files stands for the disk."""
    import resource

    Path("data").mkdir()
    before = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (100_000, before[1]))
    try:
        with pytest.raises(StorageError, match="free space") as refusal:
            restore(source, "data")
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, before)
    assert "partial" not in str(refusal.value)
    assert os.listdir("data") == []


def test_a_failed_restore_leaves_none_of_the_folders_that_it_has_made() -> None:
    """The one that was there stays."""
    Path("volume").mkdir()
    with files_limited_to(100_000), pytest.raises(StorageError, match="free space"):
        restore("backup", "volume/shop/node1/data")
    assert os.listdir("volume") == []


def test_an_interrupt_between_two_files_takes_back_the_first(monkeypatch) -> None:
    """The directory is then as it was."""
    Path("data").mkdir()
    rename = Path.rename

    def interrupted(path: Path, target: Path) -> Path:
        if Path("data/memory.sqlite").exists():
            raise KeyboardInterrupt
        return rename(path, target)

    monkeypatch.setattr(Path, "rename", interrupted)
    with pytest.raises(KeyboardInterrupt):
        restore("backup", "data")
    assert os.listdir("data") == []


@pytest.mark.long
def test_no_node_starts_on_a_part_of_a_killed_restore() -> None:
    """The target exists, and the source is a directory. Each repeated restore works, or says what to delete."""
    Path("volume/lost+found").mkdir(parents=True)
    before = state_of("old")
    command = [sys.executable, killed_commands.__file__, "1" if effort.runs(0, 1) else "5", "restore", "old", "volume"]
    done = subprocess.run(command, capture_output=True)
    assert done.returncode == 0, done.stderr.decode()
    assert int(done.stdout) > 10
    assert state_of("old") == before


@pytest.mark.sockets
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_restore_that_waits_for_a_pipe_keeps_others_out_and_can_be_stopped(number) -> None:
    """Its directory is no source, no target, and no place for a node."""
    (address,) = free_addresses(1)

    async def start() -> None:
        async with vsync.Node(address=address, cluster=[address], directory="data"):
            pass

    Path("data").mkdir()
    os.mkfifo("pipe")
    with subprocess.Popen(as_process("restore", "pipe", "data"), stderr=subprocess.PIPE) as waiting:
        try:
            with open("pipe", "wb"):
                with pytest.raises(StorageError, match="another restore is writing to data"):
                    restore("backup", "data")
                for use in (lambda: restore("data", "new"), lambda: asyncio.run(start())):
                    with pytest.raises(StorageError, match=r"the restore into .*data has not finished"):
                        use()
                waiting.send_signal(number)
                assert b"Traceback" not in waiting.communicate(timeout=30)[1]
        finally:
            waiting.kill()
    assert os.listdir("data") == []


@pytest.mark.sockets
def test_a_backup_is_piped_into_a_restore(address) -> None:
    """Through a socket, as with ssh. The report of the backup goes to standard error."""
    one, other = socket.socketpair()
    with one, other:
        writer = subprocess.Popen(as_process("backup", address, "-", "--json"), stdout=one, stderr=subprocess.PIPE)
        reader = subprocess.Popen(as_process("restore", "-", "new", "--json"), stdin=other, stdout=subprocess.PIPE)
    reports = writer.communicate(timeout=60)[1], reader.communicate(timeout=60)[0]
    assert [json.loads(report)["services"] for report in reports] == [{"numbers": 1}] * 2


@pytest.mark.sockets
def test_a_backup_goes_through_a_named_pipe_or_to_a_redirected_descriptor(address, command) -> None:
    """Neither is replaced."""
    os.mkfifo("pipe")
    with ThreadPoolExecutor() as threads:
        reading = threads.submit(restore, "pipe", "new")
        assert command("backup", address, "pipe") == 0
        assert reading.result() == {"numbers": 1}
    assert Path("pipe").is_fifo()
    with open("file", "w+b") as file:
        assert command("backup", address, f"/dev/fd/{file.fileno()}") == 0
        file.seek(0)
        assert restore(f"/dev/fd/{file.fileno()}", "newer") == {"numbers": 1}


@pytest.mark.sockets
def test_a_failed_backup_ends_its_pipe_and_writes_nothing(address, command) -> None:
    """The cluster refuses it, or cannot be reached."""
    os.mkfifo("pipe")
    for arguments in ((address, "pipe", "--without", "unknown"), (free_addresses(1)[0], "pipe")):
        with subprocess.Popen(["cat", "pipe"], stdout=subprocess.PIPE) as reader:
            try:
                assert command("backup", *arguments) == 2
                assert reader.communicate(timeout=30)[0] == b""
            finally:
                reader.kill()


@pytest.mark.sockets
def test_a_stream_that_takes_no_backup_is_an_error(address, command, monkeypatch) -> None:
    """It has no reader, has lost it, or is a terminal."""
    gone, broken = os.pipe()
    os.close(gone)
    terminal = os.openpty()
    for descriptor, message in ((broken, "Broken pipe"), (terminal[1], "is a terminal")):
        assert command("backup", address, f"/dev/fd/{descriptor}") == 2
        assert message in command.err
    os.mkfifo("pipe")
    monkeypatch.setattr(streams, "READER_SECONDS", 0.05)
    assert command("backup", address, "pipe") == 2
    assert "start its reader" in command.err
    for descriptor in (broken, *terminal, os.open("pipe", os.O_RDONLY | os.O_NONBLOCK)):
        os.close(descriptor)


def test_a_backup_follows_a_link_and_replaces_an_empty_file() -> None:
    """Such as one of mktemp. It also goes into a directory that it may not list."""
    Path("box").mkdir(mode=0o300)
    Path("empty").touch()
    Path("link").symlink_to("empty")

    async def work(node):
        (own := Path(node.settings.directory)).chmod(0o777)  # the node becomes that user, too
        own.parent.chmod(0o711)
        with as_a_user():
            for target in ("link", "box/backup"):
                await tools.backup(node, target)

    with_node(work)
    assert Path("link").is_symlink()
    assert restore(["empty", "box/backup"], "new") == {"numbers": 1}


def test_a_backup_says_what_is_wrong_with_its_target() -> None:
    """An earlier backup that it cannot read is not called something else."""
    Path("backup").chmod(0)

    async def work(node):
        for target, message in (("old", "is a directory"), ("backup", "cannot read"), ("no/file", "directory exists")):
            with as_a_user(), pytest.raises(StorageError, match=message):
                await tools.backup(node, target)

    with_node(work)


@pytest.mark.parametrize("without", [["numbers", "numbers"], "numbers"])
def test_a_service_to_leave_out_may_be_named_twice_or_without_a_list(without) -> None:
    """A string is one name, not a collection of letters."""
    assert with_node(lambda node: tools.backup(node, "new", without=without)).services == {}


def test_a_restored_directory_of_logs_is_refused_with_advice_that_works(originals, tmp_path):
    """Its watermarks are those of a restore of its own, and do not show which cluster has written the logs since."""
    data, logs = tmp_path / "data", tmp_path / "logs"
    for directory in (data, logs):
        asyncio.run(tools.restore(originals / "backup", directory))

    async def main(node):
        items = tools.Map(service := tools.Service(node, "numbers"), "items")
        tools.Recovery(service, logs)
        async with service:
            await items.put("later", 1)

    simulate(main, nodes=1, directory=data)
    with pytest.raises(vsync.Refused, match=r"logs only for its logs, name a copy of it without memory\.sqlite"):
        asyncio.run(tools.restore([data, logs], tmp_path / "new"))
    (logs / "memory.sqlite").unlink()
    assert asyncio.run(tools.restore([data, logs], tmp_path / "new")).services == {"numbers": 2}
