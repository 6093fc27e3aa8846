"""About views, a gap hides only how its process came to its next install. The report says what it has hidden."""

import json
import re
from pathlib import Path

import pytest

from support.short_logs import trace
from vsync.check import Status, check_file
from vsync.traces.rotated import RESTATES

LATE = {"incomplete": True}
ROTATED = "a 5:abc 6:ab 7:abd | b 6:ab 7:abd | c 5:abc | d 7:abd"
SUCCESSORS = "AgreementOnSuccessors"
PRIMARY = "PrimaryComponentMembership"
VIOLATED = [
    ("a 4:abc 5:abc 6:ab | b 5:abc 6:ab | c 4:abc 5:abc 6:c", LATE, PRIMARY),
    ("a 4:abc 5:abc 6:ab | b 5:abc 6:ab | c 5:abc 7:bc", LATE, SUCCESSORS),
    ("a 4:ab 5:ab 6:ab | b 5:ab leave 6:ab", LATE, SUCCESSORS),
    ("a 1:ab 2:ab 4:ab | b 1:ab gap 2:ab 3:b", {}, SUCCESSORS),
    ("a 5:ab leave | b 5:ab leave | c 6:ac", LATE, PRIMARY),
    ("a gap 5:ab x | b 5:ab leave | c 6:ac", {}, PRIMARY),
    ("a 5:a 6:ab | b gap leave 6:ab | c 4:c", {}, PRIMARY),
    ("a 2:ab 4:ab/ab | b 1:b gap 3:b/b 4:ab/b", {"profile": "partitionable"}, "TransitionalSet"),
]
EXCUSED = [
    (ROTATED, LATE),
    ("a 1:ab 2:ab 3:ab | b 1:ab gap 3:ab", {}),
    ("a 1:ab 2:a 3:ab | b 1:ab gap 3:ab", {}),
    ("a 1:ab leave | b 1:ab gap leave | c 2:bc", {}),
    ("a 1:ab leave | b 1:ab gap leave 4:cb | c 2:bc 3:c 4:cb", {}),
    ("a 1:ab leave | b 1:ab gap x | c 2:bc", {}),
    ("a 1:ab leave | b 1:ab x | c 2:bc", {"incomplete": ["b"]}),  # a supervisor may have logged the crash
    ("a 1:ab 2:ab/ab 3:ab/ab | b 1:ab gap 3:ab/ab", {"profile": "partitionable"}),
    ("a 1:ab | b gap 3:b", {}),
    ("a 1:a | b 3:bc 4:bc | c 4:bc", LATE),  # a has left, and the group has died out
]


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def extended(path: str, *lines: dict) -> str:
    Path(path).write_text(Path(path).read_text() + "".join(json.dumps(line) + "\n" for line in lines))
    return path


def install(process: str, group: str, number: int, members: str) -> dict:
    return {"event": "install", "process": process, "group": group, "view": {"id": number, "members": [*members]}}


def said(vsync) -> str:
    return " ".join(vsync.out.split())


@pytest.mark.parametrize(("logs", "header", "broken"), VIOLATED)
def test_what_the_logs_show_is_violated(vsync, logs: str, header: dict, broken: str) -> None:
    """All commands say so, and a minimised trace violates nothing that the whole keeps."""
    whole = check_file(trace(logs, **header))
    assert broken in whole.verdict
    for command in ("check", "explain", "show"):
        assert vsync(command, "t.jsonl") == 1
        assert broken in vsync.out
    assert vsync("explain", "t.jsonl", "--minimise", "-o", "small.jsonl") == 1
    small = check_file("small.jsonl")
    assert small.violations[0].guarantee == whole.violations[0].guarantee
    assert small.first_events.keys() <= whole.first_events.keys()


