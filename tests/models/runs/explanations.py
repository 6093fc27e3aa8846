"""Reads `spec/checks/traces/coverage.toml`, which says why no run covers an action, an expression or a statement."""

from __future__ import annotations

import tomllib
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any

import msgspec
from attrs import frozen

from vsync.errors import InputError
from vsync.files.locate import spec_file
from vsync.testing.campaign.configuration import NodeConfiguration


@frozen(kw_only=True)
class Explanation:
    """The reason why some actions, expressions or statements are not covered.

    ``kind`` is the name of the list in the file. Names may be patterns. ``where`` is a definition of the specification,
    or a function with or without its class. ``text`` stands for all that begins with it; without a text, the whole
    place is meant.
    """

    kind: str
    reason: str
    action: str = ""
    module: str = "*"
    where: str = "*"
    text: str = ""

    def matches(self, part: Any) -> bool:
        """Whether the explanation is about this part: an action's name, an expression, or a statement."""
        if isinstance(part, str):
            return self.kind == "untaken" and fnmatchcase(part, self.action)
        kind, where = ("unevaluated", part.definition) if hasattr(part, "definition") else ("unreached", part.where)
        return (
            self.kind == kind
            and part.text.startswith(self.text)
            and (fnmatchcase(where, self.where) or fnmatchcase(where, f"*.{self.where}"))
            and fnmatchcase(part.module, self.module)
        )

    def __str__(self) -> str:
        place = self.action or " ".join(name for name in (self.module, self.where) if name != "*") or "*"
        return f"[[{self.kind}]] {place}{': ' if self.text else ''}{self.text}"


@frozen(kw_only=True)
class Explained:
    """The contents of ``spec/checks/traces/coverage.toml``.

    Coverage is measured for these ``modules`` of the specification. TLC checks these recorded ``traces`` besides those
    of the scenarios. The runs on whole nodes cycle through the configurations in ``nodes``.
    """

    modules: tuple[str, ...]
    traces: tuple[str, ...]
    nodes: tuple[NodeConfiguration, ...]
    explanations: tuple[Explanation, ...] = ()


def load_explained(path: Path | None = None) -> Explained:
    """Read the file of explanations. Raises ``InputError`` if it is not valid."""
    path = path or spec_file("coverage.toml")
    try:
        given = tomllib.loads(path.read_text(encoding="utf-8"))
        given["explanations"] = [
            Explanation(kind=kind, **each)
            for kind in ("untaken", "unevaluated", "unreached")
            for each in given.get(kind, ())
        ]
        return msgspec.convert(given, Explained, from_attributes=True)
    except (OSError, tomllib.TOMLDecodeError, msgspec.ValidationError, TypeError) as error:
        raise InputError(f"{path} is not valid ({error}): see the comment at its top") from error
