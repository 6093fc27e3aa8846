"""The table of what is specified, checked and proved. `vsync_dev.evidence` derives its rows."""

from __future__ import annotations

import textwrap
from collections.abc import Sequence
from typing import Final

from vsync.cli.layout import counted
from vsync.files.locate import spec_directory
from vsync_dev.evidence import Evidence
from vsync_dev.manual.markdown import table

OF_THE_PAPER: Final = (
    "Agreement on site views",
    "Flush",
    "CBCAST in one group",
    "CBCAST to lists",
    "ABCAST",
    "GBCAST",
    "Process groups",
    "State transfer between sites",
)


def evidence(which: str = "all") -> str:
    """The table of what is specified, checked and proved for each behaviour, or for those of the `paper`."""
    return table_of(Evidence(spec_directory()), OF_THE_PAPER if which == "paper" else ())


def table_of(found: Evidence, names: Sequence[str] = ()) -> str:
    """The table of all behaviours or of the named ones, after a warning if some models have no current result."""
    rows = {row[0]: row for row in found.overview()}
    text = table(
        ["Behaviour", "Specified by", "Refines", "Composed", "Traces", "Proved"], [rows[name] for name in names or rows]
    )
    if not found.outdated:
        return text
    modules = ", ".join(sorted({f"`{model.checks}`" for model in found.outdated.values()}))
    warning = (
        f"**Since an edit, TLC has not checked {counted(len(found.outdated), 'model')} of {modules}.** They do not "
        "count in this table, so a *no* may only mean that a check is due. What the rest of this page says of these "
        "modules, and of their ties to the proofs, is about the text before the edit."
    )
    return f"{textwrap.fill(warning, 120)}\n\n{text}"


def unspecified() -> str:
    """The behaviours without a specification."""
    *names, last = (each.name for each in Evidence(spec_directory()).behaviours if not each.module)
    return textwrap.fill(f"These have tests but no specification: {', '.join(names)}, and {last}.", 120)
