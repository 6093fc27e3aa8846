"""The prefilter misses no violation, and gaps create none. Both are compared with checking the whole trace."""

from __future__ import annotations

import json
import tempfile
from itertools import permutations
from pathlib import Path
from unittest.mock import patch

import attrs
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from support import effort
from support.formulas import OPTIONAL
from support.random_histories import ANY_ORDER, bent, legal, legal_of_groups, numbered
from support.sample_traces import BAD, GOOD, named, run_of, written
from support.short_logs import trace
from vsync.check import file_check, prefilter
from vsync.check.checker import check_file
from vsync.check.file_check import FileCheck
from vsync.check.guarantees.properties import GUARANTEES, Checker, Violation
from vsync.check.prefilter import Causes, TotalOrder, ViewDelivery
from vsync.check.prefilter.membership import orderly_groups
from vsync.check.profiles import PROFILES
from vsync.check.statuses import Status
from vsync.jobs.time_limit import time_limit
from vsync.traces import compact
from vsync.traces.format import (
    GAP,
    Crashed,
    Delivered,
    Installed,
    Marked,
    Multicasted,
    ServiceEvent,
    View,
)

PROMISED = tuple(name for name in OPTIONAL if name in prefilter.COVERED)
"""Promising any other guarantee would bypass the prefilter."""
RECORDED = st.integers(2, 7).map(lambda seed: list(run_of(seed)))
RUNS = st.one_of(legal(), legal_of_groups(), RECORDED)


def prefiltered(path: Path, *asked, **terms):
    """The verdict, as if the trace were long."""
    with patch.multiple(file_check, UNFILTERED_MAX=0, WHOLE_MAX=0), patch.object(compact, "CACHED_LINES_MAX", 0):
        return check_file(path, *asked, **terms)


def compare(path: Path) -> None:
    """Each violation is found, also when no other guarantee is asked for; and nothing holds that was not tested."""
    whole, part = check_file(path), prefiltered(path)
    assert part.first_events.keys() <= whole.first_events.keys()
    assert (part.accepted, part.holds) == (whole.accepted, whole.holds)
    for name in {name for _, name in whole.first_events}:
        alone, all_of_it = prefiltered(path, [name]), check_file(path, [name])
        for each in alone.findings:
            if (each.group, each.guarantee) in all_of_it.first_events:
                assert each.violation or "the trace is long" in each.reason, each
    if not whole.first_events:
        assert {*part.with_status(Status.HELD)} <= {*whole.with_status(Status.HELD)}
        assert "StrongTotalOrder" not in {*whole.with_status(Status.HELD)} - {*part.with_status(Status.HELD)}


@given(st.one_of(ANY_ORDER, bent(RECORDED)), st.sampled_from(["primary", "primary", *PROFILES]))
@settings(max_examples=effort.runs(80, 400))
def test_the_prefilter_finds_what_the_checker_finds(events, profile: str) -> None:
    """That holds under each profile."""
    with tempfile.TemporaryDirectory() as folder:
        compare(written(events, folder, profile=profile, promises=PROMISED))


@pytest.mark.parametrize(
    "path", effort.one_in(6, [*BAD, *(path for path in GOOD if path.stat().st_size < 20_000)]), ids=named
)
def test_the_prefilter_on_the_traces_of_this_project(path: Path) -> None:
    """It names the same guarantees."""
    compare(path)
    assert prefiltered(path).with_status(Status.VIOLATED) == check_file(path).with_status(Status.VIOLATED)


@given(st.one_of(ANY_ORDER, RUNS, bent(RECORDED)), st.sampled_from(["primary", "primary", *PROFILES]))
@settings(max_examples=effort.runs(80, 400))
def test_orderly_views_get_the_verdict_of_the_checker(events, profile: str) -> None:
    """It is the same to the last count, whether the checker runs or not."""
    with tempfile.TemporaryDirectory() as folder:
        quick = prefiltered(path := written(events, folder, profile=profile, promises=PROMISED))
        with patch.object(file_check, "orderly_groups", lambda reading: None):
            assert quick == prefiltered(path)


