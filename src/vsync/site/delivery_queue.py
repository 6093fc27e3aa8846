"""The delivery queue: keeps all that a process sees consistent while it waits for the state of a group.

A process that has joined a group is *waiting* until it has the group's state, and an older member's confirmation of the
join. Meanwhile its events, such as deliveries and views, are queued in an *inbox* of the state transfers, and the site
moves on without it. The process could notice that in two other ways, which this class closes:

- **Lookups.** Suppose that p waits for the state of g when its other group h gets a new view. A lookup of h must not
  show p that view before p has got it as an event. So the old h is kept in ``shown``, and ``as_shown`` returns that.
- **Notifications.** A monitor (``monitors``) may report "r has left h". That must not overtake r's last messages, which
  p has yet to get. So the notification is ``held`` until each process concerned has reached it in its inbox. Its
  ``ticket`` says which monitor it is from.

A kill waits in the inbox like any event. It is the last event of its process, which stops only then.

``transfers.pass_on`` adds an event to an inbox, or returns it if the process is not waiting. ``transfers.waiting()``
names the processes that wait.

Spec: StateTransfer (``buffered``), Groups (``waiting``), Groups!Kill.
Paper: Birman and Joseph 1987, sections 2.4 and 3.2.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from typing import cast

from msgspec.structs import replace

from vsync.effects import (
    Deliver,
    ForProcess,
    GroupsEffect,
    InstallView,
    Kill,
    Leave,
    Notify,
    Reconfigure,
    TakeState,
    TransferEffect,
)
from vsync.messages import ProcessMessage
from vsync.protocols.state_transfer import StateTransferMachine
from vsync.types import Address, Group

Released = TransferEffect | Notify


class DeliveryQueue:
    """The events that the processes of one site have still to get.

    ``put``, ``pass_through`` and ``notify`` take new events. ``from_transfers`` must be given everything that the state
    transfers return. Each returns the events that are released now, in order.
    """

    def __init__(self, transfers: StateTransferMachine) -> None:
        self.transfers = transfers  # its inboxes hold the queued events
        # By waiting process and group: the group as the process has last seen it.
        self.shown: dict[tuple[Address, Address], Group] = {}
        # By waiting process and queued view: the configuration of the group in that view.
        self.configurations: dict[tuple[Address, InstallView], tuple[tuple[str, str], ...]] = {}
        self.held: dict[Notify, set[Address]] = {}  # notifications, each with the processes that must catch up first

    def is_empty(self) -> bool:
        """Whether no process is waiting, so that a delivery need not be queued."""
        return not self.transfers.anyone_waits()

    def pass_through(self, deliveries: list[GroupsEffect]) -> list[TransferEffect]:
        """Release the deliveries of a message while the queue is empty."""
        released = cast("list[TransferEffect]", deliveries)
        if not self.transfers.recording:
            return released
        # The trace needs a step of the state transfer before each delivery.
        recorded: list[TransferEffect] = []
        for effect in released:
            if type(effect) is ForProcess:
                recorded += self.transfers.record_update(effect)
            recorded.append(effect)
        return recorded

    def put(
        self, effect: ForProcess, before: Mapping[Address, Group], after: Mapping[Address, Group] | None = None
    ) -> list[Released]:
        """Queue an event for a process. If it reports a change of a group, that is in ``before`` and ``after``."""
        process, event = effect.process, effect.effect
        if process in self.transfers.waiting():
            group = event.group if isinstance(event, InstallView | Leave | Reconfigure) else None
            # Without the older copy, a lookup would show the process a view that it has not been told of yet. The first
            # copy is kept, since the process has seen none of the later changes.
            if group is not None and group in before and (process, group) not in self.shown:
                seen = before[group]
                # New keys are reported before the views of the same changes. So a member whose first queued event is
                # the view, or its leave, has been told of them.
                if not isinstance(event, Reconfigure) and process in seen.view.members and after and group in after:
                    seen = replace(seen, configuration=after[group].configuration)
                self.shown[process, group] = seen
            # A joiner gets no event for the keys that were set up to its first view, so that view stands for them.
            if isinstance(event, InstallView) and after and group is not None:
                self.configurations[process, event] = after[group].configuration
        return self.from_transfers(self.transfers.pass_on(effect))

    def notify(self, notice: Notify, processes: Collection[Address]) -> list[Released]:
        """Queue the notification of a monitor behind all events that these processes have still to get."""
        # It also waits wherever an earlier notification of the same monitor waits, or it would overtake that one.
        before = [behind for other, behind in self.held.items() if other.ticket == notice.ticket]
        behind = self.transfers.waiting().intersection(processes).union(*before)
        if not behind:
            return [notice]
        self.held[notice] = set(behind)
        # A copy goes into each inbox as a marker, behind the events that must come first. When all copies have come
        # out, `_caught_up` releases it.
        for process in sorted(behind):
            self.transfers.pass_on(ForProcess(process=process, effect=notice))
        return []

    def from_transfers(self, effects: Iterable[TransferEffect]) -> list[Released]:
        """Handle the events that the state transfers have released, and return those that go to the driver now."""
        released: list[Released] = []
        killed: set[Address] = set()
        for effect in effects:
            if self.shown:
                self._note_shown(effect)
            match effect:
                # The kill was the last event of p. What was queued behind it is dropped.
                case ForProcess(process=p) | TakeState(process=p) if p in killed:
                    pass
                case ForProcess(process=p, effect=Notify() as notice):
                    released += self._caught_up(notice, p)
                case ForProcess(process=p, effect=Kill()):
                    released += [effect, *self.process_gone(p)]
                    killed.add(p)
                case _:
                    released.append(effect)
        if self.shown:
            self._forget_copies()
        return released

    def process_gone(self, process: Address) -> list[Released]:
        """Forget a process that has stopped. Notifications do not wait for it any more."""
        released = self.from_transfers(self.transfers.process_crashed(process))
        # Otherwise a notification would wait forever for a process that reads its inbox no more.
        return released + [notice for held in list(self.held) for notice in self._caught_up(held, process)]

    def as_shown(self, group: Group, processes: Collection[Address]) -> Group:
        """Return the group as the first of these processes last saw it, or its present state if one is up to date."""
        copies = [self.shown.get((p, group.address), group) for p in processes]
        # One process that is up to date is enough: it has been told of the present group, so that may be shown.
        if not copies or group in copies:
            return group
        return copies[0]

    def as_told(self, group: Group, process: Address) -> Group:
        """Return the group as this one process has last been told of it."""
        return self.as_shown(group, [process])

    def messages_for(self, process: Address) -> list[ProcessMessage]:
        """The messages that are queued for a process."""
        inbox = self.transfers.inboxes.get(process)
        events = [each.effect for each in (inbox.waiting if inbox else ()) if isinstance(each, ForProcess)]
        messages = [event.message for event in events if isinstance(event, Deliver)]
        return [message for message in messages if isinstance(message, ProcessMessage)]

    def holds(self, sender: Address, number: int) -> bool:
        """Whether one of the sender's multicasts up to this number is still queued for some process."""
        queued = (m.id for process in self.transfers.waiting() for m in self.messages_for(process))
        return any(id.sender == sender and id.number <= number for id in queued)

    def _note_shown(self, effect: TransferEffect) -> None:
        """Note what a process that is still waiting learns of its groups."""
        match effect:
            case ForProcess(process=p, effect=InstallView(group=Address() as g) as event) if (p, g) in self.shown:
                of_view = self.configurations.get((p, event), self.shown[p, g].configuration)
                self.shown[p, g] = replace(self.shown[p, g], view=event.view, configuration=of_view)
            case ForProcess(process=p, effect=Reconfigure(group=g, key=key, value=value)) if (p, g) in self.shown:
                configuration = dict(self.shown[p, g].configuration) | {key: value}
                self.shown[p, g] = replace(self.shown[p, g], configuration=tuple(sorted(configuration.items())))
            case _:
                pass

    def _forget_copies(self) -> None:
        """Forget what was kept for the processes that wait no longer. In a later wait, it would be out of date."""
        waiting = self.transfers.waiting()
        self.shown = {key: group for key, group in self.shown.items() if key[0] in waiting}
        self.configurations = {key: each for key, each in self.configurations.items() if key[0] in waiting}

    def _caught_up(self, notice: Notify, process: Address) -> list[Notify]:
        """Note that a process has reached a held notification, and release it if no other is still behind."""
        behind = self.held.get(notice, set())
        if process not in behind:
            return []
        behind.remove(process)
        if behind:
            return []
        del self.held[notice]
        return [notice]
