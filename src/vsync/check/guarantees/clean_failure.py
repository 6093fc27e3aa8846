"""Checks that a process which has seen another process fail, in any group, delivers nothing more from it.

As in `vsync.check.guarantees.failure_order`, a process *sees a failure* when it installs a view without a member that
has crashed. The member must have been in that group when it crashed, and must not have asked to leave. The crash may
come later in the trace than the view.

Spec: VSGroups!CleanFailureAcrossGroups. Paper: Birman and Joseph 1987, sections 2.2 and 2.4.
"""

from collections import Counter, defaultdict
from typing import NamedTuple

from vsync.check.guarantees.past import Delivery, Histories, Multicast, Observation, crash_in
from vsync.check.guarantees.properties import Checker, Violation, at, guarantee
from vsync.traces.format import Crashed, Installed, Left, ServiceEvent


class Sighting(NamedTuple):
    """The view change by which a process learns that the process `failed` has crashed.

    `before` installs the last view with the failed process, and `install` the first view without it.
    """

    failed: str
    before: Installed
    install: Installed
    place: int
    """The position of `install` among the events of its process."""


class Sightings:
    """Finds the view change by which each process first learns of each crash. The prefilter uses this class, too."""

    def __init__(self) -> None:
        self.seen: defaultdict[str, dict[str, Sighting]] = defaultdict(dict)
        """By observer and failed process: the first sighting."""
        self._views: defaultdict[str, dict[str, Installed]] = defaultdict(dict)
        """By process and group: the install of its current view."""
        self._excluded: defaultdict[str, list[Sighting]] = defaultdict(list)
        """By process: the view changes that excluded it. They become sightings if it turns out to have crashed."""
        self._crashed: dict[str, dict[str, int]] = {}
        """By crashed process: its last view in each group that it was not leaving."""

    def note(self, event: ServiceEvent, place: int) -> list[Sighting]:
        """Records an event, and returns the new cases in which a process has first learnt of a crash.

        A crash may come later in the trace than the views that exclude its process. So both an install and a crash can
        reveal such cases. `place` is the position of the event among the events of its process.
        """
        own, possible = self._views[event.process], list[Sighting]()
        match event:
            case Installed():
                before = own.get(event.group)
                own[event.group] = event
                if before is not None and before.view.members != event.view.members:
                    for name in sorted({*before.view.members}.difference(event.view.members)):
                        sighting = Sighting(name, before, event, place)
                        if name in self._crashed:
                            possible.append(sighting)
                        else:
                            self._excluded[name].append(sighting)
            case Left():
                own.pop(event.group, None)
            case Crashed():
                leaving = event.leaving or ()
                self._crashed[event.process] = {group: e.view.id for group, e in own.items() if group not in leaving}
                possible = self._excluded.pop(event.process, [])
        new = []
        for sighting in filter(self._is_failure, possible):
            seen = self.seen[sighting.install.process]
            if sighting.failed not in seen:
                seen[sighting.failed] = sighting
                new.append(sighting)
        return new

    def _is_failure(self, exclusion: Sighting) -> bool:
        """Says whether a crashed process was excluded because of its crash, and not because it had left."""
        last = self._crashed[exclusion.failed].get(exclusion.install.group)
        return last is not None and last <= exclusion.before.view.id


@guarantee("VSGroups!CleanFailureAcrossGroups")
class CleanFailureAcrossGroups(Checker):
    """A process that has seen another fail, in whichever group, delivers no more of its messages."""

    needs = ("install", "multicast", "deliver", "crash")
    concerns = ("install", "leave", "crash", "deliver")
    unexercised = "no process delivers anything after it has seen a failure"
    across_groups = True

    def __init__(self) -> None:
        super().__init__()
        self._sightings = Sightings()
        self._unexercised = Counter[str]()
        """By process: how many failures it has seen since its last delivery."""

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        if now.delivery is not None:
            self.cases += self._unexercised.pop(now.process.name, 0)
            seen = self._sightings.seen[now.process.name]
            for multicast in now.delivery.message.multicasts:
                if multicast.sender in seen:
                    return self._too_late(now, seen[multicast.sender], multicast, now.delivery, histories)
            return None
        # A crash may come late in the trace, so the observer may already have delivered what it must not.
        for sighting in self._sightings.note(now.event, now.process.place):
            deliveries = histories.processes[sighting.install.process].deliveries
            if not deliveries or deliveries[-1].place < sighting.place:
                self._unexercised[sighting.install.process] += 1
                continue
            self.cases += 1
            for multicast in histories.processes[sighting.failed].multicasts:
                message, observer = multicast.message, sighting.install.process
                for delivery in (message.deliveries.get(observer), *message.repeated):
                    if delivery and delivery.event.process == observer and delivery.place > sighting.place:
                        return self._too_late(now, sighting, multicast, delivery, histories)
        return None

    def _too_late(
        self, now: Observation, sighting: Sighting, multicast: Multicast, delivery: Delivery, histories: Histories
    ) -> Violation:
        crash, install = crash_in(histories, sighting.failed) or now.event, sighting.install
        group = f" of group {install.group}" if install.group else ""
        return self.violation(
            f"{sighting.failed} multicasts {multicast.message.id} ({at(multicast.event)}) and crashes ({at(crash)}); "
            f"{install.process} sees that failure in {install.view}{group} ({at(install)}), but then delivers "
            f"{multicast.message.id} ({at(delivery.event)})",
            now.event,
            multicast.event,
            crash,
            sighting.before,
            install,
            delivery.event,
        )
