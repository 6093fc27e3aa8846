"""The holders of a logged service: the nodes among which its quorums are counted.

A node becomes a holder with its first member, or because the first start has waited for it. It counts as long as it is
a listed voter. A service that names its ``nodes`` counts only those, and also the non-voters among them.

Spec: Recovery.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence

from vsync.node import Node
from vsync.tools.logs.marks import Mark


class Holders:
    """What the list of nodes means for one service. ``named`` is its argument ``nodes``."""

    def __init__(self, node: Node, named: Sequence[str]) -> None:
        self.named = sorted(named)
        self._node = node

    @property
    def possible(self) -> list[str]:
        """The listed nodes that may have a member."""
        return sorted(each for each in self._node.cluster if each in self.named or not self.named)

    @property
    def era(self) -> int:
        """The era of the cluster's last forced quorum."""
        return int(self._node._about.status.get("era", 0))

    @property
    def are_required(self) -> bool:
        """Whether an update needs half of the holders."""
        return not self._node._about.status.get("prefer_availability")

    def expected(self, present: Collection[str]) -> list[str]:
        """Return whom a first start waits for. If an absent node without a vote has a log, the watermark shows that."""
        optional = self._with_role("learner", "non-voter").difference(present, self.named)
        return [each for each in self.possible if each not in optional]

    def counted(self, mark: Mark) -> list[str]:
        """Return the holders of a log that count now; those without a vote only if there are no others."""
        uncounted = self._with_role("learner") | self._with_role("non-voter").difference(self.named)
        holders = [each for each in self.possible if each in mark.holders]
        return [each for each in holders if each not in uncounted] or holders

    def lacking(self, mark: Mark) -> list[str]:
        """Return the holders without a member in the view of a log, if they are too many to acknowledge an update."""
        counted = self.counted(mark)
        absent = [each for each in counted if each not in mark.nodes]
        return absent if self.are_required and 2 * len(absent) > len(counted) else []

    def _with_role(self, *roles: str) -> set[str]:
        return {each["address"] for each in self._node._about.status.get("nodes", ()) if each["role"] in roles}
