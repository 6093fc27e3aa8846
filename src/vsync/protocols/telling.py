"""Telling: whatever a process is told comes to it in one order.

Deliveries, views, configuration, refusals, notifications of monitors, the end of a call of ``flush``, and a kill: a
process that waits for the state of a group that it has joined, or to be welcomed there, gets all of this afterwards, in
the order in which it came to the site. A kill is the last thing that a process is told, and it stops only then.

What such a process looks up is what it has been told, too.

A monitor may belong to a process, or to the site. A notification to the site about a group comes when those members of
the group that live here have been told everything before it.

Spec: StateTransfer (``buffered``), Groups (``waiting``), Groups!Kill.
Paper: Birman and Joseph 1987, sections 2.4 and 3.2.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping

from msgspec.structs import replace

from vsync.effects import (
    Deliver,
    ForProcess,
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

Told = TransferEffect | Notify


class Telling:
    """What the processes of one site have still to be told.

    ``tell`` and ``notify`` take what is new; ``handed_over`` takes whatever the state transfers return, and must be
    given all of it. Each returns what is due now, in order.
    """

    def __init__(self, transfers: StateTransferMachine) -> None:
        self.transfers = transfers
        self.known: dict[tuple[Address, Address], Group] = {}  # by process that waits: its groups, as it was told last
        self.held: dict[Notify, set[Address]] = {}  # notifications, each with the processes that must hear more first

    def tell(self, effect: ForProcess, before: Mapping[Address, Group]) -> list[Told]:
        """Tell a process something: now, or after the state or the welcome for which it waits.

        ``before`` are the groups before the change that the effect is about, if it is about one.
        """
        process, about = effect.process, effect.effect
        if process in self.transfers.waiting():
            group = about.group if isinstance(about, InstallView | Leave | Reconfigure) else None
            if group is not None and group in before:
                self.known.setdefault((process, group), before[group])
        elif self.known:
            self._forget(process)
        return self.handed_over(self.transfers.pass_on(effect))

    def is_direct(self) -> bool:
        """Whether processes are told everything at once: none waits, and nobody records what they hear."""
        return not (self.known or self.held or self.transfers.recording or self.transfers.anyone_waits())

    def as_told(self, group: Group, hearers: Collection[Address]) -> Group:
        """The group as these processes have been told; if that differs, as the site knows it."""
        waiting = self.transfers.waiting()
        told = [self.known.get((p, group.address), group) if p in waiting else group for p in hearers]
        return group if not told or group in told else told[0]

    def notify(self, notice: Notify, hearers: Collection[Address]) -> list[Told]:
        """Notify a monitor, after all that these processes have been told before."""
        before = [waits for other, waits in self.held.items() if other.ticket == notice.ticket]
        behind = self.transfers.waiting().intersection(hearers).union(*before)
        if not behind:
            return [notice]
        self.held[notice] = set(behind)
        for process in sorted(behind):
            self.transfers.pass_on(ForProcess(process=process, effect=notice))
        return []

    def handed_over(self, effects: Iterable[TransferEffect]) -> list[Told]:
        """Take what the transfers hand over; nothing comes to a process after a kill."""
        due: list[Told] = []
        killed: set[Address] = set()
        for effect in effects:
            if self.known:
                self._note(effect)
            match effect:
                case ForProcess(process=p) | TakeState(process=p) if p in killed:
                    pass
                case ForProcess(process=p, effect=Notify() as notice):
                    due += self._heard(notice, p)
                case ForProcess(process=p, effect=Kill()):
                    due += [effect, *self.process_gone(p)]
                    killed.add(p)
                case _:
                    due.append(effect)
        return due

    def process_gone(self, process: Address) -> list[Told]:
        """Forget a process that has stopped. Notifications do not wait for it any more."""
        self._forget(process)
        due = self.handed_over(self.transfers.process_crashed(process))
        return due + [notice for held in list(self.held) for notice in self._heard(held, process)]

    def keeps(self, sender: Address, number: int) -> bool:
        """Whether a process has still to be told one of the first so many multicasts of this sender."""
        kept = (each for inbox in self.transfers.inboxes.values() for each in inbox.waiting)
        return any(
            isinstance(each, ForProcess)
            and isinstance(each.effect, Deliver)
            and isinstance(each.effect.message, ProcessMessage)
            and each.effect.message.id.sender == sender
            and each.effect.message.id.number <= number
            for each in kept
        )

    def _note(self, effect: TransferEffect) -> None:
        """Note what a process that still waits is told of its groups."""
        match effect:
            case ForProcess(process=p, effect=InstallView(group=Address() as g, view=view)) if (p, g) in self.known:
                self.known[p, g] = replace(self.known[p, g], view=view)
            case ForProcess(process=p, effect=Reconfigure(group=g, key=key, value=value)) if (p, g) in self.known:
                configuration = dict(self.known[p, g].configuration) | {key: value}
                self.known[p, g] = replace(self.known[p, g], configuration=tuple(sorted(configuration.items())))
            case _:
                pass

    def _forget(self, process: Address) -> None:
        self.known = {key: group for key, group in self.known.items() if key[0] != process}

    def _heard(self, notice: Notify, process: Address) -> list[Notify]:
        """The notification, if this was the last process that had to hear something first."""
        behind = self.held.get(notice, set())
        if process not in behind:
            return []
        behind.remove(process)
        if behind:
            return []
        del self.held[notice]
        return [notice]
