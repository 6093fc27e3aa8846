r"""Decides under which names the steps of a next-state relation are counted, and so which actions a test must cover.

An *action* is a definition that is one of several alternatives. An action may itself choose among further actions, as
`Receive(m) == Vote(m) \/ Learn(m)` does. A step is then counted under the inner action, and a test must take both
`Vote` and `Learn`.

Other alternatives inside an action are not counted separately. That applies to an alternative without a name, and to
one that uses a *helper*: a definition such as `Send` that is also a part of some action.

The *top* of the relation is the formula above the first actions, including definitions without parameters that only
wrap the relation. At the top, an alternative without a name is counted too. Its *label* is the text of a conjunct that
distinguishes it from the other alternatives.
"""

from collections import Counter
from collections.abc import Iterator
from typing import Final, NamedTuple

from vsync.modelcheck.evaluator.messages import Lineage
from vsync.modelcheck.evaluator.model import Model
from vsync.modelcheck.evaluator.outline import Part, operator, plain
from vsync.modelcheck.evaluator.wording import cut

LABEL_LENGTH_MAX: Final = 80

_Path = tuple[str | Part, ...]
"""A lineage under construction. An unnamed alternative appears as its `Part`, because its label is chosen later."""
_Found = dict[Part, _Path]


class _Spot(NamedTuple):
    """Describes the surroundings of a subformula, which decide whether it is counted as an action.

    Attributes:
        path: The definitions that lead to the subformula. It stands in the last of them.
        is_top: Whether that last definition is the relation or a wrapper of it, and not an action.
        has_labels: Whether unnamed alternatives are counted here.
        is_chosen: Whether the subformula is one of several alternatives.
        is_bare: Whether the subformula is a whole disjunct, without a condition.
        is_accompanied: Whether a conjunct beside the subformula also changes variables.
    """

    path: _Path
    is_top: bool = False
    has_labels: bool = False
    is_chosen: bool = False
    is_bare: bool = False
    is_accompanied: bool = False


