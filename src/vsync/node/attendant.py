"""The attendant of a process: makes its calls at the site, in their order, and gives it notice of what comes.

While the site has no lease, it may have been excluded: the calls wait, and so do the notices.

Spec: Groups, the actions of processes.
Paper: Birman and Joseph 1987, sections 3.1 to 3.4 and 4.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Collection
from itertools import count
from typing import Any, Final

from vsync import effects
from vsync.errors import LocalProtocolError
from vsync.node import calls
from vsync.node.bodies import EVENT_BYTES, ROOM_IN_CALLS, count_of, weight_of
from vsync.node.driver import Told
from vsync.node.duties import Duties
from vsync.node.events import no_group
from vsync.node.notices import Notices
from vsync.node.seats import Memberships
from vsync.symbol_table import SymbolTable
from vsync.types import Address, Group

UNCHECKED_BYTES_MAX: Final = 1 << 18
"""After how many delivered bytes, at most, the site looks whether the process keeps up."""


class ProcessProxy:
    """A new process at a site, which speaks this ``version`` of the calls. ``calls`` are those that wait."""

    def __init__(self, duties: Duties, hearer: calls.NoticeListener, version: int) -> None:
        self.duties = duties
        self.driver = driver = duties.driver
        self.version = version
        self.site = driver.site
        self.hearer = hearer
        self.address = self.site.who.process(next(driver.numbers))
        self.notices = Notices(hearer, is_open=driver.check_activity())
        self.seats = Memberships(duties, self.address, self.notices, can_stream=version > 1)
        self._say = self.notices.say
        self.calls: deque[calls.Call] = deque()
        self.has_ended = self._is_reported = False
        self._unread_bytes_max = duties.settings.unread_bytes_max
        self._unchecked_bytes, self._check_after_bytes = 0, min(self._unread_bytes_max // 8, UNCHECKED_BYTES_MAX)
        self._counts = driver.host.counts
        self._tickets = count(1)
        self._flushing: dict[int, int] = {}  # the ids of calls, by their tickets
        self._monitors: dict[int, int] = {}
        self._changing: int | None = None  # the ticket of a call that may be refused: later ones wait for its end
        driver.do(self.site.start(self.address))
        driver.clients[self.address] = self
        hearer.told(calls.Ready(self.address, duties.system))
        if self.notices.is_open != driver.is_active or not driver.is_active:
            self.activity_changed()
        if duties.flow.congested:
            self.congestion_changed()

    # -- For the process ------------------------------------------------------------------------

    def take(self, call: calls.Call, *, at_once: bool = False) -> None:
        """Take a call. What other processes may be waiting for does not wait behind earlier calls."""
        if self.has_ended:
            return
        if type(call) is calls.Multicast or not self._takes_out_of_turn(call):
            self.calls.append(call)
        if not self.has_ended:
            self.driver.attend(self, at_once=at_once)

    async def has_lease(self) -> bool:
        """Whether the site holds a lease now."""
        return self.driver.check_activity()

    def check_lease(self) -> None:
        """Tell the process now if the lease has ended."""
        self.driver.check_activity()

    def watch_lease(self, is_watched: bool) -> None:
        """The site shares the event loop of the process, and always tells it."""

    def fail_unless_needed(self, reason: str) -> None:
        """Exclude the process for being slow, unless a joiner needs the state that it holds."""
        if not self.duties.holders.is_needed(self.address):
            self.fail(reason)
        elif not self._is_reported:
            self._is_reported = True
            event = "the last holder of a state is not excluded; end it, or see `vsync evict`"
            self.driver.host.log.warning(event, process=self.address, reason=reason)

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
            bodies = m.payload.only
            self._counts["deliveries"] += (count := count_of(bodies))
            self.notices.say(calls.Messages(m.to, m.kind, m.id.sender, bodies))
            self._unchecked_bytes += count * EVENT_BYTES + len(bodies)
            if self._unchecked_bytes > self._check_after_bytes:
                self._unchecked_bytes = 0
                self.duties.flow.check_soon()
        elif type(effect) is not effects.RecordMulticast and not self.seats.told(effect):
            self._told_of_others(effect)

    def groups_changed(self) -> None:
        """Look at the directory, before anything is told that follows from it."""
        self.seats.note_groups()

    def activity_changed(self) -> None:
        """Tell the process that the site has lost its lease or has one again, and then what has waited for that."""
        self.hearer.told(calls.Majority(self.driver.is_active))
        self.notices.set_open(self.driver.is_active)
        self.driver.attend(self)

    def congested(self) -> Collection[Address]:
        """The destinations whose senders have to wait for this process."""
        return self.destinations() if self.notices.held_bytes > self._unread_bytes_max else self.hearer.congested()

    def destinations(self) -> list[Address]:
        """The process itself, and its groups."""
        return [self.address, *self.seats.addresses()]

    def congestion_changed(self) -> None:
        """Tell the process to which destinations it must not send. For one of version 1, its calls wait here."""
        if self.version > 1:
            self.hearer.told(calls.Backpressure(tuple(sorted(self.duties.flow.congested))))
        elif self.calls:
            self.driver.attend(self)

    def awaited(self) -> Collection[str]:
        """The names of the groups whose state the process waits for."""
        return self.seats.awaited()

    def second_over(self) -> None:
        """Turn joiners away, for a leave may have to wait for them. Only so much may wait behind a state."""
        self.seats.second_over()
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
        self.notices.close()
        self.seats.close()
        self.duties.forget_raises(self.notices)
        del self.driver.clients[self.address]
        self.driver.needs_review = True
        if self.driver.recorder:
            self.driver.recorder.crashed(self.address, self.seats.leaving())
        self.hearer.told(calls.Excluded(reason))

    # -- Helpers --------------------------------------------------------------------------------

    def _takes_out_of_turn(self, call: calls.Call) -> bool:
        """Make a call that needs no lease and no place among the others; return whether it is one."""
        match call:
            case calls.State():
                self.seats.saved(call)
            case calls.Give():
                self.seats.uploads.give(call)
            case calls.Loaded():
                self.seats.loaded(call)
            case calls.Stalled(reason):
                self.fail_unless_needed(reason)
            case calls.Renew():
                self.hearer.told(calls.Lease(call.id, self.duties.lease_seconds()))
                return True
            case calls.Leave():
                self.seats.will_leave(call)
                return False
            case _:
                return False
        self._say(calls.Done(call.id))
        return True

    def _may_make(self, call: calls.Call) -> bool:
        if self._changing is not None or not self.driver.is_active:
            return False
        if type(call) is calls.Multicast:
            may_send = self.version > 1 or self.duties.flow.congested.isdisjoint(call.to)
            return may_send and not self.site.groups.requests.is_full(self.address)
        return type(call) is not calls.Join or not self.seats.is_given_up(call.group)

    def _make(self, call: calls.Call) -> None:
        site, me, do = self.site, self.address, self.driver.do
        if type(call) is calls.Multicast:
            count = count_of(call.bodies)
            to = call.to if len(call.to) == 1 else tuple(dict.fromkeys(call.to))
            do(site.multicast(me, to, SymbolTable.of_bytes(call.bodies), call.kind, more=bool(self.calls)))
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
            case calls.Advance():
                self.duties.raise_watermark(call, self.notices)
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
