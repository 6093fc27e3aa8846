"""A fixed list of moves in which a new coordinator takes over.

Three sites, and a fourth that would join.  The coordinator's proposal is accepted by the second site; the
coordinator commits it, installs it, and crashes before its Commit has left.  The second site takes over, and
must complete the proposal that it finds: the view was decided.

Spec: SiteViews!TakeOver, SiteViews!Proposals; planted bug MCSiteViews_ForgetsProposal.
"""

from __future__ import annotations

from typing import Any

from vsync.sim.environment import moves
from vsync.sim.environment.moves import Move
from vsync.sim.world import World
from vsync.types import Address

ONE, TWO, THREE, FOUR = (Address.of_site(number) for number in (1, 2, 3, 4))


def schedule(accepts: Address, other: Address) -> list[Move]:
    """The moves in which this site accepts the coordinator's proposal, and the other one does not get it."""
    return [
        moves.Bootstrap(sites=(ONE, TWO, THREE)),
        moves.StartSite(site=FOUR, contacts=(ONE,)),
        moves.Arrive(source=FOUR, destination=ONE),
        moves.Arrive(source=ONE, destination=accepts),
        moves.Arrive(source=accepts, destination=ONE),
        moves.CrashSite(site=ONE, lost=((accepts, 2), (other, 3), (FOUR, 1))),
        moves.Suspect(site=TWO, suspected=ONE),
        moves.Arrive(source=TWO, destination=THREE),
        moves.Arrive(source=THREE, destination=TWO),
        moves.Arrive(source=TWO, destination=THREE),
        moves.Arrive(source=THREE, destination=TWO),
    ]


def played(accepts: Address = TWO, other: Address = THREE) -> list[dict[str, Any]]:
    """The trace of these moves."""
    lines: list[dict[str, Any]] = []
    world = World(on_line=lines.append)
    for move in schedule(accepts, other):
        world.make(move)
    return lines


def second_views(lines: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """View 2 as each site has installed it."""
    installed = [line["variables"]["known"] for line in lines if line.get("action") == "SiteViews!Install"]
    return [view for view in installed if view["id"] == 2]


def check_takeover(accepts: Address, other: Address) -> None:
    """Assert that the new coordinator installs the same view 2 as the one that crashed."""
    views = second_views(played(accepts, other))
    assert len(views) == 2
    assert views[0] == views[1]
    assert views[0]["sites"] == ["1.1", "2.1", "3.1", "4.1"]
