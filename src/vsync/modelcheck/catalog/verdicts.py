"""Describes the result of a model in words: whether its formulas hold, and in which states and bounds.

The wording is the same for a stored model, an edited one and a user's own. Whether the result is the expected one is a
separate remark, which follows the verdict.
"""

from vsync.modelcheck.catalog.models import Model
from vsync.modelcheck.catalog.running import ModelResult
from vsync.modelcheck.tlc.newer_features import AT_THE_END
from vsync.modelcheck.tlc.tlc import TlcVerdict


def verdict_of(result: ModelResult) -> str:
    """Returns TLC's verdict as a phrase that can follow the model's name, such as "holds in all 82 states"."""
    model, tlc = result.model, result.tlc
    if tlc is None or tlc.verdict.is_error:
        return "was not checked"
    if tlc.verdict is TlcVerdict.UNDECIDED:
        return f"has no verdict on {', '.join(tlc.undecided)}"
    if tlc.verdict is TlcVerdict.DEADLOCK:
        return "reaches a deadlock"
    if tlc.verdict is TlcVerdict.ASSERTION:
        return "violates an assertion"
    if tlc.verdict.violated:
        violation = f"violates {tlc.violated or ' or '.join(tlc.candidates) or 'an unnamed property'}"
        may_be_merged = tlc.verdict is TlcVerdict.TEMPORAL and "VIEW" in model.configuration.sections
        return f"{violation} under its view" if may_be_merged else violation
    if not formulas_of(model) and not model.reaches:
        return (
            f"has {tlc.generated if model.random else tlc.distinct} states, but lists no invariant or property to check"
        )
    if model.random:
        runs = "1 random run" if model.random.runs == 1 else f"{model.random.runs} random runs"
        extent = f"{runs}, with {tlc.generated} states"
    elif tlc.has_draws:
        extent = "1 state" if tlc.distinct == 1 else f"{tlc.distinct} states"
    elif tlc.distinct == 1:
        hides_steps = model.configuration.sections.keys() & {"CONSTRAINTS", "ACTION_CONSTRAINTS", "VIEW", "SYMMETRY"}
        extent = "the only state that TLC has explored" if hides_steps else "its only state, which no step changes"
    else:
        extent = f"all {tlc.distinct} states"
    if tlc.initial_only and set(tlc.initial_only) == set(formulas_of(model)):
        extent = "its initial states, and checks nothing in later ones"
    elif tlc.initial_only:
        extent += f" ({', '.join(tlc.initial_only)} only in the initial states)"
    conditions = ["for the values that were drawn"] if tlc.has_draws else []
    if tlc.has_liveness:
        conditions += _conditions_of_liveness(model)
    holds = f"holds {' and '.join(conditions)}, in {extent}" if conditions else f"holds in {extent}"
    if not result.never_reached or tlc.distinct == 1:  # with one state, it is obvious that nothing happens
        return holds
    *others, last = result.never_reached
    return f"{holds}, but never reaches {', '.join(others) + ' or ' if others else ''}{last}"


def _conditions_of_liveness(model: Model) -> list[str]:
    """Returns phrases, such as "within its constraint", that qualify the verdict that a model's liveness holds.

    A constraint cuts runs off, and TLC's VIEW merges states. Either may hide a violation of liveness.
    """
    configuration, conditions = model.configuration, []
    if constraints := (*configuration.constraints, *configuration.action_constraints):
        conditions.append("within its constraint" if len(constraints) == 1 else "within its constraints")
    if "VIEW" in configuration.sections:
        conditions.append("under its view")
    return conditions


def held_in(result: ModelResult) -> tuple[str, ...]:
    """Returns the names of the formulas that a check has shown to hold.

    The result is empty after a violation, because a violation ends the search before the other formulas are decided.
    """
    if result.tlc is None or result.tlc.verdict not in (TlcVerdict.HOLDS, TlcVerdict.UNDECIDED):
        return ()
    return tuple(name for name in formulas_of(result.model) if name not in result.tlc.undecided)


def remark_on(result: ModelResult) -> str:
    """Returns a remark, such as "it should hold", on how a result differs from the expected one.

    The remark follows the verdict, and so does not repeat it. It is empty if the result is as expected.
    """
    if result.tlc is not None and result.tlc.verdict.violated and result.reasons:
        expected = result.model.by
        return f"it should violate {expected} instead" if expected else "it should hold"
    return "; ".join(result.reasons)


def formulas_of(model: Model) -> tuple[str, ...]:
    """Returns the names of the invariants, properties and postconditions that a model checks.

    "no deadlock" is added if the model checks for deadlocks.
    """
    listed = model.configuration.listed
    at_the_end = (name for section in AT_THE_END for name in model.configuration.sections.get(section, ()))
    return (*listed.invariants, *listed.properties, *at_the_end, *(["no deadlock"] if model.deadlock else []))


def bounds_of(model: Model) -> tuple[str, ...]:
    """Returns a phrase for each bound of a model, such as a constant's value or a constraint.

    The bounds come from the model's configuration, because the model's `note` might be out of date.
    """
    configuration = model.configuration
    constants = (f"{name} {given}" for name, given in configuration.constants.items() if given != f"= {name}")
    constraints = (*configuration.constraints, *configuration.action_constraints)
    steps = [f"at most {model.random.steps} steps in a run"] if model.random else []
    views = () if model.random else configuration.sections.get("VIEW", ())
    merged = [f"one state for each value of {name}" for name in views]
    return (*constants, *(f"the constraint {name}" for name in constraints), *merged, *steps)
