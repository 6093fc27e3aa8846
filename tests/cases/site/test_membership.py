"""A site without a vote waits for a second opinion before it proposes to exclude a voter, but not for ever."""

from __future__ import annotations

import pytest

from vsync.messages import Change, Report
from vsync.protocols.failure_detector import BEAT, FailureDetectorMachine, Pace
from vsync.protocols.site_views import SiteViewsMachine
from vsync.site.membership import PATIENCE, Membership
from vsync.types import Address, ListedNode, NodeList, SiteView

OLDEST, VOTER, SUSPECT, THIRD, NON_VOTER = SITES = tuple(map(Address.of_site, range(1, 6)))
PACE = Pace(cap_ms=1000)
TIMEOUT_MS, TROUBLE_BEGINS_MS = PACE.cap_ms, 3000
PATIENCE_ENDS_MS = TROUBLE_BEGINS_MS + PATIENCE * TIMEOUT_MS


class Watcher:
    """The oldest site. It hears all others, until the trouble with SUSPECT begins."""

    def __init__(self, *, votes: bool = False, trouble: str = "silent") -> None:
        non_voters = {NON_VOTER} if votes else {OLDEST, NON_VOTER}
        roles = {site.site: "non-voter" if site in non_voters else "voter" for site in SITES}
        nodes = tuple(ListedNode(number=n, address=f"host:{n}", machine=str(n), role=role) for n, role in roles.items())
        self.view = SiteView(id=1, sites=SITES, nodes=NodeList(version=1, nodes=nodes))
        self.detector, self.trouble = FailureDetectorMachine(OLDEST, PACE), trouble
        self.membership = Membership(SiteViewsMachine(OLDEST, self.view, recording=False), self.detector)
        self.membership.watch(self.view, 0)

    def unconfirmed_at(self, end_ms: int) -> set[Address]:
        for now_ms in range(self.detector.now_ms + PACE.period_ms, end_ms + 1, PACE.period_ms):
            troubled = [SUSPECT] if now_ms > TROUBLE_BEGINS_MS else []
            for site in SITES[1:]:
                if site not in troubled or self.trouble != "silent":
                    self.detector.heard(site, now_ms)
            self.detector.unanswered(troubled)
            self.detector.timer_fired(BEAT, now_ms)
        return self.membership.unconfirmed()

    def hear_report(self, source: Address, at_ms: int, about: Address = SUSPECT) -> None:
        self.unconfirmed_at(at_ms)
        self.membership.message_received(source, Report(views=(self.view,), wanted=(Change(change="fail", who=about),)))


@pytest.mark.parametrize("trouble", ["silent", "answers nothing"])
def test_the_wait_for_a_second_opinion_has_an_end(trouble: str) -> None:
    watcher = Watcher(trouble=trouble)
    assert watcher.unconfirmed_at(TROUBLE_BEGINS_MS) == set()
    assert watcher.unconfirmed_at(PATIENCE_ENDS_MS - PACE.period_ms) == {SUSPECT}
    assert watcher.unconfirmed_at(PATIENCE_ENDS_MS) == set()


def test_a_voter_needs_no_second_opinion() -> None:
    """Nor does a site that is told whom to suspect."""
    watcher = Watcher(votes=True)
    assert watcher.unconfirmed_at(TROUBLE_BEGINS_MS + 2 * TIMEOUT_MS) == set()
    assert watcher.detector.suspected == {SUSPECT}
    assert Membership(watcher.membership.views, None).unconfirmed() == set()


@pytest.mark.parametrize(
    ("source", "at_ms", "about", "confirms"),
    [
        (VOTER, TROUBLE_BEGINS_MS + TIMEOUT_MS, SUSPECT, True),
        (VOTER, TROUBLE_BEGINS_MS - TIMEOUT_MS, SUSPECT, True),
        (VOTER, TROUBLE_BEGINS_MS - TIMEOUT_MS - PACE.period_ms, SUSPECT, False),
        (VOTER, TROUBLE_BEGINS_MS + TIMEOUT_MS, THIRD, False),
        (NON_VOTER, TROUBLE_BEGINS_MS + TIMEOUT_MS, SUSPECT, False),
    ],
)
def test_only_a_voters_recent_report_is_a_second_opinion(source, at_ms, about, confirms) -> None:
    watcher = Watcher()
    watcher.hear_report(source, at_ms, about)
    assert watcher.unconfirmed_at(TROUBLE_BEGINS_MS + 2 * TIMEOUT_MS) == (set() if confirms else {SUSPECT})


def test_a_report_is_kept_while_its_suspect_is_in_the_view() -> None:
    """Otherwise the site would keep one for each incarnation that has ever failed."""
    watcher, now_ms = Watcher(), TROUBLE_BEGINS_MS + TIMEOUT_MS
    for about in (SUSPECT, NON_VOTER):
        watcher.hear_report(VOTER, now_ms, about)
    watcher.membership.watch(SiteView(id=2, sites=SITES[:-1], nodes=watcher.view.nodes), now_ms)
    assert [*watcher.membership._reported_ms] == [SUSPECT]
