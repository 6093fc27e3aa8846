"""The machines of semaphores, locks and migration alone, judged by what they tell their callers.

Spec: Semaphores (FifoProp, KeptProp, NoVainWaitInv).
"""

from __future__ import annotations

import itertools

from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, invariant, rule

from vsync.tools.locks import Lock, LocksMachine
from vsync.tools.migration import Roster
from vsync.tools.semaphores import Claim, Deadlock, SemaphoresMachine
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

    def hear(self, outcomes) -> None:
        stuck = self.stuck()
        for claim, refusal in outcomes:
            name = next(name for name, each in self.waiting if each is claim)
            if refusal is None:
                assert claim is next(each for its_name, each in self.waiting if its_name == name), "FifoProp"
                self.holding.append((name, claim))
            elif isinstance(refusal, Deadlock):
                assert claim.process in stuck
            else:
                assert any(its_name == name and each.process not in self.members for its_name, each in self.holding)
            self.waiting.remove((name, claim))

    @rule(calls=st.lists(st.tuples(WHO, st.sampled_from("abc"), st.booleans()), min_size=2, max_size=6))
    def p(self, calls) -> None:
        for who, name, frees in calls:
            if all(claim.process != self.members[who] for _, claim in self.waiting):
                self.waiting.append((name, Claim(self.members[who], next(self.numbers), 0, PERMITS[name], frees)))
                self.hear(self.machine.p(*self.waiting[-1]))

    @rule(which=st.integers(0, 5), cancels=st.booleans())
    def v(self, which, cancels) -> None:
        if claims := self.waiting if cancels else self.holding:
            name, claim = claims.pop(which % len(claims))
            self.hear(self.machine.v(name, claim.process, claim.number))

    @rule(who=WHO)
    def fail(self, who) -> None:
        self.members[who] = self.new()
        self.waiting = [each for each in self.waiting if each[1].process in self.members]
        self.holding = [each for each in self.holding if each[1].process in self.members or not each[1].frees]
        self.hear(self.machine.fail(self.members))

    @invariant()
    def nobody_waits_in_vain_and_not_too_many_hold(self) -> None:
        assert not self.stuck(), "NoVainWaitInv"
        for name, permits in PERMITS.items():
            held, waits = (sum(each == name for each, _ in claims) for claims in (self.holding, self.waiting))
            assert held == min(held + waits, permits)


class LocksSearch(RuleBasedStateMachine):
    """Transactions of one process, with children. At the end, all commit that can."""

    def __init__(self) -> None:
        super().__init__()
        self.machine, self.numbers, self.me = LocksMachine(), itertools.count(1), Address.parse("1.1.1")
        self.running, self.held, self.waiting = [()], [], {}

    def hear(self, outcomes) -> None:
        for lock, is_granted in outcomes:
            del self.waiting[lock.path]
            if is_granted:
                others = [path for path, key, writes in self.held if key == lock.key and (writes or lock.writes)]
                assert all(lock.path[: len(path)] == path for path in others)
                self.held.append((lock.path, lock.key, lock.writes))

    def can_end(self) -> list:
        return [path for path in self.running[1:] if path not in [*self.waiting, *(each[:-1] for each in self.running)]]

    @rule(parent=st.integers(0, 3))
    def begin(self, parent) -> None:
        self.running.append((*self.running[parent % len(self.running)], next(self.numbers)))

    @rule(calls=st.lists(st.tuples(st.integers(1, 9), st.sampled_from("xy"), st.booleans()), min_size=2, max_size=5))
    def ask(self, calls) -> None:
        for which, key, writes in calls:
            if (path := self.running[which % len(self.running)]) and path not in self.waiting:
                self.waiting[path] = Lock(self.me, path, key, writes, next(self.numbers))
                self.hear(self.machine.ask(self.waiting[path]))

    @rule(which=st.integers(0, 5), commits=st.booleans())
    def end(self, which, commits) -> None:
        if paths := self.can_end():
            self.running.remove(path := paths[which % len(paths)])
            heir = path[:-1] if commits else ()
            self.held = [(heir if of == path else of, *rest) for of, *rest in self.held if of != path or heir]
            self.hear(self.machine.end(self.me, path, commits=commits))

    def teardown(self) -> None:
        while self.can_end():
            self.end(0, True)
        assert (self.running, self.machine) == ([()], LocksMachine())


TestSemaphores = SemaphoresSearch.TestCase
TestLocks = LocksSearch.TestCase


def test_a_process_succeeds_one_member_only() -> None:
    """It has given up its first migration. Spec: Migration (OnePlaceInv)."""
    one, two, new = (Address.of_site(number).process(1) for number in (1, 2, 3))
    roster = Roster()
    roster.ranked((one, two))
    roster.announce(one, new)
    roster.announce(two, new)
    assert roster.ranked((new,)) == (new,)
