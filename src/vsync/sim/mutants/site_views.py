"""Mutants of the agreement on the views of the sites.

Spec: the planted bugs of SiteViews.
Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

from typing import Any

from msgspec.structs import replace

from vsync.effects import SiteViewsEffect
from vsync.messages import Change, Proposal
from vsync.protocols.site_views import SiteViewsMachine, agreement, majority, successor, whom
from vsync.sim.mutants.planting import Planting, mutant
from vsync.types import Address, SiteView


@mutant("SiteViews", "site views", "AgreementInv")
def commits_without_a_majority(plant: Planting) -> None:
    """A coordinator commits a proposal that only it has accepted."""
    plant.setattr(SiteViewsMachine, "may_commit", SiteViewsMachine.proposing)


@mutant("SiteViews", "site views", "MajorityInv")
def a_minority_goes_on(plant: Planting) -> None:
    """A view is proposed although it lacks a majority of the previous one."""

    def generous(part: Any, whole: tuple[Address, ...]) -> bool:
        return isinstance(part, tuple) or majority(part, whole)

    plant.setattr(agreement, "majority", generous)


@mutant("SiteViews", "site views", "AgeInv")
def joiners_come_first(plant: Planting) -> None:
    """New members are ranked first, as if they were the oldest."""

    def reversed_age(view: SiteView, changes: tuple[Change, ...]) -> SiteView:
        after = successor(view, changes)
        new = [x for x in after.members if x not in view.members]
        stay = [x for x in after.members if x in view.members]
        return replace(after, members=(*new, *stay))

    plant.setattr(agreement, "successor", reversed_age)


@mutant("SiteViews", "site views", "GroupInv")
def replaces_the_group_at_once(plant: Planting) -> None:
    """When all members are gone, new ones are admitted in the same view, so nobody knows the group's state."""

    def hasty(view: SiteView, changes: tuple[Change, ...]) -> SiteView:
        after = successor(view, changes)
        failed = whom(changes, "fail")
        started = tuple(x for x in whom(changes, "start") if x.at not in failed)
        return replace(after, members=started) if view.members and not after.members else after

    plant.setattr(agreement, "successor", hasty)


@mutant("SiteViews", "site views", "InstalledInv")
def the_excluded_stay(plant: Planting) -> None:
    """A site keeps running after it learns that it is excluded."""

    def stays(self: SiteViewsMachine, q: Address) -> list[Any]:
        self.known = [*self.known[:-1], replace(self.known[-1], id=self.known[-1].id + 1)]
        self.accepted = None  # it has committed that already
        return []

    plant.setattr(SiteViewsMachine, "_cease", stays)


@mutant("SiteViews", "site views", "Settling")
def withholds_reports(plant: Planting) -> None:
    """Sites do not report suspicions and requests to the coordinator."""
    plant.setattr(SiteViewsMachine, "_report", lambda self: [])


@mutant("SiteViews", "", "AgreementInv")
def forgets_what_was_found(plant: Planting) -> None:
    """A new coordinator ignores a proposal that others have already accepted."""
    receive_response = SiteViewsMachine._receive_response

    def forgetful(self: SiteViewsMachine, q: Address, proposal: Proposal | None) -> list[SiteViewsEffect]:
        return receive_response(self, q, None)

    plant.setattr(SiteViewsMachine, "_receive_response", forgetful)


@mutant("SiteViews", "site views", "AgreementInv")
def a_minority_decides(plant: Planting) -> None:
    """A coordinator proceeds after any number of replies, without a majority."""
    plant.setattr(SiteViewsMachine, "enough", lambda self: True)


@mutant("SiteViews", "", "AgreementInv")
def accepts_what_is_old(plant: Planting) -> None:
    """A site accepts an old coordinator's proposal after promising to follow a later coordinator."""
    plant.setattr(SiteViewsMachine, "may_accept", lambda self, ballot: True)


@mutant("SiteViews", "site views", "Settling")
def never_takes_over(plant: Planting) -> None:
    """Nobody takes over from a coordinator that fails."""
    plant.setattr(SiteViewsMachine, "may_take_over", lambda self: False)


@mutant("SiteViews", "", "KeptInv")
def forgets_views_that_others_lack(plant: Planting) -> None:
    """A site forgets all earlier views as soon as it has the next one."""
    install = SiteViewsMachine._install

    def forgetful(self: SiteViewsMachine, q: Address, view: SiteView, previous: SiteView) -> list[SiteViewsEffect]:
        effects = install(self, q, view, previous)
        while self.known[0] != view:
            effects += self._forget()
        return effects

    plant.setattr(SiteViewsMachine, "_install", forgetful)


@mutant("SiteViews", "site views", "Settling")
def never_reconsiders(plant: Planting) -> None:
    """A coordinator keeps its proposal although it trusts an excluded site again.  (MCSiteViews_CompletesAll.)"""
    plant.setattr(SiteViewsMachine, "may_reconsider", lambda self: False)


@mutant("SiteViews", "", "AgreementInv")
def takes_all_for_void(plant: Planting) -> None:
    """A new coordinator treats a proposal as void although its coordinator has not replied."""
    plant.setattr(SiteViewsMachine, "void", lambda self, proposal: proposal.free)
