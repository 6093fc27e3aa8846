"""The lessons without a browser: labs, exercises, a teacher's files, the server, notebooks."""

import http.client
import io
import json
import threading
import zipfile
from pathlib import Path
from xml.etree import ElementTree

import pytest

from vsync import Trace
from vsync.learn import server
from vsync.learn.checking import faults_of
from vsync.learn.exercises import EXERCISES
from vsync.learn.facts import trace_of
from vsync.learn.grading import graded
from vsync.learn.lesson import LESSONS, lessons_in
from vsync.learn.mistakes import protocol, right
from vsync.learn.runs import drawn, played
from vsync.learn.stage import Setting

ALL = lessons_in()
SOLUTIONS = {
    step.text("exercise"): (lesson.folder / "teacher.md").read_text(encoding="utf-8").split("```python")[1].strip("`\n")
    for lesson in ALL
    for step in lesson.steps
    if "exercise" in step.keys
}


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize("lesson", ALL, ids=lambda lesson: lesson.folder.name)
def test_a_search_beats_the_mutant_and_not_the_right_protocol(lesson):
    assert [*faults_of(lesson)] == []


def test_free_play_breaks_nothing():
    for seed in range(200):
        assert not (stage := drawn(Setting(), right, seed)).violations, stage.made


def test_both_judges_agree_on_each_lab(vsync):
    """The winning run breaks the lab's guarantee, and the same moves with the right protocol none."""
    for lesson in ALL:
        lab = lesson.lab
        won = drawn(lab.setting, protocol(lab.mutant), lab.seed, lab.start)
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


@pytest.mark.parametrize("name", EXERCISES)
def test_an_exercise_refuses_its_task_and_takes_its_solution(name):
    wrong = graded(name, EXERCISES[name].task)
    assert wrong["verdict"] == "violated", wrong
    assert wrong["sentence"]
    assert 0 < len(wrong["frame"]["moves"]) < 12
    assert graded(name, SOLUTIONS[name])["sentence"].endswith(" runs.")


@pytest.mark.parametrize(("name", "rightly", "wrongly", "said"), [
    ("clocks", "a != b and", "", "opposite"),
    ("fifo", " + 1", "", "never delivers"),
    ("causal", "== delivered[sender] + 1", "> 0", "FIFO"),
    ("causal", "<=", "==", "never delivers"),
    ("total", "min(waiting)", "min(waiting, key=lambda each: each[0])", "TotalOrder"),
    ("majority", ">", ">=", "PrimaryComponentMembership"),
    ("majority", "2 * votes >", "votes ==", "never installs"),
    ("views", "[v for", "[v[0] for", "accepts"),
    ("install", "<=", "<", "never"),
    ("fifo", "delivered + 1", "deliverd", "Line 2: NameError"),
])  # fmt: skip
def test_a_typical_mistake_is_found(name, rightly, wrongly, said):
    assert said in graded(name, SOLUTIONS[name].replace(rightly, wrongly))["sentence"]


def test_an_exercise_as_a_file(vsync, monkeypatch):
    """It is written, and then graded with the usual exit codes."""
    assert [vsync("learn", "exercise", "fifo") for _ in range(2)] == [0, 1]
    Path("fifo.py").write_text(SOLUTIONS["fifo"], encoding="utf-8-sig", newline="\r\n")
    assert vsync("learn", "exercise", "fifo") == 0
    monkeypatch.setattr(server, "GRADING_SECONDS", 1)
    Path("fifo.py").write_text("while True: pass")
    assert vsync("learn", "exercise", "fifo") == 2
    assert "endless loop" in vsync.out


@pytest.mark.parametrize(("rightly", "wrongly"), [
    ("do: arrive A>B", "do: arrive B>A"), ("> minutes", "> minuets"), ("lab: Virtual", "lab: Real"),
    ("protocol: forwards_nothing", "protocol: none"), ("choices: B, C", "choices: A, B"), ("who lacks", "who wants"),
    ("Flush!Forward", "Flush!Backward"), ("allow: crash", "allow: fire"), ("send: A multicasts", "send: A says"),
])  # fmt: skip
def test_a_wrong_lesson_is_refused_with_its_line(vsync, rightly, wrongly):
    text = (LESSONS / "01-groups" / "lesson.md").read_text(encoding="utf-8")
    Path("lesson.md").write_text(text.replace(rightly, wrongly, 1), encoding="utf-8")
    assert vsync("learn", "--lessons", ".", "--check") == 2
    assert f"lesson.md: line {len(text[: text.index(rightly) + 1].splitlines())}: expected" in vsync.err


def test_a_teacher_copies_changes_and_exports(vsync):
    """A changed copy is not overwritten, and no solution is exported."""
    assert vsync("learn", "--copy", "course") == 0
    Path("course/03-fifo/teacher.md").write_text("# Mine\n> win: settle\n")
    assert vsync("learn", "--copy", "course") == 2
    assert vsync("learn", "--lessons", "course/03-fifo", "--check") == 1
    assert vsync("learn", "--lessons", "course/03-fifo", "--slides", "slides") == 0
    assert len([*map(ElementTree.parse, Path("slides").iterdir())]) > 3
    assert vsync("learn", "--export", "site") == 0
    names = zipfile.ZipFile(io.BytesIO(next(Path("site").glob("virtual*.whl")).read_bytes())).namelist()
    assert "vsync/learn/answers.py" in names
    assert not [name for name in names if "teacher" in name]
    assert vsync("learn", "--export", "other", "--pyodide", "course") == 2
    assert not Path("other").exists()


def test_the_server_answers_its_own_pages_only():
    def status(path, body=None, **headers):
        connection = http.client.HTTPConnection(served.hosts[0])
        connection.request("POST" if body else "GET", path, body, headers)
        with connection.getresponse() as response:
            return response.status

    with server.Server(ALL) as served:
        threading.Thread(target=served.serve_forever, daemon=True).start()
        ask, play = served.root + "ask", json.dumps({"do": "play", "setting": {}, "protocol": "right", "moves": []})
        assert served.server_address[0] == "127.0.0.1"
        assert status(served.root) == status(ask, play) == 200
        assert status("/") == status(served.root, Host="other.example") == 403
        assert status(ask, play, Origin="http://other.example") == 403
        assert (status(served.root + "../server.py"), status(ask, "[")) == (404, 400)
        served.shutdown()
