"""Changes of a site view, and the view that follows from them: the operators of SiteViews that need no state.

The sites agree on a sequence of views (``agreement``). A site that wants something else than the current view says so
with a ``Change``, and the *coordinator*, the oldest site that is not suspected, proposes the ``successor`` for the
changes that it knows of. For example, view 4 has the sites A, B and C. The successor for ``fail(B)`` and ``join(D)`` is
view 5, with A, C and D.

A *site* is one incarnation of a node. In its address, the field ``site`` is the number of the node, and ``incarnation``
grows with each restart. If a restarted node asks to join, its old site is certainly gone, and the same view removes it.

A ``SiteView`` lists three things, and each has its own kinds of change:

- ``sites`` are the running sites, oldest first (``join``, ``fail``).
- ``nodes`` is the configured list of nodes, which says who votes (``relist``).
- ``members`` are the processes of one built-in group, and ``group`` is the number of that group's view (``start``,
  ``stop``). This is for protocols that know a single group. A ``Site`` leaves it empty, and keeps its named groups in
  ``vsync.protocols.groups``.

A *ballot* numbers one attempt to decide the next view, as in Paxos.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable

from vsync.messages import Change, Proposal
from vsync.types import Address, NodeList, SiteView

FIRST_BALLOT = 1  # the ballot of the oldest site, which every site promises when it installs a view


def fail(site: Address) -> Change:
    """The change that removes a site. A site that wants this change suspects that site."""
    return Change(change="fail", who=site)


def join(site: Address) -> Change:
    """The change that adds a new site."""
    return Change(change="join", who=site)


def start(process: Address) -> Change:
    """The change that adds a process to the view's built-in group."""
    return Change(change="start", who=process)


def stop(process: Address) -> Change:
    """The change that removes a process that has crashed or leaves."""
    return Change(change="stop", who=process)


def relist(site: Address, nodes: NodeList) -> Change:
    """The change by which a site asks for the next list of nodes.  Spec: SiteViewsNodes!Relist."""
    return Change(change="relist", who=site, nodes=nodes)


def follows_list(view: SiteView, nodes: NodeList) -> bool:
    """Whether a list is based on that of the view, and leaves it a voter.  Spec: SiteViewsNodes!FollowsList."""
    # `NodeList.changes` is a version counter. A request that is based on an older list would undo the change that has
    # replaced that list.
    return nodes.changes == (view.nodes.changes if view.nodes else 0) + 1 and bool(nodes.voters_among(view.sites))


def whom(changes: Iterable[Change], kind: str) -> tuple[Address, ...]:
    """The sites or processes of all changes of this kind, in order.  Spec: SiteViews!Whom."""
    return tuple([change.who for change in changes if change.change == kind])


def majority(part: Iterable[Address], whole: tuple[Address, ...]) -> bool:
    """Whether the part contains more than half of the whole.  Spec: VSTypes!Majority."""
    return 2 * len(set(part) & set(whole)) > len(whole)


def owner(view: SiteView, ballot: int) -> Address:
    """The site that owns a ballot. Ballots are assigned round-robin by rank.  Spec: SiteViews!Owner."""
    return view.sites[(ballot - 1) % len(view.sites)]


def earlier(one: Address, other: Address) -> bool:
    """Whether one site is an earlier incarnation of the other.  Spec: SiteViews!Earlier."""
    return one.site == other.site and one.incarnation < other.incarnation


def gone(sites: Iterable[Address], changes: Collection[Change]) -> tuple[Address, ...]:
    """The given sites that are suspected, or that a joining later incarnation replaces.  Spec: SiteViews!Gone."""
    failed = set(whom(changes, "fail"))
    # A new incarnation that asks to join proves that the earlier ones of its node have ended. `latest` has the newest
    # joiner of each node. A site whose node has no joiner is compared with itself, and so is not earlier.
    latest = {new.site: new for new in sorted(whom(changes, "join"))}
    return tuple([site for site in sites if site in failed or earlier(site, latest.get(site.site, site))])


def coordinator(view: SiteView, changes: Collection[Change]) -> Address | None:
    """The oldest site that is not gone.  Spec: SiteViews!Coordinator."""
    failed = gone(view.sites, changes)
    return next((site for site in view.sites if site not in failed), None)


def successor(view: SiteView, changes: tuple[Change, ...]) -> SiteView:
    """The view after these changes. New sites and members come last, in the order of the changes.

    If no member stays, no process starts in that view. The failure of the whole group therefore has a view of its own,
    without members, and new processes start in the view after it.
    Spec: one of SiteViews!Successors, with SiteViewsNodes!WithNextList.
    """
    failed, stopped = gone(view.sites, changes), whom(changes, "stop")
    joining = whom(changes, "join")
    removed = {*failed, *gone(joining, changes)}  # of two joining incarnations of one node, only the later one joins
    stay = tuple(x for x in view.members if x not in stopped and x.at not in failed)  # `x.at` is the site of x
    # `failing` says that the built-in group loses all its members. Nobody starts in such a view, since the new
    # processes would seem to continue a group with which they have no member in common.
    failing = bool(view.members) and not stay
    started = () if failing else tuple(x for x in whom(changes, "start") if x.at not in failed)
    changed = bool(started) or stay != view.members
    sites = tuple(s for s in (*view.sites, *joining) if s not in removed)
    # The first requested list of nodes is taken, unless its last voter fails in this same view. A view without voters
    # could never have a successor.
    requested = [change.nodes for change in changes if change.nodes]
    nodes = next((listed for listed in requested if listed.voters_among(sites)), view.nodes)
    return SiteView(
        id=view.id + 1,
        sites=sites,
        group=view.group + 1 if changed else view.group,
        members=stay + started,
        nodes=nodes,
    )


def later(a: Proposal | None, b: Proposal | None) -> Proposal | None:
    """Return the proposal with the higher ballot, or the only one that is given.  Spec: SiteViews!Later.

    This is not the opposite of ``earlier``, which compares the incarnations of sites.
    """
    if a is None or (b is not None and b.ballot > a.ballot):
        return b
    return a
