"""A module that is loaded into TLC's evaluator: its definitions, its initial states, and the states after an action."""

import re
from collections.abc import Iterator, Sequence
from functools import cached_property
from pathlib import Path
from typing import Any, Final, NamedTuple

from jpype import JClass, JException

from vsync.errors import InputError
from vsync.modelcheck.evaluator.alphabet import Alphabet
from vsync.modelcheck.evaluator.java_values import JavaValues
from vsync.modelcheck.evaluator.messages import BRANCHES_MAX, ROOT, CannotEvaluate, ModelSource, Unparsable
from vsync.modelcheck.evaluator.packed_values import MODEL_VALUE, NULL, in_tla
from vsync.modelcheck.evaluator.wording import reason_in
from vsync.modelcheck.tla.library import missing_module
from vsync.modelcheck.tla.placeholders import failed_placeholder
from vsync.modelcheck.tla.tla_source import Module, modules_used
from vsync.modelcheck.tla.values import STRING
from vsync.modelcheck.tlc.embedded.expressions import Expression, Run, is_a, load

BRANCHING: Final = "Vsync_branching"
"""The text by which we recognize the error that a step has more than `BRANCHES_MAX` evaluation paths.

`Vsync_SetWays(0)` resets the count of paths, and `Vsync_CountWay(1)` raises the error.
"""

# The standard modules are LOCAL, so that a specification may have its own `Print` or `+`.
_STANDARD: Final = "LOCAL INSTANCE Integers\nLOCAL INSTANCE TLC"
# Only an error can abort TLC's evaluation of a step, so we count its paths in a TLCSet register and assert a limit. The
# registers below number 10000 are left to the specification.
_OPERATORS: Final = rf"""
Vsync_And(Vsync_a, Vsync_b) == Vsync_a /\ Vsync_b
Vsync_Stays(Vsync_v) == UNCHANGED Vsync_v
Vsync_Changes(Vsync_v) == Vsync_v' # Vsync_v
Vsync_SetWays(Vsync_n) == TLCSet(10000, Vsync_n)
Vsync_CountWay(Vsync_n) ==
    Vsync_SetWays(TLCGet(10000) + Vsync_n) /\ Assert(TLCGet(10000) <= {BRANCHES_MAX}, "{BRANCHING}")
"""
_GIVEN: Final = "Vsync_Given_"
_NO_INIT: Final = re.compile(r"The initial predicate (\w+) specified in the configuration file\s+is not defined")


class Formula(NamedTuple):
    """A node of the syntax tree, and the context that binds its free names."""

    node: Any
    context: Any


class Output:
    """Collects what TLC and its parser print."""

    def __init__(self) -> None:
        self._bytes = JClass("java.io.ByteArrayOutputStream")()
        tool_io = JClass("util.ToolIO")
        tool_io.out = tool_io.err = JClass("java.io.PrintStream")(self._bytes, True, "UTF-8")
        self._stream = tool_io.out

    def warn(self, text: str) -> None:
        """Adds a warning of ours, in the form in which TLC prints its own, so that it reaches the caller too."""
        self._stream.println(f"Warning: {text}\n(Use the -nowarning option to disable this warning.)")

    def take(self) -> str:
        """Returns what TLC and its parser have printed since the last call."""
        if not self._bytes.size():
            return ""
        text = str(self._bytes.toString("UTF-8"))
        self._bytes.reset()
        return text


