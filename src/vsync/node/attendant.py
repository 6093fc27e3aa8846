"""The attendant of a process: makes its calls at the site, in their order, and gives it notice of what comes.

Spec: Groups, the actions of processes.
Paper: Birman and Joseph 1987, sections 3.1 to 3.4 and 4.
"""

from __future__ import annotations

from collections import deque
from itertools import count
from typing import Any

from vsync import effects
from vsync.errors import LocalProtocolError
from vsync.node import calls
from vsync.node.bodies import ROOM_IN_CALLS, count_of, weight_of
from vsync.node.driver import Driver, Told
from vsync.node.events import no_group
from vsync.node.seats import Seats
from vsync.symbol_table import SymbolTable
from vsync.types import Group


class Attendant:
    """A new process at the site of this driver. ``calls`` are those that wait."""

    def __init__(self, driver: Driver, hearer: calls.Hearer, unread_bytes_max: int) -> None:
        self.driver = driver
        self.site = driver.site
        self.hearer = hearer
        self.address = self.site.who.process(next(driver.numbers))
        self.seats = Seats(driver, self.address, self._say)
        self.calls: deque[calls.Call] = deque()
        self.has_ended = False
        self._unread_bytes_max = unread_bytes_max
        self._counts = driver.host.counts
        self._tickets = count(1)
        self._flushing: dict[int, int] = {}  # the ids of calls, by their tickets
        self._monitors: dict[int, int] = {}
        self._changing: int | None = None  # the ticket of a call that may be refused: later ones wait for its end
        driver.clients[self.address] = self
        driver.do(self.site.start(self.address))
        hearer.told(calls.Ready(self.address))
        if not driver.had_majority:
            hearer.told(calls.Majority(heard=False))

    # -- For the process ------------------------------------------------------------------------

    def take(self, call: calls.Call, *, at_once: bool = False) -> None:
        """Take a call. What other processes may be waiting for does not wait behind earlier calls."""
        if self.has_ended:
            return
        if type(call) is calls.State:
            self.seats.saved(call)
        else:
            if type(call) is calls.Leave:
                self.seats.will_leave(call)
            self.calls.append(call)
        self.driver.attend(self, at_once=at_once)

    def fail(self, reason: str) -> None:
        """Crash the process; its site goes on. Without a reason, it has merely ended."""
        if not self.has_ended:
            if reason:
                self.driver.host.log.warning("the process is excluded", process=self.address, reason=reason)
                self._counts["exclusions"] += 1
            self.driver.do(self.site.process_crashed(self.address))
            self.end(reason or "the process has ended")

    # -- For the driver -------------------------------------------------------------------------

    def go_on(self) -> bool:
        """Make the calls that can be made now; return whether others wait."""
        if self.seats.has_news and not self.has_ended:
            self.seats.go_on()
        while self.calls and self._may_make(self.calls[0]):
            call = self.calls.popleft()
            try:
                self._make(call)
            except LocalProtocolError as error:
                self._say(calls.Refusal(call.id, str(error)))
        return bool(self.calls)

    def told(self, effect: Told) -> None:
        """Take what the site tells the process."""
        if type(effect) is effects.Deliver:
            m: Any = effect.message
            self._counts["deliveries"] += count_of(m.payload.only)
            self.hearer.told(calls.Messages(m.to, m.kind, m.id.sender, m.payload.only))
        elif type(effect) is not effects.RecordMulticast and not self.seats.told(effect):
            self._told_of_others(effect)

    def groups_changed(self) -> None:
        """Look at the directory, before anything is told that follows from it."""
        self.seats.note_groups()

    def second_over(self) -> None:
        """Turn joiners away, for a leave may have to wait for them. Only so much may wait behind a state."""
        self.seats.turn_away()
        if self.address in self.site.transfers.waiting():
            told = [getattr(each, "effect", None) for each in self.site.transfers.inboxes[self.address].waiting]
            messages: list[Any] = [each.message for each in told if isinstance(each, effects.Deliver)]
            size = sum(weight_of(m.payload.only) for m in messages)
            if size > ROOM_IN_CALLS * self._unread_bytes_max:
                self.fail(f"{size} bytes of messages came while it waited for a state: raise unread_bytes_max")

    def end(self, reason: str) -> None:
        """Note that the process has ended, and tell it."""
        self.has_ended = True
        self.calls.clear()
        del self.driver.clients[self.address]
        if self.driver.recorder:
            self.driver.recorder.crashed(self.address, self.seats.leaving())
        self.hearer.told(calls.Excluded(reason))

    # -- Helpers --------------------------------------------------------------------------------

    def _say(self, notice: calls.Notice) -> None:
        if not self.has_ended and (type(notice) is not calls.Done or notice.id):
            self.hearer.told(notice)

    def _may_make(self, call: calls.Call) -> bool:
        if self._changing is not None:
            return False
        if type(call) is calls.Multicast:
            return not self.site.groups.requests.is_full(self.address) and not self.driver.is_behind()
        return type(call) is not calls.Join or not self.seats.is_given_up(call.group)

    def _make(self, call: calls.Call) -> None:
        site, me, do = self.site, self.address, self.driver.do
        if type(call) is calls.Multicast:
            count = count_of(call.bodies)
            do(site.multicast(me, call.to, SymbolTable.of_bytes(call.bodies), call.kind, more=bool(self.calls)))
            self._counts["multicasts"] += count
            self._say(calls.Done(call.id))
            return
        match call:
            case calls.Join():
                self.seats.join(call)
            case calls.Leave():
                self.seats.leave(call)
            case calls.Flush():
                self._flush(call.id)
            case calls.Configure(group, key, value):
                self._flush(call.id, site.configure(me, self._named(group).address, key, value))
            case calls.Add(group, other):
                self._flush(call.id, site.add_member(me, other, self._named(group).address))
            case calls.Kill(group, credentials):
                self._flush(call.id, site.kill_group(me, self._named(group).address, credentials))
            case _:
                self._say(self._answer(call))

    def _answer(self, call: calls.Call) -> calls.Done:
        """Make a call for which no other site is needed."""
        monitors, group = self.site.monitors, None
        match call:
            case calls.Lookup(name):
                group = self.site.groups.lookup(name)
            case calls.Monitor(None):
                monitors.monitor_sites(self._ticket_for(call), owner=self.address)
                return calls.Done(call.id, None, self.site.groups.site_view.members)
            case calls.Monitor(str() as name):
                group = self._named(name)
                monitors.monitor_group(self._ticket_for(call), group.address, owner=self.address)
            case calls.Unmonitor(monitor):
                for ticket in [ticket for ticket, id in self._monitors.items() if id == monitor]:
                    del self._monitors[ticket]
                    monitors.cancel(ticket)
        return calls.Done(call.id, group.address, group.view.members) if group else calls.Done(call.id)

    def _ticket_for(self, monitor: calls.Monitor) -> int:
        ticket = next(self.driver.tickets)
        self._monitors[ticket] = monitor.id
        return ticket

    def _flush(self, id: int, change: list[effects.SiteEffect] | None = None) -> None:
        """Answer a call when all before it has arrived. That shows the end of a change, too, unless it is refused."""
        ticket = next(self._tickets)
        self._flushing[ticket] = id
        if change is not None:
            self._changing = ticket
            self.driver.do(change)
        if ticket in self._flushing and not self.has_ended:
            self.driver.do(self.site.flush(self.address, ticket))

    def _named(self, name: str) -> Group:
        if not (group := self.site.groups.lookup(name)):
            raise LocalProtocolError(no_group(name))
        return group

    def _told_of_others(self, effect: Told) -> None:
        match effect:
            case effects.Refuse(name=name, reason=reason) if self._changing is not None:
                ticket, self._changing = self._changing, None
                self._say(calls.Refusal(self._flushing.pop(ticket), f"cannot change {name!r}: {reason}"))
            case effects.CompleteFlush(ticket=ticket) if ticket in self._flushing:
                self._changing = None if self._changing == ticket else self._changing
                self._say(calls.Done(self._flushing.pop(ticket)))
            case effects.Notify(ticket=ticket, event=event) if ticket in self._monitors:
                who, group = (
                    (event.site, None) if isinstance(event, effects.SiteEvent) else (event.process, event.group)
                )
                self._say(calls.Happened(self._monitors[ticket], type(event).__name__, who, event.view, group))
            case effects.Kill(group=killed):
                self.end(f"the group {self.seats.name_of(killed)!r} was killed")
            case effects.LackDestinations(to=to):
                self.driver.host.log.warning("a message goes to nobody", to=to)
