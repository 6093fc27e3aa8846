"""When a program under test or an engine has been killed, all that it had started has exited too."""

import os
import signal
import subprocess
import sys
import threading
import time

import pytest

from support.command_line import needs_proc
from vsync.conform.processes import Processes
from vsync.errors import EngineStopped
from vsync.jobs import process_tree
from vsync.modelcheck.tlc.engine_process import EngineRun, execute

fcntl = pytest.importorskip("fcntl")
pytestmark = needs_proc

# All processes share a file lock, which the last of them releases only after its memory. That takes a while.
PROGRAM = """
import fcntl, os, threading, time
fcntl.flock(lock := open("lock", "w"), fcntl.LOCK_EX)
if not os.fork():
    {}
    memory = b"x" * (100 << 20)
    print("ready", flush=True)
time.sleep(60)
"""
CHILDREN = {
    "plain": "pass",
    "own session": "os.setsid()",
    "orphan": "os.fork() and os._exit(0)",
    "orphan in another group": "os.fork() and os._exit(0); os.setpgid(0, 0)",
    "threads": "for _ in range(8): threading.Thread(target=time.sleep, args=[60]).start()",
    "orphan in another session": "os.setsid(); os.fork() and time.sleep(60); os.fork() and os._exit(0)",
}
SUPERVISOR = """
import fcntl, os, time
fcntl.flock(lock := open("lock", "w"), fcntl.LOCK_EX)
for started in range(200):
    if not os.fork():
        os.setsid()
        break
    if started == 1:
        print("ready", flush=True)
    time.sleep(0.05)
time.sleep(60)
"""


def kill_as_program(command, folder):
    with Processes(command, 10_000, str(folder)) as processes:
        processes.start(["n1"])
        while not processes.running["n1"].lines(1):
            pass
        assert is_locked(folder)
        processes.end_run(keep=False)
        assert not is_locked(folder)


def kill_as_engine(command, folder):
    run = EngineRun(engine="engine", subject="nothing", program="Python", stop=threading.Event())
    with pytest.raises(EngineStopped):
        execute(run, command, folder, read=lambda lines: lines and is_locked(folder) and run.stop.set())
    assert not is_locked(folder)


def is_locked(folder):
    with open(folder / "lock") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            return True
    return False


@pytest.mark.parametrize("kill", [kill_as_program, kill_as_engine])
@pytest.mark.parametrize("child", CHILDREN)
def test_descendants_have_released_their_files(kill, child, tmp_path):
    kill([sys.executable, "-S", "-c", PROGRAM.format(CHILDREN[child])], tmp_path)


def test_no_child_escapes_while_its_parent_starts_more(tmp_path, monkeypatch):
    """The killer is slow, as on a loaded host."""

    def late(group, number, killpg=os.killpg):
        time.sleep(0.1 if number == signal.SIGKILL else 0)
        killpg(group, number)

    monkeypatch.setattr(os, "killpg", late)
    kill_as_program([sys.executable, "-S", "-c", SUPERVISOR], tmp_path)


def test_a_zombie_is_not_waited_for(monkeypatch):
    leader = subprocess.Popen(["sleep", "60"], process_group=0)
    with subprocess.Popen(["true"], process_group=leader.pid) as zombie, monkeypatch.context() as patch:
        os.waitid(os.P_PID, zombie.pid, os.WEXITED | os.WNOWAIT)
        patch.setattr(process_tree.time, "sleep", lambda _: pytest.fail("it waits for the zombie"))
        process_tree.kill_tree(leader)
    assert leader.returncode == -9
