"""The checkers of client histories: good and bad histories in pairs, and random ones against brute force."""

import asyncio
import dataclasses
import datetime
import enum
import itertools
import json
import pickle
import subprocess
import sys
from functools import partial

import attrs
import msgspec
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

import vsync
from support import effort
from vsync.check.histories.contradiction import smallest_contradiction
from vsync.check.histories.models import MODELS
from vsync.errors import InputError
from vsync.testing import (
    COUNTER,
    KEY_VALUE,
    REGISTER,
    History,
    HistoryViolation,
    Model,
    Undecided,
    check_durable,
    check_linearizable,
    check_mutual_exclusion,
    check_order,
    check_serializable,
    simulate,
)

UNKNOWN, FAILED = object(), object()


def history_of(*rows):
    """A history from rows (start, end, process, action, argument, result[, key])."""
    history, running = History(), {}
    events = [(row[side], side, index) for index, row in enumerate(rows) for side in (0, 1)]
    for _, is_end, index in sorted(events):
        _, _, process, action, argument, result, *key = rows[index]
        if not is_end:
            running[index] = history.invoke(process, action, argument, key=key[0] if key else None)
        elif result is FAILED:
            running[index].fail()
        elif result is not UNKNOWN:
            running[index].ok(result)
    return history


def in_turn(*rows):
    """A history in which each operation ends before the next one starts."""
    return history_of(*((2 * index, 2 * index + 1, *row) for index, row in enumerate(rows)))


def commits(*transactions):
    """Transactions one after the other, each written as `rx0 wx1`, with `?` or `!` for unknown or failed."""
    rows = []
    for text in transactions:
        steps = [[{"r": "read", "w": "write"}[w[0]], w[1], int(w[2:]) or None] for w in text.strip("?!").split()]
        rows.append(("p", "commit", steps, {"?": UNKNOWN, "!": FAILED}.get(text[-1])))
    return in_turn(*rows)


def messages(text):
    """Sends and deliveries one after the other: `a>1 b<1` says that a sends 1 and b delivers it."""
    return in_turn(*((w[0], "send" if w[1] == ">" else "deliver", w[2:], None) for w in text.split()))


register = partial(check_linearizable, model=REGISTER)
counter = partial(check_linearizable, model=COUNTER)
key_value = partial(check_linearizable, model=KEY_VALUE)
WRITE_1, WRITE_2 = (0, 1, "a", "write", 1, None), (2, 5, "a", "write", 2, None)
A_HOLDS, B_HOLDS = ("a", "acquire", None, 1), ("b", "acquire", None, 2)
A_USES, B_USES = ("a", "use", None, None), ("b", "use", None, None)
A_RELEASES = ("a", "release", None, None)
THREE = (A_HOLDS, B_HOLDS, ("c", "acquire", None, 3))

