"""Decides whether a test without a failing run has passed. It must have checked the code, and taken each action."""

import warnings
from collections import Counter
from collections.abc import Iterable, Mapping
from typing import Final

from attrs import field, frozen

from vsync.check.histories.verdict import Undecided
from vsync.tla.coverage import Coverage
from vsync.tla.example import Example
from vsync.tla.specification import Specification

DROPPED_MIN: Final = 200
"""From so many dropped runs on, nine in ten are too many. Hypothesis gives up only later, and then without a word."""
_NOTHING_ENABLED: Final = "the specification was at its end, or allowed only actions without a method."


@frozen(kw_only=True)
class Obstacles:
    """What prevented a run from taking further actions at its end.

    Attributes:
        causes: Why some actions were not offered, as sentences.
        is_stuck: Whether the run could take no further step.
        is_unsure: Whether the specification could be in several states.
    """

    causes: Mapping[str, str] = field(factory=dict)
    is_stuck: bool = False
    is_unsure: bool = False


class Outcome:
    """What the runs of one test have done.

    Attributes:
        passed: How many runs have passed.
        dropped: How many runs `assume` or a filter has dropped.
    """

    def __init__(self, specification: Specification, untested: Iterable[str], *, compares: bool) -> None:
        self._specification, self._untested = specification, untested
        self.passed = self.dropped = 0
        self._compares, self._has_checked = compares, False
        self._has_returned: dict[str, bool] = {}  # for each async function that was called
        self._coverage = Coverage()
        self._called: set[str] = set()
        self._causes: dict[str, str] = {}
        self._stuck: Counter[str] = Counter()  # the runs, by their causes
        self._stuck_unsure = 0

    @property
    def drops_too_many(self) -> bool:
        """Whether the test has dropped nine in ten of many runs."""
        return self.dropped >= max(DROPPED_MIN, 9 * self.passed)

    def uncalled(self, actions: Iterable[str]) -> list[str]:
        """Returns those of the actions that no step has named so far."""
        return [each for each in actions if each not in self._called]

    def add(self, example: Example, obstacles: Obstacles) -> None:
        """Counts a run that has passed."""
        assert example.run is not None, "it has been compared"
        called = {action for action, _ in example.steps}
        self._coverage.add(example.run, example.methods, called)
        self._called |= called
        self._has_checked |= example.has_checked
        for name, has_returned in example.has_returned.items():
            self._has_returned[name] = self._has_returned.get(name) or has_returned
        self._causes.update(obstacles.causes)
        self.passed += 1
        if obstacles.is_stuck:
            self._stuck[next(iter(obstacles.causes.values()), _NOTHING_ENABLED)] += 1
            self._stuck_unsure += obstacles.is_unsure and bool(obstacles.causes)

    def report(self) -> None:
        """Prints the counts, or raises Undecided."""
        __tracebackhide__ = True
        summary, missing = self._coverage.result(self._specification, self._untested)
        stuck = []
        for cause, _ in self._stuck.most_common(1):
            stuck.append(f"{self._stuck.total()} of {self.passed} runs got stuck. Most often, {cause}")
        if doubts := self._doubts(missing):
            raise Undecided("\n".join([*doubts, summary, *stuck]))
        if 2 * self._stuck_unsure > self.passed:  # pytest hides what a test prints if it passes
            warnings.warn(stuck[0], stacklevel=1)
        print("\n".join([summary, *stuck]))

    def _doubts(self, missing: list[str]) -> list[str]:
        doubts = []
        if missing:
            remedy = (
                "Add a method or a rule that takes it, allow more steps or larger constants, or name it in `untested`."
            )
            advice = dict.fromkeys(self._causes.get(action, remedy) for action in missing)
            doubts.append(f"no example took {', '.join(missing)}. {' '.join(advice)}")
        if self.drops_too_many:
            doubts.append(
                f"`assume` or a filter has dropped {self.dropped} of {self.dropped + self.passed} runs. "
                "Use `@precondition`, or return from the rule, to leave out only one step."
            )
        if self.passed and not self._has_checked and not self._compares:
            doubts.append(
                "the test has compared nothing: it neither overrides `variables` nor calls `step`. "
                "Check the spelling. If its methods assert all that matters, let `variables` return {}."
            )
        waiting = [name for name, has_returned in self._has_returned.items() if not has_returned]
        if waiting and not self._has_checked:
            doubts.append(
                f"the test checks only in its methods, but {', '.join(waiting)} has never returned. "
                "If the code sleeps, add a rule that calls advance_time."
            )
        return doubts
