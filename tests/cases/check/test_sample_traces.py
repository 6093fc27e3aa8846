"""Both checkers accept the good traces, and reject each bad one for its planted violation."""

import json
import re
from collections import defaultdict
from pathlib import Path

import pytest

from vsync.check.checker import check_events, check_file
from vsync.check.guarantees.properties import FOLLOWS, GUARANTEES
from vsync.check.results import CheckResult, TlcCheckResult, disagreement
from vsync.check.statuses import Status
from vsync.errors import InputError
from vsync.files.locate import traces_directory
from vsync.modelcheck.validation.service import check_files_with_tlc, check_with_tlc
from vsync.traces.format import Delivered, Installed, Multicasted, ServiceEvent, View, open_trace
from vsync.traces.merge import merge

SEVERAL = "foreign"
FOREIGN = traces_directory() / SEVERAL
GOOD = [*sorted((traces_directory() / "good").rglob("*.jsonl")), FOREIGN / "one_process_after_the_other.jsonl"]
BAD = [
    *sorted((traces_directory() / "bad").rglob("*.jsonl")),
    FOREIGN / "one_delivery_moved_across_a_view.jsonl",
]


def named(path: Path) -> str:
    return f"{path.parent.name}/{path.stem}"


def directory(guarantee: str) -> str:
    """Returns the name of the directory of bad traces of a guarantee."""
    spaced = guarantee.replace("FIFO", "Fifo").replace("GBCAST", "Gbcast").replace("ABCAST", "Abcast")
    return "".join("_" * (i > 0 and c.isupper()) + c.lower() for i, c in enumerate(spaced))


def breaks(path: Path) -> set[str]:
    header = json.loads(path.read_text(encoding="utf-8").splitlines()[0])
    return set(header["configuration"]["breaks"])


@pytest.fixture(scope="module")
def by_tlc() -> dict[Path, TlcCheckResult]:
    """TLC's verdicts on all traces, from one run."""
    paths = [*GOOD, *BAD]
    return dict(zip(paths, check_files_with_tlc(paths), strict=True))


@pytest.mark.parametrize("path", GOOD, ids=named)
def test_a_good_trace_is_accepted(path: Path) -> None:
    """A good trace violates no guarantee, and exercises several."""
    check_result = check_file(path)
    assert check_result.violations == ()
    assert len(check_result.with_status(Status.HELD)) >= 3, "a good trace must exercise at least three guarantees"


@pytest.mark.parametrize("path", BAD, ids=named)
def test_a_bad_trace_is_rejected_for_exactly_what_it_breaks(path: Path) -> None:
    """A bad trace violates the guarantee of its directory, and otherwise only some that follow from it."""
    check_result = check_file(path)
    found = {violation.guarantee for violation in check_result.violations}
    assert found == breaks(path)
    assert path.parent.name == SEVERAL or {directory(name) for name in found} == {path.parent.name}
    for name in check_result.with_status(Status.FOLLOWS):
        assert any(name in FOLLOWS.get(weaker, ()) for weaker in found)


@pytest.mark.java
@pytest.mark.parametrize("path", [*GOOD, *BAD], ids=named)
def test_tlc_says_the_same(path: Path, by_tlc: dict[Path, TlcCheckResult]) -> None:
    """TLC finds the same formulas false as the checkers, at the same events."""
    assert disagreement(check_file(path), by_tlc[path]) is None


@pytest.mark.long
@pytest.mark.java
def test_tlc_takes_views_that_are_numbered_by_the_time(tmp_path: Path) -> None:
    """View numbers beyond 32 bits, such as milliseconds, give the same verdicts.

    Such numbers do not show that a log begins with the first view. So both forms of a trace are called complete.
    """
    paths, copies = [], []
    for path in (*GOOD, *BAD):
        first, _, events = path.read_text(encoding="utf-8").partition("\n")
        later, count = re.subn('"(view|id)": ?([0-9]+)', _later, events)
        if count:
            paths.append(path)
            for text in (events, later):
                copies.append(tmp_path / f"{len(copies)}.jsonl")
                header = json.dumps(json.loads(first) | {"complete": True})
                copies[-1].write_text(f"{header}\n{text}", encoding="utf-8")
    said = check_files_with_tlc(copies)
    assert any(each.first_events for each in said)
    for path, plain, shifted in zip(paths, said[::2], said[1::2], strict=True):
        assert shifted == plain, path


def _later(number: re.Match[str]) -> str:
    return f'"{number[1]}": {int(number[2]) + 1_700_000_000_000}'


def test_each_guarantee_says_no_and_yes() -> None:
    """Each guarantee rejects at least two of its own bad traces, and holds in at least one good trace."""
    rejects: defaultdict[str, int] = defaultdict(int)
    for path in BAD:
        if path.parent.name != SEVERAL:
            for violation in check_file(path).violations:
                rejects[violation.guarantee] += 1
    for name in GUARANTEES:
        assert rejects[name] >= 2, f"traces/bad/{directory(name)} needs two traces that violate {name}"
    held = {name for path in GOOD for name in check_file(path).with_status(Status.HELD)}
    assert held == GUARANTEES.keys(), "add a trace to traces/good/just_legal that promises and exercises the guarantee"


