"""Explains in English why the specification rejects a recorded step, and what it demands instead.

The sentence is built from the operator of the false condition and from its values, so no condition needs a text of its
own. A legend then quotes the specification's comments on the definitions and variables that the sentence names.

Two mistakes about packets get special sentences, because their conditions would mislead:

- A step receives a packet that is not in its channel. TLC stops at the receiver, but the mistake may be the sender's.
- A step sends to other nodes than its action does. The Trace modules compare the recipients as if they were a variable.

Spec: the Trace modules.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Final

import attrs

from vsync.check.narration import listed
from vsync.modelcheck.tla.comments import filled, has_own_comment, meanings_of_variables, sentences_on
from vsync.modelcheck.tla.tla_source import Definition, Module, resolve
from vsync.modelcheck.tla.values import Function, Value
from vsync.modelcheck.tlc.facts import Call, Obstacle, Term
from vsync.modelcheck.validation.step_values import VALUE_LENGTH_MAX, StepValues, contrast, words_for

FACTS_MAX: Final = 3
"""The largest number of values that one sentence mentions."""
LEGEND_MAX: Final = 5
NAME_LENGTH_MAX: Final = 40
"""The length in characters up to which a value is shown in place of its parameter's name."""
RECIPIENTS: Final = "recipients"
"""The value of `Obstacle.variable` that means that a step has sent its packets to the wrong recipients."""

_RELATIONS: Final = {
    "=": "is", "/=": "is not", "\\in": "is in", "\\notin": "is not in", "\\subseteq": "is a part of",
    "<": "is less than", "\\leq": "is at most", ">": "is greater than", "\\geq": "is at least",
}  # fmt: skip
#: What the Trace modules call a field of the recorded step.
_RECORDED: Final = re.compile(r"(?:e|line)\.(\w+)")
#: The comments in these modules are about how the protocols are connected, and not about their rules.
_CONNECTING: Final = ("Trace", "System")
_EMPTY: Final = ("{}", "<<>>")
#: Matches sentences that say nothing out of context: a heading, an aside, or a reference to a module's numbered steps.
_SAYS_NOTHING_ALONE: Final = re.compile(r"\w+\.$|\(|.*\bstep \d")
#: The ways in which an action asks for a packet. Their groups are the sender and the receiver.
_POSITIONS: Final = re.compile(r"DOMAIN net\[([\w.]+)\]\[([\w.]+)\]|Arriving\(net, ([\w.]+), ([\w.]+)\)")
_NOT_EMPTY: Final = re.compile(r"net\[([\w.]+)\]\[([\w.]+)\] # <<>>")
_TYPE_OF_NEXT: Final = re.compile(r"net\[([\w.]+)\]\[([\w.]+)\]\[\w+\]\.type = \S+")


@attrs.frozen(kw_only=True)
class MissingPacket:
    """A packet that a rejected step receives, although the packet is not next in its channel.

    `sentence` says so to the user. `sender` is the packet's sender, or empty if the sender is unknown.
    """

    sender: str
    sentence: str

    @property
    def suspicion(self) -> str:
        """A sentence that warns that the mistake may be the sender's, and not the receiver's."""
        return (
            f"The mistake may be at {self.sender or 'the sender'}, if it has left out the step that sends the packet."
        )


