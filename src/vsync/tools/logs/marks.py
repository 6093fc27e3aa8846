"""The mark of a log: how far it goes, and who else has a copy.

Spec: Recovery (the states in ``history``).
"""

from __future__ import annotations

from msgspec import Struct


class Mark(Struct, frozen=True, omit_defaults=True):
    """A log's position: the starts of the group, its view, its updates; and the nodes of that view, oldest first.

    ``starter`` names the process that has made this start. ``restarts`` has the marks of the logs from which the group
    was last restarted, oldest first. Only older releases use ``has_joined``.
    One of the ``restarts`` has ``sufficed`` if the watermark showed it to have all acknowledged updates.

    The ``holders`` are the nodes that have had a member in this ``era`` (``vsync.node.values.eras``); an older release
    stores neither. An empty log that ``replaces_damaged`` one does not show that the service is new. A log that
    ``may_be_short`` has lost the record of its progress, so it does not show that it has every update of its view.
    """

    starts: int = 0
    view: int = 0
    updates: int = 0
    nodes: tuple[str, ...] = ()
    has_joined: bool = False
    starter: str = ""
    restarts: tuple[Mark, ...] = ()
    sufficed: bool = False
    era: int = 0
    holders: tuple[str, ...] = ()
    replaces_damaged: bool = False
    may_be_short: bool = False

    @property
    def is_restored(self) -> bool:
        """Whether ``vsync restore`` has written the log, and no member since."""
        return bool(self.starts) and not self.nodes

    @property
    def reach(self) -> tuple[int, int, int]:
        """What is compared to tell which of two logs goes farther."""
        return self.starts, self.view, self.updates
