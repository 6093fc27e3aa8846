"""The common part of the state machines: they check rules, and end a run when a rule is broken."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import ClassVar, Generic, TypeVar

from hypothesis.stateful import RuleBasedStateMachine

from models.search.broken import Broken, Demands
from models.search.wording import History
from vsync.types import Address

P = TypeVar("P")


class Search(RuleBasedStateMachine):
    """A search for a run that breaks a rule.

    A failing run is printed as a program. So the arguments of the rules must be values that can be written down, and
    each rule must be possible in each state: it does nothing if it has nothing to act on.
    """

    #: For mutants, the one guarantee that counts. Whatever else goes wrong with a mutant, be it an assertion of its
    #: own, ends the run without a failure.
    only: ClassVar[str | None] = None

    #: Whether the step rules are left out, as `pytest --guarantees-only` asks.
    guarantees_only: ClassVar[bool] = False

    #: The TLA+ modules whose mistakes the machine is meant to find.
    protocols: ClassVar[tuple[str, ...]] = ()

    #: The situations that the runs of plain `pytest` must reach. A run adds those that it reaches to ``situations``.
    hard_situations: ClassVar[tuple[str, ...]] = ()

    #: How many rules a run calls.
    steps: ClassVar[int] = 40

    #: How many runs plain `pytest` makes, how many of those `vsync verify` makes, and how many `pytest --effort 1`.
    runs: ClassVar[int] = 60
    runs_in_verify: ClassVar[int] = 20
    long_runs: ClassVar[int] = 240

    #: How many rounds a calm system may take to come to rest.
    rounds_max: ClassVar[int] = 300

    def __init__(self) -> None:
        super().__init__()
        self.over = False
        self.situations: set[str] = set()
        self.history = History()
        self.checks_steps = self.only is None and not self.guarantees_only
        self.demand = Demands(self.only).demand

    def attempt(self, what: Callable[[], object]) -> bool:
        """Call a function, unless the run is over; returns whether it did anything."""
        if self.over:
            return False
        try:
            return bool(what())
        except Exception as error:
            first, self.over = not self.over, True
            if self.only is None:
                if first:
                    self.explain(error)
                raise
            if isinstance(error, Broken) and error.guarantee == self.only:
                raise
            return False

    def explain(self, error: Exception) -> None:
        """Add helpful facts to an error."""

    def teardown(self) -> None:
        """Let the system settle, and check the rules for the end."""
        self.attempt(self.calm_down)
        self.attempt(self.at_rest)

    def calm_down(self) -> None:
        """Continue without faults until nothing changes any more."""
        for _ in range(self.rounds_max):
            if self.over or not self.calm_round():
                return
        raise Broken("Settling", "nothing comes to rest")

    def calm_round(self) -> bool:
        """Do everything that is due; returns whether there was anything."""
        return False

    def at_rest(self) -> None:
        """Check the rules for the end of a run."""


class Channels(Generic[P]):
    """Reliable FIFO channels, one for each ordered pair of processes."""

    def __init__(self) -> None:
        self.packets: dict[tuple[Address, Address], deque[P]] = {}

    def send(self, source: Address, destination: Address, packet: P) -> None:
        self.packets.setdefault((source, destination), deque()).append(packet)

    def take(self, source: Address, destination: Address) -> P:
        return self.packets[source, destination].popleft()

    def waiting(self, source: Address | None = None) -> list[tuple[Address, Address]]:
        """The channels with packets in flight, perhaps only those of one source."""
        full = (ends for ends, packets in self.packets.items() if packets)
        return sorted((ends for ends in full if source in (None, ends[0])), key=str)

    def drop_to(self, destination: Address, *, keep: Callable[[P], bool] = lambda _: False) -> None:
        """Lose the packets in flight to a process: all, or all but those to ``keep``."""
        for ends, packets in self.packets.items():
            if ends[1] == destination:
                self.packets[ends] = deque(filter(keep, packets))

    def shorten(self, source: Address, destination: Address, packets: int) -> None:
        """Lose the last packets of a channel."""
        for _ in range(packets):
            self.packets[source, destination].pop()
