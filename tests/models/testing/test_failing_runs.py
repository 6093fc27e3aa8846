"""`vsync.testing` accuses no right application, and tells a failure so that it reads by itself."""

from __future__ import annotations

import asyncio
import json
import os
import re
from random import Random

import attrs
import pytest
from hypothesis import assume, settings
from hypothesis import strategies as st
from hypothesis.stateful import invariant

import vsync
from vsync.cli import main
from vsync.errors import InputError, VsyncError
from vsync.examples.bank import Bank
from vsync.examples.cars import Sold
from vsync.examples.chat import Chat
from vsync.examples.locks import Locks
from vsync.testing import Application, Call, ReplicasDiffer, SimulatedGroup, faults, search
from vsync.testing.machine import ApplicationMachine

RUNS = int(os.environ.get("VSYNC_RUNS_OF_RIGHT_APPLICATIONS", "30"))


class Counter(Application):
    value = 0

    def delivered(self, sender, message):
        self.value = self.value * 2 if message.text == "double" else self.value + 1

    def state(self):
        return str(self.value).encode()

    def restore(self, state):
        self.value = int(state)


class Talker(Counter):
    """It counts CBCASTs, and answers views and questions with more."""

    def installed(self, view):
        return Call("hello")

    def delivered(self, sender, message):
        self.value += 1
        if message.text == "?":
            yield Call("!")


RIGHT = {
    Counter: lambda pick: Call(pick(["add", "double"]), pick(["abcast", "uniform", "gbcast"])),
    Talker: lambda pick: Call(pick("?.")),
    Chat: lambda pick: Chat.say(pick("abc") * pick([1, 100])),
    Locks: lambda pick: Locks.request(pick("xy"), pick([True, False])),
    Bank: lambda pick: Bank.transfer(pick(range(9)), pick("ab"), pick(range(9))),
}


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def run(application, seed: int) -> None:
    chance = Random(seed)
    group = SimulatedGroup(application, sites=chance.choice([1, 2, 3, 3, 3, 4, 5]))
    kinds = [faults.Ask, faults.ArriveEverywhere, *chance.choices(faults.Step.__args__, k=10)]
    for kind in chance.choices(kinds, k=chance.randint(5, 40)):
        drawn = {
            f.name: None if f.default is None and chance.random() < 0.5 else chance.randrange(6)
            for f in attrs.fields(kind)
        }
        faults.take(group, kind(**drawn | ({"call": RIGHT[application](chance.choice)} if "call" in drawn else {})))
    group.settle()


@pytest.mark.parametrize("application", RIGHT)
def test_a_right_application_never_fails(application) -> None:
    """Each run has its own mix of steps."""
    first = 100_000 * [*RIGHT].index(application)
    for seed in range(first, first + RUNS):
        run(application, seed)


def test_the_state_of_a_group_that_ended_before_the_welcome_is_not_compared() -> None:
    """The newcomer then joins the next group of that name."""
    run(Talker, 100061)


def test_a_group_that_is_founded_anew_is_not_compared_with_the_old_one() -> None:
    """Both come to a view 2."""
    group = SimulatedGroup(Counter, sites=1)
    for step in (
        faults.Ask(member=0, call=Call("add")),
        faults.Join(site=0),
        *[faults.Leave(member=0)] * 2,
        *[faults.Join(site=0)] * 2,
    ):
        faults.take(group, step)
        group.settle()
    assert [each.value for each in group.replicas().values()] == [0, 0]


def test_a_site_that_crashes_in_a_step_takes_no_further_one() -> None:
    """It has two suspicions to withdraw."""
    group = SimulatedGroup(Counter, sites=5)
    for step in (
        *(faults.Suspect(site=4, suspected=k) for k in (0, 1)),
        faults.CrashSite(site=4, after=0),
        faults.Trust(site=4),
    ):
        faults.take(group, step)
    assert len(group.sites()) == 4


class CounterMachine(ApplicationMachine):
    application = Counter
    calls = st.builds(Call, st.sampled_from(["double", "add"]))


def test_a_failure_is_small_and_is_drawn_with_both_states(tmp_path, capsys) -> None:
    """The steps name the processes."""
    with pytest.raises(ReplicasDiffer, match=r"delivers '\w+' of \d.1.1 -> b'\d' +\| delivers") as caught:
        CounterMachine.search(settings(max_examples=500))
    story, where = caught.value.__notes__
    assert len(story.splitlines()[1:]) <= 8
    assert re.search(r"\d\.1\.\d multicasts 'double' by cbcast", story)
    assert main(["show", where.split()[-3], "-o", "page.html"]) == 1
    assert "The application fails. ReplicasDiffer" in capsys.readouterr().out
    assert caught.value.table[2][1].replace(">", "&gt;") in (tmp_path / "page.html").read_text(encoding="utf-8")


def test_a_run_that_is_discarded_leaves_no_trace_and_own_invariants_count(tmp_path) -> None:
    """Both are Hypothesis's own means."""

    class Choosy(CounterMachine):
        calls = st.just(Call("add"))

        def consistent(self, group):
            assume(len(group.members()) == 3)

    class Strict(Choosy):
        @invariant()
        def nothing_is_added(self):
            assert not any(each.value for each in self.group.replicas().values()), "it has counted"

    Choosy.search(settings(max_examples=15, stateful_step_count=5))
    assert not [*tmp_path.rglob("*.jsonl")]
    with pytest.raises(AssertionError, match="it has counted"):
        Strict.search(settings(stateful_step_count=3))


