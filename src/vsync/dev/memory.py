"""How much a site keeps after so many rounds of the same: it must not grow with the past.

After each round, all is as it was before: everything multicast is delivered, whoever came has gone. What a site keeps
may then depend on who is there, not on who or what ever was.

Spec: MCAbcast!NumbersHeldInv, MCCbcastLists!RememberedInv.
"""

from __future__ import annotations

import pickle
from collections.abc import Callable, Iterator, Sequence
from typing import Any, Final

from attrs import asdict, frozen

from vsync.dev.driven import DrivenSites
from vsync.types import Address, Group

ONE, TWO, THREE = (Address.of_site(number) for number in (1, 2, 3))
ADA, EVE = ONE.process(1), TWO.process(1)
QUIET_MS = 500

TOLERATED_BYTES = 400
"""Larger numbers take more bytes, and a site may note a few things more at one time than at another."""


def abcast(sites: DrivenSites, number: int) -> None:
    """A process multicasts to its group in total order: to half of the rounds, uniformly."""
    _multicast(sites, ADA, "all", "uniform" if number % 2 else "abcast")


def cbcast(sites: DrivenSites, number: int) -> None:
    """A process multicasts to its group in causal order."""
    _multicast(sites, EVE, "all", "cbcast")


def incarnation(sites: DrivenSites, number: int) -> None:
    """A site comes back, a process of it multicasts, and the site fails again."""
    who = Address.of_site(3, number + 1)
    process = who.process(1)
    sites.begin(who)
    sites.run(QUIET_MS)
    _start(sites, process)
    _multicast(sites, process, "all", "abcast")
    sites.fail(who)
    sites.run(QUIET_MS)


def group(sites: DrivenSites, number: int) -> None:
    """A process founds a group, another joins it, and both leave."""
    name = f"group {number}"
    for process in (ADA, EVE):
        _join(sites, process, name)
    _multicast(sites, EVE, name, "cbcast")
    for process in (ADA, EVE):
        _leave(sites, process, name)


ROUNDS: Final[dict[str, Callable[[DrivenSites, int], None]]] = {
    "abcasts": abcast,
    "cbcasts": cbcast,
    "incarnations": incarnation,
    "groups": group,
}


@frozen(kw_only=True)
class Kept:
    """What site 1 keeps after so many rounds, in bytes, if it were written down; ``parts`` are its parts."""

    rounds: int
    bytes: int
    parts: dict[str, int]

    def as_json(self) -> dict[str, Any]:
        return asdict(self)


def measured(kind: str, after: tuple[int, ...]) -> Iterator[Kept]:
    """Make rounds of this kind, and yield what is kept after these numbers of them, which ascend."""
    sites = DrivenSites(3)
    for process in (ADA, EVE):
        _start(sites, process)
        _join(sites, process, "all")
    if kind == "incarnations":
        sites.fail(THREE)
        sites.run(QUIET_MS)
    done = 0
    for rounds in after:
        for number in range(done + 1, rounds + 1):
            ROUNDS[kind](sites, number)
            sites.told.clear()
        done = rounds
        yield _kept(sites, rounds)


def grows(kept: Sequence[Kept]) -> bool:
    """Whether a site keeps more at the end than half-way. A few numbers more or less are no growth."""
    return kept[-1].bytes > kept[(len(kept) - 1) // 2].bytes + TOLERATED_BYTES


def _kept(sites: DrivenSites, rounds: int) -> Kept:
    linked = sites.linked[ONE]
    parts = {name: len(pickle.dumps(part)) for name, part in (vars(linked) | vars(linked.site)).items()}
    del parts["site"]
    return Kept(rounds=rounds, bytes=len(pickle.dumps(linked)), parts=parts)


def _start(sites: DrivenSites, process: Address) -> None:
    sites.ask(process, lambda site: site.start(process))


def _join(sites: DrivenSites, process: Address, name: str) -> None:
    sites.ask(process, lambda site: site.join_group(process, name, create=True))
    sites.run(QUIET_MS)


def _leave(sites: DrivenSites, process: Address, name: str) -> None:
    sites.ask(process, lambda site: site.leave_group(process, _address(sites, name)))
    sites.run(QUIET_MS)


def _multicast(sites: DrivenSites, process: Address, name: str, kind: str) -> None:
    sites.ask(process, lambda site: site.multicast(process, (_address(sites, name),), "hello", kind))
    sites.run(QUIET_MS)


def _address(sites: DrivenSites, name: str) -> Address:
    found = sites.site(ONE).lookup(name)
    assert isinstance(found, Group)
    return found.address
