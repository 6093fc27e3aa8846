"""Reports failing runs: a paragraph for each kind of failure, with the shortest run that has it."""

from collections import defaultdict
from collections.abc import Iterable, Sequence

from rich.text import Text

from vsync.check.guarantees.properties import GUARANTEES
from vsync.cli.layout import command, counted, rows, suggested
from vsync.sim.campaign import Run

EXPLANATION_ROWS_MAX = 6
"""Longer explanations are left out; a command that prints them is named instead."""


def by_reason(failures: Iterable[Run]) -> dict[str, list[Run]]:
    """Return the runs by kind of failure: the most frequent kind first, and the shortest run first."""
    found: dict[str, list[Run]] = defaultdict(list)
    for run in sorted(failures, key=lambda run: (run.lines, run.seed)):
        for reason in run.reasons:
            found[reason].append(run)
    return dict(sorted(found.items(), key=lambda item: -len(item[1])))


def paragraphs(failures: Sequence[Run], columns: int, height: int) -> list[Text]:
    """Return the paragraphs that fit into these rows, at least one, and a line that names the other failures."""
    groups = by_reason(failures)
    texts: list[Text] = []
    for index, (reason, runs) in enumerate(groups.items()):
        paragraph = _paragraph(reason, runs, columns)
        others = _others(dict(list(groups.items())[index + 1 :]))
        if texts and sum(rows(text, columns) for text in (*texts, *paragraph, *others)) > height:
            return [*texts, *_others(dict(list(groups.items())[index:]))]
        texts += paragraph
    return texts


def _paragraph(reason: str, runs: Sequence[Run], columns: int) -> list[Text]:
    """Return a paragraph about one kind of failure: the shortest run's explanation, and a command that shows it."""
    shortest = runs[0]
    text = Text.assemble((f"{counted(len(runs), 'run')}: ", "bold red"), f"{shortest.reasons[reason]}.")
    if rows(text, columns) > EXPLANATION_ROWS_MAX:
        text = Text.assemble((f"{counted(len(runs), 'run')}: ", "bold red"), f"{_name(reason)}.")
    how = ("explain",) if reason in GUARANTEES else ("replay", "--step")
    what = f"the shortest, {counted(shortest.lines, 'line')}" if runs[1:] else counted(shortest.lines, "line")
    commands = {command("vsync", *how, shortest.trace): what}
    if shortest.repeat:
        commands[command(*shortest.repeat)] = "reproduces it"
    return [text, suggested(commands, columns)]


def _others(groups: dict[str, list[Run]]) -> list[Text]:
    if not groups:
        return []
    named = ", ".join(f"{_name(reason)} ({counted(len(runs), 'run')})" for reason, runs in groups.items())
    return [Text(f"Also: {named}.", style="bold red")]


def _name(reason: str) -> str:
    is_guarantee = ":" not in reason and reason not in ("not settled", "another replay")
    return f"{reason} is violated" if is_guarantee else reason.partition(":")[0]
