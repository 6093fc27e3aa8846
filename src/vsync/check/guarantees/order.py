"""The guarantees about the order of deliveries. Each has a checker with the name of its formula in VSProperties.

For each process, a checker keeps a summary that says in constant time (or in the size of the group) whether an event
can break the guarantee. Only then does the checker search the histories for the contradicting events, and that search
decides. So the summary may be inexact when a trace is also wrong in other ways, and still no event is misreported.

"Reliable" means that no message is skipped. In this module, a *gap* is such a skipped message, and not a loss in a log.
A gap is detected when a process leaves a view, by installing another, leaving the group or crashing. The process has
then delivered a message of that view, but not an earlier message that must come with it. No process needs the messages
of a view that it was never in: a new member may get a message whose predecessors were sent before it joined.

Spec: VSProperties, "Order". Paper: 3.1 (CBCAST); Chockler, Keidar, Vitenberg 2001, section 6.
"""

from collections import defaultdict
from collections.abc import Iterator
from itertools import islice
from typing import Final

from vsync.check.guarantees.past import (
    Delivery,
    Histories,
    Message,
    Multicast,
    Observation,
    Past,
    Process,
    add_past,
)
from vsync.check.guarantees.properties import Checker, Violation, at, guarantee
from vsync.traces.format import ABCAST, CBCAST, GBCAST, UNIFORM, ServiceEvent

_ALL: Final = (CBCAST, ABCAST, GBCAST)
_ORDERED_WITH: Final = {
    CBCAST: (CBCAST, GBCAST),
    ABCAST: (ABCAST, GBCAST),
    UNIFORM: (ABCAST, GBCAST),
    GBCAST: _ALL,
}
"""By primitive: the primitives whose messages are ordered with its own. GBCASTs are ordered with all messages."""


def _kind(multicast: Multicast) -> str:
    """Returns the primitive of `multicast`, but counts a uniform ABCAST as an ABCAST."""
    primitive = multicast.event.primitive
    return ABCAST if primitive == UNIFORM else primitive


@guarantee("VSProperties!FIFO")
class FIFO(Checker):
    """Messages of one sender and one primitive are delivered in the order in which it multicast them."""

    needs = ("multicast", "deliver")
    concerns = ("belated", "deliver")
    unexercised = "no process delivers two messages of one sender"
    across_groups = True

    def __init__(self) -> None:
        super().__init__()
        self._latest: dict[tuple[str, str, str], int] = {}
        """By receiver, sender and primitive: the highest number among the multicasts that were delivered."""

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        if now.delivery is not None:
            return self._delivered(now, now.delivery)
        if now.multicast is not None and now.belated:
            return self._multicast_afterwards(now, now.multicast, histories)
        return None

    def _delivered(self, now: Observation, delivery: Delivery) -> Violation | None:
        for multicast in delivery.message.multicasts:
            receiver, sender = now.process.name, multicast.sender
            latest = max(
                self._latest.get((receiver, sender, kind), 0) for kind in _ORDERED_WITH[multicast.event.primitive]
            )
            self.cases += any((receiver, sender, kind) in self._latest for kind in _ALL)
            if latest > multicast.number:  # the summary only says that a later one may have been delivered
                for earlier in now.process.deliveries:
                    for after in _others(earlier, multicast):
                        if after.number > multicast.number:
                            return self._out_of_order(now.event, multicast, delivery, after, earlier)
            own = (receiver, sender, _kind(multicast))
            self._latest[own] = max(self._latest.get(own, 0), multicast.number)
        return None

    def _multicast_afterwards(self, now: Observation, multicast: Multicast, histories: Histories) -> Violation | None:
        """Checks the deliveries of a message whose multicast appears only now in the trace.

        Those deliveries could not be checked earlier, because the position of the message in its sender's order was
        unknown.
        """
        for name, first in multicast.message.deliveries.items():
            for later in histories.processes[name].deliveries:
                for before in _others(later, multicast):
                    if later.place > first.place:
                        return self._out_of_order(now.event, before, later, multicast, first)
            self._latest[name, multicast.sender, _kind(multicast)] = multicast.number
        return None

    def _out_of_order(
        self,
        now: ServiceEvent,
        first: Multicast,
        last_delivered: Delivery,
        second: Multicast,
        delivered: Delivery,
    ) -> Violation:
        return self.violation(
            f"{first.sender} multicasts {first.message.id} ({at(first.event)}) before {second.message.id} "
            f"({at(second.event)}), but {delivered.event.process} delivers {second.message.id} "
            f"({at(delivered.event)}) before {first.message.id} ({at(last_delivered.event)})",
            now,
            first.event,
            second.event,
            delivered.event,
            last_delivered.event,
        )


