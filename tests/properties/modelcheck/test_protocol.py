"""TLC accepts the protocol events of recorded runs, and rejects changed ones."""

from __future__ import annotations

import json
from itertools import islice
from pathlib import Path
from random import Random
from typing import Any

import pytest

from models.runs.recorded.groups import killed
from support.effort import seeds
from support.rejections import assert_accepted
from vsync.actions import ACTIONS
from vsync.errors import InputError
from vsync.files.locate import traces_directory
from vsync.modelcheck.validation.agreement import _missing_argument, check_by_spec
from vsync.modelcheck.validation.protocol import ProtocolResult, check_protocol_with_tlc
from vsync.modelcheck.validation.recorded.groups import GroupNames
from vsync.sim.configuration import Configuration
from vsync.sim.simulation import Simulation
from vsync.traces.format import PROTOCOLS

Lines = list[dict[str, Any]]


def read(path: Path) -> tuple[dict[str, Any], Lines]:
    """The header and the lines of a trace."""
    lines = [json.loads(line) for line in path.read_text(encoding="utf-8").splitlines()]
    return lines[0], lines[1:]


def simulated(seed: int) -> Lines:
    """The lines of a small seeded run."""
    lines: Lines = []
    configuration = Configuration(sites=3 + seed % 3, processes=3, multicasts=6, storm_ms=500)
    Simulation(configuration, seed, on_line=lines.append).run()
    return lines


def named(kind: str) -> list[Path]:
    """The traces of a kind that have protocol events."""
    found = sorted((traces_directory() / kind).rglob("*.jsonl"))
    return [path for path in found if '"action"' in path.read_text(encoding="utf-8")]


def over_links(seed: int) -> Lines:
    """The lines of a small run, with every step of its links and usually of its failure detectors."""
    rough = Configuration(
        sites=2 + seed % 2, processes=2, multicasts=4, storm_ms=400, links=True, detector=seed % 4 > 0, cuts=1, loss=15,
        duplication=10, reordering=40, corruption=5, pauses=1, overloads=1, all_steps=True,
    )  # fmt: skip
    lines: Lines = []
    Simulation(rough, seed, on_line=lines.append).run()
    return lines


def tampered(lines: Lines, chance: Random) -> tuple[Lines, int]:
    """The lines with one changed variable in a protocol event, and the number of the changed line."""
    at = chance.choice([i for i, line in enumerate(lines) if line.get("variables", {}).get("known")])
    line = json.loads(json.dumps(lines[at]))
    variable = "promised" if "promised" in line["variables"] else "known"
    line["variables"][variable] += 1
    return [*lines[:at], line, *lines[at + 1 :]], at + 2


def with_unknown_view(action: str, argument: str) -> tuple[Lines, int]:
    """A run that ends in a step whose argument names a view that never existed, and the number of that line."""
    _, lines = read(traces_directory() / "good" / "site_views" / "coordinator_crashes.jsonl")
    at = next(place for place, line in enumerate(lines) if line.get("action") == action)
    arguments = lines[at]["arguments"]
    arguments[argument] = 99 if argument == "k" else arguments[argument] | {"id": 99}
    return lines[: at + 1], at + 2


def interrupted(action: str) -> Lines:
    """A run in which a site crashes when it has taken this step, and has not carried out its effects."""
    lines = json.loads(json.dumps(killed.make()))
    at = next(place for place, line in enumerate(lines) if line.get("action") == action)
    return [
        *lines[: at + 1],
        {"action": "SiteViews!Crash", "site": lines[at]["site"], "arguments": {}, "variables": {}},
    ]


GOOD, FORBIDDEN = named("good"), named("forbidden")


