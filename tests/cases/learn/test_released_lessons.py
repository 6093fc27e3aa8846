"""Lessons and saved runs of release 0.1.0-2 still open.

The archive has what its `vsync learn --copy` wrote, and a run of each step as its pages saved it: in a lab, the win.
"""

import json
import tarfile

import pytest

from support.lessons import ALL
from support.paths import DATA
from support.pictures import all_words, playbacks_in
from support.student import served_lessons, student_at
from vsync.learn.answers import answer
from vsync.learn.checking import faults_of
from vsync.learn.lesson import lessons_in
from vsync.learn.pages import steps_of


@pytest.fixture
def released(tmp_path):
    with tarfile.open(DATA / "0.1.0-2" / "lessons_and_runs.tar.gz") as archive:
        for member in archive:
            (tmp_path / member.name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / member.name).write_bytes(archive.extractfile(member).read())
    return tmp_path


def events_in(trace):
    """That release wrote the plain ABCASTs of lesson 5 as uniform."""
    return [*map(json.loads, trace.replace('"uniform"', '"abcast"').splitlines()[1:])]


@pytest.mark.parametrize("number", range(1, 12))
def test_its_lessons_can_be_played_and_their_labs_won(released, number):
    assert [*faults_of(lessons_in(released / "lessons")[number - 1], runs=0)] == []


@pytest.mark.parametrize("number", range(1, 12))
def test_a_saved_run_of_each_step_has_the_same_events(released, number):
    """Links and files hold a step, a protocol and moves, so all three keep their meaning."""
    lesson = ALL[number - 1]
    steps, paths = steps_of(lesson), [*released.glob(f"runs/{number}.*.jsonl")]
    assert paths
    for path in paths:
        saved = json.loads((trace := path.read_text()).partition("\n")[0])["configuration"]
        step = steps[int(saved["place"].partition(".")[2]) - 1]
        assert not any(step.get(key) for key in ("exercise", "code", "rule", "action")), "the step shows no run"
        frame = json.loads(answer(json.dumps(saved | {"do": "play", "setting": step["any_moves"]})))
        assert (frame["moves"], events_in(frame["trace"])) == (saved["moves"], events_in(trace)), path.name


def test_its_lab_on_total_order_and_the_saved_win_still_work(vsync, released):
    """Both name an order of uniform ABCASTs."""
    assert [*faults_of(lessons_in(released / "lessons")[4], runs=0)] == []
    assert vsync("replay", released / "runs" / "5.6.jsonl", "--page", released / "run.html") == 0


def test_a_saved_run_is_repeated_and_drawn_with_its_packets(vsync, released):
    """One whose events were changed is still drawn, but without packets."""
    run, page = released / "runs" / "4.5.jsonl", released / "run.html"
    assert vsync("replay", run, "--page", page) == 0
    assert "answer [1,1,0]" in all_words(playbacks_in(page)[0])
    run.write_text("".join(run.read_text().splitlines(keepends=True)[:-1]))
    assert vsync("show", run, "--packets", "-o", page) == vsync("replay", run) == 2
    assert "do not give its events" in " ".join(vsync.err.split())


@pytest.mark.browser
@pytest.mark.sockets
def test_the_pages_open_its_files(released):
    """Among them are labs that have changed since, and a step whose picture has."""
    with served_lessons() as server, student_at(server.address) as student:
        for place in ("1.8", "4.5", "5.6", "8.6", "11.4", "5.5", "free"):
            student.opens(path := released / "runs" / f"{place}.jsonl")
            assert events_in(student.page.evaluate("Run.shown.frame.trace")) == events_in(path.read_text()), place