@attrs.frozen
class ConditionTeller:
    """Explains in English the false conditions (obstacles) that make the specification reject one recorded step.

    `action` is the recorded action. `actors` are the addresses of the process, site and node that take the step.
    `names_sender` says whether the trace records who sent the packet that the step receives.
    """

    modules: Mapping[str, Module]
    values: StepValues
    action: str
    actors: Collection[str]
    names_sender: bool = False

    def missing_packet(self, obstacle: Obstacle) -> MissingPacket | None:
        """Returns the packet that the step receives although it is not in its channel.

        Returns None if the false condition `obstacle` is about anything else.
        """
        return _missing_packet(obstacle, self.values, names_sender=self.names_sender)

    def sentences(self, obstacles: Sequence[Obstacle]) -> list[str]:
        """Returns sentences that say which conditions the step violates, or which of its results are wrong."""
        variables = [each for each in obstacles if each.variable and each.sides]
        sentences = [self._of_condition(each) for each in obstacles if each not in variables]
        for place, each in enumerate(variables):
            sentences.append(f"{'Also,' if place else 'It may take such a step, but'} {self._of_variable(each)}")
        return [*sentences, *self._change([each for each in variables if each.variable != RECIPIENTS])]

    def legend(self, obstacles: Sequence[Obstacle], sentences: str) -> list[str]:
        """Returns the lines of a legend, which explains the names in `sentences` by the specification's comments.

        The legend also covers the definitions that contain the false conditions, `obstacles`.
        """
        entries: dict[str, str] = {}
        quoted = re.findall(r"(?<![.\w\"])[A-Za-z]\w*", " ".join(re.findall(r"`[^`]*`", sentences)))
        for obstacle in obstacles:
            if obstacle.variable == RECIPIENTS or self.missing_packet(obstacle):
                continue  # their sentences quote nothing
            for name, meaning in self._entries(obstacle, quoted):
                if meaning:
                    entries.setdefault(name, meaning)
        lines = [f"{name}: {meaning}" for name, meaning in entries.items()][:LEGEND_MAX]
        steps = self.values.steps
        is_needed = not steps.ends or re.search(r"\[\d\]", sentences)  # whole ends have their addresses
        return [*lines, steps.notation] if steps.notation and is_needed else lines

    # -- the kinds of sentence

    def _of_condition(self, obstacle: Obstacle) -> str:
        if packet := self.missing_packet(obstacle):
            return packet.sentence
        if obstacle.operator == "=" and obstacle.sides and (sentence := self._of_argument(obstacle)):
            return sentence
        demand, facts = self._demand(obstacle)
        return f"The specification allows that only if {demand}." + (f" But {'; '.join(facts)}." if facts else "")

    def _of_variable(self, obstacle: Obstacle) -> str:
        """Describes a variable whose recorded value after the step differs from the value in the specification."""
        if clause := _wrong_recipients(obstacle, self.values):
            return clause
        specified, recorded = (self.values.value(each.value, obstacle.variable) for each in obstacle.sides)
        # If a condition on all sites fails, the culprit is the only name in the condition besides the actor's.
        keys = {self.values.words(value) for key, value in obstacle.names.items() if len(key) == 1}
        others = [key for key in keys if key in self.values.steps.names and key not in self.actors]
        # If a condition on all fields of a record fails, the variable `name` has the culprit.
        fields = [value.strip('"') for key, value in obstacle.names.items() if key == "name"]
        subject = f"its `{'.'.join(dict.fromkeys([obstacle.variable, *fields]))}`" + (
            f" for {others[0]}" if len(others) == 1 else ""
        )
        return f"{subject} is wrong afterwards: {contrast(recorded, specified)}."

    def _change(self, variables: Sequence[Obstacle]) -> Iterator[str]:
        """Yields a hint if only one side, the trace or the specification, has changed the differing `variables`."""

        def is_unchanged_in(side: int) -> bool:
            pairs = [(each.before, each.sides[side].value) for each in variables]
            return all(old is not None and self.values.value(old) == self.values.value(new) for old, new in pairs)

        them = " or ".join(dict.fromkeys(f"`{each.variable}`" for each in variables))
        if variables and is_unchanged_in(0):
            yield (
                f"In the specification, this step does not change {them}. "
                "So either the change is wrong, or it belongs to an earlier step that the trace lacks."
            )
        elif variables and is_unchanged_in(1):
            yield f"In the specification this step changes {them}, and in the trace it does not."

    def _of_argument(self, obstacle: Obstacle) -> str:
        """Describes a false equation that compares a recorded argument of the step with its correct value.

        Returns an empty string for any other equation.
        """
        for own, other in (obstacle.sides, obstacle.sides[::-1]):
            names = [field[1] for each in _parts(own) if (field := _RECORDED.fullmatch(each))]
            if len(names) < len(_parts(own)) or _RECORDED.fullmatch(other.text):
                continue
            recorded, specified = (self.values.value(each.value, obstacle.text) for each in (own, other))
            if own.text.startswith("<<") and isinstance(specified, tuple) and len(specified) == len(names):
                wrong = [each for each in zip(names, recorded, specified, strict=True) if each[1] != each[2]]
            else:
                wrong = [(", ".join(names), recorded, specified)]
            return " ".join(f"But its `{name}` is wrong: {contrast(one, right)}." for name, one, right in wrong)
        return ""

    def _demand(self, obstacle: Obstacle) -> tuple[str, list[str]]:
        """Describes a false condition in English.

        Returns a phrase for what the condition demands, and clauses with the values that make the condition false.
        """
        operator, operands = obstacle.operator, obstacle.operands
        others = (term for term in obstacle.terms if term not in operands and term.text not in obstacle.names)
        facts = [fact for term in others if term.text != obstacle.text for fact in self._fact(term, obstacle)]
        if operator == "$BoundedExists":
            demand = f"{self._quoted(operands[0].text, obstacle)} has an element that fits the step"
            return demand, [*self._fact(operands[0], obstacle, "it")]
        if operator == "\\lnot":
            return f"{self._quoted(operands[0].text, obstacle)} is false", ["it is true", *facts[:FACTS_MAX]]
        if operator not in _RELATIONS:
            return f"{self._quoted(obstacle.text, obstacle)} is true", ["it is false", *facts[:FACTS_MAX]]
        asked = self._operands_to_quote(obstacle)
        if operator == "=" and operands[0] not in asked:
            operands = operands[::-1]
        left, right = (
            self._quoted(term.text, obstacle) if term in asked else self.values.words(term.value, term.text)
            for term in operands
        )
        demand = f"{left} {_RELATIONS[operator]} {'empty' if operands[1].text in _EMPTY else right}"
        own = [fact for term in asked for fact in self._fact(term, obstacle, "it" if asked == operands[:1] else "")]
        one, other = (self.values.value(term.value, obstacle.text) for term in operands)
        if operator == "=" and (len(own) < len(asked) or words_for(one) == words_for(other)):
            return demand, [contrast(one, other, "the first", "the second")]
        return demand, [*own, *facts][:FACTS_MAX]

    # -- parts of sentences

    def _operands_to_quote(self, obstacle: Obstacle) -> list[Term]:
        """Returns the operands of a false comparison that a sentence should quote as text, and not replace by values.

        If any operand has a name, at least one is quoted. Otherwise the sentence could read "only if n1 is not n1".
        """
        named = [term for term in obstacle.operands if term.text not in (term.value, *_EMPTY)]
        longest = sorted(named, key=lambda term: -len(term.text))[:1]
        return [term for term in named if not self._should_show_value(term, obstacle)] or longest

    def _should_show_value(self, term: Term, obstacle: Obstacle) -> bool:
        """Returns whether a sentence should show the value of the operand `term` instead of its text.

        The value is shown if the text consists only of parameters. The value must also be short, and not a bare number.
        """
        words = self.values.words(term.value, term.text)
        is_of_names = all(part in obstacle.names or part.partition(".")[0] in obstacle.names for part in _parts(term))
        return is_of_names and not words.isdecimal() and len(words) <= NAME_LENGTH_MAX

    def _fact(self, term: Term, obstacle: Obstacle, subject: str = "") -> Iterator[str]:
        """Yields a clause such as "`count` is 3" for `term`, unless its text or its value is too long to show.

        `subject`, if given, is used instead of the term's text.
        """
        words = self.values.words(term.value, term.text)
        if len(words) <= VALUE_LENGTH_MAX and (subject or len(term.text) <= 2 * NAME_LENGTH_MAX) and words != "?":
            yield f"{subject or self._quoted(term.text, obstacle)} is {'empty' if words in _EMPTY else words}"

    def _quoted(self, text: str, obstacle: Obstacle) -> str:
        """Formats the expression `text` for a sentence, with short values filled in for its parameters.

        The values are not filled in if no name would be left. A long expression becomes "the condition below".
        """

        def value(name: re.Match[str]) -> str:
            words = self.values.words(obstacle.names[name[0]], name[0]) if name[0] in obstacle.names else ""
            return words if _is_short(words) else name[0]

        with_values = re.sub(r"(?<![.\w\"\\])\w+(?:\.\w+)?(?![\w(\[])", value, text)
        text = with_values if re.search("[A-Za-z]{2}", with_values) else _RECORDED.sub(r"\1", text)
        return f"`{text}`" if len(text) <= VALUE_LENGTH_MAX else "the condition below"

    # -- the legend

    def _entries(self, obstacle: Obstacle, quoted: Collection[str]) -> Iterator[tuple[str, str]]:
        """Yields the entries of the legend for one obstacle, each as a name and its comment, which may be empty.

        `quoted` has the names that the report's sentences mention.
        """
        if module := self.modules.get(obstacle.module):
            beside = module.text.split("\n")[obstacle.line - 1].partition("\\*")[2]
            yield "The condition", filled(beside.strip(), self._short(obstacle.names))
        action = resolve(self.modules, *self.action.partition("!")[::2])
        for call in reversed(obstacle.entered):
            if call.module in self.modules and not call.module.startswith(_CONNECTING):
                definition = self.modules[call.module].definitions[call.name]
                if definition != action:
                    yield self._entry(definition, call)
                elif call is obstacle.entered[-1]:
                    yield self._entry(definition, call, is_action=True)
        for call in obstacle.used:
            if call.name in quoted and (used := resolve(self.modules, call.module, call.name)):
                yield self._entry(used, call)
        meanings = self._meanings(obstacle)
        for name in filter(meanings.__contains__, quoted):
            own = re.fullmatch(rf"({name}\[[^:]*): (.*)", meanings[name])  # as in `seen[p]: ...`
            yield (f"`{own[1]}`", own[2]) if own else (f"`{name}`", meanings[name])

    def _entry(self, definition: Definition, call: Call, *, is_action: bool = False) -> tuple[str, str]:
        """Returns one entry of the legend: the text of a call, and the beginning of the comment on its definition.

        With `is_action`, the comment's first sentence is skipped, because the report has already used that sentence.
        """
        module, short = self.modules[definition.module], self._short(call.names)
        sentences = sentences_on(definition, module) if is_action or has_own_comment(definition, module) else []
        kept = [each for each in sentences[int(is_action) :][:2] if not _SAYS_NOTHING_ALONE.match(each)]
        arguments = ", ".join(short.get(name, name) for name in definition.parameters)
        name = f"`{definition.name}({arguments})`" if arguments else f"`{definition.name}`"
        return name, filled(" ".join(kept), short)

    def _short(self, names: Mapping[str, str]) -> dict[str, str]:
        words = {name: self.values.words(value, name) for name, value in names.items()}
        return {name: each for name, each in words.items() if _is_short(each)}

    def _meanings(self, obstacle: Obstacle) -> dict[str, str]:
        """Returns the specification's comment on each variable, by name.

        This covers the variables that are visible in the module of the action or in the module of the false condition.
        """
        meanings: dict[str, str] = {}
        for name in (visible := [self.action.partition("!")[0], obstacle.module]):
            if name in self.modules:
                meanings = meanings_of_variables(self.modules[name]) | meanings
                visible += [other for other in self.modules[name].includes if other not in visible]
        return meanings


