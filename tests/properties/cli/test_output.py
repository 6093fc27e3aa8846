"""Answers of the commands fit a screen, cut no names, and name commands to type next."""

import io
import re
import shlex
import sys
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st
from rich.cells import cell_len
from rich.text import Text

from support.command_line import HEADER, VIEW, Spoken, written
from vsync.check.checker import check_file
from vsync.cli.layout import models_as_expected, wrapped
from vsync.locate import traces_directory

TRACES = traces_directory()
BAD = sorted((TRACES / "bad").rglob("*.jsonl"))
BROKEN_TWICE = TRACES / "foreign" / "one_delivery_moved_across_a_view.jsonl"
ROWS = 25


@pytest.fixture
def screen(vsync: Spoken, monkeypatch: pytest.MonkeyPatch) -> Spoken:
    """The command line on a screen of 80 columns."""
    monkeypatch.setenv("COLUMNS", "80")
    return vsync


def rows(text: str, columns: int = 80) -> int:
    """Returns how many rows a terminal needs for the output."""
    return sum(max(1, -(-len(line) // columns)) for line in text.splitlines())


def whole(text: str) -> str:
    """Returns the output without line breaks."""
    return " ".join(text.split())


# ----------------------------------------------------------------------------------------------- vsync check


def test_a_bad_trace_is_answered_on_a_screen(screen: Spoken) -> None:
    """First comes the verdict, then the explanation, then a command that shows it."""
    for trace in [*BAD, BROKEN_TWICE]:
        assert screen("check", trace) == 1
        broken = [violation.guarantee for violation in check_file(trace).violations]
        assert whole(screen.out).startswith(f"{trace}: violated: {', '.join(broken)} (")
        assert "However" in screen.out
        assert f"  vsync show {trace}" in screen.out
        assert rows(screen.out) <= ROWS, screen.out


@given(
    st.lists(st.text("ab-*\u4e2d", min_size=1, max_size=30), min_size=1),
    st.sampled_from(["", "  ", "  - ", "  line 7  "]),
    st.integers(10, 60),
)
def test_lines_are_broken_between_words(words: list[str], start: str, columns: int) -> None:
    """Lines are broken only between words, and are longer than the screen only for a long word."""
    text = start + " ".join(words)
    lines = [line.plain for line in wrapped(Text(text), columns)]
    assert " ".join(lines).split() == text.split()
    for line in lines:
        assert cell_len(line) <= columns or max(map(cell_len, line.split())) > columns - 12


@pytest.mark.parametrize(
    ("wrong", "number", "sentence"),
    [
        ([], 1, "The model is as expected."),
        ([], 3, "All 3 models are as expected."),
        (["MCFlush"], 1, "Not as expected: MCFlush (1 of 1 model)."),
    ],
)
def test_the_summary_of_models_agrees_with_their_number(wrong: list[str], number: int, sentence: str) -> None:
    """One model is spoken of in the singular."""
    assert models_as_expected(wrong, number) == sentence


def test_of_many_violations_the_shortest_are_explained(screen: Spoken, tmp_path: Path) -> None:
    """For a trace with many violations, the answer fits a screen and names a command for the others."""
    trace = tmp_path / "all.jsonl"
    lines = [line for bad in BAD for line in bad.read_text().splitlines(keepends=True)[1:] if '"crash"' not in line]
    trace.write_text(HEADER + "".join(lines))
    assert len(check_file(trace).violations) > 5
    assert screen("check", trace) == 1
    assert re.search(r"violated: \w+, \w+, \w+ and \d+ more", whole(screen.out))
    assert "Also violated:" in screen.out
    assert f"  vsync explain {trace}" in screen.out
    assert rows(screen.out) <= ROWS, screen.out


def test_long_names_are_not_cut(screen: Spoken, tmp_path: Path) -> None:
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


def test_several_files_have_a_line_each_that_fails(screen: Spoken, monkeypatch: pytest.MonkeyPatch) -> None:
    """Each failing file has a line, on a screen as far as there is room; one line covers all others."""
    assert screen("check", TRACES / "bad" / "fifo", TRACES / "good") == 1
    assert re.match(r"\d+ files: \d+ hold, 3 do not hold\.\n", screen.out)
    assert whole(screen.out).count("violated: FIFO") == 3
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


def test_tables_come_only_when_asked_for(vsync: Spoken, monkeypatch: pytest.MonkeyPatch) -> None:
    """`--all` adds a table with a row for each guarantee, whose names are never cut."""
    assert vsync("check", BROKEN_TWICE) == 1
    answer = vsync.out
    assert "AgreementOnSuccessors" not in answer
    for columns in ("20", "80", "200"):
        monkeypatch.setenv("COLUMNS", columns)
        assert vsync("check", BROKEN_TWICE) == 1
        answer = vsync.out
        assert vsync("check", "--all", BROKEN_TWICE) == 1
        assert "PrimaryComponentMembership" in vsync.out
        assert "…" not in vsync.out
        assert vsync.out.endswith(answer)


def test_what_is_not_judged_is_not_said_to_hold(vsync: Spoken, tmp_path: Path) -> None:
    """The answer says which guarantees are not judged and why, and which events were skipped."""
    good = TRACES / "foreign" / "one_process_after_the_other.jsonl"
    assert vsync("check", good) == 0
    assert "StateAtJoin, SafeIndication (no events of the kind state or safe)" in vsync.out
    assert "(nothing puts them to the test)" in vsync.out
    assert vsync("check", good, "--guarantee", "FIFO") == 0
    assert "holds: 1 guarantee held (" in vsync.out
    strange = written(tmp_path / "strange.jsonl", HEADER, VIEW, '{"event":"suspect","process":"a","of":"b"}\n')
    assert vsync("check", strange) == 0
    assert "Events that vsync does not know were passed over: suspect (1). It knows" in vsync.out
    assert vsync("check", strange, good) == 0
    assert "strange.jsonl has events that vsync does not know" in vsync.out
    received = written(tmp_path / "received.jsonl", good.read_text(encoding="utf-8").replace('"deliver"', '"receive"'))
    assert vsync("check", received) == 2
    assert "not judged: no event is called deliver" in vsync.out


def test_a_name_cannot_command_the_terminal(screen: Spoken, tmp_path: Path) -> None:
    """Control characters in names are shown as visible signs, in answers, tables and errors."""
    name = "a\\u001b[2J\\u009b\\u202eb"
    trace = written(tmp_path / "names.jsonl", HEADER, VIEW.replace('"a"', f'"{name}"'))
    assert screen("check", "--all", trace, BROKEN_TWICE) == 1
    crash = f'{{"event":"crash","process":"{name}"}}\n'
    assert screen("explain", written(tmp_path / "twice.jsonl", HEADER, crash, crash)) == 2
    assert "no event of a␛[2J" in screen.err
    assert not re.search("[\x00-\x09\x0b-\x1f\x7f-\x9f\u202e]", screen.out + screen.err)


def test_no_columns_are_no_width(vsync: Spoken, monkeypatch: pytest.MonkeyPatch) -> None:
    """COLUMNS=0, which some programs set, is ignored."""
    assert vsync("check", BROKEN_TWICE) == 1
    told = vsync.out
    monkeypatch.setenv("COLUMNS", "0")
    assert vsync("check", BROKEN_TWICE) == 1
    assert vsync.out == told


def test_forced_colours_bring_no_moving_bar(vsync: Spoken, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """FORCE_COLOR, which many build systems set, colours a log, but does not fill it with progress."""
    monkeypatch.setenv("FORCE_COLOR", "1")
    assert vsync("simulate", "--seed", "1", "-o", tmp_path / "1.jsonl") == 0
    assert "\x1b[2K" not in vsync.err


def test_protocol_events_are_not_judged_without_tlc(vsync: Spoken) -> None:
    """Without `--spec`, the answer says that protocol events were not judged."""
    forbidden = TRACES / "forbidden" / "site_views" / "never_asked.jsonl"
    assert vsync("check", forbidden) == 0
    assert f"vsync check --spec {forbidden}" in vsync.out
    links = TRACES / "forbidden" / "link"
    assert vsync("check", links / "delivers_twice.jsonl") == 2
    assert "There are no events of the kinds" in vsync.out
    assert vsync("check", links) == 2
    assert "has only protocol events, which --spec judges" in vsync.out


def test_standard_input_is_explained_like_a_file(screen: Spoken, monkeypatch: pytest.MonkeyPatch) -> None:
    """Standard input gets the same explanation, but no commands that would read it again."""
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(BROKEN_TWICE.read_bytes())))
    assert screen("check", "-") == 1
    assert "However" in screen.out
    assert "vsync show" not in screen.out


def test_options_about_tlc_are_refused_without_it(vsync: Spoken) -> None:
    """Options for TLC are refused without `--spec`."""
    for option in ("--cores", "--prefix"):
        assert vsync("check", BROKEN_TWICE, option, "2") == 2
        assert vsync.err.startswith(f"vsync: expected --spec beside {option}")


@pytest.mark.parametrize(
    "words",
    [
        ("explain", "--examples", "--guarantee", "FIFO"),
        ("explain", "--examples", "-o", "small.jsonl"),
        ("show", BROKEN_TWICE, "--guarantee", "WeakTotalOrder"),
        ("scenario", "--list", "--spec"),
        ("scenario", "--list", "--write-golden"),
        ("scenario", "flush", "--cores", "2"),
        ("cost", "--no-growth", "--sites", "4"),
        ("paths", "--list", "--mutants"),
        ("simulate", "--seed", "1", "--groups", "1", "--memberships", "2"),
    ],
)
def test_an_option_without_effect_is_refused(vsync: Spoken, words: tuple[str | Path, ...]) -> None:
    """An option that would be ignored is refused, with the reason."""
    assert vsync(*words) == 2
    assert vsync.err.startswith("vsync: expected ")


# ---------------------------------------------------------------------------------- vsync explain, vsync show


def test_many_violations_are_explained_on_a_screen(screen: Spoken, tmp_path: Path) -> None:
    """Violations that do not fit are counted, and `--all` explains them, too."""
    sent = [("multicast", "a", 1), ("multicast", "a", 2), ("deliver", "b", 2), ("deliver", "b", 1), ("deliver", "b", 1)]
    lines = [f'{{"event":"{event}","process":"{p}","message":{m}}}\n' for event, p, m in sent]
    lines = [VIEW, VIEW.replace('"a"', '"b"', 1).replace(',"b"]', "]"), *lines]
    trace = written(tmp_path / "many.jsonl", HEADER, *lines)
    assert screen("explain", trace) == 1
    assert rows(screen.out) <= ROWS
    shown = screen.out.count("is broken")
    more = re.search(r"There (?:is|are) (\d+) more violations?: see --all", screen.out)
    assert more
    assert screen("explain", trace, "--all") == 1
    assert screen.out.count("is broken") == shown + int(more[1])


def test_a_drawing_says_what_it_shows(screen: Spoken, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """If a trace has several groups, the answer says which one is shown first, and where the others are."""
    monkeypatch.chdir(tmp_path)
    several = TRACES / "good" / "service" / "overlapping_groups_in_one_order.jsonl"
    assert screen("show", several) == 0
    assert "the page has the others, too" in whole(screen.out)
    assert screen("show", several, "-o", "one.svg") == 0
    assert "--group draws another" in whole(screen.out)
    assert screen("show", BROKEN_TWICE) == 1
    assert "vsync explain" in screen.out


# -------------------------------------------------------------------------------------------- vsync scenario


def test_a_story_is_told_on_a_screen(screen: Spoken) -> None:
    """The answer tells what happens and what processes see, in the order of each process."""
    assert screen("scenario", "flush/join_during_a_flush") == 0
    assert rows(screen.out) <= ROWS
    told = [line.strip() for line in screen.out.splitlines()]
    places = [
        told.index(line)
        for line in (
            "3.1 crashes",
            "1.1.1 delivers m1",
            "2.1.1 joins g",
            "1.1.1 and 2.1.1 install view 4 [1.1.1, 2.1.1] of g",
            "1.1.1 and 2.1.1 deliver m2",
        )
    ]
    assert places == sorted(places)


def test_many_stories_are_answered_on_a_screen(screen: Spoken, tmp_path: Path) -> None:
    """The answer says how many stories hold, and names the others with the reasons."""
    mine = tmp_path / "mine.story"
    steps = "the system begins with 1.1\n1.1.1 starts\n1.1.1 creates g\nexpect 1.1.1 delivers m1\n"
    mine.write_text(f"Mine\n\nNothing is delivered.\n\nSource: none\n\n---\n{steps}")
    assert screen("scenario", "flush", mine) == 1
    assert rows(screen.out) <= ROWS
    assert screen.out.startswith("5 stories: 4 hold, 1 does not")
    assert "1.1.1 has delivered nothing" in whole(screen.out)
