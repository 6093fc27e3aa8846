"""One member of a logged service: when it restarts the group, replaces its log, and acknowledges an update.

A member opens its log, and then enters the group in one of two ways::

    open -> restart -> claim   -> admit      it is the one to restart the group
    open -> join    -> compare -> admit      the group is running

It then applies updates, writes them, and replies. It may reply only in a view that is *covered*, which takes three
steps: the members of the view are at least half of the nodes with a copy of the log; all members have logged the view;
and then the watermark is raised to it. In that order, every majority of the nodes with a copy has a log that reaches
the watermark. If a member raised it after its own write alone, and then failed for good, the others would wait for its
log for ever. A view is covered once, so an update costs nothing extra.

The driver asks a decision such as ``may_reply`` before it takes an action, and carries out the effects in order.

Spec: Durability.
Paper: Birman and Joseph 1987, sections 3.6 and 3.8.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import Any, Literal

from attrs import frozen
from msgspec.structs import replace

from vsync.actions import ActionTaken, action
from vsync.node.durability import restarts
from vsync.node.durability.holders import Listing
from vsync.node.durability.joins import Fate, fate_of, is_ahead
from vsync.node.durability.marks import VIEW_BITS, Known, Mark, as_pair, position, restarted
from vsync.node.durability.restarts import Survey
from vsync.types import Address

Phase = Literal["closed", "waiting", "restarting", "joining", "checked", "serving", "refused"]


@frozen
class RaiseView:
    """An effect: raise the service's view watermark to ``position``, and wait until the raise is complete."""

    position: int  # a start and a view in one number; see `marks.position`


@frozen
class RaiseStarts:
    """An effect: raise the watermark that counts the service's starts to ``number``, and wait for completion."""

    number: int  # the number of a start of the group


Effect = RaiseView | RaiseStarts | ActionTaken