def _parts(term: Term) -> list[str]:
    """Returns the texts of the elements if `term` is written as a tuple, and otherwise a list with its whole text."""
    return term.text[2:-2].split(", ") if term.text.startswith("<<") else [term.text]


def _is_short(words: str) -> bool:
    """Returns whether the text of a value is simple enough to be shown in place of a parameter's name.

    It must be short, and neither a record nor the `?` for a value that TLC could not compute.
    """
    return 0 < len(words) <= NAME_LENGTH_MAX and words[0] not in "[?"


# -- Packets ---------------------------------------------------------------------------------------


def _missing_packet(obstacle: Obstacle, values: StepValues, *, names_sender: bool) -> MissingPacket | None:
    """Returns the packet that is missing if `obstacle` says that a step's packet is not in its channel, else None.

    `names_sender` says whether the recorded step names the packet's sender. If it does not, TLC has tried each channel
    to the receiver. The channel in the obstacle is then arbitrary, so no sender is reported.
    """
    if not obstacle.operands:
        return None
    first = obstacle.operands[0]
    if obstacle.operator == "$BoundedExists" and first.value == "{}":
        channel, instead = _POSITIONS.fullmatch(first.text), "no packet is"
    elif channel := _TYPE_OF_NEXT.fullmatch(obstacle.text):
        found, wanted = (values.words(each.value) for each in obstacle.operands)
        instead = f"the next packet has the type {found}, and not {wanted}"
    else:
        channel, instead = _NOT_EMPTY.fullmatch(obstacle.text), "no packet is"
    ends = [obstacle.names.get(name) for name in channel.groups() if name] if channel else []
    if not ends or not all(ends):
        return None
    sender, receiver = (values.words(end) for end in ends if end)
    sender = sender if names_sender else ""
    demand = f"such a packet is on its way {sender and f'from {sender} '}to {receiver}"
    return MissingPacket(sender=sender, sentence=f"The specification allows that only if {demand}. But {instead}.")


