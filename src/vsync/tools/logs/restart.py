"""The rules by which a logged service restarts: from which log, without whom, and which logs it may replace.

Logs get lost, and are put back from copies. So before a member acknowledges anything in a view, it raises a watermark
to that view, which all nodes keep. A log that falls short of it may lack acknowledged updates, and restarts the group
only if an operator says so. A log that reaches it has them all, so members whose nodes are down are not waited for. A
second watermark counts the starts, so that no two have the same number.

Spec: Recovery.
Paper: Birman and Joseph 1987, sections 3.6 and 3.8; Skeen 1985.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from itertools import pairwise
from typing import Final

from msgspec.structs import replace

from vsync.tools.logs.marks import Mark

RESTARTS_MAX: Final = 32
"""How many restarts a ``Mark`` remembers."""


def last_to_fail(marks: Mapping[str, Mark], nodes: Sequence[str]) -> tuple[str, list[str]]:
    """Which of the nodes with these logs restarts the group, and for whom it has to wait.  Spec: Recovery!Restarts."""
    reach = {node: mark.reach for node, mark in marks.items()}
    awaited = marks[max(reach, key=reach.__getitem__)].nodes or nodes
    return max(awaited, key=lambda node: reach.get(node, ())), [node for node in awaited if node not in marks]


def position(mark: Mark) -> int:
    """The start and the view of a log, as the value of a watermark."""
    return mark.starts << 32 | mark.view


def starts_of(watermark: int) -> int:
    """The start in a ``position``."""
    return watermark >> 32


def may_be_behind(marks: Mapping[str, Mark], nodes: Sequence[str], view: int, starts: int) -> str:
    """Why the farthest of these logs may lack acknowledged updates, given the watermarks; empty if it does not.

    Spec: Recovery!MayBeBehind. It has one watermark for the cluster. Here, two nodes may have continued alone and lost
    their directories, so that the others have an old one.
    """
    farthest = max(marks.values(), key=lambda mark: mark.reach)
    if position(farthest) < view:
        return "the group has gone farther than any of these logs"
    empty = [node for node in farthest.nodes if node in marks and not marks[node].starts]
    if empty and not (starts and marks.keys() >= set(nodes)):
        return f"the log of {empty[0]} is empty, and may have been the latest"
    lost = [node for node, mark in marks.items() if not mark.starts and not mark.has_joined]
    if len(lost) > 1 and set(lost).intersection(empty):
        return f"the logs of {' and '.join(lost)} are lost, and the watermark may be lost with them"
    return ""


def without_the_absent(marks: Mapping[str, Mark], running: Collection[str], view: int, mixed: int) -> str:
    """Which node restarts the group although nodes of the latest logged view are down; empty if none may, or is down.

    Members at ``running`` nodes are waited for, since their logs can show that another was put back. The watermark of
    the ``view`` proves nothing if it is lost, or was last raised beside an older release (``mixed``).

    Spec: Recovery!Suffices.
    """
    first = farthest_of(marks)
    missing = set(marks[first].nodes).difference(marks)
    return first if missing and missing.isdisjoint(running) and position(marks[first]) >= view > mixed else ""


def farthest_of(marks: Mapping[str, Mark]) -> str:
    """The node whose log goes farthest; of several, all members choose the same."""
    return max(sorted(marks), key=lambda node: marks[node].reach)


def restarted(source: Mark, start: int, starter: str, *, sufficed: bool = False) -> Mark:
    """The mark of a group that is restarted from a log.  Spec: Recovery!ReloadWith."""
    restarts = (*source.restarts, replace(source, nodes=(), restarts=(), sufficed=sufficed))[-RESTARTS_MAX:]
    return replace(source, starts=start, has_joined=False, starter=starter, restarts=restarts)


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
