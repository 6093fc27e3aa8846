"""`vsync replay` for journals: it runs the user's `main` on each (`vsync.testing.journals`), or says what they contain.

The application runs in this process and thread, with its standard input, so `breakpoint()` works. Time is virtual, and
no site is running, so nothing expires while the debugger waits.

The tools of another release may have taken other steps. So if the replay of its journal goes wrong, nobody can tell
whether the application is to blame, and the exit code is 2.

JSON for journals: `file`, `result` (the worst of all) and `journals`, each with `file`, `node`, `address`, `processes`,
`groups`, `began`, `simulated`, `seconds`, `calls` and `end`. With `--main` it also has `result` ("exact", "equivalent",
"stopped", "differs" or "failed"), `difference` (null, or `seconds`, `expected`, `came` and `place`), `failure` (null,
or the exception), `departure` (null, or what differed before any call did) and `stop` (null, or where `--until`
stopped). With `--step` it has `steps`. A step, a departure and a stop have `seconds`, `words` and `place`.
For the journals of a simulation, `--main` adds `failure` (null, or the error if the replicas still differ) and
`divergence` (as in `vsync explain`).
"""

import argparse
import contextlib
import sys
from collections import defaultdict, deque
from collections.abc import Iterable, Iterator
from itertools import count
from pathlib import Path
from typing import Any, Final

import attrs
import msgspec
from rich.text import Text

from vsync.check.narration.steps import ToldStep
from vsync.cli.layout import command, suggested
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.simulation.journal_contents import Contents, contents_of
from vsync.cli.simulation.journal_replicas import ReplayedReplicas
from vsync.cli.simulation.journal_run import JournalRun, is_selected, step_as_json, steps_in
from vsync.cli.simulation.journal_stops import LineWatch
from vsync.cli.simulation.journal_targets import JournalTarget
from vsync.cli.simulation.replay_navigation import Target, nothing_has
from vsync.cli.simulation.replay_page import draw_steps
from vsync.cli.simulation.replay_steps import text_of
from vsync.cli.simulation.user_main import imported_main
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.node.client.journal_format import head_of
from vsync.node.storage.append_file import as_part, uncompressed
from vsync.testing.divergence.telling import blamed_text
from vsync.testing.failed_runs import FAILURE_TRACE, divergence_commands
from vsync.testing.failures import summary_of
from vsync.testing.journal_steps import in_order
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
    if not arguments.main:
        return _describe(journals, _Steps(_failure_of(journals), arguments, terminal), arguments, terminal)
    folders: defaultdict[Path, list[Contents]] = defaultdict(list)
    for each in journals:
        folders[each.path.parent].append(each)
    if len(folders) == 1 or arguments.until or not any(map(_failure_of, folders.values())):
        return _replay_run(journals, names, arguments, terminal)
    # A search saves each run in a folder, and only the replicas of one run can be compared.
    if arguments.page:
        raise InputError(f"--page is for one run, but there are {len(folders)}: name only one folder")
    outcomes = []
    for folder, of_run in sorted(folders.items()):
        outcomes.append(_replay_run(of_run, [str(folder)], arguments, terminal))
        terminal.show(Text())
    worst = max(outcomes, key=lambda outcome: RESULTS.index(outcome.fields["result"]))
    reports = [report for outcome in outcomes for report in outcome.fields["journals"]]
    code = Exit.worst(outcome.exit for outcome in outcomes)
    decisive = next(outcome for outcome in outcomes if outcome.exit is code)
    return Outcome(exit=decisive.exit, fields={**worst.fields, "journals": reports}, error=decisive.error)