@pytest.mark.java
def test_one_delivery_moved_across_a_view_is_noticed() -> None:
    """A foreign log holds, and is rejected when one delivery is moved to another view."""
    path = traces_directory() / "foreign" / "one_process_after_the_other.jsonl"
    with open_trace(path) as reader:
        events: list[ServiceEvent] = list(merge(reader))
    assert check_events(events).accepted
    install = next(i for i, e in enumerate(events) if e.kind == "install" and e.process == "beta:7800" and i > 9)
    last = max(i for i, e in enumerate(events[:install]) if isinstance(e, Delivered) and e.process == "beta:7800")
    moved = [*events[:last], *events[last + 1 : install + 1], events[last], *events[install + 1 :]]
    found = {violation.guarantee for violation in check_events(moved).violations}
    assert found == {"VirtualSynchrony", "SameViewDelivery"}
    assert disagreement(check_events(moved), check_with_tlc([list(merge(moved))])[0]) is None


def test_groups_are_checked_apart_and_messages_together() -> None:
    """Guarantees about views are checked for each group, those about messages once for all groups."""
    check_result = check_file(traces_directory() / "bad" / "clean_failure" / "in_one_of_two_groups.jsonl")
    said = defaultdict(list)
    for finding in check_result.findings:
        said[finding.guarantee].append((finding.group, finding.status))
    assert said["CleanFailure"] == [("g1.1.1", Status.NOT_CHECKED), ("g2.1.2", Status.VIOLATED)]
    assert said["SendingViewDelivery"] == [("g1.1.1", Status.HELD), ("g2.1.2", Status.FOLLOWS)]
    assert said["DeliveryIntegrity"] == [("", Status.HELD)]


def test_a_client_has_no_sending_view_and_its_message_one_view() -> None:
    """A client's multicast exercises Same View Delivery, but not Sending View Delivery."""
    check_result = check_file(
        traces_directory() / "bad" / "same_view_delivery" / "client_calls_during_a_view_change.jsonl"
    )
    findings = {finding.guarantee: finding.status for finding in check_result.findings}
    assert findings["SendingViewDelivery"] is Status.NOT_CHECKED
    assert findings["SameViewDelivery"] is Status.VIOLATED


def test_groups_need_no_clock(tmp_path: Path) -> None:
    """Good traces of several groups also hold if their logs are concatenated process by process."""
    for path in (traces_directory() / "good" / "service").glob("*.jsonl"):
        header, *lines = path.read_text().splitlines(keepends=True)
        apart = tmp_path / path.name
        apart.write_text(
            header + "".join(sorted(lines, key=lambda line: str(json.loads(line)["process"]), reverse=True))
        )
        assert check_file(apart).violations == ()


@pytest.mark.long
@pytest.mark.java
def test_a_verdict_can_be_limited(tmp_path: Path) -> None:
    """Only guarantees that the caller asks for and the header claims are checked."""
    path = traces_directory() / "bad" / "fifo" / "overtaken.jsonl"
    check_result = check_file(path, guarantees=["VirtualSynchrony", "NoDuplication"])
    assert check_result.accepted
    assert check_result.with_status(Status.HELD) == ("NoDuplication",)
    header, _, events = path.read_text().partition("\n")
    claimed = tmp_path / "claimed.jsonl"
    claimed.write_text(json.dumps({**json.loads(header), "guarantees": ["NoDuplication"]}) + "\n" + events)
    assert check_file(claimed).accepted
    assert check_files_with_tlc([claimed])[0].accepted
    with pytest.raises(InputError, match="unknown guarantee Fifo: choose from SelfInclusion"):
        check_file(path, guarantees=["Fifo"])


def test_what_is_not_checked_has_a_reason() -> None:
    """Each guarantee that is not checked has a reason."""
    alone: list[ServiceEvent] = [
        Installed(line=2, process="p", view=View(id=1, members=("p",))),
        Multicasted(line=3, process="p", message="a"),
    ]
    findings = {finding.guarantee: finding for finding in check_events(alone).findings}
    assert findings["VirtualSynchrony"].reason == "no event of this kind is recorded: deliver"
    assert findings["LocalMonotonicity"].reason.startswith("it was not exercised: no process installs a second")
    assert all(f.reason for f in findings.values() if f.status is Status.NOT_CHECKED)


def test_checkers_that_differ_say_in_what() -> None:
    """A disagreement names the guarantee and the verdict of each checker."""
    held = check_events([])
    broken = TlcCheckResult(first_events={("", "FIFO"): 7})
    assert disagreement(held, broken) == "FIFO: held against violated at line 7"
    assert disagreement(held, held) is None
    assert isinstance(held, CheckResult)


def test_a_verdict_is_json() -> None:
    """A verdict can be written as JSON."""
    verdict = json.loads(json.dumps(check_file(BAD[0]).as_json()))
    assert verdict["accepted"] is False
    assert [f for f in verdict["findings"] if f["status"] == "violated"]


def test_one_delivery_that_breaks_a_guarantee_in_two_groups_is_the_reason_in_both() -> None:
    """What a stranger delivers follows from its delivery without a view, in each group of the message."""
    events: list[ServiceEvent] = [
        Installed(line=2, process="a", view=View(id=1, members=("a",)), group="g"),
        Installed(line=3, process="b", view=View(id=1, members=("b",)), group="h"),
        Multicasted(line=4, process="q", message="m", to=("g", "h")),
        Delivered(line=5, process="a", message="m"),
        Delivered(line=6, process="b", message="m"),
        Delivered(line=7, process="r", message="m"),
    ]
    assert {violation.guarantee for violation in check_events(events).violations} == {"InitialViewEvent"}
