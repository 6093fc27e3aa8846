"""Plays the application on top of the nodes: records their outputs as events, and tracks what they still have to do.

The checker decides the safety guarantees from these events. This module checks what a trace cannot show: that the group
makes progress, and that no view excludes a node without cause.

Spec: the service events of VSProperties. Paper: Chockler, Keidar and Vitenberg 2001, for the names of liveness.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from itertools import combinations, pairwise
from typing import Any, Final

import attrs

from vsync.check.profiles import PRIMARY
from vsync.conform.levels import Settings
from vsync.conform.protocol import RUN_EVENTS_MAX, Deliver, Install, Left, Misbehaviour, MulticastOk, Safe, View

RULES: Final = {
    "MulticastLiveness": (
        "Once the faults have ended, all deliver every multicast of a running member. In a fixed group, they also "
        "deliver what one of them has delivered, even if its sender has crashed."
    ),
    "MembershipPrecision": "Once the faults have ended, all install a view that lists exactly the running members.",
    "SafeLiveness": "Once the faults have ended, the multicasts before a flush are reported as safe.",
    "MembershipAccuracy": "Views are as given, or exclude only nodes that were suspected or asked to leave.",
    "StatePreserved": "A joiner starts without the state only if all members that had it have failed.",
    "OneOrder": "The running members of a view deliver its ABCASTs in one order, without a gap.",
}
"""The rules that the harness checks itself, in addition to the guarantees that the trace checker decides."""


@attrs.frozen
class Breach:
    """A violation of a rule that the harness checks itself, with the rule's name and a sentence that describes it."""

    rule: str
    sentence: str
    needs_relay: bool = False
    """Whether the missing message can only come from another node, because its sender can no longer retransmit it."""


@attrs.define
class Member:
    """The harness's record of one node: its view, its status, and the messages that it has sent and delivered."""

    name: str
    view: View | None
    contacts: tuple[str, ...] = ()
    is_running: bool = True
    has_crashed: bool = False
    is_doubted: bool = False
    """Whether the node has wrongly suspected another node, or was wrongly suspected. The group may exclude it."""
    has_given_up: bool = False
    """Whether the node stopped by itself while it was joining. It may have had a vote, so this counts as a crash."""
    is_leaving: bool = False
    has_left: bool = False
    first_view: int = 1
    delivered: set[str] = attrs.field(factory=set)
    """The messages that the node has delivered, including the messages in the state that it got when it joined."""
    requested: dict[str, str] = attrs.field(factory=dict)
    """The messages that the node was asked to multicast but has not yet begun to send, each with its primitive."""
    sent: dict[str, int] = attrs.field(factory=dict)
    """For each message that the node has begun to multicast, the number of its view at that moment."""
    forgotten: dict[str, str] = attrs.field(factory=dict)
    """The requests that were still in `requested` when the node crashed and restarted. It need not send them."""
    in_doubt: dict[str, int] = attrs.field(factory=dict)
    """The messages that the node began to multicast before a restart, and that may therefore be lost.

    Each maps to the number of restarts that the node had made when it began that multicast.
    """
    restarts: int = 0
    flushed: set[str] = attrs.field(factory=set)
    safe: set[str] = attrs.field(factory=set)


