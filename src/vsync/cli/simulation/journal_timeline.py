"""What a journal says, in words: whose it is, and a timeline of the calls that its process made and of what it saw."""

from collections.abc import Callable, Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import attrs
from rich.text import Text

from vsync.check.narration import sentence_of
from vsync.cli.layout import counted
from vsync.node.client.journal_format import ABOUT, VERSION, Entry, Sample
from vsync.node.values import calls
from vsync.node.values.bodies import bodies_in
from vsync.testing.players.made_calls import MadeCall, Place
from vsync.testing.players.reader import Observer, Reader
from vsync.tools.request_text import Call, body_text, describe_request, envelope_in, group_title, value_text
from vsync.tools.rpc.envelopes import Answer, Answers, Ask
from vsync.types import Address


@attrs.frozen(kw_only=True)
class Contents:
    """Whose a journal is, and what it has.

    Attributes:
        began: The Unix time at which the node was opened; in a simulation the virtual time; None in an old journal.
        processes: The addresses of the application, of which it gets a new one after each exclusion.
        end: "closed" by the application; "stopped" from outside, as by a simulated crash or the end of a simulation;
            "killed" if the journal breaks off; or "" for an old journal, which does not say.
    """

    path: Path
    is_old: bool
    node: int
    address: str
    began: float | None
    is_simulated: bool
    seconds: float
    processes: tuple[str, ...]
    groups: tuple[str, ...]
    calls: int
    end: str

    def time_of(self, seconds: float) -> str:
        """Return a time of this journal such that it can be compared with those of other nodes."""
        if self.began is None or self.is_simulated:
            return f"{(self.began or 0) + seconds:10.3f} s"
        return datetime.fromtimestamp(self.began + seconds, UTC).strftime("%H:%M:%S.%f")[:-3]

    def heading(self) -> Iterator[Text]:
        """Yield two lines that tell this journal from the others."""
        node = f"node {self.node} ({self.address})" if self.node else f"the node at {self.address}"
        processes = f", as process {' and then '.join(self.processes)}" if self.processes else ""
        yield Text.assemble((str(self.path), "bold"), f": {node}{processes}")
        if self.began is None:
            began = f"A journal of a version before {VERSION}, with"
        elif self.is_simulated:
            began = f"Started at {self.began:.3f} s of a simulation, and ran for"
        else:
            began = (
                f"Started on {datetime.fromtimestamp(self.began, UTC):%Y-%m-%d} at {self.time_of(0)} UTC, and ran for"
            )
        span = f"{self.seconds:.3f} s"
        if self.end == "closed":
            span += " until it was closed"
        elif self.end == "stopped":
            span += " until the simulation stopped the node" if self.is_simulated else " until the node was aborted"
        elif self.end == "killed":
            span = f"at least {span}. There the journal breaks off, as it does when a process is killed"
        groups = f" It joined {', '.join(map(value_text, self.groups))}." if self.groups else ""
        yield Text(f"  {began} {span}.{groups} It made {counted(self.calls, 'call')}.")

    def as_json(self) -> dict[str, Any]:
        """Return the fields for `--json`."""
        fields = attrs.asdict(self, filter=lambda field, value: not field.name.startswith(("is_", "path")))
        return {"file": str(self.path), "simulated": self.is_simulated, **fields}


def contents_of(path: Path) -> Contents:
    """Read a whole journal. Raises `InputError` if it is none, or is damaged."""
    reader = Reader(path, compares=False)
    number, address = reader.about.number, reader.about.status.get("address", "")
    processes, groups, made = list[str](), dict[str, None](), 0
    for entry in reader:
        match what := entry.what:
            case calls.Ready(process) if not entry.spawn:
                processes.append(str(process))
            case calls.Joined(group=name) if title := group_title(name):
                groups[title] = None
            case calls.About(number=number):
                pass
            case Sample(name=name, value={"number": int() as sampled}) if name == ABOUT:
                number = sampled
            case _ if isinstance(what, calls.Call):
                made += sum(not each.is_internal for each in reader.made_calls(what, entry.spawn, entry.seconds, []))
    opened, began, end = reader.opened, None, ""
    if opened:
        began = opened.clock if opened.date is None else opened.date
        end = "killed"
        if reader.closed:
            end = "closed" if reader.closed.by_application else "stopped"
    return Contents(
        path=path,
        is_old=opened is None,
        node=number,
        address=address,
        began=began,
        is_simulated=opened is not None and opened.date is None,
        seconds=reader.seconds,
        processes=tuple(processes),
        groups=tuple(groups),
        calls=made,
        end=end,
    )


