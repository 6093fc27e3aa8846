"""The decisions of access control. Each fails closed: an error, or a result that is no decision, means a refusal.

A request of the application has to pass the filters. A tool's housekeeping request (*upkeep*), such as an expiry, a
release or an abort, bypasses them. Refusing upkeep would protect nothing, and would leave a lock or another resource
taken forever. The members recognize upkeep by its sender, its body and their replicated state (``Entries.upkeep``,
``Attachments.check``). Requests have no flag for upkeep, because any sender could set such a flag.

Python treats most objects as true, even a coroutine that nobody has awaited, or a method that nobody has called. So a
check that was meant to say no would admit everybody. Every result therefore goes through ``is_yes``.

Paper: Birman and Joseph 1987, sections 3.10 and 4 (filters).
"""

from __future__ import annotations

import inspect
from collections.abc import Callable, Collection, Iterable
from typing import Any

from vsync.errors import Refused
from vsync.node.client.user_code import call_synchronously, finished
from vsync.tools.rpc.request import Request
from vsync.types import Address


def is_yes(answer: object) -> bool:
    """Return whether the result of an access check grants access.

    Raises ``Refused`` if ``answer`` is no decision, such as a function or a generator, which Python would treat as
    true.
    """
    if inspect.isgenerator(answer) or inspect.isroutine(answer):
        raise Refused(f"an access check returned a {type(answer).__name__}, which is no answer: return True or False")
    return bool(finished(answer))


def lets_pass(filter: Callable[[Any], object], subject: object) -> bool:
    """Call a filter with ``subject``, and return whether the filter accepts it.

    A filter accepts by returning a true value. It also accepts by returning None, because a filter need not decide.
    """
    answer = call_synchronously(filter, subject)
    return answer is None or is_yes(answer)


def passes_filters(filters: Iterable[Callable[[Request], object]], request: Request) -> bool:
    """Run the filters on a request, and return whether the request should go on to its handler.

    Returns False if a filter has answered the request itself. Raises ``Refused`` if a filter rejects the request.
    """
    for each in filters:
        if not lets_pass(each, request):
            raise Refused("a filter refused the request")
        if request.is_answered:
            return False
    return True


def check_credentials(required: str, shown: str, *, is_admitted: bool = True) -> None:
    """Raise ``Refused`` unless a process that asks for a service's state would be allowed to join the service.

    The credentials that the process has ``shown`` must equal the ``required`` ones, if the service requires any.
    ``is_admitted`` is the result of the service's own check of joiners.
    """
    if (required and shown != required) or not is_admitted:
        raise Refused("the service needs credentials, and these are missing or wrong")


def check_is_member(sender: Address, members: Collection[Address]) -> None:
    """Raise ``Refused`` unless the sender of a request is a member."""
    if sender not in members:
        raise Refused(f"{sender} is not a member, and only members may call this entry")
