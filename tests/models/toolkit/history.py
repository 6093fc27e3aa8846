"""What the programs of a run have asked for and read, and the faults. That is all that the reference models know.

Times are virtual seconds. No two are equal, so of any two observations one is the earlier.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from attrs import Factory, define

if TYPE_CHECKING:
    from .program import Life

NEVER = math.inf
SESSION_SECONDS = 5
LEASE_SECONDS = 0.8

record = define(eq=False, repr=False, kw_only=True)


@record
class Span:
    began: float
    ended: float = NEVER

    def overlaps(self, other):
        return self.began < other.ended and other.began < self.ended


@record
class Call(Span):
    """One use of a tool's rule. Its ``id`` is also the value that it writes, so each value names its writer."""

    id: int
    life: Life
    tool: str
    name: str
    kind: str
    arguments: dict
    seen: list = Factory(list)  # what it has read before its end
    result: object = None
    error: BaseException | None = None

    @property
    def has_returned(self):
        return self.ended < NEVER and self.error is None

    def __getitem__(self, name):
        return self.arguments[name]

    def __repr__(self):
        arguments = ", ".join(f"{name}={value!r}" for name, value in self.arguments.items())
        return f"#{self.id} {self.tool}.{self.name}({arguments}) of {self.life}"


@record
class Work(Span):
    """A piece of the application that a tool has let run: an entry, an action, or the block of a lock or a job."""

    life: Life
    call: Call  # that has asked for it
    subject: object = None
    token: int = 0
    error: BaseException | None = None

    def __repr__(self):
        return f"the work of {self.life} for #{self.call.id}" + (f" on {self.subject!r}" if self.subject else "")


@record
class Fault(Span):
    """A disturbance, until all members are back."""

    name: str
    isolated: tuple[int, ...] = ()  # the nodes that are partitioned or frozen
    is_freeze: bool = False
    is_long: bool = False  # longer than a session lasts
    down: str = ""  # the services that have no members, a letter each
    is_loss: bool = False  # and no log


@record
class Closure(Span):
    """A time in which a service may have refused requests."""

    service: str
    to: str  # "all", or "clients"


class History:
    def __init__(self):
        self.clock = lambda: 0.0
        self.lives: list[Life] = []
        self.calls: list[Call] = []
        self.work: list[Work] = []
        self.faults: list[Fault] = []
        self.closures: list[Closure] = []
        self.clock_errors: dict[object, float] = {}  # the greatest that each `Clock` has stated
        self._latest = 0.0

    def now(self):
        self._latest = max(self._latest + 1e-9, self.clock())
        return self._latest

    def running(self):
        return [life for life in self.lives if life.is_running]

    def members(self, service):
        """The running members, oldest first."""
        return sorted((life for life in self.running() if life.serves == service), key=lambda life: life.began)

    def faults_in(self, span):
        """A lease that was not renewed during a fault may end after it."""
        return [each for each in self.faults if each.began < span.ended and span.began < each.ended + LEASE_SECONDS]

    def has_outage(self, span, service):
        return any(service in fault.down for fault in self.faults_in(span))

    def deadline(self, since, seconds):
        """When so many seconds in a row have passed without a fault. Progress is promised only for such times."""
        for fault in self.faults:
            if fault.began < since + seconds:
                since = max(since, fault.ended)
        return since + seconds

    def timeline(self):
        lines = []
        for fault in self.faults:
            lines += [(fault.began, f"-- {fault.name}"), (fault.ended, "-- all members are back")]
        for life in self.lives:
            lines += [(life.began, f"{life} runs"), (life.ended, f"{life} ends {life.error or ''}")]
        for work in self.work:
            ending = f"is cut off by {work.error!r}" if work.error else "ends"
            lines += [(work.began, f"{work} begins"), (work.ended, f"{work} {ending}")]
        for call in self.calls:
            outcome = f"raises {call.error!r}" if call.error else f"returns {call.result!r}"
            seen = f", and has seen {call.seen}" if call.seen else ""
            lines += [(call.began, repr(call)), (call.ended, f"#{call.id} {outcome}{seen}")]
        return "\n".join(f"{time:8.3f}  {text[:200]}" for time, text in sorted(lines) if time < NEVER)
