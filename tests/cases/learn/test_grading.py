"""The grading of exercises accepts the solutions, and finds typical mistakes."""

import json
import re
from pathlib import Path

import attrs
import pytest

from support import effort
from support.lessons import SOLUTIONS
from vsync.learn import server
from vsync.learn.exercises import EXERCISES
from vsync.learn.grading import graded
from vsync.learn.loop_limit import limited_function


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize("name", effort.sample(EXERCISES, "causal"))
def test_an_exercise_refuses_its_task_and_takes_its_solution(name, monkeypatch):
    monkeypatch.setitem(EXERCISES, name, attrs.evolve(EXERCISES[name], runs=effort.runs(20, EXERCISES[name].runs)))
    wrong = graded(name, EXERCISES[name].task)
    assert wrong["verdict"] == "violated", wrong
    assert wrong["sentence"]
    assert 0 < len(wrong["frame"]["moves"]) < 12
    assert graded(name, SOLUTIONS[name])["sentence"].endswith(" runs.")


@pytest.mark.parametrize(("name", "correct", "wrong", "message"), [
    ("clocks", "a != b and", "", "opposite"),
    ("fifo", " + 1", "", "never delivers"),
    ("causal", "== delivered[sender] + 1", "> 0", "FIFO"),
    ("causal", "<=", "==", "never delivers"),
    ("total", "min(waiting)", "min(waiting, key=lambda each: each[0])", "TotalOrder"),
    ("majority", ">", ">=", "PrimaryComponentMembership"),
    ("majority", "2 * votes > members", "votes >= 2", "PrimaryComponentMembership"),
    ("majority", "2 * votes >", "votes ==", "never installs"),
    ("majority", "2 * votes > members", "votes >= members - 1 and votes > 1", "never installs"),
    ("views", "[v for", "[v[0] for", "accepts"),
    ("forward", "sender not in staying", "True", "too much"),
    ("install", "<=", "<", "never"),
])  # fmt: skip
def test_a_typical_mistake_is_found(name, correct, wrong, message):
    assert message in graded(name, SOLUTIONS[name].replace(correct, wrong))["sentence"]


@pytest.mark.parametrize("loop", ["for _ in range(2_000_000): pass", "all(n >= 0 for n in range(2_000_000))"])
def test_a_loop_that_seems_endless_is_stopped_at_its_line(loop):
    sentence = graded("fifo", f"def deliverable(number, delivered):\n    {loop}\n    1 / 0")["sentence"]
    assert sentence.startswith("Line 2: EndlessLoop")


def test_code_that_raises_is_reported_with_its_line():
    grade = graded("fifo", "def deliverable(number, delivered):\n    return deliverd")
    assert (grade["verdict"], grade["sentence"].startswith("Line 2: NameError")) == ("not judged", True)


def test_an_error_names_the_arguments_of_the_call():
    sentence = graded("causal", "def deliverable(sender, stamp, delivered):\n    return stamp[0]")["sentence"]
    assert re.fullmatch(r"Line 2: KeyError: 0 \(in the call deliverable\('[ABC]', \{'A': \d.*\)\)", sentence)


def test_the_printed_lines_are_those_of_the_run_that_is_shown():
    """They also call the messages by the names that its picture has."""
    grade = graded("total", "def next_to_deliver(waiting):\n    print(*(name for _, name, _ in waiting))")
    assert {*grade["printed"].split()} == {move.split()[2] for move in grade["frame"]["moves"] if "casts" in move}


def test_a_missed_mistake_is_named_by_its_lesson():
    sentence = graded("views", "def agree(one, other):\n    return True")["sentence"]
    assert sentence.endswith("It misses what goes wrong in the lab of lesson 6.")


@pytest.mark.long
def test_the_time_limit_is_that_of_one_run(monkeypatch):
    """On a busy computer, all runs together may take much longer."""
    monkeypatch.setattr(server, "RUN_SECONDS", 3)
    slow = """
import time
pauses, right = [0.1] * 40, deliverable
def deliverable(*arguments):
    if pauses and arguments == (1, 0):
        time.sleep(pauses.pop())
    return right(*arguments)
"""
    request = {"do": "grade", "exercise": "fifo", "code": SOLUTIONS["fifo"] + slow}
    assert json.loads(server.grade_in_subprocess(json.dumps(request)))["verdict"] == "holds"


