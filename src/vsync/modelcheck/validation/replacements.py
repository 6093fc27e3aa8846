"""Finds the edits of the specification that TLC does not read, because a Trace module replaces their definitions.

Without a warning, "TLC accepts" would seem to say that the code follows such an edit. In a clone, the specification is
edited in place and has no original to differ from. So `replacements.toml` has a digest of each replaced definition.
"""

from __future__ import annotations

import tomllib
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Final

from vsync.locate import module_folders, spec_file
from vsync.modelcheck.tla.older_copies import digest_of
from vsync.modelcheck.tla.tla_source import modules_used, resolve

RECORD: Final = Path(__file__).with_suffix(".toml")


def unread_edits(module: str, replaced: Mapping[str, str]) -> Iterator[str]:
    """Yields a phrase for each edited definition among those that a Trace module has `replaced`."""
    recorded = tomllib.loads(RECORD.read_text(encoding="utf-8"))
    for name, digest, replacement in replaced_definitions(module, replaced):
        if recorded.get(name) != digest:
            yield f"{name}, which {module} replaces by {replacement}"


def replaced_definitions(module: str, replaced: Mapping[str, str]) -> Iterator[tuple[str, str, str]]:
    """Yields the full name, the digest and the replacement of each definition. Comments and spaces do not count."""
    modules = modules_used(spec_file(f"{module}.tla"), module_folders())
    for name, by in replaced.items():
        scope, _, replacement = by.rpartition(" ")  # as in TLC's configurations: "[Groups] NamedHere"
        definition = resolve(modules, scope.strip("[]") or module, name)
        if definition:  # otherwise it is a constant
            text = " ".join([*definition.parameters, "==", *definition.body.split()])
            yield f"{definition.module}!{name}", digest_of(text.encode()), replacement
