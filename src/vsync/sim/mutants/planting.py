"""Mutants: their definition, how they are planted, and the catalogue of the protocols' mutants.

A mutant replaces one method, or one decision, of a state machine. It is a function that does so through the
``Planting`` that it gets; its docstring describes the bug in one sentence. The implementation is broken only inside a
block of ``Mutant.applied``.

Spec: the planted bugs of the models (``MC..._<Bug>``), where there is one of the same kind.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, Final

from attrs import define, field, frozen

_ABSENT: Final = object()


@define
class Planting:
    """Replaces attributes of classes and modules, and restores them."""

    _before: list[tuple[Any, str, Any]] = field(factory=list, init=False)

    def setattr(self, owner: Any, name: str, value: Any) -> None:
        """Set the attribute ``name`` of the class or module ``owner`` to ``value``. The attribute must exist."""
        if not hasattr(owner, name):
            raise AttributeError(f"{owner!r} has no attribute {name!r} to replace: correct the mutant")
        self._before.append((owner, name, vars(owner).get(name, _ABSENT)))
        setattr(owner, name, value)

    def undo(self) -> None:
        """Restore all replaced attributes, the last one first."""
        while self._before:
            owner, name, value = self._before.pop()
            if value is _ABSENT:
                delattr(owner, name)
            else:
                setattr(owner, name, value)


Patch = Callable[[Planting], None]


@frozen(kw_only=True)
class Mutant:
    """One broken implementation.

    ``machine`` is the module of the specification whose state machine is broken, and ``broken`` describes the bug.
    ``search`` names the Hypothesis state machine of the tests that looks for it, if there is one. Only a violation of
    ``killer`` counts there: a guarantee of VSProperties, a rule of that state machine, or an invariant of the
    specification.
    """

    name: str
    machine: str
    broken: str
    search: str
    killer: str
    patch: Patch

    @contextmanager
    def applied(self) -> Iterator[None]:
        """Break the implementation while the block lasts."""
        planting = Planting()
        try:
            self.patch(planting)
            yield
        finally:
            planting.undo()


MUTANTS: dict[str, Mutant] = {}
"""Every mutant of the state machines, by its name."""


def mutant(machine: str, search: str, killer: str, catalogue: dict[str, Mutant] = MUTANTS) -> Callable[[Patch], Patch]:
    """Register a patch in a catalogue under its name; its docstring describes the bug."""

    def register(patch: Patch) -> Patch:
        name = patch.__name__
        assert patch.__doc__ is not None, f"{name} does not say what is broken"
        assert name not in catalogue, f"two mutants are called {name}"
        catalogue[name] = Mutant(
            name=name, machine=machine, broken=patch.__doc__, search=search, killer=killer, patch=patch
        )
        return patch

    return register
