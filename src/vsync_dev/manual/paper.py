"""The comparison with the paper's table of costs."""

from __future__ import annotations

from vsync_dev.manual.markdown import table
from vsync_dev.tools.table1 import table1


def table_1() -> str:
    """The multicasts of each call, counted in a simulated run, beside Table I of the paper."""
    rows = ((cost.call, cost.paper, cost.measured, cost.why) for cost in table1())
    return table(["Call", "The paper", "Measured", "Why they differ"], rows)