def _others(delivery: Delivery, of: Multicast) -> Iterator[Multicast]:
    """Yields the multicasts of the message in `delivery` that FIFO order relates to the multicast `of`.

    These have the same sender as `of`, and a primitive that is ordered with it. Nothing is yielded if both are about
    the same message.
    """
    if delivery.message is not of.message:
        for multicast in delivery.message.multicasts:
            if multicast.sender == of.sender and _kind(multicast) in _ORDERED_WITH[of.event.primitive]:
                yield multicast


@guarantee("VSProperties!ReliableFIFO")
class ReliableFIFO(Checker):
    """A process that delivers a message also delivers its sender's earlier messages of the same view."""

    needs = ("install", "multicast", "deliver")
    concerns = ("install", "leave", "crash", "belated", "deliver")
    unexercised = "no process leaves a view after delivering a message that was not its sender's first there"

    def __init__(self) -> None:
        super().__init__()
        self._reached: defaultdict[str, dict[tuple[str, int], Multicast]] = defaultdict(dict)
        """For each process: the last message of each sender and view that it delivered since it last left a view."""
        self._complete: dict[tuple[str, str, int], int] = {}
        """By receiver, sender and view: how many of the first multicasts are known to be delivered without a gap."""

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        if now.delivery is not None:
            for multicast in now.delivery.message.multicasts:
                self._reach(now.process.name, multicast)
        elif now.ends:
            return self._done(now, histories)
        elif now.multicast is not None and now.belated:
            return self._multicast_afterwards(now.multicast, histories)
        return None

    def _reach(self, process: str, multicast: Multicast) -> None:
        reached = self._reached[process]
        last = reached.get((multicast.sender, multicast.view.id))
        if last is None or last.number < multicast.number:
            reached[multicast.sender, multicast.view.id] = multicast

    def _done(self, now: Observation, histories: Histories) -> Violation | None:
        """Returns a violation if the process that now leaves a view has skipped a message.

        A message is skipped if the process has delivered a later message of the same sender and view.
        """
        name = now.process.name
        for (sender, view_id), last in self._reached.pop(name, {}).items():
            if not now.process.was_in(view_id, now.process.place):
                # The process may still install that view, and the gap counts then. 0 stands for no view.
                if view_id:
                    self._reached[name][sender, view_id] = last
                continue
            sent = histories.sent[view_id][sender]
            complete = self._complete.get((name, sender, view_id), 0)
            self.cases += sent[0] is not last
            while complete < len(sent) and sent[complete].number < last.number:
                if name not in sent[complete].message.deliveries:
                    delivery = last.message.deliveries[name]
                    return self._skipped(now.event, now.event, sent[complete], last, delivery)
                complete += 1
            self._complete[name, sender, view_id] = complete
        return None

    def _multicast_afterwards(self, multicast: Multicast, histories: Histories) -> Violation | None:
        for name, delivery in multicast.message.deliveries.items():
            end = histories.processes[name].end_after(delivery.place, multicast.view.id)
            if end is None:
                self._reach(name, multicast)
                continue
            for before in histories.sent[multicast.view.id][multicast.sender]:
                if before is not multicast and not before.message.is_delivered_by(name, end.place):
                    return self._skipped(multicast.event, end.event, before, multicast, delivery)
        return None

    def _skipped(
        self, now: ServiceEvent, end: ServiceEvent, skipped: Multicast, last: Multicast, delivery: Delivery
    ) -> Violation:
        return self.violation(
            f"{skipped.sender} multicasts {skipped.message.id} ({at(skipped.event)}) before "
            f"{last.message.id} ({at(last.event)}) in view {last.view.id}, but {end.process} leaves that "
            f"view at {at(end)} having delivered {last.message.id} ({at(delivery.event)}) and not "
            f"{skipped.message.id}",
            now,
            end,
            skipped.event,
            last.event,
            delivery.event,
        )


