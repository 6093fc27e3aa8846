"""The trace format: one JSON object a line, written by a system while it runs.

The first line is a header. Every other line is an event. One of three keys says of which kind it is:

- `event`: a *service event*, seen by a process that uses virtual synchrony (the classes `Installed`, `Multicasted`,
  `Delivered`, `Crashed`, `Left`, `JoinAsked`, `Marked`, `Stated`, `ToldSafe`). The guarantees concern only these, so a
  log of service events from any system can be checked.
- `action`: a *protocol event*, a step of a state machine under its TLA+ name (`Stepped`).
- `move`: a step of the environment, recorded so that the run can be replayed (`Moved`).

The reader keeps one line at a time in memory. It skips unknown fields, and skips and counts unknown events, because
later versions may add some. For anything else that it cannot use, it raises an `InputError` that names the line.
docs/reference/trace-format.md specifies the format for people, `traces/schema.json` for programs.

Only vsync reads the keys that it puts into a header's `configuration`. They are described at their constants: here, and
in `ends`, `rotated`, `headers` and `joined`. A trace from `vsync explain --minimise` has the violated guarantee
under `minimised`.
In protocol events, a request for a new list of nodes is written as `["relist", SITE, LIST]`, and a part of a message on
a link as its length and CRC-32, such as `"24:1c291ca3"`.

Spec: the operators Installed, MulticastedAs, DeliveredAs, Crashed, Left, Stated and ToldSafe of VSProperties.
Paper: 2.4.
"""

import contextlib
import functools
import json
import sys
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any, BinaryIO, ClassVar, Final, NoReturn

import attrs
import msgspec

from vsync.errors import InputError
from vsync.files.locate import remedy_for
from vsync.traces.decoding import as_utf8
from vsync.traces.files import meant_by, mistyped, plain
from vsync.traces.json_lines import IMPORT_IT, SHOWN_MAX, JsonLines, quoted
from vsync.traces.limits import GROUPS_MAX, PROCESSES_MAX
from vsync.version import __version__

FORMAT: Final = "vsync-trace"
VERSION: Final = 1
_OTHER_FORMATS: Final = {
    "vsync-recording": ("this is a recording, not a trace", "`vsync replay -o FILE` writes its trace"),
    "vsync-history": ("this is a client history, not a trace", "check it with `vsync check --model NAME`"),
}
_SHORTEST_HEADER: Final = f'{{"format":"{FORMAT}","version":{VERSION}}}'
PROTOCOLS: Final = 2
"""The version of vsync's protocols. Protocol steps that another version has recorded cannot be checked or compared."""
PROMISED: Final = ("CausalAcrossPrimitives",)
"""The optional guarantees that vsync's own sites promise, in addition to the usual ones."""
DEFAULT_GROUP: Final = ""
"""The group of events that do not name their group."""
STANDARD_STREAM: Final = "-"
GAP: Final = "gap"
"""The label of a `mark` event that says that events of its process are missing at this point."""
ANYWHERE: Final = "anywhere"
"""The field of a gap that says that its position is unknown: events may be missing anywhere in the process's log."""
END_OF_LOG: Final = "end of log"
NEXT_PART: Final = "continued in the next part"
END_LABELS: Final = (END_OF_LOG, NEXT_PART)
"""The labels of the end marker, the last line of a file whose header has `marks_end`. See `vsync.traces.ends`."""
FAILURE: Final = "failure of the application"
"""A key in the header's configuration of a trace from `vsync.testing`. Its value describes the `Failure`."""
SHUT_DOWN: Final = "shut down"
"""A configuration key that accompanies `FAILURE`. It lists the processes that were still running when the run failed.

Their crash events only record the end of the simulation.
"""
TIMELINE: Final = "timeline"
"""A configuration key that accompanies `FAILURE`. It has the run's narrated steps, which `vsync show` draws.

The steps are in the application's terms, and have no message bodies.
"""
CONFORM: Final = "conform"
"""A key in the header's configuration of a trace from `vsync conform`. It has the run's settings and scenario."""
GROUP_NAME: Final = "group_name"
"""The field of an install event in which a node records the name by which users know the group."""
NAMES: Final = "names"
"""A key in a header's configuration. It maps the identifiers of processes or groups to their display names."""
SETUP_MOVES: Final = "setup moves"
"""A key in the configuration of a trace from `vsync scenario`. It counts the first moves that only set the scene."""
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
    """The first line of a trace.

    Attributes:
        source: The system that wrote the trace.
        configuration: Its configuration, in any form.
        seed: The seed of a simulated run.
        processes: If given, all processes that may have events.
        guarantees: If given, the guarantees that the system claims; only these are checked.
        promises: Optional guarantees that the system gives, which are then checked, too.
        version: The version of the trace format.
        protocols: The version of the protocols whose steps the trace records.
        run: The name of the run, if each node writes its own log. All logs of a run have the same.
        profile: The profile of guarantees that the system promises.
        without: Guarantees of that profile that it does not promise.
        incomplete: The processes whose logs may be missing, begin late or end early; True stands for all.
        release: The version of vsync that wrote the trace; None before 0.2.0 and if another program wrote it.
        complete: Whether the logs have no gaps and record every crash and leave.
        records: The kinds of events that the source always records. If the trace has none of a kind, none happened.
        marks_end: Whether the writer promises to end the file with an end marker, which shows that it is complete.
        constants: What a user's trace module gets as the record `Given`.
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
    release: str | None = __version__
    complete: bool | None = None
    records: tuple[str, ...] | None = None
    marks_end: bool | None = None
    constants: Mapping[str, Any] | None = None


_HEADER_FIELDS: Final = frozenset((*attrs.fields_dict(Header), "format", "forbidden"))
"""The known fields of a header.

