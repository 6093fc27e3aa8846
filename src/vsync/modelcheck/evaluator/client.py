"""Starts the evaluator's child process, sends it requests, and ends it.

Each JVM has a process of its own, because TLC stores its tables in static fields, and because an evaluation can be
stopped only by ending the process. The child also exits, and removes its temporary folder, if the parent is killed.
"""

import importlib.util
import os
import pickle
import shutil
import subprocess
import sys
import tempfile
import threading
import weakref
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, cast

from vsync.errors import EngineError
from vsync.jobs.interrupts import deferred_signals
from vsync.jobs.process_tree import OWN_GROUP
from vsync.modelcheck.evaluator.messages import TooSlow
from vsync.modelcheck.tlc.engine_process import disk_needed, engine_environment
from vsync.modelcheck.tlc.installation import find_jar, find_java
from vsync.modelcheck.tlc.jvm import embedding, java_options, prepare_start, same_imports

if TYPE_CHECKING:  # they would load JPype
    from vsync.modelcheck.evaluator.logs import Logs
    from vsync.modelcheck.evaluator.process import Server

SECONDS_MAX: Final = 60
"""The time limit for one evaluation."""
LOADING_SECONDS_MAX: Final = 300
"""The time limit for parsing the modules and computing all their constant definitions."""
HEAP_MB: Final = 1024
_OUTPUT_SHOWN: Final = 1_000
_OPTIONS: Final = (
    "-XX:-DisableExplicitGC",  # see `Server.keep_only`
    "-Xrs",  # signals are left to Python: the JVM would shut down under the thread that evaluates, and crash
    "-XX:+DisableAttachMechanism",  # with -Xrs, that would open a socket in /tmp
    "-XX:-CreateCoredumpOnCrash",
)


class Proxy:
    """A proxy for an object in the child process. It passes each method's name and positional arguments to `send`.

    Cast the proxy to the class of that object, so that the type checker compares each call with the real method.
    """

    def __init__(self, send: Callable[..., object]) -> None:
        self._send = send

    def __getattr__(self, method: str) -> Callable[..., object]:
        return partial(self._send, method)


