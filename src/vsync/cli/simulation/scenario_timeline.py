"""Formats the timeline of a scenario: its steps, and below each step the events that processes and sites see.

Processes that see the same event after a step share a line. The events of each process stay in their order.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby

import attrs
from rich.text import Text

from vsync.check.wording import listed
from vsync.sim import scenario_steps as steps
from vsync.sim.scenario_runner import ScenarioResult
from vsync.sim.world import SITES, Line
from vsync.types import Address

HIDDEN = (steps.Run, steps.Hold, steps.Release, steps.EndOfSetup, steps.Expect)
"""The steps that only control how a scenario runs. They are not shown."""
CRASHES = (steps.Crash, steps.CrashSite)
IRREGULAR = {"is": "are", "has": "have"}


@attrs.define
class _Observation:
    """An event that some processes or sites see: the verb in the singular, and the rest of the sentence."""

    who: list[str]
    verb: str
    rest: str

    def __str__(self) -> str:
        who = [str(address) for address in sorted(map(Address.parse, self.who))]
        first, _, others = self.verb.partition(" ")
        several = " ".join(filter(None, (IRREGULAR.get(first, first.removesuffix("s")), others)))
        return f"{listed(who)} {several if who[1:] else self.verb}{self.rest}"


def timeline_of(result: ScenarioResult) -> list[Text]:
    """Return the lines of the timeline after the setup."""
    made = result.scenario.steps[: len(result.begun)]
    ends = (*result.begun[1:], len(result.lines))
    first = next((place for place, each in enumerate(made) if isinstance(each.step, steps.EndOfSetup)), 0)
    names = {line["message"]: line["payload"] for line in result.lines if line.get("event") == "multicast"}
    shown = [_beginning(result, result.begun[first])] if first else []
    observations: list[_Observation] = []
    for numbered, start, end in list(zip(made, result.begun, ends, strict=True))[first:]:
        if not isinstance(numbered.step, HIDDEN):
            shown += _merged(observations)
            observations = []
            shown.append(Text(f"  {numbered.text}", style="bold"))
        for line in result.lines[start:end]:
            if "event" in line and not (line["event"] == "crash" and isinstance(numbered.step, CRASHES)):
                _add(observations, line, names, result.groups)
    return shown + _merged(observations)


def _merged(observations: Sequence[_Observation]) -> list[Text]:
    """Return a line for each event, or for successive ones with the same subject and verb."""
    groups = (
        list(group) for _, group in groupby(observations, key=lambda observation: (observation.who, observation.verb))
    )
    return [Text(f"    {group[0]}{''.join(f',{observation.rest}' for observation in group[1:])}") for group in groups]


def _beginning(result: ScenarioResult, end: int) -> Text:
    """Return the views of the groups after the setup, which consists of the first lines of the trace."""
    views: dict[str, Line] = {}
    for line in result.lines[:end]:
        if line.get("event") == "install" and line["group"] != SITES:
            latest = views.setdefault(line["group"], line["view"])
            views[line["group"]] = max(latest, line["view"], key=lambda view: int(view["id"]))
    groups = "; ".join(f"{_view(view)} of {result.groups[group]}" for group, view in views.items())
    return Text(f"  at the start: {groups or 'no group'}", style="dim")


def _view(view: Line) -> str:
    return f"view {view['id']} [{', '.join(view['members'])}]"


def _add(observations: list[_Observation], event: Line, names: Mapping[str, str], groups: Mapping[str, str]) -> None:
    """Add an event of a process: to the same event of others, if the order of the process allows that."""
    process = event["process"]
    for verb, rest in _phrases(event, names, groups):
        for observation in reversed(observations):
            if process in observation.who:
                break
            if (observation.verb, observation.rest) == (verb, rest):
                observation.who.append(process)
                return
        observations.append(_Observation(who=[process], verb=verb, rest=rest))


def _phrases(event: Line, names: Mapping[str, str], groups: Mapping[str, str]) -> Iterator[tuple[str, str]]:
    """Yield the verb and the rest of a sentence about an event, unless the step itself says the same."""
    group = groups.get(event.get("group") or event.get("of") or "", "the group")
    match event["event"]:
        case "install":
            yield "installs", f" {_view(event['view'])} of {'the sites' if event['group'] == SITES else group}"
        case "deliver":
            yield "delivers", f" {names.get(event['message'], event['message'])}"
        case "leave":
            yield "has left", f" {group}"
        case "crash":
            yield "has stopped", ""
        case "state":
            yield "has the state", f" of {group}"
        case "mark":
            yield from _marked(event, group)


def _marked(event: Line, group: str) -> Iterator[tuple[str, str]]:
    match event.get("label"):
        case "is refused":
            yield "is refused", f" {event['name']}: {event['reason']}"
        case "is corrected":
            yield "is corrected", f" about {group}: view {event['view']['id']}"
        case "is configured":
            yield "sees", f" {event['key']}={event['value']}"
        case "founds the state anew":
            yield "resets", f" the state of {group}"
        case "flush returns":
            yield "returns", " from flush"
