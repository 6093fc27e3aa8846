"""Reports a failing run to the user: adds notes to its error, and writes files that outlast the process.

The files are a trace, for ``vsync show``, and a report in plain text. They contain the error as it is printed, and the
steps that repeat the run. They do not contain the bodies of messages or the arguments of calls, because such files end
up among the artifacts of CI jobs.

The bodies and arguments are in the journals of the run, which go into a separate folder, and which ``vsync replay`` can
show. Writing journals takes time, so a search writes them only when it repeats a run that has failed.
"""

from __future__ import annotations

import inspect
import io
import os
import re
import shutil
import time
import traceback
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any, Final, TypeVar

import msgspec
from attrs import evolve, field, frozen

from vsync.check.narration.steps import ToldStep
from vsync.check.show.applications import as_stored
from vsync.errors import InputError
from vsync.files.shell import command as quoted
from vsync.files.whole_files import write_files, write_whole
from vsync.jobs.progress import SearchProgress
from vsync.node.client.journal_format import Entry
from vsync.testing.divergence.telling import divergence_of
from vsync.testing.failures import (
    SECONDS_MAX,
    TRACES,
    cause_of,
    file_names,
    numbered,
    smallest,
    with_failure,
    with_own_frames,
)
from vsync.testing.states import ReplicasDiffer
from vsync.testing.timeline import Timeline
from vsync.testing.timeline_text import all_lines, faults_of, short_lines, steps_of
from vsync.traces.format import FAILURE, NAMES, SHUT_DOWN, TIMELINE, Divergence, Header, TraceReader
from vsync.traces.writer import encoded, header_fields

S = TypeVar("S")

FAILURE_TRACE: Final = "failure.jsonl"
"""The copy of the trace among the journals of a run. Its header has the error and the faults, which journals lack."""


@frozen(kw_only=True)
class FailedRun:
    """A simulated run that has failed.

    Attributes:
        error: How it has failed.
        timeline: What has happened until then.
        traces: One for each bootstrap of the cluster, the latest last.
        journals: The content of each journal, by the name of its file, if they were written.
        entries: The same journals, decoded.
        own_journal: The setting ``journal``, if the user has given one. The run then has no ``journals`` to save.
        steps: The steps that a search has drawn for it, in words.
        how_to_repeat: The instructions for making this run again.
    """

    error: BaseException
    timeline: Timeline
    traces: Sequence[bytes]
    journals: Mapping[str, bytes] = field(factory=dict)
    entries: Sequence[Sequence[Entry]] = ()
    own_journal: str = ""
    steps: Sequence[str] = ()
    how_to_repeat: str = ""

    def told(self, *, with_bodies: bool, is_brief: bool = True) -> list[ToldStep]:
        """Return what has happened, up to the failure."""
        return steps_of(self.timeline, self.entries, self.error, with_bodies=with_bodies, is_brief=is_brief)

    def story(self, lines: Sequence[str], divergence: Divergence | None) -> list[str]:
        """Return the paragraphs that say what has happened, with these lines as the timeline."""
        dropped = "" if self.timeline.is_complete or self.entries else ", without the earliest calls of this long run"
        timeline = "\n".join([f"The timeline{dropped}:", *lines])
        if divergence:
            timeline = "\n".join([timeline, *divergence.lines()])
        return [numbered(self.steps), timeline] if self.steps else [timeline]


