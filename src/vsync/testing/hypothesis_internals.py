"""All that ``vsync.testing`` and ``vsync.tla`` use of Hypothesis's internals, each with its reason.

Any minor release of Hypothesis may move these, so read this module before you raise its bound in pyproject.toml.

Hypothesis makes each value from *choices*, such as an index into a list. Its database and ``@reproduce_failure`` store
a run as the list of its choices. It has no public interface for those, for the rules of a machine, or for the time
between two steps.
"""

from __future__ import annotations

import contextlib
import inspect
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import wraps
from itertools import chain, islice, repeat
from random import Random
from typing import Any, Final, Protocol

from hypothesis import currently_in_test_context, stateful
from hypothesis import strategies as st
from hypothesis.control import BuildContext, cleanup, current_build_context
from hypothesis.core import reproduction_decorator
from hypothesis.errors import HypothesisException, StopTest, UnsatisfiedAssumption
from hypothesis.internal.conjecture.data import ConjectureData, DataObserver
from hypothesis.reporting import current_reporter, with_reporter
from hypothesis.stateful import RuleBasedStateMachine
from hypothesis.vendor.pretty import pretty

Choices = tuple[Any, ...]

TRIES: Final = 50
"""How many similar choices are tried for one value, and then how many random ones."""


# -- Rules. A run is recorded as its calls, so that it can be shrunk and printed --------------------

RULE: Final = stateful.RULE_MARKER
INITIALIZER: Final = stateful.INITIALIZE_RULE_MARKER
INVARIANT: Final = stateful.INVARIANT_MARKER
"""Under these three names, the decorators leave a ``Rule`` on a method."""


class Rule(Protocol):
    """What Hypothesis knows of a rule. An invariant has only ``function`` and ``preconditions``.

    Attributes:
        arguments: The strategies, as they were written.
        arguments_strategies: The same, but those of a bundle give a reference, which Hypothesis's loop resolves.
        bundles: The bundles from which the rule takes values.
        targets: The names of the bundles to which the rule adds its result.
    """

    function: Callable[..., Any]
    preconditions: Sequence[Callable[[Any], object]]
    arguments: Mapping[str, st.SearchStrategy[Any]]
    arguments_strategies: Mapping[str, st.SearchStrategy[Any]]
    bundles: Sequence[Any]
    targets: Sequence[str]


def rules_of(machine: type[RuleBasedStateMachine]) -> tuple[list[Any], list[Any], list[Any]]:
    """Return the ``Rule`` of each initializer, rule and invariant."""
    described = machine.setup_state()
    return described.initializers, described.rules, described.invariants


def set_function(rule: Rule, function: Callable[..., Any]) -> None:
    """Replace the function that Hypothesis calls. It has no hook around a rule, and some of its versions freeze one."""
    object.__setattr__(rule, "function", function)


def set_preconditions(rule: Rule, conditions: Sequence[Callable[[Any], object]]) -> None:
    """Replace the preconditions that Hypothesis checks for a rule, even if its version freezes rules."""
    object.__setattr__(rule, "preconditions", tuple(conditions))


def may_call(rule: Rule, state: RuleBasedStateMachine) -> bool:
    """Return whether a rule's bundles have values, and its preconditions hold."""
    has_values = all(state.bundles.get(bundle.name) for bundle in rule.bundles)
    return has_values and all(condition(state) for condition in rule.preconditions)


def drops_run(error: BaseException) -> bool:
    """Return whether this is how ``assume`` or a filter drops a run. A ``TaskGroup`` may have wrapped it."""
    _, others = BaseExceptionGroup("", [error]).split((UnsatisfiedAssumption, StopTest))
    return others is None


def values_in(result: Any) -> tuple[Sequence[Any], bool]:
    """Return what a rule has given to its bundles, and whether it has used ``multiple``."""
    has_several = isinstance(result, stateful.MultipleResults)
    return (result.values if has_several else [result]), has_several


def without_preconditions(method: Any) -> tuple[Any, tuple[Callable[..., object], ...]]:
    """Return a method in which Hypothesis sees no ``@precondition``, and the conditions. It allows them only on rules.

    The method itself stays as it is, since it may be that of a mixin.
    """
    if not hasattr(method, stateful.PRECONDITIONS_MARKER):
        return method, ()

    @wraps(method)
    def plain(*arguments: Any, **keywords: Any) -> Any:
        __tracebackhide__ = True
        return method(*arguments, **keywords)

    return plain, vars(plain).pop(stateful.PRECONDITIONS_MARKER)


def is_async(method: Any) -> bool:
    """Return whether a method was written with ``async def``. Hypothesis's decorators return a plain function."""
    while any(hasattr(method, marker) for marker in (RULE, INITIALIZER, stateful.PRECONDITIONS_MARKER)):
        method = method.__wrapped__
    return inspect.iscoroutinefunction(method)


