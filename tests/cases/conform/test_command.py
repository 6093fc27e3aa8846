"""`vsync conform` as its users run it."""

import json
import os
import re
import subprocess
import sys
import time
from pathlib import Path
from xml.etree import ElementTree

import pytest

from support.command_line import unwrapped
from support.programs import require_program
from vsync.conform import Scenario, Settings, assert_conforms, check_program, run_scenario
from vsync.conform.batches import Batch
from vsync.conform.moves import Crash, Drop, Multicast
from vsync.conform.starters import STARTERS
from vsync.conform.worker_search import WorkerSearch
from vsync.errors import InputError
from vsync.files.locate import traces_directory

TRACE = "conform-failure/run.jsonl"
NO_RESET = ('features=["reset"]', "features=[]")
SENT = '{"message": message})'
OWN_TIMER = (
    ('            node.tell("done")\n', ""),
    ("import sys\n", "import sys\nLOCK = threading.RLock()\n"),
    ("    print(json.dumps({", "    with LOCK: print(json.dumps({"),
    ('"body": body}))', '"body": body}), flush=True)'),
    (
        'write(self.me, HARNESS, {"type": "set_timer", "timer": "resend", "after_ms": RESEND_MS})',
        "threading.Timer(0.02, lambda: (LOCK.acquire(), self.resend(), LOCK.release())).start()",
    ),
    ("        line = json.loads(text)\n", "        LOCK.acquire()\n        line = json.loads(text)\n"),
    ("        sys.stdout.flush()\n", "        LOCK.release()\n"),
)


@pytest.mark.long
@pytest.mark.parametrize("language", STARTERS)
def test_a_starter_passes_the_first_level_and_fails_the_second(vsync, tmp_path, monkeypatch, language):
    starter = STARTERS[language]
    require_program((starter.build or starter.run)[0])
    monkeypatch.chdir(tmp_path)
    assert vsync("conform", "--init", language) == 0
    if starter.build:
        subprocess.run(starter.build, check=True)
    assert vsync("conform", "--level", "fifo", "--runs", "30", "--json", "--", *starter.run) == 0
    assert (vsync.json["runs"], vsync.json["deterministic"]) == (30, True)
    assert all(vsync.json["exercised"].values())
    assert vsync("conform", "--level", "causal", "--json", "--", *starter.run) == 1
    assert vsync.json["failure"]["rule"] == "Causal"
    assert len(vsync.json["failure"]["moves"]) <= 5
    assert vsync("conform", "--init", language) == 2
    assert "already exists" in vsync.err


@pytest.mark.main
def test_a_failure_is_explained_drawn_and_repeated(vsync, program):
    command = program()
    assert vsync("conform", "--level", "causal", "--junit", "report.xml", "--", *command) == 1
    report = vsync.out
    assert vsync("explain", TRACE) == 1
    assert vsync.out.partition("\n\n")[0] in report
    assert "Causal" in Path("conform-failure/run.html").read_text()
    failed = [test.get("name") for test in ElementTree.parse("report.xml").iterfind(".//testcase[failure]")]
    assert failed == ["Causal"]
    assert vsync("replay", "conform-failure", "--json", "--", *command) == 1
    assert vsync.json["as_recorded"]
    steps = [json.loads(line) for line in Path("conform-failure/steps.jsonl").read_text().splitlines()]
    assert vsync.json["failure"]["steps"] == sum("now_ms" in line for line in steps) == 8
    assert f"8 steps; {vsync.json['failure']['steps_left_out']} more do not lead to the failure" in report
    assert vsync("replay", TRACE, "--", sys.executable, "-m", "vsync.conform.reference") == 0
    assert "the run passes. It failed Causal when it was recorded." in vsync.out

    assert "node.py" not in Path(TRACE).read_text()
    assert vsync("replay", TRACE) == 2
    assert "name the program" in vsync.err
    header, _, events = Path(TRACE).read_text().partition("\n")
    for wrong, message in (('"ms":-', "does not describe a run"), ('"command":["false"],"ms":', "unknown field")):
        Path("edited.jsonl").write_text(header.replace('"ms":', wrong) + "\n" + events)
        assert vsync("replay", "edited.jsonl", "--", *command) == 2
        assert message in vsync.err


