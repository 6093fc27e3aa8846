"""A run of a `Specification` accepts exactly the steps that the next-state relation allows, and says why not."""

import enum
import os
import signal
import subprocess
import sys
import threading
from collections import deque, namedtuple
from dataclasses import dataclass

import pytest

from vsync.errors import EngineError, InputError
from vsync.modelcheck.evaluator import client, wording
from vsync.testing import Undecided
from vsync.tla import Specification, session

pytestmark = pytest.mark.java

FILES = {
    "Clock.tla": "EXTENDS Naturals\nVARIABLE now\nTick(by) == now' = now + by",
    "Bank.tla": r"""EXTENDS Naturals, Sequences, TLC
CONSTANTS Owner, Nil, Sample
VARIABLES pending, balance, clock, locked
C == INSTANCE Clock WITH now <- clock
Init == pending = <<>> /\ balance = 0 /\ clock = 0 /\ locked = FALSE
Same == UNCHANGED <<pending, balance, clock, locked>>
Pay(n) == pending' = Append(pending, n) /\ UNCHANGED <<balance, clock, locked>>
Settle == pending # <<>> /\ balance' = balance+Head(pending) /\ pending' = Tail(pending) /\ UNCHANGED <<clock, locked>>
Lock(code) == locked' = TRUE /\ UNCHANGED <<pending, balance, clock>>
Gamble == \E luck \in 1..3 : balance' = luck /\ UNCHANGED <<pending, clock, locked>>
Greet(o) == Same
Ignore(o) == Same
Visit(o) == CASE o = "nobody" -> Ignore(o) [] OTHER -> Greet(o)
Pair(a, b) == Same
Faulty == balance' = Head(pending) /\ UNCHANGED <<pending, clock, locked>>
Think == (\A a, b \in 0..1000000 : a + b + clock >= 0) /\ Same
Next == /\ ~ locked
        /\ \/ \E n \in Nat : Pay(n)
           \/ Settle \/ Gamble \/ Faulty \/ Think
           \/ \E k \in 1..9 : Lock(2 * k)
           \/ (\E d \in {1, 2} : C!Tick(d)) /\ UNCHANGED <<pending, balance, locked>>
           \/ \E o \in {Owner, "nobody"} : Visit(o)
           \/ \A a \in {1} : Pair(a, 2)
Early == clock < 4
Values == [owner |-> Owner, nil |-> Nil, set |-> {1, 2}, pair |-> <<TRUE, "日本">>, map |-> (2 :> [x |-> 0])]
Given == Sample""",
}
SAMPLE = {
    "least": -(2**31),
    "nested": {frozenset({1}): [None, "ada", 'a "b"\n']},
    "many": dict.fromkeys(range(2, 900), 0),
}
Point = namedtuple("Point", "x")
Name = enum.Enum("Name", "ada")


@dataclass
class Values:
    owner: Name = Name.ada
    nil: None = None
    set: range = range(1, 3)
    pair: tuple = (True, "日本")
    map: object = None


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder = tmp_path_factory.mktemp("bank")
    for name, body in FILES.items():
        (folder / name).write_text(f"---- MODULE {name[:-4]} ----\n{body}\n====\n", encoding="utf-8")
    (folder / "Bank.cfg").write_text("CONSTANTS Owner = ada Nil = nil Sample = 0\nINVARIANT Early\nSYMMETRY None")
    return folder


@pytest.fixture(scope="module")
def bank(folder):
    bank = Specification(folder / "Bank.tla", constants={"Nil": None, "Sample": SAMPLE}, unrecorded=["Settle"])
    yield bank
    bank._close()


def rejection(run, *step):
    with pytest.raises(AssertionError) as caught:
        run.step(*step)
    return str(caught.value)


def test_the_bounds_and_guards_around_an_action_apply(bank):
    """An argument need only be in its set, which may be infinite. One that Next computes must be that value."""
    run = bank.start()
    run.step("Pay", {"n": 10**6})
    assert "n \\in Nat\n  n is -1" in rejection(run, "Pay", {"n": -1})
    assert "code = 2 * k" in rejection(run, "Lock", {"code": 7})
    run.step("Lock", {"code": 14})
    assert "~ locked" in rejection(run, "Pay", {"n": 1})


def test_only_the_arm_of_a_case_that_applies_can_be_taken(bank):
    run = bank.start()
    run.step("Greet", {"o": "ada"})
    run.step("Ignore", {"o": "nobody"})
    assert '~ (o = "nobody")' in rejection(run, "Greet", {"o": "nobody"})
    assert 'o = "nobody"' in rejection(run, "Ignore", {"o": "ada"})


