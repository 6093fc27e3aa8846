"""`vsync scenario`: plays stories on the implementation, and checks their expectations.

A name selects a story (`flush/join_during_a_flush`, or without its module) or all stories of a module. A file that ends
in `.story` is one of your own. Without names, all stories of the project are played. `traces/scenarios/README.md`
describes the language. A story holds if it can be played to its end, all its expectations are met, and the streaming
judge accepts the run. With `--spec`, TLC must accept it, too. With `--golden`, the run must equal the recorded one,
byte for byte.

For one story, the answer shows what happens in it (`vsync.cli.story`); for several, which of them hold. Both fit a
screen. `--all` shows everything.

JSON: `scenarios`, a list of objects with `name`, `title`, `steps`, `events`, `expectations`, `met`, `holds`, `failures`
(sentences), `judgement` (see `CheckResult.as_json`), `spec` (of TLC, see `SpecCheckResult.as_json`, or null), `golden`
(null, "same", "written", or the difference) and `trace` (the file, or null); with `--list` only `name` and `title`.

Spec: VSProperties, TraceService, TraceGbcast, TraceSiteViews. Paper: 2.1, 2.4.
"""

import argparse
import difflib
import itertools
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import attrs
from rich.table import Table
from rich.text import Text

from vsync.cli.checked import STYLES
from vsync.cli.layout import ROWS_MAX, command, counted, rows, suggested
from vsync.cli.options import positive, refuse_alone, refuse_beside
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.story import story_of
from vsync.cli.terminal import Terminal
from vsync.engines.agreement import SpecCheckResult, check_by_spec
from vsync.errors import EngineError, InputError
from vsync.sim.golden import golden_difference, golden_path
from vsync.sim.scenario import SUFFIX, Scenario, bundled_scenarios, read_scenario
from vsync.sim.stage import Performance, perform

DESCRIPTION = (
    "Play stories: runs in which crashes and arrivals have an exact order. Each story says what must happen, and vsync "
    "checks that."
)
EXAMPLES = (
    "vsync scenario --list",
    "vsync scenario flush/join_during_a_flush",
    "vsync scenario flush",
    "vsync scenario my.story -o traces/",
)
SAME, WRITTEN = "same", "written"
WIDE = 1000
"""In a file or a pipe, a story and its title share a line."""
OF_RUNS = ("--all", "--output", "--golden", "--write-golden")
"""The options that need a story to be played."""


@attrs.frozen(kw_only=True)
class Played:
    """One story and its results; `error` is the reason if TLC could not judge it."""

    name: str
    file: Path
    performance: Performance
    spec: SpecCheckResult | None = None
    golden: str = ""
    trace: Path | None = None
    error: str = ""

    @property
    def failures(self) -> tuple[str, ...]:
        """The reasons why the story does not hold."""
        found = list(self.performance.failures)
        if self.spec is not None:
            found += filter(None, [self.spec.disagreement(self.performance.check_result) or self.spec.rejection])
        if self.golden not in ("", SAME, WRITTEN):
            found.append(self.golden)
        return tuple(found)

    @property
    def exit(self) -> Exit:
        """The exit code for this story alone."""
        if self.failures:
            return Exit.VIOLATED
        return Exit.NOT_JUDGED if self.error else Exit.HOLDS


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument("name", nargs="*", metavar="STORY", help="a story, a module, or a .story file (all stories)")
    command.add_argument("--list", action="store_true", help="only list the stories")
    command.add_argument("--all", action="store_true", help="tell the whole story, or list all in a table")
    command.add_argument("--spec", action="store_true", help="let TLC judge the runs as well (slower)")
    command.add_argument(
        "-o", "--output", type=Path, metavar="DIR", help="write the traces of the runs into this directory"
    )
    command.add_argument("--cores", type=positive, metavar="N", help="with --spec: how many cores TLC may use (all)")
    golden = command.add_mutually_exclusive_group()
    golden.add_argument("--golden", action="store_true", help="compare each run with the trace beside its story")
    golden.add_argument("--write-golden", action="store_true", help="replace that trace, if the story holds")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    refuse_beside(arguments, "--list", [*OF_RUNS, "--spec", "--cores"], why="it plays none of the stories")
    refuse_alone(arguments, "--spec", ["--cores"], why="it is about TLC, which judges with --spec only")
    files = meant(arguments.name)
    stories = {name: read_scenario(file) for name, file in files.items()}
    if arguments.list:
        width = terminal.columns if terminal.is_screen else WIDE
        terminal.show(suggested({name: story.title for name, story in stories.items()}, width))
        titles = [{"name": name, "title": story.title} for name, story in stories.items()]
        return Outcome(exit=Exit.HOLDS, fields={"scenarios": titles})
    played = [played_of(name, files[name], story) for name, story in stories.items()]
    if arguments.spec:
        played = _judged_by_spec(played, arguments.cores, terminal)
    if arguments.output:
        played = [_written(each, arguments.output / f"{each.name}.jsonl") for each in played]
    if arguments.golden:
        played = [compared(each) for each in played]
    if arguments.write_golden:
        played = [_recorded(each) for each in played]
    if len(played) == 1:
        terminal.show(*_of_one(played[0], terminal.columns, whole=arguments.all or not terminal.is_screen))
    else:
        terminal.show(*([_table(played, arguments)] if arguments.all else []), *_of_many(played, terminal.columns))
    return Outcome(exit=Exit.worst(each.exit for each in played), fields={"scenarios": [_as_json(p) for p in played]})


