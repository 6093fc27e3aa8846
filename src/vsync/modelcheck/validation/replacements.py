"""Finds the edits of the specification that TLC does not read, because a Trace module replaces their definitions.

Without a warning, "TLC accepts" would seem to say that the code follows such an edit. In a clone of the repository, the
specification is edited in place, so there is no original to compare it with. Therefore `replacements.toml` stores a
digest of each replaced definition.
"""

from __future__ import annotations

import tomllib
from collections.abc import Iterator, Mapping
from functools import lru_cache
from pathlib import Path
from typing import Final

from vsync.files.locate import module_folders, spec_file
from vsync.modelcheck.tla.older_copies import digest_of
from vsync.modelcheck.tla.tla_source import Module, modules_used, resolve
from vsync.modelcheck.validation.pruning import reached

RECORD: Final = Path(__file__).with_suffix(".toml")


def unread_edits(module: str, replaced: Mapping[str, str]) -> Iterator[str]:
    """Yields a phrase for each definition that the user has edited, but that the Trace `module` replaces.

    TLC never reads such an edit. `replaced` maps the names of the replaced definitions to their replacements.
    """
    for name, replacement in edited(module, replaced).items():
        yield f"{name}, which {module} replaces by {replacement}"


def edited(module: str, replaced: Mapping[str, str]) -> dict[str, str]:
    """Returns the definitions that the Trace `module` replaces, and whose text differs from its stored digest.

    `replaced` maps the names of definitions to their replacements. So does the result, but with full names such as
    `Lease!PromiseTo`.
    """
    recorded = tomllib.loads(RECORD.read_text(encoding="utf-8"))
    return {name: by for name, digest, by in replaced_definitions(module, replaced) if recorded.get(name) != digest}


def replaced_definitions(module: str, replaced: Mapping[str, str]) -> Iterator[tuple[str, str, str]]:
    """Yields the full name, the digest and the replacement of each definition that the Trace `module` replaces.

    `replaced` maps the names of definitions to their replacements. A helper that only replaced definitions use counts
    as replaced too, as Lease!PromiseTime does with PromiseTo. The digests ignore comments and spacing.
    """
    modules = modules_used(spec_file(f"{module}.tla"), module_folders())
    yield from _replaced_in(tuple(modules.values()), tuple(replaced.items()))


@lru_cache(maxsize=32)  # a campaign asks the same for each of its traces
def _replaced_in(modules: tuple[Module, ...], replaced: tuple[tuple[str, str], ...]) -> list[tuple[str, str, str]]:
    by_name = {module.path.stem: module for module in modules}
    replacements = dict(replaced)
    read = reached(modules, " ".join(["TraceInit", "TraceNext", *replacements.values()]), skipping=replacements)
    found = []
    for name, by in replaced:
        scope, _, replacement = by.rpartition(" ")  # as in TLC's configurations: "[Groups] NamedHere"
        definition = resolve(by_name, scope.strip("[]") or modules[0].path.stem, name)
        if definition is None:  # it is a constant
            continue
        unread = reached(modules, definition.body) - read - replacements.keys()
        helpers = (resolve(by_name, definition.module, word) for word in sorted(unread))
        for each in (definition, *filter(None, helpers)):
            text = " ".join([*each.parameters, "==", *each.body.split()])
            found.append((f"{each.module}!{each.name}", digest_of(text.encode()), replacement))
    return found
