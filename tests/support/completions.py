"""An oracle for cut logs: z3 searches for lost lines that make them a correct run. It uses nothing of the checker.

The logs are those of one named group, with numbered views and the profile `primary`. A log may have lost its start, its
end, or everything. A run is *correct* if it keeps the guarantees, and each process goes on until it crashes or installs
one last view, which has no messages. So a skipped message cannot hide behind the end of a log.

Every event that a process could have is a Boolean, which says whether it happens, with an integer for its time. The
search has two more view numbers and one more process than the logs show, and no further message.
"""

from itertools import combinations, pairwise, permutations

import z3

from support.lost_lines import Logs

PRIMITIVES = ("cbcast", "abcast", "uniform", "gbcast")


def is_explained(logs: Logs, *, before_crashes: bool = False) -> bool:
    """Say whether lost lines can make the logs a correct run; with `before_crashes`, also lines just before a crash."""
    solver = z3.SimpleSolver()
    solver.from_string(_Run(logs, before_crashes).text())
    answer = solver.check()
    assert answer != z3.unknown, "difference constraints are decidable"
    return answer == z3.sat


def _all(*terms: str) -> str:
    return f"(and true {' '.join(terms)})"


def _any(*terms: str) -> str:
    return f"(or false {' '.join(terms)})"


def _not(term: str) -> str:
    return f"(not {term})"


def _less(one: str, other: str) -> str:
    return f"(< {one} {other})"


def _same(one: str, other: str | int) -> str:
    return f"(= {one} {other})"


