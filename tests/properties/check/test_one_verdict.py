"""A run gets one verdict, in whichever form it is handed in, and a minimised part of it keeps its violation."""

import json
import tempfile
from itertools import pairwise
from pathlib import Path

import attrs
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from support import effort
from support.random_histories import ANY
from support.short_logs import CROSSED, trace
from vsync.check import CheckResult, check_events, check_file
from vsync.check.cut_logs import possibly_truncated_at_start
from vsync.traces.compact import CompactTrace
from vsync.traces.ends import end_mark
from vsync.traces.format import Delivered, Installed, ServiceEvent, open_trace
from vsync.traces.writer import event_fields


@st.composite
def runs(draw: st.DrawFn) -> list[ServiceEvent]:
    """A history that may be wrong in any way. Its views may lack numbers, and it may end with an invented message."""
    events = draw(ANY.filter(bool))
    if draw(st.booleans()):
        events = [attrs.evolve(e, view=attrs.evolve(e.view, id=0)) if isinstance(e, Installed) else e for e in events]
    last = events[-1]
    if last.kind != "crash" and draw(st.booleans()):
        events = [*events, Delivered(line=last.line + 1, process=last.process, message="new", sender=last.process)]
    return events


def write(path: Path, lines: list[dict], **header) -> Path:
    path.parent.mkdir(exist_ok=True)
    lines = [{"format": "vsync-trace", "version": 1, "run": "monday", **header}, *lines]
    path.write_text("".join(json.dumps(line) + "\n" for line in lines))
    return path


def write_parts(folder: Path, process: str, log: list[dict], cuts: list[int], *, keeps_all: bool) -> None:
    """Write a log as a node does that rotates it at these places."""
    for number, (first, last) in enumerate(pairwise([0, *sorted(cuts), len(log)]), start=1):
        gap = {"event": "mark", "label": "gap", "process": process}
        views = {line.get("group"): line for line in log[:first] if line["event"] == "install"}
        restated = [line | {"restated": True} for line in (gap, *views.values(), gap)] if number > 1 else []
        lines = [*restated, *log[first:last], end_mark(process, is_continued=number <= len(cuts))]
        part = {"rotated": {"log": process, "part": number, "keeps_all": keeps_all}}
        write(folder / f"{process}.part{number}.jsonl", lines, configuration=part, incomplete=True, marks_end=True)


def verdict(result: CheckResult) -> tuple[bool, bool, set[str]]:
    return result.holds, result.accepted, {name for _, name in result.first_events}


@given(runs(), st.booleans(), st.data())
@settings(max_examples=effort.runs(80, 1500))
def test_a_run_gets_one_verdict_as_a_file_a_folder_rotated_parts_and_events(events, complete, data) -> None:
    """Events are taken to lack nothing, so they count only if the file lacks no log and no start either."""
    logs: dict[str, list[dict]] = {}
    for event in events:
        logs.setdefault(event.process, []).append(event_fields(event))
    senders = {getattr(e, "sender", None) for e in events}
    keeps_all = data.draw(st.booleans()) or not senders <= {None, *logs}  # or else rotation may have removed its log
    with tempfile.TemporaryDirectory() as scratch:
        top = Path(scratch)
        lines = [*map(event_fields, events), end_mark()]
        whole = check_file(write(top / "whole.jsonl", lines, marks_end=True), complete=complete)
        for process, log in logs.items():
            write(top / "logs" / f"{process}.jsonl", [*log, end_mark(process)], marks_end=True)
            cuts = data.draw(st.lists(st.integers(0, len(log) - 1), max_size=2))
            write_parts(top / "parts", process, log, cuts, keeps_all=keeps_all)
        with open_trace(top / "whole.jsonl") as reader:
            may_be_cut = possibly_truncated_at_start(CompactTrace(reader))
        assert verdict(check_file(top / "logs", complete=complete)) == verdict(whole)
        assert verdict(check_file(top / "parts", complete=complete)) == verdict(whole)
    if not whole.unused and not whole.notes and (complete or not may_be_cut):
        assert verdict(check_events(events, complete=complete)) == verdict(whole)


@pytest.mark.parametrize(
    ("logs", "header", "options"),
    [
        (CROSSED, {"profile": "fifo"}, "--guarantee StrongTotalOrder"),
        (CROSSED, {}, "--profile same-view"),
        (CROSSED, {}, "--complete"),
        (
            "p 1:p !m 2:p | q 2:pq m",
            {},
            "--without SendingViewDelivery --without SelfInclusion --without RankAgreement",
        ),
        (
            "a :abc :abcd :abcde | b :abc :abcd :abcde | c :abc :abcde :abcd | d :abcd :abcde | e :abcde",
            {},
            "--complete",
        ),
    ],
)
def test_a_minimised_trace_needs_no_option_to_be_violated(vsync, tmp_path, logs, header, options) -> None:
    """It has the options in its header, and the numbers that were inferred for the views of the whole trace."""
    path, small = trace(logs, str(tmp_path / "t.jsonl"), **header), tmp_path / "small.jsonl"
    assert vsync("explain", path, *options.split(), "--minimise", "-o", small, "--json") == 1
    found = {each.guarantee for each in check_file(small).violations}
    assert vsync.json["minimised"]["guarantee"] in found
    assert found.isdisjoint(options.split()[1::2] if "--without" in options else ())


@pytest.mark.parametrize("header", [{}, {"guarantees": ["FIFO"]}])
def test_a_required_guarantee_is_checked_beside_the_only_ones(vsync, tmp_path, header) -> None:
    """The command and the function pass their options on as they get them."""
    path = trace(CROSSED, str(tmp_path / "t.jsonl"), profile="fifo", **header)
    assert check_file(path, ["FIFO"], require=["StrongTotalOrder"]).verdict == "violated: StrongTotalOrder"
    assert vsync("check", path, "--guarantee", "FIFO", "--require", "StrongTotalOrder") == 1
