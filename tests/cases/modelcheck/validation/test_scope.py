"""What has ended leaves TLC's state, and that changes no verdict."""

from __future__ import annotations

import contextlib
import json

import pytest

from vsync.check.file_check import FileCheck
from vsync.check.profiles import CheckOptions
from vsync.files.locate import traces_directory
from vsync.modelcheck.tla.values import read_value
from vsync.modelcheck.tlc.shared_jvm import SharedJvm
from vsync.modelcheck.validation import parts, protocol, scope
from vsync.modelcheck.validation.node_steps import as_one_run
from vsync.modelcheck.validation.pieces import Replayer
from vsync.modelcheck.validation.recorded import system
from vsync.modelcheck.validation.recorded.lease import TRACE_LEASE
from vsync.modelcheck.validation.recorded.numbering import Kind, SiteNames, site_of
from vsync.modelcheck.validation.recorded.state_transfer import TRACE_STATE_TRANSFER
from vsync.modelcheck.validation.recorded.system import TRACE_SYSTEM
from vsync_dev.bench.turnover import RUNS


@pytest.fixture(scope="module")
def jvm():
    with contextlib.closing(SharedJvm()) as shared:
        yield shared


@pytest.fixture(autouse=True)
def short_pieces(monkeypatch):
    monkeypatch.setattr(scope, "ENDS_MAX", 8)
    monkeypatch.setattr(scope, "SITE_WEIGHT", 3)
    monkeypatch.setattr(scope, "PIECE_LINES_MIN", 30)


def lines_of(trace: bytes):
    return [line for _, line in as_one_run([*enumerate(json.loads(each) for each in trace.splitlines()[1:] if each)])]


def run_with(count: int, what: str):
    return lines_of(RUNS[what][0](count))


@pytest.mark.java
@pytest.mark.parametrize(
    ("what", "count", "writer"),
    [
        pytest.param("joins", 16, TRACE_STATE_TRANSFER, marks=pytest.mark.long),
        ("restarts", 6, TRACE_SYSTEM),
        pytest.param("restarts", 16, TRACE_LEASE, marks=pytest.mark.long),
        pytest.param("processes", 20, TRACE_SYSTEM, marks=pytest.mark.long),
        pytest.param("groups", 20, TRACE_SYSTEM, marks=pytest.mark.long),
    ],
    ids=lambda value: getattr(value, "module", None),
)
def test_what_has_ended_leaves_the_state(what, count, writer, jvm) -> None:
    """The last piece knows neither the first of those that came and went, nor the changes of groups at that time."""
    part = protocol._parts(writer, run_with(count, what))[0]
    accepted = []
    Replayer(jvm=jvm, on_accepted=accepted.append).check([part])
    assert part.rejected is None
    assert len(set(part.steps.names.values()) - accepted[-1].scope) >= count // 2
    assert all(len(each) < 10 for each in read_value(accepted[-1].states[0]).get("agreedAt", {}).values())


@pytest.mark.java
@pytest.mark.long
@pytest.mark.parametrize(
    ("what", "action", "writer"),
    [
        ("processes", "Groups!ProcessFails", TRACE_SYSTEM),
        ("groups", "Groups!Create", TRACE_SYSTEM),
        ("restarts", "SiteViews!Ask", TRACE_SYSTEM),
        ("joins", "StateTransfer!ReceiveAsk", TRACE_STATE_TRANSFER),
    ],
    ids=lambda value: getattr(value, "module", None),
)
def test_a_step_that_brings_back_what_has_ended_is_rejected(what, action, writer, jvm) -> None:
    """A late step is taken for the process, group, site or joiner of the first one, several pieces after its end."""
    lines = run_with(12 if what in ("restarts", "joins") else 20, what)
    first, *_, late, _, _ = (place for place, line in enumerate(lines) if line.get("action") == action)
    lines[late] = lines[late] | {"arguments": lines[first]["arguments"]}
    part = protocol._parts(writer, lines[: late + 1])[0]
    Replayer(jvm=jvm).check([part])
    assert part.rejected == (late + 2, "the specification does not allow this step here")
    assert part.rejected_piece.start > 0


@pytest.mark.java
@pytest.mark.long
def test_stored_traces_get_as_far_in_small_scopes(jvm, monkeypatch) -> None:
    """Good and forbidden ones, with a cut after nearly each name that ends."""
    paths = [
        path
        for folder in ("groups", "system", "state_transfer")
        for path in sorted(traces_directory().glob(f"*/{folder}/*.jsonl"))
    ]

    def rejected_lines(writer, ends_max):
        monkeypatch.setattr(scope, "ENDS_MAX", ends_max)
        parts = [part for path in paths for part in protocol._parts(writer, lines_of(path.read_bytes()))]
        Replayer(jvm=jvm).check(parts)
        return [part.rejected for part in parts]

    monkeypatch.setattr(system, "SHORTEN_EVERY", 7)
    for writer in (TRACE_SYSTEM, TRACE_STATE_TRANSFER):
        assert rejected_lines(writer, 1) == rejected_lines(writer, 10**9)


@pytest.mark.parametrize("what", ["joins", "groups", "processes"])
def test_the_guarantees_are_sampled_if_many_come_and_go(what, tmp_path, monkeypatch) -> None:
    """Each sample is a small part of the run, and is itself correct."""
    for limit in ("VIEWS_MAX", "WHOLE_GROUPS_MAX", "PART_GROUPS", "WHOLE_MESSAGES_MAX", "PART_MESSAGES"):
        monkeypatch.setattr(parts, limit, 2)
    (tmp_path / "run.jsonl").write_bytes(RUNS[what][0](20))
    sampled = parts.parts_of(FileCheck(tmp_path / "run.jsonl", CheckOptions()))
    assert not sampled.is_whole
    assert 0 < max(map(len, sampled.sequences)) < 20
    assert sampled.python_result().accepted


def test_a_new_name_gets_the_values_of_the_spare_one() -> None:
    """At any depth. A name that leaves stays only where it is a value."""
    spare, old, new = (Kind.SITE.value + n for n in range(3))
    row = f"({spare} :> 0 @@ {old} :> 7)"
    state = f'[heard |-> ({spare} :> {{{row}}} @@ {old} :> {{}}), crashed |-> {{{old}}}, views |-> <<{old}, "x">>]'
    after = scope.fitted(state, frozenset({spare, old}), frozenset({new}))
    assert after == f'[heard |-> ({new} :> {{({new} :> 0)}}), crashed |-> {{}}, views |-> <<{old}, "x">>]'


def test_the_thousandth_process_stays_at_its_site() -> None:
    """Its number is not that of a process of the next site."""
    names = SiteNames()
    assert site_of(names.process("1.1.1001")) == names("1.1")


def test_a_process_that_leaves_is_no_longer_among_the_departed() -> None:
    """Nor in a directory that is in flight. TLC could not say at which site it was."""
    names = SiteNames()
    site, old, kept = names("1.1"), names.process("1.1.1"), names.process("1.1.2")

    def state(departed: str) -> str:
        return f"[departed |-> ({site} :> {{{departed}}}), inflight |-> {{[departed |-> {{{departed}}}]}}]"

    after = scope.fitted(state(f"{old}, {kept}"), frozenset({site, old, kept}), frozenset({site, kept}))
    assert after == state(f"{kept}")
