r"""Draws expressions of TLA+, each with its value as Python computes it.

They are typed, so that all have a value. They read the variable x, which is 1 before the step and 2 after it. TLC has
several forms of a set or a function, so each is written in many ways: `1..2`, `{2, 1}`, `{n \in 0..3 : ...}`.
It also changes the form of a value as it uses it, so some expressions use one set again and again.
"""

from __future__ import annotations

import itertools
import random
import re
from collections.abc import Callable

import attrs

from vsync.modelcheck.tla.values import Function, function

NUMBER, TRUTH = ("number",), ("truth",)
DOMAINS = {
    (): ["{}", "1..0", "({} \\X {1})"],
    (1, 2): ["1..2", "{2, 1}", "{k \\in 0..3 : k \\in {1, 2}}", "UNION {{2}, {1}}"],
    (1, 2, 3): ["1..3", "{3, 1, 2}", "({3} \\cup (1..2))"],
    (0, 2): ["{2, 0}", "((0..2) \\ {1})"],
    ("a", "b"): ['{"a", "b"}', '{"b", "a"}'],
    ((0, 1), (1, 1)): ["({1, 0} \\X {1})", "{<<1, 1>>, <<0, 1>>}", "((0..1) \\X (1..1))"],
}
"""The domains of functions, and some ways to write each."""
SEQUENCES = [(), (1, 2), (1, 2, 3)]


@attrs.frozen
class Scope:
    """The value of x, and for each bound name a function that gives its value in a scope with that x."""

    x: int = 1
    names: dict = attrs.field(factory=dict)

    def bind(self, name, value):
        return self.define(name, lambda _: value)

    def define(self, name, meaning):
        return Scope(self.x, {**self.names, name: meaning})

    def let(self, name, expression):
        """Let the name stand for the expression, so that a prime on the name reaches the x in it."""
        return self.define(name, lambda x: expression.value_in(Scope(x, self.names)))


@attrs.frozen
class Expression:
    text: str
    value_in: Callable[[Scope], object]


def applying(template, operation, *operands):
    text = template.format(*(each.text for each in operands))
    return Expression(f"({text})", lambda scope: operation(*(each.value_in(scope) for each in operands)))


def constant(text, value):
    return Expression(text, lambda _: value)


def named(name):
    return Expression(name, lambda scope: scope.names[name](scope.x))


def pairs_of(value):
    return dict(value) if isinstance(value, Function) else dict(enumerate(value, 1))


def key_text(key):
    if isinstance(key, tuple):
        return f"<<{key[0]}, {key[1]}>>"
    return f'"{key}"' if isinstance(key, str) else str(key)


def changed(value, path, new):
    """Return a function with `new(old)` at the end of a path."""
    if not path:
        return new(value)
    pairs = pairs_of(value)
    return function({**pairs, path[0]: changed(pairs[path[0]], path[1:], new)})


def subsets(elements):
    sizes = range(len(elements) + 1)
    return frozenset(frozenset(each) for size in sizes for each in itertools.combinations(elements, size))


def product(keys, *sets):
    return frozenset(function(dict(zip(keys, each, strict=True))) for each in itertools.product(*sets))


def functions(domain, values):
    return product(domain, *[values] * len(domain))


