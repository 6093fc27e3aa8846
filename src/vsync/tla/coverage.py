"""Counts the actions of all runs of a test, and names those that were never taken."""

from collections import Counter
from collections.abc import Iterable

from vsync.modelcheck.evaluator.messages import Lineage
from vsync.tla.specification import Run, Specification, names_in


class Coverage:
    """The steps of the runs that have passed."""

    def __init__(self) -> None:
        self._counts: Counter[Lineage] = Counter()
        self._methods: set[str] = set()
        self._called: set[str] = set()

    def add(self, run: Run, methods: Iterable[str], called: Iterable[str]) -> None:
        """Counts a run, given the actions that have a method, and those that its steps have named."""
        self._counts += run._counts
        self._methods.update(methods)
        self._called.update(called)

    def result(self, specification: Specification, untested: Iterable[str]) -> tuple[str, list[str]]:
        """Returns the counts as a sentence, and the actions that were neither taken nor excused."""
        session = specification._running()
        excused = {*names_in(untested), *specification._unrecorded}
        for name in excused:
            session.ask("lineages_of", name)  # which refuses an unknown one
        taken = {name for lineage in self._counts for name in lineage}
        counts: Counter[str] = Counter()
        missing = {}
        for lineage in session.ask("lineages"):
            if self._counts[lineage]:
                counts[lineage[-1]] += self._counts[lineage]
            if excused.isdisjoint(lineage) and (lacking := [name for name in lineage if name not in taken]):
                missing[lacking[-1]] = True
        counted = {name for lineage in session.ask("lineages") for name in lineage}
        for action in sorted(
            self._methods - self._called - counted
        ):  # it is part of another action, and has no count of its own
            if any(excused.isdisjoint((action, *lineage)) for lineage in session.ask("lineages_of", action)):
                missing[action] = True
        told = ", ".join(f"{name} {count:,}" for name, count in counts.most_common())
        summary = f"{session.name} accepts {counts.total():,} steps{': ' * bool(told)}{told}."
        return summary, list(missing)
