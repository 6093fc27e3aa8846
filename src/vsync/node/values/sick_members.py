"""How a node learns which members of logged services are sick: from the name of a group that exists meanwhile.

Every node knows all groups, so each can report a sick member, also if that member's own node is down.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, NamedTuple

from vsync.node.values.events import OWN

SICK: Final = OWN + "sick "
"""The prefix of the names of these groups."""
HUNG_SECONDS: Final = 10
"""After so long, a write counts as hung. Its member then leaves unless too few remain to acknowledge an update."""

EXPLANATIONS: Final = {
    "slow_disk": "its disk hangs, or is much slower than those of the other members; repair or replace the disk",
    "full_disk": "its disk is full; free some space",
    "flapping": "it has failed or left several times in quick succession; its log says why",
}
"""What each cause means, and the remedy."""


class SickMember(NamedTuple):
    """A service, the address of a node that has no member of it because that is sick, and the cause."""

    service: str
    node: str
    cause: str

    @property
    def group(self) -> str:
        """The name of the group that shows this."""
        return f"{SICK}{self.cause} {self.node} {self.service}"

    @property
    def explanation(self) -> str:
        """The cause in words. A later release may know other causes."""
        return EXPLANATIONS.get(self.cause, self.cause)


def sick_members(groups: Iterable[str]) -> list[SickMember]:
    """Return those that the names of the groups show."""
    found = [name.removeprefix(SICK).split(" ", 2) for name in groups if name.startswith(SICK)]
    return sorted(SickMember(service=words[2], node=words[1], cause=words[0]) for words in found if len(words) == 3)
