"""`vsync check`: checks traces of this implementation or of any other group communication system.

A file contains one or more traces or logs of nodes. A directory stands for all `.jsonl` files in it,
compressed or not, a pattern with `*` for the files that it matches, and `-` for standard input.

The trace checker checks the guarantees. With `--spec`, TLC also checks them with the formulas of the specification, and
checks protocol events against its actions. The two must agree. TLC gets all steps, including those in the files
`*.steps` of a directory, but only samples of the service events of a long trace (`vsync.modelcheck.validation.parts`).
With `--prefix N`, it gets only the beginning. The trace checker gets the whole trace, and also what TLC gets.

If `--spec-directory` has a user's trace module, TLC checks the steps against that, and does nothing else (`own_steps`).

A guarantee for which a trace lacks the necessary events is not checked, and never counts as held. If no guarantee can
be checked, the exit code is 2. So it is if the logs are legal only if a process that looks alive has failed, or if a
log was cut at a start or an end that it does not show, unless they are said to be complete: then that is a violation.
Input that was not used also gives 2 (`unused`). The rules are in `vsync.check.verdict`.

With `--merge`, all files form one trace, as when each node writes its own log. Lines are then counted through all
files, and `-o` writes the merged trace, so that the other commands can read it. Without it, logs are merged if they
evidently belong to one run.

JSON: `files`, an object for each trace, and `runs`, which lists the files of each run that has several logs.
- A trace has `file`, `verdict`, `error`, `judgement` (null if it is invalid), `required_but_not_judged`, `unused` (a
  phrase for each cause of `--allow` that applies) and `first_lines` (with `--merge`, where each log begins).
- A `judgement` has `holds`, `accepted` (nothing is violated, although something may be undecided), `findings`,
  `counts`, `source`, `run`, `profile`, `required`, `allowed`, `unused`, `unknown`, `truncated`, `ends_early`, `notes`,
  `unrecorded`, `doubts`, `failure` and `origins`. `help(vsync.check.CheckResult)` explains them.
- A finding has `guarantee`, `group`, `status` ("held", "violated", "follows" or "not judged"), `reason`, `cases`,
  `times`, `violation` and `conflict` (what missing events would explain). The last two are null, or have `guarantee`,
  `group`, `line`, `others` (further lines), `sentence` and `unless`.
- With `--views`, `views` has objects with `group`, `view`, `line`, `members`, `multicasts`, `deliveries` and
  `violations`.
- With `--spec`, `spec` has TLC's `accepted`, `violated`, `conflicts`, `steps`, `unjudged`, `unusable` and `rejected`
  (null, or `module`, `line`, `reason`, `explanation` and the accepted `steps_before`). `prefix` and `events_for_tlc`
  say how much TLC got, if not all, and `disagreement` how the two checkers differ. `left_out_by_tlc` lists the
  guarantees that TLC has not checked, because it cannot be told of a gap in a log.
- In `spec`, `checked` and `not_checked` have the `steps` of each `module`. `lacks` and `not_compared` list what the
  verdict leaves out, `unread_edits` the edited definitions that TLC has not read, and `warnings` its warnings. The
  files `*.steps` of a run are one more trace, at the end.
- With a trace module of your own, `spec` has `module`, `accepted`, `steps`, `rejected`, `unusable` and `warnings`, and
  the number of steps for each of the `actions`, and for each of the `variables` that were compared.

Spec: VSProperties, TraceService, TraceCbcast, TraceSiteViews. Paper: 2.4.
"""

import argparse
import contextlib
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path

import attrs
from rich.text import Text

from vsync.check.many_files import (
    CheckedTrace,
    check_merged,
    check_runs,
    find_logs,
    open_files,
    skipped_traces,
    unread_note,
)
from vsync.check.profiles import CheckOptions
from vsync.check.runs import LogFile, Run, runs_among
from vsync.check.summary import summary_of
from vsync.check.unused import CAUSES
from vsync.cli.guarantee_options import add_check_options, check_options
from vsync.cli.layout import command
from vsync.cli.options import (
    leads_to_standard_output,
    positive,
    refuse_alone,
    refuse_beside,
    warn_of_checkout,
)
from vsync.cli.outcome import STYLES, Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.cli.traces.check_report import guarantees_table, report_many, report_one, views_table
from vsync.cli.traces.file_result import FileResult
from vsync.cli.traces.junit import junit, junit_of_interruption
from vsync.cli.traces.node_logs import node_steps
from vsync.cli.traces.own_steps import each_alone, own_coverage, with_own_steps, with_unread_module
from vsync.cli.traces.partial_logs import with_spec
from vsync.cli.traces.spec_coverage import StepProgress, coverage
from vsync.cli.traces.unused import add_allow
from vsync.errors import EngineError, EngineStopped, InputError
from vsync.files.folders import files_below
from vsync.files.locate import modules_from
from vsync.files.whole_files import write_whole
from vsync.jobs.interrupts import cause_of
from vsync.modelcheck.validation.agreement import checked_by_spec
from vsync.modelcheck.validation.own.trace_module import TraceModule, refuse_unread, trace_module_in
from vsync.modelcheck.validation.parts import parts_of
from vsync.outputs import check_report
from vsync.traces.files import has_node_steps, without_copies
from vsync.traces.jepsen_store import is_of_jepsen

