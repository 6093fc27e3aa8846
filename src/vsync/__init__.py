"""Virtual synchrony: the protocols of the ISIS toolkit, specified in TLA+, implemented, simulated and judged.

The names here are those of ``vsync.node``, for applications on real nodes, and the ``Recorder`` of traces.
They are imported when they are first used.
"""

from importlib import import_module

from vsync import moved

TYPE_CHECKING = False
if TYPE_CHECKING:
    from vsync.node import (
        Configured,
        Excluded,
        Group,
        Message,
        Node,
        NoGroup,
        Refused,
        StateLost,
        Unreadable,
        View,
        WrongCredentials,
        run,
    )
    from vsync.traces.recorder import Recorder

__all__ = [
    "Configured",
    "Excluded",
    "Group",
    "Message",
    "NoGroup",
    "Node",
    "Recorder",
    "Refused",
    "StateLost",
    "Unreadable",
    "View",
    "WrongCredentials",
    "run",
]

moved.install()


def __getattr__(name: str) -> object:
    if name not in __all__:
        raise AttributeError(f"module 'vsync' has no attribute {name!r}")
    return getattr(import_module("vsync.traces.recorder" if name == "Recorder" else "vsync.node"), name)
