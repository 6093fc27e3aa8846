"""Tells the steps of a trace: each move of the simulator, the packets that it brings, and the events that follow."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import chain
from typing import Any, Final, assert_never

from rich.text import Text

from vsync.check.narration import Names, sentence_of, view_text, words_for
from vsync.cli.layout import counted
from vsync.cli.simulation.replay_steps import ActionFormatter, ToldEvent, ToldStep, shown
from vsync.node.site.arrivals import Arrivals
from vsync.sim.environment import moves
from vsync.sim.environment.moves import Move
from vsync.sim.replaying.comparison import NumberedLine
from vsync.sim.replaying.replay import NoMoves, Replay, Step
from vsync.sim.world import ENVIRONMENT_ACTIONS, SITES, Line
from vsync.traces.format import NAMES, SETUP_MOVES, Header, TraceReader
from vsync.types import MessageId

NAME_CHARACTERS_MAX: Final = 24
"""A simulated message is called by its text, such as m1, if that is no longer than this."""


class TraceTeller:
    """Runs the replay of a trace, and tells its steps.

    A scenario's trace may name its processes, and say how many moves only set the scene. Those are left out, unless
    ``with_internal`` asks for them.
    """

    def __init__(self, replay: Replay, reader: TraceReader, actions: ActionFormatter, *, with_internal: bool) -> None:
        self._replay = replay
        self._reader = reader
        self._actions = actions
        self._aliases = _names_in(reader.header)
        self._names = Names(dict(self._aliases))
        setup = reader.header.configuration.get(SETUP_MOVES)
        self._setup_moves = setup if isinstance(setup, int) and not with_internal else 0
        self._arrivals = Arrivals()
        self._contents: dict[MessageId, str] = {}
        self._message_names: set[str] = set()
        self._views: dict[str, Any] = {}  # the latest of each group
        self._number = 0

    def steps(self) -> Iterator[ToldStep]:
        """Make the moves of the trace, and yield them in words.

        Raises:
            NoMoves: The trace has none. A step for each of its events has then been yielded.
        """
        try:
            yield from self._moves()
        except NoMoves as error:
            yield from self._lines(chain([error.first] if error.first else [], self._reader.objects()))
            raise

    def _moves(self) -> Iterator[ToldStep]:
        for step in self._replay:
            introduction = self._introduction() if self._replay.moves == self._setup_moves + 1 else ()
            is_faulty = bool(step.error or (step.difference and self._replay.is_strict))
            is_setup = self._replay.moves <= self._setup_moves and not is_faulty
            self._number += not is_setup
            self._learn_names(step.recorded)
            yield ToldStep(
                number=self._number,
                at_ms=step.at_ms,
                heading=self._heading(step),
                place=f"line {step.line}",
                events=tuple(self._events(step.recorded, is_crash=_is_crash(step))),
                details=(*self._actions.texts(step.recorded), *self._notes(step)),
                introduction=introduction,
                is_hidden=is_setup,
                source=step,
            )

    def _lines(self, lines: Iterable[NumberedLine]) -> Iterator[ToldStep]:
        for line in lines:
            events = tuple(self._events([line], is_crash=True))
            details = tuple(self._actions.texts([line]))
            if events or details:
                yield ToldStep(number=line[0], place=f"line {line[0]}", events=events, details=details)

    def _heading(self, step: Step) -> str:
        heading = self._names.substituted(describe_step(step))
        packets = [str(words_for(packet, self._names, self._contents)) for packet in self._arrivals.taken()]
        for site in self._replay.world.sites.values():  # this move may have started one
            self._arrivals.watch(site)
        return f"{heading}: {'; '.join(packets)}" if packets else heading

    def _learn_names(self, lines: Iterable[NumberedLine]) -> None:
        for site in self._replay.world.sites.values():
            self._names.known |= {str(group.address): group.name for group in site.all_groups()}
        for _, line in lines:
            match line:
                case {"event": "multicast", "message": str(message), "payload": str(text)}:
                    if 0 < len(text) <= NAME_CHARACTERS_MAX and text not in self._message_names:
                        self._message_names.add(text)
                        self._names.known[message] = text
                case {"event": "install", "group": str(group), "view": {"id": int(number)} as view} if group != SITES:
                    if group not in self._views or number > self._views[group]["id"]:
                        self._views[group] = view

    def _events(self, lines: Iterable[NumberedLine], *, is_crash: bool) -> Iterator[ToldEvent]:
        said: set[str] = set()
        for number, line in lines:
            if "event" not in line:
                continue
            sentence = sentence_of(line | {"is_orderly": not is_crash}, self._names)
            text = str(sentence)
            if line["event"] == "multicast" and "payload" in line and str(line.get("message")) not in self._names.known:
                text += f": {line['payload']!r}"
            if line["event"] == "crash" and text in said:
                continue  # a site that has the name of its process
            said.add(text)
            yield ToldEvent(
                process=sentence.subjects[0],
                text=text,
                line=number,
                other_wordings=(str(sentence_of(line)),),
                is_crash=is_crash and line["event"] == "crash",
            )

    def _notes(self, step: Step) -> Iterator[Text]:
        if step.skipped:
            yield Text(f"      ! skipped in the replay: {step.skipped}", style="yellow")
        elif step.error:
            yield Text(f"      ! the replay fails: {step.error}", style="bold red")
        elif step.difference and self._replay.is_strict:  # another version departs only where an event differs
            yield Text(f"      ! the replay first differs at line {step.difference.line}", style="yellow")

    def _introduction(self) -> tuple[str, ...]:
        """Return what a reader must know before the first step."""
        if not self._aliases:
            lines = ["2.1 is site 2 in its first incarnation, and 2.1.1 is the first process at that site."]
        elif self._actions.is_on:
            addresses = ", ".join(f"{address} is {name}" for address, name in self._aliases.items())
            lines = [f"Actions use addresses: {addresses}."]
        else:
            lines = []
        lines.append("A site view lists the sites that are up. The view of a group lists the processes that are in it.")
        if self._setup_moves:
            views = [f"{view_text(v, self._names)} of {self._names.of_group(g)}" for g, v in self._views.items()]
            lines.append(f"At the start: {'; '.join(views) or 'no group'}.")
            lines.append(f"--internal also shows the {counted(self._setup_moves, 'move')} of the setup.")
        return tuple(lines)


def _names_in(header: Header) -> dict[str, str]:
    names = header.configuration.get(NAMES)
    return {address: str(name) for address, name in names.items()} if isinstance(names, dict) else {}


def _is_crash(step: Step) -> bool:
    """Return whether a step ends a site or a process by force. Otherwise one that ends has shut down by itself."""
    lines: list[Line] = [line for _, line in step.recorded]
    is_planned = any(line.get("action") in ENVIRONMENT_ACTIONS for line in lines)  # by an earlier move
    return is_planned or str(step.fields["move"]) in ("crash_site", "crash_process")


def describe_step(step: Step) -> str:
    """Describe the move of a step, even if only another version can make it."""
    if step.move is not None:
        return describe_move(step.move)
    match step.fields:
        case {"move": "multicast", "process": process, "payload": payload}:
            return f"Process {process} multicasts {payload!r}"
        case {"move": "leave_group", "process": process}:
            return f"Process {process} leaves the group"
    fields = {name: value for name, value in step.fields.items() if name not in ("move", "at_ms")}
    return f"Unknown move {step.fields['move']} {shown(fields)}"


def describe_move(move: Move) -> str:
    """Describe a move in one sentence."""
    match move:
        case moves.Bootstrap():
            return f"The system starts with the sites {_names(move.sites)}"
        case moves.StartInitialSite():
            return f"Site {move.site} starts, one of the initial sites {_names(move.sites)}"
        case moves.Arrive():
            return f"A packet from {move.source} arrives at {move.destination}"
        case moves.Delay():
            return f"Packets from {move.source} to {move.destination} are delayed by {move.delay_ms} ms"
        case moves.ArriveDatagram():
            return f"Datagram {move.datagram} from {move.source} arrives at {move.destination}"
        case moves.LoseDatagram():
            return f"Datagram {move.datagram} from {move.source} to {move.destination} is lost"
        case moves.DuplicateDatagram():
            return f"Datagram {move.datagram} from {move.source} to {move.destination} is duplicated"
        case moves.DamageDatagram():
            return f"Datagram {move.datagram} from {move.source} to {move.destination} is corrupted"
        case moves.Cut():
            return f"The channel from {move.source} to {move.destination} is cut"
        case moves.Heal():
            return f"The channel from {move.source} to {move.destination} is healed"
        case moves.Clog():
            extra = f"{move.delay_ms} ms of extra latency"
            return f"The channel from {move.source} to {move.destination} has {extra} for {move.lasts_ms} ms"
        case moves.Pause():
            return f"Site {move.site} is paused"
        case moves.Resume():
            return f"Site {move.site} resumes"
        case moves.Overload():
            return f"Site {move.site} is overloaded for {move.lasts_ms} ms: it takes one step every {move.step_ms} ms"
        case moves.Fire():
            return f"The timer {move.timer} of {move.owner} fires"
        case moves.StartProcess():
            return f"Process {move.process} starts"
        case moves.StartSite():
            return f"Site {move.site} starts and asks {_names(move.contacts)} to admit it"
        case moves.CreateGroup():
            return f"Process {move.process} creates the group {move.name!r}"
        case moves.JoinGroup():
            return f"Process {move.process} asks to join the group {move.name!r}"
        case moves.AddMember():
            return f"Process {move.process} adds process {move.other} to the group {move.group}"
        case moves.KillGroup():
            return f"Process {move.process} kills the group {move.group}"
        case moves.ConfigureGroup():
            return f"Process {move.process} configures the group {move.group}: {move.key} = {move.value!r}"
        case moves.Multicast():
            how = f"{move.kind.upper()}{', more follow' if move.more else ''}"
            return f"Process {move.process} multicasts {move.payload!r} to {_names(move.to)} ({how})"
        case moves.CallFlush():
            return f"Process {move.process} calls flush (ticket {move.ticket})"
        case moves.CallWrongly():
            return f"Process {move.process} makes an invalid call: {move.call}"
        case moves.ArriveBlock():
            return f"A block of the state of {move.group} arrives at process {move.process}, over a bulk channel"
        case moves.BreakBulk():
            lost = "the remaining blocks are" if move.kept else "all blocks are"
            return f"The bulk channel with the state of {move.group} to process {move.process} breaks: {lost} lost"
        case moves.LeaveGroup():
            return f"Process {move.process} leaves the group {move.group}"
        case moves.CrashProcess():
            return f"Process {move.process} crashes"
        case moves.CrashSite():
            lost = "; ".join(_lost(packets, to) for to, packets in move.lost)
            return f"Site {move.site} crashes{f': {lost}' if lost else ''}"
        case moves.CrashDuring():
            return f"Site {move.site} will crash in its next step, after {counted(move.effects, 'effect')}"
        case moves.Suspect():
            return f"Site {move.site} suspects site {move.suspected}"
        case moves.Trust():
            return f"Site {move.site} trusts site {move.suspected} again"
        case _:
            assert_never(move)


def _lost(packets: int, to: object) -> str:
    return f"the last packet to {to} is lost" if packets == 1 else f"the last {packets} packets to {to} are lost"


def _names(values: Iterable[object]) -> str:
    return ", ".join(str(value) for value in values) or "nobody"
