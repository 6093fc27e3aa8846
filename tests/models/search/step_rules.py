"""The checks of which step rules are made.

A wrong step breaks a guarantee only in rare runs: a wrong vote does harm only if two more sites fail at the right
moments. But the step itself is wrong in every run. So each protocol also has *step rules*, which look at each input
and its effects.

A step rule forbids only what the TLA+ module forbids, or what the class or the manual promises. Its ``source`` says
which, in one of three forms:

- ``"Lease!Grant"``, a definition of the specification;
- ``"LeaseMachine.granted_since"``, a class or a method whose docstring makes the promise;
- ``"operations/limits.md"``, a page of the manual.

Where the module leaves a choice, so does the rule: the order among destinations, one of several enabled steps, a
repeated packet. So ask whether an effect is allowed, and whether a step is left due; do not compute the effects a
second time. Read variables through ``snapshot()``, and check a time against its promised bound, with the
code's constant or the manual's figure.

Each check has a sentence that says who has done what, and what was due instead. Its values replace each ``{}``.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable
from typing import Final

from models.search.broken import Broken
from models.search.wording import differences, filled

STEP_RULE: Final = "StepRule"
"""The name under which all step rules count, beside the names of the guarantees."""


class Owed(str):
    """The source of a rule that calls for a packet, with the file and the line of that rule.

    One check compares all packets with what is owed, so its own line would not say which rule to edit.
    """

    __slots__ = ("place",)
    place: tuple[str, int]


def owed(source: str) -> Owed:
    """Return the source with the line that has called the caller, such as the one with ``self.must_send(...)``."""
    marked, rule = Owed(source), sys._getframe(2)
    marked.place = rule.f_code.co_filename, rule.f_lineno
    return marked


class WrongStep(Broken):
    """A step rule is broken."""

    def __init__(self, source: str, sentence: str, facts: Iterable[str] = ()) -> None:
        super().__init__(source, sentence, facts)
        self.source = source
        self.guarantee = STEP_RULE


def require(source: str, holds: object, sentence: str, *values: object) -> None:
    """Raise ``WrongStep`` unless a condition holds."""
    if not holds:
        raise WrongStep(source, filled(sentence, values))


def require_equal(source: str, found: object, due: object, sentence: str, *values: object) -> None:
    """Raise ``WrongStep`` unless a value is the one that is due. The report has only the fields that differ."""
    if found != due:
        raise WrongStep(source, filled(sentence, values), differences(found, due))


def require_refusal(
    source: str, error: type[Exception], call: Callable[[], object], sentence: str, *values: object
) -> None:
    """Raise ``WrongStep`` unless a call raises this error. The sentence says who accepts what."""
    try:
        call()
    except error:
        return
    raise WrongStep(source, f"{filled(sentence, values)}, instead of raising {error.__name__}")