@given(RUNS, st.data())
@settings(max_examples=effort.runs(80, 400))
def test_what_was_not_recorded_is_no_violation(events, data) -> None:
    """Pieces are cut out of the logs of a correct system, and marks say where. Or a header says that the ends are."""
    by_header, kept = data.draw(st.booleans()), []
    cut = data.draw(st.sets(st.sampled_from(sorted({event.process for event in events})), min_size=1))
    for name in sorted({event.process for event in events}):
        own = [event for event in events if event.process == name]
        for _ in range(data.draw(st.integers(1, 2)) if name in cut else 0):
            begin = data.draw(st.integers(0, max(0, len(own) - 1)))
            end = data.draw(st.integers(begin, len(own)))
            own = own[begin:end] if by_header else [*own[:begin], Marked(line=0, process=name, label=GAP), *own[end:]]
        kept += own
    with tempfile.TemporaryDirectory() as folder:
        path = written(kept, folder, incomplete=tuple(sorted(cut)) if by_header else None)
        assert check_file(path).violations == prefiltered(path).violations == ()


@given(RUNS)
@settings(max_examples=effort.runs(30, 120))
def test_a_correct_system_holds_without_the_numbers_of_its_views(events) -> None:
    """They are told apart by their members."""
    with tempfile.TemporaryDirectory() as folder:
        path = written(sorted(events, key=lambda event: event.process), folder)
        lines = [json.loads(line) for line in path.read_text().splitlines()]
        for line in lines:
            if line.get("event") == "install":
                del line["view"]["id"]
        path.write_text("".join(json.dumps(line) + "\n" for line in lines))
        assert check_file(path).violations == ()


@pytest.mark.parametrize(
    ("logs", "times"),
    [
        ({"p": ["pq", "p"], "q": ["pq"]}, 1),
        ({"p": ["p", "pq"], "q": ["pq"]}, 1),
        ({"p": ["pqr", "pq"], "q": ["pq", "q"], "r": ["pqr"]}, 2),
        ({"p": ["pq", "pqr"], "q": ["pqr", "pq"], "r": ["pqr"]}, 1),
        ({"p": ["pq"], "q": ["pq"], "r": ["r"]}, 0),
    ],
)
def test_nobody_may_install_two_views_with_one_number(logs: dict[str, list[str]], times: int, tmp_path: Path) -> None:
    """That is reported whichever log comes first in the file."""
    for order in permutations(logs):
        lines = [{"format": "vsync-trace", "version": 1, "profile": "fifo"}]
        lines += [
            {"event": "install", "process": p, "view": {"id": 1, "members": [*v]}} for p in order for v in logs[p]
        ]
        (path := tmp_path / "trace.jsonl").write_text("".join(json.dumps(line) + "\n" for line in lines))
        assert sum(f.times for f in check_file(path).findings if f.guarantee == "LocalMonotonicity") == times


def test_counting_continues_after_two_views_with_one_number(tmp_path: Path) -> None:
    """The install that breaks the guarantee counts as an install, so its process is not awaited forever."""
    views = [("a", 1, "a"), ("c", 2, "ac"), ("a", 2, "a")]
    lines = [{"event": "install", "process": p, "view": {"id": n, "members": [*members]}} for p, n, members in views]
    with time_limit(5, of_processor=True):
        check_result = check_file(written([*lines, {"event": "leave", "process": "a"}], str(tmp_path)))
    assert [(f.guarantee, f.times) for f in check_result.findings if f.times] == [("PrimaryComponentMembership", 1)]


def test_the_checker_gets_few_events_of_a_long_trace(tmp_path: Path) -> None:
    """One log is missing, one process loses a hundred messages, and that is counted."""
    lines = []
    for p in "ab":
        lines.append({"event": "install", "process": p, "view": {"id": 1, "members": [*"abc"]}})
        for n in range(3000):
            lines += [{"event": "multicast", "process": p, "message": n}] * ("abc"[n % 3] == p)
            lines += [{"event": "deliver", "process": p, "message": n}] * (p == "a" or n % 30 != 2)
        lines.append({"event": "install", "process": p, "view": {"id": 2, "members": [*"ab"]}})
    checked = FileCheck(written([line | {"group": "g"} for line in lines], str(tmp_path)))
    assert [(f.guarantee, f.times) for f in checked.check_result.findings if f.times] == [("VirtualSynchrony", 100)]
    assert len(checked.events) < 30