def _wrong_recipients(obstacle: Obstacle, values: StepValues) -> str:
    """Describes how the recorded recipients of a step differ from those in the specification.

    Returns an empty string if `obstacle` is not about recipients.
    """
    if obstacle.variable != RECIPIENTS or not obstacle.sides:
        return ""
    specified, recorded = (_packets_by_node(values.value(side.value)) for side in obstacle.sides)
    clauses = []
    if missing := sorted(specified.keys() - recorded.keys()):
        clauses.append(f"it must {'also ' * bool(specified.keys() & recorded.keys())}go to {listed(missing)}")
    if surplus := sorted(recorded.keys() - specified.keys()):
        clauses.append(f"it must not go to {listed(surplus)}")
    for node in sorted(specified.keys() & recorded.keys()):
        if specified[node] != recorded[node]:
            clauses.append(f"it must go to {node} {_times(specified[node])}, and not {_times(recorded[node])}")
    return f"what it sends has the wrong recipients: {'; '.join(clauses)}." if clauses else ""


def _packets_by_node(recipients: Value) -> Counter[str]:
    """Returns how many packets a step sends to each node.

    In most Trace modules, `recipients` already has these counts. For state transfer, it is a set of nodes.
    """
    if isinstance(recipients, Function):
        return Counter({str(node): count for node, count in recipients.items()})
    return Counter(map(str, recipients)) if isinstance(recipients, frozenset) else Counter()


def _times(count: int) -> str:
    return {1: "once", 2: "twice"}.get(count, f"{count} times")
