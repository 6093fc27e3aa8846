"""A TLA+ module with its constants, and a run that is checked against it step by step."""

from __future__ import annotations

import os
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path
from typing import Any, Final

from vsync.errors import InputError
from vsync.modelcheck.evaluator.messages import Lineage, State, Step
from vsync.modelcheck.evaluator.packed_values import Named
from vsync.tla.session import Session
from vsync.tla.source import read_source
from vsync.tla.values import in_python, named

_OPTION_OF_COMMANDS: Final = " with --spec-directory or"
"""In the advice for a missing module. A test cannot follow that part."""


class Specification:
    """A TLA+ module with values for its constants. TLC starts when it is first used.

    The configuration gives the initial predicate, the next-state relation and the invariants. By default those are
    ``Init``, ``Next`` and none. A constraint does not end a run, but as in TLC, the invariants are checked only up
    to the first state beyond it. A constraint that has a value only in TLC's search, such as one with
    ``TLCGet("level")``, counts as false, with a warning. The other sections are left out, since they are about that
    search. So temporal properties are not checked. A warning says so, unless you give a ``config`` without
    ``PROPERTY``.

    Args:
        module: The ``.tla`` file, from the working directory. For PlusCal, it must have the translation. The modules
            that it uses are found as ``vsync models`` finds them, also in ``VSYNC_TLA_LIBRARY``.
        config: The ``.cfg`` file. The default is the one with the module's name, if there is one.
        constants: Values for constants, in place of those of the configuration. They can also replace definitions,
            such as ``None == CHOOSE v : v \\notin Value``. Where the configuration has ``Quorum <- MCQuorum``,
            replace ``Quorum``. If the test needs a constant too, such as the number of nodes, keep it in Python and
            pass it here.
        unrecorded: The actions that may happen before and after any step, without being told, such as the loss of a
            message.

    Raises:
        InputError: A constant has no counterpart in TLA+. Other mistakes are raised at the first use.
    """

    def __init__(
        self,
        module: str | os.PathLike[str],
        *,
        config: str | os.PathLike[str] | None = None,
        constants: Mapping[str, Any] | None = None,
        unrecorded: Iterable[str] = (),
    ) -> None:
        self._module = Path(module).absolute()
        self._config = None if config is None else Path(config).absolute()
        self._constants = named(constants or {})
        self._unrecorded = names_in(unrecorded)
        self._session: Session | None = None

    def start(self, variables: Mapping[str, Any] | None = None) -> Run:
        """Begin a run without Hypothesis. Its method ``step(action, arguments, variables)`` checks the next step.

        Args:
            variables: The code's values of some variables. The run begins in any initial state that has them.

        Raises:
            AssertionError: There is no such state, or an invariant is false in it.
            InputError: The module, its configuration or a name has a mistake.
            EngineError: TLC cannot be started.
        """
        __tracebackhide__ = True
        run = Run(self._running())
        run._compare(named(variables or {}))
        return run

    def _running(self) -> Session:
        """Returns the session, which is started if there is none."""
        __tracebackhide__ = True
        if self._session is None or not self._session.evaluator.is_running:
            source, relation = read_source(self._module, self._config, self._constants)
            try:
                self._session = Session(self._module, source, relation, self._unrecorded)
            except InputError as error:
                raise InputError(str(error).replace(_OPTION_OF_COMMANDS, "")) from None
        return self._session

    def _close(self) -> None:
        """Ends the JVM. The next use starts a fresh one."""
        if self._session is not None:
            self._session.evaluator.close()
        self._session = None


