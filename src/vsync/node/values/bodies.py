"""The encoding of message bodies: MessagePack, with addresses as strings, and symbol tables as an extension type.

Bodies are sent in batches. A batch is a MessagePack array of bodies, so one call decodes all of them.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable
from functools import lru_cache, partial
from typing import Annotated, Any, Final, get_origin

import msgspec

from vsync.errors import InputError, LocalProtocolError, Refused
from vsync.symbol_table import Field, FieldType, SymbolTable
from vsync.types import Address
from vsync.wire.sizes import CALL_BYTES_MAX

BODY_BYTES_MAX: Final = CALL_BYTES_MAX - 64
EVENT_BYTES: Final = 256
"""The approximate memory that an event takes besides its body."""
UNREAD_FACTOR_IN_CALLS: Final = 4
"""The factor by which ``unread_bytes_max`` may be exceeded while the reader itself is waiting in a call."""
UNENCODABLE: Final = (TypeError, ValueError, OverflowError, RecursionError)
UNREADABLE: Final = (msgspec.DecodeError, TypeError, ValueError, RecursionError)
TABLE_CODE: Final = 83
"""The MessagePack extension type of a ``SymbolTable``. Its data is the array of its fields: name, type, value."""
LENIENT: Final = object()
"""An annotation, used as ``Annotated[T, LENIENT]``, that tolerates classes which msgspec cannot decode.

A value that is declared with such a class, for example ``object``, is left as the plain MessagePack value. If that
value is not an instance of the class, the whole body is decoded without a type.
"""

_SHORT_ARRAYS: Final = [first.to_bytes() for first in range(0x90, 0xA0)]
_ONE_BODY: Final = 0x91
_COUNT_BYTES: Final = {0xDC: 2, 0xDD: 4}
_NO_BODY: Final = b"\xc1"


def batch_of(bodies: list[bytes]) -> bytes:
    """Join encoded bodies into a batch."""
    count = len(bodies)
    head = _SHORT_ARRAYS[count] if count < len(_SHORT_ARRAYS) else b"\xdd" + count.to_bytes(4)
    return b"".join([head, *bodies])


def count_of(batch: bytes) -> int:
    """Return the number of bodies in a batch. Raise ``LocalProtocolError`` if the bytes are not a batch."""
    if len(batch) > 1 and batch[0] == _ONE_BODY:  # a fast path: a batch of one body is counted several times on its way
        return 1
    first = batch[0] if batch else 0
    count = first - 0x90 if 0x90 <= first < 0xA0 else int.from_bytes(batch[1 : 1 + _COUNT_BYTES.get(first, 0)])
    if not 0 < count < len(batch):
        raise LocalProtocolError(f"bodies must be a MessagePack array with at least one element, not {batch[:16]!r}")
    return count


def weight_of(batch: bytes) -> int:
    """Return the approximate memory that the events of a batch take, in bytes."""
    return count_of(batch) * EVENT_BYTES + len(batch)


def bodies_in(batch: bytes) -> list[bytes]:
    """Split a batch into its encoded bodies. A damaged batch gives one body that cannot be decoded."""
    try:
        return list(map(bytes, decoder_of(list[msgspec.Raw])(batch)))
    except UNREADABLE:
        return [_NO_BODY]


def why_unreadable(error: Exception) -> str:
    """Return the message for an error that was raised while a body was decoded as the application's type.

    Any exception is possible, because the type may have checks of its own. A ``MemoryError`` is raised again.
    """
    if isinstance(error, MemoryError):  # the other members can read this body, so it must not be skipped here
        raise error
    return str(error) if isinstance(error, UNREADABLE) else repr(error)


class NotAType(Refused, TypeError):
    """Raised if an application passes something other than a decodable type as the type of its messages or values."""


def checked_decoder_of(kind: Any, what: str = "the values") -> Callable[[Any], Any]:
    """Return a function that decodes MessagePack as the type ``kind``, which an application has passed.

    Raises ``NotAType`` if msgspec cannot decode that type. ``what`` names the decoded things in the error message.
    """
    try:
        return decoder_of(kind)
    except (TypeError, NameError) as error:
        if callable(kind) or get_origin(kind) or type(kind).__module__ == "typing":
            raise NotAType(f"the type of {what} cannot be decoded ({error}): use one that msgspec supports") from None
        name = type(kind).__name__
        raise NotAType(f"the type of {what} is given as an instance of {name}: pass the class") from None


def _decoder_of(messages: Any) -> Callable[[Any], Any]:
    """Return a function that decodes a body of this type."""
    is_lenient = get_origin(messages) is Annotated and LENIENT in messages.__metadata__
    hook = _read_or_keep if is_lenient else _read
    decode = msgspec.msgpack.Decoder(messages, dec_hook=hook, ext_hook=_read_extension).decode
    return partial(_decode_leniently, decode) if is_lenient else decode


class _NoInstance(Exception):
    """Raised during lenient decoding if a value is not an instance of its declared class.

    msgspec does not let a hook return such a value, so the body is decoded again without a type.
    """


def _decode_leniently(decode: Callable[[Any], Any], data: Any) -> Any:
    try:
        return decode(data)
    except _NoInstance:
        return decoder_of(Any)(data)


def _read_or_keep(kind: type, value: Any) -> Any:
    if kind in (Address, SymbolTable):
        return _read(kind, value)
    with contextlib.suppress(TypeError):  # a protocol may refuse the check
        if isinstance(value, get_origin(kind) or kind):
            return value
    raise _NoInstance


def _write(value: object) -> object:
    if isinstance(value, SymbolTable):
        return msgspec.msgpack.Ext(TABLE_CODE, msgspec.msgpack.encode(value.encodable, enc_hook=_write))
    if isinstance(value, Address):
        return str(value)
    if isinstance(value, int):  # a subclass, such as the id that a queue returns
        return int(value)
    raise TypeError(f"msgspec cannot encode the type {type(value).__name__}")


def _read(kind: type, value: Any) -> Address | SymbolTable:
    if kind is SymbolTable:
        if not isinstance(value, SymbolTable):
            raise TypeError(f"expected a SymbolTable, got {type(value).__name__}")
        return value
    if kind is not Address:
        raise TypeError(f"msgspec cannot decode the type {kind.__name__}")
    try:
        return Address.parse(value)
    except InputError as error:
        raise ValueError(str(error)) from None


def _read_extension(code: int, data: memoryview) -> object:
    if code != TABLE_CODE:
        return msgspec.msgpack.Ext(code, bytes(data))
    try:
        table = SymbolTable(tuple(_field(*each) for each in decoder_of(list[tuple[str, FieldType, Any]])(data)))
    except (InputError, LocalProtocolError) as error:
        raise ValueError(f"invalid symbol table: {error}") from None
    return table.without_system_fields()  # which no process may set


def _field(name: str, kind: FieldType, value: Any) -> Field:
    if kind.is_list != isinstance(value, list):
        raise ValueError(f"invalid symbol table: field {name!r} must hold {kind}")
    items = tuple(value) if kind.is_list else (value,)
    if kind.item is FieldType.ADDRESS:
        items = tuple(_read(Address, each) for each in items)
    return Field(name, kind, items if kind.is_list else items[0])


decoder_of: Final[Callable[[Any], Callable[[Any], Any]]] = lru_cache(maxsize=256)(_decoder_of)
encoded: Final = msgspec.msgpack.Encoder(enc_hook=_write).encode
