"""Converts the logs of other systems to traces (docs/guides/other-systems.md). Each event names its file and line.

`rotation` orders the files of a log, and `envelopes` recovers the lines that programs printed. `notes`, `spread` and
`patterns` turn these into events.
"""

import io
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from vsync.errors import InputError
from vsync.traces.adapters import notes, spread
from vsync.traces.adapters.lines import Fields
from vsync.traces.format import ABCAST, CBCAST, Header, TraceReader
from vsync.traces.writer import encoded, header_fields

SYSTEMS: Final = {
    "corosync": Header(source="Corosync", profile="same-view"),
    "jgroups": Header(source="JGroups", profile="fifo"),
    "spread": Header(source="Spread", profile="same-view", without=spread.OF_MULTICASTS),
}
"""The header for each system."""


def events_of(system: str, logs: Sequence[str], *, plain: bool = False) -> Iterator[Fields]:
    """The events in the logs of one run. Raises InputError, with the file and line, for what cannot be read."""
    if system == "spread":
        return spread.events_of(logs, plain=plain)
    primitive = ABCAST if system == "corosync" else CBCAST
    return notes.events_of(logs, numbered=system == "jgroups", primitive=primitive, plain=plain)


def validated(events: Iterable[Fields]) -> Iterator[Fields]:
    """Yields the events. Raises InputError, with its origin, for one that the trace format does not allow."""
    reader = TraceReader(io.BytesIO(encoded(header_fields(Header()))), "")
    crashes: dict[int, str] = {}
    for line, fields in enumerate(events, start=2):
        try:
            reader.event(line, fields)
        except InputError as error:
            problem = str(error).removeprefix(f": line {line}: ")
            for number, origin in crashes.items():
                problem = problem.replace(f"at line {number}:", f"at {origin}:")
            raise InputError(f"{fields['origin']}: {problem}") from None
        if fields["event"] == "crash":
            crashes[line] = fields["origin"]
        yield fields
