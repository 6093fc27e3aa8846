"""The trace format: one JSON object a line, written by a system while it runs.

The first line is a header. Every other line is an event. One of three keys says of which kind it is:

- `event`: a *service event*, seen by a process that uses virtual synchrony (the classes `Installed`, `Multicasted`,
  `Delivered`, `Crashed`, `Left`, `JoinAsked`, `Marked`, `Stated`, `ToldSafe`). The guarantees concern only these, so a
  log of service events from any system can be judged.
- `action`: a *protocol event*, a step of a machine under its TLA+ name (`Stepped`).
- `move`: a step of the environment, recorded so that the run can be replayed (`Moved`).

The reader keeps one line at a time in memory. It skips unknown fields, and skips and counts unknown events, because
later versions may add some. For anything else that it cannot use, it raises an `InputError` that names the line.
`traces/README.md` specifies the format for people, `traces/schema.json` for programs.

Spec: the operators Installed, MulticastedAs, DeliveredAs, Crashed, Left, Stated and ToldSafe of VSProperties.
Paper: 2.4.
"""

import contextlib
import functools
import io
import json
import sys
from collections import Counter
from collections.abc import Callable, Collection, Iterator, Mapping
from itertools import islice
from pathlib import Path
from typing import Any, BinaryIO, ClassVar, Final, NoReturn

import attrs
import msgspec

from vsync.errors import InputError
from vsync.locate import remedy_for
from vsync.traces.rows import Row, Rows
from vsync.traces.saved import MARK, as_utf8, meant_by, mistyped, plain, unreadable

FORMAT: Final = "vsync-trace"
VERSION: Final = 1
PROTOCOLS: Final = 2
"""The version of the protocols: their steps in traces of other versions cannot be judged or compared."""
PROMISED: Final = ("CausalAcrossPrimitives",)
"""What this project's own sites promise beyond the usual guarantees."""
DEFAULT_GROUP: Final = ""
"""The group of events that do not name their group."""
STANDARD_STREAM: Final = "-"
LINE_BYTES_MAX: Final = 16 * 1024 * 1024
CHUNK_BYTES: Final = 1 << 14
GAP: Final = "gap"
"""The label of a mark that says that events of its process are missing here."""
FAILURE: Final = "failure of the application"
"""In the configuration of a trace of `vsync.testing`: its `error`, its `steps`, and a `table` of two states."""
SHOWN_MAX: Final = 60
CBCAST: Final = "cbcast"
ABCAST: Final = "abcast"
UNIFORM: Final = "uniform"
GBCAST: Final = "gbcast"
PRIMITIVES: Final = (CBCAST, ABCAST, UNIFORM, GBCAST)
"""The kinds of multicast; `UNIFORM` is the ABCAST whose order also holds for processes that crash."""

# ------------------------------------------------------------------------------------------------------ data


@attrs.frozen(kw_only=True)
class View:
    """A view of a group: its number, and its members, oldest first. The number is 0 if the log has none."""

    id: int
    members: tuple[str, ...]

    def __str__(self) -> str:
        return f"view {self.id} ({', '.join(self.members)})" if self.members else "no view"


NO_VIEW: Final = View(id=0, members=())
"""Stands for the view of a process that has none: before its first view, and after it has left."""


@attrs.frozen(kw_only=True)
class Header:
    """The first line of a trace: the system that wrote it, its configuration and its seed.

    `processes`, if given, lists all processes that may have events. `guarantees`, if given, lists the guarantees that
    the system claims; only these are judged. `promises` lists guarantees that it gives beyond the usual ones, which are
    judged then, too. `protocols` is the version of the protocols whose steps the trace records (`PROTOCOLS`). `run`
    names the run, if each node writes a log of its own: logs of one run have the same. `profile` says what
    the system promises, and `without` what it does not. `incomplete` names the processes whose logs may be missing,
    begin late or end early; True stands for all.
    """

    source: str = ""
    configuration: Mapping[str, Any] = attrs.field(factory=dict)
    seed: int | None = None
    processes: tuple[str, ...] | None = None
    guarantees: tuple[str, ...] | None = None
    promises: tuple[str, ...] | None = None
    version: int = VERSION
    protocols: int = PROTOCOLS
    run: str | None = None
    profile: str | None = None
    without: tuple[str, ...] | None = None
    incomplete: tuple[str, ...] | bool | None = None


