"""The kind of a test decides its tier, a budget fails only a release, and one setting gives the length of searches."""

import json
import os
import re
import subprocess
import sys

import pytest

from support.paths import ROOT
from support.selection import BUDGETS, COLLECTED, excess

PLUGINS = ("xdist.plugin", "support.effort", "support.durations", "support.selection", "support.time_limit")
SETTINGS = """
[pytest]
testpaths = tests
markers =
    main
    long
    java
    versions
"""
TIERS = """
import pytest
from hypothesis import given, strategies
from support.effort import sample
@given(strategies.none())
def test_property(value): pass
@pytest.mark.java
@given(strategies.none())
def test_new_java(value): pass
def test_quick(): pass
def test_slow(): pass
def test_new(): pass
@pytest.mark.main
def test_chosen(): pass
@pytest.mark.java
def test_java(): pass
@pytest.mark.parametrize("case", sample("ab", "a"))
def test_sweep(case): pass
"""
MACHINE = "import pytest\n@pytest.mark.main\ndef test_flush(): pass"
CORE = "tests/properties/test_it.py"
STORED = {"quick": 0.1, "slow": 0.4, "chosen": 9, "property": 9, "java": 0.1, "sweep": 0.1}
MAIN, REST, LONG = {"quick", "new", "chosen", "property", "sweep[a]"}, {"slow", "java", "new_java"}, {"sweep[b]"}


@pytest.fixture
def run(tmp_path, monkeypatch):
    """A function that runs pytest with our plugins on one file of the core's tests, and returns its output."""
    (tmp_path / "pytest.ini").write_text(SETTINGS)
    (tmp_path / CORE).parent.mkdir(parents=True)
    stored = {f"{CORE}::test_{name}": seconds for name, seconds in STORED.items()}
    (tmp_path / "tests/durations.json").write_text(json.dumps(stored))
    monkeypatch.setenv("PYTHONPATH", str(ROOT / "tests"))
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    monkeypatch.delenv("PYTEST_ADDOPTS", raising=False)

    def run(tests, arguments, folder="."):
        (tmp_path / CORE).write_text(tests)
        plugins = [f"-p{name}" for name in (*PLUGINS, "_hypothesis_pytestplugin")]
        command = [sys.executable, "-m", "pytest", *plugins, "-rA", *arguments.split()]
        return subprocess.run(command, cwd=tmp_path / folder, capture_output=True, text=True).stdout

    return run


@pytest.fixture
def suite(pytestconfig):
    if COLLECTED not in pytestconfig.stash:
        pytest.skip("needs the whole suite: run pytest without a path")
    return pytestconfig.stash[COLLECTED]


@pytest.mark.long
def test_the_gate_has_a_duration_for_each_test(suite, pytestconfig):
    """Only a release has to pass this. Until then, a new test counts as quick."""
    if not pytestconfig.option.store_durations:
        missing = sorted({name for name, tier, stored in suite if tier != "long" and stored is None})
        assert not missing, "Before a release, run these with pytest --store-durations:\n" + "\n".join(missing)


@pytest.mark.long
@pytest.mark.parametrize("tier", BUDGETS)
def test_the_gate_keeps_its_budgets(tier, suite, pytestconfig):
    """Only a release has to pass this. Until then, pytest warns."""
    if pytestconfig.option.effort:
        pytest.skip("an effort adds cases, and the budgets are for brief searches")
    assert not (complaint := excess(suite, BUDGETS[tier])), complaint


def test_a_missing_duration_or_an_exceeded_budget_fails_only_a_release(run, tmp_path):
    """The budget of the gate is for both tiers together."""
    complete, budgets = "test_the_gate_has_a_duration_for_each_test", "test_the_gate_keeps_its_budgets"
    tests = f"{TIERS}from cases.package.test_selection import suite, {complete}, {budgets}"
    durations = tmp_path / "tests/durations.json"
    durations.write_text(json.dumps({f"{CORE}::test_chosen": 200, f"{CORE}::test_slow": 2001}))
    for arguments, failures in ("-n 1 --rest", []), ("-k gate", [complete, f"{budgets}[rest]"]):
        output = run(tests, arguments)
        assert re.findall(r"FAILED \S+::(\S+)", output) == failures
        assert "The gate takes 2201 s" in output
        assert "The tier main" not in output
        assert "test_slow holds a worker" in output
    durations.write_text(json.dumps({f"{CORE}::test_chosen": 201, f"{CORE}::test_slow": 10_000}))
    output = run(tests, "")
    assert "The tier main takes 201 s" in output
    assert "The gate takes" not in output, "plain pytest does not run all of it"
    assert re.findall(r"FAILED \S+::(\S+)", run(tests, "-k budgets")) == [f"{budgets}[main]", f"{budgets}[rest]"]


@pytest.mark.parametrize(
    ("arguments", "expected", "left_out"),
    [
        ("", MAIN, 4),
        ("-n 1", MAIN, 4),
        ("--rest", REST, None),
        ("--long", LONG, None),
        ("--all", MAIN | REST | LONG, None),
        ("tests", MAIN | REST | LONG, None),
        ("-m java", {"java", "new_java"}, None),
        ("-k sweep", {"sweep[a]", "sweep[b]"}, None),
    ],
)
def test_what_runs_and_what_is_said_of_the_rest(arguments, expected, left_out, run):
    output = run(TIERS, arguments)
    assert set(re.findall(r"PASSED .*::test_(\S+)", output)) == expected
    said = re.search(r"(\d+) further tests were left out", output)
    assert (said and int(said[1])) == left_out


