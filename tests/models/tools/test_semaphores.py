"""The state machine of the semaphores against a model of its callers.

Spec: Semaphores (FifoProp, KeptProp, NoVainWaitInv).
"""

import itertools

from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, invariant, rule

from vsync.tools.locking.claims import Claim, SemaphoresMachine
from vsync.types import Address

PERMITS = {"a": 1, "b": 1, "c": 2}


WHO = st.integers(0, 2)


class SemaphoresSearch(RuleBasedStateMachine):
    def __init__(self) -> None:
        super().__init__()
        self.machine, self.numbers = SemaphoresMachine(), itertools.count(1)
        self.members = [self.new() for _ in range(3)]
        self.holding, self.waiting = [], []

    def new(self) -> Address:
        return Address.of_site(1).process(next(self.numbers))

    def stuck(self) -> set:
        """Who would still wait if all others gave back what they have, and then those who come to get it."""
        stuck = {claim.process for _, claim in self.waiting}
        for _ in range(3):
            freed = {name for name, claim in self.holding if claim.process in set(self.members) - stuck}
            stuck -= {claim.process for name, claim in self.waiting if name in freed}
        return stuck

    def check(self, outcomes) -> None:
        stuck = self.stuck()
        for claim, refusal in outcomes:
            name = next(name for name, each in self.waiting if each is claim)
            if refusal is None:
                assert claim is next(each for its_name, each in self.waiting if its_name == name), "FifoProp"
                self.holding.append((name, claim))
            elif refusal[0] == "deadlock":
                assert claim.process in stuck
            else:
                assert any(its_name == name and each.process not in self.members for its_name, each in self.holding)
            self.waiting.remove((name, claim))

    @rule(calls=st.lists(st.tuples(WHO, st.sampled_from("abc"), st.booleans()), min_size=2, max_size=6))
    def p(self, calls) -> None:
        for who, name, frees in calls:
            if all(claim.process != self.members[who] for _, claim in self.waiting):
                self.waiting.append((name, Claim(self.members[who], next(self.numbers), 0, PERMITS[name], frees)))
                self.check(self.machine.p(*self.waiting[-1]))

    @rule(which=st.integers(0, 5), cancels=st.booleans())
    def v(self, which, cancels) -> None:
        if claims := self.waiting if cancels else self.holding:
            name, claim = claims.pop(which % len(claims))
            self.check(self.machine.v(name, claim.process, claim.number))

    @rule(who=WHO)
    def fail(self, who) -> None:
        self.members[who] = self.new()
        self.waiting = [each for each in self.waiting if each[1].process in self.members]
        self.holding = [each for each in self.holding if each[1].process in self.members or not each[1].frees]
        self.check(self.machine.fail(self.members))

    @invariant()
    def nobody_waits_in_vain_and_not_too_many_hold(self) -> None:
        assert not self.stuck(), "NoVainWaitInv"
        for name, permits in PERMITS.items():
            held, waits = (sum(each == name for each, _ in claims) for claims in (self.holding, self.waiting))
            assert held == min(held + waits, permits)


TestSemaphores = SemaphoresSearch.TestCase
