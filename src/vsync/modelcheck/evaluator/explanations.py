r"""Says why a step is not allowed::

    This is false in Commit!Decide (Commit.tla, line 15):
        votes = Participant
      votes is {"a"}, since line 2
      Participant is {"a", "b"}

`vsync.modelcheck.tlc.embedded.obstacles` finds the condition, as it does for the bundled modules.
"""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from typing import Any, Final, TypeVar

import attrs
import msgspec
from jpype import JException

from vsync.modelcheck.evaluator import wording
from vsync.modelcheck.evaluator.messages import GENERATED
from vsync.modelcheck.evaluator.model import Formula, Model
from vsync.modelcheck.evaluator.packed_values import Packed
from vsync.modelcheck.tla.values import on_one_line
from vsync.modelcheck.tlc.embedded.expressions import AND, OR, STATE_LEVEL, Expression
from vsync.modelcheck.tlc.embedded.nearest import nearest
from vsync.modelcheck.tlc.embedded.obstacles import Search, Way
from vsync.modelcheck.tlc.facts import Obstacle, Term, TraceNames

T = TypeVar("T")
_Path = tuple[Expression, ...]

SEARCHED_MAX: Final = 200
"""The most states that we search for the false condition, if the specification can be in several states."""
_NO_EXPLANATION: Final = Exception
"""The exceptions that we suppress while we build an explanation.

The search also evaluates formulas that TLC would not reach, and may fail there. The verdict must still be reported.
"""


