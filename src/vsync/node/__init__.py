"""Nodes on real networks, and the API that applications use: ``run``, ``Node``, ``Group`` and their events.

``run(main)`` opens a ``Node`` and calls ``main`` with it. ``Node.join`` gives a ``Group``, to which the application
multicasts, and from which it reads views and messages. If the others take it for failed, its calls raise ``Excluded``,
and ``run`` calls ``main`` again. ``Settings`` describes the configuration, and ``Admin`` adds and removes nodes.

The names in ``__all__`` are public, and ``vsync`` exports them too. The submodules are internal, except
``vsync.node.daemon.Daemon``. The rest of this text is for readers of the source.

Three things have different lifetimes. A *node* has an address and perhaps a data directory, and lasts across restarts.
A *site* is one incarnation of it in the protocols (``vsync.site``), and ends with a crash or an exclusion, after which
the node starts another. A *process* is the application as one site knows it, and ends with that site or earlier. A
multicast passes through the subpackages like this::

    application --> client --> server --> site --> net --> other nodes

Between ``client`` and ``server`` is a Unix socket if the node is a daemon, and a method call if it is embedded.

The entry points are here. Begin with ``node``, or follow a multicast in ``src/vsync/README.md``.

- ``node``: the class ``Node``. It starts a new process when the last one has failed.
- ``running``: ``run``, which handles SIGTERM, and restarts the application after an exclusion.
- ``daemon``: ``Daemon``, one node that serves all processes of its host on a Unix socket.
- ``creation``: ``create_cluster``, which writes the data directory of a new cluster's only node, offline.

Each subpackage imports only those above it:

- ``values``: the settings, and the events, calls and frames that pass between applications, sites and nodes.
- ``host``: the operating system and the event loop: logging, metrics and HTTP probes, forks, systemd.
- ``lifecycle``: the rules by which nodes bootstrap, join or restart a cluster. It does no I/O.
- ``durability``: the rules that decide which data of a logged service survives. It does no I/O.
- ``net``: connections: TCP, TLS and keys, name resolution, reconnecting, Unix sockets.
- ``storage``: files: SQLite, the stored votes and watermarks, atomic replacement, rotation.
- ``site``: runs one site: its timers, the renewal of its lease, flow control, state streams, witnesses, its trace.
- ``supervision``: carries out the lifecycle. It starts and replaces sites, changes the list of nodes, and reports
  status and readiness.
- ``server``: the site's end of a process. It makes the process's calls, and excludes one that hangs.
- ``client``: the application's end: groups, event streams, batching, waiting under backpressure, saving and loading
  states, and the connection to a daemon.
- ``operations``: the operator's end: adding and removing nodes, eviction, forcing quorum or recovery.

Backpressure crosses three of them. ``client.process`` notices that its reader is far behind, ``site.flow`` tells the
other nodes, and at each of those ``client.senders`` makes the senders wait.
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
from vsync.errors import InputError, Refused, VsyncError
from vsync.node.client.group import Group
from vsync.node.creation import create_cluster
from vsync.node.host.environment import SettingsArguments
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
    State,
    StateIncomplete,
    StateLost,
    Unreadable,
    View,
    WrongCredentials,
)
from vsync.node.values.settings import Settings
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
    "create_cluster",
    "run",
]