@guarantee("VSProperties!Causal")
class Causal(Checker):
    """A message is delivered after all messages of its primitive that may have caused it."""

    needs = ("multicast", "deliver")
    concerns = ("belated", "deliver")
    unexercised = "no process delivers a message that may have been caused by another"
    across_groups = True

    def __init__(self) -> None:
        super().__init__()
        self._causes: defaultdict[tuple[str, str], Past] = defaultdict(dict)
        """By receiver and primitive: the union of the causal pasts of the delivered messages."""

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        if now.delivery is not None:
            return self._delivered(now, now.delivery, histories)
        if now.multicast is not None and now.belated:
            return self._multicast_afterwards(now.multicast, histories)
        return None

    def _delivered(self, now: Observation, delivery: Delivery, histories: Histories) -> Violation | None:
        receiver, message = now.process.name, delivery.message
        kinds = {kind for multicast in message.multicasts for kind in self._ordered_with(multicast)}
        if any(message.within(self._causes[receiver, kind]) for kind in kinds):
            for earlier in now.process.deliveries:
                effect = self._effect(earlier, message)
                if effect is not None:
                    return self._out_of_order(now.event, message, delivery, effect, earlier, histories)
        for multicast in message.multicasts:
            self.cases += multicast.caused
            add_past(self._causes[receiver, _kind(multicast)], multicast)
        return None

    def _multicast_afterwards(self, multicast: Multicast, histories: Histories) -> Violation | None:
        message = multicast.message
        for name, first in message.deliveries.items():
            deliveries = histories.processes[name].deliveries
            last = max(place for place, delivery in enumerate(deliveries) if delivery.message is message)
            for place, delivery in enumerate(deliveries):
                cause = delivery.message
                if cause is message or not cause.multicasts:
                    continue
                if delivery.place > first.place and self._causes_it(cause, multicast):
                    return self._out_of_order(multicast.event, cause, delivery, multicast, first, histories)
                effect = self._effect(delivery, message)
                if place < last and effect is not None:
                    return self._out_of_order(multicast.event, message, deliveries[last], effect, delivery, histories)
            add_past(self._causes[name, _kind(multicast)], multicast)
        return None

    def _ordered_with(self, multicast: Multicast) -> tuple[str, ...]:
        """Returns the primitives whose messages must be delivered in causal order relative to `multicast`."""
        return _ORDERED_WITH[multicast.event.primitive]

    def _causes_it(self, cause: Message, effect: Multicast) -> bool:
        """Returns whether causal order requires the message `cause` to be delivered before the message of `effect`.

        This is so if `cause` may have caused `effect`, and their primitives are ordered with each other.
        """
        return cause.within(effect.past) and any(
            _kind(effect) in self._ordered_with(multicast) for multicast in cause.multicasts
        )

    def _effect(self, delivery: Delivery, cause: Message) -> Multicast | None:
        """Returns the multicast of the delivered message if `cause` may have caused it, else None."""
        if delivery.message is cause:
            return None
        return next((effect for effect in delivery.message.multicasts if self._causes_it(cause, effect)), None)

    def _out_of_order(
        self,
        now: ServiceEvent,
        cause: Message,
        last_delivered: Delivery,
        effect: Multicast,
        delivered: Delivery,
        histories: Histories,
    ) -> Violation:
        chain = histories.chain(cause, effect)
        return self.violation(
            f"{cause.id} ({at(cause.multicasts[0].event)}) may have caused {effect.message.id} "
            f"({at(effect.event)}), but {delivered.event.process} delivers {effect.message.id} "
            f"({at(delivered.event)}) before {cause.id} ({at(last_delivered.event)})",
            now,
            *chain,
            delivered.event,
            last_delivered.event,
        )


@guarantee("VSProperties!CausalAcrossPrimitives")
class CausalAcrossPrimitives(Causal):
    """A message is delivered after everything that may have caused it, be it a CBCAST or an ABCAST."""

    if_promised = True

    def _ordered_with(self, multicast: Multicast) -> tuple[str, ...]:
        return _ALL


