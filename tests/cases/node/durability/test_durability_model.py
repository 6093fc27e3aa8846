"""The guarantees of the machine that decides which data survives, under faults between any two of its steps.

``support.durability`` fails a run as soon as a member serves without an acknowledged update, overwrites one, or is
refused for no reason. The tests here choose the faults, and say when the service has to come back.
"""

import pytest

from support import effort
from support.durability import World, require
from support.durability_faults import FAULTS, faulty_run
from vsync.node.durability.joins import Fate


@pytest.mark.parametrize("fault", FAULTS)
def test_nothing_acknowledged_is_lost(fault):
    """Each kind of fault comes among crashes, starts and updates."""
    for seed in effort.seeds(48, 150):
        faulty_run(fault, seed)


# -- Runs that random ones seldom find. Each is the shortest that needs one of the rules.


def running(nodes="abc"):
    world = World(0, nodes)
    world.start(nodes)
    assert world.serves()
    return world


def with_c_behind(nodes="abc"):
    """All have failed. The log of c lacks an update that the others have acknowledged."""
    world = running(nodes)
    world.crash("c", cleanly=True)
    assert world.serves()
    world.crash(nodes, cleanly=True)
    return world


def restarts(world, nodes):
    world.start(nodes)
    return world.serves()


def is_in(world, node, phase):
    return lambda: world.members[node].machine.phase == phase and not world.members[node].raises


@pytest.mark.guarantee("DurableInv")
def test_a_log_that_is_behind_waits_for_a_better_one():
    world = with_c_behind()
    world.lose_disk("a", "empty")
    assert not restarts(world, "ac")
    assert restarts(world, "b")


@pytest.mark.guarantee("DurableInv")
@pytest.mark.parametrize("lost", ["", "a"])
def test_a_watermark_in_doubt_vouches_for_no_log(lost):
    world = running()
    earlier = world.known
    world.crash("c", cleanly=True)
    assert world.serves()
    world.lose_watermarks(doubted=earlier)
    for node in lost:
        world.lose_disk(node, "empty")
    assert not restarts(world, "c" + lost)


@pytest.mark.guarantee("DurableInv")
def test_without_watermarks_one_old_log_among_empty_ones_waits():
    world = with_c_behind()
    world.lose_watermarks()
    world.lose_disk("a", "empty")
    world.lose_disk("b", "empty")
    assert not restarts(world, "abc")


@pytest.mark.guarantee("DurableInv")
def test_without_watermarks_the_nodes_that_were_added_count_as_holders():
    """Only the added nodes and b have the last update, and none of them has its log."""
    world = running()
    world.crash("ac", cleanly=True)
    world.relist(listed=frozenset("abcde"))
    assert restarts(world, "de")
    world.lose_watermarks()
    for node in "bde":
        world.lose_disk(node, "empty")
    assert not restarts(world, "abcde")


@pytest.mark.guarantee("DurableInv")
@pytest.mark.parametrize("change", ["joins", "gets its vote", "is removed"])
def test_without_watermarks_a_change_of_the_holders_hides_no_update(change):
    """Node a restarts alone, as half of the holders that it knows, and its log is lost."""
    world = running("ab")
    if change == "is removed":
        world.crash("a", cleanly=True)
        world.run(until=lambda: world.disks["b"].mark.nodes == ("b",))
    else:
        world.relist(listed=frozenset("abc"), learners=frozenset("c" if change == "gets its vote" else ""))
        world.run()
        world.start("c")
        world.run(only="c", until=lambda: "c" in world.group)
        world.run(only="bc" if change == "joins" else "abc")
        assert world.disks["c"].mark.holders == tuple("abc")
    world.crash("abc", cleanly=True)
    assert restarts(world, "a")
    world.lose_watermarks()
    world.lose_disk("a", "empty")
    if change != "joins":
        world.relist(listed=frozenset("b" if change == "is removed" else "abc"), learners=frozenset())
    assert not restarts(world, "abc")


