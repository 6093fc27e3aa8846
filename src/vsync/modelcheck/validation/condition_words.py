"""Says what the specification has in place of a rejected step.

The sentence follows from the operator of the false condition and from its values, so no conjunct has a text of its own.
The legend quotes the comments on the definitions and variables that the sentence names.

Two mistakes about packets have words of their own, because their conditions would mislead:

- A step takes a packet that is not in its channel. TLC stops at the receiver, but the mistake may be the sender's.
- A step sends to other nodes than its action does. The Trace modules compare that like a variable, but it is none.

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
"""How many values a sentence has."""
LEGEND_MAX: Final = 5
NAME_LENGTH_MAX: Final = 40
"""A parameter with a longer value keeps its name."""
RECIPIENTS: Final = "recipients"
"""The `variable` of an obstacle about the recipients of a step."""

_RELATIONS: Final = {
    "=": "is", "/=": "is not", "\\in": "is in", "\\notin": "is not in", "\\subseteq": "is a part of",
    "<": "is less than", "\\leq": "is at most", ">": "is greater than", "\\geq": "is at least",
}  # fmt: skip
#: What the Trace modules call a field of the recorded step.
_RECORDED: Final = re.compile(r"(?:e|line)\.(\w+)")
#: The comments in these modules are about how the protocols are connected, and not about their rules.
_CONNECTING: Final = ("Trace", "System")
_EMPTY: Final = ("{}", "<<>>")
#: The heading of a section, an aside, and a sentence that refers to the numbered steps in the head of its module.
_SAYS_NOTHING_ALONE: Final = re.compile(r"\w+\.$|\(|.*\bstep \d")
#: The ways in which an action asks for a packet. Their groups are the sender and the receiver.
_POSITIONS: Final = re.compile(r"DOMAIN net\[([\w.]+)\]\[([\w.]+)\]|Arriving\(net, ([\w.]+), ([\w.]+)\)")
_NOT_EMPTY: Final = re.compile(r"net\[([\w.]+)\]\[([\w.]+)\] # <<>>")
_TYPE_OF_NEXT: Final = re.compile(r"net\[([\w.]+)\]\[([\w.]+)\]\[\w+\]\.type = \S+")


@attrs.frozen(kw_only=True)
class MissingPacket:
    """A packet that a step takes, although it is not the next in its channel. `sender` is empty if unknown."""

    sender: str
    sentence: str

    @property
    def suspicion(self) -> str:
        """A sentence on the sender's part."""
        return (
            f"The mistake may be at {self.sender or 'the sender'}, if it has left out the step that sends the packet."
        )


