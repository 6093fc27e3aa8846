"""The parts of vsync that a handout rules out cost points, and no others do."""

import runpy

import pytest

from support.solutions import write_solution
from vsync import tools
from vsync.learn.course.assignments import ASSIGNMENTS
from vsync.learn.course.handouts import handout_text
from vsync.learn.course.ready_made import PROTOCOLS, protocols_used, tools_used
from vsync.testing import simulate


@pytest.mark.parametrize("name", ASSIGNMENTS)
def test_the_handout_names_all_that_costs_points(name):
    names = PROTOCOLS
    if name == "store":
        names = {f"tools.{tool}" for stage in ASSIGNMENTS[name].stages for tool in stage.test.without}
    assert [each for each in names if f"`{each}`" not in handout_text(name)] == []


@pytest.mark.parametrize(("files", "places"), [
    ({"node.py": "import json\nfrom vsync.conform import reference"}, ["node.py, line 2"]),
    ({"node.py": "import mine", "mine.py": "import node, vsync.protocols.cbcast as c"}, ["mine.py, line 1"]),
    ({"run.sh": "exec python -m vsync.conform.reference"}, ["run.sh, line 1"]),
    ({"run.sh": "exec python ./a.py", "a.py": "from vsync import site"}, ["a.py, line 1"]),
    ({"node.py": "import vsync.conform  # not vsync.protocols", "test.py": "import vsync.site"}, []),
    ({"node.py": "def ("}, []),
])  # fmt: skip
def test_only_what_a_program_imports_counts(files, places, tmp_path):
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    assert [each.partition(", uses")[0] for each in protocols_used(["run", next(iter(files))], tmp_path)] == places


@pytest.mark.parametrize(("code", "count"), [
    ("tools.Session(node)", 1),
    ("tools.Map[str](tools.Service(node, 's'), 'm')", 1),
    ("async with tools.Election(node, 'e').lead(): pass", 0),
])  # fmt: skip
def test_a_tool_counts_only_if_the_student_creates_it(code, count, tmp_path):
    (path := tmp_path / "store.py").write_text(f"from vsync import tools\nasync def main(node):\n    {code}")
    with tools_used([tools.Map, tools.Session], tmp_path) as uses:
        simulate(runpy.run_path(str(path))["main"], nodes=1)
    assert len(uses) == count


@pytest.mark.parametrize(("name", "old", "new", "stage", "says"), [
    ("causal", "import sys", "import sys, vsync.site", 1, "node.py, line 4, uses vsync.site"),
    ("store", "node, name, 0", "node, tools.Session(node), 0", 5, "uses tools.Session"),
])  # fmt: skip
def test_the_grade_says_where_it_is_used(name, old, new, stage, says, vsync, tmp_path):
    submission = write_solution(name, tmp_path / "ada", [(old, new)])
    assert vsync("grade", name, submission, "--stage", stage, "-o", tmp_path / "report", "--unconfined") == 1
    assert says in vsync.out
