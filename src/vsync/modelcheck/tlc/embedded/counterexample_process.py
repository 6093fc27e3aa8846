"""The process behind `vsync.modelcheck.tlc.counterexample`: finds out why each step is allowed, and a formula false.

Both are the same search. A conjunction is false because of one of its parts, and a formula about all elements of a set
because of one element. So the search goes down from the whole formula, through the definitions that it uses, to the
comparisons that decide it. Of a choice between actions, it follows only the one that `nearest` picks.
"""

import re
from collections.abc import Iterator
from contextlib import suppress
from itertools import islice
from pathlib import Path
from typing import Any, Final

import attrs
import jpype
import msgspec

from vsync.modelcheck.tla.tla_source import modules_used
from vsync.modelcheck.tlc.embedded.expressions import (
    ALL,
    AND,
    ANY,
    CONSTANT_LEVEL,
    OR,
    QUANTIFIERS,
    STEP_LEVEL,
    TEMPORAL_LEVEL,
    Expression,
    Run,
    defined,
    is_a,
    load,
)
from vsync.modelcheck.tlc.embedded.nearest import assigned, nearest, offers_actions
from vsync.modelcheck.tlc.embedded.one_question import answer_and_exit
from vsync.modelcheck.tlc.facts import MODULE, Answer, Call, Fact, Question, Term

_LITERALS: Final = ("$SetEnumerate", "$Tuple", "TRUE", "FALSE", "")
_OF_SETS: Final = ("\\intersect", "\\union", "\\")
_TWO_VALUES: Final = re.compile(r'[\w"-]+ (?:=|#|/=|<|>|<=|>=) [\w"-]+')


def answer(question: Question) -> Answer:
    """Finds the definitions that allow each step of a counterexample, and the reasons why its formula is false."""
    folders = [Path(folder) for folder in question.folders]
    _order_strings_as_the_search_did(question)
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
    holds = False
    formula = defined(run, f"{MODULE}Violated", len(run.states) - 1 if question.is_invariant else 0)
    with suppress(jpype.JException):  # for example, the formula has a fairness condition
        holds = formula.truth
        facts = [] if holds else list(_why(formula))
    allowed = [each for each, _ in steps]
    return Answer(steps=[calls for _, calls in steps], facts=facts, allowed=allowed, holds=holds)


def _order_strings_as_the_search_did(question: Question) -> None:
    """Makes this JVM order strings as the JVM that found the counterexample did, so that each CHOOSE agrees.

    TLC orders strings and the fields of records by their first mention. So this parses the constants and the modules of
    the model before the generated modules can mention any string. The order of strings that the search computed at run
    time is not restored.
    """
    resolver = jpype.JClass("util.SimpleFilenameToStream")(jpype.JClass("java.lang.String")[:](question.folders))
    jpype.JClass("tlc2.tool.impl.ModelConfig")(f"{question.folders[0]}/{MODULE}.cfg", resolver).parse()
    model = jpype.JClass("tla2sany.modanalyzer.SpecObj")(question.root, resolver)
    jpype.JClass("tla2sany.drivers.SANY").frontEndMain(model, question.root, jpype.JClass("java.lang.System").out)


# ------------------------------------------------------------------------------------------- why a step is allowed


def _calls_of_step(run: Run, index: int) -> tuple[bool | None, list[Call]]:
    """Evaluates the next-state relation on the step that leaves the state at `index`.

    Returns whether the step is allowed, and the outermost definitions that are true of the step. The first value is
    None if TLC cannot evaluate the relation.
    """
    allowed = None
    outside = Call(module="", name="", arguments=[], names={}, within=[])
    with suppress(jpype.JException):
        specified = defined(run, f"{MODULE}Specified", index)
        for taken in islice(_next_state_relations(specified), 1) if specified.level == TEMPORAL_LEVEL else [specified]:
            allowed = taken.truth
            if allowed:  # it may be false if it makes random choices
                _collect(attrs.evolve(taken, stays=True), outside)
    return allowed, outside.within