@attrs.frozen
class ConditionTeller:
    """Tells the obstacles of one step.

    `action` is that of its line, and `actors` are the addresses of who takes it. `names_sender` says whether the line
    has the sender of a packet.
    """

    modules: Mapping[str, Module]
    values: StepValues
    action: str
    actors: Collection[str]
    names_sender: bool = False

    def missing_packet(self, obstacle: Obstacle) -> MissingPacket | None:
        """Returns the packet that the step lacks, if that is the obstacle."""
        return _missing_packet(obstacle, self.values, names_sender=self.names_sender)

    def sentences(self, obstacles: Sequence[Obstacle]) -> list[str]:
        """Returns what the specification has instead of the step."""
        variables = [each for each in obstacles if each.variable and each.sides]
        sentences = [self._of_condition(each) for each in obstacles if each not in variables]
        for place, each in enumerate(variables):
            sentences.append(f"{'Also,' if place else 'It may take such a step, but'} {self._of_variable(each)}")
        return [*sentences, *self._change([each for each in variables if each.variable != RECIPIENTS])]

    def legend(self, obstacles: Sequence[Obstacle], sentences: str) -> list[str]:
        """Returns the comments on the definitions that have the conditions, and on what the sentences quote."""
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
        """The step is possible, but the trace has another result."""
        if clause := _wrong_recipients(obstacle, self.values):
            return clause
        specified, recorded = (self.values.value(each.value, obstacle.variable) for each in obstacle.sides)
        # A condition on all sites fails for one of them, which is the only name in it besides that of the actor.
        keys = {self.values.words(value) for key, value in obstacle.names.items() if len(key) == 1}
        others = [key for key in keys if key in self.values.steps.names and key not in self.actors]
        # And one on all fields of a record for one of those.
        fields = [value.strip('"') for key, value in obstacle.names.items() if key == "name"]
        subject = f"its `{'.'.join(dict.fromkeys([obstacle.variable, *fields]))}`" + (
            f" for {others[0]}" if len(others) == 1 else ""
        )
        return f"{subject} is wrong afterwards: {contrast(recorded, specified)}."

    def _change(self, variables: Sequence[Obstacle]) -> Iterator[str]:
        """Yields which side has changed the variables that differ, if only one has."""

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
        """An argument of the step is compared with what it should be. Returns nothing for any other equation."""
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
        """Returns a condition in words, and the facts that make it false."""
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
        asked = self._asked(obstacle)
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

    def _asked(self, obstacle: Obstacle) -> list[Term]:
        """Returns the operands that keep their text. One does at least, or it would read "only if n1 is not n1"."""
        named = [term for term in obstacle.operands if term.text not in (term.value, *_EMPTY)]
        longest = sorted(named, key=lambda term: -len(term.text))[:1]
        return [term for term in named if not self._is_given(term, obstacle)] or longest

    def _is_given(self, term: Term, obstacle: Obstacle) -> bool:
        """Whether the value of an operand says more than its text, which is made of parameters."""
        words = self.values.words(term.value, term.text)
        is_of_names = all(part in obstacle.names or part.partition(".")[0] in obstacle.names for part in _parts(term))
        return is_of_names and not words.isdecimal() and len(words) <= NAME_LENGTH_MAX

    def _fact(self, term: Term, obstacle: Obstacle, subject: str = "") -> Iterator[str]:
        """Yields the value of a term, unless it or its text is long."""
        words = self.values.words(term.value, term.text)
        if len(words) <= VALUE_LENGTH_MAX and (subject or len(term.text) <= 2 * NAME_LENGTH_MAX) and words != "?":
            yield f"{subject or self._quoted(term.text, obstacle)} is {'empty' if words in _EMPTY else words}"

    def _quoted(self, text: str, obstacle: Obstacle) -> str:
        """Returns an expression with short values in place of its parameters, unless no name would be left."""

        def value(name: re.Match[str]) -> str:
            words = self.values.words(obstacle.names[name[0]], name[0]) if name[0] in obstacle.names else ""
            return words if _is_short(words) else name[0]

        with_values = re.sub(r"(?<![.\w\"\\])\w+(?:\.\w+)?(?![\w(\[])", value, text)
        text = with_values if re.search("[A-Za-z]{2}", with_values) else _RECORDED.sub(r"\1", text)
        return f"`{text}`" if len(text) <= VALUE_LENGTH_MAX else "the condition below"

    # -- the legend

    def _entries(self, obstacle: Obstacle, quoted: Collection[str]) -> Iterator[tuple[str, str]]:
        """Yields names with the comments on them, of which some are empty."""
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
        """Returns the call of a definition, and its comment. The first sentence on the action has been said."""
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
        """Returns the comments on the variables that the module of the action, or that of the condition, can see."""
        meanings: dict[str, str] = {}
        for name in (visible := [self.action.partition("!")[0], obstacle.module]):
            if name in self.modules:
                meanings = meanings_of_variables(self.modules[name]) | meanings
                visible += [other for other in self.modules[name].includes if other not in visible]
        return meanings


def _parts(term: Term) -> list[str]:
    """Returns the parts of a tuple as it is written, or any other text whole."""
    return term.text[2:-2].split(", ") if term.text.startswith("<<") else [term.text]


def _is_short(words: str) -> bool:
    """Whether a value can stand in the place of a name. A record, or one that TLC could not compute, cannot."""
    return 0 < len(words) <= NAME_LENGTH_MAX and words[0] not in "[?"


# -- Packets ---------------------------------------------------------------------------------------


def _missing_packet(obstacle: Obstacle, values: StepValues, *, names_sender: bool) -> MissingPacket | None:
    """Returns the packet that a step lacks, if that is the obstacle.

    Unless the recorded step `names_sender`, TLC has tried each channel to the receiver, and the obstacle has any one.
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
    """Returns how the recipients of a step differ from those of its action; nothing for any other obstacle."""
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
    """Most Trace modules count the packets for each node, and that of state transfer has a set of nodes."""
    if isinstance(recipients, Function):
        return Counter({str(node): count for node, count in recipients.items()})
    return Counter(map(str, recipients)) if isinstance(recipients, frozenset) else Counter()


def _times(count: int) -> str:
    return {1: "once", 2: "twice"}.get(count, f"{count} times")