`forbidden` occurs in the sample traces that TLC must reject, and names the bad line.
"""


@attrs.frozen(kw_only=True)
class Installed:
    """The event that a process installs a view.

    `came_with` lists the members that, as the system reports, come from the same previous view as this process.
    """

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
    """The event that a process delivers a message. `sender` is the sender that the system reported, if any."""

    kind: ClassVar[str] = "deliver"
    line: int
    process: str
    message: str
    group: str = DEFAULT_GROUP
    sender: str | None = None


class Queued(Multicasted):
    """A multicast that the system queued, and sent only in a later view, as some profiles allow.

    It belongs to no view.
    """

    __slots__ = ()


class Unsent(Delivered):
    """A delivery of a message that has no multicast in the trace, because the multicast may be in a missing part of a
    log.
    """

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

    `leaving` lists the groups that the process had asked to leave, but had not yet left as far as it knew.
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
    """A `mark` event: a note with any `label`, which an application records for people or for other tools."""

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
    """A protocol event: a state machine took the TLA+ `action`.

    `variables` has its process's or site's state afterwards.
    """

    line: int
    action: str
    process: str | None = None
    site: str | None = None
    arguments: Mapping[str, Any] = attrs.field(factory=dict)
    variables: Mapping[str, Any] = attrs.field(factory=dict)


@attrs.frozen(kw_only=True)
class Moved:
    """A choice of the simulator, such as a packet's arrival or a crash, which is recorded so that the run can be
    replayed.
    """

    line: int
    move: str
    fields: Mapping[str, Any] = attrs.field(factory=dict)


KINDS: Final = frozenset(
    kind.kind for kind in (Installed, Multicasted, Delivered, Left, Crashed, JoinAsked, Marked, Stated, ToldSafe)
)
"""The kinds of service events."""
CHECKED_KINDS: Final = tuple(sorted(KINDS - {JoinAsked.kind, Marked.kind}))
"""The kinds of service events that guarantees speak of."""
ServiceEvent = Installed | Multicasted | Delivered | Left | Crashed | JoinAsked | Marked | Stated | ToldSafe
"""An event that a process using virtual synchrony sees. The guarantees are about these."""
Event = ServiceEvent | Stepped | Moved
"""Anything that a line of a trace can record: a service event, a protocol step or a move of the simulator."""

# ---------------------------------------------------------------------------------------- entry points


def failure_of(header: Header) -> "Failure | None":
    """Returns the description of the application's failure that a trace's header contains, or None if it has none."""
    try:
        return msgspec.convert(header.configuration.get(FAILURE), Failure)
    except msgspec.ValidationError:
        return None


Fault = tuple[float, tuple[str, ...], str, str]
"""A fault in a simulated run: its time, followed by the subjects, the verb and the rest of the sentence about it."""


class Divergence(msgspec.Struct):
    """Describes the first point in a run at which two replicas differ.

    `sentence` says what differs. `steps` has the number and the text of each step that contributes to the difference.
    `step` is the number of the decisive step. `advice` has hints for the user.
    """

    sentence: str
    steps: list[tuple[int, str]]
    advice: list[str]
    step: int

    def lines(self) -> list[str]:
        """Returns the lines of text that describe this divergence in a report."""
        steps = (f"  step {number}: {text}" for number, text in self.steps)
        return [f"The first divergence: {self.sentence}", *steps, *self.advice]


class Failure(msgspec.Struct):
    """How an application failed in a simulated run: the error, the steps, and a table of two differing states."""

    error: str
    steps: list[str]
    table: list[tuple[str, str]]
    faults: list[Fault] = msgspec.field(default_factory=list)
    """The faults of the run, in order. The last entry is the application's failure itself."""
    main: str = ""
    """The value for `vsync replay --main` that names the application, or "" if it is not an importable function."""
    divergence: Divergence | None = None
    journals: str = ""
    """The folder with the run's journals (the recorded inputs of the application), or "" if there are none."""
    repeat: str = ""
    """A one-line instruction for repeating the run, or "" if there is none."""


