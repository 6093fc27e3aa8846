"""Stand-ins for calls that the tools do not have yet."""

import inspect
from typing import Any

import vsync
from vsync import tools

HAS_LINEARIZABLE = "linearizable" in inspect.signature(tools.Item.read).parameters
HAS_EVENTS = hasattr(vsync.Node, "events")
HAS_STREAMS = inspect.isasyncgenfunction(tools.Service.save) or inspect.isgeneratorfunction(tools.Service.save)
LOCK_LOST: Any = getattr(tools, "LockLost", ())


async def linearizable_read(item: Any, query: Any, as_update: Any) -> Any:
    return await (item.read(query, linearizable=True) if HAS_LINEARIZABLE else item.update(as_update))
