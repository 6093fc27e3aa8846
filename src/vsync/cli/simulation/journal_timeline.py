"""What a journal says, in words: whose it is, and a timeline of the calls that its process made and of what it saw."""

import argparse
from collections.abc import Callable, Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, NamedTuple

import attrs
from rich.text import Text

from vsync.check.narration import Names, sentence_of
from vsync.check.narration.names import node_name
from vsync.check.narration.steps import Told, ToldStep
from vsync.check.show.naming import renamed
from vsync.check.show.steps import Stopped
from vsync.cli.layout import counted
from vsync.node.client.journal_format import ABOUT, VERSION, Entry, Sample
from vsync.node.values import calls
from vsync.node.values.bodies import bodies_in
from vsync.testing.players.made_calls import MadeCall, Place
from vsync.testing.players.reader import Observer, Reader
from vsync.testing.timeline_text import PROCESS_ENDED
from vsync.tools.request_text import (
    CHARACTERS_MAX,
    Call,
    answers_in,
    body_text,
    describe_request,
    envelope_in,
    group_title,
    reply_text,
    value_text,
)
from vsync.tools.rpc.envelopes import Answer, Ask
from vsync.traces.format import Delivered, Installed, Left, Marked, Multicasted, ServiceEvent, View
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
            return f"{(self.began or 0) + seconds:.3f} s"
        return datetime.fromtimestamp(self.began + seconds, UTC).strftime("%H:%M:%S.%f")[:-3]

    def heading(self) -> Iterator[Text]:
        """Yield two lines that tell this journal from the others."""
        node = f"{node_name(self.node)} ({self.address})" if self.node else f"the node at {self.address}"
        yield Text.assemble((str(self.path), "bold"), f": {node}")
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


class Moment(NamedTuple):
    """The `source` of a journal's step: its time since the node was opened, and one that all journals share."""

    seconds: float
    clock: float


