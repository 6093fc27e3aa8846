"""Sites over links, on a network that loses, repeats, reorders and damages datagrams, or is cut.

Spec: Link under SiteViews and Gbcast; Network, with the guarantee "lossy".
"""

from __future__ import annotations

from collections import Counter, deque
from pathlib import Path
from random import Random
from typing import Any

import attrs
import pytest

import vsync.protocols.site_views.agreement
import vsync.site.linked_site
from support import effort
from support.linked_sites import NEW, OLD, OTHER, datagrams, forgets, keeps_order, linked
from vsync.effects import Cease, RecordSiteView, SendToSite, SetTimerFor
from vsync.errors import RemoteProtocolError
from vsync.messages import Bundle, Commitment, DeliveryAsked, Heartbeat, JoinRequest, StateBlock
from vsync.sim.campaign import Run, checked_run, configuration_for, written_run
from vsync.sim.configuration import Configuration
from vsync.sim.environment import moves
from vsync.sim.replaying.replay import replay
from vsync.sim.world import World
from vsync.site import Site
from vsync.site.linked_site import LINK, LinkedSite
from vsync.traces.format import open_trace
from vsync.types import Address, Kind, SiteView, View
from vsync.wire.codec import decode, encode


def rough(seed: int, **given: Any) -> Configuration:
    """The configuration of a campaign, over links that lose 2 to 20 percent of the datagrams."""
    chance = Random(f"links {seed}")
    links = {
        "links": True,
        "loss": chance.randint(2, 20),
        "duplication": chance.randint(1, 10),
        "reordering": chance.randint(1, 50),
        "corruption": chance.randint(1, 5),
        "cuts": chance.randint(0, 2),
    }
    return attrs.evolve(configuration_for(seed), **links | given)


def ran(seed: int, **given: Any) -> Run:
    return checked_run(rough(seed, **given), seed, recording=False)


def test_a_lossy_network_costs_no_guarantee() -> None:
    """On a lossy network every guarantee holds, and runs settle or wait for a lost majority."""
    counts: Counter[str] = Counter()
    for seed in effort.seeds(14, 60):
        run = ran(seed)
        assert not run.failure, f"seed {seed}: {run.failure}"
        counts.update(run.counts)
        counts["settled"] += run.settled
    happened = ("lose_datagram", "duplicate_datagram", "damage_datagram", "cut", "heal", "crash_site", "start_site")
    assert all(counts[f"move {name}"] for name in happened), counts
    assert counts["settled"] > 6


@pytest.mark.parametrize("seed", effort.seeds(4, 12))
def test_failures_are_detected_over_links(seed: int) -> None:
    """Lost datagrams do not delay heartbeats, so sites detect failures over a lossy network."""
    assert not ran(seed, detector=True).failure


def test_a_run_over_links_replays(tmp_path: Path) -> None:
    """The configuration and the seed give the same bytes again, and so do the moves alone."""
    configuration = rough(3, cuts=2)
    traces = [tmp_path / "one.jsonl", tmp_path / "two.jsonl"]
    for trace in traces:
        assert not written_run(configuration, 3, trace).failure
    assert traces[0].read_bytes() == traces[1].read_bytes()
    with open_trace(traces[0]) as reader:
        (step,) = deque(replay(reader), maxlen=1)
    assert step.exact, step.difference or step.error


# -- The composition ------------------------------------------------------------------------------


def test_an_old_incarnation_is_forgotten() -> None:
    """The link with an incarnation ends when a view has a newer one."""
    forgets()


def test_a_site_has_no_link_with_its_own_past() -> None:
    """A site that comes back ignores its own earlier incarnation, because links are with other sites."""
    site = LinkedSite(Site(NEW, recording=False), recording=False)
    site.outgoing([RecordSiteView(view=View(id=3, members=(OTHER, NEW)))], 0)
    assert site.links.oldest == {}


def test_back_pressure_keeps_the_order() -> None:
    """Data that waits for a full link is neither lost nor reordered."""
    keeps_order()


