"""Virtual synchrony: the protocols of the ISIS toolkit, specified in TLA+, implemented, simulated and checked.

This package exports everything in ``vsync.node``, for applications on real nodes, plus ``Recorder`` and ``Trace``.
Names are imported on first use, so ``import vsync`` is cheap.

``vsync.public`` lists the public API. Every other module and name is internal and may change in any release.
"""

from importlib import import_module as _import_module

from vsync.compat import finder as _finder
from vsync.version import __version__ as __version__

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
    "Recorder",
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
    "Trace",
    "Unreadable",
    "View",
    "VsyncError",
    "WrongCredentials",
    "run",
]

_finder.install()

TYPE_CHECKING = False
if TYPE_CHECKING:
    from vsync.check.show.notebook import Trace
    from vsync.node import (
        Address,
        Admin,
        ChangeUnconfirmed,
        Configured,
        Destinations,
        Event,
        Excluded,
        Group,
        InputError,
        Main,
        Majority,
        Message,
        Node,
        NodeInfo,
        NoGroup,
        ProcessEvent,
        ProcessFailed,
        ProcessJoined,
        ProcessLeft,
        Refused,
        Settings,
        SettingsArguments,
        SiteEvent,
        SiteFailed,
        SiteJoined,
        SiteRecovered,
        State,
        StateIncomplete,
        StateLost,
        StorageError,
        Unreadable,
        View,
        VsyncError,
        WrongCredentials,
        run,
    )
    from vsync.traces.recorder import Recorder
else:  # a type checker that saw __getattr__ would accept any misspelt name
    _MODULES = {"Recorder": "vsync.traces.recorder", "Trace": "vsync.check.show.notebook"}

    def __getattr__(name: str) -> object:
        if name not in __all__:
            raise AttributeError(f"module 'vsync' has no attribute {name!r}")
        globals()[name] = value = getattr(_import_module(_MODULES.get(name, "vsync.node")), name)
        return value

    def __dir__() -> list[str]:
        return sorted({*globals(), *__all__})


del TYPE_CHECKING
