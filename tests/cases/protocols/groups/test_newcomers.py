"""A process that joins a group is told of it when an older member has installed the view with it, and welcomes it.

Spec: Groups (``unwelcomed``, ``waiting``).
"""

from __future__ import annotations

from copy import deepcopy

import pytest

from support.drivers import settle
from vsync.effects import GroupViewInstalled, MulticastToSites, NeverJoined
from vsync.messages import (
    AddMember,
    CreateGroup,
    FailProcess,
    LeaveGroup,
    Message,
    ProcessMessage,
    Welcome,
    WelcomeLeft,
)
from vsync.node.site.old_recordings import restore_bugs_of_groups
from vsync.protocols.groups import GroupsMachine
from vsync.protocols.groups.newcomers import Newcomers, as_known
from vsync.protocols.state_transfer import Limits
from vsync.requests import Changing, Joining, Multicasting
from vsync.sim.environment import moves
from vsync.sim.world import Line, World
from vsync.symbol_table import as_message
from vsync.types import Address, Kind, MessageId, View

ONE, TWO, THREE = (Address.of_site(number) for number in (1, 2, 3))
A, B, C = ONE.process(1), TWO.process(1), THREE.process(1)
G, H = Address(1, 1, 1, Kind.GROUP), Address(3, 1, 1, Kind.GROUP)


LEAVES = Changing(process=B, change=LeaveGroup(group=G, process=B))


def at_once(kind: str, to: frozenset[Address]) -> bool:
    return True


class Run:
    """A creates g, C creates h, and B asks to join g; ``events`` has what the processes see."""

    def __init__(self) -> None:
        self.events: list[Line] = []
        self.world = World(recording=False, on_line=self.events.append, limits=Limits(bulk_bytes_min=0))
        self.world.make(moves.Bootstrap(sites=(ONE, TWO, THREE)))
        for process in (A, B, C):
            self.world.make(moves.StartProcess(process=process))
        for process, name in ((A, "g"), (C, "h")):
            self.world.make(moves.JoinGroup(process=process, name=name))
            settle(self.world)

    def seen_by(self, process: Address) -> list[str]:
        """What a process has seen, in short."""
        return [
            f"{line['event']} {line.get('message', line.get('group', ''))}".strip()
            for line in self.events
            if line.get("process") == str(process) and line["event"] in ("install", "deliver", "leave")
        ]

    def join_without_a_welcome(self, process: Address) -> None:
        """Let a process join g, up to the moment in which its site waits for the welcome."""
        self.world.make(moves.JoinGroup(process=process, name="g"))
        while (G, process) not in self.world.sites[process.at].groups.newcomers.unwelcomed:
            assert settle(self.world, rounds=1)

    def lose_site_one(self) -> None:
        """Let the first site crash, with all that is in flight from it."""
        lost = tuple((site, self.world.network.waiting(ONE, site)) for site in (TWO, THREE))
        self.world.make(moves.CrashSite(site=ONE, lost=tuple(each for each in lost if each[1])))
        for site in (TWO, THREE):
            self.world.make(moves.Suspect(site=site, suspected=ONE))
        settle(self.world)


@pytest.fixture
def run() -> Run:
    return Run()


def test_an_older_member_installs_the_view_first(run: Run) -> None:
    """The newcomer sees its first view after the member that was there before it."""
    run.events.clear()
    run.world.make(moves.JoinGroup(process=B, name="g"))
    settle(run.world)
    installs = [line["process"] for line in run.events if line["event"] == "install"]
    assert installs == [str(A), str(B)]


def test_a_newcomer_without_a_welcome_has_never_been_in_the_group(run: Run) -> None:
    """If all older members fail, the newcomer creates the group again, and sees nothing of the one that is gone."""
    run.join_without_a_welcome(B)
    run.lose_site_one()
    group = run.world.sites[TWO].groups.lookup("g")
    assert group is not None
    assert (group.address.site, group.view.members) == (TWO.site, (B,))
    assert run.seen_by(B) == [f"install {group.address}"]