def test_what_is_not_named_is_the_choice_of_the_code(bank):
    """All alternatives are kept until a variable decides. A variable of an `\\E` in the action can be named too."""
    run = bank.start()
    run.step("Gamble")
    assert "can be in 3 states" in rejection(run, "Visit", {}, {"balance": 4})
    run.step("Visit", {}, {"balance": 2})
    assert "the specification has 2\n  the code has 3" in rejection(run, "Visit", {}, {"balance": 3})
    assert "balance differs" in rejection(run, "Gamble", {"luck": 1}, {"balance": 2})


def test_code_that_has_changed_nothing_may_have_declined_the_step(bank):
    assert "If it may decline this step" in rejection(bank.start(), "Tick", {"by": 1}, {"clock": 0})
    assert "decline" not in rejection(bank.start(), "Tick", {"by": 1}, {"clock": 2})


def test_unrecorded_steps_happen_before_and_after_any_step(bank):
    run = bank.start()
    run.step("Pay", {"n": 5}, {"pending": [5]})
    run.step("Pay", {"n": 6}, {"balance": 11})
    assert "pending differs" in rejection(run, "Pay", {"n": 1}, {"pending": [5, 1]})


def test_invariants_are_checked_after_each_step_also_of_an_instance(bank):
    run = bank.start()
    run.step("Tick", {"by": 2}, {"clock": 2})
    told = rejection(run, "Tick", {"by": 2})
    assert "violates its own invariant Early after the step Tick(by=2)" in told
    assert "clock < 4\n  clock is 4" in told


def test_python_values_are_those_that_the_manual_lists(bank):
    """`True` is not 1, and a list is no set, although the first two are equal in Python."""
    run = bank.start({"Values": Values(map={2: Point(0)}), "Given": SAMPLE, "pending": deque()})
    assert "clock differs" in rejection(run, "Tick", {"by": 1}, {"clock": True})
    assert "pending differs" in rejection(run, "Pay", {"n": 1}, {"pending": {1}})
    assert '"日本"' in rejection(run, "Visit", {}, {"Values": Values(map={2: Point(1)})})


@pytest.mark.parametrize(
    ("step", "words"),
    [
        (("Pai",), "Next has no action Pai: its nearest are Pa"),
        (("Pay", {"m": 1}), r"neither a parameter nor a choice \\E called m"),
        (("Pay", {"n": 1}, {"balanse": 1}), "balanse is neither a variable nor a definition"),
        (("Pay",), "cannot try each n in Nat"),
        (("Pay", {"n": "one"}), 'cannot tell whether n = "one" is in its set'),
        (("Pair",), "cannot be taken apart"),
        (("Faulty",), r"TLC cannot evaluate the step Faulty: .*Head.* \(Bank.tla, line 16\)"),
        (("Pay", {"n": 0.5}), "0.5 has no equivalent in TLA"),
        (("Pay", {"n": 2**31}), "does not fit"),
        (("Pay", {"n": {Name.ada: 1, "ada": 2}}), "two keys that are equal"),
    ],
)
def test_a_mistake_in_a_step_is_no_verdict(bank, step, words):
    with pytest.raises(InputError, match=words):
        bank.start().step(*step)


def test_a_run_survives_when_the_states_of_others_are_forgotten(bank, monkeypatch):
    monkeypatch.setattr(session, "GROWTH_BYTES_MAX", 0)
    first, second = bank.start(), bank.start()
    first.step("Tick", {"by": 1})
    second.step("Tick", {"by": 2})
    first.step("Tick", {"by": 2}, {"clock": 3})
    bank.start().step("Tick", {"by": 1}, {"clock": 1})


@pytest.mark.long
@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_forked_process_has_a_jvm_of_its_own(bank):
    run = bank.start()
    if (child := os.fork()) == 0:
        try:
            bank.start().step("Pay", {"n": 77})
            bank._close()
            os._exit(0)
        finally:
            os._exit(1)
    assert os.waitpid(child, 0)[1] == 0
    run.step("Pay", {"n": 78})


def test_an_evaluation_that_takes_too_long_is_undecided(bank, monkeypatch):
    run = bank.start()
    monkeypatch.setattr(client, "SECONDS_MAX", 0.3)
    with pytest.raises(Undecided, match="Bank is undecided at the step Think"):
        run.step("Think")
    with pytest.raises(EngineError, match="start another run"):
        run.step("Gamble")


