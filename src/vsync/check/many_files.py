"""Finds the traces in files, folders and patterns, and checks each.

`vsync check` and `check_file` both use this module.

Files and traces need not match one to one: a file may have several traces, and a run may have a log for each node. So
`find_logs` reads all files, and `vsync.check.runs` decides which logs belong together. Only then does `check_runs`
check each run, once.
"""

import contextlib
import glob
import os
import shutil
import tempfile
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final

import attrs

from vsync.check.file_check import FileCheck, without_garbage_collection
from vsync.check.profiles import CheckOptions
from vsync.check.results import CheckResult
from vsync.check.runs import LogFile, Run, doubts_of, folder_of, name_of, runs_among, surveyed
from vsync.check.wording import listed
from vsync.errors import InputError
from vsync.files.folders import files_below, matching
from vsync.files.shell import command
from vsync.files.whole_files import is_private, whole_file
from vsync.outputs import check_merged_trace, trace_of
from vsync.traces.concatenated import may_have_several, parted
from vsync.traces.files import (
    candidates_in,
    has_node_steps,
    is_file_or_broken_link,
    is_misnamed_trace,
    is_trace,
    rereadable,
    without_copies,
)
from vsync.traces.format import STANDARD_STREAM, AnotherTrace, NoHeader
from vsync.traces.jepsen_store import histories_in
from vsync.traces.joined import join

UNREAD_MAX: Final = 2
"""How many of the files that were not read a report names."""


@attrs.frozen(kw_only=True)
class CheckedTrace:
    """What the trace checker found in one trace."""

    file: str
    """The name that is shown."""
    path: Path | str
    check_result: CheckResult | None = None
    """None if the file could not be read."""
    error: str = ""
    """Why the file could not be checked, either at all or by TLC; "" if there was no error."""
    options: CheckOptions = attrs.field(factory=CheckOptions)
    file_check: FileCheck | None = None
    first_lines: Mapping[str, int] = attrs.field(factory=dict)
    """In a merged trace, the line at which each log begins."""
    lacks_header: bool = False
    """Whether the file is empty, or ends within its first line."""
    ignored: str = ""
    """The note on what was ignored in its header, if anything was."""

    @property
    def is_file(self) -> bool:
        """Whether the trace is a file of its own, which other commands can read by its name.

        This is false for standard input, and for one of several traces in a file.
        """
        return self.file == str(self.path)


def check_all(name: str, files: Sequence[tuple[str, Path]], options: CheckOptions) -> CheckResult:
    """Check all traces in `files`, and return the worst result.

    The worst result is the first with a violation. If there is none, it is the first that does not hold, or else simply
    the first. `name` is the folder, pattern or file that the user gave.

    Raises:
        InputError: If any of the files is not a valid trace.
    """
    with tempfile.TemporaryDirectory(prefix="vsync-") as scratch:
        runs = runs_among(find_logs(files, Path(scratch)))
        checked = check_runs(runs, options, Path(scratch))
    results: list[tuple[str, CheckResult]] = []
    for each in (*checked, *skipped_traces([name], [path for _, path in files])):
        if each.check_result is None:
            raise InputError(each.error if each.file in each.error else f"{each.file}: {each.error}")
        results.append((each.file, each.check_result))
    ranks = [(result.accepted, not result.failure, result.holds) for _, result in results]
    file, result = results[ranks.index(min(ranks))]
    notes = [*result.notes, *(f"{each.file}: {each.ignored}" for each in checked if each.ignored and each.file != file)]
    if len(results) > 1:
        notes = [f"Of {len(results)} traces, this is the result for {file}.", *notes]
    notes.append(unread_note([name], (path for _, path in files)))
    return attrs.evolve(result, notes=tuple(filter(None, notes)))


# ------------------------------------------------------------------------------------------------- files


@contextlib.contextmanager
def open_files(
    words: Sequence[str], *, of_histories: bool = False, with_steps: bool = False
) -> Iterator[list[tuple[str, Path]]]:
    """Expand file names, folders and patterns, and yield a list with the display name and the path of each file.

    `words` are the arguments that the user gave. Pipes are copied to temporary files, so that they can be read twice.

    With `of_histories`, folders are searched for client histories instead of traces. With `with_steps`, their `*.steps`
    files are included.
    """
    with contextlib.ExitStack() as stack:
        files: dict[str, Path] = {}
        for word in words:
            if word == STANDARD_STREAM:
                files["standard input"] = stack.enter_context(rereadable(word))
                continue
            for path in _expand(word, of_histories, with_steps):
                files[str(path)] = stack.enter_context(rereadable(path))
        yield list(files.items())


