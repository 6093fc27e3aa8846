"""Senders cannot be forged: a site accepts only packets that their sender is entitled to send.

Each kind of packet, and of what sites multicast, is sent by one who may not, and is refused, with the site as it was.
What only the directory of the moment shows, all sites skip when it is delivered.

Spec: Genuine of Flush, SiteViews, Groups and StateTransfer; Abcast!GenuineNumber.
Paper: Birman and Joseph 1987, section 3.9.
"""

from __future__ import annotations

from typing import Any, get_args

import pytest

from models.runs.driven import DrivenSites
from vsync.errors import RemoteProtocolError
from vsync.messages import (
    Accepted,
    Acknowledgement,
    AddMember,
    AllSettled,
    BlockReceived,
    Close,
    Commitment,
    Configure,
    CreateGroup,
    Data,
    Delivered,
    DirectoryShown,
    DirectoryWithDeparted,
    Dismissal,
    EnrolProcess,
    FailProcess,
    Flush,
    GroupChange,
    GroupChanges,
    Handover,
    Interrogation,
    JoinAsked,
    JoinRefused,
    KillGroup,
    LeaveGroup,
    Message,
    MessageBatch,
    NumberGiven,
    NumberNoted,
    NumberProposed,
    Packet,
    ProcessMessage,
    Proposal,
    Ready,
    Refusal,
    Released,
    Report,
    Response,
    Settled,
    SiteContent,
    Stability,
    StateAsked,
    StateBlock,
    StateDeclined,
    Taken,
    TransferDone,
    TransferPacket,
    ViewProposal,
    ViewsMessage,
    Welcome,
    WelcomeLeft,
)
from vsync.protocols.flush import FlushMachine
from vsync.protocols.gbcast import GbcastMachine
from vsync.protocols.groups import GroupsMachine
from vsync.protocols.site_views import SiteViewsMachine
from vsync.protocols.state_transfer import StateTransferMachine
from vsync.site import Site
from vsync.symbol_table import as_message
from vsync.types import Address, Kind, MessageId, SiteView, View

OLDEST, VICTIM, YOUNGEST = (Address.of_site(number) for number in (1, 2, 3))
STRANGER = Address.of_site(9)
MEMBER = OLDEST.process(1)  # of the group, as there is one at each site but the stranger
GROUP = Address(1, 1, 1, Kind.GROUP)
CLIENT = YOUNGEST.process(7)
FIRST = SiteView(id=1, sites=(OLDEST, VICTIM, YOUNGEST))
WITHOUT_OLDEST = SiteView(id=2, sites=(VICTIM, YOUNGEST))
OTHERS = MessageId(OLDEST, 5)


def message(site: Address, content: SiteContent, view: int = 1) -> Message:
    """A multicast of this site to all others."""
    return Message(id=MessageId(site, 99), view=view, payload=content, to=frozenset(FIRST.sites))


def said(content: SiteContent) -> Data:
    """The youngest site multicasts this content."""
    return Data(view=1, message=message(YOUNGEST, content))


def proposed(change: GroupChange) -> Close:
    """The youngest site multicasts this change of the groups, as a GBCAST."""
    return Close(view=1, epoch=0, messages=(message(YOUNGEST, GroupChanges(changes=(change,))),))


NOTHING = GroupChanges(changes=())
HELLO = ProcessMessage(id=MessageId(MEMBER, 1), kind="cbcast", to=(GROUP,), payload=as_message("hello"))
HIS = MessageId(YOUNGEST.process(1), 1)
BLOCK = StateBlock(group=GROUP, view=2, joiner=VICTIM.process(1), number=1, total=1, origin=0, data=b"")

