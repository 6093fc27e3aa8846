"""The names under which sessions are present in the cluster, and the sessions whose blocks enclose a task.

What a session holds is stored with the session's name, and that includes its timeout. So a log has all that is needed
to end it, and its format is that of release 0.2.0, in which each owner was a process.
"""

from __future__ import annotations

import contextlib
import math
from collections.abc import Iterator
from contextvars import ContextVar
from typing import TYPE_CHECKING, Final

from vsync.node import Node
from vsync.node.client.process import Process
from vsync.tools.rpc.envelopes import OWN
from vsync.types import Address

if TYPE_CHECKING:
    from vsync.tools.members.session_calls import SessionBlock

PRESENCE: Final = OWN + "presence "
"""The group of a session has this prefix, and its name."""
RENEW: Final = OWN + "renew session"
ENCLOSING: Final[ContextVar[tuple[SessionBlock, ...]]] = ContextVar("enclosing sessions", default=())
"""The blocks of sessions that the running code is in, the innermost last."""


@contextlib.contextmanager
def inside(blocks: tuple[SessionBlock, ...]) -> Iterator[None]:
    """Run code, and the tasks that it starts, inside the blocks of exactly these sessions."""
    before = ENCLOSING.get()
    ENCLOSING.set(blocks)
    try:
        yield
    finally:
        ENCLOSING.set(before)  # ``reset`` would raise if another thread ends the block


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


def timeout_of(name: str) -> float:
    """Return the timeout of a session in seconds. It is 0 for a name that has none."""
    try:
        seconds = float(name.split("~")[2])
    except (IndexError, ValueError):
        return 0
    return seconds if 0 < seconds < math.inf else 0
