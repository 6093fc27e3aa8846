"""A lack of progress is reported only if it lasts, and its report says what the nodes did instead."""

from functools import partial

import pytest

from support.gossip_node import gossip_node
from support.log_node import LogNode
from vsync.conform import Scenario, Settings, protocol
from vsync.conform.batches import Batch
from vsync.conform.cost import ReferenceNodes
from vsync.conform.evidence import told_moves
from vsync.conform.moves import Commit, Compact, Crash, Lose, Multicast, Partition, Propose, Settle, Wait
from vsync.conform.reference import Speaker
from vsync.conform.results import play

LOG = Settings(level="log", patience_ms=1_000)


def copies(node):
    return ReferenceNodes(partial(node, ()))


def report(result):
    return " ".join(" ".join([*told_moves(result), result.failure.sentence, *result.failure.details]).split())


def without(kind):
    """Return a node whose adapter never writes this output."""

    class Node(LogNode):
        def tell(self, told, **fields):
            if told != kind:
                super().tell(told, **fields)

    return Node


class ForgetsItsTimer(LogNode):
    def await_leader(self):
        if not self.term:
            self.tell("set_timer", timer="tick", after_ms=300)


class Refuses(LogNode):
    def on_propose(self, source, body):
        self.tell("refused", id=body["id"], reason="the queue\nis full")


class Ignores(LogNode):
    def on_propose(self, source, body):
        pass


class NeverCommits(LogNode):
    def on_ack(self, source, body):
        pass


class NeverCampaigns(LogNode):
    def on_timer(self, source, body):
        self.await_leader()


@pytest.mark.parametrize(
    ("node", "phrases"),
    [
        (ForgetsItsTimer, ['none is set; "tick" fired at 300 ms, and was not set again', "No timer is set at n1, n2"]),
        (Refuses, ['40 refused with the reason "the queue is full" (e1, e4,', '"append": ', "No fault has had"]),
        (Ignores, ["14 ignored: not answered, and nothing was sent or stored", '"tick" is due at']),
        (NeverCommits, ["not answered, so the outcome is unknown", 'refused without a "reason"', '"type":"ack"']),
        (NeverCampaigns, ["sent nothing in the whole run", "No node has ever sent a packet"]),
        (without("apply"), ["applied [], unchanged since it started", "No node has ever written apply", "left out)"]),
        (without("ok"), ["applied, but not acknowledged (", "the adapter does not write ok"]),
    ],
)
def test_the_report_points_to_the_mistake_of_an_adapter(node, phrases):
    text = report(play(copies(node), LOG, Scenario(3, ())))
    assert [phrase for phrase in phrases if phrase not in text] == [], text


def test_the_report_says_when_the_faults_ended_and_who_had_to_do_what():
    moves = (Commit(ms=100), Crash("n3"), Partition(("n1",), 700))
    text = report(play(copies(Ignores), LOG, Scenario(3, moves)))
    assert "100 ms (none was acknowledged in that time)" in text
    assert "100 ms time passes until the faults have ended 800 ms no fault is in effect" in text
    assert "The last fault ended at 800 ms." in text
    assert "Crashed or shut down: n3. Expected: n1, n2 are running" in text
    assert "from 800 ms to 1800 ms" in text


def test_a_snapshot_that_is_installed_again_and_again_is_told_once_and_changes_nothing():
    class Node(Speaker):
        def step(self, source, body):
            if body["type"] in ("init", "timer") and self.name != "n1":
                self.tell("set_timer", timer="tick", after_ms=10)
            if body["type"] == "timer":
                self.tell("snapshot", entries=["e1"])

    text = report(play(ReferenceNodes(Node), Settings(level="log", patience_ms=50), Scenario(3, (Propose("n1"),))))
    assert text.count("installs the snapshot") == 2, text
    assert "4 times since 10 ms) 50 ms (n2 installs the snapshot [e1], 5 times since 10 ms)" in text
    assert text.count("applied [e1], unchanged since 10 ms") == 2


def test_the_report_of_a_group_shows_who_is_silent():
    moves = (Crash("n1", "send", ("n2",)), Multicast("n1"), Lose("n2", "n3", 5))
    settings = Settings(level="fifo", faults="crash,loss", patience_ms=100)
    text = report(play(ReferenceNodes(gossip_node("relays nothing", ())), settings, Scenario(3, moves)))
    assert "The last fault ended at 5 ms." in text
    assert "from 5 ms to 105 ms: n2 sent" in text
    assert "and no other node relays it" in text


