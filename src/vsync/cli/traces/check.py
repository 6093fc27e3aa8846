"""`vsync check`: checks traces of this implementation or of any other group communication system.

A file contains one or more traces, which are checked separately. A directory stands for all `.jsonl` files in it,
compressed or not, a pattern with `*` for the files that it matches, and `-` for standard input.

The trace checker checks the guarantees. With `--spec`, TLC also checks them with the formulas of the specification, and
checks protocol events against its actions. The two must agree. TLC is much slower, so it gets a long trace in parts
(`vsync.modelcheck.validation.parts`), or with `--prefix N` only its beginning. The trace checker gets the whole trace,
and also what TLC gets, for comparison.

A guarantee for which a trace lacks the necessary events is not checked, and never counts as held. If no guarantee can
be checked, the exit code is 2. So it is if the logs are legal only if a process that looks alive has failed, unless
they are said to be complete: then that is a violation. Input that was not used also gives 2 (`unused`). The rules
are in `vsync.check.verdict`.

With `--merge`, all files form one trace, as when each node writes its own log. Lines are then counted through all
files, and `-o` writes the merged trace, so that the other commands can read it. Without it, logs are merged if they
evidently belong to one run.

JSON: `files`, a list of objects with `file`, `verdict` ("holds", "violated", "not judged"), `error` (a sentence, or
null), `judgement` (the trace checker's result, see `CheckResult.as_json`, or null), `spec` (TLC's, see
`SpecCheckResult.as_json`, or null), `prefix` (the number of lines that TLC checked, if not all), `disagreement` (a
sentence, or null), `required_but_not_judged`, `views` (with `--views`), `unused`, `events_for_tlc` and `first_lines`
(with `--merge`, the line at which each log begins); and `runs`, which lists the files of each run that has several
logs.

Spec: VSProperties, TraceService, TraceCbcast, TraceSiteViews. Paper: 2.4.
"""

import argparse
import contextlib
import glob
import itertools
import os
import shutil
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path

import attrs
from rich.text import Text

from vsync.check.file_check import FileCheck
from vsync.check.profiles import CheckOptions
from vsync.check.summary import summary_of
from vsync.check.unused import CAUSES
from vsync.check.wording import listed
from vsync.cli.layout import counted
from vsync.cli.options import add_check_options, check_options, positive, refuse_alone, refuse_beside
from vsync.cli.outcome import STYLES, Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.cli.traces.check_report import guarantees_table, report_many, report_one, views_table
from vsync.cli.traces.file_result import FileResult
from vsync.cli.traces.junit import junit
from vsync.cli.traces.unused import add_allow, processes_of
from vsync.errors import EngineError, InputError
from vsync.modelcheck.validation.agreement import SpecCheckResult, check_by_spec
from vsync.modelcheck.validation.parts import parts_of, whole_of
from vsync.traces.concatenated import parted
from vsync.traces.files import is_file_or_broken_link, is_misnamed_trace, is_trace, opened, rereadable
from vsync.traces.format import STANDARD_STREAM, AnotherTrace, NoHeader, open_trace
from vsync.traces.jepsen_store import histories_in, is_of_jepsen
from vsync.traces.joined import JOINED, join
from vsync.traces.rotated import part_of
from vsync.traces.writer import whole_file, write_whole

