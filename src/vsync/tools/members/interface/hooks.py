"""The functions of tools that a member calls, in the order of a member's life."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable, Iterator
from contextlib import AbstractAsyncContextManager
from typing import Any

from attrs import Factory, define

from vsync.node import Group, Message, View
from vsync.node.values.sick_members import Hang
from vsync.tools.rpc.background import Work
from vsync.tools.rpc.envelopes import Answer
from vsync.tools.rpc.request import Request
from vsync.types import Address


@define(kw_only=True)
class Hooks:
    """Any tool may add to a list, whose functions are called in that order. Another field is set by the named tool."""

    # -- Joining --------------------------------------------------------------------------------

    checks: list[Callable[[], object]] = Factory(list)  # each raises ``Refused`` if the tools do not fit together
    # The block of the service, in place of ``serving``. ``Recovery`` first decides whether to join or to restart.
    enter: Callable[[], AbstractAsyncContextManager[object]] | None = None
    # In place of the plain join (``check_joins``, ``Election``). Its argument says whether it may create the group.
    get_admitted: Callable[[bool], AbstractAsyncContextManager[Group]] | None = None
    before_joining: list[Work] = Factory(list)  # these run before each attempt to join the group
    # Whether a process that has shown the group's credentials may have the state (``check_joins``).
    is_admitted: Callable[[Address], bool] = lambda process: True
    # These run before the first event, if no member gave this one a state.
    on_create: list[Work] = Factory(list)
    # In a migration, a successor waits for these before it takes its rank. Each gets the member that it replaces.
    warm_ups: list[Callable[[Address], Awaitable[object]]] = Factory(list)

    # -- Serving --------------------------------------------------------------------------------

    background: list[Work] = Factory(list)  # these run as long as it is a member
    on_views: list[Callable[[View], object]] = Factory(list)  # the members or their ranks have changed
    on_copies: list[Callable[[Answer, Address], object]] = Factory(list)  # a member has copied its reply to the group
    on_hangs: list[Callable[[Hang, Address], object]] = Factory(list)  # a daemon reports that a member hangs
    on_renewals: list[Callable[[Address], None]] = Factory(list)  # this process continues a session
    on_era: list[Callable[[int], object]] = Factory(list)  # a part of the history may be lost
    on_level: list[Callable[[], object]] = Factory(list)  # the level has risen, at the same point at all members
    # By entry: serves a request together with the like ones that follow, and returns the first event that it has left.
    runs: dict[str, Callable[[Message[Any], Iterator[Any]], Any]] = Factory(dict)
    # Returns those members of a view that have a rank, in its order (``Migration``).
    ranked: Callable[[tuple[Address, ...]], tuple[Address, ...]] = tuple

    # -- The log (``Recovery``) -----------------------------------------------------------------

    has_log: bool = False
    # Whether these members could acknowledge updates without the others.
    are_enough: Callable[[Iterable[Address]], bool] = lambda members: True
    # Answers a barrier when all earlier updates are on disk.
    reply_when_logged: Callable[[Request], None] = Request.skip
    # Gets a client's request for the entries, and returns True if it will send them later.
    delay_client: Callable[[Request], bool] = lambda request: False

    # -- Leaving --------------------------------------------------------------------------------

    before_leaving: list[Work] = Factory(list)  # the block of the service has ended, but the member still serves
    # It is no longer a member. A tool drops here what it knows of the membership, since another may follow: after an
    # exclusion (``rejoining``), or if a joiner starts over before it is admitted (``Recovery``).
    on_close: list[Callable[[], object]] = Factory(list)
