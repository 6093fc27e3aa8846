"""Shrinks a failing run, confirms it in a fresh JVM, and adds to its error a program that repeats the run.

Hypothesis shrinks the arguments of the machine's own rules. But it is slow to shorten a run, because removing one step
changes the meaning of the later choices. So this module leaves out the calls of a failing run one by one, as for a
`NodesMachine`. A pause of the event loop counts as a call, so unnecessary overlaps between steps are removed too.
"""

from __future__ import annotations

import random
import traceback
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, NoReturn

import hypothesis
from attrs import evolve, frozen
from hypothesis.errors import HypothesisException

from vsync.check.histories.verdict import Undecided
from vsync.errors import EngineError, InputError
from vsync.modelcheck.evaluator.packed_values import Named
from vsync.testing import programs
from vsync.testing.failures import cause_of, kinds, numbered, smallest, with_own_frames
from vsync.testing.hypothesis_internals import Choices, NotAllowed, drops_run, how_to_reproduce
from vsync.tla.example import Example
from vsync.tla.interrupts import keeping_interrupts
from vsync.tla.methods import INIT, name_in_python
from vsync.tla.specification import call_text
from vsync.tla.values import Record, in_python

if TYPE_CHECKING:
    from vsync.tla.machine import SpecificationMachine

NO_VERDICT: Final = (Undecided, InputError, EngineError)
"""The errors that say nothing about the code, so that a shorter run would be no help."""
_PAUSE: Final = "pause_loop_in_next_step"


@frozen
class Choice:
    """A step that the specification has chosen. It has what `vsync.testing.programs` needs of a rule."""

    action: str
    arguments: Named
    preconditions = targets = ()

    def function(self, machine: SpecificationMachine) -> None:
        """Take the step."""
        machine._example.take(self.action, self.arguments)


class ChosenStep(programs.Step):
    """The call for a `Choice`."""

    def __str__(self) -> str:
        arguments = "".join(f", {name_in_python(name)}={in_python(value)}" for name, value in self.rule.arguments)
        return f"{programs.MACHINE}.take_step({self.rule.action!r}{arguments})"


@frozen
class LoopControl:
    """A call by which the search pauses the loop, or lets it continue. Like a `Choice`, it stands in for a rule."""

    method: str
    argument: int
    preconditions = targets = ()

    def function(self, machine: SpecificationMachine) -> None:
        """Make the call."""
        getattr(machine, self.method)(self.argument)


class LoopStep(programs.Step):
    """The call for a `LoopControl`."""

    def __str__(self) -> str:
        argument = f"iterations={self.rule.argument}" if self.rule.method == _PAUSE else self.rule.argument
        return f"{programs.MACHINE}.{self.rule.method}({argument})"


def pause(iterations: int) -> LoopStep:
    """Returns the call that pauses the loop in the next step."""
    return LoopStep(LoopControl(_PAUSE, iterations), {})


RESUME: Final = LoopStep(LoopControl("advance_time", 0), {})
"""The call that lets a paused loop run until it is idle."""


@frozen(kw_only=True)
class Failure:
    """A run that has failed.

    Attributes:
        example: The run's machine, and the steps of the specification.
        calls: The calls that have taken these steps.
        choices: The choices of Hypothesis for this run, or for the run from which it was shrunk.
        uses_random: Whether the code has used the module `random`.
    """

    error: BaseException
    example: Example
    calls: Sequence[programs.Step]
    choices: Choices
    uses_random: bool

    @property
    def size(self) -> tuple[int, int]:
        """The number of calls and the length of their text. Of two failures, the smaller one is reported."""
        return len(self.calls), sum(len(str(call)) for call in self.calls)


def concluded(found: Failure, settings: hypothesis.settings) -> Failure:
    """Shrink a failure, repeat it in a fresh JVM, and return the result.

    If the failure does not recur there, the error of the result is `Undecided`.
    """
    try:
        shrunk = _shrunk(found) if hypothesis.Phase.shrink in settings.phases else found
        found.example.machine.specification._close()
        confirmed = _repeated(found, shrunk.calls, explains=True)
    except (Undecided, EngineError) as problem:
        found.error.add_note(f"The run was neither shrunk nor confirmed, because {problem}")
        return found
    if confirmed is not None and cause_of(confirmed.error) == cause_of(found.error):
        return confirmed
    doubt = Undecided(
        f"a run has failed, but not again in a fresh JVM: {shrunk.error}\nCHOOSE or RandomElement may be the "
        "cause: TLC takes one candidate, which need not be the code's, so use \\E there. Or the code differs "
        "from run to run, through random numbers, the time, or a global that an earlier run has changed."
    )
    return evolve(shrunk, error=doubt)


