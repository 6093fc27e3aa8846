"""`vsync conform --level log` as its users run it."""

import json
import re
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import pytest

from support import effort
from support.command_line import unwrapped
from support.log_node import log_program
from support.programs import require_program
from vsync.conform import Scenario, Settings, assert_conforms, run_scenario
from vsync.conform.moves import Commit, Duplicate, Multicast, Restart
from vsync.conform.processes import Processes
from vsync.conform.results import play
from vsync.conform.starters import LOG_STARTERS
from vsync.errors import InputError

TRACE = "conform-failure/run.jsonl"
LOG = Settings(level="log")


@pytest.fixture(autouse=True)
def _in_a_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.long
def test_a_failure_is_reported_saved_explained_drawn_and_repeated(vsync):
    command = log_program("proposes twice", "logs an error")
    assert vsync("conform", "--level", "log", "--junit", "report.xml", "--", *command) == 1
    report = unwrapped(vsync.out)
    assert "was proposed once, but is at index 1 and at index 2" in report
    assert "to stderr. The last is: KeyError: term" in report
    assert [each.get("name") for each in ElementTree.parse("report.xml").iterfind(".//testcase[failure]")] == [
        "AtMostOnce"
    ]
    assert "AtMostOnce is broken" in Path("conform-failure/run.html").read_text()
    assert json.loads(Path(TRACE).read_text().partition("\n")[0])["configuration"]["conform"]["version"] == 3
    assert vsync("explain", TRACE) == 1
    assert unwrapped(vsync.out).strip() in report
    assert vsync("show", TRACE, "--packets") == 1
    assert vsync("replay", "conform-failure", "--json", "--", *command) == 1
    failure = vsync.json["failure"]
    assert (vsync.json["as_recorded"], failure["kind"], failure["step"]) == (True, "safety", failure["steps"])
    assert f"It breaks at step {failure['step']}," in report
    assert vsync("replay", TRACE, "--", *log_program()) == 0


@pytest.mark.long
def test_a_pass_says_what_was_not_tried(vsync):
    assert vsync("conform", "--level", "log", "--runs", "2", "--nodes", "3", "--", *log_program("files")) == 0
    assert "added node, removed node" in unwrapped(vsync.out)
    assert "restart (" in unwrapped(vsync.out).partition("Tried (runs):")[2]
    assert "not deterministic" not in vsync.out  # although the directories have other names in each test


def adapter(*lines):
    """Return the command of a log that does nothing but run these lines for each proposal."""
    statements = "\n        ".join(lines)
    Path("node.py").write_text(f"""
import json, os, sys
def tell(kind, **fields): print(json.dumps({{"src": line["dest"], "dest": "c1", "body": {{"type": kind, **fields}}}}))
for line in map(json.loads, sys.stdin):
    body = line["body"]
    if body["type"] == "init": tell("features", features=["reset"])
    if body["type"] == "propose":
        {statements}
    tell("init_ok" if body["type"] == "init" else "done"); sys.stdout.flush()
""")
    return [sys.executable, "-S", "node.py"]


def test_an_assertion_blames_the_node_and_is_quoted_before_its_stack_trace(vsync):
    command = adapter('print("noise", "panic: the index falls", *range(40), sep="\\n", file=sys.stderr)', "sys.exit(2)")
    assert vsync("conform", "--level", "log", "--time-limit", "1", "--junit", "report.xml", "--", *command) == 1
    assert "A node has failed an assertion, or panicked: n1 exited with code 2." in unwrapped(vsync.out)
    assert "from the panic on: panic: the index falls 0 1" in unwrapped(vsync.out)
    assert ElementTree.parse("report.xml").find(".//testcase[failure]").get("name") == "Assertion"
    Path("of-0.4.0.jsonl").write_text(Path(TRACE).read_text().replace('"Assertion"', '"Protocol"'))
    for trace in (TRACE, "of-0.4.0.jsonl"):
        assert vsync("replay", trace, "--json", "--", *command) == 1
        failure = vsync.json["failure"]
        assert (vsync.json["as_recorded"], failure["kind"], failure["rule"]) == (True, "protocol", "Assertion")


@pytest.mark.long
def test_a_replay_gives_a_failure_that_varies_several_chances(vsync):
    """The program fails in every third run."""
    command = adapter(
        'if body["id"] == "e1": open("runs", "a").write(".")',
        'tell("apply", index=1, entry="unknown") if os.path.getsize("runs") % 3 == 1 else None',
    )
    options = ("--level", "log", "--nodes", "2", "--without", "Progress")
    assert vsync("conform", *options, "--", *command) == 1
    assert re.search(r"It fails again in [34] of 10 repeats", vsync.out)
    Path("runs").write_text(".")
    assert vsync("replay", TRACE, "--", *command) == 1


def test_a_rule_that_few_runs_have_exercised_says_so(vsync):
    """The program acknowledges proposals only in its first run."""
    command = adapter(
        'if body["id"] == "e1": open("runs", "a").write(".")',
        'if os.path.getsize("runs") == 1: tell("ok", id=body["id"])',
    )
    options = ("--level", "log", "--without", "Progress", "--faults", "none", "--nodes", "2")
    assert vsync("conform", *options, "--runs", "11", "--", *command) == 0
    assert "Seldom exercised: Durability." in unwrapped(vsync.out.partition("\n\n")[0])