def played_of(name: str, file: Path, story: Scenario) -> Played:
    """Plays a story, and returns the result."""
    return Played(name=name, file=file, performance=perform(story))


def compared(each: Played) -> Played:
    """Compares a run with its golden trace, and returns it with the result."""
    return attrs.evolve(each, golden=_compared(each))


# ----------------------------------------------------------------------------------------------- stories


def meant(words: Sequence[str]) -> dict[str, Path]:
    """Returns the stories that the arguments select, by name; all stories if there are no arguments.

    Raises InputError for an argument that selects none.
    """
    known = bundled_scenarios()
    if not words:
        return known
    files: dict[str, Path] = {}
    for word in words:
        if word.lower().endswith(SUFFIX):
            if (name := Path(word).stem) in files:
                raise InputError(f"expected stories of different names, came {name} twice: name one of them otherwise")
            files[name] = Path(word)
            continue
        found = {name: file for name, file in known.items() if word in (name, *name.split("/"))}
        if not found:
            names = [*known, *(part for name in known for part in name.split("/"))]
            near = difflib.get_close_matches(word, names, n=1)
            hint = f"did you mean {near[0]}?" if near else "see vsync scenario --list"
            raise InputError(f"expected a story, a module or a file (*{SUFFIX}), came {word!r}: {hint}")
        files |= found
    return files


def _written(each: Played, trace: Path) -> Played:
    """Writes the trace of a run into a file, and returns the run with its name."""
    return attrs.evolve(each, trace=each.performance.write(trace))


def _recorded(each: Played) -> Played:
    """Writes the golden trace of a story, if the story holds."""
    if each.failures:
        return each
    each.performance.write(golden_path(each.file), service_only=True)
    return attrs.evolve(each, golden=WRITTEN)


def _compared(each: Played) -> str:
    """Returns "same", or the first event in which a run differs from its golden trace."""
    golden = golden_path(each.file)
    if not golden.is_file():
        return f"there is no golden trace {golden.name}: write it with --write-golden"
    return golden_difference(golden, each.performance.lines) or SAME


# ----------------------------------------------------------------------------------------------- judging


def _judged_by_spec(played: list[Played], cores: int | None, terminal: Terminal) -> list[Played]:
    """Judges all runs with TLC at once, and returns them with the verdicts."""
    with tempfile.TemporaryDirectory(prefix="vsync-") as scratch:
        paths = []
        for number, each in enumerate(played):
            paths.append(Path(scratch) / f"{number}.jsonl")
            _written(each, paths[-1])
        try:
            with terminal.progress("TLC", 2 * len(paths)) as meter:
                said = check_by_spec(paths, cores=cores, on_done=meter.advance)
        except EngineError as error:
            return [attrs.evolve(each, error=str(error)) for each in played]
    return [attrs.evolve(each, spec=spec, error=spec.unusable) for each, spec in zip(played, said, strict=True)]


# --------------------------------------------------------------------------------------- telling the result


def _of_one(each: Played, columns: int, *, whole: bool) -> Iterator[Text]:
    """Yields the verdict on a story, the reasons, its events, and commands to type next; all events only if `whole`."""
    story = each.performance.scenario
    head = [Text(_verdict(each), style=STYLES[each.exit])]
    head += [Text(f"- {failure}", style="red") for failure in each.failures]
    head += [Text(each.error, style="yellow")] if each.error else []
    head += [Text(), Text.assemble((f"{story.title}. ", "bold"), story.prose), Text()]
    after = [Text(), suggested(_next(each), columns)]
    lines = story_of(each.performance)
    room = ROWS_MAX - sum(rows(text, columns) for text in (*head, *after))
    shown = lines if whole else _fitting(lines, columns, room)
    yield from (*head, *shown)
    if len(shown) < len(lines):
        yield Text(f"  and so on: --all tells {counted(len(lines) - len(shown), 'line')} more", style="dim")
    yield from after


