"""The indexed tables of locks and of semaphores decide as the plain definitions do.

Spec: Transactions (Settled), Semaphores (Deadlocked).
"""

import itertools
from random import Random

import pytest
from msgspec.structs import replace

from support import effort
from vsync.tools.locking.claims import Claim, SemaphoresMachine
from vsync.tools.locking.lock_table import Lock
from vsync.tools.locking.locks import LocksMachine
from vsync.types import Address

PROCESSES = [Address.of_site(1).process(number) for number in (1, 2)]


def reachable(edges, start) -> set:
    found = set(edges(start))
    while more := {other for each in found for other in edges(each)} - found:
        found |= more
    return found


class PlainLocks:
    """The module Transactions, in Python."""

    def __init__(self) -> None:
        self.held, self.waiting = [], []

    def in_the_way(self, x: Lock) -> list[Lock]:
        def same(a, b):
            return (a.store, a.key, a.is_prefix) == (b.store, b.key, b.is_prefix)

        def covers(a, b):
            return a.store == b.store and a.is_prefix and not b.is_prefix and b.key.startswith(a.key)

        own = [z for z in self.held if z.path[0] == x.path[0]]
        earlier = self.waiting[: self.waiting.index(x)]
        earlier = [
            y for y in earlier if not any(same(z, y) or covers(z, y) or (covers(y, z) and z.writes) for z in own)
        ]
        overlap = [y for y in self.held + earlier if same(x, y) or covers(x, y) or covers(y, x)]
        return [y for y in overlap if (x.writes or y.writes) and x.path[: len(y.path)] != y.path]

    def waits_for(self, x: Lock) -> list[Lock]:
        branches = [
            next(y.path[:n] for n in itertools.count(1) if y.path[:n] != x.path[:n]) for y in self.in_the_way(x)
        ]
        return [z for z in self.waiting if any(z.path[: len(branch)] == branch for branch in branches)]

    def settle(self, stays=lambda lock: True) -> list[tuple[int, bool]]:
        self.held, self.waiting, outcomes = list(filter(stays, self.held)), list(filter(stays, self.waiting)), []
        while True:
            free = [x for x in self.waiting if not self.in_the_way(x)]
            stuck = [] if free else [x for x in self.waiting if x in reachable(self.waits_for, x)]
            if not (free or stuck):
                return outcomes
            lock = free[0] if free else max(stuck, key=lambda x: (x.age or 99, x.store, x.number))
            self.waiting.remove(lock)
            self.held += free[:1]
            outcomes.append((lock.number, bool(free)))


@pytest.mark.long
@pytest.mark.parametrize(("families", "children", "depths"), [(5, 2, (0, 0, 1, 2)), (2, 4, (0, 1, 1, 1, 1, 2))])
def test_the_lock_table_decides_as_its_definition(families, children, depths) -> None:
    """With children, scans, ages and two stores; and a joiner's copy goes on in the same way."""
    refusals = 0
    for seed in effort.seeds(40, 240):
        chance, machine, plain = Random(seed), LocksMachine(), PlainLocks()
        keys, stores = chance.choice((["a"], ["a", "ab", "b"])), chance.choice(("s", "st"))
        for number in range(1, 50):
            path = (chance.randint(1, families), *chance.choices(range(1, children + 1), k=chance.choice(depths)))
            process, roll = PROCESSES[path[0] % 2], chance.random()
            if roll < 0.7:
                scans = chance.random() < 0.15
                key, writes = chance.choice(keys + [""] * scans), not scans and chance.random() < 0.6
                lock = Lock(
                    process, path, key, writes, number, chance.choice(stores), "s", scans, path[0] // 3 * path[0]
                )
                plain.waiting.append(lock)
                got, expected = machine.ask(lock), plain.settle()
            elif roll < 0.76 and plain.waiting:
                lock = chance.choice(plain.waiting)
                plain.waiting.remove(lock)
                got, expected = machine.withdraw(lock.process, lock.path, lock.number, home="s"), plain.settle()
            elif roll < 0.95:
                if (commits := chance.random() < 0.5) and path[1:]:
                    plain.held += [replace(x, path=path[:-1]) for x in plain.held if x.path == path]
                got = machine.end(process, path, commits=commits, home="s")
                expected = plain.settle(lambda x, path=path: x.path[: len(path)] != path)
            elif roll < 0.97:
                got, expected = machine.fail([process]), plain.settle(lambda x, process=process: x.process == process)
            else:
                old, machine, got, expected = machine, LocksMachine(), [], []
                for store in stores:
                    parts = ([x for x in of if x.store == store] for of in (old.held, old.waiting))
                    machine.load(store, *parts, old.requests)
            assert [(lock.number, is_granted) for lock, is_granted in got] == expected, (seed, number)
            assert {replace(x, number=0, order=0) for x in machine.held} == {replace(x, number=0) for x in plain.held}
            refusals += sum(not is_granted for _, is_granted in expected)
    assert refusals > 50