class Sleeps(LogNode):
    """After `compact`, a node refuses proposals for three times the patience. After a second one, for ever."""

    refuses_until_ms = 0

    def on_compact(self, source, body):
        self.refuses_until_ms = 10**9 if self.refuses_until_ms else self.now_ms + 3 * LOG.patience_ms

    def on_propose(self, source, body):
        if self.now_ms < self.refuses_until_ms:
            self.tell("refused", id=body["id"])
        else:
            super().on_propose(source, body)


ONCE = (Compact("n1"), Compact("n2"), Compact("n3"))


def test_a_log_that_recovers_after_the_patience_passes():
    assert play(copies(Sleeps), LOG, Scenario(3, ONCE)).failure is None
    assert play(copies(Sleeps), LOG, Scenario(3, ONCE), has_overtime=False).failure.rule == "Progress"
    assert play(copies(Sleeps), LOG, Scenario(3, (*ONCE, Settle(), Wait(1))), has_overtime=False).failure is None


def test_the_overtime_is_named_but_is_not_part_of_the_reported_run():
    result = play(copies(Sleeps), LOG, Scenario(3, ONCE * 2))
    assert "for 1 s without faults. Another 9 s" in result.failure.sentence
    assert max(result.steps[-1].at_ms, result.events[-1]["at_ms"]) <= 1_000


def test_the_overtime_is_not_taken_for_a_flood(monkeypatch):
    monkeypatch.setattr(protocol, "RUN_STEPS_MAX", 400)
    failure = play(copies(Sleeps), LOG, Scenario(3, ONCE * 2)).failure
    assert (failure.rule, "Another" in failure.sentence, "Another 9 s" in failure.sentence) == ("Progress", True, False)


def shrunk(nodes, scenario):
    """Return the runs that are reported while a failure is shrunk, with the final one first."""
    found, reported = play(nodes, LOG, scenario), []
    batch = Batch(nodes, found, is_repeatable=True, on_run=lambda _: None, on_failure=reported.append)
    smallest = batch.shrink(found).failed
    return [smallest, *reported]


@pytest.mark.long
def test_shrinking_never_reports_a_run_that_is_merely_slow():
    nodes = copies(Sleeps)
    runs = shrunk(nodes, Scenario(3, (Wait(1), *ONCE, Wait(2), *ONCE)))
    assert all("Another 9 s" in run.failure.sentence for run in runs)
    assert Wait(2) not in runs[0].scenario.moves
    assert play(nodes, LOG, runs[0].scenario).failure.rule == "Progress"


def test_the_moves_after_a_log_is_stuck_are_dropped_first(monkeypatch):
    """In a livelock they are so costly that the shrinking could spend its whole budget on them."""
    monkeypatch.setattr("vsync.conform.batches.SHRINK_RUNS_MAX", 1)
    smallest, *_ = shrunk(copies(Sleeps), Scenario(3, (*ONCE, *ONCE, *[Wait(1)] * 80)))
    assert len(smallest.made) < 20


def test_shrinking_gets_a_new_budget_while_the_run_gets_much_shorter(monkeypatch):
    """Here each try uses up the budget."""
    monkeypatch.setattr("vsync.conform.batches.SHRINK_STEPS_MAX", 1)
    nodes, tries = copies(Sleeps), []
    found = play(nodes, LOG, Scenario(3, (*ONCE, *ONCE, *[Wait(1)] * 80)))
    Batch(nodes, found, is_repeatable=True, on_run=tries.append).shrink(found)
    assert len(tries) == 2


def test_shrinking_keeps_three_nodes_and_a_bootstrap_that_has_succeeded():
    class NeedsItsFounder(LogNode):
        def await_leader(self):
            if self.name == "n1":
                super().await_leader()

    smallest = shrunk(copies(NeedsItsFounder), Scenario(4, (Commit(), Crash("n1"))))[0]
    assert (smallest.scenario.nodes, smallest.scenario.moves[:2]) == (3, (Commit(), Crash("n1")))
