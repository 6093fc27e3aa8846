"""The search follows the program: its steps, its timers and its sizes."""

from itertools import chain, repeat

import pytest

from support.effort import one_in
from support.gossip_node import gossip_node
from support.searches import searched_runs
from vsync.conform import Extent, Scenario, Settings, protocol
from vsync.conform.batches import Batch, each_draw
from vsync.conform.cost import ReferenceNodes
from vsync.conform.moves import FAULT_OF, Burst, Crash, Delay, Lose, Multicast, Partition, Restart, Until, Wait
from vsync.conform.reference import ReferenceNode, Speaker
from vsync.conform.results import play
from vsync.conform.strategies import Adversary
from vsync.conform.strategies.novelty import Knowledge, Observations

FIFO = Settings(level="fifo")


def repeater(*, period_ms=20, tries=10**9, buffer=10**9):
    """Return a node that sends its unacknowledged messages again and again; the limits are mistakes."""

    class Node(Speaker):
        def step(self, source, body):
            if body["type"] == "init":
                self.own, self.peers = [], [name for name in body["node_ids"] if name != self.name]
                self.had, self.acknowledged, self.tried = (dict.fromkeys(self.peers, 0) for _ in range(3))
            elif body["type"] == "multicast":
                self.own.append(body["message"])
                self.tell("multicast_ok", message=body["message"])
                self.tell("deliver", message=body["message"], sender=self.name)
                self.tell("set_timer", timer="send", after_ms=1)
            elif body["type"] == "timer":
                for peer in self.peers:
                    if self.acknowledged[peer] < len(self.own) and self.tried[peer] < tries:
                        self.tried[peer] += 1
                        self.send(peer, "data", end=len(self.own), last=self.own[self.acknowledged[peer] :][-buffer:])
                        self.tell("set_timer", timer="repeat", after_ms=period_ms)
            elif body["type"] == "data":
                for message in body["last"][max(0, self.had[source] - body["end"] + len(body["last"])) :]:
                    self.tell("deliver", message=message, sender=source)
                self.had[source] = max(self.had[source], body["end"])
                self.send(source, "ack", count=self.had[source])
            else:
                self.acknowledged[source], self.tried[source] = max(self.acknowledged[source], body["count"]), 0

    return Node


def search(node, settings=FIFO, runs=100):
    nodes = ReferenceNodes(node)
    first = play(nodes, settings, Scenario(3, (Multicast("n1"),)))
    return Batch(nodes, first, is_repeatable=True, on_run=lambda _: None).search(0, runs)


@pytest.mark.parametrize(
    ("node", "needed"),
    [
        (repeater(tries=100), Lose),
        (repeater(period_ms=2_000, tries=2), Lose),
        (repeater(buffer=60), Burst),
        (gossip_node("delivers again"), Restart),
    ],
)
def test_a_mistake_that_needs_a_long_fault_a_burst_or_a_restart_is_found(node, needed):
    moves = [made.move for made in search(node).failed.made]
    assert len(moves) <= 4
    assert any(isinstance(move, needed | Delay | Partition if needed is Lose else needed) for move in moves)


@pytest.mark.parametrize(("node", "level"), one_in(2, [(ReferenceNode, "state"), (gossip_node(), "causal")]))
def test_the_recorded_moves_repeat_a_run_without_the_search(node, level):
    nodes, settings = ReferenceNodes(node), Settings(level=level)
    runs = searched_runs(nodes, settings, 6)
    assert any(isinstance(move, Until) for run in runs for move in run.scenario.moves)
    assert [run.failure for run in runs if run.failure] == []
    assert all(play(nodes, settings, run.scenario).steps == run.steps for run in runs)


def test_a_sender_that_crashes_amid_a_multicast_is_found_without_losses():
    moves = [
        made.move
        for made in search(gossip_node("relays nothing", ()), Settings(level="fifo", faults="crash")).failed.made
    ]
    assert [type(move) for move in moves] == [Crash, Multicast]
    assert (moves[0].when, len(moves[0].reaching)) == ("send", 1)


@pytest.mark.parametrize("level", ["total", "state"])
def test_many_runs_have_more_than_three_members_before_their_first_fault(level):
    """At the level state, some of those are joiners."""
    settings, large, grown = Settings(level=level), 0, 0
    for number in range(100):
        adversary = Adversary(settings, (), Knowledge([]), (bytes([number]), bytes(8)))
        large += adversary.beginning.nodes + adversary.joins > 3
        grown += adversary.joins > 0
    assert large >= 40
    assert grown >= 10 if level == "state" else grown == 0


