"""The inputs and queries of a site that only nodes and replays use, and that the system's model so never reaches."""

from __future__ import annotations

import pytest

from models.runs.driven import LATENCY_MS, DrivenSites
from vsync.actions import ActionTaken
from vsync.effects import Notify, SendToSite, SiteJoined
from vsync.errors import LocalProtocolError, RemoteProtocolError
from vsync.messages import DeliveryAsked, DeliveryConfirmed, Heartbeat, JoinRequest, Unheard
from vsync.protocols.failure_detector import BEAT, Pace
from vsync.site import Site
from vsync.site.arrivals import Arrivals
from vsync.site.batching import BATCH_MESSAGES_MAX, BATCH_TIMER
from vsync.site.flush_calls import ASK_DELIVERY, CONFIRM_DELIVERY
from vsync.types import Address, Kind, ListedNode, NodeList, SiteView, View
from vsync_dev.bench.carried import Sites

A, B, C, D = (Address.of_site(number) for number in (1, 2, 3, 4))
P, Q = A.process(1), B.process(1)


def started(who: Address = A, nodes: NodeList | None = None, now_ms: int = 0, **options) -> Site:
    site = Site(who, SiteView(id=1, sites=(A, B, C), nodes=nodes), recording=False, **options)
    site.bootstrap(now_ms)
    site.start(who.process(1))
    return site


def listed(version: int, *sites: Address) -> NodeList:
    nodes = [ListedNode(number=site.site, address=f"host:{site.site}", machine=str(site)) for site in sites]
    return NodeList(version=version, nodes=tuple(nodes))


def test_the_clock_is_the_latest_time_of_any_input() -> None:
    """It never goes back, and the failure detector measures silences by it."""
    site = started(now_ms=10, pace=Pace())
    assert site.now_ms == 10
    site.heard(B, 20)
    site.timer_fired("stale")
    assert site.now_ms == 20
    site.multicast(P, (Q,), "m", now_ms=30)
    assert (site.now_ms, site.silent_sites(15)) == (30, {C})
    site.suspect(C, 40)
    assert site.now_ms == 40


def test_only_the_detector_withdraws_its_suspicion() -> None:
    """It does so as soon as it hears the suspect."""
    sites = DrivenSites(2, pace=Pace())
    sites.cut = {(A, B), (B, A)}
    sites.run(20_000)
    site = sites.site(A)
    site.trust(B)
    assert site.suspected() == (B,)
    sites.cut.clear()
    sites.run(5000)
    assert site.suspected() == ()


def test_a_site_without_a_detector_ignores_what_is_meant_for_one() -> None:
    """It measures no silence, and blames nobody."""
    site = started()
    assert site.received(B, Unheard(sites=(C,))) == site.timer_fired(BEAT) == []
    assert site.silent_sites(0) == site.blamed_sites() == set()
    assert DrivenSites(2).linked[A].timer_fired(BEAT, 1) == []


def test_a_site_says_whom_it_suspects_for_a_partition_between_others() -> None:
    """A hears both B and C, but one of them has to go."""
    sites = DrivenSites(3, pace=Pace())
    sites.ask(A, lambda site: site.restrict(()))
    sites.cut = {(B, C), (C, B)}
    sites.run(20_000)
    assert sites.site(A).blamed_sites() in ({B}, {C})


def test_a_node_is_being_removed_from_the_request_on() -> None:
    """Other changes do not count, and a site without a list or a view is not being removed."""
    assert not started().is_being_removed()
    assert not Site(D).is_being_removed()
    site = started(C, listed(1, A, B, C))
    site.suspect(B)
    assert not site.is_being_removed()
    site.change_nodes(listed(2, A, B))
    assert site.is_being_removed()
    assert started(C, listed(2, A, B)).is_being_removed()


def test_a_site_is_joining_from_its_request_or_from_the_vote_for_it() -> None:
    """A node keeps the connections to such sites. A suspect is none of them."""
    site = started(B)
    site.suspect(C)
    site.received(D, JoinRequest())
    assert site.joining_sites() == {D}
    (proposal,) = [e.payload for e in started(A).received(D, JoinRequest()) if isinstance(e, SendToSite) and e.to == C]
    voter = started(C)
    voter.received(A, proposal)
    assert D in voter.joining_sites()


