"""Runs TLC in its distributed mode: a server stores the states, and workers compute them, each in its own JVM.

All of them run on this host, and communicate over 127.0.0.1. With the repairs of the bundled TLC, they listen on no
other address. The workers start when the server is ready, and end with it.

In TLC 2.15, this mode

- silently ignores temporal properties, so models with a property are checked in the ordinary mode, as are those with
  a postcondition;
- evaluates no ASSUME, so the ordinary mode checks these first;
- leaves the warnings about steps, and what these print, in the output of the workers;
- shows a counterexample without the name of the violated invariant, so the ordinary mode must find the same violation
  and name it;
- fails with a null pointer if a worker registers just as the work ends, so such a check is made again;
- always ends with exit code 0, so its output decides: success needs the message that says so.

The mode is described in the help of the TLA+ Toolbox, "Running TLC in Distributed Mode".
"""

from __future__ import annotations

import socket
import threading
import time
from collections.abc import Callable, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path
from typing import Final

import attrs

from vsync.errors import EngineError
from vsync.jobs.interrupts import exit_on_signals
from vsync.modelcheck.tla.configurations import Configuration, read_config
from vsync.modelcheck.tlc.caveats import with_start
from vsync.modelcheck.tlc.engine_process import outputs_in
from vsync.modelcheck.tlc.newer_features import AT_THE_END
from vsync.modelcheck.tlc.tlc import TlcRun, check_start, run_class, run_tlc, scratch_for
from vsync.modelcheck.tlc.tlc_output import (
    Done,
    Progress,
    TlcResult,
    TlcVerdict,
    not_understood,
    progress_in,
    result_of,
    with_worker,
)

SERVER: Final = "tlc2.tool.distributed.TLCServer"
WORKER: Final = "tlc2.tool.distributed.TLCWorker"
ADDRESS: Final = "127.0.0.1"
WORKERS_MIN: Final = 2

_READY, _BEHAVIOUR, _SUCCESS = "@!@!@STARTMSG 7000:", "@!@!@STARTMSG 2121:", "@!@!@STARTMSG 2193:"
_NULL_POINTER: Final = 'because "this.states" is null'
_ATTEMPTS: Final = 6
"""The most attempts at a check in which TLC fails with a null pointer.

On a busy host, about one in ten checks of a tiny model fails in that way.
"""
_REPORT_MS: Final = 500
"""How often the server checks whether it is done."""


def can_be_distributed(config: Path) -> bool:
    """Returns whether TLC's distributed mode can check all the formulas that this configuration lists."""
    return not Configuration.read(config).sections.keys() & {"PROPERTIES", *AT_THE_END}


def run_distributed(
    module: Path,
    config: Path,
    *,
    workers: int,
    deadlock: bool = False,
    heap_mb: int = 1024,
    on_progress: Callable[[Progress], None] | None = None,
    library: Sequence[Path] = (),
    stop: threading.Event | None = None,
    brief: bool = False,
    cache: bool = False,
) -> TlcResult:
    """Checks `module` under `config` in TLC's distributed mode, and returns TLC's verdict.

    This starts a server and `workers` workers, each in a JVM with a heap of `heap_mb`. The other arguments and the
    errors are those of `run_tlc`.

    The distributed mode does not name a violated invariant, so after a violation the model is checked again in the
    ordinary mode. Raises EngineError if that check finds that the model holds.
    """
    assert can_be_distributed(config), "temporal properties would not be checked"
    run = TlcRun(
        module=module.parent.resolve() / module.name,
        config=config.resolve(),
        heap_mb=heap_mb,
        library=tuple(library),
        stop=stop,
        brief=brief,
        cache=cache,
    )
    began = time.monotonic()
    start = check_start(run)
    if start.verdict is not TlcVerdict.HOLDS:
        return start
    for _ in range(_ATTEMPTS):
        with exit_on_signals(), scratch_for(run) as scratch:
            done = _Cluster(run, scratch, workers, on_progress).check(deadlock=deadlock)
            listed = read_config(scratch / "model.cfg")
            of_workers = [outputs_in(path.parent)[0] for path in sorted(scratch.glob("worker*/stdout"))]
        if _NULL_POINTER not in done.stdout + done.stderr:
            break
    if _BEHAVIOUR not in done.stdout:
        result = result_of(done, listed, workers, time.monotonic() - began)
        for output in of_workers:
            result = with_worker(result, output)
        return with_start(attrs.evolve(result, cache=run.has_own_cache), start, is_random=False)
    named = run_tlc(
        module,
        config,
        deadlock=deadlock,
        heap_mb=heap_mb,
        on_progress=on_progress,
        library=library,
        stop=stop,
        brief=brief,
        cache=cache,
    )
    if named.verdict is TlcVerdict.HOLDS:
        raise EngineError(
            f"the two modes of TLC disagree on {module.stem}: the distributed one finds a violation, and the "
            f"ordinary one says: {named.verdict}; report this"
        )
    return attrs.evolve(named, workers=workers, seconds=time.monotonic() - began)


