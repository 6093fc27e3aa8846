"""The process in which `vsync grade` tests the stages of one submission (`vsync.learn.course.grading`).

It runs in the copy of the submission. What a student's module prints goes to standard error, so that it cannot mix
with the results.
"""

import contextlib
import io
import os
import re
import resource
import select
import signal
import subprocess
import time
import traceback
from collections.abc import Iterator
from pathlib import Path
from types import FrameType
from typing import Final

import attrs
import msgspec

from vsync.cli.conformance.conform_report import show_failure
from vsync.cli.terminal import Terminal
from vsync.conform.evidence import STEPS, TRACE, save
from vsync.conform.given_runs import replayed
from vsync.conform.results import RunResult
from vsync.conform.search import ProgramTest
from vsync.conform.slicing import sliced
from vsync.conform.stalls import FEWER_FAULTS
from vsync.errors import InputError
from vsync.learn.course.assignments import ASSIGNMENTS
from vsync.learn.course.budgets import excesses
from vsync.learn.course.fixed_runs import first_fixed_failure
from vsync.learn.course.grading import BUILD, OUTPUT_LINES, Task, last_output
from vsync.learn.course.printed_output import print_last, recording, take_printed
from vsync.learn.course.ready_made import protocols_used, tools_used
from vsync.learn.course.report_files import CALLS, OUTPUT, evidence_in
from vsync.learn.course.stages import PASSED, Budget, Search, StageResult, StoreRuns
from vsync.learn.course.store_module import described, loaded, own_frames

FILE_BYTES_MAX: Final = 256 << 20
SENTENCE_MAX: Final = 300
TEXT_MAX: Final = 20_000
_OPTION_OF_CONFORM: Final = re.compile(r"(\. For a program that never writes done)?[,;] (or )?(give|raise) --[a-z-]+")
"""Advice to use an option that a student cannot give."""
SEEDS_PER_STAGE: Final = 10
"""`vsync conform` takes the next seed after each 100 runs, so the seeds of two teachers must lie further apart."""


def main() -> None:
    """Carry out the tasks on standard input."""
    with open(os.dup(0), "rb") as tasks, open(os.dup(1), "wb", buffering=0) as results:
        os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
        os.dup2(2, 1)
        os.environ["COLUMNS"] = "100"
        with contextlib.suppress(ValueError):  # the limit is lower already
            resource.setrlimit(resource.RLIMIT_FSIZE, (FILE_BYTES_MAX, FILE_BYTES_MAX))
        for line in tasks:
            result = _result_of(task := msgspec.json.decode(line, type=Task))
            files = tuple(path.name for path in evidence_in(task.folder))
            sentence, details = _shortened(result.sentence, SENTENCE_MAX), _shortened(result.details, TEXT_MAX)
            results.write(msgspec.json.encode(StageResult(result.status, sentence, details, files)) + b"\n")


def _shortened(text: str, length: int) -> str:
    return (text if len(text) <= length else f"{text[:length]}...").encode(errors="replace").decode()


def _result_of(task: Task) -> StageResult:
    if task.stage == BUILD:
        return _build(task)
    test = ASSIGNMENTS[task.assignment].stages[task.stage - 1].test
    if isinstance(test, StoreRuns):
        from vsync import tools

        with tools_used([getattr(tools, name) for name in test.without], Path.cwd()) as uses, recording():
            result = _store(task, test)
        return StageResult("failed", uses[0], f"{uses[0]}.") if uses else result
    if use := next(protocols_used(task.words, Path.cwd()), None):
        return StageResult("failed", use, f"{use}.")
    try:
        return _search(task, test) if isinstance(test, Search) else _budget(task, test)
    except InputError as error:
        text = _OPTION_OF_CONFORM.sub("", str(error))
        return StageResult("failed", text.splitlines()[0].rstrip("."), text)


