"""What the specification allows a site to multicast, and what its variables must be afterwards.

The guarantees already hold each call and each event of a process against its promise. These rules add what the sites
do among themselves. They leave open which site welcomes a newcomer, which of its tasks a site begins first, and whether
it repeats a request or the directory.

Spec: Groups, its actions.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Sequence
from functools import partial

from models.protocols.groups.directory import Newcomer, changed
from models.protocols.groups.world import Process, World
from models.search.step_rules import WrongStep, require, require_equal, require_refusal
from vsync import effects, messages
from vsync.effects import ForProcess, GroupsEffect, GroupViewInstalled, MulticastToSites
from vsync.errors import LocalProtocolError, RemoteProtocolError
from vsync.messages import AddMember, EnrolProcess, FailProcess, GroupChange, JoinAsked, JoinRefused, LeaveGroup
from vsync.protocols.groups.request_queue import REQUESTS_BYTES_MIN, REQUESTS_MAX
from vsync.requests import Flushing, Multicasting
from vsync.site.indexed_groups import IndexedGroups
from vsync.symbol_table import as_message
from vsync.types import Address, Group, View

_VIEWS = (effects.InstallView, effects.Leave)


class StepRules:
    """The rules for one site, and its variables as the specification has them."""

    def __init__(self, world: World, s: Address) -> None:
        self.world, self.s, self.site = world, s, world.sites[s]
        self.unwelcomed: set[Newcomer] = set()
        self.asked: set[JoinAsked] = set()  # the requests to join that it has got, until they have an answer
        self.decided: set[Newcomer] = set()  # the requests that it has had while the oldest member was here
        self.beginning = 0  # the view in which the directory was last lost
        self.owes_departed = False  # whether the last directory has left those out
        self.revision = 0
        self.overtakers: dict[int, set[Address]] = defaultdict(set)  # by the number of a call that could begin
        self.calls_max = 0  # the most calls that have waited since its last GBCAST of changes
        self.ahead: int | None = None  # how many calls may still begin before it reports a failure
        self.copies: dict[Address, dict[Address, Group]] = defaultdict(dict)  # by process, as its driver has them
        self.first: dict[tuple[Address, Address], Group] = {}  # by member and group: as of its first view

    # -- What a site begins ---------------------------------------------------------------------

    def begins(self, taken: Sequence[GroupsEffect], had_to: bool, allows: Callable[..., bool]) -> None:
        """``take_up`` has returned these effects, after ``has_to_begin`` said ``had_to``."""
        world, s, site = self.world, self.s, self.site
        sent = [each for each in taken if isinstance(each, MulticastToSites)]
        if not any(isinstance(each.content, messages.DirectoryShown | messages.WelcomeLeft) for each in sent):
            require("Groups!MayCall", site.informed, "{} begins {}, but must wait for the directory", s, taken)
            sentence = "{} says that it has nothing to begin, and then begins {}"
            require("GroupsMachine.has_to_begin", had_to, sentence, s, taken or "a call, or a verification")
        for each in sent:
            sentence = "{} begins {}, which the protocols below do not accept now"
            require("GroupsMachine.take_up", each.to and allows(each.kind, each.to), sentence, s, each)
            for g, p in each.content.newcomers if isinstance(each.content, messages.Welcome) else ():
                lacking = {*world.view.members} - site.informed
                require("Groups!Welcome", not lacking, "{} welcomes {} while {} may lack the directory", s, p, lacking)
                is_seen = any(q.at == s and world.may_welcome(q, g, p) for q in world.members(g))
                sentence = "{} welcomes {} in {}, but no older member there has installed a view since that join"
                require("Groups!Welcome", is_seen, sentence, s, p, g)

    def begins_nothing(self) -> None:
        """The site may begin anything, and does not. The guarantees notice most work that is left undone."""
        world, s = self.world, self.s
        is_due = self.owes_departed and s == world.view.members[0] and not world.has_older_nodes
        sentence = "the last older node has gone, but {} does not tell the sites who has departed"
        require("GroupsMachine.owes_departed", not is_due, sentence, s)
        for p, process in world.listening(s).items():
            for g, asked in process.asked.items():
                new = world.sites_of([g]) - asked
                require("Groups!AskAgain", not new, "{} waits to join {}, but its site does not ask {}", p, g, new)

    def call_begins(self, p: Address, process: Process) -> None:
        if isinstance(call := process.call, LeaveGroup):
            new = {q for g, q in self.unwelcomed if g == call.group}
            require("Groups!Leave", not new, "{} begins to leave {}, but must welcome {} first", p, call.group, new)

    def ends_at_once(self, p: Address, process: Process, taken: Sequence[GroupsEffect]) -> None:
        """A multicast or a flush begins. It starves neither the calls of others nor the report of a failure."""
        world, (number, call) = self.world, process.calls[0]
        for other in world.listening(self.s).values():
            if not other.held and isinstance(other.call, Multicasting | Flushing) and other.calls[0][0] < number:
                sentence = "two later calls of {} overtake {}, but the call that has waited longest is due"
                require("GroupsMachine.take_up", p not in self.overtakers[other.calls[0][0]], sentence, p, other.call)
                self.overtakers[other.calls[0][0]].add(p)
        if self.ahead is not None:
            self.ahead -= 1
            sentence = "{} puts off the report of a failure for {}, but a change waits only for the calls before it"
            require("GroupsMachine.take_up", self.ahead >= 0, sentence, self.s, call)
        for g, cached in call.cached if isinstance(call, Multicasting) else ():
            due = ForProcess(process=p, effect=effects.CorrectCache(group=g, view=world.view_of(g)))
            is_right = cached == world.view_of(g).id or due in taken
            sentence = "{} multicasts with view {} of {} in its cache, but is not told of {}"
            require("GroupsMachine.begin_multicast", is_right, sentence, p, cached, g, world.view_of(g))

    def count_calls(self) -> None:
        self.calls_max = max(self.calls_max, self.site.machine.requests.length)

    def process_stops(self, p: Address) -> None:
        if p in self.world.recipients(self.world.groups):
            sentence = "the member {} has stopped, but its site does not count it as failed"
            require("Groups!ProcessFails", p in self.site.machine.failed_here, sentence, p)
            if self.ahead is None:
                self.ahead = self.calls_max

    # -- What a site multicasts -----------------------------------------------------------------

    def sends(self, sent: MulticastToSites) -> None:
        world, s, to, everybody = self.world, self.s, {*sent.to}, {*self.world.view.members}
        goes = "{} sends {} to the wrong sites"
        match content := sent.content:
            case messages.ProcessMessage() | messages.MessageBatch():
                require_equal("Groups!Multicast", to, world.sites_of(content.to), goes, s, content)
            case messages.KillGroup(group=g):
                require_equal("Groups!AskToKill", to, world.sites_of([g]), goes, s, content)
                require("reference/paper.md", sent.kind == "abcast", "{} sends a kill by {}, not ABCAST", s, sent.kind)
            case JoinAsked(group=g, process=p):
                sites, asked = world.sites_of([g]), world.started[p].asked.get(g, set())
                require_equal("Groups!AskToJoin", to | (asked & sites), sites, goes, s, content)
                noted = {q for r, _, _, at in self.site.machine.snapshot()["joining"] if r == str(p) for q in at}
                require("Groups!AskAgain", noted >= {*map(str, to)}, "{} asks {}, but does not note that", s, to)
            case messages.Welcome():
                require_equal("Groups!Welcome", to, everybody, goes, s, content)
            case messages.DirectoryShown():
                require_equal("Groups!TellDirectory", to, everybody, goes, s, "the directory")
                self._tells_directory(content)
            case messages.GroupChanges(changes=changes):
                require_equal("Groups!AgreeOnChanges", (sent.kind, to), ("gbcast", everybody), goes, s, content)
                self.calls_max, self.ahead = self.site.machine.requests.length, None
                for change in changes:
                    self._proposes(change)

    def _tells_directory(self, shown: messages.DirectoryShown) -> None:
        world, s, source = self.world, self.s, "Groups!TellDirectory"
        require(source, s == world.view.members[0], "{} sends the directory, but is not the oldest site", s)
        found = {"unwelcomed": {*shown.unwelcomed}, "beginning": shown.beginning}
        due = {"unwelcomed": self.unwelcomed, "beginning": self.beginning if self.site.informed else world.view.id}
        require_equal(source, found, due, "{} sends a wrong directory", s)
        if isinstance(shown, messages.DirectoryWithDeparted):
            sentence = "{} sends who has departed, which an older node cannot read"
            require("GroupsMachine.tell_directory", not world.has_older_nodes, sentence, s)
        elif not world.has_older_nodes:
            require(source, not self.site.departed, "{} does not say that {} have departed", s, self.site.departed)

    def _proposes(self, change: GroupChange) -> None:
        world, s, p = self.world, self.s, change.process
        if isinstance(change, FailProcess):
            require("Groups!ProcessFails", p not in world.processes, "{} reports the failure of {}, which runs", s, p)
        if isinstance(change, AddMember | EnrolProcess) and p in self.site.departed:
            raise WrongStep("Groups!Withdrawn", f"{s} proposes to add {p} to {change.group}, but {p} has departed")
        if isinstance(change, AddMember | JoinRefused):
            sentence = "{} proposes {}, but only the site of the oldest member decides, and only when it is asked"
            require("Groups!Verify", (change.group, p) in self.decided, sentence, s, change)

    # -- What a site delivers and applies -------------------------------------------------------

    def has_delivered(self, content: messages.Content) -> None:
        match content:
            case JoinAsked():
                self.asked.add(content)
                self._note_decided()
            case messages.Welcome(newcomers=newcomers):
                self.unwelcomed.difference_update(newcomers)
                self._check_waits("Groups!ReceiveWelcome")
            case messages.DirectoryShown():
                self.beginning = content.beginning
                names_departed = isinstance(content, messages.DirectoryWithDeparted)
                self.owes_departed = bool(self.site.departed) and not names_departed
                self.check_variables("Groups!Inform")

    def _note_decided(self) -> None:
        self.decided |= {(each.group, each.process) for each in self.asked if self.world.decides(self.s, each.group)}

    def next_directory(self, changes: Sequence[GroupChange]) -> None:
        """The site has applied these changes; if there are none, a view of the sites."""
        due = changed(self.world.before, self.unwelcomed, changes, self.world.view.members)
        source, cause = ("Groups!ApplyChanges", changes) if changes else ("Groups!ApplySites", self.world.view)
        require_equal(source, self.world.groups, due, "{} has a wrong directory after {}", self.s, cause)

    def has_applied(self, changes: Sequence[GroupChange], taken: Sequence[GroupsEffect]) -> None:
        world, s, machine = self.world, self.s, self.site.machine
        source = "Groups!ApplyChanges" if changes else "Groups!ApplySites"
        failed = {c.process for c in changes if isinstance(c, FailProcess)}
        refused = {(c.group, c.process, c.credentials) for c in changes if isinstance(c, JoinRefused)}
        for each in [*self.asked]:
            g, p = each.group, each.process
            may_join = g in world.groups and p not in {*world.members(g), *failed} and p.at in world.view.members
            if not may_join or (g, p, each.credentials) in refused:
                self.asked.remove(each)
        self._note_decided()
        self.unwelcomed = {(g, p) for g, p in self.unwelcomed if p in world.members(g)}
        reported = {each.group: each for each in taken if isinstance(each, GroupViewInstalled)}
        due = {}
        for g in [g for g in {*world.before, *world.groups} if world.view_of(g) != world.view_before(g)]:
            old, new = world.view_before(g), world.groups.get(g)
            self.unwelcomed |= {(g, p) for p in world.members(g) if old.members and p not in old.members}
            gone = {*old.members} - {*world.members(g)}
            left = {p for p in gone if p.at in world.view.members and p not in failed}
            left |= {p for p in gone if LeaveGroup(group=g, process=p) in changes}
            view, sharing = (new.view, new.sharing) if new else (View(id=old.id + 1, members=()), frozenset())
            due[g] = GroupViewInstalled(group=g, view=view, previous=old, left=frozenset(left), with_state=sharing)
            sentence = "{} has changed, but the site's `previous_groups` lacks it as it was"
            require(source, machine.previous_groups.get(g) == world.before.get(g), sentence, g)
        require_equal(source, reported, due, "{} reports the new views wrongly to its other layers", s)
        told = [(e.process, e.effect.group) for e in taken if type(e) is ForProcess and isinstance(e.effect, _VIEWS)]
        for p in {p for p, _ in told}:
            order = [g for q, g in told if q == p and g]
            require("Groups!Shown", order == sorted(order), "{} is told of {}, not in the order of addresses", p, order)
        is_counted = machine.revision > self.revision or world.groups == world.before
        require(source, is_counted, "the directory of {} has changed, but its `revision` has not grown", s)
        self.revision = machine.revision
        self.check_variables(source)

    def check_variables(self, source: str) -> None:
        world, s, site, machine = self.world, self.s, self.site, self.site.machine
        snapshot = machine.snapshot()
        asked = {(each.group, each.process) for each in self.asked}
        verified = {f"{p} for {g}" for g, p in asked & self.decided}  # or it may be about to
        found = {
            "informed": {*snapshot["informed"]},
            "unwelcomed": {f"{p} in {g}" for g, p in snapshot["unwelcomed"]},
            "asked": {f"{p} for {g}" for p, g, _ in snapshot["asked"]} | verified,
            "joining": {f"{p} for {g}" for p, g, *_ in snapshot["joining"]},
            "departed": {p for p in world.started if p in machine.departed},
            "beginning": machine.beginning,
        }
        due = {
            "informed": {*map(str, site.informed)},
            "unwelcomed": {f"{p} in {g}" for g, p in self.unwelcomed},
            "asked": {f"{p} for {g}" for g, p in asked},
            "joining": {f"{p} for {g}" for p, each in world.listening(s).items() for g in each.asked},
            "departed": site.departed,
            "beginning": self.beginning,
        }
        require_equal(source, found, due, "{} has wrong variables after this step", s)
        self._check_waits(source)
        if isinstance(indexed := site.classes[-1], IndexedGroups):
            self._check_feed(indexed)

    def _check_waits(self, source: str) -> None:
        """A process waits for a welcome just where it is a newcomer.  Spec: Groups!Due."""
        for p, process in self.world.listening(self.s).items():
            found = {each for each in process.held if isinstance(each, Address)}
            due = {g for g, q in self.unwelcomed if q == p}
            require(source, found == due, "{} is made to wait for a welcome in {}, but is new in {}", p, found, due)

    def _check_feed(self, indexed: IndexedGroups) -> None:
        """Take the changed groups, as a driver does. The plain class has neither of these two tables."""
        world = self.world
        dead = indexed.regrouped.keys() - world.processes
        require("IndexedGroups", not dead, "`regrouped` names {}, which have stopped", dead)
        for p in world.listening(self.s):
            groups = {g: group for g, group in world.groups.items() if p in group.view.members}
            if p in indexed.regrouped:
                kept = {g: each for g, each in self.copies[p].items() if g in groups}
                self.copies[p] = kept | indexed.regrouped.pop(p)
            require_equal("IndexedGroups", self.copies[p], groups, "`regrouped` has missed a change for {}", p)
            for g, group in groups.items():
                if p not in world.view_before(g).members:
                    self.first[p, g] = group
                sentence = "`as_joined` does not have {} as {} has joined it"
                require_equal("IndexedGroups", indexed.as_joined.get((p, g)), self.first[p, g], sentence, g, p)

    # -- Invalid inputs -------------------------------------------------------------------------

    def refuses_invalid_input(self, outsider: Address, forged: list[messages.Message]) -> None:
        """``outsider`` is a process of another site, and the ``forged`` messages are in its name."""
        s, machine, local, remote = self.s, self.site.machine, LocalProtocolError, RemoteProtocolError
        for p in [outsider, s, *self.world.listening(s)][:3]:
            require_refusal("GroupsMachine.start", local, partial(machine.start, p), "{} starts {} as new", s, p)
        flush = partial(machine.request, Flushing(process=outsider, ticket=1))
        for call in (flush, partial(machine.process_crashed, outsider)):
            require_refusal("GroupsMachine.request", local, call, "{} accepts a call or the crash of {}", s, outsider)
        for m in forged:
            check = partial(machine.check, messages.Data(view=1, message=m))
            require_refusal("GroupsMachine.check", remote, check, "{} lets a site speak for {}", s, outsider)

    def limits_queue(self, p: Address, *, is_large: bool) -> None:
        """A process queues many multicasts. Beyond a limit, only small ones are accepted, and any other call."""
        payload = as_message("." * (2 * REQUESTS_BYTES_MIN // REQUESTS_MAX if is_large else 1))
        machine = self.site.classes[-1]
        request = Multicasting(process=p, to=(), kind="cbcast", payload=payload, cached=())
        multicast = partial(machine.request, request)
        for _ in range(REQUESTS_MAX + (not is_large)):
            multicast()
        if is_large:
            sentence = "{} queues more than {} large multicasts of {}"
            require_refusal("RequestQueue.has_room", LocalProtocolError, multicast, sentence, self.s, REQUESTS_MAX, p)
        machine.request(Flushing(process=p, ticket=1))