# name: the checker, a good history, a bad one that differs little, and the operations of it that are to be named
PAIRS = {
    "stale read": (
        register,
        history_of(WRITE_1, WRITE_2, (4, 7, "b", "read", None, 1)),
        history_of(WRITE_1, WRITE_2, (6, 7, "b", "read", None, 1)),
        [0, 1, 2],
    ),
    "read goes back": (
        register,
        in_turn(("a", "write", 1, UNKNOWN), ("b", "read", None, None), ("b", "read", None, 1)),
        in_turn(("a", "write", 1, UNKNOWN), ("b", "read", None, 1), ("b", "read", None, None)),
        [0, 1, 2],
    ),
    "failed write is read": (
        register,
        in_turn(("a", "write", 1, UNKNOWN), ("b", "read", None, 1)),
        in_turn(("a", "write", 1, FAILED), ("b", "read", None, 1)),
        [1],
    ),
    "two win a compare-and-set": (
        register,
        history_of((0, 2, "a", "cas", [None, 1], False), (1, 3, "b", "cas", [None, 2], True)),
        history_of((0, 2, "a", "cas", [None, 1], True), (1, 3, "b", "cas", [None, 2], True)),
        [0, 1],
    ),
    "unknown add counts twice": (
        counter,
        in_turn(("a", "add", 1, UNKNOWN), ("b", "add", 1, UNKNOWN), ("c", "read", None, 2)),
        in_turn(("a", "add", 1, UNKNOWN), ("b", "add", 1, FAILED), ("c", "read", None, 2)),
        [2],
    ),
    "keys are independent": (
        key_value,
        in_turn(("a", "put", "v", None, "x"), ("b", "get", None, None, "y")),
        in_turn(("a", "put", "v", None, "x"), ("b", "get", None, None, "x")),
        [0, 1],
    ),
    "two holders": (
        check_mutual_exclusion,
        in_turn(A_HOLDS, A_USES, B_HOLDS, B_USES),
        in_turn(A_HOLDS, B_HOLDS, A_USES, B_USES),
        [0, 1, 2, 3],
    ),
    "two holders with one name": (
        check_mutual_exclusion,
        in_turn(A_HOLDS, ("a", "acquire", None, 2), A_USES, ("a", "release", None, UNKNOWN), A_RELEASES),
        in_turn(A_HOLDS, ("a", "acquire", None, 2), A_RELEASES, A_RELEASES),
        [0, 1, 2, 3],
    ),
    "a task waits while another of its name holds": (
        check_mutual_exclusion,
        history_of((0, 1, *A_HOLDS), (2, 5, "a", "acquire", None, 2), (3, 6, *A_RELEASES), (7, 8, *A_RELEASES)),
        history_of((0, 1, *A_HOLDS), (2, 3, "a", "acquire", None, 2), (4, 6, *A_RELEASES), (7, 8, *A_RELEASES)),
        [0, 1, 2, 3],
    ),
    "a release may belong to an acquire that has timed out": (
        check_mutual_exclusion,
        in_turn(A_HOLDS, B_HOLDS, B_USES, ("a", "acquire", None, UNKNOWN), A_RELEASES),
        in_turn(A_HOLDS, B_HOLDS, B_USES, ("a", "acquire", None, FAILED), A_RELEASES),
        [0, 1, 2, 4],
    ),
    "more holders than permits": (
        partial(check_mutual_exclusion, permits=2),
        in_turn(*THREE, ("a", "use", None, FAILED), B_USES, ("c", "release", None, None)),
        in_turn(*THREE, A_USES, B_USES, ("c", "release", None, None)),
        [0, 1, 2, 3, 4, 5],
    ),
    "token goes back": (
        check_mutual_exclusion,
        in_turn(A_HOLDS, B_HOLDS, B_USES),
        in_turn(B_HOLDS, A_HOLDS),
        [0, 1],
    ),
    "token repeats": (
        check_mutual_exclusion,
        history_of((0, 2, *A_HOLDS), (1, 3, *B_HOLDS), (4, 5, *B_USES)),
        history_of((0, 2, *A_HOLDS), (1, 3, "b", "acquire", None, 1)),
        [0, 1],
    ),
    "later holder has the smaller token": (
        check_mutual_exclusion,
        history_of((0, 2, *B_HOLDS), (1, 5, *A_HOLDS), (3, 4, *B_USES)),
        history_of((0, 2, *B_HOLDS), (1, 5, *A_HOLDS), (3, 4, *B_USES), (6, 7, *A_USES)),
        [0, 1],
    ),
    "lost update": (check_serializable, commits("rx0 wx1", "rx1 wx2"), commits("rx0 wx1", "rx0 wx2"), [0, 1]),
    "write skew": (check_serializable, commits("rx0 wy1", "ry1 wx1"), commits("rx0 wy1", "ry0 wx1"), [0, 1]),
    "aborted read": (check_serializable, commits("wx1?", "rx1"), commits("wx1!", "rx1"), [0, 1]),
    "intermediate read": (check_serializable, commits("wx1 wx2", "rx2"), commits("wx1 wx2", "rx1"), [0, 1]),
    "half a commit": (check_serializable, commits("wx1 wy1?", "rx0 ry0"), commits("wx1 wy1?", "rx1 ry0"), [0, 1]),
    "own write": (check_serializable, commits("wx1 rx1"), commits("wx1 rx0"), [0]),
    "stale transaction": (
        partial(check_serializable, strict=True),
        commits("rx0", "wx1"),
        commits("wx1", "rx0"),
        [0, 1],
    ),
    "acknowledged and lost": (
        check_durable,
        in_turn(("a", "add", 1, None), ("a", "add", 2, UNKNOWN), ("b", "read", None, [1])),
        in_turn(("a", "add", 1, None), ("a", "add", 2, None), ("b", "read", None, [1])),
        [1, 2],
    ),
    "read and lost": (
        check_durable,
        in_turn(("a", "add", 1, UNKNOWN), ("b", "read", None, [1]), ("c", "read", None, [1])),
        in_turn(("a", "add", 1, UNKNOWN), ("b", "read", None, [1]), ("c", "read", None, [])),
        [0, 1, 2],
    ),
    "applied twice": (
        check_durable,
        in_turn(("a", "add", 1, None), ("b", "read", None, [1])),
        in_turn(("a", "add", 1, None), ("b", "read", None, [1, 1])),
        [0, 1],
    ),
    "never added": (
        check_durable,
        in_turn(("a", "add", 1, None), ("b", "read", None, [1])),
        in_turn(("a", "add", 1, FAILED), ("b", "read", None, [1])),
        [1],
    ),
    "sender's order": (check_order, messages("a>1 a>2 b<1 b<2"), messages("a>1 a>2 b<2 b<1"), [0, 1, 2, 3]),
    "cause through a third": (
        check_order,
        messages("a>1 a>2 b>3 b<2 c<3 c<1"),
        messages("a>1 a>2 b<2 b>3 c<3 c<1"),
        [0, 3, 4, 5],
    ),
    "delivered twice": (check_order, messages("a>1 b<1 c<1"), messages("a>1 b<1 b<1"), [1, 2]),
    "never sent": (check_order, messages("a>1 b<1"), messages("b<1 a>1"), [0]),
    "two orders": (
        partial(check_order, total=True),
        messages("a>1 b>2 c<1 c<2 d<1 d<2"),
        messages("a>1 b>2 c<1 c<2 d<2 d<1"),
        [2, 3, 4, 5],
    ),
}


