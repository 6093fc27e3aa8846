"""Runs the application on one journal, stops it where `--until` says, and reports how the replay went."""

import argparse
import contextlib
import linecache
import reprlib
import sys
import traceback
from collections.abc import Callable, Iterator
from types import FrameType, FunctionType
from typing import Any

import attrs
from rich.text import Text

from vsync.check.narration.steps import ToldStep
from vsync.cli.simulation.journal_contents import Contents
from vsync.cli.simulation.journal_replicas import ReplayedReplicas
from vsync.cli.simulation.journal_states import JoinedStates, has_own_repr
from vsync.cli.simulation.journal_stops import Debugger, LineWatch, ReadWatch, is_quit
from vsync.cli.simulation.journal_targets import JournalTarget
from vsync.cli.simulation.replay_navigation import narrowed
from vsync.cli.simulation.replay_steps import text_of
from vsync.cli.terminal import Terminal
from vsync.files.own_source import is_application
from vsync.node.client.journal_format import Entry
from vsync.node.running import Main
from vsync.node.values.events import OWN
from vsync.testing.failures import summary_of, with_own_frames
from vsync.testing.journal_steps import Detail, JournalTeller, recorded_steps
from vsync.testing.journals import Diverged, JournalReplay
from vsync.testing.players.made_calls import MadeCall, Place, application_frames
from vsync.testing.players.reader import Observer, Reader
from vsync.testing.processes.exceptions import task_errors
from vsync.traces.format import Failure


def step_as_json(step: ToldStep) -> dict[str, Any]:
    return {"seconds": step.source.seconds, "words": step.words, "place": step.place or None}


def is_selected(step: ToldStep, only: list[str] | None) -> bool:
    """Return whether `--only` lets this step be shown. A fault is always shown."""
    return not step.events or not next(narrowed([step], only)).is_hidden


def detail_of(arguments: argparse.Namespace) -> Detail:
    are_searched = bool(arguments.only or arguments.until)
    return Detail(arguments.bodies, arguments.internal, arguments.addresses, are_searched=are_searched)


def steps_in(contents: Contents, arguments: argparse.Namespace) -> Iterator[ToldStep]:
    return recorded_steps(Reader(contents.path, compares=False), detail_of(arguments))


