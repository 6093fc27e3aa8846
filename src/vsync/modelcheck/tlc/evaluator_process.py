"""The process behind `vsync.modelcheck.tlc.steps`: finds out why each step is allowed, and why a formula is false.

Both are the same search. A conjunction is false because of one of its parts, and a formula about all elements of a set
because of one element. So the search goes down from the whole formula, through the definitions that it uses, to the
comparisons that decide it.

Its arguments are the JVM's library, the jar, and the JVM's options. It reads a `Question` from the file `QUESTION` of
the working directory, and writes an `Answer` into `ANSWER`.
"""

import os
import sys
from collections.abc import Iterator
from contextlib import suppress
from itertools import islice
from pathlib import Path
from typing import Any, Final

import jpype
import msgspec

from vsync.modelcheck.tla.tla_source import modules_used
from vsync.modelcheck.tlc.expressions import (
    ALL,
    ANY,
    CONSTANT_LEVEL,
    QUANTIFIERS,
    STEP_LEVEL,
    TEMPORAL_LEVEL,
    Expression,
    Run,
    defined,
    is_a,
    load,
)
from vsync.modelcheck.tlc.facts import ANSWER, MODULE, QUESTION, Answer, Call, Fact, Question, Term

_LITERALS: Final = ("$SetEnumerate", "$Tuple", "TRUE", "FALSE", "")


def answer(question: Question) -> Answer:
    """Evaluates the next-state relation on each step, and the violated formula on the run."""
    folders = [Path(folder) for folder in question.folders]
    tool = load(MODULE, question.folders)
    states = tool.getInitStates()
    run = Run(
        tool=tool,
        modules=modules_used(folders[0] / f"{MODULE}.tla", folders),
        states=[states.elementAt(index) for index in range(states.size())],
        loop=question.loops_to - 1,
    )
    steps = [_calls_of_step(run, index) for index in range(len(run.states))]
    facts: list[Fact] = []
    formula = defined(run, f"{MODULE}Violated", len(run.states) - 1 if question.is_invariant else 0)
    with suppress(jpype.JException):  # for example, the formula has a fairness condition
        facts = [] if formula.truth else list(_why(formula))
    return Answer(steps=steps, facts=facts)


# ------------------------------------------------------------------------------------------- why a step is allowed


def _calls_of_step(run: Run, index: int) -> list[Call]:
    """Returns the outermost definitions that are true of the step from the state at `index`."""
    outside = Call(module="", name="", arguments=[], names={}, within=[])
    with suppress(jpype.JException):
        taken = defined(run, f"{MODULE}Taken", index)
        if taken.truth:  # it may be false if it makes random choices
            _collect(taken, outside)
    return outside.within


def _collect(true: Expression, caller: Call) -> None:
    """Adds the definitions and the choices that make a formula true to the call of the definition that has it."""
    if true.operator in ("$ConjList", "\\land"):
        for part in true.parts():
            _collect(part, caller)
    elif true.operator in ANY:
        for part in islice((part for part in true.parts() if part.truth), 1):
            for _, values in true.bound(part):
                caller.names = {name: str(value) for name, value in values.items()} | caller.names
            _collect(part, caller)
    elif true.meaning is not None:
        if call := _call(true):
            caller.within.append(call)
        _collect(true.meaning, call or caller)


def _call(expression: Expression) -> Call | None:
    """Returns the definition that an expression applies, under its name in the module that has it."""
    definition = expression.definition
    if definition is None:
        return None
    while not definition.getSource().equals(definition):
        definition = definition.getSource()
    module, name = str(definition.getLocation().source()), str(definition.getName())
    if module not in expression.run.modules or name not in expression.run.modules[module].definitions:
        return None  # it belongs to a LET, a LAMBDA or a standard module
    # The arguments of an instance come before those of the definition, hence from the end.
    pairs = zip(reversed(list(definition.getParams())), reversed(expression.operands), strict=False)
    names = {str(each.getName()): value for each, operand in reversed(list(pairs)) if (value := _written(operand))}
    return Call(module=module, name=name, arguments=list(names.values()), names=names, within=[])


def _written(expression: Expression) -> str | None:
    """Returns the value of an expression; None if it is an operator, or has no value in this state."""
    if is_a(expression.node, "OpArgNode") or expression.level == TEMPORAL_LEVEL:
        return None
    try:
        return str(expression.value)
    except jpype.JException:
        return None


# -------------------------------------------------------------------------------------------- why a formula is false


