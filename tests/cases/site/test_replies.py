"""Direct replies use only the link, and are delivered after the site view that they name."""

import pytest

from models.runs.driven import DrivenSites
from vsync.effects import DeliverReply, Notify, SendToSite
from vsync.errors import LocalProtocolError, RemoteProtocolError
from vsync.messages import DirectReply
from vsync.types import Address

SITES = [Address.of_site(number) for number in (1, 2, 3)]
A, B, C = (site.process(1) for site in SITES)


@pytest.fixture
def sites():
    """Three sites, whose processes are in one group. The process A monitors it."""
    sites = DrivenSites(3)
    for process in (A, B, C):
        sites.ask(process, lambda site, process=process: site.start(process))
        sites.ask(process, lambda site, process=process: site.join_group(process, "g", create=True))
        sites.run(1000)
    sites.site(A).monitor_group(1, sites.site(A).group_named("g").address, owner=A)
    sites.told.clear()
    return sites


def test_a_reply_arrives_after_one_delay_and_is_not_kept(sites):
    for sender in (B, A):
        sites.ask(sender, lambda site, sender=sender: site.reply(sender, A, b"x"))
        assert sites.site(sender).unstable_messages() == 0
    sites.run(sites.latency_ms)
    assert sites.told == [(A, DeliverReply(sender=sender, data=b"x")) for sender in (A, B)]


def test_a_reply_from_a_later_view_comes_after_the_failures_of_that_view(sites):
    site = sites.site(A)
    assert site.received(B.at, DirectReply(view=2, sender=B, to=A, data=b"x")) == []
    effects, carry_out = [], sites._carry_out
    sites._carry_out = lambda who, more: carry_out(who, (effects.extend(more), more)[1])
    sites.fail(C.at)
    sites.run()
    events = [getattr(each, "effect", each) for each in effects]
    assert [type(each) for each in events if isinstance(each, Notify | DeliverReply)] == [Notify, DeliverReply]


def test_a_reply_names_its_view_and_does_not_go_to_an_excluded_site(sites):
    sites.fail(C.at)
    sites.run()
    reply = DirectReply(view=2, sender=B, to=A, data=b"x")
    assert sites.site(B).reply(B, A, b"x") == [SendToSite(to=A.at, payload=reply)]
    assert sites.site(B).reply(B, C, b"x") == []


def test_a_process_that_waits_for_a_state_gets_no_reply_before_it(sites):
    joiner = A.at.process(2)
    sites.ask(B, lambda site: site.join_group(B, "h", create=True, with_state=True))
    sites.run(1000)
    sites.ask(joiner, lambda site: [*site.start(joiner), *site.join_group(joiner, "h", with_state=True)])
    sites.run(1000)
    sites.ask(C, lambda site: site.reply(C, joiner, b"x"))
    sites.run(1000)
    reply = joiner, DeliverReply(sender=C, data=b"x")
    assert reply not in sites.told
    group = sites.site(B).group_named("h")
    sites.ask(B, lambda site: site.state_taken(B, group.address, group.view.id, ()))
    sites.run(1000)
    assert reply in sites.told


@pytest.mark.parametrize(("sender", "to"), [(C, A), (B, C), (B.at, A), (B, A.at)])
def test_a_site_speaks_only_for_its_processes_and_to_those_of_the_receiver(sites, sender, to):
    with pytest.raises(RemoteProtocolError):
        sites.site(A).received(B.at, DirectReply(view=1, sender=sender, to=to, data=b""))


@pytest.mark.parametrize(("sender", "to", "size"), [(B, C, 1), (A, B.at, 1), (A, B, 1 << 21)])
def test_an_invalid_reply_is_refused(sites, sender, to, size):
    with pytest.raises(LocalProtocolError):
        sites.site(A).reply(sender, to, bytes(size))
