"""Logs that are legal only if a process that looks alive has failed never hold."""

from __future__ import annotations

import json
import tempfile
from collections import Counter
from itertools import permutations, product
from pathlib import Path
from unittest.mock import patch
from xml.etree import ElementTree

import pytest

from support import effort
from support.formulas import OPTIONAL, first_false
from support.random_histories import by_process, numbered
from support.sample_traces import written
from support.short_logs import CROSSED, trace
from support.unfinished_histories import unfinished
from vsync.check import LiveChecker, check_events, check_file, file_check
from vsync.check.results import disagreement
from vsync.modelcheck.validation.service import check_files_with_tlc
from vsync.traces.format import Delivered, Header, Installed, Multicasted, View

CASES = [
    (CROSSED, {}, "WeakTotalOrder"),
    ("p 1:pq ^a a | q 1:pq ^b b", {}, "WeakTotalOrder"),
    ("p 1:pq ^a a b | q 1:pq ^b b", {}, "WeakTotalOrder"),
    ("p 1:pq ^a a | q 1:pq ^b b", {"profile": "same-view"}, "WeakTotalOrder"),
    ("p 1:pq ^a a b 2:pq | q 1:pq ^b b a", {}, "WeakTotalOrder"),
    ("p 1:pq ^a a b 2:pq x | q 1:pq ^b b", {}, "WeakTotalOrder"),
    ("p 1:pq 2:pq | q 1:pq !m m", {}, "VirtualSynchrony"),
    ("p 1:pq !a a 2:pq | q 1:pq a !m", {}, "Atomicity"),
    ("p 1:pq !a a !b b | q 1:pq b", {}, "ReliableFIFO"),
    ("p 1:pq !a a !b b | q 1:pq b", {"profile": "fifo"}, "ReliableFIFO"),
    ("p 1:pqr !a | q 1:pqr a !b | r 1:pqr b", {}, "ReliableCausal"),
    ("p 1:pq | q 1:pq | r 3:r", {}, "PrimaryComponentMembership"),
    ("p 1:pq x | q 1:pq | r 3:r", {}, "PrimaryComponentMembership"),
    ("p 1:pq ^a a b | q 1:pq ^b a", {}, ""),
    ("p 1:pq ^a a b | q 1:pq ^b b a x", {}, ""),
    ("p 1:pq ^a a b 2:p | q 1:pq ^b b a", {}, ""),
    ("p 1:pq ^a a b | q 1:pq ^b b", {"without": ["VirtualSynchrony"]}, ""),
    ("p 1:pq !a a !b b | q 1:pq b", {"without": ["FIFO", "Causal"]}, ""),
    ("p 1:pq !m m 2:pq | q 1:pq", {}, ""),
    ("p 1:pq 2:p | q 1:pq !m m", {}, ""),
    ("p 1:pq x | q 1:pq x | r 3:r", {}, ""),
    ("p 1:pq | q 1:pq | r 3:qr", {}, ""),
    ("p 1:pq | q 1:pq | r 3:r", {"profile": "partitionable"}, ""),
]
WITH_GAPS = [
    (CROSSED, {"incomplete": True}, "WeakTotalOrder"),
    ("p 1:pq ^a a b | q 1:pq ^b b a gap", {}, "WeakTotalOrder"),
    ("p 1:pq ^a a b | q 1:pq ^b b a gap x", {}, ""),
    ("p 1:pq !a a !b b | q 1:pq gap b", {}, ""),
]
SKIPS = ("ReliableFIFO", "ReliableCausal")
RULES = {"PrimaryComponentMembership", "VirtualSynchrony", "Atomicity", "ReliableFIFO", "ReliableCausal", "Causal"}
RULES |= {"WeakTotalOrder", "ABCASTOrder", "StrongTotalOrder", "GBCASTOrder", "CausalAcrossPrimitives"}


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def as_if_long(path, **options):
    with patch.multiple(file_check, UNFILTERED_MAX=0, WHOLE_MAX=0):
        return check_file(path, **options)


def names(violations):
    return [each.guarantee for each in violations]


@pytest.mark.parametrize("check", [check_file, as_if_long])
@pytest.mark.parametrize(("logs", "header", "guarantee"), CASES)
def test_a_conflict_is_undecided_and_in_complete_logs_a_violation(check, logs, header, guarantee):
    """The header and the caller can both say that the logs are complete. A skipped message needs neither."""
    result = check(trace(logs, **header))
    assert (names(result.conflicts), result.holds) == (guarantee.split(), not guarantee)
    assert result.accepted == (guarantee not in SKIPS)
    assert names(check(trace(logs, **header), complete=True).violations) == guarantee.split()
    assert names(check(trace(logs, **header, complete=True)).violations) == guarantee.split()


