"""A blocking, thread-safe API, for programs without asyncio, such as Flask and Django applications.

A ``Node`` here runs a ``vsync.Node`` in a thread of its own, and each call waits for that thread. It connects at its
first use in each process, so it may be created at import time, before a server forks its workers.
"""

from vsync.blocking.calls import Client, Item
from vsync.blocking.node import Node
from vsync.blocking.recipes import Counter, Election, Map, Queue
from vsync.blocking.service import Service

__all__ = ["Client", "Counter", "Election", "Item", "Map", "Node", "Queue", "Service"]
