"""The decisions of access control. Each fails closed: an error, or an answer that is none, refuses.

A request is either the application's, which has to pass the filters, or a tool's *upkeep*, which they do not see: an
expiry, a release, an abort. Refusing upkeep would protect nothing, and leave something taken for ever. The members tell
the two apart by the sender, the body and their replicated state (``Entries.upkeep``, ``Attachments.check``). No request
carries a mark for it, which any sender could set.

Python takes most objects for true, also a coroutine that nobody has awaited, or a method that nobody has called. So a
check that was meant to say no would admit everybody. Every answer therefore goes through ``is_yes``.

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
    """Whether an access check has given a true answer. Raises ``Refused`` if it has not decided."""
    if inspect.isgenerator(answer) or inspect.isroutine(answer):
        raise Refused(f"an access check returned a {type(answer).__name__}, which is no answer: return True or False")
    return bool(finished(answer))


def lets_pass(filter: Callable[[Any], object], subject: object) -> bool:
    """Ask a filter. It need not decide at all, so None is no objection; any other answer has to be true."""
    answer = call_synchronously(filter, subject)
    return answer is None or is_yes(answer)


def passes_filters(filters: Iterable[Callable[[Request], object]], request: Request) -> bool:
    """Return whether a request is to be served, or a filter has answered it. Raises ``Refused`` if one refuses it."""
    for each in filters:
        if not lets_pass(each, request):
            raise Refused("a filter refused the request")
        if request.is_answered:
            return False
    return True


def check_credentials(required: str, shown: str, *, is_admitted: bool = True) -> None:
    """Raise ``Refused`` unless a process that asks for the state of a service could join it."""
    if (required and shown != required) or not is_admitted:
        raise Refused("the service needs credentials, and these are missing or wrong")


def check_is_member(sender: Address, members: Collection[Address]) -> None:
    """Raise ``Refused`` unless the sender of a request is a member."""
    if sender not in members:
        raise Refused(f"{sender} is not a member, and only members may call this entry")
