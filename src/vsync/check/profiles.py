"""Profiles: what kinds of systems promise, and so by which guarantees a trace is judged.

Spec: VSProperties. Paper: Moser, Amir, Melliar-Smith, Agarwal, Extended Virtual Synchrony, 1994; Chockler, Keidar,
Vitenberg 2001.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

import attrs

from vsync.check.guarantees import GUARANTEES
from vsync.check.results import selected
from vsync.errors import InputError
from vsync.traces.format import Header

PRIMARY: Final = "primary"
_FIFO = (
    "SelfInclusion",
    "LocalMonotonicity",
    "DeliveryIntegrity",
    "NoDuplication",
    "SenderIntegrity",
    "FIFO",
    "ReliableFIFO",
)
_SAME_VIEW = (
    *_FIFO, "InitialViewEvent", "TransitionalSet", "SameViewDelivery", "VirtualSynchrony", "Causal", "ReliableCausal",
    "WeakTotalOrder", "StrongTotalOrder",
)  # fmt: skip
PROFILES: Final = {
    PRIMARY: tuple(name for name, checker in GUARANTEES.items() if not checker.own and not checker.if_promised),
    "partitionable": (*_SAME_VIEW, "SendingViewDelivery", "CleanFailure", "Atomicity"),
    "same-view": _SAME_VIEW,
    "fifo": _FIFO,
}
"""The guarantees of each profile."""


@attrs.frozen(kw_only=True)
class Terms:
    """What a caller asks for: only some ``guarantees``; a ``profile``; more guarantees than that has, or fewer."""

    guarantees: tuple[str, ...] | None = None
    profile: str | None = None
    promises: tuple[str, ...] = ()
    without: tuple[str, ...] = ()


@attrs.frozen(kw_only=True)
class Promise:
    """What a trace is judged by. ``excluded`` are the other guarantees, each with the reason."""

    profile: str
    excluded: dict[str, str]
    one_order: bool
    """Whether the order of ABCASTs holds for whoever delivers them."""
    queues: bool
    """Whether a multicast may wait at its sender until a later view."""


def promise_of(header: Header, terms: Terms) -> Promise:
    """Puts together what the header promises and what the caller asks. Raises InputError for an unknown name."""
    profile = (terms.profile or header.profile or PRIMARY).strip().lower()
    if profile not in PROFILES:
        raise InputError(
            f"expected one of the profiles {', '.join(PROFILES)}, but came {profile!r}: correct it, or give --profile"
        )
    without = (*terms.without, *(header.without or ()))
    selected([*without, *terms.promises], None)
    more = {*terms.promises, *(header.promises or ())}
    promised = {*PROFILES[profile], *more, *(header.guarantees or ()), *(terms.guarantees or ())}
    one_order = profile != PRIMARY and "StrongTotalOrder" in promised
    excluded = _because(f"the profile {profile} does not promise it", {*PROFILES[PRIMARY]} - promised)
    excluded |= _because("it is left out by name", without)
    excluded |= selected(terms.guarantees, header.guarantees, more)
    for name in {*terms.promises} - {*without}:
        excluded.pop(name, None)
    return Promise(
        profile=profile, excluded=excluded, one_order=one_order, queues="SendingViewDelivery" not in promised
    )


def _because(reason: str, names: Iterable[str]) -> dict[str, str]:
    return dict.fromkeys(sorted(names), reason)
