"""Replays the lines of a log through a user's trace module, for `vsync.modelcheck.validation.own`.

A line may allow several next states, and we follow all of them. So between two lines there is a set of *positions*. A
position is a possible state together with the path that led to it. Three definitions of the trace module change this
set. `Unrecorded` adds the states that unlogged steps can reach. `Step` leads to the positions after the line. `After`
removes the positions that contradict the line's recorded variables. The log is rejected when no position is left.

Each step must also satisfy the next-state relation, or change nothing. If the user has named the relation, a step that
it forbids is dropped. If we have only assumed that the relation is `Next`, or cannot evaluate it, the position is
retained with a *doubt*, so that a later line can still be rejected. The log is valid if a position without a doubt
reaches its end.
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
"""The least number of earlier states that a position retains. Explanations use them to say which line set a value."""


def definitions_for(source: ModelSource) -> str:
    """Returns the TLA+ definitions through which `Logs` calls a trace module's `Step`, `Unrecorded` and `After`.

    They are added to the generated root module. `Unrecorded` and `After` count only if the trace module defines them
    itself, since a module that it extends may use these names for something else.
    """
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
    """A state in which the specification may be after some lines of a log.

    Attributes:
        known_as: The state's fingerprint.
        line: The number of the log's line that has led to this state.
        before: The previous position.
        doubt: The first step on the path to this state that the next-state relation has not confirmed, if any.
    """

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
    """One step in a log: its line number, its fields as packed values, and the same fields as a TLC record."""

    number: int
    fields: dict[str, Packed]
    record: Any

    @property
    def kind(self) -> Hashable:
        return self.fields["action"], self.fields.get("process")

    @property
    def named(self) -> list[Packed]:
        """The values that the line names: the arguments of its action, and its process if it has one."""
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
    """Checks logs against a trace module, one log at a time: call `begin`, then `follow`, and then `end`.

    `relation` is the name of the next-state relation in the configuration, or empty if the configuration names none.
    `on_step` is called before each step, with the number of steps of the log that precede it.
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
        """Starts to check a new log. Returns a `Stop` if the specification has no initial state, and otherwise None.

        `explains` says whether a rejection should come with an explanation.
        """
        self._positions = [_Position(state, known_as) for known_as, state in self.model.initial_states.items()]
        self._index, self._explains = 0, explains
        return None if self._positions else Stop(kind="start", index=0)

    def follow(self, steps: Sequence[tuple[int, bytes]]) -> Stop | None:
        """Checks further steps of the current log. Returns None if all are accepted, or else a `Stop` with the reason.

        Each step is a line number and the line's pickled record.
        """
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
        """Finishes the current log, and returns None if the log is valid.

        The log is valid if the next-state relation confirms every step on at least one of the possible paths. Otherwise
        each path has a first unconfirmed step (a *doubt*), and the result describes the latest of these steps.
        """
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
                elif self._add_position(reached, position, state, line, line.kind) is None:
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
        """Returns the positions (possible states) from which a line of the log may be taken.

        These are the current positions, and all positions that unlogged (`Unrecorded`) steps can reach from them.
        """
        reached = {each.known_as: each for each in self._positions}
        unrecorded = self._unrecorded and self.model.action([self.model.applied(self._unrecorded, line.record)])
        for position in (waiting := list(self._positions)):
            if len(reached) > STATES_MAX:
                raise _Stopped(Stop(kind="crowded", index=self._index))
            for state in self.model.next_states(unrecorded, position.state) if unrecorded else ():
                waiting += self._add_position(reached, position, state, line, ("before", line.kind)) or ()
        return list(reached.values())

    def _add_position(
        self, reached: dict[int, _Position], position: _Position, state: Any, line: _Line, kind: Hashable
    ) -> list[_Position] | None:
        """Adds to `reached` the position that results from a step from `position` to `state`.

        Returns a list with the new position, or an empty list if `reached` already has the state and nothing is gained.
        Returns None if the next-state relation forbids the step.
        """
        known_as = fingerprint(state)
        earlier = reached.get(known_as)
        if earlier and not earlier.doubt:
            return []
        doubt = position.doubt
        if known_as != position.known_as and (self._is_named or not doubt):
            objection = self._check_against_relation(position.state, state, line, kind)
            if objection and objection.kind == "rejected":
                return None
            doubt = doubt or objection
        if earlier and doubt:
            return []
        reached[known_as] = _Position(state, known_as, line.number, position, doubt)
        return [reached[known_as]]

    def _check_against_relation(self, before: Any, after: Any, line: _Line, kind: Hashable) -> Stop | None:
        """Checks a step against the next-state relation, and returns None if the relation allows the step.

        Returns a `Stop` with the reason if the relation forbids the step, does not exist, or cannot be evaluated.
        """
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
        """Compares the variables that a line has recorded with the values that the specification expects after a step.

        The expected values come from the trace module's `After`. Returns the name, the expected value and the recorded
        value of each variable that differs.
        """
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
        """Returns lines that explain why a line of the log is rejected.

        A step has to pass `Step`, then the comparison with `After`, and then the next-state relation. We explain the
        attempt that came furthest. `differing` has the attempts that failed at `After`, and `forbidden` those that
        failed at the relation.
        """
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
        # If several paths come equally far, the last one is reported. That should be the path without unrecorded steps.
        for position in reversed(explanation.some_of(positions)):
            explanation.history = [(each.line, each.state) for each in position.way_back()]
            explanation.follow([step], position.state)
        return explanation.false_conditions()

    def _forget_oldest(self) -> None:
        for position in self._positions:
            for count, earlier in enumerate(position.way_back()):
                if count == REMEMBERED:
                    earlier.before = None
