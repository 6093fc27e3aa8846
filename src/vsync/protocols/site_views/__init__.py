"""Site views: the sites agree on one sequence of views, each of which is decided by a majority of the previous one.

The oldest site that is not suspected is the coordinator. It proposes the next view, and commits it when a majority of
the current view has accepted. A site that is excluded shuts down. A minority cannot install views, unless witnesses
vote with it or an operator evicts the other sites. When a node restarts, its new incarnation replaces the previous one
in a single view, so a view never contains two sites of the same node.

Each view is one instance of Paxos, because a coordinator can fail halfway. Suppose that A, B and C are in view 1, and A
proposes a view 2 that adds D. B accepts, so A commits and installs it, and crashes before anybody learns of that. B
takes over. If it proposed what it wants now, a view of B and C, there would be two different views 2. So a new
coordinator first asks a majority what they have accepted, and completes a proposal that may have been committed. A is
then excluded by view 3.

The modules, each of which builds on those above it:

- ``definitions``: the operators of the specification that need no state, such as ``successor`` and ``majority``.
- ``history``: the views that a site keeps, and which of them it attaches to its messages.
- ``agreement``: ballots, proposals, votes, commits, and the takeover by a new coordinator. Begin here, beside the
  specification.
- ``message_checks``: which messages are invalid, and which are out of date.
- ``restrictions``: when a proposal or a vote has to wait, for example until a lease has expired.
- ``machine``: the inputs of a site, and the choice of the next action. It also repeats a request to join, and tells
  excluded sites that they are out.
- ``witness``: which votes must be stored, and how those of a crashed site vote in its place.

This package only decides views. Suspicions come from ``vsync.protocols.failure_detector``, and
``vsync.protocols.flush`` completes the multicasts of the old view before the new one takes effect. The votes are
written to disk by ``vsync.node.storage.persistent_state``, and the views of process groups are in
``vsync.protocols.groups``.

This package is internal.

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
