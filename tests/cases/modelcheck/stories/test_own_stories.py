"""A counterexample speaks of the user's module, and blames only what the violated formula says."""

import pytest

from support.command_line import unwrapped
from vsync.check.narration import Names
from vsync.modelcheck.stories.conclusion import from_trace
from vsync.modelcheck.stories.order_cycles import Deliveries
from vsync.modelcheck.stories.sentences import StepTeller
from vsync.modelcheck.stories.value_words import ValueWords
from vsync.modelcheck.tla.comments import statement_of
from vsync.modelcheck.tla.sources import bundled_modules
from vsync.modelcheck.tla.tla_source import read_module
from vsync.modelcheck.tla.values import read_state
from vsync.modelcheck.tlc.counterexample import Taken
from vsync.modelcheck.tlc.facts import Call, Fact
from vsync.traces.format import Header
from vsync.traces.writer import TraceWriter

HASTY = r"""
EXTENDS Flush
VARIABLE count
Pair == <<"a", "b">>
Count == count' = count + 1

(* p begins an ABCAST of its own. *)
Begin(p) ==
    /\ count < 2 /\ (received[p] = {} \/ count > 9)
    /\ Disseminate(p, Message(<<p, 1>>, 1, Process, <<>>), {}, MulticastedAs(p, <<p, 1>>, "abcast"))
    /\ Count

(* p delivers m without waiting for its turn. *)
DeliverAtOnce(p, m) ==
    /\ m.id[1] = p /\ count >= 2 /\ Len(history[p]) = 2
    /\ DeliverHeld(p, m, "abcast") /\ count' = count

Init == FlushInit /\ count = 0
Next == \E p \in Process : Begin(p) \/ \E m \in received[p] : DeliverAtOnce(p, m)
Service == INSTANCE ServiceMapping WITH lists <- {}
ServiceProp == Service!Refines
"""


@pytest.fixture
def report(vsync, tmp_path):
    """Checks a module that is violated, and returns the report on one line."""

    def check(module, configuration, *options):
        (tmp_path / "Mine.tla").write_text(f"---- MODULE Mine ----\n{module}\n====\n")
        (tmp_path / "Mine.cfg").write_text(f"{configuration}\nCHECK_DEADLOCK FALSE\n")
        assert vsync("models", tmp_path / "Mine.cfg", "--cores", "1", *options) == 1, vsync.err
        return unwrapped(vsync.out)

    return check


@pytest.mark.long
@pytest.mark.java
def test_a_protocol_on_the_flush_is_told_by_its_actions_and_its_cycle_by_deliveries(report):
    """One action has a choice in its guard and leaves all variables to helpers. The other assigns one itself."""
    constants = 'CONSTANTS Process = {"a", "b"} Founders <- Pair Guarantee = "fifo"'
    told = report(HASTY, f"{constants} INIT Init NEXT Next PROPERTY ServiceProp", "--variables")
    assert "2 a begins an ABCAST of its own." in told
    assert "4 a delivers m1 without waiting for its turn. DeliverAtOnce(a, m1):" in told
    assert "the order has a cycle" in told
    assert "a delivers m1 in step 4, and has not delivered m2." in told
    assert "b delivers m2 in step 5, and has not delivered m1." in told


def event(process, kind, message):
    return {"process": process, "event": kind, "message": message}


def installs(*members):
    return [{"process": each, "event": "install", "view": {"id": 1, "members": list(members)}} for each in members]


@pytest.mark.parametrize(
    ("link", "reason"),
    [
        ("xy", "b delivers x in step 7, before y in step 8."),
        ("yx", "c delivers y in step 6, and has not delivered x."),
        ("xz", "b multicasts z in step 9, after it has delivered x in step 7."),
        ("xw", "c multicasts w in step 11, after it has delivered z, of which x is a cause, in step 10."),
        ("wx", ""),
    ],
)
def test_a_link_of_a_cycle_is_a_cause_or_the_delivery_of_a_survivor(link, reason):
    """The excluded process a has delivered x before y too."""
    moves = ["a multicast x", "c multicast y", "a deliver x", "a deliver y", "c deliver y", "b deliver x"]
    moves += ["b deliver y", "b multicast z", "c deliver z", "c multicast w"]
    events = [installs("a", "b", "c"), *([event(*move.split())] for move in moves)]
    last = read_state("views = <<[id |-> 2, members |-> <<b, c>>]>>")
    assert Deliveries(events, Names({}), last).reason(*link) == reason


