"""The page of `vsync replay --page`, which `vsync show` draws from a trace."""

from __future__ import annotations

import argparse
from itertools import count
from typing import TYPE_CHECKING, Any

from rich.text import Text

from vsync.check.narration.events import SITES
from vsync.cli.terminal import Terminal
from vsync.errors import InputError

if TYPE_CHECKING:
    from vsync.cli.simulation.replay_inputs import RecordingTeller

Line = dict[str, Any]


def check_name_of_page(page: str | None) -> None:
    """Raise ``InputError`` if a page is asked for under a name that a browser would not open."""
    if page and not page.endswith((".html", ".htm")):
        raise InputError(f"{page}: the name of the page must end in .html")


def write_page(file: str, page: str, terminal: Terminal, *, with_packets: bool = True) -> None:
    """Write the page of a trace: with the packets if the run can be repeated exactly, and else without."""
    from vsync.cli.traces import show
    from vsync.sim.replaying.recorded_mechanism import NoPackets

    show.add_arguments(parser := argparse.ArgumentParser())
    try:
        show.run(parser.parse_args([f"--output={page}", *["--packets"] * with_packets, "--", file]), terminal)
    except NoPackets as problem:
        terminal.show(Text(f"{problem.reason}: the page has only the events."))
        show.run(parser.parse_args([f"--output={page}", "--", file]), terminal)


class PageLines:
    """Rewrites the events of recordings for a page: with the names of groups and calls, and without what is internal.

    A page is made to be sent around. So it gets no protocol steps, which have bodies, and the teller gives it the
    bodies of messages only if the user has asked for them.
    """

    def __init__(self, teller: RecordingTeller, *, with_internal: bool) -> None:
        self._teller = teller
        self._with_internal = with_internal
        self._groups: dict[str, str] = {}  # their names on the page, by address

    def of(self, lines: list[Line]) -> list[Line]:
        """Return the lines for the page, from those of the input that the teller has told last."""
        return [self._renamed(line) for line in lines if "event" in line and self._is_wanted(line)]

    def _is_wanted(self, line: Line) -> bool:
        if self._with_internal:
            return True
        if "message" in line:
            return not self._teller.sent[line["message"]].is_internal
        return line.get("group") not in self._teller.internal_groups

    def _renamed(self, line: Line) -> Line:
        renamed = {key: value for key, value in line.items() if key != "clock"}
        if "group" in line:
            renamed["group"] = self._group(line["group"])
        for key in line.keys() & {"to", "leaving"}:
            renamed[key] = [self._group(each) if each in self._teller.names.known else each for each in line[key]]
        if name := line.get("message"):
            text = self._teller.message_text(name)
            renamed["message"] = text if text.startswith(name) else f"{text} [{name}]"  # equal calls stay apart
        return renamed

    def _group(self, address: str) -> str:
        """A group that was created again has the old name, and views that count from 1. So it needs another name."""
        if address not in self._groups:
            name = self._teller.names.of(address)
            taken = {SITES, *self._groups.values()}
            candidates = (name if number == 1 else f"{name} ({number})" for number in count(1))
            self._groups[address] = next(each for each in candidates if each not in taken)
        return self._groups[address]
