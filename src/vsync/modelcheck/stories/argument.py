"""Explains in English why a counterexample violates a formula.

The input is a list of *facts* from `vsync.modelcheck.tlc.embedded.counterexample_process`. The facts say for which
elements the formula fails, which of its conditions hold, and which values make it false.

If the formula is a refinement, the facts first say which action of the abstract specification the step corresponds to.
Then either that action does not allow the step, or the step breaks a guarantee of the abstract specification.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from graphlib import CycleError, TopologicalSorter
from itertools import pairwise, takewhile
from typing import Any, Final

import attrs
from msgspec.structs import replace

from vsync.check.narration import listed
from vsync.errors import InputError
from vsync.modelcheck.stories.conclusion import Conclusion, without_opening_however
from vsync.modelcheck.stories.order_cycles import Deliveries
from vsync.modelcheck.stories.value_words import ValueWords
from vsync.modelcheck.tla.comments import (
    choices_in,
    claim_of,
    filled,
    has_own_comment,
    meanings_of_variables,
    rule_of,
    sentence_for_step,
    sentences_on,
    shared_statement_of,
    statement_of,
)
from vsync.modelcheck.tla.tla_source import Definition, Module, resolve
from vsync.modelcheck.tla.values import differences, read_value
from vsync.modelcheck.tlc.facts import Call, Fact, Term

VALUE_LENGTH_MAX: Final = 200
"""The longest text of a value that an explanation includes. A longer value, such as all histories, is left out."""
CALL_LENGTH_MAX: Final = 60
"""The longest call of a definition that is quoted in full.

