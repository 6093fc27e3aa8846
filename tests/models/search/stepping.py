"""A state machine in which each rule is followed by many steps of the system, in an order that Hypothesis draws.

A rule for each packet would spend most of its time in Hypothesis, and forty of them would not even change a view twice.
So the rules are only the calls and the faults. Each has a further argument, a string of bytes, of which each byte makes
one choice: which of the enabled steps is next, or a detail such as how many packets a crash loses. A failing run still
shrinks choice by choice, and is printed as a program that repeats it.

Each kind of step, such as the arrivals in one channel, has a *speed* of its own. Stopping has one, too. So the fast
steps run ahead, and the next rule strikes while the slow ones are still due.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from functools import wraps
from itertools import accumulate, count, cycle
from typing import Any, Final, TypeVar

from hypothesis import strategies as st
from hypothesis.stateful import rule

from models.search.state_machine import Channels, Search
from vsync.types import Address

T = TypeVar("T")
Rule = Callable[..., None]

Step = tuple[Any, ...]
"""A method of the state machine, followed by its arguments."""

SPEEDS: Final = st.binary(min_size=16, max_size=16)
"""The speeds of the kinds of step, in the order in which those come up."""

STOPS: Final = st.sampled_from((1, 4, 16, 64))
"""The speed of stopping."""

_CHOICES: Final = st.binary(max_size=64) | st.binary(min_size=64, max_size=128)


def move(**strategies: Any) -> Callable[[Rule], Rule]:
    """Like Hypothesis's ``rule``, but the system takes some steps afterwards. An impossible move does nothing."""

    def decorate(function: Rule) -> Rule:
        @wraps(function, assigned=("__module__", "__name__", "__qualname__", "__doc__"))
        def with_steps(self: SteppingSearch, choices: bytes, **arguments: Any) -> None:
            self.choices = deque(choices)
            try:
                self.attempt(lambda: function(self, **arguments))
                self.attempt(self.proceed)
            except BaseException:  # the time of the run is over in the middle of a step, so nothing can settle
                self.over = True
                raise

        del with_steps.__wrapped__  # Hypothesis would take the signature from there
        as_rule: Callable[[Rule], Rule] = rule(**strategies, choices=_CHOICES)
        return as_rule(with_steps)

    return decorate


class SteppingSearch(Search):
    """The choices, the speeds and the end of a run. A subclass says which steps are ``enabled``."""

    rounds_max = 5_000  # a round is a single step here

    def __init__(self) -> None:
        super().__init__()
        self.choices: deque[int] = deque()
        self.is_calm = False  # whether the faults and the calls have ended
        self._turns = count(1)
        self._last_turns: dict[Step, int] = {}  # when each kind of step was last taken, in calm
        self.set_speeds(b"\0")

    def enabled(self) -> Iterator[Step]:
        """The steps that the system can take now."""
        raise NotImplementedError

    def after_step(self) -> None:
        """Check what must hold between any two steps."""

    # -- Choices --------------------------------------------------------------------------------

    def pick(self, options: Sequence[T]) -> T:
        """Choose one of the options; the first, if the rule's choices are used up."""
        return options[self.choices.popleft() % len(options) if self.choices else 0]

    def one_in(self, cases: int) -> bool:
        """Choose whether something unusual happens."""
        return self.pick(range(cases)) == cases - 1

    def lose_last_packets(self, channels: Channels[Any], site: Address) -> None:
        """Choose how many of its last packets a site loses in each channel as it crashes."""
        for ends in channels.waiting(site):
            channels.shorten(*ends, self.pick(range(len(channels.packets[ends]), -1, -1)))

    def set_speeds(self, speeds: bytes, stop: int = 1) -> None:
        """Give each kind of step a speed from 4 to 256, and stopping the speed ``stop``."""
        self._speeds: dict[Step, int] = {}
        self._next_speeds = cycle([4 << (byte % 7) for byte in speeds])
        self._stop = stop

    # -- Steps ----------------------------------------------------------------------------------

    def proceed(self, until: Callable[[], object] | None = None) -> None:
        """Take enabled steps while there are choices: until they say to stop, or else until a condition holds."""
        self.after_step()
        speeds, stop = self._speeds, 0 if until else self._stop
        while not (until and until()) and self.choices and (steps := [*self.enabled()]):
            ends = [
                *accumulate([speeds.get(step) or speeds.setdefault(step, next(self._next_speeds)) for step in steps])
            ]
            index = bisect_right(ends, self.choices.popleft() * (ends[-1] + stop) / 256)
            if index == len(steps):
                return
            self._take(steps[index])

    def calm_round(self) -> bool:
        """Take the step whose kind has waited longest."""
        self.is_calm = True
        self.choices.clear()
        step = min(self.enabled(), key=lambda step: self._last_turns.get(step, 0), default=None)
        if step is not None:
            self._last_turns[step] = next(self._turns)
            self._take(step)
        return step is not None

    def _take(self, step: Step) -> None:
        method, *arguments = step
        method(*arguments)
        self.after_step()
