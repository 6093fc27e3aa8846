"""Runs Apalache, the symbolic model checker of TLA+, as a separate process if it is installed.

It can check two kinds of models:

- *bounded*: no run up to a given length violates the invariant;
- *inductive*: the invariant holds initially, every step preserves it, and it implies the desired property. Then the
  property holds in runs of any length, for these constants. Each of these three claims needs a run of its own.

Apalache is not a dependency. `VSYNC_APALACHE` may name its executable or jar; otherwise `apalache-mc` must be on the
PATH. If it is missing, EngineMissing says what to do.

A verdict counts only if the exit code, the line `EXITCODE` and the line with the outcome agree. A violation also needs
a counterexample in the Informal Trace Format, and so does a deadlock. Apalache reports one if no run can take another
step. A model without a first state would satisfy any invariant, so it gets no verdict.

Apalache runs in a fresh scratch directory, which is removed afterwards.

Spec: `spec/checks/apalache/`. The command line, the exit codes and the files are
those of Apalache's manual ("Running the Tool") and of its source (`ExitCodes`).
"""

import contextlib
import enum
import itertools
import os
import re
import shutil
import time
from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import NamedTuple

import attrs

from vsync.errors import EngineError
from vsync.jobs.interrupts import exit_on_signals
from vsync.modelcheck.apalache.apalache_input import ApalacheInput
from vsync.modelcheck.apalache.itf import NoFirstState, read_itf
from vsync.modelcheck.tla.behaviours import Behaviour
from vsync.modelcheck.tla.library import missing_module
from vsync.modelcheck.tlc.engine_process import EngineRun, disk_needed, execute, scratch_directory
from vsync.modelcheck.tlc.tlc import find_java

COUNTEREXAMPLE = "violation1.itf.json"
"""The file with the first counterexample, in the run directory."""
RUN_TO_DEADLOCK = "violation0.itf.json"
"""The file with the run that leads to a deadlock.

Apalache numbers the file by the violations that it has found so far, and does not count a deadlock as a violation.
"""
NO_DEADLOCK = "--no-deadlock=true"
"""The option that turns the check for deadlocks off."""


class EngineMissing(EngineError):
    """Apalache is not installed."""


class _Rejected(EngineError):
    """Apalache has failed before it began to check: the modules do not parse, for instance, or have wrong types."""


class ApalacheVerdict(enum.StrEnum):
    """The verdict of one run of Apalache."""

    HOLDS = "holds"
    VIOLATED = "violated"
    DEADLOCK = "deadlock reached"


class Question(NamedTuple):
    """One run of Apalache: does `invariant` hold for `length` steps from every state of `init`?

    `options` are further arguments of Apalache.
    """

    name: str
    init: str
    invariant: str
    length: int
    options: tuple[str, ...] = ()

    def arguments(self, *, constants: str, step: str) -> tuple[str, ...]:
        """Returns the command-line arguments for this run of Apalache, without the name of the module's file.

        `constants` names the operator that gives the constants their values, and `step` the next-state relation.
        """
        asked = {"cinit": constants, "init": self.init, "next": step, "inv": self.invariant, "length": self.length}
        return ("check", *(f"--{name}={value}" for name, value in asked.items()), *self.options)


@attrs.frozen(kw_only=True)
class ApalacheResult:
    """The result of one run of Apalache.

    Attributes:
        counterexample: The run that violates the invariant or reaches a deadlock, if there is one.
        itf: The same run as Apalache has written it, in the Informal Trace Format.
        output: What Apalache has printed.
        further: The other counterexamples in that format, if Apalache was asked for several.
    """

    question: Question
    verdict: ApalacheVerdict
    counterexample: Behaviour | None
    itf: bytes | None
    version: str | None
    seconds: float
    output: str = ""
    further: tuple[bytes, ...] = ()


def find_apalache(environment: Mapping[str, str] = os.environ) -> tuple[str, ...]:
    """Returns the command that runs Apalache.

    Raises EngineMissing if there is none, and EngineError if `VSYNC_APALACHE` names a file that cannot be run.
    """
    chosen = environment.get("VSYNC_APALACHE")
    if not chosen:
        found = shutil.which("apalache-mc", path=environment.get("PATH"))
        if found is None:
            raise EngineMissing(
                "Apalache is not installed: get it from https://apalache-mc.org, then put apalache-mc on the PATH "
                "or set VSYNC_APALACHE to its executable or jar"
            )
        return (found,)
    program = Path(shutil.which(chosen, path=environment.get("PATH")) or chosen).absolute()
    if not program.is_file():
        raise EngineError(f"cannot run Apalache, no such file: {program}: correct or unset VSYNC_APALACHE")
    if program.suffix == ".jar":
        return (str(find_java()), "-Xmx4096m", "-jar", str(program))
    if not os.access(program, os.X_OK):
        raise EngineError(f"cannot run Apalache, {program} is not executable: correct or unset VSYNC_APALACHE")
    return (str(program),)


