"""What a kill is worth: whether the violated property is a guarantee, a statement of progress, or only a rule.

The classification is in ``spec/checks/properties.toml``, which also gives the criteria.
"""

from __future__ import annotations

import enum
import tomllib
from pathlib import Path

import msgspec

from vsync.errors import InputError
from vsync.modelcheck.catalog.models import DEADLOCK, Model
from vsync_dev.mutants.by_rule.results import LIVENESS


class Kind(enum.StrEnum):
    """The kinds of property, the strongest first."""

    GUARANTEE = "guarantee"
    PROGRESS = "progress"
    RULE = "rule"

    @property
    def stronger(self) -> tuple[Kind, ...]:
        """The kinds whose violation says more than that of this one."""
        return tuple(Kind)[: tuple(Kind).index(self)]


class Properties:
    """The kinds of the properties of the specification in a directory. Raises InputError if the file is damaged."""

    def __init__(self, directory: Path) -> None:
        path = directory / "checks" / "properties.toml"
        if not path.is_file():
            path = directory / "mutants" / "properties.toml"  # where a specification for 0.4.0 has it
        try:
            text = path.read_text(encoding="utf-8") if path.is_file() else ""
            lists = msgspec.convert(tomllib.loads(text), dict[Kind, list[str]])
        except (ValueError, msgspec.ValidationError) as error:
            raise InputError(f"cannot read {path} ({error}): correct it, or restore it from git") from error
        self.kinds: dict[str, Kind] = {}
        for kind, names in lists.items():
            for name in names:
                if self.kinds.setdefault(name, kind) is not kind:
                    raise InputError(f"{path} gives {name} two kinds: delete one")

    def entry(self, model: Model, name: str) -> str:
        """The entry that applies to a property of a model: ``Protocol!Name`` if there is one, or else the name."""
        return qualified if (qualified := f"{model.checks}!{name}") in self.kinds else name

    def kind(self, model: Model, name: str) -> Kind:
        """The kind of a property of a model. One that is not listed counts as a rule."""
        if name == LIVENESS:  # one of several, so the weakest counts
            kinds = {self.kind(model, each) for each in model.configuration.listed.properties}
            return Kind.RULE if Kind.RULE in kinds else Kind.PROGRESS
        return Kind.PROGRESS if name == DEADLOCK else self.kinds.get(self.entry(model, name), Kind.RULE)
