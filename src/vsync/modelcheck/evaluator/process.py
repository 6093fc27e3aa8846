"""The evaluator's child process. It answers pickled calls from its standard input, until the input ends.

Its command-line arguments are its temporary folder, the JVM's library, the class path, and the JVM's options.
"""

import contextlib
import gc
import os
import pickle
import re
import shutil
import signal
import sys
import threading
import time
import traceback
from collections.abc import Iterable
from pathlib import Path
from typing import Any, BinaryIO, Final, NoReturn

import jpype
from jpype import JClass, JException

from vsync.errors import InputError
from vsync.modelcheck.evaluator.logs import Logs, definitions_for
from vsync.modelcheck.evaluator.messages import CannotEvaluate, ModelSource, State, TooSlow
from vsync.modelcheck.evaluator.model import Model, Output
from vsync.modelcheck.evaluator.stepper import Stepper
from vsync.modelcheck.evaluator.wording import reason_in
from vsync.modelcheck.tlc.embedded.start import start_jvm

_WATCH_SECONDS: Final = 0.25
_CACHED_BYTES_MAX: Final = 1_000_000
"""The number of bytes of requests and replies after which the caches of converted values are emptied.

As objects, the values take 15 times as much memory.
"""
_ENDING: Final = ("SIGTERM", "SIGHUP", "SIGINT", "SIGQUIT", "SIGUSR1", "SIGALRM")
_WARNING: Final = re.compile(r"^Warning: (.*?)\(Use the -nowarning option.*?$\n?", re.MULTILINE | re.DOTALL)
_OF_PARSER: Final = re.compile(r"\AParsing file .*?^Starting\.\.\. .*?\n", re.MULTILINE | re.DOTALL)


class Server:
    """Handles the parent's calls in the child process.

    The first call is `load_stepper` or `load_logs`. Later calls go to `keep_only`, or to the loaded `Stepper` or
    `Logs`.
    """

    def __init__(self, scratch: Path, answers: BinaryIO) -> None:
        self._scratch, self._answers = scratch, answers
        self._seconds_max = 0  # for each evaluation of the present call
        self._answering = threading.Lock()
        self._evaluation: tuple[float, int] | None = None  # when it began, and how many steps of a log come before it
        self._loaded: Stepper | Logs | None = None
        self._cached_bytes = 0

    def load_stepper(self, source: ModelSource, relation: str, unrecorded: tuple[str, ...]) -> None:
        """Loads a model, and creates the `Stepper` that handles the following calls."""
        self._loaded = Stepper(Model(source, self._scratch, self._output), relation, unrecorded)

    def load_logs(self, source: ModelSource, relation: str) -> None:
        """Loads a trace module in place of any earlier one, and creates the `Logs` that handles the following calls."""
        model = Model(source, self._scratch, self._output, definitions_for(source))
        self._loaded = Logs(model, relation, on_step=self._evaluation_begins)

    def keep_only(self, states: Iterable[State]) -> None:
        """Makes the `Stepper` forget all states except these, and runs Java's garbage collector.

        Without an explicit collection, Java would free the memory only when its heap is full.
        """
        assert isinstance(self._loaded, Stepper), "only that keeps states"
        self._loaded.keep_only(states)
        JClass("java.lang.System").gc()

    def run(self) -> None:
        """Reads calls from standard input and answers them. Ends the process when the input ends."""
        try:
            self._output = Output()
            runtime = JClass("java.lang.Runtime").getRuntime()
            gc.freeze()  # JPype has Python collect whenever Java does, which would go through all modules each time
            while True:
                method, arguments, self._seconds_max = pickle.load(sys.stdin.buffer)
                self._evaluation_begins()
                result, problem = self._result(method, pickle.loads(arguments))
                heap_bytes = int(runtime.totalMemory() - runtime.freeMemory())
                self._note_cached(len(arguments) + self._answer(result, problem, *self._remarks(), heap_bytes))
        except (EOFError, BrokenPipeError):
            self.leave()
        except BaseException:
            traceback.print_exc()
            os._exit(1)  # the caller reads the output, and then removes the folder

    def watch(self) -> NoReturn:
        """Acts as a watchdog: ends this process if an evaluation takes too long, or if the parent process has died."""
        caller = os.getppid()
        while os.getppid() == caller:
            time.sleep(_WATCH_SECONDS)
            evaluation = self._evaluation
            if evaluation and time.monotonic() > evaluation[0] + self._seconds_max:
                problem = TooSlow(f"one evaluation has taken more than {self._seconds_max} seconds")
                problem.index = evaluation[1]
                self._answer(None, problem, [], "", 0)
                break
        self.leave()

    def leave(self) -> NoReturn:
        """Removes the temporary folder, and ends this process."""
        shutil.rmtree(self._scratch, ignore_errors=True)
        os._exit(0)  # TLC leaves threads that the JVM would wait for

    def _evaluation_begins(self, index: int = 0) -> None:
        self._evaluation = time.monotonic(), index

    def _result(self, method: str, arguments: tuple[Any, ...]) -> tuple[Any, Exception | None]:
        try:
            return getattr(self if hasattr(self, method) else self._loaded, method)(*arguments), None
        except InputError as problem:
            return None, problem
        except JException as error:
            return None, CannotEvaluate(self._restored(reason_in(str(error.getMessage() or error))))

    def _remarks(self) -> tuple[list[str], str]:
        """Returns TLC's warnings since the last call, and what the specification has printed."""
        text = self._restored(self._output.take())
        if not text:
            return [], ""
        warnings = [" ".join(each.split()) for each in _WARNING.findall(text)]
        return warnings, _WARNING.sub("", _OF_PARSER.sub("", text))

    def _note_cached(self, size: int) -> None:
        self._cached_bytes += size
        if self._cached_bytes > _CACHED_BYTES_MAX and self._loaded:
            self._loaded.model.values.forget()
            self._cached_bytes = 0

    def _restored(self, text: str) -> str:
        return self._loaded.model.alphabet.restored(text) if self._loaded else text

    def _answer(self, *parts: Any) -> int:
        """Sends a reply to the parent, in the form that `Evaluator.ask` expects, and returns its size in bytes."""
        with self._answering:
            self._evaluation = None
            size = self._answers.write(pickle.dumps(parts))
            self._answers.flush()
        return size


def main(scratch: str, library: str, classes: str, *options: str) -> NoReturn:
    """Starts the JVM, and serves the parent's calls until the process ends.

    The calls are served in one of TLC's own `IdThread` threads, because only those have the registers of `TLCSet`.
    """
    server = Server(Path(scratch), os.fdopen(os.dup(1), "wb"))
    os.dup2(2, 1)  # the JVM writes its own messages there
    for name in signal.Signals.__members__.keys() & _ENDING:
        signal.signal(signal.Signals[name], lambda *_: server.leave())
    options += (f"-Duser.dir={os.getcwd()}",)
    with contextlib.chdir(scratch):  # only there does Java accept its archive of classes
        start_jvm(library, classes, *options)
    JClass("tlc2.util.IdThread")(jpype.JProxy("java.lang.Runnable", inst=server), "evaluator", 0).start()
    server.watch()


if __name__ == "__main__":
    main(*sys.argv[1:])
