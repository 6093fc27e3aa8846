"""Restrictions: when a site delays a step of the agreement on views, mainly to wait for a lease.

A site serves its processes only while it holds a *lease* (``vsync.protocols.lease``): a majority has promised not to
exclude it for a while. Suppose that C is partitioned, and A proposes a view without it. If B accepted at once, A and B
could continue while C still answers reads from its old state. So B postpones the proposal until its promise to C has
run out, and A waited in the same way before it proposed.

The agreement has no clock. Its driver tracks the promises, and calls ``SiteViewsMachine.restrict`` with the sites that
are ``excludable`` by now. A restriction only *delays* an action, as a slow network would, so it cannot make the
agreement unsafe. There are two more of this kind:

- The driver may have a suspect ``spared``, for example one that is silent while it saves a state that a joiner needs.
- Each view carries the *list of nodes*, the configured membership. Views may shrink to less than half of the listed
  voters, but a change of the list then has to wait (``voters_min``). Otherwise a majority of the listed voters could
  later restart the cluster without any of them knowing of the change.

From ``Agreement`` come ``current``, the installed view; ``suspects``, the sites that this one considers gone; and
``replies``, those that have answered it as the coordinator. ``bound()`` is an earlier proposal that a new coordinator
has found and must complete, since it may have been committed.

Spec: Lease!MayExclude.
"""

from __future__ import annotations

from vsync.messages import ViewProposal, ViewsMessage
from vsync.protocols.site_views.message_checks import MessageChecks
from vsync.types import Address, SiteView


class Restrictions(MessageChecks):
    """The decisions of a site about whether a proposal, a vote or a commit has to wait."""

    def __init__(self, who: Address, initial_view: SiteView | None, *, recording: bool) -> None:
        super().__init__(who, initial_view, recording=recording)
        # The sites that this one may vote out of the view, as far as leases go. It is empty while all leases may still
        # run, and None if there are no leases, so that any site may be voted out.
        self.excludable: frozenset[Address] | None = None
        # The sites that the driver wants to keep for now. This site accepts their exclusion, but proposes none.
        self.spared: frozenset[Address] = frozenset()
        self.voters_min = 0  # how many voters must accept a change of the list of nodes, even if fewer are a majority
        # The proposals that wait for a lease, and the later messages of their senders: (sender, message), oldest first.
        self.postponed: list[tuple[Address, ViewsMessage]] = []

    def left_out(self, view: SiteView) -> set[Address]:
        """The sites that this successor of the current view excludes."""
        return set(self.current.sites).difference(view.sites)

    def proposed_out(self, message: ViewsMessage) -> set[Address]:
        """The sites that this site would vote out by accepting a message.

        Only a proposal for the successor of the current view counts. One about an older view is not voted on.
        """
        if not isinstance(message, ViewProposal) or message.views[-1].id != self.current.id:
            return set()
        # A proposal that will be refused excludes nobody, and so need not wait for a lease.
        return self.left_out(message.proposal.view) if self.may_accept(message.proposal.ballot) else set()

    def may_exclude(self, sites: set[Address]) -> bool:
        """Whether no lease keeps this site from voting these sites out.  Spec: Lease!MayExclude."""
        return self.excludable is None or sites <= self.excludable

    def may_resume(self) -> bool:
        """Whether a postponed proposal no longer has to wait, for instance because a higher ballot has arrived."""
        # The first postponed message of each sender, since in a dictionary the last entry for a key wins.
        first = dict(reversed(self.postponed))
        return any(self.may_exclude(self.proposed_out(message)) for message in first.values())

    def may_propose(self, view: SiteView) -> bool:
        """Whether nothing delays this proposal."""
        left_out = self.left_out(view)
        # A proposal that may have been committed is the only one that can be made, so `spared` does not delay it.
        return self.may_exclude(left_out) and (self.bound() is not None or self.spared.isdisjoint(left_out))

    def may_relist(self, view: SiteView) -> bool:
        """Whether a view keeps the list of nodes, or enough voters have accepted it."""
        return view.nodes == self.current.nodes or len(self.replies & {*self.current.voters}) >= self.voters_min

    def unwanted(self) -> set[Address]:
        """The sites that this site suspects, or is waiting to vote out.

        The driver grants them no further lease. Otherwise its promises to them would never run out.
        """
        waiting = [self.proposed_out(message) for _, message in self.postponed]
        if found := self.bound():
            waiting.append(self.left_out(found.view))
        return set(self.suspects).union(*waiting)
