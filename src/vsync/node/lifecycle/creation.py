"""Creation: when nodes with empty data directories may begin a cluster.

An empty node cannot tell its first start from a start with a new disk. Suppose that A begins alone, with the setting
``cluster`` naming itself, and that B and C are added later. A loses its disk. Its settings still say that it is the
whole cluster. If that were enough, it would create a second one, beside that of B and C.

So empty nodes create a cluster only when ``vsync member init`` has given each of them a *permission*, which lasts for
one attempt and is never stored. A node with ``cluster`` and no data directory has one in each attempt: it is empty at
every start, and the voters of its cluster cannot change. Those behind one host name can, so that needs a directory.

The setting ``new`` is a lasting permission, which also covers the other founders. If it is left on, the best that the
node can do is to wait until every node that knows better has had the time to dial it.

Spec: Creation.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

from vsync.errors import InputError
from vsync.node.lifecycle.roster import Roster
from vsync.node.values.frames import SILENT_SECONDS_MAX, Hello
from vsync.node.values.settings import Settings

LISTEN_MS: Final = 500
"""How long a node without stored state waits for connections before it may bootstrap a cluster.

This applies if the other nodes saw its last process end. They then try to connect five times a second.
"""
RECONNECT_SECONDS: Final = 3
"""The time that another node needs to notice that a connection has timed out, and to open a new one."""


def listen_ms(settings: Settings, *, may_be_dialled_late: bool) -> int:
    """Return how long a node without stored state waits for connections before it may bootstrap a cluster.

    The wait lets an existing cluster find the node. ``may_be_dialled_late`` makes it longer: a host that dies closes no
    connections, so the other nodes reconnect only after a timeout.
    """
    if not may_be_dialled_late:
        return LISTEN_MS
    silence_seconds = max(SILENT_SECONDS_MAX, 2 * settings.failure_seconds)
    return round(1000 * (silence_seconds + RECONNECT_SECONDS))


def check_may_run(settings: Settings) -> None:
    """Raise ``InputError`` if a node with these settings could create a second cluster at any start.

    ``Settings`` does not check this, since an application may share a file of settings with its daemon.
    """
    if settings.names_nodes and not settings.directory:
        raise InputError(
            f"the cluster is one host name ({settings.cluster[0]}), and the node has no data directory, so it could "
            "create a second cluster when that name changes: set directory, or list the nodes in cluster"
        )


def has_been_a_site(hello: Hello) -> bool:
    """Return whether the sender of ``hello`` has stored state which shows that it has been in a view before."""
    return bool(hello.generation or hello.stored or hello.record)


def may_create(founders: Collection[Hello]) -> bool:
    """Return whether these nodes may bootstrap a cluster whose list of nodes has never changed.

    They may if one of them has been in a view before, or has the setting ``new``. Otherwise each needs a permission,
    such as ``vsync member init`` gives.

    Spec: Creation!MayCreate.
    """
    # Nodes of which one has been a site restart a cluster and create none, so they need no permission.
    if any(has_been_a_site(hello) or hello.permission == "lasting" for hello in founders):
        return True
    # One permission is not enough: a node that was partitioned during the first start may still have its own when
    # the others have lost their disks.
    return all(hello.permission == "once" for hello in founders)


def could_split(roster: Roster) -> bool:
    """Whether a node's settings would let it create a cluster beside a running one, if it had lost its disk."""
    settings = roster.settings
    # With the setting `new`, a majority of empty nodes bootstraps. Of one or two nodes, that is all of them.
    needs_only_some = settings.new and len(settings.cluster) > 2
    needs_no_operator = settings.new or not settings.directory
    return needs_only_some or (needs_no_operator and (roster.is_outgrown or settings.names_nodes))