def _why(wrong: Expression) -> Iterator[Fact]:
    """Yields the reasons for the truth value of a formula that should have the other one."""
    operator, operands = wrong.operator, wrong.operands
    if operator in (ANY if wrong.truth else ALL):
        part = next(part for part in wrong.parts() if part.truth == wrong.truth)
        yield from _elements(wrong, part)
        yield from _why(part)
    elif operator == "<>":
        yield from _never(operands[0])
    elif operator == "~>" and (index := wrong.unanswered()) is not None:
        yield from _premises(operands[0].at(index))
        yield from _never(operands[1].at(index))
    elif operator in QUANTIFIERS and len(parts := list(islice(wrong.parts(), 2))) == 1:
        yield from _elements(wrong, parts[0])
        yield from _why(parts[0])
    elif operator in ("$ConjList", "\\land", "$DisjList", "\\lor"):
        for part in operands:
            yield from _why(part)
    elif operator == "=>" and not wrong.truth:
        yield from _premises(operands[0])
        yield from _why(operands[1])
    elif operator == "\\lnot":
        yield from _why(operands[0])
    elif operator == "$SquareAct" and not wrong.truth:
        yield from (_about_step(fact, wrong.index + 1) for fact in _why(operands[0]))
    elif operator == "'":
        yield from _why(operands[0].at(wrong.run.after(wrong.index)))
    elif wrong.meaning is None or (wrong.truth and wrong.level == STEP_LEVEL and _call(wrong)):
        yield _fact("failure", wrong)  # of an action that must not happen, it is enough to say that it does
    else:
        if _call(wrong):
            yield _fact("definition", wrong, terms=[])
        elif operator == "$IfThenElse":
            yield from _premises(operands[0])
        yield from _why(wrong.meaning)


def _about_step(fact: Fact, state: int) -> Fact:
    """Returns a fact as one about the step from a state. Its text does not show whether an argument has a prime."""
    if fact.state != state:
        return fact
    terms = [msgspec.structs.replace(term, since=None) for term in fact.terms]
    return msgspec.structs.replace(fact, is_about_step=True, terms=terms)


def _never(awaited: Expression) -> Iterator[Fact]:
    """Yields why a formula is false from its state on. The last state stands for those that repeat forever."""
    yield _fact("never", awaited, terms=[])
    yield from _why(awaited.at(len(awaited.run.states) - 1))


def _premises(condition: Expression) -> Iterator[Fact]:
    """Yields a condition, or each of its conjuncts."""
    if condition.operator in ("$ConjList", "\\land") and condition.truth:
        for part in condition.operands:
            yield from _premises(part)
    else:
        yield _fact("premise", condition)


def _elements(quantifier: Expression, part: Expression) -> Iterator[Fact]:
    """Yields the elements for which a quantifier fails, if the run has put them into their sets."""
    for elements, values in quantifier.bound(part):
        # `\A x \in {e}` only gives e a name. A member of a constant set, or an index, shows in the later facts.
        is_constant = elements.level == CONSTANT_LEVEL and all(is_a(each, "ModelValue") for each in values.values())
        is_index = all(is_a(each, "IntValue") for each in values.values())
        if elements.operator != "$SetEnumerate" and not is_constant and not is_index:
            terms = [Term(text=name, value=str(value)) for name, value in values.items()]
            yield Fact(
                role="element",
                text=elements.text,
                module=elements.module,
                truth=True,
                state=part.index + 1,
                terms=terms,
            )


def _fact(role: Any, formula: Expression, terms: list[Term] | None = None) -> Fact:
    return Fact(
        role=role,
        text=formula.text,
        module=formula.module,
        truth=formula.truth,
        state=formula.index + 1,
        is_about_step=formula.level == STEP_LEVEL,
        terms=list(_terms(formula)) if terms is None else terms,
        call=_call(formula),
    )


def _terms(formula: Expression) -> Iterator[Term]:
    """Yields the values that decide a formula: those of its variables, and of its operands or its quantifier's sets."""
    if formula.operator == "\\lnot":
        yield from _terms(formula.operands[0])
        return
    operands = formula.operands
    if formula.operator in QUANTIFIERS:
        sets = (
            Expression(formula.run, node, formula.context, formula.index) for node in formula.node.getBdedQuantBounds()
        )
        operands = list(sets)
    elif formula.operator in ("$FcnApply", "$RcdSelect", "ENABLED", "UNCHANGED"):
        operands = []  # the whole function is of no interest, and an action has no value of its own
    for term in {each.text: each for each in (*formula.variables(), *operands) if _is_open(each)}.values():
        value = _written(term)
        if value not in (None, term.text, "TRUE", "FALSE"):
            yield Term(text=term.text, value=str(value), since=_since(term))


def _is_open(operand: Expression) -> bool:
    """Whether the text of an operand does not show its value."""
    if is_a(operand.node, "OpArgNode"):
        return False
    if operand.operator in _LITERALS:
        return any(_is_open(each) and each.text != _written(each) for each in operand.operands)
    return True


def _since(term: Expression) -> int | None:
    """Returns the step in which an expression about a state got its value; None if it has always had it."""
    if term.level >= STEP_LEVEL:
        return None
    for index in reversed(range(term.index)):
        try:
            if not term.at(index).value.equals(term.value):
                return index + 2
        except jpype.JException:  # it had no value yet, like the third element of a sequence of two
            return index + 2
    return None


def main(library: str, jar: str, *options: str) -> None:
    """Starts the JVM, and answers the question."""
    jpype.startJVM(*options, jvmpath=library, classpath=[jar], interrupt=False)
    question = msgspec.json.decode(Path(QUESTION).read_bytes(), type=Question)
    Path(ANSWER).write_bytes(msgspec.json.encode(answer(question)))
    os._exit(0)  # TLC leaves threads that the JVM would wait for


if __name__ == "__main__":
    main(*sys.argv[1:])
