"""The guarantees of the machine that decides which data survives, under faults between any two of its steps.

``support.durability`` fails a run as soon as a member serves without an acknowledged update, overwrites one, or is
refused for no reason. The tests here choose the faults, and say when the service has to come back.
"""

import pytest
from hypothesis import settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, precondition, rule

from support.durability import World, require
from support.durability_faults import FAULTS, faulty_run
from vsync.node.durability.joins import Fate

some = st.sets(st.sampled_from("abc"), min_size=1)
steps = st.sampled_from([0, 3, 8, 20, 1000])


class Members(RuleBasedStateMachine):
    """Three members crash and start, and at most one disk is lost at a time."""

    @initialize(seed=st.integers(0, 999))
    def begin(self, seed):
        self.world = World(seed)
        self.world.start("abc")
        assert self.world.serves()

    @rule(then=steps)
    def update(self, then):
        self.world.update()
        self.world.run(then)

    @rule(nodes=some, then=steps)
    def crash(self, nodes, then):
        self.world.crash(nodes)
        self.world.run(then)

    @rule(nodes=some, then=steps)
    def start(self, nodes, then):
        self.world.start(nodes)
        self.world.run(then)

    @precondition(lambda self: len(self.intact()) == 3)
    @rule(node=st.sampled_from("abc"), how=st.sampled_from(["empty", "damaged", "short"]))
    def lose_disk(self, node, how):
        self.world.lose_disk(node, how)

    def intact(self):
        return [node for node, log in self.world.disks.items() if log.mark.starts and not log.mark.may_be_short]

    def teardown(self):
        if hasattr(self, "world"):
            self.world.crash("abc")
            self.world.start(self.intact()[-2:])
            require("MajorityRestartsInv", self.world.serves(), "a majority with its disks does not serve")


TestMembers = Members.TestCase
TestMembers.settings = settings(max_examples=30, stateful_step_count=12)


@pytest.mark.parametrize("batch", range(2))
@pytest.mark.parametrize("fault", FAULTS)
def test_nothing_acknowledged_is_lost(fault, batch):
    """Each kind of fault comes among crashes, starts and updates."""
    for seed in range(25 * batch, 25 * (batch + 1)):
        faulty_run(fault, seed)


@pytest.mark.parametrize("restarts", [0, 1, 2])
def test_a_log_that_proves_a_loss_is_not_called_unacknowledged(restarts):
    """While c is down, a and b acknowledge an update. Then the host of a is put back, with its watermarks."""
    world = World(restarts)
    world.start("abc")
    assert world.serves()
    snapshot, known = world.disks["a"], world.known
    world.crash("c")
    for _ in range(restarts):
        world.crash("ab")
        world.start("ab")
        world.run()
    assert world.serves()
    world.crash("ab")
    world.disks["a"], world.known, world.may_refuse = snapshot, known, True
    world.acknowledged &= set(snapshot.updates)
    world.start("ac")
    assert world.serves()
    world.start("b")
    world.run()
    require("NoOverwritingInv", world.fates["b"] is (Fate.AHEAD if restarts else Fate.LOST), world.fates["b"])
