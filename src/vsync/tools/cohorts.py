"""Coordinator-cohort: one member acts on a request, and the others stand by to take over, one by one.

Spec: CoordinatorCohort.
Paper: Birman and Joseph 1987, sections 3.3, 5 (external actions) and 6.
"""

from __future__ import annotations

import functools
import inspect
from collections.abc import Callable, Collection, Iterable, Sequence
from typing import Any

from vsync.messages import Primitive
from vsync.node import Refused, View
from vsync.node.bodies import decoder_of
from vsync.tools.entries import SECONDS, Entry, Routine, body_of
from vsync.tools.envelopes import Answer
from vsync.tools.request import Request
from vsync.tools.service import R, Service, plain
from vsync.types import Address

Key = tuple[Address, int]
Participants = Callable[[Request[Any]], Iterable[Address]]


def line_of(participants: Sequence[Address], caller: Address, machine_of: Callable[[Address], str]) -> list[Address]:
    """Who acts, and who takes over: those at the caller's site, then on its machine, then the rest.

    Beyond the site, the order is a circular scan from the place that the number of the caller's site gives.
    """
    start = caller.site % max(len(participants), 1)
    scan = [each for each in (*participants[start:], *participants[:start]) if each.at != caller.at]
    scan.sort(key=lambda each: machine_of(each) != machine_of(caller))
    return [each for each in participants if each.at == caller.at] + scan


class CohortMachine:
    """The requests for which one member stands by, each with those who are before it in the line."""

    def __init__(self) -> None:
        self.before: dict[Key, Sequence[Address]] = {}

    def stand_by(self, key: Key, before: Sequence[Address]) -> None:
        """Watch these participants."""
        self.before[key] = before

    def copied(self, key: Key) -> bool:
        """Stop watching, for the caller has its answer; return whether this member was watching."""
        return self.before.pop(key, None) is not None

    def take_over(self, members: Collection[Address]) -> list[Key]:
        """The requests on which this member has to act in this view.  Spec: CoordinatorCohort!Coordinates."""
        due = [key for key, before in self.before.items() if not any(each in members for each in before)]
        return [key for key in due if self.copied(key)]


def coordinated(
    service: Service,
    *,
    name: str = "",
    requires: Primitive | None = None,
    participants: Participants = lambda request: request.members,
    got_reply: Callable[[Request[Any], Any], object] | None = None,
    take_over: Routine | None = None,
    seconds: float | None = SECONDS,
) -> Callable[[R], R]:
    """Make an action an entry that one member runs. The caller gets one reply; the action may run more than once.

    Arguments: ``participants`` must give the same list at all members; each cohort calls ``got_reply`` with the request
    and the result; one that takes over runs ``take_over``, if there is one, in place of the action.
    """

    def add(action: R) -> R:
        cohort = _Cohort(service, action, take_over or action, participants, got_reply and plain(got_reply), seconds)
        service.add_entry(
            name or action.__name__, Entry(routine=cohort.asked, body=body_of(action), seconds=seconds), requires
        )
        service.on_view(cohort.view_changed)
        service.on_copies.append(cohort.copied)
        return action

    return add


def external(service: Service, *, outcome: Routine | None = None, **options: Any) -> Callable[[R], R]:
    """Like ``coordinated``, for an action in the outside world that must not be repeated blindly.

    All cohorts have the request, and all earlier multicasts of the coordinator, before it acts. One that takes over
    asks ``outcome`` first: that returns the result if the action has happened, and None if not. Without that routine,
    the caller is told that nobody knows.
    """

    def add(action: R) -> R:
        @functools.wraps(action)
        async def act(request: Request[Any]) -> Any:
            await service.group.flush()
            return await result_of(action, request)

        async def take_over(request: Request[Any]) -> Any:
            if outcome is None:
                raise Refused(f"the outcome of {request.id} is unknown, for its coordinator has failed: look outside")
            result = await result_of(outcome, request)
            return await act(request) if result is None else result

        coordinated(service, requires="uniform", take_over=take_over, **options)(act)
        return action

    return add


async def result_of(routine: Callable[..., Any], *arguments: Any) -> Any:
    """Call a routine that may be ``async``."""
    result = routine(*arguments)
    return await result if inspect.isawaitable(result) else result


class _Cohort:
    def __init__(
        self,
        service: Service,
        action: Routine,
        again: Routine,
        participants: Participants,
        got_reply: Callable[[Request[Any], Any], object] | None,
        seconds: float | None,
    ) -> None:
        self.service, self.action, self.again = service, action, again
        self.participants, self.got_reply, self.seconds = participants, got_reply, seconds
        self.machine = CohortMachine()
        self.requests: dict[Key, Request[Any]] = {}

    def asked(self, request: Request[Any]) -> Any:
        listed = [each for each in dict.fromkeys(self.participants(request)) if each in request.members]
        line = line_of(listed, request.sender, self.service.node.machine_of)
        if self.service.me not in line:
            return None
        if before := line[: line.index(self.service.me)]:
            key = request.sender, request.ask.number
            self.requests[key] = request
            self.machine.stand_by(key, before)
            return request.defer()
        request.speak_for(self.service.group.address)
        return self._act(self.action, request)

    def view_changed(self, view: View) -> None:
        for key in self.machine.take_over(self.service.group.view.members):
            self.requests[key].speak_for(self.service.group.address)
            self.service.entries.run(
                lambda request: self._act(self.again, request), self.requests.pop(key), self.seconds
            )

    def copied(self, answer: Answer) -> None:
        def tell(request: Request[Any]) -> None:
            if answer.what == "reply" and self.got_reply:
                self.got_reply(request, decoder_of(Any)(answer.body))

        if self.machine.copied(key := (answer.caller, answer.number)):
            request = self.requests.pop(key)
            request.is_answered = True
            self.service.entries.run(tell, request, None)

    async def _act(self, action: Routine, request: Request[Any]) -> None:
        result = await result_of(action, request)
        if self.service.is_open and not request.is_deferred:
            request.reply(result)
