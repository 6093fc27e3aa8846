"""A program that varies from run to run, as one with threads does, is shrunk, and is not blamed for that."""

from itertools import count

import attrs

from vsync.conform import Scenario, Settings
from vsync.conform.batches import Batch
from vsync.conform.cost import ReferenceNodes
from vsync.conform.moves import Compact, Heal, Partition, Propose, Wait
from vsync.conform.reference import Speaker
from vsync.conform.repeatability import repeated
from vsync.conform.results import play

SAFETY = Settings(level="log", patience_ms=40, without="Progress")
LONG = Scenario(3, (*(Propose("n2"), Wait(1)) * 6, Compact("n1"), Wait(1)))


def breaking(is_hit):
    """Return nodes that apply an entry that nobody has proposed if they are asked to compact, and `is_hit()`."""

    class Node(Speaker):
        def step(self, source, body):
            if body["type"] == "init":
                self.tell("features", features=["reset", "compact"])
            elif body["type"] == "compact" and is_hit():
                self.tell("apply", index=1, entry="unknown")

    return ReferenceNodes(Node)


def test_a_failure_that_comes_every_other_time_is_shrunk_and_its_recurrences_are_counted():
    hits = count()
    nodes = breaking(lambda: next(hits) % 2 == 0)
    found = play(nodes, SAFETY, LONG)
    tally = Batch(nodes, found, is_repeatable=False, on_run=lambda _: None).shrink(found)
    assert tally.failed.scenario.moves == (Compact("n1"),)
    assert (tally.failed.failure.rule, tally.recurrences, tally.repeats) == ("Validity", 5, 10)


def test_a_failure_that_never_recurs_is_still_reported():
    hits = count()
    nodes = breaking(lambda: next(hits) == 0)
    found = play(nodes, SAFETY, LONG)
    tally = Batch(nodes, found, is_repeatable=True, on_run=lambda _: None).shrink(found)
    assert (tally.failed.failure.rule, tally.recurrences, tally.repeats) == ("Validity", 0, 10)
    assert tally.nondeterminism


def test_a_rare_variation_is_not_blamed_on_the_reset():
    hits = count()

    class Node(Speaker):
        def step(self, source, body):
            if body["type"] == "init":
                self.tell("features", features=["reset", "compact"])
            elif body["type"] == "compact" and next(hits) == 1:
                self.send("n2", "hello")

    nodes = ReferenceNodes(Node)
    earlier = play(nodes, SAFETY, Scenario(3, (Compact("n1"),)))
    repeats = repeated(nodes, earlier, lambda: False)
    assert ("hello" in repeats.difference, repeats.leak) == (True, None)


def test_a_repeat_of_a_passing_run_may_be_the_one_that_fails():
    hits = count()
    nodes = breaking(lambda: next(hits) == 1)
    first = play(nodes, SAFETY, Scenario(3, (Compact("n1"),)))
    assert not first.failure
    tally = Batch(nodes, first, is_repeatable=True, on_run=lambda _: None).search(0, 0)
    assert tally.failed.failure.rule == "Validity"


def test_the_repeats_end_in_the_middle_of_a_run_when_the_time_is_over():
    nodes, asked = breaking(lambda: True), count()
    found = play(nodes, SAFETY, LONG)
    batch = Batch(
        nodes, found, is_repeatable=True, on_run=lambda _: None, must_stop=lambda: True, is_late=lambda: next(asked) > 2
    )
    tally = batch.shrink(found)
    assert (tally.failed.made, tally.repeats, next(asked)) == (found.made, 0, 4)


def test_a_partition_that_is_healed_shrinks_to_one_that_ends_by_itself():
    class Node(Speaker):
        """n2 breaks a rule if it misses the packet of the third millisecond, and gets that of the fourth."""

        expected = 0

        def step(self, source, body):
            if body["type"] == "init" and self.name == "n1":
                for number in (0, 1):
                    self.tell("set_timer", timer=str(number), after_ms=3 + number)
            elif body["type"] == "timer":
                self.send("n2", "data", number=int(body["timer"]))
            elif body["type"] == "data" and body["number"] > self.expected:
                self.tell("apply", index=1, entry="unknown")
            elif body["type"] == "data":
                self.expected += 1

    nodes = ReferenceNodes(Node)
    found = play(nodes, SAFETY, Scenario(3, (Partition(("n2",), 900), Wait(3), Heal())))
    failed = Batch(nodes, found, is_repeatable=True, on_run=lambda _: None).shrink(found).failed
    assert Heal() not in failed.scenario.moves


def test_a_livelock_is_shrunk_without_waiting_out_the_patience_each_time(monkeypatch):
    monkeypatch.setattr("vsync.conform.batches.CANDIDATE_WAIT_STEPS", 20)
    times, ends_of_tries = [], []

    class Node(Speaker):
        def step(self, source, body):
            times.append(self.now_ms)
            if body["type"] != "propose":
                self.send(self.name, "again")

    nodes, settings = ReferenceNodes(Node), attrs.evolve(SAFETY, patience_ms=100, without=())
    found = play(nodes, settings, Scenario(3, (Wait(1), Wait(2))))
    batch = Batch(nodes, found, is_repeatable=True, on_run=lambda _: ends_of_tries.append(times[-1]))
    failed = batch.shrink(found).failed
    assert max(ends_of_tries) < 20
    assert (len(failed.made), "Another 0.9 s" in failed.failure.sentence) == (1, True)
