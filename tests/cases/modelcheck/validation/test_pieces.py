"""Cutting a trace into pieces, and shortening the histories, changes no verdict of TLC."""

from __future__ import annotations

import asyncio
import contextlib
import copy
import json
import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any

import attrs
import pytest

from vsync import Node
from vsync.files.locate import spec_file, traces_directory
from vsync.modelcheck.tla.tla_source import outline, read_module
from vsync.modelcheck.tlc.shared_jvm import SharedJvm
from vsync.modelcheck.tlc.tlc import find_jar
from vsync.modelcheck.validation import piece_modules, pieces, protocol
from vsync.modelcheck.validation.by_value import OPERATORS, with_arguments_bound
from vsync.modelcheck.validation.node_steps import as_one_run
from vsync.modelcheck.validation.piece_modules import Piece, Recorded
from vsync.modelcheck.validation.pieces import Replayer
from vsync.modelcheck.validation.pruning import pruned
from vsync.modelcheck.validation.recorded import system
from vsync.modelcheck.validation.recorded.packed import BLOCK_ITEMS, OPEN_BLOCKS_MAX, PackedLines
from vsync.modelcheck.validation.recorded.state_transfer import TRACE_STATE_TRANSFER
from vsync.modelcheck.validation.recorded.system import TRACE_SYSTEM
from vsync.modelcheck.validation.recorded.writing import Writer
from vsync.testing import simulate
from vsync_dev.bench.long_run import long_run

Lines = list[Any]


@pytest.fixture
def jvm() -> Iterator[SharedJvm]:
    with contextlib.closing(SharedJvm()) as shared:
        yield shared


def numbered(trace: bytes) -> Lines:
    return [(number, json.loads(line)) for number, line in enumerate(trace.splitlines()[1:], start=2) if line]


@cache
def logs(multicasts: int) -> Lines:
    return numbered(long_run(multicasts, nodes=2))


def run_of(multicasts: int, prefix: int | None = None) -> Lines:
    return [line for _, line in as_one_run(logs(multicasts), prefix)]


def stored(pattern: str) -> list[Lines]:
    paths = sorted(traces_directory().glob(pattern))
    return [[*map(json.loads, path.read_text(encoding="utf-8").splitlines()[1:])] for path in paths]


def written(lines: Lines, writer: Writer = TRACE_SYSTEM) -> Recorded:
    (part,) = protocol._parts(writer, lines)
    return part


