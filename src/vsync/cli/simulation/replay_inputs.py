"""Tells the inputs of recordings in the application's terms: groups by name, and requests as the calls that made them.

A site also carries what the application never sees: the groups by which tools find each other, their upkeep, and the
reply of each member to each request. All that is *internal*, and hidden unless the user asks for it.
"""

from __future__ import annotations

import datetime
from collections.abc import Iterator
from typing import Any, Final

import attrs

from vsync.actions import as_json
from vsync.check.narration import Names, listed, sentence_of, view_text, words_for
from vsync.cli.simulation.replay_steps import ActionFormatter, ToldEvent, ToldStep, shown
from vsync.effects import Cease, Deliver, DeliverReply, ForProcess, RecordMulticast, RecordSiteView
from vsync.messages import Heartbeat, ProcessMessage, Unheard
from vsync.node.site.recorder import names_of
from vsync.node.site.replay import ClusterReplay, Replayed
from vsync.node.values.bodies import bodies_in
from vsync.tools.request_text import CHARACTERS_MAX, Call, body_text, describe_request, envelope_in, group_title
from vsync.tools.rpc.envelopes import Answer, Answers, Ask
from vsync.types import Address, Kind, MessageId

Line = dict[str, Any]

REMEMBERED_MAX: Final = 50_000
"""How many messages and requests are remembered, so that later packets and replies can name them."""
WALL_CLOCK_ERROR_MS_MAX: Final = 2000
"""A clock that is further from the time of the run is that of a simulation, or is wrong."""
NOTATION: Final = (
    "2.1 is a site: node 2 in its incarnation 1. A restart gives the node a higher incarnation.",
    "2.1.1 is the first process at that site, 2.1.1:5 is its fifth message, and 2.1.1:5+1 was batched with that one.",
    "An ABCAST takes the packets Data, NumberProposed and NumberGiven; a uniform one also NumberNoted and Released.",
    "A GBCAST or a change of a group ends an epoch, with Close and Settled. A new site view takes Flush and Ready.",
)
_NOT_SHOWN: Final = ("credentials", "data", "payload", "block", "blocks", "now_ms")
"""The arguments of inputs that have secrets, bodies, or the time."""


@attrs.frozen
class Sent:
    """One multicast of a process: its body, the call that made it if it is a request, and whether it is internal."""

    body: bytes
    groups: tuple[str, ...]
    call: Call | None
    is_internal: bool


