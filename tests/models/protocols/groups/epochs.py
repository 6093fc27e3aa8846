"""The steps of a run of the groups: sites begin and deliver multicasts, and end epochs.

The protocols below are ideal. Each site delivers the multicasts of an epoch at its own pace, and all end it at once.
This module does for ``GroupsMachine`` what `vsync.site.layers` does in a site, and tells the oracles of each event.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import count
from typing import Final

from msgspec.structs import replace

from models.protocols.groups.directory import NO_VIEW
from models.protocols.groups.guarantees import Guarantees
from models.protocols.groups.step_rules import StepRules
from models.protocols.groups.world import Delivery, Event, Site, World
from models.search.lockstep import Lockstep
from models.search.step_rules import require, require_equal
from models.search.stepping import SteppingSearch
from vsync import effects, messages
from vsync.actions import ActionTaken
from vsync.effects import ForProcess, GroupsEffect
from vsync.messages import AddMember, Configure, EnrolProcess, FailProcess, GroupChange, JoinRefused, LeaveGroup
from vsync.protocols.groups import GroupsMachine
from vsync.requests import Creating, Joining, Killing
from vsync.site.indexed_groups import IndexedGroups
from vsync.types import Address, Group, MessageId, View

INPUTS: Final = ("bootstrap", "start", "request", "process_crashed", "stopped", "take_up", "delivered", "epoch_over")


def status(machine: GroupsMachine) -> dict[str, object]:
    """The quick queries, which a site makes after each input."""
    return {"is_idle": machine.is_idle(), "informed": machine.informed, "failed_here": machine.failed_here}


class Epochs(SteppingSearch):
    """The sites of a run. ``classes`` says whether they run the plain class, the indexed one, or both in lockstep."""

    def __init__(self) -> None:
        super().__init__()
        self.world = World()
        self.guarantees = Guarantees(self.world, self.demand)
        self.step_rules: dict[Address, StepRules] = {}  # by site; none if they are left out
        self.classes = "plain"
        self.busy = 6  # the protocols below refuse one in so many multicasts
        self.nodes = 0  # how many sites there have been
        self.numbers = count(1)
        self.log: list[messages.Message] = []  # the multicasts of the epoch
        self.delivered: set[MessageId] = set()  # by another site than their sender
        self.told_departed: set[Address] = set()  # what the sender of the last directory knew

    def add_site(self) -> Address:
        self.nodes += 1
        s = Address.of_site(self.nodes)
        plain, indexed = GroupsMachine(s, recording=False), IndexedGroups(s, recording=False)
        if self.classes == "both" and self.checks_steps:
            site = Site(Lockstep(plain, indexed, {*INPUTS, "site_view_installed"}, status), plain, indexed)
        else:
            site = Site(plain, plain) if self.classes == "plain" else Site(indexed, indexed)
        plain.has_older_peers = indexed.has_older_peers = self.world.has_older_nodes
        self.world.sites[s] = site
        if self.checks_steps:
            self.step_rules[s] = StepRules(self.world, s)
        return s

    def look_up(self, s: Address) -> None:
        """Make the other queries of a site, whenever an answer may have changed. That also fills the caches."""
        if self.classes == "plain":
            return
        world, (*plain, indexed) = self.world, self.world.sites[s].classes
        groups, processes = world.created[-2:], [*world.started][-2:]
        # The last of these are reached only when a site has joined, or a process has started here.
        coming = [Address.of_site(self.nodes + n).process(1) for n in (0, 1)] + [self.next_process(s)]
        lists = [(each,) for each in (*groups, *processes, *coming)] + [(*groups, coming[0])]

        def answers(machine: GroupsMachine) -> dict[str, object]:
            return {
                "directory": (machine.directory, machine.previous_groups, machine.site_view),
                "lookup": {each.name: machine.lookup(each.name) for each in (world.before | world.groups).values()},
                "groups_of": {p: machine.groups_of(p) for p in (*machine.running, *processes)},
                "reached": {to: machine.reached(to) for to in lists},
                "next_request": machine.next_request(),
            }

        found = answers(indexed)
        for machine in plain:
            sentence = "at {}, the indexed class answers a query differently from GroupsMachine"
            require_equal("IndexedGroups", found, answers(machine), sentence, s)

    def next_process(self, s: Address) -> Address:
        raise NotImplementedError

    # -- Beginning and delivering ---------------------------------------------------------------

    def begin(self, s: Address) -> None:
        """Let a site begin what it wants to. The protocols below may refuse for now, and do so behind an ABCAST."""
        world, rules, site = self.world, self.step_rules.get(s), self.world.sites[s]
        machine, is_busy, owns_abcast = site.machine, self.one_in(self.busy), any(m.id.sender == s for m in site.inbox)
        site.is_idle = True

        def may_begin(kind: str, to: frozenset[Address]) -> bool:
            is_refused = (is_busy and kind != "gbcast" and bool(to)) or (owns_abcast and kind == "cbcast" and s in to)
            site.is_idle &= not is_refused
            return not is_refused

        waiting = frozenset(p for p, process in world.processes.items() if p.at == s and process.is_waiting)
        had_to = bool(rules) and machine.has_to_begin(waiting, self.as_told)
        taken = None
        if not machine.is_idle():
            taken = machine.take_up(may_begin=may_begin, waiting=waiting, as_told=self.as_told)
        if rules and not site.is_idle:
            rules.overtakers.clear()  # a later call may go ahead of one that is refused
        if taken is not None:
            if rules:
                rules.begins(taken, had_to, may_begin)
            self.carry_out(s, taken)
            self.note_begun(s)
        elif rules and site.is_idle:
            rules.begins_nothing()

    def as_told(self, group: Group, p: Address) -> Group:
        return replace(group, view=self.world.processes[p].views.get(group.address, NO_VIEW))

    def note_begun(self, s: Address) -> None:
        """A call has begun when it has left the site's queue. A join may be put back there."""
        world = self.world
        for p, process in world.listening(s).items():
            queued = world.sites[s].machine.requests.of(p)
            self.guarantees.queued(p, process, queued)
            if queued == len(process.calls):
                process.begun, process.asked = None, {}
            elif not process.begun:
                self.history.add("{} begins {}", s, process.call)
                self.guarantees.call_begins(p, process)
                if rules := self.step_rules.get(s):
                    rules.call_begins(p, process)
                process.begun, process.began_among = process.call, world.members(world.group_of(process.call))

    def message(
        self, s: Address, kind: messages.Primitive, to: frozenset[Address], content: messages.Content
    ) -> messages.Message:
        stamp = messages.Stamp(kind=kind, after=frozenset(), clock=0, epoch=0)
        return messages.Message(id=MessageId(s, next(self.numbers)), view=1, payload=content, to=to, stamp=stamp)

    def send(self, s: Address, sent: effects.MulticastToSites, taken: Sequence[GroupsEffect]) -> None:
        world, site, content = self.world, self.world.sites[s], sent.content
        m = self.message(s, sent.kind, sent.to, content)
        self.history.add("{} sends {} by {} to {}", s, content, sent.kind, sent.to)
        kills = site.machine.check(messages.Data(view=1, message=m))
        if rules := self.step_rules.get(s):
            rules.sends(sent)
            is_right = (m in kills) == isinstance(content, messages.KillGroup)
            require("GroupsMachine.check", is_right, "{} finds {} kills in a packet with {}", s, len(kills), content)
        for message in messages.multicasts_in(content):
            self.guarantees.multicast_begins(message, sent.kind)
            world.processes[message.id.sender].multicasts += 1
            self.end_at_once(message.id.sender, taken)
        if isinstance(content, messages.JoinAsked):
            asked = world.started[content.process].asked
            self.situations.update(["a joiner asks a further site"] * (content.group in asked))
            asked.setdefault(content.group, set()).update(sent.to)
        if isinstance(content, messages.DirectoryShown):
            self.situations.update(["the directory is lost"] * (not site.informed))
            self.told_departed = {*site.departed} if isinstance(content, messages.DirectoryWithDeparted) else set()
        self.log.append(m)
        site.is_closing |= sent.kind == "gbcast"
        for other in [other for other in world.sites if other in sent.to and sent.kind != "gbcast"]:
            if (other, sent.kind) == (s, "cbcast"):
                self.hand(s, m)
            else:
                world.sites[other].inbox.append(m)

    def deliver(self, s: Address) -> None:
        self.hand(s, self.world.sites[s].inbox.popleft())

    def hand(self, s: Address, m: messages.Message) -> None:
        site, rules, content = self.world.sites[s], self.step_rules.get(s), m.payload
        if m.id.sender != s:
            self.delivered.add(m.id)
        if not isinstance(content, messages.GroupChanges):
            self.history.add("{} delivers {}", s, content)
        self.carry_out(s, site.machine.delivered(m))
        if isinstance(content, messages.DirectoryShown):
            if rules and not site.informed:
                rules.unwelcomed = {*content.unwelcomed}
            site.informed = {*self.world.view.members}
            site.departed |= self.told_departed
            self.guarantees.has_directory(s, site.machine.directory)
            self.look_up(s)
        if rules:
            rules.has_delivered(content)

    # -- The end of an epoch --------------------------------------------------------------------

    def close(self) -> None:
        """End the epoch, and install the next view of the sites if there is one."""
        world = self.world
        for s, site in world.sites.items():
            while site.inbox:
                self.deliver(s)
        log, self.log = self.log, []
        changes: list[GroupChange] = []
        for m in [m for m in log if m.stamp.kind == "gbcast"]:
            for c in m.payload.changes if isinstance(m.payload, messages.GroupChanges) else ():
                # An answer is void if the oldest member has left its site since.  Spec: Groups!GenuineChange.
                if not isinstance(c, AddMember | JoinRefused) or world.decides(m.id.sender, c.group):
                    changes.append(c)
            for s in [s for s in world.sites if s in m.to]:
                self.hand(s, m)
        self.guarantees.epoch_ends(log)
        if changes:
            self.history.add("the epoch ends, and the sites apply {}", changes)
            self.change(changes, {s: site.machine.epoch_over() for s, site in world.sites.items()})
        if world.view.members != (*world.sites,):
            world.view = view = View(id=world.view.id + 1, members=(*world.sites,))
            self.history.add("the sites install their {}", view)
            self.change([], {s: site.machine.site_view_installed(view) for s, site in world.sites.items()})
            self.situations.update(["a view of the sites changes no group"] * (world.groups == world.before != {}))
        for site in world.sites.values():
            site.is_closing = site.is_idle = False

    def change(self, changes: list[GroupChange], taken: dict[Address, list[GroupsEffect]]) -> None:
        """The sites have applied these changes, or else a view of the sites, with these effects."""
        world, (oldest, *_) = self.world, self.world.sites
        world.before, world.groups = world.groups, dict(world.sites[oldest].machine.directory)
        failed = {c.process for c in changes if isinstance(c, FailProcess)}
        for s, site in world.sites.items():
            site.informed.intersection_update(world.view.members)
            if s in world.view.members:
                site.departed = {p for p in site.departed | failed if p.at in world.view.members}
        if world.sites[oldest].informed:  # otherwise no site that runs has the directory
            if rules := self.step_rules.get(oldest):
                rules.next_directory(changes)
            self.guarantees.directory_changed()
        world.created += sorted(world.groups.keys() - world.before)
        for s, site in world.sites.items():
            self.look_up(s)
            if site.informed:
                self.guarantees.has_directory(s, site.machine.directory)
                self.carry_out(s, taken[s])
                self.end_calls(s, changes)
                self.guarantees.all_told(s)
                self.note_begun(s)
                if rules := self.step_rules.get(s):
                    rules.has_applied(changes, taken[s])
            elif self.checks_steps:
                sentence = "{} changes its directory, but must wait until it has been sent one"
                require("Groups!AfterChanges", not site.machine.directory and not taken[s], sentence, s)

    def end_calls(self, s: Address, changes: list[GroupChange]) -> None:
        """End the calls that a new directory has carried out.  Spec: Groups!HasEnded."""
        world = self.world
        for p, process in world.listening(s).items():
            call, g = process.begun, world.group_of(process.begun)
            old, new = world.view_before(g).members, world.members(g)
            match call:
                case Joining() | Creating():
                    is_done = p in new and p not in old and (g in process.asked or not old)
                case EnrolProcess():
                    is_done = call.process in new
                case Killing():
                    is_done = {*process.began_among}.isdisjoint(new)
                case LeaveGroup() | Configure():
                    is_done = call in changes
                case _:
                    continue
            if is_done and g:
                self.guarantees.call_done(p, call, g)
                process.end_call()
                if old and isinstance(call, Joining):
                    process.joined_by[g] = call

    # -- Effects --------------------------------------------------------------------------------

    def carry_out(self, s: Address, taken: Sequence[GroupsEffect]) -> None:
        world = self.world
        world.sites[s].is_idle = False
        if rules := self.step_rules.get(s):
            rules.count_calls()
        for effect in taken:
            match effect:
                case effects.MulticastToSites():
                    self.send(s, effect, taken)
                case effects.CallFlush(process=p):
                    self.guarantees.flush_begins(effect)
                    self.end_at_once(p, taken)
                case effects.GroupViewInstalled() | ActionTaken():
                    pass
                case _ if effect.process.at != s or effect.process not in world.processes:
                    sentence = "{} has {} for a process that does not run there"
                    require("Groups!AllShown", not self.checks_steps, sentence, s, effect)
                case ForProcess(process=p) if not world.processes[p].is_killed:
                    self.tell(p, effect.effect, taken)
                case effects.AwaitWelcome(process=p, group=g):
                    self.hold(p, g)
                case effects.Welcomed(process=p, group=g):
                    self.history.add("{} is welcomed in {}", p, g)
                    world.processes[p].joined_by.pop(g, None)
                    self.release(p, g)
                case effects.NeverJoined(process=p, group=g, lost=lost):
                    self.undo_join(p, g, lost)

    def tell(self, p: Address, effect: effects.ToProcess, taken: Sequence[GroupsEffect]) -> None:
        world, process = self.world, self.world.processes[p]
        self.history.add("{} is told {}", p, effect)
        self.guarantees.told(p, effect)
        match effect:
            case effects.InstallView(group=Address() as g):
                process.told[g] = effect.view
                self.hold(p, effect)
            case effects.Leave(group=g):
                del process.told[g]
                self.hold(p, effect)
            case effects.Deliver(message=messages.ProcessMessage(id=id, to=to)) if process.held:
                self.hold(p, Delivery(id, {each for each in to if p in world.recipients([each])}))
            case effects.Kill():
                process.is_killed, process.joined_by = True, {}
                process.calls.clear()
                self.hold(p, effect)
            case effects.LackDestinations():
                self.guarantees.multicast_returns(p, effect)
                self.end_at_once(p, taken)
            case effects.Refuse(reason=reason):
                self.guarantees.refused(p, effect)
                self.situations.add(f"refused: {reason}")
                process.end_call()

    def end_at_once(self, p: Address, taken: Sequence[GroupsEffect]) -> None:
        if rules := self.step_rules.get(p.at):
            rules.ends_at_once(p, self.world.processes[p], taken)
        self.world.processes[p].end_call()

    def hold(self, p: Address, event: Event) -> None:
        """Put an event behind those for which a process waits."""
        self.world.processes[p].held.append(event)
        self.release(p)

    def release(self, p: Address, awaited: Address | str | None = None) -> None:
        """End a wait, if one is given, and give the process its events up to the next."""
        process = self.world.processes[p]
        if awaited is not None and awaited in process.held:
            process.held.remove(awaited)
        while process.held and isinstance(process.held[0], effects.InstallView | effects.Leave | Delivery):
            match process.held.pop(0):
                case effects.InstallView(group=Address() as g, view=view):
                    self.guarantees.installs(p, g, view)
                    process.views[g] = view
                case effects.Leave(group=g):
                    del process.views[g]

    def undo_join(self, p: Address, g: Address, lost: frozenset[MessageId]) -> None:
        """The group has ended before the welcome. The process asks again, unless a member had added it."""
        process = self.world.processes[p]
        self.history.add("the join of {} to {} is undone", p, g)
        self.situations.add("a join is undone")
        if g in process.held:
            at = process.held.index(g)
            since = [each for each in process.held[at:] if isinstance(each, Delivery)]
            self.guarantees.join_undone(p, g, since, lost)
            for delivery in since:
                delivery.through.discard(g)
                if not delivery.through:
                    process.held.remove(delivery)
            process.held[at:] = [e for e in process.held[at:] if not (type(e) is effects.InstallView and e.group == g)]
            process.told.pop(g, None)
            self.release(p, g)
        if joining := process.joined_by.pop(g, None):
            process.calls.appendleft((0, joining))
