"""The state machine of the locks of transactions against a model of its callers."""

import itertools

from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, rule

from vsync.tools.locking.lock_table import Lock
from vsync.tools.locking.locks import LocksMachine
from vsync.types import Address


class LocksSearch(RuleBasedStateMachine):
    """Transactions of one process, with children. At the end, all commit that can."""

    def __init__(self) -> None:
        super().__init__()
        self.machine, self.numbers, self.me = LocksMachine(), itertools.count(1), Address.parse("1.1.1")
        self.running, self.held, self.waiting = [()], [], {}

    def check(self, outcomes) -> None:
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
                self.check(self.machine.ask(self.waiting[path]))

    @rule(which=st.integers(0, 5), commits=st.booleans())
    def end(self, which, commits) -> None:
        if paths := self.can_end():
            self.running.remove(path := paths[which % len(paths)])
            heir = path[:-1] if commits else ()
            self.held = [(heir if of == path else of, *rest) for of, *rest in self.held if of != path or heir]
            self.check(self.machine.end(self.me, path, commits=commits))

    def teardown(self) -> None:
        while self.can_end():
            self.end(0, True)
        assert (self.running, self.machine.held, self.machine.waiting) == ([()], [], [])


TestLocks = LocksSearch.TestCase
