"""What an assignment consists of, and the result of one of its stages."""

from __future__ import annotations

from typing import Final, Literal

import attrs
from msgspec import Struct

from vsync.conform.levels import Settings
from vsync.conform.moves import Move, Scenario
from vsync.learn.course.submissions import NODE, STORE, Kind


@attrs.frozen
class Extreme:
    """A very long or large run, and what to tell a student whose program fails it."""

    scenario: Scenario
    hint: str


@attrs.frozen
class Timed:
    """Runs that follow the program's own timers: an opening, silence, and an ending shortly before a timer fires.

    Attributes:
        opening: What starts the timers. It takes no time.
        node: Whose timers count.
        lead_ms: How long before the timer an ending begins.
        endings: Each makes one run for each timer.
    """

    opening: Scenario
    node: str
    lead_ms: int
    endings: tuple[tuple[Move, ...], ...]


@attrs.frozen(kw_only=True)
class Search:
    """A stage that `vsync conform` tests with so many random runs, and then with the given ones.

    A long run that fails is shrunk, except in a stage without random runs, where not every run would be fair.
    """

    settings: Settings
    runs: int
    fixed: tuple[Scenario, ...] = ()
    aimed: tuple[Scenario, ...] = ()
    extreme: tuple[Extreme, ...] = ()
    timed: tuple[Timed, ...] = ()


@attrs.frozen(kw_only=True)
class Budget:
    """A stage that limits the cost of one fixed run. A limit of None is not checked.

    Attributes:
        settings: What the run is checked for.
        scenario: Its moves.
        from_ms: Packets that are sent before this virtual time do not count.
        packets: How many packets all nodes may send.
        packet_bytes: How large the body of one packet may be.
        total_bytes: How large all bodies together may be.
        delivery_ms: For some primitives, how long it may take from a request to its last delivery.
        percent: The largest share of the packets that one node may send.
        then: A further run, with limits of its own.
    """

    settings: Settings
    scenario: Scenario
    from_ms: int = 0
    packets: int | None = None
    packet_bytes: int | None = None
    total_bytes: int | None = None
    delivery_ms: tuple[tuple[str, int], ...] = ()
    percent: int | None = None
    then: Budget | None = None


StoreFault = Literal["crash", "partition", "client partition", "total failure", "lost answer", "lost update"]


@attrs.frozen(kw_only=True)
class StoreRuns:
    """A stage that runs the replicated store on simulated nodes.

    Attributes:
        runs: How many random runs follow the scripted one, which has each form of each fault.
        clients: How many clients work at the same time.
        faults: The kinds of faults. A random run has half of them, in any order.
        may_give_up: Whether a call may raise `CallFailed` or `Excluded`, which leaves its outcome unknown.
        kills_clients: Whether clients fail with the servers, so that no update is tried again.
        state_bytes: If given, the clients overwrite values many times, and then a checkpoint may be this large.
        without: The tools that would solve the stage, and so may not be used.
    """

    runs: int
    clients: int = 4
    faults: tuple[StoreFault, ...] = ()
    may_give_up: bool = False
    kills_clients: bool = False
    state_bytes: int | None = None
    without: tuple[str, ...] = ("Map", "Store")


@attrs.frozen
class Stage:
    """A part of an assignment, whose points are earned as a whole. It is tried only if the stages in `after` pass."""

    title: str
    points: int
    test: Search | Budget | StoreRuns
    after: tuple[int, ...] = ()


@attrs.frozen
class Assignment:
    """An assignment. Its stages are numbered from 1, and its handout is the page of its name in `texts/`."""

    name: str
    summary: str
    stages: tuple[Stage, ...]

    @property
    def is_in_python(self) -> bool:
        """Whether a solution is a Python module, and not a program for `vsync conform`."""
        return isinstance(self.stages[0].test, StoreRuns)

    @property
    def kind(self) -> Kind:
        """What a solution looks like."""
        return STORE if self.is_in_python else NODE

    @property
    def points(self) -> int:
        """The points of all stages."""
        return sum(stage.points for stage in self.stages)


class StageResult(Struct, frozen=True):
    """How a stage went.

    `sentence` says in one line why it has not passed. `details` is the counterexample, and `files` names its files.
    """

    status: Literal["passed", "failed", "skipped"]
    sentence: str = ""
    details: str = ""
    files: tuple[str, ...] = ()


PASSED: Final = StageResult("passed")
