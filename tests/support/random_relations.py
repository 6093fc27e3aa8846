r"""Random next-state relations, and their steps according to plain TLC.

Each *leaf* of a relation is an action, or an alternative without a name. It writes into the variable `last` its name,
its parameter p, its choice m, and the number of the place where it stands. So TLC's next states alone say which action
a step is, and nothing here needs to know how vsync takes a relation apart.
"""

import itertools
import random
import re
import subprocess
from collections import defaultdict
from pathlib import Path
from typing import NamedTuple

from vsync.modelcheck.tlc.installation import find_jar, find_java

ACTIONS = ("A", "B", "E", "Left!C", "Left!D", "Right!C", "Right!D", "With!C")
MODULES = {
    "Inner": r"""
CONSTANTS K, Instance
VARIABLES u, v, last
C(p, at) == u # p /\ \E m \in {K, v} : u' = (p + m) % 3 /\ UNCHANGED v /\ last' = <<Instance \o "!C", p, m, at>>
D(p, at) == IF ENABLED C(p, at) THEN \E m \in 0..K : u' = m /\ v' = u /\ last' = <<Instance \o "!D", p, m, at>>
            ELSE \E m \in {u} : UNCHANGED <<u, v>> /\ last' = <<Instance \o "!D", p, m, at>>
""",
    "Leaves": r"""
VARIABLES x, y, last
AXIOM \A n \in Nat : n + 1 > n
Left == INSTANCE Inner WITH u <- x, v <- y, K <- 1, Instance <- "Left"
Right == INSTANCE Inner WITH u <- y, v <- x, K <- 2, Instance <- "Right"
With(k) == INSTANCE Inner WITH u <- x, v <- y, K <- k, Instance <- "With"
Init == x \in 0..2 /\ y \in 0..2 /\ last = <<"", 0, 0, 0>>
Do(action) == action
Apply(Action(_), value) == Action(value)
Put(variable, value) == variable' = value
Post(value) == y' = value
HasWork == \E m \in 0..2 : m > y
A(p, at) == HasWork /\ \E m \in 0..2 : m # x /\ Put(x, m) /\ Post(p) /\ last' = <<"A", p, m, at>>
B(p, at) == /\ \E m \in 0..2 : m + p <= x + 1
            /\ (x # 1 /\ Post(y)) \/ (x # 2 /\ Post(p))
            /\ \E <<m, n>> \in {<<x, 1>>, <<y, 2>>} : LET z == (m + n) % 3 IN x' = z /\ last' = <<"B", p, m, at>>
E(p, at) == x # 0 /\ \E m \in {y} : x' = p /\ y' = m /\ last' = <<"E", p, m, at>>
""",
}
_FORMS = (
    *("or", "or", "or", "or", "guard", "if", "case", "implies", "let", "random", "exists", "pair", "tuple"),
    *("before", "after", "square", "angle", "argument", "label", "chooser"),
)
_ACTION_FORMS = ("definition", "local")
_WHOLE_FORMS = ("all", "primed set", "primed condition", "operator", "recursion")


class Edge(NamedTuple):
    """The state after a step."""

    x: int
    y: int
    action: str
    p: int
    m: int
    at: int

    @property
    def variables(self):
        return {"x": self.x, "y": self.y, "last": self[2:]}


