"""The models whose paths the state machines follow.

Spec: `spec/paths/Paths*.tla`.
"""

from __future__ import annotations

import tempfile
from collections.abc import Callable
from pathlib import Path

from attrs import frozen

from vsync.dev.paths.flush import Bounds, FlushStage
from vsync.dev.paths.gbcast import GbcastStage, LargeGbcastStage
from vsync.dev.paths.graph import Graph, read_graph
from vsync.dev.paths.lists import AbcastStage, ListsStage, held_once
from vsync.dev.paths.site_views import SiteViewsStage
from vsync.dev.paths.stage import Stage
from vsync.dev.paths.values import Value
from vsync.engines.tlc import Verdict, run_tlc
from vsync.errors import EngineError
from vsync.locate import module_folders, spec_file
from vsync.protocols.abcast import AbcastMachine
from vsync.protocols.cbcast_lists import CbcastListsMachine
from vsync.protocols.flush import FlushMachine
from vsync.protocols.gbcast import GbcastMachine
from vsync.protocols.site_views import SiteViewsMachine


def _unchanged(value: Value) -> Value:
    return value


@frozen(kw_only=True)
class PathModel:
    """A model for paths: its configuration in `spec/`, what it checks, and its stage.

    `machine` is the class of the state machines; `as_held` converts a value of the specification to the form that they
    keep.
    """

    name: str
    module: str
    checks: str
    note: str
    machine: type
    stage: Callable[[], Stage]
    as_held: Callable[[Value], Value] = _unchanged

    def graph(self, timeout_seconds: float | None = None) -> Graph:
        """Returns the state graph that TLC finds. Raises EngineError if TLC fails or finds a violation."""
        with tempfile.TemporaryDirectory(prefix="vsync-paths-") as scratch:
            dump = Path(scratch) / "graph.dot"
            result = run_tlc(
                spec_file(f"{self.module}.tla"),
                spec_file(f"{self.name}.cfg"),
                library=module_folders(),
                timeout_seconds=timeout_seconds,
                dump=dump,
                brief=True,
            )
            if result.verdict is not Verdict.HOLDS:
                raise EngineError(f"the model {self.name} does not hold ({result.message}): correct the module")
            return read_graph(dump, self.as_held)


def _factory(stage: type[FlushStage], bounds: Bounds) -> Callable[[], Stage]:
    return lambda: stage(bounds)


def _multicasts(
    stage: type[ListsStage],
    variant: str,
    note: str,
    members: int,
    multicasts: int,
    *,
    talkers: str = "p1 p2",
    lists: tuple[str, ...] = ("p1 p2",),
    kinds: str,
    acknowledging: bool = False,
    as_held: Callable[[Value], Value] = _unchanged,
) -> PathModel:
    """A model in which each sender makes some multicasts, of the given kinds and to the given lists."""
    bounds = Bounds(
        processes=members,
        founders=members,
        talkers=tuple(talkers.split()),
        multicasts=multicasts,
        lists=tuple(frozenset(list_.split()) for list_ in lists),
        kinds=tuple(kinds.split()),
        acknowledging=acknowledging,
    )
    checks, machine = _OF_STAGE[stage]
    return PathModel(
        name=f"Paths{checks}{variant}",
        module=f"Paths{checks}",
        checks=checks,
        note=note,
        machine=machine,
        stage=_factory(stage, bounds),
        as_held=as_held,
    )


_OF_STAGE: dict[type[ListsStage], tuple[str, type]] = {
    ListsStage: ("CbcastLists", CbcastListsMachine),
    AbcastStage: ("Abcast", AbcastMachine),
    GbcastStage: ("Gbcast", GbcastMachine),
    LargeGbcastStage: ("Gbcast", GbcastMachine),
}

