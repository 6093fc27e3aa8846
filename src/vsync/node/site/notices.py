"""The ordered queue of notices (events and results of calls) that a site sends to one of its processes.

Notices wait while the site has no lease, and behind a position that is reserved for a notice yet to come.
"""

from __future__ import annotations

from collections import deque

from vsync.node.values import calls
from vsync.node.values.bodies import weight_of


class Slot:
    """The position in the queue of a notice that is not known yet."""


class Notices:
    """Passes events and results to a process's listener in order, and queues them while ``is_open`` is false.

    ``held_bytes`` is the size of the queued messages.
    """

    def __init__(self, listener: calls.NoticeListener, *, is_open: bool) -> None:
        self.is_open = is_open
        self.held_bytes = 0
        self._listener = listener
        self._held: deque[calls.Notice | Slot] = deque()
        self._is_closed = False

    @property
    def is_empty(self) -> bool:
        """Whether no notice waits."""
        return not self._held

    def emit(self, notice: calls.Notice) -> None:
        """Pass a notice to the process, or queue it if the queue is paused or earlier notices are waiting.

        Calls without an id get special treatment. Their ``Done`` is dropped. Their ``Refusal`` skips the queue, because
        it has to end the process before its next call is made.
        """
        if type(notice) is calls.Done and not notice.id:
            return
        if self.is_open and not self._held:
            self._listener.notify(notice)
        elif self._is_closed:
            return
        elif type(notice) is calls.Refusal and not notice.id:
            self._listener.notify(notice)
        else:
            self._held.append(notice)
            self.held_bytes += _weight(notice)

    def set_open(self, is_open: bool) -> None:
        """Let notices pass, or hold them back."""
        self.is_open = is_open and not self._is_closed
        self._release()

    def reserve(self) -> Slot:
        """Reserve the next slot. All later notices wait until it is filled or cancelled."""
        self._held.append(slot := Slot())
        return slot

    def fill(self, slot: Slot, notice: calls.Notice) -> None:
        """Put a notice in its reserved slot."""
        self._held[self._held.index(slot)] = notice
        self._release()

    def cancel(self, slot: Slot, group: str) -> None:
        """Remove the slot that was reserved for the result of a join, because the join was given up.

        The views and other membership notices of ``group`` that are queued behind the slot are dropped too.
        """
        held, index = list(self._held), self._held.index(slot)
        of_groups = (calls.View, calls.Configured, calls.Save, calls.Left)
        later = [each for each in held[index + 1 :] if not (isinstance(each, of_groups) and each.group == group)]
        self._held = deque(held[:index] + later)
        self._release()

    def close(self) -> None:
        """Drop all queued and future notices, because the process has ended."""
        self.is_open, self._is_closed, self.held_bytes = False, True, 0
        self._held.clear()

    def _release(self) -> None:
        while self.is_open and self._held and not isinstance(notice := self._held[0], Slot):
            self._held.popleft()
            self.held_bytes -= _weight(notice)
            self._listener.notify(notice)


def _weight(notice: calls.Notice) -> int:
    return weight_of(notice.bodies) if type(notice) is calls.Messages else 0
