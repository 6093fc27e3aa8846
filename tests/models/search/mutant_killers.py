"""Which state machine searches for which mutants, and how long its runs are."""

from __future__ import annotations

from models.protocols.cbcast.machine import CbcastSearch
from models.protocols.cbcast_lists.machine import CbcastListsSearch
from models.protocols.failure_detector.machine import FailureDetectorSearch
from models.protocols.gbcast.machine import GbcastSearch
from models.protocols.link.machine import LinkSearch
from models.protocols.site_views.machine import SiteViewsSearch
from models.protocols.state_transfer.machine import StateTransferSearch
from models.search.mutant_search import Kill, first_kill
from models.search.state_machine import Search
from models.system.site_model import STEPS, SystemSearch
from vsync.sim.mutants.planting import Mutant

#: The state machines, by the names that mutants have for them, each with the steps of a run.
KILLERS: dict[str, tuple[type[Search], int]] = {
    "cbcast": (CbcastSearch, CbcastSearch.steps),
    "site views": (SiteViewsSearch, SiteViewsSearch.steps),
    "system": (SystemSearch, STEPS),
    "lists": (CbcastListsSearch, CbcastListsSearch.steps),
    "ordering": (GbcastSearch, GbcastSearch.steps),
    "failure detector": (FailureDetectorSearch, FailureDetectorSearch.steps),
    "link": (LinkSearch, LinkSearch.steps),
    "state transfer": (StateTransferSearch, StateTransferSearch.steps),
}

RUNS_MAX = 3000


def search_for(mutant: Mutant, first: int) -> Kill | None:
    """Return the earliest run, from the number `first` on, that breaks the rule that the mutant names."""
    search, steps = KILLERS[mutant.search]
    with mutant.applied():
        return first_kill(search, mutant.killer, first=first, runs=RUNS_MAX, steps=steps)
