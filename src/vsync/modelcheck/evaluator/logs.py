"""Follows the lines of a log through a trace module, for `vsync.modelcheck.validation.own`.

Where a line leaves a choice, every alternative is followed. So between two lines there is a set of *positions*, each a
state with the way to it. `Unrecorded` adds to that set, `Step` leads to the next, and `After` thins that out. The log
is rejected when none is left.

Each step must also be one of the next-state relation, or change nothing. If the user has named the relation, a step
that it forbids is dropped. If the module's `Next` was only assumed, or cannot be evaluated, the position is kept with a
*doubt*, so that a later line can still be rejected. The log holds if a position without a doubt reaches its end.
"""

import pickle
from collections.abc import Callable, Hashable, Iterator, Sequence
from typing import Any, Final

import attrs
from jpype import JException

from vsync.errors import InputError
from vsync.modelcheck.evaluator.explanations import Explanation
from vsync.modelcheck.evaluator.messages import STATES_MAX, CannotEvaluate, ModelSource, Stop
from vsync.modelcheck.evaluator.model import BRANCHING, Model, fingerprint
from vsync.modelcheck.evaluator.packed_values import Packed
from vsync.modelcheck.evaluator.relation import Relation
from vsync.modelcheck.evaluator.wording import reason_in

ASSUMED_RELATION: Final = "Next"
REMEMBERED: Final = 500
"""How many earlier states a position keeps at least, to say since which line a value is so."""


def definitions_for(source: ModelSource) -> str:
    """Returns what the root module needs for `Logs`. An `After` of a module that it extends means nothing here."""
    own = source.modules[source.name].definitions
    actions = {"Vsync_Step": "Step(Vsync_e)"}
    if "Unrecorded" in own:
        actions["Vsync_Unrecorded"] = "Unrecorded(Vsync_e)" if own["Unrecorded"].parameters else "Unrecorded"
    counted = [
        f"{name}(Vsync_e) == Vsync_SetWays(0) /\\ {body} /\\ Vsync_CountWay(1)" for name, body in actions.items()
    ]
    after = "After(Vsync_e)" if "After" in own else "<<>>"
    return "\n".join([*counted, "Vsync_UncountedStep(Vsync_e) == Step(Vsync_e)", f"Vsync_After(Vsync_e) == {after}"])


@attrs.define
class _Position:
    """A state, the number of the line that has led to it from the position `before`, and the first doubt on the way."""

    state: Any
    known_as: int
    line: int = 0
    before: "_Position | None" = None
    doubt: Stop | None = None

    def way_back(self) -> Iterator["_Position"]:
        position: _Position | None = self
        while position is not None:
            yield position
            position = position.before


@attrs.frozen
class _Line:
    """A step of the log: the number of its line, the fields of its record, and that record for TLC."""

    number: int
    fields: dict[str, Packed]
    record: Any

    @property
    def kind(self) -> Hashable:
        return self.fields["action"], self.fields.get("process")

    @property
    def named(self) -> list[Packed]:
        """Its arguments and its process."""
        given = self.fields["arguments"]
        is_record = isinstance(given, tuple) and given[0] == "function"
        arguments = [value for _, value in given[1]] if is_record else [given]
        return [*arguments, self.fields["process"]] if "process" in self.fields else arguments

    @property
    def variables(self) -> list[tuple[str, Packed]]:
        tag, pairs = self.fields["variables"]
        return sorted(pairs) if tag == "function" else []


class _Stopped(Exception):
    """The log cannot be followed any further."""

    def __init__(self, stop: Stop) -> None:
        self.stop = stop