def ask(
    command: tuple[str, ...],
    given: ApalacheInput,
    question: Question,
    *,
    constants: str,
    step: str,
    timeout_seconds: float | None = None,
) -> ApalacheResult:
    """Runs Apalache once on the `given` modules, to check what `question` describes, and returns the result.

    `command` is the result of `find_apalache`. `constants` names the operator that gives the constants their values,
    and `step` the next-state relation.

    Raises EngineTimeout after `timeout_seconds`. Raises EngineError if Apalache gives no verdict or contradicts itself,
    or if the model has no initial state.
    """
    run = partial(_run, command, constants=constants, step=step, timeout_seconds=timeout_seconds)
    try:
        return run(given, question)
    except _Rejected as rejected:
        if given.unpruned is None:
            raise
        # Pruning does not parse TLA+, so it can break a module. The mistake is the author's only if both fail.
        with contextlib.suppress(_Rejected):
            return run(given.unpruned, question)
        raise rejected from None


def _run(
    command: tuple[str, ...],
    given: ApalacheInput,
    question: Question,
    *,
    constants: str,
    step: str,
    timeout_seconds: float | None,
) -> ApalacheResult:
    """Runs Apalache on exactly the `given` modules. Unlike `ask`, this does not retry with the unpruned modules."""
    started = time.monotonic()
    run = EngineRun(
        engine="Apalache",
        subject=f"{given.main}, {question.name}",
        program="Apalache",
        deadline=None if timeout_seconds is None else started + timeout_seconds,
    )
    with exit_on_signals(), scratch_directory("vsync-apalache-") as scratch:
        output = scratch / "run"
        arguments = (
            *question.arguments(constants=constants, step=step),
            f"--run-dir={output}",
            f"--out-dir={scratch / 'out'}",
            str(_written(given, scratch / "spec")),
        )
        path = os.pathsep.join((str(find_java().parent), os.environ.get("PATH", os.defpath)))
        environment = {"TMPDIR": str(scratch), "PATH": path}  # its launcher uses the first Java on the PATH
        exit_code, stdout, stderr = execute(run, (*command, *arguments), scratch, environment=environment)
        if "UnsupportedClassVersionError" in stderr:
            raise EngineError(
                f"{find_java()} is too old for this Apalache: set VSYNC_JAVA to a later Java, or unset it"
            )
        if exit_code and (missing := missing_module(stdout + stderr, given.main)):
            raise EngineError(f"{run.subject}: {missing}")
        verdict = _verdict(run.subject, exit_code, stdout, given.cited(_complaint(stdout, stderr)))
        runs_end = _outcome(stdout) == _RUNS_END
        try:
            if runs_end and question.length == 0:
                raise NoFirstState(f"{run.subject}: no run begins")
            itf, counterexample = _counterexample(run.subject, verdict, output)
        except NoFirstState:
            raise EngineError(
                f"{run.subject}: the model has no first state. Either no state satisfies {question.init}, or no "
                f"constants satisfy both {constants} and each ASSUME: correct the module"
            ) from None
        numbered = (output / COUNTEREXAMPLE.replace("1", str(number)) for number in itertools.count(2))
        further = tuple(path.read_bytes() for path in itertools.takewhile(Path.is_file, numbered))
    if runs_end:
        # Apalache also reports that all runs end early if there is no initial state at all. To rule that out, we repeat
        # the check with length 0, which raises an error for a model without an initial state.
        first = question._replace(length=0)
        _run(command, given, first, constants=constants, step=step, timeout_seconds=timeout_seconds)
    return ApalacheResult(
        question=question,
        verdict=verdict,
        counterexample=counterexample,
        itf=itf,
        version=_first(r"version: *(\S+)", stdout),
        seconds=time.monotonic() - started,
        output=stdout,
        further=further,
    )


def _written(given: ApalacheInput, directory: Path) -> Path:
    """Writes the modules into a new directory, and returns the path of the main one."""
    with disk_needed():
        directory.mkdir()
        for name, text in given.texts.items():
            (directory / f"{name}.tla").write_text(text, encoding="utf-8")
    return directory / f"{given.main}.tla"


