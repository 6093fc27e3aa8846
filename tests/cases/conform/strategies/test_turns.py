"""The kinds of schedule that the general search reaches, and the move that lets an old packet arrive again."""

import json

import pytest

from support.gossip_node import gossip_node
from support.log_node import LogNode, log_nodes
from support.searches import searched_runs
from vsync.conform import Scenario, Settings, save
from vsync.conform.batches import Batch
from vsync.conform.cost import ReferenceNodes
from vsync.conform.moves import Commit, Crash, Delay, Drop, Multicast, Propose, Redeliver, Wait
from vsync.conform.reference import Speaker
from vsync.conform.results import play

LOG = Settings(level="log", patience_ms=4_000)


def search(node, settings=LOG, runs=100):
    nodes = ReferenceNodes(lambda init: node((), init))
    first = play(nodes, settings, Scenario(3, (Commit(),)))
    return Batch(nodes, first, is_repeatable=True, on_run=lambda _: None).search(0, runs, shrinks=False)


@pytest.mark.parametrize(("nodes", "level"), [(log_nodes(), "log"), (ReferenceNodes(gossip_node()), "fifo")])
def test_runs_give_the_nodes_different_seeds(nodes, level):
    runs = searched_runs(nodes, Settings(level=level, faults=(), patience_ms=1_500), 10)
    assert len({json.loads(run.steps[0].line)["body"]["seed"] for run in runs}) > len(runs) / 2


@pytest.mark.parametrize("fault", ["reorder", "duplicate"])
def test_the_appends_of_a_proposal_arrive_late_or_twice(fault):
    class Numbering(LogNode):
        latest = 0

        def step(self, source, body):
            self.serial = body["msg_id"] if body["type"] == "propose" else 0
            if body.get("serial"):
                assert body["serial"] > self.latest, "a stale append"
                self.latest = body["serial"]
            super().step(source, body)

        def send(self, dest, kind, **fields):
            super().send(dest, kind, **fields, **({"serial": self.serial} if kind == "append" else {}))

    with pytest.raises(AssertionError, match="a stale append"):
        search(Numbering, Settings(level="log", faults=fault, patience_ms=4_000))


@pytest.mark.long
def test_figure_8_of_the_raft_paper_is_found():
    class CountsCopies(LogNode):
        """A new leader appends no entry of its own, and so commits those of earlier terms by counting their copies."""

        def append(self, name):
            super().append(name) if name else self.replicate()

    assert search(CountsCopies).failed.failure.kind == "safety"


@pytest.mark.long
def test_runs_of_a_log_continue_from_rare_steps_and_what_was_tried_is_counted():
    tally = search(LogNode, Settings(level="log", faults="loss", patience_ms=2_000, nodes=3), runs=60)
    assert 0 < tally.tried["continued from a rare step"] < tally.tried["loss"] <= tally.runs
    assert "partition" not in tally.tried


class Forwarder(Speaker):
    def step(self, source, body):
        if body.get("id") in ("e1", "e2"):
            self.send("n2", "data", entry=body["id"])


@pytest.mark.parametrize(
    ("faults", "before", "skip", "expected"),
    [
        ("duplicate", (), 0, ["e1", "e2", "e2"]),
        ("duplicate", (), 1, ["e1", "e2", "e1"]),
        ("duplicate", (), 2, ["e1", "e2"]),
        ("reorder", (), 0, ["e1", "e2"]),
        ("duplicate,loss,reorder", (Drop("n1", "n2"),), 0, ["e1", "e2"]),
        ("duplicate,loss", (Drop("n1", "n2"),), 0, ["e1", "e1"]),
        ("duplicate,delay", (Delay("n1", "n2", 9),), 0, ["e1", "e1", "e2"]),
        ("duplicate,reorder,crash", (Crash("n1", "send"),), 0, ["e1", "e1"]),
    ],
)
def test_only_a_packet_that_was_sent_arrives_again_and_only_as_the_faults_allow(
    faults, before, skip, expected, tmp_path
):
    moves = (Propose("n1"), *before, Propose("n1"), Wait(3), Redeliver("n1", "n2", "data", skip))
    settings = Settings(level="log", faults=faults, patience_ms=40, without="Progress")
    result = play(ReferenceNodes(Forwarder), settings, Scenario(3, moves))
    assert [json.loads(step.line)["body"]["entry"] for step in result.steps if step.sent_in >= 0] == expected
    header = json.loads(save(result, tmp_path)["trace"].read_text().partition("\n")[0])
    assert header["configuration"]["conform"]["version"] == 3


@pytest.mark.parametrize("link", [("n1", "*"), ("*", "n2")])
def test_a_redelivery_may_name_any_node(link):
    nodes, settings = ReferenceNodes(), Settings(level="fifo")
    named, unnamed = (
        play(nodes, settings, Scenario(2, (Multicast("n1"), Wait(5), Redeliver(*each, "datagram"))))
        for each in (("n1", "n2"), link)
    )
    assert not unnamed.skipped
    assert unnamed.steps == named.steps


def test_no_fault_outlasts_the_patience():
    runs = searched_runs(ReferenceNodes(gossip_node()), Settings(level="fifo", faults="delay", patience_ms=40), 30)
    assert max(run.extent.fault_ms for run in runs) <= 40
