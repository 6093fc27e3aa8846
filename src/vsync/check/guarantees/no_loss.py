"""The guarantees that no message is lost. Each has a checker with the name of its formula in VSProperties.

They all compare what processes have delivered when they leave a view: when they move to the next one, or leave the
group. A process that crashes may lack anything.

Spec: VSProperties, "Multicast". Paper: 2.4, 3.1, 3.4; names of Chockler, Keidar, Vitenberg, Group Communication
Specifications, ACM Computing Surveys 33(4), 2001.
"""

from abc import ABC, abstractmethod
from collections.abc import Iterable

import attrs

from vsync.check.guarantees.after_gap import gaps_before
from vsync.check.guarantees.past import (
    Delivery,
    Histories,
    Message,
    Move,
    Multicast,
    Observation,
    Process,
    ViewEnd,
    crash_in,
)
from vsync.check.guarantees.properties import Checker, Violation, at, guarantee
from vsync.traces.format import UNIFORM, Crashed, Installed, Left, ServiceEvent, ToldSafe, View
from vsync.traces.groups import MessageKey


@guarantee("VSProperties!VirtualSynchrony")
class VirtualSynchrony(Checker):
    """Processes that go together from one view to the next have delivered the same messages in the earlier one."""

    needs = ("install", "deliver")
    concerns = ("install",)
    unexercised = "no two processes go together from one view to the next"

    def __init__(self) -> None:
        super().__init__()
        self._moves: dict[object, Move] = {}  # by old and new view: the first move, to compare later ones with

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        move = now.move
        if move is None:
            return None
        other = self._moves.setdefault(move.way, move)
        if other is move:
            return None
        self.cases += 1
        if move.delivered.keys() == other.delivered.keys():
            return None
        odd = move.delivered.keys() ^ other.delivered.keys()
        having, lacking = (move, other) if odd & move.delivered.keys() else (other, move)
        delivery = min(
            (having.delivered[message] for message in odd & having.delivered.keys()),
            key=lambda candidate: candidate.event.line,
        )
        return self.violation(
            f"{having.process} and {lacking.process} go together from view {move.source.view.id} to "
            f"{move.target.view} ({at(having.target)} and {at(lacking.target)}), but only {having.process} "
            f"has delivered {delivery.message.id} in view {move.source.view.id}, at {at(delivery.event)}",
            now.event,
            having.source,
            having.target,
            lacking.source,
            lacking.target,
            delivery.event,
        )


@guarantee("VSProperties!Atomicity")
class Atomicity(Checker):
    """A process delivers its own multicasts of a view before it leaves that view."""

    needs = ("install", "multicast", "deliver")
    concerns = ("install", "leave")
    unexercised = "no process leaves a view in which it has multicast"

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        source = _left_view(now)
        if source is None:
            return None
        name = now.process.name
        sent = histories.sent[source.view.id].get(name, ())
        self.cases += bool(sent)
        lost = next((multicast for multicast in sent if name not in multicast.message.deliveries), None)
        if lost is None:
            return None
        return self.violation(
            f"{name} multicasts {lost.message.id} ({at(lost.event)}) in {lost.view} and leaves that view "
            f"({at(now.event)}) without having delivered it",
            now.event,
            source,
            lost.event,
            lost.installed,
        )

    def explained_by(self, histories: Histories) -> str:
        """Returns "SendingViewDelivery" if every sender has delivered its own messages eventually, and "" otherwise.

        In the first case no message is lost, and the real fault is that a message was delivered in a later view.
        """
        for name, process in histories.processes.items():
            left = max((place for place, event in process.ends if isinstance(event, Installed | Left)), default=0)
            for multicast in process.multicasts:
                if multicast.installed and multicast.place < left and name not in multicast.message.deliveries:
                    return ""
        return "SendingViewDelivery"


def _left_view(now: Observation) -> Installed | None:
    """Returns the install of the view that the event `now` ends, by installing the next view or by leaving the group.

    The result is None for any other event.
    """
    if now.move is not None:
        return now.move.source
    return now.installed if isinstance(now.event, Left) else None


@attrs.frozen(kw_only=True, eq=False)
class _Due:
    """A message that all members of a view must deliver before they leave that view.

    `shown` is the multicast or the delivery that places the message in the view.
    """

    message: Message
    shown: Multicast | Delivery


@attrs.frozen(eq=False)
class _StableReport:
    """An event that tells a process that a message is stable, with the view in which it happens.

    `ends` is the number of installs and leaves that the process had made before the event.
    """

    event: ToldSafe
    installed: Installed
    process: Process
    ends: int

    def has_since(self, member: str, view: View) -> bool:
        """Returns whether `member` was in every view that the notified process installed after `view`, up to this
        report.

        If so, the report that the message is stable must cover that member, too.

        Spec: VSProperties!Remaining.
        """
        installed = (event.view for _, event in self.process.ends[: self.ends] if isinstance(event, Installed))
        return member in self.installed.view.members and all(
            member in each.members for each in installed if each.id > view.id
        )