def test_a_newcomer_without_a_welcome_keeps_what_is_sent_to_itself(run: Run) -> None:
    """Of the messages that wait, it gets those that name it, or another group of its own."""
    run.world.make(moves.JoinGroup(process=B, name="h"))
    settle(run.world)
    run.join_without_a_welcome(B)
    for to in ((G,), (G, B), (G, H)):
        run.world.make(moves.Multicast(process=C, to=to, payload="x"))
    run.lose_site_one()
    assert [seen for seen in run.seen_by(B) if seen.startswith("deliver")] == [f"deliver {C}:2", f"deliver {C}:3"]


def machine(who: Address, *members: Address, is_old: bool = False) -> GroupsMachine:
    """The groups of one of three sites: A has created g, and these have joined; nobody has welcomed the last."""
    groups = GroupsMachine(who, recording=False)
    if is_old:
        restore_bugs_of_groups(groups)
    groups.bootstrap(View(id=1, members=(ONE, TWO, THREE)))
    groups.start(who.process(1))
    groups.apply_changes((CreateGroup(group=G, name="g", credentials="", process=A),))
    for process in members:
        groups.receive_welcome(tuple(groups.newcomers.unwelcomed))
        groups.apply_changes((AddMember(group=G, process=process),))
    return groups


def test_a_killed_newcomer_without_a_welcome_is_told_nothing_of_the_group() -> None:
    """What came to it as a member is taken back, although it has to stop."""
    groups = machine(TWO, B)
    message = ProcessMessage(id=MessageId(C, 1), kind="cbcast", to=(G,), payload=as_message("x"))
    groups.deliver(message)
    groups.kill(G)
    effects = groups.apply_changes((FailProcess(process=A),))
    assert NeverJoined(process=B, group=G, lost=frozenset({message.id})) in effects


def test_a_change_that_undoes_two_joins_takes_back_what_came_through_either_group() -> None:
    """A is the only older member of g and h, and fails before it has welcomed B in either."""
    groups = machine(TWO)
    groups.apply_changes((CreateGroup(group=H, name="h", credentials="", process=A),))
    groups.apply_changes((AddMember(group=G, process=B), AddMember(group=H, process=B)))
    lists = ((G,), (H,), (G, H), (H, B))
    messages = [
        ProcessMessage(id=MessageId(C, n), kind="cbcast", to=to, payload=as_message("x"))
        for n, to in enumerate(lists, 1)
    ]
    for message in messages:
        groups.deliver(message)
    effects = groups.apply_changes((FailProcess(process=A),))
    lost = {id for effect in effects if isinstance(effect, NeverJoined) for id in effect.lost}
    assert lost == {message.id for message in messages[:3]}
    assert not groups.newcomers.reached


def test_an_undone_join_takes_back_nothing_of_an_earlier_membership() -> None:
    """B gets a message as a member of g, while it waits in h. It leaves g, and comes back."""
    groups = machine(TWO, B)
    groups.receive_welcome(((G, B),))
    groups.apply_changes((CreateGroup(group=H, name="h", credentials="", process=A),))
    groups.apply_changes((AddMember(group=H, process=B),))
    groups.deliver(ProcessMessage(id=MessageId(C, 1), kind="cbcast", to=(G,), payload=as_message("x")))
    groups.apply_changes((LeaveGroup(group=G, process=B),))
    groups.apply_changes((AddMember(group=G, process=B),))
    effects = groups.apply_changes((FailProcess(process=A),))
    assert [effect.lost for effect in effects if isinstance(effect, NeverJoined)] == [frozenset(), frozenset()]


@pytest.mark.parametrize(("is_old", "left"), [(False, {B}), (True, set())])
def test_a_newcomer_whose_group_ends_has_not_failed(is_old: bool, left: set[Address]) -> None:
    """Older releases said that it had, and their recordings replay as they were."""
    effects = machine(TWO, B, is_old=is_old).apply_changes((FailProcess(process=A),))
    assert [each.left for each in effects if isinstance(each, GroupViewInstalled)] == [left]


