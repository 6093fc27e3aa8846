"""A change of the list never weakens durability in silence.

Spec: Recovery (MustKeep, NoSilentWeakeningInv), Replacement.
"""

import pytest

from support.effort import one_in, seeds
from support.removal_operator import Operator, Plan, random_plan
from support.replacing_operator import Change, ReplacingOperator, random_changes
from vsync.node.operations import kept_directories
from vsync.types import ListedNode, NodeList

BEHIND = Plan(down=(3,), is_replaced=True)
NEEDED = ["warned", "kept", "restored"]
CASES = {
    "a member is down": (BEHIND, NEEDED),
    "a founder has no log": (Plan(down=(3,), never_logs=True), NEEDED),
    "one of each": (Plan(nodes=4, holders=4, down=(3, 4), never_logs=True), NEEDED),
    "the member comes back": (Plan(down=(3,), repairs=True), ["warned"]),
    "a healthy service at two nodes of four": (Plan(nodes=4, holders=2), ["silent"]),
}


@pytest.mark.parametrize("case", one_in(5, CASES))
def test_the_operator_is_told_to_keep_a_directory_exactly_while_it_is_needed(case, tmp_path):
    plan, events = CASES[case]
    operator = Operator(plan, tmp_path)
    assert operator.run()[: len(events)] == events
    assert all("'kv'" in line and "once `vsync member list 127.0.0.1:" in line for line in operator.warnings)


@pytest.mark.long
@pytest.mark.parametrize("seed", seeds(1, 300))
def test_an_operator_who_does_what_the_command_says_loses_nothing(seed, tmp_path):
    Operator(random_plan(seed), tmp_path).run()


def test_updates_are_lost_if_half_of_the_nodes_count_as_enough(tmp_path, monkeypatch):
    monkeypatch.setattr(kept_directories, "has_enough_copies", lambda copies, nodes: 2 * copies >= nodes)
    with pytest.raises(AssertionError, match="updates are lost"):
        Operator(Plan(down=(3,)), tmp_path).run()


REPLACE, ADD, ONE = Change("replace"), Change("add"), Plan(nodes=1, holders=1)
CHANGES = {
    "two of three are replaced": (Plan(), [REPLACE] * 2, (), "silent warned"),
    "by add and remove": (Plan(), [Change("add remove"), Change("remove add")], (), "silent warned"),
    "two copies among five": (Plan(nodes=5, holders=5), [REPLACE] * 3, (), "silent silent warned"),
    "the application comes": (Plan(), [REPLACE, Change("replace", "late"), Change("")], (), "silent warned silent"),
    "nodes= has the new hosts": (Plan(), [REPLACE] * 2, (1, 2, 3, 4, 5), "silent warned"),
    "nodes= lacks the new host": (Plan(holders=2), [REPLACE], (1, 2), "silent"),
    "a voter without a log goes": (ONE, [ADD, ADD, Change("remove", age=-1)], (), "silent silent silent"),
    "after a forced quorum": (
        Plan(nodes=2, holders=2),
        [Change("force-quorum"), Change("remove add", age=1)],
        (),
        "silent warned",
    ),
    "a non-voter takes no place": (Plan(nodes=2, holders=2), [Change("add-non-voter remove")], (), "silent"),
}


@pytest.mark.parametrize("case", one_in(9, CHANGES))
def test_a_new_voter_counts_in_the_place_of_a_removed_holder(case, tmp_path):
    """The warning names the nodes that lack a member, and the directories of applications."""
    plan, changes, named, events = CHANGES[case]
    operator = ReplacingOperator(plan, changes, tmp_path, named)
    assert operator.run() == [*events.split(), "restored"]
    first_new = f"no member has it at 127.0.0.1:{7001 + plan.nodes}"
    assert all(first_new in each and "directory that an application" in each for each in operator.warnings)


@pytest.mark.long
@pytest.mark.parametrize("seed", seeds(1, 300))
def test_an_operator_who_changes_several_hosts_loses_nothing(seed, tmp_path):
    ReplacingOperator(*random_changes(seed), tmp_path).run()


def test_updates_are_lost_if_only_the_holders_count(tmp_path, monkeypatch):
    monkeypatch.setattr(kept_directories, "successors", lambda new, watermarks: 0)
    with pytest.raises(AssertionError, match="updates are lost"):
        ReplacingOperator(Plan(), [REPLACE] * 2, tmp_path).run()


def test_a_list_shows_whether_it_has_only_grown():
    """Then `vsync member list` has no warning, even while members are down. A removal is one more change."""
    roles = [("voter", 0), ("voter", 1), ("non-voter", 3), ("learner", 4)]
    nodes = tuple(ListedNode(number=at + 1, address="", machine="", role=role, added=at) for role, at in roles)
    assert kept_directories.has_only_grown(NodeList(version=4, nodes=nodes))
    assert not kept_directories.has_only_grown(NodeList(version=5, nodes=nodes[1:]))
