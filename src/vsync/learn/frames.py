"""A frame: all that the page shows of a run at one moment, as JSON."""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any, Final

import attrs

from vsync.check.narration import sentence_of
from vsync.check.show.cards import FLUSH_HEIGHT
from vsync.check.show.playback import playback_of
from vsync.learn.facts import trace_of
from vsync.learn.one_order import plain_name
from vsync.learn.pictures import clocks_of, model_of
from vsync.learn.run import LessonRun, link
from vsync.learn.world import name_of
from vsync.sim.environment.network import Channel

_ADDRESS: Final = re.compile(r"(?<![\w.])\d\.\d+(?:\.\d+)?")
_WORDS_OF_MOVES: Final = {
    r"arrive (.+)>(\S+)": r"the next packet from \1 arrives at \2",
    r"arrive (.+)>(\S+) (\d+)": r"packet \3 on the link from \1 to \2 overtakes",
    r"lose (.+)>(.+)": r"the last packet from \1 to \2 is lost",
    r"(hold|release) (.+)>(.+)": r"\1 the link from \2 to \3",
    "settle": "let it run",
    "step": "one packet arrives",
}


def frame_of(run: LessonRun, coming: Sequence[str] = ()) -> dict[str, Any]:
    """The picture and its words, the packets in flight, the possible moves, and the verdict.

    `coming` are the moves that a question asks about.
    """
    model, found = model_of(run, coming)
    assert run.narrator is not None, "only a run that records can be drawn"
    return {
        "playback": playback_of(model, card_height=FLUSH_HEIGHT if "flushes" in run.setting.shows else 0),
        # With these two, the page finds the first step that a longer run has added to this one, beyond acks.
        "entries": len(run.narrator.mechanism.entries),
        "step_ends": [0 if step.is_only_acknowledgements else step.end for step in model.steps],
        "events": [str(sentence_of(event)) for event in model.record.events],
        "packets": [*_in_flight(run)],
        "variables": [*_variables(run)],
        "clocks": _clocks(run),
        "is_livelocked": run.is_livelocked,
        "offers": [*run.offers()],
        "moves": [*run.made],
        "moves_in_words": [*map(_in_words, run.made)],
        "actions": [[name_of(line.get("site") or line["process"]), line["action"]] for line in run.actions],
        "violations": [attrs.asdict(each) for each in found],
        "violated": [plain_name(each.guarantee) for each in run.violations],
        "trace": trace_of(run).decode(),
    }


def _in_words(move: str) -> str:
    """Return a move for a student, who does not know the notation of the lessons' files."""
    for pattern, words in _WORDS_OF_MOVES.items():
        if found := re.fullmatch(pattern, move):
            return found.expand(words)
    return move


def _in_flight(run: LessonRun) -> Iterator[dict[str, Any]]:
    assert run.narrator is not None
    places = Counter[Channel]()
    for channel, packet in run.narrator.in_flight():
        places[channel] += 1
        yield {
            "from": packet.source,
            "to": packet.to,
            "link": link(channel),
            "text": packet.label,
            "move": f"arrive {link(channel)}" + (f" {places[channel]}" if places[channel] > 1 else ""),
            "is_held": channel in run.held,
        }


def _clocks(run: LessonRun) -> list[list[str]]:
    """What Lamport's clock and a vector clock show on each message, and at each process."""
    clocks = clocks_of(run)
    return [
        [f"{where} {name}", str(clock.counter), ", ".join(f"{who} {clock.vector[who]}" for who in clocks.last)]
        for where, readings in (("on", clocks.stamps), ("at", clocks.last))
        for name, clock in readings.items()
    ]


def _variables(run: LessonRun) -> Iterator[tuple[str, dict[str, str]]]:
    """Yield each member with the variables of the specification at its site."""
    for name, process in run.members().items():
        site = run.world.sites[process.at]
        variables = site.multicasts.snapshot() | {f"SiteViews!{key}": v for key, v in site.views.snapshot().items()}
        texts = {key: json.dumps(value).replace('"', "") for key, value in variables.items()}
        yield name, {key: _ADDRESS.sub(lambda found: name_of(found[0]), text) for key, text in texts.items()}
