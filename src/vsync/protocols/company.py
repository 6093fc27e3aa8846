"""Company: which multicasts of a site wait for others, to travel with them.

While an ABCAST is on its way, others like it wait. So do CBCASTs for a millisecond after one, if callers tell the time.
A caller may also say that more follows. Nothing waits when it could be lost by that: before the epoch or the view ends,
and before senders stop.

Groups!Multicast says what may travel together, not when.
"""

from __future__ import annotations

from typing import Final

from vsync.effects import SetTimer, SetTimerFor
from vsync.protocols.gbcast import GbcastMachine
from vsync.requests import Multicasting
from vsync.types import Address, MessageId

GATHER: Final = "gather"
GATHER_MS: Final = 1
"""How long a CBCAST waits for company at most."""


class Company:
    """Whether multicasts of the processes at a site wait for company.

    ``begun`` says where CBCASTs went that have begun just now; ``is_timed``, whether the last caller said what time it
    was; ``more``, whether a caller is about to multicast again; ``hurries``, whether nothing waits now; ``kills`` are
    the calls for the end of a group that are on their way, during which nothing waits either: senders may be members.
    """

    def __init__(self, who: Address) -> None:
        self.who = who
        self.begun: set[tuple[Address, ...]] = set()
        self.is_timed = False
        self.more = False
        self.hurries = False
        self.kills: set[MessageId] = set()
        self._timer_is_set = False

    def gather(self) -> list[SetTimerFor]:
        """Let multicasts wait, but not for longer than a timer takes."""
        if self._timer_is_set:
            return []
        self._timer_is_set = True
        return [SetTimerFor(owner=self.who, timer=SetTimer(timer=GATHER, min_ms=GATHER_MS, max_ms=GATHER_MS))]

    def timer_fired(self) -> None:
        """Nothing waits for company any more that waited before."""
        self._timer_is_set = self.more = False
        self.begun.clear()

    def expects(self, request: Multicasting, multicasts: GbcastMachine) -> bool:
        """Whether a multicast like this one is on its way: a CBCAST of just now, or an ABCAST not delivered here."""
        if self.hurries or self.kills or multicasts.to_close():
            return False
        if request.kind == "cbcast":
            return self.is_timed and request.to in self.begun
        return multicasts.on_way(request.kind, request.to)
