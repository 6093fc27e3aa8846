"""What the harness does for a replicated log, and what its search reaches."""

import json
import re
from collections import defaultdict

import pytest

from support.log_node import LogNode, log_nodes
from support.searches import searched_runs
from vsync.conform import Scenario, Settings
from vsync.conform.batches import Batch
from vsync.conform.cost import ReferenceNodes
from vsync.conform.evidence import told_moves
from vsync.conform.moves import (
    AddNode,
    Commit,
    Compact,
    Crash,
    Delay,
    Drop,
    Duplicate,
    Heal,
    Lose,
    Partition,
    Propose,
    Read,
    RemoveNode,
    Restart,
    Settle,
    Until,
    Wait,
)
from vsync.conform.reference import Speaker
from vsync.conform.results import play
from vsync.errors import InputError

LOG = Settings(level="log", patience_ms=4_000)
SAFETY = Settings(level="log", patience_ms=40, without="Progress")


def search(*options, runs=100, shrinks=True):
    nodes = log_nodes(*options)
    first = play(nodes, LOG, Scenario(3, (Commit(),)))
    return Batch(nodes, first, is_repeatable=True, on_run=lambda _: None).search(0, runs, shrinks=shrinks)


def speaking(step, *features):
    """Return nodes that call `step(node, source, body)` for all inputs but `init`."""

    class Node(Speaker):
        def step(self, source, body):
            if body["type"] == "init":
                self.tell("features", features=features)
            else:
                step(self, source, body)

    return ReferenceNodes(Node)


def inputs(result, node):
    return [json.loads(step.line) for step in result.steps if step.node == node]


@pytest.mark.parametrize("options", [(), ("connections", "membership"), ("no disk",)])
def test_a_correct_log_passes_and_its_runs_repeat_without_the_search(options):
    nodes = log_nodes(*options)
    runs = searched_runs(nodes, LOG, 8)
    assert [run.failure for run in runs if run.failure] == []
    assert all(play(nodes, LOG, run.scenario).steps == run.steps for run in runs)


@pytest.mark.parametrize(
    ("mistake", "rule"),
    [
        ("reads locally", "FreshReads"),
        ("acknowledges at once", "Durability"),
        ("refuses when deposed", "Validity"),
        ("has a short snapshot", "Agreement"),
        ("drops snapshots", "Progress"),
        ("forgets its log", "Agreement"),
        ("forgets its vote", "Agreement"),
    ],
)
def test_the_search_finds_a_mistake(mistake, rule):
    assert search(mistake, shrinks=False).failed.failure.rule == rule


def test_a_commit_amid_the_pieces_of_a_snapshot_is_found_and_shrunk():
    """This needs a deposed leader with an uncommitted entry, and a compaction at its successor."""
    failed = search("commits at a piece", "connections").failed
    assert failed.failure.rule == "Agreement"
    assert len(failed.made) <= 8
    assert failed.failure.step == len(failed.steps) - 1
    assert any('"piece"' in line for line in failed.failure.details)


def test_the_report_of_a_stale_read_ends_with_it():
    """The rule is checked only after the run, by which time the partition has ended."""

    def step(node, source, body):
        if body["type"] == "propose":
            node.tell("ok", id=body["id"])
        elif body["type"] == "read":
            node.tell("set_timer", timer="answer", after_ms=2)
        else:
            node.tell("ok", id="r1", entries=[])

    moves = (Partition(("n3",), 500), Propose("n1"), Read("n2"), Settle())
    result = play(speaking(step, "read"), SAFETY, Scenario(3, moves))
    assert result.failure.rule == "FreshReads"
    assert [*told_moves(result)][-1] == "    2 ms    (n2 answers r1 with [])"


def test_a_violation_is_reported_although_the_node_later_breaks_the_protocol():
    def step(node, source, body):
        if body["type"] == "propose":
            node.tell("ok", id=body["id"])
        else:
            node.tell("ok", id=body["id"], entries=[])
            node.tell("left")

    failure = play(speaking(step, "read"), SAFETY, Scenario(3, (Propose("n1"), Read("n2")))).failure
    assert (failure.kind, failure.rule, failure.step) == ("safety", "FreshReads", 4)


@pytest.mark.parametrize(
    ("kind", "fields", "sentence"),
    [
        ("apply", {"index": 3, "entry": "e1"}, "so the next index is 1. An index is a position in that list"),
        ("ok", {"id": "e7"}, 'wrote ok for "e7", which is the id of no request'),
        ("ok", {"id": "r1"}, 'without "entries"'),
        ("deliver", {"message": "e1", "sender": "n1"}, "wrote deliver, which the level log does not have"),
    ],
)
def test_a_mistake_of_the_adapter_is_named(kind, fields, sentence):
    nodes = speaking(lambda node, source, body: node.tell(kind, **fields), "read")
    failure = play(nodes, SAFETY, Scenario(3, (Read("n1"),))).failure
    assert (failure.kind, sentence in failure.sentence) == ("protocol", True)