def _next_state_relations(specification: Expression) -> Iterator[Expression]:
    """Yields the `Next` of each conjunct `[][Next]_v`. As TLC does, it looks through definitions and instances."""
    if specification.operator == "[]" and specification.operands[0].operator == "$SquareAct":
        yield specification.operands[0].operands[0]
    elif specification.operator in AND:
        for part in specification.operands:
            yield from _next_state_relations(part)
    elif specification.level == TEMPORAL_LEVEL and specification.meaning:
        yield from _next_state_relations(specification.meaning)


def _collect(true: Expression, caller: Call) -> None:
    """Records in `caller` why the formula `true` holds. `caller` stands for the definition that contains the formula.

    The definitions that make the formula true go into `caller.within`. The values that its existential quantifiers
    choose go into `caller.names`.
    """
    if true.operator in AND:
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
    """Returns a `Call` for the definition that `expression` applies, or None if that is no definition of the model.

    The call has the definition's name in its own module, without the prefix of any instance.
    """
    if expression.defined_as is None:
        return None
    definition, (module, name) = expression.original, expression.defined_as
    # The arguments of an instance come before those of the definition, hence from the end.
    pairs = zip(reversed(list(definition.getParams())), reversed(expression.operands), strict=False)
    names = {str(each.getName()): value for each, operand in reversed(list(pairs)) if (value := _value_text(operand))}
    return Call(module=module, name=name, arguments=list(names.values()), names=names, within=[])


def _value_text(expression: Expression) -> str | None:
    """Returns the value of an expression as text, or None if it is an operator or has no value in this state."""
    if is_a(expression.node, "OpArgNode") or expression.level == TEMPORAL_LEVEL:
        return None
    try:
        return str(expression.value)
    except jpype.JException:
        return None


# -------------------------------------------------------------------------------------------- why a formula is false


def _why(wrong: Expression) -> Iterator[Fact]:
    """Yields the facts that explain why the formula `wrong` has its truth value, which is the undesired one.

    Usually the formula is false and should be true. Below a negation, it is the other way round.
    """
    operator, operands = wrong.operator, wrong.operands
    if wrong.is_declared or _is_recursive(wrong):
        yield _fact("failure", wrong)
    elif operator in (ANY if wrong.truth else ALL):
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
    elif operator in (*AND, *OR):
        for part in operands:
            # In `forced \/ Safe` and `~ Runs \/ Safe`, the first part is only an exception that does not apply.
            may_be_exception = operator in OR and part is not operands[-1]
            if may_be_exception and part.operator == "\\lnot" and part.level < STEP_LEVEL:
                yield from _premises(part.operands[0])
            else:
                yield from _premises(part) if may_be_exception and re.fullmatch(r"[a-z]\w*", part.text) else _why(part)
    elif operator == "=>" and not wrong.truth:
        yield from _premises(operands[0])
        yield from _why(operands[1])
    elif operator == "\\lnot":
        yield from _why(operands[0])
    elif operator == "$SquareAct" and not wrong.truth:
        facts = _why_not_allowed(operands[0]) if offers_actions(operands[0]) else _why(operands[0])
        yield from (_about_step(fact, wrong.index + 1) for fact in facts)
    elif operator == "'":
        yield from _why(operands[0].in_next_state)
    elif wrong.meaning is None or (wrong.truth and wrong.level == STEP_LEVEL and _call(wrong)):
        yield _fact("failure", wrong)  # of an action that must not happen, it is enough to say that it does
    else:
        within = list(_why(wrong.meaning))
        if _call(wrong):
            yield msgspec.structs.replace(_fact("definition", wrong), size=len(within))
        elif operator == "$IfThenElse":
            yield from _premises(operands[0])
        yield from within


def _is_recursive(formula: Expression) -> bool:
    """Returns whether `formula` applies a recursive definition.

    An explanation stops at such a call, because the arguments say more than the innermost step of the recursion.
    """
    call = _call(formula)
    body = formula.run.modules[call.module].definitions[call.name].body if call else ""
    return call is not None and re.search(rf"(?<![\w!]){call.name}\(", body) is not None


