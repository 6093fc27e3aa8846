"""Counterexamples of models: prints one state by state, or writes all into a directory, as text and as traces."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

import attrs
from rich.console import RenderableType
from rich.text import Text

from vsync.cli.layout import command, counted, suggested
from vsync.cli.modelcheck import model_report
from vsync.cli.terminal import Terminal
from vsync.locate import module_folders
from vsync.modelcheck.catalog import findings
from vsync.modelcheck.catalog.running import ModelResult

STATES_MAX = 30
"""Of a longer counterexample, only the beginning and the end are printed."""


def report(results: Sequence[ModelResult], directory: Path | None, terminal: Terminal) -> dict[str, Any]:
    """Write the counterexamples into `directory`, if it is given; otherwise print that of a single model.

    Returns the fields that it adds to the JSON object of the command.
    """
    violated = [result for result in results if findings.found(result)]
    library = module_folders()
    if directory is not None:
        paths = [path for each in violated for path in findings.write_counterexample(each, directory, library=library)]
        terminal.show(Text(f"Wrote {', '.join(map(str, paths)) or 'nothing: there is no counterexample'}"))
        drawn = next((path for path in paths if path.suffix == ".jsonl"), None)
        if drawn is not None:
            terminal.show(suggested({command("vsync", "show", drawn): "draws it"}, terminal.columns))
        return {"counterexamples": list(map(str, paths))}
    if len(results) != 1 or not violated:
        return {}
    steps = findings.described_steps(violated[0], library=library)
    terminal.show(Text(), *shortened([*model_report.of_steps(steps)]))
    return {"found": [attrs.asdict(step) for step in steps]}


def shortened(lines: Sequence[RenderableType]) -> Sequence[RenderableType]:
    """Return the lines about the states; if there are too many, the first and the last of them."""
    omitted = len(lines) - STATES_MAX
    if omitted <= 0:
        return lines
    half = STATES_MAX // 2
    note = f"   ... {counted(omitted, 'state')} omitted; --counterexamples DIR writes all"
    return [*lines[:half], Text(note, style="dim"), *lines[-half:]]
