"""Describes the calls of an application as its author wrote them, each with the line that made it.

A batch of multicasts is split, so that each message body is one call.
"""

from __future__ import annotations

import asyncio
import os
import sys
from collections.abc import Iterator
from types import FrameType
from typing import Any, Final, NamedTuple

import attrs
from msgspec.structs import astuple

from vsync.files.own_source import is_application
from vsync.node.values import calls
from vsync.node.values.bodies import encoded
from vsync.node.values.events import OWN, group_title
from vsync.tools.coordination import launcher
from vsync.tools.request_text import (
    CHARACTERS_MAX,
    Call,
    body_text,
    describe_request,
    envelope_in,
    is_internal,
    reply_text,
    value_text,
)
from vsync.tools.rpc.envelopes import ENTRIES, LOGGED, Answer, Ask
from vsync.tools.rpc.request import Request
from vsync.types import Address

_BARRIERS: Final = ((LOGGED, encoded(None)), (ENTRIES, encoded(True)))


class Place(NamedTuple):
    """A line of the application."""

    file: str
    line: int

    def __str__(self) -> str:
        """Return ``app.py:12``, with the path from the working directory if the file is below it."""
        return f"{self.file.removeprefix(os.getcwd() + os.sep)}:{self.line}"


class Source(NamedTuple):
    """Where a call was made: the line of the application, and the task, as in ``MadeCall``."""

    place: Place | None = None
    task: int = 0


@attrs.frozen
class MadeCall:
    """One call, without its id. A multicast has a single encoded body in ``bodies``, and not a batch.

    Attributes:
        seconds: When it was made, since the node was opened.
        spawn: Which process made it: 0, or the number of a spawned one.
        to: For a multicast, the names of its groups, as far as the process knows them.
        place: The line that made it, if that is known.
        local_reply: For a read that a member answers from its own replica, the encoded reply. Such a read sends
            nothing, so the journal does not have it, and ``call`` is the request that a client would have sent.
        request: For a reply, the request that it answers, if that is known.
        task: Identifies the task that made it, if the application's own code was running; else 0.
    """

    call: calls.Call
    spawn: int
    seconds: float = attrs.field(eq=False)
    to: tuple[str | Address, ...] = attrs.field(eq=False, default=())
    place: Place | None = attrs.field(eq=False, default=None)
    local_reply: bytes | None = None
    request: Ask | None = attrs.field(eq=False, default=None)
    task: int = attrs.field(eq=False, default=0)

    @property
    def answer(self) -> Answer | None:
        """The reply that this call sends, if it is one."""
        envelope = envelope_in(self.call.bodies) if isinstance(self.call, calls.Multicast) else None
        return envelope if isinstance(envelope, Answer) else None

    @property
    def verb(self) -> str:
        """The word between the process and the ``text``."""
        return "sends" if self.answer else "calls"

    @property
    def is_internal(self) -> bool:
        """Whether vsync makes it for purposes of its own, so that the author of the application has never seen it."""
        match self.call:
            case calls.Multicast(bodies=body):
                return is_internal(body) or any(isinstance(name, str) and not group_title(name) for name in self.to)
            case calls.Join(group) | calls.Leave(group) | calls.Configure(group) | calls.Add(group) | calls.Kill(group):
                return group_title(group) is None or only_waits(self.call)
        return True

    @property
    def is_of_application(self) -> bool:
        """Whether the application has asked for it, or it is the reply to a request of an application."""
        if self.answer:
            return self.request is not None and not describe_request(self.request).is_internal
        ask = envelope_in(self.call.bodies) if isinstance(self.call, calls.Multicast) else None
        entry = ask.entry if isinstance(ask, Ask) else ""
        # These calls of the application use the entries or the groups that the tools have for themselves.
        is_watch = entry.startswith("read map ")
        is_sensor_reading = entry == OWN + "reading"
        is_launch = launcher.NAME in self.to and entry in ("start", "run", "wait")
        return is_watch or is_sensor_reading or is_launch or not self.is_internal

    @property
    def is_barrier(self) -> bool:
        """Whether it is a request that only waits until all members have caught up."""
        ask = envelope_in(self.call.bodies) if isinstance(self.call, calls.Multicast) else None
        return isinstance(ask, Ask) and is_barrier(ask)

    def text(self, *, with_bodies: bool = True, characters_max: int | None = CHARACTERS_MAX) -> str:
        """Return the call as source code, such as ``stock.put("sold", 3)`` or ``join("shop")``."""
        if (answer := self.answer) and self.request:
            return _reply_text(answer, describe_request(self.request), with_bodies, characters_max)
        match call := self.call:
            case calls.Multicast(kind=kind, bodies=body):
                text = body_text(body, with_bodies=with_bodies, characters_max=characters_max)
                if isinstance(envelope_in(body), Ask):
                    return text
                to = ", ".join(value_text(each) if isinstance(each, str) else str(each) for each in self.to)
                if envelope_in(body):
                    return f"{text} to {to}"
                method, keyword = ("abcast", ", uniform=True") if kind == "uniform" else (kind, "")
                return f"{method}({text if with_bodies else '...'}{keyword}) to {to}"
            case calls.Join(group) | calls.Leave(group) | calls.Kill(group):
                arguments: tuple[object, ...] = (group,)
            case _:
                arguments = astuple(call)[:-1]  # the last field is the id
        texts = [str(each) if isinstance(each, Address) else value_text(each, characters_max) for each in arguments]
        if isinstance(call, calls.Configure) and not with_bodies:
            texts[-1] = "..."
        return f"{type(call).__name__.lower()}({', '.join(texts)})"