DESCRIPTION = (
    "Check traces of vsync or of any other system against the guarantees of virtual synchrony, and explain the "
    "violations. A guarantee that a trace does not exercise is counted as not checked; --all lists these. "
    "The output of Jepsen and Maelstrom is recognized, and checked for what its workload promises."
)
EXAMPLES = (
    "vsync check logs/ --guarantee VirtualSynchrony",
    "vsync check run.jsonl --spec --prefix 1000",
)
EXIT_CODES = {
    0: "every guarantee that was checked holds",
    1: "a guarantee is violated, or TLC rejects the trace",
    2: "a trace is invalid; or it has no violation, but is undecided, exercises no guarantee, misses a --require, "
    "or TLC cannot check it. Of several traces, the highest code counts",
}
PROGRESS_FILES_MIN = 100
"""From this number of files on, progress is shown."""
NAMED_LOGS_MAX = 5
TRACE_OPTIONS = ("--merge", "--guarantee", "--require", "--views", "--junit", "--profile", "--complete")


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the command."""
    add = parser.add_argument
    add("file", nargs="+", metavar="FILE", help="a trace, a directory of traces, a store folder, or - for stdin")
    add("--merge", action="store_true", help="check the files together, as the logs of one run")
    add("-o", "--output", metavar="FILE", help="with --merge: write the merged trace to this file")
    add("--all", action="store_true", help="list every guarantee with its verdict, and why any was not checked")
    add(
        "--guarantee",
        action="append",
        metavar="NAME",
        help="check only this guarantee, or your own module:function (repeatable)",
    )
    add_check_options(parser)
    add("--require", action="append", metavar="NAME", help="exit with 0 only if this guarantee was checked")
    add_allow(parser, *CAUSES)
    add("--model", metavar="NAME", help="check client histories of a register, counter, set, map, queue, lock, ...")
    add("--initial", metavar="JSON", help="for histories: the initial value of each key")
    add("--budget", type=positive, metavar="N", help="for histories: the most steps of the search for a key")
    add("--views", action="store_true", help="list what happened in each view")
    add("--junit", type=Path, metavar="FILE", help="write the verdicts as JUnit XML")
    add("--spec", action="store_true", help="also check with TLC: protocol events, or a history (slower; needs Java)")
    add("--prefix", type=positive, metavar="N", help="with --spec: give TLC only the first N lines")
    add("--cores", type=positive, metavar="N", help="with --spec: the cores for TLC (default: all)")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command."""
    required = [name for names in arguments.require or () for name in names.split(",")]
    options = check_options(arguments, arguments.guarantee, required)
    refuse_alone(arguments, "--spec", ("--prefix", "--cores"), why="it applies only to TLC")
    refuse_alone(arguments, "--merge", ("--output",), why="otherwise each file is a separate trace")
    refuse_beside(arguments, "--model", TRACE_OPTIONS, why="a client history is not a trace")
    if arguments.model or all(is_of_jepsen(Path(word)) for word in arguments.file):
        from vsync.cli.traces.check_histories import check_histories

        if given := [option for option in TRACE_OPTIONS if getattr(arguments, option.removeprefix("--"))]:
            raise InputError(f"{given[0]} applies only to traces, and Jepsen writes client histories")
        with _open_files(arguments.file, of_histories=True) as files:
            return check_histories(files, arguments, terminal)
    refuse_alone(arguments, "--model", ("--initial", "--budget"), why="it applies only to client histories")
    with _open_files(arguments.file) as files, tempfile.TemporaryDirectory(prefix="vsync-") as directory:
        scratch = Path(directory)
        traces = [path for _, path in files] + ([Path(arguments.output)] if arguments.output else [])
        if arguments.junit and arguments.junit.resolve() in map(Path.resolve, traces):
            raise InputError(f"{arguments.junit}: the JUnit report would overwrite a trace. Choose another file.")
        runs = []
        if arguments.merge:
            results = [_check_merged(files, options, scratch, arguments.output)]
        else:
            results = _check_separately(files, options, scratch, terminal)
            runs = _logs_by_run(results)
            results = _with_runs_merged(results, options, scratch)
        results += _skipped_traces(arguments.file, traces)
        if arguments.spec:
            results = [
                _prepare_for_tlc(each, arguments.prefix, scratch / f"part-{index}.jsonl") if each.check_result else each
                for index, each in enumerate(results)
            ]
            results = _check_with_tlc(results, arguments.cores, terminal)
        if arguments.views:
            results = [attrs.evolve(r, views=(*summary_of(r.loaded()),)) if r.check_result else r for r in results]
        if arguments.junit:
            write_whole(arguments.junit, junit(results))
        if not terminal.json:
            _report(results, terminal, tables=arguments.all)
            for advice in _merge_advice(results, _logs_by_run(results)):
                terminal.show(Text(), advice)
    fields = {"files": [each.as_json() for each in results], "runs": runs}
    return Outcome(exit=Exit.worst(each.exit for each in results), fields=fields)


def _report(results: Sequence[FileResult], terminal: Terminal, *, tables: bool) -> None:
    """Print the requested tables, then the summary."""
    for each in results if tables else ():
        if each.check_result is not None:
            title = Text(f"{each.file}: {each.headline}", style=STYLES[each.exit])
            terminal.show(title, guarantees_table(each.check_result), Text())
    for each in results:
        if each.views:
            terminal.show(views_table(each.views, each.file if results[1:] else None), Text())
    if len(results) == 1:
        terminal.show(*report_one(results[0], terminal.columns))
    else:
        terminal.show(*report_many(results, terminal.columns, complete=not terminal.is_screen))


