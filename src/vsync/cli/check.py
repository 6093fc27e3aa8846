"""`vsync check`: judges traces of this implementation or of any other group communication system.

A file contains one or more traces, which are judged separately. A directory stands for all `.jsonl` files in it,
packed or not, a pattern with `*` for the files that it matches, and `-` for standard input. The answer fits a screen
(`vsync.cli.checked`). With `--all`, a table of all guarantees for each file comes first.

The streaming judge checks the guarantees. With `--spec`, TLC also checks them with the formulas of the specification,
and checks protocol events against its actions. Both judges must agree. TLC is much slower, so it gets a long trace in
parts (`vsync.engines.parts`), or with `--prefix N` only its beginning. The streaming judge judges the whole trace, and
also what TLC gets, for comparison.

A guarantee for which a trace lacks the necessary events is not judged, and never counts as held. If nothing in a trace
can be judged, the exit code is 2. An incomplete last line is ignored.

With `--merge`, all files are one trace, as when each node writes a log of its own. Lines are then counted through all
files, and `-o` writes the whole trace, so that the other commands can read it.

JSON: `files`, a list of objects with `file`, `verdict` ("holds", "violated", "not judged"), `error` (a sentence, or
null), `judgement` (of the streaming judge, see `CheckResult.as_json`, or null), `spec` (of TLC, see
`SpecCheckResult.as_json`, or null), `prefix` (the number of lines that TLC has judged, if not all), `disagreement` (a
sentence, or null), `required_but_not_judged`, `views` (with `--views`), `events_for_tlc` and
`first_lines` (with `--merge`, the line at which each log begins); and `runs`, a list of the
files for each run of which several files are logs.

Spec: VSProperties, TraceService, TraceCbcast, TraceSiteViews. Paper: 2.4.
"""

import argparse
import contextlib
import glob
import itertools
import shutil
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import attrs
from rich.text import Text

from vsync.check.examination import Examination
from vsync.check.explain_words import listed
from vsync.check.profiles import Terms
from vsync.check.summary import summary_of
from vsync.cli.checked import STANDARD_INPUT, STYLES, Checked, of_many, of_one, said, table, views_table
from vsync.cli.junit import junit
from vsync.cli.layout import counted
from vsync.cli.options import add_terms, positive, refuse_alone, terms_of
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.engines.agreement import check_by_spec
from vsync.engines.parts import parts_of, whole_of
from vsync.errors import EngineError, InputError
from vsync.traces.format import STANDARD_STREAM, AnotherTrace
from vsync.traces.joined import join
from vsync.traces.saved import is_trace, opened, rereadable
from vsync.traces.several import parted
from vsync.traces.writer import whole_file, write_whole

DESCRIPTION = "Judge traces of any system: which guarantees hold, and what breaks the others."
EXAMPLES = (
    "vsync check logs/ --guarantee VirtualSynchrony",
    "vsync check run.jsonl --spec --prefix 1000",
)
MANY = 100
"""From this number of files on, progress is shown."""
LOGS_MAX = 5
"""How many logs of a run are named."""


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument(
        "file", nargs="+", metavar="FILE", help="a trace, a directory of traces, or - for standard input"
    )
    command.add_argument("--merge", action="store_true", help="the files are logs of one run: judge them as one trace")
    command.add_argument("-o", "--output", metavar="FILE", help="with --merge: write the whole trace to this file")
    command.add_argument("--all", action="store_true", help="list every guarantee first, file by file")
    command.add_argument(
        "--guarantee",
        action="append",
        metavar="NAME",
        help="judge only this guarantee, or a function of your own, module:function (may be repeated)",
    )
    add_terms(command)
    command.add_argument("--require", action="append", metavar="NAME", help="exit with 2 if this one is not judged")
    command.add_argument("--views", action="store_true", help="list what has happened in each view")
    command.add_argument("--junit", type=Path, metavar="FILE", help="write the verdicts as JUnit XML")
    command.add_argument(
        "--spec", action="store_true", help="let TLC judge as well, also the steps of the protocols (slower)"
    )
    command.add_argument("--prefix", type=positive, metavar="N", help="with --spec: TLC judges only the first N lines")
    command.add_argument("--cores", type=positive, metavar="N", help="with --spec: how many cores TLC may use (all)")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    required = [name for names in arguments.require or () for name in names.split(",")]
    terms = terms_of(arguments, arguments.guarantee, required)
    refuse_alone(arguments, "--spec", ("--prefix", "--cores"), why="it is about TLC, which judges with --spec only")
    refuse_alone(arguments, "--merge", ("--output",), why="without it, each file is a trace of its own")
    with _files(arguments.file) as files, tempfile.TemporaryDirectory(prefix="vsync-") as scratch:
        kept = [path for _, path in files] + ([Path(arguments.output)] if arguments.output else [])
        if arguments.junit and arguments.junit.resolve() in map(Path.resolve, kept):
            raise InputError(
                f"{arguments.junit}: expected another file than the traces, which are kept: name a new one"
            )
        if arguments.merge:
            checked = [_judged_together(files, terms, Path(scratch), arguments.output)]
        else:
            checked = _judged(files, terms, Path(scratch), terminal)
        if arguments.spec:
            places = (Path(scratch) / f"part-{number}.jsonl" for number in itertools.count())
            checked = [
                _for_tlc(each, arguments.prefix, next(places)) if each.check_result else each for each in checked
            ]
            checked = _judged_by_spec(checked, arguments.cores, terminal)
        if arguments.views:
            checked = [attrs.evolve(c, views=(*summary_of(c.examined()),)) if c.check_result else c for c in checked]
        if arguments.junit:
            write_whole(arguments.junit, junit(checked))
        runs = [] if arguments.merge else _logs_of_one_run(checked)
        if not terminal.json:
            _tell(checked, terminal, fully=arguments.all)
            for text in _together(checked, runs):
                terminal.show(Text(), text)
    ends = Exit.worst(each.exit for each in checked)
    return Outcome(exit=ends, fields={"files": [_as_json(each) for each in checked], "runs": runs})