class Logs:
    """Follows one log after another. `relation` is the name in the configuration, if any.

    `on_step` is told how many steps come before the one that is evaluated next.
    """

    def __init__(self, model: Model, relation: str, on_step: Callable[[int], None]) -> None:
        self.model, self._on_step = model, on_step
        self._step, self._after = model.definition("Vsync_Step"), model.definition("Vsync_After")
        self._unrecorded = model.definition("Vsync_Unrecorded")
        self._is_named, self._relation_name = bool(relation), relation or ASSUMED_RELATION
        defined = model.definition(self._relation_name)
        exists = defined is not None and not (hasattr(defined, "getArity") and defined.getArity())
        if relation and not exists:
            raise InputError(f"NEXT names {relation}, which is no definition without parameters: correct or define it")
        self._relation = Relation(model, defined) if exists else None
        self._positions: list[_Position] = []
        self._index = 0
        self._explains = False

    def begin(self, explains: bool) -> Stop | None:
        """Begins a log. Unless it `explains`, a stop has no explanation."""
        self._positions = [_Position(state, known_as) for known_as, state in self.model.initial_states.items()]
        self._index, self._explains = 0, explains
        return None if self._positions else Stop(kind="start", index=0)

    def follow(self, steps: Sequence[tuple[int, bytes]]) -> Stop | None:
        """Takes further steps, each the number of a line and its pickled record."""
        self.model.values.of.cache_clear()  # a log's values can be large
        for number, pickled in steps:
            self._on_step(self._index)
            record = pickle.loads(pickled)
            try:
                self._take(_Line(number, dict(record[1]), self.model.values.of(record)))
            except _Stopped as stopped:
                return stopped.stop
            except InputError as error:
                return Stop(
                    kind="branching" if BRANCHING in str(error) else "error", index=self._index, details=(str(error),)
                )
            self._index += 1
            if self._index % REMEMBERED == 0:
                self._forget_oldest()
        return None

    def end(self) -> Stop | None:
        """Returns the doubt that came latest, if each position has one."""
        doubts = [each.doubt for each in self._positions if each.doubt]
        return max(doubts, key=lambda doubt: doubt.index) if len(doubts) == len(self._positions) else None

    def _take(self, line: _Line) -> None:
        positions = self._with_unrecorded(line)
        step = self.model.action([self.model.applied(self._step, line.record)])
        reached: dict[int, _Position] = {}
        differing, forbidden = [], []
        for position in positions:
            for state in self.model.next_states(step, position.state):
                if differences := self._differences(line, position.state, state):
                    differing.append(differences)
                elif self._arrives(reached, position, state, line, line.kind) is None:
                    forbidden.append((position.state, state))
        if not reached:
            details = self._why_rejected(line, positions, differing, forbidden) if self._explains else []
            raise _Stopped(
                Stop(
                    kind="rejected", index=self._index, details=tuple(details), passes_step=bool(differing or forbidden)
                )
            )
        self._positions = list(reached.values())

    def _with_unrecorded(self, line: _Line) -> list[_Position]:
        """Returns the positions from which the line may be taken."""
        reached = {each.known_as: each for each in self._positions}
        unrecorded = self._unrecorded and self.model.action([self.model.applied(self._unrecorded, line.record)])
        for position in (waiting := list(self._positions)):
            if len(reached) > STATES_MAX:
                raise _Stopped(Stop(kind="crowded", index=self._index))
            for state in self.model.next_states(unrecorded, position.state) if unrecorded else ():
                waiting += self._arrives(reached, position, state, line, ("before", line.kind)) or ()
        return list(reached.values())

    def _arrives(
        self, reached: dict[int, _Position], position: _Position, state: Any, line: _Line, kind: Hashable
    ) -> list[_Position] | None:
        """Adds the position after a step, and returns it if that is news; returns None if the step is forbidden."""
        known_as = fingerprint(state)
        earlier = reached.get(known_as)
        if earlier and not earlier.doubt:
            return []
        doubt = position.doubt
        if known_as != position.known_as and (self._is_named or not doubt):
            objection = self._objection(position.state, state, line, kind)
            if objection and objection.kind == "rejected":
                return None
            doubt = doubt or objection
        if earlier and doubt:
            return []
        reached[known_as] = _Position(state, known_as, line.number, position, doubt)
        return [reached[known_as]]

    def _objection(self, before: Any, after: Any, line: _Line, kind: Hashable) -> Stop | None:
        """Returns what the next-state relation has against a step."""
        if self._relation is None:
            return Stop(kind="unknown", index=self._index)
        if self._relation.allows_all:
            return None
        try:
            if self._relation.allows(before, after, kind, [*map(self.model.values.of, line.named)]):
                return None
        except CannotEvaluate as error:
            return Stop(kind="unknown", index=self._index, details=(str(error),))
        if self._is_named:
            return Stop(kind="rejected", index=self._index)
        return Stop(kind="outside", index=self._index, details=tuple(Explanation(self.model).changes(before, after)))

    def _differences(self, line: _Line, before: Any, after: Any) -> list[tuple[str, Any, Any]]:
        """Returns the name of each recorded variable that differs, with the value in `After` and the recorded one."""
        variables = line.variables
        if not variables:
            return []
        formula, values = self.model.applied(self._after, line.record), self.model.values
        fields = self.model.call("eval", *formula, before, after, 0)
        differences = []
        for name, packed in variables:
            try:
                right = fields.select(values.of(name))
            except (JException, AttributeError):  # it is no record
                right = None
            if right is None:
                raise _Stopped(Stop(kind="uncompared", index=self._index, details=self._names_in(fields)))
            try:
                if not right.equals(values.of(packed)):
                    differences.append((name, right, values.of(packed)))
            except JException as error:
                reason = self.model.alphabet.restored(reason_in(str(error.getMessage())))
                raise _Stopped(Stop(kind="incomparable", index=self._index, details=(reason,))) from None
        return differences

    def _names_in(self, fields: Any) -> tuple[str, ...]:
        packed = self.model.values.packed(fields)
        is_function = isinstance(packed, tuple) and packed[0] == "function"
        return tuple(sorted(key for key, _ in packed[1] if isinstance(key, str))) if is_function else ()

    def _why_rejected(
        self,
        line: _Line,
        positions: Sequence[_Position],
        differing: Sequence[list[tuple[str, Any, Any]]],
        forbidden: Sequence[tuple[Any, Any]],
    ) -> list[str]:
        """Tells the alternative that came furthest: to the relation, to `After`, or into `Step`."""
        source = self.model.source
        parameter = source.modules[source.name].definitions["Step"].parameters[0]
        explanation = Explanation(self.model, line.fields.values(), line_parameter=parameter)
        if forbidden:
            assert self._relation is not None, "only a relation forbids"
            heading = f"Step allows it, but the next-state relation {self._relation_name} does not."
            return [heading, *explanation.outside(self._relation.formula, *forbidden[0])]
        if differing:
            return explanation.nearest_state(differing, "the trace", " after the step")
        step = self.model.applied(self.model.definition("Vsync_UncountedStep"), line.record)
        # Of the ways that come equally far, the last one is told. That should be the one without unrecorded steps.
        for position in reversed(explanation.some_of(positions)):
            explanation.history = [(each.line, each.state) for each in position.way_back()]
            explanation.follow([step], position.state)
        return explanation.false_conditions()

    def _forget_oldest(self) -> None:
        for position in self._positions:
            for count, earlier in enumerate(position.way_back()):
                if count == REMEMBERED:
                    earlier.before = None