def limits_of(strategy: st.SearchStrategy[Any]) -> tuple[object, object, object]:
    """Return the elements of ``st.sampled_from``, and the bounds of ``st.integers``; None for what it does not have.

    A strategy cannot be asked whether it has a value.
    """
    inner = getattr(strategy, "wrapped_strategy", strategy)
    elements = None if getattr(strategy, "_transformations", ()) else getattr(inner, "elements", None)
    return elements, getattr(inner, "start", None), getattr(inner, "end", None)


# -- Output ---------------------------------------------------------------------------------------


def as_python(value: object) -> str:
    """Return a value as Hypothesis prints it. Unlike ``repr``, that knows how it has built an object."""
    return str(pretty(value))


def filtered_output(is_wanted: Callable[[object], bool]) -> contextlib.AbstractContextManager[object]:
    """Return a context in which Hypothesis prints only some of its messages. Its settings can only silence all."""
    report = current_reporter()
    context: contextlib.AbstractContextManager[object] = with_reporter(
        lambda message: report(message) if is_wanted(message) else None
    )
    return context


def how_to_reproduce(choices: Choices) -> str:
    """Return the ``@reproduce_failure`` of a run. Hypothesis prints that only if it has ended the test itself."""
    return reproduction_decorator(choices)


# -- Steering a run. A search of ours picks the steps, and Hypothesis stores them as its own choices -


def steer(
    state: RuleBasedStateMachine,
    *,
    begin: Callable[[], None],
    between_steps: Callable[[], None],
    draw_rule: Callable[[], tuple[Rule, dict[str, Any]]],
) -> None:
    """Take over the choice of rules for a machine, if Hypothesis runs it.

    ``begin`` is called once at the start. ``between_steps`` is called before the first step and after each step.
    ``draw_rule`` replaces Hypothesis's own strategy for the next rule, which knows nothing of what a step has done, and
    switches half of the rules off.
    """
    check_invariants = state.check_invariants

    def first_check(*arguments: Any) -> None:
        __tracebackhide__ = True
        vars(state).update(check_invariants=check)
        begin()
        check(*arguments)

    def check(*arguments: Any) -> None:
        __tracebackhide__ = True
        check_invariants(*arguments)
        between_steps()

    vars(state).update(check_invariants=first_check, _rules_strategy=_Computed(draw_rule))


class _Computed(st.SearchStrategy[Any]):
    """The strategy whose value a function returns. ``st.builds`` would repeat its work for each run."""

    def __init__(self, function: Callable[[], Any]) -> None:
        super().__init__()
        self._function = function

    def do_draw(self, data: ConjectureData) -> Any:
        return self._function()


class Choosing:
    """The choices of the run that Hypothesis is making.

    Attributes:
        test: An object that all runs of one test share.
        is_final: Whether Hypothesis repeats a failure in order to report it, also for ``@reproduce_failure``.
        is_blank: Whether it has begun without any choices, as does the first run that Hypothesis generates.
    """

    def __init__(self) -> None:
        context = current_build_context()
        self._data: Any = context.data
        self.test, self.is_final = context.wrapped_test, context.is_final
        self.is_blank = not any(isinstance(each, int | float | str | bytes) for each in self._data.prefix or ())
        # Otherwise a run that ends sooner than an earlier one with the same choices would be called flaky.
        self._data.observer = DataObserver()

    @property
    def count(self) -> int:
        """The number of choices that have been made in this run."""
        return len(self._data.nodes)

    def made(self, first: int = 0) -> Choices:
        """Return the choices that have been made in this run, from the index ``first`` on."""
        return tuple(node.value for node in self._data.nodes[first:])

    def supply(self, choices: Choices) -> None:
        """Make Hypothesis use ``choices`` as its next choices, in place of any that were supplied before.

        After them, Hypothesis draws its own choices again, without a limit on their number.
        """
        self._data.prefix, self._data.index, self._data.max_choices = choices, 0, None

    def supply_step(self, choices: Choices) -> None:
        """Fix the choices for the next step's rule. Before those, Hypothesis draws whether to end the run."""
        self.supply((False, *choices))

    def end_run(self) -> None:
        """Let the run take no further step."""
        self.supply((True,))

    def draw(self, strategy: st.SearchStrategy[Any]) -> Any:
        """Return a value of a strategy."""
        return self._data.draw(strategy)

    def draw_number(self) -> int:
        """Return a natural number. It takes nothing of the 8 kB that a run may draw, which would limit its steps."""
        length = self._data.length
        number: int = self._data.draw_integer(0, None)
        self._data.length = length
        return number

    def end(self) -> None:
        """Excuse the run from the deadline, and keep Hypothesis from optimizing a ``target``, which needs its choices.

        The settings are fixed by now, and may be shared with other tests. But the deadline leaves out the time for
        draws, so all time counts as that until it has been checked. The health check for slow draws then sees none.
        """
        self._data.target_observations.clear()
        self._data.draw_times["vsync"] = time.perf_counter() - self._data.start_time
        cleanup(self._data.draw_times.clear)


