"""The views that a site keeps, and which of them it attaches to its messages.

Every site must install every view, in order. But the coordinator that announces a view may crash before all have heard
of it. Suppose that B has missed view 5 in this way, and A now proposes view 6. B cannot vote on the successor of a view
that it does not know. So every message about views includes the views that its receiver may lack: if A knows that B has
view 4 (``shown_by``), its proposal includes views 4 and 5.

In the specification, a message has all views since the first. Here a site forgets a view when no remaining site can
lack it, so it normally keeps two, in ``known``.

The views also tell whether a requested change, such as a join, is still *open*, or comes too late. A delayed request to
join must not bring back a site that has joined and failed since. To recognize such a request after those views are
forgotten, a site remembers the latest incarnation of each node in them (``is_forgotten``).

A site is one incarnation of a node, and the field ``site`` of its address is the number of that node. ``p.at`` is the
site of a process p. The changes ``start`` and ``stop`` are about the processes of the view's built-in group
(``definitions``).

Spec: SiteViews (``known``, Forget).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from typing import Any, assert_never

from vsync.actions import action, as_json
from vsync.effects import SendToSite, SiteViewsEffect
from vsync.messages import Change, ViewsMessage
from vsync.protocols.site_views.definitions import earlier, follows_list
from vsync.types import Address, SiteView

MessageWithViews = Callable[[tuple[SiteView, ...]], ViewsMessage]
"""Builds a message from the views that its receiver may lack."""


class ViewHistory:
    """The installed views of one site, and what it remembers of those that it has forgotten."""

    def __init__(self, who: Address, initial_view: SiteView | None, *, recording: bool) -> None:
        self.who = who  # the address of this site
        self.recording = recording  # whether each action adds a record of itself to its effects
        # The views that it keeps, oldest first; the last is installed. Empty while it joins, and after it has shut
        # down.
        self.known: list[SiteView] = [initial_view] if initial_view else []
        self.shown_by: dict[Address, int] = {}  # the last view that each site is known to have
        self.incarnations: dict[int, int] = {}  # for each node, its latest incarnation in forgotten views
        # For each site, the greatest number of its processes in forgotten views. A site numbers its processes in rising
        # order, so one number stands for all earlier ones.
        self.numbers: dict[Address, int] = {}

    # -- Decisions ------------------------------------------------------------------------------

    @property
    def view(self) -> SiteView | None:
        """The last installed view, or None if the site is still joining."""
        return self.known[-1] if self.known else None

    @property
    def current(self) -> SiteView:
        """The last installed view of a site that has one.  Spec: SiteViews!Current."""
        return self.known[-1]

    def is_outsider(self, q: Address) -> bool:
        """Whether this site has a view, and q is not in it."""
        return q not in self.known[-1].sites if self.known else False

    def is_open(self, c: Change) -> bool:
        """Whether the change can still be made.  Spec: SiteViews!Open."""
        match c.change:
            case "fail":
                return c.who in self.current.sites
            case "join":
                # An excluded site never comes back under its old name, nor does an older incarnation of its node.
                return not any(c.who == site or earlier(c.who, site) for view in self.known for site in view.sites)
            case "start":
                return c.who.at in self.current.sites and self._is_new(c.who)
            case "stop":
                # A process may stop before any view has shown it. One view then adds it, and a later one removes it.
                member = c.who in self.current.members
                return c.who.at in self.current.sites and (member or self._is_new(c.who))
            case "relist":  # a new list of configured nodes, which must be based on the present one
                return c.nodes is not None and follows_list(self.current, c.nodes)
            case _:
                assert_never(c.change)

    def is_forgotten(self, c: Change) -> bool:
        """Whether the forgotten views show that a change comes too late.

        A joining site is too late if a forgotten view had it, or a later incarnation of its node. A process is too late
        if no kept view has it, and a forgotten view had it or a later process of its site.
        """
        if c.change == "join":
            return c.who.incarnation <= self.incarnations.get(c.who.site, 0)
        # A process that a kept view still has is left to `is_open`: it may be a member that has yet to stop.
        is_of_process = c.change in ("start", "stop")
        return is_of_process and self._is_new(c.who) and c.who.number <= self.numbers.get(c.who.at, 0)

    def excluded_by(self, message: ViewsMessage) -> bool:
        """Whether the message shows that this site has been excluded.  Spec: SiteViews!Excludes."""
        last = message.views[-1]
        if self.who in last.sites:
            return False
        if self.known:
            # Only a later view counts: a member is also absent from the views before it joined.
            return last.id > self.current.id
        # A joiner that is in none of the views has simply not been added yet.
        return any(self.who in view.sites for view in message.views)

    def of_another_system(self, view: SiteView) -> bool:
        """Whether a view has a higher number than this site's view, but cannot be taken for a successor of it.

        That is so if the two views share no node, or if the other view has an earlier incarnation of a node that they
        share. Such a view comes from a site that is left over after a system lost its majority and was bootstrapped
        again.
        """
        if not self.known or view.id <= self.current.id:
            return False
        mine = {site.site: site for site in self.current.sites}
        shared = [site for site in view.sites if site.site in mine]
        return not shared or any(earlier(site, mine[site.site]) for site in shared)

    # -- Actions --------------------------------------------------------------------------------

    @action("SiteViews!Forget")
    def _forget(self) -> list[SiteViewsEffect]:
        """Forget the oldest view that is kept, except for the latest incarnations and processes in it.

        For example, if it had the second incarnation of node 3, ``incarnations[3]`` becomes 2. A late request to join
        from that incarnation, or from the first, is then ignored.
        """
        assert len(self.known) > 1
        view = self.known[0]
        self.known = self.known[1:]
        for site in view.sites:
            self.incarnations[site.site] = max(site.incarnation, self.incarnations.get(site.site, 0))
        # Both steps keep the greatest number for each site: in sorted order it is written last, and the union of two
        # counters takes the maximum.
        numbers = Counter({x.at: x.number for x in sorted(view.members)}) | Counter(self.numbers)
        # What is known of sites that have left is dropped, so that these tables do not grow forever.
        self.numbers = {site: number for site, number in numbers.items() if site in self.current.sites}
        self.shown_by = {site: k for site, k in self.shown_by.items() if site in self.current.sites}
        return []

    # -- Helpers --------------------------------------------------------------------------------

    def _is_new(self, process: Address) -> bool:
        """Whether the process is in none of the views that are kept."""
        return not any(process in view.members for view in self.known)

    def _to_others(self, build: MessageWithViews) -> list[SiteViewsEffect]:
        """Send a message to all other sites of the current view."""
        return self._to(tuple(site for site in self.current.sites if site != self.who), build)

    def _to(
        self, sites: tuple[Address, ...], build: MessageWithViews, views: tuple[SiteView, ...] | None = None
    ) -> list[SiteViewsEffect]:
        """Send each of these sites a message with the views that it may lack."""
        mine = tuple(self.known) if views is None else views
        return [SendToSite(to=site, payload=build(self._needed_by(site, mine))) for site in sites]

    def _needed_by(self, site: Address, views: tuple[SiteView, ...]) -> tuple[SiteView, ...]:
        """Return the views from the last one that the site is known to have, and always at least the latest."""
        since = self.shown_by.get(site, 0)
        return tuple(view for view in views if view.id >= since) or views[-1:]

    def snapshot(self) -> dict[str, Any]:
        """The variables under their TLA+ names. Of ``known``, only the last view is given."""
        return {"known": as_json(self.view)}
