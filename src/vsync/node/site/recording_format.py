"""The format of a recording: all inputs of one site, each with a checksum of its effects.

A line of JSON is followed by entries in MessagePack. docs/reference/recording-format.md specifies both.
"""

from __future__ import annotations

import struct
from collections.abc import Iterable, Iterator
from functools import cache
from itertools import count
from operator import attrgetter
from pathlib import Path
from typing import Any, Final, get_args, get_origin, get_type_hints
from zlib import crc32

import msgspec

from vsync.actions import ActionTaken
from vsync.errors import InputError
from vsync.node.site.recorder import SiteTrace
from vsync.protocols.failure_detector import Pace
from vsync.site import Site
from vsync.site.linked_site import LinkedSite
from vsync.symbol_table import SymbolTable
from vsync.types import Address, SiteView
from vsync.wire.codec import decoding_hook

SUFFIX: Final = ".recording"
VERSION: Final = 1
MAGIC: Final = b'{"format":"vsync-recording",'
FIRST_LINE: Final = MAGIC + b'"version":%d,"contains":"message bodies, states and group credentials"}\n' % VERSION
RAISED: Final = -1
"""The checksum of an input that raised an exception."""

SITE_INPUTS: Final = tuple(
    name
    for name, member in vars(Site).items()
    if getattr(member, "__qualname__", "") == f"Site.{name}" and not name.startswith("_") and name != "check"
)
"""The methods that ``Site`` itself defines. It inherits its queries."""
LINK_INPUTS: Final = ("datagram_received", "timer_fired", "reconnected")
OUTGOING: Final = "links.outgoing"
"""The entry that hands the effects of an earlier entry to the links."""

_METHODS: Final = {
    **{f"site.{name}": getattr(Site, name) for name in SITE_INPUTS},
    **{f"links.{name}": getattr(LinkedSite, name) for name in LINK_INPUTS},
    "trace.crashed": SiteTrace.crashed,
    "trace.marked": SiteTrace.marked,
}
_PREFIX: Final = struct.Struct(">II")  # length and CRC-32
_encode: Final = msgspec.msgpack.Encoder(enc_hook=attrgetter("encodable"), order="deterministic").encode
# Many effects name the same message, so its size stands for its body. Datagrams count with all their bytes.
_encode_effects: Final = msgspec.msgpack.Encoder(
    enc_hook=lambda value: value.weight if type(value) is SymbolTable else value.encodable, order="deterministic"
).encode


class Start(msgspec.Struct, frozen=True, kw_only=True):
    """What a site is created from. ``first_view`` is that of its system, as far as the node knows."""

    release: str
    system: str
    site: Address
    bootstrap_view: SiteView | None
    first_view: SiteView
    failure_ms: int


class Entry(msgspec.Struct, array_like=True, forbid_unknown_fields=True, gc=False):
    """One input. ``source`` is the site that sent it, if it is a datagram that a link accepted."""

    microseconds: int
    name: str
    arguments: tuple[Any, ...]
    keywords: dict[str, Any]
    checksum: int
    source: Address | None = None


class CutOff(InputError):
    """A recording ends inside an entry."""


def new_site(who: Address, bootstrap_view: SiteView | None, failure_ms: int, *, with_actions: bool) -> LinkedSite:
    """Create a site as a node runs it, and so as its recording must be replayed."""
    pace = Pace(floor_ms=failure_ms, cap_ms=max(Pace().cap_ms, 2 * failure_ms))
    site = Site(who, bootstrap_view, recording=with_actions, pace=pace)
    return LinkedSite(site, recording=False, wide=True, stream=True)


def checksum_of(effects: Iterable[object] | None) -> int:
    """Return the checksum of effects, which is the same whether or not the site reports its actions."""
    proper = [effect for effect in effects or () if type(effect) is not ActionTaken]
    return crc32(_encode_effects(proper)) if proper else 0


def framed(value: Start | Entry) -> bytes:
    """Return a value as it is written to the file."""
    data = _encode(value)
    return _PREFIX.pack(len(data), crc32(data)) + data


def is_recording(path: Path) -> bool:
    """Return whether a file is named like a recording, or begins like one."""
    try:
        if path.suffix != SUFFIX and path.is_file():
            with path.open("rb") as file:
                return file.read(len(MAGIC)) == MAGIC
    except OSError:
        return False
    return path.suffix == SUFFIX


def read(path: Path) -> tuple[Start, Iterator[Entry]]:
    """Open a recording. All arguments of its entries are in ``keywords``. Raises ``InputError``, also later."""
    frames = _frames(path)
    try:
        return msgspec.msgpack.decode(next(frames, b""), type=Start, dec_hook=decoding_hook), _entries(path, frames)
    except (msgspec.DecodeError, ValueError, RecursionError) as error:
        raise _damaged(path, 0, error) from None


def _entries(path: Path, frames: Iterator[bytes]) -> Iterator[Entry]:
    decode = msgspec.msgpack.Decoder(Entry, dec_hook=decoding_hook).decode
    for number, data in enumerate(frames, 1):
        try:
            entry = decode(data)
            types = _parameters(entry.name)
            given = dict(zip([*types][: len(entry.arguments)], entry.arguments, strict=True)) | entry.keywords
            entry.arguments = ()
            entry.keywords = {key: msgspec.convert(given[key], types[key], dec_hook=decoding_hook) for key in given}
        except KeyError as error:
            raise InputError(
                f"{path}: input {number} has the unknown name {error}: use the release that wrote it"
            ) from None
        except (msgspec.DecodeError, ValueError, RecursionError) as error:
            raise _damaged(path, number, error) from None
        yield entry


def _frames(path: Path) -> Iterator[bytes]:
    try:
        with path.open("rb") as file:
            if (first := file.readline(len(FIRST_LINE))) != FIRST_LINE:
                advice = "use the release that wrote it, and " if first.startswith(MAGIC) else ""
                raise InputError(
                    f"{path} is not a recording of version {VERSION}: {advice}copy it unchanged, as binary"
                )
            left = path.stat().st_size - len(first)
            for number in count():
                if not left:
                    return
                length, checksum = _PREFIX.unpack(file.read(_PREFIX.size).ljust(_PREFIX.size))
                if (left := left - _PREFIX.size - length) < 0:
                    raise CutOff(f"{path} is cut off in input {number}, perhaps by a full disk")
                if crc32(data := file.read(length)) != checksum:
                    raise _damaged(path, number, "wrong checksum")
                yield data
    except OSError as error:
        raise InputError(f"cannot read {path}: {error.strerror}") from None


@cache
def _parameters(name: str) -> dict[str, Any]:
    """Return the types in which the arguments of an input are read, in their order."""
    if name == OUTGOING:
        return {"input": int, "now_ms": int}
    return {key: _concrete(hint) for key, hint in get_type_hints(_METHODS[name]).items() if key != "return"}


def _concrete(hint: Any) -> Any:
    if get_origin(hint) is Iterable:
        return list.__class_getitem__(get_args(hint))
    return SymbolTable if SymbolTable in get_args(hint) else hint


def _damaged(path: Path, number: int, reason: object) -> InputError:
    return InputError(f"{path} is damaged in input {number} ({reason}): copy it from the node again")