@pytest.mark.parametrize(("logs", "header"), EXCUSED)
def test_what_a_gap_may_hide_holds(vsync, monkeypatch, logs: str, header: dict) -> None:
    """Without the declaration, it does not. The prefilter counts the same cases as the checker."""
    profile = header.get("profile")
    assert not check_file(trace(logs.replace("gap", ""), profile=profile), allow="missing-logs").holds
    short = check_file(trace(logs, **header), allow="gaps")
    assert short.holds
    assert vsync("explain", "t.jsonl", "--allow", "gaps") == 0
    assert vsync("show", "t.jsonl") == vsync("check", "t.jsonl")
    monkeypatch.setattr("vsync.check.file_check.UNFILTERED_MAX", 0)
    long = check_file("t.jsonl", allow="gaps")
    assert [(each.guarantee, each.cases) for each in long.findings if each.cases] == [
        (each.guarantee, each.cases) for each in short.findings if each.cases
    ]


def test_a_minimised_trace_keeps_the_gaps_that_excuse_its_other_events(vsync) -> None:
    """Beside a's move from view 5, b would otherwise enter view 6 as a newcomer."""
    trace("a 5:ab 6:ab | b 6:ab 8:ab | c 7:ac", **LATE)
    assert vsync("explain", "t.jsonl", "--minimise", "-o", "small.jsonl") == 1
    move = [{"event": "install", "process": "a", "view": {"id": number, "members": ["a", "b"]}} for number in (5, 6)]
    extended("small.jsonl", *move)
    assert [each.guarantee for each in check_file("small.jsonl").violations] == [PRIMARY]
    assert ("", SUCCESSORS) not in check_file("small.jsonl").first_events


def test_a_gap_in_one_log_excuses_nobody_else() -> None:
    """The log of b is declared to begin late, and that of d is not."""
    others = [install("c", "h", 1, "cd"), install("c", "h", 2, "cd"), install("d", "h", 2, "cd")]
    result = check_file(extended(trace("a 5:ab 6:ab | b 6:ab", incomplete=["b"]), *others))
    assert result.in_conflict == {("h", SUCCESSORS)}
    assert check_file("t.jsonl", complete=True).first_events.keys() == {("h", SUCCESSORS)}


@pytest.mark.parametrize(
    ("logs", "header"),
    [
        ("a m 5:abc 6:abc | b 6:abc | c 6:abc", {}),
        ("a 4:abc 5:abc 6:abc | b 6:abc | c 6:abc", {"incomplete": ["a", "b"]}),
        ("a gap 4:abc 5:abc 6:abc | b gap 6:abc | c 6:abc", {}),
        ("a gap 4:abc 5:abc 6:abc 7:abc | b gap 6:abc 7:abc | c 6:abc gap 7:abc", {}),
    ],
)
def test_a_late_start_that_nothing_declares_must_be_allowed(logs: str, header: dict) -> None:
    """That of c was cut just before an install, and nothing declares that. The report names it."""
    assert check_file(trace(logs, **header)).verdict.startswith("undecided")
    result = check_file(trace(logs, **header), allow="gaps")
    assert result.holds
    assert any(note.startswith("Not checked: changes") and note.endswith(" and c.") for note in result.notes)


@pytest.mark.parametrize("has_late_log", [False, True])
@pytest.mark.parametrize(
    "logs",
    [
        "a 1:ab gap 2:ab 3:ab | b 1:ab gap 2:ab 3:ab | c 5:cd | d 5:cd",
        "a 1:ab 2:ab | b 1:ab 2:ab | c 4:cd 5:cd 6:cd | d 4:cd 5:cd gap 6:cd",
    ],
)
def test_a_gap_between_successive_views_explains_no_second_primary(logs: str, has_late_log: bool) -> None:
    """Nor does a gap that hides a view of another group. The logs have no gaps but those that they declare."""
    others = [install("y", "h", 1, "yz"), install("y", "h", 2, "yz"), install("z", "h", 2, "yz")]
    path = extended(trace(logs, incomplete=["z"]), *others) if has_late_log else trace(logs)
    assert check_file(path, allow="gaps", complete=True).verdict == f"undecided: {PRIMARY}"


