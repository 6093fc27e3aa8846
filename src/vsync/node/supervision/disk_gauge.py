"""The space at a node's data directory, for its status and its metrics."""

from __future__ import annotations

import asyncio
import os
import threading
from pathlib import Path
from typing import Any

from vsync.node.storage.headroom import Budget, measure


class DiskGauge:
    """Measures the free space at the data directory. It uses a thread, so that a hung disk does not block the node."""

    def __init__(self, directory: str | os.PathLike[str] | None) -> None:
        self._directory = Path(directory) if directory else None
        self._budget: Budget | None = None
        self._is_outdated = True
        self._thread: threading.Thread | None = None

    def tick(self) -> None:
        """Start a new measurement, unless the last one is still running.

        In a simulation, ``as_json`` measures instead.
        """
        self._is_outdated = True
        if self._directory and not _is_virtual() and not (self._thread and self._thread.is_alive()):
            self._thread = threading.Thread(target=self._measure, name="vsync disk gauge", daemon=True)
            self._thread.start()

    def as_json(self) -> dict[str, Any] | None:
        """Return the latest measurement; None if there is no data directory, or its disk does not tell its size."""
        # The first time, the node has only just opened its files, so the disk is known to answer.
        if self._is_outdated and (_is_virtual() or self._thread is None):
            self._measure()
        if not (budget := self._budget) or not budget.size:
            return None
        return {"size": budget.size, "free": budget.free, "headroom": budget.headroom, "is_low": budget.is_low()}

    def _measure(self) -> None:
        self._is_outdated = False
        try:
            self._budget = measure(self._directory) if self._directory else None
        except OSError:
            self._budget = None


def _is_virtual() -> bool:
    return getattr(asyncio._get_running_loop(), "is_virtual", False)
