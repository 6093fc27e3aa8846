"""A membership: the events of one group, and what follows from those that were read.

The state for a joiner is saved when the reader comes to that point of the stream: then the application has applied all
events before the join, and none after it.

Spec: StateTransfer (the snapshot at a view).
Paper: Birman and Joseph 1987, sections 3.2, 3.3 and 3.8.
"""

from __future__ import annotations

from typing import Any

from vsync.node import calls
from vsync.node.client.stream import Stream
from vsync.node.events import Configured, Event, State, View
from vsync.types import Address


class Membership(Stream[Event]):
    """What the process ``me`` has of a group. ``owed`` counts the states that joiners wait for."""

    def __init__(self, joined: calls.Joined, me: Address, line: calls.Line) -> None:
        super().__init__()
        self.name = joined.group
        self.address = joined.address
        self.configuration = dict(joined.configuration)
        self.given = joined.state
        self.is_anew = joined.state is None  # whether no member has given it a state
        self.state: State | None = None
        self.view: View | None = None
        self.owed = 0
        self.is_leaving = False
        self._me = me
        self._line = line

    def told(self, notice: calls.View | calls.Configured | calls.Save | calls.Left) -> None:
        """Take a notice about the group."""
        match notice:
            case calls.View(_, number, members):
                view = View(members, members.index(self._me), number)
                self.view = self.view or view
                self.put(view)
            case calls.Configured(_, key, value):
                self.put(Configured(key, value))
            case calls.Save():
                self.owed += 1
                self.put(notice)
            case calls.Left():
                self.end()

    def load(self, state: State | None) -> None:
        """Keep this state, beginning with what an older member has given."""
        self.state, given, self.given = state, self.given, None
        if state is not None and given is not None:
            state.load(given)

    def _reached(self, item: Any) -> Event | None:
        if isinstance(item, calls.Save):
            if self.state is not None:
                self._line.take(calls.State(self.name, item.view, self.saved(self.state)))
                self.owed -= 1
            return None
        if isinstance(item, View):
            self.view = item
        else:
            self.configuration[item.key] = item.value
        return super()._reached(item)

    def saved(self, state: State) -> bytes:
        """The bytes of a state.  Errors: ``TypeError`` if it gives something else."""
        data = state.save()
        if not isinstance(data, bytes | bytearray | memoryview):
            raise TypeError(f"expected bytes from save() of the state of {self.name!r}; {type(data).__name__} came")
        return bytes(data)