class _AllDeliver(Checker, ABC):
    """The base class for guarantees that require all members of a view to deliver certain messages before leaving the
    view.

    Such a message is called *due* in that view.
    """

    def __init__(self) -> None:
        super().__init__()
        self._due: dict[int, dict[View, dict[MessageKey, _Due]]] = {}
        """The messages that are due, by the number of a view and then by the view, since numbers may be shared."""
        self._gone: dict[tuple[str, int], list[ViewEnd]] = {}
        """By process and view number: where it has left that view. A message may become due after that."""

    @abstractmethod
    def _without_it(self, now: Observation, end: ServiceEvent, due: _Due) -> Violation:
        """Returns the violation to report when a member has left a view, by the event `end`, without delivering a due
        message.
        """

    def _becomes_due(self, now: Observation, due: _Due) -> Violation | None:
        """Records that all members of a view must deliver a message before they leave that view.

        Returns a violation if a member has already left the view without the message.
        """
        view = due.shown.view
        self._due.setdefault(view.id, {}).setdefault(view, {})[due.message.key] = due
        for member in view.members:
            for place, end in self._gone.get((member, view.id), ()):
                self.cases += 1
                if not due.message.is_delivered_by(member, place):
                    return self._without_it(now, end, due)
        return None

    def _leaves(self, now: Observation, source: Installed) -> Violation | None:
        """Records that a process leaves the view that `source` installed.

        Returns a violation if the process has not delivered a message that all members of that view must deliver.
        """
        name, place, view_id = now.process.name, now.process.ends[-1].place, source.view.id
        self._gone.setdefault((name, view_id), []).append(ViewEnd(place, now.event))
        for view, messages in self._due.get(view_id, {}).items():
            if name not in view.members:
                continue
            for due in messages.values():
                self.cases += 1
                if not due.message.is_delivered_by(name, place):
                    return self._without_it(now, now.event, due)
        return None


@guarantee("VSProperties!UniformAgreement")
class UniformAgreement(_AllDeliver):
    """If any process delivers a uniform ABCAST, all members of its view deliver it before they leave that view."""

    needs = ("install", "deliver")
    concerns = ("install", "leave", "deliver")
    unexercised = "no process leaves a view in which a uniform ABCAST was delivered"

    def __init__(self) -> None:
        super().__init__()
        self._delivered: set[tuple[MessageKey, View]] = set()

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        source, delivery = _left_view(now), now.delivery
        if source is not None:
            return self._leaves(now, source)
        if delivery is None or delivery.primitive != UNIFORM or (delivery.message.key, now.view) in self._delivered:
            return None
        self._delivered.add((delivery.message.key, now.view))
        return self._becomes_due(now, _Due(message=delivery.message, shown=delivery))

    def _without_it(self, now: Observation, end: ServiceEvent, due: _Due) -> Violation:
        return self.violation(
            f"{due.shown.event.process} delivers the uniform ABCAST {due.message.id} ({at(due.shown.event)}) in "
            f"{due.shown.view}, but {end.process} leaves that view ({at(end)}) without having delivered it",
            now.event,
            due.shown.event,
            due.shown.installed,
            end,
        )


