"""Watermarks: named counters that all nodes share, that only grow, and that outlast every group.

Each node announces its values, adopts the greatest that it hears of, and stores a value before it announces it. A raise
is complete when all sites of the view announce it. From then on no site can show a smaller value, in this view or a
later one, nor after a restart of the cluster if one of these nodes has a data directory.

Fencing tokens build on this, and so does the recovery manager, to tell whether a log is the latest one.

Spec: Watermarks.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from vsync.node.memory import Memory
from vsync.node.peers import Peers
from vsync.types import Address, SiteView

TOKENS: Final = "tokens"
"""The watermark that covers all fencing tokens."""

#: The beginnings of the names of a logged service's watermarks: the last view in which it may have acknowledged an
#: update; the number of its starts; and the start that an operator has allowed.
VIEW, STARTS, FORCED = "view of ", "starts of ", "forced start of "


class Watermarks:
    """The watermarks of a node. ``values`` is replaced, never changed, so a ``Hello`` can keep it."""

    def __init__(self, memory: Memory, peers: Peers) -> None:
        self.values: dict[str, int] = {}
        self._memory = memory
        self._peers = peers

    def adopt(self, values: Mapping[str, int]) -> None:
        """Take over the values that are greater than the own ones.  Errors: ``StorageError``."""
        if greater := {name: value for name, value in values.items() if value > self.values.get(name, 0)}:
            self._memory.keep_watermarks(self.values | greater)
            self.values = self.values | greater

    def is_complete(self, name: str, value: int, system: str, view: SiteView, me: Address) -> bool:
        """Whether all sites of a view announce at least this value in it. Older releases are not waited for."""
        others = [site for site in view.sites if site != me and not self._peers.any_is_old([site])]
        hellos = [self._peers.said_by(site, system) for site in others]
        return self.values.get(name, 0) >= value and all(
            hello and hello.view == view.id and hello.watermarks.get(name, 0) >= value for hello in hellos
        )