@pytest.mark.parametrize("name", PAIRS)
def test_a_checker_tells_the_bad_history_from_the_good_one(name):
    """The good history holds; the bad one is violated, and the verdict names the operations that contradict."""
    check, good, bad, named = PAIRS[name]
    check(good).require()
    verdict = check(bad)
    assert verdict.status == "violated"
    assert [list(bad).index(operation) for operation in verdict.operations] == named
    with pytest.raises(HistoryViolation, match="is violated"):
        verdict.require()


def test_a_violation_in_a_long_history_names_few_operations():
    """A stale read after 2,000 writes names the write that it saw, the one after that, and the latest."""
    history = in_turn(*(("a", "write", value, None) for value in range(2000)), ("b", "read", None, 700))
    assert [each.argument for each in register(history).operations] == [700, 701, 1999, None]


@pytest.mark.parametrize("kind", [str, list])
def test_the_orders_of_appends_that_nobody_reads_are_one_state(kind):
    """Ten concurrent appends have millions of orders, and the read tells which one it was."""
    appends = [(0, 1, "a", "append", kind(digit), None) for digit in "0123456789"]
    for seen, status in ("3170925486", "holds"), ("317092548", "violated"):
        assert key_value(history_of(*appends, (2, 3, "b", "get", None, kind(seen))), budget=20_000).status == status


