"""Repeats a run, to see how reliably it recurs, and why not: the program varies, or its reset forgets too little."""

from __future__ import annotations

import contextlib
from collections.abc import Callable
from itertools import zip_longest
from typing import Final

import attrs

from vsync.conform.processes import Nodes
from vsync.conform.protocol import HARNESS, Packet, encode, shown
from vsync.conform.results import PROTOCOL_RULE, Failure, RunResult, play
from vsync.conform.run import Step

REPEATS: Final = 5
"""How often a run is repeated in used processes, and at most how often in new ones."""
RUNS_VARY: Final = "The same moves can give different runs, as is usual with threads."


@attrs.frozen(kw_only=True)
class Repeats:
    """What the repeats of a run have shown.

    Attributes:
        runs: The repeats.
        difference: Where the first that differs from the original does so; empty if none does.
        leak: If the reset is to blame for that, a run with this failure.
    """

    runs: tuple[RunResult, ...]
    difference: str
    leak: RunResult | None

    @property
    def failed(self) -> RunResult | None:
        """The leak, or else the first repeat that has failed."""
        return self.leak or next((run for run in self.runs if run.failure), None)


class _Late(Exception):
    """Abandons a repeat."""


def repeated(nodes: Nodes, earlier: RunResult, is_late: Callable[[], bool], *, fresh: bool = False) -> Repeats:
    """Repeat a run: once if it passes and comes out the same, and otherwise in both used and new processes.

    With `fresh`, it is only repeated once, in new processes. The repeats end as soon as `is_late` says so.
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
    return Repeats(runs=(*used, *new), difference=difference(), leak=_leak(used, new))


def _leak(used: list[RunResult], new: list[RunResult]) -> RunResult | None:
    """Blame the reset if all new processes agree, and no used one does. Threads would hardly do that by chance."""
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
    """Return a few lines about the first step whose input or outputs differ in two runs; nothing if none does."""
    for number, (one, other) in enumerate(zip_longest(ones, others), 1):
        if one is None or other is None or one.line != other.line:
            return f"One of the runs ends before step {number}."
        if one.outputs == other.outputs:  # its other fields may depend on later steps
            continue
        pair = next(pair for pair in zip_longest(one.outputs, other.outputs) if pair[0] != pair[1])
        written = [shown(output_line(one.node, each)) if each else "nothing" for each in pair]
        lines = [f"In step {number}, {one.node} got {shown(one.line)}", "It wrote:"]
        return "\n".join([*lines, *(f"  {name}: {text}" for name, text in zip(names, written, strict=True))])
    return ""


def output_line(node: str, output: object) -> bytes:
    """Return an output of a node as a line of the protocol."""
    dest, body = (output.dest, output.body) if isinstance(output, Packet) else (HARNESS, encode(output))
    return b'{"src":%b,"dest":%b,"body":%b}\n' % (encode(node), encode(dest), body)
