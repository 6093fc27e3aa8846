"""Runs a class of `vsync.site` beside the plain protocol that it speeds up with indexes.

An index changes no decision, so both must answer each input alike. The other oracles then need to know only the plain
class.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from typing import Any

from models.search.step_rules import require_equal


class Lockstep:
    """Stands for the plain machine, and gives each of its inputs to the indexed one too.

    Args:
        plain: The machine of `vsync.protocols`.
        indexed: The machine that sites run.
        inputs: The names of the methods that are inputs.
        answers: Returns what the other layers of a site can ask a machine, by name.
    """

    def __init__(self, plain: Any, indexed: Any, inputs: Collection[str], answers: Callable[[Any], object]) -> None:
        self.plain, self.indexed, self.inputs, self.answers = plain, indexed, inputs, answers

    def __getattr__(self, name: str) -> Any:
        if name in self.inputs:
            return lambda *arguments, **keywords: self.give(name, *arguments, **keywords)
        return getattr(self.plain if hasattr(self.plain, name) else self.indexed, name)

    def give(self, name: str, *arguments: Any, **keywords: Any) -> Any:
        """Give an input to both machines, compare them, and return the effects."""
        due = getattr(self.plain, name)(*arguments, **keywords)
        found = getattr(self.indexed, name)(*arguments, **keywords)
        source, who, plain = type(self.indexed).__name__, self.plain.who, type(self.plain)
        effects = self.comparable(found), self.comparable(due)
        require_equal(source, *effects, "at {}, its effects for {} are not those of {}", who, name, plain)
        answers = self.answers(self.indexed), self.answers(self.plain)
        require_equal(source, *answers, "at {}, its answers after {} are not those of {}", who, name, plain)
        return found

    def comparable(self, effects: Any) -> object:
        """What counts of the effects. A subclass leaves out what is free, such as the order among destinations."""
        return effects