class JournalRun(Observer):
    """The replay of one journal.

    Attributes:
        has_quit: Whether the user has left the debugger.
        doubt: After `report`, why there is no verdict, if the journal's release may be the cause of what went wrong.
    """

    def __init__(
        self,
        main: Main[Any],
        contents: Contents,
        until: LineWatch | JournalTarget | None,
        replicas: ReplayedReplicas | None,
        show: Callable[[ToldStep], None],
        arguments: argparse.Namespace,
        terminal: Terminal,
    ) -> None:
        self.has_quit = False
        self.doubt: str | None = None
        self._line = until if isinstance(until, LineWatch) else None
        self._target = until if isinstance(until, JournalTarget) else None
        self._reads = ReadWatch(self._stop_at_event, main.__module__)
        self._states = JoinedStates()
        self._show_step, self._replicas = show, replicas
        self._is_told = bool(arguments.step or arguments.page or self._target or replicas)
        if replicas:
            main = replicas.watched(main, contents, lambda: self._replay.player.is_over)
        self._clean_up = contextlib.ExitStack()
        self._contents, self._arguments, self._terminal = contents, arguments, terminal
        self._replay = replay = JournalReplay(main, contents.path)
        self._teller = JournalTeller(replay.reader, self._show, detail_of(arguments))
        self._steps: list[ToldStep] = []
        self._call: MadeCall | None = None  # the latest
        self._stop: ToldStep | None = None
        self._output_error: OSError | None = None
        replay.reader.observer = self

    def report(self, saved: Failure | None) -> dict[str, Any]:
        """Run the application, show the result, and return its fields for `--json`.

        `saved` is the failure that a search has saved beside the journal, if it has.
        """
        failure: BaseException | None = None
        try:
            with self._clean_up:
                if self._line or self._target:
                    self._clean_up.enter_context(self._states.watching())
                if self._line:
                    self._clean_up.enter_context(self._line.watching(self._stop_at_line))
                if self._target:
                    self._target.begin_journal(steps_in(self._contents, self._arguments))
                    self._clean_up.enter_context(self._reads.watching())
                self._replay.run()
        except SystemExit as end:  # that of the application must not end this command
            failure = end if end.code else None
        except task_errors() as error:
            failure = error
        if not self._stop and (unread := self._reads.unread_target()):
            self._stop = unread
            self._print(text_of(unread), Text("The application never reads this event."))
        if self._output_error:
            raise self._output_error
        if failure and is_quit(failure):
            failure, self.has_quit = None, True
        result = self._conclude(failure)
        if result in ("differs", "failed"):
            self.doubt = self._doubt_about(failure, saved)
        if self.doubt:
            self._terminal.show(Text(f"No verdict: {self.doubt}.", "yellow"))
        fields: dict[str, Any] = {"result": result, "difference": None, "failure": failure and repr(failure)}
        if result in ("differs", "failed") and (difference := self._replay.reader.difference):
            expected, came = difference.texts()
            place = difference.actual and difference.actual.place and str(difference.actual.place)
            fields["difference"] = {"seconds": difference.seconds, "expected": expected, "came": came, "place": place}
        departure = None if result == "stopped" else self._departure()
        fields["departure"] = departure and step_as_json(self._teller.step(*departure))
        fields["stop"] = self._stop and step_as_json(self._stop)
        return fields | ({"steps": [*map(step_as_json, self._steps)]} if self._arguments.step else {})

    def call_made(self, call: MadeCall) -> None:
        self._call = call
        if self._is_told:
            self._teller.call_made(call)

    def call_returned(self, caller: str, number: int, error: str, seconds: float, place: Place | None) -> None:
        if self._is_told:
            self._teller.call_returned(caller, number, error, seconds, place)

    def notice_read(self, entry: Entry) -> None:
        if self._is_told:
            self._teller.notice_read(entry)

    def journal_ended(self) -> None:
        if not self._target or not self._target.is_end_of(self._contents):
            return
        self._stop = self._teller.step(self._contents.seconds, "is at the end of its journal")
        self._print(text_of(self._stop))
        self._stop_between_steps("the next journal")
        self._replay.stop()

    def _stop_between_steps(self, next_stop: str) -> None:
        """Stop while no code of the application runs. The debugger opens in its oldest task, which is `main`."""
        self._print_replicas()
        if self._replay.has_returned:
            self._print(Text("main has returned."))
        tasks = self._replay.player.waiting_tasks()
        for frames in tasks:
            self._print(Text(f"The task of {frames[-1].f_code.co_name} waits at:"), *_frames_with_variables(frames))
        if tasks and self._is_at_a_terminal():
            self._debugger(tasks[0][0], next_stop).open_in_waiting(tasks[0])
        else:
            self._replay.stop()

    def _print_replicas(self) -> None:
        self._print(*self._states.lines(are_whole=self._arguments.bodies))

    def _show(self, step: ToldStep) -> None:
        if self._terminal.json and step.words and is_selected(step, self._arguments.only):
            self._steps.append(step)
        with self._printing():
            self._show_step(step)
        if self._target and not self._replay.player.is_over:
            self._stop_if_target(step, self._target)

    def _print(self, *lines: Text) -> None:
        with self._printing():
            self._terminal.show(*lines)

    @contextlib.contextmanager
    def _printing(self) -> Iterator[None]:
        """Enclose output that is printed from inside the replayed application, and stop the replay if the output fails.

        Otherwise the application would get the error of a closed pipe as if its own call had failed.
        """
        try:
            yield
        except OSError as error:
            self._output_error = error
            self._replay.stop()

    # -- Stopping -------------------------------------------------------------------------------

    def _stop_if_target(self, step: ToldStep, target: JournalTarget) -> None:
        began = self._contents.began if self._contents.is_simulated else None
        is_target = target.is_at(step, (began or 0) + step.source.seconds)
        if step.source.is_delivery or step.source.view[1]:
            self._reads.delivered(step, is_target=is_target)
        elif is_target and step.source.is_call and self._call:
            self._stop_at(self._call)
        elif is_target and step.place:  # a call returns to this line
            self._stop_at_return(step)
        elif is_target:
            self._stop_at_event(step, None)

    def _stop_at_event(self, step: ToldStep, frame: FrameType | None) -> None:
        if self._replay.player.is_over:
            return
        place = str(Place(frame.f_code.co_filename, frame.f_lineno)) if frame else ""
        self._stop = attrs.evolve(step, place=place)
        self._print(text_of(self._stop))
        if frame is None:
            self._stop_between_steps("the next such event")
        elif debugger := self._debugger_in(list(application_frames()), "the next such event"):
            debugger.open_at(frame)

    def _stop_at(self, call: MadeCall) -> None:
        self._stop = self._teller.step(call.seconds, f"{call.verb} {call.text()}", call.place, call.spawn)
        frames = list(application_frames()) or self._replay.player.waiting_frames()
        if not self._arguments.step or not self._arguments.bodies:  # else this line has just been shown
            self._print(text_of(self._stop))
        if debugger := self._debugger_in(frames, "the next such call"):
            debugger.set_trace()

    def _stop_at_return(self, step: ToldStep) -> None:
        self._stop = step
        if not self._arguments.step:  # else this line has just been shown
            self._print(text_of(step))
        if debugger := self._debugger_in(list(application_frames()), "the next such return"):
            debugger.set_trace()

    def _stop_at_line(self, frame: FrameType) -> None:
        if self._replay.player.is_over:  # the line runs only because the replay cancels the application
            return
        place = Place(frame.f_code.co_filename, frame.f_lineno)
        self._stop = self._teller.step(self._replay.player.seconds, "reaches the line", place)
        self._print(text_of(self._stop))
        if debugger := self._debugger_in(list(application_frames()), "the next time that this line runs"):
            debugger.break_at(frame)

    def _debugger_in(self, frames: list[FrameType], next_stop: str) -> Debugger | None:
        """Return a debugger for the innermost frame. Without a terminal, show the frames and end the replay instead."""
        self._print_replicas()
        if not frames or not self._is_at_a_terminal():
            if frames:
                self._print(Text("On a terminal, the debugger pdb would open here.", "dim"))
            self._print(*_frames_with_variables(frames))
            self._replay.stop()
            return None
        return self._debugger(frames[0], next_stop)

    def _is_at_a_terminal(self) -> bool:
        return sys.stdin.isatty() and not self._terminal.json

    def _debugger(self, frame: FrameType, next_stop: str) -> Debugger:
        self._print(Text(f"This is pdb: p NAME prints a variable, c continues to {next_stop}, q quits."))
        debugger = Debugger(frame, self._quit, lambda: self._replay.player.is_over)
        if self._line:  # all debuggers share their breakpoints, so the next journal would have this one twice
            self._clean_up.callback(debugger.clear_all_breaks)
        return debugger

    def _quit(self) -> None:
        self.has_quit = True
        self._replay.stop()

    # -- The result -----------------------------------------------------------------------------

    def _conclude(self, failure: BaseException | None) -> str:
        replay, contents, show = self._replay, self._contents, self._terminal.show
        if self.has_quit or replay.is_stopped:
            if replay.reader.difference:
                show(Text(f"A call has differed before this stop: {replay.difference_text()}.", "yellow"))
            show(Text("Stopped."))
            return "stopped"
        if departure := self._departure():
            seconds, words, timer = departure
            show(Text(f"The replay first departs from the journal at {contents.time_of(seconds)}: {words}.", "yellow"))
            show(*_source_of(timer) if timer else ())
        if difference := replay.reader.difference:
            expected, actual = difference.texts()
            if expected.startswith(OWN):
                what = "a request that one of the tools sent for your code"
                if difference.expected and difference.expected.is_barrier:  # a local read leaves nothing else
                    what = "a call that reads or changes replicated data, such as get or put"
                expected = f"{expected}, {what}" if self._arguments.internal else what
            place = difference.actual and difference.actual.place
            show(Text(f"The first call that differs is at {contents.time_of(difference.seconds)}:", "bold red"))
            show(Text(f"  in the journal: {expected}"), Text(f"  in the replay:  {actual}"))
            show(*_source_of(place) if place else ())
        if isinstance(failure, Diverged):
            show(Text(f"The replay cannot continue: {failure}.", "bold red"))
        elif failure:
            is_as_recorded = not difference and replay.player.departure is None
            how = ", after the same calls as in the recorded run" if is_as_recorded else ""
            show(Text(f"The application raises an exception{how}:", "bold red"), Text(_traceback_of(failure)))
        # Changed code may take other steps with the same calls. So may another release, and give another result.
        has_differed = bool(difference or failure) or bool(replay.other_release and replay.has_departed)
        if difference or replay.player.departure is not None:
            show(*self._causes(has_differed=has_differed))
        if failure and not isinstance(failure, Diverged):
            return "failed"
        if has_differed:
            return "differs"
        returned = " main has returned." if replay.has_returned else ""
        if replay.has_returned and self._arguments.bodies:
            returned = f" main has returned {_short(replay.result)}."
        if replay.player.departure is not None:
            show(Text(f"No call differs from the journal.{returned}", "green"))
            return "equivalent"
        show(Text(f"Replayed exactly: the application made every call as recorded.{returned}", "green"))
        return "exact"

    def _doubt_about(self, failure: BaseException | None, saved: Failure | None) -> str | None:
        """Return why a failed or differing replay has no verdict, or None if it has one.

        If another release of vsync wrote the journal, that release may be the cause of a difference or of a new error.
        Only a replay with that release can show whether the application is to blame.
        """
        replay = self._replay
        if not replay.other_release:
            return None
        if failure and not replay.has_departed:
            if replay.is_recorded(failure) or (saved and saved.error == summary_of(failure)):
                return None
            what = f"raises an error that is not in {replay.path}"
        else:
            what = f"departs from {replay.path}"
        return f"the replay {what}, which vsync {replay.other_release} has written: replay it with that release"

    def _departure(self) -> tuple[float, str, Place | None] | None:
        """Return when, how and where the replay has departed from the run, if that was before any call differed."""
        player, difference = self._replay.player, self._replay.reader.difference
        if player.departure is None:
            return None
        if player.other_timer:
            return player.departure, *player.other_timer
        if difference and difference.seconds <= player.departure:
            return None
        return player.departure, "the application's tasks and timers do not run as recorded", None

    def _causes(self, *, has_differed: bool) -> Iterator[Text]:
        """Say why the replay is not exact."""
        opened, player = self._replay.opened, self._replay.player
        if player.disturbance is not None:
            time = self._contents.time_of(player.disturbance)
            yield Text(f"At {time}, something that journals lack woke the application, such as a thread or a signal.")
        if self._replay.reader.is_foreign and not has_differed:
            yield Text(f"The code has changed, or vsync {opened.release} on Python {opened.python} took other steps.")
        elif advice := self._replay.advice_on_versions():
            yield Text(advice)
        elif player.disturbance is None:
            yield Text("The code has changed, or it depends on what journals lack, such as random numbers or files.")


