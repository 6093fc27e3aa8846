"""Which calls and contents the groups of a site refuse or ignore, and in which order requests begin.

Spec: Groups (Genuine, MayCall, Unanswered).
"""

import pytest

from vsync import messages
from vsync.effects import ForProcess, MulticastToSites, Refuse
from vsync.errors import LocalProtocolError
from vsync.messages import AddMember, CreateGroup, FailProcess, GroupChanges, JoinAsked, JoinRefused
from vsync.protocols.groups import IS_NOT_REACHED, NAME_IN_USE, GroupsMachine, request_queue
from vsync.protocols.groups.request_queue import FRAME_BYTES, RequestQueue
from vsync.requests import Changing, Creating, Flushing, Joining, Multicasting
from vsync.symbol_table import as_message
from vsync.types import Address, Kind, MessageId, View

ONE, TWO, THREE = SITES = tuple(map(Address.of_site, (1, 2, 3)))
A, B, C, D, FAR = ONE.process(1), ONE.process(2), ONE.process(3), ONE.process(4), TWO.process(1)
G, H = Address(1, 1, 8, Kind.GROUP), Address(1, 1, 9, Kind.GROUP)


def creation(group, process, name="g"):
    return CreateGroup(group=group, name=name, credentials="", process=process)


def site(*changes, requests=None):
    """The oldest site, with four processes. A has created g; all whom these changes add are welcomed."""
    groups = GroupsMachine(ONE, recording=False, requests=requests)
    groups.bootstrap(View(id=1, members=SITES))
    for process in (A, B, C, D):
        groups.start(process)
    for change in (creation(G, A), *changes):
        groups.apply_changes((change,))
        groups.receive_welcome(tuple(groups.newcomers.unwelcomed))
    return groups


def multicast(process):
    return Multicasting(process=process, to=(G,), kind="cbcast", payload=as_message("m"), cached=())


def delivers(groups, content, sender=TWO):
    return groups.delivered(messages.Message(id=MessageId(sender, 1), view=1, payload=content))


def begun(groups, waiting=frozenset()):
    """The effects of all that can begin."""
    steps = iter(lambda: groups.take_up(may_begin=lambda kind, to: True, waiting=waiting), None)
    return [effect for _, effects in zip(range(20), steps, strict=False) for effect in effects]


def kinds(effects):
    return [each.kind for each in effects if isinstance(each, MulticastToSites)]


# -- Calls ------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "call",
    [
        lambda groups: groups.start(FAR),
        lambda groups: groups.start(ONE),
        lambda groups: groups.start(A),
        lambda groups: groups.process_crashed(FAR),
        lambda groups: groups.request(multicast(FAR)),
    ],
    ids=["starts another site's", "starts a site", "starts twice", "a stranger crashes", "a stranger calls"],
)
def test_only_a_process_of_this_site_starts_calls_and_crashes(call):
    with pytest.raises(LocalProtocolError):
        call(site())


def test_a_killed_process_begins_nothing_and_is_forgotten_if_it_crashes():
    groups = site()
    groups.kill(G)
    groups.request(multicast(A))
    assert begun(groups) == []
    groups.process_crashed(A)
    assert groups.waits_for() == [str(FailProcess(process=A))]


def test_a_name_in_use_is_refused_at_once():
    groups = site()
    groups.request(Creating(process=B, name="g", credentials=""))
    assert begun(groups) == [ForProcess(process=B, effect=Refuse(name="g", reason=NAME_IN_USE))]


def test_a_process_is_not_added_before_its_site_has_the_directory():
    groups, new = site(), Address.of_site(4)
    groups.site_view_installed(View(id=2, members=(TWO, ONE, new)))
    groups.request(Changing(process=A, change=messages.EnrolProcess(group=G, process=new.process(1), by=A)))
    assert begun(groups) == [ForProcess(process=A, effect=Refuse(name="g", reason=IS_NOT_REACHED))]


@pytest.mark.parametrize(("small_max", "sizes_min", "room"), [(9, 1, 2), (9, 4, 4), (3, 9, 3)])
def test_the_multicasts_of_a_process_are_limited_in_number_and_bytes(small_max, sizes_min, room, monkeypatch):
    """Other calls are always accepted, and those that have begun do not count."""
    size = FRAME_BYTES + multicast(A).payload.weight
    for name, limit in (
        ("REQUESTS_MAX", 2),
        ("SMALL_REQUESTS_MAX", small_max),
        ("REQUESTS_BYTES_MIN", sizes_min * size),
    ):
        monkeypatch.setattr(request_queue, name, limit)
    groups = site()
    for _ in range(room):
        groups.request(multicast(A))
    with pytest.raises(LocalProtocolError):
        groups.request(multicast(A))
    groups.take_up(may_begin=lambda kind, to: True)
    assert groups.requests.has_room(A)
    groups.request(multicast(A))
    groups.request(Flushing(process=A, ticket=1))


