"""Site views: the sites agree on one sequence of views, each of which is decided by a majority of the previous one.

The oldest site that is not suspected is the coordinator. It proposes the next view, and commits it when a majority of
the current view has accepted. A site that is excluded shuts down. A minority cannot install views, unless witnesses
vote with it or an operator evicts the other sites. When a host restarts, its new incarnation replaces the previous one
in a single view, so a view never contains two sites of the same host.

The modules, each of which builds on those above it:

- ``definitions``: the operators of the specification that need no state, such as ``successor`` and ``majority``;
- ``history``: the views that a site keeps, and which of them it attaches to its messages;
- ``agreement``: ballots, proposals and commits. Read this one beside the specification;
- ``machine``: the inputs of a site, their validation, and the choice of the next action;
- ``witness``: how the persistent state of a crashed site votes in its place.

Only the names that ``vsync.public`` lists are public.

Spec: SiteViews.
Paper: Birman and Joseph 1987, sections 2.1, 2.4, 3.2; Ricciardi and Birman 1991.
"""

from vsync.protocols.site_views.definitions import (
    FIRST_BALLOT,
    coordinator,
    earlier,
    fail,
    gone,
    join,
    later,
    majority,
    owner,
    start,
    stop,
    successor,
    whom,
)
from vsync.protocols.site_views.machine import JOIN, JOIN_MS, SiteViewsMachine
from vsync.protocols.site_views.witness import EVICTED, WITNESSES, Votes, WitnessMachine, votes_of

__all__ = [
    "EVICTED", "FIRST_BALLOT", "JOIN", "JOIN_MS", "WITNESSES", "SiteViewsMachine", "Votes", "WitnessMachine",
    "coordinator", "earlier", "fail", "gone", "join", "later", "majority", "owner", "start", "stop", "successor",
    "votes_of", "whom",
]  # fmt: skip
