"""Describes what applications have done and seen, as one list of steps (``vsync.check.narration.steps``).

The input is the calls that each application has made, and the *notices* (deliveries, views and results) that its site
has sent it. These come from journals, or from the ``Timeline`` of a simulation. So ``vsync replay`` and the report of a
failing run have the same sentences, and the same step numbers.
"""

from __future__ import annotations

import heapq
import math
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from datetime import UTC, datetime
from typing import Any, Final, Literal, NamedTuple

import attrs

from vsync.check.narration import Names, Sentence, sentence_of
from vsync.check.narration.names import node_name
from vsync.check.narration.steps import Told, ToldStep
from vsync.node.client.journal_format import Entry, Opened
from vsync.node.values import calls
from vsync.node.values.bodies import bodies_in
from vsync.node.values.events import group_title
from vsync.testing.players.made_calls import MadeCall, Place
from vsync.testing.players.reader import Observer, Reader
from vsync.tools.request_text import (
    CHARACTERS_MAX,
    Call,
    answers_in,
    body_text,
    describe_request,
    envelope_in,
    is_internal,
    reply_text,
)
from vsync.tools.rpc.envelopes import Answer, Ask
from vsync.traces.format import Fault
from vsync.types import Address

Line = dict[str, Any]
Kind = Literal["fault", "view", "call", "reply", "other"]

PROCESS_ENDED: Final = "the process has ended"
"""What a spawned process is told at the end of its block."""
_BY_NAME: Final = Names(by_node=True)


class Detail(NamedTuple):
    """How much the steps say. A value is cut after ``characters_max``.

    Steps that ``are_searched`` can be found by their words under any options, their primitive and their line.
    """

    with_bodies: bool = False
    with_internal: bool = False
    with_addresses: bool = False
    characters_max: int | None = None
    are_searched: bool = False


class Sent(NamedTuple):
    """One body of a multicast, with the names of the groups that it goes to."""

    sender: Address | None
    kind: str
    body: bytes
    groups: tuple[object, ...]

    @property
    def primitive(self) -> str:
        """The name of its kind."""
        return "uniform ABCAST" if self.kind == "uniform" else self.kind.upper()


class Moment(NamedTuple):
    """The facts behind one step of an application: when it happened, and what it concerns. It is the step's ``source``.

    Attributes:
        seconds: The time since its node was opened.
        order: Its place among the steps of all nodes: a time that they share, and then the number of its node.
        kind: What it is about. Deliveries are among the others.
        request: The caller and the number of the request, in its call and in its reply.
        needs_reply: Whether it is a call that has had no reply unless a step has that.
        process: Whose step it is, unless it is a fault.
        is_call: Whether the application acts in it, and is not told of something.
        message: What it sends or delivers.
        view: The group and the number of the view that it installs.
    """

    seconds: float
    order: tuple[float, float]
    kind: Kind = "other"
    request: tuple[Address | None, int] | None = None
    needs_reply: bool = False
    process: Address | None = None
    is_call: bool = False
    message: Sent | None = None
    view: tuple[str, int] = ("", 0)

    @property
    def is_delivery(self) -> bool:
        """Whether it delivers its ``message``."""
        return self.message is not None and not self.is_call


def time_text(opened: Opened | None, seconds: float) -> str:
    """Return a time of a journal such that it can be compared with those of other nodes."""
    if opened is None or opened.date is None:
        return f"{began_of(opened) + seconds:.3f} s"
    return datetime.fromtimestamp(opened.date + seconds, UTC).strftime("%H:%M:%S.%f")[:-3]


def began_of(opened: Opened | None) -> float:
    """Return the Unix time at which a node was opened, or the virtual time. An old journal has neither."""
    return 0 if opened is None else opened.clock if opened.date is None else opened.date