def test_an_acknowledgement_is_awaited_from_a_flush_until_it_is_sent() -> None:
    """A node then sends it early."""
    sites = DrivenSites(2)
    sites.ask(P, lambda site: [*site.start(P), *site.multicast(P, (Q,), "m"), *site.flush(P, 1)])
    assert not sites.site(B).is_acknowledgement_awaited()
    sites.run(LATENCY_MS)
    sites.site(B).timer_fired(BATCH_TIMER)
    assert sites.site(B).is_acknowledgement_awaited()
    sites.run()
    assert not sites.site(B).is_acknowledgement_awaited()


def test_a_site_signals_backpressure_while_a_multicast_cannot_begin() -> None:
    """Here it waits for the end of an epoch."""
    site = started()
    site.multicast(P, (Q,), "g", "gbcast")
    assert site.may_multicast
    site.multicast(P, (Q,), "m")
    assert not site.may_multicast


def test_a_full_batch_does_not_wait_for_more() -> None:
    """Otherwise a caller that always announces more would fill the queue."""
    site = started()
    for _ in range(BATCH_MESSAGES_MAX + 1):
        site.multicast(P, (Q,), "m", more=True)
    assert site.queued_requests() <= 1


def test_a_link_has_a_backlog_while_much_is_unacknowledged() -> None:
    """A node then lets its heartbeats overtake the data."""
    sites = DrivenSites(2)
    linked = sites.linked[A]
    assert not linked.has_backlog(D)
    sites.ask(P, lambda site: [*site.start(P), *site.multicast(P, (Q,), "x" * 500_000)])
    assert linked.has_backlog(B)
    sites.run()
    assert not linked.has_backlog(B)


def test_an_excluded_site_takes_no_further_input() -> None:
    """Its driver may still have packets for it, even invalid ones."""
    sites = DrivenSites(3, pace=Pace())
    excluded = sites.site(C)
    for who in (A, B):
        sites.ask(who, lambda site: site.suspect(C))
    sites.run(1000)
    assert excluded.ceased
    before = excluded.now_ms
    assert excluded.received(A, DeliveryAsked(process=Q, number=1), 5000) == excluded.heard(A, 5000) == []
    assert excluded.now_ms == before


@pytest.mark.parametrize(
    "packet",
    [DeliveryAsked(process=P, number=1), DeliveryAsked(process=B, number=1), DeliveryConfirmed(process=Q, number=1)],
)
def test_a_packet_about_the_flush_of_a_wrong_process_is_refused(packet) -> None:
    """A site asks for its own processes, and answers about those of the receiver."""
    with pytest.raises(RemoteProtocolError, match="drop it"):
        started().received(B, packet)


def test_a_call_that_names_no_process_is_refused() -> None:
    """Neither a site nor a text can be a member."""
    site, group = started(), Address(1, 1, 1, Kind.GROUP)
    for other in (B, "2.1.1"):
        with pytest.raises(LocalProtocolError):
            site.add_member(P, other, group)
    with pytest.raises(LocalProtocolError):
        site.monitor_group(1, group, B)


def test_a_reply_needs_a_view_and_may_have_the_largest_size() -> None:
    """The limit is the same as for a multicast."""
    assert started(call_bytes_max=4).reply(P, Q, b"four")
    joining = Site(A)
    joining.start(P)
    with pytest.raises(LocalProtocolError, match="in a view"):
        joining.reply(P, Q, b"")


def test_a_replay_gets_each_arrival_once() -> None:
    """That is so even if it watches a site twice."""
    site, arrivals = started(), Arrivals()
    arrivals.watch(site)
    arrivals.watch(site)
    site.received(B, Heartbeat())
    assert [arrivals.taken(), arrivals.taken()] == [[Heartbeat()], []]