class Model:
    """A TLA+ module that is loaded into TLC's evaluator. Loading it replaces any model that this JVM had before.

    `definitions` is further TLA+ text for the generated root module, which extends the module of `source`. Raises
    Unparsable if the modules have a mistake, and InputError if TLC cannot begin with the constants.

    Attributes:
        tool: TLC's evaluator.
        output: Collects what TLC prints.
        empty: The context that binds no name.
    """

    def __init__(self, source: ModelSource, scratch: Path, output: Output, definitions: str = "") -> None:
        self.source, self._scratch = source, scratch
        self.output = output
        self.alphabet = Alphabet()
        for name, text in _files(source, definitions):
            (scratch / name).write_text(self.alphabet.in_source(text), encoding="utf-8")
        self.tool = self._loaded(output)
        self.values = JavaValues(self.alphabet, source.model_values, source.fields)
        self.empty = JClass("tlc2.util.Context").Empty
        self._root = self.tool.getSpecProcessor().getRootModule()
        self._action = JClass("tlc2.tool.Action")
        # Caches the parameters and body of each definition by its `id`. The entry also holds the definition, so that
        # the `id` is not reused.
        self._parts: dict[int, tuple[Any, list[Any], Any]] = {}
        self._both = self.definition("Vsync_And")
        self._subscripts = {False: self.definition("Vsync_Stays"), True: self.definition("Vsync_Changes")}
        for each, is_axiom in zip(self.tool.getAssumptions(), self.tool.getAssumptionIsAxiom(), strict=True):
            if not is_axiom and not self.call("isValid", each):
                raise InputError(f"the constants violate an ASSUME ({self.place(each)}): choose others")

    def definition(self, name: str) -> Any:
        """Looks up a name, and returns TLC's object for its definition, after the configuration's replacements.

        Returns None if the name is not defined. If TLC has computed the definition in advance, this returns the value.
        """
        defined = self._root.getOpDef(name)
        return None if defined is None else self.tool.lookup(defined, self.empty, False)

    def applied(self, definition: Any, *arguments: Any) -> Formula:
        """Returns the body of a definition, with these values for its parameters."""
        if id(definition) not in self._parts:  # each call of Java takes microseconds, and a log makes many
            self._parts[id(definition)] = definition, list(definition.getParams()), definition.getBody()
        _, parameters, body = self._parts[id(definition)]
        context = self.empty
        for parameter, argument in zip(parameters, arguments, strict=True):
            context = context.cons(parameter, argument)
        return Formula(body, context)

    def subscript(self, formula: Formula, *, changes: bool) -> Formula:
        """Returns the TLA+ action which says that an expression v changes, or that v does not change.

        `formula` is v. The result is `v' # v` if `changes` is true, and otherwise `UNCHANGED v`.
        """
        return self.applied(self._subscripts[changes], self.tool.getVal(*formula, False))

    def substituted(self, node: Any, context: Any) -> Any:
        """Returns `context` extended with the substitutions of an INSTANCE. `node` is TLC's syntax node for them."""
        inner = context
        for each in node.getSubsts():
            name, value = each.getOp(), self.tool.getVal(each.getExpr(), context, False)
            if hasattr(inner, "passing"):  # see the repair PASSED_OPERATOR
                inner = inner.passing(name, value, each.getExpr(), context)
            else:
                inner = inner.cons(name, value)
        return inner

    def with_draws(self, node: Any, context: Any) -> Any:
        """Returns a context for the body of a LET in which each of the LET's random values is drawn only once.

        That needs a TLC with our repair RANDOM_LET. With any other TLC, `context` is returned unchanged.
        """
        if not hasattr(self.tool, "withDraws"):
            return context
        return self.tool.withDraws(node, context, JClass("tlc2.tool.coverage.CostModel").DO_NOT_RECORD)

    @cached_property
    def initial_states(self) -> dict[int, Any]:
        """The initial states, by their fingerprints."""
        states = self._complete(self.call("getInitStates"), "the initial predicate", "")
        return {fingerprint(each): each for each in states}

    def action(self, conjuncts: Sequence[Formula]) -> Any:
        """Returns a TLC `Action` object for the conjunction of some formulas."""
        whole = conjuncts[-1]
        for each in reversed(conjuncts[:-1]):
            whole = self.applied(self._both, self.tool.getVal(*each, False), self.tool.getVal(*whole, False))
        return self._action(*whole)

    def next_states(self, action: Any, state: Any) -> list[Any]:
        """Returns the states that an action can lead to from `state`. A state may occur more than once.

        Raises CannotEvaluate if TLC fails, or if the action leaves a variable without a value.
        """
        return self._complete(self.call("getNextStates", action, state), "it", "'")

    def is_enabled(self, action: Any, state: Any) -> bool:
        """Returns whether an action can be taken in a state. The action need not give a value to every variable."""
        return bool(self.call("getNextStates", action, state).size())

    def call(self, method: str, *arguments: Any) -> Any:
        """Calls a method of TLC's evaluator, and returns its result.

        Raises CannotEvaluate if TLC fails. The message has the file and line of the error, if TLC can determine them.
        """
        try:
            return getattr(self.tool, method)(*arguments)
        except JException as error:
            message, stack = str(error.getMessage() or error), ""
        if BRANCHING not in message:
            slower = JClass("tlc2.tool.impl.CallStackTool")(self.tool)  # it knows what it was evaluating
            try:
                getattr(slower, method)(*arguments)
            except JException:
                stack = str(slower.toString())
        raise CannotEvaluate(self.alphabet.restored(failed_placeholder(message) or reason_in(message, stack)))

    def expression(self, formula: Formula, state: Any, following: Any = None) -> Expression:
        """Wraps a formula in an `Expression`, with which its subformulas can be inspected and evaluated.

        The formula is evaluated in `state`, and its primed variables in `following`.
        """
        states = [state, state.createEmpty() if following is None else following]
        return Expression(Run(tool=self.tool, modules=self._modules, states=states, loop=1), *formula, 0)

    def text(self, node: Any) -> str:
        """Returns the source text of a syntax node, on one line."""
        run = Run(tool=self.tool, modules=self._modules, states=[], loop=0)
        return self.alphabet.restored(Expression(run, node, self.empty, 0).source)

    def place(self, node: Any) -> str:
        """Returns the file and the line of a formula."""
        return f"{node.getLocation().source()}.tla, line {node.getLocation().beginLine()}"

    @cached_property
    def _modules(self) -> dict[str, Module]:
        """The modules as TLC has read them, with stand-ins for the characters that TLC cannot parse.

        TLC's column numbers refer to these texts, since a stand-in may take more columns than the original character.
        """
        return modules_used(self._scratch / f"{ROOT}.tla", ())

    def _complete(self, vector: Any, what: str, prime: str) -> list[Any]:
        states = [vector.elementAt(index) for index in range(vector.size())]
        for state in states:
            if not state.allAssigned():
                names = [str(variable.getName()) for variable in state.getUnassigned()]
                other_remedy = f", or UNCHANGED {names[0]}" if prime else ""
                raise CannotEvaluate(
                    f"{what} does not assign {', '.join(names)}. Add {names[0]}{prime} = ...{other_remedy}"
                )
        return states

    def _loaded(self, output: Output) -> Any:
        for name in JClass("util.UniqueString").internTbl.toMap().values().toArray():
            name.setLoc(-1)  # forget the slot that the previous model used for this name
        try:
            return load(ROOT, [str(folder) for folder in (self._scratch, *self.source.folders)])
        except JException as error:
            raise self._refusal(str(error.getMessage() or error), output.take()) from None

    def _refusal(self, message: str, printed: str) -> InputError:
        """Returns the exception to raise when TLC has failed to load the model.

        `message` is TLC's error message, and `printed` is its output.
        """
        # These take a tenth of a second to import.
        from vsync.modelcheck.tlc.newer_features import advice_on
        from vsync.modelcheck.tlc.tlc_output import sany_complaint

        said, modules = f"{printed}\n{message}", self.source.modules.values()
        if missing := missing_module(said, self.source.name, modules):
            return Unparsable(missing)
        if complaint := sany_complaint(printed):
            return Unparsable(self.alphabet.restored(complaint) + advice_on(said, modules))
        if missing_init := _NO_INIT.search(message):  # TLC blames the configuration, also for a name by default
            return InputError(
                f"there is no initial predicate {missing_init[1]}: define it, or name another with INIT in a .cfg"
            )
        return InputError(self.alphabet.restored(failed_placeholder(said) or reason_in(message)))


