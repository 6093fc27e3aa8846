"""What the replay of a recording needs, and no running node does.

A recording has only the inputs of a site, so its replay has to decide as that site did:

- Recordings of 0.6.0 and earlier, whose wire version is below 8, were made with four bugs that the replay repeats.
- Recordings up to 0.12.0 may have *bundles*, in which a node of 0.1.0 has sent several small packets together.

Nothing here is needed to understand the protocols.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Mapping
from functools import partial
from typing import Any, Final

from vsync.messages import Bundle
from vsync.protocols.failure_detector import FailureDetectorMachine
from vsync.protocols.groups import GroupsMachine
from vsync.protocols.groups.departed import Departed
from vsync.protocols.groups.newcomers import Newcomer, Newcomers
from vsync.site import Site
from vsync.site.linked_site import LinkedEffect, LinkedSite
from vsync.types import Address
from vsync.wire.codec import decode_any_form

CORRECTED_VERSION: Final = 8


class UnbundlingSite(LinkedSite):
    """A linked site that also takes bundles."""

    def _hand_over(self, source: Address, packet: Any, now_ms: int, out: list[LinkedEffect]) -> None:
        packets = [decode_any_form(data) for data in packet.packets] if type(packet) is Bundle else [packet]
        for each in packets:
            super()._hand_over(source, each, now_ms, out)


def restore_bugs(site: Site, wire_version: int) -> None:
    """Let a new site behave as those that have written recordings with this wire version."""
    if wire_version < CORRECTED_VERSION:
        restore_bugs_of_groups(site.groups)
        if site.detector:
            restore_bug_of_detector(site.detector)


def restore_bugs_of_groups(groups: GroupsMachine) -> None:
    """Let a new state machine forget old failures, and tell no new site of any."""
    groups.departed = _RecentlyDeparted()
    groups.newcomers = _ForgetfulNewcomers()
    groups.has_older_peers = True
    groups.welcome = partial(groups.welcome, older=True)  # type: ignore[method-assign]


def restore_bug_of_detector(detector: FailureDetectorMachine) -> None:
    """Hearing most voters was not enough, so a non-voter's broken link could get a voter excluded."""
    detector.hears_majority = lambda: 2 * len(detector.suspected) < len(detector.view)  # type: ignore[method-assign]


class _RecentlyDeparted(Departed):
    """A site remembered only the latest failures, and told no new site of them."""

    def __init__(self) -> None:
        super().__init__()
        self._latest: deque[Address] = deque(maxlen=10_000)

    def __contains__(self, process: Address) -> bool:
        return process in self._latest

    def add(self, process: Address) -> None:
        """Note a failure, and forget the oldest if there are too many."""
        self._latest.append(process)


class _ForgetfulNewcomers(Newcomers):
    def note_joins(self, views: Mapping[Newcomer, int]) -> None:
        """A process that came back could be welcomed on account of a view from before it left."""

    def removed(self) -> frozenset[Newcomer]:
        """A newcomer whose group ended was reported as failed."""
        return frozenset()