def _merge_advice(results: Sequence[FileResult], runs: Sequence[Sequence[str]]) -> Iterator[Text]:
    """Suggest `--merge` if the headers name the same run, or if each file has one process and something is amiss."""
    for logs in runs:
        names = listed(logs) if len(logs) <= NAMED_LOGS_MAX else f"{', '.join(logs[:NAMED_LOGS_MAX])} and others"
        yield Text(f"{names} are logs of one run: --merge checks them as one trace.")
    one_process_each = all(each.check_result and each.check_result.counts.processes == 1 for each in results)
    is_amiss = any(each.check_result and (each.check_result.notes or each.exit) for each in results)
    if not runs and len(results) > 1 and one_process_each and is_amiss:
        yield Text("Each file has one process. If they are logs of one run, --merge checks them as one trace.")


def _logs_by_run(results: Sequence[FileResult]) -> list[list[str]]:
    """Return the files whose headers name the same run, for each run that has several."""
    runs: dict[str, list[str]] = {}
    for each in results:
        if each.check_result is not None and each.check_result.run is not None:
            runs.setdefault(each.check_result.run, []).append(each.file)
    return [logs for logs in runs.values() if len(logs) > 1]


# ------------------------------------------------------------------------------------------------- files


@contextlib.contextmanager
def _open_files(words: Sequence[str], *, of_histories: bool = False) -> Iterator[list[tuple[str, Path]]]:
    """Yield the name and path of each file. Pipes are copied to temporary files, so that they can be read twice."""
    with contextlib.ExitStack() as stack:
        files: dict[str, Path] = {}
        for word in words:
            if word == STANDARD_STREAM:
                files["standard input"] = stack.enter_context(rereadable(word))
                continue
            for path in _expand(word, of_histories):
                files[str(path)] = stack.enter_context(rereadable(path))
        yield list(files.items())


def _expand(word: str, of_histories: bool) -> list[Path]:
    """Return the sorted files of a directory or a pattern, or else the one file. Raises InputError if none match."""
    path = Path(word)
    if path.is_dir() and of_histories:
        found = histories_in(path)
        problem = "there are no files in this directory"
    elif path.is_dir():
        found = sorted(filter(is_trace, path.rglob("*")))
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


def _skipped_traces(words: Sequence[str], used: Sequence[Path]) -> Iterator[FileResult]:
    """Yield an error for each trace in these directories that was left out because of its name."""
    error = "its name does not end in .jsonl: rename it, or name the files instead of their directory"
    for path in sorted({path for word in filter(os.path.isdir, words) for path in Path(word).rglob("*")}):
        if is_misnamed_trace(path) and path.resolve() not in map(Path.resolve, used):
            yield FileResult(file=str(path), path=path, error=error)


# ---------------------------------------------------------------------------------------------- checking


def _check_separately(
    files: Sequence[tuple[str, Path]], options: CheckOptions, scratch: Path, terminal: Terminal
) -> list[FileResult]:
    """Check each trace in the files. The result for an unusable file holds the error."""
    results: list[FileResult] = []
    with contextlib.ExitStack() as stack:
        meter = (
            stack.enter_context(terminal.progress("files", len(files))) if len(files) >= PROGRESS_FILES_MIN else None
        )
        for name, path in files:
            try:
                results.append(_check_one(name, path, options, keep_events=len(files) == 1))
            except AnotherTrace:
                (folder := scratch / str(len(results))).mkdir()
                results += [
                    _check_one(f"{name} (from line {line})", part, options) for line, part in parted(path, folder)
                ]
            if meter:
                meter.advance()
    return results


def _with_runs_merged(results: list[FileResult], options: CheckOptions, scratch: Path) -> list[FileResult]:
    """Replace the results for the logs of one run by the result for all of them together."""
    headless = [each for each in results if each.lacks_header and each.is_file]
    candidates: dict[str | None, list[FileResult]] = {}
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
            merged = _check_merged([*files.items()], options, Path(tempfile.mkdtemp(dir=scratch)), None)
            folder = os.path.relpath(os.path.commonpath([path.absolute().parent for path in files.values()]))
            merged = attrs.evolve(merged, file=f"{merged.file}{f' ({name})' if name else ''} in {folder}")
            results = [*(each for each in results if each.file not in files), merged]
    return results


