"""The page of `vsync show` opens where it was asked to, and cites only what its reader can see."""

import json
import re
from pathlib import Path

import pytest

from support.command_line import unwrapped
from support.pictures import playbacks_in, steps_in
from vsync.check.show.model import Model
from vsync.check.show.page import Sheet, as_page
from vsync.files.locate import traces_directory
from vsync.traces.record import record_of

SEVERAL_GROUPS = traces_directory() / "good" / "service" / "overlapping_groups_in_one_order.jsonl"


@pytest.fixture(autouse=True)
def _in_a_folder_of_its_own(tmp_path, monkeypatch):
    """All tests write `run.html`, and several run at once."""
    monkeypatch.chdir(tmp_path)


def long_run(source="test"):
    """Write a trace of 100 multicasts, the first of which is delivered twice."""
    events = [{"event": "install", "process": "a", "view": {"id": 1, "members": ["a"]}}]
    for number in range(100):
        kinds = ["multicast", "deliver", "deliver"] if number == 0 else ["multicast", "deliver"]
        events += [{"event": kind, "process": "a", "message": f"m{number}"} for kind in kinds]
    header = {"format": "vsync-trace", "version": 1, "source": source}
    Path("run.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in [header, *events]))


def part_of_page(tag):
    return re.search(f"<{tag}>(.*?)</{tag}>", Path("run.html").read_text(encoding="utf-8"), re.DOTALL)[1]


def test_a_page_opens_at_its_line_and_links_only_to_what_it_draws(vsync):
    long_run()
    assert vsync("show", "run.jsonl", "--around", "100") == 1
    (playback,) = playbacks_in("run.html")
    assert 100 in dict(steps_in(playback)[playback["opens_at"]]["sources"])
    assert "line 5" in part_of_page("aside")
    assert "<a " not in part_of_page("aside")
    assert vsync("show", "run.jsonl", "--around", "5") == 1
    assert 'data-line="5"' in part_of_page("aside")


def test_a_line_beyond_the_file_is_refused(vsync):
    long_run()
    assert vsync("show", "run.jsonl", "--around", "203") == 1
    assert vsync("show", "run.jsonl", "--around", "204") == 2
    assert "has only 203 lines" in unwrapped(vsync.err)


def test_the_header_names_the_chosen_group(vsync):
    group = next(each["group"] for each in map(json.loads, SEVERAL_GROUPS.read_text().splitlines()) if "group" in each)
    assert vsync("show", SEVERAL_GROUPS, "--group", group, "-o", "run.html") == 0
    assert part_of_page("h1").endswith(f", group {group}")


@pytest.mark.parametrize("formula", ["NoDuplication", "NoDuplicationInv", "AgreementInv"])
def test_the_header_of_a_counterexample_names_its_violation_once(vsync, formula):
    long_run(f"TLC, MCCbcast, {formula}")
    assert vsync("show", "run.jsonl") == 1
    assert part_of_page("header").count("NoDuplication") == 1


def test_names_in_backticks_are_code_and_markup_stays_text():
    record = record_of(SEVERAL_GROUPS)[1]
    sheet = Sheet(name="run", model=Model(record, record.events, group=None))
    assert "<code>a &lt;b&gt;</code> is false" in as_page([sheet], "run", "`a <b>` is false")


def test_the_page_of_an_itf_file_cites_steps(vsync):
    """The trace that is made of it is gone when the command ends."""
    view = {"id": 1, "members": ["a"]}
    event = {"view": view, "past": {"#set": []}, "primitive": "cbcast", "sender": {"#set": []}, "state": []}
    history = [event | {"event": "install", "message": {"#tup": ["none", 0]}}]
    history += [event | {"event": kind, "message": {"#tup": ["a", 1]}} for kind in ("multicast", "deliver", "deliver")]
    states = [{"history": {"#map": [["a", history[:count]]]}} for count in range(1, 5)]
    Path("run.itf.json").write_text(json.dumps({"vars": ["history"], "states": states}))
    assert vsync("show", "run.itf.json", "-o", "run.html") == 1
    assert "NoDuplication is broken" in part_of_page("aside")
    assert not re.search(r"\blines? \d|in the trace", part_of_page("aside"))
    (playback,) = playbacks_in("run.html")
    for line, number in re.findall(r'data-line="(\d+)">step (\d+)', part_of_page("aside")):
        assert playback["marked"][line] + 1 == int(number)


@pytest.mark.long
@pytest.mark.browser
def test_the_chosen_group_is_drawn_when_the_reader_comes_back(vsync):
    from support.student import student_at

    assert vsync("show", SEVERAL_GROUPS, "-o", "run.html") == 0
    with student_at(Path("run.html").absolute().as_uri()) as reader:
        page = reader.page
        page.select_option("#group", index=1)
        chosen = page.evaluate("JSON.stringify(viewer.playback)")
        page.goto("about:blank")
        page.go_back()
        page.wait_for_function("byId('group').selectedIndex === 1")
        page.wait_for_function("drawn => JSON.stringify(viewer.playback) === drawn", arg=chosen, timeout=10_000)
