"""Makes sure that a program hears of an exclusion that has cost it its groups.

A ``Group`` belongs to one process, so its calls raise ``Excluded`` for ever. A ``Node`` starts a new process instead,
which suits a client. But a member that is excluded between two calls of its node would carry on in no group. So while
the block of a lost group is open, the node's next call raises, unless another call has done so.

That call may be one of a task that merely sends, and tries again. Therefore the node's next *read* raises as well,
unless a reader has been told, or the task that has the block, or the program has joined again.

The groups of tools do not count, because each tool reports an exclusion in its own way.
"""

from __future__ import annotations

import asyncio

from vsync.node.client.membership import Membership
from vsync.node.client.process import Process
from vsync.node.values.events import Excluded


class Reporting:
    """Surrounds a call of the application, and notes if that tells it of the end of these processes."""

    def __init__(self, processes: list[Process], *, is_read: bool = False) -> None:
        self._processes = processes
        self._is_read = is_read

    def __enter__(self) -> None:
        pass

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        if not isinstance(error, Excluded):
            return
        for process in self._processes:
            if process.ended:
                has_block = any(each.opener is asyncio.current_task() for each in process.groups)
                process.is_end_reported = True
                process.is_end_handled |= self._is_read or has_block


class Exclusions:
    """The latest process of a node, and earlier ones with groups. Its calls run in ``calling`` or ``reading``."""

    def __init__(self) -> None:
        self._processes: list[Process] = []
        self.calling = Reporting(self._processes)
        self.reading = Reporting(self._processes, is_read=True)

    def started(self, process: Process) -> None:
        """Note a new process. All earlier ones have ended."""
        self._processes[:] = [each for each in self._unhandled() if each.groups or each.added]
        self._processes.append(process)

    def acknowledge(self) -> None:
        """Forget the earlier processes."""
        del self._processes[:-1]

    def check(self, *, is_read: bool = False) -> None:
        """Raise ``Excluded`` if the program has yet to hear that it has lost a group."""
        if len(self._processes) == 1:  # as for nearly every multicast
            return
        for process in self._unhandled():
            if (is_read or not process.is_end_reported) and any(map(self._is_missed, process.groups)):
                process.raise_if_ended()

    def check_additions(self) -> None:
        """The same for a group that was lost before ``Node.added`` could hand it out."""
        for process in self._unhandled():
            if process.added and not process.is_end_reported:
                process.raise_if_ended()

    def _unhandled(self) -> list[Process]:
        return [
            process
            for process in self._processes
            if not process.is_end_handled
            and not any(each.is_plain and each.has_raised_failure for each in process.memberships.values())
        ]

    def _is_missed(self, membership: Membership) -> bool:
        has_joined_again = membership.name in self._processes[-1].memberships
        return membership.is_plain and not membership.is_leaving and not has_joined_again
