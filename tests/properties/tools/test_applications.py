"""The page of the tools, their campaign, and the two applications as users start them."""

from __future__ import annotations

import io
import json
import re
import subprocess
import sys
import urllib.request
from pkgutil import resolve_name

import pytest

from properties.docs.test_pages import ROOT, run_blocks, text_of
from vsync.cli import main
from vsync.dev.tools.campaign import TRIALS, forbidden, tried, tried_with_steps
from vsync.dev.tools.mutants import MUTANTS
from vsync.locate import examples_directory, spec_file

PAGE = "src/vsync/tools/README.md"


def test_the_examples_of_the_page_run() -> None:
    """Each asserts its result."""
    assert len([*run_blocks(PAGE)]) > 10


def test_each_part_of_the_paper_has_a_name_and_a_test() -> None:
    """The specifications exist, too."""
    rows = re.findall(r"^\| ([GTS]\d+) \|[^|]+\| `(.+)` \| `(\w+)` \| (\w*) ?\|$", text_of(PAGE), re.MULTILINE)
    tests = "".join(path.read_text(encoding="utf-8") for path in (ROOT / "tests").rglob("test_*.py"))
    assert [row[0] for row in rows] == [f"{of}{k + 1}" for of, n in (("G", 6), ("T", 13), ("S", 6)) for k in range(n)]
    for _, names, test, module in rows:
        assert all(resolve_name(n if n.startswith("vsync.") else f"vsync.tools.{n}") for n in names.split("`, `"))
        assert f"def {test}(" in tests
        assert not module or spec_file(f"{module}.tla").exists()


def test_table_1_of_the_page_is_what_is_measured(capsys) -> None:
    """If not, copy it from `vsync dev cost --table1`."""
    assert main(["dev", "cost", "--table1", "--json"]) == 0
    rows = json.loads(capsys.readouterr().out)["table1"]
    assert "\n".join("| {call} | {paper} | {measured} | {why} |".format(**row) for row in rows) in text_of(PAGE)


@pytest.mark.parametrize("trial", [*TRIALS, "live6"])
def test_a_short_campaign(trial: str) -> None:
    """No run fails."""
    assert main(["dev", "tools", trial, "--runs", "2" if trial in TRIALS else "1"]) == 0


@pytest.mark.parametrize("name", MUTANTS)
def test_a_campaign_finds_each_planted_bug(name: str) -> None:
    """It says what is wrong."""
    mutant = MUTANTS[name]
    with mutant.applied():
        assert any(mutant.killer in tried((mutant.search, seed))[3] for seed in range(40))


@pytest.mark.parametrize(("question", "answers"), [
    ("*price >9000", "no, sometimes, sometimes, sometimes, yes"),
    ("*color =red", "sometimes, no, no, no, no"),
    ("*make =Ford", "no, sometimes, no, no, sometimes"),
    ("price >9000", "sometimes"),
])  # fmt: skip
def test_twenty_questions_answers_as_in_the_paper(question: str, answers: str, capsys) -> None:
    """The replies are in the order of the ranks."""
    assert main(["demo", "twenty", "--step", "2", "--ask", question]) == 0
    assert capsys.readouterr().out.strip() == answers


def test_the_game_ends_after_twenty_questions(capsys, monkeypatch) -> None:
    """A wrong question does not count."""
    monkeypatch.setattr("sys.stdin", io.StringIO("colour =red\n" + "price >1\n" * 21))
    assert main(["demo", "twenty", "--step", "1"]) == 0
    assert re.search(r"(?s)'colour'.*\n20. yes Now guess.\nNo: ", capsys.readouterr().out)
    assert main(["demo", "twenty", "--ask", "colour =red"]) == main(["demo", "fab", "--step", "1"]) == 2


def test_twenty_questions_is_shorter_than_the_paper_s() -> None:
    """That has 450 lines for steps 1 to 5, and 150 for the front end."""
    lines = {path.stem: len(path.read_text().splitlines()) for path in (examples_directory() / "twenty").glob("*.py")}
    assert lines["relation"] + sum(lines[f"step{k}"] for k in range(1, 6)) <= 450
    assert lines["front_end"] <= 150


def test_the_page_of_the_floor_is_live() -> None:
    """Real processes ship the wafers, and the page comes to show that."""
    code = "from vsync.cli import main, demo_tools as d; d.MOTION_SECONDS = 0.1; exit(main(['demo', 'fab', '--live']))"
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with subprocess.Popen([sys.executable, "-uc", code], stdout=subprocess.PIPE, text=True) as demo:
        address = demo.stdout.readline().split()[-1]
        while b"<td><td><td><td>wafer 1" not in direct.open(address, timeout=30).read():
            pass
        assert "6 wafers are shipped" in demo.stdout.read()
    assert demo.returncode == 0


@pytest.mark.parametrize("seed", [237, 345, 409])
def test_the_oldest_site_crashes_right_after_a_grant(seed: int) -> None:
    """No view has the site that was granted and has never begun."""
    assert not tried(("cohorts", seed))[3]


def test_tlc_allows_the_steps_of_the_tools_and_not_those_of_broken_ones(monkeypatch) -> None:
    """Each action of TraceTools is taken."""

    def steps_of(*trials: str) -> set[str]:
        return {step for trial in trials for seed in range(4) for step in tried_with_steps((trial, seed))[-1]}

    right, wrong = steps_of("cohorts", "semaphores", "bank", "migration"), []
    known = set(re.findall(r'"(\w+!\w+)"', spec_file("TraceTools.tla").read_text()))
    assert {json.loads(step)["action"] for step in right} == known
    for name in [
        "gives_up_at_the_first_failure",
        "last_come_first_served",
        "a_child_frees_its_locks",
        "a_successor_joins_as_usual",
    ]:
        with MUTANTS[name].applied():
            wrong.append(steps_of(MUTANTS[name].search))
    monkeypatch.setattr("vsync.tools.recovery.last_to_fail", lambda marks, nodes: (max(marks), []))
    wrong.append(tried_with_steps(("twenty6", 0))[-1])
    refused = set(forbidden(right.union(*wrong)))
    assert not refused & right
    assert [bool(refused & each) for each in wrong] == [True] * 5
