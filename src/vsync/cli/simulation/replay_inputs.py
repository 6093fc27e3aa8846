"""Describes the recorded inputs of real nodes in the application's terms.

Groups are shown by name, and requests as the calls that made them. A site also carries traffic that the application
never sees: the groups by which tools find each other, the tools' housekeeping, and each member's reply to each request.
That traffic is *internal*, and is hidden unless the user asks for it.
"""

from __future__ import annotations

import argparse
import datetime
from collections.abc import Callable, Iterator
from functools import partial
from itertools import product
from typing import Any, Final, NamedTuple

import attrs

from vsync.actions import as_json
from vsync.check.narration import Names, listed, sentence_of, view_text, words_for
from vsync.check.narration.packets import label_for
from vsync.check.narration.script_words import event_words, input_words
from vsync.check.narration.steps import Told, ToldStep, seconds_text
from vsync.cli.simulation.replay_steps import ActionFormatter
from vsync.effects import Cease, Deliver, DeliverReply, ForProcess, RecordMulticast, RecordSiteView
from vsync.messages import Heartbeat, NumberGiven, NumberProposed, ProcessMessage, Unheard
from vsync.messages.multicast import is_packet, messages_in
from vsync.node.site.recorder import names_of
from vsync.node.site.replay import ClusterReplay, Replayed, SiteReplay
from vsync.node.values.bodies import bodies_in
from vsync.node.values.events import group_title
from vsync.sim.replaying.move_words import shown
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
from vsync.types import Address, Kind, MessageId

Line = dict[str, Any]

REMEMBERED_MAX: Final = 50_000
"""How many messages and requests are remembered, so that later packets and replies can name them."""
WALL_CLOCK_ERROR_MS_MAX: Final = 2000
"""A clock that is further from the time of the run is that of a simulation, or is wrong."""
_NOT_SHOWN: Final = ("credentials", "data", "payload", "block", "blocks", "now_ms")
"""The arguments of inputs that have secrets, bodies, or the time."""
_IS_EXCLUDED: Final = "learns that it is excluded, and shuts down"


@attrs.frozen
class Sent:
    """One multicast of a process: its body, the call that made it if it is a request, and whether it is internal."""

    body: bytes
    groups: tuple[str, ...]
    call: Call | None
    is_internal: bool


class _Style(NamedTuple):
    """How a sentence is written. The one that is shown has names and whole values; JSON has addresses."""

    names: Names
    with_bodies: bool
    characters_max: int | None = None
    is_shown: bool = False

    def reply(self, call: Call, answer: Answer) -> tuple[str, str]:
        limit = self.characters_max
        return reply_text(call, answer, with_bodies=self.with_bodies, characters_max=limit, is_named=self.is_shown)


