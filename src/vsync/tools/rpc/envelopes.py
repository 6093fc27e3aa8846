"""Envelopes: the bodies of the messages that tools send. Each is an array that begins with its tag.

Paper: Birman and Joseph 1987, section 4 (entry points, session ids).
"""

from __future__ import annotations

from typing import Final, Literal

from msgspec import Raw, Struct

from vsync.messages import Primitive
from vsync.node.values.bodies import encoded
from vsync.node.values.events import OWN as OWN
from vsync.node.values.events import Refused
from vsync.node.values.sick_members import Hang
from vsync.types import Address

ENTRIES: Final = OWN + "entries"
LOGGED: Final = OWN + "logged"
"""The entry that replies when the member has logged all earlier updates."""
TOOLS: Final = OWN + "tools"
"""The entry that replies with the names of a member's states."""
LISTS: Final = OWN + "lists"
"""An entry that does nothing. A member that has it tells its services apart in a request to a list."""
NOTHING: Final = Raw(encoded(None))


class Ask(Struct, frozen=True, array_like=True, gc=False, omit_defaults=True, tag=OWN + "ask"):
    """A request. ``number`` counts the requests of its sender. If it ``takes_batches``, ``Answers`` may reply.

    A request to a list has ``single``: the destinations that are processes, each with the service at which it is to
    serve the request. That may be empty. The answers to such a request name their services.

    If it ``takes_direct``, its caller copes with ``Answers`` that come as direct replies; see ``batches``.
    """

    number: int
    entry: str
    kind: Primitive
    wants_replies: bool
    body: Raw
    takes_batches: bool = False
    single: dict[Address, str] | None = None
    takes_direct: bool = False


class Answer(Struct, frozen=True, array_like=True, gc=False, omit_defaults=True, tag=OWN + "answer"):
    """A member's answer to a request. A process that is named in ``cc`` gets it from ``node.receive(Answer)``.

    Attributes:
        caller: The process that sent the request.
        number: The caller's number for the request.
        what: ``"reply"``, ``"null"`` for a null reply, or ``"error"``.
        body: The reply or the error message, encoded as MessagePack.
        quorum: The quorum of the entry, or 0.
        is_last: Whether it comes from a coordinator, so that no other member will reply.
        heir: If given, this is no answer yet: that process has taken over the request in a migration.
        instead_of: The member whose request the sender has taken over, if any.
        service: The service for which the sender answers, if the request went to a list of destinations.
    """

    caller: Address
    number: int
    what: Literal["reply", "null", "error"]
    body: Raw = NOTHING
    quorum: int = 0
    is_last: bool = False
    heir: Address | None = None
    instead_of: Address | None = None
    service: str = ""


class Answers(Struct, frozen=True, array_like=True, gc=False, omit_defaults=True, tag=OWN + "answers"):
    """A member's replies to consecutive requests of one caller, from the request with this ``number`` on.

    A member that ``is_gated`` shows nothing of a map, counter or queue before all members have logged it: it has a log,
    its reads wait for the logs, and no filter sees its requests. Only a request that ``takes_direct`` is told so.
    """

    caller: Address
    number: int
    bodies: list[Raw]
    is_gated: bool = False


Envelope = Ask | Answer | Hang


def is_envelope(body: bytes) -> bool:
    """Whether these bytes begin as an envelope does."""
    return body[0] >> 4 == 9 and body.startswith(b"vsync.", 2)


def raw(body: object) -> Raw:
    """Encode a body. Raises ``Refused`` if that is impossible."""
    try:
        return Raw(encoded(body))
    except (TypeError, ValueError, OverflowError, RecursionError) as error:
        raise Refused(f"this message cannot be sent: {error}") from None
