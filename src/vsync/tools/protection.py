"""Protection: routines of the application decide who may join a service, and whose requests it takes.

The founder draws the credentials of the group at random. A joiner shows its own to the oldest member, or to the next if
that fails, and is told those of the group if the routine agrees. The site sets the sender of each message, so no
process can forge that.

Spec: CoordinatorCohort; Groups (Verify).
Paper: Birman and Joseph 1987, section 3.10.
"""

from __future__ import annotations

import contextlib
import secrets
from collections.abc import AsyncIterator, Callable
from typing import Any, Final

from vsync.node import Group, Refused
from vsync.node.events import WrongCredentials
from vsync.tools.cohorts import result_of
from vsync.tools.envelopes import OWN
from vsync.tools.replies import EntryFailed, Unanswered
from vsync.tools.request import Request
from vsync.tools.service import Service, plain
from vsync.types import Address

ADMIT: Final = OWN + "admit"


def check_senders(service: Service, trusts: Callable[[Request[Any]], object]) -> None:
    """Take a request of who is no member only if the routine says so. It must say the same at all members."""

    @service.filter
    def check(request: Request[Any]) -> None:
        if request.sender not in service.group.view.members and not trusts(request):
            raise Refused(f"{request.sender} is not trusted with {request.entry!r}")

    plain(trusts)


def check_joins(service: Service, admits: Callable[[Address, str], object]) -> None:
    """Let a process join, and get the state, only if the routine admits it with its ``credentials``."""
    shown = service.credentials

    @service.entry(name=ADMIT)
    async def admit(request: Request[str]) -> str | None:
        if request.rank:
            return None
        if not await result_of(admits, request.sender, request.body):
            raise Refused("these credentials are not admitted")
        return service.credentials

    @contextlib.asynccontextmanager
    async def door(create: bool) -> AsyncIterator[Group]:
        async with contextlib.AsyncExitStack() as block:
            service.credentials = secrets.token_hex(16)
            while True:
                with contextlib.suppress(WrongCredentials):
                    group = await block.enter_async_context(service.join(create))
                    break
                try:
                    with contextlib.suppress(Unanswered):
                        service.credentials = await service.call(ADMIT, shown, returns=str)
                except EntryFailed as error:
                    raise WrongCredentials(f"cannot join {service.name!r}: {error}") from None
            yield group

    service.door = door
