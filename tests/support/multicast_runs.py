"""Short random runs of the multicast machines, in which each channel and each kind of step has a speed of its own.

The moves, and the check of each step, are those of the state machines: `vsync_dev.machines.multicast`. Those
let packets arrive in rounds. Here they arrive one by one, in any order that the channels allow.
"""

from __future__ import annotations

from collections import defaultdict
from functools import partial
from random import Random

from support.random_steps import run_to_the_end
from vsync_dev.machines.flush.step_rules import Limits
from vsync_dev.machines.multicast.run import Run

KINDS = ("cbcast", "abcast", "uniform", "gbcast")
STEPS_MAX = 3000


class MulticastRun(Run):
    """One run. A view with more than ``few`` members is large."""

    def __init__(self, machine_class, seed, few):
        self.chance = chance = Random(seed)
        super().__init__(machine_class, range(1, chance.choice((3, 4)) + 1), Limits(few=few))
        self.kinds = chance.choice((KINDS, KINDS[:3], KINDS[:2], KINDS[1:3], KINDS[:1]))
        self.kinds = [kind for kind in self.kinds if kind in getattr(machine_class, "kinds", KINDS)] or KINDS[:1]
        self.budget = {"multicast": chance.randint(4, 10), "change": chance.choice((0, 1, 2, 3)), "flush": 1}
        self.speeds = defaultdict(lambda: 50 ** chance.random())

    def run(self):
        """Take steps until none is left, and check the end."""
        return run_to_the_end(self, STEPS_MAX)

    def steps(self):
        for q, p in self.in_flight():
            yield (q, p), partial(self.arrive, q, p)
        for p in self.running:
            if self.untold[p]:
                yield ("tell", p), partial(self.tell, p)
            if self.timers[p]:
                yield ("timer", p), partial(self.fire, p)
            if self.budget["multicast"]:
                yield ("multicast", p), partial(self.multicast_to_any, p)
            if self.budget["flush"] and self.oracle.asked[str(p)]:
                yield ("flush", p), partial(self.flush, p)
        if self.budget["change"] and len(self.shared.multicasts) > 2:
            yield "change", self.change

    def multicast_to_any(self, p):
        self.budget["multicast"] -= 1
        to = self.chance.choice((None, self.chance.sample([*self.machines], self.chance.randint(1, 3))))
        self.multicast(p, to, self.chance.choice(self.kinds))

    def flush(self, p):
        self.budget["flush"] -= 1
        self.call_flush(p)

    def change(self):
        """Agree on a view with a joiner, or without a member. That one may crash, and lose its last packets."""
        self.budget["change"] -= 1
        what = self.chance.choice(("join", "crash", "crash", "suspect"))
        if what == "join" or len(self.members) < 3:
            self.change_view(joiners=1)
            return
        gone = self.chance.choice(self.members)
        self.change_view([gone])
        if what == "crash":
            self.crash(gone)
            for q in self.running:
                self.lose(gone, q, self.chance.randint(0, len(self.channels[gone, q])))