def _replay_run(
    journals: list[Contents], names: list[str], arguments: argparse.Namespace, terminal: Terminal
) -> Outcome:
    """Run the program on the journals of one run. The commands that are suggested call it by these `names`."""
    steps = _Steps(_failure_of(journals), arguments, terminal)
    runs = sorted({str(each.path.parent) for each in journals if each.path.with_name(FAILURE_TRACE).is_file()})
    if runs and not (steps.failure or arguments.until):
        terminal.say(f"The replicas are not compared. For that, name the folder of one run, as in {command(runs[0])}.")
    reports: list[dict[str, Any]] = []
    doubts: list[str] = []
    # The steps of one journal are shown as they happen. Those of several are merged, so that a race can be seen.
    are_merged, kept = bool(journals[1:] or steps.failure) and not arguments.until, list[list[ToldStep]]()
    line = LineWatch.named_by(arguments.until or "")
    prints_to = sys.stderr if terminal.json else sys.stdout  # what the application prints is no part of the JSON
    target = None
    if arguments.until and not line:
        target = JournalTarget(arguments.until, lambda: steps.merged(steps_in(each, arguments) for each in journals))
        journals = [each for each in journals if target.concerns(each.node)]
    replicas = ReplayedReplicas(steps.failure) if all(each.is_simulated for each in journals) else None
    as_script = any(each.is_of_script for each in journals)
    has_fault = False  # in a journal about which there is no doubt
    for contents in journals:
        with contextlib.redirect_stdout(prints_to), imported_main(arguments.main, as_script=as_script) as main:
            kept.append([])
            show = kept[-1].append if are_merged else steps.show
            run = JournalRun(main, contents, line or target, replicas, show, arguments, terminal)
            if reports:
                terminal.show(Text())
            terminal.show(*contents.heading())
            reports.append(contents.as_json() | run.report(_failure_beside(contents)))
        if run.doubt:
            doubts.append(run.doubt)
        elif reports[-1]["result"] in ("differs", "failed"):
            has_fault = True
            terminal.note_failure(f"{contents.path}: the replay fails, or differs from the journal")
        if run.has_quit:
            break
    result = max((report["result"] for report in reports), key=RESULTS.index, default="exact")
    is_wrong = result in ("differs", "failed")
    if not is_wrong and not any(report["stop"] for report in reports):
        if line:
            raise InputError(line.why_not_reached())
        if target:
            raise InputError(target.why_not_found())
    if are_merged and steps.failure and result == "exact":
        kept = [_with_lines(steps_in(each, arguments), told) for each, told in zip(journals, kept, strict=True)]
    if are_merged:
        steps.show_merged(kept)
    fields: dict[str, Any] = {"file": arguments.file, "journals": reports}
    if replicas and are_merged and not any(report["result"] == "stopped" for report in reports):
        if verdict := replicas.conclude(steps.merged(kept), calls_differ=is_wrong, with_bodies=arguments.bodies):
            terminal.show(Text(), *verdict)
        result, steps.divergence = max(result, replicas.result, key=RESULTS.index), replicas.divergence
        fields["failure"] = replicas.error and summary_of(replicas.error)
        fields["divergence"] = msgspec.to_builtins(replicas.divergence)
    elif replicas:
        steps.divergence = None  # the steps have other numbers
    steps.finish()
    if not (arguments.step or arguments.until):
        typed = command("vsync", "replay", *names, "--main", arguments.main)
        until = command(f"step {steps.divergence.step}") if steps.divergence and steps.divergence.step else "WORDS"
        next_steps = {
            f"{typed} --step --bodies": "shows each call, and the line that made it",
            f"{typed} --until {until}": "stops in your code at that call or event",
        }
        terminal.show(Text(), suggested(next_steps, terminal.columns))
    if doubts and not has_fault:
        return Outcome(exit=Exit.NOT_CHECKED, fields=fields | {"result": result}, error=doubts[0])
    code = Exit.VIOLATED if result in ("differs", "failed") else Exit.HOLDS
    return Outcome(exit=code, fields=fields | {"result": result})


def _failure_of(journals: list[Contents]) -> Failure | None:
    """Return the failure of a search, if these are all the journals that it has saved."""
    failure, folder = _failure_beside(journals[0]), str(journals[0].path.parent)
    if failure and {each.resolve() for each in _journals_in([folder])} == {each.path.resolve() for each in journals}:
        return failure
    return None


def _failure_beside(journal: Contents) -> Failure | None:
    """Return the failure that a search has saved in the folder of a journal, if it has."""
    trace = journal.path.with_name(FAILURE_TRACE)
    if not trace.is_file():
        return None
    with open_trace(trace) as reader:
        return failure_of(reader.header)


def _with_lines(recorded: Iterable[ToldStep], replayed: Iterable[ToldStep]) -> list[ToldStep]:
    """Return the recorded steps, each with the line of the application that caused it in the replay.

    The replayed steps cannot be used directly, because their order may differ. A replay lists a call when it is made,
    but a journal lists it when its batch is sent. The report numbers the steps as the journal does.
    """
    twins: defaultdict[str, deque[ToldStep]] = defaultdict(deque)
    for step in replayed:
        twins[step.caption].append(step)
    steps = []
    for step in recorded:
        twin = twins[step.caption].popleft() if twins[step.caption] else step
        steps.append(attrs.evolve(step, place=twin.place, sentences=twin.sentences))  # `--only` finds the line in those
    return steps


