"""The table of what is specified, checked and proved. `vsync_dev.evidence` derives its rows."""

from __future__ import annotations

import textwrap

from vsync.locate import spec_directory
from vsync_dev.evidence import Evidence
from vsync_dev.manual.markdown import table


def evidence() -> str:
    """The table of what is specified, checked and proved for each behaviour."""
    rows = Evidence(spec_directory()).overview()
    return table(["Behaviour", "Specified by", "Refines", "Composed", "Traces", "Proved"], rows)


def unspecified() -> str:
    """The behaviours without a specification."""
    *names, last = (each.name for each in Evidence(spec_directory()).behaviours if not each.module)
    return textwrap.fill(f"These have tests but no specification: {', '.join(names)}, and {last}.", 120)
