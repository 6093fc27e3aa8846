"""Runs `vsync backup` or `vsync restore` again and again, and kills it before another of its I/O calls.

``python killed_commands.py STRIDE ARGUMENTS``; the last argument is the target. After each kill, the target must be as
it was or complete. The program prints the number of kills. With a stride of 5, it takes every fifth call.

If the target is an existing directory, it may also be in a state in which no node starts. Then the calls are those that
change a directory, and from the first file that arrives there, each is taken.
"""

import asyncio
import contextlib
import itertools
import os
import shutil
import signal
import sys
import threading
from pathlib import Path

import pytest

from vsync import StorageError, tools
from vsync.cli import main
from vsync.node.storage.persistent_state import watermarks_in
from vsync.tools.logs.backup_format import BackupReader
from vsync.tools.logs.log import LogFile
from vsync.tools.logs.log_copies import logs_in

CALLS = {"send", "write", "flush", "fsync", "replace", "rename", "mkdir", "rmdir", "execute", "executemany", "close"}
DIRECTORY_CALLS = {"fsync", "replace", "rename", "mkdir", "rmdir"}


def is_killed_at(point: int, arguments: list[str], names: set[str] = CALLS) -> bool:
    def count(frame, event, function) -> None:
        if event == "c_call" and function.__name__ in names and next(calls) == point:
            os.kill(os.getpid(), signal.SIGKILL)

    if not (child := os.fork()):
        calls = itertools.count()
        os.dup2(os.open(os.devnull, os.O_WRONLY), 1)
        threading.setprofile(count)
        sys.setprofile(count)
        os._exit(main(arguments))
    code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    assert code in (0, -signal.SIGKILL), code
    return bool(code)


def check_backup(path: Path) -> None:
    """An earlier backup is there, so there is always a whole one."""
    assert [name for name, _ in BackupReader(path).services()] == ["numbers"]


def check_directory(path: Path) -> None:
    with contextlib.closing(LogFile(logs_in(path)["numbers"])) as file:
        assert (log := file.read()).checkpoint
    assert watermarks_in(path)["view of numbers"] == log.mark.starts << 32 | log.mark.view


def check_and_clear_directory(path: Path) -> None:
    if path.exists():
        check_directory(path)
        shutil.rmtree(path)


def check_and_empty_volume(sources: list[str], path: Path) -> None:
    """Unless it is untouched or complete, no node or service opens it, and a repeated restore completes it."""
    if os.listdir(path) == ["lost+found"]:
        return
    try:
        watermarks_in(path)
    except StorageError:
        with pytest.raises(StorageError, match="run `vsync restore` again"):
            LogFile(path / "numbers.log.sqlite")
        try:
            asyncio.run(tools.restore(sources, path))
        except StorageError as error:
            for name in str(error).partition("delete these, and restore again: ")[2].split(", "):
                (path / name).unlink()
            asyncio.run(tools.restore(sources, path))
    check_directory(path)
    for file in path.glob("*.sqlite*"):
        file.unlink()
    assert os.listdir(path) == ["lost+found"]


def kill_in_volume(arguments: list[str], target: Path, stride: int) -> int:
    with contextlib.redirect_stdout(sys.stderr):
        assert main(arguments) == 0
    check_and_empty_volume(arguments[1:-1], target)
    point, kills = 0, 0
    while (is_killed := is_killed_at(point, arguments, DIRECTORY_CALLS)) or stride > 1:
        if stride > 1 and any(target.glob("*.sqlite")):
            point, stride = point - stride, 1
        check_and_empty_volume(arguments[1:-1], target)
        point, kills = point + stride, kills + is_killed
    return kills


if __name__ == "__main__":
    stride, arguments, target = int(sys.argv[1]), sys.argv[2:], Path(sys.argv[-1])
    if target.is_dir():
        print(kill_in_volume(arguments, target, 2 * stride - 1))
        sys.exit()
    check = check_backup if arguments[0] == "backup" else check_and_clear_directory
    with contextlib.redirect_stdout(sys.stderr):
        assert main(arguments) == 0  # the children then need to import nothing
    check(target)
    for point in range(0, 1000, stride):
        if not is_killed_at(point, arguments):
            break
        check(target)
    assert not list(target.parent.glob(f".{target.name}.*")), "the last run has left the remains of the others"
    print(point // stride)
