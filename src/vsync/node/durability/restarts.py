"""Decides how a logged service restarts after all its members have failed: from which log, and with which number.

Members that find no group wait in a *lobby*, a group of their own, and show each other how far their logs go. Normally
the watermark decides. A log that reaches the watermark has every acknowledged update, and a log that falls short
restarts the group only if an operator says so. If the watermarks themselves may be lost, the decision rests on
comparing enough logs.

Spec: DurabilityDecisions (Whether a log suffices; Starts and eras).
Paper: Birman and Joseph 1987, sections 3.6 and 3.8; Skeen 1985.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from attrs import frozen
from msgspec.structs import replace

from vsync.node.durability.holders import Listing, is_majority
from vsync.node.durability.marks import Known, Mark, position, reaches, restarted
from vsync.node.values.eras import clock_of, next_era

# Why a restart has to wait, in the words that an operator is shown.
BEHIND: Final = "the group has gone farther than any of these logs"
SHORT: Final = "the latest log may lack its end, because its file SERVICE.log.sqlite-progress is missing or damaged"
UNRECORDED: Final = "the watermarks may be lost, and no log shows which of the present nodes have run the service"

Marks = Mapping[str, Mark]
"""How far the log of each waiting member goes, by the address of the member's node."""


@frozen(kw_only=True)
class Survey:
    """All that a member knows when it decides whether its service may restart: the logs, watermarks and nodes."""

    marks: Marks  # how far each member's log goes, by node
    known: Known  # the watermarks of the service
    listing: Listing  # the list of nodes
    running: frozenset[str] = frozenset()  # the nodes that are up, with or without a member
    waited: bool = False  # whether the members of the running nodes have had some time to arrive
    forced: bool = False  # whether an operator lets exactly these members restart
    clock: int = 0  # the wall clock, in microseconds

    def as_json(self) -> dict[str, Any]:
        """Return this object as JSON, in the form that the TLA+ specification uses."""
        return {
            "marks": {node: mark.as_json() for node, mark in self.marks.items()},
            "known": self.known.as_json(),
            "list": self.listing.as_json(),
            "running": sorted(self.running),
            "waited": self.waited,
            "forced": self.forced,
            "clock": clock_of(self.clock),
        }


@frozen
class RestartVerdict:
    """The decision about restarting a service: which node does it, or else why the restart has to wait."""

    first: str = ""  # the node that restarts the group; empty if none may
    missing: frozenset[str] = frozenset()  # the absent nodes that it waits for
    doubt: str = ""  # why the logs that are here may be behind; empty if there is no such reason


# -- Whether a log suffices -------------------------------------------------------------------------


def verdict_on(survey: Survey) -> RestartVerdict:
    """Decide which node restarts the service from its log, or why the restart has to wait.

    Spec: DurabilityDecisions!Restarts.
    """
    marks = usable(survey)
    if survey.forced:
        # A log of another history is better than none, if the operator insists.
        return RestartVerdict(farthest_of(marks if best_of(marks).starts else survey.marks))
    if survey.known.is_trusted:
        return by_the_watermark(marks, survey)
    return by_the_logs(marks, survey.known, survey.listing)


def by_the_watermark(marks: Marks, survey: Survey) -> RestartVerdict:
    """Decide which node restarts the service, in the normal case that the watermarks are reliable.

    One complete log that goes as far as the view watermark is enough.
    """
    missing = missing_from(marks, survey.listing)
    reaching = [mark for mark in marks.values() if reaches(mark, survey.known)]
    # An update may have been acknowledged in a view that none of these logs has.
    if not reaching:
        return RestartVerdict(missing=missing, doubt=BEHIND)
    # A log that has lost its end may still reach the last view, but lack updates that were acknowledged in it.
    if all(mark.may_be_short for mark in reaching):
        return RestartVerdict(missing=missing, doubt=SHORT)
    if awaited(marks, survey):
        return RestartVerdict(missing=missing)
    return RestartVerdict(last_to_fail(marks, survey.listing))


def awaited(marks: Marks, survey: Survey) -> frozenset[str]:
    """Return the absent nodes that a restart should wait for, although a log at hand reaches the watermark.

    Their logs could show that the best log at hand comes from an older copy of a disk.
    """
    best, listing, undamaged = best_of(marks), survey.listing, undamaged_of(survey.marks)
    counted = listing.counted(best) or listing.expected(marks)
    if listing.strict and len(undamaged) < len(marks) and not is_majority(undamaged, counted):
        # Damage to the last write of a log looks like a write that the power failure has torn.
        worth_it = counted
    # A majority of the nodes with a log is present, and the members of running nodes have had time to come.
    elif survey.waited and is_majority(marks, counted):
        return frozenset()
    else:
        worth_it = survey.running
    missing = missing_from(marks, listing)
    return missing & worth_it if best.nodes else missing  # after a restore, any node may have the best log


