"""The harness passes the project's own site at every level, and finds what is planted in it.

The nodes run in this process here, through the same lines.
"""

import itertools

import pytest
from hypothesis.internal.conjecture.data import ConjectureData

from support import effort
from support.mutants import CODE
from support.textbook_node import TextbookNode, program_for
from vsync.conform import Scenario, Settings, reference
from vsync.conform.batches import Batch, each_draw
from vsync.conform.cost import ReferenceNodes
from vsync.conform.levels import LEVELS
from vsync.conform.moves import (
    Burst,
    Crash,
    Delay,
    Flush,
    Join,
    Leave,
    Lose,
    Multicast,
    Partition,
    Settle,
    Suspect,
    Wait,
)
from vsync.conform.reference import ReferenceNode
from vsync.conform.results import play


def search(settings, runs, node=ReferenceNode):
    nodes = ReferenceNodes(node)
    first = play(nodes, settings, Scenario(3, (Multicast("n1"),)))
    return Batch(nodes, first, is_repeatable=True, on_run=lambda _: None).search(0, runs)


def run(level, nodes, *moves, node=ReferenceNode):
    return play(ReferenceNodes(node), Settings(level=level, patience_ms=1000), Scenario(nodes, moves))


def rewriting(kind, change):
    """Return a node that passes its outputs of one type through `change`, which may drop them by returning None."""

    class Rewriting(ReferenceNode):
        def tell(self, told, **fields):
            if (new := change(self, fields) if told == kind else fields) is not None:
                super().tell(told, **new)

    return Rewriting


@pytest.mark.parametrize("level", effort.sample(LEVELS, "state"))
def test_the_site_passes(level):
    tally = search(Settings(level=level), 25)
    assert (tally.failed and tally.failed.failure, tally.nondeterminism, tally.runs) == (None, "", 25)
    assert tally.exercised["MulticastLiveness"] > 12
    assert level != "total" or tally.exercised["WeakTotalOrder"]


@pytest.mark.parametrize("profile", ["partitionable", "same-view"])
def test_the_site_passes_weaker_profiles(profile):
    """These order every ABCAST uniformly, which a plain one is not."""
    assert search(Settings(level="views", profile=profile, primitives=["cbcast", "uniform"]), 12).failed is None


def test_the_textbook_protocol_passes():
    assert search(Settings(level="state", primitives=["cbcast"]), 15, TextbookNode).failed is None


@pytest.mark.parametrize(
    ("name", "settings"),
    [
        ("forwards_nothing", Settings(level="views")),
        ("orders_by_the_first_proposal", Settings(level="total", primitives=["abcast"])),
        pytest.param("forgets_early", Settings(level="state", primitives=["cbcast"]), marks=pytest.mark.long),
    ],
)
def test_a_mutant_is_found_and_shrunk(name, settings):
    for count in range(2, 6):
        reference.founders(count)
    with CODE[name].applied():
        failed = search(settings, 300, program_for(name)).failed
    assert failed.failure.kind == "safety"
    assert len(failed.made) <= 8
    assert play(ReferenceNodes(program_for(name)), settings, failed.scenario).failure is None


def test_most_draws_are_new():
    """Hypothesis must not spend the runs on slight mutations of one draw."""
    drawn = []
    each_draw(0, 50, drawn.append)
    new = [len({*b} - {*a}) > len({*b}) / 2 for a, b in itertools.pairwise(drawn)]
    assert sum(new) > len(new) / 2


@pytest.mark.parametrize(
    ("rule", "level", "moves", "kind", "change"),
    [
        ("MulticastLiveness", "fifo", [Multicast("n1")], "deliver", lambda n, f: None if n.name == "n1" else f),
        ("MembershipPrecision", "membership", [Crash("n3")], "install", lambda n, f: None),
        ("MembershipPrecision", "state", [Join()], "install", lambda n, f: None if n.name == "n4" else f),
        ("MembershipPrecision", "membership", [Leave("n3")], "left", lambda n, f: None),
        ("SafeLiveness", "views", [Multicast("n1"), Flush("n1")], "safe", lambda n, f: None),
        ("StateAtJoin", "state", [Multicast("n1"), Join()], "install", lambda n, f: f | {"state": []}),
        ("StatePreserved", "state", [Join()], "install", lambda n, f: {"view": f["view"], "state_lost": True}),
        ("Protocol", "state", [Join()], "install", lambda n, f: {"view": f["view"]}),
    ],
)
def test_each_rule_of_the_harness_can_fail(rule, level, moves, kind, change):
    assert run(level, 3, *moves).failure is None
    assert run(level, 3, *moves, node=rewriting(kind, change)).failure.rule == rule


@pytest.mark.parametrize("level", ["views", "membership"])
def test_a_view_may_not_exclude_a_node_without_cause(level):
    def without_n2(node, fields):
        return {"view": {"id": 2, "members": ["n1"]}} if node.name == "n1" else None

    result = play(
        ReferenceNodes(rewriting("install", without_n2)),
        Settings(level=level, profile="fifo", patience_ms=100),
        Scenario(3, (Crash("n3"),)),
    )
    assert result.failure.rule == "MembershipAccuracy"


