"""Whether a service is a member of its group now, and if not, which error its calls get.

A service belongs to the process as which it joined. Once that process is excluded, each call of the service and of its
tools raises ``Excluded``, although the node starts another process. The exceptions are a service that joins again
(``rejoining``), and the calls in a session's block (``session_calls``).
"""

from __future__ import annotations

from vsync.node import Excluded, Refused
from vsync.node.host.waiters import count_failed_call
from vsync.tools.rpc.caller import Caller


class Status:
    """Records whether a service is currently a member of its group, and if not, why. Tools only read it."""

    def __init__(self, name: str) -> None:
        self._name = name  # of the service
        self.caller: Caller | None = None  # the caller of the process in which the service last joined
        self.is_open = False  # whether it has joined, and has not stopped serving
        self.exclusion = ""  # why it is no longer a member, although its process runs
        self.rejoins = False  # whether it is in a block that continues after an exclusion
        self.is_away = False  # whether it rejoins, and has yet to be admitted again

    @property
    def has_joined(self) -> bool:
        """Whether the service is a member of its group, or has ever been one."""
        return self.caller is not None

    @property
    def is_excluded(self) -> bool:
        """Whether the service has joined its group, and has been excluded since."""
        return bool(self.exclusion or (self.caller and self.caller.process.ended))

    def serves(self, caller: Caller) -> bool:
        """Return whether the service is currently a member in the process of ``caller``.

        If so, the calls of that process can use the local replicas.
        """
        return self.is_open and self.caller is caller and not self.is_excluded and not self.is_away

    def check_not_excluded(self) -> None:
        """Raise ``Excluded`` if this service has joined, and has been excluded since."""
        if self.exclusion:
            raise Excluded(self.exclusion)
        if self.caller and self.caller.process.ended:
            raise Excluded(self.caller.process.ended)

    async def begin_call(self) -> None:
        """Raise ``Excluded`` if this service has been excluded. Use this at the start of an ``async`` call.

        It is ``check_not_excluded``, except that in a simulation it may wait if the process is dead.
        """
        if self.is_excluded:
            await count_failed_call()
            self.check_not_excluded()

    def check_open(self) -> None:
        """Raise an error unless the service is currently a member of its group.

        The error is ``Excluded`` after an exclusion, and otherwise ``Refused``.
        """
        self.check_not_excluded()
        if not self.is_open and self.is_away:
            raise Excluded(f"this member of {self._name!r} was excluded, and has yet to join again")
        if not self.is_open:
            raise Refused(f"this service is not a member of {self._name!r}: make this call inside `async with service`")
