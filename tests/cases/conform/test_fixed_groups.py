"""Crashes and restarts in a fixed group, and the moves that aim at one step."""

import contextlib
import itertools
import json
import sys

import pytest

from support import gossip_node as gossip
from support.effort import one_in
from vsync.conform import Scenario, Settings, check_program, run_scenario, save
from vsync.conform.application import Application
from vsync.conform.cost import ReferenceNodes
from vsync.conform.moves import (
    Burst,
    Crash,
    Drop,
    Join,
    Lose,
    Multicast,
    Partition,
    Restart,
    Settle,
    Suspect,
    Until,
    Wait,
)
from vsync.conform.protocol import Misbehaviour, MulticastOk, View
from vsync.conform.reference import Speaker
from vsync.conform.results import play
from vsync.conform.slicing import sliced
from vsync.errors import InputError

CAUSAL = Settings(level="causal", patience_ms=200)
PROGRAM = [sys.executable, gossip.__file__]


def run(*moves, mistake="", nodes=3):
    return play(ReferenceNodes(gossip.gossip_node(mistake)), CAUSAL, Scenario(nodes, moves))


def delivered(result, node):
    return [event["message"] for event in result.events if (event["event"], event["process"]) == ("deliver", node)]


def restarts(result):
    return [body for step in result.steps if "stored" in (body := json.loads(step.line)["body"])]


@pytest.mark.parametrize(
    ("mistake", "moves", "rule"),
    [
        ("relays nothing", [Crash("n1", "send", ("n2",)), Multicast("n1")], "MulticastLiveness"),
        ("delivers again", [Multicast("n1"), Settle(), Restart("n2")], "NoDuplication"),
        (
            "acknowledges before it stores",
            [Crash("n3"), Restart("n2", "store", ("n1",)), Multicast("n1")],
            "MulticastLiveness",
        ),
    ],
)
def test_a_mistake_shows_only_with_a_crash(mistake, moves, rule):
    assert run(*moves).failure is None
    assert run(*moves, mistake=mistake).failure.rule == rule
    assert run(*(move for move in moves if not isinstance(move, Crash | Restart)), mistake=mistake).failure is None


@pytest.mark.parametrize(("after_packets", "reached"), [(1, ["n2"]), (2, ["n2", "n3"])])
def test_a_crash_can_come_between_two_packets_of_a_step(after_packets, reached):
    result = run(
        Crash("n1", "send", ("n2", "n3"), after_packets=after_packets), Multicast("n1"), mistake="relays nothing"
    )
    assert [node for node in ("n2", "n3") if delivered(result, node)] == reached
    assert json.loads(result.trace().partition(b"\n")[0])["configuration"]["conform"]["version"] == 3


def test_a_joiner_can_crash_in_its_first_step():
    result = play(ReferenceNodes(), Settings(level="state"), Scenario(3, (Crash("n4", "send", ("n2",)), Join())))
    assert (result.failure, result.skipped, sum(step.node == "n4" for step in result.steps)) == (None, (), 1)


def test_a_restarted_node_gets_its_storage_and_catches_up():
    result = run(Multicast("n1"), Settle(), Restart("n2", ms=50), Multicast("n3"))
    ((init,),) = [restarts(result)]
    assert (init["stored"], init["delivered"]) == ({"known": [["m1", "n1"]]}, ["m1"])
    assert (result.failure, delivered(result, "n2")) == (None, ["m1", "m2"])


def test_a_store_sets_and_removes_keys_and_a_restart_cancels_timers():
    class Node(Speaker):
        def step(self, source, body):
            assert body["type"] == "init"
            self.tell("features", features=["restart"])
            if "stored" not in body and self.name == "n1":
                self.tell("store", values={"a": 1, "b": 2})
                self.tell("store", values={"a": None, "c": [None]})
                self.tell("set_timer", timer="t", after_ms=5)

    result = play(ReferenceNodes(Node), CAUSAL, Scenario(2, (Restart("n1"),)))
    assert [init["stored"] for init in restarts(result)] == [{"b": 2, "c": [None]}]


def test_a_multicast_may_be_lost_in_a_restart_of_its_sender():
    result = run(Restart("n1", "store"), Multicast("n1"), Settle(), Multicast("n1"))
    assert (result.failure, delivered(result, "n2")) == (None, ["m2"])
    assert [result.events[n]["process"] for step in result.steps for n in step.events] == [
        step.node for step in result.steps for _ in step.events
    ]


def test_a_message_may_not_be_lost_if_a_later_one_from_before_the_restart_is_delivered():
    class Skipping(gossip.gossip_node()):
        def learn(self, entries):
            super().learn([each for each in entries if each[0] != "m1"])

    moves = (Burst("n1", 2), Restart("n1"))
    assert play(ReferenceNodes(Skipping), CAUSAL, Scenario(3, moves)).failure.rule == "ReliableFIFO"