def test_a_multicast_is_encoded_once(monkeypatch: pytest.MonkeyPatch) -> None:
    """A payload for many sites is encoded once."""
    encoded: list[object] = []

    def counted(value: object, bytes_max: int) -> bytes:
        encoded.append(value)
        return encode(value, bytes_max)

    monkeypatch.setattr(vsync.site.linked_site, "encode", counted)
    payload = JoinRequest()
    others = [Address(number, 1) for number in range(2, 9)]
    out = linked(OLD).outgoing([SendToSite(to=to, payload=payload) for to in others], 0)
    assert len(datagrams(out)) == len(others)
    assert encoded == [payload]


def test_a_bundle_is_refused() -> None:
    """Only the replay of a recording takes one."""
    site, other = linked(OLD), linked(OTHER)
    (data,) = datagrams(site.links.send(OTHER, encode(Bundle(packets=(encode(JoinRequest()),) * 2)), 0))
    with pytest.raises(RemoteProtocolError, match="no site sends a Bundle"):
        other.datagram_received(data, 1)


def test_a_heartbeat_is_not_queued() -> None:
    """If data is unacknowledged, it is sent again instead of a heartbeat."""
    site = linked(OLD)
    (first,) = datagrams(site.outgoing([SendToSite(to=OTHER, payload=JoinRequest())], 0))
    assert datagrams(site.outgoing([SendToSite(to=OTHER, payload=Heartbeat())], 100)) == [first]
    assert len(site.links.linked[OTHER].queue) == 1


def test_what_comes_with_the_exclusion_is_too_late() -> None:
    """If a datagram releases several packets, a site ignores those after the one that excludes it."""
    site, joiner, group = linked(OTHER).site, OTHER.process(1), Address(1, 1, 1, Kind.GROUP)
    creator = OLD.process(1)
    site.transfers.group_view_installed(
        group,
        View(id=2, members=(creator, joiner)),
        View(id=1, members=(creator,)),
        frozenset({creator, joiner}),
        {joiner},
    )
    views = (SiteView(id=1, sites=(OLD, OTHER)), SiteView(id=2, sites=(OLD,)))
    assert site.received(OLD, Commitment(views=views))[-1] == Cease()
    state = StateBlock(group=group, view=2, joiner=joiner, number=1, total=1, origin=0, data=b"")
    assert not site.received(OLD, state)


def test_timers_of_links_are_told_from_those_of_the_site() -> None:
    """The names of link timers have a prefix, because sites use the same names."""
    out = linked(OLD).outgoing([SendToSite(to=OTHER, payload=JoinRequest())], 0)
    assert [each.timer.timer.startswith(LINK) for each in out if isinstance(each, SetTimerFor)] == [True]


def _forget_nothing(self: LinkedSite, *_: Any) -> None:
    """The mutant that keeps links with old incarnations."""


def _send_at_the_front(self: LinkedSite, to: Address, data: bytes, *, about_views: bool) -> None:
    """The mutant that lets new data overtake waiting data."""
    self.waiting.setdefault(to, deque()).appendleft((data, about_views))


def _twice(self: LinkedSite, effects: list[Any], now_ms: int, *, original: Any = LinkedSite._linked) -> Any:
    """The mutant that delivers each payload twice."""
    return original(self, [each for effect in effects for each in (effect, effect)], now_ms)


@pytest.mark.parametrize(("method", "mutant", "check"), [
    ("_forget", _forget_nothing, forgets), ("_enqueue", _send_at_the_front, keeps_order),
    ("_linked", _twice, keeps_order),
])  # fmt: skip
def test_mutants_are_caught(monkeypatch: pytest.MonkeyPatch, method: str, mutant: Any, check: Any) -> None:
    """Each check in this file fails on the mutant that it is meant for."""
    monkeypatch.setattr(LinkedSite, method, mutant)
    with pytest.raises(AssertionError):
        check()


# -- Cuts -----------------------------------------------------------------------------------------


def settle(world: World) -> None:
    """Let packets arrive until none is left."""
    while channels := [channel for channel in world.network.arriving() if channel not in world.cut]:
        for source, destination in channels:
            if world.network.waiting(source, destination):
                world.make(moves.Arrive(source=source, destination=destination))


def isolate(world: World, kind: type[moves.Cut] | type[moves.Heal]) -> None:
    """Cut site 3 off from the two others, or heal the cut."""
    for other in (1, 2):
        world.make(kind(source=Address(3, 1), destination=Address(other, 1)))
        world.make(kind(source=Address(other, 1), destination=Address(3, 1)))