DESCRIPTION = (
    "Check traces of vsync or of any other system against the guarantees of virtual synchrony, and explain the "
    "violations. If a trace does not exercise a guarantee, the summary counts it among those that do not apply, and "
    "--all lists it as not checked. If a guarantee cannot be checked because of a gap in a log, the summary names the "
    "guarantee and the log. The output of Jepsen and Maelstrom is recognized, and checked for what its workload "
    "promises.\n\n"
    "If you name a folder, the command checks the .jsonl files in and below it, including those in linked and hidden "
    "folders. A folder that cannot be read is an error. The report mentions the files that were skipped. A link to an "
    "enclosing folder is reported, and not followed.\n\n"
    "Logs whose headers name the same run are checked together. Other logs belong together if one refers to another, "
    "as when A's log has a view with B, or delivers a message that B's log multicasts. If a log fits several named "
    "runs, it joins the run that is nearest to it in the folder tree, or none if there is a tie. An unnamed run also "
    "includes the other unnamed logs in its folder. Two files with events of the same process are different runs, "
    "unless they are parts of one rotated log.\n\n"
    "Each vsync cluster writes the name of its run into its logs. If the setting 'cluster' is wrong, each node may "
    "form a cluster of its own, whose log looks correct by itself. So if the runs in one folder have no node in "
    "common, the verdict is undecided. Put the logs of separate clusters into separate folders. Logs of vsync 0.13.0 "
    "and earlier do not name their node, so each of their runs is checked by itself.\n\n"
    "The exit code is 1 for the counterexample of a model, and for a simulated run in which your application has "
    "failed, even if no guarantee is violated. With --guarantee, only that guarantee counts."
)
EXAMPLES = (
    "vsync check logs/ --guarantee VirtualSynchrony",
    "vsync check run.jsonl --spec --prefix 1000",
)
EXIT_CODES = {
    0: "every guarantee that was checked holds",
    1: "a guarantee is violated, or TLC rejects the trace",
    2: "a trace is invalid; or it has no violation, but is undecided, exercises no guarantee, misses a --require, "
    "or TLC cannot check it. A violation in another trace gives 1 all the same",
}
PROGRESS_FILES_MIN = 100
"""From this number of files on, progress is shown."""
NAMED_LOGS_MAX = 5
TRACE_OPTIONS = ("--merge", "--guarantee", "--require", "--views", "--junit", "--profile", "--complete")


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the command."""
    add = parser.add_argument
    add("file", nargs="+", metavar="FILE", help="a trace, a directory of traces, a Jepsen store folder, or - for stdin")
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
    add("--budget", type=positive, metavar="N", help="for histories: the maximum number of search steps per key")
    add("--views", action="store_true", help="list what happened in each view")
    add("--junit", type=Path, metavar="FILE", help="write the verdicts as JUnit XML")
    add("--spec", action="store_true", help="also check with TLC: protocol events, or a history (slower; needs Java)")
    add(
        "--prefix",
        type=positive,
        metavar="N",
        help="with --spec: give TLC only the first N lines, in the order of the run",
    )
    add("--cores", type=positive, metavar="N", help="with --spec: the cores for TLC (default: all)")
    add(
        "--spec-directory",
        type=Path,
        metavar="DIR",
        help="with --spec: your own trace module, or an edited copy of the specification",
    )


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command."""
    try:
        return _run(arguments, terminal)
    except (KeyboardInterrupt, EngineStopped):
        if arguments.junit:  # or else CI would show an older report
            check_report(arguments.junit, traces=[Path(word) for word in (*arguments.file, arguments.output) if word])
            write_whole(arguments.junit, junit_of_interruption(terminal.failures))
        raise


