"""Newcomers: the members of groups that still wait for a welcome.

When a process joins a group, an older member installs the view with it first. The site of that member then welcomes the
newcomer, in a multicast to all sites. Only then is the newcomer told of its group: of that view, and of all that has
come since. If it were told at once, all older members could crash before they install the view, and nobody would go
from one view of the group to the next. If only members are left whom nobody has welcomed, the group has failed.

Normally the site of the oldest member sends the welcome. But this member may have to wait for the state of another
group before it is told of the view. Then its site leaves the welcome to the others (``WelcomeLeft``), and the next
oldest site takes its turn. If all have to wait, the first whose wait ends welcomes the newcomer. A site also welcomes
out of turn if one of its members is about to leave, because a member leaves only when its newcomers are welcomed.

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
"""Returns a group as a local process has last been told of it, which may be older than what the site knows."""


def as_known(group: Group, process: Address) -> Group:
    """Return the group as the site knows it. This is the ``AsTold`` for processes that wait for nothing."""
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
        # The creator of a new group has nobody to welcome it, and does not wait.
        if g in known and group.view is not known[g].view
        for p in group.view.members
        if p not in known[g].view.members
    )
    return frozenset(joined) | {(g, p) for g, p in newcomers if g in after and p in after[g].view.members}


class Newcomers:
    """What one site knows of all newcomers, and what it keeps for those that are its own processes."""

    def __init__(self) -> None:
        self.unwelcomed: frozenset[Newcomer] = frozenset()  # the members whom nobody has welcomed, each with its group
        self.before: frozenset[Newcomer] = frozenset()  # the same before the last change of the directory
        self.left: dict[Address, set[Address]] = {}  # by group: the sites that leave the welcome to others
        # The requests by which local newcomers have joined, to try again if their group fails.
        self.joining: dict[Newcomer, Joining] = {}
        # For each message to a local newcomer: the addresses through which it reached that process.
        self.reached: dict[tuple[Address, MessageId], set[Address]] = {}

    def waits_in(self, group: Address) -> bool:
        """Whether somebody waits for a welcome in this group."""
        return any(g == group for g, _ in self.unwelcomed)

    def update(self, unwelcomed: frozenset[Newcomer]) -> None:
        """Note who waits when the directory has changed. Then it is the turn of the oldest sites again."""
        self.before, self.unwelcomed = self.unwelcomed, unwelcomed
        self.left.clear()

    def welcomed(self, newcomers: Iterable[Newcomer]) -> list[Newcomer]:
        """Mark these newcomers as welcomed, and return those that were still waiting."""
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
                # The welcomer must have been told of a view with the newcomer: that is the member that goes from one
                # view to the next. It may itself be waiting in a later group. If that barred it, two processes could
                # wait for each other.
                q in running and (g, q) not in self.unwelcomed and p in as_told(directory[g], q).view.members
                for q in directory[g].view.members
            )
        )

    def turn(self, site: Address, group: Group) -> bool:
        """Whether it is this site's turn to welcome the newcomers of a group.

        The turn is with the site of the oldest welcomed member that has not passed it on, and with all that have.
        """
        left = self.left.get(group.address, set())
        older = (p.at for p in group.view.members if (group.address, p) not in self.unwelcomed)
        return site in left or site == next((each for each in older if each not in left), None)

    def delivered(self, process: Address, message: ProcessMessage, groups: Iterable[Address]) -> None:
        """Note through which addresses a local newcomer gets a message: these groups, and its own if it is named."""
        if any(p == process for _, p in self.unwelcomed):
            self.reached[process, message.id] = {each for each in message.to if each == process} | {*groups}

    def dismiss(self, newcomer: Newcomer) -> tuple[frozenset[MessageId], Joining | None]:
        """Forget a newcomer that was removed before its welcome, and so has never been in the group.

        Returns the messages that reached it only through that group, and its request to join.
        """
        group, process = newcomer
        lost = set()
        for (p, id), reached in self.reached.items():
            if p == process:
                reached.discard(group)
                # A message that was also addressed to the process itself, or to another of its groups, is still
                # delivered.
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
