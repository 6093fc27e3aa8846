"""The models whose paths the state machines follow.

Spec: `spec/checks/paths/Paths*.tla`.
"""

from __future__ import annotations

import tempfile
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

from attrs import frozen

from vsync.errors import EngineError
from vsync.files.locate import module_folders, spec_file
from vsync.modelcheck.tla.values import Value
from vsync.modelcheck.tlc.tlc import TlcVerdict, run_tlc
from vsync.protocols.abcast import AbcastMachine
from vsync.protocols.cbcast_lists import CbcastListsMachine
from vsync.protocols.flush import FlushMachine
from vsync.protocols.gbcast import GbcastMachine
from vsync.protocols.site_views import SiteViewsMachine
from vsync_dev.paths.flush import Bounds, FlushHarness
from vsync_dev.paths.gbcast import GbcastHarness, LargeGbcastHarness
from vsync_dev.paths.graph import Graph, read_graph
from vsync_dev.paths.harness import Harness
from vsync_dev.paths.lists import AbcastHarness, ListsHarness, held_once
from vsync_dev.paths.site_views import SiteViewsHarness


def _unchanged(value: Value) -> Value:
    return value


@frozen(kw_only=True)
class PathModel:
    """A model for paths: its configuration in `spec/`, what it checks, and its harness.

    `machine` is the class of the state machines; `as_held` converts a value of the specification to the form that they
    keep.
    """

    name: str
    module: str
    checks: str
    note: str
    machine: type
    harness: Callable[[], Harness]
    as_held: Callable[[Value], Value] = _unchanged

    def graph(self) -> Graph:
        """Returns the state graph that TLC finds. Raises EngineError if TLC fails or finds a violation."""
        with tempfile.TemporaryDirectory(prefix="vsync-paths-") as scratch:
            dump = Path(scratch) / "graph.dot"
            result = run_tlc(
                spec_file(f"{self.module}.tla"),
                spec_file(f"{self.name}.cfg"),
                library=module_folders(),
                options=("-dump", "dot", str(dump)),
                brief=True,
            )
            if result.verdict is not TlcVerdict.HOLDS:
                raise EngineError(f"the model {self.name} does not hold ({result.message}): correct the module")
            return read_graph(dump, self.as_held)


def _model(checks: str, variant: str, **fields: Any) -> PathModel:
    return PathModel(name=f"Paths{checks}{variant}", module=f"Paths{checks}", checks=checks, **fields)


def _flush(variant: str, note: str, processes: int, *, initial: int, multicasts: int) -> PathModel:
    bounds = Bounds(processes=processes, initial=initial, senders=("p1",), multicasts=multicasts)
    return _model("Flush", variant, note=note, machine=FlushMachine, harness=partial(FlushHarness, bounds))


def _site_views(variant: str, note: str, sites: str, initial: int, **clients: str) -> PathModel:
    harness = partial(SiteViewsHarness, tuple(sites.split()), initial, clients)
    return _model("SiteViews", variant, note=note, machine=SiteViewsMachine, harness=harness)


def _multicasts(
    harness: type[ListsHarness],
    variant: str,
    note: str,
    members: int,
    multicasts: int,
    *,
    senders: str = "p1 p2",
    lists: tuple[str, ...] = ("p1 p2",),
    kinds: str,
    acknowledging: bool = False,
    as_held: Callable[[Value], Value] = _unchanged,
) -> PathModel:
    """A model in which each sender makes some multicasts, of the given kinds and to the given lists."""
    bounds = Bounds(
        processes=members,
        initial=members,
        senders=tuple(senders.split()),
        multicasts=multicasts,
        lists=tuple(frozenset(list_.split()) for list_ in lists),
        kinds=tuple(kinds.split()),
        acknowledging=acknowledging,
    )
    checks, machine = _OF_HARNESS[harness]
    return _model(checks, variant, note=note, machine=machine, harness=partial(harness, bounds), as_held=as_held)