def of_other_protocols(header: Header) -> str:
    """Returns a note for the user if a trace was recorded by another version of the protocols, and otherwise "".

    The protocol events of such a trace cannot be checked or compared.
    """
    if header.protocols == PROTOCOLS:
        return ""
    return (
        f"The protocol events were recorded by version {header.protocols} of the protocols, and this is version "
        f"{PROTOCOLS}. So they are not checked, but the service events are."
    )


class AnotherTrace(InputError):
    """Raised if a file contains several concatenated traces. `line` is the line of the second header."""

    def __init__(self, name: str, line: int) -> None:
        self.line = line
        super().__init__(
            f"{name}: line {line}: another trace begins here: only vsync check accepts several traces in one file, "
            "so put each into a file of its own"
        )


class NoHeader(InputError):
    """Raised if a file has no header, because it is empty or ends in the middle of its first line."""


@contextlib.contextmanager
def open_trace(path: Path | str) -> Iterator["TraceReader"]:
    """Opens a trace for reading, as a context manager.

    Args:
        path: The file, which may be compressed; `"-"` is standard input.

    Yields:
        A reader with the `header`. Iterate over it to get the events.

    Raises:
        InputError: If the file cannot be opened or has no valid header, and during iteration for an invalid line.
    """
    if str(path) == STANDARD_STREAM:
        yield TraceReader(as_utf8(sys.stdin.buffer, "standard input", may_be_cut=True), "standard input")
        return
    try:
        stream = open(path, "rb")  # noqa: SIM115 (closed below; the except clause must not cover the caller)
    except FileNotFoundError as missing:
        remedy = remedy_for(path)
        raise InputError(f"{path}: no such file: {remedy}") from missing
    except IsADirectoryError as directory:
        raise InputError(f"{path}: this is a directory, not a trace: name a .jsonl file in it") from directory
    except (OSError, ValueError) as problem:
        reason = getattr(problem, "strerror", None) or str(problem)
        raise InputError(f"{path}: cannot read the file: {reason}") from problem
    with stream:
        yield TraceReader(as_utf8(stream, str(path), may_be_cut=True), str(path))