A longer call shows parameter names in place of arguments.
"""
FAILURES_MAX: Final = 6
"""The most failing parts of a formula that are described. Any further ones are only counted."""
DIFFERENCES_MAX: Final = 3
"""The most positions that are shown at which two values differ."""

_SIMPLE: Final = re.compile(r'[\w"-]+')


@attrs.define
class FormulaArgument:
    """Turns the facts that TLC's evaluator has found about a violated formula into an explanation in English.

    Attributes:
        modules: The modules of the model, beginning with the module that TLC has run.
        words: Formats values.
        states: The number of states of the run.
        loops_to: The number of the state that follows the last state, if the run is infinite.
        is_wanted: Whether the formula only claims that some case never occurs, so that its violation is no fault.
        deliveries: The run's multicasts and deliveries, which explain a cycle in the order of its messages.
    """

    modules: Mapping[str, Module]
    words: ValueWords
    states: int
    loops_to: int | None
    is_wanted: bool
    deliveries: Deliveries | None = None
    _said: set[tuple[str, str]] = attrs.field(factory=set, init=False)
    _when: str = attrs.field(default="", init=False)
    _failures: int = attrs.field(default=0, init=False)

    def conclusion(self, violated: str, facts: Sequence[Fact]) -> Conclusion:
        """Returns the explanation of why the run violates the formula named `violated`, based on `facts`."""
        rule = rule_of(self.modules, violated) or self._text_of(violated)
        finding = f"{violated} is violated{', so the case is reached' if self.is_wanted else ''}"
        formulas = tuple(dict.fromkeys(self._formula(fact.call) for fact in facts if fact.call))
        # Skip the facts before the action, which are about the refinement mapping.
        facts = facts[next((place for place, fact in enumerate(facts) if fact.role == "action"), 0) :]
        mapping: list[str] = []
        if facts and facts[0].role == "action" and (action := facts[0].call):
            self.words = attrs.evolve(self.words, pairs_are_messages=True)
            step = f"step {facts[0].state + 1}"
            if facts[0].truth and (guarantee := self._guarantee(facts)):
                finding += f": {step} breaks {guarantee.name} of {guarantee.module}"
                mapping = self._remarks(violated, rule)
                rule = shared_statement_of(guarantee, self.modules[guarantee.module])
            else:
                finding += f": {action.module} does not allow {step}"
        argument = without_opening_however(list(self._argument(list(map(self._reworded, facts)), rule)))
        legend = (*self._legend(facts, argument), *mapping)
        return Conclusion(
            finding=f"{finding}.", rule=rule, argument=argument, source="formula", legend=legend, formulas=formulas
        )

    def _guarantee(self, facts: Sequence[Fact]) -> Definition | None:
        """Returns the guarantee of the abstract specification that a step breaks, or None if we cannot identify one.

        The facts lead through nested definitions that are false. The guarantee is the innermost of those that has a
        comment, and that comes before the first definition with parameters.
        """
        later = (fact for fact in facts if fact.role not in ("action", "change"))
        calls = (fact.call for fact in takewhile(lambda fact: fact.role == "definition" and not fact.truth, later))
        outer = takewhile(lambda each: not each.parameters, (self._definition(call) for call in calls if call))
        return next(
            (each for each in reversed(list(outer)) if shared_statement_of(each, self.modules[each.module])), None
        )

    def _remarks(self, formula: str, rule: str) -> list[str]:
        """Returns the sentences that follow the sentence `rule` in the comment on the named formula.

        For a refinement, these sentences may explain the refinement mapping.
        """
        definition = resolve(self.modules, next(iter(self.modules)), formula)
        sentences = sentences_on(definition, self.modules[definition.module]) if definition else []
        return sentences[sentences.index(rule) + 1 :] if rule in sentences else []

    def _definition(self, call: Call) -> Definition:
        return self.modules[call.module].definitions[call.name]

    def _formula(self, call: Call) -> str:
        definition = self._definition(call)
        parameters = f"({', '.join(definition.parameters)})" if definition.parameters else ""
        # The bullets of a list are grouped by their columns.
        column = definition.start - self.modules[call.module].plain.rfind("\n", 0, definition.start) - 1
        lines = [line.rstrip() for line in (" " * column + definition.body).split("\n") if line.strip()]
        margin = min(len(line) - len(line.lstrip()) for line in lines)
        return "\n    ".join([f"{call.module}!{call.name}{parameters} ==", *(line[margin:] for line in lines)])

    def _text_of(self, formula: str) -> str:
        definition = resolve(self.modules, next(iter(self.modules)), formula)
        return f"`{' '.join(definition.body.split())}`." if definition else ""

    def _argument(self, facts: Sequence[Fact], rule: str) -> Iterator[str]:
        told = 0
        for place, fact in enumerate(facts):
            if place < told:
                continue
            if self._failures == FAILURES_MAX:
                yield f"Further parts that fail, too: {sum(each.role == 'failure' for each in facts[place:])}."
                return
            body = facts[place + 1 : place + 1 + fact.size]
            match fact.role:
                case "definition" | "failure" if cycle := self._cycle(fact):
                    told = place + 1 + fact.size
                    yield self._failure(
                        replace(fact, call=None), f"the order has a cycle: {' before '.join(cycle)}", ()
                    )
                    if self.deliveries:
                        yield from filter(None, (self.deliveries.reason(*link) for link in pairwise(cycle)))
                case "definition" if self._claim(fact) and (fact.truth or len(body) == 1):
                    told = place + 1 + fact.size
                    terms = [term for each in body for term in each.terms if not term.text.isidentifier() or term.since]
                    yield self._failure(fact, self._claim(fact), terms)
                case "definition":
                    yield from self._introduce_definition(fact, facts[place + 1 :], rule)
                case "element":
                    yield from self._element(fact)
                case "source" if fact.terms:
                    yield self._sentence(fact, f"`{fact.text}` is computed from this", fact.terms)
                case "premise":
                    yield self._sentence(fact, self._claim(fact) or self._truth(fact), fact.terms)
                case "never":
                    yield self._never(fact)
                case "action":
                    yield from self._action(fact, [each for each in facts if each.role == "change"])
                case "effect":
                    yield from self._effect(fact)
                case "empty":
                    yield self._failure(fact, f"it needs an element of `{fact.text}`, which is empty", fact.terms)
                case "failure":
                    yield self._failure(fact, self._claim(fact) or self._truth(fact), fact.terms)

    # -- a step, as the refined specification sees it

    def _action(self, fact: Fact, changes: Sequence[Fact]) -> Iterator[str]:
        assert fact.call is not None, "an action is a definition"
        action, module = self._definition(fact.call), self.modules[fact.call.module]
        arguments = [self._short(fact.call.names.get(name, name)) or name for name in action.parameters]
        name = action.name + (f"({', '.join(arguments)})" if arguments else "")
        # A comment that it shares with its helpers is about the action if it names who acts.
        shared = shared_statement_of(action, module)
        comment = sentence_for_step(action, module) or (shared if self._filled(shared, fact.call) != shared else "")
        is_complete = comment and not choices_in(comment, action) and set(action.parameters) <= fact.call.names.keys()
        if not fact.truth and comment in (sentences := sentences_on(action, module)):
            comment = " ".join(sentences)  # the later ones say what the action demands
        says = f": {self._filled(comment, fact.call)}" if is_complete else "."
        done = [
            f"`{place}` becomes {after}" if before is None else f"`{place}` goes from {before} to {after}"
            for change in changes
            for place, before, after in self._differences(change.text, *change.terms)
            if after is not None and len(f"{before}{after}") <= VALUE_LENGTH_MAX
        ]
        self._when = f"in step {fact.state + 1}, "
        relation = "is" if fact.truth else "comes closest to"
        yield f"For {action.module}, step {fact.state + 1} {relation} `{name}`{says}"
        if read := [words for term in fact.terms if (words := self._term(term))]:
            yield f"Before the step, {'; '.join(read)}."
        if done:
            yield f"In the step, {listed(done)}."

    def _effect(self, fact: Fact) -> Iterator[str]:
        """Yields sentences that contrast a variable's wrong values after a step with those that the action requires."""
        for place, wrong, right in self._differences(fact.text, *fact.terms):
            claim = f"`{place}` should then be {right or 'undefined'}, but it is {wrong or 'undefined'}"
            yield self._failure(fact, claim, ())

    def _differences(self, name: str, one: Term, other: Term) -> Iterator[tuple[str, str | None, str | None]]:
        """Yields the first few positions at which two values differ, such as `x.view`, with both values there as text.

        `name` is the prefix of each position. A value is None where it lacks the position.
        """

        def words(value: Any) -> str | None:
            return None if value is None else self.words.of(value)

        with suppress(InputError):  # a set that TLC has not enumerated
            for path, ones, others in list(differences(read_value(one.value), read_value(other.value)))[
                :DIFFERENCES_MAX
            ]:
                keys = map(self.words.of, path)
                place = "".join(f".{key}" if re.fullmatch("[a-z]{3,}", key) else f"[{key}]" for key in keys)
                yield name + place, words(ones), words(others)

    # -- the parts of a formula

    def _introduce_definition(self, fact: Fact, later: Sequence[Fact], rule: str) -> Iterator[str]:
        """Yields a sentence that introduces a definition within which the formula fails.

        An example is "It requires `Agree(p)`". The sentence is yielded only if it helps the reader: if the definition
        has a comment, or if the `later` facts mention its parameters. A comment that only repeats `rule` is not quoted
        again.
        """
        subject = "Otherwise it" if self._failures else "It"
        demand = f"{subject} requires {'the opposite of ' * fact.truth}`{fact.text}`"
        quoted = {name for each in later for name in _free_names(each.text)}
        # The later facts quote its body, whose parameters the reader has not met. A parameter that is passed on under
        # its own name needs no introduction.
        passed = re.findall(r"(?<=[(,]) ?(\w+)(?=[,)])", fact.text)
        names = fact.call.names if fact.call else {}
        parameters = []
        for name, text in names.items():
            if name in quoted and name not in passed:
                parameters.append(f"`{name}` is {self._short(text) or 'its argument'}")
                self._said.add((name, self._short(text)))
        statement = self._statement(fact.call)
        says = f", which says: {statement}" if statement and statement != rule else "."
        if parameters:
            yield f"{demand}{says} In that definition, {listed(parameters)}."
        elif says != "." and (names or later[0].role != "definition" or not later[0].call or self._cycle(later[0])):
            yield f"{demand}{says}"

    def _cycle(self, fact: Fact) -> list[str]:
        """Returns the elements of the cycle that makes a formula such as `Acyclic(R)` false.

        The first element is repeated at the end. The list is empty if the fact is not about such a formula.
        """
        if fact.truth or not fact.call or not re.search(r"Acyclic|Cycle|Circle", fact.call.name):
            return []
        order: TopologicalSorter[str] = TopologicalSorter()
        words = attrs.evolve(self.words, pairs_are_messages=True)
        try:
            for earlier, later in sorted(tuple(map(words.of, pair)) for pair in read_value(fact.call.arguments[0])):
                order.add(later, earlier)
            order.prepare()
        except CycleError as cycle:
            return list(cycle.args[1])
        except (InputError, IndexError, TypeError, ValueError):  # it has no set of pairs
            pass
        return []

    def _element(self, fact: Fact) -> Iterator[str]:
        elements = []
        for term in fact.terms:
            value = self._short(term.value)
            # The later facts show a name or a number in place of its variable. Any other value has to be introduced
            # with its variable.
            if value:
                elements.append(value if _SIMPLE.fullmatch(term.value) else f"{term.text} = {value}")
                self._said.add((term.text, value))
        if elements:
            yield self._timed(fact, f"`{fact.text}` contains {listed(sorted(set(elements)))}.")

    def _never(self, fact: Fact) -> str:
        if self.loops_to in (None, self.states):
            ending = f"the run stops after step {self.states}"
        else:
            ending = f"steps {(self.loops_to or 0) + 1} to {self.states + 1} repeat forever"
        if fact.text.startswith("[]"):
            return f"The formula must hold from some step on, but {ending}."
        return f"`{fact.text}` must become true at step {fact.state} or later, but {ending}."

    def _failure(self, fact: Fact, claim: str, terms: Sequence[Term]) -> str:
        self._failures += 1
        if len(terms) == 2 and fact.text == f"{terms[0].text} = {terms[1].text}" and not fact.truth:
            # For two large values, show only what differs. Show two small values in full, even if they were shown
            # before.
            self._said -= {(term.text, self._short(term.value)) for term in terms}
            found = list(self._differences("", *terms))
            if (
                not all(self._short(term.value) for term in terms)
                or len({self._short(each.value) for each in terms}) == 1
            ):
                places = (
                    f"{f'at `{at}`, ' * bool(at)}{one or 'nothing'} against {other or 'nothing'}"
                    for at, one, other in found
                )
                claim, terms = f"{claim}: {'; '.join(places)}" if found else claim, ()
        opening = "" if self.is_wanted else "However, " if self._failures == 1 else "And "
        return self._sentence(fact, claim, terms, opening)

    def _sentence(self, fact: Fact, claim: str, terms: Sequence[Term], opening: str = "") -> str:
        """Returns the full sentences for a claim about a subformula.

        This adds the values in `terms` and the comment on the subformula to `claim`. `opening` is a prefix such as
        "However, ".
        """
        values = "; ".join(words for term in terms if (words := self._term(term)))
        if self._claim(fact):
            return self._timed(fact, f"{claim} ({values})." if values else f"{claim}.", opening)
        sentence = self._timed(fact, f"{claim}: {values}." if values else f"{claim}.", opening)
        if (
            fact.role == "empty"
            and fact.call
            and has_own_comment(self._definition(fact.call), self.modules[fact.call.module])
        ):
            comment = " ".join(sentences_on(self._definition(fact.call), self.modules[fact.call.module]))
            return f"{sentence} That definition says: {self._filled(comment, fact.call)}" if comment else sentence
        statement = self._statement(fact.call)
        if statement and fact.call and fact.call.name not in fact.text:
            return f"{sentence} The model replaces that formula by {fact.call.name}, which says: {statement}"
        return f"{sentence} That formula says: {statement}" if statement else sentence

    def _timed(self, fact: Fact, sentence: str, opening: str = "") -> str:
        """Prefixes a sentence with `opening`, and with the step that its fact is about, as in "after step 3, ".

        The step is left out if the previous sentence was about the same step.
        """
        if not fact.is_about_step:
            when = f"after step {fact.state}, "
        elif fact.state < self.states:
            when = f"in step {fact.state + 1}, "
        else:
            when = "in the step after the last, "
        is_new, self._when = when != self._when, when
        if is_new:
            opening += when if opening else when.capitalize()
        if opening:
            return opening + re.sub(r"^[A-Z](?=[a-z]+ )", lambda letter: letter[0].lower(), sentence)
        return re.sub(r"^it\b", "It", sentence)

    # -- words for a formula

    def _claim(self, fact: Fact) -> str:
        """States a fact in English, such as "p1 has delivered m1", by filling in the comment on the fact's definition.

        A false fact begins with "it is not true that". Returns an empty string if there is no suitable comment.
        """
        if fact.call is None or fact.role == "empty":
            return ""
        claim = self._filled(claim_of(self._definition(fact.call), self.modules[fact.call.module]), fact.call)
        if fact.truth or not claim:
            return claim
        is_one_clause = not re.search(r"[:;]|, (?:so|and|or|but)\b|\b(?:not|no|because)\b", claim)
        return f"it is not true that {claim[0].lower()}{claim[1:]}" if is_one_clause else ""

    def _truth(self, fact: Fact) -> str:
        return f"`{fact.text}` {'holds' if fact.truth else 'is false'}"

    def _reworded(self, fact: Fact) -> Fact:
        """Returns a copy of a fact that is easier to read.

        A variable whose value is a message is replaced by the message's name, such as m1. In a long call, the arguments
        are replaced by the names of the parameters.
        """
        values = {term.text: self._short(term.value) for term in fact.terms}
        messages = {name: value for name, value in values.items() if value in self.words.names.known.values()}
        if fact.role in ("action", "change", "effect"):
            return fact
        if fact.call and len(fact.text) > CALL_LENGTH_MAX and fact.text.startswith(f"{fact.call.name}("):
            terms = [Term(text=name, value=value) for name, value in fact.call.names.items()]
            return replace(
                fact, text=f"{fact.call.name}({', '.join(self._definition(fact.call).parameters)})", terms=terms
            )

        def named(text: str) -> str:
            return re.sub(r"(?<![.\w])\w+", lambda name: messages.get(name[0], name[0]), text)

        terms = [replace(each, text=named(each.text)) for each in fact.terms]
        terms = [each for each in terms if self._short(each.value) != each.text.removesuffix(".id")]
        return replace(fact, text=named(fact.text), terms=terms)

    def _term(self, term: Term) -> str:
        value = self._short(term.value)
        if not value or (term.text, value) in self._said:
            return ""
        self._said.add((term.text, value))
        return f"`{term.text}` is {value}" + (f" since step {term.since}" if term.since else "")

    def _short(self, value: str) -> str:
        """Formats a value that is given in TLC's notation.

        Returns an empty string if the result would be too long to show.
        """
        words = self.words.of_text(value)
        return words if len(words) <= VALUE_LENGTH_MAX else ""

    def _statement(self, call: Call | None) -> str:
        if call is None or not has_own_comment(self._definition(call), self.modules[call.module]):
            return ""
        return self._filled(statement_of(self._definition(call), self.modules[call.module]), call)

    def _filled(self, comment: str, call: Call) -> str:
        short = {name: value for name, value in call.names.items() if len(self.words.of_text(value)) < 40}
        return filled(comment, self.words.for_comment(short))

    def _legend(self, facts: Sequence[Fact], argument: Sequence[str]) -> Iterator[str]:
        """Yields the lines of a legend for the sentences in `argument`.

        The legend has the comment on each variable and operator that the sentences quote, and says which short name,
        such as m1, belongs to each quoted message identifier.
        """
        # Look up a name first in the module of the failing formula, and then in the module nearest to the model.
        modules = [*(fact.module for fact in reversed(facts) if fact.module in self.modules), *self.modules]
        meanings: dict[str, str] = {}
        for module in reversed(dict.fromkeys(modules)):
            meanings |= meanings_of_variables(self.modules[module])
        stated = {fact.call.name for fact in facts if fact.call}
        quoted = " ".join(re.findall(r"`[^`]*`", " ".join(argument)))
        for name in dict.fromkeys(re.findall(r"(?<![.\w\"])\w+(?:!\w+)*", quoted)):
            if name in meanings:
                own = re.fullmatch(rf"({name}\[[^:]*): (.*)", meanings[name])  # as in `seen[p]: ...`
                yield f"`{own[1]}`: {own[2]}" if own else f"`{name}`: {meanings[name]}"
            elif name.rpartition("!")[2] not in stated:
                users = (fact.module for fact in facts if name in fact.text and fact.module in self.modules)
                yield from self._meaning(name, next(users, modules[0]))
        for identifier, name in self.words.names.known.items():
            if (pair := f"<<{identifier.replace('-', ', ')}>>") in " ".join(argument):
                yield f"{name} has the identifier {pair}"

    def _meaning(self, operator: str, used_in: str) -> Iterator[str]:
        definition = resolve(self.modules, used_in, operator)
        if definition and has_own_comment(definition, module := self.modules[definition.module]):
            parameters = f"({', '.join(definition.parameters)})" if definition.parameters else ""
            if statement := statement_of(definition, module):
                yield f"`{operator}{parameters}`: {statement}"


def _free_names(formula: str) -> set[str]:
    """Returns the names in a formula, without fields and the variables that it binds itself."""
    bound = " ".join(re.findall(r"(?:\\[AE] |\{|\[|CHOOSE )([\w, ]+) \\in\b", formula))
    return set(re.findall(r'(?<![.\w"\\])\w+', formula)) - set(re.findall(r"\w+", bound))