@guarantee("VSProperties!ReliableCausal")
class ReliableCausal(Checker):
    """A process that delivers a message also delivers all messages of the same view that may have caused it."""

    needs = ("install", "multicast", "deliver")
    concerns = ("install", "leave", "crash", "belated", "deliver")
    unexercised = "no process leaves a view after delivering a message that may have been caused by another"

    def __init__(self) -> None:
        super().__init__()
        self._causes: defaultdict[str, Past] = defaultdict(dict)
        """For each process: everything that may have caused its deliveries so far."""
        self._views: defaultdict[str, dict[int, bool]] = defaultdict(dict)
        """By process and view of the multicast: whether a message delivered since the last view change has a cause."""
        self._complete: dict[tuple[str, str, int], int] = {}
        """By receiver, sender and view: how many of the first multicasts are known to be delivered without a gap."""

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        if now.delivery is not None:
            for multicast in now.delivery.message.multicasts:
                self._add_causes(now.process.name, multicast)
        elif now.ends:
            return self._done(now, histories)
        elif now.multicast is not None and now.belated:
            return self._multicast_afterwards(now.multicast, histories)
        return None

    def _add_causes(self, process: str, multicast: Multicast) -> None:
        views, view_id = self._views[process], multicast.view.id
        views[view_id] = multicast.caused or views.get(view_id, False)
        add_past(self._causes[process], multicast)

    def _done(self, now: Observation, histories: Histories) -> Violation | None:
        """Returns a violation if the process that now leaves a view has delivered a message, but not one of its causes.

        Only causes that were multicast in the same view as the message count.
        """
        causes = self._causes[now.process.name]
        for view_id, caused in self._views.pop(now.process.name, {}).items():
            if not now.process.was_in(view_id, now.process.place):
                # The process may still install that view, and the gap counts then. 0 stands for no view.
                if view_id:
                    self._views[now.process.name][view_id] = caused
                continue
            self.cases += caused
            for skipped in self._gaps(now.process, view_id, causes, histories):
                for delivery in now.process.deliveries:
                    for effect in delivery.message.multicasts:
                        if effect.view.id == view_id and skipped.message.within(effect.past):
                            return self._skipped(now.event, now.event, skipped, effect, delivery, histories)
        return None

    def _gaps(self, process: Process, view_id: int, causes: Past, histories: Histories) -> Iterator[Multicast]:
        """Yields the multicasts in view number `view_id` that `process` has skipped.

        These are the multicasts that it has not delivered, although they are in `causes`, the causal past of its
        deliveries.
        """
        name = process.name
        for sender, sent in histories.sent[view_id].items():
            count = causes.get((sender, False), 0)
            complete = self._complete.get((name, sender, view_id), 0)
            while complete < len(sent) and sent[complete].number <= count:
                if name not in sent[complete].message.deliveries:
                    break
                complete += 1
            self._complete[name, sender, view_id] = complete
            for multicast in islice(sent, complete, None):
                if multicast.number > count:
                    break
                if name not in multicast.message.deliveries:
                    yield multicast
        # A faulty trace may give a message several positions in the vector clocks. Such a message can be among the
        # causes through another position than its sender's, and the loop above then misses it.
        for message in histories.irregular:
            if name not in message.deliveries and message.within(causes):
                yield from (multicast for multicast in message.multicasts if multicast.view.id == view_id)

    def _multicast_afterwards(self, multicast: Multicast, histories: Histories) -> Violation | None:
        for name, delivery in multicast.message.deliveries.items():
            if histories.processes[name].end_after(delivery.place, multicast.view.id) is None:
                self._add_causes(name, multicast)
        view_id = multicast.view.id
        of_view = [sent for all_sent in histories.sent[view_id].values() for sent in all_sent]
        pairs = [(cause, multicast) for cause in of_view if cause.message.within(multicast.past)]
        pairs += [(multicast, effect) for effect in of_view if multicast.message.within(effect.past)]
        for cause, effect in pairs:
            for name, delivery in effect.message.deliveries.items():
                end = histories.processes[name].end_after(delivery.place, view_id)
                if end is not None and not cause.message.is_delivered_by(name, end.place):
                    return self._skipped(multicast.event, end.event, cause, effect, delivery, histories)
        return None

    def _skipped(
        self,
        now: ServiceEvent,
        end: ServiceEvent,
        cause: Multicast,
        effect: Multicast,
        delivery: Delivery,
        histories: Histories,
    ) -> Violation:
        return self.violation(
            f"{cause.message.id} ({at(cause.event)}) may have caused {effect.message.id} "
            f"({at(effect.event)}) in view {effect.view.id}, but {end.process} leaves that view "
            f"at {at(end)} having delivered {effect.message.id} ({at(delivery.event)}) and not "
            f"{cause.message.id}",
            now,
            end,
            *histories.chain(cause.message, effect),
            delivery.event,
        )
