"""`vsync conform`: tests a program in any language against the guarantees (`vsync.conform`).

JSON: `program`, `level`, `profile`, `faults`, `features`, `runs`, `runs_planned`, `steps`, `seconds` and `failure`.
With `--init`, only `file` (the one to edit) and `files`.
- `failure` is null, or has `kind` ("safety", "accuracy", "progress", "validation" or "protocol"), `rule`, `sentence`,
  `details`,
  `step` (at which it breaks, from 1; null for progress), `nodes`, `moves`, `steps` (how many it depends on),
  `steps_left_out`, `explanations` (as in `vsync explain`), `moves_found`, `shrink_runs`, `repeats` (of the shrunk run),
  `recurrences` (how many of them broke the same rule) and `files` (`trace`, `picture`, `steps`, and by node its log).
  Its `out_of_budget` says whether the shrinking has left smaller runs untried for that reason.
- `aimed_runs` were made beside `runs`. They do not count towards `exercised`, `tried` and `requests`.
- `requests` counts each kind by outcome, and `refusals` has the last reason for each. `next_seed` gives new runs.
- `stopped_by` is null, or what ended the search early: "the time limit", "Ctrl-C", "SIGTERM" or "SIGHUP".
- `exercised` says for each guarantee and rule in how many runs it was, and `seldom_exercised` names those with under a
  tenth. `longest_fault_ms`, `most_messages` and `most_nodes` are maxima. `tried` counts runs by fault and situation.
  `absent_faults` never occurred, and a log's `situations` did: "snapshot transfer", "added node" or "removed node".
- `costs` has objects with `operation`, `packets`, `delays`, `reference_packets` and `reference_delays`.
- `deterministic` is null in real time, and `nondeterminism` is null or says where two runs differ.
- `spec` is null without `--spec-directory`. It has the trace `module`, TLC's `warnings`, and the number of accepted
  steps for each of the `actions`, and for each of the `variables` that were compared.
"""

import argparse
from pathlib import Path
from typing import TYPE_CHECKING

from rich.text import Text

from vsync.check.profiles import PRIMARY
from vsync.cli.conformance.conform_report import (
    junit_of,
    junit_of_error,
    report_as_json,
    show_report,
    validation_as_json,
)
from vsync.cli.guarantee_options import add_profile_options
from vsync.cli.layout import command, suggested
from vsync.cli.options import at_least, positive, refuse_beside
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.conform.evidence import save
from vsync.conform.given_runs import REPLAYS_MAX
from vsync.conform.levels import ALL_LEVELS, FAULTS, LOG, Settings
from vsync.conform.search import REAL_TIME_RUNS, RUNS, ProgramTest, Report
from vsync.conform.starters import LOG_STARTERS, STARTERS, write_log_starter, write_starter
from vsync.errors import InputError, VsyncError
from vsync.files.whole_files import write_whole
from vsync.outputs import check_report
from vsync.traces.format import PRIMITIVES

if TYPE_CHECKING:
    from vsync.conform.validation import Validation

