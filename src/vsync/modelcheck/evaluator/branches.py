r"""Finds the branches from the next-state relation down to an action, and to the arguments that the caller names.

To take `Receive` with a given m in `\E m \in msgs : m.to \in up /\ Receive(m)`, the quantifier and the conjunction must
be *opened*, so that the bounds and guards around the action apply. Whatever has no name that was asked for stays in
one piece, for TLC to evaluate. There is one branch for each place where the relation uses the action.

The name of an argument means the action's parameter. If there is none, it means the variable of an `\E` with primes.
In a step without one, it means that of an `\E` in a guard, as the quorum in Paxos, but never in a definition without
primes.
"""

import difflib
from collections.abc import Iterable, Iterator, Mapping
from functools import cache
from typing import Any, Final

import attrs

from vsync.errors import InputError
from vsync.modelcheck.evaluator.counting import Counting
from vsync.modelcheck.evaluator.messages import Lineage
from vsync.modelcheck.evaluator.model import Formula, Model, is_definition
from vsync.modelcheck.evaluator.outline import Part, Variable, outline, plain
from vsync.modelcheck.tlc.embedded.expressions import STEP_LEVEL

_LEFT_WHOLE: Final = (
    "a part that cannot be taken apart: under \\A or ~, after a condition or a set with primes, in a recursion, or "
    "with an operator as an argument"
)
_ACTION: Final = ""
"""Stands for the action among the names that a branch must meet."""


@attrs.frozen(eq=False)
class Branch:
    r"""How to reach one use of an action.

    Attributes:
        action: The part that is this use.
        opened: The parts to take apart, each with those of its own parts that are on the branch.
        chosen: The variables of `\E` that are arguments, each with the name under which the caller knows it.
        computed: The other arguments, each with the node that the action is given.
        lineages: What a step through some of the parts counts as.
    """

    action: Part
    opened: Mapping[Part, list[Part]]
    chosen: Mapping[Variable, str]
    computed: Mapping[str, Any]
    lineages: Mapping[Part, Lineage]


