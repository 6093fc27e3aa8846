"""Logs of other systems: adapters, profiles, gaps, and verdicts for people and for CI."""

from __future__ import annotations

import gzip
import json
import os
import sys
from importlib import import_module
from itertools import permutations
from pathlib import Path
from xml.etree import ElementTree

import pytest

import vsync as package
from properties.docs.test_pages import run_blocks
from vsync.check import checker
from vsync.check.checker import check_file
from vsync.check.examination import Examination
from vsync.check.explain import explanation
from vsync.engines.agreement import _lacking_argument
from vsync.errors import InputError
from vsync.locate import traces_directory
from vsync.traces.adapters.notes import events_of

RECORDINGS = Path(os.environ.get("VSYNC_RECORDINGS") or traces_directory() / "foreign")


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def by_a_plain_loop(folder: Path) -> dict[str, bool]:
    """Which guarantees the raw logs break. This uses nothing of vsync."""
    sent, got, view_of, moves, past = set(), {}, {}, {}, {}
    for log in folder.glob("*.log"):
        view, views, since, seen = None, [], set(), {}
        for what, *words in (line.split()[2:] for line in log.read_text().splitlines()):
            if what == "me":
                got[me := words[0]] = []
            elif what == "send":
                sent.add((me, int(words[0])))
                past[me, int(words[0])] = dict(seen)
            elif what == "deliver":
                got[me].append(message := (words[0], int(words[1])))
                since.add(message)
                seen[words[0]] = message[1]
                view_of.setdefault(message, set()).add(view)
            else:
                views.append(frozenset(words))
                before, view = view, (views[-1], views.count(views[-1]))
                moves.setdefault((before, view), []).append(since if before else set())
                since = set()
    broken = dict.fromkeys(("FIFO", "Causal"), False)
    for messages in got.values():
        last, needed = {}, {}
        for sender, number in messages:
            broken["FIFO"] |= number < last.get(sender, 0)
            broken["Causal"] |= number <= needed.get(sender, 0)
            last[sender] = number
            needed |= {who: max(n, needed.get(who, 0)) for who, n in past[sender, number].items()}
    shared = {(p, q): [*filter({*got[q]}.__contains__, got[p])] for p, q in permutations(got, 2)}
    return broken | {
        "DeliveryIntegrity": not view_of.keys() <= sent,
        "NoDuplication": any(len({*each}) < len(each) for each in got.values()),
        "InitialViewEvent": any(None in each for each in view_of.values()),
        "SameViewDelivery": any(len(each) > 1 for each in view_of.values()),
        "VirtualSynchrony": any(each != sets[0] for sets in moves.values() for each in sets),
        "StrongTotalOrder": "corosync" in folder.parts and any(shared[p, q] != shared[q, p] for p, q in shared),
    }


@pytest.mark.parametrize("story", ["steady", "killed", "join", "partition"])
@pytest.mark.parametrize("system", ["corosync", "jgroups"])
def test_real_recordings_are_judged_as_by_a_plain_loop(vsync, system: str, story: str) -> None:
    """Each system keeps its own profile. JGroups does not always keep that of Corosync."""
    assert vsync("import", system, RECORDINGS / system / story, "-o", "t.jsonl") == vsync("check", "t.jsonl") == 0
    found = {name for _, name in check_file("t.jsonl", profile="same-view").first_events}
    expected = by_a_plain_loop(RECORDINGS / system / story)
    assert {name: name in found for name in expected} == expected


def test_two_lines_swapped_in_a_real_log_are_found_where_they_stand(vsync) -> None:
    """The sentence has file, line and time. The logs are packed, and have the line ends of Windows."""
    for log in (RECORDINGS / "corosync" / "steady").glob("*.log"):
        lines = log.read_text().splitlines()
        if log.stem == "2":
            one, two = ([k for k, line in enumerate(lines) if f"deliver {node}/" in line][-2] for node in "13")
            lines[one], lines[two], where = lines[two], lines[one], f"2.log.gz:{one + 1}, {lines[two].split()[0]}]"
        Path(f"{log.name}.gz").write_bytes(gzip.compress("\r\n".join([*lines, ""]).encode("utf-8-sig")))
    assert vsync("import", "corosync", ".", "-o", "t.jsonl") == 0
    assert "StrongTotalOrder" in {each.guarantee for each in check_file("t.jsonl").violations}
    assert any(where in each.sentence for each in check_file("t.jsonl").violations)