def test_simulated_runs_usually_need_no_checker(tmp_path: Path) -> None:
    """Their views are orderly."""
    runs = (FileCheck(written(run_of(seed), str(tmp_path))) for seed in range(2, 8))
    assert sum(bool(orderly_groups(run.normalized)) for run in runs) > 3


def test_a_trace_of_medium_length_gets_its_first_violation(tmp_path: Path) -> None:
    """Without a violation the checker gets no event; with one it gets them all."""
    lines = [{"event": "install", "process": "a", "view": {"id": 1, "members": ["a"]}}]
    lines += [{"event": kind, "process": "a", "message": n} for n in range(1100) for kind in ("multicast", "deliver")]
    clean = FileCheck(written(lines, str(tmp_path)))
    assert (len(clean.events), "FIFO" in clean.check_result.with_status(Status.HELD)) == (0, True)
    broken = FileCheck(written([*lines, lines[-1], lines[2]], str(tmp_path)))
    assert len(broken.events) == len(lines) + 2
    assert broken.check_result.first_events["", "NoDuplication"] == len(lines) + 2


def test_the_prefilter_covers_the_default_profile() -> None:
    """Otherwise no long trace would be filtered, and most of these tests would compare the checker with itself."""
    assert {*PROFILES["primary"]} <= prefilter.COVERED <= GUARANTEES.keys(), (
        "set if_promised in the checker, or extend src/vsync/check/prefilter and its COVERED"
    )


class NoEcho(Checker):
    """No process delivers a message with the name `echo`."""

    formula, needs, concerns = "VSProperties!NoEcho", ("deliver",), ("deliver",)
    unexercised, if_promised = "nothing is delivered", True

    def check(self, now, histories) -> Violation | None:
        self.cases += 1
        return self.violation("an echo", now.event) if now.event.message == "echo" else None


@pytest.mark.parametrize(("name", "status"), [("echo", Status.VIOLATED), ("other", Status.HELD)])
def test_a_guarantee_that_the_prefilter_does_not_cover_is_checked(name: str, status: Status, tmp_path: Path) -> None:
    """The checker gets the whole trace, but only if that guarantee is promised."""
    events = history(f"p : {name}", f"p < {name}")
    with patch.dict(GUARANTEES, NoEcho=NoEcho):
        assert "NoEcho" in prefiltered(written(events, str(tmp_path), promises=("NoEcho",))).with_status(status)
        with patch.object(file_check, "UNFILTERED_MAX", 0):
            assert not FileCheck(written(events, str(tmp_path))).events


def history(*told: str) -> list[ServiceEvent]:
    """Three processes in one view. "p: a" means that p multicasts a, "p < a" that p delivers a."""
    view = View(id=1, members=("p", "q", "r"))
    events: list[ServiceEvent] = [Installed(line=0, process=p, view=view) for p in view.members]
    for each in told:
        process, what, name, *to = each.split()
        if what == "<":
            events.append(Delivered(line=0, process=process, message=name))
        elif what == "installs":
            events.append(Installed(line=0, process=process, view=View(id=int(name), members=tuple(to))))
        else:
            events.append(Multicasted(line=0, process=process, message=name, to=tuple(to) or None))
    return numbered(events)


@pytest.mark.parametrize(
    ("p", "q", "r", "exercised"),
    [("a", "ab", "ab", True), ("ab", "c", "ab", True), ("a", "abc", "ac", True), ("ac", "b", "abc", True),
     ("ab", "bc", "ac", False)],
)  # fmt: skip
def test_strong_total_order_is_exercised_if_two_processes_share_two_messages(p, q, r, exercised, tmp_path) -> None:
    """They need not be successive, nor the processes next to each other in the file."""
    deliveries = [f"{name} < {m}" for name, own in zip("pqr", (p, q, r), strict=True) for m in own]
    events = history(*(f"p : {m} p q r" for m in "abc"), *deliveries)
    events = [attrs.evolve(e, primitive="uniform") if isinstance(e, Multicasted) else e for e in events]
    path = written(events, str(tmp_path))
    for result in (check_file(path), prefiltered(path)):
        assert ("StrongTotalOrder" in result.with_status(Status.HELD)) == exercised


