"""Orders the steps of nodes around a restart, where their logical clocks give the wrong order.

A *start* of a node is one run of that node, from its launch until it stops. Each packet carries its sender's clock, so
sorting by the clocks puts a packet's arrival after its departure. But no packet goes from one start of a node to the
next. Suppose that one host's wall clock is a minute ahead. All logical clocks follow that host, and a node that
restarts falls back to its own wall clock. The node's new steps are then sorted before its old steps.

So this module delays the lines of a later start until the earlier start has ended. It also delays each line that may
causally depend on a delayed line. If nothing has to be delayed, the order of the clocks stands.

A *place* is the index of a line in the order of the clocks.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from itertools import pairwise
from typing import Any, NamedTuple

from attrs import define, field

from vsync.modelcheck.validation.recorded.lifecycle import hellos_in
from vsync.modelcheck.validation.recorded.writing import Line, site_of_line
from vsync.protocols.site_views import WITNESSES, earlier
from vsync.types import Address

_Start = tuple[str, int]
"""Identifies one run of a node: the node's address, and a number that distinguishes this run from the node's others."""


class _Disk(NamedTuple):
    system: str
    view: int
    promised: int


@define
class _StartEvidence:
    """What the log of one run of a node (a *start*) reveals about its position among the node's other runs."""

    after: _Start | None = None  # an earlier start, whose log file this start has found
    attempt: str = ""  # the name of the start's first attempt to become a site
    disks: list[_Disk] = field(factory=list)
    incarnations: dict[str, int] = field(factory=dict)  # of the start's first site, by system


def orders_across_restarts(lines: Sequence[Line]) -> Iterator[Iterable[int]]:
    """Yields the orders in which `lines` can have happened, if restarts of nodes are taken into account.

    `lines` must be sorted by their logical clocks, and each order lists their indexes. There is one order for each
    sequence of a node's runs that the logs allow.
    """
    shown = _starts_in(lines)
    for starts in _orders_of(shown):
        logs = _Logs()
        _add_sites(logs, lines)
        _add_starts(logs, lines, starts)
        if all(cause < place for place, causes in logs.after.items() for cause in causes):
            yield range(len(lines))
        else:
            _add_contacts(logs, lines, starts)
            yield logs.merged()


class _Logs:
    """Merges the logs of sites and nodes into one order that respects the known dependencies between their lines.

    A log has the lines of one site, or of one run of a node. Lines are given by their indexes in the order of the
    clocks.
    """

    def __init__(self) -> None:
        self.places: defaultdict[Hashable, deque[int]] = defaultdict(deque)
        self.after: defaultdict[int, list[int]] = defaultdict(list)  # for each line, the lines that must precede it
        self.contacts: dict[int, Collection[Hashable]] = {}  # the logs on which a line may depend; by default all
        self.last_view: dict[Hashable, Collection[Hashable]] = {}
        self._left: dict[int, Hashable] = {}  # the lines that are not merged yet, each with its log

    def merged(self) -> list[int]:
        self._left = {place: log for log, places in self.places.items() for place in places}
        order = []
        while self._left:
            place = self._next()
            order.append(place)
            log = self._left.pop(place)
            self.places[log].popleft()
            if not self.places[log]:
                del self.places[log]
        return order

    def _next(self) -> int:
        heads = sorted(places[0] for places in self.places.values())
        free = [head for head in heads if not self._awaited(head)]
        for head in free:
            if not self._may_have_heard(head, heads):
                return head
        if not free:  # the logs contradict each other, which TLC will report
            return heads[0]
        # Every candidate may depend on a line that waits for the end of some log, even a candidate from that very log.
        # But a log cannot depend on its own end, nor on the end of a site that is still in its last view. So prefer a
        # candidate from such a log.
        awaited = set()
        for head in self._may_have_heard(free[0], heads):
            awaited |= self._awaited(head)
        for _ in heads:
            awaited = awaited.union(*(self._awaited(self.places[log][0]) for log in awaited))
        for head in free:
            log = self._left[head]
            if log in awaited or not awaited.isdisjoint(self.last_view.get(log, ())):
                return head
        return free[0]

    def _awaited(self, place: int) -> set[Hashable]:
        return {self._left[cause] for cause in self.after.get(place, ()) if cause in self._left}

    def _may_have_heard(self, place: int, heads: Iterable[int]) -> list[int]:
        contacts = self.contacts.get(place, self.places)
        return [head for head in heads if head < place and self._left[head] in contacts]


