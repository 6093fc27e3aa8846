"""The textbook CBCAST as a node for `vsync conform --level state --primitives cbcast`.

Sites do not run `CbcastMachine`, so its mutants need a node of their own. This one puts it on the site's agreement
on views and on its links. Every old member sends a joiner the state, and the joiner holds its events until one arrives.
"""

from __future__ import annotations

import base64
import io
import pickle
from collections import deque
from collections.abc import Iterable
from typing import Any

from support.mutants import CODE
from vsync import effects
from vsync.conform.protocol import HARNESS, RUN_STEPS_MAX
from vsync.conform.reference import Line, ReferenceNode, Speaker, name_of, site_of
from vsync.messages import Message, SiteMessage
from vsync.protocols.cbcast import ACKNOWLEDGE, CbcastMachine
from vsync.protocols.link import Links
from vsync.protocols.site_views import JOIN, SiteViewsMachine
from vsync.site.layers import as_view
from vsync.types import Address, MessageId, SiteView, View

_PACKET, _STATE = b"p", b"s"


def program_for(name: str) -> type[Speaker]:
    """Return the kind of node that runs the code which a mutant breaks."""
    return TextbookNode if CODE[name].machine == "Cbcast" else ReferenceNode


class TextbookNode(Speaker):
    """One node."""

    def __init__(self, init: Line) -> None:
        super().__init__(init)
        self._who = who = site_of(self.name)
        self._sites = tuple(map(site_of, init["node_ids"]))
        self._first = SiteView(id=1, sites=self._sites) if init["view"] else None
        self._views = SiteViewsMachine(who, self._first, recording=False)
        self._machine = CbcastMachine(who, recording=False)
        self._links = Links(who, queue_max=RUN_STEPS_MAX, recording=False)  # it has no backpressure
        self._suspected: list[Address] = []
        self._state: list[str] | None = [] if self._first else None
        self._states: dict[int, list[str]] = {}  # that old members have sent, by view
        self._members: tuple[Address, ...] = self._sites if self._first else ()
        self._held: deque[object] = deque()
        self._requested: list[str] = []
        self._safe = 0

    def step(self, source: str, body: Line) -> None:
        """Handle one input."""
        if source == HARNESS:
            self._from_harness(body)
        else:
            self._perform(self._links.datagram_received(base64.b64decode(body["data"]), self.now_ms))
        views = self._views
        if views.known and not views.ceased:
            self._perform(views.update_suspicions(self._suspected))
        self._release()

    def _from_harness(self, body: Line) -> None:
        match body:
            case {"type": "init"}:
                self.tell("features", features=["reset", "flush"])
                contacts = tuple(each for each in self._sites if each != self._who)
                first = self._first
                self._perform(self._machine.told(as_view(first), ()) if first else self._views.join(contacts))
            case {"type": "multicast", "message": message}:
                self._requested.append(message)
                self._perform(self._machine.multicast(message))
            case {"type": "flush"}:
                self._perform(self._machine.flush(len(self._requested)))
            case {"type": "suspect", "node": node}:
                self._suspected.append(site_of(node))
            case {"type": "trust", "node": node}:
                self._suspected.remove(site_of(node))
                self._perform(self._views.trust(site_of(node)))
            case {"type": "timer", "timer": timer} if timer in (JOIN, ACKNOWLEDGE):
                self._perform((self._views if timer == JOIN else self._machine).timer_fired(timer))
            case {"type": "timer", "timer": timer}:
                self._perform(self._links.timer_fired(timer, self.now_ms))

    def _perform(self, following: Iterable[object]) -> None:
        for effect in following:
            match effect:
                case effects.SendDatagram(to=to, data=data):
                    self.send(name_of(to), "datagram", data=base64.b64encode(data).decode())
                case effects.SetTimer(timer=timer, min_ms=ms):
                    self.tell("set_timer", timer=timer, after_ms=max(1, ms))
                case effects.SendToSite(to=to, payload=payload):
                    self._transmit(to, _PACKET + _pickled(payload))
                case effects.Send(to=members, packet=packet):
                    for to in members:
                        self._transmit(to, _PACKET + _pickled(packet))
                case effects.DeliverPayload(source=source, payload=data):
                    self._received(source, data)
                case effects.InstallSiteView(view=view, previous=previous):
                    continuing = tuple(site for site in view.sites if site in previous.sites)
                    self._perform(self._machine.told(as_view(view), continuing))
                case effects.Cease():
                    self.tell("excluded")
                case _:
                    self._held.append(effect)

    def _transmit(self, to: Address, data: bytes) -> None:
        self._perform(self._links.send(to, data, self.now_ms))

    def _received(self, source: Address, data: bytes) -> None:
        if data.startswith(_STATE):
            view, *state = data[1:].decode().split()
            self._states[int(view)] = state
        elif not self._views.ceased:
            packet: Any = pickle.loads(data[1:])
            if isinstance(packet, SiteMessage):
                self._perform(self._views.message_received(source, packet))
            else:
                self._perform(self._machine.packet_received(source, packet))

    def _release(self) -> None:
        """Give the application its events, unless it waits for the state."""
        while self._held:
            match self._held[0]:
                case effects.InstallView(view=view) if view.id > 1:
                    if self._state is None and view.id not in self._states:
                        return
                    self._install(view)
                case effects.RecordMulticast(message=Message(payload=message)):
                    self.tell("multicast_ok", message=message)
                case effects.Deliver(message=Message(id=id, payload=str(message))):
                    self._state = [*(self._state or ()), message]
                    self.tell("deliver", message=message, sender=name_of(id.sender))
                case effects.CompleteFlush(ticket=count):
                    for message in self._requested[self._safe : count]:
                        self.tell("safe", message=message)
                    self._safe = max(self._safe, count)
            self._held.popleft()

    def _install(self, view: View) -> None:
        joined_with = {}
        if self._state is None:
            self._state = joined_with["state"] = self._states[view.id]
        else:
            for joiner in (member for member in view.members if member not in self._members):
                self._transmit(joiner, _STATE + " ".join([str(view.id), *self._state]).encode())
        self._members = view.members
        self.tell("install", view={"id": view.id, "members": [*map(name_of, view.members)]}, **joined_with)


def _pickled(packet: object) -> bytes:
    """Encode a packet. The wire format has no place for those of this protocol, and the peers are this program."""
    pickler = pickle.Pickler(buffer := io.BytesIO())
    pickler.fast = True  # so equal packets are equal bytes, whichever objects they share
    # In that mode CPython fails after 50 frozensets, and each message has one that this protocol does not use.
    pickler.dispatch_table = {Message: lambda each: (_message, (each.id, each.view, each.time, each.payload))}
    pickler.dump(packet)
    return buffer.getvalue()


def _message(id: MessageId, view: int, time: tuple[int, ...], payload: str) -> Message:
    return Message(id=id, view=view, time=time, payload=payload)
