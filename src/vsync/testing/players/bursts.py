"""Reads the entries of a journal, and looks ahead to the end of the present burst.

A *burst* is what an application does from one input until it is idle again. Journals do not record where a burst ends,
but the times of their entries show it. In a simulation, a step takes at most one iteration of the loop, so any longer
gap means that the application was idle.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator
from itertools import count
from typing import Final

from vsync.errors import InputError
from vsync.node.client.journal_format import Closed, Entry, Fired, Opened, Sample
from vsync.node.values import calls
from vsync.testing.virtual_loop import ITERATION_SECONDS

REAL_STEPS_SECONDS: Final = 0.002
"""On a real host, an application has probably been idle if it has left no entry for this long."""
REAL_DRIFT_SECONDS: Final = 0.02
SIMULATED_DRIFT_SECONDS: Final = 50 * ITERATION_SECONDS


class Bursts:
    """The entries after the first. ``head`` is the next one, or None at the end; ``last`` is the one before it.

    Attributes:
        drift_seconds: By how much a reading of the clock may differ if it is made a few steps earlier or later.
        error: Why the journal could not be read to its end, once ``head`` has got there.
    """

    def __init__(self, first: Entry, entries: Iterator[Entry]) -> None:
        opened = first.what if isinstance(first.what, Opened) else None
        self.is_simulated = opened is not None and opened.date is None
        self.drift_seconds = SIMULATED_DRIFT_SECONDS if self.is_simulated else REAL_DRIFT_SECONDS
        self._began = opened.clock if opened else 0.0
        self._entries = entries
        self._ahead: deque[Entry] = deque()  # those that have been read and not taken
        self._error: InputError | None = None
        self.last, self.head = first, self._at(0)

    @property
    def error(self) -> InputError | None:
        return None if self.head else self._error

    def take(self) -> Entry:
        """Return the head, and go on to the next entry."""
        self.last = self._ahead.popleft()
        self.head = self._at(0)
        return self.last

    def within(self, seconds: float) -> Iterator[Entry]:
        """Yield the entries that come at most this long after the last one."""
        for entry in self._upcoming():
            if entry.seconds > self.last.seconds + seconds:
                return
            yield entry

    def rest_of_burst(self) -> Iterator[Entry]:
        """Yield the entries up to the next idleness that is certain, and at most those of ``drift_seconds``."""
        before = self.last
        for entry in self._upcoming():
            is_far = entry.seconds > self.last.seconds + self.drift_seconds and not arises_in_a_step(entry)
            if is_far or (self.is_simulated and self._is_idle_between(before, entry)):
                return
            yield entry
            before = entry

    def is_idle(self) -> bool:
        """Whether the recorded application had nothing to do when the next entry, ``head``, happened."""
        return self.head is not None and self._is_idle_between(self.last, self.head) and not self._was_paused(self.head)

    def _was_paused(self, head: Entry) -> bool:
        """Return whether the gap before ``head`` came from a pause or a blocking call, rather than from idleness.

        A process that was paused or blocked fires its timers late, so this looks for a late timer.
        """
        late = self._began + head.seconds - self.drift_seconds
        near = self.within(head.seconds - self.last.seconds + self.drift_seconds)
        return any(type(each.what) is Fired and each.what.when < late for each in near)

    def _is_idle_between(self, before: Entry, entry: Entry) -> bool:
        if entry.within or arises_in_a_step(entry):
            return False
        steps = entry.step - before.step
        busy_seconds = (steps + 1.5) * ITERATION_SECONDS if self.is_simulated else REAL_STEPS_SECONDS
        return entry.seconds - before.seconds > busy_seconds

    def _upcoming(self) -> Iterator[Entry]:
        for index in count():
            if (entry := self._at(index)) is None:
                return
            yield entry

    def _at(self, index: int) -> Entry | None:
        """Return the entry that is ``index`` places ahead, or None if the journal ends or is damaged there.

        The error for a damaged file is stored instead of raised, because entries are also read inside the application's
        calls.
        """
        if index == len(self._ahead):
            try:
                self._ahead.append(next(self._entries))
            except StopIteration:
                return None
            except InputError as error:
                self._error = error
                return None
        return self._ahead[index]


def arises_in_a_step(entry: Entry) -> bool:
    """Whether the application has caused an entry itself. All others are its inputs."""
    what = entry.what
    if isinstance(what, Sample):
        return what.reading > 0
    return isinstance(what, calls.Call) or (isinstance(what, Closed) and what.by_application)
