"""Tracks who *survives* from each view of a group to the next. Some member must, or another component has taken over.

A member of two successive views survives if it installs the second, or a later one, coming from another view. It does
not survive if it first crashes or leaves, or if it enters the second view as a newcomer. Until one of these happens, it
may still survive. For each pair of views, one such member is watched; if it turns out not to survive, another is looked
for.

Spec: VSProperties!SomebodyGoesOn. Paper: Chockler, Keidar, Vitenberg, Group Communication Specifications, ACM Computing
Surveys 33(4), 2001, section 3.
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable
from heapq import heappop, heappush
from typing import NamedTuple

import attrs

from vsync.traces.format import Crashed, Installed, Left, ServiceEvent

CrashOf = Callable[[str], ServiceEvent | None]
"""The crash of a process, if it has crashed; it may never have been in the group."""


class NoSurvivor(NamedTuple):
    """No member survives from `source` to `target`; `ends` is what the members of both views did instead."""

    source: Installed
    target: Installed
    ends: tuple[ServiceEvent, ...]


class _Install(NamedTuple):
    place: int
    event: Installed
    moved: bool
    """Whether the process came from another view."""


@attrs.define(eq=False)
class _ViewHistory:
    """What a process has done in the group: its installs of a view later than all before, and its leaves."""

    place: int = 0
    numbers: list[int] = attrs.field(factory=list)
    installs: list[_Install] = attrs.field(factory=list)
    left: dict[int, tuple[int, Left]] = attrs.field(factory=dict)

    def end(self, source: int, target: int) -> tuple[bool, ServiceEvent] | None:
        """Returns whether the process survived from one view to another and the deciding event; None if still open."""
        index = bisect_left(self.numbers, target)
        install = self.installs[index] if index < len(self.installs) else None
        left = self.left.get(source)
        if install is not None and (left is None or install.place < left[0]):
            return install.moved, install.event
        return (False, left[1]) if left else None


class Succession:
    """The views of one group, and who survives from each to the next."""

    def __init__(self) -> None:
        self._views: dict[int, Installed] = {}
        self._histories: defaultdict[str, _ViewHistory] = defaultdict(_ViewHistory)
        self._watched: dict[int, str] = {}
        """By the number of the first view of a pair: the member that may still survive it."""
        self._watching: defaultdict[str, list[int]] = defaultdict(list)
        """The same by process, as heaps. Some of these pairs may no longer be watched."""

    def installed(self, event: Installed, moved: bool, crash_of: CrashOf) -> NoSurvivor | None:
        """Notes an install; ``moved`` says whether its process came from another view."""
        history, number = self._histories[event.process], event.view.id
        history.place += 1
        if not history.numbers or number > history.numbers[-1]:
            history.numbers.append(number)
            history.installs.append(_Install(history.place, event, moved))
        new = self._views.setdefault(number, event) is event
        return self._recheck(event.process, number - 1, crash_of) or (
            (self._find(number - 1, crash_of) or self._find(number, crash_of)) if new else None
        )

    def left(self, event: Left, view: int, crash_of: CrashOf) -> NoSurvivor | None:
        """Notes that a process leaves the group in this view."""
        history = self._histories[event.process]
        history.place += 1
        history.left.setdefault(view, (history.place, event))
        return self._recheck(event.process, view, crash_of)

    def crashed(self, event: Crashed, crash_of: CrashOf) -> NoSurvivor | None:
        """Notes a crash, which ``crash_of`` knows already."""
        return self._recheck(event.process, None, crash_of)

    def _recheck(self, process: str, last: int | None, crash_of: CrashOf) -> NoSurvivor | None:
        """Rechecks the pairs for which this process is watched, up to view `last` or all of them."""
        watching = self._watching[process]
        while watching and (last is None or watching[0] <= last):
            number = heappop(watching)
            if self._watched.get(number) == process:
                del self._watched[number]
                if broken := self._find(number, crash_of):
                    return broken
        return None

    def _find(self, number: int, crash_of: CrashOf) -> NoSurvivor | None:
        """Finds a member that survived from this view to the next, or watches one that still may."""
        source, target = self._views.get(number), self._views.get(number + 1)
        if source is None or target is None or number in self._watched:
            return None
        ends: list[ServiceEvent] = []
        for name in set(target.view.members).intersection(source.view.members):
            end = self._histories[name].end(number, number + 1) if name in self._histories else None
            crash = crash_of(name) if end is None else None
            if end is None and crash is None:
                self._watched[number] = name
                heappush(self._watching[name], number)
                return None
            if end is not None and end[0]:
                return None
            ends += [end[1]] if end else [crash] if crash else []
        return NoSurvivor(source, target, tuple(sorted(ends, key=lambda event: event.line)))