def _run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    if arguments.output and leads_to_standard_output(arguments.output):
        terminal.results_to_messages()
    refuse_alone(arguments, "--spec", ("--prefix", "--cores", "--spec-directory"), why="it applies only to TLC")
    directory = arguments.spec_directory
    if directory is None:
        if arguments.spec:
            warn_of_checkout(terminal.say)
        return _check(arguments, terminal)
    from vsync.modelcheck.tla.older_copies import library_for_traces

    if not files_below(directory.parent if directory.is_file() else directory, "*.tla"):
        raise InputError(f"{directory} has no TLA+ modules: name your own, or a copy of the specification")
    if module := trace_module_in(directory):
        why = f"{module.name} checks the steps of each file, in the order of its lines"
        refuse_beside(arguments, "--spec-directory", ("--merge", "--model"), why=why)
        return _check(arguments, terminal, module)
    library, too_old = library_for_traces(directory)
    if too_old:
        raise InputError(f"{directory}: {too_old}")
    refuse_unread(directory, library)
    with modules_from(library):
        return _check(arguments, terminal)


def _check(arguments: argparse.Namespace, terminal: Terminal, module: TraceModule | None = None) -> Outcome:
    required = [name for names in arguments.require or () for name in names.split(",")]
    options = check_options(arguments, arguments.guarantee, required)
    refuse_alone(arguments, "--merge", ("--output",), why="otherwise each file is a separate trace")
    if arguments.junit:
        check_report(arguments.junit, traces=[Path(word) for word in (*arguments.file, arguments.output) if word])
    refuse_beside(arguments, "--model", TRACE_OPTIONS, why="a client history is not a trace")
    if arguments.model or (not module and all(is_of_jepsen(Path(word)) for word in arguments.file)):
        from vsync.cli.traces.check_histories import check_histories

        if given := [option for option in TRACE_OPTIONS if getattr(arguments, option.removeprefix("--"))]:
            raise InputError(f"{given[0]} applies only to traces, and Jepsen writes client histories")
        with open_files(arguments.file, of_histories=True) as files:
            return check_histories(files, arguments, terminal)
    refuse_alone(arguments, "--model", ("--initial", "--budget"), why="it applies only to client histories")
    with (
        open_files(arguments.file, with_steps=arguments.spec and not module) as files,
        tempfile.TemporaryDirectory(prefix="vsync-") as directory,
    ):
        scratch = Path(directory)
        traces = [path for _, path in files] + ([Path(arguments.output)] if arguments.output else [])
        found: list[LogFile] = []
        of_nodes = [path for _, path in files if arguments.spec and not module and has_node_steps(path)]
        if arguments.merge and len(of_nodes) == len(files):
            of_nodes = []
        logs = [(name, path) for name, path in files if path not in of_nodes]
        if arguments.merge:
            _refuse_copies(logs)
            checked = [check_merged(logs, options, scratch, arguments.output)]
        else:
            found = find_logs(logs, scratch)
            runs = each_alone(found, module) if module else runs_among(found)
            checked = _check_with_progress(runs, options, scratch, terminal)
        checked += skipped_traces(arguments.file, traces)
        unread = unread_note(arguments.file, (*traces, *(each.path for each in checked)))
        results = [FileResult(**attrs.asdict(each, recurse=False)) for each in checked]
        if arguments.merge:
            results[0].note_failure(terminal)
        if module:
            results = with_own_steps(results, module, arguments.prefix, terminal)
        elif arguments.spec:
            results += node_steps(of_nodes, checked, scratch, options)
            results = [_prepare_for_tlc(each, arguments.prefix) if each.check_result else each for each in results]
            results = _check_with_tlc(results, arguments.cores, arguments.prefix, terminal)
            results = [with_unread_module(each, arguments.spec_directory) for each in results]
        if arguments.views:
            results = [attrs.evolve(r, views=(*summary_of(r.loaded()),)) if r.check_result else r for r in results]
        deciding = [each for each in results if not each.is_left_out]
        if arguments.junit:
            write_whole(arguments.junit, junit(deciding))
        if not terminal.json:
            notes = [*(own_coverage(results) if module else coverage(results)), *_unreplayed(arguments, logs)]
            notes += [Text(unread, style="dim")] if unread else []
            _report(deciding, terminal, notes, tables=arguments.all)
        elif unread:
            terminal.say(unread)
    fields = {"files": [each.as_json() for each in results], "runs": _logs_by_run(found)}
    return Outcome(exit=Exit.worst(each.exit for each in deciding), fields=fields)


