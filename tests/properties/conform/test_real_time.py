"""The clock of a run in real time."""

import sys
import time

from vsync.conform import Scenario, Settings, run_scenario
from vsync.conform.moves import Restart, Wait

SLOW_TO_RESTART = """
import json, sys, time
for text in sys.stdin:
    line = json.loads(text)
    if "stored" in line["body"]:
        time.sleep(0.7)
        with open(sys.argv[1], "w") as file:
            print(time.time(), file=file)
    for body in {"type": "features", "features": ["restart"]}, {"type": "init_ok"}:
        print(json.dumps({"src": line["dest"], "dest": "c1", "body": body}), flush=True)
"""


def test_the_start_of_a_node_does_not_shorten_the_waits_after_it(tmp_path):
    """No packet travels while a node starts, and a JVM takes seconds. They must not come out of the patience."""
    ready = tmp_path / "ready"
    scenario = Scenario(3, (Restart("n1"), Wait(2), Wait(400)))
    command = [sys.executable, "-S", "-c", SLOW_TO_RESTART, ready]
    assert run_scenario(command, Settings(level="fifo", real_time=True), scenario).failure is None
    assert time.time() - float(ready.read_text()) >= 0.4
