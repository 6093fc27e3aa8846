"""A node that starts in the middle of a run in real time. A JVM takes seconds for that."""

import sys

import pytest

from vsync.cli.conformance.conform_report import failure_as_json
from vsync.conform import Scenario, Settings, protocol, run_scenario
from vsync.conform.moves import Join, Multicast, Restart

# n2 and n3 pass a packet back and forth. A node that restarts or joins is ready once they have done so often enough.
SLOW_TO_START = """
import json, os, sys, time
def send(dest, **body):
    print(json.dumps({"src": line["dest"], "dest": dest, "body": body}), flush=True)
for text in sys.stdin:
    line = json.loads(text)
    if line["src"] != "c1":
        with open(sys.argv[1], "a") as file:
            file.write("x")
        send(line["src"], type="ball")
        continue
    if line["body"]["type"] != "init":
        continue
    while ("stored" in line["body"] or not line["body"]["view"]) and os.path.getsize(sys.argv[1]) < int(sys.argv[2]):
        time.sleep(0.01)
    send("c1", type="features", features=["restart"])
    send("c1", type="init_ok")
    if line["dest"] == "n3":
        send("n2", type="ball")
"""


def play(folder, packets, *moves, level="fifo", **settings):
    (folder / "packets").touch()
    command = [sys.executable, "-S", "-c", SLOW_TO_START, folder / "packets", str(packets)]
    return run_scenario(command, Settings(level=level, real_time=True, **settings), Scenario(3, moves))


def test_packets_travel_while_a_node_starts_and_the_run_waits_for_it(tmp_path):
    run = play(tmp_path, 200, Restart("n1"))
    assert run.failure is None
    assert sum(protocol.InitOk() in step.outputs for step in run.steps if step.node == "n1") == 2


def test_the_moves_after_a_join_wait_for_the_joiner(tmp_path):
    """Otherwise they would all be over before it asks to join."""
    steps = play(tmp_path, 20, Join(), Multicast("n1"), level="state", patience_ms=1).steps
    ready = next(n for n, step in enumerate(steps) if step.node == "n4" and protocol.InitOk() in step.outputs)
    assert ready < next(n for n, step in enumerate(steps) if b'"multicast"' in step.line)


@pytest.mark.long
def test_a_node_that_never_gets_ready_fails_the_run(tmp_path):
    failure = play(tmp_path, 10**9, Restart("n1"), step_seconds=1).failure
    assert failure.sentence.startswith("n1 did not write init_ok within 3 s")


def test_the_step_of_a_failure_counts_inputs_in_json_as_in_the_text(program):
    """The wrong delivery comes before any packet, whose arrival would be a further input."""
    answer = 'self.tell("multicast_ok", message=message)'
    command = program((answer, f'{answer}; self.tell("deliver", message=message, sender="n2")'))
    run = run_scenario(command, Settings(level="fifo", real_time=True), Scenario(2, (Multicast("n1"),)))
    assert failure_as_json(run)["step"] == 3, "after two inits"
