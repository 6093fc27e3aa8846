"""The notices for one process, in their order. They wait while the site has no lease, or behind a reserved place."""

from __future__ import annotations

from collections import deque

from vsync.node import calls
from vsync.node.bodies import weight_of


class Place:
    """The place of a notice that is not known yet."""


class Notices:
    """Hands notices to a hearer while it ``is_open``. ``held_bytes`` is the weight of the messages that wait."""

    def __init__(self, hearer: calls.NoticeListener, *, is_open: bool) -> None:
        self.is_open = is_open
        self.held_bytes = 0
        self._hearer = hearer
        self._held: deque[calls.Notice | Place] = deque()
        self._is_closed = False

    def say(self, notice: calls.Notice) -> None:
        """Pass a notice on, now or when it is its turn. A call without an id is not told that it is done."""
        if type(notice) is calls.Done and not notice.id:
            return
        if self.is_open and not self._held:
            self._hearer.told(notice)
        elif not self._is_closed:
            self._held.append(notice)
            self.held_bytes += _weight(notice)

    def set_open(self, is_open: bool) -> None:
        """Let notices pass, or hold them back."""
        self.is_open = is_open and not self._is_closed
        self._release()

    def reserve(self) -> Place:
        """Keep the next place free; all later notices wait until it is filled or cancelled."""
        self._held.append(place := Place())
        return place

    def fill(self, place: Place, notice: calls.Notice) -> None:
        """Put a notice in its place."""
        self._held[self._held.index(place)] = notice
        self._release()

    def cancel(self, place: Place, group: str) -> None:
        """Give up the place of a join, and drop what has been said of its group since."""
        held, index = list(self._held), self._held.index(place)
        of_groups = (calls.View, calls.Configured, calls.Save, calls.Left)
        later = [each for each in held[index + 1 :] if not (isinstance(each, of_groups) and each.group == group)]
        self._held = deque(held[:index] + later)
        self._release()

    def close(self) -> None:
        """Drop what waits, and all that follows: the process has ended."""
        self.is_open, self._is_closed, self.held_bytes = False, True, 0
        self._held.clear()

    def _release(self) -> None:
        while self.is_open and self._held and not isinstance(notice := self._held[0], Place):
            self._held.popleft()
            self.held_bytes -= _weight(notice)
            self._hearer.told(notice)


def _weight(notice: calls.Notice) -> int:
    return weight_of(notice.bodies) if type(notice) is calls.Messages else 0
