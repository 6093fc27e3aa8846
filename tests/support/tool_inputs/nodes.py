"""The decisions of `GivingWay` and `Replacement`, on all small inputs."""

from itertools import combinations, combinations_with_replacement, product
from random import Random

from support.lifecycle import address, listing, member
from support.tool_inputs.machines import some
from vsync.node.lifecycle.giving_way import CONFIRMATIONS, GivingWay, Health
from vsync.node.operations import kept_directories
from vsync.node.values.watermark_names import HAS_HELD_AGAIN, HAS_HELD_NOTHING, REMOVED_NODE
from vsync.types import ListedNode, NodeList


def subsets(values) -> list[tuple]:
    return [each for size in range(len(values) + 1) for each in combinations(values, size)]


def giving_way(random: Random):
    """All clusters of three nodes, and some of four and five."""
    three = (1, 2, 3)
    cases = [*product([three], subsets([*combinations(three, 2)]), subsets(three), subsets(three))]
    for nodes in [(1, 2, 3, 4), (1, 2, 3, 4, 5)] * 30:
        cases.append((nodes, some(random, combinations(nodes, 2), 0.2), some(random, nodes), some(random, nodes, 0.5)))
    for nodes, broken, fit, view in cases:
        if set(broken).isdisjoint(combinations(view, 2)):
            ways = _at_rest(nodes, broken, fit, view)
            arguments = {"nodes": len(nodes), "broken": broken, "fit": fit, "view": view}
            state = {"choice": [way.links.choice if way.links else () for way in ways.values()]}
            yield "GivingWay!Choose", arguments, state, state
            yield "GivingWay!GiveWay", arguments | {"due": [n for n in nodes if ways[n].is_due]}, state, state


def _at_rest(nodes, broken, fit, view) -> dict[int, GivingWay]:
    """The links, the choices and the obstacles each take one round of announcements."""
    ways, listed = {n: GivingWay(1, 10) for n in nodes}, listing(0, "v" * len(nodes))
    view_serves = 2 * len({*view} & {*fit}) > len(nodes)
    for _ in range(3 + CONFIRMATIONS):
        hellos = {n: member(n, view=int(n in view), links=ways[n].links) for n in nodes}
        for n in nodes:
            unreached = tuple(m for m in nodes if (m, n) in broken or (n, m) in broken)
            heard = {m: hellos[m] for m in nodes if m != n and m not in unreached}
            health = Health(unreached=unreached, lacks_member=n not in fit)
            ways[n].tick(hellos[n], heard, listed, health, serves=view_serves and n in view)
    return ways


def replacement(random: Random):
    """All clusters that have listed up to six nodes, but for the names. A node is given by the sets that it is in."""
    kinds = ["voters", "voters served", "voters served copies", "removed", "removed served"]
    for nodes in (each for size in range(2, 7) for each in combinations_with_replacement(kinds, size)):
        names = ("voters", "removed", "served", "copies")
        state = {name: [n for n, kind in enumerate(nodes, 1) if name in kind] for name in names}
        voters, removed, served, copies = state.values()
        if voters and removed:
            added = {*some(random, served), *({*voters} - {*served})}
            listed = [ListedNode(number=n, address=address(n), machine="host", added=int(n in added)) for n in voters]
            reported = [*map(address, served)] if copies else []  # only a running member reports the holders
            service = kept_directories._service_nodes(
                NodeList(version=1, nodes=tuple(listed)), [*map(address, copies)], reported, ()
            )
            marks = {REMOVED_NODE + address(n): HAS_HELD_AGAIN if n in served else HAS_HELD_NOTHING for n in removed}
            reason = kept_directories._shortage({"s": service}, {"watermarks": marks})
            yield "Replacement!MustKeep", {"does": bool(reason)}, state, state