def test_a_small_budget_gives_undecided():
    """A search that is cut short never says that the property holds; nor does a run that nobody read back."""
    adds = [(number, 100, number, "add", 2**number, UNKNOWN) for number in range(12)]
    history = history_of(*adds, (101, 102, "b", "read", None, -1))
    blind = commits(*(f"wx{value}" for value in range(1, 9)), "ry0")
    assert counter(history).status == "violated"
    assert check_serializable(blind)
    unread = check_durable(in_turn(("b", "read", None, []), ("a", "add", 1, None)))
    for verdict in (counter(history, budget=100), check_serializable(blind, budget=40), unread):
        assert verdict.status == "undecided"
        assert not verdict
        with pytest.raises(Undecided):
            verdict.require()


@pytest.mark.parametrize("outcome", [UNKNOWN, FAILED], ids=["unknown", "failed"])
def test_a_history_in_which_nothing_has_succeeded_is_undecided(outcome):
    """Each checker would otherwise pass a system that never answers."""
    checks = {"write": register, "acquire": check_mutual_exclusion, "commit": check_serializable}
    for action, check in (checks | {"add": check_durable, "send": check_order}).items():
        assert check(iter(in_turn(("a", action, [], outcome)))).status == "undecided"


@pytest.mark.parametrize("check", [check_mutual_exclusion, check_serializable, check_durable, check_order])
def test_a_history_with_none_of_the_actions_of_a_checker_is_undecided(check):
    """Two processes hold this lock at once, but under other names."""
    history = in_turn(("a", "lock", None, None), ("b", "lock", None, None), ("a", "unlock", None, None))
    verdict = check(iter(history))
    assert verdict.status == "undecided"
    assert "the actions 'lock', 'unlock', which are not enough for this checker: record '" in verdict.reason


@pytest.mark.parametrize("check", [register, check_mutual_exclusion, check_serializable, check_durable, check_order])
def test_an_empty_history_is_undecided(check):
    """A program that hangs before its first call leaves one."""
    assert check(History()).status == "undecided"


def test_a_model_may_depend_on_the_order_of_a_dict():
    """Concurrent insertions lead to equal dicts, which are different states all the same."""

    def step(names, action, name):
        return (names | {name: 1}, None) if action == "insert" else (names, "".join(names))

    insertions = [(0, 1, name, "insert", name, None) for name in "xy"]
    for seen, status in ("xy", "holds"), ("yx", "holds"), ("x", "violated"):
        history = history_of(*insertions, (2, 3, "b", "list", None, seen))
        assert check_linearizable(history, Model({}, step)).status == status


def test_a_model_of_ones_own():
    """Any deterministic object can be a model, here a queue."""

    def step(queue, action, argument):
        return ([*queue, argument], None) if action == "push" else (queue[1:], queue[0] if queue else None)

    pushes = ("a", "push", 1, None), ("a", "push", 2, None)
    assert check_linearizable(in_turn(*pushes, ("b", "pop", None, 1)), Model([], step))
    assert not check_linearizable(in_turn(*pushes, ("b", "pop", None, 2)), Model([], step))


@pytest.mark.parametrize(
    ("check", "history", "message"),
    [
        (register, in_turn(("a", "get", None, None)), "no action 'get'"),
        (check_serializable, commits("wx1", "wx1"), "unique values"),
        (check_serializable, in_turn(("a", "commit", [["get", "x"]], None)), "not a step"),
        (check_durable, in_turn(("a", "add", 1, None), ("a", "add", 1, None)), "added twice"),
        (check_order, messages("a>1 b>1"), "sent twice"),
        (partial(check_mutual_exclusion, permits=0), History(), "at least 1"),
    ],
)
def test_a_history_that_cannot_be_checked_is_an_error(check, history, message):
    """A mistake in the test itself is neither a violation nor a success."""
    with pytest.raises(ValueError, match=message):
        check(history)


# Brute force


def serial_orders(history, *, real_time):
    """All orders of the successful operations with any of the unknown ones."""
    certain = [each for each in history if each.outcome == "ok"]
    unknown = [each for each in history if each.outcome == "unknown"]
    for count in range(len(unknown) + 1):
        for chosen in itertools.combinations(unknown, count):
            for order in itertools.permutations([*certain, *chosen]):
                if not real_time or all(b.completed > a.invoked for a, b in itertools.combinations(order, 2)):
                    yield order