class _Steps:
    """Prints and draws the steps. If the journals are those of a failing simulation, it also has that `failure`."""

    def __init__(self, failure: Failure | None, arguments: argparse.Namespace, terminal: Terminal) -> None:
        self._arguments, self._terminal = arguments, terminal
        self._numbers, self._for_page = count(1), list[ToldStep]()
        self.failure = failure
        # Internal steps are counted too, so the stored numbers would not fit.
        self.divergence = self.failure.divergence if self.failure and not arguments.internal else None
        self._has_matched = False

    def show(self, step: ToldStep) -> None:
        """Take the next step."""
        step = attrs.evolve(step, number=next(self._numbers))
        if self.divergence and not self._arguments.main:  # it was stored without bodies
            self.divergence.steps = [
                (n, blamed_text(step) if n == step.number else t) for n, t in self.divergence.steps
            ]
        if not is_selected(step, self._arguments.only):
            return
        self._has_matched |= all(Target(words).matches(step.sentences[0]) for words in self._arguments.only or ())
        if self._arguments.page:
            self._for_page.append(step)
        if self._arguments.step:
            self._terminal.show(text_of(step))

    def show_merged(self, journals: Iterable[Iterable[ToldStep]]) -> None:
        """Take the steps of all journals."""
        self._terminal.show(*[Text()] * self._arguments.step)
        for step in self.merged(journals):
            self.show(step)

    def merged(self, journals: Iterable[Iterable[ToldStep]]) -> Iterator[ToldStep]:
        """Return the steps of all journals and the faults, with their numbers."""
        return in_order(journals, self.failure.faults if self.failure else ())

    def finish(self) -> None:
        """Say if `--only` has selected nothing, and write the page if the user has asked for one."""
        if self._arguments.step and self._arguments.only and not self._has_matched:
            self._terminal.say(nothing_has(self._arguments.only))
        if self._arguments.page:
            failure = msgspec.structs.replace(self.failure, divergence=self.divergence) if self.failure else None
            verdict = f"The application fails. {failure.error}" if failure else "What the application did and saw."
            draw_steps(self._for_page, verdict, self._arguments, self._terminal, fails=bool(failure), failure=failure)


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
        main = steps.failure.main if steps.failure else ""
        raise InputError(f"--until stops in your program, so name that too, as in --main {main or 'app.py'}")
    reports: list[dict[str, Any]] = [each.as_json() | ({"steps": []} if arguments.step else {}) for each in journals]

    def steps_of(contents: Contents, report: dict[str, Any]) -> Iterator[ToldStep]:
        for step in steps_in(contents, arguments):
            if arguments.step and terminal.json and step.words and is_selected(step, arguments.only):
                report["steps"].append(step_as_json(step))
            yield step

    for contents in journals if not (steps.failure and arguments.step) else ():
        terminal.show(*contents.heading())
    if arguments.step or arguments.page:
        steps.show_merged(map(steps_of, journals, reports))
    steps.finish()
    typed = command("vsync", "replay", arguments.file, *arguments.program)
    fields = {"file": arguments.file, "result": None, "journals": reports}
    if steps.failure:
        next_steps = {f"{typed} --step --bodies --only KEY": "shows only the steps with a key or a name"}
        if steps.failure.main:
            next_steps[f"{typed} --step --bodies --main {command(steps.failure.main)}"] = "adds the line of each call"
        if steps.divergence and not arguments.only:
            terminal.show(Text(), *map(Text, steps.divergence.lines()))
            if steps.failure.main:
                next_steps |= divergence_commands(steps.divergence, str(journals[0].path.parent), steps.failure.main)
        terminal.show(Text(), suggested(next_steps, terminal.columns))
        return Outcome(exit=Exit.VIOLATED, fields=fields | {"result": "failed"})
    next_steps = {f"{typed} --main app.py": "runs the main of your program on each journal"}
    if not arguments.step:
        next_steps[f"{typed} --step --bodies"] = "shows the recorded calls and events"
    if arguments.page:  # the page is what the user has asked for, and it does not need the program
        terminal.show(Text(), suggested(next_steps, terminal.columns))
        return Outcome(exit=Exit.HOLDS, fields=fields)
    terminal.show(Text(), Text("Nothing was replayed, because that needs your program.", "yellow"))
    terminal.show(suggested(next_steps, terminal.columns))
    return Outcome(exit=Exit.NOT_CHECKED, fields=fields, error="a journal is replayed with its program: add --main")