class JournalTeller(Observer):
    """Puts the calls and notices of one journal into words, and passes each step to a function, without a number."""

    def __init__(self, reader: Reader, show: Callable[[ToldStep], object], detail: Detail) -> None:
        self._reader, self._show, self._detail = reader, show, detail
        self._names = Names(by_node=not detail.with_addresses)
        self._node = reader.about.number
        self._own: set[Address] = set()  # the processes of this journal
        self._latest: dict[int, Address] = {}  # the same, by the number of their spawn
        self._members: set[tuple[int, object]] = set()  # pairs of spawn and group
        self._asked: dict[tuple[int, int], Call] = {}  # requests without an answer so far, by spawn and number
        self._running: dict[tuple[str, int], tuple[int, Call]] = {}  # calls with their spawns, by caller and number

    def step(self, seconds: float, words: str, place: Place | None = None, spawn: int = 0) -> ToldStep:
        """Return a step in which a process does something, and in which nothing is drawn."""
        return self._step(self._moment(seconds), spawn, words, words, place=place)

    def call_made(self, call: MadeCall) -> None:
        """Tell a call, unless it is internal."""
        made, spawn, limit = call.call, call.spawn, self._detail.characters_max
        if call.is_internal and not self._detail.with_internal:
            return
        is_old = isinstance(made, calls.Multicast) and not self._reader.opened  # an old journal has nil for each body
        with_bodies = self._detail.with_bodies and not is_old
        named = _with_names(call, self._names)
        words, text = call.text(with_bodies=with_bodies), named.text(with_bodies=with_bodies, characters_max=limit)
        moment, drawn = self._moment(call.seconds)._replace(is_call=True), _mark(text)
        if isinstance(made, calls.Leave):
            moment, drawn = moment._replace(kind="view"), {"event": "leave", "group": _title(made.group)}
            self._members.discard((spawn, made.group))
        elif isinstance(made, calls.Multicast):
            sent = Sent(self._latest.get(spawn), made.kind, bytes(made.bodies), call.to)
            moment, ask = moment._replace(kind="call", message=sent), envelope_in(made.bodies)
            if isinstance(ask, Ask) and call.local_reply is None:
                self._running[str(self._latest.get(spawn)), ask.number] = spawn, describe_request(ask)
            if call.local_reply is None:
                drawn = self._message("multicast", self._latest.get(spawn), made.bodies, with_bodies)
            if isinstance(ask, Ask) and with_bodies and call.local_reply is not None:
                words += f", which returns {describe_request(ask).result_text(call.local_reply)}"
                text += f", which returns {describe_request(ask).result_text(call.local_reply, limit)}"
            elif isinstance(ask, Ask) and ask.wants_replies:
                self._asked[spawn, ask.number] = describe_request(ask)
                # A member's reply to its own update is no message, so it may have one that is not recorded.
                answers_itself = ask.takes_batches and self._is_member(spawn, call.to)
                moment = moment._replace(request=(self._latest.get(spawn), ask.number), needs_reply=not answers_itself)
        step = self._step(moment, spawn, f"{call.verb} {words}", f"{call.verb} {text}", drawn, call.place)
        if self._detail.are_searched:
            spelled = (call, _with_names(call, _BY_NAME))
            texts = [each.text(with_bodies=b, characters_max=None) for each in spelled for b in (True, False)]
            if call.local_reply is not None and isinstance(ask, Ask):
                texts.append(f"{texts[0]}, which returns {describe_request(ask).result_text(call.local_reply, None)}")
            step = _also_worded(step, (f"{call.verb} {each}" for each in texts))
        self._show(step)

    def call_returned(self, caller: str, number: int, error: str, seconds: float, place: Place | None) -> None:
        """Show the step in which a call ends, unless the call itself was hidden as an internal one.

        After an ``error``, a tool may send the request again. So the step says only that this wait has ended.
        """
        if (caller, number) not in self._running:
            return
        spawn, call = self._running.pop((caller, number))
        with_bodies, limit = self._detail.with_bodies, self._detail.characters_max
        if error:
            verb, label = "stops waiting for", error
        elif call.may_continue:
            verb, label = "has all replies to", "has all replies"
        else:
            verb, label = "returns from", "returns"
        reason = f" because of {error}" if error else ""
        words = f"{verb} {call.text(with_bodies=with_bodies)}{reason}"
        text = f"{verb} {call.text(with_bodies=with_bodies, characters_max=limit)}{reason}"
        step = self._step(self._moment(seconds), spawn, words, text, _mark(label), place)
        if self._detail.are_searched:
            texts = (call.text(with_bodies=each, characters_max=None) for each in (True, False))
            step = _also_worded(step, (f"{verb} {each}{reason}" for each in texts))
        self._show(step)

    def notice_read(self, entry: Entry) -> None:
        """Tell a notice, if the application can see it."""

        def show(words: str, text: str, drawn: Line, kind: Kind = "view") -> None:
            self._show(self._step(self._moment(entry.seconds, kind), entry.spawn, words, text, drawn))

        match entry.what:
            case calls.Ready(process):
                self._own.add(process)
                self._latest[entry.spawn], self._node = process, process.site
                words = f"{'spawns' if entry.spawn else 'starts as'} process {process}"
                show(words, "is ready", _mark("is ready"), "other")
            case calls.View(group, number, members) if self._detail.with_internal or group_title(group):
                self._members.add((entry.spawn, group))
                view = {"id": number, "members": [*map(str, members)]}
                install = {"event": "install", "group": _title(group), "view": view}
                words, named = (f"installs {sentence_of(install, names).rest}" for names in (None, _BY_NAME))
                text = words if self._detail.with_addresses else named
                moment = self._moment(entry.seconds, "view")._replace(view=(group, number))
                self._show(_also_worded(self._step(moment, entry.spawn, words, text, install), (words, named)))
            case calls.Majority(heard):
                words = "has a majority again" if heard else "has lost the majority"
                show(words, words, _mark(words))
            case calls.Excluded(reason) if reason == PROCESS_ENDED:
                show(f"is excluded: {reason}", "stops", {"event": "crash", "is_orderly": True})
            case calls.Excluded(reason):
                show(f"is excluded: {reason}", f"is excluded: {reason}", _mark("excluded"))
            case calls.Messages() as messages:
                for body in bodies_in(messages.bodies):
                    for answer in answers_in(body):
                        self._tell_first_reply(entry, messages.sender, answer)
                    if self._detail.with_internal or not self._is_internal(messages, body, entry.spawn):
                        self._tell_delivery(entry, messages, bytes(body))

    def _tell_delivery(self, entry: Entry, messages: calls.Messages, body: bytes) -> None:
        sender, name = messages.sender, self._names.of(messages.sender)
        delivery = self._message("deliver", sender, body, self._detail.with_bodies)
        words = f"delivers {body_text(body, with_bodies=self._detail.with_bodies)} from {sender}"
        if sender in self._own and envelope_in(body) and not self._detail.with_internal:
            words = ""  # JSON lacks a member's own requests
        sent = Sent(sender, messages.kind, body, tuple(map(self._reader.names.get, messages.to)))
        moment = self._moment(entry.seconds)._replace(message=sent)
        step = self._step(moment, entry.spawn, words, f"delivers {delivery['label']} from {name}", delivery)
        if self._detail.are_searched:
            texts = (body_text(body, with_bodies=each, characters_max=None) for each in (True, False))
            step = _also_worded(step, (f"delivers {e} from {n}" for e in texts for n in (sender, _BY_NAME.of(sender))))
        self._show(step)

    def _tell_first_reply(self, entry: Entry, sender: Address, answer: Answer) -> None:
        """Tell one member's reply. The call may go on to wait for those of the others."""
        if answer.caller not in self._own or not (call := self._asked.pop((entry.spawn, answer.number), None)):
            return
        with_bodies, limit = self._detail.with_bodies, self._detail.characters_max
        reply, request = reply_text(call, answer, with_bodies=with_bodies, characters_max=limit, is_named=True)
        words = ""  # JSON has a reply only with its body
        if with_bodies and answer.what == "error":
            words = f"gets an error for {call.text()}: {Call('').result_text(bytes(answer.body))}"
        elif with_bodies:
            words = f"gets {' to '.join(reply_text(call, answer, characters_max=CHARACTERS_MAX))}"
        moment = self._moment(entry.seconds, "reply")._replace(request=(answer.caller, answer.number))
        text = f"gets {reply} to {request} from {self._names.of(sender)}"
        step = self._step(moment, entry.spawn, words, text, _mark(reply.partition(" ")[2]))
        if self._detail.are_searched:
            texts = (reply_text(call, answer, with_bodies=b, characters_max=None, is_named=True) for b in (True, False))
            senders = (sender, _BY_NAME.of(sender))
            step = _also_worded(step, (f"gets {' to '.join(each)} from {name}" for each in texts for name in senders))
        self._show(step)

    def _moment(self, seconds: float, kind: Kind = "other") -> Moment:
        return Moment(seconds, (round(began_of(self._reader.opened) + seconds, 9), self._node), kind)

    def _step(
        self, moment: Moment, spawn: int, words: str, text: str, drawn: Line | None = None, place: Place | None = None
    ) -> ToldStep:
        """Return a step of the process number ``spawn``.

        ``text`` is shown to the reader, and ``words`` goes into JSON.
        """
        who = self._names.of(self._latest[spawn]) if spawn in self._latest else node_name(self._node)
        wordings = (words, *(f"{each} {text}" for each in _spellings(self._latest.get(spawn))))
        told = Told(f"{who} {text}", who, wordings, drawn=(drawn | {"process": who},) if drawn else ())
        time = time_text(self._reader.opened, moment.seconds)
        moment = moment._replace(process=self._latest.get(spawn))
        return ToldStep(sentences=(told,), words=words, time=time, place=str(place or ""), source=moment)

    def _message(self, event: str, sender: Address | None, body: bytes, with_bodies: bool) -> Line:
        """Return the line of a trace that draws the multicast or the delivery of a message.

        Journals have no identifier for a message, so its multicast and its deliveries are matched by its sender and
        body.
        """
        label = body_text(body, with_bodies=with_bodies, characters_max=self._detail.characters_max)
        return {"event": event, "message": f"{sender} {hash(bytes(body))}", "label": label}

    def _is_internal(self, messages: calls.Messages, body: bytes, spawn: int) -> bool:
        groups = [self._reader.names[each] for each in messages.to if each in self._reader.names]
        # A client, too, gets a copy of its request.
        is_copy = messages.sender in self._own and bool(envelope_in(body)) and not self._is_member(spawn, groups)
        return is_copy or is_internal(body) or not all(map(group_title, groups))

    def _is_member(self, spawn: int, groups: Iterable[object]) -> bool:
        return any((spawn, group) in self._members for group in groups)