@pytest.mark.long
def test_an_exercise_as_a_file(vsync, monkeypatch):
    """It is written, and then graded with the usual exit codes."""
    assert [vsync("learn", "exercise", "fifo") for _ in range(2)] == [0, 1]
    Path("fifo.py").write_text(SOLUTIONS["fifo"], encoding="utf-8-sig", newline="\r\n")
    assert vsync("learn", "exercise", "fifo") == 0
    monkeypatch.setattr(server, "RUN_SECONDS", 1)
    Path("fifo.py").write_text("import time; time.sleep(60)")
    assert vsync("learn", "exercise", "fifo") == 2
    assert "endless loop" in vsync.out


def test_the_argument_of_a_grade_cites_the_lines_that_are_printed(vsync):
    """The page has a shorter list, with numbers of its own."""
    assert [vsync("learn", "exercise", "causal") for _ in range(2)] == [0, 1]
    listed = dict(re.findall(r"^  line +(\d+)  (.*)$", vsync.out, re.MULTILINE))
    cited = re.findall(r"(\w+ delivers m\d) \(line (\d+)\)", " ".join(vsync.out.split()))
    assert cited
    assert [what for what, line in cited if not listed[line].startswith(what)] == []


def test_a_missing_solution_is_an_error(vsync):
    """The error names the file, and says how to get one. Nothing is written."""
    assert vsync("learn", "exercise", "fifo", "mine.py") == 2
    assert "mine.py: no such file. Leave the name out, and fifo.py is written" in vsync.err
    assert not [*Path().iterdir()]


@pytest.mark.parametrize(
    "options",
    ["--export site", "--slides svg", "--copy own", "--check", "--lessons own --record", "--port 7001 --no-browser"],
)
def test_an_exercise_warns_of_each_option_that_it_ignores(vsync, options):
    assert (vsync("learn", "exercise"), vsync.err) == (0, "")
    assert vsync("learn", "exercise", *options.split(), "--json") == 0
    assert vsync.json["exercises"] == [*EXERCISES]
    assert all(f"{word} is ignored" in vsync.err for word in options.split() if word.startswith("--"))


def test_a_mode_that_serves_nothing_warns_of_the_options_of_the_server(vsync):
    assert vsync("learn", "--copy", "own", "--port", "7001") == 0
    assert "--port is ignored with --copy" in vsync.err


def test_a_solution_may_define_a_dataclass():
    code = "import dataclasses\n@dataclasses.dataclass\nclass Count:\n    n: int\ndef f(n): return Count(n).n"
    assert limited_function(code, "code", "f")(7) == 7


def test_a_solution_may_use_up_its_arguments(monkeypatch):
    """The next call gets new ones."""
    monkeypatch.setitem(EXERCISES, "views", attrs.evolve(EXERCISES["views"], runs=1))
    code = SOLUTIONS["views"].replace("agree", "check")
    code += "\ndef agree(a, b):\n    result = check(a, b)\n    a.pop()\n    return result"
    assert graded("views", code)["verdict"] == "holds"


def test_a_dataclass_may_have_annotations_as_text():
    code = "import dataclasses\n@dataclasses.dataclass\nclass Count:\n    n: 'int'\ndef f(n): return Count(n).n"
    assert limited_function(code, "code", "f")(7) == 7


@pytest.mark.parametrize(("body", "below"), [
    ("print('seen'); return False", ""), ("print('seen', file=sys.stderr); return False", ""),
    ("return False", "print('seen')"), ("return 1 / 0", "print('seen')"),
])  # fmt: skip
def test_a_line_is_shown_wherever_it_is_printed(body, below):
    code = f"import sys\ndef happened_before(one, other):\n    {body}\n{below}"
    assert "seen\n" in graded("clocks", code)["printed"]


@pytest.mark.long
def test_a_right_answer_shows_what_it_has_printed_last():
    code = f"""{SOLUTIONS["clocks"]}
right, calls = happened_before, []
def happened_before(one, other):
    if not calls:
        calls.append(print("only once"))
    return right(one, other)
"""
    grade = graded("clocks", code)
    assert grade["verdict"] == "holds"
    assert grade["printed"] == "only once\n"


def test_an_endless_loop_prints_only_its_last_lines(monkeypatch):
    monkeypatch.setattr("vsync.learn.loop_limit.TURNS_MAX", 1000)
    printed = graded("clocks", "def happened_before(one, other):\n    while True:\n        print(1)")["printed"]
    assert printed == "…\n" + "1\n" * 30
