"""Replaces the markers in a page by the parts that they stand for."""

from __future__ import annotations

import re
from functools import cache
from pkgutil import resolve_name
from typing import Final

MARKER: Final = re.compile(r"^<!-- generated: (?P<part>.+) -->\n> .*\n", re.MULTILINE)
"""A marker, and the note below it that tells a reader of the bare page how to get the part."""

PARTS: Final = {
    "api": "vsync_dev.manual.api:api",
    "commands": "vsync_dev.manual.commands:commands",
    "contents": "vsync_dev.manual.contents:contents",
    "evidence": "vsync_dev.manual.evidence:evidence",
    "field-types": "vsync_dev.manual.reference:field_types",
    "guarantees": "vsync_dev.manual.reference:guarantees",
    "kill-matrix": "vsync_dev.mutants.matrix:markdown_table",
    "liveness": "vsync_dev.manual.reference:liveness",
    "metrics": "vsync_dev.manual.reference:metrics",
    "mutants-by-rule": "vsync_dev.manual.mutants:mutants_by_rule",
    "packets": "vsync_dev.manual.reference:packets",
    "protocol-api": "vsync_dev.manual.api:protocol_api",
    "settings": "vsync_dev.manual.reference:settings",
    "table-1": "vsync_dev.manual.paper:table_1",
    "typical-mistakes": "vsync_dev.manual.course:typical_mistakes",
    "unspecified": "vsync_dev.manual.evidence:unspecified",
}
"""The function that writes each part. It is imported on demand, since not every installation has what it needs."""

NEED_THE_TESTS: Final = frozenset({"mutants-by-rule", "typical-mistakes"})
"""The parts that read files in `tests/`, which is not installed."""
SLOW: Final = frozenset({"evidence", "unspecified", "kill-matrix", "table-1"})
"""The parts that load the solver or Hypothesis, or run a simulation. Together they take several seconds."""


def filled(text: str) -> str:
    """Return a page with all its generated parts. This needs a checkout with the extra `test`."""
    return MARKER.sub(lambda marker: _part(marker["part"]), text)


def filled_as_installed(text: str, *, quick: bool = False) -> str:
    """Return a page with the generated parts that this installation can make, and a note in place of each other one.

    With `quick`, a slow part keeps its marker, whose note names the command that prints it.
    """

    def fill(marker: re.Match[str]) -> str:
        if (name := marker["part"].split()[0]) in NEED_THE_TESTS:
            return "> This table is made from the tests of vsync, so only a manual built from a checkout has it.\n"
        if quick and name in SLOW:
            return marker[0]
        try:
            return _part(marker["part"])
        except ModuleNotFoundError as error:
            if (package := (error.name or "vsync").partition(".")[0]).startswith("vsync"):
                raise
            return f"> This generated part is missing: it needs the module `{package}`, which is not installed.\n"

    return MARKER.sub(fill, text)


@cache
def _part(words: str) -> str:
    """Return a part between two comments, by which the tests tell it from the written text."""
    name, *arguments = words.split()
    if name not in PARTS:
        raise LookupError(f"unknown generated part {name!r}: correct the marker, or add it to PARTS in {__name__}")
    return f"<!-- generated: {words} -->\n\n{resolve_name(PARTS[name])(*arguments).strip()}\n\n<!-- end -->\n"