def test_the_joins_of_a_run_are_complete_before_its_first_fault():
    settings = Settings(level="state")
    adversaries = (Adversary(settings, (), Knowledge([]), (bytes([number]), bytes(8))) for number in range(100))
    adversary = next(each for each in adversaries if each.joins)
    run = play(ReferenceNodes(), settings, adversary.beginning, adversary.continue_run)
    fault = next(made for made in run.made if type(made.move) in FAULT_OF)
    views = [event["view"] for event in run.events[: fault.first_event] if event["event"] == "install"]
    assert len(views[-1]["members"]) == run.scenario.nodes + adversary.joins


def test_a_run_ends_with_a_multicast_of_each_member():
    for run in searched_runs(ReferenceNodes(repeater()), FIFO, 5):
        last = run.scenario.moves[-run.scenario.nodes :]
        assert [move.node for move in last if isinstance(move, Multicast)] == [f"n{n + 1}" for n in range(len(last))]


def test_draws_that_differ_only_in_their_first_block_give_different_episodes():
    nodes, settings = ReferenceNodes(repeater()), Settings(level="fifo", nodes=3)
    adversaries = [Adversary(settings, (), Knowledge([]), (bytes([n]), bytes(8))) for n in range(10)]
    assert len({play(nodes, settings, each.beginning, each.continue_run).scenario for each in adversaries}) == 10


@pytest.mark.long
@pytest.mark.parametrize(
    "settings",
    [
        Settings(level="state", nodes=2),
        Settings(level="state", faults="crash"),
        Settings(level="membership", faults="delay,suspicion", failures=1),
        Settings(level="views", faults=(), concurrent=False),
    ],
)
def test_the_search_keeps_to_narrow_settings(settings):
    for run in searched_runs(ReferenceNodes(), settings, 10):
        assert run.failure is None
        assert run.extent.faults <= {*settings.faults}


def test_the_timeouts_are_the_programs_own():
    run = play(ReferenceNodes(repeater(period_ms=700)), FIFO, Scenario(2, (Multicast("n1"),)))
    knowledge = Knowledge(run.steps)
    knowledge.learn([], Observations(silences={("timer tick", frozenset({"vote"})): 1_500}))
    assert knowledge.timeouts_ms() == [700, 1_500]


@pytest.mark.long
def test_a_burst_that_exceeds_the_limits_of_a_run_does_not_fail_the_program(monkeypatch):
    monkeypatch.setattr(protocol, "RUN_STEPS_MAX", 400)
    tally = search(repeater(), Settings(level="fifo", nodes=2), runs=40)
    assert (tally.failed, tally.runs) == (None, 40)


@pytest.mark.parametrize("floods", [False, True])
def test_a_long_fault_is_not_taken_for_a_flood_and_hides_none(floods, monkeypatch):
    """Faults grow to outlast the slow timer, and meanwhile the fast one uses up the steps of a run."""

    class Node(repeater(period_ms=50)):
        def step(self, source, body):
            if body["type"] == "init":
                self.tell("set_timer", timer="slow", after_ms=30_000)
            if floods and body["type"] == "ack" and body["count"] == self.acknowledged[source]:
                for _ in range(2):
                    self.send(source, "data", end=0, last=[])
            super().step(source, body)

    monkeypatch.setattr(protocol, "RUN_STEPS_MAX", 1_500)
    tally = search(Node, Settings(level="fifo", nodes=3, patience_ms=60_000), runs=12)
    if floods:
        assert "flood the network" in tally.failed.failure.sentence
    else:
        assert (tally.failed, tally.runs) == (None, 12)


def test_only_faults_that_had_an_effect_count_as_tried():
    moves = (Lose("n1", "n2", 50), Delay("n2", "n1", 9), Wait(10), Burst("n1", 3))
    extent = play(ReferenceNodes(repeater()), FIFO, Scenario(3, moves)).extent
    assert extent == Extent(fault_ms=50, messages=3, nodes=3, faults=frozenset({"loss"}))
    assert extent.absent_faults == ("delay", "reorder", "duplicate", "partition", "crash", "suspicion", "restart")


def test_each_seed_begins_with_a_draw_of_its_own():
    firsts = set()
    for seed in range(3):
        each_draw(seed, 1, (drawn := []).append)
        firsts.add(drawn[0])
    assert len(firsts) == 3


def test_a_run_is_abandoned_when_the_time_is_over():
    """The search must stop in the first drawn run, after a few of its steps."""
    nodes, answers = ReferenceNodes(repeater()), chain([False] * 3, repeat(True))
    first = play(nodes, FIFO, Scenario(3, (Multicast("n1"),)))
    batch = Batch(nodes, first, is_repeatable=True, on_run=lambda _: None, must_stop=lambda: next(answers))
    assert batch.search(0, 100).runs == 0
