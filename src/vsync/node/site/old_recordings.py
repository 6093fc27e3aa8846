"""Support for replaying the recordings of earlier releases. A running node uses none of it.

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
    """A ``LinkedSite`` that also accepts bundles, in which release 0.1.0 sent several small packets together."""

    def _hand_over(self, source: Address, packet: Any, now_ms: int, out: list[LinkedEffect]) -> None:
        packets = [decode_any_form(data) for data in packet.packets] if type(packet) is Bundle else [packet]
        for each in packets:
            super()._hand_over(source, each, now_ms, out)


def restore_bugs(site: Site, wire_version: int) -> None:
    """Give a new site the bugs of the release that wrote a recording, so that the replay matches the recording.

    ``wire_version`` identifies the release.
    """
    if wire_version < CORRECTED_VERSION:
        restore_bugs_of_groups(site.groups)
        if site.detector:
            restore_bug_of_detector(site.detector)


def restore_bugs_of_groups(groups: GroupsMachine) -> None:
    """Give a new ``GroupsMachine`` the bugs of releases up to 0.6.0, so that their recordings can be replayed.

    For example, those releases forgot old failures of processes, and reported no failures to new sites.
    """
    groups.departed = _RecentlyDeparted()
    groups.newcomers = _ForgetfulNewcomers()
    groups.has_older_peers = True
    groups.welcome = partial(groups.welcome, older=True)  # type: ignore[method-assign]


def restore_bug_of_detector(detector: FailureDetectorMachine) -> None:
    """Give a failure detector the bug of releases up to 0.6.0, so that their recordings can be replayed.

    Those releases counted non-voters when they checked whether a site hears a majority. So a non-voter's broken link
    could get a voter excluded.
    """
    detector.hears_majority = lambda: 2 * len(detector.suspected) < len(detector.view)  # type: ignore[method-assign]


class _RecentlyDeparted(Departed):
    """The set of failed processes as releases up to 0.6.0 had it: only the latest ones, and not sent to new sites."""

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
        """Do nothing, as releases up to 0.6.0 did.

        A process that rejoined a group could therefore be welcomed on account of a view from before it left.
        """

    def removed(self) -> frozenset[Newcomer]:
        """Return nothing, as in releases up to 0.6.0. A new member whose group ended was thus reported as failed."""
        return frozenset()
