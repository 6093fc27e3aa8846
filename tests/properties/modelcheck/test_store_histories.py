"""TLC checks client histories against `Store`, agrees with the Python checker, and names what it cannot explain."""

import asyncio
import contextlib
import logging
from collections import Counter
from random import Random

import attrs
import pytest

from support.client_histories import MODELS, corrupt, generate, write
from support.command_line import CommandLine, unwrapped
from support.effort import runs, seed, seeds
from vsync import tools
from vsync.check.histories.values import hashable
from vsync.check.histories.verdict import evidence_optional
from vsync.cli.traces import histories_by_spec
from vsync.modelcheck.validation.histories import StoreVerdict, check_with_store, traces_of
from vsync.testing import COUNTER, KEY_VALUE, REGISTER, History, Model, check_linearizable, simulate
from vsync.testing.campaign.workloads import WORKLOADS


@pytest.fixture
def vsync(capsys):
    return CommandLine(capsys)


def by_tlc(cases, **bounds):
    """TLC's verdict on each case (model, operations)."""
    return check_with_store([traces_of(operations, model.initial, hashable) for model, operations in cases], **bounds)


def compare(cases):
    """Assert that both checkers have the same verdict on each case, and return these."""
    found = []
    for (model, operations), verdict in zip(cases, by_tlc(cases), strict=True):
        assert not verdict.gave_up
        with evidence_optional():
            found.append(check_linearizable(operations, model).status)
        assert found[-1] == ("violated" if verdict.unexplained else "holds"), [*map(str, operations)]
    print(f"\n{sum(len(operations) for _, operations in cases):,} operations: {dict(Counter(found))}")
    return found


def sequential(text, path=None):
    """A history of one key. Each step is `action argument result`, with `-` for none, and `?` for no reply."""
    history = History(path)
    for step in text.split(";"):
        action, *values = step.split()
        argument, result = (None if each == "-" else each for each in values)
        operation = history.invoke("watcher" if action == "watch" else "client", action, argument)
        if result != "?":
            operation.ok(result)
    history.close()
    return list(history)


@pytest.mark.long
@pytest.mark.java
def test_both_checkers_agree_on_random_histories():
    """Of all five data types, with calls that fail or never return, and with one wrong result."""
    chance, names = Random(seed()), ["register", "counter", "key-value", "queue", "lock"] * runs(2, 20)
    good = [(MODELS[name], generate(name, chance, length_max=16 if name == "queue" else 30)) for name in names]
    found = compare([*good, *((model, corrupt(operations, chance)) for model, operations in good)])
    assert set(found[: len(good)]) == {"holds"}
    assert found.count("violated") > len(good) // 3


async def total_failures(cluster):
    """All nodes lose power twice while calls are in flight, and each time another one loses its disk."""
    for number in (1, 3):
        await asyncio.sleep(4.005)
        cluster.crash(*cluster.numbers)
        await cluster.lose_files(number)
        cluster.start(*cluster.numbers)
        await asyncio.sleep(4)
    cluster.crash(*cluster.numbers)


def run_watched_map(seed):
    """Each node puts, gets and watches one key of a logged map."""
    history = History()

    async def main(node):
        service, name = tools.Service(node, "map"), f"n{node.number}/{history.unique()}"
        values = tools.Map(service, "values", str)
        tools.Recovery(service)

        async def watch():
            async for change in values.watch():
                history.record(name, "watch", key=change.key, result=change.value)

        async with service, asyncio.TaskGroup() as tasks:
            tasks.create_task(watch())
            while True:
                await asyncio.sleep(1 - asyncio.get_running_loop().time() % 1)
                with contextlib.suppress(tools.CallFailed):
                    with history.invoke(name, "get", key="k") as operation:
                        operation.ok(await values.get("k"))
                    with history.invoke(name, "put", value := history.unique(), key="k"):
                        await values.put("k", value)

    simulate(main, seed=seed, faults=total_failures, seconds=60, directories=True)
    return list(history)


def run_counter(seed):
    """The campaign's workload on a logged counter."""
    workload = WORKLOADS["counter"](Random(seed), History())
    simulate(workload.main, seed=seed, faults=total_failures, seconds=60, directories=True)
    return workload.operations("add", "read")