@pytest.mark.java
def test_tlc_accepts_good_traces() -> None:
    """Stored, simulated and interrupted ones. They are one test, because TLC starts once for each module."""
    traces = {
        "good": [read(path)[1] for path in GOOD],
        "simulated": [simulated(seed) for seed in seeds(1, 16)],
        "over links": [over_links(seed + 1) for seed in seeds(1, 8)],
        "interrupted": [interrupted(action) for action in ("Gbcast!End", "Groups!Multicast")],
    }
    verdicts = iter(check_protocol_with_tlc([trace for kind in traces.values() for trace in kind]))
    results = {kind: list(islice(verdicts, len(of_kind))) for kind, of_kind in traces.items()}
    assert len(GOOD) >= 3
    for kind, of_kind in traces.items():
        assert_accepted(of_kind, results[kind], names=GOOD if kind == "good" else ())
    assert all(verdict.steps > 50 for verdict in results["good"])
    assert [verdict for verdict in results["over links"] if verdict.unchecked] == []


@pytest.mark.long
@pytest.mark.java
def test_tlc_rejects_other_traces_at_their_line() -> None:
    """Stored ones, simulated ones in which a variable was changed, and ones that name a view that never existed."""
    changed = [tampered(simulated(seed), Random(seed)) for seed in seeds(1, 8)]
    view_arguments = {"SiteViews!Install": "previous", "Flush!ReceiveFlush": "k", "Flush!ReceiveReady": "k"}
    unknown = [with_unknown_view(action, argument) for action, argument in view_arguments.items()]
    traces = [*(read(path)[1] for path in FORBIDDEN), *(lines for lines, _ in changed + unknown)]
    verdicts = iter(check_protocol_with_tlc(traces))
    of_stored, of_changed, of_unknown = (list(islice(verdicts, len(each))) for each in (FORBIDDEN, changed, unknown))
    kinds = {"site_views", "flush", "cbcast", "gbcast", "groups", "state_transfer", "link", "failure_detector"}
    assert {path.parent.name for path in FORBIDDEN} == {*kinds, "system"}
    for path, verdict in zip(FORBIDDEN, of_stored, strict=True):
        assert not verdict.accepted, path.name
        assert {"line": verdict.line, "module": verdict.module} == read(path)[0]["forbidden"], path.name
    assert [verdict.line for verdict in of_changed] == [line for _, line in changed]
    assert all("leaves other values" in verdict.reason for verdict in of_changed)
    assert [verdict.line for verdict in of_unknown] == [line for _, line in unknown]


def test_the_good_traces_take_every_action_of_cbcast() -> None:
    """So TLC checks them all, as the table of evidence says of TraceCbcast."""
    taken = {line.get("action") for path in GOOD for line in read(path)[1]}
    assert {name for name in ACTIONS if name.startswith("Cbcast!")} <= taken


def test_groups_are_numbered_by_their_addresses() -> None:
    """A process that gets views of two groups at once sees them in that order, whichever group was created first."""
    names = GroupNames()
    for g in ("g10.1.1", "g3.1.2", "g2.1.2"):
        names.created({"g": g, "name": g, "credentials": ""})
    names.number_groups()
    assert names.group("g2.1.2") < names.group("g3.1.2") < names.group("g10.1.1")


def test_a_trace_without_protocol_events_has_nothing_to_check() -> None:
    """In a trace of service events alone, this check counts no steps."""
    lines: Lines = [{"event": "crash", "process": "a"}]
    assert check_protocol_with_tlc([lines]) == [ProtocolResult(accepted=True, steps=0)]


