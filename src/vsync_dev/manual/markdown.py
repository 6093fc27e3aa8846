"""Writes tables and sentences as Markdown."""

from __future__ import annotations

import re
from collections.abc import Iterable


def table(headings: Iterable[str], rows: Iterable[Iterable[object]]) -> str:
    """Return a Markdown table."""
    lines = [[" ".join(str(cell).split()).replace("|", "\\|") for cell in row] for row in (headings, *rows)]
    lines.insert(1, ["---"] * len(lines[0]))
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)


def first_paragraph(docstring: str | None) -> str:
    """Return the summary of a docstring, as Markdown."""
    return (docstring or "").strip().partition("\n\n")[0].replace("``", "`")


def sentence(text: str) -> str:
    """Return a help text as Markdown, with options in code font and special characters escaped."""
    text = re.sub(r"(`[^`]*`)|(?<![\w-])(--[a-z][a-z0-9-]*)", lambda found: found[1] or f"`{found[2]}`", text)
    parts = re.split(r"(`[^`]*`)", text)
    return "".join(part if part.startswith("`") else re.sub(r"([*<\[])", r"\\\1", part) for part in parts)
