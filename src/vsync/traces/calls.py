"""Records what processes ask of their site, so that TLC can compare it with what the site then does.

The event `multicast` of a trace says what a site has sent. If the site put a uniform ABCAST into a batch of plain ones,
the event would say "abcast" too, and nothing would look wrong. So the driver, which is the simulator or a node, records
each call from its own arguments, once the site has accepted it and before its effects.

What a process receives is recorded as a *digest*, which TLC compares with that of what was sent.

Spec: Boundary, TraceContents.
"""

from __future__ import annotations

import json
import zlib
from collections.abc import Callable, Iterable, Mapping
from typing import Any, Final

from vsync.actions import ActionTaken, as_json
from vsync.symbol_table import SymbolTable, as_message
from vsync.types import Address

START: Final = "Boundary!StartProcess"
"""The step which says that the calls of a process are recorded. Traces from before 0.6.0 lack it."""
MULTICAST: Final = "Boundary!CallMulticast"
FLUSH: Final = "Boundary!CallFlush"
REPLY: Final = "TraceContents!CallReply"
CONFIGURE: Final = "TraceContents!CallConfigure"
BOUNDARY_CALLS: Final = frozenset({START, MULTICAST, FLUSH})
CALL_ACTIONS: Final = BOUNDARY_CALLS | {REPLY, CONFIGURE}

#: The steps that only a node with the setting `steps` records.
HAND: Final = "TraceContents!Hand"
SAVE_STATE: Final = "TraceContents!SaveState"
LOAD_STATE: Final = "TraceContents!LoadState"
GIVE_UP: Final = "TraceContents!GiveUp"
ASK_TO_SAVE: Final = "TraceContents!AskToSave"
CATCH_UP: Final = "TraceContents!CatchUp"
HAND_OVER: Final = frozenset({HAND, SAVE_STATE, LOAD_STATE, GIVE_UP, ASK_TO_SAVE, CATCH_UP})

#: The step with which a node records to whom it has announced its lifecycle and its watermarks.
ANNOUNCE: Final = "TraceAnnouncements!Announce"

#: The labels of the marks with which a trace records the answers to calls.
FLUSH_RETURNS: Final = "flush returns"
LACKS_DESTINATIONS: Final = "lacks destinations"
GETS_REPLY: Final = "gets a reply"
IS_CONFIGURED: Final = "is configured"


class StateDigest:
    """The digests of a state. They detect mistakes, and not forgeries.

    As a string, it is the digest of the bytes, however they are split. `borders` is that of where the chunks end,
    since "ann", "bob" is another state than "annbob". A joiner that loads plain bytes sees no borders.
    """

    def __init__(self, *chunks: bytes, has_borders: bool = True) -> None:
        self._checksum = self._borders = self._length = 0
        self._has_borders = has_borders
        self.add(*chunks)

    def add(self, *chunks: bytes, continues: bool = False) -> None:
        """Adds the next chunks. If the last one `continues`, the next call begins with its rest."""
        for number, chunk in enumerate(chunks, start=1):
            self._checksum = zlib.crc32(chunk, self._checksum)
            self._length += len(chunk)
            if number < len(chunks) or not continues:
                self._borders = zlib.crc32(self._length.to_bytes(8), self._borders)

    @property
    def borders(self) -> str:
        """The digest of the offsets at which the chunks end; empty for plain bytes."""
        return f"{self._borders:08x}" if self._has_borders else ""

    def __str__(self) -> str:
        return f"{self._checksum:08x}"


def digest_of(value: Any) -> str:
    """Returns the digest of a JSON value."""
    return f"{zlib.crc32(json.dumps(value, sort_keys=True).encode()):08x}"


def message_digest(sender: Address | str, kind: str, to: Iterable[Address | str], payload: Any) -> str:
    """Returns the digest of all that a process is told of a message. `payload` is its body as JSON."""
    return digest_of([str(sender), kind, sorted(map(str, to)), payload])


def reply_digest(sender: Address, to: Address, data: bytes) -> str:
    """Returns the digest of a direct reply, which a node hands over like a CBCAST."""
    return message_digest(sender, "cbcast", [to], SymbolTable.of_bytes(data).as_json())


def records_contents(line: Mapping[str, Any]) -> bool:
    """Whether a line starts a process whose digests, replies and configurations are recorded, as since 0.7.0."""
    return line.get("action") == START and line.get("arguments") == {"contents": True}


def records_packets(line: Mapping[str, Any]) -> bool:
    """Whether a line shows that its site records the packets of leases and of `flush`, as nodes do since 0.7.0."""
    return line.get("action") == "Lease!Install" and "recipients" in line


def as_before_contents(line: Mapping[str, Any]) -> dict[str, Any] | None:
    """Returns a line of the simulator as 0.6.0 wrote it; None if it wrote none."""
    if line.get("action") in (REPLY, CONFIGURE):
        return None
    if line.get("action") == START:
        return {**line, "arguments": {}}
    added = () if "move" in line else ("recipients", "digest")
    return {key: value for key, value in line.items() if key not in added}


def steps_of_call(method: str, /, *arguments: Any, **keywords: Any) -> list[ActionTaken]:
    """Returns the step for an accepted call of this method of `Site`; none if such calls are not recorded."""
    return [_STEPS[method](*arguments, **keywords)] if method in _STEPS else []


def _start(process: Address) -> ActionTaken:
    return ActionTaken(name=START, who=process, arguments={"contents": True}, variables={})


def _multicast(
    process: Address, to: Iterable[Address], payload: str | SymbolTable, kind: str = "cbcast", *_: object, **__: object
) -> ActionTaken:
    arguments = {"kind": kind, "to": [str(each) for each in to], "payload": as_message(payload).as_json()}
    return ActionTaken(name=MULTICAST, who=process, arguments=arguments, variables={})


def _flush(process: Address, ticket: int) -> ActionTaken:
    return ActionTaken(name=FLUSH, who=process, arguments={"ticket": as_json(ticket)}, variables={})


def _reply(process: Address, to: Address, data: bytes) -> ActionTaken:
    arguments = {"to": str(to), "digest": reply_digest(process, to, data)}
    return ActionTaken(name=REPLY, who=process, arguments=arguments, variables={})


def _configure(process: Address, group: Address, key: str, value: str) -> ActionTaken:
    return ActionTaken(
        name=CONFIGURE, who=process, arguments={"g": str(group), "key": key, "value": value}, variables={}
    )


_STEPS: Final[Mapping[str, Callable[..., ActionTaken]]] = {
    "start": _start,
    "multicast": _multicast,
    "flush": _flush,
    "reply": _reply,
    "configure": _configure,
}
