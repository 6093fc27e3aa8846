r"""Locates an action, and the arguments that the caller names, in the tree of the next-state relation.

Suppose that a test takes `Receive` with a given m, and the relation has `\E m \in msgs : m.to \in up /\ Receive(m)`.
The bounds and guards around the action must apply too. So we *open* the quantifier and the conjunction, which means
that we evaluate their parts one by one. A subformula that contains none of the requested names stays in one piece, for
TLC to evaluate. The result is a *branch*, and there is one for each use of the action in the relation.

An argument's name normally refers to a parameter of the action. If the action has no such parameter, the name refers to
the variable of an `\E` with primes inside the action. Failing that, it refers to the variable of an `\E` in a guard,
such as the quorum in Paxos. Definitions without primes are never searched for that variable.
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
"""A pseudo-name for the action itself, so that a branch can be required to reach it just like a named argument."""


@attrs.frozen(eq=False)
class Branch:
    r"""The piece of the next-state relation's tree that has to be evaluated to take one use of an action.

    Attributes:
        action: The part of the tree that is this use of the action.
        opened: The parts that we evaluate piece by piece, each with its children that belong to the branch.
        chosen: The arguments that are variables of an `\E`, each with the name that the caller uses for it.
        computed: The other arguments by name, each with the syntax node of the expression that is passed to the action.
        lineages: For some parts, the name under which a step through that part is counted for coverage.
    """

    action: Part
    opened: Mapping[Part, list[Part]]
    chosen: Mapping[Variable, str]
    computed: Mapping[str, Any]
    lineages: Mapping[Part, Lineage]


class Branches:
    """Finds the uses of actions in a next-state relation. `relation` is its formula, and `name` its name.

    Attributes:
        of: A cached function that returns a `Branch` for each use of an action. It takes the action's name, the names
            of the caller's arguments, and whether the steps are counted for coverage. It raises InputError if a name is
            unknown or ambiguous.
    """

    def __init__(self, model: Model, relation: Formula, name: str) -> None:
        self._model, self.context, self.name = model, relation.context, name
        self.root = outline(model, relation)
        self.counting = Counting(model, self.root, name)
        self.of = cache(self._branches_of)

    def knows(self, action: str) -> bool:
        """Returns whether the specification has an action of this name, even if the next-state relation never uses it.

        A label that we have generated for an unnamed disjunct does not count.
        """
        defined = self._model.definition(action)
        is_used = action not in self.counting.labels.values() and any(self._uses(action))
        return is_used or bool(is_definition(defined) and defined.getLevel() == STEP_LEVEL)

    def places_of(self, action: str) -> set[Lineage]:
        """Returns the chain of definitions that leads to each use of an action.

        An example of such a chain is `("Next", "Receive", "Vote")`.
        """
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
        """Yields the path from the root of the relation's tree to each outermost use of an action.

        A path may also end at a leaf that contains the action, but cannot be split. `above` is the path so far.
        """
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
        """Builds the `Branch` for the use of an action at the end of `path`, with the arguments in `names`.

        Returns None if no step through that use has all of these arguments.
        """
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
                # If an argument is the variable of an \E, we only test that it is in the set, which may even be Nat.
                chosen[argument.variable] = name
            else:
                computed[name] = argument.node
        pruning = _Pruning(action, sources, lineages)
        return Branch(target, pruning.opened, chosen, computed, lineages) if pruning.opens(self.root) else None

    def _quantifiers(self, action: str, target: Part, name: str) -> list[Part]:
        r"""Returns the `\E` quantifiers inside the action `target` that bind the argument called `name`.

        If one step passes both a quantifier with primes and a quantifier in a guard, only the former counts. Raises
        InputError if such a quantifier is inside a formula that we cannot split.
        """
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
    r"""Decides which subformulas of the next-state relation must be taken apart in order to evaluate one use of an
    action.

    TLC normally evaluates a subformula as a whole. We take a subformula apart ("open" it) if it contains any of these:

    - The action itself.
    - An `\E` whose variable the test names as an argument, such as m in `\E m \in msgs : Receive(m)`.
    - A subformula that is counted for coverage.

    `sources` maps each such `\E` to the names of the arguments that it binds. It maps the action to the placeholder
    `_ACTION`.
    """

    def __init__(self, action: str, sources: Mapping[Part, set[str]], lineages: Mapping[Part, Lineage]) -> None:
        self._action, self._sources, self._lineages = action, sources, lineages
        self._names_in = cache(self._find_names)
        self.opened: dict[Part, list[Part]] = {}

    def opens(self, part: Part) -> bool:
        """Decides which subformulas of a part must be evaluated piece by piece, and adds these to `opened`.

        Disjuncts that lack one of the requested names (the action and its arguments) are dropped. Returns whether a
        single step through the part can supply all the requested names that occur in the part.
        """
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
    """Returns whether the caller's name `action` refers to the definition `name`. `Send` also matches `Left!Send`."""
    return name == action or name.endswith(f"!{action}")
