"""What a site sends to a peer and keeps for it, and what it concludes from the peer's reports."""

from __future__ import annotations

import pytest

from models.runs.driven import LATENCY_MS, DrivenSites
from support.linked_sites import NEW, OLD, OTHER, datagrams, linked
from vsync.actions import ActionTaken
from vsync.effects import RecordSiteView, SendToSite
from vsync.messages import Change, Data, DeliveryAsked, Heartbeat, JoinRequest, Message, Part, Report, Vouch
from vsync.protocols.failure_detector import Pace
from vsync.protocols.gbcast import GbcastMachine
from vsync.site import Site
from vsync.site.linked_site import LinkedSite
from vsync.site.packet_sizes import PacketSizes
from vsync.types import Address, MessageId, SiteView, View

A, B, C = (Address.of_site(number) for number in (1, 2, 3))
QUESTION = DeliveryAsked(process=OTHER.process(1), number=1)


def carrying(sender: Address, *to: Address) -> Data:
    """A packet that forwards a message of this sender."""
    message = Message(id=MessageId(sender, 1), view=1, to=frozenset(to))
    return Data(view=1, message=message, carried=(message,))


def congested(peer: Address, *payloads) -> LinkedSite:
    """A site whose link to the peer is full, so that the payloads wait. It also has half a packet from that peer."""
    site = linked(OTHER)
    site.links.queue_max = 1
    site.outgoing([SendToSite(to=peer, payload=each) for each in (carrying(C), *payloads)], 0)
    site.sizes.restored(peer, Part(data=b"half", last=False))
    return site


def sent(source: LinkedSite, to: LinkedSite, payload) -> list:
    (data,) = datagrams(source.outgoing([SendToSite(to=to.site.who, payload=payload)], 0))
    return to.datagram_received(data, 0)


@pytest.mark.parametrize("news", ["a view", "a datagram"])
def test_nothing_is_kept_for_a_peer_whose_node_has_restarted(news: str) -> None:
    """That includes the packets about views, which an excluded site would still get."""
    site = congested(OLD, JoinRequest())
    if news == "a view":
        site.outgoing([RecordSiteView(view=View(id=2, members=(OTHER, NEW)))], 0)
    else:
        sent(LinkedSite(Site(NEW)), site, Heartbeat())
    assert OLD not in {*site.waiting, *site.last_data, *site.sizes.peers()}


def test_the_restart_of_one_node_drops_no_packet_for_another() -> None:
    """Addresses of a node with a smaller number are smaller too, but they are no earlier incarnations."""
    site = congested(OLD, QUESTION)
    site.outgoing([RecordSiteView(view=View(id=2, members=(OTHER, OLD, Address.of_site(3, 2))))], 0)
    assert OLD in site.waiting


def test_a_packet_for_an_ended_incarnation_leaves_nothing_behind() -> None:
    """There was no link to it, whose end would clear up."""
    site = linked(OTHER)
    sent(LinkedSite(Site(NEW)), site, Heartbeat())
    site.outgoing([SendToSite(to=OLD, payload=carrying(C)), RecordSiteView(view=View(id=2, members=(OTHER, NEW)))], 0)
    assert OLD not in site.sizes.peers()


@pytest.mark.parametrize(
    ("peer", "payloads", "left"),
    [(NEW, [QUESTION], {NEW: 1}), (C, [QUESTION], {}), (C, [QUESTION, JoinRequest()], {C: 1})],
    ids=["a member", "an excluded site", "an excluded site with a packet about views"],
)
def test_a_view_drops_only_the_packets_that_nobody_needs(peer: Address, payloads: list, left: dict) -> None:
    """A member needs all, and an excluded site those from which it learns of that."""
    site = congested(peer, *payloads)
    site.outgoing([RecordSiteView(view=View(id=2, members=(OTHER, NEW)))], 0)
    assert {peer: len(packets) for peer, packets in site.waiting.items()} == left


def test_an_outsider_that_does_not_listen_is_sent_the_view_once() -> None:
    """Otherwise each of its heartbeats would add a packet to the link."""
    site, outsider = linked(OTHER), LinkedSite(Site(C))
    for _ in range(3):
        sent(outsider, site, Heartbeat())
    assert len(site.links.linked[C].queue) == 1


def test_a_content_is_left_out_for_whoever_has_had_it() -> None:
    """Those are its sender, the destinations of this site's own messages, and whoever has forwarded it."""
    sizes = PacketSizes(GbcastMachine(A))
    sizes.restored(B, carrying(C))
    for sender, to in ((B, C), (A, B), (C, A)):
        assert sizes.omissions_for(B, carrying(sender, to)) == {MessageId(sender, 1)}


def test_the_steps_of_links_are_recorded() -> None:
    """TLC would otherwise have none to check."""
    effects = sent(linked(OLD), LinkedSite(linked(OTHER).site), Vouch(view=1, but=()))
    assert [effect for effect in effects if isinstance(effect, ActionTaken)]


@pytest.mark.parametrize(("queue_max", "expected"), [(100, 2), (1, 1)])
def test_a_stalled_peer_gets_the_lost_fragment_before_a_vouch(queue_max: int, expected: int) -> None:
    """The vouch would wait behind the gap. A full link takes no vouch at all."""
    site = DrivenSites(9, pace=Pace()).linked[A]
    site.outgoing([SendToSite(to=B, payload=QUESTION)], 0)
    site.links.queue_max = site.links.linked[B].queue_max = queue_max
    for _ in range(2):
        site.timer_fired("stale", 0)
    assert not site.heartbeats.stalled
    for _ in range(2):
        site.heartbeats.period_over()
    assert len(datagrams(site.outgoing([SendToSite(to=B, payload=Heartbeat())], 1000))) == expected


def test_a_reported_site_is_probed() -> None:
    """The report alone makes it no suspect."""
    sites = DrivenSites(3, pace=Pace())
    sites.ask(B, lambda site: site.suspect(C))
    sites.run(LATENCY_MS)
    assert (sites.linked[A].heartbeats.doubted, sites.site(A).suspected()) == ({C}, ())


def test_a_site_whose_node_asks_to_join_again_is_suspected_at_once() -> None:
    """Nobody waits for its timeout, and the trace has that step."""
    site = DrivenSites(3, pace=Pace()).site(B)
    site.detector.recording = True
    effects = site.received(Address(3, 2), JoinRequest())
    assert site.detector.suspected == {C}
    assert "FailureDetector!Doubt" in [effect.name for effect in effects if isinstance(effect, ActionTaken)]


@pytest.mark.parametrize(
    ("view", "change", "who", "suspected"),
    [(2, "fail", C, (C,)), (1, "fail", C, ()), (2, "join", C, ()), (2, "fail", A, ())],
)
def test_a_site_without_a_detector_adopts_only_current_suspicions_of_others(view, change, who, suspected) -> None:
    """A report from an earlier view, or about a join, is no reason to exclude anybody."""
    sites = DrivenSites(4)
    views: dict[int, SiteView] = {1: sites.site(A).agreed_view()}
    sites.fail(Address.of_site(4))
    sites.run(1000)
    views[2] = sites.site(A).agreed_view()
    sites.site(A).received(B, Report(views=(views[view],), wanted=(Change(change=change, who=who),)))
    assert sites.site(A).suspected() == suspected
