"""`SimulatedGroup` reports no correct callback application, and names the mistakes of a wrong one."""

from __future__ import annotations

import json
from random import Random

import attrs
import pytest

from support import effort
from support.callback_applications import Bank, Chat, Counter, Locks, Talker
from vsync.errors import InputError, LocalProtocolError, VsyncError
from vsync.sim.environment.moves import Multicast, move_as_json, move_from_json
from vsync.symbol_table import PRIMITIVE, SENDER, SESSION, TO, SymbolTable
from vsync.testing import ReplicasDiffer
from vsync.testing.callbacks import Application, Call, SimulatedGroup, faults
from vsync.testing.callbacks.cars import PRICES, Cars
from vsync.types import Address

CORRECT = {
    Counter: lambda pick: Call(pick(["add", "double"]), pick(["abcast", "uniform", "gbcast"])),
    Talker: lambda pick: Call(pick("?.")),
    Chat: lambda pick: Chat.say(pick("abc") * pick([1, 100])),
    Locks: lambda pick: Locks.request(pick("xy"), pick([True, False])),
    Bank: lambda pick: Bank.transfer(pick(range(9)), pick("ab"), pick(range(9))),
}


def run(application, seed: int) -> None:
    chance = Random(seed)
    group = SimulatedGroup(application, sites=chance.choice([1, 2, 3, 3, 3, 4, 5]))
    kinds = [faults.Ask, faults.ArriveEverywhere, *chance.choices(faults.Step.__args__, k=10)]
    for kind in chance.choices(kinds, k=chance.randint(5, 40)):
        drawn = {
            f.name: None if f.default is None and chance.random() < 0.5 else chance.randrange(6)
            for f in attrs.fields(kind)
        }
        faults.take(group, kind(**drawn | ({"call": CORRECT[application](chance.choice)} if "call" in drawn else {})))
    group.settle()


@pytest.mark.parametrize("application", CORRECT)
def test_a_correct_application_never_fails(application) -> None:
    """Each run has its own mix of steps."""
    first = 100_000 * [*CORRECT].index(application)
    for seed in effort.seeds(10, 150):
        run(application, first + seed)


def test_the_state_of_a_group_that_ended_before_the_welcome_is_not_compared() -> None:
    """The joiner does not get it at all, and joins the next group of that name."""
    group = SimulatedGroup(Talker, sites=4)
    for step in (
        faults.Join(site=0),
        faults.ArriveEverywhere(rounds=2, held_up=0),
        faults.CrashProcess(member=0),
        faults.CrashProcess(member=1),
        faults.Leave(member=0),
        faults.ArriveEverywhere(rounds=5),
        faults.Recover(),
        faults.CrashProcess(member=0),
    ):
        faults.take(group, step)
    group.settle()
    assert [str(joined) for _, joined in group.world.member_views] == ["g1.1.2"], "the first group has not ended"
    assert group.world.states.keys() == group.world.member_views.keys()
    assert len({replica.state() for replica in group.replicas().values()}) == 1


def test_a_group_that_is_created_again_is_not_compared_with_the_old_one() -> None:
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


def test_the_query_of_the_paper() -> None:
    """Five members answer the query `*price >9000` with: no, sometimes, sometimes, sometimes, yes."""
    group = SimulatedGroup(Cars, sites=5)
    first = group.members()[0]
    group.call(first, Cars.query("*price >9000", above=9000))
    group.settle()
    replies = []
    for process in group.view_of(first).members:
        replica = group.replicas()[process]
        assert isinstance(replica, Cars)
        ((_, rows),) = replica.answers.values()
        dearer = [PRICES[row] > 9000 for row in rows]
        replies.append("yes" if all(dearer) else "sometimes" if any(dearer) else "no")
    assert replies == ["no", "sometimes", "sometimes", "sometimes", "yes"]


class Letters(Application):
    """An application that stores all its messages."""

    def __init__(self, process: Address) -> None:
        super().__init__(process)
        self.letters: list[SymbolTable] = []

    def delivered(self, sender: Address, message: SymbolTable) -> list[Call]:
        assert message[SENDER] == sender
        self.letters.append(message)
        return []

    def state(self) -> bytes:
        return b""

    def restore(self, state: bytes) -> None:
        pass


def test_a_message_comes_with_what_its_site_knows_of_it() -> None:
    """A message names its sender, which no process can forge, not even when it forwards a message."""
    group = SimulatedGroup(Letters)
    one, two, three = group.members()
    order = SymbolTable.of({"price": 1.5, "for": three})
    group.call(one, Call(payload="hello"))
    group.call(one, Call(payload=order, kind="abcast"))
    group.settle()
    replica = group.replicas()[two]
    assert isinstance(replica, Letters)
    hello, received = replica.letters
    assert hello["text"] == "hello"
    assert received.without_system_fields() == order
    assert {each.name: each.value for each in received if each.is_system} == {
        SENDER: one, SESSION: 2, PRIMITIVE: "abcast", TO: (group.address,)
    }  # fmt: skip
    with pytest.raises(LocalProtocolError, match=r"only sites set system fields: call without_system_fields"):
        group.call(two, Call(payload=received))
    written = [line["payload"] for line in group.lines if line["event"] == "multicast"]
    assert written == ["hello", {"for:address": str(three), "price:float": 1.5}]


