"""The state machines of the protocols. `vsync verify` makes the first runs of each, and `pytest` makes more.

The system's model, which runs them all together, has its own campaign: `vsync_dev.machines.system.campaign`.
"""

from __future__ import annotations

from typing import Final

from vsync_dev.machines.abcast.machine import AbcastSearch
from vsync_dev.machines.cbcast.machine import CbcastSearch
from vsync_dev.machines.cbcast_lists.machine import CbcastListsSearch
from vsync_dev.machines.failure_detector.machine import FailureDetectorSearch
from vsync_dev.machines.flush.machine import FlushSearch
from vsync_dev.machines.gbcast.machine import GbcastSearch
from vsync_dev.machines.gbcast.one_member import OneMemberSearch
from vsync_dev.machines.groups.machine import GroupsSearch
from vsync_dev.machines.heartbeats.machine import HeartbeatsSearch
from vsync_dev.machines.lease.machine import LeaseSearch
from vsync_dev.machines.link.machine import LinkSearch, StreamSearch
from vsync_dev.machines.site_views.machine import SiteViewsSearch
from vsync_dev.machines.state_machine import Search
from vsync_dev.machines.state_transfer.machine import StateTransferSearch
from vsync_dev.machines.watermarks.machine import WatermarksSearch

SEARCHES: Final[tuple[type[Search], ...]] = (
    # The multicasts
    FlushSearch,
    CbcastSearch,
    CbcastListsSearch,
    AbcastSearch,
    GbcastSearch,
    OneMemberSearch,
    # Views and their state
    SiteViewsSearch,
    StateTransferSearch,
    GroupsSearch,
    # Links, and what depends on time
    LinkSearch,
    StreamSearch,
    FailureDetectorSearch,
    HeartbeatsSearch,
    LeaseSearch,
    WatermarksSearch,
)