@attrs.frozen(kw_only=True)
class Installed:
    """A process installs a view. `came_with` are those that it is told have come there from the same view."""

    kind: ClassVar[str] = "install"
    line: int
    process: str
    view: View
    group: str = DEFAULT_GROUP
    came_with: tuple[str, ...] | None = None


@attrs.frozen(kw_only=True)
class Multicasted:
    """A process multicasts a message.

    `to` lists the groups and processes to which the message is addressed; the sender need not be a member of these
    groups. Without `to`, the message is addressed to `group`.
    """

    kind: ClassVar[str] = "multicast"
    line: int
    process: str
    message: str
    group: str = DEFAULT_GROUP
    payload: Any = None
    primitive: str = CBCAST
    to: tuple[str, ...] | None = None


@attrs.frozen(kw_only=True)
class Delivered:
    """A process delivers a message. `sender` is the sender that it was told, if any."""

    kind: ClassVar[str] = "deliver"
    line: int
    process: str
    message: str
    group: str = DEFAULT_GROUP
    sender: str | None = None


class Queued(Multicasted):
    """A multicast that belongs to no view: its system may keep it until a later one, and has done so."""

    __slots__ = ()


class Unsent(Delivered):
    """A delivery whose multicast may be in a part of a log that is missing."""

    __slots__ = ()


@attrs.frozen(kw_only=True)
class Left:
    """A process leaves a group. It may join again later."""

    kind: ClassVar[str] = "leave"
    line: int
    process: str
    group: str = DEFAULT_GROUP


@attrs.frozen(kw_only=True)
class Crashed:
    """A process crashes. It has no further events, in any group.

    `leaving` lists the groups that it had asked to leave, and was still in as far as it knew.
    """

    kind: ClassVar[str] = "crash"
    line: int
    process: str
    leaving: tuple[str, ...] | None = None


@attrs.frozen(kw_only=True)
class JoinAsked:
    """A process asks to join a group. No guarantee concerns this event."""

    kind: ClassVar[str] = "join"
    line: int
    process: str
    group: str = DEFAULT_GROUP


@attrs.frozen(kw_only=True)
class Marked:
    """A mark of the application, for people and for other tools."""

    kind: ClassVar[str] = "mark"
    line: int
    process: str
    label: Any = None
    group: str = DEFAULT_GROUP


@attrs.frozen(kw_only=True)
class Stated:
    """The state of a process when it installs a view; for a joiner, the state that it was given.

    `view` is the number of the view. `state` is only compared, so it may be a digest.
    """

    kind: ClassVar[str] = "state"
    line: int
    process: str
    view: int
    state: str
    group: str = DEFAULT_GROUP


@attrs.frozen(kw_only=True)
class ToldSafe:
    """A process is told that a message is stable."""

    kind: ClassVar[str] = "safe"
    line: int
    process: str
    message: str
    group: str = DEFAULT_GROUP


@attrs.frozen(kw_only=True)
class Stepped:
    """A machine took an action; `variables` are those of its process or site afterwards."""

    line: int
    action: str
    process: str | None = None
    site: str | None = None
    arguments: Mapping[str, Any] = attrs.field(factory=dict)
    variables: Mapping[str, Any] = attrs.field(factory=dict)


@attrs.frozen(kw_only=True)
class Moved:
    """The environment made a move, described by `fields`."""

    line: int
    move: str
    fields: Mapping[str, Any] = attrs.field(factory=dict)


KINDS: Final = frozenset(
    kind.kind for kind in (Installed, Multicasted, Delivered, Left, Crashed, JoinAsked, Marked, Stated, ToldSafe)
)
"""The kinds of service events."""
JUDGED: Final = tuple(sorted(KINDS - {JoinAsked.kind, Marked.kind}))
"""The kinds of service events that guarantees speak of."""
ServiceEvent = Installed | Multicasted | Delivered | Left | Crashed | JoinAsked | Marked | Stated | ToldSafe
Event = ServiceEvent | Stepped | Moved

