"""Finds the replies of a journal that would reach the wrong call of changed code.

A reply names its request only by a number, and a process numbers its requests as it makes them. Suppose that the
recorded code read a map and then took a lock, and the fixed code takes the lock first. Its request 1 is now the lock's,
and would get the map's reply. The journal cannot say what the service would have answered, so the replay ends there.

Other arguments do no such harm, and neither does another entry of the application itself, whose replies no tool reads.
"""

from __future__ import annotations

import re
from typing import Final

from vsync.node.values import calls
from vsync.node.values.bodies import bodies_in
from vsync.testing.players.made_calls import MadeCall, is_barrier
from vsync.tools.request_text import answers_in, describe_request, envelope_in
from vsync.tools.rpc.envelopes import Ask
from vsync.types import Address

_WRITE: Final = re.compile(r"\.(put|add|delete|compare_and_set|transact)$")
"""These methods of a map or a counter all get a number as their reply."""


class RequestPairs:
    """The requests of one process in the journal and in the replay, paired by their numbers.

    Attributes:
        mismatched: The requests of the replay whose number the journal has for another kind of request.
    """

    def __init__(self, process: Address) -> None:
        self.mismatched: dict[int, MadeCall] = {}
        self._process = process
        self._unpaired: dict[tuple[int, bool], tuple[Ask, MadeCall]] = {}  # by number, and whether it is recorded

    def add(self, made: MadeCall, *, is_recorded: bool) -> None:
        """Note a call of the journal or of the replay."""
        ask = envelope_in(made.call.bodies) if isinstance(made.call, calls.Multicast) else None
        if not isinstance(ask, Ask):
            return
        if (ask.number, not is_recorded) not in self._unpaired:
            self._unpaired[ask.number, is_recorded] = ask, made
            return
        other_ask, other = self._unpaired.pop((ask.number, not is_recorded))
        if other != made and kind_of(other_ask) != kind_of(ask):
            self.mismatched[ask.number] = other if is_recorded else made

    def misled_by(self, messages: calls.Messages) -> MadeCall | None:
        """Return a call of the replay that would take one of these messages for its reply, although it is another's."""
        for body in bodies_in(messages.bodies) if self.mismatched else ():
            numbers = [answer.number for answer in answers_in(body) if answer.caller == self._process]
            ask = envelope_in(body)
            if isinstance(ask, Ask) and messages.sender == self._process:  # a member answers its own request
                numbers.append(ask.number)
            for number in numbers:
                if number in self.mismatched:
                    return self.mismatched[number]
        return None


def kind_of(ask: Ask) -> str:
    """Return a name that two requests share if each can read the other's reply."""
    if is_barrier(ask):
        return "a barrier"
    call = describe_request(ask)
    if call.name == ask.entry and not call.is_internal:
        return "an entry of the application"
    return _WRITE.sub(".write", call.name)
