"""A copy of a recorded trace, to be changed.

A change finds its place by what a line says, for instance "the first acknowledgement that completes a majority". So it
finds it in every run that contains such a line, also after a change of the protocols.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Sequence
from typing import Any

from vsync.errors import InputError

Line = dict[str, Any]


class Draft:
    """The lines of a trace after its header. They may be changed in place, removed and moved."""

    def __init__(self, lines: Sequence[Line]) -> None:
        self.lines: list[Line] = json.loads(json.dumps(lines))

    def all(
        self,
        action: str,
        *,
        after: Line | None = None,
        before: Line | None = None,
        by: str | None = None,
        where: Callable[[Line], bool] = lambda line: True,
        **arguments: Any,
    ) -> list[Line]:
        """Return the steps with this action.

        Args:
            action: The name of the action.
            after: A line that they follow.
            before: A line that they precede.
            by: The site or process that takes them.
            where: A further condition.
            **arguments: Values that the arguments of the action must have.
        """
        begin = 0 if after is None else self.place(after) + 1
        end = None if before is None else self.place(before)
        return [
            line
            for line in self.lines[begin:end]
            if line.get("action") == action
            and by in (None, actor(line))
            and all(line["arguments"].get(name) == value for name, value in arguments.items())
            and where(line)
        ]

    def first(self, action: str, **wanted: Any) -> Line:
        """Return the first step of those that ``all`` returns.  Raises ``InputError`` if there is none."""
        found = self.all(action, **wanted)
        if not found:
            raise InputError(f"the run has no step {action} as the recipe describes it: change the run or the recipe")
        return found[0]

    def next_of(self, line: Line, *modules: str) -> Line:
        """Return the next step that the site or process of a line takes in one of these modules."""
        later = self.lines[self.place(line) + 1 :]
        found = (each for each in later if actor(each) == actor(line) and module(each) in modules)
        if (step := next(found, None)) is None:
            raise InputError(f"{actor(line)} takes no step after {line['action']}: change the run or the recipe")
        return step

    def place(self, line: Line) -> int:
        """Return where a line stands; the first is 0."""
        return next(place for place, each in enumerate(self.lines) if each is line)

    def remove(self, line: Line) -> None:
        """Remove a line."""
        del self.lines[self.place(line)]

    def move(self, line: Line, *, before: Line) -> None:
        """Move a line to the place before another one."""
        self.remove(line)
        self.lines.insert(self.place(before), line)

    def insert(self, line: Line, *, before: Line) -> Line:
        """Insert a line before another one, and return it."""
        self.lines.insert(self.place(before), line)
        return line

    def keep(self, what: Callable[[Line], bool]) -> None:
        """Remove all other lines."""
        self.lines = [line for line in self.lines if what(line)]

    def end_after(self, line: Line, more: int) -> None:
        """End the trace this many lines after a line."""
        del self.lines[self.place(line) + 1 + more :]


def actor(line: Line) -> str | None:
    """Return the site or process that takes a step, or None if the line is no step."""
    return (line.get("site") or line.get("process")) if "action" in line else None


def module(line: Line) -> str:
    """Return the module of a step, or "" if the line is no step."""
    return str(line.get("action", "")).partition("!")[0]
