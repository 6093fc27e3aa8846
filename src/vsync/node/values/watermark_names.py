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
"""The name of the watermark that is an upper bound of all fencing tokens issued so far."""

#: The name prefixes of a logged service's watermarks: the last view in which it may have acknowledged an update, and
#: the number of its starts.
VIEW, STARTS = "view of ", "starts of "

DOUBTED: Final = "older release in "
"""The prefix of a watermark that stores the last value at which another watermark was in doubt.

A watermark is in doubt if the cluster has restarted after losing so many disks that a greater value may have been lost
with them.

Data directories of 0.2.0 to 0.12.0 also have such a watermark if the other one was raised while a node of 0.1.0 was
running. Members of 0.1.0 acknowledged updates without raising watermarks. The prefix's text comes from that case, and
cannot change because it is stored.
"""

RESTORED: Final = "restored at"
"""The watermark with the time, in microseconds, of the last ``vsync restore`` in the past of a cluster."""

ERA: Final = "era of "
"""The prefix of a watermark that stores the era which a restore has set for a service.

Logs from earlier eras do not belong to the restored service.
"""

REMOVED_NODE: Final = "removed node "
"""The prefix of a watermark which records that the node at an address was to be removed.

Such a node must not add itself to the cluster again.
"""

#: Values of a ``REMOVED_NODE`` watermark. The node that agrees to a removal raises the watermark to 1. The operator's
#: command raises it to 2 if the removed node has no log of any service. It raises it to 3 if such a node has come back,
#: and has a log when it is removed again.
HAS_HELD_NOTHING, HAS_HELD_AGAIN = 2, 3

REMOVED_MAX: Final = 256
"""How many removed addresses are remembered. Watermarks are never deleted, and are a part of each ``Hello``."""

NON_VOTER: Final = "presence of node "
"""The prefix of the watermark that tracks the presence of one non-voter. See ``vsync.node.supervision.absences``."""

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
    """Return the number of the latest run of each logged service, by service name, as the watermarks record it."""
    return {name.removeprefix(STARTS): value for name, value in watermarks.items() if name.startswith(STARTS)}


def removals_in(watermarks: Mapping[str, int]) -> list[int]:
    """Return the values of the watermarks that record the removal of a node from the cluster, one for each address."""
    return [value for name, value in watermarks.items() if name.startswith(REMOVED_NODE)]


def doubts_about(watermarks: Mapping[str, int]) -> dict[str, int]:
    """Return new watermarks which record that the stored view numbers of the logged services may be out of date.

    Each logged service stores the number of its latest view in a watermark. A cluster that has lost many disks may have
    forgotten a later number. So the result has a second watermark for each service, whose value is the number that is
    in doubt.

    The doubt ends when the service stores a greater view number.
    """
    return {DOUBTED + VIEW + name: watermarks.get(VIEW + name, 1) for name in starts_in(watermarks)}


def forced_start(service: str, system: str, waiting: Iterable[Address]) -> str:
    """Return the name of the watermark by which an operator allows exactly these processes to restart a service."""
    digest = hashlib.blake2b(repr((system, sorted(map(str, waiting)))).encode(), digest_size=8)
    return f"forced start of {service} by {digest.hexdigest()}"
