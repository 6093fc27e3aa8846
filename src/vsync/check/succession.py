"""Who goes on from each view of a group to the next: somebody must, or another component has taken its place.

A member of two successive views *goes on* if it installs the second, or a later one, coming from another view. It does
not go on if it crashes or leaves the first view before that, or if it enters the second as if it were new. As long as
neither has happened, it may still go on. For each pair of views, one member that may is watched. When it does not go on
after all, another one is looked for.

Spec: VSProperties!SomebodyGoesOn.
Paper: Chockler, Keidar, Vitenberg, Group Communication Specifications, ACM Computing Surveys 33(4), 2001,
section 3.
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


class Deserted(NamedTuple):
    """Nobody goes on from the first of two successive views: what the members of both did instead."""

    source: Installed
    target: Installed
    ends: tuple[ServiceEvent, ...]


class _Install(NamedTuple):
    place: int
    event: Installed
    moved: bool
    """Whether the process came from another view."""


@attrs.define(eq=False)
class _Course:
    """What a process has done in the group: its installs of a later view than all before, and the views it has left."""

    place: int = 0
    numbers: list[int] = attrs.field(factory=list)
    installs: list[_Install] = attrs.field(factory=list)
    left: dict[int, tuple[int, Left]] = attrs.field(factory=dict)

    def end(self, source: int, target: int) -> tuple[bool, ServiceEvent] | None:
        """Whether the process has gone on from one view to another, and by which event that is settled."""
        index = bisect_left(self.numbers, target)
        install = self.installs[index] if index < len(self.installs) else None
        left = self.left.get(source)
        if install is not None and (left is None or install.place < left[0]):
            return install.moved, install.event
        return (False, left[1]) if left else None


class Succession:
    """The views of one group, and who goes on from each to the next."""

    def __init__(self) -> None:
        self._views: dict[int, Installed] = {}
        self._courses: defaultdict[str, _Course] = defaultdict(_Course)
        self._watched: dict[int, str] = {}
        """By the number of the first view of a pair: the member that may still go on from it."""
        self._watching: defaultdict[str, list[int]] = defaultdict(list)
        """The same by process, as heaps; some of the pairs may be watched no more."""

    def installed(self, event: Installed, moved: bool, crash_of: CrashOf) -> Deserted | None:
        """Notes an install; ``moved`` says whether its process came from another view."""
        course, number = self._courses[event.process], event.view.id
        course.place += 1
        if not course.numbers or number > course.numbers[-1]:
            course.numbers.append(number)
            course.installs.append(_Install(course.place, event, moved))
        new = self._views.setdefault(number, event) is event
        return self._settle(event.process, number - 1, crash_of) or (
            (self._find(number - 1, crash_of) or self._find(number, crash_of)) if new else None
        )

    def left(self, event: Left, view: int, crash_of: CrashOf) -> Deserted | None:
        """Notes that a process leaves the group in this view."""
        course = self._courses[event.process]
        course.place += 1
        course.left.setdefault(view, (course.place, event))
        return self._settle(event.process, view, crash_of)

    def crashed(self, event: Crashed, crash_of: CrashOf) -> Deserted | None:
        """Notes a crash, which ``crash_of`` knows already."""
        return self._settle(event.process, None, crash_of)

    def _settle(self, process: str, last: int | None, crash_of: CrashOf) -> Deserted | None:
        """Looks again at the pairs for which this process is watched, up to a view or all of them."""
        watching = self._watching[process]
        while watching and (last is None or watching[0] <= last):
            number = heappop(watching)
            if self._watched.get(number) == process:
                del self._watched[number]
                if deserted := self._find(number, crash_of):
                    return deserted
        return None

    def _find(self, number: int, crash_of: CrashOf) -> Deserted | None:
        """Finds a member that has gone on from this view to the next, or may still do so, and watches it."""
        source, target = self._views.get(number), self._views.get(number + 1)
        if source is None or target is None or number in self._watched:
            return None
        ends: list[ServiceEvent] = []
        for name in set(target.view.members).intersection(source.view.members):
            end = self._courses[name].end(number, number + 1) if name in self._courses else None
            crash = crash_of(name) if end is None else None
            if end is None and crash is None:
                self._watched[number] = name
                heappush(self._watching[name], number)
                return None
            if end is not None and end[0]:
                return None
            ends += [end[1]] if end else [crash] if crash else []
        return Deserted(source, target, tuple(sorted(ends, key=lambda event: event.line)))