class RecordingTeller:
    """Tells the inputs of one `ClusterReplay`. Give it each of them, in order.

    Attributes:
        names: The names of the groups and messages of the current run.
        sent: Its recent multicasts, by their names in the trace.
        internal_groups: The addresses of its internal groups.
    """

    def __init__(
        self, replay: ClusterReplay, actions: ActionFormatter, *, with_bodies: bool, with_internal: bool
    ) -> None:
        self._replay = replay
        self._actions = actions
        self._with_bodies = with_bodies
        self._with_internal = with_internal
        self._run: str | None = None
        self._first_clock = 0  # of that run
        self._forget()

    def tell(self, step: Replayed, number: int, first_line: int) -> ToldStep:
        """Return an input in words. ``first_line`` is the number that its first line has in the derived trace."""
        introduction: tuple[str, ...] = ()
        if step.site.start.system != self._run:  # addresses repeat in each run
            self._run = step.site.start.system
            self._forget()
            self._first_clock = step.entry.clock
            introduction = self.introduction(step)
        self._learn_names(step)
        numbered = list(enumerate(step.lines, first_line))
        events = [self._event(step, line, place) for place, line in numbered if "event" in line]
        events += self._events_of_the_site(step)
        actions = self._actions.texts(numbered)
        has_packets = any(not isinstance(packet, Heartbeat | Unheard) for packet in step.packets)
        is_shown = actions or any(not event.is_hidden for event in events) or (self._with_internal and has_packets)
        heading = self._heading(step)
        is_first_or_last = step.number == 1 or step.site.next is None
        if is_first_or_last and is_shown and step.is_as_recorded and not (step.lines or step.error):
            # It is shown for the site's restart or crash, which has nothing to do with this input.
            heading = f"The {'first' if step.number == 1 else 'last'} input of site {step.site.start.site}"
        return ToldStep(
            number=number,
            at_ms=step.at_ms,
            heading=heading,
            place=self._wall_clock(step),
            events=tuple(events),
            details=tuple(actions),
            introduction=introduction,
            is_hidden=not is_shown,
            source=step,
        )

    def introduction(self, step: Replayed) -> tuple[str, ...]:
        """Return the lines that say which run a step belongs to, and how its sites and processes are named."""
        runs = self._replay.runs
        sites = [site for site in runs[step.site.start.system] if not site.start.is_witness] or [step.site]
        run = f"Run {[*runs].index(step.site.start.system) + 1} of {len(runs)}" if len(runs) > 1 else "The run"
        lines = [f"{run} began at {_time_of_day(min(site.start.clock for site in sites))}; times count from then."]
        for site in sorted(sites, key=lambda site: site.start.site):
            nodes = site.start.first_view.nodes
            hosts = [node.address for node in (nodes.nodes if nodes else ()) if node.number == site.start.site.site]
            lines.append(f"  site {site.start.site}{''.join(f' at {host}' for host in hosts)}: {site.path}")
        return (*lines, *NOTATION)

    def message_text(self, name: str) -> str:
        """Return a message as its call, or else as its name; with its body if the user has asked for bodies."""
        return self._message_text(name, with_bodies=self._with_bodies, characters_max=CHARACTERS_MAX)

    def with_payloads(self, lines: list[Line]) -> list[Line]:
        """Return the lines of the last input, each multicast with its body if the user has asked for bodies."""
        if not self._with_bodies:
            return lines
        return [
            line | {"payload": body_text(self.sent[line["message"]].body, characters_max=None)}
            if line.get("event") == "multicast"
            else line
            for line in lines
        ]

    def _forget(self) -> None:
        self.names = Names()
        self.sent: dict[str, Sent] = {}
        self.internal_groups: set[str] = set()
        self._packet_names = Names()  # the same, and the messages
        self._contents: dict[MessageId, str] = {}
        self._awaited: dict[tuple[Address, int], Call] = {}  # requests without a reply, by caller and number
        self._excluded: set[Address] = set()  # sites
        self._members: set[tuple[str, str]] = set()  # pairs of process and group

    def _learn_names(self, step: Replayed) -> None:
        for remembered in self.sent, self._packet_names.known, self._contents, self._awaited:
            _trim(remembered)
        for group in step.site.linked.site.all_groups():
            if (address := str(group.address)) not in self._packet_names.known:
                title = group_title(group.name)
                self.names.known[address] = self._packet_names.known[address] = title or group.name
                if title is None:
                    self.internal_groups.add(address)
        for effect in step.effects:
            if type(effect) is ForProcess and isinstance(effect.effect, RecordMulticast | Deliver):
                message = effect.effect.message
                if isinstance(message, ProcessMessage) and str(message.id) not in self.sent:
                    self._learn_message(message)

    def _learn_message(self, message: ProcessMessage) -> None:
        """Note the multicasts in a message, which may be a batch of them."""
        assert isinstance(message.payload.only, bytes)
        groups = tuple(str(each) for each in message.to if each.kind is Kind.GROUP)
        is_in_internal_groups = bool(groups) and self.internal_groups.issuperset(groups)
        names, bodies = names_of(message), bodies_in(message.payload.only)
        for name, body in zip(names, bodies if len(bodies) == len(names) else bodies * len(names), strict=False):
            envelope = envelope_in(body)
            call = describe_request(envelope) if isinstance(envelope, Ask) else None
            is_internal = is_in_internal_groups or (call.is_internal if call else envelope is not None)
            self.sent[name] = Sent(body, groups, call, is_internal)
            if call and isinstance(envelope, Ask) and not is_internal:
                self._awaited[message.id.sender, envelope.number] = call
        first = self._message_text(names[0], with_bodies=False, characters_max=None)
        self._packet_names.known[names[0]] = f"{first} and {len(names) - 1} more" if names[1:] else first

    def _event(self, step: Replayed, line: Line, place: int) -> ToldEvent:
        process, kind, group = line["process"], line["event"], line.get("group")
        is_internal = group in self.internal_groups
        wordings = [_wording_with_addresses(line)]
        if kind in ("multicast", "deliver"):
            text, whole, is_internal = self._message_event(line)
            wordings.append(whole)
        else:
            if kind == "install":
                self._members.add((process, line["group"]))
            elif kind == "leave":
                self._members.discard((process, line["group"]))
            elif kind == "crash":
                line = line | {"is_orderly": not self._is_crash(step, line)}
            text = str(sentence_of(line, self.names))
        return ToldEvent(
            process=process,
            text=text,
            line=place if self._actions.is_on else None,  # only a reader of actions looks into the derived trace
            other_wordings=tuple(wordings),
            is_crash=kind == "crash" and not line["is_orderly"],
            is_hidden=is_internal and not self._with_internal,
        )

    def _is_crash(self, step: Replayed, end: Line) -> bool:
        """A trace calls each end of a process a crash. Return whether a user would, too."""
        if step.site.start.site in self._excluded or self._replay.is_at_the_end(step):  # or of the simulation
            return False
        joined = {group for member, group in self._members if member == end["process"]} - self.internal_groups
        return not joined.issubset(end.get("leaving", ()))  # one that has left its groups has just finished

    def _message_event(self, line: Line) -> tuple[str, str, bool]:
        """Return the sentence for a multicast or a delivery, the same with the whole body, and if it is internal."""
        process, name = line["process"], line["message"]
        sent = self.sent[name]
        groups = listed(self.names.of_all(sent.groups))
        replies = self._awaited_replies(process, sent.body) if line["event"] == "deliver" else []
        is_own_copy = bool(sent.call) and line.get("sender") == process and not self._is_member(process, sent.groups)

        def sentence(*, with_bodies: bool, characters_max: int | None) -> str:
            if replies:
                told = [_reply_text(call, answer, with_bodies, characters_max) for call, answer in replies]
                return f"{process} gets {listed(told)} from {line['sender']}"
            message = self._message_text(name, with_bodies=with_bodies, characters_max=characters_max)
            if line["event"] == "deliver":
                if sent.call:
                    return f"{process} delivers {message} from {line['sender']}"
                return f"{process} delivers {message}{f' in group {groups}' if groups else ''}"
            if sent.call and groups:
                return f"{process} calls {message} at service {groups}"
            return str(sentence_of(line | {"message": message}, self.names))

        text = sentence(with_bodies=self._with_bodies, characters_max=CHARACTERS_MAX)
        whole = sentence(with_bodies=True, characters_max=None)
        return text, whole, not replies and (sent.is_internal or is_own_copy)

    def _awaited_replies(self, process: str, body: bytes) -> list[tuple[Call, Answer]]:
        """Return the replies in a message that are the first to one of the application's calls at this process."""
        match envelope_in(body):
            case Answer(heir=None, what="reply" | "error") as answer:
                answers = [answer]
            case Answers(caller=caller, number=first, bodies=bodies):
                answers = [Answer(caller, number, "reply", body) for number, body in enumerate(bodies, first)]
            case _:
                return []
        own = [each for each in answers if str(each.caller) == process and (each.caller, each.number) in self._awaited]
        return [(self._awaited.pop((each.caller, each.number)), each) for each in own]

    def _is_member(self, process: str, groups: tuple[str, ...]) -> bool:
        return any((process, group) in self._members for group in groups)

    def _message_text(self, name: str, *, with_bodies: bool, characters_max: int | None) -> str:
        sent = self.sent[name]
        if sent.call:
            return sent.call.text(with_bodies=with_bodies, characters_max=characters_max)
        if with_bodies or envelope_in(sent.body):
            return f"{name} ({body_text(sent.body, with_bodies=with_bodies, characters_max=characters_max)})"
        return name

    def _events_of_the_site(self, step: Replayed) -> Iterator[ToldEvent]:
        """Yield what happens to the site itself, of which a trace has no line."""
        site = step.site.start.site
        if step.number == 1 and not step.site.start.is_witness and self._replay.is_restart(step.site):
            yield ToldEvent(process=str(site), text=f"node {site.site} restarts as site {site}")
        for effect in step.effects:
            if type(effect) is RecordSiteView:
                text = f"site {site} installs site {view_text(effect.view.as_json(), self.names)}"
                yield ToldEvent(process=str(site), text=text, is_hidden=not self._with_internal)
            elif type(effect) is ForProcess and type(reply := effect.effect) is DeliverReply:
                yield from self._direct_replies(str(effect.process), reply)
            elif type(effect) is Cease:
                self._excluded.add(site)
                yield ToldEvent(process=str(site), text=f"site {site} learns that it is excluded, and shuts down")
        running = step.site.running_processes() if step.site.next is None else []
        if running and not step.site.cut_off and not step.error:
            text = f"site {site} crashes with {listed(running)}: its recording ends here, without a shutdown"
            yield ToldEvent(process=str(site), text=text, is_crash=True)

    def _direct_replies(self, process: str, reply: DeliverReply) -> Iterator[ToldEvent]:
        """Yield the first reply to each call of the application. A direct reply is no multicast, so no trace has it."""
        for body in bodies_in(reply.data):
            if replies := self._awaited_replies(process, body):
                told = [_reply_text(call, answer, self._with_bodies, CHARACTERS_MAX) for call, answer in replies]
                whole = [_reply_text(call, answer, True, None) for call, answer in replies]
                yield ToldEvent(
                    process=process,
                    text=f"{process} gets {listed(told)} from {reply.sender}",
                    other_wordings=(f"{process} gets {listed(whole)} from {reply.sender}",),
                )

    def _wall_clock(self, step: Replayed) -> str:
        """Return the time of day, by which logs and journals know a moment; nothing if the clock is not a real one."""
        is_real = abs((step.entry.clock - self._first_clock) / 1000 - step.at_ms) < WALL_CLOCK_ERROR_MS_MAX
        return _time_of_day(step.entry.clock).partition(" ")[2] if is_real else ""

    def _heading(self, step: Replayed) -> str:
        entry, site = step.entry, step.site.start.site
        packets = "; ".join(str(words_for(packet, self._packet_names, self._contents)) for packet in step.packets)
        if entry.source:
            return f"A datagram from {entry.source} arrives at {site}{f': {packets}' if packets else ''}"
        if step.site.start.is_witness:
            return f"The stored votes of site {site} answer a coordinator"
        match entry.name.partition(".")[2], entry.keywords:
            case "multicast", {"process": process}:
                return f"Process {process} hands a multicast to its site"
            case "reply", {"process": process, "to": to}:
                return f"Process {process} hands its site a reply to {to}"
            case "join_group" | "create_group", {"process": process, "name": name}:
                return f"Process {process} asks to join group {name}"
            case "leave_group", {"process": process, "group": group}:
                return f"Process {process} asks to leave {self.names.of_group(group)}"
            case "process_crashed" | "crashed", {"process": process}:
                return f"Process {process} ends"
            case "timer_fired", {"timer": str(timer)} if timer.startswith("link "):
                return f"A timer of the links of {site} fires"
            case "timer_fired", {"timer": timer}:
                return f"The timer {timer} of {site} fires"
            case "outgoing", _:
                return f"Site {site} sends its packets"
        given = [f"{key} = {shown(as_json(value))}" for key, value in entry.keywords.items() if key not in _NOT_SHOWN]
        return f"Site {site}: {entry.name.removeprefix('site.')}({', '.join(given)}){f': {packets}' if packets else ''}"


