"""The packets with which sites monitor each other.

Spec: FailureDetector, Heartbeats.
"""

from __future__ import annotations

from vsync.types import Address, Ordinal, WireStruct


class Heartbeat(WireStruct, frozen=True, kw_only=True, tag=0x4A):
    """From one site to another: the sender is running.  Spec: FailureDetector!Beat."""


class Unheard(WireStruct, frozen=True, kw_only=True, tag=0x4B):
    """From one site to all others: the sites that it has not heard from for long, although it hears a majority."""

    sites: tuple[Address, ...]


class Vouch(WireStruct, frozen=True, kw_only=True, tag=0x4D):
    """From the oldest site of a large view: it has recently heard from all sites except those in ``but``.

    Spec: Heartbeats!Vouched.
    """

    view: Ordinal
    but: tuple[Address, ...]