@guarantee("VSProperties!SafeIndication")
class SafeIndication(_AllDeliver):
    """If a process is told that a message is stable, no member of its view leaves that view, or crashes, without the
    message. The exception is a member that crashes, and that the process had already seen leave when it was told.
    """

    needs = ("install", "deliver", "safe")
    concerns = ("install", "leave", "crash", "multicast", "belated", "deliver", "safe")
    unexercised = "no process leaves a view with a message that was reported as stable"

    def __init__(self) -> None:
        super().__init__()
        self._safe: dict[MessageKey, ToldSafe] = {}
        """The first report that each message is stable."""
        self._shown: dict[MessageKey, dict[View, Multicast | Delivery]] = {}
        """The first multicast or delivery of a message in each view."""
        self._lacking: _Due | None = None
        """The message that a member lacked when it left a view."""
        self._reports: dict[MessageKey, dict[tuple[View, str], _StableReport]] = {}
        """By message: the first reports that it is stable, by view and process."""

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        if isinstance(now.event, Crashed):
            return self._crashed(now, now.event, histories)
        return self._without_crash(now, histories) or self._reported_despite_crash(now, histories)

    def _without_crash(self, now: Observation, histories: Histories) -> Violation | None:
        """Returns the violation if a member has left a view without a message that is reported as stable."""
        source, shown = _left_view(now), now.delivery or now.multicast
        if source is not None:
            return self._leaves(now, source)
        if isinstance(now.event, ToldSafe) and now.told_safe is not None:
            return self._reported(now, now.event, now.told_safe, histories)
        if shown is None:
            return None
        first_in_view = self._shown.setdefault(shown.message.key, {}).setdefault(shown.view, shown)
        if first_in_view is not shown or shown.message.key not in self._safe:
            return None
        return self._becomes_due(now, _Due(message=shown.message, shown=shown))

    def _reported(self, now: Observation, event: ToldSafe, message: Message, histories: Histories) -> Violation | None:
        if now.installed is None and not gaps_before(event) and not _has_seen(event.process, message, histories):
            return self.violation(
                f"{event.process} is told that {message.id} is stable ({at(event)}), but it is in no view and has "
                "neither multicast nor delivered it",
                event,
            )
        if self._safe.setdefault(message.key, event) is event:
            for shown in self._shown.get(message.key, {}).values():
                violation = self._becomes_due(now, _Due(message=message, shown=shown))
                if violation is not None:
                    return violation
        return None

    def _reported_despite_crash(self, now: Observation, histories: Histories) -> Violation | None:
        """Returns the violation if a member has crashed without a message that was reported as stable in its view."""
        if isinstance(now.event, ToldSafe) and now.told_safe is not None and now.installed is not None:
            told = _StableReport(now.event, now.installed, now.process, len(now.process.ends))
            report = self._reports.setdefault(now.told_safe.key, {})
            if report.setdefault((now.view, now.process.name), told) is not told:
                return None
            return self._missed(now, now.told_safe, now.view.members, histories)
        shown = now.delivery or now.multicast
        if shown is None or shown.message.key not in self._reports:
            return None
        if self._shown[shown.message.key][shown.view] is not shown:
            return None
        return self._missed(now, shown.message, shown.view.members, histories)

    def _crashed(self, now: Observation, event: Crashed, histories: Histories) -> Violation | None:
        """Returns a violation if a process crashes without having delivered a message that was reported as stable in
        its view.
        """
        told = (histories.messages[key] for key in self._reports)
        return next(filter(None, (self._missed(now, each, (event.process,), histories) for each in told)), None)

    def _missed(
        self, now: Observation, message: Message, members: Iterable[str], histories: Histories
    ) -> Violation | None:
        """Returns a violation if one of `members` has crashed without delivering `message`, although it was reported as
        stable.

        A report does not count if the notified process had already installed a view without the crashed member.
        """
        lacking = [(member, crash_in(histories, member)) for member in members if member not in message.deliveries]
        crashes = {member: crash for member, crash in lacking if crash is not None}
        if not crashes:
            return None
        for report in self._reports.get(message.key, {}).values():
            for shown in self._shown.get(message.key, {}).values():
                for member, crash in crashes.items():
                    if member in shown.view.members and report.has_since(member, shown.view):
                        return self.violation(
                            f"{report.event.process} is told that {message.id} is stable ({at(report.event)}) in "
                            f"{report.installed.view}, but {member} crashes ({at(crash)}) without having delivered it",
                            now.event,
                            report.event,
                            report.installed,
                            shown.event,
                            shown.installed,
                            crash,
                        )
        return None

    def _without_it(self, now: Observation, end: ServiceEvent, due: _Due) -> Violation:
        self._lacking = due
        safe, shown = self._safe[due.message.key], due.shown
        does = "delivers" if isinstance(shown, Delivery) else "multicasts"
        return self.violation(
            f"{safe.process} is told that {due.message.id} is stable ({at(safe)}), which {shown.event.process} "
            f"{does} ({at(shown.event)}) in {shown.view}, but {end.process} leaves that view ({at(end)}) without "
            "having delivered it",
            now.event,
            safe,
            shown.event,
            shown.installed,
            end,
        )

    def explained_by(self, histories: Histories) -> str:
        """Returns "SendingViewDelivery" if the missing message was delivered, but only in other views than it was
        multicast in.

        Otherwise the result is "", and the violation is reported for this guarantee.
        """
        if self._lacking is None or not isinstance(self._lacking.shown, Multicast):
            return ""
        views = {delivery.view.id for delivery in self._lacking.message.deliveries.values()}
        return "SendingViewDelivery" if views and self._lacking.shown.view.id not in views else ""


def _has_seen(process: str, message: Message, histories: Histories) -> bool:
    """Says whether a process has multicast or delivered a message, in whichever group."""
    if histories.whole is not None:
        message = histories.whole.messages[message.key]
    return process in message.deliveries or any(multicast.sender == process for multicast in message.multicasts)