# ---------------------------------------------------------------------------------------- entry points


def failure_of(header: Header) -> "Failure | None":
    """Returns how the application has failed in the run of a trace, if the header says so."""
    try:
        return msgspec.convert(header.configuration.get(FAILURE), Failure)
    except msgspec.ValidationError:
        return None


class Failure(msgspec.Struct):
    """What `FAILURE` holds."""

    error: str
    steps: list[str]
    table: list[tuple[str, str]]


def of_other_protocols(header: Header) -> str:
    """Returns why the protocol events of a trace cannot be judged or compared; empty if they can."""
    if header.protocols == PROTOCOLS:
        return ""
    return (
        f"Version {header.protocols} of the protocols recorded the protocol events; this is version {PROTOCOLS}. "
        "So they are not judged; the events that processes saw are."
    )


class AnotherTrace(InputError):
    """The header of another trace begins at `line`: the file has several, one after the other."""

    def __init__(self, name: str, line: int) -> None:
        self.line = line
        super().__init__(
            f"{name}: line {line}: expected an event, but another trace begins here: vsync check judges each trace "
            "of a file by itself; for anything else, put it into a file of its own"
        )


@contextlib.contextmanager
def open_trace(path: Path | str) -> Iterator["TraceReader"]:
    """Opens the trace in the file `path`; "-" is standard input. It may be packed with gzip or Zstandard.

    Raises InputError if the file cannot be opened or has no valid header. Iteration raises it for bad lines.
    """
    if str(path) == STANDARD_STREAM:
        yield TraceReader(as_utf8(sys.stdin.buffer, "standard input"), "standard input")
        return
    try:
        stream = open(path, "rb")  # noqa: SIM115 (closed below; the except clause must not cover the caller)
    except FileNotFoundError as missing:
        remedy = remedy_for(path)
        raise InputError(f"{path}: expected a trace file, but there is no such file: {remedy}") from missing
    except IsADirectoryError as directory:
        raise InputError(
            f"{path}: expected a trace file, but it is a directory: name a .jsonl file in it"
        ) from directory
    except (OSError, ValueError) as problem:
        reason = getattr(problem, "strerror", None) or str(problem)
        raise InputError(f"{path}: expected a readable trace file, but: {reason}") from problem
    with stream:
        yield TraceReader(as_utf8(stream, str(path)), str(path))


