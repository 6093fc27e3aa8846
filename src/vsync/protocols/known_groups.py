"""The groups that a site knows, and what follows from them: who is reached, and who may say what.

A site knows all groups, but its work does not grow with their number. It finds a group by its name, and the groups of a
process or a site, without a search. A change is applied to the part of the directory that it concerns: the functions of
``vsync.protocols.directory`` give the same for this part as for the whole.

Spec: Groups (``directory``, ``sites``).
Paper: Birman and Joseph 1987, sections 2.4 and 3.2.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable

from vsync.messages import (
    AddMember,
    Configure,
    Content,
    CreateGroup,
    DirectoryShown,
    EnrolProcess,
    FailProcess,
    GroupChange,
    JoinAsked,
    JoinRefused,
    KillGroup,
    Welcome,
)
from vsync.protocols.directory import NO_VIEW, Directory, decides
from vsync.types import Address, Group, Kind, View

#: For how many lists of destinations a site keeps in mind whom they reach.
REACHED_MAX = 1 << 8


class KnownGroups:
    """The directory of one site, its view of the sites, and its processes. ``GroupsMachine`` changes them."""

    def __init__(self) -> None:
        self.site_view = NO_VIEW
        self.directory: dict[Address, Group] = {}  # only ``enter`` changes it
        self.revision = 0  # how often it has done that
        self.running: dict[Address, int] = {}  # the local processes, with how many multicasts each has made
        self._named: dict[str, Address] = {}
        self._joined: dict[Address, dict[Address, set[Address]]] = {}  # by site and process: its groups
        self._reached: dict[tuple[Address, ...], tuple[frozenset[Address], tuple[Address, ...]]] = {}

    # -- Groups ---------------------------------------------------------------------------------

    def lookup(self, name: str) -> Group | None:
        """The group of this name, if there is one.  Paper: Birman and Joseph 1987, section 3.2 (pg_lookup)."""
        return self.directory[self._named[name]] if name in self._named else None

    def groups_of(self, process: Address) -> list[Group]:
        """The groups that a process is in, ordered by address."""
        return [self.directory[g] for g in sorted(self._joined.get(process.at, {}).get(process, ()))]

    def concerned_by(self, changes: Iterable[GroupChange]) -> Directory:
        """The groups that these changes can affect, and those that have the name of a new one."""
        found: list[Group | None] = []
        for change in changes:
            if isinstance(change, FailProcess):
                found += self.groups_of(change.process)
                continue
            found.append(self.directory.get(change.group))
            if isinstance(change, CreateGroup):
                found.append(self.lookup(change.name))
        return {group.address: group for group in found if group is not None}

    def with_members_outside(self, sites: Collection[Address]) -> Directory:
        """The groups that have a member at another site than these."""
        outside = self._joined.keys() - sites
        return {g: self.directory[g] for site in outside for groups in self._joined[site].values() for g in groups}

    def enter(self, groups: Iterable[Group]) -> None:
        """Note how these groups are now. One without members is gone."""
        for group in groups:
            g = group.address
            were, are = set(self._view_of(g).members), set(group.view.members)
            for p in are - were:
                self._joined.setdefault(p.at, {}).setdefault(p, set()).add(g)
            for p in were - are:
                self._take_out(p, g)
            if are:
                self.directory[g], self._named[group.name] = group, g
            elif were:
                del self.directory[g]
                self._named.pop(group.name, None)
        self.revision += 1
        self._reached.clear()

    # -- Who is reached -------------------------------------------------------------------------

    def recipients(self, to: Iterable[Address]) -> frozenset[Address]:
        """The processes to which these groups and processes refer now.  Spec: Groups!Recipients."""
        found: set[Address] = set()
        for each in to:
            if each.kind is not Kind.GROUP:
                found.add(each)
            elif each in self.directory:
                found.update(self.directory[each].view.members)
        return frozenset(found)

    def sites_of(self, to: Iterable[Address]) -> frozenset[Address]:
        """The sites of the view where these groups and processes live.  Spec: Groups!SitesOf."""
        at = {p.at for p in self.recipients(to)}
        return frozenset([site for site in self.site_view.members if site in at])

    def reached(self, to: tuple[Address, ...]) -> tuple[frozenset[Address], tuple[Address, ...]]:
        """The sites to which a multicast to these groups and processes goes, and the local processes that get it.

        They are worked out once for each list of destinations, until the groups, the sites or the processes change.
        """
        if (found := self._reached.get(to)) is None:
            recipients = self.recipients(to)
            found = self.sites_of(to), tuple(sorted(p for p in self.running if p in recipients))
            if len(self._reached) >= REACHED_MAX:
                self._reached.clear()
            self._reached[to] = found
        return found

    # -- Who may say what -----------------------------------------------------------------------

    def genuine(self, site: Address, said: Content | GroupChange) -> bool:
        """Whether a correct site may send this content, which is being delivered.  Spec: Groups!Genuine, GenuineChange.

        The site of the oldest member says who is added or refused. The site of any member may add a process that has
        not asked, or configure the group. The oldest site says which groups exist.
        """
        match said:
            case AddMember(group=g) | JoinRefused(group=g) if g in self.directory:
                return decides(site, self.directory[g])
            case EnrolProcess(group=g, by=member) | Configure(group=g, process=member) if g in self.directory:
                return member in self.directory[g].view.members
            case KillGroup(group=g, process=p, credentials=credentials) if g in self.directory:
                return self.may_kill(p, g, credentials)
            case DirectoryShown():
                return site == self.site_view.members[0]
            case Welcome(newcomers=newcomers):
                return all(any(q.at == site and q != p for q in self._view_of(g).members) for g, p in newcomers)
            case _:
                return True

    def accepts(self, request: JoinAsked) -> bool:
        """Whether the request has the group's credentials.  Spec: Groups!Accepts."""
        return request.credentials == self.directory[request.group].credentials

    def may_kill(self, p: Address, g: Address, credentials: str) -> bool:
        """Whether the process is a member of the group, or has the credentials to become one.  Spec: Groups!MayKill."""
        group = self.directory[g]
        return p in group.view.members or credentials == group.credentials

    # -- Helpers --------------------------------------------------------------------------------

    def _view_of(self, g: Address) -> View:
        return self.directory[g].view if g in self.directory else NO_VIEW

    def _take_out(self, p: Address, g: Address) -> None:
        """Note that p is not in g any more; nothing is kept of a process or a site that is in no group."""
        processes = self._joined[p.at]
        processes[p].remove(g)
        if not processes[p]:
            del processes[p]
        if not processes:
            del self._joined[p.at]