class DurabilityMachine:
    """The state machine of one member of a logged service. Its attributes are named after the TLA+ variables."""

    def __init__(self, who: Address, service: str, *, recording: bool = False) -> None:
        self.who = who  # the member's site; only recorded steps use it
        self.service = service  # the name of the service; only recorded steps use it
        self.recording = recording  # whether each action adds a record of itself to its effects
        self._reset("closed", Mark())

    def _reset(self, phase: Phase, log: Mark) -> None:
        """Reset all variables to their values just after opening a log. ``log`` says how far that log goes."""
        self.phase = phase  # how far the member has come in entering the group
        self.log = log  # how far the log on disk goes
        self._replica = Mark()  # how far the state in memory goes; the count of updates is in `updates`
        self.updates = 0  # how many updates it has applied; kept apart, because a new ``Mark`` for each would be slow
        self.surveyed = 0  # the value of the view watermark on which this member's restart relies
        self.fate: Fate | None = None  # what becomes of the log with which it came; None until that is decided
        self.writing: Mark | None = None  # how far the log will go after the write in flight
        self.raising = 0  # the position to which it is raising the watermark; 0 if none
        self.covered = 0  # the position of the latest view in which the member may acknowledge updates
        self.known_holders = log.known_holders  # the nodes seen in covered views, which the next write records
        self.replied = 0  # how many updates it has replied to

    @property
    def replica(self) -> Mark:
        """How far the member's state in memory goes. A joiner receives this value together with the state."""
        return replace(self._replica, updates=self.updates)

    def snapshot(self) -> dict[str, Any]:
        """Return the variables under their TLA+ names, and the name of the service, for a recorded step."""
        return {
            "service": self.service,
            "phase": self.phase,
            "log": self.log.as_json(),
            "replica": self.replica.as_json(),
            "surveyed": as_pair(self.surveyed),
            "fate": str(self.fate or ""),
            "writing": (self.writing or Mark()).as_json(),
            "raising": as_pair(self.raising),
            "covered": as_pair(self.covered),
            "knownHolders": self.known_holders.as_json(),
            "replied": self.replied,
        }

    # -- Decisions ------------------------------------------------------------------------------

    def may_claim(self, known: Known) -> bool:
        """Return whether this member may complete its restart of the group.

        The member must give up if another member has restarted the group since this one decided to. ``known`` has the
        current watermarks, which would show that.
        """
        # If one has, it may have acknowledged updates that this log lacks, and a start from here would lose them.
        return known.view <= self.surveyed and known.starts < self._replica.starts

    def is_ahead(self) -> bool:
        """Return whether this joiner's log may have updates that the running group lacks.

        If not, ``compare`` does not need the current watermarks.
        """
        return is_ahead(self.log, self.replica)

    def needs_era(self, listing: Listing) -> bool:
        """Return whether the group has yet to move to the era that a forced quorum has begun.

        The move is needed because the evicted nodes may still be running in the old era.
        """
        return self._replica.starts < listing.era

    def may_raise(self, listing: Listing, logged: Collection[str]) -> bool:
        """Return whether the view watermark may be raised to the current view, so that updates can be acknowledged.

        ``logged`` has the nodes that have written this view to their logs. All nodes of the view must be among them,
        and must be at least half of the nodes that have a copy of the log.
        """
        # If the watermark passed the others' logs and this node were lost, no log would reach it, and nobody could
        # restart.
        all_have_logged = all(node in logged for node in self._replica.nodes)
        # With fewer than half of the nodes that have a log, a later majority might include none of these logs.
        return listing.has_half(self._replica) and all_have_logged and not self.needs_era(listing)

    def next_mark(self) -> Mark:
        """Return how far the log would go if the member wrote to it now.

        If the log on disk already has this ``Mark``, no write is needed.
        """
        covered = self.covered
        if not covered and self.log.starts == self._replica.starts:  # it has rejoined, or the list has changed
            covered = self.log.covered
        return replace(self._replica, updates=self.updates, covered=covered, known_holders=self.known_holders)

    def may_acknowledge(self, starts: int, view: int, updates: int) -> bool:
        """Return whether the updates up to a given point are durable.

        The arguments identify the point: ``starts`` numbers the run of the service, ``view`` the view, and ``updates``
        the update. The updates must be in this member's log, and the view watermark must have been raised to their
        view.
        """
        # Being in the log is not enough. Until the view is covered, a restart could still choose an older log.
        return (starts, view, updates) <= self.log.reach and (starts << VIEW_BITS | view) <= self.covered

    def shows_cover(self, starts: int, view: int) -> bool:
        """Return whether this member's log records that the view watermark was raised to the given view.

        Suppose that the service later restarts from an older copy of another disk. Without that record, this log could
        not show that acknowledged updates were lost, and would be discarded as unacknowledged.
        """
        return (starts << VIEW_BITS | view) <= self.log.covered

    def may_reply(self, starts: int, view: int, updates: int) -> bool:
        """Return whether replies that were held back for durability may now be sent.

        The arguments say how far the replica was when the replies were produced: its start, its view and its number of
        updates.
        """
        return self.may_acknowledge(starts, view, updates) and self.shows_cover(starts, view)

    # -- Entering the group ---------------------------------------------------------------------

    @action("Durability!Open")
    def open(self, mark: Mark) -> list[Effect]:
        """Reset the machine for a log that has just been opened. ``mark`` says how far the log goes."""
        self._reset("waiting", mark)
        return []

    @action("Durability!Retry")
    def retry(self) -> list[Effect]:
        """Give up an attempt to enter the group."""
        assert self.phase in ("waiting", "restarting", "joining", "checked")
        self._reset("waiting", self.log)
        return []

    @action("Durability!Restart")
    def restart(self, survey: Survey, starter: str) -> list[Effect]:
        """Decide to restart the group from this member's log.

        ``survey`` has what the member knows about the other logs, and ``starter`` names its process. The caller carries
        out the returned effects, loads the log, and creates the group.
        """
        assert self.phase == "waiting"
        assert restarts.verdict_on(survey).first
        self.phase = "restarting"
        self._move_to(restarts.reloaded(self.log, survey, starter))
        self.surveyed = restarts.view_at_start(self.log, survey.known)
        effects: list[Effect] = []
        # The watermark was lost. It must catch up with this log before the start makes it trusted again.
        if self.surveyed > survey.known.view:
            effects.append(RaiseView(self.surveyed))
        if survey.forced:  # this uses up the operator's order, which must not apply to a later restart
            effects.append(RaiseStarts(restarts.starts_at_restart(survey)))
        return effects

    @action("Durability!Claim")
    def claim(self, known: Known) -> list[Effect]:
        """Complete this member's restart of the service, and return the effect that reserves the number of the new run.

        Several members may have chosen the same number for a restart, but only one of them has the group at a time.
        """
        assert self.phase == "restarting"
        assert self.may_claim(known)
        self.phase, self.fate = "checked", Fate.CONTAINED
        return [RaiseStarts(self._replica.starts)]

    @action("Durability!Join")
    def join(self, mark: Mark) -> list[Effect]:
        """Note that this member has received the state of a running group. ``mark`` says how far the state goes."""
        assert self.phase in ("waiting", "restarting", "joining")
        self.phase = "joining"
        self._move_to(mark)
        return []

    @action("Durability!Compare")
    def compare(self, known: Known, had_logs: bool) -> list[Effect]:
        """Compare this joiner's log with the group's state, and set ``fate`` to what must happen to the log.

        The phase becomes "refused" if overwriting the log could destroy acknowledged updates. ``had_logs`` says whether
        the group was writing logs when this member joined. If not, the group lacks everything in this log.
        """
        assert self.phase == "joining"
        # The group has begun without this node's log, so replacing the log would destroy all of its updates.
        if self.log.starts and not had_logs:
            self.fate = Fate.UNLOGGED
        else:
            self.fate = fate_of(self.log, self.replica, known)
        self.phase = "refused" if self.fate.is_refused else "checked"
        return []

    @action("Durability!Admit")
    def admit(self) -> list[Effect]:
        """Allow this member to begin writing its log.

        Call this once the member has created the group, or an older member has logged a view that includes this one. If
        a joiner wrote earlier and then all members failed, no older log would show that the joiner's log exists.
        """
        assert self.phase == "checked"
        self.phase = "serving"
        return []

    # -- Events of the group --------------------------------------------------------------------

    @action("Durability!Install")
    def install(self, view: int, nodes: Sequence[str], listing: Listing) -> list[Effect]:
        """Note that the group has installed a new view. ``nodes`` has the addresses of its members' nodes."""
        holders = listing.holders_in_view(self._replica, nodes)
        self._move_to(replace(self.replica, view=view, nodes=tuple(nodes), holders=holders))
        return []

    @action("Durability!Apply")
    def apply(self, count: int) -> list[Effect]:
        """Note that the replica has applied ``count`` more updates."""
        self.updates += count
        return []

    @action("Durability!BeginEra")
    def begin_era(self, era: int, starter: str) -> list[Effect]:
        """Move the replica to the era that a forced quorum has begun.

        All members do so at the same point in their sequence of updates.
        """
        assert self._replica.starts < era
        self._move_to(replace(restarted(self.replica, era, starter, sufficed=True), era=era))
        return []

    @action("Durability!BeginLogging")
    def begin_logging(self, starts: int, starter: str, view: int, nodes: Sequence[str]) -> list[Effect]:
        """Turn a running service without logs into a logged one, now that all its members can write logs.

        The state so far counts as one update.
        """
        mark = restarted(Mark(), starts, starter)
        self._move_to(replace(mark, view=view, updates=1, nodes=tuple(nodes), holders=tuple(nodes)))
        return []

    @action("Durability!Relist")
    def relist(self) -> list[Effect]:
        """Stop acknowledging updates, because the cluster's list of nodes has changed.

        The current view may no longer be a quorum, so the view watermark has to be raised again first.
        """
        self.raising = self.covered = 0
        return []

    def _move_to(self, mark: Mark) -> None:
        """Set how far the state in memory goes to ``mark``, and disregard any watermark raise that is in flight."""
        self._replica, self.updates = mark, mark.updates
        self.raising = 0  # a raise in flight is for an earlier view

    # -- Writing and acknowledging --------------------------------------------------------------

    @action("Durability!BeginWrite")
    def begin_write(self) -> list[Effect]:
        """Begin to write all applied updates to the log. This sets ``writing`` to the ``Mark`` to store with them."""
        assert self.phase == "serving"
        assert self.writing is None
        self.writing = self.next_mark()
        return []

    @action("Durability!EndWrite")
    def end_write(self) -> list[Effect]:
        """Note that the write which ``begin_write`` started has reached the disk."""
        assert self.writing is not None
        self.log, self.writing = self.writing, None
        return []

    @action("Durability!Raise")
    def begin_raise(self, listing: Listing, logged: Collection[str]) -> list[Effect]:
        """Return the effects that raise the view watermark to the current view. ``may_raise`` must be true."""
        assert self.phase == "serving"
        assert self.may_raise(listing, logged)
        self.raising = position(self._replica)
        if self._replica.era:  # the era of a forced quorum is a start that nobody has claimed
            return [RaiseStarts(self._replica.starts), RaiseView(self.raising)]
        return [RaiseView(self.raising)]

    @action("Durability!Cover")
    def cover(self, listing: Listing) -> list[Effect]:
        """Note that the view watermark has been raised, so that updates of the current view may be acknowledged.

        ``listing`` is the cluster's list of nodes as it was when the raise began.
        """
        assert self.raising
        self.covered, self.raising = self.raising, 0
        self.known_holders = listing.known_after_cover(self.known_holders, self._replica)
        return []

    @action("Durability!Acknowledge")
    def acknowledge(self, starts: int, view: int, updates: int) -> list[Effect]:
        """Note that the member sends the replies that it has held back for durability.

        The arguments say how far the replica was when the replies were produced. ``may_reply`` must be true for them.
        """
        assert self.may_reply(starts, view, updates)
        self.replied = updates
        return []
