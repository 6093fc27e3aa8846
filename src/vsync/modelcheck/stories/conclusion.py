"""The end of a counterexample's story: what the violated formula says, and why this run contradicts it.

There are two arguments. If the formula fails within a guarantee that the trace checker knows, and the checker finds the
same violation in the events of the run, the argument is that of `vsync explain`. Otherwise it consists of the facts
that `vsync.modelcheck.tlc.evaluator_process` has found: for which elements the formula fails, which of its conditions
hold, and which values make it false.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final, Literal

import attrs

from vsync.check.explanations.explain import explanation
from vsync.check.file_check import FileCheck
from vsync.check.narration import listed
from vsync.errors import InputError
from vsync.modelcheck.stories.value_words import ValueWords
from vsync.modelcheck.tla.comments import filled, has_own_comment, meanings_of_variables, rule_of, statement_of
from vsync.modelcheck.tla.tla_source import Module, resolve
from vsync.modelcheck.tlc.facts import Call, Fact, Term

VALUE_LENGTH_MAX: Final = 200
"""A longer value, such as all histories, is left out of an argument."""
FAILURES_MAX: Final = 6
"""Further parts of a formula that fail as well are only counted."""
OF_THE_SERVICE: Final = ("VSProperties", "VSGroups", "ListProperties", "ServiceMapping", "GroupServiceMapping")
"""The modules whose formulas are about the events that processes see, as the guarantees of the trace checker are."""

_SIMPLE: Final = re.compile(r'[\w"-]+')
_TWO_VALUES: Final = re.compile(r"(\w+) (=|#) (\w+)")
_LINES: Final = re.compile(r"\blines? (\d+(?:(?:, | and )\d+)*)")


@attrs.frozen(kw_only=True)
class Conclusion:
    """Why a run violates a formula.

    Attributes:
        finding: Which formula is violated, in a sentence.
        rule: What the formula says, in a sentence.
        argument: The sentences that argue from the run. There are none if TLC could not evaluate the formula's parts.
        source: Whether the argument is about the events of the trace, or about the parts of the formula.
        legend: The meanings of the variables and the notation that the argument uses.
    """

    finding: str
    rule: str
    argument: tuple[str, ...]
    source: Literal["trace", "formula"]
    legend: tuple[str, ...] = ()

    @property
    def stated(self) -> str:
        """The rule as it follows the finding, where it must not read like a fact about the run."""
        return f"It says: {self.rule}" if self.rule else ""


DEADLOCK: Final = Conclusion(
    finding="The check for deadlocks fails.",
    rule="Some action must be possible in every state.",
    argument=("No action is possible after the last step.",),
    source="formula",
)


def from_trace(trace: Path, steps: Mapping[int, int], violated: str, facts: Sequence[Fact]) -> Conclusion | None:
    """Returns the argument of `vsync explain`, if the trace violates the guarantee within which the formula fails.

    `steps` has the step of each line of the trace.
    """
    within = [fact.call for fact in facts if fact.call and fact.role in ("definition", "failure")]
    names = {violated, *(call.name for call in within)}
    try:
        checked = FileCheck(trace)
    except InputError:  # a bug may produce events that no trace can have
        return None
    violations = checked.check_result.violations
    violation = next((each for each in violations if each.guarantee in names), None)
    if violation is None and violations and any(call.module in OF_THE_SERVICE for call in within):
        violation = violations[0]  # the checker knows the same fault under another name, as for a refinement
    if violation is None:
        return None
    found = explanation(checked.record(), violation)
    sentences = _without_opening_however([*(f"{each}." for each in found.because), f"However, {found.however}."])
    finding = f"{violated} is violated."
    if violated.removesuffix("Inv") != found.guarantee:
        finding = f"{violated} is violated: the run breaks {found.guarantee}."
    argument = tuple(in_steps(each, steps) for each in sentences)
    return Conclusion(finding=finding, rule=found.rule, argument=argument, source="trace")


def in_steps(sentence: str, steps: Mapping[int, int]) -> str:
    """Returns a sentence that cites steps in place of the lines of the trace."""

    def as_steps(lines: re.Match[str]) -> str:
        numbers = list(dict.fromkeys(str(steps[int(line)]) for line in re.findall(r"\d+", lines[1])))
        return f"{'steps' if len(numbers) > 1 else 'step'} {listed(numbers)}"

    return _LINES.sub(as_steps, sentence)


def _free_names(formula: str) -> set[str]:
    """Returns the names in a formula, without fields and the variables that it binds itself."""
    bound = " ".join(re.findall(r"(?:\\[AE] |\{|\[|CHOOSE )([\w, ]+) \\in\b", formula))
    return set(re.findall(r'(?<![.\w"\\])\w+', formula)) - set(re.findall(r"\w+", bound))


def _without_opening_however(argument: Sequence[str]) -> tuple[str, ...]:
    """Returns an argument whose first sentence objects to nothing, since nothing has been said yet."""
    first = [each.removeprefix("However, ") for each in argument[:1]]
    # Only a word gets a capital letter, and no name such as p1.
    first = [re.sub(r"^(?:after|in|the)\b", lambda word: word[0].capitalize(), each) for each in first]
    return (*first, *argument[1:])


@attrs.define
class FormulaArgument:
    """Puts the facts about a violated formula into words.

    Attributes:
        modules: The modules of the model, beginning with its own.
        words: The words for values.
        states: The number of states of the run.
        loops_to: The state that follows the last one, if the run is infinite.
        is_wanted: Whether the formula only claims that some case never occurs, so that its violation is no fault.
    """

    modules: Mapping[str, Module]
    words: ValueWords
    states: int
    loops_to: int | None
    is_wanted: bool
    _said: set[tuple[str, str]] = attrs.field(factory=set, init=False)
    _when: str = attrs.field(default="", init=False)

    def conclusion(self, violated: str, facts: Sequence[Fact]) -> Conclusion:
        """Returns the conclusion for the formula of this name."""
        rule = rule_of(self.modules, violated) or self._text_of(violated)
        argument = _without_opening_however(list(self._argument(facts, rule)))
        finding = f"{violated} is violated{', so the case is reached' if self.is_wanted else ''}."
        legend = tuple(self._legend(facts, argument))
        return Conclusion(finding=finding, rule=rule, argument=argument, source="formula", legend=legend)

    def _text_of(self, formula: str) -> str:
        definition = resolve(self.modules, next(iter(self.modules)), formula)
        return f"`{' '.join(definition.body.split())}`." if definition else ""

    def _argument(self, facts: Sequence[Fact], rule: str) -> Iterator[str]:
        failures = 0
        for place, fact in enumerate(facts):
            if failures == FAILURES_MAX:
                yield f"Further parts that fail, too: {sum(each.role == 'failure' for each in facts[place:])}."
                return
            if fact.role == "definition":
                yield from self._definition(fact, facts[place + 1 :], rule, "Otherwise it" if failures else "It")
            elif fact.role == "element":
                yield from self._element(fact)
            elif fact.role == "premise":
                yield self._sentence(fact, f"`{fact.text}` {'holds' if fact.truth else 'is false'}")
            elif fact.role == "never":
                yield self._never(fact)
            else:
                yield self._failure(fact, is_first=not failures)
                failures += 1

    def _definition(self, fact: Fact, later: Sequence[Fact], rule: str, subject: str) -> Iterator[str]:
        """Yields that the formula fails within a definition, if that has a comment or its parameters come up later."""
        demand = f"{subject} {'forbids' if fact.truth else 'requires'} `{fact.text}`"
        quoted = {name for each in later for name in _free_names(each.text)}
        # The later facts quote its body, whose parameters the reader has not met. A parameter that is passed on under
        # its own name needs no introduction.
        passed = re.findall(r"(?<=[(,]) ?(\w+)(?=[,)])", fact.text)
        names = fact.call.names if fact.call else {}
        parameters = []
        for name, text in names.items():
            if name in quoted and name not in passed:
                value = self.words.of_text(text)
                parameters.append(
                    f"`{name}` is {value}" if len(value) <= VALUE_LENGTH_MAX else f"`{name}` is its argument"
                )
                self._said.add((name, value))
        statement = self._statement(fact.call)
        says = f", which says: {statement}" if statement and statement != rule else "."
        if parameters:
            yield f"{demand}{says} In that definition, {listed(parameters)}."
        elif says != ".":
            yield f"{demand}{says}"

    def _element(self, fact: Fact) -> Iterator[str]:
        elements = []
        for term in fact.terms:
            value = self.words.of_text(term.value)
            # A name or a number stands in the text of the later facts. Any other value needs its variable.
            is_simple = _SIMPLE.fullmatch(term.value)
            if len(value) <= VALUE_LENGTH_MAX:
                elements.append(value if is_simple else f"{term.text} = {value}")
                self._said.add((term.text, value))
        elements.sort()
        if elements:
            yield self._timed(fact, f"`{fact.text}` contains {listed(list(dict.fromkeys(elements)))}.")

    def _never(self, fact: Fact) -> str:
        if self.loops_to in (None, self.states):
            ending = f"the run stops after step {self.states}"
        else:
            ending = f"steps {(self.loops_to or 0) + 1} to {self.states + 1} repeat forever"
        if fact.text.startswith("[]"):
            return f"The formula must hold from some step on, but {ending}."
        return f"`{fact.text}` must become true at step {fact.state} or later, but {ending}."

    def _failure(self, fact: Fact, *, is_first: bool) -> str:
        claim = f"`{fact.text}` {'holds' if fact.truth else 'is false'}"
        if not fact.terms and (compared := _TWO_VALUES.fullmatch(fact.text)):
            are_same = fact.truth == (compared[2] == "=")
            claim = f"{compared[1]} and {compared[3]} are {'the same' if are_same else 'different'}"
        if self.is_wanted:
            return self._sentence(fact, claim)
        return self._sentence(fact, claim, opening="However, " if is_first else "And ")

    def _sentence(self, fact: Fact, claim: str, opening: str = "") -> str:
        """Returns a claim about a formula, with the values that decide it, and the comment on it."""
        values = [words for term in fact.terms if (words := self._term(term))]
        sentence = self._timed(fact, f"{claim}: {'; '.join(values)}." if values else f"{claim}.", opening)
        statement = self._statement(fact.call)
        return f"{sentence} That formula says: {statement}" if statement else sentence

    def _timed(self, fact: Fact, sentence: str, opening: str = "") -> str:
        """Returns a sentence that begins with the step that it is about, unless the one before was about the same."""
        if not fact.is_about_step:
            when = f"after step {fact.state}, "
        elif fact.state < self.states:
            when = f"in step {fact.state + 1}, "
        else:
            when = "in the step after the last, "
        is_new, self._when = when != self._when, when
        if not is_new:
            return opening + sentence
        return opening + (when if opening else when.capitalize()) + sentence

    def _term(self, term: Term) -> str:
        value = self.words.of_text(term.value)
        if (term.text, value) in self._said or len(value) > VALUE_LENGTH_MAX or value == term.text:
            return ""
        self._said.add((term.text, value))
        return f"`{term.text}` is {value}" + (f" since step {term.since}" if term.since else "")

    def _statement(self, call: Call | None) -> str:
        if call is None:
            return ""
        module = self.modules[call.module]
        if not has_own_comment(module.definitions[call.name], module):
            return ""
        values = self.words.for_comment({name: value for name, value in call.names.items() if len(value) < 40})
        return filled(statement_of(module.definitions[call.name], module), values)

    def _legend(self, facts: Sequence[Fact], argument: Sequence[str]) -> Iterator[str]:
        """Yields the comments on the variables that the facts mention, and the names of the messages among them."""
        mentioned = [word for fact in facts for word in re.findall(r"(?<![.\w])\w+", fact.text)]
        meanings: dict[str, str] = {}
        for module in reversed(list(self.modules.values())):  # the nearest declaration of a name comes last, and wins
            meanings |= meanings_of_variables(module)
        quoted = " ".join(argument)
        for name in dict.fromkeys(mentioned):
            if name in meanings and re.search(rf"\b{name}\b", quoted):
                yield f"`{name}`: {meanings[name]}"
        for identifier, name in self.words.names.known.items():
            if (pair := f"<<{identifier.replace('-', ', ')}>>") in quoted:
                yield f"{name} has the identifier {pair}"
