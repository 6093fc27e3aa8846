"""Counterexamples of models: prints one state by state, or writes all into a directory, as text and as traces.

Spec: any.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

import attrs
from rich.text import Text

from vsync.cli import model_answers
from vsync.cli.layout import command, counted, suggested
from vsync.cli.terminal import Terminal
from vsync.engines import findings
from vsync.engines.models import ModelResult
from vsync.locate import module_folders

STATES_MAX = 30
"""How many states of a counterexample are printed: of a longer one the beginning and the end."""


def told(results: Sequence[ModelResult], directory: Path | None, terminal: Terminal) -> dict[str, Any]:
    """Writes the counterexamples into `directory`, if it is given; otherwise prints that of a single model.

    Returns the fields that it adds to the JSON object of the command.
    """
    of_models = [result for result in results if findings.found(result)]
    library = module_folders()
    if directory is not None:
        paths = [path for each in of_models for path in findings.write_counterexample(each, directory, library=library)]
        terminal.show(Text(f"written: {', '.join(map(str, paths)) or 'nothing, for nothing was found'}"))
        drawn = next((path for path in paths if path.suffix == ".jsonl"), None)
        if drawn is not None:
            terminal.show(suggested({command("vsync", "show", drawn): "draw it"}, terminal.columns))
        return {"counterexamples": list(map(str, paths))}
    if len(results) != 1 or not of_models:
        return {}
    steps = findings.retold(of_models[0], library=library)
    terminal.show(Text(), *shortened([*model_answers.of_steps(steps)]))
    return {"found": [attrs.asdict(step) for step in steps]}


def shortened(lines: Sequence[Text]) -> Sequence[Text]:
    """Returns the lines about the states; if there are too many, the first and the last of them."""
    left_out = len(lines) - STATES_MAX
    if left_out <= 0:
        return lines
    half = STATES_MAX // 2
    note = f"   and so on, {counted(left_out, 'state')}: --counterexamples DIR writes all"
    return [*lines[:half], Text(note, style="dim"), *lines[-half:]]
