"""TLC compares what processes have asked for, and what they were told, with the steps of their sites."""

from __future__ import annotations

import asyncio
import gzip
import json
from collections.abc import Callable, Iterator
from typing import Any

import pytest
from msgspec.structs import replace

from models.runs.recorded.groups import FIRST, GROUP, ONE, SECOND, TWO
from models.runs.recorded.scripted import ScriptedRun
from support.paths import DATA
from vsync.modelcheck.validation.node_steps import as_one_run
from vsync.modelcheck.validation.piece_modules import Recorded
from vsync.modelcheck.validation.protocol import accepted_parts, check_protocol_with_tlc
from vsync.modelcheck.validation.recorded.system import TRACE_SYSTEM
from vsync.requests import Multicasting
from vsync.sim.environment import moves
from vsync.sim.replaying.replay import Replay, ReplayResult
from vsync.site.batching import BatchingQueue
from vsync.testing import simulate
from vsync.traces.calls import FLUSH, MULTICAST
from vsync.traces.format import open_trace
from vsync.types import Address, Kind

Lines = list[dict[str, Any]]

NO_GROUP = Address(1, 1, 9, Kind.GROUP)
RELEASED = DATA / "0.5.0"


def two_members() -> ScriptedRun:
    run = ScriptedRun(2, {})
    run.start(FIRST, SECOND)
    for process in FIRST, SECOND:
        run.make(moves.JoinGroup(process=process, name="g", with_state=True))
        run.settle()
    return run


def send(run: ScriptedRun, process: Address, *kinds: Any, to: Address = GROUP) -> None:
    for kind in kinds:
        run.make(moves.Multicast(process=process, to=(to,), payload=f"m{len(run.lines)}", kind=kind))


def mixed_calls() -> Lines:
    """Behind an ABCAST in flight, a member queues calls of every sort. The other member leaves afterwards."""
    run = two_members()
    send(run, FIRST, "abcast", "abcast", "uniform")
    send(run, FIRST, "cbcast", to=NO_GROUP)
    for ticket in 1, 2:
        run.make(moves.CallFlush(process=FIRST, ticket=ticket))
    run.settle()
    run.make(moves.LeaveGroup(process=SECOND, group=GROUP))
    run.settle()
    run.make(moves.CrashProcess(process=SECOND))
    return run.lines


def crash_with_queued_calls(*, site_crashes_after: int | None = None) -> Lines:
    """The site still sends what waited for a batch, unless it crashes too."""
    run = two_members()
    send(run, FIRST, "abcast", "abcast")
    send(run, FIRST, "cbcast", to=NO_GROUP)
    send(run, FIRST, "uniform", "cbcast")
    if site_crashes_after is not None:
        run.make(moves.CrashDuring(site=ONE, effects=site_crashes_after))
    run.make(moves.CrashProcess(process=FIRST))
    run.settle()
    return run.lines


def killed_before_its_welcome(*, calls_flush: bool = False) -> Lines:
    """A process is killed in one group while it waits for its welcome to another, which then still comes."""
    run, killer = ScriptedRun(2, {}), TWO.process(2)
    run.start(FIRST, SECOND, killer)
    run.make(moves.CreateGroup(process=FIRST, name="g"))
    run.make(moves.CreateGroup(process=SECOND, name="h"))
    run.settle()
    if calls_flush:
        send(run, SECOND, "cbcast")
        run.make(moves.CallFlush(process=SECOND, ticket=1))
    run.make(moves.JoinGroup(process=SECOND, name="g"))
    run.until("Gbcast!Close", by=TWO)  # so the kill begins as soon as the join is applied
    run.make(moves.KillGroup(process=killer, group=Address(2, 1, 1, Kind.GROUP)))
    run.settle()
    assert place_of(run.lines, action="Groups!Kill") < place_of(run.lines, action="Groups!ReceiveWelcome")
    return run.lines


def places(lines: Lines, **fields: Any) -> list[int]:
    return [place for place, line in enumerate(lines) if fields.items() <= line.items()]


def place_of(lines: Lines, **fields: Any) -> int:
    return places(lines, **fields)[0]


def tampered(lines: Lines, **fields: Any) -> Iterator[tuple[str, Lines]]:
    """The trace with one of the lines that have these fields deleted, added or moved. All other lines stay."""
    first, *others = places(lines, **fields)
    last = max([first, *others])
    yield f"{fields}: the last is deleted", lines[:last] + lines[last + 1 :]
    yield f"{fields}: the first is repeated", lines[: first + 1] + lines[first:]
    if others:
        behind = others[0] + 1
        yield (
            f"{fields}: the first is moved",
            [*lines[:first], *lines[first + 1 : behind], lines[first], *lines[behind:]],
        )


def accepted_among(traces: dict[str, Any]) -> list[str]:
    """The names of the traces that TraceSystem accepts. TLC is not asked where it rejects the others."""
    verdicts = accepted_parts([Recorded(TRACE_SYSTEM, TRACE_SYSTEM.steps(lines)) for lines in traces.values()])
    return [name for name, is_accepted in zip(traces, verdicts, strict=True) if is_accepted]


def with_call(lines: Lines, **arguments: Any) -> Lines:
    """The trace, in which the first multicast was asked for with other arguments."""
    at = place_of(lines, action=MULTICAST)
    return [*lines[:at], lines[at] | {"arguments": lines[at]["arguments"] | arguments}, *lines[at + 1 :]]


