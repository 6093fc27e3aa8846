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
from vsync.node.events import Event, Refused, State, StateLost, View
from vsync.node.stream import Stream
from vsync.types import Address

#: The first block of what a member gives: its state follows; it keeps none; it is about to leave, so ask again.
HAS_STATE: Final = b"state"
KEEPS_NONE: Final = b"none"
IS_LEAVING: Final = b"leaving"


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
        self.given: tuple[bytes, ...] = ()  # what an older member has given at the join
        self.origin = 0  # the view in which the state was lost and begun anew, if it ever was
        self.refusal = ""
        self.owed: list[TakeState] = []  # the states that joiners wait for
        self.is_leaving = False
        self.is_abandoned = False  # whether the application will read no more

    def is_answered(self) -> bool:
        """Whether the join is over, one way or the other."""
        return self.view is not None or self.is_over

    def asked_for_state(self, effect: TakeState) -> None:
        """Give a joiner the state when the reader has come to this point."""
        self.owed.append(effect)
        if self.state is None:  # there is nothing to wait for
            asyncio.get_running_loop().call_soon(self.give, effect, KEEPS_NONE)
        else:
            self.put(effect)

    def give(self, asked: TakeState, *blocks: bytes) -> None:
        """Answer the site's question for a state, unless that is done."""
        if asked in self.owed and not self.driver.ended:
            self.driver.do(self.driver.site.state_taken(asked.process, asked.group, asked.view, blocks))
            self.owed.remove(asked)

    def load(self, *, may_found: bool) -> None:
        """Load what was given at the join. If the state is lost, the oldest joiner keeps the one that it has brought.

        Errors: ``Refused`` if the founder keeps no state; ``StateLost`` if it is lost, unless the joiner ``may_found``.
        """
        given, self.given = self.given, ()
        if given == (KEEPS_NONE,):
            raise Refused(f"cannot join {self.name!r} with a state: its founder keeps no state; give it one")
        is_lost = self.view is not None and self.origin >= self.view.number  # since this one has joined
        if is_lost and not may_found:
            raise StateLost(f"expected the state of {self.name!r}, but it is lost: create=True accepts a new one")
        if is_lost:
            self.driver.host.log.warning("the state has begun anew", group=self.name, view=self.origin)
        if given and self.state is not None:
            self.state.load(given[1])

    def _reached(self, item: Any) -> Event | None:
        if isinstance(item, TakeState):
            if self.state is None or self.is_abandoned:
                return None
            data = self.state.save()
            if not isinstance(data, bytes | bytearray | memoryview):
                raise TypeError(f"expected bytes from save() of the state of {self.name!r}; {type(data).__name__} came")
            self.give(item, HAS_STATE, bytes(data))
            return None
        if isinstance(item, View):
            self.view = item
        else:
            self.configuration[item.key] = item.value
        return super()._reached(item)
