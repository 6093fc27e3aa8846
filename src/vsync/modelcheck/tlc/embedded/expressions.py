"""An expression of a specification in one state of a run: its value, its parts, and its text.

TLC computes all values. This module only takes formulas apart along their logical operators, and evaluates the temporal
ones, which TLC cannot do for a given run.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from typing import Any, Final

import attrs
from jpype import JClass

from vsync.modelcheck.tla.tla_source import Module

AND: Final = ("$ConjList", "\\land")
OR: Final = ("$DisjList", "\\lor")
ALL: Final = (*AND, "$BoundedForall", "[]")
"""The operators that are true if all their parts are."""
ANY: Final = (*OR, "$BoundedExists", "<>")
"""The operators that are true if one of their parts is."""
QUANTIFIERS: Final = ("$BoundedForall", "$BoundedExists")
CONSTANT_LEVEL: Final = 0
STATE_LEVEL: Final = 1
STEP_LEVEL: Final = 2
TEMPORAL_LEVEL: Final = 3
_BULLETS: Final = {"$ConjList": " /\\ ", "$DisjList": " \\/ "}
_SIMPLE_VALUES: Final = ("ModelValue", "IntValue", "StringValue")


def is_a(thing: Any, *classes: str) -> bool:
    """Returns whether the Java object `thing` is of one of the `classes`, which are named without a package."""
    return type(thing).__name__.rpartition(".")[2] in classes


@attrs.frozen(kw_only=True)
class Run:
    """The states of a counterexample as Java objects, with the `tool` of TLC that evaluates expressions in them.

    The last state is followed by the state at the index `loop`.
    """

    tool: Any
    modules: Mapping[str, Module]
    states: Sequence[Any]
    loop: int

    def after(self, index: int) -> int:
        """Returns the index of the next state."""
        return index + 1 if index + 1 < len(self.states) else self.loop

    def future(self, index: int) -> list[int]:
        """Returns the indexes of the state at `index` and of all states that follow it, once around the run's loop."""
        return [*range(index, len(self.states)), *range(self.loop, index)]


