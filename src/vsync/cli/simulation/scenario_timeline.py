"""Formats the timeline of a scenario: its steps, and below each step the events that processes and sites see."""

from __future__ import annotations

from collections.abc import Iterable

from rich.text import Text

from vsync.check.narration import Names, Sentence, merged, sentence_of, view_text
from vsync.sim import scenario_steps as steps
from vsync.sim.scenario_runner import ScenarioResult
from vsync.sim.world import SITES, Line

HIDDEN = (steps.Run, steps.Hold, steps.Release, steps.IsCalled, steps.EndOfSetup, steps.Expect)
"""The steps that only control how a scenario runs. They are not shown."""
CRASHES = (steps.Crash, steps.CrashSite)
REQUESTS = ("starts", "would join")
"""The labels of the marks that only repeat a step."""


def timeline_of(result: ScenarioResult) -> list[Text]:
    """Return the lines of the timeline after the setup."""
    made = result.scenario.steps[: len(result.begun)]
    ends = (*result.begun[1:], len(result.lines))
    first = next((place for place, each in enumerate(made) if isinstance(each.step, steps.EndOfSetup)), 0)
    messages = {line["message"]: line["payload"] for line in result.lines if line.get("event") == "multicast"}
    names = Names({**messages, **result.groups, **result.scenario.names})
    shown = [_beginning(result.setup, names)] if first else []
    sentences: list[Sentence] = []
    for numbered, start, end in list(zip(made, result.begun, ends, strict=True))[first:]:
        if not isinstance(numbered.step, HIDDEN):
            shown += _indented(sentences)
            sentences = []
            shown.append(Text(f"  {names.substituted(numbered.text)}", style="bold"))
        for line in result.lines[start:end]:
            if "event" in line and not _repeats(line, numbered.step):
                # Only a step makes a site crash. One that ends by itself was excluded, and stops.
                sentences.append(sentence_of(line | {"is_orderly": True}, names))
    return shown + _indented(sentences)


def _repeats(event: Line, step: object) -> bool:
    """Return whether the text of a step already says what this event does."""
    if event["event"] == "crash":
        return isinstance(step, CRASHES)
    return event["event"] in ("multicast", "safe") or event.get("label") in REQUESTS


def _indented(sentences: Iterable[Sentence]) -> list[Text]:
    return [Text(f"    {sentence}") for sentence in merged(sentences)]


def _beginning(setup: Iterable[Line], names: Names) -> Text:
    """Return the views of the groups after the lines of the setup."""
    views: dict[str, Line] = {}
    for line in setup:
        if line.get("event") == "install" and line["group"] != SITES:
            latest = views.setdefault(line["group"], line["view"])
            views[line["group"]] = max(latest, line["view"], key=lambda view: int(view["id"]))
    groups = "; ".join(f"{view_text(view, names)} of {names.of_group(group)}" for group, view in views.items())
    return Text(f"  at the start: {groups or 'no group'}", style="dim")