class Explanation:
    """Builds the lines of text that explain why the specification does not allow a step.

    An action can fail along several evaluation paths. We report the false condition on the path that has passed the
    most conditions, because that path is most likely the intended one.

    `mentioned` are the values that the step names. Of a long set, we show the element that is most similar to them.

    Attributes:
        history: The state that is searched next and its predecessors, each with the number of the log's line that led
            to it. The caller sets this.
    """

    def __init__(self, model: Model, mentioned: Iterable[Packed] = (), line_parameter: str = "Vsync_e") -> None:
        self._model, self._mentioned = model, list(mentioned)
        # A user's `Differing` and `Broken` are ordinary definitions.
        self._search = Search(TraceNames(differing="Vsync_", broken="Vsync_", line=line_parameter))
        self._noted: Obstacle | None = None  # the best obstacle from `note_argument` or `note_true`
        self._noted_passed = -1
        self._states = 1
        self.history: Sequence[tuple[int, Any]] = ()
        self._best_history: Sequence[tuple[int, Any]] = ()

    # -- Looking for the false condition. `entered` has the calls around it, and `passed` counts the true conditions
    # before it.

    def some_of(self, states: Sequence[T]) -> Sequence[T]:
        """Returns the first `SEARCHED_MAX` of the possible states, in which to look for a false condition.

        This also stores the total number of states, which the explanation mentions.
        """
        self._states = len(states)
        return states[:SEARCHED_MAX]

    def follow(
        self, conjuncts: Sequence[Formula], state: Any, entered: Sequence[Formula] = (), passed: int = 0
    ) -> None:
        """Evaluates a conjunction in a state, and remembers its false condition if no earlier path has come further.

        `entered` has the calls of definitions that enclose the conjunction. `passed` is the number of conditions that
        were true on the path to it.
        """
        parts, above = ([self._model.expression(each, state) for each in some] for some in (conjuncts, entered))
        best = self._search.path
        with suppress(_NO_EXPLANATION):
            list(self._search.through(parts, Way(state.createEmpty(), passed), tuple(above)))
        if self._search.path is not best:
            self._best_history = self.history

    def note_argument(
        self, name: str, given: Any, sign: str, allowed: Formula, state: Any, entered: Sequence[Formula], passed: int
    ) -> None:
        r"""Records, as a possible explanation, that the specification does not allow the value `given` for an argument.

        The failed condition is `name sign allowed`, where `sign` is `\in` or `=`. `given` is None if the caller gave no
        value, and the set `allowed` is empty. `entered` and `passed` are as for `follow`.
        """
        right = self._model.expression(allowed, state)
        terms = [] if given is None else [Term(text=name, value=_text(given))]
        terms.append(Term(text=right.source, value=_text(right.value)))
        self._note(f"{name} {sign} {right.source}", right, terms, entered, passed)

    def note_true(self, condition: Formula, state: Any, entered: Sequence[Formula], passed: int) -> None:
        """Records a possible explanation: an IF or CASE misses the wanted arm, because an earlier condition is true."""
        formula = self._model.expression(condition, state)
        self._note(f"~ ({formula.source})", formula, [], entered, passed)

    def false_conditions(self) -> list[str]:
        """Returns lines that describe the false condition on the evaluation path that has come furthest."""
        lines = []
        with suppress(_NO_EXPLANATION):
            obstacles = [self._noted] if self._noted and self._noted_passed > self._search.passed else self._searched()
            lines = [line for each in obstacles for line in self._describe_obstacle(each)]
        return self._finished(lines or ["TLC's evaluator could not find the condition that is false."], "furthest")

    # -- Other reasons

    def nearest_state(self, differences: Sequence[Sequence[tuple[str, Any, Any]]], who: str, when: str) -> list[str]:
        """Returns lines that compare the observed variables with the closest state that the specification allows.

        `differences` has a list for each allowed state. An item has a variable's name, its value in that state, and its
        observed value. `who` names the source of the observed values, such as "the code". `when` is appended to
        "differs".
        """
        self._states = len(differences)
        lines = []
        for name, right, given in min(differences, key=len)[: wording.SHOWN_MAX]:
            lines.append(f"The variable {name} differs{when}:")
            lines += wording.compared("the specification", _text(right), who, _text(given))
            if who == "the code" and _text(right).startswith("(") and _text(given).startswith("<<"):
                lines.append("  A list is a function on 1..n. For another domain, use a dict.")
        return self._finished(lines, "nearest")

    def changes(self, before: Any, after: Any) -> list[str]:
        """Returns lines that show the old and new values of the first few variables that a step changes."""
        lines, changed = [], 0
        for variable in before.getVars():
            old, new = (_text(state.lookup(variable.getName())) for state in (before, after))
            if old != new and (changed := changed + 1) <= wording.SHOWN_MAX:
                lines += [
                    f"It changes {variable.getName()}:",
                    *wording.compared("before, it", old, "afterwards, it", new),
                ]
        return self._finished(lines, "")

    def outside(self, relation: Formula | None, before: Any, after: Any) -> list[str]:
        """Returns lines that explain a step that the next-state relation forbids.

        The lines show what the step changes, and which action of the relation comes closest to allowing the step.
        """
        lines = []
        with suppress(_NO_EXPLANATION):
            miss = nearest(self._model.expression(relation, before, after)) if relation else None
            if miss and miss.action:
                lines.append(f"The nearest action is {wording.cut(miss.action.text)}.")
                lines += [f"  This is false there: {wording.cut(each.text)}" for each in miss.guards[:1]]
        return [*self.changes(before, after), *self._finished(lines, "")]

    # -- Helpers

    def _note(self, text: str, where: Expression, terms: list[Term], entered: Sequence[Formula], passed: int) -> None:
        if passed > self._noted_passed:
            names = (self._model.expression(each, where.run.states[0]).defined_as for each in entered)
            within, line = ["!".join(name) for name in names if name], int(where.node.getLocation().beginLine())
            self._noted = Obstacle(
                variable="", text=text, module=where.module, line=line, within=within, sides=[], terms=terms
            )
            self._noted_passed = passed

    def _searched(self) -> list[Obstacle]:
        """Returns the false conditions that `follow` has found.

        Each value in a condition is annotated with the line of the log that last changed it, if that is known.
        """
        obstacles = []
        for path in _paths_to_show(self._search.path) if self._search.path else ():
            [obstacle] = attrs.evolve(self._search, path=path).obstacles()
            parts = {each.source: each for each in path[-1].subexpressions() if each.level == STATE_LEVEL}
            for terms in (obstacle.sides, obstacle.terms) if self._best_history else ():
                terms[:] = [msgspec.structs.replace(each, since=self._since(parts.get(each.text))) for each in terms]
            obstacles.append(obstacle)
        return [each for each in obstacles if each.module not in GENERATED]

    def _since(self, part: Expression | None) -> int | None:
        """Returns the number of the log's line that last changed the value of an expression.

        Returns None if the value is the same in all the states that we remember.
        """
        if part is None:
            return None
        for (line, _), (_, earlier) in zip(self._best_history, self._best_history[1:], strict=False):
            try:
                then = attrs.evolve(part, run=attrs.evolve(part.run, states=[earlier, earlier.createEmpty()])).value
                if not then.equals(part.value):
                    return line
            except JException:  # it had no value then, or one of another kind
                return line
        return None

    def _describe_obstacle(self, obstacle: Obstacle) -> Iterator[str]:
        within = [name for name in obstacle.within if name.partition("!")[0] not in GENERATED]
        mentioned = [_text(self._model.values.of(each)) for each in self._mentioned]
        yield from wording.false_condition(msgspec.structs.replace(obstacle, within=within), mentioned)
        shown = {each.text for each in (*obstacle.sides, *obstacle.terms)}
        if bound := [each for each in obstacle.bound if each.text not in shown]:
            yield "In the quantifiers around it:"
            yield from (f"  {each.text} is {wording.cut(each.value)}" for each in bound)

    def _finished(self, lines: list[str], how_far: str) -> list[str]:
        if self._states > 1 and how_far:
            lines.append(
                f"The specification can be in {self._states:,} states here, and this is the one that comes {how_far}. "
                "The mistake may be in an earlier step, which left a choice."
            )
        return [self._model.alphabet.restored(line) for line in lines]


def _paths_to_show(path: _Path) -> list[_Path]:
    """Chooses which formulas to show for a false condition.

    `path` leads through the enclosing formulas to the condition. Each chosen formula is returned as a prefix of `path`.
    If the condition is in a disjunction, we show the whole disjunction, and also the condition itself if it adds
    detail.

    A disjunction of actions is not shown if the failed action has a name, or has passed an earlier condition. That
    action was evidently the intended one.
    """
    end, says_more, is_specific = len(path), False, False
    for index in reversed(range(len(path) - 1)):
        formula = path[index]
        is_later_conjunct = formula.operator in AND and not formula.operands[0].node.equals(path[index + 1].node)
        is_specific = is_specific or is_later_conjunct or bool(formula.defined_as)
        if is_specific and formula.level > STATE_LEVEL:
            break
        if formula.operator in OR:
            end, says_more = index + 1, is_specific
    return [path[:end], path] if says_more else [path[:end]]


def _text(value: Any) -> str:
    return on_one_line(str(value))