def _add_sites(logs: _Logs, lines: Sequence[Line]) -> None:
    """Adds the lines of all sites to `logs`, and notes which lines must wait for the end of a site.

    A site ends before a later incarnation of its node asks to join. It also ends before a witness answers on its
    behalf.
    """
    ended: dict[int, list[str]] = {}
    joining: dict[int, Address] = {}
    for place, line in enumerate(lines):
        if "node" in line:
            continue
        site, action = site_of_line(line), line.get("action")
        logs.places[f"witness of {site}" if action == "SiteViews!Testify" else site].append(place)
        if action == "SiteViews!Testify":
            ended[place] = [site]
        elif line.get("label") == WITNESSES:
            ended[place] = line["sites"]
        elif action == "SiteViews!Ask" and line["arguments"]["c"][0] == "join":
            joining[place] = Address.parse(line["arguments"]["c"][1])
        elif action == "Flush!Forward" and "arguments" in line:
            logs.last_view[site] = line["arguments"]["view"]["members"]
    sites = {line["site"] for line in lines if "site" in line} if joining else ()
    for place, joiner in joining.items():
        ended[place] = [site for site in sites if earlier(Address.parse(site), joiner)]
    for place, each in ended.items():
        logs.after[place] += [logs.places[site][-1] for site in each if site in logs.places]


def _add_starts(logs: _Logs, lines: Sequence[Line], starts: Sequence[_Start]) -> None:
    """Adds the lines of each run of a node to `logs`, and notes that each run begins after the previous run has ended.

    `starts` lists the runs in their assumed order, node by node.
    """
    for place, line in enumerate(lines):
        if "node" in line:
            logs.places[line["node"], line["start"]].append(place)
    for before, start in pairwise(starts):
        if before[0] == start[0]:
            logs.after[logs.places[start][0]].append(logs.places[before][-1])


def _starts_in(lines: Sequence[Line]) -> dict[_Start, _StartEvidence]:
    starts: defaultdict[_Start, _StartEvidence] = defaultdict(_StartEvidence)
    for line in lines:
        if "node" not in line:
            continue
        shown = starts[line["node"], line["start"]]
        if "after" in line:
            shown.after = line["node"], line["after"]
        if _is_of_lifecycle(line):
            attempt, disk = line["variables"]["attempt"], line["variables"]["disk"]
            shown.attempt = shown.attempt or attempt["name"]
            shown.disks.append(_Disk(disk["system"], disk["view"]["id"] if disk["view"] else 0, disk["promised"]))
            if attempt["phase"] == "running":
                shown.incarnations.setdefault(attempt["system"], attempt["incarnation"])
    return starts


def _orders_of(starts: Mapping[_Start, _StartEvidence]) -> Iterator[tuple[_Start, ...]]:
    """Yields each order of the nodes' runs (starts) that the evidence in their logs allows.

    Each order lists the runs node by node. The wall clocks decide only which order is yielded first.
    """
    progress: dict[_Start, dict[str, Any]] = {
        start: {**_progress(shown.disks, shown.attempt), **{f"site {k}": v for k, v in shown.incarnations.items()}}
        for start, shown in starts.items()
    }

    def is_ahead(start: _Start, others: Iterable[_Start]) -> bool:
        return any(own > progress[other].get(key, own) for other in others for key, own in progress[start].items())

    def successors(order: Sequence[_Start]) -> list[_Start]:
        node, _ = min(starts.keys() - order)
        left = sorted(start for start in starts.keys() - order if start[0] == node)
        # The log file that a start has found is better evidence than its disk, which a bug may have set back.
        ready = [start for start in left if starts[start].after not in left] or left
        if len(ready) == 1:
            return ready
        promised = {0, *(disk.promised for start in order if start[0] == node for disk in starts[start].disks)}
        earliest = [start for start in ready if not is_ahead(start, left)] or ready
        return [start for start in earliest if all(d.promised in promised for d in starts[start].disks[:1])] or earliest

    beginnings: list[tuple[_Start, ...]] = [()]
    while beginnings:
        order = beginnings.pop()
        if len(order) == len(starts):
            yield order
        else:
            beginnings += [(*order, start) for start in reversed(successors(order))]


