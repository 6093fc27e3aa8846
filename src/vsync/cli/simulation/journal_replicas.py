"""Compares the replicas again when `vsync replay --main` runs the journals of a simulation."""

from collections.abc import Callable, Iterable, Iterator
from itertools import chain
from typing import Any, Final

from rich.text import Text

from vsync.check.narration.steps import ToldStep
from vsync.cli.simulation.journal_contents import Contents
from vsync.node.node import Node
from vsync.node.running import Main
from vsync.testing.divergence.comparing import AT_LAST_MEETING, AT_REST
from vsync.testing.divergence.telling import divergence_of
from vsync.testing.divergence.watching import Comparison
from vsync.testing.failures import summary_of
from vsync.testing.service_states import name_of
from vsync.testing.states import ReplicasDiffer
from vsync.traces.format import Divergence, Failure

ROUNDING_SECONDS: Final = 1e-6


class ReplayedReplicas:
    """The members in all journals of a run.

    They are compared as they were in that run: by their states if it is the `failure` of a search, and else, as in
    `simulate`, only by the results of updates.

    Attributes:
        error: After `conclude`, how the replicas differ, if they do. `divergence` is where that begins.
        result: After `conclude`, "failed" if they differ; "differs" if they did, and cannot be compared; else "exact".
    """

    def __init__(self, failure: Failure | None) -> None:
        self.error: ReplicasDiffer | None = None
        self.divergence: Divergence | None = None
        self.result = "exact"
        self._is_of_search = failure is not None
        self._failure = failure or Failure(error="", steps=[], table=[])
        self._found: list[ReplicasDiffer] = []
        self._comparison = Comparison(self._found.append)

    def watched(self, main: Main[Any], contents: Contents, is_over: Callable[[], bool]) -> Main[Any]:
        """Return the application for one journal, watched as in the run."""
        ended = (contents.began or 0) + contents.seconds + ROUNDING_SECONDS
        # A member that has crashed earlier may rightly have delivered its last messages in another order.
        survives = all(ended >= seconds for seconds, *_ in self._failure.faults[-1:])

        def watched_main(node: Node) -> Any:
            if self._is_of_search:
                self._comparison.attach(node, lambda: survives and is_over())
            else:
                self._comparison.watch_results()
            return main(node)

        return watched_main

    def conclude(self, steps: Iterable[ToldStep], *, calls_differ: bool, with_bodies: bool) -> list[Text]:
        """Compare the members, once all journals have been replayed, and return what to tell the user."""
        recorded = self._failure.error
        again = Text(self._failure.repeat or "Run the simulation again.")
        have_differed = recorded.startswith(ReplicasDiffer.__name__) if self._is_of_search else bool(self._found)
        if not have_differed:
            is_outside = any(subjects == ("the run",) for _, subjects, _, _ in self._failure.faults[-1:])
            unchecked = Text(f"The run has failed outside main, which a replay does not check: {recorded}", "yellow")
            return [unchecked, again] if is_outside else []
        if calls_differ:
            why = "The journals have the messages of the recorded code, in their recorded order, so only a new run can"
            return [Text(f"{why} tell whether ReplicasDiffer is fixed.", "yellow"), again]
        self.error = self._difference()
        if self.error:
            self._comparison.trace_back(self.error)
            self.result, self.divergence = "failed", divergence_of(self.error, [*steps], with_values=with_bodies)
            return [*self._report(self.error, again)]
        compared = {meeting.when for meeting in self._comparison.last_meetings()}
        if (AT_REST in recorded and AT_REST not in compared) or (AT_LAST_MEETING in recorded and not compared):
            self.result = "differs"
            return [Text("The replicas cannot be compared: no two have read the same events.", "yellow"), again]
        return [Text("The replicas agree in this replay.", "green")]

    def _difference(self) -> ReplicasDiffer | None:
        """Return the error for two replicas that differ in the replay, or None if there is none.

        The difference that the saved failure reports is preferred, so that the output refers to the same steps.
        """
        errors = []
        for error in chain(self._comparison.differences(), self._found):
            if summary_of(error) == self._failure.error:
                return error
            errors.append(error)
        # A joiner gets the state that the recorded code has made, so it may differ just because that was fixed.
        reported = self._failure.table[0] if self._failure.table else ()
        joiners = {error._cause.joiner for error in errors if error._cause and error._cause.joiner}
        stale = {joiner for joiner in joiners if name_of(joiner) not in reported}
        return next((error for error in errors if not error._cause or stale.isdisjoint(error._cause.members)), None)

    def _report(self, error: ReplicasDiffer, again: Text) -> Iterator[Text]:
        yield Text("The replicas still differ.", "bold red")
        yield Text(f"{ReplicasDiffer.__name__}: {error}")
        if self.divergence:
            yield from map(Text, self.divergence.lines())
        if not (error._cause and (error._cause.have_crossed or error._cause.partners)):
            yield Text("A joiner gets its recorded state here. So if you change what is saved, you need a new run.")
            yield again
