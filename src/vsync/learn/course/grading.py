"""Grades one submission: builds it, and has a worker process test each stage within limits of time and memory.

The worker reads a `Task` from each line of its input, and answers with a line that has the `StageResult`. A worker that
exceeds a limit is killed with all that it has started, and the next stage gets a new one. Where the host
can make one, each worker runs in a `sandbox`.
"""

from __future__ import annotations

import os
import re
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Final

import attrs
import msgspec

from vsync.conform.processes import Processes
from vsync.conform.protocol import Misbehaviour, shown
from vsync.jobs.interrupts import cause_of
from vsync.learn.course.copies import BadSubmission, check_room, readable
from vsync.learn.course.go_cache import give_go_cache
from vsync.learn.course.report_files import collect_evidence, evidence_folder
from vsync.learn.course.sandbox import Sandbox
from vsync.learn.course.stages import PASSED, Assignment, StageResult
from vsync.learn.course.submissions import MissingCompiler, Program, Submission, made_runnable, program_of, unpack

BUILD: Final = 0
"""In place of the number of a stage: build the program."""
OUTPUT_LINES: Final = 30
WRAP_UP_SECONDS: Final = 10
_WORKER: Final = "worker"
_NOT_FOUND: Final = re.compile(r"(?<![\w.+/-])([\w.+-]+)['\u2019]?: (?:(?:command )?not found|No such file)")
"""What a shell, `env` or `make` says of a missing command. A sandbox has no other language than English."""


class Task(msgspec.Struct, frozen=True):
    """What a worker is to do in the folder of a program. It writes the files of a failing run into `evidence`.

    The command and the path are bytes, because names of files need not be UTF-8. The worker is killed at the
    `deadline`, a value of `time.monotonic`, which is the same clock in all processes of a host.
    """

    assignment: str
    stage: int
    command: tuple[bytes, ...]
    seed: int
    deadline: float
    memory_mib: int
    evidence: bytes

    @property
    def words(self) -> list[str]:
        """The command; for a store, only the name of its file."""
        return [*map(os.fsdecode, self.command)]

    @property
    def folder(self) -> Path:
        """The folder for the evidence."""
        return Path(os.fsdecode(self.evidence))

    def wrap_up_time(self) -> float:
        """Return when to stop shrinking a failing run, so that its report is ready before the deadline."""
        return self.deadline - min(WRAP_UP_SECONDS, (self.deadline - time.monotonic()) / 4)


@attrs.frozen(kw_only=True)
class Exam:
    """How submissions are graded.

    Attributes:
        assignment: What they solve.
        worker: The command that starts a worker.
        scratch: A folder for the copies. Its path has no links.
        seed: It determines the random runs.
        seconds: The limit for the build and for each stage, in real time.
        memory_mib: The limit for the worker together with all nodes.
        only: The stages to test, whether or not those before them pass. By default, all.
        sandbox: What confines the workers, if anything.
    """

    assignment: Assignment
    worker: tuple[str, ...]
    scratch: Path
    seed: int
    seconds: float
    memory_mib: int
    only: tuple[int, ...] = ()
    sandbox: Sandbox | None = None


@attrs.frozen(kw_only=True)
class Grade:
    """The result of a submission.

    `problem` says why no stage could be tested, if that is so. `file` is the place of the program in the submission,
    and `folder` is where `program` can be run, from the top of the submission, unless that is inside an archive.
    """

    name: str
    assignment: Assignment
    stages: dict[int, StageResult]
    seconds: float
    problem: StageResult | None = None
    program: Program | None = None
    file: str | None = None
    folder: Path | None = None
    lacks_compiler: bool = False

    def points_of(self, number: int) -> int:
        """Return the points that a stage has earned."""
        return self.assignment.stages[number - 1].points if self.stages[number].status == "passed" else 0

    @property
    def points(self) -> int:
        """The points of all stages that have passed."""
        return sum(map(self.points_of, self.stages))

    @property
    def first_failure(self) -> str:
        """One line about the first thing that went wrong; empty if nothing did."""
        failed = (f"stage {n}: {result.sentence}" for n, result in self.stages.items() if result.status == "failed")
        return self.problem.sentence if self.problem else next(failed, "")


