"""Records what processes ask of their site, so that TLC can compare it with what the site then does.

The event `multicast` of a trace says what a site has sent. If the site put a uniform ABCAST into a batch of plain ones,
the event would say "abcast" too, and nothing would look wrong. So the driver, which is the simulator or a node, records
each call from the caller's own arguments. It does so after the site has accepted the call, and before the call's
effects.

What a process receives is recorded as a *digest* (a checksum), which TLC compares with the digest of what was sent.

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

#: The labels of the `mark` events with which a trace records the answers to calls.
FLUSH_RETURNS: Final = "flush returns"
LACKS_DESTINATIONS: Final = "lacks destinations"
GETS_REPLY: Final = "gets a reply"
IS_CONFIGURED: Final = "is configured"


class StateDigest:
    """Checksums of a group's state, computed chunk by chunk. They detect mistakes, but not forgeries.

    `str(digest)` is the checksum of the bytes, however they are split into chunks. `borders` is a checksum of the chunk
    boundaries, since the chunks "ann", "bob" are a different state from "annbob". Pass `has_borders=False` for a joiner
    that loads the state as plain bytes, and so sees no boundaries.
    """

    def __init__(self, *chunks: bytes, has_borders: bool = True) -> None:
        self._checksum = self._borders = self._length = 0
        self._has_borders = has_borders
        self.add(*chunks)

    def add(self, *chunks: bytes, continues: bool = False) -> None:
        """Adds the next chunks to the checksums.

        With `continues`, the last chunk is incomplete, and the next call resumes it.
        """
        for number, chunk in enumerate(chunks, start=1):
            self._checksum = zlib.crc32(chunk, self._checksum)
            self._length += len(chunk)
            if number < len(chunks) or not continues:
                self._borders = zlib.crc32(self._length.to_bytes(8), self._borders)

    @property
    def borders(self) -> str:
        """The checksum of the offsets at which the chunks end, or "" if the digest was created without
        `has_borders`.
        """
        return f"{self._borders:08x}" if self._has_borders else ""

    def __str__(self) -> str:
        return f"{self._checksum:08x}"


def digest_of(value: Any) -> str:
    """Returns the digest of a JSON value."""
    return f"{zlib.crc32(json.dumps(value, sort_keys=True).encode()):08x}"


def message_digest(sender: Address | str, kind: str, to: Iterable[Address | str], payload: Any) -> str:
    """Returns a checksum of a message as its receiver sees it: the sender, the primitive, the destinations and the
    body.

    `payload` is the body as JSON data.
    """
    return digest_of([str(sender), kind, sorted(map(str, to)), payload])


def reply_digest(sender: Address, to: Address, data: bytes) -> str:
    """Returns the checksum of a direct reply.

    It is computed as for a CBCAST, since a node delivers a reply like one.
    """
    return message_digest(sender, "cbcast", [to], SymbolTable.of_bytes(data).as_json())


def records_contents(line: Mapping[str, Any]) -> bool:
    """Returns whether a trace's line is the start of a process for which digests, replies and configurations are
    recorded.

    Releases since 0.7.0 record these.
    """
    return line.get("action") == START and line.get("arguments") == {"contents": True}


def records_packets(line: Mapping[str, Any]) -> bool:
    """Returns whether a trace's line shows that its site records the packets of leases and of `flush`.

    Nodes record these since 0.7.0.
    """
    return line.get("action") == "Lease!Install" and "recipients" in line


def as_before_contents(line: Mapping[str, Any]) -> dict[str, Any] | None:
    """Converts a line of a simulator's trace to the form that release 0.6.0 wrote, which recorded no digests.

    Returns None if 0.6.0 would not have written the line at all.
    """
    if line.get("action") in (REPLY, CONFIGURE):
        return None
    if line.get("action") == START:
        return {**line, "arguments": {}}
    added = () if "move" in line else ("recipients", "digest")
    return {key: value for key, value in line.items() if key not in added}


def steps_of_call(method: str, /, *arguments: Any, **keywords: Any) -> list[ActionTaken]:
    """Returns the protocol steps that record a call of the `Site` method named `method`, with the given arguments.

    The list has one step, or is empty if calls of that method are not recorded.
    """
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