async def coroutine(self, sender, message):
    pass


@pytest.mark.parametrize(("methods", "said"), [
    ({"__init__": lambda self, process: None}, r"test_failing_runs.py, line \d+: .*super\(\).__init__"),
    ({"__init__": lambda self: None}, r"def __init__\(self, process\)"),
    ({"state": lambda self: "0"}, r"line \d+: expected bytes from state\(\); str came: add .encode"),
    ({"log": [], "delivered": lambda self, *_: self.log.append(1), "state": lambda self: bytes(self.log),
      "restore": lambda self, state: None}, "all share Wrong.log"),
    ({"state": 0}, "rename that attribute"),
    ({"delivered": lambda self, message: None}, r"def delivered\(self, sender, message\)"),
    ({"delivered": lambda self, *_: "done"}, "a list of Calls"),
    ({"delivered": coroutine}, "it is async"),
    ({"restore": lambda self, state: None}, r"restore\(\) does not restore all"),
    ({"delivered": lambda self, *_: Call(5)}, "a text, bytes or a dict"),
    ({"delivered": lambda self, *_: Call("", "total")}, "as kind"),
    *(({name: lambda self, *_: {}["pears"]}, f"^'pears'\nWrong.{name} has raised")
      for name in ("delivered", "installed", "state", "restore")),
])  # fmt: skip
def test_a_mistake_is_named(methods: dict, said: str) -> None:
    """An error of the application itself stays what it is."""

    def story():
        group = SimulatedGroup(type("Wrong", (Counter,), methods))
        group.call("1.1.1", Call("add"))
        group.join(group.sites()[0])
        group.settle()

    with pytest.raises((VsyncError, ReplicasDiffer, KeyError), match=said):
        story()


def test_a_dict_and_bytes_are_payloads() -> None:
    """A dict may have dicts and lists."""
    assert Call(b"x").payload.data == b"x"
    table = Call({"a": {"b": [1, 2]}, "none": []}).payload
    assert (table["a"]["b"], table["none"]) == ((1, 2), ())
    with pytest.raises(InputError, match="expected a Call"):
        SimulatedGroup(Counter).call("1.1.1", "add")


def seller(kind: str, state=Sold):
    async def sell(node):
        async with node.join("cars", state=(sold := state()), messages=int) as group:
            async for event in group:
                if isinstance(event, vsync.Message):
                    await asyncio.sleep(0.001)
                    sold.append(event.body)
                elif len(event.members) == 3:
                    await getattr(group, kind)(node.number)

    return sell


def test_an_async_application_is_searched_too(tmp_path) -> None:
    """The right one holds. CBCASTs need no fault to fail, and a state that is not loaded needs one."""

    class Forgetful(Sold):
        def load(self, data):
            self[:] = json.loads(data)[1:]

    search(seller("abcast"), runs=max(3, RUNS // 20))
    for wrong, steps in ((seller("cbcast"), 1), (seller("abcast", Forgetful), 2)):
        with pytest.raises(ReplicasDiffer, match=r"reads view \d+ -> .*\|") as caught:
            search(wrong)
        *_, story, where = caught.value.__notes__
        assert len(story.splitlines()[1:]) == steps
        assert main(["show", where.split()[-3], "-o", "page.html"]) == 1


def test_members_that_return_are_compared() -> None:
    """Each leaves when it has all three numbers."""

    async def sell(node, kind):
        async with node.join("cars", state=(sold := Sold()), messages=int) as group:
            async for event in group:
                if isinstance(event, vsync.Message):
                    sold.append(event.body)
                elif len(event.members) == 3:
                    await getattr(group, kind)(node.number)
                if len(sold) >= 3:
                    return

    search(lambda node: sell(node, "abcast"), runs=3)
    with pytest.raises(ReplicasDiffer):
        search(lambda node: sell(node, "cbcast"), faults=0)


def test_a_search_that_can_find_nothing_says_so() -> None:
    with pytest.warns(UserWarning, match="no states"):
        search(lambda node: asyncio.sleep(0), runs=1, faults=0)
    with pytest.raises(InputError, match="async def"):
        search(lambda node: None, faults=0)
    with pytest.raises(InputError, match="rename it"):
        type("Typo", (ApplicationMachine,), {"application": Counter, "call": st.just(Call("add"))}).search()


@pytest.mark.parametrize("condition", [lambda *_: False, lambda *_: pytest.fail("no")])
def test_a_condition_may_fail_without_assert(condition) -> None:
    with pytest.raises((AssertionError, pytest.fail.Exception), match="The run:"):
        type("Never", (ApplicationMachine,), {"application": Counter, "consistent": condition}).search()


def test_members_that_answer_each_other_for_ever_are_told_so() -> None:
    class Echo(Counter):
        def delivered(self, sender, message):
            return None if sender == self.process else Call("again")

    (group := SimulatedGroup(Echo)).call("1.1.1", Call("hello"))
    with pytest.raises(AssertionError, match="without end"):
        group.settle()