class RecordingTeller:
    """Describes the inputs of one `ClusterReplay` in sentences. Pass each input to `tell`, in order."""

    def __init__(self, replay: ClusterReplay, actions: ActionFormatter, arguments: argparse.Namespace) -> None:
        self._replay = replay
        self._actions = actions
        self._with_bodies, self._with_internal = arguments.bodies, arguments.internal
        self._by_node = not arguments.addresses
        self._is_searched = bool(arguments.until or arguments.only or arguments.step)
        self._run: str | None = None
        self._first_clock = 0  # of that run
        self._number = 0  # of the last step that was not hidden
        self._forget()

    def tell(self, step: Replayed, first_line: int) -> ToldStep:
        """Return an input in words. ``first_line`` is the number that its first line has in the derived trace."""
        introduction: tuple[str, ...] = ()
        if step.site.start.system != self._run:  # addresses repeat in each run
            self._run = step.site.start.system
            self._forget()
            self._first_clock = self._beginning(step)
            introduction = self.introduction(step)
        self._learn_names(step)
        numbered = list(enumerate(step.lines, first_line))
        sentences = [self._event(step, line, place) for place, line in numbered if "event" in line]
        sentences += self._events_of_the_site(step)
        actions = self._actions.texts(numbered)
        has_packets = any(not isinstance(packet, Heartbeat | Unheard) for packet in step.packets)
        is_shown = actions or any(not each.is_hidden for each in sentences) or (self._with_internal and has_packets)
        words = self._words(step)
        is_first_or_last = step.number == 1 or step.site.next is None
        if is_first_or_last and is_shown and step.is_as_recorded and not (step.lines or step.error):
            # It is shown for the site's restart or crash, which has nothing to do with this input.
            words = f"The {'first' if step.number == 1 else 'last'} input of site {step.site.start.site}"
        elif self._with_internal or self._actions.is_on or step.error or not step.is_as_recorded:
            sentences[:0] = [Told(self._names.substituted(each)) for each in self._arrivals(step) or [words]]
        self._number += bool(is_shown)
        return ToldStep(
            number=self._number + (not is_shown),
            sentences=tuple(sentences),
            words=words,
            at_ms=step.at_ms,
            time=seconds_text(step.at_ms),
            place=self._wall_clock(step),
            details=tuple(actions),
            introduction=introduction,
            is_hidden=not is_shown,
            source=step,
        )

    def introduction(self, step: Replayed) -> tuple[str, ...]:
        """Return the lines that say which run a step belongs to."""
        runs = self._replay.runs
        run = f"Run {[*runs].index(step.site.start.system) + 1} of {len(runs)}" if len(runs) > 1 else "The run"
        lines = [f"{run} began at {_time_of_day(self._beginning(step))}; times count from then."]
        for site in sorted(self._sites_of_run(step), key=lambda site: site.start.site):
            nodes = site.start.first_view.nodes
            hosts = [node.address for node in (nodes.nodes if nodes else ()) if node.number == site.start.site.site]
            lines.append(f"  {self._names.of(site.start.site)}{''.join(f' at {host}' for host in hosts)}: {site.path}")
        return tuple(lines)

    def with_payloads(self, lines: list[Line]) -> list[Line]:
        """Return the lines of the last input, each multicast with its body if the user has asked for bodies."""
        if not self._with_bodies:
            return lines
        return [
            line | {"payload": body_text(self._sent[line["message"]].body, characters_max=None)}
            if line.get("event") == "multicast"
            else line
            for line in lines
        ]

    def _forget(self) -> None:
        self._by_name, self._by_address = Names(by_node=True), Names()
        self._names = self._by_name if self._by_node else self._by_address  # as they are shown
        self._groups = Names()
        self._packet_names = Names()  # the groups, and the messages
        self._sent: dict[str, Sent] = {}  # the recent multicasts, by their names in the trace
        self._plain_messages = 0  # how many of them were no requests
        self._internal_groups: set[str] = set()
        self._contents: dict[MessageId, str] = {}
        self._awaited: dict[tuple[Address, int], Call] = {}  # requests without a reply, by caller and number
        self._excluded: set[Address] = set()  # sites
        self._members: set[tuple[str, str]] = set()  # pairs of process and group

    def _learn_names(self, step: Replayed) -> None:
        for remembered in self._sent, self._by_name.known, self._packet_names.known, self._contents, self._awaited:
            _trim(remembered)
        for group in step.site.linked.site.all_groups():
            if (address := str(group.address)) not in self._by_name.known or address not in self._packet_names.known:
                name = self._packet_names.known[address] = group_title(group.name) or group.name
                self._groups.known[address] = name
                self._by_address.add_group(address, name)
                self._by_name.known[address] = self._by_address.of(address)
                if group_title(group.name) is None:
                    self._internal_groups.add(address)
        for effect in step.effects:
            if type(effect) is ForProcess and isinstance(effect.effect, RecordMulticast | Deliver):
                message = effect.effect.message
                if isinstance(message, ProcessMessage) and str(message.id) not in self._sent:
                    self._learn_message(message)

    def _learn_message(self, message: ProcessMessage) -> None:
        """Note the multicasts in a message, which may be a batch of them."""
        assert isinstance(message.payload.only, bytes)
        groups = tuple(str(each) for each in message.to if each.kind is Kind.GROUP)
        is_in_internal_groups = bool(groups) and self._internal_groups.issuperset(groups)
        names, bodies = names_of(message), bodies_in(message.payload.only)
        for name, body in zip(names, bodies if len(bodies) == len(names) else bodies * len(names), strict=False):
            envelope = envelope_in(body)
            call = describe_request(envelope) if isinstance(envelope, Ask) else None
            self._sent[name] = sent = Sent(body, groups, call, is_in_internal_groups or is_internal(body))
            if call and isinstance(envelope, Ask) and not sent.is_internal:
                self._awaited[message.id.sender, envelope.number] = call
            elif not sent.is_internal:
                self._plain_messages += 1
                self._by_name.known[name] = f"m{self._plain_messages}"
        first = self._message_text(names[0], _Style(self._groups, with_bodies=False))
        self._packet_names.known[names[0]] = f"{first} and {len(names) - 1} more" if names[1:] else first

    def _told(self, process: object, say: Callable[[_Style], str], **more: Any) -> Told:
        """Return an event with its sentence, and with alternative wordings of that sentence.

        `--only` and `--until` search the alternatives. So they find an event by its whole body, or by the words that
        any other options would show.
        """
        styles = [_Style(self._groups, self._with_bodies, CHARACTERS_MAX), _Style(self._groups, True)]
        if self._is_searched:
            spellings = product((self._by_name, self._by_address), (False, True))
            styles += [_Style(names, with_bodies, is_shown=True) for names, with_bodies in spellings]
        return Told(say(self._shown), self._names.of(process), tuple(map(say, styles)), **more)

    def _of_site(self, site: Address, does: Callable[[Names], str], wording: str, **more: Any) -> Told:
        """Return an event whose subject is a site.

        ``does`` gives the predicate, and ``wording`` is the text for JSON.
        """
        spellings = (f"{names.of(site)} {does(names)}" for names in (self._by_name, self._by_address))
        return Told(f"{self._names.of(site)} {does(self._names)}", self._names.of(site), (wording, *spellings), **more)

    @property
    def _shown(self) -> _Style:
        return _Style(self._names, self._with_bodies, is_shown=True)

    def _event(self, step: Replayed, line: Line, place: int) -> Told:
        process, kind, group = line["process"], line["event"], line.get("group")
        if kind in ("multicast", "deliver"):
            told, is_unseen = self._message_event(line)
        else:
            if kind == "install":
                self._members.add((process, line["group"]))
            elif kind == "leave":
                self._members.discard((process, line["group"]))
            elif kind == "crash":
                line = line | {"is_orderly": not self._is_crash(step, line)}
            drawn = (line | {"group": self._names.of(group)},) if kind in ("install", "leave", "crash") else ()
            told = self._told(process, lambda style: str(sentence_of(line, style.names)), drawn=drawn)
            is_unseen = group in self._internal_groups
        return attrs.evolve(
            told,
            wordings=(*told.wordings, event_words(line)),
            line=place if self._actions.is_on else None,  # only a reader of actions looks into the derived trace
            is_crash=kind == "crash" and not line["is_orderly"],
            is_hidden=is_unseen and not self._with_internal,
        )

    def _is_crash(self, step: Replayed, end: Line) -> bool:
        """Return whether the end of a process should be described as a crash.

        A trace calls every end a crash, even if the process had left its groups, its site was excluded, or the
        simulation ended.
        """
        if step.site.start.site in self._excluded or self._replay.is_at_the_end(step):  # or of the simulation
            return False
        joined = {group for member, group in self._members if member == end["process"]} - self._internal_groups
        return not joined.issubset(end.get("leaving", ()))  # one that has left its groups has just finished

    def _message_event(self, line: Line) -> tuple[Told, bool]:
        """Return the sentence for a multicast or a delivery, and whether it is internal."""
        process, name, sender = line["process"], line["message"], line.get("sender")
        sent = self._sent[name]
        if line["event"] == "deliver" and (reply := self._reply(process, sender, sent.body)):
            return reply, False

        def say(style: _Style) -> str:
            who, groups = style.names.of(process), listed(style.names.of_all(sent.groups))
            message = self._message_text(name, style)
            if line["event"] == "deliver":
                if sent.call:
                    return f"{who} delivers {message} from {style.names.of(sender)}"
                return f"{who} delivers {message}{f' in group {groups}' if groups else ''}"
            if sent.call and groups:
                return f"{who} calls {message} at service {groups}"
            return str(sentence_of(line | {"message": message}, style.names))

        is_member = any((process, group) in self._members for group in sent.groups)
        is_own_copy = bool(sent.call) and sender == process and not is_member
        label = self._message_text(name, self._shown)
        drawn = {"event": line["event"], "process": process, "message": name, "label": label}
        return self._told(process, say, drawn=(drawn,)), sent.is_internal or is_own_copy

    def _reply(self, process: str, sender: object, body: bytes) -> Told | None:
        """Return the replies in a message that are the first to one of the application's calls at this process."""
        own = [each for each in answers_in(body) if each.heir is None and str(each.caller) == process]
        replies = [(call, each) for each in own if (call := self._awaited.pop((each.caller, each.number), None))]

        def say(style: _Style) -> str:
            texts = [" to ".join(style.reply(call, answer)) for call, answer in replies]
            return f"{style.names.of(process)} gets {listed(texts)} from {style.names.of(sender)}"

        labels = (self._shown.reply(call, answer)[0].partition(" ")[2] for call, answer in replies)
        drawn = tuple({"event": "mark", "process": process, "label": label} for label in labels)
        return self._told(process, say, drawn=drawn) if replies else None

    def _message_text(self, name: str, style: _Style) -> str:
        sent, with_bodies, characters_max = self._sent[name], style.with_bodies, style.characters_max
        if sent.call:
            return sent.call.text(with_bodies=with_bodies, characters_max=characters_max)
        body = body_text(sent.body, with_bodies=with_bodies, characters_max=characters_max)
        return f"{style.names.of(name)} ({body})" if with_bodies or envelope_in(sent.body) else style.names.of(name)

    def _events_of_the_site(self, step: Replayed) -> Iterator[Told]:
        """Yield what happens to the site itself, and the direct replies. A trace has no line for those."""
        site, name = step.site.start.site, self._names.of(step.site.start.site)
        if step.number == 1 and not step.site.start.is_witness and self._replay.is_restart(step.site):
            drawn = ({"event": "mark", "process": name, "label": "starts"},) if self._by_node else ()
            yield self._of_site(site, lambda _: "restarts", f"node {site.site} restarts as site {site}", drawn=drawn)
        for effect in step.effects:
            if type(effect) is RecordSiteView:
                installs = partial(_installs_site_view, effect.view.as_json())
                wording = f"site {site} {installs(self._groups)}"
                yield self._of_site(site, installs, wording, is_hidden=not self._with_internal)
            elif type(effect) is ForProcess and type(reply := effect.effect) is DeliverReply:
                replies = (self._reply(str(effect.process), reply.sender, body) for body in bodies_in(reply.data))
                yield from filter(None, replies)
            elif type(effect) is Cease:
                self._excluded.add(site)
                yield self._of_site(site, lambda _: _IS_EXCLUDED, f"site {site} {_IS_EXCLUDED}")
        running = step.site.running_processes() if step.site.next is None else []
        if running and not step.site.cut_off and not step.error:
            why = "its recording ends here, without a shutdown"
            crashes = tuple({"event": "crash", "process": process} for process in running)
            wording = f"site {site} crashes with {listed(running)}: {why}"
            yield self._of_site(site, lambda _: f"crashes: {why}", wording, is_crash=True, drawn=crashes)

    def _arrivals(self, step: Replayed) -> list[str]:
        """Return a sentence for each packet of an input."""
        site, source = self._names.of_all((step.site.start.site, step.entry.source))
        concerned = [m.id for each in step.packets if is_packet(each) for m in messages_in(each)]
        concerned += [each.id for each in step.packets if isinstance(each, NumberProposed | NumberGiven)]
        texts = {str(each): self._contents[each] for each in concerned if each in self._contents}
        labels = (label_for(packet, self._names.of, texts) for packet in step.packets if step.entry.source)
        return [f"{site} receives “{label}” from {source}" for label in labels]

    def _sites_of_run(self, step: Replayed) -> list[SiteReplay]:
        return [site for site in self._replay.runs[step.site.start.system] if not site.start.is_witness] or [step.site]

    def _beginning(self, step: Replayed) -> int:
        """Return the wall clock at the start of a step's run, whether or not the earlier steps are told."""
        return min(site.start.clock for site in self._sites_of_run(step))

    def _wall_clock(self, step: Replayed) -> str:
        """Return the time of day, by which logs and journals know a moment; nothing if the clock is not a real one."""
        is_real = abs((step.entry.clock - self._first_clock) / 1000 - step.at_ms) < WALL_CLOCK_ERROR_MS_MAX
        return _time_of_day(step.entry.clock).partition(" ")[2] if is_real else ""

    def _words(self, step: Replayed) -> str:
        """Return the input as JSON has it."""
        entry, site = step.entry, step.site.start.site
        packets = "; ".join(words_for(packet, self._packet_names, self._contents) for packet in step.packets)
        if entry.source:
            return f"A datagram from {entry.source} arrives at {site}{f': {packets}' if packets else ''}"
        if step.site.start.is_witness:
            return f"The stored votes of site {site} answer a coordinator"
        if words := input_words(site, entry.name.partition(".")[2], entry.keywords, self._groups):
            return words
        given = [f"{key} = {shown(as_json(value))}" for key, value in entry.keywords.items() if key not in _NOT_SHOWN]
        return f"Site {site}: {entry.name.removeprefix('site.')}({', '.join(given)}){f': {packets}' if packets else ''}"


def _installs_site_view(view: Line, names: Names) -> str:
    return f"installs site {view_text(view, names)}"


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
