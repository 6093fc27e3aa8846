"""What the programs of a run have asked for and read. That is all that the oracle knows.

Times are ticks of one counter, so of any two observations one is the earlier.
"""

from __future__ import annotations

import math
from collections import Counter
from itertools import count

from attrs import Factory, define, frozen

from vsync import Address, Configured, View

NEVER = math.inf
INBOX = "its inbox"

record = define(eq=False, repr=False)


@record
class Process:
    """One life of a program, from its start to its exclusion, crash or exit."""

    address: Address
    node: int
    reads_one_stream: bool  # with `Node.events`
    began: int
    ended: float = NEVER
    exclusion: str = ""
    has_exited: bool = False  # through the end of the block of its `Node`
    flushed: float = 0  # it has been assured that what it multicast before this time has arrived
    read: list[tuple[Multicast, Member | str]] = Factory(list)  # each with the membership or the inbox that had it
    past: set[Multicast] = Factory(set)  # all that may cause its next multicast
    majority: list[bool] = Factory(list)

    def __repr__(self):
        return str(self.address)


@record
class Call:
    """A call of a method. ``groups`` has the groups that it names, with their addresses if the caller can know them."""

    process: Process
    method: str
    groups: dict[str, Address | None]
    arguments: dict
    began: int
    ended: float = NEVER
    error: BaseException | None = None

    @property
    def has_returned(self):
        return self.ended < NEVER and self.error is None

    def __repr__(self):
        arguments = [*map(repr, self.groups), *(f"{name}={value!r}" for name, value in self.arguments.items())]
        return f"{self.method}({', '.join(arguments)}) of {self.process}"


@record
class Multicast:
    """A body that is to be sent ``times`` in a row. Readers cannot tell the copies apart, so they count them."""

    number: int
    call: Call
    body: tuple
    times: int
    causes: frozenset[Multicast]
    is_question: bool  # whether its next reader may answer
    sent: int = 0  # how many of the calls have returned

    def __repr__(self):
        return f"m{self.number}"


@frozen
class Period:
    """A view as one member has read it: what the member had at that point, and the events up to its next view."""

    view: View
    state: Counter | None
    configuration: dict[str, str]
    events: list[Multicast | Configured] = Factory(list)


@record
class Member:
    """One block of `Node.join` or `Node.added`."""

    process: Process
    name: str
    group: Address
    join: Call | None  # None if it was added
    origin: int | None  # tells the group's state from one that has replaced it after a loss
    began: int
    leaving: float = NEVER
    ended: float = NEVER
    left: float = NEVER  # after its block has ended, it stays until its joiners have the state
    has_read_to_the_end: bool = False
    periods: list[Period] = Factory(list)

    @property
    def events(self):
        return [event for period in self.periods for event in period.events]

    def __repr__(self):
        return f"{self.process} in {self.name!r}"


@record
class Monitor:
    """One block of `Node.monitor`."""

    call: Call
    events: list = Factory(list)
    is_closed: bool = False
    is_exhausted: bool = False


@frozen
class Fault:
    node: int
    began: int
    ends_site: bool


class History:
    def __init__(self):
        self.now = count(1).__next__
        self.processes: list[Process] = []
        self.calls: list[Call] = []
        self.multicasts: list[Multicast] = []
        self.members: list[Member] = []
        self.monitors: list[Monitor] = []
        self.faults: list[Fault] = []
        self.rests = [0]  # when the system was at rest
        self.known_groups: dict[str, Address] = {}  # at the last rest. A later one may be unknown at some node.

    @property
    def rested(self) -> int:
        return self.rests[-1]

    def present(self) -> list[Member]:
        """The members that have neither left nor failed."""
        return [member for member in self.members if member.leaving == member.ended == NEVER]

    def witnesses(self, call: Call) -> list[Member]:
        """The members of the groups of a call, from before it until now."""
        return [each for each in self.present() if each.group in call.groups.values() and each.began < call.began]

    def calls_of(self, *methods: str, group: str) -> list[Call]:
        return [call for call in self.calls if call.method in methods and group in call.groups]

    def note_rest(self):
        self.rests.append(self.now())
        self.known_groups = {member.name: member.group for member in self.present()}
