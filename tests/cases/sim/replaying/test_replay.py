"""A run of this version is repeated line by line. A run of another version is repeated as far as its moves apply."""

import contextlib
import gzip
import io
import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from support import effort
from support.short_logs import add_conflict
from vsync.errors import InputError
from vsync.files.locate import traces_directory
from vsync.sim.campaign import configuration_for, written_run
from vsync.sim.environment import moves
from vsync.sim.initial_world import world_of
from vsync.sim.replaying.replay import NoMoves, Replay, ReplayResult, Step, replay
from vsync.sim.replaying.trace_steps import TraceSteps
from vsync.sim.scenario import bundled_scenarios, read_scenario
from vsync.sim.scenario_runner import run_scenario
from vsync.sim.seeded.agenda import FixedAgenda
from vsync.sim.world import World
from vsync.site import Site
from vsync.traces.format import Header, TraceReader, open_trace
from vsync.traces.writer import encoded, header_fields
from vsync.types import Address

Lines = list[dict[str, Any]]

RELEASED = traces_directory() / "released"


@pytest.fixture(scope="module")
def recorded() -> Lines:
    """The lines of a trace of this version, with its header. It has a crash, a join and multicasts."""
    result = run_scenario(read_scenario(bundled_scenarios()["flush/join_during_a_flush"]))
    return [json.loads(encoded(line)) for line in (header_fields(result.header), *result.lines)]


@pytest.fixture
def older(recorded: Lines) -> Lines:
    """The same trace, as if another version had recorded it."""
    return [recorded[0] | {"release": "0.0.9"}, *recorded[1:]]


def replayed(lines: Lines, rest: bytes = b"") -> tuple[Replay, list[Step]]:
    run = Replay(TraceReader(io.BytesIO(b"".join(map(encoded, lines)) + rest), "the trace"))
    return run, list(run)


def first(lines: Lines, key: str, value: str) -> int:
    return next(index for index, line in enumerate(lines) if line.get(key) == value)


# -- Traces of this version -----------------------------------------------------------------------


def test_simulated_runs_are_replayed_line_for_line(tmp_path: Path) -> None:
    """The moves of a run give the same trace again."""
    for seed in effort.seeds(6, 25):
        path = tmp_path / f"{seed}.jsonl"
        run = written_run(configuration_for(seed), seed, path)
        with open_trace(path) as reader:
            steps = list(replay(reader))
        assert all(step.exact for step in steps)
        assert sum(1 + len(step.lines) for step in steps) == run.lines - 1


def change_view(lines: Lines) -> int:
    index = first(lines, "event", "install")
    lines[index] = lines[index] | {"view": {"id": 99, "members": ["1.1.1"]}}
    return index


def change_variable(lines: Lines) -> int:
    index = first(lines, "action", "SiteViews!Propose")
    lines[index] = lines[index] | {"variables": lines[index]["variables"] | {"promised": 77}}
    return index


def remove_delivery(lines: Lines) -> int:
    index = first(lines, "event", "deliver")
    del lines[index]
    return index


def add_delivery(lines: Lines) -> int:
    index = first(lines, "event", "deliver")
    lines.insert(index, lines[index])
    return index + 1


def remove_last(lines: Lines) -> int:
    index = max(index for index, line in enumerate(lines) if "move" not in line)
    del lines[index:]
    return index


def change_payload(lines: Lines) -> int:
    index = first(lines, "move", "multicast")
    lines[index] = lines[index] | {"payload": "another"}
    return index + 1


@pytest.mark.parametrize(
    "change", [change_view, change_variable, remove_delivery, add_delivery, remove_last, change_payload]
)
def test_a_changed_trace_differs_at_its_line(recorded: Lines, change: Callable[[Lines], int]) -> None:
    """The replay ends at the first changed line, and reports both versions of it."""
    lines = list(recorded)
    index = change(lines)
    run, steps = replayed(lines)
    difference = steps[-1].difference
    assert run.result() is ReplayResult.DIFFERS
    assert difference is not None
    assert change is change_payload or difference.line == index + 1
    assert difference.line >= index + 1
    assert difference.expected != difference.came
    assert str(difference.line) in str(difference)