@attrs.frozen
class Event:
    """One line of a timeline. `place` is the line of the application that made a call."""

    seconds: float
    words: str
    place: Place | None = None
    is_call: bool = False


class Timeline(Observer):
    """Puts the calls and notices of one journal into words, and passes each `Event` to a function."""

    def __init__(self, reader: Reader, show: Callable[[Event], object], *, bodies: bool, internal: bool) -> None:
        self._reader, self._show = reader, show
        self._bodies, self._internal = bodies, internal
        self._own: set[Address] = set()  # the processes of this journal
        self._asked: dict[tuple[int, int], Call] = {}  # requests without an answer so far, by process and number

    def call_made(self, call: MadeCall) -> None:
        if call.is_internal and not self._internal:
            return
        if isinstance(call.call, calls.Multicast) and not self._reader.opened:  # an old journal has nil for each body
            self._show(Event(call.seconds, f"calls {call.text(with_bodies=False)}", call.place, is_call=True))
            return
        words = f"{call.verb} {call.text(with_bodies=self._bodies)}"
        if isinstance(call.call, calls.Multicast) and isinstance(ask := envelope_in(call.call.bodies), Ask):
            if call.local_reply is not None and self._bodies:
                words += f", which returns {describe_request(ask).result_text(call.local_reply)}"
            elif ask.wants_replies and self._bodies:
                self._asked[call.spawn, ask.number] = describe_request(ask)
        self._show(Event(call.seconds, words, call.place, is_call=True))

    def notice_read(self, entry: Entry) -> None:
        for words in self._words_for(entry):
            self._show(Event(entry.seconds, words))

    def _words_for(self, entry: Entry) -> Iterator[str]:
        match entry.what:
            case calls.Ready(process):
                self._own.add(process)
                yield f"{'spawns' if entry.spawn else 'starts as'} process {process}"
            case calls.View(group, number, members) if self._internal or group_title(group):
                view = {"id": number, "members": members}
                told = sentence_of({"event": "install", "group": group_title(group) or group, "view": view})
                yield f"{told.verb} {told.rest}"
            case calls.Majority(heard):
                yield "has a majority again" if heard else "has lost the majority"
            case calls.Excluded(reason):
                yield f"is excluded: {reason}"
            case calls.Messages() as messages:
                for body in bodies_in(messages.bodies):
                    yield from self._delivery(messages, body, entry.spawn)

    def _delivery(self, messages: calls.Messages, body: bytes, spawn: int) -> Iterator[str]:
        envelope = envelope_in(body)
        if isinstance(envelope, Answer | Answers):
            yield from self._results(envelope, spawn)
        names = [self._reader.names[each] for each in messages.to if each in self._reader.names]
        is_hidden = not all(map(group_title, names))
        if isinstance(envelope, Ask):  # its own request is shown when it is made, and again with its result
            is_hidden |= describe_request(envelope).is_internal or messages.sender in self._own
        elif envelope:
            is_hidden = True
        if self._internal or not is_hidden:
            yield f"delivers {body_text(body, with_bodies=self._bodies)} from {messages.sender}"

    def _results(self, answer: Answer | Answers, spawn: int) -> Iterator[str]:
        """Yield the first reply to each request of this process."""
        if answer.caller not in self._own or (isinstance(answer, Answer) and answer.what == "null"):
            return
        replies = answer.bodies if isinstance(answer, Answers) else [answer.body]
        for number, reply in enumerate(replies, answer.number):
            if call := self._asked.pop((spawn, number), None):
                if isinstance(answer, Answer) and answer.what == "error":
                    yield f"gets an error for {call.text()}: {Call('').result_text(bytes(reply))}"
                else:
                    yield f"gets the reply {call.result_text(bytes(reply))} to {call.text()}"


def recorded_events(path: Path, *, bodies: bool, internal: bool) -> Iterator[Event]:
    """Yield the timeline of a journal as it was recorded, without running the application."""
    reader, events = Reader(path, compares=False), list[Event]()
    reader.observer = timeline = Timeline(reader, events.append, bodies=bodies, internal=internal)
    for entry in reader:
        if isinstance(entry.what, calls.Call):
            for call in reader.made_calls(entry.what, entry.spawn, entry.seconds, []):
                timeline.call_made(call)
        yield from events
        events.clear()
