"""A Hypothesis state machine that searches for a run in which an application fails.

Its rules are multicasts of the application and faults of the system. Derive from it, and name the application and the
multicasts. You can also add conditions for the replicas::

    class CarsMachine(ApplicationMachine):
        application = Cars
        calls = st.builds(Call, payload=..., kind=st.just("abcast"))

        def consistent(self, group):
            assert ...

    TestCars = CarsMachine.TestCase

Guarantees and states are checked as in a ``SimulatedGroup``. At the end of each run, the group must settle with the
same state at all members. A failing run is reduced by leaving out steps. The error lists them, and names a trace.

Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

import sys
import unittest
from collections.abc import Callable, Sequence
from typing import Any, ClassVar

from hypothesis import HealthCheck, Phase
from hypothesis import settings as Settings
from hypothesis import strategies as st
from hypothesis.errors import HypothesisException
from hypothesis.stateful import RuleBasedStateMachine, initialize, precondition, rule, run_state_machine_as_test

from vsync.errors import InputError
from vsync.testing import failures
from vsync.testing.callbacks import faults
from vsync.testing.callbacks.application import Application, Call
from vsync.testing.callbacks.group import SimulatedGroup
from vsync.testing.failures import TRACES as TRACES
from vsync.testing.states import ReplicasDiffer

ASKING = ("ask", "ask_more", "ask_again")
"""The rule for calls has several names, so that it is drawn more often, and few runs are without it."""


def _calls_of(machine: ApplicationMachine) -> Any:
    return getattr(type(machine), "calls", vars(machine).get("calls"))


def _asking(name: str) -> Callable[..., None]:
    """Make a rule for the calls. It looks them up during the run, since they need not be in the body of the class."""

    def ask(self: ApplicationMachine, step: faults.Step) -> None:
        """A member makes a call."""
        self._take(step)

    ask.__name__ = name
    if_it_has_calls = precondition(lambda machine: isinstance(_calls_of(machine), st.SearchStrategy))
    return if_it_has_calls(rule(step=faults.asks(st.runner().flatmap(_calls_of)))(ask))


class ApplicationMachine(RuleBasedStateMachine):
    """Searches for a run in which a callback application fails.

    Attributes:
        application: The class of the application.
        calls: A strategy for the multicasts that members make.
        sites: The number of sites at the start.
    """

    application: ClassVar[Callable[..., Application]]
    calls: ClassVar[st.SearchStrategy[Call]]
    sites: ClassVar[int] = 3

    group: SimulatedGroup
    ask: ClassVar[Callable[..., None]]
    TestCase: Any
    _is_reducing = False
    _earlier_error: BaseException | None = None

    def consistent(self, group: SimulatedGroup) -> bool | None:
        """Override this to assert a condition after every step; `group.replicas()` has the applications."""

    def at_rest(self, group: SimulatedGroup) -> bool | None:
        """Override this to assert a condition at the end, when everything is delivered.

        It is not called if the faults have cost the group its majority, because multicasts then wait forever.
        """

    def __init_subclass__(cls, **arguments: Any) -> None:
        """Give the subclass its test case, and check its calls."""
        super().__init_subclass__(**arguments)
        cls.TestCase = _test_case(cls)
        if hasattr(cls, "calls") and not isinstance(cls.calls, st.SearchStrategy):
            raise InputError(f"{cls.__name__}.calls is not a strategy: write st.sampled_from([Call(...), ...])")

    @classmethod
    def search(cls, settings: Settings | None = None) -> None:
        """Make random runs, and raise the error of the first that fails, after reducing that run.

        If a subclass has rules or invariants of its own, Hypothesis shrinks the run instead, which takes longer.

        Args:
            settings: The settings of Hypothesis, such as the number of runs.

        Raises:
            InputError: The class lacks ``application``, or has its ``calls`` under another name.
        """
        __tracebackhide__ = True
        if not hasattr(cls, "application"):
            raise InputError(f"{cls.__name__} has no attribute 'application': set it to your class")
        if not hasattr(cls, "calls") and not cls._has_own_rules():
            for name in (name for name in dir(cls) if isinstance(getattr(cls, name, None), st.SearchStrategy)):
                raise InputError(f"{cls.__name__} has no calls, so nobody would multicast: rename {name} to calls")
        slow = [Phase.explain] if cls._has_own_rules() else [Phase.explain, Phase.shrink]
        phases = [phase for phase in (settings or Settings()).phases if phase not in slow]
        quick = Settings(
            settings, phases=phases, deadline=None, report_multiple_bugs=False, suppress_health_check=[*HealthCheck]
        )
        try:
            run_state_machine_as_test(cls, settings=quick)
            return
        except failures.kinds() as error:
            steps, cause = getattr(error, "_vsync_steps", []), failures.cause_of(error)

            def fails(some: Sequence[faults.Step]) -> bool:
                return (other := cls._error_of(some, is_reducing=True)) is not None and failures.cause_of(
                    other
                ) == cause

            if cls._has_own_rules() or not fails(steps):
                raise
            first = error
        raise _own_frames(cls._error_of(failures.smallest(steps, fails, faults.simpler), is_reducing=False) or first)

    # -- Rules ----------------------------------------------------------------------------------

    @initialize()
    def bootstrap(self) -> None:
        """Start a group with one member at each site."""
        self.over = True
        self._earlier_error = sys.exception()
        self._steps_taken: list[faults.Step] = []
        made: list[SimulatedGroup] = []
        try:
            self.group = SimulatedGroup(type(self).application, sites=self.sites, on_made=made.append)
        except HypothesisException:
            raise
        except failures.kinds() as error:
            for group in made:
                group.steps.append(f"the group is created, with a member at each of {self.sites} sites")
                self._report(error, group)
            raise
        self.over = False

    ask, ask_more, ask_again = map(_asking, ASKING)

    @rule(step=faults.arrivals())
    def arrive(self, step: faults.Step) -> None:
        """Packets arrive."""
        self._take(step)

    @rule(step=faults.arrivals())
    def arrive_more(self, step: faults.Step) -> None:
        """Packets arrive. The rule exists twice so that it is drawn more often."""
        self._take(step)

    @rule(step=faults.changes())
    def change(self, step: faults.Step) -> None:
        """A process joins or leaves."""
        self._take(step)

    @rule(step=faults.crashes())
    def crash(self, step: faults.Step) -> None:
        """A process or site crashes, or a site comes back."""
        self._take(step)

    @rule(step=faults.suspicions())
    def suspect(self, step: faults.Step) -> None:
        """A site suspects another, or trusts it again."""
        self._take(step)

    def teardown(self) -> None:
        """Let the group settle, and check the conditions for the end."""
        # A new exception means that an invariant has failed, or that Hypothesis drops the run.
        if hasattr(self, "group") and not self.over and sys.exception() is self._earlier_error:
            self._attempt(self._settle)

    # -- Helpers --------------------------------------------------------------------------------

    def _take(self, step: faults.Step) -> None:
        self._steps_taken.append(step)
        self._attempt(lambda: faults.take(self.group, step))

    def _settle(self) -> None:
        faults.take(self.group, faults.Settle())
        if self.group.majority_left():
            failures.asserted("at_rest", self.at_rest(self.group))

    def _attempt(self, what: Callable[[], None]) -> None:
        """Make a step and check the condition; if that fails, add the run to the error."""
        self.over = True
        try:
            what()
            failures.asserted("consistent", self.consistent(self.group))
        except HypothesisException:
            raise  # assume() discards the run
        except failures.kinds() as error:
            self._report(error, self.group)
            raise
        self.over = False

    def _report(self, error: BaseException, group: SimulatedGroup) -> None:
        group.failure, vars(error)["_vsync_steps"] = error, self._steps_taken
        if not self._is_reducing:
            failures.report(error, group.steps, type(self), group.write)

    @classmethod
    def _error_of(cls, steps: Sequence[faults.Step], *, is_reducing: bool) -> BaseException | None:
        """Make these steps without Hypothesis."""
        machine = cls()
        machine._is_reducing = is_reducing
        try:
            machine.bootstrap()
            try:
                for step in steps:
                    machine._take(step)
            finally:
                machine.teardown()
        except failures.kinds() as error:
            return error
        return None

    @classmethod
    def _has_own_rules(cls) -> bool:
        own = (name for name in dir(cls) if getattr(cls, name, None) is not getattr(ApplicationMachine, name, None))
        marks = (mark for name in own for mark in getattr(getattr(cls, name, None), "__dict__", ()))
        return any(mark.startswith("hypothesis_stateful") for mark in marks)


def _test_case(machine: type[ApplicationMachine]) -> type[unittest.TestCase]:
    class Test(unittest.TestCase):
        settings = Settings(deadline=None)

        def runTest(self) -> None:
            __tracebackhide__ = True
            machine.search(self.settings)

    Test.__name__, Test.__qualname__ = f"{machine.__name__}.TestCase", f"{machine.__qualname__}.TestCase"
    return Test


def _own_frames(error: BaseException) -> BaseException:
    """The error without the frames of the simulator, if it is about the application."""
    frames, package = error.__traceback__, __name__.partition(".")[0]
    while frames and frames.tb_frame.f_globals.get("__name__", "").partition(".")[0] in (package, "contextlib"):
        frames = frames.tb_next
    return error.with_traceback(frames) if frames or isinstance(error, ReplicasDiffer | InputError) else error