@attrs.frozen
class Drawing:
    """Draws expressions of a limited depth. `bound` has the names that they may use, with their types.

    A type is NUMBER, TRUTH, ("set", element), ("sequence", element) or ("function", domain, value).
    `shared` is the name of a set that they use often.
    """

    rng: random.Random
    depth: int
    bound: tuple = ()
    may_prime: bool = True
    shared: str = ""

    def any_type(self, nesting=2):
        kind = self.rng.choice(["number", "number", "truth", "set", "sequence", "function", "function"])
        if not nesting or kind in ("number", "truth"):
            return TRUTH if kind == "truth" else NUMBER
        domain = (self.rng.choice(list(DOMAINS)),) if kind == "function" else ()
        return (kind, *domain, self.any_type(nesting - 1))

    def of(self, type_) -> Expression:
        names = [name for name, its_type in self.bound if its_type == type_]
        if names and self.rng.random() < (0.3 if self.depth > 0 else 0.8):
            return named(self.rng.choice(names))
        inner = attrs.evolve(self, depth=self.depth - 1)
        if self.shared and self.depth >= 0 and type_ in (NUMBER, TRUTH) and self.rng.random() < 0.5:
            return inner.about_the_shared_set(type_)
        if self.depth <= 0:
            return inner.literal(type_)
        ways = [inner.literal, *[getattr(inner, type_[0])] * 6, inner.applied, inner.applied, inner.general]
        return self.rng.choice(ways)(type_)

    def with_name(self, type_):
        name = f"v{len(self.bound)}"
        return name, attrs.evolve(self, bound=(*self.bound, (name, type_)))

    def domain(self, keys):
        return constant(f"({self.rng.choice(DOMAINS[keys])})", keys)

    def literal(self, type_):
        if type_ == NUMBER:
            number = self.rng.randrange(5)
            return Expression("x", lambda scope: scope.x) if number == 4 else constant(str(number), number)
        if type_ == TRUTH:
            return applying("{} < {}", lambda a, b: a < b, self.of(NUMBER), self.of(NUMBER))
        if type_[0] != "function":
            elements = [self.of(type_[1]) for _ in range(self.rng.randrange(4))]
            template = ", ".join(["{}"] * len(elements))
            if type_[0] == "set":
                return applying("{{" + template + "}}", lambda *each: frozenset(each), *elements)
            return applying(f"<<{template}>>", lambda *each: each, *elements)
        keys = self.rng.sample(type_[1], len(type_[1]))
        template = " @@ ".join(f"{key_text(key)} :> {{}}" for key in keys) or "<<>>"
        if keys and type_[1] in SEQUENCES and self.rng.random() < 0.5:
            keys, template = type_[1], f"<<{', '.join(['{}'] * len(keys))}>>"
        elif "a" in keys and self.rng.random() < 0.5:
            template = "[" + ", ".join(f"{key} |-> {{}}" for key in keys) + "]"
        values = [self.of(type_[2]) for _ in keys]
        return applying(template, lambda *each: function(dict(zip(keys, each, strict=True))), *values)

    def applied(self, type_):
        keys = self.rng.choice([each for each in DOMAINS if each])
        key = self.rng.choice(keys)
        return applying(f"{{}}[{key_text(key)}]", lambda f: pairs_of(f)[key], self.of(("function", keys, type_)))

    def general(self, type_):
        """Return one of the forms that an expression of any type can have."""
        match self.rng.choice(["if", "let", "let", "operator", "prime", "evaluated", "printed"]):
            case "if":
                parts = self.of(TRUTH), self.of(type_), self.of(type_)
                return applying("IF {} THEN {} ELSE {}", lambda test, a, b: a if test else b, *parts)
            case "prime" if self.may_prime:
                before = attrs.evolve(self, may_prime=False).of(type_)
                return Expression(f"(({before.text})')", lambda scope: before.value_in(Scope(2, scope.names)))
            case "evaluated":
                return applying("TLCEval({})", lambda value: value, self.of(type_))
            case "printed":
                return applying("Print(0, {})", lambda value: value, self.of(type_))
            case form:
                return self.defined(type_, is_argument=form == "operator")

    def defined(self, type_, *, is_argument):
        """Return an expression with a name, which stands for its definition also under a prime."""
        its_type = self.rng.choice([type_, self.any_type()])
        name, inner = self.with_name(its_type)
        meaning = attrs.evolve(inner, bound=(*self.bound, (name, None)), may_prime=False).of(its_type)
        body = inner.of(type_)
        text = f"LET {name} == {meaning.text} IN {body.text}"
        if is_argument:
            text = f"LET Op{name}({name}) == {body.text} IN Op{name}({meaning.text})"
        return Expression(f"({text})", lambda scope: body.value_in(scope.let(name, meaning)))

    def binding(self, template, combine, elements, element_type, body_type):
        """Return an expression with a bound name. `combine` gets each element with the value of the body."""
        name, inner = self.with_name(element_type)
        body = inner.of(body_type)

        def value_in(scope):
            return combine([(each, body.value_in(scope.bind(name, each))) for each in elements.value_in(scope)])

        return Expression(f"({template.format(name=name, set=elements.text, body=body.text)})", value_in)

    def binding_two(self, template, combine, element_type, body_type):
        """Return an expression that binds two names to one set. `combine` gets the values of the body."""
        elements = self.of(("set", element_type))
        first, outer = self.with_name(element_type)
        second, inner = outer.with_name(element_type)
        body = inner.of(body_type)

        def value_in(scope):
            pairs = itertools.product(elements.value_in(scope), repeat=2)
            return combine(body.value_in(scope.bind(first, a).bind(second, b)) for a, b in pairs)

        text = template.format(name=f"{first}, {second}", set=elements.text, body=body.text)
        return Expression(f"({text})", value_in)

    def filtered(self, elements, element_type):
        template = "{{{name} \\in {set} : {body}}}"
        return self.binding(template, lambda pairs: frozenset(a for a, b in pairs if b), elements, element_type, TRUTH)

    def unsorted(self, element):
        """Return a set that TLC has not sorted yet: a list, or a union that is still a formula."""
        if element == NUMBER and self.rng.random() < 0.7:
            ends = [sorted(self.rng.choices(range(4), k=2)) for _ in range(self.rng.randint(2, 3))]
            text = ", ".join(f"{low}..{high}" for low, high in ends)
            return constant(f"(UNION {{{text}}})", frozenset(n for low, high in ends for n in range(low, high + 1)))
        elements = [self.of(element) for _ in range(self.rng.randint(2, 4))]
        return applying("{{" + ", ".join(["{}"] * len(elements)) + "}}", lambda *each: frozenset(each), *elements)

    def about_the_shared_set(self, type_):
        """Return a number or a truth value for which TLC sorts that set."""
        shared = named(self.shared)
        if type_ == NUMBER:
            return applying("Cardinality({}) % 4", lambda s: len(s) % 4, shared)
        if self.rng.random() < 0.6:
            return applying("{} < Cardinality({})", lambda n, s: n < len(s), self.of(NUMBER), shared)
        element = dict(self.bound)[self.shared][1]
        template = "\\E {name} \\in {set} : {body}"
        return self.binding(template, lambda pairs: any(b for _, b in pairs), shared, element, TRUTH)

    def made_of_the_shared_set(self):
        """Return a set for which TLC goes through the shared one, and meanwhile through a formula that may sort it."""
        shared, element = named(self.shared), dict(self.bound)[self.shared][1]
        if element != NUMBER:
            numbers = self.filtered(constant("UNION {0..3}", frozenset(range(4))), NUMBER)
            if self.rng.random() < 0.5:
                return applying("{{{} \\in {}}}", lambda e, s: frozenset([e in s]), numbers, shared)
            part = applying("{{{}}}", lambda e: frozenset([e]), numbers)
        else:
            part = self.filtered(self.rng.choice([shared, constant("UNION {0..3}", frozenset(range(4)))]), NUMBER)
        forms = [
            ("{1}", lambda _, t: t),
            ("{0} \\ {1}", frozenset.difference),
            ("{0} \\cap {1}", frozenset.intersection),
            ("UNION {{{1}, {0}}}", frozenset.union),
            ("{0} \\X {1}", lambda s, t: product((1, 2), s, t)),
            ("[a : {0}, b : {1}]", lambda s, t: product(("a", "b"), s, t)),
            ("[1..2 -> {1}]", lambda _, t: functions((1, 2), t)),
            ("{{s \\cup t : s, t \\in SUBSET {1}}}", lambda _, t: subsets(t)),
        ]
        return applying(*self.rng.choice(forms), shared, part)

    def with_a_shared_set(self):
        """Return a set that is made of a named one, and whether it equals the list of its own elements."""
        element = self.rng.choice([NUMBER, NUMBER, ("set", NUMBER)])
        meaning = attrs.evolve(self, depth=0).unsorted(element)
        name, inner = self.with_name(("set", element))
        body = attrs.evolve(inner, shared=name).made_of_the_shared_set()
        definitions = f"{name} == {meaning.text} made == TLCEval({body.text})"
        text = f"LET {definitions} IN <<made = {{each : each \\in made}}, made>>"
        return Expression(f"({text})", lambda scope: (True, body.value_in(scope.let(name, meaning))))

    def number(self, _):
        other = self.any_type(1)
        match self.rng.randrange(3):
            case 0:
                return applying("({} + {}) % 4", lambda a, b: (a + b) % 4, self.of(NUMBER), self.of(NUMBER))
            case 1:
                return applying("Cardinality({}) % 4", lambda s: len(s) % 4, self.of(("set", self.any_type())))
            case _:
                return applying("Len({}) % 4", lambda s: len(s) % 4, self.of(("sequence", other)))

    def truth(self, _):
        other = self.any_type()
        sets = ("set", other)
        match self.rng.randrange(9):
            case 0:
                return applying("{} = {}", lambda a, b: a == b, self.of(other), self.of(other))
            case 1:
                return applying("{} = {}", lambda a, b: a == b, self.of(sets), self.of(sets))
            case 2:
                return applying("{} \\in {}", lambda a, s: a in s, self.of(other), self.of(sets))
            case 3:
                return applying("{} \\subseteq {}", lambda s, t: s <= t, self.of(sets), self.of(sets))
            case 4:
                return applying("{} /\\ ~ {}", lambda a, b: a and not b, self.of(TRUTH), self.of(TRUTH))
            case 5:
                return self.applied(TRUTH)
            case 8:
                quantifier, combine = self.rng.choice([("\\A", all), ("\\E", any)])
                element = self.rng.choice([other, ("set", NUMBER)])
                return self.binding_two(quantifier + " {name} \\in {set} : {body}", combine, element, TRUTH)
            case choice:
                quantifier, combine = ("\\A", all) if choice == 6 else ("\\E", any)
                template = quantifier + " {name} \\in {set} : {body}"
                return self.binding(template, lambda pairs: combine(b for _, b in pairs), self.of(sets), other, TRUTH)

    def set(self, type_):
        element, other = type_[1], self.any_type(1)
        match self.rng.randrange(11):
            case 0 | 1 | 2 as choice:
                sign, operation = [("\\cup", "union"), ("\\cap", "intersection"), ("\\", "difference")][choice]
                return applying(f"{{}} {sign} {{}}", getattr(frozenset, operation), self.of(type_), self.of(type_))
            case 3:
                return applying("UNION {}", lambda sets: frozenset().union(*sets), self.of(("set", type_)))
            case 4:
                return self.filtered(self.of(type_), element)
            case 5:
                template, elements = "{{{body} : {name} \\in {set}}}", self.of(("set", other))
                return self.binding(template, lambda pairs: frozenset(b for _, b in pairs), elements, other, element)
            case 6:
                return self.binding_two("{{{body} : {name} \\in {set}}}", frozenset, ("set", NUMBER), element)
        return self.set_of_its_kind(element)

    def set_of_its_kind(self, element):
        """Return a set that TLC does not list unless it must. Its elements are simple, so it is small."""
        if element == NUMBER:
            return applying("{}..{}", lambda a, b: frozenset(range(a, b + 1)), self.of(NUMBER), self.of(NUMBER))
        if element[-1] not in (NUMBER, TRUTH) or element[0] == "sequence":
            return self.literal(("set", element))
        values = ("set", element[-1])
        if element[0] == "set":
            return applying("SUBSET {}", subsets, self.of(values))
        keys = element[1]
        if keys in [(1, 2), ("a", "b")] and self.rng.random() < 0.5:
            template = "{} \\X {}" if keys == (1, 2) else self.rng.choice(["[a : {0}, b : {1}]", "[b : {1}, a : {0}]"])
            return applying(template, lambda s, t: product(keys, s, t), self.of(values), self.of(values))
        return applying("[{} -> {}]", functions, self.domain(keys), self.of(values))

    def sequence(self, type_):
        element = type_[1]
        match self.rng.randrange(7):
            case 0:
                return applying("{} \\o {}", lambda s, t: s + t, self.of(type_), self.of(type_))
            case 1:
                return applying("Append({}, {})", lambda s, e: (*s, e), self.of(type_), self.of(element))
            case 2:
                return applying("Tail({})", lambda s: s[1:], self.of(("function", (1, 2, 3), element)))
            case 3:
                return applying("SubSeq({}, 2, 3)", lambda s: s[1:], self.of(("function", (1, 2, 3), element)))
            case 4:
                template, elements = "SelectSeq({set}, LAMBDA {name} : {body})", self.of(type_)
                return self.binding(template, lambda pairs: tuple(a for a, b in pairs if b), elements, element, TRUTH)
        return self.of(("function", self.rng.choice(SEQUENCES[1:]), element))

    def function(self, type_):
        _, keys, value = type_
        choice = self.rng.randrange(5)
        if choice == 0:
            return applying("{} @@ {}", lambda f, _: f, self.of(type_), self.of(type_))
        if choice == 1 or not keys:
            key_type = NUMBER if keys and isinstance(keys[0], int) else None
            template = "[{name} \\in {set} |-> {body}]"
            return self.binding(template, lambda pairs: function(dict(pairs)), self.domain(keys), key_type, value)
        return self.with_except(type_)

    def with_except(self, type_):
        path, part = [], type_
        while part[0] == "function" and part[1] and (not path or self.rng.random() < 0.6):
            path.append(self.rng.choice(part[1]))
            part = part[2]
        name, inner = self.with_name(part)
        old, new = self.of(type_), attrs.evolve(inner, may_prime=False).of(part)  # @ has no meaning under a prime
        text = new.text
        if name in text and self.rng.random() < 0.5:
            text = f"LET At{name}({name}) == {text} IN At{name}(@)"
        elif name in text:  # an operator that is called within another EXCEPT
            other = attrs.evolve(self, depth=0, bound=(), shared="").of(part)
            text = re.sub(rf"\b{name}\b", f"At{name}(0)", text)
            text = f"LET At{name}(unused{name}) == @ IN [<<{other.text}>> EXCEPT ![1] = {text}][1]"

        def value_in(scope):
            return changed(old.value_in(scope), path, lambda at: new.value_in(scope.bind(name, at)))

        return Expression(f"[{old.text} EXCEPT !{''.join(f'[{key_text(key)}]' for key in path)} = ({text})]", value_in)


def expression(seed: int) -> tuple[str, object]:
    """Return the text and the value of an expression."""
    rng = random.Random(seed)
    drawing = Drawing(rng, depth=rng.randint(2, 4))
    if seed % 4 == 1:
        drawn = Drawing(rng, depth=1).with_a_shared_set()
    else:
        drawn = drawing.of(TRUTH if seed % 4 == 0 else drawing.any_type())
    return drawn.text, drawn.value_in(Scope())
