"""A node that is wrong is reported as wrong, at its step, also if the group then gets stuck or a node exits."""

import pytest

from vsync.conform import Scenario, Settings
from vsync.conform.cost import ReferenceNodes
from vsync.conform.moves import Drop, Multicast, Wait
from vsync.conform.reference import Speaker
from vsync.conform.results import play
from vsync.conform.slicing import sliced


class Positions(Speaker):
    """A sender takes the next position of a log without asking anybody. Others accept only that position."""

    features = ()
    checks_position = True

    def step(self, source, body):
        if body["type"] == "init":
            self.peers, self.length = [name for name in body["node_ids"] if name != self.name], 0
            self.tell("features", features=self.features)
        elif body["type"] == "multicast":
            self.tell("multicast_ok", message=body["message"])
            for peer in self.peers:
                self.send(peer, "entry", position=self.length, message=body["message"])
            self.deliver(body["message"], self.name)
        elif body["position"] == self.length or not self.checks_position:
            self.deliver(body["message"], source)

    def deliver(self, message, sender):
        self.length += 1
        self.tell("deliver", message=message, sender=sender)


class Uniform(Positions):
    features = ("uniform",)


class Skipping(Positions):
    checks_position = False


class Repeating(Positions):
    def deliver(self, message, sender):
        for _ in range(2):
            super().deliver(message, sender)
        if message == "m2":
            self.tell("left")


def failed(node, level, *moves):
    return sliced(play(ReferenceNodes(node), Settings(level=level, patience_ms=50), Scenario(2, moves)))


@pytest.mark.parametrize(
    ("node", "level", "moves", "rule"),
    [
        (Uniform, "total", (Multicast("n1", "uniform"), Multicast("n2", "uniform")), "ReliableTotalOrder"),
        (Positions, "total", (Multicast("n1", "abcast"), Multicast("n2", "abcast")), "OneOrder"),
        (Skipping, "fifo", (Drop("n1", "n2"), Multicast("n1"), Multicast("n1")), "ReliableFIFO"),
        (Repeating, "fifo", (Multicast("n2"), Wait(5), Multicast("n2")), "NoDuplication"),
    ],
)
def test_a_violation_is_reported_at_its_step(node, level, moves, rule):
    result = failed(node, level, *moves)
    step = result.steps[result.failure.step]
    assert (result.failure.kind, result.failure.rule) == ("safety", rule)
    assert (step.node, step.has("deliver"), step) == ("n2", True, result.steps[-1])


def test_a_node_that_only_lags_lacks_progress():
    result = failed(Positions, "total", Multicast("n1", "abcast"), Drop("n1", "n2"), Multicast("n1", "abcast"))
    assert (result.failure.kind, result.failure.step) == ("progress", -1)


def test_a_program_can_be_asked_for_uniform_multicasts_alone():
    assert Settings(level="total", primitives="uniform").used_primitives(["uniform"]) == ("uniform",)


def test_a_guarantee_that_is_turned_off_does_not_come_back_as_a_rule_against_gaps():
    assert "ReliableCausal" in Settings(level="causal").guarantees(())
    assert "ReliableCausal" not in Settings(level="causal", without="Causal").guarantees(())
