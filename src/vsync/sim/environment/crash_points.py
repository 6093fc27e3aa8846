"""Finds the operations that a site or process has in progress: a crash is most dangerous in the middle of one.

Spec: Flush (a view is known but not installed), StateTransfer (a state is requested but not complete).
Paper: Birman and Joseph 1987, sections 3.2 and 4.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

from vsync.site import Site
from vsync.types import Address

FLUSH: Final = "flush"
"""The site knows the next view, and has not installed it yet."""
DONOR: Final = "giving a state"
"""A member at the site was asked for the state of a group, and the joiner is not done yet."""
JOINER: Final = "waiting for a state"
"""A member at the site waits for the state of a group."""


def is_in_progress(site: Site, operations: Collection[str], process: Address | None = None) -> bool:
    """Return whether a site, or the given process of it, has one of these operations in progress."""
    if FLUSH in operations and process is None and 0 < site.multicasts.current < site.multicasts.known:
        return True
    if DONOR in operations or JOINER in operations:
        for member in site.transfers.members.values():
            matches = (member.asked and DONOR in operations) or (member.waits and JOINER in operations)
            if matches and process in (None, member.who):
                return True
    return False


def operations_in_progress(site: Site, process: Address | None = None) -> list[str]:
    """Return the operations that a site, or one of its processes, has in progress. Only sites flush."""
    return [operation for operation in (FLUSH, DONOR, JOINER) if is_in_progress(site, (operation,), process)]
