"""The service below state transfer: one list of all views and updates, which each site hears at its own pace.

So packets come early and late. The state of a group is the list of its updates.  Spec: StateTransfer!Order.
"""

from __future__ import annotations

from collections.abc import Collection

from attrs import define

from vsync.effects import Reconfigure
from vsync.messages import ProcessMessage
from vsync.symbol_table import SymbolTable
from vsync.types import Address, Kind, MessageId, View

Membership = tuple[Address, Address]  # a process and a group
Join = tuple[Address, Address, int]  # a process, a group, and the view that adds it


@define
class GroupView:
    """A view of a group. ``since`` has the members that share the state, each with the view that has added it."""

    group: Address
    view: View
    before: View
    since: dict[Address, int]
    place: int  # its index among the events


@define
class Heard:
    """How many events a site has heard, and the last view of each group and of the sites among them."""

    events: int
    views: dict[Address, View]
    sites: frozenset[Address] = frozenset()


class Service:
    """The events, and who runs."""

    def __init__(self) -> None:
        self.events: list[GroupView | ProcessMessage | Reconfigure | frozenset[Address]] = []  # or a view of the sites
        self.histories: dict[Address, list[GroupView]] = {}  # all views of each group
        self.views: dict[Address, View] = {}  # its last one
        self.heard: dict[Address, Heard] = {}  # by each running site
        self.running: set[Address] = set()  # the processes

    def view(self, group: Address, number: int) -> GroupView:
        return self.histories[group][number - 1]

    def living(self) -> list[Address]:
        return [group for group, view in self.views.items() if view.members]

    def updates(self, group: Address, begin: int, end: int) -> list[int]:
        return [m.id.number for m in self.events[begin:end] if isinstance(m, ProcessMessage) and group in m.to]

    def stays(self, site: Address, process: Address, group: Address, view: int) -> bool:
        """Whether a member of this view has shared the state ever since, as far as the site knows."""
        known = self.heard[site].views.get(group)
        since = self.view(group, max(view, known.id if known else 0)).since
        return process in since and since[process] <= view

    def elders(self, process: Address, group: Address, view: int) -> list[Address]:
        sharing = [*self.view(group, view).since]
        return sharing[: sharing.index(process)]

    def create(self, founder: Address, *others: Address) -> Address:
        group = Address(founder.site, founder.incarnation, len(self.views) + 1, Kind.GROUP)
        self.views[group], self.histories[group] = View(id=0, members=()), []
        self.change(group, (founder, *others), dict.fromkeys((founder, *others), 1))
        return group

    def add(self, group: Address, *joiners: Address, with_state: bool = True, gone: Collection[Address] = ()) -> None:
        """The next view of a group adds these processes, and removes those."""
        last = self.histories[group][-1]
        stay = tuple(p for p in last.view.members if p not in gone)
        since = {p: view for p, view in last.since.items() if p in stay}
        self.change(group, stay + joiners, since | dict.fromkeys(joiners if with_state else (), last.view.id + 1))

    def remove(self, group: Address, *gone: Address) -> None:
        self.add(group, gone=gone)

    def change(self, group: Address, members: tuple[Address, ...], since: dict[Address, int]) -> None:
        before = self.views[group]
        self.views[group] = View(id=before.id + 1, members=members)
        self.events.append(event := GroupView(group, self.views[group], before, since, len(self.events)))
        self.histories[group].append(event)

    def multicast(self, *groups: Address, updates: int = 1) -> None:
        for _ in range(updates):
            id = MessageId(self.views[groups[0]].members[0], len(self.events))
            self.events.append(
                ProcessMessage(id=id, kind="abcast", to=(*dict.fromkeys(groups),), payload=SymbolTable())
            )

    def configure(self, group: Address) -> None:
        self.events.append(Reconfigure(group=group, key="key", value=str(len(self.events))))
