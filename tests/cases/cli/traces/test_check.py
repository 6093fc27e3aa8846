"""`vsync check`: its verdicts, its summary on a screen, and the files that it accepts."""

import gzip
import io
import json
import re
import shlex
import sys
from pathlib import Path

import pytest

from support.command_line import (
    HEADER,
    ROWS,
    CommandLine,
    rows,
    unwrapped,
    written,
)
from vsync.check.checker import check_file
from vsync.check.statuses import MISSING_EVENTS, NOT_EXERCISED
from vsync.files.locate import traces_directory
from vsync.traces.writer import encoded

TRACES = traces_directory()
VIEW = '{"event":"install","process":"a","view":{"id":1,"members":["a"]}}\n'


BAD = sorted((TRACES / "bad").rglob("*.jsonl"))


TWO_VIOLATIONS = TRACES / "foreign" / "one_delivery_moved_across_a_view.jsonl"


@pytest.mark.main
def test_good_traces_hold_and_bad_ones_name_guarantee_and_lines(vsync: CommandLine) -> None:
    """`check` takes directories, and names guarantee, lines and reason for each violation."""
    assert vsync("check", traces_directory() / "good") == 0
    bad = traces_directory() / "bad" / "virtual_synchrony" / "survivor_lacks_a_message.jsonl"
    assert vsync("check", bad) == 1
    assert "violated: VirtualSynchrony" in vsync.out
    assert vsync("check", bad, "--json") == 1
    (file,) = vsync.json["files"]
    assert vsync.json["verdict"] == file["verdict"] == "violated"
    (violated,) = [each for each in file["judgement"]["findings"] if each["status"] == "violated"]
    assert violated["guarantee"] == "VirtualSynchrony"
    assert violated["violation"]["sentence"]
    assert vsync("check", bad, "--guarantee", "FIFO", "--guarantee", "SelfInclusion") == 0


def test_the_worst_file_decides(vsync: CommandLine, tmp_path: Path) -> None:
    """If one file cannot be checked, the others still are. The exit code is 2, unless one is violated."""
    bad = traces_directory() / "bad" / "fifo"
    assert vsync("check", tmp_path / "missing.jsonl", traces_directory() / "good" / "service") == 2
    assert vsync("check", bad, tmp_path / "missing.jsonl", traces_directory() / "good") == 1
    assert "violated: FIFO" in vsync.out
    assert "missing.jsonl: not checked: " in vsync.out
    assert vsync("check", bad / "*.jsonl", "--json") == 1
    assert len(vsync.json["files"]) == len(list(bad.glob("*.jsonl")))


@pytest.mark.parametrize(
    ("content", "message"),
    [
        ("", "the file is empty"),
        ('{"format":"vsync-tr', "ends in the middle of its first line"),
        ("hello\n", "line 1: 'hello' is not valid JSON"),
        (VIEW, "is not a header"),
        ('{"format":"vsync-trace","version":99}\n', "version 99"),
        (HEADER + "{]\n" + VIEW, "line 2: '{]' is not valid JSON"),
        (HEADER + '{"event":"install","process":"a"}\n', "line 2"),
        (HEADER + VIEW.replace('["a"]', "[]"), "line 2: the view has no members"),
        (HEADER.replace("1}", '1,"processes":["b"]}') + VIEW, "line 2: the process 'a' is not in the header"),
        (
            HEADER + '{"event":"crash","process":"a"}\n' + VIEW,
            "line 3: a has the event install after its crash",
        ),
        ("\x00\x01\x02\n", "line 1"),
    ],
)
def test_an_invalid_trace_is_refused_with_its_line(
    vsync: CommandLine, tmp_path: Path, content: str, message: str
) -> None:
    """For a file that is not a trace, the error names the line and the problem."""
    path = written(tmp_path / "bad.jsonl", content)
    for command in (("check",), ("check", "--spec")):
        assert vsync(*command, path) == 2
        assert message in vsync.out
        assert vsync(*command, "--json", path) == 2
        assert message in vsync.json["files"][0]["error"]
    assert vsync("replay", path) == 2
    assert "bad.jsonl" in vsync.err


