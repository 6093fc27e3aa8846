"""Each workload of Jepsen gets the verdict that it promises, and the fast checkers agree with plain definitions."""

import itertools
from random import Random

import pytest

from support import effort
from support.jepsen_histories import history_text
from vsync.check.histories import contradiction
from vsync.check.histories.jepsen.setting import Setting
from vsync.check.histories.jepsen.workloads import WORKLOADS
from vsync.check.histories.models import MODELS
from vsync.testing import History, check_jepsen, check_linearizable

CASES = [
    ("register", "0 invoke write; 0 ok write 4; 1 read 4", "holds"),
    ("register", "0 info write; 0 write 1; 1 read 1", "holds"),
    ("register", "0 write [1,5]; 0 invoke cas [1,[5,6]]; 0 info cas; 1 invoke read [1,null]; 1 ok read [1,6]", "holds"),
    ("register", "0 write 1; 1 invoke read; 1 fail read", "undecided: the history has no 'read' or"),
    ("mutex", "0 acquire [1,null]; 1 acquire [2,null]", "holds"),
    ("mutex", "0 acquire [1,null]; 1 acquire [1,null]", "linearizability is violated"),
    ("counter", "0 invoke add 2; 1 read 1; 1 read 0; 0 ok add 2; 1 read 2", "holds"),
    (
        "counter",
        "0 add 2; 1 invoke add 3; 1 info add; 2 read 6",
        "returns 6, but the additions until then allow only 2 to 5",
    ),
    ("counter", "0 invoke add 2; 0 fail add 2; 1 read 2", "allow only 0"),
    ("counter", "0 add 2", "undecided: no read succeeded"),
    ("counter", "0 add 2; 1 read 2.0", "undecided: the history does not fit the workload counter"),
    ("g-counter", "0 add 2; 1 read 0; 0 read 2; 1 read 2", "holds"),
    ("g-counter", "0 add 2; 1 read 0; 2 invoke add 3; 2 info add; 0 read 5", "holds"),
    ("g-counter", "0 add 2; 2 invoke add -3; 2 info add; 0 read 1", "returns 1, but the additions allow only -1, 2"),
    ("g-counter", "0 invoke add 2; 2 invoke read; 0 ok add 2; 2 ok read 0; 0 read 2", "holds"),
    ("g-counter", "0 add 2; 2 read 0; 0 read 2", "undecided: the last read of process 2 returns 0"),
    ("g-counter", "0 add 2; 2 read 0; 0 read 2", "No read is marked :final?"),
    ("g-counter", "0 add 2; 2 invoke read; 0 read 2; 2 ok read 0", "violated: a final read returns 0"),
    ("g-counter", "0 add 2; 0 invoke read; 0 fail read", "undecided: no final read succeeded"),
    ("set", "0 add 1; 1 read []; 2 invoke add 2; 2 fail add 2; 1 read [2,1]", "holds"),
    ("set", "0 add 1; 0 add 2; 0 add 3; 1 read [2]", "1 was acknowledged, but the final read lacks it (one of 2 lost"),
    ("set", "0 add 1; 1 read [1,true]", "has True, which nobody added"),
    ("set", "0 add 1; 1 read [1]; 0 add 2", "undecided: the last read starts before 2 is acknowledged"),
    ("set", "0 add 1", "undecided: the set was never read"),
    ("set", "0 add 1; 1 read 1", "must return a collection"),
    ("set-full", "0 add 1; 1 read [1]; 1 read; 1 read [1,7]; 0 add 2", "holds"),
    ("set-full", "0 invoke add 1; 0 info add; 1 read [1]; 1 read []", "1 was read, but the last read lacks it"),
    ("set-full", "0 invoke add 1; 1 read []; 0 ok add 1", "undecided: no element was added and then read"),
    ("broadcast", "0 broadcast 1; 1 read []", "1 was acknowledged, but the last read lacks it"),
    ("set-full-linearizable", "0 add 1; 1 read []; 1 read [1]", "but a later read lacks it"),
    ("set-full", "0 add [1,5]; 0 add [2,6]; 1 invoke read [2,null]; 1 ok read [2,[]]", "violated: for key 2, 6 was"),
    ("total-queue", "0 enqueue 1; 0 enqueue 2; 1 dequeue 2; 1 drain [2,1]", "holds"),
    ("total-queue", "0 enqueue 1; 0 enqueue 1; 1 drain [1]", "violated: 1 was acknowledged, but is never dequeued"),
    ("total-queue", "0 enqueue 1; 1 invoke dequeue; 1 info dequeue", "an unknown outcome is no excuse"),
    ("total-queue", "0 enqueue 1; 1 invoke drain; 1 info drain", "undecided: 1 was acknowledged"),
    ("total-queue", "0 enqueue 1; 1 drain [1,3]", "3 is dequeued, but nobody has enqueued it"),
    ("total-queue", "1 dequeue", "record an empty queue as :fail"),
    ("unordered-queue", "0 enqueue 1; 0 enqueue 3; 1 invoke dequeue; 0 invoke enqueue 2; 1 ok dequeue 2", "holds"),
    ("unordered-queue", "0 enqueue 1; 1 dequeue 1; 1 dequeue 1", "more often than it was enqueued"),
    ("unordered-queue", "1 dequeue 1; 0 enqueue 1", "nobody has enqueued it"),
    ("queue", "0 enqueue 1; 0 enqueue 2; 1 drain [1,2]; 1 dequeue", "holds"),
    ("queue", "0 enqueue 1; 0 enqueue 2; 1 drain [2]", "linearizability is violated"),
    ("queue", "0 enqueue 1; 0 enqueue 2; 1 drain [1]", "linearizability is violated"),
    ("queue", "0 enqueue 1; 0 enqueue 2; 1 drain [2,1]", "linearizability is violated"),
    ("queue", "1 invoke drain; 0 enqueue 1; 0 enqueue 2; 1 ok drain [1]", "holds"),
    ("queue", "0 enqueue 1; 0 enqueue 2; 0 enqueue 3; 1 invoke drain; 0 dequeue 2; 1 ok drain [1,3]", "holds"),
    ("queue", "0 enqueue 1; 1 invoke drain; 1 info drain", "nobody knows which elements"),
    ("unique-ids", '0 generate 1; 1 generate "1"; 0 generate true', "holds"),
    ("unique-ids", "0 generate [1]; 1 generate [1]", "the ID [1] is returned again"),
]


