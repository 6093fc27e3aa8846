"""`vsync replay` for journals: it runs the user's `main` on each (`vsync.testing.journals`), or says what they contain.

The application runs in this process and thread, with its standard input, so `breakpoint()` works. Time is virtual, and
no site is running, so nothing expires while the debugger waits.

JSON for journals: `file`, `result` (the worst of all) and `journals`, each with `file`, `node`, `address`, `processes`,
`groups`, `began`, `simulated`, `seconds`, `calls` and `end`. With `--main` it also has `result` ("exact", "equivalent",
"stopped", "differs" or "failed"), `difference` (null, or `seconds`, `expected`, `came` and `place`), `failure` (null,
or the exception), `departure` (null, or what differed before any call did) and `stop` (null, or where `--until`
stopped). With `--step` it has `steps`. A step, a departure and a stop have `seconds`, `words` and `place`.
"""

import argparse
import contextlib
import linecache
import reprlib
import sys
import traceback
from collections.abc import Callable, Iterable, Iterator
from itertools import count
from pathlib import Path
from types import FrameType
from typing import Any, Final

import attrs
from rich.text import Text

from vsync.check.narration.steps import ToldStep
from vsync.cli.layout import command, suggested
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.simulation.journal_contents import Contents, contents_of
from vsync.cli.simulation.journal_stops import Debugger, LineWatch, is_quit
from vsync.cli.simulation.replay_navigation import Target, narrowed
from vsync.cli.simulation.replay_page import draw_steps
from vsync.cli.simulation.replay_steps import text_of
from vsync.cli.simulation.user_main import imported_main
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.node.client.journal_format import Entry, head_of
from vsync.node.running import Main
from vsync.node.storage.append_file import as_part, uncompressed
from vsync.node.values.events import OWN
from vsync.testing.failed_runs import FAILURE_TRACE
from vsync.testing.failures import with_own_frames
from vsync.testing.journal_steps import Detail, JournalTeller, in_order, recorded_steps
from vsync.testing.journals import Diverged, JournalReplay
from vsync.testing.players.made_calls import MadeCall, Place, application_frames
from vsync.testing.players.reader import Observer, Reader
from vsync.traces.format import Failure, failure_of, open_trace

RESULTS: Final = ("exact", "stopped", "equivalent", "differs", "failed")
"""From the best to the worst."""
NOT_FOR_JOURNALS: Final = ("actions", "variables", "output")