@contextlib.contextmanager
def one_trace(word: str) -> Iterator[tuple[Path, list[Path]]]:
    """Yield the path of the single trace in a file or folder, and the list of the files that it was read from.

    `word` is the argument that the user gave. The logs in a folder are merged into a temporary file. The yielded path
    can be read more than once, even if the input is a pipe.

    Raises:
        InputError: If a folder has no trace, several runs or an invalid log, or if a trace was left out because of its
            name.
    """
    if not Path(word).is_dir():
        with rereadable(word) as path:
            yield path, [Path(word)]
        return
    with open_files([word]) as files, tempfile.TemporaryDirectory(prefix="vsync-") as scratch:
        sources = [path for _, path in files]
        for skipped in skipped_traces([word], sources):
            raise InputError(f"{skipped.file}: {skipped.error}")
        logs = find_logs(files, Path(scratch))
        run, *others = runs_among(logs)
        if others:
            for log in logs:  # an invalid one would count as a run of its own
                if log.stands_alone and (error := _check_one(log.name, log.path, CheckOptions()).error):
                    raise InputError(error if log.name in error else f"{log.name}: {error}")
            raise InputError(f"{word} has {len(others) + 1} runs. {_how_to_choose(word, run)}")
        path = run[0].path
        if run[1:]:
            path = Path(scratch, "run.jsonl")
            join([(log.name, log.path) for log in run], path, origins=True)
        yield path, sources


def _how_to_choose(folder: str, first: Run) -> str:
    """Return advice for a user who wants to draw a folder that has several runs.

    The advice names the command that checks all runs, and says how to get the run `first` alone.
    """
    listing = f"`{command('vsync', 'check', folder)}` checks them all"
    if not all(log.name == str(log.path) for log in first):
        return f"{listing}. To draw one, put it into a file of its own"
    if len(first) == 1:
        return f"{listing}, and `{command('vsync', 'show', first[0].name)}` draws the first"
    merge = command("vsync", "check", "--merge", *(log.name for log in first), "-o", "run.jsonl")
    return f"{listing}, and `{merge}` writes the first as one trace"


def _has_conform_steps(path: Path) -> bool:
    """Return whether this is the file of packets that `vsync conform` saves beside a trace. It is no trace itself."""
    return path.name == "steps.jsonl" and trace_of("vsync conform")(path.with_name("run.jsonl"))


def _how_to_get_a_trace(folder: Path) -> str:
    """Return the advice for a folder that has no traces."""
    draw = command("vsync", "replay", folder, "--page", "run.html")
    if files_below(folder, "*.recording*", hidden=True):
        write = command("vsync", "replay", folder, "-o", "run.jsonl")
        return f". For its recordings, `{write}` writes one, and `{draw}` draws them"
    if files_below(folder, "*.journal*", hidden=True):
        return f". To draw its journals, run `{draw}`"
    return ": convert raw logs with `vsync import`"


def _expand(word: str, of_histories: bool, with_steps: bool) -> list[Path]:
    """Return the files that a command-line argument names: a directory, a pattern or a single file.

    Raises InputError if a directory or a pattern yields no file.
    """
    path = Path(word)
    if path.is_dir() and of_histories:
        found = histories_in(path)
        problem = "there are no files in this directory"
    elif path.is_dir():
        logs = (each for each in candidates_in(path) if is_trace(each) or (with_steps and has_node_steps(each)))
        found = without_copies(each for each in logs if not _has_conform_steps(each))
        problem = "" if found else f"there are no traces (.jsonl) in this directory{_how_to_get_a_trace(path)}"
    elif not path.exists() and glob.has_magic(word):
        found = [*filter(is_file_or_broken_link, matching(word))]
        problem = "no file matches this pattern"
    else:
        return [path]
    if not found:
        raise InputError(f"{word}: {problem}")
    return found


def skipped_traces(words: Sequence[str], used: Sequence[Path]) -> Iterator[CheckedTrace]:
    """Yield an error for each trace that was not read because its name does not end in `.jsonl`.

    The directories among the arguments `words` are searched. `used` are the files that were read.
    """
    error = "its name does not end in .jsonl: rename it, or name the files instead of their directory"
    for path in sorted({path for word in filter(os.path.isdir, words) for path in candidates_in(Path(word))}):
        if is_misnamed_trace(path) and path.resolve() not in map(Path.resolve, used):
            yield CheckedTrace(file=str(path), path=path, error=error)


