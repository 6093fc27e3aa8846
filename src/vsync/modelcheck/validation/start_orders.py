"""Chooses the order of a node's runs where its logs leave that order open, so that no wall clock decides a verdict.

One run of a node is called a *start*. A start records which start came before it, if it finds that start's log file. In
older logs, or if the files were moved in between, the recorded disk states show the order of most starts. The remaining
starts are tried in each order, and the trace holds if TLC accepts one of the orders.

Spec: TraceLifecycle, TraceWatermarks, TraceDurability.
"""

from __future__ import annotations

import contextlib
import threading
from collections.abc import Iterable
from itertools import islice
from typing import Final

from vsync.errors import InputError
from vsync.modelcheck.tlc.shared_jvm import SharedJvm, can_share
from vsync.modelcheck.validation.node_steps import Numbered
from vsync.modelcheck.validation.piece_modules import Recorded
from vsync.modelcheck.validation.pieces import Replayer
from vsync.modelcheck.validation.recorded.durability import TRACE_DURABILITY
from vsync.modelcheck.validation.recorded.lifecycle import TRACE_LIFECYCLE
from vsync.modelcheck.validation.recorded.watermarks import TRACE_WATERMARKS
from vsync.modelcheck.validation.recorded.writing import Steps

ORDERS_MAX: Final = 48


def best_order(orders: Iterable[list[Numbered]], stop: threading.Event | None = None) -> list[Numbered]:
    """Chooses among several possible `orders` of the same lines, and returns one in which TLC accepts the nodes' steps.

    If TLC accepts none, a rejected order is returned. A single order is returned without running TLC.

    Raises InputError if TLC accepts none of the first `ORDERS_MAX` orders, and there are more.
    """
    runs = [*islice(orders, ORDERS_MAX + 1)]
    if len(runs) == 1:
        return runs[0]
    rejected = []
    with contextlib.closing(SharedJvm()) as jvm:
        replayer = Replayer(jvm=jvm if can_share() else None, stop=stop)
        for run in runs[:ORDERS_MAX]:
            with contextlib.suppress(InputError):  # in a wrong order, a log may seem to be missing
                if _is_accepted(run, replayer):
                    return run
                rejected.append(run)
    if rejected and len(runs) > ORDERS_MAX:
        raise InputError(
            f"the logs do not show the order of the nodes' starts, and TLC accepts none of the {ORDERS_MAX} orders "
            "that it has tried: record the run again, and leave the files *.steps in place between the starts"
        )
    return (rejected or runs)[0]


def _is_accepted(run: list[Numbered], replayer: Replayer) -> bool:
    lines = [line for _, line in run]
    for writer in (TRACE_LIFECYCLE, TRACE_WATERMARKS, TRACE_DURABILITY):
        steps = writer.steps(lines)
        parts = [Recorded(writer, part) for part in ([steps] if isinstance(steps, Steps) else steps) if part.steps]
        if any(replayer.rejected_pieces(parts)):
            return False
    return True