# ---------------------------------------------------------------------------------------- what Apalache says

_HOLDS = 0
_VIOLATED = 12
_FAILURES = {
    75: "the specification uses an expression that Apalache cannot evaluate",
    120: "the types are wrong",
    150: "the module does not parse",
    255: "Apalache failed",
}
_RUNS_END = "ExecutionsTooShort"
_CHECKING = "BoundedChecker"
"""The name of Apalache's pass that calls the solver. If the log does not mention it, the check has never begun."""
_OUTCOMES = {
    (_HOLDS, "NoError"): ApalacheVerdict.HOLDS,
    (_HOLDS, _RUNS_END): ApalacheVerdict.HOLDS,
    (_VIOLATED, "Error"): ApalacheVerdict.VIOLATED,
    (_VIOLATED, "Deadlock"): ApalacheVerdict.DEADLOCK,
}


def _verdict(subject: str, exit_code: int, stdout: str, complaint: str) -> ApalacheVerdict:
    """Returns the verdict if exit code and output agree; otherwise raises EngineError."""
    if exit_code not in (_HOLDS, _VIOLATED):
        meaning = _FAILURES.get(exit_code, "that is no exit code that Apalache documents")
        error = _Rejected if exit_code in _FAILURES and _CHECKING not in stdout else EngineError
        raise error(
            f"{subject}: Apalache ended without a verdict, with exit code {exit_code} ({meaning}): "
            f"{complaint}; correct the module or the installation"
        )
    output = "OK" if exit_code == _HOLDS else f"ERROR ({exit_code})"
    outcome = _outcome(stdout)
    verdict = _OUTCOMES.get((exit_code, outcome or ""))
    if _first(r"^EXITCODE: *(.*?) *$", stdout) != output or verdict is None:
        raise EngineError(
            f"{subject}: Apalache's exit code and output disagree, exit code {exit_code} with "
            f"outcome {outcome or 'none'}: {complaint}; run it by hand to see what is wrong"
        )
    return verdict


def _outcome(stdout: str) -> str | None:
    return _first(r"The outcome is: *(\w+)", stdout)


def _counterexample(subject: str, verdict: ApalacheVerdict, output: Path) -> tuple[bytes | None, Behaviour | None]:
    """Reads the counterexample from Apalache's run directory, and returns both its raw text and the parsed run.

    Returns `(None, None)` if the verdict is "holds".

    Raises NoFirstState if the model has no initial state. Apalache reports that as a deadlock, and writes either no
    file or a file with only the constants.
    """
    if verdict is ApalacheVerdict.HOLDS:
        return None, None
    name = RUN_TO_DEADLOCK if verdict is ApalacheVerdict.DEADLOCK else COUNTEREXAMPLE
    if name == RUN_TO_DEADLOCK and not (output / name).exists():
        raise NoFirstState(f"{subject}: no run leads to the deadlock")
    try:
        itf = (output / name).read_bytes()
    except OSError as error:
        raise EngineError(
            f"{subject}: cannot read Apalache's counterexample {name} ({error.strerror}): "
            "use a version that writes the Informal Trace Format (0.18 or later)"
        ) from error
    return itf, read_itf(itf, name=f"{subject}: {name}")


def _first(pattern: str, text: str) -> str | None:
    found = re.search(pattern, text, re.MULTILINE)
    return found[1] if found else None


_LOG_ENTRY = re.compile(r"(.*?) +([EWI])@\d\d:\d\d:\d\d\.\d+$", re.DOTALL | re.MULTILINE)
_ERRORS_MAX = 3
"""How many of Apalache's errors we quote. The first errors name the cause, and later ones follow from them."""


def _complaint(stdout: str, stderr: str) -> str:
    """Returns the first few error messages in Apalache's output, or else the most relevant line of the output.

    Each entry of Apalache's log ends with its level and time, such as `E@12:00:00.000` for an error.
    """
    errors = [" ".join(text.split()) for text, mark in _LOG_ENTRY.findall(stdout) if mark == "E"]
    if errors:
        return " ".join(error[:600] for error in errors[:_ERRORS_MAX])
    lines = [line.strip() for line in f"{stdout}\n{stderr}".splitlines() if not line.startswith("EXITCODE")]
    relevant = [line for line in lines if re.search(r"error|exception|cannot|unsupported", line, re.IGNORECASE)]
    return (relevant or ["it printed nothing", *(line for line in lines if line)])[-1][:300]