@attrs.frozen(eq=False)
class Expression:
    """A TLA+ expression in one state of a run, which can be evaluated and taken apart.

    `node` is the node of TLC's syntax tree, `context` binds its free names, and `index` selects the state. `stays`
    promises that the expression and its parts are evaluated only in that state, so that TLC may cache arguments.
    """

    run: Run
    node: Any
    context: Any
    index: int
    stays: bool = False

    # -- values

    @cached_property
    def value(self) -> Any:
        """The value of the expression. Raises JException if TLC cannot compute the value."""
        return self.run.tool.eval(self.node, self.context, *self._states, 0)

    @cached_property
    def truth(self) -> bool:
        """Whether the expression is true.

        A temporal formula is evaluated on the run from the expression's state onwards.
        """
        if self.level < TEMPORAL_LEVEL:
            return bool(self.value.getVal())
        if self.operator in ALL:
            return all(part.truth for part in self.parts())
        if self.operator in ANY:
            return any(part.truth for part in self.parts())
        if self.operator == "\\lnot":
            return not self.operands[0].truth
        if self.operator == "=>":
            return not self.operands[0].truth or self.operands[1].truth
        if self.operator == "~>":
            return self.unanswered() is None
        return self.meaning.truth if self.meaning else bool(self.value.getVal())

    def unanswered(self) -> int | None:
        """Finds where this formula, which must have the form `A ~> B`, is violated.

        Returns the index of the first state in which A is true although B is never true from there on. Returns None if
        the formula holds.
        """
        cause, effect = self.operands
        for index in self.run.future(self.index):
            if cause.at(index).truth and not any(effect.at(later).truth for later in self.run.future(index)):
                return index
        return None

    @property
    def level(self) -> int:
        """The TLA+ level of the expression: constant (0), about a state (1), about a step (2) or temporal (3)."""
        return int(self.node.getLevel())

    @property
    def _states(self) -> tuple[Any, Any]:
        return self.run.states[self.index], self.run.states[self.run.after(self.index)]

    def at(self, index: int) -> Expression:
        """Returns the same expression in another state."""
        return attrs.evolve(self, index=index)

    @property
    def in_next_state(self) -> Expression:
        """The same expression in the next state of the run, as if it had a prime."""
        return self.at(self.run.after(self.index))

    # -- parts

    @cached_property
    def operator(self) -> str:
        """The name of the expression's outermost operator, as the parser calls it, or "" for a literal or a LET."""
        return str(self.node.getOperator().getName()) if is_a(self.node, "OpApplNode") else ""

    @cached_property
    def operands(self) -> list[Expression]:
        """The arguments of the expression's outermost operator."""
        return [self._other(node) for node in self.node.getArgs()] if self.operator else []

    def parts(self) -> Iterator[Expression]:
        """Yields the subformulas whose truth values decide this conjunction, disjunction, quantifier, `[]` or `<>`.

        For a quantifier, they are its body with each choice of elements. For `[]` and `<>`, they are the operand in
        this state and in each later state.
        """
        if self.operator in (*QUANTIFIERS, "$SetOfAll"):
            contexts = self.run.tool.contexts(self.node, self.context, *self._states, 0)
            while (context := contexts.nextElement()) is not None:
                yield attrs.evolve(self.operands[0], context=context)
        elif self.operator in ("[]", "<>"):
            yield from map(self.operands[0].at, self.run.future(self.index))
        else:
            yield from self.operands

    @property
    def sets(self) -> list[Expression]:
        """The sets over which this quantifier ranges."""
        return [self._other(node) for node in self.node.getBdedQuantBounds()]

    def bound(self, part: Expression) -> Iterator[tuple[Expression, dict[str, Any]]]:
        """Yields each set of this quantifier, with the values that the variables of that set have in `part`.

        `part` is one result of `parts`. Nothing is yielded if this expression is no quantifier.
        """
        if self.operator in QUANTIFIERS:
            for symbols, elements in zip(self.node.getBdedQuantSymbolLists(), self.sets, strict=True):
                yield elements, {str(each.getName()): part.context.lookup(each) for each in symbols}

    @cached_property
    def definition(self) -> Any | None:
        """The definition that the expression applies, after the configuration's replacements; None for a built-in."""
        return self._target if is_a(self._target, "OpDefNode") and self._target.getBody() is not None else None

    @property
    def defined_as(self) -> tuple[str, str] | None:
        """The module and the name of the definition that the expression applies.

        None if there is no such definition, or if it belongs to a LET, a LAMBDA or a standard module.
        """
        definition = self.original
        if definition is None:
            return None
        module, name = str(definition.getLocation().source()), str(definition.getName())
        return (module, name) if module in self.run.modules and name in self.run.modules[module].definitions else None

    @property
    def original(self) -> Any:
        """The definition that the expression applies, as it is written in its own module.

        `definition` may instead be the copy that an INSTANCE has made.
        """
        definition = self.definition
        while definition is not None and not definition.getSource().equals(definition):
            definition = definition.getSource()
        return definition

    @cached_property
    def meaning(self) -> Expression | None:
        """The expression that results from expanding this one by one level, or None if it cannot be expanded.

        That is the body of a definition or a LET, the argument for a parameter, or the chosen branch of an IF or a
        CASE.
        """
        tool, node = self.run.tool, self.node
        if is_a(node, "LetInNode", "LabelNode"):
            return self._other(node.getBody())
        if is_a(node, "SubstInNode"):
            context = self.context
            for each in node.getSubsts():
                context = context.cons(each.getOp(), tool.getVal(each.getExpr(), self.context, False))
            return attrs.evolve(self, node=node.getBody(), context=context)
        if self.definition is not None:
            context = tool.getOpContext(self.definition, node.getArgs(), self.context, self.stays)
            return attrs.evolve(self, node=self.definition.getBody(), context=context)
        if is_a(self._target, "LazyValue"):
            return attrs.evolve(self, node=self._target.expr, context=self._target.con)
        if self.operator == "$IfThenElse":
            return self.operands[1 if self.operands[0].truth else 2]
        if self.operator == "$Case":
            # The condition of OTHER is missing.
            cases = (each.operands for each in self.operands)
            return next(result for condition, result in cases if condition.node is None or condition.truth)
        return None

    @cached_property
    def _target(self) -> Any:
        return self.run.tool.lookup(self.node.getOperator(), self.context, False) if self.operator else None

    def _other(self, node: Any) -> Expression:
        return attrs.evolve(self, node=node)

    # -- text

    @property
    def module(self) -> str:
        """The name of the module that contains the expression."""
        return str(self.node.getLocation().source())

    @property
    def source(self) -> str:
        """The expression's text as it is written in its module, on one line."""
        return " ".join(self.run.modules[self.module].plain[slice(*self._span)].split())

    @cached_property
    def text(self) -> str:
        """The expression's text on one line, with simple values filled in for parameters and bound variables.

        Simple values are numbers, strings and model values.
        """
        if self.is_variable and is_a(self.value, *_SIMPLE_VALUES):
            # Under a prime, an argument such as `count[p]` stands for its next value, so neither value may replace it.
            is_steady = self.value.equals(self.in_next_state.value)
            return str(self.value) if is_steady else self.operator
        if self.operator in _BULLETS:
            # The bullets of a list are grouped by their columns, which one line does not have.
            items = (f"({each.text})" if each._is_loose else each.text for each in self.operands)
            return _BULLETS[self.operator].join(items)
        source, (position, end) = self.run.modules[self.module].plain, self._span
        pieces = []
        for inner in sorted(self._inner(), key=lambda each: each._span):
            if position <= inner._span[0] and inner._span[1] <= end:
                pieces += [source[position : inner._span[0]], inner.text]
                position = inner._span[1]
        return " ".join("".join([*pieces, source[position:end]]).split())

    @property
    def is_variable(self) -> bool:
        """Whether the expression is a parameter or a quantified variable that has a value in this context."""
        if not self.operator or self.operands or not is_a(self.node.getOperator(), "FormalParamNode"):
            return False
        return self.context.lookup(self.node.getOperator()) is not None

    @property
    def is_declared(self) -> bool:
        """Whether the expression names a VARIABLE or a CONSTANT, even one that an INSTANCE has replaced."""
        return bool(self.operator) and is_a(self.node.getOperator(), "OpDeclNode")

    def variables(self) -> Iterator[Expression]:
        """Yields the parameters and quantified variables that occur in the expression."""
        if self.is_variable:
            yield self
        for inner in self._inner():
            yield from inner.variables()

    def subexpressions(self) -> Iterator[Expression]:
        """Yields the expression itself, and all expressions nested in its text."""
        yield self
        for inner in self._inner():
            yield from inner.subexpressions()

    def state_names(self) -> Iterator[Expression]:
        """Yields the names through which the expression reads the current state.

        These are state variables, and definitions without parameters that depend on state variables.
        """
        if not self.operator:
            yield from self.meaning.state_names() if self.meaning else ()
        elif not self.operands and self.level == STATE_LEVEL:
            yield self
        elif self.operator not in ("'", "UNCHANGED"):
            for inner in self._inner():
                yield from inner.state_names()

    @property
    def _is_loose(self) -> bool:
        return self.operator in (*AND, *OR, *QUANTIFIERS, "=>", "\\equiv", "$IfThenElse")

    def _inner(self) -> list[Expression]:
        children = (
            each for each in self.node.getChildren() or () if is_a(each, "OpApplNode", "LetInNode", "OpDefNode")
        )
        return [inner for inner in map(self._other, children) if inner.module == self.module]

    @cached_property
    def _span(self) -> tuple[int, int]:
        """The offsets at which the expression begins and ends in the text of its module."""
        place, module = self.node.getLocation(), self.run.modules[self.module]
        return module.offset(place.beginLine(), place.beginColumn()), module.offset(
            place.endLine(), place.endColumn()
        ) + 1


def load(root: str, folders: Sequence[str]) -> Any:
    """Parses the module `root` and its configuration, and returns TLC's evaluator for that model.

    Both files must be in the first of the `folders`. Other modules may be in any of them.
    """
    JClass("tlc2.util.FP64").Init(0)
    JClass("util.ToolIO").setUserDir(folders[0])  # in place of the working directory, which it would search first
    resolver = JClass("util.SimpleFilenameToStream")(JClass("java.lang.String")[:](folders))
    return JClass("tlc2.tool.impl.FastTool")(root, root, resolver)


def defined(run: Run, name: str, index: int) -> Expression:
    """Returns the body of a definition of the root module, in the state at `index`."""
    body = run.tool.getSpecProcessor().getRootModule().getOpDef(name).getBody()
    return Expression(run, body, JClass("tlc2.util.Context").Empty, index)