@pytest.mark.parametrize(
    ("logs", "header", "note"),
    [
        ("a 1:ab | b gap 3:b", {}, f"log of b: {PRIMARY}."),
        ("a 4:ab 5:ab | b 5:ab | c 7:c", LATE, f"logs of a, b and c: {PRIMARY}, for the processes that stay behind"),
        ("a 4:ab 5:ab x | b 4:ab 5:ab x | c 6:ac", LATE, f"logs of a and b: {PRIMARY}, where it depends on a crash"),
    ],
)
def test_a_guarantee_that_was_checked_only_in_part_is_named(vsync, logs: str, header: dict, note: str) -> None:
    trace(logs, **header)
    for command in ("check", "explain"):
        assert vsync(command, "t.jsonl", "--allow", "gaps") == 0
        assert f"Not checked because of a gap in the {note}" in said(vsync)


def test_a_member_that_was_excluded_leaves_nothing_unchecked() -> None:
    assert PRIMARY not in " ".join(check_file(trace(ROTATED, **LATE)).notes)


def failures(process: str, order: str, *, since: int = 0) -> list[dict]:
    """Return a log in which r fails in the groups g and k, and s in h. It sees that in this order of the groups."""
    lines = [install(process, group, 1, members) for group, members in (("g", "pqr"), ("h", "pqs"), ("k", "pqr"))]
    for group in order:
        about = {"process": process, "group": group, "message": process + group}
        lines += [install(process, group, 2, "pq"), about | {"event": "multicast"}, about | {"event": "deliver"}]
    return lines[since:]


CRASHES = [
    *(install("r", group, 1, "pqr") for group in "gk"),
    install("s", "h", 1, "pqs"),
    *({"event": "crash", "process": name} for name in "rs"),
]


def test_failures_that_are_seen_after_a_gap_have_one_order() -> None:
    """That goes for a gap in the log of the observer, or in that of the process that fails."""
    lines = [*failures("p", "hgk"), *failures("q", "gkh"), *CRASHES]
    assert check_file(extended(trace("z 1:z", incomplete=["p"]), *lines)).verdict == "violated: FailureOrder"
    assert check_file(extended(trace("z 1:z | r gap"), *lines)).verdict == "violated: FailureOrder"


@pytest.mark.parametrize("is_long", [False, True])
def test_the_order_of_crashes_in_logs_that_may_end_early_is_said_to_be_unchecked(monkeypatch, is_long: bool) -> None:
    if is_long:
        monkeypatch.setattr("vsync.check.file_check.UNFILTERED_MAX", 0)
        monkeypatch.setattr("vsync.check.file_check.WHOLE_MAX", 0)
    lines = [*failures("p", "hgk"), *failures("q", "gkh"), *CRASHES]
    result = check_file(extended(trace("z 1:z", **LATE), *lines))
    assert result.holds
    assert re.search(r"a gap in the logs of r and s: [^.]*FailureOrder", " ".join(result.notes))


def test_a_failure_that_may_have_been_seen_in_a_gap_has_no_order() -> None:
    """Both have seen r fail first, in g, but the log of p has lost that."""
    of_p = [line for line in failures("p", "ghk") if line["group"] != "g"]
    lines = [*of_p, *failures("q", "ghk"), *CRASHES]
    assert check_file(extended(trace("z 1:z"), *lines), complete=True).verdict == "violated: FailureOrder"
    assert check_file(extended(trace("z 1:z", incomplete=["p"]), *lines)).holds


SAFE = {"event": "safe", "process": "a", "message": "m"}


@pytest.mark.parametrize("is_long", [False, True])
@pytest.mark.parametrize(
    ("logs", "header", "verdict"),
    [
        ("a 2:ab !n n leave | b 2:ab n 3:b", LATE, "holds"),
        ("a gap 2:ab !n n leave | b 2:ab n 3:b", {}, "holds"),
        ("a 2:ab leave | b 1:ab !m m 2:ab 3:b", {"incomplete": ["a"]}, "holds"),
        ("a 1:ab leave | b 1:ab 2:b !m m", {"incomplete": ["b"]}, "violated: SafeIndication"),
        ("a 2:abc leave | b 1:abc !m m 2:abc | c 1:abc 2:abc", {"incomplete": ["a"]}, "violated: VirtualSynchrony"),
    ],
)
def test_a_gap_excuses_a_safe_after_a_leave(monkeypatch, logs: str, header: dict, verdict: str, is_long: bool) -> None:
    """Only a gap in the log that has the `safe` does, and the message is still checked at the others."""
    if is_long:
        monkeypatch.setattr("vsync.check.file_check.UNFILTERED_MAX", 0)
        monkeypatch.setattr("vsync.check.file_check.WHOLE_MAX", 0)
    assert check_file(extended(trace(logs, **header), SAFE), allow="gaps").verdict.startswith(verdict)


