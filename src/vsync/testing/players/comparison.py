"""Finds the first call in which a replay differs from its journal.

Bodies are compared one by one, because their batches depend on timing. A reply is compared with the reply to the same
request, because some replies wait for a log. All other calls have to come in the recorded order.

Another release or Python may take other steps (``aligned``). Once it has, two things are no longer the application's
doing: the order among the calls of different tasks, and the last digits of a reading of the clock.
"""

from __future__ import annotations

import re
from collections import deque
from typing import Final

from vsync.node.values import calls
from vsync.testing.players.made_calls import Difference, MadeCall
from vsync.tools.request_text import Encoded, envelope_in, value_text, without_session
from vsync.tools.rpc.envelopes import Ask
from vsync.types import Address

REORDER_SECONDS: Final = 1
"""How long a call may wait for its counterpart, while the other side has a different one."""

_READING: Final = re.compile(r"(?<![\w.])(?=[\d.]{12})(\d+\.\d+)")
"""A number with more digits than anybody types."""
_TICKET: Final = re.compile(r"(?<=[#~])\d+(?=[.~])")
"""In the name of a session or an attempt, the number that the process has counted up."""

Subject = tuple[int, Address, int] | None
"""What a call is compared by: for a reply the process, the caller and the number of the request; else None."""


class Comparison:
    """The calls of both sides. Those of ``other_tools`` are compared without the envelopes in which they travel.

    Attributes:
        expected: The journal's calls that the application has not made.
        actual: The reverse.
        difference: The first call that differs, once that is known.
        drift_seconds: 0 until the steps have shifted. Then, by how much readings of the clock may differ.
        with_encodings: Whether the bodies of the tools' requests count. They have arguments that the text of a call
            lacks, but also tickets, which depend on the order of the calls.
    """

    def __init__(self, began: float, *, other_tools: bool) -> None:
        self.expected: dict[Subject, deque[MadeCall]] = {}
        self.actual: dict[Subject, deque[MadeCall]] = {}
        self.difference: Difference | None = None
        self.drift_seconds = 0.0
        self.with_encodings = True
        self._began, self._other_tools = began, other_tools

    def add(self, made: MadeCall, *, is_recorded: bool) -> None:
        """Note a call, and compare it as soon as both sides have one."""
        answer = made.answer
        subject = (made.spawn, answer.caller, answer.number) if answer else None
        if self.difference and not answer:
            return  # replies are still paired, since an earlier one may turn out to be missing
        (self.expected if is_recorded else self.actual).setdefault(subject, deque()).append(made)
        self._pair(subject, made.seconds - REORDER_SECONDS if self.drift_seconds and not answer else None)

    def finish(self) -> None:
        """Note that no further call will come."""
        self._pair(None, None)

    def note(self, difference: Difference) -> None:
        """Note a call that differs."""
        self.difference = self.difference or difference
        self.expected.pop(None, None)
        self.actual.pop(None, None)

    def _pair(self, subject: Subject, may_wait_from: float | None) -> None:
        while subject in self.expected and subject in self.actual:
            expected, actual = self.expected[subject][0], self.actual[subject]
            index = self._counterpart(expected, actual)
            if index is None and may_wait_from is not None and expected.seconds >= may_wait_from:
                return
            _take(self.expected, subject, 0)
            made = _take(self.actual, subject, index or 0)
            if index is None:
                self.note(Difference(expected, made))

    def _counterpart(self, expected: MadeCall, actual: deque[MadeCall]) -> int | None:
        """Return the index of the same call, among those that may come next."""
        earlier_tasks = set[int]()
        for index, made in enumerate(actual):
            if index and not self.drift_seconds:
                break
            if made.task not in earlier_tasks and self._are_same(expected, made, is_in_order=not index):
                self.with_encodings &= not index
                return index
            if made.task:
                earlier_tasks.add(made.task)
        return None

    def _are_same(self, expected: MadeCall, actual: MadeCall, *, is_in_order: bool) -> bool:
        if expected == actual:
            return True
        if not (isinstance(expected.call, calls.Multicast) and isinstance(actual.call, calls.Multicast)):
            return False
        if (expected.spawn, expected.to) != (actual.spawn, actual.to) or not (self._other_tools or self.drift_seconds):
            return False
        old_text, new_text = expected.text(characters_max=None), actual.text(characters_max=None)
        if old_text != new_text:
            return self._differ_only_in_readings(old_text, new_text)
        old, new = envelope_in(expected.call.bodies), envelope_in(actual.call.bodies)
        if old is None:
            return False
        if not (isinstance(old, Ask) and isinstance(new, Ask)):
            return old == new or bool(self.drift_seconds) or not self.with_encodings
        return not (self.with_encodings and is_in_order) or self._differ_only_in_readings(_whole(old), _whole(new))

    def _differ_only_in_readings(self, old: str, new: str) -> bool:
        old_parts, new_parts = _READING.split(old), _READING.split(new)
        if old_parts[::2] != new_parts[::2]:
            return False
        numbers = zip(map(float, old_parts[1::2]), map(float, new_parts[1::2]), strict=True)
        return all(a == b or (a >= self._began and abs(a - b) <= self.drift_seconds) for a, b in numbers)


def _whole(ask: Ask) -> str:
    text = value_text([ask.kind, ask.wants_replies, Encoded(bytes(without_session(ask).body))], None)
    return _TICKET.sub("", text)


def _take(waiting: dict[Subject, deque[MadeCall]], subject: Subject, index: int) -> MadeCall:
    made = waiting[subject][index]
    del waiting[subject][index]
    if not waiting[subject]:
        del waiting[subject]
    return made
