"""Draws small graphs with fairness, and temporal formulas about them, and decides exactly which of these hold.

A run ends by taking some edges for ever. The formulas have only [] and <>, so their truth from then on depends only on
the set of those edges. So `shortest_violation` tries each such set, and then works backwards over the edges that can
lead there. That has nothing in common with TLC's tableau.
"""

from __future__ import annotations

import collections
import itertools
import random

import attrs


@attrs.frozen(eq=False)
class Formula:
    """Its `kind` is "edges", for a formula that is true of these edges, or else the operator over its `parts`."""

    text: str
    kind: str
    parts: tuple[Formula, ...] = ()
    edges: frozenset = frozenset()

    def temporal_parts(self):
        """Yield the parts that begin with [] or <>, the inner ones first."""
        for part in self.parts:
            yield from part.temporal_parts()
        if self.kind in ("[]", "<>"):
            yield self

    def is_true(self, edge, true_parts):
        """Whether it is true of a run that begins with this edge, and of which these temporal parts are true."""
        match self.kind:
            case "edges":
                return edge in self.edges
            case "~":
                return not self.parts[0].is_true(edge, true_parts)
            case "/\\":
                return all(part.is_true(edge, true_parts) for part in self.parts)
            case "\\/":
                return any(part.is_true(edge, true_parts) for part in self.parts)
        return self in true_parts


def prefixed(kind, part):
    return Formula(f"{kind}({part.text})", kind, (part,))


def joined(kind, *parts):
    return Formula(f" {kind} ".join(f"({part.text})" for part in parts), kind, parts)


def written(text, formula):
    return attrs.evolve(formula, text=text)


def implies(premise, conclusion):
    return written(f"({premise.text}) => ({conclusion.text})", joined("\\/", prefixed("~", premise), conclusion))


