"""The memory of a site after many rounds of the same workload: it must not grow with the history.

Each round restores the initial situation: every multicast is delivered, and whoever joined has left. The memory of a
site may then depend on the present members and groups, but not on past ones.

Spec: MCAbcast!NumbersHeldInv, MCCbcastLists!RememberedInv.
"""

from __future__ import annotations

import pickle
from collections.abc import Callable, Iterator, Sequence
from typing import Any, Final, TypeAlias

from attrs import asdict, frozen

from vsync.files.locate import model_module
from vsync.types import Address, Group

DrivenSites: TypeAlias = Any
"""The class of `models.runs.driven`."""

ONE, TWO, THREE = (Address.of_site(number) for number in (1, 2, 3))
ADA, EVE = ONE.process(1), TWO.process(1)
QUIET_MS = 500

TOLERATED_BYTES = 400
"""Larger numbers take more bytes, and a site may hold a few more entries at one time than at another."""


def abcast(sites: DrivenSites, number: int) -> None:
    """A process multicasts to its group in total order: uniformly in every other round."""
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
    """A process creates a group, another joins it, and both leave."""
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
class SiteSize:
    """The pickled size of site 1 after so many rounds, in bytes: in all, and by its ``parts``."""

    rounds: int
    bytes: int
    parts: dict[str, int]

    def as_json(self) -> dict[str, Any]:
        return asdict(self)


def measured(kind: str, after: tuple[int, ...]) -> Iterator[SiteSize]:
    """Make rounds of this kind, and yield the size after each of these ascending numbers of rounds."""
    sites = model_module("models.runs.driven").DrivenSites(3)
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
        yield _size(sites, rounds)


def grows(kept: Sequence[SiteSize]) -> bool:
    """Whether a site is larger at the end than halfway, by more than the tolerance."""
    return kept[-1].bytes > kept[(len(kept) - 1) // 2].bytes + TOLERATED_BYTES


def _size(sites: DrivenSites, rounds: int) -> SiteSize:
    linked = sites.linked[ONE]
    parts = {name: len(pickle.dumps(part)) for name, part in (vars(linked) | vars(linked.site)).items()}
    del parts["site"]
    return SiteSize(rounds=rounds, bytes=len(pickle.dumps(linked)), parts=parts)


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