def status_of(history, is_legal, reads):
    if not is_legal:
        return "violated"
    return "holds" if any(each.outcome == "ok" and reads(each) for each in history) else "undecided"


def random_histories(calls, size=6):
    """Histories of overlapping calls (process, action, argument, result), with all three outcomes."""
    row = st.tuples(
        st.integers(0, 12), st.integers(0, 5), calls, st.sampled_from([None] * 4 + [UNKNOWN] * 2 + [FAILED])
    )
    rows = row.map(lambda r: (r[0], r[0] + r[1], *r[2][:3], r[3] or r[2][3]))
    return st.lists(rows, max_size=size).map(lambda drawn: history_of(*drawn))


def call(action, argument=None, result=None, process=None):
    return st.tuples(*(st.none() if each is None else each for each in (process, st.just(action), argument, result)))


SMALL = st.integers(0, 2)
VALUES = st.none() | SMALL
LETTERS = st.sampled_from("ab")
CALLS = {
    REGISTER: call("read", None, VALUES)
    | call("write", SMALL)
    | call("swap", SMALL, VALUES)
    | call("cas", st.tuples(VALUES, SMALL), st.booleans()),
    COUNTER: call("read", None, st.integers(0, 4)) | call("add", st.integers(-1, 2), st.integers(0, 4)),
    KEY_VALUE: call("get", None, st.none() | st.text("ab", max_size=3))
    | call("put", LETTERS)
    | call("append", LETTERS)
    | call("delete")
    | call("setdefault", LETTERS, LETTERS),
    MODELS["queue"]: call("enqueue", SMALL) | call("dequeue", None, VALUES),
    MODELS["lock"]: call("acquire") | call("release"),
}
THOROUGH = settings(max_examples=effort.runs(150, 600))


@THOROUGH
@given(st.sampled_from(list(CALLS)).flatmap(lambda model: st.tuples(st.just(model), random_histories(CALLS[model]))))
def test_linearizability_agrees_with_brute_force(case):
    """The search finds an order exactly if one of all permutations is legal. A contradiction needs all its parts."""
    model, history = case

    def has_order(required):
        """The others may be left out, and return anything."""
        others = [each for each in history if each.outcome != "failed" and each not in required]

        def continues(state, left, before):
            if not any(each in required for each in left):
                return True
            for each in left:
                after, result = model.step(state, each.action, each.argument)
                is_legal = (each not in required or result == each.result) and not any(map(each.precedes, before))
                if is_legal and continues(after, [one for one in left if one is not each], [*before, each]):
                    return True
            return False

        return continues(model.initial, [*required, *others], [])

    verdict = check_linearizable(history, model)
    is_legal, blind = has_order([each for each in history if each.outcome == "ok"]), "write put append delete enqueue"
    assert verdict.status == status_of(history, is_legal, lambda each: each.action not in blind.split())
    if verdict.status == "violated":
        smallest = smallest_contradiction(history, model, verdict, 10**6)
        assert not has_order(smallest)
        assert all(has_order([one for one in smallest if one is not each]) for each in smallest)


@THOROUGH
@given(st.randoms(use_true_random=True), st.booleans())
def test_serializability_agrees_with_brute_force(random, strict):
    """The dependency graph has no cycle exactly if one of all permutations is a serial execution."""
    rows, written, values = [], {"x": [None], "y": [None]}, itertools.count(1)
    for _ in range(random.randint(1, 6)):
        steps = []
        for key in random.choices("xy", k=random.randint(1, 3)):
            if random.random() < 0.5:
                written[key].append(next(values))
                steps.append(["write", key, written[key][-1]])
            else:
                steps.append(["read", key, random.choice(written[key][-2:] + written[key][-1:])])
        start = 2 * len(rows) + random.randint(0, 4)
        outcome = random.choice([None] * 6 + [UNKNOWN] * 2 + [FAILED])
        rows.append((start, start + random.randint(0, 4), "p", "commit", steps, outcome))
    history = history_of(*rows)

    def is_legal(order):
        store = {}
        for kind, key, value in (step for transaction in order for step in transaction.argument):
            if kind == "write":
                store[key] = value
            elif store.get(key) != value:
                return False
        return True

    expected = any(map(is_legal, serial_orders(history, real_time=strict)))
    status = status_of(history, expected, lambda each: any(kind == "read" for kind, _, _ in each.argument))
    assert check_serializable(history, strict=strict).status == status


