"""Finds when each member was flushing, in a trace that has the steps of the protocols.

Spec: Flush (Forward).
"""

from collections import defaultdict
from collections.abc import Iterable

import attrs

from vsync.traces.format import Crashed, Installed, Left, Stepped


@attrs.define(kw_only=True)
class Flush:
    """A process flushes from the line `begins` to the line `ends`, or to the end of the trace if that is None."""

    process: str
    group: str
    begins: int
    ends: int | None = None


def flushes_in(lines: Iterable[object]) -> list[Flush]:
    """Returns the intervals in which each process of a trace was flushing, in the order in which they begin.

    When a site flushes, so does each of its processes, in each of its groups. These flushes end when the site installs
    its next view, even if the views of those groups do not change.
    """
    found: list[Flush] = []
    memberships: defaultdict[str, dict[tuple[str, str], None]] = defaultdict(dict)  # by process, and also by site
    running: dict[tuple[str, str], Flush] = {}  # by process and group, which are also the keys of each membership
    for event in lines:
        if isinstance(event, Stepped) and event.action == "Flush!Forward":
            for process, group in memberships[event.process or event.site or ""]:
                if (process, group) not in running:  # a further failure makes a flush start over
                    found.append(flush := Flush(process=process, group=group, begins=event.line))
                    running[process, group] = flush
        elif isinstance(event, Installed | Left | Crashed):
            process, site = event.process, event.process.rpartition(".")[0]
            ended = [key for key in memberships[process] if _ends_flush(event, *key)]
            for key in ended:
                if key in running:
                    running.pop(key).ends = event.line
            for actor in (process, site):
                if isinstance(event, Installed):
                    memberships[actor][process, event.group] = None
                else:
                    memberships[actor] = {key: None for key in memberships[actor] if key not in ended}
    return found


def _ends_flush(event: Installed | Left | Crashed, process: str, group: str) -> bool:
    """Returns whether `event`, which happened at `process` or at its site, ends that process's flush in `group`."""
    return isinstance(event, Crashed) or event.process != process or event.group == group