@pytest.mark.parametrize(
    "line",
    [
        {"action": "Flush!Confirm", "process": "1.1.1", "arguments": {}, "variables": {}},
        {"action": "Cbcast!Deliver", "process": "1.1.1", "arguments": {"m": "nothing"}, "variables": {}},
        {"action": "SiteViews!Ask", "site": "1.1", "arguments": {"c": ["start"]}, "variables": {}},
        {"action": "StateTransfer!Ask", "process": "1.1.1", "arguments": {}, "variables": {}},
        {"action": "StateTransfer!Ask", "process": "1.1.1", "group": "g1.1.1", "arguments": {}, "variables": {}},
        {"action": "Link!Accept", "site": "1.1", "arguments": {"q": "2.1"}, "variables": {}},
        {"action": "Link!Unheard", "site": "1.1", "arguments": {"q": "2.1"}, "variables": {}},
        {"action": "FailureDetector!Beat", "site": "1.1", "arguments": {}, "variables": {}},
    ],
)
def test_a_line_that_cannot_be_read_is_named(line: dict[str, Any]) -> None:
    """The error for a malformed protocol event names its line."""
    with pytest.raises(InputError, match="line 3"):
        check_protocol_with_tlc([[{"move": "found", "sites": ["1.1"]}, line]])


def test_steps_of_an_earlier_protocol_are_not_checked() -> None:
    """Version 0.1.0 transferred states by another protocol: its steps are counted, and not refused."""
    variables = {
        "complete": True, "origin": 0, "buffered": [], "blocks": 0, "total": 0, "donor": None, "snapshots": {},
        "pending": [], "asked": {},
    }  # fmt: skip
    step = {"action": "StateTransfer!ReceiveDone", "process": "1.1.1", "group": "g1.1.1", "arguments": {"q": "2.1.1"}}
    assert check_protocol_with_tlc([[step | {"variables": variables}]]) == [
        ProtocolResult(accepted=True, steps=0, unchecked=1)
    ]


def test_steps_that_no_trace_module_knows_are_counted() -> None:
    """Steps that cannot be checked are counted and reported."""
    line = {"action": "Unheard!Of", "site": "1.1", "arguments": {}, "variables": {}}
    assert check_protocol_with_tlc([[line, line]]) == [ProtocolResult(accepted=True, steps=0, unchecked=2)]


@pytest.mark.long
@pytest.mark.java
def test_a_step_that_cannot_be_evaluated_spoils_no_other_trace(tmp_path: Path) -> None:
    """A step that lacks an argument is reported of its own trace; the others are checked."""
    lines = [line for line in read(GOOD[0])[1] if line.get("action", "SiteViews!").startswith("SiteViews!")]
    lacking = {"action": "SiteViews!Ask", "site": "1.1", "arguments": {}, "variables": {"promised": 1}}
    for name, steps in (("good", lines), ("lacking", [lines[0], lacking])):
        written = [{"format": "vsync-trace", "version": 1, "protocols": PROTOCOLS}, *steps]
        (tmp_path / name).write_text("".join(f"{json.dumps(line)}\n" for line in written))
    results = check_by_spec([tmp_path / "good", tmp_path / "lacking"])
    assert [each.unusable != "" for each in results] == [False, True]
    assert results[0].protocol is not None
    assert results[0].protocol.accepted
    assert 'line 3: the step SiteViews!Ask lacks its argument "c"' in results[1].unusable


def test_a_missing_argument_is_named_with_its_line(tmp_path: Path) -> None:
    """TLC would name no line."""
    for arguments, problem in (
        ({"Q": []}, ""),
        ({}, 'line 2: the step SiteViews!Suspect lacks its argument "Q": add it'),
    ):
        lines = [
            {"format": "vsync-trace", "version": 1},
            {"action": "SiteViews!Suspect", "site": "1.1", "arguments": arguments},
        ]
        (tmp_path / "trace").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
        assert _missing_argument(tmp_path / "trace") == problem


@pytest.mark.long
@pytest.mark.java
def test_a_prefix_may_end_between_the_two_lines_of_a_crash() -> None:
    """But a run that continues must have both."""
    _, lines = read(traces_directory() / "good/site_views/joiners_ask_the_past.jsonl")
    at = next(at for at, line in enumerate(lines) if line.get("action") == "SiteViews!Crash")
    prefix, gap = check_protocol_with_tlc([lines[:at], lines[:at] + lines[at + 1 : at + 9]])
    assert (prefix.accepted, prefix.unchecked, gap.accepted) == (True, 1, False)