def _refuse_copies(logs: Sequence[tuple[str, Path]]) -> None:
    """Raise InputError for a log beside a copy of it or a link to it: merged, its events would happen twice."""
    originals = set(without_copies(path for _, path in logs))
    names: dict[Path, str] = {}
    for name, path in logs:
        first = names.setdefault(path.resolve(), name) if path.is_file() else name
        if first != name:
            raise InputError(f"{first} and {name} are the same file: leave one of them out")
        if path not in originals:
            raise InputError(f"{name} comes from copying another of these logs: leave it out, or name their directory")


def _report(results: Sequence[FileResult], terminal: Terminal, covered: Sequence[Text], *, tables: bool) -> None:
    """Print the requested tables, then the summary. The files `*.steps` get their own verdict only if they fail."""
    results = [each for each in results if each.exit or not each.is_supplement]
    if len(results) == 2 and results[1].is_supplement and results[1].exit is Exit.VIOLATED and not results[0].exit:
        results = results[1:]
    for each in results:
        if tables and each.check_result is not None:
            title = Text(f"{each.file}: {each.headline}", style=STYLES[each.exit])
            terminal.show(title, guarantees_table(each.check_result, each.names), Text())
    for each in results:
        if each.views:
            terminal.show(views_table(each.views, each.names, each.file if results[1:] else None), Text())
    if len(results) == 1:
        terminal.show(*report_one(results[0], terminal.columns, covered))
    else:
        terminal.show(*report_many(results, terminal.columns, covered, complete=not terminal.is_screen))


def _unreplayed(arguments: argparse.Namespace, logs: Sequence[object]) -> Iterator[Text]:
    """Point out recordings, if they are all that a directory has of its sites."""
    for word in () if logs else arguments.file:
        if files_below(Path(word), "*.recording*", hidden=True):
            replay = command("vsync", "replay", word, "--actions", "-o", "run.jsonl")
            yield Text(f"Not checked: the recordings. `{replay}` writes their steps as a trace.", style="yellow")


def _logs_by_run(logs: Sequence[LogFile]) -> list[list[str]]:
    """Return the files whose headers name the same run, for each run that has several."""
    runs: dict[str, list[str]] = {}
    for log in logs:
        if log.run is not None:
            runs.setdefault(log.run, []).append(log.name)
    return [names for names in runs.values() if len(names) > 1]


def _check_with_progress(
    runs: Sequence[Run], options: CheckOptions, scratch: Path, terminal: Terminal
) -> list[CheckedTrace]:
    """Check each run, and show the progress if there are many files."""
    files = sum(map(len, runs))
    with terminal.progress("files", files) if files >= PROGRESS_FILES_MIN else contextlib.nullcontext() as meter:

        def on_done(run: Run, checked: CheckedTrace) -> None:
            FileResult(**attrs.asdict(checked, recurse=False)).note_failure(terminal)
            if meter:
                meter.advance(len(run))

        return check_runs(runs, options, scratch, on_done)


def _prepare_for_tlc(each: FileResult, prefix: int | None) -> FileResult:
    """Add the service events that TLC will get."""
    parts = parts_of(each.loaded(), prefix)
    return attrs.evolve(each, parts=parts, parts_result=parts.python_result(), prefix_lines=prefix)


def _check_with_tlc(
    results: list[FileResult], cores: int | None, prefix: int | None, terminal: Terminal
) -> list[FileResult]:
    """Add TLC's result for each file that could be read."""
    usable = [each for each in results if each.check_result is not None]
    if not usable:
        return results
    paths = [each.path for each in usable]
    parts = {each.path: each.parts for each in usable if each.parts}
    # In a log, the count of steps says more than that of the few traces of one run.
    total = 2 * len(usable) if len(usable) > NAMED_LOGS_MAX or terminal.messages.file.isatty() else None
    with terminal.progress("TLC", total) as meter:
        steps = StepProgress(terminal, meter)
        checked: dict[str, FileResult] = {}
        verdicts = checked_by_spec(
            paths, cores=cores, on_done=meter.advance, on_steps=steps.add, chosen=parts, prefix=prefix
        )
        try:
            with contextlib.closing(verdicts):
                for index, verdict in verdicts:
                    result = with_spec(usable[index], verdict)
                    result.note_failure(terminal)
                    checked[result.file] = result
        except EngineError as error:
            return [each if each.error else attrs.evolve(each, error=str(error)) for each in results]
        except KeyboardInterrupt as stop:
            raise EngineStopped(
                f"stopped by {cause_of(stop)} before the result was complete. TLC had accepted {steps}."
            ) from None
    return [checked.get(each.file, each) for each in results]
