"""A node that starts in the middle of a run in real time. A JVM takes seconds for that."""

import sys

import pytest

from vsync.conform import Scenario, Settings, protocol, run_scenario
from vsync.conform.moves import Restart, Wait

# n2 and n3 pass a packet back and forth. After its restart, n1 is ready once they have done so a number of times.
SLOW_TO_RESTART = """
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
    while "stored" in line["body"] and os.path.getsize(sys.argv[1]) < int(sys.argv[2]):
        time.sleep(0.01)
    send("c1", type="features", features=["restart"])
    send("c1", type="init_ok")
    if line["dest"] == "n3":
        send("n2", type="ball")
"""


def restart(folder, packets, **settings):
    (folder / "packets").touch()
    command = [sys.executable, "-S", "-c", SLOW_TO_RESTART, folder / "packets", str(packets)]
    scenario = Scenario(3, (Wait(1), Restart("n1")))
    return run_scenario(command, Settings(level="fifo", real_time=True, **settings), scenario)


def test_packets_travel_while_a_node_starts_and_the_run_waits_for_it(tmp_path):
    run = restart(tmp_path, 200)
    assert run.failure is None
    assert sum(protocol.InitOk() in step.outputs for step in run.steps if step.node == "n1") == 2


@pytest.mark.long
def test_a_node_that_never_gets_ready_fails_the_run(tmp_path):
    failure = restart(tmp_path, 10**9, step_seconds=1).failure
    assert failure.sentence.startswith("n1 did not write init_ok within 3 s")
