"""A reading of a trace: what can be held against a system, given its profile and the gaps in its logs.

The formulas of the specification speak of whole histories of one primary component. A reading turns a trace into such
histories. It adds no event, and both judges get the same:

- A message of which a gap hides something goes to a group without views. So only its order is judged.
- A delivery is excused if its multicast may be in a gap (``Unsent``).
- Where multicasts may wait for a later view, one that has done so belongs to no view (``Queued``).
- Where the order of ABCASTs holds for whoever delivers them, they count as uniform.

Spec: VSProperties, VSGroups.
"""

from __future__ import annotations

from array import array
from collections.abc import Iterator
from typing import Any, Final

import attrs
from msgspec.structs import asdict, replace

from vsync.check import gaps
from vsync.check.explain_words import listed
from vsync.check.profiles import PRIMARY, Promise
from vsync.traces.format import (
    ABCAST,
    UNIFORM,
    Crashed,
    Delivered,
    Header,
    Installed,
    Multicasted,
    Queued,
    ServiceEvent,
    Unsent,
)
from vsync.traces.groups import AboutMessage
from vsync.traces.ledger import NOBODY, Ledger, Route
from vsync.traces.stays import stays_of

ASIDE: Final = "(view unknown)"
"""How the name of the group ends that has the messages of which a gap hides something."""
OF_ALL_INSTALLS: Final = ("PrimaryComponentMembership", "AgreementOnSuccessors", "TransitionalSet", "FailureOrder")
"""The guarantees that an install may seem to break if another one is missing."""
NAMED_MAX: Final = 5


class Reading:
    """The messages of a ledger with their routes and stays, and the guarantees that are not judged on them.

    Arguments: ``truncated`` says that the file ends in the middle of a line, so any log may end early.
    """

    def __init__(
        self, ledger: Ledger, header: Header, promise: Promise, *, truncated: bool, numbered: bool = True
    ) -> None:
        self.ledger, self.route, self.excluded = ledger, ledger.route, dict(promise.excluded)
        self.groups = stays_of(ledger, self.route)
        self.recorded = self.groups
        """The stays with all their messages."""
        hidden = gaps.Hidden(ledger, numbered=numbered)
        self.incomplete = {*header.incomplete} if isinstance(header.incomplete, tuple) else set()
        """The processes whose logs are not whole."""
        if "minimised" not in header.configuration:
            for stays in self.groups.values():
                gaps.note_late_starts(ledger, stays)
                self.incomplete.update(gaps.ending_early(ledger, stays))
        logs = ledger.logs.values()
        self.incomplete.update(log.name for log in logs if log.gaps or (truncated and not log.has_crashed))
        self.has_gaps = any(log.gaps for log in logs)
        for stays in self.groups.values() if self.has_gaps else ():
            hidden.look_at(stays)
        self.aside = len(hidden.messages)
        self._anybody = header.incomplete is True
        self._reroute(hidden.messages, promise.one_order)
        self.routes = ledger.routes
        self.queued = self._take_out_queued() if promise.queues else set()
        if hidden.installs:
            self.excluded = dict.fromkeys(OF_ALL_INSTALLS, "a gap in a log may hide a view") | self.excluded
        if promise.profile != PRIMARY and any(move.came_with is None for move in self._moves()):
            self.excluded.setdefault("TransitionalSet", 'the installs do not say who "came_with" each process')

    def is_excused(self, m: int) -> bool:
        """Whether the multicast of a message is missing, and may be in a part of a log that is."""
        told = self.ledger.told[m]
        return self.ledger.sender[m] == NOBODY and (
            self._anybody or (told in self.incomplete if told else bool(self.incomplete))
        )

    def notes(self) -> Iterator[str]:
        """Sentences about what is missing, if that matters."""
        ledger = self.ledger
        unsent = NOBODY in ledger.sender and ledger.kinds[Multicasted.kind]
        excused = sum(map(self.is_excused, range(len(ledger.sender)))) if unsent else 0
        if not (excused or self.has_gaps):
            return
        names = sorted(self.incomplete)
        who = listed([*names[:NAMED_MAX], *([f"{len(names) - NAMED_MAX} more"] if names[NAMED_MAX:] else [])])
        yield f"The log{'s' if names[1:] else ''} of {who} {'are' if names[1:] else 'is'} missing or not whole."
        if excused:
            yield f"Not judged: who has multicast {excused:,} of the messages, and in which order."
        if self.aside:
            yield f"Not judged: who has delivered {self.aside:,} of the messages, and in which view."

    def frame(self) -> list[ServiceEvent]:
        """The events that are about no message. A crash after a gap is left out: it would show what was lacking."""
        logs = self.ledger.logs.values()
        turns = [turn for log in logs for turn in log.turns if not (log.gaps and isinstance(turn, Crashed))]
        return [*turns, *self.ledger.states]

    def read(self, event: AboutMessage, m: int) -> AboutMessage:
        """An event about the message with this number, as the judges are to take it."""
        route, kind, changes = self.routes[self.route[m]], type(event), dict[str, Any]()
        if self.route[m] != self.ledger.route[m]:
            changes = asdict(route) if kind is Multicasted else {"group": route.group}
        if kind is Multicasted and m in self.queued:
            kind = Queued
        elif kind is Delivered and self.is_excused(m):
            kind = Unsent
        elif not changes:
            return event
        return kind(**attrs.asdict(event, recurse=False) | changes)

    def _reroute(self, hidden: set[int], one_order: bool) -> None:
        ledger = self.ledger
        if one_order or hidden:
            routes = [
                replace(r, primitive=UNIFORM) if one_order and r.primitive == ABCAST else r for r in ledger.routes
            ]
            self.route = array("I", map([*map(ledger.number_of, routes)].__getitem__, ledger.route))
            for m in hidden:
                route = routes[ledger.route[m]]
                self.route[m] = ledger.number_of(Route(f"{route.group} {ASIDE}".lstrip(), None, route.primitive))
        if hidden:
            self.groups = stays_of(ledger, self.route)

    def _take_out_queued(self) -> set[int]:
        queued, sent_in = set[int](), [0] * len(self.route)
        for stays in self.groups.values():
            for stay in stays:
                for m in stay.sent:
                    sent_in[m] = stay.view.id
            late = set[int]()
            for stay in stays:
                number = stay.view.id
                late.update([m for m in stay.got if sent_in[m] and sent_in[m] != number])
                queued.update(() if number else stay.sent)
            for stay in stays if late else ():  # what anybody delivers in the view of its multicast has not waited
                late -= {m for m in late.intersection(stay.got) if sent_in[m] == stay.view.id}
            queued |= late
            for stay in stays:
                for m in stay.sent:
                    sent_in[m] = 0
        for stay in (stay for stays in self.groups.values() for stay in stays if not queued.isdisjoint(stay.sent)):
            others = array("I", (m for m in stay.sent if m not in queued))
            stay.queued, stay.sent = len(stay.sent) - len(others), others
        return queued

    def _moves(self) -> Iterator[Installed]:
        return (s.end for stays in self.groups.values() for s in stays if s.view.id and isinstance(s.end, Installed))
