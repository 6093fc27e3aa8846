"""The lines that pass between `vsync conform` and a program, and how they are read.

docs/reference/conform-protocol.md specifies the protocol for people, and `schema.json` beside this file for programs.
"""

from __future__ import annotations

import difflib
import functools
import re
from typing import Annotated, Any, Final, get_args

import msgspec
from msgspec import UNSET, Meta, Raw, Struct, UnsetType

PROTOCOL: Final = "vsync-conform"
VERSION: Final = 1
LOG_VERSION: Final = 2
"""Version 2 adds the level `log`. The other levels are unchanged, and still name version 1."""
HARNESS: Final = "c1"
"""The name of the harness in `src` and `dest`. Maelstrom's clients have such names."""
OF_HARNESS: Final = "Harness!"
"""The prefix of the names of the actions that the harness adds to a trace, beside the program's own actions."""
FEATURES: Final = ("reset", "uniform", "gbcast", "leave", "flush", "restart")
LOG_FEATURES: Final = ("reset", "restart", "read", "compact", "membership", "connections")

LINE_BYTES_MAX: Final = 1 << 20
STEP_LINES_MAX: Final = 10_000
STEP_BYTES_MAX: Final = 16 << 20
RUN_STEPS_MAX: Final = 100_000
RUN_BYTES_MAX: Final = 128 << 20
RUN_EVENTS_MAX: Final = 10_000

HEAD_BYTES: Final = 500
"""How many bytes of a packet are searched for the words of its kind. Longer lines are also not cached."""
SHOWN_MAX: Final = 200
"""How many characters of a line a report shows."""
CACHED_LINES: Final = 8_192
"""The size of the caches of parsed lines. Caching pays because most lines recur from run to run."""

_WORD: Final = re.compile(rb'"(?i:type|kind)"\s*:\s*"?([\w.-]{1,32})|:\s*"([A-Za-z][A-Za-z_-]{1,31})"')
_KIND_WORDS: Final = 3
_TYPE_LETTERS: Final = 64

Name = Annotated[str, Meta(min_length=1, max_length=200)]


class Misbehaviour(Exception):
    """Raised when a program breaks the protocol of the harness.

    The message is a sentence without its subject, such as "exited with code 1", and the node's name is put before it.
    `is_costly` says that repeating the failure takes long, as for a hang or a flood. `has_died` says that the process
    has ended with an error code or by a signal.
    """

    def __init__(self, what: str, *, is_costly: bool = False, has_died: bool = False) -> None:
        super().__init__(what)
        self.is_costly, self.has_died = is_costly, has_died


class Packet(Struct, frozen=True):
    """A message from one node to another. The harness passes its body on unchanged."""

    dest: str
    body: bytes

    @property
    def kind(self) -> str:
        """The packet's `type` and the first words in its body, such as "data flush"; see `kind_of`."""
        return kind_of(self.body)

    @property
    def name(self) -> str:
        """The name of this packet in a report: its top-level `type`, or its `kind` if it has no type."""
        return top_level_type(self.body) or self.kind


def kind_of(text: bytes) -> str:
    """Return a few words that classify a JSON object, such as "data flush" for a packet.

    The words are the object's top-level `type`, and the first words that are values at any depth. The search uses them
    to tell kinds of packets apart, and the move `Until` to find a packet.
    """
    return _kind_cached(text) if len(text) <= HEAD_BYTES else _kind(text)


def _kind(text: bytes) -> str:
    found = dict.fromkeys(tag or word for tag, word in _WORD.findall(text, 0, HEAD_BYTES))
    words = [word.decode() for word in found][:_KIND_WORDS] or ["packet"]
    return " ".join([*(word for word in top_level_type(text).split() if word not in words), *words])


_kind_cached = functools.lru_cache(maxsize=CACHED_LINES)(_kind)


class _Typed(Struct):
    type: str | int = ""


_read_typed = msgspec.json.Decoder(_Typed).decode


def top_level_type(text: bytes) -> str:
    """Return the `type` field of a JSON object as text, or an empty string unless the field is a string or an integer.

    A long value is truncated, and unprintable characters are removed.
    """
    try:
        return "".join(filter(str.isprintable, str(_read_typed(text).type)[:_TYPE_LETTERS])).strip()
    except (msgspec.DecodeError, UnicodeError, RecursionError):
        return ""


