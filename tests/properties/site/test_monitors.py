"""Monitors: a monitor reports the same events in the same order at all sites, and they follow from the views.

The model plays with sets of names only: who comes, who goes, and who was there before.

A function of the views of SiteViews and Flush.
"""

from __future__ import annotations

from typing import Any

import pytest
from attrs import frozen
from hypothesis import given
from hypothesis import strategies as st

from vsync.errors import LocalProtocolError
from vsync.site.monitors import (
    MonitorsMachine,
    Notify,
    ProcessFailed,
    ProcessJoined,
    ProcessLeft,
    SiteFailed,
    SiteJoined,
    SiteRecovered,
)
from vsync.types import COUNT_BITS, Address, Kind, ListedNode, NodeList, SiteView, View

GROUP, OTHER_GROUP = (Address(1, 1, number, Kind.GROUP) for number in (1, 2))
ALL, THIRD, MEMBERS, ONE = range(1, 5)


@frozen
class History:
    """A sequence of views, and for each view the members that left at their own request."""

    sites: tuple[SiteView, ...]
    group: tuple[View, ...]
    left: tuple[frozenset[Address], ...]


@st.composite
def histories(draw: Any) -> History:
    """Draw views of sites that fail and come back, and of a group whose members join, leave and fail."""
    sites = [Address.of_site(number) for number in (1, 2, 3)]
    members = [sites[0].process(1)]
    incarnation, number = dict.fromkeys(range(1, 6), 0) | {1: 1, 2: 1, 3: 1}, 1
    views, group, left = (
        [SiteView(id=1, sites=tuple(sites), group=1, members=())],
        [View(id=1, members=(members[0],))],
        [],
    )
    for k in range(2, 2 + draw(st.integers(1, 8))):
        gone = draw(st.sets(st.sampled_from(sites), max_size=len(sites) - 1))
        down = sorted(set(incarnation) - {site.site for site in sites})
        back = draw(st.sets(st.sampled_from(down))) if down else set()
        sites = [site for site in sites if site not in gone]
        for each in sorted(back):
            incarnation[each] += 1
            sites.append(Address.of_site(each, incarnation[each]))
        wish = draw(st.sets(st.sampled_from(members))) if members else set()
        members = [p for p in members if p.at in sites and p not in wish]
        for site in draw(st.lists(st.sampled_from(sites), max_size=2)):
            number += 1
            members.append(site.process(number))
        views.append(SiteView(id=k, sites=tuple(sites), group=k, members=()))
        group.append(View(id=k, members=tuple(members)))
        left.append(frozenset(wish))
    return History(tuple(views), tuple(group), tuple(left))


def seen(history: History, first: int, *, cancelled: int | None = None) -> list[list[Notify]]:
    """The events that a site reports for these views; one monitor may be cancelled."""
    monitors = MonitorsMachine()
    monitors.monitor_sites(ALL)
    monitors.monitor_sites(THIRD, number=3)
    monitors.monitor_group(MEMBERS, GROUP)
    monitors.monitor_group(ONE, GROUP, process=history.group[0].members[0])
    if cancelled is not None:
        monitors.cancel(cancelled)
    told = []
    for k in range(first, len(history.sites)):
        notices = monitors.site_view_installed(history.sites[k], history.sites[k - 1])
        told.append(
            notices + monitors.group_view_installed(GROUP, history.group[k], history.group[k - 1], history.left[k - 1])
        )
        assert monitors.group_view_installed(OTHER_GROUP, history.group[k], history.group[k - 1]) == []
    return told


@given(histories(), st.data())
def test_all_sites_see_the_same_sequence(history: History, data: Any) -> None:
    """From its first view on, a site reports the same events in the same order as the others."""
    whole = seen(history, 1)
    first = data.draw(st.integers(1, len(history.sites)), label="first view")
    assert seen(history, first) == whole[first - 1 :]


@given(histories(), st.sampled_from((ALL, THIRD, MEMBERS, ONE)))
def test_who_cancels_hears_no_more_and_others_all_the_same(history: History, ticket: int) -> None:
    """Cancelling one monitor does not change the events of the others."""
    whole = [[notice for notice in notices if notice.ticket != ticket] for notices in seen(history, 1)]
    assert seen(history, 1, cancelled=ticket) == whole


