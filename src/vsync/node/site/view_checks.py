"""View checks: a site asks the voters of its view whether that is still the latest one.

A next view needs a majority that has accepted it. So if a majority has accepted none, nobody had excluded the site when
it asked. A lease shows the same without a round trip, but only if the clocks keep running.

A check may always fail, as when a frame is lost. Its caller then multicasts.

Spec: ViewChecks.
"""

from __future__ import annotations

import asyncio
from itertools import count
from typing import NamedTuple

from msgspec.structs import replace

from vsync.node.net.peers import Peers
from vsync.node.site.driver import Driver
from vsync.node.values.frames import ViewCheck
from vsync.types import Address


class _Check(NamedTuple):
    waiting: list[asyncio.Future[bool]]
    confirmed: set[Address]
    quorum: int
    timeout: asyncio.TimerHandle


class ViewChecks:
    """Asks the voters whether this site's view is still the latest, and answers that question for other sites."""

    def __init__(self, driver: Driver, system: str, peers: Peers) -> None:
        self._driver = driver
        self._who = driver.site.who
        self._system = system
        self._peers = peers
        self._numbers = count(1)
        self._waiting: list[asyncio.Future[bool]] = []  # the callers that wait for the next check to begin
        self._checks: dict[int, _Check] = {}  # the checks in flight, by number
        self._loop = asyncio.get_running_loop()

    def check(self) -> asyncio.Future[bool]:
        """Ask the voters whether this site's view is still the latest, and return a future for the result.

        True means that a quorum has confirmed the view after this call. False only means that it is unconfirmed. Calls
        in one iteration of the event loop share a round trip.
        """
        if not self._waiting:
            self._loop.call_soon(self._begin)
        self._waiting.append(self._loop.create_future())
        return self._waiting[-1]

    def received(self, frame: ViewCheck) -> None:
        """Handle a ``ViewCheck`` frame, which is another site's question, or an answer to this site's question.

        Spec: ViewChecks!Confirm.
        """
        if frame.system != self._system:
            return
        if frame.by is None:
            if self._may_confirm(frame.view):
                self._peers.send_back(frame.site.site, replace(frame, by=self._who))
        elif frame.site == self._who:
            self._confirmed(frame.number, frame.by)

    def _may_confirm(self, number: int) -> bool:
        """Return whether this site is in view ``number``, and has accepted no proposal for a later view.

        Spec: ViewChecks!MayConfirm.
        """
        site = self._driver.site
        view = None if self._driver.ended else site.agreed_view()
        return view is not None and view.id == number and site.accepted_proposal() is None

    def _begin(self) -> None:
        driver, waiting, self._waiting = self._driver, self._waiting, []
        if not (view := driver.site.agreed_view()) or not self._may_confirm(view.id):
            return _answer(waiting, False)
        voters = view.voters
        asked, quorum = [*filter(self._can_be_asked, voters)], max(len(voters) // 2 + 1, driver.voters_min)
        if len(asked) < quorum:
            return _answer(waiting, False)
        frame = ViewCheck(self._system, self._who, view.id, next(self._numbers))
        timeout = self._loop.call_later(driver.host.settings.lease_seconds / 4, self._finish, frame.number, False)
        self._checks[frame.number] = _Check(waiting, set(), quorum, timeout)
        for site in asked:
            if site == self._who:
                self._confirmed(frame.number, site)
            else:
                self._peers.send_back(site.site, frame)

    def _can_be_asked(self, site: Address) -> bool:
        return site == self._who or self._peers.hello_of(site, self._system) is not None

    def _confirmed(self, number: int, by: Address) -> None:
        """Count one site's confirmation of the view, and complete the check once a quorum has confirmed.

        ``number`` identifies the check, and ``by`` is the confirming site.

        Spec: ViewChecks!IsConfirmed.
        """
        if check := self._checks.get(number):
            check.confirmed.add(by)
            if len(check.confirmed) >= check.quorum:
                self._finish(number, True)

    def _finish(self, number: int, is_confirmed: bool) -> None:
        check = self._checks.pop(number)
        check.timeout.cancel()
        _answer(check.waiting, is_confirmed)


def _answer(waiting: list[asyncio.Future[bool]], is_confirmed: bool) -> None:
    for each in waiting:
        if not each.done():
            each.set_result(is_confirmed)