@pytest.mark.java
@pytest.mark.parametrize(
    "where",
    ["after a cut", *(pytest.param(each, marks=pytest.mark.long) for each in ("start", "before a cut", "end"))],
)
@pytest.mark.main
def test_a_changed_step_is_rejected_at_its_line(where: str, jvm: SharedJvm, monkeypatch: pytest.MonkeyPatch) -> None:
    """Also if it is the first or the last step of its piece."""
    lines = copy.deepcopy(run_of(4))
    numbers = [number for number, line in enumerate(lines, start=2) if "epoch" in line.get("variables", {})]
    number = {"start": numbers[0], "end": numbers[-1]}.get(where, numbers[len(numbers) // 2])
    lines[number - 2]["variables"]["clock"] += 1
    part = written(lines)
    index = part.lines.index(number)
    monkeypatch.setattr(pieces, "PIECE_LINES_MAX", {"after a cut": index, "before a cut": index + 1}.get(where, 150))
    Replayer(jvm=jvm).check([part])
    assert part.rejected[0] == number
    assert "clock" in part.rejected[1]


@pytest.mark.java
@pytest.mark.long
@pytest.mark.parametrize("action", ["Abcast!DeliverInOrder", "Groups!Deliver", None])
def test_a_forgotten_message_is_not_delivered_again(action: str | None, jvm: SharedJvm, monkeypatch) -> None:
    """Neither by a step of either layer, nor as an event, although the state has no sign of it any more."""
    lines = run_of(30)
    places = [
        n for n, line in enumerate(lines) if line.get("action") == action and line.get("event", "deliver") == "deliver"
    ]
    places = [n for n in places if (lines[n].get("site") or lines[n].get("process", "")).startswith("1.")]
    first, last = lines[places[0]], lines[places[-1]]
    again = last | {key: first[key] for key in ("arguments", "message", "sender") if key in first}
    lines[places[-1]] = again
    monkeypatch.setattr(pieces, "PIECE_LINES_MAX", 300)
    part = written(lines)
    Replayer(jvm=jvm).check([part])
    assert part.rejected[0] == places[-1] + 2


@pytest.mark.java
@pytest.mark.parametrize(
    "writer", [pytest.param(TRACE_SYSTEM, marks=pytest.mark.long), TRACE_STATE_TRANSFER], ids=lambda w: w.module
)
def test_the_state_does_not_grow_with_the_messages(writer: Writer, jvm: SharedJvm, monkeypatch) -> None:
    """That is what keeps the cost of a step the same."""
    part = written(run_of(100), writer)
    monkeypatch.setattr(pieces, "PIECE_LINES_MAX", len(part.lines) // 4 + 1)
    accepted: list[Piece] = []
    Replayer(jvm=jvm, on_accepted=accepted.append).check([part])
    assert part.rejected is None
    early, _, late = (len("".join(piece.states)) for piece in accepted[1:])
    assert late < 1.5 * early


@pytest.mark.java
@pytest.mark.long
def test_the_modules_accept_their_traces_in_pieces(jvm: SharedJvm, monkeypatch: pytest.MonkeyPatch) -> None:
    """All kinds of values in their states survive being printed and read. The folder's test has the other modules."""
    traces = [*stored("good/*/*.jsonl"), run_of(4)]
    checked = 0
    for writer in protocol.WRITERS:
        parts = [part for trace in traces for part in protocol._parts(writer, trace) if 10 < len(part.lines) < 600]
        for part in parts[:1]:
            monkeypatch.setattr(pieces, "PIECE_LINES_MAX", len(part.lines) // 3 + 1)
            assert protocol.accepted_parts([part], jvm) == [True], writer.module
            checked += 1
    assert checked >= 8


@pytest.mark.long
@pytest.mark.java
def test_another_jar_gets_the_pieces_too(monkeypatch: pytest.MonkeyPatch) -> None:
    """It cannot run in the shared JVM."""
    monkeypatch.setenv("VSYNC_TLA2TOOLS", str(find_jar()))
    monkeypatch.setattr(pieces, "PIECE_LINES_MAX", len(written(run_of(4), TRACE_STATE_TRANSFER).lines) - 3)
    steps = [line for line in run_of(4) if line.get("action", "").startswith("StateTransfer!")]
    progress: list[tuple[int, int]] = []
    (result,) = protocol.check_protocol_with_tlc([steps], on_steps=lambda *counts: progress.append(counts))
    assert result.accepted
    assert progress == [(len(steps), 0), (0, len(steps) - 3), (0, 3)]


async def one_sender(node: Node) -> None:
    async with node.join("chat") as group:
        await asyncio.sleep(0.3)
        for number in range(3 if node.number == 1 else 0):
            await group.cbcast(number)
            await asyncio.sleep(0.05)
        await asyncio.sleep(0.3)


def with_flushes() -> list[Lines]:
    """Beginnings of a run, with and without a flush of its first message at their end.

    That flush returns too early; then rightly, two messages later; and then although a member has failed and missed it.
    """
    run = [line for _, line in as_one_run(numbered(simulate(one_sender, nodes=2, steps=True).traces[0]))]
    first, *_, last = (n for n, line in enumerate(run) if line.get("action") == "Groups!Deliver")
    assert run[first]["site"] == "1.1"
    assert run[last]["site"] == "2.1"
    flush = run[first] | {"action": "Groups!ReturnFlush", "arguments": {"p": "1.1.1", "n": 1, "ticket": 1}}
    fails = run[last] | {"action": "Groups!ProcessFails", "arguments": {"p": "2.1.1"}}
    early, later = run[: first + 1], run[first + 1 : last + 1]
    return [lines + end for lines in (early, early + later, [*early, fails, *later]) for end in ([], [flush])]


@pytest.mark.java
@pytest.mark.long
def test_short_histories_give_the_verdicts_of_whole_ones(jvm: SharedJvm, monkeypatch: pytest.MonkeyPatch) -> None:
    """Shortened after every step, or never and with the specification's text as it is: each trace gets equally far."""
    traces = [*stored("good/groups/*.jsonl"), *stored("forbidden/groups/*.jsonl"), *stored("forbidden/system/*.jsonl")]
    traces += with_flushes()
    monkeypatch.setattr(system.boundary, "with_boundary", iter)  # nobody has called those flushes

    def rejected_lines(writer: Writer) -> list[int | None]:
        parts = [part for trace in traces for part in protocol._parts(writer, trace)]
        Replayer(jvm=jvm).check(parts)
        return [part.rejected and part.rejected[0] for part in parts]

    monkeypatch.setattr(system, "SHORTEN_EVERY", 1)
    with_short = rejected_lines(TRACE_SYSTEM)
    monkeypatch.setattr(system, "SHORTEN_EVERY", 10**9)
    monkeypatch.setattr(piece_modules, "OPERATORS", {})
    kept = {name: by for name, by in TRACE_SYSTEM.replaced.items() if name not in system.OF_SHORT_HISTORIES}
    assert with_short == rejected_lines(attrs.evolve(TRACE_SYSTEM, replaced=kept))
    assert [line is None for line in with_short[-6:]] == [True, False, True, True, True, False]


@pytest.mark.java
@pytest.mark.long
def test_each_prefix_of_a_run_is_accepted() -> None:
    """Wherever it ends: amid a join, between a step and its effects, or between a step and its event."""
    ends = range(1, len(logs(2)), 3)
    results = protocol.check_protocol_with_tlc(run_of(2, end) for end in ends)
    assert [(end, result) for end, result in zip(ends, results, strict=True) if not result.accepted] == []
    assert results[-1].steps > 100


def test_arguments_are_bound_only_where_that_keeps_the_meaning() -> None:
    """Each listed operator exists, and primes nothing but variables."""
    for module, names in OPERATORS.items():
        for name in names:
            definition = read_module(spec_file(f"{module}.tla")).definitions[name]
            assert set(re.findall(r"(\w*)'", definition.body)) <= {"log", "waiting", "history"}
            assert not re.search("UNCHANGED|ENABLED", definition.body)
    assert "LET said == let_" in with_arguments_bound(read_module(spec_file("Groups.tla")))


def test_pruning_keeps_what_is_reached_in_its_place() -> None:
    """Also through an instance or an assumption, but not through a comment, a string or a theorem."""
    text = (
        "---- MODULE M ----\nI == INSTANCE N WITH x <- A\nA == 1\nB(p,\n  q) ==\n    2\nC == 3\nASSUME C > 0\n"
        'THEOREM B(1, 2)\nNext == (* B *) I!Step("B")\n===='
    )
    (module,) = pruned((outline(Path("M.tla"), text),), "NEXT Next")
    assert [*module.definitions] == ["I", "A", "C", "Next"]
    assert module.text.splitlines()[3:10] == ["", "", "", "C == 3", "ASSUME C > 0", "", 'Next ==         I!Step("B")']


@pytest.mark.java
@pytest.mark.long
def test_tlc_gets_the_whole_modules_only_if_it_cannot_parse_the_pruned_ones(monkeypatch) -> None:
    """It can parse those of the specification."""
    shared, run_tlc = [], pieces.run_tlc
    monkeypatch.setattr(
        pieces, "run_tlc", lambda *given, **named: shared.append(named["jvm"]) or run_tlc(*given, **named)
    )
    assert all(each.accepted for each in protocol.check_protocol_with_tlc([run_of(2)]))
    assert None not in shared
    monkeypatch.setattr("vsync.modelcheck.validation.piece_modules.pruned", lambda modules, _: pruned(modules, ""))
    assert all(each.accepted for each in protocol.check_protocol_with_tlc(stored("good/link/*.jsonl")))
    assert None in shared


def test_packed_lines_equal_the_originals() -> None:
    """In any order of use, also from more blocks than stay unpacked."""
    lines = [
        {"site": ["", "1.1", None, 7][n % 4], "variables": {"n": [n]}}
        for n in range(BLOCK_ITEMS * (OPEN_BLOCKS_MAX + 2) + 1)
    ]
    packed = list(map(PackedLines().add, lines))
    assert packed[::-7] == lines[::-7]
    assert packed == lines