@given(histories())
def test_a_monitor_sees_what_has_happened(history: History) -> None:
    """Each join and each departure is reported once, with the right kind; departures first, oldest first."""
    for k, notices in enumerate(seen(history, 1), 1):
        before, after = history.sites[k - 1].sites, history.sites[k].sites
        expected: list[Any] = [SiteFailed(site=site, view=k + 1) for site in before if site not in after]
        for site in after:
            if site not in before:
                old = any(site.site == other.site for view in history.sites[:k] for other in view.sites)
                expected.append((SiteRecovered if old else SiteJoined)(site=site, view=k + 1))
        assert [notice.event for notice in notices if notice.ticket == ALL] == expected
        third = [event for event in expected if event.site.site == 3]
        assert [notice.event for notice in notices if notice.ticket == THIRD] == third
        old_members, members = history.group[k - 1].members, history.group[k].members
        gone = [p for p in old_members if p not in members]
        kinds = [ProcessLeft if p in history.left[k - 1] else ProcessFailed for p in gone]
        events: list[Any] = [kind(group=GROUP, process=p, view=k + 1) for kind, p in zip(kinds, gone, strict=True)]
        events += [ProcessJoined(group=GROUP, process=p, view=k + 1) for p in members if p not in old_members]
        assert [notice.event for notice in notices if notice.ticket == MEMBERS] == events


def test_what_breaks_the_rules_changes_nothing() -> None:
    """A reused ticket, a wrong group or a view out of order is refused, and changes nothing."""
    monitors, view = MonitorsMachine(), SiteView(id=1, sites=(Address.of_site(1),), group=0, members=())
    monitors.monitor_sites(ALL)
    for wrong in (
        lambda: monitors.monitor_sites(ALL),
        lambda: monitors.monitor_group(ALL, GROUP),
        lambda: monitors.monitor_group(ONE, Address.of_site(1)),
        lambda: monitors.cancel(ONE),
        lambda: monitors.site_view_installed(view, view),
        lambda: monitors.group_view_installed(GROUP, View(id=3, members=()), View(id=1, members=())),
    ):
        with pytest.raises(LocalProtocolError):
            wrong()
    assert (monitors.of_sites, monitors.of_groups) == ({ALL: None}, {})


@pytest.mark.parametrize("overlap", [False, True], ids=["one view replaces it", "both are in one view"])
def test_a_machine_fails_before_it_returns(overlap: bool) -> None:
    """A monitor is told that an incarnation has failed, and then that the next has recovered; once each."""
    first, second = Address.of_site(3, 1), Address.of_site(3, 2)
    other = Address.of_site(1)
    views = [(other, first), (other, first, second), (other, second)] if overlap else [(other, first), (other, second)]
    monitors, told = MonitorsMachine(), []
    monitors.monitor_sites(ALL)
    for number, sites in enumerate(views[1:], 2):
        view, previous = SiteView(id=number, sites=sites), SiteView(id=number - 1, sites=views[number - 2])
        told += [notice.event for notice in monitors.site_view_installed(view, previous)]
    assert told == [SiteFailed(site=first, view=2), SiteRecovered(site=second, view=2)]


@pytest.mark.parametrize(("era", "kind"), [(0, SiteJoined), (1, SiteRecovered)])
def test_a_site_that_has_missed_an_addition_takes_an_absent_learner_for_new(era: int, kind: type) -> None:
    """Unless a forced quorum has made it a learner."""
    nodes = (
        ListedNode(number=1, address="a:1", machine="a"),
        ListedNode(number=2, address="b:1", machine="b", role="learner", added=1),
    )
    listed = NodeList(version=(era << COUNT_BITS) + 2, nodes=nodes)
    own, other = Address.of_site(1, 5), Address.of_site(2, 6)
    first, second = SiteView(id=5, sites=(own,), nodes=listed), SiteView(id=6, sites=(own, other), nodes=listed)
    monitors = MonitorsMachine()
    monitors.monitor_sites(ALL)
    monitors.site_view_agreed(first)
    monitors.site_view_agreed(second)
    assert [notice.event for notice in monitors.site_view_installed(second, first)] == [kind(site=other, view=6)]


def test_only_the_first_site_of_an_added_node_joins() -> None:
    """Later ones recover, and so do those of a voter or a founding learner that was absent from the first view."""

    def listed(*added: tuple[str, int]) -> NodeList:
        nodes = [
            ListedNode(number=number, address=f"host:{number}", machine=str(number), role=role, added=version)
            for number, (role, version) in enumerate(added, 1)
        ]
        return NodeList(version=len(nodes), nodes=tuple(nodes))

    old, own = [("voter", 0), ("voter", 1), ("learner", 0)], Address.of_site(1, 5)
    view, monitors, arrivals = SiteView(id=1, sites=(own,), nodes=listed(*old)), MonitorsMachine(), []
    monitors.monitor_sites(ALL)
    monitors.site_view_agreed(view)
    for site in (Address(2, 6), Address(3, 6), Address(4, 6), Address(4, 7)):
        previous, view = view, SiteView(id=view.id + 1, sites=(own, site), nodes=listed(*old, ("learner", 4)))
        monitors.site_view_agreed(view)
        arrivals.append(type(monitors.site_view_installed(view, previous)[-1].event))
    assert arrivals == [SiteRecovered, SiteRecovered, SiteJoined, SiteRecovered]
