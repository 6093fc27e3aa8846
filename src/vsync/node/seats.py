"""Seats: the places of one process in its groups, from its call to join until it has left and owes no state.

A joiner that has got no usable state leaves again, and is refused: it is never told that it was a member.

Through the sites' own transfer goes only a marker: the oldest member that keeps the state names itself as the donor,
and the others say to ask again, so they need not save. The state itself follows as a stream (``vsync.node.transfers``).
Only while a node of an older release is in the view do all members save, and hand their sites the whole state.

Spec: Groups (AskToJoin, Leave), StateTransfer (the snapshot at a view), StateStream.
Paper: Birman and Joseph 1987, sections 3.2 and 3.8.
"""

from __future__ import annotations

import io
from collections.abc import Iterator
from functools import partial
from itertools import count
from typing import Final

from attrs import Factory, define
from msgspec.structs import replace

from vsync import effects
from vsync.errors import LocalProtocolError
from vsync.node import calls
from vsync.node.driver import Told
from vsync.node.duties import Duties
from vsync.node.events import LOBBY, state_lost
from vsync.node.frames import Fetch
from vsync.node.notices import Notices, Place
from vsync.node.transfers import Download, Uploads
from vsync.protocols.groups import NO_SUCH_GROUP, WRONG_CREDENTIALS
from vsync.types import Address, Group, View

#: The first block of what a member gives: its state follows; its address follows, and it streams its state; it keeps
#: none; it has not saved and never will, so ask again.
HAS_STATE: Final = b"state"
STREAMS: Final = b"stream"
KEEPS_NONE: Final = b"none"
ASK_AGAIN: Final = b"leaving"

RETRY_SECONDS: Final = 4
"""For how long a joiner that has to ask again still counts as waiting for the state."""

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
    saves: list[calls.Save] = Factory(list)  # to be said when it has joined
    download: Download | None = None
    place: Place | None = None  # of its answer, while the node collects the state for a process that cannot stream
    has_state: bool = False
    is_given_up: bool = False
    is_leaving: bool = False
    has_left: bool = False


