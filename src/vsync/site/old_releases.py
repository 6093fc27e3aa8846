"""The four bugs that wire version 8 has corrected, for the replay of older recordings. No running node has them.

A recording has only the inputs of a site, so its replay has to decide as that site did. Nothing here is needed to
understand the protocols.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Mapping
from functools import partial
from typing import Final

from vsync.protocols.failure_detector import FailureDetectorMachine
from vsync.protocols.groups import GroupsMachine
from vsync.protocols.groups.departed import Departed
from vsync.protocols.groups.newcomers import Newcomer, Newcomers
from vsync.types import Address

CORRECTED_VERSION: Final = 8


class _DetectorOfSites(FailureDetectorMachine):
    def hears_majority(self) -> bool:
        """Hearing most voters was not enough, so a non-voter's broken link could get a voter excluded."""
        return 2 * len(self.suspected) < len(self.view)


class RecentlyDeparted(Departed):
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


def detector_class(wire_version: int) -> type[FailureDetectorMachine]:
    """Return the failure detector of the releases with this wire version."""
    return _DetectorOfSites if wire_version < CORRECTED_VERSION else FailureDetectorMachine


def restore_bugs(groups: GroupsMachine, wire_version: int) -> None:
    """Let a new state machine behave as those of the releases with this wire version."""
    if wire_version < CORRECTED_VERSION:
        groups.departed, groups.newcomers = RecentlyDeparted(), _ForgetfulNewcomers()
        groups.has_older_peers = True
        groups.welcome = partial(groups.welcome, older=True)  # type: ignore[method-assign]
