"""Nodes on real networks, and the API that applications use: ``run``, ``Node``, ``Group`` and their events.

The names in ``__all__`` are public, and ``vsync`` exports them too. The submodules are internal, except
``vsync.node.daemon.Daemon``.
"""

from vsync.effects import (
    ProcessEvent,
    ProcessFailed,
    ProcessJoined,
    ProcessLeft,
    SiteEvent,
    SiteFailed,
    SiteJoined,
    SiteRecovered,
)
from vsync.errors import InputError, VsyncError
from vsync.node.client.group import Group
from vsync.node.node import Destinations, Node
from vsync.node.operations.admin import Admin, ChangeUnconfirmed, NodeInfo
from vsync.node.running import Main, run
from vsync.node.storage.database import StorageError
from vsync.node.values.events import (
    Configured,
    Event,
    Excluded,
    Majority,
    Message,
    NoGroup,
    Refused,
    State,
    StateIncomplete,
    StateLost,
    Unreadable,
    View,
    WrongCredentials,
)
from vsync.node.values.settings import Settings, SettingsArguments
from vsync.types import Address

__all__ = [
    "Address",
    "Admin",
    "ChangeUnconfirmed",
    "Configured",
    "Destinations",
    "Event",
    "Excluded",
    "Group",
    "InputError",
    "Main",
    "Majority",
    "Message",
    "NoGroup",
    "Node",
    "NodeInfo",
    "ProcessEvent",
    "ProcessFailed",
    "ProcessJoined",
    "ProcessLeft",
    "Refused",
    "Settings",
    "SettingsArguments",
    "SiteEvent",
    "SiteFailed",
    "SiteJoined",
    "SiteRecovered",
    "State",
    "StateIncomplete",
    "StateLost",
    "StorageError",
    "Unreadable",
    "View",
    "VsyncError",
    "WrongCredentials",
    "run",
]