def _fitting(lines: Sequence[Text], columns: int, room: int) -> Sequence[Text]:
    """Returns the lines that there is room for, with a row about the others."""
    needed = list(itertools.accumulate(rows(line, columns) for line in lines))
    return lines if needed[-1] <= room else lines[: max(1, sum(rows < room for rows in needed))]


def _verdict(each: Played) -> str:
    """Returns a line with the verdict on a story."""
    done = each.performance
    if each.failures:
        return f"{each.name} does not hold ({done.met} of {counted(done.scenario.expectations, 'expectation')} met):"
    also = ["TLC accepts the run"] if each.spec and each.spec.accepted else []
    also += [f"its golden trace is {'the same' if each.golden == SAME else 'written'}"] if each.golden else []
    met = f"{counted(done.met, 'expectation')} met, no guarantee violated"
    return f"{each.name} {'is not judged by TLC' if each.error else 'holds'}: {', '.join([met, *also])}."


def _next(each: Played) -> dict[str, str]:
    """Returns commands to type next, with descriptions."""
    if each.trace:
        return {
            command("vsync", "show", each.trace): "draws the run",
            command("vsync", "replay", "--step", each.trace): "goes through it, move by move",
        }
    word = each.file if each.file.stem == each.name else each.name
    return {command("vsync", "scenario", word, "-o", "."): "writes its trace"}


def _of_many(played: Sequence[Played], columns: int) -> Iterator[Text]:
    """Yields how many stories hold, why the others do not, and their names, as far as there is room."""
    failing = [each for each in played if each.exit]
    met = sum(each.performance.met for each in played)
    ends = (
        f"{len(played) - len(failing)} hold, {len(failing)} {'does' if len(failing) == 1 else 'do'} not"
        if failing
        else "all hold"
    )
    head = [Text(f"{len(played)} stories: {ends}; {met} expectations met.", STYLES[Exit.worst(p.exit for p in played)])]
    for each in failing:
        head.append(
            Text.assemble((f"  {each.name}: ", "bold"), ("; ".join(each.failures) or each.error, STYLES[each.exit]))
        )
    example = command("vsync", "scenario", (failing or played)[0].name)
    after = [Text(), suggested({example: "tells this story", "vsync scenario --list": "lists all stories"}, columns)]
    names = [Text(f"  {each.name}") for each in played if not each.exit]
    room = ROWS_MAX - sum(rows(text, columns) for text in (*head, *after))
    yield from (*head, *(names if len(names) <= room else []), *after)


def _table(played: Sequence[Played], arguments: argparse.Namespace) -> Table:
    table = Table("Story")
    for name in ("Steps", "Events", "Expected", "Met"):
        table.add_column(name, justify="right")
    table.add_column("TraceChecker")
    if arguments.spec:
        table.add_column("TLC")
    if arguments.golden or arguments.write_golden:
        table.add_column("Golden trace")
    for each in played:
        done = each.performance
        cells = [
            each.name,
            len(done.scenario.steps),
            done.check_result.counts.events,
            done.scenario.expectations,
            done.met,
        ]
        cells.append("accepts" if done.check_result.accepted else "rejects")
        if arguments.spec:
            cells.append("not judged" if each.spec is None else "accepts" if each.spec.accepted else "rejects")
        if arguments.golden or arguments.write_golden:
            cells.append(each.golden if each.golden in (SAME, WRITTEN) else "differs" if each.golden else "not written")
        table.add_row(*(Text(str(cell), style=STYLES[each.exit]) for cell in cells))
    return table


def _as_json(each: Played) -> dict[str, Any]:
    done = each.performance
    return {
        "name": each.name,
        "title": done.scenario.title,
        "steps": len(done.scenario.steps),
        "events": done.check_result.counts.events,
        "expectations": done.scenario.expectations,
        "met": done.met,
        "holds": each.exit is Exit.HOLDS,
        "failures": list(each.failures),
        "judgement": done.check_result.as_json(),
        "spec": each.spec.as_json() if each.spec else None,
        "golden": each.golden or None,
        "trace": str(each.trace) if each.trace else None,
    }
