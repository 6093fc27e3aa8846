"""Envelopes: the bodies of the messages that tools send. Each is an array that begins with its tag.

``Ask`` and ``Answer`` are defined in ``vsync.node.values.rpc``, because a process without tools needs them, too.

Paper: Birman and Joseph 1987, section 4 (entry points, session ids).
"""

from __future__ import annotations

from typing import Final

from msgspec import Raw, Struct

from vsync.errors import Refused
from vsync.node.values.bodies import encoded
from vsync.node.values.events import OWN as OWN
from vsync.node.values.rpc import LISTS as LISTS
from vsync.node.values.rpc import NOTHING as NOTHING
from vsync.node.values.rpc import Answer as Answer
from vsync.node.values.rpc import Ask as Ask
from vsync.node.values.sick_members import Hang
from vsync.types import Address

ENTRIES: Final = OWN + "entries"
LOGGED: Final = OWN + "logged"
"""The entry that replies when the member has logged all earlier updates."""
OLDER, WRITTEN = "older", "written"
"""Bodies of a ``LOGGED`` request that is answered after the next write, even if too few members have logs.

With ``WRITTEN``, all members reply. With ``OLDER``, only the members that are older than the sender reply, and the rest
send null replies.
"""
LOGGED_SOON: Final = OWN + "logged soon"
"""In a list of entries, this stands for ``LOGGED`` while ``Recovery`` is being added to a running service."""
TOOLS: Final = OWN + "tools"
"""The entry that replies with the names of a member's states."""


class Answers(Struct, frozen=True, array_like=True, gc=False, omit_defaults=True, tag=OWN + "answers"):
    """One message with a member's replies to consecutive requests of one caller.

    ``number`` identifies the first of these requests, and ``bodies`` has the encoded replies.

    ``is_gated`` says that this member reveals no update of a map, counter or queue before all members have logged it.
    This holds if the member has a log, its reads wait for the logs, and no filter sees its requests.
    """

    caller: Address
    number: int
    bodies: list[Raw]
    is_gated: bool = False


class ErrorAnswer(Answer, frozen=True, tag=OWN + "answer"):
    """An ``Answer`` that reports an error, with an additional ``code`` that says why; see ``refusal_codes``.

    The code is empty in old journals (the recorded inputs of an application). This class has the same tag as
    ``Answer``, so a receiver that decodes the message as an ``Answer`` just skips the code.
    """

    code: str = ""


Envelope = Ask | Answer | Hang


def is_envelope(body: bytes) -> bool:
    """Return whether an encoded body looks like a message of the tools.

    Such a message is an array whose tag begins with ``vsync.``.
    """
    return body[0] >> 4 == 9 and body.startswith(b"vsync.", 2)


def raw(body: object) -> Raw:
    """Encode a body. Raises ``Refused`` if that is impossible."""
    try:
        return Raw(encoded(body))
    except (TypeError, ValueError, OverflowError, RecursionError) as error:
        raise Refused(f"this message cannot be sent: {error}") from None