class View(Struct, frozen=True):
    """A view, with its members oldest first."""

    id: Annotated[int, Meta(ge=1, le=2**53)]
    members: Annotated[tuple[Name, ...], Meta(min_length=1, max_length=100)]

    def __str__(self) -> str:
        return f"view {self.id} ({', '.join(self.members)})"


class _Body(Struct, frozen=True, tag_field="type"):
    """The base class of the messages that a node writes to the harness, as opposed to packets for other nodes."""


class Features(_Body, frozen=True, tag="features"):
    """A node declares which optional parts of the protocol its program implements."""

    features: tuple[str, ...]


class InitOk(_Body, frozen=True, tag="init_ok"):
    """A node's last output in response to `init`, which ends that step."""


class Done(_Body, frozen=True, tag="done"):
    """A node's last output in response to any input other than `init`, which ends that step."""


class SetTimer(_Body, frozen=True, tag="set_timer"):
    """A node asks the harness to set a timer, which replaces any earlier timer of the same name."""

    timer: Name
    after_ms: Annotated[int, Meta(ge=1, le=2**53)]


class CancelTimer(_Body, frozen=True, tag="cancel_timer"):
    """Cancels a timer, if it is set."""

    timer: Name


class MulticastOk(_Body, frozen=True, tag="multicast_ok"):
    """A node reports that it begins to multicast a message that it was asked to send."""

    message: Name


class Deliver(_Body, frozen=True, tag="deliver"):
    """A node delivers a message to its application."""

    message: Name
    sender: Name


class Install(_Body, frozen=True, tag="install"):
    """A node installs a view. The first install of a joining node also carries the group's state."""

    view: View
    state: tuple[Name, ...] | None = None
    state_lost: bool = False
    came_with: tuple[Name, ...] | None = None


class Safe(_Body, frozen=True, tag="safe"):
    """A node reports that a message is stable, which means that all its destinations have it."""

    message: Name


class Left(_Body, frozen=True, tag="left"):
    """The node has left the group, as it was asked to."""


class Excluded(_Body, frozen=True, tag="excluded"):
    """The node has learned that the group continues without it."""


class Store(_Body, frozen=True, tag="store"):
    """A node writes keys to its stable storage, atomically. The value `null` removes a key."""

    values: dict[str, Raw]


class Action(_Body, frozen=True, tag="action", omit_defaults=True):
    """A node reports that it has taken an action of the user's TLA+ specification. Only trace validation reads this."""

    action: Name
    arguments: dict[str, Any] | None = None
    variables: dict[str, Any] | None = None


class Apply(_Body, frozen=True, tag="apply"):
    """A node of a log reports that its state machine has appended `entry` to its list, at position `index`."""

    index: Annotated[int, Meta(ge=1, le=2**53)]
    entry: Name


class Snapshot(_Body, frozen=True, tag="snapshot"):
    """A node of a log reports that the list of its state machine has been replaced by `entries`.

    `entries` may be None, because Go writes `null` for an empty list.
    """

    entries: tuple[Name, ...] | None


class Ok(_Body, frozen=True, tag="ok", omit_defaults=True):
    """A node of a log reports that a request has succeeded.

    The answer to a proposal may include the entry's `index`. The answer to a read has the `entries`.
    """

    id: Name
    index: Annotated[int, Meta(ge=1, le=2**53)] | None = None
    entries: tuple[Name, ...] | UnsetType | None = UNSET


class Refused(_Body, frozen=True, tag="refused"):
    """A node of a log reports that a request has had no effect, and never will. The `reason` is only for reports."""

    id: Name
    reason: str | None = None


class Error(_Body, frozen=True, tag="error"):
    """The reply that Maelstrom's node libraries send when a handler fails. It counts as a violation of the protocol."""

    text: str = ""


