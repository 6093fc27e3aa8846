"""The outcomes of checking one guarantee, and the reasons for which it may not be checked."""

import enum
from typing import Final

PRIMARY: Final = "primary"
"""The default profile, which has a single sequence of views."""
NOT_REQUESTED: Final = "it was not requested"
"""The reason for a guarantee that the caller leaves out."""
NOT_EXERCISED: Final = "it was not exercised"
"""How the reason begins if nothing in the trace could have violated the guarantee."""
MISSING_EVENTS: Final = "no event of this kind is recorded: "
"""How the reason begins if the trace lacks a kind of event that the guarantee needs."""
BECAUSE_OF_GAP: Final = "what it needs may be in a gap in the "
"""How the reason begins if a gap has kept the guarantee from being checked. The logs follow."""
NO_NUMBERS: Final = "the views have no numbers"
"""The reason for a guarantee that cannot be checked with inferred numbers of views."""
TOO_LONG: Final = "the trace is long, and "
"""How the reason begins if the prefilter may have missed a violation."""
SAME_NAMES: Final = "many multicasts have one name"
"""The reason for a guarantee about messages if their deliveries cannot be told apart."""
SAME_DELIVERIES: Final = "follows from the same deliveries in "
"""How the reason begins if a violation or a conflict is reported for another group."""


class Status(enum.StrEnum):
    """The outcome for one guarantee.

    Attributes:
        HELD: It was exercised and not violated.
        VIOLATED: It was violated.
        FOLLOWS: It was violated only as a consequence of the violation of a weaker guarantee.
        NOT_CHECKED: It was not checked; `Finding.reason` says why. Its value in JSON is `"not judged"`.
    """

    HELD = "held"
    VIOLATED = "violated"
    FOLLOWS = "follows"
    NOT_CHECKED = "not judged"

    @property
    def label(self) -> str:
        """The status as it is shown to people. JSON output has the `value`."""
        return "not checked" if self is Status.NOT_CHECKED else self.value
