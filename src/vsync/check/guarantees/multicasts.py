"""The guarantees about single multicasts. Each has a checker with the name of its formula in VSProperties.

Spec: VSProperties, "Multicast". Paper: 2.4, 4; names of Chockler, Keidar, Vitenberg, Group Communication
Specifications, ACM Computing Surveys 33(4), 2001.
"""

from vsync.check.guarantees.past import Delivery, Histories, Multicast, Observation
from vsync.check.guarantees.properties import Checker, Violation, at, guarantee
from vsync.traces.format import Installed, Left, ServiceEvent, Unsent, View


@guarantee("VSProperties!DeliveryIntegrity")
class DeliveryIntegrity(Checker):
    """Every message is multicast before it is delivered. One that is addressed to processes reaches only these."""

    needs = ("multicast", "deliver")
    concerns = ("deliver",)
    unexercised = "nothing is delivered"
    across_groups = True

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        if now.delivery is None or isinstance(now.event, Unsent):
            return None
        self.cases += 1
        if now.misdelivered:
            multicast = now.delivery.message.multicasts[0]
            return self.violation(
                f"{now.process.name} delivers {now.delivery.message.id} at {at(now.event)}, "
                f"but {multicast.sender} has multicast it only to other processes at {at(multicast.event)}",
                now.event,
                multicast.event,
            )
        if now.delivery.message.multicasts:
            return None
        return self.violation(
            f"{now.process.name} delivers {now.delivery.message.id} at {at(now.event)}, "
            "but nobody can have multicast it before",
            now.event,
        )


@guarantee("VSProperties!NoDuplication")
class NoDuplication(Checker):
    """A message is multicast once, and delivered at most once by each process."""

    needs = ()
    concerns = ("multicast", "deliver")
    unexercised = "nothing is multicast or delivered"
    across_groups = True

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        if now.multicast is not None:
            self.cases += 1
            message = now.multicast.message
            if len(message.multicasts) == 1:
                return None
            first = message.multicasts[0]
            return self.violation(
                f"{now.process.name} multicasts {message.id} at {at(now.event)}, "
                f"but {first.sender} has multicast it at {at(first.event)}",
                now.event,
                first.event,
            )
        if now.delivery is not None:
            self.cases += 1
            earlier = now.delivery.message.deliveries[now.process.name]
            if earlier is now.delivery:
                return None
            return self.violation(
                f"{now.process.name} delivers {now.delivery.message.id} at {at(now.event)}, "
                f"but it has delivered it at {at(earlier.event)}",
                now.event,
                earlier.event,
            )
        return None


@guarantee("VSProperties!SenderIntegrity")
class SenderIntegrity(Checker):
    """The sender that a receiver is told is the process that multicast the message."""

    needs = ("multicast", "deliver")
    concerns = ("belated", "deliver")
    unexercised = "no delivery of a multicast message names the sender"
    across_groups = True

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        if now.delivery is not None:
            for multicast in now.delivery.message.multicasts:
                if self._forged(multicast, now.delivery):
                    return self._other_sender(now, multicast, now.delivery)
        elif now.multicast is not None and now.belated:
            for delivery in (*now.multicast.message.deliveries.values(), *now.multicast.message.repeated):
                if self._forged(now.multicast, delivery):
                    return self._other_sender(now, now.multicast, delivery)
        return None

    def _forged(self, multicast: Multicast, delivery: Delivery) -> bool:
        self.cases += delivery.event.sender is not None
        return delivery.event.sender not in (None, multicast.sender)

    def _other_sender(self, now: Observation, multicast: Multicast, delivery: Delivery) -> Violation:
        return self.violation(
            f"{delivery.event.process} is told that {multicast.message.id} is from {delivery.event.sender} "
            f"({at(delivery.event)}), but {multicast.sender} has multicast it ({at(multicast.event)})",
            now.event,
            multicast.event,
            delivery.event,
        )


