"""Records what one process really receives, so that TLC can compare that with what was sent.

It is used only with the setting ``steps``. The events of a trace are recorded when the site releases them. After that
they still pass through the process's proxy and its queue of notices, and a state does not pass through the site at all.
So this module records at the point where the process receives them.

Spec: TraceContents.
"""

from __future__ import annotations

from collections import defaultdict
from typing import Any

from vsync.actions import ActionTaken, as_json
from vsync.node.site.recording import SiteRecorder
from vsync.node.values import calls
from vsync.symbol_table import SymbolTable
from vsync.traces.calls import (
    ASK_TO_SAVE,
    CATCH_UP,
    GIVE_UP,
    HAND,
    LOAD_STATE,
    SAVE_STATE,
    StateDigest,
    digest_of,
    message_digest,
)
from vsync.types import Address


class HandOverRecorder:
    """Records in the trace the messages, views and states that one process gets, and passes them on."""

    def __init__(self, process: Address, listener: calls.NoticeListener, recorder: SiteRecorder) -> None:
        self.congested, self.unread = listener.congested, listener.unread
        self._process, self._listener, self._recorder = process, listener, recorder
        self._is_active = False  # whether it has had a notice since it last caught up
        self._joined: dict[str, calls.Joined] = {}  # by group name, as are the following tables
        self._joins: dict[str, calls.Join | None] = {}  # None if the process has given the group up since
        self._first_views: dict[str, int] = {}
        self._received: dict[str, StateDigest] = {}
        self._given: defaultdict[tuple[str, int, Address], StateDigest] = defaultdict(StateDigest)

    def notify(self, notice: calls.Notice) -> None:
        """Record a notice, and pass it on."""
        self._is_active = True
        match notice:
            case calls.Messages(to, kind, sender, bodies):
                digest = message_digest(sender, kind, to, SymbolTable.of_bytes(bodies).as_json())
                self._record(HAND, sender=sender, kind=kind, to=to, digest=digest)
            case calls.Joined(group=group):
                self._joined[group], self._received[group] = notice, StateDigest()
                self._first_views.pop(group, None)
            case calls.View():
                self._hand_view(notice)
            case calls.Configured(group, key, value):
                self._record(HAND, g=self._address_of(group), key=key, value=value)
            case calls.Save(group, view):
                self._record(ASK_TO_SAVE, g=self._address_of(group), view=view)
            case calls.Left(group):
                join = self._joins.get(group)
                # After a timeout, the process is notified before the site has removed it.
                may_be_early = not join or join.timeout is not None
                self._record(GIVE_UP if may_be_early else HAND, g=self._address_of(group))
            case calls.Received(group, None):
                self._record(GIVE_UP, g=self._address_of(group))
            case calls.Received(group, calls.Piece() as piece):
                self._received[group].add(*piece.chunks, continues=piece.continues)
                if piece.last:
                    self.loaded(group, self._received[group])
        self._listener.notify(notice)

    def submitted(self, call: calls.Call) -> None:
        """Observe a call from the process to its site, and record in the trace what TLC needs to know about the call.

        If the process sends its state for a joiner, a digest of the state is recorded, for comparison with what the
        joiner receives. If the process leaves a group without reading the remaining events, this is recorded too.
        """
        match call:
            case calls.Join(group):
                self._joins[group] = call
            case calls.Leave(group, reads_on=False):
                self._joins[group] = None
                self._record(GIVE_UP, g=self._address_of(group))
            case calls.State(group, view, data):
                self.saved(group, view, None, StateDigest(data))
            case calls.Give(group, view, joiner, calls.Piece() as piece):
                self._given[group, view, joiner].add(*piece.chunks, continues=piece.continues)
                if piece.last:
                    self.saved(group, view, joiner, self._given.pop((group, view, joiner)))

    def caught_up(self, *, unless_idle: bool) -> None:
        """Record in the trace that the process has received all notices that the node had for it.

        With ``unless_idle``, nothing is recorded if no notice has arrived since the last such record.
        """
        if self._is_active or not unless_idle:
            self._record(CATCH_UP)
        self._is_active = False

    def saved(self, group: str, view: int, joiner: Address | None, digest: StateDigest) -> None:
        """Record the digest of a state that the process has saved.

        A ``joiner`` of None means all joiners of the view.
        """
        g = self._address_of(group)
        self._record(SAVE_STATE, g=g, view=view, joiner=joiner or "", digest=digest, borders=digest.borders)
        self._recorder.write()  # before the joiner can know it

    def loaded(self, group: str, digest: StateDigest) -> None:
        """Record the state that the process has got at its latest join of a group."""
        joined, view = self._joined[group], self._first_views.get(group, 0)
        donor = joined.donor or ""
        self._record(LOAD_STATE, g=joined.address, view=view, donor=donor, digest=digest, borders=digest.borders)

    def _hand_view(self, notice: calls.View) -> None:
        group, view = notice.group, {"id": notice.number, "members": notice.members}
        joined = self._joined.get(group)
        if not joined or group in self._first_views:
            self._record(HAND, g=self._address_of(group), view=view)
            return
        self._first_views[group] = notice.number
        self._record(HAND, g=joined.address, view=view, configuration=digest_of(joined.configuration))
        join = self._joins.setdefault(group, calls.Join(group))  # without a call, a member has added the process
        if not join or join.id != joined.id:
            self._record(GIVE_UP, g=joined.address)
        if joined.state is not None:
            self.loaded(group, StateDigest(joined.state, has_borders=False))

    def _address_of(self, group: str) -> Address | str:
        return self._joined[group].address if group in self._joined else "unknown"

    def _record(self, name: str, **arguments: Any) -> None:
        step = ActionTaken(name=name, who=self._process, arguments=as_json(arguments), variables={})
        self._recorder.trace_step(step)