class _Run:
    """The constraints on a run, as SMT-LIB text, which is many times quicker to build than z3's objects."""

    def __init__(self, logs: Logs, before_crashes: bool) -> None:
        events = [event for log in logs.values() for event in log]
        views = [event["view"] for event in events if event["event"] == "install"]
        members = (name for view in views for name in view["members"])
        self.processes = sorted({*logs, *members, *(event["sender"] for event in events if "sender" in event), "z"})
        self.last = max([1, *(view["id"] for view in views)]) + 2
        self.views = range(1, self.last + 1)
        self.messages = sorted({event["message"] for event in events if "message" in event})
        self.sorts: dict[str, str] = {}
        self.rules: list[str] = []
        for p in self.processes:
            self._log(p, logs.get(p, []), before_crashes)
            self._own_views(p)
            self._own_messages(p)
        self._sequence_of_views()
        self._single_messages()
        self._orders()

    def text(self) -> str:
        return "".join([*(f"(declare-const {name} {sort})" for name, sort in self.sorts.items()), *self.rules])

    # -- The vocabulary

    def flag(self, *key: object) -> str:
        name = "_".join(map(str, key))
        self.sorts[name] = "Bool"
        return name

    def number(self, *key: object) -> str:
        name = "_".join(map(str, key))
        self.sorts[name] = "Int"
        return name

    def rule(self, *terms: str) -> None:
        """Require the last term wherever all others are true."""
        self.rules.append(f"(assert (=> {_all(*terms[:-1])} {terms[-1]}))")

    def installs(self, p: str, v: int) -> str:
        return self.flag("installs", p, v)

    def leaves(self, p: str, v: int) -> str:
        return self.flag("leaves", p, v)

    def crashes(self, p: str) -> str:
        return self.flag("crashes", p)

    def sends(self, p: str, m: str) -> str:
        return self.flag("sends", p, m)

    def delivers(self, p: str, m: str) -> str:
        return self.flag("delivers", p, m)

    def member(self, v: int, p: str) -> str:
        return self.flag("member", v, p)

    def moves(self, p: str, v: int, w: int) -> str:
        return self.flag("moves", p, v, w)

    def moves_on(self, p: str, v: int) -> str:
        return _any(*(self.moves(p, v, w) for w in self.views if w > v))

    def departs(self, p: str, v: int) -> str:
        return self.flag("departs", p, v)

    def comes(self, p: str, v: int) -> str:
        """It enters the view from another one."""
        return self.flag("comes", p, v)

    def exists(self, v: int) -> str:
        return _any(*(self.installs(p, v) for p in self.processes))

    def is_delivered(self, m: str) -> str:
        return _any(*(self.delivers(p, m) for p in self.processes))

    def in_view(self, m: str, v: int) -> str:
        return _same(self.number("view", m), v)

    def is_a(self, m: str, *primitives: str) -> str:
        return _any(*(_same(self.number("primitive", m), PRIMITIVES.index(each)) for each in primitives))

    def time(self, event: str) -> str:
        return self.number("time", event)

    def before(self, one: str, other: str) -> str:
        return _less(self.time(one), self.time(other))

    def during(self, p: str, event: str, v: int) -> str:
        ends = [self.leaves(p, v), *(self.installs(p, w) for w in self.views if w > v)]
        not_ended = (_any(_not(end), self.before(event, end)) for end in ends)
        return _all(self.installs(p, v), self.before(self.installs(p, v), event), *not_ended)

    # -- The logs

    def _log(self, p: str, log: list[dict], before_crashes: bool) -> None:
        """The logged events happen in their order, and all others before or after them."""
        logged = [self._logged(p, place, event) for place, event in enumerate(log)]
        for event in logged:
            self.rule(event)
        for one, other in pairwise(logged):
            self.rule(self.before(one, other))
        crash = self.crashes(p)
        changes = [event(p, v) for event in (self.installs, self.leaves) for v in self.views]
        possible = [*changes, *(event(p, m) for event in (self.sends, self.delivers) for m in self.messages)]
        for event in dict.fromkeys([*possible, *logged]):
            if event != crash:
                self.rule(event, crash, self.before(event, crash))
        kept = logged[:-1] if before_crashes and logged[-1:] == [crash] else logged
        # The line of a leave does not say which view it leaves.
        leaves = [event for event in logged if event.startswith("left")]
        for event in [*possible, crash] if kept else ():
            if event not in logged:
                is_logged = (_same(self.time(event), self.time(each)) for each in leaves if event.startswith("leaves"))
                self.rule(event, _any(self.before(event, kept[0]), self.before(kept[-1], event), *is_logged))
        self.rule(_any(crash, self.installs(p, self.last)))

    def _logged(self, p: str, place: int, event: dict) -> str:
        """Require what a line says, and return its event."""
        m = event.get("message", "")
        match event["event"]:
            case "install":
                v, members = event["view"]["id"], event["view"]["members"]
                for q in self.processes:
                    self.rule(self.member(v, q) if q in members else _not(self.member(v, q)))
                for rank, q in enumerate(members):
                    self.rule(_same(self.number("rank", v, q), rank))
                return self.installs(p, v)
            case "leave":  # no guarantee forbids one outside all views
                left = self.flag("left", p, place)
                here = (
                    _all(self.leaves(p, v), _same(self.time(self.leaves(p, v)), self.time(left))) for v in self.views
                )
                self.rule(_any(*here, _not(_any(*(self.during(p, left, v) for v in self.views)))))
                for v in self.views:
                    self.rule(_not(_same(self.time(self.installs(p, v)), self.time(left))))
                return left
            case "crash":
                return self.crashes(p)
            case "multicast":
                self.rule(self.is_a(m, event["primitive"]))
                return self.sends(p, m)
            case "deliver":
                self.rule(self.sends(event["sender"], m))
                return self.delivers(p, m)
        told = self.flag("safe", p, place)
        self._safe(p, told, m)
        return told

    # -- The guarantees

    def _own_views(self, p: str) -> None:
        """SelfInclusion and LocalMonotonicity, and the definitions of moves."""
        for v in self.views:
            installs, leaves = self.installs(p, v), self.leaves(p, v)
            self.rule(installs, self.member(v, p))
            self.rule(leaves, _all(installs, self.before(installs, leaves)))
            for w in range(v + 1, self.last + 1):
                later = self.installs(p, w)
                self.rule(installs, later, self.before(installs, later))
                self.rule(leaves, later, self.before(leaves, later))
                skipped = (_not(self.installs(p, u)) for u in range(v + 1, w))
                self.rule(_same(self.moves(p, v, w), _all(installs, _not(leaves), later, *skipped)))
            self.rule(_same(self.departs(p, v), _any(leaves, self.moves_on(p, v))))
            self.rule(_same(self.comes(p, v), _any(*(self.moves(p, u, v) for u in range(1, v)))))

    def _own_messages(self, p: str) -> None:
        """A message is multicast and delivered in one view, and is not lost at its end."""
        for m in self.messages:
            sends, delivers, kept = self.sends(p, m), self.delivers(p, m), self.flag("kept", m)
            for event in (sends, delivers):
                self.rule(event, _any(*(_all(self.in_view(m, v), self.during(p, event, v)) for v in self.views[:-1])))
            multicasts = (self.sends(q, m) for q in self.processes)
            self.rule(delivers, _any(*(_all(each, self.before(each, delivers)) for each in multicasts)))
            for v in self.views:
                here, departs = self.in_view(m, v), self.departs(p, v)
                self.rule(sends, here, departs, delivers)  # Atomicity
                self.rule(self.is_a(m, "uniform"), self.is_delivered(m), here, departs, delivers)  # UniformAgreement
                self.rule(here, self.moves_on(p, v), _same(kept, delivers))  # VirtualSynchrony

    def _sequence_of_views(self) -> None:
        """PrimaryComponentMembership, AgreementOnSuccessors, TransitionalSet and the ranks."""
        for v in self.views:
            for p, q in combinations(self.processes, 2):
                ranks = (self.number("rank", v, each) for each in (p, q))
                self.rule(self.member(v, p), self.member(v, q), _not(_same(*ranks)))
        for v, w in pairwise(self.views):
            both = _all(self.exists(v), self.exists(w))
            self.rule(both, _any(*(self._survives(p, v) for p in self.processes)))
            for p, q in permutations(self.processes, 2):
                was_older = _any(_not(self.member(v, q)), _less(self.number("rank", v, p), self.number("rank", v, q)))
                is_older = _less(self.number("rank", w, p), self.number("rank", w, q))
                self.rule(both, self.member(v, p), self.member(w, p), self.member(w, q), was_older, is_older)
        for v, w in combinations(self.views, 2):
            for p in self.processes:
                moves = self.moves(p, v, w)
                self.rule(moves, _same(self.number("next", v), w))
                for u in range(v + 1, w):
                    self.rule(moves, self.exists(u), self.member(u, p))
                for q in self.processes:
                    self.rule(moves, self.member(v, q), self.installs(q, w), self.comes(q, w))
                    for u in range(1, v):
                        self.rule(moves, self.moves(q, u, w), _not(self.member(v, q)))
                    for u in range(v + 1, w):
                        self.rule(moves, self.moves(q, u, w), self.member(v, q), _not(self.member(u, p)))

    def _survives(self, p: str, v: int) -> str:
        later = range(v + 1, self.last + 1)
        arrivals = (_all(self.comes(p, w), *(_not(self.installs(p, u)) for u in range(v + 1, w))) for w in later)
        return _all(self.member(v, p), self.member(v + 1, p), _not(self.leaves(p, v)), _any(*arrivals))

    def _single_messages(self) -> None:
        """Each message has a primitive, and at most one sender."""
        for m in self.messages:
            self.rule(self.is_a(m, *PRIMITIVES))
            for p, q in combinations(self.processes, 2):
                self.rule(self.sends(p, m), _not(self.sends(q, m)))

    def _safe(self, q: str, told: str, m: str) -> None:
        """SafeIndication, for one report that a message is stable."""
        has_seen = (_all(each, self.before(each, told)) for each in (self.sends(q, m), self.delivers(q, m)))
        self.rule(_any(*(self.during(q, told, v) for v in self.views), *has_seen))
        for v in self.views:
            here = _all(self.in_view(m, v), _any(*(self.sends(p, m) for p in self.processes)))
            for p in self.processes:
                self.rule(here, self.departs(p, v), self.delivers(p, m))
                is_member = _any(*(_all(self.during(q, told, u), self.member(u, p)) for u in self.views))
                later = ((self.installs(q, u), self.member(u, p)) for u in self.views if u > v)
                has_stayed = [_any(_not(install), self.before(told, install), member) for install, member in later]
                self.rule(here, self.member(v, p), self.crashes(p), is_member, *has_stayed, self.delivers(p, m))

    def _orders(self) -> None:
        """The causal and total orders, with and without gaps."""
        for m, n in permutations(self.messages, 2):
            causes = self.flag("causes", m, n)
            same_view = _same(self.number("view", m), self.number("view", n))
            abcasts, cbcasts, uniform = (
                _all(self.is_a(m, *kinds), self.is_a(n, *kinds))
                for kinds in (("abcast", "uniform"), ("cbcast",), ("uniform",))
            )
            are_ordered = _any(abcasts, cbcasts, self.is_a(m, "gbcast"), self.is_a(n, "gbcast"))
            strong_m, strong_n = self.number("strong", m), self.number("strong", n)
            for o in self.messages:
                if o not in (m, n):
                    self.rule(causes, self.flag("causes", n, o), self.flag("causes", m, o))
            for p in self.processes:
                has_m, has_n, sends_n = self.delivers(p, m), self.delivers(p, n), self.sends(p, n)
                in_order = _all(has_m, has_n, self.before(has_m, has_n))
                for seen in (self.sends(p, m), has_m):
                    self.rule(seen, sends_n, _any(self.before(sends_n, seen), _all(self.before(seen, sends_n), causes)))
                self.rule(has_m, has_n, _not(_same(self.time(has_m), self.time(has_n))))
                self.rule(causes, same_view, has_n, has_m)  # ReliableCausal
                self.rule(causes, are_ordered, has_m, has_n, in_order)  # Causal
                goes_on = _any(
                    *(_all(self.installs(p, v), self.before(has_n, self.installs(p, v))) for v in self.views)
                )
                self.rule(abcasts, in_order, goes_on, _less(self.number("order", m), self.number("order", n)))
                self.rule(uniform, in_order, _less(strong_m, strong_n))  # StrongTotalOrder
                is_prefix = _all(_not(_same(strong_m, strong_n)), _any(_less(strong_n, strong_m), in_order))
                self.rule(uniform, same_view, has_n, self.is_delivered(m), is_prefix)  # ReliableTotalOrder
                self.rule(self.is_a(n, "gbcast"), same_view, has_n, _same(self.flag("ahead", m, n), in_order))