@pytest.mark.long
@pytest.mark.java
def test_histories_of_simulated_nodes(caplog):
    """With their watches, they are behaviors of `Store` across total failures and lost disks, unless corrupted."""
    caplog.set_level(logging.CRITICAL, "vsync")
    chance = Random(seed())
    watched = [*map(run_watched_map, seeds(1, 4))]
    good = [(KEY_VALUE, [each for each in history if each.action != "watch"]) for history in watched]
    good += [(COUNTER, run_counter(each)) for each in seeds(1, 4)]
    for _, operations in good:
        assert any(each.outcome == "ok" and each.start > 12.01 for each in operations), "it did not restart twice"
    assert any(each.outcome == "unknown" for _, operations in good for each in operations)
    found = compare([*good, *((model, corrupt(operations, chance)) for model, operations in good for _ in range(2))])
    assert set(found[: len(good)]) == {"holds"}
    assert "violated" in found

    events = [each for each in watched[0] if each.action == "watch"]
    repeated = attrs.evolve(events[-1], result=events[0].result)
    goes_back = [repeated if each is events[-1] else each for each in watched[0]]
    verdicts = by_tlc([(KEY_VALUE, each) for each in (goes_back, *watched)])
    assert verdicts == [StoreVerdict(unexplained=repeated), *[StoreVerdict()] * len(watched)]


FAULTS = {
    "correct": ("put a -; put b ?; get - a; watch - a; watch - b; get - b", None),
    "late-watch": ("put a -; put b -; get - b; watch - a; watch - b", None),
    "lost-write": ("put a -; get - -; get - -", 1),
    "stale-read": ("put a -; put b -; get - a", 2),
    "read-then-lost": ("put a -; put b ?; get - b; get - a", 3),
    "applied-twice": ("append a ?; get - a; get - aa", 2),
    "watched-then-lost": ("put a -; put b ?; watch - b; get - a", 3),
    "watch-goes-back": ("put a -; put b -; watch - b; watch - a", 3),
    "watch-from-the-future": ("watch - a; put a -", 0),
    "watch-repeats": ("put a -; watch - a; watch - a", 2),
    "watch-invents-a-deletion": ("watch - -; get - -", 0),
    "only-a-watch": ("watch - a", 0),
    "odd-text": ('append "\\é -; append %22 -; get - "\\é%22', None),
}
"""Histories, each with the index of the first operation that is wrong."""


@pytest.mark.java
def test_the_command_names_the_operation_that_store_cannot_explain(vsync, tmp_path):
    """The Python checker knows no watches, so it is no disagreement that it accepts their faults."""
    operations = {name: sequential(text, tmp_path / name) for name, (text, _) in FAULTS.items()}
    assert vsync("check", "--model", "map", "--spec", "--json", *(tmp_path / name for name in FAULTS)) == 1
    for (name, (_, wrong)), entry in zip(FAULTS.items(), vsync.json["files"], strict=True):
        loaded = History.load(tmp_path / name)
        named = None if wrong is None else f"line {loaded.line_of([*loaded][wrong])}: {operations[name][wrong]}"
        assert (entry["spec"]["unexplained"], entry["spec"]["disagreement"]) == (named, None), name
        assert entry["verdict"] == ("holds" if wrong is None else "violated"), name


@pytest.mark.java
def test_values_keep_their_types_and_a_search_may_give_up():
    """Then there is no verdict, and the history is not called wrong."""
    values = [1, True, 1.0, "1", b"1", [1], {"a": 1}, {1}, 2**40, -1, None, '"', "%22;"]
    cases = []
    for value, other in zip(values, [*values[1:], values[0]], strict=True):
        for result in (value, other):
            history = History()
            history.record(1, "write", value)
            history.record(1, "read", result=result)
            cases.append((REGISTER, history))
    long = sequential("; ".join(["put a -"] * 10))
    *verdicts, last = by_tlc([*cases, (KEY_VALUE, long)], states_max=20)
    assert [bool(each.unexplained) for each in verdicts] == [False, True] * len(values)
    assert last.unexplained is None
    assert "needs more than 20 states" in last.gave_up