def in_two_groups() -> list[ServiceEvent]:
    """A client multicasts to two groups: p delivers it in the first view of h, and then q in the second one."""
    both, alone = ("p", "q"), View(id=1, members=("p",))
    return numbered(
        [
            *(Installed(line=0, process=p, view=View(id=1, members=both), group="g") for p in both),
            Installed(line=0, process="p", view=alone, group="h"),
            Multicasted(line=0, process="r", message="a", to=("g", "h")),
            Installed(line=0, process="q", view=View(id=2, members=both), group="h"),
            Delivered(line=0, process="p", message="a"),
            Crashed(line=0, process="p"),
            Delivered(line=0, process="q", message="a"),
        ]
    )


WRITTEN = {
    "a message comes back when all have delivered it": history(
        "p : a1", "p < a1", "q < a1", "r < a1", "q : a1", "q < a1", "r < a1", "p < a1"
    ),
    "each has as many messages as the others, and not the same": history(
        *("p : a", "r : b", "p < a", "q < a", "r < b"), *(f"{name} installs 2 p q r" for name in "pqr")
    ),
    "a message to two groups is complete in one before it is delivered in the other": in_two_groups(),
    "the first to see an effect missed the message before it": history(
        *("q : cause p r", "p < cause", "p : other q", "p : effect r", "r < effect", "r < cause")
    ),
}


@pytest.mark.parametrize("events", WRITTEN.values(), ids=WRITTEN)
def test_subtle_violations_are_not_filtered_out(events: list[ServiceEvent], tmp_path: Path) -> None:
    """Each of these histories is accepted by a checker that forgets messages too early."""
    compare(path := written(events, str(tmp_path)))
    assert not prefiltered(path).accepted


@pytest.mark.parametrize(
    ("owner", "method", "guarantee"),
    [
        (prefilter, "scan_messages", "NoDuplication"),
        (prefilter.messages, "_scan_failures", "FailureOrder"),
        (prefilter.messages, "_scan_late_messages", "CleanFailureAcrossGroups"),
        (Causes, "_follow", "Causal"),
        (Causes, "_out_of_sender_order", "FIFO"),
        (TotalOrder, "scan", "StrongTotalOrder"),
        (TotalOrder, "scan_together", "WeakTotalOrder"),
        (ViewDelivery, "_departs", "Atomicity"),
        (ViewDelivery, "_skipped", "ReliableFIFO"),
        (ViewDelivery, "_safe_outside_views", "SafeIndication"),
        (ViewDelivery, "_crashed_without", "SafeIndication"),
        (ViewDelivery, "_scan_order", "ReliableTotalOrder"),
        (ViewDelivery, "_before_gbcasts", "GBCASTOrder"),
    ],
)
def test_the_bad_traces_need_each_part_of_the_prefilter(owner: object, method: str, guarantee: str) -> None:
    """With the part, every bad trace of its guarantee is rejected; without it, some trace is accepted."""
    paths = [path for path in BAD if path.parent.name.replace("_", "") == guarantee.lower()]
    assert not any(prefiltered(path, [guarantee]).accepted for path in paths)
    with patch.object(owner, method, lambda *_, **__: None):
        assert any(prefiltered(path, [guarantee]).accepted for path in paths)


@pytest.mark.parametrize(
    ("logs", "broken"),
    [
        ("p 1:pqr !m>q | q 1:pqr m | r 1:pqr m", ["DeliveryIntegrity"]),
        ("p !a !m>q | r m | q !n", ["DeliveryIntegrity"]),
        ("p !m>qr | q m | r m", []),
        ("p !m>qg | q m | r m", []),
    ],
)
def test_a_message_to_processes_is_delivered_only_to_them(tmp_path: Path, logs: str, broken: list[str]) -> None:
    """They may appear only later in the file. A name that no event has may be a group whose views are not logged."""
    path = Path(trace(logs, str(tmp_path / "t.jsonl")))
    for result in (check_file(path), prefiltered(path)):
        assert [each.guarantee for each in result.violations] == broken
