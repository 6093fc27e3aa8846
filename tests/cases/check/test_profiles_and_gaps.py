"""Logs of other systems are checked against their profile, and missing events are not reported as violations."""

from __future__ import annotations

import sys
from importlib import import_module
from pathlib import Path
from xml.etree import ElementTree

import pytest

from support.short_logs import CASES, CROSSED, HEARSAY, trace
from vsync.check.checker import check_events, check_file
from vsync.check.explanations.explain import explanation
from vsync.check.file_check import FileCheck
from vsync.traces.record import record_of


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(("logs", "header", "broken"), CASES)
def test_profiles_and_gaps(vsync, logs: str, header: dict, broken: str) -> None:
    """All commands say the same."""
    assert [each.guarantee for each in check_file(trace(logs, **header)).violations] == broken.split()
    for command in ("check", "explain"):
        assert vsync(command, "t.jsonl", "--allow", "gaps", "--allow", "missing-logs") == bool(broken)
        assert broken in vsync.out
    assert vsync("check", "t.jsonl") == vsync("explain", "t.jsonl") == vsync("show", "t.jsonl")
    assert broken in vsync.out


@pytest.mark.long
@pytest.mark.java
def test_tlc_agrees_on_all_of_these_and_takes_a_long_trace_in_parts(vsync) -> None:
    """The part with the violation is among them."""
    for number, (logs, header, _) in enumerate(CASES):
        trace(logs, f"{number}.jsonl", **header)
    many = [f"m{k}" for k in range(300)]
    trace(f"p 1:pq {' '.join(f'^{m} {m}' for m in many)} | q 1:pq {' '.join(many[1:])} m0", "long.jsonl")
    vsync("check", "--spec", "--json", ".")
    assert [(each["disagreement"], each["error"]) for each in vsync.json["files"]] == [(None, None)] * (len(CASES) + 1)
    assert "FIFO" in str(vsync.json["files"][-1]["spec"]["violated"])
    assert vsync("check", "--spec", "--prefix", "2", trace("p 1:pq !b a | q 1:pq !a")) == 0


def test_a_verdict_for_ci(vsync) -> None:
    """It counts, has a row for each view, insists on what is required, and is written as XML."""
    assert vsync("check", trace("p 1:pq !a a !b b 2:pq | q 1:pq 2:pq"), "--views", "--json", "--junit", "r.xml") == 1
    first, _ = vsync.json["files"][0]["views"]
    assert (first["deliveries"], first["violations"]) == ({"p": 2, "q": 0}, {"VirtualSynchrony": 2})
    assert [each.get("name") for each in ElementTree.parse("r.xml").findall(".//*[failure]")] == ["VirtualSynchrony"]
    assert vsync("check", "t.jsonl", "--profile", "fifo") == 0
    assert vsync("check", "t.jsonl", "--profile", "fifo", "--require", "VirtualSynchrony") == 1
    assert "2 of VirtualSynchrony" in vsync.out
    assert vsync("check", trace(f"{CROSSED} x"), "--require", "VirtualSynchrony", "--junit", "r.xml") == 2
    assert ElementTree.parse("r.xml").getroot().get("errors") == "1"
    assert vsync("check", trace(CROSSED, profile="best")) == vsync("check", trace("p 1:p :p")) == 2


def test_zstandard(vsync) -> None:
    """A file that is cut off is refused."""
    zstd = import_module("compression.zstd" if sys.version_info >= (3, 14) else "backports.zstd")
    packed = zstd.compress(Path(trace(HEARSAY, "plain")).read_bytes())
    Path("plain").unlink()
    for data, code in ((packed, 1), (packed[:-9], 2), (packed[:6] + bytes(50), 2)):
        Path("T.JSONL.ZST").write_bytes(data)
        assert vsync("check", ".") == code
        assert "internal error" not in vsync.err


def test_a_split_brain_does_not_hold_for_lack_of_view_numbers(vsync) -> None:
    """Only the profile primary forbids one. The advice works."""
    path = trace("a :ab :a | b :ab :b")
    for command in "check", "explain", "show":
        assert vsync(command, path) == 2
        assert "the views have no numbers" in " ".join(vsync.out.split())
    assert check_events(record_of(path)[1].events).verdict == check_file(path).verdict
    assert vsync("check", path, *check_file(path).verdict.partition("or pass ")[2].split()) == 0
    assert check_file(path, profile="partitionable").holds


@pytest.mark.parametrize("logs", ["p 1:pq" + " !a a" * 60, "p 1:pq !a a 1:pq !b b | q 1:pq a b"])
def test_what_is_too_disorderly_to_be_checked_does_not_hold(monkeypatch, logs: str) -> None:
    """That shows if the guarantee which the disorder violates is left out."""
    monkeypatch.setattr("vsync.check.file_check.UNFILTERED_MAX", 0)
    monkeypatch.setattr("vsync.check.file_check.WHOLE_MAX", 0)
    result = check_file(trace(logs), ["SelfInclusion", "FIFO"], allow="missing-logs")
    assert result.verdict.startswith(("undecided: many multicasts", "undecided: the trace is long"))


