"""Which releases work together: each one with the last release before it, and with no older one.

So a running cluster is upgraded one release at a time. Nodes name their release in ``Hello``, applications in ``Open``,
and commands find it in the status of a node. The newer side refuses, since only it knows what it has dropped.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from vsync.node.values.settings import normalized
from vsync.version import OLDEST_PEER, __version__


def too_old(release: str) -> str:
    """Return the clause that says why a peer with this release is refused; empty if it is accepted.

    A version such as ``0.12.0.dev0`` comes before ``0.12.0``. Releases up to 0.7.0 do not name themselves.
    """
    if release == __version__:
        return ""
    from packaging.version import InvalidVersion, Version  # only an upgrade needs it, and it takes time to import

    try:
        if Version(release) >= Version(OLDEST_PEER):
            return ""
    except InvalidVersion:
        pass
    return f"runs vsync {release or '0.7.0 or earlier'}, but {__version__} works only with {OLDEST_PEER} or later"


def release_in(status: Mapping[str, Any]) -> str:
    """Return the release of the node that has reported this status; empty if it names none."""
    for address, release in status.get("releases", {}).items():
        if normalized(address) == normalized(status["address"]):
            return str(release)
    return ""