Body = (
    Features
    | InitOk
    | Done
    | SetTimer
    | CancelTimer
    | MulticastOk
    | Deliver
    | Install
    | Safe
    | Left
    | Excluded
    | Store
    | Action
    | Apply
    | Snapshot
    | Ok
    | Refused
    | Error
)
Output = Packet | Body
TYPES: Final[tuple[str, ...]] = tuple(kind.__struct_config__.tag for kind in get_args(Body))


class _Envelope(Struct):
    src: str
    dest: str
    body: Raw


_read_envelope = msgspec.json.Decoder(_Envelope).decode
_read_body = msgspec.json.Decoder(Body).decode
_read_whole_numbers = msgspec.json.Decoder(
    float_hook=lambda text: int(n) if (n := float(text)).is_integer() else n
).decode
encode = msgspec.json.Encoder().encode


def type_of(output: Output) -> str:
    """Return the `type` of an output to the harness."""
    return str(output.__struct_config__.tag)


def shown(line: bytes) -> str:
    """Return a line of a program as text, shortened if it is long."""
    text = line[: 4 * SHOWN_MAX].decode(errors="replace").rstrip()
    return text if len(text) <= SHOWN_MAX else f"{text[:SHOWN_MAX]}..."


def input_line(source: str, node: str, body: bytes, now_ms: int) -> bytes:
    """Return the JSON line that gives a node an input.

    The names of the nodes are not escaped, because the harness has chosen them itself.
    """
    return b'{"src":"%b","dest":"%b","now_ms":%d,"body":%b}\n' % (source.encode(), node.encode(), now_ms, body)


def read_output(line: bytes, node: str) -> Output:
    """Parse a line that ``node`` has written. Raises Misbehaviour if the line is not valid in the protocol."""
    return _parse_cached(line, node) if len(line) <= HEAD_BYTES else _parse(line, node)


def _parse(line: bytes, node: str) -> Output:
    try:
        envelope = _read_envelope(line)
    except msgspec.ValidationError as error:
        raise Misbehaviour(f'wrote a line that is not an object with "src", "dest" and "body": {error}') from None
    except (msgspec.DecodeError, UnicodeError, RecursionError):
        raise Misbehaviour(
            "wrote a line that is not JSON. Write one message a line, and anything else to standard error"
        ) from None
    if envelope.src != node:
        raise Misbehaviour(f'wrote a line with "src": "{envelope.src[:40]}". It must be the "node_id" of the last init')
    body = bytes(envelope.body)
    if not body.startswith(b"{"):
        raise Misbehaviour('wrote a line whose "body" is not an object')
    return Packet(envelope.dest, body) if envelope.dest != HARNESS else _body_of(body)


_parse_cached = functools.lru_cache(maxsize=CACHED_LINES)(_parse)


def _body_of(text: bytes) -> Body:
    try:
        try:
            body: Body = _read_body(text)
        except msgspec.ValidationError:  # as in JSON Schema, 20.0 is an integer
            body = msgspec.convert(_read_whole_numbers(text), Body)
    except (msgspec.DecodeError, UnicodeError, RecursionError) as error:
        raise Misbehaviour(_what_is_wrong(text, error)) from None
    if isinstance(body, Error):
        raise Misbehaviour(f"replied with an error: {body.text[:300]}")
    if isinstance(body, Install) and len(set(body.view.members)) < len(body.view.members):
        raise Misbehaviour(f"installed {body.view}, which lists a member twice")
    if isinstance(body, Action) and body.action.startswith(OF_HARNESS):
        raise Misbehaviour(f'wrote the action "{body.action}", but such names are the harness\'s. Choose another')
    return body


def _what_is_wrong(text: bytes, error: Exception) -> str:
    try:
        kind: Any = msgspec.json.decode(text).get("type")
    except (msgspec.DecodeError, UnicodeError, RecursionError):
        kind = None
    if kind in TYPES:
        return f"wrote an invalid {kind}: {error}"
    if not isinstance(kind, str):
        return f'wrote a body without a "type" to {HARNESS}'
    similar = difflib.get_close_matches(kind, TYPES, n=1)
    hint = f'The nearest type is "{similar[0]}"' if similar else f"The types are {', '.join(TYPES)}"
    return f'wrote the unknown type "{kind[:40]}" to {HARNESS}. {hint}'
