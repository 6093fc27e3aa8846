"""Repeats a run, to find out whether the program behaves the same each time, and if not, why.

There are two reasons for a difference. The program may be nondeterministic, or it may fail to clear its state when a
reused process gets a new `init` (the feature `reset`). On another host there is a third reason: the same command may
start a different program there. `ProgramIdentity` detects that.
"""

from __future__ import annotations

import contextlib
import hashlib
import os
import shutil
import socket
from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import zip_longest
from pathlib import Path
from typing import Final

import attrs

from vsync.conform.processes import Nodes
from vsync.conform.protocol import HARNESS, Action, Packet, encode, shown
from vsync.conform.results import PROTOCOL_RULE, Failure, RunResult, play
from vsync.conform.run import Step
from vsync.errors import InputError

REPEATS: Final = 5
"""How often a run is repeated in reused processes, and the most times that it is repeated in new processes."""
WORKER_TRIES: Final = 20
"""How many attempts a worker gets to reproduce the test's first run.

It gets several, because a program with threads may only have seemed deterministic.
"""
RUNS_VARY: Final = "The same moves can give different runs, as is usual with threads."
_INTERPRETERS: Final = (
    "python", "pypy", "uv", "node", "npx", "deno", "bun", "java", "dotnet", "ruby", "perl", "php", "lua", "elixir",
    "escript", "go", "cargo", "sh", "bash", "env",
)  # fmt: skip
_SCRIPTS: Final = (".py", ".js", ".cjs", ".mjs", ".ts", ".rb", ".go", ".java", ".sh")


@attrs.frozen(kw_only=True)
class Repeats:
    """The outcome of repeating a run several times.

    Attributes:
        runs: The repeats.
        difference: A description of the first difference from the original run; empty if no repeat differs.
        leak: A run with a failure that blames the program's reset, if state that survives a reset causes the
            difference.
    """

    runs: tuple[RunResult, ...]
    difference: str
    leak: RunResult | None

    @property
    def failed(self) -> RunResult | None:
        """The run that shows state surviving a reset, or else the first repeat that has failed, or else None."""
        return self.leak or next((run for run in self.runs if run.failure), None)


class _Late(Exception):
    """Raised to abandon a repeat when the time limit is reached."""


def repeated(nodes: Nodes, earlier: RunResult, is_late: Callable[[], bool], *, fresh: bool = False) -> Repeats:
    """Play the scenario of the run ``earlier`` again, and compare the repeats with the original.

    One repeat is enough if the original passed and the repeat is identical. Otherwise there are several, in both reused
    and new processes. With ``fresh``, there is only one repeat, in new processes. The repeats end as soon as
    ``is_late`` returns True.
    """
    used: list[RunResult] = []
    new: list[RunResult] = []
    # The overtime is not among the steps that are compared, and would take most of the time.
    has_overtime = not (earlier.failure and earlier.failure.kind == "progress")

    def end_if_late() -> None:
        if is_late():
            raise _Late

    def repeat(runs: list[RunResult], total: int) -> None:
        while len(runs) < total:
            end_if_late()
            nodes.end_run(keep=runs is used)
            runs.append(
                play(nodes, earlier.settings, earlier.scenario, has_overtime=has_overtime, before_step=end_if_late)
            )

    def difference() -> str:
        return next(filter(None, (first_difference(earlier.steps, run.steps) for run in (*used, *new))), "")

    with contextlib.suppress(_Late):
        repeat(new if fresh else used, 1)
        if not fresh and (earlier.failure or difference()):
            repeat(used, REPEATS)
            repeat(new, 1)
            if difference():
                repeat(new, REPEATS)
    return Repeats(runs=(*used, *new), difference=difference(), leak=_reset_failure(used, new))


def _reset_failure(used: list[RunResult], new: list[RunResult]) -> RunResult | None:
    """Return a failing run if the repeats show that the program retains state across a reset, and otherwise None.

    The reset is blamed if all runs in new processes are identical, and every run in reused processes differs from them.
    Threads would hardly produce that pattern by chance.
    """
    if len(new) < REPEATS or "reset" not in new[0].features:
        return None
    differences = [first_difference(new[0].steps, run.steps, ("new process", "used process")) for run in used]
    if not all(differences) or any(first_difference(new[0].steps, run.steps) for run in new):
        return None
    sentence = (
        "the program declares the feature reset, but a process that had earlier runs behaves differently from a new "
        "one. Let init forget everything, including counters, or do not declare reset"
    )
    details = tuple(differences[0].splitlines())
    failure = Failure(
        kind="protocol", rule=PROTOCOL_RULE, sentence=sentence, details=details, is_costly=True, needs_earlier_runs=True
    )
    return attrs.evolve(used[0], failure=failure)


