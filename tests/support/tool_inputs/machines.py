"""Random inputs straight into the tools' machines. Few names are used, so that the requests meet."""

import contextlib
from itertools import count
from random import Random

from msgspec.structs import replace

from vsync.node import Refused
from vsync.tools.coordination.migration import Roster
from vsync.tools.locking.claims import Claim, SemaphoresMachine
from vsync.tools.locking.lock_table import Lock
from vsync.tools.locking.locks import LocksMachine
from vsync.tools.members.cohorts import CohortMachine
from vsync.types import Address

PROCESSES = [Address.of_site(number).process(1) for number in (1, 2, 3, 4)]
PERMITS = {"lock": 1, "other": 1, "pair": 2}
PATHS = [(1,), (1, 1), (1, 2), (1, 1, 1), (1, 1, 2), (2,)]
REQUESTS_MAX = 8  # TLC's time grows quickly with them


def some(random: Random, values, chance: float = 0.7) -> list:
    return [each for each in values if random.random() < chance]


class _SemaphoreUsers:
    """Two processes with two tasks each. A task waits for one semaphore at a time."""

    def __init__(self, random: Random) -> None:
        self.random, self.machine, self.numbers = random, SemaphoresMachine(), count(1)
        self.machine.tokens = 10_000  # as in a service, far above the numbers of requests
        self.sent: list[tuple[str, Claim]] = []

    @property
    def claims(self) -> list[tuple[str, Claim]]:
        return [(name, claim) for name, line in self.machine.lines.items() for claim in line]

    def pick(self, is_preferred=lambda claim: True) -> tuple[str, Claim]:
        """Mostly a claim on which the input has an effect, but also one that has ended."""
        preferred = [each for each in self.claims if is_preferred(each[1])]
        return self.random.choice(preferred if preferred and self.random.random() < 0.85 else self.sent[-8:])

    def new_claim(self, name: str) -> Claim:
        number, waiting = next(self.numbers), {claim.owner for _, claim in self.claims if not claim.holds}
        idle = [(process, task) for process in PROCESSES[:2] for task in (1, 2) if (process, task) not in waiting]
        process, task = self.random.choice(idle or [(PROCESSES[2], number)])
        return Claim(process, number, task, PERMITS[name] + (self.random.random() < 0.05), self.random.random() < 0.6)

    def ask(self) -> None:
        if len(self.claims) >= REQUESTS_MAX:
            self.release()
            return
        name = self.random.choice([*PERMITS])
        claim = self.new_claim(name)
        self.sent.append((name, claim))
        if self.random.random() < 0.6:
            self.machine.p(name, claim)
        else:
            claim.session, claim.ticket = self.random.choice("ab"), claim.number
            self.machine.claim(name, claim)

    def repeat(self) -> None:
        """A session repeats a claim from any process, with its token if it has held. Some are malformed."""
        of_sessions = [each for each in self.sent if each[1].session][-4:]
        if not of_sessions:
            return
        name, old = self.random.choice(of_sessions)
        self.sent.remove((name, old))
        claim = replace(self.new_claim(name), session=old.session, ticket=old.ticket, token=old.token * old.holds)
        mistake = self.random.randrange(12)
        if mistake == 0:
            claim.process, claim.number, claim.task = old.process, old.number, claim.number
        elif mistake == 1:
            claim.ticket, claim.token = claim.number, self.machine.tokens + 1
        elif mistake < 7 and self.machine.grace_mark:
            name, other = self.random.choice([*self.claims, *self.sent[-12:], (name, old)])
            claim.ticket, claim.token, claim.permits = claim.number, other.token, other.permits
        self.sent.append((name, claim))
        self.machine.claim(name, claim)
        if mistake == 1:  # it was refused, and its token will be given to a claim of any semaphore
            claim.token = 0

    def release(self) -> None:
        name, claim = self.pick()
        if self.random.random() < 0.3:
            self.machine.v_by_token(name, claim.token)
        elif claim.session:
            self.machine.unclaim(claim.session, claim.ticket)
        else:
            self.machine.v(name, claim.process, claim.number)

    def free(self) -> None:
        self.machine.free(self.pick(lambda claim: claim.is_abandoned)[0])

    def abandon(self) -> None:
        name, claim = self.pick()
        self.machine.abandon(name, claim.token)

    def block(self) -> None:
        _, claim = self.pick(lambda claim: not claim.holds)
        self.machine.block(claim.process, claim.number, tuple(some(self.random, {1, 2} - {claim.task})))

    def bequeath(self) -> None:
        process, heir = self.random.sample(PROCESSES[:3], 2)
        self.machine.bequeath(process, [claim.number for _, claim in some(self.random, self.claims)], heir)
        if self.random.random() < 0.4:  # the migration ends, or both fail
            self.machine.fail(some(self.random, [each for each in PROCESSES if each != process]))

    def fail(self) -> None:
        self.machine.fail(some(self.random, PROCESSES, 0.6), self.random.choice([None, PROCESSES]))

    def reap(self) -> None:
        self.machine.reap(self.random.choice("ab"))

    def join(self) -> None:
        saved, self.machine = self.machine.save(), SemaphoresMachine()
        self.machine.load(saved)

    def restart(self) -> None:
        self.machine.fail(())
        self.machine.begin(self.random.choice([0, 1, 1, 1]))
        for step in self.random.choices([self.repeat, self.ask, self.release, self.join], [6, 4, 1, 1], k=12):
            step()
        self.machine.open()


