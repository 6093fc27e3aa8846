"""With the setting ``steps``, records what one process is really handed, so that TLC can compare it with what was sent.

The events of a trace are those that the site releases. They still have to pass the process's proxy and its queue of
notices, and a state does not pass the site at all. So this module listens where the process does.

Spec: TraceContents.
"""

from __future__ import annotations

from collections import defaultdict
from typing import Any

from vsync.actions import ActionTaken, as_json
from vsync.node.site.recording import SiteRecorder
from vsync.node.values import calls
from vsync.symbol_table import SymbolTable
from vsync.traces.calls import HAND, LOAD_STATE, SAVE_STATE, StateDigest, digest_of, message_digest
from vsync.types import Address


class HandOverRecorder:
    """Stands in front of the listener of a process."""

    def __init__(self, process: Address, listener: calls.NoticeListener, recorder: SiteRecorder) -> None:
        self.congested, self.unread = listener.congested, listener.unread
        self._process, self._listener, self._recorder = process, listener, recorder
        self._joined: dict[str, calls.Joined] = {}  # by the name of the group, as are the others
        self._first_views: dict[str, int] = {}
        self._received: dict[str, StateDigest] = {}
        self._given: defaultdict[tuple[str, int, Address], StateDigest] = defaultdict(StateDigest)

    def notify(self, notice: calls.Notice) -> None:
        """Record a notice, and pass it on."""
        match notice:
            case calls.Messages(to, kind, sender, bodies):
                self._record(HAND, digest=message_digest(sender, kind, to, SymbolTable.of_bytes(bodies).as_json()))
            case calls.Joined(group=group):
                self._joined[group], self._received[group] = notice, StateDigest()
                self._first_views.pop(group, None)
            case calls.View():
                self._hand_view(notice)
            case calls.Configured(group, key, value):
                self._record(HAND, g=self._address_of(group), key=key, value=value)
            case calls.Received(group, calls.Piece() as piece):
                self._received[group].add(*piece.chunks)
                if piece.last:
                    self.loaded(group, self._received[group])
        self._listener.notify(notice)

    def submitted(self, call: calls.Call) -> None:
        """Record the state that a call gives away, if it does."""
        match call:
            case calls.State(group, view, data):
                self.saved(group, view, None, StateDigest(data))
            case calls.Give(group, view, joiner, calls.Piece() as piece):
                self._given[group, view, joiner].add(*piece.chunks)
                if piece.last:
                    self.saved(group, view, joiner, self._given.pop((group, view, joiner)))

    def saved(self, group: str, view: int, joiner: Address | None, digest: StateDigest) -> None:
        """Record the state that the process has saved for a joiner, or for all of a view."""
        self._record(SAVE_STATE, g=self._address_of(group), view=view, joiner=joiner or "", digest=digest)
        self._recorder.write()  # before the joiner can know it

    def loaded(self, group: str, digest: StateDigest) -> None:
        """Record the state that the process has got at its latest join of a group."""
        joined, view = self._joined[group], self._first_views.get(group, 0)
        self._record(LOAD_STATE, g=joined.address, view=view, donor=joined.donor or "", digest=digest)

    def _hand_view(self, notice: calls.View) -> None:
        group, view = notice.group, {"id": notice.number, "members": notice.members}
        joined = self._joined.get(group)
        if not joined or group in self._first_views:
            self._record(HAND, g=self._address_of(group), view=view)
            return
        self._first_views[group] = notice.number
        self._record(HAND, g=joined.address, view=view, configuration=digest_of(joined.configuration))
        if joined.state is not None:
            self.loaded(group, StateDigest(joined.state))

    def _address_of(self, group: str) -> Address | str:
        return self._joined[group].address if group in self._joined else "unknown"

    def _record(self, name: str, **arguments: Any) -> None:
        step = ActionTaken(name=name, who=self._process, arguments=as_json(arguments), variables={})
        self._recorder.trace_step(step)
