"""The names under which sessions are present in the cluster.

What a session holds is stored with the session's name, and that includes its timeout. So a log has all that is needed
to end it. In the logs of release 0.2.0, each owner is a process.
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
    """Return what a node has in common with those that it spawns."""
    return node.settings.address, node.settings.socket


def name_of(process: Process) -> str:
    """Return a name of the process that no other has, even after a restart of the cluster. Its session has it."""
    return f"{process.system[:12]}/{process.address}"


def session_name(process: Process, number: int, timeout: float) -> str:
    """Return the name of a further session that begins in this process."""
    return f"{name_of(process)}~{number}~{timeout:g}"


def is_at_site(name: str, process: Address) -> bool:
    """Whether the session with this name has begun at the site of a process, in any of its incarnations."""
    return name.partition("/")[2].startswith(f"{process.site}.")


def belongs_to(name: str, process: Address) -> bool:
    """Whether a session or a ticket was named by a process, or at its node before that was last excluded."""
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
