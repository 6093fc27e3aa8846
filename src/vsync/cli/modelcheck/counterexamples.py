"""Prints the counterexample of a model step by step, and writes counterexamples to a directory as text and traces."""

from __future__ import annotations

import argparse
from collections import Counter
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

import attrs
from rich.console import Group, RenderableType
from rich.text import Text

from vsync.cli.layout import Hanging, command, counted, suggested, visible
from vsync.cli.terminal import Terminal
from vsync.files.locate import module_folders
from vsync.modelcheck.catalog.running import ModelResult

if TYPE_CHECKING:  # stories need the trace checker and the viewer, so they are loaded only for a counterexample
    from vsync.modelcheck.stories.conclusion import Conclusion
    from vsync.modelcheck.stories.story import Step

STEPS_MAX = 150
"""Of a longer counterexample, only the beginning, the first marked step and the end are printed."""


def report(
    results: Sequence[ModelResult], arguments: argparse.Namespace, terminal: Terminal, *, tells_first: bool = False
) -> dict[str, Any]:
    """Print the counterexample of a single model, and write all into the directory of `--counterexamples`.

    With `tells_first`, it prints that of the first refutation among several models.
    Returns the fields that it adds to the JSON object of the command.
    """
    for result in results:
        if result.tlc and result.tlc.verdict.violated and not result.tlc.counterexample:
            terminal.show(Text(f"TLC has no run to show for {result.model.name}. {visible(result.tlc.message)}"))
    violated = [result for result in results if result.tlc and result.tlc.counterexample]
    to_tell = [result for result in violated if len(results) == 1 or (tells_first and result.refutes)]
    if to_tell and len(results) > 1:
        terminal.show(Text(), Text(f"The counterexample of {to_tell[0].model.name}:", style="bold"))
    told = _tell(to_tell[0], arguments, terminal) if to_tell else {}
    if arguments.counterexamples is not None:
        return _write(violated, arguments.counterexamples, terminal)
    if told:
        return told
    surprises = [result for result in violated if result.model.verdict == "holds" or not result.as_expected]
    if surprises:
        terminal.show(suggested({again(surprises[0], arguments): "tells its counterexample"}, terminal.columns))
    return {}


def again(result: ModelResult, arguments: argparse.Namespace, *options: str) -> str:
    """Return the command that checks only the model of this result."""
    model = result.model
    where = ("--spec-directory", arguments.spec_directory) if arguments.spec_directory else ()
    if model.tlc_cache:
        options = ("--tlc-cache", *options)
    constants = [word for entry in model.changed_constants for word in ("--constant", entry)]
    runs = [word for name, value in model.changed_runs for word in (f"--{name}", str(value))]
    options = (*constants, *runs, *options)
    if model.listed_in:
        return command("vsync", "models", model.name, *where, *options)
    names_its_module = f"{model.config.with_suffix('')}_".startswith(f"{model.module.with_suffix('')}_")
    files = [model.config] if names_its_module and model.config.suffix == ".cfg" else [model.module, model.config]
    return command("vsync", "models", *files, *where, *options)


def _write(violated: Sequence[ModelResult], directory: Path, terminal: Terminal) -> dict[str, Any]:
    from vsync.modelcheck.catalog import findings

    library = module_folders()
    paths: list[Path] = []
    seen: Counter[str] = Counter()
    for result in violated:
        # The models a/MC.cfg and b/MC.cfg have one name, so the second gets a folder of its own.
        name = result.model.name
        seen[name] += 1
        folder = directory if seen[name] == 1 else directory / str(seen[name])
        paths += findings.write_counterexample(result, folder, library=library)
    terminal.show(Text(f"Wrote {', '.join(map(str, paths)) or 'nothing: there is no counterexample'}"))
    if page := next((path for path in paths if path.suffix == ".html"), None):
        terminal.show(Text(f"Open {page} in a browser to watch the run."))
    return {"counterexamples": list(map(str, paths))}


def _tell(result: ModelResult, arguments: argparse.Namespace, terminal: Terminal) -> dict[str, Any]:
    from vsync.modelcheck.catalog import findings

    story = findings.story_of(result, library=module_folders())
    if introduction := findings.introduction(result):
        terminal.show(Text(), Text(visible(introduction)))
    width = len(str(story.steps[-1].state))
    steps = [Group(*_of_step(step, width, variables=arguments.variables)) for step in story.steps]
    marked = next((index for index, step in enumerate(story.steps) if step.forbidden), 0)
    terminal.show(Text(), *shortened(steps, marked))
    if story.in_flight:
        terminal.show(Hanging(" " * (width + 4), Text(visible(story.in_flight))))
    terminal.show(Text(), *_of_conclusion(story.conclusion), Text())
    if story.cause:
        terminal.show(Text(story.cause, style="bold"), Text())
    more = {}
    if arguments.variables:
        for formula in story.conclusion.formulas:
            terminal.show(*(Text(visible(line), style="dim") for line in formula.split("\n")), Text())
    else:
        more[again(result, arguments, "--variables")] = "adds the TLA+ actions, variables and formulas"
    if arguments.counterexamples is None and findings.can_be_drawn(result):
        more[again(result, arguments, "--counterexamples", "DIR")] = "draws the run on a web page"
    if more:
        terminal.show(suggested(more, terminal.columns))
    return {"found": [attrs.asdict(step) for step in story.steps], "conclusion": attrs.asdict(story.conclusion)}


def _of_step(step: Step, width: int, *, variables: bool) -> Iterator[Hanging]:
    style = "bold red" if step.forbidden else ""
    yield Hanging(Text(f"  {step.state:>{width}}  ", style="bold"), Text(visible(step.told), style=style))
    if variables:
        yield Hanging(" " * (width + 6), Text(visible(step.variables), style="dim"))


def _of_conclusion(conclusion: Conclusion) -> Iterator[Hanging]:
    yield Hanging("", Text.assemble((conclusion.finding, "bold red"), f" {visible(conclusion.stated)}"))
    for sentence in conclusion.argument:
        yield Hanging("  - ", Text(visible(sentence), style="bold" if sentence.startswith("However") else ""))
    for meaning in conclusion.legend:
        yield Hanging("    ", Text(visible(meaning), style="dim"))


def shortened(steps: Sequence[RenderableType], marked: int = 0) -> Sequence[RenderableType]:
    """Return the steps; if there are too many, the first and the last of them, and the one at the index `marked`."""
    if len(steps) <= STEPS_MAX:
        return steps
    half = STEPS_MAX // 2
    end = len(steps) - half
    if half <= marked < end:
        middle = [*_omitted(marked - half), steps[marked], *_omitted(end - marked - 1)]
    else:
        middle = _omitted(end - half)
    return [*steps[:half], *middle, *steps[end:]]


def _omitted(number: int) -> list[RenderableType]:
    note = f"   ... {counted(number, 'step')} omitted; --counterexamples DIR writes all"
    return [Text(note, style="dim")] if number else []
