"""One violation is reported once, and costs little, however many groups or unknown outcomes surround it."""

import json
import random
from array import array

import pytest

from vsync.check import Status, check_file, cycles
from vsync.check.cycles import CycleFinder, Disputes
from vsync.check.histories.models import MODELS
from vsync.testing import KEY_VALUE, REGISTER, History, check_linearizable
from vsync.traces.compact import Log
from vsync.traces.format import Left
from vsync.traces.spans import Span

MEMBERS = ["a", "b", "c"]


def swapped(path, *, groups, messages, complete=True, moves=False):
    """Writes a trace in which b delivers a pair of ABCASTs to the group g2 in the wrong order."""
    lines = [{"format": "vsync-trace", "version": 1, "complete": complete}]

    def install(number):
        view = {"id": number, "members": MEMBERS}
        return [
            {"event": "install", "process": p, "group": f"g{g}", "view": view} for g in range(groups) for p in MEMBERS
        ]

    def send(group, names):
        for sender, m in zip("ac", names, strict=False):
            lines.append({"event": "multicast", "process": sender, "primitive": "abcast", "group": group, "message": m})
        for p in MEMBERS:
            order = names[::-1] if p == "b" else names
            lines.extend({"event": "deliver", "process": p, "group": group, "message": m} for m in order)

    lines += install(1)
    for number in range(messages):
        send(f"g{number % groups}", [f"m{number}"])
    send("g2", ["x", "y"])
    lines += install(2) if moves else []
    path.write_text("".join(json.dumps(line) + "\n" for line in lines))
    return path


@pytest.mark.parametrize("messages", [10, 1500])
@pytest.mark.parametrize("moves", [False, True])
def test_a_swapped_pair_is_reported_in_the_group_of_its_messages(tmp_path, messages, moves):
    """The order does not count as held in the other groups, where the specification is violated too."""
    result = check_file(swapped(tmp_path / "run.jsonl", groups=5, messages=messages, moves=moves))
    assert [each.group for each in result.violations if each.guarantee == "WeakTotalOrder"] == ["g2"]
    others = [each for each in result.findings if each.guarantee == "WeakTotalOrder" and each.group != "g2"]
    assert [each.status for each in others] == [Status.FOLLOWS] * 4
    assert {each.reason for each in others} == {"follows from the same deliveries in group g2"}


def test_a_swapped_pair_in_logs_that_may_lack_a_crash_is_one_conflict(tmp_path):
    """The trace stays undecided."""
    result = check_file(swapped(tmp_path / "run.jsonl", groups=5, messages=10, complete=False))
    assert [(each.guarantee, each.group) for each in result.conflicts] == [("WeakTotalOrder", "g2")]
    assert not result.holds


def test_the_deliveries_are_not_read_again_for_each_group(tmp_path, monkeypatch):
    """Ten times as many groups with the same messages give the search for cycles less than twice as much to read."""
    read = []
    count = CycleFinder._count
    monkeypatch.setattr(CycleFinder, "_count", lambda self, given: read.extend(map(len, given)) or count(self, given))
    totals = []
    for groups in (5, 50):
        read.clear()
        check_file(swapped(tmp_path / "run.jsonl", groups=groups, messages=1500))
        totals.append(sum(read))
    assert totals[1] < 2 * totals[0]


@pytest.mark.parametrize("seed", range(200))
def test_the_disputed_messages_show_each_cycle_of_any_spans(seed):
    """A search of all their deliveries is the oracle. Messages are swapped, lost and delivered twice."""
    chance, logs, spans = random.Random(seed), [Log(str(number), number) for number in range(4)], []
    for log in logs:
        order = [m for m in range(20) if chance.random() < 0.7]
        for _ in range(chance.randrange(2)):
            place = chance.randrange(len(order))
            order.insert(place + chance.randint(-4, 4), order.pop(place) if chance.random() < 0.8 else order[place])
        log.delivered.messages, log.delivered.lines = array("I", order), array("I", range(1, len(order) + 1))
        spans.append(Span(log, Left(line=chance.randrange(8), process=log.name)))
    flags, spans = bytes(m % 5 != 0 for m in range(20)), chance.sample(spans, 3)
    whole = [cycles.only(flags, span.log.delivered.between(span.first, span.last)) for span in spans]
    expected = [*CycleFinder(20).cycles(whole, has_duplicates=True)]
    assert Disputes(CycleFinder(20), logs, flags).cycles(spans, has_duplicates=True) == expected


@pytest.mark.parametrize(
    ("model", "write", "read", "written", "unwritten"),
    [
        (REGISTER, "write", "read", 1, True),
        (REGISTER, "swap", "swap", 1, 2),
        (KEY_VALUE, "put", "get", "a", "b"),
        (KEY_VALUE, "append", "get", [1], [1, 2]),
        (KEY_VALUE, "append", "get", "x 0 1 y", "x 0 1 yx 1 0 y"),
        (MODELS["queue"], "enqueue", "dequeue", 1, 2),
    ],
)
def test_a_read_of_a_value_that_nobody_wrote_is_violated_whatever_the_budget(model, write, read, written, unwritten):
    """A failed write has written nothing, but one with an unknown outcome may have."""

    def verdict(end):
        history = History()
        for number in range(20):
            history.invoke(f"w{number}", write, written)
        end(history.invoke("other", write, unwritten))
        history.invoke("r", read).ok(unwritten)
        return check_linearizable(history, model, budget=0)

    violated = verdict(lambda operation: operation.fail())
    assert violated.status == "violated"
    assert "no operation has written that value" in violated.reason
    assert [each.process for each in violated.operations] == ["r"]
    assert verdict(lambda operation: None).status == "undecided"


@pytest.mark.parametrize("form", [str, str.encode, list])
@pytest.mark.parametrize(("read", "is_violated"), [("abcab", False), ("ababc", False), ("abca", True), ("cb", True)])
def test_appended_values_are_read_only_whole(form, read, is_violated):
    """Each letter of these reads has been appended, and one value is the beginning of another."""
    history = History()
    for value in ("ab", "abc"):
        history.invoke(value, "append", form(value))
    history.invoke("r", "get").ok(form(read))
    assert (check_linearizable(history, KEY_VALUE, budget=0).status == "violated") == is_violated
