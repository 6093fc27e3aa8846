"""The state machines of the protocols. `vsync verify` makes the first runs of each, and `pytest` makes more.

The system's model, which runs them all together, has its own campaign: `models.system.campaign`.
"""

from __future__ import annotations

from typing import Final

from models.protocols.abcast.machine import AbcastSearch
from models.protocols.cbcast.machine import CbcastSearch
from models.protocols.cbcast_lists.machine import CbcastListsSearch
from models.protocols.failure_detector.machine import FailureDetectorSearch
from models.protocols.flush.machine import FlushSearch
from models.protocols.gbcast.machine import GbcastSearch
from models.protocols.gbcast.one_member import OneMemberSearch
from models.protocols.groups.machine import GroupsSearch
from models.protocols.heartbeats.machine import HeartbeatsSearch
from models.protocols.lease.machine import LeaseSearch
from models.protocols.link.machine import LinkSearch, StreamSearch
from models.protocols.site_views.machine import SiteViewsSearch
from models.protocols.state_transfer.machine import StateTransferSearch
from models.protocols.watermarks.machine import WatermarksSearch
from models.search.state_machine import Search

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