def test_a_truncated_trace_is_replayed_up_to_its_end(recorded: Lines, older: Lines) -> None:
    """An incomplete last line is no difference, in a trace of any version."""
    for lines in recorded, older:
        for length in (10, first(lines, "event", "deliver"), len(lines) - 1):
            run, _ = replayed(lines[:length], encoded(lines[length])[:-5])
            assert (run.result(), run.departure()) == (ReplayResult.EXACT, None)


def test_a_trace_without_valid_moves_is_rejected(recorded: Lines) -> None:
    """The message says which traces can be replayed, or what is wrong with the move."""
    for lines in [recorded[0], *(line for line in recorded if "event" in line)], recorded[:1]:
        with pytest.raises(NoMoves, match=r"has no moves.* --service-only"):
            replayed(lines)
    with pytest.raises(InputError, match="line 2: unknown move 'dance'; the moves are found, "):
        replayed([recorded[0], {"move": "dance"}])
    with pytest.raises(InputError, match=r"line 2: the move suspect .* its fields are site, suspected"):
        replayed([recorded[0], {"move": "suspect"}])


def test_an_impossible_move_fails_the_replay(recorded: Lines) -> None:
    """This version cannot have recorded it."""
    second = first(recorded, "move", "start_process")
    run, steps = replayed([*recorded[:second], {"move": "suspect", "site": "9.9", "suspected": "1.1"}])
    assert run.result() is ReplayResult.FAILED
    assert (steps[-1].line, steps[-1].error) == (second + 1, "site 9.9 is not running")


# -- Traces of other versions ---------------------------------------------------------------------


@pytest.mark.parametrize("path", sorted(RELEASED.glob("*/*.gz")), ids=lambda path: f"{path.parent.name}/{path.stem}")
def test_a_trace_of_a_release_is_read_to_its_end_without_a_fault(path: Path) -> None:
    """Its steps have all its lines, as recorded, and moves are made again."""
    lines = [json.loads(line) for line in gzip.decompress(path.read_bytes()).splitlines()]
    run, steps = replayed(lines)
    assert [line for step in steps for line in (step.fields, *(fields for _, fields in step.recorded))] == lines[1:]
    assert run.result() in (ReplayResult.EXACT, ReplayResult.EQUIVALENT, ReplayResult.DEPARTED)
    assert run.skipped < run.moves
    if departure := run.departure():
        assert departure.expected in (None, lines[departure.line - 1])


def test_a_run_of_the_first_release_has_other_steps_and_the_same_events() -> None:
    """It was recorded with version 1 of the protocols."""
    with open_trace(RELEASED / "0.1.0-1" / "waits_for_its_number.jsonl.gz") as reader:
        run = Replay(reader)
        steps = list(run)
    assert run.result() is ReplayResult.EQUIVALENT
    assert run.first_different is steps[0]


def test_other_protocol_steps_are_no_departure(older: Lines) -> None:
    """The same change in a trace of this version is a difference."""
    change_variable(older)
    assert replayed(older)[0].result() is ReplayResult.EQUIVALENT


@pytest.mark.parametrize("change", [change_view, add_delivery])
def test_another_event_is_a_departure_at_its_line(older: Lines, change: Callable[[Lines], int]) -> None:
    """The later moves are still made."""
    index = change(older)
    run, steps = replayed(older)
    assert run.result() is ReplayResult.DEPARTED
    assert (run.departure().line, run.departure().expected) == (index + 1, older[index])
    assert steps[-1].exact


@pytest.mark.parametrize(
    "move",
    [
        {"move": "arrive", "source": "1.1", "destination": "9.1"},
        {"move": "lose_datagram", "source": "1.1", "destination": "2.1", "datagram": 5},
        {"move": "call_flush", "process": "1.1.9", "ticket": 1},
        {"move": "multicast", "process": "1.1.1"},
        {"move": "dance"},
    ],
    ids=lambda move: move["move"],
)
def test_a_move_that_no_longer_applies_is_skipped(older: Lines, move: dict[str, Any]) -> None:
    """It changes nothing, so the rest of the run is as recorded."""
    index = first(older, "move", "multicast")
    older.insert(index, move)
    run, _ = replayed(older)
    assert (run.result(), run.skipped, run.first_skipped.line) == (ReplayResult.EQUIVALENT, 1, index + 1)


