"""The format of a recording: all inputs of one site, each with a checksum of its effects.

``FIRST_LINE`` is followed by frames: a ``Start``, and then an ``Entry`` for each input. They are in MessagePack, with
values encoded as in packets, except that a ``SiteView`` always has its field ``nodes``. A file may be compressed
afterwards. A replay is sure to repeat the run only with the release that wrote it.

The reader keeps one or two frames in memory. One normally takes about twice its size there, but one that was crafted to
do harm can take over 100 times its size.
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
from vsync.effects import SendDatagram
from vsync.errors import InputError
from vsync.node.site.recorder import SiteTrace
from vsync.protocols.failure_detector import Pace
from vsync.protocols.lease import LeaseMachine
from vsync.site import Site
from vsync.site.linked_site import LinkedSite
from vsync.symbol_table import SymbolTable
from vsync.traces.decoding import decompressed, is_cut, unreadable
from vsync.traces.format import END_OF_LOG
from vsync.types import Address, SiteView
from vsync.wire.codec import decoding_hook
from vsync.wire.link_format import HEADER_BYTES, fast_crc32

SUFFIX: Final = ".recording"
VERSION: Final = 1
MAGIC: Final = b'{"format":"vsync-recording",'
FIRST_LINE: Final = MAGIC + b'"version":%d,"contains":"message bodies, states and group credentials"}\n' % VERSION
FRAME_BYTES_MAX: Final = 1 << 25
RAISED: Final = -1
"""The checksum of an input that raised an exception."""

SITE_INPUTS: Final = tuple(
    name
    for name, member in vars(Site).items()
    if getattr(member, "__qualname__", "") == f"Site.{name}" and not name.startswith("_") and name != "check"
)
"""The names of the methods of ``Site`` that count as inputs: those that it defines itself.

Its queries are inherited.
"""
LINK_INPUTS: Final = ("datagram_received", "timer_fired", "reconnected")
LEASE_INPUTS: Final = (
    "observe",
    "view_installed",
    "renew",
    "request_received",
    "grant_received",
    "site_ended",
    "review",
)
OUTGOING: Final = "links.outgoing"
"""The name of the entry that passes a site's effects to its links.