def test_a_gap_is_no_violation_where_views_have_no_numbers(tmp_path):
    path = trace("p :pq !a a | q :pq gap a", str(tmp_path / "t.jsonl"), profile="same-view")
    assert FileCheck(path).check_result.accepted


def test_a_log_that_begins_late_may_lack_a_view_whose_members_return(tmp_path):
    """The view of p and q that q has recorded is their second one."""
    path = trace("p :pq !a a :pqr | q a :pqr :pq | r :pqr", str(tmp_path / "t.jsonl"), profile="same-view")
    assert not FileCheck(path).check_result.violations


def test_an_explanation_that_takes_too_long_is_the_sentence_of_the_checker() -> None:
    checked = FileCheck(trace(HEARSAY))
    (violation,) = checked.check_result.violations
    assert explanation(checked.record(), violation).because
    assert explanation(checked.record(), violation, events_max=3).however == violation.sentence


@pytest.mark.parametrize(("logs", "header", "broken"), [case for case in CASES if case[2]])
def test_a_minimised_trace_breaks_the_same(vsync, logs: str, header: dict, broken: str) -> None:
    assert vsync("explain", trace(logs, **header), "--minimise", "-o", "small.jsonl") == 1
    assert broken in [each.guarantee for each in check_file("small.jsonl").violations]


@pytest.mark.parametrize(
    ("logs", "broken"),
    [
        ("p 1:pqr gap 2:pr a | q 1:pqr !a x | r 1:pqr 2:pr a", "CleanFailureAcrossGroups"),
        ("p 1:pqr ^b a b 2:pq | q 1:pqr b a 2:pq | r 1:pqr ^a gap a x", "ABCASTOrder"),
        ("p 1:pq !m n 2:pq | q gap !n n gap", "Atomicity"),
        ("p 1:pq gap 1:pq | q 1:pq 2:pq", "LocalMonotonicity"),
    ],
)
def test_what_a_gap_hides_stays_hidden_in_a_minimised_trace(vsync, logs: str, broken: str) -> None:
    """So it violates the same guarantee and no other. The explanation names no group that the trace lacks."""
    whole = check_file(trace(logs))
    assert vsync("explain", "t.jsonl", "--minimise", "-o", "small.jsonl") == 1
    explained = vsync.out
    assert vsync("explain", "small.jsonl", "--minimise", "-o", "again.jsonl") == 1
    for result in (whole, check_file("small.jsonl"), check_file("again.jsonl")):
        assert result.violations[0].guarantee == broken
        assert result.first_events.keys() <= whole.first_events.keys()
    assert "to group" not in explained


def test_of_many_messages_with_one_name_only_that_is_checked() -> None:
    check_result = check_file(trace("p 1:pq" + " !a a" * 60 + " 2:pq | q 1:pq 2:pq"))
    assert [each.guarantee for each in check_result.violations] == ["NoDuplication"]
    assert "one name" in next(each.reason for each in check_result.findings if each.guarantee == "VirtualSynchrony")


@pytest.mark.parametrize(
    "logs",
    [
        "p 1:pqr gap>q 2:pqr | q 2:pqr 3:pqr | r 1:pqr !m m 2:pqr",
        "q 1:pqr | p 1:pqr gap>q 2:pqr | q 2:pqr | r 1:pqr !m m 2:pqr",
    ],
)
def test_a_gap_counts_for_each_listed_process(logs: str) -> None:
    """It does not matter whether the process has an earlier line."""
    assert check_file(trace(logs)).accepted


def test_a_listed_process_need_not_have_a_line(vsync) -> None:
    """Its gap still leaves the trace undecided, and keeps the logs from counting as complete."""
    assert vsync("check", trace("p 1:p gap>q !m m", incomplete=["p"])) == 2
    assert "lines of q are missing" in vsync.out


@pytest.mark.parametrize(
    ("logs", "lost", "header"),
    [
        ("p 1:pq !a !b a b 2:pq | q 1:pq b {} 2:pq", "a", {"without": ["FIFO", "Causal"]}),
        ("p 1:pq 2:pq !a a !b b 3:pq | q 1:pq {} 2:pq b 3:pq", "a", {"profile": "fifo"}),
        ("p 1:pq !a a !b b 2:pq 3:pq | q 1:pq 2:pq {} b 3:pq", "a", {"profile": "fifo"}),
        ("p 1:pq !b b {} 3:pq | q 1:pq 3:pq", "2:p", {"profile": "partitionable"}),
    ],
)
def test_a_gap_may_hide_whatever_the_system_allows(logs: str, lost: str, header: dict) -> None:
    """That is a delivery out of order or in another view, or a view on one side of a partition."""
    assert check_file(trace(logs.format(lost), **header)).holds
    assert not check_file(trace(logs.format(""), **header)).accepted
    assert check_file(trace(logs.format("gap"), **header), allow="gaps").holds