class FailureReport:
    """Keeps the smallest failing run of a test, in memory and in files.

    Args:
        test: The function or class after which the files are named.
        progress: That of the search, if the runs come from one.

    Attributes:
        run: The run that was kept last, if any.
    """

    def __init__(self, test: Any, progress: SearchProgress | None = None) -> None:
        self.run: FailedRun | None = None
        self._test, self._progress = test, progress
        self._names: tuple[str, str] | None = None
        self._files = ""  # the note that says where they are, and which command shows them
        self._why_not_smaller = ""

    def keep(self, run: FailedRun, size: str = "", *, will_shrink: bool = True) -> None:
        """Save a run in place of the one before. The other arguments are for the status line."""
        self.run = run
        with_own_frames(run.error)
        self._names = self._names or file_names(self._test, run.error)
        trace, text = TRACES / f"{self._names[0]}.jsonl", TRACES / f"{self._names[0]}.txt"
        journals = TRACES.with_name(f"{TRACES.name}-journals") / self._names[0]
        told, main = run.told(with_bodies=False), _name_for_replay(self._test)
        divergence = divergence_of(run.error, told)
        # Only a machine itself can make its calls, so a replay cannot lead to its code.
        command = _what_to_run(run, None if isinstance(self._test, type) else divergence, main, trace, journals)
        details = {
            "main": main,
            "journals": str(journals) if run.journals else "",
            "repeat": "" if "\n" in run.how_to_repeat else run.how_to_repeat,
        }
        try:
            TRACES.mkdir(parents=True, exist_ok=True)
            write_whole(text, _report_text(run, told, divergence, command))  # first: it says how to get all else again
            earlier = _write_traces(run, told, divergence, details, trace, TRACES / f"{self._names[1]}.jsonl")
            _write_journals(run, journals, trace)
        except (OSError, InputError) as problem:  # the failure of the application matters more than this one
            self._files = f"The run cannot be saved in {TRACES}: {problem}"
            saved = f"but cannot save it in {TRACES}"
        else:
            self._files = f"The whole timeline, without arguments, is in {text}.\n"
            if earlier:
                self._files += f"The cluster was bootstrapped again. The traces before that: {', '.join(earlier)}.\n"
            self._files += command
            saved = f"saved at {text}"
        if self._progress:
            self._progress.found(size, saved, will_shrink=will_shrink)

    def shrink(
        self,
        steps: Sequence[S],
        failed_run: Callable[[Sequence[S]], FailedRun | None],
        simpler: Callable[[S], Iterable[S]] | None,
        unit: str,
    ) -> None:
        """Repeat the run that is kept, and then try smaller ones. Keep each that fails for the same cause.

        Args:
            steps: The steps of that run.
            failed_run: Makes a run with journals, and returns it if it fails.
            simpler: Yields what to try in place of a step. With None, the run is only repeated.
            unit: What the status line calls the steps.
        """
        progress, found = self._progress, self.run
        assert progress is not None
        assert found is not None
        cause, began = cause_of(found.error), time.process_time()

        def attempt(some: Sequence[S]) -> FailedRun | None:
            run = failed_run(some)
            progress.raise_if_interrupted()
            progress.count_shrink_run()
            if run and cause_of(run.error) == cause:
                self.keep(run, f"{unit}: {len(some)}")
            return run

        def fails(some: Sequence[S]) -> bool:
            return not progress.must_stop() and attempt(some) is self.run

        try:
            if (again := attempt(steps)) is not self.run:
                outcome = f"raised {again.error!r} instead" if again else "did not fail"
                self._why_not_smaller = (
                    f"The run was not shrunk, because it {outcome} when it was repeated. Look for what differs "
                    "from run to run: random numbers, the real time, or a global that an earlier run has changed."
                )
            elif simpler is None:
                self._why_not_smaller = "The run was not shrunk, because the settings lack the phase shrink."
            elif steps:
                smallest(steps, fails, simpler)
                if time.process_time() > began + SECONDS_MAX:
                    self._why_not_smaller = f"Shrinking ended after {SECONDS_MAX} s, so a smaller run may fail too."
        except Exception as problem:  # the failure of the application matters more than this one
            progress.raise_if_interrupted()
            self._why_not_smaller = f"The run was not shrunk any further, because an attempt raised {problem!r}."

    def add_notes(self, run: FailedRun) -> BaseException:
        """Add to the error of a run what has happened, where its files are, and how to repeat it. Return the error."""
        progress = self._progress
        early_end = progress.how_far() if progress and progress.stopped_by else self._why_not_smaller
        told = run.told(with_bodies=True)
        divergence = None
        if isinstance(run.error, ReplicasDiffer):  # messages that collide often begin alike, so more of them is shown
            divergence = divergence_of(run.error, run.told(with_bodies=True, is_brief=False), with_values=True)
        story = run.story(short_lines(told, divergence), divergence)
        for note in (*story, early_end, self._files, run.how_to_repeat):
            if note:
                run.error.add_note(note)
        return run.error

    def end_search(self) -> None:
        """Raise the error of the smallest failing run, if any. After a signal, print it and let that take effect."""
        __tracebackhide__ = True
        assert self._progress is not None
        if self.run is None:
            self._progress.finish()
            return
        error = self.add_notes(self.run)
        self._progress.finish("".join(traceback.format_exception(error, limit=-1)).rstrip())
        raise error


def report_failure(run: FailedRun, test: Any, *, saves: bool = True) -> None:
    """Add the notes to the error of a run that comes from no search, and save the run."""
    report = FailureReport(test)
    if saves:
        report.keep(run)
    report.add_notes(run)


def divergence_commands(divergence: Divergence, journals: str, main: str) -> dict[str, str]:
    """Return the commands that lead from a divergence to the code, each with what it does."""
    replay = quoted("vsync", "replay", journals, "--bodies", "--main", main or "FILE:FUNCTION")
    commands = {replay: "names the lines that sent the messages"}
    if divergence.step:
        commands[f"{replay} --until {quoted(f'step {divergence.step}')}"] = "stops where your code reads the event"
    return commands


