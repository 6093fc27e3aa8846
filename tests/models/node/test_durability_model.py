"""The guarantees of the machine that decides which data survives, under faults between any two of its steps.

``support.durability`` fails a run as soon as a member serves without an acknowledged update, overwrites one, or is
refused for no reason. Hypothesis chooses the faults.
"""

from hypothesis import settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, precondition, rule

from support import effort
from support.durability import World, require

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
TestMembers.settings = settings(max_examples=effort.runs(30, 100), stateful_step_count=12)
