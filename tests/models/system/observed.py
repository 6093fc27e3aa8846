"""The base class of the system's oracles, and the facts that several of them need."""

from __future__ import annotations

from collections import defaultdict
from typing import Final

from models.search.broken import Broken
from vsync.effects import Effect, InstallView, Leave, RecordSiteView
from vsync.sim.environment import moves
from vsync.site import Site
from vsync.types import Address, Group, View

SYSTEM_RULES: Final = {
    "Accuracy": "a site is excluded only if it has crashed, was suspected, or was partitioned",
    "Admission": "a new member has shown the credentials of the group, has created it, or was added",
    "Backpressure": "a site says when too many of its multicasts are unacknowledged",
    "AgeOrder": "who stays keeps the rank among those who stay; who comes is younger, and comes but once",
    "Batching": "small ABCASTs wait for the one in flight, to be sent together",
    "CallOrder": "the calls of a process take effect in the order in which it made them",
    "Fairness": "the GBCASTs of others do not starve a multicast",
    "Kill": "a kill stops the members of its group, and nobody else",
    "LastWords": "a multicast that waits only for its batch is sent even if its sender stops",
    "LeaveIsClean": "who leaves has multicast all that was asked of it before",
    "Lookup": "a process that looks up a group, or has cached it, is shown what it has been told",
    "Monitors": "a monitor reports each change once, in order, and behind the messages before it",
    "Refusal": "a call is refused only for a true reason, and an invalid call always",
    "Replies": "a reply arrives once, after the failures that its sender knew of",
    "SameMembership": "all who deliver a message to a group have the view of it in which it was sent",
    "Silence": "who has crashed or left does nothing more",
    "Votes": "a view has the stored votes of a majority, and each was cast within its site's restrictions",
}
"""The rules of these oracles, besides the guarantees of VSProperties and ``multicast.guarantees.OWN_RULES``."""

NO_VIEW: Final = View(id=0, members=())


class Observed:
    """What processes and drivers have seen so far. It is updated after the oracles have checked an event."""

    def __init__(self, sites: dict[Address, Site], only: str | None) -> None:
        self.sites = sites  # the running sites, of which an oracle uses only the public queries
        self.only = only  # if given, the one rule that counts
        self.running: set[Address] = set()  # processes
        self.view_of: dict[Address, dict[Address, View]] = defaultdict(dict)  # by process and group: its present view
        self.views: dict[Address, dict[int, View]] = defaultdict(dict)  # by group and number: the views of anybody
        self.names: dict[Address, str] = {}  # of groups
        self.site_view: dict[Address, View] = defaultdict(lambda: NO_VIEW)  # the last that each site has reported
        self.directory: dict[Address, dict[Address, Group]] = defaultdict(dict)  # of each site, before its present step

    def directory_now(self, site: Address) -> dict[Address, Group]:
        """The groups of a site after its present step."""
        return {group.address: group for group in self.sites[site].all_groups()}

    def asked(self, move: moves.Move) -> None:
        if isinstance(move, moves.StartProcess):
            self.running.add(move.process)

    def told(self, who: Address, effect: Effect) -> None:
        match effect:
            case InstallView(group=Address() as group, view=view):
                self.view_of[who][group] = self.views[group][view.id] = view
            case Leave(group=group):
                del self.view_of[who][group]
            case RecordSiteView(view=view):
                self.site_view[who] = view

    def stopped(self, who: Address) -> None:
        self.running.discard(who)
        self.view_of.pop(who, None)

    def stepped(self, site: Site) -> None:
        groups = site.all_groups()
        self.directory[site.who] = {group.address: group for group in groups}
        for group in groups:
            self.names[group.address] = group.name
            self.views[group.address].setdefault(group.view.id, group.view)


class SystemOracle:
    """Checks some of the promises of ``Site``. A subclass overrides the methods for what concerns it."""

    def __init__(self, seen: Observed) -> None:
        self.seen = seen

    def broken(self, rule: str, sentence: str) -> None:
        """Fail the run, if this rule counts."""
        if self.seen.only in (None, rule):
            raise Broken(rule, sentence)

    def asked(self, move: moves.Move) -> None:
        """A call or a fault is about to happen."""

    def told(self, who: Address, effect: Effect) -> None:
        """A process, or the driver of a site, is told something."""

    def stopped(self, who: Address) -> None:
        """A process or a site has crashed, or was killed or excluded."""

    def stepped(self, site: Site) -> None:
        """A site has finished a step."""

    def at_rest(self) -> None:
        """Nothing is in flight, and a majority runs. So all that was promised must have happened."""