@pytest.mark.parametrize("payload", ["hello", SymbolTable.of({"price": 1.5})])
def test_a_multicast_is_replayed_with_its_message(payload: str | SymbolTable) -> None:
    """A multicast that is read from a trace equals the one that was made."""
    move = Multicast(process=Address.parse("1.1.1"), to=(Address.parse("g1.1.1"),), payload=payload)
    assert move_from_json(json.loads(json.dumps(move_as_json(move)))) == move


def test_a_call_of_a_non_member_is_refused() -> None:
    """A call for a process outside the group is refused, with a message that says so."""
    group = SimulatedGroup(Cars)
    stranger = group.sites()[0].process(9)
    with pytest.raises(InputError, match=r"1\.1\.9 is not a member of the group"):
        group.call(stranger, Cars.query("q", above=1))


async def coroutine(self, sender, message):
    pass


@pytest.mark.parametrize(("methods", "message"), [
    ({"__init__": lambda self, process: None}, r"test_group.py, line \d+: .*super\(\).__init__"),
    ({"__init__": lambda self: None}, r"def __init__\(self, process\)"),
    ({"state": lambda self: "0"}, r"line \d+: state\(\) returns str, not bytes: add .encode"),
    ({"log": [], "delivered": lambda self, *_: self.log.append(1), "state": lambda self: bytes(self.log),
      "restore": lambda self, state: None}, "share the class attribute Wrong.log"),
    ({"state": 0}, "rename that attribute"),
    ({"delivered": lambda self, message: None}, r"def delivered\(self, sender, message\)"),
    ({"delivered": lambda self, *_: "done"}, "a list of Calls"),
    ({"delivered": coroutine}, "is async"),
    ({"restore": lambda self, state: coroutine(self, None, state)}, r"restore\(\) returns .* never awaited"),
    ({"restore": lambda self, state: None}, r"restore\(\) does not restore everything"),
    ({"delivered": lambda self, *_: Call(5)}, "a str, bytes or a dict"),
    ({"delivered": lambda self, *_: Call("", "total")}, "unknown kind"),
    *(({name: lambda self, *_: {}["pears"]}, f"^'pears'\nWrong.{name} raised")
      for name in ("delivered", "installed", "state", "restore")),
])  # fmt: skip
def test_a_mistake_is_named(methods: dict, message: str) -> None:
    """An error of the application itself stays what it is."""

    def scenario():
        group = SimulatedGroup(type("Wrong", (Counter,), methods))
        group.call("1.1.1", Call("add"))
        group.join(group.sites()[0])
        group.settle()

    with pytest.raises((VsyncError, ReplicasDiffer, KeyError), match=message):
        scenario()


def test_a_dict_and_bytes_are_payloads() -> None:
    """A dict may have dicts and lists."""
    assert Call(b"x").payload.data == b"x"
    table = Call({"a": {"b": [1, 2]}, "none": []}).payload
    assert (table["a"]["b"], table["none"]) == ((1, 2), ())
    with pytest.raises(InputError, match="is not a Call"):
        SimulatedGroup(Counter).call("1.1.1", "add")


def test_members_that_answer_each_other_forever_are_reported() -> None:
    class Echo(Counter):
        def delivered(self, sender, message):
            return None if sender == self.process else Call("again")

    (group := SimulatedGroup(Echo)).call("1.1.1", Call("hello"))
    with pytest.raises(AssertionError, match="without end"):
        group.settle()


def test_a_group_gets_the_time_that_its_work_needs(monkeypatch: pytest.MonkeyPatch) -> None:
    """Neither a large state nor a long queue of multicasts is taken for an endless exchange."""

    class Padded(Counter):
        def state(self):
            return super().state().ljust(10_000)

    monkeypatch.setattr("vsync.testing.callbacks.group.ROUNDS_MAX", 50)
    assert len(SimulatedGroup(Padded).members()) == 3
    group = SimulatedGroup(Counter)
    for _ in range(50):
        group.call("2.1.1", Call("add", "gbcast"))
    group.settle()
    assert [each.value for each in group.replicas().values()] == [50] * 3


def test_recover_brings_back_what_has_crashed_before_it_adds_a_site() -> None:
    """Neither has a member until a process joins there."""
    group = SimulatedGroup(Cars)
    group.crash_site(group.sites()[2])
    for sites, members in (3, 2), (4, 2):
        faults.take(group, faults.Recover())
        group.settle()
        assert (len(group.sites()), len(group.members())) == (sites, members)


def test_a_wrong_address_does_not_go_unnoticed() -> None:
    """Otherwise a test would pass without the step that it is about."""
    group = SimulatedGroup(Cars)
    one, two, _ = group.members()
    with pytest.warns(UserWarning, match="not the address of a site"):
        group.arrive(one, two.at)
    with pytest.warns(UserWarning, match="not the address of a process"):
        group.leave(one.at)
    group.crash(one)
    with pytest.raises(InputError, match="not a member"):
        group.view_of(one)