@pytest.mark.go
@pytest.mark.long
def test_what_a_node_of_the_go_starter_logs_after_its_end_is_discarded(vsync):
    starter = LOG_STARTERS["go"]
    require_program("go")
    assert vsync("conform", "--init", "go", "--level", "log") == 0
    source = Path("adapter.go").read_text().replace('"fmt"', '"fmt"\n"log"')
    source = source.replace("a.raft.Stop()", 'a.raft.Stop(); time.Sleep(time.Second); log.Print("stopped")')
    Path("adapter.go").write_text(re.sub(r"func start\(.*", r'\g<0> log.SetFlags(0); log.Print("started")', source))
    subprocess.run(starter.build, check=True)
    with Processes(starter.run, LOG.memory_mib) as nodes:
        assert [play(nodes, LOG, Scenario(3, ())).stderr["n1"] for _ in range(2)] == [b"started\n"] * 2


@pytest.mark.go
@pytest.mark.long
def test_the_go_starter_seeds_crypto_rand(vsync):
    starter = LOG_STARTERS["go"]
    require_program("go")
    assert vsync("conform", "--init", "go", "--level", "log") == 0
    source = Path("adapter.go").read_text().replace('"fmt"', '"fmt"\n"crypto/rand"')
    Path("adapter.go").write_text(re.sub(r"func start\(.*", r"\g<0> println(rand.Text())", source))
    subprocess.run(starter.build, check=True)
    with Processes(starter.run, LOG.memory_mib) as nodes:
        first, again, other = (play(nodes, LOG, Scenario(3, (), seed=seed)).stderr["n1"] for seed in (1, 1, 2))
    assert first == again != other


@pytest.mark.long
@pytest.mark.parametrize(
    ("language", "library", "correct", "mistaken"),
    [
        ("python", "tinyraft.py", ' and message["rank"] >= self.rank()', ""),
        pytest.param("go", "tinyraft/tinyraft.go", "order < 0 || ", "", marks=pytest.mark.go),
        ("rust", "src/tinyraft.rs", "theirs >= rank(&self.state.log)", "true"),
    ],
)
def test_a_starter_passes_until_its_library_votes_for_any_log(vsync, language, library, correct, mistaken):
    starter = LOG_STARTERS[language]
    require_program((starter.build or starter.run)[0])
    assert vsync("conform", "--init", language, "--level", "log") == 0
    subprocess.run(starter.build or ["true"], check=True)
    assert vsync("conform", "--level", "log", "--runs", str(effort.runs(20, 200)), "--json", "--", *starter.run) == 0
    assert all(vsync.json["exercised"].values())
    Path(library).write_text(Path(library).read_text().replace(correct, mistaken))
    subprocess.run(starter.build or ["true"], check=True)
    assert vsync("conform", "--level", "log", "--json", "--", *starter.run) == 1
    assert len(vsync.json["failure"]["moves"]) <= 10


def test_a_starter_is_written_whole_or_not_at_all(vsync):
    Path("harness.go").write_text("mine")
    for words, message in (
        (("go", "--level", "log"), "harness.go already exists"),
        (("go", "--level", "log", "--output", "harness.go"), "cannot write the file (File exists)"),
        (("rust",), "add --level log"),
        (("javascript", "--level", "log"), "choose from python, go, rust"),
        (("go", "--level", "fifo"), "leave out --level unless it is log"),
    ):
        assert vsync("conform", "--init", *words) == 2
        assert message in unwrapped(vsync.err)
    assert [path.name for path in Path().iterdir()] == ["harness.go"]


@pytest.mark.long
def test_assert_conforms_fails_with_the_run():
    with pytest.raises(AssertionError, match=r"(?s)AtMostOnce: .* applies e\d+ at index 2.*vsync replay"):
        assert_conforms(log_program("proposes twice"), "log", output="out", time_limit=0.001, progress=False)


@pytest.mark.long
def test_files_survive_a_restart():
    moves = (Commit(), Restart("n1"), Restart("n2"), Restart("n3"))
    assert run_scenario(log_program("files"), LOG, Scenario(3, moves)).failure is None
    assert run_scenario(log_program("files", "forgets its log"), LOG, Scenario(3, moves)).failure.rule == "Agreement"


@pytest.mark.long
def test_a_log_is_tested_in_real_time_too():
    settings = Settings(level="log", real_time=True, patience_ms=60_000)
    assert run_scenario(log_program("proposes twice"), settings, Scenario(2, ())).failure.rule == "AtMostOnce"


@pytest.mark.parametrize(
    ("move", "message"),
    [
        (Multicast("n1"), "the level log does not have this move"),
        (Duplicate("n1", "n2", 5), "connections rule out the fault 'duplicate'"),
    ],
)
def test_a_move_that_cannot_be_made_is_refused(move, message):
    with pytest.raises(InputError, match=message):
        run_scenario(log_program("connections"), LOG, Scenario(2, (move,)))


@pytest.mark.long
def test_a_pass_says_that_all_requests_of_a_kind_were_refused(vsync):
    """A longer search would not help, so they do not count as untried."""
    assert vsync("conform", "--init", "python", "--level", "log") == 0
    timer, source = '    elif kind == "timer":\n', Path("adapter.py").read_text()
    refusal = '    elif kind.endswith("_node"):\n        tell("refused", id=body["id"], reason="not yet")\n'
    source = source.replace(timer, refusal + timer).replace('"read"]', '"read", "membership"]')
    Path("adapter.py").write_text(source.replace('("init", "timer"):', '("init", "timer") and me <= "n3":'))
    assert vsync("conform", "--level", "log", "--nodes", "3", "--runs", "12", "--", sys.executable, "adapter.py") == 0
    report = unwrapped(vsync.out)
    refused = re.findall(r'Never successful: (add|remove)_node \(\d+ refused\). The last reason was "not yet"', report)
    assert refused
    assert not any(re.search(f"{verb}e?d node", report) for verb in refused)
