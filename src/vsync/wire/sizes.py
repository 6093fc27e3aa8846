"""The size limit of a request, and estimates of the size of a message."""

from __future__ import annotations

from typing import Any, Final

from vsync.errors import LocalProtocolError
from vsync.messages import Content, MessageBatch, ProcessMessage
from vsync.requests import Changing, Creating, Flushing, Joining, Killing, Multicasting, Request
from vsync.symbol_table import SymbolTable, weight_of_all
from vsync.wire.codec import BYTES_MAX, PACKET_BYTES_MAX, encode

CALL_BYTES_MAX: Final = 1 << 20
"""The default limit on the encoded size of one request."""

CALL_BYTES_LIMIT: Final = BYTES_MAX // 2
"""The highest value to which a site's limit on the size of a request can be set.

It leaves room for the rest of the packet.
"""


def check_size(request: Request, bytes_max: int) -> None:
    """Raise ``LocalProtocolError`` if the content of a request encodes to more than ``bytes_max`` bytes.

    Call this first, so that a rejected request changes nothing.
    """
    size = len(encode(_content_of(request))) - 1  # without the version
    if size > bytes_max:
        raise LocalProtocolError(f"the request has {size} bytes, but the limit is {bytes_max}: send them in parts")


def _content_of(request: Request) -> Any:
    """The part of a request that is sent: the table of a multicast, the change of a group, or names and credentials."""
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
    """The approximate encoded size of a content. For the multicast of a process, only its payload counts."""
    if type(content) is ProcessMessage:
        return content.payload.weight
    if type(content) is MessageBatch:
        return weight_of_all(content.payloads)
    if isinstance(content, SymbolTable):
        return content.weight
    return len(content) if isinstance(content, str) else len(encode(content, PACKET_BYTES_MAX))
