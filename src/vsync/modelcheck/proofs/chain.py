"""Splits the proof about one large transition system into a chain of smaller proofs, called links.

A link is a proof about a *projection* of the system. A projection has only some of the relations, and keeps only the
guards and changes that are about those relations. Leaving out a guard allows more steps, and the remaining changes may
not depend on anything that is left out. So each run of the system is also a run of the projection, and what a link
proves holds for the whole system. A later link may therefore assume those results, before and after each step.

Taube and others, *Modularity for Decidability of Deductive Verification*, 2018.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

import attrs

from vsync.modelcheck.proofs.language import (
    Action,
    Assumption,
    Change,
    Definition,
    Formula,
    Invariant,
    Proof,
    Sort,
    State,
    Step,
    symbols,
)

__all__ = ["assume", "changing", "link", "replacing", "without_ghosts"]


def assume(earlier: Proof, *names: str) -> list[Assumption]:
    """Look up invariants, lemmas or guarantees of an earlier proof by name, and return them as assumptions."""
    proved = {each.name: each for each in (*earlier.invariants, *earlier.lemmas, *earlier.guarantees)}
    return [Assumption(proved[name], earlier) for name in names]


def link(
    system: Proof,
    uses: str,
    *,
    assumes: Sequence[Assumption] = (),
    facts: Mapping[str, Callable[..., Sequence[Invariant]]] | None = None,
    planted: Mapping[str, Action | str],
    **fields: Any,
) -> Proof:
    """Return a proof about a projection of `system`, which keeps only some of its relations and functions.

    `uses` has the names to keep, separated by spaces. `facts` maps the name of an action to a function of the action's
    parameters, which returns the facts for `Step.therefore`. `fields` are passed on to `Proof`.
    """
    names = set(uses.split())
    declared = {each.name for each in system.relations} | {each.name for each in system.functions}
    assert names <= declared, f"{system.name} has no {sorted(names - declared)}"
    relations = [each for each in system.relations if each.name in names]
    functions = [each for each in system.functions if each.name in names]
    used = {sort for each in relations for sort in each.sorts}
    used |= {sort for each in functions for sort in (*each.sorts, each.result)}
    constants = [each for each in system.constants if each.sort in used]
    hidden = (declared - names) | {each.name for each in system.constants if each.sort not in used}
    visible = {each.name for each in relations}

    def project(action: Action) -> Action:
        return _projected(system, action, hidden, (facts or {}).get(action.operator))

    def matters(action: Action) -> bool:
        return any(c.relation in visible for c in action.step(system.state(), *action.arguments().values()).changes)

    return Proof(
        sorts=[sort for sort in system.sorts if sort in used],
        relations=relations,
        functions=functions,
        constants=constants,
        axioms={name: axiom for name, axiom in system.axioms.items() if not symbols(axiom) & hidden},
        assumes=[*system.assumes, *assumes],
        initially={name: holds for name, holds in system.initially.items() if name in names},
        actions=[project(action) for action in system.actions if matters(action)],
        planted={name: bug if isinstance(bug, str) else project(bug) for name, bug in planted.items()},
        system=system,
        **fields,
    )


def without_ghosts(system: Proof) -> Proof:
    """Return the system without its ghost relations, which only record history for the proofs.

    Raises AssertionError if a ghost affects what the system can do.
    """
    ghosts = {each.name for each in system.relations if each.ghost}
    s = system.state()
    for action in system.actions:
        step = action.step(s, *action.arguments().values())
        for guard in step.guards:
            assert not symbols(guard) & (ghosts | {d.name for d in step.definitions}), f"{action.name} reads a ghost"
    return attrs.evolve(
        system,
        relations=[each for each in system.relations if not each.ghost],
        initially={name: holds for name, holds in system.initially.items() if name not in ghosts},
        actions=[_projected(system, action, ghosts, None) for action in system.actions],
    )


def replacing(
    action: Action, sentence: str, guard: Callable[..., Formula], by: Callable[..., Formula] | None = None
) -> Action:
    """Return a copy of an action with a planted bug: one guard is removed, or replaced with the guard `by`.

    `guard` is the guard to remove. Both guards are functions of the state and the action's parameters. `sentence`
    describes the bug.
    """

    def step(s: State, *arguments: Any) -> Step:
        right: Step = action.step(s, *arguments)
        text = _without_numbers(guard(s, *arguments))
        guards = [each for each in right.guards if _without_numbers(each) != text]
        assert len(guards) == len(right.guards) - 1, f"{action.name} has no such guard"
        return attrs.evolve(right, guards=guards + ([by(s, *arguments)] if by else []))

    return attrs.evolve(action, sentence=sentence, step=step)


def changing(action: Action, sentence: str, change: Callable[..., Change]) -> Action:
    """Return a copy of an action with a planted bug: one relation gets a wrong new value.

    `change` takes the state and the action's parameters, and returns the wrong `Change`. `sentence` describes the bug.
    """

    def step(s: State, *arguments: Any) -> Step:
        right: Step = action.step(s, *arguments)
        wrong = change(s, *arguments)
        others = [each for each in right.changes if each.relation != wrong.relation]
        assert len(others) == len(right.changes) - 1, f"{action.name} does not change {wrong.relation}"
        return attrs.evolve(right, changes=[*others, wrong])

    return attrs.evolve(action, sentence=sentence, step=step)


def _without_numbers(formula: Formula) -> str:
    """Returns the text of a formula without the numbers that make its variables unique."""
    return "".join(c for c in formula.sexpr() if not c.isdigit() and not c.isspace())


def _projected(
    system: Proof, action: Action, hidden: set[str], facts: Callable[..., Sequence[Invariant]] | None
) -> Action:
    """Return a copy of an action from which the relations, functions and constants named in `hidden` are removed.

    The copy lacks each guard that mentions a hidden name, and each change to a hidden relation. `facts`, if given,
    takes the action's parameters and returns the facts for `Step.therefore`.
    """
    sorts = {relation.name: relation.sorts for relation in system.relations}

    def step(s: State, *arguments: Any) -> Step:
        whole: Step = action.step(_completed(system, s), *arguments)
        changes = [change for change in whole.changes if change.relation not in hidden]
        needed: set[str] = set()
        for change in changes:
            needed |= symbols(change.holds(*_elements(sorts[change.relation])))
        definitions: list[Definition] = []
        for definition in reversed(whole.definitions):
            if definition.name in needed:
                definitions.insert(0, definition)
                needed |= symbols(definition.holds(*_elements(definition.sorts)))
        assert not needed & hidden, f"the changes of {action.name} depend on {sorted(needed & hidden)}"
        return Step(
            guards=[guard for guard in whole.guards if not symbols(guard) & hidden],
            changes=changes,
            therefore=facts(*arguments) if facts else (),
            definitions=definitions,
        )

    return attrs.evolve(action, step=step)


def _completed(system: Proof, s: State) -> State:
    """Extend the state `s` of a projection to a state of the whole system.

    The relations that the projection lacks get arbitrary values.
    """
    return State({relation.name: getattr(s, relation.name, relation.z3) for relation in system.relations})


def _elements(sorts: Iterable[Sort]) -> list[Any]:
    return [sort.variable(f"{sort.letter}#{i}") for i, sort in enumerate(sorts)]