@pytest.mark.parametrize(
    ("second", "crashing", "rule"),
    [("abcast", ["n1"], "ReliableFIFO"), ("cbcast", ["n1"], None), ("cbcast", ["n1", "n2"], "ReliableFIFO")],
)
def test_a_skipped_message_of_another_primitive_counts_only_at_a_node_that_crashes(second, crashing, rule):
    """Spec: VSProperties!ReliableFIFO binds a node at its crash, and Survivors!ReliableFIFOAtEnd one that runs."""

    class Skipping(gossip.gossip_node()):
        def tell(self, kind, **fields):
            if kind != "deliver" or fields["message"] != "m1" or self.name == "n1":
                super().tell(kind, **fields)

    moves = (Multicast("n1", "abcast"), Multicast("n1", second), Wait(5), *map(Crash, crashing))
    failure = play(ReferenceNodes(Skipping), Settings(level="total", patience_ms=200), Scenario(5, moves)).failure
    assert (failure and failure.rule) == rule


def test_only_a_minority_crashes_for_good_but_all_may_restart():
    result = run(Crash("n1"), Crash("n2"), Crash("n3"), Restart("n3"), Restart("n4"), Restart("n5"), nodes=5)
    assert (result.skipped, len(restarts(result))) == ((Crash("n3"),), 3)


def test_faults_after_until_apply_to_the_step_that_it_has_waited_for():
    """n1 offers its message at 0, 20, 40 and 60 ms. The third offer is the first that could get through."""
    aimed = (Until("n1", "offer", skip=1), Drop("n1", "n2"))
    result = run(Lose("n1", "n2", 30), Multicast("n1"), *aimed, nodes=2)
    assert [made.at_ms for made in result.made] == [0, 0, 0, 40]
    assert [event["at_ms"] for event in result.events if event["process"] == "n2"] == [0, 61]
    assert run(Until("n1", "offer", 7), Wait(1)).made[1].at_ms == 7


@pytest.mark.parametrize("features", [["restart"], ["restart", "reset"]])
def test_a_restart_works_with_processes_and_is_drawn(features, tmp_path):
    moves = (Multicast("n1"), Settle(), Restart("n2", ms=30), Burst("n1", 3))
    result = run_scenario([*PROGRAM, *features], CAUSAL, Scenario(2, moves))
    assert (result.failure, delivered(result, "n2")) == (None, ["m1", "m2", "m3", "m4"])
    assert "restarts" in save(result, tmp_path)["picture"].read_text()


@pytest.mark.parametrize(
    ("move", "message"),
    one_in(
        3,
        [
            (Crash("n1"), "do not name the fault 'crash'"),
            (Restart("n1"), "does not declare the feature restart"),
            (Suspect("n1", 5), "has no fault 'suspicion'"),
            (Join(), "only at the level state"),
            (Multicast("n1", "abcast"), "only cbcast"),
            (Multicast("n3"), "names the node 'n3'"),
            (Wait(0), "not valid"),
        ],
    ),
)
def test_the_python_api_refuses_a_move_that_cannot_be_made(move, message):
    with pytest.raises(InputError, match=message):
        run_scenario(PROGRAM, CAUSAL, Scenario(2, (move,)))


def test_the_python_api_warns_of_a_skipped_move_and_refuses_a_fault_that_the_level_lacks():
    with pytest.warns(UserWarning, match=r"skipped: Multicast\(node='n1'"):
        run_scenario(PROGRAM, Settings(level="fifo", faults="crash"), Scenario(3, (Crash("n1"), Multicast("n1"))))
    with pytest.raises(InputError, match="has no fault 'suspicion'"):
        check_program(PROGRAM, Settings(level="total", faults="delay,suspicion"))


def test_a_crash_whose_moment_never_comes_counts_as_skipped():
    never, replaced = Crash("n1", "install"), Restart("n2", "store")
    assert run(never, replaced, Restart("n2", "deliver"), Multicast("n1")).skipped == (never, replaced)


def test_an_until_or_a_link_fault_that_meets_nothing_counts_as_skipped():
    until, early, drop = Until("n1", "no such kind", 5), Lose("n1", "n2", 1), Drop("n1", "n1")
    assert run(Wait(1), early, until, drop, early, Multicast("n1")).skipped == (until, early, drop)