def _runs_among(logs: list[FileResult], *, is_named: bool, depth: int = 0) -> Iterator[list[FileResult]]:
    """Yield all these logs if they are one run, or else the runs among those of each folder, and so on downwards.

    The logs of one run have different processes, or are different parts. Its name or its views must connect them.
    """
    if not logs[1:]:
        return
    logged = [name for each in logs for name in ([each.part] if each.part else each.processes.logged)]
    absent = {process for each in logs for process in each.processes.absent}
    folders: dict[tuple[str, ...], list[FileResult]] = {}
    for each in logs:
        folders.setdefault(Path(each.path).parent.parts[: depth + 1], []).append(each)
    if len(logged) == len({*logged}) and (is_named or not absent.isdisjoint(logged)):
        yield logs
    elif any(len(folder) > depth for folder in folders):
        for part in folders.values():
            yield from _runs_among(part, is_named=is_named, depth=depth + 1)


def _check_merged(
    files: Sequence[tuple[str, Path]], options: CheckOptions, scratch: Path, output: str | None
) -> FileResult:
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
    result = _check_one(f"{counted(len(files), 'log')} of one run", path, options, keep_events=True)
    result = attrs.evolve(result, first_lines=merged.first_lines)
    if output is None or not Path(output).is_file():
        return result
    return attrs.evolve(result, file=str(Path(output)), path=Path(output))


def _check_one(name: str, path: Path, options: CheckOptions, *, keep_events: bool = False) -> FileResult:
    """Check a file with one trace. Raises AnotherTrace if it has several."""
    try:
        check = FileCheck(path, options)
        kept = check if keep_events else None
        return FileResult(
            file=name,
            path=path,
            options=options,
            check_result=check.check_result,
            file_check=kept,
            processes=processes_of(check),
            part=part_of(check.header),
        )
    except AnotherTrace:
        raise
    except InputError as error:
        problem = str(error).replace(str(path), name)
        return FileResult(file=name, path=path, error=problem, lacks_header=isinstance(error, NoHeader))


def _prepare_for_tlc(each: FileResult, lines: int | None, path: Path) -> FileResult:
    """Add the events that TLC will get. If these are only the first `lines`, write them to `path`."""
    parts = parts_of(each.loaded()) if lines is None else whole_of(each.loaded(), lines)
    if lines is not None:
        with opened(each.path, may_be_cut=True) as source, path.open("wb") as prefix:
            prefix.writelines(itertools.islice(source, lines + 1))
    return attrs.evolve(
        each, parts=parts, parts_result=parts.python_result(), prefix_lines=lines, prefix_path=path if lines else None
    )


def _check_with_tlc(results: list[FileResult], cores: int | None, terminal: Terminal) -> list[FileResult]:
    """Add TLC's result for each file that could be read."""
    usable = [each for each in results if each.check_result is not None]
    if not usable:
        return results
    try:
        with terminal.progress("TLC", 2 * len(usable)) as meter:
            parts = {each.prefix_path or each.path: each.parts for each in usable if each.parts}
            paths = [each.prefix_path or each.path for each in usable]
            verdicts = check_by_spec(paths, cores=cores, on_done=meter.advance, chosen=parts)
    except EngineError as error:
        return [each if each.error else attrs.evolve(each, error=str(error)) for each in results]
    spec = dict(zip((each.file for each in usable), verdicts, strict=True))
    return [_with_spec(each, spec[each.file]) if each.file in spec else each for each in results]


def _with_spec(each: FileResult, spec: SpecCheckResult) -> FileResult:
    """Add TLC's result. It may reject a step only because the packet was sent after the end of another log."""
    assert each.check_result is not None, "TLC gets only the files that could be read"
    if spec.protocol and spec.rejection and each.check_result.ends_early:
        with open_trace(each.path) as reader:
            step = next((fields for line, fields in reader.objects() if line == spec.protocol.line), {})
        clock = step.get("clock")
        # The end of the file itself hides no earlier step, unless the file has one log after the other.
        ends = [end for end in each.loaded().ends if end.log or JOINED in reader.header.configuration]
        if isinstance(clock, int) and (earlier := [end for end in ends if end.clock < clock]):
            log = earlier[0].log or "a log"
            reason = (
                f"{spec.rejection}. But {log} ends earlier, and may lack the cause. If it does not, pass --complete."
            )
            spec = attrs.evolve(spec, protocol=None, unusable=reason)
    return attrs.evolve(each, spec=spec, error=spec.unusable)
