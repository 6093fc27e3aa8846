"""Which state machine searches for which mutants, and how long its runs are."""

from __future__ import annotations

from support.failure_detector_search import FailureDetectorSearch
from support.link_search import LinkSearch
from support.multicast_models import CbcastSearch, FewKinds, OrderingSearch
from support.mutant_search import Kill, first_kill
from support.site_model import SystemSearch
from support.site_views_search import SiteViewsSearch
from support.state_machine import Search
from support.state_transfer_search import StateTransferSearch
from vsync.learn.mutants.planting import Mutant

#: The state machines, by the names that mutants have for them, each with the steps of a run.
KILLERS: dict[str, tuple[type[Search], int]] = {
    "cbcast": (CbcastSearch, 40),
    "site views": (SiteViewsSearch, 40),
    "system": (SystemSearch, 40),
    "lists": (FewKinds, 40),
    "ordering": (OrderingSearch, 40),
    "failure detector": (FailureDetectorSearch, 30),
    "link": (LinkSearch, 40),
    "state transfer": (StateTransferSearch, 40),
}

RUNS_MAX = 3000


def search_for(mutant: Mutant, first: int = 1, runs: int | None = None) -> Kill | None:
    """Return the first of these runs that breaks the rule that the mutant names."""
    if not mutant.search:
        return None
    search, steps = KILLERS[mutant.search]
    with mutant.applied():
        return first_kill(search, mutant.killer, first=first, runs=runs or RUNS_MAX, steps=steps)
