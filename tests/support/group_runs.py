"""Short random runs of the groups' machines, with a check of the protocol's rules at each effect.

The protocols below are ideal: each site delivers the multicasts of an epoch at its own pace, and all end it at once.

Spec: Groups.
"""

from __future__ import annotations

from collections import defaultdict, deque
from functools import partial
from itertools import count
from random import Random

from msgspec.structs import replace

from support.group_calls import Process, true_reasons
from support.group_directory import Directory
from support.random_steps import run_to_the_end
from vsync import effects, messages
from vsync.messages import AddMember, Configure, CreateGroup, EnrolProcess, FailProcess, JoinRefused, LeaveGroup
from vsync.protocols.groups import GroupsMachine
from vsync.requests import Changing, Creating, Flushing, Joining, Killing, Multicasting, sealed
from vsync.symbol_table import as_message
from vsync.types import Address, MessageId, View

STEPS_MAX = 3000
NO_VIEW = View(id=0, members=())


class Site:
    """A machine, the multicasts that it has yet to deliver, and what it has been told."""

    def __init__(self, who):
        self.machine, self.inbox = GroupsMachine(who, recording=False), deque()
        self.is_closing = self.is_idle = self.is_informed = False
        self.reached, self.unwelcomed, self.left = set(), set(), set()  # `left`: who leaves which welcome to others
        self.asked, self.granted = [], []  # the requests to join that it has got; what may_begin has allowed