class Branches:
    """The branches of the relation with this formula and name.

    Attributes:
        of: Returns the branches to an action, given the names of some arguments, and whether the steps are counted.
            Raises InputError if a name is unknown, or its meaning is not certain.
    """

    def __init__(self, model: Model, relation: Formula, name: str) -> None:
        self._model, self.context, self.name = model, relation.context, name
        self.root = outline(model, relation)
        self.counting = Counting(model, self.root, name)
        self.of = cache(self._branches_of)

    def knows(self, action: str) -> bool:
        """Whether a name is that of an action, even of one that cannot be taken. A label is no such name."""
        defined = self._model.definition(action)
        is_used = action not in self.counting.labels.values() and any(self._uses(action))
        return is_used or bool(is_definition(defined) and defined.getLevel() == STEP_LEVEL)

    def places_of(self, action: str) -> set[Lineage]:
        """Returns for each use of an action the definitions around it, and then its own name."""
        places = set()
        for path in self._known_uses(action):
            *around, last = (self.counting.labels.get(part) or self.counting.shown(part.name) for part in path)
            hidden = [self.counting.shown(each) for each in path[-1].hidden_actions if _is_called(each, action)]
            for own in [action] if action == self.name else hidden or [last]:
                places.add((self.name, *filter(None, around), own))
        return places

    def _branches_of(self, action: str, names: frozenset[str], counts: bool) -> list[Branch]:
        uses = self._known_uses(action)
        hiding = [path[-1] for path in uses if action != self.name]
        hiding = [part for part in hiding if any(_is_called(each, action) for each in part.hidden_actions)]
        uses = [path for path in uses if path[-1] not in hiding]
        for part in hiding:
            # In `(Crash \/ Restart) /\ crashes' = IF Crash THEN ...`, the second use adds no step.
            if not any(self.root.joins(part, path[-1]) for path in uses):
                raise InputError(
                    f"{self.name} uses {action} in {_LEFT_WHOLE} ({self._model.place(part.node)}). Name the "
                    "definition around that part"
                )
        lineages = self.counting.lineages if counts else {}
        if branches := [each for path in uses if (each := self._branch(action, path, names, lineages))]:
            return branches
        unknown = [name for name in names if not any(self._branch(action, path, [name], {}) for path in uses)]
        raise InputError(
            f"{action} has neither a parameter nor a choice \\E called {' and '.join(sorted(unknown or names))}: "
            "correct the name"
        )

    # -- Where an action is used

    def _known_uses(self, action: str) -> list[tuple[Part, ...]]:
        if uses := list(self._uses(action)):
            return uses
        if self.knows(action):
            raise InputError(f"{self.name} does not use {action}: name an action that it uses, or another relation")
        actions = {self.name, *(plain(each.name) for each in (self.root, *self.root.descendants()) if each.name)}
        nearest = difflib.get_close_matches(action, sorted(actions), n=3, cutoff=0)
        raise InputError(f"{self.name} has no action {action}: its nearest are {', '.join(nearest)}")

    def _uses(self, action: str, above: tuple[Part, ...] = ()) -> Iterator[tuple[Part, ...]]:
        """Yields the path from the root to each outermost part that is the action, or hides it."""
        for part in above[-1].parts if above else [self.root]:
            is_named = any(_is_called(each, action) for each in (part.name, *part.hidden_actions) if each)
            if is_named or action in (self.name, self.counting.labels.get(part)):
                yield (*above, part)
            else:
                yield from self._uses(action, (*above, part))

    # -- One branch

    def _branch(
        self, action: str, path: tuple[Part, ...], names: Iterable[str], lineages: Mapping[Part, Lineage]
    ) -> Branch | None:
        """Returns the branch to the end of a path; None if no step there has all of these arguments."""
        target = path[-1]
        arguments = {} if action == self.name else target.arguments
        chosen: dict[Variable, str] = {}
        computed = {}
        sources = {target: {_ACTION}}
        for name in sorted(names):
            argument = arguments.get(name)
            if argument is None:
                quantifiers = self._quantifiers(action, target, name)
                if not quantifiers:
                    return None
                for part in quantifiers:
                    chosen[Variable(part, name)] = name
                    sources.setdefault(part, set()).add(name)
            elif argument.has_primes:
                raise InputError(f"{action} is given a formula with primes as its {name}: leave that argument out")
            elif argument.variable is not None and argument.variable not in chosen:
                # An argument that is chosen directly need only be in its set, which may then be as large as Nat.
                chosen[argument.variable] = name
            else:
                computed[name] = argument.node
        pruning = _Pruning(action, sources, lineages)
        return Branch(target, pruning.opened, chosen, computed, lineages) if pruning.opens(self.root) else None

    def _quantifiers(self, action: str, target: Part, name: str) -> list[Part]:
        r"""Returns each `\E` in an action whose variable a name means."""
        parts = [target, *target.descendants()]
        for part in parts:
            if name in part.hidden_choices:
                raise InputError(
                    f"{action} has a choice \\E called {name} in {_LEFT_WHOLE} ({self._model.place(part.node)}). "
                    "Leave that argument out"
                )
        quantifiers = [part for part in parts if any(name in binder.names for binder in part.binders)]
        primed = [part for part in quantifiers if part.has_primes]
        return [part for part in quantifiers if part in primed or not any(target.joins(part, each) for each in primed)]


class _Pruning:
    """Opens the parts that lead to the `sources` of some names, or to a part that counts."""

    def __init__(self, action: str, sources: Mapping[Part, set[str]], lineages: Mapping[Part, Lineage]) -> None:
        self._action, self._sources, self._lineages = action, sources, lineages
        self._names_in = cache(self._find_names)
        self.opened: dict[Part, list[Part]] = {}

    def opens(self, part: Part) -> bool:
        """Opens a part if that is needed. Returns whether a step through it can meet all the names in it."""
        below = set().union(*map(self._names_in, part.parts))
        is_source = bool(self._sources.get(part, set()) - {_ACTION})
        if not below and not is_source and not any(each in self._lineages for each in part.descendants()):
            return True
        if part.kind == "one":
            self.opened[part] = [each for each in part.parts if self._names_in(each) == below and self.opens(each)]
            return bool(self.opened[part])
        self.opened[part] = part.parts
        return all(map(self.opens, part.parts))

    def _find_names(self, part: Part) -> set[str]:
        names = set(self._sources.get(part, ()))
        for below in map(self._names_in, part.parts):
            if part.kind != "one" and names & below:
                raise InputError(
                    f"one step of {self._action} has several choices \\E called {min(names & below)}: rename one of "
                    "them, or leave that argument out"
                )
            names |= below
        return names


def _is_called(name: str, action: str) -> bool:
    """Whether a definition is the one that the caller means, who may leave out its instances."""
    return name == action or name.endswith(f"!{action}")
