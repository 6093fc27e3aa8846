"""Seats: the places of one process in its groups, from its call to join until it has left and owes no state.

A joiner that has got no usable state leaves again, and is refused: it is never told that it was a member.

Spec: Groups (AskToJoin, Leave), StateTransfer (the snapshot at a view).
Paper: Birman and Joseph 1987, sections 3.2 and 3.8.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from attrs import Factory, define

from vsync import effects
from vsync.errors import LocalProtocolError
from vsync.node import calls
from vsync.node.driver import Driver, Told
from vsync.protocols.groups import NO_SUCH_GROUP, WRONG_CREDENTIALS
from vsync.types import Address, Group, View

#: The first block of what a member gives: its state follows; it keeps none; it is about to leave, so ask again.
HAS_STATE: Final = b"state"
KEEPS_NONE: Final = b"none"
IS_LEAVING: Final = b"leaving"

CAUSES: Final[dict[str, calls.Cause]] = {NO_SUCH_GROUP: "no group", WRONG_CREDENTIALS: "credentials"}


@define
class Seat:
    """One membership. The process hears nothing more of it when it ``is_given_up``."""

    join: calls.Join
    address: Address | None = None  # of the group, from the first view on
    given: tuple[bytes, ...] = ()  # what an older member has given at the join
    origin: int = 0  # the view in which the state was lost and begun anew, if it ever was
    owed: dict[int, tuple[bytes, ...]] = Factory(dict)  # by view: the states that joiners wait for, once they are saved
    answers: list[calls.Notice] = Factory(list)  # to be said when it has left; there are some if it is to leave
    is_given_up: bool = False
    is_leaving: bool = False
    has_left: bool = False


class Seats:
    """The seats of the process ``me``, by the names of their groups. ``say`` gives it a notice."""

    def __init__(self, driver: Driver, me: Address, say: Callable[[calls.Notice], None]) -> None:
        self.driver = driver
        self.site = driver.site
        self.me = me
        self.say = say
        self.has_news = False  # whether ``go_on`` may have something to do
        self._seats: dict[str, Seat] = {}
        self._groups: dict[Address, Group] = {}  # each as it was when the site added the process

    def is_given_up(self, name: str) -> bool:
        """Whether the process is on its way out of this group."""
        return name in self._seats and self._seats[name].is_given_up and bool(self._seats[name].answers)

    def owes_a_state(self) -> bool:
        """Whether a joiner waits for the process."""
        return any(seat.owed and not seat.is_given_up for seat in self._seats.values())

    def leaving(self) -> list[Address]:
        """The groups that the site has been asked to leave, and has not left."""
        return [seat.address for seat in self._seats.values() if seat.address and seat.is_leaving and not seat.has_left]

    def name_of(self, group: Address) -> str:
        """The name of one of the groups."""
        return self._groups[group].name if group in self._groups else str(group)

    # -- Calls ----------------------------------------------------------------------------------

    def join(self, call: calls.Join) -> None:
        """Ask to join.  Errors: ``LocalProtocolError``."""
        if call.group in self._seats:
            raise LocalProtocolError(f"cannot join {call.group!r}: it is a member already")
        asked = self.site.join_group(self.me, call.group, call.credentials, create=call.create, with_state=call.state)
        self._seats[call.group] = Seat(call)
        self.driver.do(asked)

    def will_leave(self, call: calls.Leave) -> None:
        """Note that nobody reads the events of a group any more, although it is not this call's turn yet."""
        if not call.reads_on and (seat := self._seats.get(call.group)):
            seat.is_given_up = True

    def leave(self, call: calls.Leave) -> None:
        """Leave, when the join is over."""
        if seat := self._seats.get(call.group):
            self.will_leave(call)
            seat.answers.append(calls.Done(call.id))
            self._go_on_with(seat)
        else:
            self.say(calls.Done(call.id))

    def saved(self, call: calls.State) -> None:
        """Take a state, if a joiner waits for it."""
        if (seat := self._seats.get(call.group)) and call.view in seat.owed:
            seat.owed[call.view], self.has_news = (HAS_STATE, call.data), True
        self.say(calls.Done(call.id))

    def turn_away(self) -> None:
        """Let the joiners ask again that wait for a state which will never be saved."""
        for seat in [seat for seat in self._seats.values() if seat.is_given_up and seat.owed]:
            seat.owed = {view: blocks or (IS_LEAVING,) for view, blocks in seat.owed.items()}
            self._later()

    def go_on(self) -> None:
        """Hand over states, leave, and answer, as far as that is due."""
        self.has_news = False
        for seat in list(self._seats.values()):
            self._go_on_with(seat)

    # -- From the site --------------------------------------------------------------------------

    def note_groups(self) -> None:
        """Note each group as it is when the site adds the process: that is told of it later, with all changes since."""
        for group in self.site.groups.groups_of(self.me):
            self._groups.setdefault(group.address, group)

    def told(self, effect: Told) -> bool:
        """Take what the site tells the process; return whether it concerns a seat."""
        match effect:
            case effects.InstallView(view=view, group=Address() as group):
                self._installed(group, view)
            case effects.Reconfigure(group=group, key=key, value=value):
                self._tell(calls.Configured(self.name_of(group), key, value))
            case effects.TakeState(group=group, view=number):
                self._asked_for_state(self._in(group), number)
            case effects.GiveState(group=group, blocks=blocks, origin=origin):
                self._in(group).given, self._in(group).origin = blocks, origin
            case effects.StateLost(group=group, origin=origin):
                self._in(group).origin = origin
            case effects.Leave(group=group):
                self._in(group).has_left = True
                self._tell(calls.Left(self.name_of(group)))
                self._groups.pop(group, None)
                self.note_groups()
                self._later()
            case effects.Refuse(name=name, reason=reason) if name in self._seats and not self._seats[name].address:
                seat = self._seats[name]
                self.say(calls.Refusal(seat.join.id, f"cannot join {name!r}: {reason}", CAUSES.get(reason, "")))
                self._answer(self._seats.pop(name))
            case _:
                return False
        return True

    # -- Helpers --------------------------------------------------------------------------------

    def _in(self, group: Address) -> Seat:
        return self._seats[self.name_of(group)]

    def _tell(self, notice: calls.View | calls.Configured | calls.Save | calls.Left) -> None:
        if not self._seats[notice.group].is_given_up:
            self.say(notice)

    def _later(self) -> None:
        """The site must not be called while its effects are carried out."""
        self.has_news = True
        self.driver.attend(self.driver.clients[self.me])

    def _asked_for_state(self, seat: Seat, view: int) -> None:
        seat.owed[view] = () if seat.join.state else (KEEPS_NONE,)
        if seat.join.state and seat.address:
            self._tell(calls.Save(seat.join.group, view))
        self._later()

    def _installed(self, group: Address, view: View) -> None:
        name = self.name_of(group)
        seat = self._seats.get(name)
        if seat is None or seat.has_left:  # a member has added the process
            before, seat = seat, Seat(calls.Join(name))
            self._seats[name] = seat
            if before:
                seat.owed = {number: blocks or (IS_LEAVING,) for number, blocks in before.owed.items()}
                self._answer(before)
        if seat.address is None:
            seat.address = group
            self._has_joined(seat, group, view)
            self._later()
        self._tell(calls.View(name, view.id, view.members))

    def _has_joined(self, seat: Seat, group: Address, view: View) -> None:
        """Answer the call. If the state is lost, the oldest joiner keeps the one that it has brought."""
        given, seat.given, join, name = seat.given, (), seat.join, seat.join.group
        is_lost = seat.origin >= view.id  # since this one has joined
        if given == (KEEPS_NONE,):
            reason = f"cannot join {name!r} with a state: its founder keeps no state; give it one"
            refusal = calls.Refusal(join.id, reason)
        elif given == (IS_LEAVING,) or seat.is_given_up:
            refusal = calls.Refusal(join.id, f"the join of {name!r} has met a leave", "again")
        elif is_lost and not join.create:
            reason = f"expected the state of {name!r}, but it is lost: create=True accepts a new one"
            refusal = calls.Refusal(join.id, reason, "lost")
        else:
            if is_lost:
                self.driver.host.log.warning("the state has begun anew", group=name, view=seat.origin)
            configuration = dict(self._groups[group].configuration) if group in self._groups else {}
            self.say(calls.Joined(join.id, name, group, configuration, given[1] if given else None))
            for number in [number for number, blocks in seat.owed.items() if not blocks]:
                self.say(calls.Save(name, number))  # for those who have joined with it
            return
        seat.is_given_up = True
        seat.answers.insert(0, refusal)

    def _go_on_with(self, seat: Seat) -> None:
        site, me, group = self.site, self.me, seat.address
        if group is None or me not in self.driver.clients:
            return
        for view in [view for view, blocks in seat.owed.items() if blocks]:
            self.driver.do(site.state_taken(me, group, view, seat.owed.pop(view)))
        if seat.answers and not seat.is_leaving and not seat.has_left and me in self.driver.clients:
            seat.is_leaving = True
            self.driver.do(site.leave_group(me, group))
        if seat.has_left:
            if seat.is_given_up and self._seats.get(seat.join.group) is seat:
                del self._seats[seat.join.group]
                self.driver.do(site.state_withheld(me, group) if seat.owed else ())
            self._answer(seat)

    def _answer(self, seat: Seat) -> None:
        while seat.answers:
            self.say(seat.answers.pop(0))