def _why_not_allowed(choice: Expression) -> Iterator[Fact]:
    """Yields the facts that explain why `choice`, a formula that chooses between actions, does not allow a step.

    The facts say which action comes closest to the step, what the step changes, and which condition or new value is
    wrong.
    """
    miss = nearest(choice)
    if miss.action is None or not (miss.guards or miss.effects):
        yield from _why(choice)
        return
    action, call, state = miss.action, _call(miss.action), choice.index + 1
    truth = _value_text(action) == "TRUE"
    # Other conjuncts beside the action may set further variables.
    beside = (each for each in assigned(choice) if call and each.module == call.module)
    variables = {each.text: each for each in (*beside, *assigned(action))}
    changed = {name: each for name, each in variables.items() if _value_text(each) != _value_text(each.in_next_state)}
    read = (
        {} if truth or not action.meaning else {each.text: _value_text(each) for each in action.meaning.state_names()}
    )
    terms = [Term(text=name, value=value) for name, value in read.items() if value and name not in changed]
    yield Fact(role="action", text="", module=action.module, truth=truth, state=state, terms=terms, call=call)
    yield from (_values("change", state, each, each.in_next_state) for each in changed.values())
    if not miss.guards:
        yield from (_values("effect", state, variable.in_next_state, right) for variable, right in miss.effects)
    elif miss.guards[0].operator == "$BoundedExists" and not any(miss.guards[0].parts()):
        empty = next((each for each in miss.guards[0].sets if _value_text(each) == "{}"), miss.guards[0].sets[0])
        yield _fact("empty", empty)
    else:
        yield from _why(miss.guards[0])


def _values(role: Any, state: int, variable: Expression, other: Expression) -> Fact:
    terms = [Term(text=each.text, value=str(each.value)) for each in (variable, other)]
    return Fact(role=role, text=variable.text, module=variable.module, truth=True, state=state, terms=terms)


def _about_step(fact: Fact, state: int) -> Fact:
    """Returns `fact` flagged as being about the step that leaves `state`. A fact about another state is unchanged.

    The flag is needed because a fact's text does not show whether an argument has a prime.
    """
    if fact.state != state:
        return fact
    terms = [msgspec.structs.replace(term, since=None) for term in fact.terms]
    return msgspec.structs.replace(fact, is_about_step=True, terms=terms)


def _never(awaited: Expression) -> Iterator[Fact]:
    """Yields the facts that explain why the formula `awaited` never becomes true in the rest of the run.

    Only the last state is explained, as an example of the states that repeat forever.
    """
    yield _fact("never", awaited, terms=[])
    yield from _why(awaited.at(len(awaited.run.states) - 1))


def _premises(condition: Expression) -> Iterator[Fact]:
    """Yields a "premise" fact for `condition`, or one for each of its conjuncts if it is a true conjunction.

    A comparison of two plain values, such as `2 = 1`, is left out.
    """
    if condition.operator in AND and condition.truth:
        for part in condition.operands:
            yield from _premises(part)
    elif not _compares_plain_values(condition):
        yield _fact("premise", condition)


def _elements(quantifier: Expression, part: Expression) -> Iterator[Fact]:
    """Yields facts that name the elements for which a quantifier fails.

    `part` is the quantifier's body with those elements bound. Members of constant sets and plain indexes are left out,
    because later facts show them anyway.
    """
    for elements, values in quantifier.bound(part):
        # `\A x \in {e}` only gives e a name. A member of a constant set, or an index, shows in the later facts.
        is_constant = elements.level == CONSTANT_LEVEL and all(
            is_a(each, "ModelValue", "IntValue") for each in values.values()
        )
        is_index = elements.operator in ("DOMAIN", "..") and all(is_a(each, "IntValue") for each in values.values())
        named = elements.operands if elements.operator == "$SetEnumerate" else []
        if len(named) == 1 and named[0].operator in ("$SetOfAll", *_OF_SETS):
            sources = {each.text: value for each in elements.state_names() if (value := _value_text(each))}
            terms = [Term(text=name, value=value) for name, value in sources.items()]
            yield _fact("source", part, terms=terms, text=", ".join(values))
        elif elements.operator != "$SetEnumerate" and not is_constant and not is_index:
            terms = [Term(text=name, value=str(value)) for name, value in values.items()]
            yield Fact(
                role="element",
                text=elements.text,
                module=elements.module,
                truth=True,
                state=part.index + 1,
                terms=terms,
            )