def test_what_spuser_prints(vsync) -> None:
    """Two clients part and merge, and only the first notices. Then they deliver in two orders."""

    def view(number: int, members: str, me: str) -> str:
        listed = "".join(f"\t#{each}#host\n" for each in members)
        return (
            f"User> \n====\nReceived REGULAR membership for group g with {len(members)} members, where I am member "
            f"{members.index(me)}:\n{listed}grp id is -1 {number} 1\nDue to NETWORK change with 2 VS sets\n"
            f"LOCAL VS set 0 has 1 members:\n\t#{me}#host\n"
        )

    said = "received AGREED message from #a#host, of type 1, (endian 0) to 1 groups \n(2 bytes): {}\n\n".format
    signal = "received TRANSITIONAL membership for group g\n"
    Path("a.log").write_text(view(5, "ab", "a") + signal + view(6, "a", "a") + view(7, "ab", "a") + said(1) + said(2))
    for order, broken in (("12", []), ("21", ["StrongTotalOrder"])):
        Path("b.log").write_text(view(5, "ab", "b") + view(7, "ab", "b") + "".join(map(said, order)))
        assert vsync("import", "spread", ".", "-o", "t.jsonl") == 0
        assert [each.guarantee for each in check_file("t.jsonl").violations] == broken
    assert vsync("import", "corosync", ".", "-o", "none.jsonl") == 2
    assert not Path("none.jsonl").exists()


def trace(logs: str, name: str = "t.jsonl", **header) -> str:
    """Writes logs like "p 1:pq !m m gap x | q :pq/p ^a": views, multicasts, deliveries; ^ is an ABCAST, x a crash."""
    lines = [{"format": "vsync-trace", "version": 1, **header}]
    for process, *words in map(str.split, logs.split("|")):
        for word in words:
            if ":" in word:
                number, members, *came = word.replace("/", ":").split(":")
                view = {"id": int(number) if number else None, "members": [*members]}
                event = {"event": "install", "view": view, "came_with": [*came[0]] if came else None}
            elif word[0] in "!^":
                event = {"event": "multicast", "message": word[1:], "primitive": "abcast" if "^" in word else None}
            else:
                special = {"gap": {"event": "mark", "label": "gap"}, "x": {"event": "crash"}}
                event = special.get(word, {"event": "deliver", "message": word})
            lines.append({**event, "process": process})
    Path(name).write_text("".join(json.dumps(line) + "\n" for line in lines))
    return name


HEARSAY = "p 1:pqr !a | q 1:pqr a !b | r 1:pqr b a"
CROSSED = "p 1:pq ^a a b | q 1:pq ^b b a"
SPLIT = "p 1:pq !m m 2:p | q 1:pq 2:q"
CASES = [
    (HEARSAY, {}, "Causal"),
    (HEARSAY, {"profile": "fifo"}, ""),
    (HEARSAY, {"without": ["Causal"]}, ""),
    (CROSSED, {}, ""),
    (CROSSED, {"profile": "same-view"}, "StrongTotalOrder"),
    (CROSSED, {"profile": "fifo", "promises": ["StrongTotalOrder"]}, "StrongTotalOrder"),
    (SPLIT, {}, "PrimaryComponentMembership"),
    (SPLIT, {"profile": "partitionable"}, ""),
    ("p 1:pq 2:p !m m 3:pq | q 1:pq 2:q m 3:pq", {"profile": "same-view"}, "SameViewDelivery"),
    ("p 1:pq 2:p/p 3:pq/p | q 1:pq 3:pq/q", {"profile": "partitionable"}, ""),
    ("p 1:pq 2:p/p 3:pq/p | q 1:pq 3:pq/pq", {"profile": "partitionable"}, "TransitionalSet"),
    ("p 1:pq 2:pq/p | q 1:pq 2:pq/pq", {"profile": "partitionable"}, "TransitionalSet"),
    ("p !a 1:p a !b 2:pq b | q 2:pq b", {"profile": "same-view"}, ""),
    ("p 1:p !b 2:pq b | q 2:pq b", {"profile": "partitionable"}, "SendingViewDelivery"),
    ("p :pq !a a :p :pq !b b | q :pq a :q :pq b", {"profile": "same-view"}, ""),
    ("p :pqr !a a :pq | q :pqr :pq", {"profile": "same-view"}, "VirtualSynchrony"),
    ("p 7:pqr m 8:pq | q 7:pqr 8:pq", {}, ""),
    ("p 1:pq !a a !b b 2:pq | q b 2:pq", {}, ""),
    ("p 1:pqr !a a b | q 1:pqr a b", {}, ""),
    ("p 1:pq !a a b | q 1:pq a b", {}, "DeliveryIntegrity"),
    ("p 1:pq !a a b | q 1:pq a b", {"incomplete": ["q"]}, ""),
    ("p 1:pq !a a !b b 2:pq | q 1:pq gap b 2:pq", {}, ""),
    ("p 1:pq !a a !b b 2:pq | q 1:pq gap a 2:pq", {}, "VirtualSynchrony"),
    ("p 1:pqr !a a 2:pqr | q 1:pqr gap 2:pqr | r 1:pqr 2:pqr", {}, "VirtualSynchrony"),
    ("p 1:pq 2:pq !a a !b b 3:pq | q 1:pq gap b a 3:pq", {}, "FIFO"),
    ("p :pq ^a gap | q :pq a", {"profile": "partitionable"}, ""),
    ("p :pq ^a | q :pq a b", {"profile": "partitionable", "incomplete": ["p"]}, ""),
    ("p 1:pq !a a 3:pq | q a 3:pq | r 1:r 2:r", {"profile": "same-view"}, ""),
    ("p :pq !a a :pqr | q a :pqr | r :r :pqr", {"profile": "same-view"}, ""),
    ("p 1:pq 2:pq !a a !b b | q b", {}, ""),
    ("p :pqr !z z !a a :pq | q :pqr z :pq", {"profile": "same-view", "incomplete": True}, "VirtualSynchrony"),
    ("p 1:pqr !a a !b b 2:pqr | q 1:pqr b 2:pqr | r 1:pqr 2:pqr a b", {"profile": "fifo"}, "ReliableFIFO"),
]  # fmt: skip