@guarantee("VSProperties!SendingViewDelivery")
class SendingViewDelivery(Checker):
    """A message is delivered in the view in which it was multicast."""

    needs = ("install", "multicast", "deliver")
    concerns = ("belated", "deliver")
    unexercised = "no message that was multicast is delivered"

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        if now.delivery is not None:
            message, view = now.delivery.message, now.view
            self.cases += bool(message.multicasts)
            for multicast in message.multicasts:
                if multicast.view.id != view.id:
                    return self._in_different_views(now, now.event, now.installed, multicast)
        elif now.multicast is not None and now.belated:
            for delivery in (*now.multicast.message.deliveries.values(), *now.multicast.message.repeated):
                self.cases += 1
                if delivery.view.id != now.view.id:
                    return self._in_different_views(now, delivery.event, delivery.installed, now.multicast)
        return None

    def _in_different_views(
        self, now: Observation, delivered: ServiceEvent, installed: Installed | None, multicast: Multicast
    ) -> Violation:
        view = installed.view.id if installed else None
        return self.violation(
            f"{delivered.process} delivers {multicast.message.id} at {at(delivered)} in {_numbered(view)}, "
            f"but {multicast.sender} has multicast it at {at(multicast.event)} "
            f"in {_numbered(multicast.view.id)}",
            now.event,
            delivered,
            installed,
            multicast.event,
            multicast.installed,
        )


@guarantee("VSProperties!SameViewDelivery")
class SameViewDelivery(Checker):
    """All processes that deliver a message deliver it in the same view."""

    needs = ("install", "deliver")
    concerns = ("deliver",)
    unexercised = "no message is delivered more than once"

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        if now.delivery is None:
            return None
        message = now.delivery.message
        first = next(iter(message.deliveries.values()))
        if first is now.delivery:
            return None
        self.cases += 1
        if first.view.id == now.view.id:
            return None
        return self.violation(
            f"{now.process.name} delivers {message.id} at {at(now.event)} in {_numbered(now.view.id)}, but "
            f"{first.event.process} has delivered it at {at(first.event)} in {_numbered(first.view.id)}",
            now.event,
            now.installed,
            first.event,
            first.installed,
        )


@guarantee("VSProperties!CleanFailure")
class CleanFailure(Checker):
    """A message is not delivered in a later view that excludes its sender."""

    needs = ("install", "multicast", "deliver")
    concerns = ("install", "leave", "belated", "deliver")
    unexercised = "nothing is delivered in a view that has excluded a member"

    def __init__(self) -> None:
        super().__init__()
        self._earliest: dict[str, int] = {}
        """By process: the number of the first view that had it as a member."""
        self._excluding: dict[View, bool] = {}
        """By view: whether it lacks a member of an earlier view."""
        self._within: set[str] = set()
        """The processes that are in a view that lacks an earlier member."""

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        if isinstance(now.event, Installed):
            self._installed(now.process.name, now.view)
        elif isinstance(now.event, Left):
            self._within.discard(now.process.name)
        elif now.delivery is not None:
            self.cases += now.process.name in self._within
            for multicast in now.delivery.message.multicasts:
                if _heard_too_late(multicast, now.delivery):
                    return self._too_late(now, multicast, now.delivery)
        elif now.multicast is not None and now.belated:
            for delivery in (*now.multicast.message.deliveries.values(), *now.multicast.message.repeated):
                if _heard_too_late(now.multicast, delivery):
                    return self._too_late(now, now.multicast, delivery)
        return None

    def _installed(self, process: str, view: View) -> None:
        if view not in self._excluding:
            earlier = (name for name, first in self._earliest.items() if first < view.id)
            self._excluding[view] = not all(map(set(view.members).__contains__, earlier))
            for name in view.members:
                self._earliest[name] = min(view.id, self._earliest.get(name, view.id))
        if self._excluding[view]:
            self._within.add(process)
        else:
            self._within.discard(process)

    def _too_late(self, now: Observation, multicast: Multicast, delivery: Delivery) -> Violation:
        return self.violation(
            f"{multicast.sender} multicasts {multicast.message.id} ({at(multicast.event)}) in view "
            f"{multicast.view.id}, but {delivery.event.process} delivers it ({at(delivery.event)}) in "
            f"{delivery.view}, which has excluded {multicast.sender}",
            now.event,
            multicast.event,
            multicast.installed,
            delivery.event,
            delivery.installed,
        )


def _heard_too_late(multicast: Multicast, delivery: Delivery) -> bool:
    """Says whether a message is delivered in a later view that excludes its sender."""
    return 0 < multicast.view.id < delivery.view.id and multicast.sender not in delivery.view.members


def _numbered(view_id: int | None) -> str:
    return f"view {view_id}" if view_id else "no view"