DESCRIPTION = (
    "Test an implementation of group communication, or a replicated log such as Raft or Paxos (--level log), in any "
    "language. The command starts copies of the program, plays the network, the clock, the failure detector and the "
    "application, and checks each run. A failing run is saved at once, shrunk if possible, and explained. Ctrl-C or "
    "SIGTERM ends the shrinking, and the smallest run so far is reported.\n\n"
    "The program exchanges JSON lines on standard input and output. --init writes a starter program for you to "
    "complete.\n\n"
    "For group communication, the command also makes aimed runs, which lead into situations that random runs rarely "
    "reach. --runs does not count those."
)
EXAMPLES = (
    "vsync conform --init python",
    "vsync conform --init go --level log --output adapter",
    "vsync conform --level fifo --runs 20 -- python3 node.py",
    "vsync conform --level fifo --runs 20 --faults delay,loss -- python3 node.py",
)
EXIT_CODES = {
    0: "every run that was made has passed",
    1: "a run violates a guarantee, makes no progress, breaks the protocol, or is rejected by the trace module",
    2: "the program does not start, invalid input, an error, or Ctrl-C before any run has failed",
}
OUTPUT = "conform-failure"
DEFAULTS = Settings(level="fifo")


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the command."""
    add = parser.add_argument
    add("program", nargs="*", metavar="PROGRAM", help="after --: the program and its arguments")
    add("--level", choices=ALL_LEVELS, metavar="LEVEL", help=f"what to test: {', '.join(ALL_LEVELS)}")
    starters = f"write a starter instead: {', '.join(STARTERS)}; with --level log: {', '.join(LOG_STARTERS)}"
    add("--init", choices=STARTERS | LOG_STARTERS, metavar="LANGUAGE", help=starters)
    runs = (
        f"how many runs, not counting aimed runs; a few are always made (default: {RUNS}; in real time "
        f"{REAL_TIME_RUNS})"
    )
    add("--runs", type=positive, metavar="N", help=runs)
    limit = "end the command after this time, with a report of what was found (default: none)"
    add("--time-limit", type=positive, metavar="SECONDS", help=limit)
    add(
        "--seed", type=at_least(0), default=0, metavar="N", help="the first seed; each seed gives 100 runs (default: 0)"
    )
    add(
        "--nodes",
        type=positive,
        metavar="N",
        help="how many nodes a run begins with (default: 2 to 5; 3 to 5 for a log)",
    )
    add(
        "--failures",
        type=positive,
        metavar="N",
        help="how many nodes may crash or be suspected in a run (default: any number, but not all crash permanently; "
        "at the levels fifo, causal, total and log, only a minority does)",
    )
    add(
        "--faults",
        metavar="LIST",
        help=f"the faults to inject: none, or a comma-separated list of {', '.join(FAULTS)} (default: those "
        "of the level)",
    )
    add("--primitives", metavar="LIST", help=f"request only some of {', '.join(PRIMITIVES)} (default: all)")
    add_profile_options(parser)
    add(
        "--real-time",
        action="store_true",
        help="for a program that uses its own timers and does not write 'done'; failing runs are not shrunk",
    )
    patience = (
        "the virtual time in which the group must make progress after the faults; "
        f"at the level log, a run fails only after ten times as long (default: {DEFAULTS.patience_ms})"
    )
    add("--patience", type=positive, default=DEFAULTS.patience_ms, metavar="MS", help=patience)
    timeout = f"the limit on the real time of one step of a node (default: {DEFAULTS.step_seconds:g})"
    add("--step-timeout", type=float, default=DEFAULTS.step_seconds, metavar="SECONDS", help=timeout)
    memory = f"the limit on the resident memory of one node, with its child processes (default: {DEFAULTS.memory_mib})"
    add("--memory-limit", type=positive, default=DEFAULTS.memory_mib, metavar="MIB", help=memory)
    validate = "validate the steps that the program writes against the trace module in this folder (needs Java)"
    add("--spec-directory", type=Path, metavar="DIR", help=validate)
    add("-o", "--output", metavar="DIR", help=f"the folder for a failing run (default: {OUTPUT}), or for the starter")
    add("--junit", metavar="FILE", help="also write the result as JUnit XML")
    cores = "search this many seeds at once (default: all cores; 1 in real time, or if the program's runs vary)"
    add("--cores", type=positive, metavar="N", help=cores)
    add("--dask", default="", metavar="ADDRESS", help="have the workers of this Dask scheduler search the seeds")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command."""
    if arguments.init:
        return _init(arguments, terminal)
    if not arguments.level or not arguments.program:
        raise InputError(
            "give a level and a program, as in: vsync conform --level fifo -- ./node. "
            "To get a program, run: vsync conform --init python"
        )
    refuse_beside(arguments, "--dask", ["--cores"], why="all work is done on the cluster")
    settings, folder = _settings(arguments), Path(arguments.output or OUTPUT)
    if folder.exists() and not folder.is_dir():
        raise InputError(f"{folder} is not a folder: name another with --output")
    if arguments.junit and not Path(arguments.junit).parent.is_dir():
        raise InputError(f"{arguments.junit}: there is no such folder: create it, or name another file")
    if arguments.junit:
        check_report(Path(arguments.junit))
    try:
        validation = _validation(arguments.spec_directory, folder)
        report, tried = _search(arguments, settings, folder, terminal.began, validation)
    except (VsyncError, KeyboardInterrupt, SystemExit) as error:
        if arguments.junit:  # or else CI would show an older report
            why = str(error) if isinstance(error, VsyncError) else "the test was interrupted before any run had failed"
            write_whole(Path(arguments.junit), junit_of_error(why, settings.level, command(*arguments.program)))
        raise
    if report.failed and report.failed.failure:
        failure = report.failed.failure
        terminal.note_failure(f"{failure.rule}: {failure.sentence}; the run is in {folder}")
    try:  # the files come first, since a closed pipe ends the command
        if arguments.junit:
            write_whole(Path(arguments.junit), junit_of(report, command(*arguments.program)))
        files = save(report.failed, folder) if report.failed else {}
    finally:
        show_report(report, tried, terminal, validation)
    if report.failed and report.failed.failure:
        terminal.show(Text(), Text(f"Line numbers are those of {files['trace']}. The picture is {files['picture']}."))
        is_broken = report.failed.failure.kind == "protocol"
        but = ", except the outputs of a step that did not end properly" if is_broken else ""
        terminal.show(Text(f"The inputs and outputs of these steps are in {files['steps']}{but}."))
        replay = command("vsync", "replay", files["trace"], "--", *arguments.program)
        effect = "makes the same moves again" if settings.real_time else "repeats this run"
        if report.nondeterminism:
            effect = f"makes the same moves until they fail, at most {REPLAYS_MAX} times"
        stepping = command("vsync", "replay", files["trace"], "--step", "--", *arguments.program)
        commands = {replay: effect, stepping: "also shows the packets that lead to the failure"}
        if report.failed.rejected_line:
            check = command("vsync", "check", "--spec", "--spec-directory", arguments.spec_directory, files["trace"])
            commands[check] = "validates it again"
        if not report.failed.failure.needs_earlier_runs:
            terminal.show(suggested(commands, terminal.columns))
    fields = {"program": arguments.program, **report_as_json(report, files), "spec": validation_as_json(validation)}
    return Outcome(exit=Exit.HOLDS if report.passed else Exit.VIOLATED, fields=fields)


