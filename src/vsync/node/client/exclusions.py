"""Ensures that a program finds out when an exclusion has removed it from its groups.

A ``Group`` belongs to one process, so after an exclusion its calls raise ``Excluded`` for ever. A ``Node`` starts a new
process instead, which suits a client. But a member that is excluded between two calls of its node would carry on
without being in any group. So while the program is inside the ``async with`` block of a lost group, the node's next
call raises ``Excluded``, unless an earlier call has done so. The exclusion is then *reported*.

The error may reach a task that only sends, and that simply retries. Therefore the node's next *read* raises as well,
unless the program has joined the group again or the exclusion is *handled*. It is handled once the error has reached a
reader, or the task that entered the group's block.

The groups of tools do not count, because each tool reports an exclusion in its own way.
"""

from __future__ import annotations

import asyncio

from vsync.node.client.membership import Membership
from vsync.node.client.process import Process
from vsync.node.values.events import Excluded


class Reporting:
    """A context manager around a call of the application, which records that the call has raised ``Excluded``.

    The record is made on each of ``processes`` that has ended, so that the node need not report the same exclusion
    again. ``is_read`` says that the call reads events.
    """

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
    """Tracks the exclusions that a node still has to report to its application.

    It holds the node's current process, and the ended processes whose groups the program may still be using. The node
    wraps each call in the context manager ``calling``, and each read in ``reading``, to record when ``Excluded`` is
    raised.
    """

    def __init__(self) -> None:
        self._processes: list[Process] = []
        self.calling = Reporting(self._processes)
        self.reading = Reporting(self._processes, is_read=True)

    def started(self, process: Process) -> None:
        """Record that the node has started a new process, which implies that all its earlier processes have ended."""
        self._processes[:] = [each for each in self._unhandled() if each.groups or each.added]
        self._processes.append(process)

    def acknowledge(self) -> None:
        """Forget all processes but the current one, so that their exclusions are no longer reported."""
        del self._processes[:-1]

    def check(self, *, is_read: bool = False) -> None:
        """Raise ``Excluded`` if the program has lost a group through an exclusion and does not know yet.

        ``is_read`` says that the caller reads events. A read raises even if a task that only sends has already got the
        error.
        """
        if len(self._processes) == 1:  # as for nearly every multicast
            return
        for process in self._unhandled():
            if (is_read or not process.is_end_reported) and any(map(self._is_lost_group, process.groups)):
                process.raise_if_ended()

    def check_additions(self) -> None:
        """Raise ``Excluded`` if an exclusion has cost the program a group that ``Node.added`` had not yet returned.

        The error is raised only if the program does not know of the exclusion yet.
        """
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

    def _is_lost_group(self, membership: Membership) -> bool:
        has_joined_again = membership.name in self._processes[-1].memberships
        return membership.is_plain and not membership.is_leaving and not has_joined_again