def semaphores(random: Random) -> None:
    users = _SemaphoreUsers(random)
    weights = {"ask": 16, "release": 5, "block": 4, "bequeath": 3, "repeat": 2, "fail": 2, "free": 2, "join": 2}
    weights |= {"abandon": 1, "reap": 1, "restart": 1}
    for name in ["ask", *random.choices([*weights], [*weights.values()], k=300)]:
        getattr(users, name)()


def locks(random: Random) -> None:
    """Three levels, scans and ages, in two stores. A transaction asks or commits only while nothing within it waits."""
    machine = LocksMachine()
    for number in range(500):
        present, store = machine.held + machine.waiting, random.choice("ssst")
        key, writes = random.choice(["a", "a", "ab", "b"]), random.random() < 0.6
        new = Lock(random.choice(PROCESSES[:2]), random.choice(PATHS), key, writes, number, store, "s")
        new = replace(new, age=random.choice([0, 0, 1, 2]))
        if random.random() < 0.2:
            new = replace(new, key=random.choice(["", "a", "b"]), writes=False, is_prefix=True)
        old = random.choice([*present, new])
        match random.choices(["ask", "end", "withdraw", "fail", "join"], [45, 12, 3, 1, 1])[0]:
            case "ask" if len(present) < REQUESTS_MAX and not any(x.descends_from(new) for x in machine.waiting):
                machine.ask(new)
            case "end":
                old = replace(old, path=old.path[: random.randint(1, 6)])
                commits = random.random() < 0.7 and not any(x.descends_from(old) for x in machine.waiting)
                machine.end(old.process, old.path, commits=commits, home="s")
            case "withdraw":
                old = random.choice([*machine.waiting, old])
                machine.withdraw(old.process, old.path, old.number, home="s")
            case "fail":
                machine.fail([new.process], random.choice([None, PROCESSES]))
            case "join":
                donor, machine = machine, LocksMachine()
                for store in "st":
                    held, waiting = ([x for x in of if x.store == store] for of in (donor.held, donor.waiting))
                    machine.load(store, held, waiting, donor.requests)


def deadlock_across_stores() -> None:
    """The earlier request is refused here, because of its store. Random inputs seldom reach that."""
    machine = LocksMachine()
    for number, (process, store) in enumerate(zip(PROCESSES[:2] * 2, "stts", strict=True)):
        machine.ask(Lock(process, (1,), "a", True, number, store, "s"))


def migrations(random: Random) -> None:
    roster = Roster()
    for _ in range(300):
        outside = [each for each in PROCESSES if each not in roster.view]
        old, new = (random.choice([*likely, random.choice(PROCESSES)]) for likely in (roster.places, outside))
        match random.choices(["view", "announce", "hand over", "withdraw"], [4, 4, 1, 1])[0]:
            case "view":
                roster.ranked((*some(random, roster.view), *some(random, outside, 0.5)))
            case "announce":
                with contextlib.suppress(Refused):
                    roster.announce(old, new)
            case "hand over":
                roster.hand_over(old)
            case "withdraw":
                roster.withdraw(random.choice([*roster.successors.values(), new]))


def cohorts(random: Random) -> None:
    machine = CohortMachine()
    for _ in range(100):
        key = PROCESSES[0], random.randrange(3)
        match random.choice(["request", "request", "reply", "view"]):
            case "request":
                machine.stand_by(key, some(random, PROCESSES[1:]))
            case "reply":
                machine.copied(key)
            case "view":
                machine.take_over(some(random, PROCESSES))