def test_only_the_first_answer_of_the_asked_node_counts_and_none_after_its_crash():
    def step(node, source, body):
        if body["type"] == "compact" or body.get("id") == "e3":
            node.tell("refused", id="e1")  # it was asked before a restart
            node.tell("refused", id="e2")  # another node was asked
            node.tell("ok", id="e3")
            node.tell("refused", id="e3")

    moves = (Propose("n1"), Propose("n2"), Restart("n1"), Wait(2), Propose("n1"))
    result = play(speaking(step, "restart"), SAFETY, Scenario(3, moves))
    assert [(each["log"], each["id"]) for each in result.events if each["log"] in ("ok", "refused")] == [("ok", "e3")]


def test_a_lack_of_progress_says_what_is_missing():
    failure = play(speaking(lambda *_: None), LOG, Scenario(3, ())).failure
    assert failure.sentence.startswith("none of the proposals e1 to e40 is acknowledged")

    class Deaf(LogNode):
        def on_read(self, source, body):
            pass

    failure = play(ReferenceNodes(lambda init: Deaf((), init)), LOG, Scenario(3, ())).failure
    assert (failure.rule, failure.sentence.partition(",")[0]) == ("Progress", "no node answers a read")


@pytest.mark.parametrize(
    ("answer", "running"), [("ok", ["n1", "n2", "n4"]), ("refused", ["n1", "n2", "n3"]), ("", ["n1", "n2"])]
)
def test_progress_is_demanded_of_those_that_are_sure_to_be_members(answer, running):
    def step(node, source, body):
        if answer and body["type"].endswith("_node"):
            node.tell(answer, id=body["id"])

    result = play(speaking(step, "membership"), LOG, Scenario(3, (AddNode("n1"), RemoveNode("n2", "n3"))))
    assert [line for line in (result.failure.details if result.failure else ()) if line in result.stderr] == running
    init = inputs(result, "n4")[0]["body"]
    assert (init["joining"], init["node_ids"]) == (True, ["n1", "n2", "n3", "n4"])


@pytest.mark.parametrize(
    ("answer", "moves", "is_due"),
    [
        ("", (AddNode("n1"),), True),
        ("", (AddNode("n1"), Restart("n1")), True),
        ("", (AddNode("n1"), Crash("n2")), False),
        ("ok", (Duplicate("n1", "n2", 1), AddNode("n1")), True),
        ("ok", (Duplicate("n1", "n2", 1), RemoveNode("n1", "n3")), False),
        ("refused", (Duplicate("n1", "n2", 1), RemoveNode("n1", "n3")), False),
    ],
)
def test_an_uncertain_change_excuses_no_deadlock_while_all_nodes_run(answer, moves, is_due):
    def step(node, source, body):
        if body["type"].endswith("_node"):
            node.send("n2", "forwarded")
            if answer:
                node.tell(answer, id=body["id"])

    failure = play(speaking(step, "membership", "restart"), LOG, Scenario(3, moves)).failure
    assert (failure and failure.rule) == ("Progress" if is_due else None)
    if is_due and not answer:
        assert "n1 was asked to add n4 at 0 ms, and has not answered" in " ".join(failure.details)


@pytest.mark.parametrize("after_ms", [100, 15_000])
def test_a_node_whose_removal_is_acknowledged_late_is_shut_down_too(after_ms):
    """By default, a removed leader of etcd's Raft goes on leading and takes no proposal, until it is stopped."""

    class Lingers(LogNode):
        def on_remove_node(self, source, body):
            self.removal, self.on_propose = body["id"], lambda *_: None
            self.tell("set_timer", timer="removed", after_ms=after_ms)

        def on_timer(self, source, body):
            if body["timer"] == "removed":
                self.tell("ok", id=self.removal)
            else:
                super().on_timer(source, body)

    nodes = ReferenceNodes(lambda init: Lingers(("membership",), init))
    leader = next(each["process"] for each in play(nodes, LOG, Scenario(3, ())).events if each["log"] == "ok")
    result = play(nodes, LOG, Scenario(3, (Commit(), RemoveNode(leader, leader))))
    assert (result.failure, "Progress" in result.exercised) == (None, True)


def test_a_leader_whose_removal_is_unanswered_still_gets_the_proposals():
    class Silent(LogNode):
        def on_remove_node(self, source, body):
            pass

    nodes = ReferenceNodes(lambda init: Silent(("membership",), init))
    leader = next(each["process"] for each in play(nodes, LOG, Scenario(3, ())).events if each["log"] == "ok")
    result = play(nodes, LOG, Scenario(3, (Commit(), RemoveNode(leader, leader))))
    assert (result.failure, "Progress" in result.exercised) == (None, True)


