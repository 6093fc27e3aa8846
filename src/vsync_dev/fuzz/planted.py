"""Planted bugs: the decoder with one thing broken, which the fuzzer and the tests have to find.

Each bug replaces one function of the codec.  Its ``killer`` is the symptom that the fuzzer reports: the decoder
``crashes``, ``hangs``, ``allocates`` without bound, or ``accepts`` malformed input.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from vsync.sim.mutants.planting import Mutant, Planting
from vsync.symbol_table import Field
from vsync.wire import codec

CRASHES, HANGS, ALLOCATES, ACCEPTS = "crashes", "hangs", "allocates", "accepts"

BUGS: dict[str, Mutant] = {}
"""Every planted bug, by its name."""


def _planted(symptom: str, function: str) -> Callable[[Any], Any]:
    """Register a replacement under its name; its docstring says what is broken."""

    def register(replacement: Any) -> Any:
        def patch(planting: Planting) -> None:
            planting.setattr(codec, function, replacement)

        name = replacement.__name__
        BUGS[name] = Mutant(
            name=name, machine="Codec", broken=replacement.__doc__, search="", killer=symptom, patch=patch
        )
        return replacement

    return register


@_planted(ACCEPTS, "_body")
def any_version(data: bytes, bytes_max: int) -> bytes:
    """The version is not checked."""
    return data[1:]


@_planted(ACCEPTS, "_is_canonical")
def other_encodings(body: bytes, packet: Any) -> bool:
    """Non-canonical input is accepted: numbers in a longer form, unsorted sets, and missing fields."""
    return True


@_planted(CRASHES, "_packet")
def errors_not_told(body: bytes) -> Any:
    """The errors of msgspec are not converted to RemoteProtocolError."""
    return codec._DECODER.decode(body)


@_planted(CRASHES, "_is_system")
def system_fields(name: Any) -> bool:
    """A sender may set system fields, which then have no encoding."""
    return False


@_planted(HANGS, "_body")
def waits_for_more(data: bytes, bytes_max: int) -> bytes:
    """The decoder waits for missing bytes."""
    while len(data) < 3:
        pass
    return data[1:]


@_planted(ALLOCATES, "_fields")
def room_for_many(fields: list[Any], depth: int) -> tuple[Field, ...]:
    """Space for a large table is allocated regardless of the size of the input."""
    room: list[Any] = [None] * (1 << 16)
    room[: len(fields)] = [codec._field(depth, *each) for each in fields]
    return tuple(each for each in room if each is not None)
