"""A failing run is shrunk to few moves, and then cut down to the steps that its failure depends on."""

import contextlib
import json

import pytest

from support.mutants import CODE
from support.searches import searched_runs
from support.textbook_node import program_for
from vsync.check import check_file
from vsync.check.statuses import Status
from vsync.conform import Scenario, Settings, reference
from vsync.conform.batches import Batch
from vsync.conform.cost import ReferenceNodes
from vsync.conform.moves import Crash, Delay, Flush, Join, Lose, Multicast, Partition, Wait
from vsync.conform.protocol import HARNESS, Packet
from vsync.conform.reference import ReferenceNode, Speaker
from vsync.conform.results import play, trace_file
from vsync.conform.slicing import sliced

VIEWS, CBCAST = Settings(level="views"), Settings(level="state", primitives=["cbcast"])
ANSWER_FIRST = (Delay("n1", "n3", 2), Multicast("n1"), Wait(1), Multicast("n2"))


@contextlib.contextmanager
def planted(name):
    for count in range(2, 6):
        reference.founders(count)
    with CODE[name].applied():
        yield ReferenceNodes(program_for(name))


def result_of_file(run):
    with trace_file(run.trace()) as path:
        return check_file(path)


@pytest.mark.parametrize(
    ("name", "scenario", "steps"),
    [
        ("waits_for_no_predecessor", Scenario(3, ANSWER_FIRST), 8),
        ("forwards_nothing", Scenario(3, (Crash("n1", "send", ("n2",)), Multicast("n1"))), 13),
        ("forwards_nothing", Scenario(4, (Crash("n1", "send", ("n2",)), Multicast("n1"))), 30),
        ("orders_by_the_first_proposal", Scenario(2, (Multicast("n1", "abcast"), Multicast("n2", "abcast"))), 8),
    ],
)
def test_the_reported_steps_are_a_run_with_the_same_violation(name, scenario, steps):
    """New nodes that get only these inputs write the same outputs, and each packet was sent in an earlier step."""
    with planted(name) as nodes:
        whole = play(nodes, VIEWS, scenario)
        cut, copies, sent = sliced(whole), nodes.start(["n1", "n2", "n3", "n4"]), []
        for step in cut.steps:
            line = json.loads(step.line)
            assert line["src"] == HARNESS or (line["src"], line["dest"], line["body"]) in sent
            assert copies[step.node].step(step.line, 1) == step.outputs
            sent += [(step.node, each.dest, json.loads(each.body)) for each in step.outputs if isinstance(each, Packet)]
    assert len(cut.steps) <= steps < len(whole.steps) == len(cut.steps) + cut.steps_left_out
    assert [each.guarantee for each in result_of_file(cut).violations] == [whole.failure.rule]
    for node in copies:
        kept = [step.line for step in cut.steps if step.node == node]
        assert kept == [step.line for step in whole.steps if step.node == node][: len(kept)]


def test_a_broken_rule_of_the_harness_ends_the_reported_run():
    class Quitter(ReferenceNode):
        def tell(self, kind, **fields):
            super().tell("excluded" if (kind, self.name) == ("deliver", "n2") else kind, **fields)

    cut = sliced(play(ReferenceNodes(Quitter), VIEWS, Scenario(3, (Multicast("n1"), Multicast("n3")))))
    assert cut.failure.rule == "MembershipAccuracy"
    assert [step.node for step in cut.steps] == ["n1", "n2", "n3", "n1", "n2"]


def test_a_lack_of_progress_keeps_all_steps():
    with planted("keeps_its_own_to_itself") as nodes:
        whole = play(nodes, Settings(level="views", patience_ms=100), Scenario(2, (Multicast("n1", "uniform"),)))
    assert whole.failure.kind == "progress"
    assert sliced(whole) is whole


@pytest.mark.long
@pytest.mark.parametrize(
    ("name", "scenario", "steps"),
    [
        ("delivers_before_the_causes", Scenario(2, (Join(), Wait(5), *ANSWER_FIRST)), 8),
        ("delivers_before_the_causes", Scenario(3, (Lose("n1", "n3", 1), *ANSWER_FIRST[1:])), 8),
        ("delivers_before_the_causes", Scenario(3, (Partition(("n3",), 1), *ANSWER_FIRST[1:])), 8),
        ("forgets_what_it_has_delivered", Scenario(3, (Crash("n1", "send", ("n2",)), Multicast("n1"))), 15),
    ],
)
def test_a_run_with_the_fewest_moves_is_shrunk_to_fewer_steps(name, scenario, steps):
    """A joiner becomes a founder, a loss or a partition a delay, and a needless suspicion comes too late."""
    with planted(name) as nodes:
        found = play(nodes, CBCAST, scenario)
        shrunk = Batch(nodes, found, is_repeatable=True, on_run=lambda _: None).shrink(found).failed
    assert len(sliced(shrunk).steps) <= steps < len(sliced(found).steps)


@pytest.mark.parametrize("name", ["forwards_nothing", "orders_by_the_first_proposal"])
def test_a_run_gets_the_result_of_its_file(name):
    """Events that go to the checker directly exercise and violate the same guarantees as their trace."""
    moves = (Crash("n1", "send", ("n2",)), Multicast("n1"), Multicast("n2", "abcast"))
    with planted(name) as nodes:
        runs = [play(nodes, VIEWS, Scenario(3, each)) for each in (moves, ())] + searched_runs(nodes, VIEWS, 6)
    assert {run.check_result.accepted for run in runs} == {True, False}
    for run in runs:
        of_file = result_of_file(run)
        assert run.check_result.violations == of_file.violations
        assert run.check_result.with_status(Status.HELD) == of_file.with_status(Status.HELD)


def test_shrinking_keeps_the_guarantee_that_is_violated():
    """One multicast would be enough to break another guarantee."""

    class TwoBugs(Speaker):
        has_flushed = False

        def step(self, source, body):
            if body["type"] == "init":
                self.tell("features", features=["flush"])
            elif body["type"] == "flush":
                self.has_flushed = True
            elif body["type"] == "multicast":
                self.tell("multicast_ok", message=body["message"])
                self.tell("deliver", message=body["message"], sender=self.name)
                self.tell("deliver", message=body["message"] if self.has_flushed else "m99", sender=self.name)

    nodes, settings = ReferenceNodes(TwoBugs), Settings(level="views", patience_ms=10)
    found = play(nodes, settings, Scenario(2, (Wait(1), Flush("n1"), Multicast("n1"))))
    assert play(nodes, settings, Scenario(2, (Multicast("n1"),))).failure.rule == "DeliveryIntegrity"
    shrunk = Batch(nodes, found, is_repeatable=True, on_run=lambda _: None).shrink(found).failed
    assert (shrunk.failure.rule, len(shrunk.made)) == ("NoDuplication", 2)
