"""Builds the *story* of a counterexample, which describes it in English, and writes the counterexample as a trace.

Messages are called m1, m2, ... in the order in which they are multicast, in the story and in the trace alike.
"""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

import attrs

from vsync.check.narration import Names
from vsync.errors import InputError
from vsync.modelcheck.stories.argument import FormulaArgument
from vsync.modelcheck.stories.conclusion import DEADLOCK, Conclusion, from_trace, without_formula
from vsync.modelcheck.stories.order_cycles import Deliveries
from vsync.modelcheck.stories.sentences import StepTeller
from vsync.modelcheck.stories.value_words import ValueWords
from vsync.modelcheck.tla.behaviours import Behaviour, events_by_state, trace_header, with_lists_as_groups
from vsync.modelcheck.tla.changes import describe_changes, describe_initial, is_empty
from vsync.modelcheck.tla.sources import bundled_modules
from vsync.modelcheck.tla.tla_source import Definition
from vsync.modelcheck.tla.values import read_state
from vsync.modelcheck.tlc.counterexample import Evaluation, Taken
from vsync.modelcheck.tlc.engine_process import scratch_directory
from vsync.modelcheck.tlc.tlc_output import TlcResult, TlcVerdict
from vsync.traces.writer import TraceWriter

FIRST = "at first"
"""The text that is shown in place of an action's name for the initial state."""
FOREVER = "for ever"
"""The text that is shown in place of an action's name for the last step, which says how an infinite run continues."""
FORBIDDEN = "THE BUG: the correct module forbids this step."
FORBIDDEN_BEFORE_EDIT = "THE EDIT: the unedited module forbids this step."
_DOUBT = (
    "If the model has a VIEW, or uses TLCGet, random choices or CHOOSE among strings, check it again without these. "
    "Otherwise TLC may be wrong."
)
_NO_FAIRNESS = (
    "The specification has no fairness condition, so a run may stop after any step. If it should continue while an "
    "action is possible, add a conjunct such as `WF_vars(Next)` to the formula that SPECIFICATION names."
)
_FAIRNESS = re.compile(r"\b[WS]F_|(?<!<)<>(?!>)|~>")
_ONE_INITIAL_STATE = "Finished computing initial states: 1 distinct state"
FIRST_VARIABLES_MAX = 80
"""The most characters for the list of all initial values, with which a story may open.

The list is used only if the initial state has no events, and no nested values.
"""


@attrs.frozen(kw_only=True)
class Step:
    """The description of one state of a counterexample, and of the step that led to it.

    Attributes:
        state: The number of the state, counted from 1.
        action: The action that led to the state, with its arguments.
        changes: A phrase for each change of a variable.
        told: The description of the step, in sentences.
        variables: The action and its changes in one line, with the names that messages have in the story.
        forbidden: Whether the step is possible only because of the planted bug or the user's edit.
    """

    state: int
    action: str
    changes: tuple[str, ...]
    told: str
    variables: str
    forbidden: bool = False


@attrs.frozen(kw_only=True)
class Story:
    """A counterexample, described in English: its steps, and a conclusion that explains the violation.

    Attributes:
        in_flight: A sentence about the packets that have not arrived at the end of the run. It may be empty.
        cause: A sentence that says in which step a planted bug or an edit first matters. It is empty if that is
            unknown.
    """

    steps: tuple[Step, ...]
    in_flight: str
    conclusion: Conclusion
    cause: str = ""


def _cause(evaluation: Evaluation) -> str:
    if evaluation.forbidden is None:
        return ""
    if evaluation.forbidden:
        culprit = "The edit" if evaluation.is_of_edit else "The planted bug"
        return f"{culprit} first acts in step {evaluation.forbidden[0]}."
    if evaluation.is_of_edit:
        return "The unedited module allows each of these steps: look at what the edit prevents, assumes or claims."
    return "The correct module allows each of these steps: the bug is in what does not happen, or in what is assumed."


