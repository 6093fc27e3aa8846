"""What drives the lease machine: frames, timers, and the signs that a site has ended. The site is real, and alone."""

import asyncio
import math
from collections import Counter, defaultdict
from functools import wraps

import pytest

from support.lifecycle import ALL, SYSTEM, hello, member, settings_of, site, view, votes
from vsync.actions import ActionTaken
from vsync.messages import Commitment, Interrogation, ViewProposal
from vsync.node.host.log import Log
from vsync.node.host.metrics import Histogram
from vsync.node.lifecycle.roster import Roster
from vsync.node.net.peers import Peers
from vsync.node.site.driver import Driver
from vsync.node.site.leases import Leases
from vsync.node.values.frames import LeaseGrant, LeaseRequest, LeaseReturn, Remembered
from vsync.testing.virtual_loop import VirtualLoop

FIRST = view(1, 1, 2, 3)


class Host:
    """Node 2, as the host and the peers of its site. It keeps the frames that it should send."""

    hello_of = Peers.hello_of

    def __init__(self, *hellos, first=FIRST, **settings):
        self.settings = settings_of(2, failure_seconds=60, **settings)
        self.log, self.counts, self.latencies = Log(""), Counter(), defaultdict(Histogram)
        self.roster, self.hello, self.others = Roster(self.settings), member(2), (1, 3)
        self.last, self.refused, self.sent = {each.number: each for each in hellos}, set(), []
        self.steps, self.written = [], 0
        self.driver = Driver(site(2), first, self, None)
        self.driver.recorder = self if self.settings.steps else None
        self.site, self.began_ms = self.driver.site, self.driver.now_ms()
        self.leases = Leases(self.driver, SYSTEM, self, self.settings)
        if first:
            self.driver.do(self.site.bootstrap(self.began_ms))

    def ignore(self, *arguments, **keywords):
        return True

    send_datagram = reconsider = review = store_votes = ignore

    def recorded_leases(self, machine):
        def request_received(request, method=machine.request_received):
            effects = method(request)
            self.steps += [each.name for each in effects if isinstance(each, ActionTaken)]
            return effects

        machine.request_received = request_received
        return machine

    def write(self):
        self.written = len(self.steps)

    def send_back(self, number, frame):
        assert self.written == len(self.steps)
        self.sent.append((number, frame))

    def answers(self, frame):
        self.sent.clear()
        self.leases.received(frame)
        return self.sent

    def receive(self, number, message):
        self.driver.do(self.site.received(site(number), message, self.driver.now_ms()))

    def request(self, number=2, system=SYSTEM, lease_ms=800):
        return LeaseRequest(system, site(number), 1, self.began_ms, lease_ms)

    def may_exclude_the_third(self):
        self.driver.do(self.site.suspect(site(3), self.driver.now_ms()))
        self.leases.review(())
        return site(3) in self.site.excludable()


def in_virtual_time(test):
    @wraps(test)
    def run(**arguments):
        with asyncio.Runner(loop_factory=VirtualLoop) as runner:
            errors = []
            runner.get_loop().set_exception_handler(lambda _, context: errors.append(context))
            runner.run(test(**arguments))
            assert not errors

    return run


@in_virtual_time
async def test_a_site_is_active_from_a_grant_until_the_moment_at_which_the_lease_ends():
    host = Host()
    await asyncio.sleep(0.05)
    host.receive(1, Commitment(views=(FIRST, ALL)))
    host.leases.review(())
    request = host.sent[-1][1]
    assert (request.view, host.driver.is_active) == (2, False)
    host.leases.received(LeaseGrant(site(1), request))
    assert (host.driver.is_active, host.leases.granted_since(-1)) == (True, [site(2), site(1)])
    host.driver.step = host.ignore  # or the timers of the site would notice the end, too
    await asyncio.sleep(0.79)
    assert host.driver.is_active
    await asyncio.sleep(0.02)
    assert not host.driver.is_active


@in_virtual_time
async def test_a_site_asks_four_times_in_a_lease_until_it_ends_and_then_returns_it():
    host = Host()
    host.sent.clear()
    await asyncio.sleep(0.81)
    assert [number for number, _ in host.sent] == [1, 3] * 4
    host.driver.end("closed")
    assert not host.answers(host.request(1))
    host.leases.review([site(3)])
    await asyncio.sleep(1)
    host.leases.release_lease()
    assert (host.sent, host.site.spared()) == ([(n, LeaseReturn(SYSTEM, site(2))) for n in (1, 3)], set())


