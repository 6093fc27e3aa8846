"""Finds the traces that some names stand for, and checks each. `vsync check` and `check_file` both go through here.

A name may be that of a file, a folder or a pattern. Files and traces need not match one to one: a file may have several
traces, which are checked separately, and the logs of the nodes of one run are checked together.
"""

import contextlib
import glob
import os
import shutil
import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path

import attrs

from vsync.check.file_check import FileCheck
from vsync.check.profiles import CheckOptions
from vsync.check.results import CheckResult
from vsync.check.unused import members_without_log
from vsync.errors import InputError
from vsync.traces.concatenated import parted
from vsync.traces.files import (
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
from vsync.traces.rotated import Part, part_of
from vsync.traces.writer import whole_file


@attrs.frozen(kw_only=True)
class Processes:
    """The processes that have events in a trace, and the members of its views that have none."""

    logged: frozenset[str] = frozenset()
    absent: frozenset[str] = frozenset()


@attrs.frozen(kw_only=True)
class CheckedTrace:
    """What the trace checker found in one trace."""

    file: str
    """The name that is shown."""
    path: Path | str
    check_result: CheckResult | None = None
    """None if the file could not be read."""
    error: str = ""
    """Why the file, or TLC's part of it, could not be checked."""
    options: CheckOptions = attrs.field(factory=CheckOptions)
    file_check: FileCheck | None = None
    first_lines: Mapping[str, int] = attrs.field(factory=dict)
    """In a merged trace, the line at which each log begins."""
    processes: Processes = attrs.field(factory=Processes)
    part: Part | None = None
    """Which part of a rotated log it is, if it is one."""
    lacks_header: bool = False
    """Whether the file is empty, or ends within its first line."""

    @property
    def is_file(self) -> bool:
        """Whether other commands can read it: it is neither standard input nor one of several traces in a file."""
        return self.file == str(self.path)


def check_all(name: str, files: Sequence[tuple[str, Path]], options: CheckOptions) -> CheckResult:
    """Check the files that a name stands for, and return the result for the trace that decides.

    That is the first one that is violated, or else the first that does not hold, or else the first.

    Raises:
        InputError: If any of the files is not a valid trace.
    """
    with tempfile.TemporaryDirectory(prefix="vsync-") as scratch:
        checked = with_runs_merged(check_separately(files, options, Path(scratch)), options, Path(scratch))
    results: list[tuple[str, CheckResult]] = []
    for each in (*checked, *skipped_traces([name], [path for _, path in files])):
        if each.check_result is None:
            raise InputError(each.error if each.file in each.error else f"{each.file}: {each.error}")
        results.append((each.file, each.check_result))
    ranks = [(result.accepted, result.holds) for _, result in results]
    file, result = results[ranks.index(min(ranks))]
    if len(results) == 1:
        return result
    return attrs.evolve(result, notes=(f"Of {len(results)} traces, this is the result for {file}.", *result.notes))


# ------------------------------------------------------------------------------------------------- files


@contextlib.contextmanager
def open_files(
    words: Sequence[str], *, of_histories: bool = False, with_steps: bool = False
) -> Iterator[list[tuple[str, Path]]]:
    """Yield the name and path of each file. Pipes are copied to temporary files, so that they can be read twice.

    `with_steps` includes the files `*.steps` of a directory.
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


def _expand(word: str, of_histories: bool, with_steps: bool) -> list[Path]:
    """Return the sorted files of a directory or a pattern, or else the one file. Raises InputError if none match."""
    path = Path(word)
    if path.is_dir() and of_histories:
        found = histories_in(path)
        problem = "there are no files in this directory"
    elif path.is_dir():
        logs = (each for each in path.rglob("*") if is_trace(each) or (with_steps and has_node_steps(each)))
        found = without_copies(sorted(logs))
        problem = "there are no traces (.jsonl) in this directory"
        if any(path.rglob("*.recording*")):
            problem += ". For its recordings, `vsync replay -o FILE` writes one"
        else:
            problem += ": convert raw logs with `vsync import`"
    elif not path.exists() and glob.has_magic(word):
        found = _matching(word)
        problem = "no file matches this pattern"
    else:
        return [path]
    if not found:
        raise InputError(f"{word}: {problem}")
    return found


def _matching(pattern: str) -> list[Path]:
    return sorted(filter(is_file_or_broken_link, map(Path, glob.glob(pattern, recursive=True))))


def skipped_traces(words: Sequence[str], used: Sequence[Path]) -> Iterator[CheckedTrace]:
    """Yield an error for each trace in these directories that was left out because of its name."""
    error = "its name does not end in .jsonl: rename it, or name the files instead of their directory"
    for path in sorted({path for word in filter(os.path.isdir, words) for path in Path(word).rglob("*")}):
        if is_misnamed_trace(path) and path.resolve() not in map(Path.resolve, used):
            yield CheckedTrace(file=str(path), path=path, error=error)


# ---------------------------------------------------------------------------------------------- checking


def check_separately(
    files: Sequence[tuple[str, Path]],
    options: CheckOptions,
    scratch: Path,
    on_done: Callable[[], object] = lambda: None,
) -> list[CheckedTrace]:
    """Check each trace in the files, and call `on_done` after each file. An unusable one gets its error as result."""
    results: list[CheckedTrace] = []
    for name, path in files:
        try:
            results.append(_check_one(name, path, options, keep_events=len(files) == 1))
        except AnotherTrace:
            (folder := scratch / str(len(results))).mkdir()
            results += [_check_one(f"{name} (from line {line})", part, options) for line, part in parted(path, folder)]
        on_done()
    return results


def with_runs_merged(results: list[CheckedTrace], options: CheckOptions, scratch: Path) -> list[CheckedTrace]:
    """Replace the results for the logs of one run by the result for all of them together."""
    headless = [each for each in results if each.lacks_header and each.is_file]
    candidates: dict[str | None, list[CheckedTrace]] = {}
    for each in results:
        if each.check_result is not None and each.is_file:
            candidates.setdefault(each.check_result.run, []).append(each)
    for name, alike in candidates.items():
        runs = [*_runs_among(alike, is_named=bool(name))]
        if name and len(alike) == 1:
            runs = [alike]
        for whole in runs:
            # A file that is cut off in its header names no run, but may be the log that the others refer to.
            folders = {Path(each.path).parent for each in whole}
            logs = [*whole, *(each for each in headless if Path(each.path).parent in folders)]
            if len(logs) == 1:
                continue
            files = {each.file: Path(each.path) for each in logs}
            merged = check_merged([*files.items()], options, Path(tempfile.mkdtemp(dir=scratch)), None)
            folder = os.path.relpath(os.path.commonpath([path.absolute().parent for path in files.values()]))
            title = f"{merged.file} ({name})" if name else merged.file
            merged = attrs.evolve(merged, file=f"{title} in {folder}")
            results = [*(each for each in results if each.file not in files), merged]
    return results


def _runs_among(logs: list[CheckedTrace], *, is_named: bool, depth: int = 0) -> Iterator[list[CheckedTrace]]:
    """Yield all these logs if they are one run, or else the runs among those of each folder, and so on downwards.

    The logs of one run have different processes, or are different parts. Its name or its views must connect them.
    """
    if len(logs) < 2:
        return
    logged = [name for each in logs for name in ([each.part] if each.part else each.processes.logged)]
    absent = {process for each in logs for process in each.processes.absent}
    folders: dict[tuple[str, ...], list[CheckedTrace]] = {}
    for each in logs:
        folders.setdefault(Path(each.path).parent.parts[: depth + 1], []).append(each)
    if len(logged) == len({*logged}) and (is_named or not absent.isdisjoint(logged)):
        yield logs
    elif any(len(folder) > depth for folder in folders):
        for part in folders.values():
            yield from _runs_among(part, is_named=is_named, depth=depth + 1)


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
        if any(Path(output).exists() and log.exists() and log.samefile(output) for _, log in files):
            raise InputError(f"{output}: the merged trace would overwrite a log. Choose another file.")
        with whole_file(Path(output)) as temporary:
            is_private = any(log.is_file() and not log.stat().st_mode & 0o004 for _, log in files)
            temporary.touch(0o600 if is_private else 0o666)  # a log with steps has the bodies of messages
            merged = join(files, temporary, origins=True, marks_end=True)
            shutil.copy(temporary, path)
    logs = "1 log" if len(files) == 1 else f"{len(files)} logs"
    result = _check_one(f"{logs} of one run", path, options, keep_events=True)
    result = attrs.evolve(result, first_lines=merged.first_lines)
    if output is None or not Path(output).is_file():
        return result
    return attrs.evolve(result, file=str(Path(output)), path=Path(output))


def _check_one(name: str, path: Path, options: CheckOptions, *, keep_events: bool = False) -> CheckedTrace:
    """Check a file with one trace. Raises AnotherTrace if it has several."""
    try:
        check = FileCheck(path, options)
        kept = check if keep_events else None
        return CheckedTrace(
            file=name,
            path=path,
            options=options,
            check_result=check.check_result,
            file_check=kept,
            processes=Processes(logged=frozenset(check.compact.logs), absent=members_without_log(check.compact)),
            part=part_of(check.header),
        )
    except AnotherTrace:
        raise
    except InputError as error:
        problem = str(error).replace(str(path), name)
        return CheckedTrace(file=name, path=path, error=problem, lacks_header=isinstance(error, NoHeader))