class Timeline(Observer):
    """Puts the calls and notices of one journal into words, and passes each step to a function, without a number."""

    def __init__(
        self, reader: Reader, contents: Contents, show: Callable[[ToldStep], object], arguments: argparse.Namespace
    ) -> None:
        self._reader, self._contents, self._show = reader, contents, show
        self._bodies, self._internal = arguments.bodies, arguments.internal
        self._names = Names(by_node=not arguments.addresses)
        self._own: set[Address] = set()  # the processes of this journal
        self._latest: dict[int, Address] = {}  # the same, by the number of their spawn
        self._asked: dict[tuple[int, int], Call] = {}  # requests without an answer so far, by process and number

    def step(
        self, seconds: float, spawn: int, words: str, place: Place | None = None, text: str = "", **more: Any
    ) -> ToldStep:
        """Return a step in which a process does something. JSON has the `words`, and a reader the `text` if any."""
        told = Told(f"{self._who(spawn)} {text or words}", self._who(spawn), (words,), **more)
        time, moment = self._contents.time_of(seconds), Moment(seconds, (self._contents.began or 0) + seconds)
        return ToldStep(sentences=(told,), words=words, time=time, place=str(place or ""), source=moment)

    def call_made(self, call: MadeCall) -> None:
        if call.is_internal and not self._internal:
            return
        made, who = call.call, self._who(call.spawn)
        is_old = isinstance(made, calls.Multicast) and not self._reader.opened  # an old journal has nil for each body
        with_bodies = self._bodies and not is_old
        words = f"{call.verb} {call.text(with_bodies=with_bodies)}"
        named = attrs.evolve(
            call, to=tuple(each if isinstance(each, str) else self._names.of(each) for each in call.to)
        )
        label = named.text(with_bodies=with_bodies, characters_max=None)
        text = f"{call.verb} {label}"
        drawn: ServiceEvent = Marked(line=0, process=who, label=label)
        if isinstance(made, calls.Leave):
            drawn = Left(line=0, process=who, group=group_title(made.group) or made.group)
        elif isinstance(made, calls.Multicast):
            ask = envelope_in(made.bodies)
            if call.local_reply is None:
                drawn = Multicasted(line=0, process=who, message=_identity(self._latest.get(call.spawn), made.bodies))
                label = body_text(made.bodies, with_bodies=with_bodies, characters_max=None)
            if isinstance(ask, Ask) and with_bodies and call.local_reply is not None:
                words += f", which returns {describe_request(ask).result_text(call.local_reply)}"
                text += f", which returns {describe_request(ask).result_text(call.local_reply, None)}"
            elif isinstance(ask, Ask) and with_bodies and ask.wants_replies:
                self._asked[call.spawn, ask.number] = describe_request(ask)
        self._show(self.step(call.seconds, call.spawn, words, call.place, text, drawn=(drawn,), label=label))

    def notice_read(self, entry: Entry) -> None:
        if isinstance(entry.what, calls.Ready):
            self._own.add(entry.what.process)
            self._latest[entry.spawn] = entry.what.process
        who = self._who(entry.spawn)

        def show(words: str, text: str = "", drawn: ServiceEvent | None = None, label: str = "") -> None:
            drawn = drawn or Marked(line=0, process=who, label=label or text or words)
            self._show(self.step(entry.seconds, entry.spawn, words, text=text, drawn=(drawn,), label=label))

        match entry.what:
            case calls.Ready(process):
                show(f"{'spawns' if entry.spawn else 'starts as'} process {process}", "is ready")
            case calls.View(group, number, members) if self._internal or group_title(group):
                view = View(id=number, members=tuple(map(str, members)))
                install = Installed(line=0, process=who, group=group_title(group) or group, view=view)
                shown = renamed(install, self._names)
                show(f"installs {sentence_of(install).rest}", f"installs {sentence_of(shown).rest}", shown)
            case calls.Majority(heard):
                show("has a majority again" if heard else "has lost the majority")
            case calls.Excluded(reason) if reason == PROCESS_ENDED:
                show(f"is excluded: {reason}", "stops", Stopped(line=0, process=who))
            case calls.Excluded(reason):
                show(f"is excluded: {reason}", label="excluded")
            case calls.Messages(sender=sender) as messages:
                for body in bodies_in(messages.bodies):
                    for call, answer in self._replies(body, entry.spawn):
                        words = f"gets {' to '.join(reply_text(call, answer, characters_max=CHARACTERS_MAX))}"
                        if answer.what == "error":
                            words = f"gets an error for {call.text()}: {Call('').result_text(bytes(answer.body))}"
                        reply, request = reply_text(call, answer, is_named=True)
                        show(words, f"gets {reply} to {request}", label=reply.partition(" ")[2])
                    if self._internal or not self._is_internal(messages, body):
                        label = body_text(body, with_bodies=self._bodies, characters_max=None)
                        words = f"delivers {body_text(body, with_bodies=self._bodies)} from {sender}"
                        delivery = Delivered(line=0, process=who, message=_identity(sender, body))
                        show(words, f"delivers {label} from {self._names.of(sender)}", delivery, label)

    def _who(self, spawn: int) -> str:
        return self._names.of(self._latest[spawn]) if spawn in self._latest else node_name(self._contents.node)

    def _is_internal(self, messages: calls.Messages, body: bytes) -> bool:
        envelope = envelope_in(body)
        if not all(group_title(self._reader.names[each]) for each in messages.to if each in self._reader.names):
            return True
        if isinstance(envelope, Ask):  # its own request is shown when it is made, and again with its result
            return describe_request(envelope).is_internal or messages.sender in self._own
        return envelope is not None

    def _replies(self, body: bytes, spawn: int) -> Iterator[tuple[Call, Answer]]:
        """Yield the first reply to each request of this process."""
        for answer in answers_in(body):
            if answer.caller in self._own and (call := self._asked.pop((spawn, answer.number), None)):
                yield call, answer


def _identity(sender: Address | None, body: bytes) -> str:
    """Return what the multicast and the deliveries of a message have in common. Journals have no identifier for it."""
    return f"{sender} {hash(bytes(body))}"


def recorded_steps(contents: Contents, arguments: argparse.Namespace) -> Iterator[ToldStep]:
    """Yield the steps of a journal as it was recorded, without running the application."""
    reader, steps = Reader(contents.path, compares=False), list[ToldStep]()
    reader.observer = timeline = Timeline(reader, contents, steps.append, arguments)
    for entry in reader:
        if isinstance(entry.what, calls.Call):
            for call in reader.made_calls(entry.what, entry.spawn, entry.seconds, []):
                timeline.call_made(call)
        yield from steps
        steps.clear()