def _source_of(place: Place) -> Iterator[Text]:
    yield Text(f"  {place}", "cyan")
    if source := linecache.getline(place.file, place.line).strip():
        yield Text(f"    {source}")


def _frames_with_variables(frames: list[FrameType]) -> Iterator[Text]:
    """Yield the lines through which the application came to a call, each with the variables that are plain data."""
    for frame in reversed(frames):
        yield from _source_of(Place(frame.f_code.co_filename, frame.f_lineno))
        for name, value in frame.f_locals.items():
            if has_own_repr(value):
                yield Text(f"      {name} = {_short(value)}", "dim")
            elif _is_replica(value):
                yield Text(f"      vars({name}) = {_short(vars(value))}", "dim")


def _is_replica(value: object) -> bool:
    """Return whether a value looks like replicated data: an object whose `save` or `update` is application code."""
    methods = (getattr(type(value), name, None) for name in ("save", "update"))
    files = [each.__code__.co_filename for each in methods if isinstance(each, FunctionType)]
    return any(map(is_application, files)) and hasattr(value, "__dict__")


def _short(value: object) -> str:
    shortener = reprlib.Repr()
    shortener.maxstring = shortener.maxother = 100
    return shortener.repr(value)


def _traceback_of(error: BaseException) -> str:
    """Return the traceback without the frames of vsync that lead up to the application's."""
    while isinstance(error, BaseExceptionGroup) and len(error.exceptions) == 1:
        error = error.exceptions[0]
    return "".join(traceback.format_exception(with_own_frames(error))).rstrip()
