"""Groups: process groups, on top of sites that multicast to each other.

The members of the views below are sites. A process group is an entry in a directory that every site has: its name, its
credentials, its view. Changes of groups travel as GBCASTs to all sites, so all sites apply the same changes at the end
of the same epoch. When a site fails, the next view of the sites removes its processes from their groups.

A multicast of a process goes to the sites where its destinations live, according to the directory when it begins. The
directory changes only between the epochs in which messages are delivered, so all receivers use the same directory as
the sender. What a process knows of a group may be stale; what its site knows is not.

The calls of a process are carried out one after the other: each begins when the one before has been done or refused.
So they have the same result at a busy site as at an idle one. A multicast has been done when it has begun.

While a multicast is on its way, further ones to the same groups and processes wait, and travel together then
(``vsync.protocols.waiting_requests``). So the work of ordering is done once for all of them.

To join a group, a process asks the sites of its members. The site of the oldest member checks the credentials and has
the process added or refused. If that site fails, the site of the next oldest member decides. If the group gets a member
at another site meanwhile, that site is asked, too. If the group is gone, the joiner may found it anew.

A member may add a process that has not asked, as the paper's pg_addmember does. The new member does not get the state.
If it was just asking to join with the state, it is told that it is a member already, as if it had asked a moment later.

Only members configure a group: in the paper, the members keep the configuration and decide by it. A kill is a signal to
the group, and the paper does not reserve signals to members, as it does the adding of others. But a process that is not
a member must show the group's credentials, with which it could become one. A process that may not do what it asks for
is told so.

A process that joins a group is told of it when an older member has installed the view with it, and welcomes it
(``vsync.protocols.newcomers``). If only members are left whom nobody has welcomed, the group is gone; who joined it
begins anew.

A new site gets the directory from the oldest site, in a multicast to all sites, so that all know who has it. If even
the oldest site lacks the directory, then all sites that had it have failed. So have all members of groups, which live
only at such sites, and the oldest site begins with an empty directory.

Unlike Birman and Joseph 1987, where a site caches the views of groups that have no members there, each site here knows
all groups (``vsync.protocols.known_groups``): lookups are free and never stale, but changes go to all sites. And a
refusal is not a reply but travels like a change, although it changes nothing. A reply could overtake the request on its
way to the site of a new member, which would then keep the request for ever.

Spec: Groups.
Paper: Birman and Joseph 1987, sections 2.4, 3.1, 3.2 and 4.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from itertools import repeat
from typing import Any

import attrs
from attrs import frozen

from vsync.actions import action, as_json
from vsync.effects import (
    AwaitWelcome,
    CallFlush,
    CompleteFlush,
    CorrectCache,
    Deliver,
    ForProcess,
    GroupsEffect,
    GroupViewInstalled,
    InstallView,
    Kill,
    LackDestinations,
    Leave,
    MulticastToSites,
    NeverJoined,
    Reconfigure,
    Refuse,
    Welcomed,
)
from vsync.errors import LocalProtocolError, RemoteProtocolError
from vsync.messages import (
    AddMember,
    Configure,
    CreateGroup,
    DirectoryShown,
    EnrolProcess,
    FailProcess,
    Gathered,
    GroupChange,
    GroupChanges,
    JoinAsked,
    JoinRefused,
    KillGroup,
    LeaveGroup,
    Message,
    Packet,
    Primitive,
    ProcessMessage,
    Welcome,
    WelcomeLeft,
    messages_in,
    multicasts_in,
    spoken_for,
)
from vsync.protocols.directory import NO_VIEW, Directory, bereft, changed, decides, in_vain, may_join, unanswered
from vsync.protocols.known_groups import KnownGroups
from vsync.protocols.newcomers import AsTold, Newcomer, Newcomers, as_known, unwelcomed_in
from vsync.protocols.waiting_requests import REQUESTS_MAX as REQUESTS_MAX
from vsync.protocols.waiting_requests import OnWay, WaitingRequests, asked_once, nothing_is
from vsync.requests import (
    Changing,
    Creating,
    Flushing,
    Joining,
    Killing,
    Multicasting,
    Request,
    sealed,
)
from vsync.symbol_table import SymbolTable
from vsync.types import Address, Group, Kind, MessageId, View

#: Why a process does not become a member.
WRONG_CREDENTIALS = "wrong credentials"
NO_SUCH_GROUP = "there is no such group"
NAME_IN_USE = "there is a group of this name"
IS_MEMBER = "it is a member already"
IS_NO_MEMBER = "only a member takes in others"
MAY_NOT_CONFIGURE = "only a member configures it"
IS_NOT_IN_IT = "it is no member"
IS_NOT_REACHED = "its site has not joined yet, or has failed"
HAS_FAILED = "the process has failed"


@frozen(kw_only=True)
class Asking:
    """A process has asked these sites of a group to add it.  Spec: Groups!Joining."""

    joining: Joining
    sites: frozenset[Address]


class GroupsMachine(KnownGroups):
    """The process groups, as one site knows them, and the processes of this site.

    Inputs: ``start``, ``process_crashed`` and ``request`` for the processes of this site; ``delivered``, ``epoch_over``
    and ``site_view_installed`` for what the protocols below report; ``take_up`` when they may accept a multicast. The
    attributes bear the names of the TLA+ variables.
    """

    def __init__(self, who: Address, *, recording: bool = True) -> None:
        super().__init__()
        self.who = who
        self.recording = recording
        self.before: Directory = {}  # the groups that the last changes were about, as they were before
        self.informed = False
        self.beginning = 0  # the view of the sites in which they have last begun anew
        self.uninformed: set[Address] = set()  # the sites that lack the directory, as far as this one knows
        self.asked: dict[tuple[Address, Address], JoinAsked] = {}  # by group and process
        self.failed_here: set[Address] = set()  # local processes that have failed, until all groups have excluded them
        self.requests = WaitingRequests()
        self.has_news = False  # whether the last request may change what begins next
        self.calling: dict[Address, Request] = {}  # by process: its call that has begun and not ended
        self.killing: dict[Address, View] = {}  # by process: the view of the group that it kills
        self.killed: set[Address] = set()  # the local processes that have still to be told that they are killed
        self.changes: list[GroupChange] = []  # changes that wait to be multicast
        self.ahead = 0  # how many requests came before these changes, and go first
        self.agreed: list[GroupChange] = []  # changes to apply when the epoch is over
        self.joining: dict[tuple[Address, str], Joining] = {}  # what local processes wait for, by the group's name
        self.asking: dict[tuple[Address, Address], Asking] = {}  # the sites that they have asked, by group and process
        self.founded = 0  # how many groups local processes have founded
        self.newcomers = Newcomers()  # the members whom nobody has welcomed, as far as this site knows

    # -- Looking --------------------------------------------------------------------------------

    def waits_for(self) -> list[str]:
        """What is still to be done here, in words; empty when nothing is.  Spec: Groups!Settled."""
        waiting = [*self.requests, *self.calling.values(), *self.changes, *self.asked.values(), *sorted(self.killed)]
        newcomers = [f"{p} to be welcomed in {g}" for g, p in sorted(self.newcomers.unwelcomed)]
        return [*map(str, waiting), *newcomers, *(f"{site} to be informed" for site in sorted(self.uninformed))]

    # -- Inputs ---------------------------------------------------------------------------------

    def start(self, process: Address) -> list[GroupsEffect]:
        """Start a process at this site; it is in no group."""
        if process.at != self.who or process.kind is not Kind.PROCESS or process in self.running:
            raise LocalProtocolError(f"expected a new process of site {self.who}; {process} came")
        self.running[process] = 0
        self._reached.clear()
        return []

    def process_crashed(self, process: Address) -> list[GroupsEffect]:
        """Note that a process of this site has crashed, which its site knows for certain."""
        self._runs(process)
        return self.stopped(process) if process in self.killed else self.process_fails(process)

    def stopped(self, process: Address) -> list[GroupsEffect]:
        """Note that a local process has been told that it is killed, and has stopped."""
        self.killed.discard(process)
        self._fail(process)
        return []

    def request(self, request: Request) -> list[GroupsEffect]:
        """Take a request of a process of this site; the requests of each process are carried out in order.

        Errors: those of ``admit``.
        """
        self.admit(request)
        self.has_news = self.requests.append(request)
        return []

    def admit(self, request: Request) -> None:
        """Raise ``LocalProtocolError`` if its process does not run, or for a multicast when too many requests wait."""
        p = request.process
        self._runs(p)
        if self.requests.length and isinstance(request, Multicasting) and not self.requests.has_room(p):
            raise LocalProtocolError(
                f"{self.requests.of(p)} requests of {p} wait at {self.who} already, and a further multicast came: "
                "multicast again when earlier multicasts are stable (Site.may_multicast)"
            )

    def check(self, packet: Packet) -> list[Message]:
        """Raise ``RemoteProtocolError`` if a site speaks for processes of another; return the calls to kill in it."""
        kills = []
        for m in messages_in(packet):
            content, site = m.payload, m.id.sender
            for p in (content.id.sender,) if type(content) is ProcessMessage else spoken_for(content):
                if p.at != site:
                    raise RemoteProtocolError(
                        f"expected {site} to speak for processes of its own; {content} came, for {p}: drop it"
                    )
            if type(content) is KillGroup:
                kills.append(m)
        return kills

    def delivered(self, m: Message) -> list[GroupsEffect]:
        """Take a message that the protocols below have delivered to this site.

        Content that no correct site sends is ignored here. The packet alone does not show it, so it was accepted; but
        all sites have the same directory at this point, so either all of them ignore the content or none.
        """
        if isinstance(m.payload, (ProcessMessage, Gathered)):
            return self.deliver(m.payload)
        site = m.id.sender
        if not self.genuine(site, m.payload):
            return []
        match m.payload:
            case GroupChanges(changes=changes):
                self.agreed += (change for change in changes if self.genuine(site, change))
                return []
            case JoinAsked() as asked:
                return self.receive_request(asked.process, asked.group, asked)
            case DirectoryShown(groups=groups, unwelcomed=unwelcomed, beginning=beginning):
                self.beginning = beginning
                return self.inform(groups, unwelcomed) if site != self.who else []
            case Welcome(newcomers=newcomers):
                return self.receive_welcome(newcomers) if site != self.who else []
            case WelcomeLeft(groups=left):
                for g in left:
                    self.newcomers.left.setdefault(g, set()).add(site)
                return []
            case KillGroup(group=group):
                return self.kill(group)
            case _:
                raise LocalProtocolError(f"expected something for processes or groups; {m.payload!r} came")

    def epoch_over(self) -> list[GroupsEffect]:
        """Apply the changes of an epoch whose multicasts have all been delivered."""
        changes, self.agreed = tuple(self.agreed), []
        return self.apply_changes(changes) if changes else []

    def site_view_installed(self, view: View) -> list[GroupsEffect]:
        """Take the next view of the sites; later multicasts belong to it."""
        return self.apply_sites(view)

    def take_up(
        self,
        *,
        may_begin: Callable[[str, frozenset[Address]], bool],
        waiting: frozenset[Address] = frozenset(),
        as_told: AsTold = as_known,
        on_way: OnWay = nothing_is,
    ) -> list[GroupsEffect] | None:
        """Begin what has waited longest, if the protocols below can accept it now; return None if nothing begins.

        Arguments: ``may_begin`` says whether a multicast of this kind to these sites may begin now; ``waiting`` are the
        local processes that wait for a state or a welcome, whose requests wait too; ``as_told`` gives a group as a
        process here has been told of it; ``on_way`` says whether a multicast like this one is on its way, which it can
        wait for, to travel with others then.

        The requests of processes and the changes that the site has to announce begin in the order in which they came:
        a GBCAST ends the epoch, and could otherwise hold up the others for ever.
        """
        if self._has_to_inform():
            return self.tell_directory() if may_begin("cbcast", frozenset(self.site_view.members)) else None
        if not self.informed:
            return None
        may_welcome = self.newcomers.unwelcomed and not self.uninformed
        if may_welcome and may_begin("cbcast", frozenset(self.site_view.members)):
            begun = self._begin_to_welcome(as_told)
            if begun is not None:
                return begun
        if self.asked and (undecided := self._undecided()) is not None:
            return self.verify(*undecided)
        request = self.next_request(waiting, on_way)
        if request is not None and not may_begin(*self._first_multicast(request)):
            request = None
        if self.changes and (request is None or not self.ahead):
            return self._begin_changes(waiting)
        if (
            self.asking
            and (unasked := self._unasked()) is not None
            and may_begin("cbcast", self._sites_to_ask(*unasked))
        ):
            return self.ask_again(*unasked)
        return None if request is None else self._begin(request, waiting)

    def is_idle(self) -> bool:
        """Whether there is certainly nothing to begin."""
        return self.informed and not (
            self.requests.length
            or self.changes
            or self.asked
            or self.asking
            or self.newcomers.unwelcomed
            or self.uninformed
        )

    def is_next(self, p: Address) -> bool:
        """Whether a request that this process makes now comes before all else, and its call before has ended."""
        return self.is_idle() and p not in self.calling and p not in self.killed

    def begin_multicast(self, request: Multicasting, waiting: frozenset[Address] = frozenset()) -> list[GroupsEffect]:
        """Begin a multicast whose turn it is, together with those that can travel with it."""
        effects = self._correct(request.process, request.cached) if request.cached else []
        if not self.reached(request.to)[0]:
            lacking = [LackDestinations(to=request.to, payload=each) for each in (request.payload, *request.further)]
            return effects + [ForProcess(process=request.process, effect=effect) for effect in lacking]
        together = [request]
        if self.requests.length:
            together += self.requests.take_along(request, lambda p: self._is_free(p, waiting))
            self.ahead = max(0, self.ahead + 1 - len(together))
        running, ids, payloads = self.running, [], []
        for each in together:
            p = each.process
            running[p] = number = running[p] + 1
            ids.append(MessageId(p, number))
            payloads.append(each.payload)
            if each.further:
                running[p] += len(each.further)
                ids += map(MessageId, repeat(p), range(number + 1, running[p] + 1))
                payloads += each.further
        return effects + self.multicast(tuple(ids), request.to, request.kind, tuple(payloads))

    def has_to_begin(self, waiting: frozenset[Address], as_told: AsTold = as_known) -> bool:
        """Whether ``take_up`` has something to begin as soon as the protocols below accept it."""
        return bool(
            self.changes
            or (self.asked and self._undecided())
            or (self.asking and self._unasked())
            or (self.requests.length and self.next_request(waiting))
            or (self.newcomers.unwelcomed and self.newcomers.able(self.directory, self.running, as_told))
        )

    def next_request(self, waiting: frozenset[Address] = frozenset(), on_way: OnWay = nothing_is) -> Request | None:
        """The request that comes next, if there is one of a process that waits for nothing else, not even company."""
        firsts = self.requests.firsts() if self.requests.length else []
        if len(firsts) > 1:
            on_way = asked_once(on_way)
        for request in firsts:
            if self._may_be_begun(request, waiting) and not self.requests.waits_for_company(request, on_way):
                return request
        return None

    def found(self, view: View) -> list[GroupsEffect]:
        """Start the system with these sites; all know that there are no groups yet."""
        self.site_view = view
        self._reached.clear()
        self.informed = True
        return []

    # -- Actions: what processes ask for --------------------------------------------------------

    @action("Groups!Create")
    def create(self, p: Address, g: Address, name: str, credentials: str) -> list[GroupsEffect]:
        """Found a group for a process, under a new address, and announce it to all sites."""
        self.founded += 1
        self.changes.append(CreateGroup(group=g, name=name, credentials=credentials, process=p))
        return []

    @action("Groups!AskToJoin")
    def ask_to_join(self, p: Address, g: Address, credentials: str, with_state: bool) -> list[GroupsEffect]:
        """Ask the sites of a group's members to add a process."""
        sites = self.sites_of((g,))
        self.asking[g, p] = Asking(joining=self.joining[p, self.directory[g].name], sites=sites)
        asked = JoinAsked(group=g, process=p, credentials=credentials, with_state=with_state)
        return [MulticastToSites(kind="cbcast", to=sites, content=asked)]

    @action("Groups!AskAgain")
    def ask_again(self, p: Address, g: Address) -> list[GroupsEffect]:
        """Ask the sites where the group has got a member since, because they have not received the request."""
        asking = self.asking[g, p]
        sites = self._sites_to_ask(p, g)
        self.asking[g, p] = attrs.evolve(asking, sites=asking.sites | sites)
        credentials = sealed(asking.joining.credentials, g)
        asked = JoinAsked(group=g, process=p, credentials=credentials, with_state=asking.joining.with_state)
        return [MulticastToSites(kind="cbcast", to=sites, content=asked)]

    @action("Groups!Enrol")
    def enrol(self, p: Address, q: Address, g: Address) -> list[GroupsEffect]:
        """Add another process to a group, for a member."""
        self.changes.append(EnrolProcess(group=g, process=q, by=p))
        return []

    @action("Groups!Leave")
    def leave(self, p: Address, g: Address) -> list[GroupsEffect]:
        """Take a process out of a group that it leaves."""
        self.changes.append(LeaveGroup(group=g, process=p))
        return []

    @action("Groups!Configure")
    def configure(self, p: Address, g: Address, key: str, value: str) -> list[GroupsEffect]:
        """Set a part of a group's configuration, for a member."""
        self.changes.append(Configure(group=g, process=p, key=key, value=value))
        return []

    @action("Groups!AskToKill")
    def ask_to_kill(self, p: Address, g: Address, credentials: str) -> list[GroupsEffect]:
        """Tell all members of a group to stop."""
        kill = KillGroup(group=g, process=p, credentials=credentials)
        return [MulticastToSites(kind="abcast", to=self.sites_of((g,)), content=kill)]

    @action("Groups!Multicast")
    def multicast(
        self, ids: tuple[MessageId, ...], to: tuple[Address, ...], kind: Primitive, payloads: tuple[SymbolTable, ...]
    ) -> list[GroupsEffect]:
        """Begin a multicast of a process, or several that travel together, to groups and processes."""
        content: ProcessMessage | Gathered = (
            ProcessMessage(id=ids[0], kind=kind, to=to, payload=payloads[0])
            if len(ids) == 1
            else Gathered(kind=kind, to=to, ids=ids, payloads=payloads)
        )
        return [MulticastToSites(kind=kind, to=self.reached(to)[0], content=content)]

    @action("Groups!ProcessFails")
    def process_fails(self, p: Address) -> list[GroupsEffect]:
        """Take a crashed process of this site out of its groups, and drop its requests."""
        self._fail(p)
        return []

    @action("Groups!ReturnFlush")
    def return_flush(self, p: Address, n: int, ticket: int) -> list[GroupsEffect]:
        """Return from a call of ``flush``: the ``n`` multicasts that the process had made are delivered."""
        return [ForProcess(process=p, effect=CompleteFlush(ticket=ticket, multicasts=n))]

    # -- Actions: what is delivered -------------------------------------------------------------

    @action("Groups!Deliver")
    def deliver(self, m: ProcessMessage | Gathered) -> list[GroupsEffect]:
        """Hand messages to the local processes that they are for."""
        _, here = self.reached(m.to)
        messages = multicasts_in(m)
        if self.newcomers.unwelcomed:
            for p in here:
                groups = [g for g in m.to if p in self._view_of(g).members]
                for message in messages:
                    self.newcomers.delivered(p, message, groups)
        if len(here) == 1:
            (only,) = here
            return [ForProcess(process=only, effect=Deliver(message=message)) for message in messages]
        return [ForProcess(process=p, effect=Deliver(message=message)) for message in messages for p in here]

    @action("Groups!ReceiveRequest")
    def receive_request(self, p: Address, g: Address, request: JoinAsked) -> list[GroupsEffect]:
        """Keep a request to join: the site of the oldest member decides, the others are ready to take over."""
        if g in self.directory and p not in self.directory[g].view.members:
            self.asked[g, p] = request
        return []

    @action("Groups!Verify")
    def verify(self, p: Address, g: Address) -> list[GroupsEffect]:
        """As the site of the oldest member, have a process added to the group or refused."""
        request = self.asked.pop((g, p))
        change: GroupChange = AddMember(group=g, process=p, with_state=request.with_state)
        if not self.accepts(request):
            change = JoinRefused(group=g, process=p, credentials=request.credentials, reason=WRONG_CREDENTIALS)
        self._announce(change)
        return []

    @action("Groups!ApplyChanges")
    def apply_changes(self, changes: tuple[GroupChange, ...]) -> list[GroupsEffect]:
        """Apply these changes; each group that they affect gets one new view."""
        if not self.informed:
            return []  # a new site lacks the directory; it will be sent the result
        before = self.concerned_by(changes)
        effects = [effect for change in changes for effect in self._notice(before, change, changes)]
        after = changed(before, changes, self.site_view.members, self.newcomers.unwelcomed)
        return effects + self._go_on(before, after, changes)

    @action("Groups!ApplySites")
    def apply_sites(self, view: View) -> list[GroupsEffect]:
        """Remove the processes of failed sites from their groups, and note the new sites that need the directory."""
        old, self.site_view = self.site_view, view
        new = {site for site in view.members if site not in old.members}
        self.uninformed = (self.uninformed | new) & set(view.members) - {self.who}
        before = self.with_members_outside(view.members)
        return self._go_on(before, bereft(before, view.members, self.newcomers.unwelcomed))

    @action("Groups!TellDirectory")
    def tell_directory(self) -> list[GroupsEffect]:
        """As the oldest site, send the directory to all sites; it is empty if this site never got one."""
        if not self.informed:
            self.beginning = self.site_view.id
        self.informed = True
        self.uninformed = set()
        groups = tuple(group for _, group in sorted(self.directory.items()))
        unwelcomed = tuple(sorted(self.newcomers.unwelcomed))
        return self._to_all("cbcast", DirectoryShown(groups=groups, unwelcomed=unwelcomed, beginning=self.beginning))

    @action("Groups!Welcome")
    def welcome(self, newcomers: tuple[Newcomer, ...]) -> list[GroupsEffect]:
        """Welcome these newcomers: members of this site have been told of a view with them."""
        welcomed = self._welcomed(newcomers)
        return [*welcomed, *self._to_all("cbcast", Welcome(newcomers=newcomers))]

    @action("Groups!ReceiveWelcome")
    def receive_welcome(self, newcomers: tuple[Newcomer, ...]) -> list[GroupsEffect]:
        """Note whom another site has welcomed, and tell those who wait here."""
        return self._welcomed(newcomers)

    @action("Groups!Inform")
    def inform(self, groups: tuple[Group, ...], unwelcomed: tuple[Newcomer, ...] = ()) -> list[GroupsEffect]:
        """Take the directory, if this site is new; from now on, all sites of the view have it."""
        if not self.informed:
            self.enter(groups)
            self.newcomers.go_on(frozenset(unwelcomed))
            self.informed = True
        self.uninformed = set()
        return []

    @action("Groups!Kill")
    def kill(self, g: Address) -> list[GroupsEffect]:
        """Stop the members of a group at this site: each when it has been told all that comes before (``stopped``)."""
        here = sorted(p for p in self._view_of(g).members if p in self.running and p not in self.killed)
        self.killed.update(here)
        for p in here:
            self._drop_calls(p)
        return [ForProcess(process=p, effect=Kill(group=g)) for p in here]

    # -- Helpers --------------------------------------------------------------------------------

    def _begin_to_welcome(self, as_told: AsTold) -> list[GroupsEffect] | None:
        """Welcome newcomers, if it is the turn of this site; or leave that to others, if its members have to wait."""
        groups = {g for g, _ in self.newcomers.unwelcomed}
        turn = {g for g in groups if self.newcomers.turn(self.who, self.directory[g])}
        leaving = {
            r.change.group for r in self.requests if isinstance(r, Changing) and isinstance(r.change, LeaveGroup)
        }
        if not turn and not leaving:
            return None
        able = self.newcomers.able(self.directory, self.running, as_told)
        if now := tuple(newcomer for newcomer in able if newcomer[0] in turn | leaving):
            return self.welcome(now)
        left = tuple(sorted(g for g in turn if self.who not in self.newcomers.left.get(g, ())))
        if not left:
            return None
        return [MulticastToSites(kind="cbcast", to=self.sites_of(left), content=WelcomeLeft(groups=left))]

    def _welcomed(self, newcomers: Iterable[Newcomer]) -> list[GroupsEffect]:
        welcomed = self.newcomers.welcomed(newcomers)
        return [Welcomed(process=p, group=g) for g, p in welcomed if p in self.running]

    def _may_be_begun(self, request: Request, waiting: frozenset[Address]) -> bool:
        """Whether a request can be begun now. Nobody leaves a group in which others still wait for a welcome.

        Spec: Groups!MayCall, Groups!MayLeave.
        """
        if not self._is_free(request.process, waiting):
            return False
        change = request.change if type(request) is Changing else None
        return not (type(change) is LeaveGroup and self.newcomers.waits_in(change.group))

    def _is_free(self, p: Address, waiting: frozenset[Address]) -> bool:
        """Whether a process may begin its next call: the one before has ended.  Spec: Groups!HasEnded."""
        return p not in self.calling and p not in waiting and p not in self.killed

    def _runs(self, process: Address) -> None:
        if process not in self.running:
            raise LocalProtocolError(f"no process {process} at site {self.who}; there are {sorted(self.running)}")

    def _new_group(self) -> Address:
        return Address(self.who.site, self.who.incarnation, self.founded + 1, Kind.GROUP)

    def _has_to_inform(self) -> bool:
        """Spec: Groups!Informs."""
        return (bool(self.uninformed) or not self.informed) and self.site_view.members[:1] == (self.who,)

    def _fail(self, p: Address) -> None:
        """Forget a local process; announce its failure if it is in a group, or may be added to one."""
        del self.running[p]
        self._reached.clear()
        self.newcomers.forget(p)
        if self._drop_calls(p) or self.groups_of(p):
            self._announce(FailProcess(process=p))

    def _drop_calls(self, p: Address) -> bool:
        """Forget what a process has asked for; return whether it was joining a group, and may still be added."""
        self.requests.drop(p)
        self.calling.pop(p, None)
        self.killing.pop(p, None)
        self.newcomers.drop_requests(p)
        self.asking = {key: asking for key, asking in self.asking.items() if key[1] != p}
        was_joining = any(key[0] == p for key in self.joining)
        self.joining = {key: joining for key, joining in self.joining.items() if key[0] != p}
        return was_joining

    def _announce(self, change: GroupChange) -> None:
        """Have a change of this site multicast, after the requests that wait already."""
        if not self.changes:
            self.ahead = len(self.requests)
        self.changes.append(change)
        if isinstance(change, FailProcess):
            self.failed_here.add(change.process)

    def _to_all(self, kind: Primitive, content: DirectoryShown | GroupChanges | Welcome) -> list[GroupsEffect]:
        return [MulticastToSites(kind=kind, to=frozenset(self.site_view.members), content=content)]

    def _begin_changes(self, waiting: frozenset[Address]) -> list[GroupsEffect]:
        """Multicast the waiting changes, together with those of the next requests."""
        effects: list[GroupsEffect] = []
        while isinstance(request := self.next_request(waiting), Changing | Creating):
            effects += self._begin(request, waiting)
        changes, self.changes = tuple(self.changes), []
        self.ahead = 0
        return effects + self._to_all("gbcast", GroupChanges(changes=changes))

    def _first_multicast(self, request: Request) -> tuple[str, frozenset[Address]]:
        """The kind and the destinations of the request's first multicast; no destinations if it begins with none."""
        if type(request) is Multicasting:
            return request.kind, self.reached(request.to)[0]
        match request:
            case Joining(name=name) if (group := self.lookup(name)) is not None:
                return "cbcast", self.sites_of((group.address,))
            case Killing(group=g):
                return "abcast", self.sites_of((g,))
            case _:
                return "cbcast", frozenset()

    def _begin(self, request: Request, waiting: frozenset[Address]) -> list[GroupsEffect]:
        """Begin a request; the process makes no other until it has ended (``_end``)."""
        self.requests.take(request.process)
        self.ahead = max(0, self.ahead - 1)
        if isinstance(request, Multicasting):
            return self.begin_multicast(request, waiting)
        if not isinstance(request, Flushing):
            self.calling[request.process] = request
        match request:
            case Creating(process=p, name=name, credentials=credentials):
                if self.lookup(name) is not None:
                    return self._refuse(p, name, NAME_IN_USE)
                return self._found(p, name, credentials)
            case Joining():
                return self._begin_to_join(request)
            case Changing(process=p, change=change):
                return self._begin_to_change(p, change)
            case Killing(process=p, group=g, credentials=credentials):
                if g not in self.directory or not self.may_kill(p, g, sealed(credentials, g)):
                    return self._deny(p, g, WRONG_CREDENTIALS if g in self.directory else NO_SUCH_GROUP)
                self.killing[p] = self._view_of(g)
                return self.ask_to_kill(p, g, sealed(credentials, g))
            case Flushing(process=p, ticket=ticket):
                return [CallFlush(process=p, ticket=ticket)]

    def _begin_to_change(self, p: Address, change: LeaveGroup | EnrolProcess | Configure) -> list[GroupsEffect]:
        """Begin to leave a group, to add another process to it, or to configure it."""
        match change:
            case Configure(group=g, key=key, value=value):
                if p not in self._view_of(g).members:
                    return self._deny(p, g, MAY_NOT_CONFIGURE)
                return self.configure(p, g, key, value)
            case EnrolProcess(group=g, process=q):
                if reason := self._reason_against(p, q, g):
                    return self._deny(p, g, reason)
                return self.enrol(p, q, g)
            case LeaveGroup(group=g):
                return self.leave(p, g) if p in self._view_of(g).members else self._deny(p, g, IS_NOT_IN_IT)

    def _deny(self, p: Address, g: Address, reason: str) -> list[GroupsEffect]:
        """Tell a process why its request concerning a group is refused."""
        self._end(p)
        name = self.directory[g].name if g in self.directory else str(g)
        return [ForProcess(process=p, effect=Refuse(name=name, reason=reason))]

    def _reason_against(self, p: Address, q: Address, g: Address) -> str:
        """Why p may not add q to a group; empty if it may.  Spec: Groups!Enrol, Groups!MayBeEnrolled."""
        members = self._view_of(g).members
        reasons = {
            IS_NO_MEMBER: p not in members,
            IS_MEMBER: q in members,
            IS_NOT_REACHED: q.at not in self.site_view.members or q.at in self.uninformed,
        }
        return next((reason for reason, holds in reasons.items() if holds), "")

    def _begin_to_join(self, joining: Joining) -> list[GroupsEffect]:
        p, name = joining.process, joining.name
        group = self.lookup(name)
        if group is None and not joining.create:
            return self._refuse(p, name, NO_SUCH_GROUP)
        if group is not None and p in group.view.members:
            return self._refuse(p, name, IS_MEMBER)
        self.joining[p, name] = joining
        if group is None:
            return self._found(p, name, joining.credentials)
        return self.ask_to_join(p, group.address, sealed(joining.credentials, group.address), joining.with_state)

    def _found(self, p: Address, name: str, credentials: str) -> list[GroupsEffect]:
        """Found a group; nobody is told its credentials, not even other sites."""
        g = self._new_group()
        return self.create(p, g, name, sealed(credentials, g))

    def _correct(self, p: Address, cached: tuple[tuple[Address, int], ...]) -> list[GroupsEffect]:
        """Tell a process which of its cached group views are stale."""
        stale = [g for g, number in cached if self._view_of(g).id != number]
        return [ForProcess(process=p, effect=CorrectCache(group=g, view=self._view_of(g))) for g in stale]

    def _refuse(self, p: Address, name: str, reason: str) -> list[GroupsEffect]:
        self.joining.pop((p, name), None)
        self._end(p)
        return [ForProcess(process=p, effect=Refuse(name=name, reason=reason))]

    def _end(self, p: Address) -> None:
        """The last call of a process has been done or refused."""
        self.calling.pop(p, None)
        self.killing.pop(p, None)

    def _notice(self, before: Directory, change: GroupChange, changes: tuple[GroupChange, ...]) -> list[GroupsEffect]:
        """Tell the local processes concerned about one of the changes that are about to be applied together."""
        match change:
            case CreateGroup(process=p, name=name) if p in self.running:
                if in_vain(before, changes, change, self.site_view.members):
                    return self._create_in_vain(p, name)
            case JoinRefused(group=g, process=p, credentials=credentials, reason=reason):
                asking = self.asking.get((g, p))
                if asking is not None and sealed(asking.joining.credentials, g) == credentials:
                    del self.asking[g, p]
                    return self._refuse(p, asking.joining.name, reason)
            case Configure(group=g, key=key, value=value):
                effect = Reconfigure(group=g, key=key, value=value)
                members = sorted(p for p in self._view_of(g).members if p in self.running)
                return [ForProcess(process=p, effect=effect) for p in members]
            case _:
                pass
        return []

    def _has_joined(self, group: Group, p: Address) -> list[GroupsEffect]:
        """Complete a join. If the process has crashed meanwhile, its site removes it again."""
        joining = self.joining.pop((p, group.name), None)
        self.asking.pop((group.address, p), None)
        if p.at == self.who and p not in self.running:
            self._announce(FailProcess(process=p))
        if joining is None:
            return []
        if joining.with_state and p not in group.sharing:
            return self._refuse(p, group.name, IS_MEMBER)  # a member has added it meanwhile, without the state
        if (group.address, p) in self.newcomers.unwelcomed:
            self.newcomers.joining[group.address, p] = joining
        self._end(p)
        return []

    def _create_in_vain(self, p: Address, name: str) -> list[GroupsEffect]:
        """Another process has founded a group of this name first: join that one, if the request allows it."""
        joining = self.joining.get((p, name))
        if joining is None:
            return self._refuse(p, name, NAME_IN_USE)
        self._begin_anew(joining)
        return []

    def _begin_anew(self, joining: Joining) -> None:
        """Put a request to join back in its place, because there is another group of this name, or none."""
        self._end(joining.process)
        self.requests.put_back(joining)

    def _go_on(self, before: Directory, after: Directory, changes: tuple[GroupChange, ...] = ()) -> list[GroupsEffect]:
        """Replace a part of the directory by what it is after these changes, and report the new views.

        Spec: Groups!GoOn.
        """
        left = frozenset([(c.group, c.process) for c in changes if isinstance(c, LeaveGroup)])
        groups = [group for g, group in sorted(after.items()) if group is not before.get(g)]
        self.before = before
        self.enter(groups)
        unconcerned = [newcomer for newcomer in self.newcomers.unwelcomed if newcomer[0] not in before]
        self.newcomers.go_on(unwelcomed_in(before, self.newcomers.unwelcomed, after).union(unconcerned))
        effects: list[GroupsEffect] = []
        for g, p in sorted(self.newcomers.before - self.newcomers.unwelcomed):
            if p in self.running:
                effects += self._never_joined(g, p)
        for group in groups:
            old = before[group.address].view if group.address in before else NO_VIEW
            if group.view != old:
                effects += self._tell(group, old, left)
        dropped = self._drop_what_is_answered(changes)
        return effects + self._end_calls((*changes, *dropped))

    def _end_calls(self, changes: tuple[GroupChange, ...]) -> list[GroupsEffect]:
        """End the calls that are done by these changes; whoever has taken in a process that has failed is told so."""
        effects: list[GroupsEffect] = []
        for change in changes:
            match change:
                case EnrolProcess(group=g, process=q, by=p) if p in self.calling and q not in self._view_of(g).members:
                    effects += self._deny(p, g, HAS_FAILED)
                case FailProcess(process=p):
                    self.failed_here.discard(p)
                case EnrolProcess(by=p) | CreateGroup(process=p) | LeaveGroup(process=p) | Configure(process=p):
                    self._end(p)
                case _:
                    pass
        for p, view in list(self.killing.items()):
            request = self.calling[p]
            assert isinstance(request, Killing)
            if set(view.members).isdisjoint(self._view_of(request.group).members):
                self._end(p)
        return effects

    def _never_joined(self, g: Address, p: Address) -> list[GroupsEffect]:
        """Take back the join of a process that is out of its group again, without a welcome; it begins to join anew."""
        lost, joining = self.newcomers.dismiss((g, p))
        if joining is not None:
            self._begin_anew(joining)
        return [NeverJoined(process=p, group=g, lost=lost)]

    def _tell(self, group: Group, old: View, left: frozenset[tuple[Address, Address]]) -> list[GroupsEffect]:
        """Report a group's next view to the local processes and to the group's monitors."""
        g, view = group.address, group.view
        gone = frozenset(p for p in old.members if p not in view.members and (g, p) in left)
        new = [p for p in view.members if p in self.running and p not in old.members]
        effects: list[GroupsEffect] = [
            AwaitWelcome(process=p, group=g) for p in new if (g, p) in self.newcomers.unwelcomed
        ]
        effects.append(GroupViewInstalled(group=g, view=view, previous=old, left=gone, with_state=group.sharing))
        for p in view.members:
            if p not in old.members:
                effects += self._has_joined(group, p)
        for p in sorted(self.running):
            if p in view.members:
                effects.append(ForProcess(process=p, effect=InstallView(view=view, group=g)))
            elif p in old.members and (g, p) not in self.newcomers.before:
                effects.append(ForProcess(process=p, effect=Leave(group=g)))
        return effects

    def _drop_what_is_answered(self, changes: tuple[GroupChange, ...]) -> list[GroupChange]:
        """Forget answered requests and pointless answers, which it returns; begin requests to lost groups anew."""
        known, sites = self.directory, self.site_view.members
        self.asked = {key: asked for key, asked in self.asked.items() if unanswered(asked, known, changes, sites)}
        pointless: list[GroupChange] = [
            c
            for c in self.changes
            if isinstance(c, AddMember | EnrolProcess | JoinRefused)
            and (c in changes or not may_join(c.group, c.process, known, changes, sites))
        ]
        self.changes = [c for c in self.changes if c not in pointless]
        for (g, p), asking in sorted(self.asking.items()):
            if g not in self.directory:
                del self.asking[g, p]
                self._begin_anew(asking.joining)
        return pointless

    def _unasked(self) -> tuple[Address, Address] | None:
        """A process that is joining a group which has a member at a site not asked yet.  Spec: Groups!AskAgain."""
        for g, p in sorted(self.asking):
            if self._sites_to_ask(p, g):
                return p, g
        return None

    def _sites_to_ask(self, p: Address, g: Address) -> frozenset[Address]:
        """The sites where the group has got a member since p asked to join."""
        return self.reached((g,))[0] - self.asking[g, p].sites

    def _undecided(self) -> tuple[Address, Address] | None:
        """A process and the group that it asks to join, if this site must decide about it now."""
        for g, p in sorted(self.asked):
            if decides(self.who, self.directory[g]):
                return p, g
        return None

    def snapshot(self) -> dict[str, Any]:
        """The variables of the site under their TLA+ names.

        ``applied`` and ``proposed`` are left out: a reader of the trace counts the first from the steps, and a site
        drops entries of the second when they become pointless.
        """
        informed = set(self.site_view.members) - self.uninformed if self.informed else set()
        return {
            "sites": as_json(self.site_view),
            "directory": as_json([group for _, group in sorted(self.directory.items())]),
            "informed": as_json(informed),
            "joining": [
                [str(p), str(g), sealed(asking.joining.credentials, g), as_json(asking.sites)]
                for (g, p), asking in sorted(self.asking.items())
            ],
            "asked": [[str(p), str(g), asked.credentials] for (g, p), asked in sorted(self.asked.items())],
            "unwelcomed": [[str(g), str(p)] for g, p in sorted(self.newcomers.unwelcomed)],
        }
