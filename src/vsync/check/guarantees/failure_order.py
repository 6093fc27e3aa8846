"""One order of failures: all processes that see two of them see them in the same order, in whichever groups.

A process sees a failure when it installs a view without a member that has crashed in that group, and had not asked to
leave it. Two failures come one after the other if the process has multicast or delivered something between them.
Otherwise, they may be one: a host that fails takes several processes with it.

The order is a graph of who fails after whom. It has an edge for each two failures that a process sees next to each
other, so its size depends on the number of crashes, and not on that of messages. The prefilter uses it, too.

Only the first time that a process sees a failure counts. So a failure gets no edges at a process that may have seen it
earlier, in a gap of its log; or where a gap in the log of the failed process leaves open whether that had left.

Spec: VSGroups!FailureOrder. Paper: Birman and Joseph 1987, section 2.4.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from typing import NamedTuple

import attrs

from vsync.check.guarantees.after_gap import CRASH_AFTER_GAP, gaps_before
from vsync.check.guarantees.past import Histories, Observation
from vsync.check.guarantees.properties import Checker, Violation, guarantee
from vsync.traces.format import NO_VIEW, Crashed, Delivered, Installed, Left, Multicasted, ServiceEvent, View


@attrs.frozen(kw_only=True)
class _Seen:
    """A process sees a failure, in a line of the trace, when it has multicast and delivered `done` messages."""

    by: str
    failed: str
    line: int
    done: int
    shared: frozenset[str] | None = None
    """After a gap in its log: the groups in which it has since had a view with the failed process."""


@attrs.frozen(kw_only=True)
class Step:
    """A process sees the failure of one process before that of another, in these lines."""

    by: str
    first: str
    second: str
    lines: tuple[int, int]

    def __str__(self) -> str:
        one, two = self.lines
        return f"{self.by} sees the failure of {self.first} (line {one}) before that of {self.second} (line {two})"


class _Exclusion(NamedTuple):
    """An observer has installed a view without a member. That is a failure only if the member turns out to crash."""

    seen: _Seen
    group: str
    before: int  # the number of the observer's last view with that member


@attrs.define(eq=False)
class _Observer:
    """What one process sees: its views, and the failures."""

    views: dict[str, View] = attrs.field(factory=dict)
    left: dict[str, int] = attrs.field(factory=dict)
    """By group: the last view that it left altogether."""
    gaps: dict[str, int] = attrs.field(factory=dict)
    """By group: how many gaps its log had at its last install or leave, if any."""
    known: set[str] = attrs.field(factory=set)
    """The processes that it has seen fail, or may have."""
    failures: list[_Seen] = attrs.field(factory=list)
    """Those failures in the order of their lines; without the first ones, if nothing can come between them any more."""
    compared: bool = False
    """Whether two of them came one after the other."""
    waiting: int = 0
    """How many exclusions it has seen that may yet turn out to be failures."""

    def passes_gap(self, event: Installed | Left) -> bool:
        """Notes an install or a leave, and says whether a gap lies between it and the previous one in its group."""
        gaps = gaps_before(event)
        if gaps == self.gaps.get(event.group, 0):
            return False
        self.gaps[event.group] = gaps
        return True

    def changed_since(self, gaps: int) -> set[str]:
        """Returns the groups in which it has had an install or a leave since its log has had so many gaps."""
        return {group for group, count in self.gaps.items() if count == gaps}

    def shared_with(self, name: str, event: Installed) -> frozenset[str] | None:
        """Returns `_Seen.shared` for a member that this install excludes."""
        if not gaps_before(event):
            return None
        views = ((group, self.views.get(group, NO_VIEW)) for group in self.changed_since(gaps_before(event)))
        return frozenset((event.group, *(group for group, view in views if name in view.members)))


class Failures:
    """The order of the failures that have been seen so far."""

    def __init__(self) -> None:
        self._observers: defaultdict[str, _Observer] = defaultdict(_Observer)
        self._excluded: defaultdict[str, list[_Exclusion]] = defaultdict(list)
        """By process: its exclusions that no leave or crash explains yet. Each counts in an observer's `waiting`."""
        self._crashed: dict[str, dict[str, int]] = {}
        """By crashed process: its last view in each group in which it was then."""
        self._certain_in: dict[str, set[str]] = {}
        """By process that has crashed after a gap: the only groups of which its log shows whether it was in them."""
        self._after: defaultdict[str, dict[str, Step]] = defaultdict(dict)
        """The graph: by failed process, those whose failures somebody has seen directly after it."""
        self._compared = 0
        """How many processes have seen two failures, one after the other."""

    @property
    def cases(self) -> int:
        """How often a process could have seen a different order than earlier processes."""
        return max(0, self._compared - 1)

    def installed(self, event: Installed, done: int) -> Sequence[Step]:
        """Notes a view of a process that has multicast and delivered `done` messages; returns a cycle, if any."""
        observer = self._observers[event.process]
        before = observer.views.get(event.group)
        observer.views[event.group] = event.view
        if observer.passes_gap(event) or before is None or before.members == event.view.members:
            return ()
        for name in sorted({*before.members} - {*event.view.members}):
            seen = _Seen(
                by=event.process, failed=name, line=event.line, done=done, shared=observer.shared_with(name, event)
            )
            if name in self._crashed:
                if cycle := self._excludes_crashed(seen, event.group, before.id):
                    return cycle
            elif before.id > self._observers[name].left.get(event.group, 0):
                self._excluded[name].append(_Exclusion(seen, event.group, before.id))
                observer.waiting += 1
        return ()

    def left(self, event: Left) -> None:
        """Records that a process has left a group, so that its exclusion from it is not a failure."""
        own = self._observers[event.process]
        own.passes_gap(event)
        view = own.views.pop(event.group, None)
        if view is None:
            return
        own.left[event.group] = view.id
        for exclusion in list(self._excluded.get(event.process, ())):
            if exclusion.group == event.group and exclusion.before <= view.id:
                self._excluded[event.process].remove(exclusion)
                self._observers[exclusion.seen.by].waiting -= 1

    def crashed(self, event: Crashed) -> Sequence[Step]:
        """Notes that a process has crashed, which others may have seen already; returns a cycle, if any."""
        name, leaving = event.process, event.leaving or ()
        own = self._observers.pop(name, None)
        views = own.views.items() if own else ()
        self._crashed[name] = {group: view.id for group, view in views if group not in leaving}
        if gaps := gaps_before(event):
            self._certain_in[name] = own.changed_since(gaps) if own else set()
        if own and own.waiting:  # what it has seen still counts, if those members turn out to have crashed
            self._observers[name] = own
        for seen, group, before in self._excluded.pop(name, ()):
            self._observers[seen.by].waiting -= 1
            if cycle := self._excludes_crashed(seen, group, before):
                return cycle
        return ()

    def _excludes_crashed(self, seen: _Seen, group: str, before: int) -> Sequence[Step]:
        """Notes that a process has excluded one that has crashed, after this view; returns a cycle, if any."""
        certain_in = self._certain_in.get(seen.failed)
        if certain_in is None or group in certain_in:
            if not self._has_failed(seen.failed, group, before):
                return ()
            if seen.shared is None or (certain_in is None and seen.shared.issuperset(self._crashed[seen.failed])):
                return self._sees(seen)
        self._observers[seen.by].known.add(seen.failed)  # it is unknown when it has first seen that failure
        return ()

    def _has_failed(self, name: str, group: str, before: int) -> bool:
        """Says whether a process was excluded after this view because it has crashed, and not because it had left."""
        last = self._crashed[name].get(group)
        return last is not None and last <= before

    def _sees(self, seen: _Seen) -> Sequence[Step]:
        """Adds a failure to those that a process has seen; returns a cycle, if any."""
        observer = self._observers[seen.by]
        if seen.failed in observer.known:
            return ()
        observer.known.add(seen.failed)
        own = observer.failures
        # An exclusion becomes a failure only at the crash, so it may belong before failures that are known already.
        place = len(own)
        while place and own[place - 1].line > seen.line:
            place -= 1
        earlier = [each for each in own[:place] if each.done < seen.done]
        later = [each for each in own[place:] if each.done > seen.done]
        own.insert(place, seen)
        # Only the nearest failures on each side get an edge. The graph has the others through those.
        pairs = [(each, seen) for each in earlier if each.done == earlier[-1].done]
        pairs += [(seen, each) for each in later if each.done == later[0].done]
        if pairs and not observer.compared:
            observer.compared = True
            self._compared += 1
        for one, two in pairs:
            step = Step(by=seen.by, first=one.failed, second=two.failed, lines=(one.line, two.line))
            self._after[one.failed].setdefault(two.failed, step)
        if not observer.waiting:
            # New failures can only come at the end. Their neighbours are the last ones, or else those before them.
            kept = sorted({each.done for each in own})[-2:]
            observer.failures = [each for each in own if each.done in kept]
        return next((cycle for one, two in pairs if (cycle := self._cycle(one.failed, two.failed))), ())

    def _cycle(self, end: str, start: str) -> Sequence[Step]:
        """Returns a shortest cycle through a new edge, or nothing."""
        ways: dict[str, tuple[Step, ...]] = {start: ()}
        queue = [start]
        for name in queue:
            for other, step in self._after.get(name, {}).items():
                if other not in ways:
                    ways[other] = (*ways[name], step)
                    queue.append(other)
        return (self._after[end][start], *ways[end]) if end in ways else ()


