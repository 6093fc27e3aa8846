"""Restart by a majority: when the stored votes of some nodes prove that the old system can never act again.

Those nodes then bootstrap a new system without waiting for the rest, which may be down or partitioned. Each announces a
``Record`` of what it has stored. A system's name begins with its *generation*, which tells which of two is the later.

There are two such proofs, and each also needs a majority of the listed voters:

- The cluster is *guarded*: its sites act only with half of the listed voters, and the missing nodes are fewer.
- The ended sites of these nodes are half of the last view that they know, and of each proposal that they have accepted
  there. So the missing nodes are no majority of any view that may be the last.

This module has the decisions; ``vsync.node.lifecycle.discovery`` takes the steps.

Spec: Lifecycle.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping

from vsync.node.lifecycle.roster import UNKNOWN, numbers_of
from vsync.node.values.frames import Hello, Record
from vsync.types import Address, NodeList, SiteView

Records = Mapping[int, Record]
"""The summaries of the nodes' stored votes, by node number. Nodes that have lost their votes are left out."""


def system_name(generation: int, attempt: str) -> str:
    """Return the name for a new run of the cluster, from its generation and the name of the proposer's attempt."""
    return f"{generation}-{attempt}"


def generation_of(system: str) -> int:
    """Return the generation in the name of a system (one run of the cluster). Later runs have greater generations.

    Returns 0 for an empty name, and for a name that release 0.1.0 has stored.
    """
    number, dash, _ = system.partition("-")
    return int(number) if dash and number.isdecimal() else 0


def records_in(hellos: Iterable[Hello]) -> dict[int, Record]:
    """Return the summaries of stored votes in these announcements, by node number.

    Only nodes that are willing to restart the cluster announce such a summary.
    """
    return {hello.number: hello.record for hello in hellos if hello.record}


def blocks(ended: Collection[Address], view: SiteView) -> bool:
    """Return whether so many voters of ``view`` have ended that the remaining ones are no majority.

    Spec: Lifecycle!Blocks.
    """
    return 2 * sum(site in ended for site in view.voters) >= len(view.voters)


def last_views(records: Records, system: str) -> list[SiteView]:
    """Return the views in which a run of the cluster may still be going on, according to the stored votes.

    These are the latest view that any of ``records`` knows for ``system``, and the proposals accepted in that view.

    Spec: Lifecycle!LastViews.
    """
    own = [record for record in records.values() if record.system == system]
    last = max((record.view.id for record in own if record.view), default=0)
    # An accepted proposal may have been committed by a missing node. If it is a view of that node alone, the node may
    # still be running in it, although these nodes block the view before.
    latest = [(record.view, *record.accepted) for record in own if record.view and record.view.id == last]
    return [view for views in latest for view in views]


def ended(records: Records, system: str) -> set[Address]:
    """Return the sites that will never vote again, according to the stored votes in ``records``.

    ``system`` names the run of the cluster to which the sites belong.

    Spec: Lifecycle!Ended.
    """
    return {
        site
        for number, record in records.items()
        # A node whose record is of another system has never started its site of this system's first view.
        for site in (record.sites if record.system == system else [Address.of_site(number)])
    }


def newest(records: Records) -> list[str]:
    """Return the names of the most recent runs of the cluster in ``records``. Several can share a generation.

    Spec: Lifecycle!Latest.
    """
    greatest = max((generation_of(record.system) for record in records.values()), default=0)
    return sorted({record.system for record in records.values() if generation_of(record.system) == greatest})


def have_ended(records: Records) -> bool:
    """Return whether the stored votes prove that the most recent runs of the cluster can never have a majority again.

    Spec: Lifecycle!HaveEnded.
    """
    # If no view of a system is known, nothing shows that it has ended. And each system of the greatest generation must
    # have ended: two bootstraps can have chosen the same generation.
    return all(
        (views := last_views(records, system)) and all(blocks(ended(records, system), view) for view in views)
        for system in newest(records)
    )