def _fact(role: Any, formula: Expression, terms: list[Term] | None = None, text: str = "") -> Fact:
    text = text or formula.text
    if terms is None and _compares_plain_values(formula):
        # Two bare values do not say what is compared, so their variables keep their names.
        named = [_argument(each) for each in formula.operands]
        names = [each.operator if each.is_variable else each.text for each in named]
        text = f" {text.split()[1]} ".join(names)
        terms = [Term(text=name, value=str(each.value)) for name, each in zip(names, named, strict=True)]
    return Fact(
        role=role,
        text=text,
        module=formula.module,
        truth=role != "empty" and formula.truth,
        state=formula.index + 1,
        is_about_step=formula.level == STEP_LEVEL,
        terms=list(_terms(formula)) if terms is None else terms,
        call=_call(formula),
    )


def _compares_plain_values(formula: Expression) -> bool:
    """Returns whether `formula` only compares two plain values, as `2 = 1` does, and so tells a reader nothing."""
    return bool(_TWO_VALUES.fullmatch(formula.text)) and not any(_terms(formula))


def _argument(parameter: Expression) -> Expression:
    """Returns the expression that was passed for a parameter."""
    return _argument(parameter.meaning) if parameter.is_variable and parameter.meaning else parameter


def _terms(formula: Expression) -> Iterator[Term]:
    """Yields the subexpressions, with their values, that a reader needs to see why `formula` is true or false.

    These are the formula's parameters, its bound variables and its operands. For a quantifier, they include its sets.
    """
    if formula.operator == "\\lnot":
        yield from _terms(formula.operands[0])
        return
    operands = formula.operands
    if formula.operator in QUANTIFIERS:
        operands = [*formula.sets, *formula.operands[0].state_names()]
    elif formula.operator in ("$FcnApply", "$RcdSelect", "ENABLED", "UNCHANGED"):
        operands = []  # the whole function is of no interest, and an action has no value of its own
    operands = [each for operand in operands for each in list(_counted_sets(operand)) or [operand]]
    for term in {
        each.text: each for each in (*formula.variables(), *operands) if _is_value_worth_showing(each)
    }.values():
        value = _value_text(term)
        if value not in (None, term.text, "TRUE", "FALSE"):
            yield Term(text=term.text, value=str(value), since=_since(term))


def _counted_sets(number: Expression, *, in_set: bool = False) -> Iterator[Expression]:
    r"""Yields the sets whose elements an expression such as `2 * Cardinality(S \cap T)` counts.

    An explanation shows these sets, since the number alone does not say who is counted.
    """
    if number.operator in _OF_SETS or number.operator in ("*", "+", "-", "Cardinality"):
        if number.operator == "Cardinality" and number.operands[0].operator in _OF_SETS:
            yield number.operands[0]
        for operand in number.operands:
            yield from _counted_sets(operand, in_set=in_set or number.operator == "Cardinality")
    elif in_set:
        yield number
        if number.definition and number.meaning and not number.operands:  # and what such a set is about
            yield from (each for each in number.meaning.state_names() if not each.is_declared)


def _is_value_worth_showing(operand: Expression) -> bool:
    """Returns whether the value of `operand` is worth showing, because its text does not already show the value."""
    if is_a(operand.node, "OpArgNode"):
        return False
    if operand.operator in _LITERALS:
        return any(_is_value_worth_showing(each) and each.text != _value_text(each) for each in operand.operands)
    return True


def _since(term: Expression) -> int | None:
    """Returns the number of the step in which the expression `term` got its current value.

    Returns None if the value has never changed, or if the expression is about more than one state.
    """
    if term.level >= STEP_LEVEL:
        return None
    for index in reversed(range(term.index)):
        try:
            if not term.at(index).value.equals(term.value):
                return index + 2
        except jpype.JException:  # it had no value yet, like the third element of a sequence of two
            return index + 2
    return None


if __name__ == "__main__":
    answer_and_exit(Question, answer)