@pytest.mark.parametrize(("model", "entries", "expected"), CASES)
def test_a_workload_gets_its_verdict(tmp_path, model, entries, expected):
    """Whatever the workload allows holds, and each way to break it is named."""
    (path := tmp_path / "history").write_text(history_text(entries))
    verdict = check_jepsen(path, model)
    assert bool(verdict) == (expected == "holds")
    assert expected in str(verdict).replace(f"{path}: ", "")


@pytest.mark.parametrize(
    ("model", "entries"),
    [
        ("g-counter", "0 add 1; 1 read 0"),
        ("set", "0 add 1; 1 read []"),
        ("set-full", "0 add 1; 1 read []"),
        ("total-queue", "0 enqueue 1"),
    ],
)
def test_the_end_of_a_run_is_not_guessed(tmp_path, model, entries):
    """Without the final reads, what looks lost may be only late."""
    log = history_text(entries, "log")
    (path := tmp_path / "log").write_text(log)
    assert check_jepsen(path, model).status == "violated"
    assert check_jepsen(path, model, ends_early=True).status == "undecided"
    path.write_text(log.replace("Run complete", "Test crashed"))
    assert check_jepsen(path, model).status == "undecided"


def test_marked_reads_are_the_final_ones(tmp_path):
    """The mark also tells Maelstrom's counter from Jepsen's, in which this stale read would be a violation."""
    text = history_text("0 add 1; 1 read 0; 2 read 1").replace(":process 2,", ":process 2, :final? true,")
    (path := tmp_path / "history").write_text(text)
    assert "Checked as pn-counter" in (verdict := check_jepsen(path)).reason
    assert verdict


@pytest.mark.parametrize(("nanoseconds", "status"), [(900_000, "holds"), (1_100_000, "violated")])
def test_staleness_below_a_millisecond_is_accepted(tmp_path, nanoseconds, status):
    """Jepsen rounds it down to nothing."""
    text = history_text("0 add 1; 1 read []; 1 read [1]").replace(":process 0,", ":process 0, :time 0,")
    (path := tmp_path / "history").write_text(text.replace(":process 1,", f":process 1, :time {nanoseconds},"))
    assert check_jepsen(path, "set-full-linearizable").status == status


