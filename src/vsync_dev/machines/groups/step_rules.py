"""The steps of a site in a run of the groups, with a check of each effect against a simple model of the directory.

The protocols below are ideal: each site delivers the multicasts of an epoch at its own pace, and all end it at once.

Spec: Groups.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from itertools import count

from msgspec.structs import replace

from vsync import effects, messages
from vsync.effects import ForProcess, GroupsEffect
from vsync.messages import Configure, EnrolProcess, FailProcess, GroupChange, LeaveGroup, Message, Primitive
from vsync.protocols.groups import GroupsMachine
from vsync.protocols.groups.request_queue import FRAME_BYTES
from vsync.requests import Creating, Flushing, Joining, Killing, Multicasting
from vsync.types import Address, Group, MessageId, View
from vsync_dev.machines.groups.calls import group_of, reasons_against, reasons_to_fail
from vsync_dev.machines.groups.directory import NO_VIEW
from vsync_dev.machines.groups.multicasts import GroupMulticasts


class GroupRules(GroupMulticasts):
    """Lets sites begin and deliver multicasts, and end epochs."""

    def __init__(self) -> None:
        super().__init__()
        self.started: list[Address] = []  # all processes that have ever run
        self.log: list[Message] = []  # the multicasts of the epoch
        self.delivered: set[MessageId] = set()  # by another site than their sender
        self.departed_in: dict[MessageId, set[Address]] = {}  # what the sender of each directory knew
        self.numbers = count(1)
        self.is_changing = False  # whether the effects are those of a new directory

    # -- Beginning ------------------------------------------------------------------------------

    def begin(self, s: Address) -> None:
        """Let a site begin what it wants to. The protocols below may refuse for now."""
        site, machine, refuses = self.sites[s], self.sites[s].machine, self.one_in(6)
        owns_abcast = any(m.id.sender == s for m in site.inbox)
        site.granted = []
        refused: list[tuple[str, frozenset[Address]]] = []

        def may_begin(kind: str, to: frozenset[Address]) -> bool:
            is_refused = (refuses and bool(to)) or (owns_abcast and kind == "cbcast" and s in to)
            (refused if is_refused else site.granted).append((kind, to))
            return not is_refused

        waiting = frozenset(p for p, process in self.processes.items() if process.held and p.at == s)
        was_idle, had_to, calling = machine.is_idle(), machine.has_to_begin(waiting, self.as_told), {*machine.calling}
        had_changes, queued = bool(machine.changes), len(machine.requests)
        taken = machine.take_up(may_begin=may_begin, waiting=waiting, as_told=self.as_told)
        if taken is None:
            site.is_idle = not refused
            if site.is_informed and not refused:
                self.require(not had_to or self.able(s), "a site has nothing to begin that it cannot begin", s)
                self.check_nothing_due(s)
            return
        said = [each.content for each in taken if isinstance(each, effects.MulticastToSites)]
        informs = len(said) == 1 and isinstance(said[0], messages.DirectoryShown)
        is_expected = had_to or informs or [*map(type, said)] == [messages.WelcomeLeft]
        self.require(is_expected and not was_idle, "a site knows when it has something to begin", s, taken)
        self.require(site.is_informed or informs, "a new site waits for the directory", s, taken)
        self.able_before = self.able(s)
        self.may_welcome = {g for g, _ in site.unwelcomed if self.has_turn(s, g) or self.leaves(s, g)}
        for welcome in [each for each in said if isinstance(each, messages.Welcome)]:
            self.require(
                taken[:-1] == self.due_at_delivery(s, s, welcome), "local newcomers are welcomed at once", taken
            )
        if had_changes and machine.changes and len(machine.requests) < queued:
            site.ahead -= 1
            self.require(site.ahead >= 0, "a change waits only for the calls before it", s, machine.changes)
        heads = {p: len(self.processes[p].calls) for p in waiting}
        self.carry_out(s, taken)
        for p in machine.calling.keys() - calling:
            self.check_call(p)
        self.require(
            all(len(self.processes[p].calls) == n for p, n in heads.items()), "a waiting process makes no call"
        )

    def as_told(self, group: Group, p: Address) -> Group:
        return replace(group, view=self.processes[p].views.get(group.address, NO_VIEW))

    def reasons_against(self, p: Address) -> list[str]:
        site = self.sites[p.at]
        return reasons_against(
            p, self.processes[p].call, self.directory, site.reached & {*self.view.members}, site.departed
        )

    def check_call(self, p: Address) -> None:
        """Check that the call of a process may begin."""
        process = self.processes[p]
        self.require(not process.held and not process.is_killed, "a waiting process makes no call", p, process.call)
        self.require(
            not (reasons := self.reasons_against(p)), "a call that is not allowed is refused", process.call, reasons
        )
        if isinstance(call := process.call, LeaveGroup):
            waits = any(g == call.group for g, _ in self.sites[p.at].unwelcomed)
            self.require(not waits, "nobody leaves a group in which a newcomer waits", call)

    def end_at_once(self, p: Address, kind: type[Multicasting | Flushing], taken: Sequence[GroupsEffect]) -> None:
        """End a multicast or a flush, which has just begun."""
        call, process = self.call_of(p, kind), self.processes[p]
        others = [self.processes[q] for q in self.listening(p.at)]
        ready = [q.calls[0][0] for q in others if not q.held and isinstance(q.call, Multicasting | Flushing)]
        self.require(process.calls[0][0] == min(ready, default=None), "the oldest call begins first", call)
        cached = call.cached if isinstance(call, Multicasting) else ()
        view = self.directory.view
        stale = [effects.CorrectCache(group=g, view=view(g)) for g, number in cached if view(g).id != number]
        told = [e.effect for e in taken if isinstance(e, ForProcess) and isinstance(e.effect, effects.CorrectCache)]
        self.require(told == stale, "a process is told which of the views that it has named are stale", told, stale)
        process.end_call()

    # -- Delivering -----------------------------------------------------------------------------

    def message(self, s: Address, kind: Primitive, to: frozenset[Address], content: messages.Content) -> Message:
        stamp = messages.Stamp(kind=kind, after=frozenset(), clock=0, epoch=0)
        return Message(id=MessageId(s, next(self.numbers)), view=1, payload=content, to=to, stamp=stamp)

    def send(self, s: Address, sent: effects.MulticastToSites) -> None:
        site, m = self.sites[s], self.message(s, sent.kind, sent.to, sent.content)
        self.log.append(m)
        kills = site.machine.check(messages.Data(view=1, message=m))
        self.require(
            kills == [m] * isinstance(m.payload, messages.KillGroup), "the check of a packet finds the kills", m
        )
        if isinstance(m.payload, messages.DirectoryWithDeparted):
            self.departed_in[m.id] = {*site.departed}
        if sent.kind == "gbcast":
            site.is_closing = True
            site.ahead *= not isinstance(m.payload, messages.GroupChanges)
            return
        for other in [other for other in self.sites if other in sent.to]:
            if (other, sent.kind) == (s, "cbcast"):
                self.hand(s, m)
            else:
                self.sites[other].inbox.append(m)

    def deliver(self, s: Address) -> None:
        self.hand(s, self.sites[s].inbox.popleft())

    def hand(self, s: Address, m: Message) -> None:
        site = self.sites[s]
        if m.id.sender != s:
            self.delivered.add(m.id)
        self.note(" ", s, "delivers", m.payload)
        taken, due = site.machine.delivered(m), self.due_at_delivery(s, m.id.sender, m.payload)
        self.require(taken == due, "a message has its effects for just the processes that it is for", taken, due)
        if isinstance(m.payload, messages.DirectoryShown):
            site.departed |= self.departed_in.get(m.id, set())
            site.owes_departed = m.id not in self.departed_in and bool(site.departed)
            self.check_directory_at(s)
        self.carry_out(s, taken)

    def due_at_delivery(self, s: Address, sender: Address, content: messages.Content) -> list[GroupsEffect]:
        site, directory = self.sites[s], self.directory
        due: list[GroupsEffect] = []
        match content:
            case messages.ProcessMessage(to=to):
                for p in sorted(p for p in directory.recipients(to) if p in self.processes and p.at == s):
                    due.append(ForProcess(process=p, effect=effects.Deliver(message=content)))
                    if any(p == q for _, q in site.unwelcomed):
                        self.processes[p].got[content.id] = {x for x in to if p in directory.recipients([x])}
            case messages.KillGroup(group=g):
                victims = sorted(p for p in directory.members(g) if p in self.listening(s))
                due += [ForProcess(process=p, effect=effects.Kill(group=g)) for p in victims]
            case messages.Welcome(newcomers=newcomers):
                welcomed = sorted(site.unwelcomed.intersection(newcomers))
                due += [effects.Welcomed(process=p, group=g) for g, p in welcomed if p in self.processes and p.at == s]
                site.unwelcomed -= {*newcomers}
            case messages.WelcomeLeft(groups=groups):
                site.left |= {(g, sender) for g in groups}
            case messages.DirectoryShown(unwelcomed=unwelcomed):
                self.require(site.machine.beginning == self.beginning, "all know when the directory was last lost", s)
                site.unwelcomed = site.unwelcomed if site.is_informed else set(unwelcomed)
                site.is_informed, site.reached = True, set(self.view.members)
            case messages.JoinAsked():
                site.asked.append(content)
            case _:
                pass
        return due

    # -- The end of an epoch --------------------------------------------------------------------

    def close(self) -> None:
        """End the epoch, and install the next view of the sites if there is one."""
        for s, site in self.sites.items():
            while site.inbox:
                self.deliver(s)
        log, self.log = self.log, []
        changes: list[GroupChange] = []
        for m in sorted([m for m in log if m.stamp.kind == "gbcast"], key=lambda m: m.id):
            changes += getattr(m.payload, "changes", ())
            for s in [s for s in self.sites if s in m.to]:
                self.hand(s, m)
        for m in log:
            self.directory.unwelcomed -= {*getattr(m.payload, "newcomers", ())}
        if changes:
            self.change(changes, lambda machine: machine.epoch_over())
        if self.view.members != (*self.sites,):
            self.view = View(id=self.view.id + 1, members=(*self.sites,))
            self.change([], lambda machine: machine.site_view_installed(self.view))
        for s, site in self.sites.items():
            revision = site.machine.revision
            self.require(not site.machine.epoch_over() and site.machine.revision == revision, "changes apply once", s)
            site.is_closing = site.is_idle = False

    def change(self, changes: list[GroupChange], apply: Callable[[GroupsMachine], list[GroupsEffect]]) -> None:
        directory = self.directory
        changed = directory.apply(changes, self.view.members)
        self.known_groups += [group.address for group in changed if group.view.id == 1]
        self.may_be_member |= directory.recipients(directory.groups)
        for s, site in self.sites.items():
            machine = site.machine
            begun, revision = {*machine.calling}, machine.revision
            site.departed |= {c.process for c in changes if isinstance(c, FailProcess) and s in self.view.members}
            site.departed = {p for p in site.departed if p.at in self.view.members}
            taken = apply(machine)
            if not site.is_informed:
                self.require(not taken and not machine.directory, "a new site waits for the directory", s, taken)
                continue
            site.unwelcomed, site.left = set(directory.unwelcomed), set()
            self.check_directory_at(s)
            self.require(machine.revision > revision, "the revision counts the changes of the directory", s)
            has_previous = all(
                machine.previous_groups.get(x.address) == directory.before.get(x.address) for x in changed
            )
            self.require(has_previous, "a site knows the changed groups as they were", s)
            told = [e for e in taken if not (isinstance(e, ForProcess) and isinstance(e.effect, effects.Refuse))]
            due = self.due_at_change(s, changes, changed)
            self.require(told == due, "each process is told of all that concerns it", told, due)
            self.end_calls(s, changes, {e.process for e in taken if isinstance(e, ForProcess) and e not in told}, begun)
            self.is_changing = True
            self.carry_out(s, taken)
            self.is_changing = False

    def check_directory_at(self, s: Address) -> None:
        site, machine, groups = self.sites[s], self.sites[s].machine, self.directory.groups
        self.require(machine.directory == groups, "all sites have the same directory", s, machine.directory, groups)
        unwelcomed = machine.newcomers.unwelcomed
        self.require(
            unwelcomed == site.unwelcomed, "a site knows who waits for a welcome", s, unwelcomed, site.unwelcomed
        )
        has_noted = machine.uninformed == {*self.view.members} - site.reached
        self.require(has_noted, "a site knows who lacks the directory", s, machine.uninformed)
        self.require(machine.departed_untold == site.owes_departed, "a site knows whether the departed were told", s)
        departed = {p for p in self.started if p in machine.departed}
        self.require(departed == site.departed, "a site knows who has departed", s, departed, site.departed)

    def due_at_change(self, s: Address, changes: list[GroupChange], changed: list[Group]) -> list[GroupsEffect]:
        directory, here = self.directory, sorted(p for p in self.processes if p.at == s)
        due: list[GroupsEffect] = []
        for c in changes:
            if isinstance(c, Configure):
                effect = effects.Reconfigure(group=c.group, key=c.key, value=c.value)
                due += [
                    ForProcess(process=p, effect=effect) for p in here if p in directory.view_before(c.group).members
                ]
        for g, p in sorted(each for each in directory.never_joined if each[1] in here):
            got = self.processes[p].got
            for names in got.values():
                names.discard(g)
            due.append(effects.NeverJoined(process=p, group=g, lost=frozenset(id for id in got if not got[id])))
        for group in changed:
            g, view, old = group.address, group.view, directory.view_before(group.address)
            new = [p for p in view.members if p in here and p not in old.members and old.members]
            left = frozenset(p for p in old.members if LeaveGroup(group=g, process=p) in changes)
            failed = {p for p in old.members if FailProcess(process=p) in changes or p.at not in self.view.members}
            left |= {*old.members} - {*view.members} - failed
            due += [effects.AwaitWelcome(process=p, group=g) for p in new]
            due += [effects.GroupViewInstalled(group=g, view=view, previous=old, left=left, with_state=group.sharing)]
            for p in here:
                if p in view.members:
                    due.append(ForProcess(process=p, effect=effects.InstallView(view=view, group=g)))
                elif p in old.members and (g, p) not in directory.never_joined:
                    due.append(ForProcess(process=p, effect=effects.Leave(group=g)))
        return due

    def end_calls(self, s: Address, changes: list[GroupChange], refused: set[Address], begun: set[Address]) -> None:
        """Note the calls that a new directory has carried out. Those of others end none that has not begun."""
        directory = self.directory
        for p in self.listening(s):
            process = self.processes[p]
            call, g = process.call, group_of(process.call, directory)
            old = directory.view_before(g).members
            is_in = p in directory.members(g) and p not in old
            match call:
                case Joining() if g and is_in and g in process.asked_sites:
                    is_done = p not in refused
                    has_state = p in directory.groups[g].sharing or not call.with_state
                    self.require(has_state or not is_done, "a joiner that asks for the state gets it", call)
                case Joining() | Creating():
                    is_done = is_in and not old
                case EnrolProcess():
                    is_done = p in begun and call.process in directory.members(g)
                case Killing():
                    is_done = process.victims is not None and process.victims.isdisjoint(directory.members(g))
                    self.require(is_done or p not in begun or p in self.sites[s].machine.calling, "a kill waits", call)
                case _:
                    is_done = call in changes
            if is_done:
                process.end_call()
                if g and old and isinstance(call, Joining):
                    process.joined_by[g] = call
                self.require(p not in self.sites[s].machine.calling, "a call ends when it is carried out", call)

    # -- Effects --------------------------------------------------------------------------------

    def carry_out(self, s: Address, taken: Sequence[GroupsEffect]) -> None:
        site = self.sites[s]
        site.is_idle = False
        if site.machine.changes and not site.has_changes:
            site.ahead = max(site.ahead, len(site.machine.requests))
        site.has_changes = bool(site.machine.changes)
        for effect in taken:
            self.note(" ", s, effect)
            match effect:
                case effects.MulticastToSites(content=content):
                    self.check_multicast(s, effect)
                    if isinstance(content, messages.ProcessMessage):
                        self.end_at_once(content.id.sender, Multicasting, taken)
                    self.send(s, effect)
                case ForProcess(process=p):
                    self.tell(p, effect, taken)
                case effects.AwaitWelcome(process=p, group=g):
                    self.processes[p].sees(g)
                case effects.Welcomed(process=p, group=g) | effects.NeverJoined(process=p, group=g):
                    self.stops_waiting(p, g, is_member=isinstance(effect, effects.Welcomed))
                case effects.CallFlush(process=p, ticket=ticket):
                    self.require(self.call_of(p, Flushing).ticket == ticket, "a flush has its ticket", effect)
                    self.end_at_once(p, Flushing, taken)
                case _:
                    pass

    def tell(self, p: Address, told: ForProcess, taken: Sequence[GroupsEffect]) -> None:
        process = self.processes[p]
        match told.effect:
            case effects.InstallView() as installed:
                process.sees(installed)
            case effects.Kill():
                process.is_killed, process.joined_by = True, {}
                process.calls.clear()
            case effects.LackDestinations(to=to):
                is_right = to == self.call_of(p, Multicasting).to and not self.sites_of(to)
                self.require(is_right, "only a multicast without destinations comes back", told)
                self.end_at_once(p, Multicasting, taken)
            case effects.Refuse(name=name, reason=reason):
                call, directory = process.call, self.directory
                reasons = (
                    reasons_to_fail(p, call, directory, self.processes) if self.is_changing else self.reasons_against(p)
                )
                self.require(reason in reasons, "a call is refused once, and for a true reason", told, call, reasons)
                g = group_of(call, directory)
                due = getattr(call, "name", directory.groups[g].name if g in directory.groups else str(g))
                self.require(name == due, "a refusal names its group", told, call)
                self.situations.add(f"refused: {reason}")
                process.end_call()
            case _:
                pass

    def stops_waiting(self, p: Address, g: Address, *, is_member: bool) -> None:
        """A process is welcomed, or its join is taken back. Then it asks again, unless a member had added it."""
        process = self.processes[p]
        joining = process.joined_by.pop(g, None)
        if not is_member:
            self.situations.add("a join is undone")
            process.held = [each for each in process.held if getattr(each, "group", None) != g]
            process.calls.extendleft([(0, joining)] if joining else [])
        process.proceeds(g)
        if not any(p == q for _, q in self.sites[p.at].unwelcomed):
            process.got.clear()

    # -- Between the steps, and at the end ------------------------------------------------------

    def after_step(self) -> None:
        for s, site in self.sites.items():
            requests = site.machine.requests
            if requests.length or requests.queues:
                queued = [*requests]
                weight = sum(FRAME_BYTES + each.payload.weight for each in queued if isinstance(each, Multicasting))
                is_counted = len(requests) == len(queued) and weight == sum(q.bytes for q in requests.queues.values())
                self.require(is_counted, "a site counts the requests that wait, and their bytes", s, queued)

    def at_rest(self) -> None:
        """Check that all calls have ended, that only running members are left, and that nothing else is kept."""
        busy = {p: process.call for p, process in self.processes.items() if process.calls or process.held}
        self.require(not busy, "all calls and waits end", busy, guarantee="Settling")
        dead = self.directory.recipients(self.directory.groups) - {*self.processes}
        self.require(not dead, "only running members are left", dead, guarantee="Settling")
        for s, site in self.sites.items():
            machine, newcomers = site.machine, site.machine.newcomers
            self.require(machine.is_idle() and not machine.waits_for(), "a site ends idle", s, machine.waits_for())
            kept = (machine.killing, machine.joining, machine.failed_here, newcomers.joining, newcomers.reached)
            self.require(not any((*kept, newcomers.joined_in, machine.requests.queues)), "nothing is kept", s, kept)
