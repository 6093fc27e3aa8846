"""Watermarks: named, monotonic counters that all nodes share, and that survive every group.

Each node announces its values, adopts the greatest that it hears of, and stores a value before announcing it. A raise
is complete when all sites of the view announce it. From then on no site can show a smaller value: not in this view or a
later one, nor after a restart of the cluster if one of these nodes has a data directory.

Fencing tokens build on this, and so does the recovery manager, to tell whether a log is the latest one.

Spec: Watermarks.
"""

from __future__ import annotations

from collections.abc import Mapping

from vsync.node.net.peers import Peers
from vsync.node.storage.persistent_state import PersistentState
from vsync.node.values.watermark_names import NAME_BYTES_MAX, NAMES_MAX, VALUE_MAX
from vsync.types import Address, SiteView


class Watermarks:
    """The watermarks of a node.

    A member raises the watermark of its service's view to the position of its log. So the node knows how far each of
    its ``logs`` goes. Both tables are replaced, never changed, so a ``Hello`` can keep them.
    """

    def __init__(self, storage: PersistentState, peers: Peers) -> None:
        self.values: dict[str, int] = {}
        self.logs: dict[str, int] = {}
        self._storage = storage
        self._peers = peers

    def load(self) -> None:
        """Take what an earlier start has stored."""
        self.values, self.logs = self._storage.stored.watermarks, self._storage.stored.logs

    def refusal(self, name: str, value: int) -> str:
        """Return why this raise is refused, or "". There are limits because watermarks are never deleted."""
        if len(name.encode()) > NAME_BYTES_MAX:
            return f"the name of a watermark may have {NAME_BYTES_MAX} bytes at most: choose a shorter one"
        if not 0 <= value <= VALUE_MAX:
            return f"the value of a watermark must be from 0 to {VALUE_MAX}, and {value} is not"
        if value and name not in self.values and len(self.values) >= NAMES_MAX:
            return f"the cluster has {NAMES_MAX} watermarks already, two for each logged service: reuse their names"
        return ""

    def adopt(self, values: Mapping[str, int], written: Mapping[str, int]) -> None:
        """Store the values, and positions of own logs, that are greater than this node's, or raise ``StorageError``."""
        greater = {name: value for name, value in values.items() if value > self.values.get(name, 0)}
        farther = {name: position for name, position in written.items() if position > self.logs.get(name, 0)}
        if greater or farther:
            self._storage.store_watermarks(self.values | greater, self.logs | farther)
            self.values, self.logs = self.values | greater, self.logs | farther

    def is_complete(self, name: str, value: int, system: str, view: SiteView, me: Address) -> bool:
        """Whether all sites of a view announce at least this value in it. Older releases are not waited for."""
        others = [site for site in view.sites if site != me and not self._peers.any_is_old([site])]
        hellos = [self._peers.hello_of(site, system) for site in others]
        return self.values.get(name, 0) >= value and all(
            hello and hello.view == view.id and hello.watermarks.get(name, 0) >= value for hello in hellos
        )