@pytest.mark.long
def test_ctrl_c_ends_the_jvm_and_removes_its_folder(bank):
    run = bank.start()
    evaluator = bank._running().evaluator
    threading.Timer(0.2, os.kill, (os.getpid(), signal.SIGINT)).start()
    with pytest.raises(KeyboardInterrupt):
        run.step("Think")
    assert evaluator._process.poll() is not None
    assert not evaluator._scratch.exists()


@pytest.mark.parametrize(
    ("configuration", "constants", "words"),
    [
        ("CONSTANTS Owner = nobody", {}, 'both the model value nobody and the string "nobody"'),
        ("", {"Ownr": 1}, "did you mean Owner"),
    ],
)
def test_constants_that_would_be_misunderstood_are_refused(folder, tmp_path, configuration, constants, words):
    (tmp_path / "Other.cfg").write_text(configuration)
    with pytest.raises(InputError, match=words):
        Specification(folder / "Bank.tla", config=tmp_path / "Other.cfg", constants=constants).start()


@pytest.fixture(scope="module")
def ring(tmp_path_factory):
    path = tmp_path_factory.mktemp("ring") / "Ring.tla"
    path.write_text(r"""---- MODULE Ring ----
EXTENDS Naturals
VARIABLES busy, colour
Init == busy = [i \in 0..1 |-> TRUE] /\ colour = "white"
Pass(i) == (~ busy[i] \/ colour = "grey" \/ colour = "black") /\ UNCHANGED <<busy, colour>>
Paint == UNCHANGED busy /\ ((colour = "grey" /\ colour' = "black") \/ (~ busy[0] /\ colour' = "grey"))
Rest == UNCHANGED busy /\ ((colour = "white" /\ ~ busy[1] /\ colour' = "grey") \/ (colour = "grey" /\ colour' = "red"))
Idle == \A i \in 0..1 : ~ busy[i]
End == (colour = "red" \/ (colour = "white" /\ Idle)) /\ UNCHANGED <<busy, colour>>
Next == End \/ Paint \/ Rest \/ \E i \in 0..1 : Pass(i)
====""")
    ring = Specification(path)
    yield ring
    ring._close()


@pytest.mark.parametrize(
    ("step", "told"),
    [
        (("Pass", {"i": 1}), [r'~ busy[i] \/ colour = "grey" \/ colour = "black"', "busy[i] is TRUE", 'is "white"']),
        (("Paint",), [r'(colour = "grey" /\ ', r"\/ (~ busy[0]", "busy[0] is TRUE", 'colour is "white"']),
        (("Rest",), ["line 7):\n    ~ busy[1]\n"]),
        (("End",), [r'colour = "red" \/ (colour = "white" /\ Idle)', "Ring!Idle (Ring.tla, line 8):\n    ~ busy[i]"]),
    ],
)
def test_a_false_disjunction_is_told_whole_unless_one_of_its_actions_comes_further(ring, step, told):
    with pytest.raises(AssertionError) as caught:
        ring.start().step(*step)
    assert [each for each in told if each not in str(caught.value)] == []
    assert str(caught.value).count("This is false") == 1 + (step == ("End",))


def test_a_list_for_a_function_from_zero_is_told_at_the_start_with_its_remedy(ring):
    with pytest.raises(AssertionError, match=r"at the start\.\nThe variable busy differs:\n.*\n.*\n.* use a dict"):
        ring.start({"busy": [True, True]})


@pytest.fixture(scope="module")
def lamp(tmp_path_factory):
    """Its SPECIFICATION has the `Next` of an instance, in which a conjunct with names of its own comes first."""
    folder = tmp_path_factory.mktemp("lamp")
    (folder / "Dimmer.tla").write_text(r"""---- MODULE Dimmer ----
EXTENDS Naturals
VARIABLES level, time
Day == time = 0 /\ time' = 1
Night == time = 1 /\ time' = 0
Never == time = 2 /\ time' = 0
Up == level < 1 /\ level' = level + 1
Order(m) == level' = level
Next == /\ Day \/ Night \/ Never
        /\ \/ Up
           \/ \E m \in [at : 1..2, type : {"dim"}] \cup [at : {"dusk"}, type : {"off"}] : Order(m)
====""")
    (folder / "Lamp.tla").write_text(r"""---- MODULE Lamp ----
EXTENDS Naturals
VARIABLES level, time
D == INSTANCE Dimmer
Up == level' = level + 1 /\ UNCHANGED time
Next == Up
Spec == level = 0 /\ time = 0 /\ [][D!Next]_<<level, time>>
====""")
    (folder / "Lamp.cfg").write_text("SPECIFICATION Spec")
    lamp = Specification(folder / "Lamp.tla")
    yield lamp
    lamp._close()