def first_difference(ones: list[Step], others: list[Step], names: tuple[str, str] = ("once", "another time")) -> str:
    """Describe the first step at which two runs differ, or return an empty string if they are the same.

    ``names`` has the labels of the two runs in the description.
    """
    for number, (one, other) in enumerate(zip_longest(ones, others), 1):
        if one is None or other is None or one.line != other.line:
            return f"One of the runs ends before step {number}."
        if one.outputs == other.outputs:  # its other fields may depend on later steps
            continue
        # Actions have no effect on a run, and may list a set in any order.
        effective = ([each for each in step.outputs if type(each) is not Action] for step in (one, other))
        pair = next((pair for pair in zip_longest(*effective) if pair[0] != pair[1]), None)
        if pair is None:
            continue
        written = [shown(output_line(one.node, each)) if each else "nothing" for each in pair]
        lines = [f"In step {number}, {one.node} got {shown(one.line)}", "It wrote:"]
        return "\n".join([*lines, *(f"  {name}: {text}" for name, text in zip(names, written, strict=True))])
    return ""


def output_line(node: str, output: object) -> bytes:
    """Return an output of a node as a line of the protocol."""
    dest, body = (output.dest, output.body) if isinstance(output, Packet) else (HARNESS, encode(output))
    return b'{"src":%b,"dest":%b,"body":%b}\n' % (encode(node), encode(dest), body)


@attrs.frozen(kw_only=True)
class ProgramIdentity:
    """A fingerprint of the user's program, with which a worker on another host checks that it runs the same program.

    The runs of a worker with a different program would say nothing about the user's program.

    Attributes:
        files: A digest of each file of the program. The digests reveal an edit that only a rare run would reach.
        first: The test's first run. Repeating it reveals differences in libraries, environment variables and the like.
        is_exact: Whether every repeat of the first run was identical on the user's host.
    """

    files: Mapping[Path, str]
    first: RunResult
    is_exact: bool

    @classmethod
    def of(cls, words: Sequence[str], nodes: Nodes, first: RunResult, *, is_repeatable: bool) -> ProgramIdentity:
        """Compute the fingerprint of the program on this host. ``words`` is the program's command line."""
        before = _digests(_files_of(words), Path())
        is_exact = is_repeatable
        for _ in range(REPEATS if is_repeatable else 1):
            is_exact &= not repeated(nodes, first, lambda: False, fresh=True).difference
        after = _digests(before, Path())  # a file that the program writes is no part of it
        return cls(files=dict(sorted(before.items() & after.items())), first=first, is_exact=is_exact)

    def require_same(self, nodes: Nodes, folder: Path) -> None:
        """Raise InputError if the worker's copy of the program differs from the user's.

        ``nodes`` runs the worker's copy, and ``folder`` is its working directory.
        """
        if difference := self._difference(nodes, folder):
            raise InputError(
                f"the worker on {socket.gethostname()} runs another program than this host: give it the same files "
                f"and environment variables.\n{difference}"
            )

    def _difference(self, nodes: Nodes, folder: Path) -> str:
        for path, digest in _digests(self.files, folder).items():
            if digest != self.files[path]:
                return f"Its {path} differs."
        for _ in range(WORKER_TRIES):
            nodes.end_run(keep=False)
            run = play(nodes, self.first.settings, self.first.scenario)
            if run.failure and len(run.steps) == 1:
                return "\n".join([f"It does not start there: {run.failure.sentence}.", *run.failure.details])
            if {*run.features} != {*self.first.features}:
                return f"It declares the features {[*run.features]} there, but {[*self.first.features]} here."
            difference = first_difference(self.first.steps, run.steps, ("here", "there")) if self.is_exact else ""
            if not difference or (run.failure and run.failure.is_costly):
                break
        return difference


def _files_of(words: Sequence[str]) -> set[Path]:
    """Return the files that make up a program: the files in its command line, and the source files beside a script.

    An interpreter such as `python` is left out, because it may differ from host to host.
    """
    named = {Path(word) for word in words[1:] if os.path.isfile(word)}
    # An adapter may well be called `./node`.
    is_own = os.path.isfile(words[0]) and Path(words[0]).resolve().is_relative_to(Path.cwd())
    if is_own or len(words) == 1 or Path(words[0]).name.rstrip("0123456789.") not in _INTERPRETERS:
        named.add(Path(words[0]))
    scripts = [path for path in named if path.suffix in _SCRIPTS]
    return named | {other for path in scripts for other in path.parent.glob(f"*{path.suffix}")}


def _digests(paths: Iterable[Path], folder: Path) -> dict[Path, str]:
    """Return the SHA-256 digest of each file, with relative paths resolved in ``folder``.

    A file that cannot be read is left out. If the program needs that file, its first run will show the difference.
    """
    digests = {}
    for path in paths:
        installed = None if (folder / path).is_file() else shutil.which(path)
        with contextlib.suppress(OSError), open(installed or folder / path, "rb") as file:
            digests[path] = hashlib.file_digest(file, "sha256").hexdigest()
    return digests
