"""Imitates Windows on Unix, as far as possible.

Python imports this module when it starts, if its folder is on PYTHONPATH; so do the processes that it starts.

- Modules that only Unix has cannot be imported, and the attributes of `os`, `signal` and others that only Unix has are
  not there for vsync itself. The standard library and other packages, which know where they run, keep them.
- A file cannot be removed, renamed or replaced as long as this process has it open.
- A new file cannot have a name with a character that Windows forbids.
- Who opens a text file, or reads a program's output, has to say how it is encoded.
"""

import importlib.abc
import os
import select
import signal
import socket
import sys
import time
import types
import warnings
from pathlib import Path

MODULES = {"curses", "fcntl", "grp", "posix", "pty", "pwd", "readline", "resource", "syslog", "termios", "tty"}
ATTRIBUTES = {
    os: """chown chroot confstr ctermid fchdir fchmod fchown fork forkpty fstatvfs getegid geteuid getgid getgroups
        getloadavg getpgid getpgrp getpriority getresuid getsid getuid initgroups killpg lchown lockf mkfifo mknod nice
        openpty pathconf pipe2 posix_spawn pread preadv pwrite register_at_fork sched_getaffinity sched_setaffinity
        sendfile setgid setpgid setpriority setsid setuid statvfs sync sysconf tcgetpgrp ttyname uname wait wait3 wait4
        waitid EX_OK WNOHANG WIFEXITED WIFSIGNALED WEXITSTATUS WTERMSIG O_CLOEXEC O_DIRECTORY O_NOFOLLOW O_NONBLOCK""",
    signal: """SIGALRM SIGBUS SIGCHLD SIGCONT SIGHUP SIGIO SIGKILL SIGPIPE SIGPROF SIGQUIT SIGSTOP SIGTSTP SIGTTIN
        SIGTTOU SIGUSR1 SIGUSR2 SIGVTALRM SIGWINCH SIGXCPU SIG_BLOCK SIG_SETMASK SIG_UNBLOCK ITIMER_PROF ITIMER_REAL
        ITIMER_VIRTUAL alarm getitimer pause pthread_kill pthread_sigmask setitimer siginterrupt sigpending sigwait""",
    socket: "AF_UNIX socketpair",
    select: "epoll poll",
    time: "clock_gettime pthread_getcpuclockid tzset",
}
FORBIDDEN = set('<>:"|?*')


class WithoutUnix(importlib.abc.MetaPathFinder):
    """Refuses to import modules that only Unix has."""

    def find_spec(self, fullname, path=None, target=None):
        if fullname in MODULES:
            raise ModuleNotFoundError(f"No module named {fullname!r}, as on Windows", name=fullname)


def hide(module, names):
    """Hides attributes of a module from vsync only."""

    class Hiding(types.ModuleType):
        def __getattribute__(self, name):
            if name in names and sys._getframe(1).f_globals.get("__name__", "").partition(".")[0] == "vsync":
                raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}, as on Windows")
            return types.ModuleType.__getattribute__(self, name)

    module.__class__ = Hiding


def watch(event, arguments):
    """Refuses operations on files that Windows refuses."""
    if event == "open":
        path, _, flags = arguments
        if isinstance(path, str | os.PathLike) and flags & os.O_CREAT and FORBIDDEN & set(Path(path).name):
            raise OSError(22, "Invalid argument, as on Windows", os.fspath(path))
    elif event in ("os.remove", "os.rename"):
        for path in arguments[: 1 if event == "os.remove" else 2]:
            if is_open(path):
                raise PermissionError(13, "Used by another process, as on Windows", os.fspath(path))


def is_open(path):
    """Whether this process has the file open."""
    try:
        wanted = os.stat(path)
    except (OSError, TypeError):
        return False
    for number in os.listdir("/proc/self/fd"):
        try:
            found = os.fstat(int(number))
        except OSError:
            continue
        if (found.st_dev, found.st_ino) == (wanted.st_dev, wanted.st_ino):
            return True
    return False


importlib.import_module("psutil")  # it sees Linux, and so needs `resource`, which it does not on Windows
for loaded in MODULES & sys.modules.keys() - {"posix"}:
    del sys.modules[loaded]
sys.meta_path.insert(0, WithoutUnix())
for owner, hidden in ATTRIBUTES.items():
    hide(owner, frozenset(hidden.split()))
sys.addaudithook(watch)
warnings.filterwarnings("error", category=EncodingWarning, module=r"vsync(\.|$)")
