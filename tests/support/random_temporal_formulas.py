"""Draws small graphs with fairness, and temporal formulas about them, and decides exactly which of these hold.

A run ends by taking some edges for ever. The formulas have only [] and <>, so their truth from then on depends only on
the set of those edges. So `holds` tries each such set, and then works backwards over the edges that can lead there.
That has nothing in common with TLC's tableau.
"""

from __future__ import annotations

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
    """The runs of x, which begins as 0 and follows the edges of the actions A and B."""

    def __init__(self, seed: int) -> None:
        self.rng = random.Random(seed)
        self.states = range(self.rng.randint(3, 4))
        steps = self.rng.sample(list(itertools.permutations(self.states, 2)), self.rng.randint(3, 5))
        steps = list(dict.fromkeys([(0, 1), *steps]))
        self.actions = {"A": steps[::2], "B": steps[1::2]}
        self.edges = [*steps, *((state, state) for state in self.states)]
        self.fairness = joined("/\\", *(self.fair(name) for name in self.actions if self.rng.random() < 0.8))
        sets = (each for size in range(2, len(steps) + 1) for each in itertools.combinations(steps, size))
        self.loops = [*filter(is_connected, sets), *([(state, state)] for state in self.states)]

    def definitions(self) -> str:
        lines = [
            f"{name} == " + " \\/ ".join(f"(x = {old} /\\ x' = {new})" for old, new in steps)
            for name, steps in self.actions.items()
        ]
        conjuncts = ["x = 0", "[][A \\/ B]_x", *(part.text for part in self.fairness.parts)]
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

    def formula(self, depth):
        if depth == 0 or self.rng.random() < 0.1:
            if self.rng.random() < 0.12:  # a condition on constants
                text, is_true = self.rng.choice([("1 = 1", True), ("1 = 2", False), ("\\E n \\in {} : x = n", False)])
                return written(text, self.within(self.states if is_true else []))
            return self.within(self.rng.sample(self.states, self.rng.randint(1, 2)))
        kind = self.rng.choice(["[]", "[]", "<>", "<>", "~", "/\\", "\\/", "=>", "~>"])
        first = self.formula(depth - 1)
        if kind in ("[]", "<>", "~"):
            return prefixed(kind, first)
        second = self.formula(depth - 1)
        if kind == "~>":
            return written(f"({first.text}) ~> ({second.text})", prefixed("[]", implies(first, prefixed("<>", second))))
        return implies(first, second) if kind == "=>" else joined(kind, first, second)

    def property(self):
        """Return a formula with a temporal operator. TLC takes a fairness only outside these."""
        formula = self.formula(3)
        while not any(formula.temporal_parts()) or "x \\in" not in formula.text:
            formula = self.formula(3)
        fair = self.fair(self.rng.choice("AB"))
        with_fairness = [implies(fair, formula), implies(formula, fair), joined("/\\", formula, fair)]
        return self.rng.choice([*[formula] * 6, *with_fairness])

    def holds(self, formula) -> bool:
        """Whether a formula is true of every fair run from the state 0."""
        claim = implies(self.fairness, formula)
        temporal = list(claim.temporal_parts())
        runs = set()  # each as its first edge, and the temporal parts that are true of it
        for loop in self.loops:
            true_parts = set()
            for part in temporal:
                combine = all if part.kind == "[]" else any
                if combine(part.parts[0].is_true(edge, true_parts) for edge in loop):
                    true_parts.add(part)
            runs |= {(edge, frozenset(true_parts)) for edge in loop}
        waiting = list(runs)
        while waiting:
            (state, _), true_later = waiting.pop()
            for edge in (edge for edge in self.edges if edge[1] == state):
                true_parts = set()
                for part in temporal:
                    combine = all if part.kind == "[]" else any
                    if combine([part.parts[0].is_true(edge, true_parts), part in true_later]):
                        true_parts.add(part)
                if (run := (edge, frozenset(true_parts))) not in runs:
                    runs.add(run)
                    waiting.append(run)
        return all(claim.is_true(edge, true_parts) for edge, true_parts in runs if edge[0] == 0)


def is_connected(edges) -> bool:
    """Whether a run can take all these edges again and again."""
    paths = set(edges)
    for _ in edges:
        paths |= {(start, end) for start, middle in paths for other, end in edges if middle == other}
    states = {state for edge in edges for state in edge}
    return paths == set(itertools.product(states, repeat=2))
