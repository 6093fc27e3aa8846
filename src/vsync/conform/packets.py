"""Reconstructs the packets of a run from its steps, and interleaves them with the events of its trace for display.

A step is one input of a node, with its outputs. The steps are numbered from 1, as in the report of a failure. The first
view is step 0, and a crash between two inputs belongs to the earlier input.

The result is a `Mechanism`, whose *entries* are events, packets and notes in the order in which they are shown. A
listing of the steps gets all packets. A picture gets fewer, since it has no room for endless retransmissions.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict, deque
from collections.abc import Iterable
from itertools import pairwise
from typing import Any, Final

import attrs
import msgspec

from vsync.check.show.mechanism import Entry, Fate, Inside, Mechanism, Move, Note, Packet, Waiting
from vsync.conform.log.events import listed
from vsync.conform.network import LATENCY_MS
from vsync.conform.protocol import HARNESS, View, top_level_type
from vsync.traces.format import Crashed, Delivered, Installed, JoinAsked, Left, Multicasted, Stated, ToldSafe
from vsync.traces.record import Record

REPEATS_MAX: Final = 2
"""How many identical packets are drawn on a link, counting lost and arrived ones separately.

A packet that leads to an event is always drawn.
"""
PACKETS_MAX: Final = 600
LABEL_LETTERS: Final = 40
CONTENT_BYTES: Final = 1_000
_EVENTS: Final = {
    "multicast_ok": Multicasted,
    "deliver": Delivered,
    "install": Installed,
    "safe": ToldSafe,
    "left": Left,
}
_MESSAGE: Final = re.compile(rb'\bm\d+\b|(?<=")e\d+(?=")')
"""Matches the name of a multicast (m1) or of an entry of a log (e1) in the body of a packet."""


class OtherRun(ValueError):
    """Raised if a file of steps does not belong to the same run as the trace."""


class _Line(msgspec.Struct):
    """A line of `steps.jsonl`: an input of a node if it has `now_ms`, and otherwise an output."""

    src: str
    dest: str
    body: msgspec.Raw
    now_ms: int | None = None
    due_ms: list[int] | None = None


class _Body(msgspec.Struct):
    type: str
    message: str = ""
    timer: str = ""
    node: str = ""
    view: View | None = None
    stored: dict[str, msgspec.Raw] | None = None


@attrs.define(kw_only=True, eq=False)
class Transmission(Packet):
    """A packet with what the network has done to it.

    Attributes:
        body: The complete body. The inherited `content` may be truncated.
        position: A number that orders the packets by when they were sent.
        sent_ms: The time of the latest input of any node when it was sent.
        due_ms: When the network hands it over; None if it has not got through.
        is_duplicate: Whether the network has made it, as a copy of a packet that the node has sent only once.
    """

    body: bytes
    position: int
    sent_ms: int
    due_ms: int | None
    is_duplicate: bool


@attrs.define(eq=False)
class _Sent:
    """A packet that has not arrived yet, and the index of the empty entry that is reserved for drawing its loss."""

    packet: Transmission
    place: int


def mechanism_of(steps: Iterable[bytes], record: Record, *, is_for_picture: bool = True) -> Mechanism:
    """Read the lines of a `steps.jsonl`, and return its packets interleaved with the events of the trace ``record``.

    With ``is_for_picture``, repeated packets are left out. Raises OtherRun if the steps do not belong to the trace.
    """
    try:
        reader_class = _LogReader if any("log" in fields for fields in record.fields.values()) else _Reader
        reader = reader_class([*map(msgspec.json.Decoder(_Line).decode, steps)], record)
        reader.read()
    except (msgspec.DecodeError, UnicodeError) as error:
        raise OtherRun(str(error)) from None
    if is_for_picture:
        reader.thin_out()
    return reader.found


class _Reader:
    def __init__(self, lines: list[_Line], record: Record) -> None:
        self._lines, self._record, self._events = lines, record, deque(record.events)
        self.found = Mechanism()
        self._steps = self.found.entries
        self._last_line = {line.src if line.now_ms is None else line.dest: k for k, line in enumerate(lines)}
        self._last_ms = {line.dest: line.now_ms for line in lines if line.now_ms is not None}
        self._sent = defaultdict[tuple[str, str, bytes], deque[_Sent]](deque)
        self._timers = set[int]()  # the indexes of the notes that are drawn only if they have an effect
        self._origin = dict[str, int]()  # for each node, the entry from which its packets are drawn
        self._crashed = set[str]()
        self._waiting = defaultdict[str, dict[str, None]](dict)  # for each node, its undelivered messages
        self._changed = set[str]()  # the nodes whose undelivered messages have changed since the last input
        self._undelivered = dict[str, set[str]]()  # for each message, the nodes that have not delivered it
        self._now_ms = 0

    def read(self) -> None:
        """Read all lines of the steps, and add the packets, notes and events to `found` in the order of display."""
        for number, line in enumerate(self._lines):
            if line.now_ms is not None:
                self._now_ms = line.now_ms
                self._events_of_the_harness(number)
                self._end_move()
                self._request(line) if line.src == HARNESS else self._arrive(line)
            elif line.dest == HARNESS:
                self._tell(line)
            else:
                self._send(line)
        while self._events:
            if not self._is_of_the_harness():
                raise OtherRun(f"no step has the event at line {self._events[0].line}")
            self._take_event()
        self._end_move()
        self._end_packets()
        self._number_the_moves(first=0)

    def _number_the_moves(self, first: int) -> None:
        """Number the steps of the run for display, beginning with ``first``.

        Entries after the last step, such as the notes that `thin_out` adds, get the number of the last step.
        """
        numbers = [*range(first, first + len(self.found.moves))]
        self.found.numbers.extend(numbers + numbers[-1:])

    def _end_move(self) -> None:
        """Close the group of displayed items that one input of a node has caused.

        This also records the undelivered messages of each node at which they have changed.
        """
        insides = {
            node: Inside(waiting=tuple(Waiting(message=message) for message in self._waiting[node]))
            for node in sorted(self._changed)
        }
        self.found.moves.append(Move(end=len(self._steps), insides=insides))
        self._changed.clear()

    # -- Events ---------------------------------------------------------------------------------

    def _is_of_the_harness(self) -> bool:
        """Return whether the next event of the trace was recorded by the harness itself, as a crash is."""
        event = self._events[0]
        # A joiner has asked before it installs. The number of a view says nothing, since a profile may change it.
        is_first_view = isinstance(event, Installed) and event.process not in self._origin
        return is_first_view or isinstance(event, Crashed | JoinAsked | Stated)

    def _events_of_the_harness(self, before: int) -> None:
        while self._events and self._is_of_the_harness():
            event = self._events[0]
            at_ms: Any = self._record.fields.get(event.line, {}).get("at_ms", 0)
            has_steps_left = self._last_line.get(event.process, 0) >= before
            if at_ms > self._now_ms or (isinstance(event, Crashed | JoinAsked) and has_steps_left):
                return
            self._take_event()

    def _tell(self, line: _Line) -> None:
        if kind := _EVENTS.get(msgspec.json.decode(line.body, type=_Body).type):
            while self._events and self._is_of_the_harness():
                self._take_event()
            if self._events and isinstance(self._events[0], kind) and self._events[0].process == line.src:
                self._take_event()

    def _take_event(self) -> None:
        event, here = self._events.popleft(), len(self._steps)
        if isinstance(event, Multicasted):
            self._undelivered[event.message] = {*self._last_ms} - {event.process}
            if isinstance(last := self._steps[-1], Note) and last.text == _asked(event.message):
                self._steps[-1] = None
        elif isinstance(event, Delivered):
            self._undelivered.get(event.message, set()).discard(event.process)
            self._waiting[event.process].pop(event.message, None)
            self._changed.add(event.process)
        self._origin[event.process] = here
        self._steps.append(event.line)
        if isinstance(event, Crashed):
            self._crash(event.process)

    def _crash(self, node: str) -> None:
        """Record the crash of a node, and arrange for the packets in flight to it to be drawn as lost at this point."""
        self._crashed.add(node)
        self._waiting[node].clear()
        self._changed.add(node)
        for sent in (each for (_, to, _), equal in self._sent.items() if to == node for each in equal):
            if sent.packet.due_ms is not None:
                sent.place = len(self._steps)
                self._steps.append(None)

    def _request(self, line: _Line) -> None:
        body = msgspec.json.decode(line.body, type=_Body)
        words = {
            "multicast": _asked(body.message),
            "view": f"is given {body.view}",
            "timer": f"gets the timer {body.timer}",
            "suspect": f"suspects {body.node}",
            "trust": f"trusts {body.node}",
        }
        if body.type == "timer":
            self._timers.add(len(self._steps))
        if body.type != "init":
            self._note(line.dest, words.get(body.type, f"is asked to {body.type}"))
        elif body.stored is not None:
            self._note(line.dest, "restarts")
        elif self._events and isinstance(self._events[0], JoinAsked) and self._events[0].process == line.dest:
            self._take_event()
        else:
            self._timers.add(len(self._steps))  # like a timer, it is drawn only if it has an effect
            self._note(line.dest, "starts")

    def _note(self, node: str, text: str) -> None:
        self._origin[node] = len(self._steps)
        self._steps.append(Note(process=node, text=text, details=(f"at {self._now_ms} ms",)))

    # -- Packets --------------------------------------------------------------------------------

    def _send(self, line: _Line) -> None:
        body = bytes(line.body)
        due: list[int | None] = [self._now_ms + LATENCY_MS] if line.due_ms is None else [*line.due_ms]
        for copy, due_ms in enumerate(due or [None]):
            packet = Transmission(
                source=line.src,
                to=line.dest,
                label=_label(body),
                content=body[:CONTENT_BYTES].decode(errors="replace"),
                sent=self._origin.get(line.src, 0),
                messages=tuple(messages := _messages_in(body)),
                has_message=bool(messages),
                body=body,
                position=len(self._steps),
                sent_ms=self._now_ms,
                due_ms=due_ms,
                is_duplicate=copy > 0,
            )
            self._sent[line.src, line.dest, body].append(_Sent(packet, len(self._steps)))
            self._steps.append(None)

    def _arrive(self, line: _Line) -> None:
        body = bytes(line.body)
        if not (equal := self._sent[line.src, line.dest, body]):
            raise OtherRun(f"{line.dest} gets a packet that {line.src} has not sent")
        equal.remove(sent := next((each for each in equal if each.packet.due_ms == line.now_ms), equal[0]))
        sent.packet.fate, self._origin[line.dest] = "arrived", len(self._steps)
        for message in _messages_in(body):
            if line.src != line.dest and line.dest in self._undelivered.get(message, ()):
                self._waiting[line.dest][message] = None
                self._changed.add(line.dest)
        self._steps.append(sent.packet)

    def _end_packets(self) -> None:
        """At the end of the run, classify each packet that has not arrived as lost or as still in flight.

        A packet is lost if the network dropped it, its receiver has crashed, or its receiver took a step after it was
        due.
        """
        for sent in sorted((each for equal in self._sent.values() for each in equal), key=lambda each: each.place):
            packet = sent.packet
            if packet.due_ms is None or packet.due_ms < self._last_ms.get(packet.to, 0) or packet.to in self._crashed:
                packet.fate, self._steps[sent.place] = "lost", packet
            else:
                self._steps.append(packet)

    def _remove_packets_without_link(self) -> None:
        """Remove the packets that a picture cannot draw as arrows.

        These are packets to the sender itself, and packets to a node that takes no step. A packet that a node receives
        from itself is replaced by a note.
        """
        for k, step in enumerate(self._steps):
            if not isinstance(step, Transmission) or (step.to != step.source and step.to in self._last_ms):
                continue
            self._steps[k] = None
            if step.fate == "arrived":
                text = f"gets from itself: {step.label}"
                self._steps[k] = Note(process=step.to, text=text, details=(f"at {step.due_ms} ms",))

    def _leads_to(self, entry: Entry, following: Entry) -> bool:
        """Return whether ``following`` is an event of the trace that ``entry``, a packet or note, may have caused."""
        if not isinstance(following, int):
            return False
        return not isinstance(entry, Note) or entry.process == self._record.at_line[following].process

    def thin_out(self) -> None:
        """Count endless retransmissions instead of drawing them, and leave out timers that have no visible effect."""
        self._remove_packets_without_link()
        steps, drawn = self._steps, [k for k, step in enumerate(self._steps) if step is not None]
        causes = {k for k, following in pairwise(drawn) if self._leads_to(steps[k], steps[following])}
        kept, more = defaultdict[tuple[str, str, str, Fate], list[Packet]](list), Counter[Packet]()
        room, beyond = PACKETS_MAX, Counter[str]()
        for k in drawn:
            step = steps[k]
            if isinstance(step, Packet):
                equal = kept[step.source, step.to, step.content, step.fate]
                if k in causes or (room > 0 and len(equal) < REPEATS_MAX):
                    equal.append(step)
                    causes.add(step.sent)
                    room -= 1
                else:
                    steps[k] = None
                    more.update(equal[-1:])
                    beyond[step.source] += not equal
            elif isinstance(step, Note) and k not in self._timers and (room := room - 1) < 0:
                steps[k] = None
        for k in self._timers - causes:
            steps[k] = None
        for packet, count in more.items():
            packet.label += f" (+{count:,} more)"
        steps += [
            Note(process=node, text=f"sends {count:,} more packets that are not drawn")
            for node, count in (+beyond).items()
        ]


class _LogReader(_Reader):
    """Reads the steps of a run at the level `log`, and interleaves its packets with the events of its trace.

    Unlike those of a group, the events of a log include the requests, and record the step in which they happen.
    """

    def read(self) -> None:
        """Read all lines of the steps, and add the packets, notes and events to `found` in the order of display."""
        starts = [number for number, line in enumerate(self._lines) if line.now_ms is not None]
        lists = defaultdict[str, list[str]](list)
        for step, (start, end) in enumerate(pairwise([*starts, len(self._lines)]), 1):
            line, *outputs = self._lines[start:end]
            self._now_ms = line.now_ms or 0
            self._request(line) if line.src == HARNESS else self._arrive(line)
            self._take_log_events(step, lists, before=("crash", "stop"))  # the last packets leave before a crash
            for output in outputs:
                if output.dest != HARNESS:
                    self._send(output)
            self._take_log_events(step, lists, before=())
            self._end_move()
        if self._events:
            raise OtherRun(f"no step has the event at line {self._events[0].line}")
        self._end_packets()
        self._number_the_moves(first=1)

    def _take_log_events(self, step: int, lists: dict[str, list[str]], before: tuple[str, ...]) -> None:
        """Move the events up to the end of ``step`` from the trace to the display.

        This stops early at the first event whose kind is listed in ``before``.
        """
        while self._events:
            fields = self._record.fields[self._events[0].line]
            if fields.get("step", 0) > step or fields.get("log") in before:
                return
            self._take_log_event(fields, lists[self._events[0].process])

    def _take_log_event(self, fields: dict[str, Any], entries: list[str]) -> None:
        match fields:
            case {"log": "apply", "entry": entry}:
                entries.append(entry)
            case {"log": "snapshot", "entries": [*installed]}:
                entries[:] = installed
            case {"log": "crash"}:
                entries.clear()
        self.found.facts[self._events[0].line] = {"list": listed([*map(str, entries)])}
        self._take_event()

    def _request(self, line: _Line) -> None:
        body = msgspec.json.decode(line.body, type=_Body)
        if body.type == "timer":
            super()._request(line)
        elif body.type == "compact":
            self._note(line.dest, "is asked to compact")
        elif body.type in ("connected", "disconnected"):
            self._timers.add(len(self._steps))  # like a timer, it is drawn only if it has an effect
            self._note(line.dest, f"is {body.type} {'to' if body.type == 'connected' else 'from'} {body.node}")


def _asked(message: str) -> str:
    return f"is asked to multicast {message}"


def _messages_in(body: bytes) -> list[str]:
    return [name.decode() for name in dict.fromkeys(_MESSAGE.findall(body))]


def _label(body: bytes) -> str:
    """Return a short label for a packet in a picture.

    The label is the start of the JSON body, with the type first and without quotes. If the body is cut short, the label
    ends with the first few message names from the omitted part.
    """
    if top_level_type(body):  # many encoders sort the keys
        fields = msgspec.json.decode(body, type=dict[str, msgspec.Raw])
        body = msgspec.json.encode({"type": fields["type"]} | fields)
    text = re.sub(r'"type":|["\s]', "", body[1:-1][:CONTENT_BYTES].decode(errors="replace")).replace(",", " ").strip()
    if len(text) <= LABEL_LETTERS:
        return text or "{}"
    start = text[:LABEL_LETTERS].rsplit(" ", 1)[0]
    rest = [name for name in _messages_in(body) if name not in _messages_in(start.encode())]
    return " ".join([start, "…", *rest[:3], *["…"] * (len(rest) > 3)])