@pytest.mark.guarantee("DurableInv")
def test_watermarks_that_were_lost_catch_up_before_they_are_trusted():
    """Node a restarts the service, and fails as soon as the start has its number."""
    world = with_c_behind()
    world.lose_watermarks()
    world.start("ab")
    world.run(only="a", until=is_in(world, "a", "checked"))
    world.crash("ab")
    world.start("c")
    world.run()
    assert not world.group


@pytest.mark.guarantee("DurableInv")
def test_a_member_that_was_slow_to_restart_does_not_undo_a_later_start():
    world = running()
    world.crash("abc", cleanly=True)
    world.start("c")
    world.run(until=is_in(world, "c", "restarting"))
    slow = world.members.pop("c")
    assert restarts(world, "ab")
    world.crash("ab")
    world.members["c"] = slow
    world.run()
    assert not world.group


@pytest.mark.guarantee("NoOverwritingInv")
@pytest.mark.parametrize("reason", ["forced", "restored", "forced twice"])
def test_a_log_with_updates_that_were_given_up_is_refused(reason):
    world = with_c_behind()
    if reason == "restored":
        world.restore("c")
    world.start("c")
    world.run()
    world.force_recovery()
    assert world.serves()
    if reason == "forced twice":
        world.crash("c")
        assert restarts(world, "c")
    world.start("a")
    world.run()
    assert world.fates["a"] is Fate.AHEAD


@pytest.mark.guarantee("NoOverwritingInv")
@pytest.mark.parametrize("further_starts", [0, 1, 2])
def test_a_log_that_proves_a_loss_is_not_called_unacknowledged(further_starts):
    """While c is down, a and b acknowledge an update. Then the host of a is put back, with its watermarks."""
    world = running()
    snapshot, known = world.disks["a"], world.known
    world.crash("c")
    for _ in range(further_starts):
        world.crash("ab")
        assert restarts(world, "ab")
    assert world.serves()
    world.crash("ab")
    world.disks["a"], world.known, world.may_refuse = snapshot, known, True
    world.acknowledged &= set(snapshot.updates)
    assert restarts(world, "ac")
    world.start("b")
    world.run()
    assert world.fates["b"] is (Fate.AHEAD if further_starts else Fate.LOST)


@pytest.mark.guarantee("DurableInv")
@pytest.mark.parametrize("is_listed_later", [False, True])
def test_nothing_is_acknowledged_by_fewer_than_half_of_the_holders(is_listed_later):
    """The nodes that the first start has waited for are holders, even if they have never logged anything."""
    world = World(0)
    world.start("abc")
    world.run(until=is_in(world, "a", "restarting"))
    world.crash("bc")
    if is_listed_later:
        world.relist(named=frozenset("a"))
        assert world.serves()
        world.relist(named=frozenset())
    assert not world.serves()


@pytest.mark.guarantee("DurableInv")
@pytest.mark.parametrize(("down", "then_down"), [("bc", ""), ("c", "b")])
def test_a_node_with_the_last_copy_is_not_removed(down, then_down):
    """Either it alone runs; or it alone is in the lobby, and the other nodes have lost their logs."""
    world = running()
    world.crash(down, cleanly=True)
    if then_down:
        assert world.serves()
        world.crash("ab")
        world.lose_disk("b", "empty")
        world.start("abc")
    assert not world.remove("a")


@pytest.mark.guarantee("DurableInv")
def test_a_removal_leaves_the_latest_log_at_half_of_the_holders():
    world = running("abcd")
    world.crash("cd", cleanly=True)
    assert world.serves()
    assert not world.remove("a")
    assert restarts(world, "c")
    assert world.remove("a")


def test_a_member_that_fails_for_good_leaves_no_watermark_that_only_its_log_reaches():
    """Node c fails. Node a logs the view without it, and is lost before b has logged that view."""
    world = running()
    world.crash("c", cleanly=True)
    world.run(only="a")
    world.crash("ab", cleanly=True)
    require("MajorityRestartsInv", restarts(world, "bc"), "b and c wait for the log of a")