Instead of the effects, the entry stores the number of the earlier entry that produced them.
"""

_METHODS: Final = {
    **{f"site.{name}": getattr(Site, name) for name in SITE_INPUTS},
    **{f"links.{name}": getattr(LinkedSite, name) for name in LINK_INPUTS},
    **{f"lease.{name}": getattr(LeaseMachine, name) for name in LEASE_INPUTS},
    "trace.crashed": SiteTrace.crashed,
    "trace.marked": SiteTrace.marked,
    "trace.record_step": SiteTrace.record_step,
}
_PREFIX: Final = struct.Struct(">II")  # length and CRC-32
_encode: Final = msgspec.msgpack.Encoder(enc_hook=attrgetter("encodable")).encode
# Many effects name the same message, so its size stands for its body. A datagram's header has its CRC.
_encode_effects: Final = msgspec.msgpack.Encoder(
    enc_hook=lambda value: value.weight if type(value) is SymbolTable else value.encodable, order="deterministic"
).encode


class Start(msgspec.Struct, frozen=True, kw_only=True):
    """The header of a recording, with all that is needed to create the site again.

    ``first_view`` is the cluster's first view, as far as the node knows. ``marks_end`` promises that the file ends with
    ``end_entry``. ``wire_version`` says how the site behaves; releases up to 0.6.0 did not write it.

    ``is_witness`` means that the site had already ended, and that the recording has only the votes which its node cast
    on its behalf.
    """

    release: str
    system: str
    site: Address
    bootstrap_view: SiteView | None
    first_view: SiteView
    failure_ms: int
    lease_ms: int
    clock: int
    is_witness: bool
    marks_end: bool = False
    wire_version: int = 7


class Entry(msgspec.Struct, array_like=True, forbid_unknown_fields=True, gc=False):
    """One input: a call of a method of ``_METHODS``, or ``OUTGOING``. Inputs are numbered from 1.

    ``clock`` is the node's Lamport clock, which orders the inputs of different nodes. ``source`` is the sender, if the
    input is a datagram that a link accepted.
    """

    clock: int
    name: str
    arguments: tuple[Any, ...]
    keywords: dict[str, Any]
    checksum: int
    source: Address | None = None


class CutOff(InputError):
    """A recording ends inside an entry."""


def new_site(
    who: Address,
    bootstrap_view: SiteView | None,
    failure_ms: int,
    *,
    with_actions: bool,
    linked_class: type[LinkedSite] = LinkedSite,
) -> LinkedSite:
    """Create a site with its links. Nodes and replays both use this, so that they configure the site alike."""
    pace = Pace(floor_ms=failure_ms, cap_ms=max(Pace().cap_ms, 2 * failure_ms))
    site = Site(who, bootstrap_view, recording=with_actions, pace=pace, recording_flushes=with_actions)
    return linked_class(site, recording=False, wide=True, stream=True)


def checksum_of(effects: Iterable[object] | None) -> int:
    """Return a checksum of the effects of one input, by which a replay detects that it has diverged.

    Recorded steps (``ActionTaken``) are left out, so the result does not depend on whether steps are recorded.
    """
    proper = [
        effect.data[:HEADER_BYTES] if type(effect) is SendDatagram else effect
        for effect in effects or ()
        if type(effect) is not ActionTaken
    ]
    return crc32(_encode_effects(proper)) if proper else 0


def framed(value: Start | Entry) -> bytes:
    """Encode a header or an entry for the file, prefixed with its length and its CRC-32."""
    data = _encode(value)
    return _PREFIX.pack(len(data), fast_crc32()(data)) + data


def end_entry(start: Start) -> Entry:
    """Return the entry that marks a recording as complete. It has the form of an input that changes nothing."""
    return Entry(start.clock, "trace.marked", (), {"site": start.site, "label": END_OF_LOG, "sites": []}, 0)


def is_recording(path: Path) -> bool:
    """Return whether a file is named like a recording, or begins like one."""
    if SUFFIX in path.suffixes[-2:]:  # it may be compressed
        return not path.is_dir()
    try:
        if not path.is_file():  # a pipe can be read only once
            return False
        with path.open("rb") as file:
            return file.read(len(MAGIC)) == MAGIC
    except OSError:
        return False


def read(path: Path) -> tuple[Start, Iterator[Entry]]:
    """Open a recording, and return its header and an iterator over its entries.

    Each entry has all its arguments in ``keywords``. Both this function and the iterator raise ``InputError`` for a
    damaged file.
    """
    frames = _frames(path)
    try:
        if (first := next(frames, None)) is None:
            raise CutOff(f"{path} is cut off after its first line, perhaps by a full disk")
        return msgspec.msgpack.decode(first, type=Start, dec_hook=decoding_hook), _entries(path, frames)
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
        with path.open("rb") as plain:
            file = decompressed(plain, str(path), may_be_cut=True)
            if (first := file.readline(len(FIRST_LINE))) != FIRST_LINE:
                if FIRST_LINE.startswith(first):
                    raise CutOff(f"{path} is cut off in its first line")
                advice = "use the release that wrote it, and " if first.startswith(MAGIC) else ""
                raise InputError(
                    f"{path} is not a recording of version {VERSION}: {advice}copy it unchanged, as binary"
                )
            for number in count():
                if not (prefix := file.read(_PREFIX.size)):
                    if is_cut(file):
                        raise CutOff(f"{path} is cut off in its compressed data, before input {number}")
                    return
                length, checksum = _PREFIX.unpack(prefix) if len(prefix) == _PREFIX.size else (1, 0)
                if length > FRAME_BYTES_MAX:
                    raise _damaged(path, number, f"it claims {length:,} bytes, and the limit is {FRAME_BYTES_MAX:,}")
                if len(data := file.read(length)) < length:
                    raise CutOff(f"{path} is cut off in input {number}, perhaps by a full disk")
                if not any(prefix) or fast_crc32()(data) != checksum:
                    if not any(data[-1:]) and not any(map(any, iter(lambda: file.read(1 << 16), b""))):
                        raise CutOff(f"{path} ends in zeros from input {number} on, perhaps after a power failure")
                    raise _damaged(path, number, "wrong checksum")
                yield data
    except unreadable() as error:
        raise InputError(f"cannot read {path}: {getattr(error, 'strerror', None) or error}") from None


@cache
def _parameters(name: str) -> dict[str, Any]:
    """Return the parameters of the input method ``name``, in order, each with the type into which it is decoded."""
    if name == OUTGOING:
        return {"input": int, "now_ms": int}
    return {key: _concrete(hint) for key, hint in get_type_hints(_METHODS[name]).items() if key != "return"}


def _concrete(hint: Any) -> Any:
    if get_origin(hint) is Iterable:
        return list.__class_getitem__(get_args(hint))
    return SymbolTable if SymbolTable in get_args(hint) else hint


def _damaged(path: Path, number: int, reason: object) -> InputError:
    return InputError(f"{path} is damaged in input {number} ({reason}): copy it from the node again")