@in_virtual_time
async def test_frames_of_another_system_or_for_another_site_are_ignored():
    host = Host()
    assert not host.answers(host.request(1, "9-other"))
    for request in (host.request(2, "9-other"), host.request(3)):
        host.leases.received(LeaseGrant(site(1), request))
    host.leases.received(LeaseReturn("9-other", site(3)))
    assert not (host.driver.is_active)
    assert not (host.latencies)
    assert not (host.may_exclude_the_third())
    host.leases.received(LeaseGrant(site(1), host.request()))
    host.leases.received(LeaseReturn(SYSTEM, site(3)))
    assert host.latencies
    assert host.may_exclude_the_third()


@in_virtual_time
async def test_a_site_without_a_view_keeps_a_request_for_later():
    host = Host(first=None)
    host.leases.review(())
    assert not host.answers(host.request(1))
    assert site(1) in host.leases.machine.waiting


@in_virtual_time
async def test_a_grant_is_recorded_before_it_is_sent_and_none_follows_a_vote():
    host = Host(steps=True, trace="unused")
    assert host.answers(request := host.request(1)) == [(1, LeaseGrant(site(2), request))]
    assert host.steps[-1:] == ["Lease!Grant"]
    host.receive(1, ViewProposal(views=(FIRST,), proposal=votes(FIRST, ALL).accepted))
    assert not host.answers(request)


@pytest.mark.parametrize(("announced_ms", "asked_ms", "seconds"), [(100, 100, 0.84), (2000, 100, 2.1), (0, 2000, 2.1)])
@in_virtual_time
async def test_a_site_is_kept_for_the_longest_lease_that_it_may_hold(announced_ms, asked_ms, seconds):
    host = Host(member(3, lease_ms=announced_ms))
    host.leases.received(host.request(3, lease_ms=asked_ms))
    await asyncio.sleep(seconds - 0.01)
    assert not host.may_exclude_the_third()
    await asyncio.sleep(0.02)
    assert host.may_exclude_the_third()


@pytest.mark.parametrize("trusted", [True, False])
@pytest.mark.parametrize(
    ("before", "after", "has_ended"),
    [
        ([], "refused", True),
        ([], member(3, incarnation=2), True),
        ([], hello(3, remembered=Remembered(SYSTEM, (site(3),), None)), True),
        ([member(3)], hello(3, attempt="another"), True),
        ([member(3)], member(3), False),
        ([member(3)], None, False),
        ([], member(3, incarnation=2, system="9-other"), False),
        ([hello(3, attempt="earlier")], member(3), False),
    ],
)
@in_virtual_time
async def test_only_a_trusted_sign_of_its_end_cuts_the_promise_to_a_site_short(before, after, has_ended, trusted):
    host = Host(*before, trust_refusals=trusted)
    host.refused, host.last = ({3}, {}) if after == "refused" else (set(), {3: after} if after else {})
    assert host.may_exclude_the_third() == (has_ended and trusted)


@in_virtual_time
async def test_a_review_resumes_the_agreement_and_passes_on_who_is_spared():
    host = Host()
    host.receive(1, ViewProposal(views=(FIRST,), proposal=votes(FIRST, view(2, 1, 2)).accepted))
    host.receive(1, Commitment(views=(FIRST, ALL)))
    host.leases.review([site(3)])
    assert (host.site.agreed_view(), host.site.spared()) == (FIRST, {site(3)})
    host.receive(3, Interrogation(views=(FIRST,), ballot=3))
    host.leases.review([site(3)])
    assert host.site.agreed_view() == ALL


@in_virtual_time
async def test_a_review_without_news_gives_the_site_no_input():
    """Each input leads to a step, and each step of an inactive site to a review."""
    host = Host()
    host.driver.do = lambda _: pytest.fail("the site has got an input")
    host.leases.review(())


@in_virtual_time
async def test_a_bound_site_is_not_active_alone_and_changes_no_list_unless_it_is_forced():
    host = Host(first=view(1, 2))
    assert host.driver.lease_ends_ms == math.inf
    host.driver.voters_min = 2
    for host.driver.is_forced, required in ((False, 2), (True, 0)):
        host.leases.review(())
        assert (host.site.views.voters_min, host.driver.lease_ends_ms) == (required, host.began_ms + 800)


@in_virtual_time
async def test_no_timer_outlasts_a_site():
    loop, times = asyncio.get_running_loop(), []
    call_at = loop.call_at
    loop.call_at = lambda when, *rest, **named: times.append(when) or call_at(when, *rest, **named)
    Host(first=view(1, 2)).driver.end("closed")
    await asyncio.sleep(100)
    assert max(times) <= loop.time()