@pytest.mark.parametrize("words", ["append", "0 ZTkw"])
def test_a_packet_is_named_by_its_type_and_found_by_its_words_too(words):
    def step(node, source, body):
        if body["type"] == "compact":
            node.tell("set_timer", timer="send", after_ms=5)
        elif body["type"] in ("propose", "timer"):
            node.send("n2", "append", message={"Entries": [{"Type": 0, "Data": "ZTkw"}], "Padding": "." * 600})
            node._out[-1]["body"] = dict(sorted(node._out[-1]["body"].items()))

    result = play(speaking(step, "compact"), LOG, Scenario(3, (Compact("n1"), Until("n1", words))))
    assert not result.skipped
    assert {*re.findall(r'"([^"]+)": \d+ to n2', " ".join(result.failure.details))} == {"append"}


def test_only_a_minority_crashes_for_good_and_two_members_remain():
    moves = (Crash("n1"), Crash("n2"), RemoveNode("n2", "n3"))
    assert play(speaking(lambda *_: None, "membership"), SAFETY, Scenario(3, moves)).skipped == moves[1:]


# -- Connections ----------------------------------------------------------------------------------


def at_the_receiver(*moves):
    """The first proposal makes n1 send three numbered packets to n2. Return those and the notices that n2 gets."""
    numbers = iter(range(1, 100))

    def step(node, source, body):
        for _ in range(3 if body.get("id") == "e1" else 0):
            node.send("n2", "data", number=next(numbers))

    result = play(speaking(step, "connections", "restart"), SAFETY, Scenario(2, (Wait(1), *moves, Wait(100))))
    bodies = [(line["now_ms"], line["body"]) for line in inputs(result, "n2") if line["body"]["type"] != "propose"]
    return [(at_ms, body.get("number", body["type"])) for at_ms, body in bodies[2:]]


SEND = Propose("n1")


@pytest.mark.parametrize(
    ("moves", "expected"),
    [
        ((Drop("n1", "n2", 1), SEND), [(2, 1), (2, "disconnected"), (3, "connected")]),
        ((Lose("n1", "n2", 20), SEND), [(21, "disconnected"), (22, "connected")]),
        ((Partition(("n1",), 20, suspected=True), SEND), [(2, "disconnected"), (21, "connected")]),
        ((Partition(("n1",), 900), SEND, Wait(9), Heal()), [(10, "disconnected"), (11, "connected")]),
        ((Partition(("n1",), 20), Wait(30), SEND), [(32, 1), (32, 2), (32, 3)]),
        (
            (Delay("n1", "n2", 20), SEND, Restart("n1")),
            [(22, 1), (22, 2), (22, 3), (22, "disconnected"), (22, "connected")],
        ),
        ((Delay("n1", "n2", 20), SEND, Restart("n2")), [(2, "init"), (22, "connected")]),
        (
            (Restart("n1", "send", ("n2",), 9, after_packets=2), SEND),
            [(2, 1), (2, 2), (2, "disconnected"), (10, "connected")],
        ),
    ],
)
def test_a_connection_delivers_a_prefix_and_then_says_that_it_is_broken(moves, expected):
    assert at_the_receiver(*moves) == expected


def test_under_the_search_no_connection_has_a_gap_and_its_notices_alternate():
    class Numbering(LogNode):
        def __init__(self, init):
            super().__init__(("connections",), init)
            self.sent, self.got = defaultdict(int), {}

        def send(self, dest, kind, **fields):
            self.sent[dest] += 1
            super().send(dest, kind, **fields, **({} if dest == "c1" else {"number": self.sent[dest]}))

        def step(self, source, body):
            if body["type"] == "connected":
                assert body["node"] not in self.got
                self.sent[body["node"]] = self.got[body["node"]] = 0
            elif body["type"] == "disconnected":
                del self.got[body["node"]]
            elif source != "c1":
                self.got[source] += 1
                assert body["number"] == self.got[source]
            super().step(source, body)

    runs = searched_runs(ReferenceNodes(Numbering), LOG, 15)
    assert any(b'"disconnected"' in step.line for run in runs for step in run.steps)


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"without": "Agreement"}, "cannot be tested without 'Agreement'"),
        ({"primitives": "abcast"}, "has no multicasts"),
        ({"profile": "same-view"}, "has no multicasts"),
    ],
)
def test_a_setting_that_a_log_lacks_is_refused(settings, message):
    with pytest.raises(InputError, match=message):
        Settings(level="log", **settings)