class TraceReader(JsonLines):
    """Reads a trace line by line.

    The constructor reads the `header`. Iterate over the reader to get the events, which is possible only once.

    After the iteration, `truncated` says whether the last line was incomplete, as after a crash of the writer. Such a
    line is ignored. `unknown` counts the events whose names this version does not know. An inflected name, such as
    `delivered`, is an error if the process has no events under the right name.

    The end marker, which shows that a log is complete, is not yielded as an event. Its label is stored in `end_label`.
    """

    def __init__(self, stream: BinaryIO, name: str) -> None:
        super().__init__(stream, name)
        self.unknown: Counter[str] = Counter()
        self.unknown_fields: set[str] = set()
        """The fields of headers that this version does not know."""
        self.lookalikes: dict[str, list[int]] = {}
        """By process: the lines of those unknown events whose names or fields are like those of known ones."""
        self._crashed: dict[str, int] = {}
        self._processes: set[str] = set()  # those with an event, and the members of views
        self._groups: set[str] = set()
        self._who: dict[str, set[str]] = {kind: set() for kind in KINDS}
        self._mistaken: dict[tuple[str, str], tuple[int, str]] = {}  # by kind and process: the first line and its name
        first = self._next_object(is_first=True)
        if first is None:
            problem = "the file ends in the middle of its first line" if self.truncated else "the file is empty"
            hint = f"; {IMPORT_IT}" if self.truncated else ""
            raise NoHeader(f"{name}: {problem}: a trace begins with the header {_SHORTEST_HEADER}{hint}")
        self.begin_log(first)

    def begin_log(self, header: dict[str, Any]) -> None:
        """Validates the JSON object `header`, and makes it the header for all following lines, as when a new log
        begins.
        """
        self.header, self.end_label = self._header(header), ""
        self._known = None if self.header.processes is None else frozenset(self.header.processes)

    def __iter__(self) -> Iterator[Event]:
        """Yields the events in the order of the file. Raises InputError at the first bad line."""
        for _, fields in self.objects():
            event = self._event(fields)
            if event is not None:
                yield event
        self.finish()

    def objects(self) -> Iterator[tuple[int, dict[str, Any]]]:
        """Yields the line number and the unvalidated JSON object of each remaining line, except for the end marker."""
        return ((line, fields) for line, fields in super().objects() if not self._takes_end_mark(fields))

    def has_had(self, kind: str, process: str) -> None:
        """Records that `process` has an event of the kind `kind`, for a caller that has bypassed the method `event`.

        `finish` needs this to decide whether an inflected name, such as `delivered`, is a mistake.
        """
        self._who[kind].add(process)

    def finish(self) -> None:
        """Raises InputError if a process used only an inflected name of an event, such as `delivered`."""
        for (kind, process), (line, name) in self._mistaken.items():
            if process not in self._who[kind]:
                self._line = line
                self._refuse(f"unknown event {quoted(name)}", f"did you mean {kind}?")

    def event(self, line: int, fields: dict[str, Any]) -> Event | None:
        """Returns the event described by `fields`, the JSON object on line `line`, or None if its name is unknown.

        The object may come from `objects`, or from a running system. Raises InputError if the event is not valid.
        """
        self._line = line
        return self._event(fields)

    # -- header and events

    def _header(self, fields: dict[str, Any]) -> Header:
        fields = _without_null(fields)
        if other := _OTHER_FORMATS.get(str(fields.get("format"))):
            self._refuse(*other)
        if fields.get("format") != FORMAT:
            remedy = f"put {_SHORTEST_HEADER} before the first event, or {IMPORT_IT}"
            if "action" in fields:  # `vsync import` makes events, and no steps
                remedy = f"put {_SHORTEST_HEADER} before the first step"
            self._refuse(f"{_json(fields)} is not a header", remedy)
        version = self._take(fields, "version", int, "an integer")
        if not 1 <= version <= VERSION:
            self._refuse(f"unsupported format version {version}", f"use 1 to {VERSION}, or upgrade vsync")
        self.unknown_fields |= fields.keys() - _HEADER_FIELDS
        seed = None if fields.get("seed") is None else self._take(fields, "seed", int, "an integer")
        return Header(
            source=self._take(fields, "source", str, "a string", default=""),
            configuration=self._take(fields, "configuration", dict, "an object", default={}),
            seed=seed,
            processes=self._names(fields, "processes", None),
            guarantees=self._names(fields, "guarantees", None),
            promises=self._names(fields, "promises", None),
            records=self._names(fields, "records", None),
            version=version,
            protocols=self._take(fields, "protocols", int, "an integer", default=1),
            run=None if fields.get("run") is None else self._name(fields, "run"),
            profile=self._name(fields, "profile") if "profile" in fields else None,
            without=self._names(fields, "without", None),
            incomplete=all_logs
            if isinstance(all_logs := fields.get("incomplete"), bool)
            else self._names(fields, "incomplete", None),
            release=self._text(fields, "release") if isinstance(fields.get("release"), str) else None,
            complete=self._take(fields, "complete", bool, "true or false", default=False) or None,
            marks_end=self._take(fields, "marks_end", bool, "true or false", default=False) or None,
            constants=self._take(fields, "constants", dict, "an object", default={}) or None,
        )

    def _takes_end_mark(self, fields: dict[str, Any]) -> bool:
        """Returns whether `fields` is the log's end marker, and if so, stores its label in `end_label`.

        If the header has promised no end marker, such a line is an ordinary `mark` event, and the result is False.
        """
        may_end = self.header.marks_end and fields.get("label") in END_LABELS
        if may_end and plain(str(fields.get("event")), KINDS) == Marked.kind:
            self.end_label = fields["label"]
            return True
        return False

    def _event(self, fields: dict[str, Any]) -> Event | None:
        """Returns the event described by `fields`, or None if this version does not know it."""
        kind = fields.get("event")
        if "label" in fields and self._takes_end_mark(fields):
            return None
        if type(kind) is str and kind in KINDS and "action" not in fields and "move" not in fields:
            return self._service_event(kind, fields)
        if ("event" in fields) + ("action" in fields) + ("move" in fields) != 1:
            if fields.get("format") == FORMAT:
                raise AnotherTrace(self.name, self._line)
            kinds = [key for key in ("event", "action", "move") if key in fields]
            self._refuse(
                "the line has the keys " + " and ".join(f'"{kind}"' for kind in kinds)
                if kinds
                else 'the line has no key "event"',
                'give each line exactly one of "event", "action" and "move"',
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
            if slip := mistyped(kind, CHECKED_KINDS):
                self._refuse(f"unknown event {quoted(kind)}", f"did you mean {slip}?")
            self.unknown[kind] += 1
            if meant := meant_by(kind, CHECKED_KINDS):
                self._mistaken.setdefault((meant, str(fields.get("process"))), (self._line, kind))
            if meant or {kind, *fields} & {"message", "view"} or _is_like_a_kind(kind):
                self.lookalikes.setdefault(str(fields.get("process")), []).append(self._line)
            return None
        return self._service_event(kind, fields)

    def _stepped(self, fields: dict[str, Any]) -> Stepped:
        if None in fields.values():
            fields = _without_null(fields)
        if "process" in fields and "site" in fields:
            self._refuse('the step has both a "process" and a "site"', "keep the one that takes it")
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
                f'the process {quoted(process)} is not in the header\'s list "processes"',
                "add it to the list, or leave the list out",
            )
        if process in self._crashed and not (kind == Marked.kind and fields.get(ANYWHERE) is True):
            self._refuse(
                f"{process} has the event {kind} after its crash at line {self._crashed[process]}",
                "give a process that recovers a new name: it is a new incarnation",
            )
        self._who[kind].add(process)
        if process not in self._processes:
            self._add_processes([process])
        line = self._line
        if kind == "crash":
            self._crashed[process] = line
            return Crashed(line=line, process=process, leaving=self._names(fields, "leaving", None))
        group = self._name(fields, "group") if "group" in fields else DEFAULT_GROUP
        if group not in self._groups:
            self._add_group(group)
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

    def _add_processes(self, names: Iterable[str]) -> None:
        self._processes.update(names)
        if len(self._processes) > PROCESSES_MAX:
            self._refuse(
                f"the trace has more processes than the limit of {PROCESSES_MAX:,}",
                "give a process the same name in all its events, or record a shorter run",
            )

    def _add_group(self, name: str) -> None:
        self._groups.add(name)
        if len(self._groups) > GROUPS_MAX:
            self._refuse(
                f"the trace has more groups than the limit of {GROUPS_MAX:,}",
                "give a group the same name in all its events, or record a shorter run",
            )

    def _multicasted(self, fields: dict[str, Any], process: str, group: str) -> Multicasted:
        primitive = self._take(fields, "primitive", str, "a string", default=CBCAST)
        primitive = primitive if primitive in PRIMITIVES else plain(primitive, PRIMITIVES)
        if primitive not in PRIMITIVES:
            self._refuse(f"unknown primitive {quoted(primitive)}", f"choose from {', '.join(PRIMITIVES)}")
        to = self._names(fields, "to", None)
        if to is not None and (not to or len(set(to)) < len(to)):
            self._refuse(f'"to" is {_json(to)}', "list at least one destination, and each only once")
        if to is not None and "group" in fields:
            self._refuse('the multicast has both a "group" and a list "to"', 'put the group into "to"')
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
        """Returns the view number in `fields[key]`. Raises InputError unless it is an integer of at least 1."""
        number: int = self._take(fields, key, int, "an integer")
        if number < 1:
            self._refuse(f'"{key}" is {number}, but must be at least 1', "if your views begin with 0, add 1 to each")
        return number

    def _view(self, fields: dict[str, Any]) -> View:
        inside = self._take(fields, "view", dict, 'an object with "id" and "members"')
        number = 0 if inside.get("id") is None else self._number(inside, "id")
        members = self._names(inside, "members", ())
        if not members:
            self._refuse("the view has no members", 'list them in "members", oldest first')
        if len(set(members)) < len(members):
            twice = next(name for name, count in Counter(members).items() if count > 1)
            self._refuse(f'{quoted(twice)} appears twice in "members"', "list each member once")
        self._add_processes(members)
        return _view_of(number, members)

    # -- fields

    def _take(self, fields: dict[str, Any], key: str, kind: type, expected: str, default: Any = None) -> Any:
        """Returns the value of `key`, or `default` if it is absent. Refuses values that are not of type `kind`."""
        value = fields.get(key, default)
        if type(value) is kind:
            return value
        if kind is int and isinstance(value, float) and value.is_integer():
            return int(value)  # some programs write integers as 1.0
        if not isinstance(value, kind) or isinstance(value, bool):
            self._refuse_value(fields, key, expected)
        return value

    def _name(self, fields: dict[str, Any], key: str) -> str:
        value = fields.get(key)
        if (not isinstance(value, str) or not value) and not (value := _name_from_integer(value)):
            self._refuse_value(fields, key, "a non-empty string")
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
            [name if isinstance(name, str) else _name_from_integer(name) for name in value]
            if isinstance(value, list)
            else []
        )
        if not names or not all(names):
            self._refuse_value(fields, key, "a list of strings")
        return tuple(names)

    def _refuse_value(self, fields: Mapping[str, Any], key: str, expected: str) -> NoReturn:
        if key not in fields:
            self._refuse(f'"{key}" is missing', f"add it, as {expected}")
        self._refuse(f'"{key}" is {_json(fields[key])}', f"it must be {expected}")


