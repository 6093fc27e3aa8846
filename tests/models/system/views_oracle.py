"""The oracles of groups: their views, what a lookup shows, and the state that a joiner gets.

Spec: VSGroups, StateTransfer.
Paper: Birman and Joseph 1987, sections 2.4, 3.2 and 3.3.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping

from models.system.observed import Observed, SystemOracle
from vsync import effects
from vsync.sim.environment import moves
from vsync.sim.environment.application import State
from vsync.site import Site
from vsync.types import Address, Group, Unknown, View


class ViewsOracle(SystemOracle):
    """Checks the views that processes install, and that the queries of their sites agree with them."""

    def __init__(self, seen: Observed) -> None:
        super().__init__(seen)
        self.settings: dict[tuple[Address, Address], dict[str, str]] = {}  # by member and group: as it knows them
        self.copies: dict[Address, dict[Address, Group]] = defaultdict(dict)  # by process: from `take_changed_groups`
        self.revisions: dict[Address, int] = {}  # of each site's directory
        self.has_news = False  # whether the present step has told a process of a change

    def told(self, who: Address, effect: effects.Effect) -> None:
        match effect:
            case effects.InstallView(group=Address() as group, view=view):
                self._installs(who, group, view)
            case effects.Reconfigure(group=group, key=key, value=value):
                if group not in self.seen.view_of[who]:
                    self.broken("Addressed", f"{who} is told {effect}, but is no member")
                if (who, group) in self.settings:
                    self.settings[who, group][key] = value
            case effects.Leave(group=group):
                self.settings.pop((who, group), None)
            case _:
                return
        self.has_news = True

    def _installs(self, p: Address, group: Address, view: View) -> None:
        if p not in view.members:
            self.broken("SelfInclusion", f"{p} is not in its {view} of {group}")
        if (agreed := self.seen.views[group].get(view.id, view)) != view:
            self.broken("AgreementOnViews", f"{group} has {agreed}, but for {p} {view}")
        if old := self.seen.view_of[p].get(group):
            if view.id != old.id + 1:
                self.broken("NoViewSkipped", f"{p} goes from view {old.id} of {group} to {view.id}")
            staying = tuple(q for q in old.members if q in view.members)
            if view.members[: len(staying)] != staying:
                self.broken("AgeOrder", f"{group} goes from {old} to {view}")

    def stepped(self, site: Site) -> None:
        if not site.has_directory() and site.lookup("any") is not Unknown.NOT_KNOWN_YET:
            self.broken("Lookup", f"{site.who} has no directory, but answers a lookup")
        if self.has_news or self.revisions.get(site.who) != site.directory_revision():
            self.has_news, self.revisions[site.who] = False, site.directory_revision()
            self._look_up(site)

    def _look_up(self, site: Site) -> None:
        for p, changed in site.take_changed_groups().items():
            if p not in site.processes:
                self.broken("Lookup", f"{p} has stopped, but its driver gets its groups")
            still_in = {group.address for group in site.groups_of(p)}
            self.copies[p] = {g: group for g, group in self.copies[p].items() if g in still_in} | changed
        directory = self.seen.directory_now(site.who)
        for group in (*directory.values(), *self.seen.directory[site.who].values()):
            named = [each for each in directory.values() if each.name == group.name]
            if len(named) > 1 or next(iter(named), None) != site.group_named(group.name):
                self.broken("Lookup", f"{site.who} has {named}, but finds {site.group_named(group.name)} by name")
        for p in site.processes:
            groups = {g: group for g, group in sorted(directory.items()) if p in group.view.members}
            if site.groups_of(p) != list(groups.values()) or self.copies[p] != groups:
                self.broken("Lookup", f"{p} is in {groups}, but its driver gets {site.groups_of(p)}, {self.copies[p]}")
            for g, view in self.seen.view_of[p].items():
                if g in directory:
                    self._shown(p, view, site.lookup(directory[g].name, p))

    def _shown(self, p: Address, view: View, shown: Group | Unknown | None) -> None:
        if not isinstance(shown, Group) or shown.view != view or shown.credentials:
            self.broken("Lookup", f"{p} is in {view}, but a lookup shows it {shown}")
            return
        # A new member reads the configuration once. From then on it must be told of each change.
        settings = self.settings.setdefault((p, shown.address), dict(shown.configuration))
        if settings != dict(shown.configuration):
            self.broken("Lookup", f"{p} has been told {settings}, but a lookup shows it {shown.configuration}")

    def at_rest(self) -> None:
        seen = self.seen
        told = {(p, group): view for p, views in seen.view_of.items() for group, view in views.items()}
        first = seen.directory_now(min(seen.sites))
        listed = {(p, g): group.view for g, group in first.items() for p in group.view.members}
        if told != listed:
            self.broken("Settling", f"the processes are in {told}, but the directory has {listed}")
        for who, site in seen.sites.items():
            if seen.directory_now(who) != first:
                both = f"\n  {min(seen.sites)} has {first}\n  {who} has {seen.directory_now(who)}"
                self.broken("Settling", f"the sites know different groups:{both}")
            self._look_up(site)


class StatesOracle(SystemOracle):
    """Checks that a joiner gets a state if it has asked for one, and that the members' states converge."""

    def __init__(self, seen: Observed, states: Mapping[tuple[Address, Address], State]) -> None:
        super().__init__(seen)
        self.states = states  # of the applications, by member and group
        self.wishes: dict[tuple[Address, str], set[bool]] = defaultdict(set)  # by process and name: `with_state`
        self.given: dict[tuple[Address, Address], int] = {}  # by joiner and group: the view of its state
        self.donors: dict[tuple[Address, int], set[Address]] = defaultdict(
            set
        )  # who has that view's state, and serves it
        self.lost: list[effects.StateLost] = []

    def asked(self, move: moves.Move) -> None:
        match move:
            case moves.JoinGroup(process=p, name=name, with_state=with_state):
                self.wishes[p, name].add(with_state)
            case moves.AddMember(other=p, group=group):
                self.wishes[p, self.seen.names.get(group, "")].add(False)

    def handed_over(self, asked: effects.TakeState) -> None:
        """A process has given its site a state. The site must serve it from now on, whatever becomes of the process."""
        if self.given.get((asked.process, asked.group)) != asked.view:  # two joiners of one view may both lack it
            self.donors[asked.group, asked.view].add(asked.process)

    def told(self, who: Address, effect: effects.Effect) -> None:
        match effect:
            case effects.GiveState(group=group, view=number) | effects.StateLost(group=group, view=number):
                if group in self.seen.view_of[who] or self.given.get((who, group)) == number:
                    self.broken("StateAtJoin", f"{who} gets a state of {group} twice, or after its first view")
                self.given[who, group] = number
                if isinstance(effect, effects.StateLost):
                    self.lost.append(effect)
            case effects.InstallView(group=Address() as group, view=view) if group not in self.seen.view_of[who]:
                has_state = self.given.get((who, group)) == view.id
                if view.id > 1 and has_state not in self.wishes[who, self.seen.names[group]]:
                    how = "with" if has_state else "without"
                    self.broken("StateAtJoin", f"{who} enters {group} {how} its state, which it has not asked for")

    def at_rest(self) -> None:
        first: dict[Address, Address] = {}
        for (p, group), state in self.states.items():
            if group not in self.seen.view_of[p]:
                self.broken("StateAtJoin", f"{p} has been given the state of {group}, but no view of it")
            q = first.setdefault(group, p)
            if state.digest() != self.states[q, group].digest():
                self.broken("StateAtJoin", f"nothing is in flight, but {p} and {q} have different states of {group}")
        for lost in self.lost:
            donors = sorted(p for p in self.donors[lost.group, lost.view] if p.at in self.seen.sites)
            if donors and lost.process.at in self.seen.sites:
                self.broken("StateAtJoin", f"{lost}, although {donors} have handed it over, and their sites run")