def test_the_relation_is_that_of_the_specification_and_not_another_of_its_name(lamp):
    run = lamp.start()
    run.step("Up")
    assert "level < 1" in rejection(run, "Up")


def test_an_action_beside_another_choice_can_be_named(lamp):
    run = lamp.start()
    run.step("Up", {}, {"time": 1})
    run.step("Night", {}, {"time": 0})


def test_an_argument_is_not_rejected_because_tlc_cannot_compare_it(lamp):
    run = lamp.start()
    run.step("Order", {"m": {"at": "dusk", "type": "off"}})
    run.step("Order", {"m": {"at": 2, "type": "dim"}})
    assert "does not allow" in rejection(run, "Order", {"m": {"at": "dawn", "type": "off"}})


def test_the_difference_of_long_values_keeps_its_quotes_and_omits_what_is_empty():
    common = ", ".join(f'[kind |-> "c", n |-> {n}]' for n in range(9))
    one, other = f'("b" :> {{{common}}})', f'[b |-> {{{common}, [kind |-> "m", n |-> ann]}}]'
    assert list(wording.compared("one", one, "the other", other)) == [
        '  at [b], only the other has {[kind |-> "m", n |-> ann]}'
    ]


@pytest.mark.parametrize("form", ['"%s"', '("%s" :> 1)', '[text |-> "%s"]', "SUBSET {%s}"])
def test_the_difference_of_huge_values_is_brief(form):
    lines = list(wording.compared("one", form % ("x" * 9000 + "a"), "the other", form % ("x" * 9000 + "b")))
    assert len("".join(lines)) < 2000
    assert lines[0].partition(" has ")[2] != lines[1].partition(" has ")[2]


@pytest.fixture(scope="module")
def desk(tmp_path_factory):
    """Its SPECIFICATION comes from an instance, and it has an axiom that TLC cannot evaluate."""
    folder = tmp_path_factory.mktemp("desk")
    (folder / "Desk.tla").write_text(r"""---- MODULE Desk ----
EXTENDS Naturals, Sequences, TLC
CONSTANT Jobs
VARIABLES queue, a, b
Init == queue = <<>> /\ a = 0 /\ b = 0
Join(n) == queue' = Append(queue, n) /\ UNCHANGED <<a, b>>
Serve(n) == queue # <<>> /\ a' = n /\ queue' = Tail(queue) /\ UNCHANGED b
Skip(n) == UNCHANGED <<queue, a, b>>
Share(n) == a' = n /\ b' = n /\ UNCHANGED queue
Draw(n) == a' = n /\ b' = n /\ UNCHANGED queue
Move(from, to) == a' = from /\ b' = to /\ UNCHANGED queue
HasWork == \E j \in Jobs : \E h \in Jobs : j > h
Start == HasWork /\ (\E j \in Jobs : j > a) /\ \E j \in Jobs : a' = j /\ UNCHANGED <<queue, b>>
Check == (\E j \in Jobs : j > 2) /\ UNCHANGED <<queue, a, b>>
Both == (\E j \in Jobs : a' = j) /\ (\E j \in Jobs : b' = j) /\ UNCHANGED queue
Some == \/ \E j \in {1} : a' = j /\ UNCHANGED <<queue, b>>
        \/ \A i \in {1} : \E j \in {2} : a' = j /\ UNCHANGED <<queue, b>>
Go(to) == a' = to /\ UNCHANGED <<queue, b>>
Next == \/ \E n \in Jobs : Join(n)
        \/ Serve(Head(queue)) \/ Skip(Head(queue))
        \/ LET drawn == RandomElement(1..100000) IN Share(drawn)
        \/ Draw(RandomElement(1..100000))
        \/ \E <<from, to>> \in Nat \X Nat : Move(from, to)
        \/ Start \/ Check \/ Both \/ Some
        \/ Go(0) \/ \A j \in {1} : Go(j)
Spec == Init /\ [][Next]_<<queue, a, b>>
====""")
    (folder / "MCDesk.tla").write_text(r"""---- MODULE MCDesk ----
EXTENDS Naturals
VARIABLES queue, a, b
AXIOM \A n \in Nat : n + 1 > n
Alike == a = b
D == INSTANCE Desk WITH Jobs <- 1..3
Spec == D!Spec
====""")
    (folder / "MCDesk.cfg").write_text("SPECIFICATION Spec")
    desk = Specification(folder / "MCDesk.tla")
    yield desk
    desk._close()