@pytest.mark.parametrize(("logs", "header", "guarantee"), WITH_GAPS)
def test_logs_with_a_gap_are_not_complete_whatever_the_caller_says(logs, header, guarantee):
    """The result says so. A crash after a gap still excuses its process."""
    result = check_file(trace(logs, **header), complete=True)
    assert (names(result.conflicts), result.accepted) == (guarantee.split(), True)
    assert "said to be complete" in result.notes[0]


def of_two_groups(logs: str, **header) -> Path:
    """Writes logs like "p g1:pq !g:a:uniform g:a safe=g:a x", where each name begins with its group."""
    events = []
    for process, *words in map(str.split, logs.split("|")):
        for word in words:
            group, _, rest = word.lstrip("!").removeprefix("safe=").partition(":")
            message, _, primitive = rest.partition(":")
            if group[1:]:
                event = {"event": "install", "group": group[0], "view": {"id": int(group[1:]), "members": [*rest]}}
            else:
                kind = "multicast" if primitive else "safe" if "=" in word else "deliver"
                event = {"event": kind, "group": group, "message": message, "primitive": primitive or None}
            events.append({"event": "crash", "process": process} if word == "x" else event | {"process": process})
    return written(events, tempfile.mkdtemp(dir="."), **header)


UNIFORM_OF_THE_CRASHED = "p g1:pq h1:pq !g:a:uniform g:a h:b x | q g1:pq h1:pq !h:b:uniform h:b"
STABLE_GBCAST = "p g1:pq !g:a:gbcast g:a safe=g:a x | q g1:pq !g:b:cbcast g:b"
OF_TWO_GROUPS = [
    (UNIFORM_OF_THE_CRASHED, {}, "StrongTotalOrder"),
    (UNIFORM_OF_THE_CRASHED, {"without": ("UniformAgreement",)}, ""),
    (STABLE_GBCAST, {}, "GBCASTOrder"),
    (STABLE_GBCAST, {"without": ("SafeIndication",)}, ""),
    ("p g1:pq h1:pq g2:pq !g:a:abcast g:a h:b | q g1:pq h1:pq !h:b:abcast h:b", {}, "ABCASTOrder"),
    ("p g1:pq h1:pq g2:pq !g:a:cbcast !h:b:cbcast | q g1:pq h1:pq h:b", {}, "Causal"),
]


@pytest.mark.parametrize("check", [check_file, as_if_long])
@pytest.mark.parametrize(("logs", "header", "guarantee"), OF_TWO_GROUPS)
def test_messages_of_crashed_processes_and_of_later_views_can_be_due(check, logs, header, guarantee):
    """Those of a crashed process are due if they are uniform or stable, and the system promises what that means."""
    result = check(of_two_groups(logs, **header))
    assert (names(result.conflicts), result.accepted) == (guarantee.split(), True)


def test_complete_logs_have_no_gap_to_infer():
    """Otherwise the log of r, which lacks view 2, would excuse the message that nobody multicasts."""
    assert check_file(trace("p 1:pqr !a a b 2:pqr | q 1:pqr a b 2:pqr | r 1:pqr")).holds
    assert names(check_file("t.jsonl", complete=True).violations) == ["DeliveryIntegrity"]


def test_the_commands_name_both_orders(vsync):
    """They exit with 2, or with 1 if the logs are complete."""
    trace(CROSSED)
    for command in ("check", "explain", "show"):
        assert vsync(command, "t.jsonl") == 2
        assert "unless p or q has failed or left" in " ".join(vsync.out.split())
        assert vsync(command, "t.jsonl", "--complete") == 1
    assert vsync("check", "t.jsonl", "--junit", "r.xml") == 2
    assert "p delivers a (line 4) before b (line 5); q delivers b (line 8) before a (line 9)" in " ".join(
        vsync.out.split()
    )
    assert [test.get("name") for test in ElementTree.parse("r.xml").findall(".//error/..")] == [
        "WeakTotalOrder",
        "ABCASTOrder",
    ]
    assert vsync("check", "t.jsonl", "--json") == 2
    assert json.loads(vsync.out)["files"][0]["judgement"]["holds"] is False