@pytest.mark.long
def test_replay_shows_what_the_program_logs(vsync, program):
    """It goes to standard error, with the name of the node, whether the run fails or passes."""
    assert vsync("conform", "--level", "fifo", "--runs", "1", "--", *program((SENT, '{"message": "x"})'))) == 1
    logs = ("import sys\n", "import sys\nprint('one\\ntwo', file=sys.stderr)\n")
    for changes, code in (([(SENT, '{"message": "x"})')], 1), ([], 0)):
        assert vsync("replay", TRACE, "--json", "--", *program(logs, *changes)) == code
        assert "n1: one\nn1: two\n" in vsync.err
        assert vsync.json["as_recorded"] == bool(code)


def test_replay_takes_no_program_for_another_trace(vsync):
    assert vsync("replay", next((traces_directory() / "bad").rglob("*.jsonl")), "--", "./node") == 2
    assert "is not a run of vsync conform" in vsync.err


def test_an_option_for_logs_is_refused(vsync):
    assert vsync("conform", "--level", "fifo", "--complete", "--", "./node") == 2
    assert "--complete" in vsync.err


def test_a_lack_of_progress_is_told_and_explain_does_not_deny_it(vsync, program):
    assert (
        vsync(
            "conform",
            "--level",
            "membership",
            "--primitives",
            "cbcast",
            "--faults",
            "crash",
            "--profile",
            "fifo",
            "--nodes",
            "3",
            "--",
            *program(),
        )
        == 1
    )
    assert "However, n1 stays in view 1 (n1, n2, n3), although the running members are" in unwrapped(vsync.out)
    assert vsync("explain", TRACE) == 2
    assert "The run failed MembershipPrecision" in vsync.out
    assert f"vsync replay {TRACE} -- PROGRAM" in vsync.out


@pytest.mark.long
def test_a_pass_says_what_was_exercised_and_what_it_cost(vsync, program):
    assert vsync("conform", "--level", "fifo", "--runs", "10", "--junit", "report.xml", "--", *program()) == 0
    assert "NoDuplication (" in vsync.out
    not_tried = r"Not tried: faults longer than .* ms, more than \d+ multicasts in a run, more than \d nodes,.* crash"
    assert re.search(not_tried, unwrapped(vsync.out))
    assert "reference cbcast 3 3 1 1" in unwrapped(vsync.out)
    suites = ElementTree.parse("report.xml").getroot()
    assert (suites.get("tests"), suites.get("failures")) == ("6", "0")
    assert not Path("conform-failure").exists()


@pytest.mark.long
def test_the_profile_and_the_faults_decide_what_is_demanded(vsync, program):
    command = program()
    assert vsync("conform", "--level", "total", "--without", "Causal", "--json", "--", *command) == 1
    assert vsync.json["failure"]["rule"] == "WeakTotalOrder"
    as_fifo = ("conform", "--level", "total", "--profile", "fifo", "--runs", "20")
    assert vsync(*as_fifo, "--json", "--", *command) == 1
    assert vsync.json["failure"]["rule"] == "StrongTotalOrder"
    assert vsync(*as_fifo, "--without", "StrongTotalOrder", "--", *command) == 0
    command = program(("            self.links.resend()", "            pass"))
    assert (
        vsync("conform", "--level", "fifo", "--faults", "delay,reorder,duplicate", "--runs", "20", "--", *command) == 0
    )
    assert vsync("conform", "--level", "fifo", "--", *command) == 1
    assert "MulticastLiveness is broken" in vsync.out
    assert "never delivers m1" in vsync.out


@pytest.mark.long
def test_a_program_that_is_not_deterministic_is_told_so(vsync, program):
    command = program((SENT, '{"message": message, "id": random.random()})'))
    assert vsync("conform", "--level", "causal", "--json", "--", *command) == 1
    assert vsync.json["deterministic"] is False
    assert '"id"' in vsync.json["nondeterminism"]
    failure = vsync.json["failure"]
    assert (len(failure["moves"]) <= 5, failure["repeats"], failure["recurrences"]) == (True, 10, 10)
    assert vsync("conform", "--level", "fifo", "--runs", "5", "--", *command) == 0
    assert vsync.out.endswith("\n\nThe same moves can give different runs, as is usual with threads.\n")