def _progress(disks: Sequence[_Disk], attempt: str) -> dict[str, tuple[_Disk, bool, bool]]:
    """Returns sort keys with which to order one run of a node among the node's other runs.

    `disks` are the successive states of the node's data directory during the run. There is a key for each system, which
    is one life of the cluster, and a later run has a greater key.

    A key has the run's first disk state in that system, whether an earlier run left that state, and whether this run
    changed the disk. Of two runs that began with the same disk, the run that changed it is the later one. The last
    change is ignored, because a crash may have undone it.
    """
    has_stored = any(disk != disks[0] for disk in disks[:-1])
    first = {disk.system: disk for disk in reversed(disks) if disk.view}
    progress = {name: (disk, name == disks[0].system, has_stored) for name, disk in first.items()}
    if disks and not disks[0].view:  # before its first view, a promise or its attempt shows that the disk is not new
        progress[f"promise {disks[0].promised}" if disks[0].promised else attempt] = disks[0], True, len({*disks}) > 1
    return progress


def _add_contacts(logs: _Logs, lines: Sequence[Line], starts: Sequence[_Start]) -> None:
    """Notes in `logs`, for each line of a node, from which runs of other nodes it may have received packets.

    These are the runs with a site in the node's view, the runs that voted as witnesses in the previous view, and the
    runs whose announcements the node's steps mention.
    """
    owners: defaultdict[Any, set[_Start]] = defaultdict(set)  # of each attempt, each site, and the votes in each view
    installs: defaultdict[str, list[int]] = defaultdict(list)  # by system
    lists: dict[str, int] = {}  # where each list of nodes is first installed
    for place, line in enumerate(lines):
        if _is_of_lifecycle(line):
            start, variables = (line["node"], line["start"]), line["variables"]
            attempt, disk = variables["attempt"], variables["disk"]
            owners[attempt["name"]].add(start)
            owners[attempt["system"], variables["context"]["number"], attempt["incarnation"]].add(start)
            if line["action"] == "Lifecycle!Accept" and disk["view"]:
                owners[disk["system"], disk["view"]["id"]].add(start)
            if line["action"] == "Lifecycle!Install":
                installs[disk["system"]].append(place)
                lists.setdefault(str(disk["list"]), place)
    for start in starts:
        contacts: frozenset[_Start] = frozenset()
        first, system, view = logs.places[start][0], "", None
        for place in logs.places[start]:
            if _is_of_lifecycle(line := lines[place]):
                disk = line["variables"]["disk"]
                contacts = contacts.union(*(owners[hello["attempt"]] for hello in hellos_in(line)))
                system, view = line["variables"]["attempt"]["system"], disk["view"]
                if line["action"] == "Lifecycle!Install" and view:
                    system = disk["system"]
                    members = {each for site in view["sites"] for each in owners[system, *site]}
                    logs.last_view[start] = members
                    contacts = frozenset(members | owners[system, view["id"] - 1])
                elif line["action"] == "Lifecycle!Learn" and disk["list"] and disk["list"]["version"]:
                    logs.after[place] += [lists[str(disk["list"])]] if str(disk["list"]) in lists else []
                elif line["action"] == "Lifecycle!Invite" and place < max(logs.after.get(first, [0])):
                    logs.after[place] += installs[disk["system"]]  # it has waited until the old leases were over
            elif line.get("action") == "Watermarks!Enter" and not view:  # the node has no data directory
                sites = map(Address.parse, line["arguments"]["view"]["sites"])
                contacts = frozenset(each for site in sites for each in owners[system, site.site, site.incarnation])
                logs.last_view[start] = contacts
            logs.contacts[place] = contacts


def _is_of_lifecycle(line: Line) -> bool:
    return "node" in line and str(line.get("action")).startswith("Lifecycle!")