def concurrent_adds(history):
    for operation in [history.invoke(client, "add", 0) for client in range(9)]:
        operation.ok(0)


@pytest.mark.parametrize(
    ("model", "record", "advice"),
    [
        ("counter", lambda h: [h.record(1, "read", result=0) for _ in range(301)], "301 operations"),
        ("counter", lambda h: [h.record(1, "read", key=key, result=0) for key in range(5001)], "5,001 operations"),
        ("register", lambda h: h.record(1, "swap", "a" * 2_000_000), "too long for TLC"),
        ("counter", concurrent_adds, "has 9 updates at once"),
        ("counter", lambda h: h.record(1, "add", 0.5, result=0.5), "adds only integers"),
        ("counter", lambda h: h.record(1, "add", 2**31, result=2**31), "32 bits"),
        ("map", lambda h: [h.record(1, "get"), h.record(1, "append", "a"), h.record(1, "put", 1)], "appends only if"),
    ],
)
def test_what_tlc_cannot_check_is_refused_before_it_starts(vsync, tmp_path, monkeypatch, model, record, advice):
    """The verdict of the Python checker is still shown, but the exit code says that the check is incomplete."""
    monkeypatch.setenv("VSYNC_JAVA", "no-such-java")
    record(history := History(tmp_path / "history"))
    history.close()
    assert vsync("check", "--model", model, "--spec", tmp_path / "history") == 2
    said = unwrapped(vsync.out)
    assert "linearizability holds" in said
    assert advice in said
    assert "leave out --spec" in said


@pytest.mark.java
def test_the_verdict_on_watches_of_several_keys_is_for_each_key(vsync, tmp_path):
    """This watch goes back in time, which no single key shows. So the history is no behavior of Store."""
    history = History(tmp_path / "history")
    for key in "xy":
        history.record("client", "put", 1, key=key)
    for key in "yx":
        history.record("watcher", "watch", key=key, result=1)
    history.close()
    vsync("check", "--model", "map", "--spec", tmp_path / "history")
    assert "it has not checked the order of watch events across keys" in unwrapped(vsync.out)


def test_watches_are_never_skipped(vsync, tmp_path):
    """Without TLC, a history that has any is undecided."""
    sequential("put a -; watch - b", tmp_path / "history")
    assert vsync("check", "--model", "map", tmp_path / "history") == 2
    assert "add --spec" in unwrapped(vsync.out)


@pytest.mark.java
def test_a_prefix_and_a_disagreement(vsync, tmp_path, monkeypatch):
    """A read that ends after the prefix may have seen a later write. A Python checker with a bug is reported."""
    history = History()
    history.record(1, "write", 1)
    read = history.invoke(2, "read")
    history.record(1, "write", 2)
    read.ok(2)
    write(list(history), tmp_path / "good")
    sequential("write a -; read - -; read - -", tmp_path / "bad")
    blind = Model(None, lambda state, action, argument: (None, None))
    monkeypatch.setattr(
        histories_by_spec, "check_linearizable", lambda calls, *_, **__: check_linearizable(calls, blind)
    )
    assert vsync("check", "--model", "register", "--spec", "--prefix", "4", "--json", tmp_path) == 1
    bad, good = (each["spec"] for each in vsync.json["files"])
    assert (good["verdict"], good["reason"]) == ("holds", "TLC accepts the history up to line 4 as a behavior of Store")
    assert "the Python checker and TLC disagree" in bad["reason"]


@pytest.mark.java
def test_tlc_names_the_line_of_a_stale_read_in_edn(vsync, tmp_path):
    """Jepsen's format is checked like our own."""
    (history := tmp_path / "history.edn").write_text(
        "{:process 0, :type :invoke, :f :write, :value 1}\n"
        "{:process 0, :type :ok, :f :write, :value 1}\n"
        "{:process 0, :type :invoke, :f :write, :value 2}\n"
        "{:process 0, :type :ok, :f :write, :value 2}\n"
        "{:process 1, :type :invoke, :f :read, :value nil}\n"
        "{:process 1, :type :ok, :f :read, :value 1}\n"
    )
    assert vsync("check", "--model", "register", "--spec", history) == 1
    assert "no behavior of Store explains line 5: 1: read() -> 1" in unwrapped(vsync.out)
