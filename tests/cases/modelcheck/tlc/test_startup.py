"""The cache on disk makes TLC start sooner, and whatever state it is in, it changes nothing but the time."""

import os
import shutil
import signal
import stat
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from support.plain_tlc import another_jar
from vsync.errors import EngineStopped
from vsync.modelcheck.tlc.installation import find_jar, find_java
from vsync.modelcheck.tlc.jvm import embedding, java_options, prepare_start
from vsync.modelcheck.tlc.repairs import class_path
from vsync.modelcheck.tlc.startup import archive, cache
from vsync.modelcheck.tlc.tlc import TlcVerdict, run_tlc

CONTENT = bytes(range(256)) * 4_000
NEEDS_REPAIRS = r"""---- MODULE M ----
EXTENDS Integers, Sequences
VARIABLE x
Init == x = 1
Next == UNCHANGED x
Inv == Tail([[i \in 1..3 |-> 0] EXCEPT ![2] = x])[1] = 1
====
"""


def flip(path: Path, *positions: int) -> None:
    data = bytearray(path.read_bytes())
    for position in positions:
        data[position] ^= 1
    path.write_bytes(data)


DAMAGE = {
    "empty": lambda path: os.truncate(path, 0),
    "truncated": lambda path: os.truncate(path, path.stat().st_size // 2),
    "a flipped first byte": lambda path: flip(path, 0),
    "a flipped last byte": lambda path: flip(path, -1),
    "many flipped bytes": lambda path: flip(path, *range(100, path.stat().st_size, 1000)),
    "the group may write it": lambda path: path.chmod(0o620),
    "others may write it": lambda path: path.chmod(0o602),
}


@pytest.fixture
def folder(tmp_path, monkeypatch):
    """The folder of the cache, in a home that has none yet."""
    (tmp_path / "home").mkdir()
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    for name in ("XDG_CACHE_HOME", "VSYNC_JAVA", "VSYNC_TLA2TOOLS"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setattr(archive, "_asked", set())
    return tmp_path / "home/.cache/vsync/tlc"


@pytest.fixture(scope="module")
def filled(tmp_path_factory):
    """A cache after two commands."""
    home = tmp_path_factory.mktemp("cache")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_CACHE_HOME", str(home))
        for name in ("VSYNC_JAVA", "VSYNC_TLA2TOOLS"):
            patch.delenv(name, raising=False)
        for _ in range(2):
            patch.setattr(archive, "_asked", set())
            prepare_start()
    return home / "vsync/tlc"


def check(tmp_path: Path, **options) -> None:
    """Check a model that holds only with the repairs."""
    (tmp_path / "M.tla").write_text(NEEDS_REPAIRS)
    (tmp_path / "M.cfg").write_text("INIT Init\nNEXT Next\nINVARIANT Inv\n")
    result = run_tlc(tmp_path / "M.tla", tmp_path / "M.cfg", **options)
    assert result.verdict is TlcVerdict.HOLDS
    assert not result.printed
    assert not result.warnings


def archives_in(folder: Path) -> list[Path]:
    return [path for path in folder.glob("archive-*") if not path.suffix]


# ------------------------------------------------------------------------------------------------- the files


def test_an_entry_comes_back_and_only_its_owner_can_read_it(folder, tmp_path):
    cache.store("entry", CONTENT)
    assert cache.restore("entry", tmp_path / "copy")
    assert (tmp_path / "copy").read_bytes() == CONTENT
    assert stat.S_IMODE(folder.stat().st_mode) == 0o700
    assert stat.S_IMODE((folder / "entry").stat().st_mode) == 0o600


@pytest.mark.parametrize("damage", DAMAGE)
def test_a_damaged_entry_is_not_used_and_can_be_made_again(folder, tmp_path, damage):
    cache.store("entry", CONTENT)
    DAMAGE[damage](folder / "entry")
    assert not cache.restore("entry", tmp_path / "copy")
    assert not (tmp_path / "copy").exists()
    assert not cache.has("entry")


def test_an_entry_is_not_used_under_the_name_of_another(folder, tmp_path):
    cache.store("old", CONTENT)
    (folder / "old").rename(folder / "new")
    assert not cache.restore("new", tmp_path / "copy")


def test_a_folder_that_others_can_write_is_not_read(folder, tmp_path):
    cache.store("entry", CONTENT)
    folder.chmod(0o777)
    assert not cache.restore("entry", tmp_path / "copy")


def test_the_home_of_another_user_is_neither_read_nor_written(folder, tmp_path, monkeypatch):
    cache.store("entry", CONTENT)
    monkeypatch.setattr(os, "geteuid", lambda: os.getuid() + 1)
    cache.store("other", CONTENT)
    assert not cache.restore("entry", tmp_path / "copy")
    assert os.listdir(folder) == ["entry"]


def test_a_shared_temporary_folder_gets_no_cache(folder, tmp_path):
    (tmp_path / "home").chmod(0o1777)
    cache.store("entry", CONTENT)
    assert not os.listdir(tmp_path / "home")


def test_the_working_directory_gets_no_cache(folder, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path / "home")
    monkeypatch.setenv("XDG_CACHE_HOME", "relative")
    cache.store("entry", CONTENT)
    assert not os.listdir(tmp_path / "home")


def test_only_the_files_that_were_used_last_are_kept(folder, tmp_path):
    cache.store("used", b"")
    (folder / "partial-of-a-killed-command").touch()
    for number in range(2 * cache.FILES_MAX):
        for path in folder.iterdir():
            os.utime(path, (0, path.stat().st_mtime - 10))
        assert cache.restore("used", tmp_path / "copy")
        cache.store(f"entry-{number}", b"")
    assert len(os.listdir(folder)) == cache.FILES_MAX
    assert not list(folder.glob("partial-*"))


def test_an_entry_that_others_are_writing_is_read_whole(folder, tmp_path):
    contents = [CONTENT, CONTENT[::-1]]
    cache.store("entry", CONTENT)
    with ThreadPoolExecutor(2) as writers:
        writes = [writers.submit(cache.store, "entry", content) for content in contents * 20]
        while not all(write.done() for write in writes):
            assert cache.restore("entry", tmp_path / "copy")
            assert (tmp_path / "copy").read_bytes() in contents
    assert os.listdir(folder) == ["entry"]


def test_the_second_command_makes_an_entry_and_the_others_leave_it_to_that_for_a_while(folder, monkeypatch):
    assert [cache.is_due("entry") for _ in range(4)] == [False, True, False, False]
    later = time.time() + cache.RETRY_SECONDS + 1
    monkeypatch.setattr(time, "time", lambda: later)
    assert cache.is_due("entry")


# --------------------------------------------------------------------------------------------------- with TLC


@pytest.mark.java
def test_the_first_command_does_not_wait_for_an_archive(folder, tmp_path):
    prepare_start()
    check(tmp_path, brief=True)
    assert list(folder.glob("repairs-*"))
    assert not archives_in(folder)


@pytest.mark.long
@pytest.mark.java
@pytest.mark.parametrize("brief", [False, True])
def test_java_and_jpype_take_the_repaired_classes_from_the_archive(folder, filled, tmp_path, brief):
    shutil.copytree(filled, folder)
    library, classes, *options = embedding(find_jar(), tmp_path, java_options(find_jar(), 4096, brief=brief))
    options.append("-Xlog:class+load")
    program = (
        "import sys, jpype\n"
        "from vsync.modelcheck.tlc.embedded.start import start_jvm\n"
        "start_jvm(*sys.argv[1:])\n"
        "jpype.JClass('tlc2.TLC')()\n"
    )
    with_jpype = [sys.executable, "-c", program, library, classes, *options]
    command, at = (with_jpype, tmp_path) if brief else ([find_java(), *options, "-cp", classes, "tlc2.TLC"], folder)
    done = subprocess.run(command, capture_output=True, text=True, cwd=at, check=False)
    assert " tlc2.TLC source: shared objects file" in done.stdout


@pytest.mark.long
@pytest.mark.java
@pytest.mark.parametrize("damage", [None, "truncated", "many flipped bytes"])
def test_tlc_gives_the_same_verdict_with_a_damaged_cache(folder, filled, tmp_path, damage):
    shutil.copytree(filled, folder)
    for path in folder.iterdir() if damage else ():
        DAMAGE[damage](path)
    check(tmp_path, brief=True)
    assert bool(archives_in(folder)) == (damage is None)


@pytest.mark.long
@pytest.mark.java
def test_tlc_runs_if_the_cache_cannot_be_written_and_no_archive_is_made_in_vain(folder, tmp_path, monkeypatch):
    (tmp_path / "home/.cache").write_text("a file, since root can write any folder")
    monkeypatch.setattr(archive, "_made", lambda *_: pytest.fail("it cannot be stored"))
    prepare_start()
    archive._asked.clear()
    check(tmp_path, brief=True)


@pytest.mark.long
@pytest.mark.java
def test_other_repairs_do_not_get_the_stale_classes(folder, filled, tmp_path, monkeypatch):
    shutil.copytree(filled, folder)
    monkeypatch.setattr(class_path, "REPAIRS", ())
    with pytest.raises(AssertionError, match="HOLDS"):
        check(tmp_path, brief=True)


@pytest.mark.java
def test_another_compiler_does_not_get_the_stale_classes(monkeypatch):
    before = class_path.repairs_entry()
    monkeypatch.setattr(class_path, "_compiler_source", lambda: b"edited")
    assert class_path.repairs_entry() != before


@pytest.mark.java
def test_an_archive_that_java_cannot_use_leaves_no_word_in_the_output(folder, filled, tmp_path):
    """Without compressed pointers, as above 32 GB, Java ignores it."""
    shutil.copytree(filled, folder)
    options = archive.archive_options(find_java(), find_jar(), tmp_path)
    assert options
    command = [find_java(), *options, "-XX:-UseCompressedOops", "-version"]
    done = subprocess.run(command, capture_output=True, text=True, check=True)
    assert "sharing" not in done.stderr
    assert not done.stdout


@pytest.mark.java
def test_an_archive_hides_no_other_warning_of_java(folder, filled, tmp_path):
    shutil.copytree(filled, folder)
    options = archive.archive_options(find_java(), find_jar(), tmp_path)
    assert options
    command = [find_java(), *options, "-XX:+UseSerialGC", "-Xmx32m", "-Xmn64m", "-version"]
    assert "[warning][gc,ergo]" in subprocess.run(command, capture_output=True, text=True, check=True).stdout


@pytest.mark.java
def test_another_tlc_or_a_script_for_java_gets_no_archive(folder, filled, tmp_path):
    shutil.copytree(filled, folder)
    assert not archive.archive_options(find_java(), Path(another_jar(tmp_path)), tmp_path)
    assert not archive.archive_options(tmp_path / "bin" / "java", find_jar(), tmp_path)


@pytest.mark.java
def test_a_run_can_be_stopped_while_the_archive_is_made(folder, tmp_path):
    prepare_start()
    archive._asked.clear()
    stop = threading.Event()
    stop.set()
    with pytest.raises(EngineStopped, match="checked M"):
        check(tmp_path, stop=stop)
    assert not archives_in(folder)


@pytest.mark.java
@pytest.mark.parametrize(("exit_code", "attempts"), [(1, 1), (-signal.SIGKILL, 3)])
def test_a_java_that_refuses_an_archive_is_asked_once_and_one_that_was_killed_again(
    folder, tmp_path, monkeypatch, exit_code, attempts
):
    """Java 17 refuses, and each attempt takes longer than a small model."""
    commands = []
    monkeypatch.setattr(archive, "execute", lambda _, command, *__, **___: (commands.append(command) or exit_code, ""))
    monkeypatch.setattr(cache, "RETRY_SECONDS", -1)
    for _ in range(4):
        archive._asked.clear()
        prepare_start()
    assert len(commands) == attempts
    assert not archive.archive_options(find_java(), find_jar(), tmp_path)


@pytest.mark.long
@pytest.mark.java
def test_nothing_is_left_of_a_command_that_is_killed_while_it_makes_the_archive(folder, tmp_path):
    prepare_start()
    (temporary := tmp_path / "temporary").mkdir()
    code = "from vsync.modelcheck.tlc.jvm import prepare_start; prepare_start()"
    program = subprocess.Popen([sys.executable, "-c", code], env=os.environ | {"TMPDIR": str(temporary)})
    while not any(temporary.glob("*/states")):
        assert program.poll() is None
        time.sleep(0.01)
    program.kill()
    program.wait()
    deadline = time.monotonic() + 20
    while os.listdir(temporary) and time.monotonic() < deadline:
        time.sleep(0.05)
    assert not os.listdir(temporary)
    assert not archives_in(folder)


@pytest.mark.long
@pytest.mark.java
def test_a_model_that_holds_loads_no_module_that_it_does_not_need(tmp_path):
    """These would take a third of the command's time."""
    (tmp_path / "M.tla").write_text(NEEDS_REPAIRS)
    (tmp_path / "M.cfg").write_text("INIT Init\nNEXT Next\nINVARIANT Inv\n")
    code = "import sys; from vsync.cli import main; assert not main(); print(*sys.modules, file=sys.stderr)"
    command = [sys.executable, "-c", code, "models", "M.cfg"]
    done = subprocess.run(command, capture_output=True, text=True, cwd=tmp_path, check=True)
    assert {"vsync.check", "vsync.traces", "msgspec", "tomlkit"}.intersection(done.stderr.split()) == set()
