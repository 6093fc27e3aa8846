"""The names under which sessions are present in the cluster.

What a session holds is stored with the session's name, and that includes its timeout. So a log has all that is needed
to end it, and its format is that of release 8f337303, in which each owner was a process.
"""

from __future__ import annotations

import math
from typing import Final

from vsync.node.client.process import Process
from vsync.tools.rpc.envelopes import OWN

PRESENCE: Final = OWN + "presence "
"""The group of a session has this prefix, and its name."""
RENEW: Final = OWN + "renew session"


def name_of(process: Process) -> str:
    """Return a name of the process that no other has, even after a restart of the cluster. Its session has it."""
    return f"{process.system[:12]}/{process.address}"


def session_name(process: Process, number: int, timeout: float) -> str:
    """Return the name of a further session that begins in this process."""
    return f"{name_of(process)}~{number}~{timeout:g}"


def timeout_of(name: str) -> float:
    """Return the timeout of a session in seconds. It is 0 for a name that has none."""
    try:
        seconds = float(name.split("~")[2])
    except (IndexError, ValueError):
        return 0
    return seconds if 0 < seconds < math.inf else 0
