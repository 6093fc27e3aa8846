"""`vsync conform --spec-directory` validates the steps that a program writes, and saves a rejected run."""

import json
import signal
from pathlib import Path

import pytest

from support.command_line import unwrapped
from vsync.conform import Scenario, Settings, run_scenario
from vsync.conform.moves import Crash, Multicast, Restart, Wait
from vsync.modelcheck.validation.own.validator import Validator

SEND = '        self.tell("multicast_ok", message=message)\n'
GET = "    def on_payload(self, sender, payload):\n"
START = "        self.links = Links(self.me, self.on_payload)\n"
RECORDING = (
    (START, START + "        self.got = set()\n"),
    (SEND, SEND + '        self.tell("action", action="Send", arguments={"m": message})\n'),
    (
        GET,
        GET
        + '        self.got.add(payload["message"])\n'
        + '        got = {"#set": sorted(self.got, key=lambda m: random.random())}\n'
        + '        self.tell("action", action="Get", arguments={"m": payload["message"]}, variables={"got": got})\n',
    ),
)
FORGETS = ("self.got.add(", "self.got = set() if len(self.got) == 6 else self.got; self.got.add(")
"""The fixed runs have too few messages to show this."""
MODULE = r"""---- MODULE TraceNode ----
EXTENDS VsyncGiven
VARIABLES sent, got
Nodes == {Given.nodes[i] : i \in DOMAIN Given.nodes}
Init == sent = {} /\ got = [p \in Nodes |-> {}]
Send(m) == m \notin sent /\ sent' = sent \cup {m} /\ UNCHANGED got
Get(p, m) == m \in sent /\ got' = [got EXCEPT ![p] = @ \cup {m}] /\ UNCHANGED sent
Restart(p) == got' = [got EXCEPT ![p] = {}] /\ UNCHANGED sent
Next == (\E m \in sent' : Send(m) \/ \E p \in Nodes : Get(p, m)) \/ \E p \in Nodes : Restart(p)
Step(e) ==
    CASE e.action = "Send" -> Send(e.arguments.m)
      [] e.action = "Get" -> Get(e.process, e.arguments.m)
      [] e.action = "Harness!Crash" -> UNCHANGED <<sent, got>>
      [] e.action = "Harness!Restart" -> Restart(e.process)
After(e) == [got |-> got'[e.process]]
====
"""
SAVED = "conform-failure/run.jsonl"


@pytest.fixture
def conform(vsync, program):
    Path("spec").mkdir()
    Path("spec/TraceNode.tla").write_text(MODULE)
    Path("spec/TraceNode.cfg").write_text("INIT Init\nNEXT Next\n")
    return lambda *words: vsync("conform", "--level", "fifo", "--nodes", "3", "--spec-directory", "spec", *words)


def taken(result):
    return [(each.node, each.action.action) for each in result.actions]


@pytest.mark.long
@pytest.mark.java
def test_the_verdict_counts_the_steps_of_each_action(vsync, program, conform):
    """A set may be listed in any order, and the program is still deterministic."""
    assert conform("--runs", "10", "--json", "--", *program(*RECORDING)) == 0
    spec = vsync.json["spec"]
    assert spec["actions"]["Get"] == 2 * spec["actions"]["Send"] > 0
    assert spec["variables"] == {"got": spec["actions"]["Get"]}
    assert vsync.json["exercised"]["Specification"] > 5
    assert vsync.json["deterministic"]


@pytest.mark.long
@pytest.mark.java
def test_a_rejected_run_fails_the_test_and_is_saved_for_check_and_replay(vsync, program, conform):
    command = program(*RECORDING, FORGETS)
    assert conform("--runs", "30", "--junit", "out.xml", "--json", "--", *command) == 1
    failure = vsync.json["failure"]
    assert failure["rule"] == "Specification"
    assert failure["shrink_runs"] == 0
    assert "The variable got differs after the step:" in failure["details"]
    assert failure["sentence"] in Path("out.xml").read_text()
    number = int(failure["sentence"].rpartition(f" {SAVED}:")[2])
    lines = [json.loads(line) for line in Path(SAVED).read_text().splitlines()]
    assert lines[0]["constants"] == {"nodes": ["n1", "n2", "n3"], "members": ["n1", "n2", "n3"]}
    assert len(lines[number - 1]["variables"]["got"]["#set"]) == 1

    assert vsync("check", "--spec", "--spec-directory", "spec", SAVED) == 1
    assert failure["sentence"] in unwrapped(vsync.out)
    assert vsync("check", SAVED) == 0
    assert vsync("show", SAVED, "-o", "run.svg") == 1
    assert "Specification is broken" in vsync.out
    assert vsync("replay", SAVED, "--", *command) == 1
    assert "the run fails, as recorded" in vsync.out
    assert vsync("replay", SAVED, "--", *program(*RECORDING)) == 2
    assert f"Line {number} has" in vsync.out


