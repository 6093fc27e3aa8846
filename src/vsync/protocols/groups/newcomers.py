"""Newcomers: the members of groups that still wait for a welcome.

When a process joins a group, an older member installs the view with it first. The site of that member then welcomes the
newcomer, in a multicast to all sites. Only now the newcomer is told of its group: of that view, and of all that has
come since. If it were told at once, all older members could crash before they install the view, and nobody would go
from one view of the group to the next. If only members are left whom nobody has welcomed, the group has failed.

One site does it for all: that of the oldest member. But this member may have to wait for the state of another group
before it is told of the view. Then its site leaves the welcome to the others (``WelcomeLeft``), and the next oldest
site takes its turn. If all have to wait, the first one that need not any more welcomes the newcomer. And a site does
not wait for its turn if one of its members is about to leave: a member leaves only when its newcomers are welcomed.

Spec: Groups (``unwelcomed``).
Paper: Birman and Joseph 1987, section 3.2.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping

from vsync.messages import ProcessMessage
from vsync.requests import Joining
from vsync.types import Address, Group, MessageId

Newcomer = tuple[Address, Address]
"""A group, and a member that waits for a welcome there."""

AsTold = Callable[[Group, Address], Group]
"""A group as a process of this site has been told of it last; that may be less than the site knows."""


def as_known(group: Group, process: Address) -> Group:
    """The group as the site knows it: for a process that waits for nothing."""
    return group


def of_group(newcomers: Collection[Newcomer], g: Address) -> frozenset[Address]:
    """The members of a group whom nobody has welcomed.  Spec: Groups!NewIn."""
    return frozenset(p for group, p in newcomers if group == g) if newcomers else frozenset()


def unwelcomed_in(
    known: Mapping[Address, Group], newcomers: Collection[Newcomer], after: Mapping[Address, Group]
) -> frozenset[Newcomer]:
    """Who waits for a welcome when the directory has changed: new members, and those who waited and are still there.

    Spec: Groups!UnwelcomedIn.
    """
    joined = (
        (g, p)
        for g, group in after.items()
        if g in known and group.view is not known[g].view
        for p in group.view.members
        if p not in known[g].view.members
    )
    return frozenset(joined) | {(g, p) for g, p in newcomers if g in after and p in after[g].view.members}


class Newcomers:
    """What one site knows of the newcomers, and what it keeps for its own."""

    def __init__(self) -> None:
        self.unwelcomed: frozenset[Newcomer] = frozenset()
        self.before: frozenset[Newcomer] = frozenset()  # the same before the last change of the directory
        self.left: dict[Address, set[Address]] = {}  # by group: the sites that leave the welcome to others
        self.joining: dict[Newcomer, Joining] = {}  # the requests by which newcomers of this site have joined
        self.reached: dict[tuple[Address, MessageId], set[Address]] = {}  # by process and message, as long as it waits

    def waits_in(self, group: Address) -> bool:
        """Whether somebody waits for a welcome in this group."""
        return any(g == group for g, _ in self.unwelcomed)

    def update(self, unwelcomed: frozenset[Newcomer]) -> None:
        """Note who waits when the directory has changed. Then it is the turn of the oldest sites again."""
        self.before, self.unwelcomed = self.unwelcomed, unwelcomed
        self.left.clear()

    def welcomed(self, newcomers: Iterable[Newcomer]) -> list[Newcomer]:
        """Note that these are welcomed; returns those who waited for it."""
        welcomed = sorted(self.unwelcomed.intersection(newcomers))
        self.unwelcomed = self.unwelcomed.difference(welcomed)
        for newcomer in welcomed:
            self.joining.pop(newcomer, None)
            self._forget_if_free(newcomer[1])
        return welcomed

    def able(
        self, directory: Mapping[Address, Group], running: Collection[Address], as_told: AsTold
    ) -> tuple[Newcomer, ...]:
        """The newcomers whom these running members can welcome.  Spec: Groups!MayWelcome."""
        return tuple(
            (g, p)
            for g, p in sorted(self.unwelcomed)
            if any(
                q in running and (g, q) not in self.unwelcomed and p in as_told(directory[g], q).view.members
                for q in directory[g].view.members
            )
        )

    def turn(self, site: Address, group: Group) -> bool:
        """Whether a site welcomes the newcomers of a group now, if it can: none before it has members that do."""
        left = self.left.get(group.address, set())
        older = (p.at for p in group.view.members if (group.address, p) not in self.unwelcomed)
        return site in left or site == next((each for each in older if each not in left), None)

    def delivered(self, process: Address, message: ProcessMessage, groups: Iterable[Address]) -> None:
        """Note by which of its names, or in which groups, a process of this site gets a message."""
        if any(p == process for _, p in self.unwelcomed):
            self.reached[process, message.id] = {each for each in message.to if each == process} | {*groups}

    def dismiss(self, newcomer: Newcomer) -> tuple[frozenset[MessageId], Joining | None]:
        """Forget one who has never been in its group.

        Returns the messages that came to it only there, and its request to join.
        """
        group, process = newcomer
        lost = set()
        for (p, id), reached in self.reached.items():
            if p == process:
                reached.discard(group)
                if not reached:
                    lost.add(id)
        self._forget_if_free(process)
        return frozenset(lost), self.joining.pop(newcomer, None)

    def drop_requests(self, process: Address) -> None:
        """Forget the requests of a process of this site that has stopped, or has to stop."""
        self.joining = {newcomer: joining for newcomer, joining in self.joining.items() if newcomer[1] != process}

    def forget(self, process: Address) -> None:
        """Forget what has reached a process of this site."""
        self.reached = {key: reached for key, reached in self.reached.items() if key[0] != process}

    def _forget_if_free(self, process: Address) -> None:
        """Forget what has reached a process, if it waits for no welcome any more."""
        if not any(p == process for _, p in self.unwelcomed):
            self.forget(process)
