"""Which releases work together: each one with the last release before it, and with no older one.

So a running cluster is upgraded one release at a time. Nodes name their release in ``Hello``, applications in ``Open``,
and commands find it in the status of a node. The newer side refuses, since only it knows what it has dropped.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from vsync.node.values.settings import normalized
from vsync.version import OLDEST_PEER, __version__


def is_at_least(release: str, oldest: str) -> bool:
    """Return whether a peer's ``release`` equals our own release, or is not older than ``oldest``.

    ``0.13.0.dev0`` is older than ``0.13.0``. An invalid version number gives False.
    """
    if release == __version__:
        return True
    from packaging.version import InvalidVersion, Version  # only an upgrade needs it, and it takes time to import

    try:
        return Version(release) >= Version(oldest)
    except InvalidVersion:
        return False


def too_old(release: str) -> str:
    """Return the clause that says why a peer with this release is refused; empty if it is accepted.

    Releases up to 0.7.0 do not name themselves.
    """
    if is_at_least(release, OLDEST_PEER):
        return ""
    return f"runs vsync {release or '0.7.0 or earlier'}, but {__version__} works only with {OLDEST_PEER} or later"


def release_in(status: Mapping[str, Any]) -> str:
    """Return the release of the node that has reported this status; empty if it names none."""
    for address, release in status.get("releases", {}).items():
        if normalized(address) == normalized(status["address"]):
            return str(release)
    return ""