@pytest.mark.java
@pytest.mark.long
def test_the_runs_of_workers_are_validated_too(vsync, program, conform):
    assert conform("--runs", "120", "--cores", "2", "--", *program(*RECORDING, FORGETS)) == 1
    assert "This is the shortest run that TraceNode has rejected." in vsync.out


@pytest.mark.long
def test_a_signal_during_validation_tells_how_many_runs_were_validated(vsync, program, conform, monkeypatch):
    """The fixed runs are accepted, and Ctrl-C comes while TLC has the others."""
    batches = []

    def validate(validator, runs):
        batches.append(len(runs))
        if len(batches) == 2:
            signal.raise_signal(signal.SIGINT)

    monkeypatch.setattr(Validator, "shortest_failing", validate)
    assert conform("--runs", "8", "--", *program(*RECORDING)) == 2
    assert "after 8 of 8 runs" in unwrapped(vsync.err)
    assert f"TLC had validated only {batches[0]} of them, so the others have no verdict." in unwrapped(vsync.err)
    assert "None of them has failed" not in unwrapped(vsync.err)
    assert "passed" not in vsync.out


def test_a_step_that_cannot_be_checked_is_named_in_the_saved_run(vsync, program, conform):
    assert conform("--runs", "1", "--", *program(*RECORDING, ('{"m": message}', '{"m": 0.5}'))) == 2
    assert f"{SAVED}:6: 0.5 is a fraction" in unwrapped(vsync.err)
    assert "0.5" in Path(SAVED).read_text().splitlines()[5]


def test_a_program_without_steps_is_an_error(vsync, program, conform):
    assert conform("--", *program()) == 2
    assert "the program has written no steps" in unwrapped(vsync.err)


def test_a_folder_without_a_trace_module_is_an_error(vsync, program, conform):
    Path("spec/TraceNode.tla").unlink()
    assert conform("--", *program(*RECORDING)) == 2
    assert "spec has no trace module" in unwrapped(vsync.err)


@pytest.mark.long
def test_without_the_option_steps_are_ignored(vsync, program):
    command = program(*RECORDING, FORGETS, ('{"m": message}', '{"m": random.random()}'))
    assert vsync("conform", "--level", "fifo", "--runs", "5", "--json", "--", *command) == 0
    assert vsync.json["deterministic"]
    assert vsync.json["spec"] is None


def test_the_names_of_the_harness_are_not_for_programs(program):
    command = program(*RECORDING, ('"Send"', '"Harness!Crash"'))
    failure = run_scenario(command, Settings(level="fifo"), Scenario(2, (Multicast("n1"),))).failure
    assert "such names are the harness's" in failure.sentence


def test_steps_after_a_lost_store_are_lost_and_a_restart_comes_before_those_of_its_init(program):
    stores = '        self.tell("action", action="Before"); self.tell("store", values={"k": 1})\n'
    command = program(
        (START, START + '        self.tell("action", action="Start")\n'),
        (SEND, stores + '        self.tell("action", action="After")\n' + SEND),
        ('["reset"]', '["reset", "restart"]'),
    )
    result = run_scenario(command, Settings(level="fifo"), Scenario(2, (Restart("n1", "store"), Multicast("n1"))))
    assert taken(result) == [
        *(("n1", "Start"), ("n2", "Start"), ("n1", "Before")),
        *(("n1", "Harness!Crash"), ("n1", "Harness!Restart"), ("n1", "Start")),
    ]


def test_a_view_follows_its_crash_and_comes_before_any_node_is_told(program):
    installs = '        elif body["type"] == "view":\n'
    installs += '            self.tell("action", action="Told"); self.tell("install", view=body["view"])\n'
    command = program(('        elif body["type"] == "timer"', installs + '        elif body["type"] == "timer"'))
    result = run_scenario(command, Settings(level="views"), Scenario(3, (Crash("n2"), Wait(50))))
    assert taken(result) == [("n2", "Harness!Crash"), (None, "Harness!View"), ("n1", "Told"), ("n3", "Told")]
    assert result.actions[1].as_line()["arguments"] == {"view": {"id": 2, "members": ["n1", "n3"]}}
