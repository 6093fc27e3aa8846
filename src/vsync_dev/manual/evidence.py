"""The table of what is specified, checked and proved. `vsync_dev.evidence` derives its rows."""

from __future__ import annotations

import textwrap
from functools import cache

from vsync.locate import spec_directory
from vsync_dev.evidence import Evidence
from vsync_dev.manual.markdown import table


def evidence() -> str:
    """The table of what is specified, checked and proved for each behaviour."""
    return table(["Behaviour", "Specified by", "Refines", "Composed", "Traces", "Proved"], _evidence().overview())


def unspecified() -> str:
    """The behaviours without a specification."""
    *names, last = (each.name for each in _evidence().behaviours if not each.module)
    return textwrap.fill(f"These have tests but no specification: {', '.join(names)}, and {last}.", 120)


@cache
def _evidence() -> Evidence:
    return Evidence(spec_directory())