def deadlocked(lines: dict[str, list[Claim]]) -> set[int]:
    """Semaphores!Deadlocked, in Python."""
    holders = {name: {claim.task for claim in line[: line[0].permits]} for name, line in lines.items()}
    waiting = [(name, claim) for name, line in lines.items() for claim in line[line[0].permits :]]

    def awaited(task: int) -> set[str]:
        return {name for name, claim in waiting if task in (claim.task, *claim.blocks)} & stuck

    stuck = {name for name, _ in waiting}
    for _ in lines:
        stuck = {name for name in stuck if all(map(awaited, holders[name]))}
    far = {s: {s} | reachable(lambda name: set().union(*map(awaited, holders[name])), s) for s in stuck}
    return {c.number for s, c in waiting if s in stuck and any(holders[t] & {c.task, *c.blocks} for t in far[s])}


def test_the_semaphores_decide_as_their_definition() -> None:
    """With counting semaphores, and tasks that await others."""
    refusals, me = 0, PROCESSES[0]
    for seed in effort.seeds(150, 450):
        chance, machine, lines = Random(seed), SemaphoresMachine(), {}
        for number in range(1, 50):
            claims = [(name, claim) for name, line in lines.items() for claim in line]
            waiting = [claim for line in lines.values() for claim in line[line[0].permits :]]
            name, task, roll = chance.choice("abcd"), chance.randint(1, 6), chance.random()
            if roll < 0.6 and all(claim.task != task for claim in waiting):
                lines.setdefault(name, []).append(claim := Claim(me, number, task, 1 + (name == "d"), True))
                got = machine.p(name, replace(claim))
            elif roll < 0.75 and waiting:
                (claim := chance.choice(waiting)).blocks = tuple(chance.sample(range(1, 7), chance.randint(0, 2)))
                got = machine.block(me, claim.number, claim.blocks)
            elif roll < 0.95 and claims:
                name, claim = chance.choice(claims)
                lines = {of: rest for of, line in lines.items() if (rest := [c for c in line if c is not claim])}
                got = machine.v(name, me, claim.number)
            else:
                machine.load(machine.save())
                continue
            told = deadlocked(lines)
            assert {claim.number for claim, refusal in got if refusal} == told, (seed, number)
            lines = {name: [claim for claim in line if claim.number not in told] for name, line in lines.items()}
            assert {name: [c.number for c in machine.holders(name)] for name in lines} == {
                name: [c.number for c in line[: line[0].permits]] for name, line in lines.items()
            }
            refusals += len(told)
    assert refusals > 100


def test_a_loaded_state_has_nothing_of_the_earlier_one() -> None:
    """A member that joins again may have counted more requests than the group that it finds."""
    machine = LocksMachine()
    machine.ask(Lock(Address.parse("1.1.1"), (1,), "key", True, 1, "store", "store"))
    machine.load("store", [], [], 0)
    assert machine.requests == 0
    assert machine.held == []
