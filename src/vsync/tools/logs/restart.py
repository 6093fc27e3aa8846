"""The rules by which a logged service restarts: from which log, without whom, and which logs it may replace.

Logs get lost, and are put back from copies. So before a member acknowledges anything in a view, it raises a watermark
to that view, which all nodes keep. A log that falls short of it may lack acknowledged updates, and restarts the group
only if an operator says so. A log that reaches it has them all, so the other members need not be waited for. A
second watermark counts the starts, so that no two have the same number. If the watermarks themselves may be lost, the
logs have to vouch for each other.

Spec: Recovery.
Paper: Birman and Joseph 1987, sections 3.6 and 3.8; Skeen 1985.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from itertools import pairwise
from typing import Final, NamedTuple

from msgspec.structs import replace

from vsync.tools.logs.marks import Mark

RESTARTS_MAX: Final = 32
"""How many restarts a ``Mark`` remembers."""
BEHIND: Final = "the group has gone farther than any of these logs"
SHORT: Final = "the latest log may lack its end, because its file SERVICE.log.sqlite-progress is missing or damaged"


class Known(NamedTuple):
    """The watermarks of a service: its view and starts, the view that was last in doubt, and the era of a restore."""

    view: int = 0
    starts: int = 0
    doubted: int = 0
    era: int = 0

    @property
    def is_trusted(self) -> bool:
        """Whether nothing was acknowledged beyond ``view``."""
        return self.starts > 0 and (self.view > self.doubted or not self.doubted)


class Verdict(NamedTuple):
    """The node that restarts the group; or else the nodes that are ``missing``, or why the logs may be behind."""

    first: str = ""
    missing: Sequence[str] = ()
    doubt: str = ""


def without_foreign(marks: Mapping[str, Mark], known: Known) -> dict[str, Mark]:
    """Take the logs from before a restore for empty ones. They are of another history, however long."""
    return {node: mark if mark.starts >= known.era or mark.is_restored else Mark() for node, mark in marks.items()}


def by_the_watermark(
    marks: Mapping[str, Mark], known: Known, nodes: Sequence[str], running: Collection[str], *, waits: bool
) -> Verdict:
    """Decide while the watermark is trusted.  Spec: Recovery!Suffices.

    If it ``waits``, it does for members at ``running`` nodes, since their logs can show that another was put back.
    """
    first, missing = last_to_fail(marks, nodes)
    if position(best := marks[first]) < known.view:
        return Verdict(missing=missing, doubt=BEHIND)
    if all(mark.may_be_short or position(mark) < known.view for mark in marks.values()):
        return Verdict(missing=missing, doubt=SHORT)
    is_awaited = waits and any(node in running or not best.nodes for node in missing)
    return Verdict(missing=missing) if is_awaited else Verdict(first)


def by_the_logs(marks: Mapping[str, Mark], known: Known, nodes: Sequence[str], holders: Collection[str]) -> Verdict:
    """Decide while the watermark is lost or in doubt.  Spec: Recovery!MayBeBehind.

    Each acknowledged update is at half of the ``holders``. Without any, it may be at just one member of the last view.
    """
    first, missing = last_to_fail(marks, nodes)
    best, intact = marks[first], [node for node, mark in marks.items() if mark.starts and not mark.may_be_short]
    if missing or position(best) < known.view:
        return Verdict(missing=missing, doubt="" if missing else BEHIND)
    undamaged = [node for node, mark in marks.items() if not mark.replaces_damaged]
    if best.reach <= (1, 1, 0) and not known.starts and is_majority(undamaged, marks):
        missing = [node for node in holders if node not in marks]  # the service is new, or failed as it began
        return Verdict(missing=missing) if missing else Verdict(first)
    holders = {*holders, *set(nodes).difference(intact)} if holders else ()  # some may have been added since
    if is_majority(intact, holders) if holders else best.starts and set(best.nodes) <= set(intact):
        return Verdict(first)
    lost = " and ".join(sorted(set(marks).difference(intact)))
    return Verdict(missing=sorted(set(holders).difference(marks)), doubt=f"the latest log may be lost at {lost}")


def is_majority(nodes: Collection[str], holders: Collection[str]) -> bool:
    """Whether these nodes meet every half of the holders."""
    return 2 * sum(node in nodes for node in holders) > len(holders)


def last_to_fail(marks: Mapping[str, Mark], nodes: Sequence[str]) -> tuple[str, list[str]]:
    """The node whose log goes farthest, and those of its last view that are missing.  Spec: Recovery!Restarts.

    If none is, the oldest of them wins a tie, as in every release.
    """
    best = marks[farthest := farthest_of(marks)]
    awaited = best.nodes or nodes
    if missing := [node for node in awaited if node not in marks]:
        return farthest, missing
    return next((node for node in awaited if marks[node].reach == best.reach), farthest), []


def position(mark: Mark) -> int:
    """The start and the view of a log, as the value of a watermark."""
    return mark.starts << 32 | mark.view


def starts_of(watermark: int) -> int:
    """The start in a ``position``."""
    return watermark >> 32


def farthest_of(marks: Mapping[str, Mark]) -> str:
    """The node whose log goes farthest; of several, all members choose the same."""
    return max(sorted(marks), key=lambda node: marks[node].reach)


def restarted(source: Mark, start: int, starter: str, *, sufficed: bool = False) -> Mark:
    """The mark of a group that is restarted from a log.  Spec: Recovery!ReloadWith."""
    restarts = (*source.restarts, replace(source, nodes=(), holders=(), restarts=(), sufficed=sufficed))[-RESTARTS_MAX:]
    return replace(source, starts=start, has_joined=False, replaces_damaged=False, starter=starter, restarts=restarts)


def is_unacknowledged(log: Mark, group: Mark) -> bool:
    """Whether the group was restarted without this log, and lacks nothing of it that was acknowledged.

    Spec: Recovery!Unacknowledged.
    """
    for source, after in pairwise((*group.restarts, group)):
        is_same_start = log.starts == source.starts and _may_be_same(log.starter, source.starter)
        if source.sufficed and (is_same_start or source.starts < log.starts < after.starts):
            return True
    return False


def is_ahead(log: Mark, group: Mark) -> bool:
    """Whether a joiner's log may have updates that the group has lost.  Spec: Recovery!IsAhead.

    Unlike the specification, this compares views before updates: a member that failed may have logged a CBCAST which
    the survivors never got, and which nobody was told of.
    """
    if not log.updates:
        return False
    if log.starts == group.starts:
        return log.view >= group.view or not _may_be_same(log.starter, group.starter)
    oldest = group.restarts[0] if group.restarts else group  # an older release remembers no restarts
    if log.starts < oldest.starts:
        return log.updates > oldest.updates
    sources = [each for each in group.restarts if each.starts == log.starts and _may_be_same(each.starter, log.starter)]
    return not any(log.reach <= source.reach for source in sources)


def _may_be_same(starter: str, other: str) -> bool:
    """Without watermarks, two starts can have one number. An older release does not say who has made a start."""
    return starter == other or not (starter and other)