def fingerprint(state: Any) -> int:
    """Returns TLC's 64-bit hash of a state. This also forces the evaluation of the state's lazy values."""
    try:
        return int(state.fingerPrint())
    except JException as error:
        raise CannotEvaluate(reason_in(str(error.getMessage() or error))) from None


def is_definition(target: Any) -> bool:
    """Returns whether a looked-up name is a definition with a body in TLA+, and not a value or an operator in Java."""
    return is_a(target, "OpDefNode") and target.getBody() is not None


def _files(source: ModelSource, definitions: str) -> Iterator[tuple[str, str]]:
    """Yields the name and the text of each file that TLC reads."""
    model_values = {f"{MODEL_VALUE}{name}": name for name in (*sorted(source.model_values), NULL[1])}
    own_values = [f"CONSTANT {name}" for name in model_values]
    for name, value in source.constants:
        own_values.append(f"Vsync_Constant_{name} == {in_tla(value, source.model_values, source.fields)}")

    # VsyncGiven declares no constant unless it must, since that would have to be substituted in an INSTANCE.
    given, null = f"Given == {in_tla(source.given, prefix=_GIVEN)}", _GIVEN + NULL[1]
    if null in re.sub(STRING, "", given):
        given, model_values[null] = f"CONSTANT {null}\n{given}", NULL[1]

    bodies = {
        "VsyncGiven": f"{_STANDARD}\n{given}",
        "VsyncValues": "\n".join([_STANDARD, *own_values, _OPERATORS]),
        ROOT: f"EXTENDS {source.name}, VsyncValues\n{definitions}",
    }
    yield from ((f"{name}.tla", module.text) for name, module in source.modules.items())
    yield from ((f"{name}.tla", f"---- MODULE {name} ----\n{body}\n====\n") for name, body in bodies.items())

    assignments = [f"CONSTANT {constant} = {name}" for constant, name in model_values.items()]
    assignments += [f"CONSTANT {name} <- Vsync_Constant_{name}" for name, _ in source.constants]
    yield f"{ROOT}.cfg", "\n".join([source.configuration, *assignments, ""])
