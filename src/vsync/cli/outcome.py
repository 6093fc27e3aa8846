"""The end of a command: its verdict, its exit code, and its output for other programs.

With `--json` each command writes one object to standard output, also after an error:

    {"command": "check",            # the name of the command
     "version": "0.2.0",            # the version of vsync
     "verdict": "holds",            # "holds", "violated" or "not judged"
     "exit_code": 0,                # 0, 1 or 2, in this order
     "error": null,                 # the reason if nothing could be judged, a sentence
     ...}                           # further fields, see the docstring of the command's module
"""

import enum
from collections.abc import Iterable, Mapping
from typing import Any

import attrs

from vsync import __version__


class Exit(enum.IntEnum):
    """The exit code of a command. The highest of several counts, because what is not judged may be violated."""

    HOLDS = 0
    VIOLATED = 1
    NOT_JUDGED = 2

    @property
    def verdict(self) -> str:
        """The exit code as a word."""
        return ("holds", "violated", "not judged")[self]

    @classmethod
    def worst(cls, exits: Iterable["Exit"]) -> "Exit":
        """Returns the highest of these exit codes."""
        return max(exits, default=cls.HOLDS)


@attrs.frozen(kw_only=True)
class Outcome:
    """The end of a command: its exit code, and the fields that it adds to the JSON object."""

    exit: Exit
    fields: Mapping[str, Any] = attrs.field(factory=dict)
    error: str | None = None

    def as_json(self, command: str) -> dict[str, Any]:
        """Returns the JSON object of the command."""
        return {
            "command": command,
            "version": __version__,
            "verdict": self.exit.verdict,
            "exit_code": int(self.exit),
            "error": self.error,
            **self.fields,
        }
