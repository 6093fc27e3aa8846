"""The names of the watermarks that vsync itself uses, and the limits of all watermarks.

A watermark is a counter that all nodes share and store, and that only grows: see ``vsync.node.site.watermarks``.

Spec: Watermarks.
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterable
from typing import Final

from vsync.types import Address

TOKENS: Final = "tokens"
"""The watermark that covers all fencing tokens."""

#: The name prefixes of a logged service's watermarks: the last view in which it may have acknowledged an update, and
#: the number of its starts.
VIEW, STARTS = "view of ", "starts of "

MIXED: Final = "older release in "
"""The prefix of a watermark that has the last value to which another was raised beside a node of an older release.

Such a node does not store watermarks, and its members acknowledge updates without raising them.
"""

RESTORED: Final = "restored at"
"""The watermark with the time, in microseconds, of the last ``vsync restore`` in the past of a cluster."""

QUORUM: Final = "quorum"
"""The watermark by which the nodes agree on whether they count quorums among the listed voters."""

NAME_BYTES_MAX: Final = 512
NAMES_MAX: Final = 4096
VALUE_MAX: Final = 1 << 62


def logged_services(watermarks: Iterable[str]) -> list[str]:
    """Return the names of the logged services that have ever run, given the names of the watermarks."""
    return sorted(name.removeprefix(VIEW) for name in watermarks if name.startswith(VIEW))


def forced_start(service: str, system: str, waiting: Iterable[Address]) -> str:
    """Return the name of the watermark by which an operator allows exactly these processes to restart a service."""
    digest = hashlib.blake2b(repr((system, sorted(map(str, waiting)))).encode(), digest_size=8)
    return f"forced start of {service} by {digest.hexdigest()}"