def _is_fixed(variable: str, specifying: Collection[Definition]) -> bool:
    """Returns whether a variable obviously has the same value in all initial states.

    That is so if the definitions of the specification, `specifying`, initialize it by a single equation without any
    choice.
    """
    states = [each for each in specifying if not re.search(r"'|\bUNCHANGED\b", each.body)]
    found = [(each, sign) for each in states for sign in re.findall(rf"(?<![.\w]){variable}\s*(=|\\in\b)", each.body)]
    if len(found) != 1:
        return False
    definition, sign = found[0]
    return sign == "=" and not definition.parameters and not re.search(r"\\E|\\/|Random", definition.body)


class Counterexample:
    """The counterexample in a result of TLC, parsed into its states and the events of each step.

    The events are those that an application sees, such as multicasts, deliveries and views.
    """

    def __init__(self, tlc: TlcResult) -> None:
        self.tlc = tlc
        self.states = tuple(read_state(state.text) for state in tlc.counterexample)
        self._behaviour = Behaviour(variables=tuple(self.states[0]), states=self.states)
        try:
            self.events = list(events_by_state(self._behaviour, name="the counterexample"))
        except InputError:  # it has no variable history or log, or one that means something else
            self.events = [[] for _ in self.states]
        messages = dict.fromkeys(event["message"] for each in self.events for event in each if "message" in event)
        has_such_names = re.search(r"\bm\d+\b", tlc.counterexample[-1].text)
        self.names = Names({} if has_such_names else {each: f"m{number}" for number, each in enumerate(messages, 1)})

    def write_trace(self, path: Path, *, source: str) -> dict[int, int]:
        """Writes the run's multicasts, deliveries and other events as a trace, and maps each line's number to its step.

        If the run has no such events, no file is written, and the result is empty.
        """
        numbered = [(step, event) for step, events in enumerate(self.events, 1) for event in events]
        lines = with_lists_as_groups([event for _, event in numbered])
        numbered = [(step, line) for (step, _), of_event in zip(numbered, lines, strict=True) for line in of_event]
        if numbered:
            with TraceWriter(path, trace_header(self._behaviour, source=source)) as writer:
                for _, event in numbered:
                    writer.write(event | ({"message": self.names.of(event["message"])} if "message" in event else {}))
        return {line: step for line, (step, _) in enumerate(numbered, 2)}  # line 1 is the header

    def story(self, evaluation: Evaluation, *, is_wanted: bool = False) -> Story:
        """Returns the description of this counterexample in English, including an explanation of the violation.

        `evaluation` has what TLC's evaluator has found out about the run. Pass `is_wanted=True` if the violated formula
        only claims that some case never occurs, so that the violation is the intended result.
        """
        in_flight = StepTeller(evaluation.modules, ValueWords(self.names)).in_flight(self.states[-1])
        conclusion = self._conclusion(evaluation, is_wanted)
        return Story(steps=self.steps(evaluation), in_flight=in_flight, conclusion=conclusion, cause=_cause(evaluation))

    def steps(self, evaluation: Evaluation) -> tuple[Step, ...]:
        """Returns a description of each step of the run.

        For an infinite run, an extra step says how the run continues.
        """
        teller = StepTeller(evaluation.modules, ValueWords(self.names))
        steps = [self._step(1, FIRST, describe_initial(self.states[0]), self._beginning(teller, evaluation))]
        for index, taken in enumerate(evaluation.steps, 1):
            steps.append(self._taken(teller, taken, index - 1, index, self.events[index]))
        steps += self._loop(teller, evaluation.back)
        mark = FORBIDDEN_BEFORE_EDIT if evaluation.is_of_edit else FORBIDDEN
        for state in evaluation.forbidden or ():
            step = steps[state - 1]
            steps[state - 1] = attrs.evolve(step, told=f"{step.told} {mark}", forbidden=True)
        return tuple(steps)

    def _beginning(self, teller: StepTeller, evaluation: Evaluation) -> str:
        """Returns the sentences that describe the initial state.

        If the model has several initial states, the sentences include the values that identify this one.
        """
        first, chosen = self.states[0], self._chosen(evaluation)
        values = "; ".join(f"{name} = {teller.words.of(first[name])}" for name in chosen)
        if self.events[0]:
            opening = f"At first, {' '.join(teller.events(self.events[0]))}"
        else:
            opening = teller.beginning(first, evaluation.specifying)
        if opening:
            return f"{opening} In this run, {values}." if chosen else opening
        variables = describe_initial(first)  # it leaves out the empty ones
        is_plain = 0 < len("".join(variables)) <= FIRST_VARIABLES_MAX and not re.search(r"<<|\[", "".join(variables))
        if is_plain and not any(is_empty(first[name]) for name in chosen):
            return f"At first, {'; '.join(variables)}."
        return f"At first, {values}." if chosen else "At first, the model is in its initial state."

    def _chosen(self, evaluation: Evaluation) -> list[str]:
        """Returns the variables of the user's modules whose values may differ between the model's initial states."""
        if _ONE_INITIAL_STATE in self.tlc.output:
            return []
        modules = [module for name, module in evaluation.modules.items() if name not in bundled_modules()]
        own = {name for module in modules for name in module.variables}
        return [name for name in self.states[0] if name in own and not _is_fixed(name, evaluation.specifying)]

    def _taken(
        self, teller: StepTeller, taken: Taken, before: int, after: int, events: Sequence[Mapping[str, Any]]
    ) -> Step:
        changes = describe_changes(self.states[before], self.states[after]) or ["nothing changes"]
        sentences = teller.step(taken, self.states[before], self.states[after], events)
        step = self._step(before + 2, taken.label, changes, " ".join(sentences))
        told = step.told or f"{step.variables}."
        if taken.replaced_by:
            told += f" (The model replaces this action by {taken.replaced_by}.)"
        return attrs.evolve(step, told=told)

    def _loop(self, teller: StepTeller, back: Taken | None) -> Iterator[Step]:
        loops_to, last = self.tlc.loops_to, len(self.states)
        if loops_to == last:
            yield self._step(last + 1, FOREVER, ["nothing happens any more"], "Nothing happens any more.")
        elif loops_to is not None:
            step = self._taken(teller, back or Taken(label="Next"), last - 1, loops_to - 1, ())
            told = f"{step.told} Now all is as after step {loops_to}, and the steps since then repeat forever."
            yield self._step(last + 1, FOREVER, [f"the same again from state {loops_to} on"], told)

    def _step(self, state: int, action: str, changes: Sequence[str], told: str) -> Step:
        variables = re.sub(r"\b\w+-\d+\b", lambda found: self.names.of(found[0]), f"{action}: {'; '.join(changes)}")
        return Step(state=state, action=action, changes=tuple(changes), told=told, variables=variables)

    def _conclusion(self, evaluation: Evaluation, is_wanted: bool) -> Conclusion:
        if self.tlc.verdict is TlcVerdict.DEADLOCK:
            return DEADLOCK
        if self.tlc.verdict is TlcVerdict.ASSERTION:
            return without_formula("At the end of this run, an assertion fails.", self.tlc.message)
        violated = self.tlc.violated or " or ".join(self.tlc.candidates)
        if evaluation.flaw:
            finding = f"TLC reports that {violated} is violated, but its run does not show that."
            return without_formula(finding, evaluation.flaw, _DOUBT)
        deliveries = Deliveries(self.events, self.names, self.states[-1])
        argument = FormulaArgument(
            evaluation.modules, ValueWords(self.names), len(self.states), self.tlc.loops_to, is_wanted, deliveries
        )
        conclusion = argument.conclusion(violated, evaluation.facts)
        is_unfair = evaluation.specifying and not any(_FAIRNESS.search(each.body) for each in evaluation.specifying)
        if is_unfair and self.tlc.loops_to == len(self.states) and not is_wanted:
            conclusion = attrs.evolve(conclusion, argument=(*conclusion.argument, _NO_FAIRNESS))
        with scratch_directory("vsync-story-") as scratch:
            trace = scratch / "counterexample.jsonl"
            steps = self.write_trace(trace, source="TLC")
            if steps and not is_wanted and (found := from_trace(trace, steps, violated, evaluation.facts)):
                return attrs.evolve(found, formulas=conclusion.formulas)
        return conclusion