def _validation(spec_directory: Path | None, folder: Path) -> "Validation | None":
    if spec_directory is None:
        return None
    from vsync.conform.validation import Validation

    return Validation(spec_directory, folder)


def _search(
    arguments: argparse.Namespace, settings: Settings, folder: Path, began: float, validation: "Validation | None"
) -> tuple[Report, str]:
    """Test the program. Return the report, and a phrase that says how many of the planned runs were made.

    If a signal interrupts the search after a run has failed, the failure is still reported. If no run has failed, the
    signal ends the command.
    """
    test = ProgramTest(
        arguments.program,
        settings,
        arguments.runs,
        arguments.time_limit,
        is_shown=True,
        folder=lambda: folder,
        validation=validation,
    )
    test.progress.began = began
    report = test.run(arguments.seed, arguments.cores, arguments.dask)
    if report.passed and test.progress.is_interrupted:
        test.progress.finish()
    return report, test.progress.tried


def _settings(arguments: argparse.Namespace) -> Settings:
    faults = arguments.faults
    settings = Settings(
        level=arguments.level,
        faults=FAULTS if faults is None else () if faults == "none" else faults,
        primitives=PRIMITIVES if arguments.primitives is None else arguments.primitives,
        nodes=arguments.nodes,
        failures=arguments.failures,
        profile=arguments.profile or PRIMARY,
        without=arguments.without or (),
        patience_ms=arguments.patience,
        step_seconds=arguments.step_timeout,
        memory_mib=arguments.memory_limit,
        real_time=arguments.real_time,
    )
    settings.refuse_absent_faults(are_named=faults is not None)
    return settings


def _init(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    language, folder, is_log = arguments.init, Path(arguments.output or ""), arguments.level == LOG
    if arguments.program or (arguments.level and not is_log):
        raise InputError("--init only writes a starter: leave out the program, and leave out --level unless it is log")
    refuse_beside(arguments, "--init", ["--spec-directory"], why="it only writes a starter")
    starter = (LOG_STARTERS if is_log else STARTERS).get(language)
    if starter is None:
        remedy = f"choose from {', '.join(LOG_STARTERS)}" if is_log else "add --level log"
        raise InputError(
            f"there is no starter in {language} for {'a log' if is_log else 'group communication'}: {remedy}"
        )
    steps = {command("cd", folder): ""} if arguments.output else {}
    steps |= {command(*starter.build): "builds it"} if starter.build else {}
    if is_log:
        paths = write_log_starter(language, folder)
        test = command("vsync", "conform", "--level", LOG, "--runs", "20", "--", *starter.run)
        steps[test] = f"passes; then put your library in place of tinyraft in {starter.file}"
    else:
        paths = [write_starter(language, folder)]
        for level, outcome in (("fifo", "passes"), ("causal", "fails, and shows why")):
            steps[command("vsync", "conform", "--level", level, "--", *starter.run)] = outcome
    files = [*map(str, paths)]
    terminal.show(Text(f"Wrote {', '.join(files)}."), Text(), suggested(steps, terminal.columns))
    return Outcome(exit=Exit.HOLDS, fields={"file": str(folder / starter.file), "files": files})