class Memberships:
    """The seats of the process ``me``, by the names of their groups. If it ``can_stream``, states go in pieces."""

    def __init__(self, duties: Duties, me: Address, notices: Notices, *, can_stream: bool) -> None:
        self.duties = duties
        self.driver = duties.driver
        self.site = duties.driver.site
        self.me = me
        self.notices = notices
        self.say = notices.say
        self.can_stream = can_stream
        self.uploads = Uploads(me, duties.uploads, notices.say if can_stream else lambda demand: None)
        self._retrying: dict[str, int] = {}  # the joins that have to be made again, with the seconds left for that
        self.has_news = False  # whether ``go_on`` may have something to do
        self._seats: dict[str, Seat] = {}
        self._groups: dict[Address, Group] = {}  # each as it was when the site added the process

    def is_given_up(self, name: str) -> bool:
        """Whether the process is on its way out of this group."""
        return name in self._seats and self._seats[name].is_given_up and bool(self._seats[name].answers)

    def owes_a_state(self) -> bool:
        """Whether a joiner waits for the process."""
        return self.uploads.are_owed() or any(seat.owed and not seat.is_given_up for seat in self._seats.values())

    def addresses(self) -> list[Address]:
        """The groups that the process is in."""
        return [seat.address for seat in self._seats.values() if seat.address and not seat.has_left]

    def awaited(self) -> list[str]:
        """The groups whose state the process has asked for and not loaded, or that it waits in a lobby to restart."""
        waiting = {name.removeprefix(LOBBY): None for name in self._seats if name.startswith(LOBBY)}
        waiting |= {name: None for name, seat in self._seats.items() if seat.join.state and not seat.has_state}
        return [*(waiting | self._retrying)]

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
        self._retrying.pop(call.group, None)
        self.driver.needs_review |= call.state
        self.driver.do(asked)

    def will_leave(self, call: calls.Leave) -> None:
        """Note that nobody reads the events of a group any more, although it is not this call's turn yet."""
        if not call.reads_on and (seat := self._seats.get(call.group)):
            self._give_up(seat)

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
        self.uploads.give_whole(call)

    def loaded(self, call: calls.Loaded) -> None:
        """Note how far the process has got with a state that it is given."""
        if (seat := self._seats.get(call.group)) and seat.download:
            seat.download.loaded(call.pieces)
            seat.has_state |= call.complete
            self.driver.needs_review |= call.complete

    def close(self) -> None:
        """End all streams: the process has ended."""
        for seat in self._seats.values():
            self._end_streams(seat)

    def second_over(self) -> None:
        """Let the joiners ask again that wait for a state which will never be saved."""
        self._retrying = {name: seconds - 1 for name, seconds in self._retrying.items() if seconds}
        for seat in [seat for seat in self._seats.values() if seat.is_given_up and seat.owed]:
            seat.owed = {view: blocks or (ASK_AGAIN,) for view, blocks in seat.owed.items()}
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
        self.uploads.drop_departed(self.site.groups.lookup)

    def told(self, effect: Told) -> bool:
        """Take what the site tells the process; return whether it concerns a seat."""
        match effect:
            case effects.InstallView(view=view, group=Address() as group):
                self._installed(group, view)
            case effects.Reconfigure(group=group, key=key, value=value):
                self._tell(calls.Configured(self.name_of(group), key, value))
            case effects.TakeState(group=group, view=number):
                self._asked_for_state(self._in(group), group, number)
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
                self.driver.needs_review = True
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

    def _give_up(self, seat: Seat) -> None:
        """Tell the process nothing more of a group, and end its streams."""
        seat.is_given_up = True
        self._end_streams(seat)
        if place := seat.place:
            seat.place = None
            seat.answers.insert(0, _ask_again(seat.join, ""))
            self.notices.cancel(place, seat.join.group)

    def _end_streams(self, seat: Seat) -> None:
        self.uploads.withdraw(seat.join.group)
        if seat.download:
            seat.download.close()

    def _asked_for_state(self, seat: Seat, group: Address, view: int) -> None:
        name, joiners = seat.join.group, self.site.transfers.first_asked_by(self.me, group, view)
        if not seat.join.state:
            seat.owed[view] = (KEEPS_NONE,)
        elif not self.duties.may_stream():
            seat.owed[view] = ()
            seat.saves.append(calls.Save(name, view))
        elif joiners and not seat.is_given_up:
            seat.owed[view] = (STREAMS, str(self.me).encode())
            seat.saves.append(calls.Save(name, view, joiners if self.can_stream else ()))
            self.uploads.offer(name, view, joiners)
        else:
            seat.owed[view] = (ASK_AGAIN,)
        if seat.address:
            self._ask_to_save(seat)
        self._later()

    def _ask_to_save(self, seat: Seat) -> None:
        while seat.saves:
            self._tell(save := seat.saves.pop(0))
            self.uploads.report_departed(save)

    def _installed(self, group: Address, view: View) -> None:
        name = self.name_of(group)
        seat = self._seats.get(name)
        if seat is None or seat.has_left:  # a member has added the process
            before, seat = seat, Seat(calls.Join(name))
            self._seats[name] = seat
            if before:
                seat.owed = {number: blocks or (ASK_AGAIN,) for number, blocks in before.owed.items()}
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
        lineage = f"{group}/{seat.origin}"
        if given == (KEEPS_NONE,):
            reason = f"cannot join {name!r} with a state: its founder keeps no state; give it one"
            refusal = calls.Refusal(join.id, reason)
        elif is_lost and not join.create:
            refusal = calls.Refusal(join.id, state_lost(name), "lost")
        elif given == (ASK_AGAIN,) or seat.is_given_up:
            refusal = _ask_again(join, lineage)
            if join.state and not seat.is_given_up:
                self._retrying[name] = RETRY_SECONDS
        else:
            if is_lost:
                self.driver.host.log.warning("the state has begun anew", group=name, view=seat.origin)
            configuration = dict(self._groups[group].configuration) if group in self._groups else {}
            joined = calls.Joined(join.id, name, group, configuration, None, lineage=lineage)
            if given[:1] == (STREAMS,):
                self._fetch(seat, joined, view.id, Address.parse(given[1].decode()))
            else:
                seat.has_state = self.driver.needs_review = True
                self.say(replace(joined, state=given[1]) if given else joined)
            self._ask_to_save(seat)  # for those who have joined with it
            return
        self._give_up(seat)
        seat.answers.insert(0, refusal)

    def _fetch(self, seat: Seat, joined: calls.Joined, view: int, donor: Address) -> None:
        """Begin the stream. For a process that cannot take pieces, collect them, and hold back all that follows."""
        if self.can_stream:
            self.say(replace(joined, donor=donor))
        else:
            seat.place = self.notices.reserve()
        chunks = seat.join.chunks and self.can_stream
        fetch = Fetch(self.duties.system, joined.group, view, donor, self.me, chunks)
        take = self._pass_on if self.can_stream else partial(self._collect, joined, io.BytesIO(), count(1))
        seat.download = Download(fetch, self.duties, partial(take, seat))
        self.duties.start(seat.download.run())

    def _pass_on(self, seat: Seat, piece: calls.Piece | None) -> None:
        self.say(calls.Received(seat.join.group, piece))
        if piece is None:
            self._has_to_retry(seat)
            seat.answers.append(calls.Done(0))

    def _collect(
        self, joined: calls.Joined, data: io.BytesIO, pieces: Iterator[int], seat: Seat, piece: calls.Piece | None
    ) -> None:
        if piece is None:
            self._has_to_retry(seat)
            return
        data.writelines(piece.chunks)
        self.loaded(calls.Loaded(joined.group, next(pieces), piece.last))
        if piece.last and (place := seat.place):
            seat.place = None
            self.notices.fill(place, replace(joined, state=data.getvalue()))
            data.close()
            self._later()

    def _has_to_retry(self, seat: Seat) -> None:
        self.driver.host.log.warning("a state transfer has failed; the joiner tries again", group=seat.join.group)
        self._retrying[seat.join.group] = RETRY_SECONDS
        self._give_up(seat)
        self._later()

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
                self.driver.needs_review |= not seat.has_state
                self.driver.do(site.state_withheld(me, group) if seat.owed else ())
            self._answer(seat)

    def _answer(self, seat: Seat) -> None:
        while seat.answers:
            self.say(seat.answers.pop(0))


def _ask_again(join: calls.Join, lineage: str) -> calls.Refusal:
    return calls.Refusal(join.id, f"the donor for {join.group!r} has left or failed: join again", "again", lineage)