@THOROUGH
@given(random_histories(call("read", None, st.lists(SMALL, unique=True)), 4), st.lists(st.booleans(), min_size=3))
def test_durability_agrees_with_its_definition(history, acknowledged):
    """A violation is a pair of an acknowledgement or a read, and a later read that lacks one of its elements."""
    adds = [(-2, 4 * n, "a", "add", n, None if acknowledged[n] else UNKNOWN) for n in range(3)]
    reads = [(each.invoked, each.completed, "b", "read", None, each.result) for each in history if each.outcome == "ok"]
    done = [each for each in history_of(*adds, *reads)]
    lost = any(
        not set(a.result if a.action == "read" else [a.argument]) <= set(b.result)
        for a, b in itertools.permutations(done, 2)
        if a.completed < b.invoked and b.action == "read"
    )
    assert (check_durable(done).status == "violated") == lost


@THOROUGH
@given(st.lists(st.tuples(st.sampled_from("abc"), st.sampled_from(["acquire", "use"])), max_size=12), st.integers(1, 2))
def test_mutual_exclusion_agrees_with_its_definition(steps, permits):
    """At each instant, the holders are those that have acquired, and whose next step is a use."""

    def holds(process, instant):
        following = [action for who, action in steps[instant:] if who == process]
        return (process, "acquire") in steps[:instant] and following[:1] == ["use"]

    most = max(sum(holds(process, instant) for process in "abc") for instant in range(len(steps) + 1))
    history = in_turn(*((*step, None, None) for step in steps))
    expected = "holds" if most else "undecided"
    assert check_mutual_exclusion(history, permits=permits).status == (expected if most <= permits else "violated")


@THOROUGH
@given(st.randoms(use_true_random=True), st.booleans())
def test_order_agrees_with_its_definition(random, total):
    """Causal order by sets of causes, and total order by trying all permutations of the messages."""
    words, causes, past, delivered = [], [], {p: set() for p in "abc"}, {p: [] for p in "abc"}
    for process in random.choices("abc", k=14):
        waiting = [message for message in range(len(causes)) if message not in delivered[process]]
        if len(causes) < 4 and (not waiting or random.random() < 0.4):
            words.append(f"{process}>{(message := len(causes))}")
            causes.append(set(past[process]))
        elif waiting:
            words.append(f"{process}<{(message := random.choice(waiting))}")
            delivered[process].append(message)
        else:
            continue
        past[process] |= {message} | causes[message]
    pairs = [pair for own in delivered.values() for pair in itertools.combinations(own, 2)]
    expected = all(second not in causes[first] for first, second in pairs)
    if total:
        expected &= any(all(rank[a] < rank[b] for a, b in pairs) for rank in itertools.permutations(range(4)))
    assert bool(check_order(messages(" ".join(words)), total=total)) == expected


# Recording


@dataclasses.dataclass(frozen=True)
class Deposit:
    amount: object


class Withdrawal(msgspec.Struct, rename={"how_much": "amount"}):
    how_much: object


@attrs.frozen
class Secret:
    _code: int


class Color(enum.Enum):
    RED = "eA=="
    ONE = 1