# -- Drawing again. A shrunk run may have only values that its strategies allow ----------------------
#
# A strategy may depend on the state, as ``st.integers(0, self.balance)`` does. Once a deposit is left out, the recorded
# amount may be one that the test could never draw, and with which correct code fails too. So a shrunk run draws all its
# values from their strategies, and looks for choices that give the recorded ones.


class NotAllowed(BaseException):
    """Raised when a recorded call is repeated in a state in which Hypothesis would not have made it.

    This is a ``BaseException``, because an ``Exception`` would be reported as a failure of the run.
    """


class ChoiceLog:
    """Notes the choices behind each value that Hypothesis draws in the current run."""

    def __init__(self) -> None:
        self._drawn: list[tuple[object, object, slice]] = []
        self._data = current_build_context().data
        self._draw = self._data.draw
        vars(self._data).update(draw=self._noting)

    def behind(self, value: object, strategy: object) -> Choices:
        """Return the choices from which Hypothesis has drawn ``value``.

        A rule does not always get the very object that was drawn. So this takes the latest draw that best matches the
        strategy and the value.
        """
        if not self._drawn:
            return ()
        _, _, span = max(reversed(self._drawn), key=lambda each: (each[0] is strategy, each[1] is value))
        return tuple(node.value for node in self._data.nodes[span])

    def _noting(self, strategy: st.SearchStrategy[Any], *arguments: Any, **options: Any) -> Any:
        start = len(self._data.nodes)
        value = self._draw(strategy, *arguments, **options)
        self._drawn.append((strategy, value, slice(start, len(self._data.nodes))))
        return value


class Redrawing:
    """Draws the values of one run of a machine."""

    def __init__(self, state: RuleBasedStateMachine) -> None:
        self._state = state
        self._shared: dict[Any, Any] = {}  # the values of ``st.shared``

    def draw(self, strategy: st.SearchStrategy[Any], wanted: object, choices: Choices) -> Any:
        """Return a value of the strategy: the wanted one if that is found, or else what the choices give now."""
        bundles, shared = self._state.bundles, self._shared
        candidates = chain([choices], islice(_with_a_lower_index(choices), TRIES), repeat((), TRIES))
        first = None
        for seed, prefix in enumerate(candidates):
            data = ConjectureData(random=Random(seed), prefix=prefix)
            data.hypothesis_runner = self._state
            # A draw changes both of these, which must last only if its value is taken.
            self._state.bundles = {name: [*bundle] for name, bundle in bundles.items()}
            self._shared = data._shared_strategy_draws = dict(shared)
            with contextlib.suppress(StopTest, HypothesisException):  # from a filter, or an empty bundle
                value = _drawn_from(data, strategy)
                if are_equal(value, wanted):
                    return value
                first = first or (value, self._state.bundles, self._shared)
        if first is None:
            raise NotAllowed
        value, self._state.bundles, self._shared = first
        return value

    def add_to_bundles(self, names: Sequence[str], values: Sequence[object]) -> None:
        """Let later draws find the results of a rule."""
        self._state._add_results_to_targets(names, values)  # type: ignore[no-untyped-call]


def _drawn_from(data: Any, strategy: st.SearchStrategy[Any]) -> Any:
    """Draw a value of a strategy, taking all choices from ``data``.

    Some strategies take choices from the current test, whatever they are given: a list takes its length there. So
    ``data`` temporarily replaces the data of the current test.
    """
    context = current_build_context()
    of_test, context.data = context.data, data
    try:
        return data.draw(strategy)
    finally:
        context.data = of_test


def _with_a_lower_index(choices: Choices) -> Iterator[Choices]:
    """Yield variants of ``choices`` in which one integer is slightly lower.

    A list from which a strategy samples is often shorter once steps are left out, so the wanted element has a lower
    index.
    """
    for distance in range(1, TRIES):
        for place, choice in enumerate(choices):
            if type(choice) is int and choice >= distance:
                yield (*choices[:place], choice - distance, *choices[place + 1 :])


def are_equal(drawn: object, wanted: object) -> bool:
    """Return whether a drawn value is the wanted one. The default of an argument has a tuple in place of a list."""
    if type(drawn) is list and type(wanted) is tuple:
        drawn = tuple(drawn)
    try:
        return drawn is wanted or bool(drawn == wanted)
    except Exception:  # as with the arrays of NumPy
        return False


def as_in_a_test() -> contextlib.AbstractContextManager[object]:
    """Return a context in which rules can call Hypothesis's ``note``, ``event`` and ``assume``."""
    if currently_in_test_context():
        return contextlib.nullcontext()
    return BuildContext(ConjectureData.for_choices([]), wrapped_test=as_in_a_test)