def test_a_trace_that_exercises_nothing_is_not_checked(vsync: CommandLine, tmp_path: Path) -> None:
    """A trace without events is not checked: exit code 2."""
    assert vsync("check", written(tmp_path / "empty.jsonl", HEADER)) == 2
    assert "exercises no guarantee" in vsync.out


def test_an_incomplete_last_line_is_undecided(vsync: CommandLine, tmp_path: Path) -> None:
    """An incomplete last line is ignored only if that is allowed, and the command says so."""
    path = written(tmp_path / "cut.jsonl", HEADER, VIEW, VIEW[:40])
    assert vsync("check", path) == 2
    assert "undecided: the last line is cut off" in vsync.out
    assert vsync("check", path, "--allow", "cut-off", "--json") == 0
    assert vsync.json["files"][0]["judgement"]["truncated"] is True


def test_a_directory_includes_uppercase_and_compressed_traces(vsync: CommandLine, tmp_path: Path) -> None:
    """A directory's traces may also end in `.JSONL` and `.jsonl.gz`."""
    for name in ("a.jsonl", "B.JSONL"):
        written(tmp_path / name, HEADER, VIEW)
    (tmp_path / "c.jsonl.gz").write_bytes(gzip.compress((HEADER + VIEW).encode()))
    written(tmp_path / "notes.txt", "none")
    assert vsync("check", tmp_path, "--json") == 0
    assert [Path(each["file"]).name for each in vsync.json["files"]] == ["B.JSONL", "a.jsonl", "c.jsonl.gz"]


def test_each_trace_of_a_file_is_checked_separately(vsync: CommandLine, tmp_path: Path) -> None:
    """Several traces in one file get separate verdicts, with the line numbers of the file."""
    bad = (traces_directory() / "bad" / "fifo" / "overtaken.jsonl").read_text(encoding="utf-8")
    both = written(tmp_path / "both.jsonl", HEADER, VIEW.replace('"a"', '"1.1.1"'), bad)
    assert vsync("check", both, "--json") == 1
    good, broken = vsync.json["files"]
    assert (good["verdict"], broken["verdict"]) == ("holds", "violated")
    assert broken["file"] == f"{both} (from line 3)"
    (violated,) = [each for each in broken["judgement"]["findings"] if each["status"] == "violated"]
    assert violated["violation"]["line"] > 3
    assert vsync("check", both) == 1
    assert vsync.out.startswith("2 traces: 1 holds, 1 does not hold")
    assert vsync("explain", both) == 2
    assert "line 3: another trace begins here" in vsync.err


def test_arguments_that_match_nothing_are_refused(vsync: CommandLine, tmp_path: Path) -> None:
    """An empty directory, a pattern without matches and an unknown guarantee are refused."""
    assert vsync("check", tmp_path) == 2
    assert "there are no traces (.jsonl) in this directory" in vsync.err
    assert vsync("check", tmp_path / "*.jsonl") == 2
    assert "no file matches this pattern" in vsync.err
    assert vsync("check", written(tmp_path / "a.jsonl", HEADER, VIEW), "--guarantee", "Fifo", "--json") == 2
    assert "unknown guarantee Fifo" in vsync.json["error"]


@pytest.mark.parametrize("more", [(), pytest.param(("--spec",), marks=pytest.mark.java)])
def test_standard_input_is_a_trace(vsync: CommandLine, monkeypatch: pytest.MonkeyPatch, more: tuple[str, ...]) -> None:
    """`-` is checked like a file, also by TLC."""
    bad = traces_directory() / "bad" / "fifo" / "overtaken.jsonl"
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(bad.read_bytes())))
    assert vsync("check", "-", *more) == 1
    assert vsync.out.startswith("standard input: violated: FIFO")


@pytest.mark.long
def test_the_report_on_a_bad_trace_fits_a_screen(screen: CommandLine, monkeypatch: pytest.MonkeyPatch) -> None:
    """First comes the verdict, then the explanation, then a command that shows it."""
    monkeypatch.chdir(TRACES)
    for trace in (path.relative_to(TRACES) for path in [*BAD, TWO_VIOLATIONS]):
        assert screen("check", trace) == 1
        broken = [violation.guarantee for violation in check_file(trace).violations]
        assert unwrapped(screen.out).startswith(f"{trace}: violated: {', '.join(broken)} (")
        assert "However" in screen.out
        assert f"  vsync show {trace}" in screen.out
        assert rows(screen.out) <= ROWS, screen.out


