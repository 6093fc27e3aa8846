"""`vsync replay --step` shows a failing run with the packets that matter for its failure."""

import re
from pathlib import Path

import pytest

from support.command_line import unwrapped
from support.log_node import log_program
from vsync.conform import Scenario, Settings, run_scenario, save
from vsync.conform.moves import Commit, Delay, Multicast, Wait
from vsync.conform.slicing import sliced

ANSWER_FIRST = Scenario(3, (Delay("n1", "n3", 10), Multicast("n1"), Wait(1), Multicast("n2")))


@pytest.fixture
def saved(program):
    return str(save(sliced(run_scenario(program(), Settings(level="causal"), ANSWER_FIRST)), "failure")["trace"])


def test_a_step_has_the_content_of_its_packets_and_says_where_its_input_was_sent(vsync, program, saved):
    assert vsync("replay", saved, "--step", "--json", "--", *program()) == 1
    steps = {each["number"]: each["events"] for each in vsync.json["steps"]}
    [received] = [events[0] for events in steps.values() if any(each.startswith("n3 delivers m2") for each in events)]
    sent_in = int(re.fullmatch(r"n3 receives .*, which n2 has sent in step (\d+)", received)[1])
    assert re.fullmatch(r'n2 sends to n3: \{.*"message": ?"m2".*\}', steps[sent_in][-1])


def test_the_saved_steps_are_those_of_a_replay(vsync, program, saved):
    assert vsync("replay", saved, "--step") == 2
    stored = vsync.out
    assert "n3 delivers m2" in stored
    assert "name the program" in vsync.err
    assert vsync("replay", saved, "--step", "--", *program()) == 1
    assert vsync.out.startswith(stored)
    assert "the run fails, as recorded" in vsync.out


def test_only_selects_packets_by_their_content(vsync, saved):
    vsync("replay", saved, "--step", "--only", "m1")
    assert "n1 sends to n2" in vsync.out
    assert "m2" not in vsync.out


def test_a_trace_without_its_steps_needs_the_program(vsync, saved):
    Path("failure/steps.jsonl").unlink()
    assert vsync("replay", saved, "--step") == 2
    assert "does not have the packets of run.jsonl: name the program" in unwrapped(vsync.err)


def test_a_run_of_a_log_has_only_the_packets_that_its_violation_depends_on(vsync, tmp_path):
    """Such a run is saved whole."""
    run = run_scenario(log_program("proposes twice"), Settings(level="log"), Scenario(3, (Commit(),)))
    assert run.failure.kind == "safety"
    vsync("replay", save(run, tmp_path)["trace"], "--step")
    arrivals = sum(step.sent_in >= 0 for step in run.steps)
    assert 0 < vsync.out.count(" receives ") < arrivals
    numbers = re.findall(r"^ *(\d+)  ", vsync.out, re.MULTILINE)
    assert {*re.findall(r"has sent in step (\d+)", unwrapped(vsync.out))} <= {*numbers}
