"""Connects one run of a machine to Hypothesis. `chooser` picks the moves, and Hypothesis stores them as its choices.

Each move is stored as one number, followed by the choices for the arguments of a rule. Moves that are repeated from an
earlier run are stored in the same way. So the stored choices repeat the run in any process, without the runs before it.
When Hypothesis supplies the choices, from its database or while shrinking, the chooser is not used.

In an `overlapping` test, a second number follows the first. It is 0 if the event loop runs until it is idle. Otherwise
it is one more than the number of iterations before the loop pauses.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from typing import Any, Final, NamedTuple

from hypothesis import strategies as st

from vsync.errors import InputError
from vsync.testing import hypothesis_internals as internals
from vsync.testing import programs
from vsync.tla.chooser import Chooser, Move
from vsync.tla.example import Example
from vsync.tla.interrupts import keeping_interrupts
from vsync.tla.methods import INIT
from vsync.tla.outcome import Obstacles
from vsync.tla.reports import RESUME, Choice, ChosenStep, pause
from vsync.tla.search import Search

_SEEDS: Final = st.binary(min_size=8, max_size=8)
"""Of integers, Hypothesis would draw the small ones again and again."""


class _Position(NamedTuple):
    """How far a run has come: its numbers of choices and of steps, and the counts of its actions."""

    choices: int
    steps: int
    counts: Counter[Any]


class DrawnRun:
    """Controls a machine while Hypothesis runs it: picks its moves, records its calls, and reports to the `Search`.

    For a step that the specification offers, Hypothesis calls the rule `for_actions`, which calls `take_chosen_step`.
    """

    def __init__(self, example: Example, for_actions: internals.Rule) -> None:
        self._example, self._for_actions = example, for_actions
        self.has_begun = False
        self._search: Search | None = None
        self._move: Move | None = None
        self._is_choosing = False
        self._obstacles = Obstacles()
        self._until_end = ExitStack()
        internals.steer(
            example.machine, begin=self._begin, between_steps=self._between_steps, draw_rule=self._draw_rule
        )

    def take_chosen_step(self) -> None:
        """Takes the step that was drawn. If that step is not possible, lets a paused loop run until it is idle."""
        __tracebackhide__ = True
        if self._move is not None:
            self._make(ChosenStep(Choice(self._actions[self._move.kind], self._move.arguments), {}))
        elif self._example.is_paused:
            self._make(RESUME)

    def call(self, rule: internals.Rule, function: Callable[..., Any], arguments: Mapping[str, Any]) -> Any:
        """Makes the call of a rule or an invariant."""
        __tracebackhide__ = True
        recorded = self._recorder.recording(rule, function) if self.has_begun else function
        return recorded(self._example.machine, **arguments)

    def end(self, error: BaseException | None) -> None:
        """Tells the search how the run has ended."""
        __tracebackhide__ = True
        with self._until_end:
            self._tell_search(error)

    def _make(self, step: programs.Step) -> None:
        __tracebackhide__ = True
        self._recorder.steps.append(step)
        step.rule.function(self._example.machine)

    def _tell_search(self, error: BaseException | None) -> None:
        __tracebackhide__ = True
        if self._search is None:
            return
        try:
            if error is None:
                self._search.example_passed(self._example, self._obstacles)
            else:
                if self._move is not None and internals.drops_run(error):
                    self._chooser.note_drop(self._move.kind)
                calls, is_of_step = self._recorder.steps, not self._is_choosing
                self._search.example_failed(self._example, calls, self._choosing, error, is_of_step=is_of_step)
        finally:
            self._choosing.end()

    def _begin(self) -> None:
        __tracebackhide__ = True
        example, machine = self._example, self._example.machine
        self._until_end.enter_context(keeping_interrupts())
        self.has_begun, example.explains = True, False
        self._choosing, self._recorder = internals.Choosing(), programs.Recorder()
        self._recorder.begin()
        search = self._search = Search.of(machine, self._choosing)
        example.on_thread = search.note_refusal
        self._is_free = search.may_choose(self._choosing)
        if self._is_free:
            self._choosing.supply(())  # Hypothesis would spend five runs in six on variants of the one before
        seed = self._choosing.draw(_SEEDS)
        search.example_begins(self._choosing)

        self._actions = example.session.stepper().actions_among(machine._plain_methods)
        self._rules = [each for each in internals.rules_of(type(machine))[1] if each is not self._for_actions]
        if not self._actions and not self._rules:
            name = type(machine).__name__
            raise InputError(f"{name} would take no step: add a rule, or a method that is named after an action")
        self._kinds = len(self._actions) + len(self._rules)
        self._chooser = Chooser(
            search.explorer, seed, len(self._actions), len(self._rules), overlapping=machine.overlapping
        )
        self._steps_left = search.settings.stateful_step_count
        self._noted = _Position(self._choosing.count, 0, Counter())
        initial_values = example.initial_values()
        if self._is_free:
            self._choosing.supply(self._chooser.repeated() or (self._chooser.initial(len(initial_values)),))
        chosen = initial_values[self._choosing.draw_number() % len(initial_values)]
        if hasattr(machine, INIT):
            self._recorder.steps.append(ChosenStep(Choice(INIT, chosen), {}))
        example.begin(chosen)
        example.settle()

    def _between_steps(self) -> None:
        """Lets the chooser fix the choices of the next step."""
        __tracebackhide__ = True
        self._note_move()
        if not self._is_free:
            return
        self._is_choosing = True
        if repeated := self._chooser.repeated():
            self._choosing.supply(repeated)
        elif self._example.initializers_left:
            self._choosing.supply(())  # Hypothesis draws those itself
        else:
            self._choose_move()
        self._steps_left -= 1
        self._is_choosing = False

    def _note_move(self) -> None:
        """Tells the chooser what has happened since the last call."""
        run, earlier = self._example.begin(), self._noted
        counted = [(action, None) for action in sorted(run._counts - earlier.counts)]
        steps = self._example.steps[earlier.steps :]
        state = (run._states, self._example.is_paused)
        self._chooser.note(self._move, self._choosing.made(earlier.choices), state, [*counted, *steps])
        if self._move is not None:
            self._chooser.note_arguments(self._move.kind, self._choosing.made(self._first_of_arguments))
        self._move, self._noted = None, _Position(self._choosing.count, len(self._example.steps), run._counts.copy())

    def _choose_move(self) -> None:
        __tracebackhide__ = True
        is_over = self._steps_left == 0 or self._chooser.has_given_up
        chosen = None if is_over else self._chooser.move(self._offers)
        if chosen is not None:
            kind, index = chosen
            numbers = (index * self._kinds + kind, *self._choose_pause())
            self._choosing.supply_step((*numbers, *self._chooser.reused_arguments(kind)))
        elif not self._example.is_paused:
            self._note_obstacles(has_no_move=not is_over)
            self._choosing.end_run()
        elif is_over:
            self._choosing.end_run()
        else:
            # No move is possible until the paused tasks have run. We draw an impossible move, which resumes the loop.
            self._choosing.supply_step((0, 0))

    def _choose_pause(self) -> tuple[int, ...]:
        if not self._example.machine.overlapping:
            return ()
        iterations = self._chooser.pause(is_paused=self._example.is_paused)
        return (0 if iterations is None else iterations + 1,)

    def _note_obstacles(self, *, has_no_move: bool) -> None:
        """Finds out why actions are not offered at the end of the run, if it is stuck or no run has taken them."""
        __tracebackhide__ = True
        assert self._search is not None, "the run has begun"
        example, actions = self._example, self._actions
        # A rule that may always be called would hide that nothing happens any more.
        only_idles = bool(actions and self._chooser.idle_moves and not any(map(example.offers, actions)))
        is_stuck = has_no_move or only_idles
        suspects = actions if is_stuck else self._search.outcome.uncalled(actions)
        causes = {action: cause for action in suspects if (cause := example.obstacle_to(action))}
        self._obstacles = Obstacles(causes=causes, is_stuck=is_stuck, is_unsure=len(example.begin()._states) > 1)

    def _draw_rule(self) -> tuple[internals.Rule, dict[str, Any]]:
        __tracebackhide__ = True
        self._is_choosing = True
        index, kind = divmod(self._choosing.draw_number(), self._kinds)
        pause_number = self._choosing.draw_number() if self._example.machine.overlapping else 0
        drawn = self._rule_for(index, kind)
        if pause_number and self._move is not None:
            self._make(pause(pause_number - 1))
        self._is_choosing = False
        return drawn

    def _rule_for(self, index: int, kind: int) -> tuple[internals.Rule, dict[str, Any]]:
        __tracebackhide__ = True
        offers = self._offers(kind)
        if not offers:
            return self._for_actions, {}
        self._move, self._first_of_arguments = Move(kind, offers[index % len(offers)]), self._choosing.count
        if kind < len(self._actions):
            return self._for_actions, {}
        rule = self._rules[kind - len(self._actions)]
        return rule, {name: self._choosing.draw(strategy) for name, strategy in rule.arguments_strategies.items()}

    def _offers(self, kind: int) -> Sequence[Any]:
        """Return the possible arguments for a kind of move. The result is empty if no such move is possible.

        A rule that may be called has a single, empty offer, because the rule draws its own arguments.
        """
        __tracebackhide__ = True
        if kind < len(self._actions):
            return self._example.offers(self._actions[kind])
        return [()] if internals.may_call(self._rules[kind - len(self._actions)], self._example.machine) else []