def graded(exam: Exam, name: str, source: Submission, report: Path, *, may_be_partial: bool = False) -> Grade:
    """Grade a submission, and write the files of each failing run into a folder `stage-N` of the new `report`.

    With `may_be_partial`, Ctrl-C or SIGTERM after a failed stage does not raise. The remaining stages are skipped
    instead, so that the failure can be reported and saved.

    Raises EngineError if a full disk may have cost it points.
    """
    began, assignment = time.monotonic(), exam.assignment
    numbers = exam.only or range(1, len(assignment.stages) + 1)
    results: dict[int, StageResult] = {}
    problem = program = copy = None
    lacks_compiler = False
    with tempfile.TemporaryDirectory(dir=exam.scratch, ignore_cleanup_errors=True) as folder:
        scratch = Path(folder)
        try:
            copy = unpack(source, scratch / "copy", assignment.kind)
            program = None if assignment.is_in_python else program_of(copy.main)
            main = made_runnable(copy.main, assignment.kind)
            results = _tested(exam, name, main, numbers, scratch, may_be_partial=may_be_partial)
        except BadSubmission as error:
            problem = StageResult("failed", readable(str(error)))
            lacks_compiler = isinstance(error, MissingCompiler)
        else:
            problem = results.pop(BUILD, None)
            for number in results:
                collect_evidence(evidence_folder(scratch, number), evidence_folder(report, number))
    stages = {number: results.get(number, StageResult("skipped", "there is no program to test")) for number in numbers}
    seconds = time.monotonic() - began
    return Grade(
        name=name,
        assignment=assignment,
        stages=stages,
        seconds=seconds,
        problem=problem,
        program=program,
        file=readable(copy.origin) if copy else None,
        folder=copy.folder if copy else None,
        lacks_compiler=lacks_compiler,
    )


def _tested(
    exam: Exam, name: str, main: Path, numbers: Sequence[int], scratch: Path, *, may_be_partial: bool
) -> dict[int, StageResult]:
    """Return the result of each stage, or only that of a build that fails. Raises MissingCompiler."""
    build, run = ((), (main.name,)) if exam.assignment.is_in_python else program_of(main)
    if exam.sandbox is None:
        workers = Processes(("env", f"TMPDIR={scratch}", *exam.worker), exam.memory_mib, str(main.parent))
    else:
        workers = Processes(exam.sandbox.command(exam.worker, scratch, main.parent), exam.memory_mib)
        _check_commands(exam.sandbox, [word for word in (*build[:1], run[0]) if word in ("go", "node")])
        if sources := [*filter(Path.is_file, main.parent.rglob("*.go"))]:
            give_go_cache(exam.sandbox, sources, exam.scratch, scratch)

    def result_of(number: int, command: Sequence[str]) -> StageResult:
        result = _carry_out(workers, exam, number, command, scratch)
        if result != PASSED:
            check_room(exam.scratch, name)
            if exam.sandbox:
                _check_commands(exam.sandbox, [*dict.fromkeys(_NOT_FOUND.findall(result.details))])
        return result

    results: dict[int, StageResult] = {}
    try:
        with workers:
            if build and (built := result_of(BUILD, build)) != PASSED:
                return {BUILD: built}
            for number in numbers:
                results[number] = _skipped(exam, number, results) or result_of(number, run)
    except KeyboardInterrupt as stop:
        has_failed = any(result.status == "failed" for result in results.values())
        if not (may_be_partial and has_failed):
            raise
        untested = StageResult("skipped", f"not tested, because of {cause_of(stop)}")
        return {number: results.get(number, untested) for number in numbers}
    return results


def _check_commands(sandbox: Sandbox, commands: Sequence[str]) -> None:
    """Raise MissingCompiler if a program needs a command that only the sandbox lacks: it is not the student's fault."""
    for command in filter(sandbox.lacks, commands):
        raise MissingCompiler(
            f"the program needs {command}, but the sandbox can run that command only if it is installed in /usr. "
            "Install it there, or pass --unconfined to grade without the sandbox"
        )


def _skipped(exam: Exam, number: int, results: dict[int, StageResult]) -> StageResult | None:
    needed = () if exam.only else exam.assignment.stages[number - 1].after
    missing = [str(earlier) for earlier in needed if results[earlier].status != "passed"]
    return StageResult("skipped", f"needs stage {' and '.join(missing)}") if missing else None


def _carry_out(workers: Processes, exam: Exam, number: int, command: Sequence[str], scratch: Path) -> StageResult:
    words, evidence = tuple(map(os.fsencode, command)), os.fsencode(evidence_folder(scratch, number))
    workers.start([_WORKER])
    worker, deadline = workers.running[_WORKER], time.monotonic() + exam.seconds
    task = Task(exam.assignment.name, number, words, exam.seed, deadline, exam.memory_mib, evidence)
    what = "the build" if number == BUILD else "the test"
    try:
        worker.send(msgspec.json.encode(task) + b"\n")
        while (left := deadline - time.monotonic()) > 0:
            for line in worker.lines(left):
                return msgspec.json.decode(line, type=StageResult)
        sentence = f"{what} takes more than {exam.seconds:g} s"
    except Misbehaviour as error:
        sentence = f"{what} {str(error).partition('. ')[0]}"
    except msgspec.DecodeError:
        sentence = "the program disturbs the process that tests it"
    details = [f"{sentence[0].upper()}{sentence[1:]}.", *last_output(bytes(worker.stderr))]
    workers.end_run(keep=False)
    return StageResult("failed", sentence, "\n".join(details))


def last_output(printed: bytes) -> list[str]:
    """Return the lines of a report that show the end of an output, if there is any."""
    lines = [f"  {shown(line)}" for line in printed[-(1 << 14) :].splitlines()[-OUTPUT_LINES:]]
    return ["Its last output:", *lines] if lines else []
