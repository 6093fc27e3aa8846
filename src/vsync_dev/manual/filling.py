"""Finds the generated parts of a page, and writes them again."""

from __future__ import annotations

import re
from collections.abc import Callable
from functools import cache
from pkgutil import resolve_name
from typing import Final

from vsync.errors import InputError

PART: Final = re.compile(
    r"^<!-- generated: (?P<words>.+) -->\n"
    # The lookahead keeps a part that has lost its end from taking the written text up to the end of the next part.
    r"(?:(?P<note>> .*\n)|(?:(?!<!-- generated: ).*\n)*?<!-- end -->\n)",
    re.MULTILINE,
)
"""A generated part: its marker, and then either its text and an end, or a note that says where to get the text."""

PARTS: Final = {
    "api": "vsync_dev.manual.api:api",
    "commands": "vsync_dev.manual.commands:commands",
    "contents": "vsync_dev.manual.contents:contents",
    "evidence": "vsync_dev.manual.evidence:evidence",
    "guarantees": "vsync_dev.manual.reference:guarantees",
    "kill-matrix": "vsync_dev.mutants.matrix:markdown_table",
    "liveness": "vsync_dev.manual.reference:liveness",
    "metrics": "vsync_dev.manual.reference:metrics",
    "mutants-by-rule": "vsync_dev.manual.mutants:mutants_by_rule",
    "protocol-api": "vsync_dev.manual.api:protocol_api",
    "settings": "vsync_dev.manual.reference:settings",
    "table-1": "vsync_dev.manual.paper:table_1",
    "unspecified": "vsync_dev.manual.evidence:unspecified",
}
"""The function that writes each part. It is imported on demand, since not every installation has what it needs."""

NOT_STORED: Final = ("evidence apalache", "evidence bounds", "evidence counts", "kill-matrix", "mutants-by-rule")
"""How the markers of the parts begin that only the site has, because they change with nearly each model or mutant."""
NEED_THE_TESTS: Final = ("mutants-by-rule",)
"""The parts that read files in `tests/`, which is not installed."""


def filled(text: str) -> str:
    """Return a page with all its parts up to date. This needs a checkout with the extra `test`."""
    return _replaced(text, lambda part: _generated(part["words"]))


def to_store(text: str, page: str) -> str:
    """Return a page as the repository should have it. `page` is its path below `docs`."""
    note = f"> This table changes often, so only the site has it. `python -m vsync_dev.manual {page}` prints it too.\n"

    def stored(part: re.Match[str]) -> str:
        if part["words"].startswith(NOT_STORED):
            return f"<!-- generated: {part['words']} -->\n{note}"
        return _generated(part["words"])

    return _replaced(text, stored)


def filled_as_installed(text: str) -> str:
    """Return a page with the parts that this installation can make. Another keeps its stored text, or says why not."""

    def fill(part: re.Match[str]) -> str:
        if part["words"].startswith(NEED_THE_TESTS):
            excuse = "> This table is made from the tests of vsync, so only a manual built from a checkout has it.\n"
        else:
            try:
                return _generated(part["words"])
            except ModuleNotFoundError as error:
                if (package := (error.name or "vsync").partition(".")[0]).startswith("vsync"):
                    raise
                excuse = f"> This generated part is missing: it needs the module `{package}`, which is not installed.\n"
        return excuse if part["note"] else part[0]

    return _replaced(text, fill)


def _replaced(text: str, replacement: Callable[[re.Match[str]], str]) -> str:
    """Replace each part of a page. Raises InputError for a marker that begins no part, which would never be renewed."""
    if marker := re.search(r"^<!-- generated:.*", PART.sub("", text), re.MULTILINE):
        raise InputError(f"the part after `{marker[0]}` has no end: add a line `<!-- end -->`")
    return PART.sub(replacement, text)


@cache
def _generated(words: str) -> str:
    """Return a part with its marker and its end."""
    name, *arguments = words.split()
    if name not in PARTS:
        raise InputError(f"unknown generated part {name!r}: correct the marker, or add it to PARTS in {__name__}")
    return f"<!-- generated: {words} -->\n\n{resolve_name(PARTS[name])(*arguments).strip()}\n\n<!-- end -->\n"