DIFFERENT = [
    *(Secret(1), Secret(2)),
    *(None, 1, 1.0, True, Color.ONE, float("nan"), float("inf"), b"x", "eA==", Color.RED, [], {}, set(), [1], {1}),
    *({1: 2}, {"1": 2}, {"amount": 1}, Deposit(1), Withdrawal(1), Withdrawal([1]), Withdrawal({1}), {Deposit(1)}),
    *(Deposit(Deposit(1)), Deposit({"amount": 1}), datetime.date(2026, 1, 2), "2026-01-02", {"bytes": "eA=="}),
]


def test_different_values_stay_different(tmp_path):
    """A read returns the write of its own value and of no other: in memory, from a file, pickled and recorded again."""
    history = History(tmp_path / "history.jsonl")
    for key, (one, other) in enumerate(itertools.product(DIFFERENT, repeat=2)):
        history.record("a", "write", one, key=key)
        history.record("a", "read", key=key, result=other)
    history.close()
    loaded, again = History.load(tmp_path / "history.jsonl"), History()
    for each in pickle.loads(pickle.dumps(loaded)):
        again.record("a", each.action, each.argument, key=each.key, result=each.result)
    for operations in map(list, (history, loaded, again)):
        holds = [bool(register(operations[at : at + 2])) for at in range(0, len(operations), 2)]
        assert holds == [one is other for one, other in itertools.product(DIFFERENT, repeat=2)]


def test_a_model_may_see_only_json():
    """It reads a dataclass as a dict, and answers with a dict for a dataclass, and with a list for a set."""

    def step(total, action, argument):
        return (total := total + argument["amount"]), [{"amount": total}, [total, 0]]

    assert check_linearizable(in_turn(("a", "add", Deposit(8), (Deposit(8), {0, 8}))), Model(0, step))
    assert not check_linearizable(in_turn(("a", "add", Deposit(8), (Deposit(7), {0, 8}))), Model(0, step))
    assert not check_linearizable(in_turn(("a", "add", Deposit(8), (Deposit(8), {1, 8}))), Model(0, step))
    echo = Model(None, lambda state, action, argument: (state, {"1": "eA=="}))
    assert check_linearizable(in_turn(("a", "read", None, {1: b"x"})), echo)
    assert not check_linearizable(in_turn(("a", "read", None, {1: b"x", "1": b"x"})), echo)
    with pytest.raises(TypeError, match="unsupported"):
        History().invoke("a", "write", object())