def test_a_gap_may_hide_the_group_in_which_a_process_delivers_a_message_to_a_list() -> None:
    """After it has left g, it may be in h, of which no view is left."""
    lines = [install("a", "g", 5, "a"), {"event": "leave", "process": "a", "group": "g"}]
    lines.append({"event": "deliver", "process": "a", "message": "m"})
    assert check_file(extended(trace("c !m>gh", incomplete=["a"]), *lines)).holds
    assert check_file(extended(trace("c !m>g", incomplete=["a"]), *lines)).verdict == "violated: InitialViewEvent"


def test_a_gap_excuses_no_safe_before_it() -> None:
    gap = {"event": "mark", "label": "gap", "process": "a"}
    assert (
        check_file(extended(trace("a 1:ab leave | b 1:ab 2:b !m m"), SAFE, gap)).verdict == "violated: SafeIndication"
    )


@pytest.mark.parametrize("is_long", [False, True])
@pytest.mark.parametrize(
    ("logs", "names"),
    [
        ("a 1:ab 2:ab | b 1:ab gap 2:ab", [SUCCESSORS, "TransitionalSet"]),
        ("a 1:ab 2:ab 3:ab !m m 4:ab | b 1:ab 2:ab 3:ab gap 4:ab", ["VirtualSynchrony", "Atomicity"]),
    ],
)
def test_what_a_gap_has_kept_from_being_checked_is_named(vsync, monkeypatch, logs, names, is_long: bool) -> None:
    """It does not count among the guarantees that do not apply. Those that the run has no events for still do."""
    if is_long:
        monkeypatch.setattr("vsync.check.file_check.UNFILTERED_MAX", 0)
        monkeypatch.setattr("vsync.check.file_check.WHOLE_MAX", 0)
    result = check_file(trace(logs), allow="gaps")
    kept = {each.guarantee for each in result.findings if "a gap in the log of b" in each.reason}
    others = {each.guarantee for each in result.findings if each.reason} - kept
    assert kept >= {*names}
    assert "UniformAgreement" in others
    assert result.verdict.endswith(f"; {len(kept)} not checked because of gaps; {len(others)} more do not apply")
    trace("p 1:p", "other.jsonl", run="another")
    for words in (
        ("check", "t.jsonl"),
        ("check", "t.jsonl", "other.jsonl"),
        ("explain", "t.jsonl"),
        ("show", "t.jsonl"),
    ):
        vsync(*words)
        sentence = said(vsync).partition("Not checked because of a gap in the log of b: ")[2].partition(".")[0]
        assert all(name in sentence for name in names), words


def test_a_guarantee_that_was_checked_in_another_group_is_named_with_its_group() -> None:
    whole = [install(name, "h", number, "cd") for name in "cd" for number in (1, 2)]
    cut = [install("a", "g", 5, "ab"), install("a", "g", 6, "ab"), install("b", "g", 6, "ab")]
    result = check_file(extended(trace("z 1:z", incomplete=["b"]), *whole, *cut))
    assert f"Not checked because of a gap in the log of b: {SUCCESSORS} in group g." in result.notes