class Graph:
    """The runs of x, which follows the edges of the actions A and B.

    A short and a long way lead into a core with cycles. They begin in one initial state, or each in its own. So TLC has
    explored the core when it comes by the long way, and must do so again for the formulas that tell the ways apart.
    """

    def __init__(self, seed: int) -> None:
        rng = self.rng = random.Random(seed)
        numbers = itertools.count()
        self.core, self.short, long = (
            list(itertools.islice(numbers, size)) for size in (rng.randint(3, 4), 1, rng.randint(4, 5))
        )
        start = [next(numbers)] if rng.random() < 0.5 else []
        self.states = range(next(numbers))
        self.initial = start or [self.short[0], long[0]]
        ring = self.core[:-1] if rng.random() < 0.3 else self.core  # a state outside it may have no step
        ways = ([*ring, ring[0]], [*start, *self.short, ring[0]], [*start, *long, rng.choice(ring)])
        steps = [step for way in ways for step in itertools.pairwise(way)]
        steps += rng.sample(list(itertools.permutations(self.core, 2)), rng.randint(1, 2))
        if rng.random() < 0.25:
            steps.append((rng.choice(self.core), rng.choice(self.short + long)))
        steps = list(dict.fromkeys(steps))
        rng.shuffle(steps)
        self.actions = {"A": steps[::2], "B": steps[1::2] + steps[: rng.randint(0, 1)]}
        self.edges = [*steps, *((state, state) for state in self.states)]
        self.fairness = joined("/\\", *(self.fair(name) for name in self.actions if rng.random() < 0.9))
        self.loops = loops_of(self.edges)
        self.fair_loops = [
            loop for loop in self.loops if self.fairness.is_true(loop[0], true_for_ever(self.fairness, loop))
        ]

    def definitions(self) -> str:
        lines = [
            f"{name} == " + " \\/ ".join(f"(x = {old} /\\ x' = {new})" for old, new in steps)
            for name, steps in self.actions.items()
        ]
        conjuncts = [self.within(self.initial).text, "[][A \\/ B]_x", *(part.text for part in self.fairness.parts)]
        return "\n".join([*lines, "Spec == " + " /\\ ".join(conjuncts)])

    def within(self, states):
        edges = frozenset(edge for edge in self.edges if edge[0] in states)
        return Formula(f"x \\in {{{', '.join(map(str, states))}}}", "edges", edges=edges)

    def fair(self, action):
        steps = self.actions[action]
        taken = prefixed("[]", prefixed("<>", Formula("", "edges", edges=frozenset(steps))))
        disabled = prefixed("~", self.within([old for old, _ in steps]))
        if self.rng.random() < 0.5:
            return written(f"WF_x({action})", joined("\\/", prefixed("[]", prefixed("<>", disabled)), taken))
        return written(f"SF_x({action})", joined("\\/", prefixed("<>", prefixed("[]", disabled)), taken))

    def about_steps(self):
        """Return a formula about an action, in one of the forms that TLC takes."""
        action = self.rng.choice("AB")
        steps = frozenset(self.actions[action])
        taken = Formula(f"<<{action}>>_x", "edges", edges=steps)
        only = Formula(f"[{action}]_x", "edges", edges=steps | {(state, state) for state in self.states})
        often = written(f"[]<>{taken.text}", prefixed("[]", prefixed("<>", taken)))
        in_the_end = written(f"<>[]{only.text}", prefixed("<>", prefixed("[]", only)))
        return self.rng.choice([self.fair(action), self.fair(action), often, in_the_end])

    def condition(self):
        if self.rng.random() < 0.12:  # on constants
            text, is_true = self.rng.choice([("1 = 1", True), ("1 = 2", False), ("\\E n \\in {} : x = n", False)])
            return written(text, self.within(self.states if is_true else []))
        if self.rng.random() < 0.1:
            action = self.rng.choice("AB")
            return written(f"ENABLED {action}", self.within([old for old, _ in self.actions[action]]))
        among = self.rng.choice([self.core, self.states])
        return self.within(self.rng.sample(among, self.rng.randint(1, len(among) - 1)))

    def formula(self, depth):
        if depth == 0 or self.rng.random() < 0.1:
            return self.condition()
        kind = self.rng.choice([*["[]", "[]", "<>", "<>", "~", "/\\", "\\/", "=>", "~>"] * 2, "IF"])
        first = self.formula(depth - 1)
        if kind in ("[]", "<>", "~"):
            return prefixed(kind, first)
        second = self.formula(depth - 1)
        if kind == "IF":
            guard = self.condition()
            branches = joined("/\\", implies(guard, first), joined("\\/", guard, second))
            return written(f"IF {guard.text} THEN ({first.text}) ELSE ({second.text})", branches)
        if kind == "~>":
            return written(f"({first.text}) ~> ({second.text})", prefixed("[]", implies(first, prefixed("<>", second))))
        return implies(first, second) if kind == "=>" else joined(kind, first, second)

    def property(self):
        """Return a formula with a temporal operator. TLC takes a formula about steps only outside these."""
        formula = self.formula(3)
        while not any(formula.temporal_parts()) or "x \\in" not in formula.text:
            formula = self.formula(3)
        steps = self.about_steps()
        with_steps = [implies(steps, formula), implies(formula, steps), joined("/\\", formula, steps)]
        elsewhere = prefixed("~", self.within(self.short))
        of_the_long_way = [implies(premise, formula) for premise in (elsewhere, *[prefixed("[]", elsewhere)] * 3)]
        return self.rng.choice([*[formula] * 4, *with_steps, *of_the_long_way])

    def holds(self, formula) -> bool:
        """Whether a formula is true of every fair run."""
        return self.shortest_violation(formula, self.fair_loops) is None

    def shortest_violation(self, formula, loops) -> int | None:
        """Return the fewest edges of a run that ends in one of these loops and violates a formula, if there is one."""
        temporal = list(formula.temporal_parts())
        waiting = collections.defaultdict(list)  # by length: a run's first edge, and the parts that are true of it
        for loop in loops:
            true_parts = true_for_ever(formula, loop)
            waiting[len(loop)] += [(edge, true_parts) for edge in loop]
        seen = set()
        while waiting:
            length = min(waiting)
            for first, true_later in waiting.pop(length):
                state = first[0]
                if state in self.initial and not formula.is_true(first, true_later):
                    return length
                if (state, true_later) in seen:
                    continue
                seen.add((state, true_later))
                for edge in (edge for edge in self.edges if edge[1] == state):
                    true_parts = set()
                    for part in temporal:
                        combine = all if part.kind == "[]" else any
                        if combine([part.parts[0].is_true(edge, true_parts), part in true_later]):
                            true_parts.add(part)
                    waiting[length + 1].append((edge, frozenset(true_parts)))
        return None


def true_for_ever(formula, loop):
    """Return the temporal parts of a formula that are true of a run that takes just these edges, again and again."""
    true_parts = set()
    for part in formula.temporal_parts():
        combine = all if part.kind == "[]" else any
        if combine(part.parts[0].is_true(edge, true_parts) for edge in loop):
            true_parts.add(part)
    return frozenset(true_parts)


def loops_of(edges):
    """Return each set of edges that a run can take again and again. A stuttering edge is only taken alone."""
    steps = [(old, new) for old, new in edges if old != new]
    paths, cycles = [[step] for step in steps], set()
    while paths:
        path = paths.pop()
        end = path[-1][1]
        if end == path[0][0]:
            cycles.add(frozenset(path))
        elif all(end != old for old, _ in path):
            paths += [[*path, step] for step in steps if step[0] == end]
    loops = set(cycles)
    for _ in cycles:
        loops |= {loop | cycle for loop in loops for cycle in cycles if dict(loop).keys() & dict(cycle).keys()}
    return [*sorted(map(sorted, loops)), *([edge] for edge in edges if edge not in steps)]