def test_a_node_may_not_escape_by_calling_itself_excluded():
    quitter = rewriting("deliver", lambda node, fields: node.tell("excluded") if node.name == "n2" else fields)
    assert run("views", 3, Multicast("n1"), node=quitter).failure.rule == "MembershipAccuracy"


def test_progress_is_demanded_unless_the_majority_may_be_lost():
    blocked = run("membership", 3, Crash("n2"), Crash("n3"), Multicast("n1", "abcast"))
    assert (blocked.failure, "MulticastLiveness" in blocked.exercised) == (None, False)
    one_by_one = run("membership", 5, Crash("n5"), Crash("n4"), Settle(), Crash("n3"), Multicast("n1", "abcast"))
    assert "MulticastLiveness" in one_by_one.exercised
    even_split = run("membership", 4, Partition(("n1", "n2"), 50, suspected=True), Wait(5), Multicast("n1", "abcast"))
    assert "MulticastLiveness" in even_split.exercised


def test_joiners_that_give_up_may_cost_the_group_its_majority():
    """The two joiners outvote n1, and then stop, because nobody is left to admit them to the group.

    If their sites kept running, as those of real nodes do, n1 would learn from them that it is excluded.
    """
    stalled = (Multicast("n2"), Wait(30), Lose("n2", "n1", 162), Suspect("n1", 1), Wait(162))
    joins = (Join(), Wait(6), Join(), Wait(137))
    doubts = (Suspect("n2", 10, "n1"), Wait(4), Partition(("n1", "n2"), 10, suspected=True))
    assert run("state", 2, *stalled, *joins, *doubts).failure is None


def test_a_crash_in_a_step_lets_only_some_packets_out():
    result = run("views", 3, Crash("n1", "send", ("n2",), 20), Multicast("n1"))
    delivered = {event["process"]: event["at_ms"] for event in result.events if event["event"] == "deliver"}
    assert delivered["n2"] == 1
    assert delivered["n3"] > 20


@pytest.mark.parametrize("level", ["views", "membership"])
@pytest.mark.parametrize(("failures", "survivors"), [(1, 4), (2, 3), (None, 3)])
def test_no_more_nodes_fail_than_the_settings_allow(level, failures, survivors):
    moves = (Crash("n5", "send"), Suspect("n4", 300), Multicast("n5"), Settle())
    result = play(ReferenceNodes(), Settings(level=level, failures=failures), Scenario(5, moves))
    assert result.failure is None
    assert min(len(event["view"]["members"]) for event in result.events if event["event"] == "install") == survivors


def test_a_wrongly_excluded_node_runs_on_until_it_is_stopped():
    result = run("views", 3, Partition(("n3",), 40), Suspect("n3", 30), Wait(10), Multicast("n3"))
    assert [(e["event"], e["at_ms"]) for e in result.events if e["process"] == "n3"][1:] == [
        ("multicast", 10),
        ("deliver", 10),
        ("crash", 30),
    ]
    assert result.failure is None


def test_an_interrupted_draw_is_not_taken_for_flakiness(monkeypatch):
    """Ctrl-C comes in a draw that Hypothesis has seen before."""
    draw_bytes, drawn = ConjectureData.draw_bytes, []

    def interrupted(*arguments, **keywords):
        if drawn:
            raise KeyboardInterrupt
        return draw_bytes(*arguments, **keywords)

    monkeypatch.setattr(ConjectureData, "draw_bytes", interrupted)
    with pytest.raises(KeyboardInterrupt):
        each_draw(0, 10, drawn.append)


@pytest.mark.parametrize("node", [ReferenceNode, TextbookNode])
def test_a_burst_on_a_stalled_link_survives_a_view_change(node):
    moves = (Delay("n1", "n3", 100), Burst("n1", 150), Wait(15), Crash("n2"))
    assert run("membership", 3, *moves, node=node).failure is None


def test_a_given_view_may_not_be_skipped():
    skipping = rewriting("install", lambda node, fields: None if fields["view"]["id"] == 2 else fields)
    assert "has skipped view 2" in run("views", 4, Crash("n4"), Crash("n3"), node=skipping).failure.sentence


def test_a_leaver_must_finish_its_multicasts():
    class Dropping(ReferenceNode):
        def step(self, source, body):
            if body["type"] != "multicast":
                super().step(source, body)

    assert run("membership", 3, Multicast("n3"), Leave("n3")).failure is None
    assert "n3 never begins" in run("membership", 3, Multicast("n3"), Leave("n3"), node=Dropping).failure.sentence


def test_the_members_must_end_in_one_view():
    class Restless(ReferenceNode):
        def tell(self, kind, **fields):
            super().tell(kind, **fields)
            if (kind, self.name) == ("features", "n1"):
                super().tell("install", view={"id": 2, "members": ["n1", "n2"]})

    assert "and n2 in view 1" in run("membership", 2, node=Restless).failure.sentence