def test_of_many_violations_the_shortest_are_explained(screen: CommandLine, tmp_path: Path) -> None:
    """For a trace with many violations, the report fits a screen and names a command for the others."""
    trace = tmp_path / "all.jsonl"
    lines = [line for bad in BAD for line in bad.read_text().splitlines(keepends=True)[1:] if '"crash"' not in line]
    trace.write_text(HEADER + "".join(lines))
    assert len(check_file(trace).violations) > 5
    assert screen("check", trace) == 1
    assert re.search(r"violated: \w+, \w+, \w+ and \d+ more", unwrapped(screen.out))
    assert "Also violated:" in screen.out
    assert f"  vsync explain {trace}" in screen.out
    assert rows(screen.out) <= ROWS, screen.out


def test_long_names_are_not_cut(screen: CommandLine, tmp_path: Path) -> None:
    """Very long names stay whole, and the argument gets shorter."""
    bad = TRACES / "bad" / "weak_total_order" / "three_lists_in_a_ring.jsonl"
    for length in (30, 200):
        trace = tmp_path / f"a run with a name of some length {'x' * length}.jsonl"
        text = bad.read_text()
        for number in "123":
            text = text.replace(f'"{number}.1.1"', f'"{number}-{"y" * length}"')
        trace.write_text(text)
        assert screen("check", trace) == 1
        assert f"  vsync show {shlex.quote(str(trace))}\n" in screen.out, "it can be copied"
        assert rows(screen.out) <= ROWS, screen.out


@pytest.mark.long
def test_each_failing_file_has_a_line(screen: CommandLine, monkeypatch: pytest.MonkeyPatch) -> None:
    """Each failing file has a line, on a screen as many as fit; one line covers all others."""
    assert screen("check", TRACES / "bad" / "fifo", TRACES / "good") == 1
    assert re.match(r"\d+ files: \d+ hold, 3 do not hold\.\n", screen.out)
    assert unwrapped(screen.out).count("violated: FIFO") == 3
    assert "good" not in screen.out
    assert screen("check", TRACES / "bad") == 1
    assert screen.out.startswith(f"{len(BAD)} files: {len(BAD)} do not hold.\n")
    assert re.search(r"and \d+ more, which --all lists", screen.out)
    assert rows(screen.out) <= ROWS, screen.out
    monkeypatch.delenv("COLUMNS")
    assert screen("check", TRACES / "bad") == 1
    lines = screen.out.splitlines()
    assert sum(": violated: " in line for line in lines) == len(BAD)
    assert lines[0] == lines[-1], "the verdict is on the screen at the end"


def test_tables_come_only_when_asked_for(vsync: CommandLine, monkeypatch: pytest.MonkeyPatch) -> None:
    """`--all` adds a table with a row for each guarantee, whose names are never cut."""
    assert vsync("check", TWO_VIOLATIONS) == 1
    summary = vsync.out
    assert "AgreementOnSuccessors" not in summary
    for columns in ("60", "80", "200"):
        monkeypatch.setenv("COLUMNS", columns)
        assert vsync("check", TWO_VIOLATIONS) == 1
        summary = vsync.out
        assert vsync("check", "--all", TWO_VIOLATIONS) == 1
        assert "PrimaryComponentMembership" in vsync.out
        assert "…" not in vsync.out
        assert vsync.out.endswith(summary)