def test_an_argument_needs_a_value_only_if_the_guards_of_its_action_are_true(desk):
    run = desk.start()
    assert run._offers("Serve", ("n",)) == ()
    assert "queue # <<>>" in rejection(run, "Serve", {"n": 2})
    with pytest.raises(InputError, match="Head"):
        run.step("Skip", {"n": 2})
    run.step("Join", {"n": 2})
    assert run._offers("Serve", ("n",)) == ((("n", 2),),)


@pytest.mark.parametrize("action", ["Share", "Draw"])
def test_a_random_value_around_an_action_is_drawn_once(desk, action):
    desk.start().step(action, {}, {"Alike": True})


def test_a_given_tuple_need_only_be_in_its_set(desk):
    run = desk.start()
    run.step("Move", {"from": 7, "to": 10**6}, {"a": 7, "b": 10**6})
    assert "<<from, to>> is <<7, -1>>" in rejection(run, "Move", {"from": 7, "to": -1})


def test_a_name_means_the_choice_of_a_guard_only_if_no_other_has_it(desk):
    run = desk.start()
    assert "a differs" in rejection(run, "Start", {"j": 2}, {"a": 1})
    assert run._offers("Check", ("j",)) == ((("j", 3),),)


@pytest.mark.parametrize(
    ("step", "words"),
    [
        (("Start", {"h": 1}), r"neither a parameter nor a choice \\E called h"),
        (("Both", {"j": 1}), r"one step of Both has several choices \\E called j"),
        (("Some", {"j": 2}), r"called j in a part that cannot be taken apart.*\(Desk.tla, line 17\)"),
        (("Go", {"to": 1}), r"uses Go in a part that cannot be taken apart.*\(Desk.tla, line 25\)"),
    ],
)
def test_a_name_without_one_certain_meaning_is_refused(desk, step, words):
    with pytest.raises(InputError, match=words):
        desk.start().step(*step)


def test_a_run_tells_in_what_its_states_differ_and_what_some_of_them_allow(desk):
    run = desk.start()
    assert not run._may_take("Serve")
    run.step("Start")
    assert run._varying() == ["a"]
    assert run._offers("Start", ()) == ()
    assert run._may_take("Start")


def test_unrecorded_steps_are_evaluated_once_in_each_state(tmp_path):
    """Each evaluation of Lose counts in a register of TLC."""
    (tmp_path / "Lossy.tla").write_text(r"""---- MODULE Lossy ----
EXTENDS Naturals, TLC
VARIABLES sent, flying
Init == sent = 0 /\ flying = {} /\ TLCSet(1, 0)
Send == sent' = sent + 1 /\ flying' = flying \cup {sent}
Lose == TLCSet(1, TLCGet(1) + 1) /\ \E m \in flying : flying' = flying \ {m} /\ UNCHANGED sent
Next == Send \/ Lose
IsLinear == sent >= 0 /\ TLCGet(1) <= 2^(sent + 1)
====""")
    lossy = Specification(tmp_path / "Lossy.tla", unrecorded="Lose")
    run = lossy.start()
    for _ in range(5):
        run.step("Send", {}, {"IsLinear": True})
    run.step("Send", {}, {"flying": set()})
    lossy._close()
    assert run._counts == {("Next", "Send"): 6}


@pytest.mark.parametrize(
    ("body", "words"),
    [
        ("EXTENDS Absent", "cannot find the module Absent.* name its directory in VSYNC_TLA_LIBRARY"),
        ("ASSUME TRUE", "there is no initial predicate Init: define it"),
    ],
)
def test_a_module_that_lacks_something_gets_advice_that_a_test_can_follow(tmp_path, body, words):
    (tmp_path / "Top.tla").write_text(f"---- MODULE Top ----\n{body}\n====\n")
    with pytest.raises(InputError, match=words):
        Specification(tmp_path / "Top.tla").start()


def test_a_specification_needs_no_node():
    """Loading the node and the tools would take as long as starting the evaluator."""
    program = "import sys, vsync.tla; sys.exit('vsync.node' in sys.modules)"
    subprocess.run([sys.executable, "-c", program], check=True)
