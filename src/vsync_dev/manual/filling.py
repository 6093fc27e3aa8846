"""Finds the generated parts of a page, and writes them again."""

from __future__ import annotations

import re
from functools import cache
from pkgutil import resolve_name
from typing import Final

from vsync.errors import InputError

PART: Final = re.compile(
    r"^<!-- generated: (?P<words>.+) -->\n"
    # The lookahead keeps a part that has lost its end from taking the written text up to the end of the next part.
    r"(?:(?!<!-- generated: ).*\n)*?<!-- end -->\n",
    re.MULTILINE,
)
"""A generated part: its marker, its text and its end."""

PARTS: Final = {
    "api": "vsync_dev.manual.api:api",
    "commands": "vsync_dev.manual.commands:commands",
    "contents": "vsync_dev.manual.contents:contents",
    "evidence": "vsync_dev.manual.evidence:evidence",
    "guarantees": "vsync_dev.manual.reference:guarantees",
    "liveness": "vsync_dev.manual.reference:liveness",
    "metrics": "vsync_dev.manual.reference:metrics",
    "mistakes": "vsync_dev.manual.reference:mistakes",
    "settings": "vsync_dev.manual.reference:settings",
    "table-1": "vsync_dev.manual.paper:table_1",
    "unspecified": "vsync_dev.manual.evidence:unspecified",
}
"""The function that writes each part. It is imported on demand, since not every installation has what it needs."""


def filled(text: str) -> str:
    """Return a page with all its parts up to date. This needs a checkout with the extra `test`.

    Raises InputError for a marker that begins no part, which would never be renewed.
    """
    if marker := re.search(r"^<!-- generated:.*", PART.sub("", text), re.MULTILINE):
        raise InputError(f"the part after `{marker[0]}` has no end: add a line `<!-- end -->`")
    return PART.sub(lambda part: _generated(part["words"]), text)


def forget_parts() -> None:
    """Have each part generated again, because a record that it follows from may have changed."""
    _generated.cache_clear()


@cache
def _generated(words: str) -> str:
    """Return a part with its marker and its end."""
    name, *arguments = words.split()
    if name not in PARTS:
        raise InputError(f"unknown generated part {name!r}: correct the marker, or add it to PARTS in {__name__}")
    return f"<!-- generated: {words} -->\n\n{resolve_name(PARTS[name])(*arguments).strip()}\n\n<!-- end -->\n"