def by_the_logs(marks: Marks, known: Known, listing: Listing) -> RestartVerdict:
    """Decide from the logs alone which node restarts the service, because the watermarks are lost or may be stale.

    Spec: DurabilityDecisions!SufficesByTheLogs.
    """
    best, first = best_of(marks), last_to_fail(marks, listing)
    # Without a watermark, only the members of the last logged view can tell whether a later view followed it.
    if missing := missing_from(marks, listing):
        return RestartVerdict(missing=missing)
    if not reaches(best, known):
        return RestartVerdict(doubt=BEHIND)
    holders = listing.counted(best) if listing.strict else frozenset()
    if is_new(marks, known):
        missing = holders.difference(marks)
        return RestartVerdict(missing=missing) if missing else RestartVerdict(first)
    # An empty log proves nothing: its node may have got farther, and then lost its disk.
    intact = {node for node, mark in marks.items() if mark.starts and not mark.may_be_short}
    if holders:
        sure = sure_holders(marks, listing)
        if not sure and listing.version == 0 and intact >= holders:  # no view is covered yet, or the logs are older
            sure = holders
        if not sure:
            return RestartVerdict(missing=holders.difference(marks), doubt=UNRECORDED)
        # Each acknowledged update is at half of the nodes with a copy of the log. Any node without an intact log may
        # have become such a node since.
        is_witnessed = is_majority(intact, sure | (listing.expected(marks) - intact))
    else:
        # An acknowledged update may be at just one member of the last view.
        is_witnessed = best.starts > 0 and intact.issuperset(best.nodes)
    if is_witnessed:
        return RestartVerdict(first)
    lost = " and ".join(sorted(marks.keys() - intact))
    missing = listing.expected(marks).difference(marks) if holders else frozenset()
    return RestartVerdict(missing=missing, doubt=f"the latest log may be lost at {lost}")


def sure_holders(marks: Marks, listing: Listing) -> frozenset[str]:
    """Return the nodes that certainly count in the quorums of any view later than these logs.

    A restart without watermarks needs a majority of these nodes. The nodes that the farthest log records would not do.
    Suppose that c joins a and b, and that only b and c log that view. Then a can restart alone, as half of the nodes
    that it knows. So b and c are no majority.

    Records from before a change of the cluster's list of nodes are ignored. Nodes may since have been added,
    acknowledged updates, and been removed again. A cluster that does not store its list counts the versions from 0 at
    each start.
    """
    era, nodes = best_of(marks).era, set[str]()
    for mark in marks.values():
        if mark.known_holders.era == era and mark.known_holders.version >= listing.version:
            nodes.update(mark.known_holders.nodes)
    return listing.countable & nodes


def is_new(marks: Marks, known: Known) -> bool:
    """Return whether the service has never run, or failed during its first start before any update."""
    return best_of(marks).reach <= (1, 1, 0) and not known.starts and is_majority(undamaged_of(marks), marks)


def usable(survey: Survey) -> Marks:
    """Return how far each waiting member's log goes, with each log from before a restore treated as empty.

    Such a log belongs to an abandoned history, however long it is.
    """
    return {node: Mark() if is_foreign(mark, survey.known) else mark for node, mark in survey.marks.items()}


def is_foreign(mark: Mark, known: Known) -> bool:
    """Return whether a log dates from before the latest restore from a backup, and so must not be used."""
    return mark.starts < known.era and not mark.is_restored


def worth(mark: Mark, known: Known) -> tuple[object, ...]:
    """Return the sort key for choosing among several logs of a service at one node. The greatest key wins.

    Among empty logs, one that replaces a damaged log wins, so that the restart learns of the damage.
    """
    return not is_foreign(mark, known), mark.reach, not mark.may_be_short, mark.replaces_damaged


def undamaged_of(marks: Marks) -> list[str]:
    """Return the nodes in ``marks``, except those whose log is an empty replacement for a damaged one."""
    return [node for node, mark in marks.items() if not mark.replaces_damaged]


def farthest_of(marks: Marks) -> str:
    """Return the node whose log goes farthest. All members break a tie in the same way."""
    return max(sorted(marks), key=lambda node: marks[node].reach)