#: What is sent to the second of three sites by one who may not: by whom, and what.
FORGERIES: dict[str, tuple[Address, Any]] = {
    # of the multicast protocols
    "a message of another site": (YOUNGEST, Data(view=1, message=message(OLDEST, NOTHING))),
    "a message of a stranger": (STRANGER, Data(view=1, message=message(STRANGER, NOTHING))),
    "a message of a stranger, carried": (
        YOUNGEST, Data(view=1, message=message(YOUNGEST, NOTHING), carried=(message(STRANGER, NOTHING),))
    ),
    "a message of a stranger, flushed": (YOUNGEST, Flush(view=2, unstable=(message(STRANGER, NOTHING),))),
    "a message of a stranger, in an epoch": (YOUNGEST, Close(view=1, epoch=0, messages=(message(STRANGER, NOTHING),))),
    "a flush of a later view": (YOUNGEST, Flush(view=2, unstable=(message(YOUNGEST, NOTHING, view=2),))),
    "a message in another view": (YOUNGEST, Data(view=1, message=message(YOUNGEST, NOTHING, view=2))),
    "a stranger is ready": (STRANGER, Ready(view=1)),
    "a stranger has delivered": (STRANGER, Delivered(view=1, time=())),
    "a stranger says what is stable": (STRANGER, Stability(view=1, number=1, stable=())),
    "a stranger acknowledges": (STRANGER, Acknowledgement(view=1, time=())),
    "a stranger settles an epoch": (STRANGER, Settled(view=1, epoch=0)),
    "a message of a stranger, handed over": (
        YOUNGEST, Handover(view=1, epoch=0, messages=(message(STRANGER, NOTHING),))
    ),
    "a stranger has taken a handover": (STRANGER, Taken(view=1, epoch=0)),
    "another than the oldest speaks for all": (YOUNGEST, AllSettled(view=1, epoch=0)),
    "a number for another's message": (YOUNGEST, NumberProposed(view=1, id=OTHERS, number=3)),
    "another's number is noted": (YOUNGEST, NumberNoted(view=1, id=OTHERS)),
    "another's message gets a number": (YOUNGEST, NumberGiven(view=1, id=OTHERS, number=3)),
    "another's message is released": (YOUNGEST, Released(view=1, id=OTHERS)),
    # about groups and processes
    "a multicast of another site's process": (YOUNGEST, said(HELLO)),
    "multicasts of another site's process": (
        YOUNGEST, said(MessageBatch(kind="cbcast", to=(GROUP,), ids=(HELLO.id, HIS), payloads=2 * (HELLO.payload,)))
    ),
    "a request of another site's process": (YOUNGEST, said(JoinAsked(group=GROUP, process=MEMBER, credentials=""))),
    "another site's process creates a group": (
        YOUNGEST, proposed(CreateGroup(group=GROUP, name="x", credentials="", process=MEMBER))
    ),
    "another site's process leaves": (YOUNGEST, proposed(LeaveGroup(group=GROUP, process=MEMBER))),
    "another site's process kills": (YOUNGEST, said(KillGroup(group=GROUP, process=MEMBER))),
    "another site's process configures": (
        YOUNGEST, proposed(Configure(group=GROUP, process=MEMBER, key="colour", value="red"))
    ),
    "another's member takes one in": (YOUNGEST, proposed(EnrolProcess(group=GROUP, process=CLIENT, by=MEMBER))),
    "another site's process has failed": (YOUNGEST, proposed(FailProcess(process=MEMBER))),
    # of state transfers
    "another's joiner asks": (YOUNGEST, StateAsked(group=GROUP, view=1, joiner=MEMBER, donor=BLOCK.joiner, next=0)),
    "another's joiner acknowledges": (
        YOUNGEST, BlockReceived(group=GROUP, view=1, joiner=MEMBER, donor=BLOCK.joiner, next=1)
    ),
    "another's joiner is done": (YOUNGEST, TransferDone(group=GROUP, view=1, joiner=MEMBER)),
    "a block from who joined later": (YOUNGEST, BLOCK),
    "another's member declines": (
        YOUNGEST, StateDeclined(group=GROUP, view=2, joiner=BLOCK.joiner, donor=MEMBER, left=3)
    ),
    # about views: the fourth ballot is the oldest site's again
    "a stranger reports": (STRANGER, Report(views=(FIRST,), wanted=())),
    "a stranger refuses": (STRANGER, Refusal(views=(FIRST,), ballot=3)),
    "a stranger commits": (STRANGER, Commitment(views=(FIRST, WITHOUT_OLDEST))),
    "a stranger dismisses": (STRANGER, Dismissal(views=(FIRST, WITHOUT_OLDEST), past=False)),
    "another's ballot": (YOUNGEST, Interrogation(views=(FIRST,), ballot=4)),
    "a proposal under another's ballot": (
        YOUNGEST, ViewProposal(views=(FIRST,), proposal=Proposal(ballot=4, view=WITHOUT_OLDEST, free=True))
    ),
    "a response that is another's": (YOUNGEST, Response(views=(FIRST,), ballot=4, proposal=None)),
    "an acceptance that is another's": (YOUNGEST, Accepted(views=(FIRST,), ballot=4)),
}  # fmt: skip

#: What only the site of the oldest member, of another member, or the oldest site, may say: that shows on delivery.
DECISIONS = {AddMember, JoinRefused, DirectoryShown, DirectoryWithDeparted, Welcome}


def the_site(who: Address) -> Site:
    """One of three sites, each with a member of a group."""
    sites = DrivenSites(3)
    for member in (each.process(1) for each in FIRST.sites):
        sites.ask(
            member, lambda site, p=member: site.start(p) + site.join_group(p, "cars", create=True, with_state=True)
        )
        sites.run()
    return sites.site(who)


def snapshot(site: Site) -> list[dict[str, Any]]:
    """The variables of all state machines of a site."""
    return [each.snapshot() for each in (site.views, site.multicasts, site.groups, site.transfers)]


def refuses(site: Site, source: Address, packet: Any) -> bool:
    """Whether the site refuses a packet."""
    try:
        site.received(source, packet)
    except RemoteProtocolError as error:
        return "drop" in str(error).lower()
    except Exception:
        return False
    return False


@pytest.mark.parametrize(("source", "packet"), FORGERIES.values(), ids=FORGERIES.keys())
def test_what_another_may_not_send_is_refused(source: Address, packet: Any) -> None:
    """The error says what to do, and the site's state is unchanged."""
    site = the_site(VICTIM)
    before = snapshot(site)
    assert refuses(site, source, packet)
    with pytest.raises(RemoteProtocolError):
        site.check(source, packet)
    assert snapshot(site) == before