def views_of(world: World) -> dict[Address, int]:
    return {who: site.views.current.id for who, site in world.sites.items()}


def test_a_minority_blocks_and_resumes() -> None:
    """The minority installs no view, and resumes after healing if the majority has installed none either."""
    world = World()
    sites = tuple(Address(number, 1) for number in (1, 2, 3))
    world.make(moves.Bootstrap(sites=sites))
    isolate(world, moves.Cut)
    for other in sites[:2]:
        world.make(moves.Suspect(site=sites[2], suspected=other))
    settle(world)
    assert views_of(world) == dict.fromkeys(sites, 1)
    for other in sites[:2]:
        world.make(moves.Trust(site=sites[2], suspected=other))
    isolate(world, moves.Heal)
    settle(world)
    process = sites[2].process(1)
    world.make(moves.StartProcess(process=process))
    world.make(moves.JoinGroup(process=process, name="group"))
    settle(world)
    assert [member for member, _ in world.memberships()] == [process]


def test_a_minority_is_excluded_and_learns_of_it() -> None:
    """If the majority excludes the minority, the minority learns of it after healing, and stops."""
    world = World()
    sites = tuple(Address(number, 1) for number in (1, 2, 3))
    world.make(moves.Bootstrap(sites=sites))
    isolate(world, moves.Cut)
    for site in sites[:2]:
        world.make(moves.Suspect(site=site, suspected=sites[2]))
    settle(world)
    assert views_of(world) == {sites[0]: 2, sites[1]: 2, sites[2]: 1}
    isolate(world, moves.Heal)
    settle(world)
    assert views_of(world) == {sites[0]: 2, sites[1]: 2}


@pytest.mark.parametrize("links", [False, True])
def test_two_primary_components_are_noticed(monkeypatch: pytest.MonkeyPatch, links: bool) -> None:
    """If minorities continued, some run would have two different site views with one number, and report it."""
    monkeypatch.setattr(
        vsync.protocols.site_views.agreement, "majority", lambda part, whole: bool(set(part) & set(whole))
    )
    failures = [ran(seed, links=links, cuts=3, site_crashes=0).failure for seed in range(12)]
    assert any("two primary components" in failure for failure in failures), failures


@pytest.mark.parametrize("links", [False, True])
def test_there_is_one_primary_component(links: bool) -> None:
    """No run with cuts has two primary components."""
    for seed in effort.seeds(8, 24):
        assert not ran(seed, links=links, cuts=3).failure


def test_who_is_excluded_is_told_so_and_nothing_else() -> None:
    """What a full link has no room for is dropped when a view excludes the receiver, but for what concerns views."""
    site = linked(OLD)
    site.links.queue_max = 1
    views = (SiteView(id=1, sites=(OLD, OTHER)), SiteView(id=2, sites=(OLD,)))
    useless = DeliveryAsked(process=OLD.process(1), number=1)
    packets = [useless, useless, Commitment(views=views), useless]
    for each in packets:
        site.outgoing([SendToSite(to=OTHER, payload=each)], 0)
    assert len(site.waiting[OTHER]) == 3
    site.site.views.known.append(views[1])
    site.outgoing([RecordSiteView(view=View(id=2, members=(OLD,)))], 1)
    assert [decode(data) for data, _ in site.waiting[OTHER]] == [Commitment(views=views)]


def test_what_waits_for_a_joiner_outlasts_the_views_before_it() -> None:
    """A site that knows a later view installs an earlier one: it still sends all that the joiner of the later needs."""
    site = linked(OLD)
    site.links.queue_max = 1
    later = SiteView(id=3, sites=(OLD, OTHER))
    site.site.views.known.append(later)
    flush = [SendToSite(to=OTHER, payload=DeliveryAsked(process=OLD.process(1), number=1))] * 3
    for each in flush:
        site.outgoing([each], 0)
    site.outgoing([RecordSiteView(view=View(id=2, members=(OLD,)))], 1)
    assert site.site.views.view == later
    assert len(site.waiting[OTHER]) == 2


def test_nothing_is_said_to_an_earlier_self() -> None:
    """A view may still contain an earlier incarnation of the machine: it gets no heartbeat."""
    site = linked(OLD)
    assert site.outgoing([SendToSite(to=OLD, payload=Heartbeat())], 0) == []