def _what_to_run(run: FailedRun, divergence: Divergence | None, main: str, trace: Path, journals: Path) -> str:
    """Return the lines of a report that suggest commands."""
    lines = [f"This shows the divergence again: vsync explain {quoted(trace)}"] if divergence else []
    if divergence and run.journals:
        commands = divergence_commands(divergence, str(journals), main)
        lines += [f"This {effect}: {command}" for command, effect in commands.items()]
    elif divergence:
        lines += _without_saved_journals(run, divergence, main)
    if run.journals:
        lines.append("The next command shows all steps. Add --only KEY for fewer, or --page run.html for a picture.")
        lines.append(f"To replay its calls: vsync replay {quoted(journals)} --step --bodies")
    else:
        lines.append(f"The trace is in {trace}: see vsync show {quoted(trace)} -o page.html")
    return "\n".join(lines)


def _without_saved_journals(run: FailedRun, divergence: Divergence, main: str) -> list[str]:
    """Return the lines that say how to get from a divergence to the code, if the report has saved no journals."""
    cause = run.error._cause if isinstance(run.error, ReplicasDiffer) else None
    if cause and cause.update is None:  # a replay compares states only in the journals that a search has saved
        without = " without journal=" if run.own_journal else ""
        return [f"To reach your code, repeat this run{without}. The search then saves its journals."]
    folder = os.path.dirname(run.own_journal)
    command, *_ = divergence_commands(divergence, folder or "journals", main)
    if folder:
        return [f"This names the lines that sent the messages: {command}"]
    remedy = "move the journals of this run there" if run.own_journal else 'add journal="journals/app.journal"'
    return [
        f"To reach your code, create an empty folder journals, and {remedy}.",
        f"Then this names the lines that sent the messages: {command}",
    ]


def _report_text(run: FailedRun, told: Sequence[ToldStep], divergence: Divergence | None, command: str) -> str:
    error = "".join(traceback.format_exception(run.error)).rstrip()
    paragraphs = [error, run.how_to_repeat, command, *run.story(all_lines(told), divergence)]
    text = "\n\n".join(filter(None, paragraphs)) + "\n"
    return text.encode(errors="backslashreplace").decode()  # an error may quote a lone surrogate


def _name_for_replay(main: Any) -> str:
    """Return the argument for ``vsync replay --main`` that names ``main``, such as ``shop.py:main``.

    The result is empty if ``main`` cannot be named so, as for a machine's method or a nested function.
    """
    if not (inspect.isfunction(main) and main.__qualname__.isidentifier() and Path(inspect.getfile(main)).is_file()):
        return ""
    return f"{os.path.relpath(inspect.getfile(main))}:{main.__name__}"


def _write_journals(run: FailedRun, folder: Path, trace: Path) -> None:
    """Replace the journals of an earlier run. A folder has those of one whole run, or does not exist."""
    partial = folder.with_name(f".{folder.name}.partial")
    shutil.rmtree(partial, ignore_errors=True)
    try:
        if run.journals:
            partial.mkdir(mode=0o700, parents=True)
            journals = {partial / name: journal for name, journal in run.journals.items()}
            write_files({**journals, partial / FAILURE_TRACE: trace})
        shutil.rmtree(folder, ignore_errors=True)
        if run.journals:
            partial.rename(folder)
    finally:
        shutil.rmtree(partial, ignore_errors=True)


def _write_traces(
    run: FailedRun,
    told: Sequence[ToldStep],
    divergence: Divergence | None,
    details: dict[str, str],
    path: Path,
    copy: Path,
) -> list[str]:
    """Write the latest trace with the failure in its header, and any earlier ones beside it. Return their paths."""
    *earlier, latest = run.traces or [encoded(header_fields(Header()))]
    reader = TraceReader(io.BytesIO(latest), path.name)
    stored = as_stored(told, divergence)
    for_pages = {SHUT_DOWN: sorted({*run.timeline.shut_down}), NAMES: run.timeline.groups, TIMELINE: stored}
    header = evolve(reader.header, configuration={**reader.header.configuration, **for_pages})
    lines = [re.sub(r"^(\d+) ", r"\1.", line.strip()) for line in short_lines(told, divergence)]
    header = with_failure(header, run.error, lines)
    faults = faults_of(run.timeline, run.error)
    header.configuration[FAILURE].update(details, faults=faults, divergence=msgspec.to_builtins(divergence))
    latest = encoded(header_fields(header)) + latest.partition(b"\n")[2]
    others = {path.with_suffix(f".before-{number}.jsonl"): trace for number, trace in enumerate(earlier, start=1)}
    stale = [each for each in path.parent.glob(f"{path.stem}.before-*.jsonl") if each not in others]
    write_files({path: latest, copy: latest, **others}, delete=stale)
    return [str(place) for place in others]