def test_there_is_a_forgery_of_each_kind() -> None:
    """The tests have a forgery for each class of packets and of multicast contents."""
    packets = [packet for _, packet in FORGERIES.values()]
    contents = [m.payload for p in packets for m in (*getattr(p, "messages", ()), *_own(p))]
    changes = [change for content in contents if isinstance(content, GroupChanges) for change in content.changes]
    forged = {type(each) for each in (*packets, *contents, *changes)}
    of_itself_only = {WelcomeLeft}  # it names no sender, and so nobody can be spoken for
    for kinds in (Packet, TransferPacket, ViewsMessage, SiteContent, GroupChange):
        assert set(get_args(kinds)) <= forged | DECISIONS | of_itself_only


def _own(packet: Any) -> list[Message]:
    return [packet.message] if isinstance(packet, Data) else []


#: Each check, and a forgery that comes through without it.
NEEDED = {
    "a message of another site": (FlushMachine, "genuine", True),
    "another's message gets a number": (GbcastMachine, "genuine", True),
    "a multicast of another site's process": (GroupsMachine, "check", None),
    "another's ballot": (SiteViewsMachine, "genuine", True),
    "a block from who joined later": (StateTransferMachine, "check", None),
}


@pytest.mark.parametrize("name", NEEDED)
def test_a_mutant_that_does_not_check_takes_it(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Without the check, the site accepts the forgery."""
    site = the_site(VICTIM)
    machine, method, answer = NEEDED[name]
    monkeypatch.setattr(machine, method, lambda self, *arguments: answer)
    assert not refuses(site, *FORGERIES[name])


# -- Decisions: who may say it shows when it is delivered -------------------------------------------------


@pytest.mark.parametrize("decider", [OLDEST, YOUNGEST])
def test_only_the_site_of_the_oldest_member_adds_one(decider: Address) -> None:
    """An added member is ignored if another site than that of the oldest member proposes it."""
    groups = the_site(VICTIM).groups
    groups.delivered(message(decider, GroupChanges(changes=(AddMember(group=GROUP, process=CLIENT),))))
    groups.epoch_over()
    assert (CLIENT in groups.directory[GROUP].view.members) == (decider == OLDEST)


def test_only_a_member_takes_in_others() -> None:
    """A member can add other processes; a client cannot."""
    groups = the_site(VICTIM).groups
    member = next(p for p in groups.directory[GROUP].view.members if p.at == YOUNGEST)
    for by, done in ((YOUNGEST.process(9), False), (member, True)):
        enrolment = EnrolProcess(group=GROUP, process=CLIENT, by=by)
        groups.delivered(message(YOUNGEST, GroupChanges(changes=(enrolment,))))
        groups.epoch_over()
        assert (CLIENT in groups.directory[GROUP].view.members) == done


@pytest.mark.parametrize(("credentials", "killed"), [("", True), ("wrong", False)])
def test_a_kill_needs_the_credentials(credentials: str, killed: bool) -> None:
    """A group is not killed for a process that is no member and has wrong credentials."""
    groups = the_site(VICTIM).groups
    kill = KillGroup(group=GROUP, process=YOUNGEST.process(9), credentials=credentials)
    groups.delivered(message(YOUNGEST, kill))
    assert bool(groups.killed) == killed


@pytest.mark.parametrize("decider", [OLDEST, YOUNGEST])
def test_only_the_site_of_the_oldest_member_refuses_one(decider: Address) -> None:
    """A refusal by another site is ignored, and the process keeps waiting for its answer."""
    groups = the_site(VICTIM).groups
    refusal = JoinRefused(group=GROUP, process=CLIENT, credentials="wrong", reason="")
    groups.delivered(message(YOUNGEST, JoinAsked(group=GROUP, process=CLIENT, credentials="wrong")))
    groups.delivered(message(decider, GroupChanges(changes=(refusal,))))
    groups.epoch_over()
    assert bool(groups.asked) == (decider != OLDEST)


@pytest.mark.parametrize("welcomer", [OLDEST, STRANGER])
def test_only_the_site_of_a_member_welcomes_one(welcomer: Address) -> None:
    """A welcome is ignored if no member of the group lives at its site."""
    groups = the_site(VICTIM).groups
    groups.apply_changes((AddMember(group=GROUP, process=CLIENT),))
    groups.delivered(message(welcomer, Welcome(newcomers=((GROUP, CLIENT),))))
    assert bool(groups.newcomers.unwelcomed) == (welcomer == STRANGER)


def test_only_the_oldest_site_tells_the_directory() -> None:
    """A new site accepts the directory of groups only from the oldest site."""
    new = GroupsMachine(STRANGER)
    new.site_view_installed(View(id=1, members=FIRST.sites))
    known = DirectoryShown(groups=tuple(the_site(OLDEST).groups.directory.values()))
    new.delivered(message(YOUNGEST, known))
    assert not new.informed
    new.delivered(message(OLDEST, known))
    assert new.directory.keys() == {GROUP}