def test_a_renumbered_datagram_is_found_in_its_channel() -> None:
    """Another version may have sent more datagrams before it."""
    lines: Lines = [{"format": "vsync-trace", "version": 1, "configuration": {"links": True}}]
    world = World(links=True, wide_links=False, on_line=lines.append)
    world.make(moves.move_from_json({"move": "found", "sites": ["1.1", "2.1"]}), at_ms=0)
    one, two = sorted(world.sites)
    for site in one, two:
        world.make(moves.StartProcess(process=site.process(1)), at_ms=0)
    world.make(moves.Multicast(process=one.process(1), to=(two.process(1),), payload="m"), at_ms=0)
    while in_flight := world.datagrams.in_flight:
        number, datagram = next(iter(in_flight.items()))
        world.make(moves.ArriveDatagram(source=datagram.source, destination=datagram.destination, datagram=number))
    assert first(lines, "event", "deliver")
    run, _ = replayed([line | {"datagram": line["datagram"] + 100} if "datagram" in line else line for line in lines])
    assert (run.result(), run.skipped) == (ReplayResult.EQUIVALENT, 0)


def test_an_exception_of_a_site_is_a_fault_and_not_a_departure(older: Lines, monkeypatch: pytest.MonkeyPatch) -> None:
    """The rest of the trace can still be read."""
    monkeypatch.setattr(Site, "suspect", lambda *arguments: {}["bug"])
    run, steps = replayed(older)
    assert run.result() is ReplayResult.FAILED
    assert (run.failed.line, run.failed.error[:8]) == (first(older, "move", "suspect") + 1, "KeyError")
    assert len(steps) == sum("move" in line for line in older)


def test_a_violated_guarantee_is_a_fault_and_not_a_departure(older: Lines, monkeypatch: pytest.MonkeyPatch) -> None:
    """The replay is checked as a run of its own."""
    original = World._event

    def twice(self: World, event: str, process: Any, **fields: Any) -> None:
        for _ in range(2 if event == "deliver" else 1):
            original(self, event, process, **fields)

    monkeypatch.setattr(World, "_event", twice)
    run, _ = replayed(older)
    assert run.result() is ReplayResult.FAILED
    assert "NoDuplication" in [violation.guarantee for violation in run.check_result().violations]


@pytest.mark.parametrize("has_settled", [True, False])
def test_a_conflict_is_a_fault_once_the_run_has_settled(tmp_path: Path, has_settled: bool) -> None:
    """Before that, a process that is about to be excluded may look like a survivor."""
    assert written_run(configuration_for(3), 3, tmp_path / "run.jsonl").settled
    header, *lines = map(json.loads, (tmp_path / "run.jsonl").read_bytes().splitlines())
    end = None if has_settled else first(lines, "event", "multicast")
    run, _ = replayed([header | {"release": "0.0.9"}, *lines[:end]])
    add_conflict(run._checker)
    assert run.check_result().conflicts
    assert (run.result() is ReplayResult.FAILED) == has_settled


def test_no_good_sample_differs_from_its_replay() -> None:
    """Each is repeated exactly, or has no moves and can only be stepped through."""
    results = {}
    for path in sorted((traces_directory() / "good").rglob("*.jsonl")):
        with contextlib.suppress(NoMoves), open_trace(path) as reader:
            list(replayed := Replay(reader))
            results[path.name] = replayed.result()
    assert set(results.values()) == {ReplayResult.EXACT}, results


def test_telling_the_steps_of_a_run_keeps_the_window_of_its_links() -> None:
    """With another window, the links would send other datagrams than the trace has."""
    header = Header(configuration={"links": True, "link_window": 2})
    lines: Lines = [header_fields(header)]
    agenda = FixedAgenda(world_of(header.configuration, on_line=lines.append))
    p, q = Address.parse("1.1.1"), Address.parse("2.1.1")
    agenda.make(moves.Bootstrap(sites=(p.at, q.at)))
    for process in (p, q):
        agenda.make(moves.StartProcess(process=process))
    for sender in (p, p, p, p, q, q, q, q):
        agenda.make(moves.Multicast(process=sender, to=(p, q), payload="m" * 1000))
    agenda.run_until(500)
    assert replayed(lines)[0].result() is ReplayResult.EXACT
    steps = TraceSteps(TraceReader(io.BytesIO(b"".join(map(encoded, lines))), "the trace"))
    assert list(steps)
    assert steps.replay.result() is ReplayResult.EXACT