_OF_HARNESS: dict[type[ListsHarness], tuple[str, type]] = {
    ListsHarness: ("CbcastLists", CbcastListsMachine),
    AbcastHarness: ("Abcast", AbcastMachine),
    GbcastHarness: ("Gbcast", GbcastMachine),
    LargeGbcastHarness: ("Gbcast", GbcastMachine),
}

MODELS = {
    model.name: model
    for model in (
        _flush("", "3 initial members, 2 views, 1 multicast, 1 crash, 1 wrong suspicion", 3, initial=3, multicasts=1),
        _flush(
            "Small", "2 initial members, 2 views, 1 multicast, 1 crash, 1 wrong suspicion", 2, initial=2, multicasts=1
        ),
        _flush("Views", "1 initial member and 2 joiners, 3 views", 3, initial=1, multicasts=0),
        _multicasts(
            ListsHarness, "", "3 members, 2 lists, 2 multicasts", 3, 2, lists=("p1 p2 p3", "p2 p3"), kinds="cbcast"
        ),
        _multicasts(
            ListsHarness,
            "Stable",
            "2 members, 2 lists, 1 multicast, acknowledged, 2 views, 1 crash",
            2,
            1,
            lists=("p1 p2", "p2"),
            kinds="cbcast",
            acknowledging=True,
        ),
        _multicasts(
            AbcastHarness, "", "2 members, 2 multicasts, each a CBCAST or an ABCAST", 2, 2, kinds="cbcast abcast"
        ),
        _multicasts(
            AbcastHarness,
            "Uniform",
            "3 members, 2 lists, 1 uniform ABCAST",
            3,
            1,
            senders="p1",
            lists=("p1 p2", "p1 p2 p3"),
            kinds="uniform",
        ),
        _multicasts(
            AbcastHarness,
            "Lists",
            "2 members, 2 multicasts of the oldest to 2 lists, each a CBCAST or an ABCAST",
            2,
            2,
            senders="p1",
            lists=("p1 p2", "p2"),
            kinds="cbcast abcast",
        ),
        _multicasts(
            AbcastHarness, "Crash", "2 members, 2 ABCASTs, the oldest may crash, 2 views", 2, 2, kinds="abcast"
        ),
        _multicasts(
            AbcastHarness,
            "Survivors",
            "3 members, 1 ABCAST of the oldest to both others, who complete it if it crashes, 2 views",
            3,
            1,
            senders="p1",
            lists=("p2 p3",),
            kinds="abcast",
            as_held=held_once,
        ),
        _multicasts(
            GbcastHarness, "", "2 members, 2 multicasts, each a CBCAST or a GBCAST", 2, 2, kinds="gbcast cbcast"
        ),
        _multicasts(
            GbcastHarness,
            "Abcast",
            "2 members, 2 multicasts, each an ABCAST or a GBCAST",
            2,
            2,
            kinds="gbcast abcast",
            as_held=held_once,
        ),
        _multicasts(
            GbcastHarness,
            "Crash",
            "2 members, 2 multicasts, each a CBCAST or a GBCAST, the oldest may crash, 2 views",
            2,
            2,
            kinds="gbcast cbcast",
        ),
        _multicasts(
            LargeGbcastHarness,
            "Large",
            "3 members of which the first gathers; 2 multicasts of the others to each other, ABCASTs or GBCASTs",
            3,
            2,
            senders="p2 p3",
            lists=("p2 p3",),
            kinds="gbcast abcast",
            as_held=held_once,
        ),
        _site_views("", "3 sites, any suspects any once, wrongly", "s1 s2 s3", 3, x="s3"),
        _site_views("Blocks", "3 sites, the oldest suspects both others", "s1 s2 s3", 3, x="s3"),
        _site_views("Returns", "3 sites, the oldest suspects another, and trusts it again", "s1 s2 s3", 3, x="s3"),
        _site_views("Join", "2 sites, a third joins, one crash", "s1 s2 s4", 2, x="s2"),
        _site_views("Group", "2 sites, a process starts and stops, another starts", "s1 s2", 2, x="s2", y="s1"),
    )
}