def replay_journals(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Replay or describe the journals that the arguments name."""
    for option in NOT_FOR_JOURNALS:
        if getattr(arguments, option):
            raise InputError(f"--{option} does not apply to journals: leave it out, or replay the recordings")
    names = [arguments.file, *arguments.program]
    journals = sorted(map(contents_of, _journals_in(names)), key=lambda each: (each.node, each.began or 0))
    steps = _Steps(arguments, terminal)
    if not arguments.main:
        return _describe(journals, steps, arguments, terminal)
    reports: list[dict[str, Any]] = []
    # The steps of one journal are shown as they happen. Those of several are merged, so that a race can be seen.
    are_merged, kept = bool(journals[1:] or steps.failure) and not arguments.until, list[list[ToldStep]]()
    line = LineWatch.named_by(arguments.until or "")
    prints_to = sys.stderr if terminal.json else sys.stdout  # what the application prints is no part of the JSON
    for contents in journals:
        with contextlib.redirect_stdout(prints_to), imported_main(arguments.main) as main:
            kept.append([])
            run = _Run(main, contents, line, kept[-1].append if are_merged else steps.show, arguments, terminal)
            if reports:
                terminal.show(Text())
            terminal.show(*contents.heading())
            reports.append(contents.as_json() | run.report())
        if run.has_quit:
            break
    result = max((report["result"] for report in reports), key=RESULTS.index)
    is_wrong = result in ("differs", "failed")
    if arguments.until and not is_wrong and not any(report["stop"] for report in reports):
        raise InputError(line.why_not_reached() if line else _why_not_found(Target(arguments.until)))
    if are_merged:
        steps.show_merged(kept)
    steps.draw()
    if not (arguments.step or arguments.until):
        typed = command("vsync", "replay", *names, "--main", arguments.main)
        next_steps = {
            f"{typed} --step --bodies": "shows each call, and the line that made it",
            f"{typed} --until WORDS": "stops in your code at the call with these words",
        }
        terminal.show(Text(), suggested(next_steps, terminal.columns))
    fields = {"file": arguments.file, "result": result, "journals": reports}
    return Outcome(exit=Exit.VIOLATED if is_wrong else Exit.HOLDS, fields=fields)


class _Steps:
    """Prints and draws the steps. If the journals are those of a failing simulation, it also has that `failure`."""

    def __init__(self, arguments: argparse.Namespace, terminal: Terminal) -> None:
        self._arguments, self._terminal = arguments, terminal
        self._numbers, self._for_page = count(1), list[ToldStep]()
        self.failure: Failure | None = None
        if (trace := Path(arguments.file, FAILURE_TRACE)).is_file():
            with open_trace(trace) as reader:
                self.failure = failure_of(reader.header)

    def show(self, step: ToldStep) -> None:
        """Take the next step."""
        step = attrs.evolve(step, number=next(self._numbers))
        if not _is_selected(step, self._arguments.only):
            return
        if self._arguments.page:
            self._for_page.append(step)
        if self._arguments.step:
            self._terminal.show(text_of(step))

    def show_merged(self, journals: Iterable[Iterable[ToldStep]]) -> None:
        """Take the steps of all journals."""
        self._terminal.show(*[Text()] * self._arguments.step)
        for step in in_order(journals, self.failure.faults if self.failure else ()):
            self.show(step)

    def draw(self) -> None:
        """Write the page, if the user has asked for one."""
        if self._arguments.page:
            failure = self.failure
            verdict = f"The application fails. {failure.error}" if failure else "What the application did and saw."
            draw_steps(self._for_page, verdict, self._arguments, self._terminal, fails=bool(failure))


def _is_selected(step: ToldStep, only: list[str] | None) -> bool:
    """Return whether a step has the words of `--only`. A fault always has."""
    return not step.events or not next(narrowed([step], only)).is_hidden


def _detail(arguments: argparse.Namespace) -> Detail:
    return Detail(arguments.bodies, arguments.internal, arguments.addresses)


def _why_not_found(target: Target) -> str:
    if target.at_ms is not None:
        return f"no call is made at {target.words} or later: --step shows the times of the calls"
    if target.words == "crash":
        return "nothing crashes in these journals: each application ends by itself"
    return f"no call contains {target.words!r}: --step --bodies shows how calls are written"


def _journals_in(names: list[str]) -> list[Path]:
    """Return the named files, and the journals in and below the named folders. Further parts go with their first."""
    paths = []
    for path in map(Path, names):
        if not path.exists():
            raise InputError(f"{path} does not exist")
        found = sorted(filter(head_of, path.rglob("*") if path.is_dir() else [path]))
        if not found:
            problem = "has no journals" if path.is_dir() else "is not a journal"
            raise InputError(f"{path} {problem}: run the application with the setting journal, or leave out --main")
        paths += found
    whole = {uncompressed(path).resolve() for path in paths}

    def goes_with_first(path: Path) -> bool:
        first, part = as_part(uncompressed(path).name)
        return part > 1 and path.with_name(first).resolve() in whole

    return [*{path.resolve(): path for path in paths if not goes_with_first(path)}.values()]


def _describe(journals: list[Contents], steps: _Steps, arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Say what the journals contain. With `--step`, show their steps as one list, in the order of time."""
    if arguments.until:
        raise InputError("--until stops in your program, so name that too, as in --main app.py")
    reports: list[dict[str, Any]] = [each.as_json() | ({"steps": []} if arguments.step else {}) for each in journals]

    def steps_of(contents: Contents, report: dict[str, Any]) -> Iterator[ToldStep]:
        for step in recorded_steps(Reader(contents.path, compares=False), _detail(arguments)):
            if arguments.step and terminal.json and step.words and _is_selected(step, arguments.only):
                report["steps"].append(_as_json(step))
            yield step

    for contents in journals if not (steps.failure and arguments.step) else ():
        terminal.show(*contents.heading())
    if arguments.step or arguments.page:
        steps.show_merged(map(steps_of, journals, reports))
    steps.draw()
    typed = command("vsync", "replay", arguments.file, *arguments.program)
    fields = {"file": arguments.file, "result": None, "journals": reports}
    if steps.failure:
        next_steps = {f"{typed} --step --bodies --only KEY": "shows only the steps with a key or a name"}
        if steps.failure.main:
            next_steps[f"{typed} --step --bodies --main {command(steps.failure.main)}"] = "adds the line of each call"
        terminal.show(Text(), suggested(next_steps, terminal.columns))
        return Outcome(exit=Exit.VIOLATED, fields=fields | {"result": "failed"})
    next_steps = {f"{typed} --main app.py": "runs the main of your program on each journal"}
    if not arguments.step:
        next_steps[f"{typed} --step --bodies"] = "shows the recorded calls and events"
    terminal.show(Text(), Text("Nothing was replayed, because that needs your program.", "yellow"))
    terminal.show(suggested(next_steps, terminal.columns))
    return Outcome(exit=Exit.NOT_CHECKED, fields=fields, error="a journal is replayed with its program: add --main")


def _as_json(step: ToldStep) -> dict[str, Any]:
    return {"seconds": step.source.seconds, "words": step.words, "place": step.place or None}


# -- With the application -------------------------------------------------------------------------


class _Run(Observer):
    """The replay of one journal. It `has_quit` if the user has left the debugger."""

    def __init__(
        self,
        main: Main[Any],
        contents: Contents,
        line: LineWatch | None,
        show: Callable[[ToldStep], None],
        arguments: argparse.Namespace,
        terminal: Terminal,
    ) -> None:
        self.has_quit = False
        self._line, self._show_step = line, show
        self._clean_up = contextlib.ExitStack()
        self._contents, self._arguments, self._terminal = contents, arguments, terminal
        self._replay = replay = JournalReplay(main, contents.path)
        self._teller = JournalTeller(replay.reader, self._show, _detail(arguments))
        self._target = Target(arguments.until or "")
        self._steps: list[ToldStep] = []
        self._stop: ToldStep | None = None
        self._output_error: OSError | None = None
        replay.reader.observer = self

    def report(self) -> dict[str, Any]:
        """Run the application, show the result, and return its fields for `--json`."""
        failure: BaseException | None = None
        try:
            with self._clean_up:
                if self._line:
                    self._clean_up.enter_context(self._line.watching(self._stop_at_line))
                self._replay.run()
        except SystemExit as end:  # that of the application must not end this command
            failure = end if end.code else None
        except Exception as error:
            failure = error
        if self._output_error:
            raise self._output_error
        if failure and is_quit(failure):
            failure, self.has_quit = None, True
        result = self._conclude(failure)
        fields: dict[str, Any] = {"result": result, "difference": None, "failure": failure and repr(failure)}
        if result in ("differs", "failed") and (difference := self._replay.reader.difference):
            expected, came = difference.texts()
            place = difference.actual and difference.actual.place and str(difference.actual.place)
            fields["difference"] = {"seconds": difference.seconds, "expected": expected, "came": came, "place": place}
        departure = None if result == "stopped" else self._departure()
        fields["departure"] = departure and _as_json(self._teller.step(*departure))
        fields["stop"] = self._stop and _as_json(self._stop)
        return fields | ({"steps": [*map(_as_json, self._steps)]} if self._arguments.step else {})

    def call_made(self, call: MadeCall) -> None:
        if self._arguments.step or self._arguments.page:
            self._teller.call_made(call)
        if self._arguments.until and self._is_target(call):
            self._stop_at(call)

    def notice_read(self, entry: Entry) -> None:
        if self._arguments.step or self._arguments.page:
            self._teller.notice_read(entry)

    def journal_ended(self) -> None:
        if self._target.words != "crash" or self._contents.end == "closed":
            return
        self._stop = self._teller.step(self._contents.seconds, "is at the end of its journal")
        self._print(text_of(self._stop))
        if self._replay.has_returned:
            self._print(Text("main has returned."))
        for frames in self._replay.player.waiting_tasks():
            self._print(Text(f"The task of {frames[-1].f_code.co_name} waits at:"), *_frames_with_variables(frames))
        self._replay.stop()

    def _show(self, step: ToldStep) -> None:
        if self._terminal.json and step.words and _is_selected(step, self._arguments.only):
            self._steps.append(step)
        with self._printing():
            self._show_step(step)

    def _print(self, *lines: Text) -> None:
        with self._printing():
            self._terminal.show(*lines)

    @contextlib.contextmanager
    def _printing(self) -> Iterator[None]:
        """Print from inside the application, which must not get the error of a closed pipe as that of its call."""
        try:
            yield
        except OSError as error:
            self._output_error = error
            self._replay.stop()

    # -- Stopping -------------------------------------------------------------------------------

    def _is_target(self, call: MadeCall) -> bool:
        """Whether `--until` names this call: by its words, or by a time such as `1.5s` that has come."""
        if self._line or (call.is_internal and not self._arguments.internal):
            return False
        target = self._target
        if target.at_ms is not None:
            began = self._contents.began if self._contents.is_simulated else None
            return (began or 0) + call.seconds >= target.at_ms / 1000
        return target.is_in(call.text(characters_max=None))

    def _stop_at(self, call: MadeCall) -> None:
        self._stop = self._teller.step(call.seconds, f"{call.verb} {call.text()}", call.place, call.spawn)
        frames = list(application_frames()) or self._replay.player.waiting_frames()
        if not self._arguments.step or not self._arguments.bodies:  # else this line has just been shown
            self._print(text_of(self._stop))
        if debugger := self._debugger_in(frames, "the next such call"):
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
        if not frames or not sys.stdin.isatty() or self._terminal.json:
            self._print(*_frames_with_variables(frames))
            self._replay.stop()
            return None
        self._print(Text(f"This is pdb: p NAME prints a variable, c continues to {next_stop}, q quits."))
        debugger = Debugger(frames[0], self._quit, lambda: self._replay.player.is_over)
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
            show(Text("Stopped."))
            return "stopped"
        if departure := self._departure():
            seconds, words, timer = departure
            show(Text(f"The replay first departs from the journal at {contents.time_of(seconds)}: {words}.", "yellow"))
            show(*_source_of(timer) if timer else ())
        if difference := replay.reader.difference:
            expected, actual = difference.texts()
            if expected.startswith(OWN):
                what = "a request that vsync itself made for the recorded code"
                expected = f"{expected}, {what}" if self._arguments.internal else what
            place = difference.actual and difference.actual.place
            show(Text(f"The first call that differs is at {contents.time_of(difference.seconds)}:", "bold red"))
            show(Text(f"  in the journal: {expected}"), Text(f"  in the replay:  {actual}"))
            show(*_source_of(place) if place else ())
        if isinstance(failure, Diverged):
            show(Text(f"The replay cannot continue: {failure}.", "bold red"))
        elif failure:
            is_as_recorded = not difference and contents.opened and replay.player.departure is None
            how = ", after the same calls as in the recorded run" if is_as_recorded else ""
            show(Text(f"The application raises an exception{how}:", "bold red"), Text(_traceback_of(failure)))
        if difference or replay.player.departure is not None or not contents.opened:
            show(*self._causes(has_differed=bool(difference or failure)))
        if failure and not isinstance(failure, Diverged):
            return "failed"
        if difference or failure:
            return "differs"
        if advice := replay.advice_on_no_result():
            show(Text(f"main has not returned. {advice}", "yellow"))
        returned = " main has returned." if replay.has_returned else ""
        if replay.has_returned and self._arguments.bodies:
            returned = f" main has returned {_short(replay.result)}."
        if not contents.opened or replay.player.departure is not None:
            show(Text(f"No call differs from the journal.{returned}", "green"))
            return "equivalent"
        show(Text(f"Replayed exactly: the application made every call as recorded.{returned}", "green"))
        return "exact"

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
        opened, player = self._replay.reader.opened, self._replay.player
        if opened is None:
            yield Text("This older journal lacks the bodies of calls, the order of tasks and the logs of services.")
            return
        if player.disturbance is not None:
            time = self._contents.time_of(player.disturbance)
            yield Text(f"At {time}, something that journals lack woke the application, such as a thread or a signal.")
        if self._replay.reader.renumbering and not has_differed:
            yield Text(f"The code has changed, or the tools of vsync {opened.release} took other steps.")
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
            has_own_repr = any("__repr__" in vars(each) for each in type(value).__mro__[:-1])
            if has_own_repr and not callable(value):
                yield Text(f"      {name} = {_short(value)}", "dim")


def _short(value: object) -> str:
    shortener = reprlib.Repr()
    shortener.maxstring = shortener.maxother = 100
    return shortener.repr(value)


def _traceback_of(error: BaseException) -> str:
    """Return the traceback without the frames of vsync that lead up to the application's."""
    while isinstance(error, BaseExceptionGroup) and len(error.exceptions) == 1:
        error = error.exceptions[0]
    return "".join(traceback.format_exception(with_own_frames(error))).rstrip()
