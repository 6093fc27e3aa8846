"""Records the limits that the runs reached, so that the report of a passed test can say what was not tried."""

from __future__ import annotations

from typing import Final

import attrs

from vsync.conform.levels import FAULTS

RESTART: Final = "restart"
SITUATIONS: Final = ("snapshot transfer", "added node", "removed node")
CONTINUED: Final = "continued from a rare step"
TRIED: Final = (*FAULTS, RESTART, *SITUATIONS, CONTINUED)
"""The faults and situations for which a report gives the number of runs that had them, in the report's order."""


@attrs.frozen(kw_only=True)
class Extent:
    """The limits that a set of runs reached: the longest fault, the most messages, the most nodes and so on.

    Attributes:
        fault_ms: The longest fault that had an effect, in milliseconds.
        messages: The most multicasts, or proposals.
        nodes: The most nodes in one run, including nodes that joined.
        faults: The faults that had an effect in any of the runs, and `"restart"` if a node has restarted.
        situations: For a log, which of `"snapshot transfer"`, `"added node"` and `"removed node"` any of them had.
    """

    fault_ms: int = 0
    messages: int = 0
    nodes: int = 0
    faults: frozenset[str] = frozenset()
    situations: frozenset[str] = frozenset()

    @property
    def absent_faults(self) -> tuple[str, ...]:
        """The faults that never occurred, whether or not the settings allowed them."""
        return tuple(name for name in (*FAULTS, RESTART) if name not in self.faults)

    def __or__(self, other: Extent) -> Extent:
        return Extent(
            fault_ms=max(self.fault_ms, other.fault_ms),
            messages=max(self.messages, other.messages),
            nodes=max(self.nodes, other.nodes),
            faults=self.faults | other.faults,
            situations=self.situations | other.situations,
        )
