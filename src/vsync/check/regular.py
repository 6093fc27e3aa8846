"""The judge of regular traces: it is fast, and its memory does not grow with the length of the trace.

A trace is *regular* if each group behaves as virtual synchrony demands. For instance, each message is multicast once,
before it is delivered. Each process delivers it at most once, in the view of its multicast, and after everything that
may have caused it. The members of a view agree on its members and on the next view. The code below checks these
conditions one by one; beside each stand the guarantees that follow from it. If an event breaks a condition, the judge
raises `Irregular`, and the trace must be judged by the one that keeps everything (`vsync.check.checker`). So this judge
never reports a violation, and need not be right about irregular traces.

What can be forgotten. A message is kept until all processes that stay in its view have delivered it
(`vsync.check.open_views`). After that, no regular event can concern it: another delivery would be a second one by the
same process, or one outside the view. What the judge must still know of the message, it keeps in other forms:

- *that its name is taken*: in a set of intervals of names (`vsync.traces.names`);
- *what it may have caused*: in the vectors of the processes that have delivered it. These have one number for each
  sender, and a number stands for all messages of the sender up to it;
- *whether two processes have delivered the same messages*: all staying processes have delivered the forgotten ones. So
  two of them have delivered the same if the numbers of their deliveries are equal and no kept message tells them apart;
- *the order of ABCASTs*: a message without predecessors can be in no cycle (`vsync.check.one_order`).

A view is forgotten when all members have left it, and a sender when it has crashed and none of its messages is kept. So
memory is bounded by the messages in progress, the live processes, and a few numbers for each view. It also grows with
logs that are concatenated process by process, and with messages that a live process never delivers, because these
messages have to be kept.

This judge counts how often each guarantee was put to the test, like the one that keeps everything. It may count less
often in two cases, but never zero instead of a positive number: for Weak Total Order, when processes that go together
have delivered many ABCASTs and the first ones have no two in common; and for Safe Indication, with messages of
forgotten views.

Spec: VSProperties, VSGroups. Paper: 2.4, 3.1; Birman, Schiper, Stephenson 1991 (vectors as causal pasts).
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable
from typing import Any

import vsync.check.guarantees  # noqa: F401 (registers the checkers)
from vsync.check import view_conditions
from vsync.check.membership import ordered_by_age
from vsync.check.one_order import OneOrder
from vsync.check.open_views import FirstAbcasts, Group, Irregular, Member, Message, OpenView, Part, Process, must
from vsync.check.properties import GUARANTEES
from vsync.check.results import CheckResult, Counts, in_order, selected, unbroken
from vsync.check.seen_failures import Failures
from vsync.traces.format import (
    CBCAST,
    DEFAULT_GROUP,
    GAP,
    GBCAST,
    KINDS,
    UNIFORM,
    Crashed,
    Delivered,
    Installed,
    Left,
    Multicasted,
    ServiceEvent,
    Stated,
    ToldSafe,
    View,
)
from vsync.traces.groups import MessageKey
from vsync.traces.names import Name, Names, split

OPEN_VIEWS_MAX = 500


class KeptNames:
    """The names of all messages that have been multicast, whether the messages are kept or forgotten."""

    def __init__(self) -> None:
        self.kept: dict[MessageKey, Message] = {}
        self.forgotten = Names()

    def __contains__(self, key: MessageKey) -> bool:
        return key in self.kept or split(key) in self.forgotten

    def add(self, key: MessageKey) -> None:
        """Does nothing: the judge has already stored the message when the merger asks for it."""


class RegularChecker:
    """Judges the events of a regular trace as they come, in causal order.

    With `exact`, it forgets no view, and gives no verdict that counts less often than that of the thorough judge.
    """

    def __init__(
        self,
        guarantees: Iterable[str] | None = None,
        claimed: Iterable[str] | None = None,
        promised: Iterable[str] | None = None,
        *,
        exact: bool = False,
    ) -> None:
        self._exact = exact
        self.multicast = KeptNames()
        """The messages that have been multicast; the function that merges the logs needs them."""
        self._excluded = selected(guarantees, claimed, promised)
        own = [name for name, checker in GUARANTEES.items() if checker.own and name not in self._excluded]
        must(not own, "a guarantee of the user's own may need all events")
        self._kept = self.multicast.kept
        self._forgotten = self.multicast.forgotten
        self._listed: dict[MessageKey, Message] = {}
        """The kept messages with a list of destinations."""
        self._needed: defaultdict[str, int] = defaultdict(int)
        """By sender: how many of its messages are kept, plus how many kept views have had one."""
        self._staying: defaultdict[str, set[OpenView]] = defaultdict(set)
        """By name: the views in which a process, or a member without events so far, stays."""
        self._processes: dict[str, Process] = {}
        self._crashed: set[str] = set()
        self._remembered: set[str] = set()
        """The crashed processes that are still in the vectors of others."""
        self._groups: dict[str, Group] = {}
        self._no_groups: set[str] = set()
        """The names of processes in the destination lists of forgotten messages."""
        self._order = OneOrder()
        self._failures = Failures()
        self._kinds = dict.fromkeys(KINDS, 0)
        self._cases: Counter[str] = Counter()
        self._senders_told = 0
        self._caused = 0
        self._compared = 0
        """How many processes have gone on to a next view after delivering two ABCASTs."""
        self._pairs = 0
        """For the crashed processes together: from how many senders each had delivered messages."""
        self._judging: dict[str, Callable[[Any, Process], None]] = {
            Installed.kind: self._installed,
            Multicasted.kind: self._multicast,
            Delivered.kind: self._delivered,
            ToldSafe.kind: self._told_safe,
            Stated.kind: self._stated,
            Left.kind: self._left,
            Crashed.kind: self._crashes,
        }

    def observe(self, event: ServiceEvent) -> None:
        """Judges one event. Raises Irregular if the trace is not regular here."""
        kind = event.kind
        self._kinds[kind] += 1
        process = self._processes.get(event.process)
        if process is None:
            process = self._new_process(event.process)
        judging = self._judging.get(kind)
        if judging is not None:
            judging(event, process)
        else:
            must(getattr(event, "label", None) != GAP, "the logs are whole")

    def result(self) -> CheckResult:
        """Returns the verdict on the whole trace, once all events have been observed: nothing is broken.

        Raises Irregular if it is unknown whether a guarantee was put to the test.
        """
        groups = list(self._groups.values()) or [Group(DEFAULT_GROUP)]
        by_group = [(group, *self._cases_in(group)) for group in groups]
        for group, _, cases in by_group:
            must(not group.doubtful or (cases["WeakTotalOrder"] > 0 and not self._exact), "WeakTotalOrder")
        kinds = {kind for kind, count in self._kinds.items() if count}
        cases = self._cases_in_all()
        findings = [
            unbroken(name, kinds=kinds, cases=cases[name], excluded=self._excluded)
            for name, checker in GUARANTEES.items()
            if checker.across_groups
        ]
        findings += [
            unbroken(name, kinds=kinds, cases=cases[name], excluded=self._excluded, group=group.name)
            for group, kinds, cases in by_group
            for name, checker in GUARANTEES.items()
            if not checker.across_groups
        ]
        return CheckResult(findings=in_order(findings), counts=self._counts())

    def _cases_in_all(self) -> Counter[str]:
        multicasts, deliveries = self._kinds[Multicasted.kind], self._kinds[Delivered.kind]
        pairs = self._pairs + sum(process.pairs for process in self._processes.values())
        caused = self._caused + sum(len(message.by) for message in self._kept.values() if message.caused)
        return self._cases + Counter(
            DeliveryIntegrity=deliveries,
            NoDuplication=multicasts + deliveries,
            SenderIntegrity=self._senders_told,
            FIFO=deliveries - pairs,
            ABCASTOrder=max(0, self._compared - 1),
            FailureOrder=self._failures.cases,
            Causal=caused,
            CausalAcrossPrimitives=caused,
        )

    def _cases_in(self, group: Group) -> tuple[set[str], Counter[str]]:
        """Returns the kinds of the events of a group, and the cases."""
        group = group.with_kept()
        members = (process.memberships.get(group.name) for process in self._processes.values())
        excluding = sum(member.delivered for member in members if member and member.view and member.view.excluding)
        return group.kinds, group.cases + Counter(
            SelfInclusion=group.installs,
            InitialViewEvent=group.multicasts + group.deliveries,
            SendingViewDelivery=group.deliveries_sent_here,
            SameViewDelivery=group.deliveries_repeated,
            CleanFailure=excluding,
        )

    def _counts(self) -> Counts:
        return Counts(
            events=sum(self._kinds.values()),
            processes=len(self._processes) + len(self._crashed),
            groups=len(self._groups),
            views=sum(group.views_ever for group in self._groups.values()),
            multicasts=self._kinds[Multicasted.kind],
            deliveries=self._kinds[Delivered.kind],
            crashes=self._kinds[Crashed.kind],
        )

    # -- views

    def _installed(self, event: Installed, process: Process) -> None:
        group, name = self._group(event.group), process.name
        member = process.memberships.get(event.group)
        if member is None:
            member = process.memberships[event.group] = Member(group)
        group.installs += 1
        group.cases["LocalMonotonicity"] += member.last_view > 0
        must(name in event.view.members, "SelfInclusion")
        must(event.came_with is None, "TransitionalSet")
        must(member.last_view < event.view.id, "LocalMonotonicity")
        is_new = event.view.id not in group.views
        view = self._agreed_view(group, event.view)
        if "FailureOrder" not in self._excluded:
            must(not self._failures.installed(event, process.multicasts + process.deliveries), "FailureOrder")
        source = member.view
        if source is not None:
            self._compare(process)
            view_conditions.goes_to(process, member, source, view)
            view_conditions.is_done(process, member, source)
            view_conditions.goes_on(name, source)
        else:
            view_conditions.enters(name, member, view)
        passed = [each for each in group.views.values() if each.id < view.id and name in each.staying]
        self._stays_no_longer(name, passed)
        member.view, member.last_view = view, view.id
        member.delivered = member.uniform = 0
        member.abcasts = FirstAbcasts()
        if is_new or not all([each.staying for each in passed]):
            self._drop_views(group)

    def _agreed_view(self, group: Group, wanted: View) -> OpenView:
        """Returns a view that a process installs.

        All agree on its members. It shares one with each neighbour, and those who stay keep their ranks.
        """
        cases, view = group.cases, group.views.get(wanted.id)
        new = view is None
        if view is None:
            must(wanted.id not in group.over and not group.is_passed(wanted.id), "PrimaryComponentMembership")
            view = self._new_view(group, wanted)
        else:
            cases["PrimaryComponentMembership"] += 1
            cases["RankAgreement"] += 1
            must(view.members == wanted.members, "PrimaryComponentMembership, RankAgreement")
        for neighbour_id in (wanted.id - 1, wanted.id + 1):
            neighbour = group.views.get(neighbour_id)
            if neighbour is not None or group.knows(neighbour_id):
                cases["PrimaryComponentMembership"] += 1
                cases["RankByAge"] += 1
            if neighbour is not None:
                must(not new or not set(neighbour.members).isdisjoint(wanted.members), "PrimaryComponentMembership")
                earlier, later = (neighbour, wanted) if neighbour_id < wanted.id else (wanted, neighbour)
                must(not new or ordered_by_age(earlier.members, later.members), "RankByAge")
                view_conditions.is_taken_over(neighbour if neighbour_id < wanted.id else view)
        return view

    def _new_view(self, group: Group, wanted: View) -> OpenView:
        must(len(group.views) < OPEN_VIEWS_MAX, "few views are open: each install looks at all of them")
        members = set(wanted.members)
        excluding = any(since < wanted.id and name not in members for name, since in group.member_since.items())
        for name in wanted.members:
            group.member_since[name] = min(wanted.id, group.member_since.get(name, wanted.id))
        staying = {name for name in members if name not in self._crashed and self._may_install(name, group, wanted.id)}
        view = group.views[wanted.id] = OpenView(wanted.id, wanted.members, group, excluding, staying)
        for name in staying:
            self._staying[name].add(view)
        group.views_ever += 1
        return view

    def _may_install(self, name: str, group: Group, view_id: int) -> bool:
        process = self._processes.get(name)
        member = process.memberships.get(group.name) if process else None
        return member is None or member.last_view < view_id

    def _stays_no_longer(self, name: str, views: Iterable[OpenView]) -> None:
        """Notes that a process has left these views: it will deliver nothing more in them."""
        for view in views:
            if name in view.staying:
                view.staying.discard(name)
                self._staying[name].discard(view)
                view_conditions.is_taken_over(view)
                for part in list(view.kept):
                    self._drop_complete(part)

    def _left(self, event: Left, process: Process) -> None:
        self._failures.left(event)
        group, member = self._group(event.group), process.memberships.get(event.group)
        if member is not None and member.view is not None:
            view_conditions.is_done(process, member, member.view)
            view_conditions.goes_on(process.name, member.view)
            views = [each for each in group.views.values() if each.id <= member.last_view]
            self._stays_no_longer(process.name, views)
            member.view = None
            self._drop_views(group)

    def _crashes(self, event: Crashed, process: Process) -> None:
        name = process.name
        must(not self._failures.crashed(event), "FailureOrder")
        for member in process.memberships.values():
            if member.view is not None:
                view_conditions.is_done(process, member, member.view)
        del self._processes[name]
        self._pairs += process.pairs
        self._crashed.add(name)
        self._remembered.add(name)
        views = sorted(self._staying[name], key=lambda view: (view.group.name, view.id))
        for part in [part for view in views for part in view.kept if name in part.safe_for]:
            must(name in part.by, "SafeIndication")
        self._stays_no_longer(name, views)
        del self._staying[name]
        for group in {view.group for view in views}:
            self._drop_views(group)
        for message in list(self._listed.values()):
            self._drop_complete_listed(message)
        self._forget_senders()

    def _stated(self, event: Stated, process: Process) -> None:
        group = self._group(event.group)
        group.stated += 1
        must(event.view not in group.over, "StateAtJoin")
        group.cases["StateAtJoin"] += event.view in group.states
        must(group.states.setdefault(event.view, event.state) == event.state, "StateAtJoin")

    # -- messages

    def _multicast(self, event: Multicasted, process: Process) -> None:
        key = (event.group, event.message)
        name = split(key)
        must(type(event) is Multicasted, "a multicast belongs to its view")
        must(key not in self._kept and name not in self._forgotten, "NoDuplication")
        process.multicasts += 1
        number = process.multicasts
        caused = number > 1 or process.pairs > 0
        message = Message(
            key, name, process.name, number, event.primitive, event.to, process.news, process.seen.copy(), caused
        )
        process.news = {}
        self._kept[key] = message
        self._needed[process.name] += 1
        process.own.add(name)
        if event.to is None:
            self._group(event.group)
            self._multicast_in(process.memberships.get(event.group), message)
            return
        self._listed[key] = message
        for member in _own_memberships(process, event.to):
            self._multicast_in(member, message)

    def _multicast_in(self, member: Member | None, message: Message) -> None:
        if member is None or member.view is None:
            raise Irregular("InitialViewEvent")
        member.group.multicasts += 1
        self._needed[message.sender] += message.sender not in member.view.first_sent
        member.view.holds(message, sent_here=True)

    def _delivered(self, event: Delivered, process: Process) -> None:
        message = self._kept.get((event.group, event.message))
        if message is None:
            raise Irregular("DeliveryIntegrity, NoDuplication")
        if event.sender is not None:
            self._senders_told += 1
            if event.sender != message.sender:
                raise Irregular("SenderIntegrity")
        self._hears(process, message)
        if message.primitive != CBCAST and message.primitive != GBCAST:
            self._abcast_delivered(process, message)
        if message.to is None:
            self._delivered_in(process, process.memberships.get(event.group), message)
        else:
            self._listed_delivered(process, message)

    def _hears(self, process: Process, message: Message) -> None:
        """A process delivers a message for the first time, and before everything that the message may have caused."""
        seen, sender, number = process.seen, message.sender, message.number
        last = seen.get(sender, 0)
        if last >= number:
            raise Irregular("NoDuplication, FIFO, Causal")
        if sender != process.name:
            news = process.news
            for component, count in (message.news if last == number - 1 else message.past).items():
                if seen.get(component, 0) < count:
                    seen[component] = news[component] = count
            news[sender] = number
        seen[sender] = number
        process.deliveries += 1
        process.heard.add(sender)

    def _delivered_in(self, process: Process, member: Member | None, message: Message) -> None:
        """A process delivers a message in its view of a group, which must be the view of the message."""
        view = member.view if member is not None else None
        if member is None or view is None:
            raise Irregular("InitialViewEvent")
        group, name = member.group, process.name
        part = message.parts.get(group.name)
        if part is None:
            part = view.holds(message, sent_here=False)
            if part.told_safe:
                view_conditions.becomes_stable(part)
        elif part.view is not view:
            raise Irregular("SendingViewDelivery, SameViewDelivery, CleanFailure")
        if message.primitive != CBCAST:
            view_conditions.ordered(name, member, part)
        by = part.by
        by.add(name)
        member.delivered += 1
        if len(by) >= len(view.staying) and view.drop_complete(part) and message.to is None:
            self._forget(message)

    def _listed_delivered(self, process: Process, message: Message) -> None:
        assert message.to is not None, "the message has a list"
        members = _own_memberships(process, message.to)
        named = process.name in message.to
        if not members and not named:
            raise Irregular("InitialViewEvent")
        message.by.add(process.name)
        for member in members:
            self._delivered_in(process, member, message)
        self._drop_complete_listed(message)  # only now: complete in one group, it may be incomplete in the next

    def _told_safe(self, event: ToldSafe, process: Process) -> None:
        key = (event.group, event.message)
        message = self._kept.get(key)
        to = self._forgotten.destinations(split(key)) if message is None else message.to or ()
        if to is None:
            raise Irregular("DeliveryIntegrity")
        if not to:
            member = process.memberships.get(event.group)
            must(member is not None and (member.view is not None or split(key) in process.own), "SafeIndication")
        for group in self._addressed(process, to, split(key)) if to else (self._groups[event.group],):
            group.safe += 1
            part = message.parts.get(group.name) if message is not None else None
            own = process.memberships.get(group.name)
            if own is not None and own.view is not None:
                must(part is not None or message is None, "SafeIndication: nobody has it in the group yet")
                self._safe_in(own.view, part, split(key))
            if message is not None and part is None:
                message.told_safe_in += (group.name,)
            elif part is None or part.complete:
                view_conditions.complete_told_safe(split(key), group)
            elif not part.told_safe:
                part.told_safe = True
                view_conditions.becomes_stable(part)

    # -- order

    def _compare(self, process: Process) -> None:
        """A process goes on to a next view: from now on, its ABCASTs so far count for their common order."""
        if process.abcasts >= 2 and not process.compared:
            process.compared = True
            self._compared += 1

    def _abcast_delivered(self, process: Process, message: Message) -> None:
        """A process delivers an ABCAST: one order of all ABCASTs must fit all processes."""
        place, last = message.place, process.last_abcast
        if place is None:
            place = message.place = self._order.place()
        if last is not None and not self._order.follows(last, place):
            raise Irregular("WeakTotalOrder, ABCASTOrder, StrongTotalOrder")
        process.last_abcast = place
        process.abcasts += 1
        for member in process.memberships.values():
            member.abcasts.add(place)
        if message.primitive == UNIFORM:
            self._cases["StrongTotalOrder"] += not process.by_of_last_uniform.isdisjoint(message.by)
            process.by_of_last_uniform = message.by

    # -- stability

    def _addressed(self, process: Process, to: tuple[str, ...], name: Name) -> list[Group]:
        """Returns the groups of a destination list in which a process is told about the stability of the message.

        Raises Irregular if a name in the list may be that of a group whose events come later, or if the process is in
        none of the groups and has not multicast the message.
        """
        own = [member.group for member in _own_memberships(process, to)]
        if own or process.name in to:
            return own
        must(name in process.own and all(map(self._is_known, to)), "SafeIndication")
        return [self._groups[name] for name in to if name in self._groups]

    def _safe_in(self, view: OpenView, part: Part | None, name: Name) -> None:
        """A message is reported as stable in a view: no member of it has crashed, or crashes, without the message."""
        missed = view.group.missed
        must(not any(member in missed and name in missed[member] for member in view.members), "SafeIndication")
        if part is not None and not part.complete:
            concerned = {*view.members} & {*part.view.members}
            must((concerned & self._crashed) <= part.by, "SafeIndication")
            part.safe_for |= concerned

    # -- what is forgotten

    def _drop_complete(self, part: Part) -> None:
        """Forgets a message in a view if it is complete there; or altogether, if it has no other destinations."""
        if part.view.drop_complete(part):
            if part.message.to is None:
                self._forget(part.message)
            else:
                self._drop_complete_listed(part.message)

    def _drop_complete_listed(self, message: Message) -> None:
        """Forgets a message once it is complete in all its groups and delivered by all processes of its list."""
        assert message.to is not None, "the message has a list"
        for name in message.to:
            if name in self._groups:
                part = message.parts.get(name)
                if part is None or not part.complete:
                    return
            elif name not in message.by and name not in self._crashed:
                return
        self._no_groups.update(name for name in message.to if name not in self._groups)
        self._forget(message)

    def _forget(self, message: Message) -> None:
        if self._kept.pop(message.key, None) is None:
            return
        if message.to is not None:
            del self._listed[message.key]
        self._caused += len(message.by) * message.caused
        self._forgotten.add(message.name, message.to or ())
        message.parts.clear()
        self._needed[message.sender] -= 1
        if message.place is not None:
            self._order.close(message.place)

    def _drop_views(self, group: Group) -> None:
        dropped = [] if self._exact else group.drop_over()
        for view in dropped:
            for sender in view.first_sent:
                self._needed[sender] -= 1
        if dropped:
            self._forget_senders()

    def _forget_senders(self) -> None:
        """Removes a crashed sender from all vectors, once no message of it is kept and no view needs it."""
        for name in [name for name in self._remembered if not self._needed.get(name)]:
            self._remembered.remove(name)
            self._needed.pop(name, None)
            for process in self._processes.values():
                process.seen.pop(name, None)
                process.news.pop(name, None)
                process.heard_of_forgotten += name in process.heard
                process.heard.discard(name)
            for message in self._kept.values():
                message.news.pop(name, None)
                message.past.pop(name, None)

    # -- helpers

    def _is_known(self, name: str) -> bool:
        return name in self._groups or name in self._processes or name in self._crashed

    def _new_process(self, name: str) -> Process:
        must(name not in self._crashed, "no event comes after a crash")
        process = self._processes[name] = Process(name)
        return process

    def _group(self, name: str) -> Group:
        group = self._groups.get(name)
        if group is None:
            must(name not in self._no_groups, "a name in a list is that of a group or of a process")
            group = self._groups[name] = Group(name)
        return group


def _own_memberships(process: Process, to: tuple[str, ...]) -> list[Member]:
    """Returns the memberships of a process in those groups of a list in which it has a view at present."""
    memberships = process.memberships
    return [memberships[name] for name in to if name in memberships and memberships[name].view is not None]
