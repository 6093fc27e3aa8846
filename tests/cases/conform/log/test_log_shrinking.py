"""The run of a log is shrunk further where no move can simply be dropped, and where its failure seldom recurs."""

from itertools import count

import attrs
import pytest

from vsync.conform import Scenario, Settings
from vsync.conform.batches import Batch
from vsync.conform.cost import ReferenceNodes
from vsync.conform.moves import Commit, Compact, Drop, Partition, Propose, Until, Wait
from vsync.conform.reference import Speaker
from vsync.conform.results import play

SAFETY = Settings(level="log", patience_ms=40, without="Progress")


class Toy(Speaker):
    """A node that has a method for each input that it cares about."""

    def step(self, source, body):
        if body["type"] == "init":
            self.seed = body["seed"]
            self.tell("features", features=["reset", "compact"])
        elif method := getattr(self, f"on_{body['type']}", None):
            method(source, body)

    def acknowledge(self, entry):
        self.tell("apply", index=1, entry=entry)
        self.tell("ok", id=entry)

    def misbehave(self):
        self.tell("apply", index=2, entry="unknown")


def shrunk(node, scenario, settings=SAFETY):
    nodes = ReferenceNodes(node)
    found = play(nodes, settings, scenario)
    return Batch(nodes, found, is_repeatable=True, on_run=lambda _: None).shrink(found).failed.scenario


def test_a_proposal_and_the_wait_for_its_answer_become_a_commit():
    class Node(Toy):
        entry, has_answered = "", False

        def on_propose(self, source, body):
            if self.name == "n1" and not self.entry:
                self.entry = body["id"]
                self.tell("set_timer", timer="answer", after_ms=1)

        def on_timer(self, source, body):
            self.has_answered = True
            self.acknowledge(self.entry)

        def on_compact(self, source, body):
            if self.has_answered:
                self.misbehave()

    assert shrunk(Node, Scenario(3, (Propose("n1"), Wait(3), Compact("n1")))).moves == (Commit(("n1",)), Compact("n1"))


@pytest.mark.parametrize(("faults", "kinds"), [(["loss", "partition"], [Partition]), (["loss"], [Drop, Drop])])
def test_faults_that_cut_off_a_node_become_a_partition_if_the_settings_allow_one(faults, kinds):
    class Node(Toy):
        is_alone = True

        def on_compact(self, source, body):
            self.send("n1", "ping")
            self.send("n3", "ping")
            self.tell("set_timer", timer="alone", after_ms=3)

        def on_ping(self, source, body):
            self.send(source, "pong")

        def on_pong(self, source, body):
            self.is_alone = False

        def on_timer(self, source, body):
            if self.is_alone:
                self.misbehave()

    scenario = Scenario(3, (Drop("n2", "n1"), Drop("n2", "n3"), Compact("n2")))
    moves = shrunk(Node, scenario, attrs.evolve(SAFETY, faults=faults)).moves
    assert [type(move) for move in moves[: moves.index(Compact("n2"))]] == kinds


def test_moves_that_only_change_the_leader_are_dropped_although_that_needs_another_seed(monkeypatch):
    monkeypatch.setattr("vsync.conform.batches.FEW_MOVES_MAX", 2)
    first_seeds = {}

    class Node(Toy):
        """n1 leads at first, and n3 after it has compacted. With its first seed, n1 is lucky and does not fail."""

        has_compacted = has_answered = False

        def on_propose(self, source, body):
            if not self.has_answered and (self.name == "n1" or self.has_compacted):
                self.has_answered = True
                self.acknowledge(body["id"])

        def on_compact(self, source, body):
            self.has_compacted = True
            if self.has_answered and (self.name == "n3" or first_seeds.setdefault(self.name, self.seed) != self.seed):
                self.misbehave()

    smallest = shrunk(Node, Scenario(3, (Compact("n3"), Commit(("n3",), 5), Compact("n3"))))
    assert smallest == Scenario(3, (Commit(), Compact("n1")), seed=1)


def test_a_stall_that_passes_a_few_times_by_chance_is_still_shrunk_without_the_overtime(monkeypatch):
    monkeypatch.setattr("vsync.conform.batches.CANDIDATE_WAIT_STEPS", 20)
    times, ends_of_tries, full_runs = [], [], count()

    class Node(Speaker):
        def step(self, source, body):
            times.append(self.now_ms)
            if body["type"] != "propose":
                self.send(self.name, "again")

    def play_with_luck(*arguments, has_overtime=True, **options):
        result = play(*arguments, has_overtime=has_overtime, **options)
        if "wait_steps" in options:
            ends_of_tries.append(times[-1])
        return attrs.evolve(result, failure=None) if has_overtime and next(full_runs) < 5 else result

    monkeypatch.setattr("vsync.conform.batches.play", play_with_luck)
    shrunk(Node, Scenario(3, (Wait(1), Wait(2))), attrs.evolve(SAFETY, without=()))
    assert next(full_runs) > 5
    assert max(ends_of_tries) < 20


def test_a_shrunk_run_still_hits_its_step_after_a_timer_has_changed():
    class Node(Toy):
        timeout_ms, elected_ms = 7, None

        def on_compact(self, source, body):
            if self.now_ms == self.elected_ms:
                self.misbehave()
            self.tell("set_timer", timer="election", after_ms=self.timeout_ms)

        def on_timer(self, source, body):
            self.elected_ms = self.now_ms
            self.send("n2", "elected")

    smallest = shrunk(Node, Scenario(3, (Compact("n1"), Wait(1), Until("n1", "elected"), Compact("n1"))))
    Node.timeout_ms = 9
    assert len(smallest.moves) == 3
    assert play(ReferenceNodes(Node), SAFETY, smallest).failure


def test_tries_that_end_in_a_livelock_are_cut_short_and_the_shrinking_goes_on():
    lengths = []

    class Node(Toy):
        """Without the compaction, the first proposal sets off an avalanche."""

        steps = 0

        def on_compact(self, source, body):
            self.misbehave()

        def on_propose(self, source, body):
            self.steps += 1
            lengths.append(self.steps)
            self.send(self.name, "propose")
            self.send(self.name, "propose")

    assert shrunk(Node, Scenario(3, (*[Wait(1)] * 20, Compact("n1")))).moves == (Compact("n1"),)
    assert 100 < max(lengths) <= 500
