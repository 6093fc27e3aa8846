"""Real nodes on real networks, and the interface of an application. ``README.md`` in this folder is the manual."""

from vsync.node.client.group import Group
from vsync.node.events import (
    Configured,
    Excluded,
    Majority,
    Message,
    NoGroup,
    Refused,
    StateIncomplete,
    StateLost,
    Unreadable,
    View,
    WrongCredentials,
)
from vsync.node.node import Node
from vsync.node.running import run

__all__ = [
    "Configured",
    "Excluded",
    "Group",
    "Majority",
    "Message",
    "NoGroup",
    "Node",
    "Refused",
    "StateIncomplete",
    "StateLost",
    "Unreadable",
    "View",
    "WrongCredentials",
    "run",
]