def test_what_is_not_checked_is_counted_and_listed_on_request(vsync: CommandLine, tmp_path: Path) -> None:
    """The summary counts unchecked guarantees and names skipped events; `--all` lists the guarantees with reasons."""
    good = TRACES / "foreign" / "one_process_after_the_other.jsonl"
    assert vsync("check", good) == 0
    unchecked = int(re.search(r"guarantees held; (\d+) more do not apply", vsync.out)[1])
    assert "StateAtJoin" not in vsync.out
    assert f"vsync check --all {good}" in vsync.out
    assert vsync("check", "--all", good) == 0
    listed = dict(re.findall(r"(?m)^│ (\w+) +│ not checked │ +│ (.*?) *│", vsync.out))
    assert len(listed) == unchecked > 0
    assert listed["StateAtJoin"] == f"{MISSING_EVENTS}state"
    assert listed["WeakTotalOrder"].startswith(NOT_EXERCISED)
    assert vsync("check", good, "--guarantee", "FIFO") == 0
    assert "holds: 1 guarantee held (" in vsync.out
    strange = written(tmp_path / "strange.jsonl", HEADER, VIEW, '{"event":"suspect","process":"a","of":"b"}\n')
    assert vsync("check", strange) == 2
    assert "Skipped events of unknown kinds: suspect (1). The known kinds are" in vsync.out
    assert vsync("check", strange, written(tmp_path / "other.jsonl", HEADER, VIEW), "--allow", "unknown-events") == 0
    assert "strange.jsonl has events of unknown kinds" in vsync.out
    received = written(tmp_path / "received.jsonl", good.read_text(encoding="utf-8").replace('"deliver"', '"receive"'))
    assert vsync("check", received) == 2
    assert "not checked: there is no event named deliver" in vsync.out


def test_protocol_events_are_not_checked_without_tlc(vsync: CommandLine) -> None:
    """Without `--spec`, the report says that protocol events were not checked."""
    forbidden = TRACES / "forbidden" / "site_views" / "never_asked.jsonl"
    assert vsync("check", forbidden) == 0
    assert f"vsync check --spec {forbidden}" in vsync.out
    links = TRACES / "forbidden" / "link"
    assert vsync("check", links / "delivers_twice.jsonl") == 2
    assert "There are no events of the kinds" in vsync.out
    assert vsync("check", links) == 2
    assert "has only protocol events, which --spec checks" in vsync.out


def test_standard_input_is_explained_like_a_file(screen: CommandLine, monkeypatch: pytest.MonkeyPatch) -> None:
    """Standard input gets the same explanation, but no commands that would read it again."""
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(TWO_VIOLATIONS.read_bytes())))
    assert screen("check", "-") == 1
    assert "However" in screen.out
    assert "vsync show" not in screen.out


def test_options_about_tlc_are_refused_without_it(vsync: CommandLine) -> None:
    """Options for TLC are refused without `--spec`."""
    for option in ("--cores", "--prefix"):
        assert vsync("check", TWO_VIOLATIONS, option, "2") == 2
        assert vsync.err.startswith(f"vsync: {option} requires --spec")


@pytest.mark.long
@pytest.mark.java
def test_a_step_that_the_specification_forbids_is_named(vsync: CommandLine, tmp_path: Path) -> None:
    """TLC checks protocol events, and names the line and the variable with a wrong value."""
    trace = tmp_path / "1.jsonl"
    for seed in range(20):
        assert vsync("simulate", "--seed", str(seed), "--multicasts", "3", "--site-crashes", "1", "-o", trace) == 0
        lines = trace.read_text().splitlines(keepends=True)
        if found := [index for index, line in enumerate(lines) if '"action":"SiteViews!Acknowledge"' in line]:
            break
    number = found[-1]
    fields = json.loads(lines[number])
    fields["variables"]["promised"] += 1
    lines[number] = encoded(fields).decode()
    trace.write_text("".join(lines))
    assert vsync("check", "--spec", trace, "--json") == 1
    (file,) = vsync.json["files"]
    assert file["judgement"]["accepted"], "the guarantees are not concerned"
    assert file["spec"]["rejected"]["line"] == number + 1
    assert "promised" in file["spec"]["rejected"]["reason"]
    did, instead, *_, method = file["spec"]["rejected"]["explanation"]
    promised = fields["variables"]["promised"]
    assert did.startswith(f"According to the trace, {fields['site']} accepts the proposal")
    assert instead == (
        "It may take such a step, but its `promised` is wrong afterwards: "
        f"the trace has {promised}, where the specification has {promised - 1}."
    )
    assert method.startswith("Python: vsync.protocols.site_views.")
    assert f"does not allow line {number + 1}:" in file["disagreement"]