class TraceReader:
    """Reads a trace line by line: the header at once, the events by iterating over the reader, once.

    After the iteration, `truncated` says whether the last line was incomplete, as after a crash of the writer (such a
    line is ignored), and `unknown` counts the events whose names this version does not know. A name that is another
    form of a known one, such as `delivered`, is an error if the process has no events under the known name.
    """

    def __init__(self, stream: BinaryIO, name: str) -> None:
        self.name = name
        self.truncated = False
        self.unknown: Counter[str] = Counter()
        self._stream = stream
        self._line = 0
        self._crashed: dict[str, int] = {}
        self._who: dict[str, set[str]] = {kind: set() for kind in KINDS}
        self._mistaken: dict[tuple[str, str], tuple[int, str]] = {}  # by kind and process: the first line and its name
        first = self._next_object()
        if first is None:
            found = "only the beginning of a line" if self.truncated else "nothing"
            raise InputError(
                f"{name}: expected a trace, whose first line is a header, but there is {found}: "
                f'begin with {{"format":"{FORMAT}","version":{VERSION}}}'
            )
        self.header = self._header(first)
        self._known = None if self.header.processes is None else frozenset(self.header.processes)

    @property
    def lines(self) -> int:
        """How many lines have been read."""
        return self._line

    def __iter__(self) -> Iterator[Event]:
        """Yields the events in the order of the file. Raises InputError at the first bad line."""
        for _, fields in self.objects():
            event = self._event(fields)
            if event is not None:
                yield event
        self.finish()

    def has_had(self, kind: str, process: str) -> None:
        """Notes an event that the caller has taken from `chunks` without calling `event`."""
        self._who[kind].add(process)

    def finish(self) -> None:
        """Raises InputError for what only the whole trace shows: an event under another form of its name."""
        for (kind, process), (line, name) in self._mistaken.items():
            if process not in self._who[kind]:
                self._line = line
                self._refuse(f"one of the events {', '.join(sorted(KINDS))}", _shown(name), f"did you mean {kind}?")

    def objects(self) -> Iterator[tuple[int, dict[str, Any]]]:
        """Yields the number and the JSON object of each further line, without checking its fields."""
        while (fields := self._next_object()) is not None:
            yield self._line, fields

    def chunks(self) -> Iterator[tuple[int, list[dict[str, Any]]]]:
        """Yields the same as `objects`, but faster: the objects of many lines in a row, and the number of the first."""
        for done, data in self._blocks():
            yield from self._chunks_of(done, data)

    def rows(self, maker: Rows) -> Iterator[tuple[int, list[Row], list[dict[str, Any]]]]:
        """Yields the same as rows. The objects come, too, unless the rows have all their fields."""
        for done, data in self._blocks():
            if len(data) <= LINE_BYTES_MAX and (rows := maker.of_lines(data)):
                yield done + 1, rows, []
                self._line = done + len(rows)
            else:
                for first, objects in self._chunks_of(done, data):
                    yield first, maker.of_objects(objects), objects

    def on_lines(self, lines: Collection[int]) -> Iterator[tuple[int, dict[str, Any]]]:
        """Yields the objects on these further lines, which have been found right before."""
        for line in sorted(lines):
            raw = next(islice(self._stream, line - self._line - 1, None), b"")
            self._line = line
            yield line, self._object(raw) or {}

    def event(self, line: int, fields: dict[str, Any]) -> Event | None:
        """Returns the event described by `fields`, the JSON object on line `line`, or None if its name is unknown.

        The object may come from `objects`, or from a running system. Raises InputError if the event is not valid.
        """
        self._line = line
        return self._event(fields)

    # -- lines

    def _blocks(self) -> Iterator[tuple[int, bytes]]:
        """Yields how many lines have been read, and some more whole lines."""
        while data := self._read(self._stream.read, CHUNK_BYTES):
            yield self._line, data + self._read(self._stream.readline, LINE_BYTES_MAX + 1)

    def _chunks_of(self, done: int, data: bytes) -> Iterator[tuple[int, list[dict[str, Any]]]]:
        if objects := self._at_once(data):
            yield done + 1, objects
            self._line = done + len(objects)
            return
        for self._line, raw in enumerate(io.BytesIO(data), start=done + 1):
            if (fields := self._object(raw)) is not None:
                yield self._line, [fields]

    def _next_object(self) -> dict[str, Any] | None:
        """Returns the JSON object on the next line that is not blank, or None at the end of the trace."""
        while raw := self._read(self._stream.readline, LINE_BYTES_MAX + 1):
            self._line += 1
            if (fields := self._object(raw)) is not None:
                return fields
        return None

    def _object(self, raw: bytes) -> dict[str, Any] | None:
        if len(raw) > LINE_BYTES_MAX:
            self._refuse(f"a line of at most {LINE_BYTES_MAX} bytes", "a longer one", "write one event a line")
        try:
            return self._parse(raw) if raw.strip() else None
        except _NotJson as problem:
            if raw.endswith(b"\n"):
                self._refuse("a JSON object", str(problem), "write one event a line, as JSON in UTF-8")
            self.truncated = True
            return None

    def _at_once(self, data: bytes) -> list[dict[str, Any]]:
        """Returns the objects on these lines; none if a line is blank or wrong, or if a key may be there twice."""
        try:
            objects = [*map(_OBJECTS.decode, io.BytesIO(data))]
            colons = data.count(b":")
            has_all = colons == sum(map(len, objects)) or colons == msgspec.json.encode(objects).count(b":")
        except (msgspec.DecodeError, ValueError, RecursionError):
            return []
        return objects if has_all and len(data) <= LINE_BYTES_MAX else []

    def _read(self, read: Callable[[int], bytes], most: int) -> bytes:
        try:
            return read(most)
        except unreadable() as problem:
            reason = getattr(problem, "strerror", None) or str(problem)
            raise InputError(f"{self.name}: expected a readable trace, but: {reason}") from problem

    def _parse(self, raw: bytes) -> dict[str, Any]:
        try:
            text = raw.decode("utf-8")
        except UnicodeDecodeError as problem:
            raise _NotJson(f"bytes that are not UTF-8 (byte {problem.start + 1} of the line)") from problem
        try:
            fields = _decoded(text)
            if "\\u" in text:
                json.dumps(fields, ensure_ascii=False).encode("utf-8")
        except UnicodeEncodeError:
            self._refuse("text", "half of a surrogate pair", "write characters outside the BMP as UTF-8")
        except (ValueError, RecursionError) as problem:
            if raw.startswith(MARK):
                return self._parse(raw.removeprefix(MARK))
            place = getattr(problem, "pos", 0)
            where = f", which is wrong from character {place + 1} on" if place >= SHOWN_MAX else ""
            raise _NotJson(_shown(text.strip()) + where) from problem
        if not isinstance(fields, dict):
            self._refuse("a JSON object", _shown(text.strip()), "write one event a line, as an object")
        if text.count('":') > len(fields) and "event" in fields:
            self._refuse_doubles(text, fields)
        return fields

    def _refuse_doubles(self, text: str, fields: dict[str, Any]) -> None:
        """Refuses a service event that has a key twice: which of the two counts, nobody could say."""
        view = fields.get("view") or fields.get("payload")
        if isinstance(view, dict) and text.count('":') == len(fields) + len(view):
            return

        def checked(pairs: list[tuple[str, Any]]) -> None:
            keys = [key for key, _ in pairs]
            if len(set(keys)) < len(keys):
                twice = next(key for key in keys if keys.count(key) > 1)
                self._refuse("each key once", f'"{twice}" twice', "leave one of the two out")

        json.loads(text, object_pairs_hook=checked)

    # -- header and events

    def _header(self, fields: dict[str, Any]) -> Header:
        fields = _without_null(fields)
        if fields.get("format") != FORMAT:
            self._refuse(
                f'a header, {{"format":"{FORMAT}","version":{VERSION}}}',
                _json(fields),
                "put a header before the first event",
            )
        version = self._take(fields, "version", int, "an integer")
        if not 1 <= version <= VERSION:
            self._refuse(f"a version from 1 to {VERSION}", f"version {version}", "install a later version of vsync")
        seed = None if fields.get("seed") is None else self._take(fields, "seed", int, "an integer")
        return Header(
            source=self._take(fields, "source", str, "a string", default=""),
            configuration=self._take(fields, "configuration", dict, "an object", default={}),
            seed=seed,
            processes=self._names(fields, "processes", None),
            guarantees=self._names(fields, "guarantees", None),
            promises=self._names(fields, "promises", None),
            version=version,
            protocols=self._take(fields, "protocols", int, "an integer", default=1),
            run=None if fields.get("run") is None else self._name(fields, "run"),
            profile=self._name(fields, "profile") if "profile" in fields else None,
            without=self._names(fields, "without", None),
            incomplete=all_logs
            if isinstance(all_logs := fields.get("incomplete"), bool)
            else self._names(fields, "incomplete", None),
        )

    def _event(self, fields: dict[str, Any]) -> Event | None:
        """Returns the event described by `fields`, or None if this version does not know it."""
        kind = fields.get("event")
        if type(kind) is str and kind in KINDS and "action" not in fields and "move" not in fields:
            return self._service_event(kind, fields)
        if ("event" in fields) + ("action" in fields) + ("move" in fields) != 1:
            if fields.get("format") == FORMAT:
                raise AnotherTrace(self.name, self._line)
            kinds = [key for key in ("event", "action", "move") if key in fields]
            self._refuse(
                'one of the keys "event", "action" and "move"',
                " and ".join(f'"{kind}"' for kind in kinds) or "none of them",
                'put "event" and its name into each line',
            )
        if "action" in fields:
            return self._stepped(fields)
        if "move" in fields:
            rest = {key: value for key, value in fields.items() if key != "move"}
            return Moved(line=self._line, move=self._name(fields, "move"), fields=rest)
        kind = self._name(fields, "event")
        if kind not in KINDS:
            kind = plain(kind, KINDS)
        if kind not in KINDS:
            if slip := mistyped(kind, JUDGED):
                self._refuse(f"one of the events {', '.join(sorted(KINDS))}", _shown(kind), f"did you mean {slip}?")
            self.unknown[kind] += 1
            if meant := meant_by(kind, JUDGED):
                self._mistaken.setdefault((meant, str(fields.get("process"))), (self._line, kind))
            return None
        return self._service_event(kind, fields)

    def _stepped(self, fields: dict[str, Any]) -> Stepped:
        if ("process" in fields) == ("site" in fields):
            self._refuse(
                'either a "process" or a "site"',
                "both" if "site" in fields else "neither",
                "say whose step it is",
            )
        return Stepped(
            line=self._line,
            action=self._name(fields, "action"),
            process=self._name(fields, "process") if "process" in fields else None,
            site=self._name(fields, "site") if "site" in fields else None,
            arguments=self._take(fields, "arguments", dict, "an object", default={}),
            variables=self._take(fields, "variables", dict, "an object", default={}),
        )

    def _service_event(self, kind: str, fields: dict[str, Any]) -> ServiceEvent:
        if None in fields.values():
            fields = _without_null(fields)
        process = self._name(fields, "process")
        if self._known is not None and process not in self._known:
            self._refuse(
                'a process from the header\'s list "processes"',
                _shown(process),
                "add it to the list, or leave the list out",
            )
        if process in self._crashed:
            self._refuse(
                f"no event of {process} after its crash at line {self._crashed[process]}",
                f"the event {kind}",
                "give a process that recovers a new name: it is a new incarnation",
            )
        self._who[kind].add(process)
        line = self._line
        if kind == "crash":
            self._crashed[process] = line
            return Crashed(line=line, process=process, leaving=self._names(fields, "leaving", None))
        group = self._name(fields, "group") if "group" in fields else DEFAULT_GROUP
        match kind:
            case "deliver":
                sender = self._name(fields, "sender") if "sender" in fields else None
                message = self._name(fields, "message")
                return Delivered(line=line, process=process, message=message, group=group, sender=sender)
            case "install":
                view, came_with = self._view(fields), self._names(fields, "came_with", None)
                return Installed(line=line, process=process, view=view, group=group, came_with=came_with)
            case "multicast":
                return self._multicasted(fields, process, group)
            case "safe":
                return ToldSafe(line=line, process=process, message=self._name(fields, "message"), group=group)
            case "state":
                number, state = self._number(fields, "view"), self._text(fields, "state")
                return Stated(line=line, process=process, view=number, state=state, group=group)
            case "leave":
                return Left(line=line, process=process, group=group)
            case "join":
                return JoinAsked(line=line, process=process, group=group)
            case _:
                return Marked(line=line, process=process, label=fields.get("label"), group=group)

    def _multicasted(self, fields: dict[str, Any], process: str, group: str) -> Multicasted:
        primitive = self._take(fields, "primitive", str, "a string", default=CBCAST)
        primitive = primitive if primitive in PRIMITIVES else plain(primitive, PRIMITIVES)
        if primitive not in PRIMITIVES:
            self._refuse(f'one of {", ".join(PRIMITIVES)} for "primitive"', _shown(primitive), "correct it")
        to = self._names(fields, "to", None)
        if to is not None and (not to or len(set(to)) < len(to)):
            self._refuse('at least one name, and each once, in "to"', _json(to), "correct the list")
        if to is not None and "group" in fields:
            self._refuse('either a "group" or a list "to"', "both", 'put the group into "to"')
        return Multicasted(
            line=self._line,
            process=process,
            group=group,
            message=self._name(fields, "message"),
            payload=fields.get("payload"),
            primitive=sys.intern(primitive),
            to=None if to is None else tuple(map(sys.intern, to)),
        )

    def _number(self, fields: dict[str, Any], key: str) -> int:
        """Returns the number of a view."""
        number: int = self._take(fields, key, int, "an integer")
        if number < 1:
            self._refuse(
                f'{"an" if key == "id" else "a"} "{key}" of at least 1',
                str(number),
                "number the views 1, 2, 3, ... (add one if yours begin with 0)",
            )
        return number

    def _view(self, fields: dict[str, Any]) -> View:
        inside = self._take(fields, "view", dict, 'an object with "id" and "members"')
        number = 0 if inside.get("id") is None else self._number(inside, "id")
        members = self._names(inside, "members", ())
        if not members:
            self._refuse('at least one name in "members"', "none", "list the members of the view, oldest first")
        if len(set(members)) < len(members):
            twice = next(name for name in members if members.count(name) > 1)
            self._refuse('each name once in "members"', f"{_shown(twice)} twice", "list each member once")
        return _view_of(number, members)

    # -- fields

    def _take(self, fields: dict[str, Any], key: str, kind: type, expected: str, default: Any = None) -> Any:
        """Returns the value of `key`, or `default` if it is absent. Refuses values that are not of type `kind`."""
        value = fields.get(key, default)
        if type(value) is kind:
            return value
        if kind is int and isinstance(value, float) and value.is_integer():
            return int(value)  # so some programs write whole numbers
        if not isinstance(value, kind) or isinstance(value, bool):
            self._refuse(f'{expected} for "{key}"', *_as_it_came(fields, key))
        return value

    def _name(self, fields: dict[str, Any], key: str) -> str:
        value = fields.get(key)
        if (not isinstance(value, str) or not value) and not (value := _numbered(value)):
            self._refuse(f'a string, not empty, for "{key}"', *_as_it_came(fields, key))
        return sys.intern(value)

    def _text(self, fields: dict[str, Any], key: str) -> str:
        text: str = self._take(fields, key, str, "a string")
        return text

    def _names(self, fields: dict[str, Any], key: str, default: Any) -> Any:
        if key not in fields:
            return default
        value = fields[key]
        if isinstance(value, list) and {*map(type, value)} <= {str} and "" not in value:
            return tuple(value)
        names = (
            [name if isinstance(name, str) else _numbered(name) for name in value] if isinstance(value, list) else []
        )
        if not names or not all(names):
            self._refuse(f'a list of strings for "{key}"', *_as_it_came(fields, key))
        return tuple(names)

    def _refuse(self, expected: str, came: str, remedy: str) -> NoReturn:
        raise InputError(f"{self.name}: line {self._line}: expected {expected}, but came {came}: {remedy}")


