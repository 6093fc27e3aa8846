"""A blocking, thread-safe API, for programs without asyncio, such as Flask and Django applications.

A ``Node`` here runs a ``vsync.Node`` in a thread of its own, and each call waits for that thread. It connects at its
first use in each process, so it may be created at import time, before a server forks its workers. ``Client``, ``Item``,
``Map``, ``Counter``, ``Queue``, ``Election``, ``Semaphores`` and ``Service`` are like their namesakes in
``vsync.tools``, and ``Node.run`` reaches the rest of the asyncio API. ``docs/guides/blocking.md`` has examples.

A thread cannot be cancelled as a task can. So a ``with`` block that holds something, such as ``Election.lead`` or
``Queue.take``, also gets a ``threading.Event`` called ``lost``. The block should end soon after that event is set.

The package has no protocol of its own. Each method hands a coroutine of the asyncio API to the node's thread, and waits
for its result or for the timeout. The modules are internal; begin with ``node``.

- ``node``: timeouts, and how an ``async with`` block or an async iterator is kept open for another thread.
- ``node_thread``: the thread and its event loop, and the calls in it.
- ``threads``: how threads wait for each other, also across a fork and under gevent.
- ``calls``: ``Client`` and ``Item``, which call a service.
- ``recipes``: ``Election``, ``Session``, ``Map`` with its ``Watch``, ``Counter`` and ``Queue``.
- ``locks``: ``Semaphores``.
- ``service``: ``Service``, a member that serves in the background and joins again after an exclusion.

A fork copies the node but not its thread. Suppose that a server reads a map while it loads the application, and then
forks its workers. A worker would hand its first call to a thread that does not exist, and get no answer. So a forked
child forgets its parent's thread, and its first call starts a new one, with a connection of its own. Without the
parent's thread, nothing could notify the child that a lock is lost. So in a child, all that the parent holds counts as
lost.
"""

from vsync.blocking.calls import Client, Item
from vsync.blocking.locks import Semaphores
from vsync.blocking.node import Node
from vsync.blocking.recipes import Counter, Election, Map, Queue, Session, Watch
from vsync.blocking.service import Service

__all__ = ["Client", "Counter", "Election", "Item", "Map", "Node", "Queue", "Semaphores", "Service", "Session", "Watch"]
