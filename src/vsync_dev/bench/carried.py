"""The throughput of three sites in one process, without a network between them.

It is a program of its own, `python carried.py KIND SENDERS BYTES IN_FLIGHT SECONDS`, and prints a JSON object. The
last release can run it too: it makes one plain call of `Site.multicast` for each message.

One process at each site is in a group, and `SENDERS` of them multicast. `IN_FLIGHT` multicasts are in flight, in equal
shares: when one has been delivered to all three, its sender makes the next. What one site sends is handed to the other
as it is. Time is the CPU time of the program; when nothing is left to do before the next timer, the clock jumps
there.
"""

from __future__ import annotations

import heapq
import json
import sys
import time
from collections import deque
from collections.abc import Iterable
from itertools import count
from typing import Any, Final

from vsync.effects import Deliver, ForProcess, SendToSite, SetTimerFor
from vsync.site import Site
from vsync.types import Address, SiteView

SITES: Final = 3
GROUP: Final = "g"
STEPS: Final = 16
"""After how many steps the program asks for the time again."""
WARM_UP: Final = 0.3
"""The share of the time after which the measurement begins."""


class Sites:
    """The sites, the packets in flight between them, and their timers."""

    def __init__(self) -> None:
        self.addresses = [Address.of_site(number) for number in range(1, SITES + 1)]
        initial = SiteView(id=1, sites=tuple(self.addresses))
        self.sites = [Site(who, initial, recording=False) for who in self.addresses]
        self.numbers = {who: number for number, who in enumerate(self.addresses)}
        self.members = [who.process(1) for who in self.addresses]
        self.packets: deque[tuple[int, Address, Any]] = deque()
        self.timers: list[tuple[int, int, int, str]] = []
        self.order = count()
        self.skipped_ms = 0
        self.clock_ms = 0
        self.steps = 0
        self.sent = 0
        self.latest = {member: [0] * SITES for member in self.members}  # how many of its multicasts each has delivered
        self.advanced = set(self.members)  # the senders of which something was delivered
        for number, site in enumerate(self.sites):
            self.carry_out(number, site.bootstrap(0))
        for number, site in enumerate(self.sites):
            self.carry_out(number, site.start(self.members[number]))
            self.carry_out(number, site.join_group(self.members[number], GROUP, create=True))
            self.run_until_idle()
        group = self.sites[0].lookup(GROUP)
        assert group
        assert len(group.view.members) == SITES
        self.group = group.address

    def multicast(self, number: int, times: int, text: str, kind: str) -> None:
        """Lets the member at one site multicast so many times."""
        site, member, to = self.sites[number], self.members[number], (self.group,)
        for _ in range(times):
            if effects := site.multicast(member, to, text, kind):
                self.carry_out(number, effects)

    def delivered_of(self, number: int) -> int:
        """How many multicasts of this member have been delivered to all."""
        return min(self.latest[self.members[number]])

    def delivered_everywhere(self) -> int:
        """How many multicasts have been delivered to all."""
        return sum(map(self.delivered_of, range(SITES)))

    def carry_out(self, number: int, effects: Iterable[Any]) -> None:
        """Carries out the effects of one site."""
        for effect in effects:
            kind = type(effect)
            if kind is ForProcess:
                if type(effect.effect) is Deliver:
                    id = effect.effect.message.id
                    self.latest[id.sender][number] = id.number
                    self.advanced.add(id.sender)
            elif kind is SendToSite:
                self.sent += 1
                self.packets.append((self.numbers[effect.to], self.addresses[number], effect.payload))
            elif kind is SetTimerFor:
                due_ms = self.clock_ms + effect.timer.min_ms
                heapq.heappush(self.timers, (due_ms, next(self.order), number, effect.timer.timer))

    def step(self) -> bool:
        """Lets the next packet arrive, or the next timer fire; false if there is neither."""
        self.steps += 1
        if self.steps % STEPS == 0 or not self.packets:  # reading the clock takes time itself
            self.clock_ms = int(time.process_time() * 1000) + self.skipped_ms
        now_ms = self.clock_ms
        if self.timers and (self.timers[0][0] <= now_ms or not self.packets):
            due_ms, _, number, timer = heapq.heappop(self.timers)
            self.skipped_ms += max(0, due_ms - now_ms)
            self.carry_out(number, self.sites[number].timer_fired(timer, max(due_ms, now_ms)))
        elif self.packets:
            number, source, payload = self.packets.popleft()
            self.carry_out(number, self.sites[number].received(source, payload, now_ms))
        else:
            return False
        return True

    def run_until_idle(self) -> None:
        """Runs until nothing is in flight and no timer is set."""
        while self.step():
            pass


def measure(kind: str, senders: int, size: int, in_flight: int, seconds: float) -> dict[str, Any]:
    """Measures for so many seconds of CPU time."""
    run = Sites()
    text = "x" * size
    shares = [in_flight // senders + (number < in_flight % senders) for number in range(senders)]
    made = [0] * senders
    begun = time.process_time()
    measured_from, before = 0.0, (0, 0)
    while (now := time.process_time()) < begun + seconds:
        if not measured_from and now >= begun + WARM_UP * seconds:
            measured_from, before = now, (run.delivered_everywhere(), run.sent)
        for _ in range(STEPS):
            while run.advanced:
                number = run.members.index(run.advanced.pop())
                if number < senders and (free := shares[number] - made[number] + run.delivered_of(number)):
                    made[number] += free
                    run.multicast(number, free, text, kind)
            assert run.step()
    spent = time.process_time() - measured_from
    delivered, sent = run.delivered_everywhere() - before[0], run.sent - before[1]
    return {"delivered": delivered, "cpu_seconds": spent, "packets": sent}


def main(kind: str, senders: str, size: str, in_flight: str, seconds: str) -> None:
    """Measures, and prints the result."""
    print(json.dumps(measure(kind, int(senders), int(size), int(in_flight), float(seconds))))


if __name__ == "__main__":
    main(*sys.argv[1:])