def unread_note(words: Sequence[str], named: Iterable[Path | str]) -> str:
    """Return a note that lists the files which were not read because they are not traces, or "" if there are none.

    The directories among the arguments `words` are searched. Hidden files and the files in `named` are not listed.
    """
    files = {path for word in filter(os.path.isdir, words) for path in files_below(Path(word)) if not is_trace(path)}
    names = [*map(str, sorted(files.difference(map(Path, named))))]
    if names[UNREAD_MAX:]:
        names[UNREAD_MAX:] = [f"{len(names) - UNREAD_MAX:,} more"]
    return f"Not read, because only files named *.jsonl count: {listed(names)}." if names else ""


# ---------------------------------------------------------------------------------------------- checking


def find_logs(files: Sequence[tuple[str, Path]], scratch: Path) -> list[LogFile]:
    """Read `files`, and return a description of each log in them.

    If a file has several logs, each log is copied to a file of its own in the directory `scratch`.
    """
    logs: list[LogFile] = []
    for name, path in files:
        place = Path(os.path.abspath(name))
        log = LogFile(name=name, path=path, folder=place.parent)
        if len(files) == 1 and not may_have_several(path):
            return [log]  # there is nothing to decide, so a long trace is parsed only once
        try:
            logs.append(_surveyed(log))
        except AnotherTrace:
            for line, part in parted(path, Path(tempfile.mkdtemp(dir=scratch))):
                logs.append(_surveyed(LogFile(name=f"{name} (from line {line})", path=part, folder=place)))
    return logs


def _surveyed(log: LogFile) -> LogFile:
    """Return `log` with the details that its file shows, such as its processes and groups.

    An invalid file does not raise, because its later check will report the error. Raises AnotherTrace if the file has
    several traces.
    """
    try:
        with without_garbage_collection():
            return surveyed(log)
    except AnotherTrace:
        raise
    except NoHeader:
        return attrs.evolve(log, lacks_header=True)
    except InputError:
        return attrs.evolve(log, stands_alone=True)


def check_runs(
    runs: Sequence[Run],
    options: CheckOptions,
    scratch: Path,
    on_done: Callable[[Run, CheckedTrace], object] = lambda run, result: None,
) -> list[CheckedTrace]:
    """Check each run, and return the results in the same order.

    `on_done` is called after each run, with the run and its result. If a trace is invalid, its result has the error
    message.
    """
    results: list[CheckedTrace] = []
    doubts = doubts_of(runs)
    for run in runs:
        first = run[0]
        if len(run) == 1:
            results.append(_check_one(first.name, first.path, options, keep_events=len(runs) == 1))
        else:
            files = [(log.name, log.path) for log in run]
            merged = check_merged(files, options, Path(tempfile.mkdtemp(dir=scratch)), None)
            title = f"{merged.file} ({name_of(run)})" if name_of(run) else merged.file
            title += f" in {os.path.relpath(folder_of(run))}"
            if any(each.file == title for each in results):  # a folder may have several runs without names
                title += f", with {first.name}"
            results.append(attrs.evolve(merged, file=title))
        if first in doubts and (result := results[-1].check_result):
            result = attrs.evolve(result, doubts=(*result.doubts, doubts[first]))
            results[-1] = attrs.evolve(results[-1], check_result=result)
        on_done(run, results[-1])
    return results


def check_merged(
    files: Sequence[tuple[str, Path]], options: CheckOptions, scratch: Path, output: str | None
) -> CheckedTrace:
    """Check the logs of one run as one trace, and write that trace to `output`, if given."""
    path = scratch / "run.jsonl"
    if output is None:
        merged = join(files, path, origins=True)
    else:
        if output == STANDARD_STREAM:
            raise InputError("the merged trace cannot go to standard output, which has the report. Name a file.")
        sources = [log for _, log in files]
        check_merged_trace(Path(output), sources)
        with whole_file(Path(output), private=is_private(sources, Path(output))) as temporary:
            merged = join(files, temporary, origins=True, marks_end=True)
            shutil.copy(temporary, path)
    logs = "1 log" if len(files) == 1 else f"{len(files)} logs"
    result = _check_one(f"{logs} of one run", path, options, keep_events=True)
    result = attrs.evolve(result, first_lines=merged.first_lines)
    if output is None or not Path(output).is_file():
        return result
    return attrs.evolve(result, file=str(Path(output)), path=Path(output))


def _check_one(name: str, path: Path, options: CheckOptions, *, keep_events: bool = False) -> CheckedTrace:
    """Check a file with one trace."""
    try:
        check = FileCheck(path, options)
        kept = check if keep_events else None
        return CheckedTrace(
            file=name,
            path=path,
            options=options,
            check_result=check.check_result,
            file_check=kept,
            ignored=check.ignored,
        )
    except InputError as error:
        problem = str(error).replace(str(path), name)
        return CheckedTrace(file=name, path=path, error=problem, lacks_header=isinstance(error, NoHeader))