def random_history(chance, argument, result):
    """Three clients add and read at random, with any outcomes."""
    history, running = History(), {}
    for _ in range(chance.randint(4, 16)):
        if (operation := running.pop(client := chance.randrange(3), None)) is None:
            call = chance.choice([("add", argument(len(history))), ("read",)])
            running[client] = history.invoke(client, *call)
        elif (luck := chance.random()) < 0.8:
            operation.ok(result(history) if operation.action == "read" else None)
        elif luck < 0.9:
            operation.fail()
    for each in history:
        each.start = float("nan")  # only the order counts
    adds = [each for each in history if each.action == "add"]
    return [*history], adds, [each for each in history if each.action == "read" and each.outcome == "ok"]


def is_violated(name, operations, final=()):
    setting = Setting(property=name, initial=None, budget=1000, final=final, is_finished=True)
    return WORKLOADS[name].check_each_key(operations, setting).status == "violated"


def sums(certain, optional):
    choices = itertools.product(*((0, each.argument) for each in optional))
    return {sum(each.argument for each in certain) + sum(choice) for choice in choices}


@pytest.mark.parametrize("name", ["counter", "pn-counter"])
def test_counters_agree_with_their_definitions(name):
    """The definitions try every subset of the additions that may have happened."""
    chance, verdicts = Random(effort.seed()), []
    for _ in range(effort.runs(600, 2400)):
        history, adds, reads = random_history(chance, lambda _: chance.randint(-2, 3), lambda _: chance.randint(-1, 2))
        adds = [each for each in adds if each.outcome != "failed"]
        is_right = []
        for read in reads:
            if name == "counter":
                concurrent = [each for each in adds if not each.precedes(read) and not read.precedes(each)]
                possible = sums([each for each in adds if each.precedes(read)], concurrent)
                is_right.append(min(possible) <= read.result <= max(possible))
            else:
                by_outcome = ([each for each in adds if each.outcome == outcome] for outcome in ("ok", "unknown"))
                is_right.append(read.result in sums(*by_outcome))
        verdicts.append(is_violated(name, history, final=reads))
        assert verdicts[-1] == (not all(is_right))
    assert 1 / 6 < sum(verdicts) / len(verdicts) < 5 / 6


@pytest.mark.parametrize("name", ["set-full", "set-full-linearizable"])
def test_sets_agree_with_their_definitions(name):
    """The definitions compare every read with every operation that ended before it."""
    chance, verdicts = Random(effort.seed()), []

    def some_added(history):
        return [each.argument for each in history if each.action == "add" and chance.random() < 0.6]

    for _ in range(effort.runs(600, 2400)):
        history, _, reads = random_history(chance, lambda number: number, some_added)
        is_right = [
            {*(each.result if each.action == "read" else [each.argument])} <= {*read.result}
            for read in (reads[-1:] if name == "set-full" else reads)
            for each in history
            if each.outcome == "ok" and each.precedes(read)
        ]
        verdicts.append(is_violated(name, history))
        assert verdicts[-1] == (not all(is_right))
    assert 1 / 12 < sum(verdicts) / len(verdicts) < 5 / 6


def test_a_long_chain_of_a_lock_is_not_reduced(monkeypatch):
    """Each release overlaps the next acquisition, so all are needed to show that one acquisition is too many."""
    history = History()
    acquisitions = [history.invoke(0, "acquire"), history.invoke(1, "acquire")]
    for number in range(2, 100):
        acquisitions[-2].ok()
        acquisitions.append(history.invoke(number, "acquire"))
        history.record(number, "release")
    acquisitions[-2].ok()
    acquisitions[-1].ok()
    verdict, sweeps = check_linearizable(history, MODELS["lock"]), []
    contradict = contradiction._Test.contradict
    monkeypatch.setattr(contradiction._Test, "contradict", lambda *given: sweeps.append(1) or contradict(*given))
    assert contradiction.smallest_contradiction(history, MODELS["lock"], verdict, 10**6) is None
    assert len(sweeps) == 1
