"""Process groups: small cases in which requests and changes of the groups meet.

The machine as part of a whole system is tested in test_system.py.

Spec: Groups.
"""

from __future__ import annotations

import pytest

from vsync.effects import ForProcess, MulticastToSites, Refuse
from vsync.messages import (
    AddMember,
    CreateGroup,
    EnrolProcess,
    FailProcess,
    GroupChange,
    JoinAsked,
    JoinRefused,
    LeaveGroup,
)
from vsync.protocols.groups import IS_MEMBER, GroupsMachine
from vsync.requests import Joining
from vsync.sim.environment import moves
from vsync.sim.world import World
from vsync.types import Address, Kind, View

ONE, TWO, THREE = (Address.of_site(number) for number in (1, 2, 3))
A, B, C = ONE.process(1), TWO.process(1), THREE.process(1)
G, H = (Address(1, 1, number, Kind.GROUP) for number in (1, 2))


def machine(who: Address, *changes: GroupChange) -> GroupsMachine:
    """The process groups of one of three sites, after these changes; all newcomers are welcomed."""
    groups = GroupsMachine(who, recording=False)
    groups.bootstrap(View(id=1, members=(ONE, TWO, THREE)))
    groups.start(who.process(1))
    for change in changes:
        change_and_welcome(groups, change)
    return groups


def change_and_welcome(groups: GroupsMachine, change: GroupChange) -> None:
    groups.apply_changes((change,))
    groups.receive_welcome(tuple(groups.newcomers.unwelcomed))


def creation(group: Address, process: Address) -> CreateGroup:
    return CreateGroup(group=group, name="g", credentials="", process=process)


def joining(process: Address) -> Joining:
    return Joining(process=process, name="g", credentials="", create=False, with_state=False)


def at_once(kind: str, to: frozenset[Address]) -> bool:
    return True


def asked(groups: GroupsMachine) -> list[frozenset[Address]]:
    """The sites that get a request to join, of all requests that may begin now."""
    found = []
    while (effects := groups.take_up(may_begin=at_once)) is not None:
        found += [e.to for e in effects if isinstance(e, MulticastToSites) and isinstance(e.content, JoinAsked)]
    return found


def test_who_asks_twice_has_asked_once() -> None:
    """A request to join is not repeated while an equal one waits."""
    groups = machine(THREE, creation(G, A))
    groups.request(joining(C))
    groups.request(joining(C))
    assert asked(groups) == [frozenset({ONE})]


def test_each_site_that_comes_into_the_group_is_asked() -> None:
    """A site that gets its first member later is told of a waiting request, but only once."""
    groups = machine(THREE, creation(G, A))
    groups.request(joining(C))
    assert asked(groups) == [frozenset({ONE})]
    groups.apply_changes((AddMember(group=G, process=B),))
    assert asked(groups) == [frozenset({TWO})]
    groups.apply_changes((LeaveGroup(group=G, process=A),))
    groups.apply_changes((AddMember(group=G, process=A),))
    assert asked(groups) == []


def test_a_site_without_members_keeps_what_it_was_asked() -> None:
    """A site keeps a request when its members leave, because it may have the oldest member again."""
    groups = machine(ONE, creation(G, A), AddMember(group=G, process=B))
    groups.receive_request(C, G, JoinAsked(group=G, process=C, credentials=""))
    groups.apply_changes((LeaveGroup(group=G, process=A),))
    assert groups.asked
    change_and_welcome(groups, AddMember(group=G, process=A))
    groups.apply_changes((LeaveGroup(group=G, process=B),))
    groups.take_up(may_begin=at_once)
    assert groups.changes == [AddMember(group=G, process=C)]


def test_a_refusal_answers_one_request_at_every_site() -> None:
    """A refusal also answers a request that arrives later, unless that has other credentials."""
    refusal = JoinRefused(group=G, process=C, credentials="barley", reason="")
    for credentials, waits in (("barley", False), ("sesame", True)):
        groups = machine(TWO, creation(G, A), AddMember(group=G, process=B))
        groups.receive_request(C, G, JoinAsked(group=G, process=C, credentials=credentials))
        groups.apply_changes((refusal,))
        assert bool(groups.asked) == waits


def test_who_fails_neither_founds_nor_joins_in_the_same_changes() -> None:
    """A process that fails does not found or join a group in the same step, in any order of the changes."""
    groups = machine(ONE)
    groups.apply_changes((creation(G, B), FailProcess(process=B)))
    assert groups.directory == {}
    groups.apply_changes((creation(G, A),))
    groups.apply_changes((FailProcess(process=B), AddMember(group=G, process=B)))
    assert groups.directory[G].view == View(id=1, members=(A,))


def test_who_leaves_does_not_come_back_in_the_same_view() -> None:
    """A process that leaves and is added by a stale request in the same step is not in the next view."""
    leave, add = LeaveGroup(group=G, process=B), AddMember(group=G, process=B)
    for changes in ((leave, add), (add, leave)):
        groups = machine(ONE, creation(G, A), AddMember(group=G, process=B))
        groups.apply_changes(changes)
        assert groups.directory[G].view == View(id=3, members=(A,))


def test_a_name_is_free_in_the_view_after() -> None:
    """The first of two creators gets the name of a group, and only after a former group of this name is gone."""
    groups = machine(ONE)
    groups.apply_changes((creation(G, A), creation(H, B)))
    assert set(groups.directory) == {G}
    groups.apply_changes((LeaveGroup(group=G, process=A), creation(H, B)))
    assert groups.directory == {}
    groups.apply_changes((creation(H, B),))
    assert set(groups.directory) == {H}


def test_a_site_that_crashes_while_it_kills_takes_the_members_with_it() -> None:
    """If a site crashes before it tells its members of a kill, they are still in no later view."""
    world = World(recording=False)
    world.make(moves.Bootstrap(sites=(ONE,)))
    world.make(moves.StartProcess(process=A))
    world.make(moves.JoinGroup(process=A, name="g", create=True))
    assert world.memberships() == [(A, G)]
    world.make(moves.CrashDuring(site=ONE, effects=0))
    world.make(moves.KillGroup(process=A, group=G))
    assert A in world.gone
    assert world.memberships() == []


@pytest.mark.parametrize("is_late", [False, True], ids=["with its creation", "before its creation"])
def test_a_join_is_answered_once_if_a_member_adds_the_process_meanwhile(is_late: bool) -> None:
    """The process has set out to create the group, and another one was faster."""
    groups = machine(TWO)
    groups.request(Joining(process=B, name="g", credentials="", create=True, with_state=True))
    groups.take_up(may_begin=at_once)
    (own,) = groups.take_up(may_begin=at_once)[0].content.changes
    groups.apply_changes((creation(G, A),))
    enrol = EnrolProcess(group=G, process=B, by=A)
    effects = [
        each for step in ([(enrol,), (own,)] if is_late else [(enrol, own)]) for each in groups.apply_changes(step)
    ]
    effects += groups.take_up(may_begin=at_once) or []
    told = [each.effect for each in effects if isinstance(each, ForProcess) and isinstance(each.effect, Refuse)]
    assert told == [Refuse(name="g", reason=IS_MEMBER)]
