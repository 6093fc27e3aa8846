"""The names of the watermarks that vsync itself uses, and the limits of all watermarks.

A watermark is a counter that all nodes share and store, and that only grows: see ``vsync.protocols.watermarks``.

Spec: Watermarks.
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Mapping
from typing import Final

from vsync.types import Address

TOKENS: Final = "tokens"
"""The watermark that covers all fencing tokens."""

#: The name prefixes of a logged service's watermarks: the last view in which it may have acknowledged an update, and
#: the number of its starts.
VIEW, STARTS = "view of ", "starts of "

DOUBTED: Final = "older release in "
"""The prefix of a watermark that has the last value at which another was in doubt.

It is in doubt if the cluster has restarted after the loss of so many disks that a greater value may be lost with them.
Data directories of 0.2.0 to 0.12.0 also have it if the other was raised beside a node of 0.1.0, whose members have
acknowledged updates without raising it. Its text comes from that, and cannot change because it is stored.
"""

RESTORED: Final = "restored at"
"""The watermark with the time, in microseconds, of the last ``vsync restore`` in the past of a cluster."""

ERA: Final = "era of "
"""The prefix of a watermark with the era that a restore has set for a service. Logs of earlier ones are foreign."""

REMOVED_NODE: Final = "removed node "
"""The prefix of a watermark that says that the node at an address was to be removed, and must not add itself again."""

#: The node that agrees to a removal raises that watermark to 1. The operator's command raises it further: if the node
#: is a holder of no logged service; and if such a node has come back, and is now removed as a holder.
HAS_HELD_NOTHING, HAS_HELD_AGAIN = 2, 3

REMOVED_MAX: Final = 256
"""How many removed addresses are remembered. Watermarks are never deleted, and are a part of each ``Hello``."""

NON_VOTER: Final = "presence of node "
"""The prefix of a watermark about the non-voter with a number: see ``vsync.node.supervision.absences``."""

NAME_BYTES_MAX: Final = 512
NAMES_MAX: Final = 4096
VALUE_MAX: Final = 1 << 62


def logged_services(watermarks: Iterable[str]) -> list[str]:
    """Return the names of the logged services that have ever run, given the names of the watermarks."""
    return sorted(name.removeprefix(VIEW) for name in watermarks if name.startswith(VIEW))


def has_logs(watermarks: Iterable[str]) -> bool:
    """Return whether a logged service has ever been started, given the names of the watermarks."""
    return any(name.startswith((VIEW, STARTS)) for name in watermarks)


def starts_in(watermarks: Mapping[str, int]) -> dict[str, int]:
    """Return the number of the last start of each logged service."""
    return {name.removeprefix(STARTS): value for name, value in watermarks.items() if name.startswith(STARTS)}


def removals_in(watermarks: Mapping[str, int]) -> list[int]:
    """Return the value of the watermark of each removed address."""
    return [value for name, value in watermarks.items() if name.startswith(REMOVED_NODE)]


def doubts_about(watermarks: Mapping[str, int]) -> dict[str, int]:
    """Return the watermarks that put those of all logged services in doubt, until they are raised again."""
    return {DOUBTED + VIEW + name: watermarks.get(VIEW + name, 1) for name in starts_in(watermarks)}


def forced_start(service: str, system: str, waiting: Iterable[Address]) -> str:
    """Return the name of the watermark by which an operator allows exactly these processes to restart a service."""
    digest = hashlib.blake2b(repr((system, sorted(map(str, waiting)))).encode(), digest_size=8)
    return f"forced start of {service} by {digest.hexdigest()}"
