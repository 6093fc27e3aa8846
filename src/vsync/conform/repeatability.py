"""Finds out why a program does not repeat a run: it is not deterministic, or its reset forgets too little."""

from __future__ import annotations

from itertools import zip_longest
from typing import Final

import attrs

from vsync.conform.processes import Nodes
from vsync.conform.protocol import HARNESS, Packet, encode, shown
from vsync.conform.results import PROTOCOL_RULE, Failure, RunResult, play
from vsync.conform.run import Step

FRESH_RUNS: Final = 4
"""If so many runs in new processes agree, a different one in used processes is blamed on the reset."""


class NotRepeatable(Exception):
    """Two runs of a scenario differ. If the reset is to blame, `leak` is the run with that failure."""

    def __init__(self, difference: str, leak: RunResult | None = None) -> None:
        super().__init__(difference)
        self.leak = leak


def repeat(nodes: Nodes, earlier: RunResult, *, fresh: bool) -> RunResult:
    """Make a run again, in `fresh` processes or in used ones. Raises NotRepeatable if it is not the same."""
    again = _play(nodes, earlier, fresh=fresh)
    if not (difference := first_difference(earlier.steps, again.steps)):
        return again
    if "reset" not in earlier.features:
        raise NotRepeatable(difference)
    new = [_play(nodes, earlier, fresh=True) for _ in range(FRESH_RUNS)]
    for other in new[1:]:
        if between_new := first_difference(new[0].steps, other.steps):
            raise NotRepeatable(between_new)
    used = again if new[0].steps == earlier.steps else earlier
    sentence = (
        "the program declares the feature reset, but a process that had earlier runs behaves differently from a new "
        "one. Let init forget everything, including counters, or do not declare reset"
    )
    details = tuple(first_difference(new[0].steps, used.steps, ("new process", "used process")).splitlines())
    failure = Failure(
        kind="protocol", rule=PROTOCOL_RULE, sentence=sentence, details=details, is_costly=True, needs_earlier_runs=True
    )
    raise NotRepeatable(difference, attrs.evolve(used, failure=failure))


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


def _play(nodes: Nodes, earlier: RunResult, *, fresh: bool) -> RunResult:
    nodes.end_run(keep=not fresh)
    if not (earlier.failure and earlier.failure.kind == "progress"):
        return play(nodes, earlier.settings, earlier.scenario)
    # The overtime is not among the steps that are compared, and would take most of the time. The earlier
    # sentence still says how long it was.
    again = play(nodes, earlier.settings, earlier.scenario, has_overtime=False)
    if again.failure is None or again.steps != earlier.steps:
        return again
    return attrs.evolve(again, failure=attrs.evolve(again.failure, sentence=earlier.failure.sentence))
