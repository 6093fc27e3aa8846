"""The oracle of calls: each takes effect as it was made and in its turn, or is refused for a true reason.

The calls of a process are carried out one after the other. So the oracle keeps a queue for each, and an answer must
belong to the first call in it. But some calls have no answer of their own. If p adds q while q joins, p sees a view
with q, and may or may not be refused afterwards. Such a call is *fulfilled* once its goal has held, and the answer to a
later call may then pass it.

Spec: Groups.
Paper: Birman and Joseph 1987, sections 3.1 to 3.3.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable

from attrs import define, evolve

from models.system.observed import Observed, SystemOracle
from vsync import effects
from vsync.messages import ProcessMessage
from vsync.protocols import groups as reasons
from vsync.sim.environment import moves
from vsync.symbol_table import SymbolTable
from vsync.types import Address, Kind, View

Entering = moves.CreateGroup | moves.JoinGroup
Queued = Entering | moves.LeaveGroup | moves.AddMember | moves.ConfigureGroup | moves.KillGroup | moves.Multicast


@define
class Call:
    """A call that has had no answer."""

    move: Queued
    is_fulfilled: bool = False


class CallsOracle(SystemOracle):
    """Matches what processes are told with what they have asked for."""

    def __init__(self, seen: Observed) -> None:
        super().__init__(seen)
        self.calls: dict[Address, list[Call]] = defaultdict(list)  # by process, oldest first
        self.made: list[Queued] = []  # all calls but multicasts
        self.credentials: dict[Address, set[str]] = {}  # by group: those with which it may have been created
        self.begun: Counter[Address] = Counter()  # how many multicasts of each process have begun
        self.corrected: dict[Address, dict[Address, int]] = defaultdict(dict)  # for the next multicast of a process
        self.settings_told: Counter[tuple[Address, effects.Reconfigure]] = Counter()
        self.members_ever: set[tuple[Address, Address]] = set()
        self.doomed: dict[tuple[Address, Address], set[Address]] = {}  # by killer and group: who has to stop

    def multicasts_waiting(self, p: Address) -> int:
        """How many multicasts of a process have not begun, or had not when it stopped."""
        return sum(isinstance(call.move, moves.Multicast) for call in self.calls[p])

    def asked(self, move: moves.Move) -> None:
        if not isinstance(move, Queued):
            return
        self.calls[move.process].append(Call(move, self._goal_holds(move, self.seen.view_of[move.process])))
        if not isinstance(move, moves.Multicast):
            self.made.append(move)
        if isinstance(move, moves.KillGroup) and (group := self.seen.directory[move.process.at].get(move.group)):
            members = {q for q in group.view.members if move.group in self.seen.view_of[q]}
            self.doomed[move.process, move.group] = members

    def told(self, who: Address, effect: effects.Effect) -> None:
        if who.kind is Kind.PROCESS and who not in self.seen.running:
            self.broken("Silence", f"{who} does not run, but is told {effect}")
        match effect:
            case effects.RecordMulticast(message=ProcessMessage() as m):
                self.begun[who] += 1
                if (m.id.sender, m.id.number) != (who, self.begun[who]):
                    self.broken("NothingInvented", f"multicast {self.begun[who]} of {who} is called {m.id}")
                self._multicast_begins(who, m.to, m.payload, m.kind)
            case effects.LackDestinations(to=to, payload=payload):
                self._multicast_begins(who, to, payload, None)
                if existing := [each for each in to if self._certainly_exists(who, each)]:
                    self.broken("Refusal", f"{who} is told that its destinations are gone, but {existing} exist")
            case effects.CorrectCache(group=group, view=view):
                self.corrected[who][group] = view.id
            case effects.InstallView(group=Address() as group, view=view):
                self._installs(who, group, view)
            case effects.Leave(group=group):
                self._answer(
                    who, "LeaveIsClean", effect, lambda call: call == moves.LeaveGroup(process=who, group=group)
                )
                for (_, killed), members in self.doomed.items():
                    if killed == group:
                        members.discard(who)
            case effects.Reconfigure():
                self._reconfigured(who, effect)
            case effects.Refuse(name=name, reason=reason):
                refused = self._answer(who, "Refusal", effect, lambda call: self._may_be_refused(call, name, reason))
                if isinstance(refused, moves.KillGroup):
                    self.doomed.pop((who, refused.group), None)
            case effects.Kill(group=group):
                self._killed(who, group)

    def at_rest(self) -> None:
        running = self.seen.running
        for p in sorted(running):
            if waiting := [call.move for call in self.calls.pop(p, ()) if not call.is_fulfilled]:
                self.broken("Settling", f"this call gets no answer: {_shown(waiting[0])}")
        for (killer, group), members in self.doomed.items():
            if killer in running and members & running:
                self.broken("Kill", f"{killer} has killed {group}, but {sorted(members & running)} still run")
        self.doomed.clear()

    def _answer(self, p: Address, rule: str, answer: object, fits: Callable[[Queued], bool]) -> Queued | None:
        """Remove and return the call that an answer belongs to."""
        calls = self.calls[p]
        for place, call in enumerate(calls):
            if fits(call.move):
                del calls[: place + 1]
                # A fulfilled call needs no answer. So if this one also fits the next open call, it may belong to that.
                following = next((each for each in calls if not each.is_fulfilled), None)
                if call.is_fulfilled and following and fits(following.move):
                    following.is_fulfilled = True
                return call.move
            if not call.is_fulfilled:
                self.broken(rule, f"{p} is told {answer!s:.300}, but its next call is {_shown(call.move)}")
        self.broken(rule, f"{p} is told {answer!s:.300}, which answers none of its calls")
        return None

    def _goal_holds(self, call: Queued, views: dict[Address, View]) -> bool:
        """Whether a process with these views has what the call is for."""
        match call:
            case moves.JoinGroup(name=name):
                return any(self.seen.names.get(group) == name for group in views)
            case moves.AddMember(group=group, other=other):
                return group in views and other in views[group].members
        return isinstance(call, moves.KillGroup)  # its caller is told nothing; see `doomed`

    def _multicast_begins(self, p: Address, to: tuple[Address, ...], payload: SymbolTable, kind: str | None) -> None:
        text = payload.as_json()

        def fits(call: Queued) -> bool:
            return isinstance(call, moves.Multicast) and (call.to, call.payload, call.kind) == (
                to,
                text,
                kind or call.kind,
            )

        call = self._answer(p, "NothingInvented", f"that its {kind or 'multicast'} {text!s:.20} to {to} begins", fits)
        corrected = self.corrected.pop(p, {})
        for group, cached in call.cached if isinstance(call, moves.Multicast) else ():
            view = self.seen.view_of[p].get(group)
            if view and corrected.get(group) != (None if cached == view.id else view.id):
                self.broken("Lookup", f"{p} has cached view {cached} of {group}, is in {view}, and is told {corrected}")

    def _installs(self, p: Address, group: Address, view: View) -> None:
        if group not in self.seen.view_of[p]:
            self._enters(p, group, view)
        for call in self.calls[p]:
            call.is_fulfilled |= self._goal_holds(call.move, {group: view})

    def _enters(self, p: Address, group: Address, view: View) -> None:
        self.members_ever.add((p, group))
        if known := self.seen.directory_now(p.at).get(group):
            self.seen.names[group] = known.name
        name = self.seen.names.get(group)  # unknown if the group has ended within this step
        asking = [c.move for c in self.calls[p] if isinstance(c.move, Entering) and name in (None, c.move.name)]
        if view.id == 1:
            creating = [call for call in asking if isinstance(call, moves.CreateGroup) or call.create]
            self.credentials[group] = {moves.credentials_digest(call) for call in creating}
            self._answer(p, "CallOrder", f"that it has created {group}", lambda call: call in creating)
            return
        shown = {moves.credentials_digest(call) for call in asking if isinstance(call, moves.JoinGroup)}
        if shown.isdisjoint(self.credentials.get(group, shown)) and not self._may_be_added(p, group):
            self.broken("Admission", f"{p} enters {group} without its credentials, and no member has added it")

    def _may_be_added(self, p: Address, group: Address) -> bool:
        adding = [call for call in self.made if isinstance(call, moves.AddMember)]
        return any((c.other, c.group) == (p, group) and (c.process, group) in self.members_ever for c in adding)

    def _reconfigured(self, p: Address, told: effects.Reconfigure) -> None:
        self.settings_told[p, told] += 1
        setting = told.group, told.key, told.value
        calls = [c for c in self.made if isinstance(c, moves.ConfigureGroup) and (c.group, c.key, c.value) == setting]
        if not any((call.process, told.group) in self.members_ever for call in calls):
            self.broken("NothingInvented", f"{p} is told {told}, which no member has asked for")
        elif self.settings_told[p, told] > len(calls):
            self.broken("NoDuplication", f"{p} is told {told} more often than that was asked for")
        elif all(call.process == p for call in calls):
            self._answer(p, "CallOrder", told, lambda call: call in calls)
        elif first := next((call for call in self.calls[p] if not call.is_fulfilled), None):
            first.is_fulfilled = first.move in calls  # it may also be the equal call of another process

    def _killed(self, p: Address, group: Address) -> None:
        kills = [call for call in self.made if isinstance(call, moves.KillGroup) and call.group == group]
        if not any((c.process, group) in self.members_ever or c.digest in self.credentials[group] for c in kills):
            self.broken("Kill", f"{p} is killed with {group}, but nobody who may do that has asked for it")
        if not any(p in view.members for view in self.seen.views[group].values()):
            self.broken("Kill", f"{p} is killed with {group}, of which it is no member")

    def _certainly_exists(self, p: Address, destination: Address) -> bool:
        """Whether a group or a process exists for the site of p, both before and after the present step."""
        seen = self.seen
        if destination.kind is Kind.GROUP:
            return destination in seen.directory[p.at] and destination in seen.directory_now(p.at)
        return destination in seen.running and destination.at in seen.site_view[p.at].members

    def _may_be_refused(self, call: Queued, name: str, reason: str) -> bool:
        """Whether this is a true reason against the call."""
        if isinstance(call, moves.Multicast):
            return False
        if isinstance(call, Entering):
            return call.name == name and self._may_be_kept_out(call, reason)
        p, group = call.process, call.group
        if name not in (self.seen.names.get(group), str(group)):
            return False
        view = self.seen.view_of[p].get(group)
        match call, reason:
            case (moves.LeaveGroup(), reasons.IS_NOT_IN_IT) | (moves.ConfigureGroup(), reasons.MAY_NOT_CONFIGURE):
                return view is None
            case moves.KillGroup(digest=digest), reasons.WRONG_CREDENTIALS:
                return view is None and self.credentials.get(group) != {digest}
            case moves.KillGroup(), reasons.NO_SUCH_GROUP:
                return not self._certainly_exists(p, group)
            case moves.AddMember(), reasons.IS_NO_MEMBER:
                return view is None
            case moves.AddMember(other=other), reasons.IS_MEMBER:
                return view is not None and other in view.members
            case moves.AddMember(other=other), reasons.HAS_FAILED:
                return not self._certainly_exists(p, other)
            case moves.AddMember(other=other), reasons.IS_NOT_REACHED:
                # A site that is younger than the caller's may still lack the directory.
                sites = self.seen.site_view[p.at]
                return other.at not in sites.members or (sites.id > 1 and other.at != p.at)
        return False

    def _may_be_kept_out(self, call: Entering, reason: str) -> bool:
        p, seen = call.process, self.seen
        named = {group for group, name in seen.names.items() if name == call.name}
        named.update(address for address, group in seen.directory_now(p.at).items() if group.name == call.name)
        match call, reason:
            case moves.CreateGroup(), reasons.NAME_IN_USE:
                return bool(named) or self._may_have_come_and_gone(call)
            case moves.JoinGroup(create=False), reasons.NO_SUCH_GROUP:
                return not any(self._certainly_exists(p, group) for group in named)
            case moves.JoinGroup(), reasons.WRONG_CREDENTIALS:
                return any(c.credentials != call.credentials for c in self._creating(call.name))
            case moves.JoinGroup(), reasons.IS_MEMBER:
                return any(group in seen.view_of[p] or self._may_be_added(p, group) for group in named)
        return False

    def _may_have_come_and_gone(self, call: moves.CreateGroup) -> bool:
        """Whether a rival may have created the group in the present step, which also excludes the rival's site."""
        site = call.process.at
        excluded = set(self.seen.site_view[site].members) - set(self.seen.sites[site].installed_view().members)
        return any(rival.process.at in excluded for rival in self._creating(call.name))

    def _creating(self, name: str) -> list[Entering]:
        """The calls that may create a group of this name."""
        return [c for c in self.made if isinstance(c, Entering) and c.name == name and getattr(c, "create", True)]


def _shown(move: moves.Move) -> str:
    """Describe a call as its trace has it, so that a replay fails with the same sentence."""
    if isinstance(move, moves.CreateGroup | moves.JoinGroup):
        move = evolve(move, credentials=moves.credentials_digest(move))
    return f"{move!s:.300}"
