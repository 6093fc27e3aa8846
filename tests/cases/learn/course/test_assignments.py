"""Right solutions get all points, and typical wrong ones get partial credit and a counterexample."""

import re
import sys

import pytest

from support import effort
from support.command_line import CommandLine
from support.programs import require_program
from support.solutions import mistakes, write_solution
from vsync.learn.course.assignments import ASSIGNMENTS
from vsync.learn.course.fixed_runs import first_fixed_failure
from vsync.learn.course.stages import Search


@pytest.fixture
def vsync(capsys, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return CommandLine(capsys)


def statuses(vsync, status):
    return [stage["stage"] for stage in vsync.json["grades"][0]["stages"] if stage["status"] == status]


@pytest.mark.parametrize("name", effort.sample(ASSIGNMENTS, "causal"))
def test_the_right_solution_gets_all_points(name, vsync, tmp_path):
    write_solution(name, tmp_path / "ada")
    assert vsync("grade", name, "ada", "--json", "--seed", str(effort.seed()), "--unconfined") == 0, vsync.out
    assert (vsync.json["grades"][0]["points"], vsync.json["grades"][0]["of"]) == (100, 100)


def chosen_mistakes():
    groups = [[key for key in mistakes() if key[0] == name] for name in ASSIGNMENTS]
    in_gate = [(*key, False) for key, *_ in groups if key[0] in ("flush", "store")]  # one for each kind of stage
    return effort.sample([*in_gate, *((*key, True) for key in mistakes())], *in_gate)


@pytest.mark.parametrize(("name", "mistake", "in_all_stages"), chosen_mistakes())
def test_a_wrong_solution_fails_its_stage_with_a_counterexample(name, mistake, in_all_stages, vsync, tmp_path):
    """The seed is fixed, since another may expose the same mistake in an earlier stage."""
    expected = mistakes()[name, mistake]
    write_solution(name, tmp_path / "ada", expected["replace"])
    first, stages = expected["fails"][0], ASSIGNMENTS[name].stages
    assert (
        vsync(
            "grade",
            name,
            "ada",
            "--json",
            "--seed",
            "0",
            *(() if in_all_stages else ("--stage", first)),
            "--unconfined",
        )
        == 1
    )
    (grade,) = vsync.json["grades"]
    (failed,) = [stage for stage in grade["stages"] if stage["stage"] == first]
    assert expected["says"] in failed["details"]
    assert not re.search("--faults|share class attributes", failed["details"])  # true only outside the course
    assert len(failed["details"].splitlines()) < 70
    assert (tmp_path / f"grade-report/stage-{first}/run.jsonl").is_file()
    lost = {*expected["fails"]}
    for number, stage in enumerate(stages, start=1):
        lost |= {number} if lost & {*stage.after} else set()
    assert expected["points"] == 100 - sum(stages[number - 1].points for number in lost)
    if in_all_stages:
        assert (statuses(vsync, "failed"), grade["points"]) == (expected["fails"], expected["points"])


@pytest.mark.parametrize(
    ("name", "language", "needs", "says"),
    [
        ("flush", "javascript", "node", "Membership|Liveness"),
        pytest.param("total", "go", "go", "MulticastLiveness", marks=pytest.mark.long),
        ("store", "python", "env", r"NotImplementedError.\n  store.py, line \d+, in (get|put|append)"),
    ],
)
def test_a_starter_runs_and_earns_nothing(name, language, needs, says, vsync):
    """It fails for lack of a solution, and not because it breaks the protocol."""
    require_program(needs)
    assert vsync("assignment", name, "--language", language) == 0
    assert vsync("grade", name, name, "--json", "--unconfined") == 1
    (grade,) = vsync.json["grades"]
    assert grade["points"] == 0
    assert re.search(says, grade["stages"][0]["details"])


@pytest.mark.parametrize("name", ASSIGNMENTS)
def test_the_folder_for_students_is_complete_and_has_no_solution(name, vsync, tmp_path):
    assert vsync("assignment", name) == 0
    pages = [*(tmp_path / name).rglob("*.md")]
    for page in pages:
        prose = re.sub(r"(?s)```.*?```|`[^`\n]*`", "", page.read_text(encoding="utf-8"))  # Item[T](x) is no link
        for target in re.findall(r"\]\((?!https?:|#)([^)#]+)", prose):
            assert (page.parent / target).is_file(), (page, target)
    assert not {"teachers.md", "conform.md", "teacher.md"} & {page.name for page in pages}
    assert [path.name for path in (tmp_path / name).rglob("*.py")] == ["store.py" if name == "store" else "node.py"]
    handout = (tmp_path / name / "README.md").read_text(encoding="utf-8")
    titles = [f"{number}. {stage.title}" for number, stage in enumerate(ASSIGNMENTS[name].stages, start=1)]
    assert re.findall(r"^\*\*(\d\. [^*]+)\.\*\*", handout, re.MULTILINE) == titles
    assert re.findall(r"^\| (\d\. [^|]+) \| \d+ \|", handout, re.MULTILINE) == titles


def graded(vsync, tmp_path, name, mistake, stage):
    write_solution(name, tmp_path / "ada", mistakes()[name, mistake]["replace"])
    return vsync("grade", name, "ada", "--stage", stage, "--unconfined")


def searched_mistakes():
    found = [(key, ASSIGNMENTS[key[0]].stages[each["fails"][0] - 1].test) for key, each in mistakes().items()]
    found = [(*key, test) for key, test in found if isinstance(test, Search)]
    common = [each for each in found if not mistakes()[each[:2]].get("rare")]
    named = [each for each in found if re.search("through_an_ABCAST|at_most_256|last_final|are_young", each[1])]
    return effort.sample(found, *common[::4], *named)


@pytest.mark.parametrize(("name", "mistake", "test"), searched_mistakes())
def test_a_typical_mistake_is_found_without_chance(name, mistake, test, tmp_path):
    write_solution(name, tmp_path, mistakes()[name, mistake]["replace"])
    assert first_fixed_failure([sys.executable, "-S", str(tmp_path / "node.py")], test)


@pytest.mark.long
def test_a_missing_key_is_read_in_the_first_stage_and_the_trace_says_what_is_wrong(vsync, tmp_path):
    assert graded(vsync, tmp_path, "store", "fails_on_a_missing_key", 1) == 1
    assert vsync("show", "grade-report/stage-1/run.jsonl") == 1
    assert "returns None" in vsync.out


@pytest.mark.long
def test_endless_retransmission_costs_points(vsync, tmp_path):
    assert graded(vsync, tmp_path, "causal", "acknowledges_no_retransmission", 6) == 1
    assert "must be silent" in vsync.out


@pytest.mark.parametrize(("name", "mistake", "stage"), effort.one_in(3, [
    ("causal", "looks_at_held_messages_once", 2),
    ("flush", "drops_requests_during_the_change", 2),
    ("store", "repeats_updates_blindly", 4),
]))  # fmt: skip
def test_a_stage_does_not_fail_for_a_mistake_of_a_later_one(name, mistake, stage, vsync, tmp_path):
    assert graded(vsync, tmp_path, name, mistake, stage) == 0


@pytest.mark.long
def test_servers_share_no_variables(vsync, tmp_path):
    """Data in a class attribute works, as it would in separate processes."""
    shared = [("    def __init__(self):\n        self.values = {}\n", "    values = {}\n\n    def __init__(self):\n")]
    write_solution("store", tmp_path / "ada", shared)
    assert vsync("grade", "store", "ada", "--stage", "1", "--unconfined") == 0


def test_a_students_work_is_not_overwritten(vsync, tmp_path):
    assert vsync("assignment", "causal") == vsync("assignment", "causal") == 0
    (tmp_path / "causal/node.py").write_text("mine")
    assert vsync("assignment", "causal") == 2
    assert "would be overwritten" in vsync.err
    assert (tmp_path / "causal/node.py").read_text() == "mine"


@pytest.mark.long
def test_packets_to_a_crashed_node_cost_no_points(vsync, tmp_path):
    """The handout allows a program to keep retransmitting to an excluded node."""
    write_solution("flush", tmp_path / "ada")
    source = (tmp_path / "ada/node.py").read_text()
    wasteful = re.sub(r"(    def on_view\(.*\n)", r'\1        self.send("n4", {"padding": "x" * 2_000})\n', source)
    assert wasteful != source
    (tmp_path / "ada/node.py").write_text(wasteful)
    assert vsync("grade", "flush", "ada", "--stage", 6, "--unconfined") == 0, vsync.out
