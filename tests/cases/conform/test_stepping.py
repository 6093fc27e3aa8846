"""`vsync replay --step` shows a failing run with the packets that matter for its failure."""

import re
from pathlib import Path

import pytest

from support.command_line import unwrapped
from support.log_node import log_program
from support.pictures import playbacks_in
from vsync.conform import Scenario, Settings, packets, run_scenario, save
from vsync.conform.evidence import told_moves
from vsync.conform.moves import Commit, Crash, Delay, Drop, Duplicate, Multicast, Until, Wait
from vsync.conform.protocol import Packet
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
    assert re.fullmatch(r'n2 sends to n1 and n3: \{.*"message": ?"m2".*\}', steps[sent_in][-1])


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


def listing_of(vsync, run):
    """Return the lines of each step that `--step` prints for a run, by the number of the step."""
    vsync("replay", save(run, "listed")["trace"], "--step")
    _, *parts = re.split(r"(?m)^ {0,3}(\d+)  ", vsync.out)
    return {int(number): unwrapped(text) for number, text in zip(parts[::2], parts[1::2], strict=True)}


@pytest.mark.parametrize("level", ["fifo", "log"])
def test_each_send_is_listed_in_its_step_with_all_its_receivers(vsync, program, level):
    """The steps are numbered by their inputs. In a run without a violation, any of them may matter."""
    if level == "log":
        run = run_scenario(log_program(), Settings(level="log"), Scenario(3, (Commit(),)))
    else:
        moves = Duplicate("n1", "n2", 3), Drop("n1", "n3"), Multicast("n1"), Multicast("n2")
        run = run_scenario(program(), Settings(level="fifo"), Scenario(3, moves))
    listing = listing_of(vsync, run)
    sends = 0
    for number, step in enumerate(run.steps, 1):
        receivers = re.findall(rf"{step.node} sends to ([^:]*):", listing.get(number, ""))
        listed = re.findall(r"n\d", re.sub(r"\(.*?\)", "", " ".join(receivers)))
        assert sorted(listed) == sorted(each.dest for each in step.outputs if isinstance(each, Packet))
        sends += len(listed)
    assert sends > 0


def test_what_the_network_has_done_is_not_told_as_the_doing_of_a_node(vsync, program):
    faults = Duplicate("n1", "n2", 3), Drop("n1", "n3"), Delay("n1", "n4", 10), Crash("n5")
    settings = Settings(level="fifo", faults=("duplicate", "loss", "delay", "crash"))
    run = run_scenario(program(), settings, Scenario(5, (*faults, Multicast("n1"))))
    listing = listing_of(vsync, run)
    fates = (
        "n2 (duplicated by the network), n3 (lost by the network), n4 (delayed by the network for 10 ms) "
        "and n5 (n5 is down before it arrives)"
    )
    assert f"n1 sends to {fates}:" in listing[6]
    assert "".join(listing.values()).count("n2 receives the network's copy of") == 1


def test_the_report_the_listing_and_the_page_number_the_steps_alike(vsync, program, saved):
    assert vsync("replay", saved, "--step", "--json", "--", *program()) == 1
    number = vsync.json["failure"]["step"]
    last = vsync.json["steps"][-1]
    assert last["number"] == number
    assert "n3 delivers m1" in last["events"]
    assert playbacks_in("failure/run.html")[0]["last_number"] == number


def test_the_listing_has_the_packets_for_which_a_picture_has_no_room(vsync, program, monkeypatch):
    """An acknowledgement leads to no event, so a picture drops it first."""
    monkeypatch.setattr(packets, "PACKETS_MAX", 0)
    run = run_scenario(program(), Settings(level="fifo"), Scenario(2, (Multicast("n1"),)))
    assert "n1 receives “ack" in "".join(listing_of(vsync, run).values())


def test_a_wait_for_a_packet_that_never_comes_is_told_as_a_pause(program):
    moves = Until("n1", "promise", 33), Multicast("n1"), Until("n2", "deliver", 50)
    with pytest.warns(UserWarning, match="skipped"):
        run = run_scenario(program(), Settings(level="fifo"), Scenario(2, moves))
    in_vain, _, met = told_moves(run)
    assert in_vain.endswith("time passes for 33 ms")
    assert met.endswith("time passes until n2 delivers, at most for 50 ms")