# ---------------------------------------------------------------------------------------------------- helpers

_DECODER: Final = json.JSONDecoder(parse_constant=lambda word: _reject_constant(word))

_OBJECTS: Final = msgspec.json.Decoder(dict)


def _decoded(text: str) -> Any:
    """Decodes JSON; the slower decoder says where it is wrong."""
    try:
        return _OBJECTS.decode(text)
    except msgspec.DecodeError:
        return _DECODER.decode(text)


@functools.lru_cache(maxsize=1024)
def _view_of(number: int, members: tuple[str, ...]) -> View:
    """Returns a view, which all who install it share."""
    return View(id=number, members=tuple(map(sys.intern, members)))


class _NotJson(Exception):
    """A line is not JSON: it is wrong or incomplete."""


def _without_null(fields: dict[str, Any]) -> dict[str, Any]:
    """Returns the fields that have a value: some programs write null for what is absent."""
    return {key: value for key, value in fields.items() if value is not None}


def _numbered(value: Any) -> str:
    """Returns the name of a process or a message that is called by a whole number, and nothing for anything else."""
    return str(value) if isinstance(value, int) and not isinstance(value, bool) else ""


def _reject_constant(word: str) -> NoReturn:
    raise ValueError(f"{word} is not JSON")


def _as_it_came(fields: Mapping[str, Any], key: str) -> tuple[str, str]:
    """Returns the value of a key as the trace has it, and what to do about it."""
    return (_json(fields[key]), "correct it") if key in fields else ("none", "add it")


def _json(value: Any) -> str:
    """Returns a value as JSON, shortened if it is long: a number has no quotes, and a string has."""
    text = json.dumps(value)
    return text if len(text) <= SHOWN_MAX else text[:SHOWN_MAX] + "..."


def _shown(text: str) -> str:
    """Returns `text` on one line, shortened if it is long."""
    return ascii(text if len(text) <= SHOWN_MAX else text[:SHOWN_MAX] + "...")
