"""Restart by a majority: when the stored votes of some nodes prove that the old system can never act again.

Those nodes then bootstrap a new system without waiting for the rest, which may be down or partitioned. Each announces a
``Record`` of what it has stored. A system's name begins with its *generation*, which tells which of two is the later.

This module has the decisions; ``vsync.node.lifecycle.discovery`` takes the steps.

Spec: Lifecycle.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping

from vsync.node.lifecycle.roster import UNKNOWN, numbers_of
from vsync.node.values.frames import Hello, Record, Remembered
from vsync.types import INCARNATION_MAX, Address, NodeList, SiteView

Records = Mapping[int, Record]
"""The records of the nodes that count, by node number."""


def system_name(generation: int, attempt: str) -> str:
    """Return the name of the system that this attempt proposes."""
    return f"{generation}-{attempt}"


def generation_of(system: str) -> int:
    """Return the generation of a system; 0 if there is none, or an older release has named it."""
    number, dash, _ = system.partition("-")
    return int(number) if dash and number.isdecimal() else 0


def records_in(hellos: Iterable[Hello]) -> dict[int, Record]:
    """Return the records that these nodes announce."""
    return {hello.number: hello.record for hello in hellos if hello.record}


def blocks(ended: Collection[Address], view: SiteView) -> bool:
    """Whether these sites meet every majority of the view.  Spec: Lifecycle!Blocks."""
    return 2 * sum(site in ended for site in view.voters) >= len(view.voters)


def last_views(records: Records, system: str) -> list[SiteView]:
    """Return the views that may be the last one of a system.  Spec: Lifecycle!LastViews."""
    own = [record for record in records.values() if record.system == system]
    last = max((record.view.id for record in own if record.view), default=0)
    latest = [(record.view, *record.accepted) for record in own if record.view and record.view.id == last]
    return [view for views in latest for view in views]


def ended(records: Records, system: str) -> set[Address]:
    """Return the sites of a system that never vote again.  Spec: Lifecycle!Ended."""
    return {
        site
        for number, record in records.items()
        for site in (record.sites if record.system == system else [Address.of_site(number)])
    }


def newest(records: Records) -> list[str]:
    """Return the systems of the greatest generation.  Spec: Lifecycle!Latest."""
    greatest = max((generation_of(record.system) for record in records.values()), default=0)
    return sorted({record.system for record in records.values() if generation_of(record.system) == greatest})


def have_ended(records: Records) -> bool:
    """Whether the latest systems can never act again.  Spec: Lifecycle!HaveEnded."""
    return all(
        (views := last_views(records, system)) and all(blocks(ended(records, system), view) for view in views)
        for system in newest(records)
    )


def is_guarded(records: Records) -> bool:
    """Whether the latest of these nodes knows that no site acts without half of the listed voters."""
    progress = [
        (generation_of(each.system), each.position or (each.view.id if each.view else 0), each.guarded)
        for each in records.values()
    ]
    return bool(progress) and max(progress)[-1]


def later_lists(records: Records, listed: NodeList) -> list[NodeList]:
    """Return the lists after this one that a missing node may have installed."""
    accepted = [view.nodes for record in records.values() for view in record.accepted if view.nodes]
    proposed = [each for record in records.values() for each in record.proposed]
    return [each for each in (*accepted, *proposed) if each.version > listed.version]


def electorates(records: Records, listed: NodeList) -> list[frozenset[int]]:
    """Return the voters of this list, and of each list that may be the last one.  Spec: Lifecycle!Lists."""
    first = frozenset(range(1, max((record.founders for record in records.values()), default=0) + 1))
    views = [view for system in newest(records) for view in last_views(records, system)]
    lists = [view.nodes for view in views]
    if is_guarded(records):  # a list that they have only heard of need not meet any that they have voted in
        last = max(filter(None, (record.last_list for record in records.values())), default=None)
        lists = [last, *later_lists(records, last or UNKNOWN)]
    stored = [numbers_of(each, "voter") if each else first for each in lists]
    later = [numbers_of(each, "voter") for each in (listed, *later_lists(records, listed))]
    return [voters for voters in (*later, *stored) if voters]


def are_majority(records: Records, listed: NodeList) -> bool:
    """Whether these nodes are a majority of each of those.  Spec: Lifecycle!AreMajority."""
    return all(2 * len(voters.intersection(records)) > len(voters) for voters in electorates(records, listed))


def may_restart(records: Records, listed: NodeList) -> bool:
    """Whether the nodes with these records may restart the cluster.  Spec: Lifecycle!MayRestart."""
    return bool(records) and are_majority(records, listed) and (is_guarded(records) or have_ended(records))


def may_have_forgotten(records: Records, listed: NodeList) -> bool:
    """Whether only nodes without a record may have known the latest watermarks. A new cluster has no records at all."""
    if not records:
        return bool(listed.version)
    are_half = all(2 * len(voters.intersection(records)) >= len(voters) for voters in electorates(records, listed))
    return not (may_restart(records, listed) or (are_half and have_ended(records)))


def founding_list(records: Records, listed: NodeList) -> NodeList:
    """Return the list for a new system. It supersedes one that was only proposed, which a missing node may have."""
    later = later_lists(records, listed)
    return NodeList(version=max(later).version + 1, nodes=listed.nodes) if later else listed


def awaited(records: Records) -> set[int]:
    """Return the other nodes of the views that these records do not block. Those may have continued."""
    views = [
        view for system in newest(records) for view in last_views(records, system)
        if not is_guarded(records) and not blocks(ended(records, system), view)
    ]  # fmt: skip
    return {site.site for view in views for site in view.voters}.difference(records)


def is_superseded(system: str, hellos: Iterable[Hello]) -> bool:
    """Whether one of these nodes has been in a later system.  Spec: Lifecycle!SupersededInv."""
    return any(hello.generation > generation_of(system) for hello in hellos)


def dismissal(own: Hello, hellos: Iterable[Hello]) -> Remembered | None:
    """Return what ends a site of a superseded system, also in a release without generations: a view without it."""
    for hello in hellos:
        if own.incarnation and hello.incarnation and is_superseded(hello.system, [own]):
            return Remembered(hello.system, (), SiteView(id=INCARNATION_MAX, sites=(Address.of_site(own.number),)))
    return None
