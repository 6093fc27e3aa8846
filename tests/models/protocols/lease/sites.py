"""A site as the environment sees it: a lease machine, a clock, and its part in the agreement on views."""

from __future__ import annotations

from typing import Final

from vsync.protocols.lease import LeaseMachine
from vsync.types import Address, SiteView

DRIFT_PERCENT: Final = 5
"""How much faster than another a clock may run. The manual promises this figure, so it is not taken from the code."""

NO_VIEW: Final = SiteView(id=0, sites=())


class Site:
    """One site. ``real_ms`` is the environment's time, and ``now_ms`` what its own clock shows at its latest input."""

    def __init__(self, who: Address, lease_ms: int, *, is_fast: bool) -> None:
        self.who, self.lease_ms, self.is_fast = who, lease_ms, is_fast
        self.machine = LeaseMachine(who, lease_ms)
        self.view, self.has_accepted = NO_VIEW, False
        self.suspects: dict[Address, int] = {}  # whom it suspects, and until which real time
        # Whom it would vote out: as of its latest review or install, and before its latest input.
        self.excludable = self.was_excludable = frozenset[Address]()
        self.observe(0, 0)

    def clock_ms(self, real_ms: int) -> int:
        return 10_000 * self.who.site + real_ms * (100 + DRIFT_PERCENT * self.is_fast) // 100

    def observe(self, real_ms: int, voters_min: int) -> None:
        """Prepare the machine for an input, as a node does."""
        self.now_ms, self.voters_min, self.was_excludable = self.clock_ms(real_ms), voters_min, self.excludable
        self.unwanted = {site for site, until_ms in self.suspects.items() if real_ms < until_ms}
        self.machine.observe(self.now_ms, has_accepted=self.has_accepted, unwanted=self.unwanted, voters_min=voters_min)

    def acts_for_ms(self, real_ms: int) -> float:
        """For how much longer the site believes that it may act for its processes; 0 if it holds no lease."""
        return max(0, self.machine.active_until_ms() - self.clock_ms(real_ms)) if self.view.sites else 0
