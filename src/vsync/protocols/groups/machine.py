"""The inputs of Groups, and the order in which a site takes the actions that they enable.

``GroupsMachine`` inherits its variables from ``state``, and its actions, such as ``verify`` and ``leave``, from
``actions``. It takes these terms from them:

- An *epoch* is the part of a site view between two GBCASTs. The directory changes only when an epoch or a view ends.
- A site is *informed* when it has the directory. A *newcomer* is a member that waits for an older member's *welcome*.
- ``asking`` are the unanswered joins of local processes, and ``asked`` are the joins that this site may have to decide.
- ``sealed`` turns credentials into the form that sites exchange. ``refuse`` and ``deny`` end a call with a reason.

For example, p leaves a group. ``request`` only queues the call. When the protocols below can accept a multicast, the
site calls ``take_up``, which finds the call with ``next_request``. ``_begin`` puts it into ``calling``, and its change
into ``changes``. A later ``take_up`` sends the change in a GBCAST (``_begin_changes``). At every site, ``delivered``
collects it in ``agreed``, and ``epoch_over`` applies it, which ends p's call.

Spec: Groups (MayCall, GroupsReact).
Paper: Birman and Joseph 1987, sections 3.1 and 3.2.
"""

from __future__ import annotations

from collections.abc import Callable

from vsync.effects import (
    CallFlush,
    CorrectCache,
    ForProcess,
    GroupsEffect,
    LackDestinations,
    MulticastToSites,
)
from vsync.errors import LocalProtocolError, RemoteProtocolError
from vsync.messages import (
    Configure,
    DirectoryShown,
    EnrolProcess,
    GroupChanges,
    JoinAsked,
    KillGroup,
    LeaveGroup,
    Message,
    MessageBatch,
    Packet,
    ProcessMessage,
    Welcome,
    WelcomeLeft,
    messages_in,
    spoken_for,
)
from vsync.protocols.groups.actions import GroupsActions
from vsync.protocols.groups.directory import (
    decides,
)
from vsync.protocols.groups.newcomers import AsTold, as_known
from vsync.protocols.groups.state import (
    IS_MEMBER,
    IS_NO_MEMBER,
    IS_NOT_IN_IT,
    IS_NOT_REACHED,
    MAY_NOT_CONFIGURE,
    NAME_IN_USE,
    NO_SUCH_GROUP,
    WRONG_CREDENTIALS,
)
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
from vsync.types import Address, Kind, MessageId, View


