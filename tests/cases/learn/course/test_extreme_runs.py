"""An extreme run excuses too much traffic, but not what a program has done wrong until then."""

import sys

import pytest

from vsync.conform.moves import Multicast, Scenario, Wait
from vsync.learn.course import fixed_runs
from vsync.learn.course.assignments import TOTAL
from vsync.learn.course.handouts import files_for
from vsync.learn.course.stages import Extreme, Search

RESTLESS = """
class Node(Node):
    def on_multicast(self, message, primitive):
        self.begin(message)
        for _ in range({copies}): self.deliver(message, self.me)
        self.send("n2" if self.me == "n1" else "n1", dict(message=message))
        self.on_timer("tick")
    def on_packet(self, peer, body):
        if {copies}: self.deliver(body["message"], peer)
    def on_timer(self, timer):
        self.set_timer(timer, 1)

def main"""


@pytest.mark.parametrize(("copies", "rule"), [(0, None), (1, "OneOrder"), (2, "NoDuplication")])
def test_a_run_with_too_many_steps_is_checked_as_far_as_it_got(copies, rule, tmp_path, monkeypatch):
    """What is still undelivered then is no violation."""
    monkeypatch.setattr(fixed_runs, "EXTREME_STEPS_MAX", 50)
    program = tmp_path / "node.py"
    program.write_text(files_for(TOTAL, "python")["node.py"].replace("def main", RESTLESS.format(copies=copies)))
    race = Scenario(2, (Multicast("n1", "abcast"), Multicast("n2", "abcast"), Wait(100)))
    test = Search(settings=TOTAL.stages[0].test.settings, runs=0, extreme=(Extreme(race, ""),))
    found = fixed_runs.first_fixed_failure([sys.executable, str(program)], test)
    assert (found and found[0].failure.rule) == rule
