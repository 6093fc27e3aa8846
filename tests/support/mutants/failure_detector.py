"""Mutants of the failure detector.

Spec: the planted bugs of FailureDetector.
Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

from collections.abc import Iterable

from vsync.effects import FailureDetectorEffect, SendToSite
from vsync.protocols.failure_detector import FailureDetectorMachine, Record
from vsync.sim.mutants.planting import Planting, mutant
from vsync.types import Address


@mutant("FailureDetector", "failure detector", "OverloadInv")
def never_adapts(plant: Planting) -> None:
    """The timeout never adapts.  (MCFailureDetector_NeverAdapts.)"""
    plant.setattr(FailureDetectorMachine, "timeout_for", lambda self, record: record.timeout)


@mutant("FailureDetector", "failure detector", "OverloadProp")
def forgets(plant: Planting) -> None:
    """The timeout follows the last silence, not the longest.  (MCFailureDetector_Forgets.)"""
    end_silence = FailureDetectorMachine._end_silence

    def last(self: FailureDetectorMachine, site: Address) -> None:
        self.records[site].longest = 0
        end_silence(self, site)

    plant.setattr(FailureDetectorMachine, "_end_silence", last)


@mutant("FailureDetector", "failure detector", "OverloadProp")
def jacobson_alone(plant: Planting) -> None:
    """The timeout follows only the estimator, which forgets long silences."""

    def timeout_for(self: FailureDetectorMachine, record: Record) -> int:
        return min(max(self.pace.floor_ms, record.estimator.estimate_ms), self.pace.cap_ms)

    plant.setattr(FailureDetectorMachine, "timeout_for", timeout_for)


@mutant("FailureDetector", "failure detector", "OverloadInv")
def no_margin(plant: Planting) -> None:
    """The timeout may be shorter than an earlier silence, so the same mistake can recur."""

    def least(self: FailureDetectorMachine, broken: int) -> int:
        return min(max(broken // 2, self.pace.floor_ms), self.pace.cap_ms)

    plant.setattr(FailureDetectorMachine, "least", least)


@mutant("FailureDetector", "failure detector", "EventualStrongAccuracyProp")
def never_withdraws(plant: Planting) -> None:
    """A suspicion is never withdrawn.  (MCFailureDetector_NeverWithdraws.)"""
    plant.setattr(FailureDetectorMachine, "_trust", lambda self, t: [])


@mutant("FailureDetector", "failure detector", "EventualStrongAccuracyProp")
def withdraws_its_own_only(plant: Planting) -> None:
    """Suspicions reported by other sites are never withdrawn."""
    trust = FailureDetectorMachine._trust

    def own(self: FailureDetectorMachine, t: Address) -> list[FailureDetectorEffect]:
        if self.silence(t) >= self.records[t].timeout:
            return trust(self, t)
        self._end_silence(t)
        return []

    plant.setattr(FailureDetectorMachine, "_trust", own)


@mutant("FailureDetector", "failure detector", "OwnHeartbeatProp")
def takes_an_old_incarnation_for_the_new(plant: Planting) -> None:
    """A packet of any incarnation counts as a heartbeat of the watched one.  (MCFailureDetector_OtherIncarnation.)"""

    def heard_as(self: FailureDetectorMachine, site: Address) -> Address | None:
        return next((other for other in self.watched if other.site == site.site), None)

    plant.setattr(FailureDetectorMachine, "heard_as", heard_as)


@mutant("FailureDetector", "failure detector", "StrongCompletenessProp")
def trusts_for_good(plant: Planting) -> None:
    """A wrongly suspected site is never suspected again, even if it crashes.  (MCFailureDetector_TrustsForGood.)"""
    overdue = FailureDetectorMachine.overdue
    plant.setattr(
        FailureDetectorMachine, "overdue", lambda self, site: not self.records[site].withdrawn and overdue(self, site)
    )


@mutant("FailureDetector", "failure detector", "StrongCompletenessProp")
def no_cap(plant: Planting) -> None:
    """The timeout has no upper limit."""
    plant.setattr(
        FailureDetectorMachine, "timeout_for", lambda self, record: max(self.pace.floor_ms, 5 * record.longest)
    )


@mutant("FailureDetector", "failure detector", "PatientInv")
def counts_its_sleep(plant: Planting) -> None:
    """A site counts its own pause as silence of the others.  (MCFailureDetector_CountsItsSleep.)"""
    plant.setattr(FailureDetectorMachine, "slept_ms", lambda self, now_ms: 0)


@mutant("FailureDetector", "failure detector", "ExcludedInv")
def remembers_the_excluded(plant: Planting) -> None:
    """A new view adds the new sites, but does not remove the excluded ones."""

    def watch(self: FailureDetectorMachine, Q: tuple[Address, ...]) -> list[FailureDetectorEffect]:
        self.view = Q
        self.records |= {site: self._new_record() for site in self.watched if site not in self.records}
        return []

    plant.setattr(FailureDetectorMachine, "_watch", watch)


@mutant("FailureDetector", "failure detector", "EventualStrongAccuracyProp")
def beats_to_the_trusted(plant: Planting) -> None:
    """Suspected sites get no heartbeats.  (MCFailureDetector_BeatsToTrusted.)"""
    beat = FailureDetectorMachine._beat

    def trusted(self: FailureDetectorMachine) -> list[FailureDetectorEffect]:
        effects: Iterable[FailureDetectorEffect] = beat(self)
        return [e for e in effects if not isinstance(e, SendToSite) or e.to not in self.suspected]

    plant.setattr(FailureDetectorMachine, "_beat", trusted)


@mutant("FailureDetector", "failure detector", "TogetherProp")
def judges_each_alone(plant: Planting) -> None:
    """Of sites that fell silent together, each is suspected when its own timeout ends."""
    plant.setattr(FailureDetectorMachine, "silent_with", lambda self, site: ())


@mutant("FailureDetector", "failure detector", "ExcusedProp")
def excuses_nobody(plant: Planting) -> None:
    """When a site is heard again, the others that fell silent with it stay suspected."""
    plant.setattr(FailureDetectorMachine, "excused_by", lambda self, site: ())
