"""What befalls the machines of a run: who is down, who is cut off or does not keep up, and whether a majority goes on.

Guarantees of progress hold under conditions. These speak of machines and the network only, not of what the protocols
make of them.

Spec: the premises of the properties over time.
Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

from collections.abc import Iterable

from vsync.protocols.failure_detector import Pace
from vsync.protocols.link import TIMEOUT_MS_MAX

#: The time for a new view after a failure: the longest time-out of a detector, then that of a link.
VIEW_MS = Pace().cap_ms + TIMEOUT_MS_MAX
#: The time after the last fault in which everything is done: for a view, and another one if a coordinator has failed.
RECOVERY_MS = 2 * VIEW_MS


class Fates:
    """What has befallen each machine, by its number.

    - ``running``: the machines that run, and reach the others; each with the time since when;
    - ``failed``: those that were ever down, cut off, or too slow;
    - ``estranged``: those that did not reach some other machine, or were not reached by it; one of the two may go;
    - ``recent``: those that have failed since there was time for a new view;
    - ``troubled``: whether anything has failed at all, a machine or the network;
    - ``few``: whether half of the machines, or more, had failed at some time; a new one counts when there was time
      for a view with it;
    - ``rushed``: whether a failure left too few of the last view, or came before there was time for a new one.
    """

    def __init__(self, founders: Iterable[int]) -> None:
        self.machines = set(founders)
        self.running = dict.fromkeys(self.machines, -VIEW_MS)
        self.failed: set[int] = set()
        self.estranged: set[int] = set()
        self.recent: set[int] = set()
        self.changed_ms = 0
        self.troubled = False
        self.few = False
        self.rushed = False

    def starts(self, machine: int, now_ms: int) -> None:
        """A machine begins to run, or is reached again."""
        self._pass(now_ms)
        self.running[machine] = now_ms
        self.machines.add(machine)

    def fails(self, machines: Iterable[int], now_ms: int) -> None:
        """Machines crash, are cut off from the majority, or no longer keep up."""
        self._pass(now_ms)
        failing = set(machines)
        self.troubled = True
        for machine in failing:
            self.running.pop(machine, None)
        self.failed |= failing
        self.recent |= failing
        settled = [machine for machine, since in self.running.items() if now_ms - since >= VIEW_MS]
        self.few = self.few or 2 * len(self.failed) >= len(self.failed.union(settled))
        self.rushed = self.rushed or len(settled) <= len(self.recent)

    def excluded(self, machine: int, now_ms: int) -> None:
        """The site of a machine has ceased. That is a failure if others did not reach it, and none if it was wrong."""
        if machine in self.estranged and machine not in self.failed:
            self.fails([machine], now_ms)

    def holds_up(self, now_ms: int) -> None:
        """The whole network fails or comes back: no view can be made meanwhile, and no machine has failed."""
        self.changed_ms = now_ms
        self.troubled = True

    @property
    def majority_goes_on(self) -> bool:
        """Whether more than half of the machines never failed, or each failure left time and a majority for a view."""
        return not self.few or not self.rushed

    def steady(self, machine: int) -> bool:
        """Whether a machine was never down, cut off or too slow."""
        return machine in self.machines and machine not in self.failed | self.estranged

    def _pass(self, now_ms: int) -> None:
        if now_ms - self.changed_ms >= VIEW_MS:
            self.recent.clear()
        self.changed_ms = now_ms