def _tell(checked: Sequence[Checked], terminal: Terminal, *, fully: bool) -> None:
    """Tells people of the files: `fully` first with a table for each, and then in a screen."""
    for each in checked if fully else ():
        if each.check_result is not None:
            terminal.show(Text(f"{each.file}: {said(each)}", style=STYLES[each.exit]), table(each.check_result), Text())
    for each in checked:
        if each.views:
            terminal.show(views_table(each.views, each.file if checked[1:] else None), Text())
    columns = terminal.columns
    terminal.show(
        *(of_one(checked[0], columns) if len(checked) == 1 else of_many(checked, columns, whole=not terminal.is_screen))
    )


# ------------------------------------------------------------------------------------------------- files


def _together(checked: Sequence[Checked], runs: Sequence[Sequence[str]]) -> Iterator[Text]:
    """Yields the advice to judge logs of one run together: their headers say so, or each has one process."""
    for logs in runs:
        named = listed(logs) if len(logs) <= LOGS_MAX else f"{', '.join(logs[:LOGS_MAX])} and others"
        yield Text(f"{named} are logs of one run: --merge judges them as one trace.")
    apart = [each for each in checked if each.check_result is not None and each.check_result.counts.processes == 1]
    if (
        not runs
        and len(apart) == len(checked) > 1
        and any(each.check_result and (each.check_result.notes or each.exit) for each in apart)
    ):
        yield Text("Each file has one process. If they are logs of one run, --merge judges them as one trace.")


def _logs_of_one_run(checked: Sequence[Checked]) -> list[list[str]]:
    """Returns the files whose headers name the same run, for each run that has several."""
    runs: dict[str, list[str]] = {}
    for each in checked:
        if each.check_result is not None and each.check_result.run is not None:
            runs.setdefault(each.check_result.run, []).append(each.file)
    return [logs for logs in runs.values() if len(logs) > 1]


@contextlib.contextmanager
def _files(words: Sequence[str]) -> Iterator[list[tuple[str, Path]]]:
    """Gives the files that are meant, each with its name for people; pipes become files, to be read twice.

    Raises InputError for a pattern or a directory without traces.
    """
    with contextlib.ExitStack() as stack:
        files: dict[str, Path] = {}
        for word in words:
            if word == STANDARD_STREAM:
                files[STANDARD_INPUT] = stack.enter_context(rereadable(word))
                continue
            for path in _meant(word):
                files[str(path)] = stack.enter_context(rereadable(path))
        yield list(files.items())


def _meant(word: str) -> list[Path]:
    """Returns the files that a word of the command line means, in the order of their names."""
    path = Path(word)
    if path.is_dir():
        found = sorted(filter(is_trace, path.rglob("*")))
        remedy = "name another directory, or the files"
    elif not path.exists() and glob.has_magic(word):
        found = sorted(Path(each) for each in glob.glob(word, recursive=True) if Path(each).is_file())
        remedy = "correct the pattern"
    else:
        return [path]
    if not found:
        raise InputError(f"{word}: expected traces (.jsonl), but there are none: {remedy}")
    return found


