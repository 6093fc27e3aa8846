"""Counts the actions of all runs of a test, and names those that were never taken."""

from collections import Counter
from collections.abc import Iterable
from typing import Final

from vsync.modelcheck.evaluator.messages import Lineage
from vsync.tla.specification import Run, Specification, names_in

_NEVER_ALONE: Final = (
    "* Each of these steps also fits another action, so the code may never have taken this one. "
    "Compare a variable that tells them apart."
)


class Coverage:
    """The steps of the runs that have passed."""

    def __init__(self) -> None:
        self._counts: Counter[Lineage] = Counter()
        self._fitted_alone: set[str] = set()
        self._steps = 0
        self._methods: set[str] = set()
        self._called: set[str] = set()

    def add(self, run: Run, methods: Iterable[str], called: Iterable[str]) -> None:
        """Counts a run, given the actions that have a method, and those that its steps have named."""
        self._counts += run._counts
        self._fitted_alone |= run._fitted_alone
        self._steps += run._steps
        self._methods.update(methods)
        self._called.update(called)

    def result(self, specification: Specification, untested: Iterable[str]) -> tuple[str, list[str]]:
        """Returns the counts as a sentence, and the actions that were neither taken nor excused."""
        session = specification._running()
        required = session.stepper().lineages()
        excuses = (*names_in(untested), *specification._unrecorded)
        excused = {place[-1] for name in excuses for place in session.stepper().places_of(name)}
        taken = {name for lineage in self._counts for name in lineage}
        missing = []
        for lineage in required:
            lacking = [name for name in lineage if name not in taken]
            if lacking and excused.isdisjoint(lineage):
                missing.append(lacking[-1])
        counted = {name for lineage in required for name in lineage}
        for action in sorted(self._methods - self._called):
            places = session.stepper().places_of(action)
            # An action that is only a part of another has no count of its own.
            if any(place[-1] not in counted and excused.isdisjoint(place) for place in places):
                missing.append(action)
        return self._summary(session.name), list(dict.fromkeys(missing))

    def _summary(self, module: str) -> str:
        counts: Counter[str] = Counter()
        for lineage, count in sorted(self._counts.items()):
            counts[lineage[-1]] += count
        ambiguous = counts.keys() - self._fitted_alone
        told = ", ".join(f"{name} {count:,}{'*' * (name in ambiguous)}" for name, count in counts.most_common())
        summary = f"{module} accepts {self._steps:,} steps{': ' * bool(told)}{told}."
        return f"{summary}\n{_NEVER_ALONE}" if ambiguous else summary