EXPLAINED_BY_A_LOSS = [
    ("p 1:pq ^a a b 2:p 3:pq 4:p | q 1:pq ^b b a {} 3:pq x", "leave", {}),
    ("p 1:pqr 2:p 3:pqr 4:p | q 1:pqr ^b b a {0} 3:pqr x | r 1:pqr ^a a b {0} 3:pqr x", "leave", {}),
    ("p 1:pq 2:pq | q 1:pq !a a {} 2:pq", "leave", {"profile": "partitionable"}),
    ("p 1:pq ^a !b b 2:pq {0} | q 1:pq b 2:pq {0}", "a", {"profile": "same-view"}),
    ("p 1:pq m 2:pq | q 1:pq 2:pq | c {}", "!m>p", {}),
    ("p 1:pq !m m 2:pq | q 1:pq {} 2:pq", "m", {"records": ["install"]}),
]


@pytest.mark.parametrize(("logs", "lost", "header"), EXPLAINED_BY_A_LOSS)
def test_what_a_lost_event_would_explain_is_not_violated(logs: str, lost: str, header: dict) -> None:
    """That is a leave, a delivery, even of a message that has waited, or the only multicast."""
    assert check_file(trace(logs.format(lost), **header)).holds
    assert check_file(trace(logs.format(""), **header), complete=True).violations
    assert not check_file(trace(logs.format("gap"), **header)).violations


@pytest.mark.java
def test_tlc_does_not_turn_what_a_lost_event_would_explain_into_a_violation(vsync) -> None:
    for number, (logs, _, header) in enumerate(EXPLAINED_BY_A_LOSS):
        trace(logs.format("gap"), f"{number}.jsonl", **header)
    vsync("check", "--spec", "--json", ".")
    assert {(each["disagreement"], each["error"]) for each in vsync.json["files"]} == {(None, None)}


@pytest.mark.parametrize(
    ("logs", "header"),
    [
        ("p 1:pq ^a a b 2:p 3:pq 4:pq | q 1:pq ^b b a gap 3:pq 4:pq", {}),
        ("p 1:pq ^a a b 2:pq | q 1:pq ^b b a gap 2:pq", {}),
        ("p 1:pq !a !b b 2:pq gap | q 1:pq b 2:pq gap", {"profile": "same-view"}),
        ("p 1:pq m 2:pq | q 1:pq 2:pq | c gap", {"records": ["install", "deliver"]}),
    ],
)
def test_what_no_lost_event_would_explain_is_violated(logs: str, header: dict) -> None:
    assert check_file(trace(logs, **header)).violations


def test_a_gap_in_another_view_hides_no_delivery_that_would_be_out_of_order() -> None:
    logs = "p 1:pq !z z 2:pq !a a !b b 3:pq | q 1:pq gap z 2:pq b 3:pq"
    assert check_file(trace(logs, profile="fifo")).verdict == "violated: ReliableFIFO"


@pytest.mark.parametrize("logs", ["r :pr a x | p !a a :p", "p !a a :p | r :pr a x"])
def test_a_late_start_is_found_in_any_order_of_logs_without_view_numbers(logs: str) -> None:
    assert check_file(trace(logs, profile="partitionable"), allow="gaps").holds


@pytest.mark.parametrize(
    ("logs", "header"),
    [
        ("p 1:p !a 2:p 3:p 4:p 5:p 6:p", {"records": ["deliver"]}),
        ("p 1:p ^a !b b a !c c !d d", {"promises": ["CausalAcrossPrimitives"]}),
    ],
)
def test_a_violation_that_depends_on_the_header_is_minimised(vsync, logs: str, header: dict) -> None:
    assert vsync("explain", trace(logs, **header), "--minimise", "-o", "small.jsonl") == 1
    small = check_file("small.jsonl")
    assert small.verdict == check_file("t.jsonl").verdict
    assert small.counts.events <= 5


@pytest.mark.parametrize("records", [None, ["install"]])
def test_a_message_that_a_gap_affects_hides_no_conflict(records) -> None:
    logs = "p 1:pqr !m m 2:pqr ^a a b | q 1:pqr m 2:pqr ^b b a | r 1:pqr gap 2:pqr"
    assert check_file(trace(logs, records=records), allow="gaps").verdict == "undecided: WeakTotalOrder"


@pytest.mark.parametrize("logs", ["p !m m", "p gap !m m", "p 1:p !m 2:p", "p 1:pq 2:pq | q 1:pq 2:pq"])
def test_what_the_header_records_also_counts_in_a_long_trace(monkeypatch, logs: str) -> None:
    path = trace(logs, records=["install", "deliver"])
    short = check_file(path, require="VirtualSynchrony")
    monkeypatch.setattr("vsync.check.file_check.UNFILTERED_MAX", 0)
    monkeypatch.setattr("vsync.check.file_check.WHOLE_MAX", 0)
    long = check_file(path, require="VirtualSynchrony")
    assert (long.holds, long.first_events) == (short.holds, short.first_events)