@guarantee("VSGroups!FailureOrder")
class FailureOrder(Checker):
    """All processes that see two failures one after the other see them in the same order, in whichever groups."""

    needs = ("install", "crash")
    concerns = ("install", "leave", "crash", CRASH_AFTER_GAP)
    unexercised = "no two processes see failures one after the other"
    across_groups = True

    def __init__(self) -> None:
        super().__init__()
        self._failures = Failures()

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        cycle = noted(self._failures, now.event, len(now.process.deliveries) + len(now.process.multicasts))
        self.cases = self._failures.cases
        if not cycle:
            return None
        lines = {line for step in cycle for line in step.lines}
        crash = f"; {now.event.process} crashes (line {now.event.line})" if isinstance(now.event, Crashed) else ""
        violation = self.violation("; ".join(map(str, cycle)) + crash, now.event)
        return attrs.evolve(violation, others=tuple(sorted(lines - {now.event.line})))


def noted(failures: Failures, event: ServiceEvent, done: int) -> Sequence[Step]:
    """Notes an event of a process that has multicast and delivered `done` messages; returns a cycle, if any."""
    match event:
        case Installed():
            return failures.installed(event, done)
        case Left():
            failures.left(event)
        case Crashed():
            return failures.crashed(event)
    return ()


def cycle_in(events: Iterable[ServiceEvent]) -> Sequence[Step]:
    """Returns the first cycle in these events. Raises LookupError if there is none."""
    failures, done = Failures(), Counter[str]()
    for event in events:
        done[event.process] += isinstance(event, Multicasted | Delivered)
        cycle = noted(failures, event, done[event.process])
        if cycle:
            return cycle
    raise LookupError("there is no cycle")