class GroupsMachine(GroupsActions):
    """The process groups, as one site knows them, and the processes of this site.

    The inputs are ``start``, ``process_crashed`` and ``request`` for the processes of this site; ``delivered``,
    ``epoch_over`` and ``site_view_installed`` for what the protocols below report; and ``take_up`` when these may
    accept a multicast. Each returns its effects.

    Args:
        who: The address of the site.
        recording: Whether each action adds a record of itself to its effects.
        requests: The queue for the requests of its processes. The default one does not batch.
    """

    # -- Inputs -----------------------------------------------------------------------------------

    def bootstrap(self, view: View) -> list[GroupsEffect]:
        """Start the system with these sites; all know that there are no groups yet."""
        self.site_view = view
        self.informed = True
        return []

    def start(self, process: Address) -> list[GroupsEffect]:
        """Register a new process of this site, which is in no group yet."""
        if process.at != self.who or process.kind is not Kind.PROCESS or process in self.running:
            raise LocalProtocolError(
                f"{process} is not a new process of site {self.who}: use a process number that is free"
            )
        self.running[process] = 0
        return []

    def process_crashed(self, process: Address) -> list[GroupsEffect]:
        """Note that a process of this site has crashed, which its site knows for certain."""
        self._require_running(process)
        return self.stopped(process) if process in self.killed else self.process_fails(process)

    def stopped(self, process: Address) -> list[GroupsEffect]:
        """Note that a local process has been told that it is killed, and has stopped."""
        self.killed.discard(process)
        self.remove_process(process)
        return []

    def request(self, request: Request) -> list[GroupsEffect]:
        """Queue a request of a local process. The requests of each process are carried out in order.

        Raises ``LocalProtocolError`` if the process does not run, or for a multicast while too many requests wait.
        """
        p = request.process
        self._require_running(p)
        if type(request) is Multicasting and not self.requests.has_room(p):
            raise LocalProtocolError(
                f"{self.requests.of(p)} requests of {p} are already queued at {self.who}: "
                "multicast again when earlier multicasts are stable (Site.may_multicast)"
            )
        self.requests.append(request)
        return []

    def check(self, packet: Packet) -> list[Message]:
        """Validate a packet, and return the messages in it that kill a group.

        Raises ``RemoteProtocolError`` if a site speaks for a process of another site.
        """
        kills = []
        for m in messages_in(packet):
            content, site = m.payload, m.id.sender
            for p in (content.id.sender,) if type(content) is ProcessMessage else spoken_for(content):
                if p.at != site:
                    raise RemoteProtocolError(
                        f"{site} speaks for {p}, which is not one of its processes: {content}. Drop the packet"
                    )
            if type(content) is KillGroup:
                kills.append(m)
        return kills

    def delivered(self, m: Message) -> list[GroupsEffect]:
        """Take a message that the protocols below have delivered to this site.

        Content that no correct site sends is ignored here. The packet alone does not show it, so it was accepted; but
        all sites have the same directory at this point, so either all of them ignore the content or none.
        """
        if isinstance(m.payload, (ProcessMessage, MessageBatch)):
            return self.deliver(m.payload)
        site = m.id.sender
        if not self.genuine(site, m.payload):
            return []
        match m.payload:
            case GroupChanges(changes=changes):
                # Changes are only collected here. The directory must stay the same until all messages of the epoch are
                # delivered, so that every receiver resolves a message's groups as its sender did.
                self.agreed += (change for change in changes if self.genuine(site, change))
                return []
            case JoinAsked() as asked:
                return self.receive_request(asked.process, asked.group, asked)
            case DirectoryShown(groups=groups, unwelcomed=unwelcomed, beginning=beginning):
                self.beginning = beginning
                # The sender has made this update, and that for a welcome, when it sent the message.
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
                raise LocalProtocolError(
                    f"the content {m.payload!r} is for neither processes nor groups: multicast through the site"
                )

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
    ) -> list[GroupsEffect] | None:
        """Begin what has waited longest, if the protocols below can accept it now; return None if nothing begins.

        The requests of processes and the changes that the site has to announce begin in the order in which they came:
        a GBCAST ends the epoch, and could otherwise starve the others.

        Args:
            may_begin: Says whether a multicast of this kind to these sites may begin now.
            waiting: The local processes that wait for a state or a welcome. Their requests wait too.
            as_told: Gives a group as it was last shown to a local process.
        """
        # The directory goes first: a new site can do nothing without it.
        if self._has_to_inform():
            return self.tell_directory() if may_begin("cbcast", frozenset(self.site_view.members)) else None
        if not self.informed:
            return None
        # Welcomes wait until all sites have the directory. A welcome that overtook it would be lost at a new site,
        # whose directory would then show the newcomer as still waiting.
        may_welcome = self.newcomers.unwelcomed and not self.uninformed
        if may_welcome and may_begin("cbcast", frozenset(self.site_view.members)):
            begun = self._begin_to_welcome(as_told)
            if begun is not None:
                return begun
        if self.asked and (undecided := self._undecided()) is not None:
            return self.verify(*undecided)
        request = self.next_request(waiting)
        if request is not None and not may_begin(*self._first_multicast(request)):
            request = None
        # Changes wait for the requests that came before them, unless none of those can begin.
        if self.changes and (request is None or not self.ahead):
            return self._begin_changes(waiting)
        if (
            self.asking
            and (unasked := self._unasked()) is not None
            and may_begin("cbcast", self.sites_to_ask(*unasked))
        ):
            return self.ask_again(*unasked)
        return None if request is None else self._begin(request, waiting)

    # -- Choosing what begins next ----------------------------------------------------------------

    def is_idle(self) -> bool:
        """Whether there is certainly nothing to begin. This is a quick test that saves the call of ``take_up``."""
        return self.informed and not (
            self.requests.length
            or self.changes
            or self.asked
            or self.asking
            or self.newcomers.unwelcomed
            or self.uninformed
        )

    def has_to_begin(self, waiting: frozenset[Address], as_told: AsTold = as_known) -> bool:
        """Whether ``take_up`` has something to begin as soon as the protocols below accept it."""
        return bool(
            self.changes
            or (self.asked and self._undecided())
            or (self.asking and self._unasked())
            or any(self._may_be_begun(request, waiting) for request in self.requests.firsts())
            or (self.newcomers.unwelcomed and self.newcomers.able(self.directory, self.running, as_told))
        )

    def next_request(self, waiting: frozenset[Address] = frozenset()) -> Request | None:
        """The oldest request that neither waits for an earlier call nor is held back to form a batch."""
        for request in self.requests.firsts():
            if self._may_be_begun(request, waiting) and not self.requests.is_held(request):
                return request
        return None

    def _may_be_begun(self, request: Request, waiting: frozenset[Address]) -> bool:
        """Whether a request can be begun now. Nobody leaves a group in which others still wait for a welcome.

        Spec: Groups!MayCall, Groups!MayLeave.
        """
        if not self._is_free(request.process, waiting):
            return False
        # If a member could leave before the welcome, one that adds its successor and then leaves would end the group.
        change = request.change if type(request) is Changing else None
        return not (type(change) is LeaveGroup and self.newcomers.waits_in(change.group))

    def _is_free(self, p: Address, waiting: frozenset[Address]) -> bool:
        """Whether a process may begin its next call: the one before has ended.  Spec: Groups!HasEnded."""
        # Otherwise a multicast could overtake the join before it, and the outcome would depend on how busy the site is.
        return p not in self.calling and p not in waiting and p not in self.killed

    def _has_to_inform(self) -> bool:
        """Whether this is the oldest site, and some site of the view lacks the directory.  Spec: Groups!Informs."""
        return (bool(self.uninformed) or not self.informed) and self.site_view.members[:1] == (self.who,)

    def _unasked(self) -> tuple[Address, Address] | None:
        """A process that is joining a group which has a member at a site not asked yet.  Spec: Groups!AskAgain."""
        for g, p in sorted(self.asking):
            if self.sites_to_ask(p, g):
                return p, g
        return None

    def _undecided(self) -> tuple[Address, Address] | None:
        """A process and the group that it asks to join, if this site must decide about it now."""
        for g, p in sorted(self.asked):
            if decides(self.who, self.directory[g]):
                return p, g
        return None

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

    # -- Beginning it -----------------------------------------------------------------------------

    def _begin(self, request: Request, waiting: frozenset[Address]) -> list[GroupsEffect]:
        """Begin a request; the process makes no other until it has ended (``end_call``)."""
        self.requests.take(request.process)
        self.ahead = max(0, self.ahead - 1)  # one request fewer goes before the waiting changes
        if isinstance(request, Multicasting):
            return self.begin_multicast(request, waiting)
        if not isinstance(request, Flushing):
            self.calling[request.process] = request
        match request:
            case Creating(process=p, name=name, credentials=credentials):
                # This only saves a GBCAST. Two sites that create the name at once are told apart in
                # `name_already_taken`.
                if self.lookup(name) is not None:
                    return self.refuse(p, name, NAME_IN_USE)
                return self._create_group(p, name, credentials)
            case Joining():
                return self._begin_to_join(request)
            case Changing(process=p, change=change):
                return self._begin_to_change(p, change)
            case Killing(process=p, group=g, credentials=credentials):
                # A process that is not a member must show the credentials with which it could become one.
                if g not in self.directory or not self.may_kill(p, g, sealed(credentials, g)):
                    return self.deny(p, g, WRONG_CREDENTIALS if g in self.directory else NO_SUCH_GROUP)
                self.killing[p] = self.view_of(g)
                return self.ask_to_kill(p, g, sealed(credentials, g))
            case Flushing(process=p, ticket=ticket):
                return [CallFlush(process=p, ticket=ticket)]

    def begin_multicast(self, request: Multicasting, waiting: frozenset[Address] = frozenset()) -> list[GroupsEffect]:
        """Begin a multicast whose turn it is, with those that the queue puts into one batch with it."""
        effects = self._correct(request.process, request.cached) if request.cached else []
        # No site would deliver the message, so it comes back to its sender.
        if not self.reached(request.to)[0]:
            lacking = LackDestinations(to=request.to, payload=request.payload)
            return [*effects, ForProcess(process=request.process, effect=lacking)]
        batch = [request]
        if self.requests.length:
            batch += self.requests.take_batch(request, lambda p: self._is_free(p, waiting))
            self.ahead = max(0, self.ahead + 1 - len(batch))
        running, ids = self.running, []
        for each in batch:
            # Multicasts are numbered as they begin, so one that came back has used no number.
            running[each.process] = number = running[each.process] + 1
            ids.append(MessageId(each.process, number))
        return effects + self.multicast_batch(
            tuple(ids), request.to, request.kind, tuple([each.payload for each in batch])
        )

    def _begin_changes(self, waiting: frozenset[Address]) -> list[GroupsEffect]:
        """Multicast the waiting changes, together with those of the next requests."""
        effects: list[GroupsEffect] = []
        while isinstance(request := self.next_request(waiting), Changing | Creating):
            effects += self._begin(request, waiting)
        changes, self.changes = tuple(self.changes), []
        self.ahead = 0
        return effects + self.to_all_sites("gbcast", GroupChanges(changes=changes))

    def _begin_to_change(self, p: Address, change: LeaveGroup | EnrolProcess | Configure) -> list[GroupsEffect]:
        """Begin to leave a group, to add another process to it, or to configure it."""
        match change:
            case Configure(group=g, key=key, value=value):
                if p not in self.view_of(g).members:
                    return self.deny(p, g, MAY_NOT_CONFIGURE)
                return self.configure(p, g, key, value)
            case EnrolProcess(group=g, process=q):
                if reason := self._reason_against(p, q, g):
                    return self.deny(p, g, reason)
                return self.enrol(p, q, g)
            case LeaveGroup(group=g):
                return self.leave(p, g) if p in self.view_of(g).members else self.deny(p, g, IS_NOT_IN_IT)

    def _reason_against(self, p: Address, q: Address, g: Address) -> str:
        """Why p may not add q to a group; empty if it may.  Spec: Groups!Enrol, Groups!MayBeEnrolled."""
        members = self.view_of(g).members
        reasons = {
            IS_NO_MEMBER: p not in members,
            IS_MEMBER: q in members,
            # A site without the directory applies no changes, so it could not tell q that it has been added.
            IS_NOT_REACHED: q.at not in self.site_view.members or q.at in self.uninformed,
        }
        return next((reason for reason, holds in reasons.items() if holds), "")

    def _begin_to_join(self, joining: Joining) -> list[GroupsEffect]:
        """Begin a join: ask the group's sites, or create the group if there is none and the request allows it."""
        p, name = joining.process, joining.name
        group = self.lookup(name)
        if group is None and not joining.create:
            return self.refuse(p, name, NO_SUCH_GROUP)
        if group is not None and p in group.view.members:
            return self.refuse(p, name, IS_MEMBER)
        self.joining[p, name] = joining
        if group is None:
            return self._create_group(p, name, joining.credentials)
        return self.ask_to_join(p, group.address, sealed(joining.credentials, group.address), joining.with_state)

    def _create_group(self, p: Address, name: str, credentials: str) -> list[GroupsEffect]:
        """Create a group. Its credentials are sealed first, so that not even other sites learn them."""
        g = Address(self.who.site, self.who.incarnation, self.created + 1, Kind.GROUP)
        return self.create(p, g, name, sealed(credentials, g))

    def _begin_to_welcome(self, as_told: AsTold) -> list[GroupsEffect] | None:
        """Welcome newcomers, if it is the turn of this site; or leave that to others, if its members have to wait."""
        groups = {g for g, _ in self.newcomers.unwelcomed}
        turn = {g for g in groups if self.newcomers.turn(self.who, self.directory[g])}
        # A member's leave waits for the welcome, so its site welcomes out of turn.
        leaving = {
            r.change.group for r in self.requests if isinstance(r, Changing) and isinstance(r.change, LeaveGroup)
        }
        if not turn and not leaving:
            return None
        able = self.newcomers.able(self.directory, self.running, as_told)
        if now := tuple(newcomer for newcomer in able if newcomer[0] in turn | leaving):
            return self.welcome(now)
        # It is this site's turn, but its members have not been told of the view yet. It says so once, and the next
        # oldest site takes over.
        left = tuple(sorted(g for g in turn if self.who not in self.newcomers.left.get(g, ())))
        if not left:
            return None
        return [MulticastToSites(kind="cbcast", to=self.sites_of(left), content=WelcomeLeft(groups=left))]

    def _correct(self, p: Address, cached: tuple[tuple[Address, int], ...]) -> list[GroupsEffect]:
        """Tell a process which of its cached group views are stale."""
        stale = [g for g, number in cached if self.view_of(g).id != number]
        return [ForProcess(process=p, effect=CorrectCache(group=g, view=self.view_of(g))) for g in stale]

    def _require_running(self, process: Address) -> None:
        """Raise ``LocalProtocolError`` unless the process runs at this site."""
        if process not in self.running:
            raise LocalProtocolError(f"no process {process} at site {self.who}; there are {sorted(self.running)}")
