"""The state machines of the protocols. `vsync verify` makes the first runs of each, and `pytest` makes more.

The system's model, which runs them all together, has its own campaign: `vsync_dev.machines.system.campaign`.
"""

from __future__ import annotations

from typing import Final

from vsync_dev.machines.failure_detector_search import FailureDetectorSearch
from vsync_dev.machines.link_search import LinkSearch
from vsync_dev.machines.membership.groups_search import GroupsSearch
from vsync_dev.machines.multicast_models import CbcastSearch, FlushSearch, OrderingSearch
from vsync_dev.machines.multicast_steps.one_member import OneMemberSearch
from vsync_dev.machines.peers.detector_search import DetectorSearch
from vsync_dev.machines.peers.heartbeats_search import HeartbeatsSearch
from vsync_dev.machines.peers.lease_search import LeaseSearch
from vsync_dev.machines.peers.stream_search import StreamSearch
from vsync_dev.machines.peers.watermarks_search import WatermarksSearch
from vsync_dev.machines.site_views_search import SiteViewsSearch
from vsync_dev.machines.state_machine import Search
from vsync_dev.machines.state_transfer_search import StateTransferSearch

SEARCHES: Final[tuple[type[Search], ...]] = (
    # The multicasts
    FlushSearch,
    CbcastSearch,
    OrderingSearch,
    OneMemberSearch,
    # Views and their state
    SiteViewsSearch,
    StateTransferSearch,
    GroupsSearch,
    # Links, and what depends on time
    LinkSearch,
    StreamSearch,
    DetectorSearch,
    FailureDetectorSearch,
    HeartbeatsSearch,
    LeaseSearch,
    WatermarksSearch,
)