def test_a_member_welcomes_only_whom_it_has_seen_in_a_view() -> None:
    """A site that has heard of the newcomer with the directory does not know which view has added it."""
    earlier, directory = machine(ONE).directory[G], machine(ONE, B).directory
    newcomers = Newcomers()
    newcomers.update(frozenset({(G, B)}))
    assert newcomers.able(directory, {A}, as_known) == ((G, B),)
    assert newcomers.able(directory, {A}, lambda group, process: earlier) == ()
    assert newcomers.able(directory, {B}, as_known) == (), "nobody welcomes itself"


def test_a_site_keeps_the_view_of_a_join_only_while_the_newcomer_waits() -> None:
    welcomed, failed = machine(ONE, B), machine(ONE, B)
    assert welcomed.newcomers.joined_in == {(G, B): 2}
    welcomed.receive_welcome(((G, B),))
    failed.apply_changes((FailProcess(process=B),))
    assert welcomed.newcomers.joined_in == failed.newcomers.joined_in == {}


def test_a_site_whose_member_leaves_does_not_wait_for_its_turn() -> None:
    """Else it could never leave, if others join again and again."""
    groups = machine(TWO, B, C)
    assert groups.take_up(may_begin=at_once) is None, "it is the turn of the oldest member's site"
    groups.request(LEAVES)
    welcome, leave = (groups.take_up(may_begin=at_once) for _ in range(2))
    assert [each.content for each in welcome if isinstance(each, MulticastToSites)] == [Welcome(newcomers=((G, C),))]
    assert leave == []
    assert groups.changes == [LEAVES.change]


def test_a_welcome_waits_until_a_new_site_has_the_directory() -> None:
    """If it overtook the directory, that site would take the newcomer to be waiting for ever."""
    groups = machine(TWO, B, C)
    groups.request(LEAVES)
    groups.site_view_installed(View(id=2, members=(ONE, TWO, THREE, Address.of_site(4))))
    assert groups.take_up(may_begin=at_once) is None
    groups.inform(())
    assert groups.take_up(may_begin=at_once)[-1].content == Welcome(newcomers=((G, C),))


def test_a_site_is_not_idle_while_it_has_to_ask_a_further_site() -> None:
    """The group has got a member there, which may come to decide on the join."""
    groups = machine(TWO)
    groups.request(Joining(process=B, name="g", credentials="", create=False, with_state=False))
    groups.take_up(may_begin=at_once)
    groups.apply_changes((AddMember(group=G, process=C),))
    groups.receive_welcome(((G, C),))
    assert not groups.is_idle()
    assert groups.take_up(may_begin=at_once)[0].to == {THREE}


def test_nothing_overtakes_a_leave_that_waits_for_a_welcome() -> None:
    """The requests of a process are carried out in order."""
    groups = machine(TWO, B, C)
    groups.request(LEAVES)
    groups.request(Multicasting(process=B, to=(G,), kind="cbcast", payload=as_message("x"), cached=()))
    assert groups.next_request() is None


def test_a_leave_does_not_wait_for_the_newcomers_of_another_group() -> None:
    groups = machine(TWO, B, C)
    groups.apply_changes((CreateGroup(group=H, name="h", credentials="", process=B),))
    groups.request(leaving := Changing(process=B, change=LeaveGroup(group=H, process=B)))
    assert groups.next_request() == leaving


def test_the_turn_returns_to_the_oldest_site_when_the_directory_changes() -> None:
    """Its member may have stopped waiting."""
    groups = machine(TWO, B, C)
    groups.delivered(Message(id=MessageId(ONE, 1), view=1, payload=WelcomeLeft(groups=(G,))))
    groups.apply_changes((CreateGroup(group=H, name="h", credentials="", process=C),))
    assert groups.take_up(may_begin=at_once) is None


