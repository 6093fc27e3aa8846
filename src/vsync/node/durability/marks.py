"""``Mark``, which says how far a log goes, and the watermarks with which a log is compared.

Spec: DurabilityDecisions (NoMark, NothingKnown).
"""

from __future__ import annotations

from typing import Any, Final

from attrs import frozen
from msgspec import Struct

RESTARTS_MAX: Final = 32
"""How many restarts a ``Mark`` remembers."""
VIEW_BITS: Final = 32
"""How many low bits of a position hold the view's number. The higher bits hold the number of the start."""


class KnownHolders(Struct, frozen=True, array_like=True):
    """The nodes that a log has seen as members of views in which updates could be acknowledged.

    While the cluster's list of nodes stays the same, every later view counts these nodes in its quorums. A restart
    relies on this record only if the watermarks are lost.
    """

    era: int = 0  # the era in which they were seen
    version: int = 0  # the version of the list of nodes at that time
    nodes: tuple[str, ...] = ()  # their addresses, sorted

    def as_json(self) -> dict[str, Any]:
        """Return this object as JSON, in the form that the TLA+ specification uses."""
        return {"era": self.era, "version": self.version, "nodes": list(self.nodes)}


class Content(Struct, frozen=True, omit_defaults=True):
    """Metadata about the states that a log contains. It does not affect which log is chosen for a restart."""

    tools: tuple[str, ...] = ()  # the states that are enabled or retained, and so none that is pending
    # Only for the checkpoint of a clean stop: whether the members that stayed are known to have all its updates.
    is_agreed: bool | None = None
    unused: tuple[str, ...] = ()  # the items of pending tools that have only their initial data; a restart skips them
    level: int = 0  # the release whose rules the members follow; logs name it from 15 on


class Mark(Struct, frozen=True, omit_defaults=True):
    """Says how far a log or a replica goes, and through which restarts it got there.

    Logs and backups store this structure, so its fields must not be renamed.
    """

    starts: int = 0  # the number of the group's latest start
    view: int = 0  # the number of the view, counted from that start
    updates: int = 0  # how many updates it has, of all starts together
    nodes: tuple[str, ...] = ()  # the nodes of that view, oldest first
    has_joined: bool = False  # unused, but stored logs have this field
    starter: str = ""  # the process that has made this start
    restarts: tuple[Mark, ...] = ()  # how far each log went from which the group was last restarted, oldest first
    sufficed: bool = False  # only in `restarts`: the watermark showed that log to have every acknowledged update
    era: int = 0  # the start with which the era began; see ``vsync.node.values.eras``
    holders: tuple[str, ...] = ()  # the nodes that have had a member in this era
    # Only for an empty log: it replaces a damaged one, so it does not show that the service is new.
    replaces_damaged: bool = False
    may_be_short: bool = False  # the log has lost the record of its progress, so it may lack its end
    covered: int = 0  # only for a log: the position of the latest view that its member saw covered
    known_holders: KnownHolders = KnownHolders()  # only for a log; older releases have recorded none
    # Only for a log. These fields are nested, because a sixteenth field here would change the encoding of every
    # ``Mark``, and stored journals contain that encoding.
    content: Content = Content()

    @property
    def is_restored(self) -> bool:
        """Whether ``vsync restore`` has created the log, and no member has written to it since."""
        return bool(self.starts) and not self.nodes

    @property
    def reach(self) -> tuple[int, int, int]:
        """The sort key by which logs are compared: the log with the greater key goes farther.

        Spec: DurabilityDecisions!Shorter.
        """
        # Views count before updates. A member that failed early may have logged more updates, which no survivor got.
        return self.starts, self.view, self.updates

    def as_json(self) -> dict[str, Any]:
        """Return this object as JSON, in the form that the TLA+ specification uses."""
        return self._common() | {
            "nodes": list(self.nodes),
            "holders": list(self.holders),
            "era": self.era,
            "restarts": [source._common() | {"sufficed": source.sufficed} for source in self.restarts],
            "covered": as_pair(self.covered),
            "knownHolders": self.known_holders.as_json(),
            "damaged": self.replaces_damaged,
            "short": self.may_be_short,
        }

    def _common(self) -> dict[str, Any]:
        """Return the fields that a ``Mark`` and an entry of its ``restarts`` both have."""
        return {"starts": self.starts, "view": self.view, "updates": self.updates, "starter": self.starter}


@frozen
class Known:
    """The watermarks of a logged service, which show how far it has got. All nodes store them, outside the logs."""

    view: int = 0  # the position of the latest view in which an update may have been acknowledged
    starts: int = 0  # the number of the latest start
    doubted: int = 0  # the value of ``view`` when the watermarks were last found to be possibly stale
    era: int = 0  # the era that a restore has set

    @property
    def is_trusted(self) -> bool:
        """Whether a restart can rely on the watermark ``view``: no update was acknowledged in any later view.

        This is false if no start is recorded. It is also false after the watermarks were found to be possibly stale,
        until ``view`` is raised again.
        """
        # Without any start, the service is new or the watermarks were lost, and a node cannot tell which.
        return self.starts > 0 and (self.doubted == 0 or self.view > self.doubted)

    @property
    def last_start(self) -> int:
        """The number of the service's latest start, according to whichever of the two watermarks is further ahead."""
        return max(self.starts, self.view >> VIEW_BITS)

    def as_json(self) -> dict[str, Any]:
        """Return this object as JSON, in the form that the TLA+ specification uses."""
        return {"view": as_pair(self.view), "starts": self.starts, "doubted": as_pair(self.doubted), "era": self.era}


def position(mark: Mark) -> int:
    """Pack the start number and the view number of ``mark`` into one integer, which a watermark can store."""
    return mark.starts << VIEW_BITS | mark.view


def as_pair(position: int) -> list[int]:
    """Unpack a position into ``[start number, view number]``."""
    return list(divmod(position, 1 << VIEW_BITS))


def reaches(mark: Mark, known: Known) -> bool:
    """Return whether a log goes as far as the latest view in which an update may have been acknowledged."""
    return position(mark) >= known.view


def restarted(mark: Mark, starts: int, starter: str, *, sufficed: bool = False) -> Mark:
    """Return the ``Mark`` of a group that is restarted from the log that ``mark`` describes.

    ``starts`` is the number of the new start, and ``starter`` names the process that makes it. ``sufficed`` says that
    the log is known to have every acknowledged update.
    """
    source = Mark(mark.starts, mark.view, mark.updates, starter=mark.starter, sufficed=sufficed)
    return Mark(
        starts,
        mark.view,
        mark.updates,
        mark.nodes,
        starter=starter,
        restarts=(*mark.restarts, source)[-RESTARTS_MAX:],
        era=mark.era,
        holders=mark.holders,
    )
