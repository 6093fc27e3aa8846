"""What the processes of a run of the groups may rely on: their views, their messages, and the ends of their calls.

A guarantee has the name of its TLA+ formula, or else the name that it has in the system's model (``SYSTEM_RULES``).

Spec: Groups and VSProperties, their guarantees.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping

from models.protocols.groups.world import Call, Delivery, Process, World
from vsync import effects
from vsync.messages import Configure, EnrolProcess, LeaveGroup, Message, ProcessMessage, multicasts_in
from vsync.protocols import groups
from vsync.requests import Creating, Flushing, Joining, Killing, Multicasting, sealed
from vsync.types import Address, Group, MessageId, View


class Guarantees:
    """Is told of each event before the world notes it."""

    def __init__(self, world: World, demand: Callable[..., None]) -> None:
        self.world, self.demand = world, demand
        self.continued: set[tuple[Address, int]] = set()  # the views that somebody has entered from the one before
        self.due: dict[MessageId, set[Address]] = {}  # by message: the processes that were to get it when it began
        self.delivered: set[tuple[MessageId, Address]] = set()
        self.settings: dict[tuple[Address, Address], dict[str, str]] = {}  # by member and group, as it has been told

    # -- The directory --------------------------------------------------------------------------

    def has_directory(self, s: Address, known: Mapping[Address, Group]) -> None:
        """A site has applied changes, or has been sent the directory."""
        agreed = self.world.groups
        if known != agreed:
            g = next(g for g in sorted({*known, *agreed}) if known.get(g) != agreed.get(g))
            sentence = "site {} has {}, but the oldest site has {}"
            self.demand("DirectoryAgreementInv", False, sentence, s, *(_shown(g, each) for each in (known, agreed)))

    def directory_changed(self) -> None:
        """Each difference between two directories has been asked for, or is due to a failure."""
        world, demand = self.world, self.demand
        names = [group.name for group in world.groups.values()]
        demand("Lookup", len(names) == len({*names}), "two groups have one name: {}", names)
        for g in sorted({*world.before, *world.groups}):
            old, new = world.before.get(g), world.groups.get(g)
            if new and not old:
                self._is_created(new)
            elif old and old != new:
                for p in [p for p in old.view.members if p not in world.members(g)]:
                    self._is_removed(p, g)
                if new:
                    self._is_changed(old, new)
        dead = {p for p in world.recipients(world.groups) if p.at not in world.view.members}
        demand("MembersInv", not dead, "{} are members, although the view of the sites is {}", dead, world.view)

    def _is_created(self, group: Group) -> None:
        g, p = group.address, group.view.members[0]
        call = self.world.started[p].begun
        asked = None
        if isinstance(call, Creating) or (isinstance(call, Joining) and call.create):
            view, credentials = View(id=1, members=(p,)), sealed(call.credentials, g)
            asked = Group(address=g, name=call.name, credentials=credentials, view=view, sharing=frozenset({p}))
        self.demand("Admission", group == asked, "{} is created, but the call of {} is {}", group, p, call)
        self.demand("OneSequenceOfViews", g not in self.world.created, "the address {} is used for a second group", g)

    def _is_removed(self, p: Address, g: Address) -> None:
        world, process = self.world, self.world.started[p]
        is_undone = g not in world.groups and (g in process.held or process.is_killed)
        has_reason = p not in world.processes or process.begun == LeaveGroup(group=g, process=p) or is_undone
        self.demand("Accuracy", has_reason, "{} is removed from {}, but runs, and has not asked to leave", p, g)
        if g not in world.groups and process.begun == LeaveGroup(group=g, process=p):
            new = [q for q in process.began_among if q in world.processes and g in world.processes[q].held]
            self.demand("SomebodyGoesOn", not new, "{} ends {} by leaving it, but had to welcome {} first", p, g, new)

    def _is_changed(self, old: Group, new: Group) -> None:
        demand, g, members = self.demand, new.address, new.view.members
        stay = tuple(p for p in old.view.members if p in members)
        goes, views = "{} goes from {} to {}, but ", (g, old.view, new.view)
        is_next = stay and new.view.id == old.view.id + (members != old.view.members)
        demand("OneSequenceOfViews", is_next, goes + "must keep a member, and count each change by one", *views)
        demand("MembersInv", len(members) == len({*members}), goes + "nobody may be listed twice", *views)
        demand("RankByAge", members[: len(stay)] == stay, goes + "the oldest must come first", *views)
        kept = new.sharing.difference(members[len(stay) :])
        sentence = "the old members {} share the state of {}, but {} did so and have stayed"
        demand("StateAtJoin", kept == old.sharing & {*stay}, sentence, kept, g, old.sharing & {*stay})
        calls = [process.begun for process in self.world.started.values()]
        for p in members[len(stay) :]:
            self._is_added(p, new, [call for call in calls if isinstance(call, EnrolProcess) and call.group == g])
        asked = {(call.key, call.value) for call in calls if isinstance(call, Configure) and call.group == g}
        unasked = {*new.configuration} - {*old.configuration} - asked
        lost = dict(old.configuration).keys() - dict(new.configuration)
        demand("Lookup", not unasked and not lost, "nobody has asked {} to set {} or to drop {}", g, unasked, lost)

    def _is_added(self, p: Address, group: Group, enrolments: list[EnrolProcess]) -> None:
        world, demand, g = self.world, self.demand, group.address
        call = world.started[p].begun
        join = call if isinstance(call, Joining) and sealed(call.credentials, g) == group.credentials else None
        enrollers = [each.by for each in enrolments if each.process == p]
        is_asked = enrollers or (join and join.name == group.name)
        sentence = "{} is added to {}, but has not asked with the right credentials, and no member has enrolled it"
        demand("Admission", is_asked, sentence, p, g)
        wishes = [False] * len(enrollers) + ([join.with_state] if join else [])
        sentence = "{} is added to {} with_state={}, which is not what was asked for"
        demand("StateAtJoin", (p in group.sharing) in wishes, sentence, p, g, p in group.sharing)
        # While older nodes run, a new site is not told who has departed, and may enrol such a process.
        if sites := [world.sites[q.at] for q in enrollers or group.view.members[:1] if q.at in world.sites]:
            has_departed = all(p in site.departed for site in sites)
            demand("DepartedInv", not has_departed, "{} is added to {}, although its failure has been applied", p, g)

    # -- What a process is told -----------------------------------------------------------------

    def told(self, p: Address, effect: effects.ToProcess) -> None:
        """A site has an event for a process, which may have to wait for it."""
        world, demand, told = self.world, self.demand, self.world.processes[p].told
        match effect:
            case effects.InstallView(group=Address() as g, view=view):
                demand("SelfInclusion", p in view.members, "{} is told of {} of {}, which lacks it", p, view, g)
                demand("LocalMonotonicity", view != told.get(g), "{} is told of {} of {} twice", p, view, g)
                if g not in told and g in world.groups:
                    self.settings[p, g] = dict(world.groups[g].configuration)
            case effects.Leave(group=g):
                demand("InitialViewEvent", g in told, "{} is told that it has left {}, which it was never in", p, g)
            case effects.Reconfigure(group=g, key=key, value=value):
                demand("InitialViewEvent", g in told, "{} is told of a setting of {}, but is no member", p, g)
                self.settings[p, g][key] = value
            case effects.Deliver(message=ProcessMessage(id=id, to=to)):
                demand("DeliveryIntegrity", p in world.recipients(to), "{} gets {}, which is only for {}", p, id, to)
                demand("NoDuplication", (id, p) not in self.delivered, "{} gets {} twice", p, id)
                self.delivered.add((id, p))
            case effects.Kill(group=g):
                calls = [process.begun for process in world.started.values()]
                is_asked = p in world.members(g) and any(isinstance(c, Killing) and c.group == g for c in calls)
                demand("Kill", is_asked, "{} is killed with {}, but is no member, or nobody has asked for that", p, g)

    def all_told(self, s: Address) -> None:
        """After a change, all members have the same view, so they deliver the next messages in it."""
        for p, process in self.world.listening(s).items():
            views = {g: group.view for g, group in self.world.groups.items() if p in group.view.members}
            for g in sorted({*views, *process.told}):
                told, due = process.told.get(g, "no view"), views.get(g, "no view with it")
                self.demand("SameMembershipInv", told == due, "{} is left with {} of {}, which has {}", p, told, g, due)
                known, settings = self.settings[p, g], dict(self.world.groups[g].configuration)
                self.demand("Lookup", known == settings, "{} knows {} of {}, which has {}", p, known, g, settings)

    def installs(self, p: Address, g: Address, view: View) -> None:
        """A process gets a view."""
        if view.id == 1 or g in self.world.processes[p].views:
            self.continued.add((g, view.id))
        sentence = "the newcomer {} installs {} of {}, but must wait until an older member has"
        self.demand("SomebodyGoesOn", (g, view.id) in self.continued, sentence, p, view, g)

    def join_undone(self, p: Address, g: Address, since: list[Delivery], lost: frozenset[MessageId]) -> None:
        """Of the messages since its join, the process loses those that have reached it only through that group."""
        for id, through in since:
            sentence = "the join of {} to {} is undone, and it keeps {}, which it has got only as a member"
            self.demand("DeliveryIntegrity", through - {g} or id in lost, sentence, p, g, id)
            sentence = "the join of {} to {} is undone, and it loses {}, which was also sent to {}"
            self.demand("Atomicity", not through - {g} or id not in lost, sentence, p, g, id, through - {g})

    def epoch_ends(self, log: list[Message]) -> None:
        """Each multicast that is not lost with its site has reached all its destinations."""
        for sent in [each for m in log for each in multicasts_in(m.payload)]:
            due = self.due.pop(sent.id).intersection(self.world.listening())
            missed = {p for p in due if (sent.id, p) not in self.delivered}
            self.demand("Atomicity", not missed, "{} was sent to {}, but never reaches {}", sent.id, sent.to, missed)

    # -- Calls ----------------------------------------------------------------------------------

    def carried_out(self, p: Address, is_its_call: Callable[[Call | None], bool], what: object) -> None:
        """A site carries out a multicast or a flush, which ends at once."""
        process = self.world.listening().get(p)
        call = process.call if process and not process.is_waiting else None
        sentence = "the site of {} carries out {}, but the call whose turn it is, is {}"
        self.demand("CallOrder", is_its_call(call), sentence, p, what, call or "none: it waits, or has stopped")

    def multicast_begins(self, message: ProcessMessage, kind: str) -> None:
        p, sent = message.id.sender, (kind, message.kind, message.to, message.payload)
        self.carried_out(p, lambda c: type(c) is Multicasting and (c.kind, c.kind, c.to, c.payload) == sent, message)
        number = self.world.processes[p].multicasts + 1
        self.demand("FIFO", message.id.number == number, "multicast {} of {} gets the id {}", number, p, message.id)
        self.due[message.id] = self.world.recipients(message.to).intersection(self.world.processes)

    def multicast_returns(self, p: Address, lack: effects.LackDestinations) -> None:
        self.carried_out(p, lambda c: type(c) is Multicasting and (c.to, c.payload) == (lack.to, lack.payload), lack)
        sites = self.world.sites_of(lack.to)
        self.demand("Refusal", not sites, "{} is told {}, but there are some at the sites {}", p, lack, sites)

    def flush_begins(self, flush: effects.CallFlush) -> None:
        self.carried_out(flush.process, lambda c: c == Flushing(process=flush.process, ticket=flush.ticket), flush)

    def queued(self, p: Address, process: Process, count: int) -> None:
        """At most the first call of a process has begun."""
        sentence = "{} calls of {} have not ended, of which one may have begun, but its site has {} queued; first is {}"
        calls = len(process.calls)
        self.demand("CallOrder", calls - 1 <= count <= calls, sentence, calls, p, count, process.call)

    def call_begins(self, p: Address, process: Process) -> None:
        # A name that is taken may also be refused later, when the change is applied.
        reasons = [each for each in self._reasons_against(p, process.call) if each != groups.NAME_IN_USE]
        self.demand("Refusal", not reasons, "{} begins, but must be refused: {}", process.call, reasons)
        self.demand("CallOrder", not process.is_waiting, "{} begins, although {} waits", process.call, p)

    def call_done(self, p: Address, call: Call, g: Address) -> None:
        """The sites have applied the change that a call has asked for."""
        group = self.world.groups.get(g)
        match call:
            case Joining(with_state=True) if group:
                self.demand("StateAtJoin", p in group.sharing, "{} ends without the state, and is not refused", call)
            case LeaveGroup():
                self.demand("CallOrder", p not in self.world.members(g), "{} is applied, but has no effect", call)
            case Configure(key=key) if group:
                values = [dict(each.configuration).get(key) for each in (self.world.before[g], group)]
                self.demand("CallOrder", values[0] != values[1], "{} is applied, but has no effect", call)

    def refused(self, p: Address, refusal: effects.Refuse) -> None:
        world, process = self.world, self.world.processes[p]
        call, g = process.call, world.group_of(process.call)
        reasons = self._reasons_to_fail(p, call) if process.begun else self._reasons_against(p, call)
        if isinstance(call, EnrolProcess) and call.process not in world.processes:
            reasons.append(groups.HAS_FAILED)
        sentence = "{} is refused with '{}', but the true reasons against its call {} are {}"
        self.demand("Refusal", refusal.reason in reasons, sentence, p, refusal.reason, call, reasons)
        name = world.groups[g].name if g in world.groups else call.name if isinstance(call, Joining | Creating) else ""
        self.demand("Refusal", name in ("", refusal.name), "the refusal of {} names '{}'", call, refusal.name)

    def _reasons_against(self, p: Address, call: Call | None) -> list[str]:
        """Why a call may not begin.  Spec: Groups, the guards of the actions of processes."""
        world, site, g = self.world, self.world.sites[p.at], self.world.group_of(call)
        group, is_member = world.groups.get(g) if g else None, p in world.members(g)
        reasons: dict[str, object] = {}
        match call:
            case Creating():
                reasons = {groups.NAME_IN_USE: group}
            case Joining():
                reasons = {groups.NO_SUCH_GROUP: not group and not call.create, groups.IS_MEMBER: is_member}
            case Killing():
                is_wrong = group and sealed(call.credentials, group.address) != group.credentials
                reasons = {groups.NO_SUCH_GROUP: not group, groups.WRONG_CREDENTIALS: is_wrong and not is_member}
            case LeaveGroup():
                reasons = {groups.IS_NOT_IN_IT: not is_member}
            case Configure():
                reasons = {groups.MAY_NOT_CONFIGURE: not is_member}
            case EnrolProcess(process=q):
                reasons = {groups.IS_NO_MEMBER: not is_member, groups.IS_NOT_REACHED: q.at not in site.informed}
                reasons |= {groups.IS_MEMBER: q in world.members(g), groups.HAS_FAILED: q in site.departed}
        return [reason for reason, holds in reasons.items() if holds]

    def _reasons_to_fail(self, p: Address, call: Call | None) -> list[str]:
        """Why the last changes may refuse a call that has begun."""
        world, g = self.world, self.world.group_of(call)
        reasons: dict[str, object] = {}
        match call:
            case Creating():
                reasons = {groups.NAME_IN_USE: g or any(each.name == call.name for each in world.before.values())}
            case Joining():
                asked = [each for each in world.before.values() if each.name == call.name]
                is_wrong = any(sealed(call.credentials, each.address) != each.credentials for each in asked)
                lacks_state = g and p in world.members(g) and call.with_state and p not in world.groups[g].sharing
                reasons = {groups.WRONG_CREDENTIALS: is_wrong, groups.IS_MEMBER: lacks_state}
            case EnrolProcess():
                reasons = {groups.HAS_FAILED: g not in world.groups}
        return [reason for reason, holds in reasons.items() if holds]

    # -- Progress -------------------------------------------------------------------------------

    def when_quiet(self) -> None:
        """Nothing is in flight, and no site has work. All that is left depends on a process that waits for a state."""
        world, demand = self.world, self.demand
        quiet = "no site does anything more, but "
        for s, site in world.sites.items():
            demand("Settling", site.informed, quiet + "site {} lacks the directory", s)
        dead = world.recipients(world.groups).difference(world.processes)
        demand("Settling", not dead, quiet + "{} have stopped, and are still members", dead)
        for g in world.groups:
            for p in world.newcomers(g):
                able = [q for q in world.members(g) if q in world.listening() and world.may_welcome(q, g, p)]
                demand("Settling", not able, quiet + "{} waits in {}, where {} can welcome it", p, g, able)
        for process in [each for each in world.processes.values() if not each.held]:
            call = process.call
            victims = {*process.began_among} & {*world.members(call.group)} if type(call) is Killing else set()
            is_killing = process.begun and victims and victims.isdisjoint(world.listening())
            may_wait = is_killing or (isinstance(call, LeaveGroup) and world.newcomers(call.group))
            demand("Settling", may_wait or not call, quiet + "{} has not ended", call)

    def at_rest(self) -> None:
        """No process waits for a state any more."""
        self.when_quiet()
        for p, process in self.world.processes.items():
            self.demand("Settling", not process.held, "{} waits forever for a welcome in {}", p, process.held[:1])
        for s, site in self.world.sites.items():
            work = [*site.machine.waits_for(), *site.machine.failed_here]
            self.demand("Settling", not work, "site {} is never done with {}", s, work)


def _shown(g: Address, directory: Mapping[Address, Group]) -> str:
    if (group := directory.get(g)) is None:
        return f"no group {g}"
    return f"{g} with {group.view}, sharing {sorted(group.sharing)}, settings {dict(group.configuration)}"