def is_barrier(ask: Ask) -> bool:
    """Whether a request only waits until all members have caught up."""
    return ask.kind == "cbcast" and (ask.entry, bytes(ask.body)) in _BARRIERS


def _reply_text(answer: Answer, request: Call, with_bodies: bool, characters_max: int | None) -> str:
    """Return words such as ``the reply 8 to total.add(7) from 2.1.1``."""
    if with_bodies and answer.what != "null":
        return f"{' to '.join(reply_text(request, answer, characters_max=characters_max))} from {answer.caller}"
    call = request.text(with_bodies=with_bodies, characters_max=characters_max)
    return f"a {'null ' * with_bodies}reply to {call} from {answer.caller}"


class OtherTimer(NamedTuple):
    """How a timer of the application differs from the journal's, and the line that has set it, if that is known."""

    words: str
    place: Place | None = None


@attrs.frozen
class Difference:
    """The first call that differs: the journal's, and the application's. None stands for no further call."""

    expected: MadeCall | None
    actual: MadeCall | None

    @property
    def seconds(self) -> float:
        """When it happened."""
        call = self.expected or self.actual
        assert call is not None
        return call.seconds

    def texts(self) -> tuple[str, str]:
        """Return both calls in words, with as much detail as it takes to tell them apart."""
        expected, actual = self.expected, self.actual
        if expected and expected.answer and actual is None:
            return expected.text(), "no reply to that"
        if actual and actual.answer and expected is None:
            return "no reply to that request", actual.text()
        if expected is None or actual is None:
            return (expected.text() if expected else "no further call", actual.text() if actual else "no call")
        for characters_max in (CHARACTERS_MAX, None):
            texts = expected.text(characters_max=characters_max), actual.text(characters_max=characters_max)
            if texts[0] != texts[1]:
                return texts
        if expected.answer and actual.answer and expected.answer.body != actual.answer.body:
            # A tool's reply has more than the result of the call, such as the id of a job.
            whole = [Call("").result_text(bytes(each.body), None) for each in (expected.answer, actual.answer)]
            return f"{expected.text()}, sent as {whole[0]}", f"{actual.text()}, sent as {whole[1]}"
        return f"{expected.text()}, as {expected.call}", f"{actual.text()}, as {actual.call}"

    def __str__(self) -> str:
        expected, actual = self.texts()
        place = f" at {self.actual.place}" if self.actual and self.actual.place else ""
        return f"after {self.seconds:.3f} s, the journal has {expected}, but the application made {actual}{place}"


def application_frames() -> Iterator[FrameType]:
    """Yield the frames of the application's own code in the running task or callback, the innermost first."""
    frame: FrameType | None = sys._getframe()
    while frame and frame.f_code is not asyncio.Handle._run.__code__:  # below that is whoever runs the loop
        if is_application(frame.f_code.co_filename):
            yield frame
        frame = frame.f_back


def running_place() -> Place | None:
    """Return the innermost line of the application in the running task or callback, if it has one."""
    for frame in application_frames():
        return Place(frame.f_code.co_filename, frame.f_lineno)
    return None


def only_waits(call: calls.Call) -> bool:
    """Whether it is a flush, or the GBCAST with which a subscriber waits until all nodes know its group."""
    return isinstance(call, calls.Flush) or (isinstance(call, calls.Configure) and call.group.startswith(OWN + "news "))


def replying_place() -> Place | None:
    """Return the line of the application that is calling a method such as ``Request.reply``, if one is.

    Most replies are sent after the entry or the update has returned. Any line that is running then is not their cause.
    """
    frame = sys._getframe()
    while frame.f_back and not is_application(frame.f_back.f_code.co_filename):
        frame = frame.f_back
    return running_place() if frame.f_globals.get("__name__") == Request.__module__ else None


def frames_of_task(task: asyncio.Task[Any]) -> list[FrameType]:
    """Return the frames of the application's own code in a task that waits, the innermost first."""
    return [frame for frame in _awaiting_frames(task) if is_application(frame.f_code.co_filename)][::-1]


def _awaiting_frames(task: asyncio.Task[Any]) -> Iterator[FrameType]:
    coroutine: Any = task.get_coro()
    while frame := getattr(coroutine, "cr_frame", None):
        yield frame
        coroutine = coroutine.cr_await