class Application:
    """The application side of all nodes of a run.

    Attributes:
        events: The service events so far, as lines of a trace.
        given: The first view and, at the level `views`, the later views that the harness has dictated.
        delivered_ms: The time at which a node last delivered a message that was new to it.
        breaches: The rules that were broken, other than those of progress.
    """

    def __init__(self, settings: Settings, first: View) -> None:
        self.members = {name: Member(name, first) for name in first.members}
        self.events: list[dict[str, Any]] = []
        self.given = [first]
        self.breaches: list[Breach] = []
        self.now_ms = self.delivered_ms = 0
        self._settings = settings
        self._installed = {first.id: first}
        self._primitives: dict[str, str] = {}  # the primitive of each message
        self._has_state = settings.reaches("state")
        for name in first.members:
            self._record("install", name, view=_as_json(first))

    # -- What happens to the nodes --------------------------------------------------------------

    def running(self) -> list[str]:
        """Return the nodes that run, whether or not they are in the group."""
        return [name for name, member in self.members.items() if member.is_running]

    def in_group(self) -> list[Member]:
        """Return the running nodes that have a view."""
        return [member for member in self.members.values() if member.is_running and member.view and not member.has_left]

    def busy_senders(self) -> set[str]:
        """Return the members that were asked to multicast a message which some member has not yet delivered."""
        group = self.in_group()
        return {m.name for m in group if m.requested or any(m.sent.keys() - other.delivered for other in group)}

    def add_joiner(self, name: str) -> None:
        """Note that a node has started, and wants to join."""
        self.members[name] = Member(name, None, contacts=tuple(self.running()))
        self._record("join", name)

    def request(self, name: str, primitive: str) -> str:
        """Record that the node ``name`` is asked to multicast a new message, and return the name of the message."""
        message = f"m{len(self._primitives) + 1}"
        self.members[name].requested[message] = self._primitives[message] = primitive
        return message

    def stop(self, name: str, *, is_crash: bool) -> None:
        """Note that a node has crashed, or has stopped because it is excluded."""
        member = self.members[name]
        member.is_running, member.has_crashed = False, is_crash
        self._record("crash", name)

    def suspend(self, name: str) -> None:
        """Record that a node has crashed and will restart.

        The trace gets no crash, so the checker sees only a pause.
        """
        member = self.members[name]
        member.forgotten |= member.requested
        member.in_doubt = dict.fromkeys(member.sent, member.restarts) | member.in_doubt
        member.is_running, member.requested = False, {}
        member.restarts += 1

    def resume(self, name: str) -> list[str]:
        """Record that a node restarts, and return the messages that it delivered before its crash, in order."""
        self.members[name].is_running = True
        return [event["message"] for event in self.events if event["event"] == "deliver" and event["process"] == name]

    def lost_in_restarts(self) -> set[str]:
        """Return the messages that count as lost because their sender crashed and restarted.

        A message counts as lost if no node has delivered it, nor any later message that its sender multicast before the
        same restart.
        """
        lost = set()
        for member in self.members.values():
            has_later = set()  # the restarts before which a later message got through
            for message, restarts in reversed(member.in_doubt.items()):
                if any(message in other.delivered for other in self.members.values()):
                    has_later.add(restarts)
                elif restarts not in has_later:
                    lost.add(message)
        return lost

    def outsiders(self) -> list[str]:
        """Return the nodes that were excluded from the latest view after a wrong suspicion, but are still running.

        The harness has to stop these nodes. Nodes that have left on request are not included. The list is empty unless
        the test has the default profile, which assumes a single primary partition.
        """
        if self._settings.profile != PRIMARY:
            return []
        latest = self._installed[max(self._installed)]
        once_in = {name for view in self._installed.values() for name in view.members}
        gone = (self.members[name] for name in self.running() if name in once_in and name not in latest.members)
        return [member.name for member in gone if member.is_doubted and not member.has_left]

    def outcomes(self) -> Iterator[tuple[str, str]]:
        """Yield the kind and the outcome of each request. A multicast is "ok" if any node has delivered it."""
        members = self.members.values()
        delivered = {message for member in members for message in member.delivered}
        for message, primitive in self._primitives.items():
            yield primitive, "ok" if message in delivered else "undelivered"
        for member in members:
            if member.contacts:
                yield "join", "ok" if member.view else "unanswered"
            if member.is_leaving:
                yield "leave", "ok" if member.has_left else "unanswered"
            for message in member.flushed:
                yield "flushed multicast", "ok" if message in member.safe else "unanswered"

    # -- What the nodes say ---------------------------------------------------------------------

    def record_output(self, name: str, output: MulticastOk | Deliver | Install | Safe | Left) -> None:
        """Record an output of the node ``name``. Raises Misbehaviour if the protocol does not allow that output now."""
        member = self.members[name]
        match output:
            case Deliver(message=message, sender=sender):
                if early := [m.name for m in self.members.values() if message in m.requested or message in m.forgotten]:
                    raise Misbehaviour(f"delivered {message} before {early[0]} began to multicast it (multicast_ok)")
                if message in self._primitives and message not in member.delivered:
                    self.delivered_ms = self.now_ms
                member.delivered.add(message)
                self._record("deliver", name, message=message, sender=sender)
            case MulticastOk(message=message):
                self._multicast(member, message)
            case Install():
                self._install(member, output)
            case Safe(message=message):
                member.safe.add(message)
                self._record("safe", name, message=message)
            case Left():
                if not member.is_leaving or member.has_left:
                    raise Misbehaviour("wrote left, but there is no leave to answer")
                member.has_left = True
                self._record("leave", name)
        if len(self.events) > RUN_EVENTS_MAX:
            raise Misbehaviour(f"floods the application: a run may have {RUN_EVENTS_MAX:,} events", is_costly=True)

    def excluded(self, name: str) -> None:
        """Record that a node reports its own exclusion from the group, and check that the exclusion has a cause."""
        member = self.members[name]
        if not self._settings.reaches("views"):
            raise Misbehaviour(f"wrote excluded, but the group never changes at the level {self._settings.level}")
        member.has_given_up = member.view is None
        has_cause = member.is_doubted or member.has_left or (member.view is None and not self._can_join(member))
        if not has_cause:
            self._breach(f"{name} says that it is excluded, but it was never suspected")

    def _multicast(self, member: Member, message: str) -> None:
        if message in member.forgotten:  # the node has stored the request
            # Until now it could have been lost in the restart, so later requests were free to begin.
            alike = [each for each, kind in self._primitives.items() if kind == member.forgotten[message]]
            for later in alike[alike.index(message) + 1 :]:
                if later in member.sent:
                    raise _out_of_order(later, message)
            member.requested = {message: member.forgotten.pop(message), **member.requested}
        if (primitive := member.requested.get(message)) is None:
            raise Misbehaviour(
                f'began to multicast "{message}" (multicast_ok), which it was not asked for, or has begun before'
            )
        first = next(each for each, kind in member.requested.items() if kind == primitive)
        if first != message:
            raise _out_of_order(message, first)
        del member.requested[message]
        member.sent[message] = member.view.id if member.view else 0
        self._record("multicast", member.name, message=message, primitive=primitive)

    def _install(self, member: Member, install: Install) -> None:
        view, before = install.view, member.view
        if not self._settings.reaches("views"):
            raise Misbehaviour(f"wrote install, but the group never changes at the level {self._settings.level}")
        if before is None:
            member.first_view = view.id
            self._take_state(member, install)
        self._check_accuracy(member, view)
        member.view = view
        self._installed.setdefault(view.id, view)
        told = {} if install.came_with is None else {"came_with": list(install.came_with)}
        self._record("install", member.name, view=_as_json(view), **told)
        if self._has_state and (before is None or not set(view.members) <= set(before.members)):
            state = " ".join(sorted(member.delivered, key=lambda message: (len(message), message)))
            self._record("state", member.name, view=view.id, state=f"{{{state}}}")

    def _take_state(self, joiner: Member, install: Install) -> None:
        if install.state is None and not install.state_lost:
            raise Misbehaviour('joined without a state: its first install needs "state", or "state_lost": true')
        joiner.delivered.update(install.state or ())
        members_with_state = [m for m in self.in_group() if not (m.is_doubted or m.is_leaving)]
        if install.state_lost and (joiner.is_doubted or not members_with_state):
            self._has_state = False
        elif install.state_lost and self._has_state:
            sentence = f"{joiner.name} says that the state is lost, but the member {members_with_state[0].name} has it"
            self.breaches.append(Breach("StatePreserved", sentence))

    def _check_accuracy(self, member: Member, view: View) -> None:
        if self._settings.level == "views":
            if view not in self.given:
                self._breach(f"{member.name} installs {view}, which is not one of the given views")
            elif member.view and view.id > member.view.id + 1:
                self._breach(f"{member.name} installs {view}, but has skipped {self.given[member.view.id]}")
            return
        for name in view.members:
            if name not in self.members:
                self._breach(f"{member.name} installs {view}, but there is no node {name}")
        for name in member.view.members if member.view else ():
            other = self.members.get(name)
            if other and other.is_running and not (name in view.members or other.is_doubted or other.is_leaving):
                self._breach(f"{member.name} installs {view}, which excludes {name}, but {name} was never suspected")

    def _breach(self, sentence: str) -> None:
        self.breaches.append(Breach("MembershipAccuracy", sentence))

    def _record(self, event: str, process: str, **fields: Any) -> None:
        self.events.append({"event": event, "process": process, **fields, "at_ms": self.now_ms})

    # -- Progress -------------------------------------------------------------------------------

    def is_progress_due(self, crashing: str = "") -> bool:
        """Return whether the harness may demand progress, which is so if the group cannot have lost its majority.

        The harness cannot see views that the nodes have agreed on but not yet installed, so it assumes the worst. Any
        node that was involved in a wrong suspicion may already be excluded, and any joiner may already be a member.

        Pass a node as ``crashing`` to get the answer that would hold if that node crashed now.
        """
        if not self._settings.reaches("membership"):
            return True
        views = [member.view for member in self.in_group() if member.view]
        if not views:
            return False
        oldest = min(views, key=lambda view: view.id)
        settled = {name for view in self._installed.values() if view.id <= oldest.id for name in view.members}
        voters = [m for name, m in self.members.items() if name in oldest.members or name not in settled]
        running = [m for m in voters if m.is_running and m.name != crashing]
        sure = [m for m in running if m.name in settled and not (m.is_doubted or m.is_leaving)]
        has_losses = any(m.has_crashed or m.has_given_up or m.name == crashing for m in voters)
        return not has_losses or len(sure) > len(voters) - len(running)

    def diverging_orders(self) -> tuple[int, Breach] | None:
        """Find the first point at which two members of one view deliver different ABCASTs at the same position.

        Return the index of that event and the violation, or None. Only members that must stay in the group are
        compared.

        Suppose that A delivers m1 first, and B delivers m2 first. Each must still deliver the other message, and can
        only do so in the wrong order. If they never do, the trace shows no violation of WeakTotalOrder, and the group
        would seem to be merely slow.
        """
        group = [member for member in self.in_group() if not (member.is_doubted or member.is_leaving)]
        orders: dict[str, list[tuple[int, str]]] = {name: [] for name in self.members}  # in the last view of each
        for number, event in enumerate(self.events):
            if event["event"] == "install":
                orders[event["process"]] = []
            elif event["event"] == "deliver" and self._primitives.get(event["message"]) in ("abcast", "uniform"):
                orders[event["process"]].append((number, event["message"]))
        found = []
        for one, other in (pair for pair in combinations(group, 2) if pair[0].view == pair[1].view):
            for place, (ours, theirs) in enumerate(zip(orders[one.name], orders[other.name], strict=False), 1):
                if ours[1] != theirs[1]:
                    sentence = f"ABCAST number {place} is {ours[1]} at {one.name}, but {theirs[1]} at {other.name}"
                    found.append((max(ours[0], theirs[0]), Breach("OneOrder", sentence)))
                    break
        return min(found, key=lambda each: each[0], default=None)

    def has_unfinished_work(self) -> bool:
        """Return whether the group still has unfinished work, such as a message that some member has not delivered.

        This examines the latest messages first, because that finds unfinished work soonest.
        """
        return next(self.debts(reversed), None) is not None

    def debts(self, order: Callable[[Any], Iterator[str]] = iter) -> Iterator[Breach]:
        """Yield a `Breach` for each thing that the group still has to do, such as a delivery or a view change.

        ``order`` is `iter` or `reversed`, and decides in which order the messages of each sender are examined.
        """
        group = self.in_group()
        if self._settings.reaches("views"):
            yield from (Breach("MembershipPrecision", sentence) for sentence in self._missing_views(group))
        for sender in self.members.values():
            is_bound = sender.is_running and not (sender.has_left and sender.is_doubted)
            for message in sender.requested if is_bound else ():
                yield Breach("MulticastLiveness", f"{sender.name} never begins to multicast {message} (multicast_ok)")
            for message in order(sender.sent):
                is_repeated = is_bound and message not in sender.in_doubt
                witness = "" if is_repeated else self._witness(message)
                if is_repeated or witness:
                    for member in group:
                        if message not in member.delivered and self._is_receiver(member, sender, sender.sent[message]):
                            sentence = f"{member.name} never delivers {message} of {sender.name}"
                            sentence += f", which {witness} has delivered" if witness else ""
                            yield Breach("MulticastLiveness", sentence, needs_relay=bool(witness))
            for message in sorted(sender.flushed - sender.safe) if sender.is_running and not sender.has_left else ():
                yield Breach("SafeLiveness", f"{sender.name} never reports {message} as safe")

    def _witness(self, message: str) -> str:
        """Return a node whose delivery of ``message`` obliges all other nodes to deliver the message too.

        This matters if the sender has crashed. Normally only the delivery by a running node counts. For a uniform
        multicast, the delivery by any node counts.

        The result is empty if there is no such node. It is always empty at the levels with view changes, where the
        views decide who must deliver a message.
        """
        if self._settings.reaches("views"):
            return ""
        is_uniform = self._primitives[message] == "uniform"
        binding = (member for member in self.members.values() if member.is_running or is_uniform)
        return next((member.name for member in binding if message in member.delivered), "")

    def _is_receiver(self, member: Member, sender: Member, view: int) -> bool:
        if self._settings.profile == PRIMARY or member is sender:
            return member.first_view <= view
        return member.view is not None and member.view.id == view  # the two may have been apart in an earlier one

    def _missing_views(self, group: list[Member]) -> Iterator[str]:
        names = [member.name for member in group]
        for member in map(self.members.__getitem__, self.running()):
            if member.view is None and not member.is_doubted and self._can_join(member):
                yield f"{member.name} never joins"
            elif member.is_leaving and not member.has_left:
                yield f"{member.name} never leaves"
        for member in group:
            assert member.view is not None
            if set(member.view.members) != set(names):
                yield f"{member.name} stays in {member.view}, although the running members are {', '.join(names)}"
        for one, other in pairwise(group):
            if one.view and other.view and one.view.id != other.view.id:
                yield f"{one.name} stays in {one.view}, and {other.name} in {other.view}"

    def _can_join(self, joiner: Member) -> bool:
        return any(m.name in joiner.contacts and not (m.is_doubted or m.is_leaving) for m in self.in_group())


def _out_of_order(later: str, earlier: str) -> Misbehaviour:
    return Misbehaviour(f"began the multicast of {later} before that of {earlier}, which was requested earlier")


def _as_json(view: View) -> dict[str, Any]:
    return {"id": view.id, "members": list(view.members)}