def test_any_hashable_value_is_a_key(tmp_path):
    """Each is an object of its own, also in a file."""
    history, keys = History(tmp_path / "history.jsonl"), (1, True, "1", (1, "a"), b"1", Deposit(1), Color.RED)
    for key in keys * 2:
        history.record("a", "add", 1, key=key, result=1 + len(history) // len(keys))
    history.close()
    assert counter(history)
    assert counter(History.load(tmp_path / "history.jsonl"))
    assert [each.key for each in history][2:7] == [*keys[2:]]


def test_a_block_records_the_outcome_in_the_time_of_the_loop():
    """A block that ends is ok, one that is refused has failed, and any other error leaves the outcome unknown."""
    history = History()

    async def main(node):
        with history.invoke("a", "read") as operation:
            await asyncio.sleep(5)
            operation.ok((1, 2))
        with history.invoke("a", "write", 1):
            pass
        for error in (vsync.Refused, vsync.Excluded):
            with pytest.raises(error), history.invoke("a", "write", 2):
                raise error("no")

    simulate(main, nodes=1)
    read, *_ = history
    assert [each.outcome for each in history] == ["ok", "ok", "failed", "unknown"]
    assert (read.result, read.end - read.start) == ([1, 2], pytest.approx(5, abs=0.01))
    with pytest.raises(RuntimeError, match="only once"):
        read.fail()


def test_processes_share_a_file(tmp_path):
    """The file keeps the real-time order of all processes, also after one was killed in the middle of a record."""
    path = tmp_path / "history.jsonl"
    mine = History(path)
    read = mine.invoke("a", "read")
    script = "import sys, vsync.testing as t; h = t.History(sys.argv[1]); h.record('b', 'write', 1); h.invoke('b', 'x')"
    subprocess.run([sys.executable, "-c", script, path], check=True)
    path.write_bytes(path.read_bytes()[:-9])
    read.ok(1)
    mine.record("a", "read", result=None)
    other = History(path)
    assert len({mine.unique(), mine.unique(), other.unique()}) == 3
    mine.close()
    other.close()
    assert json.loads(path.read_text().splitlines()[0]) == json.loads(OPENED) | {"marks_end": True}
    first, write, second = history = History.load(path)
    assert (first.precedes(write), write.precedes(first), write.precedes(second)) == (False, False, True)
    assert register([first, write])
    assert not register(history)


OPENED = '{"event":"open","format":"vsync-history","version":1}\n'


@pytest.mark.parametrize(
    "line",
    [
        '{"event":"invoke","id":[0,1],"time":-12.5e-3,"process":"é\\u00e9","action":"w","key":1.5E+9,"argument":[true]}',
        '{"id": [0, 0], "time": -1.0e3, "result": {"a": [-0.1, null]}, "outcome": "ok", "event": "complete"}',
    ],
    ids=["invoke", "complete"],
)
def test_a_record_may_be_cut_short_anywhere(tmp_path, line):
    """It is skipped and listed, also if it ends inside a number or a character."""
    whole = b'{"event":"invoke","id":[0,0],"time":0,"process":"a","action":"r","key":null,"argument":null}'
    for length in range(1, len(line.encode())):
        (tmp_path / "file").write_bytes(OPENED.encode() + line.encode()[:length] + b"\n" + whole)
        history = History.load(tmp_path / "file")
        assert (len(history), history.cut_lines) == (1, (2,))


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "not a history"),
        (OPENED + '{"event":"truncated"}', "line 2 is not a record"),
        (OPENED + '{"event":"invoke","time":1..', "line 2 is not a record"),
        ("hello", "line 1 is not a record"),
        ('{"event":"open","format":"vsync-history","version":2}', "version 2"),
        ('{"event":"open","format":"vsync-history","version":1}\n{"event":"invoke"}', "line 2 is not a record"),
    ],
)
def test_a_file_of_another_kind_is_refused(tmp_path, text, message):
    """A damaged or foreign file is an error, never an empty history."""
    (tmp_path / "file").write_text(text)
    with pytest.raises(InputError, match=message):
        History.load(tmp_path / "file")


def test_the_wrong_result_is_named_and_not_a_right_one_that_returns_sooner():
    history, appends = History(), Model("", lambda value, action, text: (value + text, value + text))
    slow = history.invoke("a", "append", "a")
    history.invoke("b", "append", "b").ok("ab")
    slow.ok("ab")
    verdict = check_linearizable(history, appends)
    assert f"no order explains {slow}; after the longest order, the model returns 'a'" == verdict.reason
    assert (verdict.unexplained, verdict.operations) == (slow, (*history,))


def test_an_unknown_action_is_an_error_even_if_the_search_needs_no_such_operation():
    history = History()
    history.invoke(1, "wrte", 1)
    history.record(1, "read")
    with pytest.raises(ValueError, match="no action 'wrte'"):
        check_linearizable(history, REGISTER)


@pytest.mark.parametrize("initial", [frozenset({1}), enum.Enum("Door", "OPEN").OPEN, datetime.date(2000, 1, 1)])
def test_a_read_may_return_the_initial_value_of_a_built_in_model_whatever_its_type(initial) -> None:
    history = History()
    history.record("a", "read", result=initial)
    assert check_linearizable(history, Model(initial, REGISTER.step))


@pytest.mark.parametrize(("count", "status"), [(1, "holds"), (2, "violated")])
def test_a_model_may_return_a_dict_with_the_keys_that_were_recorded(count: int, status: str) -> None:
    """The history has only their form in JSON."""
    red = enum.Enum("Color", {"RED": "red"}).RED
    history = History()
    history.record(1, "read", result={red: count})
    assert check_linearizable(history, Model({red: 1}, lambda state, *_: (state, state))).status == status