@pytest.mark.parametrize(
    ("module", "failing", "step", "is_blamed"),
    [
        ("Service", "CausalOrder", 5, True),
        ("Service", "Agreement", 5, False),
        ("VSProperties", "Happened", 5, True),
        ("VSProperties", "Happened", 6, False),
    ],
)
def test_a_guarantee_is_blamed_only_for_its_own_fault(tmp_path, module, failing, step, is_blamed):
    """In step 5, b delivers y before x, which a has multicast first."""
    moves = [
        event("a", "multicast", "x") | {"primitive": "cbcast"},
        event("a", "multicast", "y") | {"primitive": "cbcast"},
    ]
    with TraceWriter(tmp_path / "run.jsonl", Header(source="test", records=("deliver",))) as writer:
        for line in (*installs("a", "b"), *moves, event("b", "deliver", "y"), event("b", "deliver", "x")):
            writer.write(line)
    within = [("ServiceMapping", "Refines")] * (module == "Service") + [(module, failing)]
    calls = [Call(module=owner, name=name, arguments=[], names={}, within=[]) for owner, name in within]
    facts = [
        Fact(role="definition", text=each.name, module="Mine", truth=False, state=step, call=each) for each in calls
    ]
    steps = {2: 1, 3: 1, 4: 2, 5: 3, 6: 5, 7: 5}
    assert (from_trace(tmp_path / "run.jsonl", steps, "Mine", facts) is not None) == is_blamed


@pytest.mark.long
@pytest.mark.java
@pytest.mark.parametrize(
    ("initial", "options", "first"),
    [
        (r"basket \in [1..2 -> {1, 9}]", (), "At first, basket = <<9, 9>>."),
        (r"basket \in [1..2 -> {1, 9}]", ("--runs", "50"), "At first, basket = <<9, 9>>."),
        (r"\E n \in {1, 9} : basket = <<n, n>>", (), "basket = <<9, 9>>"),
        ("basket = <<9, 9>>", (), "At first, the model is in its initial state."),
    ],
)
def test_the_initial_state_is_told_if_there_are_several(report, initial, options, first):
    module = rf"""EXTENDS Integers
VARIABLES basket, total
Init == total = 0 /\ {initial}
Next == total' = basket[1] + basket[2] /\ UNCHANGED basket
Cheap == total < 18"""
    assert first in report(module, "INIT Init NEXT Next INVARIANT Cheap", *options)


@pytest.mark.long
@pytest.mark.java
@pytest.mark.parametrize(("fairness", "is_missed"), [("", True), (r"/\ WF_n(Next)", False)])
def test_a_run_that_stops_for_lack_of_fairness_says_so(report, fairness, is_missed):
    module = rf"""VARIABLE n
Next == n = 0 /\ n' = 1
Spec == n = 0 /\ [][Next]_n {fairness}
Done == <>(n = 2)"""
    assert ("has no fairness condition" in report(module, "SPECIFICATION Spec PROPERTY Done")) == is_missed


@pytest.mark.long
@pytest.mark.java
def test_a_set_that_tlc_writes_as_its_formula_is_told_so(report):
    module = """EXTENDS Naturals
VARIABLE sets
Init == sets = {}
Next == sets' = SUBSET (1..10)
Inv == sets = {}"""
    assert "SUBSET 1..10" in report(module, "INIT Init NEXT Next INVARIANT Inv")


@pytest.mark.parametrize("is_found", [True, False])
def test_a_packet_is_not_called_lost_unless_a_bundled_action_drops_it(tmp_path, is_found):
    (tmp_path / "Ping.tla").write_text("---- MODULE Ping ----\nHand(p, q) == net' = net\n====\n")
    modules = {"Ping": read_module(tmp_path / "Ping.tla"), "Network": read_module(bundled_modules()["Network"])}
    calls = (Call(module="Ping", name="Hand", arguments=["p", "q"], names={}, within=[]),) * is_found
    before, after = (read_state(f"net = (p :> (q :> <<{packets}>>))") for packets in ('[type |-> "ping"]', ""))
    told = StepTeller(modules, ValueWords(Names({}))).step(Taken(label="Hand(p, q)", calls=calls), before, after, ())
    assert told == ["Ping from p to q leaves its channel."]


def test_the_comment_of_the_pluscal_translator_states_nothing(tmp_path):
    (tmp_path / "Purse.tla").write_text("---- MODULE Purse ----\n\n(* define statement *)\nCovered == TRUE\n====\n")
    module = read_module(tmp_path / "Purse.tla")
    assert statement_of(module.definitions["Covered"], module) == ""
