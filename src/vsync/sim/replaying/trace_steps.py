"""Turns a trace into the numbered steps of its run, described in sentences.

If the trace has moves, they are made again while a `Narrator` watches the packets and the protocol steps.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import Any, Final

import attrs

from vsync.check.narration import Names, sentence_of, view_text, words_for
from vsync.check.narration.steps import Told, ToldStep, seconds_text
from vsync.check.show.captions import sentences_in, with_packets_told
from vsync.check.show.flushes import flushes_in
from vsync.check.show.mechanism import Inside, Mechanism, Move
from vsync.check.show.model import Model
from vsync.check.show.naming import MessageNames, given_names, names_in
from vsync.check.show.parts.groups import ByGroup
from vsync.check.show.parts.outline import Outline
from vsync.check.show.selection import as_it_ends, is_in_line_order, stops_in
from vsync.check.show.steps import Sending
from vsync.messages import ProcessMessage
from vsync.sim.environment import moves
from vsync.sim.replaying.comparison import NumberedLine
from vsync.sim.replaying.move_words import describe_step
from vsync.sim.replaying.narrator import Narrator
from vsync.sim.replaying.replay import Replay, Step
from vsync.sim.world import SITES, Line
from vsync.site import Site
from vsync.site.arrivals import Arrivals
from vsync.traces.format import SETUP_MOVES, Crashed, Moved, Stepped, TraceReader
from vsync.traces.record import Record
from vsync.types import MessageId

_EVIDENT: Final = (
    moves.Arrive, moves.ArriveDatagram, moves.Multicast, moves.StartProcess, moves.JoinGroup, moves.Suspect,
    moves.CrashSite, moves.CrashProcess,
)  # fmt: skip
"""The moves that need no sentence of their own, if they have any effect."""


class TraceSteps:
    """The steps of a trace. Iterate over it once. That raises `NoMoves` if the trace has none.

    A scenario's trace may say how many moves only set the scene. One step stands for those, unless ``with_setup``.

    Attributes:
        replay: The replay that makes the moves.
        names: What the steps call processes, groups and messages.
    """

    def __init__(self, reader: TraceReader, *, with_setup: bool = False, with_addresses: bool = False) -> None:
        self._reader, self._with_addresses = reader, with_addresses
        self.replay = Replay(reader, on_line=self._observe)
        self._given = Names(given_names(reader.header))
        self._named = self._given  # as they are called without addresses
        self.names = Names() if with_addresses else self._named
        self._messages = MessageNames(self._given)
        self._narrator = Narrator(self.replay.world, self.names.of, self._text_of)
        setup = reader.header.configuration.get(SETUP_MOVES)
        self._setup_moves, self._with_setup = setup if isinstance(setup, int) else 0, with_setup
        self._arrivals = Arrivals()
        self._contents: dict[MessageId, str] = {}
        self._views: dict[str, Any] = {}  # the latest of each group
        self._moves: list[tuple[Move, int | None]] = []  # of the steps that are shown, with their numbers
        self._insides: dict[str, Inside] = {}  # that have changed since the last of them

    def __iter__(self) -> Iterator[ToldStep]:
        for made in self.replay:
            step = self._step(made)
            yield self._noted(step)
            if self.replay.moves == self._setup_moves and step.is_hidden:
                views = [f"{view_text(v, self.names)} of {self.names.of_group(g)}" for g, v in self._views.items()]
                yield self._noted(
                    ToldStep(number=0, sentences=(Told(f"At the start: {'; '.join(views) or 'no group'}"),))
                )

    def mechanism(self) -> Mechanism:
        """Return the packets and the states of the sites, once all steps have been made."""
        entries = [*self._narrator.mechanism.entries, *(packet for _, packet in self._narrator.in_flight())]
        return Mechanism(entries=entries, moves=[m for m, _ in self._moves], numbers=[n for _, n in self._moves])

    def sites_in(self, step: ToldStep) -> list[Site]:
        """Return the running sites that have taken part in the latest step; none if the replay has left the trace."""
        if not step.source or self.replay.first_different or self.replay.first_skipped or self.replay.failed:
            return []
        actors = {f"{line.get('process') or line.get('site')}." for _, line in step.source.recorded}
        sites = self.replay.world.sites.items()
        return [site for who, site in sites if any(actor.startswith(f"{who}.") for actor in actors)]

    def without_moves(self, lines: Sequence[NumberedLine], *, by_line: bool) -> Iterator[ToldStep]:
        """Yield the steps of a trace that has no moves, numbered as on a page that shows all groups.

        With ``by_line``, each line of the trace is yielded by itself, with the number of the step that contains it.
        """
        header, read = self._reader.header, [self._reader.event(*line) for line in lines]
        record = Record((each for each in read if each and not isinstance(each, Stepped | Moved)), dict(lines))
        self._named = names_in(header, Outline.of_record(record))
        self.names = self.names if self._with_addresses else self._named
        run = as_it_ends(record, header, marked=())
        group, *others = ByGroup(Outline.of_record(run)).names or [""]
        model = Model(
            run, run.events, group=None if others else group, flushes=flushes_in(read),
            in_line_order=is_in_line_order(header), names=self.names,
        )  # fmt: skip
        if not by_line:
            for number, step in enumerate(model.steps, 1):
                sentences = tuple(Told(str(each)) for each in sentences_in(step, model))
                place = f"line {step.events[0].line}" if step.events else ""
                yield ToldStep(number=number, sentences=sentences, place=place)
            return
        stops = {line for line in record.at_line if not isinstance(run.at_line.get(line), Crashed)}
        for line, fields in lines:
            events = self._events_in([(line, fields)], stops).values()
            # `--until crash` finds whatever such a trace calls a crash.
            sentences = tuple(attrs.evolve(each, is_crash=fields["event"] == "crash") for each in events)
            yield ToldStep(
                number=model.step_of[line] + 1 if line in model.step_of else None, sentences=sentences, line=line
            )

    def _events_in(self, lines: Iterable[NumberedLine], stops: Collection[int]) -> dict[int, Told]:
        """Return a description of each event among ``lines``, by line number.

        A trace records every end of a process as a crash. ``stops`` has the lines at which that end was an orderly
        stop.
        """
        found: dict[int, Told] = {}
        for number, line in lines:
            if "event" not in line:
                continue
            told = line | {"is_orderly": number in stops}
            has_text = line["event"] == "multicast" and "payload" in line
            body = f": {line['payload']!r}" if has_text and str(line.get("message")) not in self._given.known else ""
            sentence = sentence_of(told, self.names)
            wordings: tuple[str, ...] = f"{sentence_of(told, self._given)}{body}", str(sentence_of(line))
            wordings += (f"{sentence_of(told, self._named)}{body}", f"{sentence_of(told)}{body}")
            if line["event"] == "crash" and any(wordings[0] in each.wordings[:1] for each in found.values()):
                continue  # a site that has the name of its process
            fails = line["event"] == "crash" and number not in stops
            found[number] = Told(f"{sentence}{body}", sentence.subjects[0], wordings, number, is_crash=fails)
        return found

    def _step(self, made: Step) -> ToldStep:
        self._learn_names(made.recorded)
        events = self._events_in(made.recorded, {*stops_in([(made.line, made.fields), *made.recorded])})
        # The events are shown as they were recorded, even if this version makes others.
        entries, first = self._narrator.mechanism.entries, self._narrator.move_began
        lines = (number for number, line in made.recorded if "event" in line)
        entries[first:] = [*(next(lines, None) if isinstance(each, int) else each for each in entries[first:]), *lines]
        sent = [*map(Sending, self._narrator.move_ended())]
        multicast = {
            self.names.of(line.get("message")) for _, line in made.recorded if line.get("event") == "multicast"
        }
        items = [events.get(each) if isinstance(each, int) else each for each in entries[first:]]
        told = with_packets_told([*filter(None, items), *sent], multicast)
        sentences = [each if isinstance(each, Told) else Told(each) for each in told]
        if not (isinstance(made.move, _EVIDENT) and any(items)):
            sentences.insert(0, Told(self.names.substituted(describe_step(made))))
        is_faulty = bool(made.error or (made.difference and self.replay.is_strict))
        return ToldStep(
            number=max(0, self.replay.moves - self._setup_moves),
            sentences=tuple(sentences),
            words=self._words(made),
            at_ms=made.at_ms,
            time=seconds_text(made.at_ms),
            line=made.line,
            place=f"line {made.line}",
            is_hidden=self.replay.moves <= self._setup_moves and not (self._with_setup or is_faulty),
            source=made,
        )

    def _noted(self, step: ToldStep) -> ToldStep:
        """Record the latest move for the picture of the run, unless ``step`` is hidden, and return ``step``.

        The changes of the sites' states during hidden steps are added to the next step that is shown.
        """
        move = self._narrator.mechanism.moves[-1]
        self._insides |= move.insides
        if not step.is_hidden:
            self._moves.append((attrs.evolve(move, caption=step.caption, insides=self._insides), step.number))
            self._insides = {}
        return step

    def _words(self, made: Step) -> str:
        words = self._given.substituted(describe_step(made))
        packets = [words_for(packet, self._given, self._contents) for packet in self._arrivals.taken()]
        for site in self.replay.world.sites.values():  # this move may have started one
            self._arrivals.watch(site)
        return f"{words}: {'; '.join(packets)}" if packets else words

    def _observe(self, line: Line) -> None:
        if "event" in line:
            self._narrator.event(0)  # its line is known when the move has ended
        elif "action" in line:
            self._narrator.action(line)

    def _text_of(self, message: ProcessMessage) -> str:
        self._messages.learn(str(message.id), message.payload.only)
        return self.names.of(message.id)

    def _learn_names(self, lines: Iterable[NumberedLine]) -> None:
        for site in self.replay.world.sites.values():
            self._given.known |= {str(group.address): group.name for group in site.all_groups()}
        for _, line in lines:
            match line:
                case {"event": "multicast", "message": str(message), "payload": text}:
                    self._messages.learn(message, text)
                case {"event": "install", "group": str(group), "view": {"id": int(number)} as view} if group != SITES:
                    if group not in self._views or number > self._views[group]["id"]:
                        self._views[group] = view
