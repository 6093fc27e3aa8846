"""One member of a logged service: when it restarts the group, replaces its log, and acknowledges an update.

A member opens its log, and then enters the group in one of two ways::

    open -> restart -> claim   -> admit      it is the one to restart the group
    open -> join    -> compare -> admit      the group is running

From then on it applies updates, writes them, and replies. It may reply only in a view that is *covered*, which takes
three steps: the members of the view are at least half of the holders; all of them have logged it; and then the
watermark is raised to it. In that order, every majority of the holders has a log that reaches the watermark. If a
member raised it after its own write alone, and then failed for good, the others would wait for its log for ever.
A view is covered once, so an update costs nothing extra.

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
    """Raise the watermark of the views to this position, and wait until that is complete."""

    position: int  # a start and a view in one number; see `marks.position`


@frozen
class RaiseStarts:
    """Raise the watermark of the starts to this number, and wait until that is complete."""

    number: int  # the number of a start of the group


Effect = RaiseView | RaiseStarts | ActionTaken


class DurabilityMachine:
    """One member of a logged service. The attributes bear the names of the TLA+ variables."""

    def __init__(self, who: Address, service: str, *, recording: bool = False) -> None:
        self.who = who  # the member's site; only recorded steps use it
        self.service = service  # the name of the service; likewise
        self.recording = recording  # whether each action adds a record of itself to its effects
        self._reset("closed", Mark())

    def _reset(self, phase: Phase, log: Mark) -> None:
        """Set all variables as they are when a log with this mark has just been opened."""
        self.phase = phase  # how far it has come in entering the group
        self.log = log  # the mark on its disk
        self._replica = Mark()  # the mark of its state in memory, except for the updates
        self.updates = 0  # how many updates it has applied; kept apart, because a new mark for each would be slow
        self.surveyed = 0  # the watermark of the views on which its restart relies
        self.fate: Fate | None = None  # what becomes of the log with which it came; None until that is decided
        self.writing: Mark | None = None  # the mark of the write in flight
        self.raising = 0  # the position to which it is raising the watermark; 0 if none
        self.covered = 0  # the position up to which it may reply
        self.known_holders = log.known_holders  # what its next write records of the holders
        self.replied = 0  # how many updates it has replied to

    @property
    def replica(self) -> Mark:
        """The mark of the state in memory. A joiner gets it with that state."""
        return replace(self._replica, updates=self.updates)

    def snapshot(self) -> dict[str, Any]:
        """The variables under their TLA+ names, and the name of the service."""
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
        """Whether no other member has restarted the group since the survey."""
        # If one has, it may have acknowledged updates that this log lacks, and a start from here would lose them.
        return known.view <= self.surveyed and known.starts < self._replica.starts

    def is_ahead(self) -> bool:
        """Whether the log may have updates that the group lacks. Only then do the watermarks matter to ``compare``."""
        return is_ahead(self.log, self.replica)

    def needs_era(self, listing: Listing) -> bool:
        """Whether the group has to begin the era of a forced quorum, because evicted nodes may go on in the old one."""
        return self._replica.starts < listing.era

    def may_raise(self, listing: Listing, logged: Collection[str]) -> bool:
        """Whether the watermark may be raised to the current view, which these nodes have logged."""
        # If the watermark passed the others' logs and this node were lost, no log would reach it, and nobody could
        # restart.
        all_have_logged = all(node in logged for node in self._replica.nodes)
        # With fewer than half of the holders, a later majority might include none of these logs.
        return listing.has_half(self._replica) and all_have_logged and not self.needs_era(listing)

    def next_mark(self) -> Mark:
        """The mark that a write would give the log now. If the log has it already, no write is needed."""
        covered = self.covered
        if not covered and self.log.starts == self._replica.starts:  # it has rejoined, or the list has changed
            covered = self.log.covered
        return replace(self._replica, updates=self.updates, covered=covered, known_holders=self.known_holders)

    def may_acknowledge(self, starts: int, view: int, updates: int) -> bool:
        """Whether the updates up to this point are durable: they are in the log, and their view is covered."""
        # Being in the log is not enough. Until the view is covered, a restart could still choose an older log.
        return (starts, view, updates) <= self.log.reach and (starts << VIEW_BITS | view) <= self.covered

    def shows_cover(self, starts: int, view: int) -> bool:
        """Whether the log records that this view is covered.

        Suppose that the service later restarts from an older copy of another disk. Without that record, this log could
        not show that acknowledged updates were lost, and would be discarded as unacknowledged.
        """
        return (starts << VIEW_BITS | view) <= self.log.covered

    def may_reply(self, starts: int, view: int, updates: int) -> bool:
        """Whether the replies that were held when the replica was at this point may be sent."""
        return self.may_acknowledge(starts, view, updates) and self.shows_cover(starts, view)

    # -- Entering the group ---------------------------------------------------------------------

    @action("Durability!Open")
    def open(self, mark: Mark) -> list[Effect]:
        """Begin with a log that has this mark."""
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
        """Decide to restart the group from this log. The driver then loads the log, and creates the group."""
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
        """Take the number of the start. Several members may have chosen it, but only one has the group at a time."""
        assert self.phase == "restarting"
        assert self.may_claim(known)
        self.phase, self.fate = "checked", Fate.CONTAINED
        return [RaiseStarts(self._replica.starts)]

    @action("Durability!Join")
    def join(self, mark: Mark) -> list[Effect]:
        """Take the state of a running group."""
        assert self.phase in ("waiting", "restarting", "joining")
        self.phase = "joining"
        self._move_to(mark)
        return []

    @action("Durability!Compare")
    def compare(self, known: Known, had_logs: bool) -> list[Effect]:
        """Decide the ``fate`` of the log. A group that had no logs when this member joined lacks all of it."""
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
        """Begin to write. This member has created the group, or an older one has logged a view that includes it.

        If a joiner wrote earlier, no older log would lead to its log after all members have failed.
        """
        assert self.phase == "checked"
        self.phase = "serving"
        return []

    # -- Events of the group --------------------------------------------------------------------

    @action("Durability!Install")
    def install(self, view: int, nodes: Sequence[str], listing: Listing) -> list[Effect]:
        """Install a view with these nodes."""
        holders = listing.holders_in_view(self._replica, nodes)
        self._move_to(replace(self.replica, view=view, nodes=tuple(nodes), holders=holders))
        return []

    @action("Durability!Apply")
    def apply(self, count: int) -> list[Effect]:
        """Apply so many updates."""
        self.updates += count
        return []

    @action("Durability!BeginEra")
    def begin_era(self, era: int, starter: str) -> list[Effect]:
        """Continue in the era of a forced quorum. All members do so at one point of their order."""
        assert self._replica.starts < era
        self._move_to(replace(restarted(self.replica, era, starter, sufficed=True), era=era))
        return []

    @action("Durability!BeginLogging")
    def begin_logging(self, starts: int, starter: str, view: int, nodes: Sequence[str]) -> list[Effect]:
        """Begin to log, because all members of the running service now can. The state so far counts as one update."""
        mark = restarted(Mark(), starts, starter)
        self._move_to(replace(mark, view=view, updates=1, nodes=tuple(nodes), holders=tuple(nodes)))
        return []

    @action("Durability!Relist")
    def relist(self) -> list[Effect]:
        """Learn that the list of nodes has changed. The view may no longer have half of the holders."""
        self.raising = self.covered = 0
        return []

    def _move_to(self, mark: Mark) -> None:
        """Give the state in memory this mark."""
        self._replica, self.updates = mark, mark.updates
        self.raising = 0  # a raise in flight is for an earlier view

    # -- Writing and acknowledging --------------------------------------------------------------

    @action("Durability!BeginWrite")
    def begin_write(self) -> list[Effect]:
        """Begin to write all that was applied. ``writing`` is the mark to write."""
        assert self.phase == "serving"
        assert self.writing is None
        self.writing = self.next_mark()
        return []

    @action("Durability!EndWrite")
    def end_write(self) -> list[Effect]:
        """Learn that the write is on the disk."""
        assert self.writing is not None
        self.log, self.writing = self.writing, None
        return []

    @action("Durability!Raise")
    def begin_raise(self, listing: Listing, logged: Collection[str]) -> list[Effect]:
        """Raise the watermark to the current view."""
        assert self.phase == "serving"
        assert self.may_raise(listing, logged)
        self.raising = position(self._replica)
        if self._replica.era:  # the era of a forced quorum is a start that nobody has claimed
            return [RaiseStarts(self._replica.starts), RaiseView(self.raising)]
        return [RaiseView(self.raising)]

    @action("Durability!Cover")
    def cover(self, listing: Listing) -> list[Effect]:
        """Learn that the raise is complete, which began with this list."""
        assert self.raising
        self.covered, self.raising = self.raising, 0
        self.known_holders = listing.known_after_cover(self.known_holders, self._replica)
        return []

    @action("Durability!Acknowledge")
    def acknowledge(self, starts: int, view: int, updates: int) -> list[Effect]:
        """Send the replies that were held when the replica was at this point."""
        assert self.may_reply(starts, view, updates)
        self.replied = updates
        return []