@pytest.mark.parametrize(("logs", "header", "broken"), CASES)
def test_profiles_and_gaps(vsync, logs: str, header: dict, broken: str) -> None:
    """All commands say the same."""
    assert [each.guarantee for each in check_file(trace(logs, **header)).violations] == broken.split()
    for command in ("check", "explain", "show"):
        assert vsync(command, "t.jsonl") == bool(broken)
        assert broken in vsync.out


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
    assert vsync("check", trace(CROSSED), "--require", "VirtualSynchrony", "--junit", "r.xml") == 2
    assert ElementTree.parse("r.xml").getroot().get("errors") == "1"
    assert vsync("check", trace(CROSSED, profile="best")) == vsync("check", trace("p 1:p :p")) == 2


def test_zstandard(vsync) -> None:
    """A file that is cut off is refused."""
    zstd = import_module("compression.zstd" if sys.version_info >= (3, 14) else "backports.zstd")
    packed = zstd.compress(Path(trace(HEARSAY, "plain")).read_bytes())
    for data, code in ((packed, 1), (packed[:-9], 2), (packed[:6] + bytes(50), 2)):
        Path("T.JSONL.ZST").write_bytes(data)
        assert vsync("check", ".") == code
        assert "defect" not in vsync.err


def test_a_huge_trace_is_streamed_if_it_can_be(monkeypatch) -> None:
    """The verdicts are the same."""
    monkeypatch.setattr(checker, "HUGE_BYTES", 0)
    for logs, header, broken in CASES:
        assert [each.guarantee for each in check_file(trace(logs, **header)).violations] == broken.split()


def test_the_recorder_of_the_page(vsync) -> None:
    """It replaces no file, and refuses a wrong event at the call."""
    [*run_blocks("traces/OTHERS.md")]
    assert vsync("check", "--merge", "logs") == 0
    with pytest.raises(InputError, match="a new file"):
        package.Recorder("logs/n1.jsonl")
    with package.Recorder("logs/n2.jsonl") as log:
        with pytest.raises(InputError, match="at least 1"):
            log.install(0, ["n2"])
        log.deliver("n1-1")
    assert vsync("check", "--merge", "logs") == 1
    assert "n2.jsonl:2, 20" in vsync.out


def test_a_gap_accuses_nobody_where_views_have_no_numbers(tmp_path):
    path = trace("p :pq !a a | q :pq gap a", str(tmp_path / "t.jsonl"), profile="same-view")
    assert Examination(path).check_result.accepted


def test_a_log_that_is_cut_in_a_time_stamp_ends_with_a_gap(tmp_path):
    (log := tmp_path / "a.log").write_text("12:00 vsync: me a\n12:01 vsync: view 0 a\n12:")
    assert [*events_of([str(log)], numbered=True, primitive="cbcast")][-1].get("label") == "gap"


def test_a_step_without_an_argument_is_named(vsync) -> None:
    assert vsync("simulate", "--seed", "1", "-o", "whole.jsonl") == 0
    lines = [*map(json.loads, Path("whole.jsonl").read_text().splitlines())]
    place = next(place for place, line in enumerate(lines) if line.get("action") == "SiteViews!Suspect")
    lines[place]["arguments"] = {}
    assert _lacking_argument("whole.jsonl") == ""
    Path("t.jsonl").write_text("".join(json.dumps(line) + "\n" for line in lines))
    assert f'line {place + 1}: expected the argument "Q"' in _lacking_argument("t.jsonl")


def test_an_explanation_that_takes_too_long_is_the_sentence_of_the_judge() -> None:
    examined = Examination(trace(HEARSAY))
    (violation,) = examined.check_result.violations
    assert explanation(examined.record(), violation).because
    assert explanation(examined.record(), violation, events_max=3).however == violation.sentence


@pytest.mark.parametrize(("logs", "header", "broken"), [case for case in CASES if case[2]])
def test_a_minimised_trace_breaks_the_same(vsync, logs: str, header: dict, broken: str) -> None:
    assert vsync("explain", trace(logs, **header), "--minimise", "-o", "small.jsonl") == 1
    assert broken in [each.guarantee for each in check_file("small.jsonl").violations]


def test_of_many_messages_with_one_name_only_that_is_judged() -> None:
    check_result = check_file(trace("p 1:pq" + " !a a" * 60 + " 2:pq | q 1:pq 2:pq"))
    assert [each.guarantee for each in check_result.violations] == ["NoDuplication"]
    assert "one name" in next(each.reason for each in check_result.findings if each.guarantee == "VirtualSynchrony")
