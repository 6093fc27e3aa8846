"""The tables of what is specified, checked and proved. `vsync_dev.evidence` derives their rows."""

from __future__ import annotations

import textwrap
from functools import cache

from vsync.locate import spec_directory
from vsync_dev.evidence import Evidence
from vsync_dev.manual.markdown import table

EVIDENCE_HEADINGS = {
    "overview": ["Behaviour", "Specified by", "Refines", "Composed", "Traces", "Proved"],
    "counts": ["Behaviour", "Models", "Bugs"],
    "bounds": ["Behaviour", "Largest model in CI", "Largest model"],
    "proofs": ["Proof", "Proves", "Leaves out"],
    "ties": ["Model", "Bounds", "Search"],
    "refinements": ["Protocol", "Model", "Bounds", "Search"],
    "store": ["Module", "Model", "Bounds", "Search"],
    "seams": ["Assumption", "Invariant", "Planted bug", "Holds without the bug"],
    "apalache": ["Proof", "Sizes", "Invariants", "Planted mistakes"],
}


def evidence(part: str) -> str:
    """One of the tables of what is specified, checked and proved."""
    return table(EVIDENCE_HEADINGS[part], getattr(_evidence(), part)())


def unspecified() -> str:
    """The behaviours without a specification."""
    *names, last = (each.name for each in _evidence().behaviours if not each.module)
    return textwrap.fill(f"These have tests but no specification: {', '.join(names)}, and {last}.", 120)


@cache
def _evidence() -> Evidence:
    return Evidence(spec_directory())
