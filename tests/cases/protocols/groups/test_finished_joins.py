"""A join that has succeeded is never tried again, whatever its process does later."""

import pytest

from vsync.effects import ForProcess, MulticastToSites, Refuse
from vsync.messages import EnrolProcess, LeaveGroup, Message, Stamp
from vsync.protocols.groups import NAME_IN_USE, GroupsMachine
from vsync.requests import Changing, Creating, Joining
from vsync.types import Address, MessageId, View

SITE = Address.of_site(1)
P, Q = SITE.process(1), SITE.process(2)


def run(site, *requests, until=lambda: False):
    """Let the only site carry out these requests, and return its effects."""
    for request in requests:
        site.request(request)
    effects = []
    while not until() and (taken := site.take_up(may_begin=lambda kind, to: True)) is not None:
        effects += taken
        for sent in [each for each in taken if isinstance(each, MulticastToSites)]:
            stamp = Stamp(kind=sent.kind, after=frozenset(), clock=0, epoch=0)
            message = Message(id=MessageId(SITE, len(effects)), view=1, payload=sent.content, to=sent.to, stamp=stamp)
            effects += site.delivered(message) + site.epoch_over()
    return effects


def after_p_has_left(*members):
    """A site at which these processes have joined g in turn, and P has left it again; and the address of g."""
    site = GroupsMachine(SITE, recording=False)
    site.bootstrap(View(id=1, members=(SITE,)))
    site.start(P)
    site.start(Q)
    for p in members:
        run(site, Joining(process=p, name="g", credentials="", create=True, with_state=False))
    g = site.lookup("g").address
    run(site, Changing(process=P, change=LeaveGroup(group=g, process=P)))
    return site, g


@pytest.mark.parametrize("members", [(P, Q), (Q, P)], ids=["creator", "joiner"])
def test_an_undone_enrolment_does_not_repeat_an_earlier_join(members):
    """Q adds P again, and crashes before the welcome. P has not asked this time, so it does not create the group."""
    site, g = after_p_has_left(*members)
    enrol = Changing(process=Q, change=EnrolProcess(group=g, process=P, by=Q))
    run(site, enrol, until=lambda: site.groups_of(P))
    site.process_crashed(Q)
    run(site)
    assert site.lookup("g") is None


def test_a_creation_that_comes_second_is_refused_although_an_earlier_join_has_created_that_name():
    """Only a call to join may join the winner's group instead."""
    site, _ = after_p_has_left(P)
    effects = run(site, *(Creating(process=p, name="g", credentials="") for p in (Q, P)))
    assert ForProcess(process=P, effect=Refuse(name="g", reason=NAME_IN_USE)) in effects
