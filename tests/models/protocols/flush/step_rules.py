"""The step rules of Flush, and what the rules of all multicast protocols share.

The rules follow one member. From its inputs they keep what it can know, and they ask of each of its actions and effects
whether that knowledge allows it. The member runs with ``recording``, so each action comes with the variables after it,
even an action that has no effect, such as forgetting a message.

The member may take enabled actions in any order, split or repeat a packet, and put more messages into one. It may also
put a step off until a timer fires, so a step is due only when none of its timers is running.

Spec: Flush.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Callable, Collection, Iterable, Mapping
from typing import Any, ClassVar

from attrs import frozen
from msgspec.structs import replace

from models.protocols.multicast.wording import Brief
from models.search.step_rules import WrongStep, owed, require, require_equal
from models.search.wording import filled
from vsync.actions import ActionTaken
from vsync.effects import CompleteFlush, Deliver, InstallView, RecordMulticast, Send, SetTimer
from vsync.messages import Close, Data, Flush, Handover, Message, Packet, Ready, messages_in
from vsync.types import Address, MessageId, View

Variables = Mapping[str, Any]
"""A snapshot."""


@frozen
class Sending:
    """A packet that the definition ``source`` calls for. It has the messages that may not be left out."""

    source: str
    packet: Packet
    to: frozenset[Address]


def heading(packet: Packet) -> object:
    """What identifies a packet, whichever copies of messages it has."""
    if isinstance(packet, Data):
        return packet.view, packet.message.id
    if isinstance(packet, Close | Handover):
        return type(packet), packet.view, packet.epoch
    return (Flush, packet.view) if isinstance(packet, Flush) else packet


def with_number(m: Message, number: int) -> Message:
    """A copy of an ABCAST with this number in the total order, or with none for 0."""
    return replace(m, stamp=replace(m.stamp, number=number))


class FlushRules:
    """Checks the steps of one member. The protocol above Flush adds when a message is deliverable, and when stable.

    Args:
        who: The member.
        snapshot: Returns its variables.
        views: The agreed views, by number.
        situations: Where to note the hard cases.
    """

    #: The module above Flush, the timer for its acknowledgements, and the greatest delay that it promises for them.
    module: ClassVar[str]
    timer: ClassVar[str]
    delay_ms_max: ClassVar[int]

    def __init__(
        self, who: Address, snapshot: Callable[[], Variables], views: Mapping[int, View], situations: set[str]
    ) -> None:
        self.who, self.snapshot, self.views, self.situations = who, snapshot, views, situations
        self.action = "Flush!React"  # the action that is being checked
        self.before = self.after = snapshot()  # the variables before and after it
        self.first = self.known = self.current = 0  # the numbers of its first, its last and its installed view
        self.members: tuple[Address, ...] = ()  # those of the installed view
        self.held: dict[MessageId, Message] = {}
        self.flushes: defaultdict[int, set[Address]] = defaultdict(set)  # by view: from whom it has Flush
        self.readies: defaultdict[int, set[Address]] = defaultdict(set)
        self.waiting: deque[tuple[Collection[Address] | None, str]] = deque()  # the lists and kinds of its requests
        self.sent = 0
        self.tickets: dict[int, int] = {}  # for each waiting call of flush: how many multicasts came before it
        self.timers: set[str] = set()
        self.is_timed = False  # whether its timer runs for deliveries that it has not acknowledged
        self.sendings: dict[object, Sending] = {}  # by heading: all that it may send, or send again
        self.unsent: dict[object, set[Address]] = {}  # by heading: who has yet to get that

    def check(self, method: str, arguments: tuple[Any, ...], effects: Iterable[object]) -> None:
        """Check what the member has done for an input. The rules learn the input by their method of the same name."""
        take_input = getattr(self, method)
        # A packet or a view counts from the action that takes it, which need not be the first.
        is_pending, has_acted = method in ("packet_received", "told"), False
        if not is_pending:
            take_input(*arguments)
        for effect in effects:
            if not isinstance(effect, ActionTaken):
                self.check_effect(effect)
                continue
            if has_acted:
                self.check_variables()
            self.action, self.before, has_acted = effect.name, self.after, True
            # Below Cbcast, an action of Flush records only the variables of Flush.
            self.after = {**self.before, **effect.variables} if effect.name.startswith("Flush!") else effect.variables
            if is_pending and effect.name.partition("!")[2].startswith(("Receive", "Discard", "Forward")):
                is_pending = False
                take_input(*arguments)
            self.check_action(effect.arguments)
        if has_acted:
            self.check_variables()
        if is_pending:
            self.before, self.after = self.after, self.snapshot()
            take_input(*arguments)
            self.check_variables()
        self.action = "Flush!React"
        if not self.timers:
            self.check_nothing_is_due()

    def reach(self, situation: str, is_reached: object = True) -> None:
        """Note a hard case."""
        if is_reached:
            self.situations.add(situation)

    # -- Inputs ---------------------------------------------------------------------------------

    def multicast(self, payload: str, to: Collection[Address] | None = None, kind: str = "cbcast") -> None:
        self.waiting.append((to, kind))

    def flush(self, ticket: int) -> None:
        self.tickets[ticket] = self.sent + len(self.waiting)

    def timer_fired(self, timer: str) -> None:
        self.timers.discard(timer)
        self.is_timed &= timer != self.timer

    def told(self, view: View, continuing: tuple[Address, ...]) -> None:
        self.reach("a view change begins during another", self.known > self.current)
        self.first, self.known = self.first or view.id, view.id
        if self.who in continuing:
            unstable = tuple(m for m in self.held.values() if m.view < view.id and not self.may_forget(m))
            self.reach("a flush carries a view that is not installed", any(m.view > self.current for m in unstable))
            self.flushes[view.id].add(self.who)
            self.must_send("Flush!Forward", continuing, Flush(view=view.id, unstable=unstable))

    def packet_received(self, q: Address, packet: Packet) -> None:
        if packet.view <= self.known and q not in self.views[self.known].members:
            self.reach("a packet of an excluded member arrives")
            sentence = "{} takes {} from {}, but must drop it, since it was told of view {} without that member"
            require_equal(
                "Flush!FromExcluded", self.after, self.before, sentence, self.who, Brief(packet), q, self.known
            )
        elif self.is_stale(packet):
            sentence = "{} takes {} from {}, but must ignore it, since it is itself in {}"
            require_equal(self.action, self.after, self.before, sentence, self.who, Brief(packet), q, self.where)
        else:
            sentence = "{} drops {} from {}, but may do so only if view {}, its last, is no older and lacks that member"
            is_taken = self.action != "Flush!Discard"
            require("Flush!FromExcluded", is_taken, sentence, self.who, Brief(packet), q, self.known)
            self.learn(q, packet)

    def is_stale(self, packet: Packet) -> bool:
        """Whether the module leaves all variables as they are for this packet."""
        if isinstance(packet, Flush | Ready):
            return packet.view <= self.current
        return isinstance(packet, Data) and packet.view < self.current

    def learn(self, q: Address, packet: Packet) -> None:
        """Note what a packet tells."""
        if isinstance(packet, Data | Flush):
            self.hold(messages_in(packet))
        if isinstance(packet, Flush | Ready):
            (self.flushes if isinstance(packet, Flush) else self.readies)[packet.view].add(q)

    def hold(self, messages: Iterable[Message]) -> None:
        for m in messages:
            if m.view >= self.current and (m.id not in self.held or m.stamp.number):
                self.held[m.id] = m

    # -- What the member knows ------------------------------------------------------------------

    @property
    def where(self) -> str:
        return f"view {self.current}"

    @property
    def is_blocked(self) -> bool:
        return not 0 < self.current == self.known

    def awaited_views(self) -> range:
        return range(max(self.first, self.current + 1), self.known + 1)

    def lacking(self, marks: Mapping[int, set[Address]], k: int) -> set[Address]:
        """The members that continue into view k, and whose Flush or Ready it lacks."""
        return set(self.views[k].members).intersection(self.views[k - 1].members if k > 1 else ()) - marks[k]

    def is_flushed(self) -> bool:
        return any(not self.lacking(self.readies, k) for k in self.awaited_views())

    def must_begin(self) -> bool:
        """Whether nothing keeps the next multicast from beginning."""
        return bool(self.waiting) and not self.is_blocked

    def own(self) -> list[Message]:
        return [m for m in self.held.values() if m.id.sender == self.who]

    def number(self, m: Message) -> int:
        """The number of a message in the total order, or 0 if the member does not know one."""
        return m.stamp.number

    def deliverables(self) -> list[Message]:
        """The messages that may be delivered now."""
        raise NotImplementedError

    def unconfirmed(self, m: Message) -> Collection[Address]:
        """The destinations of a message that are not known to have delivered it."""
        raise NotImplementedError

    def may_forget(self, m: Message) -> bool:
        return m.view == self.current and not self.unconfirmed(m)

    # -- Actions and effects --------------------------------------------------------------------

    def check_action(self, arguments: Mapping[str, Any]) -> None:
        """Check the guard of ``action``, unless its effect will be checked, and note which packets it must send."""
        if self.action == "Flush!Confirm":
            k = arguments["k"]
            sentence = "{} sends Ready for view {}, although it has sent no Flush for that view"
            require("Flush!Confirm", self.who in self.flushes[k], sentence, self.who, k)
            lacking = self.lacking(self.flushes, k)
            sentence = "{} sends Ready for view {}, but must first have the Flush of {}"
            require("Flush!Confirm", not lacking, sentence, self.who, k, lacking)
            self.readies[k].add(self.who)
            self.must_send("Flush!Confirm", self.views[k].members, Ready(view=k))

    def check_effect(self, effect: object) -> None:
        match effect:
            case Send():
                require("Flush!SendTo", effect.to, "{} sends {} to nobody", self.who, Brief(effect.packet))
                self.check_send(effect.to, effect.packet)
            case Deliver(message=Message() as m):
                is_held = m.id in self.held and m.view == self.current
                sentence = "{} delivers {} of view {} in view {}, but may deliver only what it holds of its own view"
                require("Flush!DeliverHeld", is_held, sentence, self.who, m.id, m.view, self.current)
                self.check_delivery(m)
            case RecordMulticast(message=Message() as m):
                sentence = "{} multicasts {} in view {}, but must wait until it has installed view {}"
                require("Flush!Blocked", not self.is_blocked, sentence, self.who, m.id, self.current, self.known)
                require(self.action, self.waiting, "{} multicasts {}, which nobody has asked for", self.who, m.id)
                self.waiting.popleft()
                self.sent += 1
                due = replace(m, id=MessageId(self.who, self.sent), view=self.current)
                require_equal(self.action, m, due, "{} gives its multicast a wrong identifier or view", self.who)
                self.check_multicast(m)
                self.held[m.id] = m
            case InstallView():
                self.check_install(effect.view)
            case SetTimer():
                self.check_timer(effect)
            case CompleteFlush():
                self.check_return(effect.ticket)

    def must_send(self, source: str, to: Iterable[Address], packet: Packet) -> None:
        """Note that an action calls for a packet to these members, except this one."""
        key, others = heading(packet), frozenset(to) - {self.who}
        self.sendings[key] = Sending(owed(source), packet, others)
        if others:
            self.unsent[key] = set(others)

    def check_send(self, to: tuple[Address, ...], packet: Packet) -> None:
        key = heading(packet)
        if (due := self.sendings.get(key)) is None:
            facts = [f"due is {Brief(self.sendings[other].packet)}" for other in self.unsent]
            sentence = filled("{} sends {} to {}, which no action calls for", (self.who, Brief(packet), to))
            raise WrongStep(self.action, sentence, facts)
        sentence = "{} sends {} to {}, but it is for {}"
        require(due.source, due.to.issuperset(to), sentence, self.who, Brief(packet), to, due.to)
        if self.unsent.get(key, set()).isdisjoint(to):
            return  # it repeats the packet
        self.check_copies(due, packet)
        self.unsent[key].difference_update(to)
        if not self.unsent[key]:
            del self.unsent[key]

    def check_copies(self, due: Sending, packet: Packet) -> None:
        """Check the messages in a packet that goes to a member for the first time."""
        copies = {m.id: m for m in messages_in(packet)}
        for m in messages_in(due.packet):
            if (copy := copies.get(m.id)) is None:
                sentence = "{} sends {} in {}, but must also put {} into it, which it holds and which is not stable"
                raise WrongStep(due.source, filled(sentence, (self.who, Brief(packet), self.where, Brief(m))))
            if copy != m and copy != with_number(m, self.number(m)):
                require_equal(due.source, copy, m, "{} sends {} with a wrong copy of {}", self.who, Brief(packet), m.id)

    def check_delivery(self, m: Message) -> None:
        """Check the delivery of a message of the view that the member holds."""
        raise NotImplementedError

    def check_multicast(self, m: Message) -> None:
        """Check the stamp of a new message, and note which packet it needs."""
        raise NotImplementedError

    def check_install(self, view: View) -> None:
        if not self.is_flushed():
            sentence = "{} installs view {}, although no flush is complete: for view {}, it lacks the Ready of {}"
            lacking = self.lacking(self.readies, self.known)
            raise WrongStep("Flush!MayInstall", filled(sentence, (self.who, view.id, self.known, lacking)))
        left = [m.id for m in self.deliverables()]
        require(self.action, not left, "{} installs view {}, but must first deliver {}", self.who, view.id, left)
        due = self.views[self.awaited_views()[0]]
        require_equal("Flush!Advance", view, due, "{} installs another view than its next, {}", self.who, due.id)
        self.reach("a later flush completes a view", self.lacking(self.readies, view.id))
        self.current, self.members, self.is_timed = view.id, view.members, False
        self.held = {id: m for id, m in self.held.items() if m.view >= view.id}
        self.flushes.pop(view.id, None)
        kept = [mark for mark in self.after["flushes"] + self.after["readies"] if mark[1] <= view.id]
        require("Flush!Advance", not kept, "{} installs view {}, but keeps the marks {}", self.who, view.id, kept)

    def check_timer(self, timer: SetTimer) -> None:
        self.timers.add(timer.timer)
        if timer.timer == self.timer:
            source, is_in_time = f"{self.module}Machine", 0 <= timer.min_ms <= timer.max_ms <= self.delay_ms_max
            sentence = "{} will acknowledge after {} to {} ms, but must do so within {} ms"
            require(source, is_in_time, sentence, self.who, timer.min_ms, timer.max_ms, self.delay_ms_max)
            sentence = "{} restarts its running timer, and so may put off its acknowledgement beyond {} ms"
            require(source, not self.is_timed, sentence, self.who, self.delay_ms_max)
            self.is_timed = True

    def check_return(self, ticket: int) -> None:
        source, count = f"{self.module}!Flushed", self.tickets.pop(ticket, None)
        if count is None or count > self.sent:
            raise WrongStep(source, f"flush {ticket} returns at {self.who} twice, or before earlier multicasts begin")
        for m in self.own():
            sentence = "flush {} returns at {}, but must wait until {} are known to have delivered {}"
            lacking = m.id.number <= count and self.unconfirmed(m)
            require(source, not lacking, sentence, ticket, self.who, lacking, m.id)

    # -- After an action, and after an input ----------------------------------------------------

    def check_variables(self) -> None:
        """The member holds what it has got, except for what it may forget."""
        held, received = {str(id): m for id, m in self.held.items()}, self.after["received"]
        if held.keys() == set(received):
            return
        extra = [id for id in received if id not in held]
        sentence = "{} holds {} in {}, but must drop what is of an earlier view or epoch"
        require(self.action, not extra, sentence, self.who, extra, self.where)
        forgotten = [m for id, m in held.items() if id not in received]
        for m in forgotten:
            if not self.may_forget(m):
                sentence = "{}, which is in {}, does not keep {}, although {}"
                raise WrongStep(self.action, filled(sentence, (self.who, self.where, Brief(m), self.why_needed(m))))
        for m in forgotten:
            self.forget(m.id)

    def why_needed(self, m: Message) -> str:
        if m.view > self.current:
            return f"that message is of view {m.view}, which is yet to come"
        return filled("{} are not known to have delivered it", (self.unconfirmed(m),))

    def forget(self, id: MessageId) -> None:
        del self.held[id]

    def check_nothing_is_due(self) -> None:
        """During a view change, only the steps for the latest view are due, since those complete all others."""
        for key, to in self.unsent.items():
            due = self.sendings[key]
            raise WrongStep(due.source, filled("{} does not send {} to {}", (self.who, Brief(due.packet), to)))
        if not self.is_blocked:
            self.check_nothing_is_due_in_the_view()
        elif k := self.known:
            is_due = self.who in self.flushes[k] - self.readies[k] and not self.lacking(self.flushes, k)
            sentence = "{} has got Flush for view {} from all that continue, but sends no Ready"
            require("Flush!Confirm", not is_due, sentence, self.who, k)
            sentence = "{} has got Ready for view {} from all that continue, but stays in {}"
            require("Flush!MayInstall", self.lacking(self.readies, k), sentence, self.who, k, self.where)

    def check_nothing_is_due_in_the_view(self) -> None:
        who, module = self.who, self.module
        due = [m.id for m in self.deliverables()]
        require(f"{module}!Deliver", not due, "{} does not deliver {}, although it has delivered all causes", who, due)
        stable = [m.id for m in self.held.values() if self.must_forget(m)]
        require(f"{module}!Forget", not stable, "{} keeps {}, although it has heard that they are stable", who, stable)
        sentence = "{} does not begin its next multicast, which has nothing left to wait for"
        require(f"{module}!Multicast", not self.must_begin(), sentence, who)
        for ticket, count in self.tickets.items():
            must_wait = self.sent < count or any(m.id.number <= count for m in self.own())
            sentence = "flush {} does not return at {}, although its earlier multicasts are stable"
            require(f"{module}!Flushed", must_wait, sentence, ticket, who)

    def must_forget(self, m: Message) -> bool:
        return self.may_forget(m)
