"""Finds the unfinished operations of a site or process: crashes are most dangerous in the middle of them.

Spec: Flush (a view is known and not installed), StateTransfer (a state is asked for and not complete).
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


def is_amid(site: Site, midsts: Collection[str], process: Address | None = None) -> bool:
    """Whether one of these operations of a site, or of one of its processes, is unfinished."""
    if FLUSH in midsts and process is None and 0 < site.multicasts.current < site.multicasts.known:
        return True
    if DONOR in midsts or JOINER in midsts:
        for member in site.transfers.members.values():
            is_so = (member.asked and DONOR in midsts) or (member.waits and JOINER in midsts)
            if is_so and process in (None, member.who):
                return True
    return False


def midst_of(site: Site, process: Address | None = None) -> list[str]:
    """The unfinished operations of a site, or of one of its processes. A flush is an operation of the site only."""
    return [what for what in (FLUSH, DONOR, JOINER) if is_amid(site, (what,), process)]