def test_a_site_remembers_how_messages_came_only_while_their_receiver_waits() -> None:
    """B waits in two groups and C in one. Each loses what came to it only in the group that it was never in."""
    newcomers = Newcomers()
    newcomers.update(frozenset({(G, B), (H, B), (G, C)}))
    in_g, in_h = (
        ProcessMessage(id=MessageId(A, n), kind="cbcast", to=to, payload=as_message("x"))
        for n, to in ((1, (G,)), (2, (G, H)))
    )
    for process, message, groups in ((A, in_g, [G]), (B, in_g, [G]), (B, in_h, [G, H]), (C, in_h, [G])):
        newcomers.delivered(process, message, groups)
    newcomers.welcomed([(H, B)])
    newcomers.update(frozenset({(G, C)}))
    assert newcomers.dismiss((G, B))[0] == {in_g.id}
    assert deepcopy(newcomers).dismiss((G, C))[0] == {in_h.id}
    assert not deepcopy(newcomers).dismiss((H, B))[0]
    newcomers.welcomed([(G, C)])
    assert not newcomers.reached


def test_a_message_is_lost_with_the_last_join_that_brought_it_whoever_else_is_welcomed() -> None:
    newcomers = Newcomers()
    newcomers.update(frozenset({(G, B), (H, B), (G, C)}))
    message = ProcessMessage(id=MessageId(A, 1), kind="cbcast", to=(G, H), payload=as_message("x"))
    newcomers.delivered(B, message, [G, H])
    newcomers.welcomed([(G, C)])
    assert newcomers.dismiss((G, B))[0] == set()
    assert newcomers.dismiss((H, B))[0] == {message.id}


def test_a_process_that_stops_is_forgotten_and_other_newcomers_are_not() -> None:
    groups, other = machine(TWO), TWO.process(2)
    groups.start(other)
    for process in (B, other):
        groups.request(Joining(process=process, name="g", credentials="", create=False, with_state=False))
        groups.take_up(may_begin=at_once)
    groups.apply_changes((AddMember(group=G, process=B), AddMember(group=G, process=other)))
    groups.deliver(ProcessMessage(id=MessageId(C, 1), kind="cbcast", to=(G,), payload=as_message("x")))
    groups.process_crashed(B)
    assert groups.newcomers.dismiss((G, B)) == (frozenset(), None)
    lost, request = groups.newcomers.dismiss((G, other))
    assert lost == {MessageId(C, 1)}
    assert request is not None
    assert request.process == other


def test_a_member_may_take_in_its_successor_and_leave(run: Run) -> None:
    """The member that leaves has welcomed the other before, and so the group continues."""
    run.world.make(moves.AddMember(process=A, other=B, group=G))
    run.world.make(moves.LeaveGroup(process=A, group=G))
    settle(run.world)
    assert run.world.sites[TWO].groups.directory[G].view.members == (B,)
    assert run.seen_by(B) == [f"install {G}", f"install {G}"]


def test_the_next_oldest_welcomes_if_the_oldest_has_to_wait(run: Run) -> None:
    """A member that waits for the state of another group holds up nobody who joins this one."""
    run.world.make(moves.JoinGroup(process=B, name="g"))
    settle(run.world)
    run.world.make(moves.JoinGroup(process=A, name="h", with_state=True))
    settle(run.world)
    assert A in run.world.sites[ONE].transfers.waiting(), "the state of h goes through a channel that stands still"
    sent = []
    for site in (ONE, TWO):
        groups = run.world.sites[site].groups
        groups.take_up = _noting(groups.take_up, site, sent)
    run.world.make(moves.JoinGroup(process=C, name="g"))
    settle(run.world)
    assert run.seen_by(C)[-1] == f"install {G}"
    assert sent == [(ONE, WelcomeLeft), (TWO, Welcome)]


def _noting(take_up, site, sent):
    """The same, which also notes what is said about welcomes."""

    def noting(**arguments):
        effects = take_up(**arguments)
        contents = [each.content for each in effects or () if isinstance(each, MulticastToSites)]
        sent.extend((site, type(each)) for each in contents if isinstance(each, Welcome | WelcomeLeft))
        return effects

    return noting
