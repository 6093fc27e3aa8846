"""The outcomes of checking one guarantee, and the reasons for which it may not be checked."""

import enum
from typing import Final

PRIMARY: Final = "primary"
"""The default profile, which has a single sequence of views."""
NOT_REQUESTED: Final = "it was not requested"
"""The reason that is reported for a guarantee which the caller did not ask to check."""
NOT_EXERCISED: Final = "it was not exercised"
"""The start of the reason for a guarantee that nothing in the trace could have violated."""
MISSING_EVENTS: Final = "no event of this kind is recorded: "
"""The start of the reason for a guarantee that needs a kind of event which the trace lacks."""
BECAUSE_OF_GAP: Final = "what it needs may be in a gap in the "
"""The start of the reason for a guarantee that gaps have kept from being checked. The names of the logs follow."""
NO_NUMBERS: Final = "the views have no numbers"
"""The reason for a guarantee that cannot be checked with inferred numbers of views."""
TOO_LONG: Final = "the trace is long, and "
"""The start of the reason for a guarantee of which the prefilter may have missed a violation."""
SAME_NAMES: Final = "many multicasts have one name"
"""The reason for a guarantee about messages if their deliveries cannot be told apart."""
SAME_DELIVERIES: Final = "follows from the same deliveries in "
"""The start of the reason for a violation or a conflict that is already reported for another group."""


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