def _build(task: Task) -> StageResult:
    tail, size, sentence = b"", 0, ""
    with subprocess.Popen(task.words, bufsize=0, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as build:
        for chunk in _output_until_exit(build):
            tail = (tail + chunk)[-TEXT_MAX:]
            size += len(chunk)
            if size > FILE_BYTES_MAX:
                sentence = f"the build writes more than {FILE_BYTES_MAX >> 20} MiB of output"
                build.kill()
    output = tail.decode(errors="replace").splitlines()[-OUTPUT_LINES:]
    sentence = sentence or f"the build fails with exit code {build.returncode}"
    return StageResult("failed", sentence, "\n".join(output)) if build.returncode else PASSED


def _output_until_exit(process: "subprocess.Popen[bytes]") -> Iterator[bytes]:
    """Yield the output of a process until it exits, even if a background job keeps the pipe open."""
    assert process.stdout is not None
    has_exited = False
    while not has_exited:
        has_exited = process.poll() is not None  # if so, one more read empties the pipe
        if select.select([process.stdout], [], [], 0.05)[0]:
            if not (chunk := process.stdout.read(1 << 20)):
                return
            yield chunk


def _search(task: Task, test: Search) -> StageResult:
    seed, settings = task.seed * SEEDS_PER_STAGE, attrs.evolve(test.settings, memory_mib=task.memory_mib)
    report, until = None, task.wrap_up_time()
    if test.runs:
        left = until - time.monotonic()
        search = ProgramTest(
            task.words, settings, test.runs, None, is_shown=False, folder=lambda: None, shrink_limit=left
        )
        report = search.run(seed)
        search.progress.finish()  # a signal ends the worker, or half a search would pass
    if not (report and report.failed):
        found = first_fixed_failure(task.words, attrs.evolve(test, settings=settings), until)
        if found is None:
            return PASSED
        failed, hint = found
        return _failed_run(task, failed, f"{hint}\n\n" if hint else "")
    warning = "The program is not deterministic, so this run may not repeat.\n"
    return _failed_run(task, report.failed, f"{warning}{report.nondeterminism}\n" if report.nondeterminism else "")


def _budget(task: Task, test: Budget) -> StageResult:
    run = replayed(task.words, attrs.evolve(test.settings, memory_mib=task.memory_mib), test.scenario)
    if run.failure:
        return _failed_run(task, sliced(run))
    if not (found := [*excesses(test, run)]):
        return _budget(task, test.then) if test.then else PASSED
    save(run, task.folder)
    lines = ["The run is correct, but costs too much:", *(f"  - {each}" for each in found), f"{STEPS} has all packets."]
    return StageResult("failed", found[0], "\n".join(lines))


def _failed_run(task: Task, run: RunResult, warning: str = "") -> StageResult:
    assert run.failure is not None
    sentence = run.failure.sentence.replace("(multicast_ok)", "(with begin)")  # as the handouts and starters call it
    sentence = _OPTION_OF_CONFORM.sub("", sentence)
    details = tuple(line for line in run.failure.details if not line.startswith(FEWER_FAULTS))  # the stage sets them
    failure = attrs.evolve(run.failure, sentence=sentence, details=details)
    save(run := attrs.evolve(run, failure=failure), task.folder)
    with contextlib.redirect_stdout(io.StringIO()) as text:
        show_failure(run, Terminal(json=False))
    return StageResult("failed", f"{failure.rule}: {sentence}", warning + text.getvalue().strip())


def _store(task: Task, test: StoreRuns) -> StageResult:
    from vsync.learn.course.store_runs import first_store_failure

    store, until = Path(*task.words).resolve(), task.wrap_up_time()

    def show_place(number: int, frame: FrameType | None) -> None:
        if lines := own_frames(traceback.extract_stack(frame), store):
            print_last("Shortly before the time limit, it was here:", *lines)

    signal.signal(signal.SIGALRM, show_place)
    signal.setitimer(signal.ITIMER_REAL, max(until - time.monotonic(), 0.001))  # 0 would mean never
    try:
        loaded(store)  # an error is then reported without a run
        failure = first_store_failure(store, test, task.seed, until)
    except (Exception, SystemExit) as error:
        sentence, lines = described(error, store)
        output = last_output(take_printed().encode())
        return StageResult("failed", sentence, "\n".join([f"T{sentence[1:]}.", *lines, *output]))
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
    if failure is None:
        return PASSED
    (folder := task.folder).mkdir(parents=True, exist_ok=True)
    for name, text in ((CALLS, failure.calls), (OUTPUT, failure.printed)):
        (folder / name).write_text(text, encoding="utf-8", errors="replace")
    (folder / TRACE).write_bytes(failure.trace)
    return StageResult("failed", failure.sentence, failure.details)


if __name__ == "__main__":
    main()
