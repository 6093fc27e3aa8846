"""When a site confirms its view to another, and which answers it counts. The site is real, and alone."""

import asyncio

import pytest
from msgspec.structs import replace

from cases.node.site.test_lease_rules import FIRST, Host, in_virtual_time
from support.lifecycle import ALL, SYSTEM, member, site
from vsync.messages import Commitment
from vsync.node.site.view_checks import ViewChecks
from vsync.node.values.frames import ViewCheck


def checks_of_the_second():
    host = Host(member(1), member(3))
    return host, ViewChecks(host.driver, SYSTEM, host)


def sent(host):
    return [(to, frame) for to, frame in host.sent if isinstance(frame, ViewCheck)]


@pytest.mark.parametrize("state", ["same view", "next view", "accepted", "ended", "other system"])
@in_virtual_time
async def test_a_site_confirms_only_the_view_in_which_it_has_accepted_nothing(state):
    host, checks = checks_of_the_second()
    if state == "next view":
        host.receive(1, Commitment(views=(FIRST, ALL)))
    elif state == "accepted":
        host.site.accepted_proposal = object
    elif state == "ended":
        host.driver.end("closed")
    checks.received(frame := ViewCheck("9-other" if state == "other system" else SYSTEM, site(3), 1, 7))
    own = checks.check()
    await asyncio.sleep(0)
    assert ((3, replace(frame, by=site(2))) in sent(host)) == (state == "same view")
    assert (own.done() and not own.result()) == (state in ("accepted", "ended"))


@in_virtual_time
async def test_only_answers_to_a_check_that_began_after_the_call_count():
    host, checks = checks_of_the_second()
    first, cancelled = checks.check(), checks.check()
    await asyncio.sleep(0)
    (_, frame), _ = sent(host)
    second = checks.check()
    cancelled.cancel()
    await asyncio.sleep(0)
    checks.received(replace(frame, site=site(2, 5), by=site(1)))
    assert not first.done()
    for number in (1, 3):
        checks.received(replace(frame, by=site(number)))
    assert (await first, await second) == (True, False)


@pytest.mark.parametrize(("answers", "is_confirmed"), [((1, 1), False), ((1, 3), True)])
@in_virtual_time
async def test_a_check_also_needs_half_of_the_listed_voters(answers, is_confirmed):
    host, checks = checks_of_the_second()
    host.driver.voters_min, check = 3, checks.check()
    await asyncio.sleep(0)
    for number in answers:
        checks.received(replace(sent(host)[0][1], by=site(number)))
    assert await check == is_confirmed
