"""Converts the logs of other systems to traces (docs/guides/other-systems.md). Each event names its file and line."""

from collections.abc import Iterator, Sequence
from typing import Final

from vsync.traces.adapters import notes, spread
from vsync.traces.adapters.lines import Fields
from vsync.traces.format import ABCAST, CBCAST, Header

SYSTEMS: Final = {
    "corosync": Header(source="Corosync", profile="same-view"),
    "jgroups": Header(source="JGroups", profile="fifo"),
    "spread": Header(source="Spread", profile="same-view", without=spread.OF_MULTICASTS),
}
"""The header for each system."""


def events_of(system: str, logs: Sequence[str]) -> Iterator[Fields]:
    """The events in the logs of one run. Raises InputError, with the file and line, for what cannot be read."""
    if system == "spread":
        return spread.events_of(logs)
    return notes.events_of(logs, numbered=system == "jgroups", primitive=ABCAST if system == "corosync" else CBCAST)