def _reply_text(call: Call, answer: Answer, with_bodies: bool, characters_max: int | None) -> str:
    request = call.text(with_bodies=with_bodies, characters_max=characters_max)
    if not with_bodies:
        return f"{'an error' if answer.what == 'error' else 'a reply'} to {request}"
    if answer.what == "error":
        return f"the error {body_text(bytes(answer.body), characters_max=characters_max)} to {request}"
    return f"the reply {call.result_text(bytes(answer.body), characters_max)} to {request}"


def _wording_with_addresses(line: Line) -> str:
    """Return an event as earlier releases wrote it. Scripts give `--until` words from these sentences."""
    match line:
        case {"event": "install", "process": process, "view": view, "group": group}:
            return f"{process} installs {shown(view)} of {group}"
        case {"event": "multicast" | "deliver" as verb, "process": process, "message": message}:
            return f"{process} {verb}s {message}"
        case {"event": "leave", "process": process, "group": group}:
            return f"{process} has left {group}"
        case {"event": "crash", "process": process}:
            return f"{process} has stopped"
    return f"{line['process']} {line.get('label')}"


def _time_of_day(microseconds: int) -> str:
    try:
        moment = datetime.datetime.fromtimestamp(microseconds / 1e6, datetime.UTC)
    except (OverflowError, ValueError, OSError):
        return "an unknown time"
    return f"{moment:%Y-%m-%d %H:%M:%S}.{moment.microsecond // 1000:03} UTC"


def _trim(remembered: dict[Any, Any]) -> None:
    """Forget the older half of the entries, if there are too many."""
    if len(remembered) > REMEMBERED_MAX:
        for key in list(remembered)[: len(remembered) // 2]:
            del remembered[key]