class Evaluator:
    """A child process with a JVM, in which TLC evaluates the TLA+ module in the file `module`.

    Creating this object starts the process, and raises EngineError if that fails. Requests from several threads are
    handled one at a time. What the specification prints goes to standard error.

    Attributes:
        warnings: The warnings that TLC has given so far. The caller may clear them.
        heap_bytes: How much of Java's heap was in use after the last request, garbage included.
    """

    def __init__(self, module: Path) -> None:
        self.warnings: set[str] = set()
        self.heap_bytes = 0
        self._asking = threading.Lock()
        self._name = module.stem
        self._owner = os.getpid()
        with disk_needed():
            self._scratch = Path(tempfile.mkdtemp(prefix="vsync-evaluator-")).resolve()
        started: list[subprocess.Popen[bytes]] = []
        self._end = weakref.finalize(self, _end, started, self._scratch, self._owner)
        command = _command(self._scratch)
        with deferred_signals():  # otherwise Ctrl-C could leave an unknown process behind
            self._process = _start(command, module.parent, self._scratch)
            started.append(self._process)

    @property
    def is_running(self) -> bool:
        """Whether the evaluator's process can take requests.

        This is false in a forked copy of the caller, because only the process that started the evaluator may use it.
        """
        return self._end.alive and os.getpid() == self._owner

    @property
    def server(self) -> "Server":
        """A proxy for the `Server` in the child process, which loads the module."""
        return cast("Server", Proxy(self.ask))

    @property
    def logs(self) -> "Logs":
        """A proxy for the `Logs` in the child process, which validates logs. Call `server.load_logs` first."""
        return cast("Logs", Proxy(self.ask))

    def close(self) -> None:
        """Kills the child process, and removes its temporary folder."""
        self._end()

    def ask(self, method: str, *arguments: object) -> object:
        """Calls a method in the child process, and returns its result.

        Raises InputError if the request is invalid or TLC cannot evaluate it. Raises TooSlow if an evaluation exceeds
        its time limit, and EngineError if the child has ended. The evaluator is closed after these last two errors, and
        after Ctrl-C.
        """
        __tracebackhide__ = True
        if not self.is_running:
            raise EngineError(f"the evaluator for {self._name} has ended since this run began: start another run")
        with self._asking:
            answer, problem, warnings, printed, self.heap_bytes = self._exchange(method, arguments)
            self.warnings.update(warnings)
            if isinstance(problem, TooSlow):
                self.close()
        if printed:
            print(printed, end="", file=sys.stderr)
        if problem is not None:
            raise problem
        return answer

    def _exchange(self, method: str, arguments: tuple[Any, ...]) -> Any:
        """Sends one request to the child process, and waits for the reply.

        The reply has the result, any exception, the new warnings, the printed text, and the size of the heap in use.
        """
        __tracebackhide__ = True
        assert self._process.stdin is not None, "it is a pipe"
        assert self._process.stdout is not None, "it is a pipe"
        seconds_max = LOADING_SECONDS_MAX if method.startswith("load_") else SECONDS_MAX
        try:
            pickle.dump((method, pickle.dumps(arguments), seconds_max), self._process.stdin)
            self._process.stdin.flush()
            return pickle.load(self._process.stdout)
        except (EOFError, OSError, ValueError, pickle.UnpicklingError):  # ValueError: another thread has closed it
            raise self._error_after_exit() from None
        except BaseException:
            self.close()  # otherwise the next request would get the reply to this one
            raise

    def _error_after_exit(self) -> EngineError:
        """Cleans up after the child process has died, and returns an error that quotes the child's last output."""
        said = ""
        with suppress(OSError):
            said = (self._scratch / "output").read_text(encoding="utf-8", errors="replace").strip()
        self.close()
        if "OutOfMemoryError" in said:
            return EngineError(f"TLC needs more than {HEAP_MB} MB for {self._name}: use smaller constants or values")
        return EngineError(f"TLC's evaluator for {self._name} has ended: {said[-_OUTPUT_SHOWN:] or 'it was killed'}")


def _command(scratch: Path) -> list[str]:
    if importlib.util.find_spec("jpype") is None:
        raise EngineError("TLC's evaluator needs JPype, which is not installed: run `pip install jpype1`")
    jar = find_jar()
    prepare_start()
    options = [*java_options(jar, HEAP_MB, brief=True), *_OPTIONS, f"-XX:ErrorFile={scratch / 'crash.log'}"]
    library, *arguments = embedding(jar, scratch, options)
    if not library:
        raise EngineError(
            f"{find_java()} has no JVM library beside it: set VSYNC_JAVA to a JDK's bin/java, or unset it"
        )
    return [sys.executable, "-P", "-m", "vsync.modelcheck.evaluator.process", str(scratch), library, *arguments]


def _start(command: list[str], folder: Path, scratch: Path) -> "subprocess.Popen[bytes]":
    """Starts the child process in the module's `folder`, so that the specification's relative file names work."""
    temporary = {"TMPDIR": str(scratch)}  # JPype may copy its jar there, and never removes it
    with disk_needed():
        output = (scratch / "output").open("wb")
    with output:
        return subprocess.Popen(
            command,
            cwd=folder,
            env=engine_environment() | same_imports() | temporary,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=output,
            start_new_session=True,
            creationflags=OWN_GROUP,
        )


def _end(started: list["subprocess.Popen[bytes]"], scratch: Path, owner: int) -> None:
    if os.getpid() != owner:
        return
    for process in started:
        with suppress(OSError), process:  # which closes the pipes, and waits
            process.kill()
    shutil.rmtree(scratch, ignore_errors=True)
