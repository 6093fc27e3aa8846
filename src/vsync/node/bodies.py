"""The bodies of an application's messages as bytes: MessagePack, in which an address stands as its text.

Spec: none.
Paper: none.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

import msgspec

from vsync.errors import InputError
from vsync.types import Address


def decoder_of(messages: Any) -> Callable[[bytes], Any]:
    """The function that reads a body of this type."""
    return msgspec.msgpack.Decoder(messages, dec_hook=_read).decode


def _write(value: object) -> str:
    if not isinstance(value, Address):
        raise TypeError(f"expected what msgspec can encode; {type(value).__name__} came")
    return str(value)


def _read(kind: type, value: Any) -> Address:
    if kind is not Address:
        raise TypeError(f"expected a type that msgspec can decode; {kind.__name__} came")
    try:
        return Address.parse(value)
    except InputError as error:
        raise ValueError(str(error)) from None


encoded: Final = msgspec.msgpack.Encoder(enc_hook=_write).encode
