"""The command and Python give one verdict, and choosing guarantees does not change it."""

import re
from pathlib import Path

import pytest

from support.paths import ROOT
from support.short_logs import CASES, CROSSED, HEARSAY, trace
from vsync.check import Status, check_file
from vsync.check.guarantees import GUARANTEES
from vsync.errors import InputError

LATE = "p 1:pq !m 2:pq m | q 1:pq 2:pq m"
FAILED = (Status.VIOLATED, Status.FOLLOWS)


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(
    ("logs", "more", "options", "code"),
    [
        ("p 1:p", "", {}, 0),
        ("p", "", {}, 2),
        (HEARSAY, "", {}, 1),
        (CROSSED, "", {}, 2),
        ("p 1:pq", "", {}, 2),
        ("p 1:pq", "", {"allow": "missing-logs"}, 0),
        ("p 1:pq", "{", {"allow": "missing-logs"}, 2),
        ("p 1:p", "{", {"allow": "cut-off"}, 0),
        ("p 1:p", "", {"require": "FIFO"}, 2),
        ("p 1:p !a !b a b", "", {"require": "FIFO"}, 0),
        ("p !a a", '{"event":"view","process":"p"}\n', {"allow": "unknown-events"}, 2),
    ],
)
def test_holds_means_exit_code_0(vsync, logs, more, options, code) -> None:
    """The words are the same, too."""
    path = Path(trace(logs))
    path.write_text(path.read_text() + more)
    result = check_file(path, **options)
    assert vsync("check", path, *(f"--{name}={value}" for name, value in options.items())) == code
    assert result.holds == (code == 0)
    assert result.verdict in " ".join(vsync.out.split())


@pytest.mark.parametrize(
    ("traces", "code", "verdict"),
    [
        (["p 1:p", "q 1:q"], 0, "holds"),
        (["p 1:p", "q 1:qr"], 2, "undecided"),
        (["p 1:p", "q 1:q !a a a"], 1, "violated"),
        (["p 1:pr", "q 1:q !a a a"], 1, "violated"),
    ],
)
def test_several_traces_hold_if_each_does(vsync, traces, code, verdict) -> None:
    """They may be in a folder, match a pattern, or be in one file."""
    texts = [Path(trace(logs, run=logs)).read_text() for logs in traces]
    Path("all.jsonl").write_text("".join(texts))
    Path("runs").mkdir()
    for number, text in enumerate(texts):
        Path(f"runs/{number}.jsonl").write_text(text)
    for name in "runs", "runs/*.jsonl", "all.jsonl":
        assert vsync("check", name) == code
        assert (result := check_file(name)).verdict.startswith(verdict)
        assert result.notes[0].startswith("Of 2 traces")


def test_the_logs_in_a_folder_are_checked_as_one_run() -> None:
    """A file that the command calls invalid is an error, also if it is only misnamed."""
    Path("run").mkdir()
    for name, logs in ("p", "p 1:pq !a a"), ("q", "q 1:pq a"):
        Path(trace(logs)).rename(f"run/{name}.jsonl")
    assert check_file("run").holds
    assert not check_file("run/p.jsonl").holds
    Path(trace("r 1:r")).rename("run/r.txt")
    with pytest.raises(InputError, match=r"r\.txt: its name"):
        check_file("run")


def test_an_unknown_cause_is_refused() -> None:
    """It would silently allow nothing."""
    with pytest.raises(InputError, match="unknown cause 'gap'"):
        check_file(trace("p 1:p"), allow=["gap"])


def test_a_late_message_breaks_atomicity_unless_the_system_may_deliver_late() -> None:
    """Not asking for SendingViewDelivery differs from not promising it."""
    assert check_file(trace(LATE), ["Atomicity"]).verdict == "violated: Atomicity"
    assert check_file(trace(LATE), ["Atomicity"], without=["SendingViewDelivery"]).holds


@pytest.mark.parametrize(
    ("logs", "header"),
    [
        *(case[:2] for case in CASES if case[2]),
        (LATE, {}),
        (f"{CROSSED} a", {}),  # a violation, and a conflict
        ("p 1:pqr !a a a 2:pqr | q 1:pqr gap 2:pqr | r 1:pqr 2:pqr", {}),  # a violation, and another before the gap
    ],
)
def test_a_guarantee_alone_has_the_verdict_that_it_has_among_all(logs, header) -> None:
    """What held holds, and what is broken is violated."""
    among_all = check_file(trace(logs, **header))
    for name in GUARANTEES:
        if any(name in among_all.with_status(status) for status in FAILED):
            assert not check_file("t.jsonl", [name]).accepted, name
        elif name in among_all.with_status(Status.HELD):
            assert check_file("t.jsonl", [name], allow=["gaps", "missing-logs"]).holds, name


@pytest.mark.parametrize("options", [{}, {"complete": True}])
def test_a_mistyped_event_is_no_violation(options) -> None:
    """Whichever event of a correct trace it is, the trace is undecided."""
    path = Path(trace("p 1:pq !a a b 2:pqr c 3:pr | q 1:pq a !b b 2:pqr !c c x | r 2:pqr c 3:pr"))
    assert check_file(path, **options).holds
    lines, accusations = path.read_text().splitlines(keepends=True), 0
    for index in range(1, len(lines)):
        mistyped = re.sub(r'("event": ?"\w+)', r"\1.", lines[index])
        path.write_text("".join([*lines[:index], mistyped, *lines[index + 1 :]]))
        assert check_file(path, **options).verdict.startswith("undecided"), mistyped
        accusations += not check_file(path, allow="unknown-events", **options).accepted
    assert accusations > 5


@pytest.mark.parametrize(
    ("logs", "skipped", "verdict"),
    [
        ("p 1:p !a a a", '"event":"receive","message":"a"', "violated: NoDuplication"),
        ("p 1:p a !b b x", '"event":"heartbeat"', "violated: DeliveryIntegrity"),
    ],
)
def test_a_violation_stands_if_no_skipped_event_can_explain_it(logs, skipped, verdict) -> None:
    """No further event undoes a duplicate, and one without a message is no multicast."""
    path = Path(trace(logs))
    header, install, *rest = path.read_text().splitlines(keepends=True)
    path.write_text("".join([header, install, f'{{{skipped},"process":"p"}}\n', *rest]))
    assert check_file(path).verdict == verdict


@pytest.mark.parametrize("name", ["leve", "laeve", "leaev", "Leave!"])
def test_a_mistyped_event_without_fields_is_no_violation(name) -> None:
    """Only its name shows what it may be."""
    text = (ROOT / "traces/good/service/leave_and_return.jsonl").read_text()
    Path("t.jsonl").write_text(text.replace('"leave"', f'"{name}"'))
    assert check_file("t.jsonl").verdict.startswith("undecided: AgreementOnSuccessors")