@pytest.mark.long
def test_state_that_leaks_between_runs_is_noticed(vsync, program):
    leak = (
        ("RESEND_MS = 20\n", "RESEND_MS = 20\nIDS = iter(range(10**9))\n"),
        (SENT, SENT[:-2] + ', "id": next(IDS)})'),
    )
    assert vsync("conform", "--level", "fifo", "--runs", "6", "--", *program(*leak)) == 1
    assert "declares the feature reset" in vsync.out
    assert "vsync replay" not in vsync.out
    assert vsync("replay", TRACE, "--", *program(*leak)) == 1
    assert "declares the feature reset" in vsync.out
    report = check_program(program(*leak, NO_RESET), Settings(level="fifo"), runs=6)
    assert report.passed
    assert not report.nondeterminism


def test_a_program_with_real_timers_is_tested_without_shrinking(program):
    command = program(*OWN_TIMER)
    assert check_program(command, Settings(level="fifo", real_time=True, nodes=2), runs=5).passed
    report = check_program(command, Settings(level="total", real_time=True, without=["Causal"], nodes=3))
    assert (report.failed.failure.rule, report.shrink_runs) == ("WeakTotalOrder", 0)


def assert_a_cancelled_batch_ends(client, program):
    """Dask lets a cancelled task run on, and its nodes with it. This one would take hours."""
    command = program(("    node = None\n", "    node = None\n    open('started', 'w')\n"))
    first = run_scenario(command, Settings(level="fifo", nodes=2), Scenario(2, ()))
    Path("started").unlink()
    work = WorkerSearch(words=command, folder=os.getcwd(), first=first, is_repeatable=True)
    batch = client.submit(work, (0, (0, 10**6)))
    while not Path("started").exists():
        assert not batch.done()
        time.sleep(0.02)
    batch.cancel()
    assert client.submit(len, "the only thread is free").result(timeout=60)


@pytest.mark.long
@pytest.mark.sockets
def test_the_same_seeds_give_the_same_runs_on_cores_and_on_a_cluster(program):
    from distributed import Client, LocalCluster

    command, settings = (
        program(),
        Settings(level="causal", nodes=3, faults=["delay"], patience_ms=100, without="Causal"),
    )
    here = check_program(command, settings, runs=110)
    on_cores = check_program(command, settings, runs=110, cores=2)
    with LocalCluster(n_workers=1, threads_per_worker=1, host="127.0.0.1", dashboard_address=None) as cluster:
        on_cluster = check_program(command, settings, runs=110, scheduler=cluster.scheduler_address)
        with Client(cluster) as client:
            assert_a_cancelled_batch_ends(client, program)
    assert here.runs == 110
    assert here.aimed_runs == on_cores.aimed_runs == on_cluster.aimed_runs > 0
    assert (
        (here.steps, here.exercised) == (on_cores.steps, on_cores.exercised) == (on_cluster.steps, on_cluster.exercised)
    )


@pytest.mark.long
def test_the_pytest_helper_fails_with_the_smallest_run(program):
    assert assert_conforms(program(), "fifo", runs=5).runs == 5
    with pytest.raises(AssertionError, match=r"(?s)Causal: .*multicasts m2.*vsync replay out/run.jsonl -- "):
        assert_conforms(program(), "causal", output="out")
    assert json.loads(Path("out/run.jsonl").read_text().splitlines()[0])["source"] == "vsync conform"
    with pytest.raises(InputError, match="list of words"):
        assert_conforms("python node.py", "fifo")


def test_the_python_api_leaves_no_folder_and_keeps_the_one_of_its_caller(program):
    """This takes a new process, because Hypothesis chooses its folder and fills its cache only once."""
    script = f"""
import vsync.conform
from hypothesis.configuration import storage_directory
vsync.conform.assert_conforms({program()}, "fifo", runs=30, nodes=2)
print(getattr(folder := storage_directory(), "path", folder))
"""
    Path("suite.py").write_text(script)
    before, environment = {*Path().iterdir()}, os.environ | {"TMPDIR": os.getcwd(), "HYPOTHESIS_STORAGE_DIRECTORY": ""}
    folder = subprocess.check_output([sys.executable, "suite.py"], env=environment, text=True)
    assert {*Path().iterdir()} == before
    assert Path(folder.strip()) == Path(".hypothesis").resolve()


