"""A site that nobody knows any more is told so by whoever runs on the hosts that it knows.

Spec: SiteViews (Dismiss, NobodyStrandedProp).
"""

from __future__ import annotations

import pytest

from models.runs.driven import DrivenSites
from vsync.effects import Cease, SendToSite
from vsync.messages import Commitment
from vsync.protocols.failure_detector import BEAT, Pace
from vsync.protocols.site_views import SiteViewsMachine
from vsync.types import Address, SiteView

OTHERS = [Address.of_site(machine, incarnation) for machine in (1, 2, 3) for incarnation in (1, 2, 3)]
FOURTH, RETURNED = Address.of_site(4), Address.of_site(4, 2)


def restart(sites: DrivenSites, hosts=(1, 2, 3)) -> None:
    """Restart these hosts, one after the other."""
    for old in [site for site in sites.linked if site.site in hosts]:
        del sites.linked[old]
        sites.begin(Address.of_site(old.site, old.incarnation + 1))
        sites.run(2000)


def isolate(sites: DrivenSites, others=OTHERS) -> None:
    sites.cut.update(pair for other in others for pair in ((FOURTH, other), (other, FOURTH)))


def in_one_view(sites: DrivenSites) -> bool:
    views = [linked.site.views.view for linked in sites.linked.values()]
    return all(view and set(view.sites) == set(sites.linked) for view in views)


def shuts_down_and_returns(sites: DrivenSites) -> None:
    """When the cut ends, the fourth site shuts down; its successor joins through the sites that it was shown."""
    stranded = sites.site(FOURTH)
    sites.cut.clear()
    sites.run(10_000)
    assert stranded.ceased
    sites.begin(RETURNED, stranded.contacts)
    sites.run(2000)
    assert len(sites.linked) == 4
    assert in_one_view(sites)


@pytest.mark.parametrize("rounds", [1, 2])
@pytest.mark.parametrize("hears_joiners", [False, True])
def test_a_site_whose_peers_were_all_replaced_shuts_down(rounds: int, hears_joiners: bool) -> None:
    """That is so, too, if it has heard the new incarnations ask to join, and has ended its links with the old ones."""
    sites = DrivenSites(4, pace=Pace())
    isolate(sites)
    sites.run(3000)
    if hears_joiners:
        sites.cut -= {(other, FOURTH) for other in OTHERS if other.incarnation == 2}
    for _ in range(rounds):
        restart(sites)
    shuts_down_and_returns(sites)


@pytest.mark.parametrize("admitted", [False, True])
def test_a_joiner_whose_contacts_were_all_replaced_shuts_down(admitted: bool) -> None:
    """It may have been in a view meanwhile, without knowing: so it does not ask the new incarnations itself."""
    sites = DrivenSites(3, pace=Pace())
    if not admitted:
        isolate(sites)
    sites.begin(FOURTH)
    isolate(sites)
    sites.run(3000)
    restart(sites)
    shuts_down_and_returns(sites)


def joiner_with_one_contact_left() -> DrivenSites:
    """Two contacts are of the past, and the third is partitioned."""
    sites = DrivenSites(3, pace=Pace())
    contacts = tuple(sites.linked)
    restart(sites, (1, 2))
    isolate(sites, contacts)
    sites.begin(FOURTH, contacts)
    sites.run(1000)
    return sites


def test_a_joiner_waits_while_one_of_its_contacts_is_in_the_view() -> None:
    """It joins when the cut ends."""
    sites = joiner_with_one_contact_left()
    sites.cut.clear()
    sites.run(10_000)
    assert FOURTH in sites.linked
    assert in_one_view(sites)


def test_a_joiner_learns_that_its_last_contact_is_gone_for_good() -> None:
    """Those who have dismissed it before do so again in their next view."""
    sites = joiner_with_one_contact_left()
    del sites.linked[Address.of_site(3)]
    sites.run(10_000)
    assert FOURTH not in sites.linked


def test_a_site_that_has_only_lost_its_majority_keeps_what_it_has() -> None:
    """Two of three hosts restart at once. They are in no view, and dismiss nobody."""
    sites = DrivenSites(3, pace=Pace())
    for machine in (1, 2):
        del sites.linked[Address.of_site(machine)]
    for machine in (1, 2):
        sites.begin(Address.of_site(machine, 2))
    sites.run(10_000)
    assert len(sites.linked) == 3


def test_a_joiner_that_was_in_a_forgotten_view_is_told_so() -> None:
    """Its contact will never admit it again, and has no view left that shows why."""
    first, second = Address.of_site(1), Address.of_site(2)
    views = [SiteView(id=k, sites=(first, second, FOURTH) if k == 2 else (first, second)) for k in (1, 2, 3, 4)]
    contact, joiner = SiteViewsMachine(second, views[0]), SiteViewsMachine(FOURTH)
    joiner.join((second,))
    contact.message_received(first, Commitment(views=tuple(views)))
    contact.view_installed(4)
    (sent,) = [effect for effect in contact.heard(FOURTH) if isinstance(effect, SendToSite)]
    assert Cease() in joiner.message_received(second, sent.payload)
    assert not contact.heard(FOURTH), "once in a view is enough"


@pytest.mark.parametrize("hosts", [(1, 2, 4), (4, 5, 6)])
def test_a_system_that_is_bootstrapped_again_is_not_dismissed_by_the_old_one(hosts) -> None:
    """The third site is left in view 2 without a majority. That is a higher number than the new sites have."""
    sites = DrivenSites(4, pace=Pace())
    for gone in ((4,), (1, 2)):
        for machine in gone:
            del sites.linked[Address.of_site(machine)]
        sites.run(3000)
    initial = tuple(Address.of_site(machine, 2) for machine in hosts)
    sites.bootstrap(initial)
    sites.run(20_000)
    assert sites.linked.keys() >= set(initial)


def test_a_site_that_has_shut_down_ignores_its_timer() -> None:
    """The timer was set before the exclusion. It must cause no heartbeat, and must not be set again."""
    sites = DrivenSites(4, pace=Pace())
    excluded = sites.site(FOURTH)
    isolate(sites)
    sites.run(3000)
    sites.cut.clear()
    sites.run(3000)
    assert excluded.ceased
    assert excluded.timer_fired(BEAT, sites.now_ms) == []