def is_guarded(records: Records) -> bool:
    """Return whether the most recent of ``records`` says that no site can act without half of the listed voters.

    If so, any majority may restart the cluster, because the absent nodes are too few to act.
    """
    # (generation, number of the view, guarded) for each node. The greatest tuple is that of the latest node.
    progress = [
        (generation_of(each.system), each.position or (each.view.id if each.view else 0), each.guarded)
        for each in records.values()
    ]
    return bool(progress) and max(progress)[-1]


def later_lists(records: Records, listed: NodeList) -> list[NodeList]:
    """Return the lists of nodes that were proposed after ``listed``, and that an absent node may have installed."""
    accepted = [view.nodes for record in records.values() for view in record.accepted if view.nodes]
    proposed = [each for record in records.values() for each in record.proposed]
    return [each for each in (*accepted, *proposed) if each.version > listed.version]


def electorates(records: Records, listed: NodeList) -> list[frozenset[int]]:
    """Return each set of voters of which a restart of the cluster needs a majority.

    There is one set for ``listed``, and one for each other list of nodes under which absent nodes might act or restart.

    Spec: Lifecycle!Lists.
    """
    # A view without a list of its own has the first list, whose nodes are numbered from 1.
    first = frozenset(range(1, max((record.founders for record in records.values()), default=0) + 1))
    views = [view for system in newest(records) for view in last_views(records, system)]
    lists = [view.nodes for view in views]
    # A list that they have only heard of is not enough: its majorities need not meet the quorums before it.
    if is_guarded(records):
        last = max(filter(None, (record.last_list for record in records.values())), default=None)
        lists = [last, *later_lists(records, last or UNKNOWN)]
    stored = [numbers_of(each, "voter") if each else first for each in lists]
    later = [numbers_of(each, "voter") for each in (listed, *later_lists(records, listed))]
    return [voters for voters in (*later, *stored) if voters]


def are_majority(records: Records, listed: NodeList) -> bool:
    """Return whether the nodes in ``records`` are a majority of the voters in each list of nodes that may be in force.

    Spec: Lifecycle!AreMajority.
    """
    # Half is not enough: the other half could continue, or restart as well.
    return all(2 * len(voters.intersection(records)) > len(voters) for voters in electorates(records, listed))


def may_restart(records: Records, listed: NodeList) -> bool:
    """Return whether the nodes in ``records`` may restart the cluster without waiting for the absent nodes.

    Spec: Lifecycle!MayRestart.
    """
    return bool(records) and are_majority(records, listed) and (is_guarded(records) or have_ended(records))


def may_have_forgotten(records: Records, listed: NodeList) -> bool:
    """Return whether a bootstrap by the nodes in ``records`` might begin with stale watermarks.

    This is the case if the latest values may have been known only to nodes that are absent or have lost their state.
    """
    # A new cluster has no records at all, and nothing to forget. One whose list has changed is not new.
    if not records:
        return bool(listed.version)
    are_half = all(2 * len(voters.intersection(records)) >= len(voters) for voters in electorates(records, listed))
    return not (may_restart(records, listed) or (are_half and have_ended(records)))


def founding_list(records: Records, listed: NodeList) -> NodeList:
    """Return the list of nodes with which a restarted cluster begins.

    The result has the nodes of ``listed``. If a later list has been proposed, the result gets a version above that
    list's, so that the proposal cannot come back.
    """
    later = later_lists(records, listed)
    # A missing node may have installed a list that was only proposed here. The new version must exceed it, or that list
    # could come back, or two different lists could have one version.
    return NodeList(version=max(later).version + 1, nodes=listed.nodes) if later else listed


def awaited(records: Records) -> set[int]:
    """Return the numbers of the absent nodes that a restart has to wait for.

    These nodes are voters of a view that may still have a majority, so they may still be running the cluster.
    """
    views = [
        view for system in newest(records) for view in last_views(records, system)
        if not is_guarded(records) and not blocks(ended(records, system), view)
    ]  # fmt: skip
    return {site.site for view in views for site in view.voters}.difference(records)


def is_superseded(system: str, hellos: Iterable[Hello]) -> bool:
    """Return whether a sender of ``hellos`` has been in a later run of the cluster than ``system``.

    Spec: Lifecycle!SupersededInv.
    """
    return any(hello.generation > generation_of(system) for hello in hellos)