def test_a_violation_that_a_late_start_would_explain_is_undecided(vsync) -> None:
    """The report shows the conflict, and its advice works."""
    trace(ROTATED)
    for command in ("check", "explain", "show"):
        assert vsync(command, "t.jsonl") == 2
        assert f"{SUCCESSORS} is violated unless the logs of a, b, c and d are cut at the start: a goes" in said(vsync)
        assert "--complete makes this a violation. If they are cut, pass --allow gaps." in said(vsync)
        assert vsync(command, "t.jsonl", "--complete") == 1
    assert vsync("check", "t.jsonl", "--allow", "gaps") == 0
    for log in ROTATED.split("|"):
        name, *views = log.split()
        lines = [f"me {name}", *(f"view {view[0]} {' '.join(view[2:])}" for view in views)]
        Path(f"{name}.log").write_text("".join(f"vsync: {line}\n" for line in lines))
    words = ("import", "jgroups", *(f"{name}.log" for name in "abcd"), "--profile", "primary", "-o", "i.jsonl")
    assert vsync(*words) == 0
    assert vsync("check", "i.jsonl") == 2
    assert vsync(*words, "--incomplete") == 0
    assert vsync("check", "i.jsonl") == 0


@pytest.mark.parametrize(
    ("logs", "header"),
    [
        ("a 1:ab 2:ab 3:ab | b 1:ab 2:ab leave 3:ab", {}),
        ("a 1:a !m m 2:ab n x | b 2:ab n x", {}),  # b has joined, so its log lacks nothing
        ("a 1:a !m m n x | c !o>a x", {}),
        ("a 5:abc 6:ab | c 5:abc 6:c", {}),
        (ROTATED, {"complete": True}),
    ],
)
def test_no_other_violation_is_blamed_on_a_late_start(logs: str, header: dict) -> None:
    """These logs begin with view 1, or are said to be complete, or no earlier line would help them."""
    result = check_file(trace(logs, **header))
    assert result.violations


@pytest.mark.parametrize("of_b", ["2:ab 3:ab", "3:ab"])
def test_only_the_log_that_lacks_its_first_views_is_suspected(of_b: str) -> None:
    (conflict,) = check_file(trace(f"a 1:ab 2:ab 3:ab | b {of_b}")).conflicts
    assert conflict.unless == "the log of b is cut at the start"


def test_a_violation_counts_beside_one_that_a_late_start_would_explain() -> None:
    """The guarantee of the other one is not said to hold."""
    result = check_file(trace("a 5:ab 6:ab !m m 7:ab | b 6:ab m m 7:ab"))
    assert result.verdict == "violated: NoDuplication"
    assert SUCCESSORS not in result.with_status(Status.HELD)


@pytest.mark.parametrize("header", [{}, LATE])
@pytest.mark.parametrize("first", [1, 5])
def test_a_late_start_hides_no_delivery_after_the_first_install(header: dict, first: int) -> None:
    logs = f"a {first}:abc !m m x | b {first}:abc m {first + 1}:bc | c {first}:abc {first + 1}:bc"
    assert check_file(trace(logs, **header)).verdict == "violated: VirtualSynchrony"


def test_a_view_that_a_log_only_repeats_is_not_its_start() -> None:
    """The delivery of m may have come between the install and its repetition."""
    logs = "a 5:ab !m m 6:ab | b 5:ab 6:ab"
    assert check_file(trace(logs, configuration={RESTATES: True}, **LATE)).holds


@pytest.mark.long
@pytest.mark.java
def test_tlc_agrees_and_the_report_says_what_it_has_left_out(vsync) -> None:
    """It confirms a split brain. It leaves out only what it would get wrong."""
    for number, (logs, header, *_) in enumerate([*VIOLATED, *EXCUSED]):
        trace(logs, f"{number:02}.jsonl", run=str(number), **header)
    extended(trace("a 2:ab !n n leave | b 2:ab n 3:b", "safe.jsonl", run="safe", **LATE), SAFE)
    vsync("check", "--spec", "--cores", "1", "--json", "--allow", "gaps", ".")
    files = vsync.json["files"]
    assert {(each["disagreement"], each["error"]) for each in files} == {(None, None)}
    assert [each["verdict"] for each in files] == ["violated"] * len(VIOLATED) + ["holds"] * (len(EXCUSED) + 1)
    assert PRIMARY in str(files[0]["spec"]["violated"])
    assert files[-1]["left_out_by_tlc"] == ["SafeIndication"]
    assert vsync("check", "--spec", "--cores", "1", trace(ROTATED, **LATE)) == 0
    assert f"TLC cannot be told of a gap in a log, so it has left out {SUCCESSORS}." in said(vsync)