def recorded_steps(reader: Reader, detail: Detail) -> Iterator[ToldStep]:
    """Yield the steps of a journal as it was recorded, without running the application."""
    steps: list[ToldStep] = []
    reader.observer = JournalTeller(reader, steps.append, detail)
    for _ in reader:
        yield from steps
        steps.clear()


def in_order(journals: Iterable[Iterable[ToldStep]], faults: Sequence[Fault]) -> Iterator[ToldStep]:
    """Yield the steps of all journals and the faults by time, with numbers. The last fault ends the run."""
    told = [_fault_step(*fault) for fault in faults]
    for number, step in enumerate(heapq.merge(*journals, told, key=lambda step: step.source.order), 1):
        yield attrs.evolve(step, number=number)
        if told and step is told[-1]:
            return


def printable(text: str) -> str:
    """Return a text with its control characters escaped. A name must not move the cursor of a terminal."""
    return "".join(each if each.isprintable() else ascii(each)[1:-1] for each in text)


def note_on(step: ToldStep) -> str:
    """Return what follows a step in the report of a race: its primitive and its line, as far as it has them."""
    notes = [step.source.message.primitive if step.source.message else "", step.place]
    return f"   ({', '.join(filter(None, notes))})" if any(notes) else ""


def _also_worded(step: ToldStep, texts: Iterable[str]) -> ToldStep:
    """Return a step that a search also finds by these words, each as a line of a report or of `--step` has it."""
    (told,) = step.sentences
    notes = [note_on(step), f"   ({step.place})"] if step.place else [note_on(step)]
    subjects = _spellings(step.source.process) or [told.process]
    wordings = (*told.wordings, *(f"{who} {text}{note}" for text in texts for who in subjects for note in notes))
    return attrs.evolve(step, sentences=(attrs.evolve(told, wordings=wordings),))


def _spellings(process: Address | None) -> list[str]:
    """Return what a process is called without and with ``--addresses``."""
    return [_BY_NAME.of(process), str(process)] if process else []


def _with_names(call: MadeCall, names: Names) -> MadeCall:
    return attrs.evolve(call, to=tuple(names.of(each) if isinstance(each, Address) else each for each in call.to))


def _fault_step(seconds: float, subjects: tuple[str, ...], verb: str, rest: str) -> ToldStep:
    does = f"{verb} {rest}".strip()
    event = {"event": "crash"} if does in ("crashes", "loses power") else _mark(does.partition(":")[0])
    drawn = tuple(event | {"process": each} for each in subjects if re.fullmatch(r"n\d+", each))
    # Of what happens at the same time, a start comes first, and any other fault last.
    moment = Moment(seconds, (round(seconds, 9), 0 if does == "starts" else math.inf), "fault")
    told = Told(str(Sentence(subjects, verb, rest)), drawn=drawn)
    return ToldStep(sentences=(told,), time=time_text(None, seconds), source=moment)


def _mark(label: str) -> Line:
    return {"event": "mark", "label": label}


def _title(group: str) -> str:
    return group_title(group) or group
