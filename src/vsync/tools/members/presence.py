"""The names of sessions, by which the members of services identify them.

Whatever a session holds is stored with the session's name, and the name includes the session's timeout. So a log has
all that is needed to expire the session. In the logs of release 0.2.0, each owner is a process.
"""

from __future__ import annotations

import math
import re
from typing import Final

from vsync.node import Node
from vsync.node.client.process import Process
from vsync.tools.rpc.envelopes import OWN
from vsync.types import Address

RENEW: Final = OWN + "renew session"


def site_of(node: Node) -> tuple[str, str]:
    """Return a key that is equal for a node and for the ``Node`` objects that it spawns: its address and its socket."""
    return node.settings.address, node.settings.socket


def name_of(process: Process) -> str:
    """Return a name for ``process`` that is unique even across restarts of the cluster.

    It is also the name of the session that ends with the process.
    """
    return f"{process.system[:12]}/{process.address}"


def session_name(process: Process, number: int, timeout: float) -> str:
    """Return the name for a new session of ``process``. The name includes the timeout.

    ``number`` distinguishes the sessions of one process.
    """
    return f"{name_of(process)}~{number}~{timeout:g}"


def is_at_site(name: str, process: Address) -> bool:
    """Return whether the session ``name`` was opened at the node of ``process``, in any of its incarnations."""
    return name.partition("/")[2].startswith(f"{process.site}.")


def belongs_to(name: str, process: Address) -> bool:
    """Return whether ``process`` may treat a session or a request id with this name as its own.

    It may if the name was made by this process. It also may if the name was made in another incarnation of the same
    node, that is, before an exclusion.
    """
    namer = re.split("[~#]", name.partition("/")[2])[0]
    is_of_this_incarnation = namer.startswith(f"{process.site}.{process.incarnation}.")
    return namer == str(process) if is_of_this_incarnation else is_at_site(name, process)


def timeout_of(name: str) -> float:
    """Return the timeout of a session in seconds. It is 0 for a name that has none."""
    try:
        seconds = float(name.split("~")[2])
    except (IndexError, ValueError):
        return 0
    return seconds if 0 < seconds < math.inf else 0
