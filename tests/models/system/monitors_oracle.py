"""The oracle of monitors: each reports the difference between successive views, once, in order, and not too early.

Paper: Birman and Joseph 1987, sections 3.2 and 3.7.
"""

from __future__ import annotations

from attrs import Factory, define

from models.system.observed import NO_VIEW, Observed, SystemOracle
from vsync import effects
from vsync.effects import ProcessEvent, ProcessFailed, ProcessJoined, ProcessLeft, SiteEvent
from vsync.messages import ProcessMessage
from vsync.sim.environment import moves
from vsync.types import Address, Kind, View


@define(kw_only=True)
class Monitor:
    """A monitor, and what it has reported."""

    owner: Address  # a process, or its site if it has none
    group: Address | None  # None for a monitor of the sites
    only: Address | None  # the one process or node that it watches
    first: View  # the view in which it was set
    events: list[SiteEvent | ProcessEvent] = Factory(list)

    def watched(self, view: View) -> list[Address]:
        """The members of a view that the monitor watches."""
        only = self.only
        return [x for x in view.members if only is None or (x == only if self.group else x.site == only.site)]


def subject(event: SiteEvent | ProcessEvent) -> Address:
    return event.site if isinstance(event, SiteEvent) else event.process


class MonitorsOracle(SystemOracle):
    """Checks notifications. A monitor must be set at a site that knows its group."""

    def __init__(self, seen: Observed) -> None:
        super().__init__(seen)
        self.monitors: dict[tuple[Address, int], Monitor] = {}  # by site and ticket
        self.site_views: dict[int, View] = {}
        self.leaving: set[tuple[Address, Address]] = set()  # who has ever asked to leave which group
        self.left: set[tuple[Address, Address, int]] = set()  # who was told that it has left, with the next view
        self.installed: set[tuple[Address, Address, int]] = set()  # who was told of which view

    def asked(self, move: moves.Move) -> None:
        match move:
            case moves.Monitor(owner=owner, ticket=ticket, of=of):
                group = next((x for x in of if x.kind is Kind.GROUP), None)
                only = next((x for x in of if x.kind is not Kind.GROUP), None)
                first = self._present(owner.at, group)
                self.monitors[owner.at, ticket] = Monitor(owner=owner, group=group, only=only, first=first)
            case moves.CancelMonitor(site=site, ticket=ticket):
                del self.monitors[site, ticket]
            case moves.LeaveGroup(process=p, group=group):
                self.leaving.add((p, group))

    def stopped(self, who: Address) -> None:
        self.monitors = {key: monitor for key, monitor in self.monitors.items() if monitor.owner != who}

    def told(self, who: Address, effect: effects.Effect) -> None:
        match effect:
            case effects.Deliver(message=ProcessMessage() as message):
                self._delivers(who, message)
            case effects.Notify(ticket=ticket, event=event) if (who, ticket) in self.monitors:
                self.monitors[who, ticket].events.append(event)
            case effects.Notify():
                self.broken("Monitors", f"{who} reports {effect}, but that monitor has ended")
            case effects.RecordSiteView(view=view):
                self.site_views[view.id] = view
            case effects.InstallView(group=Address() as group, view=view):
                self.installed.add((who, group, view.id))
            case effects.Leave(group=group):
                self.left.add((who, group, self.seen.view_of[who][group].id + 1))

    def _delivers(self, p: Address, message: ProcessMessage) -> None:
        """Check that no notification has overtaken this message."""
        for monitor in self.monitors.values():
            for event in monitor.events if monitor.owner in (p, p.at) else ():
                if isinstance(event, ProcessEvent):
                    is_late = self.seen.view_of[p].get(event.group, NO_VIEW).id == event.view - 1 > 0
                else:
                    has_failed = isinstance(event, effects.SiteFailed) and event.site == message.id.sender.at
                    is_late = has_failed and monitor.owner == p
                if is_late:
                    self.broken("Monitors", f"{event} has overtaken the delivery of {message.id} to {p}")

    def _present(self, site: Address, group: Address | None) -> View:
        if group is None:
            return self.seen.sites[site].installed_view()
        known = self.seen.directory[site].get(group)
        return known.view if known else NO_VIEW

    def at_rest(self) -> None:
        for (site, _), monitor in self.monitors.items():
            last, events = self._present(site, monitor.group), monitor.events
            members = monitor.watched(monitor.first)
            for event in events:
                is_arrival = isinstance(event, ProcessJoined | effects.SiteJoined | effects.SiteRecovered)
                if is_arrival == (subject(event) in members) or not self._has_right_kind(event, site):
                    self.broken("Monitors", f"{event} is not true: {monitor}")
                members = [*members, subject(event)] if is_arrival else [x for x in members if x != subject(event)]
            who, due = f"{monitor.owner} monitors {monitor.group or 'the sites'}", monitor.watched(last)
            untold = [f"{x} is gone" for x in members if x not in due]
            untold += [f"{x} has joined" for x in due if x not in members]
            if untold:
                self.broken("Monitors", f"{who}, but was never told that {' and '.join(untold)}")
            if members != due or events != sorted(events, key=lambda event: event.view):
                self.broken("Monitors", f"{who}, and was told {events}, which is not the order of the views")
            self._compare_each_view(monitor)
            monitor.first, monitor.events = last, []

    def _compare_each_view(self, monitor: Monitor) -> None:
        """Those who are gone come first, and then those who are new, both by age."""
        views = self.seen.views[monitor.group] if monitor.group else self.site_views
        for number, view in views.items():
            if number > monitor.first.id > 0 and number - 1 in views:
                old, new = monitor.watched(views[number - 1]), monitor.watched(view)
                expected = [x for x in old if x not in new] + [x for x in new if x not in old]
                if expected != [subject(event) for event in monitor.events if event.view == number]:
                    self.broken("Monitors", f"view {number} changes {expected}: {monitor}")

    def _has_right_kind(self, event: SiteEvent | ProcessEvent, observer: Address) -> bool:
        match event:
            case ProcessLeft(process=p, group=group, view=number):
                is_undone = number not in self.seen.views[group] and (p, group, number - 1) not in self.installed
                return is_undone or (p, group) in self.leaving
            case ProcessFailed(process=p, group=group, view=number):
                runs = p in self.seen.running and p.at in self._present(observer, None).members
                return not runs and (p, group, number) not in self.left
            case effects.SiteJoined(site=site):
                return site.incarnation == 1
            case effects.SiteRecovered(site=site):
                return site.incarnation > 1
        return True