# -- The order in which requests begin --------------------------------------------------------------------


class Pairs(RequestQueue):
    """Puts two multicasts of a process into a batch."""

    def take_batch(self, first, is_free):
        return [self.take(first.process)] if self.of(first.process) else []


@pytest.mark.parametrize(("queue", "before"), [(RequestQueue, 4), (Pairs, 2)])
def test_changes_go_after_the_requests_that_came_before_the_first_of_them(queue, before):
    groups = site(AddMember(group=G, process=C), AddMember(group=G, process=D), requests=queue())
    for _ in range(4):
        groups.request(multicast(A))
    groups.process_crashed(C)
    groups.request(multicast(B))
    groups.process_crashed(D)
    assert kinds(begun(groups)) == ["cbcast"] * before + ["gbcast", "cbcast"]


def test_requests_that_had_to_wait_do_not_delay_later_changes():
    groups = site(AddMember(group=G, process=D))
    groups.request(multicast(A))
    groups.request(multicast(A))
    groups.process_crashed(D)
    assert kinds(begun(groups, frozenset({A}))) == ["gbcast"]
    groups.request(Creating(process=B, name="h", credentials=""))
    groups.request(multicast(C))
    assert kinds(begun(groups, frozenset({A}))) == ["gbcast", "cbcast"]


def test_a_request_that_is_put_back_goes_first():
    queue, requests = RequestQueue(), [Flushing(process=process, ticket=1) for process in (A, B, C)]
    queue.append(requests[0])
    queue.put_back(requests[1])
    queue.put_back(requests[2])
    assert queue.firsts() == requests[::-1]


# -- What is delivered ------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "content",
    [
        JoinAsked(group=H, process=FAR, credentials=""),
        JoinAsked(group=G, process=FAR, credentials=""),
        messages.KillGroup(group=H, process=FAR, credentials=""),
        GroupChanges(changes=(AddMember(group=H, process=FAR), messages.EnrolProcess(group=H, process=B, by=FAR))),
        messages.Welcome(newcomers=((G, FAR),)),
    ],
    ids=["join no group", "join as a member", "kill no group", "change no group", "welcome itself"],
)
def test_pointless_content_changes_nothing(content):
    groups = site()
    groups.apply_changes((AddMember(group=G, process=FAR),))
    before = groups.snapshot()
    assert delivers(groups, content) + groups.epoch_over() == []
    assert groups.snapshot() == before


def test_a_refusal_of_other_credentials_does_not_end_a_join():
    groups = site()
    groups.request(Joining(process=B, name="g", credentials="", create=False, with_state=False))
    begun(groups)
    assert groups.apply_changes((JoinRefused(group=G, process=B, credentials="earlier", reason="wrong"),)) == []


def test_a_site_does_not_repeat_a_refusal_that_another_has_made():
    groups = site()
    delivers(groups, JoinAsked(group=G, process=FAR, credentials="wrong"))
    groups.verify(FAR, G)
    groups.apply_changes(tuple(groups.changes))
    assert begun(groups) == []


def test_a_crash_is_announced_once():
    groups = site(AddMember(group=G, process=B))
    groups.process_crashed(B)
    groups.apply_changes((AddMember(group=G, process=FAR),))
    assert groups.changes == [FailProcess(process=B)]


def test_a_crash_during_a_join_is_announced():
    """The process is in no group yet, but another site may be about to add it."""
    groups = site()
    groups.request(Joining(process=B, name="g", credentials="", create=False, with_state=False))
    begun(groups)
    groups.process_crashed(B)
    assert groups.changes == [FailProcess(process=B)]


def test_a_creator_that_fails_does_not_take_the_name():
    groups = site()
    failing = creation(Address(2, 1, 1, Kind.GROUP), FAR, "h")
    groups.apply_changes((failing, FailProcess(process=FAR), creation(H, B, "h")))
    assert groups.view_of(H).members == (B,)


def test_a_member_does_not_get_the_state_by_being_added_again():
    groups = site(AddMember(group=G, process=B), AddMember(group=G, process=B, with_state=True))
    assert groups.directory[G].sharing == {A}


def test_a_new_site_learns_when_the_directory_was_begun():
    groups = GroupsMachine(TWO, recording=False)
    groups.site_view_installed(View(id=7, members=SITES))
    delivers(groups, messages.DirectoryShown(groups=(), unwelcomed=(), beginning=5), ONE)
    assert groups.beginning == 5