class Relation:
    """The relation for a seed, as the `text` of some definitions, of which the last one is called `name`.

    Attributes:
        leaves: The action at each place; an empty string for an alternative without a name.
        hidden: The actions that stand in a part which vsync does not promise to take apart.
        is_flat: Whether no leaf is in such a part, or inside another action. Then a test must take each of them.
    """

    def __init__(self, seed):
        self._random, self._seed, self._numbers = random.Random(seed), seed, itertools.count(1)
        self._definitions, self.leaves, self.hidden = [], {}, set()
        self.is_flat = seed % 3 != 0
        self._forms = _FORMS if self.is_flat else (*_FORMS, *_ACTION_FORMS, *_ACTION_FORMS, *_WHOLE_FORMS)
        formula = self._action([], 3, unnamed=True)
        for _ in range(self._random.randrange(3)):
            wrapped = self._define("", formula)
            forms = ["{}", "x + y < 4 /\\ {}", "[{}]_<<x, y, last>>", "Do({})", "{} \\/ FALSE"]
            formula = self._random.choice(forms).format(wrapped)
        self.name = self._define("", formula)
        self.text = "\n".join(self._definitions)

    def _define(self, parameters, body):
        name = f"W{self._seed}_{next(self._numbers)}"
        self._definitions.append(f"{name}{parameters} == {body}")
        return name

    def _value(self, bound):
        return self._random.choice(["x", "y", "0", "1", "2", "((x + 1) % 3)", "((x + y) % 3)", *bound * 3])

    def _set(self, bound):
        one, other = self._value(bound), self._value(bound)
        return self._random.choice(["0..2", "{0, 2}", f"{{{one}, {other}}}", f"0..{one}", f"(0..2) \\ {{{one}}}"])

    def _condition(self, bound):
        one, other = self._value(bound), self._value(bound)
        forms = [f"{one} # {other}", f"{one} <= {other}", f"{one} >= {other}", f"{one} = 0 \\/ {other} > 0"]
        forms += [f"\\E m \\in {self._set(bound)} : m # {one}", f"ENABLED A({one}, 0)", f"~ ENABLED Left!C({one}, 0)"]
        return f"({self._random.choice(forms)})"

    def _leaf(self, bound, action):
        at = next(self._numbers)
        self.leaves[at] = action
        value = self._value(bound)
        if not action:
            return f"(x' = {value} /\\ y' = {self._value(bound)} /\\ last' = <<\"\", 0, 0, {at}>>)"
        if action == "E":
            value = "2 \\div x"  # only the guard of E protects it
        return f"{action.replace('With', f'With({self._random.randrange(3)})')}({value}, {at})"

    def _action(self, bound, depth, *, unnamed):
        """Returns a formula. With `unnamed`, a leaf without a name would be an alternative at the top."""
        if not depth:
            return self._leaf(bound, self._random.choice([*ACTIONS, *[""] * 2 * unnamed]))
        form, earlier = self._random.choice(self._forms), set(self.leaves)
        v, w = f"v{next(self._numbers)}", f"w{next(self._numbers)}"
        value, elements, condition = self._value(bound), self._set(bound), self._condition(bound)

        def inner(*names, around=bound, unnamed=unnamed):
            return self._action([*around, *names], depth - 1 if self._random.random() < 0.85 else 0, unnamed=unnamed)

        def chooser():
            leaves = [self._leaf([v], action) for action in self._random.sample(ACTIONS, 2)]
            return self._define(f"({v})", " \\/ ".join(leaves)) + f"({value})"

        def recursion():
            name, body = f"R{self._seed}{v}", inner(v, around=[])
            self._definitions.append(f"RECURSIVE {name}(_)\n{name}({v}) == IF {v} = 2 THEN {name}(1) ELSE {body}")
            return f"{name}({value})"

        formula = {
            "or": lambda: f"{inner()} \\/ {inner()}",
            "guard": lambda: f"{condition} /\\ {inner()}",
            "if": lambda: f"IF {condition} THEN {inner()} ELSE {inner()}",
            "case": lambda: f"CASE {condition} -> {inner()} [] {value} = 1 -> {inner()} [] OTHER -> {inner()}",
            "implies": lambda: f"{condition} /\\ ({condition} => {inner()})",
            "let": lambda: f"LET {v} == {value} IN {inner(v)}",
            "random": lambda: f"LET {v} == RandomElement({{{value}}}) IN {inner(v)}",
            "exists": lambda: f"\\E {v} \\in {elements} : {inner(v)}",
            "pair": lambda: f"\\E {v}, {w} \\in {elements} : {inner(v, w)}",
            "tuple": lambda: f"\\E <<{v}, {w}>> \\in {{<<0, 1>>, <<2, {value}>>}} : {inner(v, w)}",
            "before": lambda: f"x' \\in {elements} /\\ {inner(unnamed=False)}",
            "after": lambda: f"{inner(unnamed=False)} /\\ x' # {value}",
            "square": lambda: f"[{inner()}]_<<x, y, last>>",
            "angle": lambda: f"<<{inner()}>>_<<x, y>>",
            "argument": lambda: f"Do({inner()})",
            "label": lambda: inner() if bound else f"{v} :: {self._leaf([], 'A')}",
            "chooser": chooser,
            "definition": lambda: self._define(f"({v})", inner(v, around=[])) + f"({value})",
            "local": lambda: f"LET {w}({v}) == {inner(v)} IN {w}({value}) \\/ {w}({self._value(bound)})",
            "all": lambda: f"\\A {v} \\in {{{value}}} : {inner(v)}",
            "primed set": lambda: f"x' \\in 0..2 /\\ \\E {v} \\in {{x'}} : {inner(v)}",
            "primed condition": lambda: f"x' \\in 0..2 /\\ IF x' = {value} THEN {inner()} ELSE {inner()}",
            "operator": lambda: f"Apply(LAMBDA {v} : {inner(v)}, {value})",
            "recursion": recursion,
        }[form]()
        if form in _WHOLE_FORMS:
            self.hidden.update(action for at, action in self.leaves.items() if at not in earlier)
        return f"({formula})"


def write_module(folder: Path, name, body, extends=""):
    path = folder / f"{name}.tla"
    path.write_text(f"---- MODULE {name} ----\nEXTENDS Integers, Sequences, TLC{extends}\n{body}\n====\n")
    return path


def edges_of(relations, folder: Path):
    """Returns the steps that TLC finds, without any code of vsync, by the name of a relation and by x and y."""
    for name, body in MODULES.items():
        write_module(folder, name, body)
    printing = [f"(TRUE /\\ {each.name} /\\ PrintT(<<\"{each.name}\", x, y, x', y'>> \\o last'))" for each in relations]
    body = [*(each.text for each in relations), "All == " + "\n  \\/ ".join(printing), "First == last[4] = 0"]
    write_module(folder, "Oracle", "\n".join(body), ", Leaves")
    (folder / "Oracle.cfg").write_text("INIT Init NEXT All CONSTRAINT First")
    options = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", f"-Djava.io.tmpdir={folder}", f"-Duser.home={folder}"]
    command = [find_java(), *options, "-cp", find_jar(), "tlc2.TLC", "-deadlock", "Oracle"]
    output = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False).stdout
    assert "No error has been found" in output, output[-3000:]
    edges = defaultdict(set)
    for found in re.findall(r'<<"(\w+)", (\d), (\d), (\d), (\d), "(.*)", (\d), (\d), (\d+)>>', output):
        name, x, y, *after = (int(each) if each.isdigit() else each for each in found)
        edges[name, x, y].add(Edge(*after))
    return edges