class Counting:
    """Works out the names under which the steps of a next-state relation are counted for a test's coverage.

    `root` is the relation's tree, and `name` is its name. A *lineage* is such a name for a step: the definitions from
    the relation down to the action, such as `("Next", "Receive", "Vote")`.

    Attributes:
        lineages: The lineage of each counted part. A step gets the lineage of the innermost counted part that it
            passes.
        required: The lineages that a test must cover.
        labels: The generated names of the alternatives that have no name of their own.
    """

    def __init__(self, model: Model, root: Part, name: str) -> None:
        self._model = model
        places = {(each, part.node) for part in (root, *root.descendants()) for each in _names_of(part)}
        self._uses = Counter(name for name, _ in places)  # uses in the source, even if the tree repeats them
        self._namesakes = Counter(map(plain, {*self._uses, name}))
        top = _Spot((name,), is_top=True, has_labels=True)
        self._helpers: set[str] = set()
        actions = _innermost(self._found(root, top))
        self._helpers = {each for part in actions for below in part.descendants() for each in _names_of(below)}
        found = {root: top.path} | self._found(root, top)
        self.labels = self._labels([each for path in found.values() for each in path if isinstance(each, Part)])
        self.lineages: dict[Part, Lineage] = {
            part: tuple(self.shown(each) if isinstance(each, str) else self.labels[each] for each in path)
            for part, path in found.items()
        }
        self.required = list(dict.fromkeys(self.lineages[part] for part in _innermost(found)))

    def shown(self, name: str) -> str:
        """Returns the name under which a definition is displayed.

        `Left!Send` is shortened to `Send`, unless another definition is also called `Send`.
        """
        return name if self._namesakes[plain(name)] > 1 else plain(name)

    # -- Each of these returns the counted parts within a part, with their lineages

    def _found(self, part: Part, spot: _Spot) -> _Found:
        if not part.has_primes:
            return {}
        if part.kind == "one":
            return self._in_alternatives(part, spot)
        if part.kind == "all":
            return self._in_conjunction(part, spot)
        if _name_of(part):
            return self._in_definition(part, spot)
        if part.kind == "call":
            return self._found(part.parts[0], spot) or self._in_arguments(part, spot)
        return self._found(part.parts[0], spot) if part.parts else {}

    def _in_arguments(self, part: Part, spot: _Spot) -> _Found:
        """Returns the counted actions that are passed as arguments in a call, as if they stood in place of the call."""
        given = [each.node for each in part.arguments.values()]
        found: _Found = {}
        for below in part.descendants():
            if below.node in given:
                found |= self._found(below, spot)
        return found

    def _in_definition(self, part: Part, spot: _Spot) -> _Found:
        name = _name_of(part)
        is_helper = name in self._helpers or (spot.is_accompanied and self._uses[name] > 1)
        if spot.is_chosen and is_helper and not spot.is_top and (spot.is_accompanied or not spot.is_bare):
            return {}
        path = (*spot.path, name)
        if spot.is_chosen:
            inside = _Spot(path)
        elif spot.has_labels and not part.arguments:  # it may be a relation, which has no parameters
            inside = spot._replace(path=path)
        else:
            inside = _Spot(path, is_accompanied=spot.is_accompanied and not spot.is_top)
        found = self._found(part.parts[0], inside) if part.parts else {}
        actions = list(_innermost(found).values())
        if len(actions) > 1 and len(set(actions)) == 1 and not inside.is_top:
            found = {}  # all its alternatives use the same definition, so it does not choose among actions
        is_only_action = len(spot.path) == 1 and not spot.is_accompanied
        return {part: path} | found if found or spot.is_chosen or is_only_action else {}

    def _in_alternatives(self, part: Part, spot: _Spot) -> _Found:
        is_branch = bool(part.conditions) and spot.is_accompanied
        has_labels = spot.has_labels and not is_branch
        chosen = spot._replace(has_labels=has_labels, is_chosen=True, is_bare=not part.conditions)
        effects = _effects(part)
        found: _Found = {}
        for alternative in part.parts:
            # `Next \/ UNCHANGED vars` and `[Next]_vars` only wrap a relation.
            is_wrapped = spot.is_top and effects == [alternative]
            inner = (self._found(alternative, spot) if is_wrapped else {}) or self._found(alternative, chosen)
            needs_label = has_labels and alternative.has_primes and alternative.kind != "unchanged"
            found |= inner or ({alternative: (*spot.path, alternative)} if needs_label else {})
        return found

    def _in_conjunction(self, part: Part, spot: _Spot) -> _Found:
        effects = _effects(part)
        if len(effects) == 1:
            return self._found(effects[0], spot._replace(is_bare=False))
        has_labels = spot.has_labels and not spot.is_chosen
        beside = _Spot(spot.path, is_top=spot.is_top, has_labels=has_labels, is_accompanied=True)
        choosing = [each for each in effects if self._chooses(each, beside)]
        own = self._own_names(part, choosing, spot) if spot.is_chosen else ()
        found = {part: (*spot.path, *own)} if own else {}
        for each in choosing:
            found |= self._found(each, beside._replace(path=(*spot.path, *own)))
        return found

    def _chooses(self, part: Part, spot: _Spot) -> bool:
        r"""Returns whether a conjunct chooses among actions that a test has to cover separately.

        Inside an action, this needs at least two different actions, so `Send(m) \/ UNCHANGED msgs` does not qualify. At
        the top of the relation, one is enough.
        """
        return len(set(_innermost(self._found(part, spot)).values())) > (0 if spot.is_top else 1)

    def _own_names(self, part: Part, choosing: list[Part], spot: _Spot) -> _Path:
        r"""Returns the names under which to count an alternative that is a conjunction of actions.

        An example is `Vote /\ Tick`. We prefer names that the relation uses nowhere else, so that the last name
        identifies this alternative. The conjuncts in `choosing` are left out, because they are counted by their own
        alternatives.
        """
        names = [_name_of(each) for each in _conjuncts(part) if _name_of(each) and each not in choosing]
        unique = [name for name in names if self._uses[name] == 1]
        if not spot.is_top:
            return tuple(unique[:1]) if spot.is_bare and not spot.is_accompanied else ()
        further = [name for each in choosing for below in (each, *each.descendants()) for name in _names_of(below)]
        # Avoid a name that other alternatives share. Taking any of them would make this alternative seem covered.
        if unique or any(self._uses[name] == 1 for name in further):
            return tuple(reversed(unique))
        return (part,) if spot.has_labels else tuple(names)

    # -- Labels

    def _labels(self, unnamed: list[Part]) -> dict[Part, str]:
        texts = {part: [self._text(each) for each in _conjuncts(part)] for part in unnamed}
        occurrences = Counter(text for each in texts.values() for text in set(each))
        taken = Counter({self.shown(name) for name in self._uses})
        labels = {}
        for part, own in texts.items():
            telling = [text for text in own if occurrences[text] == 1 and text not in taken]
            label = telling[0] if telling else self._text(part)
            taken[label] += 1
            labels[part] = label if taken[label] == 1 else f"{label} ({taken[label]})"
        return labels

    def _text(self, part: Part) -> str:
        return cut(self._model.text(part.node), LABEL_LENGTH_MAX)


def _names_of(part: Part) -> set[str]:
    return {part.name} if part.name else part.hidden_actions


def _name_of(part: Part) -> str:
    """Returns the action name under which a part can be counted for coverage, or an empty string if it has none.

    A call that receives an action as an argument has none, because it only wraps that action.
    """
    is_wrapper = any(each.has_primes and operator(each.node) != "'" for each in part.arguments.values())
    return min(_names_of(part)) if len(_names_of(part)) == 1 and not is_wrapper else ""


def _effects(part: Part) -> list[Part]:
    """Returns the children of a part that can change a variable. Guards and UNCHANGED are left out."""
    primed = [each for each in part.parts if each.has_primes and each.kind not in ("unchanged", "changed")]
    return [each for each in primed if operator(each.node) != "UNCHANGED"]


def _conjuncts(part: Part) -> Iterator[Part]:
    if part.kind in ("all", "choose", "let"):
        for each in part.parts:
            yield from _conjuncts(each)
    elif part.kind != "changed":
        yield part


def _innermost(found: _Found) -> _Found:
    return {part: path for part, path in found.items() if not any(each in found for each in part.descendants())}
