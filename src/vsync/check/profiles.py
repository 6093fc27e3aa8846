"""Profiles: what each kind of system promises, and so against which guarantees a trace is checked.

Spec: VSProperties. Paper: Moser, Amir, Melliar-Smith, Agarwal, Extended Virtual Synchrony, 1994; Chockler, Keidar,
Vitenberg 2001.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

import attrs

from vsync.check.guarantees import GUARANTEES
from vsync.check.results import selected
from vsync.check.statuses import NO_NUMBERS
from vsync.check.statuses import PRIMARY as PRIMARY
from vsync.check.unused import CAUSES
from vsync.errors import InputError
from vsync.traces.format import Header

_FIFO = (
    "SelfInclusion",
    "LocalMonotonicity",
    "DeliveryIntegrity",
    "NoDuplication",
    "SenderIntegrity",
    "FIFO",
    "ReliableFIFO",
    "StrongTotalOrder",
)
_SAME_VIEW = (
    *_FIFO, "InitialViewEvent", "TransitionalSet", "SameViewDelivery", "VirtualSynchrony", "Causal", "ReliableCausal",
    "WeakTotalOrder",
)  # fmt: skip
PROFILES: Final = {
    PRIMARY: tuple(name for name, checker in GUARANTEES.items() if not checker.own and not checker.if_promised),
    "partitionable": (*_SAME_VIEW, "SendingViewDelivery", "CleanFailure", "Atomicity"),
    "same-view": _SAME_VIEW,
    "fifo": _FIFO,
}
"""The guarantees of each profile."""
NEED_NUMBERS: Final = dict.fromkeys(
    ("PrimaryComponentMembership", "AgreementOnSuccessors", "RankByAge", "StateAtJoin", "TransitionalSet"),
    NO_NUMBERS,
)
"""The guarantees that cannot be checked with inferred numbers of views, each with that reason."""


@attrs.frozen(kw_only=True)
class CheckOptions:
    """What a caller wants to have checked.

    Attributes:
        guarantees: The names of the only guarantees to check, besides `promises`.
        profile: A profile to use instead of the header's.
        promises: Further guarantees to check. They are also required to be checked.
        without: Guarantees to leave out.
        complete: Whether the logs record every crash and leave, even if the header does not say so.
        ends_early: Whether any log may lack its last events, even if its header promises no end marker.
        allowed: The causes of unused input that do not leave the trace undecided.
    """

    guarantees: tuple[str, ...] | None = None
    profile: str | None = None
    promises: tuple[str, ...] = ()
    without: tuple[str, ...] = ()
    complete: bool = False
    ends_early: bool = False
    allowed: tuple[str, ...] = ()

    def __attrs_post_init__(self) -> None:
        if self.complete and self.ends_early:
            raise InputError("logs cannot both be complete and end early: leave out one of the two options")
        for cause in self.allowed:
            if cause not in CAUSES:
                raise InputError(f"unknown cause {cause!r} of unused input: allow any of {', '.join(CAUSES)}")


@attrs.frozen(kw_only=True)
class CheckPlan:
    """The settings for checking one trace, combined from its header and the caller's options.

    `excluded` maps each guarantee that is not checked to the reason. `unpromised` are the guarantees that the system is
    not taken to promise, including those that are left out by name. A promised guarantee does not become unpromised
    merely because the caller asks only for others.
    """

    profile: str
    excluded: dict[str, str]
    one_order: bool
    """Whether ABCASTs are ordered even for processes that crash or are partitioned."""
    queues: bool
    """Whether a multicast may wait at its sender until a later view."""
    complete: bool = False
    """Whether the header or the caller says that the logs are complete."""
    unpromised: frozenset[str] = frozenset()


def plan_for(header: Header, options: CheckOptions) -> CheckPlan:
    """Combines what the header promises with what the caller requests.

    Raises InputError for an unknown profile, and for an unknown guarantee that the caller names.
    """
    profile = (options.profile or header.profile or PRIMARY).strip().lower()
    if profile not in PROFILES:
        raise InputError(
            f"unknown profile {profile!r}: choose from {', '.join(PROFILES)}, in the header or with --profile"
        )
    without = (*options.without, *(header.without or ()))
    selected([*options.without, *options.promises], None)  # raises for an unknown name, and registers a custom one
    more = {*options.promises, *(header.promises or ())}
    promised = {*PROFILES[profile], *more, *(header.guarantees or ()), *(options.guarantees or ())}
    one_order = profile != PRIMARY and "StrongTotalOrder" in promised
    excluded = _because(f"the profile {profile} does not promise it", {*PROFILES[PRIMARY]} - promised)
    excluded |= _because("it is left out by name", without)
    excluded |= selected(options.guarantees, header.guarantees, more)
    for name in {*options.promises} - {*without}:
        excluded.pop(name, None)
    claimed = promised if header.guarantees is None else {*header.guarantees, *more}
    return CheckPlan(
        profile=profile,
        excluded=excluded,
        one_order=one_order,
        queues="SendingViewDelivery" not in promised,
        complete=bool(options.complete or header.complete),
        unpromised=frozenset(GUARANTEES.keys() - claimed).union(without),
    )


def with_options(header: Header, options: CheckOptions) -> Header:
    """Returns a copy of `header` that includes the profile and the added or omitted guarantees of `options`."""
    profile = options.profile or header.profile
    usual = PROFILES[plan_for(header, options).profile]
    more = (name for name in options.guarantees or () if name not in usual)
    return attrs.evolve(
        header,
        profile=profile,
        promises=tuple(dict.fromkeys((*(header.promises or ()), *more, *options.promises))) or None,
        without=tuple(dict.fromkeys((*(header.without or ()), *options.without))) or None,
    )


def _because(reason: str, names: Iterable[str]) -> dict[str, str]:
    return dict.fromkeys(sorted(names), reason)