class GroupRun:
    """One run. Each site and kind of fault has its own speed, so that some lag far behind."""

    def __init__(self, seed):
        self.chance = chance = Random(seed)
        self.view = View(id=1, members=tuple(map(Address.of_site, range(1, chance.randint(2, 4) + 1))))
        self.sites = {s: Site(s) for s in self.view.members}
        self.directory, self.beginning, self.known_groups = Directory(), 0, []
        self.processes, self.started, self.may_be_member = {}, [], set()
        self.log, self.delivered = [], set()  # the multicasts of the epoch
        self.numbers, self.able_before, self.may_welcome = count(1), set(), set()
        self.names = chance.choice(("g", "gh"))
        self.kinds = chance.choice(("jjjjlem", "jjjllmmmcefkn", "jjeeelk", "jjjl"))
        self.budget = {"call": chance.randint(10, 30), "stall": 3, "start": 2}
        self.budget |= {fault: chance.randint(0, 2) for fault in ("crash", "crash_site", "start_site")}
        self.speeds = defaultdict(lambda: 30 ** chance.random())
        for s, site in self.sites.items():
            site.machine.bootstrap(self.view)
            site.is_informed, site.reached = True, set(self.sites)
            self.start(s)
        self.start()

    def run(self):
        """Take steps until none is left, and check the end."""
        return run_to_the_end(self, STEPS_MAX)

    # -- Steps ----------------------------------------------------------------------------------

    def steps(self):
        for s, site in self.sites.items():
            if site.inbox:
                yield ("deliver", s), partial(self.deliver, s)
            if not site.is_closing and not site.is_idle:
                yield ("begin", s), partial(self.begin, s)
        for p, process in self.processes.items():
            if process.is_killed and not process.held:
                yield ("stop", p), partial(self.stop, p, "stopped")
            if None in process.held:
                yield ("resume", p), partial(self.resume, p)
        if self.view.members != (*self.sites,) or any(site.is_closing for site in self.sites.values()):
            yield "close", self.close
        is_quiet = all(site.is_idle for site in self.sites.values())
        for what, left in self.budget.items():
            is_time = what == "call" or (self.directory.groups and (is_quiet or self.chance.random() < 0.1))
            if left and self.processes and is_time:
                yield what, partial(self.spend, what)

    def spend(self, what):
        self.budget[what] -= 1
        getattr(self, what)()

    def start(self, s=None):
        s = s or self.chance.choice([*self.sites])
        self.started.append(p := s.process(len(self.started) + 1))
        self.processes[p] = Process()
        self.sites[s].machine.start(p)

    def call(self):
        choice = self.chance.choice
        p, g = choice([*self.processes]), choice(self.known_groups[-2:] or [None])
        if self.processes[p].is_killed:
            return
        credentials, kind = choice(("key", "key", "key", "other")), choice(self.kinds if g else "jjn")
        if kind in "lec" and self.chance.random() < 0.8:
            p = choice([q for q in self.directory.members(g) if q in self.listening()] or [p])
        match kind:
            case "j":
                options = {"create": self.chance.random() < 0.8, "with_state": choice((False, True))}
                request = Joining(process=p, name=choice(self.names), credentials=credentials, **options)
            case "n":
                request = Creating(process=p, name=choice(self.names), credentials=credentials)
            case "m":
                to = (*self.chance.sample([*self.known_groups[-2:], choice(self.started)], choice((1, 2))),)
                cached, kind = choice(((), ((g, choice((1, 2, 3))),))), choice(("cbcast", "abcast", "gbcast"))
                request = Multicasting(process=p, to=to, kind=kind, payload=as_message("m"), cached=cached)
            case "f":
                request = Flushing(process=p, ticket=self.budget["call"])
            case "k":
                request = Killing(process=p, group=g, credentials=credentials)
            case "l":
                request = Changing(process=p, change=LeaveGroup(group=g, process=p))
            case "e":
                request = Changing(process=p, change=EnrolProcess(group=g, process=choice(self.started), by=p))
            case "c":
                change = Configure(group=g, process=p, key=choice("ab"), value=str(self.budget["call"]))
                request = Changing(process=p, change=change)
        self.processes[p].calls.append(request)
        self.may_be_member |= {p} if kind in "jn" else set()
        self.carry_out(p.at, self.sites[p.at].machine.request(request))

    def stall(self):
        self.processes[self.chance.choice([*self.processes])].sees(None)

    def resume(self, p):
        self.processes[p].proceeds(None)
        self.sites[p.at].is_idle = False

    def crash(self):
        self.stop(self.chance.choice([*self.processes]), "process_crashed")

    def stop(self, p, how):
        del self.processes[p]
        self.carry_out(p.at, getattr(self.sites[p.at].machine, how)(p))

    def start_site(self):
        s = Address.of_site(5 + self.budget["start_site"])
        self.sites[s] = Site(s)
        self.sites[s].is_closing = True
        self.close()
        self.start(s)

    def crash_site(self):
        """The last multicasts of the site may be lost, if no other has delivered them."""
        if len(self.sites) > 1:
            del self.sites[s := self.chance.choice([*self.sites][:2])]
            self.processes = {p: process for p, process in self.processes.items() if p.at != s}
            for m in [m for m in self.log[::-1] if m.id.sender == s]:
                if m.id in self.delivered or self.chance.random() < 0.3:
                    break
                self.log.remove(m)
            for site in self.sites.values():
                site.inbox = deque(m for m in site.inbox if m in self.log)

    def begin(self, s):
        """Let a site begin what it wants to. The protocols below may refuse for now."""
        site, refuses = self.sites[s], self.chance.random() < 0.2
        owns_abcast = any(m.id.sender == s for m in site.inbox)
        site.granted, refused = [], []

        def may_begin(kind, to):
            is_refused = refuses or (owns_abcast and kind == "cbcast" and s in to)
            (refused if is_refused else site.granted).append((kind, to))
            return not is_refused

        waiting = frozenset(p for p, process in self.processes.items() if process.held and p.at == s)
        was_idle, had_to = site.machine.is_idle(), site.machine.has_to_begin(waiting, self.as_told)
        taken = site.machine.take_up(may_begin=may_begin, waiting=waiting, as_told=self.as_told)
        if taken is None:
            site.is_idle = not refused
            assert refused or not site.is_informed or not had_to or self.able(s), "it has nothing that it cannot begin"
            if site.is_informed and not refused:
                self.check_nothing_due(s)
            return
        said = [each.content for each in taken if isinstance(each, effects.MulticastToSites)]
        assert not was_idle
        informs = len(said) == 1 and isinstance(said[0], messages.DirectoryShown)
        assert had_to or informs or [*map(type, said)] == [messages.WelcomeLeft]
        assert site.is_informed or informs, "a new site waits for that"
        self.able_before = self.able(s)
        self.may_welcome = {g for g, _ in site.unwelcomed if self.has_turn(s, g) or self.leaves(s, g)}
        for welcome in [each for each in said if isinstance(each, messages.Welcome)]:
            assert taken[:-1] == self.due_at_delivery(s, s, welcome), "local newcomers are welcomed at once"
        heads = {p: len(self.processes[p].calls) for p in waiting}
        self.carry_out(s, taken)
        assert all(len(self.processes[p].calls) == n for p, n in heads.items() if p in self.processes), "they wait"

    def as_told(self, group, p):
        return replace(group, view=self.processes[p].views.get(group.address, NO_VIEW))

    def deliver(self, s, m=None):
        site = self.sites[s]
        m = m or site.inbox.popleft()
        if m.id.sender != s:
            self.delivered.add(m.id)
        taken = site.machine.delivered(m)
        assert taken == self.due_at_delivery(s, m.id.sender, m.payload)
        self.carry_out(s, taken)

    def close(self):
        """End the epoch, and install the next view of the sites if there is one."""
        for s, site in self.sites.items():
            while site.inbox:
                self.deliver(s)
        log, self.log, changes = self.log, [], []
        for m in sorted([m for m in log if m.stamp.kind == "gbcast"], key=lambda m: m.id):
            changes += getattr(m.payload, "changes", ())
            for s in [s for s in self.sites if s in m.to]:
                self.deliver(s, m)
        for m in log:
            self.directory.unwelcomed -= {*getattr(m.payload, "newcomers", ())}
        if changes:
            self.change(changes, lambda machine: machine.epoch_over())
        if self.view.members != (*self.sites,):
            self.view = View(id=self.view.id + 1, members=(*self.sites,))
            self.change([], lambda machine: machine.site_view_installed(self.view))
        for site in self.sites.values():
            revision = site.machine.revision
            assert (site.machine.epoch_over(), site.machine.revision) == ([], revision), "changes are applied once"
            site.is_closing = site.is_idle = False

    # -- Rules: the directory -------------------------------------------------------------------

    def listening(self, s=None):
        """The processes, or those of a site, that run and are not killed."""
        return [p for p, process in self.processes.items() if s in (None, p.at) and not process.is_killed]

    def change(self, changes, apply):
        directory = self.directory
        changed = directory.apply(changes, self.view.members)
        self.known_groups += [group.address for group in changed if group.view.id == 1]
        self.may_be_member |= directory.recipients(directory.groups)
        for s, site in self.sites.items():
            begun, revision = {*site.machine.calling}, site.machine.revision
            taken = apply(site.machine)
            if not site.is_informed:
                assert (taken, site.machine.directory) == ([], {}), "a new site waits for the directory"
                continue
            assert site.machine.directory == directory.groups
            assert site.machine.revision > revision
            previous = site.machine.previous_groups
            assert all(previous.get(x.address) == directory.before.get(x.address) for x in changed)
            site.unwelcomed, site.left = set(directory.unwelcomed), set()
            due = self.due_at_change(s, changes, changed)
            is_told = [each for each in taken if not isinstance(getattr(each, "effect", None), effects.Refuse)]
            assert is_told == due, "each process is told of all that concerns it"
            self.end_calls(s, changes, taken, begun)
            self.carry_out(s, taken)
            assert site.machine.newcomers.unwelcomed == directory.unwelcomed

    def due_at_change(self, s, changes, changed):
        directory, here, due = self.directory, sorted(p for p in self.processes if p.at == s), []
        for c in changes:
            if isinstance(c, Configure):
                effect = effects.Reconfigure(group=c.group, key=c.key, value=c.value)
                members = directory.before[c.group].view.members
                due += [effects.ForProcess(process=p, effect=effect) for p in here if p in members]
        for g, p in sorted(each for each in directory.never_joined if each[1] in here):
            got = self.processes[p].got
            for names in got.values():
                names.discard(g)
            due.append(effects.NeverJoined(process=p, group=g, lost=frozenset(id for id in got if not got[id])))
        for group in changed:
            g, view = group.address, group.view
            old = directory.before[g].view if g in directory.before else NO_VIEW
            new = [p for p in view.members if p in here and p not in old.members and old.members]
            left = frozenset(p for p in old.members if LeaveGroup(group=g, process=p) in changes)
            failed = {p for p in old.members if FailProcess(process=p) in changes or p.at not in self.view.members}
            left |= {*old.members} - {*view.members} - failed
            due += [effects.AwaitWelcome(process=p, group=g) for p in new]
            due += [effects.GroupViewInstalled(group=g, view=view, previous=old, left=left, with_state=group.sharing)]
            for p in here:
                if p in view.members:
                    due.append(effects.ForProcess(process=p, effect=effects.InstallView(view=view, group=g)))
                elif p in old.members and (g, p) not in directory.never_joined:
                    due.append(effects.ForProcess(process=p, effect=effects.Leave(group=g)))
        return due

    def end_calls(self, s, changes, taken, begun):
        """Note the calls that a new directory has carried out, and the joins that it has taken back."""
        directory = self.directory
        refused = [each.process for each in taken if isinstance(getattr(each, "effect", None), effects.Refuse)]
        for p in self.listening(s):
            process, machine = self.processes[p], self.sites[s].machine
            call = process.call
            g = directory.named(call.name) if isinstance(call, Joining | Creating) else getattr(call, "group", None)
            old = directory.before[g].view.members if g in directory.before else ()
            has_begun = p in begun  # a call that has not begun is not carried out by the calls of others
            is_in = p in directory.members(g) and p not in old
            match call:
                case Joining() if is_in and g in process.asked_sites:
                    is_done = p not in refused
                    assert not is_done or p in directory.groups[g].sharing or not call.with_state, "it gets the state"
                case Joining() | Creating():
                    is_done = is_in and not old
                case EnrolProcess():
                    is_done = has_begun and call.process in directory.members(g)
                case Killing():
                    is_done = process.victims is not None and process.victims.isdisjoint(directory.members(g))
                case _:
                    is_done = call in changes
            if is_done:
                ended = process.end_call(type(call))
                if isinstance(ended, Joining) and old:
                    process.joined_by[g] = ended
            assert not is_done or p not in machine.calling, "the next call may begin"

    def due_at_delivery(self, s, sender, content):
        site, directory, due = self.sites[s], self.directory, []
        match content:
            case messages.ProcessMessage(to=to):
                for p in sorted(p for p in directory.recipients(to) if p in self.processes and p.at == s):
                    due.append(effects.ForProcess(process=p, effect=effects.Deliver(message=content)))
                    if any(p == q for _, q in site.unwelcomed):
                        self.processes[p].got[content.id] = {x for x in to if p in directory.recipients([x])}
            case messages.KillGroup(group=g):
                victims = sorted(p for p in directory.members(g) if p in self.listening(s))
                due = [effects.ForProcess(process=p, effect=effects.Kill(group=g)) for p in victims]
            case messages.Welcome(newcomers=newcomers):
                welcomed = sorted(site.unwelcomed.intersection(newcomers))
                due = [effects.Welcomed(process=p, group=g) for g, p in welcomed if p in self.processes and p.at == s]
                site.unwelcomed -= {*newcomers}
            case messages.WelcomeLeft(groups=groups):
                site.left |= {(g, sender) for g in groups}
            case messages.DirectoryShown(unwelcomed=unwelcomed):
                assert site.machine.directory == directory.groups
                assert site.machine.beginning == self.beginning
                site.unwelcomed = site.unwelcomed if site.is_informed else set(unwelcomed)
                site.is_informed, site.reached = True, set(self.view.members)
            case messages.JoinAsked():
                site.asked.append(content)
        return due

    # -- Rules: effects -------------------------------------------------------------------------

    def carry_out(self, s, taken):
        site = self.sites[s]
        site.is_idle = False
        for effect in taken:
            p = getattr(effect, "process", None)
            process = self.processes.get(p)
            match getattr(effect, "effect", effect):
                case effects.MulticastToSites(kind=kind, to=to, content=content):
                    self.check_multicast(s, kind, to, content, taken)
                    self.send(s, kind, to, content)
                case effects.InstallView() as installed:
                    process.sees(installed)
                case effects.AwaitWelcome(group=g):
                    process.sees(g)
                case effects.Welcomed(group=g) | effects.NeverJoined(group=g):
                    self.stops_waiting(p, g, is_member=isinstance(effect, effects.Welcomed))
                case effects.Kill():
                    process.is_killed, process.joined_by = True, {}
                    process.calls.clear()
                case effects.CallFlush(ticket=ticket):
                    assert process.end_call(Flushing).ticket == ticket
                case effects.LackDestinations(to=to):
                    assert not self.sites_of(to)
                    self.check_cache(p, process.end_call(Multicasting), taken)
                case effects.Refuse(name=name, reason=reason):
                    assert p in self.listening(), "only a running process is refused"
                    assert not isinstance(process.call, Multicasting | Flushing | None), "a call is answered once"
                    due_name, reasons = true_reasons(
                        p, process.call, self.directory, site.reached & {*self.view.members}
                    )
                    assert name == due_name
                    assert reason in reasons
                    process.end_call(object)

    def stops_waiting(self, p, g, *, is_member):
        """A process is welcomed, or its join is taken back. Then it asks again, unless a member had added it."""
        process = self.processes[p]
        joining = process.joined_by.pop(g, None)
        if not is_member:
            process.held = [each for each in process.held if getattr(each, "group", None) != g]
            process.calls.extendleft([joining] if joining else [])
        process.proceeds(g)
        if not any(p == q for _, q in self.sites[p.at].unwelcomed):
            process.got.clear()

    def sites_of(self, to):
        return {p.at for p in self.directory.recipients(to)} & {*self.view.members}

    def send(self, s, kind, to, content):
        site, stamp = self.sites[s], messages.Stamp(kind=kind, after=frozenset(), clock=0, epoch=0)
        m = messages.Message(id=MessageId(s, next(self.numbers)), view=1, payload=content, to=to, stamp=stamp)
        self.log.append(m)
        kills = site.machine.check(messages.Data(view=1, message=m))
        assert kills == [m] * isinstance(content, messages.KillGroup)
        if kind == "gbcast":
            site.is_closing = True
            return
        for other in [other for other in self.sites if other in to]:
            if (other, kind) == (s, "cbcast"):
                self.deliver(s, m)
            else:
                self.sites[other].inbox.append(m)

    def able(self, s):
        """The newcomers that a member at this site has seen join."""
        waiting, members = self.sites[s].unwelcomed, self.directory.members
        seen = [(g, q, process.views.get(g, NO_VIEW)) for q, process in self.processes.items() for g, _ in waiting]
        older = [(g, view) for g, q, view in seen if q.at == s and q in members(g) and (g, q) not in waiting]
        joined_in = self.directory.joined_in
        return {(g, p) for g, view in older for p in view.members if view.id >= joined_in.get((g, p), 0)} & waiting

    def has_turn(self, s, g):
        """Whether all sites of older members than those here have left the welcome to others."""
        site = self.sites[s]
        older = [p.at for p in self.directory.members(g) if (g, p) not in site.unwelcomed]
        return (g, s) in site.left or [q for q in older if (g, q) not in site.left][:1] == [s]

    def leaves(self, s, g):
        calls = [call for p in self.listening(s) for call in self.processes[p].calls]
        return any(getattr(call, "change", None) == LeaveGroup(group=g, process=call.process) for call in calls)

    def check_nothing_due(self, s):
        site = self.sites[s]
        if site.reached >= {*self.view.members}:
            due = [g for g, _ in self.able(s) if self.has_turn(s, g) or self.leaves(s, g)]
            assert not due, "a site welcomes when it is its turn, or when a member wants to leave"
            assert all((g, s) in site.left for g, _ in site.unwelcomed if self.has_turn(s, g)), "or says that it cannot"

    def check_multicast(self, s, kind, to, content, taken):
        site, directory, everybody = self.sites[s], self.directory, {*self.view.members}
        assert to, "a multicast goes to somebody"
        if not isinstance(content, messages.GroupChanges):
            is_news = isinstance(content, messages.WelcomeLeft)
            assert any(x == kind and (y == to or is_news) for x, y in site.granted), "it begins only when it may"
        match content:
            case messages.ProcessMessage(id=id):
                process = self.processes[id.sender]
                call, process.multicasts = process.end_call(Multicasting), process.multicasts + 1
                assert (id.number, content.to, kind, to) == (
                    process.multicasts,
                    call.to,
                    call.kind,
                    self.sites_of(call.to),
                )
                self.check_cache(id.sender, call, taken)
            case messages.JoinAsked(group=g, process=p):
                call, asked = self.processes[p].call, self.processes[p].asked_sites.setdefault(g, set())
                assert isinstance(call, Joining)
                assert g == directory.named(call.name)
                assert (content.credentials, content.with_state) == (sealed(call.credentials, g), call.with_state)
                assert p not in directory.members(g), "a member does not ask"
                assert to == self.sites_of([g]) - asked, "each site of the group is asked once"
                asked |= to
            case messages.KillGroup(group=g, process=p):
                assert isinstance(self.processes[p].call, Killing)
                assert p in directory.members(g) or content.credentials == directory.groups[g].credentials
                assert to == self.sites_of([g])
                self.processes[p].victims = {*directory.members(g)}
            case messages.Welcome(newcomers=newcomers):
                assert site.reached >= everybody, "all sites have the directory before they hear of a welcome"
                assert {*newcomers} <= self.able_before, "an older member has installed the view"
                assert {g for g, _ in newcomers} <= self.may_welcome, "one site welcomes for all"
                assert to == everybody
            case messages.WelcomeLeft(groups=groups):
                assert not [g for g, _ in self.able_before if g in groups], "only a site that cannot welcome leaves it"
                assert all(self.has_turn(s, g) and (g, s) not in site.left for g in groups), "once, when it is its turn"
            case messages.DirectoryShown():
                assert (s, to) == (self.view.members[0], everybody), "the oldest site tells all"
                assert not site.reached >= everybody, "if one of them may lack the directory"
                self.beginning = self.beginning if site.is_informed else self.view.id
            case messages.GroupChanges(changes=changes):
                assert changes
                assert to == everybody
                for change in changes:
                    self.check_change(s, change)

    def check_change(self, s, change):
        directory, p = self.directory, getattr(change, "by", change.process)
        if isinstance(change, AddMember | JoinRefused | EnrolProcess):
            assert change.group in directory.groups, "no change is pointless"
            assert change.process not in directory.members(change.group)
            assert change.process.at in self.view.members
        match change:
            case AddMember(group=g) | JoinRefused(group=g):
                asked = [each for each in self.sites[s].asked if (each.group, each.process) == (g, p)]
                is_right = [each.credentials == directory.groups[g].credentials for each in asked]
                assert isinstance(change, AddMember) in is_right, "the credentials decide"
                assert directory.members(g)[0].at == s, "the site of the oldest member decides"
            case FailProcess():
                assert p not in self.processes, "only a process that has stopped is reported"
                assert p in self.may_be_member, "and only if a group may have it"
            case CreateGroup(name=name) if p in self.listening():
                assert self.processes[p].call.name == name
                assert change.group not in self.known_groups, "a group has a new address"
            case _ if p in self.listening():
                assert self.processes[p].call == change, "the calls of a process are carried out in order"

    def check_cache(self, p, call, taken):
        views = {g: self.directory.groups[g].view if g in self.directory.groups else NO_VIEW for g, _ in call.cached}
        stale = [effects.CorrectCache(group=g, view=views[g]) for g, number in call.cached if views[g].id != number]
        told = [each.effect for each in taken if isinstance(getattr(each, "effect", None), effects.CorrectCache)]
        assert told == stale, "a process is told which of the views that it has named are stale"

    def check_end(self):
        assert not [process for process in self.processes.values() if process.calls or process.held], "all calls end"
        assert self.directory.recipients(self.directory.groups) <= {*self.processes}, "only running members are left"
        for site in self.sites.values():
            machine, newcomers = site.machine, site.machine.newcomers
            assert (machine.is_idle(), machine.waits_for()) == (True, [])
            kept = (machine.killing, machine.joining, machine.failed_here, newcomers.joining, newcomers.reached)
            assert not any((*kept, machine.requests.queues)), "nothing is kept"