class _Cluster:
    """The server and the workers of TLC's distributed mode, for the check of one model."""

    def __init__(
        self, run: TlcRun, scratch: Path, workers: int, on_progress: Callable[[Progress], None] | None
    ) -> None:
        self.run = run
        self.scratch = scratch
        self.workers = workers
        self.on_progress = on_progress
        self.began = time.monotonic()
        self.finished = threading.Event()
        self.working: list[Future[Done]] = []
        self.decided = False  # whether the server has printed its verdict; then it rejects late workers
        self.lost: Future[Done] | None = None
        self.properties = {
            "java.rmi.server.hostname": ADDRESS,
            f"{SERVER}.port": _free_port(),
            f"{SERVER}.report": _REPORT_MS,
            f"{WORKER}.threadCount": 1,
        }

    def check(self, *, deadlock: bool) -> Done:
        """Run the server and the workers to their end, and return the server's output."""
        arguments = (
            SERVER,
            "-tool",
            *(() if deadlock else ("-deadlock",)),
            "-config",
            "model.cfg",
            self.run.module.stem,
        )
        with ThreadPoolExecutor(self.workers) as pool:

            def read(text: str) -> None:
                if _READY in text:
                    self.working = [pool.submit(self._work, number) for number in range(1, self.workers + 1)]
                self.decided = self.decided or _BEHAVIOUR in text or _SUCCESS in text
                self._check_workers()
                if self.on_progress is not None:
                    for progress in progress_in(text, time.monotonic() - self.began):
                        self.on_progress(progress)

            try:
                return run_class(self.run, self.scratch, arguments, read, properties=self.properties, distributed=True)
            finally:
                self.finished.set()

    def _work(self, number: int) -> Done:
        """Run one worker until the server stops it or ends."""
        directory = self.scratch / f"worker{number}"
        directory.mkdir()
        worker = attrs.evolve(self.run, stop=self.finished)
        return run_class(worker, directory, (WORKER, ADDRESS), properties=self.properties, distributed=True)

    def _check_workers(self) -> None:
        """Raise EngineError if a worker of TLC has ended before the work was done.

        The server rejects workers that arrive after its verdict, and their end is no error. So a worker's end is only
        noted at first. The next call raises the error, unless the server has printed its verdict in the meantime.
        """
        if self.lost is not None and not self.decided:
            raise EngineError(
                not_understood("a worker of TLC", self.lost.result(), "it ended before the work was done")
            )
        ended = (worker for worker in self.working if worker.done())
        self.lost = next((worker for worker in ended if "work completed" not in worker.result().stdout), None)


def _free_port() -> int:
    with socket.socket() as found:
        found.bind((ADDRESS, 0))
        port: int = found.getsockname()[1]
    return port
