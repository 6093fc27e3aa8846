"""Checks that all processes which see two failures see them in the same order, in whichever groups.

A process *sees a failure* when it installs a view without a member that has crashed. The member must have been in that
group when it crashed, and must not have asked to leave. Two failures are ordered only if the process has multicast or
delivered something between them. Otherwise they may be a single failure, since a host that fails takes several
processes with it.

The order is stored as a graph whose nodes are the failed processes. There is an edge wherever a process sees one
failure directly after another. So the size of the graph depends on the number of crashes, and not on the number of
messages. The prefilter uses the graph, too.

Only the first time that a process sees a failure counts. So no edge is added if the process may have seen the failure
earlier, in a gap of its log. Neither is one added if a gap in the failed process's log may hide that it had left the
group.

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
    """Records that the process `by` sees the failure of the process `failed`, by the install on `line`.

    `done` is the number of messages that the observer has multicast and delivered up to that install.
    """

    by: str
    failed: str
    line: int
    done: int
    shared: frozenset[str] | None = None
    """The groups in which the observer has shared a view with the failed process since the last gap in the observer's
    log.

    It is None if no gap precedes the install.
    """


@attrs.frozen(kw_only=True)
class Step:
    """An edge in the order of failures: the process `by` sees `first` fail before it sees `second` fail.

    `lines` are the lines of the two installs by which it sees the failures.
    """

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
    """The current views of one process, and the failures that the process has seen."""

    views: dict[str, View] = attrs.field(factory=dict)
    left: dict[str, int] = attrs.field(factory=dict)
    """By group: the number of the view in which the process last left the group."""
    gaps: dict[str, int] = attrs.field(factory=dict)
    """By group: how many gaps precede the last install or leave in the process's log, if there are any."""
    known: set[str] = attrs.field(factory=set)
    """The processes that this process has seen fail, or may have seen fail."""
    failures: list[_Seen] = attrs.field(factory=list)
    """The failures that the process has seen, in order.

    Old ones are dropped once no new failure can be next to them.
    """
    compared: bool = False
    """Whether the process has seen two failures with a multicast or a delivery between them."""
    waiting: int = 0
    """How many exclusions the process has seen that may yet turn out to be failures."""

    def passes_gap(self, event: Installed | Left) -> bool:
        """Notes an install or a leave, and says whether a gap lies between it and the previous one in its group."""
        gaps = gaps_before(event)
        if gaps == self.gaps.get(event.group, 0):
            return False
        self.gaps[event.group] = gaps
        return True

    def changed_since(self, gaps: int) -> set[str]:
        """Returns the groups in which this process has logged an install or a leave after gap number `gaps` of its
        log.
        """
        return {group for group, count in self.gaps.items() if count == gaps}

    def shared_with(self, name: str, event: Installed) -> frozenset[str] | None:
        """Returns the groups in which this process has shared a view with the process `name` since the last gap in its
        log.

        `event` is the install that excludes `name`. The result is None if no gap precedes that install.
        """
        if not gaps_before(event):
            return None
        views = ((group, self.views.get(group, NO_VIEW)) for group in self.changed_since(gaps_before(event)))
        return frozenset((event.group, *(group for group, view in views if name in view.members)))


class Failures:
    """Builds the order in which processes see failures, event by event, and detects cycles in that order."""

    def __init__(self) -> None:
        self._observers: defaultdict[str, _Observer] = defaultdict(_Observer)
        self._excluded: defaultdict[str, list[_Exclusion]] = defaultdict(list)
        """By process: the exclusions of it that no leave or crash explains yet. `_Observer.waiting` counts them."""
        self._crashed: dict[str, dict[str, int]] = {}
        """By crashed process: its last view in each group of which it was a member when it crashed."""
        self._certain_in: dict[str, set[str]] = {}
        """By process that has crashed after a gap: the groups for which its log shows whether it was still a member."""
        self._after: defaultdict[str, dict[str, Step]] = defaultdict(dict)
        """The graph. By failed process: the processes whose failures somebody has seen directly after its failure."""
        self._compared = 0
        """How many processes have seen two failures, one after the other."""

    @property
    def cases(self) -> int:
        """How many processes could have contradicted an earlier process about the order of failures."""
        return max(0, self._compared - 1)

    def installed(self, event: Installed, done: int) -> Sequence[Step]:
        """Records an install, and returns the cycle that it creates in the order of failures, or an empty sequence.

        `done` is the number of messages that the installing process has multicast and delivered so far.
        """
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
        """Records a crash, and returns the cycle that it creates in the order of failures, or an empty sequence.

        Earlier views that excluded the process only now count as sightings of its failure.
        """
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
        """Records that a process has installed a view of `group` without a crashed member, and returns any resulting
        cycle.

        `before` is the number of the observer's last view with that member. The exclusion enters the order only if it
        is certainly the observer's first sighting of the failure.
        """
        certain_in = self._certain_in.get(seen.failed)
        if certain_in is None or group in certain_in:
            if not self._has_failed(seen.failed, group, before):
                return ()
            if seen.shared is None or (certain_in is None and seen.shared.issuperset(self._crashed[seen.failed])):
                return self._sees(seen)
        self._observers[seen.by].known.add(seen.failed)  # it is unknown when it has first seen that failure
        return ()

    def _has_failed(self, name: str, group: str, before: int) -> bool:
        """Returns whether the process `name` was excluded from `group` because it crashed, and not because it had left.

        `before` is the number of the observer's last view that had the process as a member.
        """
        last = self._crashed[name].get(group)
        return last is not None and last <= before

    def _sees(self, seen: _Seen) -> Sequence[Step]:
        """Adds a failure to the order in which one process has seen failures, and returns any resulting cycle."""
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
        """Returns a shortest cycle through the new edge from `end` to `start`, or an empty sequence if there is
        none.
        """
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
    """Passes `event` to `failures`, and returns the cycle that it creates in the order of failures, or an empty
    sequence.

    `done` is the number of messages that the event's process has multicast and delivered so far.
    """
    match event:
        case Installed():
            return failures.installed(event, done)
        case Left():
            failures.left(event)
        case Crashed():
            return failures.crashed(event)
    return ()


def cycle_in(events: Iterable[ServiceEvent]) -> Sequence[Step]:
    """Returns the first cycle in the order in which the processes in `events` see failures.

    Raises LookupError if there is no cycle.
    """
    failures, done = Failures(), Counter[str]()
    for event in events:
        done[event.process] += isinstance(event, Multicasted | Delivered)
        cycle = noted(failures, event, done[event.process])
        if cycle:
            return cycle
    raise LookupError("there is no cycle")
