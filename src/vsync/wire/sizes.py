"""How many bytes a process may hand in at once, and how many a message has.

There, a message has no content.
"""

from __future__ import annotations

from typing import Any, Final

from vsync.errors import LocalProtocolError
from vsync.messages import Content, MessageBatch, ProcessMessage
from vsync.requests import Changing, Creating, Flushing, Joining, Killing, Multicasting, Request
from vsync.symbol_table import SymbolTable, weight_of_all
from vsync.wire.codec import BYTES_MAX, PACKET_BYTES_MAX, encode

CALL_BYTES_MAX: Final = 1 << 20
"""How many bytes a process may hand in with one call, unless its site is made with another number."""

CALL_BYTES_LIMIT: Final = BYTES_MAX // 2
"""The greatest such number: what is sent has room for the rest of the packet."""


def check_size(request: Request, bytes_max: int) -> None:
    """Raise ``LocalProtocolError`` if a call hands in more than ``bytes_max`` bytes, encoded.

    Ask before anything else happens, so that a refused call changes nothing.
    """
    size = len(encode(_handed_in(request))) - 1  # without the version
    if size > bytes_max:
        raise LocalProtocolError(f"expected at most {bytes_max} bytes in one call; {size} came: send them in parts")


def _handed_in(request: Request) -> Any:
    """What others get of a request: the table of a multicast, the change of a group, or names and credentials."""
    match request:
        case Multicasting(payload=content) | Changing(change=content):
            return content
        case Joining(name=name, credentials=credentials) | Creating(name=name, credentials=credentials):
            return name, credentials
        case Killing(credentials=credentials):
            return credentials
        case Flushing():
            return None


def weight(content: Content | SymbolTable) -> int:
    """About how many bytes a content has: for a multicast of a process, those of its texts and other values."""
    if type(content) is ProcessMessage:
        return content.payload.weight
    if type(content) is MessageBatch:
        return weight_of_all(content.payloads)
    if isinstance(content, SymbolTable):
        return content.weight
    return len(content) if isinstance(content, str) else len(encode(content, PACKET_BYTES_MAX))
