"""The driver: runs one site in an event loop. It gives the site its inputs and the time, and carries out its effects.

What the application asks for in one turn of the loop goes out together at its end. No code of the application runs
inside a step: events go to queues, and who waits is woken afterwards.

What the site has promised is stored before anything is sent.

A site acknowledges deliveries as late as it may while it holds little and nobody flushes: these packets would get in
the way of lone messages.

The site is *active* while it holds a lease (``vsync.node.leases``). Only then does it serve its processes.

It is the environment of ``LinkedSite``.
Paper: Birman and Joseph 1987, sections 3.7 and 4.
"""

from __future__ import annotations

import asyncio
import traceback
from collections import Counter, deque
from collections.abc import Callable, Collection, Iterable
from itertools import count
from typing import Final, Protocol

from vsync.actions import ActionTaken
from vsync.effects import (
    Cease,
    ForProcess,
    GiveState,
    Notify,
    OpenBulk,
    RecordSiteView,
    SendDatagram,
    SetTimerFor,
    SiteEffect,
    StateLost,
    TakeState,
    ToProcess,
)
from vsync.errors import RemoteProtocolError
from vsync.node.calls import Call, NoticeListener
from vsync.node.log import Log
from vsync.node.recorder import Recorder
from vsync.node.waiters import Waiters
from vsync.protocols.cbcast_lists import ACKNOWLEDGE, ACKNOWLEDGE_MS, UNSTABLE_MAX
from vsync.protocols.company import GATHER
from vsync.protocols.failure_detector import Pace
from vsync.site import Site
from vsync.site.linked_site import LinkedEffect, LinkedSite
from vsync.types import Address, SiteView
from vsync.wire.link_format import HEADER_BYTES

EXCLUDED: Final = "the other nodes have gone on without this one: it was cut off, or too slow"

LIGHT_MESSAGES_MAX: Final = UNSTABLE_MAX // 4
LIGHT_BYTES_MAX: Final = 1 << 16
"""While a site holds so few messages, and so little has come, senders do not wait for its acknowledgement."""

Told = ToProcess | TakeState | GiveState | StateLost


class Client(Protocol):
    """What attends to a process of the site."""

    address: Address
    hearer: NoticeListener
    calls: deque[Call]

    def go_on(self) -> bool: ...

    def told(self, effect: Told) -> None: ...

    def groups_changed(self) -> None: ...

    def activity_changed(self) -> None: ...

    def congested(self) -> Collection[Address]: ...

    def congestion_changed(self) -> None: ...

    def awaited(self) -> Collection[str]: ...

    def fail(self, reason: str) -> None: ...

    def second_over(self) -> None: ...

    def end(self, reason: str) -> None: ...


class Host(Protocol):
    """What the site runs on."""

    log: Log
    counts: Counter[str]

    def send(self, number: int, datagrams: list[bytes]) -> None: ...

    def open_bulk(self, effect: OpenBulk) -> None: ...

    def reconsider(self) -> None: ...

    def review(self) -> None: ...

    def withholds_acknowledgements(self) -> bool: ...

    def has_stored(self, site: Site) -> bool: ...