@pytest.mark.long
def test_a_seed_gives_the_same_runs_whatever_the_caller_has_imported(tmp_path):
    """Hypothesis would also draw the literals that it finds in the caller's modules. For the caller, it still does."""
    literals = [b"%*d" % (size, number) for size in range(1, 21) for number in range(3)]
    (tmp_path / "mine.py").write_text(f"LITERALS = {[*literals, *range(123456700, 123456800)]}")
    script = """
from hypothesis import find, settings, strategies
from vsync.conform.batches import each_draw
before, after = [], []
each_draw(1, 100, before.append)
import mine
each_draw(1, 100, after.append)
assert len(before) > 50 and after == before
options = settings(max_examples=2000, derandomize=True)
find(strategies.integers(10**8, 10**9), lambda n: n // 100 == 1234567, settings=options)
"""
    subprocess.run([sys.executable, "-c", script], cwd=tmp_path, check=True)


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ("--level fifo", "give a level and a program"),
        ("-- ./node", "give a level and a program"),
        ("--level fifo --faults los -- ./node", "unknown fault 'los'"),
        ("--level fifo --faults crash,suspicion -- ./node", "has no fault 'suspicion'"),
        ("--level fifo --nodes 1 -- ./node", "from 2 to 9"),
        ("--level fifo --primitives abcast -- ./node", "must include cbcast"),
        ("--level fifo --step-timeout nan -- ./node", "more than 0"),
        ("--level fifo --without Casual -- ./node", "unknown guarantee Casual"),
        ("--level fifo --junit missing/report.xml -- ./node", "no such folder"),
        ("--level fifo --rusn 3 -- ./node", "Did you mean --runs?"),
    ],
)
def test_wrong_arguments_are_refused_before_anything_starts(vsync, words, message):
    assert vsync("conform", *words.split()) == 2
    assert message in vsync.err


def test_options_after_the_dashes_belong_to_the_program(vsync, program):
    command = program(("    node = None\n", "    node = None\n    assert sys.argv[1:] == ['--level', '--', '-h']\n"))
    assert vsync("conform", "--level", "fifo", "--runs", "1", "--", *command, "--level", "--", "-h") == 0


def test_without_hypothesis_the_command_says_how_to_get_it(vsync, program, monkeypatch):
    monkeypatch.setitem(sys.modules, "hypothesis", None)
    assert vsync("conform", "--level", "fifo", "--", *program()) == 2
    assert 'pip install "hypothesis' in vsync.err


def test_a_pass_names_what_was_turned_off(vsync, program):
    options = "--level", "fifo", "--runs", "1", "--without", "FIFO", "--primitives", "cbcast"
    assert vsync("conform", *options, "--", *program()) == 0
    assert "Turned off: FIFO, abcast, uniform, gbcast" in unwrapped(vsync.out)


def test_a_message_of_a_crashed_sender_is_owed_because_another_node_has_it(program):
    halfway = Scenario(3, (Crash("n1", "send", ("n2",)), Multicast("n1")))
    failure = run_scenario(program(), Settings(level="fifo", faults=["crash"], patience_ms=100), halfway).failure
    assert "n3 never delivers m1 of n1, which n2 has delivered" in failure.sentence
    assert "no other node relays it" in failure.details[-1]


def test_a_program_that_never_retransmits_is_told_which_faults_suit_it(program):
    command, lost = program(("self.links.resend()", "pass")), Scenario(2, (Drop("n1", "n2"), Multicast("n1")))
    failure = run_scenario(command, Settings(level="fifo"), lost).failure
    assert failure.details[-1].endswith("--faults delay,partition.")


def test_the_seed_that_a_pass_names_repeats_no_batch(vsync, program, monkeypatch):
    seeds, search = [], Batch.search
    monkeypatch.setattr("vsync.conform.search.BATCH_RUNS", 2)
    monkeypatch.setattr(Batch, "search", lambda batch, seed, runs: seeds.append(seed) or search(batch, seed, 0))
    assert vsync("conform", "--level", "fifo", "--runs", "9", "--seed", "3", "--cores", "1", "--", *program()) == 0
    assert int(re.search(r"For new runs: +--seed (\d+)", vsync.out)[1]) > max(seeds) > 4
    assert re.search(r"Requests: +cbcast \(\d+ ok\)", vsync.out)


@pytest.mark.parametrize("budget", [1, 1000])
def test_the_report_says_whether_the_shrinking_has_finished(budget, vsync, program, monkeypatch):
    monkeypatch.setattr("vsync.conform.batches.SHRINK_RUNS_MAX", budget)
    command = program(("sender=sender)", "sender=self.me)"))
    assert vsync("conform", "--level", "fifo", "--", *command) == 1
    assert ("used up its budget" in vsync.out) == (budget == 1)
