"""Virtual synchrony: the protocols of the ISIS toolkit, specified in TLA+, implemented, simulated and judged.

The names here are those of ``vsync.node``, for applications on real nodes, and ``Recorder`` and ``Trace``.
They are imported when they are first used.
"""

from importlib import import_module

from vsync.compat import finder as _finder

TYPE_CHECKING = False
if TYPE_CHECKING:
    from vsync.node import (
        Configured,
        Excluded,
        Group,
        Majority,
        Message,
        Node,
        NoGroup,
        Refused,
        StateIncomplete,
        StateLost,
        Unreadable,
        View,
        WrongCredentials,
        run,
    )
    from vsync.show.notebook import Trace
    from vsync.traces.recorder import Recorder

__version__ = "0.2.0"

__all__ = [
    "Configured",
    "Excluded",
    "Group",
    "Majority",
    "Message",
    "NoGroup",
    "Node",
    "Recorder",
    "Refused",
    "StateIncomplete",
    "StateLost",
    "Trace",
    "Unreadable",
    "View",
    "WrongCredentials",
    "run",
]

_HOMES = {"Recorder": "vsync.traces.recorder", "Trace": "vsync.show.notebook"}

_finder.install()


def __getattr__(name: str) -> object:
    if name not in __all__:
        raise AttributeError(f"module 'vsync' has no attribute {name!r}")
    return getattr(import_module(_HOMES.get(name, "vsync.node")), name)
