"""Builds the end of a counterexample's description: what the violated formula says, and why this run contradicts it.

There are two sources for the explanation. The formula may fail within a guarantee that the trace checker knows. If the
checker finds the same violation in the run's events, we use the explanation of `vsync explain`. Otherwise
`vsync.modelcheck.stories.argument` explains the violation from the parts of the formula.
"""

import re
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import Final, Literal

import attrs

from vsync.check.explanations.explain import explanation
from vsync.check.file_check import FileCheck
from vsync.check.narration import listed
from vsync.errors import InputError
from vsync.modelcheck.tlc.facts import Fact

OF_THE_SERVICE: Final = ("VSProperties", "VSGroups", "ListProperties", "ServiceMapping", "GroupServiceMapping")
"""The modules whose formulas are about the events that processes see, as the guarantees of the trace checker are."""

_ORDERS: Final = {
    "CausalOrder": ("FIFO", "Causal", "CausalAcrossPrimitives"),
    "CausesKept": ("ReliableFIFO", "ReliableCausal", "CausalAcrossPrimitives"),
    "TotalOrder": ("WeakTotalOrder", "ABCASTOrder", "StrongTotalOrder", "ReliableTotalOrder", "GBCASTOrder"),
    "UniformOrder": ("WeakTotalOrder", "StrongTotalOrder", "GBCASTOrder"),
    "GbcastOrder": ("GBCASTOrder",),
}
"""Maps each ordering guarantee of the module Service to the trace checker's guarantees that can correspond to it.

A model need not promise any of these guarantees.
"""

_LINES: Final = re.compile(r"\blines? (\d+(?:(?:, | and )\d+)*)")


@attrs.frozen(kw_only=True)
class Conclusion:
    """Why a run violates a formula.

    Attributes:
        finding: Which formula is violated, in a sentence.
        rule: What the formula says, in a sentence.
        argument: Sentences that show why the run violates the formula. It is empty if TLC could not evaluate its parts.
        source: Whether the argument is about the events of the trace, or about the parts of the formula.
        legend: The meanings of the variables and the notation that the argument uses.
        formulas: The definitions within which the formula fails, in TLA+.
    """

    finding: str
    rule: str
    argument: tuple[str, ...]
    source: Literal["trace", "formula"]
    legend: tuple[str, ...] = ()
    formulas: tuple[str, ...] = ()

    @property
    def stated(self) -> str:
        """The rule with the prefix "It says:", so that a reader does not mistake the rule for a fact about the run."""
        return f"It says: {self.rule}" if self.rule else ""


DEADLOCK: Final = Conclusion(
    finding="The check for deadlocks fails.",
    rule="Some action must be possible in every state.",
    argument=("No action is possible after the last step.",),
    source="formula",
)


def without_formula(finding: str, *argument: str) -> Conclusion:
    """Returns a `Conclusion` that consists only of the given sentences, for a failure with no formula to analyse."""
    return Conclusion(finding=finding, rule="", argument=argument, source="formula")


def from_trace(trace: Path, steps: Mapping[int, int], violated: str, facts: Sequence[Fact]) -> Conclusion | None:
    """Explains a counterexample as `vsync explain` would, by running the trace checker on the counterexample's trace.

    Returns None unless the checker finds a violation that corresponds to the formula named `violated`. `facts` says
    within which definitions that formula fails. `steps` maps each line of the trace to the number of its step.
    """
    within = [fact.call for fact in facts if fact.call and fact.role in ("definition", "failure")]
    names = {violated, *(call.name for call in within)}
    try:
        checked = FileCheck(trace)
    except InputError:  # a bug may produce events that no trace can have
        return None
    violations = checked.check_result.violations
    violation = next((each for each in violations if each.guarantee in names), None)
    if violation is None and any(call.module in OF_THE_SERVICE for call in within):
        # The checker may know the same fault under another name. It then finds it in the same step.
        step = max(fact.state + fact.is_about_step for fact in facts)
        candidates = [each for each in violations if steps.get(each.line) == step]
        if any(fact.call and fact.call.module == "Service" for fact in facts):
            candidates = [each for each in candidates if _can_explain(each.guarantee, names)]
        violation = next(iter(candidates), None)
    if violation is None:
        return None
    found = explanation(checked.record(), violation)
    sentences = without_opening_however([*(f"{each}." for each in found.because), f"However, {found.however}."])
    finding = f"{violated} is violated."
    if violated.removesuffix("Inv") != found.guarantee:
        finding = f"{violated} is violated: the run breaks {found.guarantee}."
    argument = tuple(in_steps(each, steps) for each in sentences)
    return Conclusion(finding=finding, rule=found.rule, argument=argument, source="trace")


def _can_explain(guarantee: str, failing: Collection[str]) -> bool:
    """Returns whether a violated guarantee of the trace checker can explain a failure in the module Service.

    `failing` names the definitions within which the step fails. An ordering guarantee explains only a failure of the
    corresponding order. Any other guarantee explains only a failure that is not about order.
    """
    if orders := [_ORDERS[name] for name in failing if name in _ORDERS]:
        return any(guarantee in each for each in orders)
    return not any(guarantee in each for each in _ORDERS.values())


def in_steps(sentence: str, steps: Mapping[int, int]) -> str:
    """Rewrites references to trace lines in a sentence, such as "line 7", as references to steps, such as "step 3".

    `steps` maps each line of the trace to the number of its step.
    """

    def as_steps(lines: re.Match[str]) -> str:
        numbers = list(dict.fromkeys(str(steps[int(line)]) for line in re.findall(r"\d+", lines[1])))
        return f"{'steps' if len(numbers) > 1 else 'step'} {listed(numbers)}"

    return _LINES.sub(as_steps, sentence)


def without_opening_however(argument: Sequence[str]) -> tuple[str, ...]:
    """Removes "However, " from the first of some sentences, where there is nothing yet to contrast with."""
    first = [each.removeprefix("However, ") for each in argument[:1]]
    # Only a word gets a capital letter, and no name such as p1.
    first = [re.sub(r"^(?:after|in|the)\b", lambda word: word[0].capitalize(), each) for each in first]
    return (*first, *argument[1:])
