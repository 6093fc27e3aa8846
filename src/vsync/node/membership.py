"""A membership: what a process has of one group, from its call to join until it has left.

The state for a joiner is saved when the reader comes to that point of the stream: then the application has applied all
events before the join, and none after it.

Spec: StateTransfer (the snapshot at a view).
Paper: Birman and Joseph 1987, sections 3.2, 3.3 and 3.8.
"""

from __future__ import annotations

import asyncio
from typing import Any, Final

from vsync.effects import TakeState
from vsync.node.driver import Driver
from vsync.node.events import Event, State, View
from vsync.node.stream import Stream
from vsync.types import Address

HAS_STATE: Final = b"state"
"""The first block of a state; a founder that keeps none gives nothing."""


class Membership(Stream[Event]):
    """The events of a group, and what follows from those that were read."""

    def __init__(self, name: str, state: State | None, messages: Any, driver: Driver) -> None:
        super().__init__(messages)
        self.name = name
        self.state = state
        self.driver = driver
        self.address: Address | None = None  # of the group, once the site has added the process
        self.view: View | None = None
        self.configuration: dict[str, str] = {}
        self.given: tuple[bytes, ...] | None = None  # the blocks of the state at the join; none if it is lost
        self.refusal = ""
        self.owed = 0  # how many states joiners wait for
        self.is_leaving = False
        self.is_abandoned = False  # whether the application will read no more

    def asked_for_state(self, effect: TakeState) -> None:
        """Give a joiner the state when the reader has come to this point."""
        self.owed += 1
        if self.state is None:  # there is nothing to wait for
            asyncio.get_running_loop().call_soon(self._reached, effect)
        else:
            self.put(effect)

    def give_what_is_due(self) -> None:
        """Give the states before which no event is unread; the application has stopped reading in good order."""
        while self._items and isinstance(self._items[0], TakeState):
            self._reached(self._items.popleft())

    def _reached(self, item: Any) -> Event | None:
        if isinstance(item, TakeState):
            data = self.state.save() if self.state is not None else b""
            if not isinstance(data, bytes | bytearray | memoryview):
                raise TypeError(f"expected bytes from save() of the state of {self.name!r}; {type(data).__name__} came")
            blocks = (HAS_STATE, bytes(data)) if self.state is not None else ()
            if not self.driver.ended:
                self.driver.do(self.driver.site.state_taken(item.process, item.group, item.view, blocks))
            self.owed -= 1
            return None
        if isinstance(item, View):
            self.view = item
        else:
            self.configuration[item.key] = item.value
        return super()._reached(item)
