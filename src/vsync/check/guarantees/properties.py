"""What the checkers of all guarantees have in common. `vsync.check.guarantees` lists the modules that contain them.

Each guarantee has a checker class with the name of its formula in VSProperties. A checker gets one event after the
other, together with the histories up to that event, and returns a `Violation` at the first event at which its formula
becomes false. It uses no other checker and nothing of the implementation. `cases` counts how often the guarantee was
exercised; if that is 0, the guarantee counts as not checked, however long the trace is.

Spec: VSProperties. Paper: 2.4, 3.1, 3.2.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable
from typing import ClassVar, Final

import attrs

from vsync.check.guarantees.past import Histories, Observation
from vsync.traces.format import DEFAULT_GROUP, ServiceEvent


@attrs.frozen(kw_only=True)
class Violation:
    """A violated guarantee, and the events that violate it.

    Attributes:
        guarantee: The name of the guarantee.
        line: The line of the event at which the guarantee becomes false.
        others: The lines of the other events that are needed for the contradiction.
        sentence: A description for people.
        group: The group; empty for the default group and for all groups together.
        unless: Normally empty. If missing events could explain the violation, this says which, such as "a or b has
            failed or left". `line` is then the line of the violation's last event.
    """

    guarantee: str
    line: int
    others: tuple[int, ...]
    sentence: str
    group: str = DEFAULT_GROUP
    unless: str = ""

    @property
    def lines(self) -> tuple[int, ...]:
        """The lines of all events that take part in the violation, in the order of the file."""
        return tuple(sorted({self.line, *self.others}))


class Checker(ABC):
    """The base class for checking one guarantee, event by event, in one group.

    The first paragraph of a subclass's docstring is shown to users as the rule of the guarantee.

    Attributes:
        formula: The name of the guarantee's formula in the specification.
        needs: The kinds of events without which the guarantee cannot be checked.
        concerns: The kinds of events that `check` is called for. There are two extra kinds. `belated` is a multicast of
            a message that was already multicast or delivered; a checker that lists `multicast` gets these, too.
            `CRASH_AFTER_GAP` is a crash after a gap in the log, which a checker gets only if it lists that kind.
        unexercised: Completes the sentence "it was not exercised: ...".
        across_groups: Whether the guarantee is checked once for all groups together.
    """

    formula: ClassVar[str]
    needs: ClassVar[tuple[str, ...]]
    concerns: ClassVar[tuple[str, ...]]
    unexercised: ClassVar[str]
    across_groups: ClassVar[bool] = False
    own: ClassVar[bool] = False
    """Whether it is a custom guarantee (`vsync.check.guarantees.custom`) rather than a formula of the specification."""
    if_promised: ClassVar[bool] = False
    """Whether it is checked only if the header promises it or the caller requests it."""

    def __init__(self) -> None:
        self.cases = 0

    def explained_by(self, histories: Histories) -> str:
        """Returns the name of another guarantee whose violation is the real cause of this checker's violation.

        This is called once the whole trace is in `histories`. The default result, "", means that there is no such
        guarantee.
        """
        return ""

    @abstractmethod
    def check(self, now: Observation, histories: Histories) -> Violation | None:
        """Returns the violation if the event `now` makes the formula false."""

    def violation(self, sentence: str, now: ServiceEvent, *others: ServiceEvent | None) -> Violation:
        """Creates a `Violation` of this checker's guarantee, which the event `now` causes.

        `sentence` describes it, and `others` are the other events involved. Entries of `others` that are None are left
        out.
        """
        lines = {other.line for other in others if other is not None} - {now.line}
        return Violation(
            guarantee=guarantee_name(type(self)),
            line=now.line,
            others=tuple(sorted(lines)),
            sentence=sentence,
            group=getattr(now, "group", DEFAULT_GROUP),
        )


GUARANTEES: Final[dict[str, type[Checker]]] = {}
"""The checkers by the names of their formulas in VSProperties."""

FOLLOWS: Final[dict[str, tuple[str, ...]]] = {
    "NoDuplication": (
        "SenderIntegrity",
        "SendingViewDelivery",
        "SameViewDelivery",
        "CleanFailure",
        "CleanFailureAcrossGroups",
        "FIFO",
        "Causal",
        "CausalAcrossPrimitives",
        "ABCASTOrder",
        "StrongTotalOrder",
        "ReliableTotalOrder",
        "GBCASTOrder",
    ),
    "LocalMonotonicity": ("AgreementOnSuccessors",),
    "InitialViewEvent": ("SendingViewDelivery", "SameViewDelivery", "GBCASTOrder"),
    "SameViewDelivery": ("SendingViewDelivery", "CleanFailure", "CleanFailureAcrossGroups", "GBCASTOrder"),
    "CleanFailure": ("SendingViewDelivery", "CleanFailureAcrossGroups"),
    "SendingViewDelivery": ("Atomicity", "SafeIndication"),
    "AgreementOnSuccessors": ("TransitionalSet", "PrimaryComponentMembership"),
    "RankAgreement": ("RankByAge",),
    "FIFO": ("Causal", "CausalAcrossPrimitives"),
    "Causal": ("CausalAcrossPrimitives",),
    "ReliableFIFO": ("ReliableCausal",),
    "WeakTotalOrder": ("ABCASTOrder",),
}
"""By guarantee: the other guarantees that an event may break merely because it breaks the first.

If one event breaks both, the others are reported as following from the first. For example:

- A second delivery of a message may also be in the wrong view, or out of order.
- A delivery outside all views cannot be in the same view as another process's delivery.
- An excluded process cannot have multicast in the view that excludes it.
- Causal order includes the order of each sender.
"""


def guarantee(formula: str) -> Callable[[type[Checker]], type[Checker]]:
    """Returns a decorator that registers a checker class for `formula`, such as "VSProperties!VirtualSynchrony"."""

    def register(checker: type[Checker]) -> type[Checker]:
        checker.formula = formula
        assert guarantee_name(checker) == checker.__name__, "a checker bears the name of its formula"
        GUARANTEES[checker.__name__] = checker
        return checker

    return register


def guarantee_name(checker: type[Checker]) -> str:
    """Returns the name of the formula without its module."""
    return checker.formula.partition("!")[2]


def at(event: ServiceEvent) -> str:
    """Returns the line number of `event` as a phrase such as "line 7"."""
    return f"line {event.line}"