@pytest.mark.parametrize(("logs", "header", "guarantee"), [case for case in CASES if case[2]])
def test_a_minimised_trace_has_the_same_conflict(vsync, logs, header, guarantee):
    """It says that it is complete."""
    assert vsync("explain", trace(logs, **header), "--complete", "--minimise", "-o", "small.jsonl") == 1
    assert names(check_file("small.jsonl").violations) == [guarantee]


def test_merged_logs_are_complete_if_each_is(vsync):
    """One log that does not say so leaves the run undecided."""
    first, second = CROSSED.split("|")
    trace(first, "p.jsonl", complete=True)
    assert vsync("check", "--merge", "p.jsonl", trace(second, "q.jsonl")) == 2
    assert vsync("check", "--merge", "p.jsonl", trace(second, "q.jsonl", complete=True)) == 1


@pytest.mark.parametrize("complete", [False, True])
def test_the_live_checker_reports_a_conflict_only_in_its_result(complete):
    """While the system runs, a crash may still come."""
    checker = LiveChecker(Header(complete=complete))
    lines = Path(trace("p 1:pq ^a a | q 1:pq ^b b")).read_text().splitlines()[1:]
    assert not any(checker.observe(json.loads(line)) for line in lines)
    assert (checker.result().holds, checker.result().accepted) == (False, not complete)
    checker.observe({"event": "crash", "process": "q"})
    assert checker.result().holds


def can_all_continue(events) -> bool:
    """Tries all orders in which p, q and r can deliver what they lack and install another view."""
    sent = [event.message for event in events if isinstance(event, Multicasted)]
    endings = []
    for p in "pqr":
        has = {event.message for event in events if isinstance(event, Delivered) and event.process == p}
        install = Installed(line=0, process=p, group="g", view=View(id=2, members=tuple("pqr")))
        orders = permutations([m for m in sent if m not in has])
        own = ([*(Delivered(line=0, process=p, group="g", message=m) for m in order), install] for order in orders)
        endings.append([ending for ending in own if check_events(numbered(events + ending)).accepted])
    completions = (numbered([*events, *p, *q, *r]) for p, q, r in product(*endings))
    legal = next((each for each in completions if check_events(each).accepted), None)
    assert legal is None or first_false(legal).keys() <= {("", name) for name in OPTIONAL}
    return legal is not None


def test_a_conflict_is_exactly_that_the_survivors_cannot_all_continue():
    """That is decided by trying every continuation, with the guarantees that are checked event by event."""
    outcomes = Counter()
    for seed in effort.seeds(100, 400):
        events = unfinished(seed, groups="g", changes=False, messages=3)
        if not (result := check_events(events)).first_events:
            assert result.holds == can_all_continue(events), seed
            outcomes[result.holds] += 1
    assert min(outcomes[True], outcomes[False]) > 10


@pytest.fixture(scope="module")
def unfinished_traces(tmp_path_factory):
    """Files without a violation before their end: some of other profiles, some written process by process."""
    paths = []
    for seed in range(300):
        events = unfinished(seed)
        if not check_events(events).first_events:
            folder = tmp_path_factory.mktemp(f"seed-{seed}-")
            profile = "same-view" if seed % 7 == 0 else "fifo" if seed % 11 == 0 else "primary"
            header = {"profile": profile, "complete": seed % 3 > 0, "promises": OPTIONAL if seed % 5 == 0 else None}
            paths.append(written(by_process(events, "srqp") if seed % 2 else events, str(folder), **header))
    return paths


def test_the_prefilter_hides_no_conflict(unfinished_traces):
    """It finds those of each guarantee."""
    seen = set()
    for path in [*unfinished_traces, of_two_groups(STABLE_GBCAST)]:
        whole = check_file(path)
        assert as_if_long(path).in_conflict == whole.in_conflict, path.parent.name
        seen.update(name for _, name in whole.in_conflict)
    assert seen == RULES


@pytest.mark.long
@pytest.mark.java
def test_tlc_finds_the_same_conflicts(unfinished_traces):
    """Each formula of Survivors is false of some trace."""
    paths = [trace(logs, f"{n}.jsonl", **header) for n, (logs, header, _) in enumerate(CASES + WITH_GAPS)]
    paths += [of_two_groups(logs, **header) for logs, header, _ in OF_TWO_GROUPS] + unfinished_traces[:120]
    verdicts = check_files_with_tlc(paths)
    for path, verdict in zip(paths, verdicts, strict=True):
        result = check_file(path)
        assert (disagreement(result, verdict), result.accepted) == (None, verdict.accepted), path
    assert {name for verdict in verdicts for _, name in verdict.in_conflict} == RULES