def error_of(failure: Failure, settings: hypothesis.settings) -> BaseException:
    """Returns the error of a failure, with the notes that say how to repeat it, and only the frames that help."""
    error, steps, calls = failure.error, failure.example.steps, failure.calls
    if steps and len(steps) != sum(isinstance(call, ChosenStep) for call in calls):
        error.add_note(numbered([call_text(*step) for step in steps]).replace("The run:", "The steps:", 1))
    if settings.print_blob and failure.choices:
        error.add_note(f"To repeat the search's run, decorate the class with {how_to_reproduce(failure.choices)}")
    if calls or not isinstance(error, NO_VERDICT):
        text = programs.program_text(type(failure.example.machine), calls, uses_random=failure.uses_random)
        heading, program = text.split("\n", 1)
        imports = [f"    from {Record.__module__} import Record"] * ("Record({" in program)
        error.add_note("\n".join([heading, *imports, program]))
    frames = traceback.extract_tb(with_own_frames(error).__traceback__)
    is_ours = frames and Path(frames[-1].filename).parent == Path(__file__).parent
    if is_ours and isinstance(error, (AssertionError, *NO_VERDICT)):
        # The message and the program say more than the frames that lead to the check.
        with suppress(type(error)):
            _fail(failure.example.machine, error.with_traceback(None))
        error.__traceback__ = error.__traceback__ and error.__traceback__.tb_next
    return error


def is_failure(error: BaseException) -> bool:
    """Return whether an exception means that the run has failed, rather than that Hypothesis drops the run."""
    return isinstance(error, kinds()) and not isinstance(error, HypothesisException) and not drops_run(error)


def _fail(state: SpecificationMachine, error: BaseException) -> NoReturn:
    raise error  # with --pdb, `state` is the machine of the failing run


def _shrunk(found: Failure) -> Failure:
    best, cause = found, cause_of(found.error)
    initializers = found.example.machine._own_initializers

    def is_needed(call: programs.Step) -> bool:
        """Return whether a call is `Init` or an initializer, which shrinking must not remove."""
        if isinstance(call, ChosenStep):
            return bool(call.rule.action == INIT)
        return call.rule.function.__name__ in initializers

    def fails(rest: Sequence[programs.Step]) -> bool:
        nonlocal best
        failure = _repeated(found, [*filter(is_needed, found.calls), *rest], explains=False)
        if failure is None or cause_of(failure.error) != cause:
            return False
        best = failure
        return True

    rest = [call for call in found.calls if not is_needed(call)]
    if fails(rest):
        smallest(rest, fails, _simpler)
    return best


def _simpler(call: programs.Step) -> Iterator[programs.Step]:
    if isinstance(call, LoopStep):
        return map(pause, range(call.rule.argument))
    return programs.without_one_argument(call)


def _repeated(found: Failure, calls: Sequence[programs.Step], *, explains: bool) -> Failure | None:
    """Makes these calls on a new machine like that of `found`, and returns its failure."""
    made: list[programs.Step] = []
    example = found.example
    random.seed(0)  # as Hypothesis does for each example
    try:
        with keeping_interrupts(), example.machine._create_another() as machine:
            example = machine._example
            example.explains = explains
            programs.execute(machine, _still_offered(calls, example), made)
    except NotAllowed:
        return None
    except (Undecided, EngineError):
        raise
    except kinds() as error:
        return evolve(found, error=error, example=example, calls=made) if is_failure(error) else None
    return None


def _still_offered(calls: Sequence[programs.Step], example: Example) -> Iterator[programs.Step]:
    """Yield the calls one at a time, and skip each step that is not possible once the earlier calls have been made."""
    for call in calls:
        choice: Any = call.rule
        if not isinstance(call, ChosenStep) or (choice.action == INIT and example.run is None):
            yield call
            continue
        example.settle()
        if choice.arguments in example.offers(choice.action):
            yield call