class Driver:
    """One site. ``ended`` says why it has ended, if it has."""

    def __init__(self, who: Address, founding: SiteView | None, host: Host, recorder: Recorder | None) -> None:
        self.site = Site(who, founding, recording=bool(recorder and recorder.clock), pace=Pace())
        self.linked = LinkedSite(self.site, recording=False, wide=True)
        self.host = host
        self.recorder = recorder
        self.clients: dict[Address, Client] = {}
        self.numbers, self.tickets = count(1), count(1)  # for processes, and for monitors
        self.lease_ends_ms: float = 0
        self.is_active = self.was_active = False  # now, as the clients were told; and at any time so far
        self.needs_review = False  # whether the host has something to look at after this step
        self.waiters = Waiters()
        self.ended = ""
        self._loop = asyncio.get_running_loop()
        self._now_ms = 0
        self._waited_ms = self._came_bytes = 0  # since the last acknowledgement of deliveries
        self._unsent: dict[int, list[bytes]] = {}
        self._busy: dict[Client, None] = {}
        self._revision = self.site.groups.revision
        self._stored: object = None
        self._gathers = self._will_step = self._is_stepping = False

    @property
    def has_majority(self) -> bool:
        """Whether the site is in a view, and trusts more than half of it."""
        views = self.site.views
        return bool(views.known) and 2 * len(views.suspects) < len(views.current.sites)

    def has_to_send(self) -> bool:
        """Whether a request waits, or a site that is trusted has not got all that is meant for it."""
        if self.ended or not self.has_majority:
            return False
        views = self.site.views
        trusted = [site for site in views.current.sites if site not in views.suspects]
        return bool(self._busy or self.site.groups.requests) or any(map(self.linked.under_way, trusted))

    def now_ms(self) -> int:
        """The time by the loop's clock, which nobody sets."""
        if (now_ms := int(self._loop.time() * 1000)) > self._now_ms:
            self._now_ms = now_ms
        return self._now_ms

    def do(self, effects: Iterable[SiteEffect]) -> None:
        """Carry out what the site has returned; its packets go out at the end of this turn of the loop."""
        if (now_ms := self.now_ms()) >= self.lease_ends_ms:
            self.check_activity()
        self._carry_out(self.linked.outgoing(effects, now_ms, more=True))
        if not self._is_stepping:
            self._step_soon()

    def datagrams_received(self, datagrams: list[bytes]) -> None:
        """Hand the site what has come from another one."""

        def take() -> None:
            now_ms = self._now_ms
            for data in datagrams:
                self._came_bytes += len(data)
                self._carry_out(self.linked.datagram_received(data, now_ms, more=True))

        self.step(take)

    def attend(self, client: Client, *, at_once: bool = False) -> None:
        """Let a client go on in the next step, and in later ones until it has nothing left to do."""
        self._busy[client] = None
        if at_once and not self._is_stepping:
            self.step()
        else:
            self._step_soon()

    def check_activity(self) -> bool:
        """Whether the site may serve its processes now; tell them if that has changed."""
        is_active = self.now_ms() < self.lease_ends_ms and self.has_majority and not self.ended
        if is_active != self.is_active:
            self.is_active = is_active
            for client in list(self.clients.values()):
                client.activity_changed()
            if not self.was_active:
                self.was_active = True
                self._loop.call_soon(self.host.reconsider)
        return is_active

    def step(self, take: Callable[[], object] | None = None) -> None:
        """Take an input, and send what follows. A site that cannot do that stops: the others can cope with a crash."""
        if self.ended:
            return
        self._is_stepping = True
        try:
            if self.now_ms() >= self.lease_ends_ms:
                self.check_activity()
            if take:
                take()
            if self._busy:
                busy, self._busy = self._busy, {}
                for client in busy:
                    if client.go_on():
                        self._busy[client] = None
            if self._gathers and not self.ended:
                self._gathers = False
                self._carry_out(self.linked.timer_fired(GATHER, self._now_ms))
            if self.linked.due:
                self._carry_out(self.linked.outgoing((), self._now_ms))
        except Exception as error:
            cause = "another node has broken the protocol" if isinstance(error, RemoteProtocolError) else "vsync failed"
            self.host.log.error(cause, traceback=traceback.format_exc())
            self._unsent.clear()
            self.end(f"{cause}: {error!r}")
        self._is_stepping = False
        self._send()
        views = self.site.views
        is_changing = views.wanted or views.postponed or views.excludable or views.spared
        if (self.needs_review or is_changing or not self.is_active) and not self.ended:
            self.needs_review = False
            self.host.review()
        self.waiters.wake()

    def end(self, reason: str) -> None:
        """Stop the site, and its processes."""
        if not self.ended:
            self.ended = reason
            for client in list(self.clients.values()):
                client.end(reason)
            if self.recorder:
                self.recorder.close()
            self.waiters.wake()
            self._loop.call_soon(self.host.reconsider)

    # -- Helpers --------------------------------------------------------------------------------

    def _step_soon(self) -> None:
        if not self._will_step:
            self._will_step = True
            self._loop.call_soon(self.step, self._nothing)

    def _nothing(self) -> None:
        self._will_step = False

    def _send(self) -> None:
        if self.recorder:
            self.recorder.write()
        unsent, self._unsent = self._unsent, {}
        views = self.site.views
        if (votes := (views.view, views.promised, views.accepted, views.ceased)) != self._stored:
            self._stored, self.needs_review = votes, True
            if not self.host.has_stored(self.site):
                return
        for number, datagrams in unsent.items():
            self.host.counts["datagrams"] += len(datagrams)
            self.host.send(number, datagrams)

    def _carry_out(self, effects: Iterable[LinkedEffect]) -> None:
        if self.ended:
            return
        if self._revision != self.site.groups.revision:
            self._revision = self.site.groups.revision
            for each in self.clients.values():
                each.groups_changed()
        for effect in effects:
            if type(effect) is ForProcess:
                if client := self.clients.get(effect.process):
                    if self.recorder:
                        self.recorder.told(effect.process, effect.effect)
                    client.told(effect.effect)
            elif type(effect) is SendDatagram:
                unsent = self._unsent.setdefault(effect.to.site, [])
                if unsent and len(unsent[-1]) == HEADER_BYTES:
                    unsent.pop()  # a mere acknowledgement: the next datagram has a later one
                unsent.append(effect.data)
            elif type(effect) is SetTimerFor:
                self._set_timer(effect.timer.timer, effect.timer.min_ms)
            else:
                self._carry_out_rare(effect)

    def _carry_out_rare(self, effect: LinkedEffect) -> None:
        match effect:
            case TakeState() | GiveState() | StateLost() if effect.process in self.clients:
                self.clients[effect.process].told(effect)
            case Notify(ticket=ticket) if (owner := self.site.monitors.owners.get(ticket)) in self.clients:
                self.clients[owner].told(effect)
            case ActionTaken() if self.recorder:
                self.recorder.stepped(effect)
            case OpenBulk():
                self.host.open_bulk(effect)
            case RecordSiteView(view=view):
                self.host.counts["views"] += 1
                self.host.log.info("view", number=view.id, sites=view.members)
                self._loop.call_soon(self.host.reconsider)
            case Cease():
                self.end(EXCLUDED)

    def _set_timer(self, timer: str, in_ms: int) -> None:
        if timer == GATHER:
            self._gathers = True  # no company comes after this turn of the loop
        else:
            due_ms = self._now_ms + in_ms
            self._loop.call_at(due_ms / 1000, self.step, lambda: self._fire(timer, due_ms))

    def _fire(self, timer: str, due_ms: int) -> None:
        self._now_ms = max(self._now_ms, due_ms)  # the loop may be a little early, and an early timer is ignored
        if timer == ACKNOWLEDGE:
            self._waited_ms += ACKNOWLEDGE_MS[0]
            if self._may_wait() or self.host.withholds_acknowledgements():
                self._set_timer(timer, ACKNOWLEDGE_MS[0])
                return
            self._waited_ms = self._came_bytes = 0
            self.site.flush_calls.is_waited_for = bool(self.site.flush_calls.asked)  # it may be about the next one
        self._carry_out(self.linked.timer_fired(timer, self._now_ms))

    def _may_wait(self) -> bool:
        """Whether the acknowledgement of deliveries is not urgent."""
        return (
            self._waited_ms < ACKNOWLEDGE_MS[1]
            and self._came_bytes <= LIGHT_BYTES_MAX
            and len(self.site.multicasts.received) <= LIGHT_MESSAGES_MAX
            and not self.site.flush_calls.is_waited_for
        )
