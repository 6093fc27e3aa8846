"""Wraps the methods of a machine that implement actions: converts their arguments, and checks their preconditions."""

from __future__ import annotations

import inspect
import keyword
from collections.abc import Callable, Sequence
from typing import Any, Final

import msgspec

from vsync.errors import InputError
from vsync.modelcheck.evaluator.packed_values import Named
from vsync.tla.values import converted, unpacked

INIT: Final = "Init"
"""The method that is told the initial state, whatever the initial predicate is called."""


class Method:
    """The user's method for one action, with its preconditions.

    Raises InputError if a precondition has a parameter that the method lacks.

    Attributes:
        names: The TLA+ names of the method's parameters. A parameter with a default is left out, and keeps its default.
    """

    def __init__(self, action: str, function: Callable[..., Any], conditions: Sequence[Callable[..., object]]) -> None:
        self._action = action
        self._parameters = {name_in_tla(each.name): each for each in _parameters(function, eval_str=True)}
        self.names = tuple(self._parameters)
        self._conditions = [(condition, [each.name for each in _parameters(condition)]) for condition in conditions]
        known = {each.name for each in self._parameters.values()}
        for _, names in self._conditions:
            if unknown := [name for name in names if name not in known]:
                raise InputError(
                    f"a precondition of {action} has the parameter {unknown[0]}, which the method lacks: "
                    "add it to the method, or correct the name"
                )

    def keywords(self, arguments: Named) -> dict[str, Any]:
        """Returns the arguments for a call, converted to the types of their annotations."""
        keywords = {}
        for name, packed in arguments:
            value, parameter = unpacked(packed), self._parameters.get(name)
            if parameter is not None and parameter.annotation is not parameter.empty:
                try:
                    value = converted(value, parameter.annotation)
                except (msgspec.ValidationError, TypeError) as error:
                    problem = f"{self._action} gets {name}={value!r}, which does not fit its annotation ({error})"
                    raise InputError(f"{problem}: correct or remove the annotation") from None
            keywords[name if parameter is None else parameter.name] = value
        return keywords

    def accepted(self, machine: object, offers: Sequence[Named]) -> Sequence[Named]:
        """Return the sets of arguments in `offers` for which all of the method's preconditions hold."""
        if not self._conditions:
            return offers
        return [each for each in offers if self._accepts(machine, self.keywords(each))]

    def _accepts(self, machine: object, keywords: dict[str, Any]) -> bool:
        for condition, names in self._conditions:
            result = condition(machine, **{name: keywords[name] for name in names if name in keywords})
            if inspect.iscoroutine(result):
                result.close()
                raise InputError(
                    f"a precondition of {self._action} is async, so nothing would run it: write a plain def"
                )
            if not result:
                return False
        return True


def name_in_tla(name: str) -> str:
    """Returns the name that a parameter stands for. PlusCal's `self` is `self_`, and `from` is `from_`."""
    stem = name.removesuffix("_")
    return stem if stem == "self" or keyword.iskeyword(stem) else name


def name_in_python(name: str) -> str:
    """The inverse of `name_in_tla`."""
    return f"{name}_" if name == "self" or keyword.iskeyword(name) else name


def _parameters(function: Callable[..., Any], *, eval_str: bool = False) -> list[inspect.Parameter]:
    """Returns the parameters after the first that have no default."""
    _, *parameters = inspect.signature(function, eval_str=eval_str).parameters.values()
    return [each for each in parameters if each.default is each.empty]