def _for_tlc(each: Checked, lines: int | None, path: Path) -> Checked:
    """Returns the same with what TLC is to judge. Its first lines, if only those count, are written to `path`."""
    parts = parts_of(each.examined()) if lines is None else whole_of(each.examined(), lines)
    if lines is not None:
        with opened(each.path) as whole, path.open("wb") as copy:
            copy.writelines(itertools.islice(whole, lines + 1))
    return attrs.evolve(each, parts=parts, prefix=parts.streamed(), lines=lines, part=path if lines else None)


# ----------------------------------------------------------------------------------------------- judging


def _judged(files: Sequence[tuple[str, Path]], terms: Terms, scratch: Path, terminal: Terminal) -> list[Checked]:
    """Returns what the streaming judge says of the files; a file that cannot be used says so itself."""
    checked: list[Checked] = []
    with contextlib.ExitStack() as stack:
        meter = stack.enter_context(terminal.progress("files", len(files))) if len(files) >= MANY else None
        for name, path in files:
            try:
                checked.append(_judged_alone(name, path, terms, is_only=not files[1:]))
            except AnotherTrace:
                own = scratch / str(len(checked))
                own.mkdir()
                checked += [
                    _judged_alone(f"{name} (from line {line})", part, terms) for line, part in parted(path, own)
                ]
            if meter:
                meter.advance()
    return checked


def _judged_together(files: Sequence[tuple[str, Path]], terms: Terms, scratch: Path, output: str | None) -> Checked:
    """Returns what the streaming judge says of the logs of one run. With `output`, their trace is written there."""
    if output is None:
        joined = join(files, path := scratch / "run.jsonl", origins=True)
    else:
        path = Path(output)
        if output == STANDARD_STREAM:
            raise InputError("-: expected a file for the whole trace, for the answer goes to standard output: name one")
        if any(path.exists() and path.samefile(each) for _, each in files):
            raise InputError(f"{output}: expected another file than the logs, which are kept: name a new one")
        with whole_file(path) as aside:
            joined = join(files, aside, origins=True)
            shutil.copy(aside, path := scratch / "run.jsonl")
    checked = _judged_alone(f"{counted(len(files), 'log')} of one run", path, terms, is_only=True)
    if checked.check_result is not None and joined.truncated:
        checked = attrs.evolve(checked, check_result=attrs.evolve(checked.check_result, truncated=True))
    checked = attrs.evolve(checked, first_lines=joined.first_lines, cut=joined.truncated)
    if output is None or not Path(output).is_file():
        return checked
    return attrs.evolve(checked, file=str(Path(output)), path=Path(output))


def _judged_alone(name: str, path: Path, terms: Terms, *, is_only: bool = False) -> Checked:
    """Returns what the streaming judge says of a file with one trace. Raises AnotherTrace if it has several."""
    try:
        examination = Examination(path, terms)
        kept = examination if is_only else None
        return Checked(file=name, path=path, terms=terms, check_result=examination.check_result, examination=kept)
    except AnotherTrace:
        raise
    except InputError as error:
        return Checked(file=name, path=path, error=str(error).replace(str(path), name))


def _judged_by_spec(checked: list[Checked], cores: int | None, terminal: Terminal) -> list[Checked]:
    """Returns the same with what TLC says of the files that can be judged."""
    usable = [each for each in checked if each.check_result is not None]
    if not usable:
        return checked
    try:
        with terminal.progress("TLC", 2 * len(usable)) as meter:
            chosen = {each.part or each.path: each.parts for each in usable if each.parts}
            paths = [each.part or each.path for each in usable]
            said = check_by_spec(paths, cores=cores, on_done=meter.advance, chosen=chosen)
    except EngineError as error:
        return [each if each.error else attrs.evolve(each, error=str(error)) for each in checked]
    spec = dict(zip((each.file for each in usable), said, strict=True))
    return [
        attrs.evolve(each, spec=spec[each.file], error=spec[each.file].unusable) if each.file in spec else each
        for each in checked
    ]


def _as_json(each: Checked) -> dict[str, Any]:
    return {
        "file": each.file,
        "verdict": each.exit.verdict,
        "error": each.error or None,
        "judgement": each.check_result.as_json() if each.check_result else None,
        "spec": each.spec.as_json() if each.spec else None,
        "prefix": each.lines,
        "disagreement": each.disagreement or None,
        "first_lines": dict(each.first_lines),
        "required_but_not_judged": each.unmet,
        "views": [attrs.asdict(view) for view in each.views] or None,
        "events_for_tlc": each.parts.events if each.parts else None,
    }
