"""Each lab can be won against its mutant, and not against the right protocol."""

import json
from pathlib import Path
from xml.etree import ElementTree

import pytest

from support.lessons import ALL
from vsync import Trace
from vsync.learn.answers import answer
from vsync.learn.checking import faults_of
from vsync.learn.facts import trace_of
from vsync.learn.grading import winning_run
from vsync.learn.mistakes import right
from vsync.learn.pages import steps_of
from vsync.learn.run import Setting
from vsync.learn.schedules import played, random_run


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.slow
@pytest.mark.parametrize("lesson", ALL, ids=lambda lesson: lesson.folder.name)
def test_a_search_beats_the_mutant_and_not_the_right_protocol(lesson):
    assert [*faults_of(lesson)] == []


@pytest.mark.slow
def test_free_play_breaks_nothing():
    for seed in range(200):
        assert not (run := random_run(Setting(), right, seed)).violations, run.made


@pytest.mark.java
def test_both_checkers_agree_on_each_lab(vsync):
    """The winning run breaks the lab's guarantee, and the same moves with the right protocol none."""
    for lesson in ALL:
        lab = lesson.lab
        won = winning_run(lab)
        Path(f"{lesson.folder.name}-broken.jsonl").write_bytes(trace_of(won))
        Path(f"{lesson.folder.name}-right.jsonl").write_bytes(trace_of(played(lab.setting, right, won.made)))
    vsync("check", "--spec", "--json", ".")
    files = vsync.json["files"]
    assert [(each["verdict"], each["disagreement"]) for each in files] == [("violated", None), ("holds", None)] * 11
    for lesson, each in zip(ALL, files[::2], strict=True):
        assert lesson.lab.guarantee in [found["guarantee"] for found in each["spec"]["violated"]]
    trace = Trace("04-causal-broken.jsonl")
    assert "However" in "".join(ElementTree.fromstring(trace._repr_html_()).itertext())
    assert "violated: Causal" in trace.check_result._repr_html_()


@pytest.mark.parametrize(("place", "name", "moves", "violated"), [
    ("1.8", "forwards_nothing", "A multicasts update,arrive A>B,crash A,lose A>C,settle", "VirtualSynchrony"),
    ("6.6", "believes_every_time_out", "B suspects C,B suspects A,C suspects B,C suspects A",
     "PrimaryComponentMembership"),
    ("10.5", "takes_the_state_too_early", "join B,A multicasts update,settle", "StateAtJoin"),
])  # fmt: skip
def test_a_saved_run_of_an_earlier_release_opens(place, name, moves, violated):
    """Links and files hold a step, a protocol and moves, so all three keep their meaning."""
    lesson, step = map(int, place.split("."))
    shown = steps_of(ALL[lesson - 1])[step - 1]
    request = {"do": "play", "setting": shown["setting"], "protocol": name, "moves": moves.split(",")}
    frame = json.loads(answer(json.dumps(request)))
    assert (shown["lab"], shown["protocol"], frame["moves"]) == (violated, name, request["moves"])
    assert violated in frame["violated"]
