"""What has happened in a run: the memberships, the calls, the updates that have raised, and the faults."""

from __future__ import annotations

import asyncio

from attrs import Factory

from models.toolkit.history import NEVER, Span, record

EVERYWHERE = "everywhere"


@record
class Membership(Span):
    """One `Service` object, from the beginning of its join to the end of its block."""

    node: int
    name: str  # of the service
    service: object = None
    ledger: object = None  # the handle by which this member updates and reads
    joined: float = NEVER  # when the join has returned
    must_leave: asyncio.Event = Factory(asyncio.Event)
    has_diverged: bool = False  # whether an update has raised at this member alone
    error: Exception | None = None

    @property
    def is_serving(self):
        """Whether it has the state, and is meant to keep it. A member with ``rejoin`` may be away for a while."""
        is_inside = self.joined < NEVER and self.ended == NEVER
        return is_inside and self.service.is_open and not self.must_leave.is_set()

    def __repr__(self):
        return f"the member of {self.name} at node {self.node}"


@record
class Call(Span):
    """An update, a series of updates that do not wait for replies, or a read."""

    node: int
    name: str  # of the service
    what: str
    error: Exception | None = None

    def __repr__(self):
        return f"{self.what} in {self.name} by node {self.node}"


@record
class Departure:
    """A member stops, crashes or is isolated. Whatever only that member knew may be lost with it."""

    time: float
    node: int
    name: str  # of the service


class History:
    def __init__(self, services):
        self.now = lambda: 0.0
        self.memberships: list[Membership] = []
        self.calls: list[Call] = []
        self.departures: list[Departure] = []
        self.isolations: list[tuple[float, int]] = []  # when a node was cut off or frozen long enough to be excluded
        self.events: list[tuple[float, str]] = []  # only for the timeline
        self.raises_at: dict[int, int | str] = {}  # by value: the node at which its update is to raise, or EVERYWHERE
        self.refused = {name: {} for name in services}  # by value: when an update first raised that raises everywhere
        self.diverged = {name: {} for name in services}  # by value: when an update raised at one member alone
        self.acknowledged = {name: set() for name in services}  # the values whose updates have returned
        self.shown = {name: [] for name in services}  # each read, with one list of values that it has returned

    def note(self, event):
        self.events.append((self.now(), event))

    def timeline(self):
        lines = [(time, f"-- {event}") for time, event in self.events]
        for each in self.memberships:
            lines.append((each.began, f"{each} begins to join"))
            lines.append((each.joined, f"{each} has joined"))
            lines.append((each.ended, f"{each} ends {each.error or ''}"))
        for call in self.calls:
            lines.append((call.began, f"{call} begins"))
            lines.append((call.ended, f"{call} ends {call.error or ''}"))
        lines.sort(key=lambda line: line[0])
        return "\n".join(f"{time:8.3f}  {text[:200]}" for time, text in lines if time < NEVER)