class Run:
    """The states in which the specification can be after the steps so far. Get one from ``Specification.start``."""

    def __init__(self, session: Session, chosen: Named = (), *, explains: bool = True) -> None:
        """Begin in the initial states that have the values in `chosen`.

        Without `explains`, a failure is not explained. That saves time, since an explanation takes longer than many
        steps.
        """
        __tracebackhide__ = True
        self._session, self._explains = session, explains
        self._latest: tuple[str, Named] | None = None
        self._uncounted: list[Step] = []  # the steps since the variables were last compared
        self._counts: Counter[Lineage] = Counter()
        self._fitted_alone: set[str] = set()  # the actions that were the only possible meaning of some step
        self._steps = 0  # how many have been counted
        self._states: tuple[State, ...] = ()
        states, broken = session.stepper("the initial states").start(chosen)
        if not states and not chosen:
            raise InputError(f"{session.name} has no initial state: correct its initial predicate, or the constants")
        if not states:
            raise AssertionError(f"{session.name} has no initial state like {call_text('Init', chosen)}.")
        self._require_invariants(broken, "in an initial state")
        self._states = states
        session.runs.add(self)

    def step(
        self, action: str, arguments: Mapping[str, Any] | None = None, variables: Mapping[str, Any] | None = None
    ) -> None:
        """Check a step that the code has taken. After an error, the run is where it was before.

        Args:
            action: The name of a definition that the next-state relation reaches.
            arguments: The values of some of its parameters, or of the variables of its ``\\E``.
            variables: The code's values of some variables after the step.

        Raises:
            AssertionError: The specification does not allow the step, a variable differs, or an invariant is false.
            InputError: A name is unknown, or TLC cannot evaluate the step.
            Undecided: The evaluation has taken a minute.
        """
        __tracebackhide__ = True
        before, compared = self._states, named(variables or {})
        try:
            self._take(action, named(arguments or {}))
            self._compare(compared)
        except BaseException:
            self._states, self._uncounted = before, []
            raise

    def _offers(self, action: str, names: tuple[str, ...]) -> tuple[Named, ...]:
        """Returns the values of these arguments with which an action is enabled in all of the states, sorted."""
        __tracebackhide__ = True
        return self._session.stepper("which steps are enabled").offers(self._states, action, names)

    def _may_take(self, action: str) -> bool:
        """Whether an action is enabled in at least one of the states."""
        __tracebackhide__ = True
        return self._session.stepper("which steps are enabled").may_take(self._states, action)

    def _varying(self) -> list[str]:
        """Returns the names of the variables in which the states differ."""
        return list(self._session.stepper("the variables").varying(self._states))

    def _take(self, action: str, arguments: Named) -> None:
        """Takes a step, and checks the invariants."""
        __tracebackhide__ = True
        self._latest = action, arguments
        step = self._session.stepper(f"the step {action}").step(self._states, action, arguments)
        if not step.edges:
            reason = self._session.stepper().why_disabled(self._states, action, arguments) if self._explains else []
            raise _failure(f"{self._session.name} does not allow the step {call_text(action, arguments)}.", reason)
        if step.broken is not None:
            self._require_invariants(step.broken, f"after the step {call_text(action, arguments)}")
        self._states = step.states
        self._uncounted.append(step)

    def _compare(self, variables: Named, waiting: Callable[[], list[str]] = list) -> None:
        """Compare the code's variables with the specification's, and keep only the possible states that match.

        The steps that lead to those states are counted. If no state matches, this raises an `AssertionError`. For the
        advice in that error, `waiting` returns the names of the async methods that have not ended.
        """
        __tracebackhide__ = True
        matching = self._session.stepper("the variables").matching(self._states, variables)
        if not matching:
            stepper = self._session.stepper()
            reason = stepper.why_different(self._states, variables, bool(self._latest)) if self._explains else []
            if self._explains and self._is_as_before(variables):
                reason = [*reason, _advice_if_unchanged(waiting())]
            when = f"after the step {call_text(*self._latest)}" if self._latest else "at the start"
            raise _failure(f"The code differs from {self._session.name} {when}.", reason)
        self._states, reached = matching, set(matching)
        while self._uncounted:
            step = self._uncounted.pop()
            reached = _with_earlier(reached, step.unrecorded)
            taken = [edge for edge in step.edges if edge[1] in reached]
            self._counts.update({lineage for _, _, lineages in taken for lineage in lineages})
            meanings = [{lineage[-1] for lineage in lineages} for _, _, lineages in taken]
            self._fitted_alone.update(set.intersection(*meanings) if meanings else ())
            self._steps += 1
            reached = {before for before, _, _ in taken}
        self._session.forget_if_full()

    def _is_as_before(self, variables: Named) -> bool:
        """Whether the code's values are those from before the steps that have not been compared yet."""
        before = tuple(sorted({state for state, _, _ in self._uncounted[0].edges})) if self._uncounted else ()
        return bool(before and self._session.stepper("the variables").matching(before, variables))

    def _require_invariants(self, broken: State | None, when: str) -> None:
        __tracebackhide__ = True
        if broken is not None:
            name, reason = self._session.stepper().why_broken(broken) if self._explains else ("", [])
            headline = f"{self._session.name} violates its own invariant {name} {when}, which it allows."
            raise _failure(headline, reason)


def call_text(action: str, arguments: Named) -> str:
    """Returns a step for a message, such as `Put(k='a', v=0)`."""
    return f"{action}({', '.join(f'{name}={in_python(value)}' for name, value in arguments)})" if arguments else action


def names_in(names: Iterable[str]) -> tuple[str, ...]:
    """Returns some names, sorted. A string is one name, and not its letters."""
    return (names,) if isinstance(names, str) else tuple(sorted(names))


def _with_earlier(states: set[State], steps: Iterable[tuple[State, State]]) -> set[State]:
    """Return `states` together with every state from which a sequence of `steps` leads to one of them."""
    earlier = defaultdict(list)
    for before, after in steps:
        earlier[after].append(before)
    found, waiting = set(states), list(states)
    while waiting:
        new = set(earlier[waiting.pop()]) - found
        found |= new
        waiting += new
    return found


def _advice_if_unchanged(waiting: list[str]) -> str:
    if waiting:
        return (
            f"The code's values are the same as before, and a call of {' and of '.join(waiting)} is still waiting. "
            "If the specification lets it continue, the code has not woken it."
        )
    return "The code has changed nothing. If it may decline this step, let a rule tell it when it is taken."


def _failure(headline: str, reason: Iterable[str]) -> AssertionError:
    return AssertionError("\n".join([headline, *reason]))