def batching_uniform_with_plain(take_batch: Callable[..., Any]) -> Callable[..., Any]:
    """A planted bug: a batch of ABCASTs takes the uniform ones behind it along."""

    def wrongly(queue: BatchingQueue, first: Multicasting, is_free: Any) -> Any:
        batch = take_batch(queue, first, is_free)
        return batch + take_batch(queue, replace(first, kind="uniform"), is_free) if first.kind == "abcast" else batch

    return wrongly


@pytest.mark.java
def test_correct_runs_are_accepted() -> None:
    """Also where requests take no step, where events wait, and if the trace ends between a step and its event."""
    whole = mixed_calls()
    runs = [
        whole,
        whole[: place_of(whole, event="deliver")],
        crash_with_queued_calls(),
        crash_with_queued_calls(site_crashes_after=0),
        killed_before_its_welcome(),
        killed_before_its_welcome(calls_flush=True),
    ]
    assert places(whole, label="lacks destinations")
    assert {(each.reason, each.unchecked, each.lacks) for each in check_protocol_with_tlc(runs)} == {("", 0, ())}


@pytest.mark.long
@pytest.mark.java
def test_a_uniform_abcast_in_a_plain_batch_is_rejected(monkeypatch: pytest.MonkeyPatch) -> None:
    """Each step is allowed, and each event agrees with its step. Only the request shows the mistake."""
    monkeypatch.setattr(BatchingQueue, "take_batch", batching_uniform_with_plain(BatchingQueue.take_batch))
    lines = mixed_calls()
    (result,) = check_protocol_with_tlc([lines], explain=True)
    assert result.line == places(lines, action="Groups!Multicast")[1] + 2
    assert result.rejection.details[1:4] == (
        "    boundary[p].asked[place].kind = kind",
        '  boundary[p].asked[place].kind is "uniform"',
        '  kind is "abcast"',
    )
    assert "Python: vsync.site.batching.BatchingQueue.take_batch" in result.explanation


@pytest.mark.long
@pytest.mark.java
def test_a_changed_request_or_event_is_rejected_although_the_steps_stay() -> None:
    """A delivery, a view, a multicast or a flush is deleted, added or moved, or a request has other arguments."""
    lines = mixed_calls()
    wrong = dict(
        (
            *tampered(lines, event="deliver", process=str(SECOND)),
            *tampered(lines, event="install", process=str(FIRST)),
            *tampered(lines, event="leave"),
            *tampered(lines, event="multicast"),
            *tampered(lines, label="flush returns"),
            *tampered(lines, label="lacks destinations"),
            *tampered(lines, action=MULTICAST),
            *tampered(lines, action=FLUSH),
            ("other destinations", with_call(lines, to=[str(SECOND)])),
            ("another body", with_call(lines, payload="forged")),
            ("a message has no events", [line for line in lines if line.get("message") != f"{FIRST}:3"]),
            ("a joiner is told nothing", [each for each in lines if "event" not in each or each["process"] != "2.1.1"]),
        )
    )
    assert accepted_among({"as recorded": lines, **wrong}) == ["as recorded"]


def lines_of(trace: bytes) -> Lines:
    return [json.loads(line) for line in trace.splitlines()[1:] if line]


def merged(lines: Lines) -> list[Any]:
    """The logs of nodes as one run."""
    return [line for _, line in as_one_run(list(enumerate(lines)))]


async def chat(node: Any) -> None:
    async with node.join("chat") as group:
        await asyncio.sleep(0.2)
        await asyncio.gather(group.abcast(1), group.abcast(2))  # one batch of the outbox
        await node.flush()
        await group.cbcast(3)
        await node.flush()
        await asyncio.sleep(5)


@pytest.mark.long
@pytest.mark.java
def test_nodes_record_their_boundary_too() -> None:
    """A line that is moved keeps its clock, which must not put it back."""
    (trace,) = simulate(chat, nodes=2, seed=1, seconds=0.6, steps=True).traces
    lines = lines_of(trace)
    assert any("+" in line.get("message", "") for line in lines)
    process = lines[place_of(lines, action=FLUSH)]["process"]
    traces = dict(
        (
            ("as recorded", lines),
            *tampered(lines, label="flush returns", process=process),
            *tampered(lines, event="deliver", process=process, message=f"{process}:2"),
            ("another kind", with_call(lines, kind="uniform")),
        )
    )
    assert accepted_among({name: merged(each) for name, each in traces.items()}) == ["as recorded"]


def test_a_trace_without_calls_is_replayed_exactly() -> None:
    """The replay leaves out the steps that 0.5.0 did not record."""
    with open_trace(RELEASED / "simulated.jsonl.gz") as reader:
        replay = Replay(reader)
        assert all(step.exact for step in replay)
    assert replay.result() is ReplayResult.EXACT


@pytest.mark.java
def test_traces_without_calls_are_accepted_and_their_events_compared() -> None:
    """0.5.0 wrote them, in the simulator and on nodes."""
    simulated, of_nodes = (
        lines_of(gzip.decompress((RELEASED / f"{name}.jsonl.gz").read_bytes())) for name in ("simulated", "nodes")
    )
    correct = {"simulated": simulated, "of nodes": merged(of_nodes)}
    at = place_of(simulated, event="deliver")
    assert accepted_among(correct | {"changed": simulated[:at] + simulated[at + 1 :]}) == list(correct)
    assert all("requests of processes" in TRACE_SYSTEM.steps(each).lacks[0] for each in correct.values())
