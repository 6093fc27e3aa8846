"""Tells the story of a scenario: its steps, and below each step the events that processes and sites see.

Processes that see the same event after a step share a line. The events of each process stay in their order.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby

import attrs
from rich.text import Text

from vsync.check.explain_words import listed
from vsync.sim import sentences
from vsync.sim.seen import SITES
from vsync.sim.stage import Performance
from vsync.sim.world import Line
from vsync.types import Address

UNTOLD = (sentences.Run, sentences.Hold, sentences.Release, sentences.StoryBegins, sentences.Expect)
"""The steps that only control how a story is played. They are not shown."""
CRASHES = (sentences.Crash, sentences.CrashSite)
IRREGULAR = {"is": "are", "has": "have"}


@attrs.define
class _Sight:
    """An event that some processes or sites see: the verb in the singular, and the rest of the sentence."""

    who: list[str]
    verb: str
    rest: str

    def __str__(self) -> str:
        who = [str(address) for address in sorted(map(Address.parse, self.who))]
        first, _, others = self.verb.partition(" ")
        several = " ".join(filter(None, (IRREGULAR.get(first, first.removesuffix("s")), others)))
        return f"{listed(who)} {several if who[1:] else self.verb}{self.rest}"


def story_of(done: Performance) -> list[Text]:
    """Returns the lines of the story after the set-up."""
    steps = done.scenario.steps[: len(done.begun)]
    ends = (*done.begun[1:], len(done.lines))
    first = next((place for place, each in enumerate(steps) if isinstance(each.step, sentences.StoryBegins)), 0)
    names = {line["message"]: line["payload"] for line in done.lines if line.get("event") == "multicast"}
    told = [_beginning(done, done.begun[first])] if first else []
    sights: list[_Sight] = []
    for numbered, start, end in list(zip(steps, done.begun, ends, strict=True))[first:]:
        if not isinstance(numbered.step, UNTOLD):
            told += _together(sights)
            sights = []
            told.append(Text(f"  {numbered.text}", style="bold"))
        for line in done.lines[start:end]:
            if "event" in line and not (line["event"] == "crash" and isinstance(numbered.step, CRASHES)):
                _add(sights, line, names, done.groups)
    return told + _together(sights)


def _together(sights: Sequence[_Sight]) -> list[Text]:
    """Returns a line for each event, or for successive ones with the same subject and verb."""
    groups = (list(group) for _, group in groupby(sights, key=lambda sight: (sight.who, sight.verb)))
    return [Text(f"    {group[0]}{''.join(f',{sight.rest}' for sight in group[1:])}") for group in groups]


def _beginning(done: Performance, end: int) -> Text:
    """Returns the views of the groups after the set-up, which consists of the first lines of the trace."""
    views: dict[str, Line] = {}
    for line in done.lines[:end]:
        if line.get("event") == "install" and line["group"] != SITES:
            latest = views.setdefault(line["group"], line["view"])
            views[line["group"]] = max(latest, line["view"], key=lambda view: int(view["id"]))
    groups = "; ".join(f"{_view(view)} of {done.groups[group]}" for group, view in views.items())
    return Text(f"  in the beginning: {groups or 'no group'}", style="dim")


def _view(view: Line) -> str:
    return f"view {view['id']} [{', '.join(view['members'])}]"


def _add(sights: list[_Sight], event: Line, names: Mapping[str, str], groups: Mapping[str, str]) -> None:
    """Adds an event of a process: to the same event of others, if the order of the process allows that."""
    process = event["process"]
    for verb, rest in _seen(event, names, groups):
        for sight in reversed(sights):
            if process in sight.who:
                break
            if (sight.verb, sight.rest) == (verb, rest):
                sight.who.append(process)
                return
        sights.append(_Sight(who=[process], verb=verb, rest=rest))


def _seen(event: Line, names: Mapping[str, str], groups: Mapping[str, str]) -> Iterator[tuple[str, str]]:
    """Yields the verb and the rest of a sentence about an event, unless the step itself says the same."""
    group = groups.get(event.get("group") or event.get("of") or "", "the group")
    match event["event"]:
        case "install":
            yield "installs", f" {_view(event['view'])} of {'the sites' if event['group'] == SITES else group}"
        case "deliver":
            yield "delivers", f" {names.get(event['message'], event['message'])}"
        case "leave":
            yield "has left", f" {group}"
        case "crash":
            yield "is no more", ""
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
            yield "founds", f" the state of {group} anew"
        case "flush returns":
            yield "returns", " from flush"
