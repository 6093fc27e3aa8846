"""The callbacks that tools register with a member, listed in the order of the member's life.

Any number of tools may add to a hook. The special interfaces of recovery, access control and migration are in
``parts``.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterator
from typing import Any

from attrs import Factory, define

from vsync.node import Message, View
from vsync.tools.rpc.background import Work
from vsync.tools.rpc.envelopes import Answer
from vsync.types import Address


@define(kw_only=True)
class Hooks:
    """The callbacks of tools that a member calls when it joins, while it serves, and when it leaves.

    Any tool may add its functions. The functions in a list are called in the order of the list.
    """

    # -- Joining --------------------------------------------------------------------------------

    before_joining: list[Work] = Factory(list)  # these run before each attempt to join the group
    # These run before the first event, if no member gave this one a state.
    on_create: list[Work] = Factory(list)
    # In a migration, a successor waits for these before it takes its rank. Each gets the member that it replaces.
    warm_ups: list[Callable[[Address], Awaitable[object]]] = Factory(list)

    # -- Serving --------------------------------------------------------------------------------

    background: list[Work] = Factory(list)  # these run as long as it is a member
    on_views: list[Callable[[View], object]] = Factory(list)  # the members or their ranks have changed
    on_copies: list[Callable[[Answer, Address], object]] = Factory(list)  # a member has copied its reply to the group
    on_era: list[Callable[[int], object]] = Factory(list)  # a part of the history may be lost
    on_level: list[Callable[[], object]] = Factory(list)  # the level has risen, at the same point at all members
    # By entry: a function that serves a request and the similar requests that follow it. It returns the first event
    # that it has not served.
    runs: dict[str, Callable[[Message[Any], Iterator[Any]], Any]] = Factory(dict)

    # -- Leaving --------------------------------------------------------------------------------

    before_leaving: list[Work] = Factory(list)  # the block of the service has ended, but the member still serves
    # These run when the membership has ended. A tool drops what it knows of the membership, since another may follow:
    # after an exclusion (``rejoining``), or if a joiner starts over before it is admitted (``Recovery``).
    on_close: list[Callable[[], object]] = Factory(list)