MODELS = {
    model.name: model
    for model in (
        PathModel(
            name="PathsFlush",
            module="PathsFlush",
            checks="Flush",
            note="3 initial members, 2 views, 1 multicast, 1 crash, 1 wrong suspicion",
            machine=FlushMachine,
            stage=_factory(FlushStage, Bounds(processes=3, founders=3, talkers=("p1",), multicasts=1)),
        ),
        PathModel(
            name="PathsFlushSmall",
            module="PathsFlush",
            checks="Flush",
            note="2 initial members, 2 views, 1 multicast, 1 crash, 1 wrong suspicion",
            machine=FlushMachine,
            stage=_factory(FlushStage, Bounds(processes=2, founders=2, talkers=("p1",), multicasts=1)),
        ),
        PathModel(
            name="PathsFlushViews",
            module="PathsFlush",
            checks="Flush",
            note="1 initial member and 2 joiners, 3 views",
            machine=FlushMachine,
            stage=_factory(FlushStage, Bounds(processes=3, founders=1, talkers=("p1",), multicasts=0)),
        ),
        _multicasts(
            ListsStage, "", "3 members, 2 lists, 2 multicasts", 3, 2, lists=("p1 p2 p3", "p2 p3"), kinds="cbcast"
        ),
        _multicasts(
            ListsStage,
            "Stable",
            "2 members, 2 lists, 1 multicast, acknowledged, 2 views, 1 crash",
            2,
            1,
            lists=("p1 p2", "p2"),
            kinds="cbcast",
            acknowledging=True,
        ),
        _multicasts(
            AbcastStage, "", "2 members, 2 multicasts, each a CBCAST or an ABCAST", 2, 2, kinds="cbcast abcast"
        ),
        _multicasts(
            AbcastStage,
            "Uniform",
            "3 members, 2 lists, 1 uniform ABCAST",
            3,
            1,
            talkers="p1",
            lists=("p1 p2", "p1 p2 p3"),
            kinds="uniform",
        ),
        _multicasts(
            AbcastStage,
            "Lists",
            "2 members, 2 multicasts of the oldest to 2 lists, each a CBCAST or an ABCAST",
            2,
            2,
            talkers="p1",
            lists=("p1 p2", "p2"),
            kinds="cbcast abcast",
        ),
        _multicasts(AbcastStage, "Crash", "2 members, 2 ABCASTs, the oldest may crash, 2 views", 2, 2, kinds="abcast"),
        _multicasts(
            AbcastStage,
            "Survivors",
            "3 members, 1 ABCAST of the oldest to both others, who complete it if it crashes, 2 views",
            3,
            1,
            talkers="p1",
            lists=("p2 p3",),
            kinds="abcast",
            as_held=held_once,
        ),
        _multicasts(GbcastStage, "", "2 members, 2 multicasts, each a CBCAST or a GBCAST", 2, 2, kinds="gbcast cbcast"),
        _multicasts(
            GbcastStage,
            "Abcast",
            "2 members, 2 multicasts, each an ABCAST or a GBCAST",
            2,
            2,
            kinds="gbcast abcast",
            as_held=held_once,
        ),
        _multicasts(
            GbcastStage,
            "Crash",
            "2 members, 2 multicasts, each a CBCAST or a GBCAST, the oldest may crash, 2 views",
            2,
            2,
            kinds="gbcast cbcast",
        ),
        _multicasts(
            LargeGbcastStage,
            "Large",
            "3 members of which the first gathers; 2 multicasts of the others to each other, ABCASTs or GBCASTs",
            3,
            2,
            talkers="p2 p3",
            lists=("p2 p3",),
            kinds="gbcast abcast",
            as_held=held_once,
        ),
        PathModel(
            name="PathsSiteViews",
            module="PathsSiteViews",
            checks="SiteViews",
            note="3 sites, any suspects any once, wrongly",
            machine=SiteViewsMachine,
            stage=lambda: SiteViewsStage(("s1", "s2", "s3"), 3, {"x": "s3"}),
        ),
        PathModel(
            name="PathsSiteViewsBlocks",
            module="PathsSiteViews",
            checks="SiteViews",
            note="3 sites, the oldest suspects both others",
            machine=SiteViewsMachine,
            stage=lambda: SiteViewsStage(("s1", "s2", "s3"), 3, {"x": "s3"}),
        ),
        PathModel(
            name="PathsSiteViewsReturns",
            module="PathsSiteViews",
            checks="SiteViews",
            note="3 sites, the oldest suspects another, and trusts it again",
            machine=SiteViewsMachine,
            stage=lambda: SiteViewsStage(("s1", "s2", "s3"), 3, {"x": "s3"}),
        ),
        PathModel(
            name="PathsSiteViewsJoin",
            module="PathsSiteViews",
            checks="SiteViews",
            note="2 sites, a third joins, one crash",
            machine=SiteViewsMachine,
            stage=lambda: SiteViewsStage(("s1", "s2", "s4"), 2, {"x": "s2"}),
        ),
        PathModel(
            name="PathsSiteViewsGroup",
            module="PathsSiteViews",
            checks="SiteViews",
            note="2 sites, a process starts and stops, another starts",
            machine=SiteViewsMachine,
            stage=lambda: SiteViewsStage(("s1", "s2"), 2, {"x": "s2", "y": "s1"}),
        ),
    )
}
