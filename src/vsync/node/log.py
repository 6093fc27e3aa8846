"""The structured log of a node.

Records go to the logger ``vsync``. Their text is ``event key=value ...``, with values in JSON. A handler finds the same
data in the record's attributes ``event`` and ``fields``.
"""

from __future__ import annotations

import json
import logging
from functools import partialmethod

from vsync.actions import as_json

_LOGGER = logging.getLogger("vsync")


class Log:
    """The log of the node with this address."""

    def __init__(self, node: str) -> None:
        self.node = node

    def write(self, level: int, event: str, **given: object) -> None:
        """Write one line."""
        fields = as_json({"node": self.node, **given})
        text = " ".join(f"{key}={json.dumps(value, separators=(',', ':'))}" for key, value in fields.items())
        _LOGGER.log(level, "%s %s", event, text, extra={"event": event, "fields": fields})

    info = partialmethod(write, logging.INFO)
    warning = partialmethod(write, logging.WARNING)
    error = partialmethod(write, logging.ERROR)