def best_of(marks: Marks) -> Mark:
    """Return the ``Mark`` of the log that goes farthest."""
    return marks[farthest_of(marks)]


def missing_from(marks: Marks, listing: Listing) -> frozenset[str]:
    """Return the nodes of the last logged view that are absent from ``marks``. Their logs may go farther.

    If the best log records no view, as in a new service, this returns the absent nodes that a first start waits for.
    """
    return frozenset(best_of(marks).nodes or listing.expected(marks)).difference(marks)


def last_to_fail(marks: Marks, listing: Listing) -> str:
    """Return the node whose log goes farthest, and which should therefore restart the service.

    If all members of the last logged view are present, the oldest member wins a tie.
    """
    best = best_of(marks)
    if not missing_from(marks, listing):
        # All members of the lobby must choose alike, also those of the last release.
        for node in best.nodes or sorted(listing.expected(marks)):
            if marks[node].reach == best.reach:
                return node
    return farthest_of(marks)


# -- Starts and eras --------------------------------------------------------------------------------


def reloaded(log: Mark, survey: Survey, starter: str) -> Mark:
    """Return the ``Mark`` with which the group begins when the process ``starter`` restarts it from ``log``."""
    starts = next_starts(log, survey)
    # Joiners with longer logs later read `sufficed` to find out whether their extra updates may have been acknowledged.
    mark = restarted(log, starts, starter, sufficed=survey.known.is_trusted and not survey.forced)
    era = starts if begins_era(log, survey) else log.era
    return replace(mark, holders=holders_at_start(log, survey), era=era)


def starts_at_restart(survey: Survey) -> int:
    """Return the value that the start watermark has once a member has decided to restart the service.

    A forced recovery adds one to the watermark, so that the operator's order cannot apply to a later restart.
    """
    return survey.known.starts + 1 if survey.forced else survey.known.starts


def next_starts(log: Mark, survey: Survey) -> int:
    """Return the number for a new start of the service.

    No earlier start has had this number, not even a start that only absent nodes know of.
    """
    known = survey.known
    used = max(known.last_start, starts_at_restart(survey))  # a start with that number could not be claimed
    last = max(log.starts, used, survey.listing.era)  # members use the era of a forced quorum as a start
    may_repeat = log.starts > 0 and not known.is_trusted  # an absent log may have the next number
    # The number of an era comes from the clock, so it exceeds the starts of absent logs too.
    starts = next_era(last, survey.clock) if starts_over(log, survey) or may_repeat else last + 1
    return max(starts, known.era)  # otherwise the group's logs would seem to predate the restore


def starts_over(log: Mark, survey: Survey) -> bool:
    """Return whether this restart may give up acknowledged updates, as after a forced recovery or a restore."""
    return survey.forced or log.is_restored


def begins_era(log: Mark, survey: Survey) -> bool:
    """Return whether this restart of the service begins a new era.

    It does after a forced recovery or a restore, and if a quorum was forced while the service was down.
    """
    return starts_over(log, survey) or log.starts < survey.listing.era


def holders_at_start(log: Mark, survey: Survey) -> tuple[str, ...]:
    """Return the nodes that count as having a copy of the log once the service has restarted.

    Normally absent nodes still count. A forced recovery has given up their logs, so only the present nodes count after
    it.
    """
    holders = set(survey.marks)
    if not survey.forced:
        # Absent nodes with a copy of the log still count. Otherwise the few nodes that restart could acknowledge
        # updates on too few disks.
        holders.update(log.holders, log.nodes or survey.listing.expected(survey.marks))
    return tuple(sorted(holders))


def view_at_start(log: Mark, known: Known) -> int:
    """Return the value that the view watermark must have after a restart from ``log``."""
    # Lost watermarks are trusted again after the restart, so they must catch up with the log first. Otherwise the
    # watermark stays: raised to a log that no other node has, it could leave the service waiting for that node forever.
    return known.view if known.starts else max(known.view, position(log))


def first_starts(known: Known) -> int:
    """Return the start number for a service that has been running without logs, and now begins to write them."""
    return max(known.last_start, known.era) + 1


def restored(mark: Mark, known: Known, starter: str) -> Mark:
    """Return the ``Mark`` for the log that a restore writes from a backup.

    The result names no nodes, because the new cluster may consist of other nodes.
    """
    if not reaches(mark, known):  # the new cluster would wait for a better log
        mark = restarted(mark, max(mark.starts, known.last_start) + 1, starter)
    return replace(mark, nodes=(), holders=(), covered=0)