@pytest.mark.parametrize(("stores", "ticks", "passes"), [(True, 15, True), (False, 15, False), (True, 25, False)])
def test_a_group_that_keeps_storing_has_twice_the_patience(stores, ticks, passes):
    class Electing(Speaker):
        term = 0

        def step(self, source, body):
            if body["type"] == "multicast":
                self.tell("multicast_ok", message="m1")
                return
            self.term += 1
            self.tell("set_timer", timer="election", after_ms=CAUSAL.patience_ms // 10)
            if stores:
                self.tell("store", values={"term": self.term})
            if self.term == ticks:
                self.tell("deliver", message="m1", sender="n1")

    assert (play(ReferenceNodes(Electing), CAUSAL, Scenario(2, (Multicast("n1"),))).failure is None) == passes


def test_the_group_has_not_settled_before_all_have_restarted():
    restarts = (Restart("n1"), Restart("n2"), Restart("n3"))
    assert run(*restarts, Settle(), Multicast("n3")).skipped == ()


@pytest.mark.parametrize(("name", "value"), [("runs", 0), ("runs", -5), ("seed", -1), ("cores", 0)])
def test_the_python_api_refuses_the_numbers_that_the_command_refuses(name, value):
    with pytest.raises(InputError, match=f"{name} must be at least"):
        check_program(["never started"], CAUSAL, **{name: value})


@pytest.mark.parametrize(("lost", "stored"), [(1, {"a": 1, "b": 2}), (2, {"a": 1}), (3, {}), (4, {})])
def test_a_node_may_crash_before_any_store_of_a_step(lost, stored):
    class Node(Speaker):
        def step(self, source, body):
            if body["type"] == "init":
                self.tell("features", features=["restart"])
            else:
                for number, key in enumerate("abc", 1):
                    self.tell("store", values={key: number})

    result = play(ReferenceNodes(Node), CAUSAL, Scenario(2, (Restart("n1", "store", lost=lost), Multicast("n1"))))
    assert [init["stored"] for init in restarts(result)] == [stored]


def test_the_init_of_a_restart_names_crashes_among_the_faults():
    assert ["crash" in init["faults"] for init in restarts(run(Restart("n2")))] == [True]


@pytest.mark.long
def test_all_runs_have_the_prescribed_number_of_nodes():
    """Those that measure the costs do, too."""
    report = check_program([*PROGRAM, "reset"], Settings(level="causal", nodes=3), runs=5)
    assert (report.passed, report.extent.nodes) == (True, 3)


def test_a_drop_can_skip_packets():
    """n1 offers m1, and then m1 with m2. Without the second offer, m2 has to wait for the retransmission."""
    for skip, times in ((0, [1, 1]), (1, [1, 21])):
        result = run(Drop("n1", "n2", skip), Burst("n1", 2), nodes=2)
        assert [event["at_ms"] for event in result.events if event["process"] == "n2"][1:] == times


def test_a_recorded_until_counts_a_step_whose_store_a_crash_has_prevented():
    """In the replay, that step still has its store when the `Until` looks at it."""

    def continue_run(run):
        stores = itertools.count()
        assert run.watch(Settle(), lambda step: step.node == "n2" and step.has("store") and next(stores) == 1)
        run.make(Multicast("n2"))

    nodes = ReferenceNodes(gossip.gossip_node())
    first = play(nodes, CAUSAL, Scenario(2, (Restart("n2", "store"), Multicast("n1"))), continue_run)
    assert play(nodes, CAUSAL, first.scenario).steps == first.steps


def test_a_report_keeps_the_delivery_that_forbids_the_loss_of_a_message_in_a_restart():
    """Without n3's delivery of m1, n2 could rightly deliver m2 alone."""

    class Skipping(gossip.gossip_node()):
        def learn(self, entries):
            super().learn([each for each in entries if (self.name, each[0]) != ("n2", "m1")])

        def tell(self, kind, **fields):
            if (kind, self.name) != ("deliver", "n1"):
                super().tell(kind, **fields)

    slow = (Lose("n1", "n3", 10), Lose("n2", "n3", 50))
    moves = (*slow, Multicast("n1"), Restart("n1"), Wait(2), Multicast("n1"))
    cut = sliced(play(ReferenceNodes(Skipping), CAUSAL, Scenario(3, moves)))
    assert (cut.failure.rule, delivered(cut, "n2"), delivered(cut, "n3")[:1]) == ("ReliableFIFO", ["m2"], ["m1"])
    assert cut.steps_left_out


@pytest.mark.parametrize(
    ("move", "nodes", "ignored"),
    [
        (Restart("n1", reaching=("n2",)), None, "`reaching` of Restart"),
        (Restart("n1", "send", lost=2), None, "`lost` of Restart"),
        (Partition(("n1",), 5, suspected=True), None, "`suspected` of Partition"),
        (Wait(1), 3, "`nodes` of the settings"),
    ],
)
def test_the_python_api_warns_of_an_argument_without_effect(move, nodes, ignored):
    settings = Settings(level="causal", nodes=nodes)
    with pytest.warns(UserWarning, match=f"{ignored} has no effect"):
        run_scenario([*PROGRAM, "restart"], settings, Scenario(2, (Multicast("n2"), move, Multicast("n2"))))


@pytest.mark.parametrize(
    ("order", "is_allowed"), [("m1 m2 m3", True), ("m2 m3", True), ("m2 m1", False), ("m3 m2", False)]
)
def test_a_restart_may_forget_requests_but_not_reorder_them(order, is_allowed):
    """The node restarts between the requests m2 and m3."""
    application = Application(CAUSAL, View(1, ("n1", "n2")))
    application.request("n1", "cbcast")
    application.request("n1", "cbcast")
    application.suspend("n1")
    application.resume("n1")
    application.request("n1", "cbcast")
    with contextlib.nullcontext() if is_allowed else pytest.raises(Misbehaviour, match="was requested earlier"):
        for message in order.split():
            application.record_output("n1", MulticastOk(message))