def test_the_first_site_of_an_added_node_is_reported_as_joined() -> None:
    """Its incarnation is not 1, so only the list of nodes shows that."""
    nodes, new = listed(1, A), Address(2, 5)
    sites = {A: Site(A, SiteView(id=1, sites=(A,), nodes=nodes)), new: Site(new)}
    sites[A].bootstrap()
    sites[A].monitor_sites(1)
    added = ListedNode(number=2, address="host:2", machine="new", role="learner", added=2)
    sites[A].change_nodes(NodeList(version=2, nodes=(*nodes.nodes, added)))
    effects = [(new, effect) for effect in sites[new].join((A,))]
    for source, effect in effects:
        if isinstance(effect, SendToSite):
            effects += [(effect.to, each) for each in sites[effect.to].received(source, effect.payload)]
    assert [effect.event for _, effect in effects if isinstance(effect, Notify)] == [SiteJoined(site=new, view=3)]


def test_a_new_site_reports_only_views_that_continue_its_directory() -> None:
    """It joins in view 4, and all that had the directory are gone in view 5."""
    site = Site(D)
    outputs, views = site._layers.outputs, [View(id=number, members=(D,)) for number in (4, 5, 6)]
    outputs.unreported += views
    assert outputs.report_views() == []
    site.groups.site_view = views[1]
    site.groups.tell_directory()
    assert [record.view.id for record in outputs.report_views()] == [6]


def test_each_delivery_to_a_member_is_a_recorded_step_of_its_state_transfer() -> None:
    """TLC needs these steps to know what a state contains."""
    site = Site(A, SiteView(id=1, sites=(A,)))
    site.bootstrap()
    site.start(P)
    site.create_group(P, "g")
    effects = site.multicast(P, (site.group_named("g").address,), "m")
    assert [e.name for e in effects if isinstance(e, ActionTaken)].count("StateTransfer!HearUpdate") == 1


def test_an_address_counts_as_failed_from_the_announcement_on() -> None:
    """A node must not give it to a new process, neither before the sites have applied the failure nor afterwards."""
    sites = DrivenSites(2)
    sites.ask(P, lambda site: [*site.start(P), *site.create_group(P, "g")])
    sites.run()
    assert not sites.site(A).counts_as_failed(P)
    sites.ask(P, lambda site: site.process_crashed(P))
    assert sites.site(A).counts_as_failed(P)
    sites.run()
    assert sites.site(A).counts_as_failed(P)


def test_a_new_site_hears_of_earlier_failures_only_once_no_older_node_is_left() -> None:
    """Such a node would stop at that packet."""
    sites = DrivenSites(2)
    sites.ask(A, lambda site: site.allow_for_older_nodes(True))
    sites.ask(P, lambda site: [*site.start(P), *site.create_group(P, "g")])
    sites.run()
    sites.ask(P, lambda site: site.process_crashed(P))
    sites.run()
    sites.begin(C)
    sites.run()
    assert (sites.site(C).has_directory(), sites.site(C).counts_as_failed(P)) == (True, False)
    sites.ask(A, lambda site: site.allow_for_older_nodes(False))
    sites.run()
    assert sites.site(C).counts_as_failed(P)


@pytest.mark.parametrize("recording_flushes", [False, True])
def test_the_recipients_of_a_flush_are_recorded_on_request(recording_flushes: bool) -> None:
    """Nodes ask for that, so that TLC can compare them."""
    sites = {who: started(who, recording_flushes=recording_flushes) for who in (A, B, C)}
    effects = [(A, effect) for effect in (*sites[A].multicast(P, (Q,), "m"), *sites[A].flush(P, 1))]
    for source, effect in effects:
        if isinstance(effect, SendToSite):
            effects += [(effect.to, each) for each in sites[effect.to].received(source, effect.payload)]
    steps = [(effect.who, effect.name, effect.recipients) for _, effect in effects if isinstance(effect, ActionTaken)]
    assert steps == ([(A, ASK_DELIVERY, [str(B)]), (B, CONFIRM_DELIVERY, [str(A)])] if recording_flushes else [])


def test_a_site_names_an_epoch_only_while_it_is_closing_it() -> None:
    """Another site may already have created a group by ending that epoch, so a lookup has to wait for it."""
    run = Sites()
    site = run.sites[0]
    epoch = site.multicasts.current, site.multicasts.epoch
    run.carry_out(0, site.create_group(run.members[0], "h"))
    assert site.closing_epoch() == epoch
    run.run_until_idle()
    assert site.closing_epoch() is None