# ---------------------------------------------------------------------------------------------------- helpers


@functools.lru_cache(maxsize=1024)
def _view_of(number: int, members: tuple[str, ...]) -> View:
    """Returns the `View` with this number and these members.

    It is cached, so that all its installs share one object.
    """
    return View(id=number, members=tuple(map(sys.intern, members)))


@functools.lru_cache(maxsize=1024)
def _is_like_a_kind(name: str) -> bool:
    """Returns whether an unknown event name resembles, within about one typo, a kind of event that is checked."""
    from difflib import get_close_matches

    return bool(get_close_matches(name.lower(), CHECKED_KINDS, 1, cutoff=0.75))


def _without_null(fields: dict[str, Any]) -> dict[str, Any]:
    """Returns the fields that have a value: some programs write null for what is absent."""
    return {key: value for key, value in fields.items() if value is not None}


def _name_from_integer(value: Any) -> str:
    """Converts an integer to the name that it stands for, such as 7 to "7". Returns "" for any other value."""
    return str(value) if isinstance(value, int) and not isinstance(value, bool) else ""


def _json(value: Any) -> str:
    """Formats a value as JSON for an error message, and shortens a long result.

    JSON is used so that the reader can tell the number 1 from the string "1".
    """
    text = json.dumps(value)
    return text if len(text) <= SHOWN_MAX else text[:SHOWN_MAX] + "..."
