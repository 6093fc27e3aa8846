"""Tracks who *survives* from each view of a group to the next. Some member must, or another component has taken over.

A member of two successive views survives if it installs the second, or a later one, coming from another view. It does
not survive if it first crashes or leaves, or if it enters the second view as a newcomer. Until one of these happens, it
may still survive. For each pair of views, one such member is watched; if it turns out not to survive, another is looked
for. A member that may have survived in a gap of its log counts as a survivor.

Spec: VSProperties!SomebodyGoesOn. Paper: Chockler, Keidar, Vitenberg, Group Communication Specifications, ACM Computing
Surveys 33(4), 2001, section 3.
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable
from heapq import heappop, heappush
from math import inf
from typing import NamedTuple

import attrs

from vsync.traces.format import Crashed, Installed, Left, ServiceEvent

CrashOf = Callable[[str], ServiceEvent | None]
"""A function that returns the crash of a process, or None. The process need never have been in the group."""


class NoSurvivor(NamedTuple):
    """Two successive views, installed by `source` and `target`, between which no member survives.

    `ends` has, for each member of both views, the crash, the leave or the fresh join that kept it from surviving.
    """

    source: Installed
    target: Installed
    ends: tuple[ServiceEvent, ...]


class _Fate(NamedTuple):
    """Whether a member has survived from one view to the next, and the event that decides it."""

    survived: bool
    event: ServiceEvent


class _Install(NamedTuple):
    place: int  # its position among the installs and leaves of its process
    event: Installed
    moved: bool  # whether the process came from another view
    follows_lost_views: bool  # whether the process may have installed earlier views in a gap, and then left


class _Leave(NamedTuple):
    place: int  # its position among the installs and leaves of its process
    event: Left


@attrs.define(eq=False)
class _ViewHistory:
    """The installs and leaves of one process in one group."""

    place: int = 0  # how many installs and leaves it has made
    # The installs whose view numbers exceed all earlier ones. So `numbers`, which has those numbers, is sorted.
    installs: list[_Install] = attrs.field(factory=list)
    numbers: list[int] = attrs.field(factory=list)
    left: dict[int, _Leave] = attrs.field(factory=dict)  # its first leave in each view, by the view's number
    has_lost_views: bool = False  # whether it has left after a gap, and installed nothing since

    def fate_after(self, view: int) -> _Fate | None:
        """Returns whether the process has survived from view number `view` to the next, with the event that decides
        this.

        The result is None if no install or leave has decided it yet.
        """
        index = bisect_left(self.numbers, view + 1)
        leave = self.left.get(view)
        if index < len(self.installs):
            install = self.installs[index]
            if leave is None or install.place < leave.place:
                may_have = install.follows_lost_views and install.event.view.id > view + 1
                return _Fate(survived=install.moved or may_have, event=install.event)
        if leave is not None:
            return _Fate(survived=False, event=leave.event)
        return None


class Succession:
    """Checks that some member survives from each view of a group to the next view.

    A pair of successive views is identified by the number of its first view. Once both views are installed somewhere,
    the pair is either decided, or `_watched` names a member that may still survive.

    `installed`, `left` and `crashed` record an event. Each returns the first pair of views that the event leaves
    without a survivor, or None.
    """

    def __init__(self) -> None:
        self._views: dict[int, Installed] = {}  # the first install of each view
        self._histories: defaultdict[str, _ViewHistory] = defaultdict(_ViewHistory)
        self._watched: dict[int, str] = {}  # for each undecided pair, a member that may still survive it
        # The inverse of `_watched`: the pairs of each process, in a min-heap. An install or a leave decides all pairs
        # up to some view, so it pops just those. An entry counts only if `_watched` names the same process.
        self._watching: defaultdict[str, list[int]] = defaultdict(list)

    def installed(self, event: Installed, moved: bool, crash_of: CrashOf) -> NoSurvivor | None:
        """Records an install, and returns the pair of successive views that it leaves without a survivor, or None.

        ``moved`` says whether the process came directly from another view, or may have done so.
        """
        history, number = self._histories[event.process], event.view.id
        history.place += 1
        if not history.numbers or number > history.numbers[-1]:
            history.numbers.append(number)
            history.installs.append(_Install(history.place, event, moved, history.has_lost_views))
            history.has_lost_views = False
        is_new_view = self._views.setdefault(number, event) is event
        broken = self._recheck(event.process, number - 1, crash_of)
        if broken or not is_new_view:
            return broken
        # The logs of the processes may be merged in any order, so the view after this one may be known already.
        return self._find(number - 1, crash_of) or self._find(number, crash_of)

    def left(self, event: Left, view: int, crash_of: CrashOf) -> NoSurvivor | None:
        """Records that a process leaves the group while it is in view number ``view``.

        Returns the pair of successive views that now has no survivor, or None.
        """
        history = self._histories[event.process]
        history.place += 1
        history.left.setdefault(view, _Leave(history.place, event))
        return self._recheck(event.process, view, crash_of)

    def left_unknown_view(self, event: Left) -> None:
        """Notes that a process leaves the group after a gap, in which it may have gone on to any later view."""
        self._histories[event.process].has_lost_views = True

    def crashed(self, event: Crashed, crash_of: CrashOf) -> NoSurvivor | None:
        """Records a crash, and returns the pair of successive views that it leaves without a survivor, or None.

        ``crash_of`` must already know this crash.
        """
        return self._recheck(event.process, inf, crash_of)

    def _recheck(self, process: str, last: float, crash_of: CrashOf) -> NoSurvivor | None:
        """Looks again for a survivor of each view that `process` was expected to survive, up to view number `last`.

        Returns the first pair of successive views that has no survivor, or None.
        """
        watching = self._watching[process]
        while watching and watching[0] <= last:
            number = heappop(watching)
            if self._watched.get(number) == process:
                del self._watched[number]
                if broken := self._find(number, crash_of):
                    return broken
        return None

    def _find(self, number: int, crash_of: CrashOf) -> NoSurvivor | None:
        """Looks for a member that survives from view `number` to the next view, and returns a `NoSurvivor` if none can.

        If the fate of some member is still open, that member is watched, and the result is None.
        """
        source, target = self._views.get(number), self._views.get(number + 1)
        if source is None or target is None or number in self._watched:
            return None
        ends: list[ServiceEvent] = []
        for name in set(target.view.members).intersection(source.view.members):
            fate = self._fate_of(name, number, crash_of)
            if fate is None:
                self._watched[number] = name
                heappush(self._watching[name], number)
                return None
            if fate.survived:
                return None
            ends.append(fate.event)
        return NoSurvivor(source, target, tuple(sorted(ends, key=lambda event: event.line)))

    def _fate_of(self, name: str, view: int, crash_of: CrashOf) -> _Fate | None:
        """Returns whether the member `name` has survived from view number `view` to the next, or None if that is still
        open.
        """
        # A member that has reached the next view has survived, even if it has crashed since.
        if name in self._histories and (fate := self._histories[name].fate_after(view)):
            return fate
        if crash := crash_of(name):
            return _Fate(survived=name in self._histories and self._histories[name].has_lost_views, event=crash)
        return None