def test_outside_the_core_a_quick_test_is_not_main_but_is_repeated_with_other_versions(run, tmp_path):
    """So is each test of `vsync.tla`, although it needs Java."""
    for name, marker in ("tools", ""), ("tla", "@pytest.mark.java"):
        (tmp_path / "tests/cases" / name).mkdir(parents=True)
        (tmp_path / f"tests/cases/{name}/test_{name}.py").write_text(
            f"import pytest\n{marker}\ndef test_{name}(): pass"
        )
    for arguments, expected in ("", MAIN), ("-m versions", {*MAIN, "tools", "tla"}):
        assert set(re.findall(r"PASSED .*::test_(\S+)", run(TIERS, arguments))) == expected


def test_the_machines_of_the_protocols_run_before_even_the_longest_tests(run, tmp_path):
    (tmp_path / "tests/durations.json").write_text(json.dumps({f"{CORE}::test_chosen": 50}))
    (tmp_path / "tests/models/protocols/flush").mkdir(parents=True)
    (tmp_path / "tests/models/protocols/flush/test_flush.py").write_text(MACHINE)
    assert re.findall(r"PASSED \S+::(\S+)", run(TIERS, ""))[:2] == ["test_flush", "test_chosen"]


@pytest.mark.long
@pytest.mark.parametrize("selection", ["", "-k machine"])
def test_each_worker_begins_with_its_share_of_the_machines(selection, run, tmp_path):
    """An idle worker steals only from the end of another's tests, and leaves it two."""
    (tmp_path / "tests/models/protocols/flush").mkdir(parents=True)
    cases = (
        "import pytest\n@pytest.mark.main\n@pytest.mark.parametrize('number', range({}))\ndef test_{}(number): pass\n"
    )
    (tmp_path / "tests/models/protocols/flush/test_flush.py").write_text(cases.format(6, "machine"))
    output = run(cases.format(20, "other"), f"-v -n 3 --dist worksteal {selection}")
    for worker in range(3):
        assert re.findall(rf"\[gw{worker}\].* PASSED \S+::test_(\w+)", output)[:2] == ["machine", "machine"]


@pytest.mark.parametrize(("arguments", "expected"), [("", {*MAIN, "flush"}), ("--guarantees-only", {"flush"})])
def test_the_same_tests_run_from_the_folder_tests(arguments, expected, run, tmp_path):
    """The working directory is no path that the user has chosen."""
    (tmp_path / "tests/models/protocols/flush").mkdir(parents=True)
    (tmp_path / "tests/models/protocols/flush/test_flush.py").write_text(MACHINE)
    assert set(re.findall(r"PASSED .*::test_(\S+)", run(TIERS, arguments, folder="tests"))) == expected


def test_a_duration_includes_children_that_still_run(run, tmp_path):
    """TLC's shared JVM is such a child. A test that fails, or that is gone, has no record afterwards."""
    tests = """
import subprocess, sys
BUSY = "import time\\nwhile time.process_time() < 0.5: pass\\nprint(flush=True); input()"
children = []
def test_parent():
    children.append(subprocess.Popen([sys.executable, "-c", BUSY], stdin=subprocess.PIPE, stdout=subprocess.PIPE))
    children[0].stdout.readline()
def test_failing(): assert False
"""
    run(tests, "--store-durations -n 1")
    stored = json.loads((tmp_path / "tests/durations.json").read_text())
    assert list(stored) == [f"{CORE}::test_parent"]
    assert stored[f"{CORE}::test_parent"] >= 0.45


@pytest.mark.long
def test_an_effort_makes_searches_longer_and_fresh_and_its_seed_repeats_them(run):
    tests = """
from hypothesis import given, strategies
from support.effort import seeds
def test_search():
    drawn = []
    given(strategies.integers())(lambda number: drawn.append(number))()
    print("searched", seeds(2, 10)[0], len(seeds(2, 10)), len(drawn), sum(drawn))
"""

    def search(arguments):
        output = run(tests, arguments)
        return re.search(r"(?m)^searched (.*)", output)[1].split(), re.search(r"To repeat these searches: (.*)", output)

    (brief, advice), (fresh, repetition) = search(""), search("--effort 2 -n 1")
    assert brief[:3] == ["0", "2", "60"]
    assert not advice
    assert fresh[0] != "0"
    assert fresh[1:3] == ["20", "300"]
    assert search(repetition[1])[0] == fresh
    assert search("--effort 2 --seed 0")[0][3] != fresh[3]


def test_a_test_that_holds_its_worker_fails_and_the_others_run(run):
    tests = """
import time
def test_endless():
    for _ in range(600):
        try: time.sleep(0.1)
        except BaseException: pass
def test_next(): pass
"""
    output = run(tests, "-n 1 -o test_seconds_max=2")
    assert f"FAILED {CORE}::test_endless" in output
    assert f"PASSED {CORE}::test_next" in output


@pytest.mark.parametrize(("in_ci", "outcome"), [("", "1 skipped"), ("1", "1 error")])
def test_without_go_a_test_is_skipped_but_fails_in_ci(in_ci, outcome, tmp_path):
    """CI must not pass because a program is missing."""
    test = "tests/properties/conform/test_designs.py::test_etcd_passes"
    command = [sys.executable, "-m", "pytest", "-n0", "-q", "-p", "no:cacheprovider", test]
    environment = os.environ | {"PATH": str(tmp_path), "VSYNC_IN_CI": in_ci}
    assert outcome in subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True).stdout
